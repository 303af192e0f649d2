/* The locksmith's own Shamir scheme, which has another polynomial than the vaults', and its choice
 * of a root's words. */
#include "ct.h"
#include "integrations/locksmith/derive.h"
#include "integrations/locksmith/shares.h"

TEST(splitting_and_interpolating_a_root)
{
    uint8_t root[PL_LS_ROOT_BYTES], back[PL_LS_ROOT_BYTES];
    struct pl_ls_share share[5];
    const struct pl_ls_share *const quorum[] = {&share[4], &share[0], &share[2]};
    test_fill(root, sizeof(root), 1);
    CT_BEGIN();
    ct_secret(root, sizeof(root));
    CHECK_OK(pl_ls_split(share, 5, 3, root));
    pl_ls_interpolate(back, 0, quorum, 3);
    CT_END();
    CHECK(ct_is_secret(back, sizeof(back)));
    ct_public(root, sizeof(root));
    ct_public(back, sizeof(back));
    CHECK_BYTES(PL_ARR(back), PL_ARR(root));
}

TEST(choosing_a_word)
{
    uint8_t word[PL_LS_WORD_BYTES];
    uint32_t index = 2047;
    CT_BEGIN();
    ct_secret(&index, sizeof(index));
    pl_ls_word(word, index);
    CT_END();
    CHECK(ct_is_secret(word, sizeof(word)));
    ct_public(word, sizeof(word));
    CHECK_BYTES(PL_ARR(word), PL_LIT("zoo\0\0\0\0\0\0"));
}

TEST_MAIN()
