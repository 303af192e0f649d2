#include "client/custody/data_owner.h"
#include "client/custody/custody.h"
#include "client/custody/parcels.h"
#include "client/shares/choice.h"
#include "client/vault_list/team.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

pl_err pl_owned_first_error(const struct pl_round *r, uint64_t vaults)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        if (vaults >> i & 1 && r->answer[i] && r->answer[i]->error != PL_OK)
            return pl_hsm_explain(r->answer[i]->error, "%s", pl_hsm_result_detail(r->answer[i]));
    return PL_OK;
}

/* ---- Copying --------------------------------------------------------------------------------- */

pl_err pl_owned_vaults_ask(struct pl_owned_vaults *out, struct pl_hsm *hsm,
                           const struct pl_policy *grant)
{
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*vault));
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
    out->ready = pl_round_ended_with(&out->offers, PL_E_OK);
    return e;
}

void pl_owned_vaults_free(struct pl_owned_vaults *v) { pl_round_free(&v->offers); }

uint64_t pl_owned_take_vaults(uint64_t *untried, const struct pl_owned_vaults *v,
                              const struct pl_owned_key *key, size_t n)
{
    const uint64_t taken = pl_choose_replicas(*untried, v->places, key->id[0], n);
    *untried &= ~taken;
    return taken;
}

pl_err pl_owned_copy(uint64_t *holders, const struct pl_owned_vaults *v,
                     const struct pl_owned_key *key, size_t source, uint64_t targets)
{
    PL_ASSERT(((targets | UINT64_C(1) << source) & ~v->ready) == 0);
    struct pl_parcels p PL_CLEANUP(pl_parcels_free) = {
        .hsm = v->hsm,
        .place = v->place,
        .offers = &v->offers,
        .source = pl_owned_replica(key, &v->place[source]),
        .source_offer = pl_round_body(&v->offers, source)};
    p.source.grant = v->grant;
    PL_TRY(pl_parcels_seal(&p, targets));
    PL_TRY(pl_parcels_deliver(&p, pl_round_ended_with(&p.sealed, PL_E_OK)));
    *holders |= pl_round_ended_with(&p.delivered, PL_E_OK) |
                pl_round_ended_with(&p.delivered, PL_E_KEY_EXISTS);
    if (p.malformed)
        return p.malformed;
    PL_TRY(pl_owned_first_error(&p.sealed, targets));
    return pl_owned_first_error(&p.delivered, ~*holders);
}

/* ---- Relaying -------------------------------------------------------------------------------- */

/* The keys that the vaults have from one grant. There is normally one. */
struct found {
    size_t keys, copies;
    struct pl_owned_key key[PL_VAULTS_MAX];
    uint64_t holders[PL_VAULTS_MAX];
};

static struct pl_owned_key without_handle(const uint8_t id[static 32], uint32_t slot)
{
    struct pl_owned_key key;
    memcpy(key.id, id, sizeof(key.id));
    memcpy(key.handle, pl_owned_slot(id, slot).id + sizeof(key.handle), sizeof(key.handle));
    return key;
}

/* f->keys if it is not among them. */
static size_t index_of(const struct found *f, const struct pl_owned_key *key)
{
    size_t i = 0;
    while (i < f->keys && memcmp(&f->key[i], key, sizeof(*key)) != 0)
        i++;
    return i;
}

static pl_err add_copy(struct found *f, const uint8_t id[static 32], const struct pl_round *r,
                       size_t vault)
{
    struct pl_owned_key key = without_handle(id, 0);
    struct pl_json j;
    pl_json_init(&j, pl_json_member(pl_round_body(r, vault), "handle"));
    PL_REQUIRE(pl_json_b64u_exact(&j, key.handle, sizeof(key.handle)), VAULT_ANSWER);
    const size_t i = index_of(f, &key);
    PL_REQUIRE(i < PL_VAULTS_MAX && !(f->holders[i] >> vault & 1), VAULT_ANSWER);
    f->key[i] = key;
    f->holders[i] |= UINT64_C(1) << vault;
    f->keys += i == f->keys;
    f->copies++;
    return PL_OK;
}

static pl_err first_objection(const struct pl_round *r)
{
    return pl_owned_first_error(r, pl_round_ended_with(r, PL_E_GRANT_OUTDATED) |
                                       pl_round_ended_with(r, PL_E_KEY_ACCEPT));
}

/* A vault without the key denies the request. */
static pl_err judge_relay(const struct pl_round *r, size_t copies)
{
    PL_TRY(first_objection(r));
    const pl_err e = pl_owned_first_error(r, ~pl_round_ended_with(r, PL_E_DENIED));
    if (e != PL_OK)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME), "%zu copies have the grant; %s: %s", copies,
                              pl_hsm_detail(), pl_code_text(pl_err_code(e)));
    return copies ? PL_OK
                  : pl_hsm_explain(PL_FAIL(DENIED),
                                   "no listed vault has this key; if it was created and not "
                                   "deleted, it is lost unless a backup has it");
}

/* Those of `place` to which a grant goes. It is public, and must also reach the vaults that it no
 * longer accepts. */
struct recipients {
    struct pl_hsm *hsm;
    const struct pl_place *place;
    uint64_t vaults;
};

/* Sends the grant to the copies of `key` at to.vaults. The answers are in *r, which may have those
 * of an earlier call. */
static pl_err send_grant(struct pl_round *r, struct recipients to, struct pl_owned_key key,
                         struct pl_span grant)
{
    struct pl_replica *copy PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*copy));
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    PL_REQUIRE(copy, NO_MEMORY);
    PL_TRY(pl_api_write_update(&body, &(struct pl_api_update){.policy = grant}));
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        if (to.vaults >> i & 1)
            copy[i] = pl_owned_replica(&key, &to.place[i]);
    r->replica = copy;
    r->vaults = to.vaults;
    r->method = "PUT";
    r->path = "/policy";
    r->body = pl_wr_span(&body);
    r->repeatable = true;
    const pl_err e = pl_round_run(r, to.hsm);
    r->replica = NULL;
    return e;
}

/* Sends the grant to each vault's keys with this id in turn. *r has each vault's last answer, which
 * is a denial once all have the grant. */
static pl_err relay_by_id(struct pl_round *r, struct found *found, struct recipients to,
                          const uint8_t id[static 32], struct pl_span grant)
{
    for (uint32_t slot = 0; to.vaults; slot++) {
        PL_TRY(send_grant(r, to, without_handle(id, slot), grant));
        to.vaults = pl_round_ended_with(r, PL_E_OK);
        for (size_t i = 0; i < PL_VAULTS_MAX; i++)
            if (to.vaults >> i & 1)
                PL_TRY(add_copy(found, id, r, i));
    }
    return PL_OK;
}

/* A repair may have copied the key before its source got the grant, so the vaults that lacked it
 * are asked again until no further copy appears. Adds to *copies. */
static pl_err relay_by_handle(size_t *copies, struct recipients to, struct pl_owned_key key,
                              struct pl_span grant)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {0};
    do {
        PL_TRY(send_grant(&r, to, key, grant));
        to.vaults = pl_round_ended_with(&r, PL_E_DENIED);
    } while (to.vaults != r.vaults);
    const size_t reached = (size_t)__builtin_popcountll(pl_round_ended_with(&r, PL_E_OK));
    *copies += reached;
    return judge_relay(&r, reached);
}

/* The caller's handle is not trusted. Each vault resolves the id to handles, and the grant then
 * goes to every copy of each. */
pl_err pl_owned_relay(size_t *out_copies, struct pl_hsm *hsm, const struct pl_owned_key *key,
                      struct pl_span grant)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {0};
    const size_t places = hsm->places;
    const struct recipients all = {hsm, hsm->place, pl_first_vaults(places)};
    const struct pl_owned_key unnamed = without_handle(key->id, 0);
    struct found found = {0};
    const pl_err e = relay_by_id(&r, &found, all, key->id, grant);
    *out_copies = found.copies;
    PL_TRY(e);
    PL_TRY(judge_relay(&r, found.copies));
    *out_copies = 0;
    for (size_t i = 0; i < found.keys; i++)
        PL_TRY(relay_by_handle(out_copies, all, found.key[i], grant));
    const bool reached =
        memcmp(key, &unnamed, sizeof(*key)) == 0 || index_of(&found, key) < found.keys;
    return reached ? PL_OK : relay_by_handle(out_copies, all, *key, grant);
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
    struct pl_owned_key key = without_handle(g.terms->key_id, 0);
    if (descriptor.n)
        PL_TRY(pl_owned_descriptor_read(&key, NULL, &g, pl_span_of(descriptor), NULL, 0));
    return pl_owned_relay(out_copies, hsm, &key, pl_policy_text(g.policy));
}

/* ---- Finding a key by its id ----------------------------------------------------------------- */

/* Sends a grant that has only a serial, which is too short to count against the address's work. A
 * vault that has the key finds it invalid. Any other answers as it would to the whole grant. */
static pl_err probe(struct pl_round *out, struct recipients to, const uint8_t id[static 32],
                    uint64_t serial)
{
    char grant[64];
    (void)snprintf(grant, sizeof(grant), "{\"data_owner\":{\"serial\":%" PRIu64 "}}", serial);
    return send_grant(out, to, without_handle(id, 0), pl_span_str(grant));
}

pl_err pl_owned_check_undeleted(const struct pl_owned_vaults *v, uint64_t vaults,
                                const struct pl_owned_key *key, uint64_t serial)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {0};
    PL_TRY(probe(&r, (struct recipients){v->hsm, v->place, vaults}, key->id, serial));
    for (size_t i = 0; i < v->places; i++)
        if (vaults >> i & 1 && pl_err_class(r.answer[i]->error) == PL_C_INVALID)
            vaults &= ~(UINT64_C(1) << i);
    return pl_owned_first_error(&r, vaults & ~pl_round_ended_with(&r, PL_E_DENIED));
}

/* The number of copies does not tell which key protects data. Only the single copy that the caller
 * has just generated is known to protect none. */
static pl_err choose_key(uint64_t *out_holders, struct pl_owned_key *key, const struct found *found,
                         const struct pl_owned_vaults *v)
{
    const size_t own = index_of(found, key);
    size_t candidates = 0;
    for (size_t i = 0; i < found->keys; i++) {
        const bool unused =
            i == own && found->keys > 1 && __builtin_popcountll(found->holders[i]) == 1;
        if (unused || !(found->holders[i] & v->ready))
            continue;
        *out_holders = found->holders[i] & v->ready;
        *key = found->key[i];
        candidates++;
    }
    if (candidates == 0)
        return pl_owned_first_error(&v->offers, UINT64_MAX);
    return pl_hsm_explain(candidates == 1 ? PL_OK : PL_FAIL(GRANT_USED),
                          "the vaults have several keys from this grant, and only the stored "
                          "descriptor tells which one is in use");
}

/* A key loses copies when vaults leave, so it may be down to one if it can be older than the
 * roster. Even a newer one may have lost a copy, since a roster is dated before it takes effect. */
static size_t tolerated_silence(const struct pl_owned_vaults *v, size_t replicas)
{
    const struct pl_data_owner *terms = pl_policy_data_owner(v->grant);
    return replicas > 1 && terms->serial == 1 &&
           terms->accepted_s >= pl_anchor_roster(v->hsm->anchor)->m.date;
}

/* Unlike a request to describe the key, a relay is answered even if the owner has since retired
 * the caller's build. */
pl_err pl_owned_find(uint64_t *out_holders, const struct pl_owned_vaults *v,
                     struct pl_owned_key *key, size_t replicas)
{
    struct pl_round probed PL_CLEANUP(pl_round_free) = {0};
    struct pl_round r PL_CLEANUP(pl_round_free) = {0};
    const struct recipients to = {v->hsm, v->place,
                                  v->ready | pl_round_ended_with(&v->offers, PL_E_GRANT_VAULT)};
    struct found found = {0};
    *out_holders = 0;
    PL_TRY(probe(&probed, to, key->id, pl_policy_data_owner(v->grant)->serial));
    if (pl_round_ended_with(&probed, PL_E_DENIED) == pl_first_vaults(v->places))
        return PL_OK;
    PL_TRY(relay_by_id(&r, &found, to, key->id, pl_policy_text(v->grant)));
    PL_TRY(first_objection(&r));
    const size_t silent =
        v->places - (size_t)__builtin_popcountll(pl_round_ended_with(&r, PL_E_DENIED));
    /* What was found may be left from an interrupted creation, and the key in use be elsewhere. */
    if (silent <= tolerated_silence(v, replicas) ||
        (found.copies > found.keys && silent < replicas))
        return found.keys ? choose_key(out_holders, key, &found, v) : PL_OK;
    return pl_hsm_explain(
        PL_FAIL(REPLICA_FEW),
        "the key may exist in the %zu vault%s that did not answer, so none was created", silent,
        silent == 1 ? "" : "s");
}
