/* What the files behind pleiad/audit.h share. */
#ifndef PL_CLIENT_ADMIN_AUDIT_H
#define PL_CLIENT_ADMIN_AUDIT_H

#include "client/admin/admin.h"
#include "client/vault_list/list.h"
#include "ledger/receipt.h"
#include "pleiad/audit.h"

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
    struct pl_audit_position position;
    char key_list[PL_KEY_LIST_BYTES + 1]; /* from which `trust` was read */
};

struct pl_audit_reader {
    struct pl_admin *admin;
    bool all_keys; /* `admin` has no key: its one copy takes the handle of each entry */
    struct pl_audit_options options;
    struct pl_log_trust log_policy;
    struct pl_audit_vault vault[]; /* admin->info.vaults */
};

/* Opens a reader of all keys at one vault, which is its vault 0. */
PL_CHECKED pl_err pl_audit_open_vault(struct pl_audit_reader **out, struct pl_hsm *hsm,
                                      const struct pl_place *vault,
                                      const struct pl_audit_options *options);
/* For such a reader: verifies and delivers stored entries without asking the vault. Each line must
 * be a proved key_log_entry, under the log key in that vault's signed list. */
PL_CHECKED pl_err pl_audit_replay(struct pl_audit_reader *reader, struct pl_span key_list,
                                  struct pl_span lines, pl_audit_callback *each, void *arg);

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

#endif
