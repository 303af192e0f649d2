#include "client/custody/apart.h"
#include "client/records/kinds/request_head.h"
#include "client/shares/exposure.h"
#include "client/shares/rebuild.h"
#include "client/store/store.h"
#include "threshold/membership.h"

#include <stdio.h>
#include <string.h>

/* Returns the holder's entry in the descriptor, or the number of entries if it has none. */
static size_t entry_of(const struct pl_custody *c, const struct pl_copy *holder)
{
    const struct pl_api_descriptor *m = &c->stored.d.m;
    size_t i = 0;
    while (i < m->vaults.n &&
           memcmp(m->vaults.v[i].vault_id, pl_location_of(c, holder)->entry, PL_ID_BYTES) != 0)
        i++;
    return i;
}

/* ---- Providers ------------------------------------------------------------------------------- */

static const char *vendor_of(const struct pl_run *run, const uint8_t *vault_id)
{
    const size_t i = pl_run_find(run, vault_id);
    return i < run->places && run->vault[i].answered ? pl_claims_vendor(&run->claims[i]) : NULL;
}

/* Without any vault at a provider, *out has no entries, and the memo is not read. */
static pl_err read_exposure(struct pl_exposure *out, struct pl_custody *c)
{
    bool has_provider = false;
    *out = (struct pl_exposure){.k = c->stored.d.m.k};
    PL_TRY(pl_run_probe(c->run));
    for (size_t i = 0; i < c->run->places; i++)
        has_provider |= pl_is_provider(vendor_of(c->run, c->run->place[i].vault_id));
    if (!has_provider)
        return PL_OK;
    PL_TRY(pl_exposure_read(out, c->run->hsm, &c->stored.d));
    PL_EACH_COPY(copy, &c->plan) {
        const bool is_empty_successor = copy->successor && !pl_copy_exists(copy);
        if (copy->role == PL_ROLE_HOLDER && !is_empty_successor)
            pl_exposure_add(out, entry_of(c, copy), vendor_of(c->run, copy->vault_id));
    }
    return PL_OK;
}

pl_err pl_custody_tolerated(unsigned *out, struct pl_custody *c)
{
    struct pl_exposure x;
    PL_TRY(read_exposure(&x, c));
    *out = pl_exposure_tolerated(&x);
    return PL_OK;
}

pl_err pl_custody_check_provider(struct pl_custody *c, const struct pl_copy *source,
                                 const struct pl_place *target)
{
    struct pl_exposure x;
    if (c->stored.d.m.k < 2)
        return PL_OK;
    PL_TRY(read_exposure(&x, c));
    const char *vendor = vendor_of(c->run, target->vault_id);
    if (!pl_exposure_grows(&x, entry_of(c, source), vendor))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(PLATFORM_TWICE),
                          "that would give %s enough shares to use the key; choose a vault "
                          "elsewhere, or accept it with `pleiad key reshare`",
                          vendor);
}

/* ---- Machines -------------------------------------------------------------------------------- */

/* The note of one split is u8 1, followed by lines as in threshold/membership.h. */
enum { FORMAT = 1, NOTE_BYTES = 1 + 1024 * PL_LINE_BYTES };

struct note {
    struct pl_register reg;
    struct pl_cell cell;
    char path[PL_HSM_PATH_SIZE]; /* empty: the note is a team's record */
    struct pl_wr lines;
};

static void note_free(struct note *n)
{
    pl_cell_free(&n->cell);
    pl_register_close(&n->reg);
    pl_wr_free(&n->lines);
}

static pl_err take_lines(struct note *n, struct pl_span text)
{
    if (text.n == 0)
        return PL_OK;
    if (text.p[0] != FORMAT || text.n % PL_LINE_BYTES != 1)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_FORM),
                              "the note of this secret's earlier machines is damaged; reshare it");
    pl_wr_bytes(&n->lines, pl_span_sub(text, 1, text.n - 1));
    return pl_wr_end(&n->lines);
}

/* A caller without a folder keeps the note beside the descriptor. */
static pl_err find_file(struct note *n, const struct pl_custody *c, const char *id)
{
    const struct pl_hsm *hsm = c->run->hsm;
    const char *folder = hsm->folder ? hsm->folder : hsm->app->list_folder;
    char directory[PL_HSM_PATH_SIZE];
    if (!folder)
        return pl_hsm_join(n->path, c->path, ".machines");
    PL_TRY(pl_hsm_join(directory, folder, "/machines/"));
    PL_TRY(pl_store_make_dir(directory));
    return pl_hsm_join(n->path, directory, id);
}

static pl_err read_note(struct note *n, const struct pl_custody *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(NOTE_BYTES);
    char id[2 * sizeof(c->stored.d.m.split_id) + 1];
    pl_hex(id, PL_ARR(c->stored.d.m.split_id));
    n->lines = pl_wr_heap(NOTE_BYTES - 1);
    if (pl_register_exists(c->run->hsm)) {
        (void)snprintf(n->cell.name, sizeof(n->cell.name), "pleiad.machines.%s", id);
        PL_TRY(pl_register_open(&n->reg, c->run->hsm, 0));
        PL_TRY(pl_register_read_until(&n->reg, &n->cell, 0));
        return take_lines(n, pl_request_contents(&n->cell.value));
    }
    PL_TRY(find_file(n, c, id));
    if (pl_file_there(n->path))
        PL_TRY(pl_hsm_explain(pl_file_read(&text, n->path, NOTE_BYTES), "%s", n->path));
    return take_lines(n, pl_wr_span(&text));
}

static pl_err write_note(struct note *n)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(NOTE_BYTES);
    PL_TRY(pl_wr_end(&n->lines));
    pl_wr_u8(&text, FORMAT);
    pl_wr_bytes(&text, pl_wr_span(&n->lines));
    PL_TRY(pl_wr_end(&text));
    if (!*n->path)
        return pl_request_record_write(&n->reg, &n->cell, pl_wr_span(&text));
    return pl_hsm_explain(pl_file_write(n->path, pl_wr_span(&text), 0600, PL_FILE_REPLACE), "%s",
                          n->path);
}

static void make_line(uint8_t out[static PL_LINE_BYTES], size_t entry, const struct pl_copy *at)
{
    out[0] = (uint8_t)entry;
    memcpy(out + 1, at->machine, PL_LINE_BYTES - 1);
}

/* A split whose shares have only ever gone to successors needs no note, since the holders' cards
 * then remember every machine. */
static bool cards_remember(const struct pl_custody *c, const struct pl_copy *source,
                           const struct pl_copy *target)
{
    const struct pl_roster *roster = pl_anchor_roster(c->run->anchor);
    return pl_descriptor_takes_cards(c->run->anchor, &c->stored.d) &&
           pl_roster_succeeds(roster, source->vault_id, target->vault_id);
}

pl_err pl_custody_note_machines(struct pl_custody *c, const struct pl_copy *source,
                                const struct pl_copy *target)
{
    struct note n PL_CLEANUP(note_free) = {};
    uint8_t line[PL_LINE_BYTES];
    if (!pl_plan_has_own_handles(&c->plan))
        return PL_OK;
    PL_TRY(read_note(&n, c));
    make_line(line, entry_of(c, source), target);
    if (pl_lines_cross(pl_wr_span(&n.lines), line))
        return pl_hsm_explain(PL_FAIL(PLATFORM_TWICE),
                              "the target's machine has had another share of this secret; use "
                              "`pleiad key reshare` instead");
    if (n.lines.n == 0 && cards_remember(c, source, target))
        return PL_OK;
    pl_lines_add(&n.lines, line);
    PL_EACH_COPY(copy, &c->plan) {
        make_line(line, entry_of(c, copy), copy);
        if (copy->role == PL_ROLE_HOLDER && !pl_span_zero(PL_ARR(copy->machine)))
            pl_lines_add(&n.lines, line);
    }
    return write_note(&n);
}
