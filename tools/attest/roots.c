#include "tools/roots.h"

#include "platform/platform.h"
#include "platform/trust/trust.h"
#include "platform/input/input.h"

enum { ROOT_FILE_MAX = 64 * 1024 };

pl_err tool_root_read(struct pl_wr *out, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    uint8_t der[PL_CERT_MAX];
    size_t n = 0;
    *out = pl_wr_heap(PL_CERT_MAX);
    PL_TRY(pl_input_read_bytes(&file, path, ROOT_FILE_MAX));
    pl_input_pem(&file, "CERTIFICATE");
    struct pl_span text = pl_wr_span(&file);
    PL_REQUIRE(pl_unpem(der, sizeof(der), &n, &text, "CERTIFICATE") == PL_OK && text.n == 0,
               X509_FORMAT);
    pl_wr_bytes(out, pl_span(der, n));
    return pl_wr_end(out);
}

static pl_err trust_file(const struct tool *t, struct pl_roots *roots, struct pl_wr *der,
                         struct pl_crypto *c, const struct pl_root_path *r)
{
    pl_err e = tool_root_read(der, r->path);
    if (pl_err_code(e) == PL_E_X509_FORMAT) {
        tool_note(t, "%s is not a root: it must contain exactly one certificate", r->path);
        return PL_OK;
    }
    PL_TRY(e);
    e = pl_roots_add_cert(c, roots, r->tee, PL_TRUST_CUSTOM, r->label, pl_wr_span(der));
    if (pl_err_code(e) != PL_E_UNTRUSTED_ROOT)
        return e;
    tool_note(t, "%s is not a root: it is not self-signed", r->path);
    return PL_OK;
}

int tool_root_set_load(const struct tool *t, struct tool_root_set *out, struct pl_crypto *c,
                       enum pl_tee tee)
{
    const char *dir = tool_text(t, "roots");
    struct pl_root_paths files = {0};
    *out = (struct tool_root_set){0};
    if (!dir) {
        out->roots = *pl_roots_builtin();
        return TOOL_DONE;
    }
    pl_err e = pl_root_paths_add(&files, dir, tee);
    if (e != PL_OK)
        return tool_fail(t, dir, e);
    for (size_t i = 0; i < files.n; i++) {
        e = trust_file(t, &out->roots, &out->der[i], c, &files.root[i]);
        if (e != PL_OK)
            return tool_fail(t, files.root[i].path, e);
    }
    return out->roots.n > 0 ? TOOL_DONE : tool_fail(t, dir, PL_FAIL(FILE_MISSING));
}

void tool_root_set_free(struct tool_root_set *set)
{
    for (size_t i = 0; i < PL_ROOTS_MAX; i++)
        pl_wr_free(&set->der[i]);
}
