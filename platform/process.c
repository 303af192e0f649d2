#include "platform/platform.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

enum { HOST_UNKNOWN, HOST_LINUX, HOST_LIBRARY_OS };

/* Gramine answers both probes itself, so the machine outside an enclave cannot influence them. */
bool pl_library_os(void)
{
    static atomic_int host;
    int found = atomic_load_explicit(&host, memory_order_relaxed);
    if (found == HOST_UNKNOWN) {
        const int kept = errno;
        const bool no_prctl = prctl(PR_GET_DUMPABLE, 0, 0, 0, 0) < 0 && errno == ENOSYS;
        found =
            no_prctl || access("/dev/attestation/keys", F_OK) == 0 ? HOST_LIBRARY_OS : HOST_LINUX;
        atomic_store_explicit(&host, found, memory_order_relaxed);
        errno = kept;
    }
    return found == HOST_LIBRARY_OS;
}

pl_err pl_process_harden(void)
{
    const struct rlimit none = {0, 0};
    PL_REQUIRE(setrlimit(RLIMIT_CORE, &none) == 0, HARDEN);
    if (pl_library_os())
        return PL_OK;
    PL_REQUIRE(prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0, HARDEN);
    PL_REQUIRE(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0, HARDEN);
    return PL_OK;
}
