/* C_CreateObject, and the keys that an application supplies to it. */
#include "base/der.h"
#include "integrations/pkcs11/internal.h"

#include <string.h>

enum { MATERIAL_MAX = 4096, RSA_DERIVED_NUMBERS = 3 };

struct pl_span p11_without_zeros(struct pl_span number)
{
    while (number.n && number.p[0] == 0)
        number = pl_span_sub(number, 1, number.n - 1);
    return number;
}

/* Tools differ in whether they put a point or an Ed25519 key into an OCTET STRING. */
static struct pl_span bare(struct pl_span value, size_t n)
{
    struct pl_rd r = pl_rd(value);
    const struct pl_span inner = pl_der(&r, PL_DER_OCTETS);
    return value.n != n && pl_rd_end(&r) == PL_OK && inner.n == n ? inner : value;
}

static CK_RV choose_type(struct p11_new_key *k)
{
    const struct pl_span given = p11_template_get(k->main, CKA_KEY_TYPE);
    CK_KEY_TYPE type;
    P11_REQUIRE(given.n == sizeof(type), CKR_TEMPLATE_INCOMPLETE);
    memcpy(&type, given.p, sizeof(type));
    if (type == CKK_RSA)
        return p11_choose_modulus(k,
                                  8 * p11_without_zeros(p11_template_get(k->main, CKA_MODULUS)).n);
    if (type == P11_ML_DSA_KEY)
        return p11_choose_parameter_set(k);
    if (type == CKK_EC || type == CKK_EC_EDWARDS || type == P11_MONTGOMERY)
        return p11_choose_curve(k, type);
    k->type = p11_secret_type(type == CKK_AES);
    return CKR_OK;
}

/* ---- The bytes that the agent takes ---------------------------------------------------------- */

/* An RSAPrivateKey. The numbers for the Chinese remainder theorem are computed again at the import.
 */
static CK_RV write_rsa_private(struct pl_wr *out, struct p11_template t)
{
    static const CK_ATTRIBUTE_TYPE numbers[] = {CKA_MODULUS, CKA_PUBLIC_EXPONENT,
                                                CKA_PRIVATE_EXPONENT, CKA_PRIME_1, CKA_PRIME_2};
    const size_t sequence = pl_der_open(out, PL_DER_SEQ);
    pl_der_put_u64(out, 0);
    for (size_t i = 0; i < P11_COUNT(numbers); i++) {
        if (!p11_template_get(t, numbers[i]).n)
            return p11_refuse(CKR_TEMPLATE_INCOMPLETE,
                              "an RSA key needs its modulus, both exponents and both primes");
        pl_der_put_uint(out, p11_template_get(t, numbers[i]));
    }
    for (size_t i = 0; i < RSA_DERIVED_NUMBERS; i++)
        pl_der_put_u64(out, 1);
    pl_der_close(out, sequence);
    return CKR_OK;
}

static CK_RV write_private(struct pl_wr *out, const struct pl_type_row *row, struct p11_template t)
{
    struct pl_span value =
        p11_template_get(t, row->family == PL_FAMILY_ML_DSA ? P11_SEED : CKA_VALUE);
    if (row->family == PL_FAMILY_RSA)
        return write_rsa_private(out, t);
    if (value.n == 0)
        return p11_refuse(CKR_TEMPLATE_INCOMPLETE,
                          "the key needs CKA_VALUE, or for ML-DSA CKA_SEED");
    if (row->family == PL_FAMILY_EC) {
        value = p11_without_zeros(value);
        pl_wr_zeros(out, value.n < row->raw_max ? row->raw_max - value.n : 0);
    }
    pl_wr_bytes(out, row->family == PL_FAMILY_OKP ? bare(value, row->raw_max) : value);
    if (out->n < row->raw_min || out->n > row->raw_max)
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "a key of type %s cannot have %zu bytes",
                          row->word, out->n);
    return CKR_OK;
}

/* In the form of struct pl_agent_key. */
static void write_public(struct pl_wr *out, const struct pl_type_row *row, struct p11_template t)
{
    if (row->family == PL_FAMILY_RSA) {
        const size_t sequence = pl_der_open(out, PL_DER_SEQ);
        pl_der_put_uint(out, p11_template_get(t, CKA_MODULUS));
        pl_der_put_uint(out, p11_template_get(t, CKA_PUBLIC_EXPONENT));
        pl_der_close(out, sequence);
    } else if (row->family == PL_FAMILY_ML_DSA) {
        pl_wr_bytes(out, p11_template_get(t, CKA_VALUE));
    } else {
        pl_wr_bytes(out, bare(p11_template_get(t, CKA_EC_POINT),
                              row->public_n + (size_t)(row->family == PL_FAMILY_EC)));
    }
}

/* ---- Objects --------------------------------------------------------------------------------- */

static CK_RV adopt_public_key(CK_OBJECT_HANDLE *out, struct pl_agent_key key, struct p11_template t)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    const struct pl_span label = p11_template_get(t, CKA_LABEL), id = p11_template_get(t, CKA_ID);
    struct pl_agent_key restricted = key;
    struct p11_restrictions r = {0};
    P11_TRY(p11_restrictions_read(&r, t));
    r.forbidden &= (uint8_t)~P11_PRIVATE_USES;
    p11_restrictions_apply(&restricted, &r);
    if ((restricted.restrictions & ~key.restrictions) ||
        (r.mechanisms_n && !pl_span_eq(restricted.mechanisms, key.mechanisms)) ||
        (id.n && !pl_span_eq(id, key.id.n ? key.id : key.name)))
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT,
                          "a public key has the id and the restrictions of its private key");
    if (label.n && !pl_span_eq(label, key.public_label.n ? key.public_label : key.label))
        P11_TRY(p11_key_set(&key, &reply, PL_AGENT_SET_PUBLIC_LABEL, label));
    return p11_object_add(out, &(struct p11_object){CKO_PUBLIC_KEY, .key = key});
}

/* Programs store a public key after its private key, with which it has appeared here already. */
static CK_RV store_public_key(CK_OBJECT_HANDLE *out, CK_SLOT_ID slot, struct p11_template t,
                              struct pl_span public_key)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    const struct pl_span id = p11_template_get(t, CKA_ID);
    P11_TRY(p11_keys_list(&reply, PL_AGENT_ANY, PL_LIT("")));
    const struct pl_agent_key found =
        p11_key_with_public(reply.response.data, slot, public_key, id);
    if (found.type)
        return adopt_public_key(out, found, t);
    return p11_refuse(CKR_TEMPLATE_INCONSISTENT,
                      "a public key is a token object only beside its private key; store that "
                      "first, or leave out CKA_TOKEN");
}

static CK_RV import_key(CK_OBJECT_HANDLE *out, const struct p11_session *s, struct p11_template t,
                        CK_OBJECT_CLASS kind)
{
    struct pl_wr material PL_CLEANUP(pl_wr_free) = pl_wr_heap(MATERIAL_MAX);
    struct pl_wr point PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_SPKI_MAX);
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct p11_new_key k = {.main = t};
    struct p11_object object = {.kind = kind};
    P11_TRY(choose_type(&k));
    const struct pl_type_row *row = pl_type_row_of_agent(k.type);
    if (p11_slot_of(k.type) != s->slot || !p11_template_describes(t, kind, k.type) ||
        (kind == CKO_SECRET_KEY) != (row->public_n == 0))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID,
                          "this token has no such type of key; pleiad-pkcs11(7) lists those of "
                          "each token");
    if (kind == CKO_PUBLIC_KEY) {
        write_public(&point, row, t);
        if (p11_template_is_true(t, CKA_TOKEN))
            return store_public_key(out, s->slot, t, pl_wr_span(&point));
        pl_public_raw_to_spki(&material, row, pl_wr_span(&point));
    } else {
        P11_TRY(write_private(&material, row, t));
    }
    P11_REQUIRE(!material.bad && !point.bad, CKR_ATTRIBUTE_VALUE_INVALID);
    k.material = pl_wr_span(&material);
    P11_TRY(p11_key_create(&object, &reply, s, &k));
    return p11_object_add(out, &object);
}

CK_RV C_CreateObject(CK_SESSION_HANDLE handle, CK_ATTRIBUTE *attributes, CK_ULONG n,
                     CK_OBJECT_HANDLE *out)
{
    static const CK_OBJECT_CLASS keys[] = {CKO_SECRET_KEY, CKO_PRIVATE_KEY, CKO_PUBLIC_KEY};
    const struct p11_template t = {attributes, n};
    P11_SESSION(s, handle);
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    P11_TRY(p11_template_check(t));
    P11_REQUIRE(p11_template_get(t, CKA_CLASS).n, CKR_TEMPLATE_INCOMPLETE);
    P11_TRY(p11_session_may_create(s, t));
    for (size_t i = 0; i < P11_COUNT(keys); i++)
        if (p11_template_allows(t, CKA_CLASS, keys[i]))
            return import_key(out, s, t, keys[i]);
    if (p11_template_allows(t, CKA_CLASS, CKO_CERTIFICATE) &&
        p11_template_allows(t, CKA_CERTIFICATE_TYPE, CKC_X_509))
        return p11_certificate_create(out, s, t);
    return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID,
                      "only keys and X.509 certificates can be stored");
}
