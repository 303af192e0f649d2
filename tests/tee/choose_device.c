/* Sets up the double in a whole program from DOUBLE: tdx, snp, nitro, or snp-other, which is
 * SEV-SNP with another measurement. */
#include "tee/devices.h"

#include <stdlib.h>

__attribute__((constructor)) static void choose_device(void)
{
    const struct pl_span name = pl_span_str(getenv("DOUBLE"));
    device = (struct device){
        .kind = DEVICE_SNP, .chip = 1, .measurement = pl_span_is(name, "snp-other") ? 2 : 1};
    if (pl_span_is(name, "tdx"))
        device.kind = DEVICE_TDX;
    if (pl_span_is(name, "nitro"))
        device.kind = DEVICE_NITRO;
}
