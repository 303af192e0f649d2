/* A desk uploads a key whose record is missing and whose vaults were all lost, since the record may
 * have been lost with them. The removal of such a key must therefore never be dropped. It moves the
 * name's version past this number, which neither counting nor the clock reaches. */
#ifndef PL_CLIENT_RECORDS_REGISTER_GIVEN_UP_H
#define PL_CLIENT_RECORDS_REGISTER_GIVEN_UP_H

#include <stdint.h>

#define PL_VERSION_GIVEN_UP (UINT64_C(1) << 40)

#endif
