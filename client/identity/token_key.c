/* A key that signs inside a PKCS#11 token. Its session stays open until the key is closed. */
#include "client/identity/identity.h"
#include "client/identity/token.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* It presents every module that is registered on the system. */
#define DEFAULT_MODULE "p11-kit-proxy.so"

enum { ID_MAX = 256, POINT_MAX = 128, DER_OCTET_STRING = 4 };

struct token_key {
    struct token_key *next;
    struct pl_token token;
    CK_OBJECT_HANDLE object;
    CK_MECHANISM_TYPE mechanism;
    struct pl_locked pin; /* kept only for a key that needs a login for each signature */
    size_t pin_n;
    CK_BBOOL always_authenticate;
};

/* Guards the list, and every call into a module. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct token_key *keys;

/* The last key of a module finalizes it. */
static void close_key(void *state)
{
    struct token_key *key = state;
    pthread_mutex_lock(&lock);
    struct token_key **link = &keys;
    while (*link != key)
        link = &(*link)->next;
    *link = key->next;
    for (struct token_key *other = keys; other && key->token.initialized; other = other->next) {
        if (other->token.f != key->token.f)
            continue;
        other->token.initialized = true;
        key->token.initialized = false;
    }
    pl_token_close(&key->token);
    pthread_mutex_unlock(&lock);
    pl_locked_unmap(&key->pin);
    free(key);
}

static pl_err sign(void *state, uint8_t out[static 64], struct pl_span input)
{
    const struct token_key *key = state;
    const struct pl_token *t = &key->token;
    CK_MECHANISM mechanism = {key->mechanism, NULL, 0};
    CK_ULONG n = PL_P256_SIG_BYTES;
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(input.n + 1);
    pl_wr_bytes(&copy, input);
    PL_TRY(pl_wr_end(&copy));
    pthread_mutex_lock(&lock);
    CK_RV rv = t->f->C_SignInit(t->session, &mechanism, key->object);
    if (rv == CKR_OK && key->always_authenticate)
        rv = t->f->C_Login(t->session, CKU_CONTEXT_SPECIFIC, key->pin_n ? key->pin.base : NULL,
                           key->pin_n);
    if (rv == CKR_OK)
        rv = t->f->C_Sign(t->session, copy.p, copy.n, out, &n);
    pthread_mutex_unlock(&lock);
    if (rv != CKR_OK || n != PL_P256_SIG_BYTES)
        return pl_hsm_explain(PL_FAIL(TOKEN_SIGN), "the module returned 0x%lx", rv);
    return PL_OK;
}

/* ---- Opening --------------------------------------------------------------------------------- */

static pl_err read_pin_file(struct token_key *key, const char *source)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *path = source + (strncmp(source, "file:", 5) == 0 ? 5 : 0);
    /* The value is not quoted, in case it is the PIN itself. */
    PL_TRY(pl_hsm_explain(pl_input_read(&text, path, PL_PASSPHRASE_MAX), "its pin-source"));
    key->pin_n = strcspn((const char *)text.p, "\n");
    memcpy(key->pin.base, text.p, key->pin_n);
    return PL_OK;
}

static pl_err obtain_pin(struct token_key *key, const struct pl_token_uri *uri, CK_FLAGS flags,
                         const char *name)
{
    const char *source = (const char *)uri->value[PL_URI_PIN_SOURCE].p;
    PL_TRY(pl_locked_map(&key->pin, PL_PASSPHRASE_MAX));
    if (source)
        return read_pin_file(key, source);
    if (!(flags & CKF_LOGIN_REQUIRED) || (flags & CKF_PROTECTED_AUTHENTICATION_PATH))
        return PL_OK;
    if (pl_identity_ask(key->pin.base, &key->pin_n, name) == PL_OK)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(IMPORT_PIN),
        "no PIN is given; type the PIN at a terminal, or add pin-source=FILE to the URI's query");
}

static pl_err read_type(struct token_key *key, struct pl_pub *out)
{
    uint8_t mem[POINT_MAX];
    const struct pl_span curve =
        pl_token_attribute(mem, sizeof(mem), &key->token, key->object, CKA_EC_PARAMS);
    if (pl_span_eq(curve, pl_type_oid(pl_type_row(PL_KEY_P256))))
        out->type = PL_PUB_P256;
    else if (pl_span_eq(curve, pl_type_oid(pl_type_row(PL_KEY_ED25519))) ||
             pl_span_eq(curve, PL_TOKEN_EDWARDS25519))
        out->type = PL_PUB_ED25519;
    else
        return pl_hsm_explain(PL_FAIL(KEY_FORMAT), "the token's key is neither P-256 nor Ed25519");
    key->mechanism = out->type == PL_PUB_P256 ? CKM_ECDSA : CKM_EDDSA;
    return PL_OK;
}

/* The public key is an object of its own, with the private key's id, or else with its label. */
static pl_err read_public(const struct token_key *key, struct pl_pub *out)
{
    const struct pl_token *t = &key->token;
    const struct pl_type_row *row = pl_identity_row(out);
    uint8_t id[ID_MAX], mem[POINT_MAX];
    CK_OBJECT_CLASS class = CKO_PUBLIC_KEY;
    CK_ATTRIBUTE template[] = {{CKA_CLASS, &class, sizeof(class)}, {CKA_ID, id, 0}};
    CK_OBJECT_HANDLE object = CK_INVALID_HANDLE;
    if (!pl_token_attribute(id, sizeof(id), t, key->object, CKA_ID).n)
        template[1].type = CKA_LABEL;
    template[1].ulValueLen = pl_token_attribute(id, sizeof(id), t, key->object, template[1].type).n;
    PL_TRY(pl_token_find(&object, t, template, 2, "public"));
    const struct pl_span point = pl_token_attribute(mem, sizeof(mem), t, object, CKA_EC_POINT);
    /* The standard wraps the point in an OCTET STRING, and some modules do not. */
    const bool wrapped = point.n > 2 && point.p[0] == DER_OCTET_STRING && point.p[1] == point.n - 2;
    if ((wrapped && pl_public_from_raw(out->raw, row, pl_span_sub(point, 2, point.n - 2))) ||
        pl_public_from_raw(out->raw, row, point))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(IMPORT_OBJECT), "the token's public key cannot be read");
}

static pl_err find_key(struct token_key *key, struct pl_pub *out_pub, struct pl_token_uri *uri,
                       CK_FLAGS flags)
{
    PL_TRY(pl_token_log_in(&key->token, flags, pl_span(key->pin.base, key->pin_n)));
    PL_TRY(pl_token_find_key(&key->object, &key->token, uri, true));
    PL_TRY(read_type(key, out_pub));
    (void)pl_token_attribute(&key->always_authenticate, sizeof(key->always_authenticate),
                             &key->token, key->object, CKA_ALWAYS_AUTHENTICATE);
    if (!key->always_authenticate)
        pl_locked_unmap(&key->pin);
    return read_public(key, out_pub);
}

static pl_err open_key(struct token_key *key, struct pl_pub *out_pub, struct pl_token_uri *uri,
                       const char *name)
{
    const char *module = (const char *)uri->value[PL_URI_MODULE_PATH].p;
    CK_FLAGS flags = 0;
    pthread_mutex_lock(&lock);
    key->next = keys;
    keys = key;
    pl_err e = pl_token_open(&key->token, &flags, module ? module : DEFAULT_MODULE, uri);
    pthread_mutex_unlock(&lock);
    if (e != PL_OK && !module)
        return pl_hsm_explain(e, "%s; name the token's module with module-path", pl_hsm_detail());
    PL_TRY(e);
    PL_TRY(obtain_pin(key, uri, flags, name));
    pthread_mutex_lock(&lock);
    e = find_key(key, out_pub, uri, flags);
    pthread_mutex_unlock(&lock);
    return e;
}

pl_err pl_token_key_open(struct pl_key_holder *out, struct pl_pub *out_pub, const char *uri)
{
    struct pl_token_uri parsed;
    char name[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    pl_err e = pl_token_uri_parse(&parsed, uri);
    if (e != PL_OK) /* it may contain a PIN */
        return pl_identity_refuse(e, "the PKCS#11 URI", pl_hsm_detail());
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(uri, "?"), uri);
    struct token_key *key = calloc(1, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    *out = (struct pl_key_holder){.sign = sign, .close = close_key, .state = key};
    e = open_key(key, out_pub, &parsed, name);
    return e == PL_OK ? e : pl_identity_refuse(e, name, pl_hsm_detail());
}
