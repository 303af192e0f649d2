/* pleiad approval: ask others to agree, agree, look at what was agreed. Files go from one to the
 * other by any way; nobody who carries them can change what is approved. */
#include "api/api.h"
#include "platform/platform.h"
#include "private/approval.h"
#include "private/restoring.h"
#include "policy/jwt.h"
#include "policy/statement.h"
#include "platform/input/input.h"
#include "private/rights.h"
#include "private/team.h"
#include "tools/agent/command.h"
#include "tools/cli/input.h"
#include "tools/cli/passphrase.h"
#include "tools/team/restore.h"
#include "tools/approval/names.h"
#include "tools/approval_show.h"
#include "tools/cli/keys.h"
#include "tools/cli/later.h"
#include "tools/cli/screen.h"
#include "tools/console/send.h"
#include "tools/constellation/providers.h"
#include "tools/document.h"
#include "tools/fido2.h"
#include "tools/job.h"
#include "tools/seats.h"
#include "tools/use/use.h"
#include "platform/input/input.h"
#include "tools/constellation/tpm_check.h"
#include "tools/custodian/custodian.h"
#include "tools/team/team.h"
#include "tools/cli/signer.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LIST_FILES = 1024 };

static void close_approval(struct pl_approval **a) { pl_approval_close(*a); }
static void close_key(struct pl_signing_key **k) { pl_signing_key_close(*k); }
static void free_result(struct pl_hsm_result **r) { pl_hsm_result_free(*r); }
static void free_bytes(void **p) { free(*p); }
static void free_job(struct tool_job *j) { tool_job_end(j); }

/* ---- request ---- */

/* The SPKI hash of a private key's public half; a file is created if it is missing. */
static pl_err requester_of(const char *name, uint8_t out[static 32])
{
    struct pl_signing_key *key PL_CLEANUP(close_key) = NULL;
    if (pl_signing_key_names_file(name) && !tool_exists(name))
        PL_TRY(tool_key_file_new(name, tool_encrypts_new_key(false), false));
    PL_TRY(pl_signing_key_open(&key, name));
    memcpy(out, pl_signing_key_sha256(key), 32);
    return PL_OK;
}

static pl_err requester(const struct tool *t, uint8_t out[static 32])
{
    const char *given = tool_text(t, "requester");
    struct pl_wr hex PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    if (given && (tool_exists(given) || pl_input_digest(&hex, pl_span_str(given))))
        return tool_key_digest(out, given);
    if (given)
        return pl_unhex(out, 32, pl_wr_span(&hex));
    return requester_of(tool_text(t, "identity"), out);
}

static int renew(struct tool *t, const struct pl_approval_order *o)
{
    struct pl_wr like PL_CLEANUP(pl_wr_free) = {0};
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *json PL_CLEANUP(tool_text_free) = NULL;
    const char *path = tool_text(t, "like");
    const struct pl_app_config cfg = {.no_tee = true};
    pl_err e = tool_read(&like, path, PL_APPROVAL_BYTES_MAX);
    if (e == PL_OK)
        e = pl_app_open(&app, &cfg);
    if (e == PL_OK)
        e = pl_approval_renew(&json, app, like.p, like.n, o);
    return e == PL_OK ? tool_deliver_request(t, json) : tool_fail(t, path, e);
}

static void warn_of_omissions(const struct tool *t, const struct pl_report *report)
{
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++)
        if (v->why && pl_err_is_outage(v->why))
            tool_note(t,
                      "warning: the vault at %s did not answer, so the request cannot change its "
                      "copy; when it is back, the key needs a new request and signatures",
                      v->endpoint);
}

static int ask(struct tool *t, struct pl_approval_order *o)
{
    struct tool_job j PL_CLEANUP(free_job) = {0};
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0};
    char *json PL_CLEANUP(tool_text_free) = NULL;
    const char *path = tool_text(t, "descriptor");
    j.token = tool_text(t, "token");
    if (tool_job_who(t, TOOL_APP) != TOOL_OWNER)
        j.identity = tool_text(t, "identity");
    int code = tool_job_begin(t, &j, tool_job_who(t, TOOL_APP));
    if (code >= 0)
        return code;
    pl_err e = tool_read(&descriptor, path, TOOL_FILE_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    const struct pl_recover_order key = {.descriptor = descriptor.p,
                                         .descriptor_bytes = descriptor.n,
                                         .anchor = j.anchor,
                                         .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
    o->key = &key;
    e = pl_approval_request(&json, j.app, o, &j.report);
    code = tool_job_done(t, &j, path, e);
    if (e == PL_OK)
        warn_of_omissions(t, &j.report);
    return e == PL_OK ? tool_deliver_request(t, json) : code;
}

/* The owner may name no requester for the use of a typed key: it is then the owner's own key. */
static int check_request(const struct tool *t, bool is_use)
{
    const int requesters = (tool_text(t, "identity") != NULL) + (tool_text(t, "requester") != NULL);
    if (requesters != 1 && !(requesters == 0 && is_use))
        return tool_usage(t, "name the key that will use the approval: --identity or --requester");
    if (!tool_text(t, "like") && !tool_text(t, "descriptor"))
        return tool_usage(t, "name the key with --key, --descriptor or --like");
    if (t->n_args && !is_use)
        return tool_usage(t, "this operation reads no input");
    return -1;
}

static int default_identity(struct tool *t)
{
    if (tool_text(t, "requester") || tool_job_who(t, TOOL_APP) != TOOL_OWNER ||
        !tool_exists(tool_home_name(t)))
        return -1;
    return tool_default(t, "identity", tool_owner_requester(t));
}

static int request(struct tool *t)
{
    uint8_t who[32];
    char op[32];
    struct pl_wr document PL_CLEANUP(pl_wr_free) = {0};
    bool like = tool_text(t, "like") != NULL;
    snprintf(op, sizeof(op), "%s", tool_text(t, "op") ? tool_text(t, "op") : "export");
    for (char *p = op; *p; p++)
        *p = *p == '-' ? '_' : *p;
    const enum pl_hsm_op use = tool_use_op(t, op);
    int code = use ? -1 : default_identity(t);
    if (code < 0)
        code = check_request(t, use != 0);
    const bool named = tool_text(t, "identity") || tool_text(t, "requester");
    if (code >= 0)
        return code;
    pl_err e = named ? requester(t, who) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, tool_text(t, "identity") ? tool_text(t, "identity") : "--requester", e);
    if (use)
        return tool_use_request(t, use, named ? who : NULL);
    code = tool_document(t, pl_op_of(pl_span_str(op)), &document);
    if (code >= 0)
        return code;
    struct pl_approval_order o = {.op = op,
                                  .requester = who,
                                  .life_s = (int64_t)tool_number(t, "minutes", 5) * 60,
                                  .document = document.p,
                                  .document_bytes = document.n};
    return like ? renew(t, &o) : ask(t, &o);
}

/* ---- reading a request ---- */

static pl_err read_one(struct pl_approval **out, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_read(&text, path, PL_APPROVAL_BYTES_MAX));
    return pl_approval_open(out, text.p, text.n);
}

static pl_err check_names(const struct tool *t, struct pl_approval *a)
{
    struct tool_names names PL_CLEANUP(tool_names_close) = {0};
    if (!pl_approval_about(a)->targets)
        return tool_team_check(t, a);
    PL_TRY(tool_names_check(&names, t, a));
    if (tool_names_retired(&names, t, a))
        tool_note(t, "this request acts on retired shares; your folder has later ones");
    return PL_OK;
}

/* The SPKI hash of the key that will sign, if its public file says so. The key itself may need a
 * passphrase, which is asked for only after the signer has agreed. */
static bool find_reader(uint8_t out[static 32], const struct tool *t)
{
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE + sizeof(".pub")];
    const char *key = tool_nth_if_taken(t, "identity", 0);
    if (tool_nth_if_taken(t, "fido2", 0) || !tool_takes(t, "dir") ||
        (!key && pl_folder_key_name(own, tool_home_name(t)) != PL_OK))
        return false;
    return snprintf(path, sizeof(path), "%s.pub", key ? key : own) < (int)sizeof(path) &&
           tool_exists(path) && tool_key_digest(out, path) == PL_OK;
}

/* Shows the approver what a request asks for, if it can still be signed. */
static pl_err check_and_show(struct pl_approval *a, const struct tool *t)
{
    struct pl_summary_spec spec = {.request = &a, .requests = 1};
    const bool details = tool_approval_wants_details(t);
    uint8_t reader[32];
    PL_TRY(check_names(t, a));
    if (pl_restore_is_requested(a) && pl_team_is_folder(tool_home_name(t)))
        PL_TRY(pl_restore_check_request(a, tool_home_name(t),
                                        tool_nth_if_taken(t, "force", 0) != NULL));
    PL_TRY(pl_approval_await_date(a));
    if (!pl_approval_about(a)->targets && find_reader(reader, t))
        spec.reader = reader;
    pl_later_holds_foresee(a, tool_later_fate(t));
    if (details)
        tool_approval_show(stderr, a);
    else
        PL_TRY(tool_approval_summarise(stderr, &spec));
    providers_show(stderr, t, a);
    return details ? tool_approval_show_policy(stderr, a) : PL_OK;
}

/* ---- sign ---- */

static bool agreed(const struct tool *t)
{
    char answer[16] = "";
    size_t n = 0;
    if (tool_flag(t, "yes"))
        return true;
    fflush(stderr);
    pl_err e = tool_prompt((uint8_t *)answer, sizeof(answer) - 1, &n,
                           "Approve this request? Type yes", false);
    return e == PL_OK && n == 3 && memcmp(answer, "yes", 3) == 0;
}

static pl_err add_mine(const struct tool *t, struct pl_approval *a)
{
    struct pl_signing_key *key PL_CLEANUP(close_key) = NULL;
    const char *file = tool_text(t, "identity");
    char path[PL_HSM_PATH_SIZE];
    struct tool_home h;
    if (!file) {
        PL_TRY(tool_home(&h, t, false));
        PL_TRY(pl_folder_key_name(path, h.dir));
        file = path;
    }
    PL_TRY(pl_signing_key_open(&key, file));
    return pl_approval_sign(a, key);
}

/* By a passkey on a security key. */
static pl_err add_tap(const struct tool *t, struct pl_approval *a)
{
    struct pl_hsm_result *about PL_CLEANUP(free_result) = NULL;
    struct tool_fido2_assertion s;
    PL_TRY(pl_approval_describe(a, &about));
    PL_TRY(tool_fido2_sign_as(
        &s, pl_json_member(pl_span_str(pl_hsm_result_bytes(about, NULL)), "passkeys"),
        tool_text(t, "fido2"), tool_text(t, "fido2-device"), pl_approval_about(a)->challenge));
    return pl_approval_add_passkey(
        a, &(struct pl_passkey_assertion){.credential_id = {s.credential_id, s.credential_n},
                                          .authenticator_data = {s.tap.data, s.tap.data_n},
                                          .client_data = {s.tap.client, s.tap.client_n},
                                          .signature = {s.tap.sig, s.tap.sig_n}});
}

/* By having signed in for it. */
static pl_err add_token(const struct tool *t, struct pl_approval *a)
{
    struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_input_read_token(&token, tool_text(t, "token"), PL_TOKEN_BYTES + 2));
    return pl_approval_add_token(a, (struct pl_bytes){token.p, token.n});
}

static int sign_folder(struct tool *t)
{
    char own[PL_HSM_PATH_SIZE];
    const char *key = tool_text(t, "identity");
    if (tool_text(t, "fido2") || tool_text(t, "token"))
        return tool_usage(t, "a passkey or a token approves one request at a time; name its file");
    const pl_err e = key ? PL_OK : pl_folder_key_name(own, tool_home_name(t));
    return e == PL_OK ? tool_sign_folder(t, t->args[0], key ? key : own)
                      : tool_fail(t, tool_home_name(t), e);
}

static int check_losses(struct tool *t, const struct pl_approval *roster)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {};
    const int code = tool_team_begin(t, &team);
    return code < 0 ? tool_check_losses(t, &team, roster) : code;
}

int tool_approval_present(struct tool *t, struct pl_approval *a, const char *path)
{
    int code = tool_custodians_verify(t, a);
    if (code >= 0)
        return code;
    const pl_err e = check_and_show(a, t);
    if (e != PL_OK)
        return tool_use_fail(t, path, e);
    tool_team_warn_of_repairers(t, a);
    code = tool_review_as_signer(t, a);
    if (code < 0 && !pl_approval_about(a)->targets && pl_team_is_folder(tool_home_name(t)))
        code = check_losses(t, a);
    if (code < 0 && (pl_approval_about(a)->targets || pl_team_missing(a, NULL)))
        code = tool_check_as_signer(t, &a, 1);
    return code < 0 ? tool_check_new_tpms(t, a) : code;
}

static int sign(struct tool *t)
{
    struct pl_approval *a PL_CLEANUP(close_approval) = NULL;
    const char *stick = tool_text(t, "fido2"), *token = tool_text(t, "token");
    if ((tool_text(t, "identity") != NULL) + (stick != NULL) + (token != NULL) > 1)
        return tool_usage(t, "name the approver with --identity, --fido2 or --token");
    tool_approval_choose_details(t);
    if (tool_is_folder(t->args[0]))
        return sign_folder(t);
    pl_err e = read_one(&a, t->args[0]);
    int code =
        e == PL_OK ? tool_approval_present(t, a, t->args[0]) : tool_use_fail(t, t->args[0], e);
    if (code < 0)
        code = tool_check_overtaken(t, &a, 1, t->args[0]);
    if (code < 0 && !agreed(t))
        code = tool_use_fail(t, t->args[0], PL_FAIL(APPROVAL_REFUSED));
    if (code < 0)
        code = tool_settle_later_holds(t, a);
    if (code >= 0)
        return code;
    e = (stick ? add_tap : token ? add_token : add_mine)(t, a);
    if (e != PL_OK)
        return tool_use_fail(t, t->args[0], e);
    tool_team_say_next(t, a);
    return tool_deliver(t, pl_approval_bytes(a).p);
}

/* ---- show ---- */

/* Whether it has signatures, but too few. If they cannot be counted, a person is told so, whereas
 * scripts get the released word. */
static bool is_only_signed(const struct pl_approval *a)
{
    if (strcmp(pl_approval_state(a), "approved") != 0)
        return false;
    return pl_approval_is_uncounted(a) ? tool_columns() > 0 : pl_approval_missing(a) > 0;
}

static pl_err print_one(const struct tool *t, struct pl_approval *a, const char *path)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_APPROVAL_JSON);
    struct pl_jw j = pl_jw(&w);
    if (!t->json) {
        tool_approval_show(stdout, a);
        if (!is_only_signed(a))
            printf("state      %s\n", pl_approval_state(a));
        else if (pl_approval_is_uncounted(a))
            printf("state      signed; only a member's folder shows whether that is enough\n");
        else
            printf("state      signed, but %zu more must sign\n", pl_approval_missing(a));
        return PL_OK;
    }
    PL_TRY(tool_approval_json(&j, a, path));
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* Fails unless the request is consistent and has not expired, and each approval in it is valid. */
static int show_file(struct tool *t, const char *path)
{
    struct pl_approval *a PL_CLEANUP(close_approval) = NULL;
    pl_err e = read_one(&a, path);
    if (e == PL_OK)
        e = check_names(t, a);
    if (e == PL_OK)
        e = print_one(t, a, path);
    if (e == PL_OK && !t->json) {
        if (tool_flag(t, "details"))
            printf("nonce      %s\n", pl_approval_about(a)->nonce);
        providers_show(stdout, t, a);
        e = tool_approval_shows_details(stdout) ? tool_approval_show_policy(stdout, a) : PL_OK;
    }
    for (size_t i = 0; e == PL_OK && i < pl_approval_about(a)->signatures; i++)
        e = pl_approval_signature_at(a, i)->error;
    if (e == PL_OK)
        e = pl_approval_current(a);
    return e == PL_OK ? TOOL_DONE : tool_use_fail(t, path, e);
}

struct listing {
    struct tool_table table;
    struct pl_wr w;
    struct pl_jw j;
    struct tool_names names;
};

static const char *listed_state(const struct tool *t, struct listing *l, struct pl_approval *a)
{
    if (pl_approval_about(a)->signatures && pl_approval_is_uncounted(a))
        (void)!tool_names_check_team(&l->names, t, a); /* or else it stays uncounted */
    return is_only_signed(a) ? "signed" : pl_approval_state(a);
}

/* Other files are passed over; one of ours that does not hold is shown as such. */
static pl_err list_one(const struct tool *t, struct listing *l, const char *path, const char *name)
{
    char shown[PL_HSM_NAME_MAX + 1];
    static const struct pl_approval_info unreadable = {.key = "", .op = ""};
    struct pl_approval *a PL_CLEANUP(close_approval) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char until[PL_TIME_LEN + 1] = "";
    if (tool_read(&text, path, PL_APPROVAL_BYTES_MAX) != PL_OK ||
        !(pl_text_from(pl_wr_span(&text), "\"pleiad-approval-file-1\"").n ||
          pl_text_from(pl_wr_span(&text), "\"pleiad-roster-request-1\"").n))
        return PL_OK;
    const pl_err e = pl_approval_open(&a, text.p, text.n);
    if (t->json)
        return a ? tool_approval_json(&l->j, a, name) : PL_OK;
    const struct pl_approval_info *info = a ? pl_approval_about(a) : &unreadable;
    if (a)
        pl_time_format(until, info->expires_s);
    tool_cell(&l->table, name);
    tool_cell(&l->table, info->op);
    tool_cell(&l->table, pl_team_key_name(shown, info->key));
    tool_cellf(&l->table, "%zu", info->signatures);
    tool_cell(&l->table, a ? listed_state(t, l, a) : pl_error_name(e));
    tool_cell(&l->table, until);
    return PL_OK;
}

static pl_err print_list(const struct tool *t, struct listing *l)
{
    if (!t->json)
        return tool_table_print(t, &l->table);
    PL_TRY(pl_wr_end(&l->w));
    return tool_json(t, pl_wr_span(&l->w));
}

static int list(struct tool *t, const char *dir, bool with_paths)
{
    static const char *const heads[] = {"FILE", "OPERATION", "KEY", "APPROVALS", "STATE", "UNTIL"};
    struct dirent **found = NULL;
    int n = scandir(dir, &found, NULL, alphasort);
    pl_err e = n < 0 ? PL_FAIL(FILE_MISSING) : PL_OK;
    struct listing l = {.table = tool_table(6, heads), .w = pl_wr_heap(64 << 20)};
    l.j = pl_jw(&l.w);
    pl_jw_open(&l.j, '[');
    for (int i = 0; i < n; i++) {
        char path[PATH_MAX];
        int len = snprintf(path, sizeof(path), "%s/%s", dir, found[i]->d_name);
        if (e == PL_OK && i < LIST_FILES && len > 0 && (size_t)len < sizeof(path))
            e = list_one(t, &l, path, with_paths ? path : found[i]->d_name);
        free(found[i]);
    }
    free(found);
    pl_jw_close(&l.j, ']');
    if (e == PL_OK)
        e = print_list(t, &l);
    pl_wr_free(&l.table.cells);
    pl_wr_free(&l.w);
    tool_names_close(&l.names);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, dir, e);
}

static int show(struct tool *t)
{
    const char *waiting = t->n_args ? NULL : tool_agent_waiting();
    const char *path = t->n_args ? t->args[0] : ".";
    tool_approval_choose_details(t);
    if (waiting)
        return list(t, waiting, true);
    if (!tool_is_folder(path))
        return show_file(t, path);
    const int code = list(t, path, false);
    return code != TOOL_DONE || t->json ? code : tool_summarise_folder(t, path);
}

/* ---- export ---- */

static pl_err write_body(struct pl_wr *out, const struct tool *t,
                         const struct pl_approval_signature *by)
{
    const char *audience = tool_text(t, "audience");
    const struct pl_api_approval_export m = {.approval = tool_span(by->envelope),
                                             .has_audience = audience != NULL,
                                             .audience = audience};
    return pl_api_write_approval_export(out, &m);
}

/* The key that the vault answers with is believed because the vault was verified on this very
 * connection; a reader elsewhere has it from here. */
static pl_err deliver_jws(const struct tool *t, const struct pl_answer *a)
{
    size_t room = pl_api_scratch(PL_API_approval_exported) + 64;
    void *scratch PL_CLEANUP(free_bytes) = malloc(room);
    PL_REQUIRE(scratch, NO_MEMORY);
    struct pl_arena arena = pl_arena(scratch, room);
    struct pl_api_in in = {.body = pl_span(a->body, a->n), .scratch = &arena};
    struct pl_api_approval_exported m;
    const char *jwks = tool_text(t, "jwks");
    PL_TRY(pl_api_read_approval_exported(&m, &in));
    if (jwks)
        PL_TRY(pl_file_write(jwks, m.jwks, 0644, PL_FILE_NEW));
    if (t->json)
        return tool_json(t, in.body);
    tool_put(stdout, m.jws);
    putchar('\n');
    return PL_OK;
}

static pl_err reissue(struct tool *t, struct tool_job *j, const struct pl_approval_signature *by)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_STATEMENT_BYTES);
    struct pl_answer a PL_CLEANUP(pl_answer_free) = {0};
    struct pl_place place;
    PL_TRY(pl_place_parse(&place, tool_text(t, "vault")));
    PL_TRY(write_body(&body, t, by));
    const struct pl_call_order order = {.place = &place,
                                        .anchor = j->anchor,
                                        .method = "POST",
                                        .path = "/v1/approvals/export",
                                        .body = body.p,
                                        .body_bytes = body.n};
    j->report.vaults = 1;
    PL_TRY(pl_vault_call(j->app, &order, &a, &j->report.vault[0]));
    return deliver_jws(t, &a);
}

static int export_(struct tool *t)
{
    struct pl_approval *a PL_CLEANUP(close_approval) = NULL;
    struct tool_job j PL_CLEANUP(free_job) = {0};
    size_t by = (size_t)tool_number(t, "by", 1);
    pl_err e = read_one(&a, t->args[0]);
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    if (by > pl_approval_about(a)->signatures)
        return tool_usage(t, "the file has %zu approvals", pl_approval_about(a)->signatures);
    int code = tool_job_begin(t, &j, TOOL_APP);
    if (code >= 0)
        return code;
    return tool_job_done(t, &j, t->args[0], reissue(t, &j, pl_approval_signature_at(a, by - 1)));
}

/* ---- the table ---- */

static const struct tool_opt request_opts[] = {
    {.name = "op",
     .arg = TOOL_CHOICE,
     .meta = "OP",
     .choices = "export,delete,freeze,unfreeze,restore,destroy,describe,read-policy,update-policy,"
                "promote,retire,revoke,sign,verify,wrap,unwrap,mac,mac-verify,derive,agree,rotate",
     .help = "the operation to approve (default export)"},
    TOOL_DOCUMENT_OPTS,
    TOOL_SIGNED_AT_OPT,
    TOOL_USER_ID_OPT,
    TOOL_SIGNING_OPTS(TOOL_SIGNED_FORMATS, TOOL_SIGNING_SCHEMES "," TOOL_OAEP_SCHEMES ",pkcs1"),
    TOOL_SIGNATURE_OPT(false),
    TOOL_CONTEXT_OPT,
    TOOL_TAG_OPT(false),
    TOOL_MIN_VERSION_OPT,
    TOOL_KEY_OPT(false),
    TOOL_DESCRIPTOR_OPT,
    TOOL_OWN_ANCHOR_OPT,
    {.name = "like",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "take the vaults and policies from an earlier file, without contacting a vault"},
    {.name = "identity",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the client key that will use the approval; a file is created if it is missing"},
    {.name = "requester",
     .arg = TOOL_TEXT,
     .meta = "KEY",
     .help = "instead, for another client: its public key file, or the SHA-256 of its SPKI"},
    {.name = "minutes",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 55,
     .help = "the validity period, plus five minutes for clock skew (default 5)"},
    TOOL_CLAIM_OPTS,
    TOOL_CONSOLE_OPTS,
    {.name = "signatures",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = PL_STATEMENTS_MAX,
     .help = "with --to: wait for this many (default: as many as the policy asks for)"},
    TOOL_AS_OPT(TOOL_AS_DEFAULT),
    TOOL_TOKEN_OPT,
    TOOL_DEADLINE_OPT,
    TOOL_REPORT_OPT,
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt sign_opts[] = {
    TOOL_CERTIFICATES_OPT,
    {.name = "identity",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the approver's private key (default: the folder's)"},
    {.name = "fido2",
     .arg = TOOL_TEXT,
     .meta = "GROUP/NAME",
     .help =
         "approve with the passkey of this principal, or of team/MEMBER, on a FIDO2 security key"},
    {.name = "fido2-device",
     .arg = TOOL_TEXT,
     .meta = "PATH",
     .help = "the security key, such as /dev/hidraw0 (default: one that has the passkey)"},
    {.name = "token",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "approve with an ID token issued for the nonce that `approval show --details` prints"},
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "sign although a check fails or cannot be run, or a restriction would end"},
    {.name = "accept-unaccounted",
     .arg = TOOL_FLAG,
     .help = "remove a vault although it may hold copies that no descriptor explains"},
    TOOL_TPM_OPT,
    TOOL_DETAILS_OPT,
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation"},
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    TOOL_HOME_OPT,
    {0},
};

static const struct tool_opt show_opts[] = {TOOL_DETAILS_OPT, TOOL_HOME_OPT, {0}};
static const struct tool_opt export_opts[] = {
    TOOL_ANCHOR_OPT,
    {.name = "vault",
     .arg = TOOL_TEXT,
     .meta = "ID@HOST:PORT",
     .required = true,
     .help = "the vault that verifies and signs the approval"},
    {.name = "audience", .arg = TOOL_TEXT, .meta = "TEXT", .help = "the audience (the aud claim)"},
    {.name = "by",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = PL_STATEMENTS_MAX,
     .help = "the number of the approval in the file (default 1)"},
    {.name = "jwks",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "write the vault's key as a JWK set to a new file"},
    TOOL_REPORT_OPT,
    TOOL_HOME_OPT,
    {0},
};

const struct tool_cmd tool_approval[] = {
    {.verb = "request",
     .summary = "write a request for approval of one operation at all vaults of a key",
     .args = "[FILE]",
     .max_args = 1,
     .opts = request_opts,
     .example = "pleiad approval request --op export --key backup.key --out ask.json",
     .run = request},
    {.verb = "sign",
     .summary = "show a request that is in a file, and approve it",
     .args = "FILE|FOLDER",
     .min_args = 1,
     .max_args = 1,
     .opts = sign_opts,
     .example = "pleiad approval sign ask.json --identity alice.pem --out approved.json",
     .run = sign},
    {.verb = "show",
     .summary = "verify a request or a folder of them, and show what it asks and who has signed",
     .args = "[FILE|FOLDER]",
     .max_args = 1,
     .opts = show_opts,
     .example = "pleiad approval show ask.json",
     .run = show},
    {.verb = "export",
     .summary = "have a vault verify an approval and sign it as a JWS of its own",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = export_opts,
     .example = "pleiad approval export approved.json --anchor anchor.json --vault "
                "0123...@127.0.0.1:7801 --jwks vault.jwks > approved.jws",
     .run = export_},
    {0},
};
