/* A signer's own check of the TPMs that a roster lists for the first time. Without it, the
 * requester could list a key that is in no TPM. */
#ifndef PL_TOOLS_CONSTELLATION_TPM_CHECK_H
#define PL_TOOLS_CONSTELLATION_TPM_CHECK_H

#include "private/approval.h"
#include "tools/tool.h"

#define TOOL_TPM_OPT                                                                               \
    {                                                                                              \
        .name = "tpm", .arg = TOOL_TEXT, .meta = "HEX", .repeats = true,                           \
        .help = "a new TPM's digest from its host's operator (default: read it through your ssh)"  \
    }

/* Refuses unless each new TPM is one that --tpm names, or else one that a vault's host shows
 * through the user's ssh, or one that they type. The request must have passed pl_team_check().
 * Only a roster that still lacks signatures is checked. Returns -1 to go on, or an exit code. */
int tool_check_new_tpms(const struct tool *t, const struct pl_approval *request);

#endif
