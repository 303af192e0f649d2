/* The messages that the daemon sends. */
#include "integrations/locksmith/wire.h"

static const char *const names[] = {
    [PL_LS_ATTESTATION] = "attestation", [PL_LS_ACCEPTED] = "Accepted",
    [PL_LS_REJECTED] = "Rejected",       [PL_LS_APPROVED] = "Approved",
    [PL_LS_ROTATED] = "Rotated",         [PL_LS_KEY] = "Key",
    [PL_LS_STATUS] = "Status",
};

static void put_fields(struct pl_jw *j, const struct pl_ls_reply *reply)
{
    pl_jw_open(j, '{');
    if (reply->kind == PL_LS_REJECTED) {
        pl_jw_put_str(j, "reason", pl_wr_span(&reply->bytes));
    } else if (reply->kind == PL_LS_ROTATED) {
        pl_jw_put_str(j, "bundle", pl_wr_span(&reply->bytes));
        pl_jw_put_hex(j, "mac", PL_ARR(reply->key));
    } else if (reply->kind == PL_LS_KEY) {
        pl_jw_put_hex(j, "key", PL_ARR(reply->node.key));
        pl_jw_put_hex(j, "chain_code", PL_ARR(reply->node.chain_code));
    } else {
        pl_jw_put_u64(j, "remaining", reply->remaining);
    }
    pl_jw_close(j, '}');
}

void pl_ls_reply_write(struct pl_wr *out, const struct pl_ls_reply *reply)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, names[reply->kind]);
    if (reply->kind == PL_LS_ATTESTATION)
        pl_ls_put_bytes(&j, pl_wr_span(&reply->bytes));
    else if (reply->kind == PL_LS_STATUS)
        pl_jw_raw(&j, pl_wr_span(&reply->bytes));
    else
        put_fields(&j, reply);
    if (reply->has_key) {
        pl_jw_key(&j, "public_key");
        pl_ls_put_bytes(&j, PL_ARR(reply->key));
    }
    pl_jw_close(&j, '}');
}

/* Reads one field of the reply's object. False if this kind of reply has no such field. */
static bool get_field(struct pl_json *j, struct pl_ls_reply *out, struct pl_span key, size_t max)
{
    enum pl_ls_reply_kind kind = out->kind;
    if ((kind == PL_LS_REJECTED && pl_span_is(key, "reason")) ||
        (kind == PL_LS_ROTATED && pl_span_is(key, "bundle")))
        pl_ls_get_text(j, &out->bytes, max);
    else if (kind == PL_LS_ROTATED && pl_span_is(key, "mac"))
        pl_json_hex_exact(j, out->key, sizeof(out->key));
    else if (kind == PL_LS_KEY && pl_span_is(key, "key"))
        pl_json_hex_exact(j, out->node.key, sizeof(out->node.key));
    else if (kind == PL_LS_KEY && pl_span_is(key, "chain_code"))
        pl_json_hex_exact(j, out->node.chain_code, sizeof(out->node.chain_code));
    else if ((kind == PL_LS_ACCEPTED || kind == PL_LS_APPROVED) && pl_span_is(key, "remaining"))
        pl_json_u53(j, PL_LS_HOLDERS_MAX, &out->remaining);
    else
        return false;
    return true;
}

/* True if all fields of this kind of reply are present. */
static bool get_body(struct pl_json *j, struct pl_ls_reply *out, size_t max)
{
    struct pl_span key, raw = {0};
    unsigned fields = 0;
    if (out->kind == PL_LS_ATTESTATION) {
        out->bytes = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
        pl_ls_get_bytes(j, &out->bytes);
        return out->bytes.n > 0;
    }
    if (out->kind == PL_LS_STATUS) {
        out->bytes = pl_wr_heap(max);
        if (pl_json_raw(j, &raw))
            pl_wr_bytes(&out->bytes, raw);
        return out->bytes.n > 0;
    }
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (get_field(j, out, key, max))
            fields++;
        else
            pl_json_skip(j);
    }
    return fields == (out->kind == PL_LS_ROTATED || out->kind == PL_LS_KEY ? 2 : 1);
}

static enum pl_ls_reply_kind kind_of(struct pl_span name)
{
    for (enum pl_ls_reply_kind kind = PL_LS_ATTESTATION; kind <= PL_LS_STATUS; kind++)
        if (pl_span_is(name, names[kind]))
            return kind;
    return 0;
}

pl_err pl_ls_reply_read(struct pl_ls_reply *out, struct pl_span in)
{
    struct pl_json j;
    struct pl_span key;
    bool complete = false;
    pl_json_init(&j, in);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        enum pl_ls_reply_kind kind = kind_of(key);
        if (kind && out->kind) {
            pl_json_refuse(&j, PL_FAIL(JSON_VALUE));
        } else if (kind) {
            out->kind = kind;
            complete = get_body(&j, out, in.n);
        } else if (pl_span_is(key, "public_key")) {
            out->has_key = pl_ls_get_exact(&j, out->key, sizeof(out->key));
        } else {
            pl_json_skip(&j);
        }
    }
    return pl_ls_get_end(&j, complete, "a reply of a locksmith");
}

void pl_ls_reply_free(struct pl_ls_reply *reply)
{
    pl_wr_free(&reply->bytes);
    pl_wipe(reply, sizeof(*reply));
}
