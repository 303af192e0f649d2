#include "platform/failure.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static thread_local struct pl_failure last;

const struct pl_failure *pl_failure_last(void) { return &last; }

const char *pl_failure_detail(pl_err e) { return e == last.error ? last.detail : ""; }

struct pl_diagnosis pl_failure_diagnosis(pl_err e)
{
    return e == last.error ? last.diagnosis : (struct pl_diagnosis){0};
}

void pl_failure_clear(void)
{
    last.error = NULL;
    last.detail[0] = '\0';
    last.diagnosis = (struct pl_diagnosis){0};
}

pl_err pl_failure_set(pl_err e, const char *detail, struct pl_diagnosis diagnosis)
{
    if (e == PL_OK)
        return e;
    const size_t n = strnlen(detail, sizeof(last.detail) - 1);
    memmove(last.detail, detail, n);
    last.detail[n] = '\0';
    last.error = e;
    last.diagnosis = diagnosis;
    return e;
}

void pl_failure_keep(struct pl_failure *out, pl_err e)
{
    out->error = e;
    memcpy(out->detail, last.detail, strlen(last.detail) + 1);
    out->diagnosis = pl_failure_diagnosis(e);
}

pl_err pl_failure_restore(const struct pl_failure *kept)
{
    return pl_failure_set(kept->error, kept->detail, kept->diagnosis);
}

void pl_failure_qualify(enum pl_caveat caveat) { last.diagnosis.caveat = caveat; }

void pl_warning_add(struct pl_warning *w, enum pl_caveat caveat, const char *format, ...)
{
    char clause[PL_DETAIL_SIZE];
    const size_t n = strlen(w->text), room = sizeof(w->text) - n;
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(clause, sizeof(clause), format, ap);
    va_end(ap);
    (void)snprintf(w->text + n, room, "%s%.*s", n && *clause ? "; " : "", (int)room, clause);
    if (w->caveat == PL_CAVEAT_NONE)
        w->caveat = caveat;
}

pl_err pl_warning_publish(const struct pl_warning *w, pl_err e)
{
    if (e != PL_OK)
        return e;
    pl_failure_clear();
    if (*w->text)
        (void)pl_failure_set(PL_FAIL(KEYS_SOME), w->text,
                             (struct pl_diagnosis){.caveat = w->caveat});
    return PL_OK;
}

bool pl_diagnosis_blames(const struct pl_diagnosis *d, const uint8_t vault_id[static 32])
{
    return d->has_culprit && memcmp(d->culprit, vault_id, sizeof(d->culprit)) == 0;
}
