/* The log is kept as long as the configuration says. What is older, and no start needs, is archived
 * after a snapshot: the log says so first, so that nobody else can take it. Archived files are
 * removed some days later, but a start before then may erase the secret that opens them. */
#include "vaultd.h"

#include <time.h>

enum { DAY_S = 86400, FILES_AT_ONCE = 256 };

/* An entry from a time that has not come yet says nothing: a clock was wrong. */
struct look {
    struct pl_interval at, now;
    bool found;
};

static bool first_time(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    struct look *l = ctx;
    (void)epoch;
    l->found = pl_entry_when(&l->at, entry) && l->at.earliest_s <= l->now.latest_s;
    return !l->found;
}

/* Everything below `index` happened before *out_s; INT64_MAX: nobody can tell yet. */
static pl_err until(struct vaultd *vd, struct pl_crypto *c, uint64_t index, int64_t *out_s)
{
    struct look l = {.found = false, .now = vaultd_now(vd)};
    for (uint64_t from = index, last = index; !l.found; last = from) {
        PL_TRY(pl_store_read(vd->store, c, &from, first_time, &l));
        if (from == last)
            break;
    }
    *out_s = l.found ? l.at.latest_s : INT64_MAX;
    return PL_OK;
}

/* Durable before the segment goes; not again for one that somebody put back. */
static pl_err tell(struct vaultd *vd, const struct pl_archived *what, struct pl_interval now)
{
    struct pl_vault_status s;
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pl_err e =
        s.archived.epoch >= what->epoch ? PL_OK : pl_vault_archive(vd->vault, &vd->log, what, now);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(e);
    return pl_store_wait(vd->store, pl_store_appended(vd->store));
}

/* The day in UTC as YYYYMMDD; 0 if it has no such form. */
static uint32_t date_of(int64_t s)
{
    const time_t t = s;
    struct tm day;
    if (s <= 0 || !gmtime_r(&t, &day) || day.tm_year > 9999 - 1900)
        return 0;
    return (uint32_t)((day.tm_year + 1900) * 10000 + (day.tm_mon + 1) * 100 + day.tm_mday);
}

/* Every key's history shows each ARCHIVE entry, so there is about one a day. Files that somebody
 * has put back need none. */
static int64_t archive_before(struct vaultd *vd, const struct pl_store_spare *oldest,
                              struct pl_interval now)
{
    struct pl_vault_status s;
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    const int64_t before_s = now.earliest_s - (int64_t)vd->config->log_days * DAY_S;
    const bool recent = s.archived.epoch > 0 && before_s >= s.archived.since_s &&
                        before_s - s.archived.since_s < DAY_S;
    return recent && oldest->epoch >= s.archived.epoch ? INT64_MIN : before_s;
}

/* Archives up to FILES_AT_ONCE files. *before_s is 0 at first. */
static pl_err put_away(struct vaultd *vd, struct pl_crypto *c, int64_t *before_s, bool *out_more)
{
    struct pl_store_spare spare[FILES_AT_ONCE];
    const struct pl_interval now = vaultd_now(vd);
    const size_t n = pl_store_spare(vd->store, spare, FILES_AT_ONCE);
    const struct pl_store_spare *last = NULL;
    int64_t since_s = 0;
    size_t files = 0;
    if (n > 0 && *before_s == 0)
        *before_s = archive_before(vd, spare, now);
    for (size_t i = 0; i<n && * before_s> 0; i++) {
        int64_t ended_s;
        const pl_err e = until(vd, c, spare[i].end, &ended_s);
        if (pl_err_class(e) == PL_C_CORRUPT) /* the next file is damaged: a later one tells */
            continue;
        PL_TRY(e);
        if (ended_s > *before_s)
            break;
        last = &spare[i];
        since_s = ended_s;
    }
    *out_more = last == &spare[FILES_AT_ONCE - 1];
    if (!last)
        return PL_OK;
    const int64_t days = (int64_t)vd->config->archive_days;
    PL_TRY(tell(vd, &(struct pl_archived){last->epoch + 1, last->end, since_s}, now));
    PL_TRY(pl_store_put_away(vd->store, last, days ? date_of(now.latest_s + days * DAY_S) : 0,
                             &files));
    pl_event(PL_LOG_INFO, "log-put-away", "files", pl_num(files), "entries_below",
             pl_num(last->end), NULL);
    return PL_OK;
}

static pl_err remove_expired(struct vaultd *vd)
{
    size_t files = 0;
    const pl_err e =
        pl_store_remove_archived(vd->store, date_of(vaultd_now(vd).earliest_s), &files);
    if (files > 0)
        pl_event(PL_LOG_INFO, "log-removed", "files", pl_num(files), NULL);
    return e;
}

bool vaultd_has_retention(const struct vaultd *vd) { return vd->config && vd->config->log_days; }

void vaultd_put_away(struct vaultd *vd, struct pl_crypto *c)
{
    const struct pl_interval now = vaultd_now(vd);
    int64_t before_s = 0;
    if (now.earliest_s <= 0 || now.latest_s == INT64_MAX)
        return;
    /* First, because it needs no space: a full disk takes no ARCHIVE entry. */
    pl_err e = vd->config->archive_days ? remove_expired(vd) : PL_OK;
    if (e != PL_OK)
        pl_event_error("log-removed", NULL, e);
    e = PL_OK;
    for (bool more = true; more && e == PL_OK;)
        e = put_away(vd, c, &before_s, &more);
    if (e != PL_OK)
        pl_event_error("log-put-away", NULL, e);
}
