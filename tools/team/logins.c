#include "tools/team/logins.h"
#include "platform/marks.h"
#include "pleiad/logins.h"
#include "private/cleanup.h"
#include "tools/cli/input.h"

#include <string.h>
#include <time.h>

enum { FILE_MAX = 1 << 20, DAY_S = 86400 };

/* A roster has no control characters, so spaces replace the line ends in a string with PEM. */
static void flatten_pem(struct pl_wr *json)
{
    char *p = (char *)json->p;
    while ((p = strstr(p, "-----BEGIN")))
        for (; *p && *p != '"'; p++)
            if (p[0] == '\\' && (p[1] == 'n' || p[1] == 'r'))
                p[0] = p[1] = ' ';
}

/* Why a pattern in the style of Vault's policies would not match here, or NULL. */
static const char *mismatch(const char *pattern, bool is_path)
{
    if (!is_path)
        return strchr(pattern, '/') ? "a key is named without its mount" : NULL;
    if (*pattern == '/')
        return "a path starts with its mount, without a slash";
    if (strstr(pattern, "/+/") || strncmp(pattern, "+/", 2) == 0)
        return "+ is no wildcard here, but * is";
    return strstr(pattern, "/data/") || strstr(pattern, "/metadata/")
               ? "a path is written as for `vault kv get`, without the API's data/ or metadata/"
               : NULL;
}

static void check_patterns(const struct tool *t, struct pl_span rule, bool of_paths)
{
    const struct pl_span list = pl_json_member(rule, of_paths ? "paths" : "keys");
    char pattern[4096];
    struct pl_json j;
    pl_json_init(&j, list.n ? list : PL_LIT("[]"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, pattern, sizeof(pattern), 0, NULL);)
        if (mismatch(pattern, of_paths))
            tool_note(t, "the rule for %s may never match: %s", pattern,
                      mismatch(pattern, of_paths));
}

/* Correcting a rule later would take another quorum. The document is valid. */
static void check_rules(const struct tool *t, struct pl_span document)
{
    struct pl_span name, rule;
    struct pl_json j;
    const struct pl_span policies = pl_json_member(document, "policies");
    pl_json_init(&j, policies.n ? policies : PL_LIT("{}"));
    for (pl_json_object(&j); pl_json_key(&j, &name);)
        for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &rule);) {
            check_patterns(t, rule, true);
            check_patterns(t, rule, false);
        }
}

/* `team show --logins` prints all documents by name, and that output is accepted too. */
static struct pl_span document_in(struct pl_span file, const char *name)
{
    const struct pl_span shown = pl_json_member(file, name);
    return shown.n && !pl_json_member(file, "pleiad_logins").n &&
                   pl_json_member(shown, "pleiad_logins").n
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
        e = pl_input_json_check(pl_wr_span(&text), path);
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
    if (e == PL_OK)
        check_rules(t, document);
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
