/* What the logs of its vaults say of a key, each entry checked before it is handed on. */
#ifndef PL_TOOLS_AUDIT_KEY_H
#define PL_TOOLS_AUDIT_KEY_H

#include "api/api.h"
#include "ledger/receipt.h"
#include "tools/job.h"

enum { AUDIT_WORDS = 1024 };

/* A vault of the key, and how far its log was read. */
struct audit_vault {
    const struct pl_descriptor_place *at;
    struct pl_report_vault *seen;
    char id[2 * PL_ID_BYTES + 1], handle[PL_B64U_LEN(16) + 1], origin[PL_ORIGIN_LEN + 1];
    struct pl_log_trust trust; /* its own log */
    uint64_t told;             /* entries from this index on were not handed on */
    uint64_t next;       /* of the page that is asked for next: a vault may lead on from told */
    uint64_t head;       /* of its log: the largest that a receipt led to */
    struct pl_head kept; /* the last one that its public log showed; size 0: none */
    int64_t put_away_s;  /* it may not have what happened before; 0: it has all */
};

/* An error ends the reading of this vault. */
typedef pl_err audit_take(void *ctx, const struct audit_vault *v,
                          const struct pl_api_key_log_entry *m);

struct audit_key {
    struct tool *t;
    struct tool_job j;
    struct pl_crypto *c;
    struct pl_descriptor_info info;
    struct audit_vault vault[PL_VAULTS_MAX]; /* info.vaults of them */
    bool proved_only; /* stop before the first entry that has no receipt yet */
};

/* Reads --descriptor and --anchor. -1, or an exit code; then too audit_key_close ends it. */
int audit_key_open(struct audit_key *k, struct tool *t);
void audit_key_close(struct audit_key *k);
/* Hands on what vault i says beyond next, in order, each entry once. VAULT_ANSWER: what it said
 * does not hold. AUDIT_TIME: there is more, for which the next call asks. The error is in the
 * report too. */
PL_CHECKED pl_err audit_key_read(struct audit_key *k, size_t i, audit_take *take, void *ctx);
/* Did its public log grow from the head that is kept? The next one is kept then. AUDIT_SMALLER,
 * AUDIT_FORKED: it is an older copy, or another history. */
PL_CHECKED pl_err audit_key_grows(struct audit_key *k, size_t i);
/* Every vault's. KEYS_SOME: not all answered. */
PL_CHECKED pl_err audit_key_read_all(struct audit_key *k, audit_take *take, void *ctx);

/* The options that audit_key_open reads. */
#define AUDIT_KEY_OPTS                                                                             \
    TOOL_KEY_OPT(true), TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_PINNED_NAME_OPT,            \
        {.name = "patience",                                                                       \
         .arg = TOOL_NUMBER,                                                                       \
         .meta = "S",                                                                              \
         .min = 1,                                                                                 \
         .max = 86400,                                                                             \
         .help =                                                                                   \
             "read the log of each vault so long (default 600 seconds; follow: 60 at a time)"},    \
        TOOL_DEADLINE_OPT, TOOL_AS_OPT("owner"), TOOL_IDENTITY_OPT, TOOL_REPORT_OPT, TOOL_HOME_OPT

/* The array, malloc'ed or NULL, with room for one more behind its n of `each` bytes; NULL: there is
 * none, and it is as before. */
void *audit_grow(void *array, size_t n, size_t each);

/* What happened, and why it did not. */
void audit_words(char out[static AUDIT_WORDS], const struct pl_api_key_log_entry *m);
/* The middle of the time when it happened, seconds since 1970; 0: not known. */
int64_t audit_when(const struct pl_api_key_log_entry *m);

#endif
