/* Profiles that were proposed for a key and wait to be promoted: a list behind its sealed bytes,
 * the oldest first; a key without any keeps no byte for it. They give no access. */
#include "policy/transfer.h"
#include "vault/customer.h"
#include "vault/internal.h"

#include <string.h>

int64_t pl_staged_ends(const struct staged *s) { return pl_ends_after(s->at, PL_STAGED_S); }

size_t pl_staged_of(struct staged out[static STAGED_ALL], const struct record *r,
                    struct pl_interval now)
{
    struct coder k = {.r = pl_rd(pl_span(r->sealed + r->sealed_n, r->staged_n))};
    size_t n = 0;
    while (pl_rd_left(&k.r) > 0 && n < STAGED_ALL) {
        pl_code_staged(&k, &out[n]);
        if (k.r.bad)
            break;
        n += pl_time_before(now, pl_staged_ends(&out[n])) != PL_FALSE;
    }
    return n;
}

static bool by_platform(const struct staged *s)
{
    static const char group[] = "platforms/";
    return s->by.n >= sizeof(group) && memcmp(s->by.p, group, sizeof(group) - 1) == 0;
}

/* Which gives way to one more, or n. Platforms have places of their own; where all are taken, the
 * oldest of whoever has most of them goes, the proposer's own where others have as many: nobody
 * crowds out who has fewer. */
static size_t gives_way(const struct staged *s, size_t n, const struct staged *next)
{
    bool platform = by_platform(next);
    unsigned taken = 0, most = 0;
    size_t out = n;
    for (size_t i = 0; i < n; i++) {
        unsigned has = pl_span_eq(s[i].by, next->by);
        for (size_t k = 0; k < n; k++)
            has += 2u * pl_span_eq(s[i].by, s[k].by);
        if (by_platform(&s[i]) != platform || memcmp(s[i].id, next->id, sizeof(next->id)) == 0)
            continue; /* the same document leaves its place to this one */
        taken++;
        out = has > most ? i : out;
        most = has > most ? has : most;
    }
    return taken < (platform ? PL_STAGED_PLATFORMS : PL_STAGED_MAX) ? n : out;
}

pl_err pl_staged_next(struct pl_wr *out, const struct record *r, const struct change *ch)
{
    struct staged s[STAGED_ALL], fresh = ch->staged;
    struct coder k = {.w = out};
    size_t n = pl_staged_of(s, r, ch->now);
    size_t gone = ch->op == PL_OP_STAGE ? gives_way(s, n, &fresh) : n;
    for (size_t i = 0; i < n; i++)
        if (i != gone && memcmp(s[i].id, fresh.id, sizeof(fresh.id)) != 0)
            pl_code_staged(&k, &s[i]);
    if (ch->op == PL_OP_STAGE)
        pl_code_staged(&k, &fresh);
    return pl_wr_end(out);
}

/* ---- releases ---- */

/* Did it come over a connection with a key that the policy lets release? */
static bool by_releaser(const struct pl_policy *p, const struct staged *s)
{
    uint64_t by = pl_policy_lifecycle(p)->release.by;
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        if ((by >> i & 1) != 0 &&
            memcmp(pl_policy_principal(p, i)->spki_sha256, s->caller, sizeof(s->caller)) == 0)
            return true;
    return false;
}

/* The owners have their time from the proposal on, and again whenever anybody changed something: an
 * objection to one build is one to all that wait, and no time counts that passed before releases
 * were allowed. */
int64_t pl_staged_released(const struct record *r, const struct staged *s)
{
    const struct pl_policy *p = r->policy->policy;
    int64_t after_s = pl_policy_lifecycle(p)->release.after_s;
    const struct pl_interval from = {0,
                                     s->at.latest_s > r->changed_s ? s->at.latest_s : r->changed_s};
    bool may = by_releaser(p, s) && pl_policy_next_build(p, s->document);
    return may ? pl_ends_after(from, after_s) : INT64_MAX;
}

/* ---- what is asked for ---- */

static const struct staged *find(const struct staged *s, size_t n, const uint8_t *id)
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(s[i].id, id, sizeof(s[i].id)) == 0)
            return &s[i];
    return NULL;
}

/* Who proposes: of the caller's principals that may, the first; platforms are behind all others. */
static bool name_proposer(struct pl_turn *t)
{
    const struct pl_policy *p = t->policy->policy;
    uint64_t may = pl_facts_is(&t->facts) & pl_policy_staging(p);
    if (may == 0)
        return false;
    const struct pl_principal *who = pl_policy_principal(p, (size_t)__builtin_ctzll(may));
    struct pl_wr w = pl_wr_fixed(t->by, sizeof(t->by));
    pl_wr_str(&w, pl_group_word(who->group));
    pl_wr_u8(&w, '/');
    pl_wr_str(&w, who->name);
    t->change.staged.by = pl_wr_span(&w);
    return true;
}

static pl_err propose(struct pl_turn *t, const struct pl_env *env, const struct staged *s, size_t n)
{
    struct staged *mine = &t->change.staged;
    struct pl_policy *next PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct staged *same = find(s, n, mine->id);
    if (!name_proposer(t))
        return PL_OK;
    /* A document is proposed once. A release key's proposal stands for all, and takes the place of
     * any other; else no platform's does, which could push out what others count on; and none that
     * came when nobody knew the time. */
    const struct pl_policy *p = t->policy->policy;
    const bool timed = same && same->at.latest_s != INT64_MAX;
    bool waits = timed;
    if (!same || !by_releaser(p, same))
        waits =
            same && !by_releaser(p, mine) && (!by_platform(same) || (by_platform(mine) && timed));
    PL_REQUIRE(!waits || !t->statements, STAGED_TWICE); /* no entry would spend them */
    t->staged = waits;
    if (waits)
        return PL_OK;
    size_t gone = gives_way(s, n, mine);
    bool own = gone < n && pl_span_eq(s[gone].by, mine->by);
    PL_REQUIRE(!own || s[gone].at.latest_s <= env->now.latest_s - PL_STAGED_RENEW_S, STAGED_OFTEN);
    PL_TRY(pl_policy_promote(&next, env->crypto, p, mine->document, &t->why));
    return pl_customer_check_next(t, env, next);
}

static pl_err another_policy(struct pl_turn *t, const struct pl_env *env, const struct staged *s,
                             const char *profile)
{
    struct pl_policy *next;
    const struct pl_policy *was = t->policy->policy;
    if (t->asked == PL_OP_RETIRE) {
        t->facts.vault_profile = pl_policy_retires_vault_profile(was, profile);
        PL_TRY(pl_policy_retire(&next, env->crypto, was, profile, &t->why));
    } else {
        PL_REQUIRE(s && pl_time_before(env->now, pl_staged_ends(s)) == PL_TRUE, STAGED_NONE);
        t->facts.vault_profile = pl_staged_is_vault(s->document);
        const bool own = memcmp(s->caller, t->peer.spki_sha256, sizeof(s->caller)) == 0;
        t->facts.released =
            own ? pl_time_reached(env->now, pl_staged_released(t->record, s)) : PL_FALSE;
        PL_TRY(pl_policy_promote(&next, env->crypto, was, s->document, &t->why));
    }
    PL_TRY(pl_policy_ref_new(&t->next, env->crypto, next));
    t->change.policy = pl_policy_text(next);
    t->change.birth.consents = t->record->birth.consents; /* its owners are who they were */
    return PL_OK;
}

pl_err pl_prepare_staged(struct pl_turn *t, const struct pl_env *env, const char *profile)
{
    struct staged s[STAGED_ALL];
    size_t n = pl_staged_of(s, t->record, env->now);
    const struct staged *one = find(s, n, t->act.params.document_sha256);
    memcpy(t->change.staged.id, t->act.params.document_sha256, 32);
    if (t->call.op == PL_OP_STAGE)
        return propose(t, env, s, n);
    if (t->asked == PL_OP_REVOKE && pl_span_zero(PL_ARR(t->change.staged.id)))
        return PL_OK;
    PL_TRY(pl_prepare_version(t));
    PL_REQUIRE(one || t->asked != PL_OP_REVOKE, STAGED_NONE);
    return t->asked == PL_OP_REVOKE ? PL_OK : another_policy(t, env, one, profile);
}
