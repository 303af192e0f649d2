#include "integrations/locksmith/rnp_support.h"

#include <string.h>

enum { SIGNATURE_MAX = 16 * 1024, RECIPIENT_GROWTH = 64 * 1024 };

static void free_encrypt(rnp_op_encrypt_t *op) { rnp_op_encrypt_destroy(*op); }
static void free_verify(rnp_op_verify_t *op) { rnp_op_verify_destroy(*op); }

static bool append(void *writer, const void *bytes, size_t n)
{
    struct pl_wr *w = writer;
    pl_wr_bytes(w, pl_span(bytes, n));
    return !w->bad;
}

/* An input from a span and an output to a writer. */
struct streams {
    rnp_input_t in;
    rnp_output_t out;
};

static pl_err streams_open(struct streams *s, struct pl_wr *out, struct pl_span in)
{
    PL_TRY(pl_rnp_input(&s->in, in));
    return rnp_status(rnp_output_to_callback(&s->out, append, NULL, out));
}

static void streams_close(struct streams *s)
{
    free_input(&s->in);
    free_output(&s->out);
}

pl_err pl_pgp_armor(struct pl_wr *out, struct pl_span bytes, const char *type,
                    struct pl_span headers)
{
    RNP_SCOPE;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * bytes.n + 256);
    struct streams s PL_CLEANUP(streams_close) = {0};
    PL_TRY(streams_open(&s, &text, bytes));
    RNP_TRY(rnp_enarmor(s.in, s.out, type));
    RNP_TRY(rnp_output_finish(s.out));
    for (struct pl_span rest = pl_wr_span(&text); rest.n; headers.n = 0) {
        pl_wr_bytes(out, pl_ls_trim(pl_ls_line(&rest)));
        pl_wr_u8(out, '\n');
        pl_wr_bytes(out, headers);
    }
    return pl_wr_end(out);
}

/* The last second at which the keys were valid, or 0 if they still are. */
static uint64_t before_expiry(const struct pl_pgp_cert *cert)
{
    int64_t until_s = cert->key[0].valid_until_s;
    for (size_t i = 1; i < cert->keys; i++)
        if (cert->key[i].encrypts && pl_pgp_key_valid(cert, i, 0) &&
            cert->key[i].valid_until_s < until_s)
            until_s = cert->key[i].valid_until_s;
    return until_s > 0 && until_s <= pl_clock_about(1).latest_s ? (uint64_t)until_s - 1 : 0;
}

static pl_err add_recipient(rnp_op_encrypt_t op, rnp_ffi_t store, struct pl_span bytes,
                            int64_t now_s)
{
    struct pl_pgp_cert cert PL_CLEANUP(pl_pgp_cert_free) = {0};
    size_t added = 0;
    PL_TRY(pl_pgp_cert_load(&cert, bytes));
    if (!now_s) /* librnp encrypts only to keys that are valid at the store's time */
        RNP_TRY(rnp_set_timestamp(store, before_expiry(&cert)));
    PL_TRY(pl_rnp_import(&store, bytes));
    for (size_t i = 0; i < cert.keys; i++) {
        rnp_key_handle_t key PL_CLEANUP(free_key) = NULL;
        if (!cert.key[i].encrypts || !pl_pgp_key_valid(&cert, i, now_s))
            continue;
        RNP_TRY(rnp_locate_key(store, "fingerprint", cert.key[i].fingerprint, &key));
        RNP_TRY(rnp_op_encrypt_add_recipient(op, key));
        added++;
    }
    PL_LS_REQUIRE(added, PGP_FAILED, "%s has no valid encryption key", cert.user_id);
    return PL_OK;
}

static pl_err add_signer(rnp_op_encrypt_t op, rnp_ffi_t store, struct pl_span bytes)
{
    struct pl_pgp_cert cert PL_CLEANUP(pl_pgp_cert_free) = {0};
    rnp_key_handle_t key PL_CLEANUP(free_key) = NULL;
    PL_TRY(pl_pgp_cert_load(&cert, bytes));
    PL_TRY(pl_rnp_import(&store, bytes));
    RNP_TRY(rnp_locate_key(store, "fingerprint", cert.key[0].fingerprint, &key));
    RNP_TRY(rnp_op_encrypt_set_hash(op, RNP_ALGNAME_SHA512));
    return rnp_status(rnp_op_encrypt_add_signature(op, key, NULL));
}

pl_err pl_pgp_encrypt(struct pl_wr *out, const struct pl_pgp_encryption *how,
                      struct pl_span plaintext)
{
    RNP_SCOPE;
    rnp_ffi_t store PL_CLEANUP(free_store) = NULL;
    struct streams s PL_CLEANUP(streams_close) = {0};
    rnp_op_encrypt_t op PL_CLEANUP(free_encrypt) = NULL;
    RNP_TRY(rnp_ffi_create(&store, "GPG", "GPG"));
    PL_TRY(streams_open(&s, out, plaintext));
    RNP_TRY(rnp_op_encrypt_create(&op, store, s.in, s.out));
    for (struct pl_span rest = how->recipients, cert; rest.n;) {
        PL_TRY(pl_pgp_next_cert(&cert, &rest));
        PL_TRY(add_recipient(op, store, cert, how->now_s));
    }
    if (how->signer.n)
        PL_TRY(add_signer(op, store, how->signer));
    if (how->file_name)
        RNP_TRY(rnp_op_encrypt_set_file_name(op, how->file_name));
    RNP_TRY(rnp_op_encrypt_set_cipher(op, RNP_ALGNAME_AES_256));
    RNP_TRY(rnp_op_encrypt_set_aead(op, "None"));
    RNP_TRY(rnp_op_encrypt_set_compression(op, "Uncompressed", 0));
    RNP_TRY(rnp_op_encrypt_execute(op));
    RNP_TRY(rnp_output_finish(s.out));
    return pl_wr_end(out);
}

/* librnp 0.16 does not try its keys on anonymous session key packets. */
static pl_err address_to(struct pl_wr *out, const struct pl_pgp_cert *key, struct pl_span message)
{
    struct pl_pgp_key_id ids[PL_PGP_KEYS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < key->keys; i++)
        if (key->key[i].encrypts)
            ids[n++] = key->key[i].id;
    *out = pl_wr_heap(message.n + RECIPIENT_GROWTH);
    return pl_pgp_name_recipients(out, message, ids, n, 0);
}

pl_err pl_pgp_decrypt(struct pl_wr *out, struct pl_pgp_file *out_file,
                      const struct pl_pgp_cert *key, struct pl_span message)
{
    RNP_SCOPE;
    struct pl_wr addressed PL_CLEANUP(pl_wr_free) = {0};
    struct streams s PL_CLEANUP(streams_close) = {0};
    rnp_op_verify_t op PL_CLEANUP(free_verify) = NULL;
    char *name PL_CLEANUP(free_text) = NULL;
    bool protected = false;
    PL_TRY(address_to(&addressed, key, message));
    PL_TRY(streams_open(&s, out, pl_wr_span(&addressed)));
    RNP_TRY(rnp_op_verify_create(&op, key->store, s.in, s.out));
    RNP_TRY(rnp_op_verify_set_flags(op, RNP_VERIFY_IGNORE_SIGS_ON_DECRYPT));
    rnp_result_t result = rnp_op_verify_execute(op);
    PL_LS_REQUIRE(result != RNP_ERROR_NO_SUITABLE_KEY, PGP_DECRYPT,
                  "it is not encrypted to the key %s", key->key[0].fingerprint);
    PL_LS_REQUIRE(result == RNP_SUCCESS && rnp_output_finish(s.out) == RNP_SUCCESS && !out->bad,
                  PGP_DECRYPT, "it is damaged, or is encrypted to another key");
    RNP_TRY(rnp_op_verify_get_protection_info(op, NULL, NULL, &protected));
    PL_LS_REQUIRE(protected, PGP_DECRYPT, "it is not encrypted with integrity protection");
    RNP_TRY(rnp_op_verify_get_file_info(op, &name, &out_file->modified_s));
    pl_ls_printable(out_file->name, sizeof(out_file->name), pl_span_str(name));
    return PL_OK;
}

/* Runs the operation. True if it found exactly one signature, and that is valid. *created_s is
 * set for an invalid signature too. */
static bool run_verification(rnp_op_verify_t op, int64_t *created_s, rnp_key_handle_t *signer)
{
    rnp_op_verify_signature_t signature = NULL;
    size_t count = 0;
    uint32_t created = 0;
    rnp_result_t result = rnp_op_verify_execute(op);
    if (rnp_op_verify_get_signature_count(op, &count) != RNP_SUCCESS || count != 1 ||
        rnp_op_verify_get_signature_at(op, 0, &signature) != RNP_SUCCESS ||
        rnp_op_verify_signature_get_times(signature, &created, NULL) != RNP_SUCCESS)
        return false;
    *created_s = created;
    return result == RNP_SUCCESS && rnp_op_verify_signature_get_status(signature) == RNP_SUCCESS &&
           rnp_op_verify_signature_get_key(signature, signer) == RNP_SUCCESS;
}

static pl_err verify_detached(const struct pl_pgp_cert *cert, size_t i, struct pl_span data,
                              struct pl_span signature)
{
    rnp_input_t data_in PL_CLEANUP(free_input) = NULL, signature_in PL_CLEANUP(free_input) = NULL;
    rnp_op_verify_t op PL_CLEANUP(free_verify) = NULL;
    rnp_key_handle_t signer PL_CLEANUP(free_key) = NULL;
    char *fingerprint PL_CLEANUP(free_text) = NULL;
    int64_t created_s = 0;
    PL_TRY(pl_rnp_input(&data_in, data));
    PL_TRY(pl_rnp_input(&signature_in, signature));
    RNP_TRY(rnp_op_verify_detached_create(&op, cert->store, data_in, signature_in));
    PL_REQUIRE(run_verification(op, &created_s, &signer), HOLDER_SIGNATURE);
    RNP_TRY(rnp_key_get_fprint(signer, &fingerprint));
    PL_REQUIRE(strcmp(fingerprint, cert->key[i].fingerprint) == 0, HOLDER_SIGNATURE);
    return PL_OK;
}

pl_err pl_pgp_verify_detached(const struct pl_pgp_cert *cert, size_t i, struct pl_span data,
                              struct pl_span signature)
{
    RNP_SCOPE;
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(SIGNATURE_MAX);
    struct pl_pgp_issuer claimed;
    PL_TRY(pl_pgp_issuer(&claimed, signature));
    /* librnp verifies with the signed issuer, but reports the one that is set below. */
    PL_REQUIRE(!claimed.is_signed || strcmp(claimed.key_id, pl_pgp_key_id_text(&cert->key[i])) == 0,
               HOLDER_SIGNATURE);
    PL_TRY(pl_pgp_set_issuer(&copy, signature, &cert->key[i].id));
    /* librnp refuses a signature from the future. The caller decides how much skew to allow. */
    RNP_TRY(rnp_set_timestamp(cert->store, (uint64_t)claimed.created_s));
    pl_err e = verify_detached(cert, i, data, pl_wr_span(&copy));
    RNP_TRY(rnp_set_timestamp(cert->store, 0));
    return e;
}

/* Verifies as of *time_s (0: now), and stores the signature's time there. */
static pl_err verify_inline_at(struct pl_wr *out, int64_t *time_s, struct pl_span signer,
                               struct pl_span message)
{
    rnp_ffi_t store PL_CLEANUP(free_store) = NULL;
    struct streams s PL_CLEANUP(streams_close) = {0};
    rnp_op_verify_t op PL_CLEANUP(free_verify) = NULL;
    rnp_key_handle_t key PL_CLEANUP(free_key) = NULL;
    RNP_TRY(rnp_ffi_create(&store, "GPG", "GPG"));
    RNP_TRY(rnp_set_timestamp(store, (uint64_t)*time_s));
    PL_TRY(pl_rnp_import(&store, signer));
    PL_TRY(streams_open(&s, out, message));
    RNP_TRY(rnp_op_verify_create(&op, store, s.in, s.out));
    PL_LS_REQUIRE(run_verification(op, time_s, &key), SHARD_CORRUPT,
                  "it does not carry a valid signature of the shard signer");
    RNP_TRY(rnp_output_finish(s.out));
    return pl_wr_end(out);
}

pl_err pl_pgp_verify_inline(struct pl_wr *out, struct pl_span signer, struct pl_span message)
{
    RNP_SCOPE;
    struct pl_wr discarded PL_CLEANUP(pl_wr_free) = pl_wr_heap(SIGNATURE_MAX);
    int64_t time_s = 0;
    pl_err e = verify_inline_at(&discarded, &time_s, signer, message); /* to learn the time */
    return time_s ? verify_inline_at(out, &time_s, signer, message) : e;
}
