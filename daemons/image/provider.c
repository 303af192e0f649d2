/* The cloud provider that the machine's SMBIOS tables name. They say where the settings come from,
 * and which name enrolment must certify. The provider's proof does not depend on them. */
#include "daemons/image/init.h"
#include "platform/input/input.h"
#include "platform/platform.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

#define DMI      "/sys/class/dmi/id/"
#define METADATA "169.254.169.254:80"
#define OVERRIDE "pleiad.metadata="

enum { TABLE_BYTES = 1 << 20 };

static const struct {
    const char *file, *text;
    struct provider provider;
} known[] = {
    {DMI "sys_vendor", "Amazon EC2", {"aws", METADATA, NULL}},
    {DMI "product_name", "Google Compute Engine", {"google", METADATA, NULL}},
    {DMI "chassis_asset_tag",
     "7783-7084-3265-9085-8269-3286-77",
     {"azure", METADATA, "168.63.129.16:80"}},
};

/* One OEM string replaces all of a provider's addresses, even if it is malformed. */
static bool apply_override(struct provider *p, const char *path)
{
    static char address[64];
    struct pl_wr table PL_CLEANUP(pl_wr_free) = pl_wr_heap(TABLE_BYTES);
    if (pl_file_read(&table, path, TABLE_BYTES) != PL_OK)
        return failed("system", path, NULL);
    const struct pl_span found = pl_text_from(pl_wr_span(&table), OVERRIDE);
    if (found.n) {
        (void)snprintf(address, sizeof(address), "%.*s", (int)(found.n - strlen(OVERRIDE)),
                       found.p + strlen(OVERRIDE));
        p->metadata = address;
        p->wire_server = p->wire_server ? address : NULL;
    }
    return true;
}

bool provider_find(struct provider *out)
{
    glob_t tables = {0};
    bool ok = true;
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++)
        if (file_says(known[i].file, 0, known[i].text))
            *out = known[i].provider;
    (void)glob("/sys/firmware/dmi/entries/11-*/raw", 0, NULL, &tables);
    for (size_t i = 0; ok && out->name && i < tables.gl_pathc; i++)
        ok = apply_override(out, tables.gl_pathv[i]);
    globfree(&tables);
    return ok;
}
