/* An open approval file. */
#ifndef PL_CLIENT_APPROVALS_APPROVAL_H
#define PL_CLIENT_APPROVALS_APPROVAL_H

#include "client/admin/admin.h"
#include "client/approvals/roster_request.h"
#include "private/roster_warnings.h"

/* Everything that is replaced when a signature is added. */
struct pl_approval_content {
    struct pl_approval_file file;    /* zero in a request for a roster */
    struct pl_roster_request roster; /* zero in any other */
    struct pl_wr text;               /* of the file, with a NUL */
    struct pl_approval_info info;
    struct pl_approval_target target[PL_STATEMENT_TARGETS];
    struct pl_approval_signature signature[2 * PL_ROSTER_ADMINS];
};

struct pl_approval {
    struct pl_crypto *crypto;
    struct pl_approval_content *content;
    struct pl_roster *team;      /* its own copy of the roster in force; NULL: not known */
    struct pl_wr later_holds;    /* see pl_team_find_later_holds() */
    struct pl_wr accepted_holds; /* the ids of those that the reader has agreed to end */
    enum pl_later_fate later_fate;
    bool has_checked_sizes; /* the vaults have shown this program the copies that it confirms */
    char known_key[PL_APPROVAL_NAME + 1];
};

/* pl_team_check() for a roster. */
PL_CHECKED pl_err pl_approval_use_roster(struct pl_approval *a, const struct pl_roster *roster);
/* The version below which the request makes a key unusable: UINT32_MAX for all versions, and 0 for
 * none. */
uint32_t pl_approval_ends_versions_below(const struct pl_approval *a);
/* Adds the requester's own signed statement to a request for a key that nobody has signed yet. */
PL_CHECKED pl_err pl_approval_sign_as_requester(struct pl_approval *a,
                                                const struct pl_signing_key *key);

#endif
