/* Withdrawing departed machines from a roster's profiles. */
#include "test.h"
#include "tools/constellation/terms.h"

#include <stdio.h>

#define ON(machine) "{\"platforms\":[\"" machine "\"],\"tee\":\"sim-sgx\"}"

TEST(a_profile_without_a_machine_is_left_out_unless_none_would_remain)
{
    static struct constellation c;
    char departed[] = ON("aa"), staying[] = ON("bb");
    struct profiles given = {.text = {departed, staying}, .n = 1};
    struct profiles out PL_CLEANUP(profiles_free) = {0};
    c.derived = true;
    c.r.members = 1;
    (void)snprintf(c.r.member->evidence, sizeof(c.r.member->evidence), "{\"platform\":\"bb\"}");
    CHECK_ERR(terms_narrow_each(&out, &c, &given), CONSTELLATION_MEMBER);
    given.n = 0;
    CHECK_OK(terms_narrow_each(&out, &c, &given));
    given.n = 2;
    CHECK_OK(terms_narrow_each(&out, &c, &given));
    CHECK(out.n == 1 && pl_span_is(pl_span_str(out.text[0]), staying));
}
