/* Approving a folder of policy changes at once. A vault accepts only a statement about its own key,
 * so each request still gets a signature of its own. */
#include "platform/input/input.h"
#include "platform/platform.h"
#include "tools/access/access.h"
#include "tools/approval_show.h"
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
    size_t n;
    struct pl_signing_key *key;
    char path[PATH_MAX]; /* of the file that is being handled */
};

static void folder_free(struct folder *f)
{
    for (size_t i = 0; i < f->n; i++) {
        free(f->file[i]);
        pl_approval_close(f->request ? f->request[i] : NULL);
    }
    free(f->file);
    free(f->request);
    pl_signing_key_close(f->key);
}

static int is_request_name(const struct dirent *file)
{
    const char *dot = strrchr(file->d_name, '.');
    return file->d_name[0] != '.' && dot && strcmp(dot, ".json") == 0;
}

static pl_err set_path(struct folder *f, const char *folder, size_t i)
{
    PL_REQUIRE(snprintf(f->path, PATH_MAX, "%s/%s", folder, f->file[i]->d_name) < PATH_MAX,
               FILE_KIND);
    return PL_OK;
}

static pl_err read_all(struct folder *f, const char *folder)
{
    const int n = scandir(folder, &f->file, is_request_name, alphasort);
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
        PL_TRY(pl_approval_current(f->request[i]));
    }
    return PL_OK;
}

/* The signed sentence from the first difference on; what precedes it has the expiry. */
static struct pl_span change_of(const struct pl_approval_info *info)
{
    const struct pl_span change = pl_text_from(pl_span_str(info->display), " It ");
    return change.n ? change : pl_span_str(info->display);
}

static bool are_alike(const struct pl_approval *x, const struct pl_approval *y)
{
    const struct pl_approval_info *a = pl_approval_about(x), *b = pl_approval_about(y);
    return pl_span_eq(change_of(a), change_of(b)) && strcmp(a->reason, b->reason) == 0 &&
           strcmp(a->file_name, b->file_name) == 0 &&
           memcmp(a->requester, b->requester, sizeof(a->requester)) == 0;
}

/* Each distinct change is shown once, with the keys that it is for. */
static void show_all(const struct folder *f)
{
    for (size_t i = 0; i < f->n; i++) {
        size_t first = 0, others = 0;
        while (!are_alike(f->request[first], f->request[i]))
            first++;
        if (first < i)
            continue;
        tool_approval_show(stderr, f->request[i]);
        for (size_t k = i + 1; k < f->n; k++) {
            if (!are_alike(f->request[i], f->request[k]))
                continue;
            (void)fputs(others++ ? ", " : "The same change of: ", stderr);
            tool_put(stderr, pl_approval_about(f->request[k])->key);
        }
        (void)fputs(others ? "\n\n" : "\n", stderr);
    }
}

static pl_err sign_all(struct folder *f, const char *folder, const char *key_name)
{
    PL_TRY(pl_signing_key_open(&f->key, key_name));
    if (mkdir(folder, 0700) != 0)
        PL_REQUIRE(errno == EEXIST, FILE_ACCESS);
    for (size_t i = 0; i < f->n; i++) {
        PL_TRY(set_path(f, folder, i));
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
    pl_err e = read_all(&f, folder);
    if (e != PL_OK)
        return tool_use_fail(t, *f.path ? f.path : folder, e);
    for (size_t i = 0; i < f.n; i++)
        if (strcmp(pl_approval_about(f.request[i])->op, "update_policy") != 0)
            return tool_usage(t, "%s is no change of a policy; sign it on its own",
                              f.file[i]->d_name);
    show_all(&f);
    (void)snprintf(question, sizeof(question), "Approve these %zu requests?", f.n);
    if (!tool_agreed(t, question))
        return tool_fail(t, folder, PL_FAIL(APPROVAL_REFUSED));
    *f.path = '\0';
    e = sign_all(&f, out ? out : folder, key_name);
    if (e != PL_OK)
        return tool_use_fail(t, *f.path ? f.path : key_name, e);
    tool_note(t, "signed %zu requests in %s", f.n, out ? out : folder);
    return TOOL_DONE;
}
