/* The one loop in which pleiad-init waits. It keeps the clock, the lease and the collateral
 * current, and notices a request to shut down. */
#include "daemons/image/init.h"
#include "platform/platform.h"

#include <signal.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { STOP_MS = 20000, LOOK_MS = 500, LOOKS_PER_WARNING = 60 };

void machine_wait(struct machine *m, int64_t ms)
{
    struct pollfd fds[] = {{.fd = m->signals, .events = POLLIN},
                           {.fd = m->stopping ? -1 : m->button, .events = POLLIN},
                           {.fd = m->dhcp.started ? m->dhcp.pipe[0] : -1, .events = POLLIN}};
    struct signalfd_siginfo info = {0};
    clock_follow_host();
    if (poll(fds, sizeof(fds) / sizeof(*fds), (int)ms) < 0)
        return;
    if (fds[0].revents && read(m->signals, &info, sizeof(info)) < 0)
        failed("system", "signals", NULL);
    m->stopping |= (fds[1].revents & POLLIN) != 0 || info.ssi_signo == SIGTERM;
    dhcp_step(&m->dhcp, &m->settings);
    disks_renew_collateral(m);
}

bool machine_pause(struct machine *m, int64_t ms)
{
    const int64_t end = pl_clock_mono_ms() + ms;
    for (int64_t left = ms; left > 0 && !m->stopping; left = end - pl_clock_mono_ms())
        machine_wait(m, left);
    return !m->stopping;
}

bool machine_wait_more(struct machine *m, struct patience *p)
{
    if (++p->looks % LOOKS_PER_WARNING == LOOKS_PER_WARNING / 3)
        pl_event(PL_LOG_WARN, p->event, "text", p->text, NULL);
    return machine_pause(m, LOOK_MS);
}

int machine_run(struct machine *m, const char *const *argv, enum role role, int output)
{
    const pid_t pid = system_spawn(argv, role, output);
    int64_t kill_at = 0;
    int status = 0;
    if (pid < 0)
        return -1;
    while (waitpid(pid, &status, WNOHANG) == 0) {
        if (m->stopping && (!kill_at || pl_clock_mono_ms() >= kill_at)) {
            kill(pid, kill_at ? SIGKILL : SIGTERM);
            kill_at = pl_clock_mono_ms() + STOP_MS;
        }
        machine_wait(m, TICK_MS);
    }
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    pl_event(PL_LOG_ERROR, "killed", "what", argv[0], "signal", pl_num((uint64_t)WTERMSIG(status)),
             NULL);
    return -1;
}
