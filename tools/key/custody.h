/* What the commands that change a key's copies share, also with their counterparts for disks.
 * Functions that return int give -1 to go on, or the exit code. */
#ifndef PL_TOOLS_KEY_CUSTODY_H
#define PL_TOOLS_KEY_CUSTODY_H

#include "private/custody.h"
#include "private/threshold.h"
#include "tools/cli/each_change.h"
#include "tools/registry.h"
#include "tools/use/use.h"

struct tool_reshare {
    struct tool_job job;
    struct pl_app *exporter;
    struct pl_wr grant;
    const char *replace[TOOL_VALUES_MAX], *add[TOOL_VALUES_MAX];
    char descriptor[PL_HSM_PATH_SIZE];
    struct pl_reshare_order order;
    struct pl_reshare_outcome outcome;
    struct pl_threshold_outcome of_threshold;
    int code; /* the exit code of the last key */
};
/* Opens the caller and fills the order from TOOL_RESHARE_OPTS, except for its descriptor. An
 * application speaks as `as_app`. */
int tool_reshare_begin(struct tool *t, struct tool_reshare *r, enum tool_who as_app);
/* Reshares the order's split secret, and prints the error or what is left to do. */
PL_CHECKED pl_err tool_reshare_run(struct tool *t, struct tool_reshare *r, const char *subject,
                                   const struct tool_approvals *approvals);
int tool_reshare_print(const struct tool *t, const struct tool_reshare *r); /* its outcome */
void tool_reshare_end(struct tool_reshare *r);

/* Fills the order from TOOL_HAND_OVER_OPTS, except for its approvals and their validity. */
int tool_hand_over_order(const struct tool *t, struct pl_hand_over_order *order);
/* Reports about one key, and returns the exit code. */
int tool_hand_over_done(struct tool *t, const char *subject, pl_err e, enum pl_handed_over how);

/* reshare_threshold.c: the call or request, and the printer for a threshold key. */
PL_CHECKED pl_err tool_threshold_reshare(const struct tool_changing *k);
int tool_threshold_print(const struct tool_changing *k);

/* copies.c */
bool tool_key_is_at(const struct pl_admin *admin, const char *vault);
bool tool_is_threshold_key(const char *descriptor);
bool tool_key_is_threshold(const struct tool_changing *k);
/* A pattern may match keys that the command is not for, but naming one is a mistake. */
pl_err tool_key_leave_out(const struct tool_changing *k, const char *why);

int tool_key_status(struct tool *t);
int tool_key_change_state(struct tool *t, enum pl_hsm_change change);
int tool_key_restore(struct tool *t); /* restore.c */
/* unfreeze.c: the `survey` and `answered` of `unfreeze --all`. */
int tool_unfreeze_survey(struct tool_each *e, const struct tool_change *change);
PL_CHECKED pl_err tool_unfreeze_recheck(struct tool_each *e);
int tool_key_reshare(struct tool *t);
int tool_luks_reshare(struct tool *t);
int tool_luks_hand_over(struct tool *t);
int tool_key_recover_copy(struct tool *t); /* key recover --recovery */
int tool_key_revive(struct tool *t);       /* key reshare --recovery */
int tool_luks_set_descriptor(struct tool *t);
extern const struct tool_opt tool_key_reshare_opts[], tool_luks_reshare_opts[],
    tool_luks_hand_over_opts[], tool_luks_set_descriptor_opts[];

/* clang-format off */
#define TOOL_REQUEST_OPTS \
    {.name = "request", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "change nothing, and write the approval request for this step to a new file"}, \
    TOOL_MINUTES_OPT("how long that request is valid (default 5)"), \
    TOOL_CLAIM_OPTS
#define TOOL_SIGNED_REQUEST_OPT \
    {.name = "approval", .arg = TOOL_FILE, .meta = "FILE", .repeats = true, \
     .help = "such a request, signed with `pleiad approval sign`"}
#define TOOL_JOBS_OPT \
    {.name = "jobs", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 256, \
     .help = "with --all: keys in progress at a time (default 32)"}
#define TOOL_RESHARE_OPTS \
    {.name = "k", .letter = 'k', .arg = TOOL_NUMBER, .meta = "K", .min = 2, .max = 64, \
     .help = "shares needed to recover (default: as now)"}, \
    {.name = "n", .letter = 'n', .arg = TOOL_NUMBER, .meta = "N", .min = 2, .max = 64, \
     .help = "vaults that get a share (default: as many as now)"}, \
    {.name = "replace", .arg = TOOL_TEXT, .meta = "VAULT", .repeats = true, \
     .help = "this vault gets no new share: 8 or more digits of its id"}, \
    {.name = "to", .arg = TOOL_TEXT, .meta = "VAULT", .repeats = true, \
     .help = "this vault joins (default: any listed vaults, as far as they are needed)"}, \
    {.name = "retire", .arg = TOOL_FLAG, \
     .help = "make no shares: delete those that an earlier reshare had to leave"}, \
    TOOL_GRANT_OPT(false), TOOL_OWN_ANCHOR_OPT, TOOL_AS_OPT(TOOL_AS_DEFAULT), TOOL_IDENTITY_OPT, \
    TOOL_TOKEN_OPT, TOOL_APPROVAL_OPT, TOOL_DIVERSITY_OPT, TOOL_DEADLINE_OPT, TOOL_REGISTRY_OPT, \
    TOOL_REPORT_OPT, TOOL_HOME_OPT
#define TOOL_HAND_OVER_OPTS \
    {.name = "from", .arg = TOOL_TEXT, .meta = "VAULT", .required = true, \
     .help = "the source: 8 or more digits of its id"}, \
    {.name = "to", .arg = TOOL_TEXT, .meta = "VAULT", .required = true, \
     .help = "the target, which must satisfy one of the key's vault profiles"}, \
    {.name = "abort", .arg = TOOL_FLAG, \
     .help = "give up an unfinished hand-over: the source serves the key again"}, \
    {.name = "destroy-source", .arg = TOOL_FLAG, \
     .help = "after the move: destroy the frozen copy that the source keeps"}, \
    TOOL_REQUEST_OPTS, \
    TOOL_SIGNED_REQUEST_OPT, \
    {.name = "allow-unreachable", .arg = TOOL_FLAG, \
     .help = "proceed although a vault with another share is down and its machine unknown"}, \
    {.name = "token", .arg = TOOL_FILE, .meta = "FILE", .help = "OpenID Connect tokens, one a line"}, \
    TOOL_OWN_ANCHOR_OPT, TOOL_CALL_DEADLINE_OPT, TOOL_HOME_OPT
/* clang-format on */

#endif
