/* What ties the descriptors of one key together. */
#ifndef PL_CLIENT_RECORDS_SYNC_LINEAGE_H
#define PL_CLIENT_RECORDS_SYNC_LINEAGE_H

#include "client/hsm/hsm.h"

struct pl_descent {
    uint8_t id[16], key_id[32], bound[32];
    uint8_t customer[32]; /* as in struct pl_descriptor; a customer can claim any of the others */
    uint64_t generation;
    bool split;
};

enum pl_kinship {
    PL_KIN_NONE = 0,
    PL_KIN_SAME,
    /* Other shares under the same name and binding. Whoever splits a secret chooses its generation,
     * so only the pins (pins.h) show that it is the same secret. */
    PL_KIN_EARLIER,
    PL_KIN_LATER,
};

struct pl_descent pl_descent_of(const struct pl_descriptor *d);
/* What `other` claims to be to `known`. */
enum pl_kinship pl_kinship(const struct pl_descent *known, const struct pl_descent *other);
/* The same for two files. Any descriptor counts as the same key as a damaged `known`. */
enum pl_kinship pl_kinship_of(struct pl_span known, struct pl_span other);

/* When a typed key was created, as this vault has signed it. A copy keeps the original's time, so
 * the vault cannot have got the key before earliest_s. Both members are 0 for a share. */
struct pl_creation {
    int64_t earliest_s;
    int64_t likely_s; /* the middle of the interval that the vault has signed */
};
struct pl_creation pl_creation_of(const struct pl_api_descriptor_vault *v);
/* False if either time is not known. */
bool pl_was_created_before(struct pl_span descriptor, struct pl_span other);

static inline bool pl_kin_continues(enum pl_kinship kin)
{
    return kin == PL_KIN_SAME || kin == PL_KIN_LATER;
}

static inline bool pl_kin_is_reshared(enum pl_kinship kin) { return kin >= PL_KIN_EARLIER; }

#endif
