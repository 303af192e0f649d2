/* A history takes only the rosters and holds that the team's administrators have signed. */
#include "deployment/backup/rows.h"
#include "client/admin/audit.h"
#include "client/holds/holds.h"

static struct documents {
    struct pl_roster roster;
    struct pl_hold hold;
    const struct pl_roster_member *signer;
    bool is_forged, lacks_quorum;
} given;
static const struct pl_roster_member cy = {.name = "cy", .admin_bit = 1};

#define pl_payload_team_document(payload) (payload)
#define pl_roster_load(out, c, text, why)                                                          \
    (*(out) = &given.roster, FAILS_IF(given.is_forged, ROSTER_FORGED))
#define pl_hold_load(out, c, text)   (*(out) = &given.hold, FAILS_IF(given.is_forged, HOLD_FORGED))
#define pl_roster_follows(now, next) FAILS_IF(given.lacks_quorum, ROSTER_QUORUM)
#define pl_hold_signer(hold, roster) given.signer
#define pl_roster_put(roster)        (void)0
#define pl_hold_free(hold)           (void)0
#define pl_roster_cleanup            keep_roster
#define pl_hold_cleanup              keep_hold
static void keep_roster(struct pl_roster **r) {}
static void keep_hold(struct pl_hold **h) {}
#include "client/history/team.c" // NOLINT(bugprone-suspicious-include)

/* Whether a history keeps a genuine document of this kind after `change`. */
#define TAKES(kind, change)                                                                        \
    (given = (struct documents){.roster.m.serial = 2, .hold.m.serial = 1, .signer = &cy}, (void)(change),         \
     takes(kind))

static bool takes(const char *kind)
{
    static struct pl_roster first = {.m.serial = 1}, *chain[] = {&first};
    static struct pl_vault_list list = {.chain = {chain, 1, 1}};
    static struct pl_anchor anchor = {.list = &list};
    static struct pl_hsm member = {.anchor = &anchor};
    static const uint8_t vault_id[PL_ID_BYTES];
    struct pl_history h = {.hsm = &member};
    CHECK_OK(pl_history_team_add(&h, &(struct pl_audit_log){.vault_id = vault_id},
                                 &(struct pl_audit_entry){.kind = kind}));
    const bool is_taken = h.team && h.team->documents == 1;
    pl_history_team_free(h.team);
    return is_taken;
}

TEST(a_vault_cannot_invent_a_roster)
{
    CHECK(TAKES("ROSTER", 0));
    CHECK(!TAKES("ROSTER", given.is_forged = true));
    CHECK(!TAKES("ROSTER", given.lacks_quorum = true));
    CHECK(!TAKES("ROSTER", given.roster.team[0] = 1));
}

TEST(a_vault_cannot_invent_a_hold)
{
    CHECK(TAKES("HOLD", 0));
    CHECK(!TAKES("HOLD", given.is_forged = true));
    CHECK(!TAKES("HOLD", given.signer = NULL));
    CHECK(!TAKES("HOLD", given.hold.m.team[0] = 1));
}
