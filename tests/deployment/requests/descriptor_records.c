/* An administrator who reads and writes the descriptors in the team's records directly.
 *
 *     descriptor_records FOLDER         prints each tracked descriptor, one a line
 *     descriptor_records FOLDER FILE    replaces the tracked descriptor of that split, or else the
 *                                       one in the record of its name */
#include "client/records/sync/bundle.h"
#include "client/records/kinds/tracked.h"
#include "private/cleanup.h"
#include "private/inventory.h"

#include <stdio.h>

static pl_err list(struct pl_hsm *hsm)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_key_health *item;
    PL_TRY(pl_inventory_of_keys(&h, hsm, 0));
    for (size_t i = 0; (item = pl_health_key(h, i)); i++)
        printf("%.*s\n", (int)item->descriptor.n, (const char *)item->descriptor.p);
    return PL_OK;
}

static pl_err replace_named(struct pl_register *reg, const char *name, struct pl_span descriptor)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_bundle was PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_bundle next PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_register_read_until(reg, &cell, 0));
    PL_TRY(pl_bundle_parse(&was, reg->crypto, cell.value.payload));
    next.version = was.version + 1;
    PL_TRY(pl_bundle_put(&next, reg->crypto, pl_store_row(PL_STORE_KEY)->suffix, descriptor));
    PL_TRY(pl_bundle_write(&payload, &next));
    return pl_memo_store(reg, &cell, pl_wr_span(&payload));
}

static pl_err replace(struct pl_hsm *hsm, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_tracked tracked;
    PL_TRY(pl_file_read(&text, path, PL_DESCRIPTOR_MAX));
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&text)));
    PL_TRY(pl_register_open(&reg, hsm, 0));
    pl_tracked_name(cell.name, &d);
    PL_TRY(pl_tracked_read(&tracked, &reg, &cell));
    if (!tracked.label.n)
        return replace_named(&reg, d.m.name, pl_wr_span(&d.copy));
    tracked.descriptor = pl_wr_span(&d.copy);
    return pl_tracked_write(&reg, &cell, &tracked);
}

static pl_err run(int argc, char **argv)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_REQUIRE(argc == 2 || argc == 3, CALL_ARGUMENT);
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)));
    return argc == 2 ? list(hsm) : replace(hsm, argv[2]);
}

int main(int argc, char **argv)
{
    const pl_err e = run(argc, argv);
    if (e != PL_OK)
        (void)fprintf(stderr, "%s [%s]\n", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    return e != PL_OK;
}
