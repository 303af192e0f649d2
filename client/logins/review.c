/* The warnings of a document: those that its signers see, and those of its key sets. */
#include "client/approvals/logins_warnings.h"
#include "client/logins/logins.h"
#include "platform/marks.h"

#include <stdio.h>

static pl_err review_keys(struct pl_span mounts, struct login_listener listener)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_span name;
    struct pl_json j;
    PL_REQUIRE(mounts.n, JSON_VALUE);
    PL_TRY(pl_crypto_new(&c));
    pl_json_init_wide(&j, mounts);
    for (pl_json_object(&j); pl_json_key(&j, &name);) {
        struct login_keys keys PL_CLEANUP(pl_login_keys_free) = {0};
        struct login_mount m = {0};
        snprintf(m.name, sizeof(m.name), "%.*s", (int)name.n, (const char *)name.p);
        pl_json_raw(&j, &m.text);
        const struct pl_span set = pl_json_member_wide(m.text, "keys");
        PL_TRY(set.n ? pl_login_keys_read(&keys, c, &m, set, listener) : PL_OK);
    }
    return pl_json_end(&j);
}

pl_err pl_logins_review(struct pl_bytes document, pl_logins_warning *warn, void *arg)
{
    struct pl_wr meant PL_CLEANUP(pl_wr_free) = pl_wr_heap(document.n + 1);
    pl_hsm_enter();
    pl_input_marks_unescape(&meant, pl_span_of(document));
    PL_TRY(pl_wr_end(&meant));
    PL_TRY(pl_logins_warn_unescaped(pl_wr_span(&meant), warn, arg));
    return review_keys(pl_json_member_wide(pl_wr_span(&meant), "mounts"),
                       (struct login_listener){warn, arg});
}
