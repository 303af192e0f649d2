#include "readers.h"

#include "tools/dev/commands.c" // NOLINT(bugprone-suspicious-include)

enum { DEV_VAULTS = 4 };

/* No path is resolved, and no file is written. */
FUZZ_DOUBLE(char *, realpath, (const char *path, char *out))
{
    return *path == '/' ? memcpy(out, "/program", sizeof("/program")) : NULL;
}

FUZZ_DOUBLE(char *, __realpath_chk, (const char *path, char *out, size_t size))
{
    FUZZ_CHECK(size >= PATH_MAX);
    return __wrap_realpath(path, out);
}

FUZZ_DOUBLE(pl_err, pl_file_write,
            (const char *path, struct pl_span bytes, unsigned mode, enum pl_file_how how))
{
    const char *name = path + strlen("program-");
    (void)bytes, (void)mode, (void)how;
    FUZZ_CHECK(strcmp(name, "registry") == 0 ||
               (strlen(name) == 1 && *name >= '1' && *name <= '0' + DEV_VAULTS));
    return PL_OK;
}

void fuzz_read_dev_options(void)
{
    static struct dev d;
    d = (struct dev){.n = DEV_VAULTS, .v = {{.id = "1"}, {.id = "2"}, {.id = "3"}, {.id = "4"}}};
    FUZZ_CHECK(pl_err_code(programs(&d)) != PL_E_BUG);
    if (tool_dev_members_choose(&d) != 0)
        return;
    FUZZ_CHECK(d.n <= 2 * DEV_VAULTS && tool_dev_members(&d) >= 1);
    for (unsigned i = 1; i <= d.n; i++)
        FUZZ_CHECK(!d.successor[i] ||
                   (d.dropped[i] && d.successor[i] != i && d.successor[i] <= DEV_VAULTS));
}
