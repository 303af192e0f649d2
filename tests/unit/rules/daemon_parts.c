/* When the daemon deals the parts of its root, and which opened root it accepts. */
#include "daemons/vaultd/parts.c"   // NOLINT(bugprone-suspicious-include)
#include "daemons/vaultd/release.c" // NOLINT(bugprone-suspicious-include)

#include "daemon_world.h"

static void run_generation(void)
{
    start_daemon();
    begin_generations(SELF, 1);
    vd.root->generation.number = 1;
    vd.root->roster_serial = SERIAL;
    SET(vd.root->roster_basis, roster->basis);
}

static bool deals(void) { return may_deal(&vd, &config); }
static void is_sealed(void) { SET(vd.self.operator_id, config.operator_id); }

TEST(no_parts_are_dealt_under_an_older_or_forked_roster)
{
    answers_of(run_generation, deals);
    YES(UNCHANGED);
    YES(roster->m.serial++);
    NO(roster->m.serial--);
    NO(ALTER(vd.root->roster_basis));
    NO(ALTER(vd.root->roster_basis), ALTER(roster->basis));
    NO(vd.root->generation.number++);
    NO(keys_of[SELF].lineage = NULL);
    NO(unlist(SELF));
    NO(is_sealed());
}

static struct renewal renewal;

static void choose_holders(void)
{
    run_generation();
    renewal = (struct renewal){.vd = &vd, .generation = pl_generation_newest(vd.keys)};
    CHECK(sem_init(&vd.files, 0, 1) == 0);
}

static pl_err write_parts(void) { return write_unless_outdated(&renewal); }

/* The renewal has no arena, so a write that is allowed fails before it touches a file. */
TEST(the_holders_of_one_generation_get_no_parts_of_the_next)
{
    rows_of(choose_holders, write_parts);
    ROW(NO_MEMORY, UNCHANGED);
    ROW(GENERATION_AWAITED, begin_generations(SELF, ++vd.root->generation.number));
    ROW(GENERATION_AWAITED, vd.root->generation.number++);
    ROW(GENERATION_AWAITED, ALTER(roster->basis));
    CHECK(sem_trywait(&vd.files) == 0);
}

static bool renews_at_once(void)
{
    struct pl_store_renewal how = {0};
    parts_choose_renewal(&vd, &how);
    return how.at_once;
}

TEST(an_opened_root_gets_a_new_log_secret)
{
    answers_of(run_generation, renews_at_once);
    NO(UNCHANGED);
    YES(vd.opened = PL_API_UNLOCK_PEERS);
    YES(vd.opened = PL_API_UNLOCK_CUSTODIANS);
    YES(*vd.root = (struct pl_vault_root){.generation.number = 1});
}

static pl_err check_root(void) { return parts_check_root(&vd); }

TEST(an_opened_root_must_be_a_listed_vault_of_its_operators_team)
{
    static struct pl_config foreign = {.refs = 1000};
    rows_of(start_daemon, check_root);
    ROW(OK, vd.opened = PL_API_UNLOCK_PEERS);
    ROW(UNLOCK_PARTS, vd.opened = PL_API_UNLOCK_PEERS, unlist(SELF));
    ROW(UNLOCK_PARTS, vd.opened = PL_API_UNLOCK_CUSTODIANS, is_sealed());
    ROW(UNLOCK_PARTS, vd.opened = PL_API_UNLOCK_PEERS, ALTER(roster->team));
    ROW(UNLOCK_PARTS, vd.opened = PL_API_UNLOCK_PEERS, v->config = NULL);
    ROW(OK, is_sealed());
    ROW(CONFIG_OPERATOR, v->config = &foreign);
    ROW(CONFIG_OPERATOR, v->next = &foreign);
}

static struct pl_api_team_custodian custodians[3];
static uint8_t parts_mac[32];

/* The vault holds a part itself, so that it can also play a peer. */
static void deal_parts(void)
{
    const struct pl_env other = env_of(PEER);
    struct pl_parts_peer holder;
    uint8_t machine[32];
    run_generation();
    for (uint8_t i = 0; i < 3; i++)
        custodians[i] = (struct pl_api_team_custodian){.key = {9, i}};
    roster->m.custodians.v = custodians;
    roster->m.custodian_quorum = 2;
    roster->m.custodians.n = 3;
    CHECK_OK(pl_peer_read(&holder, &other, roster, ID_OF(SELF), offer_of(SELF)));
    CHECK_OK(pl_machine_digest(w.c, machine, &evidence));
    const struct pl_parts_order order = {.self = &vd.self,
                                         .attestation = &vd.keys->use[PL_USE_ATTESTATION],
                                         .key_list = key_list_of(SELF),
                                         .roster = roster,
                                         .config_root = config.root,
                                         .machine = machine,
                                         .peer = &holder,
                                         .peers = 1,
                                         .key = spki_of[ADMIN],
                                         .entropy = spki_of[USER]};
    CHECK_OK(pl_parts_make(&output, w.c, &order, &w.secrets));
    CHECK_OK(pl_parts_load(&vd.parts.now, w.c, pl_wr_span(&output)));
    CHECK_OK(authenticate(parts_mac, w.c, pl_generation_newest(vd.keys), vd.parts.now.text));
    vd.parts.mac = PL_ARR(parts_mac);
}

static bool deals_again(void)
{
    struct renewal k = {.vd = &vd, .c = w.c, .roster = roster};
    SET(k.config_root, config.root);
    compare(&k, own_parts(&vd, w.c, pl_generation_newest(vd.keys)));
    return k.changed;
}

TEST(parts_are_dealt_again_when_their_holders_or_terms_change)
{
    answers_of(deal_parts, deals_again);
    NO(UNCHANGED);
    YES(ALTER(custodians[0].key));
    YES(ALTER(custodians[2].key));
    YES(roster->m.custodians.n--);
    YES(roster->m.custodian_quorum++);
    YES(unlist(SELF));
    YES(roster->m.vaults.n--);
    YES(ALTER(roster->basis));
    YES(ALTER(config.root));
    YES(ALTER(parts_mac));
    YES(vd.parts.mac.n = 0);
    YES(begin_generations(SELF, 2));
    YES(vd.parts.now.m.has_machine = false);
    YES(ALTER(vd.parts.now.m.vault_id));
}

TEST(a_released_part_is_logged_and_waits_for_witnesses_of_that_roster)
{
    rows_of(deal_parts, NULL);
    GIVEN(config.time = PL_TIME_WITNESSED);
    static struct pl_unlock_request request = {.key = {.kem = PL_HPKE_X25519, .key = {9}}};
    request.parts = vd.parts.now;
    request.claims = evidence;
    struct parked p = {.body = row_buffer()};
    CHECK_OK(release(&worker, &request, &p));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_PART && p.on.size == w.entries);
    CHECK(p.on.witnessed && p.on.roster == SERIAL && p.on.now.latest_s == LATEST);
}
