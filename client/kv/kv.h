/* What the files behind include/pleiad/kv.h share.
 *
 * A value is announced in its path's entry before it is sealed, and gets its number only if that
 * announcement is still there afterwards. Anybody who may write the entry can therefore end a
 * write by removing its announcement, and a value that the entry does not name is garbage. */
#ifndef PL_CLIENT_KV_KV_H
#define PL_CLIENT_KV_KV_H

#include "client/kv/seal.h"
#include "client/records/register.h"
#include "pleiad/kv.h"

enum { PL_KV_LOCKS = 64 };

struct pl_kv {
    struct pl_hsm *hsm;
    struct pl_wr policy;
    /* They only keep this process's threads from outbidding each other for an entry. */
    pthread_mutex_t writing[PL_KV_LOCKS];
    pthread_mutex_t listing; /* guards `index` */
    struct pl_kv_index *index;
};

struct pl_kv_slot {
    uint32_t version; /* 0: it is only announced */
    int64_t until_s;  /* when an announcement counts as abandoned */
    struct pl_sealed sealed;
};

struct pl_kv_slots {
    struct pl_kv_slot *at;
    size_t n;
};

struct pl_kv_entry {
    struct pl_hsm *hsm;
    struct pl_register reg;
    struct pl_cell cell; /* it has the record's name */
    char path[PL_KV_PATH_MAX + 1];
    struct pl_wr metadata;
    struct pl_kv_slots slots;
    const struct pl_sealed *adding; /* the value that pl_kv_add() numbers; NULL: none */
};

/* ---- entry.c --------------------------------------------------------------------------------- */

/* Of a path, or without one of the record whose name `name` starts with. Contacts no vault. */
PL_CHECKED pl_err pl_kv_entry_new(struct pl_kv_entry **out, struct pl_hsm *hsm, const char *path,
                                  const char *name);
void pl_kv_entry_cleanup(struct pl_kv_entry **e); /* for PL_CLEANUP */
/* Makes it the newest committed one. */
PL_CHECKED pl_err pl_kv_entry_load(struct pl_kv_entry *e);
/* Makes it this value of its record. RECORD_ALTERED. */
PL_CHECKED pl_err pl_kv_entry_parse(struct pl_kv_entry *e, const struct pl_value *v);
/* Writes it unless it is unchanged. DESCRIPTOR_BUSY: load it and try again, but the write may have
 * been made. */
PL_CHECKED pl_err pl_kv_entry_store(struct pl_kv_entry *e);
PL_CHECKED pl_err pl_kv_slots_add(struct pl_kv_slots *s, struct pl_kv_slot slot);
struct pl_kv_slot *pl_kv_slots_find(const struct pl_kv_slots *s,
                                    const uint8_t id[static PL_KV_ID_BYTES]);
void pl_kv_slots_remove(struct pl_kv_slots *s, struct pl_kv_slot *slot); /* NULL is allowed */
/* Removes abandoned announcements, and returns whether there were any. */
bool pl_kv_entry_expire(struct pl_kv_entry *e);

/* ---- list.c ---------------------------------------------------------------------------------- */

void pl_kv_index_free(struct pl_kv_index *index);

/* ---- collect.c: for a repair ----------------------------------------------------------------- */

enum pl_kv_part {
    PL_KV_IN_USE = 0,
    PL_KV_BEING_WRITTEN,
    PL_KV_GARBAGE, /* it has been destroyed, unless this is a dry run */
};
PL_CHECKED pl_err pl_kv_collect_part(enum pl_kv_part *out, struct pl_hsm *hsm, const char *name,
                                     bool dry_run);
/* Removes abandoned announcements from an entry that a listing has shown. */
PL_CHECKED pl_err pl_kv_collect_entry(bool *out_found, struct pl_hsm *hsm,
                                      const struct pl_cell *listed, bool dry_run);

#endif
