/* Vaults that send no Pleiad-Features header: those of release 0.3.0 and earlier. Their refusals
 * have to be interpreted, and only older.c does that. It must stay, since sealed vaults are never
 * updated. Whatever is added to the protocol now is a row of api/feature.def instead. */
#ifndef PL_CLIENT_HSM_COMPAT_OLDER_H
#define PL_CLIENT_HSM_COMPAT_OLDER_H

#include "platform/failure.h"

/* Finds the cause, the culprit, whether approvals would help and whether the route is too new, in a
 * problem document from a vault without the feature `causes`. The other members of *out stay. */
void pl_older_diagnose(struct pl_diagnosis *out, const struct pl_api_problem *p);

/* What an older vault may not know. */
enum pl_novelty {
    PL_NEW_MEMBER = 1, /* of a request's body */
    PL_NEW_LENGTH,     /* of such a member */
    PL_NEW_QUERY,
    PL_NEW_ROUTE,
    PL_NEW_CALLER, /* an application that asks for records; newer vaults have other errors for it */
};
/* Whether `e`, the outcome of a request with such a novelty, says that the vault is too old. */
bool pl_older_lacks(pl_err e, enum pl_novelty novelty);

#endif
