/* Attacks on signing, each of which gives a forgery or the key if one defence is missing. Unless a
 * test says otherwise, the attacker is the client, and has read the broken vault, which is member
 * 3. The signers "120" are the members 1, 2 and 3. */
#include "attempt.h"

#include <string.h>

static const uint8_t repeated_salt[PL_ECDSA_SALT_BYTES] = {1};

static bool is_key(scalar x, const struct attempt *a)
{
    return !pl_span_zero(PL_ARR(x.bytes)) && same_point(base(x), a->key.point[0]);
}

/* The worst rollback, in which all members repeat one salt. */
static struct attempt without_entropy(unsigned last, const char *signers, scalar digest)
{
    forced_salt = repeated_salt;
    const struct attempt a = after_round(last, signers, digest);
    forced_salt = NULL;
    return a;
}

static point nonce_point(const struct attempt *a)
{
    return sum_of(sum_of(a->relay.to[0].point, a->relay.to[1].point), a->relay.to[2].point);
}

/* The values of u and w at zero. */
static struct pl_ecdsa_part opened(const struct attempt *a)
{
    struct pl_ecdsa_part sum = {0};
    for (unsigned i = 1, at = 0; at < PL_ECDSA_SIGNERS; i++) {
        if (!(a->request.signers & pl_member(i)))
            continue;
        sum.u = plus(sum.u, times(lagrange(a->request.signers, i), a->part[at].u));
        sum.w = plus(sum.w, times(lagrange(a->request.signers, i), a->part[at++].w));
    }
    return sum;
}

/* It is not negated, so it is (h + r * x) / nonce. */
static scalar plain_s(const struct attempt *a) { return over(opened(a).w, opened(a).u); }

static scalar key_from_nonce(const struct attempt *a, scalar h, scalar nonce)
{
    return over(minus(times(plain_s(a), nonce), h), a->relay.r);
}

/* ---- Wrong points --------------------------------------------------------------------------- */

/* The signers have accepted one digest. With these points, they would sign another. */
static struct attempt with_shifted_points(void)
{
    const scalar h = any_scalar();
    struct attempt a = after_round(2, "120", h);
    point wrong;
    scalar target;
    do
        target = any_scalar();
    while (!point_with_x(&wrong, over(times(a.relay.r, h), target)));
    const point shift = sum_of(wrong, multiple(small(-1), nonce_point(&a)));
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
        a.relay.to[at].point = sum_of(a.relay.to[at].point, shift);
    return a;
}

TEST(a_client_cannot_choose_the_nonce_point)
{
    start_with_p256_key();
    struct attempt a = with_shifted_points();
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
        CHECK_ERR(ask(&a, 3, at), THRESHOLD_TAG);
    stop();
}

TEST(one_right_tag_does_not_suffice_in_either_place)
{
    start_with_p256_key();
    const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
    struct attempt a = with_shifted_points();
    for (unsigned at = 0; at < 2; at++) {
        tag_for(a.relay.to[at].tag[1], &stolen, &a.request, at + 1, a.relay.to[at].point);
        CHECK_ERR(ask(&a, 3, at), THRESHOLD_TAG);
    }
    a = after_round(2, "203", any_scalar()); /* member 2 gets the broken member's tag first */
    a.relay.to[0].point = base(small(1));
    tag_for(a.relay.to[0].tag[0], &stolen, &a.request, 2, a.relay.to[0].point);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);
    stop();
}

TEST(a_reflected_tag_is_refused)
{
    start_with_p256_key();
    const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
    struct attempt a = after_round(2, "120", any_scalar());
    struct pl_ecdsa_relayed *relayed = &a.relay.to[0];
    relayed->point = a.points[0].to[0].point; /* what member 1 has sent to member 2 */
    memcpy(relayed->tag[0], a.points[0].to[0].tag, PL_ECDSA_TAG_BYTES);
    tag_for(relayed->tag[1], &stolen, &a.request, 1, relayed->point);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);

    for (size_t own = 0; own < PL_ECDSA_OTHERS; own++) { /* the client alone reflects both tags */
        a = after_round(2, "120", any_scalar());
        relayed->point = a.points[0].to[own].point;
        for (size_t l = 0; l < PL_ECDSA_OTHERS; l++)
            memcpy(relayed->tag[l], a.points[0].to[l].tag, PL_ECDSA_TAG_BYTES);
        CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);
    }
    stop();
}

TEST(a_member_that_has_not_answered_is_not_replaced_by_another_tag)
{
    start_with_p256_key();
    struct attempt a = after_round(1, "120", any_scalar());
    CHECK_OK(ask(&a, 2, 0));
    CHECK_OK(ask(&a, 2, 2));
    a.relay.to[0].point = a.points[2].to[0].point;
    for (size_t l = 0; l < PL_ECDSA_OTHERS; l++)
        memcpy(a.relay.to[0].tag[l], a.points[2].to[0].tag, PL_ECDSA_TAG_BYTES);
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);
    stop();
}

TEST(points_of_another_digest_set_or_salt_are_refused)
{
    const scalar h = any_scalar();
    start_with_p256_key();
    const struct attempt foreign[] = {without_entropy(2, "120", any_scalar()),
                                      without_entropy(2, "123", h), after_round(2, "120", h)};
    for (size_t i = 0; i < sizeof(foreign) / sizeof(*foreign); i++) {
        struct attempt a = without_entropy(2, "120", h);
        a.relay.to[0] = foreign[i].relay.to[0];
        CHECK_ERR(ask(&a, 3, 0), THRESHOLD_TAG);
    }
    stop();
}

/* Only two broken members could tag these points. */
TEST(a_tagged_point_must_be_on_the_curve_and_give_an_r)
{
    enum { OFF_CURVE, GIVES_IDENTITY, GIVES_ZERO, CASES };
    point with_zero_x;
    CHECK(point_with_x(&with_zero_x, small(0)));
    start_with_p256_key();
    const struct pl_ecdsa_member sender[] = {read_vault(2, 1), read_vault(BROKEN, 1)};
    for (int how = 0; how < CASES; how++) {
        struct attempt a = after_round(2, "120", any_scalar());
        struct pl_ecdsa_relayed *relayed = a.relay.to;
        relayed->point = multiple(small(-1), sum_of(relayed[1].point, relayed[2].point));
        if (how == OFF_CURVE)
            relayed->point.bytes[40] ^= 1;
        if (how == GIVES_ZERO)
            relayed->point = sum_of(relayed->point, with_zero_x);
        for (size_t l = 0; l < PL_ECDSA_OTHERS; l++)
            tag_for(relayed->tag[l], &sender[l], &a.request, 1, relayed->point);
        CHECK_ERR(ask(&a, 3, 0), GROUP_ELEMENT);
    }
    stop();
}

/* ---- One nonce for two digests -------------------------------------------------------------- */

/* Their parts would combine to a signature on a third digest. */
TEST(two_members_that_accept_different_digests_do_not_sign_together)
{
    struct attempt view[] = {plan_attempt("120", any_scalar()), plan_attempt("120", any_scalar())};
    start_with_p256_key();
    const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
    for (size_t at = 0; at < 2; at++)
        CHECK_OK(ask(&view[at], 1, at));
    for (size_t at = 0; at < 2; at++) {
        memcpy(view[at].request.salt[1 - at], view[1 - at].request.salt[1 - at],
               PL_ECDSA_SALT_BYTES);
        view[at].request.signers = pl_members_all(3);
        CHECK_OK(ask(&view[at], 2, at));
    }
    for (unsigned at = 0; at < 2; at++) {
        const struct pl_ecdsa_tagged_points *other = &view[1 - at].points[1 - at];
        struct pl_ecdsa_relayed *relayed = &view[at].relay.to[at];
        relayed->point = other->to[0].point;
        memcpy(relayed->tag[0], other->to[0].tag, PL_ECDSA_TAG_BYTES);
        tag_for(relayed->tag[1], &stolen, &view[at].request, at + 1, relayed->point);
        CHECK_ERR(ask(&view[at], 3, at), THRESHOLD_TAG);
    }
    stop();
}

TEST(repeated_salts_repeat_no_nonce_for_another_digest)
{
    const scalar h[] = {any_scalar(), any_scalar()};
    start_with_p256_key();
    const struct attempt a = without_entropy(3, "120", h[0]), b = without_entropy(3, "120", h[1]);
    const scalar nonce = over(minus(h[0], h[1]), minus(plain_s(&a), plain_s(&b)));
    CHECK(!is_key(key_from_nonce(&a, h[0], nonce), &a));

    const struct attempt again = without_entropy(3, "120", h[0]); /* it gives nothing new */
    CHECK(memcmp(again.part, a.part, sizeof(a.part)) == 0);
    stop();
}

/* A digest that is chosen after R would give a signature under a related key. */
TEST(the_digest_cannot_be_chosen_after_the_nonce_point)
{
    start_with_p256_key();
    struct attempt a = without_entropy(2, "120", any_scalar());
    const scalar late = plus(any_scalar(), times(a.relay.r, any_scalar()));
    memcpy(a.request.digest, late.bytes, sizeof(late.bytes));
    CHECK_ERR(ask(&a, 3, 0), THRESHOLD_NONCE);

    struct attempt with_ticket = without_entropy(2, "120", late);
    with_ticket.relay = a.relay;
    CHECK_ERR(ask(&with_ticket, 3, 0), THRESHOLD_TAG);
    stop();
}

/* ---- Equations for the key ------------------------------------------------------------------ */

/* If the sets had one session, their four nonces would come from three pieces that member 3 lacks.
 */
TEST(four_sets_of_signers_have_independent_nonces)
{
    static const char *const sets[] = {"120", "103", "203", "123"};
    static const int factor[] = {4, 2, 1, -3};
    const scalar h = any_scalar();
    scalar constant = small(0), slope = small(0);
    struct attempt a;
    start_with_p256_key();
    const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
    for (size_t i = 0; i < 4; i++) {
        a = without_entropy(3, sets[i], h);
        const scalar known = i < 3 ? known_sum(&stolen, &a.request, NONCE, 0) : small(0);
        constant = plus(constant, times(small(factor[i]), minus(known, over(h, plain_s(&a)))));
        slope = plus(slope, times(small(factor[i]), over(a.relay.r, plain_s(&a))));
    }
    CHECK(!is_key(over(constant, slope), &a));
    stop();
}

/* Without their masks, u and w would have the blinding as a common factor. */
TEST(the_parts_cannot_be_factored)
{
    const scalar h = any_scalar();
    scalar ratio[2], rise[2];
    start_with_p256_key();
    const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
    const struct attempt a = after_round(3, "120", h);
    const scalar r = a.relay.r, nonce = known_sum(&stolen, &a.request, NONCE, 3);
    for (int at = 0; at < 2; at++) {
        ratio[at] = over(a.part[at].w, a.part[at].u);
        rise[at] = over(minus(plus(h, times(r, share_of(&stolen))), times(ratio[at], nonce)),
                        small(at + 1 - 3));
    }
    const scalar nonce_slope = over(minus(rise[0], rise[1]), minus(ratio[0], ratio[1]));
    const scalar key_slope = over(minus(times(ratio[0], nonce_slope), rise[0]), r);
    CHECK(!is_key(minus(share_of(&stolen), times(small(3), key_slope)), &a));
    stop();
}

/* Adds to the share in a vault's memory, as an injected fault might. */
static void disturb_share(unsigned v, int error)
{
    const struct pl_ecdsa_member m = read_vault(v, 1);
    scalar secret[4];
    memcpy(secret, pl_span_sub(m.secret, 0, sizeof(secret)).p, sizeof(secret));
    secret[0] = plus(secret[0], small(error));
    overwrite_version(v, 1, PL_LIT(""), PL_ARR(secret));
}

/* No vault is read. Two pairs of answers would differ by the blinding, which gives the key. */
TEST(two_signers_do_not_repeat_round_three_with_a_fault)
{
    const scalar h = any_scalar();
    scalar blinding = small(0);
    start_with_p256_key();
    const struct attempt a = after_round(3, "120", h);
    struct attempt faulty = a;
    for (unsigned at = 0; at < 2; at++) {
        disturb_share(signer_at(&a, at), 1);
        CHECK_ERR(ask(&faulty, 3, at), THRESHOLD_NONCE);
        const scalar own = over(minus(faulty.part[at].w, a.part[at].w), a.relay.r);
        blinding = plus(blinding, times(lagrange(pl_members_all(2), at + 1), own));
    }
    CHECK(!is_key(key_from_nonce(&a, h, over(opened(&a).u, blinding)), &a));
    stop();
}

/* Members 2 and 3 share the piece that member 1 lacks. */
static scalar key_from_two_vaults(const struct attempt *a, scalar h,
                                  const struct pl_ecdsa_member *first, struct pl_span third_secret)
{
    struct pl_ecdsa_member third = *first;
    third.number = 3;
    third.secret = third_secret;
    const scalar nonce =
        plus(known_sum(first, &a->request, NONCE, 0), piece_of(&third, &a->request, 1, NONCE));
    return key_from_nonce(a, h, nonce);
}

TEST(one_vault_read_before_a_reshare_and_another_after_it_give_no_nonce)
{
    const scalar h = any_scalar();
    struct relay r;
    start_with_p256_key();
    const struct pl_span before = stored_secret(BROKEN);
    plan_reshare(&r, 2, MEMBERS, MEMBERS);
    CHECK_OK(run_all(&r));
    const struct pl_ecdsa_member after = read_vault(1, 1);
    const struct attempt a = after_round(3, "120", h);
    CHECK(!is_key(key_from_two_vaults(&a, h, &after, before), &a));
    CHECK(is_key(key_from_two_vaults(&a, h, &after, stored_secret(BROKEN)), &a));
    stop();
}

/* If a vacancy's pair keys read as zeros, member 3 could play it too, and would get the key from
 * one answer of member 1. */
TEST(a_vacancy_has_no_pair_key_and_is_no_signer)
{
    struct relay r;
    scalar zeros[4] = {0};
    start();
    plan_key(&r, "p256", 2, "120");
    leave_vacant(&r, "3");
    CHECK_OK(run_all(&r));
    CHECK(stored_secret(1).n == 3 * sizeof(scalar));
    const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
    struct pl_ecdsa_member vacancy = stolen;
    vacancy.number = 4;
    vacancy.secret = PL_ARR(zeros);

    struct attempt a = after_round(1, "120", any_scalar());
    struct attempt played = a;
    struct pl_ecdsa_relayed *relayed = &played.relay.to[0];
    played.request.signers = pl_member(1) | pl_member(3) | pl_member(4);
    relayed->point = base(small(1));
    tag_for(relayed->tag[0], &stolen, &played.request, 1, relayed->point);
    tag_for(relayed->tag[1], &vacancy, &played.request, 1, relayed->point);
    CHECK_ERR(ask(&played, 2, 0), THRESHOLD_SIGNERS);
    CHECK_OK(rounds(&a, 2, 2)); /* the signers may also change between the rounds */
    CHECK_ERR(ask(&played, 3, 0), THRESHOLD_SIGNERS);
    CHECK_OK(rounds(&a, 3, 3));

    plan_reshare(&r, 2, "120", MEMBERS);
    CHECK_OK(run_all(&r));
    CHECK(stored_secret(1).n == 4 * sizeof(scalar));
    CHECK_OK(sign_p256("103"));
    stop();
}

/* ---- What the client makes of wrong answers ------------------------------------------------- */

TEST(differing_points_make_their_two_senders_suspects)
{
    start_with_p256_key();
    const struct attempt honest = after_round(2, "203", any_scalar());
    for (size_t l = 0; l < PL_ECDSA_OTHERS; l++) {
        struct attempt a = honest;
        a.points[1].to[l].point = base(any_scalar());
        CHECK_ERR(relay_points(&a), THRESHOLD_PART);
        CHECK(a.suspects == (pl_member(3) | pl_member(l == 0 ? 4 : 2)));
    }
    struct attempt a = honest; /* two equal copies that are not on the curve */
    a.points[1].to[0].point.bytes[40] ^= 1;
    a.points[2].to[0].point.bytes[40] ^= 1;
    CHECK_ERR(relay_points(&a), THRESHOLD_PART);
    CHECK(a.suspects == a.request.signers);
    stop();
}

TEST(a_wrong_part_gives_no_signature)
{
    start_with_p256_key();
    const struct attempt honest = after_round(3, "120", any_scalar());
    const scalar u = honest.part[2].u, w = honest.part[2].w;
    const scalar cancelling = minus(u, over(opened(&honest).u, lagrange(pl_members_all(3), 3)));
    const struct pl_ecdsa_part wrong[] = {{plus(u, small(1)), w},   {u, plus(w, small(1))},
                                          {plus(u, u), plus(w, w)}, {small(0), small(0)},
                                          {above_q(1), w},          {cancelling, w}};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        struct attempt a = honest;
        a.part[2] = wrong[i];
        CHECK_ERR(combine(&a), THRESHOLD_PART);
    }
    stop();
}

/* Members 1 and 3 have the weights 3 and 1, so these parts have the right sum. */
TEST(a_part_lies_between_1_and_q_minus_1)
{
    start_with_p256_key();
    const struct attempt honest = after_round(3, "120", any_scalar());
    for (unsigned value = 0; value < 2; value++) {
        struct attempt a = honest;
        a.part[0].u = plus(a.part[0].u, over(minus(a.part[2].u, small((int)value)), small(3)));
        a.part[2].u = above_q(value);
        CHECK_ERR(combine(&a), THRESHOLD_PART);
        a.part[2].u = small((int)value);
        CHECK(pl_err_code(combine(&a)) == (value ? PL_E_OK : PL_E_THRESHOLD_PART));
    }
    stop();
}
