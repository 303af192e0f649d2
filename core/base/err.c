#include "base/err.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct pl_site pl_site_ok = {PL_E_OK, 0, "", false};

struct code_row {
    const char *name, *text;
    enum pl_class class_;
    int http;
    bool retry;
    enum pl_outlook outlook;
    enum pl_topic topic;
};

static const struct code_row codes[] = {
#define PL_ERR(name, class_, http, retry, outlook, topic, text)                                    \
    {#name, text, PL_C_##class_, http, retry, PL_OUTLOOK_##outlook, PL_TOPIC_##topic},
#include "base/err.def"
#undef PL_ERR
};

static const struct code_row *row(enum pl_code c)
{
    return (unsigned)c < PL_E_COUNT ? &codes[c] : &codes[PL_E_BUG];
}

enum pl_code pl_err_code(pl_err e) { return e ? e->code : PL_E_BUG; }
enum pl_class pl_err_class(pl_err e) { return row(pl_err_code(e))->class_; }
const char *pl_code_name(enum pl_code c) { return row(c)->name; }
const char *pl_code_text(enum pl_code c) { return row(c)->text; }
int pl_code_http(enum pl_code c) { return row(c)->http; }
bool pl_code_retry(enum pl_code c) { return row(c)->retry; }
enum pl_class pl_code_class(enum pl_code c) { return row(c)->class_; }
enum pl_outlook pl_code_outlook(enum pl_code c) { return row(c)->outlook; }
enum pl_outlook pl_err_outlook(pl_err e)
{
    return (e ? e->for_now : false) ? PL_OUTLOOK_TEMPORARY : pl_code_outlook(pl_err_code(e));
}
enum pl_topic pl_code_topic(enum pl_code c) { return row(c)->topic; }

enum pl_code pl_code_named(const char *name)
{
    for (unsigned c = 0; c < PL_E_COUNT; c++)
        if (strcmp(codes[c].name, name) == 0)
            return (enum pl_code)c;
    return PL_E_BUG;
}

const char *pl_class_name(enum pl_class c)
{
    static const char *const names[] = {
        "BUG",   "OK",    "INVALID", "DENIED",  "NOT_FOUND", "CONFLICT", "LOCKED",
        "AGAIN", "LIMIT", "PEER",    "STORAGE", "CRYPTO",    "CORRUPT",
    };
    return (unsigned)c < sizeof(names) / sizeof(*names) ? names[c] : names[PL_C_BUG];
}

void pl_assert_failed(const char *cond, const char *file, int line)
{
    fprintf(stderr, "pleiad: %s:%d: broken contract: %s\n", file, line, cond);
    abort();
}
