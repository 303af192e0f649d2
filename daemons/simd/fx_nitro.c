/* A Nitro Enclaves attestation document: a COSE_Sign1 (RFC 9052) with ES384. */
#include "daemons/simd/fx_vendors.h"
#include "base/cbor.h"

#include <stdio.h>

enum { CBOR_NULL = 22, MEMBERS = 9, DOCUMENT_MAX = 16 * 1024 };
#define PROTECTED "\xa1\x01\x38\x22"

pl_err pl_fx_nitro_init(struct pl_fx_world *w, struct pl_fx_nitro *out)
{
    char id[2 * sizeof(w->platform.ppid) + 1];
    *out = (struct pl_fx_nitro){.timestamp_ms = (uint64_t)w->pck.not_before_s * 1000};
    pl_hex(id, PL_ARR(w->platform.ppid));
    snprintf(out->module_id, sizeof(out->module_id), "i-%.17s-enc%.16s", id, id + 16);
    return pl_fx_chain_init(w, &out->chain, "Simulated Nitro Instance", "Simulated Nitro Enclave");
}

static void optional(struct pl_wr *w, const char *name, struct pl_span value)
{
    pl_cbor_put_text(w, name);
    if (value.p)
        pl_cbor_put_bytes(w, value);
    else
        pl_cbor_put(w, PL_CBOR_SIMPLE, CBOR_NULL);
}

static void write_payload(struct pl_wr *out, const struct pl_fx_world *w,
                          const struct pl_fx_nitro *n)
{
    const size_t pcrs = sizeof(n->pcr) / sizeof(*n->pcr);
    pl_cbor_put(out, PL_CBOR_MAP, MEMBERS + (n->extra != NULL));
    pl_cbor_put_text(out, "module_id");
    pl_cbor_put_text(out, n->module_id);
    pl_cbor_put_text(out, "digest");
    pl_cbor_put_text(out, "SHA384");
    pl_cbor_put_text(out, "timestamp");
    pl_cbor_put(out, PL_CBOR_UINT, n->timestamp_ms);
    pl_cbor_put_text(out, "pcrs");
    pl_cbor_put(out, PL_CBOR_MAP, pcrs);
    for (size_t i = 0; i < pcrs; i++) {
        pl_cbor_put(out, PL_CBOR_UINT, i);
        pl_cbor_put_bytes(out, PL_ARR(n->pcr[i]));
    }
    optional(out, "certificate", pl_span(n->chain.leaf_der.p, n->chain.leaf_der.n));
    pl_cbor_put_text(out, "cabundle");
    pl_cbor_put(out, PL_CBOR_ARRAY, 2);
    pl_cbor_put_bytes(out, pl_span(w->der.root.p, w->der.root.n));
    pl_cbor_put_bytes(out, pl_span(n->chain.ca_der.p, n->chain.ca_der.n));
    optional(out, "public_key", n->fields.public_key);
    optional(out, "user_data", n->fields.user_data);
    optional(out, "nonce", n->fields.nonce);
    if (n->extra)
        optional(out, n->extra, pl_span(NULL, 0));
}

pl_err pl_fx_nitro_document(struct pl_fx_world *w, struct pl_wr *out,
                            const struct pl_fx_nitro *nitro)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(DOCUMENT_MAX);
    struct pl_wr to_sign PL_CLEANUP(pl_wr_free) = pl_wr_heap(DOCUMENT_MAX);
    uint8_t sig[PL_P384_SIG_BYTES];
    write_payload(&payload, w, nitro);
    PL_TRY(pl_wr_end(&payload));
    pl_cbor_put(&to_sign, PL_CBOR_ARRAY, 4);
    pl_cbor_put_text(&to_sign, "Signature1");
    pl_cbor_put_bytes(&to_sign, PL_LIT(PROTECTED));
    pl_cbor_put_bytes(&to_sign, pl_span(NULL, 0));
    pl_cbor_put_bytes(&to_sign, pl_wr_span(&payload));
    PL_TRY(pl_wr_end(&to_sign));
    PL_TRY(pl_p384_sign(w->c, sig, nitro->chain.seed, pl_wr_span(&to_sign)));
    pl_cbor_put(out, PL_CBOR_ARRAY, 4);
    pl_cbor_put_bytes(out, PL_LIT(PROTECTED));
    pl_cbor_put(out, PL_CBOR_MAP, 0);
    pl_cbor_put_bytes(out, pl_wr_span(&payload));
    pl_cbor_put_bytes(out, PL_ARR(sig));
    return pl_wr_end(out);
}
