/* What the parts of private/builds.h share. */
#ifndef PL_CLIENT_TEAM_BUILDS_H
#define PL_CLIENT_TEAM_BUILDS_H

#include "client/holds/holds.h"
#include "client/records/kinds/proposals.h"
#include "client/team/team.h"
#include "private/builds.h"
#include "vault/records/guarded.h"

/* ---- build_draft.c --------------------------------------------------------------------------- */

/* Refuses a name that no list can have, or a profile that admits no program. Appends the canonical
 * profile. POLICY_*, JSON_*. */
PL_CHECKED pl_err pl_build_check(struct pl_wr *out, struct pl_build_id *out_id, struct pl_crypto *c,
                                 const struct pl_stage_spec *spec);
/* If the draft approves a template with a reference, gives the annex its member for the lists. That
 * ends the vaults' trust in one voucher (vault/team/policy_voucher.h) before the first build is
 * listed.
 */
PL_CHECKED pl_err pl_team_begin_lists(struct pl_team *team);
/* Whether the draft is to undo this retirement. */
bool pl_team_readmits(const struct pl_team *team, const struct pl_build_id *build);
/* Takes the builds that these holds retire out of the draft's lists, unless it readmits them. */
PL_CHECKED pl_err pl_team_drop_retired(struct pl_team *team, const struct pl_hold_set *holds);

/* ---- literal_builds.c ------------------------------------------------------------------------ */

/* The texts of a draft's templates, which are read when they are first needed. Zero it, and set
 * `team` and `next`. */
struct pl_template_texts {
    struct pl_team *team;
    const struct pl_roster *next;
    bool read;
    bool dropped[PL_ROSTER_POLICIES];             /* those that the draft has withdrawn since */
    struct pl_policy *policy[PL_ROSTER_POLICIES]; /* for each of next's policies; NULL: not known */
};
void pl_template_texts_free(struct pl_template_texts *texts);
/* Whether a template may spell this build out. One whose text is not known may. */
bool pl_templates_may_admit(struct pl_template_texts *texts, const struct pl_build_id *build);
/* Withdraws each template that admits only retired builds, if its name has another one. */
PL_CHECKED pl_err pl_templates_drop_retired(struct pl_template_texts *texts,
                                            const struct pl_hold_set *holds);

#endif
