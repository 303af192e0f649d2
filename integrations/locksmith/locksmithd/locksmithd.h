/* pleiad-locksmithd runs in one thread: server.c moves frames, session.c answers holders, and
 * keys.c answers local programs. */
#ifndef PL_LOCKSMITHD_H
#define PL_LOCKSMITHD_H

#include "daemons/common/daemon.h"
#include "integrations/locksmith/collector.h"
#include "integrations/locksmith/socket.h"

#include <sys/types.h>

enum { GRANTS_MAX = 64 };

/* Allows one user a path and everything below it. */
struct grant {
    struct pl_ls_path path;
    uid_t uid;
    struct pl_ls_node node; /* set at the unlock */
};

/* Kept in locked memory. */
struct locksmith {
    struct pl_ls_bundle *bundle;
    struct pl_tee_device *tee;
    bool unlocked;
    size_t remaining; /* 0 while locked: the threshold is not known yet */
    struct pl_ls_collector unlock, rotation;
    size_t grants;
    struct grant grant[GRANTS_MAX];
};

/* session.c. Each function fills a zeroed reply, or returns the reason for a rejection. */

/* Answers step 1, and stores the connection's X25519 secret. */
PL_CHECKED pl_err session_hello(struct pl_ls_reply *reply, struct locksmith *l,
                                uint8_t secret[static 32], struct pl_span message);
/* Answers step 3, and logs the outcome. */
PL_CHECKED pl_err session_shard(struct pl_ls_reply *reply, struct locksmith *l,
                                const uint8_t secret[static 32], struct pl_span message,
                                const char *peer);
/* Wipes the shards of rotations that were not completed within a day. */
void session_expire(struct locksmith *l);

/* keys.c */

/* Adds grants from "PATH[=UID],...". Without a UID, a path is for this process's user. */
PL_CHECKED pl_err keys_allow(struct locksmith *l, const char *list);
/* Derives the node of every grant. */
PL_CHECKED pl_err keys_derive(struct locksmith *l, const uint8_t root[static PL_LS_ROOT_BYTES]);
/* Leaves reply->kind 0 if the request is allowed and waits for the unlock. */
PL_CHECKED pl_err keys_answer(struct pl_ls_reply *reply, const struct locksmith *l, uid_t uid,
                              const struct pl_ls_key_request *request);

/* server.c */

struct listeners {
    int shards, keys, signals;
    int more_shards; /* -1: none */
};
/* Serves until SIGTERM or SIGINT. */
PL_CHECKED pl_err server_run(struct locksmith *l, const struct listeners *fds);

#endif
