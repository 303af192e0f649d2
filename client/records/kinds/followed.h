/* A typed key whose descriptor is outside the team's folders follows its tracked record, in which
 * repairs name its present vaults. */
#ifndef PL_CLIENT_RECORDS_KINDS_FOLLOWED_H
#define PL_CLIENT_RECORDS_KINDS_FOLLOWED_H

#include "client/records/kinds/tracked.h"

/* Appends the descriptor in the record of the key that `own` describes. The caller must verify it
 * against the anchor. It blocks. NAME_UNKNOWN if no such record is to be followed, and
 * RECORD_OTHER_KEY if the record describes another key than `own`. */
PL_CHECKED pl_err pl_followed_fetch(struct pl_wr *out, struct pl_hsm *hsm, struct pl_span own);

#endif
