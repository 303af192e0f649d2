/* The keys in which a survey has found nothing to do or to report. A repair of all keys passes over
 * such a key while everything that the survey depended on is unchanged: the roster, the key's
 * files, and what every vault lists under its handle. Each key is still surveyed once a day.
 *
 * A fingerprint is a digest of all that and of the date. The folder keeps the fingerprints of its
 * last repair. A damaged one matches no key, and so only causes a survey. */
#ifndef PL_CLIENT_REPAIR_SURVEYED_H
#define PL_CLIENT_REPAIR_SURVEYED_H

#include "client/custody/custody.h"
#include "client/inventory/health.h"

/* A zeroed one passes over no key. Free it in any case. */
struct pl_surveyed {
    const struct pl_run *run;
    const struct pl_health *inventory;
    struct pl_wr before;
    pthread_mutex_t lock; /* guards the next two */
    struct pl_wr after;
    struct pl_crypto *crypto;
};

struct pl_fingerprint {
    bool exists; /* false for a key that must be surveyed in any case */
    uint8_t sha256[PL_SHA256_BYTES];
};

/* Reads the folder's fingerprints. The run and the inventory must last until pl_surveyed_save(). */
void pl_surveyed_open(struct pl_surveyed *out, const struct pl_run *run,
                      const struct pl_health *inventory);
/* Any thread may call these three. Take the fingerprint before the survey; `item` may be NULL. */
struct pl_fingerprint pl_surveyed_fingerprint(struct pl_surveyed *s,
                                              const struct pl_health_entry *item);
bool pl_surveyed_has(const struct pl_surveyed *s, struct pl_fingerprint key);
void pl_surveyed_add(struct pl_surveyed *s, struct pl_fingerprint key);
/* Replaces the folder's fingerprints with those that were added, if it can be written. */
void pl_surveyed_save(struct pl_surveyed *s);
void pl_surveyed_free(struct pl_surveyed *s);

#endif
