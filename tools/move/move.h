/* `pleiad move` is a client of two servers that speak Vault's API: Vault, and a running agent. It
 * has no identity and no state of its own. Each run finds its work by comparing the two, and a key
 * or value passes only through its memory and the agent's socket. Errors set agent_detail(). */
#ifndef PL_TOOLS_MOVE_MOVE_H
#define PL_TOOLS_MOVE_MOVE_H

#include "tools/move/answer.h"
#include "tools/tool.h"

enum { MOVE_PATH_SIZE = PL_KV_PATH_MAX + 1 };

enum move_outcome {
    MOVE_SAME,
    MOVE_MOVED,
    MOVE_PLANNED,
    MOVE_DIFFERS,
    MOVE_LEFT,
    MOVE_NOTE,
    MOVE_OUTCOMES
};

struct move;

struct move_server {
    struct move *move;
    const char *name; /* in messages */
    struct pl_http *http;
    char base[512];
    struct pl_wr token_header, namespace_header;
    unsigned failures; /* of its latest requests, by outages */
};

struct move {
    struct tool *t;
    bool dry_run;
    struct move_server vault, agent;
    int socket_dir;   /* a descriptor, or -1 */
    bool stopped;     /* a server does not answer; agent_detail() says which */
    json_t *prefixes; /* the agent's prefix of key names, for each of its Transit mounts */
    json_t *renamed;  /* the agent's path, for each of Vault's mounts that --rename names */
    json_t *missing;  /* the keys to move, as [mount, name, whether Vault's settings must change] */
    json_t *deleted;  /* the secrets that wait for --undelete, as [mount, name] */
    json_t *items;    /* the outcomes that are printed at the end */
    size_t announced; /* of these items, by move_announce() */
    bool limited;     /* a note says what a key does only in Vault */
    size_t count[MOVE_OUTCOMES];
};

/* ---- server.c -------------------------------------------------------------------------------- */

PL_CHECKED pl_err move_connect(struct move *m);
void move_disconnect(struct move *m);

/* The agent's path for one of Vault's mounts. */
const char *move_target(const struct move *m, const char *mount);

/* /v1/MOUNT ROUTE NAME SUFFIX. The mount is Vault's, also in a request to the agent, and ends in a
 * slash. Only the suffix is sent as it is. */
struct move_address {
    const char *mount, *route, *name, *suffix;
};
/* Sends a POST with `body`, or a GET if that is empty, and parses the response. *out is replaced,
 * and must be freed in any case. A request is repeated after an outage, so it must be idempotent.
 */
PL_CHECKED pl_err move_call(struct move_answer *out, struct move_server *s, struct move_address a,
                            struct pl_span body);
PL_CHECKED pl_err move_get(struct move_answer *out, struct move_server *s, struct move_address a);
/* Sets *out to a new array with the names of all pages of a listing. `a` has no suffix. NO_ROUTE if
 * the server has no such route. */
PL_CHECKED pl_err move_list(json_t **out, struct move_server *s, struct move_address a);
/* Whether the agent has just given this answer for that reason. */
enum move_refusal { MOVE_HAS_VALUE, MOVE_KEY_EXISTS, MOVE_RESTORE_UNFINISHED, MOVE_NEW_PATH };
bool move_agent_refuses(const struct move_answer *a, enum move_refusal why);
/* Releases `body`. */
PL_CHECKED pl_err move_post(struct move_answer *out, struct move_server *s, struct move_address a,
                            json_t *body);

/* ---- report.c -------------------------------------------------------------------------------- */

/* `reason` may be NULL. Nothing is reported once the move has stopped. */
void move_report(struct move *m, enum move_outcome outcome, struct move_address a,
                 const char *reason);
/* Reports the address as left behind unless `e` is a success. */
void move_report_error(struct move *m, struct move_address a, pl_err e);
/* Shows on standard error what needs attention so far. Call it before changing Vault. */
void move_announce(struct move *m);
/* Prints what needs attention and the totals, and returns the exit code. */
int move_report_end(struct move *m);

/* ---- keys.c and secrets.c -------------------------------------------------------------------- */

/* Compares the keys of a Transit mount, and appends those that the agent lacks to m->missing. */
void move_find_keys(struct move *m, const char *mount);
/* Asks for consent if Vault's settings must change, and moves them. */
void move_keys(struct move *m);
void move_secrets(struct move *m, const char *mount, bool versioned);

/* ---- limits.c -------------------------------------------------------------------------------- */

/* Reports what clients can do with such a key in Vault, and not at the agent. What concerns all
 * keys of a kind is reported once for a mount, whose *reported starts as 0. */
void move_report_limits(struct move *m, struct move_address key, const char *type,
                        unsigned *reported);

/* ---- history.c ------------------------------------------------------------------------------- */

/* Moves and compares one secret of version 2. It reports the outcome, unless it fails or adds the
 * secret to m->deleted. */
PL_CHECKED pl_err move_history(struct move *m, const char *mount, const char *name);
/* Finishes the secrets of m->deleted, which changes Vault. */
void move_deleted_versions(struct move *m);

#endif
