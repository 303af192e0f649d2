/* What a signer reads first: who asks for what, and who could then do what they cannot now. */
#ifndef PL_PRIVATE_SUMMARY_H
#define PL_PRIVATE_SUMMARY_H

#include "private/approval.h"

struct pl_summary_spec {
    struct pl_approval *const *request;
    size_t requests;
    /* May be NULL. retired[i] says that request i acts only on retired shares. */
    const bool *retired;
    /* The SPKI hash of the reader's key, or NULL. An administrator who adds another is not shown
     * the unchanged roster, which anybody else must see before accepting it. */
    const uint8_t *reader;
    /* Gives the text that scripts read from `pleiad approval show`, which abbreviates less. */
    bool for_scripts;
};

/* Summarises requests of any kind in lines of UTF-8, which contain no other control character than
 * their line feeds. Requests for the same change share a paragraph, and several paragraphs are
 * followed by one line for each. A paragraph's first line is a sentence with its intention.
 *
 * Everything comes from the signed content, except claims and unverified names of keys, which are
 * marked. A change for which there are no plain words appears in those of the signed display.
 *
 * Members are named in the requests that have passed pl_team_check(), and keys are verified in
 * those that have passed pl_approval_find_key() or pl_approval_confirm_key(). No vault is
 * contacted. NO_MEMORY, NO_SPACE. */
pl_err pl_approvals_summary(struct pl_hsm_result **out, const struct pl_summary_spec *spec);

/* The same for the requester of a roster, before they sign: the intention and the change. Free the
 * text with pl_hsm_result_free(). */
pl_err pl_roster_change_summary(struct pl_hsm_result **out, const struct pl_approval *request);

/* pl_approval_current(), which then waits up to a minute if the change of a key is dated ahead.
 * Call it before a person sees the summary, so that their consent is no older than that date. */
[[nodiscard]] pl_err pl_approval_await_date(const struct pl_approval *a);

#endif
