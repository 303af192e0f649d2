#include "deployment/records/world.h"
#include "client/owner_grant.h"
#include "deployment/records/copies.h"
#include "vault/records/guarded_batch.h"

#include <stdlib.h>
#include <string.h>

enum { DISK_BYTES = 1 << 30 };

struct world world;

static pl_err room(void *ctx, size_t entries, size_t bytes)
{
    (void)ctx, (void)entries, (void)bytes;
    return PL_OK;
}

static uint64_t append(void *ctx, enum pl_entry_kind kind, struct pl_span body)
{
    struct vault *v = ctx;
    pl_wr_u8(&v->log, (uint8_t)kind);
    pl_wr_vec(&v->log, body);
    return v->entries++;
}

static void stop(struct vault *v)
{
    pl_frozen_free(v->frozen);
    v->frozen = NULL;
    pl_vault_free(v->state);
}

void vault_restart(size_t vault)
{
    struct vault *v = &world.vault[vault];
    const struct pl_log log = {room, append, v, NULL};
    stop(v);
    CHECK_OK(pl_vault_new(&v->state, &(struct pl_vault_self){0}, (const uint8_t[16]){1}));
    for (size_t at = 0; at < v->snapshot.n; at += 4096) {
        const size_t n = v->snapshot.n - at < 4096 ? v->snapshot.n - at : 4096;
        CHECK_OK(pl_vault_load(v->state, world.crypto, pl_span(v->snapshot.p + at, n),
                               at + n == v->snapshot.n));
    }
    struct pl_rd r = pl_rd(pl_wr_span(&v->log));
    for (struct pl_entry e = {0}; e.index < v->entries; e.index++) {
        e.kind = (enum pl_entry_kind)pl_rd_u8(&r);
        e.body = pl_rd_vec(&r, PL_ENTRY_BODY_MAX);
        if (e.index >= v->snapshot_from)
            CHECK_OK(pl_vault_replay(v->state, world.crypto, &e));
    }
    CHECK_OK(pl_vault_boot(v->state, &log, &(struct pl_boot){.now = {world.now_s, world.now_s}}));
}

/* The owner's key in this policy is all zeros. */
void vault_add_share(size_t vault, uint8_t handle)
{
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct vault *v = &world.vault[vault];
    CHECK_OK(pl_owner_policy(&policy, PL_KEY_RAW_SHARE, true));
    CHECK_OK(pl_jcs(&canonical, pl_wr_span(&policy)));
    CHECK_OK(copy_create(v->state, world.crypto, &(struct pl_log){room, append, v, NULL}, handle,
                         pl_wr_span(&canonical)));
}

bool vault_snapshot_step(size_t vault)
{
    struct vault *v = &world.vault[vault];
    uint8_t chunk[4096];
    size_t n = sizeof(chunk);
    if (!v->frozen) {
        CHECK_OK(pl_vault_freeze(v->state, &v->frozen));
        v->taking.n = 0;
        v->taking_from = v->entries;
    }
    /* The tables of a vault without keys take many steps that hold nothing. */
    bool more = true;
    for (const size_t before = v->taking.n; more && v->taking.n == before; n = sizeof(chunk)) {
        more = pl_frozen_step(v->frozen, v->state);
        while (more && n == sizeof(chunk) &&
               pl_frozen_read(v->frozen, chunk, sizeof(chunk), &n) == PL_OK)
            pl_wr_bytes(&v->taking, pl_span(chunk, n));
    }
    if (more)
        return true;
    pl_frozen_free(v->frozen);
    v->frozen = NULL;
    v->snapshot.n = 0;
    pl_wr_bytes(&v->snapshot, pl_wr_span(&v->taking));
    v->snapshot_from = v->taking_from;
    return false;
}

void world_publish(uint64_t vaults, bool tell)
{
    world.roster[++world.serial] = vaults;
    for (size_t i = 0; i < VAULTS; i++) {
        if ((vaults >> i & 1) && !world.vault[i].state)
            vault_restart(i);
        if ((vaults >> i & 1) && (tell || !world.vault[i].serial))
            world.vault[i].serial = world.serial;
    }
}

void world_begin(uint64_t vaults)
{
    world = (struct world){.now_s = 1800000000,
                           .allowance = {PL_LIMIT_SECRETS, PL_LIMIT_SECRETS_BYTES}};
    CHECK_OK(pl_crypto_new(&world.crypto));
    for (struct vault *v = world.vault; v < world.vault + VAULTS; v++)
        v->log = v->taking = v->snapshot = pl_wr_heap(DISK_BYTES);
    world_publish(vaults, true);
}

void world_end(void)
{
    for (struct vault *v = world.vault; v < world.vault + VAULTS; v++) {
        stop(v);
        pl_wr_free(&v->log);
        pl_wr_free(&v->taking);
        pl_wr_free(&v->snapshot);
    }
    pl_crypto_free(world.crypto);
}

struct pl_writer writer_of(char policy)
{
    return policy == 'p' ? (struct pl_writer){"p", PL_LIT("{\"p\":1}")}
                         : (struct pl_writer){"q", PL_LIT("{\"q\":1}")};
}

static struct pl_priv key_of(size_t vault)
{
    return (struct pl_priv){.type = PL_PUB_ED25519, .raw = {(uint8_t)vault}};
}

static pl_err find_key(void *arg, struct pl_pub *out, const uint8_t vault_id[static 32],
                       struct pl_span key_list)
{
    const struct pl_priv key = key_of(vault_id[0]);
    (void)key_list;
    world.verifications++;
    return pl_priv_public(arg, out, &key);
}

static pl_err check_rights(struct pl_register_call *call)
{
    static uint8_t id[VAULTS][32];
    call->allowance = world.allowance;
    call->voters = (struct pl_voters){0, (const uint8_t(*)[32])id};
    for (int i = 0; i < VAULTS; i++)
        if (world.roster[call->by.serial] >> i & 1)
            id[call->voters.n++][0] = (uint8_t)i;
    if (call->m.has_policy && call->by.creator)
        call->rights.policy[call->rights.policies++] = writer_of((char)call->m.policy.p[2]).name;
    return pl_guarded_check_copy(call, world.crypto,
                                 &(struct pl_promise_keys){find_key, world.crypto});
}

static pl_err sign_promise(struct pl_api_record_page *page, size_t vault,
                           const struct pl_api_record_request *m)
{
    static struct pl_api_record_promise promise;
    static uint8_t shown[PL_SHOWN_BYTES];
    struct pl_wr storage = pl_wr_fixed(shown, sizeof(shown));
    const struct pl_priv key = key_of(vault);
    promise.vault_id[0] = (uint8_t)vault;
    page->has_promise = true;
    page->promise.v = &promise;
    page->promise.n = 1;
    return pl_promise_sign(&promise, &storage, world.crypto, &key, m, page);
}

struct served {
    size_t vault;
    struct pl_register_call *call;
};
static struct pl_register_answer answered;

static pl_err perform(void *arg)
{
    const struct served *s = arg;
    struct vault *v = &world.vault[s->vault];
    PL_TRY(check_rights(s->call));
    return pl_vault_register(&answered, v->state, &(struct pl_log){room, append, v, NULL}, s->call);
}

static pl_err serve_batch(struct pl_wr *out, struct served *s, struct pl_span body)
{
    const uint8_t id[32] = {(uint8_t)s->vault};
    const struct pl_priv key = key_of(s->vault);
    struct pl_record_batch batch PL_CLEANUP(pl_record_batch_free) = {
        .crypto = world.crypto, .call = s->call, .answer = &answered, .perform = perform, .arg = s};
    world.batches++;
    PL_TRY(pl_record_batch_perform(&batch, body));
    return pl_record_batch_answer(out, &batch,
                                  &(struct pl_promise_signer){.vault_id = id, .key = &key});
}

static pl_err serve(struct pl_wr *out, size_t vault, struct pl_register_call *call,
                    struct pl_span body)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    const struct vault *v = &world.vault[vault];
    struct served s = {vault, call};
    PL_REQUIRE(!v->down, NET_CONNECT);
    call->by.serial = call->by.roster[0] = (uint8_t)v->serial;
    call->by.vault_listed = world.roster[v->serial] >> vault & 1;
    if (pl_json_member(body, "requests").n)
        return serve_batch(out, &s, body);
    PL_TRY(pl_parse(&memory, PL_API_record_request, &call->m, body));
    pl_err e = perform(&s);
    if (e == PL_OK && call->m.has_copies && answered.m.granted)
        e = sign_promise(&answered.m, vault, &call->m);
    if (e == PL_OK && world.tamper)
        world.tamper(vault, &answered.m);
    if (e == PL_OK)
        e = pl_api_write_record_page(out, &answered.m);
    pl_wr_free(&answered.values);
    return e;
}

struct pl_hsm_result *deliver(size_t vault, const struct pl_register_caller *by,
                              enum pl_register_op op, struct pl_span body)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RESPONSE_BYTES);
    const struct pl_peer peer = {.has_key = true, .spki_sha256 = {by->maker[0] != READER}};
    struct pl_register_call call = {
        .op = op, .by = *by, .now = {world.now_s, world.now_s}, .peer = &peer};
    const pl_err e = serve(&out, vault, &call, body);
    world.requests++;
    return e == PL_OK ? pl_result_new(pl_wr_span(&out), 0) : pl_result_failed(e, "");
}

size_t vault_of(const struct pl_register *reg, size_t i) { return reg->vault_id[i][0]; }

enum pl_patience hand_in(struct pl_asked *x, size_t i, struct pl_hsm_result *answer,
                         enum pl_patience patience)
{
    if (patience == PL_WAIT_NO_LONGER) {
        pl_hsm_result_free(answer);
        return patience;
    }
    x->answer[i] = answer;
    return x->heard ? x->heard(x, i) : PL_WAIT_FULLY;
}

static pl_err exchange(const struct pl_register *reg, struct pl_asked *x)
{
    enum pl_patience patience = PL_WAIT_FULLY;
    for (size_t i = 0; i < reg->n; i++)
        if (x->vaults >> i & 1)
            patience =
                hand_in(x, i, deliver(vault_of(reg, i), &reg->by, x->op, pl_wr_span(&x->body[i])),
                        patience);
    return PL_OK;
}

static void no_pause(const struct pl_register *reg, unsigned attempt) { (void)reg, (void)attempt; }

struct pl_register desk(enum role role, char name)
{
    struct pl_register reg = {.crypto = world.crypto,
                              .team = {1},
                              .instance = {2},
                              .by = {.serial = world.serial,
                                     .roster = {(uint8_t)world.serial},
                                     .attested = role == APP,
                                     .member = role >= USER,
                                     .creator = role >= CREATOR,
                                     .admin = role == ADMIN,
                                     .maker = {(uint8_t)name}},
                              .exchange = exchange,
                              .pause = no_pause};
    for (int i = 0; i < VAULTS; i++)
        if (world.roster[world.serial] >> i & 1)
            reg.vault_id[reg.n++][0] = (uint8_t)i;
    return reg;
}

pl_err fill(struct pl_filled *out, const struct pl_register *reg, enum pl_founding founding)
{
    struct pl_listing listing PL_CLEANUP(pl_listing_free) = {.fenced = true};
    *out = (struct pl_filled){0};
    PL_TRY(pl_register_list(reg, &listing));
    return pl_register_fill(out, reg, &listing, founding);
}
