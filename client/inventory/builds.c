#include "client/inventory/builds.h"
#include "client/hsm/round.h"
#include "client/inventory/origin.h"
#include "client/inventory/policies.h"
#include "client/records/kinds/retirement.h"
#include "client/records/kinds/template.h"
#include "client/vault_list/team.h"
#include "policy/change.h"
#include "private/templates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SINGLE_WARNINGS = 32 }; /* further keys share a warning, to leave room for other advice */

/* ---- The memos ------------------------------------------------------------------------------- */

/* At most one of its two parts is set. */
struct pl_build_memo {
    struct pl_build_memo *next;
    const char *name;
    struct pl_template_memo template;
    struct pl_retirement retirement;
};

static struct pl_build_memo *find_memo(const struct pl_health *h, const char *name)
{
    struct pl_build_memo *m = h->memos;
    while (m && strcmp(m->name, name) != 0)
        m = m->next;
    return m;
}

bool pl_builds_take(struct pl_health *h, const struct pl_value *v)
{
    struct pl_template_memo template;
    struct pl_retirement retirement;
    const bool is_template = pl_template_memo_parse(&template, v->payload);
    const bool is_retirement = pl_retirement_parse(&retirement, v->payload);
    struct pl_build_memo *m =
        is_template || is_retirement || v->removed ? find_memo(h, v->name) : NULL;
    if (!m && (is_template || is_retirement) && (m = pl_health_alloc(h, sizeof(*m)))) {
        m->name = pl_health_text(h, "%s", v->name);
        m->next = h->memos;
        h->memos = m;
    }
    if (!m)
        return false;
    *m = (struct pl_build_memo){.next = m->next, .name = m->name};
    if (is_template)
        m->template = (struct pl_template_memo){pl_health_keep(h, template.policy),
                                                pl_health_keep(h, template.retired)};
    if (is_retirement && pl_retirement_is_in_force(&retirement, v))
        m->retirement = retirement;
    return true;
}

bool pl_builds_knows_retired(const struct pl_health *h, const char *build)
{
    for (const struct pl_build_memo *m = h->memos; m; m = m->next)
        if (*build && strcmp(m->retirement.build, build) == 0)
            return true;
    return false;
}

static bool has_retirement(const struct pl_health *h, const char *application,
                           const uint8_t *profile)
{
    for (const struct pl_build_memo *m = h->memos; m; m = m->next)
        if (strcmp(m->retirement.application, application) == 0 &&
            memcmp(m->retirement.profile, profile, PL_SHA256_BYTES) == 0)
            return true;
    return false;
}

static struct pl_template_memo template_of(const struct pl_health *h,
                                           const uint8_t digest[static 32])
{
    char name[PL_HSM_NAME_MAX + 1];
    pl_template_memo_name(name, digest);
    const struct pl_build_memo *m = find_memo(h, name);
    return m ? m->template : (struct pl_template_memo){0};
}

struct pl_span pl_builds_template(const struct pl_health *h, const uint8_t digest[static 32])
{
    return template_of(h, digest).policy;
}

/* ---- Holds and lists ------------------------------------------------------------------------- */

/* Whether the quorum admits the build through a list that concerns this policy. That outdates the
 * records of an earlier retirement, which only a promotion for single keys removes. */
static bool is_listed(const struct pl_health *h, const struct pl_policy *p, const char *template,
                      const uint8_t *profile)
{
    const struct pl_roster *r = h->holds.roster;
    for (size_t i = 0; r && i < r->listed.n; i++) {
        const struct pl_build_id *id = &r->listed.at[i].id;
        if (memcmp(id->sha256, profile, sizeof(id->sha256)) == 0 &&
            !pl_hold_set_retirement(&h->holds, id) &&
            pl_retirement_concerns(id->application, p, pl_span_str(template)))
            return true;
    }
    return false;
}

static void tell_retirements(struct pl_health *h)
{
    struct pl_build_id id;
    for (size_t i = 0; i < h->holds.n; i++) {
        const struct pl_hold *hold =
            pl_hold_retires(&id, h->holds.at[i]) ? pl_hold_set_retirement(&h->holds, &id) : NULL;
        if (!hold || hold != h->holds.at[i])
            continue;
        const struct pl_roster_member *signer = pl_hold_signer(hold, h->holds.roster);
        pl_health_note(h, pl_health_text(h, "%s", id.application),
                       "the vaults refuse the build %s, which %s retired at %s", id.name,
                       signer ? signer->name : "a former administrator",
                       pl_date(hold->m.date).text);
    }
}

/* ---- One policy ------------------------------------------------------------------------------ */

/* Each member is NULL if there is no such build. */
struct finding {
    const char *retired; /* a retired build that can still use the key */
    const char *missing; /* a build of its template or its application's list that cannot */
};

/* The newest template of this name, if its text is known. */
static void load_newest(struct pl_policy **out, const struct pl_health *h, const char *name)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    for (size_t i = roster->approved.n; i-- > 0;) {
        const struct pl_api_team_policy *approved = &roster->approved.v[i];
        if (strcmp(approved->name, name) != 0)
            continue;
        (void)!pl_policy_load_matching(out, h, template_of(h, approved->sha256).policy,
                                       approved->sha256);
        return;
    }
}

/* The application whose list the key ought to follow: the one to which its template refers, or else
 * one that is named like the template or like one of its `apps`. NULL if none has a list. */
static const char *find_application(const struct pl_health *h, const struct pl_policy *p,
                                    const struct pl_policy *template, const char *name)
{
    const struct pl_roster *r = h->holds.roster;
    const char *referred = template ? pl_policy_reference(template) : NULL;
    for (size_t i = 0; r && i < r->listed.n; i++) {
        const char *application = r->listed.at[i].id.application;
        if (referred ? strcmp(application, referred) == 0
                     : pl_retirement_concerns(application, p, pl_span_str(name)))
            return application;
    }
    return NULL;
}

static void compare_with_list(struct finding *f, struct pl_health *h, const struct pl_policy *p,
                              const char *application)
{
    const struct pl_listed_build *build;
    const char *missing = NULL;
    for (size_t i = pl_roster_builds(&build, h->holds.roster, application); i-- > 0;)
        if (!missing && !pl_policy_profiles_with(p, build[i].id.sha256) &&
            !pl_hold_set_retirement(&h->holds, &build[i].id))
            missing = build[i].id.name;
    if (missing && !pl_policy_refers_to(p, application))
        f->missing = missing;
}

/* `name` is that of the key's template. */
static struct finding compare(struct pl_health *h, const struct pl_policy *p, const char *name)
{
    struct pl_policy *template PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct finding f = {0};
    for (size_t i = 0; i < pl_policy_profiles(p); i++) {
        const uint8_t *profile = pl_policy_profile_sha256(p, i);
        if (has_retirement(h, name, profile) &&
            !pl_hold_set_stops_literal(&h->holds, p, name, profile) &&
            !is_listed(h, p, name, profile))
            f.retired = pl_health_text(h, "%s", pl_policy_profile_name(p, i));
    }
    load_newest(&template, h, name);
    for (size_t i = 0; template && !pl_policy_reference(p) && i < pl_policy_profiles(template);
         i++) {
        const uint8_t *profile = pl_policy_profile_sha256(template, i);
        if (!pl_profile_is_reference(template, i) && !pl_policy_profiles_with(p, profile) &&
            !has_retirement(h, name, profile) &&
            !pl_hold_set_stops_literal(&h->holds, template, name, profile))
            f.missing = pl_health_text(h, "%s", pl_policy_profile_name(template, i));
    }
    const char *application = find_application(h, p, template, name);
    if (application && pl_policy_can_be_held(p, h->holds.roster))
        compare_with_list(&f, h, p, application);
    return f;
}

static pl_err examine(struct finding *out, struct pl_health *h, const struct pl_copy_health *c)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    const struct pl_policy *p = pl_copy_policy(h, c);
    struct pl_replica copy = {.place = c->vault->place};
    struct pl_origin origin;
    *out = (struct finding){0};
    pl_key_prefix(copy.prefix, c->holder.handle, NULL);
    PL_REQUIRE(p, POLICY_VERSION);
    if (!pl_policy_group(p, PL_GROUP_APPS))
        return PL_OK;
    PL_TRY(pl_origins_read(&origin, h->hsm, &copy, 1));
    PL_REQUIRE(origin.described, RECOVER_FEW);
    for (size_t i = 0; i < roster->approved.n; i++)
        if (strcmp(roster->approved.v[i].name, origin.approved_policy) == 0) {
            *out = compare(h, p, roster->approved.v[i].name);
            break;
        }
    return PL_OK;
}

/* ---- All items ------------------------------------------------------------------------------- */

struct subject {
    const char *name;
    const struct pl_copy_health *copy;
};

struct warner {
    struct pl_health *report;
    size_t singles;
};

static int by_policy(const void *left, const void *right)
{
    const struct subject *a = left, *b = right;
    const int order = memcmp(a->copy->is->policy, b->copy->is->policy, sizeof(a->copy->is->policy));
    return order ? order : strcmp(a->name, b->name);
}

/* Whether they have one policy, and their names give the same application or none. */
static bool are_alike(const struct subject *a, const struct subject *b)
{
    return memcmp(a->copy->is->policy, b->copy->is->policy, sizeof(a->copy->is->policy)) == 0 &&
           (strchr(a->name, '/') ? strncmp(a->name, b->name, strcspn(a->name, "/") + 1) == 0
                                 : !strchr(b->name, '/'));
}

/* Whoever writes a record chooses its label, which must not become part of a shell's command. */
static bool is_shell_word(const char *name)
{
    return !name[strspn(name,
                        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./")];
}

static void warn_of_key(struct warner *w, const char *name, const struct finding *f)
{
    if (!f->retired && !f->missing)
        return;
    const char *key = is_shell_word(name) && w->singles++ < SINGLE_WARNINGS ? name : "NAME";
    if (f->retired)
        pl_health_note(
            w->report, name,
            "the retired build %s can still use it; run `pleiad profile retire --key %s %s`",
            f->retired, key, f->retired);
    if (f->missing)
        pl_health_note(
            w->report, name,
            "the build %s of its application cannot use it; give that build's profile to "
            "`pleiad "
            "profile stage --key %s --app APP --name %s FILE`, and then review and promote it",
            f->missing, key, f->missing);
}

static void warn_of_keys(struct pl_health *h)
{
    struct warner w = {.report = h};
    struct subject *all = pl_health_alloc(h, h->entries * sizeof(*all));
    struct finding f = {0};
    bool known = false;
    size_t n = 0;
    if (!all)
        return;
    for (size_t i = 0; i < h->entries; i++) {
        all[n] = (struct subject){h->entry[i]->key.name, pl_entry_described_copy(h->entry[i])};
        n += all[n].copy != NULL;
    }
    qsort(all, n, sizeof(*all), by_policy);
    for (size_t i = 0; i < n; i++) {
        if (!i || !are_alike(&all[i - 1], &all[i]))
            known = examine(&f, h, all[i].copy) == PL_OK;
        if (known)
            warn_of_key(&w, all[i].name, &f);
        else
            pl_health_note(h, all[i].name,
                           "its builds could not be checked; `pleiad key access` shows them");
    }
}

static bool has_had_another(const struct pl_chain *chain, const struct pl_api_team_policy *approved)
{
    for (size_t at = 0; at < chain->n; at++)
        for (size_t i = 0; i < chain->roster[at]->approved.n; i++) {
            const struct pl_api_team_policy *p = &chain->roster[at]->approved.v[i];
            if (strcmp(p->name, approved->name) == 0 &&
                memcmp(p->sha256, approved->sha256, sizeof(p->sha256)) != 0)
                return true;
        }
    return false;
}

/* Whether the team has listed or retired a build, or given a template's name another policy. */
static bool has_changed_a_build(const struct pl_health *h)
{
    const struct pl_chain *chain = &h->hsm->anchor->list->chain;
    const struct pl_roster *now = pl_chain_head(chain);
    if (h->holds.roster && h->holds.roster->listed.n)
        return true;
    for (const struct pl_build_memo *m = h->memos; m; m = m->next)
        if (*m->retirement.build)
            return true;
    for (size_t i = 0; i < now->approved.n; i++)
        if (template_of(h, now->approved.v[i].sha256).policy.n &&
            has_had_another(chain, &now->approved.v[i]))
            return true;
    return false;
}

static void warn_of_template(struct pl_health *h, const struct pl_api_team_policy *approved)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_template_memo memo = template_of(h, approved->sha256);
    if (!memo.retired.n || pl_policy_load_matching(&p, h, memo.policy, approved->sha256) != PL_OK)
        return;
    for (size_t i = 0; i < pl_policy_profiles(p); i++) {
        const uint8_t *profile = pl_policy_profile_sha256(p, i);
        if (pl_template_memo_retires(&memo, pl_policy_profile_name(p, i)) &&
            !pl_hold_set_stops_literal(&h->holds, p, approved->name, profile) &&
            !is_listed(h, p, approved->name, profile))
            pl_health_note(
                h, approved->name,
                "its template admits the retired build %s, which can still get new keys; "
                "approve the template that `pleiad profile retire` drafted with `pleiad "
                "team add --policy FILE NAME`, and then retire the build again",
                pl_policy_profile_name(p, i));
    }
}

void pl_builds_warn(struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    for (size_t i = 0; i < roster->approved.n; i++)
        warn_of_template(h, &roster->approved.v[i]);
    if (has_changed_a_build(h))
        warn_of_keys(h);
    tell_retirements(h);
}
