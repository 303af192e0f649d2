#include "platform/tee/internal.h"
#include "platform/failure.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct pl_tee_device {
    const struct pl_tee_backend *ops;
    void *dev;
    struct pl_tee_self self;
};

const char *pl_tee_detail(void) { return pl_failure_last()->detail; }

pl_err pl_tee_explain(pl_err e, const char *format, ...)
{
    char detail[PL_DETAIL_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof(detail), format, arguments);
    va_end(arguments);
    return pl_failure_set(e, detail, (struct pl_diagnosis){0});
}

/* A back end is called between these two. Evidence is also fetched in the middle of other work,
 * whose failure must outlast a call that succeeds. */
static struct pl_failure begin_call(void)
{
    const struct pl_failure before = *pl_failure_last();
    pl_failure_clear();
    return before;
}

static pl_err end_call(pl_err e, const struct pl_failure *before)
{
    if (e == PL_OK)
        (void)pl_failure_restore(before);
    return pl_failure_set(e, pl_failure_last()->detail, (struct pl_diagnosis){0});
}

void pl_tee_files_free(struct pl_tee_files *f)
{
    if (!f)
        return;
    pl_wr_free(&f->mem);
    f->n = 0;
}

struct pl_span pl_tee_file(const struct pl_tee_files *f, const char *name)
{
    for (size_t i = 0; i < f->n; i++)
        if (strcmp(f->file[i].name, name) == 0)
            return f->file[i].bytes;
    return pl_span(NULL, 0);
}

const char *pl_tee_names(void)
{
    static char text[128];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    for (size_t i = 0; pl_tee_table[i]; i++) {
        pl_wr_str(&w, i ? ", " : "");
        pl_wr_str(&w, pl_tee_table[i]->name);
    }
    text[w.n] = '\0';
    return w.n ? text : "none";
}

pl_err pl_tee_open(struct pl_tee_device **out, const char *name)
{
    *out = NULL;
    const struct pl_failure earlier = begin_call();
    pl_err e = PL_FAIL(TEE_NONE);
    struct pl_tee_device *t = calloc(1, sizeof(*t));
    PL_REQUIRE(t, NO_MEMORY);
    for (size_t i = 0; pl_tee_table[i] && pl_err_code(e) == PL_E_TEE_NONE; i++) {
        t->ops = pl_tee_table[i];
        if (!name || strcmp(name, t->ops->name) == 0)
            e = t->ops->open(&t->dev, &t->self);
        const enum pl_code code = pl_err_code(e);
        const bool is_named = name && strcmp(name, t->ops->name) == 0;
        if (is_named && code == PL_E_TEE_NONE && t->ops->if_absent && !*pl_tee_detail())
            e = pl_tee_explain(e, "%s", t->ops->if_absent);
        if (!name && t->ops->ambient && (code == PL_E_TEE_ACCESS || code == PL_E_TEE_SETUP))
            e = PL_FAIL(TEE_NONE); /* the detail still says why */
    }
    if (e != PL_OK) {
        free(t);
        return end_call(e, &earlier);
    }
    *out = t;
    return end_call(PL_OK, &earlier);
}

void pl_tee_close(struct pl_tee_device *t)
{
    if (!t)
        return;
    t->ops->close(t->dev);
    free(t);
}

const struct pl_tee_self *pl_tee_self(const struct pl_tee_device *t) { return &t->self; }

/* Checks what a back end appended after `before`, and takes it back on any error. */
static pl_err finish_evidence(struct pl_wr *out, size_t before, pl_err e)
{
    if (e == PL_OK && (out->n == before || out->n - before > PL_TEE_EVIDENCE_MAX))
        e = PL_FAIL(TEE_DEVICE);
    if (e == PL_OK)
        e = pl_wr_end(out);
    if (e != PL_OK)
        out->n = before;
    return e;
}

pl_err pl_tee_evidence(struct pl_tee_device *t, struct pl_wr *out,
                       const uint8_t report_data[static PL_TEE_REPORT_DATA_BYTES],
                       unsigned timeout_ms)
{
    size_t before = out->n;
    const struct pl_failure earlier = begin_call();
    const pl_err e = t->ops->evidence(t->dev, out, report_data, timeout_ms);
    return end_call(finish_evidence(out, before, e), &earlier);
}

pl_err pl_tee_evidence_fields(struct pl_tee_device *t, struct pl_wr *out,
                              const struct pl_tee_fields *fields, unsigned timeout_ms)
{
    size_t before = out->n;
    const struct pl_failure earlier = begin_call();
    PL_REQUIRE(t->ops->evidence_fields, TEE_NONE);
    PL_REQUIRE(fields->nonce.n <= PL_TEE_NONCE_MAX && fields->user_data.n <= PL_TEE_USER_DATA_MAX &&
                   fields->public_key.n <= PL_TEE_PUBLIC_KEY_MAX,
               TEE_REFUSED);
    const pl_err e = t->ops->evidence_fields(t->dev, out, fields, timeout_ms);
    return end_call(finish_evidence(out, before, e), &earlier);
}

pl_err pl_tee_seal_key(struct pl_tee_device *t, uint8_t out[static PL_TEE_SEAL_KEY_BYTES],
                       struct pl_span label, const char *sealer)
{
    PL_ASSERT(label.n >= 1 && label.n <= PL_TEE_LABEL_MAX);
    const struct pl_failure earlier = begin_call();
    PL_REQUIRE(t->ops->seal_key, TEE_NO_SEALING);
    return end_call(t->ops->seal_key(t->dev, out, label, sealer), &earlier);
}

void pl_tee_sealer(const struct pl_tee_device *t, char out[static PL_TEE_SEALER_SIZE],
                   const char *previous)
{
    if (t->ops->sealer)
        t->ops->sealer(t->dev, out, previous);
    else
        (void)snprintf(out, PL_TEE_SEALER_SIZE, "%s", t->self.tee);
}

pl_err pl_tee_check_sealing(struct pl_tee_device *t)
{
    const struct pl_failure earlier = begin_call();
    return end_call(t->ops->check_sealing ? t->ops->check_sealing(t->dev) : PL_OK, &earlier);
}

pl_err pl_tee_measured(struct pl_tee_device *t, struct pl_tee_files *out)
{
    *out = (struct pl_tee_files){.mem = pl_wr_heap(PL_TEE_FILES_BYTES_MAX)};
    const struct pl_failure earlier = begin_call();
    pl_err e = t->ops->measured ? t->ops->measured(t->dev, out) : PL_OK;
    if (e != PL_OK)
        pl_tee_files_free(out);
    return end_call(e, &earlier);
}
