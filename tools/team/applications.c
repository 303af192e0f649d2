/* Which applications a command on several keys is about. */
#include "policy/team/builds.h"
#include "private/holds.h"
#include "tools/team/templates.h"

#include <fnmatch.h>
#include <string.h>

bool tool_names_single_keys(const struct tool_each *e)
{
    return e->items.n && !e->items.has_pattern;
}

static bool covers(const char *pattern, const char *name)
{
    char start[PL_TEMPLATE_NAME_SIZE + 1];
    const size_t n = strlen(pattern);
    (void)snprintf(start, sizeof(start), "%s/", name);
    return n && pattern[n - 1] == '*' && fnmatch(pattern, start, 0) == 0;
}

bool tool_selects_application(const struct tool_each *e, const char *name)
{
    for (size_t i = 0; i < e->items.n; i++)
        if (tool_key_is_pattern(e->items.item[i]) && covers(e->items.item[i], name))
            return true;
    return e->items.n == 0;
}

bool tool_pattern_names_template(const struct tool_each *e, const char *pattern)
{
    struct pl_templates all PL_CLEANUP(pl_templates_free);
    bool may;
    pl_templates_list(&all, e->hsm);
    for (size_t i = 0; i < all.n; i++)
        if (covers(pattern, all.at[i].name)) /* the command then meets and reports any failure */
            return pl_hsm_may_hold(&may, e->hsm) != PL_OK || may;
    return false;
}

void tool_application_label(char out[static PL_TEMPLATE_NAME_SIZE], const struct tool_each_key *key)
{
    const char *name = key->health->name, *slash = strchr(name, '/');
    (void)snprintf(out, PL_TEMPLATE_NAME_SIZE, "%.*s", slash ? (int)(slash - name) : 0, name);
}

pl_err tool_next_retirement(const struct pl_build **out, size_t *at, const struct pl_builds *builds,
                            struct pl_admin *admin, const struct pl_policy *p, size_t i)
{
    char template[PL_TEMPLATE_NAME_SIZE];
    while ((*out = pl_builds_at(builds, (*at)++))) {
        if ((*out)->state != PL_BUILD_RETIRED ||
            memcmp((*out)->sha256, pl_policy_profile_sha256(p, i), PL_SHA256_BYTES) != 0)
            continue;
        PL_TRY(pl_admin_application(admin, template));
        if (pl_retirement_concerns((*out)->application, p, pl_span_str(template)))
            break;
    }
    return PL_OK;
}
