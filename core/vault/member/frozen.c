/* Ceremonies on a frozen key. A team's frozen key must outlast its hosts, so it can be reshared. No
 * such reshare leaves more shares in use than there were, or lets fewer shares use the key.
 *
 * A frozen dealer opens and deals only under terms that say `frozen`, and a new member is then
 * created frozen. A freeze may also arrive after the dealings, when another dealer has already
 * given up its share. The frozen dealer still votes then, but signs a different text. Only a
 * new member that keeps the freeze counts that vote, and earlier releases cannot verify it. */
#include "vault/member/ceremony.h"

static bool is_frozen(const struct pl_turn *t)
{
    return t->record && pl_record_state(t->record, t->since) == PL_STATE_FROZEN;
}

bool pl_ceremony_keeps_freeze(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    /* A dealer that has missed the freeze only exchanges one share for another. */
    return is_frozen(t) || !c->self->member || (c->self->dealer && c->terms.k >= c->member.of.k);
}

/* A commit erases a dealer's old share and the certificates that it needs to vote again, while new
 * members of an earlier release still wait for ordinary votes. So a dealer that leaves waits too.
 * The voters then either include one that keeps the certificates, or are k new members. */
bool pl_ceremony_counts_frozen_votes(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    return pl_ceremony_keeps_freeze(t) &&
           (!c->self->dealer || (c->self->member && c->terms.k <= c->terms.m.votes));
}

bool pl_ceremony_votes_frozen(const struct pl_turn *t)
{
    const struct pl_api_terms *m = &t->ceremony->terms.m;
    return is_frozen(t) && m->kind == PL_API_CEREMONY_RESHARE && !m->frozen;
}

pl_err pl_ceremony_check_freeze(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    const struct pl_api_terms *m = &c->terms.m;
    /* A new member would not know that the key was restored, and would be easier to unfreeze. */
    PL_REQUIRE(!is_frozen(t) || !pl_record_stale(t->record, t->since), STATE);
    if (c->m.step >= PL_API_STEP_VOTE)
        return PL_OK;
    if (m->frozen) {
        PL_REQUIRE(pl_ceremony_keeps_freeze(t), STATE);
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
