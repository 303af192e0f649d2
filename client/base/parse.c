/* Parses messages, searches lists, and formats times. */
#include "client/base/common.h"

#include <stdio.h>
#include <stdlib.h>

pl_err pl_parse(struct pl_parsed *p, enum pl_api_msg kind, void *out_message, struct pl_span text)
{
    const size_t size = pl_api_scratch(kind) + 64;
    p->scratch = malloc(size);
    PL_REQUIRE(p->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(p->scratch, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    return pl_api_read(kind, out_message, &in);
}

pl_err pl_parse_answer(struct pl_parsed *p, enum pl_api_msg kind, void *out_message,
                       const struct pl_hsm_result *answer)
{
    PL_TRY(pl_result_check(answer));
    return pl_parse(p, kind, out_message, pl_result_span(answer));
}

void pl_parsed_free(struct pl_parsed *p)
{
    free(p->scratch);
    p->scratch = NULL;
}

struct pl_json_cursor pl_json_cursor(struct pl_span text, bool (*enter)(struct pl_json *))
{
    struct pl_json_cursor c;
    pl_json_init(&c.json, text);
    enter(&c.json);
    return c;
}

bool pl_json_array_has(struct pl_span array, struct pl_span element)
{
    PL_EACH_ELEMENT(e, array)
        if (pl_span_eq(e.value, element))
            return true;
    return false;
}

bool pl_json_key_copy(struct pl_json *j, char *out, size_t size)
{
    struct pl_span key;
    if (!pl_json_key(j, &key))
        return false;
    (void)snprintf(out, size, "%.*s", (int)key.n, (const char *)key.p);
    return true;
}

bool pl_spans_have(struct pl_spans list, struct pl_span element)
{
    for (size_t i = 0; i < list.n; i++)
        if (pl_span_eq(list.v[i], element))
            return true;
    return false;
}

struct pl_date pl_date(int64_t s)
{
    struct pl_date date;
    pl_time_format(date.text, s);
    return date;
}
