/* Tracked descriptors. Each has its own record, or in a sole owner's folder a file NAME.tracked.
 * NAME is `tracked-` and the id of the split or key, and the contents are
 *
 *     32 zeros, vec "tracked", vec label, vec descriptor
 *
 * That starts like a bundle with an unknown file, which every release takes for an empty one. No
 * repair therefore reshares the secret, or deletes its copies. */
#include "client/inventory/sources.h"
#include "client/kinds/rebuild.h"
#include "client/records/sync.h"
#include "client/store/stored.h"
#include "policy/roster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK "tracked"

enum { HEAD_BYTES = 32, LABEL_MAX = 255, ID_BYTES = 16 };

static bool is_label(struct pl_span label)
{
    return label.n && label.n <= LABEL_MAX && !memchr(label.p, 0, label.n) && pl_utf8_ok(label);
}

bool pl_tracked_parse(struct pl_span *out_label, struct pl_span *out_descriptor,
                      struct pl_span text)
{
    struct pl_rd r = pl_rd(text);
    const bool marked =
        pl_span_zero(pl_rd_bytes(&r, HEAD_BYTES)) && pl_span_is(pl_rd_vec(&r, strlen(MARK)), MARK);
    *out_label = pl_rd_vec(&r, LABEL_MAX);
    *out_descriptor = pl_rd_vec(&r, PL_DESCRIPTOR_MAX);
    return marked && pl_rd_end(&r) == PL_OK && is_label(*out_label);
}

static pl_err store_record(struct pl_hsm *hsm, const char *name, struct pl_span contents)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_value next = {.removed = !contents.n,
                            .vouched = true,
                            .hold_s = contents.n ? PL_HOLD_FOREVER : 0,
                            .payload = contents};
    struct pl_span label, descriptor;
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    if (!reg.by.creator)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only a creator or an administrator tracks keys");
    PL_TRY(pl_register_read(&reg, &cell));
    if (!cell.value.ballot.serial) { /* this is the team's first record */
        PL_TRY(pl_sync_all(hsm, &(struct pl_sync_order){.fills = true}));
        PL_TRY(pl_register_read(&reg, &cell));
    }
    const struct pl_value *old = &cell.value;
    if (!old->removed && old->payload.n && !pl_tracked_parse(&label, &descriptor, old->payload))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", name);
    if (cell.committed && pl_span_eq(old->payload, contents))
        return PL_OK;
    memcpy(next.maker, reg.by.maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    return pl_register_swap(&reg, &cell, &next);
}

/* Empty contents remove it. A team that has adopted a sole owner may still have that owner's file.
 */
static pl_err store(struct pl_hsm *hsm, const char *name, struct pl_span contents)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_path(path, hsm->folder, name, PL_STORE_TRACKED));
    if (!pl_register_exists(hsm) && contents.n) {
        PL_TRY(pl_store_create(hsm->folder, false));
        return pl_store_write(hsm->folder, name, pl_store_row(PL_STORE_TRACKED)->suffix, NULL,
                              contents);
    }
    PL_TRY(pl_register_exists(hsm) ? store_record(hsm, name, contents) : PL_OK);
    return pl_file_there(path) ? pl_hsm_explain(pl_remove_file(path), "%s", path) : PL_OK;
}

pl_err pl_tracked_remove(struct pl_hsm *hsm, const struct pl_health_entry *e)
{
    return store(hsm, e->source, (struct pl_span){0});
}

static pl_err verify(struct pl_hsm *hsm, struct pl_bytes descriptor)
{
    const struct pl_recover_order order = {
        .descriptor = descriptor.p, .descriptor_bytes = descriptor.n, .anchor = hsm->anchor};
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    const pl_err e = pl_hsm_unlock(hsm, pl_descriptor_verify(info, pl_hsm_lock(hsm), &order));
    free(info);
    return e;
}

/* A label belongs to one key. The custody loop keeps the descriptor of a named key current, and a
 * tracked copy of it would not be. */
static pl_err check_new(struct pl_hsm *hsm, const struct pl_descriptor *d, const char *label)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_descent lineage = pl_descent_of(d);
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        const enum pl_kinship kin = pl_kinship(&e->lineage, &lineage);
        const bool same = kin == PL_KIN_SAME, reshared = e->key.outside && pl_kin_is_reshared(kin);
        if (same && !e->key.outside)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                  "this is the named key %s, which needs no tracking", e->key.name);
        if (!same && !reshared && strcmp(e->key.name, label) == 0)
            return pl_hsm_explain(PL_FAIL(NAME_TAKEN),
                                  "another item is called %s; choose a name with --name", label);
    }
    return PL_OK;
}

pl_err pl_inventory_track(struct pl_hsm *hsm, struct pl_bytes descriptor, const char *label)
{
    static const uint8_t head[HEAD_BYTES];
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char name[PL_HSM_NAME_MAX + 1] = MARK "-";
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (!hsm->folder || !label || !is_label(pl_span_str(label)))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "tracking needs a folder, and a name of 1 to %d bytes of UTF-8",
                              LABEL_MAX);
    PL_TRY(verify(hsm, descriptor));
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span_of(descriptor)));
    PL_TRY(check_new(hsm, &d, label));
    pl_hex(name + strlen(name), pl_span(pl_wanted_id(&d), ID_BYTES));
    pl_wr_bytes(&contents, PL_ARR(head));
    pl_wr_vec(&contents, PL_LIT(MARK));
    pl_wr_vec(&contents, pl_span_str(label));
    pl_wr_vec(&contents, pl_wr_span(&d.copy));
    PL_TRY(pl_wr_end(&contents));
    (void)!pl_shares_exchange_cards(hsm, &d); /* otherwise the status says what is missing */
    pl_hsm_enter();
    return store(hsm, name, pl_wr_span(&contents));
}

static pl_err remove_if_called(bool *found, struct pl_hsm *hsm, const struct pl_health_entry *e,
                               const char *label)
{
    if (!e->key.outside || strcmp(e->key.name, label) != 0)
        return PL_OK;
    *found = true;
    return pl_tracked_remove(hsm, e);
}

pl_err pl_inventory_untrack(struct pl_hsm *hsm, const char *label)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    bool found = false;
    PL_REQUIRE(label, CALL_ARGUMENT);
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    PL_REQUIRE(!h->records.too_few, RECORD_FEW);
    if (strcmp(h->summary.role, PL_ROLE_MAINTAINER) == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                              "a maintainer does not stop tracking; ask an administrator");
    for (const struct pl_health_entry *e = h->obsolete; e; e = e->next)
        PL_TRY(remove_if_called(&found, hsm, e, label));
    for (size_t i = 0; i < h->entries; i++)
        PL_TRY(remove_if_called(&found, hsm, h->entry[i], label));
    PL_REQUIRE(found, NAME_UNKNOWN);
    return PL_OK;
}
