/* pleiad constellation recover --backup, and pleiad constellation confirm. */
#include "private/aftermath.h"
#include "private/restore.h"
#include "tools/team/restore.h"
#include "tools/cli/keys.h"
#include "tools/constellation/backup.h"
#include "platform/platform.h"
#include "private/restoring.h"
#include "private/team_state.h"
#include "tools/constellation/constellation.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

enum { WAIT_S = 120, POLL_MS = 200 };

void tool_show_successor(void *arg, const struct pl_backup_event *event)
{
    char id[17], successor[17], date[PL_TIME_LEN + 1];
    (void)arg;
    pl_hex(id, pl_span(event->vault_id, 8));
    pl_hex(successor, pl_span(event->successor, 8));
    pl_time_format(date, event->date_s);
    fprintf(stderr, "vault      %s at ", successor);
    tool_put(stderr, event->endpoint);
    fprintf(stderr, ", with an accepted build, gets the backup of %s from %s", id, date);
    if (event->keys || event->records) { /* a restore file does not tell */
        fprintf(stderr, ": %llu keys in ", (unsigned long long)event->keys);
        tool_put(stderr, event->path);
    }
    fputc('\n', stderr);
}

int tool_confirm_parts(struct tool *t)
{
    return constellation_confirm(
        t, "These vaults will be able to read the keys in the backup. Send them your parts?");
}

static bool agrees(void *arg)
{
    struct tool_backup_output *out = arg;
    out->declined = tool_confirm_parts(out->t);
    return out->declined < 0;
}

int tool_backup_restore(struct tool *t, const struct tool_custodian *c)
{
    struct tool_backup_output out;
    struct pl_backup_order order = tool_backup_order(&out, t, tool_text(t, "backup"));
    out.pgp = c->pgp;
    order.show = tool_show_successor;
    order.agrees = agrees;
    order.force = tool_flag(t, "force");
    const int code = tool_backup_end(&out, order.folder, pl_backup_restore(c->custodian, &order));
    if (code == TOOL_DONE && out.waiting)
        tool_note(t, "further custodians must run this command with the same backup; a vault that "
                     "restarts before then needs your part again");
    else if (code == TOOL_DONE)
        tool_note(t, "the keys stay frozen until an administrator runs `pleiad constellation "
                     "confirm` and the quorum signs that");
    return code;
}

/* ---- Confirming ------------------------------------------------------------------------------ */

const struct tool_opt tool_confirm_opts[] = {
    TOOL_HOME_OPT,
    {.name = "backup",
     .arg = TOOL_DIR,
     .meta = "FOLDER",
     .help = "take the holds of the backups there, and report what only the newest one has"},
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "confirm although a vault is down or still restoring, or a key cannot be checked"},
    {.name = "no-restore",
     .arg = TOOL_FLAG,
     .help = "go on without a backup, and give up what only the lost vaults had"},
    TOOL_ROSTER_REASON_OPT,
    TOOL_ROSTER_OUT_OPT,
    TOOL_SIGN_WITH_OPT,
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .min = 1,
     .max = 86400,
     .help = "how long to wait for the vaults to unfreeze the keys (default: 120)"},
    {0},
};

struct confirmation {
    struct tool *t;
    struct tool_team team;
    struct pl_hsm *hsm;
    struct pl_backup_index *index;
    struct pl_restored vault[PL_VAULTS_MAX]; /* those that are not confirmed */
    size_t vaults, confirmed;
    bool is_listed;  /* those vaults have taken only listed copies */
    size_t proposed; /* the vaults that this run asks the quorum to confirm */
};

static void confirmation_free(struct confirmation *c)
{
    pl_backup_index_free(c->index);
    pl_hsm_close(c->hsm);
    tool_team_close(&c->team);
}

static pl_err ask_vaults(struct confirmation *c)
{
    struct pl_restored all[PL_VAULTS_MAX];
    size_t n;
    PL_TRY(pl_backup_restored(c->hsm, tool_nth_if_taken(c->t, "force", 0) != NULL, all, &n));
    c->vaults = 0;
    for (size_t i = 0; i < n; i++)
        if (!all[i].confirmed)
            c->vault[c->vaults++] = all[i];
    c->confirmed = n - c->vaults;
    c->is_listed = !c->vaults && !pl_hsm_awaits_restore(c->hsm);
    if (c->is_listed)
        PL_TRY(pl_restore_awaiting(c->hsm, c->vault, &c->vaults));
    return PL_OK;
}

static void on_key(void *arg, const char *key, const char *text, pl_err e)
{
    struct confirmation *c = arg;
    if (e)
        tool_fail_with(c->t, TOOL_KEY_SHOWN(key), e, "%s", text);
    else
        tool_note(c->t, "%s %s", TOOL_KEY_SHOWN(key), text);
}

/* A newer backup beside the restored one shows what that lacks. It may be damaged, which is a usual
 * reason to restore an older one. */
static pl_err read_backups(struct confirmation *c, const char *backup)
{
    char path[PATH_MAX];
    struct pl_backup_index *newest;
    PL_TRY(pl_backup_index_read(&c->index, c->hsm, backup));
    (void)snprintf(path, sizeof(path), "%s/backup.json", backup);
    if (access(path, F_OK) != 0)
        return pl_hsm_keep_holds_of(c->hsm, backup);
    (void)snprintf(path, sizeof(path), "%s/..", backup);
    if (pl_backup_index_read(&newest, c->hsm, path) == PL_OK) {
        const bool is_newer = pl_backup_is_later(newest->path, backup);
        pl_backup_index_free(is_newer ? c->index : newest);
        c->index = is_newer ? newest : c->index;
    }
    return pl_hsm_keep_holds_of(c->hsm, path);
}

static int propose(struct confirmation *c)
{
    char *losses PL_CLEANUP(tool_text_free) = NULL;
    const char *backup = tool_text(c->t, "backup");
    pl_err e = backup ? read_backups(c, backup) : PL_OK;
    if (e != PL_OK)
        return tool_use_fail(c->t, backup, e);
    e = pl_backup_review(c->hsm, &(struct pl_review_order){.vault = c->vault,
                                                           .vaults = c->vaults,
                                                           .report = on_key,
                                                           .arg = c,
                                                           .losses = &losses,
                                                           .index = c->index});
    const bool some = pl_err_code(e) == PL_E_KEYS_SOME;
    if (some && !tool_flag(c->t, "force"))
        return tool_fail_with(c->t, c->team.h.dir, e,
                              "nothing was confirmed, because that could unfreeze keys which must "
                              "stay frozen; run the command again when the errors above are gone, "
                              "and accept that with --force only if they last");
    if (!c->vaults)
        tool_note(c->t, "WARNING: KV secrets that only survivors have may look unused from when "
                        "this request is applied until they are copied; stop their writers until "
                        "an administrator has run `pleiad repair --all`");
    if (e != PL_OK && !some)
        return tool_use_fail(c->t, c->team.h.dir, e);
    c->proposed = losses ? c->vaults : 0; /* there is no report once the quorum has signed */
    const int code = losses ? tool_review_for_cosigners(c->t, &c->team, losses) : -1;
    if (code >= 0)
        return code;
    e = pl_team_change(
        c->team.team,
        &(struct pl_team_change){.restored = c->vault, .restores = c->vaults, .losses = losses});
    return e == PL_OK ? tool_team_commit(c->t, &c->team) : tool_use_fail(c->t, c->team.h.dir, e);
}

/* Listed copies that came after the roster's confirmation await another one. */
static size_t count_unfreezing(const struct confirmation *c)
{
    size_t n = 0;
    for (size_t i = 0; i < c->vaults; i++)
        n += !c->is_listed || pl_restore_is_confirmed(c->hsm, &c->vault[i]);
    return n;
}

static int propose_listed(struct confirmation *c)
{
    char names[TOOL_RETURNING_SIZE];
    const int code = tool_review_listed(names, c->t, c->hsm);
    if (code >= 0)
        return code;
    pl_err e = pl_restore_awaiting(c->hsm, c->vault, &c->vaults);
    if (e != PL_OK)
        return tool_use_fail(c->t, c->team.h.dir, e);
    c->proposed = c->vaults;
    if (count_unfreezing(c) == c->vaults)
        return -1;
    c->team.caveat = names;
    e = pl_team_change(c->team.team,
                       &(struct pl_team_change){.restored = c->vault, .restores = c->vaults});
    const int outcome =
        e == PL_OK ? tool_team_commit(c->t, &c->team) : tool_use_fail(c->t, c->team.h.dir, e);
    c->team.caveat = NULL;
    return outcome;
}

static int await_vaults(struct confirmation *c)
{
    const uint64_t wait_s = tool_takes(c->t, "wait") ? tool_number(c->t, "wait", WAIT_S) : WAIT_S;
    const int64_t until_ms = pl_clock_mono_ms() + 1000 * (int64_t)wait_s;
    for (;; poll(NULL, 0, POLL_MS)) {
        const pl_err e = ask_vaults(c);
        if (e != PL_OK)
            return tool_use_fail(c->t, c->team.h.dir, e);
        if (count_unfreezing(c) == 0)
            return -1;
        if (pl_clock_mono_ms() >= until_ms)
            return tool_fail_with(c->t, c->team.h.dir, PL_FAIL(NET_DEADLINE),
                                  "%zu vaults are still unfreezing keys; run the command again",
                                  c->vaults);
    }
}

int tool_await_confirmation(struct tool *t)
{
    struct confirmation c PL_CLEANUP(confirmation_free) = {.t = t};
    const int code = tool_team_begin(t, &c.team);
    if (code >= 0)
        return code;
    const pl_err e = pl_hsm_open(&c.hsm, &PL_HSM_CONFIG(.folder = c.team.h.dir, .as_owner = true));
    return e == PL_OK ? await_vaults(&c) : tool_use_fail(t, c.team.h.dir, e);
}

static int check_order(const struct confirmation *c, bool awaited)
{
    if (tool_flag(c->t, "no-restore"))
        return c->vaults ? tool_usage(c->t, "the vaults have restored a backup; omit --no-restore")
                         : -1;
    if (c->vaults || ((c->confirmed || c->team.courier.take) && !awaited))
        return -1;
    if (awaited)
        tool_note(c->t, "if there is no backup, --no-restore goes on without one");
    return tool_fail(c->t, c->team.h.dir, PL_FAIL(BACKUP_UNRESTORED));
}

/* --force accepts vaults that do not list their records, but never a false instance id. */
static pl_err check_instance(const struct confirmation *c)
{
    const pl_err e = pl_restore_check_instance(c->hsm);
    return tool_flag(c->t, "force") && pl_err_code(e) != PL_E_TEAM_FOLDER ? PL_OK : e;
}

static int confirm(struct confirmation *c)
{
    int code = tool_team_begin(c->t, &c->team);
    if (code >= 0)
        return code;
    pl_err e = pl_team_require_instance(c->team.h.dir);
    if (e == PL_OK)
        e = pl_hsm_open(&c->hsm, &PL_HSM_CONFIG(.folder = c->team.h.dir, .as_owner = true));
    if (e == PL_OK)
        e = ask_vaults(c);
    if (e == PL_OK && c->vaults && !c->is_listed)
        e = check_instance(c);
    if (e != PL_OK)
        return tool_use_fail(c->t, c->team.h.dir, e);
    const bool awaited = pl_hsm_awaits_restore(c->hsm);
    code = check_order(c, awaited);
    if (code < 0 && (c->vaults || awaited))
        code = c->is_listed ? propose_listed(c) : propose(c);
    if (code >= 0)
        return code;
    return c->is_listed ? tool_await_confirmation(c->t) : await_vaults(c);
}

int tool_confirm_by(struct tool *t, struct tool_courier courier)
{
    struct confirmation c PL_CLEANUP(confirmation_free) = {.t = t, .team.courier = courier};
    return confirm(&c);
}

int tool_confirm_restore(struct tool *t)
{
    struct confirmation c PL_CLEANUP(confirmation_free) = {.t = t};
    const int code = confirm(&c);
    if (code >= 0)
        return code;
    if (t->json)
        printf("{\"confirmed\":%zu}\n", c.confirmed);
    else if (tool_flag(t, "no-restore"))
        printf("The team awaits no restore. Run `pleiad repair --all` next.\n");
    else if (!c.proposed)
        printf("The restore is already confirmed. Run `pleiad repair --all` next.\n");
    else
        printf("The restore of %zu vault%s is confirmed. Run `pleiad repair --all` next.\n"
               "Keys with a later change or another owner stay frozen; `pleiad key list` shows "
               "them.\n",
               c.proposed, c.proposed == 1 ? "" : "s");
    return TOOL_DONE;
}
