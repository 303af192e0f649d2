/* For tests that go through a table of named cases. */
#ifndef PL_TESTS_TABLE_H
#define PL_TESTS_TABLE_H

#include "test.h"

/* The three clauses of a loop over an array. */
#define EACH_ROW(row, table)                                                                       \
    __typeof__(&*(table))(row) = (table);                                                          \
    (row) < (table) + sizeof(table) / sizeof(*(table));                                            \
    (row)++

/* A failure of either prints `name`. */
#define CHECK_NAMED(name, condition)         test_check((condition), (name), __FILE_NAME__, __LINE__)
#define CHECK_NAMED_CODE(name, result, code) test_err((result), (code), (name), __FILE_NAME__, __LINE__)

/* The same for a row with the fields `name` and `code`. A row without a code expects success. */
#define CHECK_ROW(row, condition) CHECK_NAMED((row)->name, condition)
#define CHECK_CODE(row, result)   CHECK_NAMED_CODE((row)->name, result, (row)->code ? (row)->code : PL_E_OK)

#endif
