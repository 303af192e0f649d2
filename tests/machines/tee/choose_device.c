/* Sets up the double in a whole program from DOUBLE: tdx, snp, nitro, or snp-other, which is
 * SEV-SNP with another measurement. DOUBLE_MICROCODE, DOUBLE_VLEK and DOUBLE_DISK vary the host. */
#include "machines/tee/devices.h"

#include <stdlib.h>

__attribute__((constructor)) static void choose_device(void)
{
    const struct pl_span name = pl_span_str(getenv("DOUBLE"));
    device = (struct device){
        .kind = DEVICE_SNP, .chip = 1, .measurement = pl_span_is(name, "snp-other") ? 2 : 1};
    const char *microcode = getenv("DOUBLE_MICROCODE");
    device.tcb[7] = microcode ? (uint8_t)strtoul(microcode, NULL, 10) : 0;
    device.vlek = getenv("DOUBLE_VLEK") != NULL;
    device.disk = getenv("DOUBLE_DISK");
    if (pl_span_is(name, "tdx"))
        device.kind = DEVICE_TDX;
    if (pl_span_is(name, "nitro"))
        device.kind = DEVICE_NITRO;
}
