/* The roster of a team's console. In a sole owner's folder these functions do nothing. */
#ifndef PL_INTEGRATIONS_CONSOLE_ROSTER_H
#define PL_INTEGRATIONS_CONSOLE_ROSTER_H

#include "integrations/console/internal.h"
#include "pleiad/team.h"

/* Needs the loaded inbox. Stop it also after an error. */
PL_CHECKED pl_err roster_start(struct console *c);
void roster_stop(struct console *c);
/* Asks the vaults for a newer roster if that is due. Returns whether there is a roster. */
bool roster_follow(struct console *c);
void roster_watch(const struct console *c); /* somebody depends on it, so it is due sooner */
handler roster_show;

/* Whether the roster in force has this digest in hex, which is also the id of its request. */
bool roster_is(const struct console *c, const char *id);
/* Whether it approves the policy with this digest in hex. If not, the vaults are asked first. */
bool roster_approves(struct console *c, const char *policy);
/* The name of the member with this key, as a JSON string; NULL if there is none. */
json_t *roster_member(const struct console *c, const uint8_t spki_sha256[static 32]);

bool is_roster_request(const struct pl_approval *request);
bool is_roster_record(const json_t *record); /* of the inbox */
/* pl_team_check() with the roster that the console has. */
PL_CHECKED pl_err roster_check(const struct console *c, struct pl_approval *request);
/* The same for a new request, which may know a newer roster. The inbox must not be locked. */
PL_CHECKED pl_err roster_admit(struct console *c, struct pl_approval *request);
/* Sends the roster of a waiting request to the vaults, or notes in the request why that failed. */
void roster_continue(struct console *c, const char *id);

#endif
