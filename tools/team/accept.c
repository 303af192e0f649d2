/* pleiad vault-list accept: a customer accepts the vault builds that its operator has announced. */
#include "platform/input/input.h"
#include "private/cleanup.h"
#include "private/inventory.h"
#include "tools/cli/each_change.h"
#include "tools/team/customers.h"

#include <unistd.h>

enum { BUILDS_MAX = 8 };

struct expected {
    struct pl_wr text[BUILDS_MAX];
    struct pl_bytes profile[BUILDS_MAX];
    size_t n;
};

static void expected_free(struct expected *e)
{
    for (size_t i = 0; i < BUILDS_MAX; i++)
        pl_wr_free(&e->text[i]);
}

static int read_expected(struct expected *out, struct tool *t)
{
    for (const char *file; (file = tool_nth(t, "build", (unsigned)out->n)); out->n++) {
        if (out->n == BUILDS_MAX)
            return tool_usage(t, "give --build at most %d times", BUILDS_MAX);
        struct pl_wr *text = &out->text[out->n];
        const pl_err e = pl_input_read_document(text, file, TOOL_FILE_MAX);
        if (e != PL_OK)
            return tool_fail(t, file, e);
        out->profile[out->n] = (struct pl_bytes){text->p, text->n};
    }
    return -1;
}

static void tell_cost(const struct tool *t, struct pl_hsm *hsm)
{
    struct pl_health *health PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_key_health *item;
    size_t secrets = 0, recoverable = 0;
    tool_note(t, "These builds could read their shares of your secrets, so compare each "
                 "measurement with that of a build that you trust, and check any min_tcb.");
    if (pl_inventory_of_keys(&health, hsm, 0) != PL_OK)
        return;
    for (size_t i = 0; (item = pl_health_key(health, i)); i++) {
        secrets += !item->former;
        recoverable += !item->former && pl_inventory_has_recovery_copy(item);
    }
    tool_note(t, "If you decline, %zu secret%s working when the operator replaces its hosts.",
              secrets, secrets == 1 ? " stops" : "s stop");
    if (recoverable)
        tool_note(t, "Your recovery key can restore %zu.", recoverable);
    else if (secrets)
        tool_note(t, "You have no recovery key for them, so they would be lost for good.");
}

/* There is no --yes, since a script would then accept whatever the operator announces. */
static int agree(struct tool *t, struct pl_hsm *hsm, const char *builds, const struct expected *e)
{
    if (e->n && pl_customer_expects(hsm, builds, e->profile, e->n))
        return -1;
    tool_print_builds(stderr, pl_span_str(builds));
    if (e->n) {
        tool_note(t, "the operator has announced other builds or terms than those of --build, so "
                     "nothing was accepted");
        return TOOL_REFUSED;
    }
    tell_cost(t, hsm);
    if (isatty(STDIN_FILENO) && !t->json)
        return tool_confirm(t, "Accept these vault builds?");
    return tool_usage(t, "nothing was accepted; confirm at a terminal, or give --build with the "
                         "profile of the build that you trust");
}

static int tell_nothing_new(struct tool *t, struct pl_hsm *hsm, const struct expected *e)
{
    for (size_t i = 0; i < e->n; i++)
        if (!pl_customer_has_accepted(hsm, e->profile[i])) {
            tool_note(t, "%s: the operator has not announced this build, so nothing was accepted",
                      tool_nth(t, "build", (unsigned)i));
            return TOOL_REFUSED;
        }
    tool_note(t, "the operator has announced no build that you have not accepted");
    return -1;
}

static int accept_builds(struct tool *t)
{
    struct expected expected PL_CLEANUP(expected_free) = {0};
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_hsm_result *announced PL_CLEANUP(pl_result_cleanup) = NULL;
    int code = read_expected(&expected, t);
    if (code < 0)
        code = tool_connect(&hsm, t, PL_HSM_CONFIG(.as_owner = true), NULL);
    if (code >= 0)
        return code;
    pl_err e = pl_customer_announced(&announced, hsm);
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    const char *builds = pl_hsm_result_bytes(announced, NULL);
    if (pl_customer_expects(hsm, builds, NULL, 0))
        return tell_nothing_new(t, hsm, &expected);
    code = agree(t, hsm, builds, &expected);
    if (code >= 0)
        return code;
    e = pl_customer_accept(hsm, builds);
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    tool_note(t,
              "the builds are accepted; earlier grants name only the old ones, so repeat `pleiad "
              "grant issue` for machines that still create secrets");
    return -1;
}

static pl_err plan(const struct tool_changing *k) { return pl_admin_plan_acceptance(k->admin); }

static pl_err sort(const struct tool_changing *k)
{
    if (pl_inventory_is_dormant(k->key->health))
        return tool_change_set(k, TOOL_KEY_SKIPPED,
                               "it is dormant; run `pleiad key reshare --recovery` next");
    if (k->key->health->verdict == PL_VERDICT_LOST)
        return tool_change_set(k, TOOL_KEY_SKIPPED, "it is lost");
    PL_TRY(k->error);
    return tool_change_set(k, tool_plan_is_due(k->admin) ? TOOL_KEY_PLANNED : TOOL_KEY_ALREADY,
                           pl_admin_planned(k->admin)->summary);
}

int tool_customer_accept(struct tool *t)
{
    if (!pl_customer_is_folder(tool_home_name(t)))
        return tool_usage(t, "%s is not a customer's folder; give that with --dir",
                          tool_home_name(t));
    int code = accept_builds(t);
    if (code < 0 && !tool_text(t, "key"))
        code = tool_default(t, "all", "");
    t->key_traits = TOOL_SELECTS_TRACKED;
    return code >= 0 ? code
                     : tool_change_keys(t, &(struct tool_change){.plan = plan,
                                                                 .list = {sort, "", "changed"},
                                                                 .never_asks = true});
}

const struct tool_opt tool_customer_accept_opts[] = {
    {.name = "build",
     .arg = TOOL_FILE,
     .meta = "PROFILE",
     .repeats = true,
     .help = "accept without a question, if this is the only new build"},
    {.name = "key",
     .arg = TOOL_TEXT,
     .meta = "KEY",
     .repeats = true,
     .help = "let the builds hold only this secret, or those of a pattern"},
    {.name = "all", .arg = TOOL_FLAG, .help = "let them hold all secrets (default)"},
    TOOL_CHANGE_OPTS,
    TOOL_CALLER_OPTS,
    {0},
};
