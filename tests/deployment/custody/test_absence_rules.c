/* What a command may conclude although some vaults do not answer. */
#include "client/custody/data_owner.h"
#include "client/custody/missed.h"
#include "client/holds/holds.h"
#include "tests/client/rows.h"

#include <string.h>

/* ---- Holds ----------------------------------------------------------------------------------- */

static struct pl_missed missed;
static struct pl_custody key;
static struct pl_copy copy[LISTED];
static struct pl_report sent;
static size_t frozen_handles, other_handles, holds;
static pl_err issued;

MOCK(pl_err, pl_hold_issue, (struct pl_warning * out, struct pl_hsm *hsm, struct pl_api_hold m))
{
    (void)hsm;
    *out = (struct pl_warning){0};
    *(m.subject == PL_API_HOLD_FROZEN ? &frozen_handles : &other_handles) += m.keys.n / PL_HOLD_TAG;
    holds++;
    return issued;
}

/* A narrower policy for a split secret, whose share in D is from before a reshare. */
static void restricting(unsigned silent, unsigned refusing)
{
    static struct pl_run run = {.missed = &missed};
    static struct pl_location location[LISTED];
    client_reset();
    pl_missed_free(&missed);
    missed = (struct pl_missed){.result.subject = PL_API_HOLD_POLICY, .team = MISSED_HOLDABLE};
    key =
        (struct pl_custody){.run = &run, .location = location, .plan = {.copy = copy, .n = LISTED}};
    for (size_t i = 0; i < LISTED; i++) {
        copy[i] = (struct pl_copy){.handle = {(uint8_t)i},
                                   .vault_id = {(uint8_t)i},
                                   .role = i < 3 ? PL_ROLE_HOLDER : PL_ROLE_FORMER};
        location[i].seen.error = PL_FAIL(DENIED);
    }
    sent = (struct pl_report){.vaults = 3};
    AT(A | B | C, sent.vault[i].vault_id[0] = (uint8_t)i);
    AT(silent, sent.vault[i].why = PL_FAIL(NET_CONNECT));
    AT(refusing, sent.vault[i].why = PL_FAIL(DENIED));
    frozen_handles = other_handles = holds = 0;
    issued = PL_OK;
}

static pl_err conclude(pl_err e)
{
    return pl_missed_conclude(&(struct pl_warning){0}, &missed, &client.hsm, e);
}

static bool succeeds(void)
{
    const pl_err e = pl_custody_excuse_rows(&key, &sent) ? PL_OK : PL_FAIL(KEYS_SOME);
    return conclude(e) == PL_OK;
}

static bool excuses(enum pl_copy_state state)
{
    copy->state = state;
    return pl_custody_excuse(&key, copy, false);
}

TEST(a_restriction_may_miss_a_vault_only_if_a_hold_names_every_copy)
{
    ROW(restricting(B | C, 0), succeeds() && other_handles == 3 && frozen_handles == 1);
    ROW(restricting(C, 0), missed.result.subject = PL_API_HOLD_DELETED,
        succeeds() && other_handles == 4);
    ROW(restricting(C, 0), issued = PL_FAIL(RECORD_FEW), !succeeds());
    ROW(restricting(C, 0), missed.team = MISSED_UNHOLDABLE, !succeeds());
    ROW(restricting(C, 0), key.stored.d.text = PL_LIT("{\"typ\":\"pleiad-unlinkable-1\"}"),
        succeeds() && frozen_handles + other_handles == 1);
    ROW(restricting(B | C, 0), key.stored.d.text = PL_LIT("{\"typ\":\"pleiad-unlinkable-1\"}"),
        !succeeds() && !holds);
    ROW(restricting(A | B | C, 0), !succeeds() && !holds);
    ROW(restricting(B, C), !succeeds() && !holds);
    ROW(restricting(0, C), !succeeds() && holds);
    ROW(restricting(0, 0),
        excuses(PL_COPY_UNKNOWN) && !excuses(PL_COPY_HIDDEN) && !excuses(PL_COPY_ACTIVE));
}

TEST(a_command_for_many_keys_holds_each_to_its_own_result)
{
    const struct pl_api_hold results[] = {{.subject = PL_API_HOLD_POLICY},
                                          {.subject = PL_API_HOLD_POLICY, .policy[31] = 1},
                                          {.subject = PL_API_HOLD_MIN_VERSION, .min_version = 2},
                                          {.subject = PL_API_HOLD_MIN_VERSION, .min_version = 3}};
    const size_t n = sizeof(results) / sizeof(*results), keys = n * (PL_HOLD_KEYS + 1);
    restricting(0, 0);
    key.plan.n = 1;
    pl_missed_collect(&client.hsm);
    for (size_t i = 0; i < keys; i++) {
        pl_missed_free(&missed);
        missed = (struct pl_missed){.result = results[i % n], .team = MISSED_HOLDABLE};
        memcpy(copy->handle, &i, sizeof(i));
        CHECK(excuses(PL_COPY_UNKNOWN) && conclude(PL_OK) == PL_OK);
    }
    CHECK_OK(pl_missed_flush(&client.hsm));
    CHECK(other_handles == keys && holds == 2 * n);
}

/* ---- Data owners' keys ----------------------------------------------------------------------- */

static struct pl_data_owner terms;
static struct pl_owned_vaults vaults;

MOCK(const struct pl_data_owner *, pl_policy_data_owner, (const struct pl_policy *policy))
{
    (void)policy;
    return &terms;
}

/* These vaults deny having a key from a first grant that is as old as the roster. */
static void denied_by(unsigned answering)
{
    static const struct pl_place place[LISTED];
    client_reset();
    terms = (struct pl_data_owner){.serial = 1, .accepted_s = client.roster.m.date};
    vaults = (struct pl_owned_vaults){
        .hsm = &client.hsm, .place = place, .places = LISTED, .ready = A | B | C | D};
    AT(answering, client.answer[i].error = PL_FAIL(DENIED));
}

static pl_err find(size_t replicas)
{
    uint64_t holders;
    return pl_owned_find(&holders, &vaults, &(struct pl_owned_key){0}, replicas);
}

static pl_err undeleted(void)
{
    return pl_owned_check_undeleted(&vaults, vaults.ready, &(struct pl_owned_key){0}, 1);
}

TEST(a_grant_gets_no_second_key_and_a_destroyed_key_no_copy)
{
    ROW(denied_by(A | B | C | D), find(1) == PL_OK && undeleted() == PL_OK);
    ROW(denied_by(A | B | C), find(2) == PL_OK && FAILS(undeleted(), NET_CONNECT));
    ROW(denied_by(A | B | C), FAILS(find(1), REPLICA_FEW));
    ROW(denied_by(A | B | C), terms.serial = 2, FAILS(find(3), REPLICA_FEW));
    ROW(denied_by(A | B | C), terms.accepted_s--, FAILS(find(3), REPLICA_FEW));
    ROW(denied_by(A | B), FAILS(find(3), REPLICA_FEW));
    ROW(denied_by(A | B | C), client.answer[3].error = PL_FAIL(GRANT_OUTDATED),
        FAILS(find(3), GRANT_OUTDATED) && FAILS(undeleted(), GRANT_OUTDATED));
}
