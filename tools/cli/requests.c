#include "tools/cli/requests.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/deletions.h"
#include "private/explain.h"
#include "private/uses.h"
#include "tools/cli/tracked.h"
#include "tools/client.h"

#include <stdlib.h>
#include <string.h>

/* A destruction removes the key's record, and only its vaults can then confirm that it is gone. */
struct tool_doomed {
    struct pl_wr descriptor;
    bool retired;
};

pl_err tool_requests_reopen(struct tool_requests *r)
{
    struct pl_team *team = NULL;
    PL_TRY(pl_team_open(&team, r->app, tool_home_name(r->t)));
    pl_team_close(r->team);
    r->team = team;
    return PL_OK;
}

pl_err tool_requests_begin(struct tool_requests *r, struct tool *t)
{
    struct tool_home home;
    r->t = t;
    tool_each_init(&r->keys, t);
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_reader(&r->app, &home));
    PL_TRY(tool_requests_reopen(r));
    PL_TRY(pl_hsm_open(&r->keys.hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true,
                                                    .connections = 1, .give_up = r->keys.give_up,
                                                    .give_up_arg = &r->keys)));
    r->keys.finder.hsm = r->keys.hsm;
    return PL_OK;
}

void tool_requests_end(struct tool_requests *r)
{
    for (size_t i = 0; r->doomed && i < PL_WAITING_ITEMS; i++)
        pl_wr_free(&r->doomed[i].descriptor);
    free(r->doomed);
    pl_signing_key_close(r->key);
    tool_each_end(&r->keys);
    pl_team_close(r->team);
    tool_app_close(&r->app);
}

pl_err tool_requests_key(struct tool_requests *r)
{
    char name[PL_HSM_PATH_SIZE];
    if (r->key)
        return PL_OK;
    PL_TRY(pl_folder_key_name(name, tool_home_name(r->t)));
    return pl_signing_key_open(&r->key, name);
}

const char *tool_requests_member(const struct tool_requests *r)
{
    const char *member = r->key ? pl_team_member(r->team, pl_signing_key_sha256(r->key)) : NULL;
    return member ? member : "";
}

/* ---- Finding the keys. A statement names only vaults and handles ----------------------------- */

/* All replicas of a key have one handle, so only its vault tells a former one from the others. */
static bool is_other_replica(const struct pl_approval *item, struct pl_span descriptor)
{
    const uint8_t *vault_id = pl_approval_target_at(item, 0)->vault_id;
    struct pl_descriptor_info info;
    if (pl_descriptor_info(&info, NULL, descriptor.p, descriptor.n) != PL_OK)
        return false;
    if (pl_approval_target_at(item, 1))
        return info.vaults == 1;
    for (size_t i = 0; i < info.vaults; i++)
        if (memcmp(info.vault[i].place.vault_id, vault_id, PL_ID_BYTES) == 0)
            return false;
    return true;
}

static bool is_about(const struct pl_approval *item, const char *path, bool present)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return tool_read(&text, path, TOOL_FILE_MAX) == PL_OK &&
           pl_waiting_names_copy(item, pl_wr_span(&text)) &&
           (present || !is_other_replica(item, pl_wr_span(&text)));
}

static pl_err take_path(struct tool_each_key *key, const char *path, bool retired)
{
    key->retired = retired;
    key->descriptor = strdup(path);
    PL_REQUIRE(key->descriptor, NO_MEMORY);
    return PL_OK;
}

static pl_err find_tracked(struct tool_each *e, struct tool_each_key *key,
                           const struct pl_approval *item)
{
    char path[PATH_MAX], name[PL_DELETED_NAME_SIZE];
    const struct pl_key_health *tracked;
    const void *cursor = NULL;
    PL_TRY(tool_finder_read_tracked(&e->finder));
    for (size_t i = 0; (tracked = pl_health_key(e->finder.tracked, i)); i++) {
        if (!tracked->outside ||
            !pl_waiting_names_copy(item, pl_span(tracked->descriptor.p, tracked->descriptor.n)))
            continue;
        PL_TRY(tool_tracked_store(path, e->t, tracked, tracked->former));
        return take_path(key, path, false);
    }
    for (struct pl_bytes d; (d = pl_inventory_next_deleted(name, e->finder.tracked, &cursor)).n;) {
        if (!pl_waiting_names_copy(item, pl_span(d.p, d.n)))
            continue;
        PL_TRY(tool_copy_store(path, e->t, name, pl_span(d.p, d.n)));
        return take_path(key, path, false);
    }
    return PL_FAIL(NAME_UNKNOWN);
}

/* Leaves `key` as it is unless the item is about retired copies of a key of the folder. */
static pl_err find_retired(struct tool_each *e, struct tool_each_key *key,
                           const struct pl_approval *item)
{
    PL_TRY(tool_retired_list(&e->retired, e->t));
    for (size_t i = 0; i < e->retired.n; i++)
        if (strcmp(e->retired.file[i].key, pl_approval_about(item)->key) == 0 &&
            is_about(item, e->retired.file[i].path, false))
            return take_path(key, e->retired.file[i].path, true);
    return PL_OK;
}

/* An item about a key's present copies does not pass to the former ones when a move or a reshare
 * overtakes it. The key would outlive a deletion that counts as complete. */
static pl_err find_key(struct tool_each *e, struct tool_each_key *key,
                       const struct pl_approval *item, bool present)
{
    const char *name = pl_approval_about(item)->key;
    char path[PL_HSM_PATH_SIZE];
    if (pl_hsm_folder_file(path, tool_home_name(e->t), name, "key") != PL_OK)
        return find_tracked(e, key, item);
    const pl_err synced = pl_hsm_sync(e->hsm, name);
    PL_TRY(present ? PL_OK : find_retired(e, key, item));
    if (key->retired || is_about(item, path, present))
        return PL_OK;
    PL_TRY(pl_err_may_pass(synced) ? synced : PL_OK);
    return find_tracked(e, key, item);
}

/* After an examination: whether no vault that answers still has copies for the item to remove. */
static bool is_gone_where_seen(const struct pl_approval *item, const struct pl_admin *admin)
{
    const struct pl_report *report = pl_admin_report(admin);
    const bool deletes = strcmp(pl_approval_about(item)->op, "delete") == 0;
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++)
        if (!v->why && (!deletes || strcmp(v->state, "deleted") != 0))
            return false;
    return deletes || strcmp(pl_approval_about(item)->op, "destroy") == 0;
}

static pl_err remember(struct tool_doomed *out, const struct tool *t,
                       const struct tool_each_key *key)
{
    char path[PL_HSM_PATH_SIZE];
    bool named;
    pl_wr_free(&out->descriptor);
    out->retired = key->retired;
    PL_TRY(pl_hsm_folder_find(path, &named, tool_home_name(t), tool_each_path(key)));
    return tool_read(&out->descriptor, path, TOOL_FILE_MAX);
}

static pl_err find_doomed_key(struct tool_requests *r, struct tool_each_key *key,
                              const struct pl_approval *item, bool present)
{
    char path[PATH_MAX], name[PL_DELETED_NAME_SIZE];
    r->doomed = r->doomed ? r->doomed : calloc(PL_WAITING_ITEMS, sizeof(*r->doomed));
    PL_REQUIRE(r->doomed, NO_MEMORY);
    struct tool_doomed *earlier = &r->doomed[key->item - 1];
    const pl_err found = find_key(&r->keys, key, item, present);
    if (found == PL_OK)
        return remember(earlier, r->t, key);
    if (pl_err_code(found) != PL_E_NAME_UNKNOWN ||
        !pl_waiting_names_copy(item, pl_wr_span(&earlier->descriptor)))
        return found;
    (void)snprintf(name, sizeof(name), "destroyed-%s.key", pl_approval_about(item)->code);
    PL_TRY(tool_copy_store(path, r->t, name, pl_wr_span(&earlier->descriptor)));
    return take_path(key, path, earlier->retired);
}

/* Retired copies may have gone with their vault. */
static pl_err examine(struct tool_requests *r, struct tool_each_key *key,
                      const struct pl_waiting *w, const struct pl_approval *item)
{
    struct tool_each *e = &r->keys;
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    const bool destroys = strcmp(pl_approval_about(item)->op, "destroy") == 0;
    const bool present = pl_waiting_is_about_present(w, key->item - 1);
    const pl_err found =
        destroys ? find_doomed_key(r, key, item, present) : find_key(e, key, item, present);
    bool done = false;
    if (pl_err_code(found) == PL_E_NAME_UNKNOWN)
        return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                              "the team has no record of the copies of %s that it is about, so the "
                              "key has got new shares, is gone, or is not tracked",
                              TOOL_KEY_SHOWN(key->health->name));
    PL_TRY(found);
    PL_TRY(tool_each_admin(&admin, e, key));
    const pl_err why = (r->is_maintainer ? pl_waiting_progress
                                         : pl_waiting_examine)(&done, w, key->item - 1, admin);
    tool_each_note_silent(e, admin);
    key->has_it = key->retired && is_gone_where_seen(item, admin);
    PL_TRY(key->has_it && pl_err_code(why) != PL_E_CHANGE_OVERTAKEN ? PL_OK : why);
    return tool_each_set(e, key, done ? TOOL_KEY_ALREADY : TOOL_KEY_PLANNED, "");
}

pl_err tool_requests_examine(struct tool_requests *r, const struct pl_waiting *w)
{
    struct tool_each *e = &r->keys;
    struct pl_hsm *hsm = e->hsm;
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(w, &n);
    n -= pl_waiting_roster(w) != NULL;
    e->hsm = NULL;
    tool_each_end(e);
    tool_each_init(e, r->t);
    e->hsm = e->finder.hsm = hsm;
    e->named = calloc(n + 1, sizeof(*e->named));
    e->key = calloc(n + 1, sizeof(*e->key));
    PL_REQUIRE(e->named && e->key, NO_MEMORY);
    pl_err why = PL_OK;
    for (size_t i = 0; why == PL_OK && i < n; i++) {
        tool_progress(r->t, "reading keys", i, n);
        e->named[i].name = tool_each_keep_text(e, pl_approval_about(item[i])->key);
        PL_REQUIRE(e->named[i].name, NO_MEMORY);
        e->key[e->keys++] =
            (struct tool_each_key){.health = &e->named[i], .text = "", .item = i + 1};
        why = examine(r, &e->key[i], w, item[i]);
    }
    tool_progress_end(r->t);
    return why;
}

/* Silent vaults are taken for gone only while those of a present key all answer. */
bool tool_requests_are_done(const struct tool_requests *r)
{
    bool has_present_key = false, has_silent_vault = false;
    for (const struct tool_each_key *key = r->keys.key; key < r->keys.key + r->keys.keys; key++) {
        if (key->outcome != TOOL_KEY_ALREADY && !key->has_it)
            return false;
        has_present_key |= !key->retired;
        has_silent_vault |= key->outcome != TOOL_KEY_ALREADY;
    }
    return has_present_key || !has_silent_vault;
}

/* ---- Renewing -------------------------------------------------------------------------------- */

static pl_err redraft(struct pl_approval **out, struct tool_requests *r,
                      const struct pl_waiting *old)
{
    char cause[256];
    struct pl_approval *roster = pl_waiting_roster(old);
    const pl_err e = pl_team_redraft(out, r->team, &roster, 1);
    if (pl_err_code(e) != PL_E_TEAM_CHANGE)
        return e;
    (void)snprintf(cause, sizeof(cause), "%s", pl_hsm_detail());
    return pl_hsm_explain(PL_FAIL(ROSTER_STALE),
                          "another change of the team has overtaken it, and %s must repeat the "
                          "command%s%s",
                          pl_waiting_about(old)->requester, *cause ? ": " : "", cause);
}

pl_err tool_requests_sign_roster(const struct tool_requests *r, struct pl_approval *roster)
{
    const pl_err e = pl_approval_sign(roster, r->key);
    return pl_err_code(e) == PL_E_TEAM_ROLE ? PL_OK : e;
}

pl_err tool_requests_renew(struct pl_waiting **out, struct tool_requests *r,
                           const struct pl_waiting *old, bool redrafts)
{
    struct pl_approval *roster PL_CLEANUP(pl_approval_cleanup) = NULL;
    *out = NULL;
    PL_TRY(tool_requests_key(r));
    if (redrafts)
        PL_TRY(redraft(&roster, r, old));
    if (redrafts && !roster && !pl_waiting_about(old)->keys)
        return PL_OK;
    PL_TRY(pl_waiting_renew(out, old, r->keys.hsm, r->key));
    if (redrafts)
        PL_TRY(pl_waiting_set_roster(*out, roster));
    PL_TRY(tool_requests_examine(r, old));
    return pl_waiting_check(*out, r->team);
}

pl_err tool_requests_replace(struct tool_requests *r, struct pl_waiting *old,
                             struct pl_waiting *next)
{
    PL_TRY(pl_waiting_seal(next, r->keys.hsm, r->key));
    PL_TRY(pl_waiting_post(next, r->keys.hsm));
    (void)!pl_waiting_remove(old, r->keys.hsm); /* it stays harmless, and lapses */
    return PL_OK;
}

/* ---- Words ----------------------------------------------------------------------------------- */

bool tool_request_is_void(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_APPROVAL_FILE || code == PL_E_ROSTER_STALE ||
           code == PL_E_CHANGE_OVERTAKEN || code == PL_E_STATEMENT_EXPIRED;
}

int tool_request_fail(const struct tool *t, const char *subject, pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    const bool has_cause = tool_request_is_void(e) || code == PL_E_ROSTER_FORK ||
                           code == PL_E_STATEMENT_EARLY || code == PL_E_STATEMENT_SPENT ||
                           code == PL_E_APPROVAL_OP;
    if (!has_cause || !*pl_hsm_detail())
        return tool_use_fail(t, subject, e);
    tool_fail_as(t, subject, e, "%s", pl_hsm_detail());
    return TOOL_REFUSED;
}

const char *tool_request_subject(char out[static 96], const struct pl_waiting_info *info)
{
    if (!info->keys)
        return "a change of the team";
    (void)snprintf(out, 96, "%s, for %zu key%s%s",
                   strcmp(info->op, "update_policy") == 0 ? "a change of policy" : info->op,
                   info->keys, info->keys == 1 ? "" : "s",
                   info->serial ? ", and a change of the team" : "");
    return out;
}

const char *tool_request_awaited(char out[static TOOL_AWAITED_SIZE], const struct pl_waiting *w)
{
    char approvers[PL_APPROVERS_SIZE] = "";
    const size_t missing = pl_waiting_missing(w);
    const char *admins = NULL;
    size_t n;
    if (!pl_waiting_about(w)->keys)
        (void)pl_team_missing(pl_waiting_roster(w), &admins);
    if (pl_waiting_about(w)->is_use)
        (void)pl_approval_approvers(approvers, pl_waiting_items(w, &n)[0]);
    if (admins)
        (void)snprintf(out, TOOL_AWAITED_SIZE, "%zu more of %s", missing, admins);
    else if (!*approvers)
        (void)snprintf(out, TOOL_AWAITED_SIZE, "%zu colleague%s", missing, missing > 1 ? "s" : "");
    else if (missing > 1)
        (void)snprintf(out, TOOL_AWAITED_SIZE, "%zu of %s", missing, approvers);
    else
        (void)snprintf(out, TOOL_AWAITED_SIZE, "%s", approvers);
    return out;
}
