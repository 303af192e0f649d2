/* Quorum bundles of all three forms: one that is accepted is consistent. */
#include "fuzz.h"

#include "integrations/locksmith/locksmith.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_ls_bundle *b PL_CLEANUP(pl_ls_bundle_free) = NULL;
    pl_err e = pl_ls_bundle_parse(&b, pl_span(data, size));
    FUZZ_CHECK((e == PL_OK) == (b != NULL) && pl_utf8_ok(pl_span_str(pl_ls_message(e))));
    if (!b)
        return 0;
    FUZZ_CHECK(b->holders.n >= 1 && b->shardfile.messages == b->holders.n + 1);
    FUZZ_CHECK(b->threshold <= b->holders.n && (b->threshold || b->format == PL_LS_V0));
    FUZZ_CHECK(strlen(b->fingerprint) == 40);
    return 0;
}
