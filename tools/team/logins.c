#include "tools/team/logins.h"
#include "pleiad/logins.h"
#include "tools/input/input.h"

#include <string.h>
#include <time.h>

enum { FILE_MAX = 1 << 20, DAY_S = 86400 };

static void free_result(struct pl_hsm_result **r) { pl_hsm_result_free(*r); }

/* A roster has no control characters, so spaces replace the line ends in a string with PEM. */
static void flatten_pem(struct pl_wr *json)
{
    char *p = (char *)json->p;
    while ((p = strstr(p, "-----BEGIN")))
        for (; *p && *p != '"'; p++)
            if (p[0] == '\\' && (p[1] == 'n' || p[1] == 'r'))
                p[0] = p[1] = ' ';
}

int tool_logins_add(struct tool *t, struct tool_team *team, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *path = tool_text(t, "logins");
    pl_err e = pl_input_read(&text, path, FILE_MAX);
    if (e == PL_OK)
        e = pl_input_json_check(pl_wr_span(&text), path);
    if (e == PL_OK) {
        flatten_pem(&text);
        e = pl_input_json_strict(pl_wr_span(&text), path);
    }
    if (e != PL_OK)
        return tool_fail(t, path, e);
    e = pl_team_set_logins(team->team, name, (struct pl_bytes){text.p, text.n});
    return e == PL_OK ? -1 : tool_use_fail(t, path, e);
}

int tool_logins_remove(struct tool *t, struct tool_team *team, const char *name)
{
    const pl_err e = pl_team_set_logins(team->team, name, (struct pl_bytes){0});
    return e == PL_OK ? -1 : tool_use_fail(t, name, e);
}

int tool_logins_show(struct tool *t, const struct tool_team *team)
{
    const struct pl_bytes all = pl_team_logins(team->team, NULL);
    pl_err e = tool_out_bytes(all.n ? pl_span(all.p, all.n) : PL_LIT("{}"), false);
    if (e == PL_OK)
        e = tool_out_bytes(PL_LIT("\n"), false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

int tool_logins_secret_id(struct tool *t)
{
    struct pl_hsm_result *secret PL_CLEANUP(free_result) = NULL;
    struct pl_hsm_result *entry PL_CLEANUP(free_result) = NULL;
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
