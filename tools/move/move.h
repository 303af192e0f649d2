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
    json_t *items;    /* the outcomes that are printed at the end */
    size_t count[MOVE_OUTCOMES];
};

/* ---- server.c -------------------------------------------------------------------------------- */

PL_CHECKED pl_err move_connect(struct move *m);
void move_disconnect(struct move *m);

/* /v1/MOUNT ROUTE NAME SUFFIX. A mount ends in a slash, and only the suffix is sent as it is. */
struct move_address {
    const char *mount, *route, *name, *suffix;
};
/* Sends a POST with `body`, or a GET if that is empty, and parses the response. *out is replaced,
 * and must be freed in any case. A request is repeated after an outage, so it must be idempotent.
 */
PL_CHECKED pl_err move_call(struct move_answer *out, struct move_server *s, struct move_address a,
                            struct pl_span body);
PL_CHECKED pl_err move_get(struct move_answer *out, struct move_server *s, struct move_address a);
/* Whether the agent has just given this answer for that reason. */
enum move_refusal { MOVE_HAS_VALUE, MOVE_KEY_EXISTS, MOVE_RESTORE_UNFINISHED };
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
/* Prints what needs attention and the totals, and returns the exit code. */
int move_report_end(struct move *m);

/* ---- keys.c and secrets.c -------------------------------------------------------------------- */

/* Compares the keys of a Transit mount, and appends those that the agent lacks to `missing`. */
void move_find_keys(json_t *missing, struct move *m, const char *mount);
/* Asks for consent if Vault's settings must change, and moves them. */
void move_keys(struct move *m, const json_t *missing);
void move_secrets(struct move *m, const char *mount, bool versioned);

/* ---- history.c ------------------------------------------------------------------------------- */

/* Moves and compares one secret of version 2. It reports the outcome, unless it fails. */
PL_CHECKED pl_err move_history(struct move *m, const char *mount, const char *name);

#endif
