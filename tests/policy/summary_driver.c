/* summary_driver ROSTER
 *
 * Reads pairs of lines with a policy and a policy_update. For each it makes a request, and writes a
 * line of JSON with the request's description and its summary, or `null` if either is invalid. */
#include "client/approvals/approval.h"
#include "private/cleanup.h"
#include "private/summary.h"

#include <stdio.h>
#include <string.h>

static pl_err ask(struct pl_approval **out, struct pl_crypto *c, const char *was, const char *is)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    static const uint8_t requester[32] = {1};
    const struct pl_approval_vault vault = {.version = 1, .policy = pl_span(was, strlen(was) - 1)};
    const struct pl_approval_spec spec = {.name = "key",
                                          .op = PL_OP_UPDATE_POLICY,
                                          .document = pl_span(is, strlen(is) - 1),
                                          .requester = requester,
                                          .iat_s = 1800000000,
                                          .exp_s = 1800000600,
                                          .vault = &vault,
                                          .vaults = 1};
    PL_TRY(pl_approval_make(&file, c, &spec));
    return pl_approval_open(out, file.p, file.n);
}

static pl_err answer(struct pl_approval *a, const struct pl_roster *roster)
{
    struct pl_hsm_result *about PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *summary PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    struct pl_jw j = pl_jw(&text);
    PL_TRY(pl_approval_use_roster(a, roster));
    PL_TRY(pl_approval_describe(a, &about));
    PL_TRY(pl_approvals_summary(&summary, &(struct pl_summary_spec){.request = &a, .requests = 1}));
    pl_jw_text(&j, pl_hsm_result_bytes(summary, NULL));
    PL_TRY(pl_wr_end(&text));
    (void)printf("[%s,%.*s]\n", (const char *)pl_hsm_result_bytes(about, NULL), (int)text.n,
                 (const char *)text.p);
    return PL_OK;
}

int main(int argc, char **argv)
{
    static char was[2 * PL_POLICY_BYTES], is[2 * PL_POLICY_BYTES];
    struct pl_crypto *c = NULL;
    struct pl_roster *roster = NULL;
    pl_err e = argc == 2 ? pl_crypto_new(&c) : PL_FAIL(CALL_ARGUMENT);
    if (e == PL_OK)
        e = pl_roster_load(&roster, c, pl_span_str(argv[1]), NULL);
    while (e == PL_OK && fgets(was, sizeof(was), stdin) && fgets(is, sizeof(is), stdin)) {
        struct pl_approval *a = NULL;
        if (ask(&a, c, was, is) == PL_OK)
            e = answer(a, roster);
        else
            (void)puts("null");
        pl_approval_close(a);
    }
    pl_roster_put(roster);
    pl_crypto_free(c);
    if (e != PL_OK)
        (void)fprintf(stderr, "%s\n", pl_error_name(e));
    return e != PL_OK;
}
