/* The table of disks: NAME DEVICE KEY [OPTION,...] on each line. */
#include "platform/input/input.h"
#include "tools/boot/boot.h"

#include <string.h>

enum { TABLE_MAX = 64 * 1024, NAME_LENGTH_MAX = 127, DEFAULT_WAIT_MS = 5 * 60 * 1000 };

static const char blank[] = " \t";

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* This and the next functions return NULL, or why the text was refused. */
static const char *read_device(struct boot_disk *disk, const char *text)
{
    static const char *const tags[][2] = {{"UUID=", "uuid"},
                                          {"PARTUUID=", "partuuid"},
                                          {"LABEL=", "label"},
                                          {"PARTLABEL=", "partlabel"}};
    for (size_t i = 0; i < sizeof(tags) / sizeof(*tags); i++) {
        const char *value = after(text, tags[i][0]);
        if (!value)
            continue;
        value += *value == '"'; /* as blkid prints it */
        (void)snprintf(disk->device, sizeof(disk->device), "/dev/disk/by-%s/%.*s", tags[i][1],
                       (int)strcspn(value, "\""), value);
        return NULL;
    }
    if (*text != '/' || strlen(text) >= sizeof(disk->device))
        return "the device must be an absolute path, or UUID=, PARTUUID=, LABEL= or PARTLABEL=";
    (void)snprintf(disk->device, sizeof(disk->device), "%s", text);
    return NULL;
}

static const char *read_wait(struct boot_disk *disk, const char *text)
{
    uint64_t ms = 0;
    disk->wait_ms = -1;
    if (strcmp(text, "forever") == 0)
        return NULL;
    if (pl_input_duration(&ms, pl_span_str(text)) || ms > INT32_MAX)
        return "write wait=forever, or a duration of at most 24 days such as wait=90s";
    disk->wait_ms = (int64_t)ms;
    return NULL;
}

static const char *read_option(struct boot_disk *disk, const char *text)
{
    if (after(text, "wait="))
        return read_wait(disk, after(text, "wait="));
    if (after(text, "header=/"))
        disk->header = after(text, "header=");
    else if (strcmp(text, "initramfs") == 0)
        disk->initramfs = true;
    else if (strcmp(text, "no-passphrase") == 0)
        disk->no_passphrase = true;
    else if (strcmp(text, "nofail") == 0)
        disk->nofail = true;
    else if (strcmp(text, "discard") == 0)
        disk->flags |= PL_LUKS_DISCARD;
    else if (strcmp(text, "readonly") == 0)
        disk->flags |= PL_LUKS_READ_ONLY;
    else
        return "the options are initramfs, discard, readonly, no-passphrase, nofail, wait=TIME "
               "and header=/PATH";
    return NULL;
}

static const char *check_name(const struct boot_table *table, const char *name)
{
    if (strlen(name) > NAME_LENGTH_MAX || strchr(name, '/') || *name == '.' || *name == '-')
        return "the first field must be a name below /dev/mapper";
    for (size_t i = 0; i < table->n; i++)
        if (strcmp(table->disk[i].name, name) == 0)
            return "an earlier line has this name";
    return table->n < BOOT_DISKS_MAX ? NULL : "the table can have at most 32 disks";
}

static const char *read_line(struct boot_table *table, char *line)
{
    char *rest = NULL;
    const char *name = strtok_r(line, blank, &rest);
    if (!name || *name == '#')
        return NULL;
    const char *device = strtok_r(NULL, blank, &rest);
    const char *key = strtok_r(NULL, blank, &rest);
    if (!key || *key == '#')
        return "write NAME DEVICE KEY [OPTION,...]";
    const char *why = check_name(table, name);
    if (why)
        return why;
    struct boot_disk *disk = &table->disk[table->n++];
    *disk = (struct boot_disk){
        .name = name, .key = key, .flags = PL_LUKS_SAFE_FLAGS, .wait_ms = DEFAULT_WAIT_MS};
    why = read_device(disk, device);
    while (!why) {
        const char *option = strtok_r(NULL, ", \t", &rest);
        if (!option || *option == '#')
            break;
        why = read_option(disk, option);
    }
    return why;
}

int boot_table_read(const struct tool *t, struct boot_table *out, const char *path)
{
    const pl_err e = tool_read(&out->text, path, TABLE_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    if (!pl_input_is_text(pl_wr_span(&out->text)))
        return tool_usage(t, "%s is not a text file", path);
    char *rest = (char *)out->text.p;
    for (unsigned line = 1; rest; line++) {
        const char *why = read_line(out, strsep(&rest, "\n"));
        if (why)
            return tool_usage(t, "%s:%u: %s", path, line, why);
    }
    return -1;
}

int boot_table_select(const struct tool *t, struct boot_table *table, bool initramfs_only)
{
    bool named[BOOT_DISKS_MAX] = {false};
    for (unsigned a = 0; a < t->n_args; a++) {
        size_t i = 0;
        while (i < table->n && strcmp(table->disk[i].name, t->args[a]) != 0)
            i++;
        if (i == table->n)
            return tool_usage(t, "lukstab has no disk called %s", t->args[a]);
        named[i] = true;
    }
    size_t kept = 0;
    for (size_t i = 0; i < table->n; i++)
        if ((named[i] || !t->n_args) && (table->disk[i].initramfs || !initramfs_only))
            table->disk[kept++] = table->disk[i];
    table->n = kept;
    return -1;
}
