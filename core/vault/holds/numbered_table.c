/* The table of numbered holds: finding, storing, forgetting and listing them. */
#include "vault/holds/numbered.h"

#include <string.h>

enum { PAGE_HOLDS = 2048 }; /* a page ends with the part of the table in which it gets this many */

static void make_key(uint8_t out[static PL_MAP_KEY_BYTES],
                     const uint8_t tag[static PL_HANDLE_BYTES], uint8_t subject)
{
    pl_handle_key(out, tag);
    out[PL_HANDLE_BYTES] = subject;
}

const struct pl_numbered *pl_numbered_find(const struct pl_vault *v,
                                           const uint8_t tag[static PL_HANDLE_BYTES],
                                           enum pl_numbered_subject subject)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    make_key(key, tag, (uint8_t)subject);
    return pl_map_get(&v->numbered, key);
}

void pl_numbered_tag(uint8_t out[static PL_HANDLE_BYTES], const struct pl_vault *v,
                     const uint8_t handle[static PL_HANDLE_BYTES])
{
    const struct pl_numbered *heir = pl_numbered_find(v, handle, PL_NUMBERED_HEIR);
    memcpy(out, heir ? heir->result : handle, PL_HANDLE_BYTES);
}

/* ---- Logs and snapshots ---------------------------------------------------------------------- */

pl_err pl_numbered_reserve(struct pl_vault *v, struct pl_span holds)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    struct pl_numbered h;
    for (struct pl_rd in = pl_rd(holds); pl_rd_left(&in);) {
        PL_REQUIRE(pl_numbered_read(&h, &in), ENTRY_BODY);
        make_key(key, h.tag, h.subject);
        PL_TRY(pl_map_reserve(&v->numbered, key, NUMBERED_PER_ENTRY));
    }
    return PL_OK;
}

/* A replay repeats the entries in their order, so it may overwrite a snapshot's later hold. */
void pl_numbered_apply(struct pl_vault *v, struct pl_span holds)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    struct pl_numbered h;
    for (struct pl_rd in = pl_rd(holds); pl_rd_left(&in) && pl_numbered_read(&h, &in);) {
        make_key(key, h.tag, h.subject);
        if (h.number)
            *(struct pl_numbered *)pl_map_put(&v->numbered, key) = h;
        else
            pl_map_remove(&v->numbered, key);
    }
}

void pl_code_numbered(struct coder *k, void *value)
{
    if (k->w)
        pl_numbered_write(k->w, value);
    else
        pl_code_need(k, pl_numbered_read(value, &k->r));
}

/* ---- Expiry ---------------------------------------------------------------------------------- */

static bool links_present_share(const struct pl_vault *v, const struct pl_numbered *h)
{
    if (h->subject == PL_NUMBERED_HEIR)
        return pl_vault_find(v, h->tag) != NULL;
    return h->subject == PL_NUMBERED_NEWEST && pl_vault_find(v, h->result);
}

/* Such a hold keeps the clients of an old share's policy from speaking for the secret, or keeps a
 * frozen copy from being unfrozen with an old policy. */
static bool guards_policy(const struct pl_vault *v, const struct pl_numbered *h)
{
    if (h->subject != PL_NUMBERED_POLICY)
        return false;
    const struct record *r = pl_vault_find(v, h->tag);
    if (r && r->state == PL_STATE_FROZEN &&
        memcmp(r->policy->common, h->result, sizeof(r->policy->common)) != 0)
        return true;
    return pl_numbered_find(v, h->tag, PL_NUMBERED_NEWEST) != NULL;
}

/* The time of a link begins when its share has gone. */
void pl_numbered_sweep(struct pl_vault *v, size_t part, struct pl_interval now)
{
    const uint8_t *key;
    void *value;
    for (size_t at = 0; pl_map_next(&v->numbered, part, &at, &key, &value);) {
        struct pl_numbered *h = value;
        if (links_present_share(v, h) && now.earliest_s > (int64_t)h->number)
            h->number = (uint64_t)now.earliest_s;
        if (pl_numbered_has_expired(h, now.earliest_s) && !guards_policy(v, h))
            pl_map_remove_at(&v->numbered, part, &at);
    }
}

/* ---- Listing --------------------------------------------------------------------------------- */

pl_err pl_vault_list_numbered(struct pl_api_numbered_page *out, struct pl_wr *holds,
                              const struct pl_vault *v, const struct pl_peer *peer, uint64_t from)
{
    const struct pl_roster_member *who =
        peer->has_key ? pl_roster_by_key(pl_chain_head(&v->rosters), peer->spki_sha256) : NULL;
    const uint8_t *key;
    void *value;
    PL_REQUIRE(who && (who->admin_bit || who->maintains), DENIED);
    for (; from < PL_MAP_PARTS && holds->n < (size_t)PAGE_HOLDS * PL_NUMBERED_BYTES; from++)
        for (size_t at = 0; pl_map_next(&v->numbered, from, &at, &key, &value);)
            pl_numbered_write(holds, value);
    *out = (struct pl_api_numbered_page){.holds = pl_wr_span(holds),
                                         .has_next = from < PL_MAP_PARTS,
                                         .next = from,
                                         .starts = v->boots};
    return pl_wr_end(holds);
}
