/* pleiad policy explain: what the vaults of a key would answer to an operation, and why. */
#include "api/api.h"
#include "policy/statement.h"
#include "tools/document.h"
#include "tools/policy_simulate.h"
#include "tools/policy_vaults.h"
#include "tools/seats.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

struct job {
    struct tool_seats s;
    char op[32];
    struct pl_wr read; /* the operation's parameter, if the options say it */
    struct pl_admin_question question;
};

static void job_end(struct job *j)
{
    tool_seats_end(&j->s);
    pl_wr_free(&j->read);
}

/* Read in any case: it is a vault's word, and stands in our JSON. */
static pl_err explain_one(const struct tool *t, const char *endpoint, struct pl_span text)
{
    if (!t->json) {
        const struct pl_span code = pl_json_member(text, "code");
        char word[80];
        snprintf(word, sizeof(word), "%.*s", (int)code.n, (const char *)code.p);
        printf("%s: ", endpoint);
        tool_put(stdout, word);
        putchar('\n');
    }
    return tool_explained(t, text);
}

/* What each vault would answer: the first in full, of the others what differs from it. */
static pl_err print_explained(struct tool *t, const struct tool_seats *s, struct pl_report *r)
{
    struct pl_span first = {0};
    struct pl_wr out PL_CLEANUP(pl_wr_free) =
        pl_wr_heap((size_t)PL_VAULTS_MAX * PL_LIMIT_RESPONSE_BYTES);
    struct pl_jw w = pl_jw(&out);
    pl_jw_open(&w, '[');
    for (size_t i = 0; i < r->vaults; i++) {
        struct pl_span text = tool_span(pl_admin_vault_at(s->admin, i)->answer);
        if (!text.n)
            continue;
        const bool again = first.n && pl_span_eq(text, first);
        pl_err e = again ? PL_OK : explain_one(t, r->vault[i].endpoint, text);
        if (e != PL_OK) {
            r->vault[i].why = e;
            continue;
        }
        pl_jw_raw(&w, text);
        first = first.n ? first : text;
    }
    pl_jw_close(&w, ']');
    PL_TRY(pl_wr_end(&out));
    return t->json ? tool_json(t, pl_wr_span(&out)) : PL_OK;
}

/* ---- which request ---- */

/* The operation and its parameter: as the arguments say, or else as the approvals do. */
static int name_request(struct tool *t, struct job *j)
{
    const struct pl_span file = pl_wr_span(&j->s.approvals.text[0]);
    const struct pl_span word = pl_json_member(pl_json_member(file, "statement"), "op");
    struct pl_span document = pl_json_member(file, "document");
    int code = -1;
    if (t->n_args)
        snprintf(j->op, sizeof(j->op), "%s", t->args[0]);
    else if (word.n > 2)
        snprintf(j->op, sizeof(j->op), "%.*s", (int)word.n - 2, (const char *)word.p + 1);
    else
        return tool_usage(t, "name an operation, or give --approval");
    for (char *p = j->op; *p; p++)
        *p = *p == '-' ? '_' : *p;
    const enum pl_op op = pl_op_of(pl_span_str(j->op));
    /* Without a profile, the answer says who may do the operation at all. */
    if (!document.n && !(pl_about_profile(op) && !tool_text(t, "profile"))) {
        code = tool_document(t, op, &j->read);
        document = pl_wr_span(&j->read);
    }
    j->question = (struct pl_admin_question){.op = j->op, .document = {document.p, document.n}};
    return code;
}

/* The number says all of it. */
static int name_refusal(struct tool *t, struct job *j)
{
    uint8_t number[16];
    if (t->n_args)
        return tool_usage(t, "--refused identifies the request, so leave out %s", t->args[0]);
    if (pl_unb64u_exact(number, sizeof(number), pl_span_str(tool_text(t, "refused"))) != PL_OK)
        return tool_usage(t, "--refused takes the 22-character request id from the denial");
    j->question = (struct pl_admin_question){.refused = tool_text(t, "refused")};
    return -1;
}

/* ---- a data owner's key ---- */

static bool read_owned_handle(uint8_t out[static 16], struct tool *t)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_json j;
    const char *path = tool_text(t, "descriptor");
    struct stat about; /* a pipe could not be read again */
    if (!path || stat(path, &about) != 0 || !S_ISREG(about.st_mode) ||
        tool_read(&file, path, TOOL_FILE_MAX) != PL_OK)
        return false;
    pl_json_init(&j, pl_json_member(pl_wr_span(&file), "handle"));
    return pl_span_is(pl_json_member(pl_wr_span(&file), "typ"), "\"pleiad-owned-key-1\"") &&
           pl_json_b64u_exact(&j, out, 16);
}

static pl_err print_only(struct tool *t, const char *endpoint, struct pl_span text)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n + 2);
    PL_TRY(explain_one(t, endpoint, text));
    pl_wr_u8(&out, '[');
    pl_wr_bytes(&out, text);
    pl_wr_u8(&out, ']');
    PL_TRY(pl_wr_end(&out));
    return t->json ? tool_json(t, pl_wr_span(&out)) : PL_OK;
}

/* Any listed vault may have the key, and only the one that refused can decode the number. */
static pl_err ask_listed(struct tool *t, struct tool_job *j, const uint8_t handle[static 16])
{
    static struct pl_place place[PL_VAULTS_MAX];
    char name[PL_B64U_LEN(16) + 1], path[64], body[64];
    size_t places;
    pl_err result = PL_FAIL(DENIED);
    PL_TRY(pl_hsm_folder_vaults(place, &places, j->h.dir));
    pl_b64u(name, pl_span(handle, 16));
    (void)snprintf(path, sizeof(path), "/v1/keys/%s/policy/explain", name);
    (void)snprintf(body, sizeof(body), "{\"refused\":\"%s\"}", tool_text(t, "refused"));
    for (size_t i = 0; i < places; i++) {
        struct pl_answer answer PL_CLEANUP(pl_answer_free) = {0};
        const struct pl_call_order order = {.place = &place[i],
                                            .anchor = j->anchor,
                                            .method = "POST",
                                            .path = path,
                                            .body = body,
                                            .body_bytes = strlen(body),
                                            .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
        const pl_err e = pl_vault_call(j->app, &order, &answer, NULL);
        if (e == PL_OK)
            return print_only(t, place[i].endpoint, pl_span(answer.body, answer.n));
        result = pl_err_code(e) == PL_E_DENIED ? result : e;
    }
    return result;
}

/* For a member of the team, who has no grant. */
static int explain_owned(struct tool *t, struct job *job, const uint8_t handle[static 16])
{
    struct tool_job *j = &job->s.j;
    j->identity = tool_text(t, "identity");
    int code = name_refusal(t, job);
    if (code < 0)
        code = tool_job_begin(t, j, tool_job_who(t, TOOL_OWNER));
    if (code >= 0)
        return code;
    const pl_err e = ask_listed(t, j, handle);
    if (e == PL_OK)
        tool_note(
            t,
            "only the key's owner can agree to another build, with `pleiad grant amend --policy`");
    return tool_job_done(t, j, tool_text(t, "descriptor"), e);
}

int tool_policy_explain_run(struct tool *t)
{
    struct job j PL_CLEANUP(job_end) = {.s = {.name = tool_text(t, "name")}};
    uint8_t handle[16];
    const bool has_grant = tool_anchor_is_grant(t), is_owned = read_owned_handle(handle, t);
    if (is_owned && !tool_text(t, "refused"))
        return tool_usage(
            t, "a data owner's key takes only --refused; `pleiad grant show` prints its policy");
    if (is_owned && !has_grant)
        return explain_owned(t, &j, handle);
    int code = is_owned ? tool_seats_begin_owned(t, &j.s) : tool_seats_begin(t, &j.s);
    if (code < 0)
        code = tool_text(t, "refused") ? name_refusal(t, &j) : name_request(t, &j);
    if (code >= 0)
        return code;
    const struct pl_admin_options options = {.approval = j.s.approvals.file,
                                             .approvals = j.s.approvals.n,
                                             .client_key = j.s.j.identity != NULL};
    pl_err e = pl_admin_explain(j.s.admin, &j.question, &options);
    j.s.j.report = *pl_admin_report(j.s.admin);
    if (e == PL_OK || pl_err_code(e) == PL_E_KEYS_SOME)
        e = print_explained(t, &j.s, &j.s.j.report);
    else if (tool_seats_answered(&j.s))
        return tool_app_fail(t, j.s.j.app, j.op, e);
    return tool_seats_done(t, &j.s.j, e);
}

const struct tool_opt tool_policy_explain_opts[] = {
    TOOL_SEATS_OPTS,
    TOOL_PINNED_NAME_OPT,
    TOOL_DOCUMENT_OPTS,
    TOOL_APPROVAL_OPT,
    {.name = "refused",
     .arg = TOOL_TEXT,
     .meta = "NUMBER",
     .help = "explain the denial that had this request id"},
    {0}};
