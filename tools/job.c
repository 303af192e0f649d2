#include "private/data_owner.h"
#include "private/folder.h"
#include "private/key.h"
#include "private/verdict.h"
#include "tools/job.h"
#include "base/message.h"
#include "tools/cli/name.h"
#include "tools/cli/failures.h"

#include <stdlib.h>
#include <string.h>

static pl_err open_anchor(struct tool *t, struct tool_job *j, enum tool_who who)
{
    const char *path = tool_text(t, "anchor");
    if (!path)
        return pl_hsm_folder_anchor(&j->anchor, j->app, j->h.dir);
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    const void *measured;
    size_t n;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (who == TOOL_APP_STRICT || pl_app_measured(j->app, name, &measured, &n))
        return pl_anchor_measured(&j->anchor, j->app, name);
    if (who == TOOL_APP && (pl_app_attested(j->app) || !j->identity))
        tool_note(t, "%s is not measured input of this process: trusted as a file", path);
    PL_TRY(tool_read_anchor(&text, path));
    PL_REQUIRE(!pl_is_data_owners((struct pl_bytes){text.p, text.n}), GRANT_REQUIRED);
    return pl_anchor_read(&j->anchor, j->app, text.p, text.n);
}

pl_err tool_read_anchor(struct pl_wr *out, const char *path)
{
    PL_TRY(pl_require_irreplaceable(path));
    return tool_read(out, path, TOOL_FILE_MAX);
}

enum tool_who tool_job_who(const struct tool *t, enum tool_who otherwise)
{
    const char *as = tool_nth_if_taken(t, "as", 0);
    return !as ? otherwise : strcmp(as, "owner") == 0 ? TOOL_OWNER : TOOL_APP;
}

static void show(void *arg, const struct pl_report *r)
{
    uint64_t done = 0;
    for (size_t i = 0; i < r->vaults; i++)
        done += r->vault[i].step == PL_STEP_VERIFIED || r->vault[i].why;
    tool_progress(arg, "waiting for vaults, answered", done, r->vaults);
}

int tool_job_begin(struct tool *t, struct tool_job *j, enum tool_who who)
{
    pl_err e = tool_home(&j->h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = tool_caller(&j->app, &j->h, who == TOOL_OWNER && !j->identity_only,
                    (struct pl_app_config){
                        .no_tee = who == TOOL_OWNER, .client_key = j->identity, .token = j->token});
    if (e != PL_OK)
        return tool_app_fail(t, NULL, "this process", e);
    pl_app_progress(j->app, show, t);
    e = open_anchor(t, j, who);
    if (e == PL_OK)
        return tool_key_settle(t, j, who);
    if (pl_err_code(e) == PL_E_GRANT_REQUIRED) {
        tool_fail_as(t, tool_text(t, "anchor"), e,
                     "this command takes no data owner's grant; the owner reads their key with "
                     "`pleiad key status` and `audit read`, and changes it with `grant amend`");
        return TOOL_REFUSED;
    }
    int code = tool_app_fail(t, j->app, tool_text(t, "anchor"), e);
    if (who == TOOL_APP_STRICT && pl_err_code(e) == PL_E_FILE_MISSING)
        tool_note(t, "start it with the anchor as measured input (pleiad sim run --measured), or "
                     "trust the file: --insecure-anchor");
    return code;
}

void tool_job_end(struct tool_job *j)
{
    pl_anchor_free(j->anchor);
    pl_app_close(j->app);
}

void tool_job_threshold(struct tool_job *j, struct pl_span descriptor)
{
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    if (info && pl_descriptor_info(info, NULL, descriptor.p, descriptor.n) == PL_OK)
        j->threshold = info->k;
    free(info);
}

struct tally {
    size_t failed;  /* for any reason */
    size_t silent;  /* of those: the vault did not answer */
    size_t refused; /* of those: the vault answered, and would answer the same again */
    size_t denied;  /* of those: for lack of permission */
    size_t bare;    /* of those: without a reason, as when a vault lacks the key */
};

static struct tally count_failures(const struct pl_report *r)
{
    struct tally n = {0};
    for (size_t i = 0; i < r->vaults; i++) {
        const struct pl_report_vault *v = &r->vault[i];
        if (!v->why || v->why == PL_OK)
            continue;
        const enum pl_code code = pl_err_code(v->why);
        const bool refused = pl_row_is_refusal(v);
        n.failed++;
        n.silent += pl_code_is_silence(code);
        n.refused += refused;
        n.denied += refused && pl_code_class(code) == PL_C_DENIED;
        n.bare += code == PL_E_DENIED && !*v->detail;
    }
    return n;
}

bool tool_was_refused(const struct pl_report *report) { return count_failures(report).refused > 0; }

void tool_report_failures(const struct tool *t, const struct pl_report *report)
{
    char line[PL_REPORT_LINE];
    for (size_t i = 0; i < report->vaults; i++)
        if (report->vault[i].why) {
            pl_report_line(line, &report->vault[i]);
            tool_note(t, "%s", line);
        }
}

static bool is_outage(char out[static PL_OUTAGE_SIZE], const struct pl_report *r)
{
    struct pl_outage o = {0};
    for (size_t i = 0; i < r->vaults; i++)
        pl_outage_add(&o, r->vault[i].endpoint, pl_err_code(r->vault[i].why));
    return pl_outage_detail(out, &o);
}

static bool explain_few(char out[static PL_OUTAGE_SIZE], const struct tool *t,
                        const struct pl_report *r, enum pl_code code)
{
    const size_t silent = count_failures(r).silent;
    if (is_outage(out, r))
        return true;
    (void)snprintf(out, PL_OUTAGE_SIZE,
                   "only %zu of %zu vaults answer; start the others, or give a smaller -n",
                   r->vaults - silent, r->vaults);
    return code == PL_E_SPLIT_FEW && silent && tool_takes(t, "n");
}

/* The fewest vaults with which the call could have succeeded. */
static size_t vaults_needed(const struct tool *t, const struct tool_job *j, enum pl_code code)
{
    if (code == PL_E_KEYS_SOME)
        return j->report.vaults;
    if (code == PL_E_SPLIT_FEW && tool_takes(t, "min-vaults"))
        return tool_number(t, "min-vaults", tool_number(t, "n", 2));
    return code == PL_E_RECOVER_FEW && j->threshold ? j->threshold : 1;
}

static int fail_at_some(const struct tool *t, const struct pl_report *r, const char *what, pl_err e,
                        const char *detail)
{
    const struct tally n = count_failures(r);
    char outage[PL_OUTAGE_SIZE];
    if (!*detail && is_outage(outage, r))
        tool_fail_as(t, what, e, "%s, and run the command again", outage);
    else if (!*detail && n.bare == n.failed && n.failed < r->vaults)
        tool_fail_as(t, what, e,
                     "failed at %zu of %zu vaults, which may lack the key, as a new vault does "
                     "until a repair; run `pleiad repair --all`",
                     n.failed, r->vaults);
    else
        tool_fail_as(t, what, e,
                     "failed at %zu of %zu vaults (see above); run the command again to retry%s%s",
                     n.failed, r->vaults, *detail ? ": " : "", detail);
    return TOOL_UNREACHABLE;
}

int tool_job_fail(const struct tool *t, const struct tool_job *j, const char *what, pl_err e,
                  const char *detail)
{
    const enum pl_code code = pl_err_code(e);
    const struct tally n = count_failures(&j->report);
    const size_t all = j->report.vaults;
    const char *colon = *detail ? ": " : "";
    const bool too_few =
        code == PL_E_KEYS_SOME || code == PL_E_RECOVER_FEW || code == PL_E_SPLIT_FEW;
    const struct pl_anchor *team = j->has_asked_one ? NULL : j->anchor;
    if (too_few && pl_report_is_refused(&j->report, vaults_needed(t, j, code), team)) {
        tool_fail_as(t, what, e, "%s by %zu of %zu vaults (see above)%s%s",
                     n.denied ? "denied" : "refused", n.refused, all, colon, detail);
        return TOOL_REFUSED;
    }
    char outage[PL_OUTAGE_SIZE];
    if (too_few && code != PL_E_KEYS_SOME && !*detail && explain_few(outage, t, &j->report, code))
        detail = outage;
    if (code != PL_E_KEYS_SOME || !n.failed)
        return *detail ? tool_fail_with(t, what, e, "%s", detail) : tool_fail(t, what, e);
    return fail_at_some(t, &j->report, what, e, detail);
}

/* For callers that print no report, the library's detail is the line of the first failed vault. */
static const char *detail_beyond_report(const struct tool_job *j)
{
    const char *detail = pl_app_detail(j->app);
    char line[PL_REPORT_LINE];
    for (size_t i = 0; i < j->report.vaults; i++) {
        pl_report_line(line, &j->report.vault[i]);
        if (strcmp(line, detail) == 0)
            return "";
    }
    return detail;
}

int tool_job_done(struct tool *t, const struct tool_job *j, const char *what, pl_err e)
{
    const bool is_the_key = what && what == tool_nth_if_taken(t, "descriptor", 0);
    if (is_the_key && tool_fail_if_key_lost(t, j, e))
        return TOOL_REFUSED;
    if (is_the_key)
        what = tool_key_given(t);
    if (e != PL_OK || tool_flag(t, "report"))
        tool_print_report(t, &j->report);
    return e == PL_OK ? TOOL_DONE : tool_job_fail(t, j, what, e, detail_beyond_report(j));
}

const char *tool_resumed_word(enum pl_resumed how)
{
    return how == PL_RESUMED_DONE ? "resumed" : how == PL_RESUMED_UNDONE ? "anew" : "new";
}

int tool_approvals_read(struct tool *t, struct tool_approvals *a)
{
    const char *path;
    for (; (path = tool_nth(t, "approval", (unsigned)a->n)); a->n++) {
        if (a->n == TOOL_APPROVALS)
            return tool_usage(t, "at most %d times --approval", (int)TOOL_APPROVALS);
        pl_err e = tool_read(&a->text[a->n], path, TOOL_FILE_MAX);
        if (e != PL_OK)
            return tool_fail(t, path, e);
        a->file[a->n] = (struct pl_bytes){a->text[a->n].p, a->text[a->n].n};
    }
    return -1;
}

void tool_approvals_end(struct tool_approvals *a)
{
    for (size_t i = 0; i < TOOL_APPROVALS; i++)
        pl_wr_free(&a->text[i]);
}

bool tool_diversity(struct tool *t, unsigned *out_vendors)
{
    static const char vendor[] = "vendor:";
    const char *text = tool_text(t, "diversity");
    const char *digit =
        text && strncmp(text, vendor, sizeof(vendor) - 1) == 0 ? text + sizeof(vendor) - 1 : "";
    bool good = *digit >= '1' && *digit <= '8' && !digit[1];
    *out_vendors = good ? (unsigned)(*digit - '0') : 0;
    if (!text || good)
        return true;
    tool_usage(t, "--diversity takes vendor:N with N from 1 to 8; diversity of sites or operators "
                  "cannot be verified");
    return false;
}
