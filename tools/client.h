/* What commands that use libpleiad share. */
#ifndef PL_TOOLS_CLIENT_H
#define PL_TOOLS_CLIENT_H

#include "private/app.h"
#include "tools/home.h"

/* A process that trusts the vendors' roots and those of the home's authority, with its collateral.
 * tee: it proves what it is, where there is a TEE; else it is an owner at his desk. */
PL_CHECKED pl_err tool_app(struct pl_app **out, const struct tool_home *h, bool tee);
/* The same without a TEE, for a command that may go on as the folder's member. See
 * pl_app_present_key(). */
PL_CHECKED pl_err tool_reader(struct pl_app **out, const struct tool_home *h);
/* Whoever has the client_key and token of `who`, in a TEE where there is one; neither: as above.
 * owner: at his desk, at each vault with his key there, from owner.pem of the home; or with the
 * client_key, for which his key at each vault signs where approvals are used. */
PL_CHECKED pl_err tool_caller(struct pl_app **out, const struct tool_home *h, bool owner,
                              struct pl_app_config who);
void tool_app_close(struct pl_app **app);
void tool_text_free(char **text);
/* As tool_fail, with what the library says beside it. */
int tool_app_fail(const struct tool *t, struct pl_app *app, const char *what, pl_err e);
/* Reports an error of the SDK and returns the exit code. */
int tool_use_fail(const struct tool *t, const char *subject, pl_err e);
/* The home's instance id. */
PL_CHECKED pl_err tool_instance(const struct tool_home *h, uint8_t out[static 32]);
/* To the file of --out (new, mode 0600), else to standard output. */
int tool_deliver(const struct tool *t, const char *text);

#define TOOL_MIGRATE_OPT                                                                           \
    {                                                                                              \
        .name = "auto-migrate", .arg = TOOL_FLAG,                                                  \
        .help = "confirm that the policy lets new builds use the key without the owner's consent"  \
    }

#endif
