/* What every layer of the library uses: results, parsing, files and vault ids. */
#ifndef PL_CLIENT_BASE_COMMON_H
#define PL_CLIENT_BASE_COMMON_H

#include "api/api.h"
#include "client/text.h"
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/key.h"

static_assert((int)PL_DETAIL_SIZE == (int)PL_REPORT_LINE, "a detail holds a line of a report");

/* ---- result.c -------------------------------------------------------------------------------- */

struct pl_hsm_result {
    pl_err error;
    uint32_t version;
    bool fresh;                    /* see pl_hsm_result_is_fresh() */
    char lagging[9];               /* see pl_rotation_lagging() */
    int status;                    /* HTTP, of an answer in a round; 0: there was no response */
    struct pl_diagnosis diagnosis; /* of an error */
    struct pl_hsm_result **item;
    size_t items;
    size_t n; /* of `bytes`, which hold the detail when there is an error */
    uint8_t *bytes;
};

/* These four never return NULL: without memory, the result is the error NO_MEMORY. */
struct pl_hsm_result *pl_result_new(struct pl_span bytes, uint32_t version);
struct pl_hsm_result *pl_result_failed(pl_err e, const char *detail);
struct pl_hsm_result *pl_result_diagnosed(pl_err e, const char *detail, struct pl_diagnosis d);
struct pl_hsm_result *pl_result_list(size_t items); /* the caller sets each item */
/* Ends a blocking call: returns the result's error and sets the thread's detail. Moves a successful
 * result to *out if `out` is not NULL, and frees it otherwise. */
PL_CHECKED pl_err pl_result_deliver(struct pl_hsm_result **out, struct pl_hsm_result *r);
/* Delivers the contents of a writer. */
PL_CHECKED pl_err pl_result_of(struct pl_hsm_result **out, const struct pl_wr *w, uint32_t version);

/* Returns the result's error, which becomes the thread's failure. */
pl_err pl_result_check(const struct pl_hsm_result *r);
/* A result with the error `e`, and with the thread's detail and diagnosis. */
struct pl_hsm_result *pl_result_of_failure(pl_err e);

/* Puts a file or another subject before the thread's detail unless `e` is success. Returns `e`. */
pl_err pl_explain_at(pl_err e, const char *subject);

/* Starts a public function: clears the thread's failure. */
void pl_hsm_enter(void);
/* The struct that `p` points to, or one with all defaults if `p` is NULL. */
#define PL_OR_DEFAULTS(p) ((p) ? *(p) : (typeof_unqual(*(p))){})

/* Copies a size-prefixed struct of pleiad/sdk.h, which may be NULL, older or newer. CALL_ARGUMENT
 * when it has no size or sets members that this library does not know. */
PL_CHECKED pl_err pl_hsm_copy_sized(void *out, size_t out_size, const void *given);

static inline struct pl_span pl_span_of(struct pl_bytes b) { return pl_span(b.p, b.n); }
static inline size_t pl_count_bits(uint64_t set) { return (size_t)__builtin_popcountll(set); }
static inline struct pl_bytes pl_bytes_of(struct pl_span s) { return (struct pl_bytes){s.p, s.n}; }
static inline struct pl_span pl_result_span(const struct pl_hsm_result *r)
{
    return pl_span(r->bytes, r->n);
}

/* Makes room for one more element after the n of an array that only this function allocates. The
 * room doubles at each power of two. NULL leaves the array as it is. */
static inline void *pl_array_grow(void *array, size_t n, size_t each)
{
    return n & (n - 1) ? array : reallocarray(array, n ? 2 * n : 1, each);
}

/* ---- parse.c --------------------------------------------------------------------------------- */

/* A message of api.def with the memory behind it. */
struct pl_parsed {
    void *scratch;
};
/* *out_message borrows from `p` and from `text`. Free `p` in any case. */
PL_CHECKED pl_err pl_parse(struct pl_parsed *p, enum pl_api_msg kind, void *out_message,
                           struct pl_span text);
/* The same for a vault's answer. Its error, if it has one, becomes the thread's failure. */
PL_CHECKED pl_err pl_parse_answer(struct pl_parsed *p, enum pl_api_msg kind, void *out_message,
                                  const struct pl_hsm_result *answer);
void pl_parsed_free(struct pl_parsed *p);

/* Loops over the elements of a JSON array, or the fields of an object. They end without an error at
 * text of any other form, so they suit documents that have been checked. */
struct pl_json_cursor {
    struct pl_json json;
    struct pl_span value; /* as it stands in the text */
    char name[PL_JSON_KEY_BYTES + 1];
};
struct pl_json_cursor pl_json_cursor(struct pl_span text, bool (*enter)(struct pl_json *));
/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is declared here. */
#define PL_EACH_ELEMENT(e, array)                                                                  \
    for (struct pl_json_cursor e = pl_json_cursor(array, pl_json_array);                           \
         pl_json_item(&(e).json) && pl_json_raw(&(e).json, &(e).value);)
#define PL_EACH_FIELD(f, object)                                                                   \
    for (struct pl_json_cursor f = pl_json_cursor(object, pl_json_object);                         \
         pl_json_key_copy(&(f).json, (f).name, sizeof((f).name)) &&                                \
         pl_json_raw(&(f).json, &(f).value);)
/* NOLINTEND(bugprone-macro-parentheses) */
/* pl_json_key(), with a terminated copy of the name, which reading the value does not overwrite. */
bool pl_json_key_copy(struct pl_json *j, char *out, size_t size);
/* Whether an element of a JSON array has exactly this text. */
bool pl_json_array_has(struct pl_span array, struct pl_span element);
bool pl_spans_have(struct pl_spans list, struct pl_span element);

/* A time as pl_time_format() writes it. The text of a result that is not stored lasts until the end
 * of the expression. */
struct pl_date {
    char text[PL_TIME_LEN + 1];
};
struct pl_date pl_date(int64_t s);

/* ---- file.c ---------------------------------------------------------------------------------- */

/* FILE_KIND when the path does not fit. */
PL_CHECKED pl_err pl_hsm_join(char out[static PL_HSM_PATH_SIZE], const char *first,
                              const char *second);
/* Whether there is a file at the path that pl_hsm_join() gives. */
bool pl_hsm_has_file(const char *first, const char *second);
/* Whether anything is at the path, or that cannot be determined. */
bool pl_file_there(const char *path);
/* Removes a file that may not exist. */
PL_CHECKED pl_err pl_remove_file(const char *path);
/* Replaces the path of a symbolic link by that of its target, which is the file to rewrite. */
PL_CHECKED pl_err pl_follow_link(char path[static PL_HSM_PATH_SIZE]);
/* Locks a file until *out_fd is closed. Close that also after an error, unless it is negative.
 * DESCRIPTOR_BUSY. */
PL_CHECKED pl_err pl_update_lock(int *out_fd, const char *descriptor);

/* ---- vault_id.c ------------------------------------------------------------------------------ */

/* The 64 hex digits of an id or a digest. Like a short id, the text of a result that is not stored
 * lasts until the end of the expression. */
struct pl_hex32 {
    char text[65];
};
struct pl_hex32 pl_hex32(const uint8_t bytes[static 32]);
/* The first 8 hex digits of a vault's id. */
struct pl_short_id {
    char text[9];
};
struct pl_short_id pl_short_id(const struct pl_place *place);
struct pl_short_id pl_short_id_of(const uint8_t vault_id[static PL_ID_BYTES]);
/* Whether the text is 8 to 64 hex digits. NULL is not. */
bool pl_is_id_prefix(const char *text);
/* CALL_ARGUMENT unless all of these are. */
PL_CHECKED pl_err pl_require_id_prefixes(const char *const *text, size_t n);
bool pl_id_starts_with(const uint8_t id[static PL_ID_BYTES], const char *prefix);
/* The only place with this prefix; NULL if there is none, or more than one. */
const struct pl_place *pl_find_place(const struct pl_place *place, size_t n, const char *prefix);
/* The list's address of this vault, or else the one that is given. */
struct pl_place pl_newest_place(struct pl_place known, const struct pl_place *place, size_t n);

#endif
