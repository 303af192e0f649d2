/* Shares in the vaults of world.h, to which records can be pinned. */
#ifndef PL_TESTS_RECORDS_COPIES_H
#define PL_TESTS_RECORDS_COPIES_H

#include "vault/vault.h"

/* Logs an active share, whose handle is this byte and zeros. */
pl_err copy_create(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                   uint8_t handle, struct pl_span policy);

#endif
