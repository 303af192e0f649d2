/* Files that a program reads at its start. The first byte selects the parser. vault.conf, which a
 * vault's host writes, stands for the settings of every daemon. */
#include "only_file.h"

/* The options are private to this file, and each input has to start with their defaults. */
#include "daemons/image/settings.c" // NOLINT(bugprone-suspicious-include)

#include "client/internal.h"
#include "integrations/luks/plugin/settings.h"
#include "ledger/ledger.h"

/* The readers explain each refusal on standard error, where the sanitizers also report. */
static void read_quietly(void (*read)(void))
{
    static FILE *nowhere;
    FILE *const before = stderr;
    FUZZ_CHECK(nowhere || (nowhere = fopen("/dev/null", "w")));
    stderr = nowhere;
    read();
    stderr = before;
}

static struct settings image;
static int status;

static void read_image(void)
{
    char program[] = "pleiad-init", option[] = "--settings", file[] = "vault.conf";
    image = (struct settings){0};
    status = settings_read(&image, 3, (char *[]){program, option, file, NULL});
}

static void read_vault_conf(struct pl_span in)
{
    static struct pl_dopt defaults[sizeof(opts) / sizeof(*opts)];
    if (!defaults->name)
        memcpy(defaults, opts, sizeof(opts));
    memcpy(opts, defaults, sizeof(opts));
    only_file = in;
    read_quietly(read_image);
    FUZZ_CHECK(status == -1 || status == 2);
    if (status == 2)
        return;
    FUZZ_CHECK(image.dhcp ? image.own.n == 0 : image.own.n <= 2 && image.own.at->prefix > 0);
    FUZZ_CHECK((!image.mtu || image.mtu >= 1280) &&
               strcmp(image.vault_options[0], "--operator") == 0);
    for (const char *const *word = image.vault_options; *word; word++)
        FUZZ_CHECK(**word && !strchr(*word, '\n'));
}

/* ---- luks.env -------------------------------------------------------------------------------- */

static bool reads_luks;

FILE *__real_fopen64(const char *path, const char *mode);
FUZZ_DOUBLE(FILE *, fopen64, (const char *path, const char *mode))
{
    return reads_luks ? fmemopen((void *)(uintptr_t)only_file.p, only_file.n, "r")
                      : __real_fopen64(path, mode);
}

/* The file may set no variable of any other program. */
int __real_setenv(const char *name, const char *value, int overwrite);
FUZZ_DOUBLE(int, setenv, (const char *name, const char *value, int overwrite))
{
    if (!reads_luks)
        return __real_setenv(name, value, overwrite);
    FUZZ_CHECK(strncmp(name, "PLEIAD_", strlen("PLEIAD_")) == 0 && !overwrite);
    FUZZ_CHECK(strlen(name) + strlen(value) < only_file.n);
    return 0;
}

static void read_luks(struct pl_span in)
{
    static char home[] = "PLEIAD_HOME=/";
    struct plugin_settings s;
    FUZZ_CHECK(putenv(home) == 0);
    only_file = in;
    reads_luks = true;
    FUZZ_CHECK(plugin_settings_read(&s) || *s.error);
    reads_luks = false;
}

/* ---- Tokens ---------------------------------------------------------------------------------- */

/* What is sent is one header. */
static void read_tokens(struct pl_span in)
{
    static struct pl_app app;
    only_file = in;
    if (pl_tokens_read(&app, "tokens") == PL_OK) {
        const struct pl_span header = pl_token_for(&app, (const uint8_t[32]){0});
        for (size_t i = 0; i < header.n; i++)
            FUZZ_CHECK(header.p[i] && header.p[i] != '\r' && header.p[i] != '\n');
    }
    pl_wr_free(&app.tokens);
    app.tokens = (struct pl_wr){0};
}

/* ---- The sealed root ------------------------------------------------------------------------- */

FUZZ_DOUBLE(pl_err, pl_gcm_open,
            (struct pl_crypto * c, uint8_t *out, const uint8_t *key, const uint8_t *iv,
             struct pl_span associated, struct pl_span sealed))
{
    (void)c, (void)key, (void)iv, (void)associated;
    memcpy(out, sealed.p, sealed.n - PL_GCM_TAG_BYTES);
    return PL_OK;
}

/* As if any seal opened, since another build may have written what is under it. */
static void read_root(struct pl_span in)
{
    static const uint8_t key[PL_AES_KEY_BYTES], salt[PL_EPOCH_SALT_BYTES];
    static struct pl_crypto *c;
    struct pl_vault_root root;
    uint8_t again[PL_ROOT_BLOB_MAX];
    FUZZ_CHECK(c || pl_crypto_new(&c) == PL_OK);
    if (pl_root_open(c, &root, in, key) != PL_OK)
        return;
    FUZZ_CHECK(pl_root_blob_bytes(&root) <= in.n);
    FUZZ_CHECK(pl_root_seal(c, again, &root, key, salt, "") == PL_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'v', read_vault_conf}, {'l', read_luks}, {'t', read_tokens}, {'r', read_root}, {0}};
    return fuzz_one_of(parsers, data, size);
}
