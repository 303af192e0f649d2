/* pleiad constellation backup. */
#include "tools/constellation/backup.h"
#include "private/inventory.h"
#include "private/replaced.h"
#include "private/restoring.h"
#include "private/team_state.h"
#include "tools/constellation/constellation.h"
#include "tools/cli/maintained.h"
#include "tools/cli/screen.h"
#include "tools/cli/pins.h"

#include <stdlib.h>
#include <string.h>

enum { JSON_BYTES = 64 << 20, ANCHOR_BYTES = 64 * 1024, NAMES_SHOWN = 20 };

const struct tool_opt tool_backup_opts[] = {
    TOOL_HOME_OPT,
    {.name = "verify",
     .arg = TOOL_FLAG,
     .help = "only check the backups in the folder; this needs no vault and no key"},
    {.name = "rehearse",
     .arg = TOOL_FLAG,
     .help = "only have the vaults open the newest backup as a restore would; nothing changes"},
    {.name = "keep-days",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 10000,
     .help = "also keep the last good backup of each of the last N days"},
    {.name = "keep",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 10000,
     .help = "how many good backups stay in the folder (default: 7)"},
    {0},
};

static void put_id(struct pl_jw *j, const char *name, const uint8_t *id)
{
    if (!id)
        return;
    pl_jw_put_hex(j, name, pl_span(id, PL_ID_BYTES));
}

static void put_json(struct tool_backup_output *out, const struct pl_backup_event *event)
{
    pl_wr_str(&out->json, out->json.n > 1 ? "," : "");
    struct pl_jw j = pl_jw(&out->json);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "backup", event->path);
    put_id(&j, "team", event->team);
    put_id(&j, "vault_id", event->vault_id);
    put_id(&j, "successor", event->successor);
    if (event->error) {
        pl_jw_put_text(&j, "error", pl_error_name(event->error));
    } else {
        pl_jw_put_time(&j, "date", event->date_s);
        pl_jw_put_u64(&j, "keys", event->keys);
        pl_jw_put_u64(&j, "left_out", event->left_out);
        pl_jw_put_u64(&j, "records", event->records);
        pl_jw_put_u64(&j, "custodian_quorum", event->quorum);
        pl_jw_put_bool(&j, "indexed", !event->unchecked);
    }
    if (out->pgp && !event->error) {
        pl_jw_put_u64(&j, "parts", event->shares);
        pl_jw_put_bool(&j, "restored", event->restored);
    }
    pl_jw_close(&j, '}');
}

static void print_line(const struct tool_backup_output *out, const struct pl_backup_event *event,
                       const char *id)
{
    char date[PL_TIME_LEN + 1], successor[65];
    pl_time_format(date, event->date_s);
    printf("  vault %.16s  %s  %llu keys, %llu records", id, date, (unsigned long long)event->keys,
           (unsigned long long)event->records);
    if (event->left_out)
        printf(", %llu keys left out", (unsigned long long)event->left_out);
    if (out->pgp) {
        pl_hex(successor, pl_span(event->successor, PL_ID_BYTES));
        if (event->restored)
            printf(": restored in %.16s", successor);
        else
            printf(": %.16s has %u of %u parts", successor, event->shares, event->quorum);
    }
    printf("\n");
}

/* Whether the line about the backup's index, which follows, says all that a person needs. */
static bool is_summarised(const struct tool_backup_output *out, const struct pl_backup_event *event)
{
    return tool_is_brief(out->t) && out->has_summary && !event->unchecked;
}

static void begin_backup(struct tool_backup_output *out, const struct pl_backup_event *event)
{
    char team[65];
    snprintf(out->path, sizeof(out->path), "%s", event->path);
    pl_hex(team, pl_span(event->team, 32));
    if (!out->t->json && !is_summarised(out, event)) {
        tool_put(stdout, event->path);
        printf(", of the team %.16s:\n", team);
        if (event->unchecked)
            printf("  completeness unknown: it has no index\n");
    }
    out->unchecked |= event->unchecked;
    if (pl_span_zero(PL_ARR(out->team)) || memcmp(out->team, event->team, 32) == 0)
        return;
    out->foreign = true;
    tool_fail_as(out->t, event->path, PL_FAIL(ROSTER_TEAM),
                 "it is a backup of another team than that of %s", tool_home_name(out->t));
}

static void on_event(void *arg, const struct pl_backup_event *event)
{
    struct tool_backup_output *out = arg;
    char id[65] = "", what[32];
    if (event->vault_id)
        pl_hex(id, pl_span(event->vault_id, PL_ID_BYTES));
    snprintf(what, sizeof(what), "vault %.16s", id);
    if (out->t->json)
        put_json(out, event);
    if (event->error) {
        (void)fflush(stdout);
        if (*event->detail)
            tool_fail_with(out->t, *id ? what : event->path, event->error, "%s", event->detail);
        else
            tool_fail(out->t, *id ? what : event->path, event->error);
        return;
    }
    if (strcmp(out->path, event->path) != 0)
        begin_backup(out, event);
    if (event->receipt_error)
        tool_note(out->t,
                  "%s did not log this backup [%s]; the backup is valid, but `pleiad status` "
                  "will not count it for that vault, so %s",
                  what, pl_error_name(event->receipt_error),
                  pl_err_code(event->receipt_error) == PL_E_DENIED
                      ? "have an administrator or maintainer take one"
                      : "take another one");
    out->left_out += event->left_out;
    out->waiting += !event->restored;
    if (!out->t->json && !is_summarised(out, event))
        print_line(out, event, id);
}

struct pl_backup_order tool_backup_order(struct tool_backup_output *out, struct tool *t,
                                         const char *folder)
{
    *out = (struct tool_backup_output){.t = t, .declined = -1, .json = pl_wr_heap(JSON_BYTES)};
    pl_wr_u8(&out->json, '[');
    return (struct pl_backup_order){.folder = folder, .report = on_event, .arg = out};
}

int tool_backup_end(struct tool_backup_output *out, const char *folder, pl_err e)
{
    (void)fflush(stdout);
    int code = out->declined >= 0 ? out->declined : out->foreign ? TOOL_REFUSED : TOOL_DONE;
    if (e != PL_OK)
        code = out->pgp ? out->pgp->fail(out->pgp, folder, e) : tool_use_fail(out->t, folder, e);
    pl_wr_u8(&out->json, ']');
    pl_err written = pl_wr_end(&out->json);
    if (written == PL_OK && out->t->json)
        written = tool_json(out->t, pl_wr_span(&out->json));
    pl_wr_free(&out->json);
    return written == PL_OK ? code : tool_fail(out->t, "standard output", written);
}

static pl_err read_team(uint8_t out[static 32], const struct tool_home *h)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX], id[65];
    tool_path(path, h, "team.json");
    PL_TRY(tool_read(&text, path, ANCHOR_BYTES));
    tool_json_text(id, sizeof(id), pl_wr_span(&text), "team");
    return pl_unhex(out, 32, pl_span_str(id));
}

/* ---- The index ------------------------------------------------------------------------------- */

static const char *const lack_text[] = {
    [PL_LACK_UNRECOVERABLE] = "its policy does not set lifecycle.recoverable",
    [PL_LACK_LOST] = "it was lost before, so keep the earlier backups",
    [PL_LACK_RESHARING] = "its reshare is unfinished; run `pleiad repair`, and take another backup",
    [PL_LACK_VAULTS] = "the saved vaults have too few of its copies",
    [PL_LACK_CHANGING] = "it kept changing while the backup was taken",
};

static void name_lacking(struct tool *t, size_t *named, const char *name, enum pl_backup_lack lack)
{
    if (lack && (++*named <= NAMES_SHOWN || t->verbose))
        tool_note(t, "this backup cannot restore %s: %s", name, lack_text[lack]);
}

static void count_unnamed(struct tool *t, size_t named)
{
    if (named > NAMES_SHOWN && !t->verbose)
        tool_note(t, "it cannot restore %zu more, which --verbose names", named - NAMES_SHOWN);
}

static void print_index(const struct tool *t, const struct pl_backup_index *index)
{
    size_t n[PL_ITEM_CLASSES] = {0};
    for (size_t i = 0; i < index->items; i++)
        n[index->item[i]->item_class] += !index->item[i]->lack;
    tool_put(stdout, index->path);
    printf(" restores %zu keys, %zu secrets and %zu disks.\n", n[PL_ITEM_KEY], n[PL_ITEM_SECRET],
           n[PL_ITEM_DISK]);
    for (size_t i = 0; t->verbose && i < index->items; i++) {
        const struct pl_backup_item *item = index->item[i];
        if (item->lack)
            continue;
        printf("  ");
        tool_put(stdout, item->name);
        if (item->version)
            printf("  version %u", (unsigned)item->version);
        printf("\n");
    }
    (void)fflush(stdout);
}

/* Shows the folder's newest index, if it has one. Returns `code` unless that fails. */
static int show_index(struct tool *t, struct pl_hsm *hsm, const char *folder, int code)
{
    struct pl_backup_index *index;
    size_t named = 0;
    const pl_err e = pl_backup_index_read(&index, hsm, folder);
    if (e != PL_OK)
        return code == TOOL_DONE && pl_err_class(e) == PL_C_CORRUPT ? tool_use_fail(t, folder, e)
                                                                    : code;
    if (!t->json)
        print_index(t, index);
    for (size_t i = 0; i < index->items; i++)
        name_lacking(t, &named, index->item[i]->name, index->item[i]->lack);
    count_unnamed(t, named);
    pl_backup_index_free(index);
    return code;
}

/* ---- Verifying and rehearsing ---------------------------------------------------------------- */

static uint64_t serial_of(const struct tool_home *h)
{
    struct pl_team_state *state PL_CLEANUP(pl_team_state_free) = NULL;
    return pl_team_state_read(&state, h->dir, NULL) == PL_OK ? pl_team_state_about(state)->serial
                                                             : 0;
}

/* A restore from a folder that has missed a change would undo it. Returns `code` unless the newest
 * backup has another history than the folder. */
static int update_folder(struct tool *t, const struct tool_home *h, const uint8_t *team, int code)
{
    const uint64_t before = serial_of(h);
    const pl_err e = pl_backup_learn(h->dir, &(struct pl_backup_order){.folder = t->args[0]}, team);
    if (pl_err_code(e) == PL_E_ROSTER_FORK)
        return tool_use_fail(t, h->dir, e);
    if (e != PL_OK && code == TOOL_DONE)
        tool_note(t, "%s has not taken the backups' rosters, so lead no restore from it: %s",
                  h->dir, pl_error_message(e, pl_hsm_detail()));
    const uint64_t after = serial_of(h);
    if (after > before)
        tool_note(t, "%s had roster %llu, and has taken roster %llu from the backups", h->dir,
                  (unsigned long long)before, (unsigned long long)after);
    return code;
}

static int verify(struct tool *t)
{
    struct tool_backup_output out;
    struct tool_home h;
    struct pl_hsm *hsm;
    const struct pl_backup_order order = tool_backup_order(&out, t, t->args[0]);
    const bool is_member = tool_home(&h, t, false) == PL_OK && pl_team_is_folder(h.dir);
    const pl_err e = is_member ? read_team(out.team, &h) : PL_OK;
    int code = tool_backup_end(&out, order.folder, e == PL_OK ? pl_backup_verify(&order) : e);
    if (is_member && e == PL_OK)
        code = update_folder(t, &h, out.team, code);
    /* Decrypting needs the folder's instance id, but not the member's key. */
    const struct pl_app_config keyless = {.no_tee = true};
    if (is_member && pl_team_require_instance(h.dir) == PL_OK &&
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = h.dir, .app = &keyless)) == PL_OK) {
        code = show_index(t, hsm, order.folder, code);
        const pl_err replaced = code == TOOL_DONE ? pl_replaced_verify(hsm, order.folder) : PL_OK;
        if (replaced != PL_OK)
            code = tool_use_fail(t, order.folder, replaced);
        pl_hsm_close(hsm);
    }
    if (code == TOOL_DONE && !t->json)
        printf("Each %s, and is what its vaults signed.\n",
               out.unchecked ? "has all its files" : "is complete");
    return code;
}

static int rehearse(struct tool *t, struct pl_hsm *hsm)
{
    struct tool_backup_output out;
    const struct pl_backup_order order = tool_backup_order(&out, t, t->args[0]);
    out.has_summary = true;
    const pl_err e = pl_backup_rehearse(hsm, &order);
    int code = tool_backup_end(&out, order.folder, e);
    if (e == PL_OK || pl_err_code(e) == PL_E_BACKUP_INCOMPLETE)
        code = show_index(t, hsm, out.path, code);
    if (code == TOOL_DONE && !t->json)
        printf("Each vault has opened its file as a restore would.\n");
    return code;
}

/* ---- What the new backup lacks --------------------------------------------------------------- */

static void on_taken(void *arg, const struct pl_backup_event *event)
{
    struct tool_backup_output *out = arg;
    if (event->error && event->vault_id)
        memcpy(out->missing[out->failed++].vault_id, event->vault_id, PL_ID_BYTES);
    out->saved += !event->error;
    on_event(arg, event);
}

/* For an item that no index has: whether the saved vaults would restore it as it is now. */
static enum pl_backup_lack estimate_lack(const struct tool_backup_output *out,
                                         const struct pl_health *h,
                                         const struct pl_key_health *item)
{
    if (item->verdict == PL_VERDICT_LOST)
        return PL_LACK_LOST;
    if (item->unrecoverable)
        return PL_LACK_UNRECOVERABLE;
    return pl_inventory_judge(h, item, out->missing, out->failed, false).loses ? PL_LACK_VAULTS
                                                                               : PL_LACK_NONE;
}

static int by_name(const void *name, const void *item)
{
    return strcmp(name, (*(const struct pl_backup_item *const *)item)->name);
}

static void name_unindexed(const struct tool_backup_output *out, const struct pl_health *h,
                           const struct pl_backup_index *index)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    size_t named = 0;
    for (size_t i = 0; i < pl_health_keys(h); i++) {
        const struct pl_key_health *item = pl_health_key(h, i);
        if (!index || !bsearch(item->name, (const void *)index->item, index->items,
                               sizeof(struct pl_backup_item *), by_name))
            name_lacking(out->t, &named, item->name, estimate_lack(out, h, item));
    }
    count_unnamed(out->t, named);
    if (*s->unreadable)
        tool_note(out->t, "the backup may lack further items: %s", s->unreadable);
    if (out->failed && s->unaccounted)
        tool_note(out->t, "it is not known whether the backup can restore untracked disks and "
                          "descriptors; record them with `pleiad key track`");
    tool_warn_of_names(out->t, h,
                       "the backup has these faults too, so correct them and take another");
}

static void show_progress(void *t, const char *doing, uint64_t done)
{
    tool_progress(t, doing, done, 0);
}

/* The index lacks the descriptors that only this folder has, and the faults of names. This runs
 * once the backup is stored, so that no fault of the inventory can prevent one. */
static void check_coverage(const struct tool_backup_output *out, struct pl_hsm *hsm)
{
    struct pl_health *h = NULL;
    struct pl_backup_index *index = NULL;
    (void)!pl_backup_index_read(&index, hsm, out->path);
    const pl_err e = pl_inventory_take(
        &h, hsm, &(struct pl_inventory_order){.progress = show_progress, .arg = out->t});
    tool_progress_end(out->t);
    if (e == PL_OK)
        name_unindexed(out, h, index);
    else
        tool_note(out->t,
                  "the backup is stored, but what it can restore was not checked [%s]; run `pleiad "
                  "status`",
                  pl_error_name(e));
    pl_health_free(h);
    pl_backup_index_free(index);
}

static void on_needed(void *arg, const char *path, const char *name, size_t count, int64_t until_s)
{
    const struct tool_backup_output *out = arg;
    char text[TOOL_NEED_SIZE];
    tool_describe_need(text, name, count, until_s);
    tool_note(out->t, "%s %s", path, text);
}

static void on_replaced(void *arg, pl_err error, const char *detail)
{
    const struct tool_backup_output *out = arg;
    if (error)
        tool_note(out->t, "warning: %s [%s]", pl_error_message(error, detail),
                  pl_error_name(error));
}

static int take(struct tool *t, struct pl_hsm *hsm)
{
    struct tool_backup_output out;
    struct pl_backup_order order = tool_backup_order(&out, t, t->args[0]);
    order.keep = (unsigned)tool_number(t, "keep", 0);
    char marker[PATH_MAX];
    (void)snprintf(marker, sizeof(marker), "%s" TOOL_MAINTAINED_FILE, order.folder);
    order.keep_days =
        (unsigned)tool_number(t, "keep-days", tool_exists(marker) ? TOOL_MAINTAINED_DAYS : 0);
    order.keep_hours = tool_exists(marker) ? TOOL_MAINTAINED_HOURS : 0;
    out.has_summary = true;
    order.report = on_taken;
    order.needed = on_needed;
    order.replaced = on_replaced;
    const pl_err taken = pl_backup_take(hsm, &order);
    int code = tool_backup_end(&out, order.folder, taken);
    if (out.saved) {
        code = show_index(t, hsm, out.path, code);
        check_coverage(&out, hsm);
    }
    if (out.left_out)
        tool_note(t,
                  "%llu shares or replicas are left out, because their policies do not set "
                  "lifecycle.recoverable; they are lost with their vaults",
                  (unsigned long long)out.left_out);
    return pl_err_code(taken) == PL_E_BACKUP_PARTIAL ? TOOL_UNREACHABLE : code;
}

int tool_backup(struct tool *t)
{
    const bool verifies = tool_flag(t, "verify"), rehearses = tool_flag(t, "rehearse");
    struct pl_hsm *hsm;
    if (verifies && rehearses)
        return tool_usage(t,
                          "--rehearse also verifies the newest backup, so give only one of them");
    if ((verifies || rehearses) && (tool_text(t, "keep") || tool_text(t, "keep-days")))
        return tool_usage(t, "--%s removes nothing, so omit --keep and --keep-days",
                          verifies ? "verify" : "rehearse");
    if (verifies)
        return verify(t);
    const pl_err e =
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true));
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    const int code = rehearses ? rehearse(t, hsm) : take(t, hsm);
    pl_hsm_close(hsm);
    return code;
}
