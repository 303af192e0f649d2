/* OpenSSH's encodings: keys and signatures (RFC 8709, RFC 5656, RFC 8332), and signed files
 * (PROTOCOL.sshsig). The type has a name in SSH, and its row gives the sizes of the public bytes
 * and of a signature. */
#ifndef PL_CLIENT_BASE_SSH_H
#define PL_CLIENT_BASE_SSH_H

#include "crypto/crypto.h"
#include "key/key.h"

enum { PL_SSH_NAMESPACE_MAX = 255, PL_SSHSIG_MAX = 2048 };

void pl_ssh_write_key(struct pl_wr *w, const struct pl_type_row *row, const uint8_t *pub);
/* The name of a signature in this scheme; NULL if SSH has none. */
const char *pl_ssh_algorithm(const struct pl_type_row *row, enum pl_scheme scheme);
void pl_ssh_write_signature(struct pl_wr *w, const struct pl_type_row *row, enum pl_scheme scheme,
                            const uint8_t *signature);

struct pl_sshsig {
    struct pl_span name_space;
    bool sha512; /* the hash of the file; else SHA-256 */
    enum pl_scheme scheme;
    uint8_t pub[PL_KEY_PUBLIC_MAX], signature[PL_SIGNATURE_MAX];
};
/* The reverse of the writers above; `s` starts as zeros. SIGNATURE_FORM, or SIGNATURE_SIGNER for a
 * key of another algorithm. */
PL_CHECKED pl_err pl_ssh_read_key(uint8_t *out, const struct pl_type_row *row, struct pl_span blob);
PL_CHECKED pl_err pl_ssh_read_signature(struct pl_sshsig *s, const struct pl_type_row *row,
                                        struct pl_span blob);
/* Appends the bytes that are signed for a file with this hash. */
void pl_sshsig_write_signed(struct pl_wr *w, const struct pl_sshsig *s, const uint8_t *hash);
/* The reverse: sets name_space and sha512, and borrows the hash. False for any other bytes. */
bool pl_sshsig_read_signed(struct pl_sshsig *out, struct pl_span *out_hash, struct pl_span in);
/* Appends the armored signature. */
void pl_sshsig_write(struct pl_wr *w, const struct pl_type_row *row, const struct pl_sshsig *s);
/* Reads an armored signature; name_space borrows from `buffer`. SIGNATURE_FORM, or SIGNATURE_SIGNER
 * for a key of another algorithm. */
PL_CHECKED pl_err pl_sshsig_read(struct pl_sshsig *out, uint8_t buffer[static PL_SSHSIG_MAX],
                                 const struct pl_type_row *row, struct pl_span text);

#endif
