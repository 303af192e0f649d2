#include "tools/policy/data_owner.h"
#include "private/unlock.h"
#include "tools/client.h"

static pl_err has_sealed_vaults(bool *out, const struct pl_team *team, struct pl_span roster)
{
    uint64_t replicas, listed = 0, sealed = 0, unknown = 0;
    pl_err failure = PL_OK;
    struct pl_span vault;
    struct pl_json list, id;
    PL_TRY(pl_undecimal(&replicas, pl_json_member(roster, "replicas")));
    pl_json_init(&list, pl_json_member(roster, "vaults"));
    for (pl_json_array(&list); pl_json_item(&list) && pl_json_raw(&list, &vault); listed++) {
        struct pl_unlock_info info = (struct pl_unlock_info){};
        uint8_t vault_id[PL_ID_BYTES];
        pl_json_init(&id, pl_json_member(vault, "vault_id"));
        PL_REQUIRE(pl_json_hex_exact(&id, vault_id, sizeof(vault_id)), BUG);
        const pl_err e = pl_unlock_status(&info, team, vault_id);
        sealed += e == PL_OK && !info.unlockable;
        unknown += e != PL_OK;
        failure = e == PL_OK ? failure : e;
    }
    PL_REQUIRE(listed, DEV_LIST);
    const uint64_t needed = replicas < listed ? replicas : listed;
    *out = sealed >= needed;
    return *out || sealed + unknown < needed ? PL_OK : failure;
}

static void put_builds(struct pl_wr *out, struct pl_span roster)
{
    struct pl_span build;
    struct pl_json j;
    unsigned n = 0;
    pl_json_init(&j, pl_json_member(roster, "vault_profiles"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &build);) {
        const struct pl_span roots = pl_json_member(build, "config_root");
        const size_t start = (size_t)(roots.p - build.p), end = start + roots.n;
        pl_wr_str(out, n ? ",\n    \"vault-" : "\n    \"vault-");
        pl_wr_decimal(out, ++n);
        pl_wr_str(out, "\": ");
        pl_wr_bytes(out, pl_span_sub(build, 0, start));
        pl_wr_str(out, "\"same\"");
        pl_wr_bytes(out, pl_span_sub(build, end, build.n - end));
    }
}

static void put_team(struct pl_wr *out, const char *before, const struct pl_team_info *team)
{
    char id[2 * PL_ID_BYTES + 1];
    pl_hex(id, PL_ARR(team->id));
    pl_wr_str(out, before);
    pl_wr_str(out, "{ \"team\": \"");
    pl_wr_str(out, id);
    pl_wr_str(out, "\" }");
}

static int require_sealed_vaults(const struct tool *t, const struct pl_team *team,
                                 struct pl_span roster)
{
    bool has_enough;
    const pl_err e = has_sealed_vaults(&has_enough, team, roster);
    if (e != PL_OK)
        return tool_fail_with(t, "the new policy", e, "too few vaults say whether they are sealed");
    if (has_enough)
        return -1;
    tool_fail_as(t, "the new policy", PL_FAIL(POLICY_WEAK),
                 "too few of the team's vaults are sealed, so its administrators could read "
                 "the users' keys; add sealed vaults, or accept that with --unlockable");
    return TOOL_REFUSED;
}

int tool_put_owned_placement(const struct tool *t, struct pl_wr *out, const struct pl_team *team)
{
    const struct pl_team_info *info = pl_team_about(team);
    const struct pl_span roster = pl_span(info->roster.p, info->roster.n);
    const bool sealed = !tool_flag(t, "unlockable");
    const int code = sealed ? require_sealed_vaults(t, team, roster) : -1;
    if (code >= 0)
        return code;
    pl_wr_str(out, "  \"vault_profiles\": {");
    if (sealed)
        put_builds(out, roster);
    else
        put_team(out, "\n    \"team\": ", info);
    pl_wr_str(out, "\n  },\n  \"lifecycle\": { \"replicas\": ");
    pl_wr_bytes(out, pl_json_member(roster, "replicas"));
    if (!sealed)
        put_team(out, ", \"recoverable\": true, \"unlock\": ", info);
    pl_wr_str(out, " },\n");
    return -1;
}
