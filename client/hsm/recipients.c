#include "client/hsm/recipients.h"
#include "policy/backup/backup.h"

/* A vault between the two may never have had the key, and `to` may have restored its backup. */
static bool has_replaced(const struct pl_chain *chain, const uint8_t from[static PL_ID_BYTES],
                         const uint8_t to[static PL_ID_BYTES])
{
    size_t first = chain->n;
    while (first > 0 && pl_roster_vault(chain->roster[first - 1], to))
        first--;
    return first > 0 && first < chain->n && pl_roster_vault(chain->roster[first - 1], from) &&
           pl_roster_succeeds(chain->roster[first], from, to);
}

bool pl_successor_has_share(const struct pl_chain *chain, const uint8_t from[static PL_ID_BYTES],
                            const uint8_t to[static PL_ID_BYTES], int64_t created_s)
{
    const struct pl_roster *roster = pl_chain_head(chain);
    const struct pl_api_team_restore *restore = roster ? pl_roster_restored(roster, to) : NULL;
    return restore && created_s > 0 && created_s <= restore->date && has_replaced(chain, from, to);
}

bool pl_member_gets_parts(const struct pl_replica *member, size_t n, size_t k, size_t m)
{
    size_t survivors = 0;
    for (size_t i = 0; i < n; i++)
        survivors += !member[i].successor;
    return !member[m].successor || (member[m].has_share && pl_needs_successors(survivors, k));
}
