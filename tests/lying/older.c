/* A vault that names no protocol, as an old release does, if its directory has the file `older`
 * when it starts. */
#include "platform/net/net.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char marker[4096];

/* The C library passes the program's arguments to constructors. */
__attribute__((constructor)) static void find_marker(int argc, char **argv)
{
    for (int i = 1; i + 1 < argc; i++)
        if (strcmp(argv[i], "--dir") == 0)
            (void)snprintf(marker, sizeof(marker), "%s/older", argv[i + 1]);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
typeof(pl_server_start) __real_pl_server_start, __wrap_pl_server_start;

pl_err __wrap_pl_server_start(struct pl_server **out, const struct pl_server_config *config)
{
    struct pl_server_config changed = *config;
    changed.names_protocol &= access(marker, F_OK) != 0;
    return __real_pl_server_start(out, &changed);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
