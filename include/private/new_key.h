/* For a server that creates many keys with replicas under one policy, and keeps them open. The
 * vaults give the same provenance to all that one caller creates on the same terms: the roster, the
 * policy, and whether the key is exportable. So only the first needs a vault's description. */
#ifndef PL_PRIVATE_NEW_KEY_H
#define PL_PRIVATE_NEW_KEY_H

#include "private/key.h"

struct pl_new_key {
    /* The terms on which pl_hsm_key_check_provenance() has last accepted a key that this caller had
     * created; 0: none. Carry it from one note to the next. */
    uint64_t accepted;
    /* The rest is private, and zero at first. */
    uint64_t serial, terms;
    uint8_t policy[32], descriptor[32];
    int64_t created_s;
};

/* Until pl_hsm_end_new_key(), *note applies to the thread's creation of one key through `hsm`. */
void pl_hsm_begin_new_key(struct pl_new_key *note, const struct pl_hsm *hsm);
void pl_hsm_end_new_key(struct pl_new_key *note); /* for PL_CLEANUP */
/* When its vault has made the key, if this creation has generated and recorded it without
 * interference. Otherwise 0. */
int64_t pl_hsm_new_key_time(const struct pl_hsm_key *key);

#endif
