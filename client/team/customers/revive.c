/* Bringing a dormant secret back from its recovery copy. Anybody can encrypt to the recovery key,
 * so a copy proves nothing unless its descriptor is confirmed. */
#include "client/customers/customer.h"
#include "client/inventory/health.h"
#include "client/records/kinds/tracked.h"
#include "client/split.h"
#include "private/cleanup.h"

enum { KEPT_BYTES = 2 * PL_DESCRIPTOR_MAX };

/* The folder has the descriptors of its own splits, and those that k verified vaults have sent. */
static bool is_confirmed(const struct pl_descriptor *d, const char *folder)
{
    struct pl_descriptor kept PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(KEPT_BYTES);
    char name[PL_HSM_NAME_MAX + 1], path[PL_HSM_PATH_SIZE];
    struct pl_tracked tracked;
    pl_tracked_name(name, d);
    const bool is_tracked =
        pl_store_path(path, folder, name, PL_STORE_TRACKED) == PL_OK && pl_file_there(path);
    if (!is_tracked && pl_store_path(path, folder, d->m.name, PL_STORE_KEY) != PL_OK)
        return false;
    if (pl_file_read(&file, path, KEPT_BYTES) != PL_OK ||
        (is_tracked && !pl_tracked_parse(&tracked, pl_wr_span(&file))))
        return false;
    return pl_descriptor_read(&kept, NULL, is_tracked ? tracked.descriptor : pl_wr_span(&file)) ==
               PL_OK &&
           pl_span_eq(pl_wr_span(&kept.copy), pl_wr_span(&d->copy));
}

pl_err pl_customer_open_copy(struct pl_secret *out, bool *out_confirmed, const char *folder,
                             struct pl_bytes descriptor, const char *key_file)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    *out = (struct pl_secret){0};
    pl_hsm_enter();
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span_of(descriptor)));
    *out_confirmed = is_confirmed(&d, folder);
    return pl_recovery_copy_open(out, &d, key_file);
}

/* The new shares are active. */
static pl_err check_unrestricted(const struct pl_health_entry *e)
{
    const struct pl_tally shares = pl_tally(e);
    if (!shares.suspended && !shares.deleted)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(STATE), "this secret is %s; to use it again, first run `pleiad key %s`",
        shares.deleted ? "deleted" : "frozen", shares.deleted ? "restore" : "unfreeze");
}

/* A copy is no way around a policy, a freeze or a deletion that the vaults still enforce. */
static pl_err check_dormant(struct pl_hsm *hsm, const struct pl_descriptor *d)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_descent lineage = pl_descent_of(d);
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    if (!is_confirmed(d, hsm->folder))
        return pl_hsm_explain(PL_FAIL(ANCHOR_OWNER),
                              "the vaults have never confirmed this descriptor to your folder, so "
                              "the operator may have chosen its secret; `pleiad key recover "
                              "--recovery` only outputs it");
    if (h->customers.must_answer)
        return pl_hsm_explain(PL_FAIL(STATE), "the operator has announced a vault build; first "
                                              "run `pleiad vault-list accept`");
    for (size_t i = 0; i < h->entries; i++)
        if (pl_kinship(&h->entry[i]->lineage, &lineage) == PL_KIN_SAME &&
            pl_inventory_is_dormant(&h->entry[i]->key))
            return check_unrestricted(h->entry[i]);
    return pl_hsm_explain(PL_FAIL(STATE), "this secret is not dormant, so it needs no recovery "
                                          "key; `pleiad status` shows its state");
}

/* If the activation fails, the stored descriptor is dormant in its turn. */
static pl_err store(void *path, struct pl_span descriptor)
{
    return pl_file_write(*(const char **)path, descriptor, 0600, PL_FILE_REPLACE);
}

pl_err pl_customer_revive(struct pl_hsm *hsm, const struct pl_revival *r, struct pl_report *report)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct pl_place place[PL_VAULTS_MAX];
    const char *out = r->out;
    pl_hsm_enter();
    PL_REQUIRE(pl_anchor_is_customers(hsm->anchor), CALL_ARGUMENT);
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span_of(r->descriptor)));
    PL_TRY(pl_recovery_copy_open(&secret, &d, r->key_file));
    PL_TRY(check_dormant(hsm, &d));
    struct pl_app *app = pl_hsm_lock(hsm);
    const struct pl_split_order order = {.name = d.m.name,
                                         .k = r->k ? r->k : (unsigned)d.m.k,
                                         .n = r->n ? r->n : (unsigned)d.m.n,
                                         .secret = &secret,
                                         .bound = d.m.bound,
                                         .anchor = hsm->anchor,
                                         .policy = r->policy.p,
                                         .policy_bytes = r->policy.n,
                                         .owner_name = "me",
                                         .place = place,
                                         .places = pl_anchor_places(hsm->anchor, place)};
    const struct pl_resplit again = {
        .generation = d.m.generation + 1, .previous = &d.m, .record = store, .arg = (void *)&out};
    return pl_hsm_unlock(hsm, pl_split_again(app, &order, &again, report));
}
