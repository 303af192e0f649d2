/* A request for a team's next roster. A pl_approval holds one in place of an approval file. */
#ifndef PL_CLIENT_APPROVALS_ROSTER_REQUEST_H
#define PL_CLIENT_APPROVALS_ROSTER_REQUEST_H

#include "client/vault_list/team.h"

struct pl_roster_request {
    struct pl_api_roster_request m;
    struct pl_roster *current, *next;
    struct pl_wr config;    /* that of `next`, if the request lacks it and it was found elsewhere */
    struct pl_wr envelopes; /* each proof with the roster, as other requests have signatures */
    struct pl_wr display;   /* the difference, a line for each change, with a NUL */
    struct pl_wr returning; /* lines on the items that come back; see pl_restore_check_request() */
    char unsigned_admins[PL_ROSTER_ADMINS * 2 * (PL_POLICY_NAME + 3)];
    struct pl_parsed memory;
};

bool pl_is_roster_request(struct pl_span text);
/* `text` is canonical, and outlives *out. Free a zeroed *out in any case. APPROVAL_FILE, ROSTER_*.
 */
PL_CHECKED pl_err pl_roster_request_read(struct pl_roster_request *out, struct pl_crypto *c,
                                         struct pl_span text);
void pl_roster_request_free(struct pl_roster_request *r);
/* Appends the request with the proof of one more envelope. APPROVAL_FILE if that is for another
 * roster, TEAM_ROLE if its signer is no administrator, APPROVAL_TWICE. */
PL_CHECKED pl_err pl_roster_request_add(struct pl_wr *out, struct pl_crypto *c,
                                        const struct pl_roster_request *r, struct pl_span envelope);
/* Whether it adds the confirmation of listed copies, or else that of a whole backup. */
bool pl_roster_request_confirms(const struct pl_roster_request *r, bool listed);
/* Writes r->display again. */
PL_CHECKED pl_err pl_roster_request_show(struct pl_roster_request *r, struct pl_crypto *c);

/* roster_supplements.c. Packs the supplements of the next roster, which are indexed by their part,
 * and those of `current`. *out stays empty if there are none. Free it in any case. */
enum { PL_PACKED_BYTES = 768 * 1024 }; /* as in api.def */
PL_CHECKED pl_err pl_supplements_pack(struct pl_wr *out,
                                      const struct pl_span next[static PL_ANNEX_PARTS],
                                      const struct pl_roster *current);
/* Gives a vec for each of them. Free *out in any case. APPROVAL_FILE. */
PL_CHECKED pl_err pl_supplements_unpack(struct pl_wr *out, struct pl_span packed);

/* roster_difference.c. Fails with APPROVAL_FILE if a document that the change refers to is missing.
 */
PL_CHECKED pl_err pl_roster_difference(struct pl_wr *out, struct pl_crypto *c,
                                       const struct pl_roster_request *r);
/* The same with approved policies summarised. An administrator of the current roster has accepted
 * the rest of it, and is not shown it again merely because another one joins. */
PL_CHECKED pl_err pl_roster_summary(struct pl_wr *out, struct pl_crypto *c,
                                    const struct pl_roster_request *r, bool is_for_admin);
/* The summary for people. It completes a sentence that ends with "asks", by saying what the request
 * intends, and has a line for each change below that. See roster_page.h. */
PL_CHECKED pl_err pl_roster_intention(struct pl_wr *out, struct pl_crypto *c,
                                      const struct pl_roster_request *r, bool is_for_admin);
/* The difference between any two rosters, without their holds, their configurations and the texts
 * of their policies. If `is_plain`, the vaults' builds are worded as in pl_roster_intention(). */
PL_CHECKED pl_err pl_roster_compare(struct pl_wr *out, struct pl_crypto *c,
                                    const struct pl_roster *was, const struct pl_roster *is,
                                    bool is_plain);
/* Whether the signers see all of `next`: it has a new administrator or a higher quorum, or is the
 * first with vaults of a team that was founded with a quorum. */
bool pl_roster_is_shown_whole(const struct pl_roster *now, const struct pl_roster *next);
bool pl_roster_names_config(const struct pl_roster *r, struct pl_crypto *c, struct pl_span config);
/* The configuration of one of the request's rosters; empty if it is not known. */
struct pl_span pl_roster_request_config(const struct pl_roster_request *r, struct pl_crypto *c,
                                        const struct pl_roster *of);
/* Whether `one` is a policy, and not the annex, and `r` does not approve it. */
bool pl_is_unapproved_in(const struct pl_roster *r, const struct pl_api_team_policy *one);
/* Whether `r` has exactly this entry. */
bool pl_roster_has_custodian(const struct pl_roster *r, const struct pl_api_team_custodian *entry);

#endif
