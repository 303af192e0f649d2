/* Which new private keys are encrypted, and with what. See also tools/cli/input.h. */
#ifndef PL_TOOLS_CLI_PASSPHRASE_H
#define PL_TOOLS_CLI_PASSPHRASE_H

#include "tools/tool.h"

/* True if there is a terminal or a PLEIAD_PASSPHRASE_FILE, unless `no_passphrase`. */
bool tool_encrypts_new_key(bool no_passphrase);
/* The passphrase for the new key at `path`. A command asks only once, and *out lasts until
 * tool_keys_end(). IMPORT_PASSPHRASE. */
PL_CHECKED pl_err tool_new_passphrase(struct pl_bytes *out, const char *path);
/* Creates a key that is encrypted if the folder's own key file is. Without such a file,
 * tool_encrypts_new_key() decides. */
PL_CHECKED pl_err tool_further_key_new(const char *path, const char *folder);

#endif
