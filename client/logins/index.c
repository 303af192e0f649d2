/* Objects with thousands of members, such as the roles of a mount. */
#include "client/change.h"
#include "client/logins/logins.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct login_entry *)a)->key, ((const struct login_entry *)b)->key);
}

pl_err pl_login_index(struct login_index *out, struct pl_span object, const char *by)
{
    char name[PL_JSON_KEY_BYTES + 1], text[LOGIN_TEXT_SIZE];
    struct pl_span value;
    struct pl_json j;
    *out = (struct login_index){0};
    pl_json_init_wide(&j, object);
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name)) && pl_json_raw(&j, &value);) {
        struct login_entry *more = pl_array_grow(out->entry, out->n, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        out->entry = more;
        struct login_entry *e = &more[out->n++];
        *e = (struct login_entry){.value = value};
        (void)snprintf(e->name, sizeof(e->name), "%.*s", (int)sizeof(e->name) - 1, name);
        e->key = strdup(by && *pl_login_text(text, pl_json_member(value, by)) ? text : name);
        PL_REQUIRE(e->key, NO_MEMORY);
    }
    if (out->n)
        qsort(out->entry, out->n, sizeof(*out->entry), by_key);
    return PL_OK;
}

void pl_login_index_free(struct login_index *index)
{
    for (size_t i = 0; i < index->n; i++)
        free(index->entry[i].key);
    free(index->entry);
    *index = (struct login_index){0};
}

const struct login_entry *pl_login_find(const struct login_index *index, struct pl_span key)
{
    char text[LOGIN_TEXT_SIZE] = "";
    if (!index->n || !key.n || key.n >= sizeof(text))
        return NULL;
    memcpy(text, key.p, key.n);
    const struct login_entry *found = bsearch(&(struct login_entry){.key = text}, index->entry,
                                              index->n, sizeof(*index->entry), by_key);
    pl_wipe(text, sizeof(text)); /* a client may have sent a secret in place of its role */
    return found;
}

bool pl_login_is_repeated(const struct login_index *index, struct pl_span key)
{
    const struct login_entry *e = pl_login_find(index, key);
    return e && ((e > index->entry && by_key(e, e - 1) == 0) ||
                 (e + 1 < index->entry + index->n && by_key(e, e + 1) == 0));
}

pl_err pl_login_with_member(struct pl_wr *out, struct pl_span object, const char *name,
                            struct pl_span value)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(out->max);
    PL_TRY(pl_json_replace(&text, object, name, value));
    if (text.n > 2)
        pl_wr_bytes(out, pl_wr_span(&text));
    return pl_wr_end(out);
}
