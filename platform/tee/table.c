#include "platform/tee/tee.h"

const struct pl_tee_backend *const pl_tee_table[] = {
    PL_TEE_HARDWARE,
    NULL,
};
