/* New typed keys and new versions. The material is sealed before the request is decided, and is
 * dropped if the request is refused. */
#include "policy/params.h"
#include "policy/team/annex.h"
#include "vault/holds/state.h"
#include "vault/member/member.h"
#include "vault/ops/fresh.h"

#include <string.h>

/* `exact`: the key must follow from this entropy, and not merely from some that is as good. */
static pl_err make_key(struct pl_key_material *out, struct pl_turn *t, const struct pl_env *env,
                       enum pl_key_type type, const uint8_t *entropy, bool exact)
{
    const struct pl_generation *done = env->generated;
    PL_TRY(pl_type_available(env->crypto, type));
    if (!pl_type_row(type)->slow || !env->order)
        return pl_type_generate(env->crypto, out, type, entropy);
    if (done && done->type == type &&
        (!exact || pl_ct_eq(done->entropy, entropy, PL_KEY_ENTROPY_BYTES))) {
        *out = done->key;
        return PL_OK;
    }
    out->secret_n = out->pub_n = 0;
    env->order->type = type;
    memcpy(env->order->entropy, entropy, PL_KEY_ENTROPY_BYTES);
    t->lacks_key = true;
    return PL_OK;
}

pl_err pl_generate_material(struct pl_key_material *out, struct pl_turn *t,
                            const struct pl_env *env, enum pl_key_type type)
{
    uint8_t *entropy = pl_arena_take(env->secrets, PL_KEY_ENTROPY_BYTES);
    PL_REQUIRE(entropy, NO_MEMORY);
    PL_TRY(pl_random_secret(entropy, PL_KEY_ENTROPY_BYTES, env, "key"));
    return make_key(out, t, env, type, entropy, false);
}

pl_err pl_seal_version(struct pl_turn *t, const struct pl_env *env, const struct key_version *v,
                       struct pl_span secret)
{
    uint8_t salt[VERSION_SALT_BYTES];
    const uint8_t *handle = t->call.has_handle ? t->call.handle : t->handle;
    const struct version_seal at = {env->crypto, env->keys, handle};
    struct key_version salted = *v;
    salted.salt = salt;
    PL_TRY(pl_random_secret(salt, sizeof(salt), env, "version salt"));
    if (t->sealed.n == 0)
        t->sealed = pl_wr_heap(SEALED_MAX);
    return pl_version_seal(&t->sealed, &at, &salted, secret);
}

pl_err pl_seal_done(struct pl_turn *t, const struct pl_env *env)
{
    t->change.sealed = pl_wr_span(&t->sealed);
    return pl_sha256_one(env->crypto, t->change.sealed_sha256, t->change.sealed);
}

static struct key_version new_version(const struct pl_env *env, uint32_t number, struct pl_span pub)
{
    const int64_t now_s = env->now.earliest_s;
    return (struct key_version){.number = number, .created_s = now_s > 0 ? now_s : 0, .pub = pub};
}

static pl_err seal_first_version(struct pl_turn *t, const struct pl_env *env, struct pl_span secret,
                                 struct pl_span pub)
{
    const struct key_version first = new_version(env, 1, pub), last = {.number = REPLICA_SECRET};
    PL_TRY(pl_seal_version(t, env, &first, secret));
    if (pl_op_fits(PL_OP_ROTATE, t->change.birth.type)) {
        uint8_t *shared = pl_arena_take(env->secrets, REPLICA_SECRET_BYTES);
        PL_REQUIRE(shared, NO_MEMORY);
        PL_TRY(pl_random_secret(shared, REPLICA_SECRET_BYTES, env, "replica secret"));
        PL_TRY(pl_seal_version(t, env, &last, pl_span(shared, REPLICA_SECRET_BYTES)));
    }
    return pl_seal_done(t, env);
}

/* The entry records it as spent, beside the request's statements. */
pl_err pl_spend_source(struct pl_turn *t, const struct spent *source)
{
    PL_REQUIRE(t->statements < PL_STATEMENTS_MAX, STATEMENT_COUNT);
    t->change.spent[t->change.spends++] = *source;
    t->has_source = true;
    return PL_OK;
}

static pl_err from_ticket(struct pl_turn *t, const struct pl_env *env,
                          const struct pl_api_create *m)
{
    struct ticket ticket;
    struct birth *b = &t->change.birth;
    PL_TRY(pl_ticket_open(&ticket, t, env, m->ticket));
    PL_REQUIRE(ticket.type == b->type, TICKET);
    const bool child = b->type != PL_KEY_WRAPPED_BLOB;
    const bool inherits =
        ticket.exportable == m->exportable && ticket.fault_check == m->fault_check &&
        memcmp(ticket.policy_sha256, pl_policy_sha256(t->policy->policy), 32) == 0;
    PL_REQUIRE(!child || inherits, TICKET_PARENT);
    b->typed.origin = child ? PL_API_ORIGIN_DERIVED : PL_API_ORIGIN_IMPORTED;
    t->has_parent = true;
    memcpy(t->parent, ticket.parent, sizeof(t->parent));
    PL_TRY(pl_spend_source(t, &ticket.spent));
    return seal_first_version(t, env, ticket.secret, ticket.pub);
}

/* Blobs are bound to an id that follows from the first version, so that they still open after the
 * same key is imported into another vault. */
static pl_err from_material(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_api_create *m)
{
    struct birth *b = &t->change.birth;
    struct pl_key_material *key = (void *)pl_arena_take(env->secrets, sizeof(*key));
    struct spent source;
    PL_REQUIRE(key, NO_MEMORY);
    PL_TRY(m->has_import ? pl_import_open(key, &source, t, env, m)
                         : pl_generate_material(key, t, env, b->type));
    if (m->has_import)
        PL_TRY(pl_spend_source(t, &source));
    b->typed.origin = m->has_import ? PL_API_ORIGIN_IMPORTED : PL_API_ORIGIN_GENERATED;
    const struct pl_span parts[] = {PL_LIT("pleiad key id 1"), pl_span(key->secret, key->secret_n)};
    if (pl_type_functions(b->type)->wrap)
        PL_TRY(pl_sha256(env->crypto, b->key_id, parts, 2));
    return seal_first_version(t, env, parts[1], pl_span(key->pub, key->pub_n));
}

pl_err pl_prepare_typed_key(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_api_create *m)
{
    struct birth *b = &t->change.birth;
    PL_REQUIRE(!m->has_generation && !m->has_share && !m->has_tag, USE_MEMBER);
    PL_REQUIRE(!m->has_import || !m->has_ticket, USE_MEMBER);
    PL_REQUIRE(!m->exportable || pl_op_fits(PL_OP_EXPORT, b->type), USE_MEMBER);
    PL_REQUIRE(m->has_ticket || b->type != PL_KEY_WRAPPED_BLOB, JSON_MISSING);
    b->typed = (struct typed){.exportable = m->exportable,
                              .fault_check = m->fault_check,
                              .versions = 1,
                              .min_version = 1};
    PL_TRY(m->has_ticket ? from_ticket(t, env, m) : from_material(t, env, m));
    return pl_params_of_create(env->crypto, &t->act.params, m);
}

pl_err pl_check_source(const struct pl_vault *v, const struct pl_turn *t)
{
    const struct birth *b = &t->change.birth;
    if (!t->has_source)
        return PL_OK;
    PL_REQUIRE(!pl_map_get(&v->spent, t->change.spent[0].sha256), IMPORT_USED);
    if (!t->has_parent) { /* a policy can deny `import` or `receive` and still allow `create` */
        struct pl_facts f = t->facts;
        f.op = t->received ? PL_OP_RECEIVE : PL_OP_IMPORT;
        PL_REQUIRE(pl_policy_evaluate(t->policy->policy, &f, NULL).verdict == PL_ALLOW, DENIED);
        return PL_OK;
    }
    const struct record *parent = pl_vault_find(v, t->parent);
    PL_REQUIRE(parent && pl_record_state(parent, t->since) == PL_STATE_ACTIVE, TICKET_PARENT);
    PL_REQUIRE(!pl_copy_lags(v, parent), TICKET_PARENT); /* no hold names the child */
    PL_REQUIRE(b->type == PL_KEY_WRAPPED_BLOB ||
                   memcmp(pl_policy_sha256(parent->policy->policy),
                          pl_policy_sha256(t->policy->policy), 32) == 0,
               TICKET_PARENT);
    return PL_OK;
}

/* The seed follows from the version's number and its base. Nobody chooses it, so replicas that are
 * rotated independently get the same key. */
static pl_err set_seed(struct pl_turn *t, const struct key_version *base)
{
    uint8_t seed[VERSION_SEED_BYTES] = {0};
    struct pl_wr w = pl_wr_fixed(seed, sizeof(seed));
    pl_wr_be32(&w, t->change.use.version);
    if (base->number != REPLICA_SECRET) {
        pl_wr_str(&w, SEED_NEXT);
        pl_wr_bytes(&w, pl_span(base->seed + SEED_ID_AT, SEED_ID_BYTES));
    }
    PL_REQUIRE(!t->has_seed || memcmp(t->seed, seed, sizeof(seed)) == 0, USE_MEMBER);
    memcpy(t->seed, seed, sizeof(seed));
    return PL_OK;
}

/* The same base, version number and seed give the same key at every replica. */
static pl_err generate_shared(struct pl_key_material *out, struct pl_turn *t,
                              const struct pl_env *env)
{
    const struct record *r = t->record;
    struct key_version base;
    struct pl_span shared;
    uint8_t info[32];
    struct pl_wr w = pl_wr_fixed(info, sizeof(info));
    uint8_t *entropy = pl_arena_take(env->secrets, PL_KEY_ENTROPY_BYTES);
    PL_REQUIRE(entropy, NO_MEMORY);
    PL_TRY(pl_version_base(&base, r, t->change.use.version));
    PL_TRY(set_seed(t, &base));
    PL_TRY(pl_type_available(env->crypto, r->birth.type));
    PL_TRY(pl_turn_unseal_root(&shared, t, env, &base));
    pl_wr_str(&w, "pleiad replica version 1");
    pl_wr_be32(&w, t->change.use.version);
    PL_TRY(pl_hkdf(env->crypto, entropy, PL_KEY_ENTROPY_BYTES, shared, PL_ARR(t->seed),
                   pl_wr_span(&w)));
    return make_key(out, t, env, r->birth.type, entropy, true);
}

static pl_err set_fresh_seed(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_wr w = pl_wr_fixed(t->seed, SEED_ID_AT);
    pl_wr_be32(&w, t->change.use.version);
    pl_wr_str(&w, SEED_FRESH);
    PL_TRY(pl_random_secret(t->seed + SEED_ID_AT, SEED_ID_BYTES, env, "version seed"));
    pl_ct_declassify(t->seed, sizeof(t->seed));
    return PL_OK;
}

static pl_err generate_version(struct pl_turn *t, const struct pl_env *env)
{
    const struct birth *b = &t->record->birth;
    const bool derives = b->typed.replicated && !t->fresh.generates;
    struct pl_key_material *key = (void *)pl_arena_take(env->secrets, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    if (t->fresh.generates)
        PL_TRY(set_fresh_seed(t, env));
    PL_TRY(derives ? generate_shared(key, t, env) : pl_generate_material(key, t, env, b->type));
    struct key_version v = new_version(env, t->change.use.version, pl_span(key->pub, key->pub_n));
    v.seed = t->seed;
    return pl_seal_version(t, env, &v, pl_span(key->secret, key->secret_n));
}

static pl_err add_version(struct pl_turn *t, const struct pl_env *env)
{
    t->change.use.version = t->record->birth.typed.versions + 1;
    PL_TRY(t->fresh.parcel.n ? pl_receive_version(t, env) : generate_version(t, env));
    PL_REQUIRE(t->record->sealed_n + t->sealed.n <= SEALED_MAX, KEY_VERSIONS_FULL);
    return pl_seal_done(t, env);
}

pl_err pl_prepare_rotate(struct pl_turn *t, const struct pl_env *env)
{
    const struct typed *typed = &t->record->birth.typed;
    t->change.min_version = t->version ? t->version : typed->min_version;
    PL_REQUIRE(t->change.min_version <= typed->versions, KEY_VERSION);
    if (t->version)
        return typed->threshold ? pl_member_retire(t, env) : PL_OK;
    PL_REQUIRE(!(t->fresh.generates || t->fresh.parcel.n) ||
                   (typed->replicated && !typed->threshold),
               USE_MEMBER);
    PL_REQUIRE(!t->fresh.generates || !pl_copy_can_be_held(t->record) ||
                   pl_roster_is_upgraded(t->roster),
               TEAM_UPGRADE);
    PL_TRY(pl_check_shown_version(t, env));
    if (typed->threshold)
        return pl_member_advance(t, env);
    struct key_version newest;
    PL_TRY(
        pl_version_find(&newest, pl_span(t->record->sealed, t->record->sealed_n), typed->versions));
    PL_REQUIRE(pl_version_secret_bytes(&newest) > 0, KEY_PUBLIC_ONLY);
    PL_REQUIRE(typed->versions < pl_versions_max(t->record->birth.type), KEY_VERSIONS_FULL);
    PL_REQUIRE(!t->next_version || t->next_version == typed->versions + 1, ROTATE_VERSION);
    PL_REQUIRE(!t->has_seed || typed->replicated, USE_MEMBER);
    return add_version(t, env);
}
