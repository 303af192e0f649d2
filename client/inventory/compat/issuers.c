#include "client/inventory/compat/issuers.h"
#include "client/inventory/policies.h"
#include "policy/rights.h"
#include "private/inventory.h"

#include <string.h>

/* A policy that has been read. */
struct verdict {
    const uint8_t *policy;
    bool recounted;
    struct verdict *next;
};

struct check {
    struct pl_health *h;
    struct verdict *known;
    pl_err outage[PL_HEALTH_VAULTS_MAX]; /* in the order of h->vault */
};

static pl_err *outage_of(struct check *ck, const struct pl_health_vault *v)
{
    size_t i = 0;
    while (ck->h->vault[i] != v)
        i++;
    return &ck->outage[i];
}

static bool is_at_older_vault(const struct pl_copy_health *c)
{
    return c->vault->is_older && (c->vault->error != PL_OK || pl_holder_shows_copy(c));
}

static pl_err judge_copy(bool *recounted, struct check *ck, const struct pl_copy_health *c)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct verdict *v = ck->known;
    PL_REQUIRE(pl_copy_has_policy(c->is),
               DENIED); /* a vault lists the digest only to the policy's readers */
    while (v && memcmp(v->policy, c->is->policy, sizeof(c->is->policy)) != 0)
        v = v->next;
    if (!v) {
        PL_TRY(pl_copy_read_policy(&p, ck->h, c));
        v = pl_health_alloc(ck->h, sizeof(*v));
        PL_REQUIRE(v, NO_MEMORY);
        *v = (struct verdict){c->is->policy, pl_policy_issuer_raises_quorum(p), ck->known};
        ck->known = v;
    }
    *recounted = v->recounted;
    return PL_OK;
}

/* A vault with an outage is not asked again, since each request could take until its deadline. */
static void judge(struct pl_health_entry *e, struct check *ck)
{
    PL_EACH_HOLDER(c, e) {
        if (!is_at_older_vault(c))
            continue;
        pl_err unread = *outage_of(ck, c->vault);
        if (unread == PL_OK)
            unread = judge_copy(&e->recounted, ck, c);
        if (e->owners_unread == PL_OK || pl_err_code(unread) != PL_E_DENIED)
            e->owners_unread = unread; /* a denial counts only if every holder gives it */
        if (unread == PL_OK)
            return;
        if (pl_err_is_outage(unread))
            *outage_of(ck, c->vault) = unread;
    }
}

void pl_health_issuers(struct pl_health *h)
{
    struct check ck = {.h = h};
    for (size_t i = 0; i < h->vaults; i++)
        ck.outage[i] = h->vault[i]->error;
    for (size_t i = 0; i < h->entries; i++) {
        struct pl_health_entry *e = h->entry[i];
        e->owners_unread = PL_OK;
        if (!e->ended && !e->key.former && !e->cohort)
            judge(e, &ck);
        if (e->recounted)
            pl_health_note(h, e->key.name, "%s", PL_RECOUNTED_TEXT);
    }
}

pl_err pl_inventory_owners_unread(const struct pl_key_health *item)
{
    return ((const struct pl_health_entry *)item)->owners_unread;
}

bool pl_inventory_is_recounted(const struct pl_key_health *item)
{
    return ((const struct pl_health_entry *)item)->recounted;
}
