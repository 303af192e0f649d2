/* Which vaults may be given a roster whose profiles name processor lines or mitigations. */
#include "client/team/draft.h"

#include "team_world.h"

static void check_minimum(struct roster_spec spec, enum pl_code code)
{
    struct pl_roster *next = roster_after(world.now, spec);
    CHECK_NAMED_CODE("the draft", pl_draft_check_minimums(&world.team, next), code);
    world_enact(next);
    NEED(CHECK_OK(pl_draft_begin(&world.team)));
    memcpy(world.team.draft->vault, next->m.vaults.v, next->m.vaults.n * sizeof(*next->m.vaults.v));
    CHECK_OK(pl_draft_check_newcomers(&world.team));
    memcpy(world.team.draft->vault[0].vault_id, id_of_vault(WORLD_VAULTS - 1), PL_ID_BYTES);
    CHECK_NAMED_CODE("a new vault", pl_draft_check_newcomers(&world.team), code);
}

/* The world's vaults lack PL_FEATURE_LINE_MINIMUMS. */
TEST(a_roster_gives_no_vault_a_minimum_that_it_cannot_read)
{
    static const struct {
        const char *name;
        enum pl_code code;
    } minimums[] = {{"tcb_tee", PL_E_OK},
                    {"Milan.tcb_snp", PL_E_TEAM_CHANGE},
                    {"launch_mitigations", PL_E_TEAM_CHANGE}};
    for (EACH_ROW(row, minimums)) {
        for (unsigned in_annex = 0; in_annex < 2; in_annex++) {
            world_start(NULL, SPEC(0));
            const char *build =
                TEXT("{'tee':'snp','platforms':'any','min_tcb':{'tcb_snp':1,'%s':1},"
                     "'measurements':{'measurement':['%096d']}}",
                     row->name, 0);
            check_minimum(
                in_annex ? SPEC(.annex = TEXT("'applications':{'shop':{'v1':%s}}", build))
                         : SPEC(.fields = TEXT("'vault_profiles':[{" CONFIGURED ",%s]", build + 1)),
                row->code);
        }
    }
}
