/* What `pleiad import`, `key import`, `key attest` and `key verify-attestation` share. Functions
 * that return int give -1 to go on, or the exit code after reporting the error. */
#ifndef PL_TOOLS_IMPORT_IMPORT_H
#define PL_TOOLS_IMPORT_IMPORT_H

#include "private/import.h"
#include "tools/use/use.h"

/* ---- input.c --------------------------------------------------------------------------------- */

/* The FILE argument, or "standard input" when it is absent or "-". */
const char *tool_input_name(const struct tool *t);
/* Reads that file, of at most `max` bytes, into a new writer. */
int tool_input_read(const struct tool *t, struct pl_wr *out, size_t max);
/* Refuses options of TOOL_KEY_SOURCE_OPTS that do not go together. */
int tool_key_source_check(const struct tool *t);
/* Reads the key from FILE or from a token, and notes how it was read. */
int tool_key_source_read(const struct tool *t, struct pl_import_key **out, const char *type);

static inline struct pl_bytes tool_bytes(const struct pl_wr *w)
{
    return (struct pl_bytes){w->p, w->n};
}

/* ---- offline.c ------------------------------------------------------------------------------- */

/* A verifier that contacts no vault. */
struct tool_offline {
    struct pl_app *app;
    struct pl_anchor *anchor;
    struct pl_hsm_result *report;
};
/* Loads the roots and collateral of TOOL_OFFLINE_OPTS, and the anchor if it is wanted. */
int tool_offline_begin(const struct tool *t, struct tool_offline *o, bool with_anchor);
void tool_offline_end(struct tool_offline *o);
struct pl_span tool_offline_report(const struct tool_offline *o);
/* Prints the report: for people, or with --json as it is. */
void tool_offline_print(const struct tool *t, FILE *f, const struct tool_offline *o);

/* ---- Verbs of `pleiad key` ------------------------------------------------------------------- */

int tool_key_import(struct tool *t);
int tool_key_attest(struct tool *t);
int tool_key_verify_attestation(struct tool *t);
extern const struct tool_opt tool_key_import_opts[], tool_key_attest_opts[],
    tool_key_verify_attestation_opts[];

/* clang-format off */
#define TOOL_KEY_SOURCE_OPTS \
    {.name = "format", .arg = TOOL_CHOICE, .meta = "FORMAT", .choices = "raw,hex,base64", \
     .help = "how FILE is encoded (default: detect it)"}, \
    {.name = "passphrase-file", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "the passphrase of an encrypted key file (default: ask)"}, \
    {.name = "from-pkcs11", .arg = TOOL_TEXT, .meta = "URI", \
     .help = "instead of FILE: the key in a token, such as pkcs11:token=root;object=release"}, \
    {.name = "module", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "the token's PKCS#11 library (default: the URI's module-path)"}, \
    {.name = "pin-file", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "the token's user PIN (default: ask); an empty file for a PIN pad"}
#define TOOL_OFFLINE_OPTS \
    TOOL_OWN_ANCHOR_OPT, \
    {.name = "rosters", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "with a team's --anchor: its current rosters, so that no vault is asked"}, \
    {.name = "collateral", .arg = TOOL_DIR, .meta = "DIR", \
     .help = "the vendor's collateral (default: the folder's)"}, \
    {.name = "dev-root", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "also accept simulated hardware under this root certificate"}, \
    TOOL_HOME_OPT
#define TOOL_NEW_FILE_OPT \
    {.name = "out", .letter = 'o', .arg = TOOL_FILE, .meta = "FILE", \
     .help = "write this new file (default: standard output)"}
/* clang-format on */

#endif
