/* Who deals in the reshare of a threshold key, and who may get a share. */
#include "client/custody/threshold_reshare.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct pl_run run;
static struct pl_custody key;
static struct pl_copy member[LISTED], *const d = &member[3];
static struct pl_location where[LISTED];
static struct reshare job;

/* The repair of a team's key for 2 of 4, whose reshare needs three votes. */
static void begin(void)
{
    static const uint8_t ids[LISTED][PL_ID_BYTES] = {{1}, {2}, {3}, {4}};
    static const struct pl_api_key_version version = {.version = 2};
    static struct pl_place place[LISTED];
    client_reset();
    run = (struct pl_run){.anchor = &client.anchor, .place = place, .places = LISTED};
    key = (struct pl_custody){.run = &run,
                              .location = where,
                              .stored.d.type = PL_KEY_ED25519,
                              .plan = {.kind = PL_KIND_THRESHOLD_SIGNING,
                                       .needed = 2,
                                       .of_team = true,
                                       .copy = member,
                                       .n = LISTED}};
    job = (struct reshare){.c = &key,
                           .repairs = true,
                           .view.m = {.k = 2, .n = LISTED, .ids = PL_ARR(ids)},
                           .ceremony.m = {.votes = 3, .latest = 2}};
    for (size_t i = 0; i < LISTED; i++) {
        pl_listed_place(&place[i], &client.listed[i]);
        member[i] = (struct pl_copy){.vault_id = {ids[i][0]},
                                     .role = PL_ROLE_HOLDER,
                                     .state = PL_COPY_ACTIVE,
                                     .eligible = true,
                                     .accepted = true};
        where[i] = (struct pl_location){
            .replica.place = place[i],
            .seen = {PL_OK, .key = {.has_member = true, .versions = {&version, 1}}}};
        job.view.copy[i] = &member[i];
    }
}

static void silence(unsigned vaults)
{
    AT(vaults, job.view.copy[i] = NULL);
    AT(vaults, member[i].state = PL_COPY_UNKNOWN);
}

static pl_err dealers(void)
{
    PL_TRY(check_none_ahead(&job));
    PL_TRY(add_dealers(&job));
    return follow_freeze(&job);
}

static bool d_deals(void) { return CHECK_OK(dealers()) && deals(&job, d); }

TEST(a_reshare_goes_on_without_its_quorum_only_if_the_others_are_given_up)
{
    static const struct pl_api_key_version older = {.version = 1};
    ROW(begin(), silence(C), d_deals() && job.ceremony.m.votes == 3 && !job.ceremony.m.has_absent);
    ROW(begin(), silence(C | D), FAILS(dealers(), RESHARE_QUORUM));
    ROW(begin(), silence(C | D), run.places = 3, FAILS(dealers(), RESHARE_QUORUM));
    ROW(begin(), silence(C | D), run.places = 2,
        dealers() == PL_OK && job.ceremony.m.absent.n == 2);
    ROW(begin(), silence(C | D), job.o.force = true,
        dealers() == PL_OK && job.ceremony.m.votes == 2);
    ROW(begin(), silence(B | C | D), job.o.force = true, FAILS(dealers(), THRESHOLD_FEW));
    ROW(begin(), where[3].seen.key.generation = 1, FAILS(dealers(), RESHARE_QUORUM));
    ROW(begin(), silence(C), d->accepted = false, FAILS(dealers(), TRANSFER_PROFILE));
    ROW(begin(), d->state = PL_COPY_DELETED, !d_deals());
    ROW(begin(), d->unusable = true, !d_deals());
    ROW(begin(), d->accepted = false, !d_deals());
    ROW(begin(), where[3].seen.key.versions.v = &older, !d_deals());
    ROW(begin(), job.distrusted = pl_member(4), !d_deals());
    ROW(begin(), run.places = 3, !d_deals());
}

static void with_frozen_dealer(void)
{
    begin();
    member[2].state = PL_COPY_FROZEN;
    job.view.copy[3] = NULL;
    CHECK_OK(dealers());
}

TEST(a_reshare_undoes_no_freeze_and_gives_no_share_under_another_policy)
{
    ROW(begin(), dealers() == PL_OK && !job.ceremony.m.has_frozen && can_be_member(&job, d));
    ROW(begin(), pl_plan_want_state(&key.plan, PL_HSM_FREEZE), FAILS(dealers(), STATE));
    ROW(with_frozen_dealer(), job.ceremony.m.has_frozen && !can_be_member(&job, d));
    ROW(with_frozen_dealer(), d->state = PL_COPY_ABSENT, can_be_member(&job, d));
    ROW(with_frozen_dealer(), job.o.members = 3, FAILS(choose_members(&job), STATE));
    ROW(with_frozen_dealer(), job.view.m.encrypts = true, job.o.threshold = 3,
        FAILS(choose_members(&job), SUBKEY_RESHARE));
    ROW(begin(), d->state = PL_COPY_ABSENT, d->accepted = false, !can_be_member(&job, d));
    ROW(begin(), d->state = PL_COPY_DELETED, !can_be_member(&job, d));
    ROW(begin(), d->policy[31] = 1, d_deals() && !can_be_member(&job, d));
    ROW(begin(), d->policy[31] = d->policy_due = true, d_deals() && can_be_member(&job, d));
    ROW(begin(), d->policy[31] = d->policy_due = d->unusable = true,
        !d_deals() && !can_be_member(&job, d));
}
