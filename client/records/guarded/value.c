/* The body of a guarded record: 12 bytes of nonce, and under AES-256-GCM
 *
 *     u8 1, vec name, vec {u64 count, u64 serial, u64 round, change ids}, vec payload, zeros
 *
 * The zeros pad it to a multiple of 512 bytes. Each record has its own keys, and the associated
 * data are the header without its sets. A copy keeps the body, and changes only the sets and the
 * MAC, which is an HMAC of the ballot, the body's digest and the header.
 *
 * If the record has passes, they follow the ciphertext, and their SHA-256 follows the payload. The
 * MAC then has the ciphertext's last 32 bytes in place of the digest, so that it stays valid in a
 * value from a vault's log, whose passes are blank. */
#include "client/records/guarded/internal.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"

#include <string.h>

enum {
    FORMAT = 1,
    BLOCK = 512,
    OVERHEAD = PL_GCM_IV_BYTES + PL_GCM_TAG_BYTES,
    COUNTERS_BYTES = 24,
    CHANGES_BYTES = COUNTERS_BYTES + PL_CHANGES_KEPT * PL_CHANGE_ID,
    BOUND_BYTES = 128,
};

struct keys {
    uint8_t body[PL_AES_KEY_BYTES], mac[32];
};

static void wipe_keys(struct keys *k) { pl_wipe(k, sizeof(*k)); }

static pl_err derive(struct keys *out, const struct pl_register *reg, const uint8_t id[static 32])
{
    return pl_register_derive(out, sizeof(*out), reg, "pleiad guarded record 1", id);
}

pl_err pl_guarded_id(uint8_t out[static 32], const struct pl_register *reg, const char *name)
{
    const struct pl_span parts[] = {PL_LIT("pleiad guarded id 1\0"), PL_ARR(reg->team),
                                    pl_span_str(name)};
    return pl_hmac(reg->crypto, out, PL_ARR(reg->instance), parts, 3);
}

static pl_err header_of(struct pl_record_header *out, const struct pl_register *reg,
                        const struct pl_value *v)
{
    *out = (struct pl_record_header){.removed = v->removed,
                                     .locks = v->locks,
                                     .pass_bytes = (uint32_t)v->passes.n,
                                     .sets = v->sets};
    memcpy(out->policy, v->policy, sizeof(out->policy));
    return pl_guarded_id(out->id, reg, v->name);
}

static struct pl_span associated_data(uint8_t out[static BOUND_BYTES], struct pl_record_header h)
{
    struct pl_wr w = pl_wr_fixed(out, BOUND_BYTES);
    h.sets = (struct pl_span){0};
    pl_record_header_write(&w, &h);
    return pl_wr_span(&w);
}

static pl_err mac_of(uint8_t out[static PL_GUARDED_MAC], struct pl_crypto *c,
                     const struct keys *keys, struct pl_vote vote, struct pl_span body)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SHOWN_BYTES);
    const size_t tail = sizeof(vote.digest) + vote.header.pass_bytes;
    if (vote.header.pass_bytes) {
        PL_REQUIRE(body.n >= tail, RECORD_ALTERED);
        memcpy(vote.digest, body.p + body.n - tail, sizeof(vote.digest));
    }
    pl_vote_write(&text, &vote);
    PL_TRY(pl_wr_end(&text));
    return pl_hmac(c, out, PL_ARR(keys->mac), (struct pl_span[]){pl_wr_span(&text)}, 1);
}

bool pl_guarded_takes_locks(const struct pl_register *reg)
{
    return reg->anchor && pl_roster_is_upgraded(pl_anchor_roster(reg->anchor));
}

/* ---- Writing --------------------------------------------------------------------------------- */

static pl_err write_plaintext(struct pl_wr *out, struct pl_crypto *crypto, const struct pl_value *v,
                              const struct pl_changes *c)
{
    uint8_t bytes[CHANGES_BYTES], digest[PL_SHA256_BYTES];
    struct pl_wr changes = pl_wr_fixed(bytes, sizeof(bytes));
    pl_wr_be64(&changes, c->count);
    pl_wr_be64(&changes, c->dropped.serial);
    pl_wr_be64(&changes, c->dropped.round);
    pl_wr_bytes(&changes, c->ids);
    pl_wr_u8(out, FORMAT);
    pl_wr_vec(out, pl_span_str(v->name));
    pl_wr_vec(out, pl_wr_span(&changes));
    pl_wr_vec(out, v->payload);
    if (v->passes.n) {
        PL_TRY(pl_sha256_one(crypto, digest, v->passes));
        pl_wr_bytes(out, PL_ARR(digest));
    }
    pl_wr_zeros(out, (BLOCK - (out->n + OVERHEAD) % BLOCK) % BLOCK);
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

pl_err pl_guarded_seal(struct pl_wr *out, const struct pl_register *reg, const struct pl_value *v,
                       const struct pl_changes *changes)
{
    struct keys keys PL_CLEANUP(wipe_keys) = {0};
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES - OVERHEAD);
    struct pl_record_header header;
    uint8_t bound[BOUND_BYTES];
    *out = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(write_plaintext(&plain, reg->crypto, v, changes));
    uint8_t *nonce = pl_wr_take(out, plain.n + OVERHEAD);
    PL_REQUIRE(nonce, NO_MEMORY);
    PL_TRY(header_of(&header, reg, v));
    PL_TRY(derive(&keys, reg, header.id));
    PL_TRY(pl_entropy(nonce, PL_GCM_IV_BYTES));
    PL_TRY(pl_gcm_seal(reg->crypto, nonce + PL_GCM_IV_BYTES, keys.body, nonce,
                       associated_data(bound, header), pl_wr_span(&plain)));
    pl_wr_bytes(out, v->passes);
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

pl_err pl_guarded_encode(struct pl_wr *out, const struct pl_register *reg, const struct pl_value *v)
{
    struct keys keys PL_CLEANUP(wipe_keys) = {0};
    struct pl_vote vote = {.ballot = v->ballot};
    uint8_t mac[PL_GUARDED_MAC];
    PL_TRY(header_of(&vote.header, reg, v));
    PL_TRY(derive(&keys, reg, vote.header.id));
    PL_TRY(pl_sha256_one(reg->crypto, vote.digest, v->body));
    PL_TRY(mac_of(mac, reg->crypto, &keys, vote, v->body));
    pl_record_header_write(out, &vote.header);
    pl_wr_bytes(out, PL_ARR(mac));
    pl_wr_bytes(out, v->body);
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

/* ---- Reading --------------------------------------------------------------------------------- */

struct pl_changes pl_changes_of(const struct pl_value *v)
{
    struct pl_rd r = pl_rd(v->history);
    struct pl_changes c = {.count = pl_rd_be64(&r)};
    c.dropped.serial = pl_rd_be64(&r);
    c.dropped.round = pl_rd_be64(&r);
    c.ids = pl_rd_bytes(&r, pl_rd_left(&r));
    return c;
}

bool pl_value_follows(const struct pl_value *v, const uint8_t change[static PL_CHANGE_ID])
{
    const struct pl_span ids = pl_changes_of(v).ids;
    for (size_t at = 0; at < ids.n; at += PL_CHANGE_ID)
        if (memcmp(ids.p + at, change, PL_CHANGE_ID) == 0)
            return true;
    return false;
}

/* `plain` continues after the payload. */
static pl_err check_passes(const struct pl_value *v, struct pl_crypto *c, struct pl_rd *plain)
{
    uint8_t digest[PL_SHA256_BYTES];
    if (!v->passes.n)
        return PL_OK;
    PL_TRY(pl_sha256_one(c, digest, v->passes));
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(plain, sizeof(digest)), PL_ARR(digest)), RECORD_ALTERED);
    return PL_OK;
}

static pl_err read_plaintext(struct pl_value *v, const struct pl_register *reg,
                             const struct pl_record_header *header, struct pl_span plain)
{
    struct pl_rd r = pl_rd(plain);
    uint8_t id[32];
    const uint8_t format = pl_rd_u8(&r);
    const struct pl_span name = pl_rd_vec(&r, PL_HSM_NAME_MAX);
    v->history = pl_rd_vec(&r, CHANGES_BYTES);
    v->payload = pl_rd_vec(&r, PL_LIMIT_RECORD_BYTES);
    PL_REQUIRE(!r.bad && format == FORMAT && name.n > 0 && v->history.n > COUNTERS_BYTES &&
                   v->history.n % PL_CHANGE_ID == 0 && header->removed == !v->payload.n,
               RECORD_ALTERED);
    memcpy(v->name, name.p, name.n);
    PL_TRY(pl_guarded_id(id, reg, v->name));
    PL_REQUIRE(memcmp(id, header->id, sizeof(id)) == 0 && pl_hsm_check_name(v->name) == PL_OK,
               RECORD_ALTERED);
    memcpy(v->policy, header->policy, sizeof(v->policy));
    v->removed = header->removed;
    v->sets = header->sets;
    v->locks = header->locks;
    return check_passes(v, reg->crypto, &r);
}

/* out->plain holds the stored value, and then the plaintext. */
static pl_err open_slot(struct pl_value *out, struct pl_vote *out_vote, bool *out_authentic,
                        const struct pl_register *reg, const struct pl_api_record_slot *slot,
                        bool takes_passes)
{
    struct keys keys PL_CLEANUP(wipe_keys) = {0};
    struct pl_guarded_value stored;
    uint8_t bound[BOUND_BYTES], mac[PL_GUARDED_MAC];
    const size_t n = slot->value.n;
    *out = (struct pl_value){.ballot = {slot->serial, slot->round}, .plain = pl_wr_heap(2 * n)};
    PL_REQUIRE(n > 0 && slot->serial > 0, RECORD_ALTERED);
    uint8_t *bytes = pl_wr_take(&out->plain, 2 * n);
    PL_REQUIRE(bytes, NO_MEMORY);
    memcpy(bytes, slot->value.p, n);
    PL_REQUIRE(pl_guarded_parse(&stored, pl_span(bytes, n)) == PL_OK &&
                   stored.body.n - stored.header.pass_bytes > OVERHEAD,
               RECORD_ALTERED);
    const struct pl_span body = out->body = stored.body;
    const size_t sealed = body.n - stored.header.pass_bytes;
    if (takes_passes)
        out->passes = pl_span_sub(body, sealed, stored.header.pass_bytes);
    PL_TRY(derive(&keys, reg, stored.header.id));
    PL_REQUIRE(pl_gcm_open(reg->crypto, bytes + n, keys.body, body.p,
                           associated_data(bound, stored.header),
                           pl_span_sub(body, PL_GCM_IV_BYTES, sealed - PL_GCM_IV_BYTES)) == PL_OK,
               RECORD_ALTERED);
    PL_TRY(read_plaintext(out, reg, &stored.header, pl_span(bytes + n, sealed - OVERHEAD)));
    *out_vote = (struct pl_vote){.ballot = out->ballot, .header = stored.header};
    PL_TRY(pl_sha256_one(reg->crypto, out_vote->digest, body));
    PL_TRY(mac_of(mac, reg->crypto, &keys, *out_vote, body));
    *out_authentic = pl_ct_eq(mac, stored.mac.p, sizeof(mac));
    memcpy(out->id, out_vote->digest, sizeof(out->id));
    memcpy(out->maker, slot->maker, sizeof(out->maker));
    return PL_OK;
}

pl_err pl_guarded_open(struct pl_value *out, struct pl_vote *out_vote, bool *out_authentic,
                       const struct pl_register *reg, const struct pl_api_record_slot *slot)
{
    return open_slot(out, out_vote, out_authentic, reg, slot, true);
}

pl_err pl_guarded_open_logged(struct pl_value *out, bool *out_authentic,
                              const struct pl_register *reg, const struct pl_api_record_slot *slot)
{
    return open_slot(out, &(struct pl_vote){}, out_authentic, reg, slot, false);
}

struct pl_span pl_guarded_stored(const struct pl_value *v)
{
    return pl_span(v->plain.p, *v->policy ? v->plain.n / 2 : 0);
}
