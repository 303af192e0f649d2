/* The team's instance id in a backup. It decrypts the records, so it is sealed to each custodian:
 *
 *     {"sealed": [unlock_part, ...], "typ": "pleiad-backup-instance-1"}
 */
#ifndef PL_CLIENT_BACKUP_INSTANCE_H
#define PL_CLIENT_BACKUP_INSTANCE_H

#include "client/custodians/custodian.h"

#define PL_INSTANCE_FILE "/instance.json"
enum { PL_INSTANCE_FILE_BYTES = 64 * 1024 };

/* Appends that file for the roster's custodians. */
PL_CHECKED pl_err pl_instance_seal(struct pl_wr *out, struct pl_crypto *c,
                                   const struct pl_roster *roster,
                                   const uint8_t instance[static 32]);
/* UNLOCK_HOLDER if the file has nothing for this custodian; BACKUP_DAMAGED, and OpenPGP's errors.
 */
PL_CHECKED pl_err pl_instance_open(uint8_t out[static 32], struct pl_custodian *custodian,
                                   struct pl_span file);

#endif
