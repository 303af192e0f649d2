/* A handle's findings and plan as JSON. */
#include "client/admin/admin.h"
#include "client/vault_list/team.h"
#include "policy/change.h"
#include "policy/transfer.h"

#include <stdio.h>
#include <string.h>

enum { JSON_MAX = 64 << 20, CHANGE_MAX = 4 * PL_POLICY_BYTES };

void pl_put_json(struct pl_jw *j, const char *name, struct pl_bytes value)
{
    if (value.n)
        pl_jw_put_raw(j, name, pl_span_of(value));
}

void pl_put_text(struct pl_jw *j, const char *name, const char *text)
{
    if (text)
        pl_jw_put_text(j, name, pl_utf8_ok(pl_span_str(text)) ? text : "");
}

struct pl_principal_ref pl_principal_ref(const struct pl_principal *who)
{
    struct pl_principal_ref ref;
    (void)snprintf(ref.text, sizeof(ref.text), "%s/%s", pl_group_word(who->group), who->name);
    return ref;
}

struct pl_span pl_principal_json(const struct pl_policy *p, const struct pl_principal *who)
{
    const struct pl_span all = pl_json_member(pl_policy_text(p), "principals");
    return pl_json_member(pl_json_member(all, pl_group_word(who->group)), who->name);
}

bool pl_principal_is_of(const struct pl_principal *pr, const struct pl_roster *roster)
{
    return roster && pl_is_of_team(pr) && memcmp(pr->spki_sha256, roster->team, 32) == 0;
}

/* ---- Changes --------------------------------------------------------------------------------- */

static void put_difference(void *arg, const struct pl_difference *d)
{
    struct pl_jw *j = arg;
    pl_jw_open(j, '{');
    pl_put_json(j, "is", pl_bytes_of(d->is.n ? d->is : PL_LIT("null")));
    pl_put_text(j, "pointer", d->pointer);
    pl_jw_put_bool(j, "takes_away", d->narrows);
    pl_put_json(j, "was", pl_bytes_of(d->was.n ? d->was : PL_LIT("null")));
    pl_jw_close(j, '}');
}

static void put_differences(struct pl_jw *j, const struct pl_transition *t)
{
    pl_jw_put_open(j, "differences", '[');
    const struct pl_policy_change change = pl_policy_change(t->was, t->next, put_difference, j);
    pl_jw_close(j, ']');
    pl_jw_put_bool(j, "takes_away", change.narrows);
}

static bool changes(const struct pl_transition *t)
{
    return t->next && memcmp(pl_policy_sha256(t->was), pl_policy_sha256(t->next), 32) != 0;
}

static bool same_change(const struct pl_transition *a, const struct pl_transition *b)
{
    struct pl_wr x PL_CLEANUP(pl_wr_free) = pl_wr_heap(CHANGE_MAX);
    struct pl_wr y PL_CLEANUP(pl_wr_free) = pl_wr_heap(CHANGE_MAX);
    return a == b || (pl_policy_say_change(&x, a->was, a->next) == PL_OK &&
                      pl_policy_say_change(&y, b->was, b->next) == PL_OK &&
                      pl_span_eq(pl_wr_span(&x), pl_wr_span(&y)));
}

void pl_put_changes(struct pl_jw *j, const struct pl_transition *at, size_t n)
{
    bool listed[PL_VAULTS_MAX] = {false};
    pl_jw_put_open(j, "changes", '[');
    for (size_t i = 0; i < n; i++) {
        if (listed[i] || !changes(&at[i]))
            continue;
        pl_jw_open(j, '{');
        put_differences(j, &at[i]);
        pl_jw_put_open(j, "vaults", '[');
        for (size_t k = i; k < n; k++)
            if (changes(&at[k]) && same_change(&at[i], &at[k])) {
                listed[k] = true;
                pl_jw_hex(j, pl_span(at[k].vault_id, PL_ID_BYTES));
            }
        pl_jw_close(j, ']');
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

void pl_put_current(struct pl_jw *j, struct pl_span policy, struct pl_span staged)
{
    const struct pl_span profiles = pl_json_member(policy, "profiles");
    const struct pl_span apps = pl_json_member(pl_json_member(policy, "principals"), "apps");
    char app[PL_POLICY_NAME + 1] = "", name[PL_POLICY_NAME + 1];
    struct pl_json in;
    pl_json_str(pl_json_at(&in, staged, "app"), app, sizeof(app), 1, NULL);
    if (strcmp(app, PL_STAGED_VAULT) == 0) {
        const struct pl_span vaults = pl_json_member(policy, "vault_profiles");
        pl_put_json(j, "current", pl_bytes_of(vaults.n ? vaults : PL_LIT("{}")));
        return;
    }
    pl_jw_put_open(j, "current", '{');
    pl_json_init(&in, pl_json_member(pl_json_member(apps, app), "profiles"));
    for (pl_json_array(&in); pl_json_item(&in);)
        if (pl_json_str(&in, name, sizeof(name), 1, NULL))
            pl_put_json(j, name, pl_bytes_of(pl_json_member(profiles, name)));
    pl_jw_close(j, '}');
}

/* ---- The handle ------------------------------------------------------------------------------ */

static void put_plan(struct pl_jw *j, const struct pl_admin *a)
{
    struct pl_transition at[PL_VAULTS_MAX] = {0};
    const struct pl_policy *planned = NULL;
    for (size_t i = 0; i < a->update.vaults; i++) {
        const struct pl_update_seat *s = &a->update.at[i];
        at[i] = (struct pl_transition){s->vault_id, s->was, s->next};
        if (changes(&at[i]))
            planned = s->was;
    }
    pl_jw_put_open(j, "plan", '{');
    pl_put_text(j, "becomes", a->plan.becomes[0] ? a->plan.becomes : NULL);
    pl_put_changes(j, at, a->update.vaults);
    if (planned && a->plan.id[0])
        pl_put_current(j, pl_policy_text(planned), pl_span_of(a->plan.document));
    pl_put_json(j, "document", a->plan.document);
    pl_put_text(j, "id", a->plan.id[0] ? a->plan.id : NULL);
    pl_put_text(j, "op", a->plan.op);
    pl_jw_close(j, '}');
}

static void put_vault(struct pl_jw *j, const struct pl_admin *a, size_t i)
{
    static const char *const outcomes[] = {
        [PL_ADMIN_UNCHANGED] = "unchanged", [PL_ADMIN_CHANGED] = "changed",
        [PL_ADMIN_STAGED] = "staged",       [PL_ADMIN_PROMOTED] = "promoted",
        [PL_ADMIN_DROPPED] = "dropped",     [PL_ADMIN_RETIRED] = "retired",
        [PL_ADMIN_ALREADY] = "already",     [PL_ADMIN_ABSENT] = "absent",
    };
    const struct pl_admin_vault *v = &a->view[i];
    const struct pl_report_vault *r = &a->report.vault[i];
    const struct pl_place *place = &a->info.vault[i].place;
    pl_jw_open(j, '{');
    pl_put_json(j, "answer", v->answer);
    pl_put_text(j, "detail", r->detail);
    pl_put_text(j, "endpoint", r->endpoint[0] ? r->endpoint : place->endpoint);
    pl_put_text(j, "error", r->why ? pl_error_name(r->why) : "");
    pl_put_text(j, "outcome", outcomes[v->outcome]);
    pl_put_json(j, "policy", v->policy);
    pl_put_text(j, "seen", v->seen[0] ? v->seen : NULL);
    pl_put_json(j, "staged", v->staged);
    pl_put_text(j, "state", r->state[0] ? r->state : NULL);
    pl_jw_put_hex(j, "vault_id", PL_ARR(place->vault_id));
    pl_jw_put_u64(j, "version", v->version ? v->version : r->policy_version);
    pl_jw_close(j, '}');
}

pl_err pl_admin_describe(const struct pl_admin *admin, struct pl_hsm_result **out)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_jw_open(&j, '{');
    pl_jw_put_u64(&j, "k", admin->info.k);
    pl_put_text(&j, "name", admin->info.name);
    if (admin->plan.op)
        put_plan(&j, admin);
    pl_jw_put_open(&j, "vaults", '[');
    for (size_t i = 0; i < admin->info.vaults; i++)
        put_vault(&j, admin, i);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}
