/* An administrator's steps of a restore. Every run goes through all of them, skips those that the
 * vaults show to be done, and ends at the first one that needs another person:
 *
 *  1. Verify the backup, and take the newest roster that any source has.
 *  2. Replace the lost vaults, unless the others have their quorum. The quorum approves that.
 *  3. Send the pages, once the custodians have sent their parts. Vaults that have kept their quorum
 *     take only the lost or named items out of them.
 *  4. Confirm the restore. The quorum approves that too.
 *  5. Repair the keys. */
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/restore.h"
#include "private/restoring.h"
#include "private/vault_list.h"
#include "tools/approve/approve.h"
#include "tools/cli/tracked.h"
#include "tools/constellation/backup.h"
#include "tools/constellation/constellation.h"
#include "tools/restore/restore.h"

#include <string.h>
#include <time.h>

struct lead {
    struct tool *t;
    const char *path;           /* of the restore file */
    struct pl_team_state *file; /* as this run found it; NULL if there was none */
    uint8_t team[32];
    struct tool_home h;
    struct pl_backup_order order;
    struct pl_backup_source source;
    struct pl_restore_plan plan;
    struct pl_wr parts;              /* plan.backup */
    const char *const *name;         /* of the items that the user wants back */
    size_t names;                    /* 0: whatever is lost */
    struct pl_listed_outcome listed; /* for vaults that have kept their quorum */
    unsigned missing;                /* custodians */
    bool was_confirmed;              /* before this run came to that step */
};

static void lead_free(struct lead *l)
{
    pl_team_state_free(&l->file);
    pl_wr_free(&l->parts);
}

static void on_event(void *arg, const struct pl_backup_event *event)
{
    struct lead *l = arg;
    restore_count_missing(&l->missing, l->t, event);
}

/* ---- 1. The sources -------------------------------------------------------------------------- */

/* Only the second pass, which `learns`, changes the folder. */
static int read_colleagues(struct lead *l, bool learns)
{
    const char *path;
    int code = -1;
    for (unsigned i = 0; code < 0 && (path = tool_nth(l->t, "from", i)); i++) {
        struct pl_team_state *state PL_CLEANUP(pl_team_state_free) = NULL;
        const pl_err e = pl_team_state_read(&state, path, l->team);
        if (e != PL_OK)
            return tool_use_fail(l->t, path, e);
        code = learns ? restore_follow(l->t, path, state) : -1;
    }
    return code;
}

static int verify_sources(struct lead *l)
{
    struct tool *t = l->t;
    const int code = restore_team_id(l->team, t);
    if (code >= 0)
        return code;
    if (!pl_team_is_folder(tool_home_name(t)) && !tool_text(t, "identity"))
        return tool_usage(t, "%s is no team's folder yet, so give your key with --identity",
                          tool_home_name(t));
    pl_err e = pl_backup_examine(&l->source, &l->order, l->team);
    if (e != PL_OK)
        return tool_use_fail(t, l->order.folder, e);
    if (l->source.lacks_vaults)
        tool_note(t,
                  "a vault was down when %s was taken. It has every recorded item, but an "
                  "earlier backup may have more copies of untracked ones",
                  l->source.path);
    e = tool_exists(l->path) ? pl_team_state_read(&l->file, l->path, l->team) : PL_OK;
    if (e != PL_OK)
        return tool_use_fail(t, l->path, e);
    if (l->file && !pl_team_state_about(l->file)->is_restore_file)
        return tool_usage(t, "%s is no restore file; give it with --from, and name another --out",
                          l->path);
    return read_colleagues(l, false);
}

static int fill_folder(struct lead *l)
{
    pl_err e = tool_home(&l->h, l->t, true);
    if (e != PL_OK)
        return tool_fail(l->t, tool_home_name(l->t), e);
    e = pl_backup_learn(l->h.dir, &l->order, l->team);
    if (e != PL_OK)
        return tool_use_fail(l->t, l->order.folder, e);
    const int code = read_colleagues(l, true);
    return code < 0 && l->file ? restore_follow(l->t, l->path, l->file) : code;
}

/* Survivors may have a newer roster, and so may the new hosts, if a colleague has gone ahead. */
static pl_err ask_vaults(struct tool_team *out, const struct lead *l)
{
    char endpoint[128];
    out->h = l->h;
    PL_TRY(tool_reader(&out->app, &l->h));
    for (unsigned i = 1; i < l->t->n_args; i++)
        if (endpoint_of(endpoint, l->t->args[i]))
            (void)!pl_app_add_vault_list_source(out->app, endpoint); /* the first few suffice */
    PL_TRY(pl_team_open(&out->team, out->app, l->h.dir));
    return pl_team_keep_rosters(out->team);
}

static int check_leader(const struct lead *l, const struct tool_team *team)
{
    const char *given = tool_text(l->t, "identity"), *member = NULL;
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX], digest[32];
    char own[PL_HSM_PATH_SIZE] = "";
    const char *key = given ? given : own;
    size_t n = 0;
    pl_err e = given ? PL_OK : pl_folder_key_name(own, l->h.dir);
    if (e == PL_OK)
        e = pl_public_key_read(spki, &n, key);
    if (e == PL_OK)
        e = tool_team_member(&member, team, pl_span(spki, n), digest);
    if (e != PL_OK)
        return tool_use_fail(l->t, "your key (--identity)", e);
    if (!member ||
        !pl_span_is(pl_json_member(tool_team_find(team, "members", member), "role"), "\"admin\""))
        return tool_fail_with(l->t, "your key", PL_FAIL(TEAM_ROLE),
                              "it is no administrator's in roster %llu; give the right key with "
                              "--identity, or a newer roster with --from",
                              (unsigned long long)pl_team_about(team->team)->serial);
    return given ? tool_member_key(l->t, &l->h, spki, &n) : -1;
}

static int find_roster(struct lead *l)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    char digest[17];
    const pl_err e = ask_vaults(&team, l);
    if (e != PL_OK)
        return tool_use_fail(l->t, l->h.dir, e);
    const struct pl_team_info *now = pl_team_about(team.team);
    if (now->serial < l->source.serial && !l->order.force)
        return tool_fail_with(l->t, l->source.path, PL_FAIL(ROSTER_STALE),
                              "its vaults had roster %llu, which no source has; give a colleague's "
                              "invitation or folder with --from, or undo that change with --force",
                              (unsigned long long)l->source.serial);
    if (now->serial < l->source.serial)
        tool_note(l->t,
                  "WARNING: the vaults had roster %llu, which no source has, so this UNDOES a "
                  "change of the team; a colleague's invitation for --from may have it",
                  (unsigned long long)l->source.serial);
    pl_hex(digest, pl_span(now->roster_sha256, 8));
    tool_note(l->t, "the newest known roster of the team %s is %llu (%s)", now->name,
              (unsigned long long)now->serial, digest);
    const int code = check_leader(l, &team);
    return code < 0 && l->file ? restore_enact(l->t, &team, l->file) : code;
}

/* ---- The requests ---------------------------------------------------------------------------- */

static bool is_same_change(const struct pl_approval *a, const struct pl_approval *b)
{
    struct pl_waiting *x PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct pl_waiting *y PL_CLEANUP(pl_waiting_cleanup) = NULL;
    return pl_waiting_add(&x, a, NULL, false) == PL_OK &&
           pl_waiting_add(&y, b, NULL, false) == PL_OK && pl_waiting_is_same(x, y);
}

/* The restore file's request, if it still waits for signatures; otherwise NULL. */
static const struct pl_approval *waiting_request(const struct lead *l, const struct tool_team *team)
{
    const struct pl_team_state_info *file = l->file ? pl_team_state_about(l->file) : NULL;
    const bool waits = file && file->request && file->serial == pl_team_about(team->team)->serial &&
                       pl_team_missing(file->request, NULL) &&
                       pl_approval_about(file->request)->expires_s > time(NULL);
    return waits ? file->request : NULL;
}

static int ask_signers(const struct lead *l, const struct pl_approval *request)
{
    const char *who;
    const unsigned missing = pl_team_missing(request, &who);
    return restore_say_next(l->t, "approve",
                            "%u more of %s must sign request %s. Send them %s, for `pleiad approve "
                            "%s`.",
                            missing, who, pl_approval_about(request)->code, l->path, l->path);
}

/* A repeated command keeps the earlier request, which colleagues may be signing. A request with its
 * quorum is written too, since nobody else could resume without its configuration. */
static int leave_request(void *arg, struct tool_team *team, const struct pl_approval *request)
{
    struct lead *l = arg;
    const struct pl_approval *earlier = waiting_request(l, team);
    if (earlier && pl_team_missing(request, NULL) && is_same_change(earlier, request))
        request = earlier;
    pl_err e = l->parts.n || l->listed.next == PL_LISTED_CONFIRM
                   ? PL_OK
                   : pl_restore_plan(&l->plan, team->team, request, &l->order);
    if (e != PL_OK)
        return tool_use_fail(l->t, l->order.folder, e);
    e = pl_team_keep_rosters(team->team);
    if (e == PL_OK)
        e = restore_write(l->t, l->path, request, pl_wr_span(&l->parts));
    if (e != PL_OK)
        return tool_use_fail(l->t, l->path, e);
    if (!l->plan.has_instance && pl_team_require_instance(l->h.dir) != PL_OK)
        tool_note(l->t, "this older backup lacks the team's instance id, so one participant needs "
                        "their folder, or you need any invitation for --from");
    if (*l->plan.path)
        tool_note(l->t, "this restores %s%s", l->plan.path,
                  strcmp(l->plan.path, l->source.path) != 0
                      ? ", which is NOT the newest backup there"
                      : "");
    return pl_team_missing(request, NULL) ? ask_signers(l, request) : -1;
}

/* ---- 2. The vaults --------------------------------------------------------------------------- */

/* Whether a new vault is expected at this member's address. */
static bool is_rebuilt(const struct tool *t, const struct member *m)
{
    char endpoint[128];
    for (unsigned i = 1; i < t->n_args; i++)
        if (endpoint_of(endpoint, t->args[i]) && strcmp(endpoint, m->endpoint) == 0)
            return true;
    return t->n_args == 1;
}

/* A vault that is locked, or that this folder cannot verify, may have later keys than any backup.
 */
static int check_lost(const struct lead *l, const struct member *m)
{
    const enum pl_code why = pl_err_code(m->unseen);
    if (pl_code_topic(why) == PL_TOPIC_NETWORK || why == PL_E_VAULT_OTHER || is_rebuilt(l->t, m) ||
        l->order.force)
        return -1;
    (void)tool_fail(l->t, m->endpoint, m->unseen);
    tool_note(l->t, "nothing was changed, because the vault there may not be lost; correct that "
                    "error, or give the vault up by stopping it or with --force");
    return TOOL_REFUSED;
}

static int replace_lost(struct lead *l, struct constellation *c)
{
    const struct pl_approval *waiting = waiting_request(l, &c->team);
    const char *lost[MEMBERS_MAX];
    const size_t named = l->t->n_args - 1;
    size_t n = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (!m->unseen)
            continue;
        /* The colleague who enrolled that host has an authority that only their request names. */
        if (waiting && pl_err_code(m->unseen) == PL_E_UNTRUSTED_ROOT)
            return ask_signers(l, waiting);
        const int code = check_lost(l, m);
        if (code >= 0)
            return code;
        lost[n++] = m->endpoint;
    }
    if (named && named < n && !l->order.force)
        return tool_usage(l->t, "%zu vaults are lost, and each needs a new host", n);
    if (!named)
        tool_note(l->t, "%zu vaults are lost, and new ones are expected at their addresses", n);
    c->team.courier = (struct tool_courier){leave_request, l};
    return constellation_replace_lost(c, named ? (const char *const *)l->t->args + 1 : lost,
                                      named ? named : n);
}

static int refuse_needless(const struct lead *l)
{
    return tool_fail_with(l->t, l->h.dir, PL_FAIL(BACKUP_SUCCESSOR),
                          "the team's vaults have their quorum and no key is lost, so nothing was "
                          "restored; replace a dead vault with `pleiad constellation add "
                          "--replace`");
}

static int bring_up_vaults(struct lead *l)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    int code = constellation_open(&c, l->t);
    if (code >= 0)
        return code;
    c->order.repairs = c->order.restores = true;
    pl_hex(c->order.earlier_root, PL_ARR(l->source.config));
    code = lost_detect(c);
    if (code < 0)
        code = roster_check(c);
    if (code >= 0)
        return code;
    if (c->quorum_lost && l->names)
        return tool_fail_with(
            l->t, l->h.dir, PL_FAIL(RECORD_FEW),
            "start the vaults that are down; if they are lost, run `pleiad restore`");
    if (c->quorum_lost)
        return replace_lost(l, c);
    if (!tool_roster_field(&c->team, "lost").n && !pl_restore_is_due(c->team.team))
        return -1;
    /* A colleague may have been interrupted while the vaults were starting. */
    for (struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        m->skipped = m->unseen && l->order.force;
    return apply(c);
}

/* ---- 3. The pages ---------------------------------------------------------------------------- */

static int upload(struct lead *l, const struct tool_team *team)
{
    pl_err e = pl_restore_upload(&l->plan, team->team, &l->order);
    if (e != PL_OK)
        return tool_use_fail(l->t, l->order.folder, e);
    const bool lacks_instance = pl_team_require_instance(l->h.dir) != PL_OK;
    if (!l->missing && !lacks_instance)
        return -1;
    e = restore_write(l->t, l->path, NULL, pl_wr_span(&l->parts));
    if (e != PL_OK)
        return tool_use_fail(l->t, l->path, e);
    if (l->missing)
        return restore_ask_custodians(l->t, l->path, l->missing);
    if (l->plan.has_instance)
        return restore_say_next(l->t, "open",
                                "Your copy of %s lacks the team's instance id. Get it back from a "
                                "custodian who has run `pleiad restore --open %s`.",
                                l->path, l->path);
    return tool_fail_with(l->t, l->plan.path, PL_FAIL(TEAM_FOLDER),
                          "this older backup lacks the team's instance id; repeat the command with "
                          "--from and any member's invitation or folder");
}

/* ---- 4. The confirmation --------------------------------------------------------------------- */

/* Runs `pleiad constellation confirm` with those of this command's options that it has too. Whoever
 * accepts a damaged backup with --force has not agreed to undo a freeze, so that one is left out.
 */
static int confirm(struct lead *l)
{
    struct tool_cmd command = *l->t->cmd;
    struct tool inner = *l->t;
    command.opts = tool_confirm_opts;
    inner.cmd = &command;
    for (unsigned i = 0; i < inner.n_given; i++)
        for (const struct tool_opt *option = command.opts; option->name; option++)
            if (strcmp(option->name, inner.given[i].opt->name) == 0 &&
                strcmp(option->name, "force") != 0)
                inner.given[i].opt = option;
    const char *indexed = l->order.force ? l->plan.path : l->order.folder;
    int code = l->plan.has_index ? tool_default(&inner, "backup", indexed) : -1;
    if (code < 0)
        code = tool_confirm_by(&inner, (struct tool_courier){leave_request, l});
    if (code > TOOL_DONE && l->order.force)
        tool_note(l->t, "--force does not apply to the confirmation; `pleiad constellation "
                        "confirm` has its own, for a vault or a key that cannot be checked");
    return code;
}

/* A folder of backups may have the restored one too, and the command then finishes that restore. */
static int check_unused(const struct lead *l, const struct tool_team *team)
{
    const bool is_used = pl_restore_has_used(team->team, l->order.folder);
    if (!pl_restore_has_passed_over(team->team, l->source.path))
        return is_used ? -1 : refuse_needless(l);
    tool_fail_as(l->t, l->source.path, PL_FAIL(BACKUP_RESTORED),
                 "nothing comes from this backup, because the vaults have restored another one; "
                 "`pleiad key restore --from` and `pleiad kv restore` take single items out of it");
    return !is_used || strcmp(l->source.path, l->order.folder) == 0 ? TOOL_REFUSED : -1;
}

static void on_item(void *lead, const char *name, const char *text)
{
    const struct lead *l = lead;
    tool_note(l->t, "%s%s%s", name ? name : "", name ? " " : "", text);
}

static pl_err read_descriptor(struct pl_wr *out, const char *path)
{
    struct tool_container disk PL_CLEANUP(tool_container_end) = {0};
    if (!pl_luks_is_container(path))
        return pl_file_read(out, path, out->max);
    PL_TRY(tool_container_read(&disk, path, NULL));
    pl_wr_bytes(out, pl_span(disk.descriptor.p, disk.descriptor.n));
    return pl_wr_end(out);
}

/* Vaults that have kept their quorum take only the items that are named, or lost all the same. */
static int list_items(struct lead *l, const struct tool_team *team)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    const struct pl_listed_order order = {.folder = l->order.folder,
                                          .name = l->name,
                                          .names = l->names,
                                          .force = l->order.force,
                                          .tell = on_item,
                                          .read = read_descriptor,
                                          .arg = l};
    pl_err e = tool_member_hsm(&hsm, l->t);
    if (e == PL_OK)
        e = pl_restore_listed(&l->listed, hsm, &order);
    if (e == PL_OK)
        return -1;
    /* A confirmed restore may have left items lost, and must still be finished. */
    const struct pl_failure failure = *pl_failure_last();
    if (!l->names && !*l->listed.path &&
        (pl_restore_has_used(team->team, l->order.folder) ||
         pl_restore_has_passed_over(team->team, l->source.path)))
        return -1;
    pl_failure_restore(&failure);
    return tool_use_fail(l->t, l->order.folder, e);
}

static int ask_custodians(const struct lead *l)
{
    const pl_err e = restore_write(l->t, l->path, NULL, pl_wr_span(&l->parts));
    if (e != PL_OK)
        return tool_use_fail(l->t, l->path, e);
    tool_note(l->t, "this takes %s out of %s, and changes nothing else",
              l->names ? "what you have named" : "the lost items", l->listed.path);
    return restore_ask_custodians(l->t, l->path, l->listed.missing);
}

static int restore_whole(struct lead *l, const struct tool_team *team)
{
    if (*l->listed.path) {
        l->order.folder = l->listed.path;
        tool_note(l->t, "WARNING: these vaults can only restore a whole backup, which also brings "
                        "back what was removed since; newer vaults take just the lost items");
    }
    const int code = upload(l, team);
    return code < 0 ? confirm(l) : code;
}

static int restore_keys(struct lead *l)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    int code = tool_team_begin(l->t, &team);
    if (code >= 0)
        return code;
    const bool is_due = pl_restore_is_due(team.team);
    if (is_due && l->names)
        return tool_fail_with(l->t, l->h.dir, PL_FAIL(RESTORE_AWAITED),
                              "first restore the lost vaults, with `pleiad restore`");
    code = is_due ? -1 : list_items(l, &team);
    if (code >= 0)
        return code;
    if (is_due || l->listed.next == PL_LISTED_WHOLE)
        return restore_whole(l, &team);
    if (l->listed.next != PL_LISTED_NOTHING)
        return l->listed.next == PL_LISTED_OPEN ? ask_custodians(l) : confirm(l);
    l->was_confirmed = true;
    code = check_unused(l, &team);
    if (code >= 0)
        return code;
    const pl_err e = pl_team_require_instance(l->h.dir);
    return e == PL_OK ? tool_await_confirmation(l->t) : tool_use_fail(l->t, l->h.dir, e);
}

int restore_lead(struct tool *t, const char *const *name, size_t names)
{
    static int (*const steps[])(struct lead *) = {verify_sources, fill_folder, find_roster,
                                                  bring_up_vaults, restore_keys};
    struct lead l PL_CLEANUP(lead_free) = {.t = t,
                                           .name = name,
                                           .names = names,
                                           .path = tool_text(t, "out") ? tool_text(t, "out")
                                                                       : "restore.json"};
    l.parts = pl_wr_heap(PL_TEAM_STATE_BYTES);
    l.plan.backup = l.listed.plan = &l.parts;
    l.order = (struct pl_backup_order){
        .folder = t->args[0], .force = tool_flag(t, "force"), .report = on_event, .arg = &l};
    int code = -1;
    for (size_t i = 0; code < 0 && i < sizeof(steps) / sizeof(*steps); i++)
        code = steps[i](&l);
    if (code < 0)
        code = approve_repair(t);
    if (code >= 0)
        return code;
    if (l.listed.next == PL_LISTED_CONFIRM)
        return restore_say_next(t, "done", "The restore is complete.");
    return restore_say_next(
        t, "done", "%s `pleiad status` shows what was lost.",
        l.was_confirmed ? "The last restore was already confirmed, so nothing more was restored."
                        : "The restore is complete.");
}
