#include "deployment/records/linearizable.h"

#include <limits.h>
#include <stdint.h>
#include <string.h>

enum { DEAD_ENDS = 1 << 16 };

struct search {
    const struct operation *op;
    size_t n;
    bool done[OPERATIONS];
    uint64_t dead_end[DEAD_ENDS]; /* digests of `done` and a state */
};

static uint64_t mix(uint64_t x)
{
    for (int i = 0; i < 3; i++)
        x = (x ^ x >> 29) * 6364136223846793005U + 1;
    return x ^ x >> 32;
}

static bool continues(struct search *s, unsigned state, uint64_t done)
{
    const uint64_t digest = done ^ mix(OPERATIONS + (uint64_t)state);
    unsigned first_end = UINT_MAX;
    for (size_t i = 0; i < s->n; i++)
        if (!s->done[i] && s->op[i].end && s->op[i].end < first_end)
            first_end = s->op[i].end;
    if (first_end == UINT_MAX || s->dead_end[digest % DEAD_ENDS] == digest)
        return first_end == UINT_MAX;
    for (size_t i = 0; i < s->n; i++) {
        const struct operation *op = &s->op[i];
        if (s->done[i] || op->start > first_end)
            continue;
        s->done[i] = true;
        for (const struct move *m = op->move; m < op->move + op->moves; m++)
            if (m->from == state && (op->end || m->to != state) &&
                continues(s, m->to, done ^ mix(i)))
                return true;
        s->done[i] = false;
    }
    s->dead_end[digest % DEAD_ENDS] = digest;
    return false;
}

bool is_linearizable(const struct operation *op, size_t n)
{
    static struct search s;
    memset(&s, 0, sizeof(s));
    s.op = op;
    s.n = n;
    return continues(&s, 0, 0);
}
