/* What the files of pleiad-secret share. A command returns an error with a description
 * (PL_LS_EXPLAIN), which run.c prints. */
#ifndef PL_TOOLS_SECRET_INTERNAL_H
#define PL_TOOLS_SECRET_INTERNAL_H

#include "attest/attest.h"
#include "integrations/locksmith/locksmith.h"
#include "tools/secret/secret.h"

#include <limits.h>

#define SECRETS_DIR ".caution/secrets"
#define V0_BUNDLE   ".caution/secrets/bundle.json"
#define V1_BUNDLE   ".caution/quorum-bundle.json"

PL_CHECKED pl_err secret_new(struct tool *t);
PL_CHECKED pl_err secret_add(struct tool *t);
PL_CHECKED pl_err secret_list(struct tool *t);
PL_CHECKED pl_err secret_inspect(struct tool *t);
PL_CHECKED pl_err secret_send(struct tool *t);
PL_CHECKED pl_err secret_rotate(struct tool *t);
PL_CHECKED pl_err secret_status(struct tool *t);
PL_CHECKED pl_err secret_derive(struct tool *t);
PL_CHECKED pl_err secret_exec(struct tool *t);

/* files.c */

/* An option's value, or `absent`. */
const char *secret_option(const struct tool *t, const char *name, const char *absent);
const char *secret_bundle_path(const struct tool *t);
/* Reads the bundle. The proof of a V1 bundle is verified if the keymaker's profile is available,
 * and *proven tells whether it was. */
PL_CHECKED pl_err secret_bundle_load(struct pl_ls_bundle **out, bool *proven, const struct tool *t);
/* Reads a keyring into a new writer, in binary, which the caller frees. "-" is standard input. */
PL_CHECKED pl_err secret_keyring_read(struct pl_wr *out, const char *path, size_t max_bytes);
/* Appends the certificates in such a file. */
PL_CHECKED pl_err secret_keyring_add(struct pl_ls_holders *holders, const char *path,
                                     size_t max_bytes);
/* Reads the keyrings that the arguments name and --threshold, and checks that they qualify. */
PL_CHECKED pl_err secret_quorum_load(struct pl_ls_quorum *out, struct pl_ls_holders *holders,
                                     const struct tool *t);
/* FILE_EXISTS if there is anything at this path. */
PL_CHECKED pl_err secret_require_absent(const char *path);
/* Creates the folders above `path`, and checks that a file can be created there. */
PL_CHECKED pl_err secret_prepare_folder(const char *path);
PL_CHECKED pl_err secret_write(const char *path, struct pl_span bytes, enum pl_file_how how);
/* Prints and frees a JSON value. */
PL_CHECKED pl_err secret_print_json(const struct tool *t, json_t *value);

/* inspect.c */
PL_CHECKED pl_err secret_show_bundle(const struct tool *t, const struct pl_ls_bundle *bundle,
                                     const char *path, bool proven);

/* verify.c */

/* The expected measurements of an enclave, and the roots and collateral to verify it with. */
struct secret_trust;
/* Reads a profile or a PCR file. Free *out after an error too. */
PL_CHECKED pl_err secret_trust_load(struct secret_trust **out, const struct tool *t,
                                    const char *path);
void secret_trust_free(struct secret_trust **trust);
/* The file of the keymaker's measurements, or NULL if there is none. */
const char *secret_keymaker_profile(const struct tool *t);
/* Verifies the proof of a V1 bundle. */
PL_CHECKED pl_err secret_verify_proof(const struct secret_trust *trust,
                                      const struct pl_ls_bundle *bundle);
/* Verifies step 2 of the shard protocol, and stores the enclave's X25519 key in reply->key. */
PL_CHECKED pl_err secret_verify_session(struct pl_claims *claims, struct pl_ls_reply *reply,
                                        const struct secret_trust *trust, const char *nonce,
                                        const struct pl_ls_bundle *bundle);

/* keymaker.c */

/* Requests a bundle, verifies it, and stores its text in a new writer that the caller frees. */
PL_CHECKED pl_err secret_keymaker_generate(struct pl_wr *out, const struct tool *t, const char *url,
                                           json_t *request);

/* view.c */

/* Writes one of the user's paths that `gpgconf --list-dirs` names. False if there is none. */
bool secret_gnupg_path(char out[static PATH_MAX], const char *name);

struct secret_view {
    char home[32];
    char *socket;
};
/* Makes a temporary home for GnuPG with this binary keyring and the user's running gpg-agent. *v
 * must be zeroed. Close it after an error too, which removes the home. */
PL_CHECKED pl_err secret_view_open(struct secret_view *v, struct pl_span keyring);
void secret_view_close(struct secret_view *v);

/* gnupg.c: the holder's keys stay in gpg-agent or on a card. */

/* A certificate that others have flooded with signatures has tens of megabytes. */
enum { SECRET_FLOODED_MAX = 256 << 20 };

struct gpgme_context;
struct _gpgme_key; // NOLINT(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): GPGME's name
/* It must be zeroed before the first call. Close it after an error too. */
struct secret_gnupg {
    struct gpgme_context *context;
    struct secret_view view; /* if it is open, the context uses it */
    /* The chosen secret key. */
    struct _gpgme_key *key;
    const char *fingerprint;
    char user_id[PL_PGP_NAME_MAX]; /* printable */
    /* Whose key it is. Signing and shards need `holders`. */
    const struct pl_ls_holders *holders;
    size_t holder;
};
/* Chooses the one secret key of these n custodians, among those whose fingerprint or
 * user id contains `wanted` (NULL: all). No defect of a certificate makes it fail. */
PL_CHECKED pl_err secret_gnupg_choose(struct secret_gnupg *g, const char *const *fingerprints,
                                      size_t n, const char *wanted);
/* The same among these holders. */
PL_CHECKED pl_err secret_gnupg_open(struct secret_gnupg *g, const struct pl_ls_holders *holders,
                                    const char *wanted);
/* The same among all valid secret keys. */
PL_CHECKED pl_err secret_gnupg_choose_own(struct secret_gnupg *g, const char *wanted);
/* Appends the chosen key's certificate, and makes that the holder. */
PL_CHECKED pl_err secret_gnupg_export(struct pl_ls_holders *holders, struct secret_gnupg *g);
void secret_gnupg_close(struct secret_gnupg *g);
/* Decrypts and checks the holder's share and the threshold. */
PL_CHECKED pl_err secret_gnupg_shard(struct pl_ls_shard *out, const struct secret_gnupg *g,
                                     const struct pl_ls_bundle *bundle);
/* Appends the plaintext of a message that names its recipients. Discard `out` after an error. */
PL_CHECKED pl_err secret_gnupg_decrypt(struct pl_wr *out, const struct secret_gnupg *g,
                                       struct pl_span message);
/* Whether the user's GnuPG knows that the chosen key is revoked. */
bool secret_gnupg_is_revoked(const struct secret_gnupg *g);
/* Directly after a decryption: whether a revoked subkey of the chosen key can decrypt it too. */
bool secret_gnupg_was_for_revoked(const struct secret_gnupg *g);
/* Appends an armored detached signature. */
PL_CHECKED pl_err secret_gnupg_sign(struct pl_wr *out, const struct secret_gnupg *g,
                                    struct pl_span text);

#endif
