/* The library's side of private/new_key.h. */
#ifndef PL_CLIENT_CREATION_NEW_KEY_H
#define PL_CLIENT_CREATION_NEW_KEY_H

#include "base/span.h"
#include "private/new_key.h"

/* A vault has prepared the key under this policy, and has signed this statement. */
void pl_new_key_prepared(const struct pl_hsm_key *key, struct pl_span policy,
                         struct pl_span statement);
/* The record has the key's final descriptor, and nobody else has written it. */
void pl_new_key_recorded(const struct pl_hsm_key *key);
/* Describes the key in the thread's report, unless it should need no check of its provenance.
 * It takes a struct pl_hsm_key, and serves as a struct pl_meanwhile. */
void pl_new_key_describe(void *arg);
/* Whether `key` is being created, and needs no such check against the policy with this digest. */
bool pl_new_key_is_accepted(const struct pl_hsm_key *key, const uint8_t policy[static 32]);
/* A vault has shown that `key` was created under that policy. */
void pl_new_key_accept(const struct pl_hsm_key *key, const uint8_t policy[static 32]);

#endif
