/* Key agreement (CKM_ECDH1_DERIVE). The result is a session object whose value can be read. */
#include "base/der.h"
#include "integrations/pkcs11/internal.h"

#include <string.h>

/* The peer's point is bare, or in an OCTET STRING as in CKA_EC_POINT. */
static CK_RV read_peer(struct pl_span *out, const CK_MECHANISM *m, size_t point_n)
{
    CK_ECDH1_DERIVE_PARAMS p;
    P11_TRY(p11_mechanism_parameter(&p, sizeof(p), m));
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

static CK_RV read_template(struct p11_object *o, struct p11_template t, size_t secret_n)
{
    struct p11_restrictions r = {0};
    CK_ULONG n = 0;
    P11_TRY(p11_template_check(t));
    P11_TRY(p11_restrictions_read(&r, t));
    const bool kept_in =
        p11_template_get(t, CKA_EXTRACTABLE).n && !p11_template_is_true(t, CKA_EXTRACTABLE);
    if (p11_template_is_true(t, CKA_TOKEN) || p11_template_is_true(t, CKA_SENSITIVE) || kept_in ||
        !p11_template_allows(t, CKA_CLASS, CKO_SECRET_KEY))
        return p11_refuse(
            CKR_TEMPLATE_INCONSISTENT,
            "a shared secret is a session object that is extractable and not sensitive");
    P11_TRY(read_number(&o->secret_type, t, CKA_KEY_TYPE));
    P11_TRY(read_number(&n, t, CKA_VALUE_LEN));
    P11_REQUIRE(n <= secret_n, CKR_KEY_SIZE_RANGE);
    o->secret.n = n ? n : secret_n;
    o->key = (struct pl_agent_key){.flags = PL_AGENT_KEY_EXPORTABLE | PL_AGENT_KEY_MANAGED,
                                   .id = p11_template_get(t, CKA_ID),
                                   .label = p11_template_get(t, CKA_LABEL),
                                   .restrictions = r.forbidden};
    return CKR_OK;
}

CK_RV C_DeriveKey(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key_handle,
                  CK_ATTRIBUTE *attributes, CK_ULONG n, CK_OBJECT_HANDLE *out)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct p11_object model = {CKO_SECRET_KEY, .session = handle,
                               .secret_type = CKK_GENERIC_SECRET};
    struct pl_agent_request request = {.op = PL_AGENT_AGREE};
    const struct p11_mechanism *m = NULL;
    P11_SESSION(s, handle);
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    P11_TRY(p11_mechanism_find(&m, s->slot, mechanism, CKF_DERIVE));
    const struct p11_object *o = p11_object_get(s, key_handle);
    P11_REQUIRE(o && o->kind != CKO_CERTIFICATE, CKR_KEY_HANDLE_INVALID);
    if (o->kind != CKO_PRIVATE_KEY || !p11_key_takes(&o->key, m))
        return p11_refuse(CKR_KEY_FUNCTION_NOT_PERMITTED,
                          "a key in a vault either signs or derives; for ECDH, generate one with "
                          "CKA_DERIVE and without CKA_SIGN");
    P11_TRY(p11_key_check_use(&o->key, m, CKF_DERIVE));
    P11_TRY(read_template(&model, (struct p11_template){attributes, n},
                          pl_type_row_of_agent(o->key.type)->raw_max));
    P11_TRY(read_peer(&request.data, mechanism, o->key.public_key.n));
    request.version = o->key.version;
    request.extra = o->key.public_key;
    const CK_RV rv = p11_call_with(&reply, &o->key, request);
    P11_TRY(rv == CKR_DATA_INVALID ? CKR_MECHANISM_PARAM_INVALID : rv);
    const struct pl_span secret = reply.response.data;
    P11_REQUIRE(secret.n >= model.secret.n, CKR_DEVICE_ERROR);
    /* A shorter value is the end of the secret. */
    model.secret = pl_span_sub(secret, secret.n - model.secret.n, model.secret.n);
    model.slot = s->slot;
    return p11_object_add(out, &model);
}
