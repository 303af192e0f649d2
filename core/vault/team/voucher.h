/* A vault's signature over a parcel or an offer, from which other vaults learn its source. */
#ifndef PL_VAULT_TEAM_VOUCHER_H
#define PL_VAULT_TEAM_VOUCHER_H

#include "api/api.h"
#include "vault/vault.h"

/* Appends a voucher for the parcel if the team, a data owner or a customer owns the key. */
PL_CHECKED pl_err pl_voucher_write(struct pl_wr *out, const struct pl_turn *t,
                                   const struct pl_env *env, struct pl_span parcel);

/* PARCEL unless the voucher's vault has signed this text. It need not be listed. With `evidence`,
 * which is that vault's, the key comes from there and not from the generations that this vault
 * follows. */
PL_CHECKED pl_err pl_voucher_verify(const struct pl_turn *t, const struct pl_env *env,
                                    const struct pl_api_voucher *voucher, struct pl_span text,
                                    const struct pl_claims *evidence);

#endif
