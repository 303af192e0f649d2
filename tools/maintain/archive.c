/* Keeping the audit archive, and telling administrators when a vault may leave. */
#include "platform/platform.h"
#include "private/explain.h"
#include "tools/audit/archived.h"
#include "tools/maintain/maintain.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum {
    RESERVED_BACKUPS = 20,  /* the archive leaves room for so many */
    TURN_MS = 10000,        /* of catching up, after which the other chores have their turn */
    POLL_MS = 500,          /* with --once, between looks for a new checkpoint */
    CHECKPOINT_MS = 180000, /* and how long it waits for one */
};

/* What one run knows of a vault. */
struct following {
    bool is_done;
    struct goal start; /* where its log ended when the run began */
    uint64_t next;     /* as in struct pl_archive_progress */
    int64_t moved_ms;  /* when that last grew */
    bool has_more;
};

static bool serves(const struct maintainer *m, const uint8_t *vault_id)
{
    for (size_t i = 0; i < m->now.vaults; i++)
        if (memcmp(m->now.vault[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return m->now.vault[i].starts != 0;
    return false;
}

bool maintain_archive_is_awaited(struct maintainer *m)
{
    struct archive *a = &m->archive;
    if (!a->is_current)
        a->is_current = pl_departures_read(&a->departures, m->use.hsm) == PL_OK;
    for (size_t i = 0; i < a->departures.n; i++) {
        const struct pl_departure *d = &a->departures.at[i];
        if (d->asked > d->done && serves(m, d->vault_id))
            return true;
    }
    return false;
}

/* A new handle has the newest roster. */
static pl_err connect_auditor(struct maintainer *m)
{
    struct archive *a = &m->archive;
    char key[PATH_MAX];
    if (a->serial == m->now.serial)
        return PL_OK;
    (void)snprintf(key, sizeof(key), "%s/" PL_AUDITOR_KEY_FILE, tool_home_name(m->t));
    const struct pl_app_config app = {.client_key = key, .no_tee = true};
    pl_hsm_close(a->hsm);
    a->hsm = NULL;
    memset(a->goal, 0, sizeof(a->goal));
    pl_err e = tool_key_digest(a->key_sha256, key);
    if (e == PL_OK) {
        PL_TRY(pl_hsm_open(
            &a->hsm, &PL_HSM_CONFIG(.folder = tool_home_name(m->t), .app = &app, .connections = 1,
                                    .deadline_ms = (unsigned)tool_number(m->t, "deadline", 0))));
        e = pl_archive_check_caller(a->hsm);
    }
    if (e != PL_OK)
        return pl_hsm_explain(
            e,
            "%s must be the key of a member of the group " PL_AUDITORS
            "; give `pleiad team add` a new reply from `pleiad join --role maintainer`",
            key);
    a->serial = m->now.serial;
    return PL_OK;
}

static pl_err prepare_folder(struct maintainer *m)
{
    const char *folder = m->archive.folder;
    struct stat own, backups;
    if (m->folder)
        maintain_measure_room(m);
    if ((mkdir(folder, 0700) != 0 && errno != EEXIST) || stat(folder, &own) != 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", folder);
    if (m->folder && m->room.is_known && m->room.backups < RESERVED_BACKUPS &&
        stat(m->folder, &backups) == 0 && backups.st_dev == own.st_dev)
        return pl_hsm_explain(PL_FAIL(DISK_FULL), "%s leaves the rest of its disk to the backups",
                              folder);
    return PL_OK;
}

/* Notes where the log ends unless the goal has that already, and returns whether it is reached. */
static bool reaches(struct goal *goal, const struct pl_archive_progress *p)
{
    if (!goal->end)
        goal->end = p->end;
    return p->is_complete || (goal->end && p->next >= goal->end);
}

/* Adds one file. It adds a row to `answers` once the archive has every entry from before the vault
 * was asked for. */
static pl_err extend(struct pl_departures *answers, struct maintainer *m, size_t i,
                     struct following *f)
{
    struct archive *a = &m->archive;
    const struct pl_place vault = *pl_hsm_vault_at(a->hsm, i);
    const struct pl_departure *d = pl_departure_of(&a->departures, vault.vault_id);
    struct goal *goal = &a->goal[i];
    struct pl_archive_progress p;
    if (f->moved_ms && !f->has_more) { /* it waits for a checkpoint */
        if (pl_clock_mono_ms() - f->moved_ms > CHECKPOINT_MS)
            return pl_hsm_explain(PL_FAIL(LOG_HEAD), "it has published no checkpoint for %d s",
                                  CHECKPOINT_MS / 1000);
        if (pl_archive_must_wait(a->hsm, &vault, f->next))
            return PL_OK;
    }
    PL_TRY(pl_archive_extend(&p, a->hsm, &vault, a->folder));
    if (goal->asked != d->asked)
        *goal = (struct goal){.asked = d->asked};
    if (reaches(goal, &p) && goal->asked > d->done)
        pl_departure_of(answers, vault.vault_id)->done = goal->asked;
    if (p.next > f->next || p.has_more || !f->moved_ms)
        f->moved_ms = pl_clock_mono_ms();
    f->next = p.next;
    f->has_more = p.has_more;
    f->is_done = tool_flag(m->t, "once") ? reaches(&f->start, &p) : !p.has_more;
    return PL_OK;
}

static void report_vault(struct maintainer *m, const struct pl_place *vault, pl_err why)
{
    char detail[1024];
    (void)snprintf(detail, sizeof(detail), "the log of %s%s%s", vault->endpoint,
                   *pl_hsm_detail() ? ": " : "", pl_hsm_detail());
    (void)maintain_outcome(m, STEP_ARCHIVE, why, detail);
}

/* Takes a file from each vault in turn, until none has a backlog or the time is up. With --once it
 * goes on until it has all that was logged before, and so may have to wait for a checkpoint.
 * A vault that fails does not hold up the others. The status reports one that is down. */
static pl_err follow_vaults(bool *out_whole, struct pl_departures *answers, struct maintainer *m)
{
    struct archive *a = &m->archive;
    struct following all[PL_VAULTS_MAX] = {0};
    const int64_t until_ms = pl_clock_mono_ms() + TURN_MS;
    const struct pl_place *vault;
    for (*out_whole = true;;) {
        bool is_done = true;
        a->is_behind = false;
        PL_TRY(prepare_folder(m));
        for (size_t i = 0; (vault = pl_hsm_vault_at(a->hsm, i)); i++) {
            struct following *f = &all[i];
            if (f->is_done || !serves(m, vault->vault_id))
                continue;
            const pl_err why = extend(answers, m, i, f);
            if (why != PL_OK) {
                report_vault(m, vault, why);
                *out_whole = false;
                f->is_done = true;
            }
            is_done &= f->is_done;
            a->is_behind |= !f->is_done && f->has_more;
        }
        if (is_done || (!tool_flag(m->t, "once") && pl_clock_mono_ms() > until_ms))
            return PL_OK;
        if (!a->is_behind)
            (void)poll(NULL, 0, POLL_MS);
    }
}

/* It runs hourly, and before anything is written, because it may make room on a full disk. */
static bool prune(struct maintainer *m)
{
    struct archive *a = &m->archive;
    size_t files;
    if (!a->days || !maintain_is_older(a->pruned_s, HOUR_S))
        return true;
    const pl_err e = pl_archive_prune(&files, a->hsm, a->folder, a->days);
    if (e == PL_OK)
        a->pruned_s = time(NULL);
    else
        (void)maintain_outcome(m, STEP_ARCHIVE, e, pl_hsm_detail());
    if (files)
        maintain_say(m, "archive", NULL, "removed %zu file%s whose entries had expired", files,
                     files == 1 ? "" : "s");
    return e == PL_OK;
}

static pl_err conclude(struct maintainer *m, struct pl_departures *answers)
{
    struct archive *a = &m->archive;
    if (!a->has_names || answers->n)
        PL_TRY(audit_archive_keep_names(m->t, m->use.hsm, a->folder));
    a->has_names = true;
    if (!answers->n && !pl_span_zero(PL_ARR(a->departures.archivist)))
        return PL_OK;
    memcpy(answers->archivist, a->key_sha256, sizeof(a->key_sha256));
    a->is_current = false;
    return pl_departures_merge(m->use.hsm, answers);
}

bool maintain_archive(struct maintainer *m)
{
    struct archive *a = &m->archive;
    struct pl_departures answers = {0};
    bool is_whole = true;
    a->is_behind = a->has_caught_up = false;
    pl_err e = connect_auditor(m);
    if (e == PL_OK) {
        is_whole = prune(m);
        bool has_followed;
        e = follow_vaults(&has_followed, &answers, m);
        a->has_caught_up = e == PL_OK && has_followed && !a->is_behind;
        is_whole &= has_followed;
    }
    if (e == PL_OK && !m->now.awaiting_restore)
        e = conclude(m, &answers);
    if (e == PL_OK && !is_whole)
        return false;
    return maintain_outcome(m, STEP_ARCHIVE, e, pl_hsm_detail());
}
