/* What the parts of pl_backup_review() share. */
#ifndef PL_CLIENT_BACKUP_UNRECORDED_H
#define PL_CLIENT_BACKUP_UNRECORDED_H

#include "client/holds/numbered.h"
#include "client/hsm/round.h"
#include "client/backup/backup.h"
#include "private/admin.h"

struct pl_copy;
struct pl_health;
struct pl_later;

bool pl_review_is_restored(const struct pl_review_order *order, const uint8_t vault_id[static 32]);
/* Both return why a restored copy stays frozen, or NULL. The second takes the key's wanted state.
 */
const char *pl_review_by_survivor(const struct pl_copy *survivor, const struct pl_copy *copy);
const char *pl_review_by_record(enum pl_hsm_change state, const uint8_t policy[static 32],
                                uint64_t min_version, const struct pl_copy *copy);
/* Reads the lists of keys of the team's vaults, since the digests lack handles and policies. A
 * vault that fails has the error in its row. */
PL_CHECKED pl_err pl_review_read_lists(struct pl_health **out, struct pl_hsm *hsm);
/* Reviews the keys that the vaults list, apart from those with the handles in `recorded`, which it
 * sorts. order->report must be set, and hears of every failure that concerns one key or vault. */
PL_CHECKED pl_err pl_review_unrecorded(struct pl_hsm *hsm, const struct pl_review_order *order,
                                       const struct pl_later *later, struct pl_wr *recorded);

#endif
