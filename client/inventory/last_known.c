/* A customer's inventory saves what the vaults show of each secret, since others can change it too.
 * A share that has missed a restriction must not undo it, so only most of a secret's shares
 * together bring back a former policy or the active state. */
#include "client/customers/last_known.h"
#include "client/inventory/customers.h"
#include "client/inventory/policies.h"
#include "private/customers.h"

#include <string.h>

static bool shows_policy(const struct pl_copy_health *c)
{
    return pl_holder_is_current(c) && pl_copy_has_policy(c->is);
}

static unsigned count_policy(const struct pl_health_entry *e, const uint8_t digest[static 32])
{
    unsigned n = 0;
    PL_EACH_HOLDER(c, e)
        n += shows_policy(c) && memcmp(c->is->policy, digest, PL_SHA256_BYTES) == 0;
    return n;
}

/* A holder of the policy that is to replace the saved one, or NULL. */
static const struct pl_copy_health *find_newer(const struct pl_last_known *k,
                                               const struct pl_health_entry *e)
{
    const struct pl_copy_health *best = NULL;
    unsigned most = 0;
    PL_EACH_HOLDER(c, e) {
        if (!shows_policy(c) || memcmp(c->is->policy, k->digest, sizeof(k->digest)) == 0)
            continue;
        const unsigned n = count_policy(e, c->is->policy);
        if (n > most && (2 * n > e->total || !pl_last_known_is_former(k, c->is->policy))) {
            best = c;
            most = n;
        }
    }
    return best;
}

static pl_err take_policy(struct pl_last_known *k, struct pl_health *h,
                          const struct pl_health_entry *e)
{
    const struct pl_copy_health *newer = find_newer(k, e);
    struct pl_policy *fresh PL_CLEANUP(pl_policy_cleanup) = NULL;
    /* A command may have changed and saved the policy since the vaults listed their copies. */
    if (!newer || (k->policy.n && pl_copy_read_policy(&fresh, h, newer) != PL_OK))
        return PL_OK;
    const struct pl_policy *policy = fresh ? fresh : pl_copy_policy(h, newer);
    if (!policy)
        return PL_OK;
    PL_TRY(pl_last_known_set_policy(k, pl_policy_text(policy)));
    PL_EACH_HOLDER(c, e)
        if (shows_policy(c))
            pl_last_known_add_former(k, c->is->policy);
    return PL_OK;
}

static enum pl_last_state next_state(enum pl_last_state saved, const struct pl_health_entry *e)
{
    const struct pl_tally shown = pl_tally(e);
    if (shown.deleted && !shown.active && !shown.suspended)
        return PL_LAST_DELETED;
    if (saved == PL_LAST_DELETED && 2 * (shown.active + shown.suspended) <= e->total)
        return saved;
    if (shown.suspended || shown.deleted)
        return PL_LAST_FROZEN;
    if (2 * shown.active > e->total || (shown.active && saved == PL_LAST_UNKNOWN))
        return PL_LAST_ACTIVE;
    return saved;
}

pl_err pl_customer_save_last_known(struct pl_health *h, const struct pl_health_entry *e)
{
    struct pl_last_known k PL_CLEANUP(pl_last_known_close) = {};
    if (!e->customer || !e->key.holders || !pl_customer_is_folder(h->hsm->folder))
        return PL_OK;
    PL_TRY(pl_last_known_open(&k, h->hsm->folder, e->lineage.id, e->copy->holder.handle));
    PL_TRY(take_policy(&k, h, e));
    k.state = next_state(k.state, e);
    return pl_last_known_store(&k);
}
