/* Quorum unlock by people: OpenPGP-encrypted shards of a root secret, the protocol that delivers
 * them to an attested enclave, and the keys and secrets that the enclave then derives. The files
 * and the protocol are those of Caution's Key Services. The vault links none of this. */
#ifndef PL_LOCKSMITH_LOCKSMITH_H
#define PL_LOCKSMITH_LOCKSMITH_H

#include "integrations/locksmith/bundle.h"
#include "integrations/locksmith/env.h"
#include "integrations/locksmith/pcrs.h"
#include "integrations/locksmith/primitives.h"
#include "integrations/locksmith/socket.h"

#endif
