/* pleiad key reshare. */
#include "tools/cli/tracking.h"
#include "tools/key/custody.h"
#include "tools/cli/each_change.h"
#include "pleiad/inventory.h"
#include "pleiad/team.h"

#include <dirent.h>
#include <inttypes.h>
#include <string.h>

size_t tool_collect(const struct tool *t, const char *option, const char **out)
{
    unsigned n = 0;
    while (n < TOOL_VALUES_MAX && tool_nth(t, option, n)) {
        out[n] = tool_nth(t, option, n);
        n++;
    }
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

int tool_reshare_begin(struct tool *t, struct tool_reshare *r, enum tool_who as_app)
{
    struct pl_reshare_order *o = &r->order;
    r->outcome = PL_RESHARE_OUTCOME();
    *o = PL_RESHARE_ORDER(.k = (unsigned)tool_number(t, "k", 0),
                          .n = (unsigned)tool_number(t, "n", 0), .replace = r->replace,
                          .replaced = tool_collect(t, "replace", r->replace), .add = r->add,
                          .added = tool_collect(t, "to", r->add),
                          .deadline_ms = (unsigned)tool_number(t, "deadline", 0));
    if (tool_flag(t, "retire") && (o->k || o->n || o->replaced || o->added))
        return tool_usage(t, "--retire makes no shares: leave out -k, -n, --replace and --to");
    if (!tool_diversity(t, &o->vendors))
        return TOOL_USAGE;
    int code = open_callers(t, r, as_app);
    if (code < 0 && !tool_many_keys(t))
        code = tool_approvals_read(t, &r->approvals);
    o->anchor = r->job.anchor;
    o->exporter = r->exporter;
    o->approval = r->approvals.file;
    o->approvals = r->approvals.n;
    return code < 0 ? find_vaults(t, r) : code;
}

pl_err tool_reshare_run(const struct tool *t, struct tool_reshare *r)
{
    if (tool_flag(t, "retire"))
        return pl_reshare_retire(r->job.app, &r->order, &r->outcome, &r->job.report);
    return pl_reshare(r->job.app, &r->order, &r->outcome, &r->job.report);
}

void tool_reshare_end(struct tool_reshare *r)
{
    tool_app_close(&r->exporter);
    tool_job_end(&r->job);
    tool_approvals_end(&r->approvals);
    pl_wr_free(&r->grant);
}

static const char *boolean(bool value) { return value ? "true" : "false"; }

static void print_outcome(const struct tool *t, const struct pl_reshare_outcome *o)
{
    if (t->json) {
        printf("{\"changed\":%s,\"generation\":%" PRIu64 ",\"k\":%u,\"n\":%u,\"old_frozen\":%u,"
               "\"old_left\":%u,\"old_recoverable\":%s,\"resumed\":%s}\n",
               boolean(o->changed), o->generation, o->k, o->n, o->old_frozen, o->old_left,
               boolean(o->old_recoverable), boolean(o->resumed));
        return;
    }
    printf("the key is %s split %u-of-%u, generation %" PRIu64 "; ", o->changed ? "now" : "still",
           o->k, o->n, o->generation);
    if (o->old_left)
        printf("old shares left: %u, of which %u frozen\n", o->old_left, o->old_frozen);
    else
        printf("no old share is left at the vaults that the descriptor named\n");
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
            tool_note(
                t, "the quorum deletes old shares with `pleiad key delete --key %s%s --out FOLDER`",
                descriptor, file->d_name + n);
    closedir(dir);
}

static void advise_on_old_shares(const struct tool *t, const struct tool_reshare *r)
{
    if (pl_app_tracks_splits(r->job.app, r->job.anchor))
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

int tool_reshare_done(struct tool *t, const struct tool_reshare *r, const char *subject, pl_err e)
{
    const struct pl_reshare_outcome *o = &r->outcome;
    const int code = tool_job_done(t, &r->job, subject, e);
    if (e != PL_OK)
        return code;
    print_outcome(t, o);
    if (o->changed)
        tool_advise_tracking_split(t, &r->job, r->order.slot ? subject : r->order.descriptor);
    if (o->resumed)
        tool_note(t, "an interrupted reshare was completed");
    if (!o->changed && r->order.replaced)
        tool_note(t,
                  "no vault of --replace holds a share; `pleiad key status` shows those that do");
    if (o->changed && pl_team_is_folder(tool_home_name(t)))
        tool_note(
            t,
            "earlier backups have only the old shares, so take a new one before those are deleted");
    if (o->old_recoverable)
        tool_note(t,
                  "WARNING: the old shares may still recover the secret, under their old policy");
    if (o->old_left)
        advise_on_old_shares(t, r);
    return code;
}

int tool_key_reshare(struct tool *t)
{
    struct tool_reshare r PL_CLEANUP(tool_reshare_end) = {0};
    if (tool_many_keys(t))
        return tool_keys_reshare(t);
    /* Only the team's record shows the kind of a key that the folder lacks. */
    const bool fetches = tool_text(t, "key") && !tool_exists(tool_text(t, "descriptor"));
    int code = fetches ? tool_reshare_begin(t, &r, TOOL_APP) : -1;
    if (code >= 0)
        return code;
    if (tool_is_threshold_key(tool_text(t, "descriptor")))
        return tool_threshold_reshare(t, tool_text(t, "descriptor"));
    if (tool_flag(t, "force") || tool_text(t, "request") || tool_number(t, "threshold", 0))
        return tool_usage(t, "--threshold, --force and --request are for threshold keys");
    code = fetches ? -1 : tool_reshare_begin(t, &r, TOOL_APP);
    if (code >= 0)
        return code;
    r.order.descriptor = tool_text(t, "descriptor");
    r.order.name = tool_text(t, "name");
    const pl_err e = tool_reshare_run(t, &r);
    if (pl_err_code(e) == PL_E_ANCHOR_BOUND)
        tool_note(t,
                  "a disk's key is reshared with `pleiad luks reshare`, which rewrites its token");
    return tool_reshare_done(t, &r, tool_key_given(t), e);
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
     .help = "threshold keys: go on although the absent members could still use the key"},
    TOOL_REQUEST_OPTS,
    TOOL_REQUESTS_OUT_OPT,
    TOOL_YES_OPT,
    {0},
};
