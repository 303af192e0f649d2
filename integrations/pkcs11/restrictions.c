/* The attributes that restrict an object. Each is either enforced or refused. An attribute that
 * asks for more than a key's type can do is not refused, because tools set those by default; the
 * key then reports it as false. */
#include "integrations/pkcs11/internal.h"

#include <string.h>

/* The booleans that restrict when they are false. */
static const struct permission {
    CK_ATTRIBUTE_TYPE type;
    uint8_t restriction;
    CK_FLAGS use;
} permissions[] = {
    {CKA_SIGN, PL_AGENT_NO_SIGN, CKF_SIGN},
    {CKA_VERIFY, PL_AGENT_NO_VERIFY, CKF_VERIFY | CKF_VERIFY_RECOVER},
    {CKA_ENCRYPT, PL_AGENT_NO_ENCRYPT, CKF_ENCRYPT},
    {CKA_DECRYPT, PL_AGENT_NO_DECRYPT, CKF_DECRYPT},
    {CKA_DERIVE, PL_AGENT_NO_DERIVE, CKF_DERIVE},
    {CKA_MODIFIABLE, PL_AGENT_NO_MODIFY, 0},
    {CKA_COPYABLE, PL_AGENT_NO_COPY, 0},
    {CKA_DESTROYABLE, PL_AGENT_NO_DESTROY, 0},
};

/* These must be false or empty. */
static const struct {
    CK_ATTRIBUTE_TYPE type;
    CK_RV rv;
    const char *why;
} refused[] = {
    {CKA_ALWAYS_AUTHENTICATE, CKR_ATTRIBUTE_VALUE_INVALID,
     "CKA_ALWAYS_AUTHENTICATE cannot be enforced, because there is no PIN; require approvals in "
     "the key's policy instead"},
    {CKA_WRAP_WITH_TRUSTED, CKR_ATTRIBUTE_VALUE_INVALID,
     "CKA_WRAP_WITH_TRUSTED cannot be enforced; set CKA_EXTRACTABLE to false instead"},
    {CKA_START_DATE, CKR_ATTRIBUTE_VALUE_INVALID,
     "CKA_START_DATE cannot be enforced; give the key's policy a condition on the time instead"},
    {CKA_END_DATE, CKR_ATTRIBUTE_VALUE_INVALID,
     "CKA_END_DATE cannot be enforced; set lifecycle.expires in the key's policy instead"},
    {CKA_LOCAL, CKR_ATTRIBUTE_READ_ONLY, "only the token sets CKA_LOCAL"},
    {CKA_KEY_GEN_MECHANISM, CKR_ATTRIBUTE_READ_ONLY, "only the token sets CKA_KEY_GEN_MECHANISM"},
    {CKA_ALWAYS_SENSITIVE, CKR_ATTRIBUTE_READ_ONLY, "only the token sets CKA_ALWAYS_SENSITIVE"},
    {CKA_NEVER_EXTRACTABLE, CKR_ATTRIBUTE_READ_ONLY, "only the token sets CKA_NEVER_EXTRACTABLE"},
};

/* Attributes that no object has, and that restrict nothing that the token can do. */
static bool is_harmless(CK_ATTRIBUTE_TYPE type)
{
    static const CK_ATTRIBUTE_TYPE nss_database = 0xd5a0db00, nss_email = 0xce534352;
    const CK_ATTRIBUTE_TYPE types[] = {CKA_CHECK_VALUE,         P11_ENCAPSULATE, P11_DECAPSULATE,
                                       CKA_NAME_HASH_ALGORITHM, nss_database,    nss_email};
    for (size_t i = 0; i < P11_COUNT(types); i++)
        if (types[i] == type)
            return true;
    return false;
}

/* The two keys of a pair have one list. */
static CK_RV read_mechanisms(struct p11_restrictions *out, struct pl_span list)
{
    uint8_t numbers[sizeof(out->mechanisms)];
    struct pl_wr w = pl_wr_fixed(numbers, sizeof(numbers));
    CK_MECHANISM_TYPE type;
    P11_REQUIRE(list.n % sizeof(type) == 0, CKR_ATTRIBUTE_VALUE_INVALID);
    for (size_t at = 0; at < list.n; at += sizeof(type)) {
        memcpy(&type, list.p + at, sizeof(type));
        P11_REQUIRE(type == (uint32_t)type, CKR_ATTRIBUTE_VALUE_INVALID);
        pl_wr_be32(&w, (uint32_t)type);
    }
    if (w.bad || (out->mechanisms_n &&
                  !pl_span_eq(pl_wr_span(&w), pl_span(out->mechanisms, out->mechanisms_n))))
        return p11_refuse(
            CKR_ATTRIBUTE_VALUE_INVALID,
            "CKA_ALLOWED_MECHANISMS lists at most %d, the same for both keys of a pair",
            PL_AGENT_MECHANISMS_MAX);
    memcpy(out->mechanisms, numbers, w.n);
    out->mechanisms_n = w.n;
    return CKR_OK;
}

static CK_RV read_attribute(struct p11_restrictions *out, const CK_ATTRIBUTE *a)
{
    const struct pl_span value = pl_span(a->pValue, a->ulValueLen);
    if (!p11_attribute_is_known(a->type) && !is_harmless(a->type))
        return p11_refuse(CKR_ATTRIBUTE_TYPE_INVALID,
                          "attribute 0x%lx is unknown, and may be a restriction; leave it out",
                          a->type);
    for (size_t i = 0; i < P11_COUNT(refused); i++)
        if (refused[i].type == a->type && !pl_span_zero(value))
            return p11_refuse(refused[i].rv, "%s", refused[i].why);
    for (size_t i = 0; i < P11_COUNT(permissions); i++)
        if (permissions[i].type == a->type && pl_span_zero(value))
            out->forbidden |= permissions[i].restriction;
    return a->type == CKA_ALLOWED_MECHANISMS && value.n ? read_mechanisms(out, value) : CKR_OK;
}

CK_RV p11_restrictions_read(struct p11_restrictions *out, struct p11_template t)
{
    for (CK_ULONG i = 0; i < t.n; i++) {
        const CK_ATTRIBUTE *a = &t.at[i];
        if (!pl_span_eq(p11_template_get(t, a->type), pl_span(a->pValue, a->ulValueLen)))
            return p11_refuse(CKR_TEMPLATE_INCONSISTENT, "attribute 0x%lx has two values", a->type);
        P11_TRY(read_attribute(out, a));
    }
    return CKR_OK;
}

/* ---- Keys ------------------------------------------------------------------------------------ */

static const struct pl_type_row *twin_of(const struct pl_agent_key *key)
{
    const bool session = key->flags & PL_AGENT_KEY_SESSION;
    return pl_agent_agreeing_twin(pl_type_row_of_agent(session ? key->type : 0));
}

/* A threshold key has neither plain AES-GCM nor RSA encryption. */
CK_FLAGS p11_key_uses(const struct pl_agent_key *key)
{
    const struct pl_type_row *row = pl_type_row_of_agent(key->type);
    CK_FLAGS uses = 0;
    if (pl_type_has(row, PL_OP_SIGN) || pl_type_has(row, PL_OP_MAC))
        uses |= CKF_SIGN | CKF_VERIFY;
    if (row->family == PL_FAMILY_RSA)
        uses |= CKF_VERIFY_RECOVER;
    if (pl_type_has(row, PL_OP_WRAP) && !(key->flags & PL_AGENT_KEY_THRESHOLD))
        uses |= CKF_ENCRYPT | CKF_DECRYPT;
    if (pl_type_has(row, PL_OP_AGREE) || twin_of(key)->agent)
        uses |= CKF_DERIVE;
    for (size_t i = 0; i < P11_COUNT(permissions); i++)
        uses &= key->restrictions & permissions[i].restriction ? ~permissions[i].use : uses;
    return uses;
}

void p11_restrictions_apply(struct pl_agent_key *key, const struct p11_restrictions *r)
{
    const CK_FLAGS uses = p11_key_uses(key);
    const bool pair = pl_type_row_of_agent(key->type)->public_n > 0;
    key->restrictions |= r->forbidden;
    for (size_t i = 0; i < P11_COUNT(permissions); i++)
        if (permissions[i].use && !(uses & permissions[i].use))
            key->restrictions &= (uint8_t)~permissions[i].restriction;
    if (pair && !(key->flags & PL_AGENT_KEY_SESSION))
        key->restrictions &= (uint8_t)~PL_AGENT_NO_COPY;
    key->mechanisms = pl_span(r->mechanisms, r->mechanisms_n);
}

bool p11_key_takes(const struct pl_agent_key *key, const struct p11_mechanism *m)
{
    const unsigned twin = twin_of(key)->agent;
    return key->type &&
           (p11_mechanism_takes(m, key->type) || (twin && p11_mechanism_takes(m, twin)));
}

CK_RV p11_key_check_use(const struct pl_agent_key *key, const struct p11_mechanism *m, CK_FLAGS use)
{
    if (!pl_agent_key_lists(key, m->type))
        return p11_refuse(CKR_MECHANISM_INVALID,
                          "the key's CKA_ALLOWED_MECHANISMS lacks mechanism 0x%lx", m->type);
    if (p11_key_uses(key) & use)
        return CKR_OK;
    if ((key->flags & PL_AGENT_KEY_THRESHOLD) && (use & (CKF_ENCRYPT | CKF_DECRYPT)))
        return p11_refuse(CKR_KEY_FUNCTION_NOT_PERMITTED,
                          "a threshold key cannot encrypt or decrypt through PKCS#11; create a "
                          "whole key with --threshold 1");
    return p11_refuse(CKR_KEY_FUNCTION_NOT_PERMITTED,
                      "the key was created with an attribute that forbids this use");
}
