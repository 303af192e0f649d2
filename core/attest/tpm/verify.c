/* From a TPM quote to claims, with an attestation key that is certified or pinned. */
#include "attest/internal.h"
#include "attest/tpm/internal.h"
#include "attest/tpm/provider.h"

#include <string.h>

pl_err pl_tpm_claims_add(struct pl_crypto *c, struct pl_claims *out,
                         const struct pl_tpm_parts *parts, const struct pl_tpm_quote *quote)
{
    const struct pl_span data = parts->report_data.n ? parts->report_data : quote->extra_data;
    const size_t bytes = pl_tpm_hash_bytes(quote->bank);
    struct pl_rd values = pl_rd(parts->pcrs);
    uint8_t digest[PL_SHA256_BYTES];
    PL_REQUIRE(parts->pcrs.n == (size_t)__builtin_popcount(quote->mask) * bytes, TPM_PCRS);
    memset(out->report_data, 0, sizeof(out->report_data));
    if (data.n > 0) {
        memcpy(out->report_data, data.p, data.n);
        PL_TRY(pl_claim_put(out, PL_CLAIM_NONCE, quote->extra_data.n ? quote->extra_data : data));
    }
    for (unsigned i = 0; i < PL_TPM_PCRS; i++)
        if (quote->mask >> i & 1)
            PL_TRY(
                pl_claim_put(out, (enum pl_claim)(PL_CLAIM_PCR0 + i), pl_rd_bytes(&values, bytes)));
    PL_TRY(pl_tpm_pcr_digest(c, digest, quote->bank, quote->mask, parts->pcrs));
    return pl_claim_put(out, PL_CLAIM_PCR_DIGEST, PL_ARR(digest));
}

/* An extKeyUsage, if there is one, must name tcg-kp-AIKCertificate. Google marks the certificates
 * of its attestation keys with tcg-kp-EKCertificate and tells them apart by keyUsage. */
static bool has_tpm_purpose(const struct pl_cert *leaf)
{
    struct pl_span value;
    if (!pl_cert_extension(leaf, PL_LIT("\x55\x1d\x25"), &value))
        return true;
    struct pl_rd all = pl_rd(value), r = pl_rd(pl_der(&all, PL_DER_SEQ));
    while (!r.bad && pl_rd_left(&r) > 0) {
        const struct pl_span oid = pl_der(&r, PL_DER_OID);
        if (pl_span_is(oid, "\x67\x81\x05\x08\x03") || pl_span_is(oid, "\x67\x81\x05\x08\x01"))
            return true;
    }
    return false;
}

/* Only an enrolment authority names a provider. A vendor's certificate may contain names that its
 * customer chose. */
static pl_err put_provider(struct pl_claims *out, enum pl_provider provider)
{
    if (!provider || out->trust == PL_TRUST_VENDOR)
        return PL_OK;
    return pl_claim_put(out, PL_CLAIM_PROVIDER, pl_span_str(pl_provider_text(provider)));
}

static pl_err verify_chain(const struct pl_verifier *v, struct pl_claims *out,
                           struct pl_span *out_spki, struct pl_span certificates)
{
    struct pl_path path = {0};
    for (struct pl_rd r = pl_rd(certificates); pl_rd_left(&r) > 0;)
        PL_TRY(pl_path_add(&path, pl_certs_next(&r)));
    PL_TRY(pl_path_claims(v, out, PL_TEE_TPM, &path));
    PL_TRY(pl_cert_is_leaf(&path.cert[0]));
    PL_REQUIRE(has_tpm_purpose(&path.cert[0]), X509_KEY_USAGE);
    *out_spki = path.cert[0].spki;
    return put_provider(out, pl_provider_of(&path.cert[0]));
}

/* What a verified chain established. An RSA signature costs no more than parsing a chain does, so
 * the whole result is cached and not only the signatures. */
struct known_chain {
    struct pl_period valid;
    size_t root, spki_at, spki_bytes; /* positions in v->roots and in the certificates */
    uint8_t root_spki_sha256[PL_SHA256_BYTES];
    enum pl_provider provider;
};

/* False if the chain's root is no longer trusted in that position, or the chain is not valid now.
 */
static bool reuse_chain(const struct pl_verifier *v, struct pl_claims *out,
                        const struct known_chain *known)
{
    if (known->root >= v->roots->n || pl_period_holds(v->now, known->valid) != PL_TRUE)
        return false;
    const struct pl_root *root =
        pl_root_find(v->roots, PL_TEE_TPM, v->roots->root[known->root].spki);
    if (pl_claims_set_root(v->crypto, out, PL_TEE_TPM, root) != PL_OK)
        return false;
    out->earliest_s = known->valid.from_s;
    out->latest_s = out->firm_s = out->certified_s = known->valid.to_s;
    out->tcb.status = PL_TCB_NOT_RATED;
    return pl_span_eq(PL_ARR(out->root_spki_sha256), PL_ARR(known->root_spki_sha256));
}

static pl_err certified_key(const struct pl_verifier *v, struct pl_claims *out,
                            struct pl_span *out_spki, struct pl_span certificates)
{
    const struct pl_span parts[] = {PL_LIT("pleiad tpm chain 1"), certificates};
    uint8_t id[PL_SHA256_BYTES];
    struct known_chain known = {0};
    PL_TRY(pl_sha256(v->crypto, id, parts, 2));
    if (pl_cache_get(v->cache, id, &known, sizeof(known)) && reuse_chain(v, out, &known)) {
        *out_spki = pl_span_sub(certificates, known.spki_at, known.spki_bytes);
        return put_provider(out, known.provider);
    }
    PL_TRY(verify_chain(v, out, out_spki, certificates));
    known = (struct known_chain){.valid = {out->earliest_s, out->latest_s},
                                 .spki_at = (size_t)(out_spki->p - certificates.p),
                                 .spki_bytes = out_spki->n};
    known.provider = pl_provider_parse(pl_claim_get(out, PL_CLAIM_PROVIDER));
    while (known.root < v->roots->n &&
           strcmp(v->roots->root[known.root].label, out->root_label) != 0)
        known.root++;
    memcpy(known.root_spki_sha256, out->root_spki_sha256, sizeof(known.root_spki_sha256));
    pl_cache_put(v->cache, id, &known, sizeof(known));
    return PL_OK;
}

/* Only an operator's own root can be an attestation key; the others are keys of CAs. */
static pl_err pinned_key(const struct pl_verifier *v, struct pl_claims *out,
                         struct pl_span *out_spki, struct pl_span public_area)
{
    uint8_t spki[PL_RSA_SPKI_MAX];
    struct pl_wr w = pl_wr_fixed(spki, sizeof(spki));
    PL_REQUIRE(public_area.n > 0, TPM_FORMAT);
    PL_TRY(pl_tpm_ak_spki(&w, public_area));
    const struct pl_root *root = pl_root_find(v->roots, PL_TEE_TPM, pl_wr_span(&w));
    PL_REQUIRE(root && root->trust == PL_TRUST_CUSTOM, UNTRUSTED_ROOT);
    *out_spki = root->spki;
    out->tcb.status = PL_TCB_NOT_RATED;
    out->latest_s = out->firm_s = PL_TPM_NO_EXPIRY;
    return pl_claims_set_root(v->crypto, out, PL_TEE_TPM, root);
}

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_tpm_parts parts;
    struct pl_tpm_quote quote;
    struct pl_span spki;
    PL_TRY(pl_tpm_parts_parse(&parts, evidence));
    if (parts.certificates.n > 0)
        PL_TRY(certified_key(v, out, &spki, parts.certificates));
    else
        PL_TRY(pinned_key(v, out, &spki, parts.ak));
    PL_TRY(pl_tpm_quote_verify(v->crypto, &quote, &parts, spki));
    out->memory = PL_MEMORY_HOST_READABLE;
    out->platform_id_n = PL_SHA256_BYTES;
    PL_TRY(pl_sha256_one(v->crypto, out->platform_id, spki));
    return pl_tpm_claims_add(v->crypto, out, &parts, &quote);
}

static pl_err stated(struct pl_crypto *c, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_tpm_parts parts;
    struct pl_tpm_quote quote;
    PL_TRY(pl_tpm_parts_parse(&parts, evidence));
    PL_TRY(pl_tpm_quote_parse(&quote, parts.quote));
    return pl_tpm_claims_add(c, out, &parts, &quote);
}

/* Malformed evidence with this magic is claimed here, so that it gets this verifier's error. */
static bool is_mine(struct pl_span evidence)
{
    const struct pl_span magic = PL_LIT(PL_TPM_MAGIC);
    struct pl_tpm_parts parts;
    return evidence.n >= magic.n && memcmp(evidence.p, magic.p, magic.n) == 0 &&
           (pl_tpm_parts_parse(&parts, evidence) != PL_OK || parts.hardware.n == 0);
}

const struct pl_tee_ops pl_tee_tpm = {verify, stated, is_mine};
