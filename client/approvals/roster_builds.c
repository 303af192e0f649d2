/* How a roster changes the accepted builds. A heading says what a profile's change means, and the
 * lines below it are the whole structural difference. */
#include "attest/tpm/personal.h"
#include "client/approvals/enrolment.h"
#include "client/approvals/roster_display.h"
#include "policy/team/roster.h"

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

static void tell(struct pl_wr *w, const char *title, struct pl_span was, struct pl_span is)
{
    const struct pl_span tee = pl_json_member(is.n ? is : was, "tee");
    pl_display_line(w, "%s (%.*s):", title, (int)tee.n, (const char *)tee.p);
    pl_display_paths(w, was, is, NULL);
}

void pl_display_builds(struct pl_wr *w, struct pl_spans was, struct pl_spans is)
{
    struct pl_span former[PL_ROSTER_BUILDS] = {0};
    const struct pl_span none = {0};
    const unsigned taken = pair(former, was, is);
    pl_display_enrolment(w, was, is);
    for (size_t k = 0; k < was.n; k++)
        if (!(taken >> k & 1))
            tell(w, heading(was, is, was.v[k], none), was.v[k], none);
    for (size_t i = 0; i < is.n; i++)
        if (!pl_span_eq(former[i], is.v[i]))
            tell(w, heading(was, is, former[i], is.v[i]), former[i], is.v[i]);
}
