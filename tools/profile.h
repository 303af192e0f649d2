/* pleiad profile: profile.c shows one key, profile_review.c explains a promotion, and
 * profile/profiles.c has the verbs that change keys. */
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

void tool_profiles_end(struct tool_profiles **p);
/* The printer of one key. After the plan for `which`, whose result is `e`, the first reads what the
 * vaults have, and returns -1 or an exit code. The second prints the states after a change. */
int tool_profiles_load(struct tool *t, struct tool_profiles *p, const char *which, pl_err e);
int tool_profiles_print(struct tool *t, struct tool_profiles *p, pl_err e);
/* If no vault has the profile of the command line, says which ones they have, and returns true. */
bool tool_profiles_note_unknown(const struct tool *t, const struct tool_profiles *p);

/* profile/profiles.c */
int tool_profile_stage(struct tool *t);
int tool_profile_review_run(struct tool *t);
int tool_profile_promote(struct tool *t);
int tool_profile_revoke(struct tool *t);
int tool_profile_retire(struct tool *t);

#endif
