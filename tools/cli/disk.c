/* A LUKS2 container in place of a descriptor file. */
#include "platform/platform.h"
#include "tools/cli/tracked.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

enum { DESCRIPTOR_MAX = 256 * 1024 };

static pl_err load(struct tool_container *out, const char *path)
{
    PL_TRY(pl_app_open(&out->app, &(struct pl_app_config){.no_tee = true}));
    PL_TRY(pl_luks_new(&out->luks, out->app, path, NULL));
    return pl_luks_load(out->luks);
}

pl_err tool_container_read(struct tool_container *out, const char *path, const char *name)
{
    unsigned token;
    PL_TRY(load(out, path));
    PL_TRY(pl_luks_find(out->luks, name, &token));
    const enum pl_luks_state state = pl_luks_token_state(out->luks, token);
    PL_REQUIRE(state != PL_LUKS_NO_KEYSLOT, LUKS_KEYSLOT);
    PL_REQUIRE(state == PL_LUKS_BOUND || state == PL_LUKS_STALE, LUKS_TOKEN);
    out->descriptor = pl_luks_token_descriptor(out->luks, token);
    return PL_OK;
}

void tool_container_end(struct tool_container *c)
{
    pl_luks_free(c->luks);
    pl_app_close(c->app);
}

/* It also takes a token that has lost its keyslot, since the vaults still have that key. */
static pl_err extract(struct tool_container *out, const char *path, const char *name)
{
    unsigned token = 0;
    PL_TRY(load(out, path));
    /* The command checks --name itself, and it need not be a key's name. */
    if (!name || pl_luks_find(out->luks, name, &token) != PL_OK)
        PL_TRY(pl_luks_find(out->luks, NULL, &token));
    out->descriptor = pl_luks_token_descriptor(out->luks, token);
    PL_REQUIRE(out->descriptor.n && out->descriptor.n <= DESCRIPTOR_MAX, DESCRIPTOR_FORM);
    return PL_OK;
}

static pl_err store_in_folder(const struct tool *t, const char *container, struct pl_span text,
                              char out[static PATH_MAX])
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const char *slash = strrchr(container, '/');
    uint8_t sha256[PL_SHA256_BYTES];
    char hex[17], file[NAME_MAX];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_sha256_one(c, sha256, text));
    pl_hex(hex, pl_span(sha256, 8));
    (void)snprintf(file, sizeof(file), "%.128s-%s.key", slash ? slash + 1 : container, hex);
    return tool_copy_store(out, t, file, text);
}

/* For a folder that is read-only. The file lasts as long as the process. */
static pl_err store_in_memory(struct pl_span text, char out[static PATH_MAX])
{
    const int fd = memfd_create("descriptor", MFD_CLOEXEC);
    if (fd < 0)
        return pl_file_err(errno);
    (void)snprintf(out, PATH_MAX, "/proc/self/fd/%d", fd);
    return pl_fd_write(fd, text);
}

pl_err tool_container_copy(struct tool_found *key, const struct tool *t)
{
    struct tool_container disk PL_CLEANUP(tool_container_end) = {0};
    const pl_err e = extract(&disk, key->given, tool_nth_if_taken(t, "name", 0));
    const struct pl_span text = pl_span(disk.descriptor.p, disk.descriptor.n);
    if (e == PL_OK)
        return store_in_folder(t, key->given, text, key->path) == PL_OK
                   ? PL_OK
                   : store_in_memory(text, key->path);
    const char *detail = pl_luks_detail(disk.luks);
    (void)snprintf(key->detail, sizeof(key->detail), "%s%s", detail,
                   pl_err_code(e) == PL_E_LUKS_TOKEN && *detail ? ", with `pleiad luks descriptor`"
                                                                : "");
    return e;
}
