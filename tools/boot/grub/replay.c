/* Matches the commands of the next boot with those in this boot's log, and extends the PCRs. */
#include "platform/input/input.h"
#include "tools/boot/grub/grub.h"

#include <stdlib.h>
#include <string.h>

#define COMMAND      "grub_cmd: "
#define CMDLINE      "kernel_cmdline: "
#define CONFIG       "/grub/grub.cfg"
#define AFTER_A_BOOT "reboot into the default entry with the passphrase, and predict again"

enum { EV_IPL = 13, CMDLINE_MAX = 2000, QUOTE_MAX = 120 };

/* ---- This boot's events ---- */

static bool ends_with(struct pl_span text, struct pl_span end)
{
    return text.n >= end.n && pl_span_eq(pl_span_sub(text, text.n - end.n, end.n), end);
}

/* The text of one of GRUB's events, between the prefix and the terminator; otherwise p is NULL. */
static struct pl_span text_of(const struct pl_event *event, uint32_t pcr, struct pl_span prefix)
{
    if (event->index != pcr || event->type != EV_IPL || event->data.n <= prefix.n ||
        !pl_span_has_prefix(event->data, prefix))
        return pl_span(NULL, 0);
    return pl_span_sub(event->data, prefix.n, event->data.n - prefix.n - 1);
}

static struct pl_span command_at(const struct grub *g, size_t i)
{
    return i < g->p->events ? text_of(&g->p->event[i], PCR_COMMANDS, PL_LIT(COMMAND))
                            : pl_span(NULL, 0);
}

static struct pl_span file_at(const struct grub *g, size_t i)
{
    return text_of(&g->p->event[i], PCR_FILES, PL_LIT(""));
}

/* The index of the first command from this one on, or the number of events. */
static size_t next_command(const struct grub *g, size_t i)
{
    while (i < g->p->events && !command_at(g, i).p)
        i++;
    return i;
}

/* The next command of this boot that the next boot must repeat. */
static size_t next_required(const struct grub *g)
{
    size_t i = g->replayed;
    while (command_at(g, i + 1).p && !grub_depends_on_machine(g, command_at(g, i)))
        i++;
    return i;
}

static bool is_named(struct pl_span command, const char *name)
{
    const size_t n = strlen(name);
    return pl_span_has_prefix(command, pl_span(name, n)) && (command.n <= n || command.p[n] == ' ');
}

static int quoted_bytes(struct pl_span text)
{
    return text.n < QUOTE_MAX ? (int)text.n : QUOTE_MAX;
}

bool grub_is_loaded(const struct grub *g, const char *name)
{
    const size_t end = next_required(g);
    for (size_t i = 0; i < end; i++)
        if (is_named(command_at(g, i), name))
            return true;
    return false;
}

/* ---- Files ---- */

static bool is_in_boot(const struct grub *g, struct pl_span *name)
{
    struct pl_span rest = *name;
    if (pl_span_has_prefix(rest, g->device))
        rest = pl_span_sub(rest, g->device.n, rest.n - g->device.n);
    if (!pl_span_has_prefix(rest, g->boot) || rest.n == g->boot.n || rest.p[g->boot.n] != '/')
        return false;
    *name = pl_span_sub(rest, g->boot.n, rest.n - g->boot.n);
    return true;
}

bool grub_resolve(struct grub *g, char out[static PATH_MAX], struct pl_span name)
{
    if (is_in_boot(g, &name) && snprintf(out, PATH_MAX, "%s/boot%.*s", g->p->root, (int)name.n,
                                         (const char *)name.p) < PATH_MAX)
        return true;
    grub_refuse(g, "%.*s is not in /boot, so it cannot be checked; move it there",
                quoted_bytes(name), (const char *)name.p);
    return false;
}

static void digest_file(struct grub *g, struct boot_digest *out, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    boot_read(g->p, &file, path, BOOT_IMAGE_MAX);
    boot_digest(g->p, out, pl_wr_span(&file));
}

/* Outside /boot, GRUB reads from its own image, from the EFI system partition and, for a
 * background, from the root file system. */
static bool find_logged_file(struct grub *g, char out[static PATH_MAX], struct pl_span name)
{
    char text[PATH_MAX];
    (void)snprintf(text, sizeof(text), "%.*s", (int)name.n, (const char *)name.p);
    if (pl_span_has_prefix(name, PL_LIT("/usr/")) &&
        snprintf(out, PATH_MAX, "%s%s", g->p->root, text) < PATH_MAX && tool_exists(out))
        return true;
    if (!pl_span_has_prefix(name, PL_LIT("(")) || pl_span_has_prefix(name, g->device))
        return grub_resolve(g, out, name);
    return !pl_span_has_prefix(name, PL_LIT("(memdisk)")) && strchr(text, ')') &&
           boot_find_in_esp(g->p, out, strchr(text, ')') + 1);
}

/* Repeats an event. Of the files that GRUB reads again, only its environment may have changed. */
static void repeat(struct grub *g, size_t i)
{
    const struct pl_event *event = &g->p->event[i];
    const struct pl_span name = file_at(g, i);
    struct boot_digest now;
    char path[PATH_MAX];
    if (!name.p || !find_logged_file(g, path, name)) {
        boot_repeat(g->p, event);
        return;
    }
    digest_file(g, &now, path);
    if (!ends_with(name, PL_LIT("/grubenv")) && !pl_span_eq(event->digest, PL_ARR(now.sha256)))
        boot_refuse(g->p, path, "GRUB read another version of this file; " AFTER_A_BOOT);
    boot_extend(g->p, PCR_FILES, now.sha256);
}

/* ---- The kernel and the initramfs ---- */

static bool is_image(struct pl_span file) { return file.p && !ends_with(file, PL_LIT(".mod")); }

static void measure_cmdline(struct grub *g, const struct grub_command *c)
{
    struct pl_wr w = pl_wr_fixed(g->p->images->cmdline_text, CMDLINE_MAX);
    for (size_t i = 1; i < c->words; i++) {
        const char *quote = strchr(c->word[i], ' ') ? "\"" : "";
        pl_wr_str(&w, i > 1 ? " " : "");
        pl_wr_str(&w, quote);
        for (const char *at = c->word[i]; *at; at++) {
            pl_wr_str(&w, strchr("\\'\"", *at) ? "\\" : "");
            pl_wr_u8(&w, (uint8_t)*at);
        }
        pl_wr_str(&w, quote);
    }
    if (w.bad)
        grub_refuse(g, "GRUB may cut a command line of more than %d bytes; shorten it",
                    CMDLINE_MAX);
    boot_measure(g->p, PCR_COMMANDS, pl_wr_span(&w));
}

/* With Secure Boot, shim also measures the kernel, into PCR 4. */
static void load_kernel(struct grub *g, const struct grub_command *c, size_t from, size_t to)
{
    struct boot_digest file;
    char path[PATH_MAX];
    bool has_file = false;
    bool has_cmdline = false;
    if (c->words < 2 || !grub_resolve(g, path, pl_span_str(c->word[1])))
        return;
    boot_digest_kernel(g->p, path);
    digest_file(g, &file, path);
    for (size_t i = from; i < to; i++) {
        if (is_image(file_at(g, i))) {
            has_file = true;
            boot_extend(g->p, PCR_FILES, file.sha256);
        } else if (text_of(&g->p->event[i], PCR_COMMANDS, PL_LIT(CMDLINE)).p) {
            has_cmdline = true;
            measure_cmdline(g, c);
        } else {
            repeat(g, i);
        }
    }
    g->has_kernel = has_file && has_cmdline;
}

/* Modules are loaded first, and then each file is read once. */
static void load_initrds(struct grub *g, const struct grub_command *c, size_t from, size_t to)
{
    char path[PATH_MAX];
    for (size_t i = from; i < to; i++) {
        if (!is_image(file_at(g, i))) {
            repeat(g, i);
            continue;
        }
        for (size_t k = 1; k < c->words && !g->has_initrd; k++)
            if (grub_resolve(g, path, pl_span_str(c->word[k]))) {
                digest_file(g, &g->p->images->initrd, path);
                boot_extend(g->p, PCR_FILES, g->p->images->initrd.sha256);
            }
        g->has_initrd = c->words > 1;
    }
}

/* ---- Commands ---- */

/* linuxefi and initrdefi measure the same as linux and initrd. */
static bool is_loader(const char *name, const char *base)
{
    return strncmp(name, base, strlen(base)) == 0 &&
           (name[strlen(base)] == '\0' || strcmp(name + strlen(base), "efi") == 0);
}

static void refuse_difference(struct grub *g, struct pl_span next, struct pl_span logged)
{
    grub_refuse(g,
                "the next boot runs `%.*s` where this boot ran `%.*s`, and the effect cannot be "
                "predicted; " AFTER_A_BOOT,
                quoted_bytes(next), (const char *)next.p, quoted_bytes(logged),
                logged.p ? (const char *)logged.p : "");
}

bool grub_measure(struct grub *g, const struct grub_command *c)
{
    struct pl_wr written PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)GRUB_CONFIG_MAX);
    const char *name = c->word[0];
    const bool kernel = is_loader(name, "linux");
    const bool initrd = is_loader(name, "initrd");
    const size_t required = next_required(g);
    const struct pl_span logged = command_at(g, required);
    grub_put_command(&written, c);
    boot_check(g->p, g->config, pl_wr_end(&written));
    const struct pl_span text = pl_wr_span(&written);
    if (g->expected.p && !pl_span_eq(text, g->expected))
        refuse_difference(g, text, g->expected);
    g->expected = pl_span(NULL, 0);
    if (boot_measure(g->p, PCR_COMMANDS, text) >= 0)
        return false;
    const bool any_arguments = kernel || initrd || strcmp(name, "echo") == 0;
    if (!(any_arguments ? is_named(logged, name) : pl_span_eq(logged, text))) {
        if (grub_depends_on_machine(g, text))
            refuse_difference(g, text, logged);
        return false;
    }
    g->replayed = next_command(g, required + 1);
    if (kernel)
        load_kernel(g, c, required + 1, g->replayed);
    else if (initrd)
        load_initrds(g, c, required + 1, g->replayed);
    for (size_t i = required + 1; i < g->replayed && !kernel && !initrd; i++)
        repeat(g, i);
    return true;
}

bool grub_went_on_with(struct grub *g, const struct grub_command *then)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)GRUB_CONFIG_MAX);
    grub_put_command(&text, then);
    g->expected = command_at(g, g->replayed);
    return pl_span_eq(g->expected, pl_wr_span(&text));
}

/* ---- The whole boot ---- */

/* The log's texts are not authenticated, and another GRUB could measure something else. */
static int check_log(struct grub *g)
{
    for (size_t i = 0; i < g->p->events; i++) {
        struct boot_digest digest;
        if (command_at(g, i).p && boot_digest(g->p, &digest, command_at(g, i)) < 0 &&
            !pl_span_eq(g->p->event[i].digest, PL_ARR(digest.sha256)))
            return boot_refuse(g->p, "this boot",
                               "a command in its log does not have the digest "
                               "that GRUB 2.06 would give it; use Debian 12's GRUB");
    }
    if (g->p->initrd.n || g->p->cmdline.n)
        return boot_refuse(g->p, "this boot",
                           "its GRUB started the kernel as an EFI application, which is not "
                           "predicted; after each update, " BOOT_APPROVE_AFTERWARDS);
    return g->p->status;
}

/* Finds the event of grub.cfg, whose name shows where GRUB sees /boot. */
static size_t find_config(struct grub *g)
{
    for (size_t i = 0; i < g->p->events; i++) {
        const struct pl_span name = file_at(g, i);
        const struct pl_span rest = pl_text_from(name, ")");
        if (pl_span_has_prefix(name, PL_LIT("(")) &&
            !pl_span_has_prefix(name, PL_LIT("(memdisk)")) && ends_with(rest, PL_LIT(CONFIG))) {
            g->device = pl_span(name.p, name.n - rest.n + 1);
            g->boot = pl_span_sub(rest, 1, rest.n - sizeof(CONFIG));
            return i;
        }
    }
    boot_refuse(g->p, "this boot",
                "its GRUB did not read /boot" CONFIG ", and only Debian 12's is predicted; after "
                "each update, " BOOT_APPROVE_AFTERWARDS);
    return 0;
}

static void set_builtin_variables(struct grub *g, struct pl_span config)
{
    static const char *const builtin[][2] = {
        {"grub_platform", "efi"},           {"grub_cpu", "x86_64"},
        {"feature_menuentry_id", "y"},      {"feature_timeout_style", "y"},
        {"feature_default_font_path", "y"}, {"feature_platform_search_hint", "y"},
        {"feature_all_video_module", "y"}};
    const struct pl_span folder = pl_span(config.p, config.n - strlen("/grub.cfg"));
    for (size_t i = 0; i < sizeof(builtin) / sizeof(*builtin); i++)
        grub_set(g, pl_span_str(builtin[i][0]), pl_span_str(builtin[i][1]));
    grub_set(g, PL_LIT("prefix"), folder);
    grub_set(g, PL_LIT("config_directory"), folder);
    grub_set(g, PL_LIT("root"), pl_span_sub(g->device, 1, g->device.n - 2));
    for (size_t i = 0; i < g->variables; i++)
        g->variable[i].exported = true;
}

static int read_config(struct grub *g, struct boot_digest *digest)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    if (boot_read(g->p, &file, g->config, GRUB_CONFIG_MAX) >= 0)
        return g->p->status;
    for (size_t i = 0; i < file.n; i++)
        if (file.p[i] != '\r')
            pl_wr_u8(&g->text, file.p[i]);
    pl_wr_u8(&g->text, 0);
    g->line = (const char *)g->text.p;
    if (boot_check(g->p, g->config, pl_wr_end(&g->text)) < 0 &&
        (strlen(g->line) + 1 != g->text.n ||
         pl_span_has_prefix(pl_wr_span(&file), PL_LIT("\xef\xbb\xbf"))))
        grub_refuse(g, "GRUB reads only UTF-8 without a byte order mark; run update-grub");
    return boot_digest(g->p, digest, pl_wr_span(&file));
}

static void free_grub(struct grub **g)
{
    if (!*g)
        return;
    pl_wr_free(&(*g)->text);
    pl_wr_free(&(*g)->environment);
    free(*g);
}

int boot_predict_grub(struct boot_prediction *p, const char *config)
{
    struct grub *g PL_CLEANUP(free_grub) = calloc(1, sizeof(*g));
    struct boot_digest digest = {0};
    if (!g)
        return boot_check(p, config, PL_FAIL(NO_MEMORY));
    g->p = p;
    g->config = config;
    g->text = pl_wr_heap(GRUB_CONFIG_MAX + 1);
    const size_t config_event = find_config(g);
    if (check_log(g) >= 0 || read_config(g, &digest) >= 0)
        return p->status;
    set_builtin_variables(g, file_at(g, config_event));
    g->replayed = next_command(g, config_event);
    for (size_t i = 0; i < g->replayed; i++)
        if (i == config_event)
            boot_extend(p, PCR_FILES, digest.sha256);
        else
            repeat(g, i);
    grub_run(g);
    const struct pl_span left = command_at(g, next_required(g));
    if (left.p)
        boot_refuse(p, "this boot",
                    "it ran `%.*s`, which the default entry does not; " AFTER_A_BOOT,
                    quoted_bytes(left), (const char *)left.p);
    if (p->status < 0 && g->rewrites_environment)
        tool_note(p->t, "warning: GRUB will rewrite grubenv, so this profile holds for one boot; "
                        "stage again after it");
    return p->status;
}
