/* The protocol between clients and vaults, which both sides name in the header Pleiad-Features. */
#ifndef PL_API_PROTOCOL_H
#define PL_API_PROTOCOL_H

#include "base/base.h"

/* Release 0.6.0 leaves fields out of its messages unless it receives every one of these words. */
#define PL_PROTOCOL_WORDS \
    "causes, health, shown, frozen-terms, dealer-policy, key-changes, holds, secret-log, " \
    "known-value, supplements, early-cards, threshold-p256, chained-receipts, customers, " \
    "deleted-copies, replaced-fault, numbered-holds, salt-length, dropped-epochs, " \
    "line-minimums, team-log, record-batches"
/* The header's value. Each later protocol appends its number. */
#define PL_PROTOCOL PL_PROTOCOL_WORDS ", 2"

/* Whether a header's value names a protocol that this program speaks, or a later one. */
static inline bool pl_protocol_is_current(struct pl_span header)
{
    const struct pl_span own = PL_LIT(PL_PROTOCOL_WORDS);
    return header.n >= own.n && pl_span_eq(pl_span(header.p, own.n), own);
}

#endif
