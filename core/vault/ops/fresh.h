/* A version of a replicated key, on its way from one replica to another. It travels if it is fresh,
 * or if the caller could not rotate the key.
 *
 * Its parcel (parcel.h) has only that version, and is followed by the source's signature. In HPKE's
 * info, the target's id is replaced by a MAC under the secret from which the version would
 * otherwise be derived. So only a vault that has had the key can seal or open the parcel, and the
 * signature and the evidence rule out one that has left. */
#ifndef PL_VAULT_OPS_FRESH_H
#define PL_VAULT_OPS_FRESH_H

#include "vault/ops/parcel.h"
#include "vault/version_seed.h"

/* Finds what this version is derived from: the last fresh version before it, or else the replica
 * secret. */
PL_CHECKED pl_err pl_version_base(struct key_version *out, const struct record *r, uint32_t number);
/* Opens the secret from which the versions after `base` are derived: the replica secret, followed
 * by the base if that is a fresh version. A vault that has left lacks the second part, and whoever
 * has exported the base lacks the first. */
PL_CHECKED pl_err pl_version_root(struct pl_span *out, const struct pl_env *env,
                                  const struct record *r, const struct key_version *base);
/* The same while a request is prepared, under the condition of pl_turn_unseal(). */
PL_CHECKED pl_err pl_turn_unseal_root(struct pl_span *out, struct pl_turn *t,
                                      const struct pl_env *env, const struct key_version *base);
bool pl_record_has_fresh_version(const struct record *r);

/* replicate with `version`, at the source. */
PL_CHECKED pl_err pl_prepare_version_parcel(struct pl_turn *t, const struct pl_env *env);
PL_CHECKED pl_err pl_finish_version_parcel(const struct pl_turn *t, const struct pl_env *env,
                                           const struct permit *p, struct pl_wr *body);
/* rotate with `parcel`, at the target: seals the version as the record's next one. */
PL_CHECKED pl_err pl_receive_version(struct pl_turn *t, const struct pl_env *env);

#endif
