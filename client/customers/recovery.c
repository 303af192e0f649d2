/* A customer's recovery key, and the copy of each secret that is encrypted to it. */
#include "client/customers/customer.h"
#include "client/hsm/hsm.h"
#include "client/identity/identity.h"
#include "client/split.h"
#include "crypto/hpke.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

#include <string.h>

enum { KEY_FILE_BYTES = 65536 };

#define PEM_LABEL       "PRIVATE KEY"
#define ENCRYPTED_LABEL "ENCRYPTED PRIVATE KEY"

/* An X25519 key in PKCS #8 (RFC 8410) is these bytes and then the key. */
static const uint8_t der_head[] = {0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
                                   0x03, 0x2b, 0x65, 0x6e, 0x04, 0x22, 0x04, 0x20};

struct key {
    struct pl_hpke_private priv;
    uint8_t der[sizeof(der_head) + PL_HPKE_PRIV_BYTES];
};

static void key_wipe(struct key *k) { pl_wipe(k, sizeof(*k)); }

/* ---- The key --------------------------------------------------------------------------------- */

static pl_err refuse_file(const char *path)
{
    return pl_hsm_explain(
        PL_FAIL(CALL_ARGUMENT),
        "%s is no recovery key; give the file that `pleiad join --recovery` wrote", path);
}

static pl_err decrypt_key(struct key *out, struct pl_span file, const char *path)
{
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    struct pl_locked passphrase PL_CLEANUP(pl_locked_unmap) = {};
    struct pl_import_options options = {};
    PL_TRY(pl_locked_map(&passphrase, PL_PASSPHRASE_MAX));
    PL_TRY(
        pl_hsm_explain(pl_identity_ask(passphrase.base, &options.passphrase.n, path), "%s", path));
    options.passphrase.p = passphrase.base;
    const pl_err e = pl_import_key_read(&key, "x25519", pl_bytes_of(file), &options);
    if (pl_err_code(e) == PL_E_IMPORT_PASSPHRASE)
        return pl_identity_refuse(e, path, "");
    if (e != PL_OK || key->is_public || key->n != sizeof(out->priv.key))
        return refuse_file(path);
    memcpy(out->priv.key, key->raw, key->n);
    return PL_OK;
}

static pl_err read_key(struct key *out, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    size_t n = 0;
    out->priv.kem = PL_HPKE_X25519;
    PL_TRY(pl_hsm_explain(pl_input_read_bytes(&file, path, KEY_FILE_BYTES), "%s", path));
    pl_input_text(&file);
    if (pl_text_from(pl_wr_span(&file), "BEGIN " ENCRYPTED_LABEL).n)
        return decrypt_key(out, pl_wr_span(&file), path);
    pl_input_pem(&file, PEM_LABEL);
    struct pl_span text = pl_wr_span(&file);
    if (pl_unpem(out->der, sizeof(out->der), &n, &text, PEM_LABEL) != PL_OK ||
        n != sizeof(out->der) || memcmp(out->der, der_head, sizeof(der_head)) != 0)
        return refuse_file(path);
    memcpy(out->priv.key, out->der + sizeof(der_head), sizeof(out->priv.key));
    return PL_OK;
}

pl_err pl_recovery_key_public(uint8_t out[static 32], const char *path)
{
    struct key k PL_CLEANUP(key_wipe) = {0};
    PL_TRY(read_key(&k, path));
    return pl_x25519_public(out, k.priv.key);
}

pl_err pl_recovery_key_create(uint8_t out_public[static 32], const char *path,
                              struct pl_span passphrase)
{
    struct key k PL_CLEANUP(key_wipe) = {0};
    struct pl_wr encrypted PL_CLEANUP(pl_wr_free) = pl_wr_heap(KEY_FILE_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(KEY_FILE_BYTES);
    memcpy(k.der, der_head, sizeof(der_head));
    PL_TRY(pl_entropy(k.der + sizeof(der_head), PL_HPKE_PRIV_BYTES));
    PL_TRY(pl_x25519_public(out_public, k.der + sizeof(der_head)));
    if (passphrase.n) {
        PL_TRY(pl_pkix_encrypt(&encrypted, PL_ARR(k.der), passphrase));
        pl_wr_pem(&text, pl_wr_span(&encrypted), ENCRYPTED_LABEL);
    } else {
        pl_wr_pem(&text, PL_ARR(k.der), PEM_LABEL);
    }
    PL_TRY(pl_wr_end(&text));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_NEW), "%s", path);
}

/* ---- The copy -------------------------------------------------------------------------------- */

struct context {
    uint8_t key_id[32], split_id[16], bound[32];
};

static struct context context_of(const struct pl_api_descriptor *m)
{
    struct context context;
    memcpy(context.key_id, m->key_id, sizeof(context.key_id));
    memcpy(context.split_id, m->split_id, sizeof(context.split_id));
    memcpy(context.bound, m->bound, sizeof(context.bound));
    return context;
}

static struct pl_hpke_binding binding_of(const struct context *context)
{
    return (struct pl_hpke_binding){PL_LIT("pleiad recovery copy 1"),
                                    pl_span(context, sizeof(*context))};
}

pl_err pl_recovery_copy_seal(struct pl_wr *out, struct pl_crypto *c, const struct pl_anchor *a,
                             const struct pl_api_descriptor *m, struct pl_span secret)
{
    struct pl_hpke_public to = {.kem = PL_HPKE_X25519};
    const struct context context = context_of(m);
    const struct pl_hpke_binding binding = binding_of(&context);
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES];
    uint8_t *sealed = pl_wr_take(out, secret.n + pl_hpke_overhead(to.kem));
    PL_REQUIRE(sealed, NO_MEMORY);
    memcpy(to.key, a->recovery, sizeof(a->recovery));
    pl_err e = pl_entropy(entropy, sizeof(entropy));
    if (e == PL_OK)
        e = pl_hpke_seal(c, sealed, &to, entropy, &binding, secret);
    pl_wipe(entropy, sizeof(entropy));
    return e;
}

pl_err pl_recovery_copy_open(struct pl_secret *out, const struct pl_descriptor *d,
                             const char *key_file)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct key k PL_CLEANUP(key_wipe) = {0};
    const struct context context = context_of(&d->m);
    const struct pl_hpke_binding binding = binding_of(&context);
    if (!d->m.has_recovery)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND),
                              "this secret has no recovery copy, because its anchor had no "
                              "recovery key");
    PL_TRY(read_key(&k, key_file));
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_secret_new(out, d->m.recovery.n - pl_hpke_overhead(k.priv.kem)));
    const pl_err e = pl_hpke_open(c, out->p, &k.priv, &binding, d->m.recovery);
    if (e == PL_OK)
        return PL_OK;
    pl_secret_free(out);
    return pl_hsm_explain(
        PL_FAIL(CALL_ARGUMENT),
        "%s is not the recovery key of this secret, or the descriptor was altered", key_file);
}
