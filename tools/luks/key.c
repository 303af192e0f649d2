/* A container in place of a descriptor file.
 *
 * The header is read in a child process. This process has not opened its TEE yet, and loading
 * libcryptsetup before that would change its measurement. */
#include "platform/platform.h"
#include "tools/luks.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { DESCRIPTOR_MAX = 256 * 1024 };

/* Shared with the child. */
struct extracted {
    bool done;
    uint8_t sha256[PL_SHA256_BYTES];
    size_t n;
    uint8_t descriptor[DESCRIPTOR_MAX];
};

static void unmap(struct extracted **x)
{
    if (*x != MAP_FAILED)
        munmap(*x, sizeof(**x));
}

static pl_err extract(struct tool_disk *d, const char *container, const char *name,
                      struct extracted *out)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    unsigned token = 0;
    PL_TRY(pl_app_open(&d->j.app, &(struct pl_app_config){.no_tee = true}));
    PL_TRY(pl_luks_new(&d->luks, d->j.app, container, NULL));
    PL_TRY(pl_luks_load(d->luks));
    /* The command checks --name itself, and it need not be a key's name. */
    if (!name || pl_luks_find(d->luks, name, &token) != PL_OK)
        PL_TRY(pl_luks_find(d->luks, NULL, &token));
    const struct pl_bytes text = pl_luks_token_descriptor(d->luks, token);
    PL_REQUIRE(text.n && text.n <= sizeof(out->descriptor), DESCRIPTOR_FORM);
    memcpy(out->descriptor, text.p, text.n);
    out->n = text.n;
    PL_TRY(pl_crypto_new(&c));
    return pl_sha256_one(c, out->sha256, pl_span(text.p, text.n));
}

static int run_child(const struct tool *t, const char *container, struct extracted *out)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    const pl_err e =
        extract(&d, container, tool_takes(t, "name") ? tool_text(t, "name") : NULL, out);
    const char *detail = pl_luks_detail(d.luks);
    out->done = e == PL_OK;
    if (out->done)
        return TOOL_DONE;
    if (pl_err_code(e) == PL_E_LUKS_TOKEN && *detail)
        return tool_fail_with(t, container, e, "%s, with `pleiad luks descriptor`", detail);
    return *detail ? tool_fail_with(t, container, e, "%s", detail) : tool_fail(t, container, e);
}

/* The copy has the same path each time, since an unfinished policy change is recorded beside it. */
static pl_err store_in_folder(const struct tool *t, const char *container,
                              const struct extracted *x, char out[static PATH_MAX])
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTOR_MAX);
    const struct pl_span text = pl_span(x->descriptor, x->n);
    const char *slash = strrchr(container, '/');
    struct tool_home home;
    char hex[17];
    PL_TRY(tool_home(&home, t, false));
    tool_path(out, &home, "disks");
    if (mkdir(out, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    pl_hex(hex, pl_span(x->sha256, 8));
    tool_path(out, &home, "disks/%.128s-%s.key", slash ? slash + 1 : container, hex);
    if (pl_file_read(&old, out, DESCRIPTOR_MAX) == PL_OK && pl_span_eq(pl_wr_span(&old), text))
        return PL_OK;
    return pl_file_write(out, text, 0600, PL_FILE_REPLACE);
}

/* For a folder that is read-only. The file lasts as long as the process. */
static pl_err store_in_memory(const struct extracted *x, char out[static PATH_MAX])
{
    const int fd = memfd_create("descriptor", MFD_CLOEXEC);
    if (fd < 0)
        return pl_file_err(errno);
    (void)snprintf(out, PATH_MAX, "/proc/self/fd/%d", fd);
    return pl_fd_write(fd, pl_span(x->descriptor, x->n));
}

int tool_luks_copy_descriptor(struct tool *t, const char *container, char out[static PATH_MAX])
{
    struct extracted *x PL_CLEANUP(unmap) =
        mmap(NULL, sizeof(*x), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    const pid_t child = x == MAP_FAILED ? -1 : fork();
    int status = 0;
    if (child < 0)
        return tool_fail(t, container, PL_FAIL(NO_MEMORY));
    if (child == 0)
        _exit(run_child(t, container, x));
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    if (!x->done)
        return WIFEXITED(status) && WEXITSTATUS(status)
                   ? WEXITSTATUS(status)
                   : tool_fail(t, container, PL_FAIL(LUKS_HEADER));
    const pl_err e =
        store_in_folder(t, container, x, out) == PL_OK ? PL_OK : store_in_memory(x, out);
    return e == PL_OK ? -1 : tool_fail(t, container, e);
}
