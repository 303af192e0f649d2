/* Signing, verifying, encrypting, decrypting and digesting. Input is hashed or collected here, and
 * the last call makes at most one request. Output lengths are known beforehand, so asking for one
 * uses no key. */
#include "base/secret.h"
#include "integrations/pkcs11/internal.h"

#include <stdlib.h>
#include <string.h>

enum {
    DIGEST_MIN = 20,
    MAC_MIN = 16,
    MAC_BYTES = 32,
    MESSAGE_MAX = 128 * 1024,
    IV_BYTES = 12,
    TAG_BYTES = 16,
    PLAINTEXT_MAX = 64 * 1024,
    ASSOCIATED_MAX = 4 * 1024,
};

struct p11_operation {
    enum p11_use use;
    const struct p11_mechanism *mechanism;
    CK_OBJECT_HANDLE key_handle;
    const struct pl_agent_key *key; /* NULL for a digest */
    struct p11_object *object;      /* a reference to the one that has `key` */
    struct pl_wr input, associated;
    size_t iv_prefix;      /* bytes at the start of `input` that hold the caller's IV, as a vec */
    uint8_t *iv_out;       /* the application's buffer, only with P11_IV_WRITE_BACK */
    enum pl_scheme scheme; /* of RSA */
    CK_RSA_PKCS_PSS_PARAMS pss; /* zeros for another scheme */
    size_t proof_bytes;         /* of a signature or MAC */
    union p11_hash_state hash;
    /* An RSA ciphertext and its plaintext, for which the application's buffer was too short. */
    uint8_t ciphertext[P11_RSA_BYTES_MAX];
    struct p11_reply plaintext;
};

static const CK_FLAGS use_flags[P11_USES] = {CKF_SIGN,    CKF_VERIFY,         CKF_ENCRYPT,
                                             CKF_DECRYPT, CKF_VERIFY_RECOVER, CKF_DIGEST};

void p11_operation_free(struct p11_operation **operation)
{
    if (!*operation)
        return;
    pl_wr_free(&(*operation)->input);
    pl_wr_free(&(*operation)->associated);
    p11_reply_free(&(*operation)->plaintext);
    p11_object_put(&(*operation)->object);
    pl_wipe(*operation, sizeof(**operation));
    free(*operation);
    *operation = NULL;
}

/* How much longer a ciphertext is than its plaintext. Without any other IV, one precedes it. */
static size_t expansion(const struct p11_operation *op)
{
    return (op->iv_prefix || op->iv_out ? 0 : IV_BYTES) + TAG_BYTES;
}

/* ---- Starting -------------------------------------------------------------------------------- */

/* The text of PKCS#11 2.40 omits the ulIvBits of its header, and both layouts are in use. */
static bool read_gcm(CK_GCM_PARAMS *out, const CK_MECHANISM *m)
{
    struct {
        CK_BYTE *iv;
        CK_ULONG iv_bytes;
        CK_BYTE *associated;
        CK_ULONG associated_bytes, tag_bits;
    } brief;
    if (m->pParameter && m->ulParameterLen == sizeof(*out)) {
        memcpy(out, m->pParameter, sizeof(*out));
    } else if (m->pParameter && m->ulParameterLen == sizeof(brief)) {
        memcpy(&brief, m->pParameter, sizeof(brief));
        *out = (CK_GCM_PARAMS){brief.iv,         brief.iv_bytes,         0,
                               brief.associated, brief.associated_bytes, brief.tag_bits};
    } else {
        return false;
    }
    return (out->ulIvLen == 0 || (out->pIv && out->ulIvLen <= PL_AGENT_IV_MAX)) &&
           (out->ulAADLen == 0 || (out->pAAD && out->ulAADLen <= ASSOCIATED_MAX)) &&
           out->ulTagBits == 8 * TAG_BYTES;
}

/* PKCS#11 lets the application free its parameters after C_EncryptInit, as Java does, or pass a
 * copy, as Go does. Returning the vault's IV in them therefore needs the setting. Zeros are never
 * taken as an IV, since a program that expects them to be replaced would pass them every time. */
static CK_RV check_encryption_iv(struct p11_operation *op, CK_BYTE *p, size_t n)
{
    const bool zeros = pl_span_zero(pl_span(p, n));
    if (zeros && n == IV_BYTES && p11_iv_setting() == P11_IV_WRITE_BACK) {
        op->iv_out = p;
        return CKR_OK;
    }
    if (zeros)
        return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                          "an IV of zeros is refused; a C program that expects the vault's IV in "
                          "those 12 bytes needs " P11_IV_VARIABLE "=write-back");
    if (!pl_type_row_of_agent(op->key->type)->caller_iv && !op->object->session)
        return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                          "the vault chooses this key's IVs; pass none, or use a key of type "
                          "aes256_gcm_caller_iv, which " P11_IV_VARIABLE "=caller generates");
    return CKR_OK;
}

static CK_RV start_gcm(struct p11_operation *op, const CK_MECHANISM *m)
{
    CK_GCM_PARAMS p = {0};
    if (!read_gcm(&p, m))
        return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                          "AES-GCM takes an IV of at most %d bytes, a tag of 128 bits, and at most "
                          "%d bytes of associated data",
                          PL_AGENT_IV_MAX, ASSOCIATED_MAX);
    if (op->use == P11_ENCRYPT && p.ulIvLen)
        P11_TRY(check_encryption_iv(op, p.pIv, p.ulIvLen));
    op->iv_prefix = p.ulIvLen && !op->iv_out ? sizeof(uint32_t) + p.ulIvLen : 0;
    op->associated = pl_wr_heap(ASSOCIATED_MAX);
    pl_wr_bytes(&op->associated, pl_span(p.pAAD, p.ulAADLen));
    op->input =
        pl_wr_heap(PLAINTEXT_MAX + op->iv_prefix + (op->use == P11_DECRYPT ? expansion(op) : 0));
    if (op->iv_prefix)
        pl_wr_vec(&op->input, pl_span(p.pIv, p.ulIvLen));
    return op->associated.bad || op->input.bad ? CKR_HOST_MEMORY : CKR_OK;
}

static bool is_pss(const struct p11_operation *op)
{
    return pl_scheme_row(op->scheme)->padding == PL_PADDING_PSS;
}

static CK_RV start_pss(struct p11_operation *op, const CK_MECHANISM *m)
{
    P11_TRY(p11_mechanism_parameter(&op->pss, sizeof(op->pss), m));
    if (!pl_salt_fits(pl_type_row_of_agent(op->key->type), op->scheme, op->pss.sLen))
        return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                          "the salt, the digest and 2 bytes are longer than the modulus; use a "
                          "shorter salt");
    return CKR_OK;
}

static CK_RV start_rsa(struct p11_operation *op, const CK_MECHANISM *m)
{
    struct pl_span label = {0};
    P11_TRY(p11_rsa_scheme(&op->scheme, &label, op->mechanism, m));
    if (m->mechanism == CKM_RSA_PKCS && (op->use == P11_ENCRYPT || op->use == P11_DECRYPT))
        op->scheme = PL_SCHEME_PKCS1;
    if (is_pss(op))
        P11_TRY(start_pss(op, m));
    P11_REQUIRE(label.n <= ASSOCIATED_MAX, CKR_MECHANISM_PARAM_INVALID);
    op->associated = pl_wr_heap(ASSOCIATED_MAX);
    pl_wr_bytes(&op->associated, label);
    return op->associated.bad ? CKR_HOST_MEMORY : CKR_OK;
}

static bool has_parameter(const CK_MECHANISM *m) { return m->pParameter && m->ulParameterLen; }

/* The parameter is optional, and is a CK_EDDSA_PARAMS of PKCS#11 3.0. */
static CK_RV start_eddsa(const CK_MECHANISM *m)
{
    struct {
        CK_BBOOL prehashed;
        CK_ULONG context_bytes;
        CK_BYTE *context;
    } p;
    if (!has_parameter(m))
        return CKR_OK;
    P11_TRY(p11_mechanism_parameter(&p, sizeof(p), m));
    if (p.prehashed || p.context_bytes)
        return p11_refuse(
            CKR_MECHANISM_PARAM_INVALID,
            "the vaults lack Ed25519ph and Ed25519ctx; sign the whole message without "
            "a context");
    return CKR_OK;
}

/* The parameter is optional, and is a CK_SIGN_ADDITIONAL_CONTEXT of PKCS#11 3.2. */
static CK_RV start_ml_dsa(const CK_MECHANISM *m)
{
    enum { HEDGE_REQUIRED = 1 };
    struct {
        CK_ULONG hedge;
        CK_BYTE *context;
        CK_ULONG context_bytes;
    } p;
    if (!has_parameter(m))
        return CKR_OK;
    P11_TRY(p11_mechanism_parameter(&p, sizeof(p), m));
    if (p.hedge > HEDGE_REQUIRED || p.context_bytes)
        return p11_refuse(CKR_MECHANISM_PARAM_INVALID,
                          "ML-DSA signatures are hedged, and have an empty context");
    return CKR_OK;
}

static CK_RV start_proof(struct p11_operation *op, const CK_MECHANISM *m)
{
    const struct pl_type_row *row = pl_type_row_of_agent(op->key->type);
    CK_ULONG bytes = row->signature_n ? row->signature_n : MAC_BYTES;
    if (m->mechanism == CKM_SHA256_HMAC_GENERAL) {
        P11_TRY(p11_mechanism_parameter(&bytes, sizeof(bytes), m));
        P11_REQUIRE(bytes >= MAC_MIN && bytes <= MAC_BYTES, CKR_MECHANISM_PARAM_INVALID);
    } else if (op->mechanism->key_type == CKK_RSA) {
        P11_TRY(start_rsa(op, m));
    } else if (m->mechanism == P11_ML_DSA) {
        P11_TRY(start_ml_dsa(m));
    } else if (m->mechanism == CKM_EDDSA) {
        P11_TRY(start_eddsa(m));
    }
    op->proof_bytes = bytes;
    op->input = pl_wr_heap(m->mechanism == CKM_ECDSA ? SHA512_DIGEST_LENGTH : MESSAGE_MAX);
    return CKR_OK;
}

static CK_RV start_with_key(struct p11_operation *op, struct p11_session *s,
                            const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key_handle)
{
    const bool is_private = op->use == P11_SIGN || op->use == P11_DECRYPT;
    struct p11_object *o = p11_object_get(s, key_handle);
    P11_REQUIRE(o && o->kind != CKO_CERTIFICATE, CKR_KEY_HANDLE_INVALID);
    P11_REQUIRE(p11_key_takes(&o->key, op->mechanism), CKR_KEY_TYPE_INCONSISTENT);
    P11_REQUIRE(o->kind != (is_private ? CKO_PUBLIC_KEY : CKO_PRIVATE_KEY),
                CKR_KEY_FUNCTION_NOT_PERMITTED);
    P11_TRY(p11_key_check_use(&o->key, op->mechanism, use_flags[op->use]));
    op->key = &o->key;
    op->object = o;
    o->references++;
    return (mechanism->mechanism == CKM_AES_GCM ? start_gcm : start_proof)(op, mechanism);
}

/* The caller frees *out, also after an error. */
static CK_RV create(struct p11_operation **out, struct p11_session *s, enum p11_use use,
                    const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key_handle)
{
    const struct p11_mechanism *m = NULL;
    P11_TRY(p11_mechanism_find(&m, s->slot, mechanism, use_flags[use]));
    *out = malloc(sizeof(**out));
    P11_REQUIRE(*out, CKR_HOST_MEMORY);
    **out = (struct p11_operation){use, m, .key_handle = key_handle};
    p11_hash_start(&(*out)->hash, m->hash);
    if (use == P11_DIGEST)
        return CKR_OK;
    return start_with_key(*out, s, mechanism, key_handle);
}

/* As in PKCS#11 3.0, a call without a mechanism ends the active operation. A digest is replaced,
 * because OpenSSL's pkcs11-provider leaves unfinished ones in the sessions that it reuses. */
static CK_RV start(CK_SESSION_HANDLE handle, enum p11_use use, const CK_MECHANISM *mechanism,
                   CK_OBJECT_HANDLE key_handle)
{
    P11_SESSION(s, handle);
    struct p11_operation **op = &s->operations[use];
    const bool cancels = *op && !mechanism;
    P11_REQUIRE(!*op || cancels || use == P11_DIGEST, CKR_OPERATION_ACTIVE);
    p11_operation_free(op);
    const CK_RV rv = cancels ? CKR_OK : create(op, s, use, mechanism, key_handle);
    if (rv != CKR_OK)
        p11_operation_free(op);
    return rv;
}

/* ---- Input ----------------------------------------------------------------------------------- */

static CK_RV bad_length(const struct p11_operation *op)
{
    return op->use == P11_DECRYPT ? CKR_ENCRYPTED_DATA_LEN_RANGE : CKR_DATA_LEN_RANGE;
}

/* ECDSA takes a digest of any length, and uses only its first bytes. */
static struct pl_span used_input(const struct p11_operation *op, struct pl_span part)
{
    const size_t room = op->input.max - op->input.n;
    return op->mechanism->type == CKM_ECDSA && part.n > room ? pl_span(part.p, room) : part;
}

static CK_RV check_input(const struct p11_operation *op, struct pl_span part)
{
    P11_REQUIRE(part.p || part.n == 0, CKR_ARGUMENTS_BAD);
    if (op->mechanism->hash == P11_UNHASHED && used_input(op, part).n > op->input.max - op->input.n)
        return p11_refuse(bad_length(op), "this mechanism takes at most %zu bytes",
                          op->input.max - op->iv_prefix);
    return CKR_OK;
}

static CK_RV absorb(struct p11_operation *op, struct pl_span part)
{
    P11_TRY(check_input(op, part));
    if (op->mechanism->hash == P11_UNHASHED)
        pl_wr_bytes(&op->input, used_input(op, part));
    else
        p11_hash_update(&op->hash, op->mechanism->hash, part);
    return op->input.bad ? CKR_HOST_MEMORY : CKR_OK;
}

static struct pl_span digest_or_input(struct p11_operation *op,
                                      uint8_t digest[static SHA512_DIGEST_LENGTH])
{
    if (op->mechanism->hash != P11_UNHASHED)
        return p11_hash_finish(digest, &op->hash, op->mechanism->hash);
    if (op->mechanism->type != CKM_ECDSA || op->input.n >= DIGEST_MIN)
        return pl_wr_span(&op->input);
    /* The agent takes no shorter digest, and leading zeros do not change the number. */
    struct pl_wr padded = pl_wr_fixed(digest, DIGEST_MIN);
    pl_wr_zeros(&padded, DIGEST_MIN - op->input.n);
    pl_wr_bytes(&padded, pl_wr_span(&op->input));
    return pl_wr_span(&padded);
}

/* An error ends the operation. */
static CK_RV update(CK_SESSION_HANDLE handle, enum p11_use use, struct pl_span part)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(s->operations[use], CKR_OPERATION_NOT_INITIALIZED);
    const CK_RV rv = absorb(s->operations[use], part);
    if (rv != CKR_OK)
        p11_operation_free(&s->operations[use]);
    return rv;
}

/* GCM returns everything at the end. Without a buffer, the caller only asks for the length. */
static CK_RV update_cipher(CK_SESSION_HANDLE handle, enum p11_use use, struct pl_span part,
                           const CK_BYTE *out, CK_ULONG *out_bytes)
{
    if (!out_bytes)
        return update(handle, use, pl_span(NULL, 1)); /* fails as any bad argument does */
    *out_bytes = 0;
    return update(handle, use, out ? part : pl_span(NULL, 0));
}

/* ---- Finishing ------------------------------------------------------------------------------- */

static bool is_rsa_cipher(const struct p11_operation *op)
{
    return op->mechanism->key_type == CKK_RSA && (op->use == P11_ENCRYPT || op->use == P11_DECRYPT);
}

/* OAEP encrypts with the newest version, so decrypting tries each. With PKCS#1 v1.5 every version
 * would give a plaintext, so only that of the object is used. */
static CK_RV perform_rsa_cipher(struct p11_reply *reply, const struct p11_operation *op)
{
    const bool pkcs1 = op->scheme == PL_SCHEME_PKCS1;
    const struct pl_agent_request request = {
        .op = op->use == P11_ENCRYPT ? PL_AGENT_ENCRYPT : PL_AGENT_DECRYPT,
        .flags = (uint8_t)(op->scheme << PL_AGENT_SCHEME_SHIFT),
        .version = pkcs1 ? op->key->version : 0,
        .data = pl_wr_span(&op->input),
        .extra = pkcs1 ? op->key->public_key : pl_wr_span(&op->associated)};
    const CK_RV rv = p11_call_with(reply, op->key, request);
    if (pkcs1 && rv == CKR_FUNCTION_REJECTED)
        return p11_refuse(rv, "for CKM_RSA_PKCS, the key's policy must allow both `unwrap` and "
                              "`unwrap_pkcs1`; its owners can add that with `pleiad policy set`");
    return rv == CKR_SIGNATURE_INVALID ? CKR_ENCRYPTED_DATA_INVALID : rv;
}

/* Few policies allow decrypting with this padding. So that no data becomes unreadable, a vault's
 * key encrypts only once the vault has decrypted a trial message with it. */
static CK_RV encrypt_pkcs1(uint8_t *out, size_t n, const struct p11_operation *op)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    uint8_t block[P11_RSA_BYTES_MAX];
    struct p11_operation trial = {P11_DECRYPT, .key = op->key, .scheme = op->scheme,
                                  .input = pl_wr_fixed(block, sizeof(block))};
    if (!(op->key->flags & PL_AGENT_KEY_SESSION) && !op->object->decrypts_pkcs1) {
        P11_TRY(p11_rsa_encrypt(pl_wr_take(&trial.input, n), n, op->key, PL_LIT("trial")));
        P11_TRY(perform_rsa_cipher(&reply, &trial));
        op->object->decrypts_pkcs1 = true;
    }
    return p11_rsa_encrypt(out, n, op->key, pl_wr_span(&op->input));
}

static CK_RV describe_rsa_input(struct pl_agent_request *request, struct p11_operation *op)
{
    if (op->mechanism->type == CKM_RSA_PKCS)
        P11_TRY(p11_rsa_digest_info(&op->scheme, &request->data));
    P11_REQUIRE(request->data.n == pl_scheme_row(op->scheme)->digest_n, CKR_DATA_LEN_RANGE);
    request->flags = (uint8_t)(PL_AGENT_DIGEST | op->scheme << PL_AGENT_SCHEME_SHIFT);
    return CKR_OK;
}

/* Only a salt of another length than the digest's needs this. */
static CK_RV sign_salted(struct p11_reply *reply, const struct p11_operation *op,
                         struct pl_agent_request request)
{
    uint8_t data[sizeof(uint32_t) + SHA512_DIGEST_LENGTH];
    struct pl_wr w = pl_wr_fixed(data, sizeof(data));
    pl_wr_be32(&w, (uint32_t)op->pss.sLen);
    pl_wr_bytes(&w, request.data);
    request.op = PL_AGENT_SIGN_SALTED;
    request.data = pl_wr_span(&w);
    return p11_call_with(reply, op->key, request);
}

/* A key pair is used in the version that its object shows, and a secret key in its newest. */
static CK_RV perform(struct p11_reply *reply, struct p11_operation *op, struct pl_span proof)
{
    static const uint8_t ops[P11_USES][2] = {{PL_AGENT_SIGN, PL_AGENT_MAC},
                                             {PL_AGENT_VERIFY, PL_AGENT_MAC_VERIFY},
                                             {0, PL_AGENT_ENCRYPT},
                                             {0, PL_AGENT_DECRYPT}};
    const bool secret = op->key->public_key.n == 0;
    const bool ecdsa = p11_key_type_of(op->key->type) == CKK_EC;
    struct pl_wr extra PL_CLEANUP(pl_wr_free) = pl_wr_heap(ASSOCIATED_MAX + PL_KEY_SPKI_MAX);
    uint8_t digest[SHA512_DIGEST_LENGTH];
    pl_wr_bytes(&extra, op->use == P11_VERIFY ? proof : pl_wr_span(&op->associated));
    pl_wr_bytes(&extra, op->key->public_key);
    P11_REQUIRE(!extra.bad, CKR_HOST_MEMORY);
    struct pl_agent_request request = {.op = ops[op->use][secret],
                                       .flags = (ecdsa ? PL_AGENT_DIGEST : 0) |
                                                (op->iv_prefix ? PL_AGENT_CALLER_IV : 0),
                                       .version = secret ? 0 : op->key->version,
                                       .data = digest_or_input(op, digest),
                                       .extra = pl_wr_span(&extra)};
    if (op->mechanism->key_type == CKK_RSA)
        P11_TRY(describe_rsa_input(&request, op));
    if (op->use == P11_SIGN && is_pss(op) && op->pss.sLen != request.data.n)
        return sign_salted(reply, op, request);
    const CK_RV rv = p11_call_with(reply, op->key, request);
    return rv == CKR_SIGNATURE_INVALID && op->use == P11_DECRYPT ? CKR_ENCRYPTED_DATA_INVALID : rv;
}

/* The length of a plaintext is not known beforehand, so this is the most that it can be. */
static CK_RV rsa_cipher_length(size_t *out, const struct p11_operation *op, size_t input)
{
    const size_t padding = op->scheme == PL_SCHEME_PKCS1
                               ? P11_PKCS1_PADDING_BYTES
                               : 2 * pl_scheme_row(op->scheme)->digest_n + 2;
    const size_t plaintext_max = op->proof_bytes - padding;
    *out = op->use == P11_ENCRYPT ? op->proof_bytes : plaintext_max;
    P11_REQUIRE(op->use == P11_ENCRYPT ? input <= plaintext_max : input == op->proof_bytes,
                bad_length(op));
    return CKR_OK;
}

static CK_RV output_length(size_t *out, const struct p11_operation *op, struct pl_span last)
{
    P11_TRY(check_input(op, last));
    const size_t input = op->input.n - op->iv_prefix + last.n;
    if (is_rsa_cipher(op))
        return rsa_cipher_length(out, op, input);
    if (op->use == P11_DIGEST) {
        *out = p11_hash_bytes(op->mechanism->hash);
    } else if (op->use == P11_SIGN) {
        *out = op->proof_bytes;
    } else if (op->use == P11_ENCRYPT) {
        *out = input + expansion(op);
    } else {
        P11_REQUIRE(input >= expansion(op), bad_length(op));
        *out = input - expansion(op);
    }
    return CKR_OK;
}

/* A buffer suffices if the actual plaintext fits. Otherwise the plaintext is kept for the repeated
 * call, so that the key is used only once. */
static CK_RV decrypt_rsa(struct p11_operation *op, struct pl_span last, CK_BYTE *out, CK_ULONG *n)
{
    const size_t collected = op->input.n;
    const CK_ULONG room = *n;
    P11_TRY(absorb(op, last));
    if (!op->plaintext.frame.n || memcmp(op->ciphertext, op->input.p, op->proof_bytes) != 0) {
        p11_reply_free(&op->plaintext);
        P11_TRY(perform_rsa_cipher(&op->plaintext, op));
        memcpy(op->ciphertext, op->input.p, op->proof_bytes);
    }
    op->input.n = collected;
    *n = op->plaintext.response.data.n;
    P11_REQUIRE(*n <= room, CKR_BUFFER_TOO_SMALL);
    if (*n)
        memcpy(out, op->plaintext.response.data.p, *n);
    return CKR_OK;
}

static CK_RV produce(struct p11_operation *op, struct pl_span last, CK_BYTE *out, CK_ULONG *n)
{
    const bool rsa = is_rsa_cipher(op);
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    P11_TRY(absorb(op, last));
    if (op->use == P11_DIGEST) {
        p11_hash_finish(out, &op->hash, op->mechanism->hash);
        return CKR_OK;
    }
    if (op->use == P11_ENCRYPT && op->scheme == PL_SCHEME_PKCS1)
        return encrypt_pkcs1(out, *n, op);
    P11_TRY(rsa ? perform_rsa_cipher(&reply, op) : perform(&reply, op, pl_span(NULL, 0)));
    struct pl_rd r = pl_rd(reply.response.data);
    if (op->iv_out)
        pl_rd_copy(&r, op->iv_out, IV_BYTES);
    pl_rd_copy(&r, out, *n);
    return r.bad ? CKR_DEVICE_ERROR : CKR_OK;
}

static CK_RV recover(struct p11_operation *op, struct pl_span proof, CK_BYTE *out,
                     CK_ULONG *out_bytes)
{
    uint8_t block[P11_RSA_BYTES_MAX];
    struct pl_span recovered;
    P11_REQUIRE(proof.p && out_bytes, CKR_ARGUMENTS_BAD);
    P11_REQUIRE(proof.n == op->proof_bytes, CKR_SIGNATURE_LEN_RANGE);
    P11_TRY(p11_rsa_recover(&recovered, block, op->key, proof));
    const bool fits = out && *out_bytes >= recovered.n;
    *out_bytes = recovered.n;
    P11_REQUIRE(fits, out ? CKR_BUFFER_TOO_SMALL : CKR_OK);
    memcpy(out, recovered.p, recovered.n);
    return CKR_OK;
}

/* Without a buffer, this only returns the length. */
static CK_RV return_output(struct p11_operation *op, struct pl_span last, CK_BYTE *out,
                           CK_ULONG *out_bytes)
{
    size_t n = 0;
    P11_REQUIRE(out_bytes, CKR_ARGUMENTS_BAD);
    P11_TRY(output_length(&n, op, last));
    if (out && op->use == P11_DECRYPT && is_rsa_cipher(op))
        return decrypt_rsa(op, last, out, out_bytes);
    const bool fits = out && *out_bytes >= n;
    *out_bytes = n;
    P11_REQUIRE(fits, out ? CKR_BUFFER_TOO_SMALL : CKR_OK);
    return produce(op, last, out, out_bytes);
}

/* Section 5.2: the operation stays active after a query for the length, or a short buffer. */
static CK_RV finish(CK_SESSION_HANDLE handle, enum p11_use use, struct pl_span last, CK_BYTE *out,
                    CK_ULONG *out_bytes)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(s->operations[use], CKR_OPERATION_NOT_INITIALIZED);
    const CK_RV rv =
        (use == P11_RECOVER ? recover : return_output)(s->operations[use], last, out, out_bytes);
    const bool asked_for_length = rv == CKR_BUFFER_TOO_SMALL || (rv == CKR_OK && !out);
    if (!asked_for_length)
        p11_operation_free(&s->operations[use]);
    return rv;
}

static CK_RV finish_verify(CK_SESSION_HANDLE handle, struct pl_span last, struct pl_span proof)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    P11_SESSION(s, handle);
    struct p11_operation *op PL_CLEANUP(p11_operation_free) = s->operations[P11_VERIFY];
    s->operations[P11_VERIFY] = NULL;
    P11_REQUIRE(op, CKR_OPERATION_NOT_INITIALIZED);
    P11_REQUIRE(proof.p, CKR_ARGUMENTS_BAD);
    P11_REQUIRE(proof.n == op->proof_bytes, CKR_SIGNATURE_LEN_RANGE);
    P11_TRY(absorb(op, last));
    if (is_pss(op)) { /* a vault accepts a salt of any length */
        P11_TRY(perform(&reply, op, proof));
        return p11_rsa_check_salt(op->key, proof, op->scheme, op->pss.sLen);
    }
    if (op->mechanism->type != CKM_RSA_PKCS || p11_rsa_is_digest_info(pl_wr_span(&op->input)))
        return perform(&reply, op, proof);
    /* No vault knows this hash, which the application could not name when it began. */
    uint8_t block[P11_RSA_BYTES_MAX];
    struct pl_span recovered;
    P11_TRY(p11_rsa_recover(&recovered, block, op->key, proof));
    return pl_span_eq(recovered, pl_wr_span(&op->input)) ? CKR_OK : CKR_SIGNATURE_INVALID;
}

/* ---- Saved states ---------------------------------------------------------------------------- */

/* OpenSSL and Java copy a hash in progress this way, as TLS needs for its transcript. */
struct saved_state {
    enum p11_use use;
    CK_MECHANISM_TYPE mechanism;
    CK_OBJECT_HANDLE key_handle;
    CK_RSA_PKCS_PSS_PARAMS parameter;
    union p11_hash_state hash;
    uint8_t checksum[SHA256_DIGEST_LENGTH];
};

/* OpenSSL trusts the lengths in `hash`, and handles mean something only until C_Finalize(), so the
 * checksum is keyed. A state has a fixed length, which rules out extending it. */
static uint8_t state_key[SHA256_DIGEST_LENGTH];

CK_RV p11_states_invalidate(void) { return p11_random(state_key, sizeof(state_key)); }

static struct pl_span checksum_of(uint8_t out[static SHA256_DIGEST_LENGTH],
                                  const struct saved_state *saved)
{
    union p11_hash_state h;
    p11_hash_start(&h, P11_SHA256);
    p11_hash_update(&h, P11_SHA256, PL_ARR(state_key));
    p11_hash_update(&h, P11_SHA256, pl_span(saved, offsetof(struct saved_state, checksum)));
    return p11_hash_finish(out, &h, P11_SHA256);
}

CK_RV C_GetOperationState(CK_SESSION_HANDLE handle, CK_BYTE *out, CK_ULONG *out_bytes)
{
    const struct p11_operation *op = NULL;
    struct saved_state saved;
    size_t active = 0;
    P11_SESSION(s, handle);
    P11_REQUIRE(out_bytes, CKR_ARGUMENTS_BAD);
    for (size_t use = 0; use < P11_USES; use++)
        if (s->operations[use]) {
            op = s->operations[use];
            active++;
        }
    P11_REQUIRE(op, CKR_OPERATION_NOT_INITIALIZED);
    P11_REQUIRE(active == 1 && op->mechanism->hash != P11_UNHASHED, CKR_STATE_UNSAVEABLE);
    const bool fits = out && *out_bytes >= sizeof(saved);
    *out_bytes = sizeof(saved);
    P11_REQUIRE(fits, out ? CKR_BUFFER_TOO_SMALL : CKR_OK);
    memset(&saved, 0, sizeof(saved)); /* also its padding */
    saved.use = op->use;
    saved.mechanism = op->mechanism->type;
    saved.key_handle = op->key_handle;
    saved.parameter = op->pss;
    saved.hash = op->hash;
    checksum_of(saved.checksum, &saved);
    memcpy(out, &saved, sizeof(saved));
    return CKR_OK;
}

/* The state names its key, so one that the application passes is ignored. */
CK_RV C_SetOperationState(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n,
                          CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE authentication_key)
{
    struct p11_operation *op PL_CLEANUP(p11_operation_free) = NULL;
    struct saved_state saved;
    uint8_t checksum[SHA256_DIGEST_LENGTH];
    (void)encryption_key, (void)authentication_key;
    P11_SESSION(s, handle);
    P11_REQUIRE(in, CKR_ARGUMENTS_BAD);
    P11_REQUIRE(n == sizeof(saved), CKR_SAVED_STATE_INVALID);
    memcpy(&saved, in, sizeof(saved));
    P11_REQUIRE(pl_ct_eq(checksum_of(checksum, &saved).p, saved.checksum, sizeof(checksum)),
                CKR_SAVED_STATE_INVALID);
    const CK_MECHANISM mechanism = {saved.mechanism, &saved.parameter, sizeof(saved.parameter)};
    P11_REQUIRE(create(&op, s, saved.use, &mechanism, saved.key_handle) == CKR_OK,
                CKR_SAVED_STATE_INVALID);
    op->hash = saved.hash;
    for (size_t use = 0; use < P11_USES; use++)
        p11_operation_free(&s->operations[use]);
    s->operations[saved.use] = op;
    op = NULL;
    return CKR_OK;
}

/* ---- Entry points ---------------------------------------------------------------------------- */

CK_RV C_SignInit(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    return start(handle, P11_SIGN, mechanism, key);
}

CK_RV C_Sign(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *out, CK_ULONG *out_bytes)
{
    return finish(handle, P11_SIGN, pl_span(in, n), out, out_bytes);
}

CK_RV C_SignUpdate(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n)
{
    return update(handle, P11_SIGN, pl_span(in, n));
}

CK_RV C_SignFinal(CK_SESSION_HANDLE handle, CK_BYTE *out, CK_ULONG *out_bytes)
{
    return finish(handle, P11_SIGN, pl_span(NULL, 0), out, out_bytes);
}

CK_RV C_VerifyInit(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    return start(handle, P11_VERIFY, mechanism, key);
}

CK_RV C_Verify(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *proof,
               CK_ULONG proof_bytes)
{
    return finish_verify(handle, pl_span(in, n), pl_span(proof, proof_bytes));
}

CK_RV C_VerifyUpdate(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n)
{
    return update(handle, P11_VERIFY, pl_span(in, n));
}

CK_RV C_VerifyFinal(CK_SESSION_HANDLE handle, CK_BYTE *proof, CK_ULONG proof_bytes)
{
    return finish_verify(handle, pl_span(NULL, 0), pl_span(proof, proof_bytes));
}

CK_RV C_EncryptInit(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    return start(handle, P11_ENCRYPT, mechanism, key);
}

CK_RV C_Encrypt(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
                CK_ULONG *out_bytes)
{
    return finish(handle, P11_ENCRYPT, pl_span(in, n), out, out_bytes);
}

CK_RV C_EncryptUpdate(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
                      CK_ULONG *out_bytes)
{
    return update_cipher(handle, P11_ENCRYPT, pl_span(in, n), out, out_bytes);
}

CK_RV C_EncryptFinal(CK_SESSION_HANDLE handle, CK_BYTE *out, CK_ULONG *out_bytes)
{
    return finish(handle, P11_ENCRYPT, pl_span(NULL, 0), out, out_bytes);
}

CK_RV C_DecryptInit(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    return start(handle, P11_DECRYPT, mechanism, key);
}

CK_RV C_Decrypt(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
                CK_ULONG *out_bytes)
{
    return finish(handle, P11_DECRYPT, pl_span(in, n), out, out_bytes);
}

CK_RV C_DecryptUpdate(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
                      CK_ULONG *out_bytes)
{
    return update_cipher(handle, P11_DECRYPT, pl_span(in, n), out, out_bytes);
}

CK_RV C_DecryptFinal(CK_SESSION_HANDLE handle, CK_BYTE *out, CK_ULONG *out_bytes)
{
    return finish(handle, P11_DECRYPT, pl_span(NULL, 0), out, out_bytes);
}

CK_RV C_VerifyRecoverInit(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    return start(handle, P11_RECOVER, mechanism, key);
}

CK_RV C_VerifyRecover(CK_SESSION_HANDLE handle, CK_BYTE *proof, CK_ULONG proof_bytes, CK_BYTE *out,
                      CK_ULONG *out_bytes)
{
    return finish(handle, P11_RECOVER, pl_span(proof, proof_bytes), out, out_bytes);
}

CK_RV C_DigestInit(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism)
{
    return start(handle, P11_DIGEST, mechanism, CK_INVALID_HANDLE);
}

CK_RV C_Digest(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n, CK_BYTE *out, CK_ULONG *out_bytes)
{
    return finish(handle, P11_DIGEST, pl_span(in, n), out, out_bytes);
}

CK_RV C_DigestUpdate(CK_SESSION_HANDLE handle, CK_BYTE *in, CK_ULONG n)
{
    return update(handle, P11_DIGEST, pl_span(in, n));
}

/* Only a shared secret has a value that the module can read. */
CK_RV C_DigestKey(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE key)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(s->operations[P11_DIGEST], CKR_OPERATION_NOT_INITIALIZED);
    const struct p11_object *o = p11_object_get(s, key);
    if (o && o->secret.n)
        return absorb(s->operations[P11_DIGEST], o->secret);
    p11_operation_free(&s->operations[P11_DIGEST]);
    return o ? CKR_KEY_INDIGESTIBLE : CKR_KEY_HANDLE_INVALID;
}

CK_RV C_DigestFinal(CK_SESSION_HANDLE handle, CK_BYTE *out, CK_ULONG *out_bytes)
{
    return finish(handle, P11_DIGEST, pl_span(NULL, 0), out, out_bytes);
}
