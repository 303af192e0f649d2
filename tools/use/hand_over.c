/* pleiad key hand-over. */
#include "pleiad/custody.h"
#include "tools/use/use.h"

#include <stdio.h>

struct tally {
    size_t of[PL_HANDED_OVER_MOVED + 1], failed;
    int code; /* of the first failure */
};

static void move_one(struct tool *t, struct pl_hsm *hsm, const char *key, struct tally *tally)
{
    enum pl_handed_over how;
    const pl_err e = pl_hsm_hand_over(&how, hsm, key, tool_text(t, "from"), tool_text(t, "to"));
    if (e == PL_OK) {
        tally->of[how]++;
        return;
    }
    const int code = tool_use_fail(t, key, e);
    if (tally->failed++ == 0)
        tally->code = code;
}

static void move_all(struct tool *t, const struct tool_use *u, struct tally *tally)
{
    const size_t keys = pl_hsm_result_count(u->result);
    for (size_t i = 0; i < keys; i++) {
        char name[PL_HSM_NAME_MAX + 1];
        size_t n;
        const void *text = pl_hsm_result_bytes(pl_hsm_result_item(u->result, i), &n);
        snprintf(name, sizeof(name), "%.*s", (int)n, (const char *)text);
        tool_progress(t, "handing over keys", i, keys);
        move_one(t, u->hsm, name, tally);
    }
    tool_progress_end(t);
}

int tool_key_hand_over(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct tally tally = {.code = TOOL_DONE};
    const char *key = tool_text(t, "key");
    if (!key == !tool_flag(t, "all"))
        return tool_usage(t, "give either --key or --all");
    const int code = tool_use_connect(t, &u, true, NULL);
    if (code >= 0)
        return code;
    const pl_err e = key ? PL_OK : pl_hsm_folder_list(&u.result, tool_home_name(t));
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    if (key)
        move_one(t, u.hsm, key, &tally);
    else
        move_all(t, &u, &tally);
    const size_t moved = tally.of[PL_HANDED_OVER_MOVED], already = tally.of[PL_HANDED_OVER_ALREADY];
    const size_t absent = tally.of[PL_HANDED_OVER_ABSENT];
    if (key && absent)
        return tool_usage(t, "neither vault holds the key; `pleiad key status` shows its vaults");
    if (t->json)
        printf("{\"absent\":%zu,\"already\":%zu,\"failed\":%zu,\"moved\":%zu}\n", absent, already,
               tally.failed, moved);
    else
        printf("%zu moved, %zu already at the target, %zu at neither vault, %zu failed\n", moved,
               already, absent, tally.failed);
    return tally.code;
}

const struct tool_opt tool_key_hand_over_opts[] = {
    TOOL_KEY_OPT(false),
    {.name = "all", .arg = TOOL_FLAG, .help = "every key of the folder that the source holds"},
    {.name = "from",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .required = true,
     .help = "the source: 8 or more digits of its id"},
    {.name = "to",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .required = true,
     .help = "the target, which must satisfy one of the key's vault profiles"},
    TOOL_OWN_ANCHOR_OPT,
    {.name = "token",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "OpenID Connect tokens, one a line"},
    TOOL_CALL_DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};
