/* An application's list of builds, and the policies that refer to it.
 * docs/review/protocols/builds.md gives the rules.
 *
 * The member `applications` of a roster's annex has an object of named profiles for each
 * application. A *reference* is a policy's profile that is named like an application, and whose
 * root and measurement are a labelled digest of that name. No evidence matches it, so a vault that
 * knows no lists refuses the application. Other vaults try the listed builds in its place. */
#ifndef PL_POLICY_TEAM_BUILDS_H
#define PL_POLICY_TEAM_BUILDS_H

#include "policy/team/roster.h"

#define PL_ANNEX_BUILDS "applications"
/* Stands for the application of a share that the quorum created, or that predates the annex. */
#define PL_UNNAMED_APPLICATION "pleiad.unnamed"

enum { PL_REFERENCE_BYTES = 256 };

/* Identifies a build of an application. The digest is that of its canonical profile. */
struct pl_build_id {
    char application[PL_POLICY_NAME + 1], name[PL_POLICY_NAME + 1];
    uint8_t sha256[32];
};
/* Whether both are the same profile of the same application, whatever their names. */
bool pl_build_is_same(const struct pl_build_id *a, const struct pl_build_id *b);

/* ---- Lists ----------------------------------------------------------------------------------- */

struct pl_listed_build {
    struct pl_build_id id;
    struct pl_span profile; /* canonical; it borrows from the roster's annex */
    uint32_t packed_at;     /* private */
};

/* Reads the member of an annex into r->listed, which borrows from `text`. A malformed member leaves
 * the lists empty and sets r->listed.malformed. NO_MEMORY. */
PL_CHECKED pl_err pl_build_lists_read(struct pl_roster *r, struct pl_crypto *c,
                                      struct pl_span text);
void pl_build_lists_free(struct pl_build_lists *lists);
/* The builds of one application, which are adjacent and ordered by name. Returns their number. `r`
 * may be NULL. */
size_t pl_roster_builds(const struct pl_listed_build **out, const struct pl_roster *r,
                        const char *application);
/* The listed build of this application with this digest, or NULL. */
const struct pl_listed_build *pl_roster_lists(const struct pl_roster *r, const char *application,
                                              const uint8_t sha256[static 32]);

/* ---- References ------------------------------------------------------------------------------ */

/* Appends the canonical profile that refers to this application, under whose name a policy must
 * list it. */
PL_CHECKED pl_err pl_reference_write(struct pl_wr *out, struct pl_crypto *c,
                                     const char *application);
/* Whether profile i is a reference. Its name is then the application's. */
bool pl_profile_is_reference(const struct pl_policy *p, size_t i);
bool pl_policy_refers_to(const struct pl_policy *p, const char *application);
/* The application of the policy's first reference, or NULL. */
const char *pl_policy_reference(const struct pl_policy *p);
/* POLICY_VALUE if the policy has a reference although a promotion in the list would bypass its own
 * rules: one team must be its only owner, and that quorum alone must be able to add a profile. */
PL_CHECKED pl_err pl_policy_check_references(const struct pl_policy *p, struct pl_refusal *why);

/* The set of the policy's profiles that have this digest, one bit each. */
uint32_t pl_policy_profiles_with(const struct pl_policy *p, const uint8_t sha256[static 32]);

/* One of the builds for which a policy's profile stands. */
struct pl_candidate {
    const char *name;
    const uint8_t *sha256;
    struct pl_profile profile;
};
/* Sets *out to the k-th build of profile i, or returns false if there is none. That is the profile
 * itself, or for a valid reference each build that `r` lists. `r` may be NULL. */
bool pl_policy_candidate(struct pl_candidate *out, const struct pl_policy *p,
                         const struct pl_roster *r, size_t i, size_t k);

/* ---- Retirements ----------------------------------------------------------------------------- */

/* The builds that holds retire. It is immutable, and a vault counts references under its mutex. */
struct pl_retired_builds {
    uint32_t refs;
    size_t n;
    struct pl_build_id at[];
};
void pl_retired_builds_put(struct pl_retired_builds *retired); /* NULL is allowed */

/* Whether a retirement from `application` concerns the literal profiles of a key with this policy.
 * `born_under` names the key's template, and is empty if it has none. */
bool pl_retirement_concerns(const char *application, const struct pl_policy *p,
                            struct pl_span born_under);
/* Whether such a key has the retired build among its literal profiles. */
bool pl_policy_has_literal(const struct pl_policy *p, const struct pl_build_id *build,
                           struct pl_span born_under);
/* The retirement that applies to a candidate of profile i, or NULL. */
const struct pl_build_id *pl_candidate_retirement(const struct pl_candidate *build,
                                                  const struct pl_policy *p, size_t i,
                                                  const struct pl_caller *who);

#endif
