/* What a host prints through ssh, read both as its TPM's key and as its measurement. */
#include "fuzz.h"

#include "tools/constellation/ssh_reply.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static struct ssh_tpm tpm;
    char measurement[65];
    if (ssh_reply_tpm(&tpm, pl_span(data, n)) == PL_OK)
        FUZZ_CHECK(tpm.spki_n > 0 && tpm.spki_n <= sizeof(tpm.spki));
    if (ssh_reply_measurement(measurement, pl_span(data, n)) == PL_OK)
        FUZZ_CHECK(strspn(measurement, "0123456789abcdef") == 64 && !measurement[64]);
    return 0;
}
