/* What all uses of a typed key have in common: reading their items, choosing the key version, and
 * running them under a permit. */
#include "policy/params.h"
#include "vault/records/kv_key.h"
#include "vault/member/member.h"

#include <string.h>

#define KIND_USE(name, reader) [PL_OP_##name] = &pl_use_##reader,
#define KIND_NOTHING(name, reader)
#define KIND_CREATION(name, reader)
#define KIND_DOCUMENT(name, reader)
#define KIND_VERSION(name, reader)
#define KIND_TARGET(name, reader)
static const struct use_kind *const kinds[PL_OP_COUNT] = {
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, entry, reader, finisher)                                               \
    KIND_##binds(name, reader)
#include "key/op.def"
#undef PL_OP
};

static const struct use_kind *const threshold_kinds[PL_OP_COUNT] = {
    [PL_OP_SIGN] = &pl_use_sign_share,
    [PL_OP_WRAP] = &pl_use_wrap_parts,
    [PL_OP_UNWRAP] = &pl_use_unwrap_parts,
    [PL_OP_AGREE] = &pl_use_agree_part,
};

/* ---- Reading --------------------------------------------------------------------------------- */

static void point_at(const struct pl_turn *t, char *pointer, size_t item, unsigned members)
{
    struct pl_wr w = pl_wr_fixed(pointer, PL_JSON_POINTER_MAX - 1);
    if (t->call.batch) {
        pl_wr_str(&w, "/items/");
        pl_wr_decimal(&w, item);
    }
    if (members) {
        pl_wr_u8(&w, '/');
        pl_wr_str(&w, pl_api_first_member(PL_API_use, &t->use.item[item], members).name);
    }
    pointer[w.n] = 0;
}

static pl_err check_item(const struct pl_turn *t, size_t i, char *pointer)
{
    const struct use_kind *kind = t->use.kind;
    const struct pl_api_use *item = &t->use.item[i];
    const unsigned single = USE_KEEP | USE_KEK_STATEMENTS | USE_STATEMENTS;
    const unsigned takes = t->call.batch ? kind->takes & ~single : kind->takes | USE_STATEMENTS;
    const unsigned has = (unsigned)pl_api_members(PL_API_use, item);
    const unsigned extra = has & ~takes, missing = kind->needs & ~has;
    pl_err e = extra         ? PL_FAIL(USE_MEMBER)
               : missing     ? PL_FAIL(JSON_MISSING)
               : kind->check ? kind->check(item)
                             : PL_OK;
    if (e != PL_OK)
        point_at(t, pointer, i, extra ? extra : missing);
    return e;
}

static pl_err read_items(struct pl_turn *t, struct pl_spans *out_statements, struct pl_api_in *in)
{
    if (t->call.batch) {
        struct pl_api_batch batch;
        PL_TRY(pl_api_read_batch(&batch, in));
        PL_REQUIRE(batch.items.n > 0, JSON_LENGTH);
        t->use.item = batch.items.v;
        t->use.items = batch.items.n;
        *out_statements = batch.statements;
        return PL_OK;
    }
    struct pl_api_use *one = (void *)pl_arena_take(in->scratch, sizeof(*one));
    PL_REQUIRE(one, NO_MEMORY);
    if (in->body.n)
        PL_TRY(pl_api_read_use(one, in));
    t->use.item = one;
    t->use.items = 1;
    *out_statements = one->statements;
    return PL_OK;
}

pl_err pl_read_uses(struct pl_turn *t, struct pl_spans *out_statements, struct pl_api_in *in)
{
    PL_TRY(read_items(t, out_statements, in));
    const bool joint = t->use.item->has_operation && threshold_kinds[t->call.op];
    t->use.kind = (joint ? threshold_kinds : kinds)[t->call.op];
    if (t->use.kind == &pl_use_sign_share && !t->use.item->has_round)
        t->use.kind = &pl_use_sign_parts;
    for (size_t i = 0; i < t->use.items; i++) {
        PL_TRY(check_item(t, i, in->pointer));
        PL_REQUIRE(t->use.item[i].round == t->use.item->round, JSON_VALUE);
    }
    t->use.round = (unsigned)t->use.item->round;
    t->further = pl_further_op(t);
    t->use.state = (void *)pl_arena_take(in->scratch, t->use.items * sizeof(*t->use.state));
    PL_REQUIRE(t->use.state, NO_MEMORY);
    return PL_OK;
}

/* The caller of a wrapped_blob does not have its ciphertext, so statements for its key-encryption
 * key cover the blob's handle instead. No blob is as short as a handle. */
pl_err pl_bind_uses(struct pl_turn *t, const struct pl_env *env)
{
    const struct pl_api_use stored = {.has_data = true, .data = PL_ARR(t->call.via)};
    if (t->statements == 0)
        return PL_OK;
    return pl_params_of_use(env->crypto, &t->act.params, t->call.has_via ? &stored : t->use.item,
                            t->use.items);
}

/* ---- Choosing versions ----------------------------------------------------------------------- */

/* The numbers of a threshold key have a gap where a restore has lost an epoch. */
static bool has_version(const struct record *r, uint64_t version)
{
    struct key_version v;
    return version >= 1 && version <= r->birth.typed.versions &&
           (!r->birth.typed.threshold ||
            pl_version_find(&v, pl_span(r->sealed, r->sealed_n), (uint32_t)version) == PL_OK);
}

pl_err pl_check_key_version(const struct record *r, uint64_t version)
{
    PL_REQUIRE(has_version(r, version), KEY_VERSION);
    PL_REQUIRE(version >= r->birth.typed.min_version, KEY_VERSION_RETIRED);
    return PL_OK;
}

static pl_err choose_version(uint32_t *out, const struct pl_turn *t, const struct pl_api_use *item)
{
    const struct use_kind *kind = t->use.kind;
    *out = item->has_version ? (uint32_t)item->version : t->record->birth.typed.versions;
    if (kind->version)
        PL_TRY(kind->version(out, t->record, item));
    /* A member can derive the subkeys of a version that it has missed, or that a restore undid. */
    if (kind == &pl_use_unwrap_parts && *out >= t->record->birth.typed.min_version &&
        *out <= PL_LIMIT_THRESHOLD_VERSIONS)
        return PL_OK;
    return pl_check_key_version(t->record, *out);
}

pl_err pl_prepare_uses(struct pl_turn *t, const struct pl_env *env)
{
    const struct use_kind *kind = t->use.kind;
    const bool stored = t->record->birth.type == PL_KEY_WRAPPED_BLOB;
    const bool threshold = t->record->birth.typed.threshold;
    PL_REQUIRE(threshold || !t->use.item->has_operation, USE_MEMBER);
    PL_REQUIRE(!threshold || t->use.item->has_operation || t->call.op == PL_OP_VERIFY,
               KEY_THRESHOLD);
    PL_REQUIRE(!stored || !(t->call.batch || t->call.has_via), KEY_TYPE_OP);
    PL_REQUIRE(!pl_type_row(t->record->birth.type)->slow || t->use.items <= PL_LIMIT_SLOW_BATCH,
               BATCH_SLOW);
    for (size_t i = 0; i < t->use.items; i++) {
        struct use_state *s = &t->use.state[i];
        s->error = choose_version(&s->logged.version, t, &t->use.item[i]);
        s->logged.version = s->error == PL_OK ? s->logged.version : 0;
        s->logged.has_input = kind->logs_input;
        s->logged.has_operation = t->use.item[i].has_operation;
        memcpy(s->logged.operation, t->use.item[i].operation, sizeof(s->logged.operation));
        if (pl_is_kv_key(t->record))
            PL_TRY(pl_kv_key_prepare_use(s, env->crypto, t->use.item[i].context));
        else if (kind->logs_input)
            PL_TRY(pl_use_input_sha256(env->crypto, s->logged.input, &t->use.item[i]));
    }
    PL_TRY(threshold ? pl_prepare_threshold_uses(t, env) : PL_OK);
    return t->call.batch ? PL_OK : t->use.state[0].error;
}

/* ---- Running --------------------------------------------------------------------------------- */

/* A stored secret is at most twice as long as its imported form. Taking no more than that keeps the
 * wiping of the arena cheap for small keys. */
static size_t secret_room(const struct record *r)
{
    if (r->birth.typed.threshold)
        return MEMBER_SECRET_ROOM;
    return 2 * pl_type_row(r->birth.type)->raw_max + 1;
}

static pl_err begin_run(struct use_run *u, const struct pl_turn *t, const struct pl_env *env,
                        const struct permit *p)
{
    *u = (struct use_run){.turn = t, .env = env, .record = p->record};
    u->key = (void *)pl_arena_take(env->secrets, sizeof(*u->key));
    u->secret = pl_arena_take(env->secrets, secret_room(p->record));
    PL_REQUIRE(u->key && u->secret, NO_MEMORY);
    return PL_OK;
}

static void close_version(struct use_run *u)
{
    if (u->version)
        pl_type_close(u->key);
    pl_member_close_version(u);
    u->version = 0;
}

static pl_err open_whole(struct use_run *u, uint32_t number)
{
    const struct record *r = u->record;
    const struct version_seal at = {u->env->crypto, u->env->keys, r->handle};
    struct key_version v;
    PL_TRY(pl_version_find(&v, pl_span(r->sealed, r->sealed_n), number));
    const size_t n = pl_version_secret_bytes(&v);
    PL_REQUIRE(n <= secret_room(r), BUG);
    PL_TRY(pl_version_open(u->secret, &at, &v));
    u->held = pl_span(u->secret, n);
    u->pub = v.pub;
    return PL_OK;
}

static pl_err open_version(struct use_run *u, uint32_t number)
{
    const struct record *r = u->record;
    if (u->version == number)
        return PL_OK;
    close_version(u);
    PL_TRY(r->birth.typed.threshold ? pl_member_open_version(u, number) : open_whole(u, number));
    if (r->birth.typed.threshold) /* by itself, a member has only the public key */
        pl_type_open(u->key, u->env->crypto, r->birth.type, (struct pl_span){0},
                     pl_span_sub(u->pub, 0, pl_type_row(r->birth.type)->public_n));
    else
        pl_type_open(u->key, u->env->crypto, r->birth.type, u->held, u->pub);
    u->version = number;
    return PL_OK;
}

uint8_t *pl_use_output(struct use_run *u, struct pl_span *out_span, size_t n)
{
    uint8_t *p = pl_arena_take(u->env->secrets, n + 1);
    *out_span = pl_span(p, p ? n : 0);
    return p;
}

pl_err pl_use_any_version(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out,
                          pl_err (*check)(struct use_run *u, const struct pl_api_use *item),
                          enum pl_code mismatch)
{
    const uint32_t oldest = item->has_version ? u->version : u->record->birth.typed.min_version;
    /* A request may try each version of a slow secret once. */
    const uint32_t slow_try = VERIFY_TRIES / pl_versions_max(u->record->birth.type);
    pl_err e = check(u, item);
    for (uint32_t next = u->version; pl_err_code(e) == mismatch && next-- > oldest;) {
        if (!has_version(u->record, next))
            continue;
        u->tries += u->key->row->slow && u->turn->call.op != PL_OP_VERIFY ? slow_try : 1;
        PL_REQUIRE(u->tries <= VERIFY_TRIES, USE_TRIES);
        PL_TRY(open_version(u, next));
        e = check(u, item);
    }
    out->has_valid = true;
    out->valid = e == PL_OK;
    out->has_version = out->valid;
    out->version = u->version;
    return pl_err_code(e) == mismatch ? PL_OK : e;
}

static pl_err run_item(struct use_run *u, struct pl_api_used *out)
{
    const struct use_state *s = &u->turn->use.state[u->item];
    PL_TRY(s->error);
    PL_TRY(open_version(u, s->logged.version));
    out->has_version = true;
    out->version = u->version;
    return u->turn->use.kind->run(u, &u->turn->use.item[u->item], out);
}

/* In a batch a failure is that item's result; otherwise it is the request's. */
static pl_err write_item(struct use_run *u, const struct permit *p, struct pl_wr *body)
{
    const struct pl_turn *t = u->turn;
    const bool allowed = u->item < p->items;
    const size_t mark = pl_arena_mark(u->env->secrets);
    struct pl_api_used m = {.has_index = false};
    char code[PL_CODE_TEXT];
    pl_err e = allowed ? run_item(u, &m) : t->use.refusal;
    if (e != PL_OK && t->call.batch) {
        pl_api_code(code, pl_err_code(e));
        m = (struct pl_api_used){.has_error = true, .error = code};
        e = PL_OK;
    }
    m.has_index = allowed;
    m.index = t->use.state[u->item].index;
    if (e == PL_OK)
        e = pl_api_write_used(body, &m);
    pl_arena_release(u->env->secrets, mark);
    return e;
}

pl_err pl_finish_uses(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                      struct pl_wr *body)
{
    struct use_run u;
    pl_err e = PL_OK;
    PL_TRY(begin_run(&u, t, env, p));
    pl_wr_str(body, t->call.batch ? "{\"items\":[" : "");
    for (; e == PL_OK && u.item < t->use.items; u.item++) {
        pl_wr_str(body, u.item ? "," : "");
        e = write_item(&u, p, body);
    }
    close_version(&u);
    PL_TRY(e);
    pl_wr_str(body, t->call.batch ? "]}" : "");
    return pl_wr_end(body);
}

pl_err pl_finish_typed_export(const struct pl_turn *t, const struct pl_env *env,
                              const struct permit *p, struct pl_wr *body)
{
    struct use_run u;
    PL_TRY(begin_run(&u, t, env, p));
    uint8_t *room = pl_arena_take(env->secrets, PL_KEY_SECRET_MAX);
    PL_REQUIRE(room && p->record->birth.typed.exportable, BUG);
    struct pl_wr raw = pl_wr_fixed(room, PL_KEY_SECRET_MAX);
    PL_TRY(open_version(&u, t->change.use.version));
    pl_err e = pl_type_export(u.key, &raw);
    close_version(&u);
    PL_TRY(e);
    return pl_api_write_used(body, &(struct pl_api_used){.has_data = true,
                                                         .data = pl_wr_span(&raw),
                                                         .has_index = true,
                                                         .index = p->index,
                                                         .has_version = true,
                                                         .version = t->change.use.version});
}
