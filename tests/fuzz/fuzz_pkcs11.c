/* The PKCS#11 module between an application and an agent. The input has parts with a line `--`
 * between them. The first is the application's calls, each of them
 *
 *     u8 function, u8 slot, u8 object, u8 index of a mechanism, bytes parameter, bytes data,
 *     u8 number of attributes, and for each: be16 type, bytes value
 *
 * where `bytes` has a be16 length, and a type's highest bit stands for CKF_ARRAY_ATTRIBUTE. Each
 * further part is a response of the agent: its status and its data, or 0xff and a whole frame.
 *
 * The handle of a session object does not fit a byte, so the object 0xff is the last one made. */
#include "fuzz.h"

#include "integrations/pkcs11/internal.h"

#include <sys/socket.h>

enum { CALLS_MAX = 12, ATTRIBUTES_MAX = 8, FOUND_MAX = 4, RAW_FRAME = 0xff, LAST_MADE = 0xff };

/* ---- The agent ------------------------------------------------------------------------------- */

static struct pl_span responses;
static struct pl_wr frame;
static struct pl_rd unread;

FUZZ_DOUBLE(int, connect, (int fd, const struct sockaddr *address, socklen_t size))
{
    (void)fd, (void)address, (void)size;
    return 0;
}

FUZZ_DOUBLE(ssize_t, send, (int fd, const void *request, size_t n, int flags))
{
    struct pl_rd r = pl_rd(fuzz_until(&responses, PL_LIT("\n--\n")));
    const uint8_t status = pl_rd_u8(&r);
    const struct pl_span data = pl_rd_bytes(&r, pl_rd_left(&r));
    (void)fd, (void)request, (void)flags;
    frame.n = 0;
    if (status == RAW_FRAME || r.bad)
        pl_wr_bytes(&frame, data);
    else
        pl_agent_response_write(&frame, &(struct pl_agent_response){status, 1, data});
    unread = pl_rd(pl_wr_span(&frame));
    return (ssize_t)n;
}

FUZZ_DOUBLE(ssize_t, recv, (int fd, void *out, size_t room, int flags))
{
    const size_t n = room < pl_rd_left(&unread) ? room : pl_rd_left(&unread);
    (void)fd, (void)flags;
    pl_rd_copy(&unread, out, n);
    return (ssize_t)n;
}

/* ---- The application ------------------------------------------------------------------------- */

static CK_OBJECT_HANDLE last_made;

/* Every buffer is an allocation of its exact size. */
struct call {
    CK_SESSION_HANDLE session;
    CK_OBJECT_HANDLE object;
    CK_MECHANISM mechanism;
    CK_ATTRIBUTE parameter, data, attribute[ATTRIBUTES_MAX];
    CK_ULONG attributes;
    union {
        CK_GCM_PARAMS gcm;
        CK_ECDH1_DERIVE_PARAMS ecdh;
        CK_RSA_PKCS_OAEP_PARAMS oaep;
    } pointers;
};

static CK_ATTRIBUTE read_bytes(struct pl_rd *r, CK_ATTRIBUTE_TYPE type)
{
    const struct pl_span bytes = pl_rd_bytes(r, pl_rd_be16(r));
    void *copy = bytes.n ? malloc(bytes.n) : NULL;
    return (CK_ATTRIBUTE){type, copy ? memcpy(copy, bytes.p, bytes.n) : NULL, copy ? bytes.n : 0};
}

static CK_ATTRIBUTE read_attribute(struct pl_rd *r)
{
    constexpr CK_ATTRIBUTE_TYPE array = 0x8000;
    const CK_ATTRIBUTE_TYPE type = pl_rd_be16(r);
    return read_bytes(r, type & array ? (type & ~array) | CKF_ARRAY_ATTRIBUTE : type);
}

/* A parameter that holds pointers gets the input's bytes as what they point to. */
static void set_mechanism(struct call *c, size_t index)
{
    CK_BYTE *p = c->parameter.pValue;
    const CK_ULONG n = c->parameter.ulValueLen;
    const struct p11_mechanism *m = p11_mechanisms;
    for (; index && m[1].flags; index--)
        m++;
    c->mechanism = (CK_MECHANISM){m->type, &c->pointers, 0};
    if (m->type == CKM_AES_GCM) {
        c->pointers.gcm = (CK_GCM_PARAMS){p, n, 8 * n, p, n, 128};
        c->mechanism.ulParameterLen = sizeof(c->pointers.gcm);
    } else if (m->type == CKM_ECDH1_DERIVE) {
        c->pointers.ecdh = (CK_ECDH1_DERIVE_PARAMS){CKD_NULL, 0, NULL, n, p};
        c->mechanism.ulParameterLen = sizeof(c->pointers.ecdh);
    } else if (m->type == CKM_RSA_PKCS_OAEP) {
        c->pointers.oaep =
            (CK_RSA_PKCS_OAEP_PARAMS){CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, p, n};
        c->mechanism.ulParameterLen = sizeof(c->pointers.oaep);
    } else {
        c->mechanism = (CK_MECHANISM){m->type, p, n};
    }
}

/* Each attribute has the length that was announced, and fits no shorter buffer. */
static void show(const struct call *c, CK_OBJECT_HANDLE object)
{
    static const CK_ATTRIBUTE_TYPE types[] = {CKA_CLASS,
                                              CKA_LABEL,
                                              CKA_ID,
                                              CKA_KEY_TYPE,
                                              CKA_ALLOWED_MECHANISMS,
                                              CKA_SIGN,
                                              CKA_VALUE,
                                              CKA_VALUE_LEN,
                                              CKA_EC_PARAMS,
                                              CKA_PUBLIC_KEY_INFO,
                                              CKA_EC_POINT,
                                              CKA_MODULUS,
                                              CKA_SUBJECT,
                                              CKA_MODULUS_BITS,
                                              CKA_PUBLIC_EXPONENT,
                                              CKA_ISSUER,
                                              CKA_SERIAL_NUMBER,
                                              P11_PARAMETER_SET,
                                              CKA_CERTIFICATE_TYPE};
    for (size_t i = 0; i < P11_COUNT(types); i++) {
        CK_ATTRIBUTE a = {.type = types[i]};
        if (C_GetAttributeValue(c->session, object, &a, 1) != CKR_OK || a.ulValueLen == 0)
            continue;
        const CK_ULONG n = a.ulValueLen;
        FUZZ_CHECK((a.pValue = malloc(n)));
        FUZZ_CHECK(C_GetAttributeValue(c->session, object, &a, 1) == CKR_OK && a.ulValueLen == n);
        a.ulValueLen--;
        FUZZ_CHECK(C_GetAttributeValue(c->session, object, &a, 1) == CKR_BUFFER_TOO_SMALL);
        free(a.pValue);
    }
}

static void find(struct call *c)
{
    CK_OBJECT_HANDLE found[FOUND_MAX];
    CK_ULONG n = 0;
    if (C_FindObjectsInit(c->session, c->attribute, c->attributes) != CKR_OK)
        return;
    FUZZ_CHECK(C_FindObjects(c->session, found, FOUND_MAX, &n) == CKR_OK);
    FUZZ_CHECK(C_FindObjectsFinal(c->session) == CKR_OK);
    for (CK_ULONG i = 0; i < n; i++)
        show(c, found[i]);
}

static void produce(struct call *c, CK_C_SignInit start, CK_C_Sign finish)
{
    CK_ULONG n = 0;
    if (start(c->session, &c->mechanism, c->object) != CKR_OK ||
        finish(c->session, c->data.pValue, c->data.ulValueLen, NULL, &n) != CKR_OK)
        return;
    const CK_ULONG room = n;
    CK_BYTE *out = malloc(room ? room : 1);
    FUZZ_CHECK(out);
    FUZZ_CHECK(finish(c->session, c->data.pValue, c->data.ulValueLen, out, &n) != CKR_OK ||
               n <= room);
    free(out);
}

/* Returns the object that the call has made or changed, if any. */
static CK_OBJECT_HANDLE change(struct call *c, uint8_t function)
{
    CK_ATTRIBUTE *t = c->attribute;
    const CK_ULONG n = c->attributes;
    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE, other = CK_INVALID_HANDLE;
    if (function == 'c')
        C_CreateObject(c->session, t, n, &made);
    if (function == 'g')
        C_GenerateKey(c->session, &c->mechanism, t, n, &made);
    if (function == 'p')
        C_GenerateKeyPair(c->session, &c->mechanism, t, n, t, n, &made, &other);
    if (function == 'a')
        C_DeriveKey(c->session, &c->mechanism, c->object, t, n, &made);
    if (function == 'y')
        C_CopyObject(c->session, c->object, t, n, &made);
    if (function == 'x')
        C_DestroyObject(c->session, c->object);
    if (made != CK_INVALID_HANDLE)
        last_made = other != CK_INVALID_HANDLE ? other : made;
    if (function == 't' && C_SetAttributeValue(c->session, c->object, t, n) == CKR_OK)
        made = c->object;
    return made;
}

static void perform(struct call *c, uint8_t function)
{
    if (function == 'f')
        find(c);
    else if (function == 's')
        produce(c, C_SignInit, C_Sign);
    else if (function == 'e')
        produce(c, C_EncryptInit, C_Encrypt);
    else if (function == 'd')
        produce(c, C_DecryptInit, C_Decrypt);
    else if (function != 'v')
        show(c, change(c, function));
    else if (C_VerifyInit(c->session, &c->mechanism, c->object) == CKR_OK)
        C_Verify(c->session, c->data.pValue, c->data.ulValueLen, c->data.pValue,
                 c->data.ulValueLen);
}

static void read_call(struct pl_rd *r, const CK_SESSION_HANDLE sessions[static P11_SLOTS])
{
    struct call c = {0};
    const uint8_t function = pl_rd_u8(r);
    c.session = sessions[pl_rd_u8(r) % P11_SLOTS];
    const uint8_t object = pl_rd_u8(r);
    c.object = object == LAST_MADE ? last_made : object;
    const uint8_t mechanism = pl_rd_u8(r);
    c.parameter = read_bytes(r, 0);
    c.data = read_bytes(r, 0);
    c.attributes = pl_rd_u8(r) % (ATTRIBUTES_MAX + 1);
    for (CK_ULONG i = 0; i < c.attributes; i++)
        c.attribute[i] = read_attribute(r);
    set_mechanism(&c, mechanism);
    perform(&c, function);
    for (CK_ULONG i = 0; i < c.attributes; i++)
        free(c.attribute[i].pValue);
    free(c.parameter.pValue);
    free(c.data.pValue);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    CK_SESSION_HANDLE sessions[P11_SLOTS];
    responses = pl_span(data, size);
    struct pl_rd calls = pl_rd(fuzz_until(&responses, PL_LIT("\n--\n")));
    last_made = CK_INVALID_HANDLE;
    frame = pl_wr_heap(PL_AGENT_RESPONSE_MAX);
    FUZZ_CHECK(C_Initialize(NULL) == CKR_OK);
    for (CK_SLOT_ID slot = 0; slot < P11_SLOTS; slot++)
        FUZZ_CHECK(C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
                                 &sessions[slot]) == CKR_OK);
    for (size_t i = 0; i < CALLS_MAX && pl_rd_left(&calls); i++)
        read_call(&calls, sessions);
    FUZZ_CHECK(C_Finalize(NULL) == CKR_OK);
    pl_wr_free(&frame);
    return 0;
}
