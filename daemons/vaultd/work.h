/* What a request costs its address, in the work units of pl_conn_budget(). */
#ifndef PL_DAEMONS_VAULTD_WORK_H
#define PL_DAEMONS_VAULTD_WORK_H

#include "vaultd.h"

/* The cost of a refusal, for a body of n bytes and for a whole call. */
unsigned work_of(size_t n);
unsigned work_sent(const struct pl_call *call);
/* How one pass over a request has ended. */
struct pass {
    bool shown, refused;
    bool later; /* it is decided again after a wait, or another thread answers it */
};
/* Charges for the worker's turn. */
void pay_for_pass(struct pl_conn *c, const struct worker *w, const struct pl_call *call,
                  struct pass pass);

#endif
