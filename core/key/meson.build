lib_key = static_library('pl_key', 'key.c', 'public.c', 'scheme.c', include_directories: core_inc)
# Apart from lib_key, so that libpleiad does not depend on libsecp256k1.
lib_key_types = static_library('pl_key_types', 'type.c', 'raw_share.c', 'aes256_gcm.c', 'ed25519.c',
  'p256.c', 'p384.c', 'rsa.c', 'ml_dsa.c', 'agreement.c', 'secp256k1.c', 'hmac_sha256.c', 'bip32_seed.c', 'bip32_text.c', 'wrapped_blob.c',
  include_directories: core_inc)
