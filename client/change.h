/* What an operation with a document makes of the policy at each vault of a key.
 *
 * The document is common to all vaults; what a vault's policy becomes by it follows from the policy
 * that stands there. So whoever has both, an approver with a file, the client that changes, the
 * vault, comes to the same, whenever he asks.
 *
 * Documents:
 *     update_policy     {"owner":NAME,"policy":{...}}: the new policy; at a vault with the salt
 * that stands there, and the key that principals.owner.NAME has there promote, revoke   what was
 * staged, canonical: `staged` of api.def retire            {"profile":NAME}
 *
 * Another operation of this kind needs: a row in change.c; its name in changes_policy of
 * policy/statement.c, which makes signers read the difference; and at the vault, where its body is
 * read, `next` and act.params.document_sha256 of the turn. Approval files, their commands and what
 * a signer is shown then work for it as they are. */
#ifndef PL_CLIENT_CHANGE_H
#define PL_CLIENT_CHANGE_H

#include "policy/statement.h"

enum { PL_DOCUMENT_BYTES = PL_POLICY_BYTES + 256 };

bool pl_change_has_document(enum pl_op op);
/* The policy that `was` becomes by act->op, loaded: the same where that was done before, NULL for
 * an operation that changes none. Fills act->params, which statements cover. APPROVAL_OP, or what
 * is wrong with the document or the policy; why may be NULL. */
PL_CHECKED pl_err pl_change_next(struct pl_policy **out, struct pl_crypto *c, struct pl_act *act,
                                 struct pl_span document, const struct pl_policy *was,
                                 struct pl_refusal *why);
/* Appends the document of update_policy. */
PL_CHECKED pl_err pl_change_update(struct pl_wr *out, const char *owner, struct pl_span policy);

/* Appends an object with one member set to `value` and moved to the end, or without that member if
 * `value` is empty. An empty `object` stands for {}. */
PL_CHECKED pl_err pl_json_replace(struct pl_wr *out, struct pl_span object, const char *name,
                                  struct pl_span value);
/* The same for an object of a policy, whose canonical form it appends. */
PL_CHECKED pl_err pl_json_with(struct pl_wr *out, struct pl_span object, const char *name,
                               struct pl_span value);
/* The name of the owner that has this key; NULL if there is none. */
const char *pl_owner_name(const struct pl_policy *p, const uint8_t key_sha256[static 32]);
/* Whether the owners of `a` other than `name` have the same keys in `b`. pl_policy_common() leaves
 * out the keys of all owners, so one faulty vault could otherwise slip in an owner of its own. */
bool pl_same_co_owners(const struct pl_policy *a, const struct pl_policy *b, const char *name);

#endif
