/* Replies to an invitation: one that opens has a valid name, a known role and a key, and a
 * custodian's has both their name and their fingerprint. */
#include "fuzz.h"
#include "policy/policy.h"
#include "private/founding.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_reply *reply;
    if (pl_reply_open(&reply, (struct pl_bytes){data, size}) != PL_OK) {
        FUZZ_CHECK(!reply && *pl_hsm_detail());
        return 0;
    }
    const struct pl_reply_info *r = pl_reply_about(reply);
    FUZZ_CHECK(pl_is_policy_name(pl_span_str(r->name)));
    FUZZ_CHECK(*r->role && strstr("admin creator user maintainer agent custodian", r->role));
    FUZZ_CHECK(r->key.n > 0 && r->key.n <= PL_PUBLIC_KEY_SPKI_MAX);
    FUZZ_CHECK(!r->custodian.name == !r->custodian.fingerprint);
    FUZZ_CHECK(r->custodian.name || strcmp(r->role, PL_REPLY_CUSTODIAN) != 0);
    pl_reply_close(reply);
    return 0;
}
