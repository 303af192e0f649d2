/* One request to each vault of a roster. It is defined in documents.c. */
#ifndef PL_CLIENT_VAULT_LIST_ROSTER_ROUND_H
#define PL_CLIENT_VAULT_LIST_ROSTER_ROUND_H

#include "client/hsm/round.h"
#include "client/vault_list/documents.h"

/* The vaults are in the roster's order. */
struct pl_roster_round {
    struct pl_replica vault[PL_VAULTS_MAX];
    struct pl_round round;
};
/* Prepares a GET of `route`. The caller may change out->round, and frees *out in any case. */
PL_CHECKED pl_err pl_roster_round_new(struct pl_roster_round **out, struct pl_document_sources from,
                                      const char *route);
PL_CHECKED pl_err pl_roster_round_run(struct pl_roster_round *r, struct pl_document_sources from);
void pl_roster_round_free(struct pl_roster_round **r);

#endif
