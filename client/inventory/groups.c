/* Items with the same problem share one piece of advice. */
#include "client/inventory/groups.h"

#include "client/inventory/problem.h"

enum { GROUPS_EXACT = 128 };

static struct pl_advice_group *find_group(struct pl_advice_groups *a, const struct pl_problem *p)
{
    for (struct pl_advice_group *g = a->group; g < a->group + a->groups; g++)
        if (g->problem.status == p->status && strcmp(g->problem.text, p->text) == 0 &&
            strcmp(g->problem.command, p->command) == 0 && strcmp(g->problem.as, p->as) == 0)
            return g;
    return NULL;
}

void pl_health_problem(const struct pl_health *h, const char *name, struct pl_problem p)
{
    struct pl_advice_groups *a = h->groups;
    p.as = p.as ? p.as : "";
    struct pl_advice_group *g = find_group(a, &p);
    if (!g && a->groups >= GROUPS_EXACT) {
        say(&p, "", "further problems, which `pleiad drill --all` lists");
        p.kind = PL_ADVICE_OTHER;
        p.as = "";
        g = find_group(a, &p);
    }
    if (!g) {
        g = &a->group[a->groups++];
        g->problem = p;
    }
    if (!name || g->last == name)
        return;
    g->last = name;
    if (g->names < PL_NAMES_KEPT)
        g->name[g->names] = name;
    g->names++;
}

void pl_health_note(const struct pl_health *h, const char *name, const char *format, ...)
{
    struct pl_problem p = {.status = PL_HEALTH_OK};
    va_list args;
    va_start(args, format);
    (void)vsnprintf(p.text, PL_DETAIL_SIZE, format, args);
    va_end(args);
    pl_health_make_text(p.text);
    pl_health_problem(h, name, p);
}
