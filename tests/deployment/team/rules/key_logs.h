/* Doubles for the calls that ask the vaults about one key. A test puts the answers into the key's
 * handle beforehand, and each log has at most one entry about the key. */
#ifndef PL_TESTS_DEPLOYMENT_TEAM_RULES_KEY_LOGS_H
#define PL_TESTS_DEPLOYMENT_TEAM_RULES_KEY_LOGS_H

#include "client/admin/admin.h"

enum { KEY_VAULTS = 4, LOG_MARK = 300 /* the size of each log when the request is made */ };

struct key_logs {
    struct pl_admin *key;
    struct pl_audit_entry entry;
    bool has_entry[KEY_VAULTS];
    uint64_t size, position[KEY_VAULTS];
};
extern struct key_logs key_logs;

#endif
