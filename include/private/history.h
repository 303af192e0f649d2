/* The history of several keys and of their team, collected from the logs of all their vaults. The
 * caller lists the sources, has pl_history_read() collect their entries, and tells those with
 * private/audit_events.h. One thread at a time may use a history. */
#ifndef PL_PRIVATE_HISTORY_H
#define PL_PRIVATE_HISTORY_H

#include "private/audit_events.h"
#include "private/inventory.h"

struct pl_audit_log;
struct pl_build;
struct pl_span;
struct pl_wr;

enum {
    PL_HISTORY_NAME_SIZE = 1024,
    PL_HISTORY_DESCRIPTOR_MAX = 1 << 20,
    PL_HISTORY_EVENTS_MAX = 2000000, /* that a command can sort */
};

/* ---- The paths of KV secrets. An entry that lacks its path gets that of another entry about the
 * same record, or of the secret that is there now. ----------------------------------------------
 */

struct pl_history_path {
    char record[65]; /* first, as the key of the tree */
    bool part;       /* the record has a part of a large value */
    char path[];
};

struct pl_history_paths {
    void *tree;
    bool lacking; /* a selected entry has had no known path since the last listing */
};

/* Learns from any entry, which the history shows if it is `selected`. NO_MEMORY. */
[[nodiscard]] pl_err pl_history_paths_learn(struct pl_history_paths *all,
                                            const struct pl_audit_entry *entry, bool selected);
/* Lists the team's secrets if a path is lacking. After a failure, it stays unknown. */
void pl_history_paths_complete(struct pl_history_paths *all, struct pl_hsm *hsm);
const struct pl_history_path *pl_history_paths_find(const struct pl_history_paths *all,
                                                    const char *record);
/* The same as the `path_of` of a struct pl_audit_wording. */
const char *pl_history_path_of(const void *paths, const char *record, bool *out_part);
void pl_history_paths_free(struct pl_history_paths *all);

/* ---- The keys whose logs are read ------------------------------------------------------------ */

/* One descriptor. A key that has moved has two, until its former copies have been read. */
struct pl_history_source {
    char *name;
    uint8_t *descriptor;
    size_t descriptor_bytes;
    pl_err error;       /* why it has no descriptor */
    bool named;         /* the descriptor must have this name */
    bool retired;       /* a reshare or a move has replaced these copies */
    uint8_t key_id[32]; /* this and the generation are set once it has been opened */
    uint64_t generation;
    bool listed;      /* the last listing found it */
    int64_t listed_s; /* when a listing last did */
    bool finished;    /* it is no longer listed, and has been read to the end */
    struct pl_audit_events held;
};

/* Descriptors that a folder keeps beside the present ones. */
struct pl_history_files {
    struct pl_history_file {
        char *key, *path; /* `key` is the stored name of their key */
    } *file;
    size_t n;
};

struct pl_history_sources {
    struct pl_history_files retired, set_aside;
    struct pl_history_source *source;
    size_t n;
    bool has_old_secrets;        /* KV secrets in the old format, which are no sources */
    struct pl_health *inventory; /* of the last listing of all keys; otherwise NULL */
};

/* Begins a listing: drops the finished sources, and marks the others as not listed. */
[[nodiscard]] pl_err pl_history_sources_begin(struct pl_history_sources *s, const char *folder);
/* Lists a descriptor, or the `error` that explains its absence. A named key brings its retired
 * copies, which have its history before a reshare or a move. */
[[nodiscard]] pl_err pl_history_sources_add(struct pl_history_sources *s, const char *name,
                                            bool named, struct pl_span descriptor, pl_err error);
/* A whole listing of all named and tracked keys. After an error, it may lack some but can be used.
 */
[[nodiscard]] pl_err pl_history_sources_list_all(struct pl_history_sources *s, struct pl_hsm *hsm,
                                                 const char *folder);
void pl_history_sources_free(struct pl_history_sources *s);

/* The name under which a descriptor is shown. Freezing or deleting retired shares does not affect
 * the secret, so those are NAME@GENERATION. */
void pl_history_name_generation(char out[static PL_HISTORY_NAME_SIZE], const char *name,
                                const struct pl_descriptor_info *key, bool retired);

/* ---- The names of the copies in a vault's whole log, which has only their handles ------------ */

struct pl_history_copy {
    uint8_t handle[16], vault_id[PL_ID_BYTES], signer_sha256[32];
    size_t serial; /* of two descriptors with one copy, the one that was added first counts */
    char *name;
    unsigned k, vaults;
    bool shown; /* its vault's whole log includes it */
};

struct pl_history_copies {
    struct pl_history_copy *copy;
    size_t n;
};

[[nodiscard]] pl_err pl_history_copies_add(struct pl_history_copies *all, const char *name,
                                           const struct pl_descriptor_info *key);
void pl_history_copies_sort(struct pl_history_copies *all); /* prepares the list for searching */

/* ---- Whether a vault that has left can have logged a part of a key's history ----------------- */

/* What the entries of one key's present copies say about their origins. Zero it. */
struct pl_history_origins {
    size_t created, received;
    uint8_t unmatched[PL_ID_BYTES]; /* the XOR of the vaults that were sent or received a copy */
    bool moved;
};
void pl_history_origins_note(struct pl_history_origins *o, const struct pl_audit_entry *entry,
                             const struct pl_descriptor_info *key);
/* Whether those entries show that no other vault has ever had a copy. */
bool pl_history_origins_are_whole(const struct pl_history_origins *o,
                                  const struct pl_descriptor_info *key);

/* ---- Reading --------------------------------------------------------------------------------- */

/* How far one copy's log was read. */
struct pl_history_position {
    uint8_t vault_id[PL_ID_BYTES], handle[16];
    uint64_t next; /* the index at which reading continues */
    uint64_t size; /* of the last checkpoint seen; 0: none */
    uint8_t root[32];
};

struct pl_history_positions {
    struct pl_history_position *at; /* its owner frees it */
    size_t n;
};

/* Finds or adds the position of a copy. *out is valid until another is added. */
[[nodiscard]] pl_err pl_history_position_of(struct pl_history_position **out,
                                            struct pl_history_positions *p,
                                            const struct pl_descriptor_place *copy);

/* Why a history may lack entries. */
struct pl_history_problem {
    const char *key;         /* may be NULL */
    const uint8_t *vault_id; /* may be NULL */
    const char *name, *text; /* such as "ARCHIVED" or the error's name, and a clause */
    pl_err error;            /* NULL unless a log could not be read */
};

struct pl_history_order {
    bool follows;     /* each reading continues the last, and holds unproved entries back */
    bool whole_logs;  /* a team's vaults are asked for all keys at once, including destroyed ones */
    const char *name; /* that each descriptor must have; NULL: that of its source */
    unsigned patience_s; /* as in struct pl_audit_options */
    int64_t since_s;     /* older entries are left out */
    size_t events_max;   /* unless it follows, more are AUDIT_LONG */
    /* Its errors end the reading. A problem may be reported several times. */
    pl_err (*problem)(void *arg, const struct pl_history_problem *problem);
    /* These may be NULL. A follower's `flush` takes the events that are ready, if there are many.
     */
    bool (*selects)(void *arg, const struct pl_audit_entry *entry);
    /* Receives each entry that is added to the history. Its errors end the reading. */
    pl_err (*added)(void *arg, const struct pl_audit_log *log, const struct pl_audit_entry *entry);
    void (*progress)(void *arg, const char *task, size_t done, size_t total);
    pl_err (*flush)(void *arg);
    void *arg;
};

/* Zero it, and set `order` and `hsm`, which it borrows. */
struct pl_history {
    struct pl_history_order order;
    struct pl_hsm *hsm;
    struct pl_history_sources sources;
    struct pl_history_positions positions;
    struct pl_history_copies copies;
    struct pl_history_paths paths;
    struct pl_history_team *team;   /* the rosters and holds in whole logs; NULL: none so far */
    struct pl_audit_events ready;   /* the result */
    struct pl_audit_events unnamed; /* of copies that no descriptor is known to name */
    /* What the last reading has learnt of each vault. */
    struct pl_history_vault {
        uint8_t id[PL_ID_BYTES];
        pl_err silent; /* NULL: it is still asked */
        bool checked;  /* its log was compared with the last checkpoint */
        bool whole;    /* it has given the entries of all keys at once */
    } vault[2 * PL_VAULTS_MAX];
    size_t vaults;
    bool whole;    /* every listed vault has */
    bool has_more; /* a follower should read again at once */
    bool moved;    /* a source's copies may once have been at other vaults */
    bool matched;  /* an entry was selected */
};
void pl_history_end(struct pl_history *h);

/* Reports the failure of a key, a vault, or with neither of the listing. Success is ignored. */
[[nodiscard]] pl_err pl_history_report(const struct pl_history *h, const char *key,
                                       const uint8_t *vault_id, pl_err why);
/* Reads the logs of all sources. A log that cannot be read is a problem, and no error. */
[[nodiscard]] pl_err pl_history_read(struct pl_history *h);
/* For entries from an archive: names the sources' copies, unless the reading has done that. */
[[nodiscard]] pl_err pl_history_name_copies(struct pl_history *h);
/* Adds such an entry to `named`, if it is selected. One whose copy has no name is left out unless
 * `any` is set, or it is about the whole vault. Rosters and holds need `any` too. The copies must
 * be sorted. */
[[nodiscard]] pl_err pl_history_add_archived(struct pl_audit_events *named, struct pl_history *h,
                                             const struct pl_audit_log *log,
                                             const struct pl_audit_entry *entry, bool any);
/* After a reading: completes `ready`, also with the team's changes, and the paths. */
[[nodiscard]] pl_err pl_history_finish(struct pl_history *h);

/* Searches the logged rosters for the profile of a retired build that its list has dropped.
 * STAGED_NONE. Free *out in any case. */
[[nodiscard]] pl_err pl_history_find_profile(struct pl_wr *out, struct pl_hsm *hsm,
                                             const struct pl_build *build);

#endif
