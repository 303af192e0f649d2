/* Reads a key as Vault's transit/backup or transit/export returns it, without I/O. */
#include "daemons/agent/transit/transit.h"

#include <openssl/asn1.h>
#include <openssl/bn.h>
#include <stdlib.h>
#include <string.h>

enum {
    VERSIONS_MAX = 1024,
    INTEGER_DIGITS_MAX = 18, /* that jansson reads */
    SCALAR_DIGITS_MAX = 160,
    RSA_DIGITS_MAX = 1240,
    RSA_DER_MAX = 8192,
    ED25519_SEED_BYTES = 32,
    ED25519_PAIR_DIGITS = 86, /* of the seed and the public key in base64 */
    HKDF_SHA256 = 1,
    FIRST_AMBIGUOUS_TYPE = 10,
};

/* By the number that a backup has. The last two numbers can also mean hmac: OpenBao gives that type
 * the first of them, and Vault the second. */
static const char *const type_names[] = {
    "aes256-gcm96", "ecdsa-p256", "ed25519",      "rsa-2048", "rsa-4096",    "chacha20-poly1305",
    "ecdsa-p384",   "ecdsa-p521", "aes128-gcm96", "rsa-3072", "managed_key", "xchacha20-poly1305",
};

void transit_backup_free(struct transit_backup *b)
{
    for (size_t i = 0; b->version && i < b->versions; i++) {
        pl_wr_free(&b->version[i].key);
        pl_wr_free(&b->version[i].hmac_key);
    }
    free(b->version);
    json_decref(b->document);
}

/* Go writes the numbers of an elliptic-curve or RSA key in full. They become strings here. */
static pl_err parse(json_t **out, struct pl_span text, const char *field)
{
    struct pl_wr quoted PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)TRANSIT_BODY_MAX);
    bool in_string = false;
    PL_TRY(transit_check_value_count(text));
    for (size_t i = 0, n = 0; i < text.n; i += n) {
        for (n = 0; !in_string && i + n < text.n && text.p[i + n] >= '0' && text.p[i + n] <= '9';)
            n++;
        const bool large = n > INTEGER_DIGITS_MAX;
        if (n == 0)
            n = in_string && text.p[i] == '\\' && i + 1 < text.n ? 2 : 1;
        in_string ^= text.p[i] == '"';
        pl_wr_str(&quoted, large ? "\"" : "");
        pl_wr_bytes(&quoted, pl_span_sub(text, i, n));
        pl_wr_str(&quoted, large ? "\"" : "");
    }
    *out = quoted.n && !quoted.bad ? json_loadb((const char *)quoted.p, quoted.n, 0, NULL) : NULL;
    if (!json_is_object(*out))
        return TRANSIT_INVALID("%s is not what Vault's transit/%s returns", field, field);
    return PL_OK;
}

static pl_err set_type(struct transit_backup *b, const char *name)
{
    if (transit_cipher_key_bytes(name))
        b->cipher = name;
    PL_TRY(transit_type_find(&b->type, b->cipher ? "aes256-gcm96" : name));
    if (b->type->family == PL_FAMILY_ML_DSA) /* a seed does not say its parameter set */
        return TRANSIT_INVALID("import an ML-DSA key with `pleiad key import`");
    if (b->settings.derived && !b->cipher)
        return TRANSIT_INVALID("a derived key of type %s cannot be restored", name);
    return PL_OK;
}

static pl_err allocate_versions(struct transit_backup *b, uint64_t latest)
{
    if (latest < 1 || latest > VERSIONS_MAX)
        return TRANSIT_INVALID("the key must have 1 to %d versions", VERSIONS_MAX);
    b->version = calloc(latest, sizeof(*b->version));
    PL_REQUIRE(b->version, NO_MEMORY);
    b->versions = (uint32_t)latest;
    return PL_OK;
}

static void free_number(BIGNUM **n) { BN_clear_free(*n); }

static pl_err read_scalar(struct pl_wr *out, const json_t *digits, size_t n)
{
    BIGNUM *scalar PL_CLEANUP(free_number) = NULL;
    *out = pl_wr_heap(n);
    uint8_t *bytes = pl_wr_take(out, n);
    if (!bytes || !json_is_string(digits) || json_string_length(digits) > SCALAR_DIGITS_MAX ||
        !BN_dec2bn(&scalar, json_string_value(digits)) || BN_bn2binpad(scalar, bytes, (int)n) < 0)
        return TRANSIT_INVALID("a version has no valid ec_d");
    return PL_OK;
}

static void free_integer(ASN1_INTEGER **n) { ASN1_STRING_clear_free(*n); }

static bool put_integer(struct pl_wr *der, const json_t *value)
{
    BIGNUM *number PL_CLEANUP(free_number) = NULL;
    const char *digits = json_is_integer(value) ? pl_num((uint64_t)json_integer_value(value))
                                                : json_string_value(value);
    if (!digits || strlen(digits) > RSA_DIGITS_MAX || !BN_dec2bn(&number, digits))
        return false;
    ASN1_INTEGER *integer PL_CLEANUP(free_integer) = BN_to_ASN1_INTEGER(number, NULL);
    const int n = integer ? i2d_ASN1_INTEGER(integer, NULL) : 0;
    uint8_t *at = n > 0 ? pl_wr_take(der, (size_t)n) : NULL;
    return at && i2d_ASN1_INTEGER(integer, &at) == n;
}

/* Writes an RSAPrivateKey (RFC 8017, A.1.2), whose numbers the import checks. */
static pl_err read_rsa_key(struct transit_version *v, const json_t *key)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(RSA_DER_MAX);
    const json_t *primes = json_object_get(key, "Primes"),
                 *crt = json_object_get(key, "Precomputed");
    const json_t *const numbers[] = {json_object_get(key, "N"),  json_object_get(key, "E"),
                                     json_object_get(key, "D"),  json_array_get(primes, 0),
                                     json_array_get(primes, 1),  json_object_get(crt, "Dp"),
                                     json_object_get(crt, "Dq"), json_object_get(crt, "Qinv")};
    static const uint8_t head[] = {0x30, 0x82, 0, 0, 0x02, 1, 0}; /* a length, and version 0 */
    pl_wr_bytes(&der, PL_ARR(head));
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
        if (!put_integer(&der, numbers[i]))
            return TRANSIT_INVALID("a version has no complete rsa_key; restore the key's export");
    der.p[2] = (uint8_t)((der.n - 4) >> 8);
    der.p[3] = (uint8_t)(der.n - 4);
    v->is_pem = true;
    v->key = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    pl_wr_pem(&v->key, pl_wr_span(&der), "RSA PRIVATE KEY");
    return pl_wr_end(&v->key);
}

/* Vault appends an Ed25519 key's public half to its seed. */
static pl_err read_raw_key(struct transit_version *v, const struct transit_backup *b,
                           const char *text)
{
    PL_TRY(transit_decode(&v->key, text ? text : "", "a version's key", false));
    if (b->type->type == PL_KEY_ED25519 && v->key.n == (size_t)2 * ED25519_SEED_BYTES)
        v->key.n = ED25519_SEED_BYTES;
    if (v->key.n == 0 || (b->cipher && v->key.n != transit_cipher_key_bytes(b->cipher)))
        return TRANSIT_INVALID("a version's key has %zu bytes, which does not fit its type",
                               v->key.n);
    return PL_OK;
}

/* ---- Backups --------------------------------------------------------------------------------- */

static pl_err read_entry(struct transit_version *v, const struct transit_backup *b,
                         const json_t *entry)
{
    v->created_s = json_integer_value(json_object_get(entry, "creation_time"));
    if (b->type->type != PL_KEY_HMAC_SHA256)
        PL_TRY(transit_bytes(&v->hmac_key, entry, "hmac_key", false));
    if (pl_type_is_ecdsa(b->type))
        return read_scalar(&v->key, json_object_get(entry, "ec_d"), b->type->raw_max);
    if (b->type->family == PL_FAMILY_RSA)
        return read_rsa_key(v, json_object_get(entry, "rsa_key"));
    return read_raw_key(v, b, json_string_value(json_object_get(entry, "key")));
}

static pl_err read_policy(struct transit_backup *b, const json_t *policy)
{
    struct transit_settings *s = &b->settings;
    const json_t *type = json_object_get(policy, "type");
    const size_t number = (size_t)json_integer_value(type);
    const char *prefix = "vault:v{{version}}:";
    bool convergent = false;
    if (!json_is_integer(type) || number >= sizeof(type_names) / sizeof(*type_names))
        return TRANSIT_INVALID("the backup has no key of a type that Pleiad knows");
    PL_TRY(transit_text(&b->name, policy, "name"));
    PL_TRY(transit_flag(&s->derived, policy, "derived"));
    PL_TRY(transit_flag(&convergent, policy, "convergent_encryption"));
    PL_TRY(transit_text(&prefix, policy, "version_template"));
    if (convergent)
        return TRANSIT_INVALID("the key is convergent, and Pleiad's encryption is not");
    if (strcmp(prefix, "vault:v{{version}}:") != 0 ||
        (s->derived && json_integer_value(json_object_get(policy, "kdf")) != HKDF_SHA256))
        return TRANSIT_INVALID("the key has a KDF or a ciphertext prefix that is not supported");
    PL_TRY(transit_flag(&s->deletion_allowed, policy, "deletion_allowed"));
    PL_TRY(transit_number(&s->min_decryption_version, policy, "min_decryption_version"));
    PL_TRY(transit_number(&s->min_encryption_version, policy, "min_encryption_version"));
    const json_int_t period_ns = json_integer_value(json_object_get(policy, "auto_rotate_period"));
    s->rotation_period_s = period_ns > 0 ? (uint32_t)(period_ns / 1000000000) : 0;
    /* Only an HMAC key has a key_size. */
    const bool hmac = number >= FIRST_AMBIGUOUS_TYPE &&
                      json_integer_value(json_object_get(policy, "key_size")) > 0;
    return set_type(b, hmac ? "hmac" : type_names[number]);
}

/* The policy lacks the retired versions. The archive has them, from the first that was not trimmed.
 */
static pl_err read_backup(struct transit_backup *b, const char *text)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = {0};
    uint32_t latest = 0, first = 0;
    PL_TRY(transit_decode(&json, text, "backup", false));
    PL_TRY(parse(&b->document, pl_wr_span(&json), "backup"));
    const json_t *policy = json_object_get(b->document, "policy");
    const json_t *archive = json_object_get(json_object_get(b->document, "archived_keys"), "keys");
    PL_TRY(read_policy(b, policy));
    PL_TRY(transit_number(&latest, policy, "latest_version"));
    PL_TRY(transit_number(&first, policy, "min_available_version"));
    PL_TRY(allocate_versions(b, latest));
    for (uint32_t v = first ? first : 1; v <= latest; v++) {
        const json_t *entry = json_object_get(json_object_get(policy, "keys"), pl_num(v));
        PL_TRY(
            read_entry(&b->version[v - 1], b, entry ? entry : json_array_get(archive, v - first)));
    }
    return PL_OK;
}

/* ---- Exports --------------------------------------------------------------------------------- */

static pl_err read_exported(struct transit_version *v, const struct transit_backup *b,
                            const char *text)
{
    v->is_pem = text && strncmp(text, "-----BEGIN ", strlen("-----BEGIN ")) == 0 && !b->cipher;
    /* Every key also has HMAC keys, whose export names the type of the key itself. */
    const bool has_pair =
        b->type->type == PL_KEY_ED25519 && text && strlen(text) >= ED25519_PAIR_DIGITS;
    if (!v->is_pem && b->type->public_n && !has_pair)
        return TRANSIT_INVALID("the export has no private keys; export signing-key instead");
    if (!v->is_pem)
        return read_raw_key(v, b, text);
    if (!strstr(text, "PRIVATE KEY-----"))
        return TRANSIT_INVALID("the export has only public keys; export signing-key instead");
    v->key = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    pl_wr_str(&v->key, text);
    return pl_wr_end(&v->key);
}

static uint64_t highest_version(json_t *keys)
{
    uint64_t highest = 0, version = 0;
    for (void *it = json_object_iter(keys); it; it = json_object_iter_next(keys, it))
        if (pl_undecimal(&version, pl_span_str(json_object_iter_key(it))) == PL_OK &&
            version > highest)
            highest = version;
    return highest;
}

/* The export is an object or its text, with or without Vault's envelope. */
static pl_err read_export(struct transit_backup *b, const json_t *body)
{
    json_t *given = json_object_get(body, "export");
    const char *type = "";
    if (json_is_string(given))
        PL_TRY(parse(&b->document, pl_span_str(json_string_value(given)), "export"));
    else
        b->document = json_incref(given);
    const json_t *inner = json_object_get(b->document, "data"), *data = inner ? inner : b->document;
    json_t *keys = json_object_get(data, "keys");
    PL_TRY(transit_flag(&b->settings.derived, body, "derived"));
    PL_TRY(transit_text(&b->name, data, "name"));
    PL_TRY(transit_text(&type, data, "type"));
    PL_TRY(set_type(b, type));
    PL_TRY(allocate_versions(b, highest_version(keys)));
    for (uint32_t v = 1; v <= b->versions; v++) {
        const json_t *key = json_object_get(keys, pl_num(v));
        if (key)
            PL_TRY(read_exported(&b->version[v - 1], b, json_string_value(key)));
    }
    return PL_OK;
}

pl_err transit_backup_read(struct transit_backup *out, const json_t *body)
{
    const char *backup = NULL;
    *out = (struct transit_backup){.name = ""};
    PL_TRY(transit_text(&backup, body, "backup"));
    if (!backup == !json_object_get(body, "export"))
        return TRANSIT_INVALID("give either backup or export");
    PL_TRY(backup ? read_backup(out, backup) : read_export(out, body));
    if (out->version[out->versions - 1].key.n == 0)
        return TRANSIT_INVALID("the key's latest version is missing");
    return PL_OK;
}
