/* The history of one key in the logs of its vaults. Every entry is checked against its
 * receipt and the vault's attested log key before the caller sees it. The conventions of
 * private/admin.h apply. Reading needs the policy's `audit` permission, and is itself logged. */
#ifndef PL_PRIVATE_AUDIT_H
#define PL_PRIVATE_AUDIT_H

#include "private/admin.h"

struct pl_audit_reader;

struct pl_audit_options {
    unsigned patience_s; /* the time that one call may spend on one vault; default 600 */
    bool proved_only;    /* stop before the first entry that has no receipt yet */
    /* A C2SP tlog-policy, whose logs and witness quorum each checkpoint must
     * satisfy too. It must outlive the reader. Empty: the vault's signature suffices. */
    struct pl_bytes log_policy;
};

/* Opens a reader at the start of the key's history. No vault is contacted. `admin` must outlive it;
 * pl_admin_report() tells what happened at each vault. `options` may be NULL. ANCHOR_*. */
[[nodiscard]] pl_err pl_audit_open(struct pl_audit_reader **out, struct pl_admin *admin,
                                   const struct pl_audit_options *options);
/* Frees a reader. NULL is allowed. */
void pl_audit_close(struct pl_audit_reader *reader);

/* An entry, valid during the callback. Absent strings are NULL. */
struct pl_audit_entry {
    size_t vault;                 /* its position in the descriptor */
    uint64_t index;               /* in that vault's log */
    int64_t earliest_s, latest_s; /* Unix time; 0: not known */
    int64_t when_s;               /* the middle of those; 0: not known */
    const char *kind, *op;        /* such as "EXPORT" and "export" */
    const char *text;             /* a sentence for people */
    const char *summary;          /* without the operation, and the count and source of refusals */
    const char *error;            /* the reason for a denial or failure, such as "DENIED" */
    const char *principals, *approvers, *counter_back, *rule, *source;
    uint64_t times;      /* the number of refusals that it counts; 0 for any other entry */
    const char *receipt; /* a C2SP tlog-proof; NULL until the log's next checkpoint */
    const uint8_t *salt; /* 32 bytes: the log holds SHA-256(salt || payload) */
    struct pl_bytes payload;
    struct pl_bytes json; /* the schema `key_log_entry` of docs/openapi.json */
    /* Why it was refused or failed, in words. For DENIED these are the causes in the payload, or a
     * statement that the vault recorded none; a counting entry has those of all its refusals. */
    const char *reason;
    /* A use of a threshold key: 32 hex digits, which are the same at each member. */
    const char *operation;
    /* A step of a threshold key's ceremony, such as "reshare" and "commit". */
    const char *ceremony, *step;
    const char *caller; /* the SPKI hash of the connection's key, in hex */
    /* The member of the team who has or had that key. Rosters keep every former administrator, but
     * another former member only if they were one when the administrators changed. */
    const char *member;
    const char *approved_by; /* the members among `approvers`, with commas between them */
    bool former;             /* the newest roster does not have that member */
    bool of_vault;           /* it concerns every key of the vault, such as a backup */
    const uint8_t *handle;   /* 16 bytes; meaningless if it is of_vault */
    /* From pl_audit_read_vault(): 32 bytes, as a genuine descriptor has them for this vault. */
    const uint8_t *signer_sha256;
    /* Of the kind "SECRET", whose op is "write" or "remove" and whose rule is the KV policy's name:
     * the id of the changed record, in 64 hex digits. */
    const char *record;
    const char *path; /* of that secret, if its writer has logged it and the reader is a member */
    bool of_part;     /* with `path`: the record has only a part of one of its values */
    /* The attested caller's build: the name of its profile, "@", and 14 digits of its digest. */
    const char *build;
    /* Of the kind "TRANSFER": the 32-byte id of the vault that got the copy, and the ids of the
     * vaults whose replicas an owner declared gone, one after the other. */
    const uint8_t *target;
    struct pl_bytes gone;
};
/* Receives an entry. Returning false ends the reading with NET_CANCELLED, and the next read starts
 * with that entry. It must not call functions of this reader, its handle or its pl_hsm. */
typedef bool pl_audit_callback(void *arg, const struct pl_audit_entry *entry);

/* Delivers the entries of one vault that this reader has not delivered yet, oldest first. `each`
 * may be NULL. Errors: NET_*, the vault's refusal, VAULT_ANSWER if an entry or receipt does not
 * verify, AUDIT_TIME if there is more than the patience allows (call again). */
[[nodiscard]] pl_err pl_audit_read(struct pl_audit_reader *reader, size_t vault,
                                   pl_audit_callback *each, void *arg);
/* Checks with a consistency proof that the vault's public log extends the reader's checkpoint, and
 * keeps the new checkpoint. AUDIT_SMALLER: it was rolled back. AUDIT_FORKED. */
[[nodiscard]] pl_err pl_audit_check_growth(struct pl_audit_reader *reader, size_t vault);
/* Reads what is left of the key's entries, then recomputes the vault's whole public log, and checks
 * that it extends the reader's checkpoint and that of the newest receipt. Errors: those of the two
 * functions above, AUDIT_TILE, AUDIT_ROOT, AUDIT_MISSING, TRUST_*. */
[[nodiscard]] pl_err pl_audit_verify(struct pl_audit_reader *reader, size_t vault);

/* For a member of a team: delivers one vault's entries about all keys whose last policy lets the
 * caller audit them without conditions, including destroyed keys. *out_archived_s is as in
 * pl_audit_position. The errors are those of pl_audit_read(). */
[[nodiscard]] pl_err pl_audit_read_vault(int64_t *out_archived_s, struct pl_hsm *hsm,
                                         const struct pl_place *vault,
                                         const struct pl_audit_options *options,
                                         pl_audit_callback *each, void *arg);

/* How far one vault's log was read. */
struct pl_audit_position {
    uint64_t next;              /* the index at which reading continues */
    uint64_t size;              /* of the reader's checkpoint; 0: none */
    uint8_t root[32];           /* of that checkpoint */
    uint64_t entries, unproved; /* delivered so far, and those of them without a receipt */
    int64_t archived_s;         /* the vault says that it archived what is older; 0: nothing */
    char log_key[160];          /* its verifier key (C2SP signed-note); "" until it has answered */
};
/* The position at one vault, which changes with each call; NULL when `vault` is out of range. */
const struct pl_audit_position *pl_audit_tell(const struct pl_audit_reader *reader, size_t vault);
/* Continues from the `next`, `size` and `root` of an earlier reader. CALL_ARGUMENT. */
[[nodiscard]] pl_err pl_audit_seek(struct pl_audit_reader *reader, size_t vault, uint64_t next,
                                   uint64_t size, const uint8_t root[32]);

/* Reads every vault, and returns a JSON array with one object for each: `vault_id`, `endpoint`,
 * `error` ("" if all of its entries verified), `entries` and `omitted`. `entries` has the newest
 * `limit` (0: 1000; at most 100000), each with `index`, `kind`, `op`, `text` and `proved`, and
 * where known `when`, `error`, `reason`, `principals`, `build`, `member`, `approvers` and `rule`.
 * RECOVER_FEW if no vault could be read. */
[[nodiscard]] pl_err pl_admin_history(struct pl_admin *admin, size_t limit,
                                      struct pl_hsm_result **out);

#endif
