/* The parameter of an operation that has one, for whoever approves it or asks about it: the
 * document of a plan (private/policy.h), from --policy or --profile. */
#ifndef PL_TOOLS_DOCUMENT_H
#define PL_TOOLS_DOCUMENT_H

#include "tools/policy_set.h"

/* Nothing in *out for an operation without one. An exit code, or -1. */
int tool_document(struct tool *t, enum pl_op op, struct pl_wr *out);

#define TOOL_DOCUMENT_OPTS                                                                         \
    {.name = "policy",                                                                             \
     .arg = TOOL_FILE,                                                                             \
     .meta = "FILE",                                                                               \
     .help = "update-policy: the new policy file that `pleiad policy set` will be given"},         \
        TOOL_SET_OPT, TOOL_OWNER_NAME_OPT,                                                         \
    {                                                                                              \
        .name = "profile", .arg = TOOL_TEXT, .meta = "PROFILE",                                    \
        .help = "promote, retire, revoke: the profile that `pleiad profile` will be given"         \
    }

#endif
