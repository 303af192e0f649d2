/* Expected measurements of a Nitro enclave, in the forms that Caution's tools and nitro-cli write:
 *
 *     HEX PCR0                          lines of enclave.pcrs; also "PCR0: HEX" and "PCR0=HEX"
 *     {"pcr0":HEX,...}                  trusted_hashes.json
 *     {"Measurements":{"PCR0":HEX,...}} nitro-cli
 *     {"sets":[{"pcrs":{"0":HEX,...},"expires_at_unix_seconds":null}]}     a keymaker policy */
#ifndef PL_LOCKSMITH_PCRS_H
#define PL_LOCKSMITH_PCRS_H

#include "integrations/locksmith/util.h"

enum { PL_LS_PCRS = 24, PL_LS_PCR_BYTES = 48, PL_LS_PCR_SETS_MAX = 64 };

struct pl_ls_pcr_set {
    uint32_t listed; /* bit i: pcr[i] is expected */
    uint8_t pcr[PL_LS_PCRS][PL_LS_PCR_BYTES];
    int64_t expires_s; /* evidence must be older than this; INT64_MAX: no limit */
};
struct pl_ls_pcr_policy {
    size_t n;
    struct pl_ls_pcr_set set[PL_LS_PCR_SETS_MAX];
};

/* Every set must list PCR0, PCR1 and PCR2, and none of those may be all zeros, which is what an
 * enclave in debug mode reports. PCR_FILE otherwise. */
PL_CHECKED pl_err pl_ls_pcrs_parse(struct pl_ls_pcr_policy *out, struct pl_span text);

#endif
