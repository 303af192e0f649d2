/* The private key of a person or job, held in a file, an ssh-agent or a PKCS#11 token.
 * The conventions of pleiad/sdk.h apply.
 *
 * A key's name, here and as `client_key` of struct pl_app_config, is one of these:
 *
 * - FILE: a P-256 or Ed25519 private key in PEM, DER or OpenSSH's format, which may be encrypted.
 *   If the file is an OpenSSH public key, the name means ssh-agent:FILE.
 * - ssh-agent:FILE: the key in the agent at SSH_AUTH_SOCK that has this public key.
 * - ssh-agent:SHA256:...: the key in that agent with this fingerprint, as `ssh-add -l` prints it.
 * - pkcs11:...: a key in a token (RFC 7512), with module-path and pin-source if needed.
 *
 * Passphrases and PINs come from pl_passphrase_source() of private/import.h. */
#ifndef PL_PRIVATE_SIGNER_H
#define PL_PRIVATE_SIGNER_H

#include "private/key.h"

struct pl_signing_key;

/* Opens the key with this name. A key that the process has open already is shared, without a second
 * passphrase or PIN, unless its file has changed. Any thread may use a key. Errors: FILE_*,
 * KEY_FORMAT, IMPORT_PASSPHRASE; SSH_AGENT, SSH_AGENT_KEY; IMPORT_URI, IMPORT_MODULE,
 * IMPORT_OBJECT, IMPORT_PIN. */
[[nodiscard]] pl_err pl_signing_key_open(struct pl_signing_key **out, const char *path);
/* Closes a key; the last user wipes and frees it. NULL is allowed. */
void pl_signing_key_close(struct pl_signing_key *key);
/* The SHA-256 of the key's SubjectPublicKeyInfo, 32 bytes: its `spki_sha256` in a policy. */
const uint8_t *pl_signing_key_sha256(const struct pl_signing_key *key);

/* After a call with true, every key that the process opens or creates stays open until a call with
 * false. A command that opens a key several times thus asks for its passphrase once. */
void pl_signing_keys_keep(bool keep);
/* False for a name that starts with ssh-agent: or pkcs11:, and true for any other. */
bool pl_signing_key_names_file(const char *name);

struct pl_key_file_options {
    struct pl_bytes passphrase; /* at most 1024 bytes; empty: the file is not encrypted */
    bool no_public_file;
};

/* Generates a P-256 key and writes it to `path` (PKCS#8, PEM, mode 0600), and its public key to
 * that path plus ".pub" in OpenSSH's format. It overwrites nothing, and an error leaves neither
 * file. `out` and `options` may be NULL. Errors: FILE_*, CALL_ARGUMENT. */
[[nodiscard]] pl_err pl_signing_key_create(struct pl_signing_key **out, const char *path,
                                           const struct pl_key_file_options *options);

enum { PL_PUBLIC_KEY_SPKI_MAX = 128 };

/* Writes the SubjectPublicKeyInfo, in DER, of a P-256 or Ed25519 key. `name` is a key's name, or a
 * file with a public key or certificate in PEM or DER, a JSON Web Key, or one line of OpenSSH's
 * .pub or authorized_keys format. A file needs no agent, and an OpenSSH private key no passphrase.
 * Errors: those of pl_signing_key_open(). */
[[nodiscard]] pl_err pl_public_key_read(uint8_t out[PL_PUBLIC_KEY_SPKI_MAX], size_t *out_n,
                                        const char *name);

/* Makes a P-256 key the owner's root key of an app that has none, as `owner_key` of struct
 * pl_app_config does with a file; for a pl_hsm, use pl_hsm_open_as(). The key must
 * outlive the app. Errors: KEY_FORMAT, CALL_ARGUMENT; KEY_NOT_IN_FILE for a key in an agent or a
 * token. The owner's key at each vault is derived from it. */
[[nodiscard]] pl_err pl_app_set_owner(struct pl_app *app, const struct pl_signing_key *key);

#endif
