/* A member who may only copy a guarded record, and tries to change it. */
#ifndef PL_TESTS_RECORDS_ABUSE_H
#define PL_TESTS_RECORDS_ABUSE_H

#include "deployment/records/world.h"

/* Bit i of each mask selects vault i of the register. */
struct abuse {
    const struct pl_value *value; /* any that the member has seen or made */
    uint64_t round;
    uint64_t prepares, shows, sends; /* whom it asks, whose promises it shows, and to whom */
    bool leaves_joint, spoils_mac;
    bool names_other_body, alters_promises, raises_round;
};
/* Returns the vaults that have accepted the value. */
uint64_t abuse_copying(const struct pl_register *reg, const struct abuse *a);

#endif
