/* The attributes of objects, and templates. */
#include "base/der.h"
#include "integrations/pkcs11/internal.h"

#include <stdio.h>
#include <string.h>

enum {
    CERTIFICATE = P11_BIT(CKO_CERTIFICATE),
    PUBLIC = P11_BIT(CKO_PUBLIC_KEY),
    PRIVATE = P11_BIT(CKO_PRIVATE_KEY),
    SECRET = P11_BIT(CKO_SECRET_KEY),
    PAIR = PUBLIC | PRIVATE,
    HIDDEN = PRIVATE | SECRET,
    KEY = PAIR | SECRET,
    ANY = KEY | CERTIFICATE,
    SCRATCH_BYTES = PL_KEY_SPKI_MAX, /* of the longest value that is computed */
    SECRET_BYTES = 32,
};

/* ---- Curves ---------------------------------------------------------------------------------- */

bool p11_names_curve(struct pl_span parameters, const struct pl_type_row *row)
{
    const struct pl_span name = PL_LIT("\023\014edwards25519");
    const struct pl_span opensc_0_23 = PL_LIT("\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01");
    if (pl_span_eq(parameters, name) || pl_span_eq(parameters, opensc_0_23))
        return row->type == PL_KEY_ED25519;
    if (pl_span_eq(parameters, PL_LIT("\023\012curve25519")))
        return row->type == PL_KEY_X25519;
    return row->oid && pl_span_eq(parameters, pl_type_oid(row));
}

CK_KEY_TYPE p11_key_type_of(unsigned type)
{
    const struct pl_type_row *row = pl_type_row_of_agent(type);
    if (row->family == PL_FAMILY_NONE)
        return pl_type_has(row, PL_OP_WRAP) ? CKK_AES : CKK_GENERIC_SECRET;
    if (row->family == PL_FAMILY_RSA)
        return CKK_RSA;
    if (row->family == PL_FAMILY_EC)
        return CKK_EC;
    if (row->family == PL_FAMILY_ML_DSA)
        return P11_ML_DSA_KEY;
    return pl_type_has(row, PL_OP_AGREE) ? P11_MONTGOMERY : CKK_EC_EDWARDS;
}

/* ---- Values ---------------------------------------------------------------------------------- */

static struct pl_span number(struct pl_wr *w, CK_ULONG n)
{
    pl_wr_bytes(w, pl_span(&n, sizeof(n)));
    return pl_wr_span(w);
}

/* The certificates of a key's issuers are NAME/1, NAME/2 and so on. */
static struct pl_span issuer_label(struct pl_wr *w, const struct p11_object *o)
{
    char suffix[24];
    snprintf(suffix, sizeof(suffix), "/%zu", o->position);
    pl_wr_bytes(w, o->key.name);
    pl_wr_str(w, suffix);
    return pl_wr_span(w);
}

static struct pl_span label(struct pl_wr *w, const struct p11_object *o)
{
    return o->position ? issuer_label(w, o) : p11_object_label(o);
}

static struct pl_span id(struct pl_wr *w, const struct p11_object *o)
{
    if (o->position)
        return issuer_label(w, o);
    return o->key.id.n ? o->key.id : o->key.name;
}

static struct pl_span mechanisms(struct pl_wr *w, const struct p11_object *o)
{
    for (const struct p11_mechanism *m = p11_mechanisms; m->flags; m++)
        if (p11_key_takes(&o->key, m) && pl_agent_key_lists(&o->key, m->type) &&
            (m->flags & p11_key_uses(&o->key)))
            number(w, m->type);
    return pl_wr_span(w);
}

static CK_KEY_TYPE key_type(const struct p11_object *o)
{
    return o->secret.n ? o->secret_type : p11_key_type_of(o->key.type);
}

static CK_MECHANISM_TYPE generating_mechanism(const struct pl_agent_key *key)
{
    if (!(key->flags & PL_AGENT_KEY_GENERATED))
        return CK_UNAVAILABLE_INFORMATION;
    for (const struct p11_mechanism *m = p11_mechanisms; m->flags; m++)
        if ((m->flags & (CKF_GENERATE | CKF_GENERATE_KEY_PAIR)) &&
            m->key_type == p11_key_type_of(key->type))
            return m->type;
    return CK_UNAVAILABLE_INFORMATION;
}

enum source {
    NO,
    YES,
    IF_TOKEN,
    IF_SIGNS,
    IF_VERIFIES,
    IF_RECOVERS,
    IF_ENCRYPTS,
    IF_DECRYPTS,
    IF_AGREES,
    IF_SENSITIVE,
    IF_EXPORTABLE,
    IF_GENERATED,
    IF_NEVER_EXPORTABLE,
    IF_MODIFIABLE,
    IF_COPYABLE,
    IF_DESTROYABLE,
    FLAGS, /* the sources above are booleans */
    EMPTY = FLAGS,
    ZERO,
    CLASS,
    LABEL,
    ID,
    KEY_TYPE,
    MECHANISMS,
    GENERATOR,
    KEY_LENGTH,
    CURVE,
    POINT,
    MODULUS,
    MODULUS_BITS,
    EXPONENT,
    PARAMETER_SET,
    PUBLIC_VALUE,
    KEY_INFO,
    CONTENTS,
    SERIAL,
    ISSUER,
    SUBJECT,
    SHARED_SECRET,
    SENSITIVE,
    RSA_SECRET,
    SEED,
};

/* Only a key that a vault generated is local, and has always been sensitive. */
static const struct attribute {
    CK_ATTRIBUTE_TYPE type;
    unsigned classes;
    enum source source;
} table[] = {
    {CKA_CLASS, ANY, CLASS},
    {CKA_LABEL, ANY, LABEL},
    {CKA_ID, ANY, ID},
    {CKA_TOKEN, ANY, IF_TOKEN},
    {CKA_PRIVATE, HIDDEN, YES},
    {CKA_PRIVATE, PUBLIC | CERTIFICATE, NO},
    {CKA_MODIFIABLE, ANY, IF_MODIFIABLE},
    {CKA_COPYABLE, ANY, IF_COPYABLE},
    {CKA_DESTROYABLE, ANY, IF_DESTROYABLE},
    {CKA_TRUSTED, PUBLIC | SECRET | CERTIFICATE, NO},
    {CKA_START_DATE, ANY, EMPTY},
    {CKA_END_DATE, ANY, EMPTY},
    {CKA_KEY_TYPE, KEY, KEY_TYPE},
    {CKA_ALLOWED_MECHANISMS, KEY, MECHANISMS},
    {CKA_LOCAL, KEY, IF_GENERATED},
    {CKA_KEY_GEN_MECHANISM, KEY, GENERATOR},
    {CKA_DERIVE, KEY, IF_AGREES},
    {CKA_SIGN, HIDDEN, IF_SIGNS},
    {CKA_VERIFY, PUBLIC | SECRET, IF_VERIFIES},
    {CKA_ENCRYPT, PUBLIC | SECRET, IF_ENCRYPTS},
    {CKA_DECRYPT, HIDDEN, IF_DECRYPTS},
    {CKA_SIGN_RECOVER, PRIVATE, NO},
    {CKA_VERIFY_RECOVER, PUBLIC, IF_RECOVERS},
    {CKA_WRAP, PUBLIC | SECRET, NO},
    {CKA_UNWRAP, HIDDEN, NO},
    {CKA_WRAP_TEMPLATE, PUBLIC | SECRET, EMPTY},
    {CKA_UNWRAP_TEMPLATE, HIDDEN, EMPTY},
    {CKA_WRAP_WITH_TRUSTED, HIDDEN, NO},
    {CKA_SENSITIVE, HIDDEN, IF_SENSITIVE},
    {CKA_ALWAYS_SENSITIVE, HIDDEN, IF_GENERATED},
    {CKA_EXTRACTABLE, HIDDEN, IF_EXPORTABLE},
    {CKA_NEVER_EXTRACTABLE, HIDDEN, IF_NEVER_EXPORTABLE},
    {CKA_ALWAYS_AUTHENTICATE, HIDDEN, NO},
    {CKA_VALUE, SECRET, SHARED_SECRET},
    {CKA_VALUE, HIDDEN, SENSITIVE},
    {CKA_PRIVATE_EXPONENT, PRIVATE, RSA_SECRET},
    {CKA_PRIME_1, PRIVATE, RSA_SECRET},
    {CKA_PRIME_2, PRIVATE, RSA_SECRET},
    {CKA_EXPONENT_1, PRIVATE, RSA_SECRET},
    {CKA_EXPONENT_2, PRIVATE, RSA_SECRET},
    {CKA_COEFFICIENT, PRIVATE, RSA_SECRET},
    {P11_SEED, PRIVATE, SEED},
    {CKA_VALUE_LEN, SECRET, KEY_LENGTH},
    {CKA_EC_PARAMS, PAIR, CURVE},
    {CKA_EC_POINT, PAIR, POINT},
    {CKA_MODULUS, PAIR, MODULUS},
    {CKA_MODULUS_BITS, PAIR, MODULUS_BITS},
    {CKA_PUBLIC_EXPONENT, PAIR, EXPONENT},
    {P11_PARAMETER_SET, PAIR, PARAMETER_SET},
    {CKA_VALUE, PUBLIC, PUBLIC_VALUE},
    {CKA_PUBLIC_KEY_INFO, PAIR, KEY_INFO},
    {CKA_SUBJECT, PAIR | CERTIFICATE, SUBJECT},
    {CKA_CERTIFICATE_TYPE, CERTIFICATE, ZERO},          /* CKC_X_509 */
    {CKA_CERTIFICATE_CATEGORY, CERTIFICATE, ZERO},      /* unspecified */
    {CKA_JAVA_MIDP_SECURITY_DOMAIN, CERTIFICATE, ZERO}, /* unspecified */
    {CKA_URL, CERTIFICATE, EMPTY},
    {CKA_HASH_OF_SUBJECT_PUBLIC_KEY, CERTIFICATE, EMPTY},
    {CKA_HASH_OF_ISSUER_PUBLIC_KEY, CERTIFICATE, EMPTY},
    {CKA_VALUE, CERTIFICATE, CONTENTS},
    {CKA_SERIAL_NUMBER, CERTIFICATE, SERIAL},
    {CKA_ISSUER, CERTIFICATE, ISSUER},
};

static struct pl_span flag(struct pl_wr *w, const struct p11_object *o, enum source source)
{
    const CK_FLAGS uses = p11_key_uses(&o->key);
    const bool exportable = o->key.flags & PL_AGENT_KEY_EXPORTABLE;
    const bool generated = o->key.flags & PL_AGENT_KEY_GENERATED;
    const unsigned own = o->kind == CKO_CERTIFICATE && !o->session ? 0 : o->key.restrictions;
    const unsigned forbidden = o->key.flags & PL_AGENT_KEY_MANAGED ? own : UINT8_MAX;
    const bool flags[FLAGS] = {[YES] = true,
                               [IF_TOKEN] = !o->session,
                               [IF_SIGNS] = uses & CKF_SIGN,
                               [IF_VERIFIES] = uses & CKF_VERIFY,
                               [IF_RECOVERS] = uses & CKF_VERIFY_RECOVER,
                               [IF_ENCRYPTS] = uses & CKF_ENCRYPT,
                               [IF_DECRYPTS] = uses & CKF_DECRYPT,
                               [IF_AGREES] = uses & CKF_DERIVE,
                               [IF_SENSITIVE] = o->secret.n == 0,
                               [IF_EXPORTABLE] = exportable,
                               [IF_GENERATED] = generated,
                               [IF_NEVER_EXPORTABLE] = generated && !exportable,
                               [IF_MODIFIABLE] = !(forbidden & PL_AGENT_NO_MODIFY),
                               [IF_COPYABLE] = !(forbidden & PL_AGENT_NO_COPY) &&
                                               (o->session || o->kind == CKO_SECRET_KEY),
                               [IF_DESTROYABLE] = !(forbidden & PL_AGENT_NO_DESTROY)};
    pl_wr_u8(w, flags[source] ? CK_TRUE : CK_FALSE);
    return pl_wr_span(w);
}

static struct pl_span rsa_number(struct pl_wr *w, struct pl_span public_key, enum source source)
{
    struct pl_rd all = pl_rd(public_key), numbers = pl_rd(pl_der(&all, PL_DER_SEQ));
    const struct pl_span modulus = pl_der_uint(&numbers);
    if (source == MODULUS_BITS)
        return number(w, 8 * modulus.n);
    return source == MODULUS ? modulus : pl_der_uint(&numbers);
}

static bool is_of_rsa(enum source source)
{
    return source == MODULUS || source == MODULUS_BITS || source == EXPONENT;
}

static bool applies(enum source source, const struct p11_object *o)
{
    const bool rsa = p11_key_type_of(o->key.type) == CKK_RSA;
    const bool ml_dsa = p11_key_type_of(o->key.type) == P11_ML_DSA_KEY;
    if (source == SHARED_SECRET)
        return o->secret.n > 0;
    if (is_of_rsa(source) || source == RSA_SECRET)
        return rsa;
    if (source == SEED || source == PARAMETER_SET || source == PUBLIC_VALUE)
        return ml_dsa;
    return !(rsa || ml_dsa) || (source != CURVE && source != POINT);
}

static struct pl_span compute(struct pl_wr *w, const struct p11_object *o, enum source source)
{
    const struct pl_type_row *row = pl_type_row_of_agent(o->key.type);
    const struct pl_span stored[SENSITIVE] = {
        [CURVE] = pl_type_oid(row),
        [PUBLIC_VALUE] = o->key.public_key,
        [CONTENTS] = o->certificate.der,
        [SERIAL] = o->certificate.serial,
        [ISSUER] = o->certificate.issuer,
        [SUBJECT] = o->kind == CKO_CERTIFICATE ? o->certificate.subject : o->key.subject,
        [SHARED_SECRET] = o->secret};
    switch ((int)source) {
    case ZERO:
        return number(w, 0);
    case CLASS:
        return number(w, o->kind);
    case KEY_TYPE:
        return number(w, key_type(o));
    case KEY_LENGTH:
        return number(w, o->secret.n ? o->secret.n : SECRET_BYTES);
    case PARAMETER_SET:
        return number(w, P11_ML_DSA_65);
    case LABEL:
        return label(w, o);
    case ID:
        return id(w, o);
    case MECHANISMS:
        return mechanisms(w, o);
    case GENERATOR:
        return number(w, generating_mechanism(&o->key));
    case KEY_INFO:
        pl_public_raw_to_spki(w, row, o->key.public_key);
        return pl_wr_span(w);
    case POINT:
        pl_der_put(w, PL_DER_OCTETS, o->key.public_key);
        return pl_wr_span(w);
    default:
        return source < FLAGS ? flag(w, o, source) : stored[source];
    }
}

/* The value borrows from the object or from `scratch`. */
static CK_RV value_of(struct pl_span *out, uint8_t scratch[static SCRATCH_BYTES],
                      const struct p11_object *o, CK_ATTRIBUTE_TYPE type)
{
    struct pl_wr w = pl_wr_fixed(scratch, SCRATCH_BYTES);
    for (const struct attribute *a = table; a < table + P11_COUNT(table); a++)
        if (a->type == type && (a->classes & P11_BIT(o->kind)) && applies(a->source, o)) {
            P11_REQUIRE(a->source < SENSITIVE, CKR_ATTRIBUTE_SENSITIVE);
            *out = is_of_rsa(a->source) ? rsa_number(&w, o->key.public_key, a->source)
                                        : compute(&w, o, a->source);
            return CKR_OK;
        }
    return CKR_ATTRIBUTE_TYPE_INVALID;
}

static CK_RV get_attribute(CK_ATTRIBUTE *a, const struct p11_object *object)
{
    uint8_t scratch[SCRATCH_BYTES];
    struct pl_span bytes = {0};
    const CK_ULONG room = a->ulValueLen;
    a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
    P11_TRY(value_of(&bytes, scratch, object, a->type));
    P11_REQUIRE(!a->pValue || room >= bytes.n, CKR_BUFFER_TOO_SMALL);
    if (a->pValue && bytes.n)
        memcpy(a->pValue, bytes.p, bytes.n);
    a->ulValueLen = bytes.n;
    return CKR_OK;
}

/* Section 5.7: an attribute that fails does not keep the others from being returned. */
CK_RV C_GetAttributeValue(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle,
                          CK_ATTRIBUTE *attributes, CK_ULONG n)
{
    CK_RV result = CKR_OK;
    P11_SESSION(s, handle);
    const struct p11_object *object = p11_object_get(s, object_handle);
    P11_REQUIRE(object, CKR_OBJECT_HANDLE_INVALID);
    P11_REQUIRE(attributes || n == 0, CKR_ARGUMENTS_BAD);
    for (CK_ULONG i = 0; i < n; i++) {
        const CK_RV rv = get_attribute(&attributes[i], object);
        result = rv == CKR_OK ? result : rv;
    }
    return result;
}

CK_RV C_GetObjectSize(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle, CK_ULONG *size)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(p11_object_get(s, object_handle), CKR_OBJECT_HANDLE_INVALID);
    P11_REQUIRE(size, CKR_ARGUMENTS_BAD);
    *size = CK_UNAVAILABLE_INFORMATION;
    return CKR_OK;
}

bool p11_attribute_is_known(CK_ATTRIBUTE_TYPE type)
{
    for (size_t i = 0; i < P11_COUNT(table); i++)
        if (table[i].type == type)
            return true;
    return false;
}

bool p11_object_has(const struct p11_object *object, CK_ATTRIBUTE_TYPE type)
{
    CK_ATTRIBUTE a = {.type = type};
    return get_attribute(&a, object) != CKR_ATTRIBUTE_TYPE_INVALID;
}

/* ---- Templates ------------------------------------------------------------------------------- */

CK_RV p11_template_check(struct p11_template t)
{
    P11_REQUIRE(t.at || t.n == 0, CKR_ARGUMENTS_BAD);
    for (CK_ULONG i = 0; i < t.n; i++)
        P11_REQUIRE(t.at[i].pValue || t.at[i].ulValueLen == 0, CKR_ATTRIBUTE_VALUE_INVALID);
    return CKR_OK;
}

bool p11_template_matches(struct p11_template t, const struct p11_object *object)
{
    for (CK_ULONG i = 0; i < t.n; i++) {
        uint8_t scratch[SCRATCH_BYTES];
        struct pl_span bytes = {0};
        if (value_of(&bytes, scratch, object, t.at[i].type) != CKR_OK ||
            !pl_span_eq(bytes, pl_span(t.at[i].pValue, t.at[i].ulValueLen)))
            return false;
    }
    return true;
}

struct pl_span p11_template_get(struct p11_template t, CK_ATTRIBUTE_TYPE type)
{
    for (CK_ULONG i = 0; i < t.n; i++)
        if (t.at[i].type == type)
            return pl_span(t.at[i].pValue, t.at[i].ulValueLen);
    return pl_span(NULL, 0);
}

bool p11_template_is_true(struct p11_template t, CK_ATTRIBUTE_TYPE type)
{
    return !pl_span_zero(p11_template_get(t, type));
}

bool p11_template_allows(struct p11_template t, CK_ATTRIBUTE_TYPE type, CK_ULONG wanted)
{
    const struct pl_span given = p11_template_get(t, type);
    return given.n == 0 || pl_span_eq(given, pl_span(&wanted, sizeof(wanted)));
}
