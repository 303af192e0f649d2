/* What the files behind pleiad/sdk.h and private/key.h share. */
#ifndef PL_CLIENT_HSM_HSM_H
#define PL_CLIENT_HSM_HSM_H

#include "client/approval.h"
#include "client/base/recent.h"
#include "client/hsm/engine.h"
#include "client/store/store.h"
#include "private/threshold.h"

#include <pthread.h>
#include <sys/stat.h>

enum { PL_SPARE_APPS_MAX = 64 };

/* They borrow the TEE of the pl_hsm's app. */
struct pl_spare_apps {
    pthread_mutex_t lock;
    pthread_cond_t returned;
    struct pl_app *app[PL_SPARE_APPS_MAX]; /* the first `idle` are not in use */
    size_t n, idle, long_calls;
};

struct pl_hsm {
    pthread_mutex_t lock; /* guards `app`; recursive; never held while waiting for the engine */
    unsigned lock_depth;
    struct pl_app *app;    /* for the callers' threads */
    struct pl_app *io_app; /* for the engine; it borrows the TEE of `app` */
    struct pl_spare_apps spare;
    struct pl_engine *engine;
    char *folder; /* absolute; NULL: none */
    unsigned deadline_ms, patience_ms;
    bool default_deadline;              /* the caller chose none */
    struct pl_silence *_Atomic silence; /* a list that only grows; see silence.h */
    bool anchor_measured;
    struct pl_wr
        grant;     /* a data owner's that was given as the anchor; only its key can be opened */
    bool borrowed; /* `app` and `anchor` are the caller's, and there is no `io_app` */

    /* The newest view of the vaults. A refresh may replace it at any time unless `lock` is held.
     * Older ones stay valid until the pl_hsm is closed; each has PL_VAULTS_MAX places of memory. */
    struct pl_anchor *_Atomic anchor;
    struct pl_place *_Atomic place;
    _Atomic size_t places;
    _Atomic unsigned default_replicas;  /* of new typed keys, from the folder; 0: none */
    _Atomic unsigned default_threshold; /* likewise */
    pl_hsm_faulty *faulty;
    pl_hsm_suspected *suspected; /* may be NULL */
    void *suspected_arg;
    void *faulty_arg;
    struct pl_busy_choice *busy_choice; /* for client/threshold/busy.c; may be NULL */

    /* For view.c. */
    struct pl_view *view;
    bool has_anchor_file;
    struct pl_wr anchor_text;
    struct pl_place given_place[PL_VAULTS_MAX];
    size_t given_places;
    _Atomic int64_t attempted_ms, refreshed_ms; /* when the last refresh, and good one, began */
    _Atomic int64_t changed_ms;                 /* when a refresh last brought another view */
    _Atomic int64_t restarts_until_ms;          /* see pl_hsm_expects_restart() */
    pthread_t refresher;
    bool has_refresher;
    _Atomic bool refresher_busy;
    struct pl_hsm_key *_Atomic doubted; /* counted; the next refresh reads its record */
    void (*_Atomic after_refresh)(struct pl_hsm *hsm); /* on the refresher; NULL: nothing */
    _Atomic bool records_synced; /* pl_hsm_sync() has looked at every file once */
    _Atomic bool records_filled; /* a synchronisation has filled the vaults */

    struct pl_recent *records; /* what conditional reads compare with; NULL if it is borrowed */

    /* For client/records/kinds/losses.c. */
    bool waits_for_restore;
    struct pl_known_losses *_Atomic losses; /* a list that only grows */
    void (*_Atomic free_losses)(struct pl_known_losses *list);
};

enum { PL_HSM_OPS = PL_HSM_AGREE + 1 };

struct pl_known_version {
    uint32_t version;
    uint8_t pub[PL_KEY_PUBLIC_MAX]; /* as many bytes as the type's row says */
};

struct pl_hsm_key {
    struct pl_hsm *hsm;
    struct pl_hsm_key *opened;   /* the caller's handle: this one, or the one that it follows */
    _Atomic unsigned references; /* the caller's, and one for each call in flight */
    char name[PL_HSM_NAME_MAX + 1];
    enum pl_key_type type;
    uint8_t commitment[32];
    bool exportable, fault_check;
    struct pl_wr descriptor;
    struct pl_policy *grant; /* of a data owner's key; otherwise NULL */
    struct pl_replica *replica;
    size_t replicas;
    unsigned threshold;             /* 0: it is whole; otherwise the replicas are its members */
    const char *why_whole;          /* static; NULL unless this handle comes from the creation */
    char *import_warning;           /* what that creation could not store; may be NULL */
    unsigned vacancies;             /* further members, which have no share yet */
    uint8_t handle[16];             /* the same at every replica */
    const struct pl_anchor *anchor; /* with which the replicas were located */
    _Atomic uint64_t lagging;       /* the replicas that have sent an old version or a wrong part */
    uint32_t excluded;              /* members that calls do not ask; only a drill sets it */
    struct pl_spread *spread;       /* one for each operation; NULL until it is used */
    struct pl_busy_use *busy_use;   /* likewise, for a threshold key */
    _Atomic uint32_t newest_version;   /* that this handle has seen; 0: none */
    _Atomic bool incomplete;           /* its creation has not made all its replicas */
    _Atomic int64_t complete_after_ms; /* when that is tried again */
    bool fetched;                      /* from a team's record, without a file */
    _Atomic int64_t refetch_ms;        /* when its record may be read again */
    struct pl_hsm_key *_Atomic newer;  /* see pl_hsm_key_follow(); NULL: this one is the newest */
    struct pl_hsm_key *older;          /* the others that `newer` has been */
    /* Runs once, before the record is next read because a call has failed. May be NULL. */
    void (*_Atomic before_refetch)(struct pl_hsm_key *key, struct pl_hsm *through);

    pthread_mutex_t lock; /* guards the members below */
    char *path;           /* of the descriptor; NULL: it was given as bytes */
    uint64_t file_stamp;
    int64_t recheck_ms;
    uint8_t *known; /* each a struct pl_known_version that ends after the type's public bytes */
    size_t known_n;
};

/* ---- hsm.c, folder.c ------------------------------------------------------------------------- */

/* A pl_hsm around the caller's app and anchor, which outlive it, for one thread and blocking calls.
 * It starts no thread. Between calls, the app may be used directly and has all the connections.
 * WORK_BUSY. */
PL_CHECKED pl_err pl_hsm_borrow(struct pl_hsm **out, struct pl_app *app,
                                const struct pl_anchor *anchor, const struct pl_place *place,
                                size_t places);
/* Takes the lock and returns the app. A round on that app releases the lock while it waits. */
struct pl_app *pl_hsm_lock(struct pl_hsm *hsm);
/* Releases the lock and returns `e`, with the app's detail as the thread's if there is one. */
pl_err pl_hsm_unlock(struct pl_hsm *hsm, pl_err e);
/* spare_apps.c: waits for an app on which to split or recover. */
struct pl_app *pl_hsm_take_app(struct pl_hsm *hsm, bool is_long);
void pl_hsm_return_app(struct pl_hsm *hsm, struct pl_app *app, bool is_long);
/* The number in the folder's file "/replicas" or "/threshold"; 0 without that file or a folder. */
PL_CHECKED pl_err pl_hsm_folder_number(unsigned *out, const char *folder, const char *file);
/* folder_export.c: the files that say which hardware a folder trusts. Paths start with a slash. */
typedef pl_err pl_trusted_file_fn(void *arg, const char *relative, struct pl_span content);
PL_CHECKED pl_err pl_folder_each_trusted(const char *folder, pl_trusted_file_fn *found, void *arg);
bool pl_folder_is_trusted_path(const char *relative);
PL_CHECKED pl_err pl_folder_write_trusted(const char *folder, const char *relative,
                                          struct pl_span content);

/* ---- view.c ---------------------------------------------------------------------------------- */

/* Reads the anchor and the vaults, and makes them the view if they differ from it. */
PL_CHECKED pl_err pl_hsm_read_view(struct pl_hsm *hsm);
/* Whether it is the anchor of this view or of an older one. Hold the lock. */
bool pl_hsm_has_anchor(const struct pl_hsm *hsm, const struct pl_anchor *anchor);
bool pl_hsm_can_refresh(const struct pl_hsm *hsm); /* false if the anchor pins its vaults */
/* Reads them again unless that was done recently. Blocks, and clears the thread's detail. */
void pl_hsm_refresh(struct pl_hsm *hsm);
/* These two are for a call that would fail otherwise, and also work for a borrowed pl_hsm. The
 * first reads them however recently that was done. */
void pl_hsm_refresh_now(struct pl_hsm *hsm);
void pl_hsm_refresh_urgently(struct pl_hsm *hsm);
/* The same for the I/O thread, without blocking. `urgent`: a call is waiting for it. */
void pl_hsm_refresh_start(struct pl_hsm *hsm, bool urgent);
/* Whether a roster has recently changed the configuration, for which all vaults restart together.
 * A call then waits for them until its deadline, instead of reporting an outage early. */
bool pl_hsm_expects_restart(const struct pl_hsm *hsm);
void pl_hsm_views_free(struct pl_hsm *hsm); /* after the engine has stopped */

/* ---- key.c ----------------------------------------------------------------------------------- */

/* Sets the current place and path of a descriptor's entry. True if that is a successor of the vault
 * that the descriptor names. */
bool pl_hsm_locate(struct pl_replica *out, const struct pl_hsm *hsm, const struct pl_descriptor *d,
                   size_t at);
static inline const struct pl_type_row *pl_hsm_row(const struct pl_hsm_key *key)
{
    return pl_type_row(key->type);
}
/* The key as its descriptor's file and the view have it now; that may be `key` itself. It is valid
 * until `key` is closed. Without `now`, the file is checked at most ten times a second. */
struct pl_hsm_key *pl_hsm_key_follow(const struct pl_hsm_key *key, bool now);
/* Makes it follow this descriptor, if that is valid and of the same key. */
void pl_hsm_key_offer(struct pl_hsm_key *key, struct pl_span descriptor);
/* Names the descriptor's file of a key that was loaded from bytes, before anything else uses it.
 * NULL: the folder's file for its name. */
void pl_hsm_key_watch(struct pl_hsm_key *key, const char *path);
/* Records the public key of a version. Without memory it is forgotten, and asked for again. */
void pl_hsm_learn(struct pl_hsm_key *key, uint32_t version, struct pl_span pub);
/* Completes *out from its version, or with `by_point` from its public key, if that is known. */
bool pl_hsm_recall(struct pl_hsm_key *key, struct pl_known_version *out, bool by_point);
/* Whether another public key is known for this version. */
bool pl_hsm_contradicts(struct pl_hsm_key *key, uint32_t version, struct pl_span pub);
/* The key as it is now, for the functions of pleiad.h. */
struct pl_recover_order pl_hsm_order(const struct pl_hsm_key *key, const struct pl_hsm_options *o);
/* Verifies and parses a vault's statement about a key. out_signer may be NULL. */
PL_CHECKED pl_err pl_key_statement_read(struct pl_api_key_statement *out, struct pl_parsed *memory,
                                        struct pl_pub *out_signer, struct pl_crypto *c,
                                        struct pl_span envelope);
/* pl_descriptor_verify() for a caller that needs only the verdict. */
PL_CHECKED pl_err pl_descriptor_check(struct pl_app *app, const struct pl_recover_order *order);

/* ---- wire.c ---------------------------------------------------------------------------------- */

/* Calls in the form in which they are sent and approved. It borrows from them. */
struct pl_encoded {
    enum pl_hsm_op op;
    bool batch;
    struct pl_hsm_options options; /* of the first call */
    struct pl_api_use *item, one;
    size_t items;
    const struct pl_replica *vault; /* the only replica that may be asked; NULL: any */
};
/* Checks the calls against the key's type and the limits. Free *out in any case. */
PL_CHECKED pl_err pl_encode(struct pl_encoded *out, const struct pl_hsm_key *key,
                            const struct pl_hsm_call *calls, size_t n, bool batch);
void pl_encoded_free(struct pl_encoded *e);
enum pl_op pl_encoded_op(const struct pl_encoded *e);
/* DESCRIPTOR_KIND unless keys of this type have the operation. */
PL_CHECKED pl_err pl_hsm_check_op(const struct pl_hsm_key *key, enum pl_hsm_op op);
/* The scheme that the options name, or DEFAULT. SIGN_SCHEME, explained, if it does not fit. */
PL_CHECKED pl_err pl_hsm_scheme(enum pl_scheme *out, const struct pl_hsm_key *key,
                                enum pl_hsm_op op, const struct pl_hsm_options *o);
/* DIGEST_SIZE, explained, unless a digest of n bytes fits. */
PL_CHECKED pl_err pl_hsm_check_digest(const struct pl_hsm_key *key, enum pl_scheme scheme,
                                      size_t n);
/* Sets the method, path and repeatability of `x`, and writes the body. */
PL_CHECKED pl_err pl_encoded_request(struct pl_exchange *x, struct pl_wr *body,
                                     const struct pl_encoded *e, struct pl_spans statements);
/* Reads a successful response. batch_items: 0 for a single call. */
struct pl_hsm_result *pl_decode(struct pl_hsm_key *key, enum pl_hsm_op op, size_t batch_items,
                                struct pl_api_in *in);

/* ---- statements.c ---------------------------------------------------------------------------- */

/* The signed statements of a call's approval files. */
struct pl_statements {
    struct pl_approval_file *file;
    size_t files;
    struct pl_span carrier[PL_STATEMENTS_MAX];
    size_t n;
    /* The replica that they are for. If the caller leaves it NULL, it becomes the first one that
     * the approvals name; it stays NULL without approvals. */
    const struct pl_replica *vault;
    struct pl_wr own; /* the owner's request at that vault */
};
/* Free *out in any case. */
PL_CHECKED pl_err pl_statements_read(struct pl_statements *out, const struct pl_hsm_key *key,
                                     const struct pl_hsm_options *o);
/* The same for any replicas. */
PL_CHECKED pl_err pl_statements_for(struct pl_statements *out, const struct pl_hsm *hsm,
                                    const struct pl_replica *replica, size_t n,
                                    const struct pl_hsm_options *o);
void pl_statements_free(struct pl_statements *s);

/* ---- exchange.c ------------------------------------------------------------------------------ */

/* Turns an asynchronous call into a blocking one. */
struct pl_waiter {
    struct pl_engine *engine;
    sem_t ready;
    struct pl_hsm_result *result;
};
PL_CHECKED pl_err pl_waiter_init(struct pl_waiter *w, const struct pl_hsm *hsm); /* CALL_BLOCKING */
void pl_waiter_wake(void *arg, struct pl_hsm_result *result); /* the call's pl_hsm_done */
/* Waits for the result if the call has started, and otherwise returns that error as a result. */
struct pl_hsm_result *pl_waiter_finish(struct pl_waiter *w, pl_err started);

/* chosen_ms: 0 for the default. */
void pl_hsm_set_deadline(struct pl_exchange *x, const struct pl_hsm *hsm, unsigned chosen_ms);
/* Sends any request and waits; the result is the response's body. The caller sets replica,
 * replicas, method, path and body, and optionally deadline_ms. Anything but a GET is sent with an
 * idempotency key, unless the caller sets `repeatable`.
 * x->at is then the replica that answered, and x->signer its attestation key. */
PL_CHECKED pl_err pl_hsm_exchange(struct pl_hsm *hsm, struct pl_exchange *x,
                                  struct pl_hsm_result **out);
/* Runs a step whose requests must all go to one replica: the one that the approvals in `o` name, or
 * else the first that can serve. After an outage the step runs again at another replica, so it must
 * be safe to repeat. `o` may be NULL. */
typedef pl_err pl_replica_step(void *arg, const struct pl_replica *vault);
PL_CHECKED pl_err pl_hsm_at_one_replica(const struct pl_hsm_key *key,
                                        const struct pl_hsm_options *o, pl_replica_step *step,
                                        void *arg);

#endif
