/* Anchors: what is read has an owner, profiles that load, and one way to say whose key it is. */
#include "fuzz.h"

#include "client/internal.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_app app;
    struct pl_anchor *a;
    uint8_t id[32] = {1};
    if (!app.crypto)
        FUZZ_CHECK(pl_crypto_new(&app.crypto) == PL_OK);
    const pl_err e = pl_anchor_read(&a, &app, data, size);
    FUZZ_CHECK((e == PL_OK) == (a != NULL));
    FUZZ_CHECK(memchr(app.detail, 0, sizeof(app.detail)) != NULL);
    if (a) {
        FUZZ_CHECK(a->owner.type != PL_PUB_NONE);
        FUZZ_CHECK(a->profiles > 0 && a->profiles <= PL_ANCHOR_PROFILES);
        pl_err other = pl_anchor_key(app.crypto, a, "k", id);
        FUZZ_CHECK(other == PL_OK || pl_err_code(other) == PL_E_ANCHOR_KEY);
        memcpy(id, a->id, sizeof(id));
        other = pl_anchor_key(app.crypto, a, "k", id);
        FUZZ_CHECK(a->has_instance || other == PL_OK);
    }
    for (unsigned i = 0; a && i < a->profiles; i++)
        FUZZ_CHECK(a->customer || a->profile[i].config_roots > 0);
    pl_anchor_free(a);
    return 0;
}
