/* Shared inside core/vault only. */
#ifndef PL_VAULT_INTERNAL_H
#define PL_VAULT_INTERNAL_H

#include "crypto/hpke.h"
#include "api/api.h"
#include "policy/staged.h"
#include "vault/arrival.h"
#include "vault/collateral.h"
#include "vault/holdings.h"
#include "vault/holds/state.h"
#include "vault/records/kv_freeze.h"
#include "vault/map.h"
#include "vault/team/policy_voucher.h"
#include "vault/quota.h"
#include "vault/team/team.h"
#include "vault/team/voucher.h"
#include "vault/versions.h"

enum {
    PRINCIPALS_TEXT = 512,  /* names of matched principals in an entry, comma separated */
    LAPSE_MAX = 256,        /* keys that one entry ends */
    NUMBERED_PER_ENTRY = 4, /* holds */
    SWEEP_STEP = 64,        /* keys looked at while the mutex is held */
    SWEEP_PARTS = 2,        /* and parts of tables */
    FLOOR_STEP_S = 60,      /* the floor of time rises once it is this old, or with a lapse */
    SNAPSHOT_ITEM_MAX = 512 * 1024,
    TRACE_MAX = 8 * 1024, /* of an explanation in a refusal; a longer one has to be asked for */
};

/* ---- code.c: one description of bytes for both directions ---------------------------------------
 */

/* Writes to w, or reads from r where w is NULL. Writing alters nothing that it is given. */
struct coder {
    struct pl_wr *w;
    struct pl_rd r;
};
void pl_code_u8(struct coder *k, uint8_t *v);
void pl_code_u32(struct coder *k, uint32_t *v);
void pl_code_u64(struct coder *k, uint64_t *v);
void pl_code_i64(struct coder *k, int64_t *v);
void pl_code_interval(struct coder *k, struct pl_interval *t);
void pl_code_archived(struct coder *k, struct pl_archived *a);
void pl_code_backup(struct coder *k, struct pl_backup *b);
bool pl_code_flag(struct coder *k, bool *v);
void pl_code_bytes(struct coder *k, void *p, size_t n);
void pl_code_vec(struct coder *k, struct pl_span *s, size_t max);
/* The value of v; read, n when none of the n words is it. */
unsigned pl_code_word(struct coder *k, unsigned v, unsigned n, const char *(*word)(unsigned v));
void pl_code_need(struct coder *k, bool good); /* reading: else the whole does not read */

/* What a typed key has and a share has not. */
struct typed {
    bool exportable, fault_check, replicated;
    bool threshold;            /* see vault/member/member.h */
    enum pl_api_origin origin; /* of version 1 */
    uint32_t versions, min_version;
    /* Values wrapped with the newest version, or more after a replay. It alone changes in place:
     * atomically and under the mutex, because a snapshot reads it without. */
    uint64_t wraps;
};

/* Who stands behind a key that a team with an annex created; all zeros for any other key. It is
 * stored and sent as these 32 bytes. */
enum {
    BY_MEMBER = 1,
    BY_QUORUM = 2,
    BY_KV_WRITER = 3,  /* in any team; see kv_key.h */
    BY_UNAPPROVED = 4, /* by a member of an upgraded team for agents, under no approved policy */
};
struct provenance {
    uint8_t by; /* BY_QUORUM also once the quorum has accepted it; see update.c */
    /* The name of the approved policy of its creation, padded with zeros. A KV key has the start of
     * that policy's digest instead, because the quorum can give the name to another policy. */
    char policy[31];
};

/* What a CREATE decides once and for all. */
struct birth {
    enum pl_key_type type;
    uint64_t generation;
    uint8_t commitment[32];
    union {
        uint8_t tag[32];    /* of a share */
        uint8_t key_id[32]; /* of a key that wraps */
    };
    struct typed typed;
    /* A share from a parcel. Its handle may have sealed another share here before, so it is sealed
     * as version 1 of versions.h, under a salt. */
    bool received_share;
    /* It was active in the backup from which it came. Its next change clears this. */
    bool awaits_confirmation;
    bool deleted_frozen; /* likewise: it was frozen when it was deleted; see reserved.h */
    bool superseded;     /* likewise: a reshare or hand-over has ended it; see superseded.h */
    bool counts_strictly; /* likewise: it has been restricted since its team's upgrade */
    bool by_anyone;      /* the configuration's `anyone` alone let it be made */
    bool has_sponsor;    /* else this key of `create.allow` did, and counts it as his for good */
    uint8_t sponsor[32];
    bool has_subject, subject_is_profile; /* whom the grant named */
    uint8_t subject[32];
    uint64_t consents; /* the policy's principals that are owners and agreed */
    struct provenance provenance;
};
/* type word, u64 generation, 32 commitment, 32 tag, u8 (1: by anyone; 2: {32 sponsor}; plus 4: a
 * received share; plus 8: it awaits confirmation; plus 16: {32 provenance}; plus 32: deleted
 * while frozen), flag {flag is a
 * profile, 32 subject}, u64 consents. For every type but raw_share then: flags exportable and fault
 * check, u8 (1: replicated; 2: threshold), origin word, u32 versions, u32 minimum version, u64
 * wraps. */
void pl_code_birth(struct coder *k, struct birth *b);

enum { HOLDER_BYTES = 32, HOLDERS_MAX = PL_REPLICAS_MAX };
/* The copy that was handed over to make this one, in an upgraded team; otherwise all zeros. */
struct predecessor {
    uint8_t vault_id[HOLDER_BYTES];
    uint64_t born; /* as in its record */
};
/* What a vault knows of copies of a key outside its record. */
struct copies {
    struct pl_span holders; /* the ids of the other vaults that hold a replica */
    bool kept;              /* a key that was derived from it became a key of its own */
    struct predecessor predecessor;
};
bool pl_copies_known(const struct copies *c);
/* vec holders; u8 (1: a child was kept; plus 2: {32 predecessor's vault, u64 its `born`}) */
void pl_code_copies(struct coder *k, struct copies *c);
/* A vec of vault ids. */
void pl_code_ids(struct coder *k, struct pl_span *ids, size_t max);
/* What comes with a key from another vault, as one vec: if any copies are known, the byte 1 and
 * those; then its quota windows, which are empty or begin with a zero. Auditors of the first
 * release skip the vec, so they can still read the entry. */
void pl_code_annex(struct coder *k, struct copies *c, struct pl_span *uses);

/* ---- change.c: what an entry's body says --------------------------------------------------------
 */

/* A statement that the operation used up, or a grant that it drew on. */
struct spent {
    uint8_t sha256[32];
    int64_t exp_s;
};

/* A proposed profile. */
struct staged {
    uint8_t id[32]; /* SHA-256 of the document */
    struct pl_interval at;
    uint8_t caller[32];
    struct pl_span by, document; /* "GROUP/NAME"; canonical */
};

/* What an entry says about the version that was used or made. */
struct logged_use {
    uint32_t version; /* 0: none */
    bool has_input;
    uint8_t input[32];
    bool has_operation; /* of a threshold key: the id that all its members log */
    uint8_t operation[16];
};

/* Everything a log entry about a request holds, decoded. Spans borrow the entry's body. Which
 * fields are there is a matter of its kind: see change.c. */
struct change {
    enum pl_entry_kind kind;
    enum pl_op op;
    struct pl_interval now;
    bool has_key, attested;
    uint8_t caller[32], claims[32];
    uint8_t request[32];                              /* HMAC of the request's body */
    struct pl_span rule, principals, approvers, back; /* whose passkey's counter went back */
    struct pl_logged_build build;
    bool has_handle;
    uint8_t handle[PL_HANDLE_BYTES];
    bool has_idem;
    uint8_t idem[32];
    unsigned spends;
    struct spent spent[PL_STATEMENTS_MAX];
    bool has_grant;
    uint8_t grant[32]; /* SHA-256(signer || id): what the counter hangs on */
    int64_t grant_exp_s;
    struct pl_span charges; /* 16 id, i64 end of a quota's window, u32 0; or u32 a counter */
    enum pl_code error;     /* REFUSED, FAILED */
    uint64_t index;         /* FAILED: the entry that allowed it */
    uint64_t denial;        /* REFUSED, REFUSALS: see policy/denial.h */
    uint64_t count; /* LIST: keys listed; SNAPSHOT: entries; BOOT: bytes of tail cut; REFUSALS: how
                       many */
    uint8_t source[PL_SOURCE_BYTES]; /* REFUSALS */
    struct pl_span lapsed;           /* LAPSE: handles */
    struct pl_archived archived;     /* ARCHIVE */
    struct pl_backup backup;         /* BACKUP */
    struct backup_start stored;      /* BACKED_UP, if it is a receipt */
    struct pl_span page;             /* COSIGNED: what is kept of the log `log` now */
    struct pl_span collateral;       /* COLLATERAL; if empty, that of entry `index` is dropped */
    uint8_t log[32];
    struct pl_span cell; /* RECORD: see register_state.c; SECRET: see auditable.h */
    struct pl_span
        config; /* CONFIG_CHANGE, CONFIG, ROSTER: the signed document; CONFIG: may be empty */
    struct pl_span hold; /* HOLD: the signed envelope; if empty, the entry notes a copy */
    struct freed_copy freed;
    struct pl_span numbered; /* NUMBERED: holds, as in policy/holds/numbered.h */
    uint8_t random[16]; /* BOOT */
    struct birth birth; /* CREATE and RETURNED, and what follows */
    uint8_t sealed_sha256[32];
    struct pl_span policy;
    struct pl_interval created; /* RETURNED; and, as quota.c writes them, its quotas and passkeys */
    struct pl_span uses;
    struct staged staged;  /* STAGE; PROMOTE and REVOKE: its id */
    struct logged_use use; /* USE, ROTATE */
    uint32_t min_version;  /* ROTATE */
    enum pl_api_step step; /* CEREMONY, which has all that ROTATE has */
    enum pl_api_ceremony_kind ceremony;
    uint8_t to_vault[32];           /* TRANSFER */
    struct pl_span gone, named;     /* TRANSFER: ids of holders that it removes, and that it adds */
    uint8_t child[PL_HANDLE_BYTES]; /* KEEP */
    struct copies copies;           /* RETURNED */
    bool frozen;                    /* RECEIVED, which has all that RETURNED has */
    struct pl_span sealed;          /* from the MATERIAL entry, not in this one's body */
};
/* The entry that says that this happened; 0: none. */
enum pl_entry_kind pl_change_kind(enum pl_op op);
bool pl_entry_makes_key(enum pl_entry_kind kind);
PL_CHECKED pl_err pl_change_write(struct pl_wr *w, struct change *ch);
PL_CHECKED pl_err pl_change_read(struct change *ch, const struct pl_entry *entry);
PL_CHECKED pl_err pl_material_write(struct pl_wr *w, uint8_t handle[static PL_HANDLE_BYTES],
                                    struct pl_span sealed);
PL_CHECKED pl_err pl_material_read(uint8_t out_handle[static PL_HANDLE_BYTES],
                                   struct pl_span *out_sealed, const struct pl_entry *entry);

/* ---- record.c: a key as the vault keeps it ------------------------------------------------------
 */

/* Keys with one policy share it: a policy of a record stands in pl_vault.policies. */
struct policy_ref {
    uint32_t refs;
    struct pl_policy *policy;
    struct pl_map *home; /* the table that names it; NULL: none yet */
    uint8_t common[32];  /* pl_policy_common() */
};

/* Refusals since they were told last. */
struct tally {
    enum pl_op op;
    uint32_t told, times; /* entries of their own; those that were only counted */
    uint64_t causes;      /* of the latter; see policy/denial.h */
};

/* Immutable once it is in the table; a change puts a new one in its place. refs and the policy's
 * refs are touched under the mutex only; so are unplaced and minute, which no snapshot holds. */
struct record {
    uint32_t refs;
    struct tally unplaced; /* refused.c */
    uint32_t minute;       /* of the vault, in which unplaced.told counts */
    /* Likewise: who last exported it with approvals, and until when they may lift its pin. */
    uint8_t exporter[16];
    int64_t exporter_until_s;
    uint8_t handle[PL_HANDLE_BYTES];
    enum pl_state state;
    bool kept;               /* see struct copies; it is never cleared */
    uint64_t version;        /* of the record: grows with every change */
    uint64_t restricted;     /* that version after the last freeze, deletion or minimum version */
    uint64_t policy_version; /* 1 at birth */
    int64_t changed_s; /* by then anything had last been done but proposing and promoting builds,
                        * and, while it was frozen, freezing it and dropping proposals */
    struct policy_ref *policy;
    uint8_t creator[32]; /* SPKI hash of the connection that made it */
    struct birth birth;
    struct predecessor predecessor;
    struct pl_interval created;
    int64_t ends_s;           /* when a prepared, deleted or revived copy lapses at the latest */
    uint64_t born;            /* index of the CREATE entry: order of lists */
    uint64_t last;            /* index of the last change */
    _Atomic uint64_t renewed; /* of the last change, or later pin, that outdated backups */
    uint64_t accepted; /* of the last one by which its owners accepted whom the vault believes; 0:
                        * it came from a backup, and they did not yet */
    uint32_t sealed_n, staged_n, holders_n;
    uint8_t sealed[]; /* ciphertext and tag; then what is staged; then the holders */
};
/* For replay: the vault's own, counted, or a fresh one of this text. */
PL_CHECKED pl_err pl_vault_policy_of(struct pl_vault *v, struct policy_ref **out,
                                     struct pl_crypto *c, struct pl_span text);
/* A fresh record from a CREATE or RETURNED; takes over one reference of policy. NULL: no memory. */
struct record *pl_record_new(const struct change *ch, struct policy_ref *policy, uint64_t index);
/* A copy with one further version, without references, and with these lists of what is staged and
 * of holders. NULL: no memory. */
struct record *pl_record_copy(const struct record *r, struct pl_span staged,
                              struct pl_span holders);
struct copies pl_record_copies(const struct record *r);
/* For a record that is being built, behind its sealed and staged bytes; the caller made room. */
void pl_record_set_copies(struct record *r, const struct copies *c);
/* Applies a ROTATE to a fresh copy, which it takes over. NULL: no memory. */
struct record *pl_record_rotate(struct record *copy, const struct change *ch);
/* Likewise for a CEREMONY. */
struct record *pl_record_reshape(struct record *copy, const struct change *ch);
/* KEY_TYPE_OP, KEY_THRESHOLD or KEY_NOT_EXPORTABLE if no policy can allow this operation on this
 * key. */
PL_CHECKED pl_err pl_record_fits(const struct record *r, enum pl_op op);
/* Whether a share is sealed as version 1 of versions.h, whose public bytes are its cards. */
bool pl_share_is_versioned(const struct record *r);
/* Opens a share into the arena. */
PL_CHECKED pl_err pl_record_share(struct pl_span *out, const struct pl_env *env,
                                  const struct record *r);
/* A number above 0 that grows with each restriction of this copy, and is higher at any later copy
 * with its handle. Statements can name it; see struct pl_act. */
uint64_t pl_record_restrictions(const struct record *r);
/* Neither prepared nor deleted. */
bool pl_record_is_live(const struct record *r);
/* Is this the key that let it be made? */
bool pl_record_sponsor(const struct record *r, const uint8_t key[static 32]);
void pl_record_get(struct record *r);
void pl_record_put(struct record *r);
void pl_policy_put(struct policy_ref *p);
/* A clock that goes back by more than a day was wrong before: what it said then was never a time.
 */
bool pl_never_came(int64_t s, struct pl_interval now);
/* Whether only the vault's team owns the key, or a data owner who relies on that team. */
bool pl_record_is_authoritys(const struct record *r);
/* Does it hang on a part of whom the vault believes that is newer than what its owners accepted?
 * since: of the vault. Then it is as good as frozen while it is active: */
bool pl_record_stale(const struct record *r, const uint64_t since[static PL_BELIEFS]);
enum pl_state pl_record_state(const struct record *r, const uint64_t since[static PL_BELIEFS]);
/* The state after the operation, if that state allows it. */
PL_CHECKED pl_err pl_record_next(enum pl_state *out, const struct record *r,
                                 const uint64_t since[static PL_BELIEFS], enum pl_op op);
/* This change of it is at this place in the log. Where a key is not stale, who changes its policy
 * sees whom the vault believes. */
void pl_record_date(struct record *r, const struct change *ch, uint64_t index);
/* Sealed size of n bytes of material. */
size_t pl_record_sealed_bytes(size_t n);
/* Seals material under the handle's own key: out holds pl_record_sealed_bytes(in.n). The AAD is
 * the handle. A handle seals once, so the nonce is zero. */
PL_CHECKED pl_err pl_record_seal(struct pl_crypto *c, uint8_t *out,
                                 const struct pl_vault_keys *keys,
                                 const uint8_t handle[static PL_HANDLE_BYTES], struct pl_span in);
PL_CHECKED pl_err pl_record_open(struct pl_crypto *c, uint8_t *out,
                                 const struct pl_vault_keys *keys, const struct record *r);

/* ---- holders.c ------------------------------------------------------------------------------ */

struct holders {
    size_t n;
    uint8_t id[HOLDERS_MAX][HOLDER_BYTES];
};
struct pl_span pl_record_holders(const struct record *r);
struct pl_span pl_holders_span(const struct holders *h);
bool pl_holders_have(struct pl_span ids, const uint8_t id[static HOLDER_BYTES]);
void pl_holders_add(struct holders *h, const uint8_t id[static HOLDER_BYTES]);
void pl_holders_add_all(struct holders *h, struct pl_span ids, struct pl_span except);
/* The holders of this record after this change. */
void pl_holders_next(struct holders *out, const struct record *r, const struct change *ch);

/* ---- staged.c -----------------------------------------------------------------------------------
 */

enum { STAGED_ALL = PL_STAGED_MAX + PL_STAGED_PLATFORMS, STAGED_BY = 64 };
#define STAGED_BYTES (STAGED_ALL * (PL_STAGED_BYTES + (size_t)256))

void pl_code_staged(struct coder *k, struct staged *s);
/* What waits at this key and is not over for certain, the oldest first; how many. */
size_t pl_staged_of(struct staged out[static STAGED_ALL], const struct record *r,
                    struct pl_interval now);
int64_t pl_staged_ends(const struct staged *s);
/* From when on whoever proposed it may promote it himself; INT64_MAX: never. */
int64_t pl_staged_released(const struct record *r, const struct staged *s);
/* The list after this change of a key: for a copy of its record. */
PL_CHECKED pl_err pl_staged_next(struct pl_wr *out, const struct record *r,
                                 const struct change *ch);
/* For a principal who stages, promotes, retires (this profile) or revokes: what comes of it. An
 * error is for t->unfit. */
PL_CHECKED pl_err pl_prepare_staged(struct pl_turn *t, const struct pl_env *env,
                                    const char *profile);

/* ---- order.c ------------------------------------------------------------------------------------
 */

enum { ORDER_CHUNK = 128 };
struct order {
    struct chunk {
        unsigned n; /* never 0 while it is listed */
        struct record *at[ORDER_CHUNK];
    } **chunk, *spare;
    size_t chunks, cap;
};
PL_CHECKED pl_err pl_order_reserve(struct order *o);
void pl_order_append(struct order *o, struct record *r);
/* The first `max` records created at entry `born` or later, not counted; how many. */
size_t pl_order_from(const struct order *o, struct record **out, size_t max, uint64_t born);
/* Likewise the last `max`, newest first. */
size_t pl_order_newest(const struct order *o, struct record **out, size_t max);
void pl_order_replace(struct order *o, struct record *old, struct record *with); /* NULL: goes */
void pl_order_free(struct order *o); /* and puts its records */

/* ---- register_state.c: for state.c and snapshot.c -------------------------------------------- */

enum { CELL_BYTES = 2 * PL_LIMIT_RECORD_BYTES + 1024 };
/* register_pin.c: sets record.exporter if this change is an export that statements allowed. */
void pl_note_approved_export(struct pl_vault *v, const struct change *ch);
PL_CHECKED pl_err pl_registers_reserve(struct pl_vault *v, const struct change *ch);
/* Before v->applied moves. */
void pl_registers_apply(struct pl_vault *v, const struct change *ch, uint64_t index);
void pl_registers_free(struct pl_vault *v);
/* Appends the item of the next cell that is older than entry `applied`. False if there is none. */
bool pl_registers_take(struct pl_wr *out, const struct pl_vault *v, uint64_t *cursor,
                       uint64_t applied);
PL_CHECKED pl_err pl_registers_load(struct pl_vault *v, struct coder *k);

/* ---- state.c ------------------------------------------------------------------------------------
 */

struct idem_value {
    uint8_t request[32], caller[32], handle[PL_HANDLE_BYTES];
    uint64_t index;
    int64_t ends_s;
};
struct grant_value {
    uint64_t used, last; /* the entry that used it last */
    int64_t exp_s;
};
/* The head of another vault's log that this one cosigned last (ledger/witness.h). */
struct page {
    uint64_t last; /* the entry that says so */
    uint32_t n;
    uint8_t text[PL_WITNESS_PAGE_MAX];
};
/* refused.c: refusals of one source and key since they were told last. */
enum { REFUSALS = 64 };
struct refused {
    bool used;
    uint8_t handle[PL_HANDLE_BYTES], source[PL_SOURCE_BYTES];
    struct tally n;
    bool of_member; /* one member of the team, with this key, has made all the counted requests */
    uint8_t caller[32];
};
/* Before the log of this key is read: an entry for its refusals that found no place. */
void pl_tell_unplaced(struct record *key, const struct pl_log *log, struct pl_interval now);
struct pl_vault {
    struct pl_vault_self self;
    struct pl_config *config; /* NULL: unborn */
    struct pl_config *next;   /* takes its place once its witnesses saw that; NULL: none */
    struct pl_chain rosters;
    struct holds holds;
    uint64_t roster_wait; /* entries up to the newest roster's; 0 if it came before this start */
    uint64_t since[PL_BELIEFS]; /* the entry from which on it believes whom it does; 0: birth */
    int64_t believed_s; /* the time of the last of them at the latest; INT64_MIN: not known */
    uint64_t boots, keys, prepared, deleted, by_anyone;
    struct pl_archived archived;
    struct pl_backup backup;
    struct milestones milestones;
    /* Where pl_restore_confirm() goes on, the size of the log up to which it unfreezes copies, and
     * where pl_restore_lapse() goes on. None is part of a snapshot. */
    uint64_t confirm_order, confirm_size, revived_order;
    uint64_t snapshot; /* that the log says was written last: not part of any */
    /* What ended before this was forgotten, so that nothing that old is believed again, whatever
     * the clock says later. It never goes back. */
    int64_t floor_s;
    uint64_t turns, refused, strangers;
    struct pl_map records;  /* handle || 0^16 -> struct record * */
    struct pl_map spent;    /* statement -> int64_t exp_s */
    struct pl_map grants;   /* grant -> struct grant_value */
    struct pl_map idem;     /* request id -> struct idem_value */
    struct pl_map callers;  /* caller -> uint64_t remembered requests */
    struct pl_map owners;   /* owner or sponsor -> uint64_t keys */
    struct pl_map uses;     /* handle || 0^16 -> struct uses * */
    struct uses *uses_next; /* reserved for the next change */
    struct pl_map policies; /* digest -> struct policy_ref *, not counted */
    struct pl_map pages;    /* SHA-256 of a log's origin -> struct page */
    struct pl_map shares;   /* commitment -> the handle of the oldest share that has it */
    struct pl_map owned;    /* pl_owned_slot() -> the handle of a data owner's key */
    uint64_t deletions;     /* of such keys, among `spent` */
    struct pl_map numbered; /* tag || subject || 0^15 -> struct pl_numbered */
    struct pl_map rounds;   /* see member/rounds.c */
    size_t round_slots;
    struct searches searches;
    struct pl_logged_collateral *collateral;
    struct order order;
    struct kv_keys kv_keys;
    struct registers *registers;           /* NULL: there never was one */
    struct refused refusals[REFUSALS + 1]; /* the last one: of all others */
    uint32_t minute;                       /* how often they were told */
    uint64_t sweep_order;                  /* where the next sweep goes on */
    size_t sweep_part;
    /* A snapshot is read from a state that changes meanwhile: it holds all that the entries below
     * `applied` did, and perhaps some of what those below `until` did. Replay does these again. */
    uint64_t applied, until;
    struct pl_wr loading, supplement[2]; /* replay: part of an item; those since the last roster */
    struct pl_wr material; /* replay: of the last MATERIAL entry: handle, sealed bytes */
};

/* boot.c: does the configuration let this vault make no more keys? */
bool pl_vault_drains(const struct pl_vault *v);
/* An entry that changes no record. */
PL_CHECKED pl_err pl_vault_write(struct pl_vault *v, const struct pl_log *log, struct change *ch);
/* A change that the vault makes by itself, which may be of a key's state or minimum version. If it
 * `narrows`, it happens even while the log is locked, as such a request does. */
PL_CHECKED pl_err pl_vault_make(struct pl_vault *v, const struct pl_log *log, struct change *ch,
                                bool narrows);

/* team.c. A roster from this entry of the log, or from a snapshot if `index` is 0. */
PL_CHECKED pl_err pl_vault_load_roster(struct pl_vault *v, struct pl_crypto *c, struct pl_span text,
                                       uint64_t index);
/* Whether the roster could let this caller create a key, before its policy is compiled. */
bool pl_team_could_create(const struct pl_turn *t);
/* Sets t->facts.restores if a rotation comes with another listed vault's statement that it already
 * has that version. ROTATE_VERSION if the statement shows anything else. */
PL_CHECKED pl_err pl_check_shown_version(struct pl_turn *t, const struct pl_env *env);
/* A challenge of this time, which only this vault can make. A change of the copy voids it. */
PL_CHECKED pl_err pl_challenge_make(uint8_t out[static PL_CHALLENGE_BYTES],
                                    const struct pl_env *env, const struct record *r, int64_t at_s);
/* Whether a transfer comes with this listed vault's recent statement that its copy is frozen, in
 * answer to a recent challenge. */
bool pl_is_shown_frozen(const struct pl_turn *t, const struct pl_env *env,
                        const uint8_t vault_id[static HOLDER_BYTES]);
bool pl_team_manages(const struct pl_turn *t); /* a creator, administrator or maintainer calls */
/* Whether the caller is only a creator, and this transfer is no part of creating the key. */
bool pl_team_limits_creator(const struct pl_turn *t, struct pl_interval created);
/* For a create, once the facts are known: adds the team's consent if the roster gives it. */
PL_CHECKED pl_err pl_team_consent(struct pl_turn *t, const struct pl_env *env,
                                  const struct pl_api_create *m);

/* Is each request and approval dated after this time? Who signed before did not know of it. */
bool pl_signed_after(const struct pl_turn *t, int64_t s);
/* t->change.rule: what decided. */
void pl_note_rule(struct pl_turn *t);

void pl_handle_key(uint8_t out[static PL_MAP_KEY_BYTES],
                   const uint8_t handle[static PL_HANDLE_BYTES]);
/* What a request for a key that is not there is decided against, and always the same: the policy of
 * a key near by, so that it costs what requests for keys cost in this vault. NULL: no key is. */
struct policy_ref *pl_vault_decoy(const struct pl_vault *v,
                                  const uint8_t handle[static PL_HANDLE_BYTES]);
/* The key that a call names; NULL also if it is not of the owner that the call names. */
struct record *pl_vault_find_called(const struct pl_vault *v, const struct pl_call *call);
struct record *pl_vault_find(const struct pl_vault *v,
                             const uint8_t handle[static PL_HANDLE_BYTES]);
/* Makes room for everything that applying ch can need. */
PL_CHECKED pl_err pl_vault_reserve(struct pl_vault *v, const struct change *ch,
                                   const struct record *fresh);
/* The only writer of state. `fresh` is the record that a CREATE puts in place or a changed copy
 * that the caller made (one reference, taken over); NULL where no record changes. Room was
 * reserved. */
void pl_vault_apply(struct pl_vault *v, const struct change *ch, uint64_t index,
                    struct record *fresh);
/* Whether it lists this vault among the witnesses, and whether the newest roster names it. */
bool pl_vault_is_listed(const struct pl_vault *v, const struct pl_config *config);
bool pl_vault_roster_names(const struct pl_vault *v, const struct pl_config *config);
/* A configuration is in force from this entry on; its reference is taken over. */
void pl_vault_believe(struct pl_vault *v, struct pl_config *config, uint64_t index,
                      struct pl_interval now);
/* Puts a record in place (snapshot, CREATE). */
void pl_vault_put_record(struct pl_vault *v, struct record *r);
/* The changed copy of its record that an entry about a key makes, with the policy of an
 * UPDATE_POLICY (NULL for others); NULL for entries that change none. ENTRY_BODY when the record is
 * not there or its state does not allow it. */
PL_CHECKED pl_err pl_vault_next_record(const struct pl_vault *v, struct record **out,
                                       const struct change *ch, uint64_t index,
                                       struct policy_ref *policy);
/* What the vault has under this digest already, not counted; NULL: nothing. */
struct policy_ref *pl_vault_policy(const struct pl_vault *v, const uint8_t sha256[static 32]);
/* Takes the policy over, also on error. */
PL_CHECKED pl_err pl_policy_ref_new(struct policy_ref **out, struct pl_crypto *c,
                                    struct pl_policy *policy);
PL_CHECKED pl_err pl_policy_ref_load(struct policy_ref **out, struct pl_crypto *c,
                                     struct pl_span text, struct pl_refusal *why);
/* `s` seconds after now at the latest; for ever when the time is not known. */
int64_t pl_ends_after(struct pl_interval now, int64_t s);
/* It is certain that time has ended it. Such a key is as good as gone, swept or not. */
bool pl_record_lapsed(const struct record *r, struct pl_interval now);
/* A LAPSE entry without keys. Its earliest time becomes the floor, so that is the present floor, or
 * `floor_s` if it is higher, and never the clock's reading. */
struct change pl_lapse_entry(const struct pl_vault *v, struct pl_interval now, int64_t floor_s);

/* ---- turn.c ---------------------------------------------------------------------------------- */

/* Proof that policy, state and statements allowed exactly this, and that the log says so. Made by
 * commit alone, taken by finish alone, once. */
struct permit {
    bool valid;
    enum pl_op op;
    const struct record *record;
    uint64_t index;
    size_t items; /* of a use: so many, from the first on */
};

/* A signature or ceremony of a threshold key, between two of its requests. */
struct round {
    uint8_t random[32], binding[32], ticket[16];
    int64_t ends_s;         /* 0: there is none */
    uint64_t index;         /* the entry that began it */
    bool used, gave_points; /* the latter after round 2 of a P-256 signature */
    bool forced;            /* a forced reshare, which the owners have opened here */
    bool drops_early;       /* the owners have opened a rotation that drops a retired epoch */
    uint8_t renewals;
};

/* The items of a use. They lie in the locked arena from prepare until finish or pl_turn_end. */
struct use_state {
    struct logged_use logged;
    pl_err error;        /* why it has no version */
    uint64_t index;      /* of its entry */
    struct round *round; /* of a threshold signature */
};
struct use_request {
    const struct pl_api_use *item;
    struct use_state *state;
    size_t items;
    const struct use_kind *kind;
    const struct use_member_state *member; /* of a threshold key */
    unsigned round;                        /* of a threshold signature; otherwise 0 */
    pl_err refusal;                        /* of the items that the permit does not cover */
    struct pl_arena *arena;                /* NULL: nothing is held */
    size_t mark;
};

/* hand_over and replicate. The target is in act.params, and the policy for it in `document`. */
/* What a rotation says about a fresh version of a replicated key. The spans are valid in prepare. */
struct fresh_request {
    bool generates;
    struct pl_span parcel, offer;
    uint8_t source[32];
};
struct transfer_request {
    struct pl_span offer; /* borrows the body */
    bool by_application;  /* pl_application_replicates(), to a vault of the roster */
    char owner_name[PL_POLICY_NAME + 1];
    struct pl_spans replaces, holders;           /* of the request; valid during prepare */
    uint8_t gone[HOLDERS_MAX + 1][HOLDER_BYTES]; /* storage of change.gone */
    struct holders named;                        /* and of change.named */
    struct holders there;                        /* those that the target starts with */
    int64_t not_after_s;                         /* of the target's import key: */
    struct pl_hpke_public public_key;
    uint8_t machine[32];   /* SHA-256 of the target's platform id */
    struct pl_wr siblings; /* of a share that arrives with cards: the other shares' commitments */
    /* As they were at the commit. `uses` also holds those that a create received. */
    struct birth birth;
    struct pl_wr uses;
};
void pl_release_uses(struct pl_turn *t);
/* Returns `e`. A caller who may be told the reason gets `cause` as its detail. */
PL_CHECKED pl_err pl_turn_refuse(struct pl_turn *t, pl_err e, const char *cause);

/* update.c: reads what the new policy changes, for a principal; act.params was filled before. Then
 * under the mutex: is it the version that stands, and who will the key's owners be? */
void pl_point_into_policy(struct pl_refusal *why);
PL_CHECKED pl_err pl_prepare_update(struct pl_turn *t, const struct pl_env *env,
                                    struct pl_span policy);
/* Is it meant for the policy that stands? IF_MATCH, POLICY_VERSION. */
PL_CHECKED pl_err pl_prepare_version(struct pl_turn *t);
PL_CHECKED pl_err pl_check_version(struct pl_turn *t);
PL_CHECKED pl_err pl_check_repeated(struct pl_turn *t); /* instead of both, when it was answered */
/* Is the time known as well here as this policy needs it? */
PL_CHECKED pl_err pl_check_time(const struct pl_turn *t, const struct pl_policy *p);
PL_CHECKED pl_err pl_check_update(const struct pl_vault *v, struct pl_turn *t);

/* list.c: takes a page of keys; chooses what the caller may see, without the lock; writes it down.
 */
void pl_begin_list(struct pl_vault *v, struct pl_turn *t);
PL_CHECKED pl_err pl_prepare_list(struct pl_turn *t, const struct pl_env *env);
PL_CHECKED pl_err pl_commit_list(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                                 uint64_t *out_wait);
PL_CHECKED pl_err pl_list_details(struct pl_api_key_item *item, const struct pl_turn *t, size_t i);

/* number.c: what pl_turn_number put into a number, for this key; NUMBER_UNKNOWN when it did not. */
struct number {
    int64_t at_s; /* 0: not known */
    enum pl_code code;
    enum pl_op op;
    uint64_t denial;       /* with DENIED: its first causes (policy/denial.h), or zero */
    enum pl_code mismatch; /* or else why the caller's evidence matched no profile */
    unsigned who;
    uint8_t caller[3];
};
PL_CHECKED pl_err pl_number_open(struct number *out, const struct pl_env *env,
                                 const uint8_t number[static PL_NUMBER_BYTES],
                                 const uint8_t handle[static PL_HANDLE_BYTES]);
/* As `explained`. */
PL_CHECKED pl_err pl_number_said(struct pl_wr *out, const struct number *n);

/* Does its policy depend on the time, by a condition, an expiry or a quota? */
bool pl_policy_by_time(const struct policy_ref *ref);

/* "GROUP/NAME" of each, with commas between; those that have no room are left out. */
struct pl_span pl_principal_names(char out[static PRINCIPALS_TEXT], const struct pl_policy *p,
                                  uint64_t set);
/* Who asks, as far as the connection and its token say; with what the vault knows of itself. */
struct pl_caller pl_turn_caller(const struct pl_turn *t, const struct pl_env *env);
/* The same with the statements that have been applied. */
struct pl_caller pl_turn_signers(const struct pl_turn *t, const struct pl_env *env);
/* t->token, from the header of the request; nobody's where there is none. JWT_*,
 * STATEMENT_STRANGER, UNBORN. */
PL_CHECKED pl_err pl_turn_token(struct pl_turn *t, const struct pl_env *env);

struct pl_turn {
    struct pl_call call;
    struct pl_peer peer;
    struct record *record; /* counted; NULL: no such key */
    struct pl_config *config;
    struct pl_roster *roster;          /* counted; NULL: none */
    struct pl_retired_builds *retired; /* likewise */
    bool team_consents;                /* create */
    uint64_t holds;                    /* pl_vault_holds_mark() when it was decided */
    bool suspended, stopped;           /* the caller and the copy; see pl_holds_begin_turn() */
    uint64_t since[PL_BELIEFS];        /* of the vault */
    int64_t believed_s;
    struct policy_ref *policy; /* of the record, the new one of a create, or the decoy; counted */
    struct policy_ref *next;   /* update: the policy that is asked for; counted */
    struct policy_ref *recent; /* create: of the newest key, which may be the same; counted */
    uint64_t replaces, agreed; /* update: which version; owners in `next` who signed or ask */
    struct pl_wr document;     /* stage: canonical */
    bool staged;               /* stage: it waits already; a relayed grant: it is in force */
    bool unnamed;              /* explain: of no certain profile */
    bool witnessed;            /* explain: the answer waits for the witnesses */
    bool numbered;             /* explain: an earlier refusal, which this names: */
    uint8_t refused[PL_NUMBER_BYTES];
    struct number number;
    pl_err unfit;  /* why it cannot be: told once it is allowed; PL_OK: it can */
    pl_err misfit; /* what a statement does not cover: told unless this was answered before */
    struct pl_act act;
    enum pl_op asked; /* what is decided: call.op, or what is to be explained */
    struct pl_vault_facts vault;
    struct pl_facts facts;
    struct pl_trace trace;
    bool decided;         /* decision and trace are there */
    enum pl_code outcome; /* explain: what the request itself would get */
    bool principal;       /* has a right to know why not */
    bool courier;         /* but brings statements of others, and reads nothing for them */
    bool creator;         /* of the prepared key it asks for */
    bool only_prepared;   /* and of no key that was activated does it want anything */
    uint64_t consented;   /* owners who agreed to the birth of the key that its creator asks for */
    unsigned statements, requests, approvals, consents, counted, taps;
    unsigned naming_restrictions; /* requests and approvals for a new policy */
    bool has_uncounted_approval;  /* one does not name the copy's restrictions */
    struct tap tap[PL_STATEMENTS_MAX];
    struct proofs {
        struct pl_statement statement[PL_STATEMENTS_MAX];
        struct pl_signer request[PL_STATEMENTS_MAX], approval[PL_STATEMENTS_MAX];
        uint8_t token[PL_PROOF_BYTES]; /* strings of the connection's */
        struct counted counted[COUNTED_MAX];
        uint8_t charges[CHARGES_BYTES];
    } *proofs; /* as many of each as said above; not cleared for each turn, being 150 KiB */
    uint8_t consent[PL_STATEMENTS_MAX][32];
    struct pl_signer token;           /* the connection's; its form NONE: there is none */
    const struct pl_statement *grant; /* among the statements, that covers; NULL: none */
    struct pl_wr sealed;              /* new material */
    struct use_request use;
    struct transfer_request transfer;
    struct arrival arrival;
    struct pl_policy_claim claim; /* create */
    struct ceremony *ceremony;    /* in the arena, as the items of a use are; NULL: none */
    struct rebuild *rebuild;      /* likewise */
    bool imitation;               /* an older share in this vault has the commitment of `record` */
    struct round opened;          /* the key's open ceremony when the turn began */
    bool received;                /* create: from a parcel, or as a new member of a threshold key */
    bool lacks_key; /* create, rotate: `sealed` holds no key; see struct pl_generation */
    bool has_seed;  /* rotate: */
    uint8_t seed[VERSION_SEED_BYTES];
    struct pl_span shown, shown_by; /* rotate, transfer: another vault's key statement */
    struct fresh_request fresh;     /* rotate */
    uint32_t next_version;          /* rotate: the number that is expected; 0: any */
    uint32_t version;               /* export, replicate: which; rotate: the new minimum; or 0 */
    uint32_t missed_min_version;    /* freeze: what a restored copy lacks; 0: nothing */
    uint8_t missed_policy[32];      /* likewise */
    bool has_source;                /* create: change.spent[0] is an import or a ticket */
    enum pl_op further;             /* of a use: see pl_further_op() */
    bool has_parent;                /* create: from a ticket of this key: */
    uint8_t parent[PL_HANDLE_BYTES];
    uint8_t handle[PL_HANDLE_BYTES]; /* create: the new one */
    struct change change;
    struct pl_wr entry;
    struct permit permit;
    struct pl_decision decision;
    bool pending;          /* happened in memory only: the log is locked */
    bool answered;         /* idempotent: the answer comes from state, nothing is done again */
    size_t looked, listed; /* list: keys of this page, counted; those that may be shown */
    struct record *look[PL_LIST_PAGE], *list[PL_LIST_PAGE];
    struct list_facts {
        bool may_describe, may_read_policy;
        enum pl_state kek_state; /* wrapped_blob */
        int64_t expires_s;
    } list_facts[PL_LIST_PAGE]; /* of `list`, if details are asked for */
    uint64_t next_page;
    struct holdings holdings;
    struct pl_refusal why;
    enum pl_api_cause cause; /* of a refusal whose code does not imply it; 0: none */
    bool has_culprit;        /* `why` blames this participant of a ceremony */
    uint8_t culprit[32];
    char rule[64], principals[PRINCIPALS_TEXT], approvers[PRINCIPALS_TEXT], back[PRINCIPALS_TEXT],
        by[STAGED_BY];
};

#endif
