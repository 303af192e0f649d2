/* Sets up the double in a whole program from DOUBLE: tdx, snp, nitro, or snp-other, which is
 * SEV-SNP with another measurement. DOUBLE_MICROCODE, DOUBLE_VLEK and DOUBLE_DISK vary the host.
 * DOUBLE_NODES sets has_nodes, and DOUBLE_REPORT names a file with the evidence. */
#include "machines/tee/devices.h"

#include <stdio.h>
#include <stdlib.h>

static struct pl_span read_report(const char *path)
{
    static uint8_t bytes[4096];
    FILE *f = fopen(path, "rb");
    PL_ASSERT(f);
    const size_t n = fread(bytes, 1, sizeof(bytes), f);
    (void)fclose(f);
    return pl_span(bytes, n);
}

__attribute__((constructor)) static void choose_device(void)
{
    const struct pl_span name = pl_span_str(getenv("DOUBLE"));
    device = (struct device){
        .kind = DEVICE_SNP, .chip = 1, .measurement = pl_span_is(name, "snp-other") ? 2 : 1};
    const char *microcode = getenv("DOUBLE_MICROCODE");
    device.tcb[7] = microcode ? (uint8_t)strtoul(microcode, NULL, 10) : 0;
    device.vlek = getenv("DOUBLE_VLEK") != NULL;
    device.disk = getenv("DOUBLE_DISK");
    device.has_nodes = getenv("DOUBLE_NODES") != NULL;
    const char *report = getenv("DOUBLE_REPORT");
    if (report)
        device.evidence = read_report(report);
    if (pl_span_is(name, "tdx"))
        device.kind = DEVICE_TDX;
    if (pl_span_is(name, "nitro"))
        device.kind = DEVICE_NITRO;
}
