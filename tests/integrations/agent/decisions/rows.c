#include "rows.h"

#include <stdarg.h>
#include <time.h>

static int64_t date_ms, monotonic_ms = 1000;

void rows_reset_date(void) { date_ms = (int64_t)START_S * 1000; }

void rows_wait_ms(int64_t ms)
{
    date_ms += ms;
    monotonic_ms += ms;
}

FUZZ_DOUBLE(time_t, time, (const time_t *out))
{
    FUZZ_CHECK(!out);
    return date_ms / 1000;
}

FUZZ_DOUBLE(int, clock_gettime, (clockid_t clock, struct timespec *out))
{
    const int64_t ms = clock == CLOCK_REALTIME ? date_ms : monotonic_ms;
    *out = (struct timespec){ms / 1000, ms % 1000 * 1000000};
    return 0;
}

const char *rows_text(const char *format, ...)
{
    static char ring[128][4096];
    static size_t next;
    char *text = ring[next++ % (sizeof(ring) / sizeof(*ring))];
    va_list args;
    va_start(args, format);
    const int n = vsnprintf(text, sizeof(*ring), format, args);
    va_end(args);
    FUZZ_CHECK(n >= 0 && (size_t)n < sizeof(*ring));
    return text;
}

json_t *rows_parse(const char *quoted)
{
    char *text PL_CLEANUP(pl_heap_cleanup) = fuzz_string(pl_span_str(quoted));
    for (char *quote = text; (quote = strchr(quote, '\''));)
        *quote = '"';
    json_t *value = json_loads(text, 0, NULL);
    if (!value)
        CHECK_NAMED(quoted, false);
    return value;
}

const char *rows_patched(const char *quoted, const char *patch)
{
    json_auto_t *value = rows_parse(quoted), *changes = rows_parse(patch);
    FUZZ_CHECK(kv_merge(value, changes) == PL_OK);
    char *text PL_CLEANUP(pl_heap_cleanup) = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
    return rows_text("%s", text ? text : "");
}

const char *rows_json(const char *quoted) { return rows_patched(quoted, "{}"); }

TEST_MAIN()
