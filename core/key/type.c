/* Dispatch by key type, and the checks that all types share. */
#include "crypto/lattice.h"
#include "key/internal.h"

#include <string.h>

static const struct pl_type_functions no_functions = {0};
static const struct pl_type_functions *const functions[PL_KEY_TYPE_COUNT] = {
    [PL_KEY_NONE] = &no_functions,
#define PL_KEY_TYPE(name, ...) [PL_KEY_##name] = &pl_functions_##name,
#include "key/type.def"
#undef PL_KEY_TYPE
};

const struct pl_type_functions *pl_type_functions(enum pl_key_type type)
{
    return functions[(unsigned)type < PL_KEY_TYPE_COUNT ? type : PL_KEY_NONE];
}

pl_err pl_type_available(struct pl_crypto *c, enum pl_key_type type)
{
    PL_REQUIRE(pl_type_row(type)->family != PL_FAMILY_ML_DSA || pl_has_post_quantum(c),
               NO_POST_QUANTUM);
    return PL_OK;
}

/* ---- Helpers for the types ------------------------------------------------------------------ */

void pl_material_set(struct pl_key_material *out, struct pl_span secret, struct pl_span pub)
{
    PL_ASSERT(secret.n <= sizeof(out->secret) && pub.n <= sizeof(out->pub));
    if (secret.n > 0)
        memcpy(out->secret, secret.p, secret.n);
    if (pub.n > 0)
        memcpy(out->pub, pub.p, pub.n);
    out->secret_n = secret.n;
    out->pub_n = pub.n;
}

pl_err pl_material_from_spki(struct pl_key_material *out, struct pl_span raw)
{
    out->secret_n = 0;
    out->pub_n = out->row->public_n;
    return pl_public_from_spki(out->pub, out->row, raw);
}

pl_err pl_export_secret(struct pl_open_key *k, struct pl_wr *out)
{
    pl_wr_bytes(out, k->secret);
    return pl_wr_end(out);
}

pl_err pl_signed_digest(struct pl_crypto *c, uint8_t *out, size_t n, const struct pl_sign_input *in)
{
    if (!in->is_digest)
        return pl_sha2(c, out, n, in->data);
    PL_REQUIRE(in->data.n == n, DIGEST_SIZE);
    memcpy(out, in->data.p, n);
    return PL_OK;
}

/* ---- New key versions ----------------------------------------------------------------------- */

static pl_err finish_material(struct pl_key_material *out, pl_err e)
{
    if (e != PL_OK)
        pl_wipe(out, sizeof(*out));
    pl_crypto_clear_stack();
    return e;
}

pl_err pl_type_generate(struct pl_crypto *c, struct pl_key_material *out, enum pl_key_type type,
                        const uint8_t entropy[static PL_KEY_ENTROPY_BYTES])
{
    const struct pl_type_functions *f = pl_type_functions(type);
    pl_wipe(out, sizeof(*out));
    PL_REQUIRE(f->generate, KEY_TYPE_OP);
    out->row = pl_type_row(type);
    return finish_material(out, f->generate(c, out, entropy));
}

pl_err pl_type_import(struct pl_crypto *c, struct pl_key_material *out, enum pl_key_type type,
                      struct pl_span raw)
{
    const struct pl_type_functions *f = pl_type_functions(type);
    pl_wipe(out, sizeof(*out));
    PL_REQUIRE(f->import, KEY_TYPE_OP);
    PL_TRY(pl_type_available(c, type));
    out->row = pl_type_row(type);
    return finish_material(out, f->import(c, out, raw));
}

/* ---- Using a key version -------------------------------------------------------------------- */

void pl_type_open(struct pl_open_key *k, struct pl_crypto *c, enum pl_key_type type,
                  struct pl_span secret, struct pl_span pub)
{
    *k = (struct pl_open_key){.row = pl_type_row(type),
                              .functions = pl_type_functions(type),
                              .crypto = c,
                              .secret = secret,
                              .pub = pub};
}

void pl_type_close(struct pl_open_key *k)
{
    if (k->functions && k->functions->close)
        k->functions->close(k);
    pl_wipe(k, sizeof(*k));
    pl_crypto_clear_stack();
}

static pl_err check_private(const struct pl_open_key *k, bool has_function)
{
    PL_REQUIRE(has_function, KEY_TYPE_OP);
    PL_REQUIRE(k->secret.n > 0, KEY_PUBLIC_ONLY);
    return PL_OK;
}

pl_err pl_type_export(struct pl_open_key *k, struct pl_wr *out)
{
    PL_TRY(check_private(k, k->functions->export != NULL));
    return k->functions->export(k, out);
}

static pl_err check_input(const struct pl_open_key *k, const struct pl_sign_input *in)
{
    PL_REQUIRE(in->path.n == 0 || k->functions->derive, KEY_PATH);
    PL_REQUIRE(!in->is_digest || k->row->digest_n, SIGN_SCHEME);
    PL_REQUIRE(pl_scheme_for(k->row, PL_OP_SIGN, in->scheme) != PL_SCHEME_COUNT, SIGN_SCHEME);
    PL_REQUIRE(!in->is_digest || in->data.n == pl_digest_bytes(k->row, in->scheme), DIGEST_SIZE);
    PL_REQUIRE(!in->has_salt_length || pl_salt_fits(k->row, in->scheme, in->salt_length),
               SIGN_SCHEME);
    return PL_OK;
}

pl_err pl_type_sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    PL_TRY(check_private(k, k->functions->sign != NULL));
    PL_TRY(check_input(k, in));
    pl_err e = k->functions->sign(k, out, in);
    if (e == PL_OK && in->fault_check && k->functions->verify(k, in, out) != PL_OK)
        e = PL_FAIL(CRYPTO_FAILED);
    if (e != PL_OK)
        pl_wipe(out,
                pl_signature_bytes(k->row, in->scheme)); /* a faulty signature can reveal the key */
    return e;
}

pl_err pl_type_verify(struct pl_open_key *k, const struct pl_sign_input *in, struct pl_span sig)
{
    PL_REQUIRE(k->functions->verify, KEY_TYPE_OP);
    PL_TRY(check_input(k, in));
    PL_REQUIRE(sig.n == pl_signature_bytes(k->row, in->scheme), SIGNATURE_SIZE);
    return k->functions->verify(k, in, sig.p);
}

pl_err pl_type_wrap(struct pl_open_key *k, uint8_t *out, const struct pl_blob_binding *binding,
                    const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span plain)
{
    PL_TRY(check_private(k, k->functions->wrap != NULL));
    return k->functions->wrap(k, out, binding, iv, plain);
}

pl_err pl_type_unwrap(struct pl_open_key *k, uint8_t *out, const struct pl_blob_binding *binding,
                      struct pl_span blob)
{
    PL_TRY(check_private(k, k->functions->unwrap != NULL));
    return k->functions->unwrap(k, out, binding, blob);
}

pl_err pl_type_wrap_raw(struct pl_open_key *k, uint8_t *out, struct pl_span iv, struct pl_span aad,
                        struct pl_span plain)
{
    PL_TRY(check_private(k, k->functions->wrap_raw != NULL));
    return k->functions->wrap_raw(k, out, iv, aad, plain);
}

pl_err pl_type_unwrap_raw(struct pl_open_key *k, uint8_t *out, struct pl_span iv,
                          struct pl_span aad, struct pl_span sealed)
{
    PL_TRY(check_private(k, k->functions->unwrap_raw != NULL));
    return k->functions->unwrap_raw(k, out, iv, aad, sealed);
}

pl_err pl_type_encrypt(struct pl_open_key *k, struct pl_wr *out, const struct pl_encrypt_input *in)
{
    PL_REQUIRE(k->functions->encrypt, KEY_TYPE_OP);
    PL_REQUIRE(pl_scheme_for(k->row, PL_OP_WRAP, in->scheme) != PL_SCHEME_COUNT, SIGN_SCHEME);
    return k->functions->encrypt(k, out, in);
}

pl_err pl_type_decrypt(struct pl_open_key *k, struct pl_wr *out, const struct pl_encrypt_input *in)
{
    PL_TRY(check_private(k, k->functions->decrypt != NULL));
    PL_REQUIRE(pl_scheme_for(k->row, PL_OP_UNWRAP, in->scheme) != PL_SCHEME_COUNT, SIGN_SCHEME);
    return k->functions->decrypt(k, out, in);
}

pl_err pl_type_mac(struct pl_open_key *k, uint8_t out[static PL_MAC_BYTES], struct pl_span message)
{
    PL_TRY(check_private(k, k->functions->mac != NULL));
    return k->functions->mac(k, out, message);
}

pl_err pl_type_mac_verify(struct pl_open_key *k, struct pl_span message, struct pl_span tag)
{
    PL_TRY(check_private(k, k->functions->mac_verify != NULL));
    return k->functions->mac_verify(k, message, tag);
}

pl_err pl_type_agree(struct pl_open_key *k, uint8_t *out, struct pl_span peer)
{
    uint8_t pub[PL_KEY_PUBLIC_MAX];
    PL_TRY(check_private(k, k->functions->agree != NULL));
    PL_REQUIRE(pl_public_from_raw(pub, k->row, peer), AGREE_PEER);
    return k->functions->agree(k, out, pub);
}

pl_err pl_type_derive(struct pl_open_key *k, struct pl_key_material *out, struct pl_span path,
                      enum pl_key_type as)
{
    pl_wipe(out, sizeof(*out));
    PL_TRY(check_private(k, k->functions->derive != NULL));
    out->row = pl_type_row(as);
    return finish_material(out, k->functions->derive(k, out, path, as));
}

pl_err pl_type_xpub(struct pl_open_key *k, char out[static PL_XPUB_SIZE], struct pl_span path)
{
    out[0] = '\0';
    PL_REQUIRE(k->functions->xpub, KEY_TYPE_OP);
    return k->functions->xpub(k, out, path);
}
