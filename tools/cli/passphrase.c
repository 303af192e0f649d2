/* The passphrase of an encrypted private key, and the PIN of a token. */
#include "platform/platform.h"
#include "private/import.h"
#include "private/key_file.h"
#include "private/signer.h"
#include "private/team.h"
#include "tools/cli/input.h"
#include "tools/cli/passphrase.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PASSPHRASE_MAX = 1024 };

/* All keys that one command creates get the same passphrase. */
static struct pl_locked new_passphrase;
static size_t new_passphrase_n;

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
    pl_locked_unmap(&new_passphrase);
    new_passphrase_n = 0;
}

bool tool_encrypts_new_key(bool no_passphrase)
{
    return !no_passphrase && (passphrase_file() || (isatty(STDIN_FILENO) && isatty(STDERR_FILENO)));
}

static pl_err obtain_new(const char *path)
{
    size_t n = 0;
    if (!new_passphrase.base)
        PL_TRY(pl_locked_map(&new_passphrase, 2 * (size_t)PASSPHRASE_MAX));
    const pl_err e = obtain(new_passphrase.base, PASSPHRASE_MAX, &n, path, true);
    if (pl_err_code(e) == PL_E_PROMPT || (e == PL_OK && n == 0))
        return pl_input_blame(
            PL_FAIL(IMPORT_PASSPHRASE), path, (struct pl_input_place){0},
            "no key was created, because the new passphrase is empty or cannot be asked for");
    PL_TRY(e);
    new_passphrase_n = n;
    return PL_OK;
}

pl_err tool_new_passphrase(struct pl_bytes *out, const char *path)
{
    if (!new_passphrase_n)
        PL_TRY(obtain_new(path));
    *out = (struct pl_bytes){new_passphrase.base, new_passphrase_n};
    return PL_OK;
}

pl_err tool_key_file_new(const char *path, bool encrypted, bool public_file)
{
    struct pl_key_file_options options = {.no_public_file = !public_file};
    PL_REQUIRE(access(path, F_OK) != 0, FILE_EXISTS); /* before anyone types a passphrase */
    if (encrypted)
        PL_TRY(tool_new_passphrase(&options.passphrase, path));
    return pl_signing_key_create(NULL, path, &options);
}

pl_err tool_person_key_new(const char *path, bool no_passphrase)
{
    return tool_key_file_new(path, tool_encrypts_new_key(no_passphrase), true);
}

pl_err tool_further_key_new(const char *path, const char *folder)
{
    char own[PL_HSM_PATH_SIZE];
    const bool has_own = pl_folder_key_name(own, folder) == PL_OK && access(own, F_OK) == 0;
    return tool_key_file_new(
        path, has_own ? pl_key_file_is_encrypted(own) : tool_encrypts_new_key(false), false);
}
