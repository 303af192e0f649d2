/* pleiad luks: containers whose key is split over vaults. */
#include "tools/cli/tracking.h"
#include "tools/luks.h"
#include "private/restore.h"
#include "tools/cli/failures.h"
#include "tools/boot/root.h"
#include "tools/key/custody.h"
#include "tools/registry.h"

#include <stdio.h>
#include <string.h>

enum { SIZE_MIB = 64, DISK_NAME_MAX = 128 };

void tool_luks_end(struct tool_disk *d)
{
    pl_luks_free(d->luks);
    pl_wr_free(&d->grant);
    tool_job_end(&d->j);
}

static bool fail_if_lost(const struct tool *t, const struct tool_disk *d, pl_err e)
{
    unsigned token;
    return d->j.report.vaults &&
           pl_luks_find(d->luks, tool_nth_if_taken(t, "key", 0), &token) == PL_OK &&
           tool_fail_if_lost(t, &d->j, t->args[0], pl_luks_token_descriptor(d->luks, token), e);
}

int tool_luks_done(struct tool *t, const struct tool_disk *d, pl_err e)
{
    if (e == PL_OK)
        return tool_takes(t, "report") ? tool_job_done(t, &d->j, t->args[0], e) : TOOL_DONE;
    char detail[PL_REPORT_LINE];
    (void)snprintf(detail, sizeof(detail), "%s", pl_luks_detail(d->luks));
    if (fail_if_lost(t, d, e))
        return TOOL_REFUSED;
    tool_print_report(t, &d->j.report);
    return tool_job_fail(t, &d->j, t->args[0], e, detail);
}

static int new_handle(struct tool *t, struct tool_disk *d)
{
    const char *header = tool_takes(t, "header") ? tool_text(t, "header") : NULL;
    const pl_err e = pl_luks_new(&d->luks, d->j.app, t->args[0], header);
    return e == PL_OK ? -1 : tool_fail(t, t->args[0], e);
}

int tool_luks_begin(struct tool *t, struct tool_disk *d, enum tool_who who)
{
    if (!tool_diversity(t, &d->vendors))
        return TOOL_USAGE;
    if (tool_takes(t, "k") && tool_number(t, "k", 2) > tool_number(t, "n", 4))
        return tool_usage(t, "-k must not exceed -n");
    if (who == TOOL_APP_STRICT && tool_flag(t, "insecure-anchor"))
        who = TOOL_APP;
    const int code = tool_job_begin(t, &d->j, who);
    return code >= 0 ? code : new_handle(t, d);
}

int tool_luks_begin_offline(struct tool *t, struct tool_disk *d)
{
    pl_err e = pl_app_open(&d->j.app, &(struct pl_app_config){.no_tee = true});
    if (e != PL_OK)
        return tool_app_fail(t, NULL, "this process", e);
    const int code = new_handle(t, d);
    if (code >= 0)
        return code;
    e = pl_luks_load(d->luks);
    return e == PL_OK ? -1 : tool_luks_done(t, d, e);
}

pl_err tool_luks_split_order(struct tool *t, struct tool_disk *d, struct pl_split_order *out)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct tool_ids listed = {.n = 0};
    const char *name = tool_text(t, "name");
    PL_TRY(tool_read(&d->grant, tool_text(t, "grant"), TOOL_FILE_MAX));
    PL_TRY(tool_ids_grant(&listed, d->j.app, pl_wr_span(&d->grant)));
    *out = (struct pl_split_order){.name = name ? name : "disk",
                                   .k = (unsigned)tool_number(t, "k", 2),
                                   .n = (unsigned)tool_number(t, "n", 4),
                                   .min_vaults = (unsigned)tool_number(t, "min-vaults", 0),
                                   .descriptor = tool_text(t, "descriptor"),
                                   .anchor = d->j.anchor,
                                   .grant = d->grant.p,
                                   .grant_bytes = d->grant.n,
                                   .place = places,
                                   .vendors = d->vendors,
                                   .deadline_ms = (unsigned)tool_number(t, "deadline", 0),
                                   .anew = tool_flag(t, "anew")};
    if (tool_places_listed(t, d->j.anchor, places, &out->places))
        return PL_OK;
    return tool_places_now(t, d->j.app, &d->j.h, &listed, places, &out->places);
}

struct pl_recover_order tool_luks_recover_order(struct tool *t, struct tool_disk *d)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct tool_ids listed = {.n = 0}; /* the container's descriptor leads to its vaults */
    struct pl_recover_order o = {.anchor = d->j.anchor,
                                 .name = tool_text(t, "key"),
                                 .place = places,
                                 .deadline_ms = (unsigned)tool_number(t, "deadline", 0),
                                 .vendors = d->vendors};
    if (!tool_places_listed(t, d->j.anchor, places, &o.places))
        tool_places_newer(t, d->j.app, &d->j.h, &listed, places, &o.places);
    return o;
}

/* ---- format ---- */

static pl_err tell_format(const struct tool *t, const struct pl_split_order *o, enum pl_resumed how)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(8192);
    struct pl_jw j = pl_jw(&w);
    if (how == PL_RESUMED_DONE)
        tool_note(t, "an interrupted format was completed, with its original -k and -n");
    if (how == PL_RESUMED_UNDONE)
        tool_note(t, "an interrupted format was discarded, and the container was formatted again");
    if (!t->json) {
        if (how == PL_RESUMED_DONE)
            printf("%s is formatted\n", t->args[0]);
        else
            printf("%s is formatted, its key split %u-of-%u\n", t->args[0], o->k, o->n);
        return PL_OK;
    }
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "container");
    pl_jw_text(&j, t->args[0]);
    pl_jw_key(&j, "format");
    pl_jw_text(&j, tool_resumed_word(how));
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static pl_err do_format(struct tool *t, struct tool_disk *d)
{
    struct pl_split_order o;
    enum pl_resumed how;
    PL_TRY(tool_luks_split_order(t, d, &o));
    if (tool_exists(t->args[0]))
        tool_note_unused(t, "size", "on a file or device that exists");
    PL_TRY(pl_luks_format(d->luks, &o, tool_number(t, "size", SIZE_MIB) << 20,
                          tool_flag(t, "force") ? PL_LUKS_FORCE : 0, &how, &d->j.report));
    tool_advise_tracking_split(t, &d->j, t->args[0]);
    return tell_format(t, &o, how);
}

static int format(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    int code = tool_luks_begin(t, &d, TOOL_APP_STRICT);
    return code >= 0 ? code : tool_luks_done(t, &d, do_format(t, &d));
}

/* ---- open ---- */

static pl_err tell_open(const struct tool *t, const char *mapper)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(8192);
    struct pl_jw j = pl_jw(&w);
    if (!t->json) {
        if (mapper)
            printf("%s is /dev/mapper/%s\n", t->args[0], mapper);
        else
            printf("%s opens with the recovered key; nothing was mapped\n", t->args[0]);
        return PL_OK;
    }
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "container");
    pl_jw_text(&j, t->args[0]);
    pl_jw_key(&j, "mapper");
    if (mapper)
        pl_jw_text(&j, mapper);
    else
        pl_jw_raw(&j, pl_span_str("null"));
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* A restored vault denies a share that is newer than its backup, as it denies a refused build. */
static bool may_be_newer_than_backup(const struct tool_disk *d, struct pl_bytes descriptor)
{
    static struct pl_descriptor_info info;
    return tool_was_refused(&d->j.report) && pl_anchor_has_losses(d->j.anchor) &&
           pl_descriptor_info(&info, NULL, descriptor.p, descriptor.n) == PL_OK && info.generation;
}

static pl_err do_open(struct tool *t, struct tool_disk *d)
{
    struct pl_recover_order o = tool_luks_recover_order(t, d);
    o.linger_ms = (unsigned)tool_number(t, "linger", 0);
    struct pl_bytes descriptor = {0};
    unsigned token;
    PL_TRY(pl_luks_load(d->luks));
    if (pl_luks_find(d->luks, o.name, &token) == PL_OK) {
        descriptor = pl_luks_token_descriptor(d->luks, token);
        tool_job_threshold(&d->j, pl_span(descriptor.p, descriptor.n));
    }
    const pl_err e = pl_luks_open(d->luks, &o, tool_text(t, "name"), 0, &d->j.report);
    if (e != PL_OK && descriptor.n && may_be_newer_than_backup(d, descriptor))
        tool_note(t,
                  "the vaults were restored from a backup; if this disk was reshared after that "
                  "backup, run `pleiad luks set-descriptor %s FILE` with its earlier descriptor, "
                  "which the reshare kept in a file *.retired-ID",
                  t->args[0]);
    PL_TRY(e);
    return tell_open(t, tool_text(t, "name"));
}

/* As device-mapper takes them, and no path. */
static bool mapper_name(const char *s)
{
    size_t n = strlen(s);
    return n > 0 && n < DISK_NAME_MAX && !strchr(s, '/') && *s != '.' && *s != '-';
}

static int open_(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    const char *name = tool_text(t, "name");
    if (name && tool_flag(t, "test"))
        return tool_usage(
            t, "give either --name, to map the container, or --test, to only check the key");
    if (name && !mapper_name(name))
        return tool_usage(t, "--name is a name below /dev/mapper, without slashes");
    int code = tool_luks_begin(t, &d, TOOL_APP_STRICT);
    return code >= 0 ? code : tool_luks_done(t, &d, do_open(t, &d));
}

/* ---- the table ---- */

static const struct tool_opt format_opts[] = {
    TOOL_ANCHOR_OPT,
    TOOL_LUKS_INSECURE_OPT,
    TOOL_GRANT_OPT(true),
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the key's name, from which its id is derived (default: disk)"},
    TOOL_K_OPT,
    TOOL_N_OPT,
    TOOL_MIN_VAULTS_OPT,
    TOOL_ANEW_OPT,
    TOOL_DIVERSITY_OPT,
    {.name = "size",
     .arg = TOOL_NUMBER,
     .meta = "MIB",
     .min = 17,
     .max = 1 << 30,
     .help = "the size of a new file (default 64, of which the header takes 16)"},
    {.name = "descriptor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "also write a copy of the descriptor to this file"},
    {.name = "force", .arg = TOOL_FLAG, .help = "overwrite existing data"},
    TOOL_DEADLINE_OPT,
    TOOL_REPORT_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt open_opts[] = {
    TOOL_ANCHOR_OPT,
    TOOL_LUKS_INSECURE_OPT,
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "map it to /dev/mapper/NAME (needs root and dm-crypt)"},
    {.name = "key",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "require the key to have this name, as given to format"},
    TOOL_LUKS_HEADER_OPT,
    {.name = "test",
     .arg = TOOL_FLAG,
     .help = "only check that the key opens the container; needs no --name"},
    TOOL_DEADLINE_OPT,
    TOOL_LINGER_OPT,
    TOOL_DIVERSITY_OPT,
    TOOL_REPORT_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_HOME_OPT,
    {0},
};

const struct tool_cmd tool_luks[] = {
    {.verb = "format",
     .summary = "create a container with a new key, and split the key over vaults",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = format_opts,
     .example = "pleiad sim run --as billing --measured anchor.json -- pleiad luks format "
                "--grant grant.json --anchor anchor.json disk.img",
     .run = format},
    {.verb = "open",
     .summary = "recover the key of a container and open it, in this process",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = open_opts,
     .example = "pleiad sim run --as billing --measured anchor.json -- pleiad luks open "
                "--anchor anchor.json --name data disk.img",
     .run = open_},
    {.verb = "bind",
     .summary = "add a split key to an existing LUKS2 container",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_bind_opts,
     .example = "pleiad sim run --as billing --measured anchor.json -- pleiad luks bind "
                "--grant grant.json --anchor anchor.json disk.img",
     .run = tool_luks_bind},
    {.verb = "unbind",
     .summary = "remove a split key's token and keyslot from a container",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_unbind_opts,
     .example = "pleiad luks unbind --key disk disk.img",
     .run = tool_luks_unbind},
    {.verb = "reshare",
     .summary = "give a container's key new shares, and rewrite its token",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_reshare_opts,
     .example = "pleiad luks reshare --grant grant.json --anchor anchor.json --replace 3fa81c02 "
                "disk.img",
     .run = tool_luks_reshare},
    {.verb = "hand-over",
     .summary = "move one share of a container's key to another vault, and rewrite its token",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_hand_over_opts,
     .example = "pleiad luks hand-over --from 3fa81c02 --to 9be4710d disk.img",
     .run = tool_luks_hand_over},
    {.verb = "set-descriptor",
     .summary = "install a descriptor that was handed over elsewhere, or that a backup needs",
     .args = "FILE DESCRIPTOR",
     .min_args = 2,
     .max_args = 2,
     .opts = tool_luks_set_descriptor_opts,
     .example = "pleiad luks set-descriptor --anchor anchor.json disk.img disk.key",
     .run = tool_luks_set_descriptor},
    {.verb = "list",
     .summary = "show the split keys and other keyslots of a container",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_list_opts,
     .example = "pleiad luks list disk.img",
     .run = tool_luks_list},
    {.verb = "descriptor",
     .summary = "write the descriptor from a container's token",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_descriptor_opts,
     .example = "pleiad luks descriptor --out disk.key disk.img",
     .run = tool_luks_descriptor},
    {.verb = "add-passphrase",
     .summary = "add a recovery passphrase, as a caller who may export the key",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_luks_passphrase_opts,
     .example = "pleiad sim run --as billing --measured anchor.json -- pleiad luks add-passphrase "
                "--anchor anchor.json disk.img",
     .run = tool_luks_add_passphrase},
    {.verb = "unlock",
     .summary = "open the disks of lukstab at boot, with retries and a passphrase as the fallback",
     .args = "[NAME...]",
     .max_args = BOOT_DISKS_MAX,
     .opts = boot_unlock_opts,
     .example = "pleiad luks unlock data",
     .run = boot_unlock_command},
    {.verb = "check-root",
     .summary = "check that a root or resume device lies on the disks that the initramfs unlocked",
     .args = "PATH",
     .min_args = 1,
     .max_args = 1,
     .opts = boot_check_root_opts,
     .example = "pleiad luks check-root /",
     .run = boot_check_root_command},
    {.verb = "predict",
     .summary = "print the TPM profile of this machine's next boot, or propose it for its disks",
     .args = "[NAME...]",
     .max_args = BOOT_DISKS_MAX,
     .opts = boot_predict_opts,
     .example = "pleiad luks predict --entry /boot/efi/loader/entries/debian.conf",
     .run = boot_predict_command},
    {0},
};
