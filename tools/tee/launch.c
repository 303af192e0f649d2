/* pleiad tee launch: puts a container's digest into the evidence, and has Podman run it. */
#include "tools/tee/tee.h"

#include "platform/platform.h"
#include "platform/tee/container.h"
#include "tools/cli/container.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define INSIDE "/run/pleiad" /* where the container finds the launcher's files */
#define ROOT_DATA "/var/lib/containers"
#define ROOT_CACHE ROOT_DATA "/cache"

enum { WORDS_MAX = TOOL_VALUES_MAX + PL_TEE_MEASURED_MAX + 32 };

struct command {
    char *word[WORDS_MAX + 1];
    size_t n;
    bool failed;
};

static void free_command(struct command *c)
{
    while (c->n)
        free(c->word[--c->n]);
}

__attribute__((format(printf, 2, 3))) static void add(struct command *c, const char *format, ...)
{
    va_list arguments;
    PL_ASSERT(c->n < WORDS_MAX);
    va_start(arguments, format);
    if (vasprintf(&c->word[c->n], format, arguments) < 0)
        c->failed = true;
    else
        c->n++;
    va_end(arguments);
}

static const char *setting(const char *variable, const char *otherwise)
{
    const char *value = getenv(variable);
    return value && *value ? value : otherwise;
}

/* If the file of this setting exists, the container can read it and finds it by the same setting.
 */
static void share(struct command *c, const char *variable, const char *otherwise)
{
    char path[PATH_MAX];
    const char *name = strrchr(otherwise, '/') ? strrchr(otherwise, '/') + 1 : otherwise;
    if (!realpath(setting(variable, otherwise), path))
        return;
    add(c, "--volume=%s:" INSIDE "/%s:ro", path, name);
    add(c, "--env=%s=" INSIDE "/%s", variable, name);
}

/* The image's user may be another than root. It gets the device's group if that suffices. */
static void share_tpm_device(struct command *c, const char *path)
{
    const mode_t usable = S_IRGRP | S_IWGRP;
    struct stat st;
    add(c, "--device=%s", path);
    if (stat(path, &st) == 0 && (st.st_mode & usable) == usable)
        add(c, "--group-add=%u", st.st_gid);
    else
        add(c, "--cap-add=DAC_OVERRIDE");
}

static void share_tpm(struct command *c, const struct pl_tee_self *self)
{
    const char *address = setting("PLEIAD_TPM", "device:/dev/tpmrm0");
    char pcrs[4 * PL_TEE_MEASUREMENTS_MAX] = "";
    struct pl_wr w = pl_wr_fixed(pcrs, sizeof(pcrs) - 1);
    for (size_t i = 1; i < self->measurements; i++) { /* the first is their digest */
        pl_wr_str(&w, self->measurement[i].name + strlen("pcr"));
        pl_wr_u8(&w, ',');
    }
    if (strncmp(address, "device:", strlen("device:")) == 0)
        share_tpm_device(c, address + strlen("device:"));
    add(c, "--env=PLEIAD_TPM=%s", address);
    add(c, "--env=PLEIAD_TPM_PCRS=%s15", pcrs);
    add(c, "--env=PLEIAD_TPM_KEY");
    add(c, "--env=PLEIAD_TPM_INPUT_PCR");
    share(c, "PLEIAD_TPM_CERTIFICATE", "/etc/pleiad/tpm.pem");
}

static void share_tee(struct command *c, const struct pl_tee_self *self)
{
    share(c, "PLEIAD_RUNTIME_LOG", pl_tee_runtime_log());
    if (strcmp(self->tee, "tpm") == 0) {
        share_tpm(c, self);
        return;
    }
    /* Podman's AppArmor profile denies writes below /sys, so the reports are mounted elsewhere.
     * Only root owns the reports. */
    add(c, "--volume=%s:" INSIDE "/reports", pl_tee_reports());
    add(c, "--env=PLEIAD_TSM_REPORTS=" INSIDE "/reports");
    add(c, "--cap-add=DAC_OVERRIDE");
    if (strcmp(self->tee, "tdx") == 0) {
        add(c, "--device=/dev/tdx_guest");
        return;
    }
    add(c, "--device=/dev/sev-guest");
    share(c, "PLEIAD_SNP_CERTIFICATES", "/etc/pleiad/snp.pem");
    share(c, "PLEIAD_SNP_COLLATERAL", "/etc/pleiad/collateral");
}

/* The container gets the bytes that were measured, from copies in the store. */
static pl_err share_input(struct command *c, const struct pl_tee_files *files, const char *store)
{
    char list[PL_TEE_MEASURED_MAX * (sizeof(INSIDE "/measured/") + PL_TEE_FILE_NAME_MAX)] = "";
    struct pl_wr w = pl_wr_fixed(list, sizeof(list) - 1);
    for (size_t i = 0; i < files->n; i++) {
        char path[PATH_MAX + 32];
        (void)snprintf(path, sizeof(path), "%s/measured-%zu", store, i);
        PL_TRY(pl_file_write(path, files->file[i].bytes, 0644, PL_FILE_REPLACE));
        add(c, "--volume=%s:" INSIDE "/measured/%s:ro", path, files->file[i].name);
        pl_wr_str(&w, i ? ":" INSIDE "/measured/" : INSIDE "/measured/");
        pl_wr_str(&w, files->file[i].name);
    }
    add(c, "--env=PLEIAD_MEASURED=%s", list);
    return PL_OK;
}

/* Podman checks an image when it pulls it, and then trusts its store. A store on a disk would let
 * the host, or an earlier boot, change what runs under this digest. */
static bool is_private_memory(const char *path)
{
    struct statfs fs;
    struct stat st;
    return statfs(path, &fs) == 0 && fs.f_type == TMPFS_MAGIC && stat(path, &st) == 0 &&
           st.st_uid == geteuid() && !(st.st_mode & (S_IWGRP | S_IWOTH));
}

/* Root's cache has a fixed path, so this process gets an empty folder in memory there. If that path
 * is missing on a read-only system, Podman keeps the cache in memory by itself. */
static bool hide_root_cache(void)
{
    if ((mkdir(ROOT_DATA, 0755) != 0 && errno != EEXIST) ||
        (mkdir(ROOT_CACHE, 0700) != 0 && errno != EEXIST))
        return errno == EROFS;
    return unshare(CLONE_NEWNS) == 0 && mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
           mount("tmpfs", ROOT_CACHE, "tmpfs", MS_NOSUID | MS_NODEV, "mode=700") == 0;
}

/* Podman trusts two more places than its store. It checks a layer only while it writes it to
 * TMPDIR, and its cache of digests can tell it to use one layer for another. */
static int confine_podman(struct tool *t, const char *store)
{
    if (setenv("TMPDIR", store, 1) != 0 || setenv("XDG_DATA_HOME", store, 1) != 0)
        return tool_fail(t, store, PL_FAIL(NO_MEMORY));
    if (geteuid() == 0 && !hide_root_cache())
        return tool_fail_with(t, ROOT_CACHE, pl_file_err(errno),
                              "cannot mount a tmpfs over Podman's cache; run the launcher with "
                              "CAP_SYS_ADMIN, which Podman needs too");
    return TOOL_DONE;
}

/* Podman reads a name such as oci:PATH@sha256:HEX as a file's name, and checks no digest. After
 * "docker://" every name is that of an image in a registry. */
static int run_podman(struct tool *t, const struct pl_tee_self *self,
                      const struct pl_tee_files *input, const char *store)
{
    static const char *const passed[] = {"env", "volume"};
    struct command c PL_CLEANUP(free_command) = {0};
    add(&c, "podman");
    add(&c, "--root=%s/images", store);
    add(&c, "--runroot=%s/run", store);
    add(&c, "run");
    add(&c, "--rm");
    add(&c, "--network=host");
    for (size_t i = 0; i < sizeof(passed) / sizeof(*passed); i++)
        for (unsigned k = 0; tool_nth(t, passed[i], k); k++)
            add(&c, "--%s=%s", passed[i], tool_nth(t, passed[i], k));
    share_tee(&c, self);
    const pl_err e = share_input(&c, input, store);
    add(&c, "docker://%s", t->args[0]);
    if (e != PL_OK || c.failed)
        return tool_fail(t, store, e != PL_OK ? e : PL_FAIL(NO_MEMORY));
    execvp(c.word[0], c.word);
    return tool_fail_with(t, c.word[0], pl_file_err(errno), "install the package podman");
}

/* Two launchers that both found the register empty would extend it twice. */
static int record(struct tool *t, const struct pl_tee_self *self, const uint8_t *image)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s", pl_tee_runtime_log());
    const char *folder = dirname(path);
    (void)mkdir(folder, 0755);
    const int lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0)
        return tool_fail(t, folder, pl_file_err(errno));
    const pl_err e =
        flock(lock, LOCK_EX) == 0 ? pl_tee_record_image(self, image) : pl_file_err(errno);
    close(lock);
    return e == PL_OK ? TOOL_DONE : tool_tee_fail(t, t->args[0], e);
}

int tool_tee_launch(struct tool *t, const struct pl_tee_self *self,
                    const struct pl_tee_files *input)
{
    const char *given = tool_text(t, "store") ? tool_text(t, "store") : "/run/pleiad-container";
    uint8_t image[TOOL_IMAGE_BYTES];
    char store[PATH_MAX];
    if (!tool_image_read(t, image, t->args[0]))
        return TOOL_USAGE;
    if (!isalnum((unsigned char)*t->args[0]) || !strchr(t->args[0], '@'))
        return tool_usage(t, "say where the image is, as REGISTRY/NAME@sha256:HEX");
    if ((mkdir(given, 0700) != 0 && errno != EEXIST) || !realpath(given, store))
        return tool_fail(t, given, pl_file_err(errno));
    if (!is_private_memory(store))
        return tool_usage(t,
                          "others could change an image in %s; give --store a folder on a tmpfs "
                          "that only you can write",
                          store);
    int code = confine_podman(t, store);
    if (code == TOOL_DONE)
        code = record(t, self, image);
    return code == TOOL_DONE ? run_podman(t, self, input, store) : code;
}
