#include "vault/backup/unlock.h"
#include "vault/team/lines.h"
#include "vault/ops/ops.h"

#include <string.h>

bool pl_vault_admits(const struct pl_vault *v, const struct pl_policy *p)
{
    return !pl_config_unlocks(v->config, &v->self) ||
           pl_policy_accepts_unlock(p, v->config->authority.team);
}

static pl_err read_peer(struct pl_parts_peer *out, const struct pl_env *env,
                        const struct pl_roster *roster, struct pl_span offer)
{
    struct pl_api_import_key key;
    struct pl_claims claims;
    PL_TRY(pl_import_offer_read(&key, &claims, env, out->vault_id, offer));
    PL_TRY(pl_roster_accepts_vault(roster, &claims, env->now));
    PL_TRY(pl_generation_check_target(env, roster, &claims, &key));
    pl_hpke_choose(env->crypto, &out->key, key.public_key, key.hybrid_key);
    /* The network could have replaced the offer by one for older callers. */
    PL_REQUIRE(out->key.kem == PL_HPKE_HYBRID || !pl_has_post_quantum(env->crypto) ||
                   !pl_hpke_is_marked(key.public_key),
               TRANSFER_DOWNGRADE);
    out->not_after_s = key.not_after;
    return PL_OK;
}

pl_err pl_peer_read(struct pl_parts_peer *out, const struct pl_env *env,
                    const struct pl_roster *roster, const uint8_t vault_id[static 32],
                    struct pl_span offer)
{
    const size_t mark = pl_arena_mark(env->secrets);
    memcpy(out->vault_id, vault_id, sizeof(out->vault_id));
    const pl_err e = read_peer(out, env, roster, offer);
    pl_arena_release(env->secrets, mark);
    return e;
}

/* The other vault may have been down for several of this one's generations. */
static pl_err open_part(uint8_t out[static PL_PART_BYTES], const struct pl_env *env,
                        const struct pl_parts *parts, const struct pl_api_root_part *part)
{
    struct pl_offered of = {pl_generation_newest(env->keys), part->not_after};
    for (;; of.generation = pl_generation_before(env->keys, of.generation)) {
        const size_t mark = pl_arena_mark(env->secrets);
        const struct pl_hpke_private *key;
        PL_TRY(pl_import_private(&key, env, part->hybrid, of));
        const pl_err e = pl_part_open(out, env->crypto, parts, part, key);
        pl_arena_release(env->secrets, mark);
        if (e == PL_OK || !of.generation)
            return e;
    }
}

static pl_err forward(struct pl_wr *out, const struct pl_env *env,
                      const struct pl_unlock_request *request, const struct pl_api_root_part *part)
{
    struct {
        uint8_t share[PL_PART_BYTES];
        struct pl_part_target to;
    } *s = (void *)pl_arena_take(env->secrets, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->to.key = request->key;
    PL_TRY(pl_random_secret(s->to.entropy, sizeof(s->to.entropy), env, "root part"));
    PL_TRY(open_part(s->share, env, &request->parts, part));
    return pl_part_send(out, env->crypto, &request->parts, part, s->share, &s->to);
}

pl_err pl_peer_release(struct pl_wr *out, const struct pl_env *env, const struct pl_roster *roster,
                       const struct pl_unlock_request *request)
{
    const struct pl_api_root_part *part = pl_parts_find(&request->parts, env->self->vault_id);
    const size_t mark = pl_arena_mark(env->secrets);
    PL_TRY(pl_unlock_check(env->crypto, request, roster, env->now));
    PL_REQUIRE(part, UNLOCK_HOLDER);
    if (pl_generation_newest(env->keys)) {
        struct pl_vault_line line;
        env->vault_line(env->vault_claims_arg, &line, request->parts.m.vault_id);
        PL_REQUIRE(line.known, GENERATION_ORIGIN);
    }
    const pl_err e = forward(out, env, request, part);
    pl_arena_release(env->secrets, mark);
    return e;
}

pl_err pl_vault_released(struct pl_vault *v, const struct pl_log *log, const struct pl_env *env,
                         const struct pl_unlock_request *request, uint64_t *out_wait)
{
    struct change ch = {.kind = PL_ENTRY_PART, .now = env->now, .attested = true};
    memcpy(ch.to_vault, request->parts.m.vault_id, sizeof(ch.to_vault));
    PL_TRY(pl_claims_digest(env->crypto, ch.claims, &request->claims));
    PL_TRY(pl_vault_write(v, log, &ch));
    *out_wait = v->applied;
    return PL_OK;
}
