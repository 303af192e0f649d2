#include "platform/store/internal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#define ROOT_NAME "root.sealed"
#define ROOT_NEW  "root.sealed.new"

void pl_segment_name(char out[static NAME_BYTES], uint64_t epoch)
{
    snprintf(out, NAME_BYTES, "log.%016llx", (unsigned long long)epoch);
}

void pl_log_name(char out[static NAME_BYTES], const struct log_file *file)
{
    if (file->packed)
        snprintf(out, NAME_BYTES, "log.%016llx-%016llx", (unsigned long long)file->first,
                 (unsigned long long)file->last);
    else
        pl_segment_name(out, file->first);
}

void pl_snapshot_name(char out[static NAME_BYTES], uint64_t index)
{
    snprintf(out, NAME_BYTES, "snapshot.%016llx", (unsigned long long)index);
}

pl_err pl_io_failed(struct pl_store_place *out_place, const char *name, int64_t r)
{
    if (out_place) {
        snprintf(out_place->file, sizeof(out_place->file), "%s", name);
        out_place->os_error = r < 0 ? (int)-r : EIO;
    }
    return r == -ENOSPC || r == -EDQUOT ? PL_FAIL(STORE_FULL) : PL_FAIL(STORE_IO);
}

/* The number behind `prefix`, 16 lower-case hex digits and nothing else; false: another name. */
static bool numbered(uint64_t *out, const char *name, const char *prefix)
{
    size_t n = strlen(prefix);
    uint8_t be[8];
    char again[NAME_BYTES];
    if (strncmp(name, prefix, n) != 0 || strlen(name) != n + 16 ||
        pl_unhex(be, sizeof(be), pl_span_str(name + n)) != PL_OK)
        return false;
    struct pl_rd r = pl_rd(PL_ARR(be));
    *out = pl_rd_be64(&r);
    snprintf(again, sizeof(again), "%s%016llx", prefix, (unsigned long long)*out);
    return strcmp(again, name) == 0;
}

bool pl_log_file(struct log_file *out, const char *name)
{
    char first[NAME_BYTES];
    const char *dash = strchr(name, '-');
    snprintf(first, sizeof(first), "%.*s", (int)strcspn(name, "-"), name);
    out->packed = dash != NULL;
    if (!numbered(&out->first, first, "log."))
        return false;
    out->last = out->first;
    if (dash && !numbered(&out->last, dash, "-"))
        return false;
    return out->first > 0 && out->first <= out->last && out->last < INT64_MAX;
}

static void add_segment(struct names *s, const struct log_file *file)
{
    s->last = file->last > s->last ? file->last : s->last;
    s->segments++;
}

static void add_snapshot(struct names *s, uint64_t index)
{
    s->oldest = s->snapshots == 0 || index < s->oldest ? index : s->oldest;
    s->snapshots++;
    if (index > s->newest) {
        s->second = s->newest;
        s->newest = index;
    } else if (index > s->second) {
        s->second = index;
    }
}

void pl_tree_name(char out[static NAME_BYTES], unsigned level)
{
    snprintf(out, NAME_BYTES, "tree.%u", level);
}

static bool tree_file(struct names *s, const char *name)
{
    char mine[NAME_BYTES];
    for (unsigned l = 0; l < PL_TILE_LEVELS; l++) {
        pl_tree_name(mine, l);
        if (strcmp(name, mine) != 0)
            continue;
        s->tree |= 1u << l;
        return true;
    }
    return false;
}

static void each_name(void *to, const char *name)
{
    struct names *s = to;
    struct log_file file;
    uint64_t number;
    if (tree_file(s, name))
        return;
    if (pl_log_file(&file, name))
        add_segment(s, &file);
    else if (numbered(&number, name, "snapshot."))
        add_snapshot(s, number);
    else if (strcmp(name, ROOT_NAME) == 0)
        s->root = true;
    else if (strcmp(name, PL_LAST_HEAD) == 0)
        s->last_head = true;
    else if (strcmp(name, ROOT_NEW) != 0 && strcmp(name, "log.new") != 0 &&
             strcmp(name, "snapshot.new") != 0 && strcmp(name, PACK_NEW) != 0)
        snprintf(s->other, sizeof(s->other), "%s", name);
}

pl_err pl_dir_names(struct pl_store_dir *d, struct names *out)
{
    *out = (struct names){0};
    int r = d->io->list(d->io->ctx, d->fd, each_name, out);
    PL_REQUIRE(r >= 0, STORE_IO);
    return PL_OK;
}

/* Whether this is a place for a birth, a vault, or something a person has to look at first. */
static pl_err judge(struct pl_store_dir *d, struct pl_store_place *out_place)
{
    struct names names;
    PL_TRY(pl_dir_names(d, &names));
    d->found = names.root ? PL_FOUND_VAULT : PL_FOUND_NOTHING;
    if (names.root)
        return PL_OK;
    if (names.last_head) { /* perhaps power went while it was erased */
        d->io->unlink(d->io->ctx, d->fd, ROOT_NEW);
        return PL_FAIL(STORE_RETIRED);
    }
    if (names.segments)
        pl_segment_name(out_place->file, names.last);
    else if (names.snapshots)
        pl_snapshot_name(out_place->file, names.newest);
    else if (names.tree)
        pl_tree_name(out_place->file, 0);
    else
        snprintf(out_place->file, sizeof(out_place->file), "%s", names.other);
    PL_REQUIRE(names.segments == 0 && names.snapshots == 0 && names.tree == 0, STORE_ROOT_MISSING);
    PL_REQUIRE(names.other[0] == 0, STORE_NOT_EMPTY);
    return PL_OK;
}

static pl_err open_and_lock(struct pl_store_dir *d, struct pl_store_place *out_place,
                            const char *path)
{
    const struct pl_io *io = d->io;
    d->fd = io->dir(io->ctx, path, 1);
    PL_REQUIRE(d->fd != -EACCES, STORE_PERMISSIONS);
    if (d->fd < 0)
        return pl_io_failed(out_place, ".", d->fd);
    int r = io->lock(io->ctx, d->fd);
    PL_REQUIRE(r != -EWOULDBLOCK, STORE_BUSY);
    if (r < 0)
        return pl_io_failed(out_place, ".", r);
    return judge(d, out_place);
}

pl_err pl_store_dir(struct pl_store_dir **out, enum pl_store_found *out_found,
                    struct pl_store_place *out_place, const struct pl_io *io, const char *path)
{
    *out = NULL;
    *out_found = PL_FOUND_UNKNOWN;
    *out_place = (struct pl_store_place){.offset = 0};
    struct pl_store_dir *d = calloc(1, sizeof(*d));
    PL_REQUIRE(d, NO_MEMORY);
    *d = (struct pl_store_dir){.io = io, .fd = -1};
    pl_err e = open_and_lock(d, out_place, path);
    if (e != PL_OK) {
        pl_store_dir_close(d);
        return e;
    }
    *out_found = d->found;
    *out = d;
    return PL_OK;
}

void pl_store_dir_close(struct pl_store_dir *d)
{
    if (!d)
        return;
    if (d->fd >= 0)
        d->io->close(d->io->ctx, d->fd);
    free(d);
}

pl_err pl_read_all(struct pl_store_dir *d, int fd, void *out, size_t n, uint64_t at)
{
    uint8_t *p = out;
    for (size_t done = 0; done < n;) {
        ssize_t r = d->io->pread(d->io->ctx, fd, p + done, n - done, at + done);
        PL_REQUIRE(r > 0, STORE_IO);
        done += (size_t)r;
    }
    return PL_OK;
}

pl_err pl_sync_names(struct pl_store_dir *d)
{
    int r = d->io->sync(d->io->ctx, d->fd);
    return r < 0 ? pl_io_failed(NULL, ".", r) : PL_OK;
}

pl_err pl_finish_file(struct pl_store_dir *d, int fd, const char *from, const char *to)
{
    int r = d->io->sync(d->io->ctx, fd);
    d->io->close(d->io->ctx, fd);
    if (r >= 0 && to)
        r = d->io->rename(d->io->ctx, d->fd, from, to);
    if (r < 0)
        return pl_io_failed(NULL, from, r);
    return pl_sync_names(d);
}

uint8_t *pl_map_pages(size_t n)
{
    uint8_t *p = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    madvise(p, n, MADV_DONTDUMP); /* advice: a kernel that lacks it dumps what it dumped before */
    return p;
}

void pl_unmap_pages(uint8_t *p, size_t n, size_t used)
{
    if (!p)
        return;
    pl_wipe(p, used);
    munmap(p, n);
}

/* ---- the sealed root ------------------------------------------------------------------------ */

static pl_err write_root(struct pl_store_dir *d, struct pl_span blob)
{
    const struct pl_io *io = d->io;
    int fd = io->open(io->ctx, d->fd, ROOT_NEW, PL_IO_CREATE);
    if (fd < 0)
        return pl_io_failed(NULL, ROOT_NEW, fd);
    ssize_t r = io->pwrite(io->ctx, fd, blob.p, blob.n, 0);
    if (r != (ssize_t)blob.n) {
        io->close(io->ctx, fd);
        return pl_io_failed(NULL, ROOT_NEW, r);
    }
    return pl_finish_file(d, fd, ROOT_NEW, ROOT_NAME);
}

pl_err pl_store_root_reseal(struct pl_store_dir *d, const struct pl_vault_root *root,
                            const uint8_t seal_key[static PL_AES_KEY_BYTES],
                            const uint8_t salt[static PL_EPOCH_SALT_BYTES], const char *sealer)
{
    uint8_t blob[PL_ROOT_BLOB_MAX];
    struct pl_crypto *c = NULL;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_root_seal(c, blob, root, seal_key, salt, sealer);
    pl_crypto_free(c);
    PL_TRY(e);
    PL_TRY(write_root(d, pl_span(blob, pl_root_blob_bytes(root))));
    d->found = PL_FOUND_VAULT;
    return PL_OK;
}

pl_err pl_store_root_make(struct pl_store_dir *d, const struct pl_vault_root *root,
                          const uint8_t seal_key[static PL_AES_KEY_BYTES],
                          const uint8_t salt[static PL_EPOCH_SALT_BYTES], const char *sealer)
{
    PL_REQUIRE(d->found == PL_FOUND_NOTHING, STORE_NOT_EMPTY);
    return pl_store_root_reseal(d, root, seal_key, salt, sealer);
}

/* The secrets that the log's files need. Snapshots follow one of these files. */
static size_t secrets_needed(const struct pl_vault_root *root, uint64_t first_epoch)
{
    size_t n = 1;
    while (n < PL_LOG_SECRETS_MAX && root->log[n].from != 0 && first_epoch < root->log[n - 1].from)
        n++;
    return n;
}

pl_err pl_store_root_renew(struct pl_store_dir *d, struct pl_vault_root *root,
                           const struct pl_store_renewal *how)
{
    const size_t needed = secrets_needed(root, how->first_epoch);
    const size_t most = root->generation.number ? PL_LOG_SECRETS_MAX : PL_LOG_SECRETS;
    const bool gone = needed < PL_LOG_SECRETS_MAX && root->log[needed].from != 0;
    const bool due = (how->at_once || how->now_s - root->log[0].made_s >= how->every_s) &&
                     how->next_epoch > root->log[0].from && needed < most;
    if (!gone && !due)
        return PL_OK;
    pl_wipe(root->log + needed, (PL_LOG_SECRETS_MAX - needed) * sizeof(*root->log));
    if (due) {
        memmove(root->log + 1, root->log, needed * sizeof(*root->log));
        root->log[0] = (struct pl_log_secret){.from = how->next_epoch, .made_s = how->now_s};
        memcpy(root->log[0].secret, how->fresh, sizeof(root->log[0].secret));
    }
    if (due && how->roster_serial) {
        root->roster_serial = how->roster_serial;
        memcpy(root->roster_basis, how->roster_basis, sizeof(root->roster_basis));
    }
    return pl_store_root_reseal(d, root, how->seal_key, how->salt, how->sealer);
}

pl_err pl_store_root_erase(struct pl_store_dir *d)
{
    static const uint8_t nothing[PL_ROOT_BLOB_MAX];
    const struct pl_io *io = d->io;
    int r = io->rename(io->ctx, d->fd, ROOT_NAME, ROOT_NEW); /* from here on it is gone */
    if (r < 0)
        return pl_io_failed(NULL, ROOT_NAME, r);
    PL_TRY(pl_sync_names(d));
    int fd = io->open(io->ctx, d->fd, ROOT_NEW, PL_IO_WRITE);
    if (fd < 0)
        return pl_io_failed(NULL, ROOT_NEW, fd);
    ssize_t n = io->pwrite(io->ctx, fd, nothing, sizeof(nothing), 0);
    int synced = io->sync(io->ctx, fd);
    io->close(io->ctx, fd);
    if (n != sizeof(nothing) || synced < 0)
        return pl_io_failed(NULL, ROOT_NEW, n != sizeof(nothing) ? n : synced);
    r = io->unlink(io->ctx, d->fd, ROOT_NEW);
    return r < 0 ? pl_io_failed(NULL, ROOT_NEW, r) : pl_sync_names(d);
}

static pl_err read_root(struct pl_store_dir *d, uint8_t out[static PL_ROOT_BLOB_MAX], size_t *out_n)
{
    const struct pl_io *io = d->io;
    int fd = io->open(io->ctx, d->fd, ROOT_NAME, PL_IO_READ);
    if (fd < 0)
        return pl_io_failed(NULL, ROOT_NAME, fd);
    int64_t size = io->size(io->ctx, fd);
    *out_n = size > 0 && size <= PL_ROOT_BLOB_MAX ? (size_t)size : 0;
    pl_err e = size < 0 ? pl_io_failed(NULL, ROOT_NAME, size) : pl_read_all(d, fd, out, *out_n, 0);
    io->close(io->ctx, fd);
    return e;
}

void pl_store_root_sealer(struct pl_store_dir *d, char out[static PL_SEALER_BYTES + 1])
{
    uint8_t blob[PL_ROOT_BLOB_MAX] = {0};
    size_t n = 0;
    const pl_err e = read_root(d, blob, &n);
    pl_root_sealer(out, pl_span(blob, e == PL_OK ? n : 0));
}

pl_err pl_store_root_load(struct pl_store_dir *d, struct pl_vault_root *out_root, char *out_sealer,
                          const uint8_t seal_key[static PL_AES_KEY_BYTES])
{
    uint8_t blob[PL_ROOT_BLOB_MAX] = {0};
    size_t n = 0;
    char sealer[PL_SEALER_BYTES + 1];
    struct pl_crypto *c = NULL;
    pl_wipe(out_root, sizeof(*out_root));
    pl_err e = read_root(d, blob, &n);
    pl_root_sealer(sealer, pl_span(blob, n));
    if (out_sealer)
        memcpy(out_sealer, sealer, sizeof(sealer));
    PL_TRY(e);
    PL_TRY(pl_crypto_new(&c));
    e = pl_root_open(c, out_root, pl_span(blob, n), seal_key);
    pl_crypto_free(c);
    return e;
}
