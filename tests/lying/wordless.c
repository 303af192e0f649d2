/* A vault whose refusals say nothing in words: each has the same title and detail, and no trace. */
#include "api/api.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
typeof(pl_api_write) __real_pl_api_write, __wrap_pl_api_write;

pl_err __wrap_pl_api_write(enum pl_api_msg kind, struct pl_wr *w, const void *m)
{
    if (kind != PL_API_problem)
        return __real_pl_api_write(kind, w, m);
    struct pl_api_problem p = *(const struct pl_api_problem *)m;
    p.title = p.detail = "lorem ipsum";
    p.has_detail = true;
    p.has_trace = false;
    return __real_pl_api_write(kind, w, &p);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
