/* rsa2048, rsa3072 and rsa4096: PKCS#1 v1.5 and PSS signatures, OAEP, and PKCS#1 v1.5
 * decryption (RFC 8017). */
#include "crypto/rsa.h"
#include "key/internal.h"

static pl_err set_public(struct pl_key_material *out, const struct pl_rsa_numbers *numbers)
{
    out->pub_n = out->row->public_n;
    PL_REQUIRE(
        pl_public_from_rsa(out->pub, out->row, (struct pl_rsa_public){numbers->n, numbers->e}),
        KEY_VALUE);
    return PL_OK;
}

/* The values for the Chinese remainder theorem are computed again, so that wrong ones can neither
 * be stored nor make a signature reveal a factor. */
static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    struct pl_wr secret = pl_wr_fixed(out->secret, out->row->raw_max);
    struct pl_rsa_numbers numbers;
    (void)c;
    if (!pl_rsa_numbers_read(&numbers, raw))
        return pl_material_from_spki(out, raw);
    PL_TRY(set_public(out, &numbers));
    const pl_err e = pl_rsa_numbers_write(&secret, &numbers);
    PL_REQUIRE(!secret.bad, KEY_SIZE);
    out->secret_n = secret.n;
    return e;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    struct pl_wr secret = pl_wr_fixed(out->secret, out->row->raw_max);
    struct pl_rsa_numbers numbers;
    PL_TRY(pl_rsa_generate(c, &secret, 8 * (unsigned)out->row->signature_n,
                           pl_span(entropy, PL_KEY_ENTROPY_BYTES)));
    out->secret_n = secret.n;
    PL_REQUIRE(pl_rsa_numbers_read(&numbers, pl_wr_span(&secret)), BUG);
    return set_public(out, &numbers);
}

static pl_err load(struct pl_open_key *k, struct pl_rsa **out, struct pl_span secret)
{
    PL_ASSERT(k->pub.n == k->row->public_n);
    const struct pl_rsa_public key = pl_public_to_rsa(k->row, k->pub.p);
    return *out ? PL_OK : pl_rsa_new(out, key.n, key.e, secret);
}

static void free_rsa(struct pl_rsa **key) { pl_rsa_free(*key); }

static const struct pl_scheme_row *scheme_of(const struct pl_open_key *k, enum pl_op op,
                                             enum pl_scheme given)
{
    return pl_scheme_row(pl_scheme_for(k->row, op, given));
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    const struct pl_scheme_row *s = scheme_of(k, PL_OP_SIGN, in->scheme);
    uint8_t digest[PL_SHA512_BYTES];
    PL_TRY(pl_signed_digest(k->crypto, digest, s->digest_n, in));
    PL_TRY(load(k, &k->rsa, k->secret));
    return pl_rsa_sign(k->crypto, k->rsa, out, pl_span(digest, s->digest_n),
                       s->padding == PL_PADDING_PSS,
                       in->has_salt_length ? in->salt_length : s->digest_n);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    const struct pl_scheme_row *s = scheme_of(k, PL_OP_VERIFY, in->scheme);
    struct pl_rsa *key PL_CLEANUP(free_rsa) = NULL;
    uint8_t digest[PL_SHA512_BYTES];
    PL_TRY(pl_signed_digest(k->crypto, digest, s->digest_n, in));
    PL_TRY(load(k, &key, pl_span(NULL, 0)));
    return pl_rsa_verify(k->crypto, key, sig, pl_span(digest, s->digest_n),
                         s->padding == PL_PADDING_PSS);
}

static pl_err oaep_encrypt(struct pl_open_key *k, struct pl_wr *out,
                           const struct pl_encrypt_input *in)
{
    const struct pl_oaep oaep = {scheme_of(k, PL_OP_WRAP, in->scheme)->digest_n, in->label};
    struct pl_rsa *key PL_CLEANUP(free_rsa) = NULL;
    PL_TRY(load(k, &key, pl_span(NULL, 0)));
    return pl_rsa_encrypt(k->crypto, key, out, oaep, in->data);
}

static pl_err decrypt(struct pl_open_key *k, struct pl_wr *out, const struct pl_encrypt_input *in)
{
    const struct pl_oaep oaep = {scheme_of(k, PL_OP_UNWRAP, in->scheme)->digest_n, in->label};
    PL_REQUIRE(in->data.n == k->row->signature_n, BLOB_FORMAT);
    PL_REQUIRE(in->scheme != PL_SCHEME_PKCS1 || in->label.n == 0, USE_MEMBER);
    PL_TRY(load(k, &k->rsa, k->secret));
    const pl_err e = in->scheme == PL_SCHEME_PKCS1
                         ? pl_rsa_decrypt_pkcs1(k->crypto, k->rsa, out, in->data)
                         : pl_rsa_decrypt(k->crypto, k->rsa, out, oaep, in->data);
    return pl_err_code(e) == PL_E_DECRYPT ? PL_FAIL(BLOB_CONTEXT) : e;
}

static void close_key(struct pl_open_key *k) { pl_rsa_free(k->rsa); }

#define FUNCTIONS                                                                                  \
    {                                                                                              \
        .generate = generate, .import = import, .export = pl_export_secret, .sign = sign,          \
        .verify = verify, .encrypt = oaep_encrypt, .decrypt = decrypt, .close = close_key     \
    }
const struct pl_type_functions pl_functions_RSA2048 = FUNCTIONS;
const struct pl_type_functions pl_functions_RSA3072 = FUNCTIONS;
const struct pl_type_functions pl_functions_RSA4096 = FUNCTIONS;
