/* For tests that go through a table of named cases. */
#ifndef PL_TESTS_TABLE_H
#define PL_TESTS_TABLE_H

#include "test.h"

/* The three clauses of a loop over an array. */
#define EACH_ROW(row, table)                                                                       \
    typeof(&*(table))(row) = (table);                                                          \
    (row) < (table) + sizeof(table) / sizeof(*(table));                                            \
    (row)++

/* A failure of either prints `name`. A name is always true, so a missing one fails: it would be a
 * false condition in the name's place. */
static inline bool test_named(const char *name, bool holds, const char *file, int line)
{
    return test_check(name && holds, name ? name : "the name comes first", file, line);
}
#define CHECK_NAMED(name, condition) test_named((name), (condition), __FILE_NAME__, __LINE__)
#define CHECK_NAMED_CODE(name, result, code) test_err((result), (code), (name), __FILE_NAME__, __LINE__)

/* The same for a row with the fields `name` and `code`. A row without a code expects success. */
#define CHECK_ROW(row, condition) CHECK_NAMED((row)->name, condition)
#define CHECK_CODE(row, result)   CHECK_NAMED_CODE((row)->name, result, (row)->code ? (row)->code : PL_E_OK)

#endif
