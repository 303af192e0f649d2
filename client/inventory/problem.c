/* The problem of one item, and its remedy. */
#include "client/inventory/problem.h"
#include "client/inventory/holds.h"
#include "client/inventory/lost.h"
#include "client/inventory/owners.h"
#include "platform/name.h"
#include "private/holds.h"

#include <string.h>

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
    else if (pl_entry_is_users(e) || e->key.item_class == PL_ITEM_DISK)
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
    const size_t n = strlen(what);
    if (left < e->total && e->unlinkable && !t.deleted)
        (void)snprintf(what + n, sizeof(what) - n,
                       "; it is unlinkable, so its maker or an administrator must read and reshare "
                       "it");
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

bool pl_entry_differs_in_policy(const struct pl_health_entry *e)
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
    else if (pl_entry_differs_in_policy(e))
        say_repeat(p, "the key's policy differs between its vaults; repeat the command that "
                      "changed it, or choose its policy with `pleiad policy set`");
    return *p->text != '\0';
}

/* A repair activates a member that is still prepared, and replaces one that has lapsed. */
static bool is_missing_member(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    return e->key.threshold && e->key.maker && !pl_entry_is_users(e) && c->holder.absent;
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

/* An unlinkable secret has no hold that would show this. */
static bool has_missed_deletion(const struct pl_health_entry *e)
{
    return pl_entry_missed_deletion(e) || (e->unlinkable && e->unfinished && pl_tally(e).deleted);
}

/* Returns whether a copy lacks a restriction. */
static bool say_if_missed(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (pl_entry_awaits_resumption(e))
        say(p, "pleiad team resume --keys",
            "a copy is up to date, but has missed a restriction that was later undone or replaced, "
            "so it serves only when the quorum says so");
    else if (has_missed_deletion(e))
        say_deleted_in_part(p, e);
    else if (pl_entry_missed_freeze(e) && e->key.maker)
        say(p, REPAIR, "a freeze has missed a vault");
    else if (pl_inventory_is_frozen_by_hold(&e->key) && e->unfinished)
        say(p, REPAIR,
            "frozen; a vault has missed the freeze, but refuses every use, and an administrator's "
            "repair freezes its copy too");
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
        say_repeat(p, "its reshare has not finished; unless that is still running, repeat it");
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

static void say_abandoned(struct pl_problem *p)
{
    p->status = PL_HEALTH_OK;
    say(p, "pleiad key delete --key NAME",
        "its record says that its creation was given up; if nothing uses it, have the quorum "
        "delete it");
}

/* Adds a possible cause to the problem of a missing share that no repair rebuilds. */
static void add_unfinished_split(struct pl_problem *p, const struct pl_health_entry *e)
{
    const size_t n = strlen(p->text);
    bool lacks_share = false;
    PL_EACH_HOLDER(c, e)
        lacks_share |= c->presence == PL_ABSENT;
    if (!n || !lacks_share || e->overlaps || pl_entry_rebuilds_any(e) || frozen_by(e, "restore"))
        return;
    p->kind = PL_ADVICE_REPEAT;
    (void)snprintf(p->text + n, sizeof(p->text) - n, "; its record says that %s",
                   e->history.stage == PL_SPLIT_ABANDONED
                       ? "it is a discarded split, so if nothing uses it, have the quorum run "
                         "`pleiad key delete --key NAME`"
                       : "its split has not finished, so unless it is in use, repeat the command "
                         "that created it");
}

static void say_of_healthy(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (e->in_progress)
        say(p, REPAIR,
            "a rotation or reshare is in progress; it needs a repair only if its command has "
            "stopped");
    else
        say_if_fragile(p, e);
}

bool pl_problem_of(struct pl_problem *out, const struct pl_health_entry *e)
{
    const enum pl_item_verdict verdict = e->key.verdict;
    *out = (struct pl_problem){.status = status_of(verdict), .as = ""};
    if (e->cohort && pl_cohort_problem(out, e->cohort))
        return true;
    if (e->kv_key && say_if_key_stopped(out, e->kv_key))
        return true;
    if (e->is_abandoned_key)
        say_abandoned(out);
    else if (e->key.former)
        say_former(out, e);
    else if (out->status == PL_HEALTH_OK)
        say_of_healthy(out, e);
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
    if (!e->key.former && pl_entry_is_unfinished_split(e))
        add_unfinished_split(out, e);
    return *out->text != '\0';
}
