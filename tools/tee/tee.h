/* What `pleiad tee` and `pleiad tpm` share. */
#ifndef PL_TOOLS_TEE_TEE_H
#define PL_TOOLS_TEE_TEE_H

#include "crypto/crypto.h"
#include "platform/tee/tee.h"
#include "tools/tool.h"

/* tool_fail for an error of platform/tee, followed by its detail. */
int tool_tee_fail(const struct tool *t, const char *what, pl_err e);
/* The digest, as measured input, of the files that the command's arguments name. */
PL_CHECKED pl_err tool_tee_digest(const struct tool *t, uint8_t out[static PL_TEE_DIGEST_BYTES]);
/* The SEV-SNP launch measurement for the options --firmware, --vcpus, --cpu and --features. The
 * last two arguments may be NULL. Returns -1, or an exit code after it printed the error. */
int tool_snp_predict(const struct tool *t, uint8_t out[static PL_SHA384_BYTES], const char *kernel,
                     const char *initrd, const char *cmdline);
/* `pleiad tee launch` on this machine. It returns, with an exit code, only if it failed. */
int tool_tee_launch(struct tool *t, const struct pl_tee_self *self,
                    const struct pl_tee_files *input);

#endif
