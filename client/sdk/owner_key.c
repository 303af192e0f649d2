/* pl_hsm_owner_key(). One vault generates the key and seals it to the others. The caller gets the
 * descriptor only once all replicas exist, so no data depends on a creation that was interrupted.
 * Every caller tries the vaults in the same order, and each vault takes one key from a grant. */
#include "client/custody/data_owner.h"
#include "client/creation/first_replicas.h"
#include "private/key.h"
#include "private/restore.h"

#include <string.h>

struct creation {
    struct pl_data_grant grant;
    struct pl_owned_vaults vaults;
    struct pl_owned_key key;
    size_t wanted, source;
    uint64_t untried, holders;
};

static void creation_free(struct creation *c)
{
    pl_owned_vaults_free(&c->vaults);
    pl_data_grant_free(&c->grant);
}

static uint64_t take_vaults(struct creation *c, size_t n)
{
    return pl_owned_take_vaults(&c->untried, &c->vaults, &c->key, n);
}

static pl_err ask_vaults(struct creation *c, struct pl_hsm *hsm)
{
    const size_t replicas = pl_policy_lifecycle(c->grant.policy)->replicas;
    pl_owned_vaults_free(&c->vaults);
    PL_TRY(pl_owned_vaults_ask(&c->vaults, hsm, c->grant.policy));
    PL_REQUIRE(c->vaults.places, DEV_LIST);
    c->wanted = replicas < c->vaults.places ? replicas : c->vaults.places;
    c->untried = c->vaults.ready;
    if (pl_count_bits(c->untried) >= c->wanted)
        return PL_OK;
    const pl_err e = pl_owned_first_error(&c->vaults.offers, UINT64_MAX);
    return pl_hsm_explain(e,
                          "the key needs %zu vaults and %zu can take it, so none was created; %s",
                          c->wanted, pl_count_bits(c->untried), pl_hsm_detail());
}

/* A request that is repeated leaves a prepared key, which lapses. An idempotency key would limit
 * how many owners one process can enrol. */
static pl_err generate(struct creation *c)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_replica source = {.place = c->vaults.place[c->source], .grant = c->grant.policy};
    const struct pl_api_create m = {.policy = pl_policy_text(c->grant.policy),
                                    .type = pl_key_type_word(c->grant.terms->type)};
    uint8_t policy_sha256[PL_SHA256_BYTES];
    PL_TRY(pl_api_write_create(&body, &m));
    struct pl_exchange x = {.replica = &source,
                            .replicas = 1,
                            .method = "POST",
                            .path = "/v1/keys",
                            .repeatable = true,
                            .no_redial = true,
                            .body = pl_wr_span(&body)};
    PL_TRY(pl_hsm_exchange(c->vaults.hsm, &x, &answer));
    PL_TRY(pl_key_statement_peek(c->grant.crypto, c->key.handle, policy_sha256,
                                 pl_json_member(pl_result_span(answer), "statement")));
    source = pl_owned_replica(&c->key, &source.place);
    source.grant = c->grant.policy;
    return pl_activate_source(&(struct pl_hsm_key){.hsm = c->vaults.hsm, .replica = &source}, 0,
                              (struct pl_meanwhile){0});
}

static bool exists_already(pl_err e) { return pl_err_code(e) == PL_E_GRANT_USED; }

static pl_err add_replicas(struct creation *c)
{
    pl_err e = PL_OK;
    while (pl_count_bits(c->holders) < c->wanted && c->untried && !exists_already(e))
        e = pl_owned_copy(&c->holders, &c->vaults, &c->key, c->source,
                          take_vaults(c, c->wanted - pl_count_bits(c->holders)));
    if (pl_count_bits(c->holders) >= c->wanted)
        return PL_OK;
    return pl_hsm_explain(e == PL_OK ? PL_FAIL(REPLICA_FEW) : e,
                          "the key has only %zu of %zu replicas; %s", pl_count_bits(c->holders),
                          c->wanted, pl_hsm_detail());
}

static pl_err make_key(struct creation *c)
{
    pl_err e;
    do {
        c->holders = take_vaults(c, 1);
        c->source = (size_t)__builtin_ctzll(c->holders);
        e = generate(c);
    } while (e != PL_OK && !exists_already(e) && pl_count_bits(c->untried) >= c->wanted);
    return e == PL_OK ? add_replicas(c) : e;
}

static pl_err complete_found(struct creation *c)
{
    c->source = (size_t)__builtin_ctzll(c->holders);
    c->untried = c->vaults.ready & ~c->holders;
    return add_replicas(c);
}

static pl_err find_or_make(struct creation *c)
{
    PL_TRY(pl_owned_find(&c->holders, &c->vaults, &c->key, c->wanted));
    if (c->holders)
        return complete_found(c);
    if (pl_hsm_awaits_restore(c->vaults.hsm))
        return pl_hsm_explain(PL_FAIL(RESTORE_AWAITED), "a backup may have this owner's key");
    const pl_err e = make_key(c);
    if (!exists_already(e))
        return e;
    /* Another machine was faster. */
    PL_TRY(pl_owned_find(&c->holders, &c->vaults, &c->key, c->wanted));
    return c->holders ? complete_found(c) : e;
}

static pl_err write_descriptor(struct pl_wr *out, const struct creation *c)
{
    struct pl_span holder[PL_REPLICAS_MAX];
    struct pl_api_owned_descriptor m = {.vaults.v = holder};
    for (size_t i = 0; i < c->vaults.places && m.vaults.n < PL_REPLICAS_MAX; i++)
        if (c->holders >> i & 1)
            holder[m.vaults.n++] = PL_ARR(c->vaults.place[i].vault_id);
    memcpy(m.handle, c->key.handle, sizeof(m.handle));
    memcpy(m.key_id, c->key.id, sizeof(m.key_id));
    return pl_api_write_owned_descriptor(out, &m);
}

static pl_err create(struct pl_wr *out_descriptor, struct pl_hsm *hsm, struct pl_span grant)
{
    struct creation c PL_CLEANUP(creation_free) = {0};
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    pl_hsm_refresh(hsm);
    PL_TRY(pl_data_grant_read(&c.grant, grant));
    PL_TRY(pl_data_grant_check_team(&c.grant, hsm));
    memcpy(c.key.id, c.grant.terms->key_id, sizeof(c.key.id));
    if (ask_vaults(&c, hsm) != PL_OK) { /* the roster may just have changed */
        pl_hsm_refresh_urgently(hsm);
        PL_TRY(ask_vaults(&c, hsm));
    }
    PL_TRY(find_or_make(&c));
    pl_hsm_enter();
    return write_descriptor(out_descriptor, &c);
}

pl_err pl_hsm_owner_key(struct pl_hsm_key **out, struct pl_hsm *hsm, struct pl_bytes grant,
                        struct pl_bytes descriptor)
{
    struct pl_wr created PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    pl_hsm_enter();
    PL_REQUIRE(out, CALL_ARGUMENT);
    *out = NULL;
    PL_REQUIRE(hsm && grant.p && grant.n && (descriptor.p || !descriptor.n), CALL_ARGUMENT);
    if (!descriptor.n)
        PL_TRY(create(&created, hsm, pl_span_of(grant)));
    PL_TRY(pl_hsm_key_new(out, hsm, descriptor.n ? pl_span_of(descriptor) : pl_wr_span(&created),
                          NULL, pl_span_of(grant)));
    (*out)->why_whole = "a data owner's key has no threshold form";
    return PL_OK;
}
