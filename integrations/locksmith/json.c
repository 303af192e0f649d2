/* JSON trees for bundles, and their canonical CBOR hash. */
#include "integrations/locksmith/bundle.h"
#include "integrations/locksmith/primitives.h"

#include "base/cbor.h"

#include <stdlib.h>
#include <string.h>

enum { DEPTH_MAX = 8 };

pl_err pl_ls_json_parse(json_t **out, struct pl_span text)
{
    json_error_t error;
    *out = json_loadb(text.n ? (const char *)text.p : "", text.n, JSON_REJECT_DUPLICATES, &error);
    PL_LS_REQUIRE(*out, BUNDLE_FORMAT, "invalid JSON in line %d, column %d: %s", error.line,
                  error.column, error.text);
    return PL_OK;
}

static int append(const char *bytes, size_t n, void *writer)
{
    pl_wr_bytes(writer, pl_span(bytes, n));
    return 0;
}

pl_err pl_ls_json_dump(struct pl_wr *out, const json_t *value)
{
    PL_REQUIRE(value && json_dump_callback(value, append, out, JSON_COMPACT) == 0, NO_MEMORY);
    pl_wr_u8(out, '\n');
    return pl_wr_end(out);
}

void pl_ls_json_free(json_t **value)
{
    json_decref(*value);
    *value = NULL;
}

json_t *pl_ls_json_from_bytes(struct pl_span bytes)
{
    json_t *array = json_array();
    for (size_t i = 0; array && i < bytes.n; i++)
        if (json_array_append_new(array, json_integer(bytes.p[i])) != 0)
            pl_ls_json_free(&array);
    return array;
}

bool pl_ls_json_to_bytes(struct pl_wr *out, const json_t *array)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *item = json_array_get(array, i);
        json_int_t value = json_integer_value(item);
        if (!json_is_integer(item) || value < 0 || value > 255)
            return false;
        pl_wr_u8(out, (uint8_t)value);
    }
    return json_is_array(array) && !out->bad;
}

bool pl_ls_json_to_exact(uint8_t *out, size_t n, const json_t *array)
{
    struct pl_wr w = pl_wr_fixed(out, n);
    return pl_ls_json_to_bytes(&w, array) && w.n == n;
}

struct pl_span pl_ls_json_text(const json_t *string)
{
    return pl_span(json_string_value(string), json_string_length(string));
}

static int by_length_then_bytes(const void *left, const void *right)
{
    const char *a = *(const char *const *)left, *b = *(const char *const *)right;
    size_t a_n = strlen(a), b_n = strlen(b);
    if (a_n != b_n)
        return a_n < b_n ? -1 : 1;
    return strcmp(a, b);
}

static bool put_value(struct pl_wr *w, json_t *value, unsigned depth);

static bool put_object(struct pl_wr *w, json_t *object, unsigned depth)
{
    size_t n = 0;
    const char **keys = calloc(json_object_size(object) + 1, sizeof(*keys));
    if (!keys)
        return false;
    for (void *i = json_object_iter(object); i; i = json_object_iter_next(object, i))
        keys[n++] = json_object_iter_key(i);
    qsort((void *)keys, n, sizeof(*keys), by_length_then_bytes);
    pl_cbor_put(w, PL_CBOR_MAP, n);
    bool ok = true;
    for (size_t i = 0; ok && i < n; i++) {
        pl_cbor_put_text(w, keys[i]);
        ok = put_value(w, json_object_get(object, keys[i]), depth + 1);
    }
    free((void *)keys);
    return ok;
}

static bool put_value(struct pl_wr *w, json_t *value, unsigned depth)
{
    if (depth > DEPTH_MAX)
        return false;
    if (json_is_object(value))
        return put_object(w, value, depth);
    if (json_is_string(value)) {
        pl_cbor_put_text(w, json_string_value(value));
        return true;
    }
    if (json_is_integer(value)) {
        pl_cbor_put(w, PL_CBOR_UINT, (uint64_t)json_integer_value(value));
        return json_integer_value(value) >= 0;
    }
    pl_cbor_put(w, PL_CBOR_ARRAY, json_array_size(value));
    for (size_t i = 0; i < json_array_size(value); i++)
        if (!put_value(w, json_array_get(value, i), depth + 1))
            return false;
    return json_is_array(value);
}

pl_err pl_ls_cbor_hash(uint8_t out[static 32], json_t *value)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    PL_LS_REQUIRE(put_value(&w, value, 0), BUNDLE_FORMAT,
                  "it may contain only objects, arrays, strings and unsigned integers");
    PL_TRY(pl_wr_end(&w));
    const struct pl_span encoded = pl_wr_span(&w);
    pl_ls_sha256(out, &encoded, 1);
    return PL_OK;
}
