/* Splitting a key to its holders, and putting it together again: see policy/backup/unlock.h. */
#include "policy/backup/unlock.h"
#include "shamir/shamir.h"

#include <stdlib.h>
#include <string.h>

enum { SEALED_BYTES = PL_PART_BYTES + PL_HPKE_OVERHEAD_MAX };

/* A share is sealed for one purpose, vault, statement and holder. */
struct binding {
    uint8_t info[32 + 3 * 32];
    struct pl_hpke_binding hpke;
};

static void bind_share(struct binding *out, const char *purpose, const struct pl_api_root_parts *m,
                       const uint8_t holder[static 32])
{
    struct pl_wr w = pl_wr_fixed(out->info, sizeof(out->info));
    pl_wr_str(&w, purpose);
    pl_wr_bytes(&w, PL_ARR(m->vault_id));
    pl_wr_bytes(&w, PL_ARR(m->salt));
    pl_wr_bytes(&w, pl_span(holder, 32));
    PL_ASSERT(!w.bad);
    out->hpke = (struct pl_hpke_binding){pl_wr_span(&w), PL_ARR(m->team)};
}

static const char held[] = "pleiad root part 1", forwarded[] = "pleiad forwarded part 1";

static pl_err hash_share(struct pl_crypto *c, uint8_t out[static 32],
                         const struct pl_api_root_parts *m, const uint8_t *share)
{
    const struct pl_span text[] = {PL_LIT("pleiad root share 1"), PL_ARR(m->salt),
                                   pl_span(share, PL_PART_BYTES)};
    return pl_sha256(c, out, text, 3);
}

/* A former quorum can sign as the vault, and could move its shares into a statement that names
 * another machine. The shares are sealed for the salt, so the salt commits to the machine: it has a
 * mark, 10 random bytes, and a digest of both and of the machine. Earlier salts are random. */
static const uint8_t salt_mark[] = {'P', 'L', 'S', 'A', 'L', 'T'};

static pl_err bind_salt(uint8_t out[static 32], struct pl_crypto *c,
                        const struct pl_api_root_parts *m)
{
    uint8_t digest[32];
    memmove(out, m->salt, sizeof(m->salt));
    memcpy(out, salt_mark, sizeof(salt_mark));
    const struct pl_span text[] = {pl_span(out, 16), pl_span(m->machine, m->has_machine ? 32 : 0)};
    PL_TRY(pl_sha256(c, digest, text, 2));
    memcpy(out + 16, digest, 16);
    return PL_OK;
}

/* ---- Making ---------------------------------------------------------------------------------- */

struct holders {
    struct pl_api_root_part part[PL_PARTS_HOLDERS];
    struct pl_hpke_public key[PL_PARTS_HOLDERS];
    uint8_t sealed[PL_PARTS_HOLDERS][SEALED_BYTES];
    size_t n;
    unsigned quorum;
};

struct making {
    struct pl_api_root_parts m;
    struct holders peers, custodians;
};

struct dealing {
    uint8_t coefficients[(PL_PARTS_HOLDERS - 1) * PL_PART_BYTES];
    uint8_t entropy[PL_PARTS_HOLDERS][PL_HPKE_ENTROPY_BYTES];
    uint8_t y[PL_PARTS_HOLDERS][PL_PART_BYTES];
};

static void list_holders(struct making *k, struct pl_crypto *c, const struct pl_parts_order *o)
{
    const struct pl_api_roster *roster = &o->roster->m;
    k->peers.quorum = pl_peer_quorum(roster->vaults.n);
    for (; k->peers.n < o->peers; k->peers.n++) {
        const struct pl_parts_peer *peer = &o->peer[k->peers.n];
        struct pl_api_root_part *part = &k->peers.part[k->peers.n];
        const size_t n =
            peer->key.kem == PL_HPKE_HYBRID ? PL_HPKE_HYBRID_PUB_BYTES : PL_X25519_BYTES;
        *part = (struct pl_api_root_part){.has_endpoint = true,
                                          .endpoint =
                                              pl_roster_vault(o->roster, peer->vault_id)->endpoint,
                                          .has_key = true,
                                          .key = pl_span(peer->key.key, n),
                                          .has_not_after = true,
                                          .not_after = peer->not_after_s};
        memcpy(part->holder, peer->vault_id, sizeof(part->holder));
        k->peers.key[k->peers.n] = peer->key;
    }
    k->custodians.quorum = (unsigned)roster->custodian_quorum;
    for (; k->custodians.n < roster->custodians.n; k->custodians.n++) {
        const struct pl_api_team_custodian *who = &roster->custodians.v[k->custodians.n];
        memcpy(k->custodians.part[k->custodians.n].holder, who->key, sizeof(who->key));
        pl_hpke_choose(c, &k->custodians.key[k->custodians.n], who->key, who->hybrid_key);
    }
}

/* Holder i has the point i + 1. There may be fewer holders than the quorum, while some peers are
 * unknown. */
static pl_err deal(struct holders *to, struct pl_crypto *c, const struct pl_api_root_parts *m,
                   const struct pl_parts_order *o, const char *kind, struct pl_arena *secrets)
{
    struct dealing *d = (void *)pl_arena_take(secrets, sizeof(*d));
    struct pl_split split = {.k = (uint8_t)to->quorum, .n = PL_PARTS_HOLDERS};
    if (to->n == 0)
        return PL_OK;
    PL_REQUIRE(d, NO_MEMORY);
    PL_TRY(pl_hkdf(c, (uint8_t *)d, offsetof(struct dealing, y), pl_span(o->entropy, 32),
                   PL_ARR(m->salt), pl_span_str(kind)));
    PL_TRY(pl_split_plain_x(&split));
    PL_TRY(pl_shamir_split((uint8_t *)d->y, &split, pl_span(o->key, PL_PART_BYTES),
                           pl_span(d->coefficients, (size_t)(to->quorum - 1) * PL_PART_BYTES),
                           secrets));
    for (size_t i = 0; i < to->n; i++) {
        struct pl_api_root_part *part = &to->part[i];
        struct binding b;
        bind_share(&b, held, m, part->holder);
        PL_TRY(
            pl_hpke_seal(c, to->sealed[i], &to->key[i], d->entropy[i], &b.hpke, PL_ARR(d->y[i])));
        PL_TRY(hash_share(c, part->sha256, m, d->y[i]));
        part->hybrid = to->key[i].kem == PL_HPKE_HYBRID;
        part->sealed = pl_span(to->sealed[i], PL_PART_BYTES + pl_hpke_overhead(to->key[i].kem));
    }
    return PL_OK;
}

static void describe(struct making *k, const struct pl_parts_order *o)
{
    struct pl_api_root_parts *m = &k->m;
    *m = (struct pl_api_root_parts){.custodian_quorum = k->custodians.quorum,
                                    .custodians = {k->custodians.part, k->custodians.n},
                                    .date = o->date_s,
                                    .log_size = o->log_size,
                                    .has_machine = o->machine != NULL,
                                    .peer_quorum = k->peers.quorum,
                                    .peers = {k->peers.part, k->peers.n},
                                    .serial = o->roster->m.serial};
    if (o->machine)
        memcpy(m->machine, o->machine, sizeof(m->machine));
    memcpy(m->basis, o->roster->basis, sizeof(m->basis));
    memcpy(m->config_root, o->config_root, sizeof(m->config_root));
    memcpy(m->salt, o->salt, sizeof(m->salt));
    memcpy(m->team, o->roster->team, sizeof(m->team));
    memcpy(m->vault_id, o->self->vault_id, sizeof(m->vault_id));
}

pl_err pl_parts_make(struct pl_wr *out, struct pl_crypto *c, const struct pl_parts_order *order,
                     struct pl_arena *secrets)
{
    struct making *k PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*k));
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    const size_t mark = pl_arena_mark(secrets);
    PL_REQUIRE(k, NO_MEMORY);
    PL_ASSERT(order->peers <= PL_PARTS_PEERS);
    list_holders(k, c, order);
    describe(k, order);
    PL_TRY(bind_salt(k->m.salt, c, &k->m));
    pl_err e = deal(&k->peers, c, &k->m, order, "pleiad parts of peers 1", secrets);
    pl_arena_release(secrets, mark);
    if (e == PL_OK)
        e = deal(&k->custodians, c, &k->m, order, "pleiad parts of custodians 1", secrets);
    pl_arena_release(secrets, mark);
    PL_TRY(e);
    PL_TRY(pl_api_write_root_parts(&statement, &k->m));
    PL_TRY(pl_signed_make(c, &carrier, order->attestation, PL_PARTS_TYP, pl_wr_span(&statement)));
    return pl_api_write_signed_parts(
        out,
        &(struct pl_api_signed_parts){.key_list = order->key_list, .parts = pl_wr_span(&carrier)});
}

/* ---- Reading --------------------------------------------------------------------------------- */

static pl_err verify(struct pl_parts *out, struct pl_crypto *c, struct pl_arena *scratch)
{
    struct pl_api_in in = {.body = out->text, .scratch = scratch};
    struct pl_api_signed_parts whole;
    struct pl_pub signer;
    PL_TRY(pl_api_read_signed_parts(&whole, &in));
    PL_TRY(pl_signed_read(c, &in.body, &signer, PL_PARTS_TYP, whole.parts));
    PL_TRY(pl_api_read_root_parts(&out->m, &in));
    PL_TRY(pl_key_list_read(c, &out->self, out->m.vault_id, whole.key_list));
    const struct pl_pub *attestation = &out->self.use[PL_USE_ATTESTATION];
    PL_REQUIRE(signer.type == attestation->type &&
                   memcmp(signer.raw, attestation->raw, sizeof(signer.raw)) == 0,
               SIGNATURE);
    uint8_t salt[sizeof(out->m.salt)];
    PL_TRY(bind_salt(salt, c, &out->m));
    PL_REQUIRE(memcmp(out->m.salt, salt_mark, sizeof(salt_mark)) != 0 ||
                   memcmp(out->m.salt, salt, sizeof(salt)) == 0,
               SIGNATURE);
    return pl_sha256_one(c, out->sha256, in.body);
}

pl_err pl_parts_load(struct pl_parts *out, struct pl_crypto *c, struct pl_span text)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARTS_BYTES);
    const size_t size = pl_api_scratch(PL_API_root_parts) + pl_api_scratch(PL_API_signed_parts);
    *out = (struct pl_parts){0};
    PL_REQUIRE(pl_jcs(&canonical, text) == PL_OK, UNLOCK_PARTS);
    uint8_t *memory = out->memory = malloc(size + canonical.n);
    PL_REQUIRE(memory, NO_MEMORY);
    struct pl_arena scratch = pl_arena(memory, size);
    out->text = pl_span(memcpy(memory + size, canonical.p, canonical.n), canonical.n);
    if (verify(out, c, &scratch) == PL_OK)
        return PL_OK;
    pl_parts_free(out);
    return PL_FAIL(UNLOCK_PARTS);
}

void pl_parts_free(struct pl_parts *parts)
{
    free(parts->memory);
    *parts = (struct pl_parts){0};
}

static const struct pl_api_root_part *find(const struct pl_api_root_part *list, size_t n,
                                           const uint8_t holder[static 32])
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(list[i].holder, holder, sizeof(list[i].holder)) == 0)
            return &list[i];
    return NULL;
}

const struct pl_api_root_part *pl_parts_find(const struct pl_parts *parts,
                                             const uint8_t holder[static 32])
{
    const struct pl_api_root_part *peer = find(parts->m.peers.v, parts->m.peers.n, holder);
    return peer ? peer : find(parts->m.custodians.v, parts->m.custodians.n, holder);
}

bool pl_parts_fit_custodians(const struct pl_parts *parts, const struct pl_roster *roster)
{
    const struct pl_api_root_parts *m = &parts->m;
    bool same = m->custodians.n == roster->m.custodians.n &&
                m->custodian_quorum == roster->m.custodian_quorum;
    for (size_t i = 0; same && i < m->custodians.n; i++)
        same = find(m->custodians.v, m->custodians.n, roster->m.custodians.v[i].key) != NULL;
    return same;
}

unsigned pl_parts_listed_peers(const struct pl_parts *parts, const struct pl_roster *roster)
{
    unsigned n = 0;
    for (size_t i = 0; i < parts->m.peers.n; i++)
        n += pl_roster_vault(roster, parts->m.peers.v[i].holder) != NULL;
    return n;
}

/* ---- Shares ---------------------------------------------------------------------------------- */

static pl_err open_share(uint8_t out[static PL_PART_BYTES], struct pl_crypto *c,
                         const struct pl_hpke_private *key, const struct binding *b,
                         struct pl_span sealed)
{
    PL_REQUIRE(sealed.n == PL_PART_BYTES + pl_hpke_overhead(key->kem), UNLOCK_PART);
    const pl_err e = pl_hpke_open(c, out, key, &b->hpke, sealed);
    PL_REQUIRE(e == PL_OK || pl_err_code(e) == PL_E_NO_POST_QUANTUM, UNLOCK_PART);
    return e;
}

static pl_err check_share(uint8_t share[static PL_PART_BYTES], struct pl_crypto *c,
                          const struct pl_parts *parts, const struct pl_api_root_part *part)
{
    uint8_t digest[32];
    if (hash_share(c, digest, &parts->m, share) == PL_OK && pl_ct_eq(digest, part->sha256, 32))
        return PL_OK;
    pl_wipe(share, PL_PART_BYTES);
    return PL_FAIL(UNLOCK_PART);
}

pl_err pl_part_open(uint8_t out[static PL_PART_BYTES], struct pl_crypto *c,
                    const struct pl_parts *parts, const struct pl_api_root_part *part,
                    const struct pl_hpke_private *key)
{
    struct binding b;
    PL_REQUIRE(!part->hybrid || pl_has_post_quantum(c), NO_POST_QUANTUM);
    bind_share(&b, held, &parts->m, part->holder);
    PL_TRY(open_share(out, c, key, &b, part->sealed));
    return check_share(out, c, parts, part);
}

pl_err pl_part_send(struct pl_wr *out, struct pl_crypto *c, const struct pl_parts *parts,
                    const struct pl_api_root_part *part, const uint8_t share[static PL_PART_BYTES],
                    const struct pl_part_target *to)
{
    uint8_t sealed[SEALED_BYTES];
    struct pl_api_unlock_part m = {
        .hybrid = to->key.kem == PL_HPKE_HYBRID,
        .has_not_after = to->not_after_s != 0,
        .not_after = to->not_after_s,
        .sealed = pl_span(sealed, PL_PART_BYTES + pl_hpke_overhead(to->key.kem))};
    struct binding b;
    memcpy(m.holder, part->holder, sizeof(m.holder));
    bind_share(&b, forwarded, &parts->m, part->holder);
    PL_TRY(pl_hpke_seal(c, sealed, &to->key, to->entropy, &b.hpke, pl_span(share, PL_PART_BYTES)));
    return pl_api_write_unlock_part(out, &m);
}

pl_err pl_shares_take(struct pl_shares *shares, struct pl_crypto *c, const struct pl_parts *parts,
                      const struct pl_api_unlock_part *sent, const struct pl_hpke_private *key)
{
    const struct pl_api_root_parts *m = &parts->m;
    const struct pl_api_root_part *part = pl_parts_find(parts, sent->holder);
    struct binding b;
    PL_REQUIRE(part, UNLOCK_PART);
    const bool of_peer = find(m->peers.v, m->peers.n, sent->holder) != NULL;
    struct pl_share_set *set = of_peer ? &shares->peers : &shares->custodians;
    const size_t i = (size_t)(part - (of_peer ? m->peers.v : m->custodians.v));
    if (set->have >> i & 1)
        return PL_OK;
    bind_share(&b, forwarded, m, sent->holder);
    PL_TRY(open_share(set->y[i], c, key, &b, sent->sealed));
    PL_TRY(check_share(set->y[i], c, parts, part));
    set->have |= 1U << i;
    return PL_OK;
}

static bool is_quorum(const struct pl_share_set *set, uint64_t quorum)
{
    return quorum > 0 && (uint64_t)__builtin_popcount(set->have) >= quorum;
}

enum pl_api_unlock pl_shares_suffice(const struct pl_shares *shares, const struct pl_parts *parts)
{
    if (is_quorum(&shares->peers, parts->m.peer_quorum))
        return PL_API_UNLOCK_PEERS;
    return is_quorum(&shares->custodians, parts->m.custodian_quorum) ? PL_API_UNLOCK_CUSTODIANS
                                                                     : PL_API_unlock_none;
}

pl_err pl_shares_combine(uint8_t out[static PL_PART_BYTES], const struct pl_shares *shares,
                         const struct pl_parts *parts, struct pl_arena *secrets)
{
    const enum pl_api_unlock way = pl_shares_suffice(shares, parts);
    const struct pl_share_set *set =
        way == PL_API_UNLOCK_PEERS ? &shares->peers : &shares->custodians;
    struct pl_share point[PL_PARTS_HOLDERS];
    size_t n = 0;
    PL_REQUIRE(way, SHARE_FEW);
    for (unsigned i = 0; i < PL_PARTS_HOLDERS; i++)
        if (set->have >> i & 1)
            point[n++] = (struct pl_share){(uint8_t)(i + 1), PL_ARR(set->y[i])};
    return pl_shamir_at(out, 0, point, n, secrets);
}
