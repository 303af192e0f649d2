/* pleiad key hand-over. */
#include "platform/platform.h"
#include "pleiad/luks.h"
#include "private/cleanup.h"
#include "tools/console/send.h"
#include "tools/key/custody.h"
#include "tools/cli/each_change.h"

#include <stdio.h>

struct tally {
    struct tool *t;
    size_t of[PL_HANDED_OVER_SOURCE_DESTROYED + 1], failed, seen;
    int code; /* of the first failure */
};

static void count(void *arg, const char *key, pl_err e, enum pl_handed_over how, size_t total)
{
    struct tally *tally = arg;
    if (total > 1)
        tool_progress(tally->t, "keys", ++tally->seen, total);
    if (e == PL_OK) {
        tally->of[how]++;
        return;
    }
    const int code = tool_use_fail(tally->t, key, e);
    if (tally->failed++ == 0)
        tally->code = code;
}

static int print_tally(const struct tally *tally)
{
    const struct tool *t = tally->t;
    const size_t *of = tally->of;
    const size_t absent = of[PL_HANDED_OVER_ABSENT], aborted = of[PL_HANDED_OVER_ABORTED];
    const size_t moved = of[PL_HANDED_OVER_MOVED], already = of[PL_HANDED_OVER_ALREADY];
    const size_t deleted = of[PL_HANDED_OVER_SOURCE_DELETED];
    const size_t destroyed = of[PL_HANDED_OVER_SOURCE_DESTROYED];
    if (t->json)
        printf("{\"aborted\":%zu,\"absent\":%zu,\"already\":%zu,\"deleted\":%zu,\"destroyed\":%zu,"
               "\"failed\":%zu,\"moved\":%zu}\n",
               aborted, absent, already, deleted, destroyed, tally->failed, moved);
    else if (tool_flag(t, "abort"))
        printf("%zu aborted, %zu without such a hand-over, %zu failed\n", aborted, absent,
               tally->failed);
    else if (tool_flag(t, "destroy-source"))
        printf("%zu destroyed, %zu deleted, %zu without a copy at the source, %zu failed\n",
               destroyed, deleted, absent, tally->failed);
    else
        printf(
            "%zu moved, %zu already at the target, %zu deleted or at neither vault, %zu failed\n",
            moved, already, absent, tally->failed);
    if (aborted)
        tool_note(t,
                  "the target may have received a copy; `pleiad repair` removes it, or names the "
                  "command that does");
    return tally->code;
}

int tool_hand_over_done(struct tool *t, const char *subject, pl_err e, enum pl_handed_over how)
{
    struct tally tally = {.t = t, .code = TOOL_DONE};
    const bool moves = !tool_flag(t, "abort") && !tool_flag(t, "destroy-source");
    if (e == PL_OK && how == PL_HANDED_OVER_ABSENT && moves)
        return tool_usage(t, "neither vault holds the key; `pleiad key status` shows its vaults");
    count(&tally, subject, e, how, 1);
    return print_tally(&tally);
}

int tool_hand_over_requested(struct tool *t, const struct tool_use *u, const char *subject,
                             pl_err e)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    if (e == PL_OK)
        e = tool_open_request(&request, t, pl_hsm_result_bytes(u->result, NULL));
    if (e != PL_OK)
        return tool_use_fail(t, subject, e);
    e = pl_file_write(tool_text(t, "request"), pl_span_str(pl_approval_bytes(request).p), 0600,
                      PL_FILE_NEW);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, tool_text(t, "request"), e);
}

int tool_hand_over_order(const struct tool *t, struct pl_hand_over_order *order)
{
    *order = PL_HAND_OVER_ORDER(.from = tool_text(t, "from"), .to = tool_text(t, "to"),
                                .allow_unreachable = tool_flag(t, "allow-unreachable"),
                                .life_s = (int64_t)tool_number(t, "minutes", 5) * 60);
    if (tool_flag(t, "abort") && tool_flag(t, "destroy-source"))
        return tool_usage(t, "give --abort or --destroy-source, not both");
    if (tool_flag(t, "abort"))
        order->action = PL_HAND_OVER_ABORT;
    if (tool_flag(t, "destroy-source"))
        order->action = PL_HAND_OVER_DESTROY_SOURCE;
    return -1;
}

int tool_hand_over_begin(struct tool *t, struct tool_use *u, struct pl_hand_over_order *order)
{
    int code = tool_hand_over_order(t, order);
    if (code < 0)
        code = tool_use_connect(t, u, true, NULL);
    order->approval = u->approvals.file;
    order->approvals = u->approvals.n;
    return code;
}

static int all_keys(struct tool *t, struct pl_hsm *hsm, const struct pl_hand_over_order *order)
{
    struct tally tally = {.t = t, .code = TOOL_DONE};
    const pl_err e = pl_hsm_hand_over_all(hsm, order, count, &tally);
    tool_progress_end(t);
    if (e != PL_OK)
        tally.code = tool_use_fail(t, tool_home_name(t), e);
    return print_tally(&tally);
}

int tool_key_hand_over(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_hand_over_order order;
    enum pl_handed_over how;
    const char *key = tool_text(t, "key");
    if (!key == !tool_flag(t, "all"))
        return tool_usage(t, "give either --key or --all");
    if (tool_many_keys(t))
        return tool_keys_hand_over(t);
    if (!key && (tool_text(t, "request") || tool_text(t, "approval")))
        return tool_usage(t, "an approval is for one key: give --key, or use --out FOLDER");
    if (key && pl_luks_is_container(key))
        return tool_usage(t, "this is a disk: use `pleiad luks hand-over`");
    const int code = tool_hand_over_begin(t, &u, &order);
    if (code >= 0)
        return code;
    order.any_bound = tool_flag(t, "disk");
    order.jobs = (unsigned)tool_number(t, "jobs", 0);
    if (!key)
        return all_keys(t, u.hsm, &order);
    if (tool_text(t, "request"))
        return tool_hand_over_requested(t, &u, key,
                                        pl_hsm_hand_over_request(&u.result, u.hsm, key, &order));
    const pl_err e = pl_hsm_hand_over_key(&how, u.hsm, key, &order);
    if (pl_err_code(e) == PL_E_ANCHOR_BOUND)
        tool_note(t, "this is a disk's key: use `pleiad luks hand-over`, or give --disk");
    if (how == PL_HANDED_OVER_MOVED && order.any_bound)
        tool_note(t, "the disk still names the source: run `pleiad luks set-descriptor` there, or "
                     "name the successor in the vault list");
    return tool_hand_over_done(t, key, e, how);
}

const struct tool_opt tool_key_hand_over_opts[] = {
    TOOL_KEYS_OPT(false),
    {.name = "all", .arg = TOOL_FLAG, .help = "every key of the folder that the source holds"},
    {.name = "jobs",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 256,
     .help = "with --all: keys in progress at a time (default 32)"},
    {.name = "disk",
     .arg = TOOL_FLAG,
     .help = "accept a copy of a disk's descriptor, for `pleiad luks set-descriptor`"},
    TOOL_REQUESTS_OUT_OPT,
    TOOL_YES_OPT,
    TOOL_HAND_OVER_OPTS,
    {0},
};
