#include "tools/audit/filter.h"
#include "platform/input/input.h"

#include <string.h>

static bool ends_with_name(struct pl_span principal, const char *name)
{
    const size_t n = strlen(name);
    return principal.n >= n && memcmp(principal.p + principal.n - n, name, n) == 0 &&
           (principal.n == n || principal.p[principal.n - n - 1] == '/');
}

/* Whether a list of GROUP/NAME has this principal, with or without its group. A workload's name is
 * followed by #ACCESSOR, which differs for each login and may be left out too. */
static bool lists(const char *principals, const char *name)
{
    for (struct pl_span one; pl_text_item(&one, &principals, ",");) {
        const uint8_t *accessor = memrchr(one.p, '#', one.n);
        if (ends_with_name(one, name) ||
            (accessor && ends_with_name(pl_span(one.p, (size_t)(accessor - one.p)), name)))
            return true;
    }
    return false;
}

static const char *member_in(const char *name)
{
    return strncmp(name, "team/", 5) == 0 ? name + 5 : name;
}

struct pl_span audit_wanted_requester(const struct tool *t, const char *principals)
{
    static const char group[] = "requester/";
    const char *name;
    for (struct pl_span one; pl_text_item(&one, &principals, ",");)
        for (unsigned i = 0; pl_span_starts(one, group) && (name = tool_nth_if_taken(t, "by", i));
             i++)
            if (ends_with_name(one, member_in(name)))
                return pl_span_sub(one, strlen(group), one.n - strlen(group));
    return PL_LIT("");
}

static bool is_by(const struct pl_audit_entry *m, const char *name)
{
    return lists(m->member, member_in(name)) || lists(m->principals, name) ||
           lists(m->approvers, name) ||
           (m->caller && strlen(name) >= AUDIT_KEY_DIGITS &&
            strncmp(m->caller, name, strlen(name)) == 0);
}

/* A chain keeps few of the earlier rosters, so a member's replaced key may have lost its name. */
static void warn_of_nameless(struct audit_filter *f, const struct pl_audit_entry *m)
{
    if (!f->of_team || !m->caller || m->member || m->build || !m->principals ||
        strncmp(m->principals, "apps/", 5) == 0 || f->nameless_keys > AUDIT_NAMELESS_MAX)
        return;
    for (size_t i = 0; i < f->nameless_keys; i++)
        if (strncmp(f->nameless[i], m->caller, AUDIT_KEY_DIGITS) == 0)
            return;
    if (f->nameless_keys++ == AUDIT_NAMELESS_MAX) {
        tool_note(f->t, "warning: there are more such keys; read the entries without --by");
        return;
    }
    char *key = f->nameless[f->nameless_keys - 1];
    (void)snprintf(key, AUDIT_KEY_DIGITS + 1, "%s", m->caller);
    tool_note(f->t,
              "warning: entries of the key %s (%s) are left out; no known roster names it, so it "
              "may be a member's earlier key; add `--by %s` to see them",
              key, m->principals, key);
}

bool audit_filter_selects(struct audit_filter *f, const struct pl_audit_entry *m)
{
    const struct tool *t = f->t;
    const char *name;
    for (unsigned i = 0; (name = tool_nth(t, "by", i)); i++)
        if (is_by(m, name))
            return true;
    if (!tool_text(t, "by") || audit_wanted_requester(t, m->principals).n)
        return true;
    warn_of_nameless(f, m);
    return false;
}
