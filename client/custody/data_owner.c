#include "client/custody/data_owner.h"
#include "client/custody/first_replicas.h"

#include <stdlib.h>
#include <string.h>

/* A round with a vault and a body for each request. */
struct requests {
    struct pl_round round;
    struct pl_replica replica[PL_VAULTS_MAX];
    struct pl_round_request each[PL_VAULTS_MAX];
    struct pl_wr body[PL_VAULTS_MAX];
};

static struct requests *requests_new(const char *method, const char *path)
{
    struct requests *q = calloc(1, sizeof(*q));
    if (q)
        q->round = (struct pl_round){.replica = q->replica,
                                     .each = q->each,
                                     .method = method,
                                     .path = path,
                                     .repeatable = true};
    return q;
}

static void requests_free(struct requests **q)
{
    for (size_t i = 0; *q && i < PL_VAULTS_MAX; i++)
        pl_wr_free(&(*q)->body[i]);
    if (*q)
        pl_round_free(&(*q)->round);
    free(*q);
}

static void add_request(struct requests *q, size_t i, struct pl_replica vault)
{
    q->replica[i] = vault;
    q->each[i].body = pl_wr_span(&q->body[i]);
    q->round.vaults |= UINT64_C(1) << i;
}

static struct pl_span answer_of(const struct pl_round *r, size_t i)
{
    return pl_span(r->answer[i]->bytes, r->answer[i]->n);
}

static uint64_t ended_with(const struct pl_round *r, enum pl_code code)
{
    uint64_t vaults = 0;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        vaults |= (uint64_t)(r->answer[i] && pl_err_code(r->answer[i]->error) == code) << i;
    return vaults;
}

pl_err pl_owned_first_error(const struct pl_round *r, uint64_t vaults)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        if (vaults >> i & 1 && r->answer[i] && r->answer[i]->error != PL_OK)
            return pl_hsm_explain(r->answer[i]->error, "%s", pl_hsm_result_detail(r->answer[i]));
    return PL_OK;
}

/* ---- Copying --------------------------------------------------------------------------------- */

static void free_replicas(struct pl_replica **r) { free(*r); }

pl_err pl_owned_vaults_ask(struct pl_owned_vaults *out, struct pl_hsm *hsm,
                           const struct pl_policy *grant)
{
    struct pl_replica *vault PL_CLEANUP(free_replicas) = calloc(PL_VAULTS_MAX, sizeof(*vault));
    *out = (struct pl_owned_vaults){
        .hsm = hsm, .grant = grant, .place = hsm->place, .places = hsm->places};
    PL_REQUIRE(vault, NO_MEMORY);
    for (size_t i = 0; i < out->places; i++)
        vault[i] = (struct pl_replica){.place = out->place[i], .grant = grant};
    out->offers = (struct pl_round){.replica = vault,
                                    .vaults = pl_first_vaults(out->places),
                                    .method = "GET",
                                    .path = "/v1/import-key?hybrid",
                                    .deadline_ms = pl_round_ms(hsm, 0)};
    const pl_err e = pl_round_run(&out->offers, hsm);
    out->offers.replica = NULL;
    out->ready = ended_with(&out->offers, PL_E_OK);
    return e;
}

void pl_owned_vaults_free(struct pl_owned_vaults *v) { pl_round_free(&v->offers); }

static pl_err seal(struct requests *q, const struct pl_owned_vaults *v, struct pl_replica source,
                   uint64_t targets)
{
    source.grant = v->grant;
    for (size_t i = 0; i < v->places; i++) {
        if (!(targets >> i & 1))
            continue;
        struct pl_api_transfer m = {.offer = answer_of(&v->offers, i)};
        memcpy(m.vault_id, v->place[i].vault_id, sizeof(m.vault_id));
        q->body[i] = pl_wr_heap(PL_NET_REQUEST_MAX);
        PL_TRY(pl_api_write_transfer(&q->body[i], &m));
        add_request(q, i, source);
    }
    return pl_round_run(&q->round, v->hsm);
}

static pl_err deliver(struct requests *q, const struct pl_owned_vaults *v, size_t source,
                      const struct pl_round *parcels)
{
    const uint64_t sealed = ended_with(parcels, PL_E_OK);
    for (size_t i = 0; i < v->places; i++) {
        if (!(sealed >> i & 1))
            continue;
        PL_TRY(
            pl_parcel_delivery(&q->body[i], answer_of(parcels, i), answer_of(&v->offers, source)));
        add_request(q, i, (struct pl_replica){.place = v->place[i], .grant = v->grant});
    }
    return pl_round_run(&q->round, v->hsm);
}

pl_err pl_owned_copy(uint64_t *holders, const struct pl_owned_vaults *v,
                     const struct pl_owned_key *key, size_t source, uint64_t targets)
{
    struct requests *parcels PL_CLEANUP(requests_free) = requests_new("POST", "/replicate");
    struct requests *copies PL_CLEANUP(requests_free) = requests_new("POST", "/v1/keys");
    PL_ASSERT(((targets | UINT64_C(1) << source) & ~v->ready) == 0);
    PL_REQUIRE(parcels && copies, NO_MEMORY);
    PL_TRY(seal(parcels, v, pl_owned_replica(key, &v->place[source]), targets));
    PL_TRY(deliver(copies, v, source, &parcels->round));
    *holders |= ended_with(&copies->round, PL_E_OK) | ended_with(&copies->round, PL_E_KEY_EXISTS);
    PL_TRY(pl_owned_first_error(&parcels->round, targets));
    return pl_owned_first_error(&copies->round, ~*holders);
}

/* ---- Relaying -------------------------------------------------------------------------------- */

static struct pl_owned_key without_handle(const uint8_t id[static 32])
{
    struct pl_owned_key key;
    memcpy(key.id, id, sizeof(key.id));
    memcpy(key.handle, id + sizeof(key.handle), sizeof(key.handle));
    return key;
}

/* Reads the handle that the first of *vaults has answered with. Takes all that gave the same one
 * out of that set, and returns them, or 0 if it is malformed. */
static uint64_t take_handle(struct pl_owned_key *key, const struct pl_round *r, uint64_t *vaults)
{
    const size_t first = (size_t)__builtin_ctzll(*vaults);
    const struct pl_span handle = pl_json_member(answer_of(r, first), "handle");
    struct pl_json j;
    uint64_t same = 0;
    for (size_t i = first; i < PL_VAULTS_MAX; i++)
        if (*vaults >> i & 1 && pl_span_eq(pl_json_member(answer_of(r, i), "handle"), handle))
            same |= UINT64_C(1) << i;
    *vaults &= ~same;
    pl_json_init(&j, handle);
    return pl_json_b64u_exact(&j, key->handle, sizeof(key->handle)) ? same : 0;
}

static pl_err first_objection(const struct pl_round *r)
{
    return pl_owned_first_error(r, ended_with(r, PL_E_GRANT_OUTDATED) |
                                       ended_with(r, PL_E_KEY_ACCEPT));
}

/* A vault without the key denies the request. */
static pl_err judge_relay(size_t *out_copies, const struct pl_round *r)
{
    *out_copies = (size_t)__builtin_popcountll(ended_with(r, PL_E_OK));
    PL_TRY(first_objection(r));
    const pl_err e = pl_owned_first_error(r, ~ended_with(r, PL_E_DENIED));
    if (e != PL_OK)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME), "%zu copies have the grant; %s: %s", *out_copies,
                              pl_hsm_detail(), pl_code_text(pl_err_code(e)));
    return *out_copies ? PL_OK
                       : pl_hsm_explain(PL_FAIL(DENIED),
                                        "no listed vault has this key; if it was created and not "
                                        "deleted, it is lost unless a backup has it");
}

/* A grant is public, and must also reach the vaults that it no longer accepts. With `asked`, it
 * skips those that were silent then. */
static pl_err send_grant(struct requests **out, struct pl_hsm *hsm, const struct pl_owned_key *key,
                         struct pl_span grant, const struct pl_owned_vaults *asked)
{
    const size_t places = asked ? asked->places : hsm->places;
    const struct pl_place *place = asked ? asked->place : hsm->place;
    struct requests *q = *out = requests_new("PUT", "/policy");
    PL_REQUIRE(q, NO_MEMORY);
    q->body[0] = pl_wr_heap(PL_NET_REQUEST_MAX);
    PL_TRY(pl_api_write_update(&q->body[0], &(struct pl_api_update){.policy = grant}));
    q->round.body = pl_wr_span(&q->body[0]);
    for (size_t i = 0; i < places; i++)
        add_request(q, i, pl_owned_replica(key, &place[i]));
    if (asked)
        q->round.vaults = asked->ready | ended_with(&asked->offers, PL_E_GRANT_VAULT);
    return pl_round_run(&q->round, hsm);
}

/* A repair may have copied the key before its source got the grant, so the vaults that lacked it
 * are asked again until no further copy appears. Adds to *copies. */
static pl_err relay_by_handle(size_t *copies, struct pl_hsm *hsm, const struct pl_owned_key *key,
                              struct pl_span grant)
{
    struct requests *q PL_CLEANUP(requests_free) = NULL;
    size_t reached;
    PL_TRY(send_grant(&q, hsm, key, grant, NULL));
    while (q->round.vaults != ended_with(&q->round, PL_E_DENIED)) {
        q->round.vaults = ended_with(&q->round, PL_E_DENIED);
        PL_TRY(pl_round_run(&q->round, hsm));
    }
    const pl_err e = judge_relay(&reached, &q->round);
    *copies += reached;
    return e;
}

/* The caller's handle is not trusted. Each vault resolves the id to a handle, and the grant then
 * goes to every copy of each. */
pl_err pl_owned_relay(size_t *out_copies, struct pl_hsm *hsm, const struct pl_owned_key *key,
                      struct pl_span grant)
{
    struct requests *q PL_CLEANUP(requests_free) = NULL;
    struct pl_owned_key found = without_handle(key->id);
    bool reached = memcmp(&found, key, sizeof(found)) == 0;
    *out_copies = 0;
    PL_TRY(send_grant(&q, hsm, &found, grant, NULL));
    PL_TRY(judge_relay(out_copies, &q->round));
    *out_copies = 0;
    for (uint64_t left = ended_with(&q->round, PL_E_OK); left;) {
        PL_REQUIRE(take_handle(&found, &q->round, &left), VAULT_ANSWER);
        PL_TRY(relay_by_handle(out_copies, hsm, &found, grant));
        reached |= memcmp(&found, key, sizeof(found)) == 0;
    }
    return reached ? PL_OK : relay_by_handle(out_copies, hsm, key, grant);
}

pl_err pl_data_grant_apply(struct pl_hsm *hsm, struct pl_bytes grant, struct pl_bytes descriptor,
                           size_t *out_copies)
{
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    *out_copies = 0;
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_data_grant_read(&g, pl_span_of(grant)));
    PL_TRY(pl_data_grant_check_team(&g, hsm));
    pl_hsm_refresh_urgently(hsm);
    pl_hsm_enter();
    struct pl_owned_key key = without_handle(g.terms->key_id);
    if (descriptor.n)
        PL_TRY(pl_owned_descriptor_read(&key, NULL, &g, pl_span_of(descriptor), NULL, 0));
    return pl_owned_relay(out_copies, hsm, &key, pl_policy_text(g.policy));
}

/* ---- Finding a key by its id ----------------------------------------------------------------- */

/* An interrupted creation may have left a second key, which has a single copy. */
static pl_err choose_key(uint64_t *out_holders, struct pl_owned_key *key, const struct pl_round *r,
                         uint64_t vaults)
{
    struct pl_owned_key found = *key;
    size_t candidates = 0;
    for (uint64_t left = vaults; left;) {
        const uint64_t holders = take_handle(&found, r, &left);
        if (holders == vaults || __builtin_popcountll(holders) > 1) {
            *out_holders = holders;
            *key = found;
            candidates++;
        }
    }
    if (candidates == 1)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(GRANT_USED),
                          "the vaults have several keys from this grant, and only the stored "
                          "descriptor tells which one is in use");
}

/* Unlike a request to describe the key, a relay is answered even if the owner has since retired
 * the caller's build. */
pl_err pl_owned_find(uint64_t *out_holders, const struct pl_owned_vaults *v,
                     struct pl_owned_key *key, size_t replicas)
{
    struct requests *q PL_CLEANUP(requests_free) = NULL;
    const struct pl_owned_key sought = without_handle(key->id);
    *out_holders = 0;
    PL_TRY(send_grant(&q, v->hsm, &sought, pl_policy_text(v->grant), v));
    PL_TRY(first_objection(&q->round));
    const uint64_t holders = ended_with(&q->round, PL_E_OK);
    if (holders & v->ready)
        return choose_key(out_holders, key, &q->round, holders & v->ready);
    PL_TRY(pl_owned_first_error(&v->offers, holders));
    const size_t silent =
        v->places - (size_t)__builtin_popcountll(ended_with(&q->round, PL_E_DENIED));
    if (silent < replicas && silent <= 1) /* the key may have lost a replica already */
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(REPLICA_FEW),
        "the key may exist in the %zu vaults that did not answer, so none was created", silent);
}
