/* Where a disk's wanted state lies in the vaults' logs. It is in no record, so only that can order
 * it against a backup. DESCRIPTOR.position has
 *
 *     32 SHA-256 of DESCRIPTOR.wanted, i64 time, and for each vault {32 id, u64 size of its log}
 */
#ifndef PL_CLIENT_BACKUP_POSITION_H
#define PL_CLIENT_BACKUP_POSITION_H

#include "private/backup.h"
#include "policy/team/roster.h"

struct pl_position {
    uint8_t wanted[32];
    int64_t noted_s;
    size_t n;
    struct {
        uint8_t vault_id[PL_ID_BYTES];
        uint64_t size;
    } log[PL_VAULTS_MAX];
};
/* False if the text is no whole file of that form. */
bool pl_position_parse(struct pl_position *out, struct pl_span text);

/* Whether the restored backups began after this descriptor's wanted state was written. False if
 * that is not known. */
bool pl_position_is_saved(const char *descriptor, const struct pl_roster *roster,
                          const struct pl_review_order *order);

#endif
