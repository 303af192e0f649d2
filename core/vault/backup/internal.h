/* Shared by core/vault/backup*.c only. */
#ifndef PL_VAULT_BACKUP_INTERNAL_H
#define PL_VAULT_BACKUP_INTERNAL_H

#include "vault/backup/backup.h"
#include "vault/data_owner.h"
#include "vault/records/register_state.h"

enum {
    ITEM_CELL = 1,
    ITEM_KEY = 2,
    ITEM_PINNED_CELL = 3,
    ITEM_DELETED_KEY = 4,
    BATCH_BYTES = PL_BATCH_PAGES * PL_PAGE_PLAIN,
    CONTENTS_BYTES = 2 * BATCH_BYTES,
};
static_assert(SEALED_MAX + PL_POLICY_BYTES + USES_BYTES + 4096 <= BATCH_BYTES,
              "a batch holds the largest key");
static_assert(2 * PL_LIMIT_RECORD_BYTES + 4096 <= BATCH_BYTES, "and a record with its pin");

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

/* ---- changes.c: under the mutex -------------------------------------------------------------- */

/* The hold that the request continues, or else a new one. */
PL_CHECKED pl_err pl_held_find_changes(struct pl_held_changes **out,
                                       const struct pl_backup_call *call, const struct pl_vault *v);
void pl_held_release(struct pl_held_changes *held);

static inline size_t pl_held_count(const struct pl_wr *table) { return table->n / sizeof(void *); }

static inline struct cell **pl_held_cells(const struct pl_held_changes *held)
{
    return (struct cell **)(void *)held->cells.p;
}

static inline struct record **pl_held_keys(const struct pl_held_changes *held)
{
    return (struct record **)(void *)held->keys.p;
}

/* ---- confirm.c: under the mutex -------------------------------------------------------------- */

/* Whether a confirmation would unfreeze this copy. */
bool pl_record_awaits_roster(const struct pl_vault *v, const struct record *r);
/* Logs and applies a change of state that is part of a restore, and has no caller. */
PL_CHECKED pl_err pl_restored_change(struct pl_vault *v, const struct pl_log *log,
                                     struct pl_interval now, const uint8_t *handle, enum pl_op op);

static inline bool pl_restore_is_unconfirmed(const struct pl_vault *v)
{
    return v->backup.online && !v->backup.confirmed;
}

/* A data owner's key is deleted by a grant, which a vault cannot write. */
static inline bool pl_record_is_teams_deleted(const struct record *r)
{
    return r->state == PL_STATE_DELETED && !pl_record_grant(r) && pl_record_is_authoritys(r);
}

/* ---- contents.c ------------------------------------------------------------------------------ */

/* A backup_contents that is being built. Zero it. It borrows the values of its cells. */
struct contents {
    struct pl_api_record_slot record[PL_LIST_PAGE];
    struct pl_api_record_pin pin[PL_LIST_PAGE];
    struct pl_api_backup_copy copy[PL_LIST_PAGE];
    size_t records, copies;
};
PL_CHECKED pl_err pl_contents_add_cell(struct contents *c, const struct cell *cell);
/* The same with its pin, as if the pinned copy were live. */
PL_CHECKED pl_err pl_contents_add_pinned_cell(struct contents *c, const struct cell *cell);
PL_CHECKED pl_err pl_contents_add_key(struct contents *c, const struct pl_env *env,
                                      const uint8_t team[static 32], const struct record *r,
                                      bool active);
PL_CHECKED pl_err pl_contents_write(struct pl_wr *out, const struct contents *c);

/* ---- restore.c ------------------------------------------------------------------------------- */

/* An item between pl_restore_prepare() and pl_restore_commit(). Nothing else refers to `fresh` or
 * its policy yet, so it can be freed without the mutex. */
struct returning {
    uint8_t kind;
    struct cell cell;
    struct change change;
    struct record *fresh;
};

/* pl_restore_share(), even if a backup is open. */
PL_CHECKED pl_err pl_restore_add_share(struct pl_restoring *r, const struct pl_env *env,
                                       struct pl_parts *parts,
                                       const struct pl_api_unlock_part *sent);
/* The next four need the mutex. */
PL_CHECKED pl_err pl_restore_log_progress(struct pl_vault *v, const struct pl_log *log,
                                          struct pl_interval now, const struct pl_backup *b);
/* Removes a copy, so that another with its handle can return. */
PL_CHECKED pl_err pl_restore_drop(struct pl_vault *v, const struct pl_log *log,
                                  struct pl_interval now, const uint8_t *handle);
/* Logs the item's key, unless the vault has its handle or does not admit its policy. */
PL_CHECKED pl_err pl_restore_take_key(struct returning *item, struct pl_vault *v,
                                      const struct pl_log *log);
/* The checks of a share that whole and listed restores have in common. */
PL_CHECKED pl_err pl_restore_admits(const struct pl_vault *v, const struct pl_parts *parts,
                                    bool may_be_own);

/* Reads the rest of an item of this kind into a zeroed cell. BACKUP_DAMAGED. */
PL_CHECKED pl_err pl_backup_read_cell(struct cell *cell, uint8_t kind, struct pl_rd *in);

/* ---- pages.c --------------------------------------------------------------------------------- */

PL_CHECKED pl_err pl_backup_key(uint8_t out[static PL_PART_BYTES], struct pl_crypto *c,
                                const uint8_t *log_secret,
                                const struct pl_api_backup_header *header);

/* The results of the next two lie in the arena. Here only `record` is set. */
PL_CHECKED pl_err pl_backup_material_keys(const struct pl_vault_keys **out,
                                          const struct pl_env *env,
                                          const uint8_t key[static PL_PART_BYTES]);
/* It encrypts one page, so the IV is zero. */
PL_CHECKED pl_err pl_backup_page_key(const uint8_t **out, const struct pl_env *env,
                                     const uint8_t key[static PL_PART_BYTES],
                                     const struct pl_api_backup_header *header);

#endif
