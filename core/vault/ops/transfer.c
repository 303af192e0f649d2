/* hand_over and replicate at the source vault: verifying the target, and sealing the parcel.
 *
 * The policy at the target has a salt that the source chooses. No statement that was signed before
 * can name that policy, so none that was spent here is valid there.
 */
#include "policy/transfer.h"
#include "policy/backup/unlock.h"
#include "policy/team/annex.h"
#include "vault/team/application.h"
#include "vault/data_owner.h"
#include "vault/ops/fresh.h"
#include "vault/rebuild/rebuild.h"

#include <string.h>

/* A signed offer cannot lose its hybrid key, but the target also signs offers without one, for
 * callers of earlier releases. Only a configuration can rule those out. */
static pl_err choose_kem(struct pl_turn *t, const struct pl_env *env,
                         const struct pl_api_import_key *key)
{
    const bool required = t->config && t->config->post_quantum;
    const bool target_can = key->has_hybrid_key || pl_hpke_is_marked(key->public_key);
    const bool is_ml_dsa = pl_type_row(t->record->birth.type)->family == PL_FAMILY_ML_DSA;
    PL_REQUIRE(target_can || !(required || is_ml_dsa), TRANSFER_POST_QUANTUM);
    pl_hpke_choose(env->crypto, &t->transfer.public_key, key->public_key, key->hybrid_key);
    if (t->transfer.public_key.kem == PL_HPKE_HYBRID)
        return PL_OK;
    PL_REQUIRE(!key->hybrid_only, HYBRID_REQUIRED);
    PL_REQUIRE(!required, TRANSFER_DOWNGRADE);
    return PL_OK;
}

pl_err pl_transfer_verify_target(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_api_import_key key;
    struct pl_claims claims;
    PL_TRY(pl_import_offer_read(&key, &claims, env, t->act.params.to_vault, t->transfer.offer));
    PL_TRY(pl_record_grant(t->record)
               ? pl_owned_check_peer(t, env, &claims)
               : pl_policy_accepts_vault(t->policy->policy, t->roster, &claims, env->now));
    /* The target would refuse the key, but whoever opens its root could read the parcel. */
    PL_TRY(pl_policy_check_unlock(env->crypto, t->policy->policy, &claims));
    PL_TRY(pl_generation_check_target(env, t->roster, &claims, &key));
    PL_REQUIRE(pl_time_before(env->now, key.not_after) == PL_TRUE, IMPORT_EXPIRED);
    t->transfer.not_after_s = key.not_after;
    PL_TRY(pl_sha256_one(env->crypto, t->transfer.machine,
                         pl_span(claims.platform_id, claims.platform_id_n)));
    return choose_kem(t, env, &key);
}

/* An owner has another key at each vault. Only that owner can name the one for the target. */
static pl_err choose_owner(const char **out, const struct pl_turn *t)
{
    const struct pl_policy *p = t->policy->policy;
    const uint64_t asking = t->facts.is & pl_policy_group(p, PL_GROUP_OWNER);
    *out = NULL;
    if (!t->transfer.owner_name[0])
        return PL_OK;
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        if (asking >> i & 1 && strcmp(pl_policy_principal(p, i)->name, t->transfer.owner_name) == 0)
            *out = t->transfer.owner_name;
    PL_REQUIRE(*out, TRANSFER_OWNER);
    return PL_OK;
}

/* Otherwise one member could gather a team's shares in one vault, or pass off an imitation as the
 * successor's share. */
static bool is_beyond_one_member(const struct pl_turn *t, const struct pl_env *env)
{
    return pl_team_limits_creator(t, t->record->created) ||
           (t->imitation && !pl_record_cards(t->record).n) ||
           (t->record->birth.type == PL_KEY_RAW_SHARE &&
            !pl_roster_succeeds(t->roster, env->self->vault_id, t->act.params.to_vault));
}

pl_err pl_prepare_transfer(struct pl_turn *t, const struct pl_env *env)
{
    const struct pl_policy *p = t->policy->policy;
    struct pl_policy *there = NULL;
    uint8_t salt[PL_SALT_BYTES];
    const char *owner = NULL;
    memcpy(t->change.to_vault, t->act.params.to_vault, sizeof(t->change.to_vault));
    t->facts.beyond_transfer = pl_policy_names_team(p) && is_beyond_one_member(t, env);
    t->transfer.by_application = t->call.op == PL_OP_REPLICATE &&
                                 pl_roster_vault(t->roster, t->change.to_vault) &&
                                 pl_application_replicates(t, env->crypto);
    PL_TRY(pl_prepare_holders(t, env));
    if (t->version)
        return pl_prepare_version_parcel(t, env);
    PL_TRY(choose_owner(&owner, t));
    PL_TRY(pl_transfer_verify_target(t, env));
    PL_TRY(pl_cards_check_hand_over(t));
    PL_TRY(pl_random_secret(salt, sizeof(salt), env, "policy salt"));
    t->document = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_policy_relocate(&t->document, p, salt, owner, t->act.params.to_owner));
    PL_TRY(pl_policy_load(&there, env->crypto, pl_wr_span(&t->document), &t->why));
    pl_policy_free(there);
    return PL_OK;
}

static size_t head_bytes(const struct pl_turn *t)
{
    return PARCEL_HEAD_BYTES + pl_holders_span(&t->transfer.there).n;
}

/* A parcel has only the private key of a version, from which the target computes the rest. */
static size_t material_bytes(const struct record *r)
{
    const size_t portable = PARCEL_VERSION_BYTES + pl_type_row(r->birth.type)->raw_max;
    struct key_version v;
    size_t n = 0;
    if (r->birth.type == PL_KEY_RAW_SHARE || !pl_type_functions(r->birth.type)->import)
        return r->sealed_n;
    for (struct pl_rd in = pl_rd(pl_span(r->sealed, r->sealed_n)); pl_version_next(&in, &v);) {
        const size_t stored = v.header.n + v.sealed.n;
        const bool is_private = v.number != REPLICA_SECRET && pl_version_secret_bytes(&v) > 0;
        n += is_private && portable < stored ? portable : stored;
    }
    return n;
}

pl_err pl_check_transfer(const struct pl_vault *v, struct pl_turn *t)
{
    const struct record *r = t->record;
    struct pl_wr uses PL_CLEANUP(pl_wr_free) = pl_wr_heap(USES_BYTES);
    PL_REQUIRE(!pl_record_stale(r, t->since), STATE);
    /* Only the confirmation keeps such a parcel from becoming a key that was never activated. */
    PL_REQUIRE(r->state != PL_STATE_PREPARED || pl_parcel_needs_confirmation(t), STATE);
    PL_TRY(pl_uses_write(&uses, v, r->handle));
    const size_t parcel = head_bytes(t) + uses.n + CHARGES_BYTES + material_bytes(r) +
                          pl_hpke_overhead(t->transfer.public_key.kem) -
                          pl_hpke_overhead(PL_HPKE_X25519);
    PL_REQUIRE(parcel + t->document.n <= PARCEL_BYTES, TRANSFER_SIZE);
    return PL_OK;
}

/* The entry may have moved a passkey's counter. A failure here shows in finish. */
void pl_commit_transfer(const struct pl_vault *v, struct pl_turn *t)
{
    t->transfer.birth = t->record->birth;
    t->transfer.uses = pl_wr_heap(USES_BYTES);
    (void)!pl_uses_write(&t->transfer.uses, v, t->record->handle);
}

/* ---- Under the permit ------------------------------------------------------------------------ */

/* The form that pl_type_import() takes, so that the target validates it as it does any import. */
static pl_err put_portable(struct pl_wr *out, const struct pl_env *env, const struct record *r,
                           const struct key_version *v, struct pl_span secret)
{
    const struct pl_type_functions *f = pl_type_functions(r->birth.type);
    if (!f->import || v->number == REPLICA_SECRET) {
        pl_wr_bytes(out, v->pub);
        pl_wr_bytes(out, secret);
        return pl_wr_end(out);
    }
    if (secret.n == 0)
        return pl_public_to_spki(out, pl_type_row(r->birth.type), v->pub);
    struct pl_open_key *key = (void *)pl_arena_take(env->secrets, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    pl_type_open(key, env->crypto, r->birth.type, secret, v->pub);
    pl_err e = pl_type_export(key, out);
    pl_type_close(key);
    return e;
}

pl_err pl_parcel_put_version(struct pl_wr *out, const struct pl_env *env, const struct record *r,
                             const struct key_version *v)
{
    const struct version_seal at = {env->crypto, env->keys, r->handle};
    const size_t n = pl_version_secret_bytes(v), room = n + PL_KEY_SECRET_MAX;
    uint8_t *secret = pl_arena_take(env->secrets, n + 1);
    uint8_t *portable = pl_arena_take(env->secrets, room);
    PL_REQUIRE(secret && portable, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(portable, room);
    PL_TRY(pl_version_open(secret, &at, v));
    PL_TRY(put_portable(&w, env, r, v, pl_span(secret, n)));
    struct parcel_version item = {v->number, v->created_s, {0}, pl_wr_span(&w)};
    memcpy(item.seed, v->seed, sizeof(item.seed));
    pl_code_parcel_version(&(struct coder){.w = out}, &item);
    return pl_wr_end(out);
}

static pl_err put_material(struct pl_wr *out, const struct pl_env *env, const struct record *r)
{
    struct key_version v;
    if (r->birth.type == PL_KEY_RAW_SHARE) {
        struct parcel_version item = {.number = 1};
        PL_TRY(pl_record_share(&item.material, env, r));
        pl_code_parcel_version(&(struct coder){.w = out}, &item);
        return pl_wr_end(out);
    }
    for (struct pl_rd in = pl_rd(pl_span(r->sealed, r->sealed_n)); pl_version_next(&in, &v);) {
        const size_t mark = pl_arena_mark(env->secrets);
        PL_TRY(pl_parcel_put_version(out, env, r, &v));
        pl_arena_release(env->secrets, mark);
    }
    return PL_OK;
}

/* Appends the parcel's plaintext. Every attempt to move one record has the same id, so that a
 * target accepts one of them. */
static pl_err put_parcel(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                         const struct record *r)
{
    uint8_t born[8];
    struct pl_wr index = pl_wr_fixed(born, sizeof(born));
    struct parcel head = {
        .birth = t->transfer.birth,
        .created = r->created,
        .frozen = r->state == PL_STATE_FROZEN,
        .has_fresh_version = pl_record_has_fresh_version(r),
        .copies = {.holders = pl_holders_span(&t->transfer.there), .kept = r->kept},
        .uses = pl_wr_span(&t->transfer.uses)};
    pl_wr_be64(&index, r->born);
    const struct pl_span parts[] = {PL_LIT("pleiad parcel id 1"), PL_ARR(env->self->vault_id),
                                    PL_ARR(r->handle), PL_ARR(born)};
    PL_TRY(pl_sha256(env->crypto, head.id, parts, 4));
    memcpy(head.handle, r->handle, sizeof(head.handle));
    if (t->call.op == PL_OP_HAND_OVER && pl_roster_is_upgraded(t->roster) &&
        pl_roster_vault(t->roster, t->act.params.to_vault)) {
        memcpy(head.copies.predecessor.vault_id, env->self->vault_id, HOLDER_BYTES);
        head.copies.predecessor.born = r->born;
    }
    PL_TRY(pl_parcel_stamp(&head, t, env, r));
    pl_code_parcel(&(struct coder){.w = out}, &head);
    PL_TRY(put_material(out, env, r));
    /* Any other target may be of a release that cannot read cards. */
    return pl_roster_vault(t->roster, t->act.params.to_vault) ? pl_cards_hand_over(out, t, r)
                                                              : PL_OK;
}

pl_err pl_parcel_seal(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                      const struct parcel_binding *bound, struct pl_span plain)
{
    const struct pl_hpke_public *to = &t->transfer.public_key;
    uint8_t *seed = pl_arena_take(env->secrets, PL_HPKE_ENTROPY_BYTES);
    PL_REQUIRE(seed, NO_MEMORY);
    PL_TRY(pl_random_secret(seed, PL_HPKE_ENTROPY_BYTES, env, "parcel"));
    pl_wr_be64(out, (uint64_t)to->kem << PARCEL_KEM_SHIFT | (uint64_t)t->transfer.not_after_s);
    uint8_t *sealed = pl_wr_take(out, plain.n + pl_hpke_overhead(to->kem));
    PL_REQUIRE(sealed, NO_MEMORY);
    return pl_hpke_seal(env->crypto, sealed, to, seed, &bound->hpke, plain);
}

pl_err pl_parcel_send(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                      struct pl_span plain, struct pl_wr *body)
{
    struct pl_wr parcel PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PARCEL_BYTES);
    struct pl_wr voucher PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_KEY_LIST_BYTES);
    struct parcel_binding bound;
    uint8_t policy_sha256[32];
    PL_TRY(pl_sha256_one(env->crypto, policy_sha256, pl_wr_span(&t->document)));
    pl_parcel_bind(&bound, t->act.params.to_vault, policy_sha256);
    PL_TRY(pl_parcel_seal(&parcel, t, env, &bound, plain));
    PL_TRY(pl_voucher_write(&voucher, t, env, pl_wr_span(&parcel)));
    return pl_api_write_transferred(
        body, &(struct pl_api_transferred){.index = p->index,
                                           .parcel = pl_wr_span(&parcel),
                                           .policy = pl_wr_span(&t->document),
                                           .type = pl_key_type_word(p->record->birth.type),
                                           .has_voucher = voucher.n > 0,
                                           .voucher = pl_wr_span(&voucher)});
}

pl_err pl_finish_transfer(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                          struct pl_wr *body)
{
    const struct record *r = p->record;
    if (t->version)
        return pl_finish_version_parcel(t, env, p, body);
    const size_t room =
        head_bytes(t) + PL_STAMP_BYTES + PARCEL_SECRET_BYTES + t->transfer.uses.n + r->sealed_n;
    uint8_t *plain = pl_arena_take(env->secrets, room);
    PL_REQUIRE(plain, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(plain, room);
    PL_TRY(pl_wr_end(&t->transfer.uses));
    PL_TRY(put_parcel(&w, t, env, r));
    return pl_parcel_send(t, env, p, pl_wr_span(&w), body);
}
