/* A vault that prints the kind of each entry that it logs. Nothing else of it differs from
 * pleiad-vaultd-sim. */
#include "platform/store/store.h"

#include <stdio.h>

typeof(pl_store_append) __real_pl_store_append, __wrap_pl_store_append;

uint64_t __wrap_pl_store_append(struct pl_store *s, enum pl_entry_kind kind, struct pl_span body)
{
    (void)fprintf(stderr, "{\"event\":\"entry\",\"kind\":\"%s\"}\n", pl_entry_name(kind));
    return __real_pl_store_append(s, kind, body);
}
