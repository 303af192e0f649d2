/* What a recovery requires of each vault's share, and when it asks for the shares again. */
#include "client/recover.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct recover job;
static struct pl_vc vault[LISTED];
static struct draft described;
static struct pl_api_released released;
static uint8_t point[100];

/* The vaults A and B have sent their shares, and C sends `released`. */
static void begin(void)
{
    client_reset();
    draft_begin(&described, "db", PL_KEY_RAW_SHARE, 3, LISTED);
    pl_locked_unmap(&job.y[2]);
    job =
        (struct recover){.w = {.app = &client.app, .fan = {.n = LISTED, .vc = vault, .user = &job}},
                         .key.d = {.m = described.m, .origin = described.vault},
                         .shares = 2,
                         .from = {0, 1}};
    for (size_t i = 0; i < LISTED; i++)
        vault[i] = (struct pl_vc){.fan = &job.w.fan,
                                  .session.leaf = {.tee = PL_TEE_SGX,
                                                   .platform_id = {0, (uint8_t)i},
                                                   .platform_id_n = 2}};
    memset(point, 1, sizeof(point));
    const struct pl_share share = {1, pl_span(point + 1, pl_packed_bytes(8))};
    released = (struct pl_api_released){.share = pl_span(point, 1 + share.y.n)};
    CHECK_OK(pl_share_tag(client.app.crypto, released.tag, PL_ARR(described.m.link_secret),
                          &(struct pl_share_place){.vault_id = {3}}, share));
}

static pl_err take(void) { return take_share(&job, &vault[2], &released); }

TEST(a_share_counts_only_with_its_tag_and_from_its_own_machine)
{
    ROW(begin(), take() == PL_OK);
    ROW(begin(), released.generation = 1, FAILS(take(), ANCHOR_COMMITMENT));
    ROW(begin(), released.commitment[31] = 1, FAILS(take(), ANCHOR_COMMITMENT));
    ROW(begin(), vault[2].session = vault[0].session, FAILS(take(), PLATFORM_TWICE));
    ROW(begin(), vault[2].session = vault[1].session, FAILS(take(), PLATFORM_TWICE));
    ROW(begin(), point[0] = 2, FAILS(take(), SHARE_TAG));
    ROW(begin(), point[released.share.n - 1] = 2, FAILS(take(), SHARE_TAG));
    ROW(begin(), FAILS(take_share(&job, &vault[3], &released), SHARE_TAG));
    ROW(begin(), job.key.replica->signer.raw[31] = 1,
        FAILS(ask_for_share(vault), ANCHOR_STATEMENT));
}

static bool is_repeated(unsigned exporters, size_t approvals)
{
    const struct pl_span text = draft_text(&described);
    const struct pl_recover_order o = {.descriptor = text.p,
                                       .descriptor_bytes = text.n,
                                       .anchor = &client.anchor,
                                       .approvals = approvals};
    job.w.report.vaults = LISTED;
    AT(~exporters, job.w.report.vault[i].why = PL_FAIL(NET_CONNECT));
    AT(exporters, job.w.report.vault[i].step = PL_STEP_VERIFIED);
    return reason_to_repeat(PL_FAIL(RECOVER_FEW), &o, &job.w.report) != PL_OK;
}

TEST(a_recovery_is_not_repeated_at_the_cost_of_a_quota_or_an_approval)
{
    ROW(begin(), is_repeated(0, 0));
    ROW(begin(), !is_repeated(A, 0));
    ROW(begin(), !is_repeated(0, 1));
}
