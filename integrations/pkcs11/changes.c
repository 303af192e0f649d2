/* Changing, copying and destroying objects. Only a label and an id can change. */
#include "integrations/pkcs11/internal.h"

enum { EXTRA_BYTES = 8 + PL_AGENT_ID_MAX + PL_AGENT_NAME_MAX };

static CK_RV call_on(struct p11_reply *reply, uint8_t op, const struct pl_agent_key *key,
                     struct pl_span data)
{
    uint8_t extra[EXTRA_BYTES];
    struct pl_wr w = pl_wr_fixed(extra, sizeof(extra));
    pl_wr_vec(&w, key->identity);
    pl_wr_vec(&w, key->label);
    const CK_RV rv =
        p11_call(reply, &(struct pl_agent_request){
                            .op = op, .name = key->name, .data = data, .extra = pl_wr_span(&w)});
    if (rv == CKR_KEY_HANDLE_INVALID)
        return CKR_OBJECT_HANDLE_INVALID;
    return rv == CKR_DATA_INVALID ? CKR_ATTRIBUTE_VALUE_INVALID : rv;
}

/* The handle keeps the version that it was found with. */
CK_RV p11_key_set(struct pl_agent_key *key, struct p11_reply *reply,
                  enum pl_agent_attribute attribute, struct pl_span value)
{
    uint8_t data[1 + PL_AGENT_ID_MAX];
    struct pl_wr w = pl_wr_fixed(data, sizeof(data));
    const bool relabels = attribute == PL_AGENT_SET_LABEL || attribute == PL_AGENT_ADD_LABEL;
    const struct pl_span label = relabels ? value : key->label;
    struct pl_agent_key changed = {0};
    pl_wr_u8(&w, (uint8_t)attribute);
    pl_wr_bytes(&w, value);
    P11_REQUIRE(!w.bad, CKR_ATTRIBUTE_VALUE_INVALID);
    P11_TRY(call_on(reply, PL_AGENT_SET, key, pl_wr_span(&w)));
    struct pl_rd r = pl_rd(reply->response.data);
    while (pl_agent_key_read(&changed, &r) && !pl_span_eq(changed.label, label))
        continue;
    P11_REQUIRE(!r.bad && changed.name.n, CKR_DEVICE_ERROR);
    key->id = changed.id;
    key->label = changed.label;
    key->certificate_label = changed.certificate_label;
    return CKR_OK;
}

static CK_RV check_writable(const struct p11_session *s, const struct p11_object *o)
{
    P11_REQUIRE(o, CKR_OBJECT_HANDLE_INVALID);
    P11_REQUIRE(s->flags & CKF_RW_SESSION, CKR_SESSION_READ_ONLY);
    return CKR_OK;
}

/* The new values in a template; NULL for those that stay. */
struct new_values {
    const CK_ATTRIBUTE *label, *id;
};

static struct pl_span value_in(const CK_ATTRIBUTE *a) { return pl_span(a->pValue, a->ulValueLen); }

/* Any attribute may be given with the value that it has already. */
static CK_RV read_changes(struct new_values *out, struct p11_template t, const struct p11_object *o)
{
    P11_TRY(p11_template_check(t));
    for (const CK_ATTRIBUTE *a = t.at; t.n > 0; a++, t.n--) {
        if (p11_template_matches((struct p11_template){a, 1}, o))
            continue;
        P11_REQUIRE(p11_object_has(o, a->type), CKR_ATTRIBUTE_TYPE_INVALID);
        if (a->type == CKA_LABEL && o->position == 0)
            out->label = a;
        else if (a->type == CKA_ID && o->position == 0)
            out->id = a;
        else
            return p11_refuse(CKR_ATTRIBUTE_READ_ONLY, "attribute 0x%lx cannot change", a->type);
    }
    return CKR_OK;
}

CK_RV C_SetAttributeValue(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle,
                          CK_ATTRIBUTE *attributes, CK_ULONG n)
{
    struct p11_reply first PL_CLEANUP(p11_reply_free) = {0},
                           second PL_CLEANUP(p11_reply_free) = {0};
    struct new_values values = {0};
    P11_SESSION(s, handle);
    const struct p11_object *o = p11_object_get(s, object_handle);
    P11_TRY(check_writable(s, o));
    P11_TRY(read_changes(&values, (struct p11_template){attributes, n}, o));
    struct p11_object changed = {o->kind, o->key, o->certificate, .position = o->position};
    if (values.label) {
        const bool certificate = o->kind == CKO_CERTIFICATE;
        P11_TRY(p11_key_set(&changed.key, &first,
                            certificate ? PL_AGENT_SET_CERTIFICATE_LABEL : PL_AGENT_SET_LABEL,
                            value_in(values.label)));
        P11_TRY(p11_object_replace(object_handle, &changed));
    }
    if (!values.id)
        return CKR_OK;
    P11_TRY(p11_key_set(&changed.key, &second, PL_AGENT_SET_ID, value_in(values.id)));
    return p11_object_replace(object_handle, &changed);
}

/* A copy is one more label of the same key. Java stores and renames secret keys by copying them. */
CK_RV C_CopyObject(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle,
                   CK_ATTRIBUTE *attributes, CK_ULONG n, CK_OBJECT_HANDLE *out)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct new_values values = {0};
    P11_SESSION(s, handle);
    const struct p11_object *o = p11_object_get(s, object_handle);
    P11_TRY(check_writable(s, o));
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    if (o->kind != CKO_SECRET_KEY)
        return p11_refuse(CKR_ACTION_PROHIBITED, "only secret keys can be copied");
    P11_TRY(read_changes(&values, (struct p11_template){attributes, n}, o));
    if (!values.label || values.id)
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT, "a copy needs a new label, and keeps the id");
    struct p11_object copy = {o->kind, .key = o->key};
    P11_TRY(p11_key_set(&copy.key, &reply, PL_AGENT_ADD_LABEL, value_in(values.label)));
    return p11_object_add(out, &copy);
}

/* A public key exists as long as its private key, so destroying it only invalidates the handle. */
CK_RV C_DestroyObject(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    P11_SESSION(s, handle);
    if (p11_is_derived(object_handle))
        return p11_derived_destroy(object_handle);
    struct p11_object *o = p11_object_get(s, object_handle);
    P11_TRY(check_writable(s, o));
    if (o->kind == CKO_CERTIFICATE)
        P11_TRY(p11_certificate_destroy(o));
    else if (o->kind != CKO_PUBLIC_KEY)
        P11_TRY(call_on(&reply, PL_AGENT_DELETE, &o->key, PL_LIT("")));
    o->destroyed = true;
    return CKR_OK;
}
