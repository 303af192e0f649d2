/* pleiad luks unlock: opens the disks of lukstab, and keeps trying while the vaults come up. */
#include "platform/input/input.h"
#include "platform/platform.h"
#include "tools/boot/root.h"
#include "tools/tee/tee.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { RETRY_MS = 1000, RETRY_MAX_MS = 5000, REMINDER_MS = 15000 };
/* An initramfs starts an incomplete array only after it has waited for the other members. */
enum { ASSEMBLY_MS = 3 * 60 * 1000 };

/* The recovery of one disk's key. */
struct attempt {
    struct boot_machine *machine;
    const struct boot_disk *disk;
    struct pl_luks *luks;
    unsigned token;
    struct pl_secret key;
    struct boot_request request;
    size_t presented; /* signatures that the vaults found insufficient */
    int64_t started_ms, told_ms;
    const char *waits_for;
};
struct attempts {
    struct attempt of[BOOT_DISKS_MAX];
};

enum outcome { RECOVERED, AGAIN, FAILED };

static struct pl_report report;

static void attempts_end(struct attempts *all)
{
    for (size_t i = 0; i < BOOT_DISKS_MAX; i++) {
        pl_secret_free(&all->of[i].key);
        pl_luks_free(all->of[i].luks);
    }
}

static bool has_class(pl_err e, const char *class)
{
    return e && strcmp(pl_error_class(e), class) == 0;
}

static void print_report(const struct tool *t)
{
    char line[PL_REPORT_LINE];
    for (size_t i = 0; i < report.vaults; i++) {
        pl_report_line(line, &report.vault[i]);
        tool_note(t, "  %s", line);
    }
}

/* Says what the boot waits for when that changes, and from time to time. */
static enum outcome waiting(const struct tool *t, struct attempt *a, const char *what,
                            const char *detail)
{
    const int64_t now = pl_clock_mono_ms();
    if (what != a->waits_for || now - a->told_ms >= REMINDER_MS) {
        tool_note(t, "%s: waiting for %s (%lld s)%s%s", a->disk->name, what,
                  (long long)(now - a->started_ms) / 1000, *detail ? ": " : "", detail);
        print_report(t);
        a->told_ms = now;
    }
    a->waits_for = what;
    return AGAIN;
}

static enum outcome failed(const struct tool *t, const struct attempt *a, pl_err e)
{
    print_report(t);
    (void)boot_disk_fail(t, a->disk, a->luks, e);
    return FAILED;
}

static pl_err open_anchor(struct boot_machine *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (m->anchor)
        return PL_OK;
    if (!m->settings.insecure_anchor)
        return pl_anchor_measured(&m->anchor, m->app, m->settings.anchor);
    PL_TRY(tool_read(&text, m->settings.insecure_anchor, PL_APPROVAL_BYTES_MAX));
    return pl_anchor_read(&m->anchor, m->app, text.p, text.n);
}

/* A minority of faulty vaults must not end the wait, so one refusal is not final. */
static bool refusal_is_final(const struct attempt *a, const struct pl_recover_order *order,
                             size_t refusals)
{
    static struct pl_descriptor_info info;
    return pl_descriptor_info(&info, a->machine->app, order->descriptor, order->descriptor_bytes) !=
               PL_OK ||
           refusals >= info.k || refusals + info.k > info.vaults;
}

static enum outcome after_too_few(struct tool *t, struct attempt *a,
                                  const struct pl_recover_order *order, pl_err e)
{
    size_t refusals = 0;
    size_t denials = 0;
    for (size_t i = 0; i < report.vaults; i++) {
        refusals += has_class(report.vault[i].why, "DENIED");
        denials += report.vault[i].why && pl_err_code(report.vault[i].why) == PL_E_DENIED;
    }
    const bool final = refusal_is_final(a, order, refusals);
    if (a->request.approval && final) {
        a->presented = pl_approval_about(a->request.approval)->signatures;
        print_report(t);
        tool_note(t, "%s: the vaults do not accept the %zu signatures so far; waiting for more",
                  a->disk->name, a->presented);
        return AGAIN;
    }
    if (!a->request.approval && denials &&
        boot_request_make(t, &a->request, a->machine->app, order))
        return AGAIN;
    if (!final && a->machine->is_customers) { /* a vault that starts later brings its collateral */
        pl_anchor_free(a->machine->anchor);
        a->machine->anchor = NULL;
    }
    if (!final)
        return waiting(t, a, "the vaults", "");
    (void)failed(t, a, e);
    tool_note(t,
              "%s: the vaults refuse this machine: its kernel, initramfs or command line is not "
              "approved, or its access was revoked",
              a->disk->name);
    return FAILED;
}

static enum outcome recover(struct tool *t, struct attempt *a)
{
    struct pl_recover_order order = boot_machine_order(a->machine, a->disk, a->luks, a->token);
    struct pl_bytes approval = {0};
    if (a->request.approval) {
        if (boot_request_collect(t, &a->request) == a->presented)
            return AGAIN;
        approval = pl_approval_bytes(a->request.approval);
        order.approval = &approval;
        order.approvals = 1;
    }
    pl_err e = pl_luks_recover(a->luks, a->token, &order, &a->key, &report);
    if (pl_err_code(e) == PL_E_RECOVER_FEW)
        return after_too_few(t, a, &order, e);
    if (e == PL_OK && pl_luks_open_with(a->luks, pl_luks_token_keyslots(a->luks, a->token), &a->key,
                                        NULL, 0) != PL_OK)
        e = PL_FAIL(LUKS_KEY);
    return e == PL_OK ? RECOVERED : failed(t, a, e);
}

static enum outcome step(struct tool *t, struct attempt *a)
{
    struct boot_machine *m = a->machine;
    report.vaults = 0;
    if (!a->luks) {
        if (access(a->disk->device, F_OK) != 0)
            return waiting(t, a, "the device", a->disk->device);
        pl_err e = boot_disk_load(&a->luks, m->app, a->disk);
        if (e == PL_OK)
            e = pl_luks_find(a->luks, a->disk->key, &a->token);
        if (e != PL_OK)
            return failed(t, a, e);
    }
    const pl_err e = open_anchor(m);
    if (has_class(e, "AGAIN") || pl_err_code(e) == PL_E_VAULT_LIST_NONE ||
        pl_err_code(e) == PL_E_ROSTER_NONE)
        return waiting(t, a, "the network and the vaults", pl_app_detail(m->app));
    if (e != PL_OK) {
        (void)tool_app_fail(t, m->app, m->settings.anchor, e);
        return FAILED;
    }
    if (a->request.approval && pl_approval_current(a->request.approval) != PL_OK) {
        tool_note(t, "%s: the request has expired", a->disk->name);
        boot_request_end(&a->request, false);
        a->presented = 0;
        a->started_ms = pl_clock_mono_ms();
    }
    return recover(t, a);
}

/* Returns false if the wait is over. Waiting for a person has no limit. */
static bool pause_between(const struct tool *t, struct attempt *a, struct boot_keyboard *keyboard)
{
    const int64_t waited = pl_clock_mono_ms() - a->started_ms;
    const bool asked = a->request.approval != NULL;
    if (!asked && a->disk->wait_ms >= 0 && waited >= a->disk->wait_ms) {
        print_report(t);
        tool_note(t, "%s: gave up waiting for %s after %lld s", a->disk->name, a->waits_for,
                  (long long)waited / 1000);
        return false;
    }
    if (a->request.declined) {
        tool_note(t, "%s: the request was declined", a->disk->name);
        return false;
    }
    const enum boot_input input =
        boot_keyboard_wait(keyboard, asked || waited < REMINDER_MS ? RETRY_MS : RETRY_MAX_MS);
    if (asked && input == BOOT_SHOW_REQUEST)
        boot_request_print(&a->request);
    if (asked && input == BOOT_PASTED)
        boot_request_add(t, &a->request, pl_wr_span(&keyboard->pasted));
    return input != BOOT_PASSPHRASE || a->machine->is_customers;
}

static bool recover_key(struct tool *t, struct attempt *a)
{
    struct boot_keyboard keyboard PL_CLEANUP(boot_keyboard_close);
    const bool may_prompt = !a->disk->no_passphrase && !a->machine->is_customers;
    boot_keyboard_open(&keyboard);
    a->started_ms = pl_clock_mono_ms();
    tool_note(t, "%s: asking the vaults for the key %s%s", a->disk->name, a->disk->key,
              keyboard.active && may_prompt ? "; press p for the passphrase prompt" : "");
    enum outcome outcome = step(t, a);
    while (outcome == AGAIN && pause_between(t, a, &keyboard))
        outcome = step(t, a);
    boot_request_end(&a->request, outcome == RECOVERED);
    return outcome == RECOVERED;
}

static bool attest(const struct tool *t, struct boot_machine *m)
{
    uint8_t digest[PL_TEE_DIGEST_BYTES];
    pl_err e = PL_OK;
    if (boot_machine_has_tpm()) {
        e = boot_machine_input(m, digest);
        if (e == PL_OK)
            e = pl_tee_tpm_measure(digest);
    }
    if (e != PL_OK)
        (void)tool_tee_fail(t, "TPM", e);
    return e == PL_OK && boot_machine_open_app(t, m, m->settings.identity) < 0;
}

static const char *mapper_of(const struct tool *t, const struct boot_disk *disk)
{
    return tool_flag(t, "test") ? NULL : disk->name;
}

/* Nothing is mapped before every key is here. Otherwise a substituted disk, opened with its own
 * passphrase, could supply the system that reads the others. */
static bool unlock_with_vaults(struct tool *t, struct boot_machine *m, int *out_code)
{
    struct attempts all PL_CLEANUP(attempts_end) = {0};
    if (!attest(t, m))
        return false;
    for (size_t i = 0; i < m->table.n; i++) {
        const struct boot_disk *disk = &m->table.disk[i];
        all.of[i] =
            (struct attempt){.machine = m,
                             .disk = disk,
                             .request = {.name = disk->name, .key = disk->key, .home = &m->home}};
        if (!recover_key(t, &all.of[i]))
            return false;
    }
    for (size_t i = 0; i < m->table.n && *out_code == TOOL_DONE; i++) {
        const struct attempt *a = &all.of[i];
        const pl_err e = pl_luks_open_with(a->luks, pl_luks_token_keyslots(a->luks, a->token),
                                           &a->key, mapper_of(t, a->disk), a->disk->flags);
        if (e == PL_OK)
            tool_note(t, "%s: unlocked with the vaults' key", a->disk->name);
        else
            *out_code = boot_disk_fail(t, a->disk, a->luks, e);
    }
    return true;
}

/* A passphrase proves nothing about the disk: whoever substitutes one knows its passphrase. The
 * system on it must not inherit the measurements for which the vaults release keys. */
static bool end_attestation(const struct tool *t)
{
    static const char override[] = "pleiad.tpm=broken"; /* which changes the measurements itself */
    if (boot_invalidate(t) || boot_cmdline_has("", override))
        return true;
    tool_note(t, "to use a passphrase without the TPM, add %s to the kernel command line",
              override);
    return false;
}

static void skip_mapped(const struct tool *t, struct boot_table *table)
{
    size_t kept = 0;
    for (size_t i = 0; i < table->n; i++) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), "/dev/mapper/%s", table->disk[i].name);
        if (access(path, F_OK) == 0)
            tool_note(t, "%s exists already", path);
        else
            table->disk[kept++] = table->disk[i];
    }
    table->n = kept;
}

/* Returns false if the device has not appeared by that time. */
static bool await_device(const struct tool *t, const struct boot_disk *disk, int64_t until_ms)
{
    for (bool told = false; access(disk->device, F_OK) != 0; told = true) {
        if (pl_clock_mono_ms() >= until_ms)
            return false;
        if (!told)
            tool_note(t, "%s: waiting for the device %s", disk->name, disk->device);
        (void)poll(NULL, 0, RETRY_MS);
    }
    return true;
}

/* One disk always stays, so that no boot skips both attestation and its end. */
static void skip_absent(const struct tool *t, struct boot_table *table, int64_t started_ms)
{
    size_t kept = 0;
    for (size_t i = 0; i < table->n; i++) {
        const struct boot_disk *disk = &table->disk[i];
        const bool is_last = kept == 0 && i + 1 == table->n;
        if (!disk->nofail || is_last ||
            await_device(t, disk, disk->wait_ms < 0 ? INT64_MAX : started_ms + disk->wait_ms))
            table->disk[kept++] = *disk;
        else
            tool_note(t, "%s: going on without it, since lukstab says nofail", disk->name);
    }
    table->n = kept;
}

static int list_devices(const struct tool *t, const struct boot_table *table)
{
    if (t->json)
        return tool_usage(t, "--list-devices has no JSON form");
    for (size_t i = 0; i < table->n; i++)
        puts(table->disk[i].device);
    return TOOL_DONE;
}

static int list(const struct tool *t, const struct boot_table *table)
{
    if (t->json)
        return tool_usage(t, "--list has no JSON form");
    for (size_t i = 0; i < table->n; i++)
        printf("%s%s%s\n", table->disk[i].name, table->disk[i].header ? " " : "",
               table->disk[i].header ? table->disk[i].header : "");
    return TOOL_DONE;
}

/* The files that the settings and the table name, except a client key, which is secret. */
static int list_files(const struct tool *t, const struct boot_machine *m)
{
    char path[PATH_MAX];
    const char *certificate = getenv("PLEIAD_TPM_CERTIFICATE");
    const char *measured = getenv("PLEIAD_MEASURED");
    if (t->json)
        return tool_usage(t, "--list-files has no JSON form");
    if (m->table.n == 0)
        return TOOL_DONE;
    (void)snprintf(path, sizeof(path), "%s/%s", m->settings.folder, m->settings.anchor);
    if (!measured || !*measured)
        measured = m->settings.insecure_anchor && !boot_machine_has_tpm() ? "" : path;
    for (struct pl_span file; pl_text_item(&file, &measured, ":");)
        if (file.n)
            printf("%.*s\n", (int)file.n, (const char *)file.p);
    if (m->settings.insecure_anchor)
        puts(m->settings.insecure_anchor);
    if (certificate && *certificate)
        puts(certificate);
    for (size_t i = 0; i < m->table.n; i++)
        if (m->table.disk[i].header && strncmp(m->table.disk[i].header, "/dev/", 5) != 0)
            puts(m->table.disk[i].header);
    return TOOL_DONE;
}

static int unlock_with_passphrases(struct tool *t, const struct boot_table *table,
                                   int64_t devices_until_ms)
{
    const pl_err e = pl_process_harden();
    if (e != PL_OK)
        return tool_fail(t, "this process", e);
    for (size_t i = 0; i < table->n; i++) {
        (void)await_device(t, &table->disk[i], devices_until_ms); /* or the next call reports it */
        const int code = boot_ask_passphrase(t, &table->disk[i], mapper_of(t, &table->disk[i]));
        if (code >= 0)
            return code;
        tool_note(t, "%s: unlocked with a passphrase", table->disk[i].name);
    }
    return TOOL_DONE;
}

static int unlock(struct tool *t, struct boot_machine *m, bool booting)
{
    const int64_t started_ms = pl_clock_mono_ms();
    int code = TOOL_DONE;
    skip_absent(t, &m->table, started_ms);
    const bool with_vaults = m->table.n == 0 || unlock_with_vaults(t, m, &code);
    if (!with_vaults && m->is_customers) {
        tool_note(t, "the disks stay locked: a customer's machine takes no passphrase, because the "
                     "operator could know it");
        return TOOL_REFUSED;
    }
    if (!with_vaults && booting && boot_machine_has_tpm() && !end_attestation(t))
        return TOOL_REFUSED;
    if (!with_vaults)
        code = unlock_with_passphrases(t, &m->table, booting ? started_ms + ASSEMBLY_MS : 0);
    if (code != TOOL_DONE || !booting || m->table.n == 0)
        return code;
    const pl_err e = boot_opened_write("", with_vaults ? &m->table : NULL);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "/run/initramfs", e);
}

int boot_unlock_command(struct tool *t)
{
    struct boot_machine *m PL_CLEANUP(boot_machine_free) = NULL;
    const bool initramfs = tool_flag(t, "initramfs");
    int code = boot_machine_new(t, &m);
    if (code < 0)
        code = boot_machine_read_table(t, m, initramfs);
    if (code >= 0)
        return code;
    if (tool_flag(t, "list"))
        return list(t, &m->table);
    if (tool_flag(t, "list-devices"))
        return list_devices(t, &m->table);
    if (tool_flag(t, "list-files"))
        return list_files(t, m);
    if (!tool_flag(t, "test") && !initramfs)
        skip_mapped(t, &m->table);
    return unlock(t, m, initramfs && !tool_flag(t, "test"));
}

const struct tool_opt boot_unlock_opts[] = {
    {.name = "initramfs", .arg = TOOL_FLAG, .help = "only the disks with the option initramfs"},
    {.name = "askpass",
     .arg = TOOL_FILE,
     .meta = "PROGRAM",
     .help = "ask for passphrases with this program (default: on the terminal)"},
    {.name = "requests",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "where requests wait for approvals (default: /run/pleiad-unlock)"},
    {.name = "test", .arg = TOOL_FLAG, .help = "only try the keys; map nothing"},
    {.name = "list", .arg = TOOL_FLAG, .help = "only check the table and print its disks"},
    {.name = "list-devices", .arg = TOOL_FLAG, .help = "only print the paths of their devices"},
    {.name = "list-files",
     .arg = TOOL_FLAG,
     .help = "only print the anchor and the other files that the settings name"},
    BOOT_DIR_OPT,
    {0},
};
