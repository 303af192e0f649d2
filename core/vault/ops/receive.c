/* A create request with a parcel, at the target vault. Anybody can seal to an import key, so a
 * parcel is untrusted input: an owner consents to exactly this one, and the key's origin says that
 * this vault did not generate it. */
#include "policy/params.h"
#include "vault/ops/parcel.h"
#include "vault/rebuild/rebuild.h"

#include <string.h>

/* Seconds from 1970 to the year 10000, beyond which a time cannot be written. */
#define TIME_MAX_S INT64_C(253402300800)

pl_err pl_parcel_open(struct pl_span *out, const struct pl_turn *t, const struct pl_env *env,
                      const struct parcel_binding *bound, struct pl_span parcel)
{
    struct pl_rd in = pl_rd(parcel);
    const uint64_t head = pl_rd_be64(&in), kem = head >> PARCEL_KEM_SHIFT;
    PL_REQUIRE(!in.bad && kem <= PL_HPKE_HYBRID, PARCEL);
    const struct sealed_import import = {.kem = (enum pl_hpke_kem)kem,
                                         .not_after_s = (int64_t)(head ^ kem << PARCEL_KEM_SHIFT),
                                         .binding = bound->hpke,
                                         .sealed = pl_rd_bytes(&in, pl_rd_left(&in))};
    const pl_err e = pl_import_unseal(out, t, env, &import);
    return pl_err_code(e) == PL_E_HPKE_OPEN ? PL_FAIL(PARCEL) : e;
}

/* Sets v->pub and *out_secret from the portable form. `key` is scratch space. */
static pl_err take_material(struct key_version *v, struct pl_span *out_secret,
                            struct pl_key_material *key, const struct pl_env *env,
                            enum pl_key_type type, struct pl_span material)
{
    *out_secret = material;
    if (v->number == REPLICA_SECRET) {
        PL_REQUIRE(material.n == REPLICA_SECRET_BYTES, PARCEL);
    } else if (type == PL_KEY_RAW_SHARE) {
        PL_REQUIRE(material.n >= 2 && material.n <= PL_SHARE_MAX, PARCEL);
    } else if (type == PL_KEY_WRAPPED_BLOB) {
        PL_REQUIRE(material.n > PL_HANDLE_BYTES && material.n <= STORED_BLOB_MAX, PARCEL);
        v->pub = pl_span(material.p, PL_HANDLE_BYTES);
        *out_secret = pl_span_sub(material, PL_HANDLE_BYTES, material.n - PL_HANDLE_BYTES);
    } else {
        PL_TRY(pl_type_import(env->crypto, key, type, material));
        v->pub = pl_span(key->pub, key->pub_n);
        *out_secret = pl_span(key->secret, key->secret_n);
    }
    return PL_OK;
}

/* Versions come newest first and without a gap, down to the replica secret if the type has one. */
static pl_err seal_versions(struct pl_turn *t, const struct pl_env *env, struct coder *k,
                            struct pl_span run)
{
    const struct birth *b = &t->change.birth;
    const bool rotates = pl_op_fits(PL_OP_ROTATE, b->type);
    const uint32_t newest = rotates ? b->typed.versions : 1, oldest = rotates ? REPLICA_SECRET : 1;
    struct pl_key_material *key = (void *)pl_arena_take(env->secrets, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    PL_REQUIRE(b->type == PL_KEY_RAW_SHARE || b->typed.versions == newest, PARCEL);
    PL_REQUIRE(newest <= pl_versions_max(b->type), PARCEL);
    for (uint32_t number = newest + 1; number-- > oldest;) {
        struct parcel_version item = {0};
        struct pl_span secret;
        pl_code_parcel_version(k, &item);
        PL_REQUIRE(!k->r.bad && item.number == number, PARCEL);
        PL_REQUIRE(item.created_s >= 0 && item.created_s < TIME_MAX_S, PARCEL);
        struct key_version v = {.number = number, .created_s = item.created_s, .seed = item.seed};
        PL_TRY(take_material(&v, &secret, key, env, b->type, item.material));
        if (b->type == PL_KEY_RAW_SHARE && pl_rd_left(&k->r) > 0)
            return pl_receive_with_cards(t, env, secret, &k->r, run);
        PL_TRY(pl_seal_version(t, env, &v, secret));
    }
    /* A helper must not avoid the checks of a rebuilt share by sealing an ordinary parcel. */
    PL_REQUIRE(pl_rd_end(&k->r) == PL_OK && !run.n, PARCEL);
    return pl_seal_done(t, env);
}

/* Who let the key be created, and who consents, is decided again at this vault. */
static void adopt(struct pl_turn *t, const struct parcel *p, const uint8_t *self)
{
    struct birth *b = &t->change.birth;
    *b = (struct birth){.type = p->birth.type,
                        .generation = p->birth.generation,
                        .typed = p->birth.typed,
                        .provenance = p->birth.provenance,
                        .received_share = p->birth.type == PL_KEY_RAW_SHARE};
    memcpy(b->commitment, p->birth.commitment, sizeof(b->commitment));
    memcpy(b->tag, p->birth.tag, sizeof(b->tag));
    b->typed.origin = PL_API_ORIGIN_HANDED_OVER;
    memcpy(t->handle, p->handle, sizeof(t->handle));
    t->change.created = p->created;
    t->change.frozen = p->frozen;
    pl_holders_add_all(&t->transfer.there, p->copies.holders, pl_span(self, HOLDER_BYTES));
    t->change.copies = p->copies;
    t->change.copies.holders = pl_holders_span(&t->transfer.there);
    t->received = true;
}

pl_err pl_prepare_received_key(struct pl_turn *t, const struct pl_env *env,
                               const struct pl_api_create *m)
{
    struct pl_span plain;
    struct parcel p = {.frozen = false};
    const uint64_t takes = PL_API_BIT(create, parcel) | PL_API_BIT(create, policy) |
                           PL_API_BIT(create, statements) | PL_API_BIT(create, type) |
                           PL_API_BIT(create, voucher) | PL_API_BIT(create, ceremony) |
                           PL_API_BIT(create, source);
    PL_REQUIRE(!(pl_api_members(PL_API_create, m) & ~takes), USE_MEMBER);
    struct parcel_binding bound;
    pl_parcel_bind(&bound, env->self->vault_id, pl_policy_sha256(t->policy->policy));
    PL_TRY(pl_parcel_open(&plain, t, env, &bound, m->parcel));
    struct coder k = {.r = pl_rd(plain)};
    pl_code_parcel(&k, &p);
    PL_REQUIRE(!k.r.bad && p.birth.type == t->change.birth.type, PARCEL);
    PL_REQUIRE(p.birth.generation <= PL_U53_MAX && p.birth.typed.wraps <= WRAPS_MAX, PARCEL);
    PL_REQUIRE(pl_uses_are_valid(p.uses) && !p.birth.typed.threshold, PARCEL);
    adopt(t, &p, env->self->vault_id);
    PL_TRY(pl_arrival_prepare(t, env, &p));
    t->transfer.uses = pl_wr_heap(USES_BYTES);
    pl_wr_bytes(&t->transfer.uses, p.uses);
    PL_TRY(pl_wr_end(&t->transfer.uses));
    t->change.uses = pl_wr_span(&t->transfer.uses);
    PL_TRY(seal_versions(t, env, &k, m->ceremony));
    /* Until every import key that exists now has expired. */
    struct spent source = {.exp_s = pl_ends_after(env->now, IMPORT_KEY_S)};
    const struct pl_span parts[] = {PL_LIT("pleiad parcel spent 1"), PL_ARR(p.id)};
    PL_TRY(pl_sha256(env->crypto, source.sha256, parts, 2));
    PL_TRY(pl_spend_source(t, &source));
    return pl_params_of_create(env->crypto, &t->act.params, m);
}
