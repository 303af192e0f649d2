/* What a vault checks of a share that arrives with cards. One helper writes the parcel of a rebuilt
 * share, so the target compares it with the holders' signed offers, which the relay adds. */
#include "policy/transfer.h"
#include "vault/rebuild/run.h"

#include <string.h>

/* The lower median. Among three or more values, one false value cannot move it beyond the others.
 */
static int64_t median(const int64_t *values, unsigned n)
{
    int64_t least = INT64_MAX;
    for (unsigned i = 0; i < n; i++) {
        unsigned up_to = 0;
        for (unsigned j = 0; j < n; j++)
            up_to += values[j] <= values[i];
        if (2 * up_to >= n && values[i] < least)
            least = values[i];
    }
    return least;
}

/* All shares of a split are created while the first is still prepared. */
static bool are_close(const int64_t s[static 2])
{
    return s[0] - s[1] <= PL_PREPARED_S && s[1] - s[0] <= PL_PREPARED_S;
}

static pl_err take_creation(struct pl_turn *t, const struct rebuild *b)
{
    int64_t earliest[PL_CARDS_MAX] = {0}, latest[PL_CARDS_MAX] = {0};
    unsigned agreeing = 0;
    for (unsigned i = 0; i < b->holders; i++) {
        earliest[i] = b->created[i].earliest_s;
        latest[i] = b->created[i].latest_s;
        PL_REQUIRE(earliest[i] >= 0 && earliest[i] <= latest[i], PARCEL);
        agreeing +=
            memcmp(&b->provenance[i], &t->change.birth.provenance, sizeof(*b->provenance)) == 0;
    }
    PL_REQUIRE(agreeing >= 2, PARCEL);
    /* Only a policy that depends on the time makes a vault establish it at the creation. */
    PL_REQUIRE(b->holders > 2 || !pl_policy_by_time(t->policy) ||
                   (are_close(earliest) && are_close(latest)),
               PARCEL);
    t->change.created = (struct pl_interval){.earliest_s = median(earliest, b->holders),
                                             .latest_s = median(latest, b->holders)};
    return PL_OK;
}

/* With an earlier salt, spent approvals and the notes of an earlier run would be valid again. */
static pl_err check_salt(const struct pl_turn *t, const struct rebuild *b)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_policy_relocate(&text, t->policy->policy, b->session, NULL, t->act.params.to_owner));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&text), pl_policy_text(t->policy->policy)), PARCEL);
    return PL_OK;
}

/* The terms that each offer signs cover the cards, the position and the policy. */
static pl_err take_offers(struct pl_turn *t, const struct pl_env *env, struct rebuild *b)
{
    memcpy(b->cards.holder, b->cards.split.origin, sizeof(b->cards.holder));
    t->rebuild = b;
    pl_err e = pl_share_terms_digest(t, env);
    if (e == PL_OK)
        e = pl_share_offers_take(t, env);
    t->rebuild = NULL; /* the turn remains a creation */
    const bool differs =
        pl_err_code(e) == PL_E_CEREMONY_TERMS || pl_err_code(e) == PL_E_SHARE_SPLIT;
    return differs ? pl_rebuild_refuse(t, PL_FAIL(PARCEL), NULL,
                                       "the parcel does not match the holders' offers")
                   : e;
}

/* Otherwise a relay could move bytes between `split` and what follows it in the offers' terms. */
static bool repeats_terms(const struct rebuild *b)
{
    uint8_t room[sizeof(struct pl_split_terms)];
    struct pl_wr terms = pl_wr_fixed(room, sizeof(room));
    pl_split_terms_write(&terms, &b->cards.split);
    return !terms.bad && pl_span_eq(pl_wr_span(&terms), b->m.split);
}

static pl_err take_run(struct pl_turn *t, const struct pl_env *env, struct rebuild *b,
                       struct pl_span run)
{
    struct pl_api_in in = {.body = run, .scratch = env->secrets};
    PL_TRY(pl_api_read_rebuild(&b->m, &in));
    PL_REQUIRE(pl_roster_has_annex(t->roster) && b->m.has_lost && b->m.lost == b->cards.own,
               PARCEL);
    PL_REQUIRE(repeats_terms(b), PARCEL);
    PL_TRY(take_offers(t, env, b));
    PL_REQUIRE(b->holders >= b->cards.split.k, PARCEL);
    PL_TRY(check_salt(t, b));
    t->change.frozen = b->frozen;
    t->change.copies = (struct copies){0};
    return take_creation(t, b);
}

/* The link secret makes new tags, but no second share for the tag on the card. */
static pl_err take_card(struct pl_turn *t, const struct pl_env *env, const struct cards *c,
                        struct pl_span share)
{
    const struct card *card = &c->card[c->own];
    const struct pl_share point = {share.p[0], pl_span_sub(share, 1, share.n - 1)};
    struct pl_share_place place = {.generation = c->split.generation};
    struct birth *b = &t->change.birth;
    PL_REQUIRE(place.generation == b->generation, PARCEL);
    memcpy(place.vault_id, c->split.origin[c->own], sizeof(place.vault_id));
    memcpy(place.split_id, c->split.split_id, sizeof(place.split_id));
    PL_TRY(
        pl_share_tag_verify(env->crypto, PL_ARR(c->split.link_secret), &place, point, card->tag));
    memcpy(t->handle, card->handle, sizeof(t->handle));
    memcpy(b->tag, card->tag, sizeof(b->tag));
    return pl_split_commitment(env->crypto, b->commitment, &c->split, c->own);
}

static pl_err list_siblings(struct pl_turn *t, const struct pl_env *env, const struct cards *c)
{
    uint8_t commitment[32];
    t->transfer.siblings = pl_wr_heap(PL_CARDS_MAX * sizeof(commitment));
    for (unsigned i = 0; i < c->split.n; i++) {
        PL_TRY(pl_split_commitment(env->crypto, commitment, &c->split, i));
        if (i != c->own)
            pl_wr_bytes(&t->transfer.siblings, PL_ARR(commitment));
    }
    return pl_wr_end(&t->transfer.siblings);
}

pl_err pl_receive_with_cards(struct pl_turn *t, const struct pl_env *env, struct pl_span share,
                             struct pl_rd *rest, struct pl_span run)
{
    struct rebuild *b = (void *)pl_arena_take(env->secrets, sizeof(*b));
    PL_REQUIRE(b, NO_MEMORY);
    *b = (struct rebuild){.had_cards = true};
    struct cards *c = &b->cards;
    PL_REQUIRE(pl_cards_read(c, pl_rd_vec(rest, CARDS_MAX)) == PL_OK, PARCEL);
    PL_REQUIRE(pl_cards_check_descriptor(t, c) == PL_OK, PARCEL);
    if (run.n) {
        PL_TRY(take_run(t, env, b, run));
        PL_TRY(pl_rebuild_unmask(&share, c, t, env, rest));
        PL_TRY(pl_uses_limit(&t->transfer.uses, env, t->policy->policy));
        t->change.uses = pl_wr_span(&t->transfer.uses);
    }
    PL_REQUIRE(pl_rd_end(rest) == PL_OK, PARCEL);
    PL_TRY(take_card(t, env, c, share));
    memcpy(c->holder[c->own], env->self->vault_id, HOLDER_BYTES);
    PL_TRY(list_siblings(t, env, c));
    return pl_cards_seal(t, env, c, share);
}
