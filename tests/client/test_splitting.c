/* What a split requires of its order, of the vaults that it chooses, and of their answers. */
#include "client/split.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct split job;
static struct pl_vc vault[LISTED];
static struct draft created;

static pl_err on_commit(void *arg, const struct pl_split_files *files)
{
    (void)arg, (void)files;
    return PL_FAIL(NET_CANCELLED);
}

/* A split into 2 of 3 shares, for which four vaults on their own machines are verified. */
static void begin(void)
{
    static const struct pl_secret secret = {.n = 1};
    client_reset();
    job = (struct split){
        .w = {.app = &client.app, .fan = {.n = LISTED, .vc = vault, .user = &job}},
        .o = {.anchor = &client.anchor, .name = "db", .k = 2, .n = 3, .secret = &secret},
        .resplit.commit = on_commit,
        .s.n = 3};
    for (size_t i = 0; i < LISTED; i++) {
        vault[i] = (struct pl_vc){.fan = &job.w.fan,
                                  .seen = &job.w.report.vault[i],
                                  .state = PL_VC_DONE,
                                  .place.vault_id = {(uint8_t)(i + 1)},
                                  .session.leaf = {.tee = PL_TEE_SGX,
                                                   .platform_id = {0, (uint8_t)i},
                                                   .platform_id_n = 2}};
        job.c[i].rank[32] = (uint8_t)i;
    }
}

static unsigned chosen(void)
{
    unsigned set = 0;
    choose(&job);
    AT(A | B | C | D, set |= (unsigned)job.c[i].chosen << i);
    return set;
}

static void fail_at(unsigned vaults) { AT(vaults, vault[i].state = PL_VC_FAILED); }

TEST(shares_go_to_the_best_ranked_vaults_on_enough_distinct_machines)
{
    ROW(begin(), check_order(&job.o) == PL_OK && chosen() == (A | B | C));
    ROW(begin(), job.o.k = 1, FAILS(check_order(&job.o), SHARE_PARAMS));
    ROW(begin(), job.o.k = 4, FAILS(check_order(&job.o), SHARE_PARAMS));
    ROW(begin(), client.anchor.k = 3, FAILS(check_order(&job.o), ANCHOR_FEW));
    ROW(begin(), job.c[0].rank[32] = 9, chosen() == (B | C | D));
    ROW(begin(), vault[1].state = PL_VC_BINDING, chosen() == (A | C | D));
    ROW(begin(), vault[2].session = vault[0].session, chosen() == (A | B | D));
    ROW(begin(), vault[2].session = vault[1].session, chosen() == (A | B | D));
    ROW(begin(), fail_at(A | B), FAILS(after_find(&job), SPLIT_FEW));
    ROW(begin(), fail_at(A | B | C), job.o.min_vaults = 1, FAILS(after_find(&job), SPLIT_FEW));
    ROW(begin(), job.o.vendors = job.o.min_vaults = 2, FAILS(after_find(&job), SPLIT_FEW));
    ROW(begin(), exchanges_cards(&job));
    ROW(begin(), job.resplit.unlinkable = true, !exchanges_cards(&job));
}

static void creating(void)
{
    static struct pl_grant_candidate grant;
    const struct pl_priv key = numbered_key(1);
    begin();
    draft_begin(&created, "db", PL_KEY_RAW_SHARE, 2, 3);
    memcpy(job.key_id, created.m.key_id, sizeof(job.key_id));
    memcpy(grant.owner_sha256, client.anchor.owner_sha256, sizeof(grant.owner_sha256));
    job.c[0].grant = &grant;
    CHECK_OK(list_members(&job, choose(&job)));
    CHECK_OK(pl_priv_public(client.app.crypto, &vault->self.use[PL_USE_ATTESTATION], &key));
}

static pl_err statement(void) { return check_created(&job, vault, draft_statement(&created, 0)); }

TEST(a_vault_signs_for_the_very_share_that_it_was_sent)
{
    ROW(creating(), statement() == PL_OK);
    ROW(creating(), created.signer[0] = 2, FAILS(statement(), ANCHOR_STATEMENT));
    ROW(creating(), created.said->policy_sha256[0] = 1, FAILS(statement(), ANCHOR_STATEMENT));
    ROW(creating(), created.said->other_owners = created.said->has_other_owners = true,
        FAILS(statement(), ANCHOR_STATEMENT));
    ROW(creating(), job.bound[0] = 1, FAILS(statement(), ANCHOR_COMMITMENT));
}

static pl_err receipt(const char *state, bool pending)
{
    alignas(max_align_t) uint8_t memory[4096];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_wr *body = client_buffer();
    CHECK_OK(
        pl_api_write_receipt(body, &(struct pl_api_receipt){.state = state, .pending = pending}));
    return take_receipt(vault, &(struct pl_api_in){.body = pl_wr_span(body), .scratch = &scratch});
}

static bool commits(void) { return pl_err_code(after_activate(&job)) == PL_E_NET_CANCELLED; }

TEST(a_split_succeeds_only_with_enough_shares_that_are_durably_active)
{
    ROW(creating(), receipt("active", false) == PL_OK);
    ROW(creating(), FAILS(receipt("active", true), VAULT_ANSWER));
    ROW(creating(), FAILS(receipt("prepared", false), VAULT_ANSWER));
    ROW(creating(), job.c[0].handle[15] = 1, FAILS(receipt("active", false), VAULT_ANSWER));
    ROW(creating(), commits());
    ROW(creating(), fail_at(C), !commits());
    ROW(creating(), fail_at(C), job.o.min_vaults = 2, commits());
    ROW(creating(), fail_at(C), job.o.min_vaults = job.o.vendors = 2, !commits());
    ROW(creating(), fail_at(B | C), job.o.min_vaults = 1, !commits());
}
