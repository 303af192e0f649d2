/* What the team's commands do for customers. The results are as in tools/team/team.h. */
#ifndef PL_TOOLS_TEAM_CUSTOMERS_H
#define PL_TOOLS_TEAM_CUSTOMERS_H

#include "private/customers.h"
#include "tools/team/founding.h"

int tool_customer_invite(struct tool *t, const struct tool_team *team,
                         const struct tool_hosts *hosts);
/* Shows what a customer has accepted by joining. */
int tool_customer_tell_joined(struct tool *t, const struct tool_home *h,
                              const struct pl_reply *reply);

void tool_print_builds(FILE *to, struct pl_span builds);
int tool_customer_accept(struct tool *t);
extern const struct tool_opt tool_customer_accept_opts[];

bool tool_is_customer(const struct tool_team *team, const char *name);
int tool_customer_remove(struct tool *t, struct tool_team *team, const char *name);

/* For `team show`: a line for each customer, and the member `customers` if there are any. */
void tool_customers_print(const struct pl_team *team);
void tool_customers_put(struct pl_jw *j, const struct pl_team *team);

#endif
