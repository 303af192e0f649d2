/* The boot log of a TD: a TCG event log whose indices 1 to 4 are RTMR0 to RTMR3 (UEFI 2.10, 38.4).
 */
#include "attest/runtime.h"
#include "attest/tpm/eventlog.h"

#include <string.h>

enum { RTMRS = 4, FIRST_INDEX = 1 };

pl_err pl_ccel_replay(struct pl_crypto *c, struct pl_ccel *out, struct pl_span log,
                      struct pl_span evidence)
{
    struct pl_claims stated;
    struct pl_replay replay;
    PL_TRY(pl_evidence_stated(c, &stated, evidence));
    PL_TRY(pl_eventlog_replay(c, &replay, log, PL_TPM_SHA384));
    PL_REQUIRE(replay.extended >> (FIRST_INDEX + RTMRS) == 0, CCEL_REPLAY);
    const bool extends_last = replay.extended >> (FIRST_INDEX + RTMRS - 1) != 0;
    *out = (struct pl_ccel){.events = replay.events, .registers = extends_last ? RTMRS : RTMRS - 1};
    for (unsigned i = 0; i < out->registers; i++) {
        memcpy(out->rtmr[i], replay.value[FIRST_INDEX + i], sizeof(out->rtmr[i]));
        PL_REQUIRE(pl_span_eq(PL_ARR(out->rtmr[i]),
                              pl_claim_get(&stated, (enum pl_claim)(PL_CLAIM_RTMR0 + i))),
                   CCEL_REPLAY);
    }
    return PL_OK;
}
