/* Invitations, the replies to them, and founding a team from those. Functions that return int give
 * -1 to go on, or else the exit code of an error that they have reported. */
#ifndef PL_TOOLS_TEAM_FOUNDING_H
#define PL_TOOLS_TEAM_FOUNDING_H

#include "private/founding.h"
#include "tools/custodian/custodian.h"

/* ---- invite.c -------------------------------------------------------------------------------- */

struct tool_hosts {
    char endpoint[PL_HOSTS_MAX][128];
    const char *list[PL_HOSTS_MAX]; /* points into `endpoint` */
    size_t n;
};
int tool_hosts_given(struct tool_hosts *out, struct tool *t); /* those of --hosts, if any */
int tool_hosts_of_folder(struct tool_hosts *out, struct tool *t, const struct tool_home *h);
/* Has the folder look for the first vaults at these hosts, unless there are none. */
int tool_hosts_keep(struct tool *t, const struct tool_home *h, const struct tool_hosts *hosts);
/* Writes the invitation of `team init`, in place of an earlier one to the same team. */
int tool_invitation_write(struct tool *t, const struct tool_team *team, const char *path);
/* Writes a line to a file. With `replaces` the file may exist. */
int tool_team_write(struct tool *t, const char *path, const char *text, bool replaces);

/* ---- replies.c ------------------------------------------------------------------------------- */

enum { TOOL_REPLIES_MAX = 64, TOOL_REPLY_FILE_MAX = 4 * PL_REPLY_BYTES };

struct tool_replies {
    struct pl_reply *reply[TOOL_REPLIES_MAX];
    const char *path[TOOL_REPLIES_MAX];
    size_t n, custodians, agents;
    struct tool_pgp *pgp; /* NULL without a custodian */
};
void tool_replies_free(struct tool_replies *all);
/* Reads the files that the arguments name. It may use tool_pgp_open(), so call it before any other
 * effect. Free a zeroed *out in any case. */
int tool_replies_read(struct tool_replies *out, struct tool *t);
/* Refuses replies that do not fit the team, and shows the others. */
int tool_replies_check(struct tool *t, const struct tool_replies *all,
                       const struct tool_team *team);
/* Adds the members, the custodians and the agents' policies to the draft. With `auditors`, the
 * draft has the group of that name. */
int tool_replies_draft(struct tool *t, const struct tool_replies *all, struct tool_team *team,
                       bool auditors);
/* The public half of a maintainer's second key, which is generated unless its file exists. */
PL_CHECKED pl_err tool_auditor_key(struct pl_bytes *out,
                                   uint8_t spki[static PL_PUBLIC_KEY_SPKI_MAX], const char *path);
/* pl_public_key_read() for another person's key. It warns of a private key in PEM. */
PL_CHECKED pl_err tool_colleague_key(const struct tool *t,
                                     uint8_t spki[static PL_PUBLIC_KEY_SPKI_MAX], size_t *out_n,
                                     const char *name);
/* Says so if the member has this key already, as when an old file is mistaken for a new one. */
void tool_note_unchanged_key(const struct tool *t, const struct tool_team *team, const char *name,
                             struct pl_span spki);
/* Prints what the sender and the signer compare, as one line. */
void tool_reply_print(FILE *f, const struct pl_reply *reply);

/* ---- agents.c -------------------------------------------------------------------------------- */

#define TOOL_AGENTS_GROUP_OPT                                                                      \
    {                                                                                              \
        .name = "group", .arg = TOOL_TEXT, .meta = "GROUP",                                        \
        .help = "let the agents share their keys and secrets with all agents of this group"        \
    }

/* The agents that one command adds to its draft. The caller sets the first three members. */
struct tool_agents {
    struct tool *t;
    struct tool_team *team;
    bool auditors;     /* the draft has the group of that name */
    const char *group; /* whose keys they share; NULL: each has its own */
    bool has_any;
};
/* Sets a->group to the --group that is new or has agents' keys. Other groups share nothing. */
int tool_agents_choose_group(struct tool_agents *a);
/* Adds an agent with its policies. One that the team has already keeps its keys and secrets. */
int tool_agents_add(struct tool_agents *a, const char *name, struct pl_bytes key);
/* Adds the policies of a->group, unless the team has approved them. */
int tool_agents_finish(const struct tool_agents *a);

#endif
