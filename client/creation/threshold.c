/* A new threshold key. Its members keep it prepared until the descriptor is written, so an
 * interrupted ceremony leaves nothing that lasts. */
#include "client/change.h"
#include "client/custody/threshold.h"
#include "client/hsm/verdict.h"
#include "client/creation/create.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"
#include "policy/transfer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct creation {
    struct pl_run run;
    struct pl_crypto *crypto;
    struct pl_place candidate[PL_VAULTS_MAX];
    struct pl_placement placement[PL_MEMBERS_MAX];
    struct pl_span vacancy[PL_VAULTS_MAX];
    size_t vacancies;
    struct pl_policy *policy;
    struct pl_ceremony ceremony;
    struct pl_sync *record;        /* NULL unless this creation pulls it */
    struct pl_party_offers offers; /* of run.place */
};

static void forget_attempt(struct creation *c)
{
    pl_ceremony_free(&c->ceremony);
    for (size_t i = 0; i < PL_MEMBERS_MAX; i++)
        pl_placement_free(&c->placement[i]);
    memset(c->placement, 0, sizeof(c->placement));
    pl_policy_free(c->policy);
    c->policy = NULL;
}

static void creation_free(struct creation **p)
{
    struct creation *c = *p;
    if (!c)
        return;
    forget_attempt(c);
    pl_party_offers_free(&c->offers);
    pl_crypto_free(c->crypto);
    pl_run_end(&c->run);
    free(c);
}

/* Unless the caller has named the number of members, vaults that cannot take part become vacancies.
 */
static pl_err choose(struct pl_choice *out, struct creation *c, const struct pl_hsm_key_spec *spec)
{
    size_t n, unable = 0;
    const size_t members = pl_threshold_members(c->run.hsm, spec);
    const struct pl_choice_rule rule = {
        .n = members, .vendors = spec->vendors, .k = spec->threshold, .balances = true};
    PL_TRY(pl_hsm_candidates(c->candidate, &n, c->run.hsm, spec));
    PL_TRY(pl_run_probe(&c->run));
    pl_selection_begin(out, &c->run, rule);
    for (size_t i = 0; i < n; i++) {
        const size_t place = pl_run_find(&c->run, c->candidate[i].vault_id);
        if (place < c->run.places && !c->run.vault[place].refusal) {
            out->candidate[place].usable = true;
            out->candidate[place].rank = i;
        } else {
            c->vacancy[unable++] = PL_ARR(c->candidate[i].vault_id);
        }
    }
    size_t most = spec->members
                      ? 0
                      : pl_threshold_vacancies_max((unsigned)spec->threshold, (unsigned)members);
    most = most < unable ? most : unable;
    PL_TRY(pl_selection_fill(out, members - most));
    pl_hsm_enter();
    c->vacancies = members - out->n;
    return pl_selection_check_threshold(out, &c->run, c->crypto, spec->threshold);
}

/* The owner whose key differs between the members' policies, if there is one. */
static pl_err describe_policy(struct creation *c)
{
    struct pl_ceremony *ceremony = &c->ceremony;
    const struct pl_span first = pl_wr_span(&c->placement[0].policy);
    PL_TRY(pl_policy_load(&c->policy, c->crypto, first, NULL));
    for (size_t i = 0; !c->run.anchor->team && i < ceremony->parties; i++) {
        struct pl_owner_cert cert;
        PL_TRY(pl_owner_cert_verify(c->crypto, &cert, pl_wr_span(&c->placement[i].certificate)));
        memcpy(ceremony->party[i].owner, cert.owner_sha256, sizeof(cert.owner_sha256));
    }
    ceremony->m.owner_name =
        c->run.anchor->team ? NULL : pl_owner_name(c->policy, ceremony->party[0].owner);
    ceremony->m.has_owner_name = ceremony->m.owner_name != NULL;
    ceremony->m.has_policy = true;
    return pl_policy_shared_sha256(c->crypto, ceremony->m.policy, c->policy,
                                   ceremony->m.owner_name);
}

static void prepare_write(void *record) { pl_sync_prepare_write(record); }

static pl_err generate(struct creation *c, const struct pl_hsm_key_spec *spec,
                       struct pl_span imported)
{
    struct pl_ceremony *ceremony = &c->ceremony;
    struct pl_choice choice;
    PL_TRY(choose(&choice, c, spec));
    *ceremony = (struct pl_ceremony){
        .hsm = c->run.hsm,
        .crypto = c->crypto,
        .m = {.kind = imported.n ? PL_API_CEREMONY_IMPORT : PL_API_CEREMONY_GENERATE,
              .min_version = 1,
              .threshold = spec->threshold,
              .type = spec->type,
              .has_vacancies = c->vacancies > 0,
              .vacancies = {c->vacancy, c->vacancies},
              .has_vendors = spec->vendors > 1,
              .vendors = spec->vendors},
        .parties = choice.n,
        .imported = imported,
        .offers = &c->offers,
        .while_opening = {prepare_write, c->record}};
    for (unsigned i = 0; i < choice.n; i++) {
        struct pl_placement *p = &c->placement[i];
        PL_TRY(pl_hsm_place(p, c->run.hsm, spec, &c->run.place[choice.chosen[i]]));
        ceremony->party[i] = (struct pl_party){.place = p->place,
                                               .member = i + 1,
                                               .dealer = imported.n ? 0 : i + 1,
                                               .policy = pl_wr_span(&p->policy),
                                               .grant = pl_wr_span(&p->grant)};
    }
    memcpy(ceremony->m.commitment, c->placement[0].commitment, sizeof(ceremony->m.commitment));
    ceremony->kv = pl_kv_is_key_name(spec->name);
    PL_TRY(describe_policy(c));
    return pl_ceremony_run(ceremony);
}

/* Whether other terms may succeed after this failure. Each vault is given up at most once. */
static bool learn_from(struct creation *c, pl_err e)
{
    const struct pl_ceremony *failed = &c->ceremony;
    if (!failed->relay || failed->culprit >= failed->parties || failed->accused)
        return false;
    /* A vault denies a key that it no longer has, as after its clock has jumped ahead. */
    const bool has_lost_key = failed->opened && pl_err_code(e) == PL_E_DENIED;
    if (pl_has_declined(pl_standing_of(e)) && !pl_refuses_all_keys(e) && !has_lost_key)
        return false;
    c->run.vault[pl_run_find(&c->run, failed->party[failed->culprit].place.vault_id)].refusal = e;
    return true;
}

/* If too few vaults remain, the failure of the last one says more than their number does. */
static pl_err generate_despite_failures(struct creation *c, const struct pl_hsm_key_spec *spec,
                                        struct pl_span imported)
{
    struct pl_failure last = {0};
    pl_err e = generate(c, spec, imported);
    while (e != PL_OK && learn_from(c, e)) {
        last.error = e;
        snprintf(last.detail, sizeof(last.detail), "%s", pl_hsm_detail());
        forget_attempt(c);
        e = generate(c, spec, imported);
    }
    return last.error && pl_err_code(e) == PL_E_SPLIT_FEW
               ? pl_hsm_explain(last.error, "%s", last.detail)
               : e;
}

/* After a failure, the record does not count as current. */
static void pull(void *record) { (void)!pl_sync_pull(record); }

static void probe(void *run) { (void)!pl_run_probe(run); }

/* The record, and each vault's status and offer, take one round trip together. */
static pl_err ask_beforehand(struct creation *c, const struct pl_hsm_key_spec *spec)
{
    struct pl_run *run = &c->run;
    run->while_probing = (struct pl_meanwhile){pull, c->record};
    run->reuses_status = true;
    c->offers.round = (struct pl_round){
        .reusable = true, .deadline_ms = pl_round_ms(run->hsm, 0), .meanwhile = {probe, run}};
    PL_TRY(pl_party_offers_ask(&c->offers, run->hsm, run->place, run->places));
    PL_REQUIRE(pl_sync_is_current(c->record) && pl_hsm_seems_free(run->hsm, spec), TURN_AGAIN);
    return PL_OK;
}

pl_err pl_threshold_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                           const struct pl_hsm_key_spec *spec, struct pl_span imported,
                           struct pl_sync *unread)
{
    struct creation *c PL_CLEANUP(creation_free) = calloc(1, sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    pl_run_begin(&c->run, hsm);
    PL_TRY(pl_crypto_new(&c->crypto));
    c->record = unread;
    PL_TRY(unread ? ask_beforehand(c, spec) : PL_OK);
    PL_TRY(generate_despite_failures(c, spec, imported));
    return pl_hsm_finish_creation(out, hsm, spec, c->placement,
                                  (struct pl_spans){c->ceremony.statement, c->ceremony.parties},
                                  NULL);
}
