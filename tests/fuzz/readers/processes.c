#include "readers.h"

#include "tools/dev/builds.c"  // NOLINT(bugprone-suspicious-include)
#include "tools/dev/process.c" // NOLINT(bugprone-suspicious-include)
#include "tools/proc.c"        // NOLINT(bugprone-suspicious-include)

#include <sys/mman.h>

/* No real process is touched. This descriptor is readable, as that of a process that has ended. */
FUZZ_DOUBLE(int, pidfd_open, (pid_t pid, unsigned flags))
{
    (void)flags;
    FUZZ_CHECK(pid > 1);
    return memfd_create("process", MFD_CLOEXEC);
}

void fuzz_read_process(void)
{
    const struct tool_proc p = tool_proc_find("vault.pid");
    if (p.pid)
        FUZZ_CHECK(p.born && p.born == born(p.pid) && !dying(p.pid));
}

void fuzz_read_dev_folder(void)
{
    static struct dev d = {.started[TOOL_DEV_VAULT][1].proc.pid = 2, .tee[2] = PL_SIM_TDX};
    char id[65] = "", build[LINE_BYTES];
    const struct tool_proc_start how = {.log = "vault-1.log", .vault_id = id};
    FUZZ_CHECK(ready_in_log(&how, 0) || !*id);
    explain(&d, how.log, 0, "");
    FUZZ_CHECK(!*d.reason_code || strstr(d.reason, d.reason_code));
    (void)tool_dev_is_starting(&d, 1);
    (void)tool_dev_was_locked(&d, 1);
    for (unsigned i = 1; i <= 2; i++)
        if (last_build(build, &d, i))
            FUZZ_CHECK(strspn(build, "0123456789abcdef") == HEX_DIGITS && !build[HEX_DIGITS]);
}
