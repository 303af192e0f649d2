#include "client/inventory/issuers.h"
#include "client/inventory/builds.h"
#include "policy/rights.h"
#include "private/inventory.h"

#include <string.h>

struct verdict {
    const uint8_t *policy;
    bool recounted;
};

static const struct pl_copy_health *older_copy(const struct pl_health_entry *e)
{
    if (e->ended || e->key.former || e->cohort)
        return NULL;
    PL_EACH_HOLDER(c, e)
        if (c->vault->is_older && c->vault->error == PL_OK && c->has_policy &&
            c->presence == PL_HELD)
            return c;
    return NULL;
}

static bool is_recounted(const struct pl_health *h, const struct pl_copy_health *c)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    return pl_copy_read_policy(&p, h, c) == PL_OK && pl_policy_issuer_raises_quorum(p);
}

void pl_health_issuers(struct pl_health *h, pl_health_warning *warn, void *arg)
{
    struct verdict *known = pl_health_alloc(h, h->entries * sizeof(*known));
    size_t n = 0;
    for (size_t i = 0; known && i < h->entries; i++) {
        struct pl_health_entry *e = h->entry[i];
        const struct pl_copy_health *c = older_copy(e);
        size_t at = 0;
        if (!c)
            continue;
        while (at < n && memcmp(known[at].policy, c->policy, sizeof(c->policy)) != 0)
            at++;
        if (at == n)
            known[n++] = (struct verdict){c->policy, is_recounted(h, c)};
        e->recounted = known[at].recounted;
        if (e->recounted)
            warn(arg, e->key.name, PL_RECOUNTED_TEXT);
    }
}

bool pl_inventory_is_recounted(const struct pl_key_health *item)
{
    return ((const struct pl_health_entry *)item)->recounted;
}
