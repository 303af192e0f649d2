/* The runtime log: what the launcher of a VM started after boot, such as a container image.
 *
 * The log is ASCII text with one event on each line, and every line ends in LF. The launcher
 * extends the TEE's runtime register with the hash of each line (without the LF) before it acts on
 * it. The register starts at zero and is RTMR3 on TDX, PCR 16 on Nitro, and PCR 15 on a TPM and on
 * Azure. SEV-SNP has no such register: there HOST_DATA must be the SHA-256 of the whole log.
 *
 * The line "image sha256:<64 hex digits>" sets the claim `image`, provided that it is the only line
 * that starts with "image ". The claim is as trustworthy as the launcher, which the profile's
 * measurements must therefore cover. */
#ifndef PL_ATTEST_RUNTIME_H
#define PL_ATTEST_RUNTIME_H

#include "attest/attest.h"

enum { PL_RUNTIME_LOG_MAX = 4096, PL_RUNTIME_IMAGE_LOG_BYTES = 78 };

/* The claim that holds this TEE's runtime register; zero if it has none. */
enum pl_claim pl_runtime_register(enum pl_tee tee);
/* The log of a launcher that starts this image and nothing else. */
void pl_runtime_image_log(uint8_t out[static PL_RUNTIME_IMAGE_LOG_BYTES],
                          const uint8_t image[static PL_SHA256_BYTES]);
/* What a register of n bytes holds after this log. The errors are those of pl_runtime_replay. */
PL_CHECKED pl_err pl_runtime_value(struct pl_crypto *c, uint8_t *out, size_t n, enum pl_tee tee,
                                   struct pl_span log);

/* Writes the header that attaches a log of 1 to PL_RUNTIME_LOG_MAX bytes; the evidence follows it.
 * The header is "PLRL", the length as 16 bits big endian, and the log. pl_evidence_verify replays
 * an attached log. */
void pl_runtime_attach(struct pl_wr *w, struct pl_span log);
/* The evidence without an attached log. *out_log (may be NULL) is empty when there is none. */
struct pl_span pl_runtime_split(struct pl_span evidence, struct pl_span *out_log);
/* Compares the log with the register in `claims` and sets the claim `image`. RUNTIME_LOG_FORMAT,
 * RUNTIME_LOG_REPLAY. */
PL_CHECKED pl_err pl_runtime_replay(struct pl_crypto *c, struct pl_claims *claims,
                                    struct pl_span log);

/* ---- The boot log of a TD (CCEL) ---- */

struct pl_ccel {
    unsigned events;
    unsigned registers; /* 3, or 4 when the log extends RTMR3 */
    uint8_t rtmr[4][PL_SHA384_BYTES];
};
/* Replays the log and compares it with the RTMRs that the evidence states; the evidence itself is
 * not verified. RTMR3 is compared only if the log extends it. CCEL_REPLAY, EVENTLOG_*. */
PL_CHECKED pl_err pl_ccel_replay(struct pl_crypto *c, struct pl_ccel *out, struct pl_span log,
                                 struct pl_span evidence);

#endif
