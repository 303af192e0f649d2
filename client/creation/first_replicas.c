/* See first_replicas.h. The record says only that the key is being created, so whoever finishes an
 * interrupted creation adopts the copies that have arrived. */
#include "client/creation/first_replicas.h"
#include "client/shares/choice.h"
#include "policy/change.h"

#include <stdlib.h>
#include <string.h>

static _Atomic unsigned creations; /* of this process, that have asked for offers */

void pl_first_replicas_free(struct pl_first_replicas *f)
{
    creations -= f->is_counted;
    pl_round_free(&f->offers);
    pl_parcels_free(&f->parcels);
    free(f->self);
    pl_run_end(&f->run);
}

bool pl_first_replicas_apply(const struct pl_hsm *hsm, size_t copies)
{
    return copies > 1 && !hsm->borrowed;
}

/* ---- Offers ---------------------------------------------------------------------------------- */

static void probe(void *arg) { (void)!pl_run_probe(&((struct pl_first_replicas *)arg)->run); }

pl_err pl_first_replicas_ask(struct pl_first_replicas *f, struct pl_hsm *hsm,
                             const struct pl_place *source, struct pl_meanwhile meanwhile)
{
    creations += !f->is_counted;
    f->is_counted = true;
    pl_run_begin(&f->run, hsm);
    f->run.while_probing = meanwhile;
    f->run.reuses_status = true;
    f->offers = (struct pl_round){.path = "/v1/import-key?hybrid",
                                  .reusable = true,
                                  .as = PL_AS_OWNER,
                                  .deadline_ms = pl_round_ms(hsm, 0),
                                  .meanwhile = {probe, f}};
    for (size_t i = 0; i < f->run.places; i++)
        if (i != pl_run_find(&f->run, source->vault_id))
            f->offers.vaults |= UINT64_C(1) << i;
    PL_TRY(pl_round_get(&f->offers, hsm, f->run.place, f->run.places));
    PL_REQUIRE(f->run.vault, NO_MEMORY);
    return PL_OK;
}

/* ---- Parcels --------------------------------------------------------------------------------- */

/* A source counts each target as a holder, and only the quorum can take that back. So these are the
 * vaults that the loop would choose, in its order. */
static uint64_t choose_targets(const struct pl_first_replicas *f, size_t wanted)
{
    uint64_t usable = 0;
    for (size_t i = 0; i < f->run.places; i++)
        usable |= (uint64_t)(f->offers.answer[i] && !f->run.vault[i].refusal) << i;
    return pl_choose_replicas(usable, f->run.places, f->key->handle[0], wanted);
}

/* A vault seals a prepared key only if the targets will ask it to confirm the parcels. */
static bool seals_prepared(const struct pl_first_replicas *f)
{
    const size_t source = pl_run_find(&f->run, f->key->replica->place.vault_id);
    return pl_anchor_roster(f->run.anchor) && source < f->run.places &&
           f->run.vault[source].witnessed;
}

pl_err pl_first_replicas_seal(struct pl_first_replicas *f, struct pl_hsm_key *key,
                              struct pl_span policy, size_t copies, struct pl_meanwhile meanwhile)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    f->key = key;
    PL_TRY(pl_crypto_new(&crypto));
    PL_TRY(pl_policy_common(crypto, f->policy, policy));
    f->targets = choose_targets(f, copies - 1) & pl_round_ended_with(&f->offers, PL_E_OK);
    f->parcels = (struct pl_parcels){.hsm = f->run.hsm,
                                     .place = f->run.place,
                                     .offers = &f->offers,
                                     .source = *key->replica,
                                     .holders = f->targets,
                                     .sealed = {.as = PL_AS_OWNER,
                                                .deadline_ms = pl_round_ms(f->run.hsm, 0),
                                                .meanwhile = meanwhile},
                                     .delivered = {.as = PL_AS_OWNER}};
    return pl_parcels_seal(&f->parcels, seals_prepared(f) ? f->targets : 0);
}

pl_err pl_first_replicas_check_source(const struct pl_first_replicas *f)
{
    pl_err e = PL_OK;
    for (size_t i = 0; i < f->run.places; i++) {
        const struct pl_hsm_result *r = f->parcels.sealed.answer[i];
        if (r && !pl_err_is_outage(r->error))
            return PL_OK;
        e = r ? pl_result_check(r) : e;
    }
    return e;
}

/* ---- Copies ---------------------------------------------------------------------------------- */

static unsigned patience_ms(const struct pl_first_replicas *f)
{
    return f->has_alternative ? pl_round_ms(f->run.hsm, 0) : 0;
}

/* An activation may be repeated, and only a vault that can write its log confirms one. A vault
 * denies it once the key has lapsed there, as after its clock has jumped ahead. */
bool pl_first_replicas_lost_source(const struct pl_first_replicas *f)
{
    const pl_err e = pl_activate_source(f->key, patience_ms(f), (struct pl_meanwhile){0});
    return e != PL_OK && (pl_err_is_outage(e) || pl_err_code(e) == PL_E_DENIED);
}

/* The targets for which a round has no answer yet, or a refusal with this code. */
static uint64_t still_due(const struct pl_round *r, uint64_t targets, enum pl_code code)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        if (r->answer[i] && pl_err_code(r->answer[i]->error) != code)
            targets &= ~(UINT64_C(1) << i);
    return targets;
}

/* Delivers the parcels that have not been sent, or that the source did not yet confirm. */
static void deliver(void *parcels)
{
    struct pl_parcels *p = parcels;
    const uint64_t due =
        still_due(&p->delivered, pl_round_ended_with(&p->sealed, PL_E_OK), PL_E_PARCEL);
    if (due)
        (void)!pl_parcels_deliver(p, due);
}

/* A target takes the quorum's parcel without asking the source whether it has activated the key. */
static bool is_quorum(const struct pl_first_replicas *f)
{
    const struct pl_roster_member *self = pl_anchor_member(f->run.anchor, f->run.hsm->app);
    return !self || (self->admin_bit && pl_anchor_roster(f->run.anchor)->m.quorum == 1);
}

/* A source decides only one activation on each connection without a further round of witnesses, and
 * refuses to confirm the parcels of the others until that round has ended. */
static bool delivers_early(const struct pl_first_replicas *f)
{
    return creations == 1 && !is_quorum(f);
}

pl_err pl_first_replicas_deliver(struct pl_first_replicas *f)
{
    struct pl_parcels *p = &f->parcels;
    p->delivered.self = f->self = calloc(f->run.places + 1, sizeof(*f->self));
    PL_REQUIRE(f->self, NO_MEMORY);
    PL_TRY(pl_activate_source(f->key, patience_ms(f),
                              (struct pl_meanwhile){delivers_early(f) ? deliver : NULL, p}));
    p->sealed.meanwhile = (struct pl_meanwhile){0};
    PL_TRY(pl_parcels_seal(p, still_due(&p->sealed, f->targets, PL_E_STATE)));
    deliver(p);
    return PL_OK;
}

/* ---- The descriptor -------------------------------------------------------------------------- */

static bool was_sent(const struct pl_first_replicas *f, size_t *out_i, const struct pl_copy *copy)
{
    *out_i = pl_run_find(&f->run, copy->vault_id);
    return copy->role == PL_ROLE_UNRECORDED && *out_i < f->run.places &&
           f->parcels.delivered.answer[*out_i];
}

/* Puts a target's answer in the place of a survey. Its statement is verified when it is adopted. */
static bool take_copy(struct pl_custody *c, struct pl_copy *copy, struct pl_first_replicas *f,
                      size_t i)
{
    struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    struct pl_api_created m;
    if (f->parcels.delivered.answer[i]->error != PL_OK ||
        pl_parse(&seen->parsed, PL_API_created, &m, pl_round_body(&f->parcels.delivered, i)) !=
            PL_OK ||
        strcmp(m.state, "active") != 0)
        return false;
    seen->key.statement = m.statement;
    seen->signer = f->self[i].use[PL_USE_ATTESTATION];
    copy->state = PL_COPY_ACTIVE;
    return true;
}

static bool take_all_copies(struct pl_custody *c, struct pl_first_replicas *f)
{
    unsigned arrived = 0;
    size_t i;
    PL_EACH_COPY(copy, &c->plan)
        arrived += was_sent(f, &i, copy) && take_copy(c, copy, f, i);
    return pl_plan_staying(&c->plan) + arrived == c->plan.copies;
}

static pl_err adopt_active(struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan) {
        if (copy->role != PL_ROLE_UNRECORDED || copy->state != PL_COPY_ACTIVE)
            continue;
        pl_plan_apply(&c->plan, (struct pl_action){PL_DO_CHOOSE, .at = copy});
        PL_TRY(pl_custody_perform(c, (struct pl_action){PL_DO_ADOPT, .at = copy}));
    }
    return PL_OK;
}

/* The descriptor is written once, with all the copies. */
static pl_err adopt_confirmed(struct pl_custody *c, const struct pl_first_replicas *f)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    c->plan.version = 1;
    memcpy(c->plan.policy, f->policy, sizeof(f->policy));
    c->gathers = true;
    const pl_err e = adopt_active(c);
    c->gathers = false;
    PL_TRY(e);
    pl_wr_bytes(&text, pl_wr_span(&c->stored.text));
    PL_TRY(pl_wr_end(&text));
    if (!c->order.pending || pl_plan_staying(&c->plan) != c->plan.copies)
        return pl_custody_replace(c, pl_wr_span(&text));
    /* The rename to its final name flushes the directory, before the record gets these files. */
    c->wanted.precedes_key = true;
    PL_TRY(pl_custody_hold(c, true));
    return pl_hsm_explain(pl_stored_replace(&c->stored, pl_wr_span(&text), PL_FILE_REPLACE_CACHED),
                          "%s", c->file);
}

static pl_err adopt_surveyed(struct pl_custody *c, const struct pl_first_replicas *f)
{
    struct pl_plan *p = &c->plan;
    size_t i;
    PL_EACH_COPY(copy, p) {
        if (f && was_sent(f, &i, copy) && !pl_copy_is_known(copy)) /* a freeze must seek it */
            copy->role = PL_ROLE_FORMER;
        if (copy->role != PL_ROLE_UNRECORDED || copy->state != PL_COPY_ACTIVE || copy->unproven ||
            pl_plan_find(p, PL_ROLE_INCOMING))
            continue;
        pl_plan_apply(p, (struct pl_action){PL_DO_CHOOSE, .at = copy});
        const struct pl_action a = pl_plan_part(p, PL_PART_TRANSFER);
        PL_TRY(a.kind ? pl_custody_perform(c, a) : PL_OK);
    }
    return PL_OK;
}

pl_err pl_first_replicas_adopt(struct pl_custody *c, struct pl_first_replicas *f)
{
    if (f && take_all_copies(c, f)) {
        pl_sync_defer(c->record, true);
        PL_TRY(adopt_confirmed(c, f));
        if (pl_plan_staying(&c->plan) == c->plan.copies)
            return PL_OK;
        pl_sync_defer(c->record, false);
    }
    PL_TRY(pl_custody_survey(c));
    return c->record ? adopt_surveyed(c, f) : PL_OK;
}
