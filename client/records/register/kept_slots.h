/* The slots that the vaults have listed, as a folder keeps them from one listing to the next. A
 * value that several vaults have listed together is kept once. The old slots are read in place from
 * their encoding, and only the fresh ones, which the vaults list now, are indexed. */
#ifndef PL_CLIENT_RECORDS_REGISTER_KEPT_SLOTS_H
#define PL_CLIENT_RECORDS_REGISTER_KEPT_SLOTS_H

#include "client/records/register/register.h"

enum pl_kept_flag {
    PL_KEPT_PINNED = 1,  /* as in struct pl_slot_facts */
    PL_KEPT_DOUBTED = 2, /* likewise */
    PL_KEPT_DORMANT = 4, /* it has had a pin, but no live copy has one now */
    PL_KEPT_GARBAGE = 8, /* a fill may drop it, and needs its present promise and pin */
    PL_KEPT_FLAGS = 16,  /* the number of their combinations */
};

/* Zero it, and free it in any case. */
struct pl_kept_slots {
    int64_t begun_s; /* when the listing last began without a file */
    uint64_t cursor[PL_VAULTS_MAX];
    struct pl_span old;   /* the encoded values that were read */
    uint64_t cleared;     /* the vaults whose old slots no longer count */
    void *slots, *values; /* trees of the fresh ones */
};
void pl_kept_slots_free(struct pl_kept_slots *k);

/* Replaces what is kept at this address of the vault by a fresh slot. That has the value of
 * `facts`, or else their inherited record, or else only a promise. The slot gets `flags`, and those
 * that `facts` has. If `facts` is NULL, nothing is kept there. */
PL_CHECKED pl_err pl_kept_slots_put(struct pl_kept_slots *k, size_t vault,
                                    const uint8_t address[static 32],
                                    const struct pl_slot_facts *facts, unsigned flags);
/* Removes all slots of these vaults, and sets their cursors to 0. */
void pl_kept_slots_clear(struct pl_kept_slots *k, uint64_t vaults);

/* The content of some slots. `facts` points to one of the next two fields, or to neither if the
 * slots have only a promise. */
struct pl_kept_content {
    struct pl_slot_facts facts;
    struct pl_value value;
    struct pl_inherited inherited;
    uint8_t address[32]; /* of slots without a value, whose address no name gives */
};

/* Visits each old content that still has a slot with one of these flags, or any slot if they are 0.
 * vaults[f] has the vaults whose slots have exactly the flags f. *content is valid during the call,
 * which may change it but not the slots. An error ends the visits. */
typedef pl_err pl_kept_value_fn(void *arg, const uint64_t vaults[static PL_KEPT_FLAGS],
                                struct pl_kept_content *content);
PL_CHECKED pl_err pl_kept_slots_each(const struct pl_kept_slots *k, unsigned flags,
                                     pl_kept_value_fn *visit, void *arg);

/* The encoding for a roster with this many vaults. *out borrows from the text. RECORD_ALTERED if
 * that is malformed. */
PL_CHECKED pl_err pl_kept_slots_write(struct pl_wr *out, const struct pl_kept_slots *k,
                                      struct pl_crypto *c, size_t vaults);
PL_CHECKED pl_err pl_kept_slots_read(struct pl_kept_slots *out, struct pl_span text, size_t vaults);

#endif
