/* The daemon's state around the vault of team_world.h. It has no threads, files or sockets. */
#ifndef PL_TESTS_DAEMON_WORLD_H
#define PL_TESTS_DAEMON_WORLD_H

#include "daemons/vaultd/routes.h"

#include "team_world.h"

extern struct vaultd vd;
extern struct worker worker;
extern struct client client; /* of every connection */
extern struct disk {
    enum pl_store_state state;
    uint64_t durable, resumed;
} disk;
extern uint64_t worker_ms;
extern unsigned work_charged; /* by all calls of pl_conn_budget() */

/* Starts a base case. The witnesses answer, and the whole log is durable and cosigned. */
void start_daemon(void);
void settle_log(void);

#endif
