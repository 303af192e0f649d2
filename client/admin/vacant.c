/* A change of policy between a vault's replacement and the repair. The successor has no copy yet,
 * and will get the changed policy together with one. */
#include "client/admin/admin.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"

#include <stdio.h>
#include <string.h>

/* Only an administrator or a customer can tell a missing copy from a refusal. A successor that
 * awaits a restore will get the backup's policy instead. */
static bool can_tell(const struct pl_admin *a)
{
    const struct pl_roster *roster = pl_anchor_roster(a->key.anchor);
    if (a->key.anchor->customer)
        return true;
    if (!pl_roster_has_annex(roster) || pl_roster_awaits_restore(roster))
        return false;
    return pl_anchor_is_administrator(a->key.anchor, a->app);
}

/* A customer's share is only in accepted builds, and each of its holders answers its owner. */
static bool lacks_copy(const struct pl_admin *a, pl_err why)
{
    if (!a->key.anchor->customer)
        return pl_lacks_copy(why);
    return pl_err_code(why) == PL_E_DENIED || pl_err_code(why) == PL_E_PROFILE_MEASUREMENT;
}

/* Returns the successors that have failed, or nothing if any other vault has failed too. */
static uint64_t failed_successors(const struct pl_admin *a)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_place place;
    uint64_t found = 0;
    if (pl_admin_all_done(a) == PL_OK || pl_answered(&a->report) < a->info.k || !can_tell(a) ||
        pl_descriptor_read(&d, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)) != PL_OK)
        return 0;
    for (size_t i = 0; i < a->report.vaults; i++) {
        if (!a->report.vault[i].why)
            continue;
        if (!pl_anchor_locate(&place, a->key.anchor, &d, i))
            return 0;
        found |= UINT64_C(1) << i;
    }
    return found;
}

void pl_admin_mark_vacant(struct pl_admin *a)
{
    const uint64_t successors = failed_successors(a);
    for (size_t i = 0; i < a->report.vaults; i++)
        if ((successors >> i & 1) && lacks_copy(a, a->report.vault[i].why))
            (void)snprintf(a->report.vault[i].state, sizeof(a->report.vault[i].state),
                           PL_ADMIN_VACANT);
}

/* The successors are asked again after the holders have changed, since no parcel from before that
 * is confirmed any more (core/vault/confirm.h). */
pl_err pl_admin_conclude(struct pl_admin *a, pl_err applied)
{
    const pl_err e = applied == PL_OK ? pl_admin_all_done(a) : applied;
    const uint64_t successors = pl_err_code(e) == PL_E_KEYS_SOME ? failed_successors(a) : 0;
    for (size_t i = 0; i < a->report.vaults; i++)
        if (strcmp(a->report.vault[i].state, PL_ADMIN_VACANT) == 0)
            *a->report.vault[i].state = '\0';
    if (!successors)
        return e;
    PL_TRY(pl_admin_ask(a, &(struct pl_ask){.method = "GET", .rest = "/policy"}, NULL));
    for (size_t i = 0; i < a->report.vaults; i++)
        if ((successors >> i & 1) && lacks_copy(a, a->step.vault[i].why)) {
            a->report.vault[i].why = NULL;
            a->view[i].outcome = PL_ADMIN_ABSENT;
        }
    return pl_admin_all_done(a);
}
