/* Ceremonies on a frozen key. A team's frozen key must outlast its hosts, so it can be reshared. No
 * such reshare leaves more shares in use than there were, or lets fewer shares use the key.
 *
 * A frozen dealer opens and deals only under terms that say `frozen`, and a new member is then
 * created frozen. A freeze may also arrive after the dealings, when another dealer has already
 * given up its share. A frozen dealer then votes only after each member that does not deal has
 * shown that it is frozen too. The vote itself is the usual one, so any release can commit on it.
 */
#include "vault/member/ceremony.h"

static bool is_frozen(const struct pl_turn *t)
{
    return t->record && pl_record_state(t->record, t->since) == PL_STATE_FROZEN;
}

/* Whether this vault's part in the outcome leaves a frozen key as unusable as it was. A dealer that
 * has missed the freeze only exchanges one share for another. */
static bool keeps_freeze(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    return is_frozen(t) || !c->self->member || (c->self->dealer && c->terms.k >= c->member.of.k);
}

pl_err pl_ceremony_check_members_frozen(struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    if (!is_frozen(t) || c->terms.m.frozen)
        return PL_OK;
    PL_REQUIRE(c->terms.k >= c->member.of.k, STATE);
    for (size_t i = 0; i < c->terms.m.participants.n; i++) {
        if (c->terms.m.participants.v[i].dealer)
            continue;
        PL_REQUIRE(c->m.has_votes && c->m.votes.v[i].n, STATE);
        PL_TRY(pl_contribution_verify(t, env, PL_API_STEP_VOTE, i, c->m.votes.v[i]));
    }
    return PL_OK;
}

pl_err pl_ceremony_check_freeze(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    const struct pl_api_terms *m = &c->terms.m;
    /* A new member would not know that the key was restored, and would be easier to unfreeze. */
    PL_REQUIRE(!is_frozen(t) || !pl_record_stale(t->record, t->since), STATE);
    if (c->m.step == PL_API_STEP_VOTE && !c->self->dealer)
        PL_REQUIRE(is_frozen(t), CEREMONY_CLOSED);
    if (c->m.step >= PL_API_STEP_VOTE)
        return PL_OK;
    if (m->frozen) {
        PL_REQUIRE(keeps_freeze(t), STATE);
        PL_REQUIRE(!c->self->dealer ||
                       (c->terms.k == c->member.of.k && c->terms.n == c->member.of.n),
                   STATE);
    }
    if (!is_frozen(t))
        return PL_OK;
    PL_REQUIRE(m->kind == PL_API_CEREMONY_RESHARE && pl_record_is_authoritys(t->record), STATE);
    PL_REQUIRE(m->frozen || !c->self->dealer || c->m.step == PL_API_STEP_CERTIFY, STATE);
    return PL_OK;
}
