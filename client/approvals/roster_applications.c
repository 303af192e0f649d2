/* How a roster changes the applications' lists of builds. A new build is always shown whole. */
#include "client/approvals/roster_page.h"
#include "client/base/common.h"
#include "policy/team/builds.h"
#include "vault/team/policy_voucher.h"

#include <stdio.h>
#include <string.h>

static bool has_entry(const struct pl_roster *r, const struct pl_listed_build *b)
{
    for (size_t i = 0; i < r->listed.n; i++)
        if (strcmp(r->listed.at[i].id.name, b->id.name) == 0 &&
            pl_build_is_same(&r->listed.at[i].id, &b->id))
            return true;
    return false;
}

/* Appends the members of `of` that `other` lacks, or if `changed` has with another value. */
static void name_members(struct pl_wr *w, struct pl_span of, struct pl_span other, bool changed)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span value = {0};
    struct pl_json j;
    pl_json_init(&j, of);
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name));) {
        w->bad |= !pl_json_raw(&j, &value);
        const struct pl_span there = pl_json_member(other, name);
        if (there.n && (!changed || pl_span_eq(there, value)))
            continue;
        pl_wr_str(w, w->n ? ", " : "");
        pl_wr_str(w, name);
    }
}

/* A usual release changes only the measurements or the image, so anything else stands out. */
static void compare(struct pl_wr *w, const struct pl_listed_build *b, const struct pl_roster *was)
{
    char text[2][256];
    const struct pl_listed_build *list, *closest = NULL;
    struct pl_span fewest = {0};
    const size_t n = pl_roster_builds(&list, was, b->id.application);
    for (size_t i = 0, spare = 0; i < n; i++) {
        struct pl_wr names = pl_wr_fixed(text[spare], sizeof(text[spare]));
        name_members(&names, b->profile, list[i].profile, true);
        name_members(&names, list[i].profile, b->profile, false);
        w->bad |= names.bad;
        if (closest && names.n > fewest.n)
            continue;
        closest = &list[i];
        fewest = pl_wr_span(&names);
        spare = !spare;
    }
    if (!n)
        pl_display_line(w, "  No build of %s is listed yet, so check that name.",
                        b->id.application);
    if (closest && fewest.n)
        pl_display_line(w, "  It differs from %s in: %.*s.", closest->id.name, (int)fewest.n,
                        (const char *)fewest.p);
}

static void tell_build(const struct page *p, const struct pl_listed_build *b)
{
    const struct pl_listed_build *list;
    struct pl_wr *w = p->w;
    const bool is_first = !pl_roster_builds(&list, p->was, b->id.application);
    pl_note_aim(p, is_first ? PL_AIM_APPLICATION : PL_AIM_BUILD, b->id.application);
    pl_display_line(w, "Let the build %s use ALL keys, disks and secrets of the application %s:",
                    b->id.name, b->id.application);
    if (pl_is_plain(p))
        pl_display_profile(w, b->profile, 2);
    else
        pl_display_paths(w, (struct pl_span){0}, b->profile, NULL);
    compare(w, b, p->was);
    pl_display_line(w, "  Its profile has the digest %s.", pl_hex32(b->id.sha256).text);
}

void pl_display_applications(const struct page *p)
{
    const struct pl_roster *was = p->was, *is = p->is;
    struct pl_wr *w = p->w;
    if (pl_roster_trusts_one_voucher(was) && !pl_roster_trusts_one_voucher(is) && !is->strict)
        pl_display_line(w, "Let no single vault vouch for an application. This cannot be undone.");
    for (size_t i = 0; i < is->listed.n; i++)
        if (!has_entry(was, &is->listed.at[i]))
            tell_build(p, &is->listed.at[i]);
    for (size_t i = 0; i < was->listed.n; i++) {
        const struct pl_build_id *gone = &was->listed.at[i].id;
        if (has_entry(is, &was->listed.at[i]))
            continue;
        pl_display_line(w, "Remove the build %s from the list of the application %s.", gone->name,
                        gone->application);
        pl_note_aim(p, PL_AIM_DROP_BUILD, gone->application);
    }
}
