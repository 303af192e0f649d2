/* libcryptsetup-token-pleiad.so: opens tokens of type "pleiad" for programs that use libcryptsetup.
 *
 * The key is checked against the header in the caller's own crypt_device, which is the header that
 * libcryptsetup then uses the key with. */
#include "integrations/luks/plugin/settings.h"

#include <pleiad/luks.h>

#include <errno.h>
#include <libcryptsetup.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

PL_API const char *cryptsetup_token_version(void);
PL_API int cryptsetup_token_open(struct crypt_device *cd, int token, char **out, size_t *out_n,
                                 void *user);
PL_API void cryptsetup_token_buffer_free(void *buffer, size_t n);
PL_API void cryptsetup_token_dump(struct crypt_device *cd, const char *json);

enum { ANCHOR_MAX = 256 * 1024 };

/* A process opens its TEE once, so the app lives until the process ends. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct pl_app *app;
static struct pl_report report;
static struct pl_place places[PL_VAULTS_MAX];

/* Names and addresses come from the disk, so control characters are replaced. */
__attribute__((format(printf, 3, 4))) static void say(struct crypt_device *cd, int level,
                                                      const char *format, ...)
{
    char line[2048];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(line, sizeof(line), format, ap);
    va_end(ap);
    for (char *p = line; *p; p++)
        if ((*p < ' ' && *p != '\t') || *p > '~')
            *p = '?';
    crypt_logf(cd, level, "%s\n", line);
}

/* Either result lets libcryptsetup go on to other tokens, and its caller to a passphrase. */
static int fail(struct crypt_device *cd, const char *what, pl_err e, const char *detail)
{
    say(cd, CRYPT_LOG_ERROR, "pleiad: %s: %s [%s]", what, pl_error_message(e, detail),
        pl_error_name(e));
    return strcmp(pl_error_class(e), "AGAIN") == 0 ? -EAGAIN : -ENOENT;
}

static int read_insecure_anchor(struct crypt_device *cd, struct pl_anchor **out, const char *path)
{
    static char text[ANCHOR_MAX];
    static const char mark[] = "\xef\xbb\xbf";
    FILE *f = fopen(path, "re");
    if (!f) {
        say(cd, CRYPT_LOG_ERROR, "pleiad: %s: %m", path);
        return -ENOENT;
    }
    const size_t n = fread(text, 1, sizeof(text), f);
    const size_t skip = n >= strlen(mark) && memcmp(text, mark, strlen(mark)) == 0 ? 3 : 0;
    (void)fclose(f);
    const pl_err e = pl_anchor_read(out, app, text + skip, n - skip);
    return pl_ok(e) ? 0 : fail(cd, path, e, pl_app_detail(app));
}

static int open_anchor(struct crypt_device *cd, struct pl_anchor **out,
                       const struct plugin_settings *s)
{
    if (!app) {
        const pl_err e =
            pl_hsm_folder_app(&app, &(struct pl_app_config){.client_key = s->identity}, s->folder);
        if (!pl_ok(e))
            return fail(cd, "this process", e, pl_app_detail(NULL));
    }
    if (s->insecure_anchor)
        return read_insecure_anchor(cd, out, s->insecure_anchor);
    const pl_err e = pl_anchor_measured(out, app, s->anchor);
    return pl_ok(e) ? 0 : fail(cd, "the anchor", e, pl_app_detail(app));
}

static int recover(struct crypt_device *cd, int token, struct pl_recover_order *order,
                   const char *folder, struct pl_secret *out)
{
    char text[PATH_MAX];
    struct pl_luks *luks = NULL;
    (void)snprintf(text, sizeof(text), "%s/vaults", folder);
    if (!pl_ok(pl_places_file(places, PL_VAULTS_MAX, &order->places, text)))
        order->places = 0; /* the descriptor has addresses of its own */
    report.vaults = 0;
    pl_err e = pl_luks_borrow(&luks, app, cd);
    if (pl_ok(e))
        e = pl_luks_recover(luks, (unsigned)token, order, out, &report);
    for (size_t i = 0; i < report.vaults; i++) {
        pl_report_line(text, &report.vault[i]);
        say(cd, pl_ok(e) ? CRYPT_LOG_DEBUG : CRYPT_LOG_ERROR, "pleiad: %s", text);
    }
    (void)snprintf(text, sizeof(text), "token %d", token);
    const int result = pl_ok(e) ? 0 : fail(cd, text, e, pl_luks_detail(luks));
    pl_luks_free(luks);
    return result;
}

static int open_token(struct crypt_device *cd, int token, struct pl_secret *out)
{
    struct plugin_settings s;
    struct pl_anchor *anchor = NULL;
    if (!plugin_settings_read(&s)) {
        say(cd, CRYPT_LOG_ERROR, "pleiad: %s", s.error);
        return -ENOENT;
    }
    int result = open_anchor(cd, &anchor, &s);
    struct pl_recover_order order = {.anchor = anchor,
                                     .name = s.key,
                                     .place = places,
                                     .deadline_ms = s.deadline_ms,
                                     .vendors = s.vendors};
    if (result == 0)
        result = recover(cd, token, &order, s.folder, out);
    pl_anchor_free(anchor);
    return result;
}

int cryptsetup_token_open(struct crypt_device *cd, int token, char **out, size_t *out_n, void *user)
{
    struct pl_secret key = {0};
    (void)user;
    pthread_mutex_lock(&mutex);
    int result = open_token(cd, token, &key);
    pthread_mutex_unlock(&mutex);
    *out = key.p ? crypt_safe_alloc(key.n) : NULL;
    *out_n = *out ? key.n : 0;
    if (*out)
        memcpy(*out, key.p, key.n);
    else if (result == 0)
        result = -ENOMEM;
    pl_secret_free(&key);
    return result;
}

void cryptsetup_token_buffer_free(void *buffer, size_t n)
{
    (void)n;
    crypt_safe_free(buffer);
}

const char *cryptsetup_token_version(void) { return PL_VERSION; }

/* libcryptsetup passes a token's text, not its id. */
static int id_of(struct crypt_device *cd, const char *json)
{
    char *wanted = strdup(json); /* reading a token may overwrite its earlier text */
    int found = -1;
    for (int i = 0; wanted && found < 0 && i < PL_LUKS_TOKENS; i++) {
        const char *text = NULL;
        if (crypt_token_json_get(cd, i, &text) >= 0 && strcmp(text, wanted) == 0)
            found = i;
    }
    free(wanted);
    return found;
}

static void dump(struct crypt_device *cd, struct pl_app *reader, const struct pl_luks *luks,
                 unsigned token)
{
    const struct pl_bytes text = pl_luks_token_descriptor(luks, token);
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    if (info && text.n && pl_ok(pl_descriptor_info(info, reader, text.p, text.n))) {
        say(cd, CRYPT_LOG_NORMAL, "\tKey name:   %s", info->name);
        say(cd, CRYPT_LOG_NORMAL, "\tSplit:      %u-of-%zu", info->k, info->vaults);
        for (size_t i = 0; i < info->vaults; i++)
            say(cd, CRYPT_LOG_NORMAL, "\tVault:      %s", info->vault[i].place.endpoint);
    }
    free(info);
}

void cryptsetup_token_dump(struct crypt_device *cd, const char *json)
{
    struct pl_app *reader = NULL;
    struct pl_luks *luks = NULL;
    const int token = id_of(cd, json);
    if (token >= 0 && pl_ok(pl_app_open(&reader, &(struct pl_app_config){.no_tee = true})) &&
        pl_ok(pl_luks_borrow(&luks, reader, cd)))
        dump(cd, reader, luks, (unsigned)token);
    pl_luks_free(luks);
    pl_app_close(reader);
}
