/* Which vaults may join, and which sets of vaults may result from a change. */
#include "tools/constellation/plan.c" // NOLINT(bugprone-suspicious-include)

#include "planned.h"

#define OPERATOR HEX("0a")
#define NEWCOMER(debug, root, owner) \
    "{'debug':" debug ",'config_root':'" root "','operator':'" owner "'}"

TEST(a_newcomer_is_empty_and_belongs_to_this_team)
{
    static const struct {
        const char *name, *evidence;
        bool is_refused;
    } rows[] = {
        {"a new vault", NEWCOMER("false", NO_ROOT, OPERATOR), false},
        {"debug mode", NEWCOMER("true", NO_ROOT, OPERATOR), true},
        {"an unknown mode", NEWCOMER("null", NO_ROOT, OPERATOR), true},
        {"a configured vault", NEWCOMER("false", PRESENT_ROOT, OPERATOR), true},
        {"another operator", NEWCOMER("false", NO_ROOT, HEX("0b")), true},
        {"another team's vault", NEWCOMER("false", PRESENT_ROOT, HEX("0b")), true},
    };
    for (EACH_ROW(row, rows)) {
        struct constellation *change = planned_change("j");
        set_evidence(change->r.member, json("%s", row->evidence));
        CHECK_ROW(row,
                  (check_newcomer(change, change->r.member, OPERATOR) >= 0) == row->is_refused);
    }
}

TEST(a_newcomer_runs_a_named_build_or_else_that_of_a_member)
{
    static const struct builds none;
    static const struct {
        const char *name, *vaults, *builds, *named;
        bool is_trusted;
    } rows[] = {
        {"a member's build", "ssj", "abb", NULL, true},
        {"another build", "ssj", "aab", NULL, false},
        {"only another newcomer's build", "sjj", "abb", NULL, false},
        {"the first vault's build", "jjj", "aaa", NULL, true},
        {"a second build at the founding", "jjj", "aab", NULL, false},
        {"the named build", "ssj", "aab", "b", true},
        {"a member's build that is not named", "ssj", "aaa", "b", false},
    };
    for (EACH_ROW(row, rows)) {
        struct constellation *change = planned_change(row->vaults);
        for (size_t i = 0; i < 3; i++)
            set_evidence(&change->r.member[i], json("{'main_measurement':'%c'}", row->builds[i]));
        if (row->named)
            planned_option("measurement", row->named);
        CHECK_ROW(row,
                  runs_trusted_program(change, &none, &change->r.member[2]) == row->is_trusted);
        change->quorum_lost = true; /* only the roster counts then, and it has no build */
        CHECK_ROW(row, row->named || !runs_trusted_program(change, &none, &change->r.member[2]));
    }
}

static bool is_refused(struct constellation *change)
{
    change->order.restores = true; /* which skips the inventory */
    return check_members(change) >= 0 || check_growth(change) >= 0;
}

TEST(a_change_leaves_enough_vaults_to_witness_each_other)
{
    static const struct {
        const char *name, *vaults;
        bool needs_force, is_impossible;
    } rows[] = {
        {"a replacement", "sssrj", false, false},
        {"a dead vault's replacement", "ssslj", false, false},
        {"four vaults stay", "ssssr", false, false},
        {"three vaults stay", "sssr", true, false},
        {"the present vaults need the new ones", "ssrrjj", true, false},
        {"no vault stays", "rrrr", true, true},
        {"too few vaults run", "sslljj", true, true},
        {"a vault that stays is down", "jsssd", true, true},
        {"a vault has another configuration", "jssso", true, true},
    };
    for (EACH_ROW(row, rows)) {
        struct constellation *change = planned_change(row->vaults);
        CHECK_ROW(row, is_refused(change) == row->needs_force);
        change->order.force = true;
        CHECK_ROW(row, is_refused(change) == row->is_impossible);
    }
}

TEST(a_successor_stays_and_an_address_has_one_vault)
{
    struct constellation *change = planned_change("sssssd");
    struct member *m = change->r.member;
    PL_ASSERT(m);
    CHECK(plan_removal(change, &m[0], m[0].id) >= 0);
    CHECK(plan_removal(change, &m[0], HEX("99")) >= 0);
    CHECK(plan_removal(change, &m[5], m[0].id) < 0 && !m[5].retires && !is_refused(change));
    CHECK(plan_removal(change, &m[0], NULL) < 0 && m[0].retires && is_refused(change));

    change = planned_change("ssssj");
    memcpy(m[4].endpoint, m[0].endpoint, sizeof(m->endpoint));
    CHECK(is_refused(change));
}

TEST(a_quorum_counts_as_lost_only_if_too_few_vaults_answer)
{
    for (int has_witnesses = 0; has_witnesses < 2; has_witnesses++)
        for (int is_lost = 0; is_lost < 2; is_lost++) {
            struct constellation *change = planned_change(is_lost ? "ssdd" : "sssd");
            change->r.no_witnesses = !has_witnesses;
            CHECK(lost_detect(change) < 0 && change->quorum_lost == is_lost);
        }
}
