/* pleiad audit: shared by its files. */
#ifndef PL_TOOLS_AUDIT_H
#define PL_TOOLS_AUDIT_H

#include "ledger/receipt.h"
#include "platform/tlog/tlog.h"
#include "tools/tool.h"

enum { AUDIT_HEADS_MAX = 64, AUDIT_POLICY_MAX = 64 << 10 };

/* A signed head of the log, and who signed it. */
struct audit_head {
    const char *name; /* where it comes from */
    struct pl_wr text;
    struct pl_checkpoint said;
};

/* What every command reads first. */
struct audit {
    struct tool *t;
    struct pl_crypto *c;
    struct pl_wr policy;
    struct pl_log_trust trust; /* borrows policy */
    struct pl_log_files *files;
    struct audit_head head;
    const char *what; /* an error is about this */
    uint64_t larger;  /* with AUDIT_SMALLER: how many entries that other head has */
};

PL_CHECKED pl_err audit_open(struct audit *a, struct tool *t);
void audit_close(struct audit *a);
/* Reads --policy. */
PL_CHECKED pl_err audit_policy(struct audit *a);
/* Is it a head that counts? Also when it does not, a->what is its name. */
PL_CHECKED pl_err audit_judge(struct audit *a, struct audit_head *h);
/* Fails as tool_fail does. Too few cosignatures: whose are missing; rolled back: both sizes. */
int audit_fail(struct audit *a, pl_err e);

/* When witness i of the policy cosigned this head; 0: it did not. */
uint64_t audit_cosigned(const struct audit *a, const struct audit_head *h, unsigned i);

/* A member of a JSON object: logs can be larger than 2^53. */
void audit_put_count(struct pl_jw *j, uint64_t v);

/* Each in its own file. */
int audit_compare(struct tool *t);
int audit_follow(struct tool *t);
int audit_read(struct tool *t);
int audit_verify(struct tool *t);
int audit_verify_key(struct tool *t);

/* audit/merged.c: `read` and `follow` with several keys, --all, --since, --by or --archive. */
bool audit_is_merged(const struct tool *t);
int audit_merged(struct tool *t, bool follows);

#endif
