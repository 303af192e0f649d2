/* The defaults that let the owner leave out --anchor and --as. */
#include "private/approval.h"
#include "private/key_file.h"
#include "tools/cli/keys.h"
#include "tools/cli/name.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_given(const struct tool *t, const char *name)
{
    return tool_takes(t, name) && tool_text(t, name);
}

/* Whether the folder has an owner's or a member's key, and any passphrase that it needs can be
 * obtained. */
static bool has_owner_key(const struct tool *t)
{
    char path[PL_HSM_PATH_SIZE];
    if (pl_folder_key_name(path, tool_home_name(t)) != PL_OK)
        return false;
    if (!pl_signing_key_names_file(path))
        return true;
    if (access(path, R_OK) != 0)
        return false;
    if (isatty(STDERR_FILENO) || getenv("PLEIAD_PASSPHRASE_FILE"))
        return true;
    return !pl_key_file_is_encrypted(path);
}

static bool folder_has(char out[static PL_HSM_PATH_SIZE], const struct tool *t, const char *file)
{
    (void)snprintf(out, PL_HSM_PATH_SIZE, "%s/%s", tool_home_name(t), file);
    return tool_exists(out);
}

/* A client's folder has no owner's key from which an anchor could be derived. */
static int default_anchor(struct tool *t)
{
    static char path[PL_HSM_PATH_SIZE];
    if (is_given(t, "anchor") || !(is_given(t, "identity") || is_given(t, "token")) ||
        pl_team_is_folder(tool_home_name(t)) || folder_has(path, t, "owner.pem") ||
        folder_has(path, t, "owner.pub"))
        return -1;
    if (folder_has(path, t, "anchor.json"))
        return tool_default(t, "anchor", path);
    tool_fail_as(t, NULL,
                 tool_exists(tool_home_name(t)) ? PL_FAIL(FILE_MISSING) : PL_FAIL(DEV_NONE),
                 "a client needs an anchor, which says what vaults it trusts; give --anchor with a "
                 "copy of anchor.json from the owner's folder");
    return TOOL_REFUSED;
}

static int default_caller(struct tool *t)
{
    if (is_given(t, "as") || is_given(t, "identity") || is_given(t, "token"))
        return -1;
    if (is_given(t, "anchor") && (is_given(t, "grant") || !has_owner_key(t) || tool_is_in_tee()))
        return -1;
    return tool_default(t, "as", "owner");
}

const char *tool_owner_requester(const struct tool *t)
{
    static char path[PL_HSM_PATH_SIZE];
    if (!pl_team_is_folder(tool_home_name(t)) ||
        pl_folder_key_name(path, tool_home_name(t)) != PL_OK)
        (void)snprintf(path, sizeof(path), "%s/requester.pem", tool_home_name(t));
    return path;
}

/* Errors are left to the command, which reads the approval again. */
static bool was_requested_by(const char *approval, const char *key)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_approval *a = NULL;
    uint8_t digest[32];
    struct stat st;
    const bool same = tool_exists(key) && stat(approval, &st) == 0 && S_ISREG(st.st_mode) &&
                      tool_key_digest(digest, key) == PL_OK &&
                      tool_read(&text, approval, TOOL_FILE_MAX) == PL_OK &&
                      pl_approval_open(&a, text.p, text.n) == PL_OK &&
                      memcmp(pl_approval_about(a)->requester, digest, sizeof(digest)) == 0;
    pl_approval_close(a);
    return same;
}

/* The file of --approval, or any request in its folder. */
static const char *first_approval(char path[static PATH_MAX], const struct tool *t)
{
    const char *given = tool_text(t, "approval");
    DIR *dir = opendir(given);
    if (!dir)
        return given;
    const struct dirent *file = readdir(dir);
    while (file && !tool_is_request_file(file))
        file = readdir(dir);
    (void)snprintf(path, PATH_MAX, "%s/%s", given, file ? file->d_name : "");
    closedir(dir);
    return path;
}

static int default_requester(struct tool *t)
{
    char path[PATH_MAX];
    if (!is_given(t, "approval") || !tool_takes(t, "identity") || is_given(t, "identity") ||
        tool_job_who(t, TOOL_APP) != TOOL_OWNER || pl_team_is_folder(tool_home_name(t)) ||
        !was_requested_by(first_approval(path, t), tool_owner_requester(t)))
        return -1;
    return tool_default(t, "identity", tool_owner_requester(t));
}

int tool_apply_defaults(struct tool *t)
{
    if (tool_takes(t, "to-token") && !tool_text(t, "to")) {
        tool_note_unused(t, "to-token", "without --to");
        tool_note_unused(t, "to-ca", "without --to");
    }
    int code = tool_key_expect(t);
    if (code >= 0 || !tool_takes(t, "anchor") || !tool_takes(t, "as"))
        return code;
    code = default_anchor(t);
    if (code < 0)
        code = default_caller(t);
    return code >= 0 ? code : default_requester(t);
}
