/* Conditions of a policy's document. */
#include "attest/tpm/provider.h"
#include "policy/internal.h"

#include <string.h>

/* ---- Approvals ------------------------------------------------------------------------------ */

/* How often these, who are of one issuer, can count together. Many may have one role. */
static unsigned issuer_capacity(const struct load *l, const struct quorum *q, uint64_t who)
{
    const unsigned n = who & l->by_role ? q->per_issuer : (unsigned)__builtin_popcountll(who);
    return n < q->per_issuer ? n : q->per_issuer;
}

unsigned pl_load_capacity(const struct load *l, const struct quorum *q)
{
    unsigned n = 0;
    for (unsigned i = 0; i < l->p.principals; i++)
        if ((q->of >> i & 1) != 0 && l->principal[i].kind == PL_KIND_TEAM_GROUP)
            return PL_POLICY_APPROVALS + 1; /* a group may have any number of members */
    for (uint64_t left = q->of, same; left != 0; left &= ~same) {
        same = left & l->same_issuer[__builtin_ctzll(left)];
        n += issuer_capacity(l, q, same);
    }
    return n;
}

/* Without one of them there is one approval fewer at most. Of those with a role he is only one. */
uint64_t pl_load_needed(const struct load *l, const struct quorum *q)
{
    uint64_t needed = 0;
    if (pl_load_capacity(l, q) > q->at_least)
        return 0;
    for (uint64_t left = q->of & ~l->by_role; left != 0; left &= left - 1) {
        const uint64_t he = left & -left, same = q->of & l->same_issuer[__builtin_ctzll(left)];
        if (issuer_capacity(l, q, same & ~he) < issuer_capacity(l, q, same))
            needed |= he;
    }
    return needed;
}

static void load_signers(struct load *l, struct pl_json *j, struct quorum *q)
{
    pl_load_refs(l, j, false, &q->of);
    for (unsigned i = 0; i < l->p.principals; i++) {
        const struct pl_principal *pr = &l->principal[i];
        if ((q->of >> i & 1) != 0 && (pr->kind == PL_KIND_TEE || pr->kind == PL_KIND_CERTIFICATE))
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "`%s/%s` cannot sign approvals: name keys by spki_sha256, passkeys or "
                           "oidc principals",
                           pl_group_word(pr->group), pr->name);
        if ((q->of >> i & 1) != 0 && pr->kind == PL_KIND_TEAM)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "`%s/%s` is a quorum and signs no approval: name a member of the team, "
                           "or a group such as admins",
                           pl_group_word(pr->group), pr->name);
    }
}

static void load_count(struct load *l, struct pl_json *j, const char *word, uint8_t *out)
{
    uint64_t n;
    pl_json_u53(j, UINT32_MAX, &n);
    if (n == 0 || n > PL_POLICY_APPROVALS)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "%s must be 1 to %u%s", word,
                       PL_POLICY_APPROVALS,
                       n == 0 ? ": if nobody needs to approve, leave the approvals out" : "");
    *out = (uint8_t)n;
}

static void load_fresh(struct load *l, struct pl_json *j, uint32_t *out_s)
{
    uint32_t *shortest = &l->p.life.fresh_s;
    pl_load_duration(l->why, j, out_s);
    *shortest = *shortest == 0 || *out_s < *shortest ? *out_s : *shortest;
    if (*out_s > 3600)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "fresh_for must be at most 1h, the longest lifetime of a statement");
}

void pl_load_approvals(struct load *l, struct pl_json *j, struct quorum *out)
{
    bool of = false;
    *out = (struct quorum){.per_issuer = 1};
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "of")) {
            load_signers(l, j, out);
            of = true;
        } else if (pl_span_is(key, "at_least")) {
            load_count(l, j, "at_least", &out->at_least);
        } else if (pl_span_is(key, "per_issuer")) {
            load_count(l, j, "per_issuer", &out->per_issuer);
        } else if (pl_span_is(key, "fresh_for")) {
            load_fresh(l, j, &out->fresh_s);
        } else if (pl_span_is(key, "self")) {
            pl_json_bool(j, &out->self);
        } else {
            pl_load_unknown(l->why, j, key,
                            "`approvals` takes of, at_least, fresh_for, per_issuer and self");
        }
    }
    if (!of || out->at_least == 0 || out->fresh_s == 0)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "`approvals` needs of, at_least and fresh_for");
    if (pl_load_ok(j) && pl_load_capacity(l, out) < out->at_least)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_UNUSABLE),
                       "%u approvals can never be collected, because at most %u can count here: "
                       "name more principals, or require fewer",
                       out->at_least, pl_load_capacity(l, out));
    struct quorum all = *out;
    all.per_issuer = PL_POLICY_APPROVALS;
    out->crowded = pl_load_capacity(l, &all) > pl_load_capacity(l, out);
    l->p.strictest = out->at_least > l->p.strictest ? out->at_least : l->p.strictest;
}

static void load_approvals(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)at;
    pl_load_approvals(l, j, &n->approvals);
}

/* ---- Who the caller is besides -------------------------------------------------------------- */

/* The bit in facts of one more condition of a kind. */
static uint32_t take_bit(struct load *l, struct pl_json *j, uint8_t *taken, const char *word)
{
    if (*taken < 32)
        return (*taken)++;
    pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than 32 `%s` conditions", word);
    return 0;
}

static void load_role_groups(struct load *l, struct pl_json *j, struct node *n)
{
    for (pl_json_array(j); pl_json_item(j);) {
        struct pl_span word;
        pl_json_plain(j, &word);
        enum pl_group g = pl_load_group_of(word);
        if (g == PL_GROUP_NONE)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                           "unknown group `%s`: use owner, managers, auditors, apps or clients",
                           pl_shown(word).text);
        else if (!pl_load_group_rules(g))
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_VALUE),
                "`%s` may only be listed in staging, because a platform only deploys builds",
                pl_shown(word).text);
        n->of |= l->p.group[g];
    }
}

static void load_role(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)at;
    bool of = false, oidc = false, issuer = false;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "of")) {
            load_role_groups(l, j, n);
            of = true;
        } else if (pl_span_is(key, "issuer")) { /* canonical: before `oidc` */
            pl_load_word(l, j, 255, &n->words);
            issuer = true;
        } else if (pl_span_is(key, "oidc")) {
            pl_load_words(l, j, 16, &n->words);
            oidc = true;
        } else {
            pl_load_unknown(l->why, j, key, "`role` takes of, or oidc and issuer");
        }
    }
    if (of == oidc || oidc != issuer)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "write {\"of\": [groups]} or {\"oidc\": [roles], \"issuer\": URL}");
    if (oidc)
        n->arg = take_bit(l, j, &l->p.roles, "role");
}

static void load_step_up(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)at;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "fresh_for"))
            load_fresh(l, j, &n->fresh_s);
        else if (pl_span_is(key, "amr"))
            pl_load_words(l, j, PL_SIGNER_AMR, &n->words);
        else
            pl_load_unknown(l->why, j, key, "`step_up` takes fresh_for and amr");
    }
    if (n->fresh_s == 0)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "`step_up` needs fresh_for");
    n->arg = take_bit(l, j, &l->p.steps, "step_up");
    for (unsigned g = 1; g < PL_GROUP_COUNT; g++) /* canonical: `to` came before `when` */
        n->of |= l->p.group[g] & l->rule[l->p.rules - 1].to ? l->p.group[g] : 0;
}

/* ---- The vault ------------------------------------------------------------------------------ */

static void check_vendor(struct load *l, struct pl_json *j, struct pl_span word)
{
    bool known = pl_span_is(word, "sim") || pl_provider_parse(word);
    for (unsigned t = 1; t < PL_TEE_COUNT; t++)
        known = known || pl_span_is(word, pl_tee_vendor((enum pl_tee)t));
    if (!known)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                       "unknown vendor `%s`: use intel, amd, tpm, aws, google, azure or sim",
                       pl_shown(word).text);
}

bool pl_policy_label(struct pl_span s)
{
    return s.n >= 3 && s.n <= 128 && s.p[0] != '=' && memchr(s.p, '=', s.n);
}

static void load_vault(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)at;
    struct word read[2] = {{.n = 0}}; /* vendor, label */
    struct pl_span key, s;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        bool vendor = pl_span_is(key, "vendor"), label = pl_span_is(key, "label");
        if (!vendor && !label)
            pl_load_unknown(l->why, j, key, "`vault` takes vendor and label");
        if (!pl_json_plain(j, &s))
            return;
        if (vendor)
            check_vendor(l, j, s);
        else if (!pl_policy_label(s))
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "a label is written NAME=VALUE");
        read[label] = (struct word){(uint32_t)(s.p - l->text.p), (uint32_t)s.n};
    }
    if (read[0].n + read[1].n == 0)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "`vault` needs vendor or label");
    if (l->p.words + 2 > PL_POLICY_WORDS) {
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT),
                       "more than %u names and addresses in principals and conditions",
                       PL_POLICY_WORDS);
        return;
    }
    n->words.at = l->p.words;
    memcpy(&l->word[l->p.words], read, sizeof(read));
    l->p.words = (uint16_t)(l->p.words + 2);
    n->arg = take_bit(l, j, &l->p.vaults, "vault");
}

/* ---- Evidence and time
 * ----------------------------------------------------------------------------- */

static void load_attested(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)at;
    struct pl_span key, name;
    bool seen = false;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (!pl_span_is(key, "profile")) {
            pl_load_unknown(l->why, j, key, "`attested` takes only profile");
            return;
        }
        pl_json_plain(j, &name);
        while (n->arg < l->p.profiles && !pl_span_is(name, l->profile[n->arg].name))
            n->arg++;
        if (n->arg == l->p.profiles)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                           "unknown profile `%s`: add it under profiles", pl_shown(name).text);
        seen = true;
    }
    if (!seen)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "`attested` needs the name of a profile");
}

static unsigned weekday(struct pl_span s)
{
    static const char *const days[7] = {"mon", "tue", "wed", "thu", "fri", "sat", "sun"};
    unsigned d = 0;
    while (d < 7 && !pl_span_is(s, days[d]))
        d++;
    return d;
}

/* "mon-fri", "sat,sun", "mon,wed-fri": days and ranges that do not pass Sunday. 0: malformed. */
static uint8_t weekdays(struct pl_span s)
{
    unsigned mask = 0;
    for (size_t at = 0; at + 3 <= s.n; at += 1) {
        unsigned from = weekday(pl_span_sub(s, at, 3)), to = from;
        at += 3;
        if (at + 4 <= s.n && s.p[at] == '-') {
            to = weekday(pl_span_sub(s, at + 1, 3));
            at += 4;
        }
        if (from > to || to > 6)
            return 0;
        for (unsigned d = from; d <= to; d++)
            mask |= 1u << d;
        if (at == s.n)
            return (uint8_t)mask;
        if (s.p[at] != ',')
            return 0;
    }
    return 0;
}

/* "08:30-24:00", of one day. */
static bool hours(struct pl_span s, struct node *n)
{
    static const char lowest[] = "00:00-00:00", highest[] = "29:59-29:59";
    bool good = s.n == sizeof(highest) - 1;
    for (size_t i = 0; good && i < s.n; i++)
        good = s.p[i] >= lowest[i] && s.p[i] <= highest[i];
    if (!good)
        return false;
    const uint8_t *d = s.p;
    n->open_s = ((d[0] * 10 + d[1]) * 60 + d[3] * 10 + d[4] - '0' * 671) * 60;
    n->close_s = ((d[6] * 10 + d[7]) * 60 + d[9] * 10 + d[10] - '0' * 671) * 60;
    return n->open_s < n->close_s && n->close_s <= 86400;
}

static void load_time_member(struct load *l, struct pl_json *j, struct pl_span key, struct node *n)
{
    struct pl_span s;
    if (pl_span_is(key, "from")) {
        pl_json_time(j, &n->from_s);
    } else if (pl_span_is(key, "until")) {
        pl_json_time(j, &n->until_s);
    } else if (pl_span_is(key, "days")) {
        pl_json_plain(j, &s);
        n->days = weekdays(s);
        if (n->days == 0)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "days are written mon-fri, sat,sun or mon,wed-fri");
    } else if (pl_span_is(key, "hours")) {
        pl_json_plain(j, &s);
        if (!hours(s, n))
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "write hours as 08:00-18:00 (UTC), with the start before the end; for a "
                           "night, put the daytime hours under `not`");
    } else {
        pl_load_unknown(l->why, j, key, "`time` takes from, until, days and hours");
    }
}

static void load_time(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)at;
    n->from_s = INT64_MIN;
    n->until_s = INT64_MAX;
    n->days = 0x7f;
    n->close_s = 86400;
    l->p.life.timed = true;
    bool seen = false;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key); seen = true)
        load_time_member(l, j, key, n);
    if (!seen)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "`time` needs one of from, until, days and hours");
    if (n->from_s >= n->until_s)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "`from` must be earlier than `until`");
}

static void load_list(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)n;
    if (at.lists++ == PL_POLICY_LISTS)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT),
                       "`all` and `any` are nested deeper than %u: write several rules instead",
                       PL_POLICY_LISTS);
    bool seen = false;
    for (pl_json_array(j); pl_json_item(j); seen = true)
        pl_load_condition(l, j, at);
    if (!seen)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "the list of conditions is empty: add one, or remove the list");
}

static void load_not(struct load *l, struct pl_json *j, struct node *n, struct place at)
{
    (void)n;
    pl_load_condition(l, j, (struct place){false, at.nesting, at.lists});
}

static const struct {
    const char *word;
    bool withheld, nests;
    void (*load)(struct load *l, struct pl_json *j, struct node *n, struct place at);
} conditions[PL_COND_COUNT] = {
#define PL_COND(name, word_, withheld_, load_, next)                                               \
    [PL_COND_##name] = {word_, withheld_, PL_COND_##name >= PL_COND_ALL, load_},
#include "policy/cond.def"
#undef PL_COND
};

/* May this condition stand here? */
static bool condition_stands(struct load *l, struct pl_json *j, struct pl_span word, unsigned kind,
                             struct place at)
{
    if (kind == PL_COND_COUNT)
        return pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                              "unknown condition `%s`: use attested, approvals, time, role, "
                              "step_up, vault, all, any or not",
                              pl_shown(word).text);
    if (conditions[kind].withheld && !at.plain)
        return pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                              "a caller can withhold `%s`, so it cannot be used in a deny rule or "
                              "under `not`: require it in the `when` of the allow rules",
                              conditions[kind].word);
    if (conditions[kind].nests && at.nesting == PL_POLICY_NESTING)
        return pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT),
                              "conditions are nested deeper than %u", PL_POLICY_NESTING);
    if (l->p.nodes == PL_POLICY_NODES)
        return pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than %u conditions",
                              PL_POLICY_NODES);
    return true;
}

/* An object with one member, whose name is the condition. */
void pl_load_condition(struct load *l, struct pl_json *j, struct place at)
{
    bool seen = false;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key); seen = true) {
        unsigned kind = PL_COND_NONE + 1;
        while (kind < PL_COND_COUNT && !pl_span_is(key, conditions[kind].word))
            kind++;
        if (seen)
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_VALUE),
                "a condition must have exactly one member: put several under all or any");
        else if (condition_stands(l, j, key, kind, at)) {
            struct node *n = &l->node[l->p.nodes++];
            n->kind = (uint8_t)kind;
            conditions[kind].load(
                l, j, n, (struct place){at.plain, at.nesting + conditions[kind].nests, at.lists});
            n->end = l->p.nodes;
        }
    }
    if (!seen)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "an empty condition: leave `when` out if there is none");
}
