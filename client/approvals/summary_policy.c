/* Policies in a signer's summary. policy/change.h decides what differs and what widens. This file
 * only puts the simple cases into plain words, and shows all others as they are signed. */
#include "client/approvals/summary_policy.h"
#include "client/admin/access.h"
#include "client/approvals/roster_display.h"
#include "platform/input/input.h"
#include "policy/change.h"
#include "policy/team/builds.h"

#include <stdio.h>
#include <string.h>

#define BIT(i) (UINT64_C(1) << (i))

/* ---- Rights ---------------------------------------------------------------------------------- */

struct rights {
    struct pl_wr *w;
    const struct pl_policy *p;
    const struct pl_roster *roster;
    uint64_t altered; /* principals that the signed words below describe */
    bool for_people;
};

static void put_group(const struct rights *r, struct pl_span group)
{
    size_t n = 0;
    pl_wr_str(r->w, "the group ");
    pl_display_text(r->w, group);
    for (size_t i = 0; i < r->roster->m.members.n; i++) {
        if (!pl_roster_in_group(r->roster, &r->roster->member[i], group))
            continue;
        pl_wr_str(r->w, n++ ? ", " : " (now ");
        pl_wr_str(r->w, r->roster->member[i].name);
    }
    pl_wr_str(r->w, n ? ")" : " (now empty)");
}

/* A principal's name in a policy is the requester's choice, so only the roster names a person. */
static void put_principal(const struct rights *r, size_t i)
{
    const struct pl_principal *pr = pl_policy_principal(r->p, i);
    if (!pl_principal_is_of(pr, r->roster)) {
        pl_wr_str(r->w, pl_principal_ref(pr).text);
        pl_wr_str(r->w, r->altered & BIT(i) ? " (see below)" : "");
    } else if (pr->kind == PL_KIND_TEAM) {
        pl_wr_str(r->w, "a quorum of the administrators");
    } else if (pr->kind == PL_KIND_TEAM_GROUP) {
        put_group(r, pl_principal_team_name(r->p, pr));
    } else {
        const struct pl_span name = pl_principal_team_name(r->p, pr);
        pl_wr_str(r->w, pl_roster_named(r->roster, name) ? "" : "whoever later joins the team as ");
        pl_display_text(r->w, name);
    }
}

void pl_put_principal(struct pl_wr *w, const struct pl_policy *p, size_t i,
                      const struct pl_roster *roster)
{
    put_principal(&(struct rights){.w = w, .p = p, .roster = roster}, i);
}

static void put_principals(const struct rights *r, uint64_t who)
{
    while (who) {
        put_principal(r, (size_t)__builtin_ctzll(who));
        who &= who - 1;
        pl_wr_str(r->w, !who ? "" : (who & (who - 1)) ? ", " : " and ");
    }
}

static void put_subject(const struct rights *r, uint64_t who)
{
    pl_display_line(r->w, "  ");
    put_principals(r, who);
    pl_wr_str(r->w, " could then ");
}

/* The principal of the team whose name in the policy is this word; 0 if there is none. */
static uint64_t colleague_called(const struct rights *r, struct pl_span word)
{
    for (size_t i = 0; r->for_people && i < pl_policy_principals(r->p); i++) {
        const struct pl_principal *pr = pl_policy_principal(r->p, i);
        if (pl_principal_is_of(pr, r->roster) && pl_span_is(word, pl_principal_ref(pr).text))
            return BIT(i);
    }
    return 0;
}

static void put_condition(const struct rights *r, size_t rule)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    pl_describe_condition(&text, r->p, rule);
    pl_wr_u8(&text, 0);
    r->w->bad |= text.bad;
    for (const char *at = text.bad ? "" : (const char *)text.p; *at;) {
        const struct pl_span word = pl_span(at, strchr(" ,()", *at) ? 1 : strcspn(at, " ,()"));
        const uint64_t who = colleague_called(r, word);
        if (who)
            put_principals(r, who);
        else
            pl_wr_bytes(r->w, word);
        at += word.n;
    }
}

/* "  ann and ben could then sign `suffix`, if ... (rule use)." */
static void put_right(const struct rights *r, size_t rule, uint64_t who, uint64_t ops,
                      const char *suffix)
{
    const struct pl_rule_info info = pl_policy_rule(r->p, rule);
    put_subject(r, who);
    pl_put_operations(r->w, ops);
    pl_wr_str(r->w, suffix);
    if (info.conditional) {
        pl_wr_str(r->w, ", if ");
        put_condition(r, rule);
    }
    pl_wr_all(r->w, (const char *const[]){" (rule ", info.id, ").", NULL});
}

static const struct {
    enum pl_guard guard;
    const char *words, *verb;
} acts[] = {{PL_GUARD_NARROW, "freeze those keys and take rights away.", "restrict"},
            {PL_GUARD_TRANSFER, "copy those keys to the team's other vaults.", "replicate"},
            {PL_GUARD_LIFECYCLE_ACTS, "DELETE and destroy those keys.", "DELETE"}};

static void put_act(const struct rights *r, uint64_t who, const char *words)
{
    if (!who)
        return;
    put_subject(r, who);
    pl_wr_str(r->w, words);
}

static void put_rules(const struct rights *r, uint64_t ops, const char *suffix)
{
    for (size_t i = 0; i < pl_policy_rules(r->p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(r->p, i);
        const uint64_t allowed = rule.ops & ops & ~pl_policy_never(r->p);
        if (!rule.deny && rule.to && allowed)
            put_right(r, i, rule.to, allowed, suffix);
    }
}

void pl_summarise_thaw(struct pl_wr *w, const struct pl_policy *p, const struct pl_roster *roster,
                       bool for_people)
{
    uint64_t stopped = 0;
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        stopped |= pl_op_row(op)->event != PL_EVENT_LOOK ? PL_OP_BIT(op) : 0;
    put_rules(&(struct rights){w, p, roster, .for_people = for_people}, stopped, " again");
}

/* ---- A change -------------------------------------------------------------------------------- */

/* The sets are of the new policy's principals and rules. */
struct change {
    struct rights is;
    const struct pl_policy *was;
    size_t differences;
    uint64_t added;               /* principals */
    uint64_t rewritten, narrowed; /* rules; the former in more than `to` and `allow` */
    uint64_t told_principals, told_rules;
    struct pl_span unread; /* the signed words that have not been shown or skipped yet */
};

/* What follows `prefix` and `name` in the pointer; NULL if it is about something else. */
static const char *below(const char *pointer, const char *prefix, const char *name)
{
    const size_t a = strlen(prefix), b = strlen(name);
    if (strncmp(pointer, prefix, a) != 0 || strncmp(pointer + a, name, b) != 0)
        return NULL;
    return pointer[a + b] == '\0' || pointer[a + b] == '/' ? pointer + a + b : NULL;
}

static uint64_t principal_at(const struct pl_policy *p, const char *pointer)
{
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        if (below(pointer, "/principals/", pl_principal_ref(pl_policy_principal(p, i)).text))
            return BIT(i);
    return 0;
}

static uint64_t apps_of_profile_at(const struct pl_policy *p, const char *pointer)
{
    uint64_t apps = 0;
    for (size_t k = 0; k < pl_policy_profiles(p); k++)
        for (size_t i = 0; i < pl_policy_principals(p); i++)
            if (pl_policy_principal(p, i)->profiles & BIT(k) &&
                below(pointer, "/profiles/", pl_policy_profile_name(p, k)))
                apps |= BIT(i);
    return apps;
}

static uint64_t rule_at(const char **out_member, const struct pl_policy *p, const char *pointer)
{
    for (size_t i = 0; i < pl_policy_rules(p); i++)
        if ((*out_member = below(pointer, "/operations/", pl_policy_rule(p, i).id)))
            return BIT(i);
    *out_member = "";
    return 0;
}

static void note_difference(void *arg, const struct pl_difference *d)
{
    struct change *c = arg;
    const char *member;
    const uint64_t rule = rule_at(&member, c->is.p, d->pointer);
    const uint64_t principal = principal_at(c->is.p, d->pointer);
    c->differences++;
    if (d->narrows) {
        c->narrowed |= rule;
        return;
    }
    if (*member && strcmp(member, "/to") != 0 && strcmp(member, "/allow") != 0)
        c->rewritten |= rule;
    c->is.altered |= principal | apps_of_profile_at(c->is.p, d->pointer);
}

/* The principal of the old policy that has the name of principal i; 0 if there is none. */
static uint64_t former_principal(const struct change *c, size_t i)
{
    const struct pl_principal *is = pl_policy_principal(c->is.p, i);
    for (size_t k = 0; k < pl_policy_principals(c->was); k++) {
        const struct pl_principal *was = pl_policy_principal(c->was, k);
        if (was->group == is->group && strcmp(was->name, is->name) == 0)
            return BIT(k);
    }
    return 0;
}

/* The operations that this rule gives the principal, and did not give them on the same terms. */
static uint64_t gain(const struct change *c, size_t rule, size_t principal)
{
    const struct pl_rule_info is = pl_policy_rule(c->is.p, rule);
    if (is.deny || !(is.to & BIT(principal)))
        return 0;
    const uint64_t ops = is.ops & ~pl_policy_never(c->is.p);
    if (c->rewritten & BIT(rule) || c->is.altered & BIT(principal))
        return ops;
    for (size_t i = 0; i < pl_policy_rules(c->was); i++) {
        const struct pl_rule_info was = pl_policy_rule(c->was, i);
        if (strcmp(was.id, is.id) == 0 && !was.deny && was.to & former_principal(c, principal))
            return ops & ~(was.ops & ~pl_policy_never(c->was));
    }
    return ops;
}

/* Writes a sentence for each set of operations that is gained, and returns who gains any. */
static uint64_t put_gains(const struct change *c, size_t rule)
{
    const size_t n = pl_policy_principals(c->is.p);
    uint64_t ops[PL_POLICY_PRINCIPALS], told = 0;
    for (size_t i = 0; i < n; i++)
        ops[i] = gain(c, rule, i);
    for (size_t i = 0; i < n; i++) {
        uint64_t who = 0;
        if (!ops[i] || told & BIT(i))
            continue;
        for (size_t k = i; k < n; k++)
            who |= ops[k] == ops[i] ? BIT(k) : 0;
        put_right(&c->is, rule, who, ops[i], "");
        told |= who;
    }
    return told;
}

/* A wildcard can give a new principal a part in any condition. */
static bool is_in_condition(const struct change *c, const struct pl_principal *pr)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    for (size_t i = 0; i < pl_policy_rules(c->is.p); i++)
        if (pl_policy_rule(c->is.p, i).conditional)
            pl_describe_condition(&text, c->is.p, i);
    return text.bad || pl_span_contains(pl_wr_span(&text), pl_principal_ref(pr).text);
}

/* Whether the sentences about rules say who this principal is, and all that it may do. */
static bool is_plain_client(const struct change *c, size_t i)
{
    const struct pl_principal *pr = pl_policy_principal(c->is.p, i);
    return pr->group == PL_GROUP_CLIENTS && pl_principal_is_of(pr, c->is.roster) &&
           !pl_has_a_say(c->is.p, BIT(i)) && !is_in_condition(c, pr);
}

/* A right that a denial overrides is left to the signed words, since it may take effect later. */
static void tell_gains(struct change *c)
{
    uint64_t gaining = 0, overridden = 0;
    for (size_t i = 0; i < pl_policy_rules(c->is.p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(c->is.p, i);
        const uint64_t who = put_gains(c, i);
        gaining |= who;
        if (!rule.deny && rule.ops & pl_policy_never(c->is.p))
            overridden |= rule.to;
        else if (who)
            c->told_rules |= BIT(i) & ~(c->rewritten | c->narrowed);
    }
    for (size_t i = 0; i < pl_policy_principals(c->is.p); i++) {
        c->added |= former_principal(c, i) ? 0 : BIT(i);
        if (c->added & gaining & ~overridden & BIT(i) && is_plain_client(c, i))
            c->told_principals |= BIT(i);
    }
}

/* Who gets a say in this guard: one who had none, or whose definition is now another. */
static uint64_t new_say(const struct change *c, enum pl_guard g)
{
    uint64_t who = pl_policy_guard_by(c->is.p, g);
    for (size_t i = 0; i < pl_policy_principals(c->is.p); i++)
        if (!(c->is.altered & BIT(i)) && pl_policy_guard_by(c->was, g) & former_principal(c, i))
            who &= ~BIT(i);
    return who;
}

static void tell_says(const struct change *c)
{
    uint64_t widening = 0;
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++)
        put_act(&c->is, new_say(c, acts[i].guard), acts[i].words);
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_MUTABILITY; g++)
        widening |= new_say(c, g);
    put_act(&c->is, new_say(c, PL_GUARD_THAW), "take part in unfreezing those keys.");
    put_act(&c->is, widening, "take part in WIDENING their policy.");
}

static struct pl_span without_first(struct pl_span words, size_t n)
{
    return n < words.n ? pl_span_sub(words, n, words.n - n) : (struct pl_span){0};
}

/* The length of the words about the first difference. */
static size_t first_difference(struct pl_span words)
{
    size_t n = words.n ? 1 : 0;
    while (n < words.n && !pl_span_starts(without_first(words, n), " It WIDENS /") &&
           !pl_span_starts(without_first(words, n), " It takes away /"))
        n++;
    return n;
}

/* Vaults of every release compare the signed words byte for byte, so only a summary can reword. */
static const struct {
    const char *signed_words, *plain;
} rewordings[] = {
    {" Who joins is meant here:", " The new policy says this about the principals that it adds:"},
    {" replicas, each of which counts its own quotas",
     " replicas, which divide its quotas (this number does not limit shares)"},
};

/* Appends the first rewording or character of `words`, and returns how many bytes that covers. */
static size_t reword_start(struct pl_wr *w, struct pl_span words)
{
    for (size_t i = 0; i < sizeof(rewordings) / sizeof(*rewordings); i++)
        if (pl_span_starts(words, rewordings[i].signed_words)) {
            pl_wr_str(w, rewordings[i].plain);
            return strlen(rewordings[i].signed_words);
        }
    pl_wr_u8(w, words.p[0]);
    return 1;
}

/* If the passage begins " It WIDENS /pointer. Gone:", rewords that and returns its length. */
static size_t reword_removal(struct pl_wr *w, struct pl_span words)
{
    static const char start[] = " It WIDENS ", gone[] = ". Gone:";
    const struct pl_span rest = without_first(words, strlen(start));
    size_t n = 0;
    while (n + 1 < rest.n && rest.p[n + 1] != ' ')
        n++;
    if (!pl_span_starts(words, start) || !pl_span_starts(without_first(rest, n), gone))
        return 0;
    pl_wr_str(w, " It removes ");
    pl_wr_bytes(w, pl_span(rest.p, n));
    pl_wr_str(w, ", which may WIDEN access. The old policy says:");
    return strlen(start) + n + strlen(gone);
}

static void put_words(const struct rights *out, struct pl_span words)
{
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_STATEMENT_WORDS);
    if (out->for_people) {
        for (size_t at = reword_removal(&plain, words); at < words.n;)
            at += reword_start(&plain, without_first(words, at));
        out->w->bad |= plain.bad;
        words = pl_wr_span(&plain);
    }
    if (words.n)
        pl_display_line(out->w, " %.*s", (int)words.n, (const char *)words.p);
}

static void put_untold(void *arg, const struct pl_difference *d)
{
    struct change *c = arg;
    const char *member;
    const size_t n = first_difference(c->unread);
    if (!(rule_at(&member, c->is.p, d->pointer) & c->told_rules) &&
        !(principal_at(c->is.p, d->pointer) & c->told_principals))
        put_words(&c->is, pl_span(c->unread.p, n));
    c->unread = without_first(c->unread, n);
}

/* The signed words have a passage for each difference, and then one about who joins. They are
 * shown whole unless they divide exactly so, because a profile's values could imitate a passage. */
static void tell_rest(struct change *c, struct pl_span words)
{
    size_t passages = 0, end = words.n;
    for (size_t at = 0; c->added && at < words.n; at++)
        if (pl_span_starts(without_first(words, at), " Who joins is meant here:"))
            end = at;
    c->unread = pl_span(words.p, end);
    for (struct pl_span s = c->unread; s.n; s = without_first(s, first_difference(s)))
        passages++;
    if (passages != c->differences ||
        pl_policy_owner_quorum(c->was) != pl_policy_owner_quorum(c->is.p)) {
        for (; words.n; words = without_first(words, first_difference(words)))
            put_words(&c->is, pl_span(words.p, first_difference(words)));
        return;
    }
    pl_policy_change(c->was, c->is.p, put_untold, c);
    if (c->added != c->told_principals)
        put_words(&c->is, without_first(words, end));
}

static void put_loss(struct pl_wr *w, struct pl_span value, const char *pointer)
{
    pl_display_line(w, "removes    %.*s from %s", (int)value.n, (const char *)value.p, pointer);
}

/* Where the signed words say WIDENS, they do not say which values are dropped. */
static void put_losses(void *arg, const struct pl_difference *d)
{
    const struct rights *out = arg;
    struct pl_wr *w = out->w;
    if (d->narrows || !d->was.n)
        return;
    if (out->for_people && d->was.p[0] != '[' && d->is.n) {
        pl_display_line(w, "replaces   %s, which was %.*s", d->pointer, (int)d->was.n,
                        (const char *)d->was.p);
        return;
    }
    if (d->was.p[0] != '[' || !d->is.n) {
        put_loss(w, d->was, d->pointer);
        return;
    }
    PL_EACH_ELEMENT(item, d->was)
        if (!pl_json_array_has(d->is, item.value))
            put_loss(w, item.value, d->pointer);
}

void pl_summarise_change(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is,
                         const struct pl_roster *roster, bool for_people)
{
    struct pl_wr words PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    struct change c = {.is = {w, is, roster, .for_people = for_people}, .was = was};
    w->bad |= pl_policy_say_change(&words, was, is) != PL_OK;
    pl_policy_change(was, is, note_difference, &c);
    tell_gains(&c);
    tell_says(&c);
    tell_rest(&c, pl_wr_span(&words));
    pl_policy_change(was, is, put_losses, &c.is);
}

uint64_t pl_put_grantees(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is,
                         const struct pl_roster *roster)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    const struct rights out = {.w = w, .p = is, .roster = roster};
    struct change c = {.is = out, .was = was};
    uint64_t who = 0, ops = 0;
    pl_summarise_change(&all, was, is, roster, true);
    if (all.bad || !all.n || memchr(all.p, '\n', all.n))
        return 0;
    pl_policy_change(was, is, note_difference, &c);
    for (size_t rule = 0; rule < pl_policy_rules(is); rule++)
        for (size_t i = 0; i < pl_policy_principals(is); i++) {
            const uint64_t gained = gain(&c, rule, i);
            who |= gained ? BIT(i) : 0;
            ops |= gained;
        }
    put_principals(&out, who);
    return ops;
}

bool pl_warn_of_key_loss(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is)
{
    const struct pl_lifecycle *before = pl_policy_lifecycle(was), *after = pl_policy_lifecycle(is);
    const size_t start = w->n;
    if (before->recoverable && !after->recoverable)
        pl_display_line(w, "WARNING: keys with this policy are LEFT OUT OF BACKUPS, so they are "
                           "lost for good with their vaults.");
    if (after->replicas < before->replicas)
        pl_display_line(w,
                        "WARNING: at most %u vault%s may hold a replica, so a key with replicas is "
                        "LOST sooner.",
                        (unsigned)after->replicas, after->replicas == 1 ? "" : "s");
    if (after->expires_s < before->expires_s)
        pl_display_line(w, "WARNING: keys with this policy become UNUSABLE FOR GOOD at %s.",
                        pl_date(after->expires_s).text);
    return w->n > start;
}

/* ---- A promotion ----------------------------------------------------------------------------- */

struct promotion {
    const struct pl_policy *is;
    struct pl_span profile;
    size_t build;         /* its index in the new policy */
    uint64_t application; /* the principal that gains it */
    bool does_more;
};

/* Whether the new list is the old one with exactly one more element. */
static bool has_one_more(struct pl_span was, struct pl_span is)
{
    size_t added = 0;
    PL_EACH_ELEMENT(name, was)
        if (!pl_json_array_has(is, name.value))
            return false;
    PL_EACH_ELEMENT(name, is)
        added += !pl_json_array_has(was, name.value);
    return added == 1;
}

static void note_promotion(void *arg, const struct pl_difference *d)
{
    struct promotion *m = arg;
    const uint64_t who = principal_at(m->is, d->pointer);
    for (size_t i = 0; !d->was.n && !m->profile.n && i < pl_policy_profiles(m->is); i++) {
        const char *rest = below(d->pointer, "/profiles/", pl_policy_profile_name(m->is, i));
        if (rest && !*rest && !pl_profile_is_reference(m->is, i)) {
            m->profile = pl_json_member(pl_json_member(pl_policy_text(m->is), "profiles"),
                                        pl_policy_profile_name(m->is, i));
            m->build = i;
            return;
        }
    }
    const bool lists_one_more = who && strcmp(strrchr(d->pointer, '/'), "/profiles") == 0 &&
                                d->was.n && has_one_more(d->was, d->is);
    m->does_more |= !lists_one_more || m->application;
    m->application = who;
}

bool pl_summarise_promotion(struct pl_wr *w, const struct pl_policy *was,
                            const struct pl_policy *is)
{
    struct promotion m = {.is = is};
    uint64_t deciders = pl_policy_approvers(is);
    for (enum pl_guard g = PL_GUARD_NONE + 1; g < PL_GUARD_COUNT; g++)
        deciders |= pl_policy_guard_by(is, g);
    pl_policy_change(was, is, note_promotion, &m);
    if (m.does_more || !m.profile.n || !m.application || m.application & deciders)
        return false;
    const struct pl_principal *app =
        pl_policy_principal(is, (size_t)__builtin_ctzll(m.application));
    const uint64_t ops = pl_allowed_to(is, m.application);
    if (app->group != PL_GROUP_APPS || !(app->profiles & BIT(m.build)) || !ops)
        return false;
    pl_display_line(w, "  The build %s could then do all that the application %s may: ",
                    pl_policy_profile_name(is, m.build), app->name);
    pl_put_operations(w, ops);
    pl_wr_u8(w, '.');
    pl_display_profile(w, m.profile, 4);
    return true;
}

/* ---- A whole policy -------------------------------------------------------------------------- */

static bool has_only_teams_vaults(const struct pl_policy *p, const struct pl_roster *roster)
{
    char own[80];
    (void)snprintf(own, sizeof(own), "{\"team\":\"%s\"}", pl_hex32(roster->team).text);
    PL_EACH_FIELD(profile, pl_json_member(pl_policy_text(p), "vault_profiles"))
        if (!pl_span_is(profile.value, own))
            return false;
    return true;
}

/* Whether the policy names nobody and no vault outside the team, and only the quorum widens it. */
static bool stays_in_team(const struct pl_policy *p, const struct pl_roster *roster)
{
    const struct pl_lifecycle *life = pl_policy_lifecycle(p);
    const uint64_t owner = pl_policy_team_owner(p, roster->team);
    bool stays = owner == pl_policy_group(p, PL_GROUP_OWNER) && has_only_teams_vaults(p, roster) &&
                 (!life->has_unlock || memcmp(life->unlock, roster->team, 32) == 0);
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        stays &= pl_principal_is_of(pl_policy_principal(p, i), roster);
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_MUTABILITY; g++)
        stays &= (pl_policy_guard_by(p, g) & ~owner) == 0;
    return stays;
}

/* The quorum can give itself any of these rights, so only others are named. */
static void put_acts(const struct rights *r)
{
    const uint64_t others = ~pl_policy_group(r->p, PL_GROUP_OWNER);
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++)
        put_act(r, pl_policy_guard_by(r->p, acts[i].guard) & others, acts[i].words);
}

/* The sentence of a line "12. Sentence." */
static struct pl_span take_sentence(struct pl_span *text)
{
    const uint8_t *end = memchr(text->p, '\n', text->n), *space = memchr(text->p, ' ', text->n);
    PL_ASSERT(end && space && space < end);
    *text = without_first(*text, (size_t)(end + 1 - text->p));
    return pl_span(space + 1, (size_t)(end - space - 1));
}

/* The predicate of a sentence "`field` may be changed by ..."; empty for any other. */
static struct pl_span changers(struct pl_span sentence)
{
    return sentence.p[0] == '`' ? pl_text_from(sentence, " may be changed by ")
                                : (struct pl_span){0};
}

/* Writes every sentence, but only one for all fields that the same principals may change. */
static void put_folded(struct pl_wr *w, struct pl_span text)
{
    struct pl_span previous = {0};
    while (text.n) {
        const struct pl_span sentence = take_sentence(&text), who = changers(sentence);
        if (who.n && pl_span_eq(who, previous) && !w->bad) {
            w->n -= who.n;
            pl_wr_str(w, ", ");
        } else {
            pl_display_line(w, "    ");
        }
        pl_wr_bytes(w, sentence);
        previous = who;
    }
}

void pl_spell_out_policy(struct pl_wr *w, const struct pl_policy *p)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    if (pl_policy_render(&text, p) == PL_OK)
        put_folded(w, pl_wr_span(&text));
    else
        w->bad = true;
}

void pl_summarise_policy(struct pl_wr *w, const struct pl_policy *p, const struct pl_roster *roster)
{
    const struct rights rights = {.w = w, .p = p, .roster = roster};
    if (stays_in_team(p, roster)) {
        put_rules(&rights, UINT64_MAX, "");
        put_acts(&rights);
        pl_display_line(w,
                        "  The team owns those keys, and only its quorum can widen their policy.");
    } else {
        pl_spell_out_policy(w, p);
    }
}

/* ---- Several policies in few lines ----------------------------------------------------------- */

static const char *const overseers[] = {PL_GROUP_ADMINS, "auditors"};

static void add_powers(struct pl_powers *out, const struct pl_policy *p, size_t principal)
{
    out->ops |= pl_allowed_to(p, BIT(principal));
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++)
        if (pl_policy_guard_by(p, acts[i].guard) & BIT(principal))
            out->acts |= 1U << i;
}

/* Appends " inspect, sign, DELETE". */
static void put_powers(struct pl_wr *w, struct pl_powers powers)
{
    const char *word[PL_OP_COUNT + sizeof(acts) / sizeof(*acts)];
    size_t n = 0;
    bool inspects = false;
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++) {
        if (!(powers.ops & PL_OP_BIT(op)))
            continue;
        if (pl_op_row(op)->event == PL_EVENT_LOOK)
            inspects = true;
        else
            word[n++] = pl_op_row(op)->word;
    }
    if (inspects)
        word[n++] = "inspect";
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++)
        if (powers.acts >> i & 1)
            word[n++] = acts[i].verb;
    for (size_t i = 0; i < n; i++) {
        pl_wr_str(w, i ? ", " : " ");
        pl_wr_str(w, word[i]);
    }
    pl_wr_str(w, n ? "." : " nothing else.");
}

static struct pl_powers *powers_of(struct pl_overseers *all, const struct pl_policy *p, size_t i)
{
    const struct pl_principal *pr = pl_policy_principal(p, i);
    if (pr->kind != PL_KIND_TEAM_GROUP || pr->group != PL_GROUP_AUDITORS)
        return NULL;
    for (size_t k = 0; k < sizeof(overseers) / sizeof(*overseers); k++)
        if (pl_span_is(pl_principal_team_name(p, pr), overseers[k]))
            return &all->of[k];
    return NULL;
}

bool pl_condense_policy(struct pl_wr *w, struct pl_overseers *all, const char *name,
                        const struct pl_policy *p, const struct pl_roster *roster)
{
    const struct rights r = {.w = w, .p = p, .roster = roster};
    bool is_plain = stays_in_team(p, roster) && pl_policy_group(p, PL_GROUP_CLIENTS);
    for (size_t i = 0; i < pl_policy_rules(p); i++)
        is_plain &= !pl_policy_rule(p, i).conditional;
    for (size_t i = 0; is_plain && i < pl_policy_principals(p); i++) {
        const enum pl_group group = pl_policy_principal(p, i)->group;
        struct pl_powers own = {0}, *shared = powers_of(all, p, i);
        add_powers(shared ? shared : &own, p, i);
        if (shared || group == PL_GROUP_OWNER)
            continue;
        pl_display_line(w, "Under the policy %s, let ", name);
        put_principal(&r, i);
        pl_wr_str(w, group == PL_GROUP_CLIENTS ? " create keys and" : "");
        put_powers(w, own);
        if (group == PL_GROUP_CLIENTS && own.ops & PL_OP_BIT(PL_OP_EXPORT))
            pl_wr_str(w, " Creators also write and DESTROY its KV secrets, which export reads.");
    }
    return is_plain;
}

void pl_summarise_overseers(struct pl_wr *w, const struct pl_overseers *all)
{
    for (size_t k = 0; k < sizeof(overseers) / sizeof(*overseers); k++) {
        if (!all->of[k].ops && !all->of[k].acts)
            continue;
        pl_display_line(w, "For such keys, let the group %s", overseers[k]);
        put_powers(w, all->of[k]);
    }
}
