/* A roster under which the vaults would refuse each other is not published. */
#include "client/inventory/generations.h"
#include "client/team/team.h"
#include "deployment/backup/rows.h"
#include "policy/team/generation.h"

enum { VAULTS = 4 };

/* The last vault joins. The sets have a bit for each vault. */
static struct vaults {
    unsigned unaccepted, silent, unverifiable, wrong_clock;
    bool same_basis, unwitnessed, unlockable;
} given;

static const struct pl_api_team_vault listed[VAULTS] = {{.endpoint = "a", .vault_id = {1}},
                                                        {.endpoint = "b", .vault_id = {2}},
                                                        {.endpoint = "c", .vault_id = {3}},
                                                        {.endpoint = "d", .vault_id = {4}}};
static const struct pl_roster current = {.m = {.serial = 1, .vaults = {listed, VAULTS - 1}}};

/* A vault's evidence is its bit. */
static struct pl_hsm_result *answer_of(const struct pl_round *r, size_t i)
{
    const uint8_t own = (uint8_t)(1U << i), peer = r->each[i].body.n ? *r->each[i].body.p : 0;
    const bool is_untimely = peer && peer != own && (given.wrong_clock & (own | peer));
    if (given.silent & own)
        return pl_result_failed(PL_FAIL(NET_CONNECT), "");
    if (!is_untimely && !(given.unverifiable & peer))
        return pl_result_new(pl_span(&own, 1), 0);
    struct pl_hsm_result *refusal = pl_result_failed(PL_FAIL(UNTRUSTED_ROOT), "");
    if (is_untimely)
        refusal->diagnosis.cause = PL_API_CAUSE_CLOCK;
    return refusal;
}

static pl_err run_round(struct pl_round *r)
{
    for (size_t i = 0; i < VAULTS; i++) {
        if (r->claims)
            r->claims[i].pleiad.unlock[0] = given.unlockable;
        for (bool asks = r->vaults >> i & 1; asks; asks = r->answered(r, i)) {
            pl_hsm_result_free(r->answer[i]);
            r->answer[i] = answer_of(r, i);
        }
    }
    return PL_OK;
}

#define pl_round_run_as(r, ...) run_round(r)
#define pl_parse(memory, kind, m, text) ((m)->witnesses = !given.unwitnessed, PL_OK)
#define pl_anchor_roster(anchor) (&current)
#define pl_roster_has_annex(roster) true
#define pl_roster_accepts_witness(roster, of, now) FAILS_IF((roster) != &current && given.unaccepted >> ((of) - p->claims) & 1, DENIED)
#include "client/team/peers.c" // NOLINT(bugprone-suspicious-include)

static pl_err publish(struct vaults facts)
{
    const struct pl_roster next = {
        .m = {.serial = 2, .new_basis = !facts.same_basis, .vaults = {listed, VAULTS}}};
    given = facts;
    return pl_team_check_peers(&(struct pl_team){0}, &next);
}
#define PUBLISH(...) publish((struct vaults){__VA_ARGS__})

TEST(the_new_roster_accepts_each_vault_that_depends_on_its_peers)
{
    CHECK_OK(PUBLISH(.unaccepted = 0));
    for (unsigned vault = 0; vault < VAULTS; vault++) {
        CHECK_ERR(PUBLISH(.unaccepted = 1U << vault), CONFIG_PROGRAM);
        CHECK_OK(PUBLISH(.unaccepted = 1U << vault, .silent = 1U << vault));
        CHECK_OK(PUBLISH(.unaccepted = 1U << vault, .unwitnessed = true));
    }
    CHECK_ERR(PUBLISH(.unaccepted = 1, .unwitnessed = true, .unlockable = true), CONFIG_PROGRAM);
    CHECK_ERR(PUBLISH(.unaccepted = 8, .same_basis = true), CONFIG_PROGRAM);
    CHECK_OK(PUBLISH(.unaccepted = 1, .same_basis = true));
}

TEST(the_vaults_that_stay_verify_each_other_except_for_one_wrong_clock)
{
    CHECK_ERR(PUBLISH(.unverifiable = 1), UNTRUSTED_ROOT);
    CHECK_ERR(PUBLISH(.unverifiable = 4), UNTRUSTED_ROOT);
    CHECK_OK(PUBLISH(.unverifiable = 8));
    CHECK_OK(PUBLISH(.wrong_clock = 4));
    CHECK_ERR(PUBLISH(.wrong_clock = 6), UNTRUSTED_ROOT);
    CHECK_ERR(PUBLISH(.wrong_clock = 4, .silent = 1), UNTRUSTED_ROOT);
}
