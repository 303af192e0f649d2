/* OVMF's SEV metadata: whatever is accepted can be measured. The input is the end of a page. */
#include "attest/snp/snp.h"
#include "fuzz.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t image[4096] = {0};
    uint8_t digest[PL_SHA384_BYTES];
    struct pl_snp_firmware firmware;
    struct pl_crypto *c = NULL;
    if (size == 0 || size > sizeof(image))
        return 0;
    memcpy(image + sizeof(image) - size, data, size);
    FUZZ_CHECK(pl_crypto_new(&c) == PL_OK);
    const pl_err e = pl_snp_firmware_read(c, &firmware, PL_ARR(image));
    if (e == PL_OK)
        FUZZ_CHECK(pl_snp_launch_digest(c, digest, &firmware,
                                        &(struct pl_snp_launch){.vcpus = 2}) == PL_OK);
    else
        FUZZ_CHECK(pl_err_code(e) == PL_E_SNP_FIRMWARE);
    pl_crypto_free(c);
    return 0;
}
