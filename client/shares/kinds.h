/* The kinds of custody: what an item needs, and how a missing copy is restored. Planning and
 * judging both read this table. Its functions are pure.
 *
 * Disks, applications' keys and KV values are no further kinds. They differ only in where their
 * descriptors are kept. */
#ifndef PL_CLIENT_SHARES_KINDS_H
#define PL_CLIENT_SHARES_KINDS_H

#include "api/api.h"
#include "key/key.h"

enum pl_custody_kind {
    PL_KIND_REPLICAS = 0,
    PL_KIND_THRESHOLD_SIGNING,
    PL_KIND_THRESHOLD_ENCRYPTION,
    PL_KIND_SPLIT,
    PL_KIND_RECORD, /* of a team, in one of its sets of vaults */
    PL_KIND_THRESHOLD_ECDSA,
    PL_CUSTODY_KINDS,
};

enum pl_restoration {
    PL_BY_REPLICATION = 0,
    PL_BY_CEREMONY,  /* the members act together, also to add a version */
    PL_BY_RESHARING, /* a reader splits the secret again, unless the vaults rebuild the share */
    PL_BY_REWRITING,
};

/* Numbers of current copies. */
struct pl_need {
    unsigned to_survive;
    unsigned to_use; /* for every operation */
};

struct pl_kind_row {
    /* For an item with threshold k, which is 1 for whole copies, in n vaults. */
    struct pl_need (*need)(unsigned k, unsigned n);
    enum pl_restoration restored_by;
    bool own_handles;            /* each copy has another handle, so vaults cannot link them */
    const char *copies;          /* what messages call them */
    enum pl_api_custody custody; /* of a key with several copies */
};

const struct pl_kind_row *pl_kind_row(enum pl_custody_kind kind);
/* The kind of a descriptor with this type and threshold. */
enum pl_custody_kind pl_kind_of(enum pl_key_type type, uint64_t k);

static inline bool pl_kind_is_restored(enum pl_custody_kind kind, enum pl_restoration by)
{
    return pl_kind_row(kind)->restored_by == by;
}

#endif
