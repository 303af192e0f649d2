/* When the maintainer takes a backup, and what it does with it. */
#include "platform/platform.h"
#include "private/replaced.h"
#include "tools/cli/maintained.h"
#include "tools/maintain/maintain.h"
#include "tools/proc.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

/* At the highest rate, so many backups take over two hours. The alert has the same number. */
enum { SCARCE_BACKUPS = 100 };

struct marker {
    char path[PATH_MAX], text[NAME_MAX + 16];
};

/* The newest good backup's name, and a checksum that changes with the command of --after. */
static struct marker marker_of(const struct maintainer *m)
{
    struct marker out;
    const char *slash = strrchr(m->good.path, '/');
    unsigned sum = 0;
    for (const char *c = tool_text(m->t, "after"); c && *c; c++)
        sum = (sum * 257 + (unsigned char)*c) % 65521;
    (void)snprintf(out.path, sizeof(out.path), "%s" TOOL_MAINTAINED_FILE, m->folder);
    (void)snprintf(out.text, sizeof(out.text), "%.255s %u\n", slash ? slash + 1 : "", sum);
    return out;
}

/* A backup that a person has added to the folder was neither rehearsed nor uploaded. */
static bool is_own(const struct maintainer *m)
{
    const struct marker wanted = marker_of(m);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(sizeof(wanted.text));
    return pl_file_read(&text, wanted.path, sizeof(wanted.text)) == PL_OK &&
           pl_span_is(pl_wr_span(&text), wanted.text);
}

static bool mark_as_own(struct maintainer *m)
{
    const struct marker own = marker_of(m);
    const pl_err e = pl_file_write(own.path, pl_span_str(own.text), 0644, PL_FILE_REPLACE);
    return maintain_outcome(m, STEP_BACKUP, e, own.path);
}

static uint64_t saved_size(const struct pl_good_backup *good, const uint8_t *vault_id)
{
    for (size_t i = 0; i < good->vaults; i++)
        if (memcmp(good->vault[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return good->vault[i].log_size;
    return 0;
}

/* The known backup may be gone, so this compares what was read of it. */
static bool is_before(const struct pl_good_backup *good, const struct pl_good_backup *known)
{
    size_t smaller = 0;
    for (size_t i = 0; i < known->vaults; i++)
        smaller += saved_size(good, known->vault[i].vault_id) < known->vault[i].log_size;
    if (good->roster_serial != known->roster_serial)
        return good->roster_serial < known->roster_serial;
    return 2 * smaller > known->vaults;
}

static void find_newest(struct maintainer *m)
{
    const struct pl_good_backup known = m->good;
    if (pl_backup_newest(&m->good, m->folder) != PL_OK)
        m->good = (struct pl_good_backup){0};
    if (!is_before(&m->good, &known))
        return;
    (void)maintain_outcome(m, STEP_VERIFY, PL_FAIL(BACKUP_DAMAGED), known.path);
    m->backup.wanted = m->verify.wanted = true;
}

bool maintain_backup_is_due(struct maintainer *m)
{
    find_newest(m);
    bool due = !is_own(m) || m->good.roster_serial != m->now.serial ||
               maintain_is_older(m->good.date_s, DAY_S);
    for (const struct pl_vault_changes *v = m->now.vault; v < m->now.vault + m->now.vaults; v++) {
        const uint64_t saved = saved_size(&m->good, v->vault_id);
        due |= !saved || v->material > saved ||
               (v->changed > saved && maintain_is_older(m->good.date_s, HOUR_S));
    }
    return due;
}

/* Its subfolders have only a few small files. */
static uint64_t size_of(const char *backup)
{
    DIR *folder = opendir(backup);
    uint64_t bytes = 0;
    struct stat st;
    for (struct dirent *one; folder && (one = readdir(folder));)
        if (fstatat(dirfd(folder), one->d_name, &st, 0) == 0 && S_ISREG(st.st_mode))
            bytes += (uint64_t)st.st_size;
    if (folder)
        closedir(folder);
    return bytes;
}

void maintain_measure_room(struct maintainer *m)
{
    const bool was_scarce = m->room.is_known && m->room.backups < SCARCE_BACKUPS;
    const uint64_t each = size_of(m->good.path);
    struct statvfs disk;
    m->room.is_known = each && statvfs(m->folder, &disk) == 0 && disk.f_blocks > 0;
    if (!m->room.is_known)
        return;
    m->room.backups = (uint64_t)disk.f_bavail * disk.f_frsize / each;
    if (m->room.backups < SCARCE_BACKUPS && !was_scarce)
        maintain_say(m, "room", NULL,
                     "%s has room for only %u more backups, and each deleted key can keep one for "
                     "%d days; enlarge the disk",
                     m->folder, (unsigned)m->room.backups, TOOL_MAINTAINED_DAYS);
}

struct attempt {
    struct maintainer *m;
    bool uploads; /* it has come as far as that */
    pl_err upload;
};

static void on_vault(void *arg, const struct pl_backup_event *event)
{
    const struct attempt *a = arg;
    char id[17] = "";
    if (event->vault_id)
        pl_hex(id, pl_span(event->vault_id, 8));
    if (event->error)
        maintain_say(a->m, "backup", event->error, "%s%s%s: %s", event->path, *id ? ", vault " : "",
                     id, pl_error_message(event->error, event->detail));
}

static void on_damage(void *arg, const struct pl_backup_event *event)
{
    if (event->error && pl_err_code(event->error) == PL_E_BACKUP_DAMAGED)
        on_vault(arg, event);
}

static void on_needed(void *arg, const char *path, const char *name, size_t count, int64_t until_s)
{
    const struct attempt *a = arg;
    char text[TOOL_NEED_SIZE];
    tool_describe_need(text, name, count, until_s);
    maintain_say(a->m, "kept", NULL, "%s %s", path, text);
}

static void on_replaced(void *arg, pl_err error, const char *detail)
{
    const struct attempt *a = arg;
    (void)maintain_outcome(a->m, STEP_REPLACED, error ? error : PL_OK, detail);
}

static pl_err upload(void *arg, const char *path)
{
    struct attempt *a = arg;
    const char *command = tool_text(a->m->t, "after");
    const uint64_t limit_s = tool_number(a->m->t, "wait", HOUR_S);
    char setting[sizeof("PLEIAD_BACKUP=") + PATH_MAX];
    a->uploads = true;
    if (!command)
        return PL_OK;
    (void)snprintf(setting, sizeof(setting), "PLEIAD_BACKUP=%s", path);
    const char *const argv[] = {"/usr/bin/env", setting, "/bin/sh", "-c",
                                command,        "sh",    path,      NULL};
    const int status = tool_proc_finish(argv, (int64_t)limit_s * 1000);
    a->upload = status == 0 ? PL_OK : PL_FAIL(BACKUP_UPLOAD);
    if (status > 0)
        maintain_say(a->m, "upload", a->upload, "%s: the command of --after exited with status %d",
                     path, status);
    if (status < 0)
        maintain_say(a->m, "upload", a->upload,
                     "%s: the command of --after was killed, or did not end within %llu s (--wait)",
                     path, (unsigned long long)limit_s);
    return a->upload;
}

bool maintain_back_up(struct maintainer *m)
{
    struct attempt a = {.m = m, .upload = PL_OK};
    const pl_err e = pl_backup_take(
        m->use.hsm, &(struct pl_backup_order){.folder = m->folder,
                                              .keep = (unsigned)tool_number(m->t, "keep", 0),
                                              .keep_hours = TOOL_MAINTAINED_HOURS,
                                              .keep_days = TOOL_MAINTAINED_DAYS,
                                              .makes_room = true,
                                              .needed = on_needed,
                                              .rehearse = true,
                                              .replaced = on_replaced,
                                              .stored = upload,
                                              .report = on_vault,
                                              .arg = &a});
    const bool unrehearsed = pl_err_code(e) == PL_E_BACKUP_REHEARSAL;
    (void)maintain_outcome(m, STEP_BACKUP, unrehearsed || e == a.upload ? PL_OK : e,
                           pl_hsm_detail());
    if (unrehearsed || a.uploads)
        (void)maintain_outcome(m, STEP_REHEARSAL, unrehearsed ? e : PL_OK, pl_hsm_detail());
    m->room.times_full += pl_err_code(e) == PL_E_DISK_FULL;
    if (a.uploads)
        (void)maintain_outcome(m, STEP_UPLOAD, a.upload, NULL);
    find_newest(m);
    if (e == PL_OK)
        maintain_say(m, "backup", NULL, "%s is complete and rehearsed%s", m->good.path,
                     tool_text(m->t, "after") ? ", and the command of --after has succeeded" : "");
    return e == PL_OK && mark_as_own(m);
}

/* Verifies the backups before or after the newest good one. One that is too damaged to be
 * recognised is not among the good ones. Any other fault is that of an attempt which has been
 * reported. */
static pl_err verify_others(char out_path[static PATH_MAX], struct maintainer *m, bool earlier)
{
    struct attempt a = {.m = m};
    DIR *folder = opendir(m->folder);
    const char *slash = strrchr(m->good.path, '/'), *good = slash ? slash + 1 : "";
    pl_err e = PL_OK;
    for (struct dirent *one; folder && e == PL_OK && (one = readdir(folder));) {
        const int order = strcmp(one->d_name, good);
        if (*one->d_name != '2' || order == 0 || (order < 0) != earlier)
            continue;
        (void)snprintf(out_path, PATH_MAX, "%s/%s", m->folder, one->d_name);
        e = pl_backup_verify(
            &(struct pl_backup_order){.folder = out_path, .report = on_damage, .arg = &a});
        e = pl_err_code(e) == PL_E_BACKUP_DAMAGED ? e : PL_OK;
    }
    if (folder)
        closedir(folder);
    return e;
}

/* Verifies what a new backup would replace. *out_what names the fault. */
static pl_err verify_newest(char out_what[static PATH_MAX], struct maintainer *m)
{
    struct attempt a = {.m = m};
    PL_TRY(verify_others(out_what, m, false));
    (void)snprintf(out_what, PATH_MAX, "%s", m->good.path);
    if (m->good.date_s)
        PL_TRY(pl_backup_verify(
            &(struct pl_backup_order){.folder = out_what, .report = on_vault, .arg = &a}));
    const pl_err e = pl_replaced_verify(m->use.hsm, m->folder);
    (void)snprintf(out_what, PATH_MAX, "%s", pl_hsm_detail());
    return e;
}

/* A disk can damage a backup after its rehearsal. Earlier backups have the keys and KV values that
 * were deleted since. They are many, so they are verified only once a day, and after a failure. */
bool maintain_verify(struct maintainer *m)
{
    char what[PATH_MAX];
    pl_err e = verify_newest(what, m);
    m->backup.wanted |= e != PL_OK && pl_err_code(e) != PL_E_ROSTER_TEAM;
    if (e == PL_OK && (m->verify.failures || m->verify.done_s / DAY_S != time(NULL) / DAY_S))
        e = verify_others(what, m, true);
    return maintain_outcome(m, STEP_VERIFY, e, e == PL_OK ? NULL : what);
}
