/* Nothing certifies the signers of the statements in a team's descriptor, so any member can invent
 * one that verifies. Only its vaults can tell. */
#ifndef PL_CLIENT_RECORDS_REGISTER_REFUTED_H
#define PL_CLIENT_RECORDS_REGISTER_REFUTED_H

#include "client/internal.h"

/* Sets of a descriptor's entries. Anybody can add a false entry to a genuine descriptor. */
struct pl_entry_verdicts {
    uint64_t
        refuted; /* the vault has not signed the statement, or has the copy under another name */
    uint64_t confirmed; /* it was reached, and has not refuted the entry */
    uint64_t described; /* it has shown the name, as it does only to callers who may describe */
};
/* Whether this error in a vault's row of a status, which may be NULL, refutes its entry. */
bool pl_refutes_entry(pl_err why);
/* Asks the descriptor's vaults. A silent vault refutes nothing. Blocks. NO_MEMORY. */
PL_CHECKED pl_err pl_descriptor_judge_entries(struct pl_entry_verdicts *out, struct pl_app *app,
                                              const struct pl_recover_order *order);

#endif
