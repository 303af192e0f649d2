/* Building the reports of private/drill.h and private/inventory.h. An inventory (take.c), a list of
 * named keys (named.c) and the drill of one key collect what the vaults say in different ways. Then
 * copies.c assesses each copy, judge.c draws the conclusion for the item, and forecast.c asks the
 * plan what a repair would do. */
#ifndef PL_CLIENT_INVENTORY_HEALTH_H
#define PL_CLIENT_INVENTORY_HEALTH_H

#include "client/base/steps.h"
#include "client/holds/holds.h"
#include "client/inventory/survey.h"
#include "client/plan/explain.h"
#include "client/records/sync/lineage.h"
#include "client/records/kinds/tracked.h"
#include "client/records/kinds/wanted.h"
#include "client/vault_list/agents.h"
#include "private/inventory.h"

/* The `maker` of what an application has recorded. No member's name has a space. */
#define PL_MAKER_APPLICATION "its application"

enum { PL_HEALTH_VAULTS_MAX = 1024 };

/* How a vault is asked for its copies. */
enum pl_source {
    PL_FROM_HOLDINGS = 0,
    PL_FROM_DIGESTS, /* its holdings without details */
    PL_FROM_LIST,    /* which omits what policies hide from the caller */
};

/* What a holding says about rebuilding the other shares of a split secret. */
struct pl_cards_health {
    enum pl_api_cards state;
    bool rebuildable;
    struct pl_span machines;
};

/* One copy that a vault has shown. */
struct pl_held {
    uint8_t digest[PL_SHA256_BYTES];    /* first: the table is sorted by it */
    const struct pl_api_key_item *item; /* NULL: the caller may not list it */
    const char *frozen_by;              /* NULL: it is not frozen, or the vault does not say why */
    bool live, recoverable, backed_up;
    struct pl_cards_health cards;
    uint16_t epoch, epochs; /* as in struct pl_copy and struct pl_copy_health */
    int64_t droppable_s;    /* as in struct pl_copy_health */
    bool stale;             /* the team owns it, and a vault has left since it was made */
    bool explained;         /* by a descriptor */
    bool is_holder;         /* which names it as a holder */
    bool held;              /* a hold stops it */
};

/* What a vault has said of its host and its peers. What it has not said is zero. */
struct pl_host_health {
    bool reported; /* it has sent `health`, which only members are shown */
    enum pl_api_lock_cause cause;
    bool restarting;
    bool has_clock, has_space;
    int64_t ahead_s;                /* of its clock, compared with this computer's */
    int64_t floor_s, floor_ahead_s; /* the latter compared with its own clock */
    uint64_t free_mib;
    struct pl_api_silent_peer silent[PL_VAULTS_MAX];
    size_t silents;
};

struct pl_health_vault {
    struct pl_place place;
    bool member;    /* of the constellation */
    bool leaving;   /* the order names it, so it is asked even if it has left the list */
    bool inspected; /* it binds no session yet, so it is asked without one */
    bool answered;
    struct pl_host_health host;
    pl_err error; /* why it does not serve */
    const char *detail;
    unsigned witnesses, witnesses_needed;
    bool witnessed_by_peers, host_readable;
    const char *refusal;          /* why peers refuse its generation; NULL: none does */
    const char *vendor;           /* NULL until it has answered */
    const struct pl_hosts *hosts; /* of a member: as in struct pl_health */
    uint8_t machine[32];          /* SHA-256 of its platform id, once it has answered */
    int64_t certified_s;          /* when its machine's certificate expires; 0: never, or unknown */
    const struct pl_claims *claims; /* NULL until it has answered */
    uint8_t operator_id[32];
    char path[64]; /* of its next request; "": none */
    unsigned requests;
    uint8_t config_root[32];
    /* holdings.c */
    uint64_t page;
    enum pl_source source;
    bool unwitnessed;  /* it has refused details because its witnesses are away */
    struct pl_wr held; /* of struct pl_held, without the copies of those keys */
    int64_t backup_s;
    enum pl_api_replaced_fault replaced; /* 0: it reports none */
    struct pl_inventory_vault shown;
};

/* A share or replica. What its vault has not said is 0, false or NULL. */
struct pl_copy_health {
    struct pl_holder_health holder;
    /* In the entry's plan. It has the id of the vault that the descriptor names, and what `vault`
     * says of the copy. `successor` is set if those are different vaults. */
    struct pl_copy *is;
    struct pl_health_vault *vault;
    bool at_restored;  /* it may be from a backup */
    int64_t got_key_s; /* at the earliest, at the vault that a successor has replaced */
    int64_t expires_s;
    const char *kek_state;
    uint32_t epochs;     /* the number of a threshold key's versions that are not derived */
    int64_t droppable_s; /* from when it may drop the oldest of those; 0: that is not retired */
    bool outdated;       /* it lacks the newest version or sharing, so it counts as absent */
    bool following;      /* it has yet to take a change that is in progress */
    bool undescribed;    /* a member has a share, but does not say of which sharing */
    bool version_due;    /* others have confirmed a change of versions, and it has not */
    bool rebuildable;    /* it is lost, and the vaults can rebuild it once all of them serve */
    bool pin_unknown;    /* its name has a pin, but this vault has not shown its records */
    bool recoverable, backed_up;
    struct pl_cards_health cards;
};

/* Whether the vault shows a live copy that is current, or whose contents it hides. */
static inline bool pl_holder_shows_copy(const struct pl_copy_health *c)
{
    return c->is->state == PL_COPY_HIDDEN || (pl_state_is_kept(c->is->state) && !c->outdated);
}

static inline bool pl_holder_is_hidden(const struct pl_copy_health *c)
{
    return c->is->state == PL_COPY_HIDDEN || c->undescribed;
}

static inline bool pl_holder_is_current(const struct pl_copy_health *c)
{
    return pl_holder_shows_copy(c) && !pl_holder_is_hidden(c);
}

/* Whether its vault does not answer, or has handed it over to a vault that is not recorded. */
static inline bool pl_holder_is_silent(const struct pl_copy_health *c)
{
    return c->is->state == PL_COPY_UNKNOWN || c->is->state == PL_COPY_HANDED_OVER;
}

static inline bool pl_holder_is_absent(const struct pl_copy_health *c)
{
    return c->is->state == PL_COPY_ABSENT || c->outdated;
}

/* What a repair by an administrator, or by the sole owner, would do about an entry. */
struct pl_forecast {
    const char *first_step;     /* in words; NULL if the plan has no action */
    enum pl_action_kind action; /* the first one that does more than to tidy up unused copies */
    enum pl_obstacle obstacle;
    const char *explanation; /* of the obstacle; NULL without one */
    bool rests; /* it is frozen or deleted on purpose, and can get no new copy for now */
};

/* An item, or a part of one. */
struct pl_health_entry {
    struct pl_key_health key; /* first */
    struct pl_copy_health *copy;
    struct pl_plan plan; /* its wanted state; the first copies are those of its holders */
    struct pl_forecast forecast;
    enum pl_custody_kind kind;
    struct pl_need need;
    unsigned total; /* how many copies it should have */
    struct pl_descent lineage;
    const char *label;               /* of a tracked descriptor that is readable; otherwise NULL */
    struct pl_split_history history; /* likewise */
    uint8_t maker[PL_RECORD_MAKER];  /* of its record */
    enum pl_pin_state pins;
    uint64_t pinned;          /* bit i: vault i of the roster has shown a pin of its name */
    const char *contest;      /* who has contested or disputed its name; NULL: nobody */
    const char *forged_pin;   /* a vault whose pin gives the key other contents; NULL: none */
    const char *lost_because; /* of a KV value without holders; may be NULL */
    const char *undone;       /* what a restore has undone, and the remedy; may be NULL */
    int64_t created_s;        /* of a typed key; 0: unknown */
    uint64_t created_us;      /* of a KV secret; 0: unknown */
    const char *source;       /* the name of its record or file; NULL outside an inventory */
    bool has_lost_name;       /* see pl_tracked_has_lost_name() */
    bool is_followed;         /* see pl_tracked_is_followed() */
    bool is_twin;             /* it is tracked, and a named key has the same copies */
    bool is_abandoned_key;    /* see pl_tracked_is_abandoned_key() */
    bool outlasts;            /* it is tracked, and its later shares are all lost or deleted */
    bool is_outlasted;        /* it has ended, and frozen earlier shares remain */
    bool reshared;            /* it is tracked, and so are later shares of it */
    bool superseded;          /* and its own were frozen on request */
    bool replaced;            /* its own user has said that it uses other shares now */
    bool awaits_backup;       /* no backup has those later shares */
    bool awaits_repair;       /* or they are not healthy */
    const char *repinner;     /* the member whose repair replaces the pin of an earlier share */
    bool partly_pinned;       /* its name has a pin, but not at every holder */
    bool restoring;           /* its name cannot be pinned yet; see records/kinds/transit.h */
    bool by_admin;            /* its maker is an administrator */
    bool damaged;             /* its descriptor is unreadable, and key.warning says why */
    bool fresh;               /* its copies may be newer than the vaults' answers */
    bool changing;            /* its record was leased or rewritten during the inventory */
    bool in_progress;         /* and a rotation or ceremony has reached only some copies */
    bool overlaps;            /* it might be deleted or repaired, but another item has its handle */
    bool ended;               /* it was deleted on request */
    bool unfinished;          /* its wanted state has something that is still due */
    bool has_former;          /* a former copy of it is not deleted */
    bool has_open_former;     /* and a share from before a reshare is even active */
    bool lost_versions;       /* its members cannot derive a version that it once had */
    bool revived;             /* a copy allows versions that were retired */
    bool survivor_ahead;      /* a member has a newer share than the restored ones */
    bool members_lag;         /* a member lacks a version that the others have */
    bool dormant;     /* a restored member is frozen, and joins a reshare only once unfrozen */
    bool lacks_copy;  /* one of its vaults has left */
    bool takes_cards; /* pl_descriptor_takes_cards() */
    bool unlinkable;  /* pl_descriptor_is_unlinkable() */
    bool hidden;      /* some vault has a copy that it does not list to the caller */
    bool is_split;    /* it is a KV secret in the old format */
    bool dated_ahead; /* it is a KV secret whose date no backup can have yet */
    uint32_t value_version;                /* of the KV secret that it is a part of */
    uint32_t last_value;                   /* the highest version of a KV secret that has a value */
    const struct pl_health_entry *kv_key;  /* that this part of a KV secret needs; may be NULL */
    enum pl_kv_owner kv_owner;             /* of that key, unless it is deleted */
    const struct pl_policy *policy;        /* if repairers.c has needed and read it */
    const struct pl_health_entry *earlier; /* its latest earlier shares that remain, or NULL */
    struct pl_health_entry *parts, *next;  /* of a KV secret, or of data owners' keys */
    struct pl_customer_health *customer;   /* whose secret it is (customers.h); may be NULL */
    const struct pl_accepted_builds *accepted; /* by that customer; NULL: unknown */
    bool has_recovery_copy;
    unsigned senders; /* the holders that have sent its descriptor; 0 if a record or file has it */
    const struct pl_cohort *cohort; /* of the latter (owners.h); otherwise NULL */
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is declared here. */
#define PL_EACH_HOLDER(c, e)                                                                       \
    for (struct pl_copy_health *c = (e)->copy; (c) && (c) < (e)->copy + (e)->key.holders; (c)++)
#define PL_EACH_HELD(c, v)                                                                         \
    for (struct pl_held *c = (void *)(v)->held.p;                                                  \
         (c) && (uint8_t *)(c) < (v)->held.p + (v)->held.n; (c)++)
/* An item without parts is its own. */
#define PL_EACH_PART(e, item)                                                                      \
    for (const struct pl_health_entry *e = (item)->parts ? (item)->parts : (item); (e);            \
         (e) = (e)->next)
/* NOLINTEND(bugprone-macro-parentheses) */

/* The team's records as a whole. */
struct pl_records_health {
    int margin;    /* how many more vaults may fail; INT_MAX without records */
    bool too_few;  /* vaults have listed them, so some may have been missed */
    bool unspread; /* they have not all been written since the vaults changed */
    bool lost;     /* and most of the earlier vaults have left */
    const struct pl_health_vault *altered; /* one that has an unreadable record; NULL: none */
    size_t plain;             /* records that are not guarded, including removed ones */
    uint64_t guarded;         /* records in the fullest vault, including removed ones */
    unsigned secrets_percent; /* of their room that is used */
};

/* A KV key that some secret needs. */
struct pl_needed_key {
    struct pl_needed_key *next;
    const struct pl_health_entry *key;
    uint32_t version; /* the oldest that is needed */
    const char *path; /* of a secret that needs that version */
};

struct pl_health {
    struct pl_hsm *hsm;   /* only while the report is made */
    unsigned deadline_ms; /* of each request */
    struct pl_health_entry **entry;
    size_t entries;
    struct pl_health_vault *vault[PL_HEALTH_VAULTS_MAX];
    size_t vaults;
    int witness_margin; /* how many more vaults may fail as witnesses; INT_MAX: any number */
    struct pl_health_expiries expiries;
    struct pl_health_entry *foreign; /* descriptors in keys/ of other owners, which are no items */
    struct pl_crypto *crypto;
    struct pl_health_block *blocks; /* all memory of the report */
    bool no_memory;

    /* Only in an inventory. */
    struct pl_health_entry *obsolete;  /* tracked descriptors that are deleted or superseded */
    struct pl_health_entry *splitting; /* names whose unfinished splits have live shares */
    const char *unlocked_mount;        /* one with values from before the upgrade; may be NULL */
    struct pl_health_entry *given_up;  /* former agents' secrets whose KV keys have ended */
    struct pl_known_policy *policies;  /* policies.c */
    struct pl_build_memo *memos;       /* builds.c */
    struct pl_deletion *deletions;     /* deletions.c */
    struct pl_needed_key *needed_keys; /* secrets.c */
    struct pl_waiting_info *requests;  /* requests.c: one for each slot; NULL without any */
    struct {
        const struct pl_roster *roster; /* under which the records were read; may be NULL */
        bool followed[PL_ROSTER_MEMBERS], has_report;
    } restore; /* aftermath.c */
    struct {
        struct pl_customer_health *first, *caller; /* the latter only in a customer's inventory */
        struct pl_span list;                       /* the annex's */
        bool is_read, is_known;
        bool must_answer;  /* the caller has not accepted a build of the roster */
        bool lacks_source; /* none of the addresses in its anchor has a vault */
    } customers;           /* customers.c */
    struct pl_records_health records;
    struct pl_hold_set holds;
    bool holds_unknown; /* they could not be read, so `holds` may lack some */
    struct {
        struct pl_map *table;  /* by a digest of handle and id; NULL without any key */
        struct pl_owned **key; /* by application and cohort, without those that have ended */
        size_t keys;
        uint64_t amendments;   /* the sum of the changes that owners have made to their copies */
        struct pl_span record; /* the contents of PL_OWNERS_RECORD; empty without one */
    } owned;
    struct pl_inventory_summary summary;
    struct pl_advice_groups *groups; /* only in pl_health_advise() */
    struct pl_steps steps;
    struct pl_wr unchanged; /* as in struct pl_sync_order */
    struct pl_hosts *hosts; /* the team's memo of providers; NULL: it was not read */
};

/* ---- health.c -------------------------------------------------------------------------------- */

PL_CHECKED pl_err pl_health_new(struct pl_health **out, struct pl_hsm *hsm, unsigned deadline_ms);
/* The same after the folder has fetched its team's records. */
PL_CHECKED pl_err pl_health_new_of_folder(struct pl_health **out, struct pl_hsm *hsm,
                                          const struct pl_inventory_order *order);
/* Zeroed memory that lives as long as the report; NULL without memory. */
void *pl_health_alloc(struct pl_health *h, size_t bytes);
void *pl_health_copy(struct pl_health *h, const void *from, size_t bytes);
/* The same for a span, which is empty without memory. */
struct pl_span pl_health_keep(struct pl_health *h, struct pl_span bytes);
/* Replaces each byte that is not part of a UTF-8 character by a question mark. */
char *pl_health_make_text(char *bytes);
/* A string that lives as long as the report. Without memory it is "", and no_memory is set. */
const char *pl_health_text(struct pl_health *h, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* An entry without copies. pl_health_add() makes it an item of the report. */
PL_CHECKED pl_err pl_entry_new(struct pl_health_entry **out, struct pl_health *h, const char *name);
/* One with what the descriptor says. Every holder is ready until pl_holder_fail() is called. */
PL_CHECKED pl_err pl_entry_of(struct pl_health_entry **out, struct pl_health *h,
                              const struct pl_descriptor *d);
void pl_entry_set_kind(struct pl_health_entry *e, enum pl_custody_kind kind, unsigned k,
                       unsigned n);
PL_CHECKED pl_err pl_entry_reserve(struct pl_health *h, struct pl_health_entry *e, size_t holders);
/* The entry must have room for it. */
struct pl_copy_health *pl_entry_add_copy(struct pl_health_entry *e, struct pl_health_vault *v);
PL_CHECKED pl_err pl_health_add(struct pl_health *h, struct pl_health_entry *e);
/* The words must live as long as the report. `frozen_by` may be NULL. */
void pl_holder_set_state(struct pl_copy_health *c, const char *state, const char *frozen_by);
/* The first reason stays. `detail` must live as long as the report. */
void pl_holder_fail(struct pl_holder_health *holder, pl_err why, const char *detail);
/* Adds a warning, unless the key has it already. */
void pl_health_warn(struct pl_health *h, struct pl_health_entry *e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- authorities.c --------------------------------------------------------------------------- */

bool pl_is_still_admin(const struct pl_api_team_member *was, const struct pl_roster *now);

/* ---- vaults.c -------------------------------------------------------------------------------- */

/* NULL if the report has no such vault. */
struct pl_health_vault *pl_health_vault_of(const struct pl_health *h,
                                           const uint8_t vault_id[static PL_ID_BYTES]);
/* Finds a vault of the report, or adds it. */
PL_CHECKED pl_err pl_health_vault(struct pl_health_vault **out, struct pl_health *h,
                                  const struct pl_place *place);
/* GETs the path of every vault that has one and has not failed, all at once, and repeats that while
 * `take` sets further paths. What `take` returns becomes the vault's error. */
typedef pl_err pl_health_take(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r);
PL_CHECKED pl_err pl_health_ask(struct pl_health *h, pl_health_take *take, void *arg);
/* Reads an answer to GET /v1/status. Returns why the vault does not serve. */
PL_CHECKED pl_err pl_vault_take_status(struct pl_health_vault *v, const struct pl_hsm_result *r);
/* Reads the status of the vaults, and sets witness_margin. */
PL_CHECKED pl_err pl_health_check_vaults(struct pl_health *h);
/* After that, in an inventory: finds out what it can about the members that bind no session. */
PL_CHECKED pl_err pl_health_check_hosts(struct pl_health *h);

/* ---- holdings.c ------------------------------------------------------------------------------ */

/* Fills `held` of the report's first vaults, once. A vault that refuses `source` is asked in the
 * next best way. One that fails has an empty table and an error. */
PL_CHECKED pl_err pl_holdings_read(struct pl_health *h, size_t vaults, enum pl_source source);
/* The lists end at different times, so a data owner's key that was created meanwhile is in only
 * some of them. This reads their ends again, for its other copies. */
PL_CHECKED pl_err pl_holdings_read_newest(struct pl_health *h);
/* A new report with the same vaults, and the digests that they show to the caller of `hsm` now. */
PL_CHECKED pl_err pl_holdings_again(struct pl_health **out, const struct pl_health *h,
                                    struct pl_hsm *hsm);
/* Adds the copies that only the same vault of such a report has shown. */
PL_CHECKED pl_err pl_holdings_merge(struct pl_health *h, struct pl_health_vault *v,
                                    const struct pl_health_vault *complete);
void pl_holdings_sort(struct pl_health_vault *v); /* once `held` is filled */
/* Both give NULL if the vault has not shown that copy. */
struct pl_held *pl_held_by_digest(const struct pl_health_vault *v, const uint8_t digest[static 32]);
PL_CHECKED pl_err pl_held_find(struct pl_held **out, const struct pl_health *h,
                               const struct pl_health_vault *v, const uint8_t handle[static 16]);
/* Gives a copy what its vault has shown of it. */
void pl_held_describe(struct pl_copy *out, const struct pl_held *held);
/* Gives each copy of the entry what its vault has shown, and marks that as explained. */
PL_CHECKED pl_err pl_holdings_match(struct pl_health *h, struct pl_health_entry *e);
/* Whether a copy of the caller's team or folder is absent if the vault has not shown it. */
static inline bool pl_vault_hides_nothing(const struct pl_health_vault *v)
{
    return v->shown.listed && v->source < PL_FROM_LIST;
}

/* ---- members.c: threshold keys --------------------------------------------------------------- */

/* Fails the members that have no usable share. */
void pl_health_judge_members(struct pl_health *h, struct pl_health_entry *e);

/* ---- copies.c -------------------------------------------------------------------------------- */

/* Warns of what a wanted state says is missing. */
void pl_health_take_wanted(struct pl_health *h, struct pl_health_entry *e,
                           const struct pl_api_wanted *m, bool is_signed);
void pl_health_note_transfer(struct pl_health *h, struct pl_health_entry *e);
/* Both, from the files beside a descriptor. Free *out in any case. */
void pl_health_read_wanted(struct pl_wanted *out, struct pl_health *h, struct pl_health_entry *e,
                           const struct pl_descriptor *d, const char *path);
/* Fails a copy whose vault, state, expiry or key-encryption key makes it unusable. */
void pl_health_judge(struct pl_health *h, struct pl_health_entry *e, size_t i);
/* Whether any two of its copies differ in this respect. */
bool pl_entry_differs(const struct pl_health_entry *e, enum pl_respect respect);
/* Compares the copies, and gives the entry its verdict and its forecast. */
void pl_entry_assess(struct pl_health *h, struct pl_health_entry *e);
/* Sets `unrecoverable` and `not_backed_up`, once the verdict is known. */
void pl_entry_check_backup(const struct pl_health *h, struct pl_health_entry *e);
/* Sets the entry's verdict, margin and status from its judgement. */
void pl_entry_conclude(const struct pl_health *h, struct pl_health_entry *e);

/* ---- forecast.c ------------------------------------------------------------------------------ */

/* Once the verdict is known: sets `forecast`, `key.repairable` and each copy's `rebuildable`. */
void pl_entry_forecast(struct pl_health *h, struct pl_health_entry *e);

/* ---- judge.c --------------------------------------------------------------------------------- */

/* Numbers of an entry's copies. */
struct pl_tally {
    unsigned possible; /* that are current, or may be */
    unsigned ready, hidden, deleted, active;
    unsigned suspended; /* frozen on request */
    bool affected;      /* as in struct pl_judgement */
};
struct pl_tally pl_tally(const struct pl_health_entry *e);
/* Whether it is tracked, and most of its copies but not all were frozen on request. */
bool pl_entry_missed_freeze(const struct pl_health_entry *e);
/* Whether most copies are frozen on request, and another is active. */
bool pl_entry_is_mostly_frozen(const struct pl_health_entry *e);
/* Makes an item of these parts. It shows the weakest one, but a record only for a worse verdict. */
void pl_entry_unite(struct pl_health_entry *item, struct pl_health_entry *parts);

/* ---- problem.c, advice.c, summary.c, tracked.c ----------------------------------------------- */

/* The members are those of struct pl_advice, but the text does not name the item. */
struct pl_problem {
    enum pl_health_status status;
    char text[2 * PL_DETAIL_SIZE], command[PL_DETAIL_SIZE];
    const char *as;
    enum pl_advice_kind kind;
    bool names_many; /* no other part of the status shows which items have this problem */
};
/* Of an item without parts, or of a part. False if it has no problem beyond a vault that is down.
 */
bool pl_problem_of(struct pl_problem *out, const struct pl_health_entry *e);
/* A warning for an action of the plan that the entry's problem does not lead to. */
bool pl_chore_of(struct pl_problem *out, const struct pl_health_entry *e);
PL_CHECKED pl_err pl_health_advise(struct pl_health *h);
/* While that runs, these add a problem, or a note that does not affect the status. `name` may be
 * NULL, and must live as long as the report. */
void pl_health_problem(const struct pl_health *h, const char *name, struct pl_problem p);
void pl_health_note(const struct pl_health *h, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Completes h->summary, once the items are judged. */
PL_CHECKED pl_err pl_health_summarise(struct pl_health *h);
PL_CHECKED pl_err pl_tracked_verify(struct pl_hsm *hsm, struct pl_bytes descriptor);
/* Writes the record of this name, or the file if there are no records. NULL removes it. */
PL_CHECKED pl_err pl_tracked_store(struct pl_hsm *hsm, const char *name, struct pl_tracked *next);
PL_CHECKED pl_err pl_tracked_remove(struct pl_hsm *hsm, const struct pl_health_entry *e);

/* ---- hosts.c --------------------------------------------------------------------------------- */

/* Whether its clock and this computer's differ by more than certificates and statements allow. */
bool pl_clock_differs(const struct pl_health_vault *v);
bool pl_vault_is_silent(const struct pl_health_vault *v);
/* These write the text and the command of *p. Why a member does not serve: */
void pl_outage_problem(struct pl_problem *p, const struct pl_health *h,
                       const struct pl_health_vault *v, bool is_dev);
/* What is wrong with the disk, the clock or the floor of one that does; false if nothing is. This
 * also sets the status. */
enum pl_host_part { PL_HOST_DISK, PL_HOST_CLOCK, PL_HOST_FLOOR, PL_HOST_PARTS };
bool pl_host_problem(struct pl_problem *p, const struct pl_health *h,
                     const struct pl_health_vault *v, enum pl_host_part part);

/* ---- reshared.c ------------------------------------------------------------------------------ */

/* Once the items are assessed: marks the former generations of tracked descriptors, moves the
 * obsolete ones aside, and sorts the items by name. */
void pl_health_arrange(struct pl_health *h);
/* The entry of the tracked record with this name, even an obsolete one. NULL if there is none. */
const struct pl_health_entry *pl_health_tracked(const struct pl_health *h, const char *name);
/* An entry without copies for comparing a descriptor, with its label and history if it is tracked.
 */
struct pl_health_entry pl_health_entry_for(const struct pl_health *h,
                                           const struct pl_descriptor *d);
/* The id of the secret's first split; NULL if that is not known. */
const uint8_t *pl_entry_origin(const struct pl_health_entry *e);
bool pl_entries_share_secret(const struct pl_health_entry *a, const struct pl_health_entry *b);
/* For two generations of one secret: whether the user of `later` has no need of `e`. */
bool pl_entry_precedes(const struct pl_health_entry *e, const struct pl_health_entry *later);
/* Whether only its user can replace its descriptor, as a new replica or a reshare requires. The
 * team can replace that of a typed key that has lost its name. */
static inline bool pl_entry_is_users(const struct pl_health_entry *e)
{
    const bool record_leads = e->has_lost_name || e->is_followed;
    return e->key.outside && (!record_leads || e->overlaps || e->kind == PL_KIND_SPLIT);
}
/* Whether it may have prepared shares, which no vault lists. */
bool pl_entry_may_be_prepared(const struct pl_health_entry *e);
/* Whether its application has frozen these shares after a reshare, and the new ones are safe. */
bool pl_entry_awaits_deletion(const struct pl_health_entry *e);
/* Whether its record says that its first split is unfinished or discarded. One member can claim
 * that, so it only adds to the advice, and changes no verdict. */
bool pl_entry_is_unfinished_split(const struct pl_health_entry *e);

/* ---- shares.c: split secrets; for other entries, all of these are false ---------------------- */

/* Whether all shares are there, and some lack the current cards. */
bool pl_entry_wants_cards(const struct pl_health_entry *e);
/* Whether its shares' cards and policy let one administrator have a lost share rebuilt. */
bool pl_entry_cards_allow_rebuild(const struct pl_health_entry *e);
/* Whether this successor's machine or provider must not get the share. */
bool pl_entry_bars_successor(const struct pl_health_entry *e, const struct pl_copy_health *lost);
/* Whether the forecast has found a share that is `rebuildable`. */
bool pl_entry_rebuilds_any(const struct pl_health_entry *e);
/* Why a share could not be rebuilt if it were lost now. */
bool pl_shares_problem(struct pl_problem *out, const struct pl_health *h,
                       const struct pl_health_entry *e);

/* ---- generations.c, exposure.c --------------------------------------------------------------- */

/* Sets `refusal` of the members, once their status is known. */
PL_CHECKED pl_err pl_health_check_generations(struct pl_health *h);
/* Sets the text and command if peers refuse the vault, or if its generation is stale. */
bool pl_generation_problem(struct pl_problem *p, const struct pl_health_vault *v);
/* Warns of everything that the quorum does not protect. */
void pl_health_exposures(struct pl_health *h);
/* authorities.c: warns of TPM authorities whose key can forge a vault's evidence. */
void pl_health_authorities(struct pl_health *h);
/* sources.c: warns of the descriptors of other teams and owners. */
void pl_health_foreign(struct pl_health *h);
/* limits.c: warns of each limit of which the team has used four fifths. */
void pl_health_limits(struct pl_health *h);
/* secrets.c: warns of old mounts, and of the paths that former agents have left. */
void pl_health_mounts(struct pl_health *h);
/* versions.c: warns of keys that have used three quarters of their versions or epochs. */
void pl_health_last_versions(struct pl_health *h);
/* The newest version that enough copies have (0: unknown), and the newest that they can derive. */
struct pl_reach {
    uint32_t held, derivable;
};
struct pl_reach pl_entry_reach(const struct pl_health_entry *e);
/* Before an entry that is `changing` is assessed: counts the copies that are one step behind the
 * others, or have voted, as if they had taken that step. */
void pl_entry_level(struct pl_health_entry *e);
/* Finds the members of a threshold key that lag, and the versions that all of them lack. */
void pl_health_judge_versions(struct pl_health *h, struct pl_health_entry *e);

#endif
