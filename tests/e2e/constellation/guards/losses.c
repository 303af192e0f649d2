/* Which removals and updates are refused for what they would lose. A double of the inventory has
 * two keys, of which the first is on every vault. */
#include "private/access.h"
#include "private/customers.h"
#include "private/deletions.h"
#include "private/holds.h"
#include "private/inventory.h"
#include "private/owners.h"

#include "planned.h"

enum { VAULTS = 4, GOES_ON = -1, ALL_VAULTS = 0xf };
enum fact {
    FORCED = 1 << 0,
    ACCEPTS_UNACCOUNTED = 1 << 1,
    QUORUM_LOST = 1 << 2,
    CONFIG_REMADE = 1 << 3,
    NO_INVENTORY = 1 << 4,
    RECORDS_UNREAD = 1 << 5,
    RECORD_DAMAGED = 1 << 6,
    UNACCOUNTED_COPY = 1 << 7, /* at the last vault */
    LIST_WITHHELD = 1 << 8,    /* likewise */
    UNKNOWN_VERDICT = 1 << 9,
    UNFINISHED_SPLIT = 1 << 10,
    DELETED_KEY = 1 << 11,
    STRANDED_OWNER = 1 << 13,
    MISSING_PIN = 1 << 14,
    WRONG_PIN = 1 << 15,
};

static const struct row {
    const char *name, *vaults;
    unsigned holders, facts; /* the first has a bit for each vault with the second key */
    bool is_refused;
} *current;

static bool has(enum fact fact) { return current->facts & fact; }

/* ---- The inventory --------------------------------------------------------------------------- */

static struct pl_inventory_summary summary;
static const struct pl_key_health keys[] = {{.name = "safe"}, {.name = "exposed"}};

DOUBLE(pl_err, pl_hsm_open, struct pl_hsm **out, UNUSED const struct pl_hsm_config *config)
{
    *out = NULL;
    return PL_OK;
}

DOUBLE(pl_err, pl_inventory_take, struct pl_health **out, UNUSED struct pl_hsm *hsm,
       UNUSED const struct pl_inventory_order *order)
{
    static struct pl_place place[VAULTS];
    static struct pl_inventory_vault vault[VAULTS];
    static const struct pl_inventory_vault *const all[] = {vault, vault + 1, vault + 2, vault + 3};
    PL_REQUIRE(!has(NO_INVENTORY), NET_CONNECT);
    summary = (struct pl_inventory_summary){
        .member = "",
        .vaults = VAULTS,
        .members = VAULTS,
        .vault = all,
        .records_unread = has(RECORDS_UNREAD),
        .unreadable = has(RECORDS_UNREAD) || has(RECORD_DAMAGED) ? "a record is unread" : ""};
    for (size_t i = 0; i < VAULTS; i++) {
        place[i].vault_id[0] = (uint8_t)i;
        vault[i] = (struct pl_inventory_vault){
            .place = &place[i], .listed = !planned_is_down(i), .complete = true};
        summary.serving += vault[i].listed;
    }
    vault[VAULTS - 1].unaccounted = has(UNACCOUNTED_COPY);
    vault[VAULTS - 1].listed &= !has(LIST_WITHHELD);
    summary.unaccounted = has(UNACCOUNTED_COPY);
    *out = (struct pl_health *)&summary;
    return PL_OK;
}

// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name
typeof(pl_inventory_judge) __wrap_pl_inventory_judge;
struct pl_judgement __wrap_pl_inventory_judge(UNUSED const struct pl_health *h,
                                              const struct pl_key_health *item,
                                              const struct pl_place *without, size_t n,
                                              bool and_silent)
{
    const unsigned holders = item == keys ? ALL_VAULTS : current->holders;
    unsigned leaving = 0, silent = 0;
    for (size_t i = 0; i < n; i++)
        leaving |= 1U << without[i].vault_id[0];
    for (size_t i = 0; and_silent && i < VAULTS; i++)
        silent |= (unsigned)planned_is_down(i) << i;
    struct pl_judgement j = {.affected = holders & leaving,
                             .verdict = has(UNKNOWN_VERDICT) ? PL_VERDICT_UNKNOWN
                                                             : PL_VERDICT_UNAVAILABLE};
    j.loses = j.affected && !(holders & ~leaving & ~silent);
    return j;
}

// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name
typeof(pl_inventory_each_unrestorable) __wrap_pl_inventory_each_unrestorable;
void __wrap_pl_inventory_each_unrestorable(UNUSED struct pl_health *h,
                                           UNUSED const struct pl_place *leaving, size_t n,
                                           pl_unrestorable_callback *found, void *arg)
{
    if (n && has(DELETED_KEY))
        found(arg, "deleted", true);
}

DOUBLE(size_t, pl_inventory_stranded, UNUSED const struct pl_health *h,
       const struct pl_key_health *item, const struct pl_vaults_change *change)
{
    return item == keys && change->leaving && has(STRANDED_OWNER);
}

DOUBLE(pl_err, pl_inventory_remember_owners, UNUSED const struct pl_health *h,
       UNUSED struct pl_hsm *hsm)
{
    return PL_OK;
}

DOUBLE(bool, pl_team_has_customers, UNUSED const struct pl_team *team) { return false; }

// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name
typeof(pl_inventory_shares_left) __wrap_pl_inventory_shares_left;
struct pl_shares_left __wrap_pl_inventory_shares_left(UNUSED const struct pl_key_health *item,
                                                      UNUSED const struct pl_vaults_change *change,
                                                      UNUSED size_t vaults)
{
    return (struct pl_shares_left){0};
}

DOUBLE(size_t, pl_inventory_count_owned, UNUSED const struct pl_health *h, UNUSED bool sealed)
{
    return has(STRANDED_OWNER);
}

DOUBLE(pl_err, pl_approval_check_pins, UNUSED const struct pl_approval *a,
       UNUSED const struct pl_health *h)
{
    return has(MISSING_PIN) || has(WRONG_PIN) ? PL_FAIL(APPROVAL_REFUSED) : PL_OK;
}

DOUBLE(const struct pl_key_health *, pl_health_key, UNUSED const struct pl_health *h, size_t i)
{
    return i < 2 ? &keys[i] : NULL;
}

DOUBLE(const struct pl_inventory_summary *, pl_inventory_summary, UNUSED const struct pl_health *h)
{
    return &summary;
}

DOUBLE(bool, pl_inventory_is_unfinished_split, UNUSED const struct pl_key_health *item)
{
    return has(UNFINISHED_SPLIT);
}

DOUBLE(bool, pl_inventory_is_customers, UNUSED const struct pl_key_health *item) { return false; }
DOUBLE(bool, pl_inventory_is_users, UNUSED const struct pl_key_health *item) { return false; }
DOUBLE(bool, pl_inventory_has_wrong_pin, UNUSED const struct pl_health *h)
{
    return has(WRONG_PIN);
}
DOUBLE(void, pl_health_free, UNUSED struct pl_health *h) {}

/* ---- The cases ------------------------------------------------------------------------------- */

static struct constellation *change_of(const struct row *row)
{
    struct constellation *change = planned_change(row->vaults);
    current = row;
    change->order.force = has(FORCED);
    change->order.accept_unaccounted = has(ACCEPTS_UNACCOUNTED);
    change->quorum_lost = has(QUORUM_LOST);
    change->remade_config = has(CONFIG_REMADE);
    return change;
}

/* These are checked when a removal is planned, and again before the vault is retired. */
static const struct row checked_twice[] = {
    {"another copy stays", "sssr", 0xc, 0, false},
    {"the only copy leaves", "sssr", 0x8, 0, true},
    {"both copies leave", "rssl", 0x9, 0, true},
    {"the other copy is silent", "ssdr", 0xc, 0, true},
    {"a vault without a copy is silent", "dssr", 0xc, 0, false},
    {"a loss is forced", "sssr", 0x8, FORCED, false},
    {"only a configuration is forced", "sssr", 0x8, FORCED | CONFIG_REMADE, true},
    {"only unaccounted copies are accepted", "sssr", 0x8, ACCEPTS_UNACCOUNTED, true},
    {"the quorum is lost", "ssll", 0xc, QUORUM_LOST, false},
    {"there is no inventory", "sssr", 0xc, NO_INVENTORY | ACCEPTS_UNACCOUNTED, true},
    {"the records are unread", "sssr", 0xc, RECORDS_UNREAD | ACCEPTS_UNACCOUNTED, true},
    {"a record is damaged", "sssr", 0xc, RECORD_DAMAGED, true},
    {"a key's verdict is unknown", "sssr", 0xc, UNKNOWN_VERDICT, true},
    {"a copy is unaccounted", "sssr", 0xc, UNACCOUNTED_COPY, true},
    {"an unaccounted copy stays", "rsss", 0xc, UNACCOUNTED_COPY, false},
    {"an unaccounted copy is accepted", "sssr", 0xc, UNACCOUNTED_COPY | ACCEPTS_UNACCOUNTED, false},
    {"a running vault lists nothing", "sssr", 0xc, LIST_WITHHELD, true},
    {"a dead vault lists nothing", "sssl", 0xc, 0, false},
    {"an unfinished split on a running vault", "sssr", 0x8, UNFINISHED_SPLIT, true},
};

static const struct row checked_once[] = {
    {"the only copy is on a dead vault", "sssl", 0x8, 0, true},
    {"an unfinished split on a dead vault", "sssl", 0x8, UNFINISHED_SPLIT, false},
    {"a dead vault and an unaccounted copy", "lsss", 0xc, UNACCOUNTED_COPY, true},
    {"unless that is accepted", "lsss", 0xc, UNACCOUNTED_COPY | ACCEPTS_UNACCOUNTED, false},
    {"or the quorum is lost", "llss", 0xc, UNACCOUNTED_COPY | QUORUM_LOST, false},
    {"a deleted key", "sssr", 0xc, DELETED_KEY | ACCEPTS_UNACCOUNTED, true},
    {"a data owner", "rsss", 0xc, STRANDED_OWNER | ACCEPTS_UNACCOUNTED, true},
    {"a data owner on a dead vault", "sssl", 0xc, STRANDED_OWNER, false},
    {"a missing pin", "sssr", 0xc, MISSING_PIN | ACCEPTS_UNACCOUNTED, true},
    {"a missing pin and a dead vault", "sssl", 0xc, MISSING_PIN, false},
    {"a wrong pin and a dead vault", "sssl", 0xc, WRONG_PIN, true},
};

TEST(a_vault_leaves_only_if_nothing_is_lost_or_the_loss_is_accepted)
{
    for (EACH_ROW(row, checked_twice)) {
        CHECK_ROW(row, (losses_check_removal(change_of(row)) != GOES_ON) == row->is_refused);
        CHECK_ROW(row, (losses_check_retirement(change_of(row)) != GOES_ON) == row->is_refused);
    }
    for (EACH_ROW(row, checked_once)) {
        CHECK_ROW(row, (losses_check_removal(change_of(row)) != GOES_ON) == row->is_refused);
    }
}

TEST(a_key_that_is_created_during_a_removal_stops_the_retirement)
{
    struct constellation *change = change_of(&checked_twice[0]);
    CHECK(losses_check_removal(change) == GOES_ON && !change->team.caveat);
    current = &checked_twice[1];
    CHECK(losses_check_retirement(change) == TOOL_REFUSED);
}

TEST(the_signers_read_of_a_forced_loss)
{
    static const struct row forced = {"", "sssr", 0x8, FORCED, false};
    struct constellation *change = change_of(&forced);
    CHECK(losses_check_removal(change) == GOES_ON &&
          strstr(text_or(change->team.caveat, ""), "LOSES 1"));
}

static const struct row updates[] = {
    {"nobody is affected", "ssss", 0xc, RECORD_DAMAGED, false},
    {"a data owner", "ssss", 0xc, STRANDED_OWNER, true},
    {"the records are unread", "ssss", 0xc, RECORDS_UNREAD, true},
    {"there is no inventory", "ssss", 0xc, NO_INVENTORY, true},
    {"a vault is down", "dsss", 0xc, 0, true},
};

TEST(only_a_forced_update_may_lock_owners_out)
{
    static const struct builds builds;
    for (EACH_ROW(row, updates)) {
        struct constellation *change = change_of(row);
        CHECK_ROW(row, (losses_check_update(change, 0x8, &builds) != GOES_ON) == row->is_refused);
        change->order.force = true;
        CHECK_ROW(row, losses_check_update(change, 0x8, &builds) == GOES_ON);
    }
}
