/* Nothing certifies the signers of the statements in a team's descriptor, so any member can invent
 * one that verifies. Only its vaults can tell. */
#ifndef PL_CLIENT_KEYS_REFUTED_H
#define PL_CLIENT_KEYS_REFUTED_H

#include "client/internal.h"

/* Asks the descriptor's vaults. *out is true if one of them has not signed its statement, or has
 * the copy under another name. A silent vault refutes nothing. Blocks. NO_MEMORY. */
PL_CHECKED pl_err pl_descriptor_is_refuted(bool *out, struct pl_app *app,
                                           const struct pl_recover_order *order);

#endif
