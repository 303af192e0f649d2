/* What a team's vaults say of the parts of their roots, in words. */
#include "platform/platform.h"
#include "tools/constellation/constellation.h"

#include <poll.h>
#include <string.h>

enum { AWAIT_MS = 4000, POLL_MS = 50 };

pl_err parts_ask(struct pl_unlock_info *out, const struct pl_team *team, const char *id)
{
    uint8_t vault_id[PL_ID_BYTES];
    *out = (struct pl_unlock_info){};
    PL_TRY(pl_unhex(vault_id, sizeof(vault_id), pl_span_str(id)));
    return pl_unlock_status(out, team, vault_id);
}

bool parts_are_current(const struct pl_unlock_info *info)
{
    return info->peers.current && info->custodians.current;
}

static bool is_dealing(struct pl_unlock_info *info, const struct tool_team *team, const char *id)
{
    return parts_ask(info, team->team, id) == PL_OK && info->unlockable && !info->locked &&
           !parts_are_current(info);
}

void parts_await_and_warn(const struct tool *t, const struct tool_team *team)
{
    static struct pl_unlock_info info;
    const int64_t until_ms = pl_clock_mono_ms() + AWAIT_MS;
    char id[HEX_SIZE];
    struct pl_place place;
    struct pl_span vault;
    struct pl_json j;
    pl_json_init(&j, tool_roster_field(team, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &vault);) {
        bool dealing;
        tool_json_text(id, sizeof(id), vault, "vault_id");
        tool_json_text(place.endpoint, sizeof(place.endpoint), vault, "endpoint");
        while ((dealing = is_dealing(&info, team, id)) && pl_clock_mono_ms() < until_ms)
            (void)poll(NULL, 0, POLL_MS);
        if (t && dealing && (!info.peers.quorum || info.peers.holding < info.peers.quorum))
            tool_note(t,
                      "warning: its peers could not open %s yet, because only %u of them have a "
                      "part of its root; start all vaults before its host is updated",
                      place.endpoint, info.peers.holding);
    }
}

void parts_await(const struct tool_team *team) { parts_await_and_warn(NULL, team); }

const char *parts_ways(const struct pl_unlock_info *info)
{
    const bool peers = info->peers.quorum && info->peers.holding >= info->peers.quorum;
    const bool custodians =
        info->custodians.quorum && info->custodians.holding >= info->custodians.quorum;
    return peers && custodians ? "peers, custodians"
           : peers             ? "peers"
           : custodians        ? "custodians"
                               : "seal only";
}

static void explain_accepted(const struct constellation *c, const struct member *m,
                             const struct pl_unlock_info *info, size_t serving)
{
    const struct pl_unlock_holders *people = &info->custodians;
    if (serving >= info->peers.quorum && info->peers.holding >= info->peers.quorum)
        tool_note(c->t, "%s is locked, and has %u of the %u parts that it needs from its peers%s%s",
                  m->endpoint, info->peers.received, info->peers.quorum, info->problem ? ": " : "",
                  info->problem ? pl_code_text(pl_err_code(info->problem)) : "");
    else if (people->quorum)
        tool_note(c->t,
                  "%s is locked, and too few vaults serve to open it; it has %u of %u custodians' "
                  "parts, which each sends with `pleiad constellation recover`",
                  m->endpoint, people->received, people->quorum);
    else
        tool_note(c->t,
                  "%s is locked, too few vaults serve to open it, and it has no custodians; start "
                  "the other vaults, or boot its previous build",
                  m->endpoint);
}

void parts_explain(const struct constellation *c, const struct member *m,
                   const struct pl_unlock_info *info, size_t serving)
{
    char measurement[129];
    tool_json_text(measurement, sizeof(measurement), pl_span_str(info->evidence),
                   "main_measurement");
    if (!info->locked && info->unlockable && !parts_are_current(info))
        tool_note(c->t, "%s has not given every peer and custodian a part of its root%s%s",
                  m->endpoint, info->problem ? ": " : " yet",
                  info->problem ? pl_code_text(pl_err_code(info->problem)) : "");
    else if (info->locked && pl_err_code(info->verdict) == PL_E_UNLOCK_BUILD)
        tool_note(c->t,
                  "%s is locked, because the roster does not accept its build %s. That value is "
                  "unverified: compare it with your own build or prediction, then have the quorum "
                  "sign `pleiad constellation update --measurement %s`",
                  m->endpoint, measurement, measurement);
    else if (info->locked && pl_err_code(info->verdict) == PL_E_UNLOCK_MACHINE &&
             strstr(info->evidence, PL_CUSTOM_TEE))
        tool_note(c->t,
                  "%s is locked. If its enrolment authority changed together with its build, "
                  "restart it once with its previous TPM certificate. Otherwise %s",
                  m->endpoint, pl_code_text(PL_E_UNLOCK_MACHINE));
    else if (info->locked && info->verdict != PL_OK)
        tool_note(c->t, "%s is locked: %s", m->endpoint, pl_code_text(pl_err_code(info->verdict)));
    else if (info->locked)
        explain_accepted(c, m, info, serving);
}
