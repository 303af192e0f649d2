/* The requester's side of a console's inbox. pleiad-console(1) describes the three routes. */
#include "client/inbox/http.h"
#include "platform/platform.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { POLL_MS = 500, MESSAGE_SIZE = 300, RECEIPT_SIZE = 65 };

struct pl_inbox {
    struct pl_inbox_http *http;
    char path[sizeof("/inbox/") + 64], link[PL_INBOX_URL_SIZE];
    char receipt[RECEIPT_SIZE]; /* permits closing; empty if someone else posted it first */
    int64_t next_poll_ms;
};

/* Copies a string member, and replaces all but printable ASCII, since it may reach a terminal. */
static bool member_text(char *out, size_t cap, struct pl_span object, const char *name)
{
    struct pl_json j;
    const bool found = pl_json_str(pl_json_at(&j, object, name), out, cap, 1, NULL);
    if (!found)
        out[0] = '\0';
    for (char *p = out; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    return found;
}

static pl_err refusal(long status, struct pl_span body)
{
    char code[64], message[MESSAGE_SIZE];
    if (!member_text(code, sizeof(code), body, "code"))
        return pl_hsm_explain(PL_FAIL(CONSOLE_ANSWER), "HTTP status %ld", status);
    member_text(message, sizeof(message), body, "message");
    const pl_err known[] = {PL_FAIL(APPROVAL_REFUSED), PL_FAIL(STATEMENT_EXPIRED),
                            PL_FAIL(STATEMENT_EARLY), PL_FAIL(STATEMENT_SPENT)};
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        if (strcmp(code, pl_error_name(known[i])) == 0)
            return pl_hsm_explain(known[i], "the console says: %s", message);
    return pl_hsm_explain(PL_FAIL(CONSOLE_REFUSED), "%s", message);
}

static pl_err call(struct pl_wr *out, struct pl_inbox *inbox, const char *path, struct pl_span body)
{
    long status = 0;
    *out = pl_wr_heap(PL_APPROVAL_BYTES_MAX);
    PL_TRY(pl_inbox_http_call(inbox->http, path, body, out, &status));
    return status == 200 ? PL_OK : refusal(status, pl_wr_span(out));
}

static pl_err post(struct pl_inbox *inbox, const struct pl_inbox_config *config,
                   const struct pl_approval *request)
{
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = {0};
    snprintf(inbox->path, sizeof(inbox->path), "/inbox/%s",
             pl_hex32(pl_approval_about(request)->challenge).text);
    PL_TRY(pl_inbox_http_open(&inbox->http, config));
    PL_TRY(call(&answer, inbox, "/inbox", pl_span_of(pl_approval_bytes(request))));
    if (!member_text(inbox->link, sizeof(inbox->link), pl_wr_span(&answer), "link"))
        return pl_hsm_explain(PL_FAIL(CONSOLE_ANSWER), "the answer has no link");
    member_text(inbox->receipt, sizeof(inbox->receipt), pl_wr_span(&answer), "receipt");
    inbox->receipt[strspn(inbox->receipt, "0123456789abcdef")] = '\0';
    return PL_OK;
}

static void inbox_free(struct pl_inbox *inbox)
{
    pl_inbox_http_close(inbox->http);
    free(inbox);
}

pl_err pl_inbox_post(struct pl_inbox **out, const struct pl_inbox_config *config,
                     const struct pl_approval *request)
{
    struct pl_inbox_config c = PL_OR_DEFAULTS(config);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(request, CALL_ARGUMENT);
    struct pl_inbox *inbox = calloc(1, sizeof(*inbox));
    PL_REQUIRE(inbox, NO_MEMORY);
    const pl_err e = post(inbox, &c, request);
    if (e == PL_OK)
        *out = inbox;
    else
        inbox_free(inbox);
    return e;
}

const char *pl_inbox_link(const struct pl_inbox *inbox) { return inbox->link; }

static bool has_envelope(const struct pl_approval *a, struct pl_bytes envelope)
{
    const struct pl_approval_signature *s;
    for (size_t i = 0; (s = pl_approval_signature_at(a, i)); i++)
        if (pl_span_eq(pl_span_of(s->envelope), pl_span_of(envelope)))
            return true;
    return false;
}

static pl_err collect(struct pl_inbox *inbox, struct pl_approval *request, size_t *added)
{
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = {0};
    struct pl_approval *copy PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_approval_signature *s;
    const pl_err e = call(&answer, inbox, inbox->path, pl_span(NULL, 0));
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_NET_CONNECT ? PL_OK : e;
    if (pl_approval_open(&copy, answer.p, answer.n) != PL_OK ||
        memcmp(pl_approval_about(copy)->challenge, pl_approval_about(request)->challenge, 32) != 0)
        return pl_hsm_explain(PL_FAIL(CONSOLE_ANSWER), "it returned an altered request");
    for (size_t i = 0; (s = pl_approval_signature_at(copy, i)); i++)
        if (!has_envelope(request, s->envelope))
            *added += pl_approval_add_envelope(request, s->envelope) == PL_OK;
    return PL_OK;
}

pl_err pl_inbox_wait(struct pl_inbox *inbox, struct pl_approval *request, unsigned wait_ms,
                     size_t *out_added)
{
    const int64_t end_ms = pl_clock_mono_ms() + wait_ms;
    *out_added = 0;
    for (int64_t now_ms = end_ms - wait_ms;; now_ms = pl_clock_mono_ms()) {
        pl_hsm_enter();
        PL_TRY(pl_approval_current(request));
        if (wait_ms == 0 || now_ms >= inbox->next_poll_ms) {
            PL_TRY(collect(inbox, request, out_added));
            now_ms = pl_clock_mono_ms();
            inbox->next_poll_ms = now_ms + POLL_MS;
        }
        if (*out_added > 0 || now_ms >= end_ms)
            return PL_OK;
        const int64_t wake_ms = inbox->next_poll_ms < end_ms ? inbox->next_poll_ms : end_ms;
        if (poll(NULL, 0, (int)(wake_ms - now_ms)) < 0)
            return PL_OK; /* a signal arrived, which the caller may want to act on */
    }
}

void pl_inbox_close(struct pl_inbox *inbox, enum pl_inbox_outcome outcome)
{
    static const char *const words[] = {[PL_INBOX_WITHDRAWN] = "withdrawn",
                                        [PL_INBOX_COLLECTED] = "collected",
                                        [PL_INBOX_DONE] = "done",
                                        [PL_INBOX_FAILED] = "failed"};
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = {0};
    char body[64 + RECEIPT_SIZE], detail[PL_DETAIL_SIZE];
    if (!inbox)
        return;
    snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    snprintf(body, sizeof(body), "{\"outcome\":\"%s\",\"receipt\":\"%s\"}",
             words[outcome <= PL_INBOX_FAILED ? outcome : PL_INBOX_WITHDRAWN], inbox->receipt);
    const pl_err e = call(&answer, inbox, inbox->path, pl_span_str(body));
    (void)pl_hsm_explain(e, "%s", detail);
    inbox_free(inbox);
}
