/* Reads the JSON files of ../shared/vectors/frost. */
#ifndef PL_TESTS_THRESHOLD_VECTORS_H
#define PL_TESTS_THRESHOLD_VECTORS_H

#include "test.h"

#include <jansson.h>

/* Skips the test and returns NULL if the vectors are absent. */
static inline json_t *load_vectors(const char *name)
{
    const char *path = test_shared(name);
    if (!path) {
        test_skip("no ../shared/vectors");
        return NULL;
    }
    json_t *root = json_load_file(path, 0, NULL);
    CHECK(root != NULL);
    return root;
}

static inline json_t *item(const json_t *object, const char *array, size_t index)
{
    return json_array_get(json_object_get(object, array), index);
}

static inline struct pl_span hex_of(const json_t *string)
{
    PL_ASSERT(json_is_string(string));
    return test_hex(json_string_value(string));
}

static inline struct pl_span hex(const json_t *object, const char *member)
{
    return hex_of(json_object_get(object, member));
}

#endif
