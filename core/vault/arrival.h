/* What the target of a parcel keeps for its confirmation; see vault/confirm.h. */
#ifndef PL_VAULT_ARRIVAL_H
#define PL_VAULT_ARRIVAL_H

#include "vault/confirm.h"

/* Of one create request. */
struct arrival {
    bool needed; /* the team's consent rests on the source's voucher */
    uint8_t source[32];
    struct pl_confirm_question question;
    struct pl_confirmation result;
};

/* The last unknown handles that members have asked for, as a ring. It is not stored, since no
 * confirmation outlives the process either. */
enum { SEARCHES_KEPT = 1024 };
struct searches {
    uint64_t n;
    uint8_t handle[SEARCHES_KEPT][PL_HANDLE_BYTES];
};

/* Under the mutex, when a turn has looked its handle up. */
void pl_note_search(struct pl_vault *v, const struct pl_turn *t);
/* The request relies on a voucher of this source. */
void pl_arrival_vouched(struct pl_turn *t, const uint8_t source[static 32]);
/* Under the mutex. PARCEL with the cause, or TIME_UNKNOWN if the source must be asked. */
PL_CHECKED pl_err pl_check_arrival(const struct pl_vault *v, struct pl_turn *t);

#endif
