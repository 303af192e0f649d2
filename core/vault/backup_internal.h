/* Shared by core/vault/backup*.c only. */
#ifndef PL_VAULT_BACKUP_INTERNAL_H
#define PL_VAULT_BACKUP_INTERNAL_H

#include "vault/backup.h"
#include "vault/register_state.h"

enum {
    ITEM_CELL = 1,
    ITEM_KEY = 2,
    ITEM_PINNED_CELL = 3,
    BATCH_BYTES = PL_BATCH_PAGES * PL_PAGE_PLAIN
};
_Static_assert(SEALED_MAX + PL_POLICY_BYTES + USES_BYTES + 4096 <= BATCH_BYTES,
               "a batch holds the largest key");
_Static_assert(2 * PL_LIMIT_RECORD_BYTES + 4096 <= BATCH_BYTES, "and a record with its pin");

/* ---- backup.c -------------------------------------------------------------------------------- */

struct resealing {
    struct pl_crypto *crypto;
    const struct pl_vault_keys *from, *to;
    struct pl_arena *secrets; /* PL_SHARE_MAX free */
};
/* Writes r->sealed_n bytes. */
PL_CHECKED pl_err pl_record_reseal(uint8_t *out, const struct resealing *how,
                                   const struct record *r);
/* The RETURNED entry for this key, without its material and quotas. It borrows from the record. */
struct change pl_change_returning(const struct record *r, struct pl_interval now);
/* Logs such an entry and its material. On success it takes `fresh` over. */
PL_CHECKED pl_err pl_vault_return(struct pl_vault *v, const struct pl_log *log, struct change *ch,
                                  struct record *fresh);

/* ---- backup_pages.c: each result lies in the arena ------------------------------------------- */

/* Only `record` is set. */
PL_CHECKED pl_err pl_backup_material_keys(const struct pl_vault_keys **out,
                                          const struct pl_env *env,
                                          const uint8_t key[static PL_PART_BYTES]);
/* It encrypts one page, so the IV is zero. */
PL_CHECKED pl_err pl_backup_page_key(const uint8_t **out, const struct pl_env *env,
                                     const uint8_t key[static PL_PART_BYTES],
                                     const struct pl_api_backup_header *header);

#endif
