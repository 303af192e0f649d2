/* The part of fuzz_threshold.c for P-256 keys. */
#ifndef PL_TESTS_FUZZ_ECDSA_MESSAGES_H
#define PL_TESTS_FUZZ_ECDSA_MESSAGES_H

#include "fuzz.h"

/* The first byte is the letter of a message. The rest is XORed into the honest message, so the
 * letter alone is a valid input. */
int fuzz_ecdsa_message(const uint8_t *data, size_t size);

#endif
