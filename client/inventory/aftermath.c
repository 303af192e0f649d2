#include "client/inventory/aftermath.h"
#include "client/records/sync/bundle.h"
#include "client/records/kinds/followers.h"
#include "client/records/kinds/losses.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <string.h>

enum { NAMES_SHOWN = 8 };

void pl_aftermath_take(struct pl_health *h, const struct pl_register *reg, const struct pl_value *v)
{
    const struct pl_roster *roster = pl_anchor_roster(reg->anchor);
    const struct pl_api_team_group *group = pl_restore_group(roster);
    const size_t prefix = strlen(PL_FOLLOWED_RECORD);
    struct pl_register_caller member;
    if (!group)
        return;
    const struct pl_span text = pl_payload_file(v->payload, PL_STORE_LABELS);
    h->restore.roster = roster;
    if (strcmp(v->name, group->name) == 0)
        h->restore.has_report = v->vouched && pl_restore_group_covers(group, h->crypto, text);
    if (strncmp(v->name, PL_FOLLOWED_RECORD, prefix) != 0)
        return;
    const struct pl_roster_member *who = pl_roster_named(roster, pl_span_str(v->name + prefix));
    if (who && pl_register_caller(&member, h->crypto, roster, who) == PL_OK)
        h->restore.followed[who - roster->member] =
            pl_register_is_maker(&member, v->maker) && pl_span_is(text, group->name);
}

/* NULL unless the records were read under a roster that has confirmed a restore. */
static const struct pl_api_team_group *group_of(const struct pl_health *h)
{
    const struct pl_roster *roster = h->restore.roster;
    return h->records.too_few || pl_roster_awaits_restore(roster) ? NULL : pl_restore_group(roster);
}

static bool is_awaited(const struct pl_health *h, const struct pl_roster_member *who)
{
    const struct pl_roster *roster = h->restore.roster;
    const size_t at = (size_t)(who - roster->member);
    if (pl_hold_set_suspension(&h->holds, who->name))
        return false;
    return !h->restore.followed[at] && pl_member_must_follow(roster, at) &&
           pl_roster_in_group(roster, who, pl_span_str(group_of(h)->name));
}

void pl_aftermath_supply(struct pl_health *h)
{
    struct pl_losses report PL_CLEANUP(pl_losses_free) = {0};
    const struct pl_api_team_group *group = group_of(h);
    const struct pl_roster *roster = h->restore.roster;
    const struct pl_roster_member *self = pl_roster_by_key(roster, h->hsm->app->spki_sha256);
    if (!group || !self || pl_folder_must_follow(h->hsm->folder, h->hsm->anchor))
        return;
    if (is_awaited(h, self))
        (void)!pl_losses_acknowledge(&h->restore.followed[self - roster->member], h->hsm,
                                     group->name);
    if (!h->restore.has_report && self->admin_bit &&
        pl_losses_read_signed(&report, h->hsm, group) == PL_OK && report.text.n)
        h->restore.has_report = pl_losses_store_signed(h->hsm, pl_wr_span(&report.text)) == PL_OK;
}

static const char *name_awaited(struct pl_health *h)
{
    const struct pl_roster *roster = h->restore.roster;
    const char *names = "";
    size_t n = 0;
    for (size_t i = 0; i < roster->m.members.n; i++)
        if (is_awaited(h, &roster->member[i]) && n++ < NAMES_SHOWN)
            names = pl_health_text(h, "%s%s%s", names, *names ? ", " : "", roster->member[i].name);
    return n > NAMES_SHOWN ? pl_health_text(h, "%s and %zu more", names, n - NAMES_SHOWN) : names;
}

/* It is only a note, since the hosts may yet return. */
static void mention_restore(const struct pl_health *h)
{
    static const struct pl_problem note = {
        .status = PL_HEALTH_OK,
        .text = "most vaults cannot be reached; only if their hosts are lost for good, bring the "
                "keys back from a backup with `pleiad restore`"};
    size_t absent = 0;
    for (size_t i = 0; i < h->summary.members; i++)
        absent +=
            pl_vault_is_silent(h->vault[i]) || pl_err_code(h->vault[i]->error) == PL_E_VAULT_OTHER;
    if (h->summary.custodians && !h->summary.awaiting_restore && 2 * absent > h->summary.members)
        pl_health_problem(h, NULL, note);
}

void pl_health_aftermath(struct pl_health *h)
{
    const struct pl_api_team_group *group = group_of(h);
    struct pl_problem p = {.status = PL_HEALTH_DEGRADED};
    mention_restore(h);
    if (!group)
        return;
    const char *awaited = name_awaited(h);
    (void)snprintf(p.text, sizeof(p.text),
                   "%s: not known to have followed the restore; run `pleiad status` in each one's "
                   "folder, after `pleiad join` if that fails, or have the quorum excuse them with "
                   "`pleiad team remove --group %s NAME`",
                   awaited, group->name);
    if (*awaited)
        pl_health_problem(h, NULL, p);
    (void)snprintf(p.text, sizeof(p.text),
                   "somebody has changed or removed the report of losses that the quorum signed; "
                   "run `pleiad status` in each administrator's folder, which gives it back, and "
                   "only if none has it, have the quorum run `pleiad team remove %s`",
                   group->name);
    if (!h->restore.has_report)
        pl_health_problem(h, NULL, p);
}
