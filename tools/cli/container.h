/* A container image on the command line, and in the profile that a command drafts. */
#ifndef PL_TOOLS_CLI_CONTAINER_H
#define PL_TOOLS_CLI_CONTAINER_H

#include "base/json.h"
#include "tools/tool.h"

enum { TOOL_IMAGE_BYTES = 32 };

/* Reads the digest of [NAME@]sha256:HEX. If there is none, it prints a usage error. */
bool tool_image_read(const struct tool *t, uint8_t out[static TOOL_IMAGE_BYTES], const char *text);
/* Writes the member `image` of a profile. */
void tool_image_put(struct pl_jw *j, const uint8_t digest[static TOOL_IMAGE_BYTES]);

#endif
