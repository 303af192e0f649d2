/* Founding a team in one round: the hosts that an invitation names, and the replies to it.
 *
 * A reply asks for a place in the roster. Its sender's key signs it, which proves only that it is
 * intact and that the sender has that key. Who the sender is, people must confirm themselves. */
#ifndef PL_PRIVATE_FOUNDING_H
#define PL_PRIVATE_FOUNDING_H

#include "private/custodian.h"

enum { PL_HOSTS_MAX = 16, PL_REPLY_BYTES = 80 * 1024 };

/* Records where the folder looks for the team's first vaults. Until the roster lists a vault, the
 * folder's invitations name these addresses, each of which is host:port. */
pl_err pl_team_set_hosts(const char *folder, const char *const *endpoint, size_t n);

/* The roles that a reply has besides those of pl_team_change. */
#define PL_REPLY_AGENT     "agent"
#define PL_REPLY_CUSTODIAN "custodian" /* the sender does not become a member */

struct pl_reply_spec {
    const char *name; /* is ignored if the key is a member's */
    const char *role; /* NULL: a member's present one; otherwise that of a custodian or a user */
    const struct pl_signing_key *key;
    /* With `openpgp`, this custodian generates and signs a recovery key. */
    const struct pl_openpgp *openpgp;
    struct pl_custodian_name custodian;
    struct pl_bytes certificate; /* binary */
    struct pl_bytes auditor; /* the SubjectPublicKeyInfo of a maintainer's second key, or empty */
};
/* TEAM_CHANGE, and the errors of the key and of OpenPGP. */
pl_err pl_reply_make(const struct pl_team *team, const struct pl_reply_spec *spec,
                     struct pl_hsm_result **out);

struct pl_reply;
struct pl_reply_info {
    uint8_t team[PL_ID_BYTES], key_sha256[32];
    const char *name, *role;
    struct pl_bytes key;                /* a SubjectPublicKeyInfo */
    struct pl_custodian_name custodian; /* NULLs if the sender is none */
    /* The member as whom a maintainer archives the logs, and that member's key. NULL: none. */
    const char *auditor;
    struct pl_bytes auditor_key;
    uint8_t auditor_sha256[32];
};
/* Parses an untrusted file, which may have been reformatted, and verifies the signature of the
 * sender's key. TEAM_CHANGE, with the cause. */
pl_err pl_reply_open(struct pl_reply **out, struct pl_bytes text);
void pl_reply_close(struct pl_reply *reply); /* NULL is allowed */
const struct pl_reply_info *pl_reply_about(const struct pl_reply *reply);

/* Checks that the reply is for this team and fits its roster, and that a custodian has signed their
 * recovery key. `verify` may be NULL for a reply without one. TEAM_CHANGE, with the cause. */
pl_err pl_reply_check(const struct pl_reply *reply, const struct pl_team *team,
                      pl_keyring_verify_fn *verify);
/* Whether the roster has all that the reply asks for. */
bool pl_reply_is_granted(const struct pl_reply *reply, const struct pl_team *team);
/* Puts the custodian of a checked reply into the draft, in place of one with that fingerprint. The
 * draft also needs a quorum of custodians. */
pl_err pl_reply_draft_custodian(const struct pl_reply *reply, struct pl_team *team);

#endif
