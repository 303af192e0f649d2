/* pleiad key reshare. */
#include "tools/cli/tracking.h"
#include "tools/key/custody.h"
#include "private/inventory.h"
#include "private/team.h"

#include <dirent.h>
#include <inttypes.h>
#include <string.h>

static size_t collect(const struct tool *t, const char *option, const char **out)
{
    unsigned n = 0;
    while (n < TOOL_VALUES_MAX && (out[n] = tool_nth(t, option, n)))
        n++;
    return n;
}

/* With --identity the owner has two roles: that key exports, since approvals name it, and the
 * owner's own keys create the new shares. */
static int open_callers(struct tool *t, struct tool_reshare *r, enum tool_who as_app)
{
    const struct pl_app_config who = {.client_key = tool_text(t, "identity"),
                                      .token = tool_text(t, "token")};
    const bool is_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    if (is_owner && tool_text(t, "grant"))
        return tool_usage(t, "--grant is for an application, which also needs --anchor");
    r->job.identity = is_owner ? NULL : who.client_key;
    r->job.token = who.token;
    const int code = tool_job_begin(t, &r->job, is_owner ? TOOL_OWNER : as_app);
    if (code < 0 && !is_owner && !tool_text(t, "grant") && !tool_flag(t, "retire") &&
        !pl_app_tracks_splits(r->job.app, r->job.anchor))
        return tool_usage(t, "give the owner's --grant, or --as owner");
    if (code >= 0 || !is_owner || !who.client_key)
        return code;
    const pl_err e = tool_caller(&r->exporter, &r->job.h, true, who);
    return e == PL_OK ? -1 : tool_app_fail(t, NULL, who.client_key, e);
}

static int find_vaults(struct tool *t, struct tool_reshare *r)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct tool_ids listed = {.n = 0};
    const char *grant = tool_text(t, "grant");
    pl_err e = grant ? tool_read(&r->grant, grant, TOOL_FILE_MAX) : PL_OK;
    if (e == PL_OK && grant)
        e = tool_ids_grant(&listed, r->job.app, pl_wr_span(&r->grant));
    if (e != PL_OK)
        return tool_fail(t, grant, e);
    r->order.grant = r->grant.p;
    r->order.grant_bytes = r->grant.n;
    r->order.place = places;
    if (!tool_places_listed(t, r->job.anchor, places, &r->order.places))
        tool_places_newer(t, r->job.app, &r->job.h, &listed, places, &r->order.places);
    return -1;
}

static int read_order(struct tool *t, struct tool_reshare *r)
{
    struct pl_reshare_order *o = &r->order;
    *o = (struct pl_reshare_order){.k = (unsigned)tool_number(t, "k", 0),
                                   .n = (unsigned)tool_number(t, "n", 0),
                                   .replace = r->replace,
                                   .replaced = collect(t, "replace", r->replace),
                                   .add = r->add,
                                   .added = collect(t, "to", r->add),
                                   .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
    if (tool_flag(t, "retire") && (o->k || o->n || o->replaced || o->added))
        return tool_usage(t, "--retire makes no shares: leave out -k, -n, --replace and --to");
    return tool_diversity(t, &o->vendors) ? -1 : TOOL_USAGE;
}

int tool_reshare_begin(struct tool *t, struct tool_reshare *r, enum tool_who as_app)
{
    int code = read_order(t, r);
    if (code < 0)
        code = open_callers(t, r, as_app);
    r->order.anchor = r->job.anchor;
    r->order.exporter = r->exporter;
    return code < 0 ? find_vaults(t, r) : code;
}

void tool_reshare_end(struct tool_reshare *r)
{
    tool_app_close(&r->exporter);
    tool_job_end(&r->job);
    pl_wr_free(&r->grant);
}

static const char *boolean(bool value) { return value ? "true" : "false"; }

int tool_reshare_print(const struct tool *t, const struct tool_reshare *r)
{
    const struct pl_reshare_outcome *o = &r->outcome;
    if (r->code != TOOL_DONE)
        return r->code;
    if (t->json) {
        printf("{\"changed\":%s,\"generation\":%" PRIu64 ",\"k\":%u,\"n\":%u,\"old_frozen\":%u,"
               "\"old_left\":%u,\"old_recoverable\":%s,\"resumed\":%s}\n",
               boolean(o->changed), o->generation, o->k, o->n, o->old_frozen, o->old_left,
               boolean(o->old_recoverable), boolean(o->resumed));
        return TOOL_DONE;
    }
    printf("the key is %s split %u-of-%u, generation %" PRIu64 "; ", o->changed ? "now" : "still",
           o->k, o->n, o->generation);
    if (o->old_left)
        printf("old shares left: %u, of which %u frozen\n", o->old_left, o->old_frozen);
    else
        printf("no old share is left at the vaults that the descriptor named\n");
    return TOOL_DONE;
}

static void name_deletions(const struct tool *t, const char *descriptor)
{
    static const char suffix[] = ".retired-";
    const char *slash = strrchr(descriptor, '/'), *base = slash ? slash + 1 : descriptor;
    const size_t n = strlen(base);
    char folder[PATH_MAX];
    (void)snprintf(folder, sizeof(folder), "%.*s.", (int)(base - descriptor), descriptor);
    DIR *dir = opendir(folder);
    if (!dir)
        return;
    for (const struct dirent *file; (file = readdir(dir));)
        if (strncmp(file->d_name, base, n) == 0 &&
            strncmp(file->d_name + n, suffix, strlen(suffix)) == 0)
            tool_note(t, "the quorum deletes old shares with `pleiad key delete --key %s%s`",
                      descriptor, file->d_name + n);
    closedir(dir);
}

static void advise_on_old_shares(const struct tool *t, const struct tool_reshare *r)
{
    const bool are_frozen = r->outcome.old_frozen == r->outcome.old_left;
    if (pl_app_tracks_splits(r->job.app, r->job.anchor) && are_frozen)
        tool_note(t, "the team's repair deletes the old shares once the new ones are safe");
    else if (pl_app_tracks_splits(r->job.app, r->job.anchor))
        tool_note(t, "the team has a record of the old shares; an administrator's `pleiad repair "
                     "--all` freezes them");
    else if (pl_team_is_folder(tool_home_name(t)))
        name_deletions(t, r->order.descriptor);
    else
        tool_note(t,
                  "the owner deletes them with `pleiad %s reshare --retire` once their vaults "
                  "answer; %s.retired-* lists them",
                  t->noun->name, r->order.descriptor);
}

pl_err tool_reshare_run(struct tool *t, struct tool_reshare *r, const char *subject,
                        const struct tool_approvals *approvals)
{
    const struct pl_reshare_outcome *o = &r->outcome;
    r->outcome = (struct pl_reshare_outcome){};
    r->order.approval = approvals->file;
    r->order.approvals = approvals->n;
    const pl_err e = (tool_flag(t, "retire") ? pl_reshare_retire : pl_reshare)(
        r->job.app, &r->order, &r->outcome, &r->job.report);
    if (pl_err_code(e) == PL_E_ANCHOR_BOUND && !r->order.slot)
        tool_note(t,
                  "a disk's key is reshared with `pleiad luks reshare`, which rewrites its token");
    r->code = tool_job_done(t, &r->job, subject, e);
    PL_TRY(e);
    if (o->changed)
        tool_advise_tracking_split(t, &r->job, r->order.slot ? subject : r->order.descriptor);
    if (o->resumed)
        tool_note(t, "an interrupted reshare was completed");
    if (!o->changed && r->order.replaced)
        tool_note(t,
                  "no vault of --replace holds a share; `pleiad key status` shows those that do");
    if (o->changed && pl_team_is_folder(tool_home_name(t)))
        tool_advise_once(
            t,
            "earlier backups have only the old shares, so take a new one before those are deleted");
    if (o->old_recoverable)
        tool_note(t,
                  "WARNING: the old shares may still recover the secret, under their old policy");
    if (o->old_left)
        advise_on_old_shares(t, r);
    return PL_OK;
}

static pl_err reshare(const struct tool_changing *k)
{
    struct tool_reshare *r = k->arg;
    if (tool_key_is_threshold(k))
        return tool_threshold_reshare(k);
    if (k->text) /* the approvers sign a split secret's export */
        return PL_OK;
    PL_TRY(tool_change_file(r->descriptor, k));
    r->order.descriptor = r->descriptor;
    r->order.name = k->each->name;
    PL_TRY(tool_reshare_run(k->each->t, r, k->subject, k->approvals));
    return r->outcome.changed ? PL_OK : tool_change_set(k, TOOL_KEY_ALREADY, "");
}

static int check_split(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    if (tool_flag(t, "force") || tool_text(t, "request") || tool_text(t, "threshold"))
        return tool_usage(t, "--threshold, --force and --request are for threshold keys");
    return -1;
}

static int print_split(const struct tool_changing *k)
{
    return tool_reshare_print(k->each->t, k->arg);
}

static pl_err sort(const struct tool_changing *k)
{
    if (k->key->descriptor)
        return tool_key_leave_out(k, "this is a disk; use `pleiad luks reshare`");
    if (pl_admin_key(k->admin)->k < 2)
        return tool_key_leave_out(k, "the key has no shares; use `pleiad key replicate`");
    return tool_change_set(k, TOOL_KEY_PLANNED,
                           tool_key_is_threshold(k)
                               ? "Give their members new shares."
                               : "Export these secrets to this process, and split them again.");
}

int tool_key_reshare(struct tool *t)
{
    if (tool_text(t, "recovery") || tool_text(t, "policy"))
        return tool_key_revive(t);
    t->key_traits = TOOL_REWRITES;
    struct tool_reshare r PL_CLEANUP(tool_reshare_end) = {0};
    const char *descriptor = tool_text(t, "descriptor");
    const bool for_one_split = tool_flag(t, "retire") || tool_text(t, "grant");
    if (tool_text(t, "k") && tool_text(t, "threshold"))
        return tool_usage(t, "give -k or --threshold, not both");
    /* A split secret needs callers of its own. Opening them fetches a key that the folder lacks,
     * whose kind is known only then. */
    const int code =
        tool_is_threshold_key(descriptor) ? read_order(t, &r) : tool_reshare_begin(t, &r, TOOL_APP);
    if (code >= 0)
        return code;
    const bool is_threshold = tool_is_threshold_key(descriptor);
    if (is_threshold && for_one_split)
        return tool_usage(t, "--retire and --grant are for split keys; `pleiad repair` removes "
                             "what former members have left");
    r.order.k = (unsigned)tool_number(t, "threshold", r.order.k);
    return tool_change_keys(
        t, &(struct tool_change){
               .request = reshare,
               .op = "export",
               .apply = reshare,
               .arg = &r,
               .caller = TOOL_OWNER,
               .one = {is_threshold ? NULL : check_split,
                       is_threshold ? tool_threshold_print : print_split, NULL},
               .list = {sort, "Reshare these keys?", "reshared"},
               .has_caller = !is_threshold,
               .usage = for_one_split ? "--retire and --grant take one key at a time" : NULL,
               .leaves_no_state = true});
}

const struct tool_opt tool_key_reshare_opts[] = {
    TOOL_KEYS_OPT(true),
    TOOL_DESCRIPTOR_OPT,
    TOOL_PINNED_NAME_OPT,
    TOOL_RESHARE_OPTS,
    {.name = "threshold",
     .arg = TOOL_NUMBER,
     .meta = "K",
     .min = 2,
     .max = PL_HSM_MEMBERS_MAX,
     .help = "threshold keys: the same as -k"},
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "go on although a threshold key's absent members could still use it, or although "
             "--policy is not the last one"},
    {.name = "recovery",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "a customer's dormant secret: split it again with this recovery key"},
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "with --recovery: the policy of the new shares (default: the secret's last one)"},
    TOOL_REQUEST_OPTS,
    TOOL_REQUESTS_OUT_OPT,
    TOOL_YES_OPT,
    {0},
};
