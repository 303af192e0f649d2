/* When the daemon archives the files of its log, and when it removes them. */
#include "daemon_world.h"

enum { DAY = 24 * HOUR, LOG_DAYS = 30, CUTOFF = EARLIEST - LOG_DAYS * DAY, FILES = 3 };

/* File i has epoch i + 1, and its entries are below index i + 1. */
static struct files {
    struct pl_interval next_entry[FILES]; /* the time of the first entry after each file */
    bool flush_fails;
    uint64_t archived;
    uint32_t keep_until, removed_on;
} files;

static size_t list_files(struct pl_store_spare *out)
{
    for (size_t i = 0; i < FILES; i++)
        out[i] = (struct pl_store_spare){i + 1, i + 1};
    return FILES;
}

static pl_err read_entry(uint64_t index, pl_store_each *each, void *ctx)
{
    CHECK_OK(pl_vault_end_generation(v, &w.log, files.next_entry[index - 1]));
    const size_t last = w.entries - 1;
    each(ctx, NULL, &(struct pl_entry){.kind = w.entry[last].kind, .body = w.entry[last].body});
    return PL_OK;
}

/* clang-format off */
STAND_IN(size_t, pl_store_spare, list_files(out),
         UNUSED struct pl_store *s, struct pl_store_spare *out, UNUSED size_t max)
STAND_IN(pl_err, pl_store_read, read_entry(*from, each, ctx), UNUSED struct pl_store *s,
         UNUSED struct pl_crypto *c, const uint64_t *from, pl_store_each *each, void *ctx)
STAND_IN(uint64_t, pl_store_appended, w.entries, UNUSED struct pl_store *s)
STAND_IN(pl_err, pl_store_wait, files.flush_fails && count == w.entries ? PL_FAIL(LOG_LOCKED) : PL_OK,
         UNUSED struct pl_store *s, uint64_t count)
STAND_IN(pl_err, pl_store_put_away, (files.archived = last->epoch, files.keep_until = date, PL_OK),
         UNUSED struct pl_store *s, const struct pl_store_spare *last, uint32_t date, UNUSED size_t *n)
STAND_IN(pl_err, pl_store_remove_archived, (files.removed_on = today, PL_OK),
         UNUSED struct pl_store *s, uint32_t today, UNUSED size_t *n)
/* clang-format on */

/* It is 08:00 on 15 January 2027, and the second file has just become old enough. */
static void keep_three_files(void)
{
    start_daemon();
    config.log_days = LOG_DAYS;
    config.archive_days = 10;
    files = (struct files){.next_entry = {{1, 2}, {3, CUTOFF}, {3, CUTOFF + 1}}};
}

static void has_archived(uint64_t epochs, int64_t since_s)
{
    const struct pl_archived what = {epochs + 1, epochs + 1, since_s};
    CHECK_OK(pl_vault_archive(v, &w.log, &what, env.now));
}

static bool archives(void)
{
    vaultd_put_away(&vd, w.c);
    return files.archived > 0;
}

TEST(only_files_that_are_surely_old_are_archived_after_the_log_says_so)
{
    struct pl_vault_status status;
    answers_of(keep_three_files, archives);
    YES(UNCHANGED);
    pl_vault_status(v, &status);
    CHECK(files.archived == 2 && status.archived.epoch == 3 && status.archived.index == 2 &&
          status.archived.since_s == CUTOFF);
    NO(files.next_entry[0].latest_s = CUTOFF + 1);
    NO(files.next_entry[0] = (struct pl_interval){LATEST + 1, LATEST + 1});
    NO(files.flush_fails = true);
    NO(has_archived(0, CUTOFF - DAY + 1));
    YES(has_archived(0, CUTOFF - DAY));
    YES(has_archived(0, CUTOFF + 1));
    YES(has_archived(1, CUTOFF));
}

TEST(archived_files_stay_for_the_configured_days)
{
    answers_of(keep_three_files, archives);
    YES(UNCHANGED);
    CHECK(files.keep_until == 20270125 && files.removed_on == 20270115);
    YES(env.now.latest_s += DAY);
    CHECK(files.keep_until == 20270126 && files.removed_on == 20270115);
    YES(config.archive_days = 0);
    CHECK(files.keep_until == 0 && files.removed_on == 0);
    NO(env.now.latest_s = INT64_MAX);
    CHECK(files.removed_on == 0);
}
