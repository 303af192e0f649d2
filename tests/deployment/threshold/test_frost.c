#include "ceremony.h"
#include "vectors.h"

#include <string.h>

static struct group g;
static struct signing s;
static uint8_t signature[PL_ED25519_SIG_BYTES];
static pl_member_set faulty;

static pl_err aggregate(void)
{
    return pl_frost_aggregate(signature, &faulty, &g.key, &s.request, s.answers);
}

static pl_err first_member_signs(void)
{
    const pl_err e =
        pl_frost_sign(&s.answer[0], &s.nonce[0], &g.key, &g.share[0], &s.request, s.check);
    CHECK(pl_span_zero(pl_span(&s.nonce[0], sizeof(s.nonce[0]))));
    CHECK(pl_span_zero(PL_ARR(s.answer[0].share)) == (e != PL_OK));
    return e;
}

static void deal_vector(const json_t *inputs)
{
    struct pl_polynomial f = {.k = 2};
    CHECK_OK(pl_scalar_read(&f.coefficient[0], hex(inputs, "group_secret_key").p));
    CHECK_OK(pl_scalar_read(&f.coefficient[1],
                            hex_of(item(inputs, "share_polynomial_coefficients", 0)).p));
    pl_polynomial_commit(&g.key, &f, 3);
    CHECK_BYTES(PL_ARR(g.key.commitment[0].bytes), hex(inputs, "group_public_key"));
    for (unsigned i = 0; i < 3; i++) {
        const struct pl_span want = hex(item(inputs, "participant_shares", i), "participant_share");
        struct pl_scalar got;
        pl_polynomial_evaluate(&got, &f, i + 1);
        CHECK_BYTES(PL_ARR(got.bytes), want);
        CHECK_OK(pl_threshold_share_read(&g.share[i], &g.key, i + 1, want.p));
    }
}

TEST(the_vector_of_rfc_9591)
{
    json_t *root = load_vectors("vectors/frost/frost-ed25519-sha512.json");
    NEED(root);
    struct pl_wr w = pl_wr_fixed(s.commitments, sizeof(s.commitments));
    deal_vector(json_object_get(root, "inputs"));
    for (size_t i = 0; i < 2; i++) { /* members 1 and 3 */
        const json_t *v = item(json_object_get(root, "round_one_outputs"), "outputs", i);
        struct pl_frost_nonce *nonce = &s.nonce[2 * i];
        uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
        memcpy(entropy, hex(v, "hiding_nonce_randomness").p, 32);
        memcpy(entropy + 32, hex(v, "binding_nonce_randomness").p, 32);
        pl_frost_commit(nonce, &g.share[2 * i], entropy);
        CHECK_BYTES(PL_ARR(nonce->hiding.bytes), hex(v, "hiding_nonce"));
        CHECK_BYTES(PL_ARR(nonce->binding.bytes), hex(v, "binding_nonce"));
        CHECK_BYTES(pl_span(nonce->commitment, 32), hex(v, "hiding_nonce_commitment"));
        CHECK_BYTES(pl_span(nonce->commitment + 32, 32), hex(v, "binding_nonce_commitment"));
        pl_wr_bytes(&w, PL_ARR(nonce->commitment));
    }
    s.request = (struct pl_frost_request){0x5, pl_wr_span(&w),
                                          hex(json_object_get(root, "inputs"), "message")};
    CHECK_OK(pl_edwards_self_test(&s.check));
    CHECK_OK(signing_answer(&s, &g));
    CHECK_OK(aggregate());
    for (size_t i = 0; i < 2; i++)
        CHECK_BYTES(
            s.answers[2 * i],
            hex(item(json_object_get(root, "round_two_outputs"), "outputs", i), "sig_share"));
    CHECK_BYTES(PL_ARR(signature), hex(json_object_get(root, "final_output"), "sig"));
    json_decref(root);
}

TEST(an_imported_key_keeps_its_public_key_and_any_k_members_sign)
{
    uint8_t seed[PL_ED25519_SEED_BYTES], public_key[PL_ED25519_PUB_BYTES];
    test_fill(seed, sizeof(seed), 1);
    CHECK_OK(pl_ed25519_public(public_key, seed));
    NEED(CHECK_OK(pl_threshold_deal(&g.key, g.share, 3, 4, seed, fresh_entropy())));
    CHECK_BYTES(PL_ARR(g.key.commitment[0].bytes), PL_ARR(public_key));
    for (pl_member_set set = 1; set <= pl_members_all(4); set++)
        if (pl_members_count(set) >= 3)
            CHECK_OK(group_sign(&g, set));
        else
            CHECK_ERR(group_sign(&g, set), THRESHOLD_SIGNERS);
    g.key.k = 2; /* two members that ignore the threshold get no signature either */
    CHECK_ERR(group_sign(&g, 0x3), THRESHOLD_PART);
}

TEST(the_limits_of_a_sharing)
{
    const uint8_t seed[PL_ED25519_SEED_BYTES] = {1};
    CHECK_ERR(pl_threshold_deal(&g.key, g.share, 1, 3, seed, fresh_entropy()), THRESHOLD_PARAMS);
    CHECK_ERR(pl_threshold_deal(&g.key, g.share, 4, 3, seed, fresh_entropy()), THRESHOLD_PARAMS);
    CHECK_ERR(pl_threshold_deal(&g.key, g.share, 2, 17, seed, fresh_entropy()), THRESHOLD_PARAMS);
    group_deal(&g, PL_MEMBERS_MAX, PL_MEMBERS_MAX);
    CHECK_OK(group_sign(&g, pl_members_all(PL_MEMBERS_MAX)));
}

TEST(a_dealt_share_must_match_the_commitments)
{
    struct pl_threshold_share got;
    struct pl_polynomial f;
    group_deal(&g, 2, 3);
    CHECK_OK(pl_threshold_share_read(&got, &g.key, 2, g.share[1].secret.bytes));
    CHECK_ERR(pl_threshold_share_read(&got, &g.key, 1, g.share[1].secret.bytes), THRESHOLD_SHARE);
    CHECK(pl_span_zero(pl_span(&got, sizeof(got))));
    /* Values of the polynomial, but of no member */
    pl_polynomial_generate(&f, 2, NULL, PL_LIT("stream"));
    pl_polynomial_commit(&g.key, &f, 3);
    CHECK_ERR(pl_threshold_share_read(&got, &g.key, 0, f.coefficient[0].bytes), THRESHOLD_SHARE);
    pl_polynomial_evaluate(&g.share[3].secret, &f, 4);
    CHECK_ERR(pl_threshold_share_read(&got, &g.key, 4, g.share[3].secret.bytes), THRESHOLD_SHARE);
}

TEST(an_encoded_key_has_exactly_k_valid_commitments)
{
    uint8_t bytes[PL_THRESHOLD_KEY_MAX];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    struct pl_threshold_key got;
    group_deal(&g, 3, 5);
    pl_threshold_key_write(&w, &g.key);
    CHECK_OK(pl_threshold_key_read(&got, pl_wr_span(&w)));
    CHECK(memcmp(&got, &g.key, sizeof(got)) == 0);
    bytes[0] = 2;
    CHECK_ERR(pl_threshold_key_read(&got, pl_wr_span(&w)), TRAILING);
    bytes[0] = 4;
    CHECK_ERR(pl_threshold_key_read(&got, pl_wr_span(&w)), TRUNCATED);
    bytes[0] = 3;
    add_order_2(bytes + w.n - PL_POINT_BYTES);
    CHECK_ERR(pl_threshold_key_read(&got, pl_wr_span(&w)), GROUP_ELEMENT);
    memcpy(bytes + w.n - PL_POINT_BYTES, &PL_POINT_IDENTITY, PL_POINT_BYTES); /* a lower degree */
    CHECK_ERR(pl_threshold_key_read(&got, pl_wr_span(&w)), GROUP_ELEMENT);
    bytes[1] = 2;
    CHECK_ERR(pl_threshold_key_read(&got, pl_wr_span(&w)), THRESHOLD_PARAMS);
}

TEST(a_nonce_signs_once)
{
    struct pl_frost_nonce taken;
    group_deal(&g, 2, 3);
    signing_commit(&s, &g, 0x3);
    CHECK_OK(first_member_signs());
    s.request.message = PL_LIT("another message");
    CHECK_ERR(first_member_signs(), THRESHOLD_NONCE);

    signing_commit(&s, &g, 0x3);
    pl_frost_take_nonce(&taken, &s.nonce[0]);
    CHECK_ERR(first_member_signs(), THRESHOLD_NONCE);
    pl_frost_take_nonce(&s.nonce[0], &taken);
    CHECK_OK(first_member_signs());
}

TEST(a_commitment_from_before_a_restart_is_refused)
{
    group_deal(&g, 2, 3);
    signing_commit(&s, &g, 0x3);
    pl_frost_commit(&s.nonce[0], &g.share[0], fresh_entropy());
    CHECK_ERR(first_member_signs(), THRESHOLD_SIGNERS);
}

TEST(a_wrong_list_of_signers_is_refused_and_spends_the_nonce)
{
    static const pl_member_set lists[] = {0, 0x1, 0x6, 0x7, 0x9, 0x80000001};
    group_deal(&g, 2, 3);
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
        signing_commit(&s, &g, 0x3);
        s.request.signers = lists[i];
        CHECK_ERR(first_member_signs(), THRESHOLD_SIGNERS);
    }
    signing_commit(&s, &g, 0x3);
    s.request.commitments.n++;
    CHECK_ERR(first_member_signs(), THRESHOLD_SIGNERS);
}

TEST(a_commitment_outside_the_group_is_refused)
{
    uint8_t *second = s.commitments + PL_FROST_COMMITMENT_BYTES;
    group_deal(&g, 2, 3);
    for (size_t i = 0; i < 8; i++) {
        uint8_t *point = second + i % 2 * PL_POINT_BYTES;
        signing_commit(&s, &g, 0x3);
        CHECK_OK(pl_frost_check_commitment(pl_span(second, PL_FROST_COMMITMENT_BYTES)));
        CHECK_ERR(pl_frost_check_commitment(pl_span(second, PL_POINT_BYTES)), GROUP_ELEMENT);
        if (i >= 4)
            CHECK_OK(pl_edwards_self_test(&s.check));
        if (i % 4 < 2)
            add_order_2(point);
        else
            memcpy(point, &PL_POINT_IDENTITY, PL_POINT_BYTES);
        CHECK_ERR(pl_frost_check_commitment(pl_span(second, PL_FROST_COMMITMENT_BYTES)),
                  GROUP_ELEMENT);
        CHECK_ERR(first_member_signs(), GROUP_ELEMENT);
        CHECK_ERR(aggregate(), GROUP_ELEMENT);
    }
}

TEST(every_wrong_signature_share_is_named)
{
    group_deal(&g, 3, 6);
    signing_commit(&s, &g, 0x3d);
    NEED(CHECK_OK(signing_answer(&s, &g)));
    CHECK(aggregate() == PL_OK && faulty == 0);
    s.answer[2].share[0] ^= 1;
    CHECK_ERR(aggregate(), THRESHOLD_PART);
    CHECK(faulty == pl_member(3) && pl_span_zero(PL_ARR(signature)));
    s.answer[3].share[31] |= 0x80;
    s.answers[4].n--;
    memset(s.answer[5].share, 0, PL_FROST_SHARE_BYTES);
    CHECK_ERR(aggregate(), THRESHOLD_PART);
    CHECK(faulty == 0x3c);
}

TEST(a_stated_group_commitment_gives_the_same_signature_or_none)
{
    uint8_t quick[PL_ED25519_SIG_BYTES];
    group_deal(&g, 2, 3);
    signing_commit(&s, &g, 0x5);
    NEED(CHECK_OK(signing_answer(&s, &g)));
    s.answer[0].group_commitment[31] ^= 0x80;
    CHECK(!pl_frost_combine(quick, s.answer[0].group_commitment, &g.key, &s.request, s.answers));
    CHECK(pl_span_zero(PL_ARR(quick)));
    CHECK(aggregate() == PL_OK && faulty == 0);
    CHECK(pl_frost_combine(quick, s.answer[2].group_commitment, &g.key, &s.request, s.answers));
    CHECK_BYTES(PL_ARR(quick), PL_ARR(signature));
    s.answer[0].share[0] ^= 1;
    CHECK(!pl_frost_combine(quick, s.answer[2].group_commitment, &g.key, &s.request, s.answers));
}

TEST(the_weights_of_every_pair_of_members_match_an_inversion)
{
    PL_EACH_MEMBER(member, pl_members_all(PL_MEMBERS_MAX))
        PL_EACH_MEMBER(other, ~pl_member(member)) {
            const struct pl_scalar x = pl_scalar_of((uint8_t)other);
            struct pl_scalar got, want = pl_scalar_of((uint8_t)member);
            pl_scalar_sub(&want, &x, &want);
            pl_scalar_invert(&want, &want);
            pl_scalar_mul(&want, &want, &x);
            pl_lagrange(&got, pl_member(member) | pl_member(other), member);
            CHECK_BYTES(PL_ARR(got.bytes), PL_ARR(want.bytes));
        }
}

TEST_MAIN()
