/* Reading a file, and remembering which file an error is about. */
#include "platform/input/internal.h"
#include "platform/platform.h"

#include <stdio.h>

struct record {
    pl_err error;
    struct pl_input_fault fault;
};

/* Looking for an optional file must not displace what is known about another file's content. */
static struct record *record_for(pl_err e)
{
    static thread_local struct record missing, other;
    return pl_err_code(e) == PL_E_FILE_MISSING ? &missing : &other;
}

pl_err pl_input_blame(pl_err e, const char *path, struct pl_input_place place, const char *cause)
{
    if (e == PL_OK)
        return e;
    struct pl_input_fault *f = &record_for(e)->fault;
    record_for(e)->error = e;
    if (place.line)
        snprintf(f->where, sizeof(f->where), "%s:%u:%u", path, place.line, place.column);
    else
        snprintf(f->where, sizeof(f->where), "%s", path);
    snprintf(f->cause, sizeof(f->cause), "%s", cause);
    return e;
}

const struct pl_input_fault *pl_input_fault(pl_err e)
{
    return e == record_for(e)->error && record_for(e)->fault.where[0] ? &record_for(e)->fault
                                                                      : NULL;
}

/* Writing shares the error values of pl_file_read. With values of its own, a read whose failure
 * the caller ignored is never blamed for a later write. */
static pl_err own_error(pl_err e)
{
    switch ((int)pl_err_code(e)) {
    case PL_E_FILE_MISSING:
        return PL_FAIL(FILE_MISSING);
    case PL_E_FILE_ACCESS:
        return PL_FAIL(FILE_ACCESS);
    case PL_E_FILE_KIND:
        return PL_FAIL(FILE_KIND);
    case PL_E_FILE_SIZE:
        return PL_FAIL(FILE_SIZE);
    default:
        return PL_FAIL(FILE_IO);
    }
}

static pl_err read_failed(pl_err e, const char *path, size_t max)
{
    char cause[64] = "";
    if (pl_err_code(e) == PL_E_FILE_SIZE)
        snprintf(cause, sizeof(cause), "the limit is %zu bytes", max);
    return pl_input_blame(own_error(e), path, (struct pl_input_place){0}, cause);
}

static pl_err read_terminated(struct pl_wr *out, const char *path, size_t max)
{
    *out = pl_wr_heap(max + 1);
    PL_TRY(pl_file_read(out, path, max));
    pl_wr_u8(out, 0);
    PL_TRY(pl_wr_end(out));
    out->n--;
    return PL_OK;
}

pl_err pl_input_read_bytes(struct pl_wr *out, const char *path, size_t max)
{
    const pl_err e = read_terminated(out, path, max);
    return e == PL_OK ? e : read_failed(e, path, max);
}

pl_err pl_input_read(struct pl_wr *out, const char *path, size_t max)
{
    const pl_err e = read_terminated(out, path, 4 * max + 8); /* room for UTF-32 */
    if (e != PL_OK)
        return read_failed(e, path, max);
    pl_input_text(out);
    return out->n <= max ? pl_wr_end(out) : read_failed(PL_FAIL(FILE_SIZE), path, max);
}

pl_err pl_input_read_lines(struct pl_wr *out, const char *path, size_t max)
{
    PL_TRY(pl_input_read(out, path, max));
    while (out->n && pl_input_is_space(out->p[out->n - 1]))
        out->n--;
    pl_wr_bytes(out, PL_ARR("\n"));
    PL_TRY(pl_wr_end(out));
    out->n--;
    return PL_OK;
}
