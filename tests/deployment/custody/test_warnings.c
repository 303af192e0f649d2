/* The warnings of a change that has succeeded. Each is returned, although later steps overwrite the
 * thread's failure, and the public function then shows the same text and caveat. */
#include "client/admin/admin.h"
#include "client/custody/missed.h"
#include "client/holds/holds.h"
#include "client/shares/tracking.h"
#include "client/vault_list/team.h"
#include "tests/client/rows.h"
#include "tests/table.h"

#include <stdio.h>
#include <string.h>

static struct pl_custody key;
static struct pl_copy copy[LISTED], *const c = &copy[2], *const d = &copy[3];
static struct pl_location location[LISTED];
static struct given {
    bool is_member, can_hold, disk_is_full, is_unreadable;
} given;

/* ---- The steps around a warning -------------------------------------------------------------- */

static void handle_a_failure(void) { (void)pl_hsm_explain(PL_FAIL(FILE_IO), "it was handled"); }

MOCK(pl_err, pl_custody_open,
     (struct pl_custody * out, struct pl_run *run, const struct pl_custody_order *order))
{
    if (given.is_unreadable)
        return pl_hsm_explain(PL_FAIL(FILE_IO), "db.json");
    *out = key;
    out->run = run;
    out->order = *order;
    return PL_OK;
}

MOCK(void, pl_custody_close, (struct pl_custody * opened))
{
    (void)opened;
    handle_a_failure();
}

MOCK(pl_err, pl_custody_survey, (struct pl_custody * opened))
{
    opened->surveyed = true;
    if (given.can_hold && opened->run->missed)
        opened->run->missed->team = MISSED_HOLDABLE;
    handle_a_failure();
    return PL_OK;
}

MOCK(pl_err, pl_custody_settle, (struct pl_custody * opened))
{
    for (struct pl_action a; (a = pl_plan_part(&opened->plan, PL_PART_VERSIONS)).kind;)
        pl_plan_apply(&opened->plan, a);
    return given.disk_is_full ? pl_hsm_explain(PL_FAIL(DISK_FULL), "db.wanted") : PL_OK;
}

MOCK(pl_err, pl_custody_hold, (struct pl_custody * opened, bool moves))
{
    (void)opened, (void)moves;
    return PL_OK;
}

MOCK(pl_err, pl_custody_record, (struct pl_custody * opened))
{
    (void)opened;
    return PL_OK;
}

MOCK(bool, pl_engine_is_current, (const struct pl_engine *engine))
{
    (void)engine;
    return false;
}

MOCK(const struct pl_roster_member *, pl_anchor_member,
     (const struct pl_anchor *anchor, const struct pl_app *app))
{
    static const struct pl_roster_member member = {.name = "ann"};
    (void)anchor, (void)app;
    return given.is_member ? &member : NULL;
}

MOCK(pl_err, pl_hsm_may_hold, (bool *out, struct pl_hsm *hsm))
{
    (void)hsm;
    *out = false;
    return PL_OK;
}

MOCK(pl_err, pl_hold_issue, (struct pl_warning * out, struct pl_hsm *hsm, struct pl_api_hold m))
{
    (void)hsm, (void)m;
    *out = (struct pl_warning){0};
    handle_a_failure();
    return PL_OK;
}

MOCK(bool, pl_tracking_is_absent, (struct pl_hsm * hsm, struct pl_span descriptor))
{
    (void)hsm, (void)descriptor;
    return true;
}

MOCK(pl_err, pl_tracking_end, (struct pl_hsm * hsm, struct pl_span descriptor))
{
    (void)hsm, (void)descriptor;
    return pl_hsm_explain(PL_FAIL(RECORD_FEW), "it was handled");
}

/* The vaults A and B make the change. */
static pl_err change_holders(struct pl_report *report, enum pl_copy_state state)
{
    *report = (struct pl_report){.vaults = 2};
    AT(A | B, report->vault[i].vault_id[0] = copy[i].vault_id[0]);
    AT(A | B, copy[i].state = state);
    return PL_OK;
}

#define MOCK_CHANGE(name, state)                                                                   \
    MOCK(pl_err, name,                                                                             \
         (struct pl_app * app, const struct pl_recover_order *order, struct pl_report *report))    \
    {                                                                                              \
        (void)app, (void)order;                                                                    \
        return change_holders(report, state);                                                      \
    }
MOCK_CHANGE(pl_keys_freeze, PL_COPY_FROZEN)
MOCK_CHANGE(pl_keys_delete, PL_COPY_DELETED)
MOCK_CHANGE(pl_keys_restore, PL_COPY_FROZEN)

/* ---- The cases ------------------------------------------------------------------------------- */

/* A team's key with active replicas in A and B. The other vaults have no copy. */
static void begin(void)
{
    static const struct pl_api_descriptor_vault entry = {.vault_id = {1}};
    client_reset();
    given = (struct given){0};
    key = (struct pl_custody){
        .name = "db",
        .location = location,
        .capacity = LISTED,
        .plan = {
            .policy = {1}, .needed = 1, .of_team = true, .owner = true, .copy = copy, .n = LISTED}};
    key.stored.d.m = (struct pl_api_descriptor){.vaults = {&entry, 1}};
    for (size_t i = 0; i < LISTED; i++) {
        const uint8_t id = (uint8_t)(i + 1);
        copy[i] = (struct pl_copy){.vault_id = {id}, .state = PL_COPY_ABSENT, .policy = {1}};
        location[i] = (struct pl_location){.replica.place.vault_id = {id}, .seen.error = PL_OK};
    }
    AT(A | B, copy[i].role = PL_ROLE_HOLDER);
    AT(A | B, copy[i].state = PL_COPY_ACTIVE);
    AT(A | B, location[i].entry[0] = copy[i].vault_id[0]);
}

static void depart(struct pl_copy *former)
{
    former->role = PL_ROLE_FORMER;
    former->state = PL_COPY_UNKNOWN;
    former->gone = true;
}

static void as_planned(void) {}
static void c_departed(void) { depart(c); }
static void both_departed(void) { depart(c), depart(d); }
static void d_silent(void) { d->state = PL_COPY_UNKNOWN; }
static void c_departed_d_silent(void) { depart(c), d_silent(); }
static void d_held(void) { d_silent(), given.can_hold = true; }
static void c_departed_d_held(void) { depart(c), d_held(); }
static void d_unrecorded(void) { d->state = PL_COPY_FROZEN; }
static void resharing(void)
{
    key.plan.kind = PL_KIND_THRESHOLD_SIGNING;
    key.plan.resharing = key.stored.locked = true;
}
static void outside(void) { key.plan.kind = PL_KIND_SPLIT; }
static void outside_c_departed(void) { outside(), depart(c); }
static void by_member(void) { given.is_member = true; }
static void disk_full(void) { given.disk_is_full = true; }
static void unreadable(void) { given.is_unreadable = true; }

#define DEPARTED(id) "vault " id " has left the constellation with a copy; erase its disk"
#define SILENT \
    "the recorded copies have the change, but vault 04000000 could not be asked for a further " \
    "copy; run `pleiad repair` when it is back"
#define HELD \
    "vault 04000000 has not confirmed this, but will get it before it serves again. If that " \
    "vault is running but cut off, stop it: by default it can allow up to 1,000 more uses of its " \
    "replicas, but no export"
#define UNASKED \
    "the team's records could not be asked for a further copy; if the key was ever reshared, " \
    "have an administrator repeat the command"

struct row {
    const char *name;
    void (*prepare)(void);
    enum pl_hsm_change change; /* of the key's state, if the row makes one */
    enum pl_caveat caveat;
    const char *text;
};

static void check_warning(const struct row *row, const char *text, enum pl_caveat caveat)
{
    if (!CHECK_ROW(row, strcmp(text, row->text) == 0 && caveat == row->caveat))
        printf("# the caveat is %d, and the text is: %s\n", (int)caveat, text);
}

static void check_thread(const struct row *row)
{
    check_warning(row, pl_hsm_detail(), pl_failure_last()->diagnosis.caveat);
}

/* ---- A change of state ----------------------------------------------------------------------- */

static const struct row changes[] = {
    {"nothing is left", as_planned, PL_HSM_DELETE, PL_CAVEAT_NONE, ""},
    {"a vault has left", c_departed, PL_HSM_DELETE, PL_CAVEAT_NONE, DEPARTED("03000000")},
    {"two vaults have left", both_departed, PL_HSM_DELETE, PL_CAVEAT_NONE,
     DEPARTED("03000000") "; " DEPARTED("04000000")},
    {"a vault is silent", d_silent, PL_HSM_FREEZE, PL_CAVEAT_UNSEARCHED, SILENT},
    {"one vault has left, and one is silent", c_departed_d_silent, PL_HSM_DELETE,
     PL_CAVEAT_UNSEARCHED, DEPARTED("03000000") "; " SILENT},
    {"a hold excuses a vault", d_held, PL_HSM_FREEZE, PL_CAVEAT_HELD, HELD},
    {"one vault has left, and a hold excuses one", c_departed_d_held, PL_HSM_DELETE, PL_CAVEAT_HELD,
     DEPARTED("03000000") "; " HELD},
    {"a frozen copy is unrecorded", d_unrecorded, PL_HSM_FREEZE, PL_CAVEAT_NONE,
     "vault 04000000 holds a copy that this descriptor does not name; use the newest descriptor, "
     "and only if there is none and no other command is changing the key, run `pleiad key "
     "hand-over --key KEY --from 04000000 --to 02000000 --destroy-source`"},
    {"a reshare is unfinished", resharing, PL_HSM_FREEZE, PL_CAVEAT_NONE,
     "the change has also reached any members that this descriptor does not name; `pleiad repair` "
     "updates it"},
    {"the records cannot be read", outside, PL_HSM_FREEZE, PL_CAVEAT_UNSEARCHED, UNASKED},
    {"a vault has left, and the records cannot be read", outside_c_departed, PL_HSM_DELETE,
     PL_CAVEAT_UNSEARCHED, DEPARTED("03000000") "; " UNASKED},
    {"a deleted key stays tracked", by_member, PL_HSM_DELETE, PL_CAVEAT_NONE,
     "it may still be tracked, until an administrator runs `pleiad repair --all`"},
    {"a restored key is not tracked", by_member, PL_HSM_RESTORE, PL_CAVEAT_NONE,
     "it is not tracked, so no backup checks it; give it to `pleiad key track`"},
    {"the disk is full afterwards", disk_full, PL_HSM_FREEZE, PL_CAVEAT_NONE, "db.wanted"},
    {"a freeze cannot read the files", unreadable, PL_HSM_FREEZE, PL_CAVEAT_NONE, "db.json"},
    {"a deletion cannot read the files", unreadable, PL_HSM_DELETE, PL_CAVEAT_NONE, ""},
};

static pl_err send_change(void *arg)
{
    const struct pl_state_order *o = arg;
    return change_holders(o->report, o->change == PL_HSM_DELETE ? PL_COPY_DELETED : PL_COPY_FROZEN);
}

TEST(a_change_of_state_returns_its_warnings)
{
    static struct pl_report report;
    const struct pl_recover_order asked = {.anchor = &client.anchor};
    for (EACH_ROW(row, changes)) {
        struct pl_warning warning;
        struct pl_state_order order = {.key = &asked,
                                       .change = row->change,
                                       .send = send_change,
                                       .arg = &order,
                                       .report = &report};
        begin();
        row->prepare();
        CHECK_NAMED_CODE(row->name, pl_custody_change_state(&warning, &client.hsm, &order),
                         PL_E_OK);
        check_warning(row, warning.text, warning.caveat);
    }
}

TEST(the_public_function_shows_the_same_warnings)
{
    static struct pl_admin admin;
    for (EACH_ROW(row, changes)) {
        begin();
        row->prepare();
        admin = (struct pl_admin){.hsm = &client.hsm, .app = &client.app, .lock = -1};
        CHECK_NAMED_CODE(row->name, pl_admin_change(&admin, row->change, NULL), PL_E_OK);
        check_thread(row);
        pl_wr_free(&admin.document);
    }
}

/* ---- A change of policy or versions ---------------------------------------------------------- */

TEST(a_narrower_policy_returns_its_warnings)
{
    static const struct row rows[] = {
        {"nothing is left", as_planned, .text = ""},
        {"a vault is silent", d_silent, .caveat = PL_CAVEAT_UNSEARCHED, .text = SILENT},
        {"a hold excuses a vault", d_held, .caveat = PL_CAVEAT_HELD, .text = HELD},
        {"the records cannot be read", outside, .caveat = PL_CAVEAT_UNSEARCHED, .text = UNASKED},
    };
    static const uint8_t digest[32] = {1};
    const struct pl_recover_order asked = {.anchor = &client.anchor};
    const struct pl_policy_order order = {.key = &asked, .restricted = true, .result = digest};
    for (EACH_ROW(row, rows)) {
        struct pl_warning warning = {0};
        begin();
        row->prepare();
        CHECK_NAMED_CODE(
            row->name, pl_custody_policy_changed(&warning, &client.hsm, &client.app, &order, PL_OK),
            PL_E_OK);
        check_warning(row, warning.text, warning.caveat);
    }
}

static void check_rotation(const struct row *row, struct pl_hsm_options options)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_key handle = {.hsm = &client.hsm, .opened = &handle, .anchor = &client.anchor};
    begin();
    key.records = key.plan.insists = true;
    key.plan.goals = PL_GOAL_VERSIONS;
    key.plan.version = 3;
    AT(A | B, copy[i].version = 3);
    AT(A | B, copy[i].min_version = 1);
    row->prepare();
    CHECK_NAMED_CODE(row->name, pl_custody_rotate(&handle, &options, &result), PL_E_OK);
    check_thread(row);
}

TEST(a_rotation_shows_its_warnings_and_no_failure_that_was_handled)
{
    static const struct row retirements[] = {
        {"nothing is left", as_planned, .text = ""},
        {"a vault is silent", d_silent, .caveat = PL_CAVEAT_UNSEARCHED, .text = SILENT},
        {"a hold excuses a vault", d_held, .caveat = PL_CAVEAT_HELD, .text = HELD},
    };
    for (EACH_ROW(row, retirements))
        check_rotation(row, PL_HSM_OPTIONS(.min_version = 3));
    check_rotation(&(struct row){"a version is added", as_planned, .text = ""}, PL_HSM_OPTIONS());
}

/* ---- The mechanism --------------------------------------------------------------------------- */

TEST(a_warning_keeps_its_first_caveat_and_never_replaces_a_failure)
{
    struct pl_warning w = {0};
    pl_warning_add(&w, PL_CAVEAT_NONE, "one");
    pl_warning_add(&w, PL_CAVEAT_UNSEARCHED, "%s", "");
    pl_warning_add(&w, PL_CAVEAT_HELD, "two");
    CHECK(strcmp(w.text, "one; two") == 0 && w.caveat == PL_CAVEAT_UNSEARCHED);
    CHECK(FAILS(pl_warning_publish(&w, pl_hsm_explain(PL_FAIL(STATE), "why")), STATE));
    CHECK(strcmp(pl_hsm_detail(), "why") == 0);
    pl_warning_add(&w, PL_CAVEAT_NONE, "%*s", PL_DETAIL_SIZE, "");
    pl_warning_add(&w, PL_CAVEAT_NONE, "three");
    CHECK(strlen(w.text) == PL_DETAIL_SIZE - 1);
}
