/* Linked into an agent that kills the vault $VICTIM_PID during its first write to an old mount,
 * after that vault has prepared its share and before it is asked to activate it. */
#include "client/records/sync/sync.h"
#include "tests/fixture/pause.h"

#include <signal.h>
#include <stdlib.h>

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
pl_err __real_pl_sync_create(struct pl_hsm *hsm, const char *name, struct pl_span descriptor);
pl_err __wrap_pl_sync_create(struct pl_hsm *hsm, const char *name, struct pl_span descriptor);

pl_err __wrap_pl_sync_create(struct pl_hsm *hsm, const char *name, struct pl_span descriptor)
{
    const char *victim = getenv("VICTIM_PID");
    const pid_t pid = victim ? (pid_t)strtol(victim, NULL, 10) : 0;
    PL_TRY(__real_pl_sync_create(hsm, name, descriptor));
    PL_ASSERT(pid > 0 && pause_process(pid) && kill(pid, SIGKILL) == 0);
    return PL_OK;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
