/* Each principal has a ring of nonces for each key, so nobody displaces another's. Most members
 * that commit to a nonce are not asked to sign, so a full ring drops its oldest. A key's open
 * ceremony is a ring of one. */
#include "vault/member/member.h"

#include <stdlib.h>
#include <string.h>

enum {
    RING_MIN = 4,
    SLOTS_MAX = 131072, /* of all rings, beyond which none grows */
    RENEWALS_MAX = PL_MEMBERS_MAX,
};

struct ring {
    uint64_t next; /* the number of its next nonce, which goes into slot[next % size] */
    int64_t ends_s;
    size_t size;
    struct round slot[];
};

static void ring_free(struct pl_vault *v, struct ring *ring)
{
    if (!ring)
        return;
    v->round_slots -= ring->size;
    pl_wipe(ring, sizeof(*ring) + ring->size * sizeof(*ring->slot));
    free(ring);
}

static struct ring *ring_at(const struct pl_vault *v, const uint8_t key[static PL_MAP_KEY_BYTES])
{
    struct ring **ring = pl_map_get(&v->rounds, key);
    return ring ? *ring : NULL;
}

/* Returns the ring with this size, or as it was if there is no memory. */
static struct ring *resize(struct pl_vault *v, const uint8_t key[static PL_MAP_KEY_BYTES],
                           size_t size)
{
    struct ring *old = ring_at(v, key);
    struct ring *ring = pl_map_reserve(&v->rounds, key, 0) == PL_OK
                            ? calloc(1, sizeof(*ring) + size * sizeof(*ring->slot))
                            : NULL;
    if (!ring)
        return old;
    ring->size = size;
    v->round_slots += size;
    if (old) {
        ring->next = old->next;
        ring->ends_s = old->ends_s;
        for (uint64_t i = old->next > old->size ? old->next - old->size : 0; i < old->next; i++)
            ring->slot[i % size] = old->slot[i % old->size];
    }
    ring_free(v, old);
    *(struct ring **)pl_map_put(&v->rounds, key) = ring;
    return ring;
}

static bool is_open(const struct round *round, struct pl_interval now)
{
    return round->ends_s != 0 && now.earliest_s <= round->ends_s;
}

/* ---- Nonces --------------------------------------------------------------------------------- */

static void signer_key(uint8_t out[static PL_MAP_KEY_BYTES], const struct pl_turn *t)
{
    struct pl_wr w = pl_wr_fixed(out + PL_HANDLE_BYTES, PL_MAP_KEY_BYTES - PL_HANDLE_BYTES);
    pl_handle_key(out, t->call.handle);
    pl_wr_u8(&w, 1);
    pl_wr_be64(&w, pl_facts_is(&t->facts));
}

static struct ring *make_room(struct pl_vault *v, const uint8_t key[static PL_MAP_KEY_BYTES],
                              struct pl_interval now)
{
    struct ring *ring = ring_at(v, key);
    if (!ring)
        return resize(v, key, RING_MIN);
    const bool grows = is_open(&ring->slot[ring->next % ring->size], now) &&
                       ring->size < PL_LIMIT_SIGNING_ROUNDS &&
                       v->round_slots + ring->size <= SLOTS_MAX;
    return grows ? resize(v, key, 2 * ring->size) : ring;
}

void pl_open_rounds_begin(struct pl_vault *v, struct pl_turn *t, size_t items)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    signer_key(key, t);
    for (size_t i = 0; i < items; i++) {
        struct use_state *s = &t->use.state[i];
        struct ring *ring = s->error == PL_OK ? make_room(v, key, t->change.now) : NULL;
        if (!ring) {
            s->error = s->error == PL_OK ? PL_FAIL(NO_MEMORY) : s->error;
            continue;
        }
        struct pl_wr number = pl_wr_fixed(s->round->ticket, sizeof(uint64_t));
        pl_wr_be64(&number, ring->next);
        s->round->index = s->index;
        s->round->ends_s = ring->ends_s = pl_ends_after(t->change.now, PL_LIMIT_SIGNING_ROUND_S);
        ring->slot[ring->next++ % ring->size] = *s->round;
    }
}

static void spend(struct round *slot)
{
    slot->used = true;
    pl_wipe(slot->random, sizeof(slot->random));
}

/* A nonce of FROST gives one signature share. */
static pl_err take_nonce(struct round *slot, struct round *request)
{
    PL_REQUIRE(!slot->used, THRESHOLD_NONCE);
    *request = *slot;
    spend(slot);
    return PL_OK;
}

/* A salt of ECDSA gets round 2 once, and then round 3 once. The ticket advances before anything is
 * computed, so neither an error nor a lost reply allows a second answer. */
static pl_err take_salt(struct round *slot, const struct round *request, bool is_round_three)
{
    PL_REQUIRE(!slot->used && slot->gave_points == is_round_three, THRESHOLD_NONCE);
    PL_REQUIRE(pl_ct_eq(slot->random, request->random, sizeof(slot->random)), THRESHOLD_NONCE);
    slot->gave_points = true;
    if (is_round_three)
        spend(slot);
    return PL_OK;
}

static pl_err renew(struct round *slot, struct round *request)
{
    PL_REQUIRE(slot->renewals < RENEWALS_MAX, THRESHOLD_NONCE);
    memcpy(slot->random, request->random, sizeof(slot->random));
    slot->renewals++;
    slot->used = slot->gave_points = false;
    *request = *slot;
    return PL_OK;
}

/* s->round has the request's binding. Its random value is the salt that the request names for this
 * member, or else is fresh. */
static pl_err take(struct use_state *s, struct ring *ring, const struct pl_api_use *item,
                   struct pl_interval now)
{
    struct pl_rd number = pl_rd(PL_ARR(item->ticket));
    PL_REQUIRE(ring && item->has_ticket, THRESHOLD_NONCE);
    struct round *slot = &ring->slot[pl_rd_be64(&number) % ring->size];
    PL_REQUIRE(is_open(slot, now) && pl_ct_eq(slot->ticket, item->ticket, sizeof(slot->ticket)) &&
                   memcmp(slot->binding, s->round->binding, sizeof(slot->binding)) == 0,
               THRESHOLD_NONCE);
    s->index = slot->index;
    if (item->has_commitments)
        return take_nonce(slot, s->round);
    if (item->has_salts)
        return take_salt(slot, s->round, item->round == 3);
    return renew(slot, s->round);
}

uint64_t pl_open_rounds_take(struct pl_vault *v, struct pl_turn *t)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    signer_key(key, t);
    struct ring *ring = ring_at(v, key);
    for (size_t i = 0; i < t->use.items; i++) {
        struct use_state *s = &t->use.state[i];
        if (s->error == PL_OK)
            s->error = take(s, ring, &t->use.item[i], t->change.now);
    }
    return t->use.state[0].index;
}

/* ---- Ceremonies ----------------------------------------------------------------------------- */

void pl_open_rounds_get_ceremony(struct round *out, const struct pl_vault *v,
                                 const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, handle);
    const struct ring *ring = ring_at(v, key);
    *out = ring ? ring->slot[0] : (struct round){0};
}

pl_err pl_open_rounds_reserve_ceremony(struct pl_vault *v,
                                       const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, handle);
    PL_REQUIRE(ring_at(v, key) || resize(v, key, 1), NO_MEMORY);
    return PL_OK;
}

void pl_open_rounds_set_ceremony(struct pl_vault *v, const uint8_t handle[static PL_HANDLE_BYTES],
                                 const struct round *round)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, handle);
    struct ring *ring = ring_at(v, key);
    if (round->ends_s) {
        ring->slot[0] = *round;
        ring->ends_s = round->ends_s;
    } else if (ring) {
        ring_free(v, ring);
        pl_map_remove(&v->rounds, key);
    }
}

/* ---- Both ----------------------------------------------------------------------------------- */

void pl_open_rounds_sweep(struct pl_vault *v, size_t part, struct pl_interval now)
{
    const uint8_t *key;
    void *value;
    for (size_t at = 0; pl_map_next(&v->rounds, part, &at, &key, &value);) {
        struct ring *ring = *(struct ring **)value;
        if (now.earliest_s <= ring->ends_s)
            continue;
        ring_free(v, ring);
        pl_map_remove_at(&v->rounds, part, &at);
    }
}

void pl_open_rounds_free(struct pl_vault *v)
{
    const uint8_t *key;
    void *value;
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(&v->rounds, part, &at, &key, &value);)
            ring_free(v, *(struct ring **)value);
    pl_map_free(&v->rounds);
}

pl_err pl_round_secret(uint8_t *out, size_t n, const struct pl_env *env, const struct round *round,
                       struct pl_span label)
{
    PL_ASSERT(n % PL_SHA256_BYTES == 0 && n / PL_SHA256_BYTES <= UINT8_MAX);
    for (size_t at = 0; at < n; at += PL_SHA256_BYTES) {
        const uint8_t block = (uint8_t)(at / PL_SHA256_BYTES);
        const struct pl_span parts[] = {PL_LIT("pleiad round 1"), PL_ARR(round->random),
                                        PL_ARR(round->binding), pl_span(&block, 1), label};
        PL_TRY(pl_hmac(env->crypto, out + at, PL_ARR(env->keys->record), parts, 5));
    }
    return PL_OK;
}
