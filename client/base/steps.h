/* Counting the steps of long work, for a caller who shows its progress. */
#ifndef PL_CLIENT_BASE_STEPS_H
#define PL_CLIENT_BASE_STEPS_H

#include <stdint.h>

struct pl_steps {
    void (*progress)(void *arg, const char *doing, uint64_t done); /* may be NULL */
    void *arg;
    const char *doing;
    uint64_t done;
};

/* Counts one step. `doing` is a constant, and another one starts a new count. `s` may be NULL. */
static inline void pl_steps_count(struct pl_steps *s, const char *doing)
{
    if (!s || !s->progress)
        return;
    s->done = doing == s->doing ? s->done + 1 : 1;
    s->doing = doing;
    if (s->done % 16 == 1)
        s->progress(s->arg, doing, s->done);
}

#endif
