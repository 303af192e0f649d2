/* Approving a folder of requests at once. A vault accepts only a statement about its own key,
 * so each request still gets a signature of its own. */
#include "platform/platform.h"
#include "policy/params.h"
#include "private/summary.h"
#include "tools/approval/names.h"
#include "tools/cli/later.h"
#include "tools/cli/signer.h"
#include "tools/approval_show.h"
#include "tools/cli/keys.h"
#include "tools/seats.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { REQUESTS_MAX = 10000 };

struct folder {
    struct dirent **file;
    struct pl_approval **request;
    bool retired[REQUESTS_MAX];
    size_t n;
    size_t
        keys; /* all requests, or all but the last, which is for the templates that go with them */
    struct tool_names names;
    struct pl_signing_key *key;
    char path[PATH_MAX]; /* of the file that is being handled */
};

static void folder_free(struct folder *f)
{
    for (size_t i = 0; i < f->n; i++) {
        free(f->file[i]);
        pl_approval_close(f->request ? f->request[i] : NULL);
    }
    tool_names_close(&f->names);
    free(f->file);
    free(f->request);
    pl_signing_key_close(f->key);
}

static pl_err set_path(struct folder *f, const char *folder, size_t i)
{
    PL_REQUIRE(snprintf(f->path, PATH_MAX, "%s/%s", folder, f->file[i]->d_name) < PATH_MAX,
               FILE_KIND);
    return PL_OK;
}

static pl_err check_one(struct folder *f, struct tool *t, struct pl_approval *request, size_t i,
                        size_t n)
{
    PL_TRY(pl_approval_await_date(request));
    PL_TRY(tool_names_check(&f->names, t, request));
    f->retired[i] = tool_names_retired(&f->names, t, request);
    tool_progress(t, "checking requests", i, n);
    return PL_OK;
}

static pl_err read_all(struct folder *f, struct tool *t, const char *folder)
{
    const int n = scandir(folder, &f->file, tool_is_request_file, alphasort);
    f->n = n > 0 ? (size_t)n : 0;
    PL_REQUIRE(n > 0, FILE_MISSING);
    PL_REQUIRE(n <= REQUESTS_MAX, LIST_LONG);
    f->request = calloc(f->n, sizeof(struct pl_approval *));
    PL_REQUIRE(f->request, NO_MEMORY);
    for (size_t i = 0; i < f->n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
        PL_TRY(set_path(f, folder, i));
        PL_TRY(tool_read(&text, f->path, PL_APPROVAL_BYTES_MAX));
        PL_TRY(pl_approval_open(&f->request[i], text.p, text.n));
        PL_TRY(check_one(f, t, f->request[i], i, f->n));
    }
    return PL_OK;
}

static bool ends_with_templates(const struct folder *f)
{
    return f->n > 1 && strcmp(f->file[f->n - 1]->d_name, TOOL_ROSTER_REQUEST) == 0 &&
           strcmp(pl_approval_about(f->request[f->n - 1])->op, "roster") == 0;
}

/* The use of a key needs a look at its data, and a roster has a display of its own. */
static bool is_change(const struct pl_approval *request)
{
    const struct pl_approval_info *info = pl_approval_about(request);
    return info->targets && !pl_op_is_use(pl_op_of(pl_span_str(info->op)));
}

static int read_and_show(struct folder *f, struct tool *t, const char *folder, FILE *out)
{
    pl_err e = read_all(f, t, folder);
    tool_progress_end(t);
    if (e != PL_OK && f->n == 0)
        return tool_fail_with(t, folder, e, "the folder has no requests; write them with --out");
    if (e != PL_OK)
        return tool_use_fail(t, *f->path ? f->path : folder, e);
    f->keys = f->n - ends_with_templates(f);
    for (size_t i = 0; i < f->keys; i++)
        if (!is_change(f->request[i]))
            return tool_usage(t, "%s is no change of a key; sign it on its own",
                              f->file[i]->d_name);
    e = tool_approval_show_many(out, f->request, f->retired, f->keys, f->names.team);
    return e == PL_OK ? -1 : tool_fail(t, folder, e);
}

int tool_present_keys(struct tool *t, struct pl_approval *const *request, size_t n,
                      const char *subject)
{
    struct folder f PL_CLEANUP(folder_free) = {0};
    pl_err e = n <= REQUESTS_MAX ? PL_OK : PL_FAIL(LIST_LONG);
    for (size_t i = 0; e == PL_OK && i < n; i++)
        e = is_change(request[i]) ? check_one(&f, t, request[i], i, n) : PL_FAIL(APPROVAL_OP);
    tool_progress_end(t);
    if (e == PL_OK)
        e = tool_approval_show_many(stderr, request, f.retired, n, f.names.team);
    return e == PL_OK ? tool_check_as_signer(t, request, n) : tool_use_fail(t, subject, e);
}

static bool is_change_file(const char *folder, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {};
    struct pl_approval *request = NULL;
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path) ||
        tool_read(&text, path, PL_APPROVAL_BYTES_MAX) != PL_OK ||
        pl_approval_open(&request, text.p, text.n) != PL_OK)
        return false;
    const bool changes = is_change(request);
    pl_approval_close(request);
    return changes;
}

/* Returns whether the folder has changes of keys and no other requests, except for their templates.
 */
static bool is_batch(const char *folder)
{
    struct dirent **file = NULL;
    const int n = scandir(folder, &file, tool_is_request_file, alphasort);
    bool batch = n > 0;
    for (int i = 0; i < n; i++) {
        const bool has_templates = i > 0 && strcmp(file[i]->d_name, TOOL_ROSTER_REQUEST) == 0;
        batch = batch && (has_templates || is_change_file(folder, file[i]->d_name));
        free(file[i]);
    }
    free(file);
    return batch;
}

int tool_summarise_folder(struct tool *t, const char *folder)
{
    struct folder f PL_CLEANUP(folder_free) = {0};
    if (!is_batch(folder))
        return TOOL_DONE;
    (void)putchar('\n');
    const int code = read_and_show(&f, t, folder, stdout);
    if (code < 0 && f.keys < f.n)
        tool_approval_show(stdout, f.request[f.keys]);
    return code < 0 ? TOOL_DONE : code;
}

static pl_err sign_all(struct folder *f, struct tool *t, const char *folder, const char *key_name)
{
    PL_TRY(pl_signing_key_open(&f->key, key_name));
    if (mkdir(folder, 0700) != 0)
        PL_REQUIRE(errno == EEXIST, FILE_ACCESS);
    for (size_t i = 0; i < f->n; i++) {
        PL_TRY(set_path(f, folder, i));
        tool_progress(t, "signing", i, f->n);
        const pl_err e = pl_approval_sign(f->request[i], f->key);
        PL_TRY(pl_err_code(e) == PL_E_APPROVAL_TWICE ? PL_OK : e);
        const struct pl_bytes text = pl_approval_bytes(f->request[i]);
        PL_TRY(pl_file_write(f->path, pl_span(text.p, text.n), 0600, PL_FILE_REPLACE));
    }
    return PL_OK;
}

int tool_sign_folder(struct tool *t, const char *folder, const char *key_name)
{
    struct folder f PL_CLEANUP(folder_free) = {0};
    const char *out = tool_text(t, "out");
    char question[64];
    if (out && tool_exists(out))
        return tool_fail(t, out, PL_FAIL(FILE_EXISTS));
    int code = read_and_show(&f, t, folder, stderr);
    if (code < 0)
        code = tool_check_as_signer(t, f.request, f.keys);
    if (code < 0)
        code = tool_check_overtaken(t, f.request, f.keys, folder);
    if (code < 0 && f.keys < f.n)
        code = tool_approval_present(t, f.request[f.keys], TOOL_ROSTER_REQUEST);
    if (code >= 0)
        return code;
    (void)snprintf(question, sizeof(question), "Approve these %zu requests?", f.n);
    if (!tool_agreed(t, question))
        return tool_fail(t, folder, PL_FAIL(APPROVAL_REFUSED));
    code = f.keys < f.n ? tool_settle_later_holds(t, f.request[f.keys]) : -1;
    if (code >= 0)
        return code;
    *f.path = '\0';
    const pl_err e = sign_all(&f, t, out ? out : folder, key_name);
    tool_progress_end(t);
    if (e != PL_OK)
        return tool_use_fail(t, *f.path ? f.path : key_name, e);
    tool_note(t, "signed each request in %s", out ? out : folder);
    return TOOL_DONE;
}
