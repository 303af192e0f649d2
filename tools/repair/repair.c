/* pleiad repair. */
#include "private/cleanup.h"
#include "base/message.h"
#include "private/kv.h"
#include "private/luks.h"
#include "private/repair.h"
#include "private/restore.h"
#include "private/team.h"
#include "tools/cli/keys.h"
#include "tools/cli/tracked.h"
#include "tools/key/custody.h"
#include "tools/key/custody.h"

#include <stdlib.h>
#include <string.h>

enum { GROUPS_MAX = 256, NAMES_SHOWN = 5, JSON_BYTES = 16384 };

/* Keys of which the same is said are shown together. */
struct group {
    enum pl_repair_news news;
    char *text;
    pl_err error;
    size_t keys;
    char name[NAMES_SHOWN][PL_KV_PATH_MAX + 1];
};

struct tally {
    struct tool *t;
    size_t keys, repaired, left, reshared;
    int code;
    pl_err output; /* the first failure to write */
    size_t groups;
    struct group group[GROUPS_MAX];
};

static void free_tally(struct tally **tally)
{
    for (size_t i = 0; *tally && i < (*tally)->groups; i++)
        free((*tally)->group[i].text);
    free(*tally);
}

static pl_err print_json(const struct tool *t, const struct pl_repair_event *event)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "action", event->action);
    pl_jw_put_text(&j, "error", event->error ? pl_error_name(event->error) : "");
    pl_jw_put_i64(&j, "exit_status", event->error ? tool_exit_for(event->error) : 0);
    pl_jw_put_text(&j, "key", event->key);
    pl_jw_put_text(&j, "status",
                   event->news == PL_REPAIR_LEFT ? "left"
                   : tool_flag(t, "dry-run")     ? "planned"
                                                 : "done");
    pl_jw_put_text(&j, "text", event->text);
    pl_jw_put_hex(&j, "vault_id", pl_span(event->vault_id, event->vault_id ? PL_ID_BYTES : 0));
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* With one key, its name takes the place of KEY in a remedy. */
static void put_text(const struct group *g)
{
    const char *key = g->keys == 1 ? pl_detail_key_placeholder(g->text) : NULL;
    char *before = key ? strndup(g->text, (size_t)(key - g->text)) : NULL;
    tool_put(stdout, before ? before : g->text);
    if (before) {
        tool_put(stdout, g->name[0]);
        tool_put(stdout, key + strlen("KEY"));
    }
    free(before);
}

static void print_group(const struct tool *t, const struct group *g)
{
    fputs(g->news == PL_REPAIR_LEFT ? "left: "
          : tool_flag(t, "dry-run") ? "would: "
                                    : "done: ",
          stdout);
    for (size_t i = 0; i < g->keys && i < NAMES_SHOWN; i++) {
        fputs(i ? ", " : "", stdout);
        tool_put(stdout, g->name[i]);
    }
    if (g->keys > NAMES_SHOWN)
        printf(" and %zu more", g->keys - NAMES_SHOWN);
    fputs(": ", stdout);
    put_text(g);
    if (g->error)
        printf(" [%s]", pl_error_name(g->error));
    putchar('\n');
}

static void print_groups(struct tally *tally)
{
    for (enum pl_repair_news news = PL_REPAIR_ACTION; news <= PL_REPAIR_LEFT; news++)
        for (size_t i = 0; i < tally->groups; i++)
            if (tally->group[i].news == news)
                print_group(tally->t, &tally->group[i]);
    while (tally->groups)
        free(tally->group[--tally->groups].text);
}

static void collect(struct tally *tally, const struct pl_repair_event *event)
{
    /* A refusal ends with its request id, which differs for each key. */
    const size_t n =
        event->keys > 1 ? pl_detail_before_request_id(event->text) : strlen(event->text);
    struct group *g = tally->group;
    while (g < tally->group + tally->groups &&
           (g->news != event->news || !pl_span_is(pl_span(event->text, n), g->text)))
        g++;
    if (g == tally->group + GROUPS_MAX) {
        tool_progress_end(tally->t);
        print_groups(tally);
        g = tally->group;
    }
    if (g == tally->group + tally->groups) {
        *g = (struct group){event->news, strndup(event->text, n), event->error, .keys = 0};
        tally->groups += g->text != NULL;
        tally->output = g->text ? tally->output : PL_FAIL(NO_MEMORY);
    }
    for (size_t i = 0; i < g->keys && i < NAMES_SHOWN; i++)
        if (strcmp(g->name[i], event->key) == 0)
            return;
    if (g->keys < NAMES_SHOWN)
        snprintf(g->name[g->keys], sizeof(*g->name), "%s", event->key);
    g->keys++;
}

/* Among all items, only a KV secret has a slash in its name. Nobody keeps its descriptors. */
static bool outdates_descriptor(const struct tool *t, const struct pl_repair_event *event)
{
    return event->replaces_shares && (tool_text(t, "key") || !strchr(event->key, '/'));
}

static void on_event(void *arg, const struct pl_repair_event *event)
{
    struct tally *tally = arg;
    if (event->news == PL_REPAIR_FINISHED) {
        tally->left += event->left > 0;
        tally->repaired += event->actions > 0 && event->left == 0;
        tally->keys++;
        if (event->keys > 1)
            tool_progress(tally->t, "keys", tally->keys, event->keys);
        return;
    }
    /* Status 3 says that the same command may succeed later, so anything else prevails. */
    const int code = event->error ? tool_exit_for(event->error) : TOOL_DONE;
    const enum pl_code why = pl_err_code(event->error ? event->error : PL_OK);
    const bool waits = code != TOOL_REFUSED && why != PL_E_REPLICA_LAGS && why != PL_E_RECOVER_FEW;
    if (event->error && tally->code != TOOL_REFUSED)
        tally->code = waits ? TOOL_UNREACHABLE : TOOL_REFUSED;
    tally->reshared += outdates_descriptor(tally->t, event);
    if (!tally->t->json)
        collect(tally, event);
    else if (tally->output == PL_OK)
        tally->output = print_json(tally->t, event);
}

static void on_progress(void *arg, const char *doing, uint64_t done)
{
    tool_progress(((struct tally *)arg)->t, doing, done, 0);
}

static void print_summary(const struct tally *tally)
{
    const bool dry_run = tool_flag(tally->t, "dry-run");
    if (!tally->t->json)
        printf("%zu %s: %zu as wanted, %zu %s, %zu with something left\n", tally->keys,
               tally->keys == 1 ? "key" : "keys", tally->keys - tally->repaired - tally->left,
               tally->repaired, dry_run ? "to repair" : "repaired", tally->left);
    if (tally->reshared && !dry_run)
        tool_note(tally->t,
                  "a reshared secret needs its new descriptor: replace any "
                  "copies that applications keep outside this folder%s",
                  pl_team_is_folder(tool_home_name(tally->t)) ? ", and take a new backup" : "");
}

/* The team's record of a key that was given by a tracked name, its container or its descriptor. */
static const struct pl_key_health *find_tracked(const struct pl_health *h,
                                                const struct tool_found *key)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const struct pl_key_health *item;
    if (key->item || key->form < TOOL_FORM_FILE ||
        tool_read(&text, key->path, TOOL_FILE_MAX) != PL_OK)
        return key->item;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++)
        if (item->outside &&
            pl_span_eq(pl_span(item->descriptor.p, item->descriptor.n), pl_wr_span(&text)))
            return item;
    return NULL;
}

/* The record may be the last copy of the descriptor, which a later restore would need. */
static int give_up_tracked(struct tool *t, struct pl_hsm *hsm, const struct pl_key_health *item)
{
    char path[PATH_MAX];
    pl_err e = tool_tracked_store(path, t, item, item->former);
    if (e != PL_OK)
        return tool_fail(t, item->name, e);
    e = pl_inventory_give_up(hsm, item->name);
    if (e != PL_OK)
        return tool_use_fail(t, item->name, e);
    tool_note(t, "%s is no longer tracked; its descriptor stays in %s", item->name, path);
    return TOOL_DONE;
}

static bool names_data_owners(const struct pl_health *h, const char *key)
{
    const struct pl_key_health *item;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++)
        if (pl_inventory_owners(item).application && strcmp(item->name, key) == 0)
            return true;
    return false;
}

static int give_up_owners(struct tool *t, struct pl_hsm *hsm, const char *item)
{
    const pl_err e = pl_inventory_give_up(hsm, item);
    if (e != PL_OK)
        return tool_use_fail(t, item, e);
    tool_note(t, "%s: the lost keys are no longer reported", item);
    return TOOL_DONE;
}

static int give_up(struct tool *t, struct pl_hsm *hsm, const char *key)
{
    if (!key || tool_flag(t, "dry-run"))
        return tool_usage(t, "--give-up needs --key, and has no dry run");
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_usage(t, "only the folder records this key; move its files out of keys/");
    struct tool_finder f PL_CLEANUP(tool_finder_end) = {.t = t, .hsm = hsm};
    struct tool_found found;
    pl_err e = pl_inventory_of_keys(&f.tracked, hsm, 0);
    if (e != PL_OK)
        return tool_use_fail(t, key, e);
    if (names_data_owners(f.tracked, key))
        return give_up_owners(t, hsm, key);
    e = tool_key_resolve(&found, &f, key);
    const struct pl_key_health *item = e == PL_OK ? find_tracked(f.tracked, &found) : NULL;
    if (item)
        return give_up_tracked(t, hsm, item);
    if (found.form == TOOL_FORM_DISK && pl_hsm_awaits_restore(hsm)) /* its record may be missing */
        return tool_fail(t, key, PL_FAIL(RESTORE_AWAITED));
    if (found.form == TOOL_FORM_DISK)
        return tool_usage(t, "the team does not track this disk, so there is nothing to give up");
    e = pl_hsm_key_forget(hsm, key);
    if (e != PL_OK)
        return tool_use_fail(t, key, e);
    tool_note(t, "the name %s is free; its descriptor stays in keys/ with the suffix .kept-DIGEST",
              key);
    return TOOL_DONE;
}

static int repair(struct tool *t)
{
    t->key_traits = TOOL_FINDS_OUTLASTING | (tool_flag(t, "give-up") ? 0 : TOOL_REWRITES);
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const char *key = tool_text(t, "key");
    if (!key == !tool_flag(t, "all"))
        return tool_usage(t, "give either --key or --all");
    int code =
        tool_use_connect(t, &u, tool_job_who(t, TOOL_APP) == TOOL_OWNER, tool_text(t, "identity"));
    if (code >= 0)
        return code;
    if (tool_flag(t, "give-up"))
        return give_up(t, u.hsm, key);
    code = key ? tool_key_find(&u.found, t, u.hsm, key) : -1;
    if (u.found.form == TOOL_FORM_DISK)
        return tool_usage(t, "this is a disk: use `pleiad luks reshare --replace`");
    if (code >= 0)
        return code;
    struct tally *tally PL_CLEANUP(free_tally) = calloc(1, sizeof(*tally));
    if (!tally)
        return tool_fail(t, key, PL_FAIL(NO_MEMORY));
    tally->t = t;
    tally->output = PL_OK;
    const pl_err e =
        pl_hsm_repair(u.hsm, &(struct pl_repair_order){.key = key,
                                                       .dry_run = tool_flag(t, "dry-run"),
                                                       .jobs = (unsigned)tool_number(t, "jobs", 0),
                                                       .report = on_event,
                                                       .progress = on_progress,
                                                       .arg = tally,
                                                       .accept_loss = tool_flag(t, "accept-loss")});
    tool_progress_end(t);
    print_groups(tally);
    if (e != PL_OK && pl_err_code(e) != PL_E_KEYS_SOME)
        return tool_use_fail(t, key, e);
    print_summary(tally);
    return tally->output == PL_OK ? tally->code : tool_fail(t, "standard output", tally->output);
}

static const struct tool_opt repair_opts[] = {
    TOOL_KEY_OPT(false),
    {.name = "all", .arg = TOOL_FLAG, .help = "instead: every key and secret"},
    {.name = "dry-run", .arg = TOOL_FLAG, .help = "change nothing, and show what would be done"},
    {.name = "accept-loss",
     .arg = TOOL_FLAG,
     .help = "with --all: if most vaults that kept a team's records are lost, go on from the "
             "newest copies"},
    {.name = "give-up",
     .arg = TOOL_FLAG,
     .help = "with --key: forget a team's key or tracked disk that no vault has"},
    TOOL_JOBS_OPT,
    TOOL_CALLER_OPTS,
    {0},
};

const struct tool_cmd tool_repair[] = {
    {.verb = "",
     .summary = "replace lost copies, catch up lagging ones and finish interrupted changes",
     .args = "",
     .opts = repair_opts,
     .example = "pleiad repair --all",
     .run = repair},
    {0},
};
