#include "tools/approval_show.h"
#include "private/cleanup.h"
#include "private/roster_warnings.h"
#include "private/team.h"
#include "tools/cli/screen.h"
#include "tools/policy_diff.h"
#include "tools/seats.h"

#include <string.h>

void tool_approval_show_display(FILE *out, const struct pl_approval *a)
{
    const struct pl_span s = pl_span_str(pl_approval_about(a)->display);
    static const char *const begins[] = {" It WIDENS /", " It takes away /"};
    for (size_t i = 0; i < s.n; i++) {
        bool begin = false;
        for (size_t k = 0; k < 2; k++)
            begin |= s.n - i > strlen(begins[k]) && !memcmp(s.p + i, begins[k], strlen(begins[k]));
        (void)fputs(begin ? "\n " : "", out);
        (void)fputc(s.p[i], out);
    }
    (void)fputc('\n', out);
}

pl_err tool_approval_summarise(FILE *out, const struct pl_summary_spec *spec)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_approvals_summary(&text, spec));
    (void)fputs(pl_hsm_result_bytes(text, NULL), out);
    return PL_OK;
}

static void show_signed(FILE *out, const struct pl_approval *a)
{
    char hex[65], handle[PL_B64U_LEN(16) + 1];
    const struct pl_approval_target *at;
    (void)fprintf(out, "\n%s\n", "In full:");
    tool_approval_show_display(out, a);
    for (size_t i = 0; (at = pl_approval_target_at(a, i)); i++) {
        pl_hex(hex, PL_ARR(at->vault_id));
        pl_b64u(handle, PL_ARR(at->handle));
        (void)fprintf(out, "vault      %.16s  key %s", hex, handle);
        pl_hex(hex, PL_ARR(at->policy_sha256));
        (void)fprintf(out, "  policy %.16s, version %llu\n", hex,
                      (unsigned long long)at->policy_version);
    }
}

bool tool_approval_is_for_scripts(const FILE *out) { return out == stdout && !tool_columns(); }

/* A summary that contains a roster's whole display is not followed by it again. */
void tool_approval_show(FILE *out, struct pl_approval *a)
{
    struct pl_hsm_result *summary PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_approval_info *info = pl_approval_about(a);
    const struct pl_summary_spec spec = {
        .request = &a, .requests = 1, .for_scripts = tool_approval_is_for_scripts(out)};
    if (out == stdout && !spec.for_scripts)
        pl_later_holds_foresee(a, PL_LATER_IS_ASKED);
    const pl_err e = pl_approvals_summary(&summary, &spec);
    const char *text =
        e == PL_OK ? pl_hsm_result_bytes(summary, NULL) : "The request could NOT be summarised.\n";
    (void)fputs(text, out);
    if (tool_approval_shows_details(out) && (info->targets || !strstr(text, info->display)))
        show_signed(out, a);
}

/* ---- The policy ------------------------------------------------------------------------------ */

/* At each vault the policy in force, or the one that would replace it. */
struct policies {
    struct pl_crypto *c;
    struct pl_policy *at[PL_VAULTS_MAX];
    size_t n;
};

static void policies_free(struct policies *p)
{
    for (size_t i = 0; i < p->n; i++)
        pl_policy_free(p->at[i]);
    pl_crypto_free(p->c);
}

/* The number of vaults with the policy of vault i; 0 if an earlier vault has it. */
static size_t count_alike(const struct policies *p, size_t i)
{
    size_t n = 0;
    for (size_t j = 0; j < p->n; j++) {
        const bool same = tool_policy_alike(p->at[i], p->at[j]);
        if (same && j < i)
            return 0;
        n += same;
    }
    return n;
}

pl_err tool_approval_show_policy(FILE *out, const struct pl_approval *a)
{
    struct policies p PL_CLEANUP(policies_free) = {0};
    const struct pl_approval_target *at;
    char hex[65];
    PL_TRY(pl_crypto_new(&p.c));
    for (; (at = pl_approval_target_at(a, p.n)); p.n++)
        PL_TRY(
            pl_policy_load(&p.at[p.n], p.c, tool_span(at->next.n ? at->next : at->policy), NULL));
    for (size_t i = 0; i < p.n; i++) {
        struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
        const size_t n = count_alike(&p, i);
        if (n == 0)
            continue;
        at = pl_approval_target_at(a, i);
        PL_TRY(pl_policy_render(&w, p.at[i]));
        pl_hex(hex, PL_ARR(at->vault_id));
        (void)fprintf(out, "\nThe policy%s at %zu of %zu vaults, %.16s%s:\n%.*s",
                      at->next.n ? " as it would be" : "", n, p.n, hex, n > 1 ? " and others" : "",
                      (int)w.n, (const char *)w.p);
        if (n > 1)
            (void)fputs("The owners' keys are those at the first of these vaults.\n", out);
    }
    return PL_OK;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

pl_err tool_approval_json(struct pl_jw *j, const struct pl_approval *a, const char *file)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_APPROVAL_JSON);
    struct pl_jw name = pl_jw(&w);
    PL_TRY(pl_approval_describe(a, &r));
    const struct pl_span object = pl_span_str(pl_hsm_result_bytes(r, NULL));
    pl_wr_bytes(&w, pl_span_sub(object, 0, object.n - 1));
    pl_wr_str(&w, ",\"file\":");
    pl_jw_text(&name, file);
    pl_wr_str(&w, "}");
    PL_TRY(pl_wr_end(&w));
    pl_jw_raw(j, pl_wr_span(&w));
    return PL_OK;
}
