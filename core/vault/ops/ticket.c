/* A key that is made from another one needs two decisions: the parent's policy must allow the use,
 * and the owners must consent to the creation. A ticket carries the material from the first request
 * to the second, sealed so that only this vault can read it:
 *
 *     16 salt, then under AES-256-GCM with the client's key hash as associated data:
 *     be64 expiry, 16 parent, 32 its policy's digest, 2 flags, vec type, vec public, vec secret
 */
#include "vault/ops/ops.h"

#include <string.h>

enum { SALT_BYTES = 16, FIXED_BYTES = 8 + PL_HANDLE_BYTES + 32 + 2 + 3 * 4 };
static const uint8_t zero_iv[PL_GCM_IV_BYTES];

static pl_err ticket_key(uint8_t out[static 32], const struct pl_env *env, const uint8_t *salt)
{
    const struct pl_span parts[] = {PL_LIT("pleiad ticket 1"), pl_span(salt, SALT_BYTES)};
    return pl_hmac(env->crypto, out,
                   pl_generation_secret(env->keys, pl_generation_newest(env->keys)), parts, 2);
}

pl_err pl_ticket_seal(struct use_run *u, struct pl_api_used *out, const struct ticket *ticket)
{
    const struct record *parent = u->record;
    const struct pl_span type = pl_span_str(pl_key_type_word(ticket->type));
    const size_t n = FIXED_BYTES + type.n + ticket->pub.n + ticket->secret.n;
    uint8_t *key = pl_arena_take(u->env->secrets, 32);
    uint8_t *salt = pl_use_output(u, &out->ticket, SALT_BYTES + n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(key && salt, NO_MEMORY);
    PL_REQUIRE(u->turn->peer.has_key, CREATE_STRANGER);
    struct pl_wr w = pl_wr_fixed(salt + SALT_BYTES, n);
    pl_wr_be64(&w, (uint64_t)pl_ends_after(u->env->now, TICKET_S));
    pl_wr_bytes(&w, PL_ARR(parent->handle));
    pl_wr_bytes(&w, pl_span(pl_policy_sha256(parent->policy->policy), 32));
    pl_wr_u8(&w, parent->birth.typed.exportable);
    pl_wr_u8(&w, parent->birth.typed.fault_check);
    pl_wr_vec(&w, type);
    pl_wr_vec(&w, ticket->pub);
    pl_wr_vec(&w, ticket->secret);
    PL_TRY(pl_wr_end(&w));
    PL_TRY(pl_random_secret(salt, SALT_BYTES, u->env, "ticket salt"));
    PL_TRY(ticket_key(key, u->env, salt));
    out->has_ticket = true;
    return pl_gcm_seal(u->env->crypto, w.p, key, zero_iv, PL_ARR(u->turn->peer.spki_sha256),
                       pl_wr_span(&w));
}

pl_err pl_ticket_open(struct ticket *out, const struct pl_turn *t, const struct pl_env *env,
                      struct pl_span sealed)
{
    PL_REQUIRE(sealed.n >= SALT_BYTES + FIXED_BYTES + PL_GCM_TAG_BYTES, TICKET);
    const size_t n = sealed.n - SALT_BYTES - PL_GCM_TAG_BYTES;
    uint8_t *key = pl_arena_take(env->secrets, 32), *plain = pl_arena_take(env->secrets, n);
    PL_REQUIRE(key && plain, NO_MEMORY);
    PL_TRY(ticket_key(key, env, sealed.p));
    PL_REQUIRE(pl_gcm_open(env->crypto, plain, key, zero_iv, PL_ARR(t->peer.spki_sha256),
                           pl_span_sub(sealed, SALT_BYTES, sealed.n - SALT_BYTES)) == PL_OK,
               TICKET);
    struct pl_rd in = pl_rd(pl_span(plain, n));
    out->spent.exp_s = (int64_t)pl_rd_be64(&in);
    pl_rd_copy(&in, out->parent, sizeof(out->parent));
    pl_rd_copy(&in, out->policy_sha256, sizeof(out->policy_sha256));
    out->exportable = pl_rd_u8(&in);
    out->fault_check = pl_rd_u8(&in);
    out->type = pl_key_type_of(pl_rd_vec(&in, n));
    out->pub = pl_rd_vec(&in, n);
    out->secret = pl_rd_vec(&in, n);
    PL_REQUIRE(pl_rd_end(&in) == PL_OK && pl_time_before(env->now, out->spent.exp_s) == PL_TRUE,
               TICKET);
    return pl_sha256_one(env->crypto, out->spent.sha256, sealed);
}
