/* The number under which a refusal is told: one enciphered block. Who gets it learns nothing from
 * it, and gives it to whoever may read the key's policy; the vault keeps nothing for it. */
#include "api/api.h"
#include "policy/denial.h"
#include "vault/internal.h"

#include <string.h>

enum who {
    NOBODY = 0,
    CLIENT,
    CODE,
    VM_CODE,
    CALLERS,
    WHO_BITS = 2,
    PART = 3 /* bytes of a digest */
};

static const struct {
    const char *was, *next;
} callers[CALLERS] = {
    [NOBODY] = {"a client without a certificate", "connect with a key that the policy names"},
    [CLIENT] = {"a client whose key has the SPKI hash ",
                "compare it with the policy's principals: the client's key may have changed"},
    [CODE] = {"attested code with the mrenclave ",
              "compare it with the policy's profiles: a new build must be promoted first"},
    [VM_CODE] = {"attested code with the main measurement ",
                 "compare it with the policy's profiles: a new build must be promoted first"},
};

static uint32_t about(struct pl_interval now)
{
    bool known = now.earliest_s > 0 && now.latest_s < UINT32_MAX && now.earliest_s <= now.latest_s;
    return known ? (uint32_t)((now.earliest_s + now.latest_s) / 2) : 0;
}

/* The outcome is an error's code. That of a denial has one of these flags instead, above the code
 * of a profile's mismatch or the numbers of two causes. */
enum { MISMATCH = 0x8000, CAUSES = 0x4000, CAUSE_BITS = 5, CAUSE_MASK = (1 << CAUSE_BITS) - 1 };
_Static_assert((int)PL_E_COUNT <= CAUSES, "no code has a flag");

/* The profile of the caller's own build explains more than those of other builds. */
static enum pl_code closest_mismatch(const struct pl_turn *t, struct pl_interval now)
{
    enum pl_code closest = PL_E_OK;
    unsigned best = 0;
    const struct pl_policy *p = t->policy->policy;
    struct pl_candidate build;
    for (size_t i = 0; i < pl_policy_profiles(p); i++)
        for (size_t k = 0; pl_policy_candidate(&build, p, t->roster, i, k); k++) {
            const enum pl_code code =
                pl_err_code(pl_profile_match(t->peer.claims, &build.profile, now));
            const bool other_tee = code == PL_E_PROFILE_TEE || code == PL_E_PROFILE_ROOT;
            const unsigned rank = other_tee ? 1 : code == PL_E_PROFILE_MEASUREMENT ? 2 : 3;
            if (rank > best) {
                closest = code;
                best = rank;
            }
        }
    return closest;
}

/* Profiles are matched for a missing key too, so that its denial takes as long. */
static unsigned outcome_of(const struct pl_turn *t, struct pl_interval now, pl_err why)
{
    const uint64_t causes = t->change.denial & PL_DENIAL_CAUSES, rest = causes & (causes - 1);
    if (pl_err_code(why) != PL_E_DENIED || !causes)
        return pl_err_code(why);
    const enum pl_code mismatch = t->peer.claims && t->policy ? closest_mismatch(t, now) : PL_E_OK;
    if (causes == PL_DENIAL_BIT(BUILD) && mismatch != PL_E_OK)
        return MISMATCH | (unsigned)mismatch;
    return CAUSES | (unsigned)__builtin_ctzll(causes) << CAUSE_BITS |
           (unsigned)__builtin_ctzll(rest ? rest : causes);
}

static void read_outcome(struct number *out, unsigned outcome)
{
    out->code = outcome & (MISMATCH | CAUSES) ? PL_E_DENIED : (enum pl_code)outcome;
    out->mismatch = outcome & MISMATCH ? (enum pl_code)(outcome - MISMATCH) : PL_E_OK;
    out->denial = 0;
    if (outcome & CAUSES)
        out->denial = UINT64_C(1) << (outcome & CAUSE_MASK) |
                      UINT64_C(1) << (outcome >> CAUSE_BITS & CAUSE_MASK);
}

/* Where only the container is wrong, its digest identifies the caller. Zeros stand for none. */
static const uint8_t *caller_digest(const struct pl_peer *peer, unsigned outcome)
{
    static const uint8_t none[PART];
    if (!peer->claims)
        return peer->spki_sha256;
    if (outcome != (MISMATCH | (unsigned)PL_E_PROFILE_IMAGE))
        return pl_claims_measurement(peer->claims).p;
    const struct pl_span image = pl_claim_get(peer->claims, PL_CLAIM_IMAGE);
    return image.n ? image.p : none;
}

/* u32 time, 0: not known; u16 outcome; u8 operation and who; 3 caller; 3 handle; 3 random */
pl_err pl_turn_number(uint8_t out[static PL_NUMBER_BYTES], const struct pl_turn *t,
                      const struct pl_env *env, pl_err why)
{
    uint8_t block[PL_AES_BLOCK_BYTES];
    struct pl_wr w = pl_wr_fixed(block, sizeof(block));
    const struct pl_claims *code = t->peer.claims;
    const enum who attested = code && code->tee != PL_TEE_SGX ? VM_CODE : CODE;
    const enum who who = code ? attested : t->peer.has_key ? CLIENT : NOBODY;
    const unsigned outcome = outcome_of(t, env->now, why);
    _Static_assert(PL_OP_COUNT << WHO_BITS <= UINT8_MAX + 1, "both fit");
    pl_wr_be32(&w, about(env->now));
    pl_wr_be16(&w, (uint16_t)outcome);
    pl_wr_u8(&w, (uint8_t)((unsigned)t->call.op << WHO_BITS | who));
    pl_wr_bytes(&w, pl_span(caller_digest(&t->peer, outcome), PART));
    pl_wr_bytes(&w, pl_span(t->call.handle, PART));
    pl_wr_bytes(&w, pl_span(env->entropy + sizeof(env->entropy) - PART, PART));
    PL_TRY(pl_wr_end(&w));
    return pl_aes_block(env->crypto, out, env->keys->number, block, false);
}

pl_err pl_number_open(struct number *out, const struct pl_env *env,
                      const uint8_t number[static PL_NUMBER_BYTES],
                      const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t block[PL_AES_BLOCK_BYTES];
    PL_TRY(pl_aes_block(env->crypto, block, env->keys->number, number, true));
    struct pl_rd r = pl_rd(PL_ARR(block));
    out->at_s = pl_rd_be32(&r);
    read_outcome(out, pl_rd_be16(&r));
    const uint8_t both = pl_rd_u8(&r);
    out->op = both >> WHO_BITS;
    out->who = both & ((1 << WHO_BITS) - 1);
    memcpy(out->caller, pl_rd_bytes(&r, PART).p, PART);
    const bool same = memcmp(pl_rd_bytes(&r, PART).p, handle, PART) == 0;
    PL_REQUIRE(same && out->mismatch < PL_E_COUNT && out->code < PL_E_COUNT &&
                   out->op < PL_OP_COUNT && out->op != 0 && out->who < CALLERS,
               NUMBER_UNKNOWN);
    return PL_OK;
}

static void say_caller(struct pl_wr *w, const struct number *n)
{
    char digest[2 * PART + 1];
    const bool by_image = n->mismatch == PL_E_PROFILE_IMAGE;
    if (by_image && pl_span_zero(PL_ARR(n->caller))) {
        pl_wr_str(w, "attested code without a container image");
        return;
    }
    pl_hex(digest, PL_ARR(n->caller));
    pl_wr_str(w, by_image ? "attested code with the container image sha256:" : callers[n->who].was);
    pl_wr_str(w, n->who == NOBODY ? "" : digest);
    pl_wr_str(w, n->who == NOBODY ? "" : "...");
}

pl_err pl_number_said(struct pl_wr *out, const struct number *n)
{
    char code[PL_CODE_TEXT], at[PL_TIME_LEN + 1], text[160];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    char causes[PL_DENIAL_TEXT];
    const bool bare = n->code == PL_E_DENIED && !n->denial && !n->mismatch;
    pl_denial_text(causes, n->denial);
    pl_api_code(code, n->code);
    pl_time_format(at, n->at_s);
    pl_wr_str(&w, "asked ");
    pl_wr_str(&w, n->at_s ? at : "when the vault did not know the time");
    pl_wr_str(&w, " by ");
    say_caller(&w, n);
    pl_wr_u8(&w, 0);
    const struct pl_api_reason reasons[] = {
        {.effect = PL_API_EFFECT_PART,
         .so = PL_API_SO_YES,
         .text = text,
         .has_next = bare || (n->denial & PL_DENIAL_BIT(CALLER)),
         .next = callers[n->who].next},
        {.effect = PL_API_EFFECT_REFUSES,
         .so = PL_API_SO_YES,
         .text = n->denial ? causes : pl_code_text(n->mismatch ? n->mismatch : n->code)},
    };
    return pl_api_write_explained(out, &(struct pl_api_explained){.code = code,
                                                                  .op = pl_op_row(n->op)->word,
                                                                  .reasons = {reasons, 2 - bare}});
}
