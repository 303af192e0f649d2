/* Acting out an update of a team's hosts.
 *
 * `next-build` in the folder is the newest program that `dev build` made. A vault that is updated
 * runs it as program-I, until all do and it becomes program-vault. Once a folder has that file, its
 * machines no longer seal a root again for another build, just as hardware would not. */
#include "platform/platform.h"
#include "tools/constellation/constellation.h"
#include "tools/dev/dev.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROGRAM_BYTES = 512 << 20, PROFILES_BYTES = 16 * 1024 };

bool tool_dev_has_updates(const struct dev *d)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "next-build");
    return tool_exists(path);
}

bool tool_dev_is_updating(const struct dev *d)
{
    for (unsigned i = 1; i <= d->n; i++)
        if (!d->dropped[i] && d->build[i].chosen && tool_dev_has_updates(d))
            return true;
    return false;
}

static pl_err put_profiles(struct pl_wr *out, struct dev *d, const char *program)
{
    static struct tool_dev_build build;
    unsigned seen = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        if (d->dropped[i] || seen >> d->tee[i] & 1)
            continue;
        PL_TRY(tool_dev_measure(d, &build, program, d->tee[i]));
        pl_wr_str(out, seen ? "," : "[");
        pl_wr_bytes(out, pl_span(build.profile, strcspn(build.profile, "\n")));
        seen |= 1U << d->tee[i];
    }
    pl_wr_str(out, "]\n");
    return pl_wr_end(out);
}

/* Bytes behind a program change its measurement, and nothing else. */
pl_err tool_dev_build(struct dev *d, struct pl_wr *out_profiles)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROGRAM_BYTES);
    const char *given = tool_text(d->t, "program");
    char source[PATH_MAX], program[PATH_MAX], path[PATH_MAX];
    unsigned number = 1;
    if (given)
        snprintf(source, sizeof(source), "%s", given);
    else
        PL_TRY(tool_dev_about(d, "pleiad-vaultd-sim", tool_program(source, "pleiad-vaultd-sim")));
    do
        tool_path(program, &d->h, "vaultd-%u", ++number);
    while (tool_exists(program));
    PL_TRY(tool_dev_about(d, source, pl_file_read(&bytes, source, PROGRAM_BYTES)));
    pl_wr_zeros(&bytes, given ? 0 : number);
    PL_TRY(pl_wr_end(&bytes));
    PL_TRY(
        tool_dev_about(d, program, pl_file_write(program, pl_wr_span(&bytes), 0700, PL_FILE_NEW)));
    *out_profiles = pl_wr_heap(PROFILES_BYTES);
    PL_TRY(put_profiles(out_profiles, d, program));
    tool_path(path, &d->h, "next-build");
    return tool_dev_about(d, path,
                          pl_file_write(path, pl_span_str(program), 0600, PL_FILE_REPLACE));
}

static bool runs(const struct dev *d, unsigned i, struct pl_span program)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PATH_MAX);
    char path[PATH_MAX];
    tool_path(path, &d->h, "program-%u", i);
    return pl_file_read(&text, path, PATH_MAX) == PL_OK && pl_span_eq(pl_wr_span(&text), program);
}

static pl_err settle(struct dev *d, struct pl_span program)
{
    char path[PATH_MAX];
    for (unsigned i = 1; i <= d->n; i++)
        if (tool_dev_is(d, i, TOOL_DEV_MEMBER) && !runs(d, i, program))
            return PL_OK;
    tool_path(path, &d->h, "program-vault");
    PL_TRY(tool_dev_about(d, path, pl_file_write(path, program, 0600, PL_FILE_REPLACE)));
    for (unsigned i = 1; i <= d->n; i++) {
        tool_path(path, &d->h, "program-%u", i);
        if (unlink(path) != 0 && errno != ENOENT)
            return tool_dev_about(d, path, pl_file_err(errno));
    }
    return PL_OK;
}

/* This stands for a host's reboot, which nothing can refuse. */
static void await_parts(const struct dev *d)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    if (pl_team_is_folder(d->h.dir) && tool_team_open(&team, &d->h) == PL_OK)
        parts_await_and_warn(d->t, &team);
}

pl_err tool_dev_update(struct dev *d, const bool chosen[static TOOL_DEV_VAULTS_MAX + 1])
{
    struct pl_wr program PL_CLEANUP(pl_wr_free) = pl_wr_heap(PATH_MAX);
    char path[PATH_MAX];
    unsigned stopped = 0;
    tool_path(path, &d->h, "next-build");
    PL_TRY(tool_dev_about(d, path, pl_file_read(&program, path, PATH_MAX)));
    await_parts(d);
    for (unsigned i = 1; i <= d->n; i++) {
        if (!chosen[i])
            continue;
        tool_path(path, &d->h, "program-%u", i);
        PL_TRY(tool_dev_about(d, path,
                              pl_file_write(path, pl_wr_span(&program), 0600, PL_FILE_REPLACE)));
        PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    }
    PL_TRY(settle(d, pl_wr_span(&program)));
    PL_TRY(tool_dev_start_vaults(d, chosen));
    return tool_dev_hosts_write(d); /* an updated spare has a new id */
}
