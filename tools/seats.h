/* The pl_admin handle of commands that read a key at its vaults and then act on it: pleiad policy,
 * pleiad profile and pleiad audit. Functions that return int give -1 to go on, or an exit code. */
#ifndef PL_TOOLS_SEATS_H
#define PL_TOOLS_SEATS_H

#include "private/policy.h"
#include "policy/policy.h"
#include "tools/job.h"

struct tool_seats {
    const char *name;        /* that the key must have; NULL: any of the anchor's. Set it before */
    enum tool_who otherwise; /* likewise: the caller without --as; 0: as below */
    bool with_vaults; /* likewise: the folder's vaults tell which former copies can be reached */
    struct tool_job j;
    struct tool_approvals approvals;
    struct pl_crypto *crypto;
    struct pl_wr descriptor;
    struct pl_hsm *hsm; /* only after tool_seats_begin_owned() */
    struct pl_admin *admin;
    size_t vaults;
    struct tool_seat {
        struct pl_policy *was, *next; /* after tool_seats_load(); NULL: none */
    } at[PL_VAULTS_MAX];
};
/* Opens the handle as the options say, and contacts no vault. End it in either case. The caller is
 * the owner, unless --identity is given without --as owner. */
int tool_seats_begin(struct tool *t, struct tool_seats *s);
/* Whether --anchor is a data owner's grant. */
bool tool_anchor_is_grant(const struct tool *t);
/* Opens the handle of that grant's key, which can read only its state and its log. The caller is
 * --identity, or else the folder's key. The job stays without an app and an anchor. */
int tool_seats_begin_owned(struct tool *t, struct tool_seats *s);
/* tool_seats_begin() for a job that has begun. */
int tool_seats_attach(struct tool *t, struct tool_seats *s);
/* The key, for a call that needs no handle. */
struct pl_recover_order tool_seats_order(const struct tool *t, const struct tool_seats *s);
void tool_seats_end(struct tool_seats *s);
/* Compiles the policies of the handle's last call into s->at, to show them. */
PL_CHECKED pl_err tool_seats_load(struct tool_seats *s);
/* Whether any vault gave its policy in the last call. */
bool tool_seats_answered(const struct tool_seats *s);
/* Where a vault refused because its policy is no longer the one in s->at, shows what changed. */
void tool_seats_overtaken(struct tool *t, struct tool_seats *s);
/* KEYS_SOME if a vault has failed, apart from a successor that has no copy yet. */
PL_CHECKED pl_err tool_all_answered(const struct pl_report *report);
/* tool_seats_done() with the handle's report. */
int tool_seats_finish(struct tool *t, struct tool_seats *s, pl_err e);
/* Vaults that stayed behind are named, and the exit code says so. */
int tool_seats_done(struct tool *t, const struct tool_job *as, pl_err e);
/* --yes, or "yes" typed at a terminal; with --json the first alone. */
bool tool_agreed(struct tool *t, const char *question);
int tool_confirm(struct tool *t, const char *question); /* and otherwise refuses */

static inline struct pl_span tool_span(struct pl_bytes b) { return pl_span(b.p, b.n); }

#define TOOL_SEATS_OPTS TOOL_KEY_OPT(true), TOOL_SEATS_CALLER_OPTS
#define TOOL_SEATS_CALLER_OPTS                                                                     \
    TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_DEADLINE_OPT,               \
        TOOL_AS_OPT("owner"), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, TOOL_REPORT_OPT, TOOL_HOME_OPT

#endif
