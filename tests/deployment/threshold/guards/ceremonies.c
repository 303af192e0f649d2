/* Generation, import and reshare of a signing key. */
#include "../ceremony.h"
#include "policy/params.h"
#include "relay.h"
#include "threshold/membership.h"
#include "vault/wait.h"

#include <string.h>

static struct pl_span public_key_at(unsigned v)
{
    struct pl_membership m;
    if (!CHECK_OK(pl_membership_read(&m, membership_at(v))))
        return (struct pl_span){0};
    return pl_span_sub(pl_membership_version(&m, 1).pub, 0, PL_POINT_BYTES);
}

/* A generation, or a reshare of the present key, as far as its dealings. */
static void deal_for(struct relay *r, bool reshares, unsigned k)
{
    if (reshares)
        plan_reshare(r, k, "0123", "0123");
    else
        plan_key(r, "ed25519", k, "0123");
    CHECK_OK(run(r, OPEN, DEAL));
}

/* ---- The threshold -------------------------------------------------------------------------- */

TEST(a_dealer_cannot_change_the_threshold)
{
    start();
    for (int reshares = 0; reshares < 2; reshares++) {
        struct relay r;
        deal_for(&r, reshares, 3);
        for (unsigned k = 2; k <= 4; k += 2) {
            forge_dealing(&r, k, 1, 0);
            CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING);
            CHECK(blames(1, BROKEN));
        }
        forge_dealing(&r, 3, 1, 0);
        CHECK_OK(run(&r, CERTIFY, COMMIT));
        CHECK_ERR(sign_with("01"), THRESHOLD_SIGNERS);
        CHECK_OK(sign_with("012"));
    }
    stop();
}

TEST(the_relay_cannot_change_the_threshold_after_the_first_step)
{
    struct relay r, lowered;
    start();
    plan_key(&r, "ed25519", 3, "0123");
    CHECK_OK(run_all(&r));
    plan_reshare(&r, 3, "0123", "0123");
    CHECK_OK(run(&r, OPEN, OPEN));
    lowered = r;
    lowered.m.threshold = 2;
    CHECK_ERR(step(&lowered, DEAL, 1), CEREMONY_CLOSED);
    CHECK_OK(step(&lowered, OPEN, 3)); /* one member agrees to other terms than the rest */
    CHECK_ERR(step(&lowered, DEAL, 3), CEREMONY_SIGNATURE);
    CHECK_ERR(step(&r, DEAL, 3), CEREMONY_CLOSED);
    CHECK_OK(run_all(&r));
    stop();
}

static void request_by_owner(struct relay *r, unsigned v)
{
    struct pl_act act = world_act(&vault[v], key_path(""), PL_OP_HAND_OVER, 1);
    CHECK_OK(pl_params_of_reshare(vault->c, &act.params, &r->m));
    r->statement =
        (const char *)kept(pl_span_str(world_request(&vault[v], &act, vault->app_spki))).p;
}

TEST(a_reshare_has_the_threshold_and_members_that_were_approved)
{
    struct relay r, other;
    start_with_key("ed25519");
    caller = &app;
    plan_reshare(&r, 3, "0123", "0123");
    CHECK_ERR(step(&r, OPEN, 1), DENIED);
    CHECK_ERR(step(&r, DEAL, 1), CEREMONY_CLOSED);
    plan_rotation(&other, 2, "0123");
    CHECK_ERR(step(&other, OPEN, 1), DENIED);
    plan_reshare(&other, 2, "0-23", "0123"); /* it would only receive, but it has a share to lose */
    CHECK_ERR(step(&other, OPEN, 1), DENIED);

    request_by_owner(&r, 1);
    plan_reshare(&other, 2, "0123", "0123");
    other.statement = r.statement;
    CHECK_ERR(step(&other, OPEN, 1), STATEMENT_PARAMS);
    plan_reshare(&other, 3, "0123", "0124");
    other.statement = r.statement;
    CHECK_ERR(step(&other, OPEN, 1), STATEMENT_PARAMS);
    EACH_VAULT(v, "0123")
    {
        request_by_owner(&r, v);
        CHECK_OK(step(&r, OPEN, v));
    }
    CHECK_OK(run(&r, DEAL, COMMIT));
    stop();
}

TEST(a_ceremony_is_dated_near_the_clock_of_the_vault)
{
    struct relay r;
    start_with_key("ed25519");
    for (int64_t days = -1; days <= 1; days += 2) {
        plan_rotation(&r, 2, "0123");
        r.m.date += days * 24 * 3600;
        CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    }
    plan_rotation(&r, 2, "0123");
    CHECK_OK(run_all(&r));
    stop();
}

TEST(a_rotation_changes_neither_threshold_nor_members)
{
    struct relay r;
    start_with_key("ed25519");
    plan_rotation(&r, 3, "0123");
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_RESHARE);
    plan_rotation(&r, 2, "012");
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_RESHARE);
    plan_rotation(&r, 2, "0124");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_rotation(&r, 2, "0123");
    CHECK_OK(run_all(&r));
    CHECK_OK(sign_with("13"));
    stop();
}

static void open_import(struct relay *r, const struct group *g, unsigned k)
{
    struct pl_wr sharing PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_THRESHOLD_KEY_MAX);
    pl_threshold_key_write(&sharing, &g->key);
    plan_key(r, "ed25519", k, "0123");
    make_import(r, pl_wr_span(&sharing));
    CHECK_OK(run(r, OPEN, OPEN));
    EACH_VAULT(v, "0123")
    deal_imported(r, v, &g->share[v]);
}

TEST(an_import_has_k_valid_commitments_and_shares_that_match)
{
    struct relay r;
    struct group g, outside;
    start();
    for (unsigned k = 2; k <= 4; k += 2) {
        group_deal(&g, k, 4);
        open_import(&r, &g, 3);
        CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING);
    }
    group_deal(&g, 3, 4);
    outside = g;
    add_order_2(outside.key.commitment[1].bytes);
    open_import(&r, &outside, 3);
    CHECK_ERR(step(&r, CERTIFY, 1), GROUP_ELEMENT);
    open_import(&r, &g, 3);
    deal_imported(&r, 1, &g.share[2]);
    CHECK_ERR(step(&r, CERTIFY, 1), THRESHOLD_SHARE);
    deal_imported(&r, 1, &g.share[1]);
    CHECK_OK(run(&r, CERTIFY, COMMIT));
    CHECK_BYTES(stored_secret(1), PL_ARR(g.share[1].secret.bytes)); /* and nothing more */
    CHECK_ERR(advance("1", 2), KEY_THRESHOLD);
    CHECK_OK(sign_with("123"));
    stop();
}

/* ---- Offers and dealings -------------------------------------------------------------------- */

TEST(a_dealing_with_a_point_outside_the_group_is_refused)
{
    const size_t points[] = {0, PL_POINT_BYTES, 2 * PL_POINT_BYTES + PL_SCHNORR_BYTES};
    start();
    for (int reshares = 0; reshares < 2; reshares++) {
        struct relay r;
        deal_for(&r, reshares, 2);
        struct pl_wr dealing PL_CLEANUP(pl_wr_free) = unsigned_copy(&r, DEAL);
        for (size_t i = 0; i < 3; i++) {
            add_order_2(dealing.p + points[i]);
            forge(&r, DEAL, BROKEN, pl_wr_span(&dealing));
            CHECK_ERR(step(&r, CERTIFY, 1), GROUP_ELEMENT);
            CHECK(blames(1, BROKEN));
            add_order_2(dealing.p + points[i]);
        }
        forge(&r, DEAL, BROKEN, pl_wr_span(&dealing));
        CHECK_OK(run(&r, CERTIFY, COMMIT));
    }
    stop();
}

TEST(nobody_deals_to_a_key_outside_the_group_or_to_a_substituted_one)
{
    struct relay r, altered;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "0123", "0123");
    CHECK_OK(run(&r, OPEN, OPEN));
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = unsigned_copy(&r, OPEN);
    altered = r;
    forge(&altered, OPEN, 2, pl_wr_span(&offer));
    CHECK_ERR(step(&altered, DEAL, 1), CEREMONY_SIGNATURE);
    CHECK(blames(1, 2));
    altered = r;
    add_order_2(offer.p + sizeof(uint32_t));
    forge(&altered, OPEN, BROKEN, pl_wr_span(&offer));
    CHECK_ERR(step(&altered, DEAL, 1), GROUP_ELEMENT);
    CHECK_OK(run_all(&r));
    stop();
}

TEST(a_dealer_deals_its_own_weighted_share_and_nobody_elses)
{
    struct relay r, altered;
    start_with_key("ed25519");
    const struct pl_span public_key = public_key_at(1);
    deal_for(&r, true, 2);
    struct pl_wr dealing PL_CLEANUP(pl_wr_free) = unsigned_copy(&r, DEAL);
    altered = r;
    forge(&altered, DEAL, 2, pl_wr_span(&dealing));
    CHECK_ERR(step(&altered, CERTIFY, 1), CEREMONY_SIGNATURE);
    dealing.p[dealing.n - 1] ^= 1; /* of the last member's share */
    forge(&r, DEAL, BROKEN, pl_wr_span(&dealing));
    CHECK_ERR(step(&r, CERTIFY, 3), DKG_SHARE);
    forge_dealing(&r, 2, 1, 1);
    CHECK_ERR(step(&r, CERTIFY, 1), RESHARE_KEY);
    CHECK(blames(1, BROKEN));
    forge_dealing(&r, 2, 1, 0);
    CHECK_OK(run(&r, CERTIFY, COMMIT));
    CHECK_BYTES(public_key_at(1), public_key);
    stop();
}

TEST(members_that_got_different_dealings_commit_nothing)
{
    start_with_key("ed25519");
    for (int reshares = 1; reshares >= 0; reshares--) {
        struct relay r, other;
        deal_for(&r, reshares, 2);
        other = r;
        forge_dealing(&other, 2, 1, 0);
        CHECK_OK(steps(&r, CERTIFY, "012"));
        CHECK_OK(step(&other, CERTIFY, 3));
        CHECK_ERR(step(&r, CERTIFY, 3), CEREMONY_CLOSED); /* it certifies one outcome */
        r.data[CERTIFY][3] = other.data[CERTIFY][3];
        CHECK_ERR(step(&r, reshares ? VOTE : COMMIT, 1), CEREMONY_SIGNATURE);
        CHECK(blames(1, 3));
        CHECK(reshares ? sign_with("13") == PL_OK
                       : pl_err_code(post(1, "/activate", NULL)) == PL_E_NOT_A_MEMBER);
    }
    stop();
}

TEST(a_ceremony_key_deals_once_and_survives_no_rolled_back_disk)
{
    struct relay r, stale;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "0123", "0123");
    CHECK_OK(run(&r, OPEN, OPEN));
    const size_t opened = vault[1].entries;
    CHECK_OK(step(&r, DEAL, 1));
    CHECK_ERR(step(&r, DEAL, 1), CEREMONY_CLOSED);
    restart(1, opened);
    CHECK_ERR(step(&r, DEAL, 1), CEREMONY_CLOSED);
    stale = r;
    CHECK_OK(step(&r, OPEN, 1));
    CHECK_ERR(step(&stale, DEAL, 1), CEREMONY_CLOSED);
    CHECK_OK(run(&r, DEAL, COMMIT));
    stop();
}

TEST(nobody_deals_after_a_freeze_a_policy_change_or_the_time_limit)
{
    struct relay r;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "0123", "0124");
    CHECK_OK(run(&r, OPEN, OPEN));
    CHECK_OK(step(&r, DEAL, BROKEN));
    CHECK_OK(post(1, "/freeze", NULL));
    CHECK_ERR(step(&r, DEAL, 1), STATE);
    CHECK_OK(update_policy(2, OTHER_BUILD));
    CHECK_ERR(step(&r, DEAL, 2), CEREMONY_POLICY);
    pass_time(PL_LIMIT_CEREMONY_S + 601);
    CHECK_ERR(step(&r, DEAL, 3), CEREMONY_CLOSED);
    stop();
}

/* ---- Participants --------------------------------------------------------------------------- */

static void plan_with_newcomer(struct relay *r, bool reshares)
{
    if (reshares)
        plan_reshare(r, 2, "0123", "0124");
    else
        plan_key(r, "ed25519", 2, "0124");
}

TEST(no_machine_has_two_members)
{
    start_with_key("ed25519");
    for (int reshares = 1; reshares >= 0; reshares--) {
        struct relay honest, twice;
        plan_with_newcomer(&honest, reshares);
        evidence[4].platform_id[0] = BROKEN;
        plan_with_newcomer(&twice, reshares);
        CHECK_ERR(step(&twice, OPEN, 1), PLATFORM_TWICE);
        CHECK_ERR(step(&honest, OPEN, 1), TRANSFER_TARGET); /* the terms lie about the machine */
        CHECK(blames(1, 4));
        evidence[4].platform_id[0] = 4;
        CHECK_OK(step(&honest, OPEN, 1));
    }
    stop();
}

TEST(every_participant_has_evidence_that_the_policy_accepts)
{
    start_with_key("ed25519");
    const struct pl_claims genuine = evidence[4];
    for (int reshares = 1; reshares >= 0; reshares--) {
        struct relay r;
        plan_with_newcomer(&r, reshares);
        evidence[4] = vault->app_claims; /* another program */
        evidence[4].has_pleiad = true;
        evidence[4].pleiad = genuine.pleiad;
        CHECK_ERR(step(&r, OPEN, 1), TRANSFER_PROFILE);
        CHECK(blames(1, 4));
        evidence[4] = genuine;
        evidence[4].pleiad.config_root[0] = 1;
        CHECK_ERR(step(&r, OPEN, 1), TRANSFER_PROFILE);
        evidence[4] = evidence[5];
        CHECK_ERR(step(&r, OPEN, 1), TRANSFER_TARGET);
        evidence[4] = genuine;

        /* The broken vault would sign in the newcomer's name. */
        const struct pl_span key = participant_of(&r, 4)->key;
        participant_of(&r, 4)->key = participant_of(&r, BROKEN)->key;
        CHECK_ERR(step(&r, OPEN, 1), TRANSFER_TARGET);
        participant_of(&r, 4)->key = key;
        CHECK_OK(step(&r, OPEN, 1));

        choose_policy(NO_SIGNING); /* a newcomer with another policy than the members agreed on */
        CHECK_ERR(step(&r, OPEN, 4), CEREMONY_POLICY);
        choose_policy(USUAL);
        CHECK_OK(step(&r, OPEN, 4));
    }
    stop();
}

/* ---- The quorum ----------------------------------------------------------------------------- */

TEST(half_of_the_members_do_not_reshare)
{
    struct relay r;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "01--", "0145");
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_QUORUM);
    r.m.votes = 2;
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_QUORUM);
    plan_reshare(&r, 2, "014-", "0145"); /* padded with a vault that is no member */
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_reshare(&r, 2, "012-", "0145");
    CHECK_OK(run_all(&r));
    CHECK_OK(sign_with("45"));
    stop();
}

TEST(two_quorums_do_not_both_finish)
{
    struct relay first, second;
    start_with_key("ed25519");
    plan_reshare(&first, 2, "012-", "14");
    plan_reshare(&second, 2, "0-23", "35");
    CHECK_OK(run(&first, OPEN, CERTIFY));
    CHECK_OK(run(&second, OPEN, CERTIFY));
    forge(&first, VOTE, BROKEN, PL_LIT("")); /* the broken vault votes for both */
    CHECK_OK(step(&first, VOTE, 1));
    CHECK_ERR(step(&first, VOTE, 2), CEREMONY_CLOSED);
    CHECK_ERR(step(&first, COMMIT, 4), RESHARE_QUORUM);
    first.data[VOTE][2] = first.data[VOTE][4] = first.data[VOTE][BROKEN];
    CHECK_ERR(step(&first, COMMIT, 4), RESHARE_QUORUM);
    CHECK_OK(steps(&second, VOTE, "23"));
    first.data[VOTE][2] = second.data[VOTE][2];
    CHECK_ERR(step(&first, COMMIT, 4), RESHARE_QUORUM);
    CHECK_ERR(sign_with("4"), NOT_A_MEMBER);
    CHECK_ERR(step(&second, COMMIT, 5), RESHARE_QUORUM);
    forge(&second, VOTE, BROKEN, PL_LIT(""));
    CHECK_OK(steps(&second, COMMIT, "35"));
    CHECK_OK(sign_with("35"));
    stop();
}

TEST(a_member_that_has_voted_neither_signs_nor_deals)
{
    struct relay r, other;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "012-", "0245");
    plan_reshare(&other, 2, "01-3", "0136");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    CHECK_OK(steps(&other, OPEN, "136"));
    other.data[OPEN][BROKEN] = r.data[OPEN][BROKEN];
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = unsigned_copy(&other, OPEN);
    forge(&other, OPEN, BROKEN, pl_wr_span(&offer));
    CHECK_OK(sign_with("01"));
    CHECK_OK(step(&r, VOTE, 1));
    CHECK_ERR(step(&other, DEAL, 1), CEREMONY_CLOSED);
    CHECK_OK(step(&other, DEAL, 3));
    restart(1, vault[1].entries);
    CHECK_ERR(sign_with("01"), RESHARE_UNFINISHED);
    CHECK_ERR(step(&other, OPEN, 1), RESHARE_UNFINISHED);

    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK_ERR(sign_with("1"), NOT_A_MEMBER);
    CHECK(stored_secret(1).n == 0);
    CHECK_ERR(step(&other, OPEN, 1), NOT_A_MEMBER);
    CHECK_ERR(sign_with("03"), THRESHOLD_PART); /* an old share does not combine with a new one */
    CHECK_OK(sign_with("24"));
    stop();
}

TEST(only_the_owners_force_a_reshare_and_they_name_the_absent)
{
    struct relay r;
    start_with_key("ed25519");
    caller = &manager;
    plan_reshare(&r, 2, "012-", "0145");
    CHECK_OK(step(&r, OPEN, 1));
    plan_forced(&r, 2, "01--", "0145");
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_OWNERS);
    CHECK_ERR(step(&r, DEAL, 1), CEREMONY_CLOSED);
    caller = &owner;
    r.m.absent.n = 1;
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_forced(&r, 2, "0---", "0145");
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_QUORUM);
    plan_forced(&r, 2, "01--", "0145");
    CHECK_OK(run_all(&r));
    CHECK_OK(sign_with("14"));
    stop();
}

/* ---- Durability ----------------------------------------------------------------------------- */

TEST(a_member_certifies_only_a_share_that_is_durable_and_witnessed)
{
    struct relay r;
    struct pl_wait wait;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "0123", "45");
    CHECK_OK(run(&r, OPEN, DEAL));
    vault[4].room = PL_FAIL(LOG_FULL);
    CHECK_ERR(step(&r, CERTIFY, 4), LOG_FULL);
    CHECK(vault[4].body.n == 0);
    vault[4].room = PL_OK;
    const size_t before = vault[4].entries;
    CHECK_OK(steps(&r, CERTIFY, "45"));
    CHECK(vault[4].entries > before && vault[4].waited == vault[4].entries);

    CHECK_ERR(pl_wait_begin(&wait, PL_OP_CEREMONY, true), WITNESSES_AWAY);
    CHECK_OK(pl_wait_begin(&wait, PL_OP_CEREMONY, false));
    wait.size = vault[4].waited;
    wait.now.latest_s = INT64_MAX;
    struct pl_known known = {.durable = wait.size, .cosigned = wait.size - 1};
    CHECK(pl_wait_over(&wait, &known) == PL_STAYS);
    known.cosigned++;
    CHECK(pl_wait_over(&wait, &known) == PL_LEAVES);

    EACH_VAULT(v, "012345")
    restart(v, vault[v].entries);
    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK_OK(sign_with("45"));
    stop();
}

TEST(old_shares_stay_until_all_have_certified)
{
    struct relay r;
    start_with_key("ed25519");
    const struct pl_span share = stored_secret(1);
    plan_reshare(&r, 2, "0123", "0245");
    CHECK_OK(run(&r, OPEN, DEAL));
    CHECK_OK(steps(&r, CERTIFY, "024"));
    CHECK_ERR(step(&r, VOTE, 1), CEREMONY_SIGNATURE);
    forge(&r, CERTIFY, 5, PL_LIT(""));
    CHECK_ERR(step(&r, VOTE, 1), CEREMONY_SIGNATURE);
    EACH_VAULT(v, "0123")
    forge(&r, VOTE, v, PL_LIT(""));
    CHECK_ERR(step(&r, COMMIT, 1), RESHARE_QUORUM);
    CHECK_ERR(step(&r, COMMIT, 2), RESHARE_QUORUM);
    CHECK_BYTES(stored_secret(1), share);
    CHECK_ERR(sign_with("4"), NOT_A_MEMBER);
    CHECK_OK(sign_with("12"));
    plan_reshare(&r, 2, "-123", "2345");
    CHECK_OK(run_all(&r));
    CHECK_OK(sign_with("45"));
    stop();
}

TEST(old_messages_do_not_bring_back_an_earlier_sharing)
{
    struct relay first, second;
    start_with_key("ed25519");
    plan_reshare(&first, 2, "0123", "0123");
    CHECK_OK(run_all(&first));
    plan_reshare(&second, 2, "0123", "0123");
    CHECK_OK(run_all(&second));
    const struct pl_span share = stored_secret(1);
    CHECK_ERR(step(&first, OPEN, 1), CEREMONY_STATE);
    for (enum pl_api_step which = DEAL; which <= COMMIT; which++)
        CHECK_ERR(step(&first, which, 1), CEREMONY_CLOSED);
    CHECK_BYTES(stored_secret(1), share);
    stop();
}

TEST(an_old_commit_does_not_erase_the_share_of_a_member_that_returns)
{
    struct relay leaves, returns;
    start_with_key("ed25519");
    plan_reshare(&leaves, 2, "0123", "012");
    CHECK_OK(run(&leaves, OPEN, CERTIFY));
    CHECK_OK(steps(&leaves, VOTE, "012"));
    CHECK_OK(steps(&leaves, COMMIT, "012"));
    plan_reshare(&returns, 2, "012", "13");
    CHECK_OK(run(&returns, OPEN, VOTE));
    CHECK_ERR(step(&leaves, COMMIT, 3), CEREMONY_CLOSED);
    CHECK_OK(run(&returns, COMMIT, COMMIT));
    CHECK_OK(sign_with("13"));
    stop();
}

TEST_MAIN()
