/* The upgrade gate: staging, promoting, dropping and retiring profiles.
 *
 * Each call decides what to send from what the vaults hold now, so a call that was interrupted at
 * any point can be repeated, and does what is left. */
#include "client/admin/profiles.h"
#include "client/admin/revocation.h"
#include "client/earlier/gate.h"
#include "policy/staged.h"
#include "policy/transfer.h"
#include "private/new_name.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ID_DIGITS_MIN = 8, PATH_SIZE = 80 };

/* ---- Reading --------------------------------------------------------------------------------- */

/* A document must be canonical and match its id; otherwise the vault is faulty. */
static pl_err check_document(struct pl_crypto *c, const struct pl_api_pending_profile *p)
{
    uint8_t id[32];
    struct pl_wr same PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_STAGED_BYTES);
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_staged m;
    PL_TRY(pl_sha256_one(c, id, p->document));
    PL_REQUIRE(memcmp(id, p->id, sizeof(id)) == 0, VAULT_ANSWER);
    PL_TRY(pl_jcs_check(&same, p->document));
    return pl_parse(&parsed, PL_API_staged, &m, p->document);
}

static void take_list(struct pl_admin *a, size_t i)
{
    struct pl_staged_list *list = &a->staged[i];
    list->answer = a->answer[i];
    a->answer[i] = (struct pl_answer){0};
    struct pl_arena scratch = pl_arena(list->scratch, sizeof(list->scratch));
    struct pl_api_in in = {.body = pl_span(list->answer.body, list->answer.n), .scratch = &scratch};
    pl_err e = pl_api_read_pending(&list->m, &in);
    for (size_t k = 0; e == PL_OK && k < list->m.profiles.n; k++)
        e = check_document(a->app->crypto, &list->m.profiles.v[k]);
    if (e == PL_OK) {
        a->view[i].staged = pl_bytes_of(pl_json_member(in.body, "profiles"));
    } else {
        list->m.profiles.n = 0;
        a->report.vault[i].why = e;
    }
}

static pl_err read_staged(struct pl_admin *a)
{
    static const struct pl_ask ask = {.method = "GET", .rest = "/profiles"};
    a->staged = calloc(a->info.vaults, sizeof(*a->staged));
    PL_REQUIRE(a->staged, NO_MEMORY);
    PL_TRY(pl_admin_read(a));
    PL_TRY(pl_admin_ask(a, &ask, NULL));
    pl_admin_merge(a);
    for (size_t i = 0; i < a->info.vaults; i++)
        if (!a->report.vault[i].why)
            take_list(a, i);
    return PL_OK;
}

pl_err pl_admin_read_staged(struct pl_admin *admin)
{
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, read_staged(admin));
}

/* ---- Sending --------------------------------------------------------------------------------- */

/* Records that a vault needs no request. Its last change may still be undone by its operator. */
static void settle(struct pl_admin *a, size_t i, enum pl_admin_outcome outcome)
{
    const pl_err e = pl_update_rests(&a->update.at[i]);
    a->view[i].outcome = outcome;
    if (e != PL_OK && !a->report.vault[i].why)
        a->report.vault[i].why = e;
}

/* Sends a request to each vault that has not failed and that `ask` does not pass over. */
static pl_err send_each(struct pl_admin *a, struct pl_ask ask, const struct pl_admin_options *o,
                        enum pl_admin_outcome outcome)
{
    bool skip[PL_VAULTS_MAX] = {false}, any = false;
    for (size_t i = 0; i < a->info.vaults; i++) {
        skip[i] = a->report.vault[i].why || (ask.passed_over && ask.passed_over[i]);
        any |= !skip[i];
    }
    if (!any)
        return PL_OK;
    PL_TRY(pl_anchor_require_protected(a->app, a->key.anchor));
    ask.passed_over = skip;
    ask.receipt = strcmp(ask.method, "PUT") != 0; /* a change of policy has another answer */
    PL_TRY(pl_admin_ask(a, &ask, o));
    for (size_t i = 0; i < a->step.vaults; i++) {
        pl_err *why = &a->step.vault[i].why;
        const bool already = *why && pl_err_code(*why) == PL_E_POLICY_SAME;
        if (already)
            *why = NULL;
        if (!skip[i] && !*why)
            a->view[i].outcome = already ? PL_ADMIN_ALREADY : outcome;
    }
    pl_admin_merge(a);
    return PL_OK;
}

static pl_err send_stage(struct pl_admin *a, const bool *skip)
{
    const struct pl_ask ask = {.method = "POST",
                               .rest = "/profiles",
                               .member = {{"document", pl_wr_span(&a->document)}},
                               .id = a->id,
                               .passed_over = skip};
    return send_each(a, ask, NULL, PL_ADMIN_STAGED);
}

/* `name` is a JSON string. */
static pl_err send_retire(struct pl_admin *a, const struct pl_admin_options *o, struct pl_span name,
                          const bool *skip)
{
    const struct pl_ask ask = {.method = "POST",
                               .rest = "/retire",
                               .member = {{"profile", name}},
                               .meant = &a->update,
                               .passed_over = skip};
    return send_each(a, ask, o, PL_ADMIN_RETIRED);
}

static void staged_path(char out[static PATH_SIZE], const struct pl_admin *a, const char *tail)
{
    char id[PL_B64U_LEN(32) + 1];
    pl_b64u(id, PL_ARR(a->id));
    (void)snprintf(out, PATH_SIZE, "/profiles/%s%s", id, tail);
}

/* ---- Staging --------------------------------------------------------------------------------- */

pl_err pl_staged_compose(struct pl_wr *out, const struct pl_stage_spec *spec)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)4 * PL_STAGED_BYTES);
    struct pl_jw w = pl_jw(&text);
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, pl_without_bom(pl_span_of(spec->profile)));
    pl_json_raw(&j, &profile);
    PL_TRY(pl_json_end(&j));
    pl_jw_open(&w, '{');
    pl_jw_put_text(&w, "app", spec->app ? spec->app : PL_STAGED_VAULT);
    if (spec->claims) {
        pl_jw_put_open(&w, "claims", '[');
        for (size_t i = 0; i < spec->claims; i++)
            pl_jw_text(&w, spec->claim[i]);
        pl_jw_close(&w, ']');
    }
    pl_jw_put_text(&w, "name", spec->name);
    if (spec->note)
        pl_jw_put_text(&w, "note", spec->note);
    pl_put_json(&w, "profile", pl_bytes_of(profile));
    pl_put_text(&w, "typ", "pleiad-staged-1");
    pl_jw_close(&w, '}');
    PL_TRY(pl_wr_end(&text));
    return pl_jcs(out, pl_wr_span(&text));
}

static bool matches(const struct pl_api_pending_profile *p, const char *name_or_id)
{
    const size_t n = strlen(name_or_id);
    const struct pl_span name = pl_json_member(p->document, "name");
    return (name.n == n + 2 && memcmp(name.p + 1, name_or_id, n) == 0) ||
           (n >= ID_DIGITS_MIN && strncmp(pl_hex32(p->id).text, name_or_id, n) == 0);
}

/* Reading needs more rights than staging, so the vaults are asked only if the answer matters. */
static pl_err check_name_if_new(struct pl_admin *a, const char *name)
{
    if (pl_may_be_new_name(name))
        return PL_OK;
    PL_TRY(read_staged(a));
    for (size_t i = 0; i < a->info.vaults; i++) {
        if (a->update.at[i].was && pl_policy_has_profile(a->update.at[i].was, name))
            return PL_OK;
        for (size_t k = 0; k < a->staged[i].m.profiles.n; k++)
            if (matches(&a->staged[i].m.profiles.v[k], name))
                return PL_OK;
    }
    const pl_err e = pl_check_new_name(name);
    if (e != PL_OK)
        pl_app_say(a->app, "", pl_hsm_detail());
    return e;
}

static pl_err stage(struct pl_admin *a, const struct pl_stage_spec *spec, char *out_id)
{
    PL_REQUIRE(spec->name && (spec->claim || !spec->claims), CALL_ARGUMENT);
    PL_TRY(check_name_if_new(a, spec->name));
    PL_TRY(pl_staged_compose(&a->document, spec));
    if (pl_staged_is_placeholder(a->app->crypto, pl_wr_span(&a->document)))
        return pl_admin_refuse(a->app, PL_FAIL(POLICY_PLACEHOLDER),
                               "its measurement is all zeros, which no program has");
    PL_TRY(pl_sha256_one(a->app->crypto, a->id, pl_wr_span(&a->document)));
    if (out_id)
        pl_hex(out_id, PL_ARR(a->id));
    return pl_admin_conclude(a, send_stage(a, NULL));
}

pl_err pl_admin_stage(struct pl_admin *admin, const struct pl_stage_spec *spec, char out_id[65])
{
    struct pl_stage_spec s = PL_OR_DEFAULTS(spec);
    if (out_id)
        out_id[0] = '\0';
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, stage(admin, &s, out_id));
}

/* ---- Finding a staged profile ---------------------------------------------------------------- */

static bool is_staged(const struct pl_admin *a, size_t i, const uint8_t *id)
{
    const struct pl_api_pending *m = &a->staged[i].m;
    for (size_t k = 0; k < m->profiles.n; k++)
        if (memcmp(m->profiles.v[k].id, id, 32) == 0)
            return true;
    return false;
}

static bool is_promoted(const struct pl_admin *a, size_t i, struct pl_span document)
{
    struct pl_policy *next = NULL;
    if (a->report.vault[i].why)
        return false;
    const pl_err e = pl_policy_promote(&next, a->app->crypto, a->update.at[i].was, document, NULL);
    pl_policy_free(next);
    return pl_err_code(e) == PL_E_POLICY_SAME;
}

static size_t vaults_that_know(const struct pl_admin *a, const struct pl_api_pending_profile *p)
{
    size_t n = 0;
    for (size_t i = 0; i < a->info.vaults; i++)
        n += is_staged(a, i, p->id) || is_promoted(a, i, p->document);
    return n;
}

/* Finds the one proposal that `need` vaults know; fewer could have made it up. */
static pl_err find(const struct pl_api_pending_profile **out, struct pl_admin *a,
                   const char *name_or_id, size_t need)
{
    pl_err none = PL_FAIL(STAGED_NONE);
    for (size_t i = 0; i < a->info.vaults; i++)
        for (size_t k = 0; k < a->staged[i].m.profiles.n; k++) {
            const struct pl_api_pending_profile *p = &a->staged[i].m.profiles.v[k];
            if (!matches(p, name_or_id) || (*out && !memcmp((*out)->id, p->id, sizeof(p->id))))
                continue;
            if (vaults_that_know(a, p) < need) {
                none = PL_FAIL(CHANGE_ALONE);
            } else if (*out) {
                pl_app_say(a->app, "several proposals wait",
                           "name one by the beginning of its id (pleiad profile list)");
                return PL_FAIL(POLICY_TWICE);
            } else {
                *out = p;
            }
        }
    for (size_t i = 0; !*out && i < a->info.vaults; i++)
        settle(a, i, PL_ADMIN_UNCHANGED);
    return *out ? PL_OK : none;
}

static pl_err select_proposal(struct pl_admin *a, const struct pl_api_pending_profile *p)
{
    memcpy(a->id, p->id, sizeof(a->id));
    pl_hex(a->plan.id, PL_ARR(a->id));
    pl_wr_bytes(&a->document, p->document);
    a->plan.document = pl_bytes_of(pl_wr_span(&a->document));
    return pl_wr_end(&a->document);
}

static pl_err select_staged(struct pl_admin *a, const char *name_or_id, size_t need)
{
    const struct pl_api_pending_profile *found = NULL;
    PL_REQUIRE(name_or_id, CALL_ARGUMENT);
    PL_TRY(read_staged(a));
    PL_TRY(find(&found, a, name_or_id, need));
    PL_ASSERT(found);
    return select_proposal(a, found);
}

static pl_err select_promoted(struct pl_admin *a, const char *name_or_id, struct pl_span document)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_STAGED_BYTES);
    PL_TRY(pl_jcs(&canonical, document));
    struct pl_api_pending_profile p = {.document = pl_wr_span(&canonical)};
    PL_TRY(pl_sha256_one(a->app->crypto, p.id, p.document));
    PL_TRY(check_document(a->app->crypto, &p));
    PL_REQUIRE(matches(&p, name_or_id) && vaults_that_know(a, &p) >= a->info.k, STAGED_NONE);
    return select_proposal(a, &p);
}

/* ---- Promoting ------------------------------------------------------------------------------- */

static pl_err apply_promote(struct pl_admin *a, const struct pl_admin_options *o)
{
    char path[PATH_SIZE];
    bool skip[PL_VAULTS_MAX] = {false};
    /* A vault that was away when the profile was staged receives it now. */
    for (size_t i = 0; i < a->info.vaults; i++)
        skip[i] = !pl_update_due(&a->update.at[i]) || is_staged(a, i, a->id);
    PL_TRY(send_stage(a, skip));
    for (size_t i = 0; i < a->info.vaults; i++) {
        skip[i] = !pl_update_due(&a->update.at[i]);
        if (skip[i] && a->update.at[i].next)
            settle(a, i, PL_ADMIN_ALREADY);
    }
    staged_path(path, a, "/promote");
    const struct pl_ask ask = {
        .method = "POST", .rest = path, .meant = &a->update, .id = a->id, .passed_over = skip};
    PL_TRY(send_each(a, ask, o, PL_ADMIN_PROMOTED));
    for (size_t i = 0; i < a->info.vaults; i++)
        a->update.at[i].changed = !skip[i] && !a->report.vault[i].why;
    return PL_OK;
}

static pl_err plan_promote(struct pl_admin *a, const char *name_or_id, struct pl_span reviewed)
{
    const pl_err e = select_staged(a, name_or_id, a->info.k);
    PL_TRY(pl_err_code(e) == PL_E_STAGED_NONE && reviewed.n
               ? select_promoted(a, name_or_id, reviewed)
               : e);
    PL_TRY(pl_admin_compute(a, PL_OP_PROMOTE));
    PL_TRY(pl_update_alike(&a->update, a->app->crypto));
    for (size_t i = 0; i < a->info.vaults; i++) {
        const struct pl_update_seat *s = &a->update.at[i];
        if (!a->report.vault[i].why && !s->next)
            a->report.vault[i].why = s->why;
        if (s->next && !a->plan.becomes[0])
            PL_TRY(pl_admin_digest(a->plan.becomes, a->app->crypto, s->next));
    }
    a->plan.op = pl_op_row(PL_OP_PROMOTE)->word;
    a->apply = apply_promote;
    return PL_OK;
}

pl_err pl_admin_plan_promote(struct pl_admin *admin, const char *name_or_id)
{
    return pl_admin_plan_reviewed(admin, name_or_id, (struct pl_span){0});
}

pl_err pl_admin_plan_reviewed(struct pl_admin *admin, const char *name_or_id,
                              struct pl_span document)
{
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, plan_promote(admin, name_or_id, document));
}

/* ---- Dropping -------------------------------------------------------------------------------- */

/* One faulty vault can claim that a build in use is still staged, so retiring it at the others
 * needs the caller's explicit consent. */
static pl_err apply_drop(struct pl_admin *a, const struct pl_admin_options *o)
{
    bool not_staged[PL_VAULTS_MAX] = {false}, keep[PL_VAULTS_MAX] = {false};
    char path[PATH_SIZE];
    for (size_t i = 0; i < a->info.vaults; i++) {
        not_staged[i] = !is_staged(a, i, a->id);
        keep[i] = !a->view[i].in_force;
        if (not_staged[i] && keep[i])
            settle(a, i, PL_ADMIN_ABSENT);
        if (!keep[i] && !o->retire_promoted)
            a->report.vault[i].why = PL_FAIL(PROFILE_IN_FORCE);
    }
    PL_TRY(send_retire(a, o, pl_json_member(pl_wr_span(&a->document), "name"), keep));
    staged_path(path, a, "");
    const struct pl_ask ask = {.method = "DELETE",
                               .rest = path,
                               .meant = &a->update,
                               .id = a->id,
                               .passed_over = not_staged};
    return send_each(a, ask, o, PL_ADMIN_DROPPED);
}

/* One vault's claim suffices here, since dropping a proposal takes no access away. */
static pl_err plan_drop(struct pl_admin *a, const char *name_or_id)
{
    PL_TRY(select_staged(a, name_or_id, 1));
    for (size_t i = 0; i < a->info.vaults; i++)
        a->view[i].in_force =
            !is_staged(a, i, a->id) && is_promoted(a, i, pl_wr_span(&a->document));
    a->plan.op = pl_op_row(PL_OP_REVOKE)->word;
    a->apply = apply_drop;
    return PL_OK;
}

pl_err pl_admin_plan_drop(struct pl_admin *admin, const char *name_or_id)
{
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, plan_drop(admin, name_or_id));
}

/* ---- Retiring -------------------------------------------------------------------------------- */

static pl_err apply_retire(struct pl_admin *a, const struct pl_admin_options *o)
{
    const struct pl_span quoted = pl_json_member(pl_wr_span(&a->document), "profile");
    bool skip[PL_VAULTS_MAX] = {false};
    char name[PATH_SIZE];
    (void)snprintf(name, sizeof(name), "%.*s", (int)quoted.n - 2, (const char *)quoted.p + 1);
    for (size_t i = 0; i < a->info.vaults; i++) {
        skip[i] = a->update.at[i].was && !pl_policy_has_profile(a->update.at[i].was, name);
        if (skip[i])
            settle(a, i, PL_ADMIN_ABSENT);
    }
    PL_TRY(send_retire(a, o, quoted, skip));
    uint64_t unchanged = 0;
    for (size_t i = 0; i < a->info.vaults; i++) {
        a->update.at[i].changed = a->view[i].outcome == PL_ADMIN_RETIRED;
        unchanged |= (uint64_t)(skip[i] && !o->resume) << i;
    }
    (void)!pl_admin_revoke_approvals(a, unchanged, o); /* the report has each vault's failure */
    return PL_OK;
}

static pl_err plan_retire(struct pl_admin *a, const char *name)
{
    struct pl_jw j = pl_jw(&a->document);
    PL_REQUIRE(name, CALL_ARGUMENT);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "profile", name);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&a->document));
    PL_TRY(pl_admin_read(a));
    /* The result is only for review: each vault computes it, and gives its reason if it cannot. */
    if (pl_admin_compute(a, PL_OP_RETIRE) != PL_OK)
        pl_app_say(a->app, "", "");
    a->plan.op = pl_op_row(PL_OP_RETIRE)->word;
    a->plan.document = pl_bytes_of(pl_wr_span(&a->document));
    a->apply = apply_retire;
    return PL_OK;
}

pl_err pl_admin_plan_retire(struct pl_admin *admin, const char *name)
{
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, plan_retire(admin, name));
}
