#include "client/earlier/advice.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"
#include "private/secrets.h"

#include <stdio.h>
#include <string.h>

/* It names only the worst consequence. Without a vault that serves, the annex may be unknown. */
void pl_health_advise_upgrade(struct pl_health *h, const struct pl_roster *roster)
{
    const struct pl_roster *with_holds = h->holds.roster;
    struct pl_problem p = {.status = PL_HEALTH_DEGRADED, .command = "pleiad team upgrade"};
    const char *consequence = NULL;
    if (!pl_roster_has_annex(roster))
        consequence = "one administrator, or a former quorum, can get around this team's quorum";
    else if (!with_holds && h->summary.serving)
        consequence = "nobody can be suspended, and one agent can destroy a key at once";
    else if (with_holds && !pl_roster_is_strict(with_holds))
        consequence = "one agent can destroy a key at once";
    else if (with_holds && !pl_roster_numbers_holds(with_holds))
        consequence = "a reshare, a restore or an earlier approval can undo a restriction";
    if (consequence)
        (void)snprintf(p.text, sizeof(p.text),
                       "the team lacks protections, so %s; until its upgrade, it only serves, "
                       "freezes, backs up and restores its keys",
                       consequence);
    else if (with_holds && !pl_roster_is_upgraded(with_holds))
        (void)snprintf(p.text, sizeof(p.text),
                       "the team lacks the safe defaults of a new team; upgrade it once every "
                       "vault is updated");
    else
        return;
    pl_health_problem(h, NULL, p);
}

struct pl_bytes pl_inventory_old_mount(const struct pl_health *inventory, size_t *cursor)
{
    struct pl_span found = {0};
    for (; *cursor < inventory->entries; ++*cursor) {
        const struct pl_health_entry *e = inventory->entry[*cursor];
        const struct pl_span mount = pl_span(e->key.name, strcspn(e->key.name, "/"));
        if (!e->is_split || !mount.n || !e->key.name[mount.n])
            continue;
        if (found.n && !pl_span_eq(mount, found))
            break;
        found = mount;
    }
    return (struct pl_bytes){found.p, found.n};
}

void pl_health_advise_migration(struct pl_health *h)
{
    size_t cursor = 0;
    for (struct pl_bytes mount; (mount = pl_inventory_old_mount(h, &cursor)).n;) {
        struct pl_problem p = {.status = PL_HEALTH_DEGRADED,
                               .text = "secrets in the old format, which are read-only, and which "
                                       "one administrator can replace or destroy; convert them in "
                                       "an agent's folder"};
        const char *name = pl_health_text(h, "%.*s/", (int)mount.n, (const char *)mount.p);
        (void)snprintf(p.command, sizeof(p.command), "pleiad kv migrate %s", name);
        pl_health_problem(h, name, p);
    }
}
