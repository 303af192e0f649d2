/* Whose word counts among the holders of shares, and where a share may be rebuilt. */
#include "client/custody/threshold.h"
#include "client/shares/rebuild.h"
#include "client/threshold/sharing.h"
#include "tests/client/rows.h"

static struct pl_custody key;
static struct pl_copy copy[LISTED];
static struct pl_location at[LISTED];
static struct draft described;

/* A key with the threshold 2, on which its four members agree. */
static void members(void)
{
    static const struct pl_api_key_version version = {.version = 1};
    client_reset();
    draft_begin(&described, "db", PL_KEY_ED25519, 2, LISTED);
    key = (struct pl_custody){
        .stored.d.m = described.m,
        .location = at,
        .plan = {.kind = PL_KIND_THRESHOLD_SIGNING, .needed = 2, .copy = copy, .n = LISTED}};
    for (size_t i = 0; i < LISTED; i++) {
        copy[i] = (struct pl_copy){
            .vault_id = {(uint8_t)(i + 1)}, .role = PL_ROLE_HOLDER, .state = PL_COPY_ACTIVE};
        at[i].seen = (struct pl_observed){PL_OK, .key = {.state = "active",
                                                         .generation = 2,
                                                         .has_member = true,
                                                         .member = i + 1,
                                                         .members = described.said[i].members,
                                                         .has_membership = true,
                                                         .threshold = 2,
                                                         .versions = {&version, 1}}};
    }
}

static void reshared(unsigned vaults)
{
    AT(vaults, at[i].seen.key.membership[31] = 1);
    AT(vaults, at[i].seen.key.generation = 3);
}

static unsigned unusable(void)
{
    unsigned set = 0;
    AT(A | B | C | D, pl_copy_observe(&copy[i], &key.plan, &at[i].seen));
    pl_members_observe(&key);
    AT(A | B | C | D, set |= (unsigned)copy[i].unusable << i);
    return set;
}

TEST(the_membership_is_the_newest_that_k_vaults_know)
{
    ROW(members(), !unusable() && !key.plan.resharing);
    ROW(members(), reshared(D), unusable() == D && key.plan.resharing);
    ROW(members(), reshared(C | D), unusable() == (A | B));
    ROW(members(), reshared(A | B), at[3].seen.key.generation = 9, unusable() == (C | D));
    ROW(members(), at[3].seen.key.voted = true, unusable() == D);
    ROW(members(), at[3].seen.key.has_member = false, unusable() == D && copy[3].empty);
    ROW(members(), at[3].seen.key.member = 1, !unusable() && key.plan.resharing);
    ROW(members(), key.stored.d.m.k = 3, !unusable() && key.plan.resharing);
    ROW(members(), key.plan.vacancies = 1, !unusable() && key.plan.resharing);
    ROW(members(), copy[3].role = PL_ROLE_UNRECORDED,
        !unusable() && copy[3].role == PL_ROLE_FORMER);
}

static const struct pl_copy *model(void)
{
    return pl_members_first(
        &key,
        &(struct pl_members_view){.m.n = LISTED, .copy = {&copy[0], &copy[1], &copy[2], &copy[3]}});
}

TEST(new_members_get_the_terms_of_most_members_but_no_replaced_policy)
{
    static const struct pl_api_key_version rotated = {.version = 2};
    ROW(members(), model() == &copy[0]);
    ROW(members(), copy->policy[31] = 1, model() == &copy[1]);
    ROW(members(), at->seen.key.min_version = 1, model() == &copy[1]);
    ROW(members(), copy->state = PL_COPY_DELETED, model() == &copy[1]);
    ROW(members(), at->seen.key.versions.v = &rotated, model() == &copy[1]);
    ROW(members(), AT(C | D, at[i].seen.key.versions.v = &rotated), model() == &copy[2]);
    ROW(members(), AT(A | B | C, copy[i].policy[0] = copy[i].policy_due = true),
        model() == &copy[3]);
}

/* Whether a member with this answer signs together with member 1 of a sharing for 2 of 4. */
static bool signs(unsigned needed, uint32_t version, unsigned number, uint8_t last_byte)
{
    enum { BYTES = 2 + 2 * PL_POINT_BYTES };
    const uint8_t ours[BYTES] = {2, 4}, theirs[BYTES] = {2, 4, [BYTES - 1] = last_byte};
    struct pl_hsm_key handle = {.type = PL_KEY_ED25519, .replicas = LISTED};
    struct answer first = {.version = 1, .number = 1, .sharing = PL_ARR(ours)};
    struct answer second = {.version = version, .number = number, .sharing = PL_ARR(theirs)};
    const struct joint call = {.key = &handle, .located = &handle, .needed = needed};
    return pl_answer_has_sharing(&call, &second) &&
           pl_joint_same_sharing(&call, &(struct item){.answer = {&first, &second}}, A | B);
}

TEST(signers_have_distinct_numbers_in_one_sharing)
{
    CHECK(signs(2, 1, 4, 0));
    CHECK(!signs(3, 1, 4, 0));
    CHECK(!signs(2, 2, 4, 0));
    CHECK(!signs(2, 1, 1, 0) && !signs(2, 1, 0, 0) && !signs(2, 1, 5, 0));
    CHECK(!signs(2, 1, 4, 1));
}

static bool takes_cards(const char *text)
{
    static const struct pl_api_descriptor_vault origin[] = {
        {.vault_id = {1}}, {.vault_id = {2}}, {.vault_id = {3}}};
    return pl_descriptor_takes_cards(&client.anchor,
                                     &(struct pl_descriptor){.type = PL_KEY_RAW_SHARE,
                                                             .m.vaults = {described.vault, 3},
                                                             .origin = origin,
                                                             .text = pl_span_str(text)});
}

TEST(a_rebuild_links_no_unlinkable_shares)
{
    ROW(members(), takes_cards("{}"));
    ROW(members(), !takes_cards("{\"typ\":\"pleiad-unlinkable-1\"}"));
    ROW(members(), described.vault[2].vault_id[0] = 4, !takes_cards("{}"));
    ROW(members(), client.roster.annex_sha256 = NULL, !takes_cards("{}"));
}
