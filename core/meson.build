# One static library a folder, in the order of their dependencies: a folder links only what it may.
# The loops in which tests spend their time are optimised even when the rest of a sanitized build is not.
hot_args = get_option('b_sanitize') != 'none' and get_option('optimization') == '0' ? ['-O1'] : []
subdir('base')
subdir('crypto')
subdir('api')
subdir('shamir')
subdir('threshold')
subdir('attest')
subdir('key')
subdir('ledger')
subdir('policy')
subdir('vault')
core_libs = [lib_base, lib_crypto, lib_api, lib_shamir, lib_threshold, lib_attest, lib_key, lib_policy,
  lib_ledger, lib_vault, lib_key_types, lib_secp256k1]
