/* A waiting request inside the library. private/requests.h describes it. */
#ifndef PL_CLIENT_REQUESTS_REQUEST_H
#define PL_CLIENT_REQUESTS_REQUEST_H

#include "client/approvals/approval.h"
#include "client/records/kinds/request_head.h"

/* How the requester has planned an item. The first two are as in struct pl_admin. */
enum { PL_PLAN_DERIVED = 1, PL_PLAN_WIDENS = 2, PL_PLAN_RESERVED = 4, PL_PLAN_PRESENT = 8 };

struct pl_waiting {
    struct pl_crypto *crypto;
    struct pl_waiting_info info;
    /* It borrows from `signed_manifest`. Before sealing, it has only the descriptor's digest. */
    struct pl_request_manifest manifest;
    struct pl_wr signed_manifest; /* empty before it is sealed, and for a roster's own file */
    struct pl_wr marks;           /* for sealing; a renewal keeps those of the old request */
    struct pl_wr body;
    struct pl_wr proofs; /* as they were listed; pl_waiting_load() adds them to the items */
    struct pl_approval **item;
    uint8_t *plan; /* of each item */
    size_t items;
    size_t slot; /* PL_WAITING_SLOTS unless it is in the records */
};

/* ---- request.c ------------------------------------------------------------------------------- */

PL_CHECKED pl_err pl_waiting_new(struct pl_waiting **out);
/* Appends the item that has this text. */
PL_CHECKED pl_err pl_waiting_append(struct pl_waiting *w, struct pl_span text, uint8_t plan);
/* What the items determine of struct pl_waiting_info: all but the requester and the date. */
PL_CHECKED pl_err pl_waiting_describe(struct pl_waiting_info *out, const struct pl_waiting *w);
/* Whether a colleague can present this operation, with the requester's signed statement. */
bool pl_op_is_portable(enum pl_op op);

/* ---- gift.c: requests of pl_waiting_give() --------------------------------------------------- */

/* Whether the first item gives an application a secret. The others then delete earlier values. */
bool pl_waiting_is_gift(const struct pl_waiting *w);
/* For the first item: *out_named says whether `key` has the secret's name. CHANGE_OVERTAKEN if
 * another key has it, which the request does not delete, or if the requester has not signed the
 * descriptor of `key`. Unless the vaults have made that item's change, which `has_begun` says, the
 * same holds if the value that the request replaces has been deleted. */
PL_CHECKED pl_err pl_gift_examine(bool *out_named, const struct pl_waiting *w,
                                  const struct pl_admin *key, bool has_begun);
/* Makes the change of item i with `change`, and then gives the new value its name if that is free.
 * It deletes nothing before the application can read the new value. */
PL_CHECKED pl_err pl_gift_apply(const struct pl_waiting *w, size_t i, struct pl_admin *key,
                                pl_err (*change)(const struct pl_waiting *w, size_t i,
                                                 struct pl_admin *key));

/* ---- encoding.c ------------------------------------------------------------------------------ */

/* Copies and verifies the manifest, and copies the proofs. A refusal is in w->info.error. */
PL_CHECKED pl_err pl_waiting_take_head(struct pl_waiting *w, const struct pl_roster *roster,
                                       const struct pl_request_head *head);
/* Makes the items from w->body, checks them against the manifest, and adds w->proofs. */
PL_CHECKED pl_err pl_waiting_take_body(struct pl_waiting *w, const struct pl_team *team);
/* Adds those of a head's proofs that verify. */
void pl_waiting_add_proofs(struct pl_waiting *w, struct pl_span proofs);
/* Appends the head with every signature that the items have. */
PL_CHECKED pl_err pl_waiting_head(struct pl_wr *out, const struct pl_waiting *w, bool complete);

#endif
