/* OpenSSH's encodings: keys and signatures (RFC 8709, RFC 5656), and signed files
 * (PROTOCOL.sshsig). The curve is Ed25519 or P-256, a point is the 32 bytes or X || Y, and a
 * signature has 64 bytes. */
#ifndef PL_CLIENT_HSM_SSH_H
#define PL_CLIENT_HSM_SSH_H

#include "crypto/crypto.h"

enum { PL_SSH_NAMESPACE_MAX = 255, PL_SSHSIG_MAX = 2048 };

/* "ssh-ed25519" or "ecdsa-sha2-nistp256"; NULL for a curve that SSH does not define. */
const char *pl_ssh_algorithm(enum pl_curve curve);
void pl_ssh_write_key(struct pl_wr *w, enum pl_curve curve, const uint8_t *point);
void pl_ssh_write_signature(struct pl_wr *w, enum pl_curve curve, const uint8_t *signature);

struct pl_sshsig {
    struct pl_span name_space;
    bool sha512; /* the hash of the file; else SHA-256 */
    uint8_t point[64], signature[64];
};
/* Appends the bytes that are signed for a file with this hash. */
void pl_sshsig_write_signed(struct pl_wr *w, const struct pl_sshsig *s, const uint8_t *hash);
/* The reverse: sets name_space and sha512, and borrows the hash. False for any other bytes. */
bool pl_sshsig_read_signed(struct pl_sshsig *out, struct pl_span *out_hash, struct pl_span in);
/* Appends the armored signature. */
void pl_sshsig_write(struct pl_wr *w, enum pl_curve curve, const struct pl_sshsig *s);
/* Reads an armored signature; name_space borrows from `buffer`. SIGNATURE_FORM, or SIGNATURE_SIGNER
 * for a key of another algorithm. */
PL_CHECKED pl_err pl_sshsig_read(struct pl_sshsig *out, uint8_t buffer[static PL_SSHSIG_MAX],
                                 enum pl_curve curve, struct pl_span text);

#endif
