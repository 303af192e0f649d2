/* The values that guarded records have had. Each is in the log, from where a backup takes those
 * that are gone. They stay encrypted, and zeros replace their passes (kv_lock.h). */
#ifndef PL_VAULT_RECORDS_LOGGED_VALUES_H
#define PL_VAULT_RECORDS_LOGGED_VALUES_H

#include "vault/records/guarded.h"

struct pl_entry;
struct pl_peer;
struct pl_wait;

enum { PL_VALUES_PAGE_BYTES = 640 * 1024 }; /* as in api.def */

/* Under the mutex. Decides a request, and gives the first entry that has to be read for it, which
 * is m->to if there is none. DENIED unless the caller is an administrator or a maintainer, and
 * BACKUP_EXPIRED for a range beyond the log. */
PL_CHECKED pl_err pl_logged_values_begin(uint64_t *out_from, struct pl_wait *out_wait,
                                         const struct pl_vault *v, const struct pl_peer *peer,
                                         const struct pl_api_values_request *m);
/* Appends the entry's value to the `values` of a values_page, if it has one that is at most
 * PL_REMOVAL_KEPT_S old. Returns false if the page is too full for it. */
bool pl_logged_values_add(struct pl_wr *page, const struct pl_entry *entry, struct pl_interval now);

#endif
