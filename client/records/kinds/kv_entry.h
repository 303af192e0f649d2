/* The team's record of one KV path: its metadata, and the values that it names. */
#ifndef PL_CLIENT_RECORDS_KINDS_KV_ENTRY_H
#define PL_CLIENT_RECORDS_KINDS_KV_ENTRY_H

#include "client/records/guarded/guarded.h"
#include "client/store/kv_names.h"
#include "private/kv.h"

enum pl_kv_method { PL_KV_SPLIT = 1, PL_KV_WRAPPED };
enum pl_kv_state { PL_KV_OLD = 0, PL_KV_MIGRATING, PL_KV_NEW }; /* of a mount */

/* What an entry stores of a value. */
struct pl_sealed {
    uint8_t method, parts;
    uint8_t id[PL_KV_ID_BYTES];
};

struct pl_kv_slot {
    uint32_t version; /* 0: it is only announced */
    int64_t until_s;  /* when an announcement counts as abandoned */
    struct pl_sealed sealed;
    /* Only of a wrapped value that has a number. They borrow from the record's value. */
    uint16_t key_version;
    struct pl_span key, box; /* the key's name; see client/kv/wrapped.h */
    /* See vault/records/kv_lock.h. Only a live record has the pass, and an old value has neither.
     */
    struct pl_span lock, pass;
};

struct pl_kv_slots {
    struct pl_kv_slot *at;
    size_t n;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is declared here. */
#define PL_EACH_SLOT(slot, slots)                                                                  \
    for (struct pl_kv_slot *slot = (slots)->at; (slot) && (slot) < (slots)->at + (slots)->n;       \
         (slot)++)
/* NOLINTEND(bugprone-macro-parentheses) */

struct pl_kv_mount_terms {
    enum pl_kv_state state;
    struct pl_span key, policy; /* the name of the key for new values, and its policy's text */
};

struct pl_kv_entry {
    struct pl_hsm *hsm;
    struct pl_register reg;
    struct pl_cell cell; /* it has the record's name */
    char path[PL_KV_PATH_MAX + 1];
    struct pl_wr metadata;
    struct pl_kv_slots slots;
    const struct pl_sealed *adding; /* the value that pl_kv_add() numbers; NULL: none */

    /* Only of a guarded record. */
    char policy[PL_POLICY_NAME_SIZE];
    bool takes_locks;               /* it has the format for those */
    int64_t added_s;                /* when it last got a value, by its writer's clock */
    struct pl_kv_mount_terms mount; /* only of the path MOUNT/ */

    /* For client/kv; each may be NULL. */
    struct pl_kv *kv;
    void (*close)(struct pl_kv *kv);
    const struct pl_kv_entry *beside;
    struct pl_hsm_result *data_key; /* that was unwrapped while the entry was read */
    uint8_t data_key_of[PL_KV_ID_BYTES];
};

/* Of a path, or without one of the record whose name `name` starts with. Contacts no vault. */
PL_CHECKED pl_err pl_kv_entry_new(struct pl_kv_entry **out, struct pl_hsm *hsm, const char *path,
                                  const char *name);
/* Makes it the newest committed one, which may be plain or guarded. */
PL_CHECKED pl_err pl_kv_entry_read(struct pl_kv_entry *e);
/* The same before pl_kv_entry_store(). RECORD_GUARDED if it is guarded; it has then been read. */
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
const struct pl_kv_slot *pl_kv_slot_of(const struct pl_kv_entry *e, uint32_t version);

/* When the agent has created its secret, by the metadata; 0 if that does not say. */
uint64_t pl_kv_created_us(const struct pl_kv_entry *e);

/* Appends the payload of its guarded record, which is empty for an unused path. RECORD_SIZE. */
PL_CHECKED pl_err pl_kv_entry_write_guarded(struct pl_wr *out, const struct pl_kv_entry *e);
/* Appends the passes that go with that payload. */
void pl_kv_entry_write_passes(struct pl_wr *out, const struct pl_kv_entry *e);
bool pl_kv_entry_has_unlocked(const struct pl_kv_entry *e); /* a value */
/* Whether the team locks its values, and this guarded entry has to be converted for that. */
bool pl_kv_entry_awaits_locks(const struct pl_kv_entry *e);
/* Appends its payload in the format of the record that was parsed. RECORD_SIZE. */
PL_CHECKED pl_err pl_kv_entry_write_as_read(struct pl_wr *out, const struct pl_kv_entry *e);
PL_CHECKED pl_err pl_kv_entry_announce(struct pl_kv_entry *e, const struct pl_sealed *s);
/* pl_kv_entry_expire() for a guarded entry, which keeps split values until they are destroyed. */
bool pl_kv_entry_expire_parts(struct pl_kv_entry *e);

/* ---- kv_needs.c ------------------------------------------------------------------------------ */

/* A secret's need of a KV key. The texts borrow from the values that were noted. */
struct pl_kv_need {
    const char *key, *path;
    uint32_t version;
};

/* For the `different` of a guarded listing: appends the keys that this value uses to `noted`. */
void pl_kv_needs_note(struct pl_wr *noted, struct pl_kv_entry *reader,
                      const struct pl_listed *listed, const struct pl_value *v);
/* Advances *out to the next need that still counts, after the listing. False at the end. */
bool pl_kv_needs_next(struct pl_kv_need *out, struct pl_rd *noted, const struct pl_register *reg);

/* STATE if this is a KV key, and a secret has a value under one of its versions below this one. */
PL_CHECKED pl_err pl_kv_require_unneeded(struct pl_hsm *hsm, const char *key, uint32_t below);

#endif
