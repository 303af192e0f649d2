/* What the files behind include/pleiad/kv.h share.
 *
 * A value is announced in its path's entry before it is sealed, and gets its number only if that
 * announcement is still there afterwards. Anybody who may write the entry can therefore end a
 * write by removing its announcement. */
#ifndef PL_CLIENT_KV_KV_H
#define PL_CLIENT_KV_KV_H

#include "client/kv/seal.h"

enum { PL_KV_LOCKS = 64 };

struct pl_kv {
    struct pl_hsm *hsm;
    struct pl_wr policy;
    /* They only keep this process's threads from outbidding each other for an entry. */
    pthread_mutex_t writing[PL_KV_LOCKS];
    pthread_mutex_t listing; /* guards `index` */
    struct pl_kv_index *index;
};

/* ---- list.c ---------------------------------------------------------------------------------- */

void pl_kv_index_free(struct pl_kv_index *index);

/* ---- collect.c: for a repair ----------------------------------------------------------------- */

enum pl_kv_part {
    PL_KV_IN_USE = 0,
    PL_KV_BEING_WRITTEN,
    PL_KV_UNLISTED, /* the entry lacks it, but no client has begun to delete it; it is kept */
    PL_KV_GARBAGE,  /* it has been destroyed, unless this is a dry run */
};
struct pl_run;
/* `abandoned` has the announcements that pl_kv_collect_entry() has removed. */
PL_CHECKED pl_err pl_kv_collect_part(enum pl_kv_part *out, struct pl_run *run, const char *name,
                                     const struct pl_kv_slots *abandoned, bool dry_run);
/* Removes the abandoned announcements of an entry that a listing has shown, and appends them. */
PL_CHECKED pl_err pl_kv_collect_entry(struct pl_kv_slots *abandoned, struct pl_hsm *hsm,
                                      const struct pl_cell *listed, bool dry_run);

#endif
