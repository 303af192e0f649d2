/* Asking about a private key's file without opening the key. */
#ifndef PL_PRIVATE_KEY_FILE_H
#define PL_PRIVATE_KEY_FILE_H

/* Whether pl_signing_key_open() needs a passphrase for it. False if it cannot be read. */
bool pl_key_file_is_encrypted(const char *path);

#endif
