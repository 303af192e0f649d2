#include "tools/cli/container.h"

#include <string.h>

#define PREFIX "sha256:"

bool tool_image_read(const struct tool *t, uint8_t out[static TOOL_IMAGE_BYTES], const char *text)
{
    const char *at = strchr(text, '@');
    const char *digest = at ? at + 1 : text;
    if (strncmp(digest, PREFIX, strlen(PREFIX)) == 0 &&
        pl_unhex(out, TOOL_IMAGE_BYTES, pl_span_str(digest + strlen(PREFIX))) == PL_OK &&
        !pl_span_zero(pl_span(out, TOOL_IMAGE_BYTES)))
        return true;
    tool_usage(t, "name the image by its digest, as NAME@sha256:HEX with 64 lower-case digits, "
                  "because a tag can change; `podman images --digests` prints it");
    return false;
}

void tool_image_put(struct pl_jw *j, const uint8_t digest[static TOOL_IMAGE_BYTES])
{
    char text[sizeof(PREFIX) + 2 * (size_t)TOOL_IMAGE_BYTES] = PREFIX;
    pl_hex(text + strlen(PREFIX), pl_span(digest, TOOL_IMAGE_BYTES));
    pl_jw_put_open(j, "image", '[');
    pl_jw_text(j, text);
    pl_jw_close(j, ']');
}
