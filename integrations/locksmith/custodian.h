/* A custodian's OpenPGP signature on their recovery key, for the commands and the console. */
#ifndef PL_LOCKSMITH_CUSTODIAN_H
#define PL_LOCKSMITH_CUSTODIAN_H

#include "private/custodian.h"

/* A key that has expired since still counts. Only one thread at a time may call it. */
pl_keyring_verify_fn pl_ls_custodian_verify;

#endif
