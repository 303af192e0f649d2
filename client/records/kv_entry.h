/* The team's record of one KV path: its metadata, and the values that it names. */
#ifndef PL_CLIENT_RECORDS_KV_ENTRY_H
#define PL_CLIENT_RECORDS_KV_ENTRY_H

#include "client/records/register.h"
#include "client/store/kv_names.h"
#include "pleiad/kv.h"

/* What an entry stores of a value. */
struct pl_sealed {
    uint8_t method, parts;
    uint8_t id[PL_KV_ID_BYTES];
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

#endif
