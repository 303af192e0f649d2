#include "tools/team/logins.h"
#include "platform/marks.h"
#include "private/cleanup.h"
#include "private/logins.h"
#include "tools/cli/input.h"

#include <string.h>
#include <time.h>

enum { FILE_MAX = 4 << 20, DAY_S = 86400 };

/* A roster has no control characters, so spaces replace the line ends in a string with PEM. */
static void flatten_pem(struct pl_wr *json)
{
    char *p = (char *)json->p;
    while ((p = strstr(p, "-----BEGIN")))
        for (; *p && *p != '"'; p++)
            if (p[0] == '\\' && (p[1] == 'n' || p[1] == 'r'))
                p[0] = p[1] = ' ';
}

static void note(void *t, const char *text) { tool_note(t, "%s", text); }

/* `team show --logins` prints all documents by name, and that output is accepted too. */
static struct pl_span document_in(struct pl_span file, const char *name)
{
    const struct pl_span shown = pl_json_member_wide(file, name);
    return shown.n && !pl_json_member_wide(file, "pleiad_logins").n &&
                   pl_json_member_wide(shown, "pleiad_logins").n
               ? shown
               : file;
}

int tool_logins_add(struct tool *t, struct tool_team *team, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr escaped PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)8 * FILE_MAX);
    const char *path = tool_text(t, "logins");
    pl_err e = pl_input_read(&text, path, FILE_MAX);
    if (e == PL_OK)
        e = pl_input_json_check_wide(pl_wr_span(&text), path);
    if (e == PL_OK) {
        flatten_pem(&text);
        pl_input_marks_escape(&escaped, pl_wr_span(&text));
        e = pl_wr_end(&escaped);
    }
    if (e == PL_OK)
        e = pl_input_json_strict(pl_wr_span(&escaped), path);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    const struct pl_span document = document_in(pl_wr_span(&escaped), name);
    e = pl_team_set_logins(team->team, name, (struct pl_bytes){document.p, document.n});
    if (e == PL_OK) /* correcting a rule later would take another quorum */
        e = pl_logins_review((struct pl_bytes){document.p, document.n}, note, t);
    return e == PL_OK ? -1 : tool_use_fail(t, path, e);
}

int tool_logins_remove(struct tool *t, struct tool_team *team, const char *name)
{
    const pl_err e = pl_team_set_logins(team->team, name, (struct pl_bytes){0});
    return e == PL_OK ? -1 : tool_use_fail(t, name, e);
}

struct shown {
    const struct tool *t;
    char name[PL_JSON_KEY_BYTES + 1];
};

static void note_shown(void *arg, const char *text)
{
    const struct shown *shown = arg;
    tool_note(shown->t, "%s: %s", shown->name, text);
}

static void review_all(const struct tool *t, struct pl_span all)
{
    struct shown shown = {.t = t};
    struct pl_span key, document;
    struct pl_json j;
    pl_json_init_wide(&j, all);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        snprintf(shown.name, sizeof(shown.name), "%.*s", (int)key.n, (const char *)key.p);
        if (pl_json_raw(&j, &document) &&
            pl_logins_review((struct pl_bytes){document.p, document.n}, note_shown, &shown) !=
                PL_OK)
            note_shown(&shown, "this document could not be checked for mistakes");
    }
}

int tool_logins_show(struct tool *t, const struct tool_team *team)
{
    pl_err e = pl_team_require_logins(team->team);
    if (e != PL_OK)
        return tool_use_fail(t, "logins", e);
    const struct pl_bytes all = pl_team_logins(team->team, NULL);
    if (all.n)
        review_all(t, pl_span(all.p, all.n));
    e = tool_out_bytes(all.n ? pl_span(all.p, all.n) : PL_LIT("{}"), false);
    if (e == PL_OK)
        e = tool_out_bytes(PL_LIT("\n"), false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

int tool_logins_secret_id(struct tool *t)
{
    struct pl_hsm_result *secret PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *entry PL_CLEANUP(pl_result_cleanup) = NULL;
    const int64_t days = (int64_t)tool_number(t, "days", 0);
    const pl_err e =
        pl_logins_secret_id(t->args[0], days ? time(NULL) + days * DAY_S : 0, &secret, &entry);
    if (e != PL_OK)
        return tool_use_fail(t, t->args[0], e);
    const int code = tool_deliver(t, pl_hsm_result_bytes(secret, NULL));
    if (code != TOOL_DONE)
        return code;
    puts(pl_hsm_result_bytes(entry, NULL));
    tool_note(t, "the secret id works once the quorum has approved this entry in a role's "
                 "secret_ids; see `pleiad team add --logins`");
    return TOOL_DONE;
}
