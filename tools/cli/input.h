/* The command line's side of platform/input/input.h: option values, passphrases, and the file and
 * place that an error message names. */
#ifndef PL_TOOLS_CLI_INPUT_H
#define PL_TOOLS_CLI_INPUT_H

#include "platform/input/input.h"
#include "tools/tool.h"

/* Writes the strict spelling of a time, duration or hex value to `out`, or "" when the value stays
 * as it is. Returns NULL, or why the value is refused. */
const char *tool_value_spell(char out[static TOOL_SPELLED_BYTES], const struct tool_opt *o,
                             const char *value);

/* An id without what a chat has done to it, or a note on one line; any other value as it is. `o` is
 * NULL for an argument. The result lasts as long as `t`. */
char *tool_value_tidy(struct tool *t, const struct tool_opt *o, char *value);

/* Corrects what an error is said to be about, and adds line and column where they are known.
 * `what` may be NULL; `detail` is the caller's addition to the error's text, or "". */
void tool_blame(struct pl_input_fault *out, const struct tool *t, pl_err e, const char *what,
                const char *detail);

/* If fault->where is a file that the command was given, and is of another kind than it takes,
 * returns true, and fault->cause becomes the whole message. */
bool tool_blame_attachment(struct pl_input_fault *fault, const struct tool *t, pl_err e);

/* If the error is about a file that the command was given, adds what pl_input_damage() finds there
 * to fault->cause. Returns true if that is the whole message. */
bool tool_blame_damage(struct pl_input_fault *fault, const struct tool *t, pl_err e);

/* Reads a text file, and a JSON file as pl_input_document() does. */
PL_CHECKED pl_err tool_document_read(struct pl_wr *out, const char *path, size_t max);

/* Between these two calls, a key's passphrase comes from PLEIAD_PASSPHRASE_FILE or the terminal,
 * and a PIN from the terminal, once for each key. Afterwards nothing waits at a terminal, and only
 * the keys that are in use stay open. */
void tool_keys_begin(void);
void tool_keys_end(void);

/* pl_signing_key_create(), with a new passphrase from the same sources if `encrypted`. */
PL_CHECKED pl_err tool_key_file_new(const char *path, bool encrypted, bool public_file);
/* Creates a person's key and PATH.pub. The key is encrypted if there is a terminal or a
 * PLEIAD_PASSPHRASE_FILE, unless `no_passphrase`. Opening it in this command asks nothing more. */
PL_CHECKED pl_err tool_person_key_new(const char *path, bool no_passphrase);
#define TOOL_NO_PASSPHRASE_OPT                                                                     \
    {                                                                                              \
        .name = "no-passphrase", .arg = TOOL_FLAG,                                                 \
        .help = "do not encrypt a new key, even on a terminal"                                     \
    }

#endif
