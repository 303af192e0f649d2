#include "vault/team/signer.h"
#include "vault/internal.h"
#include "vault/team/lines.h"

#include <string.h>

static const struct pl_own_generation *signing_generation(const struct pl_env *env)
{
    struct pl_vault_line line;
    const struct pl_own_generation *newest = pl_generation_newest(env->keys);
    if (!newest)
        return NULL;
    env->vault_line(env->vault_claims_arg, &line, env->self->vault_id);
    return line.followed ? newest : NULL;
}

pl_err pl_signer_own(const struct pl_priv **out, struct pl_wr *key_list, const struct pl_env *env)
{
    const struct pl_own_generation *own = signing_generation(env);
    *out = own ? &own->key : &env->keys->use[PL_USE_ATTESTATION];
    return own ? PL_OK : pl_key_list_make(env->crypto, key_list, env->self, &env->keys->identity);
}

pl_err pl_signer_find(struct pl_pub *out, const struct pl_env *env,
                      const uint8_t vault_id[static 32], struct pl_span key_list)
{
    const struct pl_own_generation *own = signing_generation(env);
    const bool is_self = memcmp(vault_id, env->self->vault_id, 32) == 0;
    struct pl_vault_self signer;
    struct pl_vault_line line;
    if (!own) {
        PL_TRY(pl_key_list_read(env->crypto, &signer, vault_id, key_list));
        *out = signer.use[PL_USE_ATTESTATION];
        return PL_OK;
    }
    env->vault_line(env->vault_claims_arg, &line, vault_id);
    PL_REQUIRE(is_self || line.verified, GENERATION_AWAITED);
    out->type = PL_PUB_P256;
    memcpy(out->raw, is_self ? own->claim.key : line.key, sizeof(out->raw));
    return PL_OK;
}
