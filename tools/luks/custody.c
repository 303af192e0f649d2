/* pleiad luks reshare, hand-over and set-descriptor: the descriptor is in the container's token. */
#include "platform/platform.h"
#include "tools/key/custody.h"
#include "tools/luks.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct token {
    struct tool_disk disk;
    unsigned id;
    uint8_t bound[32];
    struct pl_descriptor_slot slot;
    char journal[PATH_MAX]; /* the prefix of the files that belong to an operation */
};

static void token_end(struct token *k) { tool_luks_end(&k->disk); }

static pl_err save(void *arg, const void *descriptor, size_t bytes)
{
    struct token *k = arg;
    return pl_luks_replace_descriptor(k->disk.luks, k->id, descriptor, bytes);
}

/* Files beside a block device would not survive a restart. */
static pl_err name_journal(const struct tool *t, struct token *k)
{
    const char *header = tool_text(t, "header") ? tool_text(t, "header") : t->args[0];
    struct stat st;
    char id[2 * 8 + 1];
    int n;
    pl_hex(id, pl_span(k->bound, 8));
    if (tool_text(t, "journal"))
        n = snprintf(k->journal, sizeof(k->journal), "%s", tool_text(t, "journal"));
    else if (stat(header, &st) == 0 && S_ISREG(st.st_mode))
        n = snprintf(k->journal, sizeof(k->journal), "%s.token%u", header, k->id);
    else
        n = snprintf(k->journal, sizeof(k->journal), "%s/disk-%s.token%u", tool_home_name(t), id,
                     k->id);
    PL_REQUIRE(n > 0 && (size_t)n < sizeof(k->journal), FILE_KIND);
    return PL_OK;
}

static pl_err choose_token(const struct tool *t, struct token *k)
{
    PL_TRY(tool_luks_choose(t, &k->disk, &k->id));
    const struct pl_bytes descriptor = pl_luks_token_descriptor(k->disk.luks, k->id);
    PL_REQUIRE(descriptor.n, LUKS_TOKEN);
    memcpy(k->bound, pl_luks_bound(k->disk.luks), sizeof(k->bound));
    k->slot = (struct pl_descriptor_slot){descriptor.p, descriptor.n, save, k};
    return tool_takes(t, "journal") ? name_journal(t, k) : PL_OK;
}

/* Call it after the caller's own app is open: the TEE measures the process before libraries load.
 */
static int open_token(struct tool *t, struct token *k)
{
    const int code = tool_luks_begin_offline(t, &k->disk);
    if (code >= 0)
        return code;
    const pl_err e = choose_token(t, k);
    return e == PL_OK ? -1 : tool_luks_done(t, &k->disk, e);
}

static enum tool_who as_app(const struct tool *t)
{
    return tool_flag(t, "insecure-anchor") ? TOOL_APP : TOOL_APP_STRICT;
}

int tool_luks_reshare(struct tool *t)
{
    struct tool_reshare r PL_CLEANUP(tool_reshare_end) = {0};
    struct token k PL_CLEANUP(token_end) = {0};
    struct tool_approvals approvals PL_CLEANUP(tool_approvals_end) = {0};
    int code = tool_reshare_begin(t, &r, as_app(t));
    if (code < 0)
        code = tool_approvals_read(t, &approvals);
    if (code < 0)
        code = open_token(t, &k);
    if (code >= 0)
        return code;
    r.order.descriptor = k.journal;
    r.order.slot = &k.slot;
    r.order.bound = k.bound;
    r.order.name = tool_text(t, "key");
    (void)!tool_reshare_run(t, &r, t->args[0], &approvals); /* it has reported any error */
    return tool_reshare_print(t, &r);
}

int tool_luks_hand_over(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct token k PL_CLEANUP(token_end) = {0};
    struct pl_hand_over_order order;
    enum pl_handed_over how;
    int code = tool_hand_over_order(t, &order);
    if (code < 0)
        code = tool_use_connect(t, &u, true, NULL);
    if (code < 0)
        code = open_token(t, &k);
    if (code >= 0)
        return code;
    order.slot = &k.slot;
    order.bound = k.bound;
    order.approval = u.approvals.file;
    order.approvals = u.approvals.n;
    order.life_s = 60 * (int64_t)tool_number(t, "minutes", TOOL_REQUEST_MINUTES);
    if (tool_text(t, "request")) {
        const pl_err e = pl_hsm_hand_over_request(&u.result, u.hsm, k.journal, &order);
        return tool_request_save(t, t->args[0], e, u.result);
    }
    const pl_err e = pl_hsm_hand_over_key(&how, u.hsm, k.journal, &order);
    return tool_hand_over_done(t, t->args[0], e, how);
}

/* ---- set-descriptor -------------------------------------------------------------------------- */

static bool has_shares(struct tool_job *j, const struct token *k, struct pl_recover_order present,
                       unsigned needed)
{
    unsigned found = 0;
    present.descriptor = k->slot.descriptor;
    present.descriptor_bytes = k->slot.descriptor_bytes;
    (void)!pl_keys_status(j->app, &present, &j->report);
    for (size_t i = 0; i < j->report.vaults; i++)
        found += *j->report.vault[i].state != 0;
    j->report.vaults = 0;
    return found >= needed;
}

/* Other shares, such as those in a backup from before a reshare, must open the token's keyslot. */
static pl_err check_opens(struct tool_job *j, const struct token *k,
                          const struct pl_recover_order *next)
{
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    PL_TRY(pl_recover(j->app, next, &secret, &j->report));
    return pl_luks_open_with(k->disk.luks, pl_luks_token_keyslots(k->disk.luks, k->id), &secret,
                             NULL, 0);
}

/* A hand-over keeps every handle, so equal handles mean the same shares and the same secret. */
static pl_err check_same_secret(struct tool_job *j, const struct token *k,
                                const struct pl_recover_order *next)
{
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(2 * sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    PL_TRY(pl_descriptor_verify(&info[0], j->app, next));
    PL_TRY(pl_descriptor_info(&info[1], j->app, k->slot.descriptor, k->slot.descriptor_bytes));
    if (info[0].generation != info[1].generation && !has_shares(j, k, *next, info[1].k))
        return check_opens(j, k, next);
    PL_REQUIRE(info[0].vaults == info[1].vaults, ANCHOR_COMMITMENT);
    for (size_t i = 0; i < info->vaults; i++)
        PL_REQUIRE(!memcmp(info[0].vault[i].handle, info[1].vault[i].handle, 16),
                   ANCHOR_COMMITMENT);
    PL_TRY(pl_keys_status(j->app, next, &j->report));
    /* An outdated file would lead back to a frozen source. */
    for (size_t i = 0; i < info->vaults; i++) {
        const bool moved = memcmp(info[0].vault[i].place.vault_id, info[1].vault[i].place.vault_id,
                                  PL_ID_BYTES) != 0;
        PL_REQUIRE(!moved || strcmp(j->report.vault[i].state, "active") == 0, STATE);
    }
    return PL_OK;
}

/* Only the machine can test a customer's new shares, and it may need them to boot. */
static pl_err check_successor(const struct token *k, struct pl_span next)
{
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(2 * sizeof(*info));
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    PL_REQUIRE(info, NO_MEMORY);
    PL_TRY(pl_app_open(&app, &(struct pl_app_config){.no_tee = true}));
    PL_TRY(pl_descriptor_info(&info[0], app, next.p, next.n));
    PL_TRY(pl_descriptor_info(&info[1], app, k->slot.descriptor, k->slot.descriptor_bytes));
    PL_REQUIRE(memcmp(info[0].key_id, info[1].key_id, sizeof(info->key_id)) == 0, ANCHOR_KEY);
    PL_REQUIRE(memcmp(info[0].bound, k->bound, sizeof(k->bound)) == 0, ANCHOR_BOUND);
    PL_REQUIRE(info[0].generation >= info[1].generation, ANCHOR_COMMITMENT);
    return PL_OK;
}

static int replace_descriptor(struct tool *t, struct token *k, struct pl_span text)
{
    const pl_err e = save(k, text.p, text.n);
    if (e != PL_OK)
        return tool_luks_done(t, &k->disk, e);
    printf(t->json ? "{\"token\":%u}\n" : "token %u has the new descriptor\n", k->id);
    return TOOL_DONE;
}

enum { REPLACED_MAX = 100 };

/* The old descriptor is kept beside the new one, since nothing has shown that the new one works. */
static int force_descriptor(struct tool *t)
{
    struct token k PL_CLEANUP(token_end) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char old[PATH_MAX];
    const int code = open_token(t, &k);
    if (code >= 0)
        return code;
    pl_err e = tool_read(&text, t->args[1], TOOL_FILE_MAX);
    if (e == PL_OK)
        e = check_successor(&k, pl_wr_span(&text));
    if (e != PL_OK)
        return tool_fail(t, t->args[1], e);
    (void)snprintf(old, sizeof(old), "%s.replaced", t->args[1]);
    for (unsigned i = 2; i < REPLACED_MAX && tool_exists(old); i++)
        (void)snprintf(old, sizeof(old), "%s.replaced-%u", t->args[1], i);
    e = pl_file_write(old, pl_span(k.slot.descriptor, k.slot.descriptor_bytes), 0600, PL_FILE_NEW);
    if (e != PL_OK)
        return tool_fail(t, old, e);
    tool_note(t, "the new descriptor is not tested, so keep %s until the disk has opened", old);
    return replace_descriptor(t, &k, pl_wr_span(&text));
}

int tool_luks_set_descriptor(struct tool *t)
{
    if (tool_flag(t, "force"))
        return force_descriptor(t);
    struct tool_job j PL_CLEANUP(tool_job_end) = {0};
    struct token k PL_CLEANUP(token_end) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const bool is_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    int code = tool_job_begin(t, &j, is_owner ? TOOL_OWNER : as_app(t));
    if (code < 0)
        code = open_token(t, &k);
    if (code >= 0)
        return code;
    pl_err e = tool_read(&text, t->args[1], TOOL_FILE_MAX);
    const struct pl_recover_order next = {.descriptor = text.p,
                                          .descriptor_bytes = text.n,
                                          .anchor = j.anchor,
                                          .bound = k.bound,
                                          .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
    if (e == PL_OK)
        e = check_same_secret(&j, &k, &next);
    code = tool_job_done(t, &j, t->args[1], e);
    return e == PL_OK ? replace_descriptor(t, &k, pl_wr_span(&text)) : code;
}

/* clang-format off */
#define TOKEN_OPTS TOOL_LUKS_HEADER_OPT, TOOL_LUKS_KEY_OPT, TOOL_LUKS_TOKEN_ID_OPT
#define JOURNAL_OPT \
    {.name = "journal", .arg = TOOL_FILE, .meta = "PREFIX", \
     .help = "of the journal's files (default: beside a file, and in the folder for a device)"}
/* clang-format on */

const struct tool_opt tool_luks_reshare_opts[] = {
    TOKEN_OPTS, JOURNAL_OPT, TOOL_LUKS_INSECURE_OPT, TOOL_RESHARE_OPTS, {0},
};
const struct tool_opt tool_luks_hand_over_opts[] = {
    TOKEN_OPTS,
    JOURNAL_OPT,
    TOOL_HAND_OVER_OPTS,
    {0},
};
const struct tool_opt tool_luks_set_descriptor_opts[] = {
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "ask no vault, as for the disk of a customer who has used its recovery key"},
    TOKEN_OPTS,
    TOOL_OWN_ANCHOR_OPT,
    TOOL_LUKS_INSECURE_OPT,
    TOOL_AS_OPT("owner; app with --anchor in a TEE"),
    TOOL_DEADLINE_OPT,
    TOOL_REPORT_OPT,
    TOOL_HOME_OPT,
    {0},
};
