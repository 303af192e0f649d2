/* Key material on its way to a vault, and the readers that produce it. */
#ifndef PL_CLIENT_BASE_MATERIAL_H
#define PL_CLIENT_BASE_MATERIAL_H

#include "client/base/common.h"
#include "crypto/rsa.h"
#include "key/type.h"
#include "platform/input/input.h"
#include "private/import.h"

enum { PL_XPRV_BYTES = 78, PL_LEFT_OUT_BYTES = 400 };

/* Lies in the locked memory that it describes. */
struct pl_import_key {
    struct pl_locked locked;
    enum pl_key_type type;
    const struct pl_type_row *row;
    const char *source;
    bool typed; /* the file itself says which type of key it is */
    bool is_public, is_openpgp;
    struct pl_import_openpgp openpgp;
    struct pl_wr certificates; /* those of the file in DER, one after another */
    char left_out[PL_LEFT_OUT_BYTES];
    size_t n;
    uint8_t raw[PL_KEY_SECRET_MAX]; /* as pl_type_import() takes it */
};

/* ---- material.c ------------------------------------------------------------------------------ */

/* An empty key of a type that can be imported. */
PL_CHECKED pl_err pl_material_new(struct pl_import_key **out, const char *type);
/* Stores raw private bytes. KEY_SIZE when the type does not take that many. */
PL_CHECKED pl_err pl_material_store(struct pl_import_key *key, struct pl_span raw,
                                    const char *source);
/* IMPORT_KEY_TYPE, explained, unless `found` is the word for the key's type. */
PL_CHECKED pl_err pl_material_expect(struct pl_import_key *key, const char *found);
/* IMPORT_KEY_TYPE, explained, for a kind of key that no type takes. */
PL_CHECKED pl_err pl_material_unsupported(const struct pl_import_key *key, const char *found);
/* pl_material_expect() for a key that a file says has the curve or parameter set with this JOSE
 * name or DER identifier; one of the two is empty. `otherwise` describes a curve that no type has.
 */
PL_CHECKED pl_err pl_material_expect_curve(struct pl_import_key *key, struct pl_span name,
                                           struct pl_span oid, const char *otherwise);
/* Stores a big-endian scalar, which may lack leading zeros or have more of them. */
PL_CHECKED pl_err pl_material_store_scalar(struct pl_import_key *key, struct pl_span scalar,
                                           const char *source);
/* Stores public bytes, as a key that only verifies. */
PL_CHECKED pl_err pl_material_store_public(struct pl_import_key *key, struct pl_span pub);

/* IMPORT_KEY_FILE, explained, for a file with more than one key. */
PL_CHECKED pl_err pl_material_several(void);

/* ---- extras.c: what a file has beside its key ------------------------------------------------ */

/* Adds "KIND NAME" to key->left_out, once. The name comes from the file, and may be empty. */
void pl_material_leave_out(struct pl_import_key *key, const char *kind, struct pl_span name);
/* Adds the first DER value to key->certificates, or notes that it is damaged. */
void pl_material_add_certificate(struct pl_import_key *key, struct pl_span der);
/* After the key has been read: takes the certificates among the file's other PEM blocks or DER
 * values, and notes the rest as left out. */
void pl_material_read_pem_extras(struct pl_import_key *key, struct pl_span text);
void pl_material_read_der_extras(struct pl_import_key *key, struct pl_span der);
/* The same for the other fields of a JSON Web Key. */
void pl_material_read_jwk_extras(struct pl_import_key *key, struct pl_span jwk);

/* ---- bind.c, foreign.c ----------------------------------------------------------------------- */

#define PL_BIND_BEGIN "Private-key-format:"
/* Reads the .private file of BIND's dnssec-keygen, which ldns and PowerDNS also write. */
PL_CHECKED pl_err pl_bind_read(struct pl_import_key *key, struct pl_span text);
/* IMPORT_KEY_FILE, with the format's name and the way out, for a known format that is not read. */
PL_CHECKED pl_err pl_material_refuse_foreign(struct pl_span file);

/* ---- openpgp.c ------------------------------------------------------------------------------- */

#define PL_OPENPGP_BEGIN "-----BEGIN PGP "
bool pl_openpgp_is_binary(struct pl_span file);
/* Reads the only secret key, or the only one that signs, of an armored or binary export. */
PL_CHECKED pl_err pl_openpgp_read(struct pl_import_key *key, struct pl_span file,
                                  struct pl_span passphrase);

/* ---- rsa.c ----------------------------------------------------------------------------------- */

/* Stores an RSA key, which is a public one if `d` is empty. Errors are explained: IMPORT_KEY_TYPE
 * for another size, and KEY_VALUE. */
PL_CHECKED pl_err pl_material_store_rsa(struct pl_import_key *key,
                                        const struct pl_rsa_numbers *numbers, const char *source);

/* ---- text.c ---------------------------------------------------------------------------------- */

/* Appends the text of a file without its byte order mark. ASCII that was saved as UTF-16 becomes
 * ASCII again. */
void pl_plain_text(struct pl_wr *out, struct pl_span file);
/* Decodes Base58Check of PL_XPRV_BYTES, and verifies the checksum. Not constant time. */
bool pl_decode_extended_key_vartime(struct pl_wr *out, struct pl_span text);

/* ---- jwk.c, openssh.c, openssh_cipher.c, pkix.c ---------------------------------------------- */

PL_CHECKED pl_err pl_jwk_read(struct pl_import_key *key, struct pl_span jwk);
#define PL_OPENSSH_BEGIN "-----BEGIN OPENSSH PRIVATE KEY-----"
/* `text` starts with PL_OPENSSH_BEGIN. */
PL_CHECKED pl_err pl_openssh_read(struct pl_import_key *key, struct pl_span text,
                                  struct pl_span passphrase);
/* Appends the blob of its public key, which is never encrypted. False for a damaged file. */
bool pl_openssh_public(struct pl_wr *out, struct pl_span text);
/* Appends the key of a decoded OpenSSH file as unencrypted PEM or OpenSSH text. IMPORT_PASSPHRASE,
 * IMPORT_KEY_FILE. */
PL_CHECKED pl_err pl_openssh_decrypt(struct pl_wr *out, struct pl_span blob, struct pl_span cipher,
                                     struct pl_span passphrase);
/* KEY_VALUE unless `pub` is the public key of this private key on an elliptic curve. */
PL_CHECKED pl_err pl_pkix_check_pair(const struct pl_import_key *key, struct pl_span pub);
/* Appends the EncryptedPrivateKeyInfo (RFC 5958) of a PKCS#8 key. */
PL_CHECKED pl_err pl_pkix_encrypt(struct pl_wr *out, struct pl_span pkcs8,
                                  struct pl_span passphrase);
/* Reads the private key, or else the public key, of PEM, DER or PKCS#12.
 * IMPORT_KEY_FILE when there is neither. */
PL_CHECKED pl_err pl_pkix_read(struct pl_import_key *key, struct pl_span file,
                               struct pl_span passphrase);

#endif
