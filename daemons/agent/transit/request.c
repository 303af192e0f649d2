/* Reads the body of a use of a key: its settings, and its one item or the items of its batch. */
#include "daemons/agent/transit/transit.h"

#include "crypto/crypto.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* A key may have 1,024 versions from Vault and as many of its own. */
enum { KEY_VERSION_MAX = 2048, TAG_BYTES = 32 };

/* Reads "vault:vN:" and base64. Version 0 is an old spelling of version 1. */
static pl_err read_versioned(struct pl_wr *out, uint32_t *out_version, const json_t *object,
                             const char *field, bool url_safe)
{
    static const char prefix[] = "vault:v";
    const char *text = NULL;
    uint64_t version = 0;
    PL_TRY(transit_text(&text, object, field));
    if (!text)
        return TRANSIT_INVALID("missing %s", field);
    if (strncmp(text, prefix, strlen(prefix)) != 0)
        return TRANSIT_INVALID("invalid %s: no prefix", field);
    text += strlen(prefix);
    const char *colon = strchr(text, ':');
    if (!colon || pl_undecimal(&version, pl_span(text, (size_t)(colon - text))) != PL_OK ||
        version > KEY_VERSION_MAX)
        return TRANSIT_INVALID("invalid %s: the version number could not be decoded", field);
    *out_version = version ? (uint32_t)version : 1;
    return transit_decode(out, colon + 1, field, url_safe);
}

static const struct hash {
    const char *name, *openssl_name;
    size_t bytes;
} hashes[] = {
    {"sha2-256", "SHA256", 32},   {"sha2-224", "SHA224", 28},   {"sha2-384", "SHA384", 48},
    {"sha2-512", "SHA512", 64},   {"sha3-224", "SHA3-224", 28}, {"sha3-256", "SHA3-256", 32},
    {"sha3-384", "SHA3-384", 48}, {"sha3-512", "SHA3-512", 64},
};

const char *transit_hash_find(const char *name)
{
    for (size_t i = 0; i < sizeof(hashes) / sizeof(*hashes); i++)
        if (strcmp(name, hashes[i].name) == 0)
            return hashes[i].openssl_name;
    return NULL;
}

/* What all items of a request share. */
struct settings {
    enum transit_op op;
    const struct pl_type_row *type;
    const struct hash *hash;
    enum pl_scheme scheme; /* of an RSA signature */
    bool prehashed, jws;
    uint32_t key_version, salt_bytes;
};

static pl_err read_hash(struct settings *s, const struct transit_request *request)
{
    const char *name = hashes[0].name;
    if (!s->type->public_n) /* Vault ignores this field for signatures */
        PL_TRY(transit_text(&name, request->body, "algorithm"));
    PL_TRY(transit_text(&name, request->body, "hash_algorithm"));
    name = *request->argument ? request->argument : name;
    s->hash = hashes;
    const bool pure = s->type->signature_n && !s->type->digest_n;
    if (pure && s->prehashed) /* that would be Ed25519ph or HashML-DSA */
        return TRANSIT_INVALID("only pure %s signatures are supported; prehashed must be false",
                               s->type->curve ? s->type->curve : "ML-DSA");
    if (pure && strcmp(name, "none") == 0)
        return PL_OK;
    for (size_t i = 0; i < (s->type->digest_n ? sizeof(hashes) / sizeof(*hashes) : 1); i++)
        if (strcmp(name, hashes[i].name) == 0) {
            s->hash = &hashes[i];
            return PL_OK;
        }
    return TRANSIT_INVALID("unsupported hash algorithm %.32s for a key of type %s", name,
                           s->type->transit);
}

static pl_err check_type(const struct transit_request *request, const struct pl_type_row *type)
{
    const bool hmac = type->type == PL_KEY_HMAC_SHA256;
    const bool fits = request->op == TRANSIT_SIGN     ? type->signature_n > 0
                      : request->op == TRANSIT_VERIFY ? type->signature_n || hmac
                      : request->op == TRANSIT_HMAC   ? hmac
                                                      : pl_type_has(type, PL_OP_WRAP);
    if (fits)
        return PL_OK;
    return TRANSIT_INVALID("key type %s does not support %s",
                           type->transit ? type->transit : type->word, request->operation);
}

static bool is_cipher(enum transit_op op)
{
    return op != TRANSIT_SIGN && op != TRANSIT_VERIFY && op != TRANSIT_HMAC;
}

static bool is_sha2(const struct hash *hash)
{
    return strncmp(hash->name, "sha2-", strlen("sha2-")) == 0;
}

static pl_err check_padding(const json_t *object)
{
    static const char *const fields[] = {"padding_scheme", "decrypt_padding_scheme",
                                         "encrypt_padding_scheme"};
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        const char *padding = "oaep";
        PL_TRY(transit_text(&padding, object, fields[i]));
        if (strcmp(padding, "oaep") != 0)
            return TRANSIT_INVALID("%s must be oaep", fields[i]);
    }
    return PL_OK;
}

/* As in Vault, 0 stands for auto and -1 for hash. */
static pl_err read_salt_length(struct settings *s, const json_t *body)
{
    const json_t *value = transit_field(body, "salt_length");
    const char *word = json_string_value(value) ?: "";
    const uint32_t hash = (uint32_t)s->hash->bytes;
    const uint32_t longest = (uint32_t)s->type->signature_n - hash - 2; /* RFC 8017, 9.1.1 */
    if (strcasecmp(word, "hash") == 0 || strcmp(word, "-1") == 0 || json_number_value(value) == -1)
        s->salt_bytes = hash;
    else if (strcasecmp(word, "auto") != 0 &&
             (transit_number(&s->salt_bytes, body, "salt_length") != PL_OK ||
              s->salt_bytes > longest))
        return TRANSIT_INVALID("salt_length must be auto, hash or a number up to %u", longest);
    if (s->op == TRANSIT_SIGN && s->salt_bytes && s->salt_bytes != hash)
        return TRANSIT_INVALID("salt_length must be auto, hash or the length of the hash");
    return PL_OK;
}

static pl_err read_rsa_scheme(struct settings *s, const struct transit_request *request)
{
    const char *algorithm = "pss";
    PL_TRY(transit_text(&algorithm, request->body, "signature_algorithm"));
    const bool pss = strcmp(algorithm, "pss") == 0;
    if (!pss && strcmp(algorithm, "pkcs1v15") != 0)
        return TRANSIT_INVALID("signature_algorithm must be pss or pkcs1v15");
    s->scheme = pl_scheme_of_rsa(pss ? PL_PADDING_PSS : PL_PADDING_PKCS1, s->hash->bytes);
    if (!is_sha2(s->hash) || s->scheme == PL_SCHEME_DEFAULT)
        return TRANSIT_INVALID("an RSA key takes sha2-256, sha2-384 or sha2-512");
    return pss ? read_salt_length(s, request->body) : PL_OK;
}

static pl_err read_settings(struct settings *s, const struct transit_request *request)
{
    const char *marshaling = "asn1";
    PL_TRY(check_type(request, s->type));
    PL_TRY(transit_number(&s->key_version, request->body, "key_version"));
    if (is_cipher(s->op))
        return check_padding(request->body);
    if (!s->type->public_n)
        return read_hash(s, request);
    PL_TRY(transit_flag(&s->prehashed, request->body, "prehashed"));
    PL_TRY(transit_text(&marshaling, request->body, "marshaling_algorithm"));
    s->jws = strcmp(marshaling, "jws") == 0;
    if (!s->jws && strcmp(marshaling, "asn1") != 0)
        return TRANSIT_INVALID("invalid marshaling type %.32s", marshaling);
    PL_TRY(read_hash(s, request));
    return s->type->family == PL_FAMILY_RSA ? read_rsa_scheme(s, request) : PL_OK;
}

/* Associated data alone becomes the blob's context unchanged, so that `pleiad unwrap --context` can
 * open the blob. Transit's derivation context is authenticated too, after a marker. */
static pl_err read_context(struct transit_item *item, const json_t *input)
{
    static const char marker[] = TRANSIT_CONTEXT_MARKER;
    struct pl_wr *out = &item->context;
    struct pl_wr context PL_CLEANUP(pl_wr_free) = {0}, associated PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(transit_bytes(&context, input, "context", false));
    PL_TRY(transit_bytes(&associated, input, "associated_data", false));
    *out = pl_wr_heap(PL_HSM_CONTEXT_MAX);
    if (context.n ||
        (associated.n >= sizeof(marker) && memcmp(associated.p, marker, sizeof(marker)) == 0)) {
        pl_wr_bytes(out, PL_ARR(marker));
        pl_wr_vec(out, pl_wr_span(&context));
    }
    pl_wr_bytes(out, pl_wr_span(&associated));
    if (out->bad)
        return TRANSIT_INVALID("context and associated_data may have %d bytes together",
                               PL_HSM_CONTEXT_MAX);
    if (out->n) {
        item->associated = pl_span(out->p + out->n - associated.n, associated.n);
        item->derivation = pl_span(item->associated.p - context.n, context.n);
    }
    return PL_OK;
}

static pl_err read_cipher_item(struct transit_item *item, const struct settings *s,
                               const json_t *input)
{
    if (transit_field(input, "nonce"))
        return TRANSIT_INVALID("provided nonce not allowed for this key");
    PL_TRY(check_padding(input));
    PL_TRY(read_context(item, input));
    if (s->op == TRANSIT_ENCRYPT)
        return transit_bytes(&item->data, input, "plaintext", true);
    if (s->op == TRANSIT_DATAKEY)
        return PL_OK;
    item->new_version = item->version;
    return read_versioned(&item->data, &item->version, input, "ciphertext", false);
}

/* The vault hashes a message with the type's own hash, which lets approvers see the message. */
static pl_err digest_input(struct transit_item *item, const struct settings *s)
{
    const struct pl_span input = pl_wr_span(&item->data);
    uint8_t digest[AGENT_DIGEST_MAX];
    const size_t n = pl_digest_bytes(s->type, s->scheme);
    const bool own_hash = s->hash->bytes == n && is_sha2(s->hash);
    const bool exact = s->type->family != PL_FAMILY_RSA || input.n == n;
    if (!n || (!s->prehashed && own_hash && input.n <= PL_HSM_DATA_MAX))
        return PL_OK;
    if (s->prehashed && (!exact || agent_ecdsa_digest(digest, n, input) != PL_OK))
        return TRANSIT_INVALID("a prehashed input must be a digest, which has %zu bytes for %s",
                               s->hash->bytes, s->hash->name);
    if (!s->prehashed)
        PL_TRY(agent_ecdsa_hash(digest, n, s->hash->openssl_name, input));
    pl_wr_free(&item->data);
    item->data = pl_wr_heap(n);
    pl_wr_bytes(&item->data, pl_span(digest, n));
    item->digest = true;
    return pl_wr_end(&item->data);
}

static pl_err read_proof(struct transit_item *item, const struct settings *s, const json_t *input)
{
    const char *field = s->type->public_n ? "signature" : "hmac";
    uint8_t raw[PL_SIGNATURE_MAX];
    PL_TRY(read_versioned(&item->proof, &item->version, input, field, s->jws));
    if (pl_type_is_ecdsa(s->type) && !s->jws) {
        if (pl_ecdsa_from_der(raw, s->type->signature_n, pl_wr_span(&item->proof)) != PL_OK)
            return TRANSIT_INVALID("supplied signature is invalid");
        item->proof.n = 0;
        pl_wr_bytes(&item->proof, pl_span(raw, s->type->signature_n));
    }
    PL_REQUIRE(item->proof.n == (s->type->public_n ? s->type->signature_n : TAG_BYTES), SIGNATURE);
    return PL_OK;
}

static pl_err read_message_item(struct transit_item *item, const struct settings *s,
                                const json_t *input)
{
    if (transit_field(input, "signature_context"))
        return TRANSIT_INVALID("signature_context is not supported");
    if (transit_field(input, "signature") && transit_field(input, "hmac"))
        return TRANSIT_INVALID("give either a signature or an hmac");
    PL_TRY(transit_bytes(&item->data, input, "input", true));
    PL_TRY(digest_input(item, s));
    return s->op == TRANSIT_VERIFY ? read_proof(item, s, input) : PL_OK;
}

static pl_err read_item(struct transit_item *item, const struct settings *s, const json_t *input)
{
    const bool cipher = is_cipher(s->op);
    const size_t aes_max = s->op == TRANSIT_ENCRYPT ? TRANSIT_PLAINTEXT_MAX : TRANSIT_BODY_MAX;
    const size_t other_max = cipher ? PL_HSM_WRAP_MAX : PL_HSM_DATA_MAX;
    const size_t max = transit_is_aes(s->type) ? aes_max : other_max;
    item->version = s->key_version;
    PL_TRY(transit_number(&item->version, input, "key_version"));
    PL_REQUIRE(item->version <= KEY_VERSION_MAX, KEY_VERSION);
    PL_TRY((cipher ? read_cipher_item : read_message_item)(item, s, input));
    if (item->data.n > max)
        return TRANSIT_INVALID("the input has %zu bytes, and may have at most %zu", item->data.n,
                               max);
    return PL_OK;
}

void transit_item_drop_input(struct transit_item *item)
{
    pl_wr_free(&item->data);
    pl_wr_free(&item->proof);
    pl_wr_free(&item->context);
    pl_wr_free(&item->envelope);
    pl_wr_free(&item->envelope_context);
    item->derivation = item->associated = (struct pl_span){0};
}

void transit_item_fail(struct transit_item *item, pl_err e)
{
    char message[AGENT_DETAIL_SIZE];
    agent_message(message, e);
    agent_detail_clear();
    transit_item_drop_input(item);
    json_decref(item->output);
    item->output = json_pack("{ss}", "error", message);
    item->error = e;
}

/* A new reference to the item's `reference`, unless that is an object or an array. */
static json_t *reference_of(const json_t *input)
{
    json_t *reference = json_object_get(input, "reference");
    return json_is_object(reference) || json_is_array(reference) ? NULL : json_incref(reference);
}

pl_err transit_items_read(struct transit_items *out, struct transit_request *request,
                          const struct pl_type_row *type)
{
    struct settings s = {.op = request->op, .type = type};
    const bool batch = s.op != TRANSIT_DATAKEY && transit_field(request->body, "batch_input");
    json_t *list = batch ? json_object_get(request->body, "batch_input") : NULL;
    const size_t n = list ? json_array_size(list) : 1;
    *out = (struct transit_items){.batch = batch};
    PL_TRY(read_settings(&s, request));
    PL_TRY(transit_number(&out->partial_status, request->body, "partial_failure_response_code"));
    if (n == 0 || n > TRANSIT_ITEMS_MAX)
        return TRANSIT_INVALID("batch_input must be an array of 1 to %d items", TRANSIT_ITEMS_MAX);
    out->jws = s.jws;
    out->hash = s.scheme ? s.hash->openssl_name : NULL;
    out->salt_bytes = s.salt_bytes;
    out->scheme = s.scheme ? pl_scheme_row(s.scheme)->word : NULL;
    out->item = calloc(n, sizeof(*out->item));
    PL_REQUIRE(out->item, NO_MEMORY);
    while (out->n < n) {
        const json_t *input = list ? json_array_get(list, out->n) : request->body;
        struct transit_item *item = &out->item[out->n++];
        item->reference = reference_of(input);
        item->error = read_item(item, &s, input);
        if (list)
            json_array_set_new(list, out->n - 1, json_null());
        if (pl_err_code(item->error) == PL_E_SIGNATURE)
            item->output = json_pack("{sb}", "valid", false);
        else if (!list)
            return item->error;
        else if (item->error != PL_OK)
            transit_item_fail(item, item->error);
    }
    if (batch)
        json_object_clear(request->body);
    return PL_OK;
}

void transit_items_free(struct transit_items *items)
{
    for (size_t i = 0; i < items->n; i++) {
        transit_item_drop_input(&items->item[i]);
        json_decref(items->item[i].reference);
        json_decref(items->item[i].output);
    }
    free(items->item);
}
