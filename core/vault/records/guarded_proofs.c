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
    memset(&next, 0, sizeof(next)); /* the slot now owns it */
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

static pl_err write_shown(struct pl_wr *out, struct pl_crypto *c,
                          const struct pl_api_record_page *answer)
{
    const struct pl_api_record_slot *slot = answer->slots.v;
    PL_REQUIRE(answer->granted && answer->slots.n == 1, BUG);
    struct pl_vote vote = {.ballot = {slot->serial, slot->round}};
    if (slot->guarded && slot->has_value)
        PL_TRY(describe(&vote, c, slot->value));
    pl_vote_write(out, &vote);
    return pl_wr_end(out);
}

pl_err pl_promise_sign(struct pl_api_record_promise *out, struct pl_wr *storage,
                       struct pl_crypto *c, const struct pl_priv *key,
                       const struct pl_api_record_request *m,
                       const struct pl_api_record_page *answer)
{
    uint8_t text[PROMISED_BYTES];
    PL_TRY(write_shown(storage, c, answer));
    out->shown = pl_wr_span(storage);
    PL_TRY(promised_text(text, c, m, m->copies, out));
    return pl_priv_sign(c, out->signature, key, PL_ARR(text));
}

/* ---- Lists of promises: for each, 32 subject and vec shown ----------------------------------- */

static const char list_label[] = "pleiad record promises 1"; /* signed with its NUL */
enum { LIST_TEXT_BYTES = sizeof(list_label) + 32 };

/* The digest of what a single promise's signature covers of the request. */
static pl_err subject_of(uint8_t out[static 32], struct pl_crypto *c,
                         const struct pl_api_record_request *m, const uint8_t copies[static 32])
{
    uint8_t round[8];
    struct pl_wr w = pl_wr_fixed(round, sizeof(round));
    pl_wr_be64(&w, m->round);
    const struct pl_span parts[] = {PL_ARR(m->roster), PL_ARR(m->id), pl_wr_span(&w),
                                    pl_span(copies, 32)};
    return pl_sha256(c, out, parts, sizeof(parts) / sizeof(*parts));
}

static pl_err list_text(uint8_t out[static LIST_TEXT_BYTES], struct pl_crypto *c,
                        const struct pl_api_record_promises *m)
{
    const struct pl_span parts[] = {PL_ARR(m->vault_id), m->list};
    memcpy(out, list_label, sizeof(list_label));
    return pl_sha256(c, out + sizeof(list_label), parts, sizeof(parts) / sizeof(*parts));
}

pl_err pl_promise_list_add(struct pl_wr *list, struct pl_crypto *c,
                           const struct pl_api_record_request *m,
                           const struct pl_api_record_page *answer)
{
    struct pl_wr shown PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SHOWN_BYTES);
    uint8_t subject[32];
    PL_TRY(write_shown(&shown, c, answer));
    PL_TRY(subject_of(subject, c, m, m->copies));
    pl_wr_bytes(list, PL_ARR(subject));
    pl_wr_vec(list, pl_wr_span(&shown));
    return pl_wr_end(list);
}

pl_err pl_promise_list_sign(struct pl_api_record_promises *m, struct pl_crypto *c,
                            const struct pl_priv *key)
{
    uint8_t text[LIST_TEXT_BYTES];
    PL_TRY(list_text(text, c, m));
    return pl_priv_sign(c, m->signature, key, PL_ARR(text));
}

/* ---- Checking a copy ------------------------------------------------------------------------- */

struct copy {
    const struct pl_register_call *call;
    struct pl_crypto *crypto;
    const struct pl_promise_keys *keys;
    struct pl_vote sent, vote[PL_VOTERS_MAX];
    uint64_t promised;
};

/* Verifies the request's first promise that names this vault. */
static pl_err find_own_promise(struct pl_span *out_shown, const struct copy *copy,
                               const uint8_t vault_id[static 32])
{
    const struct pl_api_record_request *m = &copy->call->m;
    uint8_t text[PROMISED_BYTES];
    struct pl_pub key;
    size_t at = 0;
    while (at < m->promises.n && memcmp(m->promises.v[at].vault_id, vault_id, 32) != 0)
        at++;
    PL_REQUIRE(at < m->promises.n, RECORD_PROMISES);
    const struct pl_api_record_promise *promise = &m->promises.v[at];
    PL_TRY(copy->keys->find(copy->keys->arg, &key, vault_id, promise->key_list));
    PL_TRY(promised_text(text, copy->crypto, m, copy->sent.digest, promise));
    *out_shown = promise->shown;
    return pl_pub_verify(copy->crypto, &key, PL_ARR(text), promise->signature);
}

static pl_err verify_list(const struct copy *copy, const struct pl_api_record_promises *m)
{
    uint8_t text[LIST_TEXT_BYTES];
    struct pl_pub key;
    PL_TRY(copy->keys->find(copy->keys->arg, &key, m->vault_id, m->key_list));
    PL_TRY(list_text(text, copy->crypto, m));
    return pl_pub_verify(copy->crypto, &key, PL_ARR(text), m->signature);
}

/* Finds the promise for this request in the batch's first list that names this vault. */
static pl_err find_listed_promise(struct pl_span *out_shown, const struct copy *copy,
                                  const uint8_t vault_id[static 32])
{
    struct pl_promise_lists *all = copy->call->promise_lists;
    uint8_t subject[32];
    size_t at = 0;
    while (at < all->n && memcmp(all->list[at].vault_id, vault_id, 32) != 0)
        at++;
    PL_REQUIRE(at < all->n, RECORD_PROMISES);
    const uint64_t bit = UINT64_C(1) << at;
    if (!(all->checked & bit) && verify_list(copy, &all->list[at]) == PL_OK)
        all->valid |= bit;
    all->checked |= bit;
    PL_REQUIRE(all->valid & bit, RECORD_PROMISES);
    PL_TRY(subject_of(subject, copy->crypto, &copy->call->m, copy->sent.digest));
    for (struct pl_rd r = pl_rd(all->list[at].list); pl_rd_left(&r);) {
        const struct pl_span listed = pl_rd_bytes(&r, sizeof(subject));
        *out_shown = pl_rd_vec(&r, PL_SHOWN_BYTES);
        if (pl_span_eq(listed, PL_ARR(subject)))
            return PL_OK;
    }
    return PL_FAIL(RECORD_PROMISES);
}

static pl_err take_promise(struct copy *copy, size_t vault)
{
    const uint8_t *vault_id = copy->call->voters.id[vault];
    struct pl_span shown = {0};
    if (copy->call->promise_lists)
        PL_TRY(find_listed_promise(&shown, copy, vault_id));
    else
        PL_TRY(find_own_promise(&shown, copy, vault_id));
    return pl_vote_read(&copy->vote[vault], shown);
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
           top->header.removed == sent->header.removed && top->header.locks == sent->header.locks &&
           top->header.pass_bytes == sent->header.pass_bytes &&
           memcmp(top->digest, sent->digest, sizeof(top->digest)) == 0 &&
           (pl_voters_cover(all, top->header.sets, t.counted) ||
            (size_t)__builtin_popcountll(copy->promised) == all.n) &&
           has_next_sets(copy, top->header.sets, t.holders);
}

pl_err pl_guarded_check_copy(struct pl_register_call *call, struct pl_crypto *c,
                             const struct pl_promise_keys *keys)
{
    if (!call->m.has_promises && !call->promise_lists)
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
