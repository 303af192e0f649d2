/* Verifying each signature of a public document once in a process. */
#ifndef PL_PRIVATE_VERIFIED_H
#define PL_PRIVATE_VERIFIED_H

struct pl_crypto;

/* Lets this context share the successful verifications of all others that were given here. Every
 * app's context does. */
void pl_remember_verified(struct pl_crypto *c);

#endif
