/* Who signs a request and when, and which newcomers' replies are refused. */
#include "client/records/kinds/followers.h"
#include "private/founding.h"
#include "private/roster_warnings.h"

#include "team_world.h"

TEST(each_administrator_signs_a_roster_once_and_both_quorums_count)
{
    world_start(NULL, SPEC(0));
    struct pl_approval *request = request_for(SPEC(.people = "ben= fay=a7"));
    CHECK_ERR(sign_roster(request, '1'), TEAM_FOLDER);
    MUST(pl_team_check(&world.team, request));
    for (const char *other = "4Q568"; *other; other++)
        CHECK_ERR(sign_roster(request, *other), TEAM_ROLE);
    CHECK_OK(sign_roster(request, '3'));
    CHECK_ERR(sign_roster(request, 'P'), APPROVAL_TWICE);
    CHECK_OK(sign_roster(request, '2'));
    CHECK(pl_team_missing(request, NULL) == 1);
    CHECK_ERR(pl_team_apply(&world.team, request, NULL), ROSTER_QUORUM);
    CHECK_OK(sign_roster(request, '7'));
    CHECK(pl_team_missing(request, NULL) == 0);
    CHECK(pl_team_missing(request_for(SPEC("fay=a7", .signers = "17")), NULL) == 1);
}

TEST(no_program_signs_for_listed_copies_without_asking_the_vaults)
{
    world_start(NULL, SPEC(0));
    struct pl_approval *request = request_for(
        SPEC(.fields =
                 TEXT("'restored':[{'date':'1970-01-01T00:00:00Z','log_size':7,'vault_id':'%s'}]",
                      hex_of(id_of_vault(0)))));
    MUST(pl_team_check(&world.team, request));
    const struct pl_passkey_assertion empty = {
        .credential_id = pl_bytes_of(world.now->m.passkeys.v[0].credential_id)};
    CHECK_ERR(pl_approval_sign(request, NULL), TEAM_FOLDER);
    CHECK_ERR(pl_approval_add_passkey(request, &empty), TEAM_FOLDER);
    request->has_checked_sizes = true;
    CHECK(pl_err_code(pl_approval_add_passkey(request, &empty)) != PL_E_TEAM_FOLDER);
}

TEST(a_request_replaces_exactly_the_roster_in_force)
{
    struct pl_approval *request;
    world_start(NULL, SPEC(0));
    CHECK_ERR(try_request(&request, SPEC(.annex = "'strict':null"), NULL), ROSTER_ANNEX);
    CHECK_ERR(try_request(&request, SPEC(.fields = "'serial':7"), NULL), ROSTER_FORK);
    CHECK_ERR(try_request(&request, SPEC(.fields = "'basis':'" TEAM_ID "'"), NULL), ROSTER_FORK);
    CHECK_ERR(try_request(&request, SPEC("cy=", .fields = "'new_basis':false"), NULL), ROSTER_FORM);
    request = request_for(SPEC(0));
    CHECK_ERR(pl_approval_use_roster(request, roster_after(NULL, SPEC(.people = "eve="))),
              ROSTER_FORK);
    CHECK_ERR(pl_approval_use_roster(request,
                                     roster_after(NULL, SPEC(.fields = "'team':'" HEX("99") "'"))),
              ROSTER_TEAM);
    world_adopt(SPEC(.people = "eve="));
    CHECK_ERR(pl_team_check(&world.team, request), ROSTER_STALE);
}

TEST(a_new_administrator_does_not_sign_without_seeing_the_configuration)
{
    const char *configured = "'config':'" HEX("cc") "'";
    world_start(NULL, SPEC(.fields = configured));
    struct pl_approval *request = request_for(SPEC("eve=a5 fay=a7", .fields = configured));
    MUST(pl_approval_use_roster(request, world.now));
    CHECK_ERR(sign_roster(request, '5'), TEAM_CHANGE);
    CHECK_ERR(sign_roster(request, '7'), TEAM_CHANGE);
    CHECK_OK(sign_roster(request, '1'));
    request = request_for(SPEC(.fields = TEXT("%s,'quorum':3", configured)));
    MUST(pl_approval_use_roster(request, world.now));
    CHECK_ERR(sign_roster(request, '1'), TEAM_CHANGE);
}

TEST(a_roster_is_signed_from_a_minute_before_its_date_until_30_days_after)
{
    static const struct {
        const char *name;
        int age_s;
        enum pl_code code;
    } rows[] = {{"too early", -61, PL_E_STATEMENT_EARLY},
                {"the first second", -60, PL_E_OK},
                {"the last second", 30 * DAY, PL_E_OK},
                {"too late", 30 * DAY + 1, PL_E_STATEMENT_EXPIRED}};
    for (EACH_ROW(row, rows)) {
        world_start(NULL, SPEC(0));
        struct pl_approval *request = request_for(SPEC(0));
        MUST(pl_team_check(&world.team, request));
        world.now_s += row->age_s;
        CHECK_CODE(row, sign_roster(request, '1'));
    }
}

/* The token is invalid, so a request that passes the check of its date fails for another reason. */
static bool is_too_early(enum pl_op op, int ahead_s)
{
    struct pl_approval request = {.crypto = c, .content = world_alloc(sizeof(*request.content))};
    request.content->file.statement.op = op;
    request.content->info =
        (struct pl_approval_info){.issued_s = NOW + ahead_s, .expires_s = NOW + 3600};
    return pl_err_code(pl_approval_add_token(&request, pl_bytes_of(PL_LIT("!")))) ==
           PL_E_STATEMENT_EARLY;
}

TEST(no_change_of_a_key_is_approved_before_its_date)
{
    static const enum pl_op changes[] = {PL_OP_UNFREEZE, PL_OP_RESTORE, PL_OP_UPDATE_POLICY,
                                         PL_OP_PROMOTE,  PL_OP_ROTATE,  PL_OP_DESTROY};
    world_reset();
    for (EACH_ROW(op, changes)) {
        CHECK(is_too_early(*op, 1) && !is_too_early(*op, 0));
    }
    CHECK(is_too_early(PL_OP_SIGN, 61) && !is_too_early(PL_OP_SIGN, 60));
}

static bool warns(struct roster_spec next, const char *words)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_WARNINGS_BYTES);
    struct pl_approval *request = request_for(next);
    MUST(pl_team_check(&world.team, request));
    pl_roster_warnings(&text, request, credential_sha256('2'));
    return pl_span_contains(pl_wr_span(&text), words);
}

TEST(the_signers_are_warned_of_what_the_difference_does_not_show)
{
    world_start(NULL, SPEC(0));
    CHECK(!warns(SPEC(.people = "eve=c8"), "WARNING"));
    CHECK(warns(SPEC(.people = "cy="), "NO ADMINISTRATOR TO SPARE"));
    CHECK(warns(SPEC(.fields = AWAITING, .signers = "1"), "Have cy run"));
}

static const struct {
    const char *name;
    bool is_accepted;
    char key;
    const char *fields;
} replies[] = {
    {"a new user", true, '7', ""},
    {"a member's own reply", true, '4', "'name':'dev'"},
    {"a maintainer's new machine", true, '7', "'name':'bot','role':'maintainer'"},
    {"another team", false, '7', "'team':'" HEX("99") "'"},
    {"a new administrator", false, '7', "'role':'admin'"},
    {"a member's key under another name", false, '4', ""},
    {"a member's key in another role", false, '4', "'name':'dev','role':'creator'"},
    {"a user's name", false, '7', "'name':'dev'"},
    {"an agent with an administrator's name", false, '7', "'name':'ann','role':'agent'"},
    {"an agent with a maintainer's name", false, '7', "'name':'bot','role':'agent'"},
    {"a group's name", false, '7', "'name':'auditors'"},
    {"a custodian without a key", false, '7', "'role':'custodian'"},
    {"a maintainer's second key", true, '7', "'role':'maintainer','auditor':'AA'"},
    {"a user's second key", false, '7', "'auditor':'AA'"},
    {"a second key that replaces a user's", false, '7',
     "'name':'bot','role':'maintainer','auditor':'AA'"},
};

TEST(a_reply_takes_over_no_member)
{
    const char *fields = "'typ':'pleiad-reply-1','name':'fay','role':'user','team':'" TEAM_ID "'";
    for (EACH_ROW(row, replies)) {
        struct pl_reply *reply;
        world_start(NULL, SPEC(.people = "bot-audit=u8"));
        const char *text =
            envelope_by(row->key, "pleiad-reply-1", object_with(fields, row->fields));
        pl_err e = pl_reply_open(&reply, pl_bytes_of(pl_span_str(text)));
        if (e == PL_OK)
            e = pl_reply_check(reply, &world.team, NULL);
        CHECK_ROW(row, pl_err_code(e) == (row->is_accepted ? PL_E_OK : PL_E_TEAM_CHANGE));
        pl_reply_close(reply);
    }
}

static const char *loss_report(int omitted)
{
    return object_with("'typ':'pleiad-loss-report-1','date':" TODAY ",'disks':0,'items':[],"
                       "'keys':1,'secrets':0,'serial':6,'unread':false",
                       TEXT("'omitted':%d", omitted));
}

static struct roster_spec confirming(const char *report)
{
    char group[PL_POLICY_NAME + 1];
    MUST(pl_restore_group_name(group, c, pl_span_str(report)));
    return SPEC(.fields = TEXT("'groups':[{'name':'%s','members':[]}],"
                               "'restored':[{'date':" TODAY ",'log_size':1,'vault_id':'%s'}]",
                               group, hex_of(id_of_vault(0))));
}

TEST(a_confirmation_shows_the_report_of_losses_that_its_roster_names)
{
    struct pl_approval *request;
    world_start(NULL, SPEC(.fields = AWAITING));
    for (int restore = 1; restore <= 2; restore++) {
        const struct roster_spec next = confirming(loss_report(restore));
        CHECK_OK(try_request(&request, next, loss_report(restore)));
        CHECK_ERR(try_request(&request, next, loss_report(0)), APPROVAL_FILE);
        CHECK_ERR(try_request(&request, next, NULL), APPROVAL_FILE);
        world_adopt(next);
        CHECK_OK(try_request(&request, next, NULL));
    }
}
