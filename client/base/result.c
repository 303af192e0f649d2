/* Results, error details, and structs that callers fill. */
#include "client/base/common.h"
#include "private/threshold.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct pl_site no_memory_site = {PL_E_NO_MEMORY, __LINE__, __FILE_NAME__, false};
static struct pl_hsm_result no_memory = {.error = &no_memory_site};

const char *pl_hsm_detail(void) { return pl_failure_last()->detail; }

void pl_hsm_enter(void) { pl_failure_clear(); }

pl_err pl_hsm_explain(pl_err e, const char *format, ...)
{
    char text[PL_DETAIL_SIZE]; /* an argument may be the present detail */
    va_list ap;
    if (e == PL_OK)
        return e;
    va_start(ap, format);
    vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    return pl_failure_set(e, text, pl_failure_diagnosis(e));
}

pl_err pl_explain_at(pl_err e, const char *subject)
{
    return pl_hsm_explain(e, "%s%s%s", subject, *pl_hsm_detail() ? ": " : "", pl_hsm_detail());
}

pl_err pl_hsm_copy_sized(void *out, size_t out_size, const void *given)
{
    size_t size = 0;
    memset(out, 0, out_size);
    if (given) {
        memcpy(&size, given, sizeof(size));
        if (size < sizeof(size) || size > 4096)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a struct's `size` member is not set");
        if (size > out_size &&
            !pl_span_zero(pl_span((const uint8_t *)given + out_size, size - out_size)))
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "an option needs a newer libpleiad");
        memcpy(out, given, size < out_size ? size : out_size);
    }
    memcpy(out, &out_size, sizeof(out_size));
    return PL_OK;
}

struct pl_hsm_result *pl_result_new(struct pl_span bytes, uint32_t version)
{
    struct pl_hsm_result *r = malloc(sizeof(*r) + bytes.n + 1);
    if (!r)
        return &no_memory;
    *r = (struct pl_hsm_result){
        .error = PL_OK, .version = version, .n = bytes.n, .bytes = (uint8_t *)(r + 1)};
    if (bytes.n)
        memcpy(r->bytes, bytes.p, bytes.n);
    r->bytes[bytes.n] = '\0';
    return r;
}

struct pl_hsm_result *pl_result_diagnosed(pl_err e, const char *detail, struct pl_diagnosis d)
{
    struct pl_hsm_result *r = pl_result_new(pl_span_str(detail), 0);
    if (r != &no_memory) {
        r->error = e;
        r->diagnosis = d;
    }
    return r;
}

struct pl_hsm_result *pl_result_failed(pl_err e, const char *detail)
{
    return pl_result_diagnosed(e, detail, (struct pl_diagnosis){0});
}

struct pl_hsm_result *pl_result_of_failure(pl_err e)
{
    return pl_result_diagnosed(e, pl_hsm_detail(), pl_failure_diagnosis(e));
}

pl_err pl_result_check(const struct pl_hsm_result *r)
{
    return pl_failure_set(r->error, pl_hsm_result_detail(r), r->diagnosis);
}

struct pl_hsm_result *pl_result_list(size_t items)
{
    struct pl_hsm_result *r = pl_result_new((struct pl_span){0}, 0);
    if (r == &no_memory || items == 0)
        return r;
    r->item = calloc(items, sizeof(struct pl_hsm_result *));
    if (!r->item) {
        free(r);
        return &no_memory;
    }
    r->items = items;
    return r;
}

static void free_one(struct pl_hsm_result *r)
{
    if (!r || r == &no_memory)
        return;
    pl_wipe(r->bytes, r->n);
    free(r->item);
    free(r);
}

void pl_hsm_result_free(struct pl_hsm_result *r)
{
    for (size_t i = 0; r && i < r->items; i++)
        free_one(r->item[i]);
    free_one(r);
}

pl_err pl_result_deliver(struct pl_hsm_result **out, struct pl_hsm_result *r)
{
    const pl_err e = pl_result_check(r);
    if (e == PL_OK && out)
        *out = r;
    else
        pl_hsm_result_free(r);
    return e;
}

pl_err pl_result_of(struct pl_hsm_result **out, const struct pl_wr *w, uint32_t version)
{
    PL_TRY(pl_wr_end(w));
    return pl_result_deliver(out, pl_result_new(pl_wr_span(w), version));
}

pl_err pl_hsm_result_error(const struct pl_hsm_result *r) { return r->error; }

const char *pl_hsm_result_detail(const struct pl_hsm_result *r)
{
    return r->error != PL_OK && r->bytes ? (const char *)r->bytes : "";
}

const void *pl_hsm_result_bytes(const struct pl_hsm_result *r, size_t *out_n)
{
    const bool ok = r->error == PL_OK;
    if (out_n)
        *out_n = ok ? r->n : 0;
    return ok ? (const void *)r->bytes : "";
}

uint32_t pl_hsm_result_version(const struct pl_hsm_result *r) { return r->version; }
bool pl_hsm_result_is_fresh(const struct pl_hsm_result *r) { return r->fresh; }

size_t pl_hsm_result_count(const struct pl_hsm_result *r) { return r->items; }

const struct pl_hsm_result *pl_hsm_result_item(const struct pl_hsm_result *r, size_t i)
{
    return i < r->items ? r->item[i] : NULL;
}
