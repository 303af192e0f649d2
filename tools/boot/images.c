/* The digests under which a separate kernel, initramfs and command line are measured. */
#include "platform/input/input.h"
#include "tools/boot/predict.h"

#include <stdlib.h>
#include <string.h>

enum { ENTRY_MAX = 64 * 1024, LAST_UNPADDED_VERSION = 256, CPIO_ALIGNMENT = 4 };

/* ---- The three digests ---- */

struct sources {
    char kernel[PATH_MAX], initrd[BOOT_INITRDS_MAX][PATH_MAX];
    size_t initrds;
};

int boot_digest_kernel(struct boot_prediction *p, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    if (boot_read(p, &file, path, BOOT_IMAGE_MAX) >= 0)
        return p->status;
    if (boot_pe_section(pl_wr_span(&file), ".linux").n)
        return boot_refuse(p, path,
                           "it is a unified kernel image, which cannot be predicted as a plain "
                           "kernel; let the firmware or systemd-boot's folder EFI/Linux start it");
    return boot_authenticode(p, &p->images->kernel, pl_wr_span(&file), path);
}

static int digest_initrds(struct boot_prediction *p, const struct sources *s)
{
    struct pl_wr file[BOOT_INITRDS_MAX] = {0};
    struct pl_span part[BOOT_INITRDS_MAX];
    for (size_t i = 0; i < s->initrds; i++) {
        boot_read(p, &file[i], s->initrd[i], BOOT_IMAGE_MAX);
        part[i] = pl_wr_span(&file[i]);
        if (file[i].n % CPIO_ALIGNMENT && boot_systemd_boot_version(p) > LAST_UNPADDED_VERSION)
            boot_refuse(p, s->initrd[i],
                        "this systemd-boot may pad it, which is not predicted; pad the file with "
                        "`truncate -s %%4`, or " BOOT_APPROVE_AFTERWARDS);
    }
    p->images->initrd.given = true;
    boot_check(p, s->initrd[0], pl_sha256(p->crypto, p->images->initrd.sha256, part, s->initrds));
    for (size_t i = 0; i < s->initrds; i++)
        pl_wr_free(&file[i]);
    return p->status;
}

/* The load options are UTF-16 with a terminator. */
int boot_digest_cmdline(struct boot_prediction *p)
{
    uint8_t wide[2 * sizeof(p->images->cmdline_text)] = {0};
    const size_t n = strlen(p->images->cmdline_text);
    for (size_t i = 0; i < n && p->status < 0; i++) {
        wide[2 * i] = (uint8_t)p->images->cmdline_text[i];
        if (wide[2 * i] > '~')
            p->status = tool_usage(p->t, "only a kernel command line in ASCII can be predicted");
    }
    return boot_digest(p, &p->images->cmdline, pl_span(wide, 2 * (n + 1)));
}

/* ---- A boot entry (Boot Loader Specification, type 1) ---- */

struct entry {
    char root[PATH_MAX];
    struct pl_wr initrds, options; /* the two halves of the command line */
};

static void entry_free(struct entry *entry)
{
    pl_wr_free(&entry->initrds);
    pl_wr_free(&entry->options);
}

static bool locate(char out[static PATH_MAX], const struct entry *entry, const char *value)
{
    const int n = snprintf(out, PATH_MAX, "%s/%s", entry->root, value);
    for (char *p = strchr(out, '\\'); p; p = strchr(p, '\\'))
        *p = '/';
    return n < PATH_MAX;
}

/* systemd-boot names each initramfs on the command line, as an EFI path. */
static void put_initrd_option(struct pl_wr *w, const char *path)
{
    pl_wr_str(w, w->n ? " initrd=" : "initrd=");
    for (path += strspn(path, "/\\"); *path; path += strspn(path, "/\\")) {
        const size_t n = strcspn(path, "/\\");
        pl_wr_u8(w, '\\');
        pl_wr_bytes(w, pl_span(path, n));
        path += n;
    }
}

static bool read_entry_line(struct entry *entry, struct sources *s, char *line)
{
    char *value = NULL;
    const char *key = strtok_r(line, " \t", &value);
    if (!key)
        return true;
    value += strspn(value, " \t");
    size_t n = pl_trimmed(pl_span_str(value)).n;
    if (n >= 2 && value[0] == '"' && value[n - 1] == '"') {
        value++;
        n -= 2;
    }
    value[n] = '\0';
    if (n && strcmp(key, "linux") == 0)
        return locate(s->kernel, entry, value);
    if (n && strcmp(key, "initrd") == 0) {
        put_initrd_option(&entry->initrds, value);
        return s->initrds < BOOT_INITRDS_MAX && locate(s->initrd[s->initrds++], entry, value);
    }
    if (n && strcmp(key, "options") == 0) {
        pl_wr_u8(&entry->options, ' ');
        pl_wr_str(&entry->options, value);
    }
    return true;
}

static int read_entry(const struct tool *t, struct boot_images *images, struct sources *s,
                      const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct entry entry PL_CLEANUP(entry_free) = {.initrds = pl_wr_heap(ENTRY_MAX),
                                                 .options = pl_wr_heap(ENTRY_MAX)};
    const pl_err e = tool_read(&text, path, ENTRY_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    char *end = realpath(path, entry.root) ? strstr(entry.root, "/loader/entries/") : NULL;
    if (!end)
        return tool_usage(t, "%s is not in loader/entries of a boot partition", path);
    *end = '\0';
    char *rest = (char *)text.p;
    for (unsigned line = 1; rest; line++)
        if (!read_entry_line(&entry, s, strsep(&rest, "\n")))
            return tool_usage(t, "%s:%u: the path is too long, or follows 8 others", path, line);
    if (!s->kernel[0] || !s->initrds)
        return tool_usage(t, "%s needs a linux line and an initrd line", path);
    pl_wr_bytes(&entry.initrds, pl_wr_span(&entry.options));
    if (pl_wr_end(&entry.initrds) != PL_OK || entry.initrds.n >= sizeof(images->cmdline_text))
        return tool_usage(t, "%s: the command line is longer than 4095 bytes", path);
    memcpy(images->cmdline_text, entry.initrds.p, entry.initrds.n);
    images->cmdline.given = true;
    return -1;
}

static int read_options(const struct tool *t, struct boot_images *images, struct sources *s)
{
    const char *kernel = tool_text(t, "kernel");
    const char *cmdline = tool_text(t, "cmdline");
    if (tool_nth(t, "initrd", BOOT_INITRDS_MAX) ||
        (cmdline && strlen(cmdline) >= sizeof(images->cmdline_text)))
        return tool_usage(t, "give at most 8 times --initrd, and 4095 bytes of --cmdline");
    (void)snprintf(s->kernel, PATH_MAX, "%s", kernel ? kernel : "");
    for (; tool_nth(t, "initrd", (unsigned)s->initrds); s->initrds++)
        (void)snprintf(s->initrd[s->initrds], PATH_MAX, "%s",
                       tool_nth(t, "initrd", (unsigned)s->initrds));
    images->cmdline.given = cmdline != NULL;
    (void)snprintf(images->cmdline_text, sizeof(images->cmdline_text), "%s",
                   cmdline ? cmdline : "");
    return -1;
}

int boot_predict_files(struct boot_prediction *p, const char *entry)
{
    struct sources s = {.initrds = 0};
    p->status = entry ? read_entry(p->t, p->images, &s, entry) : read_options(p->t, p->images, &s);
    if (s.kernel[0])
        boot_digest_kernel(p, s.kernel);
    if (p->status < 0 && s.initrds)
        digest_initrds(p, &s);
    if (p->images->cmdline.given)
        boot_digest_cmdline(p);
    for (size_t i = 0; i < p->events; i++)
        boot_repeat(p, &p->event[i]);
    return p->status;
}
