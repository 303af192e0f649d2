/* Whether keys are available now, and how many more vaults each can lose. The conventions of
 * pleiad/sdk.h apply. The structs below and their strings are valid until the report is freed. */
#ifndef PL_PRIVATE_DRILL_H
#define PL_PRIVATE_DRILL_H

#include "private/key.h"

enum pl_health_status {
    PL_HEALTH_UNAVAILABLE = 0, /* too few vaults are ready */
    PL_HEALTH_DEGRADED,        /* enough are ready, but not all, or there is a warning */
    PL_HEALTH_OK,
};

/* What is known of an item, more exactly than its status says. */
enum pl_item_verdict {
    PL_VERDICT_UNKNOWN = 0, /* the caller may not see enough, or its descriptor is damaged */
    PL_VERDICT_LOST,        /* too few copies exist, even if every silent vault returns */
    PL_VERDICT_UNAVAILABLE,
    PL_VERDICT_DEGRADED,
    PL_VERDICT_SUSPENDED, /* it was frozen or deleted on request */
    PL_VERDICT_OK,
    PL_VERDICTS,
};

enum pl_item_class {
    PL_ITEM_KEY = 0, /* a typed key */
    PL_ITEM_SECRET,  /* a split secret, or a KV secret */
    PL_ITEM_DISK,
    PL_ITEM_CLASSES,
};

/* One share, replica or member. */
struct pl_holder_health {
    const struct pl_place *place;
    bool ready;
    bool permitted;          /* drill: the vault would perform the operation for this caller now */
    pl_err error;            /* why it is not ready; NULL when it is */
    const char *detail;      /* more about the error; may be "" */
    const char *state;       /* such as "active"; "" when it is not known */
    uint32_t version;        /* of a typed key: its newest version here; 0 when it is not known */
    uint64_t policy_version; /* counted by each vault on its own; 0 when it is not known */
    uint8_t handle[16];      /* the vault's name for the key */
    /* Why a frozen copy is frozen: "request", "hand_over", "restore" until a restored backup is
     * confirmed, or "configuration" if it only waits for its owners to accept a change of the
     * vault's configuration. "" when it is not known. */
    const char *frozen_by;
    bool exercised; /* drill: this member of a threshold key gave a correct part in a trial use */
    /* The vault has no copy. It says so with DENIED, which then is no refusal of the caller. */
    bool absent;
};

struct pl_key_health {
    const char *name, *type;
    const char *custody;   /* "split", "in_vault", "replicated" or "threshold" */
    const char *operation; /* drill: the operation that was checked; otherwise "" */
    const char *warning;   /* such as an expiry that is near, or an unreadable file; may be "" */
    enum pl_health_status status;
    unsigned holders, needed, ready;
    /* How many more vaults may fail; negative when too few are left. It is ready - needed, or less
     * if the vaults witness each other and would lose that quorum first. */
    int margin;
    bool at_risk;    /* the margin is 0, as for a key with one copy, whatever the status says */
    bool repairable; /* something is missing that `pleiad repair` restores */
    /* How many members can use a threshold key; otherwise 0. An encryption key needs one more to
     * wrap, which `needed` and the margin count. */
    unsigned threshold;

    enum pl_item_verdict verdict;
    enum pl_item_class item_class;
    bool whole;             /* it is a key that each of its vaults has whole */
    bool prefers_threshold; /* pl_hsm_prefers_threshold() of its deployment */
    const char *vendors;    /* of a threshold key, as from pl_key_own_vendors(); otherwise "" */
    /* The remaining members are set only by pl_inventory_take(). */
    bool is_path;       /* a KV secret: the name is its path, and the holders its weakest value's */
    bool outside;       /* it is tracked, so only the descriptor's user can repair it */
    bool not_backed_up; /* the team has custodians, and the last backup would not restore it */
    bool unrecoverable; /* its policy keeps it out of backups */
    /* The member who made its record in the team: "" if they have left, and NULL without a record.
     */
    const char *maker;
    struct pl_bytes descriptor; /* of a tracked item; otherwise empty */
    bool unpinned; /* it has a team's record, and a vault that holds it has not pinned its name */
    unsigned vacancies; /* in any report: the members of a threshold key beyond its holders */
    bool former;        /* it is tracked, and another generation of its shares is the one in use */
    bool deletable;     /* it is also frozen, and no backup is due for that other generation */
};

/* When the things that every key depends on expire, in Unix time; 0: never. */
struct pl_health_expiries {
    int64_t vault_list_s;
    int64_t collateral_s;         /* the first of the caller's own collateral */
    int64_t collateral_warning_s; /* from when its vendor should have issued a replacement */
    int64_t collateral_renewed_s; /* its oldest renewal by `pleiad collateral fetch`; 0: unknown */
};

struct pl_health; /* a report on some keys */

size_t pl_health_keys(const struct pl_health *h);
/* Key i of the report; NULL when i is out of range. */
const struct pl_key_health *pl_health_key(const struct pl_health *h, size_t i);
/* Holder i of a key, in the order of its descriptor; NULL when i is out of range. */
const struct pl_holder_health *pl_health_holder(const struct pl_key_health *key, size_t i);
const struct pl_health_expiries *pl_health_expiries(const struct pl_health *h);
/* One key with its holders as a JSON object; pleiad-drill(1) lists the members. */
[[nodiscard]] pl_err pl_health_json(struct pl_hsm_result **out, const struct pl_key_health *key);
/* Frees a report. NULL is allowed. */
void pl_health_free(struct pl_health *h);

struct pl_drill_order {
    const char *key;            /* a name in the folder, or the path of a descriptor */
    struct pl_bytes descriptor; /* instead of `key`, such as from pl_luks_token_descriptor() */
    const uint8_t *bound;       /* 32 bytes that the key must be bound to; NULL: any */
    /* Count a vault only if it would perform the operation for this caller. Otherwise a caller whom
     * the policy does not let use the key, such as the owner of a disk key, checks custody only. */
    bool require_access;
    unsigned deadline_ms; /* default: that of the pl_hsm */
    /* Also have each member of a threshold key sign, or wrap and unwrap, a fixed text. Members log
     * these uses. They are left out unless the caller may read the policy, is allowed them without
     * approvals, and no quota counts them. */
    bool exercise;
};

/* Verifies a key's descriptor, and asks each of its vaults whether it holds that key, is able to
 * serve, and would allow its use. No key material is released, and no use is counted. Blocks. The
 * report has one key; an unavailable key is no error. Errors: NAME_UNKNOWN, DESCRIPTOR_FORM,
 * ANCHOR_*, CALL_ARGUMENT. */
[[nodiscard]] pl_err pl_hsm_drill(struct pl_health **out, struct pl_hsm *hsm,
                                  const struct pl_drill_order *order);

/* Reports on every key of the folder, by name, from the vaults' lists: one request to each vault
 * for its status, and one for every 256 keys. The margin is computed as by pl_hsm_drill(), but
 * descriptors are not verified, and neither public keys nor the caller's access are checked. A
 * vault of an older release lists only the state of its keys. deadline_ms is for each request; 0: a
 * third of that of the pl_hsm. Blocks. Errors: CALL_ARGUMENT without a folder, FILE_*. */
[[nodiscard]] pl_err pl_hsm_inventory(struct pl_health **out, struct pl_hsm *hsm,
                                      unsigned deadline_ms);

/* For a program that has no pl_hsm and has called pl_keys_list() with `order`: pl_hsm_drill() of
 * `descriptor` or, if that is empty, pl_hsm_inventory() of `folder`. Vaults that were silent
 * according to `report` are not waited for again. */
[[nodiscard]] pl_err pl_keys_health(struct pl_health **out, struct pl_app *app,
                                    const struct pl_list_order *order,
                                    const struct pl_report *report, const char *folder,
                                    struct pl_bytes descriptor);

#endif
