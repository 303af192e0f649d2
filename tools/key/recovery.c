/* pleiad key recover and reshare with --recovery, which open a customer's recovery copy. */
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/customers.h"
#include "tools/cli/each_key.h"
#include "tools/job.h"
#include "tools/key/custody.h"

#include <string.h>

/* `hsm` may be NULL, and is then opened only if the folder must be searched for a name. */
static int read_descriptor(struct pl_wr *out, struct tool_found *found, struct tool *t,
                           struct pl_hsm **hsm)
{
    const char *given = tool_text(t, "key") ? tool_text(t, "key") : tool_text(t, "descriptor");
    if (!given || tool_nth(t, "key", 1))
        return tool_usage(t, "--recovery takes one --key");
    if (!*hsm && !tool_exists(given)) {
        const int code = tool_connect(hsm, t, PL_HSM_CONFIG(.as_owner = true), NULL);
        if (code >= 0)
            return code;
    }
    const int code = tool_key_find(found, t, *hsm, given);
    if (code >= 0)
        return code;
    const pl_err e =
        found->form ? tool_read(out, found->path, TOOL_FILE_MAX) : PL_FAIL(NAME_UNKNOWN);
    return e == PL_OK ? -1 : tool_fail(t, given, e);
}

int tool_key_recover_copy(struct tool *t)
{
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct tool_found found = {.given = ""};
    bool is_confirmed;
    const int code = read_descriptor(&descriptor, &found, t, &hsm);
    if (code >= 0)
        return code;
    pl_err e = pl_customer_open_copy(&secret, &is_confirmed, tool_home_name(t),
                                     (struct pl_bytes){descriptor.p, descriptor.n},
                                     tool_text(t, "recovery"));
    if (e != PL_OK)
        return tool_use_fail(t, found.given, e);
    if (!is_confirmed)
        tool_note(t, "WARNING: the vaults have never confirmed this descriptor to your folder, so "
                     "the operator may have chosen this secret; read old data with it, but protect "
                     "no new data");
    e = tool_out_bytes(pl_span(secret.p, secret.n), true);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

/* A named secret keeps its file. Any other descriptor goes to the current folder. */
static int choose_output(char out[static PATH_MAX], struct tool *t, const struct tool_found *key)
{
    const char *slash = strrchr(key->given, '/');
    if (key->form == TOOL_FORM_NAME || key->form == TOOL_FORM_FILE) {
        (void)snprintf(out, PATH_MAX, "%s", key->path);
        return -1;
    }
    (void)snprintf(out, PATH_MAX, "%s.key", slash ? slash + 1 : key->given);
    return tool_exists(out) ? tool_fail(t, out, PL_FAIL(FILE_EXISTS)) : -1;
}

/* `descriptor` is NULL for a secret that the folder has under its name. */
static void print_revived(const struct tool *t, const struct pl_revived *r, const char *descriptor)
{
    if (*r->difference)
        tool_note(t, "%s", r->difference);
    if (descriptor)
        tool_note(t,
                  "%s is the new descriptor; put it where the old one is used, which for a disk is "
                  "`pleiad luks set-descriptor --force DISK %s`",
                  descriptor, descriptor);
    if (t->json)
        printf("{\"changed\":true,\"state\":\"%s\"}\n", r->is_frozen ? "frozen" : "active");
    else
        printf("the secret is split again under %s policy, and is %s\n",
               *r->difference ? "the given" : "its last",
               r->is_frozen ? "frozen until you run `pleiad key unfreeze`" : "active");
}

int tool_key_revive(struct tool *t)
{
    static struct pl_report report;
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0}, policy PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct tool_found found = {.given = ""};
    struct pl_revived revived;
    char out[PATH_MAX];
    if (!pl_customer_is_folder(tool_home_name(t)))
        return tool_usage(t, "--recovery needs a customer's folder; give that with --dir");
    if (!tool_text(t, "recovery"))
        return tool_usage(t, "--policy goes with --recovery");
    const char *given = tool_text(t, "policy");
    pl_err e = given ? tool_read(&policy, given, TOOL_FILE_MAX) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, given, e);
    int code = tool_connect(&hsm, t, PL_HSM_CONFIG(.as_owner = true), NULL);
    if (code < 0)
        code = read_descriptor(&descriptor, &found, t, &hsm);
    if (code < 0)
        code = choose_output(out, t, &found);
    if (code >= 0)
        return code;
    const struct pl_revival order = {.descriptor = {descriptor.p, descriptor.n},
                                     .policy = {policy.p, policy.n},
                                     .accepts_policy = tool_flag(t, "force"),
                                     .key_file = tool_text(t, "recovery"),
                                     .out = out,
                                     .k = (unsigned)tool_number(t, "k", 0),
                                     .n = (unsigned)tool_number(t, "n", 0)};
    e = pl_customer_revive(&revived, hsm, &order, &report);
    tool_report_failures(t, &report);
    if (e != PL_OK)
        return tool_use_fail(t, found.given, e);
    print_revived(t, &revived, found.form == TOOL_FORM_NAME ? NULL : out);
    return TOOL_DONE;
}
