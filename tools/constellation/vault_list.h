/* The owner's vault list in a constellation's folder. */
#ifndef PL_TOOLS_CONSTELLATION_VAULT_LIST_H
#define PL_TOOLS_CONSTELLATION_VAULT_LIST_H

#include "private/vault_list.h"
#include "tools/client.h"

enum { TOOL_SOURCES_MAX = 16, TOOL_SUCCESSIONS_MAX = 192 };

struct tool_anchor_terms {
    const char *source[TOOL_SOURCES_MAX]; /* none: the addresses of the folder's vaults */
    size_t sources;
    unsigned k;
    uint64_t min_serial;
};
/* An anchor that follows the list of the folder's owner; *out_json is malloc'ed. */
PL_CHECKED pl_err tool_following_anchor(char **out_json, struct pl_app *app,
                                        const struct tool_home *h,
                                        const struct tool_anchor_terms *terms);
/* Writes such an anchor to anchor.json in the folder, unless that file exists. */
PL_CHECKED pl_err tool_keep_anchor(struct pl_app *app, const struct tool_home *h);
/* Signs the folder's list again if anything changed, and publishes it. `app` is the owner. */
PL_CHECKED pl_err tool_update_list(struct pl_app *app, const struct tool_home *h,
                                   const struct pl_vault_list_spec *spec, unsigned deadline_ms,
                                   struct pl_report *report);
/* The successions in the folder's vault-list.json, if there is one. */
PL_CHECKED pl_err tool_listed_successions(struct pl_succession out[static TOOL_SUCCESSIONS_MAX],
                                          size_t *out_n, const struct tool_home *h);
/* The app of the folder's owner.pem, also after a team has adopted the folder. */
PL_CHECKED pl_err tool_sole_owner(struct pl_app **out, const struct tool_home *h);
bool tool_has_owner_key(const struct tool_home *h);
/* Copies the string member `name` of a JSON object; "" if it has none, or if it does not fit. */
void tool_json_text(char *out, size_t size, struct pl_span object, const char *name);

/* `pleiad identity anchor --follow` and `pleiad vault list --signed`. Each returns the exit code.
 */
int tool_print_following_anchor(struct tool *t);
int tool_print_signed_list(struct tool *t);

#endif
