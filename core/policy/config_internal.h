/* Readers of a configuration's members: between config.c and config_vaults.c. */
#ifndef PL_POLICY_CONFIG_INTERNAL_H
#define PL_POLICY_CONFIG_INTERNAL_H

#include "policy/config.h"

/* What compiling needs besides the result. */
struct loading {
    struct pl_crypto *c;
    struct pl_config *cfg;
    unsigned seen;
};

void pl_config_refuse(struct pl_json *j, pl_err e); /* PL_OK: nothing */
void pl_config_read_witnesses(struct pl_json *j, struct loading *l);
void pl_config_read_retired(struct pl_json *j, struct loading *l);
void pl_config_read_draining(struct pl_json *j, struct loading *l);
void pl_config_read_backups(struct pl_json *j, struct loading *l);
void pl_config_read_survivors(struct pl_json *j, struct loading *l);

#endif
