/* The agent's limits that docs/LIMITS.md lists. */
#ifndef PL_AGENT_CAPACITY_H
#define PL_AGENT_CAPACITY_H

enum {
    AGENT_CLIENTS_MAX = 2048,     /* local ones */
    AGENT_USER_CLIENTS_MAX = 512, /* of those, how many may be of one user */
    AGENT_TCP_CLIENTS_MAX = 4096,
    AGENT_OPEN_KEYS_MAX = 16384,
    AGENT_USER_WAITING_MAX = 128, /* requests of one user that wait for approvals */
    AGENT_ENGINES_MAX = 8,
};

#endif
