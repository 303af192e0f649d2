/* What the verbs of `pleiad luks` share. */
#ifndef PL_TOOLS_LUKS_H
#define PL_TOOLS_LUKS_H

#include "private/luks.h"
#include "tools/job.h"

/* A command about the container that is its first argument. */
struct tool_disk {
    struct tool_job j;
    struct pl_luks *luks;
    unsigned vendors;   /* --diversity */
    struct pl_wr grant; /* --grant */
};

/* luks.c. Both return -1, or an exit code. The first opens the app and the anchor, and leaves the
 * header unread. The second needs no folder, anchor or TEE, and reads the header. */
int tool_luks_begin(struct tool *t, struct tool_disk *d, enum tool_who who);
int tool_luks_begin_offline(struct tool *t, struct tool_disk *d);
void tool_luks_end(struct tool_disk *d);
/* Prints the report and the error, and returns the exit code. */
int tool_luks_done(struct tool *t, const struct tool_disk *d, pl_err e);
/* The orders that the command's options describe. */
PL_CHECKED pl_err tool_luks_split_order(struct tool *t, struct tool_disk *d,
                                        struct pl_split_order *out);
struct pl_recover_order tool_luks_recover_order(struct tool *t, struct tool_disk *d);

/* luks_passphrase.c. Reads the passphrase of an existing keyslot from --key-file or the terminal.
 * Returns -1, or an exit code. */
int tool_luks_read_passphrase(struct tool *t, struct pl_secret *out);
/* Removes a byte order mark and the line ends that follow the text. Returns false if there were
 * none. */
bool tool_luks_trim(struct pl_secret *passphrase);

/* luks_list.c. The token of --token-id or --key, or else the only one. */
PL_CHECKED pl_err tool_luks_choose(const struct tool *t, const struct tool_disk *d,
                                   unsigned *out_token);
/* Writes a set of keyslots as a JSON array. */
void tool_luks_put_keyslots(struct pl_jw *j, uint32_t keyslots);

extern const struct tool_opt tool_luks_bind_opts[], tool_luks_unbind_opts[], tool_luks_list_opts[],
    tool_luks_descriptor_opts[], tool_luks_passphrase_opts[];
int tool_luks_bind(struct tool *t);
int tool_luks_unbind(struct tool *t);
int tool_luks_list(struct tool *t);
int tool_luks_descriptor(struct tool *t);
int tool_luks_add_passphrase(struct tool *t);

#define TOOL_LUKS_INSECURE_OPT                                                                     \
    {                                                                                              \
        .name = "insecure-anchor", .arg = TOOL_FLAG,                                               \
        .help = "take an anchor that is not measured input: whoever can write the file chooses "   \
                "the container"                                                                    \
    }
#define TOOL_LUKS_HEADER_OPT                                                                       \
    {                                                                                              \
        .name = "header", .arg = TOOL_FILE, .meta = "FILE",                                        \
        .help = "the container's detached header"                                                  \
    }
#define TOOL_LUKS_KEY_OPT                                                                          \
    {                                                                                              \
        .name = "key", .arg = TOOL_TEXT, .meta = "NAME",                                           \
        .help = "use the token whose key has this name"                                            \
    }
#define TOOL_LUKS_TOKEN_ID_OPT                                                                     \
    {                                                                                              \
        .name = "token-id", .arg = TOOL_NUMBER, .meta = "ID", .min = 0, .max = PL_LUKS_TOKENS - 1, \
        .help = "use the token with this id; see pleiad luks list"                                 \
    }

#endif
