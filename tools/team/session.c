/* Opening a team's folder, and committing a change of its roster. */
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/restore.h"
#include "private/roster_warnings.h"
#include "private/summary.h"
#include "tools/team/restore.h"
#include "tools/console/send.h"
#include "tools/constellation/constellation.h"
#include "tools/constellation/vault_list.h"
#include "tools/cli/asking.h"
#include "tools/cli/input.h"
#include "tools/cli/joint.h"
#include "tools/cli/later.h"
#include "tools/cli/rivals.h"
#include "tools/cli/screen.h"
#include "tools/cli/signer.h"
#include "tools/restore/restore.h"
#include "tools/seats.h"
#include "tools/team/leaving.h"
#include "tools/job.h"
#include "tools/team/team.h"

#include <stdlib.h>
#include <string.h>

pl_err tool_team_open(struct tool_team *out, const struct tool_home *h)
{
    out->h = *h;
    PL_TRY(tool_reader(&out->app, h));
    return pl_team_open(&out->team, out->app, h->dir);
}

pl_err tool_member_hsm(struct pl_hsm **out, const struct tool *t)
{
    return pl_hsm_open(
        out, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true, .connections = 1));
}

int tool_not_for_team(struct tool *t, const char *instead)
{
    return tool_usage(t, "%s is a team's folder: %s", tool_home_name(t), instead);
}

int tool_team_begin(struct tool *t, struct tool_team *out)
{
    struct tool_home h;
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK && !tool_exists(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "it does not exist; `pleiad team init` or `pleiad join` makes one");
    if (e == PL_OK)
        e = tool_team_open(out, &h);
    return e == PL_OK ? -1 : tool_use_fail(t, tool_home_name(t), e);
}

void tool_team_close(struct tool_team *team)
{
    pl_team_close(team->team);
    tool_app_close(&team->app);
    team->team = NULL;
}

struct pl_span tool_roster(const struct tool_team *team)
{
    const struct pl_bytes roster = pl_team_about(team->team)->roster;
    return pl_span(roster.p, roster.n);
}

struct pl_span tool_roster_field(const struct tool_team *team, const char *name)
{
    return pl_json_member(tool_roster(team), name);
}

pl_err tool_team_identify(uint8_t out_id[static 32], uint8_t out_operator[static 32],
                          const struct tool_home *h)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    PL_TRY(tool_team_open(&team, h));
    memcpy(out_id, pl_team_about(team.team)->id, PL_ID_BYTES);
    memcpy(out_operator, pl_team_about(team.team)->operator_id, 32);
    return PL_OK;
}

pl_err tool_team_check(const struct tool *t, struct pl_approval *request)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct tool_home h;
    if (!tool_takes(t, "dir") || !pl_team_is_folder(tool_home_name(t)))
        return PL_OK;
    PL_TRY(tool_home(&h, t, false));
    PL_TRY(tool_team_open(&team, &h));
    const pl_err e = pl_team_check(team.team, request);
    restore_export_if_newer(t, team.team, request, e);
    return e;
}

/* ---- The member's key ------------------------------------------------------------------------ */

/* The name must work from any directory. */
static pl_err absolute_name(char out[static PATH_MAX], const char *name)
{
    static const char agent[] = "ssh-agent:";
    const size_t skip = strncmp(name, agent, sizeof(agent) - 1) == 0 ? sizeof(agent) - 1 : 0;
    char *path = pl_signing_key_names_file(name) || skip ? realpath(name + skip, NULL) : NULL;
    const int n = snprintf(out, PATH_MAX, "%.*s%s", path ? (int)skip : 0, name, path ? path : name);
    free(path);
    PL_REQUIRE(n < PATH_MAX, FILE_KIND);
    return PL_OK;
}

/* The key that the folder has or names, and otherwise a new one. */
static pl_err own_key(char name[static PATH_MAX], const struct tool *t, const struct tool_home *h)
{
    PL_TRY(pl_folder_key_name(name, h->dir));
    if (pl_team_is_folder(h->dir) && (!pl_signing_key_names_file(name) || tool_exists(name)))
        return PL_OK;
    tool_path(name, h, "identity.pem");
    PL_TRY(tool_exists(name) ? PL_OK : tool_person_key_new(name, tool_flag(t, "no-passphrase")));
    return pl_team_set_identity(h->dir, NULL);
}

pl_err tool_team_member(const char **out, const struct tool_team *team, struct pl_span spki,
                        uint8_t out_sha256[static 32])
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_sha256_one(c, out_sha256, spki));
    *out = pl_team_member(team->team, out_sha256);
    return PL_OK;
}

/* A folder does not give up a member's key for one that the roster does not list. A key that can no
 * longer be read is replaced. */
static int check_replacement(struct tool *t, const struct tool_home *h, struct pl_span next_spki)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX], sha256[32];
    char name[PL_HSM_PATH_SIZE];
    const char *member = NULL, *next = NULL;
    size_t n = 0;
    if (!pl_team_is_folder(h->dir) || pl_folder_key_name(name, h->dir) != PL_OK ||
        pl_public_key_read(spki, &n, name) != PL_OK)
        return -1;
    pl_err e = tool_team_open(&team, h);
    if (e == PL_OK)
        e = tool_team_member(&member, &team, pl_span(spki, n), sha256);
    if (e == PL_OK)
        e = tool_team_member(&next, &team, next_spki, sha256);
    if (e != PL_OK)
        return tool_use_fail(t, h->dir, e);
    if (member && !next) {
        tool_fail_as(
            t, h->dir, PL_FAIL(TEAM_MEMBER),
            "it acts as %s with %s, and the new key is no member's; first run `pleiad team "
            "add %s=KEY`, or name another folder with --dir",
            member, name, member);
        return TOOL_REFUSED;
    }
    if (member && strcmp(member, next) != 0)
        tool_note(t, "the folder now acts as %s, and no longer as %s with %s", next, member, name);
    return -1;
}

int tool_member_key(struct tool *t, const struct tool_home *h, uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX],
                    size_t *out_n)
{
    char name[PATH_MAX];
    const char *given = tool_text(t, "identity");
    if (given && strstr(given, "pin-value="))
        return tool_usage(t,
                          "the key's name is stored, so it cannot contain a PIN; use pin-source");
    pl_err e = given ? absolute_name(name, given) : own_key(name, t, h);
    if (e == PL_OK)
        e = pl_public_key_read(spki, out_n, name);
    const int code = e == PL_OK && given ? check_replacement(t, h, pl_span(spki, *out_n)) : -1;
    if (code >= 0)
        return code;
    if (e == PL_OK && given)
        e = pl_team_set_identity(h->dir, name);
    return e == PL_OK ? -1 : tool_use_fail(t, given ? given : name, e);
}

/* ---- Committing ------------------------------------------------------------------------------ */

static pl_err sign_with(struct pl_approval *request, const char *name)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    PL_TRY(pl_signing_key_open(&key, name));
    const pl_err e = pl_approval_sign(request, key);
    return pl_err_code(e) == PL_E_APPROVAL_TWICE ? PL_OK : e;
}

/* Any member may ask, so the folder's key need not be an administrator's. */
static pl_err sign_all(struct pl_approval *request, const struct tool *t,
                       const struct tool_team *team)
{
    char own[PL_HSM_PATH_SIZE];
    const char *name;
    PL_TRY(pl_folder_key_name(own, team->h.dir));
    const pl_err e = sign_with(request, own);
    PL_TRY(pl_err_code(e) == PL_E_TEAM_ROLE ? PL_OK : e);
    for (unsigned i = 0; (name = tool_nth_if_taken(t, "sign-with", i)); i++)
        PL_TRY(sign_with(request, name));
    /* A cosigner may have left the team. Too few signatures are reported later. */
    for (const char *const *key = team->cosigner; key && *key; key++)
        if (pl_team_missing(request, NULL))
            (void)!sign_with(request, *key);
    return PL_OK;
}

static void warn_requester(const struct pl_approval *request)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_WARNINGS_BYTES);
    pl_roster_warnings(&text, request, NULL);
    if (text.n)
        (void)fprintf(stderr, "%.*s\n", (int)text.n, (const char *)text.p);
}

/* The command that drafts a roster runs the signers' other checks itself, and so does applying it.
 */
static pl_err sign_request(struct pl_approval *request, const struct tool *t,
                           const struct tool_team *team)
{
    PL_TRY(tool_run_signers_checks(t, team->h.dir, &request, 1, PL_CHECK_PROVIDERS));
    PL_TRY(sign_all(request, t, team));
    warn_requester(request);
    tool_team_warn_of_repairers(t, request);
    tool_team_share_policies(t, team, request);
    return PL_OK;
}

pl_err tool_team_commit_now(const struct tool *t, struct tool_team *team)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(pl_team_request(team->team, NULL, &request));
    PL_TRY(request ? sign_request(request, t, team) : PL_OK);
    if (request)
        tool_record_leaving(t, team, request);
    return pl_team_apply(team->team, request, NULL);
}

static bool has_contents(const char *path, struct pl_span text)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    return tool_read(&file, path, text.n + 1) == PL_OK && pl_span_eq(pl_wr_span(&file), text);
}

/* Scripts expect the newest request under the usual name. An earlier one for the same serial may
 * still be on its way to the signers, so it gets another name. */
static pl_err set_earlier_aside(const struct tool *t, const char *usual, uint64_t serial,
                                struct pl_span text)
{
    char aside[64];
    pl_err e = PL_FAIL(FILE_EXISTS);
    if (has_contents(usual, text))
        return PL_OK;
    for (unsigned n = 1; pl_err_code(e) == PL_E_FILE_EXISTS; n++) {
        (void)snprintf(aside, sizeof(aside), "roster-%llu.json.%u", (unsigned long long)serial, n);
        e = pl_file_move(usual, aside);
    }
    if (e == PL_OK)
        tool_note(t,
                  "warning: %s had an earlier request, which is now in %s; only one of them can "
                  "come into force",
                  usual, aside);
    return pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : e;
}

/* Writes the file of --out, or else the one whose name it puts into `name`. */
static int write_request(const char **out_path, char name[static 64], struct tool *t,
                         const struct tool_team *team, const struct pl_approval *request)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_BYTES_MAX + 1);
    const char *given = tool_nth_if_taken(t, "out", 0);
    const uint64_t serial = pl_team_about(team->team)->serial + 1;
    snprintf(name, 64, "roster-%llu.json", (unsigned long long)serial);
    *out_path = given ? given : name;
    pl_wr_str(&text, pl_approval_bytes(request).p);
    pl_wr_u8(&text, '\n');
    pl_err e = given ? PL_OK : set_earlier_aside(t, name, serial, pl_wr_span(&text));
    if (e == PL_OK)
        e = pl_file_write(*out_path, pl_wr_span(&text), 0644,
                          given ? PL_FILE_NEW : PL_FILE_REPLACE);
    return e == PL_OK ? -1 : tool_fail(t, *out_path, e);
}

/* `then` is the command that takes the signed request; NULL if its last signer completes it. */
static int leave_request(struct tool *t, const struct tool_team *team,
                         const struct pl_approval *request, const char *then)
{
    const char *path, *who;
    const unsigned missing = pl_team_missing(request, &who);
    char name[64];
    const int code = write_request(&path, name, t, team, request);
    if (code >= 0)
        return code;
    if (missing)
        tool_note(t, "nothing has changed yet: %u more of %s must sign request %s", missing, who,
                  pl_approval_about(request)->code);
    if (!then)
        tool_note(t, "send them the file, for `pleiad approve %s`", path);
    else if (missing)
        tool_note(t,
                  "each of them runs `pleiad approval sign %s --out SIGNED` and passes SIGNED on; "
                  "then %s SIGNED`",
                  path, then);
    else
        tool_note(t, "the signed request is in %s; next, %s %s`", path, then, path);
    return path == name ? TOOL_REFUSED : TOOL_DONE;
}

/* Without most of its vaults, a team has no records that could be written. */
static bool has_records(const struct tool_team *team, const struct pl_approval *request)
{
    const struct pl_bytes next = pl_approval_about(request)->statement;
    return pl_team_about(team->team)->confirmed &&
           !pl_span_is(tool_roster_field(team, "vaults"), "[]") &&
           pl_json_member(pl_span(next.p, next.n), "lost").n <= tool_roster_field(team, "lost").n;
}

static int ask_colleagues(struct tool *t, struct tool_team *team, const struct pl_approval *request)
{
    struct tool_asking a PL_CLEANUP(tool_asking_end) = {0};
    const char *path;
    char name[64];
    if (!tool_nth_if_taken(t, "out", 0) && has_records(team, request) &&
        pl_waiting_add(&a.request, request, NULL, false) == PL_OK)
        tool_ask(&a, t);
    if (a.state == TOOL_UNASKED)
        return tool_asking_exit(&a, leave_request(t, team, request, NULL));
    tool_join_requests(&a.session, a.request);
    tool_warn_of_rivals(t, team->team, pl_waiting_roster(a.request));
    if (tool_is_typed(t) && team->waits) {
        const int code = tool_asking_wait(&a);
        team->completed = code < 0;
        return code < 0 ? TOOL_DONE : code;
    }
    tool_asking_tell(&a);
    if (!tool_is_typed(t) && write_request(&path, name, t, team, pl_waiting_roster(a.request)) < 0)
        tool_note(t, "a copy of it is in %s", path);
    return TOOL_REFUSED;
}

/* The survivors' KV records may be copied only once the quorum has given up the backup. */
static bool gives_up_backup(const struct pl_approval *request)
{
    const struct pl_bytes report = pl_approval_losses(request);
    return report.n && !pl_json_member(pl_span(report.p, report.n), "backup").n;
}

int tool_team_apply(struct tool *t, struct tool_team *team, const struct pl_approval *request)
{
    static struct pl_report report;
    struct tool_rivals rivals = {.n = 0};
    const int code = request ? tool_await_archive(t, team, request) : -1;
    if (code >= 0)
        return code;
    if (request) {
        tool_record_leaving(t, team, request);
        tool_team_share_policies(t, team, request);
    }
    /* Applications wait for a restore's confirmation, and the loss has overtaken older requests. */
    if (request && has_records(team, request) && !pl_approval_losses(request).n)
        tool_rivals_find(&rivals, team->h.dir, team->team, request);
    const pl_err e = pl_team_apply(team->team, request, &report);
    tool_report_failures(t, &report);
    if (e != PL_OK)
        return tool_use_fail(t, "roster", e);
    tool_rivals_tell(t, &rivals);
    if (request && gives_up_backup(request))
        tool_team_fill_vaults(t, &team->h);
    if (pl_team_about(team->team)->has_annex &&
        pl_span_is(tool_roster_field(team, "new_basis"), "true"))
        parts_await_and_warn(t, team);
    return -1;
}

/* The console applies most rosters itself at the last tap, and then closes the request. */
static int confirm_closed(struct tool *t, struct tool_team *team, const struct pl_approval *request)
{
    const uint64_t replaced = pl_team_about(team->team)->serial;
    tool_team_close(team);
    const int code = tool_team_begin(t, team);
    if (code >= 0)
        return code;
    const struct pl_team_info *now = pl_team_about(team->team);
    if (memcmp(now->roster_sha256, pl_approval_about(request)->challenge, 32) == 0)
        return -1;
    return tool_fail(t, "roster",
                     now->serial > replaced ? PL_FAIL(ROSTER_STALE) : PL_FAIL(STATEMENT_SPENT));
}

/* Keys may have been created while the request waited for its signatures. */
int tool_team_apply_approved(struct tool *t, struct tool_team *team,
                             const struct pl_approval *request)
{
    const int code = tool_check_losses(t, team, request);
    return code < 0 ? tool_team_apply(t, team, request) : code;
}

int tool_team_ask(struct tool *t, struct tool_team *team, struct pl_approval *request)
{
    struct pl_inbox *inbox = NULL;
    pl_err e = pl_team_check(team->team, request);
    if (e != PL_OK)
        return tool_use_fail(t, "roster", e);
    e = tool_console_ask(&inbox, t, request);
    const int code = e == PL_OK ? tool_team_apply_approved(t, team, request)
                     : pl_err_code(e) == PL_E_STATEMENT_SPENT
                         ? confirm_closed(t, team, request)
                         : tool_use_fail(t, tool_text(t, "to"), e);
    pl_inbox_close(inbox, code < 0     ? PL_INBOX_DONE
                          : e == PL_OK ? PL_INBOX_FAILED
                                       : PL_INBOX_WITHDRAWN);
    return code;
}

int tool_team_enact(struct tool *t, struct tool_team *team, struct pl_approval *request)
{
    const bool is_next = pl_team_check(team->team, request) == PL_OK;
    int code = is_next ? tool_check_losses(t, team, request) : -1;
    if (code < 0 && is_next && pl_later_holds(request))
        code = tool_settle_later_holds(t, request);
    if (code >= 0)
        return code;
    const pl_err e = tool_keep_configs(&team->h, request);
    if (e != PL_OK)
        return tool_fail(t, team->h.dir, e);
    return pl_team_missing(request, NULL) && tool_nth_if_taken(t, "to", 0)
               ? tool_team_ask(t, team, request)
               : tool_team_apply(t, team, request);
}

void tool_team_say_next(const struct tool *t, const struct pl_approval *request)
{
    const char *who;
    if (strcmp(pl_approval_about(request)->op, "roster") != 0)
        return;
    const unsigned missing = pl_team_missing(request, &who);
    if (missing)
        tool_note(t, "%u more of %s must sign the result", missing, who);
    else
        tool_note(t, "the quorum has signed; `pleiad team apply` brings the result into force, or "
                     "if the vaults are locked, `pleiad constellation recover --roster`");
}

static pl_err show_request(struct pl_approval **out, const struct tool *t, struct tool_team *team)
{
    const char *given = tool_nth_if_taken(t, "reason", 0), *caveat = team->caveat;
    struct pl_hsm_result *summary PL_CLEANUP(pl_result_cleanup) = NULL;
    char reason[2048];
    given = given ? given : team->reason;
    snprintf(reason, sizeof(reason), "%s%s%s", caveat ? caveat : "", caveat && given ? " " : "",
             given ? given : "");
    PL_TRY(pl_team_request(team->team, reason, out));
    if (!*out)
        return PL_OK;
    if (!t->verbose)
        PL_TRY(pl_roster_change_summary(&summary, *out));
    fprintf(stderr, "%s\n%s%s",
            summary ? (const char *)pl_hsm_result_bytes(summary, NULL)
                    : pl_approval_about(*out)->display,
            caveat ? caveat : "", caveat ? "\n" : "");
    return PL_OK;
}

pl_err tool_team_show_and_sign(struct pl_approval **out, const struct tool *t,
                               struct tool_team *team)
{
    PL_TRY(show_request(out, t, team));
    return *out ? sign_request(*out, t, team) : PL_OK;
}

int tool_team_leave_for_custodians(struct tool *t, struct tool_team *team)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const pl_err e = tool_team_show_and_sign(&request, t, team);
    if (e != PL_OK || !request)
        return e == PL_OK ? -1 : tool_use_fail(t, "roster", e);
    tool_note(t, "too few vaults are open to log this roster, or to open the others");
    return leave_request(t, team, request,
                         "each custodian runs `pleiad constellation recover --roster");
}

/* The member may have meant to take back a change that has not been approved yet. */
static void warn_of_own_requests(const struct tool *t, const struct tool_team *team)
{
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX], sha256[32];
    char name[PL_HSM_PATH_SIZE];
    const char *member = NULL;
    size_t n = 0;
    if (pl_team_about(team->team)->confirmed && pl_folder_key_name(name, team->h.dir) == PL_OK &&
        pl_public_key_read(spki, &n, name) == PL_OK &&
        tool_team_member(&member, team, pl_span(spki, n), sha256) == PL_OK && member)
        tool_warn_of_own_requests(t, team->team, member);
}

int tool_team_commit(struct tool *t, struct tool_team *team)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    pl_err e = show_request(&request, t, team);
    int code = e == PL_OK && request && team->question ? tool_confirm(t, team->question) : -1;
    if (code >= 0)
        return code;
    if (e == PL_OK && request)
        e = sign_request(request, t, team);
    if (e != PL_OK)
        return tool_use_fail(t, "roster", e);
    code =
        request && team->courier.take ? team->courier.take(team->courier.arg, team, request) : -1;
    if (code >= 0)
        return code;
    if (!request)
        warn_of_own_requests(t, team);
    if (!request || !pl_team_missing(request, NULL))
        return tool_team_apply(t, team, request);
    tool_warn_of_freezes(t, request);
    return tool_nth_if_taken(t, "to", 0) ? tool_team_ask(t, team, request)
                                         : ask_colleagues(t, team, request);
}
