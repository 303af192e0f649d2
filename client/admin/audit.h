/* What the files behind private/audit.h share. */
#ifndef PL_CLIENT_ADMIN_AUDIT_H
#define PL_CLIENT_ADMIN_AUDIT_H

#include "client/admin/admin.h"
#include "client/vault_list/list.h"
#include "ledger/chained.h"
#include "private/audit.h"

struct pl_audit_vault {
    struct pl_place place;
    char prefix[PL_KEY_PREFIX_SIZE];
    bool successor; /* of the vault that the descriptor names */
    char origin[PL_ORIGIN_LEN + 1];
    struct pl_log_trust trust; /* the vault's own log; empty until it has answered */
    uint64_t delivered;        /* entries below this index were delivered */
    uint64_t page;             /* to request next; the vault may skip ahead of `delivered` */
    struct pl_head proved;     /* the largest checkpoint in a receipt */
    uint8_t note_sha256[32];   /* of the last note that was verified under `trust`, or zeros */
    struct pl_head noted;      /* the checkpoint in that note */
    struct pl_head kept;       /* the last checkpoint of the public log; size 0: none */
    uint64_t logged;           /* the size of its log at the first page; 0: it has not told */
    struct pl_audit_position position;
    char key_list[PL_KEY_LIST_BYTES + 1]; /* from which `trust` was read */
};

/* The chained entries of a page, which have all verified. */
struct pl_audit_chain {
    const char *checkpoint;
    struct pl_span entries;
    uint64_t next;    /* the index behind the last */
    int64_t latest_s; /* the greatest when_s among them */
    bool has_team;    /* one of them is a roster or a hold */
};

struct pl_audit_reader {
    struct pl_admin *admin;
    bool all_keys; /* `admin` has no key: its one copy takes the handle of each entry */
    /* If set, it gets chained entries instead of the callback, with that one's argument. That saves
     * describing each. False ends the reading with NET_CANCELLED. */
    bool (*take_chain)(void *arg, const struct pl_audit_chain *chain);
    struct pl_audit_options options;
    struct pl_log_trust log_policy;
    struct pl_audit_vault vault[]; /* admin->info.vaults */
};

/* Opens a reader of all keys at one vault, which is its vault 0. */
PL_CHECKED pl_err pl_audit_open_vault(struct pl_audit_reader **out, struct pl_hsm *hsm,
                                      const struct pl_place *vault,
                                      const struct pl_audit_options *options);
/* For such a reader: verifies and delivers stored entries without asking the vault. Each line must
 * be a proved key_log_entry or a key_log with only chained entries, under the log key in that
 * vault's signed list. *out_line counts from 1 the lines that were begun. */
PL_CHECKED pl_err pl_audit_replay(uint64_t *out_line, struct pl_audit_reader *reader,
                                  struct pl_span key_list, struct pl_span lines,
                                  pl_audit_callback *each, void *arg);

/* The signed roster or hold in the payload of a checked entry. Empty for any other kind. */
struct pl_span pl_payload_team_document(struct pl_span payload);
/* The handle in the entry's payload; zeros if it has none. */
void pl_entry_read_handle(uint8_t out[static PL_HANDLE_BYTES],
                          const struct pl_api_key_log_entry *m);
/* A receipt proves only the entry's payload. Checks that it is about this key, and that the other
 * members of `m` say what it says. VAULT_ANSWER. */
PL_CHECKED pl_err pl_entry_check(const uint8_t handle[static PL_HANDLE_BYTES],
                                 const struct pl_api_key_log_entry *m);
/* Calls `each` with the entry. NET_CANCELLED if it returns false. */
PL_CHECKED pl_err pl_entry_deliver(const struct pl_admin *admin,
                                   const struct pl_api_key_log_entry *m, size_t vault,
                                   pl_audit_callback *each, void *arg);
/* Reads a chained entry's when_s and its key's handle. VAULT_ANSWER if it is about no key. */
PL_CHECKED pl_err pl_entry_check_chained(int64_t *out_when_s,
                                         uint8_t out_handle[static PL_HANDLE_BYTES],
                                         const struct pl_chained_entry *entry);
/* pl_entry_deliver() for such an entry of vault 0, which it describes as the vault would have. */
PL_CHECKED pl_err pl_entry_deliver_chained(const struct pl_admin *admin,
                                           const struct pl_chained_entry *entry,
                                           const char *receipt, pl_audit_callback *each, void *arg);

#endif
