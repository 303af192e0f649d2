/* Who may issue a hold, what it names, and when enough vaults have acknowledged it. */
#include "client/admin/admin.h"
#include "client/hsm/attempts.h"
#include "client/identity/signing_key.h"
#include "client/vault_list/roster_round.h"
#include "client/vault_list/team.h"

#include "team_world.h"

/* One character for each vault. A digit is a receipt that asks for this many acknowledgements. */
static const char *answers;
static bool is_kept;

static pl_err error_of(char answer)
{
    switch (answer) {
    case '-':
        return PL_FAIL(NET_CONNECT);
    case 'F':
        return PL_FAIL(HOLD_LIMIT);
    case 'W':
        return PL_FAIL(WITNESSES_AWAY);
    case 'U':
        return PL_FAIL(OUTCOME_UNKNOWN);
    default:
        return NULL;
    }
}

static pl_err acknowledge(struct pl_roster_round *r)
{
    for (size_t i = 0; answers[i]; i++) {
        const pl_err e = error_of(answers[i]);
        r->round.answer[i] =
            e ? pl_result_failed(e, "") : pl_result_new(json("{'enough':%c}", answers[i]), 0);
    }
    return pl_hold_load(&world.hold[world.holds++], c, r->round.body);
}

static pl_err sign_by(struct pl_wr *out, char credential, struct pl_span statement)
{
    pl_wr_str(out, envelope_by(credential, PL_HOLD_TYP, world_copy(statement)));
    return pl_wr_end(out);
}

static char signer;

#define pl_roster_round_run(r, from)                acknowledge(r)
#define pl_hold_keep(...)                           (is_kept = true)
#define pl_try_again(...)                           false
#define pl_any_signed_make(c, out, key, typ, text)  sign_by(out, signer, text)
#include "client/holds/issue.c" // NOLINT(bugprone-suspicious-include)

#define deliver                                        deliver_retirement
#define pl_passkey_envelope(out, assertion, key, text) sign_by(out, signer, text)
#include "client/team/build_passkey.c" // NOLINT(bugprone-suspicious-include)
#undef deliver

static struct pl_hsm *session_of(char credential, struct roster_spec roster)
{
    world_start(NULL, roster);
    signer = credential;
    answers = "1111";
    is_kept = false;
    return hsm_of(credential);
}

TEST(a_hold_needs_a_majority_and_the_highest_number_that_a_vault_asks_for)
{
    static const struct {
        const char *name;
        enum pl_code code;
        bool is_kept;
    } rows[] = {
        {"1111", PL_E_OK, true},          {"111-", PL_E_OK, true},
        {"11--", PL_E_HOLD_FEW, true},    {"411-", PL_E_HOLD_FEW, true},
        {"-114", PL_E_HOLD_FEW, true},    {"4111", PL_E_OK, true},
        {"511-", PL_E_OK, true},          {"11xx", PL_E_HOLD_FEW, true},
        {"11WU", PL_E_HOLD_FEW, true},    {"W---", PL_E_HOLD_FEW, true},
        {"U---", PL_E_HOLD_FEW, true},    {"----", PL_E_HOLD_FEW, false},
        {"11F-", PL_E_HOLD_FEW, true},    {"11FF", PL_E_HOLD_LIMIT, true},
        {"FFFF", PL_E_HOLD_LIMIT, false},
    };
    for (EACH_ROW(row, rows)) {
        struct pl_hsm *hsm = session_of('1', SPEC(0));
        answers = row->name;
        CHECK_CODE(row, pl_hsm_suspend(hsm, NULL));
        CHECK_ROW(row, is_kept == row->is_kept);
        CHECK_ROW(row, row->code ||
                           !strchr(answers, '-') == !strstr(pl_hsm_detail(), "has not confirmed"));
        CHECK_ROW(row, row->code || pl_failure_last()->diagnosis.caveat ==
                                        (strchr(answers, '-') ? PL_CAVEAT_HELD : PL_CAVEAT_NONE));
    }
}

TEST(an_administrator_suspends_all_credentials_of_an_ordinary_member)
{
    static const char *const others[] = {"ben", "bot", "de", PL_GROUP_ADMINS};
    for (EACH_ROW(name, others)) {
        CHECK_ERR(pl_hsm_suspend(session_of('1', SPEC(0)), *name), TEAM_CHANGE);
    }
    for (const char *by = "4567"; *by; by++) {
        CHECK_ERR(pl_hsm_suspend(session_of(*by, SPEC(0)), "dev"), TEAM_ROLE);
        CHECK_ERR(pl_hsm_retire_build(session_of(*by, SPEC(0)), "shop", "v1", id_of_vault(0)),
                  TEAM_ROLE);
    }
    CHECK_ERR(pl_hsm_suspend(session_of('1', SPEC(.annex = "'numbered_holds':null")), "dev"),
              TEAM_UPGRADE);
    MUST(pl_hsm_suspend(session_of('1', SPEC(.people = "dev=u4QR")), "dev"));
    CHECK_OK(pl_hold_check(world.hold[0], world.now));
    CHECK(world.hold[0]->m.credentials.n == 3 &&
          pl_hold_member(world.hold[0], world.now) == pl_roster_named(world.now, PL_LIT("dev")));
}

TEST(a_hold_is_signed_again_under_a_new_roster)
{
    const struct pl_api_hold m = {.subject = PL_API_HOLD_EVERYTHING};
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    struct pl_hsm *hsm = session_of('1', SPEC(0));
    struct pl_warning warning;
    CHECK_OK(deliver(&warning, hsm, &hold, &m));
    world_adopt(SPEC(0));
    CHECK(deliver(&warning, hsm, &hold, &m) == PL_OK && hold->m.serial == SERIAL + 1);
    world_adopt(SPEC(.people = "ann=c1"));
    CHECK_ERR(deliver(&warning, hsm, &hold, &m), TEAM_ROLE);
}

TEST(only_an_administrators_passkey_retires_the_build_that_it_has_signed_for)
{
    static const struct {
        const char *name;
        char passkey;
        enum pl_code code;
        const char *application;
        uint8_t last_byte;
        bool is_overtaken;
    } rows[] = {
        {"an administrator", 'P', .code = PL_E_OK},
        {"a user", 'Q', .code = PL_E_HOLD_FORGED},
        {"an outsider", 'R', .code = PL_E_HOLD_FORGED},
        {"another application", 'P', PL_E_CALL_ARGUMENT, .application = "shops"},
        {"another build", 'P', PL_E_CALL_ARGUMENT, .last_byte = 1},
        {"an earlier roster", 'P', PL_E_HOLD_STALE, .is_overtaken = true},
    };
    static const struct pl_build build = {.application = "shop", .name = "v1", .sha256 = {1}};
    for (EACH_ROW(row, rows)) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_HOLD_BYTES);
        struct pl_hsm *hsm = session_of(row->passkey, SPEC(0));
        const struct pl_passkey_assertion assertion = {
            .credential_id = pl_bytes_of(world.now->m.passkeys.v[0].credential_id)};
        struct pl_api_hold m =
            pl_hold_retiring(text_or(row->application, "shop"), "v1", build.sha256);
        m.profile[31] = row->last_byte;
        memcpy(m.signer, credential_sha256(row->passkey), sizeof(m.signer));
        MUST(pl_hold_write(&text, world.now, m));
        if (row->is_overtaken)
            world_adopt(SPEC(0));
        CHECK_CODE(row, pl_build_retire_by_passkey(hsm, &build, pl_bytes_of(pl_wr_span(&text)),
                                                   &assertion));
        CHECK_ROW(row, world.holds == (row->code == PL_E_OK));
    }
}
