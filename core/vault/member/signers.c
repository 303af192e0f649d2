/* The keys that sign a ceremony's contributions. The terms list attestation keys, which a former
 * quorum may know, so a participant whose evidence shows a generation signs with that key instead.
 *
 * A member stores these keys when it opens the ceremony, as 65 bytes for each participant, or zeros
 * for one without a generation. The last two steps then also work after an update, or after a
 * change of administrators. */
#include "policy/transfer.h"
#include "vault/member/ceremony.h"

#include <string.h>

/* NULL if the participant has no generation. */
static const uint8_t *generation_key(const struct ceremony *c, size_t i)
{
    if (c->signers.n == 0)
        return NULL;
    const struct pl_span key = pl_span_sub(c->signers, i * PL_P256_PUB_BYTES, PL_P256_PUB_BYTES);
    return pl_span_zero(key) ? NULL : key.p;
}

pl_err pl_signers_key(struct pl_pub *out, const struct ceremony *c, size_t i)
{
    const uint8_t *key = generation_key(c, i);
    if (!key)
        return pl_pub_from_spki(out, c->terms.m.participants.v[i].key);
    out->type = PL_PUB_P256;
    memcpy(out->raw, key, sizeof(out->raw));
    return PL_OK;
}

/* Secrets are dealt and received only in the generation that verified the participants. */
static pl_err choose_signer(struct ceremony *c, const struct pl_env *env)
{
    const uint8_t *key = generation_key(c, (size_t)(c->self - c->terms.m.participants.v));
    const struct pl_own_generation *newest = pl_generation_newest(env->keys);
    const struct pl_own_generation *g = key ? newest : NULL;
    while (g && memcmp(g->claim.key, key, PL_P256_PUB_BYTES) != 0)
        g = pl_generation_before(env->keys, g);
    PL_REQUIRE(g == newest || c->m.step > PL_API_STEP_CERTIFY, GENERATION_STALE);
    PL_REQUIRE(g || !key || c->m.step == PL_API_STEP_COMMIT, CEREMONY_CLOSED);
    c->signer = g ? &g->key : &env->keys->use[PL_USE_ATTESTATION];
    return PL_OK;
}

/* A rotation's terms name no policy. Offers for a team's key cover it instead, so that a member
 * whose log was forged gets no share of the new version. */
static pl_err choose_offered(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    const struct pl_policy *p = t->policy->policy;
    uint8_t policy[32];
    memcpy(c->offered, c->terms.sha256, sizeof(c->offered));
    if (c->terms.m.has_policy || !pl_roster_has_annex(t->roster) ||
        pl_policy_team_owner(p, t->roster->team) != pl_policy_group(p, PL_GROUP_OWNER))
        return PL_OK;
    PL_TRY(pl_policy_shared_sha256(env->crypto, policy, p, NULL));
    const struct pl_span parts[] = {PL_ARR(c->terms.sha256), PL_ARR(policy)};
    return pl_sha256(env->crypto, c->offered, parts, 2);
}

pl_err pl_signers_choose(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    const bool receives = c->m.step == PL_API_STEP_COMMIT ? c->self->member : !c->self->dealer;
    c->signers = c->member.signers[c->m.step <= PL_API_STEP_CERTIFY ? SIGNERS_OPENED
                                   : receives                       ? SIGNERS_PENDING
                                                                    : SIGNERS_DEALT];
    PL_REQUIRE(c->signers.n == 0 || c->signers.n == c->terms.m.participants.n * PL_P256_PUB_BYTES,
               CEREMONY_CLOSED);
    PL_TRY(choose_signer(c, env));
    return choose_offered(t, env);
}
