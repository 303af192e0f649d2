/* Showing an approval to people and programs. */
#ifndef PL_TOOLS_APPROVAL_SHOW_H
#define PL_TOOLS_APPROVAL_SHOW_H

#include "pleiad/team.h"
#include "tools/tool.h"

enum { TOOL_APPROVAL_JSON = 16 << 20 };

/* Prints what is signed, for which key and vaults, and who has signed. */
void tool_approval_show(FILE *out, const struct pl_approval *a);
/* Two parts of that: what is signed, with the requester's claims; and who has signed. */
void tool_approval_show_change(FILE *out, const struct pl_approval *a);
void tool_approval_show_signatures(FILE *out, const struct pl_approval *a);
/* Appends a line for each value that a change of policy drops where the sentence only says WIDENS.
 */
PL_CHECKED pl_err tool_approval_losses(struct pl_wr *out, const struct pl_approval *a);
/* Prints n > 0 requests for keys, with each distinct change and policy once. `team` may be NULL.
 * retired[i] says that request i acts only on retired shares. */
PL_CHECKED pl_err tool_approval_show_many(FILE *out, struct pl_approval *const *request,
                                          const bool *retired, size_t n,
                                          const struct pl_team *team);
/* Prints the policy once for each distinct one, since a faulty vault may claim another. */
PL_CHECKED pl_err tool_approval_show_policy(FILE *out, const struct pl_approval *a);
/* Writes the object of pl_approval_describe(), with the member `file` added. */
PL_CHECKED pl_err tool_approval_json(struct pl_jw *j, const struct pl_approval *a,
                                     const char *file);
/* approval.c. Checks one request and shows it to its signer. Returns -1, or an exit code. */
int tool_approval_present(struct tool *t, struct pl_approval *a, const char *path);

#endif
