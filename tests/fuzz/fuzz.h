/* A fuzz target is tests/fuzz/fuzz_<name>.c with LLVMFuzzerTestOneInput, its seeds are the files of
 * tests/fuzz/corpus/<name>/. Built two ways:
 *
 *   ordinary builds: with replay.c, which runs the target over its seeds and over inputs derived
 *                    from them; a test of every build
 *   -Dfuzz=true:     with libFuzzer, AddressSanitizer and UndefinedBehaviorSanitizer (clang only)
 *
 *     CC=clang-22 meson setup build-fuzz -Dfuzz=true -Db_lundef=false
 *     build-fuzz/tests/fuzz/fuzz_json -dict=tests/fuzz/json.dict -max_total_time=60 \
 *         NEW_INPUTS tests/fuzz/corpus/json
 *
 * A target checks properties with FUZZ_CHECK; to return normally is no more than "no crash".
 */
#ifndef PL_TESTS_FUZZ_H
#define PL_TESTS_FUZZ_H

#include "base/base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define FUZZ_CHECK(cond)                                                                           \
    do {                                                                                           \
        if (!(cond)) {                                                                             \
            fprintf(stderr, "%s:%d: not true: %s\n", __FILE_NAME__, __LINE__, #cond);              \
            abort();                                                                               \
        }                                                                                          \
    } while (0)

/* Defines what the linker calls instead of a function that is among the target's `wraps`. */
#define FUZZ_DOUBLE(type, name, parameters)                                                        \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters

/* A copy of the bytes with a NUL after them. The caller frees it. */
static inline char *fuzz_string(struct pl_span bytes)
{
    char *text = calloc(1, bytes.n + 1);
    FUZZ_CHECK(text);
    return bytes.n ? memcpy(text, bytes.p, bytes.n) : text;
}

/* Removes the bytes up to and including the first `end`, and returns those before it. */
static inline struct pl_span fuzz_until(struct pl_span *text, struct pl_span end)
{
    const uint8_t *found = text->n ? memmem(text->p, text->n, end.p, end.n) : NULL;
    const size_t n = found ? (size_t)(found - text->p) : text->n, taken = found ? n + end.n : n;
    const struct pl_span before = pl_span(text->p, n);
    *text = pl_span_sub(*text, taken, text->n - taken);
    return before;
}

/* For a target with several parsers: the input's first byte is the letter of one. */
struct fuzz_parser {
    char letter;
    void (*read)(struct pl_span rest);
};

static inline int fuzz_one_of(const struct fuzz_parser *parser, const uint8_t *data, size_t size)
{
    for (; size && parser->letter; parser++)
        if (parser->letter == (char)data[0])
            parser->read(pl_span(data + 1, size - 1));
    return 0;
}

#endif
