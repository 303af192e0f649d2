#include "tools/key/given.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/key.h"
#include "tools/cli/asking.h"
#include "tools/cli/keys.h"
#include "tools/cli/session.h"
#include "tools/client.h"

#include <stdio.h>
#include <unistd.h>

enum { NAME_SIZE = 2 * PL_HSM_NAME_MAX + 2, JSON_BYTES = 4096 };

pl_err tool_split_secret(struct tool *t, struct pl_secret *out)
{
    const uint64_t n = tool_number(t, "generate", 0);
    if (n) {
        PL_TRY(pl_secret_new(out, n));
        return pl_random(out->p, out->n);
    }
    PL_TRY(pl_secret_new(out, TOOL_SECRET_MAX));
    return tool_secret(out->p, TOOL_SECRET_MAX, &out->n, isatty(STDIN_FILENO));
}

static int refuse_options(struct tool *t, const char *const *other)
{
    for (; *other; other++)
        if (tool_text(t, *other))
            return tool_usage(t, "--%s does not go with --application", *other);
    return -1;
}

static const char *full_name(char out[static NAME_SIZE], const struct tool *t)
{
    (void)snprintf(out, NAME_SIZE, "%s/%s", tool_text(t, "application"), tool_text(t, "name"));
    return out;
}

/* ---- Giving ---------------------------------------------------------------------------------- */

/* The secret leaves the memory here, before the request begins to wait. */
static pl_err make_request(struct pl_waiting **out, struct tool *t)
{
    struct tool_requests r PL_CLEANUP(tool_requests_end) = {0};
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct tool_home home;
    struct pl_gift_spec spec = {.application = tool_text(t, "application"),
                                .name = tool_text(t, "name"),
                                .secret = &secret,
                                .k = (unsigned)tool_number(t, "k", 0),
                                .n = (unsigned)tool_number(t, "n", 0),
                                .min_vaults = (unsigned)tool_number(t, "min-vaults", 0),
                                .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
    (void)tool_diversity(t, &spec.vendors); /* the caller has checked it */
    PL_TRY(tool_requests_begin(&r, t));
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_caller(&app, &home, true, (struct pl_app_config){.no_tee = true}));
    spec.app = app;
    PL_TRY(pl_waiting_check_gift(r.keys.hsm, &spec));
    PL_TRY(tool_split_secret(t, &secret));
    return pl_waiting_give(out, r.keys.hsm, r.team, &spec);
}

/* In a team whose quorum is one administrator, nobody else has to approve. */
static pl_err complete_alone(struct tool_asking *a)
{
    struct tool_each *e = &a->session.keys;
    PL_TRY(tool_requests_examine(&a->session, a->request));
    for (size_t i = 0; i < e->keys; i++) {
        struct pl_admin *key PL_CLEANUP(pl_admin_cleanup) = NULL;
        PL_TRY(tool_each_admin(&key, e, &e->key[i]));
        PL_TRY(pl_waiting_apply(a->request, i, key));
    }
    tool_asking_close(a);
    a->state = TOOL_COMPLETED;
    return PL_OK;
}

static pl_err print_json(const struct tool *t, const struct tool_asking *a, const char *name)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "name", name);
    pl_jw_key(&j, "request");
    pl_jw_open(&j, '{');
    pl_waiting_put(&j, pl_waiting_about(a->request));
    pl_jw_close(&j, '}');
    pl_jw_put_text(&j, "split", a->state == TOOL_COMPLETED ? "given" : "requested");
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static int await_approval(struct tool_asking *a, struct tool *t, const char *name)
{
    if (pl_team_about(a->session.team)->quorum == 1) {
        const pl_err e = complete_alone(a);
        return e == PL_OK ? -1 : tool_request_fail(t, name, e);
    }
    if (tool_is_typed(t))
        return tool_asking_wait(a);
    tool_asking_tell(a);
    return -1;
}

int tool_key_give(struct tool *t)
{
    static const char *const others[] = {"descriptor", "anchor",   "grant",        "policy",
                                         "owner",      "registry", "auto-migrate", NULL};
    struct tool_asking a PL_CLEANUP(tool_asking_end) = {0};
    char buffer[NAME_SIZE];
    const char *name = full_name(buffer, t);
    int code = refuse_options(t, others);
    if (code >= 0)
        return code;
    tool_note_unused(t, "anew", "with --application");
    tool_note_unused(t, "report", "with --application");
    if (tool_exists(tool_home_name(t)) && !pl_team_is_folder(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "only a team gives secrets to applications; a sole owner names the "
                              "builds in the file of --policy");
    pl_err e = make_request(&a.request, t);
    if (e != PL_OK)
        return tool_use_fail(t, name, e);
    tool_ask(&a, t);
    if (a.state == TOOL_UNASKED) {
        tool_note(t, "the application has not got the secret; repeat the command");
        return tool_asking_exit(&a, TOOL_REFUSED);
    }
    code = await_approval(&a, t, name);
    if (code >= 0)
        return code;
    e = t->json ? print_json(t, &a, name) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, "standard output", e);
    if (a.state == TOOL_COMPLETED && !t->json)
        printf("the application's builds can now read %s\n", name);
    return a.state == TOOL_COMPLETED ? TOOL_DONE : TOOL_REFUSED;
}

/* ---- Reading --------------------------------------------------------------------------------- */

int tool_key_recover_given(struct tool *t)
{
    static const char *const others[] = {"key",       "descriptor", "approval", "registry",
                                         "diversity", "linger",     "report",   NULL};
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_hsm_result *secret PL_CLEANUP(pl_result_cleanup) = NULL;
    char name[NAME_SIZE];
    struct pl_span bytes;
    int code = refuse_options(t, others);
    if (code < 0 && !tool_text(t, "name"))
        code = tool_usage(t, "--application needs the secret's --name");
    if (code < 0)
        code = tool_connect(&hsm, t,
                            PL_HSM_CONFIG(.as_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER),
                            tool_text(t, "identity"));
    if (code >= 0)
        return code;
    pl_err e = pl_hsm_secret_given(hsm, full_name(name, t), 0, &secret);
    if (e != PL_OK)
        return tool_use_fail(t, name, e);
    bytes.p = pl_hsm_result_bytes(secret, &bytes.n);
    e = tool_out_bytes(bytes, true);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}
