# One static library a folder, in the order of their dependencies: a folder links only what it may.
subdir('base')
subdir('crypto')
subdir('api')
subdir('shamir')
subdir('attest')
subdir('key')
subdir('ledger')
subdir('policy')
subdir('vault')
core_libs = [lib_base, lib_crypto, lib_api, lib_shamir, lib_attest, lib_key, lib_policy,
  lib_ledger, lib_vault, lib_key_types, lib_secp256k1]
