/* Log entries merged into acts. An act is one request, which each vault that it reached has logged
 * on its own. Vaults share no id for it, so equal entries of different vaults are paired by time.
 * Every entry belongs to exactly one act, and an act has at most one entry of each vault. */
#ifndef PL_TOOLS_AUDIT_ACTS_H
#define PL_TOOLS_AUDIT_ACTS_H

#include "tools/audit/paths.h"

struct audit_event {
    char *json;   /* an object with what the entries of one act have in common */
    char *caller; /* may be NULL; a caller outside a team has another key at each vault */
    uint8_t vault_id[PL_ID_BYTES];
    size_t vault; /* its position in the descriptor */
    uint64_t index;
    int64_t when_s;
    bool proved, of_vault;
    bool alone;         /* such a request goes to one vault only */
    bool held;          /* it is not printed yet */
    size_t serial, act; /* the order of arrival, and the smallest `serial` in its act */
    int64_t act_s;
};

struct audit_events {
    struct audit_event *event;
    size_t n;
};

/* `key` is the name to show. */
PL_CHECKED pl_err audit_events_add(struct audit_events *all, const struct pl_audit_entry *entry,
                                   const char *key, const struct pl_descriptor_info *info);
/* Forms the acts, and sorts the events by them, oldest first. */
void audit_events_merge(struct audit_events *all);
/* For the merged events of one key: holds those without a receipt, for a few minutes the rest of
 * their acts, and whatever follows a held event in its vault's log. */
void audit_events_hold(struct audit_events *all, int64_t now_s);
/* Moves the events that are not held to `to`. */
PL_CHECKED pl_err audit_events_move(struct audit_events *to, struct audit_events *from);
/* The same, except for those whose log entries `to` has already, under whatever name. */
PL_CHECKED pl_err audit_events_move_new(struct audit_events *to, struct audit_events *from);
/* Merges, prints as JSON lines or as a table, and empties the list. */
PL_CHECKED pl_err audit_events_print(struct audit_events *all, const struct audit_paths *paths,
                                     const struct tool *t, bool json);
void audit_events_free(struct audit_events *all); /* leaves an empty list */

/* Writes a member of an object, unless `text` is NULL. */
void audit_put_text(struct pl_jw *j, const char *name, const char *text);

#endif
