#include "vault/ops/fresh.h"
#include "policy/transfer.h"
#include "vault/member/member.h"

#include <string.h>

#define LABEL "pleiad version parcel 1"
enum { SIGNATURE_BYTES = 64, SIGNED_BYTES = sizeof(LABEL) - 1 + PL_SHA256_BYTES };

pl_err pl_version_base(struct key_version *out, const struct record *r, uint32_t number)
{
    for (struct pl_rd in = pl_rd(pl_span(r->sealed, r->sealed_n)); pl_version_next(&in, out);)
        if (out->number == REPLICA_SECRET || (out->number < number && pl_seed_is_fresh(out->seed)))
            return PL_OK;
    return PL_FAIL(KEY_VERSION);
}

bool pl_record_has_fresh_version(const struct record *r)
{
    struct key_version base;
    return r->birth.typed.replicated && pl_version_base(&base, r, UINT32_MAX) == PL_OK &&
           base.number != REPLICA_SECRET;
}

pl_err pl_version_root(struct pl_span *out, const struct pl_env *env, const struct record *r,
                       const struct key_version *base)
{
    struct key_version replica;
    struct pl_span shared, fresh;
    if (base->number == REPLICA_SECRET)
        return pl_member_open(out, env, r, base);
    PL_TRY(pl_version_find(&replica, pl_span(r->sealed, r->sealed_n), REPLICA_SECRET));
    PL_TRY(pl_member_open(&shared, env, r, &replica));
    PL_TRY(pl_member_open(&fresh, env, r, base));
    uint8_t *both = pl_arena_take(env->secrets, shared.n + fresh.n);
    PL_REQUIRE(both, NO_MEMORY);
    memcpy(both, shared.p, shared.n);
    memcpy(both + shared.n, fresh.p, fresh.n);
    *out = pl_span(both, shared.n + fresh.n);
    return PL_OK;
}

/* The binding is secret, and is therefore kept in the arena. */
static pl_err bind_to_holder(struct parcel_binding **out, const struct pl_env *env,
                             struct pl_span root, const struct record *r,
                             const uint8_t target[static 32])
{
    static const uint8_t no_policy[PL_SHA256_BYTES];
    uint8_t *mac = pl_arena_take(env->secrets, PL_SHA256_BYTES);
    *out = (void *)pl_arena_take(env->secrets, sizeof(**out));
    PL_REQUIRE(mac && *out, NO_MEMORY);
    const struct pl_span parts[] = {PL_LIT(LABEL), pl_span(target, 32), PL_ARR(r->handle)};
    PL_TRY(pl_hmac(env->crypto, mac, root, parts, 3));
    pl_parcel_bind(*out, mac, no_policy);
    return PL_OK;
}

static pl_err signed_text(uint8_t out[static SIGNED_BYTES], struct pl_crypto *c,
                          struct pl_span parcel)
{
    memcpy(out, LABEL, sizeof(LABEL) - 1);
    return pl_sha256_one(c, out + sizeof(LABEL) - 1, parcel);
}

/* A team's profiles may still accept a vault that its roster has dropped. */
static bool is_listed(const struct pl_turn *t, const uint8_t vault_id[static 32])
{
    return !t->roster || pl_roster_vault(t->roster, vault_id);
}

/* ---- The source ------------------------------------------------------------------------------ */

pl_err pl_prepare_version_parcel(struct pl_turn *t, const struct pl_env *env)
{
    const struct birth *b = &t->record->birth;
    PL_REQUIRE(t->call.op == PL_OP_REPLICATE && pl_op_fits(PL_OP_ROTATE, b->type) &&
                   b->typed.replicated && !t->transfer.owner_name[0],
               USE_MEMBER);
    PL_REQUIRE(t->version <= b->typed.versions, KEY_VERSION);
    PL_REQUIRE(is_listed(t, t->change.to_vault), TRANSFER_TARGET);
    return pl_transfer_verify_target(t, env);
}

static pl_err seal_version(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                           const struct record *r)
{
    struct key_version v, base;
    struct pl_span root;
    struct parcel_binding *bound;
    PL_TRY(pl_version_find(&v, pl_span(r->sealed, r->sealed_n), t->version));
    PL_TRY(pl_version_base(&base, r, t->version));
    const size_t room = PARCEL_VERSION_BYTES + v.sealed.n + PL_KEY_SECRET_MAX;
    uint8_t *plain = pl_arena_take(env->secrets, room);
    PL_REQUIRE(plain, NO_MEMORY);
    PL_TRY(pl_version_root(&root, env, r, &base));
    PL_TRY(bind_to_holder(&bound, env, root, r, t->act.params.to_vault));
    struct pl_wr w = pl_wr_fixed(plain, room);
    PL_TRY(pl_parcel_put_version(&w, env, r, &v));
    return pl_parcel_seal(out, t, env, bound, pl_wr_span(&w));
}

pl_err pl_finish_version_parcel(const struct pl_turn *t, const struct pl_env *env,
                                const struct permit *p, struct pl_wr *body)
{
    struct pl_wr parcel PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    uint8_t text[SIGNED_BYTES];
    PL_TRY(seal_version(&parcel, t, env, p->record));
    PL_TRY(signed_text(text, env->crypto, pl_wr_span(&parcel)));
    uint8_t *signature = pl_wr_take(&parcel, SIGNATURE_BYTES);
    PL_REQUIRE(signature, NO_MEMORY);
    PL_TRY(pl_priv_sign(env->crypto, signature, &env->keys->use[PL_USE_ATTESTATION], PL_ARR(text)));
    return pl_api_write_transferred(
        body, &(struct pl_api_transferred){.index = p->index,
                                           .parcel = pl_wr_span(&parcel),
                                           .policy = PL_LIT("{}"),
                                           .type = pl_key_type_word(p->record->birth.type)});
}

/* ---- The target ------------------------------------------------------------------------------ */

/* Checks that a vault which the key's policy accepts has signed the parcel, and returns the parcel
 * without that signature. */
static pl_err verify_source(struct pl_span *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct fresh_request *m = &t->fresh;
    struct pl_api_in in = {.body = m->offer, .scratch = env->secrets};
    struct pl_api_import_offer offer;
    struct pl_api_import_key key;
    struct pl_vault_self source;
    struct pl_claims claims;
    uint8_t text[SIGNED_BYTES];
    PL_REQUIRE(m->parcel.n > SIGNATURE_BYTES && is_listed(t, m->source), PARCEL);
    PL_TRY(pl_import_offer_read(&key, &claims, env, m->source, m->offer));
    PL_TRY(pl_policy_accepts_vault(t->policy->policy, t->roster, &claims, env->now));
    PL_TRY(pl_api_read_import_offer(&offer, &in));
    PL_TRY(pl_key_list_read(env->crypto, &source, m->source, offer.key_list));
    *out = pl_span_sub(m->parcel, 0, m->parcel.n - SIGNATURE_BYTES);
    PL_TRY(signed_text(text, env->crypto, *out));
    PL_REQUIRE(pl_pub_verify(env->crypto, &source.use[PL_USE_ATTESTATION], PL_ARR(text),
                             out->p + out->n) == PL_OK,
               PARCEL);
    return PL_OK;
}

pl_err pl_receive_version(struct pl_turn *t, const struct pl_env *env)
{
    const struct record *r = t->record;
    struct pl_span parcel, root, plain;
    struct parcel_version item = {};
    struct parcel_binding *bound;
    struct key_version base;
    PL_TRY(verify_source(&parcel, t, env));
    PL_TRY(pl_version_base(&base, r, t->change.use.version));
    PL_TRY(pl_turn_unseal_root(&root, t, env, &base));
    PL_TRY(bind_to_holder(&bound, env, root, r, env->self->vault_id));
    PL_TRY(pl_parcel_open(&plain, t, env, bound, parcel));
    struct coder k = {.r = pl_rd(plain)};
    pl_code_parcel_version(&k, &item);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK && item.number == t->change.use.version, PARCEL);
    struct pl_key_material *key = (void *)pl_arena_take(env->secrets, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    PL_TRY(pl_type_import(env->crypto, key, r->birth.type, item.material));
    const struct key_version v = {.number = item.number,
                                  .created_s = item.created_s,
                                  .seed = item.seed,
                                  .pub = pl_span(key->pub, key->pub_n)};
    return pl_seal_version(t, env, &v, pl_span(key->secret, key->secret_n));
}
