/* Calls as requests, and responses as results. */
#include "client/hsm/hsm.h"

#include <stdlib.h>
#include <string.h>

enum { PATH_TEXT_MAX = 193, VERSION_MAX = 1024 };

#define USE(op, path)                                                                              \
    {                                                                                              \
        PL_OP_##op, "/" path, "/batch/" path                                                       \
    }
static const struct operation {
    enum pl_op op;
    const char *path, *batch_path; /* the second is NULL unless it is a use of the key */
} operations[PL_HSM_OPS] = {
    [PL_HSM_SIGN] = USE(SIGN, "sign"),
    [PL_HSM_VERIFY] = USE(VERIFY, "verify"),
    [PL_HSM_WRAP] = USE(WRAP, "wrap"),
    [PL_HSM_UNWRAP] = USE(UNWRAP, "unwrap"),
    [PL_HSM_MAC] = USE(MAC, "mac"),
    [PL_HSM_MAC_VERIFY] = USE(MAC_VERIFY, "mac_verify"),
    [PL_HSM_DERIVE] = USE(DERIVE, "derive"),
    [PL_HSM_ROTATE] = {PL_OP_ROTATE, "/rotate", NULL},
    [PL_HSM_EXPORT] = {PL_OP_EXPORT, "/export", NULL},
    [PL_HSM_DESCRIBE] = {PL_OP_DESCRIBE, "", NULL},
    [PL_HSM_AGREE] = USE(AGREE, "agree"),
};

enum pl_op pl_encoded_op(const struct pl_encoded *e) { return operations[e->op].op; }

static bool verifies(enum pl_hsm_op op) { return op == PL_HSM_VERIFY || op == PL_HSM_MAC_VERIFY; }

/* ---- Requests -------------------------------------------------------------------------------- */

pl_err pl_hsm_check_op(const struct pl_hsm_key *key, enum pl_hsm_op op)
{
    if (op < PL_HSM_SIGN || (size_t)op >= sizeof(operations) / sizeof(*operations))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "unknown operation");
    const struct pl_op_row *row = pl_op_row(operations[op].op);
    /* The vault decides; this only gives a better message sooner. */
    if (key->threshold && pl_hsm_row(key)->family == PL_FAMILY_RSA &&
        (op == PL_HSM_WRAP || op == PL_HSM_UNWRAP))
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD), "a threshold RSA key only signs");
    if (op == PL_HSM_EXPORT || pl_op_fits(operations[op].op, key->type))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a key of type %s cannot %s",
                          pl_key_type_word(key->type), row->word);
}

static pl_err check_size(const char *what, size_t n, size_t max)
{
    if (n <= max)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(INPUT_SIZE), "the %s may have at most %zu bytes", what, max);
}

pl_err pl_hsm_scheme(enum pl_scheme *out, const struct pl_hsm_key *key, enum pl_hsm_op op,
                     const struct pl_hsm_options *o)
{
    *out = o->bip340 ? PL_SCHEME_BIP340 : pl_scheme_of(pl_span_str(o->scheme));
    if (o->scheme &&
        (*out == PL_SCHEME_DEFAULT || strcmp(o->scheme, pl_scheme_row(*out)->word) != 0))
        return pl_hsm_explain(PL_FAIL(SIGN_SCHEME), "the scheme is unknown, or contradicts bip340");
    if (!o->scheme || pl_scheme_for(pl_hsm_row(key), operations[op].op, *out) != PL_SCHEME_COUNT)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(SIGN_SCHEME), "a key of type %s cannot %s with %s",
                          pl_hsm_key_type(key), pl_op_row(operations[op].op)->word, o->scheme);
}

pl_err pl_hsm_check_digest(const struct pl_hsm_key *key, enum pl_scheme scheme, size_t n)
{
    const size_t signs = pl_digest_bytes(pl_hsm_row(key), scheme),
                 wanted = signs ? signs : PL_SHA256_BYTES;
    if (n == wanted)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(DIGEST_SIZE), "it must have %zu bytes", wanted);
}

static size_t plaintext_max(const struct pl_type_row *row, enum pl_scheme scheme)
{
    if (row->family != PL_FAMILY_RSA)
        return PL_HSM_WRAP_MAX;
    return row->signature_n - 2 * pl_digest_bytes(row, scheme) - 2; /* RFC 8017 section 7.1.1 */
}

static pl_err check_call(const struct pl_hsm_key *key, const struct pl_hsm_call *call,
                         const struct pl_hsm_options *o, enum pl_scheme scheme)
{
    const bool wrap = call->op == PL_HSM_WRAP;
    PL_TRY(check_size(wrap ? "plaintext" : "input", call->data.n,
                      wrap ? plaintext_max(pl_hsm_row(key), scheme) : PL_HSM_DATA_MAX));
    PL_TRY(check_size("context", o->context.n, PL_HSM_CONTEXT_MAX));
    if (call->proof.n > PL_SIGNATURE_MAX)
        return call->op == PL_HSM_VERIFY ? PL_FAIL(SIGNATURE_SIZE) : PL_FAIL(MAC_SIZE);
    PL_TRY(o->digest ? pl_hsm_check_digest(key, scheme, call->data.n) : PL_OK);
    PL_REQUIRE(o->version <= VERSION_MAX && o->min_version <= VERSION_MAX, KEY_VERSION);
    PL_REQUIRE(o->path || call->op != PL_HSM_DERIVE, KEY_PATH);
    PL_REQUIRE(!o->path || (*o->path && strlen(o->path) <= PATH_TEXT_MAX), KEY_PATH);
    return PL_OK;
}

static pl_err check_pkcs1(const struct pl_hsm_options *o)
{
    if (o->context.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the scheme pkcs1 takes no context");
    if (!o->version)
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "the scheme pkcs1 cannot tell which version of the key a ciphertext "
            "is for; name the key version, which is 1 unless the key was rotated");
    return PL_OK;
}

static pl_err encode_iv(struct pl_api_use *m, const struct pl_hsm_call *call,
                        const struct pl_hsm_options *o)
{
    const struct pl_span data = pl_span_of(call->data);
    PL_REQUIRE(o->iv.n == 0 || o->plain_gcm, CALL_ARGUMENT);
    PL_REQUIRE(o->iv.n <= PL_HSM_IV_MAX, IV_SIZE);
    m->has_iv = o->iv.n > 0 || (o->plain_gcm && call->op == PL_HSM_UNWRAP);
    m->iv = pl_span_of(o->iv);
    if (m->has_iv && o->iv.n == 0) {
        PL_REQUIRE(data.n >= PL_GCM_IV_BYTES, BLOB_FORMAT);
        m->iv = pl_span_sub(data, 0, PL_GCM_IV_BYTES);
        m->data = pl_span_sub(data, PL_GCM_IV_BYTES, data.n - PL_GCM_IV_BYTES);
    }
    return PL_OK;
}

/* The default length is not sent, so that a request has one form for its approvers. */
static pl_err encode_salt(struct pl_api_use *m, const struct pl_type_row *row, enum pl_hsm_op op,
                          const struct pl_hsm_options *o)
{
    const enum pl_scheme scheme = (enum pl_scheme)m->scheme;
    if (!o->has_salt_length)
        return PL_OK;
    if (op != PL_HSM_SIGN || !pl_salt_fits(row, scheme, o->salt_length))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "salt_length is only for signing with PSS, and must leave room for "
                              "the digest and 2 bytes; shorten it or leave it out");
    m->has_salt_length = o->salt_length != pl_digest_bytes(row, scheme);
    m->salt_length = o->salt_length;
    return PL_OK;
}

static pl_err encode_item(struct pl_api_use *m, const struct pl_hsm_key *key,
                          const struct pl_hsm_call *call, const struct pl_hsm_options *o)
{
    const struct pl_span data = pl_span_of(call->data);
    const bool takes_data = call->op != PL_HSM_DERIVE && key->type != PL_KEY_WRAPPED_BLOB;
    enum pl_scheme scheme;
    PL_TRY(pl_hsm_scheme(&scheme, key, call->op, o));
    PL_TRY(check_call(key, call, o, scheme));
    PL_TRY(scheme == PL_SCHEME_PKCS1 ? check_pkcs1(o) : PL_OK);
    *m = (struct pl_api_use){
        .has_context = o->context.n > 0,
        .context = pl_span_of(o->context),
        .has_data = !o->digest && (takes_data || data.n > 0),
        .has_digest = o->digest,
        .has_path = o->path != NULL,
        .path = o->path,
        .has_scheme = scheme != PL_SCHEME_DEFAULT,
        .scheme = (enum pl_api_scheme)scheme,
        .has_signature = verifies(call->op),
        .signature = pl_span_of(call->proof),
        .has_version = o->version > 0,
        .version = o->version,
    };
    *(o->digest ? &m->digest : &m->data) = data;
    m->has_raw = m->raw = o->plain_gcm && call->op != PL_HSM_UNWRAP;
    PL_TRY(encode_salt(m, pl_hsm_row(key), call->op, o));
    return encode_iv(m, call, o);
}

pl_err pl_encode(struct pl_encoded *out, const struct pl_hsm_key *key,
                 const struct pl_hsm_call *calls, size_t n, bool batch)
{
    *out = (struct pl_encoded){.batch = batch};
    if (n == 0 || n > PL_HSM_BATCH_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a batch has 1 to %d calls",
                              PL_HSM_BATCH_MAX);
    PL_TRY(pl_hsm_check_op(key, calls->op));
    out->op = calls->op;
    if (batch && !operations[out->op].batch_path)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "this operation cannot be batched");
    out->item = n == 1 ? &out->one : calloc(n, sizeof(*out->item));
    PL_REQUIRE(out->item, NO_MEMORY);
    for (; out->items < n; out->items++) {
        const struct pl_hsm_call *call = &calls[out->items];
        struct pl_hsm_options o;
        if (call->op != out->op)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a batch has only one operation");
        PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), call->options));
        PL_TRY(encode_item(&out->item[out->items], key, call, &o));
        if (out->items == 0)
            out->options = o;
    }
    return PL_OK;
}

void pl_encoded_free(struct pl_encoded *e)
{
    if (e->item != &e->one)
        free(e->item);
}

static pl_err write_body(struct pl_wr *body, const struct pl_encoded *e, struct pl_spans s)
{
    const struct pl_hsm_options *o = &e->options;
    const bool any = s.n > 0;
    if (e->batch)
        return pl_api_write_batch(body, &(struct pl_api_batch){.items = {e->item, e->items},
                                                               .has_statements = any,
                                                               .statements = s});
    if (e->op == PL_HSM_ROTATE)
        return pl_api_write_rotate(body, &(struct pl_api_rotate){.has_min_version = o->min_version,
                                                                 .min_version = o->min_version,
                                                                 .has_statements = any,
                                                                 .statements = s});
    if (e->op == PL_HSM_EXPORT)
        return pl_api_write_export(body, &(struct pl_api_export){.has_version = o->version,
                                                                 .version = o->version,
                                                                 .has_statements = any,
                                                                 .statements = s});
    if (e->op == PL_HSM_DESCRIBE)
        return any ? pl_api_write_operation(
                         body, &(struct pl_api_operation){.has_statements = true, .statements = s})
                   : PL_OK;
    struct pl_api_use m = *e->item;
    m.has_statements = any;
    m.statements = s;
    return pl_api_write_use(body, &m);
}

pl_err pl_encoded_request(struct pl_exchange *x, struct pl_wr *body, const struct pl_encoded *e,
                          struct pl_spans statements)
{
    const pl_err written = write_body(body, e, statements);
    if (pl_err_code(written) == PL_E_NO_SPACE)
        return check_size("encoded request", SIZE_MAX, PL_NET_REQUEST_MAX);
    PL_TRY(written);
    x->method = e->op == PL_HSM_DESCRIBE ? "GET" : "POST";
    x->path = e->batch ? operations[e->op].batch_path : operations[e->op].path;
    x->body = pl_wr_span(body);
    x->repeatable = statements.n == 0; /* an approval is spent by the first attempt */
    return e->op == PL_HSM_ROTATE ? pl_hsm_idempotency_key(x->idempotency_key) : PL_OK;
}

/* ---- Responses ------------------------------------------------------------------------------- */

static struct pl_hsm_result *malformed(void) { return pl_result_failed(PL_FAIL(VAULT_ANSWER), ""); }

static struct pl_hsm_result *with_iv(const struct pl_api_used *m)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
    pl_wr_bytes(&w, PL_ARR(m->iv));
    pl_wr_bytes(&w, m->data);
    return w.bad ? pl_result_failed(PL_FAIL(NO_MEMORY), "")
                 : pl_result_new(pl_wr_span(&w), (uint32_t)m->version);
}

/* A mismatch keeps its version, from which pl_hsm_verify_any() goes on. */
static struct pl_hsm_result *verdict(enum pl_hsm_op op, const struct pl_api_used *m)
{
    if (!m->has_valid)
        return malformed();
    struct pl_hsm_result *r = pl_result_new((struct pl_span){0}, (uint32_t)m->version);
    if (r->error == PL_OK && !m->valid)
        r->error = op == PL_HSM_VERIFY ? PL_FAIL(SIGNATURE) : PL_FAIL(MAC_MISMATCH);
    return r;
}

static bool is_signature(const struct pl_type_row *row, size_t n)
{
    const enum pl_scheme longest = pl_scheme_for(row, PL_OP_SIGN, PL_SCHEME_ECDSA_RECOVERABLE);
    return n == row->signature_n || n == pl_signature_bytes(row, longest);
}

static struct pl_hsm_result *decode_item(const struct pl_hsm_key *key, enum pl_hsm_op op,
                                         const struct pl_api_used *m)
{
    const uint32_t version = (uint32_t)m->version;
    if (m->has_error)
        return pl_result_failed(pl_told_err(pl_api_code_of(pl_span_str(m->error))), "");
    if (verifies(op))
        return verdict(op, m);
    if (m->has_ticket)
        return pl_result_new(m->ticket, version);
    if (op == PL_HSM_DERIVE)
        return m->has_xpub ? pl_result_new(pl_span_str(m->xpub), version) : malformed();
    if (!m->has_data || (op == PL_HSM_SIGN && !is_signature(pl_hsm_row(key), m->data.n)) ||
        (op == PL_HSM_MAC && m->data.n != PL_SHA256_BYTES) ||
        (op == PL_HSM_AGREE && m->data.n != pl_hsm_row(key)->raw_max))
        return malformed();
    return m->has_iv ? with_iv(m) : pl_result_new(m->data, version);
}

static struct pl_hsm_result *decode_batch(const struct pl_hsm_key *key, enum pl_hsm_op op,
                                          size_t items, struct pl_api_in *in)
{
    struct pl_api_batch_used m;
    if (pl_api_read_batch_used(&m, in) != PL_OK || m.items.n != items)
        return malformed();
    struct pl_hsm_result *list = pl_result_list(items);
    for (size_t i = 0; i < list->items; i++)
        list->item[i] = decode_item(key, op, &m.items.v[i]);
    return list;
}

static struct pl_hsm_result *decode_description(struct pl_hsm_key *key, struct pl_api_in *in)
{
    struct pl_api_key m;
    if (pl_api_read_key(&m, in) != PL_OK || !m.has_commitment ||
        memcmp(m.commitment, key->commitment, sizeof(m.commitment)) != 0)
        return malformed();
    for (size_t i = 0; i < m.versions.n; i++)
        if (m.versions.v[i].has_public_key)
            pl_hsm_learn(key, (uint32_t)m.versions.v[i].version, m.versions.v[i].public_key);
    return pl_result_new(in->body, m.versions.n ? (uint32_t)m.versions.v[0].version : 0);
}

struct pl_hsm_result *pl_decode(struct pl_hsm_key *key, enum pl_hsm_op op, size_t batch_items,
                                struct pl_api_in *in)
{
    struct pl_api_rotated rotated;
    struct pl_api_used used;
    if (batch_items)
        return decode_batch(key, op, batch_items, in);
    if (op == PL_HSM_DESCRIBE)
        return decode_description(key, in);
    if (op != PL_HSM_ROTATE)
        return pl_api_read_used(&used, in) == PL_OK ? decode_item(key, op, &used) : malformed();
    if (pl_api_read_rotated(&rotated, in) != PL_OK)
        return malformed();
    return pl_result_new((struct pl_span){0}, (uint32_t)rotated.version);
}
