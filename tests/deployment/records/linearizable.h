/* Whether a history of one register is linearizable, by the search of Wing and Gong. A state is a
 * number, and the first is 0. */
#ifndef PL_TESTS_RECORDS_LINEARIZABLE_H
#define PL_TESTS_RECORDS_LINEARIZABLE_H

#include <stddef.h>

enum { OPERATIONS = 512, MOVES = 32 };

/* An operation makes exactly one of its moves between `start` and `end`. If `end` is 0 its outcome
 * is unknown: it makes at most one, at any time after its start. */
struct operation {
    unsigned start, end, moves;
    struct move {
        unsigned from, to;
    } move[MOVES];
};

bool is_linearizable(const struct operation *op, size_t n);

#endif
