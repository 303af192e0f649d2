/* What a signer's program checks before it confirms a restore. */
#include "client/approvals/approval.h"
#include "client/backup/later.h"
#include "client/backup/listed.h"
#include "client/backup/unrecorded.h"
#include "private/cleanup.h"
#include "private/restore.h"
#include "rows.h"

enum { DATE = 1000, SIZE = 7 };

static struct signing {
    int64_t date_s;       /* of the request's entry, whose size is SIZE; 0: for listed copies */
    uint64_t listed_size; /* that the vault reports */
    struct pl_restored whole;
    bool is_awaited, has_report;
} scene;
static struct pl_roster current, next;

static pl_err ask_listed(struct pl_listed_vaults **out, struct pl_hsm *hsm)
{
    (void)hsm;
    struct pl_listed_vaults *all = *out = calloc(1, sizeof(*all));
    PL_REQUIRE(all, NO_MEMORY);
    all->replica = calloc(1, sizeof(*all->replica));
    all->answered = 1;
    all->at[0].m = (struct pl_api_listed_status){
        .has_awaiting = scene.listed_size > 0, .has_log_size = true, .log_size = scene.listed_size};
    return PL_OK;
}

static pl_err ask_whole(struct pl_hsm *hsm, bool force, struct pl_restored *out, size_t *out_n)
{
    (void)hsm, (void)force;
    *out = scene.whole;
    *out_n = scene.whole.log_size > 0;
    return PL_OK;
}

static struct pl_health inventory;
static void keep_inventory(struct pl_health **unowned) { (void)unowned; }

#define pl_listed_ask               ask_listed
#define pl_backup_restored          ask_whole
#define pl_review_freeze(...)       PL_OK
#define pl_later_gather(...)        PL_OK
#define pl_hsm_open(...)            PL_OK
#define pl_inventory_take(out, ...) (*(out) = &inventory, PL_OK)
#define pl_health_cleanup           keep_inventory
#define pl_roster_request_show(...) PL_OK
#define pl_roster_awaits_restore(r) scene.is_awaited
#define pl_approval_losses(request) ((struct pl_bytes){"{}", scene.has_report ? 2 : 0})
#include "client/backup/awaiting.c" // NOLINT(bugprone-suspicious-include)

static bool signs(struct signing facts)
{
    static struct pl_api_team_restore entry;
    struct pl_approval_content content = {.roster = {.current = &current, .next = &next}};
    struct pl_approval request = {.content = &content, .team = &current};
    scene = facts;
    entry = (struct pl_api_team_restore){.date = facts.date_s, .log_size = SIZE};
    next.m.restored.v = &entry;
    next.m.restored.n = 1;
    const bool passes = pl_restore_check_request(&request, "ben", false) == PL_OK;
    CHECK(request.has_checked_sizes == (passes && !facts.date_s));
    pl_wr_free(&content.roster.returning);
    return passes;
}
#define SIGNS(...) signs((struct signing){__VA_ARGS__})

TEST(a_signer_confirms_only_the_size_that_the_vault_reports)
{
    static const struct signing others[] = {
        {0},
        {.has_report = true},
        {.is_awaited = true, .has_report = true},
        {.whole = {.date_s = DATE, .log_size = SIZE}, .has_report = true},
    };
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        for (struct signing facts = others[i]; facts.listed_size <= SIZE + 1; facts.listed_size++)
            CHECK(signs(facts) == (facts.listed_size == SIZE));
}

TEST(a_signer_confirms_only_the_whole_backup_that_the_vault_reports)
{
    CHECK(SIGNS(.date_s = DATE, .whole = {.date_s = DATE, .log_size = SIZE}));
    CHECK(!SIGNS(.date_s = DATE + 1, .whole = {.date_s = DATE, .log_size = SIZE}));
    CHECK(!SIGNS(.date_s = DATE, .whole = {.date_s = DATE, .log_size = SIZE + 1}));
    CHECK(!SIGNS(.date_s = DATE, .listed_size = SIZE));
    CHECK(SIGNS(.date_s = DATE, .is_awaited = true, .has_report = true));
    CHECK(!SIGNS(.date_s = DATE, .is_awaited = true));
    CHECK(!SIGNS(.listed_size = SIZE, .is_awaited = true));
}

/* ---- The other holders ----------------------------------------------------------------------- */

static struct pl_copy restored, other;
static struct pl_health_vault vault[2];
static struct pl_copy_health holder[2];
static struct pl_health_entry item;
static struct pl_listed_vaults vaults;

static void restore_first_copy(void)
{
    static const struct pl_api_team_vault listed[] = {{.vault_id = {1}}, {.vault_id = {2}}};
    static const uint8_t handle[PL_HANDLE_BYTES];
    restored = (struct pl_copy){.state = PL_COPY_FROZEN, .policy = {1}, .min_version = 1};
    other = (struct pl_copy){.state = PL_COPY_DELETED, .policy = {1}, .min_version = 1};
    for (uint8_t i = 0; i < 2; i++) {
        vault[i] = (struct pl_health_vault){.member = true, .place.vault_id = {(uint8_t)(i + 1)}};
        holder[i] = (struct pl_copy_health){.vault = &vault[i], .is = i ? &other : &restored};
    }
    item = (struct pl_health_entry){.copy = holder, .key = {.name = "key", .holders = 2}};
    current.m.vaults.v = listed;
    current.m.vaults.n = 2;
    vaults = (struct pl_listed_vaults){.roster = &current, .at[0].m.awaiting = PL_ARR(handle)};
}

static void note_return(void *returns_out, const char *name, const char *news, bool returns)
{
    (void)name, (void)news;
    *(bool *)returns_out = returns;
}

static bool returns(bool force)
{
    bool is_back = false;
    const struct pl_listed_review review = {.force = force, .tell = note_return, .arg = &is_back};
    return review_item(&review, &vaults, &(struct pl_later){0}, &inventory, &item) == PL_OK &&
           is_back;
}
#define RETURNS(force, ...) (restore_first_copy(), __VA_ARGS__, returns(force))

TEST(a_deleted_or_silent_holder_may_know_a_later_restriction)
{
    CHECK(RETURNS(false, other.held = true));
    CHECK(!RETURNS(true, other.policy[0]++));
    CHECK(!RETURNS(true, other.min_version++));
    CHECK(!RETURNS(false, other.state = PL_COPY_UNKNOWN));
    CHECK(RETURNS(true, other.state = PL_COPY_UNKNOWN));
    CHECK(!RETURNS(true, restored.state = PL_COPY_UNKNOWN));
}
