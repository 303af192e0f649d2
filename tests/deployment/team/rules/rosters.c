/* Which rosters are well formed, which may follow which, and when one is in force. */
#include "client/team/publish.c" // NOLINT(bugprone-suspicious-include)

#include "client/team/state.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"

#include "team_world.h"

#define SAME_BASIS "'new_basis':false"
#define OTHER      "'" HEX("99") "'"
#define CUSTODIAN(fingerprint, key) \
    "{'name':'c','sealed':'AA','fingerprint':'" HEX(fingerprint) "'," \
    "'key':'" HEX(key) "','signing_key':" OTHER "}"
#define CUSTODIANS(quorum, third) \
    "'custodian_quorum':" #quorum "," \
    "'custodians':[" CUSTODIAN("01", "01") "," CUSTODIAN("02", "02") "," third "]"
#define THIRD CUSTODIAN("03", "03")

struct row {
    const char *name;
    enum pl_code code;
    struct roster_spec now, next;
};

static const struct row malformed[] = {
    {"two members with one key", .next.people = "ben=a1"},
    {"two members with one passkey", .next.people = "ben=a2P"},
    {"a member without a credential", .next.people = "eve=c"},
    {"no administrator with a key", .next.people = "ann=aA ben=aB cy=aP"},
    {"a member with the name of a built-in group", .next.people = "admins=u7"},
    {"a member with an invalid name", .next.people = "a/b=u7"},
    {"a quorum above the administrators", .next.fields = "'quorum':4"},
    {"a group with a member's name", .next.fields = "'groups':[{'name':'ann','members':[]}]"},
    {"a built-in group", .next.fields = "'groups':[{'name':'creators','members':[]}]"},
    {"a group with an outsider", .next.fields = "'groups':[{'name':'g','members':['ann','x']}]"},
    {"a repeated group",
     .next.fields = "'groups':[{'name':'g','members':[]},{'name':'g','members':[]}]"},
    {"a repeated vault", .next.vaults = "0120"},
    {"vaults without a build", .next.fields = "'vault_profiles':[]"},
    {"a build under any configuration", .next.fields = "'vault_profiles':[" BUILD("ff") "]"},
    {"an unlisted successor",
     .next.fields = "'successors':[{'from':'" TEAM_ID "','to':" OTHER "}]"},
    {"no team", .next.fields = "'team':null"},
    {"no basis", .next.fields = "'basis':null"},
    {"no predecessor", .next.fields = "'previous':[]"},
    {"a first roster that claims a team", .next.fields = "'serial':1,'basis':null,'previous':[]"},
    {"rivals without a new basis",
     .next.fields = SAME_BASIS ",'previous':['" TEAM_ID "'," OTHER "]"},
    {"custodians without a quorum", .next.fields = "'custodians':[" THIRD "]"},
    {"too few custodians", .next.fields = CUSTODIANS(4, THIRD)},
    {"two custodians with one certificate", .next.fields = CUSTODIANS(2, CUSTODIAN("01", "03"))},
    {"two custodians with one key", .next.fields = CUSTODIANS(2, CUSTODIAN("03", "01"))},
};

TEST(a_malformed_roster_is_refused)
{
    struct pl_roster *roster;
    world_reset();
    CHECK_OK(try_roster(&roster, NULL, SPEC(.fields = "'quorum':3," CUSTODIANS(3, THIRD))));
    for (EACH_ROW(row, malformed)) {
        CHECK_ROW(row, pl_err_code(try_roster(&roster, NULL, row->next)) == PL_E_ROSTER_FORM);
    }
}

TEST(a_proof_or_annex_of_another_roster_is_refused)
{
    struct pl_roster *loaded;
    world_start(NULL, SPEC(.signers = "1P"));
    const char *other = world_copy(roster_after(world.now, SPEC(0))->statement);
    for (size_t i = 0; i < 2; i++) {
        const char *proof = world_copy(world.now->envelopes.v[i]);
        CHECK_ERR(
            pl_roster_load(&loaded, c, json("{'proofs':[%s],'roster':%s}", proof, other), NULL),
            ROSTER_FORGED);
    }
    CHECK_ERR(pl_roster_load(&loaded, c,
                             json("{'annex':%s,'proofs':[],'roster':%s}", PL_ANNEX_EMPTY, other),
                             NULL),
              ROSTER_ANNEX);
}

/* All three administrators sign, unless the row names the signers. */
static const struct row successions[] = {
    {"two administrators", .next.signers = "12"},
    {"a key and a colleague's passkey", .next.signers = "1P"},
    {"one administrator", PL_E_ROSTER_QUORUM, .next.signers = "1"},
    {"one administrator twice", PL_E_ROSTER_QUORUM, .next.signers = "11"},
    {"one administrator's key and passkey", PL_E_ROSTER_QUORUM, .next.signers = "3P"},
    {"members in other roles", PL_E_ROSTER_QUORUM, .next.signers = "1456Q7"},
    {"only the new quorum", PL_E_ROSTER_QUORUM, .next = {"dev=a4", .signers = "14"}},
    {"only the old quorum", PL_E_ROSTER_QUORUM, .next = {"ben=", .signers = "12"}},
    {"a lowered quorum", PL_E_ROSTER_QUORUM, .next = {.fields = "'quorum':1", .signers = "1"}},
    {"a raised quorum", PL_E_ROSTER_QUORUM, .next = {.fields = "'quorum':3", .signers = "12"}},
    {"another team", PL_E_ROSTER_TEAM, .next.fields = "'team':" OTHER},
    {"the same serial", PL_E_ROSTER_STALE, .next.fields = "'serial':5"},
    {"an earlier serial", PL_E_ROSTER_STALE, .next.fields = "'serial':4"},
    {"a rival's successor", PL_E_ROSTER_FORK, .next.fields = "'previous':[" OTHER "]"},
    {"a skipped serial", .next.fields = "'serial':7,'previous':[" OTHER "]"},
    {"a skipped basis", PL_E_ROSTER_GAP,
     .next.fields = "'serial':7,'previous':[" OTHER "],'basis':" OTHER},
    {"other users under the same basis", .next = {"dev=c7R eve=", .fields = SAME_BASIS}},
    {"a false basis", PL_E_ROSTER_FORM, .next.fields = SAME_BASIS ",'basis':" OTHER},
};

TEST(a_roster_follows_only_its_predecessor_and_needs_both_quorums)
{
    for (EACH_ROW(row, successions)) {
        struct roster_spec next = row->next;
        next.signers = text_or(next.signers, "123");
        world_start(NULL, row->now);
        CHECK_CODE(row, pl_roster_follows(world.now, roster_after(world.now, next)));
    }
    CHECK_ERR(pl_roster_follows(NULL, world.now), ROSTER_GAP);
}

static const struct row new_bases[] = {
    {"a new administrator", .next.people = "fay=a7"},
    {"a promotion", .next.people = "eve=a5"},
    {"a removal", .next.people = "ben="},
    {"a demotion", .next.people = "ben=c2"},
    {"a new key", .next.people = "ben=a7"},
    {"a new passkey", .next.people = "ben=a2R"},
    {"a withdrawn passkey", .next.people = "cy=a3"},
    {"a passkey that changes hands", .next.people = "ben=a2P cy=a3"},
    {"another quorum", .next.fields = ",'quorum':3"},
    {"another quorum of custodians", .now.fields = CUSTODIANS(3, THIRD),
     .next.fields = "," CUSTODIANS(2, THIRD)},
    {"another custodian", .now.fields = CUSTODIANS(2, THIRD),
     .next.fields = "," CUSTODIANS(2, CUSTODIAN("03", "04"))},
};

TEST(a_change_of_administrators_or_custodians_needs_a_new_basis)
{
    for (EACH_ROW(row, new_bases)) {
        for (int is_basis = 0; is_basis < 2; is_basis++) {
            struct roster_spec next = row->next;
            world_start(NULL, row->now);
            next.fields =
                TEXT("'new_basis':%s%s", is_basis ? "true" : "false", text_or(next.fields, ""));
            const pl_err e = pl_roster_descends(world.now, roster_after(world.now, next));
            CHECK_ROW(row, pl_err_code(e) == (is_basis ? PL_E_OK : PL_E_ROSTER_FORM));
        }
    }
}

TEST(a_passkey_signs_only_with_its_registered_id_site_and_origin)
{
    world_start(NULL, SPEC(0));
    const struct pl_api_team_passkey *cy = &world.now->m.passkeys.v[0];
    struct pl_signer right = {
        .form = PL_PROOF_PASSKEY, .credential_id = cy->credential_id, .origin = cy->origins.v[0]};
    memcpy(right.authenticator, credential_sha256('P'), sizeof(right.authenticator));
    MUST(pl_sha256_one(c, right.rp_id_sha256, pl_span_str(cy->rp_id)));
    CHECK(pl_roster_by_signer(world.now, &right) == &world.now->member[2]);

    struct pl_signer wrong[] = {right, right, right, right, right};
    wrong[0].credential_id.n--;
    wrong[1].origin.n--;
    wrong[2].rp_id_sha256[31] ^= 1;
    wrong[3].form = PL_PROOF_JWS;
    wrong[4].form = PL_PROOF_OIDC;
    memcpy(wrong[4].authenticator, credential_sha256('3'), sizeof(right.authenticator));
    for (EACH_ROW(signer, wrong)) {
        CHECK(!pl_roster_by_signer(world.now, signer));
    }
}

TEST(a_chain_takes_no_rival_and_no_earlier_roster)
{
    struct pl_chain rival PL_CLEANUP(pl_chain_free) = {0};
    bool is_new;
    world_start(NULL, SPEC(0));
    const struct pl_chain *chain = &world.team.anchor->list->chain;
    const struct pl_roster *first = world.now;
    MUST(pl_chain_copy(&rival, chain));
    world_adopt(SPEC("dev=", .signers = "12"));
    CHECK_OK(pl_chains_agree(chain, &rival));
    CHECK_OK(pl_chain_check(&is_new, chain, world.now));
    CHECK(!is_new);
    CHECK_ERR(pl_chain_check(&is_new, chain, first), ROSTER_STALE);
    CHECK_ERR(pl_chain_check(&is_new, chain, roster_after(world.now, SPEC(0))), ROSTER_QUORUM);
    MUST(pl_chain_extend(&rival, roster_after(first, SPEC("eve=", .signers = "12"))));
    CHECK_ERR(pl_chain_check(&is_new, chain, pl_chain_head(&rival)), ROSTER_FORK);
    CHECK_ERR(pl_chains_agree(chain, &rival), ROSTER_FORK);
}

#define Q(byte) "'" HEX(byte) "'"
#define PROFILE(builds, configs, more) \
    "'vault_profiles':[{'tee':'sim-sgx','roots':[" Q("aa") "],'platforms':'any'," more \
    "'measurements':{'mrenclave':[" builds "]},'config_root':[" configs "]}]"
#define CHANGE(builds, configs, more) \
    SAME_BASIS ",'config':" Q("cc") "," PROFILE(builds, configs, more)
#define OLD      Q("01")
#define NEW      Q("02")
#define UPDATING CHANGE(OLD "," NEW, Q("cc"), "")
#define UPDATED  CHANGE(NEW, Q("cc"), "")
#define MOVING(machines, configs) \
    SAME_BASIS ",'config':" Q("cc") ",'vault_profiles':[{'tee':'sim-sgx','roots':[" Q("aa") "]," \
    "'platforms':[" machines "],'measurements':{'mrenclave':[" NEW "]},'config_root':[" configs "]}]"
#define THREE_MACHINES MOVING(Q("a1") "," Q("a2") "," Q("a3"), Q("cc") "," Q("bb"))
#define LEFT_MACHINE   "'replaced_machines':[" Q("a3") "]"
#define REPLACED "'replaced_builds':[" OLD "]"

/* By default the roster in force is UPDATING and marks REPLACED, and Ann closes it with UPDATED. */
static const struct row closings[] = {
    {"an administrator", .next.signers = "2"},
    {"a maintainer", .next.signers = "6"},
    {"the previous configuration", .now.fields = CHANGE(NEW, Q("cc") "," Q("bb"), "")},
    {"debug mode", .now.fields = CHANGE(NEW, Q("cc"), "'debug':true,")},
    {"members in other roles", PL_E_ROSTER_QUORUM, .next.signers = "45"},
    {"the new build", PL_E_ROSTER_QUORUM, .next.fields = CHANGE(OLD, Q("cc"), "")},
    {"a build that is not marked", PL_E_ROSTER_QUORUM, .now.annex = ""},
    {"a team that is not upgraded", PL_E_ROSTER_QUORUM,
     .now.annex = REPLACED ",'safe_defaults':null"},
    {"the new configuration", PL_E_ROSTER_QUORUM,
     .now.fields = CHANGE(NEW, Q("cc") "," Q("bb"), ""), .next.fields = CHANGE(NEW, Q("bb"), "")},
    {"a machine that has left", .now = {.fields = THREE_MACHINES, .annex = LEFT_MACHINE},
     .next.fields = MOVING(Q("a1") "," Q("a2"), Q("cc"))},
    {"a machine that stays", PL_E_ROSTER_QUORUM,
     .now = {.fields = THREE_MACHINES, .annex = LEFT_MACHINE},
     .next.fields = MOVING(Q("a1"), Q("cc"))},
    {"the new build, with the previous configuration", PL_E_ROSTER_QUORUM,
     .now.fields = CHANGE(OLD "," NEW, Q("cc") "," Q("bb"), ""),
     .next.fields = CHANGE(OLD, Q("cc"), "")},
    {"no change", PL_E_ROSTER_QUORUM, .next.fields = UPDATING},
    {"a further build", PL_E_ROSTER_QUORUM, .next.fields = CHANGE(NEW "," Q("03"), Q("cc"), "")},
    {"a further configuration", PL_E_ROSTER_QUORUM,
     .next.fields = CHANGE(NEW, Q("cc") "," Q("bb"), "")},
    {"a further term", PL_E_ROSTER_QUORUM, .next.fields = CHANGE(NEW, Q("cc"), "'debug':true,")},
    {"a dropped term", PL_E_ROSTER_QUORUM,
     .now.fields = CHANGE(OLD "," NEW, Q("cc"), "'tcb':['UpToDate'],")},
    {"another member", PL_E_ROSTER_QUORUM, .next.people = "eve="},
    {"other vaults", PL_E_ROSTER_QUORUM, .next.vaults = "012"},
    {"another annex", PL_E_ROSTER_QUORUM, .next.annex = ""},
    {"another setting", PL_E_ROSTER_QUORUM, .next.fields = UPDATED ",'replicas':2"},
    {"a further field", PL_E_ROSTER_QUORUM, .next.fields = UPDATED ",'threshold':2"},
    {"a skipped serial", PL_E_ROSTER_QUORUM, .next.fields = UPDATED ",'serial':7"},
    {"a new basis", PL_E_ROSTER_QUORUM,
     .next.fields = "'config':" Q("cc") "," PROFILE(NEW, Q("cc"), "")},
};

TEST(one_signer_withdraws_only_what_the_quorum_has_replaced)
{
    for (EACH_ROW(row, closings)) {
        struct roster_spec now = row->now, next = row->next;
        now.fields = text_or(now.fields, UPDATING);
        now.annex = text_or(now.annex, REPLACED);
        next.fields = text_or(next.fields, UPDATED);
        next.annex = text_or(next.annex, now.annex);
        next.signers = text_or(next.signers, "1");
        world_start(NULL, now);
        const struct pl_roster *closing = roster_after(world.now, next);
        const pl_err e = pl_roster_follows(world.now, closing);
        CHECK_CODE(row, e == PL_OK ? pl_closing_check(world.now, closing) : e);
    }
}

TEST(a_closing_roster_ends_no_ballot_and_yields_to_the_quorum)
{
    struct pl_chain chain PL_CLEANUP(pl_chain_free) = {};
    uint8_t sha256[32];
    uint64_t serial = 0;
    world_start(NULL, SPEC(.fields = UPDATING, .annex = REPLACED, .signers = "12"));
    MUST(pl_chain_copy(&chain, &world.team.anchor->list->chain));
    struct pl_roster *closing =
        roster_after(world.now, SPEC(.fields = UPDATED, .annex = REPLACED, .signers = "1"));
    CHECK_OK(pl_chain_extend(&chain, closing));
    CHECK_ERR(pl_closing_check(closing, closing), ROSTER_QUORUM);
    pl_chain_fence(&serial, sha256, &chain);
    CHECK(serial == SERIAL && memcmp(sha256, world.now->sha256, sizeof(sha256)) == 0);

    CHECK_ERR(pl_chain_extend(&chain, roster_after(world.now, SPEC("ann=", .signers = "2"))),
              ROSTER_FORK);
    struct pl_roster *removal = roster_after(world.now, SPEC("ann=", .signers = "23"));
    CHECK_OK(pl_chain_extend(&chain, removal));
    CHECK(pl_chain_head(&chain) == removal && chain.roster[chain.n - 2] == world.now);
    CHECK_ERR(pl_chain_extend(&chain, closing), ROSTER_FORK);
}

#define NAMES_ANNEX "{'name':'pleiad.annex','sha256':" OTHER "}"

static const struct {
    const char *name; /* a part of the refusal */
    struct roster_spec now, next;
} weakenings[] = {
    {"drops the annex", .next.annex = NO_ANNEX},
    {"drops the manifest", .next.annex = "'holds':null"},
    {"drops the safe defaults", .next.annex = "'safe_defaults':null"},
    {"drops the numbered holds", .next.annex = "'numbered_holds':null"},
    {"drops the strict rules", .next.annex = "'strict':null"},
    {"drops the strict rules", .next.annex = "'strict':false"},
    {"drops the member for the lists", .now.annex = "'applications':{}"},
    {"without starting a new basis", .now.annex = NO_ANNEX, .next.fields = SAME_BASIS},
    {"more than one annex", .next.fields = "'policies':[" NAMES_ANNEX "," NAMES_ANNEX "]"},
    {"the annex that it names is missing", .next.fields = "'policies':[" NAMES_ANNEX "]"},
    {"a supplement that its annex names", .next.annex = "'policies_sha256':" OTHER},
    {"a supplement that its annex names", .next.annex = "'logins_sha256':" OTHER},
    {"this release lacks", .next.annex = "'later':true"},
    {"this release lacks", .next.annex = "'typ':'pleiad-annex-2'"},
    {"misstates", .next.annex = "'logins_bytes':2"},
    {"holds is malformed", .next.annex = "'holds':{'kept':'" HEX("AA") "'}"},
    {"holds is malformed", .next.annex = "'holds':{'lifted':'" HEX("AA") "'}"},
    {"builds are malformed", .next.annex = "'applications':{'shop':{}}"},
    {"builds are malformed", .next.annex = "'applications':{'shop':{'v1':{}}}"},
    {"nobody could retire", .now.annex = "'holds':null", .next.annex = "'holds':null," LISTS_V1},
    {"while it awaits signatures", .next.annex = "'holds':{'floor':6}"},
};

TEST(an_annex_keeps_the_protections_of_the_last_one)
{
    world_start(NULL, SPEC(.annex = LISTS_V1));
    const char *valid = "'applications':{},'holds':{'floor':5}";
    CHECK_OK(pl_annex_follows(world.now, roster_after(world.now, SPEC(.annex = valid)), NULL));
    const char *rivals = TEXT("'previous':['%s'," OTHER "]", hex_of(world.now->sha256));
    CHECK_ERR(pl_annex_follows(world.now, roster_after(world.now, SPEC(.fields = rivals)), NULL),
              ROSTER_ANNEX);
    for (EACH_ROW(row, weakenings)) {
        const char *why = "";
        world_start(NULL, row->now);
        const pl_err e = pl_annex_follows(world.now, roster_after(world.now, row->next), &why);
        CHECK_ROW(row, pl_err_code(e) == PL_E_ROSTER_ANNEX && strstr(why, row->name));
    }
}

TEST(a_roster_is_in_force_once_most_of_the_old_vaults_have_logged_it)
{
    const struct {
        const char *name;
        enum pl_code code;
        struct behaviour vaults;
        struct roster_spec next;
    } rows[] = {
        {"three of four", .vaults.silent = 0x1},
        {"two of four", PL_E_ROSTER_UNCONFIRMED, .vaults.silent = 0x3},
        {"two old vaults and a new one", PL_E_ROSTER_UNCONFIRMED, .vaults.silent = 0xc,
         .next.vaults = "0124"},
        {"two that have a rival", PL_E_ROSTER_FORK,
         .vaults = {0xc, .refusal = PL_FAIL(ROSTER_FORK)}},
        {"both survivors", .vaults.silent = 0xc, .next = {.vaults = "014", .lost = "23"}},
        {"one of two survivors", PL_E_ROSTER_UNCONFIRMED, .vaults.silent = 0xe,
         .next = {.vaults = "014", .lost = "23"}},
        {"the new vault after a total loss", .vaults.silent = 0xf,
         .next = {.vaults = "4", .lost = "0123"}},
        {"no vault after a total loss", PL_E_ROSTER_UNCONFIRMED, .vaults.silent = 0x1f,
         .next = {.vaults = "4", .lost = "0123"}},
    };
    for (EACH_ROW(row, rows)) {
        world_start(NULL, SPEC(0));
        world.vaults = row->vaults;
        struct pl_roster *both[] = {world.now, roster_after(world.now, row->next)};
        struct delivery *d = world_alloc(sizeof(*d));
        d->team = &world.team;
        CHECK_CODE(row, publish(d, &(struct pl_vault_list){.chain = {both, 2, 2}}));
    }
}
