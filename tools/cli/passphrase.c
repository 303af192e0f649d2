/* The passphrase of an encrypted private key, and the PIN of a token. */
#include "platform/platform.h"
#include "private/import.h"
#include "private/signer.h"
#include "tools/cli/input.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PASSPHRASE_MAX = 1024 };

static const char *passphrase_file(void)
{
    const char *file = getenv("PLEIAD_PASSPHRASE_FILE");
    return file && *file ? file : NULL;
}

static pl_err read_first_line(uint8_t *out, size_t cap, size_t *out_n, const char *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_input_read(&text, file, cap));
    *out_n = strcspn((const char *)text.p, "\n");
    memcpy(out, text.p, *out_n);
    return PL_OK;
}

/* `again` asks twice, and needs twice `cap` at `out`. */
static pl_err obtain(uint8_t *out, size_t cap, size_t *out_n, const char *name, bool again)
{
    char question[128];
    const bool pin = !pl_signing_key_names_file(name);
    const char *slash = pin ? NULL : strrchr(name, '/');
    /* A passphrase is never tried as a PIN, since tokens lock after a few failures. */
    if (!pin && passphrase_file())
        return read_first_line(out, cap, out_n, passphrase_file());
    snprintf(question, sizeof(question), "%s %.80s",
             pin     ? "PIN of"
             : again ? "New passphrase of"
                     : "Passphrase of",
             slash ? slash + 1 : name);
    for (char *c = question; *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
    return tool_prompt(out, cap, out_n, question, again);
}

static pl_err give_passphrase(void *arg, const char *name, void *out, size_t cap, size_t *out_n)
{
    (void)arg;
    const pl_err e = obtain(out, cap, out_n, name, false);
    if (pl_err_code(e) != PL_E_PROMPT)
        return e;
    return pl_input_blame(PL_FAIL(IMPORT_PASSPHRASE), name, (struct pl_input_place){0},
                          "type it at a terminal, or name its file in PLEIAD_PASSPHRASE_FILE");
}

static pl_err give_without_prompt(void *arg, const char *name, void *out, size_t cap, size_t *out_n)
{
    PL_REQUIRE(pl_signing_key_names_file(name) && passphrase_file(), IMPORT_PASSPHRASE);
    return give_passphrase(arg, name, out, cap, out_n);
}

void tool_keys_begin(void)
{
    pl_passphrase_source(give_passphrase, NULL);
    pl_signing_keys_keep(true);
}

void tool_keys_end(void)
{
    pl_passphrase_source(give_without_prompt, NULL);
    pl_signing_keys_keep(false);
}

pl_err tool_key_file_new(const char *path, bool encrypted, bool public_file)
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    struct pl_key_file_options options = {.no_public_file = !public_file};
    PL_REQUIRE(access(path, F_OK) != 0, FILE_EXISTS); /* before anyone types a passphrase */
    if (encrypted) {
        PL_TRY(pl_locked_map(&locked, 2 * (size_t)PASSPHRASE_MAX));
        const pl_err e = obtain(locked.base, PASSPHRASE_MAX, &options.passphrase.n, path, true);
        if (pl_err_code(e) == PL_E_PROMPT || (e == PL_OK && options.passphrase.n == 0))
            return pl_input_blame(
                PL_FAIL(IMPORT_PASSPHRASE), path, (struct pl_input_place){0},
                "no key was created, because the new passphrase is empty or cannot be asked for");
        PL_TRY(e);
        options.passphrase.p = locked.base;
    }
    return pl_signing_key_create(NULL, path, &options);
}

pl_err tool_person_key_new(const char *path, bool no_passphrase)
{
    const bool can_ask = passphrase_file() || (isatty(STDIN_FILENO) && isatty(STDERR_FILENO));
    return tool_key_file_new(path, can_ask && !no_passphrase, true);
}
