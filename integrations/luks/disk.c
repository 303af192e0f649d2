#include "integrations/luks/disk.h"
#include "integrations/luks/volume.h"
#include "platform/platform.h"
#include "private/customers.h"
#include "private/luks.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SECTOR = 512, PIECE = 1 << 20, HEAD_PIECES = 32 };

static void free_crypto(struct pl_crypto **c) { pl_crypto_free(*c); }
static void close_volume(struct pl_volume **v) { pl_volume_close(*v); }
static void close_fd(int *fd)
{
    if (*fd >= 0)
        close(*fd);
}
static void free_piece(uint8_t **p) { free(*p); }
static bool exists(const char *path) { return access(path, F_OK) == 0; }

/* What a format left in the container that died: */
enum left {
    NOTHING = 0, /* or whatever came there since */
    TORN,        /* a header that was never whole */
    HEADER,      /* whose token was not written */
    TOKEN,       /* all but the end of its label */
};

/* One format under way. */
struct format {
    struct pl_app *app;
    const struct pl_disk_order *o;
    struct pl_crypto *c;
    struct pl_report *report;
    char descriptor[PATH_MAX];
    int fd;      /* of the container, locked; -1: there is none yet */
    char at[32]; /* where libcryptsetup finds this very file, whatever came into its place */
    bool made;   /* it did not exist */
    enum left left;
    uint8_t bound[32]; /* what the key of that HEADER is bound to */
    bool wrote_header; /* this call has made a header, and `bound` is now that one's */
};

/* ---- the container's place ---- */

/* 512 random bytes have 221 different values, give or take 5; what programs write has far fewer. */
static bool is_noise(const uint8_t *p)
{
    bool seen[256] = {false};
    unsigned values = 0;
    for (size_t i = 0; i < SECTOR; i++) {
        values += !seen[p[i]];
        seen[p[i]] = true;
    }
    return values > 170;
}

/* Zeros; where keyslots will be, also the random bytes that libcryptsetup fills their room with
 * before it writes a header: so a format leaves it that died. *noise: they go on here, or not. */
static bool is_empty(const uint8_t *p, size_t n, off_t at, off_t *noise)
{
    if (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0)
        return true;
    bool next = n == SECTOR && at == *noise && at < PL_VOLUME_DATA && is_noise(p);
    *noise += next ? SECTOR : 0;
    return next;
}

static bool piece_empty(int fd, off_t from, size_t n, off_t *noise)
{
    uint8_t *p PL_CLEANUP(free_piece) = malloc(PIECE);
    if (!p || pread(fd, p, n, from) != (ssize_t)n)
        return false;
    for (size_t at = 0; at < n; at += SECTOR)
        if (!is_empty(p + at, n - at < SECTOR ? n - at : SECTOR, from + (off_t)at, noise))
            return false;
    return true;
}

/* Nothing is there: no file system, table of partitions, container or database begins, or keeps its
 * last copy, behind zeros. */
static bool blank(int fd, off_t from)
{
    const off_t size = lseek(fd, 0, SEEK_END);
    off_t noise = PL_VOLUME_KEYSLOTS;
    for (off_t at = from; at < size && at < (off_t)HEAD_PIECES * PIECE; at += PIECE)
        if (!piece_empty(fd, at, size - at < PIECE ? (size_t)(size - at) : PIECE, &noise))
            return false;
    return size < PIECE || piece_empty(fd, size - PIECE, PIECE, &noise);
}

static enum left look(struct format *f)
{
    struct pl_volume *v PL_CLEANUP(close_volume) = NULL;
    struct pl_wr token PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    if (pl_volume_begins(f->fd) != PL_VOLUME_UNFINISHED)
        return NOTHING;
    const bool unused = blank(f->fd, PL_VOLUME_KEYSLOTS);
    if (!unused && !f->o->overwrite)
        return NOTHING;
    if (pl_volume_load(&v, f->c, f->at) != PL_OK)
        return TORN;
    memcpy(f->bound, pl_volume_bound(v), sizeof(f->bound));
    if (pl_volume_descriptor(v, &token) != PL_OK)
        return HEADER;
    return unused ? TOKEN : NOTHING;
}

/* Nothing is in it that anybody could miss, or he said that he does not. */
static bool is_free(const struct format *f)
{
    return f->fd < 0 || f->o->overwrite || f->left != NOTHING || blank(f->fd, 0);
}

static pl_err lock(struct format *f)
{
    snprintf(f->at, sizeof(f->at), "/proc/self/fd/%d", f->fd);
    return pl_volume_lock(f->fd);
}

static pl_err open_container(struct format *f)
{
    f->fd = open(f->o->path, O_RDWR | O_CLOEXEC);
    if (f->fd < 0)
        return errno == ENOENT ? PL_OK : pl_file_err(errno);
    PL_TRY(lock(f));
    f->left = look(f);
    return PL_OK;
}

static pl_err make_file(struct format *f)
{
    f->fd = open(f->o->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    PL_REQUIRE(f->fd >= 0 || errno != EEXIST, LUKS_BUSY); /* since we looked */
    if (f->fd < 0)
        return pl_file_err(errno);
    const pl_err e = lock(f);
    f->made = e != PL_OK && pl_err_code(e) != PL_E_LUKS_BUSY; /* nobody else can have locked it */
    PL_TRY(e);
    PL_REQUIRE(lseek(f->fd, 0, SEEK_END) == 0, LUKS_BUSY); /* another was faster */
    f->made = true;
    PL_REQUIRE(ftruncate(f->fd, (off_t)f->o->bytes) == 0, DISK_FULL);
    return PL_OK;
}

static pl_err check_kind(int fd, off_t *size)
{
    struct stat st;
    PL_REQUIRE(fstat(fd, &st) == 0 && (S_ISREG(st.st_mode) || S_ISBLK(st.st_mode)), FILE_KIND);
    *size = lseek(fd, 0, SEEK_END);
    PL_REQUIRE(*size >= 0, FILE_IO);
    return PL_OK;
}

/* What is there may be written over: nothing, or what a format left that died. */
static pl_err take_container(struct format *f)
{
    off_t size;
    PL_REQUIRE(f->o->bytes >= PL_VOLUME_LEAST && f->o->bytes <= INT64_MAX, LUKS_SIZE);
    if (f->fd < 0)
        return make_file(f);
    PL_TRY(check_kind(f->fd, &size));
    if (size == 0) /* died between making it and giving it its size */
        PL_REQUIRE(ftruncate(f->fd, size = (off_t)f->o->bytes) == 0, DISK_FULL);
    PL_REQUIRE(size >= PL_VOLUME_LEAST, LUKS_SIZE);
    PL_REQUIRE(is_free(f), LUKS_DATA);
    return PL_OK;
}

/* ---- the key ---- */

/* The header first: the key is split for exactly this container. */
static pl_err format_with(struct format *f)
{
    struct pl_secret key PL_CLEANUP(pl_secret_free) = {0};
    struct pl_volume *v PL_CLEANUP(close_volume) = NULL;
    const struct pl_disk_order *o = f->o;
    PL_TRY(pl_secret_new(&key, PL_VOLUME_KEY_BYTES));
    PL_TRY(pl_random(key.p, key.n));
    PL_TRY(pl_volume_make(&v, f->c, f->at, key.p));
    memcpy(f->bound, pl_volume_bound(v), sizeof(f->bound));
    f->wrote_header = true;
    const struct pl_split_order order = {.name = o->name,
                                         .k = o->k,
                                         .n = o->n,
                                         .min_vaults = o->min_vaults,
                                         .secret = &key,
                                         .bound = pl_volume_bound(v),
                                         .descriptor = f->descriptor,
                                         .anchor = o->anchor,
                                         .grant = o->grant,
                                         .grant_bytes = o->grant_bytes,
                                         .place = o->place,
                                         .places = o->places,
                                         .deadline_ms = o->deadline_ms,
                                         .vendors = o->vendors};
    return pl_split(f->app, &order, f->report);
}

static pl_err read_descriptor(const struct format *f, struct pl_wr *text,
                              struct pl_descriptor_info *info)
{
    PL_TRY(pl_file_read(text, f->descriptor, PL_VOLUME_DESCRIPTOR_MAX));
    return pl_descriptor_info(info, f->app, text->p, text->n);
}

static bool is_own_header(const struct format *f, const struct pl_volume *v)
{
    return f->wrote_header && memcmp(f->bound, pl_volume_bound(v), sizeof(f->bound)) == 0;
}

/* Is this the owner's key, for this very container? Whoever could write here may have left another.
 * Anybody can write a customer's descriptor, so only the vaults can confirm a header that was
 * found.
 */
static pl_err check_key(const struct format *f, const struct pl_volume *v, struct pl_span text)
{
    struct pl_secret key PL_CLEANUP(pl_secret_free) = {0};
    struct pl_descriptor_info info;
    const struct pl_recover_order order = {.descriptor = text.p,
                                           .descriptor_bytes = text.n,
                                           .anchor = f->o->anchor,
                                           .bound = pl_volume_bound(v),
                                           .place = f->o->place,
                                           .places = f->o->places,
                                           .deadline_ms = f->o->deadline_ms};
    PL_TRY(pl_descriptor_verify(&info, f->app, &order));
    PL_REQUIRE(strcmp(info.name, f->o->name) == 0, SPLIT_OTHER);
    if (pl_anchor_is_customers(f->o->anchor) && !is_own_header(f, v))
        return pl_recover(f->app, &order, &key, f->report);
    return PL_OK;
}

/* Its token is written. */
static pl_err clear(struct format *f, struct pl_volume *v)
{
    PL_TRY(pl_volume_finish(v));
    if (!f->o->descriptor)
        unlink(f->descriptor);
    return PL_OK;
}

static pl_err finish(struct format *f)
{
    struct pl_volume *v PL_CLEANUP(close_volume) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    PL_TRY(pl_volume_load(&v, f->c, f->at));
    PL_TRY(pl_file_read(&text, f->descriptor, PL_VOLUME_DESCRIPTOR_MAX));
    PL_TRY(check_key(f, v, pl_wr_span(&text)));
    PL_TRY(pl_volume_set_descriptor(v, pl_wr_span(&text)));
    return clear(f, v);
}

/* All but the end of its label is there. */
static pl_err finish_label(struct format *f)
{
    struct pl_volume *v PL_CLEANUP(close_volume) = NULL;
    struct pl_wr token PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    PL_TRY(pl_volume_load(&v, f->c, f->at));
    PL_TRY(pl_volume_descriptor(v, &token));
    PL_TRY(check_key(f, v, pl_wr_span(&token)));
    return pl_volume_finish(v);
}

/* ---- interruptions ---- */

/* Is a split under way, or was when it died? */
static bool splitting(const struct format *f)
{
    char more[PATH_MAX + 16];
    snprintf(more, sizeof(more), "%s.journal", f->descriptor);
    if (exists(more))
        return true;
    snprintf(more, sizeof(more), "%s.new", f->descriptor);
    return exists(more);
}

/* The container, if its token is this very descriptor; the caller closes it. */
static struct pl_volume *written(const struct format *f, struct pl_span text)
{
    struct pl_volume *v = NULL;
    struct pl_wr token PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    if (f->fd < 0 || pl_volume_begins(f->fd) == PL_VOLUME_NOT ||
        pl_volume_load(&v, f->c, f->at) != PL_OK)
        return NULL;
    if (pl_volume_descriptor(v, &token) == PL_OK && pl_span_eq(text, pl_wr_span(&token)))
        return v;
    pl_volume_close(v);
    return NULL;
}

/* A whole descriptor is there, and no header that waits for it. One that a format left is dropped
 * when that is asked for, unless it may be the last way into what is there; any other is somebody's
 * key. */
static pl_err judge_descriptor(struct format *f, const uint8_t *bound, enum pl_resumed *how)
{
    static const uint8_t unbound[32];
    struct pl_volume *v PL_CLEANUP(close_volume) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    struct pl_descriptor_info info;
    PL_REQUIRE(read_descriptor(f, &text, &info) == PL_OK, FILE_EXISTS);
    v = f->o->anew && is_free(f) ? NULL : written(f, pl_wr_span(&text));
    *how = v ? PL_RESUMED_DONE : PL_RESUMED_UNDONE;
    if (v) {
        PL_TRY(check_key(f, v, pl_wr_span(&text)));
        return clear(f, v);
    }
    bool own = bound && memcmp(info.bound, bound, sizeof(info.bound)) == 0;
    bool left = !f->o->descriptor && memcmp(info.bound, unbound, sizeof(unbound)) != 0;
    PL_REQUIRE(own || left, FILE_EXISTS);
    PL_REQUIRE(is_free(f), LUKS_DATA);
    PL_REQUIRE(f->o->anew, SPLIT_UNFINISHED);
    return unlink(f->descriptor) == 0 ? PL_OK : pl_file_err(errno);
}

/* A split is for one header: without it, it is dropped. But somebody chose that name, and may have
 * had another split there. */
static pl_err resume_split(struct format *f, const uint8_t *bound, enum pl_resumed *how)
{
    const struct pl_split_order order = {.name = f->o->name,
                                         .min_vaults = f->o->min_vaults,
                                         .bound = bound,
                                         .descriptor = f->descriptor,
                                         .anchor = f->o->anchor,
                                         .grant = f->o->grant,
                                         .grant_bytes = f->o->grant_bytes,
                                         .place = f->o->place,
                                         .places = f->o->places,
                                         .deadline_ms = f->o->deadline_ms,
                                         .anew = f->o->anew || !(bound || f->o->descriptor)};
    PL_REQUIRE(order.anew || bound, SPLIT_UNFINISHED);
    return pl_split_resume(f->app, &order, how, f->report);
}

static pl_err resume(struct format *f, enum pl_resumed *how)
{
    if (f->left == TOKEN && f->o->anew) /* nobody used it: dropped, whosever key it has */
        f->left = HEADER;
    const uint8_t *bound = f->left == HEADER ? f->bound : NULL;
    *how = f->left == TOKEN ? PL_RESUMED_DONE : f->left ? PL_RESUMED_UNDONE : PL_RESUMED_NOTHING;
    if (splitting(f))
        PL_TRY(resume_split(f, bound, how));
    const bool whole = exists(f->descriptor);
    if (!whole)
        return f->left == TOKEN ? finish_label(f) : PL_OK;
    if (!bound || f->o->anew)
        return judge_descriptor(f, bound, how);
    *how = PL_RESUMED_DONE; /* split, but the token was not written any more */
    return finish(f);
}

static pl_err format(struct format *f, enum pl_resumed *how)
{
    PL_TRY(open_container(f));
    PL_TRY(resume(f, how));
    if (*how == PL_RESUMED_DONE)
        return PL_OK;
    PL_TRY(take_container(f));
    PL_TRY(format_with(f));
    return finish(f);
}

pl_err pl_disk_format(struct pl_app *app, const struct pl_disk_order *o, enum pl_resumed *resumed,
                      struct pl_report *report)
{
    enum pl_resumed how = PL_RESUMED_NOTHING;
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    struct format f = {.app = app, .o = o, .report = report, .fd = -1};
    int n = o->descriptor ? snprintf(f.descriptor, PATH_MAX, "%s", o->descriptor)
                          : snprintf(f.descriptor, PATH_MAX, "%s.pleiad", o->path);
    PL_REQUIRE(n > 0 && n < PATH_MAX - 16, FILE_KIND);
    PL_TRY(pl_crypto_new(&c));
    f.c = c;
    pl_err e = format(&f, &how);
    if (resumed)
        *resumed = how;
    /* Refused before anything lay at a vault: no container without a key stays behind. */
    if (e != PL_OK && f.made && !splitting(&f) && !exists(f.descriptor))
        unlink(o->path);
    close_fd(&f.fd);
    return e;
}

/* ---- open ---- */

pl_err pl_disk_open(struct pl_app *app, const struct pl_disk_order *o, struct pl_report *report)
{
    struct pl_luks *luks = NULL;
    const struct pl_recover_order order = {.anchor = o->anchor,
                                           .name = o->name,
                                           .place = o->place,
                                           .places = o->places,
                                           .deadline_ms = o->deadline_ms,
                                           .linger_ms = o->linger_ms,
                                           .vendors = o->vendors};
    PL_TRY(pl_luks_new(&luks, app, o->path, NULL));
    pl_err e = pl_luks_load(luks);
    if (e == PL_OK)
        e = pl_luks_open(luks, &order, o->mapper, 0, report);
    pl_luks_free(luks);
    return e;
}

const char *pl_disk_detail(const struct pl_app *app)
{
    const char *said = pl_volume_said();
    return *said ? said : pl_app_detail(app);
}
