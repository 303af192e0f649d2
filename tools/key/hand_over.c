/* pleiad key hand-over. */
#include "tools/key/custody.h"

#include <stdio.h>

static const char after_abort[] = "the target may have received a copy; `pleiad repair` removes "
                                  "it, or names the command that does";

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
        tool_advise_once(t, after_abort);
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

int tool_hand_over_order(const struct tool *t, struct pl_hand_over_order *order)
{
    *order = (struct pl_hand_over_order){.from = tool_text(t, "from"),
                                         .to = tool_text(t, "to"),
                                         .allow_unreachable = tool_flag(t, "allow-unreachable")};
    if (tool_flag(t, "abort") && tool_flag(t, "destroy-source"))
        return tool_usage(t, "give --abort or --destroy-source, not both");
    if (tool_flag(t, "abort"))
        order->action = PL_HAND_OVER_ABORT;
    if (tool_flag(t, "destroy-source"))
        order->action = PL_HAND_OVER_DESTROY_SOURCE;
    return -1;
}

/* Without requests, the library moves the keys of --all in parallel. */
static int all_keys(struct tool *t, struct pl_hand_over_order order)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct tally tally = {.t = t, .code = TOOL_DONE};
    if (tool_text(t, "request") || tool_text(t, "approval"))
        return tool_usage(t, "an approval is for one key: give --key, or use --out FOLDER");
    const int code = tool_use_connect(t, &u, true, NULL);
    if (code >= 0)
        return code;
    order.jobs = (unsigned)tool_number(t, "jobs", 0);
    const pl_err e = pl_hsm_hand_over_all(u.hsm, &order, count, &tally);
    tool_progress_end(t);
    if (e != PL_OK)
        tally.code = tool_use_fail(t, tool_home_name(t), e);
    return print_tally(&tally);
}

struct moving {
    struct pl_hand_over_order order;
    enum pl_handed_over how; /* of the last key */
};

static pl_err hand_over(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    struct pl_hand_over_order order = ((struct moving *)k->arg)->order;
    enum pl_handed_over *how = &((struct moving *)k->arg)->how;
    order.approval = k->approvals->file;
    order.approvals = k->approvals->n;
    order.life_s = k->life_s;
    if (k->text)
        return pl_hsm_hand_over_request(k->text, k->each->hsm, k->path, &order);
    const pl_err e = pl_hsm_hand_over_key(how, k->each->hsm, k->path, &order);
    if (pl_err_code(e) == PL_E_ANCHOR_BOUND)
        tool_note(t, "this is a disk's key: use `pleiad luks hand-over`, or give --disk");
    if (*how == PL_HANDED_OVER_MOVED && order.any_bound)
        tool_note(t, "the disk still names the source: run `pleiad luks set-descriptor` there, or "
                     "name the successor in the vault list");
    PL_TRY(e);
    if (*how == PL_HANDED_OVER_ABORTED)
        tool_advise_once(t, after_abort);
    if (*how == PL_HANDED_OVER_ABSENT)
        return tool_change_set(k, TOOL_KEY_SKIPPED, "the source has no such copy");
    return *how == PL_HANDED_OVER_ALREADY ? tool_change_set(k, TOOL_KEY_ALREADY, "") : PL_OK;
}

static int show(const struct tool_changing *k)
{
    return k->key->descriptor
               ? tool_usage(k->each->t, "this is a disk: use `pleiad luks hand-over`")
               : -1;
}

static int print(const struct tool_changing *k)
{
    return tool_hand_over_done(k->each->t, k->subject, k->error, ((struct moving *)k->arg)->how);
}

static pl_err sort(const struct tool_changing *k)
{
    static const char *const effects[] = {
        [PL_HAND_OVER_MOVE] = "Move them from the source to the target.",
        [PL_HAND_OVER_ABORT] = "Give up their unfinished hand-over.",
        [PL_HAND_OVER_DESTROY_SOURCE] = "Remove the copy that the source has kept."};
    const struct pl_hand_over_order *order = &((struct moving *)k->arg)->order;
    const bool at_source = tool_key_is_at(k->admin, order->from);
    if (k->key->descriptor)
        return tool_key_leave_out(k, "this is a disk; use `pleiad luks hand-over`");
    if (!at_source && !tool_key_is_at(k->admin, order->to))
        return tool_key_leave_out(k, "neither vault holds the key");
    /* Only the call can tell a finished move from one to a listed successor that is still due. */
    k->key->has_it = !at_source && order->action == PL_HAND_OVER_MOVE;
    return tool_change_set(k, TOOL_KEY_PLANNED, effects[order->action]);
}

int tool_key_hand_over(struct tool *t)
{
    t->key_traits = TOOL_REWRITES;
    static const char *const done[] = {[PL_HAND_OVER_MOVE] = "moved",
                                       [PL_HAND_OVER_ABORT] = "aborted",
                                       [PL_HAND_OVER_DESTROY_SOURCE] = "removed at the source"};
    struct moving m = {0};
    if (!tool_text(t, "key") == !tool_flag(t, "all"))
        return tool_usage(t, "give either --key or --all");
    const int code = tool_hand_over_order(t, &m.order);
    if (code >= 0)
        return code;
    m.order.any_bound = tool_flag(t, "disk");
    if (tool_flag(t, "all") && !tool_text(t, "out") && !tool_is_folder(tool_text(t, "approval")))
        return all_keys(t, m.order);
    return tool_change_keys(
        t, &(struct tool_change){.request = hand_over,
                                 .apply = hand_over,
                                 .arg = &m,
                                 .one = {show, print, NULL},
                                 .list = {sort, "Change these keys?", done[m.order.action]},
                                 .needs_files = m.order.action != PL_HAND_OVER_MOVE,
                                 .leaves_no_state = m.order.action == PL_HAND_OVER_DESTROY_SOURCE});
}

const struct tool_opt tool_key_hand_over_opts[] = {
    TOOL_KEYS_OPT(false),
    {.name = "all", .arg = TOOL_FLAG, .help = "every key of the folder that the source holds"},
    TOOL_JOBS_OPT,
    {.name = "disk",
     .arg = TOOL_FLAG,
     .help = "accept a copy of a disk's descriptor, for `pleiad luks set-descriptor`"},
    TOOL_REQUESTS_OUT_OPT,
    TOOL_YES_OPT,
    TOOL_HAND_OVER_OPTS,
    {0},
};
