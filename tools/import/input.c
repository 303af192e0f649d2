/* Reading the FILE argument, and the key to import with its passphrase or PIN. */
#include "platform/platform.h"
#include "tools/import/import.h"
#include "platform/input/input.h"
#include "private/creation.h"

#include <string.h>
#include <unistd.h>

enum { SECRET_MAX = 1024 };

static const char *input_path(const struct tool *t)
{
    return t->n_args && strcmp(t->args[0], "-") != 0 ? t->args[0] : NULL;
}

const char *tool_input_name(const struct tool *t)
{
    return input_path(t) ? input_path(t) : "standard input";
}

int tool_input_read(const struct tool *t, struct pl_wr *out, size_t max)
{
    const char *path = input_path(t);
    pl_err e;
    *out = pl_wr_heap(max + 1);
    if (!path && isatty(STDIN_FILENO))
        return tool_usage(t, "give a FILE, or redirect standard input");
    if (path) {
        e = pl_file_read(out, path, max);
    } else {
        size_t n = 0;
        uint8_t *mem = pl_wr_take(out, max);
        e = mem ? pl_fd_read(STDIN_FILENO, mem, max, &n) : PL_FAIL(NO_MEMORY);
        out->n = e == PL_OK ? n : out->n;
    }
    return e == PL_OK ? -1 : tool_fail(t, tool_input_name(t), e);
}

/* The first line of the file that the option names, or else what is typed at the prompt. */
static int read_secret(const struct tool *t, struct pl_wr *out, const char *option, const char *ask)
{
    const char *path = tool_text(t, option);
    size_t n = 0;
    if (path) {
        const pl_err e = pl_input_read(out, path, SECRET_MAX);
        if (e != PL_OK)
            return tool_fail(t, path, e);
        n = strcspn((const char *)out->p, "\r\n");
        pl_wipe(out->p + n, out->n - n);
    } else {
        *out = pl_wr_heap(SECRET_MAX);
        uint8_t *mem = pl_wr_take(out, SECRET_MAX);
        const pl_err e = mem ? tool_prompt(mem, SECRET_MAX, &n, ask, false) : PL_FAIL(NO_MEMORY);
        if (e != PL_OK)
            return tool_fail_with(t, NULL, e, "the key needs --%s FILE or a terminal", option);
    }
    out->n = n;
    return -1;
}

static int read_token(const struct tool *t, struct pl_import_key **out, const char *type)
{
    struct pl_wr pin PL_CLEANUP(pl_wr_free) = {0};
    const int code = read_secret(t, &pin, "pin-file", "PIN of the token: ");
    if (code >= 0)
        return code;
    const pl_err e = pl_import_key_pkcs11(out, type, tool_text(t, "module"),
                                          tool_text(t, "from-pkcs11"), tool_bytes(&pin));
    return e == PL_OK ? -1 : tool_use_fail(t, "--from-pkcs11", e);
}

static enum pl_import_format format_of(const char *word)
{
    if (!word)
        return PL_IMPORT_DETECT;
    if (strcmp(word, "raw") == 0)
        return PL_IMPORT_RAW;
    return strcmp(word, "hex") == 0 ? PL_IMPORT_HEX : PL_IMPORT_BASE64;
}

static int read_file(const struct tool *t, struct pl_import_key **out, const char *type)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr passphrase PL_CLEANUP(pl_wr_free) = {0};
    struct pl_import_options o = {.format = format_of(tool_text(t, "format"))};
    int code = tool_input_read(t, &file, PL_IMPORT_KEY_FILE_MAX);
    if (code >= 0)
        return code;
    pl_err e = pl_import_key_read(out, type, tool_bytes(&file), &o);
    if (pl_err_code(e) == PL_E_IMPORT_PASSPHRASE) {
        code = read_secret(t, &passphrase, "passphrase-file", "Passphrase of the key: ");
        if (code >= 0)
            return code;
        o.passphrase = tool_bytes(&passphrase);
        e = pl_import_key_read(out, type, tool_bytes(&file), &o);
    } else if (e == PL_OK) {
        tool_note_unused(t, "passphrase-file", "on a key that is not encrypted");
    }
    if (pl_err_code(e) == PL_E_IMPORT_AMBIGUOUS)
        return tool_fail_with(t, tool_input_name(t), e,
                              "--format raw takes every byte, also a final line ending");
    return e == PL_OK ? -1 : tool_use_fail(t, tool_input_name(t), e);
}

int tool_key_source_check(const struct tool *t)
{
    const bool token = tool_text(t, "from-pkcs11") != NULL;
    if (token && (t->n_args || tool_text(t, "format") || tool_text(t, "passphrase-file")))
        return tool_usage(t, "--from-pkcs11 replaces FILE, --format and --passphrase-file");
    if (!token && (tool_text(t, "module") || tool_text(t, "pin-file")))
        return tool_usage(t, "--module and --pin-file go with --from-pkcs11");
    return -1;
}

int tool_key_source_read(const struct tool *t, struct pl_import_key **out, const char *type)
{
    const bool token = tool_text(t, "from-pkcs11") != NULL;
    const int code = token ? read_token(t, out, type) : read_file(t, out, type);
    if (code >= 0)
        return code;
    tool_note(t, "read %s%s", pl_import_key_source(*out),
              pl_import_key_has_certificates(*out) ? ", and its certificates" : "");
    if (*pl_import_key_left_out(*out))
        tool_note(t, "warning: the import leaves out %s", pl_import_key_left_out(*out));
    return code;
}
