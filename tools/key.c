/* pleiad key: the table of its verbs, and splitting and recovering a secret. */
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/customers.h"
#include "private/splits.h"
#include "private/team.h"
#include "tools/cli/asking.h"
#include "tools/cli/screen.h"
#include "tools/cli/tracking.h"
#include "tools/key/access.h"
#include "tools/key/custody.h"
#include "tools/key/given.h"
#include "tools/import/import.h"
#include "tools/registry.h"
#include "tools/status/status.h"
#include "tools/use/use.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int ended(struct tool *t, const struct tool_seats *j, pl_err e)
{
    return tool_job_done(t, &j->j, tool_text(t, "descriptor"), e);
}

/* ---- split ---- */

static pl_err default_policy(struct pl_wr *out)
{
    struct pl_hsm_result *policy;
    PL_TRY(pl_hsm_default_policy(&policy, "raw_share", true));
    pl_wr_str(out, pl_hsm_result_bytes(policy, NULL));
    pl_hsm_result_free(policy);
    return pl_wr_end(out);
}

static pl_err split_order(struct tool *t, struct tool_seats *j, struct pl_split_order *o,
                          struct pl_wr *grant, struct pl_place *places)
{
    const bool own = !tool_text(t, "grant");
    const char *file = tool_text(t, own ? "policy" : "grant");
    const char *me = file ? tool_text(t, "owner") : NULL;
    *grant = pl_wr_heap(TOOL_FILE_MAX);
    if (file ||
        !pl_customer_is_folder(tool_home_name(t))) /* the library has a customer's default */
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
        .deadline_ms = (unsigned)tool_number(t, "deadline", 0),
        /* What was drawn was given to nobody; the owner may drop what he made. */
        .anew = own || tool_flag(t, "anew") || tool_number(t, "generate", 0),
    };
    struct tool_ids listed = {.n = 0};
    (void)tool_diversity(t, &o->vendors); /* split() has checked it */
    if (!own)
        PL_TRY(tool_ids_grant(&listed, j->j.app, pl_wr_span(grant)));
    if (tool_places_listed(t, j->j.anchor, places, &o->places))
        return PL_OK;
    return tool_places_now(t, j->j.app, &j->j.h, &listed, places, &o->places);
}

/* An interrupted split that was brought to its end has the secret that was given then: is it the
 * one that is given now? */
static pl_err check_same(struct tool_seats *j, const struct pl_split_order *o,
                         struct pl_secret *given)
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

static pl_err do_split(struct tool *t, struct tool_seats *j, enum pl_resumed *how)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct pl_wr grant PL_CLEANUP(pl_wr_free) = {0};
    struct pl_split_order o;
    PL_TRY(split_order(t, j, &o, &grant, places));
    PL_TRY(tool_split_secret(t, &secret));
    o.secret = &secret;
    struct pl_split_turn turn PL_CLEANUP(pl_split_turn_end) = {0};
    PL_TRY(pl_split_turn_take(&turn, o.descriptor, o.deadline_ms));
    const bool unlinkable = tool_flag(t, "unlinkable");
    const pl_err e = pl_split_in_turn(j->j.app, &o, unlinkable, &turn, how, &j->j.report);
    if (*how == PL_RESUMED_DONE)
        tool_note(t, "an interrupted split was completed");
    if (*how == PL_RESUMED_UNDONE)
        tool_note(t, "an interrupted split was discarded, and the secret was split again");
    PL_TRY(e);
    if (*how == PL_RESUMED_DONE)
        return tool_number(t, "generate", 0) ? PL_FAIL(SPLIT_EARLIER) : check_same(j, &o, &secret);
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

/* Scripts expect a split to print nothing. The secret exists by now, so this cannot fail. */
static void show_split(const struct tool *t)
{
    static struct pl_descriptor_info info;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (tool_columns() && tool_read(&text, tool_text(t, "descriptor"), TOOL_FILE_MAX) == PL_OK &&
        pl_descriptor_info(&info, NULL, text.p, text.n) == PL_OK)
        tool_line_end(tool_line(0),
                      "split the secret %s into %zu shares, of which any %u recover it",
                      tool_text(t, "name"), info.vaults, (unsigned)info.k);
}

static pl_err report_split(struct tool *t, const struct tool_job *j, enum pl_resumed how)
{
    tool_advise_tracking_split(t, j, tool_text(t, "descriptor"));
    if (tool_flag(t, "unlinkable"))
        tool_note(t, "the secret is unlinkable: after a vault is lost, its maker or an "
                     "administrator must read and reshare it, and a freeze or deletion misses a "
                     "vault that is down");
    if (t->json)
        return tell_split(t, &j->report, how);
    show_split(t);
    return PL_OK;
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
    struct tool_seats j PL_CLEANUP(tool_seats_end) = {0};
    enum pl_resumed how = PL_RESUMED_NOTHING;
    if (tool_number(t, "k", 2) > tool_number(t, "n", 4))
        return tool_usage(t, "-k must not exceed -n");
    if (tool_text(t, "grant") && tool_text(t, "policy"))
        return tool_usage(t, "give either --grant, as an app, or --policy, as the owner");
    if (tool_flag(t, "unlinkable") && (tool_text(t, "grant") || tool_text(t, "application")))
        return tool_usage(t, "an application's secret cannot be --unlinkable");
    if (!tool_diversity(t, &(unsigned){0}))
        return TOOL_USAGE;
    if (tool_text(t, "application"))
        return tool_key_give(t);
    tool_note_unused_with_policy(t);
    int code = tool_job_begin(t, &j.j, tool_text(t, "grant") ? TOOL_APP : TOOL_OWNER);
    if (code < 0)
        code = default_descriptor(t);
    if (code >= 0)
        return code;
    const pl_err e = do_split(t, &j, &how);
    return ended(t, &j, e == PL_OK ? report_split(t, &j.j, how) : e);
}

/* ---- recover ---- */

/* Another desk may have reshared a team's secret. */
static bool has_newer_shares(struct tool *t, struct tool_seats *j, struct pl_recover_order *o)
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

struct recovery {
    struct tool *t;
    struct tool_seats *j;
    struct pl_recover_order *order;
    struct pl_secret *secret;
};

static pl_err try_recovery(void *arg, const struct pl_bytes *approval)
{
    const struct recovery *r = arg;
    struct tool_job *job = &r->j->j;
    if (approval) {
        r->order->approval = approval;
        r->order->approvals = 1;
    }
    const pl_err e = pl_recover(job->app, r->order, r->secret, &job->report);
    const struct pl_failure failure = *pl_failure_last();
    if (e != PL_OK && has_newer_shares(r->t, r->j, r->order))
        return pl_recover(job->app, r->order, r->secret, &job->report);
    (void)pl_failure_restore(&failure);
    return e;
}

static pl_err request_recovery(struct pl_approval **out, void *arg)
{
    const struct recovery *r = arg;
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    PL_TRY(pl_admin_attach(&admin, r->j->j.app, r->order, NULL));
    return pl_admin_request(admin, &(struct pl_request_spec){.op = "export"}, out);
}

static int recover(struct tool *t)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct tool_seats j PL_CLEANUP(tool_seats_end) = {
        .name = tool_text(t, "name"), .otherwise = TOOL_APP, .j.cached = true};
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    if (isatty(STDOUT_FILENO))
        return tool_usage(t, "standard output is a terminal: send the secret to a file or program");
    if (tool_text(t, "application"))
        return tool_key_recover_given(t);
    if (tool_text(t, "recovery"))
        return tool_key_recover_copy(t);
    unsigned vendors;
    if (!tool_diversity(t, &vendors))
        return TOOL_USAGE;
    int code = tool_seats_begin(t, &j);
    if (code >= 0)
        return code;
    struct pl_recover_order o = tool_seats_order(t, &j);
    o.vendors = vendors;
    o.linger_ms = (unsigned)tool_number(t, "linger", 0);
    o.place = places;
    struct tool_ids listed = {.n = 0};
    const bool registry = tool_text(t, "registry");
    pl_err e = registry ? tool_ids_descriptor(&listed, j.j.app, pl_wr_span(&j.descriptor)) : PL_OK;
    if (e == PL_OK && registry)
        tool_places_newer(t, j.j.app, &j.j.h, &listed, places, &o.places);
    const struct tool_attempt use = {.run = try_recovery,
                                     .request = request_recovery,
                                     .arg = &(struct recovery){t, &j, &o, &secret}};
    code = e == PL_OK ? tool_attempt_use(&e, t, &use) : -1;
    if (code >= 0)
        return code;
    if (e == PL_OK)
        e = tool_out_bytes(pl_span(secret.p, secret.n), true);
    else if (pl_err_code(e) == PL_E_RECOVER_FEW) /* only this message needs the threshold */
        tool_job_threshold(&j.j, pl_wr_span(&j.descriptor));
    return ended(t, &j, e);
}

static int delete (struct tool *t) { return tool_key_change_state(t, PL_HSM_DELETE); }
static int freeze(struct tool *t) { return tool_key_change_state(t, PL_HSM_FREEZE); }
static int unfreeze(struct tool *t)
{
    if (!tool_flag(t, "all") && tool_flag(t, "include-deliberate"))
        return tool_usage(t, "--include-deliberate goes with --all");
    return tool_key_change_state(t, PL_HSM_UNFREEZE);
}
static int destroy(struct tool *t) { return tool_key_change_state(t, PL_HSM_DESTROY); }

/* ---- the table ---- */

static const struct tool_opt split_opts[] = {
    {.name = "descriptor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "write the descriptor to this new file instead of DIR/keys/NAME.key"},
    TOOL_OWN_ANCHOR_OPT,
    TOOL_GRANT_OPT(false),
    {.name = "application",
     .arg = TOOL_TEXT,
     .meta = "APP",
     .help = "give the secret to this application's builds, once a colleague approves"},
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
    {.name = "unlinkable",
     .arg = TOOL_FLAG,
     .help = "tell no vault the other shares, k or n; the vaults then cannot rebuild a lost share"},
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
     .max = TOOL_SECRET_MAX,
     .help = "generate a random secret instead of reading standard input"},
    TOOL_REGISTRY_OPT,
    TOOL_REPORT_OPT,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt recover_opts[] = {
    {.name = "application",
     .arg = TOOL_TEXT,
     .meta = "APP",
     .help = "instead of --key: read the secret --name that the team gave to this application"},
    {.name = "recovery",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "instead of asking the vaults: decrypt a customer's secret with this recovery key"},
    TOOL_KEY_OPT(true),
    TOOL_DESCRIPTOR_OPT,
    TOOL_OWN_ANCHOR_OPT,
    TOOL_PINNED_NAME_OPT,
    TOOL_DEADLINE_OPT,
    TOOL_LINGER_OPT,
    TOOL_DIVERSITY_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_AS_OPT(TOOL_AS_DEFAULT),
    TOOL_IDENTITY_OPT,
    TOOL_TOKEN_OPT,
    TOOL_APPROVAL_OPT,
    TOOL_WAIT_OPT,
    TOOL_REPORT_OPT,
    TOOL_HOME_OPT,
    {0},
};
#define EACH_OPTS                                                                                  \
    TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_PINNED_NAME_OPT, TOOL_DEADLINE_OPT,             \
        TOOL_AS_OPT(TOOL_AS_DEFAULT), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, TOOL_REPORT_OPT,          \
        TOOL_HOME_OPT
#define CHANGE_OPTS TOOL_KEYS_OPT(true), TOOL_CHANGE_OPTS, TOOL_YES_OPT, EACH_OPTS
static const struct tool_opt each_opts[] = {CHANGE_OPTS, {0}};
static const struct tool_opt restore_opts[] = {
    CHANGE_OPTS,
    {.name = "from",
     .arg = TOOL_DIR,
     .meta = "BACKUPS",
     .help = "take the key out of a backup in this folder, which the custodians must open"},
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "with --from: leave out a vault that is down, and a damaged file of the backup"},
    {.name = "sign-with",
     .arg = TOOL_FILE,
     .meta = "KEY",
     .repeats = true,
     .help = "with --from: also sign the confirmation with this administrator's key"},
    {0}};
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
     .run = tool_key_status},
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
     .summary = "restore a key that was deleted within seven days, or any key from a backup",
     .args = TOOL_KEY_ARGS,
     .max_args = 16,
     .opts = restore_opts,
     .example = "pleiad key restore " ONE,
     .run = tool_key_restore},
    {.verb = "destroy",
     .summary = "destroy a deleted key permanently, without waiting seven days",
     .args = "",
     .opts = each_opts,
     .example = "pleiad key destroy " ONE,
     .run = destroy},
    {0},
};
