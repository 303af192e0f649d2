/* Lifecycle and mutability of a policy's document, and what only the whole of it can show. */
#include "policy/internal.h"
#include "policy/say.h"

/* ---- Lifecycle ------------------------------------------------------------------------------ */

static void load_expires(struct load *l, struct pl_json *j)
{
    struct pl_json ahead = *j;
    struct pl_span s;
    if (pl_json_plain(&ahead, &s) && pl_span_is(s, "never"))
        pl_json_skip(j);
    else
        pl_json_time(j, &l->p.life.expires_s);
}

static void load_replicas(struct load *l, struct pl_json *j)
{
    uint64_t n;
    pl_json_u53(j, UINT32_MAX, &n);
    if (n < 1 || n > PL_REPLICAS_MAX)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "replicas must be a number from 1 to %u",
                       (unsigned)PL_REPLICAS_MAX);
    l->p.life.replicas = (uint32_t)n;
}

static void load_recoverable(struct load *l, struct pl_json *j)
{
    pl_json_bool(j, &l->p.life.recoverable);
}

static void load_sealed(struct load *l, struct pl_json *j) { pl_json_bool(j, &l->p.life.sealed); }

static void load_unlock(struct load *l, struct pl_json *j)
{
    struct pl_lifecycle *life = &l->p.life;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);)
        if (pl_span_is(key, "team"))
            life->has_unlock = pl_json_hex_exact(j, life->unlock, sizeof(life->unlock));
        else
            pl_load_unknown(l->why, j, key, "it takes team");
    if (!life->has_unlock)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "it needs `team`");
}

static void load_time_source(struct load *l, struct pl_json *j)
{
    struct pl_span s;
    pl_json_plain(j, &s);
    bool host = pl_span_is(s, "host");
    l->p.life.time = host ? PL_POLICY_TIME_HOST : PL_POLICY_TIME_WITNESSED;
    if (!host && !pl_span_is(s, "witnessed"))
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "time must be \"host\" or \"witnessed\"");
}

static void load_unwitnessed_max(struct load *l, struct pl_json *j)
{
    uint64_t n;
    pl_json_u53(j, PL_UNWITNESSED_MAX, &n);
    l->p.life.unwitnessed_max = (uint32_t)n;
    l->p.life.has_unwitnessed_max = true;
}

/* The owners must have time to object, and what is proposed ends after 30 days. */
enum { RELEASE_LEAST_S = 3600, RELEASE_MOST_S = 14 * 86400 };

static void load_release_member(struct load *l, struct pl_json *j, struct pl_span key)
{
    struct pl_lifecycle *life = &l->p.life;
    if (pl_span_is(key, "after")) {
        pl_load_duration(l->why, j, &life->release.after_s);
        if (life->release.after_s < RELEASE_LEAST_S || life->release.after_s > RELEASE_MOST_S)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "the period in which owners can object must be 1h to 14d");
    } else if (!pl_span_is(key, "by")) {
        pl_load_unknown(l->why, j, key, "it takes after and by");
    } else if (pl_load_refs(l, j, true, &life->release.by)) {
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_WEAK),
                       "\"*\" is not allowed here: name the principals who release builds");
    }
}

/* Whoever releases proposes it over a connection with a key that the policy names. */
static void load_release(struct load *l, struct pl_json *j)
{
    struct pl_lifecycle *life = &l->p.life;
    struct pl_span key;
    unsigned members = 0;
    for (pl_json_object(j); pl_json_key(j, &key); members++)
        load_release_member(l, j, key);
    if (members != 2 || life->release.by == 0)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "it needs `after`, and `by` with at least one principal");
    for (unsigned i = 0; i < l->p.principals; i++) {
        const struct pl_principal *pr = &l->principal[i];
        const bool fit = pr->kind == PL_KIND_KEY && (l->p.staging >> i & 1) != 0;
        if ((life->release.by >> i & 1) != 0 && !fit)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "%s/%s could not propose a build this way: name principals that have an "
                           "spki_sha256 and are listed in `staging`",
                           pl_group_word(pr->group), pr->name);
    }
    life->timed = true;
}

static const struct {
    const char *word;
    void (*load)(struct load *l, struct pl_json *j);
} life_members[] = {
    {"expires", load_expires},
    {"replicas", load_replicas},
    {"recoverable", load_recoverable},
    {"sealed", load_sealed},
    {"time", load_time_source},
    {"unlock", load_unlock},
    {"unwitnessed_max", load_unwitnessed_max},
    {"auto_migrate_to_next_attestation_profile", load_release},
};

void pl_load_lifecycle(struct load *l, struct pl_json *j)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        size_t m = 0, n = sizeof(life_members) / sizeof(life_members[0]);
        while (m < n && !pl_span_is(key, life_members[m].word))
            m++;
        if (m == n)
            pl_load_unknown(l->why, j, key,
                            "`lifecycle` takes auto_migrate_to_next_attestation_profile, expires, "
                            "recoverable, replicas, sealed, time, unlock and unwitnessed_max");
        else
            life_members[m].load(l, j);
    }
}

/* ---- Mutability ----------------------------------------------------------------------------- */

const struct guard_row pl_guards[PL_GUARD_COUNT] = {
#define PL_GUARD(name, word_, kind_, absent_) [PL_GUARD_##name] = {word_, kind_, absent_},
#include "policy/guard.def"
#undef PL_GUARD
};

/* Without `mutability` the owner changes everything but who owns and this rule. A data owner's
 * grant replaces everything but its signer. */
static bool owners_change(const struct pl_policy *p, enum pl_guard field)
{
    if (field == PL_GUARD_NONE || field == PL_GUARD_OWNER)
        return false;
    return p->has_data_owner || (!p->has_mutability && !p->life.sealed &&
                                 field != PL_GUARD_OWNER_QUORUM && field != PL_GUARD_MUTABILITY);
}

struct guard pl_guard_of(const struct pl_policy *p, enum pl_guard g)
{
    uint64_t owners = p->group[PL_GROUP_OWNER];
    if (pl_guards[g].absent == BUILDS && !p->guard[g].as)
        g = PL_GUARD_VAULT_PROFILES;
    if (g == PL_GUARD_THAW && p->guard[PL_GUARD_PROFILES].as)
        return p->guard[PL_GUARD_PROFILES];
    if (p->guard[g].as)
        return p->guard[g];
    if (pl_guards[g].absent != NOBODY)
        return (struct guard){.by = owners, .strictest = pl_guards[g].absent == STRICTEST};
    return (struct guard){.by = owners_change(p, g) ? owners : 0};
}

bool pl_policy_guard_is_open(const struct pl_policy *p, enum pl_guard g)
{
    return pl_guard_of(p, g).by != 0;
}

unsigned pl_demands(const struct pl_policy *p) { return (unsigned)PL_GUARD_COUNT + p->nodes; }

const struct quorum *pl_demand(const struct pl_policy *p, const struct guard *g, unsigned i)
{
    const struct node *n = i < PL_GUARD_COUNT ? NULL : pl_node(p, i - PL_GUARD_COUNT);
    const struct quorum *q = n ? &n->approvals : &p->guard[i].approvals;
    bool asks = (!n || n->kind == PL_COND_APPROVALS) && q->at_least > 0;
    return asks && (i == g->as || (g->strictest && q->at_least == p->strictest)) ? q : NULL;
}

uint64_t pl_guards_need(const struct pl_policy *p)
{
    uint64_t who = p->group[PL_GROUP_OWNER];
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++) {
        const struct guard one = pl_guard_of(p, (enum pl_guard)g);
        who |= g == PL_GUARD_NARROW ? 0 : one.by;
        for (unsigned i = 0; i < pl_demands(p); i++)
            who |= pl_demand(p, &one, i) ? pl_demand(p, &one, i)->of : 0;
    }
    return who;
}

uint64_t pl_policy_readers(const struct pl_policy *p)
{
    return pl_guards_need(p) | p->life.release.by;
}

static void load_by(struct load *l, struct pl_json *j, enum pl_guard g)
{
    uint64_t owners = l->p.group[PL_GROUP_OWNER];
    struct guard *guard = &l->p.guard[g];
    if (pl_load_refs(l, j, false, &guard->by))
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_WEAK),
                       "\"*\" is not allowed in mutability: name the principals");
    uint64_t named = guard->by & owners;
    if (named != 0 && __builtin_popcountll(named) < (int)l->p.owner_quorum)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_WEAK),
                       "fewer owners than owner_quorum are listed, so the quorum could never be "
                       "met: write owner/*");
}

static void load_guard(struct load *l, struct pl_json *j, enum pl_guard g)
{
    bool by = false;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "by")) {
            load_by(l, j, g);
            by = true;
        } else if (pl_span_is(key, "approvals")) {
            pl_load_approvals(l, j, &l->p.guard[g].approvals);
        } else {
            pl_load_unknown(l->why, j, key, "an entry of mutability takes by and approvals");
        }
    }
    if (!by)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "an entry of mutability needs `by`");
    struct guard *guard = &l->p.guard[g];
    guard->as = g;
    bool alone = guard->approvals.at_least == 0 || guard->approvals.self;
    if (g == PL_GUARD_LIFECYCLE_ACTS && alone && (guard->by & l->p.group[PL_GROUP_MANAGERS]) != 0)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_WEAK),
                       "a manager alone may not delete or destroy a key: name owners, or require "
                       "approvals from others");
}

void pl_load_mutability(struct load *l, struct pl_json *j)
{
    l->p.has_mutability = true;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        unsigned g = PL_GUARD_NONE + 1;
        while (g < PL_GUARD_COUNT && !pl_span_is(key, pl_guards[g].word))
            g++;
        if (g == PL_GUARD_COUNT || pl_guards[g].kind == DERIVED)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                           "unknown mutability entry `%s`: use a field of the policy "
                           "(principals.apps, profiles, operations, ...), lifecycle_acts, narrow "
                           "or transfer",
                           pl_shown(key).text);
        else
            load_guard(l, j, (enum pl_guard)g);
    }
}

/* ---- The whole ------------------------------------------------------------------------------ */

bool pl_same_quorum(const struct quorum *a, const struct quorum *b)
{
    return a->of == b->of && a->fresh_s == b->fresh_s && a->at_least == b->at_least &&
           a->per_issuer == b->per_issuer && a->self == b->self;
}

/* Who may widen one field could give himself the others: so all listed ones have one guard. */
static pl_err guards_alike(struct load *l)
{
    const struct guard *first = NULL;
    const char *word = NULL;
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++) {
        const struct guard *one = &l->p.guard[g];
        if (pl_guards[g].kind != FIELD || !one->as)
            continue;
        char pointer[64];
        pl_say_text(pointer, sizeof(pointer), "/mutability/%s", pl_guards[g].word);
        if (first && (one->by != first->by || !pl_same_quorum(&one->approvals, &first->approvals)))
            return pl_load_refuse_at(l->why, PL_FAIL(POLICY_WEAK), pointer,
                                     "whoever may change `%s` could bypass the rule for `%s`: give "
                                     "both the same `by` and the same approvals",
                                     pl_guards[g].word, word);
        first = first ? first : one;
        word = word ? word : pl_guards[g].word;
    }
    return PL_OK;
}

/* Principals that something could ever match. */
static uint64_t alive(const struct load *l)
{
    uint64_t mask = 0;
    for (unsigned i = 0; i < l->p.principals; i++) {
        const struct pl_principal *pr = &l->principal[i];
        mask |= pr->kind != PL_KIND_TEE || pr->profiles != 0 ? UINT64_C(1) << i : 0;
    }
    return mask;
}

/* Operations that no fact can allow any more. */
static uint64_t always_denied(const struct load *l)
{
    uint64_t mask = 0;
    for (unsigned r = 0; r < l->p.rules; r++) {
        if (l->rule[r].deny && l->rule[r].when == l->rule[r].end)
            mask |= l->rule[r].ops;
    }
    return mask;
}

static bool could_use(const struct load *l)
{
    for (unsigned r = 0; r < l->p.rules; r++) {
        const struct rule rule = l->rule[r];
        if (rule.deny || (rule.to & alive(l)) == 0)
            continue;
        for (unsigned op = 1; op < PL_OP_COUNT; op++) {
            bool use = pl_op_row((enum pl_op)op)->usage != PL_USAGE_NONE;
            if (use && (rule.ops & ~always_denied(l) & PL_OP_BIT(op)) != 0)
                return true;
        }
    }
    return false;
}

/* Is there somebody who could ask, and enough others to approve? */
static bool could_agree(const struct load *l, enum pl_guard g)
{
    const struct guard guard = pl_guard_of(&l->p, g);
    uint64_t by = guard.by & alive(l); /* of owners enough: see load_by */
    for (unsigned d = 0; d < pl_demands(&l->p); d++) {
        const struct quorum *q = pl_demand(&l->p, &guard, d);
        if (q && !q->self)
            by &= ~pl_load_needed(l, q);
    }
    return by != 0;
}

/* A guard that names somebody, or stands for the owners, must be one that they can satisfy: else a
 * key that was frozen once would stay so. */
static pl_err guards_open(struct load *l)
{
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++) {
        const char *entry = pl_guards[g == PL_GUARD_THAW ? PL_GUARD_PROFILES : g].word;
        if (pl_guard_of(&l->p, (enum pl_guard)g).by != 0 && !could_agree(l, (enum pl_guard)g))
            return pl_load_refuse_at(
                l->why, PL_FAIL(POLICY_UNUSABLE), "/mutability",
                "nobody could ever satisfy `%s`, because the requester cannot approve and too few "
                "approvers remain: under `%s`, name principals and approvals that can be met",
                pl_guards[g].word, entry);
    }
    return PL_OK;
}

static bool could_change(const struct load *l, enum pl_guard g)
{
    return (always_denied(l) & PL_OP_BIT(PL_OP_UPDATE_POLICY)) == 0 &&
           pl_guard_of(&l->p, g).by != 0;
}

/* A quorum of owners must be of so many people or machines: no caller may pass for two. */
static pl_err owners_are_distinct(struct load *l)
{
    for (unsigned i = 0; i < l->p.principals && l->p.owner_quorum > 1; i++) {
        const struct pl_principal *pr = &l->principal[i];
        bool open = pr->kind == PL_KIND_CERTIFICATE || pr->kind == PL_KIND_ROLES ||
                    pr->kind == PL_KIND_TEE || pl_is_of_team(pr);
        if ((l->p.group[PL_GROUP_OWNER] >> i & 1) != 0 && open)
            return pl_load_refuse_at(
                l->why, PL_FAIL(POLICY_WEAK),
                l->present[FIELD_OWNER_QUORUM] ? "/owner_quorum" : "/principals/owner",
                "owner/%s is not a single credential, so one caller could count as two owners: "
                "name keys by spki_sha256, passkeys or oidc by sub, or write \"owner_quorum\": 1",
                pr->name);
    }
    return PL_OK;
}

static pl_err staging_leads_somewhere(struct load *l)
{
    if (!l->present[FIELD_STAGING] || could_change(l, PL_GUARD_PROFILES) ||
        could_change(l, PL_GUARD_VAULT_PROFILES))
        return PL_OK;
    return pl_load_refuse_at(l->why, PL_FAIL(POLICY_UNUSABLE), "/staging",
                             "nobody could ever promote what is staged: list `profiles` in "
                             "mutability, or leave staging out");
}

/* What the owners give out of their hands each of them can object to, alone, and take back. And a
 * build that lets itself in has no say about the policy: else the release key had. */
static pl_err releases_can_be_stopped(struct load *l)
{
    const struct pl_policy *p = &l->p;
    const uint64_t owners = p->group[PL_GROUP_OWNER], apps = p->group[PL_GROUP_APPS];
    const uint64_t objecting =
        PL_OP_BIT(PL_OP_REVOKE) | PL_OP_BIT(PL_OP_RETIRE) | PL_OP_BIT(PL_OP_FREEZE);
    const struct guard narrow = pl_guard_of(p, PL_GUARD_NARROW);
    const char *wrong = NULL;
    uint64_t denied = 0;
    for (unsigned r = 0; r < p->rules; r++)
        denied |= l->rule[r].deny ? l->rule[r].ops : 0;
    if (!p->life.release.by)
        return PL_OK;
    if (p->owner_quorum > 1 || (narrow.by & owners) != owners || narrow.approvals.at_least > 0)
        wrong = "each owner must be able to object alone: write \"owner_quorum\": 1, and owner/* "
                "without approvals under `narrow`";
    else if ((denied & objecting) != 0)
        wrong = "a rule denies revoke, retire or freeze, which an owner needs in order to object: "
                "remove that denial";
    else if (!could_change(l, PL_GUARD_LIFECYCLE))
        wrong = "nobody could turn this setting off: list `lifecycle` in mutability";
    else if (((pl_guards_need(p) | narrow.by) & apps) != 0)
        wrong = "an app may change the policy, so whoever releases its builds could too: remove "
                "principals.apps members from mutability";
    return wrong ? pl_load_refuse_at(l->why, PL_FAIL(POLICY_WEAK),
                                     "/lifecycle/auto_migrate_to_next_attestation_profile", "%s",
                                     wrong)
                 : PL_OK;
}

pl_err pl_load_whole(struct load *l)
{
    PL_TRY(guards_alike(l));
    PL_TRY(owners_are_distinct(l));
    PL_TRY(guards_open(l));
    PL_TRY(staging_leads_somewhere(l));
    PL_TRY(releases_can_be_stopped(l));
    bool change = false, open = false;
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++) {
        bool field = pl_guards[g].kind == FIELD && could_change(l, (enum pl_guard)g);
        change = change || field;
        open = open || (field && g != PL_GUARD_QUOTAS && g != PL_GUARD_STAGING);
        if (l->p.life.sealed && l->p.guard[g].as && pl_guards[g].kind == FIELD)
            return pl_load_refuse_at(
                l->why, PL_FAIL(POLICY_VALUE), "/lifecycle/sealed",
                "a sealed policy cannot change, but mutability lists `%s`: remove one of the two",
                pl_guards[g].word);
    }
    if (l->p.life.sealed)
        return PL_OK;
    if (!could_use(l) && !open)
        return pl_load_refuse_at(l->why, PL_FAIL(POLICY_UNUSABLE), "/operations",
                                 "no rule lets anybody use the key, and nobody could add one: "
                                 "allow an operation, or write lifecycle.sealed");
    if (!change)
        return pl_load_refuse_at(l->why, PL_FAIL(POLICY_UNUSABLE), "/mutability",
                                 "nobody could ever change this policy: list who may, or write "
                                 "\"sealed\": true in lifecycle");
    return PL_OK;
}
