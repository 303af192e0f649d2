/* How a roster changes the accepted builds. A heading says what a profile's change means, and the
 * lines below it are the whole structural difference. */
#include "attest/tpm/personal.h"
#include "client/approvals/enrolment.h"
#include "client/approvals/roster_page.h"
#include "client/base/common.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"

#include <stdio.h>
#include <string.h>

enum { LIKENESS_MAX = 7 };

static bool same_member(struct pl_span a, struct pl_span b, const char *name)
{
    return pl_span_eq(pl_json_member(a, name), pl_json_member(b, name));
}

static bool is_subset(struct pl_span array, struct pl_span of)
{
    struct pl_span element;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &element);)
        if (!pl_json_array_has(of, element))
            return false;
    return pl_json_end(&j) == PL_OK;
}

/* Whether `other` has each kind of measurement of `profile`, and with `values` each value too. */
static bool has_measurements(struct pl_span other, struct pl_span profile, bool values)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span own;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(profile, "measurements"));
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name));) {
        const struct pl_span there = pl_json_member(pl_json_member(other, "measurements"), name);
        if (!pl_json_raw(&j, &own) || !there.n ||
            (values && !pl_span_eq(own, there) && !is_subset(own, there)))
            return false;
    }
    return pl_json_end(&j) == PL_OK;
}

/* Where the TPMs are listed, their authority makes no difference to which programs run. */
static bool same_tee(struct pl_span a, struct pl_span b)
{
    return same_member(a, b, "tee") ||
           (pl_profile_is_enrolled(a) && pl_profile_lists_platforms(a) &&
            pl_profile_is_enrolled(b) && pl_profile_lists_platforms(b));
}

/* Whether one of the profiles admits every program that this one does. */
static bool has_programs(struct pl_spans profiles, struct pl_span profile)
{
    for (const struct pl_span *other = profiles.v; other && other < profiles.v + profiles.n;
         other++)
        if (same_tee(*other, profile) && has_measurements(*other, profile, true) &&
            has_measurements(profile, *other, false))
            return true;
    return false;
}

static bool differs_only_in_config(struct pl_span was, struct pl_span is)
{
    struct pl_wr rest PL_CLEANUP(pl_wr_free) = pl_wr_heap(1);
    pl_display_paths(&rest, was, is, (const char *const[]){"/config_root", NULL});
    return !rest.bad && rest.n == 0;
}

/* From 0 to LIKENESS_MAX. */
static int likeness(struct pl_span a, struct pl_span b)
{
    if (!same_member(a, b, "tee"))
        return 0;
    return 1 + 3 * same_member(a, b, "roots") + 2 * same_member(a, b, "measurements") +
           pl_span_eq(a, b);
}

/* Gives each new profile the most similar old one that is left. Returns the set of those taken. */
static unsigned pair(struct pl_span former[static PL_ROSTER_BUILDS], struct pl_spans was,
                     struct pl_spans is)
{
    unsigned taken = 0;
    for (int wanted = LIKENESS_MAX; wanted > 0; wanted--)
        for (size_t i = 0; i < is.n; i++)
            for (size_t k = 0; k < was.n && !former[i].n; k++)
                if (!(taken >> k & 1) && likeness(was.v[k], is.v[i]) == wanted) {
                    former[i] = was.v[k];
                    taken |= 1U << k;
                }
    return taken;
}

static const char *heading(struct pl_spans all_before, struct pl_spans all_after,
                           struct pl_span was, struct pl_span is)
{
    if (is.n && !has_programs(all_before, is))
        return "Accept a BUILD, which can then receive and read the team's keys";
    if (was.n && !has_programs(all_after, was))
        return is.n ? "Withdraw a build, with these changes to its profile" : "Withdraw a build";
    if (!is.n)
        return "Stop accepting a present build on these terms";
    return differs_only_in_config(was, is)
               ? "Accept a present build under other configurations"
               : "Accept a present build on other TERMS, which decide where it may run";
}

/* Whether each configuration that the profile accepts is one of the two rosters', or was accepted.
 */
static bool has_usual_configs(const struct page *p, struct pl_span was, struct pl_span is)
{
    const struct pl_span roots = pl_json_member(is, "config_root");
    if (!pl_span_starts(roots, "["))
        return false;
    PL_EACH_ELEMENT(root, roots)
        if (!pl_span_contains(root.value, pl_hex32(p->is->m.config).text) &&
            !pl_span_contains(root.value, pl_hex32(p->was->m.config).text) &&
            !pl_json_array_has(pl_json_member(was, "config_root"), root.value))
            return false;
    return true;
}

static enum pl_aim aim_of(const struct page *p, struct pl_span was, struct pl_span is)
{
    if (is.n && !has_programs(p->was->m.vault_profiles, is))
        return PL_AIM_VAULT_BUILD;
    return was.n && !has_programs(p->is->m.vault_profiles, was) ? PL_AIM_DROP_VAULT_BUILD
                                                                : PL_AIM_VAULT_TERMS;
}

/* A profile that only follows the roster's configuration, or spells out the default that memory is
 * encrypted, needs no mention. */
static void tell_plainly(const struct page *p, const char *title, struct pl_span was,
                         struct pl_span is)
{
    const char *usual[3] = {NULL};
    const size_t before = p->w->n;
    size_t n = 0;
    if (!is.n || has_usual_configs(p, was, is))
        usual[n++] = "/config_root";
    if (pl_span_is(pl_json_member(is, "memory"), "\"encrypted\""))
        usual[n++] = "+/memory";
    pl_display_line(p->w, "%s, on ", title);
    pl_display_value(p->w, pl_json_member(is.n ? is : was, "tee"));
    pl_wr_u8(p->w, ':');
    const size_t headed = p->w->n;
    if (is.n) {
        pl_display_changes(p->w, was, is, usual, NULL);
    } else {
        pl_display_line(p->w, "    It was measured as ");
        pl_display_value(p->w, pl_json_member(was, "measurements"));
    }
    if (p->w->n == headed)
        p->w->n = before;
    pl_note_aim_since(p, before, aim_of(p, was, is));
}

static void tell(const struct page *p, struct pl_span was, struct pl_span is)
{
    const char *title = heading(p->was->m.vault_profiles, p->is->m.vault_profiles, was, is);
    const struct pl_span tee = pl_json_member(is.n ? is : was, "tee");
    if (pl_is_plain(p)) {
        tell_plainly(p, title, was, is);
        return;
    }
    pl_display_line(p->w, "%s (%.*s):", title, (int)tee.n, (const char *)tee.p);
    pl_display_paths(p->w, was, is, NULL);
}

static bool is_accepted(const struct pl_roster *r, struct pl_span value)
{
    for (size_t i = 0; i < r->m.vault_profiles.n; i++)
        if (memmem(r->m.vault_profiles.v[i].p, r->m.vault_profiles.v[i].n, value.p, value.n))
            return true;
    return false;
}

static void tell_mark(const struct page *p, const char *what, struct pl_span value)
{
    pl_display_line(p->w, "%s: ", what);
    pl_display_value(p->w, value);
}

/* A mark on a build that is no longer accepted has no effect, so a summary omits its removal. */
static void tell_replaced(const struct page *p, size_t start)
{
    const struct pl_span was = pl_roster_replaced(p->was, PL_REPLACED_BUILDS),
                         is = pl_roster_replaced(p->is, PL_REPLACED_BUILDS);
    const size_t before = p->w->n;
    if (pl_annex_lacks(p->was, PL_PART_ANNEX) || pl_annex_lacks(p->is, PL_PART_ANNEX))
        return;
    PL_EACH_ELEMENT(value, is)
        if (!pl_json_array_has(was, value.value))
            tell_mark(p, "End this build of the vaults once none runs it", value.value);
    PL_EACH_ELEMENT(value, was) {
        if (pl_json_array_has(is, value.value))
            continue;
        if (is_accepted(p->is, value.value))
            tell_mark(p, "KEEP this build of the vaults, which was to end", value.value);
        else if (!pl_is_plain(p))
            tell_mark(p, "Forget this replaced build of the vaults", value.value);
    }
    if (before == start && pl_roster_same_config(p->was, p->is))
        pl_note_aim_since(p, before, PL_AIM_VAULT_TERMS);
}

void pl_display_builds(const struct page *p)
{
    const struct pl_spans was = p->was->m.vault_profiles, is = p->is->m.vault_profiles;
    struct pl_span former[PL_ROSTER_BUILDS] = {0};
    const struct pl_span none = {0};
    const unsigned taken = pair(former, was, is);
    const size_t start = p->w->n;
    pl_display_enrolment(p->w, was, is);
    for (size_t k = 0; k < was.n; k++)
        if (!(taken >> k & 1))
            tell(p, was.v[k], none);
    for (size_t i = 0; i < is.n; i++)
        if (!pl_span_eq(former[i], is.v[i]))
            tell(p, former[i], is.v[i]);
    tell_replaced(p, start);
}
