/* Log entries merged into acts, and acts told as sentences. An act is one request, which each vault
 * that it reached has logged on its own. Vaults share no id for it, so equal entries of different
 * vaults are paired by time. Every entry belongs to exactly one act, and an act has at most one
 * entry of each vault. No function here contacts a vault. */
#ifndef PL_PRIVATE_AUDIT_EVENTS_H
#define PL_PRIVATE_AUDIT_EVENTS_H

#include "private/audit.h"

enum {
    PL_AUDIT_APART_S = 120, /* the vaults' clocks may differ by this much */
    PL_AUDIT_NEAR_S = 5,    /* but an act that is this near is preferred */
    PL_AUDIT_FIELD_SIZE = 1024,
    PL_AUDIT_SENTENCE_SIZE = 8192, /* has room for all parts of a sentence */
};

/* One vault's entry. */
struct pl_audit_event {
    char *json;        /* an object with what the entries of one act have in common */
    char *caller;      /* may be NULL; a caller outside a team has another key at each vault */
    uint8_t *transfer; /* the ids of a transfer's target and of the vaults that it declared gone */
    size_t transfer_ids;
    uint8_t vault_id[32]; /* zeros: no log has this roster, which comes from the folder */
    size_t vault;         /* its position in the descriptor */
    uint64_t index;
    int64_t when_s;
    unsigned needed, holders; /* the key's threshold and vaults; holders is 0 if they are unknown */
    bool proved, of_vault;
    bool alone;         /* such a request goes to one vault only */
    bool held;          /* it is not printed yet */
    size_t serial, act; /* the order of arrival, and the smallest `serial` in its act */
    int64_t act_s;
};

/* A zeroed list is empty. */
struct pl_audit_events {
    struct pl_audit_event *event;
    size_t n;
    size_t silent_vaults; /* of the vault list; what they have logged is unknown */
    struct pl_audit_departure {
        uint8_t vault_id[32];
        int64_t left_s;
    } departure[PL_VAULTS_MAX]; /* the last vaults that have left the team, with their logs */
    size_t departures;
};

/* Notes the vaults that have left, from the rosters of a key's anchor. */
void pl_audit_events_find_departures(struct pl_audit_events *all, const struct pl_admin *admin);

/* Copies an entry. `key` is the name to show. Of `info` it reads k, vaults and the id of the
 * entry's vault. NO_MEMORY, NO_SPACE. */
[[nodiscard]] pl_err pl_audit_events_add(struct pl_audit_events *all,
                                         const struct pl_audit_entry *entry, const char *key,
                                         const struct pl_descriptor_info *info);
/* Forms the acts, and sorts the events by them, oldest first. */
void pl_audit_events_merge(struct pl_audit_events *all);
/* In a merged list: the number of events in the act that begins at `first`. */
size_t pl_audit_act_length(const struct pl_audit_events *all, size_t first);
/* Returns a text field of the event's JSON, or "" if it has none. */
const char *pl_audit_field(char out[static PL_AUDIT_FIELD_SIZE], const struct pl_audit_event *event,
                           const char *name);
/* Whether this kind of entry is a roster or a hold. */
bool pl_audit_is_of_team(const char *kind);
/* For the merged events of one key: holds those without a receipt, for a few minutes the rest of
 * their acts, and whatever follows a held event in its vault's log. */
void pl_audit_events_hold(struct pl_audit_events *all, int64_t now_s);
/* Moves the events that are not held to `to`. */
[[nodiscard]] pl_err pl_audit_events_move(struct pl_audit_events *to, struct pl_audit_events *from);
/* The same, except for those whose log entries `to` has already, under whatever name. */
[[nodiscard]] pl_err pl_audit_events_move_new(struct pl_audit_events *to,
                                              struct pl_audit_events *from);
void pl_audit_events_free(struct pl_audit_events *all); /* leaves an empty list */

/* What somebody did: one act, with the acts that were only its steps. Steps are those of a ceremony
 * or a creation, and the reads of metadata that accompany a request. A step has the same key and
 * caller as its act, and no other approvers. One that is doubtful gets a sentence of its own.
 *
 * The texts are valid during the callback. Callers and vaults have chosen parts of them, which may
 * have control characters. */
struct pl_audit_sentence {
    int64_t when_s;     /* 0: not known */
    const char *who;    /* "ann" */
    const char *what;   /* "created the key release" */
    const char *vaults; /* "4 vaults agree" */
    const char *key;    /* its name; "" for a KV secret, a whole vault or the team */
    bool of_team;       /* a change of the roster, or a hold such as a suspension */
    size_t steps;
    bool refused, approved, only_reads; /* the last: of metadata, a policy or a log */
    bool proved;                        /* so is every entry of the act and of its steps */
    bool doubtful; /* the vaults disagree, or a passkey may be cloned; the texts say how */
};

struct pl_audit_wording {
    bool shows_steps; /* every act gets a sentence */
    /* Returns the path of a KV secret's record or NULL, and says whether it has only a part. */
    const char *(*path_of)(const void *paths, const char *record, bool *out_part);
    const void *paths;
    pl_err (*each)(void *arg, const struct pl_audit_sentence *sentence);
    void *arg;
};

/* Merges the list, and delivers its sentences, oldest first. NO_MEMORY, or the callback's error. */
[[nodiscard]] pl_err pl_audit_sentences(struct pl_audit_events *all,
                                        const struct pl_audit_wording *order);

#endif
