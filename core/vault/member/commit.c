/* The last two steps of a ceremony. They need no ceremony key, so they survive a restart, and each
 * may be repeated. */
#include "vault/member/ceremony.h"

#include <string.h>

static pl_err verify_certificates(struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    for (unsigned i = 1; i <= c->terms.present; i++) {
        const size_t at = c->terms.member_at[i - 1];
        PL_TRY(pl_contribution_verify(t, env, PL_API_STEP_CERTIFY, at, c->m.certificates.v[at]));
    }
    return PL_OK;
}

static pl_err verify_votes(struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    size_t votes = 0;
    for (size_t i = 0; i < c->m.votes.n; i++)
        votes += c->terms.m.participants.v[i].dealer && c->m.votes.v[i].n &&
                 pl_contribution_verify(t, env, PL_API_STEP_VOTE, i, c->m.votes.v[i]) == PL_OK;
    PL_REQUIRE(votes >= c->terms.m.votes, RESHARE_QUORUM);
    return PL_OK;
}

static bool has_committed(const struct ceremony *c)
{
    return memcmp(c->member.digest, c->outcome, sizeof(c->outcome)) == 0;
}

static bool has_dealt(const struct ceremony *c)
{
    return c->self->dealer && memcmp(c->member.dealt, c->id, sizeof(c->id)) == 0;
}

static struct pl_span pending_membership(const struct ceremony *c, const struct key_version *v)
{
    return pl_span_sub(v->pub, sizeof(c->id), v->pub.n - sizeof(c->id));
}

/* The share that this member has certified in this ceremony, and for this outcome. */
static pl_err find_pending(struct key_version *out, const struct pl_turn *t,
                           const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    uint8_t outcome[32];
    PL_REQUIRE(pl_version_find(out, pl_span(t->record->sealed, t->record->sealed_n), PENDING) ==
                       PL_OK &&
                   pl_span_eq(pl_span_sub(out->pub, 0, sizeof(c->id)), PL_ARR(c->id)),
               CEREMONY_CLOSED);
    PL_TRY(pl_sha256_one(env->crypto, outcome, pending_membership(c, out)));
    PL_REQUIRE(memcmp(outcome, c->outcome, sizeof(outcome)) == 0, CEREMONY_CLOSED);
    return PL_OK;
}

/* pl_ceremony_check_freeze() has found this member frozen. Its vote changes nothing here. */
static pl_err vote_without_dealing(struct pl_turn *t, const struct pl_env *env)
{
    struct key_version pending;
    PL_TRY(find_pending(&pending, t, env));
    return pl_signers_choose(t, env);
}

pl_err pl_ceremony_vote(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct ceremony *c = t->ceremony;
    struct member next = c->member;
    if (!c->self->dealer)
        return vote_without_dealing(t, env);
    PL_REQUIRE(has_dealt(c), CEREMONY_CLOSED);
    PL_TRY(pl_signers_choose(t, env));
    PL_TRY(verify_certificates(t, env));
    if (has_committed(c))
        return PL_OK;
    PL_TRY(pl_ceremony_check_members_frozen(t, env));
    /* Other dealers may have given up their shares, so no version may hold up a reshare. Its commit
     * keeps the versions that this dealer has derived meanwhile. */
    PL_TRY(c->terms.m.kind == PL_API_CEREMONY_ROTATE ? pl_ceremony_check_latest(t) : PL_OK);
    c->m.has_votes = false;
    PL_TRY(pl_api_write_ceremony(&proof, &c->m));
    next.voted = true;
    /* Subkeys stay as they are, so only a member that leaves stops using them. */
    next.retired |=
        c->terms.m.kind == PL_API_CEREMONY_RESHARE && (!c->member.of.encrypts || !c->self->member);
    next.proof = pl_wr_span(&proof);
    c->closes = true;
    return pl_member_rewrite(t, env, &next, true);
}

/* A former member keeps the proof, since the new members may not have got it. */
static pl_err leave(struct pl_turn *t, const struct pl_env *env)
{
    PL_REQUIRE(has_dealt(t->ceremony), CEREMONY_CLOSED);
    t->change.use.version = t->change.min_version = 1;
    return pl_seal_version(t, env, &(struct key_version){.number = 1}, PL_LIT(""));
}

static pl_err read_pending(struct pl_membership *out, struct pl_span *out_secrets,
                           struct pl_turn *t, const struct pl_env *env)
{
    struct key_version v;
    PL_TRY(find_pending(&v, t, env));
    PL_TRY(pl_membership_read(out, pending_membership(t->ceremony, &v)));
    return pl_turn_unseal(out_secrets, t, env, &v);
}

/* The relay's dates are only shown, and are kept between the epoch's and the ceremony's. */
static int64_t date_of(const struct pl_api_terms *m, uint32_t number, int64_t epoch_s)
{
    struct pl_rd dates = pl_rd(m->dates);
    pl_rd_bytes(&dates, (number - 1) * sizeof(uint32_t));
    const int64_t date_s = pl_rd_be32(&dates);
    return date_s < epoch_s ? epoch_s : date_s > m->date ? m->date : date_s;
}

/* Appends the versions of one epoch, newest first. An empty secret stands for the present one. */
static pl_err install_epoch(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_membership *m, uint32_t epoch, struct pl_span secret)
{
    const struct ceremony *c = t->ceremony;
    const struct pl_version_range range = pl_membership_range(m, epoch);
    const struct pl_public_version shared = pl_membership_version(m, epoch);
    struct key_version v = {.pub = shared.pub};
    for (v.number = range.last; v.number > range.first; v.number--) {
        v.created_s = date_of(&c->terms.m, v.number, shared.created_s);
        if (c->self->dealer)
            pl_member_keep_version(t, v.number);
        else
            PL_TRY(pl_member_seal_derived(t, env, m, v));
    }
    v.created_s = shared.created_s;
    if (secret.n)
        return pl_seal_version(t, env, &v, secret);
    pl_member_keep_version(t, v.number);
    return PL_OK;
}

/* A dealer may have derived versions since the terms were made. A reshare keeps their epoch, and so
 * keeps them, unless it is forced: that is the owners' way back to an earlier version. Appends
 * them, and returns the newest version. */
static uint32_t keep_later_versions(struct pl_turn *t, uint32_t last)
{
    const struct ceremony *c = t->ceremony;
    const uint32_t own = t->record->birth.typed.versions;
    if (c->terms.m.kind != PL_API_CEREMONY_RESHARE || c->terms.m.has_absent || !has_dealt(c))
        return last;
    for (uint32_t number = own; number > last; number--)
        pl_member_keep_version(t, number);
    return own > last ? own : last;
}

static pl_err install(struct member *next, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    struct pl_span secrets;
    PL_TRY(read_pending(&next->of, &secrets, t, env));
    const struct pl_membership *m = &next->of;
    const size_t each = pl_epoch_secret_bytes(m->type, m->k, m->n, pl_membership_present(m));
    const uint32_t kept = m->epochs - (uint32_t)(secrets.n / each);
    t->change.use.version = keep_later_versions(t, pl_membership_range(m, m->epochs).last);
    for (uint32_t epoch = m->epochs; epoch > 0; epoch--)
        PL_TRY(install_epoch(t, env, m, epoch,
                             epoch > kept ? pl_span_sub(secrets, (epoch - kept - 1) * each, each)
                                          : PL_LIT("")));
    next->number = (unsigned)c->self->member;
    next->joined =
        c->terms.m.kind == PL_API_CEREMONY_RESHARE && (c->member.joined || !has_dealt(c));
    if (!c->self->dealer)
        t->change.min_version = (uint32_t)c->terms.m.min_version;
    /* A forced reshare or a new epoch may have dropped the versions that were left usable. */
    if (t->change.min_version > t->change.use.version)
        t->change.min_version = t->change.use.version;
    /* A member that has not dealt may have missed changes, and so counts the days from now. */
    if (c->self->dealer)
        next->retirements = c->member.retirements;
    return pl_member_note_retirements(next, env, t->change.min_version);
}

pl_err pl_ceremony_commit(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct pl_wr promised PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct ceremony *c = t->ceremony;
    const bool is_new = pl_terms_are_new(&c->terms);
    struct member next = {0};
    if (has_committed(c))
        return PL_OK;
    PL_TRY(pl_signers_choose(t, env));
    PL_TRY(is_new ? verify_certificates(t, env) : verify_votes(t, env));
    PL_TRY(c->self->member ? install(&next, t, env) : leave(t, env));
    PL_TRY(is_new ? PL_OK : pl_api_write_ceremony(&proof, &c->m));
    for (size_t at = 0; at < c->member.promised.n; at += PL_LINE_BYTES)
        if (!pl_lines_have(next.of.lines, c->member.promised.p + at))
            pl_lines_add(&promised, c->member.promised.p + at);
    PL_TRY(pl_wr_end(&promised));
    next.proof = pl_wr_span(&proof);
    next.promised = pl_wr_span(&promised);
    memcpy(next.digest, c->outcome, sizeof(next.digest));
    if (has_dealt(c)) { /* it can repeat its vote for a member that has not seen enough */
        memcpy(next.dealt, c->id, sizeof(next.dealt));
        next.signers[SIGNERS_DEALT] = c->member.signers[SIGNERS_DEALT];
    }
    c->closes = true;
    return pl_member_seal(t, env, &next);
}
