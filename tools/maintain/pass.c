/* What the maintainer does when. */
#include "platform/platform.h"
#include "private/aftermath.h"
#include "private/cleanup.h"
#include "private/owners.h"
#include "private/repair.h"
#include "private/requests.h"
#include "tools/approve/attend.h"
#include "tools/constellation/closing.h"
#include "tools/maintain/maintain.h"

#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>

enum {
    REST_FACTOR = 9, /* so each chore takes at most a tenth of the time */
    RETRY_MAX_MS = 15 * 60 * 1000,
    PROMPT_REPAIRS = 4, /* attempts that do not rest, since keys may be lacking copies */
    CLOCK_SKEW_S = 300,
    LINES_MAX = 50,
    REQUESTS_S = 60,
    ARCHIVE_S = 60,
    CLOSING_S = 300,
    REQUESTED_KEYS_S = 15 * 60, /* the vaults log each read */
};

bool maintain_is_older(int64_t then_s, int64_t seconds)
{
    const int64_t age_s = time(NULL) - then_s;
    return age_s >= seconds || age_s < -CLOCK_SKEW_S;
}

/* New keys wait for the next backup, so backups may take up to half of the time. Whoever changes
 * keys causes backups, so their rate is limited. */
void maintain_begin(struct maintainer *m)
{
    m->backup.pace = (struct pace){.rest_max_ms = 20000, .burst = 20, .period_ms = 120000};
    m->archive.chore.pace.rest_max_ms = 5000;
}

static int64_t rest_ms(const struct chore *c, int64_t worked_ms)
{
    const int64_t max_ms = c->pace.rest_max_ms;
    if (!max_ms || c->failures || REST_FACTOR * worked_ms < max_ms)
        return REST_FACTOR * worked_ms;
    return worked_ms > max_ms ? worked_ms : max_ms;
}

static bool take_allowance(int64_t *refilled_ms, const struct pace *p, int64_t now_ms)
{
    *refilled_ms = *refilled_ms < now_ms ? now_ms : *refilled_ms;
    if (*refilled_ms - now_ms > (p->burst - 1) * p->period_ms)
        return false;
    *refilled_ms += p->period_ms;
    return true;
}

/* Counts a run, unless there have been too many. */
static bool admit(struct pace *p, int64_t now_ms)
{
    p->is_limiting &= p->refilled_ms > now_ms;
    const bool admitted = take_allowance(&p->refilled_ms, p, now_ms) ||
                          (p->is_urgent && take_allowance(&p->reserve_refilled_ms, p, now_ms));
    p->is_limiting |= !admitted;
    return admitted;
}

/* Does the work if it is wanted or `period_s` has passed, unless it has to pause. */
static bool attend(struct maintainer *m, struct chore *c, int64_t period_s,
                   bool (*work)(struct maintainer *m))
{
    const int64_t began_ms = pl_clock_mono_ms();
    c->wanted |= period_s && maintain_is_older(c->done_s, period_s);
    if (!c->wanted || began_ms < c->rested_ms || began_ms < c->retry_ms ||
        !admit(&c->pace, began_ms))
        return false;
    m->lines = 0;
    c->wanted = !work(m);
    const int64_t ended_ms = pl_clock_mono_ms();
    const int64_t pause_ms = m->interval_ms << (c->failures < 10 ? c->failures : 10) >> 1;
    c->failures = c->wanted ? c->failures + 1 : 0;
    c->done_s = time(NULL);
    c->rested_ms = ended_ms + rest_ms(c, ended_ms - began_ms);
    c->retry_ms = c->wanted ? ended_ms + (pause_ms < RETRY_MAX_MS ? pause_ms : RETRY_MAX_MS) : 0;
    return true;
}

/* ---- Chores ---------------------------------------------------------------------------------- */

static void on_repair(void *arg, const struct pl_repair_event *event)
{
    struct maintainer *m = arg;
    if (event->news != PL_REPAIR_FINISHED && (m->t->verbose || m->lines++ < LINES_MAX))
        maintain_say(m, event->error ? "left" : "repaired", event->error, "%s: %s", event->key,
                     event->text);
}

static bool repair(struct maintainer *m)
{
    const pl_err e =
        pl_hsm_repair(m->use.hsm, &(struct pl_repair_order){.report = on_repair, .arg = m});
    if (m->lines > LINES_MAX)
        maintain_say(m, "repair", NULL, "--verbose would show %zu more lines",
                     m->lines - LINES_MAX);
    return maintain_outcome(m, STEP_REPAIR, e, pl_hsm_detail());
}

static bool take_inventory(struct maintainer *m)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    pl_err e = pl_inventory_take(&h, m->use.hsm, NULL);
    if (e == PL_OK)
        e = maintain_report_inventory(m, h);
    if (e == PL_OK) {
        const uint64_t restrictions = pl_inventory_restrictions(h);
        /* A restore would undo a restriction that waits for its backup. */
        m->backup.pace.is_urgent |= restrictions != m->restrictions;
        m->restrictions = restrictions;
        m->has_requests = pl_inventory_request(h, 0) != NULL;
    }
    for (size_t i = 0; e == PL_OK && i < pl_inventory_summary(h)->pieces; i++)
        m->repair.wanted |= pl_inventory_summary(h)->advice[i]->repairs;
    if (e == PL_OK)
        e = pl_inventory_remember_owners(h, m->use.hsm);
    return maintain_outcome(m, STEP_INVENTORY, e, pl_hsm_detail());
}

static void on_request(void *arg, const char *code, const char *text)
{
    maintain_say(arg, "request", NULL, "%s: %s", code, text);
}

static bool attend_requests(struct maintainer *m)
{
    const bool reads_keys = maintain_is_older(m->keys_read_s, REQUESTED_KEYS_S);
    m->keys_read_s = reads_keys ? time(NULL) : m->keys_read_s;
    const pl_err e = tool_attend_requests(m->t, reads_keys, on_request, m);
    return maintain_outcome(m, STEP_REQUESTS, e, pl_hsm_detail());
}

static bool end_replaced(struct maintainer *m)
{
    const pl_err e = closing_attend(m->t) < 0 ? PL_OK : PL_FAIL(CONSTELLATION_PENDING);
    return maintain_outcome(m, STEP_CLOSING, e, "what the quorum has replaced is still accepted");
}

static bool announce_requests(struct maintainer *m)
{
    const pl_err e = tool_announce_requests(m->t, m->use.hsm);
    return maintain_outcome(m, STEP_WEBHOOK, e, pl_hsm_detail());
}

static void attend_webhook(struct maintainer *m)
{
    m->webhook.wanted = tool_text(m->t, "webhook") != NULL;
    (void)attend(m, &m->webhook, 0, announce_requests);
}

/* ---- Watching the vaults --------------------------------------------------------------------- */

/* What has failed before may succeed now. */
static void start_afresh(struct maintainer *m)
{
    m->repair = (struct chore){.wanted = true};
    m->closing = (struct chore){.wanted = true};
    m->inventory = (struct chore){.wanted = true};
    m->backup = (struct chore){.wanted = m->backup.wanted, .pace = m->backup.pace};
    m->archive.chore.retry_ms = 0;
    m->archive.is_current = false;
}

/* Whether the roster has changed, or a vault has returned. */
static bool has_other_vaults(const struct pl_changes *now, const struct pl_changes *before)
{
    bool differs = now->serial != before->serial;
    for (size_t i = 0; i < now->vaults; i++)
        differs |= now->vault[i].starts && now->vault[i].starts != before->vault[i].starts;
    return differs;
}

/* An inventory reads the whole store, so writes of KV secrets wait for the hourly one. */
static void note_changes(struct maintainer *m, const struct pl_changes *before,
                         const struct pl_key_changes *keys_before)
{
    if (has_other_vaults(&m->now, before))
        start_afresh(m);
    for (size_t i = 0; i < m->now.vaults; i++) {
        if (m->now.vault[i].material > before->vault[i].material)
            m->backup.retry_ms = 0;
        if (m->keys.changed[i] == keys_before->changed[i])
            continue;
        m->inventory.wanted = true;
        m->archive.is_current = m->archive.has_names = false;
    }
}

static bool ask_vaults(struct maintainer *m)
{
    const struct pl_changes before = m->now;
    const struct pl_key_changes keys_before = m->keys;
    pl_err e = pl_hsm_key_changes(&m->now, &m->keys, m->use.hsm);
    const char *detail = pl_hsm_detail();
    if (pl_err_code(e) == PL_E_TEAM_MEMBER || (m->now.serial && !m->now.maintains)) {
        e = PL_FAIL(TEAM_ROLE);
        detail = "this folder's key is no maintainer of a team; unless the administrators already "
                 "have its reply, ask them to run `pleiad team add --role maintainer NAME=FILE` "
                 "with its identity.pem.pub";
    }
    note_changes(m, &before, &keys_before);
    if (m->now.awaiting_restore && !before.awaiting_restore)
        maintain_say(m, "waiting", NULL,
                     "nothing is repaired or backed up until the restore is confirmed");
    return (e == PL_OK || !m->failing[STEP_VAULTS]) && maintain_outcome(m, STEP_VAULTS, e, detail);
}

static bool attend_repair(struct maintainer *m)
{
    const bool repaired = attend(m, &m->repair, DAY_S, repair);
    if (m->repair.wanted && m->repair.failures > 0 && m->repair.failures < PROMPT_REPAIRS)
        m->repair.rested_ms = 0;
    return repaired;
}

/* ---- Repairs beside a backup ----------------------------------------------------------------- */

/* Of the maintainer's state, this thread changes only what belongs to the repair and the webhook.
 * The next pass therefore still finds every change, and takes its backup and inventory. */
static void *watch_vaults(void *arg)
{
    struct maintainer *m = arg;
    struct pollfd ended = {.fd = m->watch.ended, .events = POLLIN};
    for (struct pl_changes now, before = m->now; poll(&ended, 1, (int)m->interval_ms) <= 0;) {
        if (pl_hsm_changes(&now, m->use.hsm) != PL_OK || !now.maintains || now.awaiting_restore)
            continue;
        if (has_other_vaults(&now, &before))
            m->repair = (struct chore){.wanted = true};
        before = now;
        (void)attend_repair(m);
        attend_webhook(m);
    }
    return NULL;
}

/* A large backup and its upload can take an hour, and a replaced vault must not stay empty for so
 * long. If no thread can be started, the repair waits for the next pass. */
static bool back_up_and_repair(struct maintainer *m)
{
    struct watch *w = &m->watch;
    w->ended = tool_flag(m->t, "once") ? -1 : eventfd(0, EFD_CLOEXEC);
    if (w->ended >= 0 && pthread_create(&w->thread, NULL, watch_vaults, m) != 0) {
        pl_fd_cleanup(&w->ended);
        w->ended = -1;
    }
    return maintain_back_up(m);
}

/* The rest of a repair is waited for only here, so that it does not lengthen the backup's pause. */
static bool attend_backup(struct maintainer *m)
{
    struct watch *w = &m->watch;
    w->ended = -1;
    const bool backed_up = attend(m, &m->backup, 0, back_up_and_repair);
    if (w->ended >= 0) {
        PL_ASSERT(eventfd_write(w->ended, 1) == 0);
        PL_ASSERT(pthread_join(w->thread, NULL) == 0);
        pl_fd_cleanup(&w->ended);
    }
    return backed_up;
}

/* ---- One pass -------------------------------------------------------------------------------- */

/* Returns whether it has tried to change anything. */
static bool look_after(struct maintainer *m)
{
    const bool repaired = attend_repair(m);
    if (!m->folder || (repaired && !ask_vaults(m)) || m->now.awaiting_restore)
        return repaired;
    m->backup.wanted |= maintain_backup_is_due(m);
    (void)attend(m, &m->verify, HOUR_S, maintain_verify);
    const bool was_limited = m->backup.pace.is_limiting;
    const bool backed_up = attend_backup(m);
    m->backup.pace.is_urgent &= m->backup.wanted;
    if (m->backup.pace.is_limiting && !was_limited)
        maintain_say(m, "backup", NULL, "keys change so often that backups are now %d s apart",
                     (int)(m->backup.pace.period_ms / 1000));
    maintain_measure_room(m);
    return backed_up || repaired;
}

/* The archive does not rest while it has a backlog. Nor do earlier failures cause a pause then, or
 * while an administrator waits. */
static void attend_archive(struct maintainer *m)
{
    struct chore *c = &m->archive.chore;
    const bool is_awaited = maintain_archive_is_awaited(m);
    c->wanted |= is_awaited || m->archive.is_behind;
    if (is_awaited || m->archive.is_behind)
        c->retry_ms = 0;
    if (m->archive.is_behind)
        c->rested_ms = 0;
    (void)attend(m, c, ARCHIVE_S, maintain_archive);
}

void maintain_pass(struct maintainer *m)
{
    bool answers = ask_vaults(m);
    if (answers && !m->now.awaiting_restore && attend(m, &m->closing, CLOSING_S, end_replaced))
        answers = ask_vaults(m);
    const bool serves = answers && !m->now.awaiting_restore;
    if (serves)
        attend_webhook(m);
    if (serves && look_after(m))
        m->inventory = (struct chore){.wanted = true};
    if (answers && m->archive.folder)
        attend_archive(m);
    else /* no backlog can be worked off, and its size is unknown */
        m->archive.is_behind = m->archive.has_caught_up = false;
    if (m->now.maintains)
        (void)attend(m, &m->inventory, HOUR_S, take_inventory);
    if (m->now.maintains && (m->has_requests || m->requests.wanted) && !m->now.awaiting_restore)
        (void)attend(m, &m->requests, REQUESTS_S, attend_requests);
}
