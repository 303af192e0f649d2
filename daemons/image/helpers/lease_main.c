/* pleiad-lease, the program that udhcpc runs at each event. It writes the lease to its output. */
#include "daemons/image/helpers/lease.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static_assert(sizeof(struct lease) <= PIPE_BUF, "a lease must arrive in one piece");

int main(int argc, char **argv)
{
    const struct lease_text text = {getenv("ip"),  getenv("subnet"), getenv("router"),
                                    getenv("dns"), getenv("mtu"),    getenv("staticroutes")};
    const char *event = argc == 2 ? argv[1] : "";
    const bool granted = strcmp(event, "bound") == 0 || strcmp(event, "renew") == 0;
    struct lease lease = {0};
    if (granted ? !lease_parse(&lease, &text) : strcmp(event, "deconfig") != 0)
        return 0;
    return write(STDOUT_FILENO, &lease, sizeof(lease)) != sizeof(lease);
}
