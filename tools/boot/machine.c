/* The machine's folder: its settings, measured input and disks. */
#include "platform/input/input.h"
#include "private/customers.h"
#include "tools/boot/boot.h"
#include "tools/job.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value && *value;
}

static bool may_be_customer_anchor(const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const pl_err e = pl_input_read(&text, path, TOOL_FILE_MAX);
    if (e != PL_OK)
        return pl_err_code(e) != PL_E_FILE_MISSING && !boot_machine_has_tpm();
    return pl_is_customer_anchor((struct pl_bytes){text.p, text.n});
}

static bool lists_customer_anchor(const char *paths, const char *name)
{
    char path[PATH_MAX];
    for (struct pl_span item; pl_text_item(&item, &paths, ":");) {
        (void)snprintf(path, sizeof(path), "%.*s", (int)item.n, (const char *)item.p);
        const char *slash = strrchr(path, '/');
        if (strcmp(slash ? slash + 1 : path, name) == 0 && may_be_customer_anchor(path))
            return true;
    }
    return false;
}

/* A simulated TEE supplies its measured files itself. */
static bool measures_customer_anchor(const struct boot_machine *m)
{
    const void *text = NULL;
    size_t n = 0;
    return m->app && pl_app_measured(m->app, m->settings.anchor, &text, &n) &&
           pl_is_customer_anchor((struct pl_bytes){text, n});
}

/* The operator has the console and the disks of a customer's machine, and can make any later step
 * fail. This therefore reads only files, and one that cannot be read counts as a customer's unless
 * a TPM can end the machine's attestation before the prompt. */
static bool has_customer_anchor(const struct boot_machine *m)
{
    char path[PATH_MAX];
    tool_path(path, &m->home, "%s", m->settings.anchor);
    if (m->settings.insecure_anchor && may_be_customer_anchor(m->settings.insecure_anchor))
        return true;
    return may_be_customer_anchor(path) ||
           lists_customer_anchor(getenv("PLEIAD_MEASURED"), m->settings.anchor);
}

int boot_machine_new(const struct tool *t, struct boot_machine **out)
{
    struct boot_machine *m = *out = calloc(1, sizeof(*m));
    const char *dir = tool_text(t, "dir");
    if (!m || (dir && setenv("PLEIAD_HOME", dir, 1) != 0))
        return tool_fail(t, "this process", PL_FAIL(NO_MEMORY));
    if (!plugin_settings_read(&m->settings))
        return tool_usage(t, "%s", m->settings.error);
    if (!realpath(m->settings.folder, m->home.dir))
        return tool_fail(t, m->settings.folder, PL_FAIL(FILE_MISSING));
    m->is_customers = has_customer_anchor(m);
    return -1;
}

void boot_machine_free(struct boot_machine **m)
{
    if (!*m)
        return;
    pl_anchor_free((*m)->anchor);
    pl_app_close((*m)->app);
    pl_wr_free(&(*m)->table.text);
    free(*m);
}

int boot_machine_read_table(const struct tool *t, struct boot_machine *m, bool initramfs_only)
{
    char path[PATH_MAX];
    tool_path(path, &m->home, "lukstab");
    const int code = boot_table_read(t, &m->table, path);
    return code >= 0 ? code : boot_table_select(t, &m->table, initramfs_only);
}

bool boot_machine_has_tpm(void)
{
    return is_set("PLEIAD_TPM") || is_set("PLEIAD_TPM_CERTIFICATE") ||
           access("/etc/pleiad/tpm.pem", F_OK) == 0;
}

pl_err boot_machine_input(const struct boot_machine *m, uint8_t out[static PL_TEE_DIGEST_BYTES])
{
    char path[PATH_MAX];
    tool_path(path, &m->home, "%s", m->settings.anchor);
    PL_REQUIRE(is_set("PLEIAD_MEASURED") || setenv("PLEIAD_MEASURED", path, 1) == 0, NO_MEMORY);
    return pl_tee_tpm_input(out);
}

int boot_machine_open_app(const struct tool *t, struct boot_machine *m, const char *identity)
{
    char path[PATH_MAX];
    const pl_err e =
        tool_caller(&m->app, &m->home, false, (struct pl_app_config){.client_key = identity});
    if (e != PL_OK)
        return tool_app_fail(t, NULL, "this machine", e);
    m->is_customers |= measures_customer_anchor(m);
    tool_path(path, &m->home, "vaults");
    if (pl_places_file(m->place, PL_VAULTS_MAX, &m->places, path) != PL_OK)
        m->places = 0; /* descriptors have addresses of their own */
    return -1;
}

struct pl_recover_order boot_machine_order(const struct boot_machine *m,
                                           const struct boot_disk *disk, const struct pl_luks *luks,
                                           unsigned token)
{
    const struct pl_bytes descriptor = pl_luks_token_descriptor(luks, token);
    return (struct pl_recover_order){.descriptor = descriptor.p,
                                     .descriptor_bytes = descriptor.n,
                                     .anchor = m->anchor,
                                     .bound = pl_luks_bound(luks),
                                     .name = disk->key,
                                     .place = m->place,
                                     .places = m->places,
                                     .deadline_ms = m->settings.deadline_ms,
                                     .vendors = m->settings.vendors};
}

pl_err boot_disk_load(struct pl_luks **out, struct pl_app *app, const struct boot_disk *disk)
{
    PL_TRY(pl_luks_new(out, app, disk->device, disk->header));
    return pl_luks_load(*out);
}

int boot_disk_fail(const struct tool *t, const struct boot_disk *disk, const struct pl_luks *luks,
                   pl_err e)
{
    const char *detail = luks ? pl_luks_detail(luks) : "";
    return *detail ? tool_fail_with(t, disk->name, e, "%s", detail) : tool_fail(t, disk->name, e);
}
