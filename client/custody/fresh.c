#include "client/custody/fresh.h"
#include "policy/team/annex.h"
#include "vault/version_seed.h"

void pl_fresh_observe(struct pl_fresh *fresh, const struct pl_api_key *key)
{
    for (size_t i = 0; i < key->versions.n; i++) {
        const struct pl_api_key_version *v = &key->versions.v[i];
        pl_fresh_set(fresh, (uint32_t)v->version, v->has_seed && pl_seed_is_fresh(v->seed));
    }
}

/* ---- When a rotation is fresh ---------------------------------------------------------------- */

static bool is_supported(const struct pl_custody *c)
{
    return !c->plan.of_team || pl_roster_is_upgraded(pl_anchor_roster(c->run->anchor));
}

static bool has_replicas(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->derives)
            return true;
    return c->plan.kind == PL_KIND_REPLICAS && c->stored.d.m.vaults.n > 1;
}

static uint32_t newest_held(const struct pl_plan *p)
{
    uint32_t newest = 0;
    PL_EACH_COPY(copy, p)
        if (pl_copy_stays(copy) && copy->version > newest)
            newest = copy->version;
    return newest;
}

/* Whether the descriptor names a holder that leaves, and the wanted state does not know that yet.
 */
static bool is_new_departure(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_location *location = pl_location_of(c, copy);
    const bool was_holder =
        copy->role == PL_ROLE_HOLDER ||
        (copy->role == PL_ROLE_FORMER && !pl_span_zero(PL_ARR(location->entry)));
    return was_holder && !pl_copy_stays(copy) && !location->departure_noted;
}

static bool has_new_departure(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (is_new_departure(c, copy))
            return true;
    return false;
}

void pl_fresh_note_departure(struct pl_custody *c)
{
    if (!is_supported(c) || !has_replicas(c) || !has_new_departure(c))
        return;
    /* A fresh version that this command is about to add never reaches the vault that leaves. */
    uint32_t newest = c->plan.generator ? c->plan.generator->version : c->plan.version;
    PL_EACH_COPY(copy, &c->plan) {
        newest = copy->version > newest ? copy->version : newest;
        pl_location_of(c, copy)->departure_noted |= is_new_departure(c, copy);
    }
    c->plan.fresh.exposed = newest ? newest : 1;
}

/* The wanted state of a key that has never had a fresh version may lack `exposed`, because its team
 * was not upgraded yet. Its former copies then show that a holder has left. */
bool pl_fresh_is_due(const struct pl_custody *c)
{
    const struct pl_fresh *fresh = &c->plan.fresh;
    return is_supported(c) && has_replicas(c) &&
           (pl_fresh_is_exposed(fresh) || has_new_departure(c) ||
            (c->wanted.m.formers.n && !pl_fresh_after(fresh, 0)));
}

pl_err pl_fresh_forget_lost(struct pl_custody *c)
{
    struct pl_plan *p = &c->plan;
    const uint32_t lost = pl_fresh_after(&p->fresh, newest_held(p));
    if (!lost)
        return PL_OK;
    PL_EACH_COPY(copy, p)
        if (pl_copy_stays(copy) && !copy->version && copy->state != PL_COPY_ABSENT)
            return pl_hsm_explain(PL_FAIL(REPLICA_LAGS),
                                  "no version was added, since vault %s does not answer and may be "
                                  "the only one with version %u; start that vault, or replace it",
                                  pl_short_id_of(copy->vault_id).text, (unsigned)lost);
    PL_EACH_COPY(copy, p)
        if (pl_copy_is_live(copy) && copy->version >= lost &&
            (copy->leaving || copy->role == PL_ROLE_INCOMING))
            return pl_hsm_explain(PL_FAIL(REPLICA_LAGS),
                                  "no version was added, since only vault %s has version %u, and "
                                  "its transfer is unfinished; run `pleiad repair`",
                                  pl_short_id_of(copy->vault_id).text, (unsigned)lost);
    for (uint32_t version = lost; version; version = pl_fresh_after(&p->fresh, version))
        pl_fresh_set(&p->fresh, version, false);
    p->fresh.exposed = p->version = lost - 1;
    PL_EACH_COPY(copy, p)
        copy->versions_due &= copy->version != p->version || copy->min_version < p->min_version;
    return PL_OK;
}

/* ---- Generating ------------------------------------------------------------------------------ */

static bool takes_part(const struct pl_copy *copy)
{
    return pl_copy_stays(copy) && copy->state == PL_COPY_ACTIVE && copy->version;
}

static pl_err require_enough(const struct pl_plan *p, bool may_lag)
{
    const struct pl_copy *absent = NULL;
    unsigned present = 0;
    PL_EACH_COPY(copy, p) {
        present += takes_part(copy);
        if (pl_copy_stays(copy) && !takes_part(copy))
            absent = copy;
    }
    /* If no replica takes part, the rotation reports the state of the key. */
    if (!absent || !present || (may_lag && 2 * present > pl_plan_staying(p)))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(REPLICA_LAGS),
                          "no version was added, since a fresh one needs the replica in vault %s; "
                          "start that vault, or run `pleiad repair` if it has been replaced",
                          pl_short_id_of(absent->vault_id).text);
}

static pl_err try_parcel(const struct pl_custody *c, const struct pl_copy *source,
                         const struct pl_copy *target)
{
    struct pl_version_parcel unused PL_CLEANUP(pl_version_parcel_free) = {};
    return pl_transfer_version(&unused, c, source, target, source->version);
}

/* A version that stayed in one vault would be lost with it, so each parcel is tried beforehand with
 * the present version. A sole owner's vaults may run different releases, which the way back shows.
 */
static pl_err try_generator(const struct pl_custody *c, const struct pl_copy *generator)
{
    PL_EACH_COPY(copy, &c->plan) {
        if (copy == generator || !takes_part(copy))
            continue;
        PL_TRY(try_parcel(c, generator, copy));
        if (!c->plan.of_team)
            PL_TRY(try_parcel(c, copy, generator));
    }
    return PL_OK;
}

pl_err pl_fresh_prepare(struct pl_custody *c, uint32_t version, bool may_lag)
{
    pl_err e = PL_OK;
    if (!is_supported(c))
        return pl_hsm_explain(PL_FAIL(TEAM_UPGRADE), "replicas cannot have a fresh version yet");
    PL_TRY(require_enough(&c->plan, may_lag));
    PL_EACH_COPY(copy, &c->plan) {
        if (c->plan.generator || !takes_part(copy) || copy->version + 1 != version)
            continue;
        e = try_generator(c, copy);
        if (e == PL_OK)
            c->plan.generator = copy;
    }
    PL_TRY(e);
    pl_fresh_set(&c->plan.fresh, version, true);
    return PL_OK;
}

/* ---- Passing on ------------------------------------------------------------------------------ */

void pl_version_parcel_free(struct pl_version_parcel *p)
{
    pl_hsm_result_free(p->sealed);
    pl_hsm_result_free(p->offer);
    pl_parsed_free(&p->memory);
    *p = (struct pl_version_parcel){};
}

static pl_err fetch_parcel(struct pl_api_rotate *m, struct pl_version_parcel *p,
                           const struct pl_custody *c, const struct pl_copy *source,
                           const struct pl_copy *target)
{
    struct pl_api_transferred sealed;
    pl_version_parcel_free(p);
    PL_TRY(pl_transfer_version(p, c, source, target, target->version + 1));
    PL_TRY(pl_parse(&p->memory, PL_API_transferred, &sealed, pl_result_span(p->sealed)));
    m->has_offer = m->has_parcel = m->has_vault_id = true;
    m->offer = pl_result_span(p->offer);
    m->parcel = sealed.parcel;
    memcpy(m->vault_id, source->vault_id, sizeof(m->vault_id));
    return PL_OK;
}

pl_err pl_fresh_complete_request(struct pl_api_rotate *m, struct pl_version_parcel *p,
                                 const struct pl_custody *c, const struct pl_copy *copy)
{
    const bool passes_on = m->has_shown && !pl_plan_has_members(&c->plan) && is_supported(c);
    if (!m->has_version || !(passes_on || pl_fresh_has(&c->plan.fresh, (uint32_t)m->version)))
        return PL_OK;
    if (copy == c->plan.generator) {
        m->has_fresh = m->fresh = true;
        return PL_OK;
    }
    pl_err e = PL_FAIL(REPLICA_LAGS);
    PL_EACH_COPY(source, &c->plan)
        if (e != PL_OK && pl_copy_stays(source) && source->version >= m->version)
            e = fetch_parcel(m, p, c, source, copy);
    return e;
}
