/* --key, and the defaults that let the owner leave out --anchor and --as. */
#include "platform/sim/sim.h"
#include "platform/tee/tee.h"
#include "pleiad/approval.h"
#include "pleiad/key.h"
#include "tools/cli/keys.h"
#include "tools/cli/tracked.h"
#include "tools/luks.h"
#include "pleiad/team.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *container; /* the LUKS container that was given in place of a descriptor */

static bool is_given(const struct tool *t, const char *name)
{
    return tool_takes(t, name) && tool_text(t, name);
}

const char *tool_key_given(const struct tool *t)
{
    if (container)
        return container;
    return is_given(t, "key") ? tool_text(t, "key") : tool_text(t, "descriptor");
}

void tool_key_changed(const struct tool *t)
{
    char path[PL_HSM_PATH_SIZE];
    bool named;
    if (!container && tool_key_given(t) &&
        pl_hsm_folder_find(path, &named, tool_home_name(t), tool_key_given(t)) == PL_OK)
        utimensat(AT_FDCWD, path, NULL, 0);
}

static int fail_to_find(const struct tool *t, const char *name, pl_err e)
{
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN || tool_exists(tool_home_name(t)))
        return tool_fail(t, name, e);
    return tool_fail_with(
        t, name, e,
        "there is no such descriptor file, and no folder %s with named keys; name "
        "the constellation's folder with --dir or PLEIAD_HOME",
        tool_home_name(t));
}

static bool is_in_tee(void)
{
    struct pl_tee_device *tee;
    if (getenv(PL_SIM_FD_ENV)) /* that connection can be opened only once */
        return true;
    const pl_err e = pl_tee_open(&tee, NULL);
    pl_tee_close(tee);
    return pl_err_code(e) != PL_E_TEE_NONE;
}

/* An application's folder need not have joined the team, since its anchor names that. */
static bool may_have_records(const struct tool *t)
{
    return pl_team_is_folder(tool_home_name(t)) ||
           (is_given(t, "anchor") && tool_exists(tool_home_name(t)) && is_in_tee());
}

static int resolve_key(struct tool *t)
{
    static char path[PL_HSM_PATH_SIZE];
    bool named;
    if (!is_given(t, "key") || !tool_takes(t, "descriptor"))
        return -1;
    if (is_given(t, "descriptor"))
        return tool_usage(t, "give --key or --descriptor, not both");
    if (tool_many_keys(t))
        return -1;
    pl_err e = pl_hsm_folder_find(path, &named, tool_home_name(t), tool_text(t, "key"));
    /* A team's key is fetched to its place once the command has connected. */
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN && may_have_records(t) &&
        pl_hsm_folder_file(path, tool_home_name(t), tool_text(t, "key"), "key") == PL_OK)
        e = PL_OK;
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN && tool_takes_tracked(t)) /* and so is a disk's */
        return tool_default(t, "descriptor", tool_text(t, "key"));
    return e == PL_OK ? tool_default(t, "descriptor", path)
                      : fail_to_find(t, tool_text(t, "key"), e);
}

void tool_replace_descriptor(struct tool *t, const char *path)
{
    for (unsigned i = 0; i < t->n_given; i++)
        if (strcmp(t->given[i].opt->name, "descriptor") == 0)
            t->given[i].value = path;
}

/* Commands that write a new descriptor have no --key. */
static int resolve_container(struct tool *t)
{
    static char copy[PATH_MAX];
    if (!tool_takes(t, "key") || !is_given(t, "descriptor") ||
        !pl_luks_is_container(tool_text(t, "descriptor")))
        return -1;
    container = tool_text(t, "descriptor");
    tool_replace_descriptor(t, copy);
    return tool_luks_copy_descriptor(t, container, copy);
}

/* Looks at the PEM label and the first header. */
static bool is_encrypted(const char *path)
{
    char head[sizeof("-----BEGIN EC PRIVATE KEY-----\r\nProc-Type: 4,ENCRYPTED")] = "";
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    const bool found = read(fd, head, sizeof(head) - 1) > 0 && strstr(head, "ENCRYPTED");
    pl_wipe(head, sizeof(head));
    close(fd);
    return found;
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
    return !is_encrypted(path);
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
    if (is_given(t, "anchor") && (is_given(t, "grant") || !has_owner_key(t) || is_in_tee()))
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
    int code = resolve_key(t);
    if (code < 0)
        code = resolve_container(t);
    if (code >= 0 || !tool_takes(t, "anchor") || !tool_takes(t, "as"))
        return code;
    code = default_anchor(t);
    if (code < 0)
        code = default_caller(t);
    return code >= 0 ? code : default_requester(t);
}
