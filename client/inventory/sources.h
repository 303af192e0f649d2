/* What should exist, according to the team's records and the folder. Only an inventory that is
 * being taken uses this. */
#ifndef PL_CLIENT_INVENTORY_SOURCES_H
#define PL_CLIENT_INVENTORY_SOURCES_H

#include "client/inventory/health.h"
#include "client/records/kinds/kv_entry.h"

/* One name of a record or of the folder. All of it is in the report's memory. */
struct pl_named {
    char name[PL_HSM_NAME_MAX + 1]; /* first, because the tree compares it */
    struct pl_named *next;
    struct pl_health_entry *recorded; /* from the record's descriptor; NULL: there is none */
    struct pl_health_entry *local;    /* from the folder's, unless that is of the same key */
    bool removed;                     /* the record says that the name is free */
    bool needs_spares; /* its key may depend on copies that its descriptor does not name */
    bool is_leased;    /* a command is working on its record */
    bool is_splitting; /* its record has no key, but lists unfinished splits */
    /* The folder has the record's descriptor, so it is read only if the record changes. */
    bool has_same_file;
    uint8_t sha256[PL_SHA256_BYTES]; /* of the record's descriptor */
    uint64_t writes;                 /* of the record, before the vaults were asked */
    uint64_t occupied;  /* of a doubted name: the vaults that have a pin, valid or not */
    uint64_t lifted;    /* as in struct pl_pins */
    uint64_t forged;    /* likewise */
    const char *pinner; /* the member who has pinned the name; NULL if that is not known */

    /* Of a KV path. */
    const char *path;
    struct pl_span sets;
    struct pl_kv_slots slots;
    struct pl_kv_slots settled;      /* as they were before the vaults were asked */
    uint32_t version;                /* of its newest value */
    uint8_t values[PL_SHA256_BYTES]; /* a digest of all its values, which `slots` may not have */
    uint64_t created_us; /* it tells a secret from a removed one at that path; 0: not known */
    bool guarded;
    int64_t added_s;
};

/* A handle that some descriptor or wanted state of a name mentions. */
struct pl_mention {
    uint8_t handle[16];
    struct pl_descent of; /* the key to which it is said to belong */
    bool is_attempt;      /* it is a share of a split under that name */
    const struct pl_named *by;
};

struct pl_sources {
    struct pl_health *report;
    struct pl_kv_entry *reader; /* it has the register; NULL: the caller has no records */
    struct pl_listing listing, guarded;
    struct pl_span key; /* the name of the last KV key, in the report's memory */
    /* Most guarded secrets differ only in their names, and so share their parts. */
    struct pl_alike *alike;
    bool only_keys;  /* the guarded records, which are KV secrets, are not read */
    bool is_live;    /* it is for a status, in which a change in progress is no problem */
    bool uses_kept;  /* the vaults list only what has changed since the folder's last listing */
    bool listed_all; /* no record can have been missed */
    bool rereading;  /* the vaults have been asked for their copies */
    pl_err failure;  /* within the listing's callback; NULL: none */
    void *tree;
    struct pl_named *names;
    struct pl_wr mentions; /* of struct pl_mention */
    struct pl_wr kv_needs; /* see pl_kv_needs_note() */
};
void pl_sources_free(struct pl_sources *s);

/* ---- sources.c ------------------------------------------------------------------------------- */

/* Reads all records and then the folder. Zero *s and set `report` first. */
PL_CHECKED pl_err pl_sources_read(struct pl_sources *s);
/* Reads the records that have changed since, and notes what could not be read. */
PL_CHECKED pl_err pl_sources_reread(struct pl_sources *s);
/* Takes the newest value of one record. */
PL_CHECKED pl_err pl_sources_take(struct pl_sources *s, const struct pl_value *v);
/* take.c: matches and judges everything, once the report has the vaults' copies. */
PL_CHECKED pl_err pl_sources_add_items(struct pl_sources *s);
/* Notes the faults of its pins in the name's recorded entry, once that has its holdings. */
void pl_sources_note_unpinned(const struct pl_sources *s, const struct pl_named *named);
struct pl_named *pl_sources_find(const struct pl_sources *s, const char *name);
PL_CHECKED pl_err pl_sources_find_or_add(struct pl_named **out, struct pl_sources *s,
                                         const char *name);
/* The entry of one descriptor of the folder, which may be damaged. *out is NULL if the file no
 * longer exists. `s` may be NULL. */
PL_CHECKED pl_err pl_entry_from_file(struct pl_health_entry **out, struct pl_health *h,
                                     const char *name, struct pl_sources *s);

/* ---- secrets.c ------------------------------------------------------------------------------- */

/* Matches and judges the values and the record of a KV path, and adds them as one item. The keys
 * must have been added. */
PL_CHECKED pl_err pl_secret_add(struct pl_sources *s, const struct pl_named *path);
/* Gives the report its `needed_keys`. The keys must have been added. */
PL_CHECKED pl_err pl_secrets_note_needs(struct pl_sources *s);
PL_CHECKED pl_err pl_secrets_check_room(struct pl_sources *s);

#endif
