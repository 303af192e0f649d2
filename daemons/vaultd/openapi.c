/* The description of the API that a vault serves. */
#include "daemons/vaultd/vaultd.h"

static const uint8_t document[] = {
#embed "../../docs/openapi.json"
};

struct pl_span vaultd_openapi(void) { return PL_ARR(document); }
