/* The table of disks to unlock at boot. Each disk that it lists has a device, a key and a name of
 * its own. */
#include "fuzz.h"

#include "platform/input/input.h"
#include "tools/boot/boot.h"

#include <string.h>

static struct pl_span input;

pl_err tool_read(struct pl_wr *out, const char *path, size_t max)
{
    (void)path;
    *out = pl_wr_heap(max + 1);
    pl_wr_bytes(out, input);
    pl_wr_u8(out, 0);
    PL_TRY(pl_wr_end(out));
    out->n--;
    return PL_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static struct boot_table table;
    input = pl_span(data, n);
    memset(&table, 0, sizeof(table));
    const bool accepted = boot_table_read(NULL, &table, "lukstab") < 0;
    for (size_t i = 0; accepted && i < table.n; i++) {
        const struct boot_disk *disk = &table.disk[i];
        FUZZ_CHECK(*disk->name && !strchr(disk->name, '/') && *disk->key && *disk->device == '/');
        for (size_t other = 0; other < i; other++)
            FUZZ_CHECK(strcmp(table.disk[other].name, disk->name) != 0);
    }
    pl_wr_free(&table.text);
    return 0;
}
