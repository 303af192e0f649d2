/* Key files to import. The first byte selects the key type and the format. No passphrase is given,
 * because an encrypted file chooses how long its key derivation takes. */
#include "fuzz.h"

#include "client/base/material.h"
#include "private/cleanup.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const types[] = {"ed25519", "p256",        "p384",       "secp256k1",
                                        "rsa2048", "hmac_sha256", "bip32_seed", "aes256_gcm",
                                        "x25519",  "p256_ecdh"};
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    if (size < 1)
        return 0;
    const char *type = types[(data[0] & 0x3FU) % (sizeof(types) / sizeof(*types))];
    const struct pl_import_options options = {.format = (enum pl_import_format)(data[0] >> 6)};
    const pl_err e =
        pl_import_key_read(&key, type, (struct pl_bytes){data + 1, size - 1}, &options);
    FUZZ_CHECK((e == PL_OK) == (key != NULL) && pl_err_code(e) != PL_E_BUG);
    if (key)
        FUZZ_CHECK(key->n > 0 && key->n <= sizeof(key->raw) && pl_import_key_source(key));
    return 0;
}
