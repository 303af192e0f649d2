/* The approved policies, the annex and its supplements in the draft of a roster. A supplement is
 * used only for what does not fit without one. */
#include "client/change.h"
#include "client/team/draft.h"
#include "platform/input/input.h"
#include "private/team_state.h"

#include <stdio.h>
#include <string.h>

static pl_err refuse(const char *cause)
{
    return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "%s", cause);
}

/* ---- The annex ------------------------------------------------------------------------------- */

/* Returns its place among the policies. */
static size_t find_annex(const struct pl_roster_draft *d)
{
    size_t i = 0;
    while (i < d->m.policies.n && strcmp(d->policy[i].name, PL_ANNEX_POLICY) != 0)
        i++;
    return i;
}

struct pl_span pl_team_draft_annex(const struct pl_team *team)
{
    const struct pl_roster_draft *d = team->draft;
    return d && d->annex.n ? d->annex : pl_anchor_roster(team->anchor)->annex;
}

pl_err pl_team_draft_set_annex(struct pl_team *team, struct pl_span canonical)
{
    PL_TRY(pl_draft_begin(team));
    struct pl_roster_draft *d = team->draft;
    const size_t i = find_annex(d);
    PL_ASSERT(i < d->m.policies.n);
    PL_TRY(pl_annex_digest(team->app->crypto, d->policy[i].sha256, canonical));
    d->annex = pl_draft_keep(d, canonical);
    return pl_wr_end(&d->kept);
}

pl_err pl_team_draft_annex_member(struct pl_team *team, const char *name, struct pl_span value)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)4 * PL_ANNEX_BYTES);
    PL_TRY(pl_draft_begin(team));
    PL_TRY(pl_json_with(&annex, pl_team_draft_annex(team), name, value));
    return pl_team_draft_set_annex(team, pl_wr_span(&annex));
}

/* An empty text removes the supplement. */
static pl_err set_supplement(struct pl_team *team, enum pl_annex_part part, struct pl_span text)
{
    struct pl_roster_draft *d = team->draft;
    uint8_t digest[PL_SHA256_BYTES], room[2 * sizeof(digest) + sizeof("\"\"")];
    struct pl_wr value = pl_wr_fixed(room, sizeof(room));
    struct pl_jw j = pl_jw(&value);
    if (pl_span_eq(text, d->supplement[part]))
        return PL_OK;
    PL_TRY(pl_annex_digest(team->app->crypto, digest, text));
    if (text.n)
        pl_jw_hex(&j, PL_ARR(digest));
    PL_TRY(pl_wr_end(&value));
    d->supplement[part] = text.n ? pl_draft_keep(d, text) : text;
    return pl_team_draft_annex_member(team, pl_supplement_member(part), pl_wr_span(&value));
}

/* ---- The default for P-256 keys -------------------------------------------------------------- */

pl_err pl_team_choose_p256(struct pl_team *team, bool threshold)
{
    pl_hsm_enter();
    PL_TRY(pl_draft_begin(team));
    if (!threshold)
        return pl_team_draft_annex_member(team, PL_ANNEX_P256, PL_LIT(""));
    if (!team->draft->m.has_threshold)
        return refuse("the team keeps all new keys whole; add --threshold 2");
    return pl_team_draft_annex_member(team, PL_ANNEX_P256, PL_LIT("true"));
}

bool pl_team_shares_p256(const struct pl_team *team)
{
    return pl_anchor_roster(team->anchor)->threshold_p256;
}

/* ---- Approved policies ----------------------------------------------------------------------- */

struct pl_approved_policies pl_team_draft_policies(const struct pl_team *team)
{
    const struct pl_roster_draft *d = team->draft;
    return d ? (struct pl_approved_policies){d->policy, d->m.policies.n}
             : pl_anchor_roster(team->anchor)->approved;
}

pl_err pl_team_draft_policy(struct pl_team *team, size_t at, const struct pl_api_team_policy *entry,
                            struct pl_span text)
{
    PL_TRY(pl_draft_begin(team));
    struct pl_roster_draft *d = team->draft;
    if (d->m.policies.n == PL_ROSTER_POLICIES)
        return refuse("a team approves at most 512 policies; withdraw one with `pleiad team remove "
                      "--policy`");
    PL_TRY(pl_draft_add_document(d, text));
    memmove(&d->policy[at + 1], &d->policy[at], (d->m.policies.n++ - at) * sizeof(*entry));
    d->policy[at] = *entry;
    d->policy[at].name = (const char *)pl_draft_keep(d, pl_span_str(entry->name)).p;
    if (d->m.policies.n > PL_ROSTER_LIST && find_annex(d) == PL_ROSTER_LIST) {
        const struct pl_api_team_policy annex = d->policy[PL_ROSTER_LIST];
        d->policy[PL_ROSTER_LIST] = d->policy[PL_ROSTER_LIST - 1];
        d->policy[PL_ROSTER_LIST - 1] = annex;
    }
    return pl_wr_end(&d->kept);
}

pl_err pl_team_draft_withdrawal(struct pl_team *team, size_t at)
{
    PL_TRY(pl_draft_begin(team));
    struct pl_roster_draft *d = team->draft;
    memmove(&d->policy[at], &d->policy[at + 1], (--d->m.policies.n - at) * sizeof(*d->policy));
    return PL_OK;
}

pl_err pl_draft_supplement_policies(struct pl_team *team)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    const struct pl_roster_draft *d = team->draft;
    if (d->m.policies.n > PL_ROSTER_LIST)
        PL_TRY(pl_api_write_further_policies(
            &text,
            &(struct pl_api_further_policies){
                .policies = {d->policy + PL_ROSTER_LIST, d->m.policies.n - PL_ROSTER_LIST}}));
    return set_supplement(team, PL_PART_POLICIES, pl_wr_span(&text));
}

/* ---- Logins ---------------------------------------------------------------------------------- */

struct pl_span pl_team_draft_logins(const struct pl_team *team)
{
    const struct pl_roster_draft *d = team->draft;
    if (!d)
        return pl_roster_logins(pl_anchor_roster(team->anchor));
    return d->supplement[PL_PART_LOGINS].n
               ? d->supplement[PL_PART_LOGINS]
               : pl_json_member(pl_team_draft_annex(team), PL_ANNEX_LOGINS);
}

/* In an annex, the logins also share the reader's limit on keys with the members before them, in
 * the annex and in a request. */
static bool fit_annex(struct pl_span logins)
{
    struct pl_wr nested PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    struct pl_json j;
    if (logins.n > PL_LIMIT_ANNEX_LOGINS_BYTES)
        return false;
    pl_wr_str(&nested, "{\"configs\":0,\"current\":0,\"next\":0,\"policies\":[{\"applications\":0,"
                       "\"customers\":0,\"holds\":0,\"logins\":");
    pl_wr_bytes(&nested, logins.n ? logins : PL_LIT("0"));
    pl_wr_str(&nested, "}]}");
    pl_json_init(&j, pl_wr_span(&nested));
    return pl_json_skip(&j) || pl_err_code(pl_json_end(&j)) != PL_E_JSON_KEYS;
}

pl_err pl_team_draft_set_logins(struct pl_team *team, struct pl_span canonical)
{
    const struct pl_span none = {0};
    const bool fits = fit_annex(canonical);
    char length[24];
    PL_TRY(pl_draft_begin(team));
    (void)snprintf(length, sizeof(length), "%zu", canonical.n);
    PL_TRY(pl_team_draft_annex_member(team, PL_ANNEX_LOGINS, fits ? canonical : none));
    PL_TRY(
        pl_team_draft_annex_member(team, PL_ANNEX_LOGINS_BYTES, fits ? none : pl_span_str(length)));
    return set_supplement(team, PL_PART_LOGINS, fits ? none : canonical);
}
