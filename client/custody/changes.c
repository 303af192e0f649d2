#include "private/changes.h"
#include "client/custody/custody.h"

#include <string.h>

static pl_err take_answer(struct pl_vault_changes *out, uint64_t *out_keys,
                          const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_changes m;
    PL_TRY(pl_parse_answer(&memory, PL_API_changes, &m, answer));
    out->starts = m.starts;
    out->material = m.material;
    out->changed = m.changed;
    *out_keys = m.has_keys_changed ? m.keys_changed : m.changed;
    return PL_OK;
}

pl_err pl_hsm_changes(struct pl_changes *out, struct pl_hsm *hsm)
{
    struct pl_key_changes keys;
    return pl_hsm_key_changes(out, &keys, hsm);
}

pl_err pl_hsm_key_changes(struct pl_changes *out, struct pl_key_changes *out_keys,
                          struct pl_hsm *hsm)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_round round PL_CLEANUP(pl_round_free) = {
        .path = "/v1/team/changes", .as = PL_AS_OWNER, .deadline_ms = pl_round_ms(hsm, 0)};
    *out = (struct pl_changes){0};
    *out_keys = (struct pl_key_changes){0};
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    pl_hsm_refresh_now(hsm);
    pl_run_begin(&run, hsm);
    pl_hsm_enter();
    const struct pl_roster *roster = pl_anchor_roster(run.anchor);
    const struct pl_roster_member *self = roster ? pl_anchor_member(run.anchor, hsm->app) : NULL;
    PL_REQUIRE(self, TEAM_MEMBER);
    out->serial = roster->m.serial;
    out->maintains = self->maintains || self->admin_bit;
    out->awaiting_restore = pl_roster_awaits_restore(roster);
    out->vaults = run.places;
    round.vaults = pl_first_vaults(run.places);
    PL_TRY(pl_round_get(&round, hsm, run.place, run.places));
    pl_err best = PL_FAIL(RECORD_FEW);
    for (size_t i = 0; i < run.places; i++) {
        memcpy(out->vault[i].vault_id, run.place[i].vault_id, PL_ID_BYTES);
        const pl_err e = take_answer(&out->vault[i], &out_keys->changed[i], round.answer[i]);
        best = best == PL_OK ? best : e;
    }
    return best;
}
