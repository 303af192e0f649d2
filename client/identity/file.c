/* Decoding a private key file. */
#include "client/identity/identity.h"
#include "private/key_file.h"

#include <stdio.h>
#include <string.h>

enum { CAUSE_BYTES = 512 };

static pl_passphrase_fn ask;
static void *ask_arg;

void pl_passphrase_source(pl_passphrase_fn fn, void *arg)
{
    ask = fn;
    ask_arg = arg;
}

pl_err pl_identity_ask(uint8_t out[static PL_PASSPHRASE_MAX], size_t *out_n, const char *name)
{
    PL_REQUIRE(ask, IMPORT_PASSPHRASE);
    return ask(ask_arg, name, out, PL_PASSPHRASE_MAX, out_n);
}

pl_err pl_identity_refuse(pl_err e, const char *name, const char *cause)
{
    return pl_hsm_explain(pl_input_blame(e, name, (struct pl_input_place){0}, cause), "%s%s%s",
                          name, *cause ? ": " : "", cause);
}

pl_err pl_identity_read_file(struct pl_wr *out, const char *path)
{
    PL_TRY(pl_hsm_explain(pl_input_read_bytes(out, path, PL_IMPORT_KEY_FILE_MAX), "%s", path));
    pl_input_text(out);
    pl_input_spaces(out);
    return pl_wr_end(out);
}

static pl_err read_either(struct pl_import_key **out, struct pl_span file,
                          struct pl_bytes passphrase)
{
    const struct pl_import_options o = {.passphrase = passphrase};
    const struct pl_bytes bytes = {file.p, file.n};
    const pl_err e = pl_import_key_read(out, "p256", bytes, &o);
    return pl_err_code(e) == PL_E_IMPORT_KEY_TYPE ? pl_import_key_read(out, "ed25519", bytes, &o)
                                                  : e;
}

static pl_err explain(pl_err e, const char *path)
{
    char cause[CAUSE_BYTES];
    const char *detail = pl_hsm_detail();
    switch ((int)pl_err_code(e)) {
    case PL_E_IMPORT_KEY_TYPE:
        snprintf(cause, sizeof(cause),
                 "%s or p256; generate a key with `openssl ecparam -genkey -name prime256v1`",
                 detail);
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path, cause);
    case PL_E_IMPORT_KEY_FILE:
        snprintf(cause, sizeof(cause), "%s", detail);
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path, cause);
    case PL_E_KEY_SIZE:
    case PL_E_IMPORT_AMBIGUOUS:
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path,
                                  "the file holds no key in a known form");
    default:
        return pl_identity_refuse(e, path, "");
    }
}

static pl_err decode(struct pl_import_key **out, struct pl_span file, const char *path)
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    size_t n = 0;
    pl_err e = read_either(out, file, (struct pl_bytes){0});
    if (pl_err_code(e) == PL_E_IMPORT_PASSPHRASE && ask) {
        PL_TRY(pl_locked_map(&locked, PL_PASSPHRASE_MAX));
        PL_TRY(pl_hsm_explain(pl_identity_ask(locked.base, &n, path), "%s", path));
        e = read_either(out, file, (struct pl_bytes){locked.base, n});
    }
    return e == PL_OK ? e : explain(e, path);
}

static pl_err read_other_forms(struct pl_priv *out, struct pl_span file, const char *path)
{
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    PL_TRY(decode(&key, file, path));
    if (key->n != sizeof(out->raw))
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path,
                                  "it is a public key; give the private one");
    if (!key->typed)
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path,
                                  "32 bytes alone do not say whether the key is P-256 or Ed25519");
    out->type = key->type == PL_KEY_P256 ? PL_PUB_P256 : PL_PUB_ED25519;
    memcpy(out->raw, key->raw, key->n);
    return PL_OK;
}

/* Pleiad's own form is tried first, since OpenSSL's decoders take milliseconds to start. */
static bool is_own_form(uint8_t der[static PL_PRIVATE_KEY_PKCS8_MAX], size_t *out_n,
                        struct pl_span file)
{
    return pl_unpem(der, PL_PRIVATE_KEY_PKCS8_MAX, out_n, &file, "PRIVATE KEY") == PL_OK;
}

bool pl_key_file_is_encrypted(const char *path)
{
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {};
    uint8_t der[PL_PRIVATE_KEY_PKCS8_MAX];
    size_t n = 0;
    if (pl_identity_read_file(&text, path) != PL_OK)
        return false;
    const bool is_clear = is_own_form(der, &n, pl_wr_span(&text));
    pl_wipe(der, sizeof(der));
    return !is_clear && pl_err_code(read_either(&key, pl_wr_span(&text), (struct pl_bytes){})) ==
                            PL_E_IMPORT_PASSPHRASE;
}

pl_err pl_identity_decode(struct pl_crypto *c, struct pl_priv *out, struct pl_span file,
                          const char *path)
{
    struct pl_pub pub;
    uint8_t der[PL_PRIVATE_KEY_PKCS8_MAX];
    size_t n = 0;
    const bool own =
        is_own_form(der, &n, file) && pl_priv_from_pkcs8(c, out, pl_span(der, n)) == PL_OK;
    pl_wipe(der, sizeof(der));
    if (own)
        return PL_OK;
    PL_TRY(read_other_forms(out, file, path));
    if (pl_priv_public(c, &pub, out) != PL_OK)
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path, "the key is out of range");
    return PL_OK;
}
