/* TCG event logs: a replay sees the events that the reader gives, in every bank. */
#include "attest/tpm/eventlog.h"
#include "fuzz.h"

static void check_bank(struct pl_crypto *c, struct pl_span in, uint16_t bank)
{
    enum { EV_NO_ACTION = 3 };
    struct pl_replay replay;
    struct pl_eventlog log;
    struct pl_event event;
    uint32_t extended = 0;
    if (pl_eventlog_replay(c, &replay, in, bank) != PL_OK)
        return;
    FUZZ_CHECK(pl_eventlog_open(&log, in, bank) == PL_OK);
    while (pl_eventlog_next(&log, &event)) {
        if (event.type == EV_NO_ACTION)
            continue;
        FUZZ_CHECK(event.index < PL_TPM_PCRS && event.digest.n == pl_tpm_hash_bytes(bank));
        extended |= 1u << event.index;
    }
    FUZZ_CHECK(log.error == PL_OK && log.events == replay.events && extended == replay.extended);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint16_t banks[] = {PL_TPM_SHA1, PL_TPM_SHA256, PL_TPM_SHA384, PL_TPM_SHA512};
    static struct pl_crypto *c;
    FUZZ_CHECK(c || pl_crypto_new(&c) == PL_OK);
    for (size_t i = 0; i < sizeof(banks) / sizeof(*banks); i++)
        check_bank(c, pl_span(data, size), banks[i]);
    return 0;
}
