secp256k1 = dependency('libsecp256k1', version: '>=0.2.0')
lib_crypto = static_library('pl_crypto', 'aead.c', 'crypto.c', 'dh.c', 'edwards.c', 'hash_stream.c', 'hpke.c', 'keys.c', 'lattice.c', 'modular.c', 'montgomery.c', 'p256.c', 'p256_math.c', 'p384.c', 'rsa.c', 'rsa_key.c', 'rsa_pkcs1.c', 'verified.c', 'x.c',
  include_directories: core_inc, dependencies: [openssl, sodium])
# Apart from lib_crypto, so that libpleiad does not depend on libsecp256k1.
lib_secp256k1 = static_library('pl_secp256k1', 'secp256k1.c',
  include_directories: core_inc, dependencies: [openssl, sodium, secp256k1])
crypto_deps = [openssl, sodium, secp256k1]
