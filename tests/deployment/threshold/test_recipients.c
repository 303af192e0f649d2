/* Which successors get the parts of a data key. */
#include "client/hsm/recipients.h"
#include "test.h"

enum { OLD = 1, BETWEEN, NEW, OTHER, BACKUP_S = 1000 };

/* Each roster has one vault, and maps OLD and BETWEEN to it. */
struct history {
    uint8_t vault[3];
    uint8_t restored;    /* whose restore the last roster confirms */
    bool only_listed;    /* copies, and no whole backup */
    uint8_t predecessor; /* that the rosters name instead of OLD */
    int64_t created_s;
};

static bool has_share(struct history h)
{
    struct pl_roster roster[3] = {0}, *each[3];
    struct pl_api_team_vault vault[3] = {0};
    struct pl_api_succession succession[3][2];
    struct pl_api_team_restore restore = {.date = h.only_listed ? 0 : BACKUP_S, .log_size = 1};
    struct pl_chain chain = {.roster = each};
    for (size_t i = 0; i < 3 && h.vault[i]; i++) {
        vault[i].vault_id[0] = h.vault[i];
        succession[i][0] = (struct pl_api_succession){.from = {h.predecessor ? h.predecessor : OLD},
                                                      .to = {h.vault[i]}};
        succession[i][1] = (struct pl_api_succession){.from = {BETWEEN}, .to = {h.vault[i]}};
        roster[i].m.vaults.v = &vault[i];
        roster[i].m.vaults.n = 1;
        roster[i].m.successors.v = succession[i];
        roster[i].m.successors.n = 2;
        each[chain.n++] = &roster[i];
    }
    restore.vault_id[0] = h.restored;
    if (chain.n) {
        roster[chain.n - 1].m.restored.v = &restore;
        roster[chain.n - 1].m.restored.n = 1;
        roster[chain.n - 1].m.has_restored = true;
    }
    return pl_successor_has_share(&chain, (uint8_t[PL_ID_BYTES]){OLD}, (uint8_t[PL_ID_BYTES]){NEW},
                                  h.created_s);
}

TEST(a_successor_has_a_share_only_from_its_predecessors_later_backup)
{
    static const struct {
        struct history history;
        bool has_share;
    } rows[] = {
        {{{OLD, NEW, NEW}, NEW, .created_s = BACKUP_S}, true},
        {{{OLD, OLD, NEW}, NEW, .created_s = 1}, true},
        {{{OLD, NEW, NEW}, NEW, .created_s = BACKUP_S + 1}, false},
        {{{OLD, NEW, NEW}, NEW, .created_s = 0}, false},
        {{{OLD, NEW, NEW}, OTHER, .created_s = 1}, false},
        {{{OLD, NEW, NEW}, NEW, .only_listed = true, .created_s = 1}, false},
        {{{OLD, NEW, NEW}, NEW, .predecessor = OTHER, .created_s = 1}, false},
        {{{OLD, BETWEEN, NEW}, NEW, .created_s = 1}, false},
        {{{NEW, NEW, NEW}, NEW, .created_s = 1}, false},
        {{{OLD, NEW, OTHER}, NEW, .created_s = 1}, false},
        {{{0}, NEW, .created_s = 1}, false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        CHECK(has_share(rows[i].history) == rows[i].has_share);
}

TEST(a_successor_gets_parts_only_if_it_has_the_share_and_is_needed)
{
    /* A member is 'm', a successor 's', and one that has restored the share 'r'. */
    static const struct {
        const char *members;
        size_t k;
        const char *gets;
    } rows[] = {{"mmmm", 2, "++++"}, {"mmms", 2, "+++-"},   {"mmmr", 2, "+++-"},
                {"mmrr", 2, "++++"}, {"rrrs", 2, "+++-"},   {"mmss", 2, "++--"},
                {"rrrr", 2, "++++"}, {"mmmrr", 3, "+++++"}, {"mmmmr", 3, "++++-"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_replica member[5];
        size_t n = 0;
        for (const char *kind = rows[i].members; *kind; kind++)
            member[n++] = (struct pl_replica){.successor = *kind != 'm', .has_share = *kind == 'r'};
        for (size_t m = 0; m < n; m++)
            CHECK(pl_member_gets_parts(member, n, rows[i].k, m) == (rows[i].gets[m] == '+'));
    }
}

TEST_MAIN()
