/* What a request for a roster intends, and its first sentence. */
#include "client/approvals/roster_page.h"
#include "policy/team/annex.h"

#include <string.h>

static const struct {
    const char *one, *several;
} clauses[PL_AIMS] = {
#define PL_AIM(name, one, several) {one, several},
#include "client/approvals/aim.def"
#undef PL_AIM
};

void pl_note_aim(const struct page *p, enum pl_aim aim, const char *name)
{
    if (!p->aims)
        return;
    struct pl_aim_subjects *subjects = &p->aims->of[aim];
    for (size_t i = 0; name && i < subjects->n && i < PL_AIM_NAMES; i++)
        if (strcmp(subjects->name[i], name) == 0)
            return;
    if (subjects->n < PL_AIM_NAMES)
        subjects->name[subjects->n] = name;
    subjects->n++;
}

void pl_note_aim_since(const struct page *p, size_t length, enum pl_aim aim)
{
    if (p->w->n > length)
        pl_note_aim(p, aim, NULL);
}

void pl_drop_aim(const struct page *p, enum pl_aim aim, const char *name)
{
    struct pl_aim_subjects *subjects = p->aims ? &p->aims->of[aim] : NULL;
    for (size_t i = 0; subjects && i < subjects->n && subjects->n <= PL_AIM_NAMES; i++)
        if (strcmp(subjects->name[i], name) == 0)
            subjects->name[i] = subjects->name[--subjects->n];
}

bool pl_is_unapproved_in(const struct pl_roster *r, const struct pl_api_team_policy *one)
{
    return strcmp(one->name, PL_ANNEX_POLICY) != 0 &&
           pl_approved_find(r->approved, one) >= r->approved.n;
}

static bool has_own_version(const struct pl_roster *r, const struct pl_roster *other,
                            const char *name)
{
    for (size_t i = 0; i < r->approved.n; i++)
        if (strcmp(r->approved.v[i].name, name) == 0 &&
            pl_is_unapproved_in(other, &r->approved.v[i]))
            return true;
    return false;
}

bool pl_replaces_policy(const struct page *p, const char *name)
{
    return pl_is_plain(p) && has_own_version(p->was, p->is, name) &&
           has_own_version(p->is, p->was, name);
}

static void put_names(struct pl_wr *w, const struct pl_aim_subjects *subjects)
{
    for (size_t i = 0; i < subjects->n && i < PL_AIM_NAMES; i++) {
        if (i > 0)
            pl_wr_str(w, i + 1 == subjects->n ? " and " : ", ");
        pl_display_word(w, pl_span_str(subjects->name[i]));
    }
    if (subjects->n > PL_AIM_NAMES)
        pl_wr_str(w, " and others");
}

static void put_clause(struct pl_wr *w, enum pl_aim aim, const struct pl_aim_subjects *subjects)
{
    const bool is_plural = subjects->n > 1 && clauses[aim].several;
    for (const char *at = is_plural ? clauses[aim].several : clauses[aim].one; *at; at++) {
        if (*at == '@')
            put_names(w, subjects);
        else if (*at == '#')
            pl_wr_decimal(w, subjects->n);
        else
            pl_wr_u8(w, (uint8_t)*at);
    }
}

void pl_put_aims(struct pl_wr *w, const struct pl_aims *aims)
{
    enum pl_aim told[PL_AIMS];
    size_t n = 0;
    for (enum pl_aim aim = 0; aim < PL_AIMS; aim++) {
        const bool is_included =
            aims->of[PL_AIM_FOUND].n && aim > PL_AIM_FOUND && aim < PL_AIM_ODD_POLICY;
        if (aims->of[aim].n && !is_included)
            told[n++] = aim;
    }
    for (size_t i = 0; i < n; i++) {
        if (i > 0)
            pl_wr_str(w, i + 1 == n ? " and" : ",");
        pl_wr_str(w, " to ");
        put_clause(w, told[i], &aims->of[told[i]]);
    }
    pl_wr_str(w, n ? "." : " to renew the team's roster.");
}
