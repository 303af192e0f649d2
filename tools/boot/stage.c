/* pleiad luks predict: a kernel update that does not lock the machine out. */
#include "private/cleanup.h"
#include "private/policy.h"
#include "tools/boot/predict.h"
#include "tools/luks.h"

#include <stdlib.h>
#include <string.h>

enum { PROFILE_MAX = 8192, NAME_DIGEST_BYTES = 4 };
/* A proposal has at most 16 claims of 160 bytes, so a long command line takes several. */
enum { CLAIMS = 16, CLAIM_BYTES = 161, CMDLINE_PIECE = 150 };

struct proposal {
    struct boot_images images;
    struct pl_wr profile, json;
    char name[65];
};

static void proposal_free(struct proposal *p)
{
    pl_wr_free(&p->profile);
    pl_wr_free(&p->json);
}

static void free_luks(struct pl_luks **luks) { pl_luks_free(*luks); }

static bool begins(const char *word, const char *start)
{
    return strncmp(word, start, strlen(start)) == 0;
}

/* A system or hibernation image from another disk would inherit the approved measurements. */
static void warn_of_devices(const struct tool *t, const struct boot_images *images)
{
    char line[sizeof(images->cmdline_text)];
    char *rest = NULL;
    memcpy(line, images->cmdline_text, sizeof(line));
    for (const char *word = strtok_r(line, " \t", &rest); word;
         word = strtok_r(NULL, " \t", &rest)) {
        if (strcmp(word, "pleiad.root=unchecked") == 0)
            tool_note(t, "warning: %s lets the system on any disk get the keys", word);
        if (begins(word, "resume=") && !begins(word, "resume=/dev/mapper/") &&
            !begins(word, "resume=UUID=") && !begins(word, "resume=LABEL="))
            tool_note(t,
                      "warning: %s may be read by the kernel before the initramfs can check it; "
                      "use /dev/mapper/NAME or UUID=",
                      word);
    }
}

static int print_profile(struct tool *t)
{
    struct boot_machine *m PL_CLEANUP(boot_machine_free) = NULL;
    struct proposal p PL_CLEANUP(proposal_free) = {.profile = pl_wr_heap(PROFILE_MAX)};
    int code = boot_machine_new(t, &m);
    if (code < 0)
        code = boot_predict(t, m, &p.images, &p.profile);
    if (code >= 0)
        return code;
    warn_of_devices(t, &p.images);
    pl_wr_u8(&p.profile, 0);
    const pl_err e = pl_wr_end(&p.profile);
    return e == PL_OK ? tool_deliver(t, (const char *)p.profile.p) : tool_fail(t, "profile", e);
}

static int print_vault_build(struct tool *t)
{
    uint8_t digest[PL_SHA256_BYTES];
    char hex[2 * sizeof(digest) + 1];
    char profile[256];
    const int code = boot_predict_vault(t, digest);
    if (code >= 0)
        return code;
    pl_hex(hex, PL_ARR(digest));
    (void)snprintf(profile, sizeof(profile),
                   "{\"tee\":\"custom-tpm\",\"measurements\":{\"pcr_digest\":[\"%s\"]},"
                   "\"memory\":\"host_readable\",\"platforms\":\"any\"}",
                   hex);
    return tool_deliver(t, profile);
}

/* The default name follows from the profile, so repeating the command stages nothing new. */
static pl_err choose_name(const struct tool *t, struct proposal *p)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    uint8_t digest[PL_SHA256_BYTES];
    char hex[2 * NAME_DIGEST_BYTES + 1];
    const char *given = tool_text(t, "name");
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_sha256_one(c, digest, pl_wr_span(&p->profile)));
    pl_hex(hex, pl_span(digest, NAME_DIGEST_BYTES));
    (void)snprintf(p->name, sizeof(p->name), "%s%s", given ? "" : "boot-", given ? given : hex);
    return PL_OK;
}

static size_t claim_digest(char out[static CLAIM_BYTES], const char *name,
                           const struct boot_digest *digest)
{
    char hex[2 * PL_SHA256_BYTES + 1];
    pl_hex(hex, PL_ARR(digest->sha256));
    (void)snprintf(out, CLAIM_BYTES, "%s=%s", name, hex);
    return digest->given;
}

static pl_err propose(const struct tool *t, struct pl_admin *admin, const struct proposal *p,
                      char out_id[static 65])
{
    char text[CLAIMS][CLAIM_BYTES];
    const char *claim[CLAIMS];
    const char *rest = p->images.cmdline_text;
    size_t n = claim_digest(text[0], "uki_authenticode", &p->images.unified);
    n += claim_digest(text[n], "kernel_authenticode", &p->images.kernel);
    n += claim_digest(text[n], "initrd_sha256", &p->images.initrd);
    for (; *rest && n < CLAIMS; rest += strnlen(rest, CMDLINE_PIECE))
        (void)snprintf(text[n++], CLAIM_BYTES, "cmdline=%.*s", CMDLINE_PIECE, rest);
    for (size_t i = 0; i < n; i++)
        claim[i] = text[i];
    return pl_admin_stage(
        admin,
        &(struct pl_stage_spec){.app = tool_text(t, "app") ? tool_text(t, "app") : "machine",
                                .name = p->name,
                                .profile = {p->profile.p, p->profile.n},
                                .claim = claim,
                                .claims = n,
                                .note = tool_text(t, "note")},
        out_id);
}

/* Names the vaults that did not take the proposal, and counts the others. */
static size_t count_staged(const struct tool *t, const struct pl_report *report)
{
    size_t staged = 0;
    for (size_t i = 0; i < report->vaults; i++) {
        char line[PL_REPORT_LINE];
        pl_report_line(line, &report->vault[i]);
        if (report->vault[i].why)
            tool_note(t, "%s", line);
        else
            staged++;
    }
    return staged;
}

static void tell(const struct tool *t, struct pl_jw *j, const struct boot_disk *disk,
                 const char *name, const char *id)
{
    const char *const members[][2] = {
        {"disk", disk->name}, {"id", id}, {"key", disk->key}, {"name", name}};
    pl_jw_open(j, '{');
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
        pl_jw_put_text(j, members[i][0], members[i][1]);
    pl_jw_close(j, '}');
    if (!t->json)
        printf("%s: staged %s (%.16s) for the key %s\n", disk->name, name, id, disk->key);
}

static int stage_disk(const struct tool *t, const struct boot_machine *m,
                      const struct boot_disk *disk, const struct proposal *p, struct pl_jw *j)
{
    struct pl_luks *luks PL_CLEANUP(free_luks) = NULL;
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    unsigned token = 0;
    char id[65] = "";
    pl_err e = boot_disk_load(&luks, m->app, disk);
    if (e == PL_OK)
        e = pl_luks_find(luks, disk->key, &token);
    if (e != PL_OK)
        return boot_disk_fail(t, disk, luks, e);
    const struct pl_recover_order order = boot_machine_order(m, disk, luks, token);
    e = pl_admin_attach(&admin, m->app, &order, NULL);
    if (e == PL_OK)
        e = propose(t, admin, p, id);
    if (pl_err_code(e) == PL_E_KEYS_SOME &&
        count_staged(t, pl_admin_report(admin)) >= pl_admin_key(admin)->k)
        e = PL_OK; /* enough to boot with */
    if (e != PL_OK)
        return tool_app_fail(t, m->app, disk->name, e);
    tell(t, j, disk, p->name, id);
    return TOOL_DONE;
}

/* The file may be newer than the measured one, and a boot with a passphrase has none. */
static int connect_as_is(const struct tool *t, struct boot_machine *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    const char *identity = tool_text(t, "identity");
    (void)unsetenv("PLEIAD_MEASURED");
    const int code = boot_machine_open_app(t, m, identity ? identity : m->settings.identity);
    if (code >= 0)
        return code;
    tool_path(path, &m->home, "%s", m->settings.anchor);
    pl_err e = tool_read(&text, path, TOOL_FILE_MAX);
    if (e == PL_OK)
        e = pl_anchor_read(&m->anchor, m->app, text.p, text.n);
    return e == PL_OK ? -1 : tool_app_fail(t, m->app, path, e);
}

static int stage_all(const struct tool *t, const struct boot_machine *m, struct proposal *p)
{
    struct pl_jw j = pl_jw(&p->json);
    int worst = TOOL_DONE;
    pl_err e = choose_name(t, p);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < m->table.n && e == PL_OK; i++) {
        const int code = stage_disk(t, m, &m->table.disk[i], p, &j);
        worst = code > worst ? code : worst;
    }
    pl_jw_close(&j, ']');
    if (e == PL_OK && t->json)
        e = tool_json(t, pl_wr_span(&p->json));
    if (e != PL_OK)
        return tool_fail(t, "profile", e);
    if (worst == TOOL_DONE)
        tool_note(t,
                  "before this machine reboots, the owner must run `pleiad profile promote "
                  "--key KEY %s` for each key",
                  p->name);
    return worst;
}

static int stage(struct tool *t)
{
    struct boot_machine *m PL_CLEANUP(boot_machine_free) = NULL;
    struct proposal p PL_CLEANUP(proposal_free) = {.profile = pl_wr_heap(PROFILE_MAX),
                                                   .json = pl_wr_heap(TOOL_FILE_MAX)};
    if (tool_text(t, "name") && strlen(tool_text(t, "name")) >= sizeof(p.name))
        return tool_usage(t, "--name takes at most %zu bytes", sizeof(p.name) - 1);
    int code = boot_machine_new(t, &m);
    if (code < 0)
        code = boot_machine_read_table(t, m, false);
    if (code < 0 && m->table.n == 0)
        code = tool_usage(t, "%s/lukstab lists no disk", m->home.dir);
    if (code < 0)
        code = boot_predict(t, m, &p.images, &p.profile);
    if (code >= 0)
        return code;
    warn_of_devices(t, &p.images);
    code = connect_as_is(t, m);
    return code >= 0 ? code : stage_all(t, m, &p);
}

int boot_predict_command(struct tool *t)
{
    const bool for_vault = tool_flag(t, "vault");
    if (tool_flag(t, "stage")) {
        if (for_vault || tool_text(t, "out"))
            return tool_usage(t, "--stage excludes --vault and --out");
        return stage(t);
    }
    if (t->n_args || tool_text(t, "app") || tool_text(t, "name") || tool_text(t, "note") ||
        tool_text(t, "identity"))
        return tool_usage(t, "NAME, --app, --name, --note and --identity go with --stage");
    if (for_vault && (tool_flag(t, "any-machine") || tool_text(t, "dir")))
        return tool_usage(t, "--vault excludes --any-machine and --dir");
    return for_vault ? print_vault_build(t) : print_profile(t);
}

const struct tool_opt boot_predict_opts[] = {
    {.name = "entry",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the systemd-boot entry that will be booted (default: the default entry)"},
    {.name = "uki",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the unified kernel image that will be booted"},
    {.name = "grub-config",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the grub.cfg whose default entry will be booted"},
    {.name = "kernel",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the next kernel (default: the running one)"},
    {.name = "initrd",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .repeats = true,
     .help = "the next initramfs (default: that of this boot)"},
    {.name = "cmdline",
     .arg = TOOL_TEXT,
     .meta = "TEXT",
     .help = "the next /proc/cmdline, with its initrd= words (default: that of this boot)"},
    {.name = "this-boot",
     .arg = TOOL_FLAG,
     .help = "repeat this boot, whatever its boot loader, instead of reading files"},
    {.name = "event-log",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "this boot's event log (default: the kernel's)"},
    {.name = "root",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "look for /boot, /efi and the EFI variables under this folder"},
    {.name = "any-machine",
     .arg = TOOL_FLAG,
     .help = "accept every enrolled machine that boots so, not only this one"},
    BOOT_DIR_OPT,
    {.name = "vault",
     .arg = TOOL_FLAG,
     .help = "predict the build of this machine's vault, instead of its disks' profile"},
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    {.name = "stage",
     .arg = TOOL_FLAG,
     .help = "propose the profile for the named disks of lukstab, or for all of them"},
    {.name = "app",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the machine's name in principals.apps (default: machine)"},
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the profile's name (default: boot- and a digest)"},
    {.name = "note", .arg = TOOL_TEXT, .meta = "TEXT", .help = "for whoever reviews it"},
    TOOL_IDENTITY_OPT,
    {0},
};
