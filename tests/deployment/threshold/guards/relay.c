/* The relay of a ceremony, and what it can forge with the broken vault's keys. */
#include "relay.h"
#include "crypto/hpke.h"
#include "policy/transfer.h"
#include "threshold/dealing.h"
#include "threshold/internal.h"
#include "deployment/threshold/rsa_key.h"
#include "vault/member/ceremony.h"

#include <string.h>

static struct pl_env env_of(unsigned v)
{
    struct world *w = &vault[v];
    return (struct pl_env){.crypto = w->c,
                           .keys = &w->keys,
                           .self = &w->self,
                           .secrets = &w->secrets,
                           .now = {w->now_s, w->now_s}};
}

/* ---- The terms ------------------------------------------------------------------------------ */

struct pl_api_participant *participant_of(struct relay *r, unsigned v)
{
    uint8_t spki[PL_SPKI_MAX];
    for (size_t i = 0; i < r->m.participants.n; i++)
        if (r->vault[i] == v)
            return &r->participant[i];
    r->vault[r->m.participants.n] = v;
    struct pl_api_participant *p = &r->participant[r->m.participants.n++];
    p->key = kept(pl_span(spki, pl_pub_to_spki(spki, &vault[v].self.use[PL_USE_ATTESTATION])));
    memcpy(p->vault_id, vault[v].self.vault_id, sizeof(p->vault_id));
    CHECK_OK(pl_sha256_one(vault->c, p->machine,
                           pl_span(evidence[v].platform_id, evidence[v].platform_id_n)));
    return p;
}

static void plan(struct relay *r, const char *type, unsigned k, const char *dealers,
                 const char *members)
{
    static uint64_t ceremonies;
    struct pl_policy *policy = NULL;
    *r = (struct relay){.m = {.date = vault->now_s,
                              .min_version = 1,
                              .participants = {r->participant, 0},
                              .has_policy = true,
                              .threshold = k,
                              .type = type}};
    test_fill(r->m.nonce, sizeof(r->m.nonce), ++ceremonies);
    CHECK_OK(pl_policy_load(&policy, vault->c, pl_span_str(policy_at(0)), NULL));
    CHECK_OK(pl_policy_shared_sha256(vault->c, r->m.policy, policy, NULL));
    pl_policy_free(policy);
    for (size_t i = 0; dealers[i]; i++)
        if (dealers[i] != '-') {
            struct pl_api_participant *p = participant_of(r, (unsigned)(dealers[i] - '0'));
            p->has_dealer = true;
            p->dealer = i + 1;
        }
    for (size_t i = 0; members[i]; i++) {
        struct pl_api_participant *p = participant_of(r, (unsigned)(members[i] - '0'));
        p->has_member = true;
        p->member = i + 1;
    }
}

void name_own_policy(struct relay *r, const char *vaults)
{
    EACH_VAULT(v, vaults)
    {
        struct pl_api_participant *p = participant_of(r, v);
        p->has_policy = true;
        memcpy(p->policy, r->m.policy, sizeof(p->policy));
    }
}

void plan_key(struct relay *r, const char *type, unsigned k, const char *members)
{
    plan(r, type, k, members, members);
    r->m.kind = PL_API_CEREMONY_GENERATE;
}

void make_import(struct relay *r, struct pl_span sharing)
{
    r->m.kind = PL_API_CEREMONY_IMPORT;
    r->m.has_sharing = true;
    r->m.sharing = kept(sharing);
    for (size_t i = 0; i < r->m.participants.n; i++) {
        r->participant[i].has_dealer = false;
        r->participant[i].dealer = 0;
    }
}

void leave_vacant(struct relay *r, const char *vaults)
{
    r->m.has_vacancies = true;
    r->m.vacancies = (struct pl_spans){r->absent, 0};
    EACH_VAULT(v, vaults)
    r->absent[r->m.vacancies.n++] = PL_ARR(vault[v].self.vault_id);
}

struct pl_span membership_at(unsigned v)
{
    struct pl_api_ceremony_state state = {0};
    CHECK_OK(world_call(&vault[v], &owner, "GET", key_path("/ceremony"), NULL, NULL));
    answer_of(v, PL_API_ceremony_state, &state);
    return state.membership;
}

void plan_reshare(struct relay *r, unsigned k, const char *dealers, const char *members)
{
    const struct pl_span membership =
        membership_at((unsigned)(dealers[strspn(dealers, "-")] - '0'));
    struct pl_membership old;
    CHECK_OK(pl_membership_read(&old, membership));
    plan(r, pl_key_type_word(old.type), k, dealers, members);
    r->m.kind = PL_API_CEREMONY_RESHARE;
    r->m.has_handle = r->m.has_previous = true;
    r->m.votes = pl_reshare_quorum(&(struct pl_threshold_key){.k = old.k, .n = old.n});
    r->m.has_latest = !pl_type_derives(old.type);
    r->m.latest = old.epochs;
    r->membership = membership;
    memcpy(r->m.handle, handle, sizeof(handle));
    CHECK_OK(pl_sha256_one(vault->c, r->m.previous, membership));
}

void plan_forced(struct relay *r, unsigned k, const char *dealers, const char *members)
{
    struct pl_membership old;
    plan_reshare(r, k, dealers, members);
    CHECK_OK(pl_membership_read(&old, r->membership));
    r->m.votes = old.k;
    r->m.has_absent = true;
    r->m.absent.v = r->absent;
    for (unsigned i = 0; dealers[i]; i++)
        if (dealers[i] == '-')
            r->absent[r->m.absent.n++] = pl_span(pl_membership_id(&old, i + 1), 32);
}

void plan_rotation(struct relay *r, unsigned k, const char *members)
{
    plan_reshare(r, k, members, members);
    r->m.kind = PL_API_CEREMONY_ROTATE;
    r->m.has_policy = false;
}

/* What follows from the terms and the offers. */
struct names {
    struct pl_terms terms; /* only its text and digest */
    uint8_t session[32], id[32];
};

static struct pl_spans in_order(struct pl_span out[static VAULTS], const struct relay *r,
                                enum pl_api_step which)
{
    for (size_t i = 0; i < r->m.participants.n; i++)
        out[i] = r->data[which][r->vault[i]];
    return (struct pl_spans){out, r->m.participants.n};
}

static struct names names_of(const struct relay *r)
{
    struct names n = {.terms.text = pl_span_str(text_of(PL_API_terms, &r->m))};
    struct pl_span offers[VAULTS];
    CHECK_OK(pl_sha256_one(vault->c, n.terms.sha256, n.terms.text));
    CHECK_OK(pl_ceremony_session(vault->c, n.session, in_order(offers, r, OPEN)));
    CHECK_OK(pl_sha256(vault->c, n.id, PL_PARTS(PL_ARR(n.terms.sha256), PL_ARR(n.session))));
    return n;
}

/* ---- The steps ------------------------------------------------------------------------------ */

struct pl_span import_offer(unsigned v)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_wr key PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    const struct pl_env env = env_of(v);
    const uint8_t certificate = (uint8_t)v;
    CHECK_OK(pl_key_list_make(env.crypto, &list, env.self, &env.keys->identity));
    CHECK_OK(pl_import_key(&key, &env, PL_OFFER_HYBRID));
    const struct pl_api_import_offer m = {.certificate = pl_span(&certificate, 1),
                                          .import_key = pl_wr_span(&key),
                                          .key_list = pl_wr_span(&list)};
    return pl_span_str(text_of(PL_API_import_offer, &m));
}

static pl_err send_step(const struct relay *r, const struct pl_api_ceremony *m, unsigned v)
{
    const char *text = text_of(PL_API_ceremony, m);
    if (m->step != OPEN || pl_vault_find(vault[v].vault, handle))
        return post(v, "/ceremony", text);
    const struct pl_api_create create = {.has_ceremony = true,
                                         .ceremony = pl_span_str(text),
                                         .has_commitment = true,
                                         .has_fault_check = r->fault_check,
                                         .fault_check = r->fault_check,
                                         .policy = pl_span_str(policy_at(v)),
                                         .type = r->m.type};
    struct pl_peer *const relay = caller;
    caller = &owner;
    const pl_err e = call(v, "POST", "/v1/keys", text_of(PL_API_create, &create));
    caller = relay;
    return e;
}

pl_err step(struct relay *r, enum pl_api_step which, unsigned v)
{
    struct pl_span list[PL_API_step_end + 1][VAULTS], statement = pl_span_str(r->statement);
    const struct names names = names_of(r);
    const bool is_new = !r->m.has_handle;
    struct pl_api_contribution got = {0};
    struct pl_api_ceremony m = {
        .has_certificates = which == VOTE || (which == COMMIT && is_new),
        .certificates = in_order(list[CERTIFY], r, CERTIFY),
        .has_dealings = which == CERTIFY,
        .dealings = in_order(list[DEAL], r, DEAL),
        .has_evidence = which == OPEN,
        .evidence = {list[PL_API_step_end], r->m.participants.n},
        .has_membership = which == CERTIFY && !is_new,
        .membership = r->membership,
        .has_offers = which == DEAL || which == CERTIFY,
        .offers = in_order(list[OPEN], r, OPEN),
        .has_outcome = which >= VOTE,
        .has_session = which >= VOTE,
        .has_statements = which == OPEN && r->statement,
        .statements = {&statement, 1},
        .step = which,
        .terms = names.terms.text,
        .has_votes = which == COMMIT ? !is_new : which == VOTE && r->shows_votes,
        .votes = in_order(list[VOTE], r, VOTE),
    };
    for (size_t i = 0; which == OPEN && i < r->m.participants.n; i++)
        list[PL_API_step_end][i] = import_offer(r->vault[i]);
    memcpy(m.outcome, r->outcome, sizeof(m.outcome));
    memcpy(m.session, names.session, sizeof(m.session));
    memcpy(handle, is_new ? names.terms.sha256 : r->m.handle, sizeof(handle));
    PL_TRY(send_step(r, &m, v));
    answer_of(v, PL_API_contribution, &got);
    r->data[which][v] = got.data;
    if (which == CERTIFY)
        memcpy(r->outcome, got.outcome, sizeof(r->outcome));
    return PL_OK;
}

pl_err steps(struct relay *r, enum pl_api_step which, const char *vaults)
{
    EACH_VAULT(v, vaults)
    PL_TRY(step(r, which, v));
    return PL_OK;
}

static bool has_part(const struct relay *r, size_t i, enum pl_api_step which)
{
    if (which == DEAL || which == VOTE)
        return r->participant[i].dealer && (which == DEAL || r->m.has_handle);
    return which != CERTIFY || r->participant[i].member;
}

pl_err run(struct relay *r, enum pl_api_step first, enum pl_api_step last)
{
    for (enum pl_api_step which = first; which <= last; which++)
        for (size_t i = 0; i < r->m.participants.n; i++)
            PL_TRY(has_part(r, i, which) ? step(r, which, r->vault[i]) : PL_OK);
    for (size_t i = 0; last == COMMIT && !r->m.has_handle && i < r->m.participants.n; i++)
        PL_TRY(post(r->vault[i], "/activate", NULL));
    return PL_OK;
}

pl_err run_all(struct relay *r) { return run(r, OPEN, COMMIT); }

void start_with_key(const char *type)
{
    struct relay r;
    start();
    plan_key(&r, type, 2, "0123");
    CHECK_OK(run_all(&r));
}

/* ---- Forgeries ------------------------------------------------------------------------------ */

void forge(struct relay *r, enum pl_api_step which, unsigned v, struct pl_span data)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    const struct names names = names_of(r);
    pl_wr_bytes(&text, PL_ARR("pleiad ceremony 1"));
    pl_wr_u8(&text, (uint8_t)which);
    pl_wr_bytes(&text, which == OPEN ? PL_ARR(names.terms.sha256) : PL_ARR(names.id));
    CHECK_OK(pl_sha256_one(vault->c, pl_wr_take(&text, PL_SHA256_BYTES),
                           which <= DEAL ? data : PL_ARR(r->outcome)));
    pl_wr_bytes(&out, data);
    CHECK_OK(pl_priv_sign(vault->c, pl_wr_take(&out, PL_CONTRIBUTION_SIGNATURE_BYTES),
                          &vault[BROKEN].keys.use[PL_USE_ATTESTATION], pl_wr_span(&text)));
    r->data[which][v] = kept(pl_wr_span(&out));
}

struct pl_wr unsigned_copy(const struct relay *r, enum pl_api_step which)
{
    struct pl_wr w = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    pl_wr_bytes(&w, pl_without_signature(r->data[which][BROKEN]));
    return w;
}

static struct pl_span offered_key(const struct relay *r, unsigned v)
{
    struct pl_rd offer = pl_rd(r->data[OPEN][v]);
    struct pl_rd keys = pl_rd(pl_rd_vec(&offer, PL_LIMIT_BODY_BYTES));
    if (strcmp(r->m.type, "p256") == 0)
        pl_rd_bytes(&keys, PL_X25519_BYTES + PL_ECDSA_PROMISE_BYTES);
    return pl_rd_bytes(&keys, pl_rd_left(&keys));
}

void opening_secret(uint8_t *out, size_t n, unsigned v, struct pl_span label)
{
    const struct pl_env env = env_of(v);
    struct round round;
    pl_open_rounds_get_ceremony(&round, vault[v].vault, handle);
    CHECK_OK(pl_round_secret(out, n, &env, &round, label));
}

static void start_dkg(struct pl_dkg *out, const struct relay *r)
{
    const struct names names = names_of(r);
    uint8_t session[sizeof(names.id) + 4] = {[sizeof(session) - 1] = 1}; /* of version 1 */
    struct pl_dkg_terms terms = {.session = PL_ARR(session), .k = (unsigned)r->m.threshold};
    struct pl_membership old;
    struct pl_threshold_key sharing;
    memcpy(session, names.id, sizeof(names.id));
    for (size_t i = 0; i < r->m.participants.n; i++) {
        const struct pl_api_participant *p = &r->participant[i];
        const uint8_t *key = offered_key(r, r->vault[i]).p;
        terms.n += p->has_member;
        if (p->member)
            memcpy(terms.member_key[p->member - 1], key, PL_POINT_BYTES);
        if (p->dealer && r->m.has_handle) {
            memcpy(terms.dealer_key[p->dealer - 1], key, PL_POINT_BYTES);
            terms.dealers |= pl_member((unsigned)p->dealer);
        }
    }
    if (r->m.has_handle && CHECK_OK(pl_membership_read(&old, r->membership))) {
        pl_threshold_key_load(&sharing, old.n, pl_membership_version(&old, 1).pub);
        terms.old = &sharing;
    }
    CHECK_OK(pl_dkg_start(out, &terms));
}

void forge_dealing(struct relay *r, unsigned k, uint8_t seed, uint8_t offset)
{
    struct pl_wr dealing PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    const struct pl_scalar added = pl_scalar_of(offset);
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    struct pl_scalar secret, share, constant;
    struct pl_point public_key;
    struct pl_dkg dkg;
    opening_secret(entropy, sizeof(entropy), BROKEN, PL_LIT("ceremony key"));
    pl_dkg_ceremony_key(&secret, &public_key, entropy);
    start_dkg(&dkg, r);
    dkg.k = k;
    if (r->m.has_handle) {
        CHECK_OK(pl_scalar_read(&share, stored_secret(BROKEN).p));
        pl_lagrange(&constant, dkg.dealers, (unsigned)participant_of(r, BROKEN)->dealer);
        pl_scalar_mul(&constant, &constant, &share);
        pl_scalar_add(&constant, &constant, &added);
    }
    CHECK_OK(pl_dealing_write(&dealing, &dkg, &secret, r->m.has_handle ? &constant : NULL,
                              pl_span(&seed, 1), PL_LIT("")));
    forge(r, DEAL, BROKEN, pl_wr_span(&dealing));
}

void seal_box(struct pl_wr *out, struct relay *r, unsigned dealer, unsigned v,
              struct pl_span secret)
{
    uint8_t info[PL_DEALING_INFO_BYTES], entropy[PL_HPKE_ENTROPY_BYTES];
    const struct names names = names_of(r);
    const struct pl_hpke_binding binding = {
        .info = pl_dealing_info(info, &names.terms, names.session, dealer,
                                (unsigned)participant_of(r, v)->member)};
    struct pl_hpke_public to;
    test_fill(entropy, sizeof(entropy), v);
    pl_hpke_choose(vault->c, &to, offered_key(r, v).p, PL_LIT(""));
    pl_wr_u8(out, (uint8_t)to.kem);
    CHECK_OK(pl_hpke_seal(vault->c, pl_wr_take(out, secret.n + pl_hpke_overhead(to.kem)), &to,
                          entropy, &binding, secret));
}

static void deal_secret(struct relay *r, unsigned v, struct pl_span prefix, struct pl_span secret)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    pl_wr_bytes(&out, prefix);
    seal_box(&out, r, 0, v, secret);
    r->data[DEAL][v] = kept(pl_wr_span(&out));
}

void deal_imported(struct relay *r, unsigned v, const struct pl_threshold_share *share)
{
    deal_secret(r, v, PL_LIT(""), PL_ARR(share->secret.bytes));
}

void deal_imported_rsa(struct relay *r, const struct rsa_key *key, const char *members)
{
    uint8_t commitment[PL_RSA_COMMITMENT_BYTES];
    const struct pl_span announcement = pl_wr_span(&key->announcement);
    CHECK_OK(pl_rsa_commit(key->c, commitment, &key->shape, announcement));
    plan(r, key->shape.row->word, key->shape.k, "", members);
    r->m.kind = PL_API_CEREMONY_IMPORT;
    r->m.has_sharing = true;
    r->m.sharing = kept(PL_ARR(commitment));
    CHECK_OK(run(r, OPEN, OPEN));
    for (size_t i = 0; members[i]; i++)
        deal_secret(r, r->vault[i], announcement, pl_wr_span(&key->held[i]));
}
