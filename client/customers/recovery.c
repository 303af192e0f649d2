/* A customer's recovery key, and the copy of each secret that is encrypted to it. Anybody can
 * encrypt to that key, so a copy proves nothing unless its descriptor is confirmed. */
#include "client/customers/customer.h"
#include "client/inventory/health.h"
#include "client/records/kinds/tracked.h"
#include "client/split.h"
#include "crypto/hpke.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

#include <string.h>

enum { KEY_FILE_BYTES = 65536, KEPT_BYTES = 2 * PL_DESCRIPTOR_MAX };

#define PEM_LABEL "PRIVATE KEY"

/* An X25519 key in PKCS #8 (RFC 8410) is these bytes and then the key. */
static const uint8_t der_head[] = {0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
                                   0x03, 0x2b, 0x65, 0x6e, 0x04, 0x22, 0x04, 0x20};

struct key {
    struct pl_hpke_private priv;
    uint8_t der[sizeof(der_head) + PL_HPKE_PRIV_BYTES];
};

static void key_wipe(struct key *k) { pl_wipe(k, sizeof(*k)); }

/* ---- The key --------------------------------------------------------------------------------- */

static pl_err read_key(struct key *out, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    size_t n = 0;
    PL_TRY(pl_hsm_explain(pl_input_read_bytes(&file, path, KEY_FILE_BYTES), "%s", path));
    pl_input_pem(&file, PEM_LABEL);
    struct pl_span text = pl_wr_span(&file);
    if (pl_unpem(out->der, sizeof(out->der), &n, &text, PEM_LABEL) != PL_OK ||
        n != sizeof(out->der) || memcmp(out->der, der_head, sizeof(der_head)) != 0)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "%s is no recovery key; give the file that `pleiad join --recovery` "
                              "wrote",
                              path);
    out->priv.kem = PL_HPKE_X25519;
    memcpy(out->priv.key, out->der + sizeof(der_head), sizeof(out->priv.key));
    return PL_OK;
}

static pl_err write_key(const char *path)
{
    struct key k PL_CLEANUP(key_wipe) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(KEY_FILE_BYTES);
    memcpy(k.der, der_head, sizeof(der_head));
    PL_TRY(pl_entropy(k.der + sizeof(der_head), PL_HPKE_PRIV_BYTES));
    pl_wr_pem(&text, PL_ARR(k.der), PEM_LABEL);
    PL_TRY(pl_wr_end(&text));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_NEW), "%s", path);
}

pl_err pl_recovery_key_public(uint8_t out[static 32], const char *path, bool may_create)
{
    struct key k PL_CLEANUP(key_wipe) = {0};
    if (may_create && !pl_file_there(path))
        PL_TRY(write_key(path));
    PL_TRY(read_key(&k, path));
    return pl_x25519_public(out, k.priv.key);
}

/* ---- The copy -------------------------------------------------------------------------------- */

struct context {
    uint8_t key_id[32], split_id[16], bound[32];
};

static struct context context_of(const struct pl_api_descriptor *m)
{
    struct context context;
    memcpy(context.key_id, m->key_id, sizeof(context.key_id));
    memcpy(context.split_id, m->split_id, sizeof(context.split_id));
    memcpy(context.bound, m->bound, sizeof(context.bound));
    return context;
}

static struct pl_hpke_binding binding_of(const struct context *context)
{
    return (struct pl_hpke_binding){PL_LIT("pleiad recovery copy 1"),
                                    pl_span(context, sizeof(*context))};
}

pl_err pl_recovery_copy_seal(struct pl_wr *out, struct pl_crypto *c, const struct pl_anchor *a,
                             const struct pl_api_descriptor *m, struct pl_span secret)
{
    struct pl_hpke_public to = {.kem = PL_HPKE_X25519};
    const struct context context = context_of(m);
    const struct pl_hpke_binding binding = binding_of(&context);
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES];
    uint8_t *sealed = pl_wr_take(out, secret.n + pl_hpke_overhead(to.kem));
    PL_REQUIRE(sealed, NO_MEMORY);
    memcpy(to.key, a->recovery, sizeof(a->recovery));
    pl_err e = pl_entropy(entropy, sizeof(entropy));
    if (e == PL_OK)
        e = pl_hpke_seal(c, sealed, &to, entropy, &binding, secret);
    pl_wipe(entropy, sizeof(entropy));
    return e;
}

static pl_err open_copy(struct pl_secret *out, const struct pl_descriptor *d, const char *key_file)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct key k PL_CLEANUP(key_wipe) = {0};
    const struct context context = context_of(&d->m);
    const struct pl_hpke_binding binding = binding_of(&context);
    if (!d->m.has_recovery)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND),
                              "this secret has no recovery copy, because its anchor had no "
                              "recovery key");
    PL_TRY(read_key(&k, key_file));
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_secret_new(out, d->m.recovery.n - pl_hpke_overhead(k.priv.kem)));
    const pl_err e = pl_hpke_open(c, out->p, &k.priv, &binding, d->m.recovery);
    if (e != PL_OK)
        pl_secret_free(out);
    return pl_hsm_explain(e, "%s is not the recovery key of this secret", key_file);
}

/* ---- Using it -------------------------------------------------------------------------------- */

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
    return open_copy(out, &d, key_file);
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
            return PL_OK;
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
    PL_TRY(open_copy(&secret, &d, r->key_file));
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
