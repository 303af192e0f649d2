/* wrap and unwrap, and the wrapped_blob: a blob that the vault stores under a policy of its own.
 * Its public bytes are the handle of its key-encryption key, and its secret is the blob and the
 * context as vectors. */
#include "vault/ops/ops.h"
#include "vault/records/kv_key.h"

#include <string.h>

static struct pl_blob_binding binding_of(const struct use_run *u, const struct pl_api_use *item)
{
    return (struct pl_blob_binding){u->record->birth.key_id, u->version,
                                    pl_use_associated_data(u->record, item)};
}

static pl_err check_wrap(const struct pl_api_use *item)
{
    PL_REQUIRE(item->data.n <= WRAP_BYTES_MAX, USE_TOO_LONG);
    PL_REQUIRE(!item->has_iv || item->raw, USE_MEMBER);
    return PL_OK;
}

/* ---- RSA, whose ciphertext is what other programs make and names no version ------------------ */

static pl_err begin_rsa(struct use_run *u, const struct pl_api_use *item)
{
    struct pl_span room;
    uint8_t *p = pl_use_output(u, &room, u->key->row->signature_n);
    PL_REQUIRE(!item->raw && !item->has_iv && !item->has_keep, USE_MEMBER);
    PL_REQUIRE(p, NO_MEMORY);
    u->output = pl_wr_fixed(p, room.n);
    return PL_OK;
}

static pl_err wrap_rsa(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    const struct pl_encrypt_input in = {item->data, item->context, pl_use_scheme(item)};
    PL_TRY(begin_rsa(u, item));
    PL_TRY(pl_type_encrypt(u->key, &u->output, &in));
    out->has_data = true;
    out->data = pl_wr_span(&u->output);
    return PL_OK;
}

static pl_err try_rsa(struct use_run *u, const struct pl_api_use *item)
{
    const struct pl_encrypt_input in = {item->data, item->context, pl_use_scheme(item)};
    return pl_type_decrypt(u->key, &u->output, &in);
}

static pl_err unwrap_rsa(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    PL_TRY(begin_rsa(u, item));
    PL_TRY(pl_use_any_version(u, item, out, try_rsa, PL_E_BLOB_CONTEXT));
    PL_REQUIRE(out->valid, BLOB_CONTEXT);
    out->has_valid = false;
    out->has_data = true;
    out->data = pl_wr_span(&u->output);
    return PL_OK;
}

/* ---- AES-GCM -------------------------------------------------------------------------------- */

static pl_err wrap(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    const struct pl_blob_binding binding = binding_of(u, item);
    if (u->key->functions->encrypt)
        return wrap_rsa(u, item, out);
    PL_REQUIRE(!item->has_scheme, USE_MEMBER);
    const size_t n = item->data.n + (item->raw ? PL_GCM_TAG_BYTES : PL_BLOB_OVERHEAD);
    uint8_t *sealed = pl_use_output(u, &out->data, n);
    PL_REQUIRE(sealed, NO_MEMORY);
    PL_REQUIRE(!item->has_iv || pl_type_row(u->record->birth.type)->caller_iv, USE_MEMBER);
    PL_TRY(pl_random_public(out->iv, sizeof(out->iv), u->env, u->item));
    out->has_data = true;
    out->has_iv = item->raw && !item->has_iv;
    const struct pl_span iv = item->has_iv ? item->iv : PL_ARR(out->iv);
    return item->raw ? pl_type_wrap_raw(u->key, sealed, iv, item->context, item->data)
                     : pl_type_wrap(u->key, sealed, &binding, out->iv, item->data);
}

static pl_err check_unwrap(const struct pl_api_use *item)
{
    PL_REQUIRE(item->data.n <= WRAP_BYTES_MAX + PL_BLOB_OVERHEAD, USE_TOO_LONG);
    /* With this padding every version gives a plaintext, so the vault cannot find the right one. */
    PL_REQUIRE(pl_use_scheme(item) != PL_SCHEME_PKCS1 || item->has_version, JSON_MISSING);
    if (!item->has_keep)
        return PL_OK;
    PL_REQUIRE(!item->has_iv, USE_MEMBER);
    PL_REQUIRE(pl_key_type_of(pl_span_str(item->keep)) == PL_KEY_WRAPPED_BLOB, JSON_VALUE);
    return PL_OK;
}

static pl_err unwrap_version(uint32_t *out, const struct record *r, const struct pl_api_use *item)
{
    if (r->birth.type == PL_KEY_WRAPPED_BLOB) {
        PL_REQUIRE(!item->has_data && !item->has_context && !item->has_iv && !item->has_keep &&
                       !item->has_scheme,
                   USE_MEMBER);
        return PL_OK;
    }
    PL_REQUIRE(!item->has_kek_statements, USE_MEMBER);
    if (item->has_iv || pl_type_functions(r->birth.type)->decrypt)
        return PL_OK;
    PL_TRY(pl_blob_version(out, item->data));
    PL_REQUIRE(!item->has_version || item->version == *out, KEY_VERSION);
    return PL_OK;
}

/* The blob has been opened, so it is valid; its plaintext is not returned. */
static pl_err keep_blob(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    const size_t n = 4 + item->data.n + 4 + item->context.n;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(n);
    pl_wr_vec(&w, item->data);
    pl_wr_vec(&w, item->context);
    PL_TRY(pl_wr_end(&w));
    return pl_ticket_seal(u, out,
                          &(struct ticket){.type = PL_KEY_WRAPPED_BLOB,
                                           .secret = pl_wr_span(&w),
                                           .pub = PL_ARR(u->record->handle)});
}

static pl_err unwrap(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    const struct pl_blob_binding binding = binding_of(u, item);
    const size_t overhead = item->has_iv ? PL_GCM_TAG_BYTES : PL_BLOB_OVERHEAD;
    if (u->key->functions->decrypt)
        return unwrap_rsa(u, item, out);
    PL_REQUIRE(!item->has_scheme, USE_MEMBER);
    PL_REQUIRE(item->data.n >= overhead, BLOB_FORMAT);
    uint8_t *plain = pl_use_output(u, &out->data, item->data.n - overhead);
    PL_REQUIRE(plain, NO_MEMORY);
    PL_TRY(item->has_iv ? pl_type_unwrap_raw(u->key, plain, item->iv, item->context, item->data)
                        : pl_type_unwrap(u->key, plain, &binding, item->data));
    out->has_data = !item->has_keep;
    return item->has_keep ? keep_blob(u, item, out) : PL_OK;
}

pl_err pl_finish_stored_blob(const struct pl_turn *t, const struct pl_env *env,
                             const struct record *r, struct pl_wr *body)
{
    const struct version_seal at = {env->crypto, env->keys, r->handle};
    struct key_version v;
    PL_TRY(pl_version_find(&v, pl_span(r->sealed, r->sealed_n), 1));
    const size_t n = pl_version_secret_bytes(&v);
    uint8_t *stored = pl_arena_take(env->secrets, n);
    PL_REQUIRE(stored, NO_MEMORY);
    PL_TRY(pl_version_open(stored, &at, &v));
    struct pl_rd in = pl_rd(pl_span(stored, n));
    struct pl_api_use m = {.has_context = true,
                           .has_data = true,
                           .has_statements = t->use.item->has_kek_statements,
                           .statements = t->use.item->kek_statements};
    m.data = pl_rd_vec(&in, n);
    m.context = pl_rd_vec(&in, n);
    PL_TRY(pl_rd_end(&in));
    return pl_api_write_use(body, &m);
}

bool pl_turn_follow_up(const struct pl_turn *t, struct pl_call *out)
{
    const struct record *r = t->record;
    struct key_version v;
    if (t->call.op != PL_OP_UNWRAP || !r || r->birth.type != PL_KEY_WRAPPED_BLOB ||
        pl_version_find(&v, pl_span(r->sealed, r->sealed_n), 1) != PL_OK ||
        v.pub.n != PL_HANDLE_BYTES)
        return false;
    *out = (struct pl_call){.op = PL_OP_UNWRAP,
                            .has_handle = true,
                            .authorization = t->call.authorization,
                            .has_via = true};
    memcpy(out->handle, v.pub.p, PL_HANDLE_BYTES);
    memcpy(out->via, t->call.handle, PL_HANDLE_BYTES);
    return true;
}

const struct use_kind pl_use_wrap = {
    .takes = USE_CONTEXT | USE_DATA | USE_IV | USE_RAW | USE_SCHEME,
    .needs = USE_DATA,
    .check = check_wrap,
    .run = wrap,
};

const struct use_kind pl_use_unwrap = {
    .takes =
        USE_CONTEXT | USE_DATA | USE_IV | USE_KEEP | USE_KEK_STATEMENTS | USE_SCHEME | USE_VERSION,
    .check = check_unwrap,
    .version = unwrap_version,
    .run = unwrap,
};
