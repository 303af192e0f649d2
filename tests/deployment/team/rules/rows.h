/* For the fixtures of a team's rules, and for the doubles that the linker's --wrap puts in place.
 */
#ifndef PL_TESTS_DEPLOYMENT_TEAM_RULES_ROWS_H
#define PL_TESTS_DEPLOYMENT_TEAM_RULES_ROWS_H

#include "table.h"
#include "unit/policy_world.h"

/* For a step of a fixture, without which no later test could run. */
#define MUST(call) (CHECK_OK(call) ? (void)0 : exit(EXIT_FAILURE))

/* Begins the definition of a function's double, whose type the compiler checks. */
#define DOUBLE(type, name, ...) typeof(name) __wrap_##name; type __wrap_##name(__VA_ARGS__)
#define UNUSED __attribute__((unused))

static inline const char *text_or(const char *text, const char *otherwise)
{
    return text ? text : otherwise;
}

#endif
