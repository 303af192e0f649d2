/* Key agreement (CKM_ECDH1_DERIVE). The result is a session object whose value can be read. */
#include "base/der.h"
#include "base/secret.h"
#include "integrations/pkcs11/internal.h"

#include <stdlib.h>
#include <string.h>

enum { SECRET_MAX = 48 };
#define DERIVED_BIT 0x40000000UL /* some programs keep a handle in 32 bits */

struct derived {
    CK_OBJECT_HANDLE handle;
    CK_SESSION_HANDLE session;
    CK_KEY_TYPE key_type;
    CK_ULONG n;
    uint8_t value[SECRET_MAX];
    struct derived *next;
};

static struct derived *secrets; /* under the lock, newest first */
static CK_ULONG derived_count;

bool p11_is_derived(CK_OBJECT_HANDLE handle) { return handle & DERIVED_BIT; }

static struct derived **find(CK_OBJECT_HANDLE handle)
{
    struct derived **link = &secrets;
    while (*link && (*link)->handle != handle)
        link = &(*link)->next;
    return link;
}

static void destroy(struct derived **link)
{
    struct derived *d = *link;
    *link = d->next;
    pl_wipe(d, sizeof(*d));
    free(d);
}

CK_RV p11_derived_destroy(CK_OBJECT_HANDLE handle)
{
    p11_lock();
    struct derived **link = find(handle);
    const bool found = *link != NULL;
    if (found)
        destroy(link);
    p11_unlock();
    return found ? CKR_OK : CKR_OBJECT_HANDLE_INVALID;
}

void p11_derived_end_session(CK_SESSION_HANDLE session)
{
    for (struct derived **link = &secrets; *link;)
        if ((*link)->session == session)
            destroy(link);
        else
            link = &(*link)->next;
}

static CK_RV get_attribute(CK_ATTRIBUTE *a, const struct derived *d)
{
    static const CK_OBJECT_CLASS kind = CKO_SECRET_KEY;
    static const CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    const struct {
        CK_ATTRIBUTE_TYPE type;
        struct pl_span value;
    } table[] = {
        {CKA_CLASS, pl_span(&kind, sizeof(kind))},
        {CKA_KEY_TYPE, pl_span(&d->key_type, sizeof(d->key_type))},
        {CKA_VALUE, pl_span(d->value, d->n)},
        {CKA_VALUE_LEN, pl_span(&d->n, sizeof(d->n))},
        {CKA_EXTRACTABLE, pl_span(&yes, 1)},
        {CKA_SENSITIVE, pl_span(&no, 1)},
        {CKA_TOKEN, pl_span(&no, 1)},
    };
    const CK_ULONG room = a->ulValueLen;
    a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
    for (size_t i = 0; i < P11_COUNT(table); i++) {
        if (table[i].type != a->type)
            continue;
        P11_REQUIRE(!a->pValue || room >= table[i].value.n, CKR_BUFFER_TOO_SMALL);
        if (a->pValue)
            memcpy(a->pValue, table[i].value.p, table[i].value.n);
        a->ulValueLen = table[i].value.n;
        return CKR_OK;
    }
    return CKR_ATTRIBUTE_TYPE_INVALID;
}

CK_RV p11_derived_attributes(CK_OBJECT_HANDLE handle, CK_ATTRIBUTE *attributes, CK_ULONG n)
{
    P11_REQUIRE(attributes || n == 0, CKR_ARGUMENTS_BAD);
    p11_lock();
    const struct derived *d = *find(handle);
    CK_RV result = d ? CKR_OK : CKR_OBJECT_HANDLE_INVALID;
    for (CK_ULONG i = 0; d && i < n; i++) {
        const CK_RV rv = get_attribute(&attributes[i], d);
        result = rv == CKR_OK ? result : rv;
    }
    p11_unlock();
    return result;
}

/* ---- Deriving -------------------------------------------------------------------------------- */

/* The peer's point is bare, or in an OCTET STRING as in CKA_EC_POINT. */
static CK_RV read_peer(struct pl_span *out, const CK_MECHANISM *m, size_t point_n)
{
    CK_ECDH1_DERIVE_PARAMS p;
    P11_REQUIRE(m->pParameter && m->ulParameterLen == sizeof(p), CKR_MECHANISM_PARAM_INVALID);
    memcpy(&p, m->pParameter, sizeof(p));
    if (p.kdf != CKD_NULL || p.ulSharedDataLen || !p.pPublicData)
        return p11_refuse(CKR_MECHANISM_PARAM_INVALID, "ECDH takes a public key and CKD_NULL");
    struct pl_rd r = pl_rd(pl_span(p.pPublicData, p.ulPublicDataLen));
    *out = p.ulPublicDataLen == point_n ? pl_rd_bytes(&r, point_n) : pl_der(&r, PL_DER_OCTETS);
    P11_REQUIRE(pl_rd_end(&r) == PL_OK && out->n == point_n, CKR_MECHANISM_PARAM_INVALID);
    return CKR_OK;
}

static CK_RV read_number(CK_ULONG *value, struct p11_template t, CK_ATTRIBUTE_TYPE type)
{
    const struct pl_span given = p11_template_get(t, type);
    P11_REQUIRE(given.n == 0 || given.n == sizeof(*value), CKR_ATTRIBUTE_VALUE_INVALID);
    if (given.n)
        memcpy(value, given.p, given.n);
    return CKR_OK;
}

static CK_RV read_template(struct derived *d, struct p11_template t, size_t secret_n)
{
    P11_TRY(p11_template_check(t));
    if (p11_template_is_true(t, CKA_TOKEN) || p11_template_is_true(t, CKA_SENSITIVE) ||
        !p11_template_allows(t, CKA_CLASS, CKO_SECRET_KEY))
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT,
                          "a shared secret is a session object, and not sensitive");
    P11_TRY(read_number(&d->key_type, t, CKA_KEY_TYPE));
    P11_TRY(read_number(&d->n, t, CKA_VALUE_LEN));
    P11_REQUIRE(d->n <= secret_n, CKR_KEY_SIZE_RANGE);
    d->n = d->n ? d->n : secret_n;
    return CKR_OK;
}

/* A shorter value is the end of the secret. */
static CK_RV store(CK_OBJECT_HANDLE *out, const struct derived *model, struct pl_span secret)
{
    P11_REQUIRE(secret.n >= model->n && model->n <= SECRET_MAX, CKR_DEVICE_ERROR);
    struct derived *d = malloc(sizeof(*d));
    P11_REQUIRE(d, CKR_HOST_MEMORY);
    *d = *model;
    memcpy(d->value, secret.p + secret.n - d->n, d->n);
    p11_lock();
    *out = d->handle = DERIVED_BIT | ++derived_count;
    d->next = secrets;
    secrets = d;
    p11_unlock();
    return CKR_OK;
}

CK_RV C_DeriveKey(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key_handle,
                  CK_ATTRIBUTE *attributes, CK_ULONG n, CK_OBJECT_HANDLE *out)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct derived model = {.session = handle, .key_type = CKK_GENERIC_SECRET};
    struct pl_agent_request request = {.op = PL_AGENT_AGREE};
    const struct p11_mechanism *m = NULL;
    P11_SESSION(s, handle);
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    P11_TRY(p11_mechanism_find(&m, s->slot, mechanism, CKF_DERIVE));
    const struct p11_object *o = p11_object_get(s, key_handle);
    P11_REQUIRE(o && o->kind != CKO_CERTIFICATE, CKR_KEY_HANDLE_INVALID);
    P11_REQUIRE(o->kind == CKO_PRIVATE_KEY && p11_mechanism_takes(m, o->key.type),
                CKR_KEY_FUNCTION_NOT_PERMITTED);
    P11_TRY(read_template(&model, (struct p11_template){attributes, n},
                          pl_type_row_of_agent(o->key.type)->raw_max));
    P11_TRY(read_peer(&request.data, mechanism, o->key.public_key.n));
    request.name = o->key.name;
    request.version = o->key.version;
    request.extra = o->key.public_key;
    const CK_RV rv = p11_call(&reply, &request);
    P11_TRY(rv == CKR_DATA_INVALID ? CKR_MECHANISM_PARAM_INVALID : rv);
    return store(out, &model, reply.response.data);
}
