/* Which announced vault builds a customer's acceptance covers. */
#include "client/customers/customer.h"
#include "test.h"

#define PROFILE(terms, claims) "{\"v\":{" terms "\"measurements\":{" claims "},\"tee\":\"snp\"}}"
#define BUILDS(values)         "\"measurement\":[" values "]"
#define OLD                    "\"aa\""
#define NEW                    "\"bb\""
#define MIN_TCB(level)         "\"min_tcb\":{\"tcb_snp\":" level "},"
#define HOST_DATA              "\"host_data\":[\"cc\"],"

static bool covers(const char *accepted, const char *announced)
{
    return pl_builds_cover(pl_span_str(accepted), pl_span_str(announced));
}

TEST(an_acceptance_covers_only_its_own_builds)
{
    CHECK(covers(PROFILE("", BUILDS(OLD "," NEW)), PROFILE("", BUILDS(NEW))));
    CHECK(!covers(PROFILE("", BUILDS(OLD)), PROFILE("", BUILDS(OLD "," NEW))));
}

TEST(an_acceptance_covers_no_build_on_weaker_terms)
{
    const char *accepted = PROFILE(MIN_TCB("9"), HOST_DATA BUILDS(OLD));
    CHECK(covers(accepted, accepted));
    CHECK(!covers(accepted, PROFILE(MIN_TCB("8"), HOST_DATA BUILDS(OLD))));
    CHECK(!covers(accepted, PROFILE("", HOST_DATA BUILDS(OLD))));
    CHECK(!covers(accepted, PROFILE(MIN_TCB("9"), BUILDS(OLD))));
    CHECK(!covers(accepted, PROFILE("\"debug\":true," MIN_TCB("9"), HOST_DATA BUILDS(OLD))));
}

#define NAMED(name, terms, builds) "\"" name "\":{" terms "\"measurements\":{" BUILDS(builds) "},\"tee\":\"snp\"}"

TEST(the_terms_of_one_build_do_not_pass_to_another)
{
    const char *accepted =
        "{" NAMED("old", MIN_TCB("8"), OLD) "," NAMED("new", MIN_TCB("9"), NEW) "}";
    CHECK(covers(accepted, accepted));
    CHECK(!covers(accepted, PROFILE(MIN_TCB("8"), BUILDS(OLD "," NEW))));
    CHECK(covers("{" NAMED("old", MIN_TCB("8"), OLD) "," NAMED("new", "", NEW) "}",
                 PROFILE(MIN_TCB("8"), BUILDS(OLD "," NEW))));
    CHECK(!covers("{" NAMED("old", MIN_TCB("8"), OLD) "," NAMED("new", "", NEW) "}",
                  PROFILE("", BUILDS(OLD "," NEW))));
}

TEST_MAIN()
