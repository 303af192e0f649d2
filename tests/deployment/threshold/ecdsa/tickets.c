/* What a member accepts in each round of a signature, and how often. */
#include "attempt.h"
#include "deployment/threshold/rsa_key.h"
#include "policy/params.h"

#include <string.h>

static struct attempt start_attempt(unsigned last)
{
    start_with_p256_key();
    return after_round(last, "120", any_scalar());
}

/* ---- Each salt gets round 2 once, and then round 3 once ------------------------------------- */

TEST(the_rounds_come_in_order_and_once)
{
    struct attempt a = start_attempt(1);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_NONCE);
    CHECK_OK(rounds(&a, 2, 2));
    CHECK_ERR(ask(&a, 2, 0), THRESHOLD_NONCE);
    CHECK_OK(rounds(&a, 3, 3));
    for (int wiped = 0; wiped < 2; wiped++) { /* a spent ticket has zeros in place of its salt */
        CHECK_ERR(ask(&a, 3, 0), THRESHOLD_NONCE);
        CHECK_ERR(ask(&a, 2, 0), THRESHOLD_NONCE);
        memset(a.request.salt[0], 0, PL_ECDSA_SALT_BYTES);
    }
    stop();
}

TEST(a_wrong_tag_spends_the_salt)
{
    struct attempt a = start_attempt(2), altered = a;
    altered.relay.to[0].tag[1][PL_ECDSA_TAG_BYTES - 1] ^= 1;
    CHECK_ERR(ask(&altered, 3, 0), THRESHOLD_TAG);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_NONCE);
    stop();
}

TEST(a_salt_answers_once_within_a_batch)
{
    struct attempt a = start_attempt(1);
    for (unsigned round = 2; round <= 3; round++) {
        struct pl_api_use items[] = {request_for(&a, round, 0), request_for(&a, round, 0),
                                     request_for(&a, 1, 0)};
        const struct pl_api_batch batch = {.items = {items, 3}};
        struct pl_api_batch_used got = {0};
        items[2].round = round; /* without a ticket, it is skipped */
        CHECK_OK(post(1, "/batch/sign", text_of(PL_API_batch, &batch)));
        answer_of(1, PL_API_batch_used, &got);
        if (!CHECK(got.items.n == 3))
            break;
        take_answer(&a, round, 0, &got.items.v[0]);
        for (size_t i = 1; i < 3; i++)
            CHECK(!got.items.v[i].has_data && strcmp(got.items.v[i].error, "threshold-nonce") == 0);
        for (size_t at = 1; at < PL_ECDSA_SIGNERS; at++)
            CHECK_OK(ask(&a, round, at));
        CHECK_OK(round == 2 ? relay_points(&a) : combine(&a));
    }
    stop();
}

TEST(a_renewal_replaces_the_salt_in_each_state)
{
    start_with_p256_key();
    for (unsigned last = 1; last <= 3; last++) {
        struct attempt a = after_round(last, "120", any_scalar()), old = a;
        for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
            CHECK_OK(renew(&a, at));
        CHECK_ERR(ask(&old, 2, 0), THRESHOLD_NONCE);
        CHECK_ERR(ask(&a, 3, 0), THRESHOLD_NONCE);
        CHECK_OK(rounds(&a, 2, 2));
        CHECK_ERR(ask(&old, 3, 0), THRESHOLD_NONCE);
        CHECK_OK(rounds(&a, 3, 3));
        CHECK(memcmp(&a.relay.r, &old.relay.r, sizeof(scalar)) != 0);
    }
    stop();
}

TEST(a_member_needs_its_own_salt_in_its_own_place)
{
    struct attempt a = start_attempt(1);
    for (unsigned round = 2; round <= 3; round++) {
        struct attempt moved = a, altered = a;
        memcpy(moved.request.salt[0], a.request.salt[1], PL_ECDSA_SALT_BYTES);
        memcpy(moved.request.salt[1], a.request.salt[0], PL_ECDSA_SALT_BYTES);
        CHECK_ERR(ask(&moved, round, 0), THRESHOLD_NONCE);
        altered.request.salt[0][PL_ECDSA_SALT_BYTES - 1] ^= 1;
        CHECK_ERR(ask(&altered, round, 0), THRESHOLD_NONCE);
        CHECK_OK(rounds(&a, round, round));
    }
    stop();
}

TEST(no_salt_survives_a_restart_or_its_minute)
{
    start_with_p256_key();
    for (unsigned last = 1; last <= 2; last++) {
        struct attempt a = after_round(last, "120", any_scalar());
        restart(1, vault[1].entries);
        CHECK_ERR(ask(&a, last + 1, 0), THRESHOLD_NONCE);
        CHECK_ERR(renew(&a, 0), THRESHOLD_NONCE);
        pass_time(PL_LIMIT_SIGNING_ROUND_S + 601); /* a vault knows the time within 600 seconds */
        CHECK_ERR(ask(&a, last + 1, 1), THRESHOLD_NONCE);
    }
    CHECK_OK(sign_p256("120"));
    stop();
}

TEST(a_ticket_serves_only_its_digest_operation_version_and_sharing)
{
    struct relay r;
    start_with_p256_key();
    plan_rotation(&r, 2, MEMBERS);
    CHECK_OK(run_all(&r));
    for (unsigned round = 2; round <= 3; round++) {
        struct attempt a = after_round(round - 1, "120", any_scalar());
        struct attempt other[] = {a, a, a, a};
        other[0].request.digest[0] ^= 1;
        other[1].use.operation[0] ^= 1;
        other[2].use.has_version = true;
        other[2].use.version = 1;
        other[3].ticket[0][sizeof(a.ticket[0]) - 1] ^= 1;
        for (size_t i = 0; i < sizeof(other) / sizeof(*other); i++)
            CHECK_ERR(ask(&other[i], round, 0), THRESHOLD_NONCE);
        CHECK_OK(ask(&a, round, 0));
        plan_reshare(&r, 2, MEMBERS, MEMBERS);
        CHECK_OK(run_all(&r));
        CHECK_ERR(ask(&a, round, 1), THRESHOLD_NONCE);
    }
    stop();
}

TEST(members_with_different_versions_or_sharings_do_not_sign_together)
{
    struct relay r;
    start_with_p256_key();
    plan_rotation(&r, 2, MEMBERS);
    CHECK_OK(run_all(&r));
    struct attempt a = plan_attempt("120", any_scalar());
    a.use.has_version = true;
    for (unsigned round = 1; round <= 2; round++)
        for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
            a.use.version = at == 1 ? 1 : 2;
            CHECK_OK(ask(&a, round, at));
        }
    CHECK_ERR(relay_points(&a), THRESHOLD_PART);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);

    const size_t before = vault[1].entries;
    plan_reshare(&r, 2, MEMBERS, MEMBERS);
    CHECK_OK(run_all(&r));
    restart(1, before);
    a = plan_attempt("120", any_scalar());
    CHECK_ERR(rounds(&a, 1, 2), THRESHOLD_PART);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);
    CHECK_OK(sign_p256("203"));
    stop();
}

/* ---- Malformed requests --------------------------------------------------------------------- */

TEST(the_signers_are_three_members_that_include_this_one)
{
    static const pl_member_set wrong[] = {0x3, 0xf, 0xe, 0x13, 0x8003};
    struct attempt a = start_attempt(1);
    for (unsigned round = 2; round <= 3; round++) {
        for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
            struct attempt other = a;
            other.request.signers = wrong[i];
            CHECK_ERR(ask(&other, round, 0), THRESHOLD_SIGNERS);
        }
        CHECK_OK(rounds(&a, round, round));
    }
    stop();
}

/* The log and the ticket would have the SHA-256 of a longer digest. */
TEST(a_digest_has_32_bytes_in_every_round)
{
    static const uint8_t bytes[64];
    static const size_t sizes[] = {33, 48, 64};
    start_with_p256_key();
    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        scalar hashed;
        CHECK_OK(pl_sha256_one(NULL, hashed.bytes, pl_span(bytes, sizes[i])));
        struct attempt a = plan_attempt("120", hashed);
        for (unsigned round = 1; round <= 3; round++) {
            struct pl_api_use use = request_for(&a, round, 0);
            use.digest = pl_span(bytes, sizes[i]);
            CHECK_ERR(send_request(&a, use, 0), DIGEST_SIZE);
            CHECK_OK(rounds(&a, round, round));
        }
    }
    CHECK_ERR(post(1, "/sign",
                   "{\"digest\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAA\","
                   "\"operation\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"round\":1}"),
              JSON_LENGTH);
    stop();
}

TEST(each_round_takes_only_its_own_fields)
{
    struct attempt a = start_attempt(2);
    struct pl_api_use use = request_for(&a, 2, 0);
    use.round = 1;
    use.has_ticket = false;
    CHECK_ERR(send_request(&a, use, 0), USE_MEMBER);
    use = request_for(&a, 3, 0);
    use.round = 2;
    CHECK_ERR(send_request(&a, use, 0), USE_MEMBER);
    use = request_for(&a, 3, 0);
    use.has_signers = false;
    CHECK_ERR(send_request(&a, use, 0), JSON_MISSING);
    use.has_salts = false; /* round 3 renews no ticket */
    CHECK_ERR(send_request(&a, use, 0), JSON_MISSING);
    use = request_for(&a, 3, 0);
    use.has_relayed = false;
    CHECK_ERR(send_request(&a, use, 0), JSON_MISSING);
    use = request_for(&a, 1, 0);
    use.has_scheme = true;
    use.scheme = (enum pl_api_scheme)PL_SCHEME_PSS_SHA256;
    CHECK_ERR(send_request(&a, use, 0), SIGN_SCHEME);
    CHECK_OK(rounds(&a, 3, 3));
    stop();
}

TEST(a_p256_key_refuses_the_messages_of_other_types)
{
    static const uint8_t bytes[128] = {9};
    struct attempt a = start_attempt(1);
    struct pl_api_use use = request_for(&a, 2, 0);
    use.has_commitments = true;
    use.commitments = PL_ARR(bytes);
    CHECK_ERR(send_request(&a, use, 0), USE_MEMBER);
    use.has_salts = false;
    CHECK_ERR(send_request(&a, use, 0), USE_MEMBER);
    use = request_for(&a, 1, 0);
    use.has_round = false; /* as for an RSA key */
    CHECK_ERR(send_request(&a, use, 0), JSON_MISSING);
    use.has_operation = false; /* as for a whole key */
    CHECK_ERR(send_request(&a, use, 0), KEY_THRESHOLD);
    use = (struct pl_api_use){
        .has_data = true, .data = pl_span(bytes, PL_X25519_BYTES), .has_operation = true};
    CHECK_ERR(post(1, "/agree", text_of(PL_API_use, &use)), KEY_TYPE_OP);
    CHECK_OK(rounds(&a, 2, 3));
    stop();
}

TEST(an_ed25519_key_refuses_these_rounds)
{
    struct attempt a = plan_attempt("012", any_scalar());
    struct pl_api_used opened = {0};
    start_with_key("ed25519");
    CHECK_ERR(ask(&a, 1, 1), USE_MEMBER); /* it signs no digest */
    a.use.has_data = true;
    a.use.data = PL_LIT("message");
    if (CHECK_OK(send_request(&a, request_for(&a, 1, 1), 1))) {
        answer_of(1, PL_API_used, &opened);
        memcpy(a.ticket[1], opened.ticket.p, sizeof(a.ticket[1]));
    }
    a.request.signers = pl_members_all(3);
    CHECK_ERR(send_request(&a, request_for(&a, 2, 1), 1), USE_MEMBER);
    CHECK_ERR(send_request(&a, request_for(&a, 3, 1), 1), USE_MEMBER);
    struct pl_api_use skipped = request_for(&a, 1, 1);
    skipped.round = 3;
    CHECK_ERR(send_request(&a, skipped, 1), USE_MEMBER);
    stop();
}

TEST(an_rsa_key_refuses_these_rounds)
{
    static struct rsa_key key;
    struct attempt a = plan_attempt("012", any_scalar());
    struct relay r;
    start();
    CHECK_OK(rsa_key_deal(&key, 2, 3));
    deal_imported_rsa(&r, &key, "012");
    CHECK_OK(run(&r, CERTIFY, COMMIT));
    a.request.signers = pl_members_all(3);
    for (unsigned round = 1; round <= 3; round++) {
        struct pl_api_use use = request_for(&a, round, 1);
        CHECK_ERR(send_request(&a, use, 1), USE_MEMBER);
        use.has_round = false;
        if (round > 1)
            CHECK_ERR(send_request(&a, use, 1), USE_MEMBER);
    }
    stop();
}

/* ---- Later rounds are decided again, and spend nothing -------------------------------------- */

TEST(neither_later_round_outlives_a_freeze_or_a_change_of_policy)
{
    for (unsigned round = 2; round <= 3; round++) {
        struct attempt a = start_attempt(round - 1);
        CHECK_OK(post(1, "/freeze", NULL));
        CHECK_ERR(ask(&a, round, 0), STATE);
        CHECK_ERR(renew(&a, 0), STATE);
        CHECK_OK(update_policy(2, NO_SIGNING));
        CHECK_ERR(ask(&a, round, 1), DENIED);
        CHECK_OK(ask(&a, round, 2));
        stop();
    }
}

static void approve(struct attempt *a)
{
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
        struct world *w = &vault[signer_at(a, at)];
        const struct pl_api_use use = request_for(a, 1, at);
        struct pl_act act = world_act(w, key_path(""), PL_OP_SIGN, 1);
        CHECK_OK(pl_params_of_use(w->c, &act.params, &use, 1));
        a->approval[at] =
            kept(pl_span_str(world_signed(w, PL_TYP_APPROVAL, &act, w->app_spki, &w->other)));
    }
}

TEST(every_round_needs_the_approval_and_only_the_first_spends_it)
{
    struct attempt a = plan_attempt("120", any_scalar());
    start_with_p256_key();
    caller = &app;
    approve(&a);
    for (unsigned round = 1; round <= 3; round++) {
        struct attempt other = a;
        other.request.digest[0] ^= 1;
        CHECK_ERR(ask(&other, round, 0), STATEMENT_PARAMS);
        other = a;
        other.approval[0] = (struct pl_span){0};
        CHECK_ERR(ask(&other, round, 0), DENIED);
        CHECK_OK(rounds(&a, round, round));
    }
    CHECK_ERR(ask(&a, 1, 0), STATEMENT_SPENT);
    stop();
}

TEST(a_ticket_serves_only_its_caller)
{
    struct attempt a = start_attempt(1);
    for (unsigned round = 2; round <= 3; round++) {
        struct attempt stolen = a;
        caller = &app;
        approve(&stolen);
        CHECK_ERR(ask(&stolen, round, 0), THRESHOLD_NONCE);
        caller = &owner;
        CHECK_OK(rounds(&a, round, round));
    }
    stop();
}

TEST(only_the_first_round_is_counted_and_logged)
{
    struct relay r;
    start();
    choose_policy(TWO_SIGNATURES);
    plan_key(&r, "p256", 2, MEMBERS);
    CHECK_OK(run_all(&r));
    for (int signatures = 0; signatures < 2; signatures++) {
        const size_t before = vault[1].entries;
        struct attempt a = after_round(1, "120", any_scalar());
        const size_t logged = vault[1].entries;
        CHECK_OK(rounds(&a, 2, 3));
        for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
            CHECK_OK(renew(&a, at));
        CHECK_OK(rounds(&a, 2, 3));
        CHECK(logged > before && vault[1].entries == logged);
    }
    CHECK_ERR(sign_p256("120"), DENIED);
    stop();
}
