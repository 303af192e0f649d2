/* What the commands on typed keys share: who speaks, which key, and the call that the options and
 * the input describe. `approval request` builds the same call as the command that it approves. */
#ifndef PL_TOOLS_USE_USE_H
#define PL_TOOLS_USE_USE_H

#include "private/threshold.h"
#include "tools/cli/name.h"
#include "tools/cli/session.h"
#include "tools/openpgp/packets.h"

#include <stdio.h>

struct tool_use {
    struct pl_hsm *hsm;
    struct pl_hsm_key *key;
    const char *subject; /* what errors are about: the key, as it was given */
    struct tool_found found;
    struct tool_approvals approvals;
    struct pl_hsm_options options;
    struct pl_hsm_message *message; /* sign and verify */
    struct pl_wr input;             /* the other operations */
    struct openpgp openpgp;         /* instead of both, for its formats */
    FILE *clear_text;               /* what precedes the signature in the format openpgp-clear */
    uint8_t tag[32];
    struct pl_hsm_call call;
    struct pl_hsm_result *result;
};

/* The functions that return int give -1 to go on, or the exit code after reporting the error. */

/* tool_connect(), and the files of --approval. */
int tool_use_connect(struct tool *t, struct tool_use *u, bool as_owner, const char *identity);
int tool_use_open_key(struct tool *t, struct tool_use *u, const char *given);
/* Both of the above, from --as, --identity and --key. */
int tool_use_begin(struct tool *t, struct tool_use *u);
/* Reads the input and sets u->call. */
int tool_use_prepare(struct tool *t, struct tool_use *u, enum pl_hsm_op op);
/* Runs u->call into u->result, as tool_attempt_use() does. */
int tool_use_run(pl_err *out_error, struct tool *t, struct tool_use *u);
/* Unless u->options name a version, makes them name the pinned one; see private/pinned.h. */
void tool_use_pin_version(struct tool_use *u);
void tool_use_end(struct tool_use *u); /* leaves it zeroed */
const struct pl_type_row *tool_use_row(const struct tool_use *u);
enum pl_hsm_format tool_use_format(const struct tool *t, enum pl_hsm_format otherwise);

/* How a result is printed. With --json it is the member `field`; bytes are then base64url. */
enum tool_output { TOOL_OUT_NOTHING, TOOL_OUT_TEXT, TOOL_OUT_HEX, TOOL_OUT_BYTES };
/* Refuses to send bytes to a terminal, before anything is done. */
int tool_use_check_output(const struct tool *t, enum tool_output how);
int tool_use_print(const struct tool *t, const struct tool_use *u, const char *field,
                   enum tool_output how);
/* The same for bytes that were made from the result. */
int tool_use_print_bytes(const struct tool *t, const struct tool_use *u, const char *field,
                         enum tool_output how, struct pl_span bytes);
/* Prints "vault ID" or "vaults ID, ID"; and the same as a JSON array of whole ids. */
void tool_put_replicas(const struct pl_hsm_key *key);
void tool_replicas_json(struct pl_jw *j, const struct pl_hsm_key *key);
/* Prints the warnings about a new key's custody. */
void tool_use_print_custody(const struct tool *t, struct pl_hsm_key *key,
                            const struct pl_hsm_key_spec *spec);
/* Reports a new key, with those warnings. `descriptor` is its file, or NULL when it is in the
 * folder. */
int tool_use_print_created(const struct tool *t, struct pl_hsm_key *key,
                           const struct pl_hsm_key_spec *spec);

/* The operation on a typed key that `approval request --op` names; 0 for any other. */
enum pl_hsm_op tool_use_op(const struct tool *t, const char *word);
/* Writes the approval file for that operation. `requester` may be NULL. */
int tool_use_request(struct tool *t, enum pl_hsm_op op, const uint8_t *requester);

/* Whether --format is one of OpenPGP. */
bool tool_is_openpgp(const struct tool *t);
/* Sets u->call for a signature over the input, or with --user-id for the key's self-signature. */
int tool_openpgp_prepare(struct tool *t, struct tool_use *u);
/* Runs `sign` or `key public` for those formats. */
int tool_openpgp(struct tool *t);
/* Prints age's recipient or the plugin's identity, for the raw public key in u->result. */
int tool_age_public(struct tool *t, struct tool_use *u, bool identity);

/* Describes a new key from --type and TOOL_KEY_SPEC_OPTS. `text` holds its policy or grant. */
int tool_key_spec(struct tool *t, struct pl_hsm_key_spec *spec, struct pl_wr *text);

/* Warns of --owner and --auto-migrate where no --policy gives them a meaning. */
void tool_note_unused_with_policy(const struct tool *t);

/* The choices of --type for each command. */
extern const char tool_types_created[], tool_types_imported[], tool_types_granted[];
#define TOOL_TYPES(which) (tool_types_##which + 1)

/* Verbs of `pleiad key`. */
int tool_key_create(struct tool *t);
int tool_key_public_half(struct tool *t);
int tool_key_replicate(struct tool *t);
extern const struct tool_opt tool_key_replicate_opts[];
int tool_key_rotate(struct tool *t);
int tool_key_export(struct tool *t);
int tool_key_hand_over(struct tool *t);
extern const struct tool_opt tool_key_hand_over_opts[];
extern const struct tool_opt tool_key_create_opts[], tool_key_public_opts[], tool_key_rotate_opts[],
    tool_key_export_opts[];

/* clang-format off */
#define TOOL_WAIT_OPT \
    {.name = "wait", .arg = TOOL_NUMBER, .meta = "SECONDS", .max = 43200, \
     .help = "how long to wait if colleagues must approve (default: only at a terminal)"}
#define TOOL_USE_OPTS TOOL_APPROVAL_OPT, TOOL_WAIT_OPT, TOOL_CALLER_OPTS
#define TOOL_KEY_SPEC_OPTS \
    {.name = "name", .arg = TOOL_TEXT, .meta = "NAME", .required = true, \
     .help = "its name: letters, digits, dots, hyphens and underscores"}, \
    {.name = "policy", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "its policy (default: the owner may do everything, and nobody else anything)"}, \
    TOOL_SET_OPT, TOOL_OWNER_NAME_OPT, TOOL_MIGRATE_OPT, \
    {.name = "exportable", .arg = TOOL_FLAG, .help = "allow `key export`; this is permanent"}, \
    {.name = "fault-check", .arg = TOOL_FLAG, \
     .help = "have the vault verify each signature before it returns it"}, \
    {.name = "vault", .arg = TOOL_TEXT, .meta = "ID", \
     .help = "the first hex digits of the vault that is to hold it (default: any)"}
#define TOOL_NEW_DESCRIPTOR_OPT \
    {.name = "descriptor", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "write the descriptor to this new file instead of DIR/keys/NAME.key"}
#define TOOL_THRESHOLD_OPTS \
    {.name = "threshold", .arg = TOOL_NUMBER, .meta = "K", .min = 1, .max = PL_HSM_MEMBERS_MAX, \
     .help = "no vault has the key, and any K members use it (1: a whole key); for ed25519, x25519, RSA and aes256_gcm, and as an experiment for p256, where K is 2 and three members sign"}, \
    {.name = "n", .letter = 'n', .arg = TOOL_NUMBER, .meta = "N", .min = 2, .max = PL_HSM_MEMBERS_MAX, \
     .help = "its number of members (default: usually K + 2, or all vaults if those are fewer)"}, \
    TOOL_DIVERSITY_OPT
#define TOOL_KEY_VERSION_OPT \
    {.name = "key-version", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 1024, \
     .help = "use only this version of the key"}
#define TOOL_MIN_VERSION_OPT \
    {.name = "min-version", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 1024, \
     .help = "add no version, but retire the versions below this one"}
#define TOOL_PATH_OPT(needed) \
    {.name = "path", .arg = TOOL_TEXT, .meta = "PATH", .required = (needed), \
     .help = "the BIP-32 derivation path, such as m/44'/0'/0'"}
#define TOOL_CONTEXT_OPT \
    {.name = "context", .arg = TOOL_TEXT, .meta = "TEXT", \
     .help = "what the blob is bound to; unwrapping needs the same text"}
#define TOOL_SIGNATURE_OPT(needed) \
    {.name = "signature", .arg = TOOL_FILE, .meta = "FILE", .required = (needed), \
     .help = "the signature to verify"}
#define TOOL_TAG_OPT(needed) \
    {.name = "tag", .arg = TOOL_TEXT, .meta = "HEX", .required = (needed), \
     .help = "the tag to verify: 32 to 64 hex digits"}
#define TOOL_SIGNING_SCHEMES \
    "ecdsa,ecdsa_recoverable,bip340,pkcs1_sha256,pkcs1_sha384,pkcs1_sha512,pss_sha256,pss_sha384," \
    "pss_sha512"
#define TOOL_OAEP_SCHEMES "oaep_sha1,oaep_sha256,oaep_sha384,oaep_sha512"
#define TOOL_SCHEME_OPT(schemes) \
    {.name = "scheme", .arg = TOOL_CHOICE, .meta = "SCHEME", .choices = (schemes), \
     .help = "the default is ecdsa, or for RSA pkcs1_sha256 and oaep_sha256"}
#define TOOL_SIGNED_AT_OPT \
    {.name = "signed-at", .arg = TOOL_TEXT, .meta = "TIME", \
     .help = "OpenPGP: the time that the signature states (default: now)"}
#define TOOL_USER_ID_OPT \
    {.name = "user-id", .arg = TOOL_TEXT, .meta = "TEXT", \
     .help = "OpenPGP: the name in the key's self-signature, such as 'Name <address>'"}
#define TOOL_VERIFIED_FORMATS "raw,der,ssh,jws"
#define TOOL_SIGNED_FORMATS   TOOL_VERIFIED_FORMATS ",openpgp,openpgp-binary,openpgp-clear"
#define TOOL_SIGNING_OPTS(formats, schemes) \
    {.name = "format", .arg = TOOL_CHOICE, .meta = "FORMAT", .choices = (formats), \
     .help = "the signature's format; the default is raw"}, \
    {.name = "namespace", .arg = TOOL_TEXT, .meta = "TEXT", \
     .help = "with the ssh format: what the signature is for (default: file)"}, \
    {.name = "digest", .arg = TOOL_FLAG, .help = "the input is the digest of the message"}, \
    TOOL_SCHEME_OPT(schemes), \
    TOOL_PATH_OPT(false), TOOL_KEY_VERSION_OPT
/* clang-format on */

#endif
