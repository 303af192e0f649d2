/* Generation, rotation, reshare and import of a P-256 key. The broken vault is member and dealer 3.
 */
#include "attempt.h"

#include <string.h>

#define HONEST "123"
enum { FORGER = 3, PAIR_KEY_AT = sizeof(uint32_t), PROMISE_AT = PAIR_KEY_AT + PL_X25519_BYTES };

static struct pl_ecdsa_line any_line(void)
{
    return (struct pl_ecdsa_line){{any_scalar(), any_scalar()}};
}

/* ---- What the broken dealer sends ----------------------------------------------------------- */

/* A dealing with one run. */
struct dealing {
    struct pl_ecdsa_points points;
    scalar share[4][2]; /* for each member; the second is only sent in a box that is too long */
    size_t share_bytes;
};

static struct dealing dealing_of(struct pl_ecdsa_line line)
{
    struct dealing d = {.points = points_of(&line), .share_bytes = sizeof(scalar)};
    for (unsigned i = 1; i <= 4; i++)
        d.share[i - 1][0] = value_at(&line, i);
    return d;
}

static void forge_deal(struct relay *r, const struct dealing *d)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    pl_wr_bytes(&out, pl_span(&d->points, sizeof(d->points)));
    for (size_t i = 0; i < 4; i++) {
        struct pl_wr box PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
        seal_box(&box, r, FORGER, (unsigned)(MEMBERS[i] - '0'),
                 pl_span(d->share[i], d->share_bytes));
        pl_wr_vec(&out, pl_wr_span(&box));
    }
    forge(r, DEAL, BROKEN, pl_wr_span(&out));
}

static void forge_offer(struct relay *r, size_t at, const uint8_t field[static 32])
{
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = unsigned_copy(r, OPEN);
    memcpy(offer.p + at, field, 32);
    forge(r, OPEN, BROKEN, pl_wr_span(&offer));
}

static void forge_promise(struct relay *r, const struct pl_ecdsa_points *points)
{
    uint8_t terms[PL_SHA256_BYTES], promise[PL_ECDSA_PROMISE_BYTES];
    CHECK_OK(pl_sha256_one(NULL, terms, pl_span_str(text_of(PL_API_terms, &r->m))));
    CHECK_OK(pl_ecdsa_promise(promise, terms, FORGER, points));
    forge_offer(r, PROMISE_AT, promise);
}

static void open_ceremony(struct relay *r, enum pl_api_ceremony_kind kind)
{
    if (kind == PL_API_CEREMONY_GENERATE)
        plan_key(r, "p256", 2, MEMBERS);
    else if (kind == PL_API_CEREMONY_ROTATE)
        plan_rotation(r, 2, MEMBERS);
    else
        plan_reshare(r, 2, MEMBERS, MEMBERS);
    CHECK_OK(run(r, OPEN, OPEN));
}

/* The honest dealers deal, after the broken one has promised these points. */
static void deal_after_promise(struct relay *r, const struct pl_ecdsa_points *points)
{
    if (r->m.kind != PL_API_CEREMONY_RESHARE)
        forge_promise(r, points);
    CHECK_OK(steps(r, DEAL, HONEST));
}

/* What member 1 says to this dealing. A refusal must name the dealer. */
static pl_err certify(struct relay *r, struct dealing d)
{
    forge_deal(r, &d);
    const pl_err e = step(r, CERTIFY, 1);
    CHECK(e == PL_OK || blames(1, BROKEN));
    return e;
}

/* A line that the broken vault may deal in this ceremony. */
static struct pl_ecdsa_line proper_line(const struct relay *r)
{
    struct pl_ecdsa_line line = any_line();
    if (r->m.kind == PL_API_CEREMONY_RESHARE) {
        const struct pl_ecdsa_member stolen = read_vault(BROKEN, 1);
        line.coefficient[0] = share_of(&stolen);
    }
    return line;
}

/* A generation comes last, because it replaces the key that the relay works on. */
static const enum pl_api_ceremony_kind kinds[] = {PL_API_CEREMONY_RESHARE, PL_API_CEREMONY_ROTATE,
                                                  PL_API_CEREMONY_GENERATE};
enum { KINDS = sizeof(kinds) / sizeof(*kinds) };

/* ---- The last dealer ------------------------------------------------------------------------ */

static point first_point(const struct relay *r, unsigned v)
{
    point p;
    memcpy(p.bytes, pl_span_sub(r->data[DEAL][v], 0, sizeof(p.bytes)).p, sizeof(p.bytes));
    return p;
}

/* With this line, the broken dealer has a signature under the new key that nobody has made. */
static struct pl_ecdsa_line line_for_forgery(const struct relay *r)
{
    const scalar target = any_scalar(), u1 = any_scalar(), u2 = any_scalar();
    const point honest = sum_of(sum_of(first_point(r, 1), first_point(r, 2)), first_point(r, 3));
    const scalar x = x_of(sum_of(base(u1), multiple(u2, honest)));
    const scalar signature[] = {x, over(x, u2)};
    const scalar constant = over(minus(times(u1, signature[1]), target), x);
    const point key = sum_of(honest, base(constant));
    CHECK_OK(pl_p256_verify(vault->c, key.bytes, target.bytes, PL_ARR(signature).p));
    return (struct pl_ecdsa_line){{constant, any_scalar()}};
}

TEST(the_last_dealer_must_keep_its_promise)
{
    start_with_p256_key();
    for (size_t kind = 1; kind < KINDS; kind++) {
        const struct pl_ecdsa_line line = any_line();
        const struct dealing promised = dealing_of(line);
        struct relay r;
        open_ceremony(&r, kinds[kind]);
        deal_after_promise(&r, &promised.points);
        CHECK_ERR(certify(&r, dealing_of(line_for_forgery(&r))), DKG_DEALING);
        const struct pl_ecdsa_line tilted = {{line.coefficient[0], any_scalar()}};
        CHECK_ERR(certify(&r, dealing_of(tilted)), DKG_DEALING);
        CHECK_OK(certify(&r, promised));
    }
    stop();
}

TEST(a_promise_of_zeros_allows_no_line)
{
    struct relay r;
    start();
    open_ceremony(&r, PL_API_CEREMONY_GENERATE);
    forge_offer(&r, PROMISE_AT, (uint8_t[PL_ECDSA_PROMISE_BYTES]){0});
    CHECK_OK(steps(&r, DEAL, HONEST));
    CHECK_ERR(certify(&r, dealing_of(line_for_forgery(&r))), DKG_DEALING);
    stop();
}

TEST(no_line_is_dealt_again_for_a_later_promise)
{
    struct relay r;
    start_with_p256_key();
    for (size_t kind = 1; kind < KINDS; kind++) {
        open_ceremony(&r, kinds[kind]);
        CHECK_OK(run(&r, DEAL, DEAL));
        const struct dealing chosen = dealing_of(line_for_forgery(&r));
        forge_promise(&r, &chosen.points);
        forge_deal(&r, &chosen);
        CHECK_ERR(step(&r, CERTIFY, 1), CEREMONY_SIGNATURE); /* the dealings cover the old offer */
        EACH_VAULT(v, HONEST)
        CHECK_ERR(step(&r, DEAL, v), CEREMONY_CLOSED);
        if (kinds[kind] != PL_API_CEREMONY_ROTATE)
            continue;
        const point shown = first_point(&r, 1);
        CHECK_OK(step(&r, OPEN, 1));
        CHECK_OK(step(&r, DEAL, 1));
        CHECK(!same_point(first_point(&r, 1), shown));
    }
    stop();
}

/* ---- Wrong dealings and offers -------------------------------------------------------------- */

TEST(a_dealt_share_must_match_the_points_and_have_its_size)
{
    start_with_p256_key();
    for (size_t kind = 0; kind < KINDS; kind++) {
        struct relay r;
        open_ceremony(&r, kinds[kind]);
        const struct dealing proper = dealing_of(proper_line(&r));
        struct dealing wrong[] = {proper, proper, proper, proper};
        deal_after_promise(&r, &proper.points);
        wrong[0].share[0][0] = plus(proper.share[0][0], small(1));
        wrong[1].share[0][0] = proper.share[1][0];
        wrong[2].share_bytes--;
        wrong[3].share_bytes *= 2;
        for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
            CHECK_ERR(certify(&r, wrong[i]), DKG_SHARE);

        forge_deal(&r, &proper);
        struct pl_wr longer PL_CLEANUP(pl_wr_free) = unsigned_copy(&r, DEAL);
        pl_wr_u8(&longer, 0);
        const size_t sizes[] = {0, sizeof(proper.points), longer.n - 2, longer.n};
        for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
            forge(&r, DEAL, BROKEN, pl_span(longer.p, sizes[i]));
            CHECK(CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING) && blames(1, BROKEN));
        }
        CHECK_OK(certify(&r, proper));
    }
    stop();
}

TEST(a_dealt_share_lies_between_1_and_q_minus_1)
{
    start();
    for (unsigned value = 0; value < 2; value++) {
        const scalar slope = any_scalar();
        struct dealing d =
            dealing_of((struct pl_ecdsa_line){{minus(small((int)value), slope), slope}});
        struct relay r;
        open_ceremony(&r, PL_API_CEREMONY_GENERATE);
        deal_after_promise(&r, &d.points);
        d.share[0][0] = above_q(value);
        CHECK_ERR(certify(&r, d), DKG_SHARE);
        d.share[0][0] = small((int)value);
        CHECK(pl_err_code(certify(&r, d)) == (value ? PL_E_OK : PL_E_DKG_SHARE));
    }
    stop();
}

TEST(a_dealt_point_must_be_on_the_curve)
{
    start_with_p256_key();
    for (size_t kind = 0; kind < KINDS; kind++)
        for (size_t i = 0; i < 3; i++) {
            struct relay r;
            open_ceremony(&r, kinds[kind]);
            struct pl_ecdsa_line line = proper_line(&r);
            struct dealing d = dealing_of(line);
            if (i < 2) {
                d.points.point[i].bytes[40] ^= 1;
            } else { /* zeros are no encoding of the identity, which would fit this share */
                d.points.point[1] = (point){{0}};
                d.share[0][0] = line.coefficient[0];
            }
            deal_after_promise(&r, &d.points);
            CHECK_ERR(certify(&r, d), DKG_SHARE);
        }
    stop();
}

TEST(a_dealer_of_a_reshare_passes_on_its_own_share)
{
    struct relay r;
    start_with_p256_key();
    open_ceremony(&r, PL_API_CEREMONY_RESHARE);
    CHECK_OK(steps(&r, DEAL, HONEST));
    const struct pl_ecdsa_line proper = proper_line(&r);
    const scalar own = proper.coefficient[0], weighted = times(own, lagrange(0xf, FORGER));
    const scalar wrong[] = {plus(own, small(1)), minus(small(0), own), weighted};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        CHECK_ERR(certify(&r, dealing_of((struct pl_ecdsa_line){{wrong[i], any_scalar()}})),
                  RESHARE_KEY);
    CHECK_OK(certify(&r, dealing_of(proper)));
    stop();
}

/* Every share would be the key. To deal this line, the test reads the honest dealers' slopes. */
TEST(the_slopes_of_a_reshare_must_not_cancel)
{
    struct relay r;
    scalar honest = small(0);
    start_with_p256_key();
    open_ceremony(&r, PL_API_CEREMONY_RESHARE);
    EACH_VAULT(v, HONEST)
    {
        scalar slope;
        opening_secret(slope.bytes, sizeof(slope.bytes), v, PL_LIT("ecdsa line\0\0\0\1\1\0"));
        honest = plus(honest, times(slope, lagrange(0xf, (unsigned)participant_of(&r, v)->dealer)));
    }
    CHECK_OK(steps(&r, DEAL, HONEST));
    struct pl_ecdsa_line line = proper_line(&r);
    line.coefficient[1] = over(minus(small(0), honest), lagrange(0xf, FORGER));
    const struct dealing d = dealing_of(line);
    forge_deal(&r, &d);
    CHECK_ERR(step(&r, CERTIFY, 1), GROUP_ELEMENT);
    stop();
}

/* Anybody could compute the pair keys that follow from these X25519 keys. */
TEST(an_x25519_key_of_small_order_gives_no_pair_key)
{
    static const char *const small_order[] = {
        "0000000000000000000000000000000000000000000000000000000000000000",
        "0100000000000000000000000000000000000000000000000000000000000000",
        "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800"};
    start_with_p256_key();
    for (size_t i = 0; i < KINDS; i++) {
        struct relay r;
        open_ceremony(&r, kinds[i]);
        const struct dealing d = dealing_of(proper_line(&r));
        forge_offer(&r, PAIR_KEY_AT, test_hex(small_order[i]).p);
        deal_after_promise(&r, &d.points);
        CHECK_ERR(certify(&r, d), GROUP_ELEMENT);
    }
    stop();
}

TEST(an_offer_has_the_pair_key_the_promise_and_the_key_of_the_channel)
{
    static const uint8_t keys[97] = {9};
    static const size_t sizes[] = {0, 32, 64, 95, 97};
    struct relay r;
    start();
    open_ceremony(&r, PL_API_CEREMONY_GENERATE);
    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        struct pl_wr offer PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
        pl_wr_vec(&offer, pl_span(keys, sizes[i]));
        pl_wr_vec(&offer, PL_LIT(""));
        forge(&r, OPEN, BROKEN, pl_wr_span(&offer));
        CHECK(CHECK_ERR(step(&r, DEAL, 1), CEREMONY_SIGNATURE) && blames(1, BROKEN));
    }
    stop();
}

/* ---- Imports -------------------------------------------------------------------------------- */

TEST(an_imported_share_must_match_the_points_of_the_terms)
{
    const struct pl_ecdsa_line line = any_line();
    const scalar own[] = {value_at(&line, 1), value_at(&line, 2)};
    struct relay r;
    start();
    import_line(&r, &line, MEMBERS);
    const struct pl_span wrong[] = {PL_ARR(own[1].bytes), pl_span(own, sizeof(scalar) - 1),
                                    PL_ARR(own)};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        deal_imported_share(&r, 1, wrong[i]);
        CHECK_ERR(step(&r, CERTIFY, 1), DKG_SHARE);
    }
    deal_imported_share(&r, 1, PL_ARR(own[0].bytes));
    CHECK_OK(run(&r, CERTIFY, COMMIT));
    const struct attempt a = after_round(3, "103", any_scalar());
    CHECK(same_point(a.key.point[0], base(line.coefficient[0])));
    stop();
}

TEST(an_imported_sharing_has_the_sizes_of_the_terms_and_points_on_the_curve)
{
    static const struct {
        size_t at, bytes;
        uint8_t flipped;
        enum pl_code code;
    } cases[] = {{0, PL_ECDSA_SHARING_BYTES, 0, PL_E_OK},
                 {0, PL_ECDSA_SHARING_BYTES, 1, PL_E_DKG_DEALING},
                 {1, PL_ECDSA_SHARING_BYTES, 1, PL_E_DKG_DEALING},
                 {0, PL_ECDSA_SHARING_BYTES - 1, 0, PL_E_DKG_DEALING},
                 {0, PL_ECDSA_SHARING_BYTES + 1, 0, PL_E_DKG_DEALING},
                 {40, PL_ECDSA_SHARING_BYTES, 1, PL_E_DKG_SHARE},
                 {100, PL_ECDSA_SHARING_BYTES, 1, PL_E_DKG_SHARE}};
    const struct pl_ecdsa_line line = any_line();
    const struct pl_ecdsa_points points = points_of(&line);
    const scalar share = value_at(&line, 1);
    start();
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        uint8_t sharing[PL_ECDSA_SHARING_BYTES + 1] = {2, 4};
        struct relay r;
        memcpy(sharing + 2, &points, sizeof(points));
        sharing[cases[i].at] ^= cases[i].flipped;
        plan_key(&r, "p256", 2, MEMBERS);
        make_import(&r, pl_span(sharing, cases[i].bytes));
        CHECK_OK(run(&r, OPEN, OPEN));
        deal_imported_share(&r, 1, PL_ARR(share.bytes));
        CHECK(pl_err_code(step(&r, CERTIFY, 1)) == cases[i].code);
    }
    stop();
}

/* ---- Terms ---------------------------------------------------------------------------------- */

TEST(the_threshold_is_2_and_there_are_3_to_8_members)
{
    static const uint8_t ninth[32] = {9};
    struct relay r;
    start_with_p256_key();
    plan_reshare(&r, 3, MEMBERS, "12034");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_PARAMS);
    plan_reshare(&r, 2, MEMBERS, "12");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_PARAMS);
    plan_key(&r, "p256", 3, "01234");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_PARAMS);
    plan_key(&r, "p256", 2, "01");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_PARAMS);
    plan_key(&r, "p256", 2, "01234567");
    leave_vacant(&r, "0");
    r.absent[0] = PL_ARR(ninth);
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_PARAMS);
    plan_key(&r, "p256", 2, "01"); /* two members could not sign */
    leave_vacant(&r, "2");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_FEW);
    stop();
}

TEST(other_curves_and_a_fault_check_are_refused)
{
    static const char *const types[] = {"p384", "secp256k1", "p256_ecdh"};
    struct relay r;
    start();
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        plan_key(&r, types[i], 2, MEMBERS);
        CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_TYPE);
    }
    plan_key(&r, "p256", 2, MEMBERS);
    r.fault_check = true;
    CHECK_ERR(step(&r, OPEN, 1), USE_MEMBER);
    r.fault_check = false;
    CHECK_OK(step(&r, OPEN, 1));
    stop();
}

/* ---- What a reshare replaces ---------------------------------------------------------------- */

TEST(a_vote_retires_the_old_share_in_every_round)
{
    struct relay r;
    start_with_p256_key();
    plan_reshare(&r, 2, MEMBERS, "1204");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    struct attempt a[] = {plan_attempt("123", any_scalar()), after_round(1, "123", any_scalar()),
                          after_round(2, "123", any_scalar())};
    CHECK_OK(steps(&r, VOTE, "13")); /* one stays, and one leaves */
    for (unsigned round = 1; round <= 3; round++) {
        CHECK_ERR(ask(&a[round - 1], round, 0), RESHARE_UNFINISHED);
        CHECK_OK(ask(&a[round - 1], round, 1));
        CHECK_ERR(ask(&a[round - 1], round, 2), RESHARE_UNFINISHED);
    }
    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK(stored_secret(3).n == 0);
    CHECK_ERR(sign_p256("123"), NOT_A_MEMBER);
    CHECK_OK(sign_p256("124"));
    stop();
}

static void expect_new(struct pl_wr *seen, struct pl_span secret)
{
    CHECK(!seen->n || !memmem(seen->p, seen->n, secret.p, secret.n));
    pl_wr_bytes(seen, secret);
}

static void expect_new_secrets(struct pl_wr *seen, uint32_t version)
{
    struct pl_ecdsa_member m[4];
    for (unsigned i = 1; i <= 4; i++) {
        m[i - 1] = read_vault((unsigned)(MEMBERS[i - 1] - '0'), version);
        expect_new(seen, pl_span_sub(m[i - 1].secret, 0, sizeof(scalar)));
        for (unsigned j = 1; j < i; j++) {
            CHECK_BYTES(pair_key(&m[i - 1], j), pair_key(&m[j - 1], i));
            expect_new(seen, pair_key(&m[i - 1], j));
        }
    }
}

TEST(each_epoch_and_each_reshare_has_new_shares_and_pair_keys)
{
    struct pl_wr seen PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct relay r;
    start_with_p256_key();
    plan_rotation(&r, 2, MEMBERS);
    for (int ceremonies = 0; ceremonies < 3; ceremonies++) {
        CHECK_OK(run_all(&r));
        expect_new_secrets(&seen, 1);
        expect_new_secrets(&seen, 2);
        plan_reshare(&r, 2, MEMBERS, MEMBERS);
    }
    stop();
}
