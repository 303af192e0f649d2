/* Sending a request to a console, for commands that have TOOL_CONSOLE_OPTS. */
#ifndef PL_TOOLS_CONSOLE_SEND_H
#define PL_TOOLS_CONSOLE_SEND_H

#include "private/inbox.h"
#include "tools/tool.h"

/* The console of --to. `token_path` holds the default of --to-token, which is in the folder. */
struct pl_inbox_config tool_console_config(const struct tool *t,
                                           char token_path[static PL_HSM_PATH_SIZE]);
/* Prints the link, its QR code on a terminal, and the short code, on standard error. */
void tool_console_announce(const struct pl_inbox *inbox, const struct pl_approval *request);
/* Posts the request to the console of --to, and adds signatures until none is missing. Close *out
 * in any case. */
PL_CHECKED pl_err tool_console_ask(struct pl_inbox **out, const struct tool *t,
                                   struct pl_approval *request);
/* As tool_deliver(), with the claims of TOOL_CLAIM_OPTS. With --to it first posts the request and
 * waits for its signatures. */
int tool_deliver_request(const struct tool *t, const char *text);
/* Gives a new request the claims of TOOL_CLAIM_OPTS, which the command need not have. */
PL_CHECKED pl_err tool_claim_request(struct pl_approval *request, const struct tool *t);
/* Opens a new request, and does the same. Close *out in any case. */
PL_CHECKED pl_err tool_open_request(struct pl_approval **out, const struct tool *t,
                                    const char *text);

#define TOOL_CONSOLE_OPTS TOOL_CONSOLE_OPTS_AS("to")
/* `option` is "console" for a command whose --to names something else. */
#define TOOL_CONSOLE_OPTS_AS(option)                                                               \
    {.name = (option),                                                                             \
     .arg = TOOL_TEXT,                                                                             \
     .meta = "URL",                                                                                \
     .help = "send requests for approval to this console, and wait for the signatures"},           \
        {.name = option "-token",                                                                  \
         .arg = TOOL_FILE,                                                                         \
         .meta = "FILE",                                                                           \
         .help = "the console's token for requesters (default: DIR/console/token)"},               \
    {                                                                                              \
        .name = option "-ca", .arg = TOOL_FILE, .meta = "FILE",                                    \
        .help = "the certificates that its https is verified with (default: the system's)"         \
    }

#endif
