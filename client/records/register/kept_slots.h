/* The slots that the vaults have listed, as a folder keeps them from one listing to the next. A
 * value that several vaults have is kept once. */
#ifndef PL_CLIENT_RECORDS_REGISTER_KEPT_SLOTS_H
#define PL_CLIENT_RECORDS_REGISTER_KEPT_SLOTS_H

#include "client/records/register/register.h"

#include <sys/queue.h>

enum pl_kept_flag {
    PL_KEPT_PINNED = 1,  /* as in struct pl_slot_facts */
    PL_KEPT_DOUBTED = 2, /* likewise */
    PL_KEPT_DORMANT = 4, /* it has had a pin, but no live copy has one now */
};

struct pl_kept_slot {
    uint8_t address[32];
    uint8_t vault, flags;
    bool is_fresh; /* the vault has shown it since the file was read */
    struct pl_kept_value *value;
    LIST_ENTRY(pl_kept_slot) sibling;
};

struct pl_kept_value {
    struct pl_span bytes; /* its encoding, which follows this struct */
    LIST_HEAD(, pl_kept_slot) slots;
};

/* Zero it, and free it in any case. */
struct pl_kept_slots {
    int64_t begun_s; /* when the listing last began without a file */
    uint64_t cursor[PL_VAULTS_MAX];
    void *slots, *values; /* trees */
};
void pl_kept_slots_free(struct pl_kept_slots *k);

/* Replaces what is kept at this address of the vault by a fresh slot. `facts` has a value. */
PL_CHECKED pl_err pl_kept_slots_put(struct pl_kept_slots *k, size_t vault,
                                    const uint8_t address[static 32],
                                    const struct pl_slot_facts *facts, bool is_dormant);
void pl_kept_slots_remove(struct pl_kept_slots *k, size_t vault, const uint8_t address[static 32]);
/* Removes all slots of these vaults, and sets their cursors to 0. */
void pl_kept_slots_clear(struct pl_kept_slots *k, uint64_t vaults);

/* Visits each value that has a slot, in an order that depends only on the values. *facts and its
 * value are valid during the call, which may change *facts but not the slots. An error ends the
 * visits. */
typedef pl_err pl_kept_value_fn(void *arg, const struct pl_kept_value *kept,
                                struct pl_slot_facts *facts);
PL_CHECKED pl_err pl_kept_slots_each(const struct pl_kept_slots *k, pl_kept_value_fn *visit,
                                     void *arg);

/* The encoding for a roster with this many vaults. RECORD_ALTERED if the text is malformed. */
PL_CHECKED pl_err pl_kept_slots_write(struct pl_wr *out, const struct pl_kept_slots *k,
                                      size_t vaults);
PL_CHECKED pl_err pl_kept_slots_read(struct pl_kept_slots *out, struct pl_span text, size_t vaults);

#endif
