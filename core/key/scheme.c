/* The schemes of signatures and of public-key encryption. */
#include "key/key.h"

static const struct pl_scheme_row schemes[PL_SCHEME_COUNT] = {
    [PL_SCHEME_DEFAULT] = {.word = ""},
    [PL_SCHEME_ECDSA] = {.word = "ecdsa"},
    [PL_SCHEME_BIP340] = {.word = "bip340"},
    [PL_SCHEME_ECDSA_RECOVERABLE] = {.word = "ecdsa_recoverable"},
    [PL_SCHEME_PKCS1_SHA256] = {"pkcs1_sha256", PL_PADDING_PKCS1, 32, "RS256", "rsa-sha2-256"},
    [PL_SCHEME_PKCS1_SHA384] = {"pkcs1_sha384", PL_PADDING_PKCS1, 48, "RS384", NULL},
    [PL_SCHEME_PKCS1_SHA512] = {"pkcs1_sha512", PL_PADDING_PKCS1, 64, "RS512", "rsa-sha2-512"},
    [PL_SCHEME_PSS_SHA256] = {"pss_sha256", PL_PADDING_PSS, 32, "PS256", NULL},
    [PL_SCHEME_PSS_SHA384] = {"pss_sha384", PL_PADDING_PSS, 48, "PS384", NULL},
    [PL_SCHEME_PSS_SHA512] = {"pss_sha512", PL_PADDING_PSS, 64, "PS512", NULL},
    [PL_SCHEME_OAEP_SHA1] = {"oaep_sha1", PL_PADDING_OAEP, 20, NULL, NULL},
    [PL_SCHEME_OAEP_SHA256] = {"oaep_sha256", PL_PADDING_OAEP, 32, NULL, NULL},
    [PL_SCHEME_OAEP_SHA384] = {"oaep_sha384", PL_PADDING_OAEP, 48, NULL, NULL},
    [PL_SCHEME_OAEP_SHA512] = {"oaep_sha512", PL_PADDING_OAEP, 64, NULL, NULL},
    [PL_SCHEME_PKCS1] = {"pkcs1", PL_PADDING_PKCS1_ENCRYPTION, 0, NULL, NULL},
};

const struct pl_scheme_row *pl_scheme_row(enum pl_scheme scheme)
{
    return &schemes[(unsigned)scheme < PL_SCHEME_COUNT ? scheme : PL_SCHEME_DEFAULT];
}

enum pl_scheme pl_scheme_of(struct pl_span word)
{
    for (enum pl_scheme s = PL_SCHEME_DEFAULT; s < PL_SCHEME_COUNT; s++)
        if (pl_span_is(word, schemes[s].word))
            return s;
    return PL_SCHEME_DEFAULT;
}

enum pl_scheme pl_scheme_of_rsa(enum pl_padding padding, size_t digest_n)
{
    for (enum pl_scheme s = PL_SCHEME_DEFAULT; s < PL_SCHEME_COUNT; s++)
        if (schemes[s].padding == padding && schemes[s].digest_n == digest_n)
            return s;
    return PL_SCHEME_DEFAULT;
}

static enum pl_scheme rsa_scheme(enum pl_op op, bool signs, enum pl_scheme given)
{
    const enum pl_padding padding = pl_scheme_row(given)->padding;
    if (given == PL_SCHEME_DEFAULT)
        return signs ? PL_SCHEME_PKCS1_SHA256 : PL_SCHEME_OAEP_SHA256;
    if (given == PL_SCHEME_PKCS1)
        return op == PL_OP_UNWRAP ? given : PL_SCHEME_COUNT;
    const bool fits = padding != PL_PADDING_NONE && signs == (padding != PL_PADDING_OAEP);
    return fits ? given : PL_SCHEME_COUNT;
}

enum pl_scheme pl_scheme_for(const struct pl_type_row *row, enum pl_op op, enum pl_scheme given)
{
    const bool signs = op == PL_OP_SIGN || op == PL_OP_VERIFY;
    if (row->family == PL_FAMILY_RSA)
        return rsa_scheme(op, signs, given);
    if (given == PL_SCHEME_DEFAULT || (signs && given == PL_SCHEME_ECDSA && pl_type_is_ecdsa(row)))
        return given;
    const bool for_secp256k1 = given == PL_SCHEME_BIP340 || given == PL_SCHEME_ECDSA_RECOVERABLE;
    const bool fits = signs && for_secp256k1 && pl_span_is(pl_span_str(row->curve), "secp256k1");
    return fits ? given : PL_SCHEME_COUNT;
}

size_t pl_digest_bytes(const struct pl_type_row *row, enum pl_scheme scheme)
{
    return pl_scheme_row(scheme)->digest_n ? pl_scheme_row(scheme)->digest_n : row->digest_n;
}

size_t pl_signature_bytes(const struct pl_type_row *row, enum pl_scheme scheme)
{
    return row->signature_n + (scheme == PL_SCHEME_ECDSA_RECOVERABLE);
}

/* RFC 8017 section 9.1.1, step 3. */
bool pl_salt_fits(const struct pl_type_row *row, enum pl_scheme scheme, uint64_t salt_length)
{
    const struct pl_scheme_row *s = pl_scheme_row(scheme);
    return row->family == PL_FAMILY_RSA && s->padding == PL_PADDING_PSS &&
           salt_length <= row->signature_n - s->digest_n - 2;
}
