/* How the secrets of a policy depend on the state of its KV keys (kv_key.h).
 *
 * In a team that takes holds, a vault refuses a policy's writers while it has a copy of a KV key
 * that
 *
 *  - is frozen or held, and is that policy's or that of a policy which it may have replaced;
 *  - is deleted, and is that policy's, unless the policy had another key here by then.
 *
 * Rosters do not say which policy has replaced one that they no longer approve. Such a key
 * therefore stops its own clients, and the writers of a policy kv.NAME that is named after one of
 * them. If its clients include a group, it also stops everybody else but the agents who write under
 * the policy kv.OWNER of themselves or their group.
 *
 * A writer therefore gains nothing by creating a further key. A vault without a copy refuses
 * nobody, and records are copied in any case. */
#ifndef PL_VAULT_RECORDS_KV_FREEZE_H
#define PL_VAULT_RECORDS_KV_FREEZE_H

#include "base/base.h"

struct pl_roster_member;
struct pl_vault;
struct record;

/* A vault's KV keys, oldest first. It follows the table of records, and holds no references. */
struct kv_keys {
    const struct record **at;
    size_t n, capacity;
    size_t stopped; /* those that are frozen or deleted */
};
/* These two ignore other records. pl_kv_keys_replace() needs the reservation if `old` is NULL, and
 * removes `old` if `next` is NULL. NO_MEMORY. */
PL_CHECKED pl_err pl_kv_keys_reserve(struct kv_keys *keys, const struct record *r);
void pl_kv_keys_replace(struct kv_keys *keys, const struct record *old, const struct record *next);

struct pl_kv_writing {
    const uint8_t *policy;                 /* the digest of the approved policy */
    const struct pl_roster_member *member; /* NULL: it is unknown, and may be anybody */
};
/* Whether this writer is refused. */
bool pl_kv_is_frozen(const struct pl_vault *v, const struct pl_kv_writing *w);
/* The key whose auditors see that writer's changes: the policy's oldest live one, or else
 * the oldest of a replaced policy. NULL if the vault has neither. */
const struct record *pl_kv_audited_key(const struct pl_vault *v, const struct pl_kv_writing *w);

#endif
