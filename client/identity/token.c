/* Finding a key in a PKCS#11 token. */
#include "client/identity/token.h"

#include <dlfcn.h>
#include <string.h>

enum { SLOTS_MAX = 256, VALUE_MAX = 4096 };

static pl_err require_ok(const char *function, CK_RV rv)
{
    if (rv == CKR_OK)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(IMPORT_MODULE), "%s returned 0x%lx", function, rv);
}

void pl_token_close(struct pl_token *t)
{
    if (t->session != CK_INVALID_HANDLE)
        t->f->C_CloseSession(t->session);
    if (t->initialized)
        t->f->C_Finalize(NULL);
    if (t->library)
        dlclose(t->library);
}

/* Modules register exit handlers and threads, so their code stays mapped. */
static pl_err load_module(struct pl_token *t, const char *path)
{
    CK_C_INITIALIZE_ARGS args = {.flags = CKF_OS_LOCKING_OK};
    CK_C_GetFunctionList get_functions;
    if (!path)
        return pl_hsm_explain(PL_FAIL(IMPORT_MODULE), "no module is named");
    t->library = dlopen(path, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    void *symbol = t->library ? dlsym(t->library, "C_GetFunctionList") : NULL;
    if (!symbol)
        return pl_hsm_explain(PL_FAIL(IMPORT_MODULE), "%s", dlerror());
    memcpy(&get_functions, &symbol, sizeof(symbol));
    PL_TRY(require_ok("C_GetFunctionList", get_functions(&t->f)));
    const CK_RV rv = t->f->C_Initialize(&args);
    t->initialized = rv == CKR_OK;
    return rv == CKR_CRYPTOKI_ALREADY_INITIALIZED ? PL_OK : require_ok("C_Initialize", rv);
}

/* ---- The token ------------------------------------------------------------------------------- */

static bool field_matches(struct pl_span wanted, struct pl_span padded)
{
    while (padded.n && (padded.p[padded.n - 1] == ' ' || padded.p[padded.n - 1] == '\0'))
        padded.n--;
    return !wanted.p || pl_span_eq(wanted, padded);
}

static bool token_matches(const struct pl_token_uri *uri, const CK_TOKEN_INFO *info)
{
    return (info->flags & CKF_TOKEN_INITIALIZED) &&
           field_matches(uri->value[PL_URI_TOKEN], PL_ARR(info->label)) &&
           field_matches(uri->value[PL_URI_SERIAL], PL_ARR(info->serialNumber)) &&
           field_matches(uri->value[PL_URI_MANUFACTURER], PL_ARR(info->manufacturerID)) &&
           field_matches(uri->value[PL_URI_MODEL], PL_ARR(info->model));
}

/* The PIN must never be tried at a token that it was not meant for. */
static pl_err open_session(struct pl_token *t, CK_FLAGS *out_flags, const struct pl_token_uri *uri)
{
    CK_SLOT_ID slots[SLOTS_MAX], slot = 0;
    CK_ULONG n = SLOTS_MAX, matches = 0;
    PL_TRY(require_ok("C_GetSlotList", t->f->C_GetSlotList(CK_TRUE, slots, &n)));
    for (CK_ULONG i = 0; i < n && i < SLOTS_MAX; i++) {
        CK_TOKEN_INFO info;
        if (t->f->C_GetTokenInfo(slots[i], &info) != CKR_OK || !token_matches(uri, &info))
            continue;
        matches++;
        slot = slots[i];
        *out_flags = info.flags;
    }
    if (matches != 1)
        return pl_hsm_explain(PL_FAIL(IMPORT_OBJECT), "%lu tokens match", matches);
    return require_ok("C_OpenSession",
                      t->f->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &t->session));
}

pl_err pl_token_open(struct pl_token *t, CK_FLAGS *out_flags, const char *module,
                     const struct pl_token_uri *uri)
{
    PL_TRY(load_module(t, module));
    PL_REQUIRE(t->f, IMPORT_MODULE);
    return open_session(t, out_flags, uri);
}

pl_err pl_token_log_in(const struct pl_token *t, CK_FLAGS flags, struct pl_span pin)
{
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(VALUE_MAX);
    if (!pin.n && !(flags & CKF_PROTECTED_AUTHENTICATION_PATH))
        return flags & CKF_LOGIN_REQUIRED ? pl_hsm_explain(PL_FAIL(IMPORT_PIN), "no PIN is given")
                                          : PL_OK;
    pl_wr_bytes(&copy, pin);
    PL_TRY(pl_wr_end(&copy));
    const CK_RV rv = t->f->C_Login(t->session, CKU_USER, pin.n ? copy.p : NULL, copy.n);
    if (rv == CKR_OK || rv == CKR_USER_ALREADY_LOGGED_IN)
        return PL_OK;
    if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_LOCKED)
        return pl_hsm_explain(PL_FAIL(IMPORT_PIN), "the PIN is %s",
                              rv == CKR_PIN_LOCKED ? "locked" : "wrong");
    return pl_hsm_explain(PL_FAIL(IMPORT_PIN), "C_Login returned 0x%lx", rv);
}

/* ---- The key --------------------------------------------------------------------------------- */

static bool is_asymmetric(enum pl_key_type type)
{
    return pl_type_row(type)->family != PL_FAMILY_NONE && type != PL_KEY_BIP32_SEED;
}

/* An attribute of a template, which borrows from the URI's own text. */
static CK_ATTRIBUTE attribute_of(struct pl_token_uri *uri, CK_ATTRIBUTE_TYPE type, struct pl_span v)
{
    return (CK_ATTRIBUTE){type, uri->text + ((const char *)v.p - uri->text), v.n};
}

pl_err pl_token_find(CK_OBJECT_HANDLE *out, const struct pl_token *t, CK_ATTRIBUTE *template,
                     CK_ULONG n, const char *type)
{
    CK_OBJECT_HANDLE found[2];
    PL_TRY(require_ok("C_FindObjectsInit", t->f->C_FindObjectsInit(t->session, template, n)));
    const CK_RV rv = t->f->C_FindObjects(t->session, found, 2, &n);
    t->f->C_FindObjectsFinal(t->session);
    PL_TRY(require_ok("C_FindObjects", rv));
    if (n != 1)
        return pl_hsm_explain(PL_FAIL(IMPORT_OBJECT), "%s keys of type=%s match",
                              n ? "several" : "no", type);
    *out = found[0];
    return PL_OK;
}

pl_err pl_token_find_key(CK_OBJECT_HANDLE *out, const struct pl_token *t, struct pl_token_uri *uri,
                         bool asymmetric)
{
    const struct pl_span type = uri->value[PL_URI_TYPE];
    const char *wanted = asymmetric ? "private" : "secret-key";
    CK_OBJECT_CLASS class = asymmetric ? CKO_PRIVATE_KEY : CKO_SECRET_KEY;
    CK_ATTRIBUTE template[3] = {{CKA_CLASS, &class, sizeof(class)}};
    CK_ULONG n = 1;
    if (type.p && !pl_span_is(type, wanted))
        return pl_hsm_explain(PL_FAIL(IMPORT_URI), "this key type needs type=%s", wanted);
    if (uri->value[PL_URI_OBJECT].p)
        template[n++] = attribute_of(uri, CKA_LABEL, uri->value[PL_URI_OBJECT]);
    if (uri->value[PL_URI_ID].p)
        template[n++] = attribute_of(uri, CKA_ID, uri->value[PL_URI_ID]);
    return pl_token_find(out, t, template, n, wanted);
}

struct pl_span pl_token_attribute(void *mem, size_t cap, const struct pl_token *t,
                                  CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type)
{
    CK_ATTRIBUTE a = {type, mem, cap};
    const bool ok = t->f->C_GetAttributeValue(t->session, key, &a, 1) == CKR_OK;
    return pl_span(mem, ok && a.ulValueLen <= cap ? a.ulValueLen : 0);
}

static pl_err expect_curve(struct pl_import_key *key, struct pl_span params)
{
    const bool edwards = pl_span_eq(params, PL_TOKEN_EDWARDS25519);
    return pl_material_expect_curve(key, pl_span_str(edwards ? "Ed25519" : ""), params,
                                    "on an unsupported curve");
}

static pl_err check_type(struct pl_import_key *key, const struct pl_token *t,
                         CK_OBJECT_HANDLE object)
{
    CK_KEY_TYPE type = CKK_VENDOR_DEFINED;
    uint8_t params[64];
    (void)pl_token_attribute(&type, sizeof(type), t, object, CKA_KEY_TYPE);
    if (type == CKK_EC || type == CKK_EC_EDWARDS)
        return expect_curve(key,
                            pl_token_attribute(params, sizeof(params), t, object, CKA_EC_PARAMS));
    if (type == CKK_GENERIC_SECRET || (type == CKK_RSA && key->row->family == PL_FAMILY_RSA))
        return PL_OK;
    if (type == CKK_AES || type == CKK_SHA256_HMAC)
        return pl_material_expect(key, type == CKK_AES ? "aes256_gcm" : "hmac_sha256");
    return type == CKK_RSA ? pl_material_expect(key, "RSA")
                           : pl_material_unsupported(key, "an unsupported type");
}

static pl_err take_wrapped(struct pl_import_key *key, const struct pl_token *t,
                           CK_OBJECT_HANDLE object)
{
    static const char source[] = "a key that the token wrapped";
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(VALUE_MAX);
    PL_TRY(pl_token_wrap_out(&plain, t, object));
    if (!is_asymmetric(key->type))
        return pl_material_store(key, pl_wr_span(&plain), source);
    PL_TRY(pl_pkix_read(key, pl_wr_span(&plain), (struct pl_span){0}));
    PL_REQUIRE(!key->is_public, IMPORT_KEY_FILE);
    key->source = source;
    return PL_OK;
}

static pl_err take_rsa_in_clear(struct pl_import_key *key, const struct pl_token *t,
                                CK_OBJECT_HANDLE object, const char *source)
{
    static const CK_ATTRIBUTE_TYPE types[] = {CKA_MODULUS, CKA_PUBLIC_EXPONENT,
                                              CKA_PRIVATE_EXPONENT, CKA_PRIME_1, CKA_PRIME_2};
    enum { NUMBERS = sizeof(types) / sizeof(*types) };
    uint8_t mem[NUMBERS][VALUE_MAX] = {0};
    struct pl_span v[NUMBERS];
    for (size_t i = 0; i < NUMBERS; i++)
        v[i] = pl_token_attribute(mem[i], VALUE_MAX, t, object, types[i]);
    const struct pl_rsa_numbers numbers = {v[0], v[1], v[2], v[3], v[4]};
    const pl_err e =
        numbers.d.n ? pl_material_store_rsa(key, &numbers, source) : PL_FAIL(IMPORT_UNEXTRACTABLE);
    pl_wipe(mem, sizeof(mem));
    return e;
}

/* An ECDSA scalar is an integer, whose leading zeros a token may leave out. */
static pl_err take_in_clear(struct pl_import_key *key, const struct pl_token *t,
                            CK_OBJECT_HANDLE object)
{
    static const char source[] = "a key that the token revealed in clear";
    if (key->row->family == PL_FAMILY_RSA)
        return take_rsa_in_clear(key, t, object, source);
    uint8_t mem[VALUE_MAX] = {0};
    const struct pl_span value = pl_token_attribute(mem, sizeof(mem), t, object, CKA_VALUE);
    PL_REQUIRE(value.n, IMPORT_UNEXTRACTABLE);
    const bool scalar = is_asymmetric(key->type) && key->row->family == PL_FAMILY_EC;
    const pl_err e = (scalar ? pl_material_store_scalar : pl_material_store)(key, value, source);
    pl_wipe(mem, sizeof(mem));
    return e;
}

static pl_err take(struct pl_import_key *key, const char *module, struct pl_token_uri *uri,
                   struct pl_span pin)
{
    struct pl_token t PL_CLEANUP(pl_token_close) = {.session = CK_INVALID_HANDLE};
    CK_OBJECT_HANDLE object = CK_INVALID_HANDLE;
    CK_FLAGS flags = 0;
    PL_TRY(pl_token_open(&t, &flags,
                         module ? module : (const char *)uri->value[PL_URI_MODULE_PATH].p, uri));
    PL_TRY(pl_token_log_in(&t, flags, pin));
    PL_TRY(pl_token_find_key(&object, &t, uri, is_asymmetric(key->type)));
    PL_TRY(check_type(key, &t, object));
    const pl_err e = take_wrapped(key, &t, object);
    return pl_err_code(e) == PL_E_IMPORT_UNEXTRACTABLE ? take_in_clear(key, &t, object) : e;
}

pl_err pl_import_key_pkcs11(struct pl_import_key **out, const char *type, const char *module,
                            const char *uri, struct pl_bytes pin)
{
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    struct pl_token_uri parsed;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_token_uri_parse(&parsed, uri));
    if (parsed.value[PL_URI_PIN_SOURCE].p)
        return pl_hsm_explain(PL_FAIL(IMPORT_URI), "an import does not take pin-source");
    PL_TRY(pl_material_new(&key, type));
    PL_TRY(take(key, module, &parsed, pl_span_of(pin)));
    pl_hsm_enter();
    *out = key;
    key = NULL;
    return PL_OK;
}
