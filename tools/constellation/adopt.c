/* Handing a sole owner's vaults to a team: see tools/team/adopt.h. The change of authority is the
 * last change of the record, which is deleted once the roster has taken its place. */
#include "tools/team/adopt.h"
#include "platform/platform.h"
#include "policy/config.h"
#include "tools/constellation/constellation.h"

#include <errno.h>
#include <unistd.h>

static int change_authority(struct constellation *c)
{
    struct pl_wr config PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    char failed[PATH_MAX] = "configuration";
    if (pl_json_member(record_setting(&c->r, "authority"), "team").n)
        return c->pending || c->derived ? apply(c) : -1;
    pl_err e = tool_config_for_team(c->t, &c->h, pl_wr_span(&c->r.config), &config, failed);
    if (e == PL_OK)
        e = record_set_config(&c->r, pl_wr_span(&config));
    c->pending = true;
    return e == PL_OK ? apply(c) : tool_fail(c->t, failed, e);
}

/* The profiles are those in the folder, which the last change has written. */
static pl_err list_vaults(struct constellation *c)
{
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_vault_list_spec spec = {.place = place};
    const struct pl_team_change change = {.vaults = &spec,
                                          .config = {c->r.config.p, c->r.config.n}};
    struct pl_succession succession[TOOL_SUCCESSIONS_MAX];
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        PL_TRY(pl_unhex(place[spec.places].vault_id, PL_ID_BYTES, pl_span_str(m->id)));
        snprintf(place[spec.places++].endpoint, sizeof(place->endpoint), "%.255s", m->endpoint);
    }
    PL_TRY(tool_listed_successions(succession, &spec.successions, &c->h));
    spec.succession = succession;
    PL_TRY(pl_team_change(c->team.team, &change));
    return tool_team_commit_now(c->t, &c->team);
}

/* The record goes last, since it marks the step as unfinished. */
static pl_err forget_record(const struct tool_home *h)
{
    static const char *const names[] = {"vaults",
                                        "vaults.profile",
                                        "vaults-sgx.profile",
                                        "vaults-tdx.profile",
                                        "vaults-snp.profile",
                                        "vaults-nitro.profile",
                                        "config.json",
                                        "replicas",
                                        "threshold",
                                        RECORD_FILE};
    char path[PATH_MAX];
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        tool_path(path, h, "%s", names[i]);
        if (unlink(path) != 0 && errno != ENOENT)
            return pl_file_err(errno);
    }
    return pl_folder_sync(path);
}

int adopt_constellation(struct constellation *c)
{
    const int code = change_authority(c);
    if (code >= 0)
        return code;
    pl_err e = tool_team_open(&c->team, &c->h);
    if (e == PL_OK && !tool_roster_field(&c->team, "config").n)
        e = list_vaults(c);
    if (e == PL_OK && !c->derived)
        e = forget_record(&c->h);
    return e == PL_OK ? -1 : tool_use_fail(c->t, c->h.dir, e);
}

int constellation_hand_to_team(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    const int code = constellation_open_record(&c, t);
    return code < 0 ? adopt_constellation(c) : code;
}
