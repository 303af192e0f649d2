lib_threshold = static_library('pl_threshold', 'agree.c', 'blob.c', 'counting.c', 'dealing.c', 'dkg.c', 'frost.c', 'schnorr.c', 'sharing.c',
  'subkeys.c', 'derive.c', 'ecdsa.c', 'ecdsa_sharing.c', 'membership.c', 'rsa.c', 'terms.c', include_directories: core_inc)
