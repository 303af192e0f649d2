/* How a caller proves the right to store a guarded value: by a policy, or by signed promises. */
#include "policy/change.h"
#include "policy/team/roster.h"
#include "vault/records/register.h"
#include "vault/vault.h"

#include <string.h>

static void unload(struct pl_writer_policy *w)
{
    pl_policy_free(w->policy);
    w->policy = NULL;
    pl_wr_free(&w->text);
}

void pl_writer_policies_free(struct pl_writer_policies *loaded)
{
    for (size_t i = 0; i < PL_WRITER_POLICIES; i++)
        unload(&loaded->ring[i]);
}

static pl_err load(const struct pl_writer_policy **out, struct pl_writer_policies *loaded,
                   struct pl_crypto *c, struct pl_span text)
{
    for (*out = loaded->ring; *out < loaded->ring + PL_WRITER_POLICIES; ++*out)
        if ((*out)->policy && pl_span_eq(pl_wr_span(&(*out)->text), text))
            return PL_OK;
    struct pl_writer_policy next PL_CLEANUP(unload) = {.text = pl_wr_heap(text.n)};
    PL_REQUIRE(pl_policy_load(&next.policy, c, text, NULL) == PL_OK, RECORD_WRITER);
    PL_TRY(pl_policy_common(c, next.digest, pl_policy_text(next.policy)));
    pl_wr_bytes(&next.text, text);
    PL_TRY(pl_wr_end(&next.text));
    struct pl_writer_policy *slot = &loaded->ring[loaded->added++ % PL_WRITER_POLICIES];
    unload(slot);
    *slot = next;
    next = (struct pl_writer_policy){0};
    *out = slot;
    return PL_OK;
}

pl_err pl_guarded_check_writer(struct pl_register_call *call, struct pl_crypto *c,
                               const struct pl_roster *roster, struct pl_writer_policies *loaded)
{
    const struct pl_writer_policy *w;
    struct pl_guarded_rights *rights = &call->rights;
    struct pl_facts facts;
    if (!call->m.has_policy)
        return PL_OK;
    PL_REQUIRE(call->by.creator, RECORD_WRITER);
    PL_TRY(load(&w, loaded, c, call->m.policy));
    const struct pl_policy *p = w->policy;
    pl_policy_facts(&facts, p,
                    &(struct pl_caller){.client_spki_sha256 = call->peer->spki_sha256,
                                        .certified = call->peer->certified,
                                        .claims = call->peer->claims,
                                        .roster = roster,
                                        .retired = call->retired,
                                        .now = call->now});
    PL_REQUIRE(!call->by.maintainer && (facts.is & pl_policy_group(p, PL_GROUP_CLIENTS)),
               RECORD_WRITER);
    for (size_t i = 0; i < roster->approved.n && i < PL_APPROVED_MAX; i++)
        if (memcmp(roster->approved.v[i].sha256, w->digest, sizeof(w->digest)) == 0)
            rights->policy[rights->policies++] = roster->approved.v[i].name;
    PL_REQUIRE(rights->policies > 0, RECORD_WRITER);
    memcpy(rights->digest, w->digest, sizeof(rights->digest));
    return PL_OK;
}

/* ---- Promises -------------------------------------------------------------------------------- */

static const char promise_label[] = "pleiad record promise 1"; /* signed with its NUL */
enum { PROMISED_BYTES = sizeof(promise_label) + 32 };

static pl_err promised_text(uint8_t out[static PROMISED_BYTES], struct pl_crypto *c,
                            const struct pl_api_record_request *m, const uint8_t copies[static 32],
                            const struct pl_api_record_promise *promise)
{
    uint8_t round[8];
    struct pl_wr w = pl_wr_fixed(round, sizeof(round));
    pl_wr_be64(&w, m->round);
    const struct pl_span parts[] = {
        PL_ARR(promise->vault_id), PL_ARR(m->roster), PL_ARR(m->id), pl_wr_span(&w),
        pl_span(copies, 32),       promise->shown};
    memcpy(out, promise_label, sizeof(promise_label));
    return pl_sha256(c, out + sizeof(promise_label), parts, sizeof(parts) / sizeof(*parts));
}

static pl_err describe(struct pl_vote *vote, struct pl_crypto *c, struct pl_span value)
{
    struct pl_guarded_value parsed;
    PL_TRY(pl_guarded_parse(&parsed, value));
    vote->header = parsed.header;
    return pl_sha256_one(c, vote->digest, parsed.body);
}

pl_err pl_promise_sign(struct pl_api_record_promise *out, struct pl_wr *storage,
                       struct pl_crypto *c, const struct pl_priv *key,
                       const struct pl_api_record_request *m,
                       const struct pl_api_record_page *answer)
{
    const struct pl_api_record_slot *slot = answer->slots.v;
    uint8_t text[PROMISED_BYTES];
    PL_REQUIRE(answer->granted && answer->slots.n == 1, BUG);
    struct pl_vote vote = {.ballot = {slot->serial, slot->round}};
    PL_TRY(slot->guarded && slot->has_value ? describe(&vote, c, slot->value) : PL_OK);
    pl_vote_write(storage, &vote);
    PL_TRY(pl_wr_end(storage));
    out->shown = pl_wr_span(storage);
    PL_TRY(promised_text(text, c, m, m->copies, out));
    return pl_priv_sign(c, out->signature, key, PL_ARR(text));
}

struct copy {
    const struct pl_register_call *call;
    struct pl_crypto *crypto;
    const struct pl_promise_keys *keys;
    struct pl_vote sent, vote[PL_VOTERS_MAX];
    uint64_t promised;
};

/* Verifies the first promise that names this vault. */
static pl_err take_promise(struct copy *copy, size_t vault)
{
    const struct pl_api_record_request *m = &copy->call->m;
    uint8_t text[PROMISED_BYTES];
    struct pl_pub key;
    size_t at = 0;
    while (at < m->promises.n &&
           memcmp(m->promises.v[at].vault_id, copy->call->voters.id[vault], 32) != 0)
        at++;
    PL_REQUIRE(at < m->promises.n, RECORD_PROMISES);
    const struct pl_api_record_promise *promise = &m->promises.v[at];
    PL_TRY(copy->keys->find(copy->keys->arg, &key, promise));
    PL_TRY(promised_text(text, copy->crypto, m, copy->sent.digest, promise));
    PL_TRY(pl_pub_verify(copy->crypto, &key, PL_ARR(text), promise->signature));
    return pl_vote_read(&copy->vote[vault], promise->shown);
}

static bool has_next_sets(const struct copy *copy, struct pl_span before, uint64_t holders)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SETS_BYTES);
    pl_voters_next_sets(&sets, copy->call->voters, before, holders);
    return pl_wr_end(&sets) == PL_OK && pl_span_eq(pl_wr_span(&sets), copy->sent.header.sets);
}

/* If every vault has promised, no newer value can be found, whatever became of the earlier sets. */
static bool is_newest(const struct copy *copy)
{
    const struct pl_voters all = copy->call->voters;
    const struct pl_vote_tally t = pl_votes_tally(all, copy->vote, copy->promised);
    const struct pl_vote *top = &copy->vote[t.top], *sent = &copy->sent;
    return strcmp(top->header.policy, sent->header.policy) == 0 &&
           top->header.removed == sent->header.removed &&
           memcmp(top->digest, sent->digest, sizeof(top->digest)) == 0 &&
           (pl_voters_cover(all, top->header.sets, t.counted) ||
            (size_t)__builtin_popcountll(copy->promised) == all.n) &&
           has_next_sets(copy, top->header.sets, t.holders);
}

pl_err pl_guarded_check_copy(struct pl_register_call *call, struct pl_crypto *c,
                             const struct pl_promise_keys *keys)
{
    if (!call->m.has_promises)
        return PL_OK;
    struct copy copy = {.call = call, .crypto = c, .keys = keys};
    PL_REQUIRE(call->op == PL_REGISTER_ACCEPT, RECORD_FORM);
    PL_TRY(describe(&copy.sent, c, call->m.value));
    for (size_t i = 0; i < call->voters.n; i++)
        copy.promised |= (uint64_t)(take_promise(&copy, i) == PL_OK) << i;
    PL_REQUIRE(pl_is_majority(copy.promised, call->voters.n) && is_newest(&copy), RECORD_PROMISES);
    call->rights.copies = true;
    return PL_OK;
}
