/* For tables of named cases, and for the doubles that the linker's --wrap puts in place. */
#ifndef PL_TESTS_DEPLOYMENT_TEAM_RULES_ROWS_H
#define PL_TESTS_DEPLOYMENT_TEAM_RULES_ROWS_H

#include "unit/policy_world.h"

/* The three clauses of a loop over a table. */
#define EACH_ROW(row, table)                                                                       \
    __typeof__(&*(table))(row) = (table);                                                          \
    (row) < (table) + sizeof(table) / sizeof(*(table));                                            \
    (row)++
/* A failure names the row. A row without a code expects success. */
#define CHECK_ROW(row, condition) test_check((condition), (row)->name, __FILE_NAME__, __LINE__)
#define CHECK_CODE(row, result) \
    test_err((result), (row)->code ? (row)->code : PL_E_OK, (row)->name, __FILE_NAME__, __LINE__)
/* For a step of a fixture, without which no later test could run. */
#define MUST(call) (CHECK_OK(call) ? (void)0 : exit(EXIT_FAILURE))

/* Begins the definition of a function's double, whose type the compiler checks. */
#define DOUBLE(type, name, ...) __typeof__(name) __wrap_##name; type __wrap_##name(__VA_ARGS__)
#define UNUSED __attribute__((unused))

static inline const char *text_or(const char *text, const char *otherwise)
{
    return text ? text : otherwise;
}

#endif
