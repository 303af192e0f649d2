/* The roster of a team's console. In a sole owner's folder these functions do nothing. */
#ifndef PL_INTEGRATIONS_CONSOLE_ROSTER_H
#define PL_INTEGRATIONS_CONSOLE_ROSTER_H

#include "integrations/console/internal.h"
#include "private/team.h"

/* A roster of one's own, which no other thread replaces. */
struct reading {
    struct pl_app *app;
    struct pl_team *team;
};
/* Asks the vaults for the newest. Close a zeroed *out in any case. */
PL_CHECKED pl_err reading_open(struct reading *out, const struct console *c);
void reading_close(struct reading *r);
/* Its entry for the member whose folder this is; NULL if it has none. */
json_t *roster_own(const struct console *c, const struct reading *r);
/* What the console may do with that member's key. A creator writes only their own records. */
enum rights { RIGHTS_READER, RIGHTS_CREATOR, RIGHTS_ADMINISTRATOR };
enum rights roster_rights(const struct console *c, const struct reading *r);

/* Needs the loaded inbox. Stop it also after an error. */
PL_CHECKED pl_err roster_start(struct console *c);
void roster_stop(struct console *c);
/* Asks the vaults for a newer roster if that is due. Returns whether there is a roster. */
bool roster_follow(struct console *c);
void roster_renew(struct console *c);       /* at once */
void roster_watch(const struct console *c); /* somebody depends on it, so it is due sooner */
handler roster_show;
handler suspension_list, suspension_make; /* suspensions.c */

/* Whether the roster in force has this digest in hex, which is also the id of its request. */
bool roster_is(const struct console *c, const char *id);
/* Whether it approves the policy with this digest in hex. If not, the vaults are asked first. */
bool roster_approves(struct console *c, const char *policy);
/* The name of the member with this key, as a JSON string; NULL if there is none. */
json_t *roster_member(const struct console *c, const uint8_t spki_sha256[static 32]);

bool is_roster_request(const struct pl_approval *request);
bool is_roster_record(const json_t *record); /* of the inbox */
PL_CHECKED pl_err roster_check_custodians(const struct pl_approval *request);
/* That, and pl_team_check() with the roster that the console has. */
PL_CHECKED pl_err roster_check(const struct console *c, struct pl_approval *request);
/* request_text() with the members' names from that roster. */
json_t *roster_text(const struct console *c, struct pl_approval *request);
/* roster_check() for a new request, which may know a newer roster. The inbox must not be locked. */
PL_CHECKED pl_err roster_admit(struct console *c, struct pl_approval *request);
/* Sends the roster of a waiting request to the vaults, or notes in the request why that failed. */
void roster_continue(struct console *c, const char *id);

/* ---- obstacles.c: about a request for a roster that has passed pl_team_check() --------------- */

#define ROSTER_NEW_TPM "it lists a new TPM, which each signer must confirm with the vault's host"

bool roster_changes(const struct pl_approval *request, const char *name); /* such as "vaults" */
bool roster_removes_vault(const struct pl_approval *request);
bool roster_lists_new_tpm(const struct pl_approval *request);
/* Why the console cannot make a signer's checks, as a clause; NULL if it can. */
const char *roster_obstacle(const struct pl_approval *request);

#endif
