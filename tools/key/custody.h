/* What the commands that move keys between vaults share: `key reshare` and `key hand-over`, and
 * their counterparts for disks. Functions that return int give -1 to go on, or the exit code. */
#ifndef PL_TOOLS_KEY_CUSTODY_H
#define PL_TOOLS_KEY_CUSTODY_H

#include "pleiad/custody.h"
#include "pleiad/threshold.h"
#include "tools/registry.h"
#include "tools/use/use.h"

struct tool_reshare {
    struct tool_job job;
    struct pl_app *exporter;
    struct tool_approvals approvals;
    struct pl_wr grant;
    const char *replace[TOOL_VALUES_MAX], *add[TOOL_VALUES_MAX];
    struct pl_reshare_order order;
    struct pl_reshare_outcome outcome;
};
/* Opens the caller and fills the order from TOOL_RESHARE_OPTS, except for its descriptor. An
 * application speaks as `as_app`. */
int tool_reshare_begin(struct tool *t, struct tool_reshare *r, enum tool_who as_app);
PL_CHECKED pl_err tool_reshare_run(const struct tool *t, struct tool_reshare *r);
/* Prints the outcome or the error, and returns the exit code. */
int tool_reshare_done(struct tool *t, const struct tool_reshare *r, const char *subject, pl_err e);
void tool_reshare_end(struct tool_reshare *r);

/* Fills the order from TOOL_HAND_OVER_OPTS, except for its approvals. */
int tool_hand_over_order(const struct tool *t, struct pl_hand_over_order *order);
/* Fills all of it, and opens the constellation as the owner. */
int tool_hand_over_begin(struct tool *t, struct tool_use *u, struct pl_hand_over_order *order);
/* These two report about one key, and return the exit code. The second takes the outcome of a call
 * that made the approval file of --request in u->result. */
int tool_hand_over_done(struct tool *t, const char *subject, pl_err e, enum pl_handed_over how);
int tool_hand_over_requested(struct tool *t, const struct tool_use *u, const char *subject,
                             pl_err e);

/* The values of a repeated option; `out` has room for TOOL_VALUES_MAX. */
size_t tool_collect(const struct tool *t, const char *option, const char **out);
bool tool_is_threshold_key(const char *descriptor);
/* Names the members that may have kept their old shares. */
void tool_threshold_warn(const struct tool *t, const struct pl_threshold_outcome *o);
int tool_threshold_reshare(struct tool *t, const char *descriptor);

/* If `key` is a LUKS container and not the name of a key, sets *out to the path of a copy of its
 * descriptor, which the caller frees. This forks, so call it before connecting to the vaults. */
int tool_disk_descriptor(struct tool *t, const char *key, char **out);

int tool_key_reshare(struct tool *t);
int tool_luks_reshare(struct tool *t);
int tool_luks_hand_over(struct tool *t);
int tool_luks_set_descriptor(struct tool *t);
extern const struct tool_opt tool_key_reshare_opts[], tool_luks_reshare_opts[],
    tool_luks_hand_over_opts[], tool_luks_set_descriptor_opts[];

/* clang-format off */
#define TOOL_REQUEST_OPTS \
    {.name = "request", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "change nothing, and write the approval request for this step to a new file"}, \
    {.name = "minutes", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 55, \
     .help = "how long that request is valid (default 5)"}, \
    TOOL_CLAIM_OPTS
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
    {.name = "approval", .arg = TOOL_FILE, .meta = "FILE", .repeats = true, \
     .help = "such a request, signed with `pleiad approval sign`"}, \
    {.name = "allow-unreachable", .arg = TOOL_FLAG, \
     .help = "proceed although a vault with another share is down and its machine unknown"}, \
    {.name = "token", .arg = TOOL_FILE, .meta = "FILE", .help = "OpenID Connect tokens, one a line"}, \
    TOOL_OWN_ANCHOR_OPT, TOOL_CALL_DEADLINE_OPT, TOOL_HOME_OPT
/* clang-format on */

#endif
