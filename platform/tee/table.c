#include "platform/tee/tee.h"

const struct pl_tee_backend *const pl_tee_table[] = {
    &pl_backend_gramine,
    PL_TEE_AFTER_GRAMINE,
    NULL,
};
