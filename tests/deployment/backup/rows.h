/* What the tests of the rules of backups, custodians and the maintainer share.
 *
 * Such a test includes the product's file after macros that replace its calls to vaults and clocks.
 * Each row names the facts in which it differs from an accepted case. */
#ifndef PL_TESTS_BACKUP_ROWS_H
#define PL_TESTS_BACKUP_ROWS_H

#include "test.h"

#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* In seconds. NOW is half past twelve on 15 January 2027. */
#define HOUR INT64_C(3600)
#define DAY  (24 * HOUR)
#define NOW  INT64_C(1800016200)

#define ID(number)                ((const uint8_t[32]){(uint8_t)(number)})
#define FAILS_IF(condition, code) ((condition) ? PL_FAIL(code) : PL_OK)

static inline int scratch_remove_entry(const char *path, const struct stat *st, int type,
                                       struct FTW *walk)
{
    (void)st, (void)type, (void)walk;
    return remove(path);
}

static inline void scratch_remove(const char *tree)
{
    (void)nftw(tree, scratch_remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* Runs the tests in a temporary working directory. */
static inline int scratch_main(int argc, char **argv)
{
    char path[PATH_MAX];
    const char *parent = getenv("TMPDIR");
    (void)snprintf(path, sizeof(path), "%s/rules-XXXXXX", parent ? parent : "/tmp");
    PL_ASSERT(mkdtemp(path) && chdir(path) == 0);
    const int status = test_main(argc, argv);
    scratch_remove(path);
    return status;
}

#endif
