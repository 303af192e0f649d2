/* The custody loop. Every command that spans a key's vaults does the same:
 *
 *     pl_custody_open()      lock the descriptor, and read it and the wanted state
 *     pl_custody_survey()    ask the vaults what they hold
 *     ...                    change what is wanted, in c->plan
 *     pl_custody_settle()    record that, and act until the plan has no action left
 *     pl_custody_left()      say what is not as wanted, and why
 *
 * An interrupted command leaves only the wanted state, from which the next one goes on. */
#ifndef PL_CLIENT_CUSTODY_CUSTODY_H
#define PL_CLIENT_CUSTODY_CUSTODY_H

#include "client/base/workers.h"
#include "client/plan/explain.h"
#include "client/hsm/attempts.h"
#include "client/inventory/survey.h"
#include "client/records/sync/sync.h"
#include "client/records/kinds/wanted.h"
#include "client/store/stored.h"
#include "client/vault_list/team.h"
#include "private/replicas.h"

enum { PL_KEY_VERSIONS_MAX = 1024, PL_CUSTODY_PATIENCE_MS = 3000 };

/* ---- run.c: what the keys of one command share; any number of threads may use it ------------- */

struct pl_run {
    struct pl_hsm *hsm;
    const struct pl_anchor *anchor; /* the view of the vaults when the run began */
    const struct pl_place *place;
    size_t places;
    struct pl_meanwhile while_probing;
    bool reuses_status; /* the probe may take the responses that another run has just had */

    pthread_mutex_t lock; /* guards the members below while they are filled */
    struct pl_run_vault {
        _Atomic pl_err refusal; /* why it takes no new copy; NULL: it may */
        bool answered, witnessed;
        uint8_t operator_id[32];
        char detail[PL_DETAIL_SIZE];
    } *vault;                    /* one for each place; NULL until pl_run_probe() */
    struct pl_claims *claims;    /* likewise */
    _Atomic bool synced;         /* the folder has followed all of its team's records */
    struct pl_store_index files; /* read by pl_each_key_run() */
    struct pl_missed *missed;    /* of a restriction; see missed.h. NULL: no hold is signed */
    bool blobs_known;
    uint64_t blobs; /* the places at which the folder has a wrapped_blob, one bit each */
};
void pl_run_begin(struct pl_run *out, struct pl_hsm *hsm);
void pl_run_end(struct pl_run *run);
/* Asks every listed vault for its status, once. */
PL_CHECKED pl_err pl_run_probe(struct pl_run *run);
/* Whether a wrapped_blob of the folder is in this vault. The first call reads every descriptor. */
bool pl_run_has_blob(struct pl_run *run, const uint8_t vault_id[static PL_ID_BYTES]);
/* The index of a listed vault, or run->places. */
size_t pl_run_find(const struct pl_run *run, const uint8_t vault_id[static PL_ID_BYTES]);

/* A job for every key of the folder, on several threads and in constant memory. */
struct pl_each_key {
    struct pl_run *run;
    unsigned jobs;     /* keys in progress at a time; 0: 32 */
    bool with_pending; /* also the keys whose creation is unfinished */
    /* An error keeps further keys from being started, and is returned. */
    pl_err (*job)(struct pl_each_key *each, const char *name);
    void *arg;
    const char *doing; /* for the watcher of private/progress.h; may be NULL */
    size_t total;      /* set before the first job */
};
PL_CHECKED pl_err pl_each_key_run(struct pl_each_key *each);

/* ---- record.c: one key ----------------------------------------------------------------------- */

enum pl_custody_mode {
    PL_CUSTODY_LOCKED = 0, /* DESCRIPTOR_BUSY while another command has the key */
    PL_CUSTODY_PATIENT,    /* the same after some seconds; nothing is recorded without a file */
    PL_CUSTODY_READING,    /* nothing is locked or recorded */
};

struct pl_custody_order {
    const char *key; /* a name in the folder, or a path; with `slot` or `text` a path, or NULL */
    const struct pl_descriptor_slot *slot;
    struct pl_span text;  /* the descriptor that the caller has opened; may be empty */
    const char *name;     /* that the key must have; NULL: any, or its name in the folder */
    const uint8_t *bound; /* that it must be bound to; NULL: anything */
    enum pl_custody_mode mode;
    /* For a team's key, the lease on its record is taken at once unless one of these is set. */
    bool lazy;          /* it is taken before the first write or action */
    bool urgent;        /* likewise, and a freeze is made and noted in the folder even without it */
    bool displaces;     /* see pl_sync_displace() */
    bool restricts;     /* see pl_sync_restrict(); it is then taken at once despite `urgent` */
    bool unread;        /* with `lazy`: the record is not pulled, since the caller does that */
    bool rereads;       /* with `lazy`: it is pulled even if the run has synced the folder */
    bool concludes;     /* the caller does not need it after pl_custody_settle() */
    bool pending;       /* the descriptor is still DESCRIPTOR.pending */
    bool only_versions; /* of a typed key, which are the concern of its holders alone */
    unsigned goals;
    bool insists;
    bool rebuilds;                /* prefer rebuilding a lost share to a reshare */
    bool searches;                /* also look for copies that nothing records */
    const char *target, *leaving; /* prefixes of vault ids; may be NULL */
    enum pl_connect_as as;
    const struct pl_bytes *approval;
    size_t approvals;
    enum pl_action_kind approved; /* what they are for */
    unsigned deadline_ms;
    /* Hears of each action that has succeeded, or with `dry_run` would be taken. May be NULL. */
    void (*acted)(void *arg, struct pl_action a);
    void *arg;
    bool dry_run;
};

/* Where plan.copy[i] is, and what its vault has said. */
struct pl_location {
    struct pl_replica replica;
    struct pl_observed seen;
    uint8_t entry[PL_ID_BYTES]; /* the descriptor's vault that it stands for; zeros: none */
    uint64_t split;             /* of an old share with a descriptor: the start of its split's id */
    unsigned threshold;         /* and its k */
    bool skipped;               /* it is not asked */
    bool lagged;                /* the search found it usable without the last change */
    bool departure_noted;       /* the wanted state knows that this holder leaves */
    unsigned failed;            /* scratch space of pl_custody_left() */
};

/* The commitment ties a copy to its key's name. */
static inline struct pl_span pl_stated_commitment(struct pl_span envelope)
{
    return pl_json_member(pl_json_member(envelope, "statement"), "commitment");
}

struct pl_custody {
    struct pl_run *run;
    struct pl_custody_order order;
    char path[PL_HSM_PATH_SIZE], file[PL_HSM_PATH_SIZE]; /* `file` is where the descriptor is now */
    char name[PL_NAME_MAX + 1];
    struct pl_crypto *crypto;
    struct pl_sync *record; /* NULL: the key is not in a team's folder, or it is only read */
    bool leased;            /* to another desk */
    bool has_own_lease;     /* it is only read, and another command of this desk has the lease */
    bool outside;           /* it is known to have no record */
    struct pl_stored stored;
    struct pl_wanted wanted;
    struct pl_wr commitments; /* of the copies in its verified descriptors, as JSON strings */
    bool records;             /* the caller is the owner, and holds the lock */
    bool creating;            /* the key has never had all its replicas */
    bool marked;              /* DESCRIPTOR.hand-over exists */
    bool old_journal;         /* DESCRIPTOR.replicate exists */
    bool reshared; /* the file has a later generation than the descriptor that the caller gave */
    bool replaced; /* or is that of another key */
    bool moved;    /* it names other vaults than that one */
    bool was_finished; /* the descriptor already has the recorded transfer */
    bool surveyed;     /* and no copy has lost access since */
    bool forgotten;    /* a destruction has found no copy left, and has removed the record */
    bool gathers; /* a change of the holders is only made in memory, and the caller stores it */
    bool doubted; /* a survey has judged the departure that was loaded */
    bool advanced_alike; /* every holder has shown pl_custody_advance() the same new version */
    struct pl_meanwhile while_advancing;
    struct pl_plan plan;
    struct pl_location *location;
    size_t capacity;
    struct pl_wr ids;      /* of this split and of the earlier ones */
    struct pl_wr kept;     /* the paths that this command has written, with NULs */
    struct pl_wr profiles; /* the policy after PL_DO_UPDATE_PROFILES */
    char absent[PL_HSM_MEMBERS_MAX * sizeof(", 01234567")]; /* of a reshare that was forced */
    struct pl_warning rebuild_warning;      /* of the last PL_DO_REBUILD, for order.acted */
    struct pl_failure failure[PL_DO_KINDS]; /* the most telling one of each action */
};

/* Close a zeroed *c in any case. */
PL_CHECKED pl_err pl_custody_open(struct pl_custody *c, struct pl_run *run,
                                  const struct pl_custody_order *order);
void pl_custody_close(struct pl_custody *c);
/* Reads the copies again after c->stored has changed. Pointers to copies become invalid. */
PL_CHECKED pl_err pl_custody_load(struct pl_custody *c);
/* Finds or adds the copy of this handle at a vault. Pointers to other copies become invalid. */
PL_CHECKED pl_err pl_custody_add(struct pl_copy **out, struct pl_custody *c,
                                 const struct pl_place *place, const uint8_t handle[static 16]);
/* Stores the plan's wanted state, if the caller can and it has changed. */
PL_CHECKED pl_err pl_custody_record(struct pl_custody *c);
/* Checks a descriptor against the anchor, the key's name and its binding. */
PL_CHECKED pl_err pl_custody_verify(const struct pl_custody *c, struct pl_span text);
/* The holder that the descriptor names by this prefix of a vault id, or by that of its successor.
 * NULL if there is none, or more than one. */
struct pl_copy *pl_custody_holder(const struct pl_custody *c, const char *prefix);

static inline struct pl_location *pl_location_of(const struct pl_custody *c,
                                                 const struct pl_copy *copy)
{
    return &c->location[copy - c->plan.copy];
}

/* ---- team.c: the record of a team's key ------------------------------------------------------ */

/* Whether the caller is an administrator of a team. */
bool pl_run_is_administrator(const struct pl_run *run);
/* For pl_custody_open(): makes the key's files those of its record, before they are read. */
PL_CHECKED pl_err pl_custody_open_record(struct pl_custody *c);
/* Brings the descriptor of a tracked typed key up to date, after a repair has changed its record.
 */
PL_CHECKED pl_err pl_custody_follow_tracked(struct pl_custody *c);
/* Before an action: makes sure that the team's record says what the files do, and that no other
 * desk acts. `moves`: the descriptor will change, so the caller must be able to write the record.
 */
PL_CHECKED pl_err pl_custody_hold(struct pl_custody *c, bool moves);
/* pl_custody_survey() for a key that was opened with `lazy`. If the vaults have a copy that the
 * files do not name, it takes the lease, reads the record and surveys again. */
PL_CHECKED pl_err pl_custody_survey_current(struct pl_custody *c);
/* Replaces the descriptor, in its file and in the team's record. */
PL_CHECKED pl_err pl_custody_replace(struct pl_custody *c, struct pl_span text);
/* Removes the team's record of a key whose recorded deletion has left no copy. */
PL_CHECKED pl_err pl_custody_forget(bool *out_removed, struct pl_custody *c);

/* ---- files.c: the other files beside a descriptor -------------------------------------------- */

/* Whether the order calls for the descriptors of former copies. Finding them reads the whole
 * directory, and neither a new key nor a rotation needs them. */
bool pl_custody_seeks_formers(const struct pl_custody *c);
/* Adds the copies of each DESCRIPTOR.removed-ID and DESCRIPTOR.retired-ID as former copies. */
PL_CHECKED pl_err pl_custody_read_formers(struct pl_custody *c);
/* Whether this file names only copies that the loop finds by itself, and none that serves. */
bool pl_custody_has_set_aside(const struct pl_custody *c, const char *path);
/* Whether this file names a share that the secret uses now. */
bool pl_custody_names_present_share(const struct pl_custody *c, const char *path);
/* Writes such a file, with which a person can reach copies that the descriptor no longer names. */
PL_CHECKED pl_err pl_custody_keep_descriptor(struct pl_custody *c, enum pl_store_kind kind,
                                             const uint8_t id[static 4], struct pl_span text);
/* Writes one for each former replica of a team's key that the survey has shown to be live. A
 * request to the quorum covers only copies that have a descriptor. */
PL_CHECKED pl_err pl_custody_describe_formers(struct pl_custody *c);
/* Removes those whose copies are all deleted, or with `gone` in vaults that have left, and what
 * interrupted writes have left. */
PL_CHECKED pl_err pl_custody_remove_files(struct pl_custody *c, bool gone);
/* Takes an unfinished transfer from DESCRIPTOR.hand-over or DESCRIPTOR.replicate into *m. */
PL_CHECKED pl_err pl_custody_read_journals(struct pl_api_wanted *m, struct pl_custody *c);
/* Makes DESCRIPTOR.hand-over exist exactly while *m has a hand-over. */
PL_CHECKED pl_err pl_custody_mark(struct pl_custody *c, const struct pl_api_wanted *m);

/* ---- survey.c -------------------------------------------------------------------------------- */

/* Sets what one vault's answer says about its copy, without regard to the other vaults. */
void pl_copy_observe(struct pl_copy *copy, const struct pl_plan *p, const struct pl_observed *o);
/* Asks the vaults about every copy, and gives the plan what it needs to know. */
PL_CHECKED pl_err pl_custody_survey(struct pl_custody *c);
/* The same for two copies. */
PL_CHECKED pl_err pl_custody_survey_pair(struct pl_custody *c, struct pl_copy *a,
                                         struct pl_copy *b);
/* Judges the vaults again after the key's policy has changed. */
PL_CHECKED pl_err pl_custody_assess(struct pl_custody *c);
/* Records that a copy's vault has failed, and is not to be asked again. */
void pl_custody_lose(struct pl_custody *c, struct pl_copy *copy, pl_err e, const char *detail);

/* doubt.c. For the survey: withdraws a recorded rotation that no vault has begun, if a maintainer
 * may have forged it. */
void pl_custody_doubt_rotation(struct pl_custody *c);

/* ---- act.c ----------------------------------------------------------------------------------- */

/* An action that a vault refuses or misses is no error; pl_custody_left() reports it. */
PL_CHECKED pl_err pl_custody_settle(struct pl_custody *c);
/* The same for one action. */
PL_CHECKED pl_err pl_custody_perform(struct pl_custody *c, struct pl_action a);
/* PL_DO_ROTATE at once at those of these copies that are active and lack only `version`. Entries
 * may be NULL. It leaves an order with approvals to the loop, since those differ between vaults. */
PL_CHECKED pl_err pl_custody_advance(struct pl_custody *c, struct pl_copy *const *copy, size_t n,
                                     uint32_t version);
/* Makes a policy wanted, and due at this holder and at those that may have the same as it. */
PL_CHECKED pl_err pl_custody_want_policy(struct pl_custody *c, const struct pl_copy *first,
                                         struct pl_span policy);
/* Records a new policy as wanted, and sets it at this holder. The loop gives it to the others. */
PL_CHECKED pl_err pl_custody_change_policy(struct pl_custody *c, struct pl_copy *first,
                                           struct pl_span policy);
/* Whether a vault that refuses a new copy with this error would refuse any. */
bool pl_refuses_all_keys(pl_err e);
/* Sends PL_DO_ROTATE or PL_DO_SET_MIN_VERSION, and returns the newest version at that vault. A copy
 * whose version is 0 gets the next one, whichever that is. */
PL_CHECKED pl_err pl_custody_send_rotation(uint32_t *out_version, struct pl_custody *c,
                                           struct pl_action a);
/* Has each holder that has this minimum version already count a restriction. */
PL_CHECKED pl_err pl_custody_repeat_min_version(struct pl_custody *c, uint32_t min_version);

/* ---- search.c: these do nothing unless the team has an annex --------------------------------- */

/* Whether a change through this descriptor must hold for every copy in the roster's vaults. */
bool pl_custody_binds_all(const struct pl_custody *c);
/* After the loop: freezes the plan's other copies if they lack a change that the holders have. */
PL_CHECKED pl_err pl_custody_freeze_further(struct pl_custody *c);
/* The same at every vault, for the command that has made `change`. KEYS_SOME names a copy that does
 * not have that change. Pointers to copies become invalid. */
PL_CHECKED pl_err pl_custody_search(struct pl_custody *c, enum pl_action_kind change);
/* A silent vault that a repair must ask for a further copy, or NULL. */
const struct pl_copy *pl_custody_unsearched(const struct pl_custody *c);
/* After a search: adds a warning of a silent vault to *out. KEYS_SOME instead if a holder has sent
 * that vault a replica, or if the key was destroyed. */
PL_CHECKED pl_err pl_custody_require_searched(struct pl_warning *out, const struct pl_custody *c,
                                              enum pl_action_kind change);
struct pl_policy_order {
    const struct pl_recover_order *key;
    const char *path;         /* of the descriptor; NULL: none */
    bool restricted;          /* the change may take something away */
    const uint8_t *result;    /* of such a change: the new policy's common digest; NULL: unknown */
    struct pl_report *report; /* of the change */
};
/* Opens the key and searches, after a change of its policy whose outcome was `applied`. It returns
 * the outcome of both, and adds its warnings to *out. `hsm` may be NULL. A change that only widens
 * succeeds although a vault that should have no copy is silent. */
PL_CHECKED pl_err pl_custody_policy_changed(struct pl_warning *out, struct pl_hsm *hsm,
                                            struct pl_app *app, const struct pl_policy_order *order,
                                            pl_err applied);

/* ---- transfer.c ------------------------------------------------------------------------------ */

/* Has the source seal the key, and creates it at the target. *out_blamed is the one that failed. */
PL_CHECKED pl_err pl_transfer(struct pl_copy **out_blamed, struct pl_custody *c,
                              struct pl_copy *source, struct pl_copy *target);
/* Replicas divide a quota, so this tells each replica of a key with quotas who the others are. A
 * later repair makes up for a failure. */
void pl_introduce_holders(struct pl_custody *c);
/* The descriptor's entry for a copy that was surveyed. It borrows from `memory` and from `c`. */
struct pl_entry_memory {
    struct pl_wr statement, certificate;
    struct pl_span endpoint;
};
void pl_entry_memory_free(struct pl_entry_memory *m);
/* Begins an entry with a vault's id, endpoint and statement. It also borrows from `place`. */
PL_CHECKED pl_err pl_entry_begin(struct pl_api_descriptor_vault *out,
                                 struct pl_entry_memory *memory, const struct pl_place *place,
                                 struct pl_span statement);
struct pl_entries {
    struct pl_api_descriptor_vault vault[PL_HSM_MEMBERS_MAX];
    struct pl_entry_memory memory[PL_HSM_MEMBERS_MAX];
};
void pl_entries_free(struct pl_entries *e);
PL_CHECKED pl_err pl_transfer_entry(struct pl_api_descriptor_vault *out,
                                    struct pl_entry_memory *memory, const struct pl_custody *c,
                                    const struct pl_copy *copy);
/* The SPKI hash of the caller's owner key at a vault. TRANSFER_OWNER. */
PL_CHECKED pl_err pl_custody_owner_at(uint8_t out[static 32], const struct pl_custody *c,
                                      const uint8_t *vault_id);
/* The caller's name among the owners in a copy's policy. TRANSFER_OWNER, DENIED. */
PL_CHECKED pl_err pl_custody_owner_name(const char **out, const struct pl_custody *c,
                                        const struct pl_copy *copy);
/* The signed statements for an action at this copy; none unless the order has approvals for it. */
PL_CHECKED pl_err pl_custody_statements(struct pl_statements *out, const struct pl_custody *c,
                                        const struct pl_copy *copy, enum pl_action_kind kind);
/* The unsigned approval file for `op` at one copy. `target` is that of a transfer, or NULL. */
PL_CHECKED pl_err pl_custody_request(struct pl_hsm_result **out, const struct pl_custody *c,
                                     enum pl_op op, const struct pl_copy *copy,
                                     const uint8_t *target, int64_t life_s);
/* The same for any document, at several copies. The default requester is the client key. */
PL_CHECKED pl_err pl_custody_request_at(struct pl_hsm_result **out, const struct pl_custody *c,
                                        struct pl_approval_order order,
                                        const struct pl_copy *const *copy, size_t n);

/* ---- policy.c -------------------------------------------------------------------------------- */

/* Appends a valid policy with lifecycle.replicas of at least `replicas`, and with the anchor's
 * vault profiles; with `keep_profiles` only if it has none. */
PL_CHECKED pl_err pl_policy_with_replicas(struct pl_wr *out, struct pl_span policy,
                                          const struct pl_anchor *anchor, size_t replicas,
                                          bool keep_profiles);
/* Refuses the policy of a new key if its author has ruled out this many replicas. */
PL_CHECKED pl_err pl_policy_permits_replicas(struct pl_span text, const struct pl_policy *policy,
                                             size_t replicas);
/* Appends the policy with vault profiles that name the anchor's configurations, and without those
 * of builds that no listed vault runs. It accepts no build that it did not accept before. Appends
 * nothing if no profile would remain. The run must have been probed. */
PL_CHECKED pl_err pl_policy_follow_vaults(struct pl_wr *out, bool *out_removed, struct pl_crypto *c,
                                          struct pl_span policy, const struct pl_run *run);

/* ---- explain.c ------------------------------------------------------------------------------- */

/* Makes it the thread's failure, and returns its error. */
pl_err pl_left_fail(const struct pl_left *left);
/* Whether something is left in this part of the plan. */
bool pl_custody_left(struct pl_left *out, struct pl_custody *c, enum pl_plan_part part);
/* The first thing that is left in the parts with these bits, as an error with its detail. */
PL_CHECKED pl_err pl_custody_outcome(struct pl_custody *c, unsigned parts);

/* ---- The commands, for the rest of the library ----------------------------------------------- */

/* state.c. `send` makes the change at the descriptor's vaults, and fills `report`. An
 * administrator's freeze or deletion of a team's named key fails unless it is recorded. */
struct pl_state_order {
    const struct pl_recover_order *key;
    const char *path; /* of the descriptor; NULL: none */
    enum pl_hsm_change change;
    enum pl_connect_as as;
    pl_err (*send)(void *arg);
    pl_err (*reload)(void *arg); /* makes `key` and `send` follow the descriptor at `path` */
    void *arg;
    struct pl_report *report;
};
PL_CHECKED pl_err pl_custody_change_state(struct pl_warning *out, struct pl_hsm *hsm,
                                          const struct pl_state_order *order);
/* Records an unfreeze that every holder shows, since whoever made it may have been unable to. It
 * sends no change, and does nothing for a caller who cannot record either. */
PL_CHECKED pl_err pl_custody_note_unfreeze(struct pl_hsm *hsm, const struct pl_recover_order *key,
                                           const char *path);

/* rotate.c. Whether pl_hsm_rotate() needs the loop for this key, and that call. */
bool pl_custody_rotates(const struct pl_hsm_key *key, uint32_t min_version);
PL_CHECKED pl_err pl_custody_rotate(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                                    struct pl_hsm_result **out);

/* replicate.c. The work of pl_hsm_key_replicate(). Returns the descriptor's path. */
PL_CHECKED pl_err pl_custody_replicate(char out_path[static PL_HSM_PATH_SIZE], struct pl_hsm *hsm,
                                       const char *name_or_path,
                                       const struct pl_replicate_order *order);
/* Fails if the key lacks a replica. A silent holder keeps its place, and is no reason to fail. */
PL_CHECKED pl_err pl_custody_require_replicas(struct pl_custody *c);

/* report.c. The thread's report, or NULL; see pl_hsm_report_changes(). */
struct pl_hsm_change_report;
struct pl_hsm_change_report *pl_change_report(void);
/* Adds this replica's description to the report, if there is one and the vault answers. For a
 * threshold key, `replica` is an array of k members, which must agree. */
void pl_change_report_describe(struct pl_hsm_key *key, const struct pl_replica *replica);
/* The report's description if it is of this key, or NULL. */
const struct pl_hsm_result *pl_change_report_of(const struct pl_hsm_key *key);

/* reshare.c. Gives a split key new shares in place of those that do not stay or do not answer. */
PL_CHECKED pl_err pl_custody_reshare(struct pl_custody *c);
/* Makes the shares of an interrupted reshare former copies. The key must be locked. */
PL_CHECKED pl_err pl_custody_drop_reshare(struct pl_custody *c);

#endif
