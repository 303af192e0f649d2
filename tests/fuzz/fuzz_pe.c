/* EFI applications: only a PE file has an Authenticode digest, and a section lies inside it. */
#include "fuzz.h"

#include "tools/boot/predict.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[] = {".linux", ".cmdline", ".initrd", ".osrel"};
    static struct pl_crypto *crypto;
    const struct pl_span file = pl_span(data, size);
    struct boot_digest digest;
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    struct boot_prediction p = {.crypto = crypto, .status = -1};
    if (boot_authenticode(&p, &digest, file, "file") < 0)
        FUZZ_CHECK(size > 2 && data[0] == 'M' && data[1] == 'Z' && digest.given);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const struct pl_span section = boot_pe_section(file, names[i]);
        FUZZ_CHECK(!section.n || (section.p >= data && section.p + section.n <= data + size));
    }
    return 0;
}
