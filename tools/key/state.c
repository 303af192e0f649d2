/* pleiad key status, freeze, unfreeze, delete, restore and destroy. */
#include "tools/key/custody.h"
#include "platform/failure.h"
#include "private/cleanup.h"
#include "private/deletions.h"
#include "private/holds.h"
#include "private/repairers.h"
#include "private/revocation.h"
#include "private/team.h"
#include "tools/cli/failures.h"
#include "tools/cli/later.h"
#include "tools/cli/screen.h"
#include "tools/cli/tracked.h"
#include "tools/key/expiry.h"

#include <stdlib.h>
#include <string.h>

/* ---- One key's state at each vault ----------------------------------------------------------- */

/* `replicas` is the number that a data owner's grant asks for, and 0 for any other key. */
static pl_err states_json(struct tool *t, const struct pl_report *r, unsigned replicas)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(65536);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < r->vaults; i++) {
        const struct pl_report_vault *v = &r->vault[i];
        pl_jw_open(&j, '{');
        pl_jw_put_text(&j, "endpoint", v->endpoint);
        pl_jw_put_text(&j, "error", v->why && !pl_ok(v->why) ? pl_error_name(v->why) : "");
        pl_jw_put_bool(&j, "pending", v->pending);
        pl_jw_put_u64(&j, "policy_version", v->policy_version);
        if (replicas)
            pl_jw_put_u64(&j, "replicas", replicas);
        pl_jw_put_text(&j, "state", v->state);
        pl_jw_put_hex(&j, "vault_id", PL_ARR(v->vault_id));
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* A vault denies a key that it does not have, and gives no reason. */
static const char *state_text(const struct pl_report_vault *v, bool is_lost)
{
    if (!v->why || pl_ok(v->why))
        return v->state;
    const bool lacks_key = is_lost && pl_err_code(v->why) == PL_E_DENIED && !*v->detail;
    return lacks_key ? "not found" : pl_error_text(v->why);
}

static pl_err print_states(struct tool *t, const struct pl_report *r, bool is_lost,
                           unsigned replicas)
{
    if (t->json)
        return states_json(t, r, replicas);
    static const char *const heads[] = {"VAULT", "ENDPOINT", "STATE", "POLICY", "MS"};
    struct tool_table tab = tool_table(5, heads);
    for (size_t i = 0; i < r->vaults; i++) {
        const struct pl_report_vault *v = &r->vault[i];
        tool_cellf(&tab, "%02x%02x%02x%02x", v->vault_id[0], v->vault_id[1], v->vault_id[2],
                   v->vault_id[3]);
        tool_cell(&tab, v->endpoint);
        tool_cellf(&tab, "%s%s", state_text(v, is_lost), tool_pending(v->pending));
        if (v->policy_version)
            tool_cellf(&tab, "version %llu", (unsigned long long)v->policy_version);
        else
            tool_cell(&tab, "");
        tool_cellf(&tab, "%u", v->ms);
    }
    return tool_table_print(t, &tab);
}

/* Says which key it is, unless the user gave that name, because whoever holds a disk may have put
 * another descriptor there. */
static pl_err name_key(struct tool *t, const struct tool_seats *s, bool with_custody)
{
    const struct pl_recover_order o = tool_seats_order(t, s);
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    PL_TRY(pl_descriptor_verify(info, s->j.app, &o));
    if (strcmp(tool_key_given(t), TOOL_KEY_SHOWN(info->name)) != 0)
        tool_note(t, "the key is called %s", TOOL_KEY_SHOWN(info->name));
    if (with_custody && info->k > 1 &&
        strcmp(pl_hsm_descriptor_type(o.descriptor, o.descriptor_bytes), "raw_share") != 0)
        tool_note(t, "it is a %u-of-%zu threshold key; `pleiad drill` checks its members' shares",
                  (unsigned)info->k, info->vaults);
    return PL_OK;
}

/* Prints the states, also if only some vaults have obeyed. Returns whether the key is lost. */
static bool conclude(pl_err *e, struct tool *t, const struct tool_job *j, unsigned replicas)
{
    const bool is_lost =
        tool_fail_if_key_lost(t, j, *e == PL_OK ? tool_all_answered(&j->report) : *e);
    const bool reached = *e == PL_OK || pl_err_code(*e) == PL_E_KEYS_SOME;
    const pl_err printed = reached ? print_states(t, &j->report, is_lost, replicas) : PL_OK;
    *e = printed == PL_OK ? *e : printed;
    return is_lost;
}

static void count_copies(struct tool *t, const struct pl_report *r, unsigned replicas)
{
    unsigned found = 0;
    for (size_t i = 0; i < r->vaults; i++)
        found += *r->vault[i].state != '\0';
    if (found >= replicas)
        tool_note(t, "it has %u %s, and its grant asks for %u", found,
                  found == 1 ? "copy" : "copies", replicas);
    else
        tool_note(t,
                  "warning: only %u of %u copies %s found, and the key is lost with its last one; "
                  "ask the provider to repair it, and whether you must accept a new vault build",
                  found, replicas, found == 1 ? "was" : "were");
}

static int owned_status(struct tool *t, struct tool_seats *s)
{
    const int code = tool_seats_begin_owned(t, s);
    if (code >= 0)
        return code;
    tool_note(t, "the key is called %s", pl_admin_key(s->admin)->name);
    pl_err e = pl_admin_status(s->admin);
    s->j.report = *pl_admin_report(s->admin);
    const unsigned replicas = pl_admin_key(s->admin)->n;
    if (conclude(&e, t, &s->j, replicas))
        return TOOL_REFUSED;
    count_copies(t, &s->j.report, replicas);
    return tool_seats_done(t, &s->j, e);
}

/* A vault describes a copy as active although a hold stops it. Only its inventory shows that. */
static void mark_held_copies(struct tool *t, struct tool_seats *s)
{
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_report *r = &s->j.report;
    bool is_stopped = false;
    for (size_t i = 0; i < r->vaults; i++)
        is_stopped |= *r->vault[i].state && strcmp(r->vault[i].state, "active") != 0;
    if (!is_stopped || !tool_columns() || t->json || !pl_team_is_folder(tool_home_name(t)) ||
        tool_job_who(t, TOOL_APP) != TOOL_OWNER)
        return;
    for (size_t i = 0; i < r->vaults; i++) {
        if (strcmp(r->vault[i].state, "active") != 0)
            continue;
        if (!inventory && tool_tracked_inventory(&inventory, t, 0) != PL_OK)
            return;
        if (!pl_inventory_is_held(inventory, pl_admin_key(s->admin)->vault[i].handle))
            continue;
        memcpy(r->vault[i].state, PL_ADMIN_HELD, sizeof(PL_ADMIN_HELD));
        tool_note(t,
                  "the vault at %s has missed a change of this key, and refuses every use; "
                  "`pleiad status` gives the remedy",
                  r->vault[i].endpoint);
    }
}

int tool_key_status(struct tool *t)
{
    struct tool_seats s PL_CLEANUP(tool_seats_end) = {.name = tool_text(t, "name"),
                                                      .otherwise = TOOL_APP};
    bool unfinished;
    if (tool_anchor_is_grant(t))
        return owned_status(t, &s);
    const int code = tool_seats_begin(t, &s);
    if (code >= 0)
        return code;
    (void)!name_key(t, &s, true); /* the vaults whose entries are intact still answer */
    pl_err e = pl_admin_unfinished(s.admin, &unfinished);
    if (unfinished)
        tool_note(t, "a policy change has not reached all vaults; finish it with `pleiad policy "
                     "set --resume`");
    else if (e != PL_OK)
        tool_note(t, "cannot tell whether a policy change is unfinished: %s", pl_error_text(e));
    const struct pl_recover_order o = tool_seats_order(t, &s);
    e = pl_keys_status(s.j.app, &o, &s.j.report);
    if (e == PL_OK)
        mark_held_copies(t, &s);
    if (conclude(&e, t, &s.j, 0))
        return TOOL_REFUSED;
    const int outcome = tool_seats_done(t, &s.j, e);
    if (s.j.report.vaults) /* last, since a registry's failure would replace the app's detail */
        tool_warn_of_expiry(t, &s.j);
    return outcome;
}

/* ---- Changing it ----------------------------------------------------------------------------- */

enum { ACTIVE = 1, FROZEN = 2, DELETED = 4, UNKNOWN = 8 };
/* A pattern freezes and unfreezes the same keys, but deletes fewer. */
enum { BY_PATTERN = TOOL_PATTERN_SELECTS_TRACKED | TOOL_SELECTS_KV_KEYS };

static const struct state_change {
    const char *op, *question, *done, *effect;
    unsigned reached;     /* the states of a copy that needs no change */
    unsigned unfit;       /* those in which a vault refuses it */
    const char *obstacle; /* for a key whose copies are all unfit */
    unsigned key_traits;
} changes[] = {
    [PL_HSM_FREEZE] = {"freeze", "Freeze these keys?", "frozen",
                       "Freeze: nobody can use them until they are unfrozen.", FROZEN, DELETED,
                       "the key is deleted", BY_PATTERN | TOOL_FINDS_OUTLASTING},
    [PL_HSM_UNFREEZE] = {"unfreeze", "Unfreeze these keys?", "unfrozen",
                         "Unfreeze: they can be used again.", ACTIVE, DELETED,
                         "the key is deleted; run `pleiad key restore` first",
                         BY_PATTERN | TOOL_SKIPS_OUTLASTING},
    [PL_HSM_DELETE] = {"delete", "Delete these keys?", "deleted",
                       "Delete: they can be restored for seven days.", DELETED, 0, NULL,
                       TOOL_FINDS_OUTLASTING},
    [PL_HSM_RESTORE] = {"restore", "Restore these keys?", "restored",
                        "Restore: they come back frozen.", ACTIVE | FROZEN, 0, NULL,
                        TOOL_NEEDS_DELETED},
    [PL_HSM_DESTROY] = {"destroy", "Destroy these keys?", "destroyed",
                        "Destroy: they can never be recovered, and their audit history goes with "
                        "them, except in a team's `pleiad audit read --all`.",
                        0, ACTIVE | FROZEN, "the key is not deleted; run `pleiad key delete` first",
                        TOOL_FINDS_OUTLASTING | TOOL_FREES_NAME},
};

static unsigned state_of(const struct pl_report_vault *v)
{
    if (v->why || v->pending)
        return UNKNOWN;
    if (strcmp(v->state, "active") == 0)
        return ACTIVE;
    if (strcmp(v->state, "frozen") == 0)
        return FROZEN;
    return strcmp(v->state, "deleted") == 0 ? DELETED : UNKNOWN;
}

static unsigned states_in(const struct pl_report *report)
{
    unsigned states = 0;
    for (size_t i = 0; i < report->vaults; i++)
        states |= state_of(&report->vault[i]);
    return states;
}

/* A caller may be allowed to change a state that they cannot read. */
static unsigned read_states(struct pl_admin *admin)
{
    const unsigned unread = pl_admin_status(admin) == PL_OK ? 0 : UNKNOWN;
    return unread | states_in(pl_admin_report(admin));
}

/* A key that was restored while another had its name gets that name once it is free. */
static bool lacks_name(const struct tool_changing *k)
{
    return *(const enum pl_hsm_change *)k->arg == PL_HSM_RESTORE &&
           strstr(k->subject, PL_DELETED_INFIX) && !(read_states(k->admin) & (DELETED | UNKNOWN));
}

static pl_err sort(const struct tool_changing *k)
{
    const enum pl_hsm_change change = *(const enum pl_hsm_change *)k->arg;
    const struct state_change *c = &changes[change];
    const unsigned states = read_states(k->admin);
    if (!(states & ~c->unfit))
        return tool_change_set(k, TOOL_KEY_FAILED, c->obstacle);
    k->key->has_it = !(states & ~c->reached);
    /* A freeze or deletion is sent again, because it also reaches copies that the descriptor does
     * not name, and an interrupted command may have missed those. */
    const bool resends =
        change == PL_HSM_FREEZE || (change == PL_HSM_DELETE && tool_text(k->each->t, "approval"));
    if (lacks_name(k))
        return tool_change_set(k, TOOL_KEY_PLANNED,
                               "Give them their names back, if those are free.");
    if (k->key->has_it && !resends) {
        const struct pl_admin_options options = tool_change_options(k);
        if (change == PL_HSM_DELETE && !tool_use_option(k->each->t, "out"))
            PL_TRY(pl_admin_repeat_deletion(k->admin, &options));
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    }
    return tool_change_set(k, TOOL_KEY_PLANNED, c->effect);
}

/* After any change: returns whether it has restored a key that now has its name again. */
static bool regain_name(const struct tool_changing *k, pl_err outcome)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    const struct pl_failure before = *pl_failure_last();
    const char *folder = tool_home_name(k->each->t);
    bool named = false;
    if (outcome != PL_OK || *(const enum pl_hsm_change *)k->arg != PL_HSM_RESTORE ||
        !pl_team_is_folder(folder))
        return false;
    pl_err e =
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true, .connections = 1));
    if (e == PL_OK)
        e = pl_hsm_regain_name(&named, hsm, k->admin);
    if (e != PL_OK)
        tool_note(k->each->t, "the key has not got its name back: %s",
                  pl_error_message(e, pl_hsm_detail()));
    pl_failure_restore(&before);
    return named;
}

static pl_err rename_restored(const struct tool_changing *k)
{
    return regain_name(k, PL_OK) ? PL_OK : tool_change_set(k, TOOL_KEY_ALREADY, "");
}

static pl_err apply(const struct tool_changing *k)
{
    const enum pl_hsm_change change = *(const enum pl_hsm_change *)k->arg;
    const struct pl_admin_options options = tool_change_options(k);
    const struct pl_report *report = pl_admin_report(k->admin);
    bool told = false;
    if (k->key->has_it && change == PL_HSM_DELETE && !options.approvals)
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    if (lacks_name(k))
        return rename_restored(k);
    const pl_err e = pl_admin_change(k->admin, change, &options);
    if (regain_name(k, e))
        return PL_OK;
    for (size_t i = 0; e != PL_OK && i < report->vaults; i++)
        told |= report->vault[i].why != NULL;
    if (e == PL_OK && pl_failure_last()->diagnosis.caveat == PL_CAVEAT_HELD)
        (void)tool_note_unsearched(k->each->t, e);
    else if ((!told && *pl_hsm_detail()) || pl_failure_diagnosis(e).caveat == PL_CAVEAT_UNRECORDED)
        tool_note(k->each->t, "%s", pl_hsm_detail());
    PL_TRY(e);
    if (tool_use_option(k->each->t, "all")) /* its plan says why the key was frozen */
        return tool_change_set(k, TOOL_KEY_CHANGED, "");
    return k->key->has_it ? tool_change_set(k, TOOL_KEY_ALREADY, "") : PL_OK;
}

/* If one vault's entry in the descriptor is damaged, the others still obey, except to destroy. */
static int show(const struct tool_changing *k)
{
    const bool destroys = *(const enum pl_hsm_change *)k->arg == PL_HSM_DESTROY;
    struct tool *t = k->each->t;
    if (destroys)
        tool_note(t, "a key's audit history goes with it, except in a team's `pleiad audit read "
                     "--all`; `pleiad audit read --save` keeps a copy");
    const pl_err e = name_key(t, k->seats, false);
    if (!destroys)
        return -1;
    if (e != PL_OK)
        return tool_seats_done(t, &k->seats->j, e);
    return tool_confirm(t, "The key can never be recovered afterwards. Destroy it?");
}

/* Only a caller whom the key's policy names is given the reason for a denial. */
static bool is_denied(const struct pl_report *r, bool has_reason)
{
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (v->why && pl_err_code(v->why) == PL_E_DENIED && (*v->detail != 0) == has_reason)
            return true;
    return false;
}

/* Says in one line that all vaults have the same state. Returns false if they have not. */
static bool print_agreed(const struct tool_changing *k, const struct pl_report *r)
{
    bool agree = r->vaults && *r->vault->state;
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        agree &= !v->why && !v->pending && strcmp(v->state, r->vault->state) == 0;
    if (agree)
        tool_line_end(tool_line(0), "%s is %s in %s", k->subject, r->vault->state,
                      r->vaults == 1 ? "its vault" : "all its vaults");
    return agree;
}

static int print(const struct tool_changing *k)
{
    const bool destroys = *(const enum pl_hsm_change *)k->arg == PL_HSM_DESTROY;
    struct tool_job *j = &k->seats->j;
    struct tool *t = k->each->t;
    pl_err e = k->error;
    j->report = *pl_admin_report(k->admin);
    if (e == PL_OK && tool_is_brief(t) && print_agreed(k, &j->report))
        return tool_seats_done(t, j, e);
    if (conclude(&e, t, j, 0))
        return TOOL_REFUSED;
    const int code = tool_seats_done(t, j, e);
    if (destroys && code == TOOL_REFUSED && is_denied(&j->report, false))
        tool_note(t, "a vault also denies this if it has already destroyed the key");
    if (is_denied(&j->report, true) && !tool_text(t, "approval") && !k->key->item)
        tool_note(t, "if others must approve this, write the request with --out FOLDER");
    return code;
}

/* A freeze is urgent, so this follows the freezes of all keys. */
static pl_err warn_of_freeze(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                             void *arg)
{
    const char *why = pl_admin_freeze_loses_repairer(admin);
    (void)arg;
    if (why)
        tool_warn_of_repairer(e->t, e->alone ? tool_key_given(e->t) : key->health->name, why);
    return PL_OK;
}

int tool_key_change_state(struct tool *t, enum pl_hsm_change change)
{
    const struct state_change *row = &changes[change];
    struct tool_seats s PL_CLEANUP(tool_seats_end) = {.with_vaults = true};
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    const bool all = tool_use_option(t, "all") != NULL;
    const bool undoes = change == PL_HSM_UNFREEZE || change == PL_HSM_RESTORE;
    t->key_traits = row->key_traits;
    s.j.cached = change == PL_HSM_FREEZE;
    const int code = tool_change_run(
        &e, t,
        &(struct tool_change){.op = row->op,
                              .apply = apply,
                              .arg = &change,
                              .caller = TOOL_APP,
                              .one = {show, print, &s},
                              .list = {sort, row->question, row->done},
                              .survey = all ? tool_unfreeze_survey : NULL,
                              .answered = all ? tool_unfreeze_recheck : NULL,
                              .always_asks = change == PL_HSM_DESTROY,
                              .with_deleted = !(row->unfit & DELETED),
                              .removes = change == PL_HSM_DELETE || change == PL_HSM_DESTROY,
                              .request_roster = undoes ? tool_request_end_of_holds : NULL});
    if (code == TOOL_DONE && undoes && tool_use_option(t, "approval"))
        tool_warn_of_holds(t);
    if (change == PL_HSM_FREEZE && !e.alone)
        tool_each_run(&e, "reading keys", TOOL_KEY_CHANGED, warn_of_freeze, NULL);
    else if (change == PL_HSM_FREEZE && (states_in(&s.j.report) & FROZEN))
        (void)warn_of_freeze(&e, e.key, s.admin, NULL);
    return code;
}
