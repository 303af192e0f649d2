#include "tools/profile/literal_holds.h"
#include "private/holds.h"
#include "tools/team/templates.h"

#include <stdlib.h>
#include <string.h>

void tool_holds_free(struct tool_holds *holds)
{
    pl_templates_free(&holds->templates);
    pl_builds_free(holds->builds);
    free(holds->at);
}

static const struct pl_build *build_at(const struct tool_holds *holds, size_t i)
{
    return holds->builds ? pl_builds_at(holds->builds, i) : NULL;
}

/* ---- Finding the builds ---------------------------------------------------------------------- */

static bool has(const struct tool_holds *holds, const char *application, const uint8_t *sha256)
{
    for (const struct pl_build_id *id = holds->at; id < holds->at + holds->n; id++)
        if (strcmp(id->application, application) == 0 &&
            memcmp(id->sha256, sha256, sizeof(id->sha256)) == 0)
            return true;
    return false;
}

static pl_err add(struct tool_holds *holds, const char *application, const uint8_t *sha256)
{
    if (has(holds, application, sha256))
        return PL_OK;
    struct pl_build_id *more = reallocarray(holds->at, holds->n + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    holds->at = more;
    struct pl_build_id *id = memset(&more[holds->n++], 0, sizeof(*id));
    (void)snprintf(id->application, sizeof(id->application), "%s", application);
    memcpy(id->sha256, sha256, sizeof(id->sha256));
    return PL_OK;
}

/* Adds the build of this name that is listed for the application, or retired from it. */
static pl_err search_list(struct tool_holds *holds, const char *application, const char *name)
{
    const struct pl_build *b;
    for (size_t i = 0; (b = build_at(holds, i)); i++)
        if (strcmp(b->application, application) == 0 && strcmp(b->name, name) == 0)
            PL_TRY(add(holds, application, b->sha256));
    return PL_OK;
}

static pl_err search_template(struct tool_holds *holds, const struct pl_template *template,
                              const char *name)
{
    const struct pl_policy *p = template->policy;
    for (size_t i = 0; pl_policy_follows_team(p) && i < pl_policy_profiles(p); i++)
        if (pl_profile_is_reference(p, i))
            PL_TRY(search_list(holds, pl_policy_profile_name(p, i), name));
        else if (strcmp(pl_policy_profile_name(p, i), name) == 0)
            PL_TRY(add(holds, template->name, pl_policy_profile_sha256(p, i)));
    return PL_OK;
}

static pl_err search_templates(struct tool_holds *holds, const struct tool_each *e)
{
    struct pl_templates *all = &holds->templates;
    for (struct pl_template *template = all->at; template <all->at + all->n; template ++) {
        if (!tool_selects_application(e, template->name))
            continue;
        (void)!pl_template_load(template, e->hsm); /* tool_holds_show() reports it */
        PL_TRY(template->policy ? search_template(holds, template, e->t->args[0]) : PL_OK);
    }
    return PL_OK;
}

int tool_holds_begin(struct tool_holds *holds, const struct tool_each *e)
{
    const struct pl_build *b;
    if (tool_names_single_keys(e))
        return -1;
    pl_err why = pl_hsm_may_hold(&holds->are_sought, e->hsm);
    if (why != PL_OK)
        return tool_fail(e->t, e->t->args[0], why);
    pl_templates_list(&holds->templates, e->hsm);
    if (!holds->are_sought)
        return -1;
    why = pl_builds_read(&holds->builds, e->hsm, NULL, PL_BUILDS_IN_FORCE);
    if (why != PL_OK) {
        tool_note(e->t, "warning: the team's lists of builds are left out: %s",
                  pl_error_message(why, pl_hsm_detail()));
        pl_builds_free(holds->builds);
        holds->builds = NULL;
    }
    why = search_templates(holds, e);
    for (size_t i = 0; why == PL_OK && (b = build_at(holds, i)); i++)
        if (tool_selects_application(e, b->application))
            why = search_list(holds, b->application, e->t->args[0]);
    return why == PL_OK ? -1 : tool_fail(e->t, e->t->args[0], why);
}

/* One faulty vault must not be able to have another build retired under this one's name. */
static bool is_confirmed(const struct pl_admin *admin, size_t vault, size_t profile)
{
    const struct pl_policy *own = pl_admin_policy_at(admin, vault);
    for (size_t v = vault + 1; v < pl_admin_key(admin)->vaults; v++) {
        const struct pl_policy *other = pl_admin_policy_at(admin, v);
        for (size_t i = 0; other && i < pl_policy_profiles(other); i++)
            if (!strcmp(pl_policy_profile_name(other, i), pl_policy_profile_name(own, profile)) &&
                memcmp(pl_policy_profile_sha256(other, i), pl_policy_profile_sha256(own, profile),
                       PL_SHA256_BYTES) == 0)
                return true;
    }
    return false;
}

/* `label` is the application that the key's name suggests, which only saves a request. */
static pl_err search_literal(struct tool_holds *holds, const struct tool_each *e,
                             struct pl_admin *admin, const char *label, const uint8_t *sha256)
{
    char application[PL_TEMPLATE_NAME_SIZE];
    if (has(holds, label, sha256))
        return PL_OK;
    PL_TRY(pl_admin_application(admin, application));
    return *application && tool_selects_application(e, application)
               ? add(holds, application, sha256)
               : PL_OK;
}

/* Returns whether another vault has confirmed any of the profiles that vault v has. */
static pl_err search_copy(bool *out_found, struct tool_holds *holds, const struct tool_each *e,
                          struct pl_admin *admin, const char *label, size_t v)
{
    const struct pl_policy *p = pl_admin_policy_at(admin, v);
    const char *name = e->t->args[0];
    for (size_t i = 0; pl_policy_follows_team(p) && i < pl_policy_profiles(p); i++) {
        if (!is_confirmed(admin, v, i))
            continue;
        if (pl_profile_is_reference(p, i)) {
            PL_TRY(search_list(holds, pl_policy_profile_name(p, i), name));
        } else if (strcmp(pl_policy_profile_name(p, i), name) == 0) {
            *out_found = true;
            PL_TRY(search_literal(holds, e, admin, label, pl_policy_profile_sha256(p, i)));
        }
    }
    return PL_OK;
}

pl_err tool_holds_search(struct tool_holds *holds, const struct tool_each *e,
                         const struct tool_each_key *key, struct pl_admin *admin)
{
    char label[PL_TEMPLATE_NAME_SIZE];
    bool found = false;
    tool_application_label(label, key);
    if (!holds->are_sought || !tool_selects_application(e, label))
        return PL_OK;
    for (size_t v = 0; !found && v < pl_admin_key(admin)->vaults; v++) {
        const struct pl_policy *p = pl_admin_policy_at(admin, v);
        PL_TRY(p ? pl_templates_offer(&holds->templates, p) : PL_OK);
        PL_TRY(p ? search_copy(&found, holds, e, admin, label, v) : PL_OK);
    }
    return PL_OK;
}

/* ---- Signing --------------------------------------------------------------------------------- */

static bool is_retired(const struct tool_holds *holds, const struct pl_build_id *id)
{
    return pl_builds_find_digest(holds->builds, id->application, id->sha256, PL_BUILD_RETIRED);
}

static bool is_last_listed(const struct tool_holds *holds, const struct pl_build_id *id)
{
    const struct pl_build *b;
    size_t same = 0, others = 0;
    for (size_t i = 0; (b = build_at(holds, i)); i++)
        if (b->state == PL_BUILD_LISTED && strcmp(b->application, id->application) == 0)
            ++*(memcmp(b->sha256, id->sha256, sizeof(id->sha256)) == 0 ? &same : &others);
    return same && !others;
}

bool tool_holds_are_due(const struct tool_holds *holds)
{
    for (size_t i = 0; i < holds->n; i++)
        if (!is_retired(holds, &holds->at[i]))
            return true;
    return false;
}

static bool has_application(const struct tool_holds *holds, const char *application)
{
    for (size_t i = 0; i < holds->n; i++)
        if (strcmp(holds->at[i].application, application) == 0)
            return true;
    return false;
}

static void show_hold(const struct tool_holds *holds, const struct tool *t,
                      const struct pl_build_id *id)
{
    char digest[9];
    pl_hex(digest, pl_span(id->sha256, 4));
    tool_note(t,
              is_retired(holds, id)
                  ? "the build %s (%s) of %s is retired already"
                  : "the build %s (%s) also loses the templates of %s, its later keys, and keys "
                    "that belong to no application; only the quorum can undo that",
              t->args[0], digest, id->application);
    if (is_last_listed(holds, id))
        tool_note(t, "WARNING: it is the last build in the list of %s", id->application);
}

void tool_holds_show(struct tool_holds *holds, const struct tool_each *e)
{
    const struct pl_templates *all = &holds->templates;
    for (size_t i = 0; holds->are_sought && i < all->n; i++)
        if (!all->at[i].policy && tool_selects_application(e, all->at[i].name) &&
            !has_application(holds, all->at[i].name))
            tool_note(e->t,
                      "warning: the text of the template %s is not known; if it has this build, "
                      "replace it with `pleiad team add --policy FILE %s`",
                      all->at[i].name, all->at[i].name);
    holds->are_sought = false;
    for (size_t i = 0; i < holds->n; i++)
        show_hold(holds, e->t, &holds->at[i]);
}

/* A hold that exists is signed again, because an earlier run may have reached too few vaults. */
int tool_holds_sign(const struct tool_holds *holds, const struct tool_each *e)
{
    const char *name = e->t->args[0];
    int code = -1;
    for (const struct pl_build_id *id = holds->at; id < holds->at + holds->n; id++) {
        const pl_err why = pl_hsm_retire_build(e->hsm, id->application, name, id->sha256);
        if (why != PL_OK)
            code = tool_use_fail(e->t, id->application, why);
        else
            tool_note(e->t, "the vaults now refuse the build %s of %s%s%s", name, id->application,
                      *pl_hsm_detail() ? "; " : "", pl_hsm_detail());
    }
    return code;
}
