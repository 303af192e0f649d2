/* An issuer's JWK Set (RFC 7517), and the signatures that its keys verify. Somebody else controls
 * the set, so an entry that cannot be used never affects the others. */
#include "client/logins/logins.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    KEYS_MAX = 128,
    TRIES_MAX = 8, /* verifications for one JWT, which anybody can cause */
    WARNINGS_MAX = 16,
    COORDINATE_MAX = 66,
};

/* Contents of an AlgorithmIdentifier: RFC 5480 2.1.1, RFC 8410 3. */
#define EC_PUBLIC_KEY "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01"
#define P256          EC_PUBLIC_KEY "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"
#define P384          EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x22"
#define P521          EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x23"
#define ED25519       "\x06\x03\x2b\x65\x70"
#define DER(text)     text, sizeof(text) - 1

static const struct login_algorithm {
    const char *name, *kty;
    enum pl_sig_alg signature;
    unsigned coordinate_n;
    const char *crv, *identifier;
    size_t identifier_n;
} algorithms[] = {
    {"RS256", "RSA", PL_SIG_RSA_SHA256, 0, NULL, NULL, 0},
    {"RS384", "RSA", PL_SIG_RSA_SHA384, 0, NULL, NULL, 0},
    {"RS512", "RSA", PL_SIG_RSA_SHA512, 0, NULL, NULL, 0},
    {"PS256", "RSA", PL_SIG_PSS_SHA256, 0, NULL, NULL, 0},
    {"PS384", "RSA", PL_SIG_PSS_SHA384, 0, NULL, NULL, 0},
    {"PS512", "RSA", PL_SIG_PSS_SHA512, 0, NULL, NULL, 0},
    {"ES256", "EC", PL_SIG_ECDSA_SHA256, 32, "P-256", DER(P256)},
    {"ES384", "EC", PL_SIG_ECDSA_SHA384, 48, "P-384", DER(P384)},
    {"ES512", "EC", PL_SIG_ECDSA_SHA512, 66, "P-521", DER(P521)},
    {"EdDSA", "OKP", PL_SIG_ED25519, 32, "Ed25519", DER(ED25519)},
};

enum { ALGORITHMS = sizeof(algorithms) / sizeof(*algorithms) };

struct login_key {
    const struct login_algorithm *type; /* the first that fits the key */
    const struct login_algorithm *only; /* that of its `alg`, or NULL */
    char kid[LOGIN_TEXT_SIZE];
    size_t spki_n;
    uint8_t spki[PL_RSA_SPKI_MAX];
};

const struct login_algorithm *pl_login_algorithm(const char *name)
{
    const char *usual = strcmp(name, "Ed25519") == 0 ? "EdDSA" : name; /* RFC 9864 */
    for (size_t i = 0; i < ALGORITHMS; i++)
        if (strcmp(algorithms[i].name, usual) == 0)
            return &algorithms[i];
    return NULL;
}

static bool has_text(struct pl_span object, const char *member, const char *wanted)
{
    char text[LOGIN_TEXT_SIZE];
    return strcmp(pl_login_text(text, pl_json_member(object, member)), wanted) == 0;
}

static bool fits(const struct login_key *key, const struct login_algorithm *algorithm)
{
    if (key->only)
        return key->only == algorithm;
    return key->type == algorithm || (!key->type->crv && !algorithm->crv);
}

/* ---- One entry ------------------------------------------------------------------------------- */

static struct pl_span base64_of(struct pl_span entry, const char *member)
{
    const struct pl_span value = pl_json_member(entry, member);
    return value.n && value.p[0] == '"' ? pl_span_sub(value, 1, value.n - 2) : PL_LIT("");
}

static bool is_private(struct pl_span entry)
{
    static const char *const secret[] = {"d", "p", "q", "dp", "dq", "qi", "oth", "k", "priv"};
    for (size_t i = 0; i < sizeof(secret) / sizeof(*secret); i++)
        if (pl_json_member(entry, secret[i]).n)
            return true;
    return false;
}

static bool write_point(struct pl_wr *w, const struct login_algorithm *type, struct pl_span entry)
{
    const bool has_y = type->signature != PL_SIG_ED25519;
    const size_t n = type->coordinate_n;
    uint8_t point[2 * COORDINATE_MAX];
    if (pl_unb64u_exact(point, n, base64_of(entry, "x")) != PL_OK ||
        (has_y && pl_unb64u_exact(point + n, n, base64_of(entry, "y")) != PL_OK))
        return false;
    const size_t info = pl_der_open(w, PL_DER_SEQ);
    pl_der_put(w, PL_DER_SEQ, pl_span(type->identifier, type->identifier_n));
    const size_t bits = pl_der_open(w, PL_DER_BITS);
    pl_wr_bytes(w, has_y ? PL_LIT("\0\4") : PL_LIT("\0")); /* no unused bits; uncompressed */
    pl_wr_bytes(w, pl_span(point, has_y ? 2 * n : n));
    pl_der_close(w, bits);
    pl_der_close(w, info);
    return !w->bad;
}

/* Returns why the entry is no public key, or NULL. */
static const char *read_public(struct login_key *out, struct pl_span entry)
{
    struct pl_wr w = pl_wr_fixed(out->spki, sizeof(out->spki));
    if (is_private(entry))
        return "it discloses a private key";
    for (const struct login_algorithm *a = algorithms; !out->type && a < algorithms + ALGORITHMS;
         a++)
        if (has_text(entry, "kty", a->kty) && (!a->crv || has_text(entry, "crv", a->crv)))
            out->type = a;
    if (!out->type)
        return "it is no RSA, P-256, P-384, P-521 or Ed25519 key";
    if (out->type->crv && !write_point(&w, out->type, entry))
        return "its coordinates are malformed";
    if (!out->type->crv &&
        pl_jwk_rsa_spki(&w, base64_of(entry, "n"), base64_of(entry, "e")) != PL_OK)
        return "an RSA key needs 2048 to 4096 bits and an exponent of at least 65537";
    out->spki_n = w.n;
    return NULL;
}

bool pl_login_is_public_key(struct pl_span jwk)
{
    struct login_key key = {0};
    return !read_public(&key, jwk);
}

/* Verifying any signature tells whether a point is on its curve. */
static bool is_on_curve(struct pl_crypto *c, const struct login_key *key)
{
    const pl_err e = pl_spki_verify(c, pl_span(key->spki, key->spki_n), key->type->signature,
                                    PL_LIT(""), PL_LIT("\x30\x06\x02\x01\x01\x02\x01\x01"));
    return pl_err_code(e) != PL_E_KEY_FORMAT;
}

/* Returns why the entry cannot verify this issuer's JWTs, or NULL. */
static const char *read_entry(struct login_key *out, struct pl_crypto *c, struct pl_span entry,
                              const char *issuer)
{
    char text[LOGIN_TEXT_SIZE];
    const bool named = pl_login_optional_text(out->kid, entry, "kid");
    const char *fault = read_public(out, entry);
    if (fault)
        return fault;
    if (!named)
        return "its kid is no string of at most 255 bytes";
    if (!pl_login_optional_text(text, entry, "use") || (*text && strcmp(text, "sig") != 0))
        return "its use is not sig";
    if (!pl_login_optional_text(text, entry, "issuer") || !pl_jwk_signs_for(text, issuer))
        return "it signs for another issuer";
    const bool is_text = pl_login_optional_text(text, entry, "alg");
    const struct login_algorithm *only = pl_login_algorithm(text);
    if (!is_text || (*text && !(only && fits(out, only))))
        return "its alg is no signature algorithm of its type";
    out->only = only;
    return !out->type->crv || is_on_curve(c, out) ? NULL : "its point is not on its curve";
}

/* ---- The set --------------------------------------------------------------------------------- */

static const char *lacks_room(const struct login_keys *keys, const struct login_key *key)
{
    for (size_t i = 0; i < keys->n; i++) {
        const struct login_key *other = &keys->key[i];
        if (other->only == key->only && strcmp(other->kid, key->kid) == 0 &&
            pl_span_eq(pl_span(other->spki, other->spki_n), pl_span(key->spki, key->spki_n)))
            return "it repeats an earlier entry";
    }
    return keys->n < KEYS_MAX ? NULL : "only the first 128 keys are used";
}

static pl_err append(struct login_keys *keys, const struct login_key *key)
{
    struct login_key *longer = reallocarray(keys->key, keys->n + 1, sizeof(*longer));
    PL_REQUIRE(longer, NO_MEMORY);
    keys->key = longer;
    keys->key[keys->n++] = *key;
    return PL_OK;
}

pl_err pl_login_keys_read(struct login_keys *out, struct pl_crypto *c, const struct login_mount *m,
                          struct pl_span set, struct login_listener listener)
{
    char issuer[LOGIN_TEXT_SIZE], text[3 * LOGIN_TEXT_SIZE];
    const struct pl_span member = pl_json_member(set, "keys");
    struct pl_span entry;
    struct pl_json j;
    size_t skipped = 0;
    PL_REQUIRE(set.n, TRUNCATED);
    pl_login_text(issuer, pl_json_member_wide(m->text, "issuer"));
    pl_json_init(&j, set);
    pl_json_skip(&j);
    PL_TRY(pl_json_end(&j));
    pl_json_init(&j, member.n ? member : set);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &entry);) {
        struct login_key key = {0};
        const char *fault = read_entry(&key, c, entry, issuer);
        fault = fault ? fault : lacks_room(out, &key);
        out->has_private |= is_private(entry);
        PL_TRY(fault ? PL_OK : append(out, &key));
        if (!fault || ++skipped > WARNINGS_MAX || !listener.warn)
            continue;
        snprintf(text, sizeof(text), "the mount %s skips entry %zu of its key set (kid \"%s\"): %s",
                 m->name, out->n + skipped, key.kid, fault);
        listener.warn(listener.arg, text);
    }
    if (skipped > WARNINGS_MAX && listener.warn) {
        snprintf(text, sizeof(text), "the mount %s skips %zu further entries of its key set",
                 m->name, skipped - WARNINGS_MAX);
        listener.warn(listener.arg, text);
    }
    return pl_json_end(&j);
}

void pl_login_keys_free(struct login_keys *keys)
{
    free(keys->key);
    *keys = (struct login_keys){0};
}

/* ---- Verifying ------------------------------------------------------------------------------- */

/* JOSE has an ECDSA signature as two numbers of fixed length (RFC 7518 3.4). */
static bool verifies(struct pl_crypto *c, const struct login_key *key, const struct login_jwt *jwt)
{
    uint8_t der[2 * COORDINATE_MAX + 32];
    struct pl_wr w = pl_wr_fixed(der, sizeof(der));
    struct pl_span signature = pl_span(jwt->signature, jwt->signature_n);
    if (strcmp(jwt->algorithm->kty, "EC") == 0) {
        if (signature.n != (size_t)2 * jwt->algorithm->coordinate_n)
            return false;
        const size_t both = pl_der_open(&w, PL_DER_SEQ); /* pl_ecdsa_to_der() ends at P-384 */
        pl_der_put_uint(&w, pl_span_sub(signature, 0, signature.n / 2));
        pl_der_put_uint(&w, pl_span_sub(signature, signature.n / 2, signature.n / 2));
        pl_der_close(&w, both);
        signature = pl_wr_span(&w);
    }
    return pl_spki_verify(c, pl_span(key->spki, key->spki_n), jwt->algorithm->signature, jwt->input,
                          signature) == PL_OK;
}

pl_err pl_login_keys_verify(const struct login_keys *keys, struct pl_crypto *c,
                            const struct login_jwt *jwt)
{
    size_t named = 0, tried = 0;
    for (size_t i = 0; i < keys->n; i++) {
        const struct login_key *key = &keys->key[i];
        if (*jwt->kid && strcmp(key->kid, jwt->kid) != 0)
            continue;
        named++;
        if (fits(key, jwt->algorithm) && ++tried <= TRIES_MAX && verifies(c, key, jwt))
            return PL_OK;
    }
    if (!named)
        return pl_hsm_explain(PL_FAIL(JWT_KEY), "the mount has no usable key with the kid \"%s\"",
                              jwt->kid);
    if (!tried)
        return pl_hsm_explain(PL_FAIL(JWT_ALG), "the mount has no %s key with the kid \"%s\"",
                              jwt->algorithm->name, jwt->kid);
    if (tried > TRIES_MAX)
        return pl_hsm_explain(PL_FAIL(JWT_KEY),
                              "more than %d keys fit the JWT; have its issuer name one by kid",
                              TRIES_MAX);
    return pl_hsm_explain(PL_FAIL(JWT_SIGNATURE),
                          "the mount's key with the kid \"%s\" has not signed the JWT", jwt->kid);
}
