/* A step of a ceremony in the request pipeline, and the signatures on its messages. */
#include "vault/member/ceremony.h"
#include "api/api.h"
#include "crypto/verified.h"
#include "policy/params.h"

#include <string.h>

const struct scheme *pl_ceremony_scheme(const struct pl_terms *terms)
{
    if (pl_type_is_rsa(terms->type))
        return pl_rsa_scheme(terms);
    if (terms->type == PL_KEY_P256)
        return pl_ecdsa_scheme(terms);
    return !pl_type_has_shares(terms->type) ? &pl_scheme_subkeys
           : pl_terms_use_dkg(terms)        ? &pl_scheme_shares
                                            : &pl_scheme_imported;
}

struct pl_span pl_ceremony_terms(const struct pl_turn *t) { return t->ceremony->terms.text; }

/* ---- Signatures ----------------------------------------------------------------------------- */

static const char label[] = "pleiad ceremony 1"; /* signed with its NUL */
enum { SIGNED_BYTES = sizeof(label) + 1 + 32 + 32 };

/* An offer covers the terms, and every later contribution the ceremony's id. A certificate and a
 * vote are only a signature, over the outcome. */
static pl_err signed_text(uint8_t out[static SIGNED_BYTES], const struct ceremony *c,
                          struct pl_crypto *crypto, enum pl_api_step step, struct pl_span data)
{
    struct pl_wr w = pl_wr_fixed(out, SIGNED_BYTES);
    pl_wr_bytes(&w, PL_ARR(label));
    pl_wr_u8(&w, (uint8_t)step);
    pl_wr_bytes(&w, step == PL_API_STEP_OPEN ? PL_ARR(c->offered) : PL_ARR(c->id));
    PL_REQUIRE(step <= PL_API_STEP_DEAL || data.n == 0, CEREMONY_SIGNATURE);
    return pl_sha256_one(crypto, out + w.n, step <= PL_API_STEP_DEAL ? data : PL_ARR(c->outcome));
}

pl_err pl_ceremony_blame(struct pl_turn *t, size_t i, pl_err e)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    char id[9];
    if (e == PL_OK)
        return e;
    t->has_culprit = true;
    memcpy(t->culprit, t->ceremony->terms.m.participants.v[i].vault_id, sizeof(t->culprit));
    pl_hex(id, pl_span(t->culprit, 4));
    pl_wr_str(&w, "the cause is vault ");
    pl_wr_str(&w, id);
    t->why.text[w.n] = 0;
    return e;
}

/* Contributions are public, and a member meets its own and the offers again in later steps. */
static pl_err verify(const struct ceremony *c, const struct pl_env *env, enum pl_api_step step,
                     size_t i, struct pl_span contribution)
{
    uint8_t text[SIGNED_BYTES];
    struct pl_crypto *remembering;
    struct pl_pub key;
    PL_TRY(pl_crypto_remembering(env->crypto, &remembering));
    PL_REQUIRE(contribution.n >= PL_CONTRIBUTION_SIGNATURE_BYTES, CEREMONY_SIGNATURE);
    const struct pl_span data = pl_without_signature(contribution);
    PL_TRY(signed_text(text, c, env->crypto, step, data));
    PL_REQUIRE(pl_signers_key(&key, c, i) == PL_OK &&
                   pl_pub_verify(remembering, &key, PL_ARR(text), contribution.p + data.n) == PL_OK,
               CEREMONY_SIGNATURE);
    return PL_OK;
}

pl_err pl_contribution_verify(struct pl_turn *t, const struct pl_env *env, enum pl_api_step step,
                              size_t i, struct pl_span contribution)
{
    return pl_ceremony_blame(t, i, verify(t->ceremony, env, step, i, contribution));
}

static pl_err sign(struct pl_wr *contribution, const struct ceremony *c, const struct pl_env *env)
{
    uint8_t text[SIGNED_BYTES];
    struct pl_crypto *remembering; /* it verifies what it signs */
    PL_TRY(pl_crypto_remembering(env->crypto, &remembering));
    PL_TRY(pl_wr_end(contribution));
    PL_TRY(signed_text(text, c, env->crypto, c->m.step, pl_wr_span(contribution)));
    uint8_t *signature = pl_wr_take(contribution, PL_CONTRIBUTION_SIGNATURE_BYTES);
    PL_REQUIRE(signature, NO_SPACE);
    return pl_priv_sign(remembering, signature, c->signer, PL_ARR(text));
}

/* ---- Reading -------------------------------------------------------------------------------- */

#define HAS(name) PL_API_BIT(ceremony, name)

static pl_err check_members(const struct ceremony *c)
{
    const bool is_new = pl_terms_are_new(&c->terms);
    const uint64_t needs[] = {
        [PL_API_STEP_OPEN] = HAS(evidence),
        [PL_API_STEP_DEAL] = HAS(offers),
        [PL_API_STEP_CERTIFY] = HAS(offers) | HAS(dealings) | (is_new ? 0 : HAS(membership)),
        [PL_API_STEP_VOTE] = HAS(session) | HAS(outcome) | HAS(certificates),
        [PL_API_STEP_COMMIT] =
            HAS(session) | HAS(outcome) | (is_new ? HAS(certificates) : HAS(votes)),
    };
    const uint64_t optional = c->m.step == PL_API_STEP_OPEN   ? HAS(statements)
                              : c->m.step == PL_API_STEP_VOTE ? HAS(votes)
                                                              : 0;
    const uint64_t has = pl_api_members(PL_API_ceremony, &c->m) & ~(HAS(step) | HAS(terms));
    const size_t counts[] = {c->m.evidence.n, c->m.offers.n, c->m.dealings.n, c->m.certificates.n,
                             c->m.votes.n};
    const uint64_t arrays[] = {HAS(evidence), HAS(offers), HAS(dealings), HAS(certificates),
                               HAS(votes)};
    PL_REQUIRE(!(needs[c->m.step] & ~has), JSON_MISSING);
    PL_REQUIRE(!(has & ~(needs[c->m.step] | optional)), USE_MEMBER);
    for (size_t i = 0; i < sizeof(arrays) / sizeof(*arrays); i++)
        PL_REQUIRE(!(has & arrays[i]) || counts[i] == c->terms.m.participants.n, JSON_LENGTH);
    return PL_OK;
}

static pl_err find_self(struct ceremony *c, const struct pl_env *env)
{
    uint8_t spki[PL_SPKI_MAX];
    const size_t n = pl_pub_to_spki(spki, &env->self->use[PL_USE_ATTESTATION]);
    for (size_t i = 0; i < c->terms.m.participants.n; i++)
        if (memcmp(c->terms.m.participants.v[i].vault_id, env->self->vault_id, HOLDER_BYTES) == 0)
            c->self = &c->terms.m.participants.v[i];
    PL_REQUIRE(c->self && pl_span_eq(c->self->key, pl_span(spki, n)), DKG_MEMBERS);
    return PL_OK;
}

static pl_err read_step(struct pl_turn *t, const struct pl_env *env, struct pl_api_in *in)
{
    struct ceremony *c = (void *)pl_arena_take(env->secrets, sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    PL_TRY(pl_api_read_ceremony(&c->m, in));
    in->body = c->m.terms;
    PL_TRY(pl_terms_read(&c->terms, env->crypto, in));
    PL_TRY(check_members(c));
    PL_TRY(find_self(c, env));
    t->ceremony = c;
    t->change.has_idem = false; /* a step is not answered twice */
    t->change.step = c->m.step;
    t->change.ceremony = c->terms.m.kind;
    t->change.use.has_input = true;
    memcpy(t->change.use.input, c->terms.sha256, sizeof(c->terms.sha256));
    return PL_OK;
}

/* A vault without a share has nothing to guard, and gets one only from dealers who do. */
static bool is_guarded(const struct pl_turn *t)
{
    struct member member;
    return t->ceremony->m.step == PL_API_STEP_OPEN &&
           (!t->record || t->ceremony->self->dealer ||
            pl_member_read(&member, t->record) != PL_OK || member.number);
}

pl_err pl_read_ceremony(struct pl_turn *t, struct pl_spans *out_statements,
                        const struct pl_env *env, struct pl_api_in *in)
{
    PL_TRY(read_step(t, env, in));
    const struct ceremony *c = t->ceremony;
    PL_REQUIRE(c->m.step != PL_API_STEP_OPEN || !pl_terms_are_new(&c->terms), CEREMONY_TERMS);
    if (!is_guarded(t))
        return PL_OK;
    *out_statements = c->m.statements;
    t->asked = c->terms.m.kind == PL_API_CEREMONY_ROTATE ? PL_OP_ROTATE : PL_OP_HAND_OVER;
    return t->asked == PL_OP_ROTATE
               ? pl_params_of_epoch(env->crypto, &t->act.params, c->terms.m.first,
                                    c->terms.m.oldest)
               : pl_params_of_reshare(env->crypto, &t->act.params, &c->terms.m);
}

/* ---- Preparing ------------------------------------------------------------------------------ */

static const uint8_t *handle_of(const struct pl_terms *terms)
{
    return pl_terms_are_new(terms) ? terms->sha256 : terms->m.handle;
}

static pl_err check_key(const struct pl_terms *terms, const struct birth *b, const uint8_t *handle)
{
    PL_REQUIRE(terms->type == b->type && memcmp(handle_of(terms), handle, PL_HANDLE_BYTES) == 0 &&
                   memcmp(terms->m.commitment, b->commitment, sizeof(b->commitment)) == 0,
               CEREMONY_TERMS);
    return PL_OK;
}

pl_err pl_prepare_member(struct pl_turn *t, const struct pl_env *env, const struct pl_api_create *m)
{
    struct pl_api_in in = {.body = m->ceremony, .scratch = env->secrets};
    const uint64_t takes = PL_API_BIT(create, ceremony) | PL_API_BIT(create, commitment) |
                           PL_API_BIT(create, policy) | PL_API_BIT(create, statements) |
                           PL_API_BIT(create, type) | PL_API_BIT(create, voucher) |
                           PL_API_BIT(create, kv);
    PL_REQUIRE(!m->exportable, KEY_THRESHOLD);
    PL_REQUIRE(!(pl_api_members(PL_API_create, m) & ~takes), USE_MEMBER);
    PL_TRY(read_step(t, env, &in));
    struct ceremony *c = t->ceremony;
    const bool imported = c->terms.m.kind == PL_API_CEREMONY_IMPORT;
    t->received = !pl_terms_are_new(&c->terms);
    PL_REQUIRE(c->m.step == PL_API_STEP_OPEN && !c->m.has_statements, CEREMONY_TERMS);
    PL_REQUIRE(c->self->member && !(t->received && c->self->dealer), CEREMONY_TERMS);
    memcpy(t->handle, handle_of(&c->terms), sizeof(t->handle));
    PL_TRY(check_key(&c->terms, &t->change.birth, t->handle));
    t->change.created = env->now;
    t->change.frozen = c->terms.m.frozen;
    t->change.birth.typed =
        (struct typed){.threshold = true,
                       .origin = imported ? PL_API_ORIGIN_IMPORTED : PL_API_ORIGIN_GENERATED,
                       .versions = 1,
                       .min_version = 1};
    PL_TRY(pl_ceremony_open(t, env));
    PL_TRY(pl_seal_version(t, env, &(struct key_version){.number = 1}, PL_LIT("")));
    PL_TRY(pl_member_seal(t, env, &c->member));
    PL_TRY(pl_seal_done(t, env));
    return pl_params_of_create(env->crypto, &t->act.params, m);
}

static pl_err set_id(struct ceremony *c, struct pl_crypto *crypto)
{
    const struct pl_span parts[] = {PL_ARR(c->terms.sha256), PL_ARR(c->session)};
    return pl_sha256(crypto, c->id, parts, 2);
}

/* Its own offer must be the one of this very opening. */
static pl_err read_offers(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct ceremony *c = t->ceremony;
    c->round = t->opened;
    PL_REQUIRE(c->round.ends_s && env->now.earliest_s <= c->round.ends_s &&
                   memcmp(c->round.binding, c->terms.sha256, sizeof(c->terms.sha256)) == 0,
               CEREMONY_CLOSED);
    PL_TRY(pl_signers_choose(t, env));
    for (size_t i = 0; i < c->m.offers.n; i++) {
        PL_TRY(pl_contribution_verify(t, env, PL_API_STEP_OPEN, i, c->m.offers.v[i]));
        PL_TRY(pl_ceremony_blame(t, i, pl_offer_read(&c->offer[i], &c->terms, c->m.offers.v[i])));
    }
    PL_TRY(pl_ceremony_scheme(&c->terms)->offer(&own, c, env));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&own), c->offer[c->self - c->terms.m.participants.v].keys),
               CEREMONY_CLOSED);
    PL_TRY(pl_ceremony_session(env->crypto, c->session, c->m.offers));
    return set_id(c, env->crypto);
}

static pl_err deal(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    struct member next = c->member;
    PL_REQUIRE(c->self->dealer, DKG_MEMBERS);
    PL_REQUIRE(!c->round.used, CEREMONY_CLOSED);
    c->round.used = true;
    const struct scheme *scheme = pl_ceremony_scheme(&c->terms);
    PL_TRY(scheme->prepare ? scheme->prepare(t, env) : PL_OK);
    if (pl_terms_are_new(&c->terms))
        return PL_OK;
    PL_TRY(pl_ceremony_may_deal(c));
    PL_TRY(pl_ceremony_check_latest(t));
    PL_TRY(pl_ceremony_check_policy(t, env)); /* a later one may not accept the new members */
    memcpy(next.dealt, c->id, sizeof(c->id));
    next.signers[SIGNERS_DEALT] = c->signers;
    return pl_member_rewrite(t, env, &next, true);
}

static pl_err prepare_step(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    if (c->m.step == PL_API_STEP_OPEN)
        return pl_ceremony_open(t, env);
    if (c->m.step <= PL_API_STEP_CERTIFY) {
        PL_TRY(read_offers(t, env));
        return c->m.step == PL_API_STEP_DEAL ? deal(t, env) : pl_ceremony_certify(t, env);
    }
    memcpy(c->session, c->m.session, sizeof(c->session));
    memcpy(c->outcome, c->m.outcome, sizeof(c->outcome));
    PL_TRY(set_id(c, env->crypto));
    return c->m.step == PL_API_STEP_VOTE ? pl_ceremony_vote(t, env) : pl_ceremony_commit(t, env);
}

pl_err pl_prepare_ceremony(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    PL_TRY(pl_member_read(&c->member, t->record));
    PL_TRY(check_key(&c->terms, &t->record->birth, t->record->handle));
    PL_REQUIRE(pl_terms_are_new(&c->terms) == (t->record->state == PL_STATE_PREPARED),
               CEREMONY_CLOSED);
    t->change.use.version = t->record->birth.typed.versions;
    t->change.min_version = t->record->birth.typed.min_version;
    PL_TRY(pl_ceremony_check_freeze(t));
    PL_TRY(prepare_step(t, env));
    return t->sealed.n ? pl_seal_done(t, env) : PL_OK;
}

/* ---- Under the mutex ------------------------------------------------------------------------ */

static bool allows(const struct pl_turn *t, enum pl_op op)
{
    struct pl_facts f = t->facts;
    f.op = op;
    return pl_policy_evaluate(t->policy->policy, &f, NULL).verdict == PL_ALLOW;
}

/* A key whose versions are all fresh takes at most its limit on epochs in seven days. A skip must
 * not use up the remaining numbers at once, which would leave the owners no rotation. */
static bool skips_near_the_end(const struct pl_turn *t)
{
    const struct pl_terms *terms = &t->ceremony->terms;
    return t->asked == PL_OP_ROTATE && !pl_type_derives(terms->type) &&
           terms->m.first > PL_LIMIT_THRESHOLD_VERSIONS / 4 * 3;
}

pl_err pl_check_ceremony(struct pl_vault *v, struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    if (c->forced)
        PL_REQUIRE(allows(t, PL_OP_ACTIVATE), RESHARE_OWNERS);
    if (c->drops_early && c->m.step == PL_API_STEP_OPEN && !allows(t, PL_OP_ACTIVATE))
        return pl_ceremony_refuse_early_drop(t);
    if (skips_near_the_end(t) && !allows(t, PL_OP_ACTIVATE))
        return pl_turn_refuse(t, PL_FAIL(RESHARE_OWNERS),
                              "the rotation skips to one of the key's last version numbers; have "
                              "its owners approve that");
    /* A quota counts one rotation, whereas a skip uses up any number of versions. */
    if (t->asked == PL_OP_ROTATE && c->terms.m.has_first && t->counted)
        PL_REQUIRE(allows(t, PL_OP_ACTIVATE), RESHARE_OWNERS);
    if (t->call.op == PL_OP_CREATE && c->terms.m.kind != PL_API_CEREMONY_GENERATE)
        PL_REQUIRE(allows(t, t->received ? PL_OP_RECEIVE : PL_OP_IMPORT), DENIED);
    return c->round.ends_s ? pl_open_rounds_reserve_ceremony(v, handle_of(&c->terms)) : PL_OK;
}

void pl_commit_ceremony(struct pl_vault *v, const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    struct round round = c->closes ? (struct round){0} : c->round;
    if (c->m.step == PL_API_STEP_OPEN) {
        round.forced =
            c->terms.m.has_absent && t->asked == PL_OP_HAND_OVER && allows(t, PL_OP_ACTIVATE);
        round.drops_early = c->drops_early;
    }
    /* Whoever repeats an old vote or commit does not end a later ceremony. */
    if (c->m.step <= PL_API_STEP_CERTIFY || t->sealed.n)
        pl_open_rounds_set_ceremony(v, handle_of(&c->terms), &round);
}

/* ---- Under the permit ----------------------------------------------------------------------- */

static pl_err write_offer(struct pl_wr *out, const struct ceremony *c, const struct pl_env *env)
{
    struct pl_wr key PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    PL_TRY(pl_ceremony_scheme(&c->terms)->offer(&key, c, env));
    pl_wr_vec(out, pl_wr_span(&key));
    pl_wr_vec(out, c->member.promised);
    return pl_wr_end(out);
}

/* Logging the step has replaced the record from which the member's state borrowed. */
static pl_err write_dealing(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    PL_TRY(pl_member_read(&t->ceremony->member, t->record));
    pl_membership_drop(&t->ceremony->member.of, (uint32_t)t->ceremony->terms.m.oldest);
    return pl_ceremony_scheme(&t->ceremony->terms)->deal(out, t, env);
}

/* Only a frozen dealer vouches for a frozen member, so whoever relays cannot freeze a new one.
 * Likewise, only a dealer with the terms' policy vouches for a member with that policy. */
static bool vouches(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    return t->asked == PL_OP_HAND_OVER && c->self->dealer && !c->self->has_policy &&
           (!c->terms.m.frozen || t->record->state == PL_STATE_FROZEN);
}

pl_err pl_finish_ceremony(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                          struct pl_span statement, struct pl_wr *body)
{
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct pl_wr voucher PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_KEY_LIST_BYTES);
    const struct ceremony *c = t->ceremony;
    const enum pl_api_step step = c->m.step;
    if (step == PL_API_STEP_OPEN)
        PL_TRY(write_offer(&data, c, env));
    if (step == PL_API_STEP_OPEN && vouches(t))
        PL_TRY(pl_voucher_write(&voucher, t, env, c->terms.text));
    if (step == PL_API_STEP_DEAL)
        PL_TRY(write_dealing(&data, t, env));
    if (step != PL_API_STEP_COMMIT)
        PL_TRY(sign(&data, c, env));
    struct pl_api_contribution m = {.has_data = data.n > 0,
                                    .data = pl_wr_span(&data),
                                    .index = p->index,
                                    .has_outcome = step == PL_API_STEP_CERTIFY,
                                    .has_session = step == PL_API_STEP_CERTIFY,
                                    .has_statement = statement.n > 0,
                                    .statement = statement,
                                    .has_voucher = voucher.n > 0,
                                    .voucher = pl_wr_span(&voucher)};
    memcpy(m.outcome, c->outcome, sizeof(m.outcome));
    memcpy(m.session, c->session, sizeof(m.session));
    return pl_api_write_contribution(body, &m);
}
