#include "client/repair/job.h"
#include "client/inventory/lost.h"
#include "client/inventory/repairers.h"
#include "client/split.h"
#include "client/vault_list/team.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *pl_other_maker(const struct pl_health *h, const struct pl_health_entry *item)
{
    const char *maker = item ? item->key.maker : NULL;
    return maker && strcmp(maker, h->summary.member) != 0 ? maker : NULL;
}

static void report(struct job *j, enum pl_repair_news news, const char *action,
                   const struct pl_copy *at, const char *text, pl_err e)
{
    struct repair *r = j->repair;
    struct pl_repair_event *event = &j->event;
    event->news = news;
    event->action = action;
    event->vault_id = at ? at->vault_id : NULL;
    event->text = text;
    event->error = e;
    event->actions += news == PL_REPAIR_ACTION;
    event->left += news == PL_REPAIR_LEFT;
    pthread_mutex_lock(&r->lock);
    r->left += news == PL_REPAIR_FINISHED && event->left;
    if (r->order.report)
        r->order.report(r->order.arg, event);
    pthread_mutex_unlock(&r->lock);
    event->text = "";
}

void pl_job_did(struct job *j, const char *action, const char *format, ...)
{
    char text[PL_DETAIL_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    report(j, PL_REPAIR_ACTION, action, NULL, text, NULL);
}

void pl_job_leave(struct job *j, pl_err e, const char *format, ...)
{
    char text[2 * PL_HSM_PATH_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    report(j, PL_REPAIR_LEFT, "", NULL, text, e);
}

void pl_job_finish(struct job *j) { report(j, PL_REPAIR_FINISHED, "", NULL, "", NULL); }

void pl_job_on_action(void *arg, struct pl_action a)
{
    char text[2 * PL_DETAIL_SIZE];
    const bool at_vault = a.kind != PL_DO_RESHARE && a.kind != PL_DO_UPDATE_PROFILES;
    struct job *j = arg;
    const char *absent = j->custody.absent, *suspects = j->custody.rebuild_warning.text;
    pl_action_text(text, a);
    const size_t n = strlen(text);
    if (a.kind == PL_DO_RESHARE && *absent)
        snprintf(text + n, sizeof(text) - n,
                 "; the lost vaults %s could still use it together, so erase their disks", absent);
    if (a.kind == PL_DO_REBUILD && *suspects)
        snprintf(text + n, sizeof(text) - n, "; before that, %s", suspects);
    j->event.replaces_shares = a.kind == PL_DO_RESHARE && !pl_plan_has_members(&j->custody.plan);
    report(j, PL_REPAIR_ACTION, pl_action_word(a.kind), at_vault ? a.at : NULL, text, NULL);
    j->event.replaces_shares = false;
}

void pl_job_report_error(struct job *j, const char *what, const struct pl_left *left)
{
    char text[2 * PL_DETAIL_SIZE];
    const char *maker = pl_other_maker(j->repair->inventory, j->item);
    const bool denied =
        j->item && left->failed == PL_DO_RESHARE && pl_err_code(left->error) == PL_E_DENIED;
    if (denied && j->item->key.threshold && j->repair->is_member && !j->repair->is_admin)
        snprintf(text, sizeof(text), "%sask an administrator to run `pleiad repair --all`", what);
    else if (denied && maker && !j->item->key.threshold && strcmp(maker, PL_MAKER_APPLICATION) == 0)
        snprintf(text, sizeof(text), "%sits application must run `pleiad key reshare`", what);
    else if (denied && maker && !j->item->key.threshold)
        snprintf(text, sizeof(text),
                 "%sthat needs the right to read it; run `pleiad repair --all` as %s", what,
                 *maker ? maker : "a new member with the name of its writer, who has left");
    else
        snprintf(text, sizeof(text), "%s%s", what, pl_error_message(left->error, left->text));
    report(j, PL_REPAIR_LEFT, pl_action_word(left->failed), left->at, text, left->error);
}

/* The custody loop takes a successor's denial for an absence, which only the vaults' lists of
 * copies prove. A repair of all keys has them in its inventory. */
static void name_loss(struct pl_left *left, const struct job *j, const struct pl_custody *c)
{
    char hosts[PL_LOST_HOSTS_SIZE];
    struct pl_hsm *hsm = j->repair->run.hsm;
    if (left->obstacle != PL_LEFT_LOST || !c->record || !pl_lost_hosts(hosts, hsm, &c->stored.d))
        return;
    const bool lost =
        j->repair->order.key
            ? pl_err_code(pl_lost_explain_secret(left->error, hsm, pl_wr_span(&c->stored.text),
                                                 NULL)) == PL_E_RESTORE_LOST
            : j->item && !j->item->parts && pl_entry_is_proven_lost(hsm, j->item, true);
    if (lost)
        snprintf(left->text, sizeof(left->text), "it was lost with %s; a backup may have it%s",
                 hosts,
                 j->item ? pl_lost_remedy(j->repair->inventory, hsm, j->item)
                         : " for `pleiad key restore --key KEY --from BACKUPS`, and only if none "
                           "has it, `pleiad repair --key KEY --give-up` gives it up");
}

/* Whether the secret is unlinkable, and this member may not read it or may not write its record. */
static bool needs_other_resharer(struct pl_custody *c, const struct pl_left *left)
{
    bool reads = false;
    if (!c->record || !pl_descriptor_is_unlinkable(&c->stored.d))
        return false;
    PL_EACH_COPY(copy, &c->plan)
        reads |= pl_observed_allows(&pl_location_of(c, copy)->seen, "export");
    return left->obstacle == PL_LEFT_NOT_OWNER ||
           (left->failed == PL_DO_RESHARE && pl_err_code(left->error) == PL_E_DENIED && !reads);
}

/* A repair of one key has no inventory, and so does not know the maker. */
static void report_resharer(struct job *j, struct pl_custody *c, const struct pl_left *left)
{
    const struct pl_policy *policy = NULL;
    const char *maker = j->item ? j->item->key.maker : NULL;
    PL_EACH_COPY(copy, &c->plan)
        if (maker && !policy && copy->role == PL_ROLE_HOLDER)
            policy = pl_location_of(c, copy)->seen.policy;
    const char *resharer = NULL;
    if (policy) {
        const struct pl_repair_terms terms = pl_entry_repair_terms(
            j->repair->inventory, j->item, policy, pl_anchor_roster(c->run->anchor));
        resharer = pl_find_resharer(&terms);
    }
    char text[PL_DETAIL_SIZE];
    snprintf(text, sizeof(text),
             "it lacks a share, so its maker or an administrator must read and reshare it; %s%s",
             resharer ? "run `pleiad repair --all` as "
             : policy ? "none of them may read it, so " PL_NO_RESHARER_REMEDY
                      : "an administrator's `pleiad status` says who can",
             resharer ? resharer : "");
    report(j, PL_REPAIR_LEFT, pl_action_word(left->failed), left->at, text, left->error);
}

/* A vault that is silent is an obstacle in several parts of the plan. */
void pl_job_report_left(struct job *j, struct pl_custody *c)
{
    struct pl_left left[PL_PLAN_PARTS];
    char what[64];
    for (unsigned part = 0; part < PL_PLAN_PARTS; part++) {
        bool fresh = pl_custody_left(&left[part], c, part);
        name_loss(&left[part], j, c);
        for (unsigned earlier = 0; earlier < part; earlier++)
            fresh &= !left[earlier].error || strcmp(left[earlier].text, left[part].text) != 0;
        snprintf(what, sizeof(what), "cannot %s: ", pl_action_verb(left[part].failed));
        if (!fresh)
            continue;
        if (needs_other_resharer(c, &left[part]))
            report_resharer(j, c, &left[part]);
        else if (left[part].failed)
            pl_job_report_error(j, what, &left[part]);
        else
            report(j, PL_REPAIR_LEFT, "", left[part].at, left[part].text, left[part].error);
    }
}

void pl_job_report_failure(struct job *j, const char *what, pl_err e)
{
    struct pl_left failure = {.error = e};
    snprintf(failure.text, sizeof(failure.text), "%s", pl_hsm_detail());
    if (e != PL_OK)
        pl_job_report_error(j, what, &failure);
}
