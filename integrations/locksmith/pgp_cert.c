#include "integrations/locksmith/rnp_support.h"

#include <stdio.h>
#include <string.h>

FILE *pl_rnp_enter(void)
{
    static FILE *sink;
    FILE *saved = stderr;
    if (!sink)
        sink = fopencookie(NULL, "w", (cookie_io_functions_t){0});
    if (sink)
        stderr = sink;
    return saved;
}

__attribute__((noinline)) void pl_rnp_leave(FILE **saved)
{
    uint8_t below[256 * 1024];
    pl_wipe(below, sizeof(below));
    stderr = *saved;
}

static bool read_nothing(void *context, void *buffer, size_t size, size_t *n)
{
    (void)context;
    (void)buffer;
    (void)size;
    *n = 0;
    return true;
}

pl_err pl_rnp_input(rnp_input_t *out, struct pl_span bytes)
{
    /* librnp refuses an empty memory input. */
    return rnp_status(bytes.n ? rnp_input_from_memory(out, bytes.p, bytes.n, false)
                              : rnp_input_from_callback(out, read_nothing, NULL, NULL));
}

static pl_err import_whole(rnp_ffi_t *store, struct pl_span keys)
{
    rnp_input_t input PL_CLEANUP(free_input) = NULL;
    if (!*store)
        RNP_TRY(rnp_ffi_create(store, "GPG", "GPG"));
    PL_TRY(pl_rnp_input(&input, keys));
    return rnp_status(rnp_import_keys(*store, input,
                                      RNP_LOAD_SAVE_PUBLIC_KEYS | RNP_LOAD_SAVE_SECRET_KEYS, NULL));
}

/* Asks librnp, since what it can read depends on its version and on how it was built. */
static bool is_readable(struct pl_span primary, struct pl_span packet)
{
    rnp_ffi_t store PL_CLEANUP(free_store) = NULL;
    struct pl_wr both PL_CLEANUP(pl_wr_free) = pl_wr_heap(primary.n + packet.n);
    pl_wr_bytes(&both, primary);
    pl_wr_bytes(&both, packet);
    const bool readable = !both.bad && import_whole(&store, pl_wr_span(&both)) == PL_OK;
    if (!readable)
        pl_failure_clear();
    return readable;
}

pl_err pl_pgp_cert_prune(struct pl_wr *out, size_t *out_unsupported, struct pl_span cert)
{
    RNP_SCOPE;
    return pl_pgp_prune(out, out_unsupported, cert, is_readable);
}

/* Secret keys are only those that this program derives, so they are not pruned. */
static pl_err import(rnp_ffi_t *store, size_t *out_unsupported, struct pl_span key)
{
    struct pl_wr pruned PL_CLEANUP(pl_wr_free) = {0};
    struct pl_pgp_packet first;
    struct pl_span rest = key;
    PL_TRY(pl_pgp_packet(&first, &rest));
    if (first.tag != PL_PGP_SECRET_KEY) {
        PL_TRY(pl_pgp_prune(&pruned, out_unsupported, key, is_readable));
        key = pl_wr_span(&pruned);
    }
    PL_LS_REQUIRE(import_whole(store, key) == PL_OK, PGP_FORMAT, "it is damaged");
    return PL_OK;
}

pl_err pl_rnp_import(rnp_ffi_t *store, struct pl_span key)
{
    size_t unsupported;
    return import(store, &unsupported, key);
}

/* The number that a session key packet has for an algorithm; 0 if it cannot encrypt. */
static uint8_t encryption_algorithm(const char *name)
{
    if (strcmp(name, RNP_ALGNAME_RSA) == 0)
        return 1;
    if (strcmp(name, RNP_ALGNAME_ELGAMAL) == 0)
        return 16;
    return strcmp(name, RNP_ALGNAME_ECDH) == 0 ? 18 : 0;
}

static pl_err describe_key(struct pl_pgp_key *out, rnp_key_handle_t key)
{
    char *fingerprint PL_CLEANUP(free_text) = NULL, *grip PL_CLEANUP(free_text) = NULL;
    char *id PL_CLEANUP(free_text) = NULL, *algorithm PL_CLEANUP(free_text) = NULL;
    uint64_t until = 0;
    RNP_TRY(rnp_key_get_fprint(key, &fingerprint));
    RNP_TRY(rnp_key_get_grip(key, &grip));
    RNP_TRY(rnp_key_get_keyid(key, &id));
    RNP_TRY(rnp_key_get_alg(key, &algorithm));
    RNP_TRY(rnp_key_valid_till64(key, &until));
    RNP_TRY(rnp_key_is_revoked(key, &out->revoked));
    RNP_TRY(rnp_key_allows_usage(key, "sign", &out->signs));
    RNP_TRY(rnp_key_allows_usage(key, "encrypt", &out->encrypts));
    PL_LS_REQUIRE(strlen(fingerprint) + 1 == sizeof(out->fingerprint), PGP_FORMAT,
                  "it is not a version 4 key");
    snprintf(out->fingerprint, sizeof(out->fingerprint), "%s", fingerprint);
    snprintf(out->grip, sizeof(out->grip), "%s", grip);
    out->id.algorithm = encryption_algorithm(algorithm);
    out->valid_until_s = until > INT64_MAX ? INT64_MAX : (int64_t)until;
    return pl_unhex(out->id.id, sizeof(out->id.id), pl_span_str(id));
}

static pl_err find_primary(rnp_key_handle_t *out, rnp_ffi_t store)
{
    rnp_identifier_iterator_t iterator = NULL;
    const char *fingerprint = NULL;
    size_t primaries = 0;
    RNP_TRY(rnp_identifier_iterator_create(store, &iterator, "fingerprint"));
    while (rnp_identifier_iterator_next(iterator, &fingerprint) == RNP_SUCCESS && fingerprint) {
        rnp_key_handle_t key PL_CLEANUP(free_key) = NULL;
        bool primary = false;
        if (rnp_locate_key(store, "fingerprint", fingerprint, &key) == RNP_SUCCESS && key &&
            rnp_key_is_primary(key, &primary) == RNP_SUCCESS && primary && primaries++ == 0) {
            *out = key;
            key = NULL;
        }
    }
    rnp_identifier_iterator_destroy(iterator);
    PL_LS_REQUIRE(primaries == 1, PGP_FORMAT, "expected one certificate, found %zu", primaries);
    return PL_OK;
}

/* librnp ignores designated revokers. This reads the store's certificate, because the designation
 * and the revocation may have come with different copies. */
static pl_err obey_revokers(struct pl_pgp_cert *cert, rnp_key_handle_t primary)
{
    rnp_output_t merged PL_CLEANUP(free_output) = NULL;
    uint8_t *bytes = NULL;
    size_t n = 0;
    RNP_TRY(rnp_output_to_memory(&merged, 0));
    RNP_TRY(rnp_key_export(primary, merged, RNP_KEY_EXPORT_PUBLIC | RNP_KEY_EXPORT_SUBKEYS));
    RNP_TRY(rnp_output_memory_get_buf(merged, &bytes, &n, false));
    for (struct pl_pgp_key *key = cert->key; key < cert->key + cert->keys; key++)
        key->revoked |= pl_pgp_is_revoked_by_revoker(pl_span(bytes, n), key->id.id);
    return PL_OK;
}

pl_err pl_pgp_cert_load(struct pl_pgp_cert *cert, struct pl_span bytes)
{
    RNP_SCOPE;
    rnp_key_handle_t primary PL_CLEANUP(free_key) = NULL;
    char *user_id PL_CLEANUP(free_text) = NULL;
    size_t subkeys = 0;
    PL_TRY(import(&cert->store, &cert->unsupported_subkeys, bytes));
    PL_TRY(find_primary(&primary, cert->store));
    if (rnp_key_get_primary_uid(primary, &user_id) != RNP_SUCCESS)
        (void)rnp_key_get_uid_at(primary, 0, &user_id);
    pl_ls_printable(cert->user_id, sizeof(cert->user_id),
                    pl_span_str(user_id ? user_id : "(no user id)"));
    PL_TRY(describe_key(&cert->key[0], primary));
    RNP_TRY(rnp_key_get_subkey_count(primary, &subkeys));
    PL_LS_REQUIRE(subkeys < PL_PGP_KEYS_MAX, LOCKSMITH_LIMIT, "%s has more than %d subkeys",
                  cert->user_id, PL_PGP_KEYS_MAX - 1);
    for (size_t i = 0; i < subkeys; i++) {
        rnp_key_handle_t subkey PL_CLEANUP(free_key) = NULL;
        RNP_TRY(rnp_key_get_subkey_at(primary, i, &subkey));
        PL_TRY(describe_key(&cert->key[1 + i], subkey));
    }
    cert->keys = 1 + subkeys;
    return obey_revokers(cert, primary);
}

void pl_pgp_cert_free(struct pl_pgp_cert *cert)
{
    RNP_SCOPE; /* a store closes the stderr that it was created with, unless that is still current
                */
    rnp_ffi_destroy(cert->store);
    cert->store = NULL;
}

bool pl_pgp_key_valid(const struct pl_pgp_cert *cert, size_t i, int64_t now_s)
{
    const struct pl_pgp_key *primary = &cert->key[0], *key = &cert->key[i];
    return !primary->revoked && !key->revoked && now_s < primary->valid_until_s &&
           now_s < key->valid_until_s;
}
