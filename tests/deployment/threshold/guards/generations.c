/* Vaults with generations, against a former quorum that knows the keys of vault 0's root. The
 * rosters are doubles that have only a basis and an annex. */
#include "relay.h"
#include "policy/backup/unlock.h"
#include "test.h"
#include "vault/team/lines.h"

#include <string.h>

static struct pl_vault_root root[VAULTS];
static struct pl_lineage lineage[VAULTS];
static struct pl_offered offered[VAULTS];
static struct pl_roster roster;

static void line_at(void *arg, struct pl_vault_line *out, const uint8_t vault_id[static 32])
{
    const struct world *w = arg;
    pl_vault_line(out, w->vault, &w->keys, vault_id);
    out->followed = true;
}

static struct pl_env env_at(unsigned v)
{
    return (struct pl_env){.crypto = vault[v].c,
                           .keys = &vault[v].keys,
                           .self = &vault[v].self,
                           .secrets = &vault[v].secrets,
                           .vault_line = line_at,
                           .vault_claims_arg = &vault[v]};
}

static void renew_as(unsigned v, uint64_t flags)
{
    static uint64_t seed;
    struct pl_roster *head = &roster;
    struct pl_root_generation *g = &root[v].generation;
    const struct pl_env env = env_at(v);
    memmove(g->secret + 1, g->secret, sizeof(g->secret) - sizeof(*g->secret));
    test_fill(g->secret[0], sizeof(g->secret[0]), ++seed);
    g->number++;
    g->flags = flags;
    vault[v].keys.lineage = &lineage[v];
    CHECK_OK(pl_lineage_follow(&lineage[v], vault->c, &root[v], &(struct pl_chain){&head, 1, 1}));
    CHECK_OK(pl_generation_claim(&evidence[v].pleiad.generation, &offered[v], &env, vault->now_s));
}

static void renew(const char *vaults)
{
    EACH_VAULT(v, vaults)
    renew_as(v, PL_GENERATION_OWN | PL_GENERATION_ACCEPTED);
}

/* The key is from before the generations. */
static void start_generations(void)
{
    static struct pl_api_team_vault listed;
    memset(root, 0, sizeof(root));
    memset(lineage, 0, sizeof(lineage));
    start_with_key("ed25519");
    memcpy(listed.vault_id, vault[0].self.vault_id, sizeof(listed.vault_id));
    roster = (struct pl_roster){
        .m = {.vaults = {&listed, 1}, .serial = 1}, .basis = {1}, .annex_sha256 = roster.basis};
    renew("01234");
}

/* ---- Ceremonies ------------------------------------------------------------------------------ */

TEST(an_attestation_key_signs_no_contribution_of_a_vault_with_a_generation)
{
    struct relay r;
    start_generations();
    for (enum pl_api_step which = OPEN; which <= CERTIFY; which++) {
        plan_rotation(&r, 2, "0123");
        CHECK_OK(run(&r, OPEN, which));
        const struct pl_span real = r.data[which][BROKEN];
        forge(&r, which, BROKEN, pl_span(real.p, real.n - PL_CONTRIBUTION_SIGNATURE_BYTES));
        CHECK_ERR(step(&r, which + 1, 1), CEREMONY_SIGNATURE);
    }
    stop();
}

TEST(a_member_deals_only_in_the_generation_that_opened_the_ceremony)
{
    struct relay r;
    start_generations();
    plan_reshare(&r, 2, "0123", "0124");
    CHECK_OK(run(&r, OPEN, OPEN));
    renew("1");
    CHECK_ERR(step(&r, DEAL, 1), GENERATION_STALE);
    CHECK_OK(step(&r, DEAL, 2));
    stop();
}

TEST(a_certified_ceremony_is_finished_in_later_generations)
{
    struct relay r, later;
    start_generations();
    plan_reshare(&r, 2, "0123", "0124");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    CHECK_OK(step(&r, VOTE, 0));
    renew("0123401234");
    plan_reshare(&later, 2, "-123", "123");
    CHECK_OK(step(&later, OPEN, 1));
    restart(2, vault[2].entries);
    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK_OK(sign_with("14"));
    stop();
}

/* ---- Targets and lines ----------------------------------------------------------------------- */

/* What vault 1 says of an offer of vault 0 with these keys. */
static pl_err check_target(struct pl_offered keys)
{
    static alignas(max_align_t) uint8_t memory[8192];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(sizeof(memory));
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_api_in in = {.scratch = &scratch};
    const struct pl_env target = env_at(0), source = env_at(1);
    struct pl_api_import_key offer;
    struct pl_pub signer;
    PL_TRY(pl_import_key_of(&text, &target, PL_OFFER_HYBRID, keys));
    PL_TRY(pl_signed_read(vault->c, &in.body, &signer, "pleiad-import-key-1", pl_wr_span(&text)));
    PL_TRY(pl_api_read_import_key(&offer, &in));
    return pl_generation_check_target(&source, &roster, &evidence[0], &offer);
}

/* Vault 1 meets the present generation of vault 0. */
static pl_err follow(bool outvoted)
{
    struct pl_wr links PL_CLEANUP(pl_wr_free) = pl_wr_heap(2048);
    const struct pl_generation_claim *g = &evidence[0].pleiad.generation;
    struct pl_vault_line line;
    line_at(&vault[1], &line, vault[0].self.vault_id);
    pl_generation_links(&links, &vault[0].keys, offered[0].generation);
    PL_TRY(pl_line_accepts(vault->c, &line, g, pl_wr_span(&links), outvoted));
    return pl_vault_set_line(vault[1].vault, &vault[1].log, vault[0].self.vault_id, g,
                             offered[1].generation);
}

TEST(a_secret_goes_only_to_the_key_that_evidence_of_the_present_basis_names)
{
    start_generations();
    CHECK_ERR(check_target(offered[0]), GENERATION_AWAITED);
    CHECK_OK(follow(false));
    CHECK_OK(check_target(offered[0]));
    CHECK_ERR(check_target((struct pl_offered){NULL, offered[0].not_after_s}), GENERATION_STALE);
    roster.basis[0]++;
    renew("1");
    CHECK_ERR(check_target(offered[0]), GENERATION_STALE);
    renew_as(0, PL_GENERATION_OWN); /* under a configuration that the roster does not accept */
    CHECK_OK(follow(false));
    CHECK_ERR(check_target(offered[0]), GENERATION_STALE);
    renew("0");
    CHECK_ERR(check_target(offered[0]), GENERATION_AWAITED);
    CHECK_OK(follow(false));
    restart(1, vault[1].entries);
    CHECK_OK(check_target(offered[0]));
    renew("1"); /* which trusts nothing that the earlier log says it has verified */
    CHECK_ERR(check_target(offered[0]), GENERATION_AWAITED);
    stop();
}

TEST(a_peer_follows_one_line_unless_it_is_outvoted)
{
    start_generations();
    const struct pl_root_generation old_disk = root[0].generation;
    CHECK_OK(follow(false));
    renew("000000000000000");
    CHECK_OK(follow(false));
    CHECK_OK(pl_vault_settle_line(vault[1].vault, &vault[1].log, vault[0].self.vault_id));
    root[0].generation = old_disk;
    memset(&lineage[0], 0, sizeof(lineage[0]));
    renew("0000000000000000");
    CHECK_ERR(follow(false), GENERATION_FORK);
    CHECK_ERR(check_target(offered[0]), GENERATION_AWAITED);
    CHECK_OK(follow(true));
    CHECK_OK(check_target(offered[0]));
    stop();
}

TEST(a_disk_that_was_never_cosigned_does_not_shut_out_the_right_one)
{
    start_generations();
    const struct pl_root_generation common = root[0].generation;
    CHECK_OK(follow(false));
    for (unsigned disk = 0; disk < 3; disk++) {
        root[0].generation = common;
        memset(&lineage[0], 0, sizeof(lineage[0]));
        renew("0");
        CHECK(pl_err_code(follow(false)) == (disk < 2 ? PL_E_OK : PL_E_GENERATION_FORK));
        if (disk == 1)
            CHECK_OK(pl_vault_settle_line(vault[1].vault, &vault[1].log, vault[0].self.vault_id));
        restart(1, vault[1].entries);
    }
    stop();
}

TEST(a_newcomer_must_have_generated_its_root)
{
    start_generations();
    root[0].lives = PL_LIVES_REOPENED;
    renew("0");
    CHECK_ERR(follow(false), GENERATION_ORIGIN);
    CHECK_ERR(check_target(offered[0]), GENERATION_ORIGIN);
    CHECK_OK(pl_vault_set_line(vault[1].vault, &vault[1].log, vault[0].self.vault_id, NULL, NULL));
    CHECK_OK(follow(false));
    stop();
}

/* ---- Parts ----------------------------------------------------------------------------------- */

static pl_err load_signed_again(const struct pl_api_root_parts *m, struct pl_span key_list)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARTS_BYTES);
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    PL_TRY(pl_signed_make(vault->c, &carrier, &vault->keys.use[PL_USE_ATTESTATION], PL_PARTS_TYP,
                          pl_span_str(text_of(PL_API_root_parts, m))));
    const struct pl_api_signed_parts whole = {.key_list = key_list, .parts = pl_wr_span(&carrier)};
    return pl_parts_load(&parts, vault->c, pl_span_str(text_of(PL_API_signed_parts, &whole)));
}

TEST(whoever_can_sign_as_a_vault_cannot_move_its_parts_to_another_machine)
{
    static const uint8_t any[32] = {1};
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARTS_BYTES);
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    start_generations();
    CHECK_OK(pl_key_list_make(vault->c, &list, &vault->self, &vault->keys.identity));
    const struct pl_parts_order order = {.self = &vault->self,
                                         .attestation = &vault->keys.use[PL_USE_ATTESTATION],
                                         .key_list = pl_wr_span(&list),
                                         .roster = &roster,
                                         .config_root = any,
                                         .machine = any,
                                         .key = any,
                                         .entropy = any};
    CHECK_OK(pl_parts_make(&text, vault->c, &order, &vault->secrets));
    CHECK_OK(pl_parts_load(&parts, vault->c, pl_wr_span(&text)));
    CHECK_OK(load_signed_again(&parts.m, order.key_list));
    parts.m.machine[0]++;
    CHECK_ERR(load_signed_again(&parts.m, order.key_list), UNLOCK_PARTS);
    stop();
}
