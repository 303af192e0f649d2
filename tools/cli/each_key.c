#include "tools/cli/each_key.h"
#include "private/aftermath.h"
#include "private/changes.h"
#include "private/customers.h"
#include "private/inventory.h"
#include "tools/cli/failures.h"
#include "private/mounts.h"
#include "private/team.h"
#include "private/verdict.h"
#include "tools/cli/screen.h"
#include "tools/cli/tracked.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

enum { REQUEST_MS = 5000, JSON_MAX = 64 << 20, LINE_COLUMNS = 100 };

static bool lists_as_down(const struct tool_each *e, const uint8_t vault_id[static PL_ID_BYTES])
{
    for (size_t i = 0; i < e->downs; i++)
        if (memcmp(e->down[i], vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

static bool is_down(void *each, const struct pl_place *vault, unsigned waited_ms)
{
    (void)waited_ms;
    return lists_as_down(each, vault->vault_id);
}

static bool is_unanswered(pl_err why)
{
    const enum pl_code code = why ? pl_err_code(why) : PL_E_OK;
    return code == PL_E_NET_DEADLINE || code == PL_E_NET_CONNECT || code == PL_E_NET_CONNECT_TIME ||
           code == PL_E_NET_HANDSHAKE_TIME;
}

static void note_vault(struct tool_each *e, const uint8_t vault_id[static PL_ID_BYTES], pl_err why)
{
    if (is_unanswered(why) && e->downs < PL_VAULTS_MAX && !lists_as_down(e, vault_id))
        memcpy(e->down[e->downs++], vault_id, PL_ID_BYTES);
}

static bool is_deleted(const struct pl_holder_health *v)
{
    return strcmp(v->state, "deleted") == 0 || strcmp(v->state, "destroyed") == 0;
}

static void add_key(struct tool_each *e, const struct pl_key_health *health)
{
    struct tool_each_key *key = &e->key[e->keys++];
    bool deleted = false, live = false;
    *key = (struct tool_each_key){.health = health, .text = ""};
    for (size_t i = 0; i < health->holders; i++) {
        const struct pl_holder_health *v = pl_health_holder(health, i);
        note_vault(e, v->place->vault_id, v->error);
        deleted |= is_deleted(v);
        live |= *v->state && !is_deleted(v);
    }
    key->deleted = deleted && !live;
    if (key->deleted)
        tool_each_set(e, key, TOOL_KEY_SKIPPED, "deleted");
}

void tool_each_init(struct tool_each *e, struct tool *t)
{
    *e = (struct tool_each){.t = t, .give_up = is_down, .finder = {.t = t, .refreshes = true}};
}

int tool_each_begin(struct tool_each *e, struct tool *t)
{
    tool_each_init(e, t);
    if (tool_use_option(t, "all"))
        return tool_text(t, "key") || tool_use_option(t, "descriptor")
                   ? tool_usage(t, "give either --key or --all")
                   : -1;
    const pl_err failed = tool_key_items_read(&e->items, e->t);
    if (failed != PL_OK)
        return tool_fail(e->t, "--key", failed);
    e->named = calloc(e->items.n, sizeof(*e->named));
    e->key = calloc(e->items.n, sizeof(*e->key));
    if (!e->named || !e->key)
        return tool_fail(e->t, "--key", PL_FAIL(NO_MEMORY));
    for (size_t i = 0; i < e->items.n; i++) {
        if (tool_key_is_pattern(e->items.item[i]))
            continue;
        e->named[i].name = e->items.item[i];
        add_key(e, &e->named[i]);
        e->key[e->keys - 1].named = true;
    }
    return -1;
}

/* Destroying a key frees its name, so the repeated command no longer finds it. */
static bool may_be_gone(const struct tool *t)
{
    return tool_has_trait(t, TOOL_FREES_NAME) && tool_use_option(t, "approval");
}

static pl_err store_tracked(const struct tool_each *e, struct tool_each_key *key,
                            const struct pl_key_health *item)
{
    char path[PATH_MAX];
    PL_TRY(tool_tracked_store(path, e->t, item, item->former || key->retired));
    key->descriptor = strdup(path);
    PL_REQUIRE(key->descriptor, NO_MEMORY);
    return PL_OK;
}

/* In a list, a key that cannot be found fails when it is opened, and the others go on. */
static int resolve(struct tool_each *e, struct tool_each_key *key)
{
    struct tool_found found;
    const char *name = key->health->name;
    const int code = e->alone ? tool_key_find(&found, e->t, e->hsm, name) : -1;
    const pl_err failed = e->alone ? PL_OK : tool_key_resolve(&found, &e->finder, name);
    if (failed != PL_OK && found.form == TOOL_FORM_DISK)
        return tool_key_fail(e->t, &found, failed);
    if (pl_err_code(failed) == PL_E_NAME_UNKNOWN && may_be_gone(e->t))
        tool_each_set(e, key, TOOL_KEY_SKIPPED, "no such key exists any longer");
    key->by_file = found.form == TOOL_FORM_FILE || found.form == TOOL_FORM_DISK;
    if (code >= 0 || failed != PL_OK || tool_key_locator(&found) == name)
        return code;
    key->descriptor = strdup(found.path);
    return key->descriptor ? -1 : tool_fail(e->t, name, PL_FAIL(NO_MEMORY));
}

int tool_each_open(struct tool_each *e, bool as_owner, const char *identity)
{
    const struct pl_hsm_config config =
        PL_HSM_CONFIG(.as_owner = as_owner, .give_up = e->give_up, .give_up_arg = e);
    int code = tool_connect(&e->hsm, e->t, config, identity);
    e->finder.hsm = e->hsm;
    for (size_t i = 0; code < 0 && i < e->keys; i++) {
        tool_progress(e->t, "fetching descriptors", i, e->keys);
        code = resolve(e, &e->key[i]);
    }
    tool_progress_end(e->t);
    if (code >= 0 || (e->items.n && !e->items.has_pattern))
        return code;
    return tool_each_list(e, (unsigned)tool_number(e->t, "deadline", 0));
}

/* Returns whether the pattern matches any key. */
static bool add_matches(struct tool_each *e, const char *pattern)
{
    bool matches = false;
    for (size_t i = 0; i < pl_health_keys(e->health); i++) {
        const struct pl_key_health *health = pl_health_key(e->health, i);
        if (fnmatch(pattern, health->name, 0) != 0)
            continue;
        matches = true;
        if (!tool_each_find(e, health->name))
            add_key(e, health);
    }
    return matches;
}

static bool matches_tracked(const struct pl_key_health *item, const char *pattern)
{
    const bool for_generations = strchr(pattern, '@') != NULL;
    return item->descriptor.n && fnmatch(pattern, item->name, 0) == 0 &&
           (for_generations ? item->deletable : !item->former);
}

static bool selects_kv_keys(const struct tool *t)
{
    return tool_has_trait(t, TOOL_SELECTS_KV_KEYS) && pl_team_is_folder(tool_home_name(t));
}

/* Whether the command selects this item of the team's inventory, which the folder does not list. */
static bool selects(const struct tool *t, const struct pl_key_health *item, const char *pattern)
{
    const char *glob = pattern ? pattern : "*";
    if (!item->outside)
        return pl_kv_is_key_name(item->name) && selects_kv_keys(t) &&
               fnmatch(glob, item->name, 0) == 0;
    if (pl_inventory_is_customers(item) && !strchr(glob, '/')) /* --all means the team's own */
        return false;
    return matches_tracked(item, glob) && tool_selects_tracked(t, pattern) &&
           !(tool_has_trait(t, TOOL_SKIPS_OUTLASTING) && tool_tracked_needs_own_name(t, item));
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct tool_each_key *)a)->health->name,
                  ((const struct tool_each_key *)b)->health->name);
}

/* It leaves room for the named keys of a further pattern. */
static pl_err add_unlisted(bool *matches, struct tool_each *e, const char *pattern)
{
    const struct pl_key_health *item;
    if (!tool_selects_tracked(e->t, pattern) && !selects_kv_keys(e->t))
        return PL_OK;
    PL_TRY(tool_finder_read_tracked(&e->finder));
    struct tool_each_key *more = reallocarray(
        e->key, e->keys + pl_health_keys(e->health) + pl_health_keys(e->finder.tracked) + 1,
        sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    e->key = more;
    for (size_t i = 0; (item = pl_health_key(e->finder.tracked, i)); i++) {
        if (!selects(e->t, item, pattern))
            continue;
        *matches = true;
        if (pattern && tool_each_find(e, item->name))
            continue;
        add_key(e, item);
        PL_TRY(item->outside ? store_tracked(e, &e->key[e->keys - 1], item) : PL_OK);
    }
    if (!pattern)
        qsort(e->key, e->keys, sizeof(*e->key), by_key);
    return PL_OK;
}

/* `pattern` is NULL for --all, whose named keys are there already. */
static int add_selected(struct tool_each *e, const char *pattern)
{
    bool matches = !pattern || add_matches(e, pattern);
    const pl_err failed = add_unlisted(&matches, e, pattern);
    if (failed != PL_OK) { /* the other keys still get the change */
        (void)tool_use_fail(e->t, "the team's disks and KV keys are left out", failed);
        e->incomplete = true;
    }
    if (matches || (e->selects_more && e->selects_more(e, pattern)))
        return -1;
    if (!may_be_gone(e->t))
        return tool_fail(e->t, pattern, PL_FAIL(NAME_UNKNOWN));
    tool_note(e->t, "no key matches %s any longer", pattern);
    return -1;
}

int tool_each_list(struct tool_each *e, unsigned deadline_ms)
{
    struct tool *t = e->t;
    e->finder.hsm = e->hsm;
    const pl_err failed =
        pl_hsm_inventory(&e->health, e->hsm, deadline_ms ? deadline_ms : REQUEST_MS);
    if (failed != PL_OK)
        return tool_use_fail(t, tool_home_name(t), failed);
    struct tool_each_key *more =
        reallocarray(e->key, e->keys + pl_health_keys(e->health) + 1, sizeof(*more));
    if (!more)
        return tool_fail(t, tool_home_name(t), PL_FAIL(NO_MEMORY));
    e->key = more;
    for (size_t i = 0; !e->items.n && i < pl_health_keys(e->health); i++)
        add_key(e, pl_health_key(e->health, i));
    int code = e->items.n ? -1 : add_selected(e, NULL);
    for (size_t i = 0; code < 0 && i < e->items.n; i++)
        if (tool_key_is_pattern(e->items.item[i]))
            code = add_selected(e, e->items.item[i]);
    return code;
}

/* Puts them first, and moves *at along with its key. */
static pl_err add_earlier_than(struct tool_each *e, size_t *at, struct pl_bytes descriptor)
{
    const struct pl_key_health *item;
    PL_TRY(tool_finder_read_tracked(&e->finder));
    if (pl_inventory_last_resort(e->finder.tracked, descriptor))
        return PL_OK;
    for (size_t i = 0; (item = pl_health_key(e->finder.tracked, i)); i++) {
        if (!item->former || !pl_inventory_is_earlier(item, e->finder.tracked, descriptor) ||
            tool_each_find(e, item->name))
            continue;
        struct tool_each_key *more = reallocarray(e->key, e->keys + 1, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        e->key = more;
        memmove(more + 1, more, e->keys++ * sizeof(*more));
        ++*at;
        *more = (struct tool_each_key){.health = item, .text = "", .retired = true};
        PL_TRY(store_tracked(e, more, item));
    }
    return PL_OK;
}

static pl_err add_earlier_generations(struct tool_each *e)
{
    for (size_t i = 0; i < e->keys; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
        const struct tool_each_key *key = &e->key[i];
        char path[PL_HSM_PATH_SIZE];
        bool named;
        if ((key->outcome != TOOL_KEY_PLANNED && key->outcome != TOOL_KEY_ALREADY) ||
            pl_hsm_folder_find(path, &named, tool_home_name(e->t), tool_each_path(key)) != PL_OK ||
            named || fnmatch("*.retired-????????", path, 0) == 0)
            continue;
        PL_TRY(tool_read(&text, path, TOOL_FILE_MAX));
        PL_TRY(add_earlier_than(e, &i, (struct pl_bytes){text.p, text.n}));
    }
    return PL_OK;
}

pl_err tool_each_add_retired(struct tool_each *e)
{
    size_t n = 0;
    PL_TRY(tool_retired_list(&e->retired, e->t));
    e->of_retired = calloc(e->retired.n + 1, sizeof(*e->of_retired));
    PL_REQUIRE(e->of_retired, NO_MEMORY);
    struct tool_each_key *all = calloc(e->retired.n + e->keys + 1, sizeof(*all));
    PL_REQUIRE(all, NO_MEMORY);
    for (size_t i = 0; i < e->retired.n; i++) {
        const struct tool_retired_file *file = &e->retired.file[i];
        char shown[PL_HSM_NAME_MAX + 1];
        const struct tool_each_key *key = tool_each_find(e, pl_team_key_name(shown, file->key));
        if (!key || (key->outcome != TOOL_KEY_PLANNED && key->outcome != TOOL_KEY_ALREADY) ||
            tool_each_find(e, file->path))
            continue;
        e->of_retired[i].name = file->path;
        all[n++] = (struct tool_each_key){.health = &e->of_retired[i], .text = "", .retired = true};
    }
    memcpy(all + n, e->key, e->keys * sizeof(*all));
    free(e->key);
    e->key = all;
    e->keys += n;
    return add_earlier_generations(e);
}

static void ask_for_changes(struct pl_changes *out, const char *folder)
{
    enum { DEADLINE_MS = 2000 };
    struct pl_hsm *hsm;
    if (pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true,
                                         .deadline_ms = DEADLINE_MS)) != PL_OK)
        return;
    (void)!pl_hsm_changes(out, hsm);
    pl_hsm_close(hsm);
}

void tool_each_end(struct tool_each *e)
{
    /* Without a position, a restore only keeps the disk frozen. */
    if (e->t && e->keys && pl_team_is_folder(tool_home_name(e->t)))
        (void)!pl_disks_note_positions(tool_home_name(e->t), ask_for_changes);
    for (size_t i = 0; i < e->texts; i++)
        free(e->text[i]);
    free(e->text);
    for (size_t i = 0; i < e->keys; i++)
        free(e->key[i].descriptor);
    free(e->key);
    free(e->named);
    free(e->of_retired);
    tool_retired_free(&e->retired);
    tool_key_items_free(&e->items);
    pl_health_free(e->health);
    tool_finder_end(&e->finder);
    pl_hsm_close(e->hsm);
}

static int by_name(const void *name, const void *key)
{
    return strcmp(name, ((const struct tool_each_key *)key)->health->name);
}

struct tool_each_key *tool_each_find(const struct tool_each *e, const char *name)
{
    if (!e->items.n)
        return bsearch(name, e->key, e->keys, sizeof(*e->key), by_name);
    for (size_t i = 0; i < e->keys; i++)
        if (by_name(name, &e->key[i]) == 0)
            return &e->key[i];
    return NULL;
}

const char *tool_each_path(const struct tool_each_key *key)
{
    return key->descriptor ? key->descriptor : key->health->name;
}

pl_err tool_each_admin(struct pl_admin **out, const struct tool_each *e,
                       const struct tool_each_key *key)
{
    PL_TRY(pl_admin_open(out, e->hsm, tool_each_path(key)));
    const char *name = pl_admin_key(*out)->name;
    PL_REQUIRE(!e->name || strcmp(e->name, name) == 0 || strcmp(e->name, TOOL_KEY_SHOWN(name)) == 0,
               ANCHOR_KEY);
    return PL_OK;
}

bool tool_each_names_one(const struct tool_each *e)
{
    return e->items.n == 1 && !e->items.has_pattern;
}

const char *tool_each_keep_text(struct tool_each *e, const char *text)
{
    for (size_t i = 0; i < e->texts; i++)
        if (strcmp(e->text[i], text) == 0)
            return e->text[i];
    char **more = reallocarray(e->text, e->texts + 1, sizeof(*more));
    e->text = more ? more : e->text;
    char *copy = more ? strdup(text) : NULL;
    if (copy)
        e->text[e->texts++] = copy;
    return copy;
}

pl_err tool_each_set(struct tool_each *e, struct tool_each_key *key, enum tool_outcome outcome,
                     const char *text)
{
    const char *kept = tool_each_keep_text(e, text);
    /* Retired copies may be gone with their vault. If any are left, their key fails. */
    if (key->retired && outcome == TOOL_KEY_FAILED)
        outcome = TOOL_KEY_SKIPPED;
    key->outcome = kept ? outcome : TOOL_KEY_FAILED;
    key->text = kept ? kept : "out of memory";
    return PL_OK;
}

static const char *reason(const struct pl_key_health *key, pl_err why)
{
    for (size_t i = 0; pl_err_code(why) == PL_E_STATE && i < key->holders; i++)
        if (strcmp(pl_health_holder(key, i)->state, "frozen") == 0)
            return "the key is frozen; run `pleiad key unfreeze` first";
    const enum pl_code code = pl_err_code(why);
    if ((code == PL_E_STATEMENT_EXPIRED || code == PL_E_STATEMENT_EARLY) && pl_err_may_pass(why))
        return "the approval is valid by this computer's clock, but not by the vault's; `pleiad "
               "status` shows which is wrong";
    return is_unanswered(why) ? "it does not answer" : pl_error_text(why);
}

/* The reason leaves out what differs from key to key, so that one cause is shown once. */
void tool_each_fail(struct tool_each *e, struct tool_each_key *key, const struct pl_admin *admin,
                    pl_err why)
{
    char text[1024], vault[32] = "", id[2 * PL_ID_BYTES + 1];
    const enum pl_code code = pl_err_code(why);
    const struct pl_report *report = admin ? pl_admin_report(admin) : NULL;
    const bool of_vaults = report && (code == PL_E_KEYS_SOME || code == PL_E_RECOVER_FEW);
    size_t row;
    const pl_err cause = of_vaults ? pl_admin_cause(&row, admin) : PL_OK;
    if (cause != PL_OK) {
        why = cause;
        pl_hex(id, PL_ARR(report->vault[row].vault_id));
        (void)snprintf(vault, sizeof(vault), "vault %.8s: ", id);
    }
    e->unreachable |= tool_exit_for(why) != TOOL_REFUSED;
    if (of_vaults && tool_denial_is_loss(e->hsm, tool_each_path(key), report)) {
        tool_each_set(e, key, TOOL_KEY_FAILED, "it is lost, unless a backup has it");
        return;
    }
    e->denied |= pl_err_code(why) == PL_E_DENIED;
    const bool detailed = !*vault && *pl_hsm_detail();
    (void)snprintf(text, sizeof(text), "%s%s [%s]%s", vault,
                   detailed ? pl_error_message(why, pl_hsm_detail()) : reason(key->health, why),
                   pl_error_name(why),
                   key->health->repairable ? "; run `pleiad repair` first" : "");
    tool_each_set(e, key, TOOL_KEY_FAILED, text);
}

/* A row need not have the position of its vault in the descriptor, because the report of a change
 * leaves out a successor that has no copy yet. */
void tool_each_note_silent(struct tool_each *e, const struct pl_admin *admin)
{
    const struct pl_report *report = pl_admin_report(admin);
    for (size_t i = 0; i < report->vaults; i++)
        note_vault(e, report->vault[i].vault_id, report->vault[i].why);
}

void tool_each_run(struct tool_each *e, const char *doing, enum tool_outcome from,
                   tool_each_step *step, void *arg)
{
    const size_t total = tool_each_count(e, from);
    size_t done = 0;
    pl_restrictions_begin(total > 1 ? e->hsm : NULL);
    for (struct tool_each_key *key = e->key; key < e->key + e->keys; key++) {
        struct pl_admin *admin;
        if (key->outcome != from)
            continue;
        tool_progress(e->t, doing, done++, total);
        pl_err why = tool_each_admin(&admin, e, key);
        if (why == PL_OK)
            why = step(e, key, admin, arg);
        if (why != PL_OK)
            tool_each_fail(e, key, admin, why);
        if (admin)
            tool_each_note_silent(e, admin);
        pl_admin_close(admin);
    }
    tool_progress_end(e->t);
    const pl_err missed = pl_restrictions_end(e->hsm);
    if (missed != PL_OK) {
        (void)tool_use_fail(e->t, "a copy may have been missed", missed);
        e->incomplete = true;
    }
}

/* ---- Output ---------------------------------------------------------------------------------- */

size_t tool_each_count(const struct tool_each *e, enum tool_outcome outcome)
{
    size_t n = 0;
    for (size_t i = 0; i < e->keys; i++)
        n += e->key[i].outcome == outcome;
    return n;
}

size_t tool_each_to_request(const struct tool_each *e)
{
    size_t n = 0;
    for (size_t i = 0; i < e->keys; i++)
        n += e->key[i].outcome == TOOL_KEY_PLANNED && e->key[i].approvals > 0;
    return n;
}

static void print_names(const struct tool_each *e, enum tool_outcome outcome, const char *text)
{
    size_t column = 0;
    for (const struct tool_each_key *key = e->key; key < e->key + e->keys; key++) {
        if (key->outcome != outcome || key->text != text)
            continue;
        if (column && column + strlen(key->health->name) >= LINE_COLUMNS) {
            putchar('\n');
            column = 0;
        }
        column += (size_t)printf("%s%s", column ? " " : "  ", key->health->name);
    }
    putchar('\n');
}

void tool_each_show(const struct tool_each *e, enum tool_outcome outcome)
{
    for (size_t i = 0; !e->t->json && i < e->texts; i++) {
        size_t n = 0;
        for (size_t k = 0; k < e->keys; k++)
            n += e->key[k].outcome == outcome && e->key[k].text == e->text[i];
        if (n == 0 || !*e->text[i])
            continue;
        printf("%zu key%s", n, n == 1 ? "" : "s");
        if (outcome != TOOL_KEY_PLANNED)
            printf(" %s: %s", outcome == TOOL_KEY_FAILED ? "failed" : "skipped", e->text[i]);
        puts(outcome == TOOL_KEY_PLANNED ? ":" : "");
        print_names(e, outcome, e->text[i]);
        if (outcome == TOOL_KEY_PLANNED)
            puts(e->text[i]);
    }
}

static void put_text(struct pl_jw *j, const char *name, const char *text)
{
    if (*text)
        pl_jw_put_text(j, name, text);
}

static pl_err print_json(const struct tool_each *e)
{
    static const char *const words[TOOL_KEY_OUTCOMES] = {
        "skipped", "planned", "changed", "already", "skipped", "failed", "requested"};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (const struct tool_each_key *key = e->key; key < e->key + e->keys; key++) {
        /* To a script, a denied change has failed even if it now waits for approval. */
        const bool denied = key->denial && key->outcome == TOOL_KEY_REQUESTED;
        pl_jw_open(&j, '{');
        put_text(&j, "detail", denied ? key->denial : key->text);
        put_text(&j, "id", key->id);
        put_text(&j, "key", key->health->name);
        put_text(&j, "outcome", words[denied ? TOOL_KEY_FAILED : key->outcome]);
        put_text(&j, "seen", key->seen);
        pl_jw_close(&j, '}');
        PL_TRY(tool_json_flow(&w));
    }
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(e->t, pl_wr_span(&w));
}

int tool_each_finish(const struct tool_each *e, const char *done)
{
    const size_t failed = tool_each_count(e, TOOL_KEY_FAILED);
    const size_t already = tool_each_count(e, TOOL_KEY_ALREADY);
    const size_t requested = tool_each_count(e, TOOL_KEY_REQUESTED);
    const size_t acted =
        tool_each_count(e, TOOL_KEY_CHANGED) + tool_each_count(e, TOOL_KEY_PLANNED);
    const pl_err printed = e->t->json ? print_json(e) : PL_OK;
    if (printed != PL_OK)
        return tool_fail(e->t, "standard output", printed);
    tool_each_show(e, TOOL_KEY_SKIPPED);
    tool_each_show(e, TOOL_KEY_FAILED);
    const bool only_waits = e->t->request_waits && requested == e->keys && tool_is_brief(e->t);
    const bool sums_up = !e->t->json && !only_waits;
    if (sums_up && requested)
        printf("%zu waiting for approval, ", requested);
    if (sums_up)
        printf("%zu %s, %zu already done, %zu not concerned, %zu failed\n", acted, done, already,
               e->keys - acted - already - failed - requested, failed);
    if (e->incomplete)
        return TOOL_UNREACHABLE;
    if (!failed)
        return requested && !tool_text(e->t, "out") ? TOOL_REFUSED : TOOL_DONE;
    if (!e->named)
        tool_note(e->t, "the command is safe to repeat; with --key it says more about one key");
    return e->unreachable ? TOOL_UNREACHABLE : TOOL_REFUSED;
}
