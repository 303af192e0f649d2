/* What the files behind include/private/kv.h share.
 *
 * A value is announced in its path's entry before it is sealed, and gets its number only if that
 * announcement is still there afterwards. Anybody who may write the entry can therefore end a
 * write by removing its announcement. */
#ifndef PL_CLIENT_KV_KV_H
#define PL_CLIENT_KV_KV_H

#include "client/earlier/kv.h"

#include <stdlib.h>

enum { PL_KV_LOCKS = 4096, PL_KV_SEEN = 1 << 15 };

/* A policy in the form that vaults take. */
struct pl_kv_policy {
    pl_err error;                    /* why it has no such form; NULL: no policy is given */
    struct pl_wr text;               /* with the team's id filled in */
    uint8_t digest[PL_SHA256_BYTES]; /* by which a roster approves it */
    bool unreadable;                 /* it lets nobody read a value */
};

struct pl_kv {
    struct pl_hsm *hsm;
    struct pl_wr policy; /* as it was given */
    struct pl_kv_policy own;
    /* They only keep this process's threads from outbidding each other for an entry. */
    pthread_mutex_t writing[PL_KV_LOCKS];
    pthread_mutex_t listing; /* guards `index` */
    struct pl_kv_index *index;
    _Atomic unsigned references;  /* the caller's, and one for each entry */
    _Atomic bool has_passed_gate; /* a change has succeeded, so the team needs no upgrade */

    pthread_mutex_t creating; /* held while a key is sought or created */
    pthread_mutex_t tidying;  /* guards `sweep` */
    struct pl_sweep sweep;
    pthread_mutex_t caches; /* guards what follows; never held while waiting for a vault */
    struct pl_kv_key *keys;
    struct pl_kv_cached_mount *mounts;
    size_t mounts_cached;
    struct pl_kv_shared_read *shared_reads;
    struct pl_kv_seen *seen[PL_KV_SEEN];
};

static inline void pl_kv_slots_free(struct pl_kv_slots *s) { free(s->at); }

static inline pthread_mutex_t *pl_kv_lock_of(const struct pl_kv_entry *e)
{
    return &e->kv->writing[strtoul(e->cell.name + PL_KV_ENTRY_NAME - 3, NULL, 16) % PL_KV_LOCKS];
}

/* ---- read.c ---------------------------------------------------------------------------------- */

/* pl_kv_entry_new() for an entry of this handle. */
PL_CHECKED pl_err pl_kv_entry_open(struct pl_kv_entry **out, struct pl_kv *kv, const char *path,
                                   const char *name);
/* Replaces an error about a value by NAME_UNKNOWN if the path no longer has it. Vaults refuse a
 * value that is being destroyed as they would any other. */
PL_CHECKED pl_err pl_kv_unless_dropped(pl_err error, const struct pl_kv_entry *entry,
                                       const struct pl_sealed *sealed);

/* ---- list.c ---------------------------------------------------------------------------------- */

enum pl_kv_selection {
    PL_KV_SEGMENTS = 1,  /* what pl_kv_list() gives */
    PL_KV_PLAIN_PATHS,   /* that start with the filter */
    PL_KV_GUARDED_PATHS, /* likewise */
    /* The names of guarded entries that have announcements or await locks, and of parts that no
     * entry has. The filter is their policy's name. */
    PL_KV_LEFTOVERS,
};
/* Brings the index up to date, and gives one item for each match, in ascending order. An agent
 * gets no path of the agents that it is kept apart from. */
PL_CHECKED pl_err pl_kv_index_select(struct pl_hsm_result **out, struct pl_kv *kv,
                                     enum pl_kv_selection which, const char *filter);
void pl_kv_index_free(struct pl_kv_index *index);

#endif
