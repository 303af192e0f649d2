/* The inventory of a backup that is being taken. Its records and copies are those that the vaults
 * describe with each batch, and they are judged as the vaults' own are. It contacts no vault. */
#ifndef PL_CLIENT_INVENTORY_SAVED_H
#define PL_CLIENT_INVENTORY_SAVED_H

#include "client/inventory/health.h"
#include "private/backup.h"

struct pl_value;
struct pl_saved;
/* Vaults are numbered as in `roster`. RECORD_ROSTER unless that is the newest of `hsm`. Free *out
 * in any case. */
PL_CHECKED pl_err pl_saved_new(struct pl_saved **out, struct pl_hsm *hsm,
                               const struct pl_roster *roster);
void pl_saved_free(struct pl_saved *s); /* NULL is allowed */
/* Adds the `contents` and `left_out` of a backup_batch. VAULT_ANSWER. */
PL_CHECKED pl_err pl_saved_add(struct pl_saved *s, size_t vault, struct pl_span contents,
                               struct pl_span left_out);
/* Then adds its `deleted`. */
PL_CHECKED pl_err pl_saved_add_deleted(struct pl_saved *s, size_t vault, struct pl_span deleted);

/* Something that the backup can restore. */
struct pl_saved_material {
    const char *name; /* "" for a copy that no record names */
    /* A key's handle or split, or a digest of such a copy or of a KV secret's path and time of
     * creation. */
    uint8_t subject[16];
    uint8_t values[16];      /* a digest of a KV secret's values, PL_SAVED_DELETED, or zeros */
    uint32_t oldest, newest; /* the usable versions; 0: there are none, or they are not known */
};

#define PL_SAVED_DELETED "deleted copies"

static inline bool pl_saved_is_key(const struct pl_saved_material *m)
{
    static const uint8_t deleted[sizeof(m->values)] = PL_SAVED_DELETED;
    return pl_span_zero(PL_ARR(m->values)) || pl_span_eq(PL_ARR(m->values), PL_ARR(deleted));
}

static inline bool pl_saved_is_deleted(const struct pl_saved_material *m)
{
    return pl_saved_is_key(m) && !pl_span_zero(PL_ARR(m->values));
}

PL_CHECKED pl_err pl_saved_secret_subject(uint8_t out[static 16], struct pl_crypto *c,
                                          const char *path, uint64_t created_us);

struct pl_saved_order {
    uint64_t vaults;      /* that the backup has */
    bool awaits_reshares; /* a ceremony that has not advanced still counts as running */
    void (*each)(void *arg, const struct pl_backup_item *item); /* in the order of their names */
    void (*material)(void *arg, const struct pl_saved_material *material);
    void (*guarded)(void *arg, const struct pl_value *record); /* of a KV secret or of a part */
    void *arg;
};
/* Each vault must have added all its changes since the last judgement. A gap that is still the same
 * is then one that the vaults have too. */
PL_CHECKED pl_err pl_saved_judge(struct pl_saved *s, const struct pl_saved_order *order);

#endif
