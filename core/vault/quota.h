/* The counts of a key's quotas and passkeys. Shared inside core/vault only. */
#ifndef PL_VAULT_QUOTA_H
#define PL_VAULT_QUOTA_H

#include "vault/vault.h"

struct change;
struct coder;

enum {
    WINDOW_ID = 16,
    WINDOWS_MAX = 4096, /* of one key's quotas: four times what one policy can have */
    USES_MAX = WINDOWS_MAX + PL_POLICY_PRINCIPALS, /* with the counters of passkeys */
    COUNTED_MAX = 64,                              /* of them for one request */
    CHARGE_BYTES = WINDOW_ID + 8 + 4,
    CHARGES_BYTES = (COUNTED_MAX + PL_STATEMENTS_MAX) * CHARGE_BYTES,
    USES_BYTES = 24 + USES_MAX * (WINDOW_ID + 1 + 16), /* as pl_code_uses writes them */
};
struct window {
    uint8_t id[WINDOW_ID];
    int64_t ends_s;
    uint32_t used;
    bool counter; /* no window: `used` is the highest that this passkey counted; id: of its key */
};
/* What is kept of a key's quotas and passkeys, from their first use on: other keys have none. */
struct uses {
    uint64_t last;  /* the entry that charged it last */
    int64_t seen_s; /* a time that had certainly come by then; windows that ended are not kept */
    uint32_t n;
    struct window at[]; /* by id, ascending */
};
/* A quota that counts this operation, and one principal that the caller is. */
struct counted {
    uint8_t id[WINDOW_ID], quota;
    bool twin, full;
    bool has_no_part; /* the key's other holders serve all its uses */
    uint64_t who;     /* its bit; all bits for a quota by key */
    int64_t opens_s;
};
/* What a passkey signed, with a counter that went on. */
struct tap {
    const uint8_t *id;
    uint32_t count;
};
/* Before the decision, under the mutex: passkeys whose counter went back, as far as this key saw.
 */
void pl_ask_counters(const struct pl_vault *v, struct pl_turn *t);
/* Before the decision: which windows; under the mutex, whether they have room. After it: what the
 * entry charges, or, for a principal, when there will be room. */
PL_CHECKED pl_err pl_prepare_quotas(struct pl_turn *t, struct pl_crypto *c);
void pl_ask_quotas(const struct pl_vault *v, struct pl_turn *t);
PL_CHECKED pl_err pl_charge_quotas(const struct pl_vault *v, struct pl_turn *t);
/* False, with both outputs unchanged, if it was no quota. */
bool pl_tell_quota(uint32_t *out_retry_after_s, struct pl_wr *out, const struct pl_turn *t);
/* For state.c and snapshot.c. */
PL_CHECKED pl_err pl_uses_reserve(struct pl_vault *v, const struct change *ch);
void pl_uses_apply(struct pl_vault *v, const struct change *ch, uint64_t index);
void pl_uses_remove(struct pl_vault *v, const uint8_t handle[static PL_HANDLE_BYTES]);
bool pl_uses_are_valid(struct pl_span written); /* empty, or as pl_uses_write() writes them */
/* Appends the higher count of each quota and passkey. PARCEL unless both inputs are valid. */
PL_CHECKED pl_err pl_uses_merge(struct pl_wr *out, struct pl_span a, struct pl_span b);
/* Rewrites merged counts so that each window of the policy's quotas has begun by now. A vault
 * ignores a window that begins much later, so one false date would erase the true count. */
PL_CHECKED pl_err pl_uses_limit(struct pl_wr *uses, const struct pl_env *env,
                                const struct pl_policy *p);
void pl_uses_free(struct pl_vault *v);
void pl_code_uses(struct coder *k, void *value);
/* What is kept of this key, for another vault; nothing when nothing is. */
PL_CHECKED pl_err pl_uses_write(struct pl_wr *w, const struct pl_vault *v,
                                const uint8_t handle[static PL_HANDLE_BYTES]);

#endif
