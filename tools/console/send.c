#include "tools/console/send.h"
#include "private/cleanup.h"
#include "tools/team/team.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

enum { WAIT_MS = 1000 };

static volatile sig_atomic_t interrupted;

static void on_signal(int number) { interrupted = number; }

void tool_console_announce(const struct pl_inbox *inbox, const struct pl_approval *request)
{
    struct pl_hsm_result *qr = NULL;
    if (isatty(STDERR_FILENO) && pl_inbox_qr(&qr, pl_inbox_link(inbox)) == PL_OK) {
        /* White on black, whatever the terminal's own colours are. */
        for (const char *line = pl_hsm_result_bytes(qr, NULL); *line;) {
            const size_t n = strcspn(line, "\n");
            fprintf(stderr, "  \033[97;40m%.*s\033[0m\n", (int)n, line);
            line += n + 1;
        }
        pl_hsm_result_free(qr);
    }
    fprintf(stderr, "Approve at  %s\nCode        %s (the page must show the same)\n",
            pl_inbox_link(inbox), pl_approval_about(request)->code);
}

static size_t missing(const struct tool *t, const struct pl_approval *request)
{
    const size_t wanted = tool_takes(t, "signatures") ? (size_t)tool_number(t, "signatures", 0) : 0;
    const size_t have = pl_approval_about(request)->signatures;
    if (wanted == 0)
        return pl_approval_missing(request);
    return wanted > have ? wanted - have : 0;
}

static void report_signers(const struct pl_approval *request, size_t from)
{
    const struct pl_approval_signature *s;
    for (size_t i = from; (s = pl_approval_signature_at(request, i)); i++) {
        fputs("Approved by ", stderr);
        tool_put(stderr, s->principal[0] ? s->principal : "someone whom the policy does not name");
        fputc('\n', stderr);
    }
}

static pl_err await(const struct tool *t, struct pl_inbox *inbox, struct pl_approval *request)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    for (size_t left; (left = missing(t, request)) > 0;) {
        const size_t had = pl_approval_about(request)->signatures;
        fprintf(stderr, "Waiting for %zu%s approval%s\n", left, had ? " more" : "",
                left == 1 ? "" : "s");
        for (size_t added = 0; added == 0;) {
            PL_REQUIRE(!interrupted, NET_CANCELLED);
            PL_TRY(pl_inbox_wait(inbox, request, WAIT_MS, &added));
        }
        report_signers(request, had);
    }
    return PL_OK;
}

pl_err tool_console_ask(struct pl_inbox **out, const struct tool *t, struct pl_approval *request)
{
    char token_path[PL_HSM_PATH_SIZE];
    const struct pl_inbox_config console = tool_console_config(t, token_path);
    PL_TRY(pl_inbox_post(out, &console, request));
    tool_console_announce(*out, request);
    return await(t, *out, request);
}

/* A request to sign a file names it, unless its name is no text. */
pl_err tool_claim_request(struct pl_approval *request, const struct tool *t)
{
    const char *name = tool_nth_if_taken(t, "file-name", 0);
    if (!name && t->n_args && strcmp(pl_approval_about(request)->op, "sign") == 0 &&
        strcmp(t->args[0], "-") != 0 && pl_utf8_ok(pl_span_str(t->args[0])))
        name = strrchr(t->args[0], '/') ? strrchr(t->args[0], '/') + 1 : t->args[0];
    return pl_approval_set_claims(request, tool_nth_if_taken(t, "reason", 0), name);
}

pl_err tool_open_request(struct pl_approval **out, const struct tool *t, const char *text)
{
    PL_TRY(pl_approval_open(out, text, strlen(text)));
    return tool_claim_request(*out, t);
}

int tool_deliver_request(const struct tool *t, const char *text)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_inbox *inbox = NULL;
    const char *url = tool_text(t, "to"), *out = tool_text(t, "out");
    pl_err e = tool_open_request(&request, t, text);
    if (e != PL_OK)
        return tool_use_fail(t, "the request", e);
    if (!url)
        return tool_deliver(t, pl_approval_bytes(request).p);
    if (out && access(out, F_OK) == 0) /* before anyone is asked to approve */
        return tool_fail(t, out, PL_FAIL(FILE_EXISTS));
    e = tool_team_check(t, request);
    if (e == PL_OK)
        e = tool_console_ask(&inbox, t, request);
    const int code =
        e == PL_OK ? tool_deliver(t, pl_approval_bytes(request).p) : tool_use_fail(t, url, e);
    pl_inbox_close(inbox, code == TOOL_DONE ? PL_INBOX_COLLECTED : PL_INBOX_WITHDRAWN);
    return code;
}
