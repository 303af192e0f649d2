/* Bringing a dormant secret back from its recovery copy. Anybody can encrypt to the recovery key,
 * so a copy proves nothing unless its descriptor is confirmed. */
#include "client/change.h"
#include "client/customers/customer.h"
#include "client/customers/last_known.h"
#include "client/inventory/customers.h"
#include "client/records/kinds/tracked.h"
#include "client/split.h"
#include "private/admin.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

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

/* A copy is no way around a policy that the vaults still enforce. The inventory also saves what the
 * remaining shares show. */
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
            return pl_customer_save_last_known(h, h->entry[i]);
    return pl_hsm_explain(PL_FAIL(STATE), "this secret is not dormant, so a recovery key does not "
                                          "reshare it; `pleiad status` shows its state");
}

/* ---- The policy ------------------------------------------------------------------------------ */

struct revival {
    const struct pl_revival *order;
    struct pl_hsm *hsm;
    struct pl_wr policy, descriptor; /* of the new shares */
    char owner_name[PL_POLICY_NAME + 1];
    bool is_frozen;
};

static void revival_free(struct revival *v)
{
    pl_wr_free(&v->policy);
    pl_wr_free(&v->descriptor);
}

/* A customer's policy has one owner. */
static void find_owner(char out[static PL_POLICY_NAME + 1], struct pl_span policy)
{
    struct pl_json j;
    pl_json_init(&j, pl_json_member(pl_json_member(policy, "principals"), "owner"));
    pl_json_object(&j);
    if (!pl_json_key_copy(&j, out, PL_POLICY_NAME + 1))
        *out = '\0';
}

/* The canonical policy, with the present acceptance and without salt and owner's key. */
static pl_err normalise(struct pl_wr *out, const struct pl_anchor *a, struct pl_span policy)
{
    static const uint8_t zeros[PL_SHA256_BYTES];
    struct pl_wr renewed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    char owner[PL_POLICY_NAME + 1];
    find_owner(owner, policy);
    PL_TRY(pl_policy_with_acceptance(&renewed, policy, pl_span_str(a->acceptance),
                                     pl_span_str(a->vault_profiles)));
    return pl_grant_policy(out, pl_wr_span(&renewed), owner, zeros, zeros);
}

static bool has_build(struct pl_span policy, struct pl_span profile)
{
    PL_EACH_FIELD(build, pl_json_member(policy, "profiles"))
        if (pl_span_eq(build.value, profile))
            return true;
    return false;
}

/* Appends `lead` and the names of the builds that only `policy` has, if there are any. */
static void put_builds(struct pl_wr *out, const char *lead, struct pl_span policy,
                       struct pl_span other)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(policy, "profiles"));
    for (pl_json_object(&j);
         pl_json_key_copy(&j, name, sizeof(name)) && pl_json_raw(&j, &profile);) {
        if (has_build(other, profile))
            continue;
        pl_wr_str(out, lead);
        pl_wr_str(out, name);
        lead = " and ";
    }
}

static void describe_difference(struct pl_revived *out, struct pl_span given, struct pl_span last)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_POLICY_BYTES);
    pl_wr_str(&text, last.n ? "--policy is not the secret's last policy"
                            : "this folder does not know the secret's last policy");
    const size_t plain = text.n;
    put_builds(&text, last.n ? ": it admits " : ": --policy admits ", given, last);
    put_builds(&text, text.n > plain ? ", and drops " : ": it drops ", last, given);
    if (last.n && text.n == plain)
        pl_wr_str(&text, ": it has the same builds, but other rules");
    (void)snprintf(out->difference, sizeof(out->difference), "%.*s", (int)text.n,
                   (const char *)text.p);
}

static pl_err choose_policy(struct pl_revived *out, struct revival *v, struct pl_span saved)
{
    struct pl_wr last PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_span given = pl_span_of(v->order->policy);
    if (!given.n && !saved.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "this folder does not know the secret's last policy; write one with "
                              "`pleiad policy new`, and give it with --policy and --force");
    PL_TRY(normalise(&v->policy, v->hsm->anchor, given.n ? given : saved));
    find_owner(v->owner_name, pl_wr_span(&v->policy));
    if (saved.n)
        PL_TRY(normalise(&last, v->hsm->anchor, saved));
    if (pl_span_eq(pl_wr_span(&v->policy), pl_wr_span(&last)))
        return PL_OK;
    describe_difference(out, pl_wr_span(&v->policy), pl_wr_span(&last));
    if (v->order->accepts_policy)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "%s; %s", out->difference,
                          saved.n ? "omit --policy to use the last one, or accept that with --force"
                                  : "accept that with --force");
}

static pl_err recall(struct pl_revived *out, struct revival *v, const struct pl_descriptor *d)
{
    struct pl_last_known last PL_CLEANUP(pl_last_known_close) = {};
    PL_TRY(pl_last_known_open(&last, v->hsm->folder, d->m.split_id, d->m.vaults.v->handle));
    if (last.state == PL_LAST_DELETED)
        return pl_hsm_explain(PL_FAIL(STATE), "this secret is deleted; to use it again, first run "
                                              "`pleiad key restore`");
    v->is_frozen = last.state != PL_LAST_ACTIVE;
    return choose_policy(out, v, pl_wr_span(&last.policy));
}

/* ---- The new shares -------------------------------------------------------------------------- */

/* If the activation fails, the stored descriptor is dormant in its turn. */
static pl_err store(void *revival, struct pl_span descriptor)
{
    struct revival *v = revival;
    if (v->is_frozen)
        PL_TRY(pl_last_known_note(v->hsm->app, descriptor, (struct pl_span){}, (struct pl_span){},
                                  PL_LAST_FROZEN));
    pl_wr_bytes(&v->descriptor, descriptor);
    PL_TRY(pl_wr_end(&v->descriptor));
    return pl_file_write(v->order->out, descriptor, 0600, PL_FILE_REPLACE);
}

static pl_err split(struct revival *v, const struct pl_descriptor *d, struct pl_secret *secret,
                    struct pl_report *report)
{
    const struct pl_revival *r = v->order;
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_app *app = pl_hsm_lock(v->hsm);
    const struct pl_split_order order = {.name = d->m.name,
                                         .k = r->k ? r->k : (unsigned)d->m.k,
                                         .n = r->n ? r->n : (unsigned)d->m.n,
                                         .secret = secret,
                                         .bound = d->m.bound,
                                         .anchor = v->hsm->anchor,
                                         .policy = v->policy.p,
                                         .policy_bytes = v->policy.n,
                                         .owner_name = v->owner_name,
                                         .place = place,
                                         .places = pl_anchor_places(v->hsm->anchor, place)};
    const struct pl_resplit again = {
        .generation = d->m.generation + 1, .previous = &d->m, .record = store, .arg = v};
    return pl_hsm_unlock(v->hsm, pl_split_again(app, &order, &again, report));
}

/* A vault freezes a share only after its activation. */
static pl_err freeze(const struct revival *v)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    PL_TRY(pl_admin_load(&admin, v->hsm, v->descriptor.p, v->descriptor.n, NULL));
    return pl_admin_change(admin, PL_HSM_FREEZE, NULL);
}

pl_err pl_customer_revive(struct pl_revived *out, struct pl_hsm *hsm, const struct pl_revival *r,
                          struct pl_report *report)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct revival v PL_CLEANUP(revival_free) = {.order = r,
                                                 .hsm = hsm,
                                                 .policy = pl_wr_heap(PL_POLICY_BYTES),
                                                 .descriptor = pl_wr_heap(PL_DESCRIPTOR_MAX)};
    struct pl_failure first;
    *out = (struct pl_revived){};
    pl_hsm_enter();
    PL_REQUIRE(pl_anchor_is_customers(hsm->anchor), CALL_ARGUMENT);
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span_of(r->descriptor)));
    PL_TRY(pl_recovery_copy_open(&secret, &d, r->key_file));
    PL_TRY(check_dormant(hsm, &d));
    PL_TRY(recall(out, &v, &d));
    pl_failure_keep(&first, split(&v, &d, &secret, report));
    out->is_frozen = v.is_frozen;
    /* Even a split that has failed may have activated some shares. */
    if (v.is_frozen && v.descriptor.n && freeze(&v) != PL_OK && first.error == PL_OK)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the secret is split again, but not all its new shares are frozen; "
                              "run `pleiad key freeze --key %s`",
                              r->out);
    return first.error == PL_OK ? PL_OK : pl_failure_restore(&first);
}
