/* The request of a boot that needs an approval, and the ways in which signatures reach it. */
#include "platform/input/input.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "tools/boot/boot.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { POST_AGAIN_MS = 10000 };

static const char request_file[] = "request.json";

static bool path_in(char out[static PATH_MAX], const struct boot_request *r, const char *name)
{
    return snprintf(out, PATH_MAX, "%s/%s", r->folder, name) < PATH_MAX;
}

static bool rule_needs_approval(struct pl_span rule)
{
    return pl_text_from(pl_json_member(rule, "allow"), "\"export\"").n &&
           pl_text_from(pl_json_member(rule, "when"), "\"approvals\":").n;
}

/* Only decides whether waiting can help; the vaults decide whether the signatures suffice. */
static bool needs_approval(const struct pl_approval *a)
{
    const struct pl_bytes policy = pl_approval_target_at(a, 0)->policy;
    struct pl_json j;
    struct pl_span rule;
    pl_json_init(&j, pl_json_member(pl_span(policy.p, policy.n), "operations"));
    for (pl_json_array(&j); pl_json_item(&j);)
        if (pl_json_raw(&j, &rule) && rule_needs_approval(rule))
            return true;
    return false;
}

/* No approval opens a frozen or deleted key. A machine that may not describe it cannot tell. */
static bool is_withdrawn(struct pl_admin *admin)
{
    size_t inactive = 0;
    if (pl_admin_status(admin) != PL_OK)
        return false;
    const struct pl_report *report = pl_admin_report(admin);
    for (size_t i = 0; i < report->vaults; i++)
        inactive += report->vault[i].state[0] && strcmp(report->vault[i].state, "active") != 0;
    return inactive >= pl_admin_key(admin)->k;
}

static pl_err write_request(struct boot_request *r, const char *parent)
{
    const struct pl_bytes text = pl_approval_bytes(r->approval);
    char path[PATH_MAX];
    (void)snprintf(r->folder, sizeof(r->folder), "%s/%s", parent, r->name);
    if ((mkdir(parent, 0700) != 0 && errno != EEXIST) ||
        (mkdir(r->folder, 0700) != 0 && errno != EEXIST))
        return pl_file_err(errno);
    PL_REQUIRE(path_in(path, r, request_file), FILE_MISSING);
    return pl_file_write(path, pl_span(text.p, text.n), 0600, PL_FILE_REPLACE);
}

static const char *console_url(void)
{
    const char *url = getenv("PLEIAD_LUKS_CONSOLE");
    return url && *url ? url : NULL;
}

static void post(const struct tool *t, struct boot_request *r)
{
    char token[PATH_MAX];
    char ca[PATH_MAX];
    tool_path(token, r->home, "console-token");
    tool_path(ca, r->home, "console-ca.pem");
    const pl_err e = pl_inbox_post(&r->inbox,
                                   &(struct pl_inbox_config){.url = console_url(),
                                                             .token_file = token,
                                                             .ca_file = tool_exists(ca) ? ca : NULL,
                                                             .from = r->key},
                                   r->approval);
    r->post_ms = pl_err_code(e) == PL_E_NET_CONNECT ? pl_clock_mono_ms() + POST_AGAIN_MS : 0;
    if (e == PL_OK)
        tool_note(t, "%s: approve it at %s", r->name, pl_inbox_link(r->inbox));
    else
        (void)tool_fail_with(t, console_url(), e, "%s", pl_hsm_detail());
}

/* The other ways to approve remain when the console fails. */
static void collect_console(const struct tool *t, struct boot_request *r)
{
    size_t added = 0;
    if (r->post_ms && pl_clock_mono_ms() >= r->post_ms)
        post(t, r);
    const pl_err e = r->inbox ? pl_inbox_wait(r->inbox, r->approval, 0, &added) : PL_OK;
    if (e == PL_OK)
        return;
    r->declined = pl_err_code(e) == PL_E_APPROVAL_REFUSED;
    if (!r->declined)
        (void)tool_fail_with(t, console_url(), e, "%s", pl_hsm_detail());
    pl_inbox_close(r->inbox, PL_INBOX_WITHDRAWN);
    r->inbox = NULL;
}

static void publish(struct tool *t, struct boot_request *r)
{
    const struct pl_approval_info *about = pl_approval_about(r->approval);
    const char *parent = tool_text(t, "requests");
    char until[PL_TIME_LEN + 1];
    const pl_err e = write_request(r, parent ? parent : "/run/pleiad-unlock");
    pl_time_format(until, about->expires_s);
    tool_note(t, "%s: waiting for an approval of request %s, which expires at %s", r->name,
              about->code, until);
    if (e == PL_OK)
        tool_note(t, "%s: sign %s/%s, and put signed copies beside it", r->name, r->folder,
                  request_file);
    else
        (void)tool_fail(t, r->folder, e);
    if (isatty(STDIN_FILENO))
        tool_note(t, "%s: press r to print the request here, and paste signed copies", r->name);
    if (console_url())
        post(t, r);
}

bool boot_request_make(struct tool *t, struct boot_request *r, struct pl_app *app,
                       const struct pl_recover_order *order)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    pl_err e = pl_app_make_client_key(app);
    if (e == PL_OK)
        e = pl_admin_attach(&admin, app, order, NULL);
    if (e == PL_OK)
        e = pl_admin_request(admin, &(struct pl_request_spec){.op = "export"}, &r->approval);
    if (e == PL_OK && needs_approval(r->approval) && !is_withdrawn(admin))
        publish(t, r);
    else
        boot_request_end(r, false);
    return r->approval != NULL;
}

void boot_request_print(const struct boot_request *r)
{
    struct pl_wr line PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_BYTES_MAX + 1);
    const struct pl_bytes text = pl_approval_bytes(r->approval);
    pl_wr_bytes(&line, pl_span(text.p, text.n));
    pl_input_compact(&line);
    pl_wr_u8(&line, 0);
    if (pl_wr_end(&line) != PL_OK)
        return;
    (void)fputc('\n', stderr);
    tool_put(stderr, (const char *)line.p);
    (void)fputs("\n\n", stderr);
}

static pl_err merge(struct boot_request *r, const struct pl_approval *copy)
{
    for (size_t i = 0; pl_approval_signature_at(copy, i); i++) {
        const pl_err e =
            pl_approval_add_envelope(r->approval, pl_approval_signature_at(copy, i)->envelope);
        if (pl_err_code(e) != PL_E_APPROVAL_TWICE)
            PL_TRY(e);
    }
    return PL_OK;
}

void boot_request_add(const struct tool *t, struct boot_request *r, struct pl_span signed_copy)
{
    struct pl_approval *copy PL_CLEANUP(pl_approval_cleanup) = NULL;
    pl_err e = pl_approval_open(&copy, signed_copy.p, signed_copy.n);
    if (e == PL_OK)
        e = merge(r, copy);
    if (e != PL_OK)
        (void)tool_fail(t, "the pasted approval", e);
}

/* A file that does not parse may still be being written, so it is left alone. */
static void collect_file(const struct tool *t, struct boot_request *r, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_approval *copy PL_CLEANUP(pl_approval_cleanup) = NULL;
    char path[PATH_MAX];
    if (!path_in(path, r, name) || pl_input_read(&text, path, PL_APPROVAL_BYTES_MAX) != PL_OK ||
        pl_approval_open(&copy, text.p, text.n) != PL_OK)
        return;
    const pl_err e = merge(r, copy);
    if (e != PL_OK)
        (void)tool_fail_with(t, path, e, "the waiting request is %s",
                             pl_approval_about(r->approval)->code);
    if (e != PL_OK || strcmp(name, request_file) != 0)
        (void)unlink(path);
}

size_t boot_request_collect(const struct tool *t, struct boot_request *r)
{
    DIR *folder = opendir(r->folder);
    for (const struct dirent *file = NULL; folder && (file = readdir(folder));)
        if (file->d_name[0] != '.')
            collect_file(t, r, file->d_name);
    if (folder)
        closedir(folder);
    collect_console(t, r);
    return pl_approval_about(r->approval)->signatures;
}

void boot_request_end(struct boot_request *r, bool approved)
{
    char path[PATH_MAX];
    if (r->folder[0] && path_in(path, r, request_file)) {
        (void)unlink(path);
        (void)rmdir(r->folder);
    }
    pl_inbox_close(r->inbox, approved ? PL_INBOX_DONE : PL_INBOX_WITHDRAWN);
    pl_approval_close(r->approval);
    *r = (struct boot_request){.name = r->name, .key = r->key, .home = r->home};
}
