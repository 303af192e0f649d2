#include "client/records/kinds/deleted.h"
#include "client/records/kinds/forms.h"
#include "client/records/register/pins.h"
#include "client/records/kinds/tracked.h"
#include "client/records/kinds/wanted.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define PREFIX "deleted-"

static const enum pl_store_kind agents_files[] = {PL_STORE_CERTIFICATE, PL_STORE_ID,
                                                  PL_STORE_LABELS, PL_STORE_TRANSIT};
enum { AGENTS_FILES = sizeof(agents_files) / sizeof(*agents_files) };

struct memo {
    struct pl_register reg;
    struct pl_descriptor d;
    struct pl_cell cell;
    struct pl_bundle files;
};

static void memo_free(struct memo *m)
{
    pl_bundle_free(&m->files);
    pl_cell_free(&m->cell);
    pl_descriptor_free(&m->d);
    pl_register_close(&m->reg);
}

static void descriptor_suffix(char out[static PL_SUFFIX_SIZE])
{
    static const uint8_t id[PL_STORE_ID_BYTES];
    pl_store_former_suffix(out, PL_STORE_CLAIMED, id);
}

struct pl_span pl_deleted_descriptor(const char *name, const struct pl_bundle *b)
{
    char suffix[PL_SUFFIX_SIZE];
    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0 || pl_bundle_has_key(b))
        return (struct pl_span){0};
    descriptor_suffix(suffix);
    const struct pl_bundled *file = pl_bundle_find(b, suffix);
    return file ? pl_wr_span(&file->bytes) : (struct pl_span){0};
}

static pl_err read_memo(struct memo *m, struct pl_hsm *hsm)
{
    PL_TRY(pl_register_open(&m->reg, hsm, 0));
    PL_TRY(pl_register_read_until(&m->reg, &m->cell, 0));
    return pl_bundle_parse(&m->files, m->reg.crypto, m->cell.value.payload);
}

static pl_err read_memo_of(struct memo *m, struct pl_hsm *hsm, struct pl_span descriptor)
{
    char id[2 * PL_TRACKED_ID + 1];
    PL_TRY(pl_descriptor_read(&m->d, NULL, descriptor));
    pl_hex(id, pl_span(pl_wanted_id(&m->d), PL_TRACKED_ID));
    (void)snprintf(m->cell.name, sizeof(m->cell.name), PREFIX "%s", id);
    return read_memo(m, hsm);
}

pl_err pl_deleted_copy_files(struct pl_bundle *out, struct pl_crypto *c,
                             const struct pl_bundle *from)
{
    for (size_t i = 0; i < AGENTS_FILES; i++) {
        const struct pl_bundled *f = pl_bundle_file(from, agents_files[i]);
        if (f)
            PL_TRY(pl_bundle_put(out, c, f->suffix, pl_wr_span(&f->bytes)));
    }
    return PL_OK;
}

static pl_err add_file(struct memo *m, const char *folder, enum pl_store_kind kind)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_path(path, folder, m->d.m.name, kind));
    if (!pl_file_there(path))
        return PL_OK;
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_LIMIT_RECORD_BYTES), "%s", path));
    if (!pl_file_is_well_formed(kind, pl_wr_span(&text)))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "%s cannot be parsed; run `pleiad status`, which replaces it", path);
    return pl_bundle_put(&m->files, m->reg.crypto, pl_store_row(kind)->suffix, pl_wr_span(&text));
}

static pl_err begin_memo(struct memo *m, struct pl_hsm *hsm, struct pl_span descriptor)
{
    char suffix[PL_SUFFIX_SIZE];
    PL_TRY(read_memo_of(m, hsm, descriptor));
    if (pl_bundle_has_key(&m->files))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", m->cell.name);
    pl_bundle_free(&m->files);
    m->files.version = (uint64_t)time(NULL);
    descriptor_suffix(suffix);
    return pl_bundle_put(&m->files, m->reg.crypto, suffix, descriptor);
}

pl_err pl_deleted_keep(struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct memo m PL_CLEANUP(memo_free) = {0};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(begin_memo(&m, hsm, descriptor));
    for (size_t i = 0; i < AGENTS_FILES; i++)
        PL_TRY(add_file(&m, hsm->folder, agents_files[i]));
    PL_TRY(pl_bundle_write(&payload, &m.files));
    return pl_memo_store(&m.reg, &m.cell, pl_wr_span(&payload));
}

pl_err pl_deleted_store(struct pl_hsm *hsm, struct pl_span descriptor,
                        const struct pl_bundle *files, const uint8_t *maker)
{
    struct memo m PL_CLEANUP(memo_free) = {0};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_value next = {.hold_s = PL_HOLD_FOREVER};
    PL_TRY(begin_memo(&m, hsm, descriptor));
    PL_TRY(pl_deleted_copy_files(&m.files, m.reg.crypto, files));
    PL_TRY(pl_bundle_write(&payload, &m.files));
    next.payload = pl_wr_span(&payload);
    memcpy(next.maker, maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    return pl_register_swap_until(&m.reg, &m.cell, &next, 0);
}

pl_err pl_deleted_read(struct pl_bundle *out, uint8_t out_maker[static PL_RECORD_MAKER],
                       struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct memo m PL_CLEANUP(memo_free) = {0};
    PL_TRY(read_memo_of(&m, hsm, descriptor));
    if (!pl_is_same_key(pl_deleted_descriptor(m.cell.name, &m.files), descriptor))
        return PL_OK;
    memcpy(out_maker, m.cell.value.maker, PL_RECORD_MAKER);
    return pl_bundle_parse(out, m.reg.crypto, m.cell.value.payload);
}

/* A record that exists already may have a later descriptor, and stays as it is. */
pl_err pl_deleted_track(struct pl_hsm *hsm, struct pl_span descriptor, bool is_tracked)
{
    struct memo m PL_CLEANUP(memo_free) = {0};
    char room[PL_TRACKED_LABEL_MAX];
    struct pl_wr label = pl_wr_fixed(room, sizeof(room));
    struct pl_tracked t;
    PL_TRY(pl_descriptor_read(&m.d, NULL, descriptor));
    PL_TRY(pl_register_open(&m.reg, hsm, 0));
    pl_tracked_name(m.cell.name, &m.d);
    PL_TRY(pl_tracked_read(&t, &m.reg, &m.cell));
    if (is_tracked == (t.label.n > 0))
        return PL_OK;
    pl_tracked_deleted_label(&label, m.d.m.name, pl_wanted_id(&m.d));
    t = (struct pl_tracked){.label = pl_wr_span(&label), .descriptor = pl_wr_span(&m.d.copy)};
    return pl_tracked_write(&m.reg, &m.cell, is_tracked ? &t : NULL);
}

static pl_err remove_memo(struct memo *m)
{
    if (!pl_deleted_descriptor(m->cell.name, &m->files).n)
        return PL_OK;
    return pl_memo_store(&m->reg, &m->cell, (struct pl_span){0});
}

pl_err pl_deleted_forget(struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct memo m PL_CLEANUP(memo_free) = {0};
    PL_TRY(read_memo_of(&m, hsm, descriptor));
    return remove_memo(&m);
}

pl_err pl_deleted_remove(struct pl_hsm *hsm, const char *name)
{
    struct memo m PL_CLEANUP(memo_free) = {0};
    (void)snprintf(m.cell.name, sizeof(m.cell.name), "%s", name);
    PL_TRY(read_memo(&m, hsm));
    return remove_memo(&m);
}
