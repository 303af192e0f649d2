/* What a server can tell about a key and its team without asking a vault. */
#ifndef PL_PRIVATE_ORIGIN_H
#define PL_PRIVATE_ORIGIN_H

#include "private/key.h"

/* Verifies the vaults' statements in the key's descriptor. It is false also if the descriptor no
 * longer lists the vault that generated the key. */
bool pl_hsm_key_was_generated(const struct pl_hsm_key *key);
bool pl_hsm_key_is_exportable(const struct pl_hsm_key *key);
/* A number, never 0, that changes with the key's descriptor and wanted state in the folder, and
 * with the team's roster. While it stays, the folder knows of no change in who may use the key. */
uint64_t pl_hsm_key_stamp(const struct pl_hsm *hsm, const char *name);

#endif
