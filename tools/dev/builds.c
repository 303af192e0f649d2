/* Carrying a development folder from one build of the vault program to the next.
 *
 * A vault's root is sealed for the measurement of the program that last ran it. The file `builds`
 * lists every measurement that may have sealed a vault of this folder. It is durable before a
 * program runs and before a root is sealed again, so an interruption never leaves a root whose
 * measurement is unknown. Folders older than that file have the measurement in each vault's
 * entry.json and in the profiles. */
#include "platform/platform.h"
#include "tools/dev/dev.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { HEX_DIGITS = 64, LINE_BYTES = HEX_DIGITS + 1, BUILDS_MAX = 4096, FILE_MAX = 1 << 20 };

struct pl_span tool_dev_member(struct pl_span object, const char *name)
{
    struct pl_json j;
    struct pl_span key, value;
    pl_json_init(&j, object);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        const bool wanted = pl_span_is(key, name);
        if (pl_json_raw(&j, &value) && wanted)
            return value;
    }
    return pl_span_str("null");
}

/* Finds the next run of 64 hex digits in *text, and moves *text past it. */
static bool next_measurement(char out[static LINE_BYTES], struct pl_span *text)
{
    size_t digits = 0;
    for (size_t i = 0; i < text->n; i++) {
        if (!isxdigit(text->p[i])) {
            digits = 0;
            continue;
        }
        out[digits++] = (char)tolower(text->p[i]);
        if (digits == HEX_DIGITS) {
            out[digits] = '\0';
            *text = pl_span(text->p + i + 1, text->n - i - 1);
            return true;
        }
    }
    return false;
}

/* The measurement at /outer/inner of a JSON file; false if the file or the member is missing. */
static bool measurement_in(char out[static LINE_BYTES], const char *path, const char *outer,
                           const char *inner)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (tool_read(&text, path, FILE_MAX) != PL_OK)
        return false;
    struct pl_span value = tool_dev_member(tool_dev_member(pl_wr_span(&text), outer), inner);
    return next_measurement(out, &value);
}

/* The build that last served as vault i. Only on SGX does its entry state the mrenclave. */
static bool last_build(char out[static LINE_BYTES], const struct dev *d, unsigned i)
{
    char path[PATH_MAX];
    if (d->tee[i] == PL_SIM_SGX) {
        tool_path(path, &d->h, "vault-%u/entry.json", i);
        return measurement_in(out, path, "statement", "measurement");
    }
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, &d->h, "run/vault-%u.build", i);
    struct pl_span rest =
        tool_read(&text, path, LINE_BYTES) == PL_OK ? pl_wr_span(&text) : PL_LIT("");
    return next_measurement(out, &rest);
}

bool tool_dev_is_build(const struct dev *d, unsigned i, const char *listed)
{
    uint8_t mrenclave[HEX_DIGITS / 2], expected[PL_SIM_MEASUREMENT_MAX];
    char hex[LINE_BYTES];
    if (pl_unhex(mrenclave, sizeof(mrenclave), pl_span_str(d->build[i].measurement)) != PL_OK ||
        pl_sim_main_measurement(d->c, expected, d->tee[i], mrenclave, NULL) != PL_OK)
        return false;
    pl_hex(hex, pl_span(expected, HEX_DIGITS / 2)); /* every TEE's has at least so many digits */
    return strncmp(listed, hex, HEX_DIGITS) == 0;
}

pl_err tool_dev_record_running(struct dev *d, unsigned i)
{
    char path[PATH_MAX];
    if (d->tee[i] == PL_SIM_SGX)
        return PL_OK;
    tool_path(path, &d->h, "run/vault-%u.build", i);
    return tool_dev_about(
        d, path, pl_file_write(path, pl_span_str(d->build[i].measurement), 0600, PL_FILE_REPLACE));
}

static pl_err measure(struct dev *d, struct tool_dev_build *out, const char *program,
                      enum pl_sim_tee tee)
{
    char self[PATH_MAX], log[PATH_MAX], path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    tool_path(log, &d->h, "log/measure.log");
    tool_path(path, &d->h, "run/vault.profile");
    PL_TRY(tool_dev_about(d, "pleiad", tool_program(self, "pleiad")));
    const char *argv[] = {self,   "sim",   "measure", "--tee", pl_sim_tees[tee].format,
                          "--as", "vault", "--",      program, NULL};
    pl_err e = tool_dev_run(d, argv, path, log);
    if (e == PL_OK)
        e = tool_dev_about(d, path, tool_read(&text, path, sizeof(out->profile) - 1));
    if (e == PL_OK && tee == PL_SIM_SGX &&
        !measurement_in(out->measurement, path, "measurements", "mrenclave"))
        e = tool_dev_about(d, path, PL_FAIL(JSON_MISSING));
    unlink(path);
    PL_TRY(e);
    snprintf(out->profile, sizeof(out->profile), "%s", (const char *)text.p);
    return PL_OK;
}

pl_err tool_dev_measure(struct dev *d, struct tool_dev_build *out, const char *program,
                        enum pl_sim_tee tee)
{
    PL_TRY(measure(d, out, program, PL_SIM_SGX));
    return tee == PL_SIM_SGX ? PL_OK : measure(d, out, program, tee);
}

/* ---- the list of builds ---- */

/* Adds a line unless the list has it or is full. */
static void add_build(struct pl_wr *list, const char *measurement)
{
    for (size_t at = 0; at < list->n; at += LINE_BYTES)
        if (memcmp(list->p + at, measurement, HEX_DIGITS) == 0)
            return;
    if (list->n == (size_t)BUILDS_MAX * LINE_BYTES)
        return;
    pl_wr_str(list, measurement);
    pl_wr_u8(list, '\n');
}

static void add_known_builds(struct pl_wr *list, const struct dev *d)
{
    char path[PATH_MAX], measurement[LINE_BYTES];
    for (unsigned i = 1; i <= d->n; i++) {
        if (d->dropped[i])
            continue;
        add_build(list, d->build[i].measurement);
        if (last_build(measurement, d, i))
            add_build(list, measurement);
        tool_path(path, &d->h, "vault-%u.profile", i);
        if (measurement_in(measurement, path, "measurements", "mrenclave"))
            add_build(list, measurement);
    }
    tool_path(path, &d->h, "vaults.profile");
    if (measurement_in(measurement, path, "measurements", "mrenclave"))
        add_build(list, measurement);
}

pl_err tool_dev_record_builds(struct dev *d)
{
    char path[PATH_MAX], measurement[LINE_BYTES];
    struct pl_wr before PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    tool_path(path, &d->h, "builds");
    if (tool_exists(path))
        PL_TRY(tool_dev_about(d, path, tool_read(&before, path, FILE_MAX)));
    add_known_builds(&list, d); /* first, so that a full list loses its oldest lines */
    for (struct pl_span rest = pl_wr_span(&before); next_measurement(measurement, &rest);)
        add_build(&list, measurement);
    PL_TRY(pl_wr_end(&list));
    if (pl_span_eq(pl_wr_span(&list), pl_wr_span(&before)))
        return PL_OK;
    return tool_dev_about(d, path, pl_file_write(path, pl_wr_span(&list), 0600, PL_FILE_REPLACE));
}

/* ---- moving to the current build ---- */

pl_err tool_dev_stop_outdated(struct dev *d)
{
    unsigned stopped = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        char last[LINE_BYTES];
        if (d->dropped[i] || !last_build(last, d, i) || strcmp(last, d->build[i].measurement) == 0)
            continue;
        /* A new build of Pleiad also has new machines and a new registry. */
        PL_TRY(d->build[i].chosen ? tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped)
                                  : tool_dev_stop_all(d, &stopped));
    }
    if (stopped)
        tool_note(d->t, "stopped %u process%s of another build", stopped, stopped == 1 ? "" : "es");
    return PL_OK;
}

pl_err tool_dev_reseal(struct dev *d, unsigned i)
{
    char simd[PATH_MAX], machine[PATH_MAX], authority[PATH_MAX], vault[PATH_MAX], builds[PATH_MAX],
        log[PATH_MAX], out[PATH_MAX];
    struct tool_dev_build *build = &d->build[i];
    struct pl_wr printed PL_CLEANUP(pl_wr_free) = {0};
    tool_path(machine, &d->h, "machine-%u", i);
    tool_path(authority, &d->h, "authority");
    tool_path(vault, &d->h, "vault-%u", i);
    tool_path(builds, &d->h, "builds");
    tool_path(log, &d->h, "log/machine-%u.log", i);
    tool_path(out, &d->h, "run/resealed");
    PL_TRY(tool_dev_about(d, "pleiad-simd", tool_program(simd, "pleiad-simd")));
    const char *argv[] = {simd,  "--dir",    machine, "--authority", authority,          "--reseal",
                          vault, "--builds", builds,  "--to",        build->measurement, NULL};
    pl_err e = tool_dev_run(d, argv, out, log);
    if (e == PL_OK)
        e = tool_dev_about(d, out, tool_read(&printed, out, LINE_BYTES));
    unlink(out);
    if (e != PL_OK) {
        tool_note(d->t,
                  "vault-%u is unchanged. If a build that is not listed in %s sealed it, add the "
                  "mrenclave from an anchor of that time to the file",
                  i, builds);
        return e;
    }
    struct pl_span text = pl_wr_span(&printed);
    if (next_measurement(build->resealed_from, &text))
        tool_note(d->t, "vault-%u: moved all its keys from build %.16s to build %.16s", i,
                  build->resealed_from, build->measurement);
    return PL_OK;
}
