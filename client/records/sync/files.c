/* The files of one name: in keys/, in a record, and in keys/.records/NAME. A record's payload is
 *
 *     u64 version, 16 desk, i64 end of its lease, and for each file {vec suffix, vec contents}
 *
 * keys/.records/NAME has a magic line, 32 team, 16 the value's id, u8 committed, and the same with
 * the SHA-256 of each file for its contents. */
#include "client/records/kinds/forms.h"
#include "client/records/sync/internal.h"
#include "client/store/kv_names.h"
#include "client/store/stored.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#define MAGIC "pleiad-record-1\n"

enum { CACHED_BYTES = 16 * 1024 };

/* ---- Bundles --------------------------------------------------------------------------------- */

void pl_bundle_free(struct pl_bundle *b)
{
    for (; b->n; b->n--)
        pl_wr_free(&b->file[b->n - 1].bytes);
}

struct pl_bundled *pl_bundle_find(const struct pl_bundle *b, const char *suffix)
{
    for (size_t i = 0; i < b->n; i++)
        if (strcmp(b->file[i].suffix, suffix) == 0)
            return (struct pl_bundled *)(uintptr_t)&b->file[i];
    return NULL;
}

struct pl_bundled *pl_bundle_file(const struct pl_bundle *b, enum pl_store_kind kind)
{
    return pl_bundle_find(b, pl_store_row(kind)->suffix);
}

struct pl_span pl_bundle_contents(const struct pl_bundle *b, enum pl_store_kind kind)
{
    const struct pl_bundled *file = pl_bundle_file(b, kind);
    return file ? pl_wr_span(&file->bytes) : (struct pl_span){0};
}

void pl_bundle_remove(struct pl_bundle *b, struct pl_bundled *file)
{
    if (!file)
        return;
    pl_wr_free(&file->bytes);
    memmove(file, file + 1, (size_t)(&b->file[--b->n] - file) * sizeof(*file));
}

pl_err pl_bundle_put(struct pl_bundle *b, struct pl_crypto *c, const char *suffix,
                     struct pl_span bytes)
{
    struct pl_bundled file = {.bytes = pl_wr_heap(PL_LIMIT_RECORD_BYTES)};
    snprintf(file.suffix, sizeof(file.suffix), "%s", suffix);
    PL_TRY(pl_sha256_one(c, file.sha256, bytes));
    pl_wr_bytes(&file.bytes, bytes);
    pl_bundle_remove(b, pl_bundle_find(b, file.suffix));
    if (b->n == PL_BUNDLE_FILES || pl_wr_end(&file.bytes) != PL_OK) {
        pl_wr_free(&file.bytes);
        return PL_FAIL(RECORD_SIZE);
    }
    size_t at = b->n++;
    for (; at > 0 && strcmp(b->file[at - 1].suffix, file.suffix) > 0; at--)
        b->file[at] = b->file[at - 1];
    b->file[at] = file;
    return PL_OK;
}

bool pl_bundle_has(const struct pl_bundle *b, const struct pl_bundled *file)
{
    const struct pl_bundled *own = pl_bundle_find(b, file->suffix);
    return own && memcmp(own->sha256, file->sha256, sizeof(own->sha256)) == 0;
}

bool pl_bundle_equal(const struct pl_bundle *a, const struct pl_bundle *b)
{
    bool equal = a->n == b->n;
    for (size_t i = 0; equal && i < a->n; i++)
        equal = pl_bundle_has(b, &a->file[i]);
    return equal;
}

bool pl_bundle_has_key(const struct pl_bundle *b)
{
    return pl_bundle_file(b, PL_STORE_KEY) || pl_bundle_file(b, PL_STORE_PENDING);
}

bool pl_bundled_split(struct pl_descriptor *out, const struct pl_bundled *f, const char *name)
{
    return pl_store_is_former(pl_store_kind_of(f->suffix)) &&
           pl_descriptor_read(out, NULL, pl_wr_span(&f->bytes)) == PL_OK &&
           out->type == PL_KEY_RAW_SHARE && !out->m.generation && strcmp(out->m.name, name) == 0;
}

static void write_bundle(struct pl_wr *out, const struct pl_bundle *b, bool digests)
{
    pl_wr_be64(out, b->version);
    pl_wr_bytes(out, PL_ARR(b->lease.desk));
    pl_wr_be64(out, (uint64_t)b->lease.until_s);
    for (const struct pl_bundled *f = b->file; f < b->file + b->n; f++) {
        pl_wr_vec(out, pl_span_str(f->suffix));
        pl_wr_vec(out, digests ? PL_ARR(f->sha256) : pl_wr_span(&f->bytes));
    }
}

pl_err pl_bundle_write(struct pl_wr *out, const struct pl_bundle *b)
{
    write_bundle(out, b, false);
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

static bool next_file(char out_suffix[static PL_SUFFIX_SIZE], struct pl_span *out_bytes,
                      struct pl_rd *r)
{
    const struct pl_span name = pl_rd_vec(r, PL_SUFFIX_SIZE - 1);
    *out_bytes = pl_rd_vec(r, PL_LIMIT_RECORD_BYTES);
    if (r->bad || !name.n)
        return false;
    memcpy(out_suffix, name.p, name.n);
    out_suffix[name.n] = '\0';
    return pl_store_row(pl_store_kind_of(out_suffix))->recorded;
}

struct pl_span pl_payload_file(struct pl_span payload, enum pl_store_kind kind)
{
    struct pl_rd r = pl_rd(payload);
    struct pl_span found = {0}, bytes;
    char suffix[PL_SUFFIX_SIZE];
    (void)pl_rd_bytes(&r, 2 * sizeof(uint64_t) + PL_DESK_BYTES);
    for (size_t files = 0; pl_rd_left(&r); files++) {
        if (files == PL_BUNDLE_FILES || !next_file(suffix, &bytes, &r))
            return (struct pl_span){0};
        if (strcmp(suffix, pl_store_row(kind)->suffix) == 0)
            found = bytes;
    }
    return found;
}

bool pl_payload_has_key(struct pl_span payload)
{
    return pl_payload_file(payload, PL_STORE_KEY).n || pl_payload_file(payload, PL_STORE_PENDING).n;
}

static pl_err read_bundle(struct pl_bundle *out, struct pl_crypto *c, struct pl_rd r, bool digests)
{
    out->version = pl_rd_be64(&r);
    pl_rd_copy(&r, out->lease.desk, sizeof(out->lease.desk));
    out->lease.until_s = (int64_t)pl_rd_be64(&r);
    while (pl_rd_left(&r)) {
        char suffix[PL_SUFFIX_SIZE];
        struct pl_span bytes;
        PL_REQUIRE(next_file(suffix, &bytes, &r) && (!digests || bytes.n == 32) &&
                       out->n < PL_BUNDLE_FILES,
                   RECORD_ALTERED);
        PL_TRY(pl_bundle_put(out, c, suffix, digests ? PL_LIT("") : bytes));
        if (digests)
            memcpy(pl_bundle_find(out, suffix)->sha256, bytes.p, bytes.n);
    }
    PL_REQUIRE(!r.bad, RECORD_ALTERED);
    return PL_OK;
}

pl_err pl_bundle_parse(struct pl_bundle *out, struct pl_crypto *c, struct pl_span text)
{
    const pl_err e = read_bundle(out, c, pl_rd(text), false);
    if (pl_err_code(e) != PL_E_RECORD_ALTERED)
        return e;
    pl_bundle_free(out);
    out->version = 0;
    out->lease = (struct pl_lease){0};
    return PL_OK;
}

/* ---- The folder ------------------------------------------------------------------------------ */

static pl_err make_desk(const struct pl_cache *cache, const char *path)
{
    uint8_t random[PL_DESK_BYTES];
    PL_TRY(pl_store_create(cache->folder, true));
    PL_TRY(pl_entropy(random, sizeof(random)));
    const pl_err e = pl_file_write(path, PL_ARR(random), 0600, PL_FILE_NEW);
    return pl_err_code(e) == PL_E_FILE_EXISTS ? PL_OK : pl_hsm_explain(e, "%s", path);
}

/* A copy of the folder has other inodes, and so is another desk. Gramine hides those, so there a
 * copy is told by its machine's name and its place on that machine. */
pl_err pl_cache_open(struct pl_cache *out, struct pl_crypto *c, const char *folder)
{
    struct pl_wr id PL_CLEANUP(pl_wr_free) = pl_wr_heap(CACHED_BYTES);
    char path[PL_HSM_PATH_SIZE];
    uint8_t digest[32];
    struct stat file;
    out->descriptor[0] = '\0';
    out->absent_kinds = 0;
    PL_TRY(pl_hsm_join(out->folder, folder, ""));
    PL_TRY(pl_store_cache_path(path, folder, PL_CACHE_FOLDER_ID, ""));
    PL_TRY(pl_file_there(path) ? PL_OK : make_desk(out, path));
    PL_TRY(pl_hsm_explain(pl_file_read(&id, path, PL_DESK_BYTES), "%s", path));
    PL_REQUIRE(stat(path, &file) == 0, FILE_IO);
    pl_wr_be64(&id, file.st_ino);
    pl_wr_be64(&id, (uint64_t)file.st_ctim.tv_nsec);
    struct utsname machine;
    if (pl_library_os() && uname(&machine) == 0) {
        pl_wr_be64(&id, file.st_dev);
        pl_wr_str(&id, machine.nodename);
    }
    PL_TRY(pl_sha256_one(c, digest, pl_wr_span(&id)));
    memcpy(out->desk, digest, sizeof(out->desk));
    return PL_OK;
}

void pl_cached_read(struct pl_sync *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CACHED_BYTES);
    struct pl_cached *c = &r->cached;
    char path[PL_HSM_PATH_SIZE];
    if (pl_store_cache_path(path, r->cache.folder, PL_CACHE_RECORD, r->cell.name) != PL_OK ||
        pl_file_read(&text, path, CACHED_BYTES) != PL_OK)
        return;
    struct pl_rd rd = pl_rd(pl_wr_span(&text));
    const bool ours = pl_span_is(pl_rd_bytes(&rd, strlen(MAGIC)), MAGIC) &&
                      pl_span_eq(pl_rd_bytes(&rd, 32), PL_ARR(r->reg.team));
    pl_rd_copy(&rd, c->id, sizeof(c->id));
    c->committed = pl_rd_u8(&rd);
    c->exists = ours && read_bundle(&c->bundle, r->reg.crypto, rd, true) == PL_OK;
    if (c->exists)
        return;
    pl_bundle_free(&c->bundle);
    memset(c, 0, sizeof(*c));
}

static pl_err write_cached(struct pl_sync *r, const struct pl_bundle *b, enum pl_file_how how)
{
    static const uint8_t no_id[PL_VALUE_ID] = {1}; /* zeros are the mark's */
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CACHED_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_cache_path(path, r->cache.folder, PL_CACHE_RECORD, r->cell.name));
    pl_wr_str(&text, MAGIC);
    pl_wr_bytes(&text, PL_ARR(r->reg.team));
    pl_wr_bytes(&text, pl_span(r->overruled ? no_id : r->cell.value.id, PL_VALUE_ID));
    pl_wr_u8(&text, r->cell.committed && !r->overruled);
    write_bundle(&text, b, true);
    PL_TRY(pl_wr_end(&text));
    const pl_err e = pl_bundle_has_key(b) ? pl_file_write(path, pl_wr_span(&text), 0600, how)
                                          : pl_remove_file(path);
    PL_TRY(pl_hsm_explain(e, "%s", path));
    pl_bundle_free(&r->cached.bundle);
    memset(&r->cached, 0, sizeof(r->cached));
    pl_cached_read(r);
    return PL_OK;
}

pl_err pl_cached_write(struct pl_sync *r, const struct pl_bundle *b)
{
    r->has_synced_note = true;
    return write_cached(r, b, PL_FILE_REPLACE);
}

/* A power cut leaves the name's last synced note. If there is none, it may as well leave a damaged
 * one, which counts as none too. */
pl_err pl_cached_write_pushed(struct pl_sync *r, const struct pl_bundle *b)
{
    if (*r->cache.descriptor)
        return pl_cached_write(r, b);
    return write_cached(r, b,
                        r->has_synced_note ? PL_FILE_REPLACE_CACHED : PL_FILE_REPLACE_UNSYNCED);
}

pl_err pl_sync_path(char out[static PL_HSM_PATH_SIZE], const struct pl_sync *r, const char *suffix)
{
    const char *key = pl_store_row(PL_STORE_KEY)->suffix;
    if (*r->cache.descriptor && strncmp(suffix, key, strlen(key)) == 0)
        return pl_hsm_join(out, r->cache.descriptor, suffix + strlen(key));
    return pl_hsm_folder_file(out, r->cache.folder, r->cell.name, suffix);
}

static pl_err read_file(struct pl_bundle *out, struct pl_sync *r, const char *suffix)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_sync_path(path, r, suffix));
    pl_err e = pl_file_read(&bytes, path, PL_DESCRIPTOR_MAX);
    if (e == PL_OK)
        e = pl_bundle_put(out, r->reg.crypto, suffix, pl_wr_span(&bytes));
    return pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : pl_hsm_explain(e, "%s", path);
}

pl_err pl_files_read(struct pl_bundle *out, struct pl_sync *r)
{
    const struct pl_bundle *lists[] = {&r->cached.bundle, &r->noted};
    for (enum pl_store_kind kind = PL_STORE_OTHER; kind < PL_STORE_KINDS; kind++)
        if (pl_store_row(kind)->recorded && !pl_store_is_former(kind) &&
            !(r->cache.absent_kinds >> kind & 1))
            PL_TRY(read_file(out, r, pl_store_row(kind)->suffix));
    for (size_t list = 0; list < 2; list++)
        for (size_t i = 0; i < lists[list]->n; i++)
            if (pl_store_is_former(pl_store_kind_of(lists[list]->file[i].suffix)))
                PL_TRY(read_file(out, r, lists[list]->file[i].suffix));
    return PL_OK;
}

bool pl_file_is_damaged(const struct pl_sync *r, const struct pl_bundled *file)
{
    return !pl_bundle_has(&r->cached.bundle, file) &&
           !pl_file_is_well_formed(pl_store_kind_of(file->suffix), pl_wr_span(&file->bytes));
}

static pl_err write_file(const struct pl_sync *r, const struct pl_bundled *file)
{
    const struct pl_span bytes = pl_wr_span(&file->bytes);
    const unsigned mode = pl_store_row(pl_store_kind_of(file->suffix))->mode;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_sync_path(path, r, file->suffix));
    return pl_hsm_explain(pl_file_write(path, bytes, mode, PL_FILE_REPLACE), "%s", path);
}

static pl_err set_aside(struct pl_sync *r, const struct pl_bundle *local,
                        const struct pl_bundle *next, bool other_key)
{
    for (const struct pl_bundled *f = local->file; f < local->file + local->n; f++) {
        const bool ends = pl_store_kind_of(f->suffix) == PL_STORE_KEY &&
                          (other_key || !pl_bundle_file(next, PL_STORE_KEY));
        const bool unsent = !pl_bundle_has(&r->cached.bundle, f);
        if (pl_bundle_has(next, f) || (!ends && !unsent))
            continue;
        PL_TRY(pl_store_write(r->cache.folder, r->cell.name, f->suffix, f->sha256,
                              pl_wr_span(&f->bytes)));
        r->displaced |= unsent;
    }
    return PL_OK;
}

pl_err pl_files_replace(struct pl_sync *r, const struct pl_bundle *local,
                        const struct pl_bundle *next, bool other_key)
{
    const struct pl_bundled *key = pl_bundle_file(next, PL_STORE_KEY);
    char path[PL_HSM_PATH_SIZE];
    r->changed |= !pl_bundle_equal(local, next);
    /* Values come and go all the time, and their records are the only copies that count. */
    if (pl_kv_name_kind(pl_span_str(r->cell.name)) != PL_KV_PART)
        PL_TRY(set_aside(r, local, next, other_key));
    for (const struct pl_bundled *f = next->file; f < next->file + next->n; f++)
        PL_TRY(f == key || pl_bundle_has(local, f) ? PL_OK : write_file(r, f));
    PL_TRY(!key || pl_bundle_has(local, key) ? PL_OK : write_file(r, key));
    for (const struct pl_bundled *f = local->file; f < local->file + local->n; f++) {
        PL_TRY(pl_sync_path(path, r, f->suffix));
        if (!pl_bundle_find(next, f->suffix))
            PL_TRY(pl_hsm_explain(pl_remove_file(path), "%s", path));
    }
    return PL_OK;
}
