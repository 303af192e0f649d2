#include "integrations/locksmith/binding.h"
#include "integrations/locksmith/primitives.h"

#include "base/cbor.h"

#include <string.h>

enum { EVIDENCE_TIMEOUT_MS = 10000 };

void pl_ls_bind_session(struct pl_ls_binding *out, struct pl_span nonce,
                        const uint8_t public_key[static 32], const uint8_t bundle_hash[static 32])
{
    const struct pl_span parts[] = {PL_ARR("pleiad locksmith session 1"), pl_span(public_key, 32),
                                    pl_span(bundle_hash, 32), nonce};
    PL_ASSERT(nonce.n <= sizeof(out->nonce));
    memcpy(out->nonce, nonce.p, nonce.n);
    out->nonce_n = nonce.n;
    memcpy(out->user_data, public_key, sizeof(out->user_data));
    pl_ls_sha512(out->report_data, parts, 4);
}

void pl_ls_bind_bundle(struct pl_ls_binding *out, const uint8_t bundle_hash[static 32])
{
    const struct pl_span parts[] = {PL_ARR("pleiad keymaker proof 1"), pl_span(bundle_hash, 32)};
    uint8_t encoded[128];
    struct pl_wr w = pl_wr_fixed(encoded, sizeof(encoded));
    pl_cbor_put(&w, PL_CBOR_ARRAY, 2);
    pl_cbor_put_text(&w, "keymaker-generate-quorum-necroproof-nonce-v1");
    pl_cbor_put(&w, PL_CBOR_ARRAY, 32);
    for (size_t i = 0; i < 32; i++)
        pl_cbor_put(&w, PL_CBOR_UINT, bundle_hash[i]);
    PL_ASSERT(!w.bad);
    const struct pl_span cbor = pl_wr_span(&w);
    pl_ls_sha256(out->nonce, &cbor, 1);
    out->nonce_n = 32;
    memcpy(out->user_data, bundle_hash, sizeof(out->user_data));
    pl_ls_sha512(out->report_data, parts, 2);
}

pl_err pl_ls_attest(struct pl_wr *out, bool *nitro, struct pl_tee_device *tee,
                    const struct pl_ls_binding *binding)
{
    const struct pl_tee_fields fields = {.nonce = pl_span(binding->nonce, binding->nonce_n),
                                         .user_data = PL_ARR(binding->user_data)};
    pl_err e = pl_tee_evidence_fields(tee, out, &fields, EVIDENCE_TIMEOUT_MS);
    *nitro = pl_err_code(e) != PL_E_TEE_NONE;
    return *nitro ? e : pl_tee_evidence(tee, out, binding->report_data, EVIDENCE_TIMEOUT_MS);
}
