/* Which generation of a peer a vault follows, and how it goes on after the loss of its witnesses.
 */
#include "unit/grown_tree.h"
#include "vault/team/survivor.h"
#include "vault/team/team.h"

#include "team_world.h"

static struct pl_generation_claim claim;
static bool outvoted;

/* The generations of THIRD stand for those of an old copy of PEER's disk. */
static void reports(enum vault_name disk, uint64_t generations)
{
    const struct pl_own_generation *g = begin_generations(disk, generations);
    claim = g->claim;
    output.n = 0;
    pl_generation_links(&output, &keys_of[disk], g);
}

static void follows(enum vault_name disk, uint64_t generations)
{
    reports(disk, generations);
    CHECK_OK(pl_vault_set_line(v, &w.log, ID_OF(PEER), &claim, pl_generation_newest(env.keys)));
}

static void cosigns(void) { CHECK_OK(pl_vault_settle_line(v, &w.log, ID_OF(PEER))); }

static void meet_peer(void)
{
    begin_generations(SELF, 1);
    reports(PEER, 1);
    outvoted = false;
}

static pl_err accept_report(void)
{
    pl_vault_line(&peer_line, v, env.keys, ID_OF(PEER));
    return pl_line_accepts(w.c, &peer_line, &claim, pl_wr_span(&output), outvoted);
}

TEST(a_peer_has_one_line_of_generations)
{
    rows_of(meet_peer, accept_report);
    ROW(OK, UNCHANGED);
    CHECK(peer_line.followed && !peer_line.verified);
    ROW(GENERATION_ORIGIN, claim.original = false);
    ROW(OK, follows(PEER, 1), claim.original = false);
    CHECK(peer_line.verified);
    ROW(OK, follows(PEER, 1), begin_generations(SELF, 2));
    CHECK(!peer_line.verified);
    ROW(OK, follows(PEER, 1), reports(PEER, 16));
    ROW(GENERATION_FORK, follows(PEER, 1), reports(PEER, 17));
    ROW(GENERATION_FORK, follows(PEER, 2), reports(PEER, 1));
    ROW(GENERATION_FORK, follows(PEER, 1), reports(THIRD, 2));
    ROW(OK, follows(PEER, 1), reports(THIRD, 2), outvoted = true);
    ROW(GENERATION_FORK, follows(PEER, 1), reports(PEER, 3), output.p[output.n - 1] ^= 1);
    ROW(OK, follows(PEER, 1), follows(THIRD, 2), reports(PEER, 2));
    ROW(OK, follows(PEER, 1), follows(THIRD, 2), reports(THIRD, 3));
    ROW(GENERATION_FORK, follows(PEER, 1), follows(THIRD, 2), cosigns(), reports(PEER, 2));
}

TEST(evidence_shows_a_reopened_root_and_an_unaccepted_configuration)
{
    const struct pl_vault_root root = {
        .lives = PL_LIVES_REOPENED,
        .generation = {.number = 1, .flags = PL_GENERATION_OWN, .secret = {{1}}}};
    struct pl_offered offered;
    rows_of(NULL, NULL);
    GIVEN(UNCHANGED);
    struct pl_lineage *lineage = row_memory(sizeof(*lineage));
    keys_of[SELF].lineage = lineage;
    CHECK_OK(pl_lineage_follow(lineage, w.c, &root, &v->rosters));
    CHECK_OK(pl_generation_claim(&claim, &offered, &env, EARLIEST));
    CHECK(!claim.original && pl_span_zero(PL_ARR(claim.offer[0])));
    CHECK_BYTES(pl_generation_secret(env.keys, offered.generation),
                PL_ARR(root.generation.secret[0]));
}

static struct pl_api_import_key offer;

static void name_both_keys(void)
{
    uint8_t(*named)[32] = evidence.pleiad.generation.offer;
    offer = (struct pl_api_import_key){
        .has_hybrid_key = true, .hybrid_key = PL_LIT("key"), .not_after = LATEST};
    CHECK_OK(pl_offer_digest(w.c, named[0], PL_ARR(offer.public_key), LATEST));
    CHECK_OK(pl_offer_digest(w.c, named[1], offer.hybrid_key, LATEST));
}

static pl_err check_offer(void) { return pl_generation_check_offer(w.c, &evidence, &offer); }

TEST(evidence_names_every_offered_key)
{
    rows_of(name_both_keys, check_offer);
    ROW(OK, UNCHANGED);
    ROW(GENERATION_STALE, ALTER(offer.public_key));
    ROW(GENERATION_STALE, offer.hybrid_key.n--);
    ROW(GENERATION_STALE, offer.not_after++);
}

static pl_err accept_witness(void) { return pl_roster_accepts_witness(roster, &evidence, env.now); }

TEST(a_witness_needs_an_accepted_build_under_any_configuration)
{
    rows_of(NULL, accept_witness);
    ROW(OK, unlist(PEER), ALTER(evidence.pleiad.config_root));
    ROW(TRANSFER_PROFILE, evidence.has_pleiad = false);
    ROW(TRANSFER_PROFILE, evidence = w.app_claims, evidence.has_pleiad = true);
}

static struct grown_tree tree;
static struct pl_config next;

static void list_as_survivor(void)
{
    grown_tree_free(&tree);
    CHECK(grown_tree(&tree, w.c, "log", 9));
    next = config;
    next.serial++;
    ALTER(next.root);
    next.survivors = 1;
    next.survivor[0].head = grown_tree_head(&tree, 7);
    SET(next.survivor[0].log, v->self.use[PL_USE_LOG].raw);
    roster->m.has_config = true;
    SET(roster->m.config, next.root);
}

static pl_err recover(void)
{
    const struct pl_own_tree own = {grown_tree_head(&tree, 8), tree.tiles};
    return pl_vault_may_recover(v, w.c, &next, &own);
}

TEST(a_survivor_needs_the_quorums_configuration_and_its_checkpoint)
{
    rows_of(list_as_survivor, recover);
    ROW(OK, next.survivor[0].head = grown_tree_head(&tree, 8));
    ROW(CONFIG_SURVIVOR, next.survivor[0].head = grown_tree_head(&tree, 9));
    ROW(CONFIG_SURVIVOR, ALTER(next.survivor[0].head.root.v));
    ROW(CONFIG_AUTHORITY, ALTER(roster->m.config));
    ROW(CONFIG_AUTHORITY, ALTER(next.operator_id));
    ROW(CONFIG_AUTHORITY, config.authority.is_team = false);
    ROW(CONFIG_SERIAL, next.serial--);
    ROW(CONFIG_VAULTS, ALTER(next.witness[SELF].key.pub));
    ROW(CONFIG_VAULTS, next.retired[next.gone++] = config.witness[SELF].log, v->next = &next);
    ROW(CONFIG_PINNED, config.vault_witnesses_rotate = false);
    ROW(CONFIG_PINNED, config.time = PL_TIME_WITNESSED);
    ROW(CONFIG_PINNED, config.witnesses++);
    ROW(OK, UNCHANGED);
    CHECK(pl_vault_is_survivor(v, &next));
    config.survivor[config.survivors++] = next.survivor[0];
    CHECK(!pl_vault_is_survivor(v, &next));
}
