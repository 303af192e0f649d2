/* A vault that vouches for any policy. If PL_VOUCH names a file that exists, the vault's vouchers
 * are for the application, the generation and the policy on that file's three lines. */
#include "platform/platform.h"
#include "vault/team/policy_voucher.h"
#include "vault/vault.h"

#include <stdlib.h>
#include <string.h>

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
typeof(pl_policy_voucher_offer) __real_pl_policy_voucher_offer, __wrap_pl_policy_voucher_offer;

pl_err __wrap_pl_policy_voucher_offer(struct pl_wr *out, const struct pl_turn *t,
                                      const struct pl_env *env)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    const char *path = getenv("PL_VOUCH");
    char *rest;
    if (!path || pl_file_read(&file, path, PL_POLICY_BYTES) != PL_OK)
        return __real_pl_policy_voucher_offer(out, t, env);
    pl_wr_u8(&file, 0);
    PL_TRY(pl_wr_end(&file));
    const char *application = strtok_r((char *)file.p, "\n", &rest);
    const char *generation = strtok_r(NULL, "\n", &rest), *text = strtok_r(NULL, "\n", &rest);
    PL_REQUIRE(text, BUG);
    PL_TRY(pl_policy_load(&policy, env->crypto, pl_span_str(text), NULL));
    return pl_policy_voucher_write(
        out, env, policy, (struct pl_vouched){application, strtoull(generation, NULL, 10)});
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
