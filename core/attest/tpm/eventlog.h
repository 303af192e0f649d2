/* TCG event logs (PC Client Platform Firmware Profile, section 10): the crypto-agile form, the
 * SHA-1 form of TPM 1.2, and the CCEL of TDX, which is the former padded with 0xff.
 *
 * A replay authenticates the digests and their order within each register. It does not
 * authenticate event types or event data. Errors: EVENTLOG_FORMAT, EVENTLOG_SIZE, EVENTLOG_BANK. */
#ifndef PL_ATTEST_TPM_EVENTLOG_H
#define PL_ATTEST_TPM_EVENTLOG_H

#include "crypto/crypto.h"

enum { /* TPM_ALG_ID */
       PL_TPM_SHA1 = 0x04,
       PL_TPM_SHA256 = 0x0b,
       PL_TPM_SHA384 = 0x0c,
       PL_TPM_SHA512 = 0x0d,
};
enum {
    PL_TPM_PCRS = 24,
    PL_EVENTLOG_MAX = 4 * 1024 * 1024,
    PL_EVENTLOG_EVENTS_MAX = 16 * 1024,
    PL_EVENTLOG_BANKS_MAX = 8,
};

size_t pl_tpm_hash_bytes(uint16_t alg); /* 0 for any but the four above */
/* Hashes the concatenation of n parts into pl_tpm_hash_bytes(alg) bytes. */
PL_CHECKED pl_err pl_tpm_hash(struct pl_crypto *c, uint16_t alg, uint8_t *out,
                              const struct pl_span *parts, size_t n);

struct pl_eventlog {
    struct pl_rd rest;
    uint16_t bank;
    unsigned banks; /* 0 in the SHA-1 form */
    struct {
        uint16_t alg, bytes;
    } announced[PL_EVENTLOG_BANKS_MAX];
    unsigned events; /* read so far, without the header */
    pl_err error;    /* why pl_eventlog_next returned false; PL_OK at the end of the log */
};
struct pl_event {
    uint32_t index, type;
    struct pl_span digest, data; /* borrowed; the digest is that of the log's bank */
};

PL_CHECKED pl_err pl_eventlog_open(struct pl_eventlog *out, struct pl_span log, uint16_t bank);
bool pl_eventlog_next(struct pl_eventlog *log, struct pl_event *out);

struct pl_replay {
    unsigned events;
    uint32_t extended; /* bit i: an event extended register i */
    uint8_t value[PL_TPM_PCRS][PL_SHA512_BYTES];
};
/* Computes the registers of one bank. In a CCEL, indices 1 to 4 are RTMR0 to RTMR3. */
PL_CHECKED pl_err pl_eventlog_replay(struct pl_crypto *c, struct pl_replay *out, struct pl_span log,
                                     uint16_t bank);

#endif
