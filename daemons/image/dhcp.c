/* Runs BusyBox's udhcpc, which cannot configure the network itself, and applies its leases. */
#include "daemons/image/init.h"
#include "platform/platform.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { RESTART_MS = 10000 };

static void start_client(struct dhcp *d)
{
    static const char *const argv[] = {"/udhcpc", "-f", "-i", NETWORK_CARD, "-s", "/pleiad-lease",
                                       "-A",      "3",  "-O", "mtu",        "-O", "staticroutes",
                                       NULL};
    d->restart_at_ms = pl_clock_mono_ms() + RESTART_MS;
    d->client = system_spawn(argv, ROLE_DHCP, d->pipe[1]);
}

bool dhcp_start(struct dhcp *d)
{
    if (pipe2(d->pipe, O_CLOEXEC | O_NONBLOCK) != 0)
        return failed("system", "DHCP", NULL);
    d->started = true;
    start_client(d);
    return true;
}

void dhcp_step(struct dhcp *d, const struct settings *s)
{
    struct lease next;
    if (!d->started)
        return;
    if (d->client > 0 && waitpid(d->client, NULL, WNOHANG) != 0) {
        pl_event(PL_LOG_WARN, "dhcp", "text", "the DHCP client ended, and will be restarted", NULL);
        d->client = -1;
    }
    if (d->client < 0 && pl_clock_mono_ms() >= d->restart_at_ms)
        start_client(d);
    if (read(d->pipe[0], &next, sizeof(next)) != sizeof(next) ||
        memcmp(&next, &d->lease, sizeof(next)) == 0)
        return;
    d->lease = network_apply_lease(&next, s) ? next : (struct lease){0};
    inet_ntop(AF_INET, &d->lease.address, d->address, sizeof(d->address));
    if (d->lease.address)
        pl_event(PL_LOG_INFO, "lease", "address", d->address, "mtu", pl_num(network_mtu()), NULL);
    else
        pl_event(PL_LOG_WARN, "dhcp", "text", "the lease has ended; check the DHCP server", NULL);
}
