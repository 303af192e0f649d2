/* Apart from world.c, because the vault's and the client's internal headers share names. */
#include "deployment/records/copies.h"
#include "vault/backup/internal.h"

#include <string.h>

pl_err copy_create(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                   uint8_t handle, struct pl_span policy)
{
    struct policy_ref *ref;
    struct change ch = {.kind = PL_ENTRY_RECEIVED,
                        .op = PL_OP_RECEIVE,
                        .has_handle = true,
                        .handle = {handle},
                        .birth.type = PL_KEY_RAW_SHARE,
                        .sealed = PL_LIT("a sealed share that nobody opens")};
    PL_TRY(pl_sha256_one(c, ch.sealed_sha256, ch.sealed));
    PL_TRY(pl_vault_policy_of(v, &ref, c, policy));
    ch.policy = pl_policy_text(ref->policy);
    struct record *r = pl_record_new(&ch, ref, 0);
    PL_REQUIRE(r, NO_MEMORY);
    return pl_vault_return(v, log, &ch, r);
}
