#include "tools/team/restore.h"
#include "platform/failure.h"
#include "policy/team/roster.h"
#include "private/cleanup.h"
#include "private/restoring.h"
#include "tools/home.h"
#include "tools/job.h"
#include "tools/seats.h"

#include <glob.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>

#define WANTED ".key.wanted"

enum { REASON_WORDS_SIZE = 80 }; /* around the names of the items that come back */

static pl_err open_folder(struct pl_hsm **out, const char *folder)
{
    return pl_hsm_open(out, &PL_HSM_CONFIG(.folder = folder, .as_owner = true));
}

/* ---- The freezes that a folder knows --------------------------------------------------------- */

/* What has stopped the key, or NULL. A freeze also keeps a deleted key's restored copies unused. */
static const char *stopped_by(const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (tool_read(&text, path, TOOL_FILE_MAX) != PL_OK)
        return NULL;
    const struct pl_span state =
        pl_json_member(pl_json_member(pl_wr_span(&text), "wanted"), "state");
    if (pl_span_is(state, "\"delete\"") || pl_span_is(state, "\"destroy\""))
        return "deletion";
    return pl_span_is(state, "\"freeze\"") ? "freeze" : NULL;
}

/* Prints the command that repeats each freeze, and returns their number. With `hsm`, it leaves out
 * those that it can give to the team's records. */
static size_t name_freezes(const struct tool *t, const char *folder, struct pl_hsm *hsm)
{
    char pattern[PATH_MAX], shown[PL_HSM_NAME_MAX + 1];
    glob_t found PL_CLEANUP(globfree) = {0};
    size_t n = 0;
    (void)snprintf(pattern, sizeof(pattern), "%s/keys/*" WANTED, folder);
    (void)glob(pattern, 0, NULL, &found);
    const size_t named = found.gl_pathc;
    (void)snprintf(pattern, sizeof(pattern), "%s/disks/*" WANTED, folder);
    (void)glob(pattern, GLOB_APPEND, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char *path = found.gl_pathv[i];
        const char *change = stopped_by(path);
        if (!change)
            continue;
        path[strlen(path) - strlen(i < named ? WANTED : ".wanted")] = '\0';
        const char *key = i < named ? pl_team_key_name(shown, basename(path)) : path;
        if (hsm && i < named && pl_hsm_sync(hsm, key) == PL_OK)
            continue;
        tool_note(t, "%s knows of this %s: pleiad key freeze --key %s", folder, change, key);
        n++;
    }
    return n;
}

static void warn_of_freezes(const struct tool *t, const char *folder, struct pl_hsm *hsm)
{
    if (name_freezes(t, folder, hsm))
        tool_note(t,
                  "WARNING: a restore undoes each such change that is newer than its backup. Sign "
                  "its confirmation with that folder too, or run these commands there after the "
                  "custodians' part and before `pleiad constellation confirm`");
}

/* ---- The confirmation ------------------------------------------------------------------------ */

static bool may_know_changes(const char *folder)
{
    static const char *const files[] = {"keys/*.key", "disks/*.key", "holds/*"};
    char pattern[PATH_MAX];
    glob_t found PL_CLEANUP(globfree) = {0};
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        (void)snprintf(pattern, sizeof(pattern), "%s/%s", folder, files[i]);
        (void)glob(pattern, i ? GLOB_APPEND : 0, NULL, &found);
    }
    return found.gl_pathc > 0;
}

static int review_folder(struct tool *t, const char *folder, struct pl_bytes report)
{
    struct pl_hsm_result *lines PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    size_t n = 0;
    pl_err e = open_folder(&hsm, folder);
    if (e == PL_OK)
        e = pl_losses_beyond(&lines, hsm, report);
    const bool checked = e == PL_OK && pl_failure_last()->diagnosis.caveat == PL_CAVEAT_NONE;
    const void *text = e == PL_OK ? pl_hsm_result_bytes(lines, &n) : NULL;
    if (e != PL_OK)
        tool_note(t, "the report was not compared with your folder: %s",
                  pl_error_message(e, pl_hsm_detail()));
    if (text && n)
        fprintf(stderr, "Your folder and the vaults show further losses or changes:\n%.*s\n",
                (int)n, (const char *)text);
    if (checked || !pl_json_member(pl_span(report.p, report.n), "backup").n ||
        !may_know_changes(folder))
        return -1;
    (void)name_freezes(t, folder, NULL);
    if (tool_takes(t, "force") && tool_flag(t, "force"))
        return -1;
    tool_fail_as(t, folder, PL_FAIL(KEYS_SOME),
                 "nothing was signed, because the confirmation could undo changes that this folder "
                 "knows. Repeat this when the errors above are gone, after `pleiad join` if the "
                 "vaults' addresses are new. If they last, have another administrator repeat those "
                 "changes, and then use `pleiad approval sign --force`");
    return TOOL_REFUSED;
}

/* ---- Listed copies --------------------------------------------------------------------------- */

struct returning {
    const struct tool *t;
    struct pl_wr names;
    size_t omitted;
};

static void tell_item(void *returning, const char *name, const char *news, bool returns)
{
    struct returning *r = returning;
    size_t n = 0;
    tool_note(r->t, "%s %s", name, news);
    if (!returns)
        return;
    while (name[n] >= ' ' && name[n] <= '~') /* a reason must be printable */
        n++;
    if (name[n] || r->names.n + n + sizeof(", ") > TOOL_RETURNING_SIZE - REASON_WORDS_SIZE) {
        r->omitted++;
        return;
    }
    pl_wr_str(&r->names, r->names.n ? ", " : "");
    pl_wr_str(&r->names, name);
}

int tool_review_listed(char out[static TOOL_RETURNING_SIZE], struct tool *t, struct pl_hsm *hsm)
{
    char names[TOOL_RETURNING_SIZE];
    struct returning r = {.t = t, .names = pl_wr_fixed(names, sizeof(names))};
    struct pl_listed_review review = {
        .force = tool_nth_if_taken(t, "force", 0) != NULL, .tell = tell_item, .arg = &r};
    const pl_err e = pl_restore_review_listed(&review, hsm);
    const size_t unnamed = review.unnamed;
    if (e != PL_OK)
        return tool_use_fail(t, "the restored keys", e);
    if (unnamed)
        tool_note(t, "WARNING: this also unfreezes %zu restored %s that no record describes",
                  unnamed, unnamed == 1 ? "copy" : "copies");
    (void)snprintf(out, TOOL_RETURNING_SIZE, "This brings back from a backup: %.*s%s.",
                   (int)r.names.n, names,
                   !r.omitted && !unnamed ? ""
                   : r.names.n            ? " and others"
                                          : "keys that `pleiad approve` shows");
    return -1;
}

bool tool_confirms_restore(const struct pl_approval *request)
{
    return pl_approval_losses(request).n > 0 || pl_restore_is_requested(request);
}

/* ---- Signers --------------------------------------------------------------------------------- */

void tool_warn_of_freezes(const struct tool *t, const struct pl_approval *request)
{
    const struct pl_bytes text = pl_approval_bytes(request);
    const struct pl_span next =
        pl_json_member(pl_json_member(pl_span(text.p, text.n), "next"), "roster");
    const struct pl_span groups = pl_json_member(next, "groups");
    if (pl_span_contains(groups, "\"" PL_GROUP_AWAITING "\""))
        warn_of_freezes(t, tool_home_name(t), NULL);
}

int tool_review_as_signer(struct tool *t, const struct pl_approval *request)
{
    const struct pl_bytes report = pl_approval_losses(request);
    if (!pl_team_is_folder(tool_home_name(t)))
        return -1;
    tool_warn_of_freezes(t, request);
    return report.n ? review_folder(t, tool_home_name(t), report) : -1;
}

/* Whether the key is a file in another member's folder. */
static bool folder_of(char out[static PATH_MAX], const struct tool_team *team, const char *key)
{
    return realpath(key, out) && pl_team_is_folder(dirname(out)) && strcmp(out, team->h.dir) != 0;
}

int tool_review_for_cosigners(struct tool *t, const struct tool_team *team, const char *report)
{
    char folder[PATH_MAX];
    const char *key;
    int code = -1;
    for (unsigned i = 0; code < 0 && (key = tool_nth_if_taken(t, "sign-with", i)); i++)
        if (folder_of(folder, team, key))
            code = review_folder(t, folder, (struct pl_bytes){report, strlen(report)});
    return code;
}

static void pass_on(const struct tool *t, const char *folder)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    const bool follows = open_folder(&hsm, folder) == PL_OK && pl_hsm_awaits_restore(hsm);
    warn_of_freezes(t, folder, follows ? hsm : NULL);
}

void tool_pass_on_freezes(const struct tool *t, const struct tool_team *team)
{
    char folder[PATH_MAX];
    const char *given;
    pass_on(t, team->h.dir);
    for (unsigned i = 0; (given = tool_nth_if_taken(t, "sign-with", i)); i++)
        if (folder_of(folder, team, given))
            pass_on(t, folder);
    for (const char *const *key = team->cosigner; key && *key; key++)
        if (folder_of(folder, team, *key))
            pass_on(t, folder);
}
