/* pleiad-vaultd inside: what its files share. docs/ARCHITECTURE.md follows a request through them.
 *
 *     main.c      options, order of the start, main loop, end
 *     start.c     the directory, the root key, replay, birth
 *     evidence.c  the evidence thread: leaf certificate, session quotes in batches
 *     peers.c     who a connection is: verdicts on its evidence, the session
 *     serve.c     requests: public reads, turns of the vault, answers that wait for the log
 *     upkeep.c    what is done now and then: lapses, snapshots, metrics
 *     storage.c   packing and scrubbing of the log's files; archive.c has their retention
 *     health.c    what members are told of its disk, its clock and its peers
 *     heads.c     the log as anybody may see it
 *     witness.c   who cosigns it, and that nothing is served before
 *     cosign.c    the other way round: it is a witness of other vaults
 *     advertise.c the vault's entry for registries and static lists
 */
#ifndef PL_DAEMONS_VAULTD_VAULTD_H
#define PL_DAEMONS_VAULTD_VAULTD_H

#include "attest/issued.h"
#include "attest/ratls.h"
#include "attest/session_state.h"
#include "daemons/common/daemon.h"
#include "ledger/rounds.h"
#include "platform/net/net.h"
#include "platform/platform.h"
#include "platform/store/store.h"
#include "platform/tee/tee.h"
#include "platform/trust/trust.h"
#include "policy/backup/unlock.h"
#include "vault/backup/backup.h"
#include "vault/confirm.h"
#include "vault/cosign.h"
#include "vault/team/lines.h"
#include "vault/records/register.h"
#include "vault/team/team.h"
#include "vault/wait.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

enum {
    WORKERS_MAX = 16,
    ANSWER_MS = 2000,        /* a parked answer: then 503 pending, outcome unknown */
    PARKED_BYTES = 32 << 20, /* of answers that wait, in a thread; more: 503, outcome unknown */
    STRANGER_TICK_MS = 5,
    LEAF_AGAIN_MS = 5 * 60000,
    QUOTE_QUEUE = 64,                        /* sessions that wait for a quote; more: 429 */
    QUOTE_QUEUE_STRANGERS = QUOTE_QUEUE / 2, /* so long that callers without evidence may join it */
    QUOTE_TIMEOUT_MS = 10000,
    VERDICTS = 1024,
    VAULT_VERDICTS = 16,
    ROOT_ARENA_BYTES = 104 * 1024 + PL_SHARE_MAX,
    WORKER_ARENA_BYTES = PL_TURN_SECRETS + 4096, /* and a struct pl_generation */
    UPKEEP_MS = 1000,
    LAPSE_MS = 10000,
    REFUSALS_MS = 60000,
    TRUST_MS = 600000,
    REQUESTS_PER_S = 10000, /* of one address by default, a fifth of that at once */
    ALLOWED_PER_S = 200000, /* the same for uses and changes that a policy allowed */
    RATE_MAX = 10000000,
    PACE_MS = 1000, /* an address is slowed down until it is this far ahead of its rates */
    LOG_KEY_TEXT = PL_ORIGIN_LEN + 64,
    HISTORY_QUEUE = 16, /* requests that wait for the log to be read; more: 429 */
    HEAD_NOTE_BYTES = 1024 + PL_WITNESSES_MAX * PL_NOTE_LINE_MAX,
    WITNESS_REST_S = 60,          /* from one public head to the next, where vaults are witnesses */
    SNAPSHOT_EVERY = 10000,       /* entries, unless an option says otherwise */
    SNAPSHOT_KEYS = 50000,        /* and as many more for so many keys, */
    SNAPSHOT_REMEMBERED = 100000, /* or idempotency keys */
    SNAPSHOT_MS = 86400000,       /* but no later, when the log has grown by SNAPSHOT_EVERY */
};

struct options {
    const char *dir, *listen, *tee, *config, *operator_id, *erase, *restore, *collateral, *metrics;
    const char *advertise, *label, *registry;
    unsigned workers;
    uint64_t snapshot_every; /* log entries */
    unsigned reseal_days;
    bool insecure_sealing;
    unsigned rate, allowed_rate, work_rate; /* a second, for one address */
    bool system;                            /* runs under a service manager, which restarts it */
};

/* The certificate that new connections use. */
struct leaf {
    struct pl_wr der;
    int64_t not_after_s;
    struct pl_tls_ctx *ctx;    /* one reference */
    struct pl_offered offered; /* the import keys that its evidence names */
};

/* A request that a thread of its own answers, and what came of it. */
struct job {
    unsigned worker, address;
    pl_conn_id conn;
    uint32_t stream;
    /* A session, for evidence.c. shown: the caller's own evidence was verified. */
    bool shown;
    uint8_t binding[PL_BINDING_BYTES];
    /* The log of a key, for history.c, from an entry on, as far as the answer waits for it. */
    uint8_t handle[PL_HANDLE_BYTES];
    bool all_keys; /* instead of that key, all that this caller may audit */
    uint8_t auditor[32];
    uint64_t from;
    bool wants_values; /* instead of a key's log, the guarded values before the entry `to` */
    uint64_t to;
    struct pl_wait on;
    struct pl_locked generation; /* a key, for generator.c */
    /* A parcel, for confirm.c. Only such a job has a verdict. */
    struct pl_confirm_question question;
    uint32_t question_stream; /* 0: it has not been sent */
    struct pl_confirmation confirmation;
    pl_err err;
    unsigned work;     /* that the caller's address pays when it is done */
    struct pl_wr body; /* the answer */
    struct job *next;
};

/* The entry as it was signed last, and who sends it. */
struct advert {
    pthread_mutex_t mutex; /* over all of it */
    pthread_cond_t cond;
    struct pl_wr entry;
    uint64_t serial;
    bool unsent, stale, running, ending;
    pthread_t thread;
};

/* The newest head of the log as it is shown: a signed note. */
struct heads {
    pthread_mutex_t mutex; /* over note */
    char origin[PL_ORIGIN_LEN + 1];
    struct pl_note_key key, witness; /* its own log's; its own as a witness */
    int64_t slot;                    /* of time, that has its head; 0: none yet */
    uint64_t size;
    uint8_t note[HEAD_NOTE_BYTES];
    size_t note_n;
};

/* Whether a witness that is a vault answers at all. */
struct peer_contact {
    uint8_t vault_id[32]; /* set before `silent` first is */
    atomic_bool silent;   /* it did not answer the last attempt */
    atomic_uint_fast64_t
        silent_s; /* from the first such attempt since its last answer to that one */
};

/* What the thread of the witnesses is asked, and has found out. */
struct witnesses {
    pthread_t thread;
    bool running;
    int fd; /* an eventfd: something is wanted */
    atomic_bool called, ending;
    atomic_uint waiting, enough; /* requests for the next round; so many wake the thread */
    atomic_bool urgent;          /* one of those requests is not about a KV secret */
    atomic_uint uses;            /* of keys since the last round began */
    atomic_uint_fast64_t wanted; /* a head of at least this size */
    atomic_uint_fast64_t shown;  /* size of the largest head that anybody may have seen */
    atomic_int_fast64_t earliest_s, latest_s; /* what the rounds so far say of the time; 0: none */
    struct round *round;                      /* the thread's */
    uint64_t disk;                            /* entries in the log when this process began */
    atomic_uint_fast64_t size; /* of the last head that a quorum cosigned; 0: none of this start */
    atomic_int_fast64_t cosigned_ms; /* when that was, by the monotonic clock */
    atomic_int_fast64_t asked_ms;    /* and at the earliest, if the host held their answers back */
    atomic_bool away;        /* the next one is without a quorum for longer than answers wait */
    atomic_bool over;        /* the vault has to end: the log says why */
    atomic_bool lost;        /* it ends because the witnesses know a newer or different log */
    atomic_uint failing;     /* witnesses that did not cosign when they were last asked */
    struct pl_looks looks;   /* under the vault's mutex */
    atomic_bool know;        /* as many as a quorum said that this start knows all that they do */
    atomic_bool tree_behind; /* a witness could not be asked, because tree.* lacks a write */
    struct peer_contact peer[PL_WITNESSES_MAX];
};

/* Requests for the log of a key, and who reads it. */
struct job_queue {
    pthread_mutex_t mutex; /* over all of it */
    pthread_cond_t cond;
    struct job *queue;
    unsigned queued;
    bool running, ending;
    bool woken; /* job_queue_wake */
    pthread_t thread;
};

/* The history thread's, except for what is atomic. */
struct storage {
    int64_t link_at_ms, pack_at_ms, scrub_at_ms, next_day_ms;
    bool linked; /* as far back as the files allow */
    bool extend; /* the newest pack is not too old to grow */
    struct pl_store_scrub scrub;
    uint64_t scrubbed, failures; /* bytes and files of this pass */
    atomic_bool snapshot_taken, damaged;
    atomic_uint_fast64_t packed;
};

/* The file root.parts. Whoever has vd->files writes it. */
struct parts {
    pthread_mutex_t mutex; /* over the next four, for other threads */
    struct pl_wr file;
    struct pl_parts now; /* zeroed: there are none */
    struct pl_span root; /* sealed under their key */
    struct pl_span mac;  /* by the generation that made them; or empty */
    _Atomic enum pl_code problem;
    atomic_bool outdated; /* a peer has a new generation */
    uint64_t serial;      /* of the roster at the last look */
    int64_t due_ms, pause_ms, refresh_ms;
};

struct vaultd {
    struct options opt;
    struct pl_locked locked;
    struct pl_arena secrets;
    struct pl_vault_keys *keys; /* in locked memory, as is root */
    struct pl_vault_root *root;
    struct pl_vault_self self;
    enum pl_point_check point_check;
    struct pl_wr key_list;
    struct pl_crypto *crypto;     /* the main thread's */
    struct pl_tee_device *tee;    /* under tee_mutex, once there are threads */
    pthread_mutex_t tee_mutex;    /* taken before quote_mutex, and never with the state's */
    struct pl_lineage *lineage;   /* in locked memory */
    struct lines *lines;          /* NULL unless it is a team's vault */
    struct pairs *_Atomic pairs;  /* in locked memory; NULL without witnesses */
    pthread_mutex_t roster_mutex; /* over the adoption of a roster; taken before all others */
    sem_t files; /* held while a snapshot or root.parts is written, or the root changes */
    atomic_int_fast64_t sealed_s; /* when the newest log secret was generated */
    bool initialised;             /* this start gave it its first configuration */

    pthread_mutex_t mutex; /* over vault, and over store's room and append */
    struct pl_vault *vault;
    struct pl_store *store;
    struct pl_store_dir *dir;
    struct pl_log log;
    uint8_t config_root[32]; /* zeros while unborn; does not change while running */
    uint64_t epoch;
    atomic_uint_fast64_t roster_serial; /* changes under the mutex; 0: there is no roster */
    atomic_uint_fast64_t holds_mark;    /* likewise: pl_vault_holds_mark() */
    struct pl_config *config;           /* counted, NULL while unborn */
    struct pl_config *next; /* it waits for the witnesses of the other: nobody is served */
    char sealer[PL_SEALER_BYTES + 1]; /* names the key that seals its root (pl_tee_sealer) */
    uint64_t first_epoch, next_epoch; /* that this start read, and begins */
    bool resealed;                    /* it drew new keys for log and snapshots */
    bool copy;  /* of another vault's directory: to be read once, not to be changed or served */
    bool again; /* it is in force: a TEE has one life, so the next process begins with it */
    atomic_bool delivered;              /* a configuration waits for the next start */
    bool retires, retired;              /* waits to end for good; did */
    struct pl_trust_set *_Atomic trust; /* renewed by the main thread */

    pthread_mutex_t quote_mutex; /* over the queue, leaf and next_ctx */
    pthread_cond_t quote_cond;
    struct job *queue, **queue_end;
    unsigned queued;
    bool ending;
    struct leaf leaf;
    bool leaf_changed;
    pthread_t evidence_thread;
    struct advert advert;
    struct heads heads;
    struct witnesses witnesses;
    struct job_queue history, generator;
    struct confirmer *confirmer; /* NULL unless vaults are witnesses */
    uint8_t *stamp_key;          /* likewise; in locked memory */
    struct storage storage;
    struct parts parts;
    enum pl_api_unlock opened; /* how this start got the root; 0: it has not yet */
    int signals;
    struct {
        pthread_mutex_t mutex; /* over the others; taken before the state's */
        struct pl_locked locked;
        struct pl_restoring state;
        struct pl_listed_restore listed;
    } restore;
    uint64_t unfrozen_size; /* under the mutex: of the log, once a restore's keys were unfrozen */
    struct pl_open_batches rehearsals;   /* under the state's mutex */
    struct pl_backup_holds backup_holds; /* likewise */

    pthread_mutex_t verdict_mutex;
    struct verdict *verdicts[VERDICTS];
    struct verdict *vault_verdicts[VAULT_VERDICTS]; /* of other vaults' offers; the newest first */

    struct pl_server *server;
    atomic_bool open; /* for all requests; before that it is a witness, and shows who it is */
    pthread_mutex_t wake_mutex;                /* taken alone */
    struct job *_Atomic finished[WORKERS_MAX]; /* whose answers wait to be sent */
    struct worker *workers[WORKERS_MAX];       /* those that run and may be woken */
    pthread_t snapshot_thread;
    bool snapshot_runs, locked_told;
    int64_t lapse_at_ms, refusals_at_ms, snapshot_at_ms; /* the main thread's */
    int wake_fd;                                         /* an eventfd of the main loop */
    atomic_uint_fast64_t sessions, session_refusals, parked_late;
    atomic_uint_fast64_t overdue_size; /* the disk is stalled while fewer entries are durable */
};

/* Any thread, at any time: every worker that runs has a look at what is finished; the main loop, at
 * what has changed. */
void vaultd_wake_workers(struct vaultd *vd);
void vaultd_wake_main(struct vaultd *vd);
/* A job for this request; NULL without memory. most: bytes of the answer. */
struct job *job_new(struct pl_conn *c, uint32_t stream, size_t most);
void jobs_free(struct job *list);
/* Any thread: hands them over to their workers, which answer and free them. */
void jobs_done(struct vaultd *vd, struct job *list, pl_err e);
/* now: what the configuration's source of time says. Where that is witnesses, the latest is
 * assumed: whoever uses it for more than to look has the end confirmed, see serve.c. */
struct pl_interval vaultd_now(const struct vaultd *vd);
/* For a handshake: a certificate may begin as late as it can be. `arg` is the vaultd. */
struct pl_interval vaultd_tls_now(void *arg);
bool vaultd_witnessed(const struct vaultd *vd); /* is that witnesses? */
/* Its middle, for what others judge by clocks of their own. CLOCK: it is not known. */
PL_CHECKED pl_err vaultd_about(const struct vaultd *vd, int64_t *out_s);
int64_t vaultd_clock_s(void); /* the host's clock; 0: it cannot be read */

/* start.c: everything up to a vault that could serve. PL_OK, or the error that was logged. */
PL_CHECKED pl_err vaultd_start(struct vaultd *vd);
/* Its directory, root, keys and state, up to a log that could be written: logs its error. */
PL_CHECKED pl_err vaultd_open(struct vaultd *vd, struct pl_store_report *report);
/* The key that the TEE gives this program for its root. The caller wipes it. */
PL_CHECKED pl_err vaultd_seal_key(struct vaultd *vd, uint8_t out[static PL_TEE_SEAL_KEY_BYTES]);
/* restore.c: takes the keys out of the copy of --restore, if that was not done; logs its error. */
PL_CHECKED pl_err vaultd_restore(struct vaultd *vd);
/* The document of --config; one reference is the caller's. `pointer`, which may be NULL: where in
 * it something is wrong. */
PL_CHECKED pl_err vaultd_read_config(struct vaultd *vd, struct pl_config **out, char *pointer);
/* Ends the vault for good: leaves the last head of its log, and erases the sealed root. */
PL_CHECKED pl_err vaultd_retire(struct vaultd *vd);
/* Puts the configuration in force that the vault adopted after its first; logs its error. */
PL_CHECKED pl_err vaultd_succeed(struct vaultd *vd);
void vaultd_stop(struct vaultd *vd);

/* evidence.c */
PL_CHECKED pl_err evidence_leaf(struct vaultd *vd); /* the first one; logs its error */
/* Any thread: makes a leaf unless the present one shows the newest generation; logs its error. */
void evidence_follow(struct vaultd *vd, struct pl_crypto *c);
/* Makes a leaf before that, and appends a statement that its key has signed. */
PL_CHECKED pl_err evidence_sign(struct vaultd *vd, struct pl_wr *out, const char *typ,
                                struct pl_span statement);
/* The thread, once the time is known: after a leaf that has it. */
PL_CHECKED pl_err evidence_start(struct vaultd *vd);
void evidence_stop(struct vaultd *vd);
/* Takes the job over. QUOTE_QUEUE_FULL: not taken. */
PL_CHECKED pl_err evidence_queue(struct vaultd *vd, struct job *job);

/* peers.c: what is kept of a connection. */
struct client {
    struct pl_peer peer;        /* its claims: those of the bound session */
    int64_t not_after_s;        /* of its certificate: it is nobody afterwards */
    struct pl_trust_set *trust; /* a reference to the set under which its claims were verified */
    struct pl_session_state session;
    struct pl_issued *issued; /* what a CA says of it; NULL: its certificate signed itself */
    struct pl_certified certified;
    int64_t used_ns; /* of a processor, not paid yet */
    /* The log size that its last witnessed answer waited for, and until when that round may confirm
     * the roster for one more request. */
    uint64_t round_size, round_until_ms;
    uint64_t note_due_ms; /* see peers_note_certificate() */
};
/* Records when an authorised caller's certificate expires, at most hourly for each connection. That
 * is the certificate of its TPM, or the one from its CA. */
void peers_note_certificate(struct client *cl, uint64_t now_ms);
pl_err peers_established(struct pl_conn *c, bool *out_resumable);
void peers_closed(struct pl_conn *c, pl_err why);
/* Verifies a vault's certificate. `chains` may be NULL. */
PL_CHECKED pl_err vaultd_claims(struct vaultd *vd, struct pl_crypto *c,
                                struct pl_chain_cache *chains, struct pl_claims *out,
                                struct pl_span certificate);
/* The same, by the host's clock while no witness has told the time. Vaults that have all begun a
 * generation must verify each other before any of them can. */
PL_CHECKED pl_err vaultd_claims_early(struct vaultd *vd, struct pl_crypto *c, struct pl_claims *out,
                                      struct pl_interval *out_now, struct pl_span certificate);
/* For pl_env.vault_claims; arg is the worker. */
pl_err peers_vault_claims(void *arg, struct pl_claims *out, struct pl_span certificate);
void peers_vault_line(void *arg, struct pl_vault_line *out, const uint8_t vault_id[static 32]);
bool peers_known(void *arg, const uint8_t leaf_sha256[static 32]);
/* POST /v1/session. PL_OK: answered later. */
PL_CHECKED pl_err peers_session(struct pl_conn *c, uint32_t stream, struct pl_span body,
                                char *out_pointer);
void verdicts_free(struct vaultd *vd);

/* serve.c: one worker's own. */
struct parked {
    struct pl_locked generation;         /* of a held request that has its key already */
    struct pl_confirmation confirmation; /* of a held request with a parcel */
    pl_conn_id conn;
    unsigned address; /* pl_conn_address */
    uint32_t stream;
    int status;
    const char *type; /* of the body; NULL: JSON */
    uint32_t spread;  /* see pl_turn_spread() */
    bool problem, hidden;
    bool about_secret; /* see witnesses_want_for_secret() */
    bool repeatable;   /* clients repeat such a request after a lost answer too */
    bool held;         /* no answer: a request that waits to be decided; the body is for too late */
    struct pl_wait on; /* hidden answers wait for the clock alone */
    uint64_t due_ms;
    struct pl_wr body;
    struct parked *next;
};
struct parked_list {
    struct parked *first, **last;
};
struct worker {
    struct vaultd *vd;
    struct pl_worker *w;
    struct pl_locked locked;
    struct pl_arena secrets;
    struct pl_turn *turn;
    struct pl_env env;
    uint8_t chance[16 * PL_TURN_ENTROPY]; /* of the next turns; 0 used: to be drawn */
    size_t chance_used;
    struct pl_chain_cache chains;
    struct pl_writer_policies writer_policies;
    struct signed_offer {
        uint64_t generation; /* its number; 0: there is no such offer yet */
        int64_t not_after_s;
        struct pl_wr key;
    } offers[PL_OFFER_HYBRID_ONLY + 1];
    /* For the log; for witnesses too; strangers' refusals, for the tick; to be decided. */
    struct parked_list waiting, witnessed, hidden, held;
    size_t parked_bytes;              /* of their bodies */
    uint32_t parked_of[PL_NET_PEERS]; /* the same of each address */
    const struct pl_interval *proved; /* when the request came that is decided again; else NULL */
    struct pl_locked generation;      /* the key for the request that is decided again; else zero */
    int64_t began_ns;                 /* the last turn, by pl_clock_cpu_ns */
    bool place;                       /* in history's queue, for this request */
    int64_t latest_s;                 /* assumed for the last turn; INT64_MAX: nothing was */
    uint64_t gathered, gathered_ms;   /* see witnesses_gather(); a size, and when it is wanted */
};
extern const struct pl_handler vaultd_handler;
/* witness.c. Like witnesses_want(), but with `more_follow` it waits a few milliseconds, so that the
 * requests that a client has sent together share one round. The worker's timer ends that wait. */
void witnesses_gather(struct worker *w, uint64_t size, bool more_follow);
void witnesses_want_gathered(struct worker *w, uint64_t now_ms);
struct pl_span vaultd_openapi(void); /* docs/openapi.json, as it was when this was built */

/* health.c. Any thread. */
struct health {
    struct pl_api_health m;
    struct pl_api_silent_peer silent[PL_WITNESSES_MAX]; /* `m` borrows these */
};
/* Whether the caller is a member of the vault's team, or has a key that the configuration lists. */
bool health_is_shown(struct vaultd *vd, const struct pl_peer *peer);
enum pl_api_lock_cause health_lock_cause(struct vaultd *vd); /* 0: it is not locked */
void health_read(struct health *out, struct vaultd *vd, const struct pl_vault_status *s,
                 enum pl_api_lock_cause cause);

/* answer.c. These use only w->w. `index` may be NULL. */
struct pl_response response_of(int status, bool problem, struct pl_span body);
void send_typed(struct worker *w, pl_conn_id conn, uint32_t stream, int status, const char *type,
                struct pl_span body);
void send_body(struct worker *w, pl_conn_id conn, uint32_t stream, int status, bool problem,
               struct pl_span body);
/* The protocol has no code for a suspension, nor for a refusal that passes with a new generation.
 * Each travels as the cause of another code, and pl_problem_read() restores the latter. */
struct pl_told told_compatibly(struct pl_told told);
PL_CHECKED pl_err write_problem(struct pl_wr *out, struct pl_told told, const uint64_t *index);
void send_problem(struct worker *w, pl_conn_id conn, uint32_t stream, struct pl_told told,
                  const uint64_t *index);
void answer_error(struct worker *w, pl_conn_id conn, uint32_t stream, pl_err e);

/* jobs.c: a queue that one thread serves. A job needs a place before it is pushed. */
PL_CHECKED pl_err job_queue_start(struct job_queue *q, void *(*run)(void *), struct vaultd *vd);
void job_queue_stop(struct job_queue *q); /* waits for the job in progress, and frees the others */
bool job_queue_reserve(struct job_queue *q, unsigned most);
void job_queue_push(struct job_queue *q, struct job *job);
/* Waits for a job or for job_queue_wake, after which *out may be NULL. False: it is stopped. */
bool job_queue_wait(struct job_queue *q, struct job **out);
void job_queue_wake(struct job_queue *q);

/* generator.c */
PL_CHECKED pl_err generator_start(struct vaultd *vd);
/* The request is decided again when its key is ready. KEY_GENERATING when the queue is full. */
PL_CHECKED pl_err generator_queue(struct vaultd *vd, struct pl_conn *c, uint32_t stream,
                                  const struct pl_generation *order);
static inline struct pl_generation *generation_in(const struct pl_locked *memory)
{
    return (struct pl_generation *)(void *)memory->base;
}

/* collateral.c. At the start, gives vd->trust what the log remembers. Older files are only
 * reported. */
PL_CHECKED pl_err collateral_recall(struct vaultd *vd);
void collateral_log(struct vaultd *vd); /* before the vault serves, and after each reload */

/* confirm.c */
PL_CHECKED pl_err confirm_start(struct vaultd *vd); /* before the workers start */
void confirm_stop(struct vaultd *vd);               /* after they have stopped */
/* Asks the source of the turn's parcel, beside the round of cosignatures that confirms the roster.
 * The request is decided again after both. PEER_BUDGET if too many are waiting. */
PL_CHECKED pl_err confirm_queue(struct worker *w, struct pl_conn *c, uint32_t stream);

/* history.c */
PL_CHECKED pl_err history_start(struct vaultd *vd);
/* A place for one more request, before it is decided: AUDIT_QUEUE_FULL. It is given back, or used.
 */
PL_CHECKED pl_err history_reserve(struct vaultd *vd);
void history_release(struct vaultd *vd);
/* For an AUDIT turn that was allowed, and has a place: answered when `on` is over. */
PL_CHECKED pl_err history_queue(struct vaultd *vd, struct pl_conn *c, uint32_t stream,
                                const struct pl_turn *t, const struct pl_wait *on);

/* logged_values.c: writes the answer to a job that `wants_values`. History thread only. */
PL_CHECKED pl_err logged_values_answer(struct vaultd *vd, struct pl_crypto *c, struct job *job);

/* advertise.c: nothing happens without --advertise, or before the birth. Main thread only. */
PL_CHECKED pl_err advertise_start(struct vaultd *vd); /* needs the first leaf */
PL_CHECKED pl_err advertise_renew(struct vaultd *vd); /* after each new leaf; logs its error */
void advertise_upkeep(struct vaultd *vd); /* a new entry when a registry knew a newer serial */
void advertise_stop(struct vaultd *vd);

/* heads.c: what anybody may read of the log. Everybody sees it grow at a fixed cadence, whatever
 * happens. Who makes the heads: the main thread, or where there are witnesses, theirs. */
PL_CHECKED pl_err heads_start(struct vaultd *vd); /* with all that was appended */
bool heads_due(struct vaultd *vd);                /* is it time for the next one? Once for each */
int heads_due_ms(const struct vaultd *vd);        /* until then */
void heads_cut(struct vaultd *vd, enum pl_cut kind); /* asks the log for one */
PL_CHECKED pl_err heads_renew(struct vaultd *vd);    /* asks when it is time, signs what is there */
PL_CHECKED pl_err heads_sign(const struct vaultd *vd, struct pl_wr *out,
                             const struct pl_head *head);
void heads_show(struct vaultd *vd, uint64_t size, struct pl_span note); /* from now on */
void heads_key(const struct vaultd *vd, char out[static LOG_KEY_TEXT]); /* for who verifies */
uint64_t heads_size(struct vaultd *vd); /* of the one that is shown */
PL_CHECKED pl_err heads_checkpoint(struct vaultd *vd, struct pl_wr *out);
/* path: what follows "/log/tile/". c: the caller's thread's. */
PL_CHECKED pl_err heads_tile(struct vaultd *vd, struct pl_crypto *c, struct pl_wr *out,
                             struct pl_span path);

/* team.c */
/* The further work units that a roster or a supplement of this length costs its caller. */
unsigned team_work(size_t bytes);
bool team_configures(const struct vaultd *vd); /* now, or under the next configuration */
void team_start(struct vaultd *vd);            /* once the log is replayed */
/* What vaults must agree on to cosign for each other. */
struct team_state {
    uint64_t serial; /* of the newest roster; 0: there is none, or the team does not configure */
    bool is_closing, takes_holds;
    uint8_t sha256[32]; /* pl_vault_claimed() */
};
PL_CHECKED pl_err team_newest(struct team_state *out, struct vaultd *vd, struct pl_crypto *c);
/* What follows the path of a request for a cosignature; "" without a roster. */
struct team_claim {
    uint8_t sha256[32]; /* for which it was made */
    uint64_t size;      /* likewise */
    char query[160];
};
PL_CHECKED pl_err team_claim(struct vaultd *vd, struct pl_crypto *c, struct team_claim *claim,
                             const struct pl_head *head);
/* Whether witnesses must confirm the roster before this prepared request is decided. If so, it
 * calls pl_wait_suspend(). */
bool team_awaits_round(struct vaultd *vd, const struct pl_turn *t);
/* As a witness: whether the requester claims another roster, other holds, or a generation that this
 * vault has not verified. *p is then the answer. */
bool team_differs(struct worker *w, struct pl_span query, const struct pl_cosign *x,
                  struct parked *p);
/* A request that brings a witness up to date, and is sent before the next question. */
struct team_errand {
    enum { ERRAND_ROSTER = 1, ERRAND_HOLDS } kind;
    struct pl_wr body; /* empty: there is none */
};
/* Whether a witness gave that answer to a question with this claim. team_catch_up() then adopts the
 * roster that came with it, or fills in an errand. */
bool team_is_answer(const struct pl_response *a);
PL_CHECKED pl_err team_catch_up(struct team_errand *out, struct vaultd *vd, struct pl_crypto *c,
                                struct pl_span answer, const uint8_t claimed[static 32]);

/* holds.c: the requester's side of an exchange with a witness. */
PL_CHECKED pl_err holds_begin_exchange(struct team_errand *out, struct vaultd *vd);
/* Adopts the holds in the answer, and fills in a further errand if one side still lacks any. */
PL_CHECKED pl_err holds_continue_exchange(struct team_errand *out, struct vaultd *vd,
                                          struct pl_crypto *c, struct pl_span answer);

/* witness.c: nothing happens when the configuration names none. */
PL_CHECKED pl_err witnesses_start(struct vaultd *vd);
void witnesses_stop(struct vaultd *vd);
/* Any thread: entries below this are in a head that a quorum cosigned (0: none of this start yet;
 * UINT64_MAX without witnesses); this is no older copy; somebody waits for a head of this size, and
 * workers are woken when it is there; too few answer, so that nobody should begin to wait. */
uint64_t witnesses_cosigned(const struct vaultd *vd);
bool witnesses_know(const struct vaultd *vd);
void witnesses_want(struct vaultd *vd, uint64_t size);
/* The same for a request about a KV secret, which a busy vault may keep waiting a little. */
void witnesses_want_for_secret(struct vaultd *vd, uint64_t size);
bool witnesses_away(const struct vaultd *vd);
/* What answers wait for, with the disk's part. */
struct pl_known vaultd_known(const struct vaultd *vd);

/* storage.c */
void storage_start(struct vaultd *vd);
bool storage_step(struct vaultd *vd, struct pl_crypto *c); /* false: nothing is due */
/* Logs an error with its place in the directory. */
void vaultd_event_at(const char *event, const struct pl_store_place *place, pl_err e);

/* archive.c */
bool vaultd_has_retention(const struct vaultd *vd);
void vaultd_put_away(struct vaultd *vd, struct pl_crypto *c);

/* upkeep.c */
void upkeep(struct vaultd *vd);
void upkeep_end(struct vaultd *vd);
void vaultd_metrics(void *arg, struct pl_wr *w);

/* ---- backup.c ------------------------------------------------------------------------------- */

/* Unfreezes restored keys once the roster confirms them, and closes a backup that was left open. */
void restoring_upkeep(struct vaultd *vd, int64_t now_s);
void restoring_stop(struct vaultd *vd);
/* These include the two above. */
void backup_upkeep(struct vaultd *vd);
void backup_stop(struct vaultd *vd);

/* ---- reload.c ------------------------------------------------------------------------------- */

/* Sets vd->again if the configuration file has become a valid successor, and logs an invalid one.
 */
void vaultd_reload(struct vaultd *vd);

/* ---- survivor.c ----------------------------------------------------------------------------- */

/* Whether the configuration lists this vault as a survivor. The next two are only for such a one.
 */
bool survivor_is_listed(struct vaultd *vd, const struct pl_config *config);
/* While running: whether the next start would adopt it. `c` is the caller's thread's. */
PL_CHECKED pl_err survivor_check(struct vaultd *vd, struct pl_crypto *c,
                                 const struct pl_config *config);
/* At the start, before anything else is logged: puts it in force. */
PL_CHECKED pl_err survivor_adopt(struct vaultd *vd, struct pl_config *config);

/* ---- delivery.c ----------------------------------------------------------------------------- */

/* The file of the configuration to start with: that of --config, or else one that was delivered.
 * NULL if there is neither. */
const char *delivery_config_file(const struct vaultd *vd);
/* Removes a delivered configuration, once the log has it. */
void delivery_forget_config(const struct vaultd *vd);
/* Whether the configuration file is one that came over the network. */
bool delivery_has_config(const struct vaultd *vd);

/* ---- public.c ------------------------------------------------------------------------------- */

bool vaultd_requires_post_quantum(struct vaultd *vd); /* takes the state mutex */

#endif
