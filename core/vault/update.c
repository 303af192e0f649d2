/* Another policy for a key. The old one decides, and its principals; what is asked for is compiled
 * for them alone. */
#include "policy/change.h"
#include "policy/team/agents.h"
#include "vault/data_owner.h"
#include "vault/records/register.h"

#include <stdlib.h>
#include <string.h>

enum { VERSION_DIGITS = 15 };

/* A number, in quotes or not. */
static pl_err read_version(uint64_t *out, struct pl_span text)
{
    if (text.n >= 2 && text.p[0] == '"' && text.p[text.n - 1] == '"')
        text = pl_span_sub(text, 1, text.n - 2);
    PL_REQUIRE(text.n > 0 && text.n <= VERSION_DIGITS, IF_MATCH);
    for (size_t i = 0; i < text.n; i++) {
        PL_REQUIRE(text.p[i] >= '0' && text.p[i] <= '9', IF_MATCH);
        *out = *out * 10 + (uint64_t)(text.p[i] - '0');
    }
    return PL_OK;
}

static pl_err other_version(struct pl_turn *t)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    struct pl_jw j = pl_jw(&w);
    pl_wr_str(&w, "its version is ");
    pl_jw_u64(&j, t->record->policy_version);
    t->why.text[w.n] = 0;
    return PL_FAIL(POLICY_VERSION);
}

pl_err pl_prepare_version(struct pl_turn *t)
{
    PL_TRY(read_version(&t->replaces, t->call.if_match));
    return t->replaces == t->record->policy_version ? PL_OK : other_version(t);
}

/* A key that is an owner in the new policy, and asks for this or signed for it. */
static bool agrees(const struct pl_turn *t, const struct pl_principal *who)
{
    const uint8_t *key = who->spki_sha256;
    bool agree = t->peer.has_key && memcmp(key, t->peer.spki_sha256, 32) == 0;
    for (unsigned i = 0; i < t->requests; i++)
        agree |= memcmp(key, t->proofs->request[i].authenticator, 32) == 0;
    for (unsigned i = 0; i < t->approvals; i++)
        agree |= memcmp(key, t->proofs->approval[i].authenticator, 32) == 0;
    return agree;
}

/* A team agrees to own a key only by its quorum. */
static uint64_t team_agrees(const struct pl_turn *t, const struct pl_env *env)
{
    const struct pl_policy *next = t->next->policy;
    const struct pl_caller who = pl_turn_signers(t, env);
    struct pl_facts facts;
    if (!t->roster)
        return 0;
    pl_policy_facts(&facts, next, &who);
    return facts.is & pl_policy_team_owner(next, t->roster->team);
}

/* Whether the quorum's change makes agents trust a key that one caller has created. It does if the
 * quorum has chosen all rights of agents. If the creator has chosen any, the key may be planted, and
 * a change about something else must not legitimise it. */
static bool accepts_key(const struct pl_turn *t)
{
    const struct provenance *p = &t->record->birth.provenance;
    if (p->by != BY_MEMBER && p->by != BY_UNAPPROVED)
        return false;
    return p->policy[0] || pl_roster_template(t->roster, t->next->common) ||
           !pl_policy_reaches_agents(t->policy->policy, t->roster, NULL);
}

pl_err pl_prepare_update(struct pl_turn *t, const struct pl_env *env, struct pl_span policy)
{
    struct pl_policy_change c;
    PL_TRY(read_version(&t->replaces, t->call.if_match));
    pl_err e = pl_policy_ref_load(&t->next, env->crypto, policy, &t->why);
    if (e != PL_OK) {
        pl_point_into_policy(&t->why);
        return e;
    }
    const struct pl_policy *next = t->next->policy;
    PL_REQUIRE(!pl_policy_data_owner(next) && !pl_record_grant(t->record), GRANT_REQUIRED);
    c = pl_policy_change(t->policy->policy, next, NULL, NULL);
    t->facts.changes = c.changes;
    t->facts.narrows = c.narrows;
    t->change.policy = pl_policy_text(next);
    for (size_t i = 0; i < pl_policy_principals(next); i++) {
        const struct pl_principal *who = pl_policy_principal(next, i);
        t->agreed |=
            (uint64_t)(pl_is_known_owner(who) && who->kind == PL_KIND_KEY && agrees(t, who)) << i;
    }
    const uint64_t team = team_agrees(t, env);
    t->agreed |= team;
    if (team && t->record && accepts_key(t)) {
        t->change.birth.provenance = t->record->birth.provenance;
        t->change.birth.provenance.by = BY_QUORUM;
    }
    return PL_OK;
}

pl_err pl_check_version(struct pl_turn *t)
{
    if (t->replaces == t->record->policy_version) {
        PL_REQUIRE(t->facts.changes, POLICY_SAME);
        return PL_OK;
    }
    return other_version(t);
}

/* The guards were asked about a change that is none any more, by a policy that is gone. They need
 * not be asked again while the key is as this request left it: the caller is the one who had the
 * first answer, and gets the same again, of which all but the entry's number follows from what he
 * sent and from what never changes about a key. Once somebody went on from there he learns what a
 * late change is told, and no more. */
pl_err pl_check_repeated(struct pl_turn *t)
{
    const struct record *r = t->record;
    bool same =
        memcmp(pl_policy_sha256(r->policy->policy), pl_policy_sha256(t->next->policy), 32) == 0;
    return same && r->policy_version == t->replaces + 1 ? PL_OK : other_version(t);
}

/* Did this key pay for the record so far? NULL: did any? */
static bool paid(const struct record *r, const uint8_t *key)
{
    const struct pl_policy *p = r->policy->policy;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if ((r->birth.consents >> i & 1) && pl_is_known_owner(who) &&
            (!key || memcmp(who->spki_sha256, key, 32) == 0))
            return true;
    }
    return false;
}

pl_err pl_check_time(const struct pl_turn *t, const struct pl_policy *p)
{
    const struct pl_lifecycle *life = pl_policy_lifecycle(p);
    bool host = t->config->time == PL_TIME_HOST;
    unsigned doubt_s = host ? PL_TIME_HOST_SKEW_S : PL_WITNESS_SKEW_S + PL_TIME_AHEAD_S;
    PL_REQUIRE(!host || life->time != PL_POLICY_TIME_WITNESSED, CREATE_TIME);
    PL_REQUIRE(life->fresh_s == 0 || life->fresh_s > doubt_s, CREATE_FRESH);
    return PL_OK;
}

/* Who could not unfreeze a key must not rewrite what keeps it frozen, nor may he by what was agreed
 * to before the freeze. An owner may still take away; others may not, or they could outrun their
 * own removal with ever new versions. An administrator may take away, since it is the roster that
 * removes one, and a maintainer may carry out their hold. A restored key is stale, so only the
 * roster counts there. */
static pl_err check_frozen(const struct pl_turn *t)
{
    const struct pl_policy *p = t->policy->policy;
    const bool owner = (t->facts.is & pl_policy_group(p, PL_GROUP_OWNER)) != 0;
    const bool stale = pl_record_stale(t->record, t->since);
    const bool is_admins = t->facts.admins > 0 || (t->facts.maintainer && t->facts.restores);
    const bool admin = is_admins && pl_policy_team_owner(p, t->roster->team);
    if (t->record->state != PL_STATE_FROZEN || (t->facts.narrows && (admin || (owner && !stale))))
        return PL_OK;
    PL_REQUIRE(!stale || pl_policy_accepts(p, &t->facts) == PL_TRUE, STATE);
    struct pl_facts thaw = t->facts;
    thaw.op = PL_OP_UNFREEZE;
    PL_REQUIRE(pl_policy_evaluate(p, &thaw, NULL).verdict == PL_ALLOW, STATE);
    /* A statement that names the copy's restrictions was made after the freeze. */
    PL_REQUIRE(t->naming_restrictions == t->requests + t->approvals ||
                   pl_signed_after(t, t->record->changed_s),
               STATEMENT_FROZEN);
    return PL_OK;
}

/* Whoever paid and still owns it goes on; an owner who comes pays if he agreed, and has room. A key
 * that somebody paid for is not left to owners who did not agree: else whoever gives his keys away
 * could make new ones without end, or fill what is another's. Where all owners are keys one of them
 * agreed, always: clients take a key with one owner, and no other, for his. */
pl_err pl_check_update(const struct pl_vault *v, struct pl_turn *t)
{
    const struct pl_policy *next = t->next->policy;
    uint64_t consents = 0;
    bool keys = true;
    PL_TRY(check_frozen(t));
    PL_TRY(pl_check_time(t, next));
    for (size_t i = 0; i < pl_policy_principals(next); i++) {
        const struct pl_principal *who = pl_policy_principal(next, i);
        bool before = pl_is_known_owner(who) && paid(t->record, who->spki_sha256);
        const uint64_t *n = pl_map_get(&v->owners, who->spki_sha256);
        if (!before && (t->agreed >> i & 1) && !pl_record_sponsor(t->record, who->spki_sha256))
            PL_REQUIRE(!n || *n < t->config->keys_per_owner, OWNER_KEYS);
        consents |= (uint64_t)(before || (t->agreed >> i & 1)) << i;
        keys &= who->group != PL_GROUP_OWNER || pl_is_known_owner(who);
    }
    PL_REQUIRE(consents || !(keys || paid(t->record, NULL)), OWNER_CONSENT);
    t->change.birth.consents = consents;
    return PL_OK;
}
