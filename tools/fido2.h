/* A passkey on a FIDO2 stick, without a browser: this program is the client then, and says itself
 * which origin it stands for. libfido2 talks to the stick. */
#ifndef PL_TOOLS_FIDO2_H
#define PL_TOOLS_FIDO2_H

#include "base/base.h"

enum { TOOL_FIDO2_CLIENT = 512, TOOL_FIDO2_DATA = 1024, TOOL_FIDO2_SIG = 512 };

struct tool_fido2_ask {
    const char *rp_id, *origin;
    struct pl_span credential_id;
    uint8_t challenge[32];
    const char *device; /* path of one; NULL: any that knows the credential */
};
/* The parts of an assertion, as a passkey proof carries them. */
struct tool_fido2_tap {
    uint8_t client[TOOL_FIDO2_CLIENT], data[TOOL_FIDO2_DATA], sig[TOOL_FIDO2_SIG];
    size_t client_n, data_n, sig_n;
};

/* Waits for a touch. The user is verified by the stick itself, or by a PIN that is asked for on the
 * terminal without echo. FIDO2_NONE no stick, FIDO2_OPEN it cannot be opened, FIDO2_CREDENTIAL none
 * knows this passkey, FIDO2_VERIFY it has neither PIN nor own verification, FIDO2_PIN, FIDO2_TOUCH,
 * FIDO2_FAILED; PROMPT. */
PL_CHECKED pl_err tool_fido2_sign(struct tool_fido2_tap *out, const struct tool_fido2_ask *ask);
/* Client data as a browser would write it (WebAuthn 5.8.1.1). */
PL_CHECKED pl_err tool_fido2_client(struct tool_fido2_tap *out, const struct tool_fido2_ask *ask);

struct tool_fido2_assertion {
    struct tool_fido2_tap tap;
    uint8_t credential_id[TOOL_FIDO2_DATA];
    size_t credential_n;
};
/* Signs with the first passkey of this principal ("managers/alice", "team/ann") that a security key
 * has, at the first of its origins. `passkeys` is that member of pl_approval_describe().
 * FIDO2_PERSON if it lists none of that name. */
PL_CHECKED pl_err tool_fido2_sign_as(struct tool_fido2_assertion *out, struct pl_span passkeys,
                                     const char *principal, const char *device,
                                     const uint8_t challenge[static 32]);

#endif
