#include "vault/records/kv_freeze.h"
#include "vault/records/kv_key.h"

#include <stdlib.h>
#include <string.h>

/* ---- The list -------------------------------------------------------------------------------- */

pl_err pl_kv_keys_reserve(struct kv_keys *keys, const struct record *r)
{
    if (!pl_is_kv_key(r) || keys->n < keys->capacity)
        return PL_OK;
    const size_t capacity = 2 * keys->n + 4;
    void *more = realloc((void *)keys->at, capacity * sizeof(const struct record *));
    PL_REQUIRE(more, NO_MEMORY);
    keys->at = (const struct record **)more;
    keys->capacity = capacity;
    return PL_OK;
}

static bool is_stopped(const struct record *r)
{
    return r && (r->state == PL_STATE_FROZEN || r->state == PL_STATE_DELETED);
}

void pl_kv_keys_replace(struct kv_keys *keys, const struct record *old, const struct record *next)
{
    old = pl_is_kv_key(old) ? old : NULL;
    next = pl_is_kv_key(next) ? next : NULL;
    if (!old && !next)
        return;
    size_t i = old ? 0 : keys->n;
    while (i < keys->n && keys->at[i] != old)
        i++;
    keys->n += !old;
    PL_ASSERT(i < keys->n && keys->n <= keys->capacity);
    keys->stopped += is_stopped(next);
    keys->stopped -= is_stopped(old);
    keys->at[i] = next;
    if (!next)
        memmove((void *)&keys->at[i], (const void *)&keys->at[i + 1],
                (--keys->n - i) * sizeof(const struct record *));
}

/* ---- The rule -------------------------------------------------------------------------------- */

static bool is_of(const struct record *r, const uint8_t policy[static 32])
{
    return memcmp(r->birth.provenance.policy, policy, sizeof(r->birth.provenance.policy)) == 0;
}

static bool is_of_replaced_policy(const struct pl_vault *v, const struct record *r)
{
    const struct pl_approved_policies all = pl_chain_head(&v->rosters)->approved;
    for (size_t i = 0; i < all.n; i++)
        if (is_of(r, all.v[i].sha256))
            return false;
    return true;
}

static bool is_in_use(const struct record *r)
{
    return r->state == PL_STATE_ACTIVE || r->state == PL_STATE_FROZEN;
}

static bool has_successor(const struct kv_keys *keys, const struct record *deleted,
                          const uint8_t policy[static 32])
{
    for (size_t i = 0; i < keys->n; i++) {
        const struct record *r = keys->at[i];
        if (is_in_use(r) && is_of(r, policy) && r->born < deleted->last)
            return true;
    }
    return false;
}

static bool stops(const struct pl_vault *v, const struct record *r, const uint8_t policy[static 32])
{
    if (r->state == PL_STATE_DELETED)
        return is_of(r, policy) && !has_successor(&v->kv_keys, r, policy);
    return is_in_use(r) && (r->state == PL_STATE_FROZEN || pl_copy_is_stopped(v, r)) &&
           (is_of(r, policy) || is_of_replaced_policy(v, r));
}

bool pl_kv_is_frozen(const struct pl_vault *v, const uint8_t policy[static 32])
{
    const struct kv_keys *keys = &v->kv_keys;
    if ((!keys->stopped && !v->holds.n) || !pl_roster_takes_holds(pl_chain_head(&v->rosters)))
        return false;
    for (size_t i = 0; i < keys->n; i++)
        if (stops(v, keys->at[i], policy))
            return true;
    return false;
}

const struct record *pl_kv_audited_key(const struct pl_vault *v, const uint8_t policy[static 32])
{
    const struct record *former = NULL;
    for (size_t i = 0; i < v->kv_keys.n; i++) {
        const struct record *r = v->kv_keys.at[i];
        if (is_in_use(r) && is_of(r, policy))
            return r;
        if (!former && is_in_use(r) && is_of_replaced_policy(v, r))
            former = r;
    }
    return former;
}
