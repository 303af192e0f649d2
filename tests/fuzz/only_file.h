/* For targets that are linked with --wrap=pl_file_read: every file that is read is `only_file`, if
 * its name ends in `only_suffix`, and is missing otherwise. */
#ifndef PL_TESTS_FUZZ_ONLY_FILE_H
#define PL_TESTS_FUZZ_ONLY_FILE_H

#include "fuzz.h"

#include <string.h>

static struct pl_span only_file;
static const char *only_suffix = "";

FUZZ_DOUBLE(pl_err, pl_file_read, (struct pl_wr * out, const char *path, size_t max_bytes))
{
    const size_t n = strlen(path), suffix_n = strlen(only_suffix);
    PL_REQUIRE(n >= suffix_n && strcmp(path + n - suffix_n, only_suffix) == 0, FILE_MISSING);
    PL_REQUIRE(only_file.n <= max_bytes, FILE_SIZE);
    pl_wr_bytes(out, only_file);
    return pl_wr_end(out);
}

#endif
