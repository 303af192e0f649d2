/* The public keys of a key's versions, from its handle or else from a vault. */
#include "client/keys/keys.h"

static pl_err refresh(struct pl_hsm_key *key, uint32_t *out_newest, unsigned deadline_ms)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_hsm_describe(key, &PL_HSM_OPTIONS(.deadline_ms = deadline_ms), &r));
    *out_newest = r->version;
    return PL_OK;
}

pl_err pl_hsm_find_version(struct pl_hsm_key *key, struct pl_known_version *out,
                           unsigned deadline_ms)
{
    uint32_t newest;
    if (out->version && pl_hsm_recall(key, out, false))
        return PL_OK;
    PL_TRY(refresh(key, &newest, deadline_ms));
    out->version = out->version ? out->version : newest;
    if (pl_hsm_recall(key, out, false))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(KEY_VERSION), "the newest is %u", (unsigned)newest);
}

pl_err pl_hsm_find_point(struct pl_hsm_key *key, struct pl_known_version *out, unsigned deadline_ms)
{
    uint32_t newest;
    if (pl_hsm_recall(key, out, true))
        return PL_OK;
    PL_TRY(refresh(key, &newest, deadline_ms));
    PL_REQUIRE(pl_hsm_recall(key, out, true), SIGNATURE_SIGNER);
    return PL_OK;
}
