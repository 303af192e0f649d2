/* An application's list of builds: proposing a build, drafting its promotion, and retiring it.
 * docs/review/protocols/builds.md gives the rules. */
#ifndef PL_PRIVATE_BUILDS_H
#define PL_PRIVATE_BUILDS_H

#include "private/policy.h"
#include "private/team.h"

enum { PL_BUILD_NAME_SIZE = 32, PL_BUILD_NOTE_SIZE = 513 };

enum pl_build_state { PL_BUILD_STAGED = 1, PL_BUILD_LISTED, PL_BUILD_RETIRED };

struct pl_build {
    char application[PL_BUILD_NAME_SIZE], name[PL_BUILD_NAME_SIZE];
    uint8_t sha256[32];      /* of its canonical profile */
    struct pl_bytes profile; /* canonical; empty for a retired build that the list lacks */
    enum pl_build_state state;
    bool was_retired;  /* it is staged, and its promotion would undo a retirement */
    bool by_suspended; /* it is staged, and its proposer has since been suspended */
    /* Who staged or retired it, and when. The name is empty if no known roster has them. */
    char by[PL_BUILD_NAME_SIZE];
    int64_t date_s;
    /* What the proposer says of it, which nobody has verified. `claims` is a JSON array or empty.
     */
    char note[PL_BUILD_NOTE_SIZE];
    struct pl_bytes claims;
};

struct pl_builds;
enum pl_builds_scope { PL_BUILDS_IN_FORCE = 1, PL_BUILDS_AND_PROPOSALS };
/* Reads the builds of one application, or with NULL of all. They are ordered by application, state
 * and name. Only the proposals need the team's records. TEAM_FOLDER; TEAM_CHANGE if the team takes
 * no holds. Free *out in any case. */
pl_err pl_builds_read(struct pl_builds **out, struct pl_hsm *hsm, const char *application,
                      enum pl_builds_scope scope);
void pl_builds_free(struct pl_builds *builds); /* NULL is allowed */
static inline void pl_builds_cleanup(struct pl_builds **builds) { pl_builds_free(*builds); }
/* Build i, or NULL after the last. It borrows from the list. */
const struct pl_build *pl_builds_at(const struct pl_builds *builds, size_t i);
/* Whether the roster has several templates of this name, so that older keys may lack later builds.
 */
bool pl_builds_has_older_template(const struct pl_builds *builds, const char *application);
/* The list as a JSON array of objects, with the members of struct pl_build. */
pl_err pl_builds_json(struct pl_hsm_result **out, const struct pl_builds *builds);
/* The application's build with this digest and state, or NULL. `builds` may be NULL. */
const struct pl_build *pl_builds_find_digest(const struct pl_builds *builds,
                                             const char *application, const uint8_t sha256[32],
                                             enum pl_build_state state);
/* Calls `each` for every build that a request for a roster adds to an existing list, and that is
 * not staged. It asks the vaults only if the request adds one. */
struct pl_approval;
pl_err pl_builds_each_unstaged(struct pl_hsm *hsm, const struct pl_approval *request,
                               void (*each)(void *arg, const char *application, const char *name),
                               void *arg);
/* The build that a promotion of this name would list: the proposal, or else the listed build, which
 * may be retired. A name may also be a digest in hex. STAGED_NONE, which explains what there is.
 * With that error, *out is set if the build is retired and the list has dropped its profile. */
pl_err pl_builds_find_promotable(const struct pl_build **out, const struct pl_builds *builds,
                                 const char *application, const char *name);
/* Likewise the listed or retired build. POLICY_NAME. */
pl_err pl_builds_find_promoted(const struct pl_build **out, const struct pl_builds *builds,
                               const char *application, const char *name);

/* Leaves a proposal in the team's records for 30 days, which grants nothing. The caller must be a
 * creator or an administrator. `out_sha256` may be NULL. POLICY_*, NAME_TAKEN, RECORD_*. */
pl_err pl_build_stage(struct pl_hsm *hsm, const struct pl_stage_spec *spec, uint8_t out_sha256[32]);
/* Discards the proposals of a build. A creator discards only their own: RECORD_DENIED. */
pl_err pl_build_revoke(struct pl_hsm *hsm, const char *application, const uint8_t sha256[32]);

/* The names of the i-th build in the roster's lists, retired or not. False after the last. */
bool pl_team_listed_build(const struct pl_team *team, size_t i, const char **out_application,
                          const char **out_name);
/* Has the next roster list a build. It changes nothing if the list has that profile under any name,
 * and the roster leaves a retired build out. POLICY_*, TEAM_CHANGE. `out_sha256` may be NULL. */
pl_err pl_team_admit(struct pl_team *team, const char *application, const char *name,
                     struct pl_bytes profile, uint8_t out_sha256[32]);
/* Has the next roster undo the retirements of this build, if there are any. TEAM_CHANGE. */
pl_err pl_team_readmit(struct pl_team *team, const char *application, const uint8_t sha256[32]);

/* Signs a hold on the build, which no key of the application admits from then on. The caller must
 * be an administrator of a team that takes holds. Success leaves a detail if a vault has not
 * confirmed it. TEAM_ROLE, TEAM_CHANGE, HOLD_FEW, HOLD_LIMIT. */
pl_err pl_hsm_retire_build(struct pl_hsm *hsm, const char *application, const char *name,
                           const uint8_t sha256[32]);

/* For a caller who is no administrator: the holds with which a passkey can retire the build, as a
 * JSON array. It has an object for each passkey of an administrator, with `member`, `statement`,
 * `challenge`, `credential_id`, `rp_id` and `origins`. */
pl_err pl_build_draft_retirements(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                  const struct pl_build *build);
/* Delivers such a statement with its passkey's assertion. It leaves the build's proposals, and
 * succeeds like pl_hsm_retire_build(). HOLD_FORGED, HOLD_STALE, HOLD_FEW, HOLD_LIMIT. */
pl_err pl_build_retire_by_passkey(struct pl_hsm *hsm, const struct pl_build *build,
                                  struct pl_bytes statement,
                                  const struct pl_passkey_assertion *assertion);

#endif
