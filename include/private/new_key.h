/* For a server that creates many keys under one policy, and keeps them open. */
#ifndef PL_PRIVATE_NEW_KEY_H
#define PL_PRIVATE_NEW_KEY_H

#include "pleiad/key.h"

struct pl_new_key {
    /* The caller sets this once a key that it has created has passed pl_hsm_key_check_provenance().
     * Nobody else can have planted the next one, so no vault is asked to describe it. */
    bool is_trusted;
    /* These are filled in if the thread creates a key, and not if it finds one under that name. */
    bool exists;
    uint8_t handle[16];
    int64_t created_s; /* as its vault has stated; 0: unknown */
};

/* Until this is called with NULL, *note applies to the creations of this thread. */
void pl_hsm_note_new_key(struct pl_new_key *note);
/* Whether the thread's note is about this key. */
bool pl_hsm_is_new_key(const struct pl_hsm_key *key);

#endif
