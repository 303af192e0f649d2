#include "ceremony.h"

#include <string.h>

static struct ceremony c;
static struct group old, next;
static struct pl_dkg view;
static pl_member_set faulty;

static pl_err reshare(unsigned k, unsigned n, pl_member_set dealers)
{
    ceremony_plan(&c, k, n, &old, dealers);
    PL_TRY(ceremony_deal(&c));
    PL_TRY(ceremony_complete(&c, &next));
    CHECK(pl_point_eq(&next.key.commitment[0], &old.key.commitment[0]));
    CHECK(next.key.k == k && next.key.n == n);
    return PL_OK;
}

TEST(a_refresh_keeps_the_public_key_and_makes_old_shares_useless)
{
    group_deal(&old, 2, 3);
    ceremony_plan(&c, 2, 3, &old, 0x7);
    /* Each vault has both roles, with one ceremony key. */
    memcpy(c.dealer_secret, c.member_secret, sizeof(c.dealer_secret));
    memcpy(c.terms.dealer_key, c.terms.member_key, sizeof(c.terms.dealer_key));
    NEED(CHECK_OK(ceremony_deal(&c)) && CHECK_OK(ceremony_complete(&c, &next)));
    CHECK(pl_point_eq(&next.key.commitment[0], &old.key.commitment[0]));
    CHECK_OK(group_sign(&next, 0x5));
    next.share[0] = old.share[0];
    CHECK_ERR(group_sign(&next, 0x5), THRESHOLD_PART);
}

TEST(a_lost_member_is_replaced_and_the_threshold_rises_and_falls)
{
    group_deal(&old, 2, 4);
    NEED(CHECK_OK(reshare(2, 4, 0xd)));
    CHECK_OK(group_sign(&next, 0x3));
    old = next;
    NEED(CHECK_OK(reshare(4, 5, 0x7)));
    CHECK_OK(group_sign(&next, 0x1e));
    old = next;
    NEED(CHECK_OK(reshare(2, 2, 0x1b)));
    CHECK_OK(group_sign(&next, 0x3));
}

TEST(the_quorum_can_sign_and_leaves_too_few_to_sign_or_reshare)
{
    for (unsigned n = 2; n <= PL_MEMBERS_MAX; n++)
        for (unsigned k = 2; k <= n; k++) {
            const unsigned q = pl_reshare_quorum(&(struct pl_threshold_key){.k = k, .n = n});
            CHECK(q >= k && q <= n && n - q < k && n - q < q);
        }
}

TEST(half_of_the_members_reshare_only_with_the_owners)
{
    group_deal(&old, 2, 4);
    CHECK_ERR(reshare(2, 2, 0x3), RESHARE_QUORUM);
    c.terms.owners_approved = true;
    NEED(CHECK_OK(ceremony_deal(&c)) && CHECK_OK(ceremony_complete(&c, &next)));
    CHECK_OK(group_sign(&next, 0x3));
    c.terms.dealers = 0x1;
    CHECK_ERR(pl_dkg_start(&view, &c.terms), RESHARE_QUORUM);
}

TEST(the_quorum_cannot_be_padded)
{
    group_deal(&old, 2, 4);
    CHECK_ERR(reshare(2, 2, 0x13), DKG_MEMBERS);
    ceremony_plan(&c, 2, 2, &old, 0x7);
    memcpy(c.terms.dealer_key[2], c.terms.dealer_key[0], PL_POINT_BYTES);
    CHECK_ERR(pl_dkg_start(&view, &c.terms), DKG_MEMBERS);
}

TEST(a_dealer_of_anything_but_its_weighted_share_is_named)
{
    group_deal(&old, 2, 4);
    ceremony_plan(&c, 2, 3, &old, 0xe);
    NEED(CHECK_OK(ceremony_deal(&c)));
    view = c.started;
    ceremony_forge(&c, 3, &view, &old.share[2].secret);
    CHECK_ERR(ceremony_receive(&c, 1, &faulty), RESHARE_KEY);
    CHECK(faulty == pl_member(3));
    CHECK_ERR(pl_dkg_review(&view, &faulty, &c.dealings), RESHARE_KEY);
    view.k = 3;
    ceremony_forge(&c, 2, &view, NULL);
    CHECK_ERR(ceremony_receive(&c, 1, &faulty), DKG_DEALING);
    CHECK(faulty == pl_member(2));
}

TEST(a_member_deals_only_its_own_share_of_the_current_sharing)
{
    group_deal(&old, 2, 3);
    NEED(CHECK_OK(reshare(2, 3, 0x7)));
    ceremony_plan(&c, 2, 3, &next, 0x7);
    next.share[0] = old.share[0]; /* a disk that was rolled back */
    CHECK_ERR(ceremony_deal(&c), THRESHOLD_SHARE);
    next.share[0] = next.share[1];
    CHECK_ERR(ceremony_deal(&c), THRESHOLD_SHARE);
}

TEST(a_dealing_is_bound_to_all_terms_of_the_reshare)
{
    group_deal(&old, 2, 3);
    group_deal(&next, 2, 3);
    ceremony_plan(&c, 2, 3, &old, 0x7);
    NEED(CHECK_OK(ceremony_deal(&c)));
    for (unsigned change = 0; change < 4; change++) {
        struct pl_dkg_terms terms = c.terms;
        terms.old = change == 0 ? &next.key : terms.old;
        terms.dealers = change == 1 ? 0x3 : terms.dealers;
        terms.owners_approved = change == 2;
        if (change == 3)
            memcpy(terms.dealer_key[2], terms.member_key[0], PL_POINT_BYTES);
        CHECK_OK(pl_dkg_start(&view, &terms));
        CHECK_ERR(pl_dkg_review(&view, &faulty, &c.dealings), DKG_PROOF);
    }
}

TEST(an_old_member_gets_no_certificate_until_every_new_member_has_signed)
{
    group_deal(&old, 2, 3);
    NEED(CHECK_OK(reshare(2, 4, 0x3)));
    view = c.started;
    CHECK_OK(pl_dkg_review(&view, &faulty, &c.dealings));
    c.signatures[3] = c.signatures[2];
    CHECK_ERR(cocktail_finish(&next.key, &faulty, &view, c.signatures), DKG_CERTIFICATE);
    CHECK(faulty == pl_member(4));
}

TEST_MAIN()
