/* Transit's routes for the public side of a key: its public keys, a certificate request (RFC 2986),
 * and its certificate chain. The chain is that of keys/NAME.crt, so only one version has one. */
#include "daemons/agent/transit/transit.h"
#include "private/cleanup.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

static void free_bio(BIO **bio) { BIO_free(*bio); }

static void free_certificate(X509 **certificate) { X509_free(*certificate); }

static void free_request(X509_REQ **request) { X509_REQ_free(*request); }

static void free_public_key(X509_PUBKEY **key) { X509_PUBKEY_free(*key); }

static void free_der(uint8_t **der) { OPENSSL_free(*der); }

static json_t *json_of(struct pl_span text) { return json_stringn((const char *)text.p, text.n); }

/* ---- Versions, which have Transit's numbers -------------------------------------------------- */

/* Checks the version against the description in x->data. NULL and "latest" stand for the newest. */
static pl_err find_version(uint32_t *out, const struct transit_exchange *x, const char *wanted)
{
    uint64_t number = (uint64_t)json_integer_value(json_object_get(x->data, "latest_version"));
    if (wanted && strcmp(wanted, "latest") != 0 &&
        pl_undecimal(&number, pl_span_str(wanted + (*wanted == 'v'))) != PL_OK)
        return TRANSIT_INVALID("the version is not a number; give a number or latest");
    if (!json_object_get(json_object_get(x->data, "keys"), pl_num(number)))
        return TRANSIT_INVALID("the key has no version %s, or has retired it; choose one that "
                               "keys/NAME lists",
                               pl_num(number));
    *out = (uint32_t)number;
    return PL_OK;
}

static pl_err require_public(const struct transit_exchange *x)
{
    if (json_is_true(json_object_get(x->data, "supports_signing")))
        return PL_OK;
    return TRANSIT_INVALID("a key of type %s has no public key; use a signing key",
                           json_string_value(json_object_get(x->data, "type")));
}

/* Opens the request's key, and finds the version that its body names. */
static pl_err open_version(struct agent_key **out, uint32_t *out_version,
                           struct transit_exchange *x)
{
    uint32_t wanted = 0;
    PL_TRY(transit_number(&wanted, x->request.body, "version"));
    PL_TRY(transit_key_open(out, x));
    pl_err e = transit_describe(x, *out);
    if (e == PL_OK)
        e = require_public(x);
    if (e == PL_OK)
        e = find_version(out_version, x,
                         transit_field(x->request.body, "version") ? pl_num(wanted) : NULL);
    json_decref(x->data);
    x->data = NULL;
    return e;
}

static pl_err read_public_key(X509_PUBKEY **out, const struct transit_exchange *x,
                              struct agent_key *key, uint32_t version)
{
    struct agent_key *older PL_CLEANUP(agent_key_put) = NULL;
    struct pl_hsm_result *spki PL_CLEANUP(pl_result_cleanup) = NULL;
    if (version <= x->settings.older)
        PL_TRY(transit_older_key(&older, x, version));
    PL_TRY(agent_key_public(&spki, older ? older : key, older ? 1 : version - x->settings.older,
                            PL_HSM_DER));
    struct pl_span der = agent_result_span(spki);
    *out = d2i_X509_PUBKEY(NULL, &der.p, (long)der.n);
    ERR_clear_error(); /* OpenSSL may not know the algorithm, and need not */
    PL_REQUIRE(*out, CRYPTO_FAILED);
    return PL_OK;
}

static struct pl_span bits_of(const X509_PUBKEY *key)
{
    const uint8_t *bits = NULL;
    int n = 0;
    X509_PUBKEY_get0_param(NULL, &bits, &n, NULL, key);
    return pl_span(bits, (size_t)n);
}

static X509_ALGOR *algorithm_of(const X509_PUBKEY *key)
{
    X509_ALGOR *algorithm = NULL;
    X509_PUBKEY_get0_param(NULL, NULL, NULL, &algorithm, key);
    return algorithm;
}

/* Replaces x->data. It takes over `value`. */
static pl_err respond(struct transit_exchange *x, const char *type, const char *field,
                      json_t *value)
{
    json_t *data = json_pack("{ss ss so}", "name", x->request.name + strlen(x->prefix), "type",
                             type, field, value);
    json_decref(x->data);
    x->data = data;
    PL_REQUIRE(data, NO_MEMORY);
    return PL_OK;
}

/* ---- The certificate chain, as a vec with the DER of each certificate ------------------------ */

static pl_err certifies(bool *out, struct pl_span chain, const struct transit_exchange *x,
                        struct agent_key *key, uint32_t version)
{
    X509_PUBKEY *own PL_CLEANUP(free_public_key) = NULL;
    struct pl_rd in = pl_rd(chain);
    struct pl_span der = pl_rd_vec(&in, chain.n);
    X509 *first PL_CLEANUP(free_certificate) = d2i_X509(NULL, &der.p, (long)der.n);
    PL_TRY(read_public_key(&own, x, key, version));
    *out = first && pl_span_eq(bits_of(X509_get_X509_PUBKEY(first)), bits_of(own));
    return PL_OK;
}

static json_t *chain_text(struct pl_span chain)
{
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * TRANSIT_BODY_MAX);
    for (struct pl_rd in = pl_rd(chain); pl_rd_left(&in) > 0;)
        pl_wr_pem(&pem, pl_rd_vec(&in, chain.n), "CERTIFICATE");
    return pem.bad ? NULL : json_of(pl_trimmed(pl_wr_span(&pem)));
}

static pl_err show_chain(json_t *entry, const struct transit_exchange *x, struct agent_key *key,
                         uint32_t own_version)
{
    struct pl_wr chain PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_BODY_MAX);
    bool fits = false;
    PL_TRY(agent_certificates_read(&chain, x->client->agent, key, own_version));
    PL_TRY(pl_wr_end(&chain));
    if (chain.n)
        PL_TRY(certifies(&fits, pl_wr_span(&chain), x, key, own_version + x->settings.older));
    PL_REQUIRE(!fits || json_object_set_new(entry, "certificate_chain",
                                            chain_text(pl_wr_span(&chain))) == 0,
               NO_MEMORY);
    return PL_OK;
}

pl_err transit_show_chain(json_t *versions, const struct transit_exchange *x, struct agent_key *key)
{
    if (!agent_key_is_certified(x->client->agent, key->name))
        return PL_OK;
    for (uint32_t version = key->newest; version > 0; version--) {
        json_t *entry = json_object_get(versions, pl_num(version + x->settings.older));
        if (entry)
            PL_TRY(show_chain(entry, x, key, version));
    }
    return PL_OK;
}

static pl_err read_chain(struct pl_wr *out, const json_t *body)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_BODY_MAX);
    const char *text = "";
    PL_TRY(transit_text(&text, body, "certificate_chain"));
    if (strstr(text, "PRIVATE KEY-----"))
        return TRANSIT_INVALID("certificate_chain has a private key; give only certificates");
    pl_wr_str(&file, text);
    if (agent_certificates_parse(out, &file) != PL_OK || out->bad || out->n == 0)
        return TRANSIT_INVALID(
            "certificate_chain is not a chain; give 1 to %d X.509 certificates in PEM",
            PL_AGENT_CERTIFICATES_MAX);
    return PL_OK;
}

pl_err transit_set_certificate(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    struct pl_wr chain PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_BODY_MAX);
    uint32_t version = 0;
    bool fits = false;
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    PL_TRY(read_chain(&chain, x->request.body));
    PL_TRY(open_version(&key, &version, x));
    PL_TRY(certifies(&fits, pl_wr_span(&chain), x, key, version));
    if (!fits)
        return TRANSIT_INVALID("the first certificate is not for version %u of this key; put the "
                               "key's own first, and name its version",
                               version);
    if (version <= x->settings.older)
        return TRANSIT_INVALID("version %u is kept apart since it came from Vault, and can have no "
                               "chain; certify the latest version",
                               version);
    PL_TRY(agent_certificates_store(x->client->agent, key, 0, pl_wr_span(&chain)));
    return respond(x, key->type->transit, "certificate-chain",
                   json_incref(json_object_get(x->request.body, "certificate_chain")));
}

/* ---- Exports --------------------------------------------------------------------------------- */

/* Makes the export from the description in x->data. */
static pl_err export_described(struct transit_exchange *x)
{
    json_auto_t *description = json_incref(x->data);
    json_auto_t *exported = json_object();
    const char *field = x->request.op == TRANSIT_EXPORT_CHAIN ? "certificate_chain" : "public_key";
    const char *type = json_string_value(json_object_get(description, "type")), *number;
    /* Vault ends only the PEM of an RSA key with a newline. */
    const bool trims = strncmp(type, "rsa", strlen("rsa")) != 0;
    uint32_t only = 0;
    json_t *entry;
    PL_TRY(require_public(x));
    if (*x->request.argument)
        PL_TRY(find_version(&only, x, x->request.argument));
    json_object_foreach(json_object_get(description, "keys"), number, entry)
    {
        const struct pl_span text = pl_span_str(json_string_value(json_object_get(entry, field)));
        if (text.n == 0 || (only && strcmp(number, pl_num(only)) != 0))
            continue;
        PL_REQUIRE(
            json_object_set_new(exported, number, json_of(trims ? pl_trimmed(text) : text)) == 0,
            NO_MEMORY);
    }
    if (json_object_size(exported) == 0)
        return TRANSIT_INVALID("no selected version has a readable certificate chain; store one "
                               "with keys/NAME/set-certificate");
    return respond(x, type, "keys", json_incref(exported));
}

pl_err transit_export(struct transit_exchange *x)
{
    PL_TRY(transit_read(x));
    return x->data ? export_described(x) : PL_OK;
}

/* ---- A certificate request ------------------------------------------------------------------- */

/* The request keeps the template's subject and attributes, which include its extensions. */
static pl_err read_template(X509_REQ **out, const json_t *body)
{
    const char *text = NULL;
    PL_TRY(transit_text(&text, body, "csr"));
    if (!text) {
        *out = X509_REQ_new();
        PL_REQUIRE(*out, NO_MEMORY);
        return PL_OK;
    }
    BIO *pem PL_CLEANUP(free_bio) = BIO_new_mem_buf(text, -1);
    /* An empty passphrase keeps OpenSSL from asking the terminal for that of an encrypted PEM. */
    *out = pem ? PEM_read_bio_X509_REQ(pem, NULL, NULL, (char[]){""}) : NULL;
    ERR_clear_error();
    return *out ? PL_OK
                : TRANSIT_INVALID(
                      "csr is not a certificate request; give one in PEM, or leave it out");
}

/* This copies the encoding, since OpenSSL need not have an implementation of the key's type. */
static pl_err set_public_key(X509_REQ *request, const X509_PUBKEY *key)
{
    X509_PUBKEY *to = X509_REQ_get_X509_PUBKEY(request);
    const struct pl_span bits = bits_of(key);
    uint8_t *copy PL_CLEANUP(free_der) = OPENSSL_memdup(bits.p, bits.n);
    PL_REQUIRE(copy && X509_PUBKEY_set0_param(to, NULL, V_ASN1_UNDEF, NULL, copy, (int)bits.n) == 1,
               NO_MEMORY);
    copy = NULL;
    PL_REQUIRE(X509_ALGOR_copy(algorithm_of(to), algorithm_of(key)) == 1, NO_MEMORY);
    return PL_OK;
}

static bool uses_sha384(const struct pl_type_row *type) { return type->type == PL_KEY_P384; }

/* Ed25519 and ML-DSA have one identifier for the key and the signature. */
static pl_err set_algorithm(X509_REQ *request, const struct pl_type_row *type,
                            const X509_PUBKEY *key)
{
    X509_ALGOR *algorithm = X509_ALGOR_dup(algorithm_of(key));
    const int ecdsa = uses_sha384(type) ? NID_ecdsa_with_SHA384 : NID_ecdsa_with_SHA256;
    bool good = algorithm != NULL;
    if (good && type->family == PL_FAMILY_RSA)
        good =
            X509_ALGOR_set0(algorithm, OBJ_nid2obj(NID_sha256WithRSAEncryption), V_ASN1_NULL, NULL);
    if (good && pl_type_is_ecdsa(type))
        good = X509_ALGOR_set0(algorithm, OBJ_nid2obj(ecdsa), V_ASN1_UNDEF, NULL);
    good = good && X509_REQ_set1_signature_algo(request, algorithm) == 1;
    X509_ALGOR_free(algorithm);
    PL_REQUIRE(good, NO_MEMORY);
    return PL_OK;
}

/* Signs as sign/NAME does, so that all of that route's rules apply. */
static pl_err sign(struct pl_wr *out, struct transit_exchange *x, struct agent_key *key,
                   uint32_t version, struct pl_span message)
{
    json_auto_t *body = json_pack(
        "{so sI ss ss*}", "input", transit_encode(message, 0, false), "key_version",
        (json_int_t)version, "hash_algorithm", uses_sha384(key->type) ? "sha2-384" : "sha2-256",
        "signature_algorithm", key->type->family == PL_FAMILY_RSA ? "pkcs1v15" : NULL);
    const struct transit_request original = x->request;
    PL_REQUIRE(body, NO_MEMORY);
    x->request.op = TRANSIT_SIGN;
    x->request.body = body;
    const pl_err e = transit_use_key(x, key);
    x->request = original;
    PL_TRY(e);
    const char *signature = json_string_value(json_object_get(x->data, "signature"));
    PL_REQUIRE(signature, NO_MEMORY);
    return transit_decode(out, strrchr(signature, ':') + 1, "signature", false);
}

/* OpenSSL 3 drops the trailing zero bits of a bit string, unless it has parsed it from DER. */
static pl_err set_signature(X509_REQ *request, const struct pl_wr *signature)
{
    enum { OVERHEAD = 8 };
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(signature->n + OVERHEAD);
    const size_t opened = pl_der_open(&der, PL_DER_BITS);
    pl_wr_u8(&der, 0); /* the number of unused bits */
    pl_wr_bytes(&der, pl_wr_span(signature));
    pl_der_close(&der, opened);
    PL_TRY(pl_wr_end(&der));
    const uint8_t *next = der.p;
    ASN1_BIT_STRING *bits = d2i_ASN1_BIT_STRING(NULL, &next, (long)der.n);
    PL_REQUIRE(bits, NO_MEMORY);
    X509_REQ_set0_signature(request, bits);
    return PL_OK;
}

static pl_err sign_request(X509_REQ *request, struct transit_exchange *x, struct agent_key *key,
                           uint32_t version)
{
    X509_PUBKEY *public_key PL_CLEANUP(free_public_key) = NULL;
    struct pl_wr signature PL_CLEANUP(pl_wr_free) = {0};
    uint8_t *message PL_CLEANUP(free_der) = NULL;
    PL_TRY(read_public_key(&public_key, x, key, version));
    PL_TRY(set_public_key(request, public_key));
    PL_TRY(set_algorithm(request, key->type, public_key));
    PL_REQUIRE(X509_REQ_set_version(request, X509_REQ_VERSION_1) == 1, NO_MEMORY);
    const int n = i2d_re_X509_REQ_tbs(request, &message);
    PL_REQUIRE(n > 0, CRYPTO_FAILED);
    PL_TRY(sign(&signature, x, key, version, pl_span(message, (size_t)n)));
    return set_signature(request, &signature);
}

pl_err transit_csr(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    X509_REQ *request PL_CLEANUP(free_request) = NULL;
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * TRANSIT_BODY_MAX);
    uint8_t *der PL_CLEANUP(free_der) = NULL;
    uint32_t version = 0;
    PL_TRY(read_template(&request, x->request.body));
    PL_TRY(open_version(&key, &version, x));
    PL_TRY(sign_request(request, x, key, version));
    const int n = i2d_X509_REQ(request, &der);
    PL_REQUIRE(n > 0, CRYPTO_FAILED);
    pl_wr_pem(&pem, pl_span(der, (size_t)n), "CERTIFICATE REQUEST");
    PL_TRY(pl_wr_end(&pem));
    return respond(x, key->type->transit, "csr", json_of(pl_wr_span(&pem)));
}
