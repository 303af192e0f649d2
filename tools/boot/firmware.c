/* What the firmware and systemd-boot will start next. */
#include "platform/input/input.h"
#include "tools/boot/predict.h"

#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define GLOBAL_GUID "8be4df61-93ca-11d2-aa0d-00e098032b8c"
#define LOADER_GUID "4a67b082-0a4c-41cf-b6c7-440b29bb8c4f" /* the Boot Loader Interface */

enum { PCR_CONFIGURATION = 1, VARIABLE_MAX = 64 * 1024, ATTRIBUTE_BYTES = 4, GUID_BYTES = 16 };
enum { LOAD_EVENT_BYTES = 32, NODE_HEADER_BYTES = 4, FILE_PATH_NODE = 0x0404 };

/* ---- Applications ---- */

bool boot_find_in_esp(const struct boot_prediction *p, char out[static PATH_MAX], const char *name)
{
    static const char *const mounts[] = {"/boot/efi", "/efi", "/boot"};
    name += strspn(name, "/");
    for (size_t i = 0; i < sizeof(mounts) / sizeof(*mounts) && *name; i++)
        if (snprintf(out, PATH_MAX, "%s%s/%s", p->root, mounts[i], name) < PATH_MAX &&
            tool_exists(out))
            return true;
    return false;
}

/* Appends UTF-16 up to its terminator. Characters beyond ASCII become '?'. */
static void put_narrow(struct pl_wr *out, struct pl_span wide)
{
    struct pl_rd r = pl_rd(wide);
    for (uint16_t c = pl_rd_le16(&r); c; c = pl_rd_le16(&r))
        pl_wr_u8(out, c == '\\' ? '/' : c > '~' ? '?' : (uint8_t)c);
}

/* Finds the file in the device path of a UEFI_IMAGE_LOAD_EVENT. */
static bool find_application(const struct boot_prediction *p, char out[static PATH_MAX],
                             const struct pl_event *event)
{
    char name[PATH_MAX] = "";
    struct pl_wr w = pl_wr_fixed(name, sizeof(name) - 1);
    struct pl_rd r = pl_rd(event->data);
    pl_rd_bytes(&r, LOAD_EVENT_BYTES);
    while (!r.bad && pl_rd_left(&r)) {
        const uint16_t type = pl_rd_le16(&r);
        const struct pl_span node = pl_rd_bytes(&r, (size_t)pl_rd_le16(&r) - NODE_HEADER_BYTES);
        if (type == FILE_PATH_NODE) {
            pl_wr_u8(&w, '/');
            put_narrow(&w, node);
        }
    }
    return boot_find_in_esp(p, out, name);
}

int boot_check_loaders(struct boot_prediction *p)
{
    for (const struct pl_event *event = p->event; event <= p->image; event++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
        struct boot_digest now;
        char path[PATH_MAX];
        const bool kernel = p->kind != BOOT_GRUB && pl_span_eq(event->digest, p->image->digest);
        if (kernel || !boot_is_application(event) || !find_application(p, path, event))
            continue;
        if (boot_read(p, &file, path, BOOT_IMAGE_MAX) >= 0 ||
            boot_authenticode(p, &now, pl_wr_span(&file), path) >= 0)
            break;
        if (!pl_span_eq(event->digest, PL_ARR(now.sha256)))
            return boot_refuse(p, path,
                               "this boot loader was replaced since the boot, and what the new "
                               "one measures is unknown; reboot with the passphrase, and predict "
                               "again");
    }
    return p->status;
}

/* ---- The boot order ---- */

/* The value of a variable, or an empty span. Free *file in either case. */
static struct pl_span read_variable(const struct boot_prediction *p, struct pl_wr *file,
                                    const char *name, const char *guid)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/sys/firmware/efi/efivars/%s-%s", p->root, name, guid) >=
            PATH_MAX ||
        !tool_exists(path) || pl_input_read_bytes(file, path, VARIABLE_MAX) != PL_OK ||
        file->n < ATTRIBUTE_BYTES)
        return PL_LIT("");
    return pl_span_sub(pl_wr_span(file), ATTRIBUTE_BYTES, file->n - ATTRIBUTE_BYTES);
}

/* The value in the log's UEFI_VARIABLE_DATA of this name, or an empty span. */
static struct pl_span logged_variable(const struct boot_prediction *p, const char *name)
{
    for (const struct pl_event *event = p->event; event < p->image; event++) {
        char logged[sizeof("BootOrder")] = "";
        struct pl_wr w = pl_wr_fixed(logged, sizeof(logged) - 1);
        struct pl_rd r = pl_rd(event->data);
        pl_rd_bytes(&r, GUID_BYTES);
        const size_t characters = pl_rd_le32(&r);
        pl_rd_le32(&r);
        const size_t bytes = pl_rd_le32(&r);
        pl_rd_le32(&r);
        put_narrow(&w, pl_rd_bytes(&r, 2 * characters));
        const struct pl_span value = pl_rd_bytes(&r, bytes);
        if (event->index == PCR_CONFIGURATION && !r.bad && !w.bad && strcmp(logged, name) == 0)
            return value;
    }
    return PL_LIT("");
}

/* The first option in the value of BootOrder, BootNext or BootCurrent, or -1. */
static int first_option(struct pl_span value)
{
    struct pl_rd r = pl_rd(value);
    return value.n >= 2 ? pl_rd_le16(&r) : -1;
}

static int read_option(const struct boot_prediction *p, const char *name)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    return first_option(read_variable(p, &file, name, GLOBAL_GUID));
}

static bool option_changed(const struct boot_prediction *p, int option)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    char name[sizeof("Boot0000")];
    (void)snprintf(name, sizeof(name), "Boot%04X", (uint16_t)option);
    const struct pl_span was = logged_variable(p, name);
    return was.n && !pl_span_eq(was, read_variable(p, &file, name, GLOBAL_GUID));
}

static int check_boot_order(struct boot_prediction *p)
{
    const int current = read_option(p, "BootCurrent");
    const int next = read_option(p, "BootNext");
    const int first = read_option(p, "BootOrder");
    const int was_first = first_option(logged_variable(p, "BootOrder"));
    const int chosen = next >= 0 ? next : first;
    if (current < 0 || chosen < 0)
        return -1;
    if (option_changed(p, current) || (chosen != current && (next >= 0 || first != was_first)))
        return boot_refuse(p, "the firmware",
                           "its boot options changed since this boot; name what it will start "
                           "with --entry, --uki or --grub-config");
    if (chosen != current)
        tool_note(p->t,
                  "warning: this assumes that the firmware starts Boot%04X again, although "
                  "Boot%04X is first in its order",
                  (unsigned)current, (unsigned)first);
    return -1;
}

/* ---- systemd-boot ---- */

unsigned long boot_systemd_boot_version(const struct boot_prediction *p)
{
    static const char name[] = "systemd-boot ";
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    char info[sizeof(name) + 16] = "";
    struct pl_wr w = pl_wr_fixed(info, sizeof(info) - 1);
    put_narrow(&w, read_variable(p, &file, "LoaderInfo", LOADER_GUID));
    return strncmp(info, name, strlen(name)) == 0 ? strtoul(info + strlen(name), NULL, 10) : 0;
}

/* Starts `bootctl list` with its output on the descriptor. Returns its process, or -1. */
static pid_t start_bootctl(const struct boot_prediction *p, int output)
{
    char words[][PATH_MAX + sizeof("--root=")] = {"bootctl", "list", "--no-pager", ""};
    char *const argv[] = {words[0], words[1], words[2], *p->root ? words[3] : NULL, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid = -1;
    (void)snprintf(words[3], sizeof(words[3]), "--root=%s", p->root);
    if (setenv("SYSTEMD_COLORS", "0", 1) != 0 || setenv("SYSTEMD_URLIFY", "0", 1) != 0 ||
        posix_spawn_file_actions_init(&actions) != 0)
        return -1;
    if (posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO) != 0 ||
        posix_spawnp(&pid, argv[0], &actions, NULL, argv, environ) != 0)
        pid = -1;
    posix_spawn_file_actions_destroy(&actions);
    return pid;
}

/* Version 252 marks the default entry only in its text, not in its JSON. Versions after 256
 * follow the path by a description of its partition. */
static void read_default(FILE *list, char out[static PATH_MAX])
{
    char line[PATH_MAX];
    bool is_default = false;
    while (fgets(line, sizeof(line), list)) {
        const char *text = line + strspn(line, " ");
        line[strcspn(line, "\n")] = '\0';
        if (strncmp(text, "title: ", strlen("title: ")) == 0)
            is_default = strstr(text, " (default)") != NULL;
        if (is_default && strncmp(text, "source: ", strlen("source: ")) == 0)
            (void)snprintf(out, PATH_MAX, "%s", text + strlen("source: "));
    }
    char *partition = strstr(out, " (on the ");
    if (partition)
        *partition = '\0';
}

static bool ask_bootctl(const struct boot_prediction *p, char out[static PATH_MAX])
{
    int ends[2];
    int status = -1;
    *out = '\0';
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    const pid_t pid = start_bootctl(p, ends[1]);
    close(ends[1]);
    FILE *list = fdopen(ends[0], "r");
    if (list) {
        read_default(list, out);
        (void)fclose(list);
    } else {
        close(ends[0]);
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0 && *out &&
           !strstr(out, "/efivars/");
}

int boot_find_default(struct boot_prediction *p, char out[static PATH_MAX])
{
    if (check_boot_order(p) >= 0)
        return p->status;
    if (p->kind == BOOT_GRUB)
        (void)snprintf(out, PATH_MAX, "%s/boot/grub/grub.cfg", p->root);
    else if (p->systemd_boot && !ask_bootctl(p, out))
        return boot_refuse(p, "systemd-boot",
                           "`bootctl list` names no file as the default entry; give --entry or "
                           "--uki");
    else if (!p->systemd_boot && (p->kind != BOOT_UNIFIED || !find_application(p, out, p->image)))
        return boot_refuse(p, "this boot",
                           "the files that the firmware started are unknown; give --uki, or "
                           "--kernel, --initrd and --cmdline");
    return -1;
}
