/* Key generation, and what it shares with imports: choosing a type, and asking the agent. */
#include "base/enc.h"
#include "integrations/pkcs11/internal.h"

#include <string.h>

enum { SECRET_BYTES = 32, NAMING_ID_MAX = 24, PROVIDER_ID_BYTES = 16 };

static struct pl_span either(const struct p11_new_key *k, CK_ATTRIBUTE_TYPE type)
{
    const struct pl_span given = p11_template_get(k->main, type);
    return given.n ? given : p11_template_get(k->public_key, type);
}

/* ---- Types ----------------------------------------------------------------------------------- */

bool p11_template_describes(struct p11_template t, CK_OBJECT_CLASS kind, unsigned type)
{
    const bool key_type =
        p11_template_allows(t, CKA_KEY_TYPE, p11_key_type_of(type)) ||
        (type == PL_AGENT_HMAC_SHA256 && p11_template_allows(t, CKA_KEY_TYPE, CKK_SHA256_HMAC));
    return key_type && p11_template_allows(t, CKA_CLASS, kind);
}

uint8_t p11_secret_type(bool aes)
{
    if (aes && p11_iv_setting() == P11_IV_CALLER)
        return pl_type_row(PL_KEY_AES256_GCM_CALLER_IV)->agent;
    return aes ? PL_AGENT_AES256_GCM : PL_AGENT_HMAC_SHA256;
}

CK_RV p11_choose_curve(struct p11_new_key *k, CK_KEY_TYPE key_type)
{
    const struct pl_span curve = either(k, CKA_EC_PARAMS);
    const bool is_private = p11_template_allows(k->main, CKA_CLASS, CKO_PRIVATE_KEY);
    /* Tools ask for both uses by default, and then mean a signing key. */
    const bool agrees = key_type == P11_MONTGOMERY || (key_type == CKK_EC && is_private &&
                                                       p11_template_is_true(k->main, CKA_DERIVE) &&
                                                       !p11_template_is_true(k->main, CKA_SIGN));
    P11_REQUIRE(curve.n, CKR_TEMPLATE_INCOMPLETE);
    for (k->type = 1; k->type <= p11_newest_type(); k->type++) {
        const struct pl_type_row *row = pl_type_row_of_agent(k->type);
        if (p11_key_type_of(k->type) == key_type && p11_names_curve(curve, row) &&
            pl_type_has(row, PL_OP_AGREE) == agrees)
            return CKR_OK;
    }
    return p11_refuse(CKR_CURVE_NOT_SUPPORTED, "the curves are listed in pleiad-pkcs11(7)");
}

CK_RV p11_choose_modulus(struct p11_new_key *k, CK_ULONG bits)
{
    for (k->type = 1; k->type <= p11_newest_type(); k->type++)
        if (p11_key_type_of(k->type) == CKK_RSA &&
            bits == 8 * pl_type_row_of_agent(k->type)->signature_n)
            return CKR_OK;
    return p11_refuse(CKR_KEY_SIZE_RANGE, "RSA keys have 2048, 3072 or 4096 bits");
}

CK_RV p11_choose_parameter_set(struct p11_new_key *k)
{
    const CK_ULONG set = P11_ML_DSA_65;
    P11_REQUIRE(either(k, P11_PARAMETER_SET).n, CKR_TEMPLATE_INCOMPLETE);
    if (!pl_span_eq(either(k, P11_PARAMETER_SET), pl_span(&set, sizeof(set))))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "the parameter set is CKP_ML_DSA_65");
    k->type = pl_type_row(PL_KEY_ML_DSA_65)->agent;
    return CKR_OK;
}

/* ---- Asking the agent ------------------------------------------------------------------------ */

/* *key is what is wanted, and then what was created. A token key without a label is labelled after
 * its id, or else by the agent. */
static CK_RV request_key(struct pl_agent_key *key, struct p11_reply *reply, struct pl_span material,
                         bool decrypts)
{
    char label[sizeof("id-") + 2 * NAMING_ID_MAX] = "id-";
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_REQUEST_MAX);
    struct pl_agent_key wanted = *key;
    if (!(wanted.flags & PL_AGENT_KEY_SESSION) && wanted.label.n == 0 && wanted.id.n > 0 &&
        wanted.id.n <= NAMING_ID_MAX) {
        pl_hex(label + strlen(label), wanted.id);
        wanted.label = pl_span_str(label);
    }
    if (wanted.label.n > PL_AGENT_LABEL_MAX || wanted.public_label.n > PL_AGENT_LABEL_MAX ||
        wanted.subject.n > PL_AGENT_LABEL_MAX || wanted.id.n > PL_AGENT_ID_MAX)
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID,
                          "a label or subject has at most %d bytes, and an id at most %d",
                          PL_AGENT_LABEL_MAX, PL_AGENT_ID_MAX);
    wanted.flags |= PL_AGENT_KEY_DETAILED | PL_AGENT_KEY_COMPLETE;
    pl_agent_key_write(&data, &wanted);
    P11_REQUIRE(!data.bad, CKR_HOST_MEMORY);
    const uint8_t flags = decrypts ? PL_SCHEME_PKCS1 << PL_AGENT_SCHEME_SHIFT : 0;
    const CK_RV rv = p11_call(reply, &(struct pl_agent_request){.op = PL_AGENT_CREATE_OBJECT,
                                                                .flags = flags,
                                                                .data = pl_wr_span(&data),
                                                                .extra = material});
    P11_TRY(rv == CKR_DATA_INVALID ? CKR_ATTRIBUTE_VALUE_INVALID : rv);
    struct pl_rd r = pl_rd(reply->response.data);
    return pl_agent_key_read(key, &r) && key->type == wanted.type ? CKR_OK : CKR_DEVICE_ERROR;
}

CK_RV p11_key_create(struct p11_object *out, struct p11_reply *reply, const struct p11_session *s,
                     const struct p11_new_key *k)
{
    const bool token = p11_template_is_true(k->main, CKA_TOKEN);
    const struct pl_span public_label = p11_template_get(k->public_key, CKA_LABEL);
    struct p11_restrictions restrictions = {0};
    struct pl_agent_key key = {.type = (uint8_t)k->type,
                               .flags = token ? 0 : PL_AGENT_KEY_SESSION,
                               .id = either(k, CKA_ID),
                               .label = either(k, CKA_LABEL),
                               .subject = either(k, CKA_SUBJECT)};
    if (!token && p11_template_is_true(k->public_key, CKA_TOKEN))
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT,
                          "a public key is a token object only beside its private key; set "
                          "CKA_TOKEN for both");
    if (p11_template_is_true(k->main, CKA_EXTRACTABLE))
        key.flags |= PL_AGENT_KEY_EXPORTABLE;
    if (!pl_span_eq(public_label, key.label))
        key.public_label = public_label;
    P11_TRY(p11_restrictions_read(&restrictions, k->public_key));
    restrictions.forbidden &= (uint8_t)~P11_PRIVATE_USES;
    P11_TRY(p11_restrictions_read(&restrictions, k->main));
    p11_restrictions_apply(&key, &restrictions);
    P11_TRY(request_key(&key, reply, k->material, p11_template_is_true(k->main, CKA_DECRYPT)));
    out->key = key;
    out->session = token ? 0 : s->handle;
    out->slot = s->slot;
    return CKR_OK;
}

CK_RV p11_key_persist(struct pl_agent_key *key, struct p11_reply *reply)
{
    key->flags &= PL_AGENT_KEY_EXPORTABLE;
    key->public_label = PL_LIT("");
    return request_key(key, reply, PL_LIT(""), false);
}

/* ---- Generating ------------------------------------------------------------------------------ */

static CK_RV check(const struct p11_mechanism **out, const struct p11_session *s,
                   const CK_MECHANISM *mechanism, CK_FLAGS use, const struct p11_new_key *k)
{
    P11_TRY(p11_mechanism_find(out, s->slot, mechanism, use));
    P11_TRY(p11_template_check(k->main));
    P11_TRY(p11_template_check(k->public_key));
    return p11_session_may_create(s, k->main);
}

CK_RV C_GenerateKey(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_ATTRIBUTE *attributes,
                    CK_ULONG n, CK_OBJECT_HANDLE *out)
{
    struct p11_new_key k = {.main = {attributes, n}};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct p11_object object = {.kind = CKO_SECRET_KEY};
    const struct p11_mechanism *m = NULL;
    P11_SESSION(s, handle);
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    P11_TRY(check(&m, s, mechanism, CKF_GENERATE, &k));
    k.type = p11_secret_type(m->key_type == CKK_AES);
    P11_REQUIRE(p11_template_describes(k.main, CKO_SECRET_KEY, k.type), CKR_TEMPLATE_INCONSISTENT);
    if (!p11_template_allows(k.main, CKA_VALUE_LEN, SECRET_BYTES))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "secret keys have %d bytes", SECRET_BYTES);
    P11_TRY(p11_key_create(&object, &reply, s, &k));
    return p11_object_add(out, &object);
}

static CK_RV choose_rsa(struct p11_new_key *k)
{
    const struct pl_span exponent = either(k, CKA_PUBLIC_EXPONENT);
    const struct pl_span size = either(k, CKA_MODULUS_BITS);
    CK_ULONG bits = 0;
    P11_REQUIRE(size.n, CKR_TEMPLATE_INCOMPLETE);
    if (exponent.n && !pl_span_eq(p11_without_zeros(exponent), PL_LIT("\x01\x00\x01")))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "the public exponent is 65537");
    if (size.n == sizeof(bits))
        memcpy(&bits, size.p, sizeof(bits));
    return p11_choose_modulus(k, bits);
}

/* pkcs11-provider 1.0 asks for the ephemeral key of a TLS handshake as a token key, and never
 * destroys it, so any peer could fill the vaults. The template has no label, a random id, and every
 * use. A session key cannot stand in, because `openssl genpkey` sends the same template when it is
 * given no URI, and would then lose its key. */
static CK_RV refuse_handshake_key(const struct p11_new_key *k, CK_KEY_TYPE key_type)
{
    const bool may_agree = key_type == CKK_EC || key_type == P11_MONTGOMERY;
    const bool unnamed = either(k, CKA_LABEL).n == 0 && either(k, CKA_ID).n == PROVIDER_ID_BYTES;
    if (may_agree && unnamed && p11_template_is_true(k->main, CKA_TOKEN) &&
        p11_template_is_true(k->main, CKA_DERIVE) && p11_template_is_true(k->main, CKA_UNWRAP))
        return p11_refuse(
            CKR_TEMPLATE_INCONSISTENT,
            "a token key that derives and unwraps, and has no label, is what "
            "pkcs11-provider leaves behind at each TLS handshake; stop preferring that "
            "provider for TLS, or give a permanent key a label");
    return CKR_OK;
}

CK_RV C_GenerateKeyPair(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism,
                        CK_ATTRIBUTE *public_attributes, CK_ULONG public_n,
                        CK_ATTRIBUTE *private_attributes, CK_ULONG private_n,
                        CK_OBJECT_HANDLE *out_public, CK_OBJECT_HANDLE *out_private)
{
    struct p11_new_key k = {.main = {private_attributes, private_n},
                            .public_key = {public_attributes, public_n}};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct p11_object object = {.kind = CKO_PUBLIC_KEY};
    const struct p11_mechanism *m = NULL;
    P11_SESSION(s, handle);
    P11_REQUIRE(out_public && out_private, CKR_ARGUMENTS_BAD);
    P11_TRY(check(&m, s, mechanism, CKF_GENERATE_KEY_PAIR, &k));
    P11_TRY(refuse_handshake_key(&k, m->key_type));
    P11_TRY(m->key_type == CKK_RSA          ? choose_rsa(&k)
            : m->key_type == P11_ML_DSA_KEY ? p11_choose_parameter_set(&k)
                                            : p11_choose_curve(&k, m->key_type));
    P11_REQUIRE(p11_template_describes(k.main, CKO_PRIVATE_KEY, k.type) &&
                    p11_template_describes(k.public_key, CKO_PUBLIC_KEY, k.type),
                CKR_TEMPLATE_INCONSISTENT);
    P11_TRY(p11_key_create(&object, &reply, s, &k));
    P11_TRY(p11_object_add(out_public, &object));
    object.kind = CKO_PRIVATE_KEY;
    return p11_object_add(out_private, &object);
}
