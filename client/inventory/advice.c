/* What needs attention, and what to run. */
#include "client/inventory/customers.h"
#include "client/earlier/advice.h"
#include "client/inventory/deletions.h"
#include "client/inventory/aftermath.h"
#include "client/inventory/groups.h"
#include "client/inventory/lost.h"
#include "client/inventory/owners.h"
#include "client/inventory/problem.h"
#include "client/inventory/repairers.h"
#include "client/inventory/requests.h"
#include "client/inventory/unused.h"
#include "client/inventory/vendors.h"
#include "client/vault_list/team.h"
#include "platform/name.h"
#include "policy/backup/backup.h"
#include "private/holds.h"
#include "private/roster_warnings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_BYTES = 32768 };

static void advise(struct pl_health *h, enum pl_health_status status, const char *name,
                   const char *text, const char *command)
{
    struct pl_problem p = {.status = status};
    say(&p, command, "%s", text);
    pl_health_problem(h, name, p);
}

/* ---- The constellation ----------------------------------------------------------------------- */

/* Advice on the vaults has this status, so it precedes that on the items, which may need them. */
static enum pl_health_status status_of_vaults(const struct pl_health *h)
{
    bool outage = h->witness_margin < 0 || !h->summary.serving;
    for (size_t i = 0; i < PL_ITEM_CLASSES; i++)
        outage |= h->summary.count[i][PL_VERDICT_UNAVAILABLE] > 0;
    return outage ? PL_HEALTH_UNAVAILABLE : PL_HEALTH_DEGRADED;
}

static void advise_on_vault(struct pl_health *h, const struct pl_health_vault *v)
{
    struct pl_problem p = {.status = status_of_vaults(h)};
    if (h->customers.must_answer && pl_err_code(v->error) == PL_E_PROFILE_MEASUREMENT)
        say(&p, "", "this vault runs a build that you have not accepted");
    else if (h->customers.caller)
        say(&p, "", "the operator must restart or replace this vault, which does not serve you: %s",
            pl_error_message(v->error, v->detail ? v->detail : ""));
    else if (!pl_generation_problem(&p, v))
        pl_outage_problem(&p, h, v, pl_hsm_has_file(h->hsm->folder, "/machine-0"));
    pl_health_problem(h, v->place.endpoint, p);
}

static void advise_on_hosts(struct pl_health *h)
{
    struct pl_problem p;
    for (enum pl_host_part part = 0; part < PL_HOST_PARTS; part++)
        for (size_t i = 0; i < h->summary.members; i++)
            if (h->vault[i]->error == PL_OK && pl_host_problem(&p, h, h->vault[i], part))
                pl_health_problem(h, h->vault[i]->place.endpoint, p);
}

/* The command that gives a constellation its first vaults. Only the simulator makes these files. */
static const char *first_step(const struct pl_health *h)
{
    if (pl_hsm_has_file(h->hsm->folder, "/founding") ||
        pl_hsm_has_file(h->hsm->folder, "/authority"))
        return "pleiad dev up";
    return pl_anchor_roster(h->hsm->anchor) ? "pleiad team found REPLY..."
                                            : "pleiad constellation add ADDRESS...";
}

static void advise_on_vaults(struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    bool pending = pl_hsm_has_file(h->hsm->folder, "/constellation.next.json");
    if (!h->summary.members)
        advise(h, PL_HEALTH_UNAVAILABLE, NULL, "there are no vaults yet", first_step(h));
    /* The silent vaults come first, since the others may only lack them as witnesses. */
    for (size_t i = 0; i < h->summary.members; i++)
        if (pl_vault_is_silent(h->vault[i]))
            advise_on_vault(h, h->vault[i]);
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_health_vault *v = h->vault[i];
        if (!pl_vault_is_silent(v) && (v->error != PL_OK || v->refusal))
            advise_on_vault(h, v);
        pending |= v->host.restarting || pl_err_code(v->error) == PL_E_PROFILE_CONFIG_ROOT;
        pending |= v->answered && roster && roster->m.has_config &&
                   memcmp(v->config_root, roster->m.config, sizeof(v->config_root)) != 0;
    }
    if (pending)
        advise(h, status_of_vaults(h), NULL, "a change of the vaults is unfinished",
               "pleiad constellation resume");
}

static void advise_on_records(struct pl_health *h)
{
    const struct pl_records_health *r = &h->records;
    if (*h->summary.team && !*h->summary.member)
        advise(h, PL_HEALTH_UNAVAILABLE, NULL,
               "you are no member of the team, so the vaults do not show you what it has; an "
               "administrator can add you with `pleiad team add`",
               "");
    if (h->summary.awaiting_restore)
        advise(h, PL_HEALTH_UNAVAILABLE, NULL,
               "most vaults were lost, and agents wait for the restore; an administrator's `pleiad "
               "restore BACKUPS` says whose turn it is, and `pleiad constellation confirm "
               "--no-restore` goes on without a backup",
               "");
    else if (r->lost && h->summary.serving < h->summary.members)
        advise(h, PL_HEALTH_UNAVAILABLE, NULL,
               "most of the vaults that kept the team's records have left; first start or replace "
               "the vaults that do not serve, which may have the latest changes",
               "");
    else if (r->lost)
        advise(h, PL_HEALTH_UNAVAILABLE, NULL,
               "most of the vaults that kept the team's records have left",
               REPAIR " --accept-loss");
    else if (r->too_few)
        advise(h, PL_HEALTH_UNAVAILABLE, NULL,
               "too few vaults show the team's records, so items may be missing here", "");
    else if (r->unspread)
        advise(h, PL_HEALTH_DEGRADED, NULL, "the team's records have not followed its vaults",
               REPAIR);
    if (r->altered)
        advise(h, PL_HEALTH_DEGRADED, r->altered->place.endpoint, "a record is damaged", REPAIR);
}

const char *pl_spare_admin_warning(const struct pl_api_roster *roster)
{
    size_t admins = 0;
    for (size_t i = 0; i < roster->members.n; i++)
        admins += roster->members.v[i].role == PL_API_ROLE_ADMIN;
    if (admins > roster->quorum)
        return NULL;
    return "if one administrator's key is lost, nobody can change the team again; add another with "
           "`pleiad team add --role admin NAME=KEY`";
}

static void advise_on_roster(struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    if (!roster || !roster->m.vaults.n)
        return;
    if (pl_roster_has_annex(roster) && h->holds_unknown && h->summary.serving)
        advise(h, PL_HEALTH_DEGRADED, NULL,
               "the team's suspensions and retirements could not be read, so they are missing "
               "here; run this command again",
               "");
    else
        pl_health_advise_upgrade(h, roster);
    const char *no_spare = pl_spare_admin_warning(&roster->m);
    if (no_spare)
        pl_health_note(h, NULL, "%s", no_spare);
    for (size_t i = 0; i < roster->m.custodians.n; i++)
        if (!roster->m.custodians.v[i].has_signature)
            advise(h, PL_HEALTH_OK,
                   pl_health_text(h, "%s", PL_NAME_SHOWN(roster->m.custodians.v[i].name)),
                   "an administrator generated this custodian's recovery key, and could have kept "
                   "it; the "
                   "custodian replaces it with `pleiad team custodians --renew`",
                   "");
}

static void say_wrongly_pinned(struct pl_problem *p, const struct pl_health_entry *e)
{
    p->as = e->repinner;
    if (e->repinner)
        say(p, REPAIR,
            "the name is still pinned to a retired share at %s; if %s may not read that share, "
            "first have the quorum delete it",
            e->contest, e->repinner);
    else
        say(p, "",
            "the name is wrongly pinned at %s, which no repair corrects; move that copy to another "
            "vault before any other holder leaves",
            e->contest);
}

static void advise_on_name(struct pl_health *h, const struct pl_health_entry *e)
{
    struct pl_problem p = {.status =
                               e->contest || e->forged_pin ? PL_HEALTH_DEGRADED : PL_HEALTH_OK,
                           .kind = PL_ADVICE_NAME};
    const bool has_pins = pl_roster_has_annex(pl_anchor_roster(h->hsm->anchor));
    if (e->pins == PL_PINS_DISPUTED)
        say(&p, "", "the name is disputed between the keys of %s", e->contest);
    else if (e->pins == PL_PINS_CONTESTED)
        say(&p, REPAIR,
            "the name is contested: %s wrote a record without its key, which readers ignore",
            e->contest);
    else if (e->forged_pin)
        say(&p, "",
            "the name is pinned to forged contents at %s; before any other copy goes, move that "
            "one with `pleiad key hand-over --destroy-source`, for which the signers give --force",
            e->forged_pin);
    else if (e->contest)
        say_wrongly_pinned(&p, e);
    else if (e->restoring && has_pins)
        say(&p, "",
            "the name is not pinned, so one administrator might give it to another key; its record "
            "says that a restore from Vault is unfinished, so repeat that restore or delete the "
            "key");
    else if (e->key.unpinned && has_pins)
        say(&p, REPAIR,
            "the name is not pinned at every holder, so one administrator might give it to another "
            "key");
    if (*p.text)
        pl_health_problem(h, e->key.name, p);
}

/* A folder keeps a key that exists, even if the record has another. Without a pin, nothing else
 * shows that the name was given away. */
static void advise_on_namesakes(struct pl_health *h, const struct pl_health_entry *e,
                                const struct pl_health_entry *next)
{
    if (!e->source || e->source != next->source || e->contest || next->contest)
        return;
    const struct pl_tally one = pl_tally(e), other = pl_tally(next);
    if ((one.active || one.suspended) && (other.active || other.suspended))
        advise(h, PL_HEALTH_DEGRADED, e->key.name,
               "the team's record gives this name to another key than the one in this folder, "
               "which still exists; find out who replaced it, and have the quorum delete the wrong "
               "key",
               "");
}

static bool awaits_restore(const struct pl_roster *roster, const uint8_t vault_id[static 32])
{
    for (size_t i = 0; i < roster->m.lost.n; i++)
        if (pl_roster_succeeds(roster, roster->m.lost.v[i].p, vault_id))
            return !pl_roster_restored(roster, vault_id);
    return false;
}

/* The records are lost with the last vault, so no item may be left to show that loss. Once the team
 * has healthy items again, it is only a warning. */
static void advise_on_total_loss(struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    size_t healthy = 0;
    if (!roster || !roster->m.vaults.n || h->summary.awaiting_restore || *h->summary.losses)
        return;
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        if (!awaits_restore(roster, roster->m.vaults.v[i].vault_id))
            return;
    for (size_t i = 0; i < PL_ITEM_CLASSES; i++)
        healthy += h->summary.count[i][PL_VERDICT_OK];
    advise(h, healthy ? PL_HEALTH_OK : PL_HEALTH_UNAVAILABLE, NULL,
           "all earlier vaults were lost with everything that they held; if there is a backup, the "
           "custodians restore it with `pleiad constellation recover --backup`, and an "
           "administrator then runs `pleiad constellation confirm`",
           "");
}

static void advise_on_items(struct pl_health *h)
{
    struct pl_problem p;
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i]) {
            if (pl_chore_of(&p, e))
                pl_health_problem(h, h->entry[i]->key.name, p);
            if (!pl_problem_of(&p, e))
                continue;
            pl_problem_name_resharer(&p, h, e);
            APPEND(&p, "%s", e->customer ? "" : pl_lost_remedy(h, h->hsm, e));
            pl_health_problem(h, h->entry[i]->key.name, p);
        }
}

static void advise_on_next_loss(struct pl_health *h)
{
    struct pl_problem p;
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i])
            if (pl_repairer_problem(&p, h, e) || pl_shares_problem(&p, h, e))
                pl_health_problem(h, h->entry[i]->key.name, p);
}

/* A backup counts only if every vault is in it. */
static void advise_on_backups(struct pl_health *h)
{
    struct pl_problem p = {.status = PL_HEALTH_OK}, ahead = p;
    say(&ahead, "",
        "its writer's clock was ahead of this computer's, so whether a backup has it is unknown; "
        "correct the clock that is wrong, and write the secret again");
    const bool all_serve = h->summary.serving == h->summary.members;
    if (h->summary.sealed)
        say(&p, "", "AT RISK, in no complete backup, because sealed vaults take none");
    else if (all_serve)
        say(&p, "pleiad constellation backup FOLDER", "AT RISK, in no backup");
    else if (h->summary.backup_unknown)
        say(&p, "", "whether a backup has it is unknown until every vault serves");
    else
        say(&p, "", "AT RISK, in no backup; a complete one needs every vault to serve");
    for (size_t i = 0; i < h->entries; i++)
        if (h->entry[i]->key.not_backed_up && !h->summary.awaiting_restore)
            pl_health_problem(h, h->entry[i]->key.name, h->entry[i]->dated_ahead ? ahead : p);
}

static void advise_on_replaced_values(struct pl_health *h)
{
    static const char *const text[] = {
        [PL_API_REPLACED_FULL] =
            "the folder `replaced` beside the backups is full, so overwritten and destroyed KV "
            "values stay only in older backups and the vaults' logs; move its oldest files "
            "elsewhere, and then take a backup into the folder of those backups",
        [PL_API_REPLACED_FAILED] =
            "the last backup has not kept all overwritten and destroyed KV values; fix the cause "
            "that the maintainer's journal or the backup's command has named, and then take a "
            "backup into the same folder"};
    for (size_t i = 0; i < h->summary.members; i++)
        if (h->vault[i]->replaced)
            advise(h, PL_HEALTH_DEGRADED, NULL, text[h->vault[i]->replaced],
                   "pleiad constellation backup FOLDER");
}

static void advise_on_leftovers(struct pl_health *h)
{
    const struct pl_inventory_summary *s = &h->summary;
    struct pl_problem p = {.status = s->stale ? PL_HEALTH_DEGRADED : PL_HEALTH_OK,
                           .kind = PL_ADVICE_TRACK};
    say(&p, "pleiad key track DISK|DESCRIPTOR",
        "%zu unaccounted %s, perhaps of a disk or an application's key%s", s->unaccounted,
        s->unaccounted == 1 ? "copy" : "copies",
        s->stale ? "; a vault has left since, so other copies may be missing" : "");
    pl_deletions_each_restored(h);
    if (s->unaccounted)
        pl_health_problem(h, NULL, p);
    for (const struct pl_health_entry *e = h->splitting; e; e = e->next)
        pl_health_note(h, e->key.name,
                       "its split has not finished, and has left active shares; unless it is still "
                       "running, repeat it on the machine that began it, which may be using the "
                       "secret if vaults were lost");
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        if (e->ended && e->has_former && !pl_kind_is_restored(e->kind, PL_BY_CEREMONY))
            advise(h, PL_HEALTH_DEGRADED, e->key.name,
                   "deleted, but its former copies are not; the source of a move may need `pleiad "
                   "key hand-over --destroy-source`",
                   "pleiad key delete --key NAME");
    }
    advise_on_backups(h);
}

static pl_err publish(const struct pl_advice **out, struct pl_health *h,
                      const struct pl_advice_group *g)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const size_t shown = g->problem.names_many ? PL_NAMES_KEPT : PL_NAMES_SHOWN;
    for (size_t i = 0; i < g->names && i < shown; i++) {
        pl_wr_str(&text, i ? ", " : "");
        pl_wr_str(&text, g->name[i]);
    }
    if (g->names > shown)
        pl_wr_str(&text, pl_health_text(h, " and %zu more", g->names - shown));
    pl_wr_str(&text, g->names ? ": " : "");
    pl_wr_bytes(&text, pl_span(g->problem.text, strlen(g->problem.text) + 1));
    PL_TRY(pl_wr_end(&text));
    const struct pl_advice advice = {.status = g->problem.status,
                                     .text = pl_health_copy(h, text.p, text.n),
                                     .command = pl_health_text(h, "%s", g->problem.command),
                                     .as = g->problem.as,
                                     .kind = g->problem.kind,
                                     .repairs = strcmp(g->problem.command, REPAIR) == 0};
    *out = pl_health_copy(h, &advice, sizeof(advice));
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    return PL_OK;
}

static void advise_on_all(struct pl_health *h)
{
    pl_health_overtaken(h);
    advise_on_vaults(h);
    advise_on_hosts(h);
    pl_health_authorities(h);
    advise_on_total_loss(h);
    advise_on_records(h);
    pl_health_aftermath(h);
    pl_repairers_read(h);
    advise_on_items(h);
    for (size_t i = 0; i < h->entries; i++)
        advise_on_name(h, h->entry[i]);
    for (size_t i = 1; i < h->entries; i++)
        advise_on_namesakes(h, h->entry[i - 1], h->entry[i]);
    advise_on_next_loss(h);
    pl_health_customers(h);
    advise_on_leftovers(h);
    advise_on_replaced_values(h);
    advise_on_roster(h);
    pl_health_unused_terms(h);
    pl_health_foreign(h);
    pl_health_limits(h);
    pl_health_mounts(h);
    pl_health_exposures(h);
    pl_health_providers(h);
    pl_health_last_versions(h);
    pl_health_deletions(h);
}

static void add_suspension(void *h, const struct pl_problem *p) { pl_health_problem(h, NULL, *p); }

pl_err pl_health_advise(struct pl_health *h)
{
    struct pl_advice_groups *a PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*a));
    const struct pl_advice **advice = (const struct pl_advice **)pl_health_alloc(
        h, PL_ADVICE_GROUPS * sizeof(struct pl_advice *));
    PL_REQUIRE(a && advice, NO_MEMORY);
    h->groups = a;
    pl_health_suspensions(h, add_suspension, h);
    if (pl_inventory_caller_is_suspended(h))
        advise(h, PL_HEALTH_UNAVAILABLE, NULL,
               "you are suspended, so the vaults do not show you what the team has", "");
    else
        advise_on_all(h);
    h->groups = NULL;
    h->summary.advice = advice;
    for (enum pl_health_status status = PL_HEALTH_UNAVAILABLE; status <= PL_HEALTH_OK; status++)
        for (const struct pl_advice_group *g = a->group; g < a->group + a->groups; g++)
            if (g->problem.status == status)
                PL_TRY(publish(&advice[h->summary.pieces++], h, g));
    h->summary.status = h->summary.pieces ? advice[0]->status : PL_HEALTH_OK;
    return PL_OK;
}
