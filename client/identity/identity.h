/* The places in which a person or job keeps a private key. Every error here is explained by
 * pl_identity_refuse(). */
#ifndef PL_CLIENT_IDENTITY_IDENTITY_H
#define PL_CLIENT_IDENTITY_IDENTITY_H

#include "client/base/material.h"
#include "client/internal.h"
#include "client/identity/signing_key.h"

#define PL_SSH_AGENT_PREFIX "ssh-agent:"
#define PL_TOKEN_PREFIX     "pkcs11:"

enum { PL_PASSPHRASE_MAX = 1024 };

/* ---- key.c ----------------------------------------------------------------------------------- */

/* Opens a key that was just written to a file as `text`, without asking for its passphrase. */
PL_CHECKED pl_err pl_identity_adopt(struct pl_signing_key **out, struct pl_crypto *c,
                                    const struct pl_priv *priv, struct pl_span text);

/* ---- file.c ---------------------------------------------------------------------------------- */

/* Returns `e`, and records the key's name and the cause, which may be empty or pl_hsm_detail(). */
PL_CHECKED pl_err pl_identity_refuse(pl_err e, const char *name, const char *cause);
/* Asks the process's passphrase source; IMPORT_PASSPHRASE without one. */
PL_CHECKED pl_err pl_identity_ask(uint8_t out[static PL_PASSPHRASE_MAX], size_t *out_n,
                                  const char *name);
PL_CHECKED pl_err pl_identity_read_file(struct pl_wr *out, const char *path);
/* Decodes the contents of a private key file. */
PL_CHECKED pl_err pl_identity_decode(struct pl_crypto *c, struct pl_priv *out, struct pl_span file,
                                     const char *path);

/* ---- public.c -------------------------------------------------------------------------------- */

/* Both leave out->type PL_PUB_NONE for a file of another kind. The first reads one line of an
 * OpenSSH .pub or authorized_keys file. The second also reads PEM, DER, certificates, JSON Web Keys
 * and the unencrypted part of an OpenSSH private key. */
PL_CHECKED pl_err pl_identity_find_ssh_line(struct pl_pub *out, struct pl_span file,
                                            const char *path);
PL_CHECKED pl_err pl_identity_find_public(struct pl_pub *out, struct pl_span file,
                                          const char *path);
const struct pl_type_row *pl_identity_row(const struct pl_pub *pub);
/* Reads the encoding of RFC 8709 or RFC 5656. False for any key but Ed25519 and P-256. */
bool pl_identity_from_ssh(struct pl_pub *out, struct pl_span blob);

/* ---- ssh_agent.c, token_key.c ---------------------------------------------------------------- */

/* Finds a key in the agent at SSH_AUTH_SOCK: *pub, or else the key with this fingerprint, which it
 * writes to *pub. */
PL_CHECKED pl_err pl_ssh_agent_open(struct pl_key_holder *out, struct pl_pub *pub,
                                    const char *fingerprint, const char *name);
PL_CHECKED pl_err pl_token_key_open(struct pl_key_holder *out, struct pl_pub *out_pub,
                                    const char *uri);

#endif
