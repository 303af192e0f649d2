/* Sending an approval request to the inbox of a console (pleiad-console(1)), where
 * people approve it with their passkeys. The conventions of private/approval.h apply.
 *
 *     e = pl_inbox_post(&inbox, &(struct pl_inbox_config){.url = url, .token_file = path},
 * request); show pl_inbox_link(inbox) and pl_approval_about(request)->code; while (pl_ok(e) &&
 * pl_ok(e = pl_inbox_wait(inbox, request, 1000, &added))) if (added && the operation succeeds with
 * pl_approval_bytes(request)) break; pl_inbox_close(inbox, pl_ok(e) ? PL_INBOX_DONE :
 * PL_INBOX_WITHDRAWN);
 *
 * The console is not trusted: only signatures over the caller's own request are taken from it.
 * These functions block, and load libcurl.so.4 on first use. One thread at a time may use a
 * pl_inbox. */
#ifndef PL_PRIVATE_INBOX_H
#define PL_PRIVATE_INBOX_H

#include "private/approval.h"

struct pl_inbox; /* one request in one console */

struct pl_inbox_config {
    const char *url;        /* such as https://console.example or http://localhost:8780 */
    const char *token_file; /* a copy of the console's file `token`, which permits posting */
    const char *ca_file;    /* PEM certificates that https trusts; default: the system's */
    const char *from;       /* who asks, in ASCII, shown as unverified; default: the host name */
};

/* Posts a request. Posting one that is waiting already changes nothing. Errors: NET_ADDRESS,
 * FILE_*, LIBRARY_MISSING, NET_CONNECT (worth another try), CONSOLE_ANSWER, CONSOLE_REFUSED for
 * a wrong token or a full inbox, STATEMENT_EXPIRED, STATEMENT_SPENT. */
[[nodiscard]] pl_err pl_inbox_post(struct pl_inbox **out, const struct pl_inbox_config *config,
                                   const struct pl_approval *request);
/* The address of the request's page, in printable ASCII, valid until the inbox is closed. Whoever
 * has it can read this one request. */
const char *pl_inbox_link(const struct pl_inbox *inbox);
/* Waits up to wait_ms (0: asks once) for new signatures, and adds them to `request`. *out_added is
 * their number. A console that is unreachable or restarting adds none and is no error. Errors:
 * APPROVAL_REFUSED if someone declined, STATEMENT_EXPIRED, CONSOLE_*. */
[[nodiscard]] pl_err pl_inbox_wait(struct pl_inbox *inbox, struct pl_approval *request,
                                   unsigned wait_ms, size_t *out_added);

enum pl_inbox_outcome {
    PL_INBOX_WITHDRAWN = 0, /* the requester no longer waits */
    PL_INBOX_COLLECTED,     /* it has the signatures, and will use them later */
    PL_INBOX_DONE,          /* the vaults performed the operation */
    PL_INBOX_FAILED,        /* the vaults refused it, or could not be reached */
};
/* Tells the console the outcome, if it is reachable, and frees the handle. The console accepts an
 * outcome only from the handle that posted the request first. It keeps pl_hsm_detail(). NULL is
 * allowed. */
void pl_inbox_close(struct pl_inbox *inbox, enum pl_inbox_outcome outcome);

/* Estimates from the policy how many more signatures the request needs; at least 1 while it has
 * none. It takes the least demanding rule that could apply to the requester, and ignores all other
 * conditions. A caller that can try the operation should do that instead. After
 * pl_team_check() it counts a team's quorum, of which the requester is one. For a roster it is
 * pl_team_missing(). */
size_t pl_approval_missing(const struct pl_approval *request);

/* Draws a text as a QR code, in lines of UTF-8 block characters that are light on a dark
 * background. Errors: LIBRARY_MISSING without libqrencode.so.4, INPUT_SIZE. */
[[nodiscard]] pl_err pl_inbox_qr(struct pl_hsm_result **out, const char *text);

#endif
