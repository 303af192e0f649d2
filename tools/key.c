/* pleiad key: splitting and recovering a secret, and the state of any key. The verbs for typed keys
 * are in use/keys.c. */
#include "platform/platform.h"
#include "platform/failure.h"
#include "tools/cli/failures.h"
#include "pleiad/team.h"
#include "tools/cli/keys.h"
#include "tools/cli/tracking.h"
#include "tools/access/access.h"
#include "tools/custody/custody.h"
#include "tools/custody/each_change.h"
#include "tools/import/import.h"
#include "tools/seats.h"
#include "tools/registry.h"
#include "tools/replicas/expiry.h"
#include "tools/status/status.h"
#include "tools/use/use.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SECRET_MAX = 64 * 1024 };

/* A command about the key of one descriptor. */
struct job {
    struct tool_job j; /* first */
    struct pl_wr descriptor;
    unsigned vendors; /* --diversity */
    struct tool_approvals approvals;
};

static void job_end(struct job *j)
{
    tool_job_end(&j->j);
    pl_wr_free(&j->descriptor);
    tool_approvals_end(&j->approvals);
}

static int begin_with_descriptor(struct tool *t, struct job *j)
{
    j->j.identity = tool_text(t, "identity");
    j->j.token = tool_text(t, "token");
    int code = tool_job_begin(t, &j->j, tool_job_who(t, TOOL_APP));
    if (code < 0)
        code = tool_approvals_read(t, &j->approvals);
    if (code >= 0)
        return code;
    pl_err e = tool_read(&j->descriptor, tool_text(t, "descriptor"), TOOL_FILE_MAX);
    return e == PL_OK ? -1 : tool_fail(t, tool_text(t, "descriptor"), e);
}

static int ended(struct tool *t, const struct job *j, pl_err e)
{
    return tool_job_done(t, &j->j, tool_text(t, "descriptor"), e);
}

/* ---- split ---- */

static pl_err read_secret(struct tool *t, struct pl_secret *out)
{
    uint64_t n = tool_number(t, "generate", 0);
    if (n) {
        PL_TRY(pl_secret_new(out, n));
        return pl_random(out->p, out->n);
    }
    PL_TRY(pl_secret_new(out, SECRET_MAX));
    return tool_secret(out->p, SECRET_MAX, &out->n, isatty(STDIN_FILENO));
}

static pl_err default_policy(struct pl_wr *out)
{
    struct pl_hsm_result *policy;
    PL_TRY(pl_hsm_default_policy(&policy, "raw_share", true));
    pl_wr_str(out, pl_hsm_result_bytes(policy, NULL));
    pl_hsm_result_free(policy);
    return pl_wr_end(out);
}

static pl_err split_order(struct tool *t, struct job *j, struct pl_split_order *o,
                          struct pl_wr *grant, struct pl_place *places)
{
    const bool own = !tool_text(t, "grant");
    const char *file = tool_text(t, own ? "policy" : "grant");
    const char *me = file ? tool_text(t, "owner") : NULL;
    *grant = pl_wr_heap(TOOL_FILE_MAX);
    PL_TRY(file ? tool_read(grant, file, TOOL_FILE_MAX) : default_policy(grant));
    *o = (struct pl_split_order){
        .name = tool_text(t, "name"),
        .k = (unsigned)tool_number(t, "k", 2),
        .n = (unsigned)tool_number(t, "n", 4),
        .min_vaults = (unsigned)tool_number(t, "min-vaults", 0),
        .descriptor = tool_text(t, "descriptor"),
        .anchor = j->j.anchor,
        .grant = own ? NULL : grant->p,
        .grant_bytes = own ? 0 : grant->n,
        .policy = own ? grant->p : NULL,
        .policy_bytes = own ? grant->n : 0,
        .owner_name = me ? me : "me",
        .auto_migrate = tool_flag(t, "auto-migrate"),
        .place = places,
        .vendors = j->vendors,
        .deadline_ms = (unsigned)tool_number(t, "deadline", 0),
        /* What was drawn was given to nobody; the owner may drop what he made. */
        .anew = own || tool_flag(t, "anew") || tool_number(t, "generate", 0),
    };
    struct tool_ids listed = {.n = 0};
    if (!own)
        PL_TRY(tool_ids_grant(&listed, j->j.app, pl_wr_span(grant)));
    if (tool_places_listed(t, j->j.anchor, places, &o->places))
        return PL_OK;
    return tool_places_now(t, j->j.app, &j->j.h, &listed, places, &o->places);
}

/* An interrupted split that was brought to its end has the secret that was given then: is it the
 * one that is given now? */
static pl_err check_same(struct job *j, const struct pl_split_order *o, struct pl_secret *given)
{
    struct pl_secret kept PL_CLEANUP(pl_secret_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_read(&text, o->descriptor, TOOL_FILE_MAX));
    const struct pl_recover_order r = {.descriptor = text.p,
                                       .descriptor_bytes = text.n,
                                       .anchor = o->anchor,
                                       .name = o->name,
                                       .place = o->place,
                                       .places = o->places};
    bool same = pl_recover(j->j.app, &r, &kept, NULL) == PL_OK && kept.n == given->n &&
                pl_ct_eq(kept.p, given->p, kept.n);
    return same ? PL_OK : PL_FAIL(SPLIT_EARLIER);
}

static pl_err do_split(struct tool *t, struct job *j, enum pl_resumed *how)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct pl_wr grant PL_CLEANUP(pl_wr_free) = {0};
    struct pl_split_order o;
    PL_TRY(split_order(t, j, &o, &grant, places));
    PL_TRY(pl_split_resume(j->j.app, &o, how, &j->j.report));
    if (*how == PL_RESUMED_DONE)
        tool_note(t, "an interrupted split was completed");
    if (*how == PL_RESUMED_DONE)
        PL_TRY(pl_descriptor_sync(j->j.app, o.anchor, o.descriptor));
    if (*how == PL_RESUMED_DONE && tool_number(t, "generate", 0))
        return PL_FAIL(SPLIT_EARLIER);
    if (*how == PL_RESUMED_UNDONE)
        tool_note(t, "an interrupted split was discarded, and the secret was split again");
    PL_TRY(read_secret(t, &secret));
    if (*how == PL_RESUMED_DONE)
        return check_same(j, &o, &secret);
    o.secret = &secret;
    PL_TRY(pl_split(j->j.app, &o, &j->j.report));
    if (*pl_app_detail(j->j.app)) /* a split that succeeds leaves only a warning there */
        tool_note(t, "warning: %s", pl_app_detail(j->j.app));
    return PL_OK;
}

static pl_err tell_split(struct tool *t, const struct pl_report *r, enum pl_resumed how)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(65536);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "descriptor");
    pl_jw_text(&j, tool_text(t, "descriptor"));
    pl_jw_key(&j, "split");
    pl_jw_text(&j, tool_resumed_word(how));
    pl_jw_key(&j, "vaults");
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < r->vaults; i++) {
        pl_jw_open(&j, '{');
        pl_jw_key(&j, "endpoint");
        pl_jw_text(&j, r->vault[i].endpoint);
        pl_jw_key(&j, "used");
        pl_jw_bool(&j, r->vault[i].used);
        pl_jw_key(&j, "vault_id");
        pl_jw_hex(&j, PL_ARR(r->vault[i].vault_id));
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* Without --descriptor, the key is kept in the folder under its name. */
static int default_descriptor(struct tool *t)
{
    static char path[PL_HSM_PATH_SIZE];
    if (tool_text(t, "descriptor"))
        return -1;
    pl_err e = pl_hsm_folder_new_key(path, tool_home_name(t), tool_text(t, "name"));
    /* An application first ends an interrupted split. The name is refused after that. */
    if (pl_err_code(e) == PL_E_NAME_TAKEN && tool_has_record_cache(path))
        e = PL_OK;
    return e == PL_OK ? tool_default(t, "descriptor", path)
                      : tool_use_fail(t, tool_text(t, "name"), e);
}

static int split(struct tool *t)
{
    struct job j PL_CLEANUP(job_end) = {0};
    enum pl_resumed how = PL_RESUMED_NOTHING;
    if (tool_number(t, "k", 2) > tool_number(t, "n", 4))
        return tool_usage(t, "-k must not exceed -n");
    if (tool_text(t, "grant") && tool_text(t, "policy"))
        return tool_usage(t, "give either --grant, as an app, or --policy, as the owner");
    if (!tool_diversity(t, &j.vendors))
        return TOOL_USAGE;
    int code = tool_job_begin(t, &j.j, tool_text(t, "grant") ? TOOL_APP : TOOL_OWNER);
    if (code < 0)
        code = default_descriptor(t);
    if (code >= 0)
        return code;
    pl_err e = do_split(t, &j, &how);
    if (e == PL_OK)
        tool_advise_tracking_split(t, &j.j, tool_text(t, "descriptor"));
    if (e == PL_OK && t->json)
        e = tell_split(t, &j.j.report, how);
    return ended(t, &j, e);
}

/* ---- recover, and acts at each vault ---- */

static struct pl_recover_order recover_order(struct tool *t, const struct job *j)
{
    return (struct pl_recover_order){
        .descriptor = j->descriptor.p,
        .descriptor_bytes = j->descriptor.n,
        .anchor = j->j.anchor,
        .approval = j->approvals.file,
        .approvals = j->approvals.n,
        .name = tool_text(t, "name"),
        .deadline_ms = (unsigned)tool_number(t, "deadline", 0),
    };
}

/* Another desk may have reshared a team's secret. */
static bool has_newer_shares(struct tool *t, struct job *j, struct pl_recover_order *o)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *path = tool_text(t, "descriptor");
    struct stat file;
    if (stat(path, &file) == 0 && !S_ISREG(file.st_mode)) /* a pipe cannot be read again */
        return false;
    if (!tool_text(t, "key") || pl_descriptor_sync(j->j.app, j->j.anchor, path) != PL_OK ||
        tool_read(&text, path, TOOL_FILE_MAX) != PL_OK ||
        pl_span_eq(pl_wr_span(&text), pl_wr_span(&j->descriptor)))
        return false;
    const struct pl_wr older = j->descriptor;
    j->descriptor = text;
    text = older;
    o->descriptor = j->descriptor.p;
    o->descriptor_bytes = j->descriptor.n;
    return true;
}

static int recover(struct tool *t)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct job j PL_CLEANUP(job_end) = {.j.cached = true};
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    if (isatty(STDOUT_FILENO))
        return tool_usage(t, "standard output is a terminal: send the secret to a file or program");
    if (!tool_diversity(t, &j.vendors))
        return TOOL_USAGE;
    int code = begin_with_descriptor(t, &j);
    if (code >= 0)
        return code;
    struct pl_recover_order o = recover_order(t, &j);
    o.vendors = j.vendors;
    o.linger_ms = (unsigned)tool_number(t, "linger", 0);
    o.place = places;
    struct tool_ids listed = {.n = 0};
    const bool registry = tool_text(t, "registry");
    pl_err e = registry ? tool_ids_descriptor(&listed, j.j.app, pl_wr_span(&j.descriptor)) : PL_OK;
    if (e == PL_OK && registry)
        tool_places_newer(t, j.j.app, &j.j.h, &listed, places, &o.places);
    if (e == PL_OK)
        e = pl_recover(j.j.app, &o, &secret, &j.j.report);
    if (e != PL_OK && has_newer_shares(t, &j, &o))
        e = pl_recover(j.j.app, &o, &secret, &j.j.report);
    if (e == PL_OK)
        e = tool_out_bytes(pl_span(secret.p, secret.n), true);
    else if (pl_err_code(e) == PL_E_RECOVER_FEW) /* only this message needs the threshold */
        tool_job_threshold(&j.j, pl_wr_span(&j.descriptor));
    return ended(t, &j, e);
}

static pl_err states_json(struct tool *t, const struct pl_report *r)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(65536);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < r->vaults; i++) {
        const struct pl_report_vault *v = &r->vault[i];
        pl_jw_open(&j, '{');
        pl_jw_key(&j, "endpoint");
        pl_jw_text(&j, v->endpoint);
        pl_jw_key(&j, "error");
        pl_jw_text(&j, v->why && !pl_ok(v->why) ? pl_error_name(v->why) : "");
        pl_jw_key(&j, "pending");
        pl_jw_bool(&j, v->pending);
        pl_jw_key(&j, "policy_version");
        pl_jw_u64(&j, v->policy_version);
        pl_jw_key(&j, "state");
        pl_jw_text(&j, v->state);
        pl_jw_key(&j, "vault_id");
        pl_jw_hex(&j, PL_ARR(v->vault_id));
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

static pl_err print_states(struct tool *t, const struct pl_report *r, bool is_lost)
{
    if (t->json)
        return states_json(t, r);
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

/* Which key it is, for whoever holds the disk may have put another descriptor there. */
static pl_err name_key(struct tool *t, const struct job *j, const struct pl_recover_order *o)
{
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    pl_err e = pl_descriptor_verify(info, j->j.app, o);
    if (e == PL_OK)
        tool_note(t, "the key is called %s", TOOL_KEY_SHOWN(info->name));
    if (e == PL_OK && info->k > 1 &&
        strcmp(pl_hsm_descriptor_type(o->descriptor, o->descriptor_bytes), "raw_share") != 0)
        tool_note(t, "it is a %u-of-%zu threshold key; `pleiad drill` checks its members' shares",
                  (unsigned)info->k, info->vaults);
    free(info);
    return e;
}

static void tell_unfinished(struct tool *t, const struct job *j, const struct pl_recover_order *o)
{
    struct pl_admin *admin;
    bool unfinished;
    if (pl_admin_attach(&admin, j->j.app, o, tool_text(t, "descriptor")) !=
        PL_OK) /* said already */
        return;
    const pl_err e = pl_admin_unfinished(admin, &unfinished);
    pl_admin_close(admin);
    if (unfinished)
        tool_note(t, "a policy change has not reached all vaults; finish it with `pleiad policy "
                     "set --resume`");
    else if (e != PL_OK)
        tool_note(t, "cannot tell whether a policy change is unfinished: %s", pl_error_text(e));
}

static void close_admin(struct pl_admin **admin) { pl_admin_close(*admin); }

/* The folder's vaults tell which former copies can still be reached. */
static pl_err change_state(struct tool *t, struct job *j, struct pl_recover_order o,
                           enum pl_hsm_change change)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct pl_admin *admin PL_CLEANUP(close_admin) = NULL;
    o.place = places;
    if (!tool_places_listed(t, j->j.anchor, places, &o.places) &&
        (!j->j.h.dir[0] || pl_hsm_folder_vaults(places, &o.places, j->j.h.dir) != PL_OK))
        o.places = 0;
    PL_TRY(pl_admin_attach(&admin, j->j.app, &o, tool_text(t, "descriptor")));
    const pl_err e =
        pl_admin_change(admin, change,
                        &PL_ADMIN_OPTIONS(.approval = o.approval, .approvals = o.approvals,
                                          .client_key = j->j.identity != NULL));
    bool told = false;
    j->j.report = *pl_admin_report(admin);
    for (size_t i = 0; i < j->j.report.vaults; i++)
        told |= j->j.report.vault[i].why != NULL;
    if ((!told && *pl_hsm_detail()) || pl_failure_diagnosis(e).caveat == PL_CAVEAT_UNRECORDED)
        tool_note(t, "%s", pl_hsm_detail());
    return e;
}

/* Only a caller whom the key's policy names is given the reason for a denial. */
static bool is_denied_for_a_reason(const struct pl_report *r)
{
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (v->why && pl_err_code(v->why) == PL_E_DENIED && *v->detail)
            return true;
    return false;
}

static int conclude(struct tool *t, struct job *j, enum pl_hsm_change change, pl_err e)
{
    const bool is_lost =
        tool_fail_if_key_lost(t, &j->j, e == PL_OK ? tool_all_answered(&j->j.report) : e);
    if (e == PL_OK || pl_err_code(e) == PL_E_KEYS_SOME) {
        if (change)
            tool_key_changed(t);
        pl_err out = print_states(t, &j->j.report, is_lost);
        e = out == PL_OK ? e : out;
    }
    if (is_lost)
        return TOOL_REFUSED;
    if (!change && j->j.report.vaults)
        tool_warn_of_expiry(t, &j->j);
    const int code = tool_seats_done(t, &j->j, e);
    if (change == PL_HSM_DESTROY && code == TOOL_REFUSED && pl_err_code(e) == PL_E_KEYS_SOME)
        tool_note(t, "a vault also denies this if it has already destroyed the key");
    if (change && is_denied_for_a_reason(&j->j.report) && !tool_nth_if_taken(t, "approval", 0))
        tool_note(t, "if others must approve this, write the request with --out FOLDER");
    return code;
}

/* One change at each vault, or with 0 none. Where only some made it their states are shown all the
 * same. question: to be agreed to before; may be NULL. */
static int at_each(struct tool *t, enum pl_hsm_change change, const char *question)
{
    struct job j PL_CLEANUP(job_end) = {.j.cached = change == PL_HSM_FREEZE};
    if (tool_many_keys(t))
        return tool_keys_change_state(t, change);
    int code = begin_with_descriptor(t, &j);
    if (code >= 0)
        return code;
    const struct pl_recover_order o = recover_order(t, &j);
    pl_err e = name_key(t, &j, &o);
    if (!question) /* a vault's part of the descriptor may be damaged: the others still obey */
        e = PL_OK;
    if (!change)
        tell_unfinished(t, &j, &o);
    if (e == PL_OK && question && !tool_agreed(t, question)) {
        tool_note(t, "nothing was changed");
        return TOOL_REFUSED;
    }
    if (e == PL_OK)
        e = change ? change_state(t, &j, o, change) : pl_keys_status(j.j.app, &o, &j.j.report);
    return conclude(t, &j, change, e);
}

static int status(struct tool *t) { return at_each(t, 0, NULL); }
static int delete(struct tool *t) { return at_each(t, PL_HSM_DELETE, NULL); }
static int freeze(struct tool *t) { return at_each(t, PL_HSM_FREEZE, NULL); }
static int unfreeze(struct tool *t)
{
    if (!tool_flag(t, "all") && tool_flag(t, "include-deliberate"))
        return tool_usage(t, "--include-deliberate goes with --all");
    return tool_flag(t, "all") ? tool_key_unfreeze_all(t) : at_each(t, PL_HSM_UNFREEZE, NULL);
}
static int restore(struct tool *t) { return at_each(t, PL_HSM_RESTORE, NULL); }
static int destroy(struct tool *t)
{
    if (!tool_many_keys(t))
        tool_note(t, "a key's audit history goes with it, except in a team's `pleiad audit read "
                     "--all`; `pleiad audit read --save` keeps a copy");
    return at_each(t, PL_HSM_DESTROY, "The key can never be recovered afterwards. Destroy it?");
}

/* ---- the table ---- */

static const struct tool_opt split_opts[] = {
    {.name = "descriptor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "write the descriptor to this new file instead of DIR/keys/NAME.key"},
    TOOL_OWN_ANCHOR_OPT,
    TOOL_GRANT_OPT(false),
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "without a grant: the key's policy (default: only the owner may recover it)"},
    {.name = "owner",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "your name in principals.owner (default: me)"},
    TOOL_MIGRATE_OPT,
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the key's name, from which its id is derived",
     .required = true},
    TOOL_K_OPT,
    TOOL_N_OPT,
    TOOL_MIN_VAULTS_OPT,
    TOOL_ANEW_OPT,
    TOOL_DIVERSITY_OPT,
    {.name = "deadline",
     .arg = TOOL_NUMBER,
     .meta = "MS",
     .min = 100,
     .max = 600000,
     .help = "the time limit for each step (default 15000)"},
    {.name = "generate",
     .arg = TOOL_NUMBER,
     .meta = "BYTES",
     .min = 16,
     .max = SECRET_MAX,
     .help = "generate a random secret instead of reading standard input"},
    TOOL_REGISTRY_OPT,
    TOOL_REPORT_OPT,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt recover_opts[] = {
    TOOL_KEY_OPT(true),   TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT,
    TOOL_PINNED_NAME_OPT, TOOL_DEADLINE_OPT,   TOOL_LINGER_OPT,
    TOOL_DIVERSITY_OPT,   TOOL_REGISTRY_OPT,   TOOL_AS_OPT(TOOL_AS_DEFAULT),
    TOOL_IDENTITY_OPT,    TOOL_TOKEN_OPT,      TOOL_APPROVAL_OPT,
    TOOL_REPORT_OPT,      TOOL_HOME_OPT,       {0},
};
#define EACH_OPTS                                                                                  \
    TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_PINNED_NAME_OPT, TOOL_DEADLINE_OPT,             \
        TOOL_AS_OPT(TOOL_AS_DEFAULT), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, TOOL_REPORT_OPT,          \
        TOOL_HOME_OPT
#define CHANGE_OPTS TOOL_KEYS_OPT(true), TOOL_CHANGE_OPTS, TOOL_YES_OPT, EACH_OPTS
static const struct tool_opt each_opts[] = {CHANGE_OPTS, {0}};
static const struct tool_opt status_opts[] = {
    TOOL_KEY_OPT(true), EACH_OPTS, TOOL_APPROVAL_OPT, TOOL_REGISTRY_OPT, {0}};
static const struct tool_opt unfreeze_opts[] = {
    CHANGE_OPTS,
    {.name = "all",
     .arg = TOOL_FLAG,
     .help = "instead of --key: the keys that a change of the vaults' configuration has frozen"},
    {.name = "include-deliberate",
     .arg = TOOL_FLAG,
     .help = "with --all: also the keys that were frozen on request"},
    {0}};
static const struct tool_opt list_opts[] = {
    TOOL_KEY_OPT(false),
    TOOL_OWN_ANCHOR_OPT,
    {.name = "descriptor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "show only the key of this descriptor (default: all keys at the listed vaults)"},
    TOOL_PINNED_NAME_OPT,
    TOOL_DEADLINE_OPT,
    TOOL_AS_OPT("owner"),
    TOOL_IDENTITY_OPT,
    TOOL_TOKEN_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_REPORT_OPT,
    TOOL_HOME_OPT,
    {0},
};

#define ONE "--key db"
const struct tool_cmd tool_key[] = {
    {.verb = "create",
     .summary = "generate a typed key in a vault",
     .args = "[FILE]",
     .max_args = 1,
     .opts = tool_key_create_opts,
     .example = "pleiad key create --type ed25519 --name release",
     .run = tool_key_create},
    {.verb = "import",
     .summary = "import an existing key into a vault",
     .args = "[FILE]",
     .max_args = 1,
     .opts = tool_key_import_opts,
     .example = "pleiad key import --type ed25519 --name deploy key.pem",
     .run = tool_key_import},
    {.verb = "allow",
     .summary = "let somebody use a key",
     .args = "",
     .opts = tool_key_allow_opts,
     .example = "pleiad key allow --key release --to ci --op sign",
     .run = tool_key_allow},
    {.verb = "disallow",
     .summary = "take such a right away",
     .args = "",
     .opts = tool_key_allow_opts,
     .example = "pleiad key disallow --all --to ci --op sign",
     .run = tool_key_disallow},
    {.verb = "access",
     .summary = "show who can do what with a key",
     .args = "",
     .opts = tool_key_access_opts,
     .example = "pleiad key access --all --who ci",
     .run = tool_key_access},
    {.verb = "track",
     .summary = "add a disk or an outside descriptor to the inventory",
     .args = "DISK|DESCRIPTOR",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_key_track_opts,
     .example = "pleiad key track /dev/vdb --name billing-data",
     .run = tool_key_track},
    {.verb = "attest",
     .summary = "write the vault's proof of a key's origin, flags and policy",
     .args = "",
     .opts = tool_key_attest_opts,
     .example = "pleiad key attest --key release --out release.attestation",
     .run = tool_key_attest},
    {.verb = "verify-attestation",
     .summary = "verify a key attestation offline",
     .args = "[FILE]",
     .max_args = 1,
     .opts = tool_key_verify_attestation_opts,
     .example = "pleiad key verify-attestation --require-generated release.attestation",
     .run = tool_key_verify_attestation},
    {.verb = "public",
     .summary = "print the public key",
     .args = "",
     .opts = tool_key_public_opts,
     .example = "pleiad key public --key release --format ssh",
     .run = tool_key_public_half},
    {.verb = "replicate",
     .summary = "copy a typed key to more vaults, or replace a lost replica",
     .args = "",
     .opts = tool_key_replicate_opts,
     .example = "pleiad key replicate --key release --replace 3fa81c02",
     .run = tool_key_replicate},
    {.verb = "rotate",
     .summary = "add a version to a typed key, or retire old versions",
     .args = "",
     .opts = tool_key_rotate_opts,
     .example = "pleiad key rotate --key release",
     .run = tool_key_rotate},
    {.verb = "export",
     .summary = "write the raw bytes of a key that was created exportable",
     .args = "",
     .opts = tool_key_export_opts,
     .example = "pleiad key export --key transport > transport.bin",
     .run = tool_key_export},
    {.verb = "hand-over",
     .summary = "move a typed key or a share to another vault",
     .args = "",
     .opts = tool_key_hand_over_opts,
     .example = "pleiad key hand-over --key release --from 3fa81c02 --to 9be4710d",
     .run = tool_key_hand_over},
    {.verb = "reshare",
     .summary =
         "give a split or threshold key new shares: replace a vault, or change the threshold",
     .args = "",
     .opts = tool_key_reshare_opts,
     .example = "pleiad key reshare --key db --replace 3fa81c02",
     .run = tool_key_reshare},
    {.verb = "split",
     .summary = "split a secret over vaults that do not trust each other",
     .args = "",
     .opts = split_opts,
     .example = "pleiad key split --name db < secret",
     .run = split},
    {.verb = "recover",
     .summary = "recover a split secret and write it to standard output",
     .args = "",
     .opts = recover_opts,
     .example = "pleiad key recover --key db > secret",
     .run = recover},
    {.verb = "status",
     .summary = "show the key's state at each vault",
     .args = "",
     .opts = status_opts,
     .example = "pleiad key status " ONE,
     .run = status},
    {.verb = "list",
     .summary = "list the keys that the owner may see at each vault",
     .args = "",
     .opts = list_opts,
     .example = "pleiad key list",
     .run = tool_key_list},
    {.verb = "describe",
     .summary = "show each key's policy, generation, creation time and origin",
     .args = "",
     .opts = list_opts,
     .example = "pleiad key describe " ONE,
     .run = tool_key_describe},
    {.verb = "delete",
     .summary = "delete a key at each vault; it can be restored for seven days",
     .args = "",
     .opts = each_opts,
     .example = "pleiad key delete " ONE,
     .run = delete},
    {.verb = "freeze",
     .summary = "block all use of a key at once, until it is unfrozen",
     .args = "",
     .opts = each_opts,
     .example = "pleiad key freeze " ONE,
     .run = freeze},
    {.verb = "unfreeze",
     .summary = "allow a frozen key to be used again",
     .args = "",
     .opts = unfreeze_opts,
     .example = "pleiad key unfreeze " ONE,
     .run = unfreeze},
    {.verb = "restore",
     .summary = "restore a key that was deleted within seven days; it comes back frozen",
     .args = "",
     .opts = each_opts,
     .example = "pleiad key restore " ONE,
     .run = restore},
    {.verb = "destroy",
     .summary = "destroy a deleted key permanently, without waiting seven days",
     .args = "",
     .opts = each_opts,
     .example = "pleiad key destroy " ONE,
     .run = destroy},
    {0},
};
