#include "tools/home.h"
#include "platform/platform.h"
#include "private/folder.h"
#include "tools/cli/input.h"
#include "private/import.h"
#include "private/team.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LIST_MAX = 16384 };

const char *tool_home_name(const struct tool *t)
{
    const char *dir = tool_takes(t, "dir") ? tool_text(t, "dir") : NULL;
    if (!dir)
        dir = getenv("PLEIAD_HOME");
    return dir && *dir ? dir : ".pleiad";
}

pl_err tool_home(struct tool_home *out, const struct tool *t, bool make)
{
    const char *dir = tool_home_name(t);
    if (make && mkdir(dir, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    PL_TRY(pl_folder_require_own(dir));
    PL_REQUIRE(realpath(dir, out->dir), DEV_NONE);
    return PL_OK;
}

pl_err tool_home_lock(int *fd, const struct tool_home *h)
{
    char path[PATH_MAX];
    tool_path(path, h, "lock");
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (*fd < 0)
        return pl_file_err(errno);
    while (flock(*fd, LOCK_EX) != 0)
        PL_REQUIRE(errno == EINTR, FILE_IO);
    return PL_OK;
}

void tool_path(char out[static PATH_MAX], const struct tool_home *h, const char *format, ...)
{
    va_list ap;
    int n = snprintf(out, PATH_MAX, "%s/", h->dir);
    PL_ASSERT(n > 0 && n < PATH_MAX);
    va_start(ap, format);
    int more = vsnprintf(out + n, (size_t)(PATH_MAX - n), format, ap);
    va_end(ap);
    PL_ASSERT(more > 0 && more < PATH_MAX - n);
}

bool tool_exists(const char *path) { return access(path, F_OK) == 0; }

pl_err tool_read(struct pl_wr *out, const char *path, size_t max)
{
    return tool_document_read(out, path, max);
}

/* ---- keys ---- */

pl_err tool_key_new(const char *path) { return tool_key_file_new(path, false, false); }

pl_err tool_key_read(struct pl_crypto *c, struct pl_priv *out, const char *path)
{
    size_t n;
    struct pl_locked der PL_CLEANUP(pl_locked_unmap) = {0};
    PL_TRY(pl_locked_map(&der, PL_PRIVATE_KEY_PKCS8_MAX));
    PL_TRY(pl_private_key_read(der.base, &n, path));
    return pl_priv_from_pkcs8(c, out, pl_span(der.base, n));
}

pl_err tool_key_public(struct pl_crypto *c, uint8_t *spki, size_t *out_n, const char *path)
{
    struct pl_pub pub;
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    PL_TRY(pl_locked_map(&locked, sizeof(struct pl_priv)));
    struct pl_priv *priv = (struct pl_priv *)(void *)locked.base;
    PL_TRY(tool_key_read(c, priv, path));
    PL_TRY(pl_priv_public(c, &pub, priv));
    *out_n = pl_pub_to_spki(spki, &pub);
    return PL_OK;
}

pl_err tool_key_digest(uint8_t out[static 32], const char *name)
{
    struct pl_crypto *c = NULL;
    char in_folder[PL_HSM_PATH_SIZE];
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    size_t n;
    const bool is_folder = pl_folder_key_name(in_folder, name) == PL_OK &&
                           (pl_team_is_folder(name) || tool_exists(in_folder));
    PL_TRY(pl_public_key_read(spki, &n, is_folder ? in_folder : name));
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = pl_sha256_one(c, out, pl_span(spki, n));
    pl_crypto_free(c);
    return e;
}

pl_err tool_instance_ensure(const struct tool_home *h)
{
    char path[PATH_MAX], hex[66];
    uint8_t id[32];
    tool_path(path, h, "instance");
    if (tool_exists(path))
        return PL_OK;
    PL_TRY(pl_entropy(id, sizeof(id)));
    pl_hex(hex, PL_ARR(id));
    hex[64] = '\n';
    return pl_file_write(path, pl_span(hex, 65), 0600, PL_FILE_NEW);
}

pl_err tool_owner_ensure(const struct tool_home *h)
{
    char path[PATH_MAX];
    if (pl_team_is_folder(h->dir))
        return PL_OK;
    tool_path(path, h, "owner.pem");
    PL_TRY(tool_instance_ensure(h));
    return tool_exists(path) ? PL_OK : tool_key_new(path);
}

/* ---- the list of vaults ---- */

pl_err tool_vault_of(struct tool_vault *out, const struct pl_place *place)
{
    pl_hex(out->id, PL_ARR(place->vault_id));
    PL_REQUIRE(strlen(place->endpoint) < sizeof(out->endpoint), DEV_LIST);
    memcpy(out->endpoint, place->endpoint, sizeof(out->endpoint));
    return PL_OK;
}

pl_err tool_vaults_read(const struct tool_home *h, struct tool_vault out[static TOOL_VAULTS_MAX],
                        size_t *out_n)
{
    struct pl_place place[PL_VAULTS_MAX];
    PL_TRY(pl_hsm_folder_vaults(place, out_n, h->dir));
    for (size_t i = 0; i < *out_n; i++)
        PL_TRY(tool_vault_of(&out[i], &place[i]));
    return PL_OK;
}

pl_err tool_defaults_write(const struct tool_home *h, const struct tool *t)
{
    static const char *const names[] = {"replicas", "threshold"};
    char path[PATH_MAX], text[24];
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (!tool_text(t, names[i]))
            continue;
        tool_path(path, h, "%s", names[i]);
        snprintf(text, sizeof(text), "%u\n", (unsigned)tool_number(t, names[i], 1));
        PL_TRY(pl_file_write(path, pl_span_str(text), 0600, PL_FILE_REPLACE));
    }
    return PL_OK;
}

int tool_defaults_check(const struct tool *t, size_t vaults)
{
    const size_t k = tool_number(t, "threshold", 1);
    if (vaults && tool_number(t, "replicas", 0) > vaults)
        return tool_usage(t, "--replicas exceeds the number of vaults, %zu", vaults);
    if (k > 1 && vaults && vaults <= k)
        return tool_usage(t, "--threshold %zu needs %zu vaults, and there are %zu", k, k + 1,
                          vaults);
    return -1;
}

void tool_default_threshold_print(unsigned threshold, size_t vaults)
{
    if (threshold > 1)
        printf("New ed25519, x25519 and aes256_gcm keys are threshold keys that any %u members can "
               "use.\n",
               threshold);
    if (threshold > 1 && vaults <= threshold)
        printf("That takes at least %u vaults.\n", threshold + 1);
}

pl_err tool_vaults_write(const struct tool_home *h, const struct tool_vault *v, size_t n)
{
    char path[PATH_MAX];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LIST_MAX);
    tool_path(path, h, "vaults");
    for (size_t i = 0; i < n; i++) {
        pl_wr_str(&w, v[i].id);
        pl_wr_u8(&w, '@');
        pl_wr_str(&w, v[i].endpoint);
        pl_wr_u8(&w, '\n');
    }
    PL_TRY(pl_wr_end(&w));
    return pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE);
}

bool tool_is_development(const struct tool_home *h)
{
    char path[PATH_MAX];
    tool_path(path, h, "registryd");
    return tool_exists(path);
}

pl_err tool_registry_read(const struct tool_home *h, char out[static 128])
{
    char path[PATH_MAX];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = {0};
    out[0] = 0;
    tool_path(path, h, "registry");
    if (!tool_exists(path))
        return PL_OK;
    PL_TRY(tool_read(&w, path, 127));
    const struct pl_span text = pl_trimmed(pl_wr_span(&w));
    snprintf(out, 128, "%.*s", (int)text.n, (const char *)text.p);
    out[strcspn(out, " \t\n")] = 0;
    return PL_OK;
}
