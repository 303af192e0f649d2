/* pleiad key rotate, hand-over, replicate and reshare, for several keys. */
#include "pleiad/replicas.h"
#include "pleiad/team.h"
#include "private/cleanup.h"
#include "tools/cli/keys.h"
#include "tools/key/custody.h"
#include "tools/cli/each_change.h"

#include <string.h>
#include <strings.h>

static bool is_at(const struct pl_admin *admin, const char *vault)
{
    char id[2 * PL_ID_BYTES + 1];
    for (size_t i = 0; vault && i < pl_admin_key(admin)->vaults; i++) {
        pl_hex(id, PL_ARR(pl_admin_key(admin)->vault[i].place.vault_id));
        if (strncasecmp(id, vault, strlen(vault)) == 0)
            return true;
    }
    return false;
}

static bool is_split(const struct tool_each *e, const struct tool_each_key *key,
                     const struct pl_admin *admin)
{
    char path[PL_HSM_PATH_SIZE];
    bool named;
    return pl_admin_key(admin)->k > 1 &&
           pl_hsm_folder_find(path, &named, tool_home_name(e->t), tool_each_path(key)) == PL_OK &&
           !tool_is_threshold_key(path);
}

/* A pattern may match keys that the command is not for, but naming one is a mistake. */
static pl_err leave_out(struct tool_each *e, struct tool_each_key *key, const char *why)
{
    return tool_each_set(e, key, key->named ? TOOL_KEY_FAILED : TOOL_KEY_SKIPPED, why);
}

static void advise_backup(const struct tool *t, bool needed)
{
    if (needed && pl_team_is_folder(tool_home_name(t)))
        tool_note(t, "no backup has the new shares; run `pleiad constellation backup`");
}

/* ---- rotate ---------------------------------------------------------------------------------- */

static pl_err plan_rotation(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                            void *arg)
{
    char text[64] = "Add a version.";
    (void)arg;
    if (is_split(e, key, admin))
        return leave_out(e, key, "a split secret has no versions");
    if (tool_text(e->t, "min-version"))
        (void)snprintf(text, sizeof(text), "Retire the versions below %s.",
                       tool_text(e->t, "min-version"));
    return tool_each_set(e, key, TOOL_KEY_PLANNED, text);
}

static struct pl_hsm_options rotation_options(const struct tool_changing *k)
{
    return PL_HSM_OPTIONS(.min_version = (uint32_t)tool_number(k->each->t, "min-version", 0),
                          .fresh = tool_flag(k->each->t, "fresh"), .approval = k->approvals.file,
                          .approvals = k->approvals.n);
}

static pl_err request_rotation(struct pl_hsm_result **out, const struct tool_changing *k)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    const struct pl_hsm_options options = rotation_options(k);
    const struct pl_hsm_call call = {.op = PL_HSM_ROTATE, .options = &options};
    PL_TRY(pl_hsm_key_open(&key, k->each->use.hsm, k->path));
    return pl_hsm_approval_request(key, &call, 1, NULL, k->life_s, out);
}

static pl_err rotate(const struct tool_changing *k)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_hsm_options options = rotation_options(k);
    const struct pl_hsm_call call = {.op = PL_HSM_ROTATE, .options = &options};
    bool *new_shares = k->arg;
    PL_TRY(pl_hsm_key_open(&key, k->each->use.hsm, k->path));
    PL_TRY(tool_note_unsearched(k->each->t, pl_hsm_run(key, &call, &result)));
    *new_shares = *new_shares || pl_hsm_result_is_fresh(result);
    return PL_OK;
}

int tool_keys_rotate(struct tool *t)
{
    bool new_shares = false;
    const int code =
        tool_change_keys(t, plan_rotation,
                         &(struct tool_change){.question = "Change the versions of these keys?",
                                               .done = "changed",
                                               .leaves_no_state = true,
                                               .request = request_rotation,
                                               .apply = rotate,
                                               .arg = &new_shares});
    advise_backup(t, new_shares);
    return code;
}

/* ---- hand-over ------------------------------------------------------------------------------- */

static pl_err plan_hand_over(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                             void *arg)
{
    static const char *const effects[] = {
        [PL_HAND_OVER_MOVE] = "Move them from the source to the target.",
        [PL_HAND_OVER_ABORT] = "Give up their unfinished hand-over.",
        [PL_HAND_OVER_DESTROY_SOURCE] = "Remove the copy that the source has kept."};
    const struct pl_hand_over_order *order = arg;
    const bool at_source = is_at(admin, order->from);
    if (key->descriptor)
        return leave_out(e, key, "this is a disk; use `pleiad luks hand-over`");
    if (!at_source && !is_at(admin, order->to))
        return leave_out(e, key, "neither vault holds the key");
    /* Only the call can tell a finished move from one to a listed successor that is still due. */
    key->has_it = !at_source && order->action == PL_HAND_OVER_MOVE;
    return tool_each_set(e, key, TOOL_KEY_PLANNED, effects[order->action]);
}

static struct pl_hand_over_order hand_over_order(const struct tool_changing *k)
{
    struct pl_hand_over_order order = *(const struct pl_hand_over_order *)k->arg;
    order.approval = k->approvals.file;
    order.approvals = k->approvals.n;
    order.life_s = k->life_s;
    return order;
}

static pl_err request_hand_over(struct pl_hsm_result **out, const struct tool_changing *k)
{
    const struct pl_hand_over_order order = hand_over_order(k);
    const pl_err why = pl_hsm_hand_over_request(out, k->each->use.hsm, k->path, &order);
    if (k->key->has_it && pl_err_code(why) == PL_E_CALL_ARGUMENT)
        return tool_each_set(k->each, k->key, TOOL_KEY_ALREADY, "");
    return why;
}

static pl_err hand_over(const struct tool_changing *k)
{
    const struct pl_hand_over_order order = hand_over_order(k);
    enum pl_handed_over how;
    PL_TRY(pl_hsm_hand_over_key(&how, k->each->use.hsm, k->path, &order));
    if (how == PL_HANDED_OVER_ABSENT)
        return tool_each_set(k->each, k->key, TOOL_KEY_SKIPPED, "the source has no such copy");
    return how == PL_HANDED_OVER_ALREADY ? tool_each_set(k->each, k->key, TOOL_KEY_ALREADY, "")
                                         : PL_OK;
}

int tool_keys_hand_over(struct tool *t)
{
    static const char *const done[] = {[PL_HAND_OVER_MOVE] = "moved",
                                       [PL_HAND_OVER_ABORT] = "aborted",
                                       [PL_HAND_OVER_DESTROY_SOURCE] = "removed at the source"};
    struct pl_hand_over_order order;
    const int code = tool_hand_over_order(t, &order);
    if (code >= 0)
        return code;
    order.any_bound = tool_flag(t, "disk");
    return tool_change_keys(
        t, plan_hand_over,
        &(struct tool_change){.question = "Change these keys?",
                              .done = done[order.action],
                              .leaves_no_state = order.action == PL_HAND_OVER_DESTROY_SOURCE,
                              .request = request_hand_over,
                              .apply = hand_over,
                              .arg = &order});
}

/* ---- replicate ------------------------------------------------------------------------------- */

static pl_err plan_replicas(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                            void *arg)
{
    const struct tool *t = e->t;
    (void)arg;
    if (pl_admin_key(admin)->k > 1)
        return leave_out(e, key, "the key has shares; use `pleiad key reshare`");
    /* The call finds out whether that vault really has its copy. */
    key->has_it = is_at(admin, tool_text(t, "to")) && !is_at(admin, tool_text(t, "replace"));
    return tool_each_set(e, key, TOOL_KEY_PLANNED, "Make the replicas that they lack.");
}

static struct pl_replicate_order replicate_order(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    return PL_REPLICATE_ORDER(.replicas = tool_number(t, "replicas", 0), .to = tool_text(t, "to"),
                              .replace = tool_text(t, "replace"),
                              .update_policy = tool_flag(t, "update-policy"),
                              .approval = k->approvals.file, .approvals = k->approvals.n,
                              .life_s = k->life_s);
}

static pl_err request_replica(struct pl_hsm_result **out, const struct tool_changing *k)
{
    const struct pl_replicate_order order = replicate_order(k);
    const pl_err why = pl_hsm_key_replicate_request(out, k->each->use.hsm, k->path, &order);
    if (k->key->has_it && pl_err_code(why) == PL_E_CALL_ARGUMENT)
        return tool_each_set(k->each, k->key, TOOL_KEY_ALREADY, "");
    return why;
}

static pl_err replicate(const struct tool_changing *k)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    const struct pl_replicate_order order = replicate_order(k);
    return pl_hsm_key_replicate(&key, k->each->use.hsm, k->path, &order);
}

int tool_keys_replicate(struct tool *t)
{
    return tool_change_keys(t, plan_replicas,
                            &(struct tool_change){.question = "Replicate these keys?",
                                                  .done = "replicated",
                                                  .leaves_no_state = true,
                                                  .request = request_replica,
                                                  .apply = replicate});
}

/* ---- reshare --------------------------------------------------------------------------------- */

struct resharing {
    struct tool_reshare split;
    struct pl_threshold_order threshold;
    bool new_shares;
};

static void resharing_end(struct resharing *r) { tool_reshare_end(&r->split); }

static pl_err plan_shares(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                          void *arg)
{
    (void)arg;
    if (key->descriptor)
        return leave_out(e, key, "this is a disk; use `pleiad luks reshare`");
    if (pl_admin_key(admin)->k < 2)
        return leave_out(e, key, "the key has no shares; use `pleiad key replicate`");
    return tool_each_set(e, key, TOOL_KEY_PLANNED,
                         is_split(e, key, admin)
                             ? "Export these secrets to this process, and split them again."
                             : "Give their members new shares.");
}

static struct pl_threshold_order threshold_order(const struct tool_changing *k)
{
    struct pl_threshold_order order = ((const struct resharing *)k->arg)->threshold;
    order.approval = k->approvals.file;
    order.approvals = k->approvals.n;
    order.life_s = k->life_s;
    return order;
}

/* For a split secret, the approvers sign its export. */
static pl_err request_shares(struct pl_hsm_result **out, const struct tool_changing *k)
{
    const struct pl_threshold_order order = threshold_order(k);
    if (is_split(k->each, k->key, k->admin))
        return PL_OK;
    return pl_hsm_key_reshare_request(out, k->each->use.hsm, k->path, &order);
}

static pl_err split_again(bool *out_changed, const struct tool_changing *k)
{
    struct tool_reshare *r = &((struct resharing *)k->arg)->split;
    struct tool *t = k->each->t;
    char path[PL_HSM_PATH_SIZE];
    bool named;
    PL_TRY(pl_hsm_folder_find(path, &named, tool_home_name(t), k->path));
    struct pl_reshare_order order = r->order;
    order.descriptor = path;
    order.approval = k->approvals.file;
    order.approvals = k->approvals.n;
    const pl_err why = pl_reshare(r->job.app, &order, &r->outcome, &r->job.report);
    (void)tool_job_done(t, &r->job, k->path, why); /* prints each vault's refusal */
    PL_TRY(why);
    *out_changed = r->outcome.changed;
    if (r->outcome.old_left)
        tool_note(t, "%s: old shares are left%s; %s.retired-* lists them for `pleiad key delete`",
                  k->path, r->outcome.old_recoverable ? ", and MAY STILL RECOVER the secret" : "",
                  path);
    return PL_OK;
}

static pl_err reshare(const struct tool_changing *k)
{
    struct pl_threshold_outcome outcome = PL_THRESHOLD_OUTCOME();
    const struct pl_threshold_order order = threshold_order(k);
    PL_TRY(is_split(k->each, k->key, k->admin)
               ? split_again(&outcome.changed, k)
               : pl_hsm_key_reshare(&outcome, k->each->use.hsm, k->path, &order));
    tool_threshold_warn(k->each->t, &outcome);
    ((struct resharing *)k->arg)->new_shares |= outcome.changed;
    return outcome.changed ? PL_OK : tool_each_set(k->each, k->key, TOOL_KEY_ALREADY, "");
}

int tool_keys_reshare(struct tool *t)
{
    struct resharing r PL_CLEANUP(resharing_end) = {0};
    struct pl_reshare_order *o = &r.split.order;
    if (tool_flag(t, "retire") || tool_text(t, "grant"))
        return tool_usage(t, "--retire and --grant take one key at a time");
    if (tool_text(t, "k") && tool_text(t, "threshold"))
        return tool_usage(t, "give -k or --threshold, not both");
    int code = tool_reshare_begin(t, &r.split, TOOL_APP);
    if (code >= 0)
        return code;
    o->k = (unsigned)tool_number(t, "threshold", o->k);
    r.threshold = PL_THRESHOLD_ORDER(.threshold = o->k, .members = o->n, .replace = o->replace,
                                     .replaced = o->replaced, .add = o->add, .added = o->added,
                                     .vendors = o->vendors, .force = tool_flag(t, "force"));
    code = tool_change_keys(t, plan_shares,
                            &(struct tool_change){.question = "Reshare these keys?",
                                                  .done = "reshared",
                                                  .leaves_no_state = true,
                                                  .request = request_shares,
                                                  .op = "export",
                                                  .apply = reshare,
                                                  .arg = &r});
    advise_backup(t, r.new_shares);
    return code;
}
