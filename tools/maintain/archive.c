/* Keeping the audit archive, and telling administrators when a vault may leave. */
#include "platform/platform.h"
#include "private/explain.h"
#include "tools/audit/archived.h"
#include "tools/maintain/maintain.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { RESERVED_BACKUPS = 20 }; /* the archive leaves room for so many */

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

static pl_err prepare_folder(const struct maintainer *m)
{
    const char *folder = m->archive.folder;
    struct stat own, backups;
    if ((mkdir(folder, 0700) != 0 && errno != EEXIST) || stat(folder, &own) != 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", folder);
    if (m->room.is_known && m->room.backups < RESERVED_BACKUPS && stat(m->folder, &backups) == 0 &&
        backups.st_dev == own.st_dev)
        return pl_hsm_explain(PL_FAIL(DISK_FULL), "%s leaves the rest of its disk to the backups",
                              folder);
    return PL_OK;
}

/* Adds a row to `answers` once the archive has every entry from before the vault was asked for. */
static pl_err extend(struct pl_departures *answers, struct archive *a, size_t i)
{
    const struct pl_place vault = *pl_hsm_vault_at(a->hsm, i);
    const struct pl_departure *d = pl_departure_of(&a->departures, vault.vault_id);
    struct goal *goal = &a->goal[i];
    struct pl_archive_progress p;
    PL_TRY(pl_archive_extend(&p, a->hsm, &vault, a->folder));
    a->is_behind |= p.has_more;
    if (goal->asked != d->asked && !p.has_more)
        *goal = (struct goal){d->asked, p.end};
    if (goal->asked > d->done && p.next >= goal->end)
        pl_departure_of(answers, vault.vault_id)->done = goal->asked;
    return PL_OK;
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

/* A vault that fails does not hold up the others. The status reports one that is down. */
bool maintain_archive(struct maintainer *m)
{
    struct archive *a = &m->archive;
    struct pl_departures answers = {0};
    const struct pl_place *vault;
    bool is_whole = true;
    pl_err e = connect_auditor(m);
    if (e == PL_OK)
        e = prepare_folder(m);
    a->is_behind = false;
    for (size_t i = 0; e == PL_OK && (vault = pl_hsm_vault_at(a->hsm, i)); i++) {
        char detail[1024];
        const pl_err why = serves(m, vault->vault_id) ? extend(&answers, a, i) : PL_OK;
        if (why == PL_OK)
            continue;
        (void)snprintf(detail, sizeof(detail), "the log of %s%s%s", vault->endpoint,
                       *pl_hsm_detail() ? ": " : "", pl_hsm_detail());
        is_whole = maintain_outcome(m, STEP_ARCHIVE, why, detail);
    }
    if (e == PL_OK && !m->now.awaiting_restore)
        e = conclude(m, &answers);
    if (e == PL_OK && !is_whole)
        return false;
    return maintain_outcome(m, STEP_ARCHIVE, e, pl_hsm_detail());
}
