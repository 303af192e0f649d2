#include "platform/sim/backend.h"

/* The simulator comes first: it is present only in a program that `pleiad sim run` started. */
const struct pl_tee_backend *const pl_tee_table[] = {
    &pl_tee_sim,
    &pl_tee_sim_gramine,
    PL_TEE_AFTER_GRAMINE,
    NULL,
};
