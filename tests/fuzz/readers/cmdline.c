#include "readers.h"

#include "tools/boot/stage.c" // NOLINT(bugprone-suspicious-include)

static struct proposal next_boot;

/* The claims are the start of the command line, or all of it if there is room. */
FUZZ_DOUBLE(pl_err, pl_admin_stage,
            (struct pl_admin * admin, const struct pl_stage_spec *spec, char out_id[65]))
{
    const char *rest = next_boot.images.cmdline_text;
    (void)admin;
    *out_id = '\0';
    for (size_t i = 0; i < spec->claims; i++) {
        const char *piece = spec->claim[i] + strlen("cmdline=");
        FUZZ_CHECK(begins(spec->claim[i], "cmdline=") && begins(rest, piece));
        rest += strlen(piece);
    }
    FUZZ_CHECK(!*rest || spec->claims == CLAIMS);
    return PL_OK;
}

const char *tool_text(const struct tool *t, const char *name)
{
    (void)t, (void)name;
    return NULL;
}

void fuzz_read_cmdline(struct pl_span line)
{
    char id[65], *text = fuzz_string(line);
    snprintf(next_boot.images.cmdline_text, sizeof(next_boot.images.cmdline_text), "%s", text);
    free(text);
    warn_of_devices(NULL, &next_boot.images);
    FUZZ_CHECK(propose(NULL, NULL, &next_boot, id) == PL_OK);
}
