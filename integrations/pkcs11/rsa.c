/* From RSA mechanisms and their parameters to the schemes that a vault has. */
#include "integrations/pkcs11/internal.h"

#include <string.h>

/* The DigestInfo up to the digest (RFC 8017 section 9.2). */
#define PREFIX(total, id, n)                                                                       \
    "\x30" total "\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02" id "\x05\x00\x04" n
enum { PREFIX_BYTES = 19 };

static const struct hash {
    CK_MECHANISM_TYPE type;
    CK_RSA_PKCS_MGF_TYPE mgf;
    size_t bytes;
    const char *prefix;
} hashes[] = {
    [P11_UNHASHED] = {CKM_SHA_1, CKG_MGF1_SHA1, 20, NULL}, /* for OAEP only */
    [P11_SHA256] = {CKM_SHA256, CKG_MGF1_SHA256, 32, PREFIX("\x31", "\x01", "\x20")},
    [P11_SHA384] = {CKM_SHA384, CKG_MGF1_SHA384, 48, PREFIX("\x41", "\x02", "\x30")},
    [P11_SHA512] = {CKM_SHA512, CKG_MGF1_SHA512, 64, PREFIX("\x51", "\x03", "\x40")},
};

/* 0 for an unknown hash, or if MGF1 uses another one. */
static size_t digest_bytes(CK_MECHANISM_TYPE type, CK_RSA_PKCS_MGF_TYPE mgf)
{
    for (size_t i = 0; i < P11_COUNT(hashes); i++)
        if (hashes[i].type == type && hashes[i].mgf == mgf)
            return hashes[i].bytes;
    return 0;
}

static CK_RV read_pss(enum pl_scheme *out, const struct p11_mechanism *m, const CK_MECHANISM *given)
{
    CK_RSA_PKCS_PSS_PARAMS p;
    P11_TRY(p11_mechanism_parameter(&p, sizeof(p), given));
    const size_t n = digest_bytes(p.hashAlg, p.mgf);
    *out = pl_scheme_of_rsa(PL_PADDING_PSS, n);
    if (*out && (m->hash == P11_UNHASHED || hashes[m->hash].bytes == n))
        return CKR_OK;
    return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                      "PSS takes SHA-256, SHA-384 or SHA-512, and the same hash for MGF1");
}

static CK_RV read_oaep(enum pl_scheme *out, struct pl_span *out_label, const CK_MECHANISM *given)
{
    CK_RSA_PKCS_OAEP_PARAMS p;
    P11_TRY(p11_mechanism_parameter(&p, sizeof(p), given));
    P11_REQUIRE(p.ulSourceDataLen == 0 || (p.pSourceData && p.source == CKZ_DATA_SPECIFIED),
                CKR_MECHANISM_PARAM_INVALID);
    *out_label = pl_span(p.pSourceData, p.ulSourceDataLen);
    *out = pl_scheme_of_rsa(PL_PADDING_OAEP, digest_bytes(p.hashAlg, p.mgf));
    if (*out)
        return CKR_OK;
    return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                      "OAEP takes SHA-1, SHA-256, SHA-384 or SHA-512, and the same hash for MGF1");
}

CK_RV p11_rsa_scheme(enum pl_scheme *out, struct pl_span *out_label, const struct p11_mechanism *m,
                     const CK_MECHANISM *given)
{
    switch (m->type) {
    case CKM_RSA_PKCS_OAEP:
        return read_oaep(out, out_label, given);
    case CKM_RSA_PKCS_PSS:
    case CKM_SHA256_RSA_PKCS_PSS:
    case CKM_SHA384_RSA_PKCS_PSS:
    case CKM_SHA512_RSA_PKCS_PSS:
        return read_pss(out, m, given);
    default:
        *out = pl_scheme_of_rsa(PL_PADDING_PKCS1, hashes[m->hash].bytes);
        return CKR_OK;
    }
}

static const struct hash *hash_of_digest_info(struct pl_span input)
{
    for (const struct hash *h = hashes; h < hashes + P11_COUNT(hashes); h++)
        if (h->prefix && input.n == PREFIX_BYTES + h->bytes &&
            memcmp(input.p, h->prefix, PREFIX_BYTES) == 0)
            return h;
    return NULL;
}

bool p11_rsa_is_digest_info(struct pl_span input) { return hash_of_digest_info(input) != NULL; }

CK_RV p11_rsa_digest_info(enum pl_scheme *out, struct pl_span *input)
{
    const struct hash *h = hash_of_digest_info(*input);
    if (h) {
        *out = pl_scheme_of_rsa(PL_PADDING_PKCS1, h->bytes);
        *input = pl_span_sub(*input, PREFIX_BYTES, h->bytes);
        return CKR_OK;
    }
    return p11_refuse(CKR_DATA_INVALID,
                      "CKM_RSA_PKCS takes only a DigestInfo of SHA-256, SHA-384 or SHA-512");
}
