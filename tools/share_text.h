/* Shares as other tools print them. */
#ifndef PL_TOOLS_SHARE_TEXT_H
#define PL_TOOLS_SHARE_TEXT_H

#include "shamir/shamir.h"

enum {
    TOOL_SHARE_TEXT_MAX = 5 * PL_SHARE_FILE_MAX, /* hex in UTF-16, with line breaks */
    TOOL_SHARE_SURELY_TEXT = 24, /* random bytes of this length are text with probability 2^-33 */
};

/* What a file looks like, as a noun phrase for a message; NULL for unrecognised binary data. */
const char *tool_share_describe(struct pl_span file);

/* Reads a HashiCorp Vault share, y || x, in hex, base64 or binary. Text may have a byte order mark,
 * white space and a label such as "Unseal Key 1:". It is decoded in place, and *out borrows from
 * `file`. Errors: SHARE_FORMAT, SHARE_LENGTH, SHARE_POINT; `file` is then unchanged. */
PL_CHECKED pl_err tool_share_parse_vault(struct pl_share *out, struct pl_wr *file);

/* Replaces a Pleiad share file in hex or base64 by its bytes, and leaves any other file as it is.
 */
void tool_share_decode(struct pl_wr *file);

#endif
