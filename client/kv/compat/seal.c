/* A value as split keys of up to 64 KiB each. They have ordinary records, so the custody loop looks
 * after them, but they get files in a folder only while that loop needs them. */
#include "client/inventory/lost.h"
#include "client/keys/shares.h"
#include "client/kv/compat/seal.h"
#include "client/records/sync/sync.h"
#include "client/split.h"
#include "private/admin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PART_BYTES = 64 * 1024 };

pl_err pl_sealed_new(struct pl_sealed *out, size_t bytes)
{
    *out = (struct pl_sealed){.method = PL_KV_SPLIT,
                              .parts = (uint8_t)((bytes + PART_BYTES - 1) / PART_BYTES)};
    return pl_entropy(out->id, sizeof(out->id));
}

/* ---- Sealing --------------------------------------------------------------------------------- */

struct part {
    struct pl_hsm *hsm;
    char name[PL_HSM_NAME_MAX + 1];
};

static pl_err record_part(void *arg, struct pl_span descriptor)
{
    const struct part *p = arg;
    return pl_sync_create(p->hsm, p->name, descriptor);
}

static bool is_reported(const struct pl_report *report, const struct pl_place *place)
{
    for (size_t i = 0; i < report->vaults; i++)
        if (strcmp(report->vault[i].endpoint, place->endpoint) == 0)
            return true;
    return false;
}

/* Leaves out the vaults that are known to be silent, provided that enough others remain. */
static void skip_silent(struct pl_split_order *o, struct pl_place *kept,
                        const struct pl_report *silent)
{
    unsigned n = 0;
    for (size_t i = 0; i < o->places; i++)
        if (!is_reported(silent, &o->place[i]))
            kept[n++] = o->place[i];
    if (n < o->min_vaults)
        return;
    o->place = kept;
    o->places = n;
    o->n = n < o->n ? n : o->n;
}

static pl_err split_part(struct part *p, struct pl_app *app, struct pl_span policy,
                         struct pl_span bytes)
{
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*report));
    const struct pl_secret secret = {.p = (uint8_t *)(uintptr_t)bytes.p, .n = bytes.n};
    struct pl_split_order o = pl_shares_order(p->hsm, 0);
    struct pl_place *kept PL_CLEANUP(pl_heap_cleanup) = calloc(o.places + 1, sizeof(*kept));
    PL_REQUIRE(report && kept, NO_MEMORY);
    pl_hsm_unreachable(p->hsm, report);
    skip_silent(&o, kept, report);
    report->vaults = 0;
    o.name = p->name;
    o.secret = &secret;
    o.policy = policy.p;
    o.policy_bytes = policy.n;
    const struct pl_resplit how = {.record = record_part, .arg = p};
    const pl_err e = pl_split_again(app, &o, &how, report);
    return e == PL_OK || *pl_hsm_detail() ? e : pl_shares_explain(e, app, report);
}

pl_err pl_seal(struct pl_hsm *hsm, const char *entry, const struct pl_sealed *s,
               struct pl_span policy, struct pl_span value)
{
    struct part p = {.hsm = hsm};
    for (unsigned i = 0; i < s->parts; i++) {
        const size_t at = (size_t)i * PART_BYTES, left = value.n - at;
        pl_kv_part_name(p.name, entry, s->id, i);
        struct pl_app *app = pl_hsm_take_app(hsm, true);
        const pl_err e = split_part(&p, app, policy,
                                    pl_span_sub(value, at, left < PART_BYTES ? left : PART_BYTES));
        pl_hsm_return_app(hsm, app, true);
        PL_TRY(e);
    }
    return PL_OK;
}

/* ---- Unsealing ------------------------------------------------------------------------------- */

static pl_err recover_part(struct pl_wr *out, struct pl_hsm *hsm, const char *name,
                           struct pl_span descriptor)
{
    const struct pl_recover_order order = {
        .descriptor = descriptor.p, .descriptor_bytes = descriptor.n, .name = name};
    return pl_shares_recover(out, hsm, order, NULL);
}

/* A repair may have replaced the shares, or the vaults, since the descriptor was fetched. */
static pl_err unseal_part(struct pl_wr *out, struct pl_hsm *hsm, const char *name)
{
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_anchor *anchor = hsm->anchor;
    char detail[PL_DETAIL_SIZE];
    PL_TRY(pl_sync_fetch(&first, hsm, name));
    const pl_err e = recover_part(out, hsm, name, pl_wr_span(&first));
    if (e == PL_OK)
        return PL_OK;
    snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (pl_err_code(e) != PL_E_DENIED) /* a vault may also fail an outdated profile */
        pl_hsm_refresh_urgently(hsm);
    PL_TRY(pl_sync_fetch(&again, hsm, name));
    if (anchor == hsm->anchor && pl_span_eq(pl_wr_span(&first), pl_wr_span(&again)))
        return pl_lost_explain_secret(pl_hsm_explain(e, "%s", detail), hsm, pl_wr_span(&first),
                                      "the value");
    return pl_lost_explain_secret(recover_part(out, hsm, name, pl_wr_span(&again)), hsm,
                                  pl_wr_span(&again), "the value");
}

pl_err pl_unseal(struct pl_wr *out, struct pl_hsm *hsm, const char *entry,
                 const struct pl_sealed *s)
{
    char name[PL_HSM_NAME_MAX + 1];
    if (s->method != PL_KV_SPLIT)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a later release has written this value");
    for (unsigned i = 0; i < s->parts; i++) {
        pl_kv_part_name(name, entry, s->id, i);
        PL_TRY(unseal_part(out, hsm, name));
    }
    return PL_OK;
}

/* ---- Discarding ------------------------------------------------------------------------------ */

static bool all_refuse(const struct pl_report *report)
{
    bool all = report->vaults > 0;
    for (size_t i = 0; i < report->vaults; i++)
        all &= report->vault[i].why && pl_err_code(report->vault[i].why) == PL_E_DENIED;
    return all;
}

pl_err pl_sealed_discard_part(struct pl_hsm *hsm, const char *name)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    char path[PL_HSM_PATH_SIZE];
    PL_REQUIRE(pl_sync_has_cache(hsm), TEAM_FOLDER);
    PL_TRY(pl_store_path(path, hsm->folder, name, PL_STORE_KEY));
    PL_TRY(pl_hsm_sync(hsm, name));
    if (!pl_file_there(path))
        return PL_OK;
    PL_TRY(pl_admin_open(&admin, hsm, name));
    /* The vaults that have deleted their shares can destroy them, whatever the others say. */
    (void)!pl_admin_change(admin, PL_HSM_DELETE, NULL);
    const pl_err e = pl_admin_change(admin, PL_HSM_DESTROY, NULL);
    if (!pl_file_there(path))
        return PL_OK;
    if (all_refuse(pl_admin_report(admin))) /* shares that were never activated expire */
        return pl_hsm_key_forget(hsm, name);
    return e == PL_OK ? PL_FAIL(KEYS_SOME) : e;
}

pl_err pl_sealed_discard(struct pl_hsm *hsm, const char *entry, const struct pl_sealed *s)
{
    char name[PL_HSM_NAME_MAX + 1];
    pl_err first = PL_OK;
    for (unsigned i = 0; i < s->parts; i++) {
        pl_kv_part_name(name, entry, s->id, i);
        const pl_err e = pl_sealed_discard_part(hsm, name);
        first = first == PL_OK ? e : first;
    }
    return first;
}
