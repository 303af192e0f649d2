/* Signing and verifying a message that arrives in pieces, in the raw, DER, SSH and JWS formats. */
#include "client/base/ssh.h"
#include "client/keys/keys.h"
#include "private/uses.h"

#include <stdlib.h>
#include <string.h>

enum {
    JWS_HEADER_MAX = 1024,
    JWS_PAYLOAD_MAX = 90 * 1024, /* its signing input fits into PL_HSM_DATA_MAX */
    OUTPUT_MAX = 2 * PL_HSM_DATA_MAX,
};

struct pl_hsm_message {
    struct pl_hsm_key *key;
    enum pl_hsm_format format;
    struct pl_hsm_options options;
    enum pl_scheme scheme; /* as options.scheme names it */
    bool verify, ended;
    pl_err error;         /* of a failed update: an incomplete message must not be signed */
    struct pl_hash *hash; /* NULL: the message is kept in `input` */
    struct pl_wr input;
    struct pl_wr data; /* what the vault is sent; for a JWS to verify, at first its own input */
    uint8_t signature[PL_SIGNATURE_MAX];
    size_t signature_n;
    struct pl_sshsig ssh;
    uint8_t ssh_buffer[PL_SSHSIG_MAX];
};

static bool is_ecdsa(const struct pl_hsm_message *m)
{
    return pl_type_is_ecdsa(pl_hsm_row(m->key)) && m->scheme != PL_SCHEME_BIP340;
}

static bool is_rsa(const struct pl_hsm_message *m)
{
    return pl_hsm_row(m->key)->family == PL_FAMILY_RSA;
}

static void set_scheme(struct pl_hsm_message *m, enum pl_scheme scheme)
{
    m->scheme = scheme;
    m->options.scheme = scheme == PL_SCHEME_DEFAULT ? NULL : pl_scheme_row(scheme)->word;
}

/* The size of the hash that is sent in place of a bare message; 0 if the vault needs all of it. */
static size_t digest_bytes(const struct pl_hsm_message *m)
{
    return m->scheme == PL_SCHEME_BIP340 ? 0 : pl_digest_bytes(pl_hsm_row(m->key), m->scheme);
}

/* ---- JWS ------------------------------------------------------------------------------------- */

static const char *jws_algorithm(const struct pl_hsm_message *m)
{
    const char *of_scheme = pl_scheme_row(m->scheme)->jws;
    return of_scheme ? of_scheme : pl_hsm_row(m->key)->jws;
}

/* Unless the caller names a scheme, a token may use any of the six that an RSA key has. */
static void adopt_jws_scheme(struct pl_hsm_message *m, struct pl_span name)
{
    for (enum pl_scheme s = PL_SCHEME_DEFAULT; s < PL_SCHEME_COUNT; s++)
        if (is_rsa(m) && !m->options.scheme && pl_scheme_row(s)->jws &&
            pl_span_is(name, pl_scheme_row(s)->jws))
            set_scheme(m, s);
}

/* The version that "kid" names is then the one that signs. */
static pl_err write_jws_header(struct pl_wr *w, struct pl_hsm_message *m)
{
    pl_wr_str(w, "{\"alg\":\"");
    pl_wr_str(w, jws_algorithm(m));
    if (m->options.key_id && !m->options.path) {
        struct pl_known_version signer = {.version = m->options.version};
        char kid[PL_KEY_ID_SIZE];
        PL_TRY(pl_hsm_find_version(m->key, &signer, m->options.deadline_ms));
        PL_TRY(pl_hsm_key_id(kid, pl_hsm_row(m->key), signer.pub));
        m->options.version = signer.version;
        pl_wr_str(w, "\",\"kid\":\"");
        pl_wr_str(w, kid);
    }
    pl_wr_str(w, "\"}");
    return PL_OK;
}

static pl_err check_jws_header(struct pl_hsm_message *m, struct pl_span encoded)
{
    uint8_t text[JWS_HEADER_MAX];
    size_t n;
    PL_REQUIRE(pl_unb64u(text, sizeof(text), &n, encoded) == PL_OK, SIGNATURE_FORM);
    const struct pl_span header = pl_span(text, n), alg = pl_json_member(header, "alg");
    PL_REQUIRE(alg.n && !pl_json_member(header, "crit").n, SIGNATURE_FORM);
    const struct pl_span name =
        alg.n > 2 && alg.p[0] == '"' ? pl_span_sub(alg, 1, alg.n - 2) : PL_LIT("");
    adopt_jws_scheme(m, name);
    if (pl_span_is(name, jws_algorithm(m)))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(SIGNATURE_SIGNER), "its alg is not \"%s\"", jws_algorithm(m));
}

/* Keeps HEADER.PAYLOAD in m->data. */
static pl_err read_jws(struct pl_hsm_message *m, struct pl_span text)
{
    while (text.n && text.p[text.n - 1] <= ' ')
        text.n--;
    const uint8_t *first = memchr(text.p, '.', text.n), *last = memrchr(text.p, '.', text.n);
    PL_REQUIRE(first && first != last, SIGNATURE_FORM);
    const size_t signed_n = (size_t)(last - text.p);
    const struct pl_span signature = pl_span(last + 1, text.n - signed_n - 1);
    PL_TRY(check_jws_header(m, pl_span(text.p, (size_t)(first - text.p))));
    PL_REQUIRE(pl_unb64u_exact(m->signature, m->signature_n, signature) == PL_OK, SIGNATURE_FORM);
    pl_wr_bytes(&m->data, pl_span(text.p, signed_n));
    PL_REQUIRE(!m->data.bad, INPUT_SIZE);
    return PL_OK;
}

/* The payload of a JWS to verify is the message, or is detached (RFC 7515 appendix F). */
static pl_err end_jws(struct pl_hsm_message *m)
{
    struct pl_wr part PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_HSM_DATA_MAX);
    if (!m->verify) {
        PL_TRY(write_jws_header(&part, m));
        pl_wr_b64u(&m->data, pl_wr_span(&part));
        pl_wr_u8(&m->data, '.');
        PL_TRY(pl_wr_end(&part));
    }
    PL_TRY(pl_wr_end(&m->data));
    const uint8_t *dot = memchr(m->data.p, '.', m->data.n);
    const struct pl_span payload = pl_span(dot + 1, m->data.n - (size_t)(dot + 1 - m->data.p));
    if (payload.n == 0) {
        pl_wr_b64u(&m->data, pl_wr_span(&m->input));
        return PL_OK;
    }
    pl_wr_b64u(&part, pl_wr_span(&m->input));
    PL_TRY(pl_wr_end(&part));
    if (pl_span_eq(payload, pl_wr_span(&part)))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(SIGNATURE), "the payload of the JWS is not this message");
}

/* ---- Beginning ------------------------------------------------------------------------------- */

static pl_err begin_ssh(struct pl_hsm_message *m, const char *name_space, struct pl_span signature)
{
    const struct pl_span wanted = pl_span_str(name_space);
    if (wanted.n == 0 || wanted.n > PL_SSH_NAMESPACE_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the namespace has 1 to %d bytes",
                              PL_SSH_NAMESPACE_MAX);
    if (m->verify) {
        PL_TRY(pl_sshsig_read(&m->ssh, m->ssh_buffer, pl_hsm_row(m->key), signature));
        if (!pl_span_eq(m->ssh.name_space, wanted))
            return pl_hsm_explain(PL_FAIL(SIGNATURE_NAMESPACE), "%.*s", (int)m->ssh.name_space.n,
                                  (const char *)m->ssh.name_space.p);
        memcpy(m->signature, m->ssh.signature, m->signature_n);
        if (is_rsa(m) && !m->options.scheme)
            set_scheme(m, m->ssh.scheme);
    } else {
        if (is_rsa(m) && !m->options.scheme) /* as ssh-keygen does */
            set_scheme(m, PL_SCHEME_PKCS1_SHA512);
        m->ssh.scheme = m->scheme;
        memcpy(m->ssh_buffer, wanted.p, wanted.n);
        m->ssh.name_space = pl_span(m->ssh_buffer, wanted.n);
    }
    return pl_sha2_new(&m->hash, m->ssh.sha512 ? PL_SHA512_BYTES : PL_SHA256_BYTES);
}

static pl_err begin_bare(struct pl_hsm_message *m, struct pl_span signature)
{
    if (m->verify && m->format == PL_HSM_DER && is_ecdsa(m)) {
        PL_REQUIRE(pl_ecdsa_from_der(m->signature, m->signature_n, signature) == PL_OK,
                   SIGNATURE_FORM);
    } else if (m->verify) {
        if (signature.n != m->signature_n)
            return pl_hsm_explain(PL_FAIL(SIGNATURE_FORM),
                                  "it has %zu bytes, and a raw one has %zu", signature.n,
                                  m->signature_n);
        memcpy(m->signature, signature.p, signature.n);
    }
    return digest_bytes(m) && !m->options.digest ? pl_sha2_new(&m->hash, digest_bytes(m)) : PL_OK;
}

static pl_err check_format(const struct pl_hsm_message *m, const char *name_space)
{
    const bool enveloped = m->format == PL_HSM_SSH || m->format == PL_HSM_JOSE;
    if (!enveloped && m->format != PL_HSM_RAW && m->format != PL_HSM_DER)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "this is not a format for signed messages");
    if (name_space && m->format != PL_HSM_SSH)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only SSH signatures have a namespace");
    if (m->options.digest && enveloped)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "this format needs the message itself");
    if (m->scheme == PL_SCHEME_BIP340 && m->format != PL_HSM_RAW)
        return pl_hsm_explain(PL_FAIL(FORMAT_TYPE), "a BIP-340 signature is always raw");
    return PL_OK;
}

static pl_err check_scheme(const struct pl_hsm_message *m)
{
    const struct pl_type_row *row = pl_hsm_row(m->key);
    if ((m->format == PL_HSM_DER && !is_ecdsa(m) && !is_rsa(m)) ||
        (m->format == PL_HSM_SSH && !row->ssh))
        return pl_hsm_no_format(m->key);
    if (m->scheme == PL_SCHEME_ECDSA_RECOVERABLE && m->format != PL_HSM_RAW)
        return pl_hsm_explain(PL_FAIL(FORMAT_TYPE), "only a raw signature has a recovery id");
    if (m->format == PL_HSM_SSH && !pl_ssh_algorithm(row, m->scheme))
        return pl_hsm_explain(PL_FAIL(FORMAT_TYPE), "SSH has only pkcs1_sha256 and pkcs1_sha512");
    return PL_OK;
}

static pl_err begin(struct pl_hsm_message *m, const char *name_space, struct pl_span signature,
                    const struct pl_hsm_options *options)
{
    PL_TRY(pl_hsm_copy_sized(&m->options, sizeof(m->options), options));
    PL_TRY(pl_hsm_check_op(m->key, m->verify ? PL_HSM_VERIFY : PL_HSM_SIGN));
    PL_TRY(pl_hsm_scheme(&m->scheme, m->key, PL_HSM_SIGN, &m->options));
    PL_TRY(check_format(m, name_space));
    PL_TRY(check_scheme(m));
    m->signature_n = pl_signature_bytes(pl_hsm_row(m->key), m->scheme);
    if (m->format == PL_HSM_SSH)
        return begin_ssh(m, name_space, pl_without_bom(signature));
    if (m->format == PL_HSM_JOSE)
        return m->verify ? read_jws(m, pl_without_bom(signature)) : PL_OK;
    return begin_bare(m, signature);
}

pl_err pl_hsm_message_new(struct pl_hsm_message **out, struct pl_hsm_key *key,
                          enum pl_hsm_format format, const char *name_space,
                          const struct pl_bytes *signature, const struct pl_hsm_options *options)
{
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(!signature || signature->n, SIGNATURE_FORM);
    struct pl_hsm_message *m = malloc(sizeof(*m));
    PL_REQUIRE(m, NO_MEMORY);
    *m = (struct pl_hsm_message){
        .key = key,
        .format = format,
        .verify = signature != NULL,
        .error = PL_OK,
        .input = pl_wr_heap(format == PL_HSM_JOSE ? JWS_PAYLOAD_MAX : PL_HSM_DATA_MAX),
        .data = pl_wr_heap(PL_HSM_DATA_MAX)};
    const pl_err e = begin(m, name_space, signature ? pl_span_of(*signature) : PL_LIT(""), options);
    if (e == PL_OK)
        *out = m;
    else
        pl_hsm_message_free(m);
    return e;
}

void pl_hsm_message_free(struct pl_hsm_message *m)
{
    if (!m)
        return;
    pl_hash_free(m->hash);
    pl_wr_free(&m->input);
    pl_wr_free(&m->data);
    free(m);
}

/* ---- Input ----------------------------------------------------------------------------------- */

static pl_err append(struct pl_hsm_message *m, struct pl_span data)
{
    if (m->hash)
        return pl_hash_update(m->hash, data);
    if (m->options.digest && m->input.n + data.n > PL_SHA512_BYTES)
        return pl_hsm_check_digest(m->key, m->scheme, SIZE_MAX);
    if (data.n > m->input.max - m->input.n)
        return pl_hsm_explain(PL_FAIL(INPUT_SIZE), "at most %zu bytes in this format; %s",
                              m->input.max,
                              pl_hsm_row(m->key)->family == PL_FAMILY_ML_DSA
                                  ? "sign a list of checksums instead"
                                  : "the ssh format and ECDSA take any size");
    pl_wr_bytes(&m->input, data);
    return pl_wr_end(&m->input);
}

pl_err pl_hsm_message_update(struct pl_hsm_message *m, const void *data, size_t n)
{
    pl_hsm_enter();
    PL_REQUIRE(!m->ended, CALL_ARGUMENT);
    if (m->error == PL_OK)
        m->error = append(m, pl_span(data, n));
    return m->error;
}

/* An SSH signature names its key, and so the version that must verify it. */
static pl_err choose_ssh_version(struct pl_hsm_message *m)
{
    struct pl_known_version signer;
    memcpy(signer.pub, m->ssh.pub, sizeof(signer.pub));
    PL_TRY(pl_hsm_find_point(m->key, &signer, m->options.deadline_ms));
    if (m->options.version && m->options.version != signer.version)
        return pl_hsm_explain(PL_FAIL(SIGNATURE_SIGNER), "it was made by version %u",
                              (unsigned)signer.version);
    m->options.version = signer.version;
    return PL_OK;
}

static pl_err end_input(struct pl_hsm_message *m)
{
    uint8_t hash[PL_SHA512_BYTES];
    if (m->format == PL_HSM_JOSE)
        return end_jws(m);
    if (!m->hash) {
        pl_wr_bytes(&m->data, pl_wr_span(&m->input));
        return PL_OK;
    }
    PL_TRY(pl_hash_final(m->hash, hash));
    if (m->format == PL_HSM_SSH) {
        pl_sshsig_write_signed(&m->data, &m->ssh, hash);
        return m->verify ? choose_ssh_version(m) : PL_OK;
    }
    m->options.digest = true;
    pl_wr_bytes(&m->data, pl_span(hash, digest_bytes(m)));
    return PL_OK;
}

pl_err pl_hsm_message_call(struct pl_hsm_message *m, struct pl_hsm_call *out)
{
    *out = (struct pl_hsm_call){0};
    pl_hsm_enter();
    if (!m->ended && m->error == PL_OK)
        m->error = end_input(m);
    m->ended = true;
    PL_TRY(m->error);
    PL_REQUIRE(!m->data.bad, INPUT_SIZE);
    *out = (struct pl_hsm_call){.op = m->verify ? PL_HSM_VERIFY : PL_HSM_SIGN,
                                .data = {m->data.p, m->data.n},
                                .proof = {m->signature, m->verify ? m->signature_n : 0},
                                .options = &m->options};
    return PL_OK;
}

void pl_hsm_message_present(struct pl_hsm_message *m, const struct pl_bytes *approval)
{
    m->options.approval = approval;
    m->options.approvals = 1;
}

/* ---- Output ---------------------------------------------------------------------------------- */

static pl_err write_signature(struct pl_wr *w, struct pl_hsm_message *m,
                              const struct pl_hsm_result *r)
{
    const struct pl_span raw = pl_result_span(r);
    if (m->format == PL_HSM_SSH) {
        struct pl_known_version signer = {.version = r->version};
        const pl_err e = pl_hsm_find_version(m->key, &signer, m->options.deadline_ms);
        PL_TRY(pl_hsm_explain(e, "%s; the ssh format needs `describe` once the key was rotated",
                              pl_hsm_detail()));
        memcpy(m->ssh.pub, signer.pub, sizeof(m->ssh.pub));
        memcpy(m->ssh.signature, raw.p, raw.n);
        pl_sshsig_write(w, pl_hsm_row(m->key), &m->ssh);
    } else if (m->format == PL_HSM_JOSE) {
        pl_wr_bytes(w, pl_wr_span(&m->data));
        pl_wr_u8(w, '.');
        pl_wr_b64u(w, raw);
    } else if (m->format == PL_HSM_DER && is_ecdsa(m)) {
        pl_ecdsa_to_der(w, raw);
    } else {
        pl_wr_bytes(w, raw);
    }
    return PL_OK;
}

/* Whether s exceeds half the order of secp256k1, which a vault refuses (BIP-146). */
static bool has_high_s(const struct pl_hsm_message *m)
{
    static const uint8_t half_order[] =
        "\x7f\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"
        "\x5d\x57\x6e\x73\x57\xa4\x50\x1d\xdf\xe9\x2f\x46\x68\x1b\x20\xa0";
    const size_t n = sizeof(half_order) - 1;
    return is_ecdsa(m) && strcmp(pl_hsm_row(m->key)->curve, "secp256k1") == 0 &&
           memcmp(m->signature + n, half_order, n) > 0;
}

static pl_err verify(struct pl_hsm_message *m, const struct pl_hsm_call *call,
                     struct pl_hsm_result **out)
{
    const pl_err e = pl_hsm_verify_any(m->key, call, out);
    if (pl_err_code(e) != PL_E_SIGNATURE || !has_high_s(m))
        return e;
    return pl_hsm_explain(e,
                          "it has a high s, which secp256k1 keys never accept; if its signer "
                          "does not normalise signatures, replace s by the curve's order minus s");
}

pl_err pl_hsm_message_finish(struct pl_hsm_message *m, struct pl_hsm_result **out)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(OUTPUT_MAX);
    struct pl_hsm_call call;
    if (out)
        *out = NULL;
    PL_TRY(pl_hsm_message_call(m, &call));
    if (m->verify)
        return verify(m, &call, out);
    PL_TRY(pl_hsm_run(m->key, &call, &r));
    PL_TRY(write_signature(&w, m, r));
    return pl_result_of(out, &w, r->version);
}
