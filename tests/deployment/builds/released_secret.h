/* Release 0.3.0 has no call for a given secret. A program on that library recovers it from its
 * descriptor, which it must get with its configuration. */
#ifndef PL_TESTS_RELEASED_SECRET_H
#define PL_TESTS_RELEASED_SECRET_H

#include <pleiad/sdk.h>

#include <stdio.h>

static inline pl_err recover_token(struct pl_hsm *hsm, struct pl_hsm_result **out)
{
    static char descriptor[1 << 16];
    FILE *f = fopen("token.key", "re");
    const size_t n = f ? fread(descriptor, 1, sizeof(descriptor), f) : 0;
    if (f)
        (void)fclose(f);
    return pl_hsm_secret_recover(hsm, "app.shop..api-token",
                                 &PL_HSM_SECRET_OPTIONS(.descriptor = {descriptor, n}), out);
}

#define pl_hsm_secret_given(hsm, name, deadline_ms, out) recover_token(hsm, out)

#endif
