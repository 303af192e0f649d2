/* A split under way, and its files. */
#ifndef PL_CLIENT_SPLIT_H
#define PL_CLIENT_SPLIT_H

#include "client/base/common.h"
#include "client/internal.h"

/* The journal: PATH.journal, a JSON line a fact, appended and synced before what it announces or
 * after what it reports. No secret, share, tag or link secret stands in it.
 *     {"endpoint":"h:p","journal":1,"vault_id":HEX}      a share goes there
 *     {"handle":B64U,"vault_id":HEX}                     it is prepared there
 * A torn last line is what a crash left: everything before it holds. */
struct pl_journal_vault {
    struct pl_place place;
    bool prepared;
    uint8_t handle[16];
};
struct pl_journal {
    int fd; /* -1: closed */
    size_t n;
    struct pl_journal_vault vault[PL_VAULTS_MAX];
};

enum { PL_SPLIT_PATH = 4096 };
struct pl_split_files {
    char final[PL_SPLIT_PATH], fresh[PL_SPLIT_PATH], journal[PL_SPLIT_PATH];
};
PL_CHECKED pl_err pl_split_paths(struct pl_split_files *out, const char *descriptor);

PL_CHECKED pl_err pl_journal_make(struct pl_journal *j, const char *path); /* new, empty, synced */
PL_CHECKED pl_err pl_journal_target(struct pl_journal *j, const struct pl_place *p);
PL_CHECKED pl_err pl_journal_prepared(struct pl_journal *j, const uint8_t vault_id[static 32],
                                      const uint8_t handle[static 16]);
/* Held by whoever writes the journal, or ends what it tells of; gone with fd. DESCRIPTOR_BUSY. */
PL_CHECKED pl_err pl_journal_lock(int fd, const char *path);
void pl_journal_close(struct pl_journal *j);
PL_CHECKED pl_err pl_journal_read(struct pl_journal *out, const char *path);
/* Renames the fresh descriptor, removes the journal. FILE_EXISTS: somebody was faster. */
PL_CHECKED pl_err pl_split_commit(const struct pl_split_files *f);
PL_CHECKED pl_err pl_split_forget(const struct pl_split_files *f); /* removes the journal, synced */

/* How many of a split's n shares must be active before it ends well. A demand for vendors was met
 * by all of them together. */
size_t pl_split_least(const struct pl_split_order *o, size_t n);

/* The holders' vouchers for a policy, as a request carries them. Zeroed: none. */
struct pl_vouchers {
    struct pl_span first;
    struct pl_spans others;
    size_t bytes; /* of all of them */
};

/* Whether no vault may be told this secret's k, its n, or the vault or handle of another share.
 * docs/review/protocols/split.md lists the requests that a client then leaves out. */
bool pl_descriptor_is_unlinkable(const struct pl_descriptor *d);
/* Gives the text that pl_api_write_descriptor() has written the type of such a secret. */
void pl_descriptor_make_unlinkable(struct pl_wr *text);

/* Why a place is a candidate for a share. The earlier reasons are preferred. */
enum pl_preference { PL_PREFER_NAMED, PL_PREFER_HOLDER, PL_PREFER_SUCCESSOR, PL_PREFER_NONE };

/* What distinguishes a further split of a secret from its first, or one without files. */
struct pl_resplit {
    uint64_t generation;
    const struct pl_api_descriptor *previous; /* of the shares that it replaces; may be NULL */
    bool unlinkable;             /* see pl_descriptor_is_unlinkable() */
    struct pl_vouchers vouchers; /* for the policy of a team's application; may be none */
    const enum pl_preference *preference; /* for each of the order's places; NULL: none has any */
    bool keeps_apart;                     /* as in struct pl_choice_rule; SPLIT_FEW */
    unsigned tolerated;                   /* likewise */
    /* Stores the descriptor durably, before any share is activated. With it no file is written,
     * and shares that were only prepared are left to expire. May be NULL. */
    pl_err (*record)(void *arg, struct pl_span descriptor);
    /* Runs before any share is activated, and may use the app. An error ends the split. May be
     * NULL. */
    pl_err (*announce)(void *arg, struct pl_span descriptor);
    /* The handle of the share that a new one at this vault replaces, or NULL. The new share then
     * inherits its numbered holds. May be NULL. */
    const uint8_t *(*predecessor)(void *arg, const uint8_t vault_id[static 32]);
    /* Replaces pl_split_commit(), and may use the app. May be NULL. */
    pl_err (*commit)(void *arg, const struct pl_split_files *f);
    void *arg;
};
PL_CHECKED pl_err pl_split_again(struct pl_app *app, const struct pl_split_order *order,
                                 const struct pl_resplit *resplit, struct pl_report *report);
/* pl_split(), which can also make the secret unlinkable. An application then gets CALL_ARGUMENT. */
PL_CHECKED pl_err pl_split_first(struct pl_app *app, const struct pl_split_order *order,
                                 bool unlinkable, struct pl_report *report);
/* pl_split_commit() for a team's named secret. `sync` is a struct pl_app_sync that has
 * claimed the name. Its record comes first, so no machine uses a secret that the others lack. */
PL_CHECKED pl_err pl_split_commit_recorded(void *sync, const struct pl_split_files *f);
/* The `announce` that goes with it. */
PL_CHECKED pl_err pl_split_announce_recorded(void *sync, struct pl_span descriptor);

/* Removes what pl_file_write left beside this path when it died. */
void pl_file_drop_torn(const char *path);

#endif
