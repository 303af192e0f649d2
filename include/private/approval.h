/* Approvals. One file describes one operation by one client at all vaults of a key, and
 * collects the signatures of those who agree. The conventions of private/admin.h apply.
 *
 * The requester makes the file with pl_admin_request(), or pl_hsm_approval_request() for the use of
 * a typed key. Each approver opens it, reads it and adds a signature. The requester then presents
 * pl_approval_bytes() as `approval` in struct pl_admin_options, pl_hsm_options or pl_recover_order.
 * Only the vaults decide whether the signatures suffice. A denied call uses up no approval, so a
 * program that waits can try again after each new signature.
 *
 * One thread at a time may use a pl_approval. Only pl_admin_request() contacts vaults. */
#ifndef PL_PRIVATE_APPROVAL_H
#define PL_PRIVATE_APPROVAL_H

#include "private/admin.h"
#include "private/signer.h"

enum { PL_APPROVAL_BYTES_MAX = 1 << 20 };

/* The detail of a DENIED error contains this text if approvals alone would allow the request, or
 * if the first unmet condition is an approval. */
#define PL_DETAIL_NEEDS_APPROVAL "pleiad approval request"

struct pl_approval;

/* ---- Requesting ------------------------------------------------------------------------------ */

struct pl_request_spec {
    /* "export" (the recovery of a split key), "freeze", "unfreeze", "delete", "restore", "destroy",
     * "describe" or "read_policy". NULL: the handle's plan, see private/policy.h. */
    const char *op;
    /* The 32-byte SPKI hash of the client key that will present it; default: the caller's own. */
    const uint8_t *requester;
    int64_t life_s;                 /* as in struct pl_approval_order */
    const char *reason, *file_name; /* as for pl_approval_set_claims() */
};
/* Makes a request that nobody has signed yet, and keeps the handle's plan. The caller must be
 * allowed to read the key's policy. Errors: APPROVAL_OP; CALL_ARGUMENT without a requester or a
 * plan; POLICY_SAME if every vault has the change; RECOVER_FEW. */
[[nodiscard]] pl_err pl_admin_request(struct pl_admin *admin, const struct pl_request_spec *spec,
                                      struct pl_approval **out);
/* Tells approvers why the request is made and which file it is about, in at most 1024 and 255 bytes
 * of UTF-8 (CALL_ARGUMENT). NULL or "" leaves one out. Nobody signs or verifies these claims, and
 * programs that predate them cannot read a file that has any. */
[[nodiscard]] pl_err pl_approval_set_claims(struct pl_approval *a, const char *reason,
                                            const char *file_name);
/* Gives an app that has no `client_key` a new one, in memory only, so that it can be a requester.
 * All later connections use it. Does nothing if the app has one. */
[[nodiscard]] pl_err pl_app_make_client_key(struct pl_app *app);

/* ---- Reading --------------------------------------------------------------------------------- */

/* Parses an untrusted file, and checks that the statement to be signed covers exactly what the file
 * shows. A byte order mark and reformatted JSON are accepted. Errors: APPROVAL_FILE, JSON_*. */
[[nodiscard]] pl_err pl_approval_open(struct pl_approval **out, const void *text, size_t n);
/* Frees an approval. NULL is allowed. */
void pl_approval_close(struct pl_approval *a);

/* What the following four functions return is valid until a signature is added or the approval is
 * closed. */

/* The file with all its signatures, followed by a NUL that is not counted. */
struct pl_bytes pl_approval_bytes(const struct pl_approval *a);

struct pl_approval_info {
    const char *key;     /* the key's name according to the requester; not verified */
    const char *op;      /* such as "sign", "export" or "promote" */
    const char *display; /* the signed sentence, with the whole of a change too long for it */
    const char *signs;   /* the digest or text that a typed key would sign; "" otherwise */
    /* The operation's parameter, JSON; may be empty. For a batch, its array `items` describes each
     * item in a line that was verified against the statement. Show them all to the approver. */
    struct pl_bytes document;
    struct pl_bytes statement;
    /* The SHA-256 of the statement, which identifies the request. It is the WebAuthn challenge. */
    uint8_t challenge[32];
    char nonce[44]; /* the same in base64url: the nonce of an OpenID Connect sign-in */
    char code[15];  /* its first 60 bits, for people to compare: "7Q2K-9XMD-04TB" */
    uint8_t requester[32];
    int64_t issued_s, expires_s; /* Unix time */
    size_t targets, signatures;
    /* The requester's claims, or "". They may hold any character: show them as text, as claims. */
    const char *reason, *file_name;
    const char *known_key; /* the key's name according to pl_approval_find_key(); "" if unknown */
    /* A digest of `display` without its expiry, by which requests for the same change can be
     * grouped. It is zero for a roster. */
    uint8_t change_sha256[32];
};
const struct pl_approval_info *pl_approval_about(const struct pl_approval *a);

struct pl_approval_target {
    uint8_t vault_id[PL_ID_BYTES], handle[16], policy_sha256[32];
    uint64_t policy_version;
    struct pl_bytes policy, next; /* `next` is empty unless the operation changes the policy */
};
/* The key at vault i; NULL when i is out of range. */
const struct pl_approval_target *pl_approval_target_at(const struct pl_approval *a, size_t i);

struct pl_approval_signature {
    pl_err error;              /* success, or why it proves nothing */
    const char *form;          /* "jws", "passkey" or "oidc"; only vaults can verify the last */
    uint8_t authenticator[32]; /* the SPKI hash of the key or passkey */
    char principal[64];        /* who that is in the policy, "managers/alice"; "" if unknown */
    const char *iss, *sub;     /* "oidc": what the token claims; "" otherwise */
    struct pl_bytes envelope;  /* the signed statement, as vaults receive it */
};
/* Signature i; NULL when i is out of range. */
const struct pl_approval_signature *pl_approval_signature_at(const struct pl_approval *a, size_t i);

/* By this machine's clock: "expired", "early" (dated in the future), "asked" (not signed yet),
 * "approved" (at least one valid signature), "claimed" (tokens only) or "unproved". Static. */
const char *pl_approval_state(const struct pl_approval *a);
/* STATEMENT_EXPIRED or STATEMENT_EARLY in the first two of those states. APPROVAL_UNLISTED for a
 * batch whose items the file does not list. */
[[nodiscard]] pl_err pl_approval_current(const struct pl_approval *a);
/* All of the above as JSON, with the policy's differences and the passkeys that it names;
 * libpleiad-sdk(3) lists the members. Its strings come from other parties: show them as text. */
[[nodiscard]] pl_err pl_approval_describe(const struct pl_approval *a, struct pl_hsm_result **out);

/* Looks for the request's vaults and handles in the folder's descriptors, and sets `known_key` if
 * one key has them all. Only descriptors that verify against `anchor` count, unless it is NULL. No
 * vault is contacted, so a team's key stays unknown: see access.h. APPROVAL_FILE if any handle
 * belongs to another key than the request names; `known_key` is then that key. FILE_*. */
[[nodiscard]] pl_err pl_approval_find_key(struct pl_approval *a, struct pl_app *app,
                                          const struct pl_anchor *anchor, const char *folder);

/* ---- Signing --------------------------------------------------------------------------------- */

/* These functions leave the approval unchanged on error. They fail as pl_approval_current() does,
 * with APPROVAL_TWICE if that key has signed already, and with STATEMENT_COUNT above 16. */

/* Signs with a key. Show the approver what they sign first. */
[[nodiscard]] pl_err pl_approval_sign(struct pl_approval *a, const struct pl_signing_key *key);

/* The result of navigator.credentials.get(), called with the approval's `challenge` and
 * userVerification "required". All members are raw bytes. This struct is final. */
struct pl_passkey_assertion {
    struct pl_bytes credential_id, authenticator_data, client_data, signature;
};
/* Adds an assertion by a passkey that the policy names. Errors: FIDO2_PERSON if it names none with
 * this credential id, PASSKEY_*, SIGNATURE. The vaults also check the origin and the RP ID. */
[[nodiscard]] pl_err pl_approval_add_passkey(struct pl_approval *a,
                                             const struct pl_passkey_assertion *assertion);
/* Adds the ID token of a sign-in with the approval's `nonce`. JWT_FORM, JWT_CLAIM, JWT_NONCE. */
[[nodiscard]] pl_err pl_approval_add_token(struct pl_approval *a, struct pl_bytes token);
/* Adds the `envelope` of a signature from another copy of the same request. APPROVAL_FILE if it is
 * for another request. */
[[nodiscard]] pl_err pl_approval_add_envelope(struct pl_approval *a, struct pl_bytes envelope);

#endif
