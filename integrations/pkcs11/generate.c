/* Key generation, and the import of secret keys. A key's type decides its uses, so the usage
 * attributes of a template, which tools set generously by default, are ignored. */
#include "base/enc.h"
#include "integrations/pkcs11/internal.h"

#include <string.h>

enum { SECRET_BYTES = 32, NAMING_ID_MAX = 24, IMPORTED_MAX = 256 };

/* The templates of the private and the public key; for a secret key, the second is empty. */
struct templates {
    struct p11_template main, public_key;
    struct pl_span imported; /* the value of a secret key that is not generated */
};

static struct pl_span either(const struct templates *t, CK_ATTRIBUTE_TYPE type)
{
    const struct pl_span given = p11_template_get(t->main, type);
    return given.n ? given : p11_template_get(t->public_key, type);
}

static CK_RV check(const struct p11_mechanism **out, const struct p11_session *s,
                   const CK_MECHANISM *mechanism, CK_FLAGS use, const struct templates *t)
{
    P11_TRY(p11_mechanism_find(out, s->slot, mechanism, use));
    P11_REQUIRE(mechanism->ulParameterLen == 0, CKR_MECHANISM_PARAM_INVALID);
    P11_TRY(p11_template_check(t->main));
    P11_TRY(p11_template_check(t->public_key));
    if (!p11_template_is_true(t->main, CKA_TOKEN))
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT,
                          "there are no session keys; set CKA_TOKEN, in Java with the line "
                          "attributes(generate,*,*) = { CKA_TOKEN = true }");
    P11_REQUIRE(s->flags & CKF_RW_SESSION, CKR_SESSION_READ_ONLY);
    return CKR_OK;
}

/* The key borrows from the reply. Without a label, it is named after its id, or else by
 * the agent. */
static CK_RV create(struct pl_agent_key *out, struct p11_reply *reply, uint8_t type,
                    const struct templates *t)
{
    char name[sizeof("id-") + 2 * NAMING_ID_MAX] = "id-";
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 + IMPORTED_MAX);
    pl_wr_u8(&data, type);
    pl_wr_bytes(&data, t->imported);
    P11_REQUIRE(!data.bad, CKR_ATTRIBUTE_VALUE_INVALID);
    struct pl_agent_request request = {.op = PL_AGENT_CREATE,
                                       .flags = PL_AGENT_DETAILED,
                                       .name = either(t, CKA_LABEL),
                                       .data = pl_wr_span(&data),
                                       .extra = either(t, CKA_ID)};
    if (p11_template_is_true(t->main, CKA_EXTRACTABLE))
        request.flags |= PL_AGENT_EXPORTABLE;
    if (request.name.n == 0 && request.extra.n > 0 && request.extra.n <= NAMING_ID_MAX) {
        pl_hex(name + strlen(name), request.extra);
        request.name = pl_span_str(name);
    }
    P11_REQUIRE(request.name.n <= PL_AGENT_NAME_MAX && request.extra.n <= PL_AGENT_ID_MAX,
                CKR_ATTRIBUTE_VALUE_INVALID);
    const CK_RV rv = p11_call(reply, &request);
    P11_TRY(rv == CKR_DATA_INVALID ? CKR_ATTRIBUTE_VALUE_INVALID : rv);
    struct pl_rd r = pl_rd(reply->response.data);
    return pl_agent_key_read(out, &r) && out->type == type ? CKR_OK : CKR_DEVICE_ERROR;
}

static bool describes(struct p11_template t, CK_OBJECT_CLASS kind, unsigned type)
{
    const bool key_type =
        p11_template_allows(t, CKA_KEY_TYPE, p11_key_type_of(type)) ||
        (type == PL_AGENT_HMAC_SHA256 && p11_template_allows(t, CKA_KEY_TYPE, CKK_SHA256_HMAC));
    return key_type && p11_template_allows(t, CKA_CLASS, kind);
}

static uint8_t secret_type(bool aes)
{
    if (aes && p11_iv_setting() == P11_IV_CALLER)
        return pl_type_row(PL_KEY_AES256_GCM_CALLER_IV)->agent;
    return aes ? PL_AGENT_AES256_GCM : PL_AGENT_HMAC_SHA256;
}

/* keytool generates a secret key in Java, unless it is told the provider, and stores it this way.
 */
CK_RV p11_secret_import(CK_OBJECT_HANDLE *out, CK_SLOT_ID slot, struct p11_template given)
{
    const struct templates t = {.main = given, .imported = p11_template_get(given, CKA_VALUE)};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct p11_object object = {.kind = CKO_SECRET_KEY};
    const uint8_t type = secret_type(p11_template_allows(given, CKA_KEY_TYPE, CKK_AES));
    P11_REQUIRE(t.imported.n && p11_template_get(given, CKA_KEY_TYPE).n, CKR_TEMPLATE_INCOMPLETE);
    if (slot != P11_SLOT_MAIN || !describes(given, CKO_SECRET_KEY, type))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID,
                          "the secret keys are AES-256 and HMAC keys, on the first token");
    P11_TRY(create(&object.key, &reply, type, &t));
    return p11_object_add(out, &object);
}

CK_RV C_GenerateKey(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_ATTRIBUTE *attributes,
                    CK_ULONG n, CK_OBJECT_HANDLE *out)
{
    const struct templates t = {.main = {attributes, n}};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct p11_object object = {.kind = CKO_SECRET_KEY};
    const struct p11_mechanism *m = NULL;
    P11_SESSION(s, handle);
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    P11_TRY(check(&m, s, mechanism, CKF_GENERATE, &t));
    const uint8_t type = secret_type(m->key_type == CKK_AES);
    P11_REQUIRE(describes(t.main, CKO_SECRET_KEY, type), CKR_TEMPLATE_INCONSISTENT);
    if (!p11_template_allows(t.main, CKA_VALUE_LEN, SECRET_BYTES))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "secret keys have %d bytes", SECRET_BYTES);
    P11_TRY(create(&object.key, &reply, type, &t));
    return p11_object_add(out, &object);
}

static CK_RV choose_curve(unsigned *out, const struct p11_mechanism *m, const struct templates *t)
{
    const struct pl_span curve = either(t, CKA_EC_PARAMS);
    /* Tools ask for both uses by default, and then mean a signing key. */
    const bool agrees = m->key_type == P11_MONTGOMERY ||
                        (m->key_type == CKK_EC && p11_template_is_true(t->main, CKA_DERIVE) &&
                         !p11_template_is_true(t->main, CKA_SIGN));
    P11_REQUIRE(curve.n, CKR_TEMPLATE_INCOMPLETE);
    for (*out = 1; *out <= p11_newest_type(); ++*out)
        if (p11_mechanism_takes(m, *out) && p11_names_curve(curve, pl_type_row_of_agent(*out)) &&
            pl_type_has(pl_type_row_of_agent(*out), PL_OP_AGREE) == agrees)
            return CKR_OK;
    return p11_refuse(CKR_CURVE_NOT_SUPPORTED, "the curves are listed in pleiad-pkcs11(7)");
}

static CK_RV choose_modulus(unsigned *out, const struct p11_mechanism *m, const struct templates *t)
{
    struct pl_span exponent = either(t, CKA_PUBLIC_EXPONENT);
    P11_REQUIRE(either(t, CKA_MODULUS_BITS).n, CKR_TEMPLATE_INCOMPLETE);
    while (exponent.n > 1 && exponent.p[0] == 0)
        exponent = pl_span_sub(exponent, 1, exponent.n - 1);
    if (exponent.n && !pl_span_eq(exponent, PL_LIT("\x01\x00\x01")))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "the public exponent is 65537");
    for (*out = 1; *out <= p11_newest_type(); ++*out) {
        const CK_ULONG bits = 8 * pl_type_row_of_agent(*out)->signature_n;
        if (p11_mechanism_takes(m, *out) &&
            pl_span_eq(either(t, CKA_MODULUS_BITS), pl_span(&bits, sizeof(bits))))
            return CKR_OK;
    }
    return p11_refuse(CKR_KEY_SIZE_RANGE, "RSA keys have 2048, 3072 or 4096 bits");
}

static CK_RV choose_type(unsigned *out, const struct p11_mechanism *m, const struct templates *t)
{
    const CK_ULONG set = P11_ML_DSA_65;
    if (m->key_type != P11_ML_DSA_KEY)
        return (m->key_type == CKK_RSA ? choose_modulus : choose_curve)(out, m, t);
    P11_REQUIRE(either(t, P11_PARAMETER_SET).n, CKR_TEMPLATE_INCOMPLETE);
    if (!pl_span_eq(either(t, P11_PARAMETER_SET), pl_span(&set, sizeof(set))))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "the parameter set is CKP_ML_DSA_65");
    *out = pl_type_row(PL_KEY_ML_DSA_65)->agent;
    return CKR_OK;
}

CK_RV C_GenerateKeyPair(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism,
                        CK_ATTRIBUTE *public_attributes, CK_ULONG public_n,
                        CK_ATTRIBUTE *private_attributes, CK_ULONG private_n,
                        CK_OBJECT_HANDLE *out_public, CK_OBJECT_HANDLE *out_private)
{
    const struct templates t = {.main = {private_attributes, private_n},
                                .public_key = {public_attributes, public_n}};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    const struct p11_mechanism *m = NULL;
    struct pl_agent_key key = {0};
    unsigned type = 0;
    P11_SESSION(s, handle);
    P11_REQUIRE(out_public && out_private, CKR_ARGUMENTS_BAD);
    P11_TRY(check(&m, s, mechanism, CKF_GENERATE_KEY_PAIR, &t));
    P11_TRY(choose_type(&type, m, &t));
    P11_REQUIRE(describes(t.main, CKO_PRIVATE_KEY, type) &&
                    describes(t.public_key, CKO_PUBLIC_KEY, type),
                CKR_TEMPLATE_INCONSISTENT);
    P11_TRY(create(&key, &reply, (uint8_t)type, &t));
    P11_TRY(p11_object_add(out_public, &(struct p11_object){CKO_PUBLIC_KEY, .key = key}));
    return p11_object_add(out_private, &(struct p11_object){CKO_PRIVATE_KEY, .key = key});
}
