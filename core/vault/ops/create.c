/* New typed keys and new versions. The material is sealed before the request is decided, and is
 * dropped if the request is refused. */
#include "policy/params.h"
#include "vault/ops/ops.h"

#include <string.h>

static pl_err generate(struct pl_key_material *out, const struct pl_env *env, enum pl_key_type type)
{
    uint8_t *entropy = pl_arena_take(env->secrets, PL_KEY_ENTROPY_BYTES);
    PL_REQUIRE(entropy, NO_MEMORY);
    PL_TRY(pl_random_secret(entropy, PL_KEY_ENTROPY_BYTES, env, "key"));
    return pl_type_generate(env->crypto, out, type, entropy);
}

static pl_err seal_version(struct pl_turn *t, const struct pl_env *env, uint32_t number,
                           struct pl_span secret, struct pl_span pub)
{
    uint8_t salt[VERSION_SALT_BYTES];
    const uint8_t *handle = t->call.has_handle ? t->call.handle : t->handle;
    const struct version_seal at = {env->crypto, env->keys, handle};
    const struct key_version v = {.number = number,
                                  .created_s = env->now.earliest_s > 0 ? env->now.earliest_s : 0,
                                  .salt = salt,
                                  .pub = pub};
    PL_TRY(pl_random_secret(salt, sizeof(salt), env, "version salt"));
    t->sealed = pl_wr_heap(SEALED_MAX);
    PL_TRY(pl_version_seal(&t->sealed, &at, &v, secret));
    t->change.sealed = pl_wr_span(&t->sealed);
    return pl_sha256_one(env->crypto, t->change.sealed_sha256, t->change.sealed);
}

/* The entry records it as spent, beside the request's statements. */
static pl_err spend_source(struct pl_turn *t, const struct spent *source)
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
    PL_TRY(spend_source(t, &ticket.spent));
    return seal_version(t, env, 1, ticket.secret, ticket.pub);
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
    PL_TRY(m->has_import ? pl_import_open(key, &source, t, env, m) : generate(key, env, b->type));
    if (m->has_import)
        PL_TRY(spend_source(t, &source));
    b->typed.origin = m->has_import ? PL_API_ORIGIN_IMPORTED : PL_API_ORIGIN_GENERATED;
    const struct pl_span parts[] = {PL_LIT("pleiad key id 1"), pl_span(key->secret, key->secret_n)};
    if (pl_type_functions(b->type)->wrap)
        PL_TRY(pl_sha256(env->crypto, b->key_id, parts, 2));
    return seal_version(t, env, 1, parts[1], pl_span(key->pub, key->pub_n));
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
    if (!t->has_parent) { /* a policy can deny `import` and still allow `create` */
        struct pl_facts f = t->facts;
        f.op = PL_OP_IMPORT;
        PL_REQUIRE(pl_policy_evaluate(t->policy->policy, &f, NULL).verdict == PL_ALLOW, DENIED);
        return PL_OK;
    }
    const struct record *parent = pl_vault_find(v, t->parent);
    PL_REQUIRE(parent && pl_record_state(parent, t->since) == PL_STATE_ACTIVE, TICKET_PARENT);
    PL_REQUIRE(b->type == PL_KEY_WRAPPED_BLOB ||
                   memcmp(pl_policy_sha256(parent->policy->policy),
                          pl_policy_sha256(t->policy->policy), 32) == 0,
               TICKET_PARENT);
    return PL_OK;
}

pl_err pl_prepare_rotate(struct pl_turn *t, const struct pl_env *env)
{
    const struct birth *b = &t->record->birth;
    t->change.min_version = t->version ? t->version : b->typed.min_version;
    PL_REQUIRE(t->change.min_version <= b->typed.versions, KEY_VERSION);
    if (t->version)
        return PL_OK;
    struct pl_key_material *key = (void *)pl_arena_take(env->secrets, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    PL_REQUIRE(b->typed.versions < VERSIONS_MAX, KEY_VERSIONS_FULL);
    PL_TRY(generate(key, env, b->type));
    t->change.use.version = b->typed.versions + 1;
    return seal_version(t, env, t->change.use.version, pl_span(key->secret, key->secret_n),
                        pl_span(key->pub, key->pub_n));
}
