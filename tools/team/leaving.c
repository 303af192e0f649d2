#include "tools/team/leaving.h"
#include "platform/retry.h"
#include "private/archive.h"
#include "private/changes.h"
#include "private/cleanup.h"

#include <string.h>

/* An entry gets its receipt within a minute, and the maintainer may be busy with a backup. */
enum { WAIT_MS = 300 * 1000, POLL_MS = 2000 };

struct pl_span tool_next_roster(const struct pl_approval *request)
{
    const struct pl_bytes text = pl_approval_bytes(request);
    return pl_json_member(pl_json_member(pl_span(text.p, text.n), "next"), "roster");
}

bool tool_roster_removes(struct pl_span next, const char *vault_id)
{
    return !pl_span_contains(pl_json_member(next, "vaults"), vault_id) &&
           !pl_span_contains(pl_json_member(next, "lost"), vault_id);
}

/* Vaults that are declared lost are left out, since no record can be written then. */
static void list_leaving(struct pl_departures *out, const struct tool_team *team,
                         const struct pl_approval *request, bool with_succeeded)
{
    const struct pl_span next = tool_next_roster(request);
    char id[2 * PL_ID_BYTES + 1], succession[sizeof(id) + 8];
    uint8_t vault_id[PL_ID_BYTES];
    struct pl_span item;
    struct pl_json j, member;
    uint64_t serial = 0;
    if (pl_team_missing(request, NULL) ||
        pl_undecimal(&serial, pl_json_member(next, "serial")) != PL_OK ||
        serial <= pl_team_about(team->team)->serial)
        return;
    pl_json_init(&j, tool_roster_field(team, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        pl_json_init(&member, pl_json_member(item, "vault_id"));
        if (!pl_json_hex_exact(&member, vault_id, sizeof(vault_id)))
            continue;
        pl_hex(id, PL_ARR(vault_id));
        (void)snprintf(succession, sizeof(succession), "\"from\":\"%s", id);
        if (tool_roster_removes(next, id) &&
            (with_succeeded || !pl_span_contains(pl_json_member(next, "successors"), succession)))
            (void)pl_departure_of(out, vault_id);
    }
}

static pl_err connect_to_vaults(struct pl_hsm **out, const struct tool_team *team)
{
    return pl_hsm_open(out,
                       &PL_HSM_CONFIG(.folder = team->h.dir, .as_owner = true, .connections = 1));
}

void tool_record_leaving(const struct tool *t, const struct tool_team *team,
                         const struct pl_approval *request)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_departures leaving = {0};
    list_leaving(&leaving, team, request, false);
    if (!leaving.n)
        return;
    pl_err e = connect_to_vaults(&hsm, team);
    if (e == PL_OK)
        e = pl_departures_merge(hsm, &leaving);
    if (e != PL_OK)
        tool_note(t, "the removal was not recorded, so `pleiad audit` may not name that vault [%s]",
                  pl_error_name(e));
}

/* A vault that is down has nothing more to give, and must not delay its own replacement. */
static void keep_serving(struct pl_departures *leaving, struct pl_hsm *hsm)
{
    struct pl_changes now;
    size_t kept = 0;
    (void)!pl_hsm_changes(&now, hsm);
    for (size_t i = 0; i < leaving->n && !now.awaiting_restore; i++)
        for (const struct pl_vault_changes *v = now.vault; v < now.vault + now.vaults; v++)
            if (v->starts && memcmp(v->vault_id, leaving->at[i].vault_id, PL_ID_BYTES) == 0)
                leaving->at[kept++] = leaving->at[i];
    leaving->n = kept;
}

static bool is_answered(struct pl_departures *stored, const struct pl_departures *leaving)
{
    for (size_t i = 0; i < leaving->n; i++)
        if (pl_departure_of(stored, leaving->at[i].vault_id)->done < leaving->at[i].asked)
            return false;
    return true;
}

/* A maintainer that finishes a signed request cannot wait for itself. It continues the signer's
 * question, and tries again in a later pass. */
static pl_err ask_and_wait(struct tool *t, struct pl_hsm *hsm, struct pl_departures *stored,
                           struct pl_departures *leaving, bool is_maintainer)
{
    struct pl_retry retry = pl_retry_within(is_maintainer ? 0 : WAIT_MS, POLL_MS);
    for (struct pl_departure *d = leaving->at; d < leaving->at + leaving->n; d++) {
        d->asked = pl_departure_of(stored, d->vault_id)->asked;
        d->asked += !is_maintainer || !d->asked;
    }
    PL_TRY(pl_departures_merge(hsm, leaving));
    tool_note(t, "waiting for the maintainer to archive the log of each vault that leaves, which "
                 "can take a minute or two");
    while (!is_answered(stored, leaving)) {
        PL_REQUIRE(pl_retry_pause(&retry), AUDIT_TIME);
        PL_TRY(pl_departures_read(stored, hsm));
    }
    return PL_OK;
}

/* On success, `leaving` has only the vaults for which it has waited. */
static pl_err await(struct tool *t, const struct tool_team *team, struct pl_departures *leaving)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_departures stored;
    PL_TRY(connect_to_vaults(&hsm, team));
    const pl_err e = pl_departures_read(&stored, hsm);
    if (e == PL_OK && pl_span_zero(PL_ARR(stored.archivist)))
        leaving->n = 0;
    else
        keep_serving(leaving, hsm);
    if (!leaving->n)
        return PL_OK;
    return e == PL_OK ? ask_and_wait(t, hsm, &stored, leaving, team->is_maintainer) : e;
}

int tool_await_archive(struct tool *t, const struct tool_team *team,
                       const struct pl_approval *request)
{
    struct pl_departures leaving = {0};
    list_leaving(&leaving, team, request, true);
    const pl_err e = leaving.n ? await(t, team, &leaving) : PL_OK;
    if (e == PL_OK) /* keys may have been created during the wait */
        return leaving.n ? tool_check_losses(t, team, request) : -1;
    if (tool_takes(t, "force") && tool_flag(t, "force")) {
        tool_note(t, "the audit archive may lack the last events of a vault that leaves [%s]",
                  pl_error_name(e));
        return -1;
    }
    if (pl_err_code(e) != PL_E_AUDIT_TIME)
        return tool_use_fail(t, "the record of the audit archive", e);
    tool_fail_as(t, NULL, e,
                 "nothing was changed, because the maintainer has not archived the log of a vault "
                 "that leaves; check its service and repeat the command. To give up those entries, "
                 "stop that vault first, or remove the maintainer's auditor from the team");
    return TOOL_UNREACHABLE;
}
