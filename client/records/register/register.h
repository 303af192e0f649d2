/* A team's records, one for each name: the proposer of CASPaxos over the acceptors of
 * vault/records/register.h. All I/O goes through pl_register.exchange, so tests/model can drive it.
 *
 * Vaults change without moving any record, so each value names its *sets*: the sets of vaults in
 * whose majorities a newer value would be. A write needs a majority of each of them and of the
 * roster's vaults. If those differ, it writes the value with all of these sets, and then with the
 * roster's alone (joint consensus). A new vault therefore counts for a record only once that record
 * has been written with it.
 *
 * The mark is the value of every name that has none, and has sets too. pl_register_fill() gives it
 * only to a vault that has every record. */
#ifndef PL_CLIENT_RECORDS_REGISTER_REGISTER_H
#define PL_CLIENT_RECORDS_REGISTER_REGISTER_H

#include "client/base/steps.h"
#include "client/hsm/quorum.h"
#include "vault/records/register.h"

enum { PL_VALUE_ID = 16, PL_HOLD_FOREVER = 0x7fffffff, PL_ROUND_HINTS = 1 << 14 };

/* One request to each of some vaults. Bit i selects vault i of the register. */
struct pl_asked {
    enum pl_register_op op;
    uint64_t vaults;
    struct pl_wr body[PL_VAULTS_MAX];
    struct pl_hsm_result *answer[PL_VAULTS_MAX];
    /* Hears of each answer as it arrives, and may end the round. The other requests are still
     * delivered, but their answers stay NULL. May be NULL. */
    enum pl_patience (*heard)(struct pl_asked *x, size_t vault);
    struct pl_meanwhile meanwhile;
    bool skips_down; /* with `heard`: a vault that is known to be down fails at once */
    bool batch;      /* each body is a record_batch */
};
void pl_asked_free(struct pl_asked *x);
/* Makes `m` the request to one vault. */
PL_CHECKED pl_err pl_asked_put(struct pl_asked *x, size_t vault,
                               const struct pl_api_record_request *m);

struct pl_acting;
struct pl_cell;

/* The register under one roster, for one thread. */
struct pl_attempts;
struct pl_register {
    struct pl_crypto *crypto;
    uint8_t team[32], instance[PL_INSTANCE_ID_BYTES];
    size_t n;
    uint8_t vault_id[PL_VAULTS_MAX][PL_ID_BYTES];
    struct pl_register_caller by;
    struct pl_acting *as; /* NULL unless the caller acts as an application */
    /* Goes on without a set whose majority has left the roster, if every vault answers. The newest
     * value may then be lost. */
    bool accept_loss;
    bool keeps_unreadable; /* despite accept_loss */
    /* While a restore is awaited, an administrator's requests pass the vaults' refusal, unless this
     * is set. Guarded records are copied only for the confirmation. */
    bool waits_for_restore, confirms_restore;
    /* Sets an answer for each selected vault. The failure of a vault is no error. */
    pl_err (*exchange)(const struct pl_register *reg, struct pl_asked *x);
    void (*pause)(const struct pl_register *reg, unsigned attempt); /* before another attempt */
    /* Checks a descriptor against the anchor and a name. NULL without net.c. */
    pl_err (*verify)(const struct pl_register *reg, const char *name, struct pl_span descriptor);
    /* pl_register_try_again(). May be NULL. */
    bool (*recover)(struct pl_register *reg, struct pl_cell *cell, struct pl_attempts *attempts,
                    pl_err *why);
    _Atomic uint64_t *hints;  /* PL_ROUND_HINTS promises seen for guarded records; may be NULL */
    struct pl_recent *recent; /* values, outlines and derived keys; may be NULL */
    unsigned threads;         /* that may call `exchange` at once, besides the caller's */
    void *arg;
    const struct pl_anchor *anchor; /* NULL without net.c */
    unsigned deadline_ms;
};

static inline struct pl_voters pl_register_voters(const struct pl_register *reg)
{
    return (struct pl_voters){reg->n, reg->vault_id};
}

struct pl_value {
    uint8_t id[PL_VALUE_ID]; /* names one write; zeros for the mark */
    bool removed;
    bool vouched;    /* an administrator wrote it, and has not merely copied it */
    uint32_t hold_s; /* after which any creator may replace it, or PL_HOLD_FOREVER */
    uint8_t maker[PL_RECORD_MAKER];
    struct pl_span payload;

    /* Set in a value that was read. */
    struct pl_ballot ballot;        /* zero: there is neither a value nor a mark */
    char name[PL_HSM_NAME_MAX + 1]; /* empty for the mark */
    struct pl_span sets;            /* each: u8 count, and the start of that many vault ids */
    struct pl_wr plain;             /* behind `payload` and `sets` */
    bool abridged;                  /* it is from a kept listing; see abridged.h */
    /* Set only in a guarded value; see guarded.h. */
    char policy[PL_POLICY_NAME_SIZE];
    struct pl_span body, history;
    enum pl_record_locks locks;
    struct pl_span passes; /* they must reach no file; see vault/records/kv_lock.h */
};
void pl_value_free(struct pl_value *v);

/* What the pins of a name say about its newest value; see pins.h. */
struct pl_pins {
    enum pl_pin_state {
        PL_PINS_NONE = 0,
        PL_PINS_AGREE,
        PL_PINS_CONTESTED, /* the newest value does not describe the pinned key */
        PL_PINS_DISPUTED,  /* the name is pinned to several keys */
    } state;
    bool too_few;    /* no majority has answered, so a pin may have been missed */
    uint64_t vacant; /* the vaults that have answered without a pin */
    uint64_t forged; /* those whose pin gives the key other contents than its oldest pin does */
    uint64_t lifted; /* those that keep the pin of earlier shares, which the others have lifted */
    struct pl_value key[2];          /* the pinned value, and a rival; `maker` is who pinned each */
    uint8_t writer[PL_RECORD_MAKER]; /* of the newest value; zeros if that is not known */
};

/* What the vaults have shown of one plain record, apart from its values. It decides what a read
 * makes of those values, so a later read that shows the same has nothing new. */
struct pl_outline {
    uint64_t vaults;         /* that have answered; 0: the outline is unknown */
    struct pl_ballot ballot; /* the highest */
    /* Zeros if each of them has that ballot, and has pinned no other value. */
    uint8_t differences[32];
    /* When the read began, if only a write can change this outline. Otherwise 0: the vaults differ,
     * or one has the pin of another value, which counts again if its deleted copy is restored. */
    int64_t steady_ms;
};

/* One name, as the vaults last showed it. Zero it and set `name`. */
struct pl_cell {
    char name[PL_HSM_NAME_MAX + 1];
    struct pl_value value;
    bool newest;               /* enough vaults answered to rule out a newer committed value */
    bool committed;            /* enough of them have this one */
    uint64_t holders;          /* the vaults that have it */
    uint64_t lacking;          /* those that answer with another */
    uint64_t altered;          /* those whose answer was refused */
    struct pl_pins pins;       /* as they were before the last write */
    struct pl_outline outline; /* after a read or a write that has succeeded */
    /* Where a new value is pinned. Set it only after checking which key that value describes. */
    enum {
        PL_PIN_NOWHERE = 0,
        PL_PIN_AT_HOLDERS,
        PL_PIN_AT_PINS /* at holders that have a pin */
    } pinning;

    uint64_t round; /* that a majority has promised to this cell; 0: none */
    uint64_t promised[PL_VAULTS_MAX];
    uint64_t dropped; /* the highest round of a record that a vault has dropped */
    uint64_t sent;    /* the first round in which an unfinished swap has sent its value; 0: none */
    bool upgraded;    /* a request with an id has shown that the team takes holds */
    bool offered;     /* a swap has sent its new value, which may have won; the caller clears it */
    struct pl_meanwhile meanwhile; /* runs during the next prepare or accept, and is then cleared */
};
struct pl_cell pl_cell_named(const char *name);
void pl_cell_free(struct pl_cell *cell);

/* Asks every vault, and takes the newest valid value. One answer is enough. RECORD_FEW,
 * RECORD_ALTERED, DENIED. */
PL_CHECKED pl_err pl_register_read(const struct pl_register *reg, struct pl_cell *cell);
/* Whether the vaults still show this outline of the name. They send no value that it has covered.
 * If they do, known->steady_ms is renewed. `meanwhile` runs during the round unless the result is
 * an error. */
PL_CHECKED pl_err pl_register_compare(bool *out_same, const struct pl_register *reg,
                                      const char *name, struct pl_outline *known,
                                      struct pl_meanwhile meanwhile);
/* The same as a read, for a caller that is about to write. It also asks for promises, and if it
 * gets enough, the next swap needs no prepare. */
PL_CHECKED pl_err pl_register_read_to_write(const struct pl_register *reg, struct pl_cell *cell);
/* Vaults confirm their roster before an accept, unless a prepare has just done that. This sends one
 * for a caller that has time now. The cell keeps its value; after a failure it has no round. */
void pl_register_prepare_again(const struct pl_register *reg, struct pl_cell *cell);
/* Replaces the cell's value by `next`, whose id is new. DESCRIPTOR_BUSY if the vaults have another
 * one, which is then in the cell. After any other error the outcome is unknown: RECORD_*, DENIED.
 * With `next` NULL, writes whatever value they have to all of them. */
PL_CHECKED pl_err pl_register_swap(const struct pl_register *reg, struct pl_cell *cell,
                                   const struct pl_value *next);

/* RECORD_FEW, explained by each vault's error (NULL: none) or else by `count`, which says how many
 * answer. */
PL_CHECKED pl_err pl_register_few(const struct pl_register *reg,
                                  const pl_err error[static PL_VAULTS_MAX], const char *count);

/* Why the vaults that have answered are fewer than `needed`, such as "a majority". */
PL_CHECKED pl_err pl_register_too_few(const struct pl_register *reg,
                                      const pl_err error[static PL_VAULTS_MAX], uint64_t answered,
                                      const char *needed);
/* Why the vaults that have answered are too few for a write. */
PL_CHECKED pl_err pl_register_no_majority(const struct pl_register *reg,
                                          const pl_err error[static PL_VAULTS_MAX],
                                          uint64_t answered);
/* For spreading names over a table. */
size_t pl_register_name_hash(const char *name);
/* Derives keys from the team's instance. The HKDF info is `label`, its NUL, and `id`. */
PL_CHECKED pl_err pl_register_derive(void *out, size_t size, const struct pl_register *reg,
                                     const char *label, const uint8_t id[static 32]);
/* The highest round that was seen under this hint and the present roster, or 0. */
uint64_t pl_hint_recall(const struct pl_register *reg, size_t hint);
void pl_hint_remember(const struct pl_register *reg, size_t hint, uint64_t round);
/* The round that a vault has promised by accepting this ballot, or 0 under an earlier roster. */
static inline uint64_t pl_promise_of_accept(const struct pl_register *reg, struct pl_ballot ballot)
{
    return ballot.serial == reg->by.serial ? ballot.round + 1 : 0;
}
/* The round that outbids the promises that the cell has seen. */
uint64_t pl_register_next_round(const struct pl_register *reg, const struct pl_cell *cell,
                                unsigned attempt);

/* ---- list.c ---------------------------------------------------------------------------------- */

/* What the listed vaults have under one name. */
struct pl_listed {
    char name[PL_HSM_NAME_MAX + 1];
    struct pl_ballot ballot; /* the highest; the next four are about that value */
    uint8_t id[PL_VALUE_ID];
    bool removed, joint;
    char policy[PL_POLICY_NAME_SIZE]; /* of a guarded record */
    size_t body_bytes;                /* likewise */
    uint64_t holders;
    uint64_t promised;      /* the highest round */
    uint64_t pinned;        /* the vaults that have a pin */
    uint64_t to_pin;        /* those that should have one; only in a fenced listing */
    uint8_t descriptor[32]; /* the SHA-256 of the files that pins protect, or of a guarded body */
    bool has_key;           /* some vault's value has a key, which may be pending */
    bool restoring;         /* it cannot be pinned yet; see transit.h */
    bool doubted;           /* a pin is not of its vault's value */
    struct pl_pin_verdict {
        uint8_t inputs[32];  /* a digest of the pin and value that were judged last */
        uint64_t holders;    /* that the value names */
        bool protects, same; /* as from pl_pin_protects() */
    } pin;
};

/* What a listing takes from one vault's slot, once it has decrypted and judged it. */
struct pl_slot_facts {
    const struct pl_value *value; /* NULL: the slot has none that can be read */
    uint8_t digest[32];           /* as `descriptor` in struct pl_listed */
    uint32_t body_bytes;          /* of a guarded value */
    bool pinned;                  /* a live pin protects the value */
    bool doubted;                 /* a live pin is not of the value, or the value's MAC is wrong */
    const struct pl_inherited *inherited; /* what a slot without such a value has from a backup */
};

/* A cell that knows the listed promise, so that its first round is not refused. */
struct pl_cell pl_cell_from_listing(const struct pl_register *reg, const struct pl_listed *listed);

/* Hears what a listing takes; see kept.c. */
struct pl_list_watcher {
    /* Before the slots of a page that the vault has listed from the cursor `from`. May be NULL. */
    void (*page)(struct pl_list_watcher *w, size_t vault, uint64_t from,
                 const struct pl_api_record_page *m);
    void (*slot)(struct pl_list_watcher *w, size_t vault, const struct pl_api_record_slot *slot,
                 const struct pl_slot_facts *facts);
};

struct pl_listing {
    /* Where each vault's list begins, and afterwards where the next one does. 0: everything. */
    uint64_t cursor[PL_VAULTS_MAX];
    bool fenced; /* only vaults with the same roster count; needed for pl_register_fill() */
    /* Lists the guarded records instead of the plain ones. A name that is `doubted`, or whose
     * holders are too few, must be read. */
    bool guarded;
    /* Hears of each value that all answering vaults have. May be NULL. */
    void (*agreed)(void *arg, struct pl_cell *cell);
    /* Hears of each value that is newer than all that its name has shown so far. May be NULL. */
    void (*newer)(void *arg, const struct pl_value *value);
    /* Hears of each value that differs from the newest so far, also an older one. May be NULL. */
    void (*different)(void *arg, const struct pl_listed *listed, const struct pl_value *value);
    void *arg;
    struct pl_steps *steps;          /* may be NULL */
    struct pl_list_watcher *watcher; /* likewise */

    uint64_t vaults;         /* that were listed to the end */
    uint64_t restarted;      /* of those: they were listed from the start */
    uint64_t has_roster;     /* in a fenced listing: those that have shown the same roster */
    uint64_t guarding;       /* in a fenced listing: those that also have guarded records */
    struct pl_listed **name; /* sorted */
    size_t names;
    struct pl_value mark; /* the newest */
    uint64_t marked;      /* the vaults that have it */
    struct pl_stray {
        size_t vault;
        uint8_t address[32];
        uint64_t promised;
        bool altered; /* otherwise it has only a promise, or is a confirmed backup's */
    } *stray;
    size_t strays;
    /* The records that vaults have restored from a backup, sorted by name. */
    struct pl_inherited {
        char name[PL_HSM_NAME_MAX + 1];
        size_t vault;
        uint8_t from[PL_ID_BYTES]; /* its predecessor */
        uint8_t address[32], id[PL_VALUE_ID], maker[PL_RECORD_MAKER];
        struct pl_ballot ballot;
        bool admin, claim, removed;
        bool doubted;                           /* a pin of its name is not of its vault's value */
        const struct pl_inherited *first, *end; /* all that have its name */
    } *inherited;
    size_t inheritances;
    pl_err failure;              /* of a vault; NULL: none */
    pl_err error[PL_VAULTS_MAX]; /* of each vault */
    char detail[PL_DETAIL_SIZE];
    void *tree;
    bool before_repair; /* set by the caller, as in struct pl_sync_order */
};
/* Fails only if no vault can be listed. A further call adds what has changed since. Free *l in any
 * case. */
PL_CHECKED pl_err pl_register_list(const struct pl_register *reg, struct pl_listing *l);
/* Adds a slot of the listing's kind, as if that vault had listed it. l->name is left unsorted. */
PL_CHECKED pl_err pl_listing_add(struct pl_listing *l, const struct pl_register *reg, size_t vault,
                                 const struct pl_api_record_slot *slot);
/* The same for equal slots of these vaults that have been judged before, and have a value. */
PL_CHECKED pl_err pl_listing_add_facts(struct pl_listing *l, const struct pl_register *reg,
                                       uint64_t vaults, const struct pl_slot_facts *facts,
                                       uint64_t promised);
/* The same for a record from a backup. */
PL_CHECKED pl_err pl_listing_add_inherited(struct pl_listing *l, const struct pl_register *reg,
                                           const struct pl_inherited *record, uint64_t promised);
/* Sorts the names after such additions. Fails if no vault is left. */
PL_CHECKED pl_err pl_listing_finish(struct pl_listing *l, const struct pl_register *reg);
/* Notes that a vault has failed, so that it no longer counts as listed. */
void pl_listing_lose(struct pl_listing *l, const struct pl_register *reg, size_t vault, pl_err e);
const struct pl_listed *pl_listing_find(const struct pl_listing *l, const char *name);
/* Whether the name must be read to learn what its pins say. */
static inline bool pl_listed_is_doubted(const struct pl_listed *l)
{
    return l->doubted || (l->pinned & ~l->holders);
}
void pl_listing_free(struct pl_listing *l);

/* What is known of earlier vaults, when no vault has a mark. */
enum pl_founding {
    PL_FOUND_NEVER = 0, /* they may have had records */
    PL_FOUND_IF_ALL,    /* nothing, so every vault must answer */
    PL_FOUND_NOW,       /* there were none */
};
struct pl_filled {
    size_t copied, dropped; /* records */
    size_t inherited;       /* records from a backup, which the listing does not have */
    size_t unreadable;      /* values that belong to no name; accept_loss drops them */
    bool marked;
};
/* For an administrator, after a fenced listing of everything: gives each listed vault every record
 * and then the mark, and drops removed records if all vaults are listed. It writes nothing if there
 * is nothing to do. RECORD_*. */
PL_CHECKED pl_err pl_register_fill(struct pl_filled *out, const struct pl_register *reg,
                                   const struct pl_listing *l, enum pl_founding founding);

/* ---- kept.c ---------------------------------------------------------------------------------- */

/* pl_register_list() of everything. In a member's folder, it fetches only what has changed since
 * the last one, and takes the rest from a file. The callbacks then get KV entries without their
 * boxes, parts without their bytes and abridged descriptors. `promised` may be too low, and strays
 * that are only promises may be missing, except for what a fenced plain listing can drop. */
PL_CHECKED pl_err pl_register_list_kept(const struct pl_register *reg, struct pl_listing *l);

/* ---- inherit.c ------------------------------------------------------------------------------- */

/* RECORD_ALTERED unless the slot has a record of the vault's predecessor. */
PL_CHECKED pl_err pl_inherited_open(struct pl_inherited *out, const struct pl_register *reg,
                                    size_t vault, const struct pl_api_record_slot *slot);
void pl_inherited_sort(struct pl_listing *l);
/* The one that counts among those with the name of l->inherited[*at]; *at moves past them. */
const struct pl_inherited *pl_inherited_next(const struct pl_listing *l, size_t *at);
/* Whether l->inherited[at] is that one. */
bool pl_inherited_counts(const struct pl_listing *l, size_t at);
/* Its value, or the pinned one if the name was contested. Free *out in any case. */
PL_CHECKED pl_err pl_inherited_read(struct pl_value *out, const struct pl_register *reg,
                                    const struct pl_inherited *record);
/* Makes it the value of its name, unless that has changed since it was `listed`, which may be NULL.
 */
PL_CHECKED pl_err pl_inherited_write(const struct pl_register *reg,
                                     const struct pl_inherited *record,
                                     const struct pl_listed *listed);
/* For pl_register_fill(): writes those for which the vaults have nothing newer, and counts them. */
PL_CHECKED pl_err pl_register_inherit(size_t *out_n, const struct pl_register *reg,
                                      const struct pl_listing *l, const struct pl_listing *guarded);

/* ---- net.c ----------------------------------------------------------------------------------- */

/* Whether the anchor is a team's, and has the instance id. */
bool pl_register_exists(const struct pl_hsm *hsm);
/* The register of the pl_hsm's newest roster. Close a zeroed *reg in any case; it may be opened
 * again before that. deadline_ms is that of one round, or 0. */
PL_CHECKED pl_err pl_register_open(struct pl_register *reg, struct pl_hsm *hsm,
                                   unsigned deadline_ms);
/* The address at which a vault of the register is reached. */
struct pl_place pl_register_place(const struct pl_register *reg, size_t vault);
/* pl_try_again() for a read or a swap. Under a newer roster, it opens *reg again and forgets the
 * cell's promises. A swap that another writer has overtaken is not repeated. */
bool pl_register_try_again(struct pl_register *reg, struct pl_cell *cell,
                           struct pl_attempts *attempts, pl_err *why);
/* The same without waiting: it returns true only if there is a newer roster. */
bool pl_register_reopen(struct pl_register *reg, struct pl_cell *cell, pl_err why);
/* pl_register_swap() for a further attempt of the same swap, which keeps cell->sent. */
PL_CHECKED pl_err pl_register_swap_again(const struct pl_register *reg, struct pl_cell *cell,
                                         const struct pl_value *next);
/* pl_register_read() and pl_register_swap(), repeated until `deadline_ms`, which may be 0. */
PL_CHECKED pl_err pl_register_read_until(struct pl_register *reg, struct pl_cell *cell,
                                         unsigned deadline_ms);
PL_CHECKED pl_err pl_register_swap_until(struct pl_register *reg, struct pl_cell *cell,
                                         const struct pl_value *next, unsigned deadline_ms);
/* Reads until enough vaults answer to show the newest value. RECORD_FEW, which names `subject`. */
PL_CHECKED pl_err pl_register_read_newest(struct pl_register *reg, struct pl_cell *cell,
                                          const char *subject);
void pl_register_close(struct pl_register *reg);

/* ---- value.c: for the files above ------------------------------------------------------------ */

/* The address of a name at a vault; the empty name has that of the mark. */
PL_CHECKED pl_err pl_register_address(uint8_t out[static 32], const struct pl_register *reg,
                                      size_t vault, const char *name);
/* Makes `m` the request to each vault, with the name's address there. A vault that is able to
 * leaves the value of the `known` ballot, which may be zero, out of its answer to a read. */
PL_CHECKED pl_err pl_asked_about(struct pl_asked *x, const struct pl_register *reg,
                                 const char *name, struct pl_api_record_request m,
                                 struct pl_ballot known);
/* Adds to a prepare or an accept what entitles an application to it. */
void pl_register_present(struct pl_api_record_request *m, const struct pl_register *reg);
/* Vaults do not see names, so it is the readers who keep an application to its own. RECORD_ALTERED
 * if this maker is an application, and the name is neither one of its keys nor a tracked one. */
PL_CHECKED pl_err pl_register_check_maker(const struct pl_register *reg, const char *name,
                                          const uint8_t maker[static PL_RECORD_MAKER]);
/* Makes *out the value `v` with this name, these sets and this round. */
PL_CHECKED pl_err pl_value_make(struct pl_value *out, const struct pl_value *v, const char *name,
                                struct pl_span sets, struct pl_ballot ballot);
struct pl_pin_order;
/* Sends such a value to x->vaults. */
PL_CHECKED pl_err pl_value_send(struct pl_asked *x, const struct pl_register *reg,
                                const struct pl_value *v);
/* The same with pins, unless `pins` is NULL. */
PL_CHECKED pl_err pl_value_send_pinned(struct pl_asked *x, const struct pl_register *reg,
                                       const struct pl_value *v, const struct pl_pin_order *pins);
/* pl_value_open() without checking what the value claims about its writer. */
PL_CHECKED pl_err pl_value_decrypt(struct pl_value *out, const struct pl_register *reg,
                                   size_t vault, const struct pl_api_record_slot *slot);
/* Decrypts a slot, and checks that it is what its vault says. RECORD_ALTERED. Free *out in any
 * case. */
PL_CHECKED pl_err pl_value_open(struct pl_value *out, const struct pl_register *reg, size_t vault,
                                const struct pl_api_record_slot *slot);
/* Parses a vault's answer, or returns its error. Free *memory in any case. */
PL_CHECKED pl_err pl_page_read(struct pl_api_record_page *out, struct pl_parsed *memory,
                               const struct pl_hsm_result *answer);
/* Takes the next of a value's sets. */
struct pl_record_set pl_sets_next(const struct pl_register *reg, struct pl_rd *sets);
/* Whether these vaults are a majority of each set. */
bool pl_sets_covered(const struct pl_register *reg, struct pl_span sets, uint64_t vaults);
/* Whether the roster's vaults are the only set. */
bool pl_sets_are_current(const struct pl_register *reg, struct pl_span sets);
/* The detail of RECORD_LOST while a restore can still bring the records back. */
#define PL_FINISH_RESTORE "the team awaits a restore; finish that first, with `pleiad restore`"
/* The sets for the next write: these, and the roster's. RECORD_LOST if the roster has no majority
 * of one, unless reg->accept_loss allows it with `answered`. */
PL_CHECKED pl_err pl_sets_join(struct pl_wr *out, const struct pl_register *reg,
                               struct pl_span sets, uint64_t answered);

#endif
