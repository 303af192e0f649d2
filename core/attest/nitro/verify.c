/* From a Nitro Enclaves or NitroTPM document to claims. AWS publishes no CRLs for these chains. */
#include "attest/internal.h"
#include "attest/nitro/internal.h"
#include "base/cbor.h"

#include <string.h>

/* RFC 9052 4.4. */
static pl_err check_signature(struct pl_crypto *c, const struct pl_nitro_document *doc,
                              struct pl_span spki)
{
    enum { SCALAR = PL_P384_SIG_BYTES / 2 };
    uint8_t signed_bytes[PL_NITRO_DOCUMENT_MAX];
    struct pl_wr w = pl_wr_fixed(signed_bytes, sizeof(signed_bytes));
    pl_cbor_put(&w, PL_CBOR_ARRAY, 4);
    pl_cbor_put_text(&w, "Signature1");
    pl_cbor_put_bytes(&w, PL_LIT(PL_NITRO_PROTECTED));
    pl_cbor_put_bytes(&w, pl_span(NULL, 0));
    pl_cbor_put_bytes(&w, doc->payload);
    PL_TRY(pl_wr_end(&w));
    PL_REQUIRE(pl_spki_is_p384(spki), X509_KEY);
    PL_REQUIRE(pl_ecdsa_verify_raw(c, spki, PL_SIG_ECDSA_SHA384, pl_wr_span(&w),
                                   pl_span_sub(doc->signature, 0, SCALAR),
                                   pl_span_sub(doc->signature, SCALAR, SCALAR)) == PL_OK,
               NITRO_SIGNATURE);
    return PL_OK;
}

static pl_err put_present(struct pl_claims *out, enum pl_claim claim, struct pl_span value)
{
    return value.n > 0 ? pl_claim_put(out, claim, value) : PL_OK;
}

static pl_err put_document(struct pl_claims *out, const struct pl_nitro_document *doc)
{
    const struct pl_nitro_fields *f = &doc->fields;
    out->debug = pl_span_zero(doc->pcr[0]); /* debug mode reports its PCRs as zero */
    if (f->user_data.n > 0 && f->user_data.n <= sizeof(out->report_data))
        memcpy(out->report_data, f->user_data.p, f->user_data.n);
    for (unsigned i = 0; i < PL_CLAIM_PCRS; i++)
        PL_TRY(put_present(out, (enum pl_claim)(PL_CLAIM_PCR0 + i), doc->pcr[i]));
    PL_TRY(pl_claim_put(out, PL_CLAIM_MODULE_ID, f->module_id));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_TIMESTAMP_MS, f->timestamp_ms));
    PL_TRY(put_present(out, PL_CLAIM_NONCE, f->nonce));
    PL_TRY(put_present(out, PL_CLAIM_USER_DATA, f->user_data));
    return put_present(out, PL_CLAIM_PUBLIC_KEY, f->public_key);
}

/* The platform is the parent instance: the part of "i-0123-enc4567" before "-enc". A NitroTPM's
 * id has "-tpm" there. */
static pl_err put_platform(struct pl_claims *out, struct pl_span module_id, const char *mark)
{
    size_t n = 0;
    while (n < module_id.n && (module_id.n - n < 4 || memcmp(module_id.p + n, mark, 4) != 0))
        n++;
    PL_REQUIRE(n > 0 && n <= sizeof(out->platform_id), NITRO_PAYLOAD);
    memcpy(out->platform_id, module_id.p, n);
    out->platform_id_n = n;
    return PL_OK;
}

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_nitro_document doc;
    struct pl_path path = {0};
    PL_TRY(pl_nitro_parse(&doc, evidence));
    PL_TRY(pl_path_add(&path, doc.certificate));
    for (size_t i = doc.bundle_n; i > 0; i--)
        PL_TRY(pl_path_add(&path, doc.bundle[i - 1]));
    PL_TRY(pl_path_claims(v, out, doc.of_instance ? PL_TEE_NITRO_TPM : PL_TEE_NITRO, &path));
    PL_TRY(pl_cert_is_leaf(&path.cert[0]));
    PL_TRY(check_signature(v->crypto, &doc, path.cert[0].spki));
    /* An enclave is isolated from the parent instance. */
    out->memory = doc.of_instance ? PL_MEMORY_HOST_READABLE : PL_MEMORY_ENCRYPTED;
    PL_TRY(put_platform(out, doc.fields.module_id, doc.of_instance ? "-tpm" : "-enc"));
    return put_document(out, &doc);
}

static pl_err stated(struct pl_crypto *c, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_nitro_document doc;
    (void)c;
    PL_TRY(pl_nitro_parse(&doc, evidence));
    return put_document(out, &doc);
}

/* A COSE_Sign1, tagged or not, whose protected header holds one algorithm. */
static bool is_document(struct pl_span evidence)
{
    const size_t tag = evidence.n > 0 && evidence.p[0] == 0xd2;
    return evidence.n >= tag + 4 && memcmp(evidence.p + tag, "\x84\x44\xa1\x01", 4) == 0;
}

static bool is_instance(struct pl_span evidence)
{
    struct pl_nitro_document doc;
    return is_document(evidence) && pl_nitro_parse(&doc, evidence) == PL_OK && doc.of_instance;
}

/* A malformed document is claimed here, so that it gets this verifier's error. */
static bool is_enclave(struct pl_span evidence)
{
    return is_document(evidence) && !is_instance(evidence);
}

const struct pl_tee_ops pl_tee_nitro = {verify, stated, is_enclave};
const struct pl_tee_ops pl_tee_nitro_tpm = {verify, stated, is_instance};
