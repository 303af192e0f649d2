/* What `pleiad tee` and `pleiad tpm` share. */
#ifndef PL_TOOLS_TEE_H
#define PL_TOOLS_TEE_H

#include "platform/tee/tee.h"
#include "tools/tool.h"

/* tool_fail for an error of platform/tee, followed by its detail. */
int tool_tee_fail(const struct tool *t, const char *what, pl_err e);
/* The digest, as measured input, of the files that the command's arguments name. */
PL_CHECKED pl_err tool_tee_digest(const struct tool *t, uint8_t out[static PL_TEE_DIGEST_BYTES]);

#endif
