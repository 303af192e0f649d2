/* The templates of a team's applications, which are the approved policies under which they create
 * keys, and the policies that name their builds literally. */
#ifndef PL_PRIVATE_TEMPLATES_H
#define PL_PRIVATE_TEMPLATES_H

#include "private/policy.h"
#include "private/team.h"

struct pl_policy;

enum { PL_TEMPLATES_MAX = 512, PL_TEMPLATE_NAME_SIZE = 32 };

/* ---- In the next roster ---------------------------------------------------------------------- */

/* Has the next roster approve a further policy under this name, and withdraws none. It is then that
 * name's newest. TEAM_CHANGE, POLICY_*. */
pl_err pl_team_add_template(struct pl_team *team, const char *name, struct pl_bytes policy);
/* Puts the templates that a request for a roster approves into the team's records. It does nothing
 * for a member who cannot write those, or before the team has vaults and an annex. RECORD_*. */
pl_err pl_team_share_templates(const struct pl_team *team, const struct pl_approval *request);

/* ---- In the present roster ------------------------------------------------------------------- */

struct pl_template {
    char name[PL_TEMPLATE_NAME_SIZE];
    uint8_t sha256[32];
    struct pl_policy *policy; /* NULL: it is not loaded, or its text is not known */
};
struct pl_templates {
    struct pl_template at[PL_TEMPLATES_MAX]; /* of one name, the last is the newest */
    size_t n;
};
/* Gives approved policy i without its text. That may also be one of the agents'. False after the
 * last. */
bool pl_team_approved(const struct pl_team *team, size_t i, struct pl_template *out);
/* How many approved policies have this name. */
size_t pl_team_versions_of(const struct pl_team *team, const char *name);
/* Fails if those two may miss some, because neither the folder nor a vault has the whole list. */
pl_err pl_team_require_policies(const struct pl_team *team);
/* Lists the templates without their texts. Without a team there are none. */
void pl_templates_list(struct pl_templates *out, struct pl_hsm *hsm);
void pl_templates_free(struct pl_templates *all);
/* Reads its text from the team's records, if they have it. RECORD_*. */
pl_err pl_template_load(struct pl_template *template, struct pl_hsm *hsm);
/* Gives a key's policy to the templates that have its digest, and no text yet. */
pl_err pl_templates_offer(struct pl_templates *all, const struct pl_policy *policy);

/* ---- Of a key -------------------------------------------------------------------------------- */

/* After a plan: the policy that vault i has, and the one that it is to get. NULL if there is none.
 */
const struct pl_policy *pl_admin_policy_at(const struct pl_admin *admin, size_t i);
const struct pl_policy *pl_admin_next_policy_at(const struct pl_admin *admin, size_t i);
/* The name of the template under which the key was created, or "". Blocks. RECOVER_FEW. */
pl_err pl_admin_application(struct pl_admin *admin, char out[PL_TEMPLATE_NAME_SIZE]);

/* ---- The owner of a policy ------------------------------------------------------------------- */

/* Whether one team is the policy's only owner, so that its holds and lists can apply. That is not
 * so for a data owner's grant or its template. */
bool pl_policy_follows_team(const struct pl_policy *p);

#endif
