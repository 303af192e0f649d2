/* The files that several commands read and write. */
#include "tools/secret/internal.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *secret_option(const struct tool *t, const char *name, const char *absent)
{
    const char *value = tool_text(t, name);
    return value ? value : absent;
}

static bool exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
}

const char *secret_bundle_path(const struct tool *t)
{
    return secret_option(t, "bundle", exists(V1_BUNDLE) ? V1_BUNDLE : V0_BUNDLE);
}

static pl_err read_bundle(struct pl_ls_bundle **out, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_ls_read_text(&text, path, PL_LIMIT_BUNDLE_BYTES));
    return pl_ls_bundle_parse(out, pl_wr_span(&text));
}

pl_err secret_bundle_load(struct pl_ls_bundle **out, bool *proven, const struct tool *t)
{
    struct secret_trust *trust PL_CLEANUP(secret_trust_free) = NULL;
    const char *path = secret_bundle_path(t), *profile = secret_keymaker_profile(t);
    *proven = false;
    PL_TRY(PL_LS_EXPLAIN(read_bundle(out, path), "%s", path));
    if ((*out)->format != PL_LS_V1) {
        PL_LS_REQUIRE(!tool_text(t, "keymaker-profile"), BUNDLE_PROOF,
                      "%s is a %s bundle, which has no proof", path,
                      pl_ls_format_name((*out)->format));
        PL_LS_REQUIRE(!profile || tool_text(t, "bundle"), BUNDLE_PROOF,
                      "%s is a %s bundle, which has no proof, but %s pins a keymaker; if you trust "
                      "it anyway, name it with --bundle",
                      path, pl_ls_format_name((*out)->format), profile);
        return PL_OK;
    }
    if (!profile) {
        tool_note(t, "%s: its proof is not verified without --keymaker-profile", path);
        return PL_OK;
    }
    PL_TRY(secret_trust_load(&trust, t, profile));
    PL_TRY(PL_LS_EXPLAIN(secret_verify_proof(trust, *out), "the proof of %s", path));
    *proven = true;
    return PL_OK;
}

pl_err secret_keyring_read(struct pl_wr *out, const char *path, size_t max_bytes)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_ls_read_text(&text, strcmp(path, "-") == 0 ? "/dev/stdin" : path, max_bytes));
    return pl_pgp_dearmor(out, pl_wr_span(&text));
}

pl_err secret_keyring_add(struct pl_ls_holders *holders, const char *path, size_t max_bytes)
{
    struct pl_wr keyring PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(secret_keyring_read(&keyring, path, max_bytes));
    return pl_ls_holders_add(holders, pl_wr_span(&keyring));
}

pl_err secret_quorum_load(struct pl_ls_quorum *out, struct pl_ls_holders *holders,
                          const struct tool *t)
{
    *out = (struct pl_ls_quorum){.holders = holders, .threshold = tool_number(t, "threshold", 0)};
    PL_LS_REQUIRE(out->threshold > 1 || tool_flag(t, "insecure-single-holder"), QUORUM_PARAMETERS,
                  "with threshold 1 every holder has the whole secret; raise it, or add "
                  "--insecure-single-holder");
    for (unsigned i = 0; i < t->n_args; i++)
        PL_TRY(PL_LS_EXPLAIN(secret_keyring_add(holders, t->args[i], PL_LS_KEYRING_MAX), "%s",
                             t->args[i]));
    PL_TRY(pl_clock_wall(&out->now_s));
    return PL_LS_EXPLAIN(pl_ls_holders_qualify(holders, out->threshold, out->now_s), "%s%s",
                         t->args[0], t->n_args > 1 ? " and following" : "");
}

pl_err secret_require_absent(const char *path)
{
    PL_LS_REQUIRE(!exists(path), FILE_EXISTS, "%s", path);
    return PL_OK;
}

pl_err secret_prepare_folder(const char *path)
{
    char folder[PATH_MAX] = ".";
    PL_LS_REQUIRE(strlen(path) < sizeof(folder), FILE_KIND, "the path is too long");
    for (const char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        snprintf(folder, sizeof(folder), "%.*s", (int)(slash - path), path);
        if (!exists(folder) && mkdir(folder, 0777) != 0 && errno != EEXIST)
            return PL_LS_EXPLAIN(pl_file_err(errno), "%s", folder);
    }
    return access(folder, W_OK | X_OK) == 0 ? PL_OK
                                            : PL_LS_EXPLAIN(pl_file_err(errno), "%s", folder);
}

pl_err secret_write(const char *path, struct pl_span bytes, enum pl_file_how how)
{
    pl_failure_clear();
    PL_TRY(secret_prepare_folder(path));
    return PL_LS_EXPLAIN(pl_file_write(path, bytes, 0644, how), "%s", path);
}

pl_err secret_print_json(const struct tool *t, json_t *value)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    pl_err e = pl_ls_json_dump(&text, value);
    json_decref(value);
    PL_TRY(e);
    return tool_json(t, pl_ls_trim(pl_wr_span(&text)));
}
