/* The first replicas of a team's new key. Each step goes to all its vaults at once, while the
 * creation does something else:
 *
 *     pl_first_replicas_ask()        the offers       while the key is generated
 *     pl_first_replicas_seal()       the parcels      while the record announces the key
 *     pl_first_replicas_deliver()    the copies       while the source activates the key
 *     pl_first_replicas_adopt()      the descriptor, from the targets' answers
 *
 * The first three report no failure of a vault. The custody loop makes any replica that is missing
 * afterwards, or explains why it cannot. */
#ifndef PL_CLIENT_CREATION_FIRST_REPLICAS_H
#define PL_CLIENT_CREATION_FIRST_REPLICAS_H

#include "client/custody/custody.h"
#include "client/custody/parcels.h"

/* Zero it, and free it in any case. Bit i and element i are about run.place[i]. */
struct pl_first_replicas {
    struct pl_run run;
    struct pl_round offers;
    struct pl_parcels parcels;
    struct pl_vault_self *self;
    struct pl_hsm_key *key; /* borrowed; it has only the source */
    uint64_t targets;
    bool has_alternative; /* another vault could generate a key in the source's place */
    bool source_failed;   /* so the creation was withdrawn */
    bool is_counted;      /* among the creations that are under way */
    uint8_t policy[32];   /* pl_policy_common() */
};
void pl_first_replicas_free(struct pl_first_replicas *f);

/* Whether these steps can serve for a key that has a record. */
bool pl_first_replicas_apply(const struct pl_hsm *hsm, size_t copies);
/* In each of these, `meanwhile` runs exactly once unless the result is an error. */
PL_CHECKED pl_err pl_first_replicas_ask(struct pl_first_replicas *f, struct pl_hsm *hsm,
                                        const struct pl_place *source,
                                        struct pl_meanwhile meanwhile);
/* `key` is prepared under `policy`, and must outlive *f. */
PL_CHECKED pl_err pl_first_replicas_seal(struct pl_first_replicas *f, struct pl_hsm_key *key,
                                         struct pl_span policy, size_t copies,
                                         struct pl_meanwhile meanwhile);
/* Returns the source's error if it has sealed no parcel because it has stopped serving. */
PL_CHECKED pl_err pl_first_replicas_check_source(const struct pl_first_replicas *f);
/* Whether the source denies the key, or has stopped serving and does not return in the time that a
 * restart takes. */
bool pl_first_replicas_lost_source(const struct pl_first_replicas *f);
/* Call it once the record has the key. It activates the key too, and returns only that outcome. */
PL_CHECKED pl_err pl_first_replicas_deliver(struct pl_first_replicas *f);
/* For pl_custody_complete(). It surveys the key, unless every replica has been confirmed. It may
 * leave the record deferred. `f` may be NULL. */
PL_CHECKED pl_err pl_first_replicas_adopt(struct pl_custody *c, struct pl_first_replicas *f);

/* complete.c. Records that a key which is being created at `path` is to have replicas. */
PL_CHECKED pl_err pl_custody_announce(const struct pl_hsm_key *key, struct pl_sync *record,
                                      const char *path, size_t copies);
/* When a new key's replicas are added: before its descriptor has the final name, in a further
 * attempt of the same creation, or by a later call. */
enum pl_creation_stage { PL_CREATION_PENDING, PL_CREATION_REPEATED, PL_CREATION_LATER };
/* Adds the replicas that a new key lacks: `copies`, or with 0 as many as are recorded.
 * Except in a later call, it succeeds if the key has two copies and lacks only a silent target's.
 * It renames a pending descriptor even if replicas are missing, unless the source has stopped and
 * `first` has an alternative. NAME_TAKEN if the key was complete before. `first` may be NULL. */
PL_CHECKED pl_err pl_custody_complete(struct pl_hsm *hsm, const char *path, size_t copies,
                                      enum pl_creation_stage stage,
                                      struct pl_first_replicas *first);
/* Gives a key that was opened from a file what its wanted state knows. */
void pl_custody_inform(struct pl_hsm_key *key);
/* Before a key makes something that depends on it: adds the replicas that its creation lacks. */
PL_CHECKED pl_err pl_custody_before_use(struct pl_hsm_key *key);

/* activation.c. Activates a prepared key that has one vault. KEYS_PENDING if that can still be
 * undone. A deadline of 0 is that of the key's pl_hsm. */
PL_CHECKED pl_err pl_activate_source(const struct pl_hsm_key *key, unsigned deadline_ms,
                                     struct pl_meanwhile meanwhile);

#endif
