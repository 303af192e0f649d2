/* Freezing, unfreezing, deleting, restoring and destroying a key. The change goes to the
 * descriptor's vaults without a survey, since the caller may not be allowed to describe the key.
 * The loop then gives it to the other copies, now or in a later repair. */
#include "client/custody/generations.h"
#include "client/custody/missed.h"
#include "client/holds/numbered.h"
#include "client/hsm/verdict.h"
#include "client/records/kinds/followers.h"
#include "client/records/kinds/kv_entry.h"
#include "client/vault_list/team.h"
#include "policy/backup/backup.h"
#include "private/admin.h"

#include <string.h>

enum { SEARCH_MS = 1000 }; /* a freeze waits no longer for a vault that should have no copy */

/* Copies that nothing records are sought only for the descriptor that has the key's own name, and
 * for a threshold key, whose members say who they are. */
static bool searches(const struct pl_state_order *o)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span text = pl_span(o->key->descriptor, o->key->descriptor_bytes);
    if (pl_descriptor_read(&d, NULL, text) != PL_OK)
        return false;
    return pl_descriptor_is_joint(&d) || (o->path && pl_store_is_named(o->path, d.m.name));
}

static pl_err open_key(struct pl_custody *c, struct pl_run *run, const struct pl_state_order *o,
                       enum pl_custody_mode mode, bool displaces)
{
    const struct pl_custody_order order = {
        .key = o->path,
        .text = pl_span(o->key->descriptor, o->key->descriptor_bytes),
        .name = o->key->name,
        .mode = mode,
        .urgent = o->change == PL_HSM_FREEZE,
        .restricts = pl_is_narrowing(o->change),
        .displaces = displaces,
        .goals = o->change == PL_HSM_UNFREEZE ? PL_GOAL_POLICY | PL_GOAL_VERSIONS : 0,
        .searches = pl_is_narrowing(o->change) && searches(o),
        .as = o->as,
        .deadline_ms = o->key->deadline_ms};
    pl_custody_close(c);
    return pl_custody_open(c, run, &order);
}

/* Whether the change counts only once the team's record has it. */
static bool must_record(const struct pl_run *run, const struct pl_state_order *o)
{
    char folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    return (o->change == PL_HSM_FREEZE || o->change == PL_HSM_DELETE) && o->path &&
           pl_run_is_administrator(run) && pl_store_locate(folder, name, o->path) &&
           pl_store_cache_has(folder, PL_CACHE_DIRECTORY, "");
}

/* A signed hold stops the replicas and members that the lease's holder goes on to make. New shares
 * have other handles, but the vaults have stopped those that inherit from the frozen ones. */
static bool stops_later_copies(const struct pl_custody *c)
{
    if (!pl_plan_has_own_handles(&c->plan))
        return pl_custody_hold_frozen(c);
    return pl_run_is_administrator(c->run) && pl_hsm_numbers_holds(c->run->hsm);
}

/* A stopped client must not delay a freeze that the vaults have taken. */
static bool back_with_hold(struct pl_custody *c, struct pl_run *run, const struct pl_state_order *o)
{
    const bool is_held = o->change == PL_HSM_FREEZE && pl_answered(o->report) &&
                         !pl_report_is_refused(o->report, o->report->vaults, run->anchor) &&
                         open_key(c, run, o, PL_CUSTODY_READING, false) == PL_OK && c->leased &&
                         stops_later_copies(c);
    pl_custody_close(c);
    return is_held;
}

/* Only a freeze does without the lease. *out_busy then says who has it. */
static pl_err open_to_change(struct pl_custody *c, struct pl_failure *out_busy, struct pl_run *run,
                             struct pl_hsm *hsm, const struct pl_state_order *o)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    const bool freezes = o->change == PL_HSM_FREEZE;
    struct pl_failure busy;
    bool displaces = false;
    pl_err e;
    pl_attempts_begin(&attempts, o->key->deadline_ms);
    do {
        pl_run_end(run);
        pl_run_begin(run, hsm);
        e = open_key(c, run, o, PL_CUSTODY_PATIENT, displaces);
        if (pl_err_code(e) != PL_E_DESCRIPTOR_BUSY)
            return e;
        pl_failure_keep(&busy, e);
        pl_custody_close(c);
        displaces = displaces || back_with_hold(c, run, o);
        e = pl_failure_restore(&busy);
    } while ((!freezes || must_record(run, o)) && pl_try_again(&attempts, hsm, &e));
    if (!freezes)
        return e;
    pl_failure_keep(out_busy, e);
    return open_key(c, run, o, PL_CUSTODY_READING, false);
}

/* A freeze goes first to the vaults that the folder knows, and waits for no lock and no disk. If
 * the team's record names other copies, it is then sent to those. They may be of another key only
 * if the freeze has found none to stop. */
static pl_err freeze_and_open(struct pl_custody *c, struct pl_failure *out_sent,
                              struct pl_failure *out_busy, struct pl_run *run, struct pl_hsm *hsm,
                              const struct pl_state_order *o)
{
    pl_failure_keep(out_sent, o->send(o->arg));
    PL_TRY(open_to_change(c, out_busy, run, hsm, o));
    const bool follows = c->moved || c->reshared || (c->replaced && out_sent->error != PL_OK);
    if (!c->plan.of_team || !follows || o->key->approvals)
        return PL_OK;
    pl_custody_close(c);
    const pl_err reloaded = o->reload(o->arg);
    pl_failure_keep(out_sent, reloaded == PL_OK ? o->send(o->arg) : reloaded);
    return open_to_change(c, out_busy, run, hsm, o);
}

/* A repair may have moved the key while this waited for its lease. Approvals name the old copies.
 */
static pl_err open_where_it_is(struct pl_custody *c, struct pl_failure *out_busy,
                               struct pl_run *run, struct pl_hsm *hsm,
                               const struct pl_state_order *o)
{
    PL_TRY(open_to_change(c, out_busy, run, hsm, o));
    if (!c->plan.of_team || !c->moved || o->key->approvals)
        return PL_OK;
    uint8_t id[16];
    memcpy(id, pl_wanted_id(&c->stored.d), sizeof(id));
    pl_custody_close(c);
    if (o->reload(o->arg) != PL_OK)
        pl_hsm_enter(); /* the key then still counts as moved */
    PL_TRY(open_to_change(c, out_busy, run, hsm, o));
    c->moved |= memcmp(id, pl_wanted_id(&c->stored.d), sizeof(id)) != 0; /* it is another key */
    return PL_OK;
}

static bool has_live_holder(const struct pl_plan *p)
{
    PL_EACH_COPY(copy, p)
        if (copy->role == PL_ROLE_HOLDER && pl_copy_is_live(copy))
            return true;
    return false;
}

static bool is_restored(const struct pl_custody *c, const struct pl_copy *copy)
{
    return copy->successor &&
           pl_roster_may_have_restored(pl_anchor_roster(c->run->anchor), copy->vault_id, true);
}

/* The wanted state of a disk has only the last change that this folder has seen. Once the folder
 * has followed the restore, the vaults have a numbered hold for whatever the backup lacked of that.
 */
static bool has_passed_on(const struct pl_custody *c)
{
    struct pl_hsm *hsm = c->run->hsm;
    char disks[PL_HSM_PATH_SIZE];
    return hsm->folder && pl_hsm_join(disks, hsm->folder, "/disks/") == PL_OK &&
           strncmp(c->path, disks, strlen(disks)) == 0 &&
           !pl_folder_must_follow(hsm->folder, c->run->anchor) && pl_hsm_numbers_holds(hsm);
}

static bool lacks_later_policy(const struct pl_custody *c, const struct pl_copy *copy)
{
    PL_EACH_COPY(other, &c->plan)
        if (pl_copy_stays(other) && pl_copy_has_other_policy(copy, other->policy))
            return true;
    return pl_copy_has_other_policy(copy, c->plan.policy) && !has_passed_on(c);
}

/* The record has only a digest of the later policy, so a person must repeat the change. */
static pl_err require_later_policy(struct pl_custody *c)
{
    bool restored = false;
    PL_EACH_COPY(copy, &c->plan)
        restored |= is_restored(c, copy);
    PL_TRY(restored ? pl_custody_survey(c) : PL_OK);
    PL_EACH_COPY(copy, &c->plan)
        if (is_restored(c, copy) && copy->state == PL_COPY_FROZEN && lacks_later_policy(c, copy))
            return pl_hsm_explain(PL_FAIL(STATE),
                                  "a restore has undone changes of its policy; first repeat all of "
                                  "them, or choose its policy with `pleiad policy set`");
    return PL_OK;
}

/* Whether this unfreeze will normally be denied, and become a request to the quorum. */
static bool is_lone_unfreeze(const struct pl_custody *c, const struct pl_state_order *o)
{
    return o->change == PL_HSM_UNFREEZE && !o->key->approvals && pl_run_is_administrator(c->run) &&
           pl_needs_cosigners(c->run->anchor);
}

/* Whether an unfreeze first gives the copies the changes that they have missed. A copy that missed
 * a deletion or a change of policy must not serve as it is. A missed freeze would void the request
 * for the unfreeze if a repair passed it on afterwards. */
static bool catches_up_first(const struct pl_custody *c, const struct pl_state_order *o)
{
    const struct pl_plan *p = &c->plan;
    return pl_is_removal(p->state) || p->changing ||
           (is_lone_unfreeze(c, o) && p->state == PL_HSM_FREEZE &&
            pl_plan_undoes_unfinished(p, o->change));
}

/* Whether the change replaces the recorded one. A freeze never ends a deletion, and vaults refuse
 * to destroy a key that is not deleted, so the loop must not do that either. */
static pl_err decide(bool *out_wanted, struct pl_custody *c, const struct pl_state_order *o)
{
    const enum pl_hsm_change change = o->change;
    const bool deleted = pl_is_removal(c->plan.state);
    *out_wanted = change != PL_HSM_FREEZE || !deleted;
    if (change == PL_HSM_UNFREEZE && catches_up_first(c, o)) {
        PL_TRY(pl_custody_survey(c));
        PL_TRY(pl_custody_settle(c));
        if (pl_plan_removal_is_due(&c->plan))
            return pl_hsm_explain(PL_FAIL(STATE), "the key is deleted; restore it first");
    }
    /* The record may not know which copies have stopped. */
    if (!c->surveyed && pl_plan_undoes_unfinished(&c->plan, change))
        PL_TRY(pl_custody_survey(c));
    if (change == PL_HSM_DESTROY && !deleted) {
        PL_TRY(pl_custody_survey(c));
        *out_wanted = !has_live_holder(&c->plan);
    }
    if (change != PL_HSM_UNFREEZE)
        return pl_is_removal(change) ? pl_generations_require_removable(c) : PL_OK;
    PL_TRY(pl_generations_require_current(c));
    return require_later_policy(c);
}

static const char *how_to_delete(const struct pl_plan *p, const struct pl_copy *former)
{
    return pl_plan_is_superseded(p, former)
               ? "; the quorum's `pleiad key delete` also requests retired shares"
               : "; the quorum removes it with `pleiad key hand-over --destroy-source`";
}

/* A quorum's destruction would otherwise end the key, and leave copies that can be unfrozen. */
static pl_err require_formers_deleted(struct pl_custody *c, const struct pl_state_order *o)
{
    bool has_former = false;
    if (o->change != PL_HSM_DESTROY || !o->key->approvals || !c->plan.of_team ||
        pl_plan_has_members(&c->plan))
        return PL_OK;
    PL_EACH_COPY(copy, &c->plan)
        has_former |= copy->role == PL_ROLE_FORMER && !copy->deleted;
    PL_TRY(has_former ? pl_custody_survey(c) : PL_OK);
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role == PL_ROLE_FORMER && !copy->gone && pl_copy_is_live(copy))
            return pl_hsm_explain(PL_FAIL(STATE), "a former copy is not deleted yet%s",
                                  how_to_delete(&c->plan, copy));
    return PL_OK;
}

static pl_err want(bool *out_wanted, struct pl_api_wanted *out_before, struct pl_custody *c,
                   const struct pl_state_order *o)
{
    const enum pl_hsm_change change = o->change;
    const bool narrows = pl_is_narrowing(change);
    PL_TRY(require_formers_deleted(c, o));
    if (narrows && (c->reshared || (c->plan.resharing && !c->stored.locked)))
        return pl_hsm_explain(PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY),
                              "the key is getting new shares, or has got them; repeat the command");
    /* The loop freezes the new holders, but would take any other change for one that has failed. */
    if (c->moved && change != PL_HSM_FREEZE)
        return pl_hsm_explain(PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY),
                              "the key has moved meanwhile; repeat the command");
    PL_TRY(narrows ? pl_custody_drop_reshare(c) : PL_OK);
    *out_before = c->wanted.m;
    PL_TRY(decide(out_wanted, c, o));
    if (*out_wanted)
        pl_plan_want_state(&c->plan, change);
    /* Without a record nothing is finished later, which is safe. */
    if (*out_wanted && pl_plan_records_first(&c->plan) && !is_lone_unfreeze(c, o) &&
        pl_custody_record(c) != PL_OK)
        c->records = false;
    return change == PL_HSM_FREEZE ? PL_OK : pl_custody_hold(c, false);
}

/* Other local failures do not keep a change from the vaults. */
static bool forbids(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_DESCRIPTOR_BUSY || code == PL_E_JOURNAL_FORM || code == PL_E_STATE ||
           pl_err_is_about(e, PL_TOPIC_RECORD) || e->for_now;
}

static void take_report(struct pl_custody *c, const struct pl_state_order *o, bool wanted)
{
    for (size_t i = 0; i < o->report->vaults; i++) {
        const struct pl_report_vault *v = &o->report->vault[i];
        PL_EACH_COPY(copy, &c->plan) {
            const struct pl_location *location = pl_location_of(c, copy);
            if (pl_span_zero(PL_ARR(location->entry)) ||
                memcmp(copy->vault_id, v->vault_id, PL_ID_BYTES) != 0)
                continue;
            if (v->why && pl_err_is_about(v->why, PL_TOPIC_NETWORK))
                pl_custody_lose(c, copy, v->why, v->detail);
            /* A successor may have got its copy while a freeze was waiting for the lease. */
            if (!copy->successor || o->change != PL_HSM_FREEZE)
                copy->failed |= 1U << o->change;
            copy->state_due &= !wanted || v->why;
        }
    }
}

/* Whether the report has settled every copy. */
static bool is_settled(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role != PL_ROLE_HOLDER || copy->state_due ||
            (c->plan.goals && (copy->policy_due || copy->versions_due)))
            return false;
    return true;
}

/* Whether it only remains to look for copies that nothing records. */
static bool only_searches(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role != PL_ROLE_UNRECORDED && (copy->role != PL_ROLE_HOLDER || copy->state_due))
            return false;
    return true;
}

/* An approval covers only the copies of one descriptor. */
static const char *remedy_for(const struct pl_plan *p, const struct pl_copy *copy)
{
    if (p->of_team && copy->state == PL_COPY_DELETED)
        return "; it is deleted, so its vault destroys it within seven days";
    return copy->retained ? how_to_delete(p, copy) : "";
}

/* The plan names only the first former copy that it has not reached, and a hold covers them all. */
static bool is_excused(const struct pl_custody *c, const struct pl_left *left)
{
    return left->obstacle == PL_LEFT_SILENT || left->obstacle == PL_LEFT_PENDING
               ? pl_custody_excuse(c, left->at, false)
               : pl_missed_is_reported(c->run->missed, left->at);
}

/* Warns once of each vault that has left with a recorded copy, which no removal can reach. */
static void warn_of_departed_vaults(struct pl_warning *out, const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_short_id id = pl_short_id_of(copy->vault_id);
        if (copy->role != PL_ROLE_UNRECORDED && copy->gone && !strstr(out->text, id.text))
            pl_warning_add(out, PL_CAVEAT_NONE,
                           "vault %s has left the constellation with a copy; erase its disk",
                           id.text);
    }
}

/* Fails if a restriction has missed a copy. It only warns of a copy that is out of reach for good,
 * or is unrecorded but not active. */
static pl_err require_reached(struct pl_warning *out, struct pl_custody *c,
                              enum pl_hsm_change change)
{
    struct pl_left left;
    PL_TRY(pl_custody_search(c, (enum pl_action_kind)change));
    if (pl_custody_left(&left, c, PL_PART_NARROWING) && !is_excused(c, &left))
        return pl_hsm_explain(
            PL_FAIL(KEYS_SOME), "a further copy in vault %s was not reached: %s%s",
            pl_short_id_of(left.at->vault_id).text, left.text, remedy_for(&c->plan, left.at));
    if (pl_is_removal(change))
        warn_of_departed_vaults(out, c);
    if (pl_plan_has_members(&c->plan) && c->plan.resharing)
        pl_warning_add(out, PL_CAVEAT_NONE,
                       "the change has also reached any members that this descriptor does not "
                       "name; `pleiad repair` updates it");
    if (pl_custody_left(&left, c, PL_PART_FORMERS) && left.obstacle == PL_LEFT_STRAY) {
        if (left.at->state == PL_COPY_ACTIVE)
            return pl_hsm_explain(PL_FAIL(KEYS_SOME), "%s", left.text);
        pl_warning_add(out, PL_CAVEAT_NONE, "%s", left.text);
    }
    return pl_custody_require_searched(out, c, (enum pl_action_kind)change);
}

static pl_err conclude(struct pl_warning *out, struct pl_custody *c, enum pl_hsm_change change)
{
    bool removed = false;
    if (pl_is_narrowing(change))
        PL_TRY(pl_generations_reach(out, c, (enum pl_action_kind)change,
                                    require_reached(out, c, change)));
    if (change == PL_HSM_DESTROY) /* or else a repair does it */
        c->forgotten = pl_custody_forget(&removed, c) == PL_OK && removed;
    pl_generation_update_tracking(out, c, change);
    return PL_OK;
}

static pl_err follow_up(struct pl_warning *out, struct pl_custody *c,
                        const struct pl_state_order *o, bool wanted,
                        const struct pl_api_wanted *before)
{
    const bool refused = pl_report_is_refused(o->report, o->report->vaults, c->run->anchor);
    const bool deletes = o->change == PL_HSM_DELETE;
    take_report(c, o, wanted);
    c->surveyed = false;
    if (o->change == PL_HSM_FREEZE && only_searches(c) && !pl_custody_binds_all(c))
        c->order.deadline_ms = SEARCH_MS;
    if (!is_settled(c))
        PL_TRY(pl_custody_survey(c));
    if (!wanted || pl_plan_state_begun(&c->plan) || (o->change == PL_HSM_FREEZE && !refused)) {
        PL_TRY(pl_custody_settle(c));
        if (deletes) /* whether or not this works, conclude() reports those copies */
            (void)!pl_custody_describe_formers(c);
        PL_TRY(pl_custody_remove_files(c, false));
        return wanted ? conclude(out, c, o->change) : PL_OK;
    }
    /* No vault has made the change, so it is withdrawn. */
    pl_plan_take_state(&c->plan, before);
    PL_TRY(pl_custody_record(c));
    return deletes ? pl_custody_describe_formers(c) : PL_OK;
}

/* An interrupted first split leaves some of its vaults without a share to delete. */
static bool has_nothing_to_delete(const struct pl_custody *c, const struct pl_copy *copy)
{
    return c->plan.state == PL_HSM_DELETE && c->plan.kind == PL_KIND_SPLIT && !c->record &&
           !c->stored.d.m.generation && pl_run_is_administrator(c->run) &&
           copy->role == PL_ROLE_HOLDER && copy->state == PL_COPY_ABSENT && !copy->pending;
}

/* The deleted source of a hand-over refuses a freeze, which must not hide where the key is now. */
static bool has_nothing_to_freeze(const struct pl_custody *c, const struct pl_copy *copy)
{
    return c->order.urgent && copy->state == PL_COPY_DELETED &&
           pl_location_of(c, copy)->seen.key.has_handed_over;
}

static bool is_settled_vault(const struct pl_custody *c, const struct pl_report_vault *v)
{
    PL_EACH_COPY(copy, &c->plan) {
        const bool is_empty = copy->role == PL_ROLE_UNRECORDED && copy->state == PL_COPY_ABSENT;
        const bool is_frozen = c->order.urgent && copy->state == PL_COPY_FROZEN && !copy->pending;
        if (memcmp(copy->vault_id, v->vault_id, PL_ID_BYTES) == 0 &&
            ((copy->successor && (is_empty || is_frozen)) || has_nothing_to_delete(c, copy) ||
             has_nothing_to_freeze(c, copy)))
            return true;
    }
    return false;
}

/* The vault that replaces a lost one has no copy before the repair, so its refusal is no failure,
 * unless it has got one since that lacks the change. Returns whether there was no other. */
static bool drop_settled_vaults(struct pl_report *report, const struct pl_custody *c)
{
    size_t kept = 0, made = 0, dropped = 0;
    for (size_t i = 0; i < report->vaults; i++) {
        made += !report->vault[i].why;
        dropped += report->vault[i].why && is_settled_vault(c, &report->vault[i]);
    }
    for (size_t i = 0; made && i < report->vaults; i++)
        if (!report->vault[i].why || !is_settled_vault(c, &report->vault[i]))
            report->vault[kept++] = report->vault[i];
    report->vaults = made ? kept : report->vaults;
    return made && dropped && made == kept;
}

/* Success must mean that every copy has been reached. A freeze also warns of the `cause`. */
static pl_err unprepared(struct pl_warning *out, const struct pl_custody *c,
                         enum pl_hsm_change change, const struct pl_failure *cause)
{
    if (change == PL_HSM_FREEZE)
        pl_warning_add(out, PL_CAVEAT_NONE, "%s", cause->detail);
    if (!c->plan.n || !pl_is_narrowing(change))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(KEYS_SOME), "further copies may not have been reached: %s",
                          *cause->detail ? cause->detail : pl_error_text(cause->error));
}

static bool is_unrecorded(const struct pl_custody *c, pl_err e)
{
    return pl_err_is_about(e, PL_TOPIC_FILES) || pl_err_code(e) == PL_E_DISK_FULL ||
           (c->plan.owner && *c->path && !c->records);
}

/* The report has lost the rows of successors without a share. */
static pl_err require_enough_shares(const struct pl_custody *c, const struct pl_state_order *o)
{
    const size_t left = o->report->vaults;
    if (pl_is_narrowing(o->change) || c->plan.kind != PL_KIND_SPLIT || !left ||
        left >= c->plan.needed)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RECOVER_FEW),
                          "the vaults have only %zu of the %u shares that this secret needs; "
                          "`pleiad status` says what can bring it back",
                          left, c->plan.needed);
}

/* Vaults deny the destruction of a copy that an earlier attempt has destroyed. */
static void report_destroyed(struct pl_report *report)
{
    for (struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++) {
        v->why = NULL;
        *v->detail = '\0';
        memcpy(v->state, "destroyed", sizeof("destroyed"));
    }
}

/* The outcome of the change, from that of sending it and that of the rest, which is `e`. With
 * `awaits_lease`, require_recorded() says why nothing was recorded. */
static pl_err sum_up(const struct pl_custody *c, const struct pl_state_order *o,
                     const struct pl_failure *sent, pl_err e, bool awaits_lease)
{
    if (sent->error == PL_OK)
        return pl_err_code(e) == PL_E_KEYS_SOME ? e : PL_OK;
    if (c->forgotten && e == PL_OK) {
        report_destroyed(o->report);
        return PL_OK;
    }
    if (drop_settled_vaults(o->report, c))
        return pl_err_code(e) == PL_E_KEYS_SOME ? e : require_enough_shares(c, o);
    const bool excused = c->plan.n && pl_custody_excuse_rows(c, o->report);
    if (is_unrecorded(c, e) && !(excused && awaits_lease))
        return pl_failure_set(sent->error, PL_ADMIN_NOT_RECORDED,
                              (struct pl_diagnosis){.caveat = PL_CAVEAT_UNRECORDED});
    if (excused)
        return pl_err_code(e) == PL_E_KEYS_SOME ? e : PL_OK;
    return pl_hsm_explain(sent->error, "%s", sent->detail);
}

/* Why the team's record lacks a change that the vaults have; PL_OK if it has it. `rest` is how the
 * work after the sending has ended. */
static pl_err check_recorded(const struct pl_custody *c, const struct pl_failure *busy,
                             const struct pl_failure *rest)
{
    if (busy->error)
        return pl_failure_restore(busy);
    if (rest->error != PL_OK && pl_err_code(rest->error) != PL_E_KEYS_SOME)
        return pl_failure_restore(rest);
    pl_failure_clear(); /* a failure that was handled is not the cause of the next one */
    PL_TRY(pl_sync_keep(c->record));
    return c->record && !c->records ? pl_hsm_explain(PL_FAIL(FILE_IO), "%s", c->path) : PL_OK;
}

/* Without a record, a repair would take a frozen key for damaged, and a restore could undo it. */
static pl_err require_recorded(const struct pl_custody *c, const struct pl_failure *busy,
                               const struct pl_failure *rest)
{
    const pl_err e = check_recorded(c, busy, rest);
    return pl_hsm_explain(e,
                          "the vaults have the change, but the team's record lacks it, so repeat "
                          "the command%s%s",
                          *pl_hsm_detail() ? "; " : "", pl_hsm_detail());
}

/* *out_unrecorded: a failure concerns only the team's record, and is not due to a lease. */
static pl_err change_once(struct pl_warning *out, bool *out_unrecorded, struct pl_hsm *hsm,
                          const struct pl_state_order *o)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const bool freezes = o->change == PL_HSM_FREEZE;
    struct pl_missed missed PL_CLEANUP(pl_missed_free) = {
        .result.subject = freezes ? PL_API_HOLD_FROZEN : PL_API_HOLD_DELETED, .report = o->report};
    struct pl_api_wanted before = {0};
    struct pl_failure sent, rest, busy = {0};
    bool wanted = false;
    *out = (struct pl_warning){0};
    pl_err e = freezes ? freeze_and_open(&c, &sent, &busy, &run, hsm, o)
                       : open_where_it_is(&c, &busy, &run, hsm, o);
    run.missed = freezes || o->change == PL_HSM_DELETE ? &missed : NULL;
    if (pl_is_removal(o->change))
        PL_TRY(pl_kv_require_unneeded(hsm, c.name, UINT32_MAX));
    if (e == PL_OK)
        e = want(&wanted, &before, &c, o);
    pl_failure_keep(&rest, e);
    if (!freezes) {
        PL_TRY(forbids(e) ? e : PL_OK);
        pl_failure_keep(&sent, o->send(o->arg));
    }
    /* A damaged descriptor or a full disk does not undo what the vaults have done. */
    if (e == PL_OK) {
        e = follow_up(out, &c, o, wanted, &before);
        pl_failure_keep(&rest, e);
        if (e != PL_OK)
            pl_warning_add(out, PL_CAVEAT_NONE, "%s", rest.detail);
    } else {
        e = unprepared(out, &c, o->change, &rest);
    }
    e = pl_missed_conclude(out, &missed, hsm,
                           sum_up(&c, o, &sent, e, busy.error && must_record(&run, o)));
    if (e != PL_OK || !must_record(&run, o))
        return e;
    *out_unrecorded = !busy.error;
    return require_recorded(&c, &busy, &rest);
}

/* A freeze does not wait for the record, so it is repeated if the vaults were restarting. Its first
 * attempt is outside the loop, whose deadline would otherwise cut the wait for a hold short. */
pl_err pl_custody_change_state(struct pl_warning *out, struct pl_hsm *hsm,
                               const struct pl_state_order *o)
{
    bool unrecorded = false;
    pl_err e = change_once(out, &unrecorded, hsm, o);
    if (e == PL_OK || !unrecorded || o->change != PL_HSM_FREEZE || o->key->approvals ||
        !pl_err_may_pass(e))
        return e;
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_attempts_begin(&attempts, o->key->deadline_ms);
    do
        e = change_once(out, &unrecorded, hsm, o);
    while (pl_try_again(&attempts, hsm, &e));
    return e;
}

/* A freeze that no holder has confirmed is still due, and has not been undone. */
static bool records_freeze(const struct pl_custody *c)
{
    return c->plan.owner && c->plan.state == PL_HSM_FREEZE && pl_plan_state_begun(&c->plan);
}

pl_err pl_custody_note_unfreeze(struct pl_hsm *hsm, const struct pl_recover_order *key,
                                const char *path)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const struct pl_state_order o = {
        .key = key, .path = path, .change = PL_HSM_UNFREEZE, .as = PL_AS_OWNER};
    pl_run_begin(&run, hsm);
    PL_TRY(open_key(&c, &run, &o, PL_CUSTODY_READING, false));
    if (!records_freeze(&c) && !c.has_own_lease)
        return PL_OK;
    /* Closing the key then ends the lease, also that of an interrupted unfreeze. */
    PL_TRY(open_key(&c, &run, &o, PL_CUSTODY_PATIENT, false));
    if (!records_freeze(&c))
        return PL_OK;
    PL_TRY(pl_custody_survey(&c));
    PL_EACH_COPY(copy, &c.plan)
        if (copy->role == PL_ROLE_HOLDER && !copy->gone && copy->state != PL_COPY_ACTIVE)
            return PL_OK;
    pl_plan_want_state(&c.plan, o.change);
    PL_EACH_COPY(copy, &c.plan)
        copy->state_due = false;
    return pl_custody_record(&c);
}
