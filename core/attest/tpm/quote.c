/* TPMS_ATTEST, TPMT_SIGNATURE and TPMT_PUBLIC (TPM 2.0 Library, part 2), all big endian. */
#include "attest/tpm/internal.h"

#include <string.h>

#define TPM_GENERATED 0xff544347u
enum {
    ST_ATTEST_QUOTE = 0x8018,
    ALG_RSA = 0x01,
    ALG_NULL = 0x10,
    ALG_RSASSA = 0x14,
    ALG_RSAPSS = 0x16,
    ALG_ECDSA = 0x18,
    ALG_ECC = 0x23,
    CURVE_P256 = 3,
    CURVE_P384 = 4,
    /* fixedTPM, fixedParent, sensitiveDataOrigin, restricted and sign */
    AK_ATTRIBUTES = 1 << 1 | 1 << 4 | 1 << 5 | 1 << 16 | 1 << 18,
    ATTRIBUTE_DECRYPT = 1 << 17,
};

static struct pl_span tpm2b(struct pl_rd *r) { return pl_rd_bytes(r, pl_rd_be16(r)); }

/* TPML_PCR_SELECTION, in which exactly one bank selects anything. */
static pl_err read_selection(struct pl_tpm_quote *out, struct pl_rd *r)
{
    for (uint32_t left = pl_rd_be32(r); left > 0 && !r->bad; left--) {
        const uint16_t bank = pl_rd_be16(r);
        const struct pl_span bitmap = pl_rd_bytes(r, pl_rd_u8(r));
        if (pl_span_zero(bitmap))
            continue;
        PL_REQUIRE(out->mask == 0 && pl_tpm_hash_bytes(bank) > 0, TPM_SELECTION);
        out->bank = bank;
        for (size_t i = 0; i < bitmap.n; i++) {
            if (i < PL_TPM_PCRS / 8)
                out->mask |= (uint32_t)bitmap.p[i] << 8 * i;
            else
                PL_REQUIRE(bitmap.p[i] == 0, TPM_SELECTION);
        }
    }
    return PL_OK;
}

pl_err pl_tpm_quote_parse(struct pl_tpm_quote *out, struct pl_span attest)
{
    struct pl_rd r = pl_rd(attest);
    *out = (struct pl_tpm_quote){0};
    PL_REQUIRE(pl_rd_be32(&r) == TPM_GENERATED && pl_rd_be16(&r) == ST_ATTEST_QUOTE, TPM_QUOTE);
    tpm2b(&r); /* qualifiedSigner */
    out->extra_data = tpm2b(&r);
    pl_rd_bytes(&r, 17 + 8); /* clockInfo, firmwareVersion */
    PL_TRY(read_selection(out, &r));
    out->digest = tpm2b(&r);
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && out->extra_data.n <= PL_REPORT_DATA_BYTES, TPM_QUOTE);
    PL_REQUIRE(out->mask != 0, TPM_SELECTION);
    return PL_OK;
}

static pl_err rsa_spki(struct pl_wr *out, struct pl_rd *r)
{
    const size_t bits = pl_rd_be16(r);
    struct pl_span e = pl_rd_bytes(r, 4);
    const struct pl_span n = tpm2b(r);
    while (e.n > 0 && e.p[0] == 0)
        e = pl_span(e.p + 1, e.n - 1);
    PL_REQUIRE(pl_rd_end(r) == PL_OK && n.n * 8 == bits, TPM_KEY);
    PL_REQUIRE(pl_rsa_spki(out, n, e.n ? e : PL_LIT("\x01\x00\x01")) == PL_OK, TPM_KEY);
    return PL_OK;
}

static pl_err ecc_spki(struct pl_wr *out, struct pl_rd *r)
{
    const uint16_t curve = pl_rd_be16(r), kdf = pl_rd_be16(r);
    const struct pl_span x = tpm2b(r), y = tpm2b(r);
    const size_t bytes = curve == CURVE_P256 ? 32 : 48;
    uint8_t point[96] = {0};
    PL_REQUIRE(pl_rd_end(r) == PL_OK && (curve == CURVE_P256 || curve == CURVE_P384), TPM_KEY);
    PL_REQUIRE(kdf == ALG_NULL && x.n > 0 && x.n <= bytes && y.n > 0 && y.n <= bytes, TPM_KEY);
    memcpy(point + bytes - x.n, x.p, x.n);
    memcpy(point + 2 * bytes - y.n, y.p, y.n);
    if (curve == CURVE_P256) {
        struct pl_pub pub = {.type = PL_PUB_P256};
        uint8_t spki[PL_SPKI_MAX];
        memcpy(pub.raw, point, sizeof(pub.raw));
        pl_wr_bytes(out, pl_span(spki, pl_pub_to_spki(spki, &pub)));
    } else {
        pl_wr_bytes(out, PL_LIT(PL_P384_SPKI_PREFIX));
        pl_wr_bytes(out, PL_ARR(point));
    }
    return pl_wr_end(out);
}

pl_err pl_tpm_ak_spki(struct pl_wr *out, struct pl_span public_area)
{
    struct pl_rd r = pl_rd(public_area);
    const uint16_t type = pl_rd_be16(&r);
    pl_rd_be16(&r); /* nameAlg */
    const uint32_t attributes = pl_rd_be32(&r);
    tpm2b(&r); /* authPolicy */
    PL_REQUIRE(!r.bad && (type == ALG_RSA || type == ALG_ECC), TPM_KEY);
    PL_REQUIRE((attributes & (AK_ATTRIBUTES | ATTRIBUTE_DECRYPT)) == AK_ATTRIBUTES,
               TPM_KEY_ATTRIBUTES);
    PL_REQUIRE(pl_rd_be16(&r) == ALG_NULL, TPM_KEY); /* symmetric */
    if (pl_rd_be16(&r) != ALG_NULL)                  /* the scheme, and then its hash */
        pl_rd_be16(&r);
    return type == ALG_RSA ? rsa_spki(out, &r) : ecc_spki(out, &r);
}

static enum pl_sig_alg signature_algorithm(uint16_t scheme, uint16_t hash)
{
    static const struct {
        uint16_t scheme;
        enum pl_sig_alg by_hash[3];
    } schemes[] = {
        {ALG_RSASSA, {PL_SIG_RSA_SHA256, PL_SIG_RSA_SHA384, PL_SIG_RSA_SHA512}},
        {ALG_RSAPSS, {PL_SIG_PSS_SHA256, PL_SIG_PSS_SHA384, PL_SIG_PSS_SHA512}},
        {ALG_ECDSA, {PL_SIG_ECDSA_SHA256, PL_SIG_ECDSA_SHA384, PL_SIG_ECDSA_SHA512}},
    };
    for (size_t i = 0; i < sizeof(schemes) / sizeof(*schemes); i++)
        if (schemes[i].scheme == scheme && hash >= PL_TPM_SHA256 && hash <= PL_TPM_SHA512)
            return schemes[i].by_hash[hash - PL_TPM_SHA256];
    return PL_SIG_NONE;
}

static pl_err check_signature(struct pl_crypto *c, uint16_t *out_hash,
                              const struct pl_tpm_parts *parts, struct pl_span spki)
{
    struct pl_rd r = pl_rd(parts->signature);
    const uint16_t scheme = pl_rd_be16(&r), hash = pl_rd_be16(&r);
    const enum pl_sig_alg alg = signature_algorithm(scheme, hash);
    PL_REQUIRE(alg != PL_SIG_NONE, TPM_ALGORITHM);
    const struct pl_span first = tpm2b(&r);
    const struct pl_span second = scheme == ALG_ECDSA ? tpm2b(&r) : pl_span(NULL, 0);
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, TPM_SIGNATURE);
    const pl_err e = scheme == ALG_ECDSA
                         ? pl_ecdsa_verify_raw(c, spki, alg, parts->quote, first, second)
                         : pl_spki_verify(c, spki, alg, parts->quote, first);
    PL_REQUIRE(e == PL_OK, TPM_SIGNATURE);
    *out_hash = hash;
    return PL_OK;
}

static pl_err check_event_log(struct pl_crypto *c, const struct pl_tpm_quote *quote,
                              const struct pl_tpm_parts *parts)
{
    const size_t bytes = pl_tpm_hash_bytes(quote->bank);
    struct pl_rd values = pl_rd(parts->pcrs);
    struct pl_replay replay;
    PL_TRY(pl_eventlog_replay(c, &replay, parts->event_log, quote->bank));
    for (unsigned i = 0; i < PL_TPM_PCRS; i++) {
        if (!(quote->mask >> i & 1))
            continue;
        const struct pl_span quoted = pl_rd_bytes(&values, bytes);
        PL_REQUIRE(!(replay.extended >> i & 1) ||
                       pl_span_eq(quoted, pl_span(replay.value[i], bytes)),
                   EVENTLOG_MISMATCH);
    }
    return PL_OK;
}

static pl_err check_public_area(struct pl_span public_area, struct pl_span spki)
{
    uint8_t stated[PL_RSA_SPKI_MAX];
    struct pl_wr w = pl_wr_fixed(stated, sizeof(stated));
    PL_TRY(pl_tpm_ak_spki(&w, public_area));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&w), spki), TPM_KEY);
    return PL_OK;
}

pl_err pl_tpm_quote_verify(struct pl_crypto *c, struct pl_tpm_quote *out,
                           const struct pl_tpm_parts *parts, struct pl_span ak_spki)
{
    uint8_t digest[PL_SHA512_BYTES];
    uint16_t hash = 0;
    if (parts->ak.n > 0)
        PL_TRY(check_public_area(parts->ak, ak_spki));
    PL_TRY(pl_tpm_quote_parse(out, parts->quote));
    PL_TRY(check_signature(c, &hash, parts, ak_spki));
    PL_REQUIRE(parts->pcrs.n ==
                   (size_t)__builtin_popcount(out->mask) * pl_tpm_hash_bytes(out->bank),
               TPM_PCRS);
    /* pcrDigest uses the hash of the signing scheme, whatever the bank. */
    PL_TRY(pl_tpm_hash(c, hash, digest, &parts->pcrs, 1));
    PL_REQUIRE(pl_span_eq(out->digest, pl_span(digest, pl_tpm_hash_bytes(hash))), TPM_PCRS);
    if (parts->report_data.n > 0) {
        PL_TRY(pl_tpm_qualifying_data(c, digest, parts->report_data.p));
        PL_REQUIRE(pl_span_eq(out->extra_data, pl_span(digest, PL_SHA256_BYTES)), REPORT_DATA);
    }
    return parts->event_log.n > 0 ? check_event_log(c, out, parts) : PL_OK;
}
