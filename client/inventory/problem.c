/* The problem of one item, and its remedy. */
#include "client/inventory/problem.h"
#include "client/inventory/customers.h"
#include "client/inventory/holds.h"
#include "client/inventory/lost.h"
#include "client/inventory/owners.h"
#include "platform/name.h"
#include "private/customers.h"
#include "private/holds.h"

#include <string.h>

static bool is_frozen_by(const struct pl_health_entry *e, enum pl_freeze_cause cause)
{
    PL_EACH_COPY(c, &e->plan)
        if (c->frozen_by == cause)
            return true;
    return false;
}

/* A copy that is not ready although its vault serves. */
static const struct pl_copy_health *find_failing(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (!c->holder.ready && c->vault->error == PL_OK && !pl_holder_is_hidden(c) &&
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
            "%s; it is %s's, and a repair in a folder that has its descriptor restores it, as does "
            "`pleiad key restore --key NAME --from BACKUPS`; "
            "otherwise `pleiad repair --give-up --key NAME` discards it",
            e->key.warning, *e->key.maker ? e->key.maker : "a former member");
    else
        say(p, "", "%s", e->key.warning);
}

/* Only its user can replace an outside descriptor, so the command runs there. */
static void leave_to_user(struct pl_problem *p, const struct pl_health_entry *e)
{
    const bool is_disk = e->key.item_class == PL_ITEM_DISK, is_split = e->kind == PL_KIND_SPLIT;
    *p->command = '\0';
    APPEND(p, is_split && !is_disk
                  ? "; its user must reshare it, with --grant if that is an application"
                  : "; it must be repaired where it is used");
    if (!e->key.maker || !is_split) /* otherwise the reshare writes the team's record */
        APPEND(p, ", and then tracked again");
    if (!is_split) {
        APPEND_COMMAND(p, "pleiad repair --key DESCRIPTOR");
        return;
    }
    APPEND_COMMAND(p, is_disk ? "pleiad luks reshare DISK --anchor ANCHOR --grant POLICY"
                              : "pleiad key reshare --key DESCRIPTOR");
    PL_EACH_HOLDER(c, e)
        if (pl_holder_is_absent(c) || c->is->state == PL_COPY_DELETED)
            APPEND_COMMAND(p, " --replace %s", pl_short_id_of(c->is->vault_id).text);
}

static unsigned copies_left(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    return e->kind == PL_KIND_RECORD ? t.ready : t.possible;
}

/* Says what is missing or unfinished, without a remedy. */
static void say_lack(struct pl_problem *p, const struct pl_health_entry *e)
{
    const struct pl_copy_health *failing = find_failing(e);
    const char *warning = e->key.warning;
    if (copies_left(e) < e->total)
        say(p, "", "%u of %u %s left%s%s", copies_left(e), e->total, pl_kind_row(e->kind)->copies,
            *warning ? "; " : "", warning);
    else
        say(p, "", "%s", *warning || !failing ? warning : failing->holder.detail);
    if (e->unlinkable && copies_left(e) < e->total)
        APPEND(p, "; it is unlinkable, so its maker or an administrator must read and reshare it");
}

/* Only somebody who may read a secret can reshare it. */
static void name_resharer(struct pl_problem *p, const char *maker)
{
    p->as = maker;
    if (*maker && strcmp(maker, PL_MAKER_APPLICATION) != 0)
        return;
    p->as = "";
    *p->command = '\0';
    APPEND(p, *maker ? "; its application must reshare it with `pleiad key reshare`"
                     : "; its writer has left the team, so only a new member with the same name "
                       "and groups, or an administrator who may read it, can repair it");
}

/* The vaults copy no key that has been frozen ever since a restore. Once its descriptor names the
 * restored vaults, it does not show whether the freeze came later. */
static void add_frozen_copy(struct pl_problem *p, const struct pl_health_entry *e)
{
    bool is_restored = false, may_be_restored = false;
    PL_EACH_HOLDER(c, e) {
        may_be_restored |= c->at_restored && c->is->frozen_by;
        is_restored |= c->at_restored && c->is->frozen_by && c->is->successor;
    }
    if (is_restored)
        *p->command = '\0';
    APPEND(p, is_restored ? "; it is frozen, and can get new copies only once it is unfrozen"
                          : "; a repair copies it as frozen");
    if (may_be_restored && !is_restored)
        APPEND(p,
               ", but a key that was restored frozen can get new copies only once it is unfrozen");
}

/* Says who can make the repair, and where. */
static void add_repairer(struct pl_problem *p, const struct pl_health_entry *e)
{
    const enum pl_action_kind action = e->forecast.action;
    const bool lacks_copies = copies_left(e) < e->total;
    const bool reshares = action == PL_DO_RESHARE && e->kind == PL_KIND_SPLIT && lacks_copies;
    if (action == PL_DO_REBUILD) {
        APPEND(p, "; any administrator can have the vaults rebuild the rest");
    } else if (pl_entry_is_users(e) || e->key.item_class == PL_ITEM_DISK) {
        leave_to_user(p, e);
    } else if (reshares && e->key.maker) {
        name_resharer(p, e->key.maker);
    } else if (e->unfinished && e->key.maker && (!lacks_copies || pl_tally(e).deleted)) {
        APPEND(p, "; if that change needs the quorum, repeat its command instead of a repair");
        p->kind = PL_ADVICE_REPEAT;
    } else if (!e->unfinished && pl_tally(e).suspended) {
        add_frozen_copy(p, e);
    }
}

/* The plan has an action, so the remedy is a repair. */
static void say_repair(struct pl_problem *p, const struct pl_health_entry *e)
{
    say_lack(p, e);
    APPEND_COMMAND(p, REPAIR);
    add_repairer(p, e);
    if (e->forecast.obstacle)
        APPEND(p, "; a repair does only a part of that, because %s", e->forecast.explanation);
}

static void say_failing(struct pl_problem *p, const struct pl_copy_health *c)
{
    say(p, "", "in the vault at %s, %s", c->vault->place.endpoint,
        *c->holder.detail ? c->holder.detail : pl_error_text(c->holder.error));
}

static const char *key_name(const struct pl_health_entry *e)
{
    return (e->kv_key ? e->kv_key : e)->key.name;
}

/* The plan has no action, so the remedy is that of its obstacle. */
static void say_obstacle(struct pl_problem *p, const struct pl_health_entry *e)
{
    const enum pl_obstacle obstacle = e->forecast.obstacle;
    if (pl_is_disagreement(obstacle) || obstacle == PL_LEFT_UNREVIEWED || obstacle == PL_LEFT_AHEAD)
        p->kind = PL_ADVICE_REPEAT;
    if (obstacle == PL_LEFT_MISSING && !e->lacks_copy && find_failing(e))
        say_failing(p, find_failing(e));
    else
        say_lack(p, e);
    APPEND(p, "%s%s", *p->text ? "; no repair helps, because " : "", e->forecast.explanation);
    if (obstacle == PL_LEFT_QUORUM)
        APPEND_COMMAND(p, "pleiad key reshare --key %s", key_name(e));
}

/* For a change that no repair can finish, since it is in no record or needs the quorum. */
static void say_repeat(struct pl_problem *p, const char *text)
{
    say(p, "", "%s", text);
    p->kind = PL_ADVICE_REPEAT;
}

static void say_other(struct pl_problem *p, const struct pl_health_entry *e)
{
    const struct pl_copy_health *c = find_failing(e);
    if (e->lacks_copy)
        say_lack(p, e);
    else if (c)
        say_failing(p, c);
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

/* The key of one agent is usually frozen because that agent was stolen, so this has no command. */
static void say_agents_key_frozen(struct pl_problem *p, const struct pl_health_entry *e)
{
    const bool is_former = e->kv_owner == PL_KV_OF_FORMER_AGENT;
    p->status = is_former ? PL_HEALTH_OK : PL_HEALTH_DEGRADED;
    say(p, "", "unreadable, because the KV key %s is frozen%s", e->kv_key->key.name,
        is_former ? ", and its agent has left or lost its policy; it is kept for a new agent of "
                    "that name"
                  : "; if its agent was stolen, have the quorum replace that agent's key, or "
                    "remove the agent and its policies, before it ends the freeze");
}

/* Whoever froze or deleted a KV key may not know which secrets need it. */
static bool say_if_key_stopped(struct pl_problem *p, const struct pl_health_entry *e)
{
    const struct pl_health_entry *key = e->kv_key;
    const struct pl_tally t = pl_tally(key);
    if (key->ended ? t.deleted + t.possible < key->need.to_survive
                   : key->key.verdict != PL_VERDICT_SUSPENDED)
        return false;
    if (e->kv_owner != PL_KV_OF_OTHERS) {
        say_agents_key_frozen(p, e);
        return true;
    }
    p->status = key->ended ? PL_HEALTH_UNAVAILABLE : PL_HEALTH_DEGRADED;
    say(p, "", "unreadable, because the KV key is %s",
        key->ended ? "deleted; the quorum must restore it within seven days of the deletion, and "
                     "then unfreeze it"
                   : "frozen; the quorum can unfreeze it");
    APPEND_COMMAND(p, "pleiad key %s --key %s", key->ended ? "restore" : "unfreeze", key->key.name);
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
    const struct pl_tally t = pl_tally(e);
    return e->key.maker && pl_is_narrowing(e->plan.state) && e->unfinished && !e->forecast.action &&
           t.active == t.possible && !t.deleted && !pl_entry_is_held(e);
}

/* An unlinkable secret has no hold that would show a deletion that has missed a vault. */
static bool has_missed_deletion(const struct pl_health_entry *e)
{
    return pl_entry_missed_deletion(e) || (e->unlinkable && e->unfinished && pl_tally(e).deleted);
}

/* Returns whether the entry has a problem of which the plan knows nothing, or whose remedy needs
 * the quorum. These are the only problems that come before the forecast. */
static bool say_if_beyond_plan(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (is_frozen_by(e, PL_FROZEN_BY_RESTORE)) {
        say(p, "pleiad restore BACKUPS", "frozen until the restore is confirmed");
    } else if (is_frozen_by(e, PL_FROZEN_BY_CONFIGURATION)) {
        say(p, "pleiad key unfreeze --all", "frozen by a change of the vaults' configuration");
    } else if (e->undone) {
        say(p, "", "%s", e->undone);
    } else if (pl_entry_awaits_resumption(e)) {
        say(p, "pleiad team resume --keys",
            "a copy is up to date, but has missed a restriction that was later undone or replaced, "
            "so it serves only when the quorum says so");
    } else if (has_missed_deletion(e)) {
        /* It has a command only if a hold and the record both show that the deletion was meant. */
        const bool is_meant = pl_entry_missed_deletion(e) && e->plan.state == PL_HSM_DELETE;
        say(p, is_meant ? "pleiad key delete --key NAME" : "", PL_DELETED_IN_PART);
        p->kind = PL_ADVICE_REPEAT;
    } else if (has_unbegun_stop(e) && e->copy->at_restored) {
        say_repeat(p,
                   "its record has a restriction that no vault has, which the restore may have "
                   "undone; run `pleiad key freeze`, and repeat any deletion, change of policy or "
                   "retirement of versions since the backup, or else run `pleiad key unfreeze`");
    } else if (has_unbegun_stop(e)) {
        say_repeat(p, "its record has a freeze or deletion that no vault has made; repeat that "
                      "command if it was meant, and otherwise run `pleiad key unfreeze`");
    } else if (e->survivor_ahead && !pl_tally(e).suspended) {
        say(p, "",
            "a surviving vault has a newer share than the restored ones; restore a newer backup, "
            "and only if there is none, have the quorum give up that share and any versions that "
            "only it has with `pleiad key reshare --force --key %s`",
            key_name(e));
    }
    return *p->text != '\0';
}

static const char *tell_missed_restriction(const struct pl_health_entry *e)
{
    if (pl_entry_missed_freeze(e) && e->key.maker)
        return "a freeze has missed a vault";
    if (pl_inventory_is_frozen_by_hold(&e->key) && e->unfinished)
        return "frozen; a vault has missed the freeze, but refuses every use, and an "
               "administrator's repair freezes its copy too";
    if (pl_entry_is_held(e))
        return "a restriction has missed a vault, whose copy does not serve until an "
               "administrator's repair has given it that change";
    return "a restriction has missed a vault";
}

static void say_degraded(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (say_if_beyond_plan(p, e))
        return;
    if (pl_entry_missed_restriction(e)) {
        say(p, REPAIR, "%s", tell_missed_restriction(e));
    } else if (e->key.repairable) {
        say_repair(p, e);
    } else if (e->lost_versions) {
        say(p, "", "%s; without one, go on with a fresh version", e->key.warning);
        APPEND_COMMAND(p, "pleiad key rotate --fresh --key %s", key_name(e));
    } else if (e->revived) {
        say(p, "", "%s", e->key.warning);
        APPEND_COMMAND(p, "pleiad key rotate --min-version %u --key %s",
                       (unsigned)e->plan.min_version, e->key.name);
    } else if (e->forecast.obstacle) {
        say_obstacle(p, e);
    } else if (e->unfinished) { /* no vault has made the change, and a repair begins none */
        say_repeat(p, e->key.warning);
        APPEND(p, "; repeat its command, since no repair can finish it");
    } else {
        say_other(p, e);
    }
}

static void say_former(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (!e->reshared)
        say_repeat(p, "its reshare has not finished; unless that is still running, repeat it");
    else if (e->history.stage == PL_SPLIT_ABANDONED && !e->superseded)
        say(p, "",
            "the shares of an abandoned reshare can still open it; run `pleiad key freeze --key "
            "NAME`");
    else if (pl_entry_awaits_deletion(e))
        say(p, REPAIR, "the shares from before a reshare are frozen, and a repair deletes them");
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
    bool lacks_share = false;
    PL_EACH_HOLDER(c, e)
        lacks_share |= pl_holder_is_absent(c);
    if (!*p->text || !lacks_share || e->overlaps || pl_entry_rebuilds_any(e) ||
        is_frozen_by(e, PL_FROZEN_BY_RESTORE))
        return;
    p->kind = PL_ADVICE_REPEAT;
    APPEND(p, "; its record says that %s",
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

/* Only its user can act on a tracked item's former copies, and a KV key has advice of its own. */
bool pl_chore_of(struct pl_problem *out, const struct pl_health_entry *e)
{
    *out = (struct pl_problem){.status = PL_HEALTH_OK};
    if (pl_inventory_is_customers(&e->key))
        return false;
    if (e->forecast.first_step && !e->key.repairable && !e->changing && !e->fresh &&
        !e->key.outside && !e->kv_key)
        say(out, REPAIR, "a repair has yet to %s", e->forecast.first_step);
    else if (e->has_open_former && !e->forecast.first_step && !e->changing)
        say(out, "",
            "the shares from before a reshare can still open it; an administrator's `pleiad repair "
            "--all` stops them, or says how the quorum deletes them");
    return *out->text != '\0';
}

bool pl_problem_of(struct pl_problem *out, const struct pl_health_entry *e)
{
    const enum pl_item_verdict verdict = e->key.verdict;
    *out = (struct pl_problem){.status = status_of(verdict), .as = ""};
    if (e->cohort && pl_cohort_problem(out, e->cohort))
        return true;
    if (pl_customer_problem(out, e))
        return true;
    if (e->kv_key && say_if_key_stopped(out, e))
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
    else
        say_degraded(out, e);
    if (!e->key.former && pl_entry_is_unfinished_split(e))
        add_unfinished_split(out, e);
    if (*out->text && pl_inventory_is_customers(&e->key))
        pl_customer_must_act(out);
    return *out->text != '\0';
}
