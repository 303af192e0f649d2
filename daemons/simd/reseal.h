/* Moves a vault's directory from one build of the vault program to another on the same simulated
 * machine. Real hardware cannot do this. The simulated machine can, because its device secret gives
 * the sealing key of any measurement. `pleiad dev up` uses it; no vault program contains it. */
#ifndef PL_SIMD_RESEAL_H
#define PL_SIMD_RESEAL_H

#include "daemons/simd/machine.h"

struct pl_simd_reseal {
    const char *vault_dir;
    const char *builds_file; /* measurements that may have sealed it: 64 hex digits on each line */
    uint8_t to[32];          /* the measurement that is to open it */
};

/* Seals root.sealed for `to`, and returns in out_from the measurement that had sealed it. The file
 * is replaced atomically and nothing else is written, so after an interruption one of the two
 * builds opens the directory. A directory that `to` opens already is left as it is.
 * ROOT_SEAL: no listed build sealed it on this machine. STORE_BUSY: its vault is running.
 * STORE_ROOT_MISSING: it is no vault's directory. ENCODING: a line is not a measurement. */
PL_CHECKED pl_err pl_simd_reseal(uint8_t out_from[static 32],
                                 const struct pl_machine_config *machine,
                                 const struct pl_simd_reseal *order);

#endif
