/* What systemd-stub 252 measures when it starts the kernel of a unified kernel image. */
#include "platform/input/input.h"
#include "tools/boot/predict.h"

#include <dirent.h>
#include <string.h>
#include <strings.h>

enum { CPIO_FOLDER = 040555, CPIO_FILE = 0100444 };

static void pad(struct pl_wr *w) { pl_wr_zeros(w, -w->n & 3); }

/* One member in cpio's "newc" format. The stub writes the trailer's digits in upper case. */
static void put_member(struct pl_wr *w, unsigned inode, unsigned mode, const char *name,
                       struct pl_span data)
{
    const size_t fields[] = {inode, mode, 0, 0, 1, 0, data.n, 0, 0, 0, 0, strlen(name) + 1, 0};
    pl_wr_str(w, "070701");
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        char hex[sizeof(size_t) * 2 + 1];
        (void)snprintf(hex, sizeof(hex), inode ? "%08zx" : "%08zX", fields[i]);
        pl_wr_str(w, hex);
    }
    pl_wr_bytes(w, pl_span(name, strlen(name) + 1));
    pad(w);
    pl_wr_bytes(w, data);
    pad(w);
}

/* The stub appends an archive to the initramfs for each of two sections. */
static int digest_initrd(struct boot_prediction *p, struct pl_span file)
{
    static const char *const extra[][2] = {{".pcrsig", ".extra/tpm2-pcr-signature.json"},
                                           {".pcrpkey", ".extra/tpm2-pcr-public-key.pem"}};
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(BOOT_IMAGE_MAX);
    pl_wr_bytes(&all, boot_pe_section(file, ".initrd"));
    for (size_t i = 0; i < sizeof(extra) / sizeof(*extra); i++) {
        const struct pl_span section = boot_pe_section(file, extra[i][0]);
        if (!section.n)
            continue;
        pad(&all);
        put_member(&all, 1, CPIO_FOLDER, ".extra", PL_LIT(""));
        put_member(&all, 2, CPIO_FILE, extra[i][1], section);
        put_member(&all, 0, 0, "TRAILER!!!", PL_LIT(""));
    }
    boot_check(p, "the initramfs", pl_wr_end(&all));
    return boot_digest(p, &p->images->initrd, pl_wr_span(&all));
}

/* The stub turns control characters into spaces, and removes those at the end. */
static int digest_cmdline(struct boot_prediction *p, struct pl_span section, const char *path)
{
    char *text = p->images->cmdline_text;
    size_t n = strnlen((const char *)section.p, section.n);
    if (n >= sizeof(p->images->cmdline_text))
        return boot_refuse(p, path, "its command line is longer than 4095 bytes; shorten it");
    for (size_t i = 0; i < n; i++)
        text[i] = (char)(section.p[i] < ' ' ? ' ' : section.p[i]);
    while (n && text[n - 1] == ' ')
        text[--n] = '\0';
    return boot_digest_cmdline(p);
}

static void measure_sections(struct boot_prediction *p, struct pl_span file)
{
    static const char *const names[] = {".linux",  ".osrel", ".cmdline", ".initrd",
                                        ".splash", ".dtb",   ".pcrpkey"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const struct pl_span section = boot_pe_section(file, names[i]);
        if (section.n) {
            boot_measure(p, PCR_STUB, pl_span(names[i], strlen(names[i]) + 1));
            boot_measure(p, PCR_STUB, section);
        }
    }
}

static int check_image(struct boot_prediction *p, struct pl_span file, const char *path)
{
    const struct pl_span stub = boot_pe_section(file, ".sdmagic");
    if (!boot_pe_section(file, ".linux").n || !boot_pe_section(file, ".initrd").n ||
        !boot_pe_section(file, ".cmdline").n)
        return boot_refuse(p, path,
                           "it is not a unified kernel image with the sections .linux, .initrd "
                           "and .cmdline; build it with all three");
    if (!pl_text_from(stub, "systemd-stub 252").n)
        return boot_refuse(p, path,
                           "only the measurements of systemd-stub 252 are known, so this image "
                           "cannot be predicted; " BOOT_APPROVE_AFTERWARDS);
    return p->status;
}

static void check_folder(struct boot_prediction *p, const char *folder)
{
    DIR *list = opendir(folder);
    if (!list)
        return;
    for (const struct dirent *file = readdir(list); file; file = readdir(list)) {
        const char *suffix = strrchr(file->d_name, '.');
        if (suffix && (strcasecmp(suffix, ".cred") == 0 || strcasecmp(suffix, ".raw") == 0))
            boot_refuse(p, folder,
                        "credentials and system extensions such as %s are not predicted; move "
                        "them into the image's initramfs",
                        file->d_name);
    }
    (void)closedir(list);
}

/* The stub would add these files to the initramfs. */
static int check_companions(struct boot_prediction *p, const char *path)
{
    char folder[PATH_MAX + sizeof("/loader/credentials")];
    (void)snprintf(folder, sizeof(folder), "%s.extra.d", path);
    check_folder(p, folder);
    for (const char *efi = strcasestr(path, "/EFI/"); efi; efi = strcasestr(efi + 1, "/EFI/")) {
        (void)snprintf(folder, sizeof(folder), "%.*s/loader/credentials", (int)(efi - path), path);
        check_folder(p, folder);
    }
    return p->status;
}

/* PCR 12 may hold only the embedded command line, which systemd-boot passes to the stub. */
static int check_this_boot(struct boot_prediction *p)
{
    for (const struct pl_event *event = p->image; event < p->event + p->events; event++)
        if (event->index >= PCR_OPTIONS && event->index <= PCR_OPTIONS + 1 &&
            !(p->systemd_boot && pl_span_eq(event->digest, p->cmdline)))
            return boot_refuse(p, "this boot",
                               "its unified kernel image was given a command line, credentials or "
                               "system extensions from outside; boot it once without them");
    return p->status;
}

int boot_digest_unified(struct boot_prediction *p, const char *path)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = {0};
    if (boot_read(p, &contents, path, BOOT_IMAGE_MAX) >= 0)
        return p->status;
    const struct pl_span file = pl_wr_span(&contents);
    if (boot_authenticode(p, &p->images->unified, file, path) >= 0 ||
        check_image(p, file, path) >= 0 || check_companions(p, path) >= 0)
        return p->status;
    boot_authenticode(p, &p->images->kernel, boot_pe_section(file, ".linux"), "its section .linux");
    digest_initrd(p, file);
    digest_cmdline(p, boot_pe_section(file, ".cmdline"), path);
    measure_sections(p, file);
    return p->status;
}

int boot_predict_unified(struct boot_prediction *p, const char *path)
{
    if (check_this_boot(p) >= 0 || boot_digest_unified(p, path) >= 0)
        return p->status;
    for (size_t i = 0; i < p->events; i++)
        if (p->event[i].index != PCR_STUB)
            boot_repeat(p, &p->event[i]);
    return p->status;
}
