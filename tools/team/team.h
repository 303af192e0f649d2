/* What the commands that act for a team share. Functions that return int give -1 to go on, or else
 * the exit code of an error that they have reported. */
#ifndef PL_TOOLS_TEAM_TEAM_H
#define PL_TOOLS_TEAM_TEAM_H

#include "private/team.h"
#include "tools/client.h"

struct tool_team;
/* Takes a request that this command has signed to the other signers. It returns -1 only for one
 * that has its quorum, which then comes into force. */
struct tool_courier {
    int (*take)(void *arg, struct tool_team *team, const struct pl_approval *request);
    void *arg;
};

struct tool_team {
    struct tool_home h;
    struct pl_app *app; /* it has no identity: rosters are public, and prove themselves */
    struct pl_team *team;
    const char *caveat;   /* goes before the reason of the next request; may be NULL */
    const char *reason;   /* of that request, unless --reason gives one; may be NULL */
    const char *question; /* which tool_team_commit() asks before it signs; may be NULL */
    /* Further keys, ended by NULL, that sign while the quorum is incomplete; may be NULL. */
    const char *const *cosigner;
    struct tool_courier courier; /* for tool_team_commit(), unless it is zeroed */
    bool is_maintainer;          /* the maintainer's service is finishing a request */
    bool waits;     /* a typed command waits until colleagues have completed its request */
    bool completed; /* they have, so `team` is out of date */
};
/* Close a zeroed *out in any case. */
PL_CHECKED pl_err tool_team_open(struct tool_team *out, const struct tool_home *h);
int tool_team_begin(struct tool *t, struct tool_team *out); /* in the command's folder */
void tool_team_close(struct tool_team *team);
/* The roster in force as JSON, and one of its fields, which is empty if the roster lacks it. */
struct pl_span tool_roster(const struct tool_team *team);
struct pl_span tool_roster_field(const struct tool_team *team, const char *name);

/* Signs the draft with the member's key and with each --sign-with. Once the quorum has signed, it
 * brings the roster into force. With --to it waits for that. Otherwise it leaves the request in the
 * team's records or in a file, says who signs next, and returns an exit code. It returns -1 also if
 * the draft changes nothing. */
int tool_team_commit(struct tool *t, struct tool_team *team);
/* Its first step. *out is NULL if the draft changes nothing. */
PL_CHECKED pl_err tool_team_show_and_sign(struct pl_approval **out, const struct tool *t,
                                          struct tool_team *team);
/* For vaults that cannot log a roster: writes the request to a file, however many have signed. */
int tool_team_leave_for_custodians(struct tool *t, struct tool_team *team);
/* tool_team_commit() without output, for a caller that has every key: ROSTER_QUORUM otherwise. */
PL_CHECKED pl_err tool_team_commit_now(const struct tool *t, struct tool_team *team);

/* What the vaults of a team's folder are told at their first start. */
PL_CHECKED pl_err tool_team_identify(uint8_t out_id[static 32], uint8_t out_operator[static 32],
                                     const struct tool_home *h);

/* pl_team_apply(), with a line for each vault that failed. */
int tool_team_apply(struct tool *t, struct tool_team *team, const struct pl_approval *request);
/* The same after tool_check_losses(). */
int tool_team_apply_approved(struct tool *t, struct tool_team *team,
                             const struct pl_approval *request);
/* Brings a request into force that was signed elsewhere, and keeps its configurations. Losses are
 * checked unless it is in force already. If signatures are missing, --to collects them. */
int tool_team_enact(struct tool *t, struct tool_team *team, struct pl_approval *request);
/* After a change of vaults, once they serve: gives them the team's records, or says that it could
 * not. */
void tool_team_fill_vaults(const struct tool *t, const struct tool_home *h);
/* Has the console of --to collect the missing signatures, and brings the roster into force. */
int tool_team_ask(struct tool *t, struct tool_team *team, struct pl_approval *request);
/* Says who must still sign a request for a roster, or how to apply it. */
void tool_team_say_next(const struct tool *t, const struct pl_approval *request);

/* Connects as the member of the command's folder. */
PL_CHECKED pl_err tool_member_hsm(struct pl_hsm **out, const struct tool *t);
/* Refuses a sole owner's command in a team's folder, and returns the exit code. */
int tool_not_for_team(struct tool *t, const char *instead);
/* Warns of each item that nobody could repair under the requested roster, or with NULL because of
 * a suspension or a retirement. */
void tool_team_warn_of_repairers(const struct tool *t, const struct pl_approval *request);
/* If the leaver is an administrator, says how to replace the TPM enrolment authorities. */
void tool_team_warn_of_authorities(const struct tool *t, const struct tool_team *team,
                                   const char *leaver);
/* Refuses a request whose removal of vaults would now lose something, unless --force is given.
 * Afterwards no repair could reach those vaults. */
int tool_check_losses(struct tool *t, const struct tool_team *team,
                      const struct pl_approval *request);
/* Saves the configurations that come with a request, for `pleiad constellation resume`. */
PL_CHECKED pl_err tool_keep_configs(const struct tool_home *h, const struct pl_approval *request);

/* If the command's folder is a team's, pl_team_check(). */
PL_CHECKED pl_err tool_team_check(const struct tool *t, struct pl_approval *request);

/* The name of the member who has this key, or NULL, and the key's digest. */
PL_CHECKED pl_err tool_team_member(const char **out, const struct tool_team *team,
                                   struct pl_span spki, uint8_t out_sha256[static 32]);
/* Uses --identity, or else the folder's key, which is created if there is none. Writes its
 * SubjectPublicKeyInfo. */
int tool_member_key(struct tool *t, const struct tool_home *h, uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX],
                    size_t *out_n);

/* show.c. Prints the roster, or unless `whole` only its serial, and returns an exit code. */
int tool_team_print(const struct tool *t, const struct tool_team *team, bool whole);
/* "member" or "group" if the roster has that name, and otherwise NULL. */
const char *tool_team_kind(const struct tool_team *team, const char *name);
/* The item with this name in one of the roster's lists; empty if there is none. */
struct pl_span tool_team_find(const struct tool_team *team, const char *list, const char *name);
/* Adds a creator to the draft, as a member of the group `agents`. */
PL_CHECKED pl_err tool_team_draft_agent(struct pl_team *team, const char *name,
                                        struct pl_bytes key);
/* pl_team_share_policies() and pl_team_share_templates(), with a warning if they fail. */
void tool_team_share_policies(const struct tool *t, const struct tool_team *team,
                              const struct pl_approval *request);

/* Those of `pleiad team found`, which has most of them in common with `constellation add`. */
extern const struct tool_opt tool_found_opts[];

#define TOOL_SIGN_WITH_OPT                                                                         \
    {                                                                                              \
        .name = "sign-with", .arg = TOOL_FILE, .meta = "KEY", .repeats = true,                     \
        .help = "also sign the team's roster with this administrator's key"                        \
    }
#define TOOL_ROSTER_REASON_OPT                                                                     \
    {                                                                                              \
        .name = "reason", .arg = TOOL_TEXT, .meta = "TEXT",                                        \
        .help = "tell the other administrators why"                                                \
    }
#define TOOL_ROSTER_OUT_OPT                                                                        \
    {                                                                                              \
        .name = "out", .arg = TOOL_FILE, .meta = "FILE",                                           \
        .help = "where to write the request if others must sign (default: roster-SERIAL.json)"     \
    }
#define TOOL_MEMBER_KEY_OPT                                                                        \
    {                                                                                              \
        .name = "identity", .arg = TOOL_FILE, .meta = "KEY",                                       \
        .help = "your key: a file, ssh-agent:FILE.pub or a pkcs11: URI (default: a new file)"      \
    }

#endif
