/* Importing keys, and proving to others how a key is held.
 *
 * A key enters a vault sealed with HPKE (RFC 9180) to an import key that the vault's evidence
 * vouches for. pl_hsm_key_import() does that in one step. When the key is on a machine without a
 * network, the owner calls pl_hsm_import_prepare(), that machine calls pl_import_seal(), and the
 * owner calls pl_hsm_import_load().
 *
 * The conventions of pleiad/sdk.h apply: outputs are NULL on error, pl_hsm_detail() explains an
 * error, and structs start with their size. Every function blocks. Those that take a pl_app contact
 * no vault, and one thread at a time may use that app. */
#ifndef PL_PRIVATE_IMPORT_H
#define PL_PRIVATE_IMPORT_H

#include "private/key.h"

enum {
    PL_IMPORT_KEY_FILE_MAX = 64 * 1024, /* bytes of a key file */
    PL_IMPORT_DOCUMENT_MAX = 512 * 1024 /* bytes of an offer, a sealed import or an attestation */
};

/* ---- The key to import ----------------------------------------------------------------------- */

/* A key of one type, held in locked memory. */
struct pl_import_key;

enum pl_import_format {
    /* PEM or DER (PKCS#8, encrypted PKCS#8, SEC 1, PKCS#12, SubjectPublicKeyInfo), a JWK, an
     * OpenSSH, OpenPGP or BIND private key, an xprv, hex, base64 of 32 bytes, or raw bytes. An
     * hmac_sha256 key may be text, of which a byte order mark and the final line ending are not a
     * part. */
    PL_IMPORT_DETECT = 0,
    PL_IMPORT_RAW, /* every byte is a part of the key */
    PL_IMPORT_HEX,
    PL_IMPORT_BASE64,
};

struct pl_import_options {
    enum pl_import_format format;
    struct pl_bytes passphrase; /* of an encrypted file */
};

/* Reads a key of `type`, as in struct pl_hsm_key_spec, from the contents of a file. A public key
 * gives a key that only verifies. `options` may be NULL. Errors: KEY_TYPE, KEY_SIZE,
 * IMPORT_KEY_FILE, IMPORT_KEY_TYPE, IMPORT_AMBIGUOUS, IMPORT_PASSPHRASE. */
[[nodiscard]] pl_err pl_import_key_read(struct pl_import_key **out, const char *type,
                                        struct pl_bytes file,
                                        const struct pl_import_options *options);

/* Takes a key of `type` out of a PKCS#11 token. `uri` (RFC 7512) selects one token by token,
 * serial, manufacturer and model, and one key by object, id and type. `module` is the library to
 * load, or NULL for the URI's module-path. An empty `pin` logs in only at a token with a PIN pad.
 *
 * The token wraps the key if it can, and this process unwraps it. Otherwise the key is read in
 * clear if it is not sensitive. Either way the key is in this process's memory afterwards. No other
 * thread may use the module meanwhile. Errors: IMPORT_URI, IMPORT_MODULE, IMPORT_OBJECT,
 * IMPORT_PIN, IMPORT_KEY_TYPE, IMPORT_UNEXTRACTABLE, KEY_SIZE. */
[[nodiscard]] pl_err pl_import_key_pkcs11(struct pl_import_key **out, const char *type,
                                          const char *module, const char *uri, struct pl_bytes pin);

/* How the key was obtained, for people, such as "an OpenSSH private key". The text is static. */
const char *pl_import_key_source(const struct pl_import_key *key);
/* What identifies an OpenPGP key beyond its numbers. Vaults do not store it. */
struct pl_import_openpgp {
    uint32_t created_s; /* Unix time */
    unsigned char fingerprint[20];
};
/* NULL unless the key came from an OpenPGP file. Valid until the key is freed. */
const struct pl_import_openpgp *pl_import_key_openpgp(const struct pl_import_key *key);
/* Wipes and frees the key. NULL is allowed. */
void pl_import_key_free(struct pl_import_key *key);

/* ---- The caller's own keys ------------------------------------------------------------------- */

enum { PL_PRIVATE_KEY_PKCS8_MAX = 512 };

/* Reads a P-256 or Ed25519 private key, in any form of PL_IMPORT_DETECT that states its type, and
 * writes it as PKCS#8 in DER, which the caller wipes. libpleiad reads owner and client keys in the
 * same way. Errors: FILE_*, KEY_FORMAT, KEY_NOT_IN_FILE, IMPORT_PASSPHRASE. */
[[nodiscard]] pl_err pl_private_key_read(unsigned char out[PL_PRIVATE_KEY_PKCS8_MAX], size_t *out_n,
                                         const char *path);

/* Writes the passphrase of the key file at `path`, at most `cap` bytes, and its length. For a
 * token's PIN, `path` is the start of its URI. */
typedef pl_err (*pl_passphrase_fn)(void *arg, const char *path, void *out, size_t cap,
                                   size_t *out_n);
/* Sets the function that is called when an encrypted key or a key in a token is opened, for the
 * whole process. Call it before other threads use the library. Without one, such a key is refused.
 */
void pl_passphrase_source(pl_passphrase_fn fn, void *arg);

/* ---- Importing ------------------------------------------------------------------------------- */

/* Creates a key as pl_hsm_key_create() does, but from `key`, whose type must be spec->type. The
 * certificates of the key's file go to keys/NAME.crt; pl_hsm_key_caveat() tells if some did not.
 * Errors: those of pl_hsm_key_create(), IMPORT_KEY_TYPE, KEY_VALUE. */
[[nodiscard]] pl_err pl_hsm_key_import(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                       const struct pl_hsm_key_spec *spec,
                                       const struct pl_import_key *key);

/* Makes an offer: one vault's evidence and import key, and the new key's name, type, flags and
 * policy, all signed by the caller, who is the owner or a team's member who may create keys. The
 * result is the file's text, which holds no secret and is valid for seven days. spec->descriptor
 * does not apply. Errors: those of pl_hsm_key_create(). */
[[nodiscard]] pl_err pl_hsm_import_prepare(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                           const struct pl_hsm_key_spec *spec);

/* Reads a team's anchor as pl_anchor_read() does, but asks no vault. `rosters` is the text of
 * rosters.ID.json in a member's folder, and the caller vouches that it is current. Errors: those
 * of pl_anchor_read(), with pl_app_detail(). */
[[nodiscard]] pl_err pl_anchor_offline(struct pl_anchor **out, struct pl_app *app,
                                       struct pl_bytes anchor, struct pl_bytes rosters);

/* Verifies an offer: the owner's or creator's signature, the vault's evidence under the app's
 * roots and collateral, the anchor's vault profiles, and the vault's signature on the import key.
 * The result is a JSON object, described in pleiad-key-attest(1). Errors: IMPORT_FILE,
 * IMPORT_ALTERED, IMPORT_EXPIRED, ANCHOR_KEY, PROFILE_*, and those of evidence. */
[[nodiscard]] pl_err pl_import_review(struct pl_hsm_result **out, struct pl_app *app,
                                      const struct pl_anchor *anchor, struct pl_bytes offer);

/* Verifies an offer as pl_import_review() does, and seals the key to it. The result is the text of
 * the sealed import, which only that vault can open, once, for exactly the key that the offer
 * describes. Errors: those of pl_import_review(), IMPORT_KEY_TYPE, HYBRID_REQUIRED. */
[[nodiscard]] pl_err pl_import_seal(struct pl_hsm_result **out, struct pl_app *app,
                                    const struct pl_anchor *anchor, struct pl_bytes offer,
                                    const struct pl_import_key *key);

/* Creates the key of a sealed import, as its owner, or as the member who prepared it. A team's key
 * gets the team's number of replicas. `descriptor` is the file to write, or NULL for
 * keys/NAME.key in the folder. Errors: those of pl_hsm_key_create(), IMPORT_FILE, IMPORT_ALTERED,
 * IMPORT_EXPIRED, IMPORT_USED, HPKE_OPEN, KEY_VALUE. */
[[nodiscard]] pl_err pl_hsm_import_load(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                        struct pl_bytes sealed, const char *descriptor);

/* ---- Key attestation ------------------------------------------------------------------------- */

/* Returns the text of an attestation of the key's newest version and its present policy. It holds
 * no secret, but it does hold the policy. The caller needs the `describe` and `read_policy`
 * permissions. For a threshold key it has the statements of all members, which must all answer.
 * Errors: those of pl_hsm_run(); KEYS_PENDING while a change is not yet cosigned; CEREMONY_STATE if
 * the members disagree. */
[[nodiscard]] pl_err pl_hsm_key_attest(struct pl_hsm_key *key, struct pl_hsm_result **out);

struct pl_attestation_options {
    /* Exactly one of these two says which vaults are genuine. An anchor also verifies the key's
     * name and owner. The profile is JSON, as in an anchor, and must name a config_root. */
    const struct pl_anchor *anchor;
    struct pl_bytes vault_profile;
    int64_t at_s;               /* verify the evidence as of this Unix time; default: now */
    bool require_generated;     /* refuse a key that is exportable or was not generated inside */
    struct pl_bytes public_key; /* refuse any key but this one, in PEM or DER */
    /* Refuse a key that fewer than this many vaults can use together. From 2 on, it is a threshold
     * key; with require_generated, it is also one that no machine had whole before. */
    size_t require_threshold;
};

/* Verifies an attestation: the evidence under the app's roots and collateral, the vault's identity
 * and key list, its statement about the key, and the policy's digest. The vault's certificate may
 * have expired. For a threshold key it does so for every member, and verifies that the members are
 * complete, run on different machines, and agree. The result is a JSON object, described in
 * pleiad-key-attest(1). Errors: ATTESTATION_FILE, ATTESTATION_MISMATCH, ATTESTATION_UNMET,
 * ANCHOR_*, PROFILE_*, and those of evidence. */
[[nodiscard]] pl_err pl_attestation_verify(struct pl_hsm_result **out, struct pl_app *app,
                                           struct pl_bytes attestation,
                                           const struct pl_attestation_options *options);

#endif
