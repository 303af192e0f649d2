/* Which locked vaults get a custodian's part, and which vaults a drill counts. */
#include "attest/carrier.h"
#include "client/approvals/approval.h"
#include "client/custodians/custodian.h"
#include "client/custodians/unlock.h"
#include "client/vault_list/roster_round.h"
#include "deployment/backup/rows.h"

enum { VAULTS = 2, SERIAL = 5 };

/* The first vault is always in order, and the row describes the second. */
struct vault {
    bool silent, open, sealed, other_team, other_basis, unaccepted, no_part, bad_part, has_own;
    bool forgets, other_quorum, no_machine;
    int later_serial;
    bool is_former, forged_entry, lost_key; /* of the custodian */
    unsigned received;
};

static struct vault described[VAULTS];
static const struct pl_api_root_part own_part;
static size_t drilled;

static const struct vault *vault_of(const struct pl_parts *parts)
{
    return &described[parts->m.vault_id[0]];
}

static const struct pl_api_root_part *part_in(const struct pl_parts *parts)
{
    return vault_of(parts)->no_part ? NULL : &own_part;
}

static pl_err look(struct pl_unlock_view *out, const struct pl_api_team_vault *vault)
{
    static const struct pl_span holder = {own_part.holder, sizeof(own_part.holder)};
    const struct vault *v = &described[vault->vault_id[0]];
    PL_REQUIRE(!v->silent, NET_DEADLINE);
    if (v->sealed)
        return PL_OK;
    out->m = (struct pl_api_unlock_status){
        .unlockable = true,
        .has_request = !v->open,
        .received = {&holder, v->has_own || (v->received && !v->forgets)}};
    out->request.parts = (struct pl_parts){.m = {.vault_id = {vault->vault_id[0]},
                                                 .team = {[31] = v->other_team},
                                                 .basis = {[31] = v->other_basis},
                                                 .serial = SERIAL + (uint64_t)v->later_serial,
                                                 .has_machine = !v->no_machine,
                                                 .custodian_quorum = 2u + v->other_quorum,
                                                 .custodians = {&own_part, 1}},
                                           .memory = malloc(1)};
    return PL_OK;
}

static pl_err store_drill(struct pl_round *round)
{
    for (size_t i = 0; i < VAULTS; i++)
        round->answer[i] = pl_result_new(PL_LIT("{}"), 0);
    return PL_OK;
}

#define pl_unlock_look(out, app, vault)  look(out, vault)
#define pl_unlock_check(c, request, ...) FAILS_IF(vault_of(&(request)->parts)->unaccepted, UNLOCK_BUILD)
#define pl_unlock_call(out, app, to, ...) (described[*(to) - '0'].received++, PL_OK)
#define pl_show_claims(...)              ((void)0)
#define pl_custodian_part(c, parts)      part_in(parts)
#define pl_custodian_check(c, parts)     FAILS_IF(vault_of(parts)->bad_part, UNLOCK_PART)
#define pl_custodian_send(...)           PL_OK
#define pl_custodian_verify(...)         FAILS_IF(described[1].forged_entry, CUSTODIAN_SIGNATURE)
#define pl_custodian_entry_keys(out, ...) (*(out) = NULL, FAILS_IF(described[1].lost_key, CUSTODIAN_KEY))
#define pl_api_write_custodian_drill(out, m) (drilled = (m)->vaults.n, PL_OK)
#define pl_signed_make(...)              PL_OK
#define pl_roster_round_run(r, from)     store_drill(&(r)->round)
#include "client/custodians/drill.c"   // NOLINT(bugprone-suspicious-include)
#include "client/custodians/recover.c" // NOLINT(bugprone-suspicious-include)

static struct pl_custodian custodian_of(struct vault second)
{
    static const struct pl_api_team_vault vault[] = {{.endpoint = "0"},
                                                     {.vault_id = {1}, .endpoint = "1"}};
    static const struct pl_api_team_custodian entry = {.fingerprint = "A"};
    static struct pl_roster roster = {.refs = 1,
                                      .m = {.serial = SERIAL,
                                            .vaults = {vault, VAULTS},
                                            .custodians = {&entry, 1},
                                            .custodian_quorum = 2}};
    static struct pl_roster *chain[] = {&roster};
    static struct pl_vault_list list = {.chain = {chain, 1, 1}};
    static struct pl_anchor anchor = {.list = &list};
    static struct pl_team team = {.anchor = &anchor, .info.serial = SERIAL};
    described[0] = (struct vault){0};
    described[1] = second;
    return (struct pl_custodian){.team = &team, .fingerprint = {second.is_former ? 'B' : 'A'}};
}

/* Returns the error of the second vault. */
static pl_err recover(struct vault second)
{
    struct pl_custodian custodian = custodian_of(second);
    struct pl_recovery *r;
    PL_TRY(pl_recovery_open(&r, &custodian, NULL));
    CHECK(!described[0].received);
    CHECK_OK(pl_recovery_send(r, 0));
    CHECK(described[0].received == 1 && r->row[0].error == PL_OK);
    const pl_err e = r->row[1].error;
    pl_recovery_close(r);
    return e;
}
#define SENDS(parts, code, ...)                                                                    \
    (CHECK_ERR(recover((struct vault){__VA_ARGS__}), code), CHECK(described[1].received == (parts)))

TEST(only_a_verified_locked_vault_gets_a_part)
{
    SENDS(1, OK, .later_serial = 0);
    SENDS(1, OK, .later_serial = -1);
    SENDS(0, UNLOCK_ROSTER, .later_serial = 1);
    SENDS(0, UNLOCK_ROSTER, .other_basis = true);
    SENDS(0, ROSTER_TEAM, .other_team = true);
    SENDS(0, UNLOCK_BUILD, .unaccepted = true);
    SENDS(0, UNLOCK_HOLDER, .no_part = true);
    SENDS(0, UNLOCK_PARTS, .bad_part = true);
    SENDS(0, NET_DEADLINE, .silent = true);
    SENDS(0, OK, .open = true);
    SENDS(0, OK, .sealed = true);
    SENDS(0, OK, .has_own = true);
    SENDS(1, UNLOCK_PART, .forgets = true);
}

static pl_err drill(struct vault second, bool first_is_silent)
{
    struct pl_custodian custodian = custodian_of(second);
    struct pl_custodian_vault row[PL_VAULTS_MAX] = {0};
    size_t n;
    drilled = 0;
    described[0].silent = first_is_silent;
    PL_TRY(pl_custodian_drill(&custodian, row, &n));
    return row[1].error;
}
#define RECORDS(vaults, code, ...)                                                                 \
    (CHECK_ERR(drill((struct vault){__VA_ARGS__}, false), code), CHECK(drilled == (vaults)))

TEST(a_drill_records_only_the_vaults_that_the_custodian_could_open)
{
    RECORDS(2, OK, .open = true);
    RECORDS(1, OK, .sealed = true);
    RECORDS(1, NET_DEADLINE, .silent = true);
    RECORDS(1, UNLOCK_PART, .bad_part = true);
    RECORDS(1, CUSTODIAN_PARTS, .other_quorum = true);
    RECORDS(1, CUSTODIAN_PARTS, .no_machine = true);
    RECORDS(0, CUSTODIAN_UNKNOWN, .is_former = true);
    RECORDS(0, CUSTODIAN_SIGNATURE, .forged_entry = true);
    RECORDS(0, CUSTODIAN_KEY, .lost_key = true);
    CHECK_ERR(drill((struct vault){.sealed = true}, true), CUSTODIAN_PARTS);
}
