/* What the members of an X25519 key refuse, whatever the client has checked. */
#include "relay.h"
#include "threshold/agree.h"

static const uint8_t base_point[PL_X25519_BYTES] = {9};

static pl_err agree_at(unsigned v, struct pl_span peer)
{
    const struct pl_api_use use = {.has_data = true, .data = peer, .has_operation = true};
    return post(v, "/agree", text_of(PL_API_use, &use));
}

TEST(a_member_multiplies_only_points_of_prime_order)
{
    const uint8_t order_4[PL_X25519_BYTES] = {1}, on_twist[PL_X25519_BYTES] = {2};
    const struct pl_api_use alone = {.has_data = true, .data = PL_ARR(base_point)};
    start_with_key("x25519");
    CHECK_OK(agree_at(1, PL_ARR(base_point)));
    CHECK_ERR(agree_at(1, PL_ARR(order_4)), AGREE_PEER);
    CHECK_ERR(agree_at(1, PL_ARR(on_twist)), AGREE_PEER);
    CHECK_ERR(agree_at(1, pl_span(base_point, sizeof(base_point) - 1)), AGREE_PEER);
    CHECK_ERR(post(1, "/agree", text_of(PL_API_use, &alone)), KEY_THRESHOLD);
    CHECK_ERR(sign_with("12"), KEY_TYPE_OP);
    stop();
}

TEST(no_reshare_turns_a_signing_key_into_an_agreement_key_or_back)
{
    static const char *const types[] = {"ed25519", "x25519"};
    struct relay r;
    for (size_t i = 0; i < 2; i++) {
        start_with_key(types[i]);
        plan_reshare(&r, 2, "012-", "0145");
        r.m.type = types[1 - i];
        CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
        r.m.type = types[i];
        CHECK_OK(run_all(&r));
        CHECK(pl_err_code(agree_at(4, PL_ARR(base_point))) ==
              (i ? pl_err_code(PL_OK) : PL_E_KEY_TYPE_OP));
        stop();
    }
}
