/* Error details and text handling that all parts of the locksmith share. */
#ifndef PL_LOCKSMITH_UTIL_H
#define PL_LOCKSMITH_UTIL_H

#include "api/api.h"
#include "platform/failure.h"
#include "platform/platform.h"

enum { PL_LS_DETAIL_MAX = 900 };

/* Attaches a description of place and remedy to `e`. A description that `e` already has is
 * appended after a colon. It is kept as the thread's failure (platform/failure.h). Never pass a
 * secret. Does nothing for PL_OK. */
void pl_ls_describe(pl_err e, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same as an expression with the value of `e`. */
#define PL_LS_EXPLAIN(e, ...)                                                                      \
    (__extension__({                                                                               \
        pl_err pl_ls_explained = (e);                                                              \
        pl_ls_describe(pl_ls_explained, __VA_ARGS__);                                              \
        pl_ls_explained;                                                                           \
    }))
/* "what happened: description; advice [CODE]", in a buffer of this thread. The code's general
 * advice is left out if the description has its own, after a semicolon. */
const char *pl_ls_message(pl_err e);
/* The sentence of strerror(3), safe in any thread. */
const char *pl_ls_errno(int error);

#define PL_LS_FAIL(name, ...) (pl_failure_clear(), PL_LS_EXPLAIN(PL_FAIL(name), __VA_ARGS__))
#define PL_LS_REQUIRE(cond, name, ...)                                                             \
    do {                                                                                           \
        if (!(cond))                                                                               \
            return PL_LS_FAIL(name, __VA_ARGS__);                                                  \
    } while (0)

/* Copies untrusted text, truncated to cap - 1 bytes. Controls and invalid UTF-8 become '?'. */
void pl_ls_printable(char *out, size_t cap, struct pl_span text);
/* Without leading and trailing ASCII white space. */
struct pl_span pl_ls_trim(struct pl_span text);
/* Removes the first line from *rest and returns it without its line feed. */
struct pl_span pl_ls_line(struct pl_span *rest);
/* If *text begins with `prefix`, removes it and returns true. */
bool pl_ls_skip(struct pl_span *text, const char *prefix);

/* Reads a file into a new writer, which the caller frees. A byte order mark is removed, UTF-16 is
 * converted to UTF-8, and line ends become LF. Binary OpenPGP data is left unchanged. */
PL_CHECKED pl_err pl_ls_read_text(struct pl_wr *out, const char *path, size_t max_bytes);
/* The same conversion for bytes in memory. */
PL_CHECKED pl_err pl_ls_normalize(struct pl_wr *out, struct pl_span in);

/* Makes the process non-dumpable, and has the allocator overwrite freed buffers, since librnp and
 * GPGME free plaintext without wiping it. Unlike pl_process_harden, neither setting passes to a
 * program that is executed later. */
PL_CHECKED pl_err pl_ls_protect_memory(void);

void pl_ls_close(int *fd); /* for PL_CLEANUP; sets *fd to -1 */

#endif
