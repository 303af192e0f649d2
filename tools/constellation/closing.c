#include "tools/constellation/closing.h"
#include "platform/platform.h"
#include "policy/team/closing.h"
#include "private/cleanup.h"
#include "private/closing.h"
#include "private/upgrade.h"
#include "tools/constellation/terms.h"

#include <string.h>

enum { TEXT_BYTES = 16 * 1024, RETIREMENT_S = 3600 };

/* ---- Choosing measurements ------------------------------------------------------------------- */

struct choice {
    const struct constellation *c;
    const struct builds *wanted;
    struct pl_span marked; /* by the roster in force */
};

/* One accepted value of a claim that identifies a build. */
struct value {
    const struct kind *kind;
    size_t claim;
    struct pl_span quoted;
};

typedef bool chooser(const struct choice *choice, const struct value *v);

static bool runs(const struct member *m, const struct value *v)
{
    return pl_span_eq(pl_json_member(pl_span_str(m->evidence), v->kind->claim[v->claim]),
                      v->quoted);
}

static bool is_idle(const struct choice *choice, const struct value *v)
{
    const struct record *r = &choice->c->r;
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (!m->leaves && runs(m, v))
            return false;
    return true;
}

static bool is_marked(const struct choice *choice, const struct value *v)
{
    return array_lists(choice->marked, v->quoted);
}

static bool is_marked_and_idle(const struct choice *choice, const struct value *v)
{
    return is_marked(choice, v) && is_idle(choice, v);
}

static bool is_marked_or_retires(const struct choice *choice, const struct value *v)
{
    const struct record *r = &choice->c->r;
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (m->leaves && runs(m, v) && is_idle(choice, v))
            return true;
    return is_marked(choice, v);
}

static bool is_wanted(const struct builds *wanted, const struct value *v)
{
    const struct pl_span hex = pl_span_sub(v->quoted, 1, v->quoted.n - 2);
    for (const struct build *b = wanted->build; b < wanted->build + wanted->n; b++)
        if (b->kind == v->kind && pl_span_is(hex, b->value[v->claim]))
            return true;
    return false;
}

static bool is_replaced(const struct choice *choice, const struct value *v)
{
    return !is_wanted(choice->wanted, v) &&
           (builds_have_kind(choice->wanted, v->kind) || is_marked(choice, v));
}

static bool is_idle_and_unwanted(const struct choice *choice, const struct value *v)
{
    return is_idle(choice, v) && !is_wanted(choice->wanted, v);
}

static void put_chosen(struct pl_jw *w, struct pl_span profile, const struct choice *choice,
                       chooser *chooses)
{
    const struct pl_span measurements = pl_json_member(profile, "measurements");
    struct value v = {.kind = kind_in(measurements)};
    struct pl_json j;
    for (; v.kind && v.claim < CLAIMS_MAX && v.kind->claim[v.claim]; v.claim++) {
        pl_json_at(&j, measurements, v.kind->claim[v.claim]);
        for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &v.quoted);)
            if (!array_lists(pl_wr_span(w->w), v.quoted) && chooses(choice, &v))
                pl_jw_raw(w, v.quoted);
    }
}

/* Writes a JSON array of the profiles' values that are chosen. Free *out in any case. */
static pl_err choose(struct pl_wr *out, const struct profiles *profiles, struct choice choice,
                     chooser *chooses)
{
    struct pl_bytes marked;
    *out = pl_wr_heap(TEXT_BYTES);
    PL_TRY(pl_team_replaced(&marked, choice.c->team.team, PL_REPLACED_BUILDS));
    choice.marked = pl_span(marked.p, marked.n);
    struct pl_jw w = pl_jw(out);
    pl_jw_open(&w, '[');
    for (size_t i = 0; i < profiles->n; i++)
        put_chosen(&w, pl_span_str(profiles->text[i]), &choice, chooses);
    pl_jw_close(&w, ']');
    return pl_wr_end(out);
}

static pl_err mark(const struct profiles *next, struct choice choice, chooser *chooses)
{
    struct pl_wr values PL_CLEANUP(pl_wr_free) = {};
    PL_TRY(choose(&values, next, choice, chooses));
    return pl_team_mark_replaced(choice.c->team.team, PL_REPLACED_BUILDS,
                                 (struct pl_bytes){values.p, values.n});
}

/* Writes a JSON array of the profiles' machines on which no vault stays, and which the roster in
 * force marks if `only_marked`. Free *out in any case. */
static pl_err choose_machines(struct pl_wr *out, const struct profiles *profiles,
                              const struct constellation *c, bool only_marked)
{
    struct pl_bytes marked;
    struct pl_span machine;
    struct pl_json j;
    *out = pl_wr_heap(TEXT_BYTES);
    PL_TRY(pl_team_replaced(&marked, c->team.team, PL_REPLACED_MACHINES));
    struct pl_jw w = pl_jw(out);
    pl_jw_open(&w, '[');
    for (size_t i = 0; i < profiles->n; i++) {
        pl_json_at(&j, pl_span_str(profiles->text[i]), "platforms");
        for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &machine);) {
            const bool is_marked = array_lists(pl_span(marked.p, marked.n), machine);
            if ((is_marked || !only_marked) && !array_lists(pl_wr_span(out), machine) &&
                terms_is_vacated(c, machine, is_marked))
                pl_jw_raw(&w, machine);
        }
    }
    pl_jw_close(&w, ']');
    return pl_wr_end(out);
}

static pl_err mark_machines(const struct constellation *c, const struct profiles *next)
{
    struct pl_wr machines PL_CLEANUP(pl_wr_free) = {};
    PL_TRY(choose_machines(&machines, next, c, false));
    return pl_team_mark_replaced(c->team.team, PL_REPLACED_MACHINES,
                                 (struct pl_bytes){machines.p, machines.n});
}

pl_err closing_mark_update(struct constellation *c, const struct profiles *next,
                           const struct builds *wanted)
{
    if (!pl_team_is_upgraded(c->team.team))
        return PL_OK;
    return mark(next, (struct choice){.c = c, .wanted = wanted}, is_replaced);
}

pl_err closing_mark_retirees(struct constellation *c, const struct profiles *next)
{
    if (!pl_team_is_upgraded(c->team.team))
        return PL_OK;
    PL_TRY(mark_machines(c, next));
    return mark(next, (struct choice){.c = c}, is_marked_or_retires);
}

pl_err closing_finds_unused(bool *out, const struct constellation *c, const struct builds *wanted)
{
    struct profiles present PL_CLEANUP(profiles_free) = {};
    struct pl_wr values PL_CLEANUP(pl_wr_free) = {};
    PL_TRY(profiles_copy(&present, derive_profiles(c), NULL));
    PL_TRY(
        choose(&values, &present, (struct choice){.c = c, .wanted = wanted}, is_idle_and_unwanted));
    *out = values.n > strlen("[]");
    return PL_OK;
}

/* ---- The profiles after the change ----------------------------------------------------------- */

/* Whether the roster accepts a replaced build, or debug mode. It asks no vault. */
static pl_err has_open_build(bool *out, const struct tool_team *team)
{
    const struct pl_span profiles = tool_roster_field(team, "vault_profiles");
    struct pl_bytes marked;
    struct pl_span value;
    struct pl_json j;
    PL_TRY(pl_team_replaced(&marked, team->team, PL_REPLACED_BUILDS));
    *out = pl_team_leftovers(team->team).debug;
    pl_json_init(&j, pl_span(marked.p, marked.n));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);)
        *out |= array_lists(profiles, value);
    return PL_OK;
}

/* Renews the evidence of the vaults that serve, and returns whether all do. */
static bool all_serve(struct constellation *c)
{
    bool all = c->r.members > 0;
    for (struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        const struct health h =
            m->skipped ? (struct health){.error = PL_FAIL(NET_DEADLINE)} : member_health(c, m);
        if (h.error == PL_OK && health_serves(&h))
            memcpy(m->evidence, h.evidence, sizeof(m->evidence));
        else
            all = false;
    }
    return all;
}

/* A vault that returns locked takes no configuration, and is unlocked only if the roster accepts
 * the one that it has. */
static bool may_have_former_config(const struct record *r)
{
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (m->unseen && !m->leaves && !m->skipped)
            return true;
    return false;
}

static pl_err add_without(struct profiles *out, struct pl_span profile, struct pl_span values,
                          bool keeps_debug)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    PL_TRY(pl_profile_without(&text, profile, values, keeps_debug));
    return text.n ? profiles_add_once(out, pl_wr_span(&text)) : PL_OK;
}

/* The roster's profiles without the previous configuration, and the machines that left with it. */
static pl_err without_former_config(struct profiles *out, const struct constellation *c)
{
    struct profiles copied PL_CLEANUP(profiles_free) = {};
    struct pl_wr machines PL_CLEANUP(pl_wr_free) = {};
    if (c->pending || !*c->r.root || may_have_former_config(&c->r) ||
        !pl_team_leftovers(c->team.team).former_config)
        return profiles_copy(out, derive_profiles(c), NULL);
    PL_TRY(profiles_copy(&copied, derive_profiles(c), c->r.root));
    PL_TRY(choose_machines(&machines, &copied, c, pl_team_is_upgraded(c->team.team)));
    for (size_t i = 0; i < copied.n; i++)
        PL_TRY(add_without(out, pl_span_str(copied.text[i]), pl_wr_span(&machines), true));
    return PL_OK;
}

/* If every vault serves, it also leaves out the chosen builds, and debug mode where no vault uses
 * it. A vault that is locked or silent may have to go back to those. */
static pl_err close_profiles(struct profiles *out, const struct constellation *c, bool is_complete,
                             chooser *ends)
{
    struct profiles open PL_CLEANUP(profiles_free) = {};
    struct pl_wr ended PL_CLEANUP(pl_wr_free) = {};
    if (!is_complete)
        return without_former_config(out, c);
    PL_TRY(without_former_config(&open, c));
    PL_TRY(choose(&ended, &open, (struct choice){.c = c}, ends));
    for (size_t i = 0; i < open.n; i++) {
        const struct pl_span profile = pl_span_str(open.text[i]);
        PL_TRY(add_without(out, profile, pl_wr_span(&ended), terms_need_debug(c, profile, false)));
    }
    return PL_OK;
}

static bool are_in_force(const struct profiles *profiles, const struct constellation *c)
{
    struct pl_span text;
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, derive_profiles(c));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &text); n++)
        if (n == profiles->n || !pl_span_is(text, profiles->text[n]))
            return false;
    return n == profiles->n;
}

pl_err closing_draft_upgrade(struct constellation *c)
{
    struct profiles closed PL_CLEANUP(profiles_free) = {};
    if (!c->r.members)
        return PL_OK;
    PL_TRY(close_profiles(&closed, c, !c->pending && all_serve(c), is_idle));
    if (!are_in_force(&closed, c))
        PL_TRY(roster_set_profiles(c, &closed));
    PL_TRY(mark_machines(c, &closed));
    return mark(&closed, (struct choice){.c = c}, is_idle);
}

/* ---- Ending ---------------------------------------------------------------------------------- */

pl_err closing_commit_alone(struct constellation *c)
{
    const unsigned quorum = pl_team_about(c->team.team)->quorum;
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(pl_team_request(c->team.team, NULL, &request));
    if (!request)
        return PL_OK;
    PL_REQUIRE(quorum == 1 || c->order.cosigner || tool_nth_if_taken(c->t, "sign-with", quorum - 2),
               ROSTER_QUORUM);
    return tool_team_commit_now(c->t, &c->team);
}

static pl_err sign_closing(struct constellation *c, const struct profiles *closed)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    char name[PL_HSM_PATH_SIZE];
    PL_REQUIRE(pl_team_is_upgraded(c->team.team), TEAM_ROLE);
    PL_TRY(pl_folder_key_name(name, c->h.dir));
    PL_TRY(pl_signing_key_open(&key, name));
    return pl_team_end_replaced(c->team.team, closed->text, closed->n, key);
}

static bool skips_vault(const struct record *r)
{
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (m->skipped)
            return true;
    return false;
}

static pl_err end_replaced(struct constellation *c)
{
    struct profiles closed PL_CLEANUP(profiles_free) = {};
    bool has_build;
    PL_TRY(has_open_build(&has_build, &c->team));
    if (!has_build && !pl_team_leftovers(c->team.team).former_config)
        return PL_OK;
    const bool is_complete = all_serve(c);
    if (has_build && !is_complete && !skips_vault(&c->r)) /* one signer can close only once */
        return PL_OK;
    PL_TRY(close_profiles(&closed, c, is_complete, is_marked_and_idle));
    if (are_in_force(&closed, c))
        return PL_OK;
    const pl_err e = sign_closing(c, &closed);
    if (pl_err_code(e) != PL_E_TEAM_ROLE && pl_err_code(e) != PL_E_ROSTER_QUORUM)
        return e;
    PL_TRY(roster_set_profiles(c, &closed));
    return closing_commit_alone(c);
}

/* Another roster has come first. If it changes the configuration, its own command ends the rest. */
static pl_err end_under_newer_roster(struct constellation *c)
{
    tool_team_close(&c->team);
    const pl_err e = tool_team_open(&c->team, &c->h);
    c->app = c->team.app;
    PL_TRY(e);
    if (!pl_span_contains(tool_roster_field(&c->team, "config"), c->r.root))
        return PL_OK;
    return end_replaced(c);
}

int closing_end_replaced(struct constellation *c)
{
    pl_err e = end_replaced(c);
    if (pl_err_code(e) == PL_E_ROSTER_STALE || pl_err_code(e) == PL_E_ROSTER_FORK)
        e = end_under_newer_roster(c);
    if (pl_err_code(e) != PL_E_ROSTER_QUORUM)
        return e == PL_OK ? -1 : tool_use_fail(c->t, "roster", e);
    if (!pl_team_is_upgraded(c->team.team))
        closing_advise_upgrade(c->t);
    else if (pl_team_leftovers(c->team.team).needs_quorum)
        return tool_team_commit(c->t, &c->team);
    else
        tool_note(c->t, "the roster accepts what was replaced until the maintainer or an "
                        "administrator's `pleiad constellation resume` ends it");
    return -1;
}

void closing_advise_upgrade(const struct tool *t)
{
    tool_note(t,
              "the roster still accepts what was replaced; `pleiad team upgrade` ends that, once "
              "every vault is updated");
}

/* Only the previous configuration has the addresses of the vaults that leave. Without it, the
 * command that makes the change gets some time to check and retire them. */
static bool may_have_unseen_retiree(const struct constellation *c)
{
    struct pl_wr previous PL_CLEANUP(pl_wr_free) = {};
    struct pl_json j;
    int64_t date_s = 0, now_s = 0;
    if (!pl_team_leftovers(c->team.team).former_config ||
        record_setting(&c->r, "retired").n <= strlen("[]") ||
        configs_find(&previous, c, c->r.replaces))
        return false;
    pl_json_time(pl_json_at(&j, tool_roster(&c->team), "date"), &date_s);
    return pl_clock_wall(&now_s) != PL_OK || now_s - date_s < RETIREMENT_S;
}

int closing_attend(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    struct tool_team team PL_CLEANUP(tool_team_close) = {};
    bool has_build = false;
    int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    const struct pl_leftovers leftovers = pl_team_leftovers(team.team);
    const pl_err e = has_open_build(&has_build, &team);
    if (e != PL_OK)
        return tool_use_fail(t, "roster", e);
    if (!(has_build || leftovers.former_config) || leftovers.needs_quorum ||
        !pl_team_is_upgraded(team.team))
        return -1;
    code = constellation_open_to_report(&c, t);
    if (code >= 0 || c->pending || c->lacks_config || may_have_unseen_retiree(c))
        return code;
    return closing_end_replaced(c);
}
