/* pleiad image: the desk's side of the vault image. */
#ifndef PL_TOOLS_IMAGE_IMAGE_H
#define PL_TOOLS_IMAGE_IMAGE_H

#include "tools/home.h"

enum { IMAGE_SECRET_BYTES = 32, IMAGE_DOCUMENT_BYTES = 16 * 1024 };

/* The commands. */
int image_enrol(struct tool *t);
int image_predict(struct tool *t);

#define IMAGE_NOT_ENROLLED "no vault runs there yet; the machine waits for `pleiad image enrol`"
/* Whether that explains the error of a call to a vault. The answer is not authenticated, so it may
 * only choose a message. */
bool image_awaits_enrolment(const char *endpoint, pl_err e);

/* ---- pcrs.c ---- */

struct pl_replay; /* attest/tpm/eventlog.h */

/* clang-format off */
#define IMAGE_BOOT_OPTS                                                                            \
    {.name = "secure-boot", .arg = TOOL_FLAG, .help = "the machine boots with Secure Boot on"},    \
    {.name = "events", .arg = TOOL_FILE, .meta = "FILE",                                           \
     .help = "take the firmware's events from this TPM event log"},                                \
    {.name = "accept-event", .arg = TOOL_TEXT, .meta = "DIGEST", .repeats = true,                  \
     .help = "trust this driver or unexplained event of that log with the vault's keys"}
/* clang-format on */

/* Predicts the PCRs that an image selects, in the bank PL_TPM_SHA256 or PL_TPM_SHA384. The command
 * must have IMAGE_BOOT_OPTS. Returns -1 to go on, or an exit code after it printed the error. */
int image_expected_pcrs(const struct tool *t, const char *image, uint16_t bank, uint32_t *out_mask,
                        struct pl_replay *out);

/* ---- endorsement.c ---- */

/* Checks that one of `issuers`, which are concatenated DER, vouches for an RSA endorsement
 * certificate. Returns NULL, or a constant text that says why not. */
const char *endorsement_check(struct pl_span certificate, struct pl_span issuers);
/* Whether it has the form of Google's present certificates, which anybody can get by renting a VM.
 */
bool endorsement_is_googles(struct pl_span certificate);
/* TPM2_MakeCredential: appends a TPM2B_ID_OBJECT and a TPM2B_ENCRYPTED_SECRET. They give the secret
 * only to a TPM that has both the certificate's key and `key`, which is a TPMT_PUBLIC. */
PL_CHECKED pl_err endorsement_challenge(struct pl_crypto *c, struct pl_wr *out,
                                        struct pl_span certificate, struct pl_span key,
                                        const uint8_t secret[static IMAGE_SECRET_BYTES]);

#endif
