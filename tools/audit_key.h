/* What the commands that read the logs of one key share. */
#ifndef PL_TOOLS_AUDIT_KEY_H
#define PL_TOOLS_AUDIT_KEY_H

#include "private/history.h"
#include "tools/seats.h"

enum { AUDIT_WORDS = 1024 };

/* Receives an entry. An error ends the reading of this vault. */
typedef pl_err audit_take(void *ctx, const struct pl_audit_entry *m);

struct audit_key {
    struct tool *t;
    struct tool_seats s;
    struct pl_audit_options options; /* set before audit_key_open() */
    bool reads_all; /* likewise, if vaults that have left are to be named after the reading */
    struct pl_history_origins origins;
    struct pl_audit_reader *reader;
    const struct pl_descriptor_info *info;
    struct audit_vault {
        char id[2 * PL_ID_BYTES + 1], handle[PL_B64U_LEN(16) + 1];
        bool archive_noted;
    } vault[PL_VAULTS_MAX];
};

/* Reads the descriptor and the anchor. Returns -1, or an exit code. Close it in either case. */
int audit_key_open(struct audit_key *k, struct tool *t);
void audit_key_close(struct audit_key *k);
/* Names the vaults that have left, unless the entries so far show that none has had this key. */
PL_CHECKED pl_err audit_key_note_departures(struct audit_key *k);
/* After a call of the reader: copies the vault's row to the job's report, notes once if it has
 * archived part of its log, and returns `e`. */
pl_err audit_key_record(struct audit_key *k, size_t i, pl_err e);
/* pl_audit_read() and audit_key_record(). */
PL_CHECKED pl_err audit_key_read(struct audit_key *k, size_t i, audit_take *take, void *ctx);
/* Reads every vault. KEYS_SOME unless all were read to the end. */
PL_CHECKED pl_err audit_key_read_all(struct audit_key *k, audit_take *take, void *ctx);

/* For pl_archive_order.gap: prints it on standard error. `tool` is the struct tool. */
struct pl_audit_gap;
PL_CHECKED pl_err audit_note_gap(void *tool, const struct pl_audit_gap *gap);

/* The options that audit_key_open reads. */
#define AUDIT_KEY_OPTS(needed) TOOL_KEY_OPT(needed), AUDIT_CALLER_OPTS
#define AUDIT_CALLER_OPTS                                                                          \
    TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_PINNED_NAME_OPT,                                \
        {.name = "patience",                                                                       \
         .arg = TOOL_NUMBER,                                                                       \
         .meta = "S",                                                                              \
         .min = 1,                                                                                 \
         .max = 86400,                                                                             \
         .help = "the time limit for reading each vault's log (default 600 seconds; follow: 60 "   \
                 "for each poll)"},                                                                \
        TOOL_DEADLINE_OPT, TOOL_AS_OPT("owner"), TOOL_IDENTITY_OPT, TOOL_REPORT_OPT, TOOL_HOME_OPT

/* The array, malloc'ed or NULL, with room for one more behind its n of `each` bytes; NULL: there is
 * none, and it is as before. */
void *audit_grow(void *array, size_t n, size_t each);

#endif
