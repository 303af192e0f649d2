/* A team's configurations. A roster names one by its root, so any source will do: the folder keeps
 * those that it has seen in configs/ROOT.json, and each vault shows the one that it serves under.
 */
#include "platform/platform.h"
#include "policy/config.h"
#include "tools/constellation/constellation.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

static pl_err root_of(char out[static HEX_SIZE], struct pl_span document)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    uint8_t root[32];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_config_root(c, root, pl_json_member(document, "config")));
    pl_hex(out, PL_ARR(root));
    return PL_OK;
}

bool config_has_root(struct pl_span document, const char *root)
{
    char found[HEX_SIZE];
    return root_of(found, document) == PL_OK && strcmp(found, root) == 0;
}

pl_err configs_keep(const struct tool_home *h, struct pl_span document)
{
    char path[PATH_MAX], root[HEX_SIZE];
    PL_TRY(root_of(root, document));
    tool_path(path, h, "configs");
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    tool_path(path, h, "configs/%s.json", root);
    return pl_file_write(path, document, 0600, PL_FILE_REPLACE);
}

pl_err tool_keep_configs(const struct tool_home *h, const struct pl_approval *request)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    const struct pl_bytes text = pl_approval_bytes(request);
    struct pl_span config;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(pl_span(text.p, text.n), "configs"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &config);) {
        document.n = 0;
        pl_wr_str(&document, "{\"config\":");
        pl_wr_bytes(&document, config);
        pl_wr_str(&document, ",\"signatures\":[]}");
        PL_TRY(pl_wr_end(&document));
        PL_TRY(configs_keep(h, pl_wr_span(&document)));
    }
    return PL_OK;
}

static bool ask(struct pl_wr *out, const struct constellation *c, const struct member *m,
                const char *root)
{
    char *json PL_CLEANUP(tool_text_free) = NULL;
    if (!member_has_root(m, root) || pl_vault_read_config(c->app, m->endpoint, &json) != PL_OK ||
        !config_has_root(pl_span_str(json), root))
        return false;
    pl_wr_free(out);
    *out = pl_wr_heap(PL_CONFIG_BYTES);
    pl_wr_str(out, json);
    return pl_wr_end(out) == PL_OK;
}

static bool read_file(struct pl_wr *out, const char *path, const char *root)
{
    pl_wr_free(out);
    return tool_exists(path) && tool_read(out, path, PL_CONFIG_BYTES) == PL_OK &&
           config_has_root(pl_wr_span(out), root);
}

bool configs_find(struct pl_wr *out, const struct constellation *c, const char *root)
{
    char kept[PATH_MAX], development[PATH_MAX];
    tool_path(kept, &c->h, "configs/%s.json", root);
    tool_path(development, &c->h, "config.json");
    if (read_file(out, kept, root) || read_file(out, development, root))
        return true;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        if (ask(out, c, m, root))
            return true;
    return false;
}
