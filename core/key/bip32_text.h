/* The text forms of BIP-32: derivation paths and Base58Check. Both handle public data only. */
#ifndef PL_KEY_BIP32_TEXT_H
#define PL_KEY_BIP32_TEXT_H

#include "key/type.h"

#define PL_BIP32_HARDENED UINT32_C(0x80000000)
enum { PL_BIP32_SERIALIZED_BYTES = 78 };

struct pl_bip32_path {
    size_t n;
    uint32_t index[PL_PATH_DEPTH_MAX];
};

/* Empty text is m. KEY_PATH for anything else than m and components of the form /N, /N', /Nh or
 * /NH, where N is a decimal below 2^31 without leading zeros. */
PL_CHECKED pl_err pl_bip32_parse_path(struct pl_bip32_path *out, struct pl_span text);
/* Base58Check of a serialized xpub. Not constant time, so never for an xprv. */
PL_CHECKED pl_err pl_bip32_base58_vartime(struct pl_crypto *c, char out[static PL_XPUB_SIZE],
                                          const uint8_t xpub[static PL_BIP32_SERIALIZED_BYTES]);

#endif
