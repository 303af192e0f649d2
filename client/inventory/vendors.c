#include "client/inventory/vendors.h"
#include "attest/tpm/provider.h"
#include "client/vault_list/team.h"
#include "private/inventory.h"

#include <string.h>

enum { ASK_MS = 2000 };

static unsigned count(const char *const *list, size_t n, const char *vendor)
{
    unsigned found = 0;
    for (size_t i = 0; i < n; i++)
        found += list[i] && strcmp(list[i], vendor) == 0;
    return found;
}

/* Alphabetical order gives keys with the same vendors the same line. NULL follows the last one. */
static const char *next_vendor(const struct pl_vendors *v, const char *after)
{
    const char *next = NULL;
    for (size_t i = 0; i < v->members + v->vaults; i++) {
        const char *name = i < v->members ? v->member[i] : v->vault[i - v->members];
        if (name && strcmp(name, after) > 0 && (!next || strcmp(name, next) < 0))
            next = name;
    }
    return next;
}

/* Enrolled TPMs have no common vendor, and do not protect a running vault from its host. */
static bool is_own_tpm(const char *vendor)
{
    return strcmp(vendor, pl_tee_vendor(PL_TEE_TPM)) == 0;
}

static void put_members(struct pl_wr *w, const struct pl_vendors *v, const char *vendor, size_t n)
{
    const bool first = w->n == 0;
    if (!n)
        return;
    pl_wr_str(w, first ? "" : ", ");
    pl_wr_str(w, is_own_tpm(vendor) ? "hosts with a TPM" : vendor);
    pl_wr_str(w, is_own_tpm(vendor) ? " have " : " has ");
    pl_wr_decimal(w, n);
    if (!first)
        return;
    pl_wr_str(w, v->is_split ? " share" : " member");
    pl_wr_str(w, n == 1 ? "" : "s");
}

/* Returns whether this vendor can use the key. */
static bool put_verdict(struct pl_wr *w, const struct pl_vendors *v, const char *vendor)
{
    const bool has_shares = count(v->member, v->members, vendor) >= v->threshold;
    if (!has_shares && !(v->to_open && count(v->vault, v->vaults, vendor) >= v->to_open))
        return false;
    pl_wr_str(w, "; ");
    if (is_own_tpm(vendor)) {
        pl_wr_str(w, "whoever controls ");
        pl_wr_decimal(w, has_shares ? v->threshold : v->to_open);
        pl_wr_str(w, " of the hosts with a TPM");
    } else {
        pl_wr_str(w, vendor);
        pl_wr_str(w, " alone");
    }
    pl_wr_str(w, v->is_split ? " can read this secret" : " can use this key");
    pl_wr_str(w, has_shares           ? ""
                 : is_own_tpm(vendor) ? ", because their vaults can open the others"
                                      : ", because its vaults can open the others");
    return true;
}

void pl_vendors_describe(char out[static PL_VENDORS_TEXT_SIZE], const struct pl_vendors *v)
{
    struct pl_wr w = pl_wr_fixed(out, PL_VENDORS_TEXT_SIZE - 1);
    size_t unknown = v->members;
    bool settled = false, all_known = true;
    for (const char *vendor = ""; (vendor = next_vendor(v, vendor));) {
        const unsigned n = count(v->member, v->members, vendor);
        put_members(&w, v, vendor, n);
        unknown -= n;
    }
    if (unknown) {
        pl_wr_str(&w, w.n ? ", and " : "");
        pl_wr_decimal(&w, unknown);
        pl_wr_str(&w, unknown == 1 ? " is in a vault that does not answer"
                                   : " are in vaults that do not answer");
    }
    for (const char *vendor = ""; (vendor = next_vendor(v, vendor));)
        settled |= put_verdict(&w, v, vendor);
    for (size_t i = 0; v->to_open && i < v->vaults; i++)
        all_known &= v->vault[i] != NULL;
    if (!settled && !all_known)
        pl_wr_str(&w, "; the vendors of some vaults that can open them are unknown");
    out[w.n] = '\0';
}

unsigned pl_health_opened_by_peers(const struct pl_health *h, const struct pl_health_entry *e)
{
    unsigned enough = 0;
    for (size_t i = 0; !enough && i < e->key.holders; i++)
        if (e->copy[i].vault)
            enough = pl_opened_by_peers(h->hsm->anchor, h->crypto, e->copy[i].vault->operator_id);
    return enough;
}

/* A successor that has not received its share is no member. */
static void take_vendors(struct pl_vendors *v, struct pl_health *h, const struct pl_health_entry *e)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    *v = (struct pl_vendors){.threshold = e->key.threshold ? e->key.threshold : e->need.to_survive,
                             .is_split = e->kind == PL_KIND_SPLIT,
                             .to_open = pl_health_opened_by_peers(h, e)};
    PL_EACH_HOLDER(c, e)
        if (v->members < PL_VAULTS_MAX && !(c->is->successor && pl_holder_is_absent(c)))
            v->member[v->members++] = c->vault ? c->vault->vendor : NULL;
    for (; roster && v->vaults < roster->m.vaults.n && v->vaults < PL_VAULTS_MAX; v->vaults++) {
        const struct pl_health_vault *vault =
            pl_health_vault_of(h, roster->m.vaults.v[v->vaults].vault_id);
        v->vault[v->vaults] = vault ? vault->vendor : NULL;
    }
}

static bool is_at_provider(const struct pl_health_vault *vault)
{
    return vault && vault->vendor && pl_provider_parse(pl_span_str(vault->vendor));
}

static bool is_rented(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (is_at_provider(c->vault))
            return true;
    return false;
}

const char *pl_health_vendors(struct pl_health *h, const struct pl_health_entry *e)
{
    struct pl_vendors v;
    char text[PL_VENDORS_TEXT_SIZE];
    if (!e->key.threshold && !is_rented(e))
        return "";
    take_vendors(&v, h, e);
    if (!v.members)
        return "";
    pl_vendors_describe(text, &v);
    return pl_health_text(h, "%s", text);
}

static void warn_of_providers(struct pl_health *h, const struct pl_health_entry *e,
                              const char *name)
{
    struct pl_vendors v;
    take_vendors(&v, h, e);
    for (const char *vendor = ""; (vendor = next_vendor(&v, vendor));) {
        char text[PL_VENDORS_TEXT_SIZE] = "";
        struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
        if (pl_provider_parse(pl_span_str(vendor)) && put_verdict(&w, &v, vendor))
            pl_health_note(h, name, "%s", text + strlen("; "));
    }
}

static bool has_key_material(const struct pl_health_entry *e)
{
    return !e->ended && e->key.holders && (e->key.whole || e->kind != PL_KIND_REPLICAS);
}

/* A provider needs only one copy of a whole key, and none if its vaults can open the others. */
void pl_health_providers(struct pl_health *h)
{
    bool rents = false;
    for (size_t i = 0; i < h->vaults; i++)
        rents |= is_at_provider(h->vault[i]);
    for (size_t i = 0; rents && i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i])
            if (has_key_material(e))
                warn_of_providers(h, e, h->entry[i]->key.name);
}

/* A silent vault is taken to have the operator of `own`. */
static struct pl_dominant_vendor dominance_of(const struct pl_health *h,
                                              const struct pl_health_vault *own)
{
    struct pl_dominant_vendor d = {0};
    unsigned needed = 2;
    for (size_t i = 0; i < h->vaults; i++) {
        const struct pl_health_vault *v = h->vault[i];
        if (!v->member)
            continue;
        d.answered += v->vendor != NULL;
        if (v->vendor && strcmp(v->vendor, own->vendor) == 0) {
            d.vaults++;
            continue;
        }
        const unsigned to_open =
            pl_opened_by_peers(h->hsm->anchor, h->crypto, (v->vendor ? v : own)->operator_id);
        if (!to_open)
            return d;
        needed = to_open > needed ? to_open : needed;
    }
    d.name = d.vaults >= needed ? own->vendor : NULL;
    return d;
}

struct pl_dominant_vendor pl_inventory_dominant_vendor(const struct pl_health *h)
{
    struct pl_dominant_vendor d = {0};
    for (size_t i = 0; !d.name && i < h->vaults; i++)
        if (h->vault[i]->vendor)
            d = dominance_of(h, h->vault[i]);
    return d;
}

pl_err pl_key_own_vendors(struct pl_hsm_key *key, struct pl_hsm_result **out)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VENDORS_TEXT_SIZE);
    struct pl_health_entry *e;
    size_t n;
    *out = NULL;
    pl_hsm_enter();
    if (!key->threshold)
        return PL_OK;
    const void *descriptor = pl_hsm_key_descriptor(key, &n);
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(descriptor, n)));
    PL_TRY(pl_health_new(&h, key->hsm, ASK_MS));
    PL_TRY(pl_entry_of(&e, h, &d));
    PL_TRY(pl_health_check_vaults(h));
    if (pl_inventory_dominant_vendor(h).name)
        return PL_OK;
    pl_wr_str(&text, pl_health_vendors(h, e));
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    return pl_result_of(out, &text, 0);
}
