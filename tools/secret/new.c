/* pleiad secret new */
#include "tools/secret/internal.h"

#include <stdlib.h>
#include <string.h>

static pl_err read_labels(json_t *label, const struct tool *t)
{
    const char *text;
    for (unsigned i = 0; (text = tool_nth(t, "label", i)); i++) {
        size_t n = strcspn(text, "=");
        PL_LS_REQUIRE(n && text[n] && !json_object_getn(label, text, n) &&
                          json_object_setn_new(label, text, n, json_string(text + n + 1)) == 0,
                      QUORUM_PARAMETERS, "--label %s: write NAME=VALUE in UTF-8, each name once",
                      text);
    }
    return PL_OK;
}

static pl_err generate(struct pl_wr *out, const struct tool *t, const char *url)
{
    struct pl_ls_holders holders PL_CLEANUP(pl_ls_holders_free) = {0};
    json_t *label PL_CLEANUP(pl_ls_json_free) = json_object();
    json_t *request PL_CLEANUP(pl_ls_json_free) = NULL;
    struct pl_ls_recipe recipe = {.label = label};
    PL_TRY(read_labels(label, t));
    PL_TRY(secret_quorum_load(&recipe.quorum, &holders, t));
    if (!url)
        return pl_ls_bundle_generate(out, &recipe);
    PL_TRY(pl_ls_request_new(&request, &recipe.quorum, label));
    return secret_keymaker_generate(out, t, url, request);
}

pl_err secret_new(struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_ls_bundle *bundle PL_CLEANUP(pl_ls_bundle_free) = NULL;
    const char *url = getenv("KEYMAKER_URL");
    if (url && !*url)
        url = NULL;
    PL_LS_REQUIRE(url || !tool_text(t, "keymaker-profile"), QUORUM_PARAMETERS,
                  "--keymaker-profile is given, but KEYMAKER_URL is not set");
    const char *path = secret_option(t, "out", url ? V1_BUNDLE : V0_BUNDLE);
    PL_TRY(secret_require_absent(path));
    if (!tool_text(t, "out")) /* one default bundle would hide the other */
        PL_TRY(secret_require_absent(url ? V0_BUNDLE : V1_BUNDLE));
    PL_TRY(generate(&text, t, url));
    PL_TRY(pl_ls_bundle_parse(&bundle, pl_wr_span(&text)));
    PL_TRY(secret_write(path, pl_wr_span(&text), PL_FILE_NEW));
    return secret_show_bundle(t, bundle, path, url != NULL);
}
