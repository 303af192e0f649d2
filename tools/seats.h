/* One key at its vaults, for commands that look at what stands at each and then act there: pleiad
 * policy and pleiad profile. */
#ifndef PL_TOOLS_SEATS_H
#define PL_TOOLS_SEATS_H

#include "client/ask.h"
#include "client/update.h"
#include "tools/job.h"

struct tool_seats {
    const char *name;      /* that the key must have; NULL: any of the anchor's. Set it before */
    struct tool_job j;     /* looks */
    struct tool_job other; /* acts, where another key than the owner's speaks for him */
    struct tool_approvals approvals;
    struct pl_crypto *crypto;
    struct pl_wr descriptor;
    struct pl_update u;
    struct pl_answer answer[PL_VAULTS_MAX]; /* to the last question */
};
/* With --as owner the owner looks, with his key at each vault; with --identity alone whoever has
 * that key. Reads files, asks nobody. -1, or an exit code; end it in any case. */
int tool_seats_begin(struct tool *t, struct tool_seats *s);
void tool_seats_end(struct tool_seats *s);
/* The policy at each, in s->u. -1 when any answered. */
int tool_seats_read(struct tool *t, struct tool_seats *s);
/* Who acts: as who looks, but for the owner with --identity too. His request is then signed by his
 * key at each vault, for a connection with the key that the approvals name. -1, or an exit code. */
int tool_seats_actor(struct tool *t, struct tool_seats *s, struct tool_job **out);
struct pl_recover_order tool_seats_order(const struct tool *t, const struct tool_seats *s,
                                         const struct tool_job *as);
/* Asks each into s->answer; as->report says what came of it. An error of a single vault is none. */
PL_CHECKED pl_err tool_seats_ask(const struct tool *t, struct tool_seats *s, struct tool_job *as,
                                 const struct pl_ask *ask);
/* What --seen names: a policy, salts and owners' keys aside, as hex. */
PL_CHECKED pl_err tool_seats_seen(char out[static 65], const struct tool_seats *s,
                                  const struct pl_policy *p);
/* Where a vault refused because its policy is no longer the one that was read, for people: what
 * changed there since. */
void tool_seats_overtaken(struct tool *t, struct tool_seats *s, const struct tool_job *as);
/* Vaults that stayed behind are named, and the exit code says so. */
int tool_seats_done(struct tool *t, const struct tool_job *as, pl_err e);
/* --yes, or "yes" typed at a terminal; with --json the first alone. */
bool tool_agreed(struct tool *t, const char *question);

#define TOOL_SEATS_OPTS                                                                            \
    TOOL_KEY_OPT(true), TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_DEADLINE_OPT,               \
        TOOL_AS_OPT("owner"), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, TOOL_REPORT_OPT, TOOL_HOME_OPT

#endif
