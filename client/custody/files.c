/* The files beside a descriptor, other than its wanted state:
 *
 *     DESCRIPTOR.removed-ID   a descriptor of a replica that a person has replaced
 *     DESCRIPTOR.retired-ID   the descriptor of superseded shares. It proves itself, so an
 *                             application, which cannot sign a wanted state, can leave one.
 *     DESCRIPTOR.claimed-ID   one of those from a team's record that no administrator wrote; the
 *                             loop leaves it to a person
 *     DESCRIPTOR.restored     copies from a backup that the key's record no longer has
 *     DESCRIPTOR.hand-over    "SOURCE TARGET\n" while a hand-over is unfinished, so that programs
 *                             of earlier releases that share the folder start no other
 *     DESCRIPTOR.replicate    "pleiad-replicate-1 C NN TARGET\n", which only those programs write:
 *                             whether the key is being created, its number of replicas, and the
 *                             vault that may hold a further one
 */
#include "client/custody/custody.h"
#include "client/records/kinds/forms.h"
#include "client/shares/rebuild.h"
#include "client/split.h"
#include "client/plan/shared.h"
#include "client/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ID_DIGITS = 2 * PL_ID_BYTES,
    MOVE_BYTES = 2 * ID_DIGITS + 2,
    JOURNAL_BYTES = 256,
};

/* ---- Descriptors of former copies ------------------------------------------------------------ */

static bool is_claimed(const char *path) { return pl_store_former_kind(path) == PL_STORE_CLAIMED; }

/* Leaves *d empty for a file that an earlier key of this name has left. */
static pl_err read_descriptor(struct pl_descriptor *d, const struct pl_custody *c, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_descriptor *now = &c->stored.d;
    pl_err e = pl_file_read(&text, path, PL_DESCRIPTOR_MAX);
    if (e == PL_OK)
        e = pl_custody_verify(c, pl_wr_span(&text));
    PL_TRY(pl_hsm_explain(e, "%s: this record of former copies is unusable; move it away", path));
    PL_TRY(pl_descriptor_read(d, NULL, pl_wr_span(&text)));
    const bool ours =
        pl_plan_has_own_handles(&c->plan)
            ? d->m.generation <= now->m.generation + 1 && memcmp(d->m.bound, now->m.bound, 32) == 0
            : memcmp(pl_wanted_id(d), pl_wanted_id(now), 16) == 0;
    if (d->type != now->type || !ours)
        pl_descriptor_free(d);
    return PL_OK;
}

static pl_err add_former(struct pl_custody *c, const struct pl_descriptor *d, size_t i,
                         const struct pl_place *place, const struct pl_api_listed_vault *successor)
{
    struct pl_copy *copy;
    const uint8_t *handle = d->m.vaults.v[i].handle;
    PL_TRY(pl_custody_add(&copy, c, place, handle));
    struct pl_location *location = pl_location_of(c, copy);
    if (copy->role == PL_ROLE_UNRECORDED && !copy->successor) {
        copy->role = PL_ROLE_FORMER;
        pl_holder_prefix(location->replica.prefix, c->run->anchor, d, handle, successor);
    }
    memcpy(&location->split, d->m.split_id, sizeof(uint64_t));
    location->threshold = (unsigned)d->m.k;
    return PL_OK;
}

/* The vaults rebuild a lost share at its vault's successor, and leave the descriptor as it is. */
static pl_err add_formers(void *arg, const char *path, bool temporary)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_custody *c = arg;
    PL_TRY(temporary || is_claimed(path) ? PL_OK : read_descriptor(&d, c, path));
    if (d.m.vaults.n && d.m.generation < c->stored.d.m.generation)
        pl_wr_bytes(&c->ids, pl_span(pl_wanted_id(&d), 16));
    for (size_t i = 0; i < d.m.vaults.n; i++) {
        struct pl_place place, now;
        const struct pl_api_listed_vault *next = pl_anchor_locate(&now, c->run->anchor, &d, i);
        pl_place_of(&place, &d.m.vaults.v[i]);
        pl_wr_bytes(&c->commitments, pl_stated_commitment(d.m.vaults.v[i].statement));
        PL_TRY(add_former(c, &d, i, &place, NULL));
        if (next && d.type == PL_KEY_RAW_SHARE && !pl_descriptor_is_unlinkable(&d) &&
            pl_cards_are_possible(c->run->anchor, d.m.vaults.n))
            PL_TRY(add_former(c, &d, i, &now, next));
    }
    return PL_OK;
}

static pl_err each_file(struct pl_custody *c, pl_store_leftover_fn *found, void *arg)
{
    PL_TRY(pl_store_leftovers(&c->run->files, c->path, found, arg));
    for (size_t i = 0; c->run->files.directory && i < c->kept.n;
         i += strlen((char *)c->kept.p + i) + 1)
        if (pl_file_there((char *)c->kept.p + i))
            PL_TRY(found(arg, (char *)c->kept.p + i, false));
    return PL_OK;
}

bool pl_custody_seeks_formers(const struct pl_custody *c)
{
    return !c->order.pending && !c->order.only_versions;
}

pl_err pl_custody_read_formers(struct pl_custody *c) { return each_file(c, add_formers, c); }

bool pl_custody_has_set_aside(const struct pl_custody *c, const char *path)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (!c->plan.observes_placement || read_descriptor(&d, c, path) != PL_OK || !d.m.vaults.n)
        return false;
    for (size_t i = 0; i < d.m.vaults.n; i++)
        PL_EACH_COPY(copy, &c->plan)
            if (memcmp(copy->vault_id, d.m.vaults.v[i].vault_id, PL_ID_BYTES) == 0 &&
                (copy->role == PL_ROLE_HOLDER || may_serve(copy)))
                return false;
    return true;
}

bool pl_custody_names_present_share(const struct pl_custody *c, const char *path)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (c->plan.kind != PL_KIND_SPLIT || read_descriptor(&d, c, path) != PL_OK)
        return false;
    for (size_t i = 0; i < d.m.vaults.n; i++)
        PL_EACH_COPY(copy, &c->plan)
            if (copy->role == PL_ROLE_HOLDER &&
                memcmp(copy->handle, d.m.vaults.v[i].handle, sizeof(copy->handle)) == 0)
                return true;
    return false;
}

pl_err pl_custody_keep_descriptor(struct pl_custody *c, enum pl_store_kind kind,
                                  const uint8_t id[static 4], struct pl_span text)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_former_path(path, c->path, kind, id));
    if (!c->kept.max)
        c->kept = pl_wr_heap(PL_DESCRIPTOR_MAX);
    pl_wr_bytes(&c->kept, pl_span(path, strlen(path) + 1));
    PL_TRY(pl_wr_end(&c->kept));
    pl_sync_note(c->record, path);
    return pl_hsm_explain(pl_file_write(path, text, 0600, PL_FILE_REPLACE), "%s", path);
}

static pl_err describe_former(struct pl_custody *c, const struct pl_copy *former)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_entry_memory memory PL_CLEANUP(pl_entry_memory_free) = {0};
    struct pl_api_descriptor_vault entry;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_former_path(path, c->path, PL_STORE_REMOVED, former->vault_id));
    /* A vault with a false statement must not stop the deletion of the other copies. */
    if (pl_file_there(path) || pl_transfer_entry(&entry, &memory, c, former) != PL_OK ||
        pl_descriptor_write(&text, &c->stored.d, &entry, 1) != PL_OK ||
        pl_custody_verify(c, pl_wr_span(&text)) != PL_OK)
        return PL_OK;
    PL_TRY(pl_custody_hold(c, false));
    return pl_custody_keep_descriptor(c, PL_STORE_REMOVED, former->vault_id, pl_wr_span(&text));
}

pl_err pl_custody_describe_formers(struct pl_custody *c)
{
    if (!c->record || c->plan.kind != PL_KIND_REPLICAS || !c->stored.locked ||
        !pl_run_is_administrator(c->run))
        return PL_OK;
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role == PL_ROLE_FORMER && pl_copy_is_live(copy) && !copy->unproven &&
            pl_run_find(c->run, copy->vault_id) < c->run->places)
            PL_TRY(describe_former(c, copy));
    return PL_OK;
}

struct removal {
    struct pl_custody *c;
    bool gone;
};

static bool is_settled(const struct removal *r, const struct pl_api_descriptor_vault *v)
{
    /* To destroy a deleted key, a quorum needs the descriptors of its former copies. */
    const struct pl_plan *p = &r->c->plan;
    const bool needed = p->of_team && pl_is_removal(p->state);
    bool is_planned = false;
    PL_EACH_COPY(copy, p) {
        const bool is_named = memcmp(copy->vault_id, v->vault_id, PL_ID_BYTES) == 0;
        if (memcmp(copy->handle, v->handle, sizeof(v->handle)) != 0 ||
            !(is_named || pl_plan_has_own_handles(p)))
            continue;
        if (copy->role == PL_ROLE_FORMER && !(r->gone && copy->gone && r->c->records) &&
            (!copy->deleted || needed))
            return false;
        is_planned |= is_named;
    }
    return is_planned;
}

static pl_err remove_file(void *arg, const char *path, bool temporary)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct removal *r = arg;
    PL_TRY(temporary || is_claimed(path) ? PL_OK : read_descriptor(&d, r->c, path));
    bool settled = temporary || d.m.vaults.n > 0;
    for (size_t i = 0; i < d.m.vaults.n; i++)
        settled &= is_settled(r, &d.m.vaults.v[i]);
    if (settled && !temporary && pl_custody_hold(r->c, false) != PL_OK)
        return PL_OK; /* a later command removes it */
    return settled ? pl_hsm_explain(pl_remove_file(path), "%s", path) : PL_OK;
}

pl_err pl_custody_remove_files(struct pl_custody *c, bool gone)
{
    return c->stored.locked ? each_file(c, remove_file, &(struct removal){c, gone}) : PL_OK;
}

/* ---- Transfers ------------------------------------------------------------------------------- */

static pl_err read_journal(bool *out_exists, struct pl_api_wanted *m, const struct pl_custody *c,
                           enum pl_store_kind kind,
                           pl_err (*parse)(struct pl_api_wanted *, struct pl_span))
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(JOURNAL_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(path, c->path, kind));
    pl_err e = pl_file_read(&text, path, JOURNAL_BYTES);
    *out_exists = pl_err_code(e) != PL_E_FILE_MISSING;
    if (e == PL_OK && !m->has_incoming && parse(m, pl_wr_span(&text)) != PL_OK)
        e = PL_FAIL(JOURNAL_FORM);
    return *out_exists ? pl_hsm_explain(e, "%s", path) : PL_OK;
}

pl_err pl_custody_read_journals(struct pl_api_wanted *m, struct pl_custody *c)
{
    PL_TRY(read_journal(&c->marked, m, c, PL_STORE_HAND_OVER, pl_hand_over_journal_parse));
    return read_journal(&c->old_journal, m, c, PL_STORE_REPLICATE, pl_replicate_journal_parse);
}

pl_err pl_custody_mark(struct pl_custody *c, const struct pl_api_wanted *m)
{
    char text[JOURNAL_BYTES];
    if (c->marked == m->moves || (c->record && m->moves)) /* no such program knows teams */
        return PL_OK;
    snprintf(text, sizeof(text), "%s %s\n", pl_hex32(m->leaving).text, pl_hex32(m->incoming).text);
    PL_TRY(m->moves ? pl_store_replace(c->path, PL_STORE_HAND_OVER, pl_span_str(text))
                    : pl_store_remove(c->path, PL_STORE_HAND_OVER));
    c->marked = m->moves;
    return PL_OK;
}
