/* A value as a vault stores it: 12 bytes of nonce, and under AES-256-GCM
 *
 *     u8 1, vec name, 16 id, u8 (1: removed, 2: vouched), u32 hold, 16 maker, vec sets,
 *     vec payload, zeros
 *
 * The key and the address differ at each vault. The associated data are the address and the ballot,
 * so a vault can neither move a value nor make an old one look new. The zeros pad it to 1 KiB
 * without files, and otherwise to 8 KiB or a power of two above that. */
#include "client/base/recent.h"
#include "client/owner_grant.h"
#include "client/records/kinds/application.h"
#include "client/records/register/pins.h"
#include "client/store/kv_names.h"

#include <stdlib.h>
#include <string.h>

enum {
    FORMAT = 1,
    REMOVED = 1,
    VOUCHED = 2,
    OVERHEAD = PL_GCM_IV_BYTES + PL_GCM_TAG_BYTES,
    SMALL_PAYLOAD = 128, /* it has no file */
    SMALL_BYTES = 1024,
    USUAL_BYTES = 8192,
};

void pl_asked_free(struct pl_asked *x)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_wr_free(&x->body[i]);
        pl_hsm_result_free(x->answer[i]);
        x->answer[i] = NULL;
    }
}

pl_err pl_asked_put(struct pl_asked *x, size_t vault, const struct pl_api_record_request *m)
{
    x->body[vault] = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    return pl_api_write_record_request(&x->body[vault], m);
}

void pl_value_free(struct pl_value *v)
{
    pl_wr_free(&v->plain);
    *v = (struct pl_value){0};
}

/* ---- Sets of vaults -------------------------------------------------------------------------- */

struct pl_record_set pl_sets_next(const struct pl_register *reg, struct pl_rd *sets)
{
    return pl_voters_next_set(pl_register_voters(reg), sets);
}

bool pl_sets_covered(const struct pl_register *reg, struct pl_span sets, uint64_t vaults)
{
    return pl_voters_cover(pl_register_voters(reg), sets, vaults);
}

bool pl_sets_are_current(const struct pl_register *reg, struct pl_span sets)
{
    return sets.n == 1 + reg->n * PL_VAULT_TAG && pl_voters_end(pl_register_voters(reg), sets);
}

pl_err pl_sets_join(struct pl_wr *out, const struct pl_register *reg, struct pl_span sets,
                    uint64_t answered)
{
    const bool forgets = reg->accept_loss && pl_count_bits(answered) == reg->n;
    *out = pl_wr_heap(PL_SETS_BYTES);
    for (struct pl_rd r = pl_rd(sets); !forgets && pl_rd_left(&r);) {
        const struct pl_record_set set = pl_sets_next(reg, &r);
        if (!pl_is_majority(set.vaults, set.size) && reg->by.awaiting && !reg->accept_loss)
            return pl_hsm_explain(PL_FAIL(RECORD_LOST), PL_FINISH_RESTORE);
        if (!pl_is_majority(set.vaults, set.size))
            return pl_hsm_explain(PL_FAIL(RECORD_LOST), "%d of those %u vaults remain%s",
                                  __builtin_popcountll(set.vaults), set.size,
                                  reg->accept_loss ? ", and not every vault answers" : "");
    }
    pl_voters_join(out, pl_register_voters(reg), forgets ? (struct pl_span){0} : sets);
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_LOST);
    return PL_OK;
}

/* ---- Plaintext ------------------------------------------------------------------------------- */

static pl_err parse(struct pl_value *v)
{
    struct pl_rd r = pl_rd(pl_wr_span(&v->plain));
    const uint8_t format = pl_rd_u8(&r);
    const struct pl_span name = pl_rd_vec(&r, PL_HSM_NAME_MAX);
    pl_rd_copy(&r, v->id, sizeof(v->id));
    const uint8_t flags = pl_rd_u8(&r);
    v->hold_s = pl_rd_be32(&r);
    pl_rd_copy(&r, v->maker, sizeof(v->maker));
    v->sets = pl_rd_vec(&r, PL_SETS_BYTES);
    v->payload = pl_rd_vec(&r, PL_LIMIT_RECORD_BYTES);
    PL_REQUIRE(!r.bad && format == FORMAT && flags <= (REMOVED | VOUCHED) &&
                   pl_sets_are_valid(v->sets),
               RECORD_ALTERED);
    v->removed = flags & REMOVED;
    v->vouched = flags & VOUCHED;
    memset(v->name, 0, sizeof(v->name));
    if (!name.n)
        return PL_OK;
    memcpy(v->name, name.p, name.n);
    PL_REQUIRE(strlen(v->name) == name.n && pl_hsm_check_name(v->name) == PL_OK, RECORD_ALTERED);
    return PL_OK;
}

pl_err pl_value_make(struct pl_value *out, const struct pl_value *v, const char *name,
                     struct pl_span sets, struct pl_ballot ballot)
{
    *out =
        (struct pl_value){.ballot = ballot, .plain = pl_wr_heap(PL_LIMIT_RECORD_BYTES - OVERHEAD)};
    struct pl_wr *w = &out->plain;
    pl_wr_u8(w, FORMAT);
    pl_wr_vec(w, pl_span_str(name));
    pl_wr_bytes(w, PL_ARR(v->id));
    pl_wr_u8(w, (uint8_t)((v->removed ? REMOVED : 0) | (v->vouched ? VOUCHED : 0)));
    pl_wr_be32(w, v->hold_s);
    pl_wr_bytes(w, PL_ARR(v->maker));
    pl_wr_vec(w, sets);
    pl_wr_vec(w, v->payload);
    const bool small =
        v->payload.n <= SMALL_PAYLOAD || pl_kv_name_kind(pl_span_str(name)) == PL_KV_ENTRY;
    size_t size = small ? SMALL_BYTES : USUAL_BYTES;
    while (size < w->n + OVERHEAD)
        size *= 2;
    pl_wr_zeros(w, (size < PL_LIMIT_RECORD_BYTES ? size : PL_LIMIT_RECORD_BYTES) - OVERHEAD - w->n);
    PL_REQUIRE(pl_wr_end(w) == PL_OK, RECORD_SIZE);
    return parse(out);
}

/* ---- Encryption ------------------------------------------------------------------------------ */

struct keys {
    uint8_t address[32], value[PL_AES_KEY_BYTES];
};

static void wipe_keys(struct keys *k) { pl_wipe(k, sizeof(*k)); }

pl_err pl_register_derive(void *out, size_t size, const struct pl_register *reg, const char *label,
                          const uint8_t id[static 32])
{
    uint8_t room[64];
    struct pl_wr info = pl_wr_fixed(room, sizeof(room));
    pl_wr_bytes(&info, pl_span(label, strlen(label) + 1));
    pl_wr_bytes(&info, pl_span(id, 32));
    PL_ASSERT(!info.bad);
    return pl_hkdf(reg->crypto, out, size, PL_ARR(reg->instance), PL_ARR(reg->team),
                   pl_wr_span(&info));
}

struct derived {
    uint8_t team[32], instance[PL_INSTANCE_ID_BYTES];
    struct keys keys;
};

static void wipe_derived(struct derived *d) { pl_wipe(d, sizeof(*d)); }

/* Every request needs a vault's keys, so they are kept under its id with the recent values. */
static pl_err derive(struct keys *out, const struct pl_register *reg, size_t vault)
{
    struct derived d PL_CLEANUP(wipe_derived) = {0};
    struct pl_wr kept = pl_wr_fixed((uint8_t *)&d, sizeof(d));
    const bool is_kept = pl_recent_get(&kept, reg->recent, reg->vault_id[vault]) &&
                         memcmp(d.team, reg->team, sizeof(d.team)) == 0 &&
                         pl_ct_eq(d.instance, reg->instance, sizeof(d.instance));
    if (!is_kept) {
        const struct pl_span bytes = pl_span(&d, sizeof(d));
        memcpy(d.team, reg->team, sizeof(d.team));
        memcpy(d.instance, reg->instance, sizeof(d.instance));
        PL_TRY(pl_register_derive(&d.keys, sizeof(d.keys), reg, "pleiad records 1",
                                  reg->vault_id[vault]));
        pl_recent_put(reg->recent, reg->vault_id[vault], &bytes, 1);
    }
    *out = d.keys;
    return PL_OK;
}

pl_err pl_register_address(uint8_t out[static 32], const struct pl_register *reg, size_t vault,
                           const char *name)
{
    struct keys keys PL_CLEANUP(wipe_keys) = {0};
    uint8_t key_id[32];
    memset(out, 0, 32);
    if (!*name)
        return PL_OK;
    PL_TRY(derive(&keys, reg, vault));
    PL_TRY(pl_key_id(reg->crypto, key_id, reg->instance, pl_span_str(name)));
    return pl_hmac(reg->crypto, out, PL_ARR(keys.address), (struct pl_span[]){PL_ARR(key_id)}, 1);
}

struct binding {
    uint8_t bytes[32 + 2 * sizeof(uint64_t)];
};

static struct binding binding_of(const uint8_t address[static 32], struct pl_ballot ballot)
{
    struct binding b;
    struct pl_wr w = pl_wr_fixed(b.bytes, sizeof(b.bytes));
    pl_wr_bytes(&w, pl_span(address, 32));
    pl_wr_be64(&w, ballot.serial);
    pl_wr_be64(&w, ballot.round);
    return b;
}

pl_err pl_asked_about(struct pl_asked *x, const struct pl_register *reg, const char *name,
                      struct pl_api_record_request m, struct pl_ballot known)
{
    m.has_address = true;
    m.known_serial = known.serial;
    m.known_round = known.round;
    for (size_t i = 0; i < reg->n; i++) {
        m.has_known_serial = m.has_known_round = known.serial != 0;
        PL_TRY(pl_register_address(m.address, reg, i, name));
        PL_TRY(pl_asked_put(x, i, &m));
    }
    return PL_OK;
}

void pl_register_present(struct pl_api_record_request *m, const struct pl_register *reg)
{
    m->has_policy = reg->as != NULL;
    if (!reg->as)
        return;
    m->policy = pl_wr_span(&reg->as->policy);
    m->voucher = reg->as->vouchers.first;
    m->has_voucher = m->voucher.n > 0;
    m->vouchers = reg->as->vouchers.others;
    m->has_vouchers = m->vouchers.n > 0;
}

static pl_err write_accept(struct pl_asked *x, const struct pl_register *reg, size_t vault,
                           const struct pl_value *v, const struct pl_pin_order *pins)
{
    struct keys keys PL_CLEANUP(wipe_keys) = {0};
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    uint8_t *nonce = pl_wr_take(&sealed, v->plain.n + OVERHEAD);
    PL_REQUIRE(nonce, NO_MEMORY);
    struct pl_api_record_request m = {.has_address = true,
                                      .has_hold_s = v->hold_s != PL_HOLD_FOREVER,
                                      .hold_s = v->hold_s,
                                      .has_maker = true,
                                      .has_roster = true,
                                      .has_round = true,
                                      .round = v->ballot.round,
                                      .has_value = true,
                                      .value = pl_wr_span(&sealed)};
    pl_register_present(&m, reg);
    m.has_lifts = pins != NULL;
    m.lifts = pins && pins->lifts;
    m.has_pin = pins && (pins->vaults >> vault & 1);
    if (m.has_pin)
        memcpy(m.pin, pins->handle[vault], sizeof(m.pin));
    memcpy(m.maker, v->maker, sizeof(m.maker));
    memcpy(m.roster, reg->by.roster, sizeof(m.roster));
    PL_TRY(pl_register_address(m.address, reg, vault, v->name));
    PL_TRY(derive(&keys, reg, vault));
    PL_TRY(pl_entropy(nonce, PL_GCM_IV_BYTES));
    const struct binding binding = binding_of(m.address, v->ballot);
    PL_TRY(pl_gcm_seal(reg->crypto, nonce + PL_GCM_IV_BYTES, keys.value, nonce,
                       PL_ARR(binding.bytes), pl_wr_span(&v->plain)));
    return pl_asked_put(x, vault, &m);
}

pl_err pl_value_send(struct pl_asked *x, const struct pl_register *reg, const struct pl_value *v)
{
    return pl_value_send_pinned(x, reg, v, NULL);
}

pl_err pl_value_send_pinned(struct pl_asked *x, const struct pl_register *reg,
                            const struct pl_value *v, const struct pl_pin_order *pins)
{
    x->op = PL_REGISTER_ACCEPT;
    for (size_t i = 0; i < reg->n; i++)
        if (x->vaults >> i & 1)
            PL_TRY(write_accept(x, reg, i, v, pins));
    return reg->exchange(reg, x);
}

/* Every member can encrypt, so only the vault knows who wrote a value. */
static bool has_true_claims(const struct pl_value *v, const struct pl_api_record_slot *slot)
{
    return memcmp(v->maker, slot->maker, sizeof(v->maker)) == 0 && (slot->admin || !v->vouched) &&
           slot->claim == (v->hold_s != PL_HOLD_FOREVER) && (!slot->claim || v->hold_s <= 86400);
}

pl_err pl_value_decrypt(struct pl_value *out, const struct pl_register *reg, size_t vault,
                        const struct pl_api_record_slot *slot)
{
    struct keys keys PL_CLEANUP(wipe_keys) = {0};
    const struct pl_span sealed = slot->value;
    uint8_t address[32];
    *out = (struct pl_value){.ballot = {slot->serial, slot->round},
                             .plain = pl_wr_heap(PL_LIMIT_RECORD_BYTES)};
    PL_REQUIRE(sealed.n > OVERHEAD, RECORD_ALTERED);
    uint8_t *plain = pl_wr_take(&out->plain, sealed.n - OVERHEAD);
    PL_REQUIRE(plain, NO_MEMORY);
    PL_TRY(derive(&keys, reg, vault));
    const struct binding binding = binding_of(slot->address, out->ballot);
    PL_REQUIRE(pl_gcm_open(reg->crypto, plain, keys.value, sealed.p, PL_ARR(binding.bytes),
                           pl_span_sub(sealed, PL_GCM_IV_BYTES, sealed.n - PL_GCM_IV_BYTES)) ==
                   PL_OK,
               RECORD_ALTERED);
    PL_TRY(parse(out));
    PL_TRY(pl_register_address(address, reg, vault, out->name));
    PL_REQUIRE(memcmp(address, slot->address, sizeof(address)) == 0, RECORD_ALTERED);
    return PL_OK;
}

pl_err pl_register_check_maker(const struct pl_register *reg, const char *name,
                               const uint8_t maker[static PL_RECORD_MAKER])
{
    struct pl_span application;
    uint8_t own[PL_RECORD_MAKER];
    if (!pl_maker_is_application(maker) || strncmp(name, "tracked-", strlen("tracked-")) == 0)
        return PL_OK;
    PL_REQUIRE(pl_app_name_split(&application, name), RECORD_ALTERED);
    PL_TRY(pl_application_maker(own, reg->crypto, application));
    PL_REQUIRE(memcmp(own, maker, sizeof(own)) == 0, RECORD_ALTERED);
    return PL_OK;
}

pl_err pl_value_open(struct pl_value *out, const struct pl_register *reg, size_t vault,
                     const struct pl_api_record_slot *slot)
{
    PL_TRY(pl_value_decrypt(out, reg, vault, slot));
    PL_REQUIRE(has_true_claims(out, slot), RECORD_ALTERED);
    return pl_register_check_maker(reg, out->name, out->maker);
}

/* The schema's bound on scratch is far above what a response can hold. */
pl_err pl_page_read(struct pl_api_record_page *out, struct pl_parsed *memory,
                    const struct pl_hsm_result *answer)
{
    PL_REQUIRE(answer->diagnosis.cause != PL_API_CAUSE_SUSPENDED, SUSPENDED);
    PL_TRY(answer->error);
    const size_t size = answer->n + PL_LIMIT_RECORD_BYTES +
                        (size_t)2 * (PL_RECORD_PAGE + 1) *
                            (sizeof(struct pl_api_record_slot) + sizeof(struct pl_api_record_pin));
    memory->scratch = malloc(size);
    PL_REQUIRE(memory->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(memory->scratch, size);
    struct pl_api_in in = {.body = pl_result_span(answer), .scratch = &scratch};
    PL_REQUIRE(pl_api_read_record_page(out, &in) == PL_OK, VAULT_ANSWER);
    return PL_OK;
}
