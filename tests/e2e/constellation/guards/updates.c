/* A host is updated only while the other vaults can open its vault again. */
#include "tools/constellation/update.c" // NOLINT(bugprone-suspicious-include)

#include "planned.h"

static const struct row {
    const char *name, *vaults;
    bool is_ready, is_sealed, lacks_part, has_old_peers, has_old_custodians;
} rows[] = {
    {"four vaults serve", "ssss", .is_ready = true},
    {"only the seal opens the vault", "ssss", .is_sealed = true},
    {"the vault is down", .vaults = "sdsss"},
    {"the first vault is down", .vaults = "dssss"},
    {"the last vault is down", .vaults = "ssssd"},
    {"the others would lack a witness", .vaults = "sss"},
    {"too few peers have a part", "ssss", .lacks_part = true},
    {"the peers' parts are old", "ssss", .has_old_peers = true},
    {"the custodians' parts are old", "ssss", .has_old_custodians = true},
};
static const struct row *current;

DOUBLE(pl_err, parts_ask, struct pl_unlock_info *out, UNUSED const struct pl_team *team,
       UNUSED const char *id)
{
    *out = (struct pl_unlock_info){.unlockable = !current->is_sealed,
                                   .peers = {.holding = current->lacks_part ? 1 : 2,
                                             .quorum = 2,
                                             .current = !current->has_old_peers},
                                   .custodians.current = !current->has_old_custodians};
    return PL_OK;
}

DOUBLE(void, parts_await, UNUSED const struct tool_team *team) {}

DOUBLE(void, parts_explain, UNUSED const struct constellation *of, UNUSED const struct member *m,
       UNUSED const struct pl_unlock_info *info, UNUSED size_t serving)
{
}

TEST(the_second_host_is_ready_only_if_its_peers_could_open_it)
{
    static struct update u;
    for (EACH_ROW(row, rows)) {
        current = row;
        u.c = planned_change(row->vaults);
        CHECK_ROW(row, (check_ready(&u, 1) < 0) == row->is_ready);
    }
}
