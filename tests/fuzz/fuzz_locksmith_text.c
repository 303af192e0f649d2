/* The files that people write for the locksmith: variables, PCRs and derivation paths. */
#include "fuzz.h"

#include "integrations/locksmith/locksmith.h"

#include <string.h>

/* Outside of single quotes, an export line has only a name and escaped apostrophes. */
static void variables(struct pl_span text)
{
    struct pl_ls_variables list PL_CLEANUP(pl_ls_variables_free) = {0};
    struct pl_wr shell PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * text.n + 64);
    bool quoted = false;
    pl_err e = pl_ls_env_parse(&list, text);
    FUZZ_CHECK(pl_utf8_ok(pl_span_str(pl_ls_message(e))));
    if (e != PL_OK)
        return;
    pl_ls_env_export(&shell, &list);
    for (size_t i = 0; i < shell.n; i++) {
        uint8_t c = shell.p[i];
        if (!quoted && c == '\\')
            FUZZ_CHECK(shell.p[++i] == '\'');
        else if (c == '\'')
            quoted = !quoted;
        else
            FUZZ_CHECK(c && (quoted || (c < 0x7f && !strchr("$`\";&|<>()*?[]{}!#~", c))));
    }
    FUZZ_CHECK(!quoted && !shell.bad);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_ls_pcr_policy policy;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_ls_path path;
    if (pl_ls_normalize(&text, pl_span(data, size)) != PL_OK)
        return 0;
    variables(pl_wr_span(&text));
    if (pl_ls_path_parse(&path, pl_wr_span(&text)) == PL_OK)
        FUZZ_CHECK(path.depth >= 1 && path.depth <= PL_LS_PATH_DEPTH && path.index[0] >> 31 == 0);
    if (pl_ls_pcrs_parse(&policy, pl_wr_span(&text)) == PL_OK)
        for (size_t i = 0; i < policy.n; i++)
            FUZZ_CHECK((policy.set[i].listed & 7) == 7 &&
                       !pl_span_zero(PL_ARR(policy.set[i].pcr[0])));
    return 0;
}
