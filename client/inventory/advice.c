/* What needs attention, and what to run. Items with the same problem share one piece of advice. */
#include "client/inventory/deletions.h"
#include "client/inventory/aftermath.h"
#include "client/inventory/lost.h"
#include "client/inventory/owners.h"
#include "client/inventory/requests.h"
#include "client/inventory/vendors.h"
#include "client/vault_list/team.h"
#include "platform/name.h"
#include "policy/backup.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPAIR "pleiad repair --all"

enum { GROUPS_MAX = 256, GROUPS_EXACT = 128, NAMES_SHOWN = 3, TEXT_BYTES = 16384 };

/* ---- The problem of one item ----------------------------------------------------------------- */

__attribute__((format(printf, 3, 4))) static void say(struct pl_problem *p, const char *command,
                                                      const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(p->text, sizeof(p->text), format, args);
    va_end(args);
    (void)snprintf(p->command, sizeof(p->command), "%s", command);
}

static const struct pl_copy_health *frozen_by(const struct pl_health_entry *e, const char *cause)
{
    PL_EACH_HOLDER(c, e)
        if (strcmp(c->holder.frozen_by, cause) == 0)
            return c;
    return NULL;
}

/* A copy that is not ready although its vault serves. */
static const struct pl_copy_health *find_failing(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (!c->holder.ready && c->vault->error == PL_OK && c->presence != PL_HIDDEN &&
            pl_err_code(c->holder.error) != PL_E_WITNESSES_AWAY)
            return c;
    return NULL;
}

static void say_damaged(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (e->key.outside)
        say(p, "", "%s; track its descriptor again, or run `pleiad key track --remove NAME`",
            e->key.warning);
    else if (e->key.maker)
        say(p, "",
            "%s; it is %s's, and a repair in a folder that has its descriptor restores it; "
            "otherwise `pleiad repair --give-up --key NAME` discards it",
            e->key.warning, *e->key.maker ? e->key.maker : "a former member");
    else
        say(p, "", "%s", e->key.warning);
}

/* Only its user can replace an outside descriptor, so the command runs there. */
static void say_outside(struct pl_problem *p, const struct pl_health_entry *e, const char *what)
{
    const bool is_disk = e->key.item_class == PL_ITEM_DISK;
    say(p, "pleiad repair --key DESCRIPTOR",
        "%s; it must be repaired where it is used, and then tracked again", what);
    if (!pl_kind_is_restored(e->kind, PL_BY_RESHARING))
        return;
    if (!is_disk)
        say(p, "",
            "%s; its user must reshare it, with --grant if that is an application, and it must "
            "then be tracked again",
            what);
    memset(p->command, 0, sizeof(p->command));
    struct pl_wr w = pl_wr_fixed(p->command, sizeof(p->command) - 1);
    pl_wr_str(&w, is_disk ? "pleiad luks reshare DISK --grant POLICY"
                          : "pleiad key reshare --key DESCRIPTOR");
    PL_EACH_HOLDER(c, e)
        if (c->presence <= PL_DELETED) {
            pl_wr_str(&w, " --replace ");
            pl_wr_str(&w, c->named.text);
        }
}

static bool may_await_quorum(const struct pl_health_entry *e, bool lacks_copies)
{
    return e->unfinished && e->key.maker && (!lacks_copies || pl_tally(e).deleted);
}

/* Who must reshare the item; NULL if it needs no reshare. */
static const char *needed_reader(const struct pl_health_entry *e, bool lacks_copies)
{
    return lacks_copies && pl_kind_is_restored(e->kind, PL_BY_RESHARING) ? e->key.maker : NULL;
}

/* A repair gives a team's typed key frozen copies, unless it has been frozen ever since a restore.
 * Once its descriptor names the restored vaults, it does not show whether the freeze came later. */
static void say_frozen(struct pl_problem *p, const struct pl_health_entry *e, const char *what)
{
    bool is_restored = false, may_be_restored = false;
    PL_EACH_HOLDER(c, e) {
        may_be_restored |= c->at_restored && *c->holder.frozen_by;
        is_restored |= c->at_restored && *c->holder.frozen_by && c->at_successor;
    }
    if (!e->key.maker || is_restored || pl_kind_is_restored(e->kind, PL_BY_RESHARING))
        say(p, "", "%s; it is frozen, and can get new copies only once it is unfrozen", what);
    else
        say(p, REPAIR, "%s; a repair copies it as frozen%s", what,
            may_be_restored
                ? ", but a key that was restored frozen can get new copies only once it "
                  "is unfrozen"
                : "");
}

static void say_remedy(struct pl_problem *p, const struct pl_health_entry *e, const char *what,
                       bool lacks_copies)
{
    const struct pl_tally t = pl_tally(e);
    const char *reader = needed_reader(e, lacks_copies);
    if (t.suspended && !e->unfinished)
        say_frozen(p, e, what);
    else if (t.ready + t.hidden < e->need.to_survive && !e->unfinished && !e->key.repairable)
        say(p, "", "%s; it is unavailable, and cannot be repaired until more vaults serve", what);
    else if (e->key.outside || e->key.item_class == PL_ITEM_DISK)
        say_outside(p, e, what);
    else if (reader && strcmp(reader, PL_MAKER_APPLICATION) == 0)
        say(p, "", "%s; its application must reshare it with `pleiad key reshare`", what);
    else if (reader && !*reader)
        say(p, "",
            "%s; its writer has left the team, so only a new member with the same name and groups, "
            "or an administrator who may read it, can repair it",
            what);
    else if (may_await_quorum(e, lacks_copies)) {
        say(p, REPAIR,
            "%s; if that change needs the quorum, repeat its command instead of a repair", what);
        p->kind = PL_ADVICE_REPEAT;
    } else {
        say(p, REPAIR, "%s", what);
        p->as = reader ? reader : "";
    }
}

static void say_rebuildable(struct pl_problem *p, const struct pl_health_entry *e, const char *what)
{
    bool all_serve = true;
    PL_EACH_HOLDER(c, e)
        all_serve &= !c->vault->member || c->vault->error == PL_OK;
    say(p, all_serve ? REPAIR : "", "%s; any administrator can have the vaults rebuild the rest%s",
        what, all_serve ? "" : ", once all of them serve");
}

static void say_repairable(struct pl_problem *p, const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    char what[PL_DETAIL_SIZE];
    const unsigned left = e->kind == PL_KIND_RECORD ? t.ready : t.possible;
    const struct pl_copy_health *failing = find_failing(e);
    const char *warning = e->key.warning;
    if (left < e->total)
        (void)snprintf(what, sizeof(what), "%u of %u %s left%s%s", left, e->total,
                       pl_kind_row(e->kind)->copies, *warning ? "; " : "", warning);
    else
        (void)snprintf(what, sizeof(what), "%s",
                       *warning || !failing ? warning : failing->holder.detail);
    if (pl_entry_rebuilds_any(e) && !e->unfinished)
        say_rebuildable(p, e, what);
    else
        say_remedy(p, e, what, left < e->total);
}

static const char *key_name(const struct pl_health_entry *e)
{
    return (e->kv_key ? e->kv_key : e)->key.name;
}

static void say_survivor_ahead(struct pl_problem *p, const struct pl_health_entry *e)
{
    char command[sizeof("pleiad key reshare --force --key ") + PL_NAME_MAX];
    (void)snprintf(command, sizeof(command), "pleiad key reshare --force --key %s", key_name(e));
    say(p, command,
        "a surviving vault has a newer share than the restored ones; restore a newer backup, or "
        "have the quorum give up that share and any versions that only it has");
}

static void say_lost_versions(struct pl_problem *p, const struct pl_health_entry *e)
{
    char command[sizeof("pleiad key rotate --fresh --key ") + PL_NAME_MAX];
    (void)snprintf(command, sizeof(command), "pleiad key rotate --fresh --key %s", key_name(e));
    say(p, command, "%s; without one, go on with a fresh version", e->key.warning);
}

static void say_revived(struct pl_problem *p, const struct pl_health_entry *e)
{
    char command[sizeof("pleiad key rotate --min-version 4294967295 --key ") + PL_NAME_MAX];
    (void)snprintf(command, sizeof(command), "pleiad key rotate --min-version %u --key %s",
                   (unsigned)e->wanted_min_version, e->key.name);
    say(p, command, "%s", e->key.warning);
}

/* For a change that no repair can finish, since it is in no record or needs the quorum. */
static void say_repeat(struct pl_problem *p, const char *text)
{
    say(p, "", "%s", text);
    p->kind = PL_ADVICE_REPEAT;
}

/* It has a command only if a hold and the record both show that the deletion was meant. */
static void say_deleted_in_part(struct pl_problem *p, const struct pl_health_entry *e)
{
    say_repeat(p, "it is deleted in only some of its vaults; if that was meant, repeat `pleiad key "
                  "delete`, and otherwise have the quorum run `pleiad key "
                  "restore`");
    if (pl_entry_missed_deletion(e) && e->wanted_state && strcmp(e->wanted_state, "deleted") == 0)
        (void)snprintf(p->command, sizeof(p->command), "pleiad key delete --key NAME");
}

static bool differs_in_policy(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        PL_EACH_HOLDER(other, e)
            if (c->has_policy && other->has_policy &&
                memcmp(c->policy, other->policy, sizeof(c->policy)) != 0)
                return true;
    return false;
}

/* Returns whether the copies differ by a change that has reached only some of them. */
static bool say_if_partial(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (!e->key.outside && !e->key.maker)
        return false;
    if (frozen_by(e, "request") && pl_tally(e).active)
        say_repeat(p, "a freeze or unfreeze has missed a vault; repeat that command, since a "
                      "repair cannot tell which was meant");
    else if (pl_tally(e).deleted)
        say_deleted_in_part(p, e);
    else if (differs_in_policy(e))
        say_repeat(p, "the key's policy differs between its vaults; repeat the command that "
                      "changed it, or choose its policy with `pleiad policy set`");
    return *p->text != '\0';
}

/* A repair activates a member that is still prepared, and replaces one that has lapsed. */
static bool is_missing_member(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    return e->key.threshold && e->key.maker && !e->key.outside && c->holder.absent;
}

static void say_other(struct pl_problem *p, const struct pl_health_entry *e)
{
    const struct pl_copy_health *c = find_failing(e);
    if (say_if_partial(p, e))
        return;
    if (c)
        say(p, is_missing_member(e, c) ? REPAIR : "", "in the vault at %s, %s",
            c->vault->place.endpoint,
            *c->holder.detail ? c->holder.detail : pl_error_text(c->holder.error));
    else if (e->key.verdict == PL_VERDICT_UNAVAILABLE)
        say(p, "", "unavailable until more vaults serve");
    else if (*e->key.warning)
        say(p, "", "%s", e->key.warning);
    else if (e->key.verdict == PL_VERDICT_UNKNOWN)
        say(p, "", "health unknown, because the vaults do not describe all its copies to you");
    /* The vaults have confirmed that the copies exist, and the policy hides only their details. */
    if (e->key.verdict == PL_VERDICT_UNKNOWN && e->hidden && !c && !*e->key.warning)
        p->status = PL_HEALTH_OK;
}

static void say_if_fragile(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (e->dormant)
        say(p, "",
            "restored and frozen; it can be repaired, or leave a vault, only once it is unfrozen");
    if (e->key.verdict == PL_VERDICT_OK && e->total == e->need.to_use &&
        e->kind != PL_KIND_RECORD && !e->cohort)
        say(p, "", "no copy to spare; `pleiad key %s` can add some",
            pl_kind_is_restored(e->kind, PL_BY_REPLICATION) ? "replicate" : "reshare");
}

/* Whoever froze or deleted a KV key may not know which secrets need it. */
static bool say_if_key_stopped(struct pl_problem *p, const struct pl_health_entry *key)
{
    char command[sizeof("pleiad key unfreeze --key ") + PL_NAME_MAX];
    const struct pl_tally t = pl_tally(key);
    if (key->ended ? t.deleted + t.possible < key->need.to_survive
                   : key->key.verdict != PL_VERDICT_SUSPENDED)
        return false;
    (void)snprintf(command, sizeof(command), "pleiad key %s --key %s",
                   key->ended ? "restore" : "unfreeze", key->key.name);
    p->status = key->ended ? PL_HEALTH_UNAVAILABLE : PL_HEALTH_DEGRADED;
    say(p, command, "unreadable, because the KV key is %s",
        key->ended ? "deleted; the quorum must restore it within seven days of the deletion, and "
                     "then unfreeze it"
                   : "frozen; the quorum can unfreeze it");
    return true;
}

static enum pl_health_status status_of(enum pl_item_verdict verdict)
{
    if (verdict == PL_VERDICT_LOST || verdict == PL_VERDICT_UNAVAILABLE)
        return PL_HEALTH_UNAVAILABLE;
    return verdict == PL_VERDICT_OK || verdict == PL_VERDICT_SUSPENDED ? PL_HEALTH_OK
                                                                       : PL_HEALTH_DEGRADED;
}

/* A maintainer could have forged the record, so a repair does not begin such a change. */
static bool has_unbegun_stop(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (c->held)
            return false;
    const struct pl_tally t = pl_tally(e);
    return e->key.maker && e->wanted_state && e->unfinished && t.active == t.possible && !t.deleted;
}

/* Returns whether a copy lacks a restriction. */
static bool say_if_missed(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (pl_entry_awaits_resumption(e))
        say(p, "pleiad team resume --keys",
            "a copy is up to date, but has missed a restriction that was later undone or replaced, "
            "so it serves only when the quorum says so");
    else if (pl_entry_missed_deletion(e))
        say_deleted_in_part(p, e);
    else if (pl_entry_missed_freeze(e) && e->key.maker)
        say(p, REPAIR, "a freeze has missed a vault");
    else if (pl_entry_missed_restriction(e) && !e->unfinished)
        say(p, REPAIR,
            "a restriction has missed a vault, whose copy does not serve until an administrator's "
            "repair has given it that change");
    else if (has_unbegun_stop(e) && e->copy && e->copy->at_restored)
        say_repeat(p,
                   "its record has a restriction that no vault has, which the restore may have "
                   "undone; run `pleiad key freeze`, and repeat any deletion, change of policy or "
                   "retirement of versions since the backup, or else run `pleiad key unfreeze`");
    else if (has_unbegun_stop(e))
        say_repeat(p, "its record has a freeze or deletion that no vault has made; repeat that "
                      "command if it was meant, and otherwise run `pleiad key unfreeze`");
    return *p->text != '\0';
}

static void say_degraded(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (e->undone)
        say(p, "", "%s", e->undone);
    else if (say_if_missed(p, e))
        return;
    else if (e->survivor_ahead && !pl_tally(e).suspended)
        say_survivor_ahead(p, e);
    else if (e->key.repairable || e->unfinished || e->lacks_copy)
        say_repairable(p, e);
    else if (e->lost_versions)
        say_lost_versions(p, e);
    else if (e->revived)
        say_revived(p, e);
    else
        say_other(p, e);
}

static void say_former(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (!e->reshared)
        say(p, "", "its reshare has not finished; unless that is still running, repeat it");
    else if (e->history.stage == PL_SPLIT_ABANDONED && !e->superseded)
        say(p, "",
            "the shares of an abandoned reshare can still open it; run `pleiad key freeze --key "
            "NAME`");
    else if (e->key.deletable)
        say(p, "",
            "the shares from before a reshare are frozen; once it has been opened without them, "
            "`pleiad key delete --key '*@*'` requests their deletion");
    else if (!e->superseded)
        say(p, e->replaced ? "pleiad repair --all" : "",
            "the shares from before a reshare can still open it%s",
            e->replaced ? "" : "; unless a clone needs them, run `pleiad key freeze --key NAME`");
}

bool pl_problem_of(struct pl_problem *out, const struct pl_health_entry *e)
{
    const enum pl_item_verdict verdict = e->key.verdict;
    *out = (struct pl_problem){.status = status_of(verdict), .as = ""};
    if (e->cohort && pl_cohort_problem(out, e->cohort))
        return true;
    if (e->kv_key && say_if_key_stopped(out, e->kv_key))
        return true;
    if (e->key.former)
        say_former(out, e);
    else if (out->status == PL_HEALTH_OK && e->in_progress)
        say(out, REPAIR,
            "a rotation or reshare is in progress; it needs a repair only if its command has "
            "stopped");
    else if (out->status == PL_HEALTH_OK)
        say_if_fragile(out, e);
    else if (e->damaged)
        say_damaged(out, e);
    else if (verdict == PL_VERDICT_LOST)
        pl_lost_problem(out, e);
    else if (frozen_by(e, "restore"))
        say(out, "pleiad restore BACKUPS", "frozen until the restore is confirmed");
    else if (frozen_by(e, "configuration"))
        say(out, "pleiad key unfreeze --all", "frozen by a change of the vaults' configuration");
    else
        say_degraded(out, e);
    return *out->text != '\0';
}

/* ---- Grouping -------------------------------------------------------------------------------- */

struct advisor {
    struct pl_health *report;
    size_t groups;
    struct group {
        struct pl_problem problem;
        const char *name[NAMES_SHOWN], *last;
        size_t names;
    } group[GROUPS_MAX];
};

static struct group *find_group(struct advisor *a, const struct pl_problem *p)
{
    for (struct group *g = a->group; g < a->group + a->groups; g++)
        if (g->problem.status == p->status && strcmp(g->problem.text, p->text) == 0 &&
            strcmp(g->problem.command, p->command) == 0 && strcmp(g->problem.as, p->as) == 0)
            return g;
    return NULL;
}

/* `name` may be NULL, and must live as long as the report. */
static void add(struct advisor *a, const char *name, struct pl_problem p)
{
    p.as = p.as ? p.as : "";
    struct group *g = find_group(a, &p);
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
    if (g->names < NAMES_SHOWN)
        g->name[g->names] = name;
    g->names++;
}

static void advise(struct advisor *a, enum pl_health_status status, const char *name,
                   const char *text, const char *command)
{
    struct pl_problem p = {.status = status};
    say(&p, command, "%s", text);
    add(a, name, p);
}

static void add_problem(void *advisor, const struct pl_problem *p) { add(advisor, NULL, *p); }

static void add_warning(void *advisor, const char *name, const char *text)
{
    advise(advisor, PL_HEALTH_OK, name, text, "");
}

/* ---- The constellation ----------------------------------------------------------------------- */

static bool folder_has(const struct pl_health *h, const char *file)
{
    char path[PL_HSM_PATH_SIZE];
    return pl_hsm_join(path, h->hsm->folder, file) == PL_OK && pl_file_there(path);
}

static void advise_on_vault(struct advisor *a, const struct pl_health_vault *v)
{
    struct pl_health *h = a->report;
    bool outage = h->witness_margin < 0 || !h->summary.serving;
    for (size_t i = 0; i < PL_ITEM_CLASSES; i++)
        outage |= h->summary.count[i][PL_VERDICT_UNAVAILABLE] > 0;
    struct pl_problem p = {.status = outage ? PL_HEALTH_UNAVAILABLE : PL_HEALTH_DEGRADED};
    if (!pl_generation_problem(&p, v))
        pl_outage_problem(&p, h, v, folder_has(h, "/machine-0"));
    add(a, v->place.endpoint, p);
}

static void advise_on_hosts(struct advisor *a)
{
    const struct pl_health *h = a->report;
    struct pl_problem p;
    for (enum pl_host_part part = 0; part < PL_HOST_PARTS; part++)
        for (size_t i = 0; i < h->summary.members; i++)
            if (h->vault[i]->error == PL_OK && pl_host_problem(&p, h, h->vault[i], part))
                add(a, h->vault[i]->place.endpoint, p);
}

static void advise_on_vaults(struct advisor *a)
{
    const struct pl_health *h = a->report;
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    bool pending = folder_has(h, "/constellation.next.json");
    if (!h->summary.members)
        advise(a, PL_HEALTH_UNAVAILABLE, NULL, "there are no vaults yet",
               "pleiad constellation add ADDRESS...");
    /* The silent vaults come first, since the others may only lack them as witnesses. */
    for (size_t i = 0; i < h->summary.members; i++)
        if (pl_vault_is_silent(h->vault[i]))
            advise_on_vault(a, h->vault[i]);
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_health_vault *v = h->vault[i];
        if (!pl_vault_is_silent(v) && (v->error != PL_OK || v->refusal))
            advise_on_vault(a, v);
        pending |= v->host.restarting || pl_err_code(v->error) == PL_E_PROFILE_CONFIG_ROOT;
        pending |= v->answered && roster && roster->m.has_config &&
                   memcmp(v->config_root, roster->m.config, sizeof(v->config_root)) != 0;
    }
    if (pending)
        advise(a, PL_HEALTH_DEGRADED, NULL, "a change of the vaults is unfinished",
               "pleiad constellation resume");
}

static void advise_on_records(struct advisor *a)
{
    const struct pl_records_health *r = &a->report->records;
    if (*a->report->summary.team && !*a->report->summary.member)
        advise(a, PL_HEALTH_UNAVAILABLE, NULL,
               "you are no member of the team, so the vaults do not show you what it has; an "
               "administrator can add you with `pleiad team add`",
               "");
    if (a->report->summary.awaiting_restore)
        advise(a, PL_HEALTH_UNAVAILABLE, NULL,
               "most vaults were lost, and agents wait for the restore; an administrator's `pleiad "
               "restore BACKUPS` says whose turn it is, and `pleiad constellation confirm "
               "--no-restore` goes on without a backup",
               "");
    else if (r->lost)
        advise(a, PL_HEALTH_UNAVAILABLE, NULL,
               "most of the vaults that kept the team's records have left",
               REPAIR " --accept-loss");
    else if (r->too_few)
        advise(a, PL_HEALTH_UNAVAILABLE, NULL,
               "too few vaults show the team's records, so items may be missing here", "");
    else if (r->unspread)
        advise(a, PL_HEALTH_DEGRADED, NULL, "the team's records have not followed its vaults",
               REPAIR);
    if (r->altered)
        advise(a, PL_HEALTH_DEGRADED, r->altered->place.endpoint, "a record is damaged", REPAIR);
}

static void advise_on_roster(struct advisor *a)
{
    const struct pl_roster *roster = pl_anchor_roster(a->report->hsm->anchor);
    if (!roster || !roster->m.vaults.n)
        return;
    if (!pl_roster_has_annex(roster))
        advise(
            a, PL_HEALTH_OK, NULL,
            "one administrator, or a former quorum, can get around this team's quorum; update all "
            "vaults to this release, and then upgrade the team",
            "pleiad team upgrade");
    else if (a->report->holds_unknown && a->report->summary.serving)
        advise(a, PL_HEALTH_DEGRADED, NULL,
               "the team's suspensions and retirements could not be read, so they are missing "
               "here; run this command again",
               "");
    else if (!a->report->holds.roster && a->report->summary.serving)
        advise(a, PL_HEALTH_OK, NULL,
               "nobody can be suspended, and a vault that misses a freeze serves again when it "
               "returns; update all vaults to this release, and then upgrade the team",
               "pleiad team upgrade");
    for (size_t i = 0; i < roster->m.custodians.n; i++)
        if (!roster->m.custodians.v[i].has_signature)
            advise(a, PL_HEALTH_OK,
                   pl_health_text(a->report, "%s", PL_NAME_SHOWN(roster->m.custodians.v[i].name)),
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

static void advise_on_name(struct advisor *a, const struct pl_health_entry *e)
{
    struct pl_problem p = {.status =
                               e->contest || e->forged_pin ? PL_HEALTH_DEGRADED : PL_HEALTH_OK,
                           .kind = PL_ADVICE_NAME};
    const bool has_pins = pl_roster_has_annex(pl_anchor_roster(a->report->hsm->anchor));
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
        add(a, e->key.name, p);
}

/* A folder keeps a key that exists, even if the record has another. Without a pin, nothing else
 * shows that the name was given away. */
static void advise_on_namesakes(struct advisor *a, const struct pl_health_entry *e,
                                const struct pl_health_entry *next)
{
    const struct pl_tally one = pl_tally(e), other = pl_tally(next);
    if (e->source && e->source == next->source && !e->contest && !next->contest &&
        (one.active || one.suspended) && (other.active || other.suspended))
        advise(a, PL_HEALTH_DEGRADED, e->key.name,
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
static void advise_on_total_loss(struct advisor *a)
{
    const struct pl_roster *roster = pl_anchor_roster(a->report->hsm->anchor);
    size_t healthy = 0;
    if (!roster || !roster->m.vaults.n || a->report->summary.awaiting_restore ||
        *a->report->summary.losses)
        return;
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        if (!awaits_restore(roster, roster->m.vaults.v[i].vault_id))
            return;
    for (size_t i = 0; i < PL_ITEM_CLASSES; i++)
        healthy += a->report->summary.count[i][PL_VERDICT_OK];
    advise(a, healthy ? PL_HEALTH_OK : PL_HEALTH_UNAVAILABLE, NULL,
           "all earlier vaults were lost with everything that they held; if there is a backup, the "
           "custodians restore it with `pleiad constellation recover --backup`, and an "
           "administrator then runs `pleiad constellation confirm`",
           "");
}

static void advise_on_items(struct advisor *a)
{
    const struct pl_health *h = a->report;
    struct pl_problem p;
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i]) {
            if (!pl_problem_of(&p, e))
                continue;
            const size_t n = strlen(p.text);
            (void)snprintf(p.text + n, sizeof(p.text) - n, "%s", pl_lost_remedy(h->hsm, e));
            add(a, h->entry[i]->key.name, p);
        }
}

static void advise_on_shares(struct advisor *a)
{
    struct pl_problem p;
    for (size_t i = 0; i < a->report->entries; i++)
        PL_EACH_PART(e, a->report->entry[i])
            if (pl_shares_problem(&p, a->report, e))
                add(a, a->report->entry[i]->key.name, p);
}

/* A backup counts only if every vault is in it. */
static void advise_on_backups(struct advisor *a)
{
    const struct pl_health *h = a->report;
    struct pl_problem p = {.status = PL_HEALTH_OK};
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
            add(a, h->entry[i]->key.name, p);
}

static void advise_on_leftovers(struct advisor *a)
{
    const struct pl_inventory_summary *s = &a->report->summary;
    struct pl_problem p = {.status = s->stale ? PL_HEALTH_DEGRADED : PL_HEALTH_OK,
                           .kind = PL_ADVICE_TRACK};
    say(&p, "pleiad key track DISK|DESCRIPTOR",
        "%zu unaccounted %s, perhaps of a disk or an application's key%s", s->unaccounted,
        s->unaccounted == 1 ? "copy" : "copies",
        s->stale ? "; a vault has left since, so other copies may be missing" : "");
    if (s->unaccounted)
        add(a, NULL, p);
    for (size_t i = 0; i < a->report->entries; i++) {
        const struct pl_health_entry *e = a->report->entry[i];
        if (e->ended && e->has_former && !pl_kind_is_restored(e->kind, PL_BY_CEREMONY))
            advise(a, PL_HEALTH_DEGRADED, e->key.name,
                   "deleted, but its former copies are not; the source of a move may need `pleiad "
                   "key hand-over --destroy-source`",
                   "pleiad key delete --key NAME");
    }
    advise_on_backups(a);
}

static pl_err publish(const struct pl_advice **out, struct pl_health *h, const struct group *g)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    for (size_t i = 0; i < g->names && i < NAMES_SHOWN; i++) {
        pl_wr_str(&text, i ? ", " : "");
        pl_wr_str(&text, g->name[i]);
    }
    if (g->names > NAMES_SHOWN)
        pl_wr_str(&text, pl_health_text(h, " and %zu more", g->names - NAMES_SHOWN));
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

pl_err pl_health_advise(struct pl_health *h)
{
    struct advisor *a PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*a));
    const struct pl_advice **advice =
        (const struct pl_advice **)pl_health_alloc(h, GROUPS_MAX * sizeof(struct pl_advice *));
    PL_REQUIRE(a && advice, NO_MEMORY);
    a->report = h;
    pl_health_suspensions(h, add_problem, a);
    pl_health_overtaken(h, add_warning, a);
    advise_on_vaults(a);
    advise_on_hosts(a);
    pl_health_authorities(h, add_warning, a);
    advise_on_total_loss(a);
    advise_on_records(a);
    pl_health_aftermath(h, add_problem, a);
    advise_on_items(a);
    for (size_t i = 0; i < h->entries; i++)
        advise_on_name(a, h->entry[i]);
    for (size_t i = 1; i < h->entries; i++)
        advise_on_namesakes(a, h->entry[i - 1], h->entry[i]);
    advise_on_shares(a);
    advise_on_leftovers(a);
    advise_on_roster(a);
    pl_health_foreign(h, add_warning, a);
    pl_health_limits(h, add_warning, a);
    pl_health_mounts(h, add_warning, a);
    pl_health_exposures(h, add_warning, a);
    pl_health_providers(h, add_warning, a);
    pl_health_last_versions(h, add_warning, a);
    pl_health_deletions(h, add_warning, a);
    h->summary.advice = advice;
    for (enum pl_health_status status = PL_HEALTH_UNAVAILABLE; status <= PL_HEALTH_OK; status++)
        for (const struct group *g = a->group; g < a->group + a->groups; g++)
            if (g->problem.status == status)
                PL_TRY(publish(&advice[h->summary.pieces++], h, g));
    h->summary.status = h->summary.pieces ? advice[0]->status : PL_HEALTH_OK;
    return PL_OK;
}
