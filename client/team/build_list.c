/* The builds that are staged, listed and retired, and the changes of the proposals. */
#include "client/admin/profiles.h"
#include "client/approvals/approval.h"
#include "client/earlier/gate.h"
#include "client/hsm/attempts.h"
#include "client/identity/signing_key.h"
#include "client/team/builds.h"
#include "platform/name.h"
#include "policy/staged.h"
#include "private/new_name.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct pl_builds {
    struct pl_hold_set holds; /* with the roster and its annex */
    struct pl_cell cell;
    struct pl_wr all; /* of struct pl_build */
};

const struct pl_build *pl_builds_at(const struct pl_builds *builds, size_t i)
{
    const struct pl_build *first = (const void *)builds->all.p;
    return i < builds->all.n / sizeof(*first) ? &first[i] : NULL;
}

void pl_builds_free(struct pl_builds *builds)
{
    if (!builds)
        return;
    pl_hold_set_free(&builds->holds);
    pl_cell_free(&builds->cell);
    pl_wr_free(&builds->all);
    free(builds);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static pl_err open_holds(struct pl_hold_set *out, struct pl_hsm *hsm)
{
    if (!pl_anchor_roster(hsm->anchor))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "only a team keeps lists of builds; name the keys with --key");
    PL_TRY(pl_hsm_holds(out, hsm));
    return out->roster ? PL_OK : pl_roster_require_protected(pl_anchor_roster(hsm->anchor));
}

/* A proposal ends with its promotion, and one from before a retirement does not come back. */
static bool is_pending(const struct pl_hold_set *holds, const struct pl_proposal *p)
{
    const struct pl_hold *retirement = pl_hold_set_retirement(holds, &p->id);
    return retirement ? p->date_s > retirement->m.date
                      : !pl_roster_lists(holds->roster, p->id.application, p->id.sha256);
}

static struct pl_build build_of(const struct pl_build_id *id, enum pl_build_state state,
                                struct pl_span profile, const struct pl_roster_member *by)
{
    struct pl_build b = {.state = state, .profile = pl_bytes_of(profile)};
    memcpy(b.application, id->application, sizeof(b.application));
    memcpy(b.name, id->name, sizeof(b.name));
    memcpy(b.sha256, id->sha256, sizeof(b.sha256));
    (void)snprintf(b.by, sizeof(b.by), "%s", by ? by->name : "");
    return b;
}

static void add(struct pl_builds *all, const char *application, const struct pl_build *b)
{
    if (!application || strcmp(application, b->application) == 0)
        pl_wr_bytes(&all->all, pl_span(b, sizeof(*b)));
}

/* A chain has every former administrator. */
static const struct pl_roster_member *signer_of(const struct pl_hold *hold,
                                                const struct pl_chain *chain)
{
    const struct pl_roster_member *who = NULL;
    for (size_t i = chain->n; !who && i-- > 0;)
        who = pl_hold_signer(hold, chain->roster[i]);
    return who;
}

static void add_in_force(struct pl_builds *all, const struct pl_chain *chain,
                         const char *application)
{
    const struct pl_roster *r = all->holds.roster;
    struct pl_build_id id;
    for (size_t i = 0; i < r->listed.n; i++) {
        const struct pl_listed_build *one = &r->listed.at[i];
        const struct pl_build b = build_of(&one->id, PL_BUILD_LISTED, one->profile, NULL);
        if (!pl_hold_set_retirement(&all->holds, &one->id))
            add(all, application, &b);
    }
    for (size_t i = 0; i < all->holds.n; i++) {
        const struct pl_hold *hold = all->holds.at[i];
        if (!pl_hold_retires(&id, hold) || pl_hold_set_retirement(&all->holds, &id) != hold)
            continue;
        const struct pl_listed_build *listed = pl_roster_lists(r, id.application, id.sha256);
        struct pl_build b =
            build_of(listed ? &listed->id : &id, PL_BUILD_RETIRED,
                     listed ? listed->profile : (struct pl_span){0}, signer_of(hold, chain));
        b.date_s = hold->m.date;
        add(all, application, &b);
    }
}

static pl_err add_proposals(struct pl_builds *all, struct pl_hsm *hsm, const char *application)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_proposals staged;
    struct pl_json j;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_proposals_read(&staged, &reg, &all->cell));
    for (const struct pl_proposal *p = staged.at; p < staged.at + staged.n; p++) {
        struct pl_build b = build_of(&p->id, PL_BUILD_STAGED, p->profile, p->by);
        b.date_s = p->date_s;
        b.was_retired = pl_hold_set_retirement(&all->holds, &p->id) != NULL;
        b.by_suspended = pl_hold_set_suspension(&all->holds, b.by) != NULL;
        b.claims = pl_bytes_of(pl_json_member(p->staged, "claims"));
        if (!pl_json_str(pl_json_at(&j, p->staged, "note"), b.note, sizeof(b.note), 1, NULL))
            *b.note = '\0';
        if (is_pending(&all->holds, p))
            add(all, application, &b);
    }
    return PL_OK;
}

static int in_order(const void *left, const void *right)
{
    const struct pl_build *a = left, *b = right;
    const int by_application = strcmp(a->application, b->application);
    if (by_application || a->state != b->state)
        return by_application ? by_application : (int)a->state - (int)b->state;
    const int by_name = strcmp(a->name, b->name);
    return by_name ? by_name : memcmp(a->sha256, b->sha256, sizeof(a->sha256));
}

pl_err pl_builds_read(struct pl_builds **out, struct pl_hsm *hsm, const char *application,
                      enum pl_builds_scope scope)
{
    struct pl_builds *all = *out = calloc(1, sizeof(*all));
    pl_hsm_enter();
    PL_REQUIRE(all, NO_MEMORY);
    PL_TRY(open_holds(&all->holds, hsm));
    PL_ASSERT(all->holds.roster);
    all->all = pl_wr_heap((all->holds.n + all->holds.roster->listed.n + PL_LIMIT_PROPOSALS) *
                          sizeof(struct pl_build));
    add_in_force(all, &hsm->anchor->list->chain, application);
    PL_TRY(scope == PL_BUILDS_AND_PROPOSALS ? add_proposals(all, hsm, application) : PL_OK);
    PL_TRY(pl_wr_end(&all->all));
    if (all->all.n)
        qsort(all->all.p, all->all.n / sizeof(struct pl_build), sizeof(struct pl_build), in_order);
    return PL_OK;
}

bool pl_builds_has_older_template(const struct pl_builds *builds, const char *application)
{
    return pl_approved_count(builds->holds.roster->approved, application) > 1;
}

static void put_build(struct pl_jw *j, const struct pl_build *b)
{
    static const char *const states[] = {
        [PL_BUILD_STAGED] = "staged", [PL_BUILD_LISTED] = "listed", [PL_BUILD_RETIRED] = "retired"};
    pl_jw_open(j, '{');
    pl_jw_put_text(j, "application", b->application);
    if (*b->by)
        pl_jw_put_text(j, "by", b->by);
    if (b->by_suspended)
        pl_jw_put_bool(j, "by_suspended", true);
    pl_put_json(j, "claims", b->claims);
    if (b->date_s)
        pl_jw_put_time(j, "date", b->date_s);
    pl_jw_put_text(j, "name", b->name);
    if (*b->note)
        pl_jw_put_text(j, "note", b->note);
    pl_put_json(j, "profile", b->profile);
    pl_jw_put_hex(j, "sha256", PL_ARR(b->sha256));
    pl_jw_put_text(j, "state", states[b->state]);
    if (b->was_retired)
        pl_jw_put_bool(j, "was_retired", true);
    pl_jw_close(j, '}');
}

pl_err pl_builds_json(struct pl_hsm_result **out, const struct pl_builds *builds)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) =
        pl_wr_heap(builds->all.n + PL_LIMIT_BUILD_LISTS_BYTES + PL_LIMIT_RECORD_BYTES);
    struct pl_jw j = pl_jw(&w);
    const struct pl_build *b;
    *out = NULL;
    pl_jw_open(&j, '[');
    for (size_t i = 0; (b = pl_builds_at(builds, i)); i++)
        put_build(&j, b);
    pl_jw_close(&j, ']');
    return pl_result_of(out, &w, 0);
}

/* ---- Finding --------------------------------------------------------------------------------- */

const struct pl_build *pl_builds_find_digest(const struct pl_builds *builds,
                                             const char *application, const uint8_t sha256[32],
                                             enum pl_build_state state)
{
    const struct pl_build *b;
    for (size_t i = 0; builds && (b = pl_builds_at(builds, i)); i++)
        if (b->state == state && strcmp(b->application, application) == 0 &&
            memcmp(b->sha256, sha256, sizeof(b->sha256)) == 0)
            return b;
    return NULL;
}

static bool is_called(const struct pl_build *b, const char *application, const char *name)
{
    return strcmp(b->application, application) == 0 &&
           (strcmp(b->name, name) == 0 || strcmp(pl_hex32(b->sha256).text, name) == 0);
}

static pl_err refuse_unknown(pl_err e, const struct pl_builds *builds, const char *application,
                             const char *name, enum pl_build_state first)
{
    char names[160];
    struct pl_wr w = pl_wr_fixed(names, sizeof(names));
    const struct pl_build *b;
    for (size_t i = 0; (b = pl_builds_at(builds, i)); i++)
        if (b->state >= first && strcmp(b->application, application) == 0 &&
            w.cap - w.n > strlen(b->name) + strlen(", ")) {
            pl_wr_str(&w, w.n ? ", " : "");
            pl_wr_str(&w, b->name);
        }
    if (!w.n)
        return pl_hsm_explain(e,
                              "the application %s has no such build, and no other; `pleiad team "
                              "show` names those that have a list, and the others need --key",
                              PL_NAME_SHOWN(application));
    return pl_hsm_explain(e, "%s has no build %s; it has %.*s", application, PL_NAME_SHOWN(name),
                          (int)w.n, names);
}

/* The first state that has the name decides. Staging refuses a name that is in use, but a creator
 * can write the record without it. */
static pl_err find(const struct pl_build **out, const struct pl_builds *builds,
                   const char *application, const char *name, enum pl_build_state first)
{
    const struct pl_build *b;
    *out = NULL;
    pl_hsm_enter();
    for (size_t i = 0; (b = pl_builds_at(builds, i)); i++) {
        if (b->state < first || !is_called(b, application, name))
            continue;
        if (*out && (*out)->state == b->state &&
            memcmp((*out)->sha256, b->sha256, sizeof(b->sha256)) != 0)
            return pl_hsm_explain(PL_FAIL(POLICY_TWICE),
                                  "several builds are called %s; give the digest that `pleiad "
                                  "profile list --app %s --json` prints",
                                  b->name, application);
        *out = *out ? *out : b;
    }
    if (*out)
        return PL_OK;
    return refuse_unknown(first == PL_BUILD_STAGED ? PL_FAIL(STAGED_NONE) : PL_FAIL(POLICY_NAME),
                          builds, application, name, first);
}

pl_err pl_builds_find_promotable(const struct pl_build **out, const struct pl_builds *builds,
                                 const char *application, const char *name)
{
    PL_TRY(find(out, builds, application, name, PL_BUILD_STAGED));
    if ((*out)->profile.n)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(STAGED_NONE),
                          "%s is retired, and the list no longer has its profile; stage it again",
                          (*out)->name);
}

pl_err pl_builds_find_promoted(const struct pl_build **out, const struct pl_builds *builds,
                               const char *application, const char *name)
{
    return find(out, builds, application, name, PL_BUILD_LISTED);
}

/* ---- Changing the proposals ------------------------------------------------------------------ */

struct edit {
    struct pl_hold_set holds;
    struct pl_register reg;
    struct pl_cell cell;
    struct pl_build_id id; /* whose proposals are replaced */
    struct pl_wr proposal; /* by this one; empty: by none */
    uint8_t self[PL_SHA256_BYTES];
};

static void edit_free(struct edit *e)
{
    pl_wr_free(&e->proposal);
    pl_cell_free(&e->cell);
    pl_register_close(&e->reg);
    pl_hold_set_free(&e->holds);
}

static bool takes_name(const struct pl_build_id *other, const struct pl_build_id *id)
{
    return strcmp(other->application, id->application) == 0 && strcmp(other->name, id->name) == 0 &&
           !pl_build_is_same(other, id);
}

static pl_err refuse_name(const struct pl_build_id *id, const char *remedy)
{
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN),
                          "%s already has another build called %s; choose a new name%s",
                          id->application, id->name, remedy);
}

/* Keeps the pending proposals of other builds. */
static pl_err sift(struct pl_proposals *all, const struct edit *e)
{
    const struct pl_roster_member *self =
        pl_roster_by_key(pl_anchor_roster(e->reg.anchor), e->self);
    const size_t n = all->n;
    all->n = 0;
    for (const struct pl_proposal *p = all->at; p < all->at + n; p++) {
        if (!is_pending(&e->holds, p))
            continue;
        if (e->proposal.n && takes_name(&p->id, &e->id))
            return refuse_name(&e->id, ", or discard that one with `pleiad profile revoke`");
        if (!pl_build_is_same(&p->id, &e->id))
            all->at[all->n++] = *p;
        else if (!e->proposal.n && !e->reg.by.admin && p->by != self)
            return pl_hsm_explain(PL_FAIL(RECORD_DENIED),
                                  "only %s or an administrator can discard it", p->by->name);
    }
    return PL_OK;
}

struct known_names {
    bool application, build;
};

static void note_names(struct known_names *known, const struct pl_build_id *id,
                       const struct pl_build_id *other)
{
    if (strcmp(other->application, id->application) != 0)
        return;
    known->application = true;
    known->build |= strcmp(other->name, id->name) == 0;
}

/* A name exists if a template or a listed, retired or staged build has it. */
static pl_err check_new_names(const struct edit *e, const struct pl_proposals *all)
{
    const struct pl_roster *r = e->holds.roster;
    struct known_names known = {pl_approved_count(r->approved, e->id.application) > 0,
                                pl_roster_lists(r, e->id.application, e->id.sha256) != NULL};
    struct pl_build_id retired;
    for (size_t i = 0; i < r->listed.n; i++)
        note_names(&known, &e->id, &r->listed.at[i].id);
    for (size_t i = 0; i < e->holds.n; i++)
        if (pl_hold_retires(&retired, e->holds.at[i]))
            note_names(&known, &e->id, &retired);
    for (size_t i = 0; i < all->n; i++)
        note_names(&known, &e->id, &all->at[i].id);
    PL_TRY(known.build ? PL_OK : pl_check_new_name(e->id.name));
    return known.application ? PL_OK : pl_check_new_name(e->id.application);
}

static pl_err swap(struct edit *e)
{
    struct pl_proposals all;
    PL_TRY(pl_proposals_read(&all, &e->reg, &e->cell));
    const size_t before = all.n;
    PL_TRY(e->proposal.n ? check_new_names(e, &all) : PL_OK);
    PL_TRY(sift(&all, e));
    if (!e->proposal.n)
        return all.n == before ? PL_OK : pl_proposals_store(&e->reg, &e->cell, &all);
    if (all.n == PL_LIMIT_PROPOSALS)
        return pl_hsm_explain(PL_FAIL(RECORDS_FULL),
                              "%d builds are staged already; promote or revoke some",
                              PL_LIMIT_PROPOSALS);
    all.at[all.n++].text = pl_wr_span(&e->proposal);
    return pl_proposals_store(&e->reg, &e->cell, &all);
}

static pl_err begin_edit(struct edit *e, struct pl_hsm *hsm)
{
    pl_hsm_enter();
    PL_TRY(open_holds(&e->holds, hsm));
    PL_TRY(pl_register_open(&e->reg, hsm, 0));
    memcpy(e->self, hsm->app->spki_sha256, sizeof(e->self));
    if (e->reg.by.creator && !e->reg.by.maintainer)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RECORD_DENIED),
                          "only administrators and members with the role creator stage builds");
}

static pl_err finish_edit(struct edit *e, struct pl_hsm *hsm)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err failure;
    pl_attempts_begin(&attempts, 0);
    do
        failure = swap(e);
    while (pl_try_again(&attempts, hsm, &failure));
    return failure;
}

/* The date must be after that of a retirement, whose signer's clock may be ahead. */
static pl_err sign_proposal(struct edit *e, struct pl_hsm *hsm, const struct pl_stage_spec *spec)
{
    struct pl_wr staged PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)4 * PL_STAGED_BYTES);
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_STAGED_BYTES);
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_hold *retirement = pl_hold_set_retirement(&e->holds, &e->id);
    struct pl_api_staged m;
    int64_t date_s;
    PL_TRY(pl_clock_wall(&date_s));
    if (retirement && retirement->m.date >= date_s)
        date_s = retirement->m.date + 1;
    const pl_err composed = pl_staged_compose(&staged, spec);
    if (pl_err_code(composed) == PL_E_JCS_VALUE)
        return pl_hsm_explain(composed, "the note or a claim has one, such as a line break");
    if (composed != PL_OK || staged.n > PL_STAGED_BYTES ||
        pl_parse(&memory, PL_API_staged, &m, pl_wr_span(&staged)) != PL_OK)
        return pl_hsm_explain(PL_FAIL(POLICY_LIMIT),
                              "a proposal has at most %d bytes, with a note of 1 to 512 bytes of "
                              "printable text, and at most 16 claims of 160; shorten the note, "
                              "the claims or the profile",
                              PL_STAGED_BYTES);
    PL_TRY(pl_proposal_write(&statement, pl_wr_span(&staged), date_s, e->holds.roster->team));
    e->proposal = pl_wr_heap((size_t)2 * PL_STAGED_BYTES);
    return pl_any_signed_make(e->reg.crypto, &e->proposal, hsm->app->key, PL_PROPOSAL_TYP,
                              pl_wr_span(&statement));
}

pl_err pl_build_stage(struct pl_hsm *hsm, const struct pl_stage_spec *spec, uint8_t out_sha256[32])
{
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct edit e PL_CLEANUP(edit_free) = {0};
    PL_TRY(begin_edit(&e, hsm));
    PL_TRY(pl_build_check(&profile, &e.id, e.reg.crypto, spec));
    if (out_sha256)
        memcpy(out_sha256, e.id.sha256, sizeof(e.id.sha256));
    for (size_t i = 0; i < e.holds.roster->listed.n; i++)
        if (takes_name(&e.holds.roster->listed.at[i].id, &e.id))
            return refuse_name(&e.id, "");
    PL_TRY(sign_proposal(&e, hsm, spec));
    return finish_edit(&e, hsm);
}

pl_err pl_build_revoke(struct pl_hsm *hsm, const char *application, const uint8_t sha256[32])
{
    struct edit e PL_CLEANUP(edit_free) = {0};
    (void)snprintf(e.id.application, sizeof(e.id.application), "%s", application);
    memcpy(e.id.sha256, sha256, sizeof(e.id.sha256));
    PL_TRY(begin_edit(&e, hsm));
    return finish_edit(&e, hsm);
}

pl_err pl_builds_each_unstaged(struct pl_hsm *hsm, const struct pl_approval *request,
                               void (*each)(void *arg, const char *application, const char *name),
                               void *arg)
{
    const struct pl_roster_request *r = &request->content->roster;
    for (size_t i = 0; i < r->next->listed.n; i++) {
        struct pl_builds *builds PL_CLEANUP(pl_builds_cleanup) = NULL;
        const struct pl_build_id *id = &r->next->listed.at[i].id;
        const struct pl_listed_build *list;
        if (!pl_roster_builds(&list, r->current, id->application) ||
            pl_roster_lists(r->current, id->application, id->sha256))
            continue;
        PL_TRY(pl_builds_read(&builds, hsm, id->application, PL_BUILDS_AND_PROPOSALS));
        if (!pl_builds_find_digest(builds, id->application, id->sha256, PL_BUILD_STAGED))
            each(arg, id->application, id->name);
    }
    return PL_OK;
}
