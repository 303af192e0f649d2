#include "daemons/common/boot_events.h"
#include "platform/platform.h"

#include <stdlib.h>

/* An enclave has no such log, and its sealing key is a file, so it never serves one. */
pl_err pl_boot_events(struct pl_wr *out)
{
    const char *path = secure_getenv("PLEIAD_TPM_EVENT_LOG");
    PL_REQUIRE(path && !pl_library_os() && pl_file_read(out, path, PL_BOOT_EVENTS_BYTES) == PL_OK,
               NO_ROUTE);
    return PL_OK;
}
