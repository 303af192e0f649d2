/* Creating a key file. OpenSSL and OpenSSH both read it, and every vault accepts its type. */
#include "client/base/ssh.h"
#include "client/identity/identity.h"

#include <unistd.h>

enum { FILE_MAX = 1024 };

struct secrets {
    struct pl_priv priv;
    uint8_t seed[PL_P256_SEED_BYTES], der[PL_PRIVATE_KEY_PKCS8_MAX], pem[FILE_MAX];
};

static pl_err generate(struct pl_wr *out_pem, struct secrets *s, struct pl_crypto *c,
                       struct pl_span passphrase)
{
    struct pl_wr der = pl_wr_fixed(s->der, sizeof(s->der));
    struct pl_wr encrypted PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    uint8_t pub[PL_P256_PUB_BYTES];
    s->priv.type = PL_PUB_P256;
    PL_TRY(pl_entropy(s->seed, sizeof(s->seed)));
    PL_TRY(pl_p256_make(c, s->priv.raw, pub, s->seed));
    pl_priv_to_pkcs8(&der, &s->priv);
    PL_TRY(pl_wr_end(&der));
    if (passphrase.n) {
        PL_TRY(pl_pkix_encrypt(&encrypted, pl_wr_span(&der), passphrase));
        pl_wr_pem(out_pem, pl_wr_span(&encrypted), "ENCRYPTED PRIVATE KEY");
    } else {
        pl_wr_pem(out_pem, pl_wr_span(&der), "PRIVATE KEY");
    }
    return pl_wr_end(out_pem);
}

static pl_err write_new(const char *path, struct pl_span text, unsigned mode)
{
    const pl_err e = pl_file_write(path, text, mode, PL_FILE_NEW);
    return e == PL_OK ? e : pl_identity_refuse(e, path, "");
}

static pl_err write_public(const char *path, const struct pl_pub *pub)
{
    const struct pl_type_row *row = pl_identity_row(pub);
    struct pl_wr blob PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    struct pl_wr line PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    pl_ssh_write_key(&blob, row, pub->raw);
    PL_TRY(pl_wr_end(&blob));
    pl_wr_str(&line, row->ssh);
    pl_wr_u8(&line, ' ');
    pl_wr_b64(&line, pl_wr_span(&blob));
    pl_wr_u8(&line, '\n');
    PL_TRY(pl_wr_end(&line));
    return write_new(path, pl_wr_span(&line), 0644);
}

/* A failure leaves neither file: nobody has seen the key yet, so nothing is lost with it. */
static pl_err write_files(const char *path, struct pl_span pem, const struct pl_pub *pub)
{
    char public_path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(public_path, path, ".pub"));
    PL_TRY(write_new(path, pem, 0600));
    const pl_err e = pub ? write_public(public_path, pub) : PL_OK;
    if (e != PL_OK)
        (void)unlink(path);
    return e;
}

pl_err pl_signing_key_create(struct pl_signing_key **out, const char *path,
                             const struct pl_key_file_options *options)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    struct pl_key_file_options o = PL_OR_DEFAULTS(options);
    if (out)
        *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(path, CALL_ARGUMENT);
    if (!pl_signing_key_names_file(path))
        return pl_identity_refuse(PL_FAIL(FILE_KIND), "the new key",
                                  "it cannot be created in an agent or a token");
    if (o.passphrase.n > PL_PASSPHRASE_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a passphrase has at most %d bytes",
                              PL_PASSPHRASE_MAX);
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_locked_map(&locked, sizeof(struct secrets)));
    struct secrets *s = (struct secrets *)(void *)locked.base;
    struct pl_wr pem = pl_wr_fixed(s->pem, sizeof(s->pem));
    PL_TRY(generate(&pem, s, c, pl_span_of(o.passphrase)));
    PL_TRY(pl_identity_adopt(&key, c, &s->priv, pl_wr_span(&pem)));
    PL_TRY(write_files(path, pl_wr_span(&pem), o.no_public_file ? NULL : &key->signer.pub));
    if (out) {
        *out = key;
        key = NULL;
    }
    return PL_OK;
}
