/* libcryptsetup and zlib, loaded on first use so that no program pays for them at its start. */
#ifndef PL_LUKS_LIBRARIES_H
#define PL_LUKS_LIBRARIES_H

#include "base/base.h"

#include <libcryptsetup.h>
#include <zlib.h>

#define PL_CRYPTSETUP_FUNCTIONS(X)                                                                 \
    X(crypt_activate_by_passphrase)                                                                \
    X(crypt_dump_json)                                                                             \
    X(crypt_format)                                                                                \
    X(crypt_free)                                                                                  \
    X(crypt_get_label)                                                                             \
    X(crypt_get_metadata_size)                                                                     \
    X(crypt_get_pbkdf_type_params)                                                                 \
    X(crypt_get_pbkdf_default)                                                                     \
    X(crypt_get_uuid)                                                                              \
    X(crypt_init_data_device)                                                                      \
    X(crypt_keyslot_add_by_volume_key)                                                             \
    X(crypt_keyslot_destroy)                                                                       \
    X(crypt_keyslot_get_encryption)                                                                \
    X(crypt_keyslot_get_pbkdf)                                                                     \
    X(crypt_keyslot_set_encryption)                                                                \
    X(crypt_keyslot_status)                                                                        \
    X(crypt_load)                                                                                  \
    X(crypt_set_label)                                                                             \
    X(crypt_set_log_callback)                                                                      \
    X(crypt_set_metadata_size)                                                                     \
    X(crypt_set_pbkdf_type)                                                                        \
    X(crypt_status)                                                                                \
    X(crypt_token_is_assigned)                                                                     \
    X(crypt_token_json_get)                                                                        \
    X(crypt_token_json_set)                                                                        \
    X(crypt_volume_key_get)

#define PL_ZLIB_FUNCTIONS(X) X(compress2) X(uncompress)

#define PL_LIBRARY_MEMBER(name) typeof(name) *(name);
struct pl_cryptsetup {
    PL_CRYPTSETUP_FUNCTIONS(PL_LIBRARY_MEMBER)
};
struct pl_zlib {
    PL_ZLIB_FUNCTIONS(PL_LIBRARY_MEMBER)
};
#undef PL_LIBRARY_MEMBER

/* Each returns the library's functions, or NULL if it cannot be loaded. A library stays loaded
 * until the process ends. Any thread may call them. */
const struct pl_cryptsetup *pl_cryptsetup(void);
const struct pl_zlib *pl_zlib(void);

#endif
