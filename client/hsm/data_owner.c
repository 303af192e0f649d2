#include "client/hsm/data_owner.h"
#include "client/vault_list/team.h"
#include "policy/team/builds.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Grants ---------------------------------------------------------------------------------- */

bool pl_is_data_owners(struct pl_bytes document)
{
    return pl_json_member(pl_without_bom(pl_span_of(document)), "data_owner").n > 0;
}

void pl_data_grant_free(struct pl_data_grant *g)
{
    pl_policy_free(g->policy);
    pl_crypto_free(g->crypto);
}

pl_err pl_data_grant_parse(struct pl_data_grant *out, struct pl_span text, const char *what)
{
    struct pl_refusal why = {0};
    PL_TRY(pl_crypto_new(&out->crypto));
    pl_err e = pl_policy_load(&out->policy, out->crypto, pl_without_bom(text), &why);
    if (e == PL_OK)
        e = pl_policy_check_references(out->policy, &why);
    PL_TRY(
        pl_hsm_explain(e, "%s%s%s: %s", what, *why.pointer ? " at " : "", why.pointer, why.text));
    out->terms = pl_policy_data_owner(out->policy);
    if (!out->terms)
        return pl_hsm_explain(PL_FAIL(JSON_MISSING),
                              "%s has no `data_owner`; start with `pleiad policy new --data-owner`",
                              what);
    return PL_OK;
}

pl_err pl_data_grant_read(struct pl_data_grant *out, struct pl_span text)
{
    PL_TRY(pl_data_grant_parse(out, text, "the grant"));
    PL_ASSERT(out->terms);
    return pl_hsm_explain(pl_data_owner_verify(out->crypto, out->policy),
                          "the grant lacks its owner's signature, or was changed afterwards");
}

pl_err pl_data_grant_check_team(const struct pl_data_grant *g, const struct pl_hsm *hsm)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    if (roster && memcmp(roster->team, g->terms->team, sizeof(roster->team)) == 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(GRANT_OTHER), "it is for the vaults of another team");
}

/* ---- Descriptors ----------------------------------------------------------------------------- */

pl_err pl_owned_descriptor_read(struct pl_owned_key *out, uint64_t *out_first,
                                const struct pl_data_grant *g, struct pl_span text,
                                const struct pl_place *place, size_t places)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_owned_descriptor m;
    if (pl_parse(&memory, PL_API_owned_descriptor, &m, pl_without_bom(text)) != PL_OK)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_FORM), "expected that of a data owner's key");
    PL_REQUIRE(memcmp(m.key_id, g->terms->key_id, sizeof(m.key_id)) == 0, GRANT_OTHER);
    memcpy(out->handle, m.handle, sizeof(out->handle));
    memcpy(out->id, m.key_id, sizeof(out->id));
    for (size_t i = 0; i < places; i++)
        *out_first |= (uint64_t)pl_spans_have(m.vaults, PL_ARR(place[i].vault_id)) << i;
    return PL_OK;
}

struct pl_replica pl_owned_replica(const struct pl_owned_key *key, const struct pl_place *place)
{
    struct pl_replica replica = {.place = *place};
    struct pl_api_listed_vault named = {0};
    memcpy(named.owner, key->id, sizeof(named.owner));
    pl_key_prefix(replica.prefix, key->handle, &named);
    return replica;
}

/* A repair may have put a copy into any listed vault, so those count as successors. */
pl_err pl_owned_key_load(struct pl_hsm_key *key, struct pl_span grant, const char *name)
{
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    const size_t places = key->hsm->places;
    const struct pl_place *place = key->hsm->place;
    struct pl_owned_key owned = {0};
    uint64_t first = 0;
    PL_TRY(pl_data_grant_read(&g, grant));
    PL_TRY(pl_data_grant_check_team(&g, key->hsm));
    PL_REQUIRE(!name || strcmp(name, g.terms->name) == 0, GRANT_OTHER);
    PL_TRY(
        pl_owned_descriptor_read(&owned, &first, &g, pl_wr_span(&key->descriptor), place, places));
    PL_REQUIRE(places, DEV_LIST);
    key->replica = calloc(places, sizeof(*key->replica));
    PL_REQUIRE(key->replica, NO_MEMORY);
    for (; key->replicas < places; key->replicas++) {
        const size_t i = (key->replicas + owned.handle[0]) % places;
        struct pl_replica *replica = &key->replica[key->replicas];
        *replica = pl_owned_replica(&owned, &place[i]);
        replica->successor = !(first >> i & 1);
        replica->grant = g.policy;
    }
    (void)snprintf(key->name, sizeof(key->name), "%s", g.terms->name);
    key->type = g.terms->type;
    memcpy(key->handle, owned.handle, sizeof(key->handle));
    memcpy(key->commitment, owned.id, sizeof(key->commitment));
    key->grant = g.policy;
    g.policy = NULL;
    return PL_OK;
}
