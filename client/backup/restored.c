/* Which vaults have restored a backup. */
#include "client/backup/unrecorded.h"
#include "client/hsm/round.h"
#include "client/vault_list/team.h"

#include <string.h>

static pl_err take_status(struct pl_restored *out, size_t *n, const struct pl_place *place,
                          const struct pl_hsm_result *a)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_restore_status m;
    PL_TRY(pl_hsm_explain(a->error, "the vault at %s may know of later changes", place->endpoint));
    PL_REQUIRE(pl_parse(&memory, PL_API_restore_status, &m, pl_result_span(a)) == PL_OK,
               VAULT_ANSWER);
    if (m.has_parts && !m.complete)
        return pl_hsm_explain(PL_FAIL(BACKUP_UNRESTORED), "the vault at %s waits for %s",
                              place->endpoint, m.opened ? "pages" : "further custodians");
    if (!m.complete)
        return PL_OK;
    out[*n] = (struct pl_restored){
        .date_s = m.date, .log_size = m.log_size, .keys = m.keys, .confirmed = m.confirmed};
    memcpy(out[(*n)++].vault_id, place->vault_id, PL_ID_BYTES);
    return PL_OK;
}

pl_err pl_backup_restored(struct pl_hsm *hsm, bool force, struct pl_restored out[PL_VAULTS_MAX],
                          size_t *out_n)
{
    const struct pl_anchor *anchor = hsm->anchor;
    *out_n = 0;
    pl_hsm_enter();
    PL_REQUIRE(anchor && anchor->team, TEAM_FOLDER);
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = pl_backup_vaults(hsm, roster);
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = vault,
                                                   .vaults = pl_first_vaults(roster->m.vaults.n),
                                                   .method = "GET",
                                                   .path = "/v1/restore"};
    PL_REQUIRE(vault, NO_MEMORY);
    if (!r.vaults)
        return PL_OK;
    PL_TRY(pl_round_run(&r, hsm));
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        const pl_err e = take_status(out, out_n, &vault[i].place, r.answer[i]);
        PL_TRY(force ? PL_OK : e);
    }
    pl_hsm_enter();
    return PL_OK;
}
