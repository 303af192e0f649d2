/* What the tables of the agent's decisions share: a clock that only the test moves, and JSON that
 * is written with single quotes. Keys, files and records are those of fuzz/agent_doubles.h. */
#ifndef PL_TESTS_AGENT_ROWS_H
#define PL_TESTS_AGENT_ROWS_H

#include "fuzz/agent_doubles.h"
#include "fuzz/fuzz.h"
#include "private/cleanup.h"
#include "table.h"

enum { START_S = 2000000000 }; /* 2033-05-18T03:33:20Z */

/* Sets the date back to START_S. The monotonic clock only advances. */
void rows_reset_date(void);
void rows_wait_ms(int64_t ms);
static inline void rows_wait_s(int64_t s) { rows_wait_ms(s * 1000); }

/* The results of these three stay valid for the next 64 calls. */
const char *rows_text(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Canonical JSON. */
const char *rows_json(const char *quoted);
/* The same after a merge patch (RFC 7386), in which null removes a field. */
const char *rows_patched(const char *quoted, const char *patch);

/* Returns a new reference. */
json_t *rows_parse(const char *quoted);

#endif
