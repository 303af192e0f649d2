/* The two rounds of a signature. */
#include "../ceremony.h"
#include "policy/params.h"
#include "relay.h"
#include "vault/internal.h"

#include <stdio.h>
#include <string.h>

/* One signature. Its vaults are listed in the order of their numbers as members. */
struct attempt {
    struct pl_api_use use;
    struct pl_api_used opened[VAULTS];
    struct pl_span approval[VAULTS], answer[PL_MEMBERS_MAX];
    struct pl_threshold_key key;
    uint8_t commitments[VAULTS * PL_FROST_COMMITMENT_BYTES];
};

static void begin(struct attempt *a)
{
    static uint64_t attempts;
    *a = (struct attempt){.use = {.has_data = true,
                                  .data = PL_LIT("approved"),
                                  .has_operation = true,
                                  .has_round = true,
                                  .round = 1}};
    test_fill(a->use.operation, sizeof(a->use.operation), ++attempts);
}

static pl_err send_use(const struct attempt *a, struct pl_api_use use, unsigned v)
{
    use.has_statements = a->approval[v].n > 0;
    use.statements = (struct pl_spans){&a->approval[v], 1};
    return post(v, "/sign", text_of(PL_API_use, &use));
}

static pl_err round_one(struct attempt *a, const char *vaults)
{
    EACH_VAULT(v, vaults)
    {
        PL_TRY(send_use(a, a->use, v));
        answer_of(v, PL_API_used, &a->opened[v]);
        PL_TRY(pl_threshold_key_read(&a->key, a->opened[v].sharing));
    }
    return PL_OK;
}

static struct pl_api_use second_request(struct attempt *a, unsigned v, const char *signers)
{
    struct pl_wr list = pl_wr_fixed(a->commitments, sizeof(a->commitments));
    struct pl_api_use use = a->use;
    EACH_VAULT(signer, signers)
    {
        pl_wr_bytes(&list, a->opened[signer].data);
        use.signers |= pl_member((unsigned)a->opened[signer].member);
    }
    use.round = 2;
    use.has_commitments = use.has_signers = list.n > 0;
    use.commitments = pl_wr_span(&list);
    use.has_ticket = a->opened[v].has_ticket;
    if (use.has_ticket)
        memcpy(use.ticket, a->opened[v].ticket.p, sizeof(use.ticket));
    return use;
}

static pl_err round_two(struct attempt *a, unsigned v, const char *signers)
{
    struct pl_api_used got;
    PL_TRY(send_use(a, second_request(a, v, signers), v));
    answer_of(v, PL_API_used, &got);
    a->answer[a->opened[v].member - 1] = got.data;
    return PL_OK;
}

static pl_err finish(struct attempt *a, const char *signers, pl_member_set *faulty)
{
    uint8_t signature[PL_ED25519_SIG_BYTES];
    EACH_VAULT(v, signers)
    PL_TRY(round_two(a, v, signers));
    const struct pl_api_use use = second_request(a, BROKEN, signers);
    const struct pl_frost_request request = {(pl_member_set)use.signers, use.commitments, use.data};
    return pl_frost_aggregate(signature, faulty, &a->key, &request, a->answer);
}

static pl_err complete(struct attempt *a, const char *signers)
{
    return finish(a, signers, &(pl_member_set){0});
}

pl_err sign_with(const char *vaults)
{
    struct attempt a;
    begin(&a);
    PL_TRY(round_one(&a, vaults));
    return complete(&a, vaults);
}

static void start_signing(struct attempt *a)
{
    start_with_key("ed25519");
    begin(a);
    CHECK_OK(round_one(a, "012"));
}

/* ---- Nonces --------------------------------------------------------------------------------- */

TEST(a_nonce_and_a_signature_share_serve_one_derived_version)
{
    struct attempt a;
    start_signing(&a);
    const struct pl_threshold_key first = a.key;
    CHECK_OK(advance("0123", 2));
    CHECK_ERR(round_two(&a, 1, "12"), THRESHOLD_NONCE);
    begin(&a);
    CHECK_OK(round_one(&a, "12"));
    /* Aggregation hashes the derived key into both the binding factors and the challenge. */
    CHECK(!pl_point_eq(a.key.commitment, first.commitment));
    CHECK_OK(complete(&a, "12"));
    begin(&a);
    CHECK_OK(round_one(&a, "12"));
    a.key = first;
    CHECK(complete(&a, "12") != PL_OK);
    a.use.has_version = true;
    a.use.version = 3;
    CHECK_ERR(round_one(&a, "1"), KEY_VERSION);
    stop();
}

TEST(a_nonce_answers_once)
{
    struct attempt a, other;
    start_signing(&a);
    CHECK_OK(complete(&a, "01"));
    CHECK_ERR(round_two(&a, 1, "01"), THRESHOLD_NONCE);
    CHECK_ERR(round_two(&a, 1, "12"), THRESHOLD_NONCE);
    other = a;
    CHECK_OK(round_one(&other, "01")); /* the same request gets another nonce */
    CHECK(!pl_span_eq(other.opened[1].data, a.opened[1].data));
    a.opened[BROKEN] = other.opened[BROKEN];
    CHECK_ERR(round_two(&a, 1, "01"), THRESHOLD_NONCE);
    a.use.data = PL_LIT("another message");
    CHECK_ERR(round_two(&a, 1, "01"), THRESHOLD_NONCE);
    stop();
}

TEST(a_nonce_answers_once_within_a_batch)
{
    struct attempt a, copy;
    struct pl_api_batch_used got = {0};
    start_signing(&a);
    copy = a;
    const struct pl_api_use items[] = {second_request(&a, 1, "01"), second_request(&copy, 1, "12")};
    const struct pl_api_batch batch = {.items = {items, 2}};
    CHECK_OK(post(1, "/batch/sign", text_of(PL_API_batch, &batch)));
    answer_of(1, PL_API_batch_used, &got);
    CHECK(got.items.n == 2 && got.items.v[0].has_data && !got.items.v[1].has_data &&
          strcmp(got.items.v[1].error, "threshold-nonce") == 0);
    stop();
}

TEST(a_renewed_ticket_has_another_nonce_and_is_not_renewed_for_ever)
{
    struct attempt a;
    struct pl_api_used renewed;
    unsigned renewals = 1;
    start_signing(&a);
    CHECK_OK(round_two(&a, 1, "01"));
    CHECK_OK(round_two(&a, 1, ""));
    CHECK_ERR(round_two(&a, 1, "12"), THRESHOLD_SIGNERS); /* that lists the spent commitment */
    while (renewals < 100 && round_two(&a, 1, "") == PL_OK) {
        answer_of(1, PL_API_used, &renewed);
        CHECK(!pl_span_eq(renewed.data, a.opened[1].data));
        a.opened[1] = renewed;
        renewals++;
    }
    CHECK(renewals == PL_MEMBERS_MAX);
    CHECK_OK(complete(&a, "12"));
    stop();
}

TEST(no_nonce_survives_a_restart_or_a_rolled_back_disk)
{
    for (int rolled_back = 0; rolled_back < 2; rolled_back++) {
        struct attempt a, again;
        start_with_key("ed25519");
        const size_t before = vault[1].entries;
        begin(&a);
        CHECK_OK(round_one(&a, "012"));
        const size_t between = vault[1].entries;
        CHECK_OK(rolled_back ? complete(&a, "01") : PL_OK);
        restart(1, between);
        CHECK_ERR(round_two(&a, 1, "12"), THRESHOLD_NONCE);
        CHECK_ERR(round_two(&a, 1, ""), THRESHOLD_NONCE);

        /* The same request at the same place in the same log. */
        restart(1, before);
        again = a;
        CHECK_OK(round_one(&again, "1"));
        CHECK(again.opened[1].index == a.opened[1].index);
        CHECK(!pl_span_eq(again.opened[1].data, a.opened[1].data));
        CHECK_ERR(round_two(&a, 1, "12"), THRESHOLD_NONCE);
        CHECK_OK(complete(&again, "12"));
        stop();
    }
}

TEST(a_nonce_serves_only_its_message_operation_and_sharing)
{
    struct attempt a, other;
    struct relay r;
    start_signing(&a);
    other = a;
    other.use.data = PL_LIT("another message");
    CHECK_ERR(round_two(&other, 1, "01"), THRESHOLD_NONCE);
    CHECK_ERR(round_two(&other, 1, ""), THRESHOLD_NONCE);
    other = a;
    other.use.operation[0] ^= 1;
    CHECK_ERR(round_two(&other, 1, "01"), THRESHOLD_NONCE);
    other = a;
    other.opened[1].ticket = a.opened[BROKEN].ticket;
    CHECK_ERR(round_two(&other, 1, "01"), THRESHOLD_NONCE);
    other.opened[1].has_ticket = false;
    CHECK_ERR(round_two(&other, 1, "01"), THRESHOLD_NONCE);
    CHECK_OK(complete(&a, "01"));
    plan_reshare(&r, 2, "0123", "0123");
    CHECK_OK(run_all(&r));
    CHECK_ERR(round_two(&a, 2, "02"), THRESHOLD_NONCE);
    stop();
}

/* ---- What the broken member contributes ----------------------------------------------------- */

TEST(a_commitment_outside_the_group_is_refused_and_spends_the_nonce)
{
    start_with_key("ed25519");
    for (size_t i = 0; i < 4; i++) {
        uint8_t bad[PL_FROST_COMMITMENT_BYTES], *point = bad + i % 2 * PL_POINT_BYTES;
        struct attempt a, altered;
        begin(&a);
        NEED(CHECK_OK(round_one(&a, "01")));
        memcpy(bad, a.opened[BROKEN].data.p, sizeof(bad));
        if (i < 2)
            add_order_2(point);
        else
            memcpy(point, PL_POINT_IDENTITY.bytes, PL_POINT_BYTES);
        altered = a;
        altered.opened[BROKEN].data = PL_ARR(bad);
        CHECK_ERR(round_two(&altered, 1, "01"), GROUP_ELEMENT);
        CHECK_ERR(round_two(&a, 1, "01"), THRESHOLD_NONCE);
    }
    CHECK_OK(sign_with("01"));
    stop();
}

TEST(a_member_signs_only_for_a_list_with_its_own_commitment)
{
    struct attempt a;
    start_signing(&a);
    CHECK_ERR(round_two(&a, 1, "02"), THRESHOLD_SIGNERS);
    a.opened[2].data = a.opened[1].data;
    CHECK_ERR(round_two(&a, 2, "02"), THRESHOLD_SIGNERS);
    stop();
}

TEST(a_wrong_signature_share_is_named)
{
    struct attempt a;
    pl_member_set faulty = 0;
    start_with_key("ed25519");
    corrupt_broken_vault();
    begin(&a);
    CHECK_OK(round_one(&a, "01"));
    CHECK_ERR(finish(&a, "01", &faulty), THRESHOLD_PART);
    CHECK(faulty == pl_member(1));
    CHECK_OK(sign_with("12"));
    stop();
}

/* ---- Approvals ------------------------------------------------------------------------------ */

static void approve(struct attempt *a, const char *vaults)
{
    EACH_VAULT(v, vaults)
    {
        struct world *w = &vault[v];
        struct pl_act act = world_act(w, key_path(""), PL_OP_SIGN, 1);
        CHECK_OK(pl_params_of_use(w->c, &act.params, &a->use, 1));
        a->approval[v] =
            kept(pl_span_str(world_signed(w, PL_TYP_APPROVAL, &act, w->app_spki, &w->other)));
    }
}

TEST(only_the_approved_message_is_signed)
{
    struct attempt a, other;
    struct relay r;
    start();
    plan_key(&r, "ed25519", 2, "012"); /* of four members, an approval would leave out one */
    CHECK_OK(run_all(&r));
    caller = &app;
    begin(&a);
    CHECK_ERR(round_one(&a, "1"), DENIED);
    approve(&a, "01");
    other = a;
    other.use.data = PL_LIT("not approved");
    CHECK_ERR(round_one(&other, "1"), STATEMENT_PARAMS);
    CHECK_OK(round_one(&a, "01"));

    memcpy(other.opened, a.opened, sizeof(a.opened));
    CHECK_ERR(round_two(&other, 1, "01"), STATEMENT_PARAMS);
    other.approval[1] = (struct pl_span){0};
    CHECK_ERR(round_two(&other, 1, "01"), DENIED);
    approve(&other, "1"); /* round two spends no approval, so it cannot replace round one */
    CHECK_ERR(round_two(&other, 1, "01"), THRESHOLD_NONCE);

    CHECK_OK(complete(&a, "01"));
    CHECK_ERR(round_one(&a, "1"), STATEMENT_SPENT);
    stop();
}

TEST(a_ticket_serves_only_its_caller)
{
    struct attempt a, stolen;
    start_signing(&a);
    stolen = a;
    caller = &manager;
    CHECK_ERR(round_two(&stolen, 1, "01"), DENIED);
    caller = &app;
    approve(&stolen, "1");
    CHECK_ERR(round_two(&stolen, 1, "01"), THRESHOLD_NONCE);
    caller = &owner;
    CHECK_OK(complete(&a, "01"));
    stop();
}

/* ---- Open rounds ---------------------------------------------------------------------------- */

TEST(an_open_round_outlives_no_freeze_or_policy_change)
{
    struct attempt a;
    start_signing(&a);
    CHECK_OK(post(1, "/freeze", NULL));
    CHECK_ERR(round_two(&a, 1, "01"), STATE);
    CHECK_ERR(round_two(&a, 1, ""), STATE);
    CHECK_OK(update_policy(2, NO_SIGNING));
    CHECK_ERR(round_two(&a, 2, "02"), DENIED);
    CHECK_OK(round_two(&a, BROKEN, "01"));
    stop();
}

TEST(an_open_round_expires_and_is_forgotten)
{
    struct attempt a;
    bool more = false;
    start_signing(&a);
    pass_time(PL_LIMIT_SIGNING_ROUND_S);
    CHECK_OK(round_two(&a, 2, "02"));
    pass_time(601); /* the width of the interval within which a vault knows the time */
    CHECK_ERR(round_two(&a, 1, "01"), THRESHOLD_NONCE);
    CHECK_ERR(round_two(&a, 1, ""), THRESHOLD_NONCE);
    CHECK(vault[1].vault->round_slots > 0);
    const struct pl_interval now = {vault[1].now_s - 300, vault[1].now_s + 300};
    for (int i = 0; i < PL_MAP_PARTS; i++)
        CHECK_OK(pl_vault_lapse(vault[1].vault, &vault[1].log, now, &more));
    CHECK(vault[1].vault->round_slots == 0);
    stop();
}

TEST(a_caller_that_floods_a_member_displaces_only_its_own_rounds)
{
    static struct pl_api_use items[256];
    struct attempt own, apps;
    start_signing(&own);
    caller = &app;
    begin(&apps);
    approve(&apps, "01");
    CHECK_OK(round_one(&apps, "01"));
    const size_t before = vault[1].vault->round_slots, entries = vault[1].entries;

    caller = &owner;
    for (size_t i = 0; i < 256; i++)
        items[i] = own.use;
    const char *batch = text_of(PL_API_batch, &(struct pl_api_batch){.items = {items, 256}});
    for (size_t opened = 0; opened <= PL_LIMIT_SIGNING_ROUNDS; opened += 256) {
        CHECK_OK(world_call(&vault[1], caller, "POST", key_path("/batch/sign"), batch, NULL));
        cut_log(1, entries); /* the test's log is too small for them all */
    }
    CHECK(vault[1].vault->round_slots < before + PL_LIMIT_SIGNING_ROUNDS);
    CHECK_ERR(round_two(&own, 1, "01"), THRESHOLD_NONCE);
    CHECK_OK(sign_with("01"));
    caller = &app;
    CHECK_OK(complete(&apps, "01"));
    stop();
}
