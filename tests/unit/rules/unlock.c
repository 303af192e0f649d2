/* Who gets a part of a vault's root; see docs/review/protocols/unlock.md. */
#include "attest/ratls.h"
#include "vault/backup/unlock.h"

#include "team_world.h"

static struct pl_unlock_request request;
static struct pl_holder_keys one_time;
static struct pl_parts_peer holder;
static struct pl_span offer;

static void fetch_offer(void) { offer = offer_of(SELF); }

/* PEER deals the parts, and is locked later. */
static pl_err choose_holder(void)
{
    const struct pl_env dealer = env_of(PEER);
    return pl_peer_read(&holder, &dealer, roster, ID_OF(SELF), offer);
}

TEST(only_an_accepted_generation_of_a_listed_vault_gets_a_part)
{
    rows_of(fetch_offer, choose_holder);
    ROW(OK, UNCHANGED);
    ROW(TRANSFER_PROFILE, unlist(SELF));
    ROW(TRANSFER_PROFILE, ALTER(evidence.pleiad.config_root));
    ROW(GENERATION_STALE, ALTER(roster->basis));
    ROW(GENERATION_AWAITED, peer_line.verified = false);
    if (pl_has_post_quantum(w.c))
        ROW(TRANSFER_DOWNGRADE, offer = offer_with(SELF, PL_OFFER_X25519));
}

static void deal_parts(bool for_machine)
{
    struct pl_wr text = row_buffer();
    uint8_t machine[32];
    request.claims = evidence;
    fetch_offer();
    CHECK_OK(choose_holder());
    CHECK_OK(pl_machine_digest(w.c, machine, &evidence));
    const struct pl_parts_order order = {.self = &self_of[PEER],
                                         .attestation = &keys_of[PEER].use[PL_USE_ATTESTATION],
                                         .key_list = key_list_of(PEER),
                                         .roster = roster,
                                         .config_root = config.root,
                                         .machine = for_machine ? machine : NULL,
                                         .peer = &holder,
                                         .peers = 1,
                                         .key = spki_of[ADMIN],
                                         .entropy = spki_of[USER]};
    CHECK_OK(pl_parts_make(&text, w.c, &order, &w.secrets));
    pl_parts_free(&request.parts);
    CHECK_OK(pl_parts_load(&request.parts, w.c, pl_wr_span(&text)));
    CHECK_OK(pl_custodian_keys(&one_time, w.c, spki_of[APP]));
    request.key = one_time.x25519_public;
}

static void ask_for_part(void) { deal_parts(true); }
static pl_err release(void) { return pl_peer_release(&output, &env, roster, &request); }

TEST(a_peer_opens_only_a_listed_vault_on_its_machine_with_an_accepted_build)
{
    rows_of(ask_for_part, release);
    ROW(OK, UNCHANGED);
    CHECK(request.parts.m.peer_quorum == 3);
    ROW(OK, begin_generations(SELF, 3));
    ROW(ROSTER_TEAM, ALTER(roster->team));
    ROW(UNLOCK_UNLISTED, unlist(PEER));
    ROW(UNLOCK_MACHINE, request.claims.platform_id[15] ^= 1);
    ROW(UNLOCK_MACHINE, request.claims.name[0] ^= 1);
    ROW(UNLOCK_BUILD, ALTER(request.claims.pleiad.config_root));
    ROW(UNLOCK_BUILD, roster->m.vault_profiles.n = 0);
    ROW(UNLOCK_HOLDER, env = env_of(THIRD));
    ROW(GENERATION_ORIGIN, peer_line.known = false);
    ROW(UNLOCK_PART, ALTER(request.parts.m.salt));
}

static pl_err evidence_result;
static enum person key_signer;
static const char *key_typ;

/* A certificate here is only its public key, and proves `request.claims`. */
/* clang-format off */
STAND_IN(pl_err, pl_ratls_parse, (CHECK(mode == PL_RATLS_CHANNEL), out->spki = der, PL_OK),
         UNUSED struct pl_crypto *c, struct pl_ratls *out, struct pl_span der, enum pl_ratls_mode mode)
STAND_IN(pl_err, pl_ratls_verify, (*out = request.claims, evidence_result),
         UNUSED const struct pl_verifier *by, struct pl_claims *out, UNUSED const struct pl_ratls *cert)
/* clang-format on */

static void start_locked(void)
{
    ask_for_part();
    request.claims.pleiad.epoch = 0;
    evidence_result = PL_OK;
    key_signer = APP;
    key_typ = PL_UNLOCK_KEY_TYP;
}

static void shows_parts_without_machine(void)
{
    const struct pl_claims locked = request.claims;
    deal_parts(false);
    request.claims = locked;
}

static pl_err read_request(void)
{
    struct pl_unlock_request *read = row_memory(sizeof(*read));
    struct pl_wr key = row_buffer();
    uint8_t spki[PL_SPKI_MAX];
    struct pl_pub certified;
    CHECK_OK(pl_priv_public(w.c, &certified, &key_of[APP]));
    CHECK_OK(pl_api_write_unlock_key(&key, &(struct pl_api_unlock_key){.public_key = {9}}));
    const struct pl_api_unlock_request m = {
        .certificate = pl_span(spki, pl_pub_to_spki(spki, &certified)),
        .key = signed_text(&key_of[key_signer], key_typ, pl_wr_span(&key)),
        .parts = request.parts.text};
    CHECK_OK(pl_api_write_unlock_request(&output, &m));
    const pl_err e =
        pl_unlock_request_read(read, &(struct pl_verifier){.crypto = w.c}, pl_wr_span(&output));
    pl_parts_free(&read->parts);
    return e;
}

TEST(a_request_binds_its_key_and_its_parts_to_a_locked_vaults_evidence)
{
    rows_of(start_locked, read_request);
    ROW(OK, UNCHANGED);
    ROW(UNTRUSTED_ROOT, evidence_result = PL_FAIL(UNTRUSTED_ROOT));
    ROW(UNLOCK_REQUEST, key_signer = OUTSIDER);
    ROW(UNLOCK_REQUEST, key_typ = PL_DRILL_TYP);
    ROW(UNLOCK_REQUEST, shows_parts_without_machine());
    ROW(UNLOCK_REQUEST, request.claims.has_pleiad = false);
    ROW(UNLOCK_REQUEST, request.claims.pleiad.epoch = 1);
    ROW(UNLOCK_REQUEST, ALTER(request.claims.pleiad.vault_id));
    ROW(UNLOCK_REQUEST, ALTER(request.claims.pleiad.config_root));
}

static pl_err load_signed_by(enum vault_name signer)
{
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    struct pl_wr statement = row_buffer(), text = row_buffer();
    CHECK_OK(pl_api_write_root_parts(&statement, &request.parts.m));
    const struct pl_api_signed_parts m = {key_list_of(PEER),
                                          signed_text(&keys_of[signer].use[PL_USE_ATTESTATION],
                                                      PL_PARTS_TYP, pl_wr_span(&statement))};
    CHECK_OK(pl_api_write_signed_parts(&text, &m));
    return pl_parts_load(&parts, w.c, pl_wr_span(&text));
}

static pl_err load_parts(void) { return load_signed_by(PEER); }

TEST(parts_cannot_be_signed_again_for_another_machine)
{
    rows_of(ask_for_part, load_parts);
    ROW(OK, UNCHANGED);
    CHECK_ERR(load_signed_by(THIRD), UNLOCK_PARTS);
    ROW(UNLOCK_PARTS, ALTER(request.parts.m.machine));
    ROW(UNLOCK_PARTS, request.parts.m.has_machine = false);
}

TEST(the_peers_quorum_is_a_majority_from_two_to_seven)
{
    static const unsigned quorum[] = {2, 2, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6, 7, 7, 7};
    for (size_t vaults = 0; vaults < sizeof(quorum) / sizeof(*quorum); vaults++)
        CHECK(pl_peer_quorum(vaults) == quorum[vaults]);
}

static const char *text;

static void take_team_policy(void) { text = team_policy; }
static void edit(const char *was, const char *is) { text = edited(text, was, is); }
static void moved_by(const char *guard) { edit("'by':['managers/*']", guard); }
static bool is_admitted(void) { return pl_vault_admits(v, policy_from(text)->policy); }

TEST(an_unlockable_vault_takes_only_keys_that_the_team_could_move_anyway)
{
    answers_of(take_team_policy, is_admitted);
    YES(UNCHANGED);
    NO(edit("'ours':{'team':'7e", "'ours':{'team':'7f"));
    NO(edit("7e','group'", "7f','group'"));
    YES(moved_by("'by':['owner/*']"));
    NO(moved_by(
        "'by':['managers/*'],'approvals':{'of':['managers/*'],'at_least':1,'fresh_for':'1h'}"));
    NO(edit("'operations':[", "'operations':[{'id':'stay','deny':['hand_over'],'to':['*']},"));
    NO(moved_by("'by':['owner/*']"), edit(QUORUM, SOME_KEY));
    edit("'replicas':3", "'unlock':{" OF_TEAM "}");
    CHECK(is_admitted());
    edit("'unlock':{'team':'7e", "'unlock':{'team':'7f");
    CHECK(!is_admitted());
    SET(v->self.operator_id, config.operator_id);
    CHECK(is_admitted());
}

static struct pl_api_team_custodian custodian;
static struct pl_api_custodian_drill drill;
static struct pl_drills drills;

static void run_drill(void)
{
    struct pl_pub pub;
    CHECK_OK(pl_priv_public(w.c, &pub, &key_of[OUTSIDER]));
    SET(custodian.signing_key, pub.raw);
    roster->m.custodians.v = &custodian;
    roster->m.custodians.n = 1;
    drills = (struct pl_drills){0};
    drill = (struct pl_api_custodian_drill){.date = LATEST};
    SET(drill.team, roster->team);
}

static pl_err add_drill(void)
{
    CHECK_OK(pl_api_write_custodian_drill(&output, &drill));
    return pl_drills_add(&drills, w.c, roster,
                         signed_text(&key_of[OUTSIDER], PL_DRILL_TYP, pl_wr_span(&output)), LATEST);
}

TEST(only_a_custodians_newest_past_drill_counts)
{
    rows_of(run_drill, add_drill);
    ROW(OK, UNCHANGED);
    CHECK(drills.of[0].date_s == LATEST && drills.of[0].vaults == 0);
    ROW(OK, drills.of[0].date_s = drill.date--);
    CHECK(drills.of[0].date_s == LATEST);
    ROW(CUSTODIAN_DRILL, drill.date++);
    ROW(CUSTODIAN_DRILL, ALTER(drill.team));
    ROW(CUSTODIAN_DRILL, ALTER(custodian.signing_key));
}
