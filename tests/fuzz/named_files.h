/* An input that holds several files, with a line `--` between them. The first line of each is its
 * name, and stands for every path that ends in it. For targets with --wrap=pl_file_read. */
#ifndef PL_TESTS_FUZZ_NAMED_FILES_H
#define PL_TESTS_FUZZ_NAMED_FILES_H

#include "fuzz.h"

#include <errno.h>

static struct pl_span named_files;

/* The first file for this path; .p is NULL if there is none. */
static inline struct pl_span named_file(const char *path)
{
    const size_t n = strlen(path);
    for (struct pl_span rest = named_files; rest.n;) {
        struct pl_span file = fuzz_until(&rest, PL_LIT("\n--\n"));
        const struct pl_span name = fuzz_until(&file, PL_LIT("\n"));
        if (name.n && name.n <= n && memcmp(path + n - name.n, name.p, name.n) == 0)
            return file;
    }
    return pl_span(NULL, 0);
}

FUZZ_DOUBLE(pl_err, pl_file_read, (struct pl_wr * out, const char *path, size_t max_bytes))
{
    const struct pl_span file = named_file(path);
    errno = ENOENT;
    PL_REQUIRE(file.p, FILE_MISSING);
    PL_REQUIRE(file.n <= max_bytes, FILE_SIZE);
    pl_wr_bytes(out, file);
    return pl_wr_end(out);
}

#endif
