/* The JSON of a secret's value. jansson would round numbers, or refuse large ones. */
#include "daemons/agent/kv/kv.h"

#include <pthread.h>
#include <string.h>

/* A parsed value can be many times larger than its text, so only one exists at a time. */
static pthread_mutex_t parsing = PTHREAD_MUTEX_INITIALIZER;

/* The length of the string at the start of `text`, with its quotes. */
static size_t string_length(struct pl_span text)
{
    size_t n = 1;
    while (n < text.n && text.p[n] != '"')
        n += text.p[n] == '\\' ? 2 : 1;
    return n < text.n ? n + 1 : text.n;
}

static size_t number_length(struct pl_span text)
{
    size_t n = 0;
    if (text.p[0] == '-' || (text.p[0] >= '0' && text.p[0] <= '9'))
        while (n < text.n && text.p[n] && strchr("+-.0123456789Ee", text.p[n]))
            n++;
    return n;
}

/* Every name and string gets `s` before it, and every number becomes a string of `n` and its
 * digits. NULL without memory. */
static json_t *exact_read(struct pl_span text)
{
    struct pl_wr marked PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_RESPONSE_MAX);
    for (size_t n; text.n; text = pl_span_sub(text, n, text.n - n)) {
        if (text.p[0] == '"') {
            n = string_length(text);
            pl_wr_str(&marked, "\"s");
            pl_wr_bytes(&marked, pl_span_sub(text, 1, n - 1));
        } else if ((n = number_length(text)) > 0) {
            pl_wr_str(&marked, "\"n");
            pl_wr_bytes(&marked, pl_span(text.p, n));
            pl_wr_u8(&marked, '"');
        } else {
            n = 1;
            pl_wr_u8(&marked, text.p[0]);
        }
    }
    return marked.bad ? NULL : json_loadb((const char *)marked.p, marked.n, JSON_ALLOW_NUL, NULL);
}

static pl_err exact_write(struct pl_wr *out, const json_t *value)
{
    struct pl_wr marked PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_RESPONSE_MAX);
    PL_REQUIRE(value && transit_json_write(&marked, value), NO_MEMORY);
    struct pl_span text = pl_wr_span(&marked);
    for (size_t n; text.n; text = pl_span_sub(text, n, text.n - n)) {
        n = text.p[0] == '"' ? string_length(text) : 1;
        const bool number = n > 1 && text.p[1] == 'n';
        if (!number)
            pl_wr_u8(out, text.p[0]);
        if (n > 1)
            pl_wr_bytes(out, pl_span_sub(text, 2, n - 2 - number));
    }
    if (out->bad)
        return TRANSIT_INVALID("a secret may have at most 1 MiB");
    return PL_OK;
}

/* jansson's parser limits the depth of both recursions. */
pl_err kv_merge(json_t *target, json_t *patch) // NOLINT(misc-no-recursion)
{
    for (void *it = json_object_iter(patch); it; it = json_object_iter_next(patch, it)) {
        const char *name = json_object_iter_key(it);
        json_t *value = json_object_iter_value(it);
        if (json_is_null(value)) {
            json_object_del(target, name);
        } else if (!json_is_object(value)) {
            PL_REQUIRE(json_object_set(target, name, value) == 0, NO_MEMORY);
        } else {
            if (!json_is_object(json_object_get(target, name)))
                PL_REQUIRE(json_object_set_new(target, name, json_object()) == 0, NO_MEMORY);
            PL_TRY(kv_merge(json_object_get(target, name), value));
        }
    }
    return PL_OK;
}

static void keep_names(json_t *object, uint32_t depth) // NOLINT(misc-no-recursion)
{
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        json_t *value = json_object_iter_value(it);
        if (depth > 1 && json_object_size(value))
            keep_names(value, depth - 1);
        else
            json_object_iter_set_new(object, it, json_null());
    }
}

bool kv_value_is_valid(struct pl_span value)
{
    if (value.n == 0 || memchr(value.p, 0, value.n) || transit_check_value_count(value) != PL_OK)
        return false;
    pthread_mutex_lock(&parsing);
    json_t *parsed =
        json_loadb((const char *)value.p, value.n, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
    const bool valid = json_is_object(parsed);
    json_decref(parsed);
    pthread_mutex_unlock(&parsing);
    return valid;
}

pl_err kv_value_of(struct pl_wr *out, struct pl_span body, bool in_data)
{
    pthread_mutex_lock(&parsing);
    json_t *all = exact_read(transit_json_text(body));
    const pl_err e = exact_write(out, in_data ? json_object_get(all, "sdata") : all);
    json_decref(all);
    pthread_mutex_unlock(&parsing);
    return e;
}

pl_err kv_value_patch(struct pl_wr *out, struct pl_span value, struct pl_span patch)
{
    pthread_mutex_lock(&parsing);
    json_t *target = exact_read(value), *changes = exact_read(patch);
    pl_err e = target && changes ? kv_merge(target, changes) : PL_FAIL(NO_MEMORY);
    json_decref(changes);
    if (e == PL_OK)
        e = exact_write(out, target);
    json_decref(target);
    pthread_mutex_unlock(&parsing);
    PL_TRY(e);
    if (transit_check_value_count(pl_wr_span(out)) != PL_OK)
        return TRANSIT_INVALID(
            "a secret may have at most %d JSON values, and %d objects and arrays",
            TRANSIT_VALUES_MAX, TRANSIT_CONTAINERS_MAX);
    return PL_OK;
}

pl_err kv_value_names(struct pl_wr *out, struct pl_span value, uint32_t depth)
{
    pthread_mutex_lock(&parsing);
    json_t *names = exact_read(value);
    keep_names(names, depth);
    const pl_err e = exact_write(out, names);
    json_decref(names);
    pthread_mutex_unlock(&parsing);
    return e;
}

pl_err kv_value_field(struct pl_wr *out, struct pl_span body, const char *name, bool as_text)
{
    json_auto_t *all = exact_read(body), *marked = json_sprintf("s%s", name);
    const json_t *field = json_object_get(json_object_get(all, "sdata"), json_string_value(marked));
    if (!field)
        return agent_explain(PL_FAIL(NAME_UNKNOWN),
                             "it has no field %s; leave out --field to see them all", name);
    const char *text = json_string_value(field);
    if (!as_text || !text)
        return exact_write(out, field);
    pl_wr_bytes(out, pl_span(text + 1, json_string_length(field) - 1));
    return pl_wr_end(out);
}
