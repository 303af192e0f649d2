/* Threshold keys in the custody loop: choosing, finding and replacing their members. */
#ifndef PL_CLIENT_CUSTODY_THRESHOLD_H
#define PL_CLIENT_CUSTODY_THRESHOLD_H

#include "client/custody/custody.h"
#include "client/shares/choice.h"
#include "client/threshold/ceremony.h"

/* ---- Commands -------------------------------------------------------------------------------- */

/* pl_hsm_key_reshare() within a run, for full-sized structs. */
PL_CHECKED pl_err pl_threshold_reshare(struct pl_threshold_outcome *out, struct pl_run *run,
                                       const char *key, const struct pl_threshold_order *order);

/* What the approvals of the next rotation must cover: the number to which it skips because versions
 * were lost, and the versions that it drops. *out starts as zeros. */
struct pl_params;
PL_CHECKED pl_err pl_members_rotation_params(struct pl_params *out, struct pl_hsm_key *key,
                                             bool fresh);

/* ---- The custody loop. Pointers to copies become invalid, except in the first. --------------- */

/* Concludes a survey: which copies have a usable share, and whether a reshare is unfinished. */
void pl_members_observe(struct pl_custody *c);
/* Finishes an interrupted ceremony, and replaces the members that do not stay. *out_surveyed says
 * whether it has ended with a new survey. With order.concludes, it defers the record's writes from
 * the end of the ceremony on; the caller ends that. */
PL_CHECKED pl_err pl_members_repair(bool *out_surveyed, struct pl_custody *c);
struct pl_rotated {
    uint32_t begun; /* the version that this call has begun to add, and keeps to; 0: none yet */
    uint32_t version;
    bool resumed; /* an earlier rotation has added that version, and was only finished */
    bool derived; /* k members have derived it; this is also set after a failure */
    bool fresh;   /* the version begins an epoch */
    struct pl_short_id lagging; /* a replica that lacks the version; empty if none does */
};
/* Adds a version, which is derived unless `fresh` is set or the key's history rules that out. It
 * clears c->order.lazy once it has the lease. Zero *out before the first attempt. */
PL_CHECKED pl_err pl_members_rotate(struct pl_rotated *out, struct pl_custody *c, bool fresh);
/* Before a reshare, whose dealers must have the same versions: gives them one that an interrupted
 * rotation left at too few, if the caller may rotate. It surveys again if versions have changed. */
PL_CHECKED pl_err pl_members_level(bool *out_changed, struct pl_custody *c);
/* As pl_hsm_key_reshare() and its request, for a key that was opened with every goal. */
PL_CHECKED pl_err pl_members_reshare(struct pl_threshold_outcome *out, struct pl_custody *c,
                                     const struct pl_threshold_order *order);
PL_CHECKED pl_err pl_members_request(struct pl_hsm_result **out, struct pl_custody *c,
                                     const struct pl_threshold_order *order);

/* ---- threshold_selection.c ------------------------------------------------------------------- */

/* Returns whether passing over a successor in a reshare of `old` would need the team's quorum: for
 * a key with subkeys, in a forced reshare, and while the predecessor is listed. */
bool pl_selection_is_bound(const struct pl_run *run, const struct pl_membership *old, bool forced);
/* Begins a choice of members on distinct machines. Candidate i is place i of the probed run, and
 * the caller says which are usable and ranks them. */
void pl_selection_begin(struct pl_choice *out, const struct pl_run *run,
                        struct pl_choice_rule rule);
/* SPLIT_FEW, explained, if the best candidates would give a cloud provider k members. */
PL_CHECKED pl_err pl_selection_require_apart(const struct pl_choice *s);
/* Chooses the members. SPLIT_FEW, explained, unless there are `least` and enough vendors. */
PL_CHECKED pl_err pl_selection_fill(struct pl_choice *s, size_t least);
/* UNLOCK_THRESHOLD if fewer than k vaults can open the others' roots. */
PL_CHECKED pl_err pl_selection_check_threshold(const struct pl_choice *s, const struct pl_run *run,
                                               struct pl_crypto *c, size_t k);

/* ---- threshold_members.c: the members as the vaults have them -------------------------------- */

struct pl_members_view {
    struct pl_wr text;
    struct pl_membership m;
    uint8_t digest[32];
    /* The copy that has each member's share, or NULL. Valid until the plan changes. */
    struct pl_copy *copy[PL_MEMBERS_MAX];
};
void pl_members_view_free(struct pl_members_view *v);
/* After a survey: reads the newest membership that k vaults confirm. */
PL_CHECKED pl_err pl_members_read(struct pl_members_view *out, struct pl_custody *c);
/* After a survey: whether pl_members_finish() has nothing to do. */
bool pl_members_are_settled(const struct pl_custody *c);
/* After a survey: finishes any ceremony for which a dealer has voted, and surveys again. */
PL_CHECKED pl_err pl_members_finish(bool *out_resumed, struct pl_custody *c);
/* Makes the descriptor name these members, if all of them answer, and then surveys again. */
PL_CHECKED pl_err pl_members_adopt(bool *out_changed, struct pl_custody *c,
                                   const struct pl_members_view *v);
/* Begins the terms of a ceremony that replaces this membership. STATE if no member can deal. */
PL_CHECKED pl_err pl_members_begin(struct pl_ceremony *out, const struct pl_custody *c,
                                   const struct pl_members_view *v, enum pl_api_ceremony_kind kind);
/* Completes those terms once they have their parties: they drop the oldest epochs if the key has no
 * room otherwise, and tell new members which epochs are long retired. The vaults decide whether an
 * epoch may be dropped. THRESHOLD_VERSIONS if a party's release cannot do that. */
PL_CHECKED pl_err pl_members_make_room(struct pl_ceremony *ceremony,
                                       const struct pl_members_view *v);
/* The newest version that this copy's vault has described; 0 for NULL. */
uint32_t pl_members_latest_at(const struct pl_custody *c, const struct pl_copy *copy);
/* The first member among those that can deal, and with which the most others agree; or NULL. It
 * has missed a change of policy only if all of those have. */
const struct pl_copy *pl_members_first(const struct pl_custody *c, const struct pl_members_view *v);
/* Reads the files and asks the vaults again. */
PL_CHECKED pl_err pl_members_survey(struct pl_custody *c);

#endif
