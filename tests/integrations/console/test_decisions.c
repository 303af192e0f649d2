/* When the console finishes a change that a vault has missed, and when it warns a signer of later
 * restrictions. What the vaults have answered comes from doubles. */
#include "integrations/console/changes.h"
#include "integrations/console/waiting.h"
#include "fuzz/fuzz.h"
#include "test.h"

#include "integrations/console/later.c" // NOLINT(bugprone-suspicious-include)
#include "integrations/console/plans.c" // NOLINT(bugprone-suspicious-include)

enum { VAULTS = 4 };

static struct pl_descriptor_info descriptor = {.k = 2};
static struct pl_admin_vault policies[VAULTS];
static struct pl_report answers = {.vaults = VAULTS};
static struct pl_approval_info about;
static size_t later_holds;

#pragma GCC diagnostic ignored "-Wunused-parameter"
// NOLINTBEGIN(misc-unused-parameters): a double has the parameters of what it replaces
FUZZ_DOUBLE(const struct pl_descriptor_info *, pl_admin_key, (const struct pl_admin *a))
{
    return &descriptor;
}

FUZZ_DOUBLE(const struct pl_report *, pl_admin_report, (const struct pl_admin *a))
{
    return &answers;
}

FUZZ_DOUBLE(const struct pl_admin_vault *, pl_admin_vault_at, (const struct pl_admin *a, size_t i))
{
    return i < VAULTS ? &policies[i] : NULL;
}

FUZZ_DOUBLE(pl_err, pl_admin_status, (struct pl_admin * a)) { return PL_OK; }

FUZZ_DOUBLE(pl_err, policy_plan,
            (struct pl_admin * a, const json_t *policy, const struct pl_admin_vault *base))
{
    return PL_OK;
}

FUZZ_DOUBLE(const struct pl_approval_info *, pl_approval_about, (const struct pl_approval *a))
{
    return &about;
}

FUZZ_DOUBLE(size_t, pl_later_holds, (const struct pl_approval *a)) { return later_holds; }

FUZZ_DOUBLE(bool, pl_later_hold_next, (struct pl_later_hold * hold, const struct pl_approval *a))
{
    hold->text = "cy suspended dev";
    return later_holds > 0;
}
// NOLINTEND(misc-unused-parameters)

/* The first vault has missed the change. Each letter says whether a vault has it (y), lacks it (n)
 * or is silent (-). */
struct change_row {
    const char *action, *vaults;
    enum pl_code code;
};

static json_t *change_of(const struct change_row *row)
{
    char id[2 * PL_ID_BYTES + 1];
    for (size_t i = 0; i < VAULTS; i++) {
        const bool has = row->vaults[i] == 'y', is_silent = row->vaults[i] == '-';
        descriptor.vault[i].place.vault_id[0] = (uint8_t)i;
        policies[i] = (struct pl_admin_vault){
            .policy = {"{}", is_silent ? 0 : 2}, .seen = {row->vaults[i]}, .due = !has};
        answers.vault[i].why = is_silent ? PL_FAIL(NET_CONNECT) : NULL;
        snprintf(answers.vault[i].state, sizeof(answers.vault[i].state), "%s",
                 has == (strcmp(row->action, "freeze") == 0) ? "frozen" : "active");
    }
    pl_hex(id, PL_ARR(descriptor.vault[0].place.vault_id));
    return json_pack("{ss s{sb} s{}}", "action", row->action, "only", id, true, "principal");
}

TEST(a_change_that_was_undone_is_finished_only_if_it_removes_access)
{
    static const struct change_row rows[] = {
        {"freeze", "nnny", PL_E_OK},
        {"freeze", "n---", PL_E_OK},
        {"freeze", "nn-n", PL_E_CHANGE_OVERTAKEN},
        {"retire", "nnny", PL_E_OK},
        {"retire", "nnnn", PL_E_CHANGE_OVERTAKEN},
        {"unfreeze", "n--y", PL_E_OK},
        {"unfreeze", "nyyn", PL_E_CHANGE_OVERTAKEN},
        {"unfreeze", "y---", PL_E_RECOVER_FEW},
        {"promote", "n-yy", PL_E_OK},
        {"promote", "nnyy", PL_E_CHANGE_OVERTAKEN},
        {"promote", "n---", PL_E_RECOVER_FEW},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        json_auto_t *change = change_of(&rows[i]);
        test_err(check_in_force(&(struct key){0}, change), rows[i].code, rows[i].vaults,
                 __FILE_NAME__, __LINE__);
    }
}

TEST(no_single_vault_dictates_the_policy_of_one_that_lags)
{
    static const struct change_row rows[] = {
        {"policy", "ny-y", PL_E_OK},
        {"policy", "yy--", PL_E_RECOVER_FEW},
        {"policy", "nyyn", PL_E_CHANGE_ALONE},
        {"add_passkey", "nyyy", PL_E_CHANGE_OVERTAKEN},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        json_auto_t *change = change_of(&rows[i]);
        test_err(plan_catching_up(NULL, change), rows[i].code, rows[i].vaults, __FILE_NAME__,
                 __LINE__);
    }
}

static pl_err tap(const char *passkey)
{
    return approval_check_later_holds(
        NULL, &(struct pl_passkey_assertion){.credential_id = {passkey, strlen(passkey)}});
}

TEST(each_signer_of_each_request_is_told_of_later_restrictions)
{
    CHECK_OK(tap("key-1"));
    for (later_holds = 1; later_holds <= 2; later_holds++) {
        CHECK_ERR(tap("key-1"), APPROVAL_OP);
        CHECK_ERR(tap("key-2"), APPROVAL_OP);
        CHECK_OK(tap("key-1"));
    }
    later_holds = 1;
    about.challenge[31] = 1;
    CHECK_ERR(tap("key-1"), APPROVAL_OP);
}

TEST_MAIN()
