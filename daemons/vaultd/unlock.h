/* The daemon's side of policy/backup/unlock.h: parts.c keeps a vault's parts current, release.c
 * answers a locked peer, and locked.c is the vault while its own root is closed. */
#ifndef PL_DAEMONS_VAULTD_UNLOCK_H
#define PL_DAEMONS_VAULTD_UNLOCK_H

#include "platform/net/calls.h"
#include "routes.h"
#include "vault/backup/unlock.h"

/* ---- parts.c --------------------------------------------------------------------------------- */

/* Reads root.parts into vd->parts. A file that is missing or damaged counts as none. */
void parts_load(struct vaultd *vd);
/* Refuses a root that came from root.parts unless its team has listed that vault. After the
 * replay, and before the root is sealed. UNLOCK_PARTS. An unlockable vault also refuses any
 * configuration in its log that is not its team's. CONFIG_OPERATOR. */
PL_CHECKED pl_err parts_check_root(struct vaultd *vd);
/* Whether the newest log secret should be replaced at this start, and if so sets the roster that
 * `how` records with it. After the replay. */
void parts_choose_renewal(struct vaultd *vd, struct pl_store_renewal *how);
/* Makes new parts for the root as it is now, before the log uses a new secret. Logs its error. */
PL_CHECKED pl_err parts_start(struct vaultd *vd);
/* Takes vd->files. */
void parts_hold_files(struct vaultd *vd);
bool parts_exist(struct vaultd *vd);
/* Only verified evidence identifies a machine, so the vault verifies its own. */
PL_CHECKED pl_err parts_find_machine(struct vaultd *vd, struct pl_crypto *c,
                                     uint8_t out[static 32]);
/* With vd->files and the state's mutex: deals a new generation's root to the custodians. Peers get
 * theirs as they show their own generations. Without a machine, the old parts are removed. */
PL_CHECKED pl_err parts_begin_generation(struct vaultd *vd, struct pl_crypto *c,
                                         const uint8_t *machine);
/* At the start: does the same if a crash came between sealing a generation and dealing it. */
PL_CHECKED pl_err parts_complete(struct vaultd *vd);
/* In the history thread: follows changes of the peers, the custodians and the configuration. */
void parts_step(struct vaultd *vd, struct pl_crypto *c);
PL_CHECKED pl_err parts_erase(const struct vaultd *vd);
PL_CHECKED pl_err parts_status(struct worker *w, struct pl_wr *body);
void parts_metrics(struct vaultd *vd, struct pl_wr *w);
void parts_free(struct vaultd *vd);

/* ---- locked.c -------------------------------------------------------------------------------- */

/* Serves on the vault's address until a quorum of shares has opened vd->root, and sets vd->opened.
 * NET_CANCELLED if a signal ends the wait. Logs any other error. */
PL_CHECKED pl_err locked_wait(struct vaultd *vd);
/* Appends the unlock_status of a locked vault, at the expense of the caller's address. */
PL_CHECKED pl_err locked_status(const struct routed *q, struct pl_wr *out);

#endif
