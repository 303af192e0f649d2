/* Whether one member can have planted a key for the users of an approved policy. */
#include "client/custody/custody.h"
#include "client/creation/new_key.h"
#include "client/hsm/attempts.h"
#include "client/hsm/verdict.h"
#include "client/creation/create.h"
#include "client/keys/keys.h"
#include "client/records/kinds/application.h"
#include "client/inventory/lost.h"
#include "client/records/sync/sync.h"
#include "client/vault_list/agents.h"
#include "client/vault_list/team.h"
#include "private/access.h"
#include "private/agent_policies.h"
#include "policy/change.h"

#include <stdlib.h>
#include <string.h>

struct inquiry {
    const struct pl_chain *rosters;
    struct pl_crypto *crypto;
    uint8_t policy[32];
    bool lacks_policy;                         /* the caller is an agent, and has given none */
    const struct pl_api_team_policy *of_agent; /* the caller's approved policy, or NULL */
    struct pl_hsm_key *key;
    bool accepted, refused, contradicted;
    unsigned descriptions;                             /* of a pending key */
    uint8_t kv_policy[PL_VAULTS_MAX][PL_KV_POLICY_ID]; /* as each vault has stated it */
    size_t kv_policies;
    struct pl_standings answers;
};

static void inquiry_free(struct inquiry *q) { pl_crypto_free(q->crypto); }

static bool is_approved_as(const struct inquiry *q, const char *name)
{
    return pl_chain_has_approved(q->rosters, q->policy, name);
}

/* A genuine copy must not lend its provenance to a descriptor with another name, type or first
 * public key. */
static pl_err compare_with_descriptor(struct inquiry *q, const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    PL_TRY(pl_parse(&memory, PL_API_key, &m, pl_span(answer->bytes, answer->n)));
    bool agrees = pl_key_type_of(pl_span_str(m.type)) == q->key->type &&
                  memcmp(m.commitment, q->key->commitment, sizeof(m.commitment)) == 0;
    for (size_t i = 0; agrees && i < m.versions.n; i++)
        agrees = m.versions.v[i].version != 1 || !m.versions.v[i].has_public_key ||
                 !pl_hsm_contradicts(q->key, 1, m.versions.v[i].public_key);
    q->contradicted |= !agrees;
    PL_REQUIRE(agrees, ANCHOR_STATEMENT);
    return PL_OK;
}

/* An agent without a policy creates its keys under the default one. */
static bool is_trusted(const struct inquiry *q, const struct pl_api_key_statement *m)
{
    if (m->provenance == PL_API_PROVENANCE_UNAPPROVED)
        return false;
    if (m->provenance != PL_API_PROVENANCE_MEMBER || q->lacks_policy)
        return true;
    if (!m->has_approved_policy)
        return false;
    return is_approved_as(q, m->approved_policy) ||
           (q->of_agent && strcmp(q->of_agent->name, m->approved_policy) == 0);
}

/* The attested connection authenticates the answer. */
static pl_err take_answer(struct inquiry *q, const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    PL_TRY(answer->error);
    PL_TRY(pl_key_statement_read(&m, &memory, NULL, q->crypto,
                                 pl_json_member(pl_result_span(answer), "statement")));
    PL_REQUIRE(m.has_provenance, VAULT_ANSWER);
    PL_TRY(compare_with_descriptor(q, answer));
    q->accepted |= is_trusted(q, &m);
    q->refused = !q->accepted;
    return PL_OK;
}

static void count_answer(struct inquiry *q, const struct pl_round *round, size_t i, pl_err e)
{
    pl_standings_add(&q->answers,
                     pl_judge(e, round->answer[i]->diagnosis.cause, round->replica[i].successor));
}

static bool on_answer(struct pl_round *round, size_t i)
{
    struct inquiry *q = round->user;
    count_answer(q, round, i, take_answer(q, round->answer[i]));
    round->stop = q->accepted;
    return false;
}

/* An older key's policy may let the caller use it but not describe it. The descriptor's statements
 * must then show its age, and confirm any first public key that the handle has taken from them.
 * Anybody can write a statement there, so only those count that their own vault has signed. */
static bool predates_upgrade(struct inquiry *q, const struct pl_hsm_key *key,
                             const struct pl_vault_self *self)
{
    struct pl_known_version first = {.version = 1};
    bool is_confirmed = !pl_hsm_row(key)->public_n || !pl_hsm_recall(q->key, &first, false);
    bool is_old = false;
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    size_t upgrade = 0;
    while (!pl_roster_has_annex(q->rosters->roster[upgrade]))
        upgrade++;
    if (pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)) != PL_OK)
        return false;
    for (size_t i = 0; i < key->replicas && i < d.m.vaults.n; i++) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        const struct pl_pub *own = &self[i].use[PL_USE_ATTESTATION];
        struct pl_api_key_statement m;
        if (!own->type || memcmp(key->replica[i].signer.raw, own->raw, sizeof(own->raw)) != 0 ||
            pl_key_statement_read(&m, &memory, NULL, q->crypto, d.m.vaults.v[i].statement) != PL_OK)
            continue;
        is_old |= m.has_created_latest && m.created_latest < q->rosters->roster[upgrade]->m.date;
        if (m.version == 1 && m.has_public_key) {
            is_confirmed = true;
            q->contradicted |= pl_hsm_contradicts(q->key, 1, m.public_key);
        }
    }
    return is_old && is_confirmed;
}

/* A round that stops early closes the other vaults' connections, and each new one costs a handshake
 * and two quotes. One vault's answer usually suffices. */
static bool is_accepted_by_one(struct inquiry *q, const struct pl_hsm_key *key)
{
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_exchange x = {.replica = key->replica,
                            .replicas = key->replicas,
                            .method = "GET",
                            .path = "?provenance",
                            .repeatable = true,
                            .no_redial = true,
                            .deadline_ms = pl_now_ms() + pl_round_ms(key->hsm, 0)};
    const bool answered = pl_hsm_exchange(key->hsm, &x, &answer) == PL_OK;
    pl_hsm_enter();
    return answered && take_answer(q, answer) == PL_OK && q->accepted;
}

/* A vault does not describe a key to a caller whom its policy does not name. */
static pl_err explain_denial(pl_err e, const struct pl_hsm_key *key)
{
    const struct pl_roster_member *self = pl_anchor_member(key->hsm->anchor, key->hsm->app);
    if (!self)
        return pl_hsm_explain(e, "this caller may not use the key %s, or it no longer exists",
                              key->name);
    return pl_hsm_explain(
        e,
        "%s may not use the key %s, or it no longer exists; an administrator can "
        "allow it with `pleiad key allow --key %s --to %s --op OPERATION`, or pass "
        "on another agent's key as docs/guides/incident.md describes",
        self->name, key->name, key->name, self->name);
}

static pl_err inquire(struct inquiry *q, const struct pl_hsm_key *key)
{
    struct pl_vault_self *self PL_CLEANUP(pl_heap_cleanup) = calloc(key->replicas, sizeof(*self));
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = key->replica,
                                                       .vaults = pl_first_vaults(key->replicas),
                                                       .method = "GET",
                                                       .path = "?provenance",
                                                       .need = 1,
                                                       .answered = on_answer,
                                                       .user = q,
                                                       .self = self};
    PL_REQUIRE(self, NO_MEMORY);
    q->answers = (struct pl_standings){.of_team = true};
    PL_TRY(is_accepted_by_one(q, key) ? PL_OK : pl_round_run(&round, key->hsm));
    if (q->accepted || (!q->refused && predates_upgrade(q, key, self) && !q->contradicted))
        return PL_OK;
    if (!q->refused && q->contradicted)
        return pl_hsm_explain(PL_FAIL(ANCHOR_STATEMENT),
                              "the vaults describe %s differently from its descriptor, which a "
                              "member may have forged; tell the administrators",
                              key->name);
    const pl_err failure = pl_verdict_of(&q->answers, 1).error;
    if (!q->refused && pl_err_code(failure) == PL_E_DENIED)
        return explain_denial(failure, key);
    if (!q->refused && failure != PL_OK)
        return pl_hsm_explain(failure, "no vault describes %s, so its provenance is unknown",
                              key->name);
    return pl_hsm_explain(PL_FAIL(DENIED),
                          "%s was not created under the approved policy; the quorum can delete it, "
                          "or accept it by giving it that policy with `pleiad policy set`",
                          key->name);
}

/* Leaves q->rosters NULL if there is nothing to check: the team's vaults keep no provenance, or the
 * caller has no policy and is no agent. */
static pl_err begin(struct inquiry *q, const struct pl_hsm *hsm, struct pl_bytes policy)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const struct pl_anchor *anchor = hsm->anchor;
    pl_hsm_enter();
    if (!anchor || !pl_roster_has_annex(pl_anchor_roster(anchor)))
        return PL_OK;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    const char *owner = pl_roster_keys_owner(roster, pl_anchor_member(anchor, hsm->app));
    if (!policy.n && !owner)
        return PL_OK;
    q->rosters = &anchor->list->chain;
    q->of_agent = owner ? pl_roster_agents_policy(roster, PL_POLICY_TRANSIT, owner) : NULL;
    q->lacks_policy = !policy.n;
    PL_TRY(pl_crypto_new(&q->crypto));
    if (q->lacks_policy)
        return PL_OK;
    PL_TRY(pl_team_fill(&text, pl_without_bom(pl_span_of(policy)), anchor->owner_sha256));
    return pl_policy_common(q->crypto, q->policy, pl_wr_span(&text));
}

static bool is_unapproved(const struct pl_hsm *hsm, struct pl_bytes policy)
{
    struct inquiry q PL_CLEANUP(inquiry_free) = {0};
    return begin(&q, hsm, policy) != PL_OK || (q.rosters && !is_approved_as(&q, NULL));
}

bool pl_hsm_policy_is_unapproved(struct pl_hsm *hsm, struct pl_bytes policy)
{
    if (!policy.n || !is_unapproved(hsm, policy))
        return false;
    pl_hsm_refresh_urgently(hsm);
    return is_unapproved(hsm, policy);
}

static pl_err check_provenance(struct pl_hsm_key *key, struct pl_bytes policy)
{
    struct inquiry q PL_CLEANUP(inquiry_free) = {0};
    PL_TRY(begin(&q, key->hsm, policy));
    PL_REQUIRE(!pl_engine_is_current(key->hsm->engine), CALL_BLOCKING);
    if (!q.rosters)
        return PL_OK;
    const bool is_approved = is_approved_as(&q, NULL);
    if (is_approved && pl_new_key_is_accepted(key, q.policy))
        return PL_OK;
    const struct pl_hsm_result *reported = pl_change_report_of(key);
    q.key = key;
    const pl_err e = reported && take_answer(&q, reported) == PL_OK && q.accepted
                         ? PL_OK
                         : inquire(&q, pl_hsm_key_follow(key, false));
    if (q.accepted && is_approved)
        pl_new_key_accept(key, q.policy);
    if (e == PL_OK || q.refused)
        return e;
    if (!pl_hsm_key_may_refetch(key))
        return pl_lost_explain_key(e, key);
    pl_hsm_key_refetch(key, key->hsm, 0); /* the key may have moved */
    return pl_lost_explain_key(inquire(&q, pl_hsm_key_follow(key, true)), key);
}

pl_err pl_hsm_key_check_provenance(struct pl_hsm_key *key, struct pl_bytes policy)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    do
        e = check_provenance(key, policy);
    while (pl_try_again(&attempts, key->hsm, &e));
    return e;
}

static bool on_description(struct pl_round *round, size_t i)
{
    struct inquiry *q = round->user;
    const struct pl_hsm_result *answer = round->answer[i];
    q->accepted |= answer->error == PL_OK && compare_with_descriptor(q, answer) == PL_OK;
    q->descriptions += answer->error == PL_OK;
    if (answer->error != PL_OK)
        count_answer(q, round, i, answer->error);
    round->stop = q->accepted;
    return false;
}

pl_err pl_hsm_key_check_pending(struct pl_hsm_key *key)
{
    struct inquiry q = {.key = key}; /* any vault that is away may contradict the descriptor */
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = key->replica,
                                                       .vaults = pl_first_vaults(key->replicas),
                                                       .method = "GET",
                                                       .path = "",
                                                       .deadline_ms = pl_round_ms(key->hsm, 0),
                                                       .answered = on_description,
                                                       .user = &q};
    PL_TRY(pl_round_run(&round, key->hsm));
    pl_hsm_enter();
    /* Of two vaults, one is honest. */
    const struct pl_round_verdict v = pl_verdict_of(&q.answers, 1);
    if (!q.accepted && v.kind == PL_VERDICT_OPEN && v.error != PL_OK && q.descriptions < 2)
        return pl_hsm_explain(
            pl_for_now(v.error),
            "no vault confirms the unfinished creation of %s yet; try again later", key->name);
    PL_REQUIRE(q.accepted || !q.contradicted, DENIED);
    return PL_OK;
}

/* ---- KV keys --------------------------------------------------------------------------------- */

static bool on_kv_answer(struct pl_round *round, size_t i)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_hsm_result *answer = round->answer[i];
    struct inquiry *q = round->user;
    struct pl_api_key_statement m;
    size_t agreeing = 0;
    pl_err e = answer->error;
    if (e == PL_OK)
        e = pl_key_statement_read(&m, &memory, NULL, q->crypto,
                                  pl_json_member(pl_result_span(answer), "statement"));
    if (e == PL_OK && !m.has_kv)
        e = PL_FAIL(ANCHOR_KEY);
    count_answer(q, round, i, e);
    if (e != PL_OK || q->accepted)
        return false;
    memcpy(q->kv_policy[q->kv_policies++], m.kv, sizeof(m.kv));
    for (size_t j = 0; j < q->kv_policies; j++)
        agreeing += memcmp(q->kv_policy[j], m.kv, sizeof(m.kv)) == 0;
    round->stop = q->accepted = agreeing >= round->need;
    return false;
}

static pl_err ask_kv_policy(uint8_t out[static PL_KV_POLICY_ID], const struct pl_hsm_key *key)
{
    struct inquiry q PL_CLEANUP(inquiry_free) = {.answers.of_team = true};
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = key->replica,
                                                       .vaults = pl_first_vaults(key->replicas),
                                                       .method = "GET",
                                                       .path = "?provenance",
                                                       .need = key->threshold ? key->threshold : 1,
                                                       .answered = on_kv_answer,
                                                       .user = &q};
    PL_TRY(pl_crypto_new(&q.crypto));
    PL_TRY(pl_round_run(&round, key->hsm));
    const pl_err failure = pl_verdict_of(&q.answers, round.need).error;
    if (!q.accepted && pl_err_code(failure) == PL_E_DENIED)
        return pl_lost_explain_key(
            pl_hsm_explain(failure,
                           "you may not use the KV key %s, or it no longer exists; agents share "
                           "secrets only within a group",
                           key->name),
            key);
    if (!q.accepted)
        return pl_lost_explain_key(pl_hsm_explain(failure != PL_OK ? failure : PL_FAIL(ANCHOR_KEY),
                                                  "too few vaults confirm that %s is a KV key",
                                                  key->name),
                                   key);
    memcpy(out, q.kv_policy[q.kv_policies - 1], PL_KV_POLICY_ID);
    return PL_OK;
}

pl_err pl_hsm_key_kv_policy(uint8_t out[static PL_KV_POLICY_ID], const struct pl_hsm_key *key)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    do
        e = ask_kv_policy(out, pl_hsm_key_follow(key, false));
    while (pl_try_again(&attempts, key->hsm, &e));
    return e;
}
