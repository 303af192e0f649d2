/* Which key a name belongs to, according to the pins of its record (vault/records/register.h).
 *
 * A vault cannot read what it pins, so a pin counts only if its value is a descriptor of the pinned
 * copy. It no longer counts once k of its holders, and at least two, have lifted it, or once too
 * few of its shares remain in the team's vaults. The values of KV secrets have no pins. */
#ifndef PL_CLIENT_RECORDS_REGISTER_PINS_H
#define PL_CLIENT_RECORDS_REGISTER_PINS_H

#include "client/records/register/refuted.h"
#include "client/records/register/register.h"
#include "client/records/kinds/transit.h"

/* One vault's answer. */
struct pl_shown_pin {
    bool live;
    bool held;          /* the copy is active, so it has not moved to another vault */
    uint64_t threshold; /* of a held share of a threshold key; otherwise 0 */
    uint8_t handle[16], by[PL_RECORD_MAKER], writer[PL_RECORD_MAKER];
    struct pl_value value; /* zero if it is unreadable */
    uint8_t lifted[PL_LIFTS_BYTES];
    size_t lifted_n;
};
static inline void pl_shown_pin_free(struct pl_shown_pin *pin) { pl_value_free(&pin->value); }

/* The copy that each vault should have of a value's key. */
struct pl_pin_order {
    uint64_t vaults;
    uint64_t moved; /* of those, the successors */
    /* Of those, the successors without a confirmed restore. The repair that gives them a copy of a
     * typed key also writes the record, and so pins it. */
    uint64_t awaiting;
    uint8_t handle[PL_VAULTS_MAX][16];
    bool lifts;
};

bool pl_pins_apply(const struct pl_register *reg, const char *name);
/* `slot` may be NULL. */
PL_CHECKED pl_err pl_pin_read(struct pl_shown_pin *out, const struct pl_register *reg, size_t vault,
                              const struct pl_api_record_slot *slot);
/* Sets cell->pins for cell->value. `shown` has an element for each vault, of which `heard` have
 * answered. It takes over the values that it keeps. */
PL_CHECKED pl_err pl_pins_judge(struct pl_cell *cell, const struct pl_register *reg,
                                struct pl_shown_pin *shown, uint64_t heard);
void pl_pins_free(struct pl_pins *pins);
/* A payload has no holders if it lacks a descriptor, or if its restore is unfinished. */
void pl_pin_order_of(struct pl_pin_order *out, const struct pl_register *reg,
                     struct pl_span payload);
/* The same for a value from a listing, which may be abridged. */
void pl_pin_order_of_listed(struct pl_pin_order *out, const struct pl_register *reg,
                            const struct pl_value *v);
/* The public key that a descriptor's entry states, as a JSON string. It is empty unless that
 * statement is of version 1. */
struct pl_span pl_first_public_key(const struct pl_descriptor *d, size_t entry);
/* Whether the later descriptor `b` differs from `a` at most in where the copies are. */
bool pl_is_same_key(struct pl_span a, struct pl_span b);
/* Whether a live pin ties the name to the copies of this value. Unless *out_same, the two state
 * other public keys or thresholds, and only pl_pins_judge() can tell which of them is right. */
bool pl_pin_protects(bool *out_same, const struct pl_shown_pin *pin, const struct pl_value *value);
/* Whether deleting one key of a disputed name could delete copies of the other. */
bool pl_rivals_overlap(const struct pl_pins *pins);
/* net.c: asks the vaults of a descriptor. */
struct pl_entry_verdicts pl_register_judge_entries(const struct pl_register *reg,
                                                   struct pl_span descriptor);

/* The value that a reader without a descriptor must use. RECORD_FEW unless a majority has answered;
 * RECORD_OTHER_KEY if the name is pinned to several keys. */
PL_CHECKED pl_err pl_pins_choose(const struct pl_value **out, const struct pl_register *reg,
                                 const struct pl_cell *cell);
/* The member of the roster with this `maker`; NULL if there is none. */
const struct pl_roster_member *pl_register_member(const struct pl_register *reg,
                                                  const uint8_t maker[static PL_RECORD_MAKER]);
/* That member's name, or "a former member". */
const char *pl_register_name(const struct pl_register *reg,
                             const uint8_t maker[static PL_RECORD_MAKER]);

#endif
