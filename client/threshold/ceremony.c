#include "client/threshold/ceremony.h"
#include "client/hsm/attempts.h"
#include "client/hsm/verdict.h"

#include <stdlib.h>
#include <string.h>

enum { STEPS = PL_API_step_end };

/* The messages of one ceremony. */
struct pl_relay {
    struct pl_replica replica[PL_PARTICIPANTS_MAX];
    uint64_t reachable, dealers, members;
    char path[96];
    struct pl_wr text;
    struct pl_parsed memory;
    struct pl_dealer *dealer;
    struct pl_party_offers offers;
    struct pl_span evidence[PL_PARTICIPANTS_MAX];
    struct pl_span data[STEPS][PL_PARTICIPANTS_MAX]; /* these borrow from `kept` */
    struct pl_span voucher;
    uint8_t session[32], outcome[32];
    bool has_outcome;
    bool shows_freeze; /* the members that do not deal have voted, since they are frozen */
    unsigned failures; /* in the last step */
    bool unconfirmed, unwitnessed; /* some of those were OUTCOME_UNKNOWN, or WITNESSES_AWAY */
    bool met_freeze;               /* some vault has refused a step because of its copy's state */
    struct pl_hsm_result *kept[2 * STEPS * PL_PARTICIPANTS_MAX];
    size_t kept_n;
};

static uint64_t bit(size_t party) { return UINT64_C(1) << party; }

void pl_ceremony_free(struct pl_ceremony *c)
{
    struct pl_relay *r = c->relay;
    if (!r)
        return;
    pl_party_offers_free(&r->offers);
    for (size_t i = 0; i < r->kept_n; i++)
        pl_hsm_result_free(r->kept[i]);
    pl_wr_free(&r->text);
    pl_parsed_free(&r->memory);
    pl_dealer_free(r->dealer);
    free(r);
    c->relay = NULL;
}

/* ---- One step ------------------------------------------------------------------------------- */

static pl_err keep(struct pl_span *out, struct pl_relay *r, struct pl_span bytes)
{
    if (bytes.n == 0)
        return PL_OK;
    PL_ASSERT(r->kept_n < sizeof(r->kept) / sizeof(struct pl_hsm_result *));
    const struct pl_hsm_result *copy = r->kept[r->kept_n++] = pl_result_new(bytes, 0);
    *out = pl_result_span(copy);
    return copy->error;
}

static pl_err take(struct pl_ceremony *c, enum pl_api_step step, size_t i,
                   const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_relay *r = c->relay;
    struct pl_api_contribution m;
    PL_TRY(pl_parse_answer(&parsed, PL_API_contribution, &m, answer));
    PL_TRY(keep(&r->data[step][i], r, m.data));
    PL_TRY(r->voucher.n ? PL_OK : keep(&r->voucher, r, m.voucher));
    PL_TRY(step == PL_API_STEP_COMMIT ? keep(&c->statement[i], r, m.statement) : PL_OK);
    if (step != PL_API_STEP_CERTIFY)
        return PL_OK;
    PL_REQUIRE(!r->has_outcome || memcmp(r->outcome, m.outcome, sizeof(m.outcome)) == 0,
               DKG_CERTIFICATE);
    r->has_outcome = true;
    memcpy(r->outcome, m.outcome, sizeof(m.outcome));
    return PL_OK;
}

/* A vault names the participant whose contribution or evidence it refuses. The client has just
 * verified all evidence, so a vault that finds it untimely has the wrong clock itself. */
static void find_culprit(struct pl_ceremony *c, size_t failed, pl_err e)
{
    const struct pl_diagnosis diagnosis = pl_failure_diagnosis(e);
    c->culprit = failed;
    for (size_t i = 0; diagnosis.cause != PL_API_CAUSE_CLOCK && i < c->parties; i++)
        if (pl_diagnosis_blames(&diagnosis, c->party[i].place.vault_id)) {
            c->culprit = i;
            c->accused = pl_err_is_about(e, PL_TOPIC_DEALING);
        }
}

static pl_err write_open(struct pl_wr *body, struct pl_api_ceremony m, const struct pl_ceremony *c,
                         size_t i)
{
    struct pl_statements s PL_CLEANUP(pl_statements_free) = {.vault = &c->relay->replica[i]};
    struct pl_wr inner PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    const struct pl_party *p = &c->party[i];
    if (!p->policy.n) {
        PL_TRY(pl_statements_for(&s, c->hsm, NULL, 0, &c->approved));
        m.has_statements = s.n > 0;
        m.statements = (struct pl_spans){s.carrier, s.n};
        return pl_api_write_ceremony(body, &m);
    }
    PL_TRY(pl_api_write_ceremony(&inner, &m));
    struct pl_api_create create = {.has_ceremony = true,
                                   .ceremony = pl_wr_span(&inner),
                                   .has_commitment = true,
                                   .policy = p->policy,
                                   .has_statements = p->grant.n > 0,
                                   .statements = {&p->grant, p->grant.n > 0},
                                   .type = c->m.type,
                                   .has_voucher = c->relay->voucher.n > 0,
                                   .voucher = c->relay->voucher};
    create.has_kv = create.kv = c->kv;
    memcpy(create.commitment, c->m.commitment, sizeof(create.commitment));
    return pl_api_write_create(body, &create);
}

static pl_err write_step(struct pl_wr *body, const struct pl_ceremony *c, enum pl_api_step step,
                         size_t i)
{
    struct pl_wr share PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_span dealt[PL_PARTICIPANTS_MAX] = {{0}};
    const struct pl_relay *r = c->relay;
    const bool is_new = pl_terms_are_new(&c->terms), certifies = step == PL_API_STEP_CERTIFY;
    struct pl_api_ceremony m = {
        .has_certificates = step == PL_API_STEP_VOTE || (step == PL_API_STEP_COMMIT && is_new),
        .certificates = {r->data[PL_API_STEP_CERTIFY], c->parties},
        .has_dealings = certifies,
        .dealings = {r->dealer ? dealt : r->data[PL_API_STEP_DEAL], c->parties},
        .has_evidence = step == PL_API_STEP_OPEN,
        .evidence = {r->evidence, c->parties},
        .has_membership = certifies && !is_new,
        .membership = c->membership,
        .has_offers = step == PL_API_STEP_DEAL || certifies,
        .offers = {r->data[PL_API_STEP_OPEN], c->parties},
        .has_outcome = step >= PL_API_STEP_VOTE,
        .has_session = step >= PL_API_STEP_VOTE,
        .step = step,
        .terms = c->terms.text,
        .has_votes = step == PL_API_STEP_COMMIT ? !is_new : r->shows_freeze,
        .votes = {r->data[PL_API_STEP_VOTE], c->parties}};
    memcpy(m.outcome, r->outcome, sizeof(m.outcome));
    memcpy(m.session, r->session, sizeof(m.session));
    if (step == PL_API_STEP_OPEN)
        return write_open(body, m, c, i);
    PL_TRY(certifies && r->dealer ? pl_dealer_seal(&share, r->dealer, c, m.offers, i) : PL_OK);
    dealt[i] = pl_wr_span(&share);
    return pl_api_write_ceremony(body, &m);
}

struct step {
    struct pl_round round;
    struct pl_round_request each[PL_PARTICIPANTS_MAX];
    struct pl_wr body[PL_PARTICIPANTS_MAX];
};

static void step_free(struct step *s)
{
    pl_round_free(&s->round);
    for (size_t i = 0; i < PL_PARTICIPANTS_MAX; i++)
        pl_wr_free(&s->body[i]);
}

/* Every participant that was asked must take the step. *out_done: those that did. */
static pl_err take_all(uint64_t *out_done, struct pl_ceremony *c, enum pl_api_step step,
                       const struct pl_round *round)
{
    struct {
        struct pl_failure failure;
        size_t party;
    } *asked PL_CLEANUP(pl_heap_cleanup) = calloc(c->parties + 1, sizeof(*asked));
    struct pl_standings answers = {.of_team = c->hsm->anchor->team};
    PL_REQUIRE(asked, NO_MEMORY);
    c->relay->failures = 0;
    c->relay->unconfirmed = c->relay->unwitnessed = false;
    for (size_t i = 0; i < c->parties; i++) {
        if (!round->answer[i])
            continue;
        pl_hsm_enter();
        const pl_err e = take(c, step, i, round->answer[i]);
        *out_done |= e == PL_OK ? bit(i) : 0;
        c->relay->failures += e != PL_OK;
        c->relay->unconfirmed |= pl_err_code(e) == PL_E_OUTCOME_UNKNOWN;
        c->relay->unwitnessed |= pl_err_code(e) == PL_E_WITNESSES_AWAY;
        c->relay->met_freeze |= pl_err_code(e) == PL_E_STATE;
        asked[answers.n].party = i;
        pl_failure_keep(&asked[answers.n].failure, e);
        pl_standings_add(&answers, pl_judge(e, 0, false));
    }
    const struct pl_round_verdict v = pl_verdict_of(&answers, answers.n);
    if (v.kind == PL_VERDICT_DONE)
        return PL_OK;
    asked[v.at].failure.error = v.error;
    find_culprit(c, asked[v.at].party, pl_failure_restore(&asked[v.at].failure));
    return v.error;
}

static pl_err run_step(uint64_t *out_done, struct pl_ceremony *c, enum pl_api_step step,
                       uint64_t parties)
{
    struct step s PL_CLEANUP(step_free) = {.round = {.replica = c->relay->replica,
                                                     .vaults = parties & c->relay->reachable,
                                                     .method = "POST",
                                                     .path = c->relay->path,
                                                     .deadline_ms = c->approved.deadline_ms,
                                                     .as = c->as,
                                                     .repeatable = step >= PL_API_STEP_VOTE,
                                                     .idempotent = step == PL_API_STEP_COMMIT,
                                                     .once = step < PL_API_STEP_VOTE}};
    s.round.each = s.each;
    s.round.meanwhile = c->while_opening;
    c->while_opening.run = NULL;
    for (size_t i = 0; i < c->parties; i++) {
        if (!(s.round.vaults & bit(i)))
            continue;
        const bool creates = step == PL_API_STEP_OPEN && c->party[i].policy.n;
        s.body[i] = pl_wr_heap(PL_NET_REQUEST_MAX);
        PL_TRY(write_step(&s.body[i], c, step, i));
        s.each[i] = (struct pl_round_request){.path = creates ? "/v1/keys" : NULL,
                                              .body = pl_wr_span(&s.body[i])};
        if (step == PL_API_STEP_OPEN && !creates && c->approved.approvals)
            s.round.as = PL_AS_CALLER; /* the approvals name that key */
    }
    PL_TRY(pl_round_run(&s.round, c->hsm));
    return take_all(out_done, c, step, &s.round);
}

static pl_err run_at_all(struct pl_ceremony *c, enum pl_api_step step, uint64_t parties)
{
    uint64_t done = 0;
    return parties ? run_step(&done, c, step, parties) : PL_OK;
}

/* ---- The terms ------------------------------------------------------------------------------ */

static pl_err begin(struct pl_ceremony *c)
{
    pl_ceremony_free(c);
    PL_REQUIRE((c->relay = calloc(1, sizeof(*c->relay))), NO_MEMORY);
    c->relay->text = pl_wr_heap(PL_NET_REQUEST_MAX);
    c->committed = 0;
    c->culprit = c->parties;
    c->accused = c->opened = false;
    return PL_OK;
}

static pl_err read_terms(struct pl_ceremony *c)
{
    struct pl_relay *r = c->relay;
    const size_t size = pl_api_scratch(PL_API_terms);
    PL_TRY(pl_wr_end(&r->text));
    PL_REQUIRE((r->memory.scratch = malloc(size)), NO_MEMORY);
    struct pl_arena scratch = pl_arena(r->memory.scratch, size);
    PL_TRY(pl_terms_read(&c->terms, c->crypto,
                         &(struct pl_api_in){.body = pl_wr_span(&r->text), .scratch = &scratch}));
    c->parties = c->terms.m.participants.n;
    for (size_t i = 0; i < c->parties; i++) {
        r->dealers |= c->terms.m.participants.v[i].dealer ? bit(i) : 0;
        r->members |= c->terms.m.participants.v[i].member ? bit(i) : 0;
    }
    pl_key_path(r->path, pl_terms_are_new(&c->terms) ? c->terms.sha256 : c->terms.m.handle,
                "/ceremony");
    return PL_OK;
}

void pl_ceremony_list(struct pl_api_participant out[static PL_PARTICIPANTS_MAX],
                      struct pl_api_terms *m, const struct pl_ceremony *c)
{
    for (size_t i = 0; i < c->parties; i++) {
        const struct pl_party *p = &c->party[i];
        out[i] = (struct pl_api_participant){.has_dealer = p->dealer != 0,
                                             .dealer = p->dealer,
                                             .has_member = p->member != 0,
                                             .member = p->member,
                                             .has_owner = p->member && m->has_owner_name,
                                             .has_policy = p->lags};
        memcpy(out[i].policy, p->own_policy, sizeof(p->own_policy));
        memcpy(out[i].vault_id, p->place.vault_id, PL_ID_BYTES);
        if (out[i].has_owner)
            memcpy(out[i].owner, p->owner, sizeof(p->owner));
    }
    m->participants.v = out;
    m->participants.n = c->parties;
}

pl_err pl_party_offers_ask(struct pl_party_offers *o, struct pl_hsm *hsm,
                           const struct pl_place *place, size_t n)
{
    o->round.vaults = pl_first_vaults(n);
    o->round.path = "/v1/import-key";
    o->round.claims = calloc(n + 1, sizeof(*o->round.claims));
    o->round.self = calloc(n + 1, sizeof(*o->round.self));
    PL_REQUIRE(o->round.claims && o->round.self, NO_MEMORY);
    PL_TRY(pl_round_get(&o->round, hsm, place, n));
    o->n = n;
    return PL_OK;
}

void pl_party_offers_free(struct pl_party_offers *o)
{
    free(o->round.claims);
    free(o->round.self);
    pl_round_free(&o->round);
    *o = (struct pl_party_offers){0};
}

struct identities {
    struct pl_place place[PL_PARTICIPANTS_MAX];
    size_t at[PL_PARTICIPANTS_MAX]; /* among the offers */
    uint8_t spki[PL_PARTICIPANTS_MAX][PL_SPKI_MAX];
    struct pl_api_participant participant[PL_PARTICIPANTS_MAX];
};

/* Whether the caller has brought an offer of each party. */
static bool take_offers(struct pl_ceremony *c, struct identities *ids)
{
    struct pl_party_offers *o = &c->relay->offers;
    uint64_t found = 0;
    if (!c->offers)
        return false;
    *o = *c->offers;
    *c->offers = (struct pl_party_offers){0};
    for (size_t i = 0; i < c->parties; i++)
        for (size_t j = 0; j < o->n; j++)
            if (o->round.answer[j]->error == PL_OK &&
                memcmp(o->round.self[j].vault_id, c->party[i].place.vault_id, PL_ID_BYTES) == 0) {
                ids->at[i] = j;
                found |= bit(i);
            }
    return found == pl_first_vaults(c->parties);
}

static pl_err ask_offers(struct pl_ceremony *c, struct identities *ids)
{
    struct pl_party_offers *o = &c->relay->offers;
    pl_party_offers_free(o);
    o->round = (struct pl_round){.deadline_ms = c->approved.deadline_ms, .as = c->as};
    if (!c->m.has_handle) /* a new key needs the remaining time to do without a silent vault */
        o->round.deadline_ms = pl_round_ms(c->hsm, c->approved.deadline_ms);
    for (size_t i = 0; i < c->parties; i++) {
        ids->place[i] = c->party[i].place;
        ids->at[i] = i;
    }
    return pl_party_offers_ask(o, c->hsm, ids->place, c->parties);
}

static pl_err gather_evidence(struct pl_ceremony *c, struct identities *ids)
{
    const struct pl_round *round = &c->relay->offers.round;
    PL_TRY(take_offers(c, ids) ? PL_OK : ask_offers(c, ids));
    for (size_t i = 0; i < c->parties; i++) {
        struct pl_api_participant *p = &ids->participant[i];
        const struct pl_hsm_result *offer = round->answer[ids->at[i]];
        const struct pl_claims *claims = &round->claims[ids->at[i]];
        const struct pl_pub *key = &round->self[ids->at[i]].use[PL_USE_ATTESTATION];
        c->culprit = offer->error == PL_OK ? c->parties : i;
        PL_TRY(pl_result_check(offer));
        c->relay->evidence[i] = pl_result_span(offer);
        p->key = pl_span(ids->spki[i], pl_pub_to_spki(ids->spki[i], key));
        PL_TRY(pl_sha256_one(c->crypto, p->machine,
                             pl_span(claims->platform_id, claims->platform_id_n)));
    }
    return PL_OK;
}

static pl_err write_terms(struct pl_ceremony *c)
{
    struct identities *ids PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*ids));
    struct pl_relay *r = c->relay;
    struct pl_api_terms m = c->m;
    PL_REQUIRE(ids, NO_MEMORY);
    r->reachable = pl_first_vaults(c->parties);
    for (size_t i = 0; i < c->parties; i++)
        r->replica[i].place = c->party[i].place;
    pl_ceremony_list(ids->participant, &m, c);
    PL_TRY(gather_evidence(c, ids));
    PL_TRY(pl_entropy(m.nonce, sizeof(m.nonce)));
    PL_TRY(pl_clock_wall(&m.date));
    m.has_sharing = c->imported.n > 0;
    PL_TRY(m.has_sharing ? pl_dealer_new(&r->dealer, &m.sharing, c) : PL_OK);
    PL_TRY(pl_api_write_terms(&r->text, &m));
    return read_terms(c);
}

/* ---- The whole ------------------------------------------------------------------------------ */

static bool can_use_key(const struct pl_ceremony *c, uint64_t members)
{
    return pl_count_bits(members) >= c->terms.k;
}

/* Those that leave erase their shares only when the new ones suffice. */
static pl_err commit(struct pl_ceremony *c)
{
    const struct pl_relay *r = c->relay;
    struct pl_failure f;
    pl_failure_keep(&f, run_step(&c->committed, c, PL_API_STEP_COMMIT, r->members));
    if (can_use_key(c, c->committed))
        (void)!run_at_all(c, PL_API_STEP_COMMIT, r->dealers & ~r->members);
    return pl_failure_restore(&f);
}

static bool is_quorum(const struct pl_ceremony *c, uint64_t voted)
{
    return pl_count_bits(voted) >= c->terms.m.votes;
}

/* A dealer that was frozen after it dealt votes only once the other members show that they are
 * frozen too (core/vault/member/frozen.c). Returns the dealers that have then voted. */
static uint64_t vote_despite_freeze(struct pl_ceremony *c, uint64_t dealers)
{
    struct pl_relay *r = c->relay;
    const uint64_t others = r->members & ~r->dealers;
    uint64_t frozen = 0, voted = 0;
    (void)!run_step(&frozen, c, PL_API_STEP_VOTE, others);
    r->shows_freeze = frozen == others;
    if (r->shows_freeze)
        (void)!run_step(&voted, c, PL_API_STEP_VOTE, dealers);
    return voted;
}

/* A dealer that has voted no longer uses its share, and new terms cannot help then. So while a slow
 * disk or witness withholds votes that may have been cast, or delays the rest, those dealers are
 * asked again. Returns the dealers that have voted. */
static uint64_t collect_votes(struct pl_failure *out_failure, struct pl_ceremony *c)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    const struct pl_relay *r = c->relay;
    pl_err slow = PL_FAIL(OUTCOME_UNKNOWN);
    uint64_t voted = 0;
    pl_attempts_begin(&attempts, c->approved.deadline_ms);
    do
        pl_failure_keep(out_failure, run_step(&voted, c, PL_API_STEP_VOTE, r->dealers & ~voted));
    while (!is_quorum(c, voted) && !c->never_waits &&
           (r->unconfirmed || (voted && r->unwitnessed)) && pl_try_again(&attempts, c->hsm, &slow));
    return voted;
}

static pl_err vote_and_commit(struct pl_ceremony *c)
{
    const struct pl_relay *r = c->relay;
    struct pl_failure f = {0};
    uint64_t voted = collect_votes(&f, c);
    if (!is_quorum(c, voted) && r->met_freeze && (r->members & ~r->dealers))
        voted |= vote_despite_freeze(c, r->dealers & ~voted);
    if (is_quorum(c, voted))
        return commit(c);
    return f.error == PL_OK ? PL_FAIL(RESHARE_QUORUM) : pl_failure_restore(&f);
}

static pl_err deal_and_certify(struct pl_ceremony *c)
{
    uint64_t joining = 0;
    PL_TRY(begin(c));
    PL_TRY(write_terms(c));
    struct pl_relay *r = c->relay;
    for (size_t i = 0; i < c->parties; i++)
        joining |= c->party[i].policy.n ? bit(i) : 0;
    PL_TRY(run_at_all(c, PL_API_STEP_OPEN, r->reachable & ~joining));
    PL_TRY(run_at_all(c, PL_API_STEP_OPEN, joining));
    c->opened = true;
    PL_TRY(pl_ceremony_session(c->crypto, r->session,
                               (struct pl_spans){r->data[PL_API_STEP_OPEN], c->parties}));
    PL_TRY(run_at_all(c, PL_API_STEP_DEAL, r->dealers));
    return run_at_all(c, PL_API_STEP_CERTIFY, r->members);
}

static pl_err conclude(struct pl_ceremony *c)
{
    return pl_terms_are_new(&c->terms) ? commit(c) : vote_and_commit(c);
}

pl_err pl_ceremony_attempt(struct pl_ceremony *c)
{
    PL_TRY(deal_and_certify(c));
    return conclude(c);
}

/* A change of administrators voids what has been dealt. A vault withholds an answer if its roster
 * changes meanwhile, or if its disk or its witnesses are slow, and it forgets an open ceremony when
 * it restarts. The request of an earlier attempt may also arrive late. */
static bool was_overtaken(const struct pl_ceremony *c, pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    if (code == PL_E_GENERATION_STALE)
        return true;
    if (!c->relay || c->approved.approvals) /* a step may have spent them */
        return false;
    if (code == PL_E_WITNESSES_AWAY) /* a new key does better without one vault that is cut off */
        return c->m.has_handle || c->relay->failures > 1;
    return code == PL_E_OUTCOME_UNKNOWN || code == PL_E_CEREMONY_CLOSED ||
           (code == PL_E_KEY_EXISTS && c->m.has_handle);
}

/* After some restarts, the caller may do better without the vault that causes them. */
bool pl_ceremony_try_again(const struct pl_ceremony *c, struct pl_attempts *attempts, pl_err *e)
{
    enum { RESTARTS = 4 };
    if (!was_overtaken(c, *e))
        return false;
    *e = pl_for_now(*e);
    return attempts->failed < RESTARTS && pl_try_again(attempts, c->hsm, e);
}

pl_err pl_ceremony_run(struct pl_ceremony *c)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    PL_ASSERT(c->m.kind != PL_API_CEREMONY_RESHARE);
    pl_attempts_begin(&attempts, c->approved.deadline_ms);
    do
        e = deal_and_certify(c);
    while (pl_ceremony_try_again(c, &attempts, &e));
    PL_TRY(e);
    return conclude(c);
}

bool pl_ceremony_has_outcome(const struct pl_ceremony *c, const uint8_t digest[static 32])
{
    const struct pl_relay *r = c->relay;
    return r && r->has_outcome && memcmp(r->outcome, digest, sizeof(r->outcome)) == 0;
}

static void locate(struct pl_ceremony *c, const struct pl_place *live, size_t n)
{
    for (size_t i = 0; i < c->parties; i++)
        for (size_t j = 0; j < n; j++) {
            if (memcmp(live[j].vault_id, c->terms.m.participants.v[i].vault_id, PL_ID_BYTES) != 0)
                continue;
            c->party[i].place = live[j];
            c->relay->replica[i].place = c->party[i].place;
            c->relay->reachable |= bit(i);
        }
}

pl_err pl_ceremony_resume(struct pl_ceremony *c, const uint8_t handle[static PL_HANDLE_BYTES],
                          const struct pl_place *live, size_t n, struct pl_span proof)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_ceremony m;
    PL_TRY(begin(c));
    PL_TRY(pl_parse(&parsed, PL_API_ceremony, &m, proof));
    struct pl_relay *r = c->relay;
    const bool votes = m.step == PL_API_STEP_VOTE;
    const struct pl_spans signatures = votes ? m.certificates : m.votes;
    pl_wr_bytes(&r->text, m.terms);
    PL_TRY(read_terms(c));
    PL_REQUIRE(signatures.n == c->parties && c->terms.m.has_handle &&
                   memcmp(c->terms.m.handle, handle, PL_HANDLE_BYTES) == 0,
               VAULT_ANSWER);
    memcpy(r->session, m.session, sizeof(r->session));
    memcpy(r->outcome, m.outcome, sizeof(r->outcome));
    memcpy(r->data[votes ? PL_API_STEP_CERTIFY : PL_API_STEP_VOTE], signatures.v,
           signatures.n * sizeof(*signatures.v));
    locate(c, live, n);
    /* The new members may have been lost since they certified, and a vote gives up a share. */
    PL_REQUIRE(!votes || can_use_key(c, r->reachable & r->members), THRESHOLD_FEW);
    return votes ? vote_and_commit(c) : commit(c);
}
