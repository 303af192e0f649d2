/* The vault: a request and facts in, a response and effects out. Pure: time, entropy and the log
 * are the caller's. It knows no threads; what must be called under the vault's mutex says so.
 *
 * A request goes through four functions (docs/ARCHITECTURE.md follows one from socket to log):
 *
 *     lock;   pl_turn_begin     finds the record and the configuration, takes references
 *     unlock; pl_turn_prepare   reads the body, verifies statements, seals new material
 *     lock;   pl_turn_commit    decides, appends the entry, applies it; makes the permit
 *     unlock; pl_turn_finish    uses the key, writes the answer, under that permit
 *     lock;   pl_turn_end       gives the references back
 *
 * The answer leaves when the entry of turn->wait is durable. apply is the only writer of state:
 * replay is a loop over it. A request gets a result from a key only under a permit, which comes
 * only from commit, names one record, operation and entry, and works once. Some requests open a key
 * in prepare, and backups need no permit: docs/review/UNSEALING.md lists each place and its guard.
 *
 * Key material is sealed in memory and in the log under a key of its own, derived from the vault's
 * root and the handle; it is opened for one operation in the caller's locked arena.
 */
#ifndef PL_VAULT_VAULT_H
#define PL_VAULT_VAULT_H

#include "api/api.h"
#include "attest/identity.h"
#include "key/type.h"
#include "crypto/edwards.h"
#include "ledger/ledger.h"
#include "policy/statement.h"
#include "policy/config.h"

enum {
    PL_SHARE_MAX = 66 * 1024, /* x || y: a secret of 64 KiB, its check and padding fit */
    PL_IDEMPOTENCY_KEY_MAX = 64,
    PL_IDEMPOTENCY_S = 86400,
    /* While a caller has this many remembered, new ones are kept for PL_IDEMPOTENCY_BUSY_S only.
     * That covers every retry, and bulk work does not occupy memory for a day. */
    PL_IDEMPOTENCY_BUSY = 30000,
    PL_IDEMPOTENCY_BUSY_S = 3600,
    PL_IDEMPOTENCY_PER_CALLER = 1250000, /* 100,000 creations and a million changes in that hour */
    PL_LIST_PAGE = 256,
    PL_VAULT_KEYS_MAX = 1000000,
    PL_STAGED_S = 30 * 86400, /* a proposed profile can be promoted for so long */
    PL_STAGED_MAX = 12,       /* of one key, and beside them */
    PL_STAGED_PLATFORMS = 4,  /* those that platforms proposed */
    PL_STAGED_RENEW_S = 60,   /* so old is one that its own proposer pushes out */
    PL_TURN_ENTROPY = 64,
    PL_TURN_SECRETS = 384 * 1024, /* of the locked arena, for the largest request */
    PL_WITNESS_PAGE_MAX = 1024,   /* of a log in the configuration */
};

/* ---- the vault's own keys ----------------------------------------------------------------------
 */

/* Secret: in locked memory. All of it is derived from the root by HKDF with labels. */
struct pl_vault_keys {
    struct pl_priv identity, use[PL_USES];
    uint8_t record[32];  /* parent of the keys that seal material */
    uint8_t request[32]; /* digests of requests in the log: no guess can be tested by readers */
    uint8_t number[32];  /* enciphers what numbers of refusals say */
    const struct pl_lineage *lineage; /* not derived from the root: vault/team/generation.h; or NULL */
};
PL_CHECKED pl_err pl_vault_keys(struct pl_crypto *c, struct pl_vault_keys *out,
                                struct pl_vault_self *out_self,
                                const uint8_t root[static PL_ROOT_KEY_BYTES]);

/* ---- state -------------------------------------------------------------------------------------
 */

struct pl_vault;

/* seed: 16 random bytes for the hash tables. */
PL_CHECKED pl_err pl_vault_new(struct pl_vault **out, const struct pl_vault_self *self,
                               const uint8_t seed[static 16]);
void pl_vault_free(struct pl_vault *v); /* NULL allowed; no turn may be open */

/* Where commit writes: platform/store, or a test's memory. Called under the mutex, no I/O. */
struct pl_log {
    pl_err (*room)(void *ctx, size_t entries, size_t body_bytes);
    uint64_t (*append)(void *ctx, enum pl_entry_kind kind, struct pl_span body);
    void *ctx;
    /* Whether a locked log takes one entry all the same, to write it later. NULL: it never does. */
    bool (*defer)(void *ctx, size_t body_bytes);
};
static inline bool pl_log_defers(const struct pl_log *log, size_t body_bytes)
{
    return log->defer && log->defer(log->ctx, body_bytes);
}

/* Replays one entry. CORRUPT class ENTRY_BODY when it does not fit the state. */
PL_CHECKED pl_err pl_vault_replay(struct pl_vault *v, struct pl_crypto *c,
                                  const struct pl_entry *entry);
/* A snapshot's bytes, in order, before any entry. */
PL_CHECKED pl_err pl_vault_load(struct pl_vault *v, struct pl_crypto *c, struct pl_span chunk,
                                bool last);

/* A reading of the state for a snapshot, while it goes on changing: it begins with freeze, which
 * is the place in the log from which replay goes on. Each step takes a little more, in some ten
 * microseconds; what it took is read without the mutex. The file may count only when the entries
 * below pl_frozen_until are durable: some of their effect may be in it. */
struct pl_frozen;
PL_CHECKED pl_err pl_vault_freeze(struct pl_vault *v, struct pl_frozen **out);
/* Under the mutex. False when everything was taken. */
bool pl_frozen_step(struct pl_frozen *f, struct pl_vault *v);
/* The next bytes; fewer than cap when another step is due. Any one thread. */
PL_CHECKED pl_err pl_frozen_read(struct pl_frozen *f, uint8_t *out, size_t cap, size_t *out_n);
uint64_t pl_frozen_until(const struct pl_frozen *f); /* after the last step */
void pl_frozen_free(struct pl_frozen *f);            /* under the mutex; NULL allowed */

/* ---- birth, start, stop: under the mutex, before and after requests -----------------------------
 */

/* What a start says: appended to the log, replayed later. */
struct pl_boot {
    uint8_t random[16];
    uint64_t tail_cut_bytes; /* 0: none */
    bool resealed;           /* log and snapshots have new keys from here on */
    struct pl_interval now;
};
PL_CHECKED pl_err pl_vault_boot(struct pl_vault *v, const struct pl_log *log,
                                const struct pl_boot *boot);
/* Adopts a configuration (verified by pl_config_load): at birth; or the same one again, which
 * changes nothing; or one that follows the last (pl_config_follows, whose errors are its own). That
 * one is only written down: the vault must serve nobody before the witnesses of the one in force
 * have cosigned this, and then call pl_vault_succeed. There is no way back, and one that follows it
 * has to wait for that: nothing is done yet. CONFIG_OPERATOR at birth, when its authority is not
 * the one that the vault was made for; CONFIG_VAULTS when it is for other vaults; STORE_LOG_SHORT
 * when the log ends before its snapshot does. */
PL_CHECKED pl_err pl_vault_adopt(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                                 struct pl_config *config, struct pl_interval now);
/* The checks of pl_vault_adopt, without the change. *out_new: adopting it would change something.
 */
PL_CHECKED pl_err pl_vault_may_adopt(bool *out_new, const struct pl_vault *v, struct pl_crypto *c,
                                     const struct pl_config *config);
/* Does it end this vault for good? Then it is never in force here. */
bool pl_vault_retires(const struct pl_vault *v, const struct pl_config *config);
/* It is in force. Active keys whose policies hang on a part of whom the vault believes that is
 * another now are as good as frozen, until their owners unfreeze them: those who are known by keys
 * of their own, where there are any, so that nobody unfreezes a key by what has just changed. */
PL_CHECKED pl_err pl_vault_succeed(struct pl_vault *v, const struct pl_log *log,
                                   struct pl_interval now);

/* A snapshot with the effect of so many entries is there: a start without it is told. */
PL_CHECKED pl_err pl_vault_snapshot(struct pl_vault *v, const struct pl_log *log, uint64_t entries,
                                    struct pl_interval now);

/* What was put away of the log: a start needs its segments from this epoch on, and readers find its
 * entries from `index` on, which is from `since_s` on at the latest. Zeros: nothing was. */
struct pl_archived {
    uint64_t epoch, index;
    int64_t since_s;
};
/* To be durable before a segment goes. */
PL_CHECKED pl_err pl_vault_archive(struct pl_vault *v, const struct pl_log *log,
                                   const struct pl_archived *what, struct pl_interval now);

/* The rule of a RETURNED entry for a copy that had been deleted. That copy lapses after seven days
 * unless it is unfrozen. */
#define PL_RULE_REVIVED "restore.revived"

/* Keys of a vault that ended, from a copy of its directory or from its pages. */
struct pl_backup {
    uint8_t vault_id[32];
    uint64_t size; /* entries of that log; 0: there was no backup */
    uint64_t left; /* keys that are still to come: until then the vault must serve nobody */

    /* Instead of `left`, for one that arrives over the network (vault/backup/backup.h). */
    bool online, complete, confirmed;
    uint8_t parts[32], page[32]; /* the digests of its parts, and of the last page in the log */
    uint64_t pages, keys;
    int64_t date_s;
};
struct pl_restore {
    const struct pl_vault *from; /* replayed from the copy */
    const struct pl_vault_keys *from_keys, *keys;
    struct pl_arena *secrets;     /* PL_SHARE_MAX free */
    const struct pl_config *said; /* the vault's configuration, as given at this start: others may
                                     have signed it since; NULL: as it has it */
    struct pl_head head;          /* of the copy's log, as it was read */
    const struct pl_proof *grown; /* from the head that the configuration names */
    struct pl_interval now;
    uint64_t next; /* private: 0 at first */
};
/* Takes over each key that is active or frozen there, and whose policy lets it be in backups; it is
 * frozen here until its own owners unfreeze it. Once in the life of a vault; what was interrupted,
 * also by LOG_FULL, goes on with the same copy. BACKUP_UNNAMED: the configuration does not name its
 * log; BACKUP_AUTHORITY: or was not signed by the authority that the copy's own configuration has;
 * BACKUP_OLD: it names a head that this copy does not have; BACKUP_OTHER: this vault restored
 * another one. */
PL_CHECKED pl_err pl_vault_restore(struct pl_vault *v, struct pl_crypto *c,
                                   const struct pl_log *log, struct pl_restore *r);
/* What did not come of it never will. */
PL_CHECKED pl_err pl_vault_restored(struct pl_vault *v, const struct pl_log *log,
                                    struct pl_interval now);

struct pl_vault_status {
    bool born;
    uint8_t config_root[32]; /* zeros while unborn */
    enum pl_time_source time;
    uint64_t boots; /* the epoch in evidence */
    uint64_t keys, prepared, deleted;
    uint64_t remembered;                /* requests with an idempotency key */
    uint64_t turns, refused, strangers; /* since this process started */
    struct pl_archived archived;
    struct pl_backup backup;
    bool draining;     /* it makes no new keys */
    uint64_t snapshot; /* entries that the last one had, as the log says */
    int64_t floor_s;   /* statements that expire at or before it are refused; INT64_MIN: none */
};
void pl_vault_status(const struct pl_vault *v, struct pl_vault_status *out);
/* The configuration in force, counted: give it back with pl_config_put. NULL while unborn. */
struct pl_config *pl_vault_config(struct pl_vault *v);
/* The one that was adopted to follow it, likewise; NULL: none. */
struct pl_config *pl_vault_next(struct pl_vault *v);

/* What this vault, as a witness, cosigned last of the log whose origin has this SHA-256: its page
 * (ledger/witness.h) is appended to out, nothing when there is none. It may be shown when *out_wait
 * entries are durable. */
void pl_vault_page(const struct pl_vault *v, const uint8_t id[static 32], struct pl_wr *out,
                   uint64_t *out_wait);
/* The next one in place of `before`; WITNESS_SIZE when that is not what stands there any more. The
 * cosignature may leave when *out_wait entries are durable. */
PL_CHECKED pl_err pl_vault_cosign(struct pl_vault *v, const struct pl_log *log,
                                  const uint8_t id[static 32], struct pl_span before,
                                  struct pl_span page, uint64_t *out_wait);

/* Ends what time ended: prepared keys after an hour, tombstones after seven days, spent statements
 * and answered requests that expired. Appends at most one entry; true when there was more to do. */
PL_CHECKED pl_err pl_vault_lapse(struct pl_vault *v, const struct pl_log *log,
                                 struct pl_interval now, bool *out_more);

/* Tells what was refused and not told one by one, in at most 65 entries; to be called once a
 * minute. What the log has no room for is told next time. */
void pl_vault_refusals(struct pl_vault *v, const struct pl_log *log, struct pl_interval now);

/* ---- a request ---------------------------------------------------------------------------------
 */

enum { PL_CHALLENGE_BYTES = 24 };

/* Which operation on which key a method and path mean. */
struct pl_call {
    enum pl_op op;
    bool explain; /* READ_POLICY: the body names the request that is to be explained */
    bool has_handle;
    uint8_t handle[PL_HANDLE_BYTES];
    /* The path had HANDLE.OWNER, where OWNER is the start of an SPKI hash in base64url. The handle
     * then counts as unknown unless that key agreed to own it, by a request and not by a grant.
     * Whoever may create keys can choose the handle of a handed-over key, so a client that has no
     * statement from this vault relies on this check instead. For a data owner's key, OWNER is the
     * start of the grant's key id.
     *
     * HANDLE~OWNER, which also sets of_customer, finds only a share of that customer. */
    bool has_owner, of_customer;
    uint8_t owner[PL_HANDLE_BYTES];
    bool has_challenge; /* describe: the statement is to repeat another vault's challenge */
    uint8_t challenge[PL_CHALLENGE_BYTES];
    struct pl_span body;            /* borrowed until pl_turn_end */
    struct pl_span idempotency_key; /* empty: none */
    struct pl_span authorization;   /* "Bearer TOKEN"; empty: none */
    struct pl_span if_match;        /* the version that a change of the policy is meant for */
    struct pl_span on_behalf_of;    /* whom the caller says it acts for; only logged */
    struct pl_span item;            /* Pleiad-Item: see policy/holds/numbered.h */
    uint64_t page;                  /* list: from this creation index on; audit: from this entry */
    bool details;                   /* list: with the optional members of key_item */
    bool grants;                    /* list: also with their member `data_owner` */
    bool holdings;                  /* list: a holdings_page instead; see vault/team/holdings.h */
    bool history;                   /* holdings: a key_log instead; see vault/team/auditable.h */
    bool profiles;                  /* read_policy: what is staged instead */
    bool copies;                    /* describe: the client reads the members about other copies */
    bool frozen;                    /* describe: it reads frozen_at and a challenge */
    bool descriptor;                /* describe: the descriptor of a customer's share instead */
    bool provenance;                /* describe: it reads those about the provenance */
    bool voucher;                   /* read_policy: it asks for a policy_voucher */
    bool ceremony;                  /* describe: the state of a threshold key instead */
    bool rebuild;                   /* ceremony: of a split secret; see vault/rebuild/rebuild.h */
    uint8_t staged[32];             /* promote, revoke: which */
    bool batch;                     /* the body holds several uses */
    bool has_via;                   /* set by pl_turn_follow_up() alone: the wrapped_blob */
    uint8_t via[PL_HANDLE_BYTES];
};
/* NO_ROUTE, METHOD; PATH_HANDLE when a handle is not 22 base64url digits, or a profile's id 43.
 * Fills op, handle, page, details, holdings, profiles, staged, batch. */
PL_CHECKED pl_err pl_call_route(struct pl_call *out, struct pl_span method, struct pl_span path);
/* May its answer need the whole text of the key's policy read again, however short the request? */
bool pl_call_rereads(const struct pl_call *call);

/* Where a connection comes from: an IPv6 /64, or an IPv4 address as IPv6 maps it; zeros: not known.
 * As text: "192.0.2.7", "2001:0db8:0000:0001::/64", "". */
enum { PL_SOURCE_BYTES = 16, PL_SOURCE_TEXT = 32 };
void pl_source_text(char out[static PL_SOURCE_TEXT], const uint8_t source[static PL_SOURCE_BYTES]);

/* What the channel established about the caller, the same for all its requests. Borrowed. */
struct pl_peer {
    bool has_key; /* a TLS client certificate */
    uint8_t spki_sha256[32];
    uint8_t leaf_sha256[32];              /* of the certificate, DER: tokens are bound to it */
    const struct pl_certified *certified; /* the certificate, verified; NULL: no CA issued it */
    const struct pl_claims *claims;       /* of session-bound evidence; NULL: none */
    uint8_t claims_sha256[32];            /* of measurement, platform and trust, for the log */
    uint8_t source[PL_SOURCE_BYTES];
    bool post_quantum; /* its connection's key exchange */
};
/* Fills claims_sha256. */
PL_CHECKED pl_err pl_peer_claims(struct pl_crypto *c, struct pl_peer *peer,
                                 const struct pl_claims *claims);

/* A key of a slow type, which a worker must not generate itself. A turn that lacks one fills in
 * env->order's type and entropy. If the request is allowed, pl_turn_commit() then changes nothing
 * and returns KEY_GENERATING. The caller runs pl_type_generate() in another thread, and repeats the
 * turn with the result as env->generated. A result serves one request. It is secret. */
struct pl_generation {
    enum pl_key_type type;
    uint8_t entropy[PL_KEY_ENTROPY_BYTES];
    struct pl_key_material key;
};

struct pl_vault_line;

/* What a worker brings. */
struct pl_env {
    struct pl_crypto *crypto;
    const struct pl_vault_keys *keys;
    const struct pl_vault_self *self;
    struct pl_arena *secrets; /* PL_TURN_SECRETS free; for shares, PL_SHARE_MAX + 4 KiB */
    struct pl_span vendor;    /* of this vault's TEE, as policies name it; empty: not known */
    bool host_readable;       /* the host of this machine can read its memory */
    struct pl_interval now;
    uint8_t entropy[PL_TURN_ENTROPY]; /* fresh for each turn; secret, so wipe it afterwards */
    bool unwitnessed;                 /* no witness will see it soon: it is told as pending */
    /* Verifies the evidence in another vault's certificate. NULL: no key can be sealed to one. */
    pl_err (*vault_claims)(void *arg, struct pl_claims *out, struct pl_span certificate);
    /* Calls pl_vault_line() under the mutex. It is needed once the vault has a generation. */
    void (*vault_line)(void *arg, struct pl_vault_line *out, const uint8_t vault_id[static 32]);
    void *vault_claims_arg;      /* of both */
    uint64_t settled;            /* entries that are durable and cosigned */
    struct pl_generation *order; /* in locked memory. NULL: the turn generates every key itself */
    const struct pl_generation *generated; /* or NULL */
    /* See vault/confirm.h. Both may be NULL. The key is 32 random bytes that are never stored. */
    const uint8_t *stamp_key;
    const struct pl_confirmation *confirmation;
    enum pl_point_check point_check; /* from pl_edwards_self_test(), or zero */
};

struct pl_turn; /* one request on its way; about 32 KiB of plain heap, reusable */
PL_CHECKED pl_err pl_turn_new(struct pl_turn **out);
void pl_turn_free(struct pl_turn *t); /* after pl_turn_end; NULL allowed */

/* Under the mutex. call and peer are copied (their spans borrowed). */
void pl_turn_begin(struct pl_vault *v, struct pl_turn *t, const struct pl_call *call,
                   const struct pl_peer *peer);
/* An error is the answer: pl_turn_problem says what may be shown. */
PL_CHECKED pl_err pl_turn_prepare(struct pl_turn *t, const struct pl_env *env);
/* After prepare: how long that took tells the caller nothing that he may not know. */
bool pl_turn_known(const struct pl_turn *t);
/* After begin: the caller is one of the team's creators, administrators or maintainers. */
bool pl_turn_is_from_manager(const struct pl_turn *t);
/* After commit: something was made or changed, and not only told again. */
bool pl_turn_made(const struct pl_turn *t);
/* After prepare: may it hang on how late it is, by what was shown or by a key's policy? */
bool pl_turn_timed(const struct pl_turn *t);
/* Under the mutex: prepare refused it, for `why`. Instead of commit: a principal's refusal is an
 * entry, a stranger's is counted. */
void pl_turn_refused(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log, pl_err why,
                     uint64_t *out_wait);
/* Under the mutex. TURN_AGAIN: the record changed meanwhile; end, begin and prepare again, at most
 * three times. On success and on refusals that are logged, *out_wait entries must be durable before
 * the answer leaves. */
PL_CHECKED pl_err pl_turn_commit(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                                 uint64_t *out_wait);
/* After a commit that was allowed: how many acts that only show something may be ahead of witnesses
 * when this one is answered. */
uint32_t pl_turn_ahead(const struct pl_turn *t);
/* After a use that was allowed: a number that is equal at replicas with the same usable versions,
 * for the header `pleiad-spread`. 0 if the key's calls should stay with one replica. */
uint32_t pl_turn_spread(const struct pl_turn *t);
/* Uses the permit; appends the response body. On error nothing of the key is in it; the caller then
 * commits a FAILED entry with pl_turn_failed. */
PL_CHECKED pl_err pl_turn_finish(struct pl_turn *t, const struct pl_env *env, struct pl_wr *body,
                                 int *out_status);
/* After a finish that succeeded. True for a wrapped_blob: what finish wrote is not the answer, but
 * the body of *out, a request to its key-encryption key. Run that for the same peer; its answer is
 * the answer. */
bool pl_turn_follow_up(const struct pl_turn *t, struct pl_call *out);
/* Under the mutex: what an earlier entry allowed did not happen. */
PL_CHECKED pl_err pl_turn_failed(struct pl_turn *t, const struct pl_log *log, pl_err why,
                                 uint64_t *out_wait);
/* Under the mutex: references back, secrets wiped. */
void pl_turn_end(struct pl_vault *v, struct pl_turn *t);

/* What the caller may be told of error `e` of this turn: to strangers every refusal is DENIED with
 * the same bytes. pointer, detail and trace (`explained`, for a principal whom the policy refuses)
 * are valid until pl_turn_end; "" when there is nothing. hidden: the caller must not learn whether
 * there is a key, also not by the time that this took. */
enum { PL_NUMBER_BYTES = 16 };
struct pl_told {
    enum pl_code code;
    const char *pointer, *detail;
    bool hidden;
    struct pl_span trace;
    /* These say as data what `detail` and `trace` say, and so go to nobody who lacks those. */
    enum pl_api_cause cause; /* 0: none */
    const uint8_t *culprit;  /* a vault's id; NULL: none */
    bool approvable;
    uint32_t retry_after_s; /* 0 unless only a quota denies the request */
    bool numbered; /* the caller has filled number, by pl_turn_number */
    uint8_t number[PL_NUMBER_BYTES];
};
struct pl_told pl_turn_problem(struct pl_turn *t, pl_err e);

/* Names this refusal to whoever asked: 16 bytes that say nothing to him. Whoever may read the key's
 * policy is told what it was (`refused` of api.def's explain). Before pl_turn_end. */
PL_CHECKED pl_err pl_turn_number(uint8_t out[static PL_NUMBER_BYTES], const struct pl_turn *t,
                                 const struct pl_env *env, pl_err why);

/* ---- the history of a key ----------------------------------------------------------------------
 */

/* An AUDIT turn that was allowed, before pl_turn_end: of which key, and from which entry on. Its
 * finish writes nothing: the log is the caller's to read. */
uint64_t pl_turn_history(const struct pl_turn *t, uint8_t out_handle[static PL_HANDLE_BYTES]);

/* The profile that an attested caller has matched. Zeroed: none. */
struct pl_logged_build {
    char name[31];     /* padded with zeros, so it need not end with one */
    uint8_t digest[7]; /* the start of the profile's */
};
/* An entry in words; spans borrow its body. */
struct pl_entry_said {
    const char *kind, *op; /* names of entry.def and op.def */
    const char *error;     /* of err.def; NULL: it was done */
    uint64_t denial;       /* the causes of a DENIED; see policy/denial.h */
    struct pl_interval now;
    struct pl_span rule, principals, approvers, back; /* back: whose passkey's counter went back */
    struct pl_logged_build build;
    uint64_t times;              /* so many requests; 0: one, and its own entry */
    char source[PL_SOURCE_TEXT]; /* of these */
    uint32_t version;            /* of the typed key that was used or made; 0: none */
    bool has_input;
    uint8_t input[32]; /* sign: the digest, or the SHA-256 of the message */
    bool has_operation;
    uint8_t operation[16];       /* a use of a threshold key: the id that all its members log */
    const char *ceremony, *step; /* words of api.def; NULL unless it is a step of a ceremony */
    bool has_target;
    uint8_t target[32];  /* a transfer: the vault that it went to */
    struct pl_span gone; /* and the ids, of 32 bytes each, of the holders that it declared gone */
    bool has_caller;
    uint8_t caller[32]; /* the SPKI hash of the key of the connection */
    bool of_vault;      /* it concerns every key of the vault */
};
/* When it happened; false: it does not say until when. */
bool pl_entry_when(struct pl_interval *out, const struct pl_entry *entry);
/* False unless it is about this key, and holds nothing of another. */
bool pl_entry_about(struct pl_entry_said *out, const struct pl_entry *entry,
                    const uint8_t handle[static PL_HANDLE_BYTES]);

/* ---- imports -------------------------------------------------------------------------------- */

enum pl_offer { PL_OFFER_X25519, PL_OFFER_HYBRID, PL_OFFER_HYBRID_ONLY };
/* Appends the carrier of an import_key that is valid for seven days from env->now. It has a hybrid
 * key only if one is asked for and OpenSSL has ML-KEM. */
PL_CHECKED pl_err pl_import_key(struct pl_wr *out, const struct pl_env *env, enum pl_offer offer);

/* ---- approvals for others ----------------------------------------------------------------------
 */

/* POST /v1/approvals/export: an approval whose proof holds now, as a compact JWS of the vault's
 * attestation key with that key as a JWK set (api.def). It looks at no key of the vault, changes
 * and uses up nothing. config may be NULL: no issuers. out_pointer: PL_JSON_POINTER_MAX bytes,
 * filled when the body does not read. */
PL_CHECKED pl_err pl_approval_reissue(const struct pl_env *env, const struct pl_peer *peer,
                                      const struct pl_config *config, struct pl_span body,
                                      struct pl_wr *out, char *out_pointer);

#endif
