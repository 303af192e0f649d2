/* pleiad profile: profile.c, profile_review.c for people, and custody/profiles.c for --all. */
#ifndef PL_TOOLS_PROFILE_H
#define PL_TOOLS_PROFILE_H

#include "api/api.h"
#include "policy/staged.h"
#include "tools/seats.h"

struct tool_profiles {
    struct tool_seats s; /* with the policies, and what a promotion makes of them */
    struct tool_waiting {
        struct pl_wr text;
        struct pl_api_pending m; /* none where anything went wrong */
        _Alignas(max_align_t) uint8_t mem[8192];
    } at[PL_VAULTS_MAX];
};

/* What a promotion changes, in sentences: who proposed it, what he says of it, old and new profiles
 * of the app, the rules that name it. After a plan: it is the same at every vault that has one. */
PL_CHECKED pl_err tool_profile_review(FILE *f, const struct tool *t, const struct tool_profiles *p);
/* The same for one of many keys: it leaves out vaults and times, so that equal changes have equal
 * texts. The caller frees *out in any case. */
PL_CHECKED pl_err tool_profile_review_text(char **out, const struct tool *t,
                                           struct pl_admin *admin);
/* What approvals of promote, revoke or retire are about: the plan's document. An exit code, or -1.
 */
int tool_profile_document(struct tool *t, enum pl_op op, const char *which, struct pl_wr *out);

/* custody/profiles.c. The first two return -1 to go on, or an exit code. */
int tool_profile_write_pin(const struct tool *t, const struct pl_admin *admin); /* to --out */
int tool_profile_check_pin(const struct tool *t, const struct pl_admin *admin); /* --reviewed */
int tool_profile_stage_all(struct tool *t, struct pl_stage_spec *spec);
int tool_profile_review_all(struct tool *t);
int tool_profile_promote_all(struct tool *t);
int tool_profile_revoke_all(struct tool *t);
int tool_profile_retire_all(struct tool *t);
/* For a retirement that finds no such profile: fails unless it is a repetition. */
int tool_profile_check_retired(const struct tool *t, struct pl_admin *admin);

#endif
