/* What a holder checks and stores in each step. */
#include "policy/transfer.h"
#include "vault/customer.h"
#include "vault/rebuild/run.h"

#include <string.h>

pl_err pl_read_rebuild(struct pl_turn *t, const struct pl_env *env, struct pl_api_in *in)
{
    struct rebuild *b = (void *)pl_arena_take(env->secrets, sizeof(*b));
    PL_REQUIRE(b, NO_MEMORY);
    *b = (struct rebuild){.had_cards = false};
    const struct pl_api_rebuild *m = &b->m;
    PL_TRY(pl_api_read_rebuild(&b->m, in));
    const enum pl_api_step last = m->has_lost ? PL_API_STEP_DEAL : PL_API_STEP_CERTIFY;
    PL_REQUIRE(m->step == PL_API_STEP_OPEN || m->step == last, CEREMONY_TERMS);
    PL_REQUIRE(m->has_lost == m->has_helpers && m->has_sum == m->has_notes, JSON_MISSING);
    t->rebuild = b;
    t->asked = m->has_lost ? PL_OP_HAND_OVER : PL_OP_CEREMONY;
    /* Released auditors refuse an entry with a word that they do not know. */
    t->change.ceremony = PL_API_CEREMONY_RESHARE;
    t->change.step = m->step;
    return PL_OK;
}

/* ---- This vault's share ---------------------------------------------------------------------- */

/* The share's commitment authenticates the split's terms. */
static pl_err find_position(struct cards *c, const struct pl_turn *t, const struct pl_env *env)
{
    struct pl_rd in = pl_rd(t->rebuild->m.split);
    uint8_t commitment[32];
    pl_split_terms_read(&c->split, &in);
    PL_REQUIRE(pl_rd_end(&in) == PL_OK, CEREMONY_TERMS);
    for (c->own = 0; c->own < c->split.n; c->own++) {
        PL_TRY(pl_split_commitment(env->crypto, commitment, &c->split, c->own));
        if (pl_ct_eq(commitment, t->record->birth.commitment, sizeof(commitment)))
            return PL_OK;
    }
    return PL_FAIL(CEREMONY_TERMS);
}

/* A restored share has no creator. */
static bool is_genuine(const struct pl_turn *t, const struct pl_env *env, const struct cards *c)
{
    const struct record *r = t->record;
    const bool at_origin = memcmp(c->split.origin[c->own], env->self->vault_id, HOLDER_BYTES) == 0;
    return !t->imitation &&
           (at_origin || r->birth.received_share || pl_span_zero(PL_ARR(r->creator)));
}

/* The commit of new cards frees the old record, but a helper needs the descriptor for its answer.
 */
static pl_err keep_cards(struct pl_span *out, const struct record *r, const struct pl_env *env)
{
    *out = pl_record_cards(r);
    if (!out->n || !pl_policy_customer(r->policy->policy))
        return PL_OK;
    uint8_t *kept = pl_arena_take(env->secrets, out->n);
    PL_REQUIRE(kept, NO_MEMORY);
    out->p = memcpy(kept, out->p, out->n);
    return PL_OK;
}

static pl_err load_cards(struct pl_turn *t, const struct pl_env *env, struct pl_span stored)
{
    struct rebuild *b = t->rebuild;
    struct cards *c = &b->cards;
    const struct record *r = t->record;
    PL_TRY(find_position(c, t, env));
    const uint8_t *vault = pl_cards_vault(c, t->roster, c->own);
    if (!vault || memcmp(vault, env->self->vault_id, HOLDER_BYTES) != 0)
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), NULL,
                                 "the share was moved to a vault that is not its successor");
    b->had_cards = stored.n > 0;
    if (b->had_cards)
        return pl_cards_read(c, stored);
    if (b->m.has_lost)
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), NULL,
                                 "a share was lost before its holders had exchanged cards");
    if (!is_genuine(t, env, c))
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), NULL,
                                 "the share may only have copied its commitment");
    struct pl_span share;
    PL_TRY(pl_turn_unseal(&share, t, env, NULL));
    c->descriptor = b->m.descriptor;
    c->card[c->own].x = share.p[0];
    memcpy(c->card[c->own].handle, r->handle, sizeof(r->handle));
    memcpy(c->card[c->own].tag, r->birth.tag, sizeof(r->birth.tag));
    return PL_OK;
}

/* ---- The other vaults ------------------------------------------------------------------------ */

static pl_err note_machine(struct pl_turn *t, const struct pl_env *env, unsigned position,
                           const uint8_t *vault)
{
    struct pl_claims claims;
    uint8_t machine[32];
    PL_TRY(pl_share_holder_claims(&claims, t, env, position, vault));
    PL_TRY(pl_sha256_one(env->crypto, machine, pl_span(claims.platform_id, claims.platform_id_n)));
    return pl_cards_add_line(&t->rebuild->cards, position, machine);
}

/* A successor counts even if it shows no share, because it could hide a restored one. */
static pl_err note_machines(struct pl_turn *t, const struct pl_env *env)
{
    const struct rebuild *b = t->rebuild;
    for (unsigned i = 0; i < b->cards.split.n; i++) {
        const uint8_t *vault = pl_cards_vault(&b->cards, t->roster, i);
        const size_t mark = pl_arena_mark(env->secrets);
        const pl_err e = vault ? note_machine(t, env, i, vault) : PL_OK;
        pl_arena_release(env->secrets, mark);
        if (e != PL_OK && !pl_share_is_barred(t, env, i))
            return pl_rebuild_refuse(t, e, vault, "has no acceptable evidence in the request");
    }
    return PL_OK;
}

static pl_err check_target(struct pl_turn *t, const struct pl_env *env)
{
    struct rebuild *b = t->rebuild;
    const struct pl_split_terms *split = &b->cards.split;
    const unsigned lost = (unsigned)b->m.lost;
    PL_REQUIRE(lost < split->n && b->m.helpers >> split->n == 0 && !pl_rebuild_helps(b, lost) &&
                   __builtin_popcountll(b->m.helpers) == split->k,
               CEREMONY_TERMS);
    const uint8_t *target = pl_cards_vault(&b->cards, t->roster, lost);
    if (!target || pl_roster_vault(t->roster, split->origin[lost]) ||
        pl_roster_vault(t->roster, b->cards.holder[lost]))
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), b->cards.holder[lost],
                                 "had that share, and the roster has not replaced it");
    memcpy(t->act.params.to_vault, target, HOLDER_BYTES);
    memcpy(t->change.use.input, target, HOLDER_BYTES);
    t->change.use.has_input = true;
    t->transfer.offer = b->m.evidence.v[lost];
    const size_t mark = pl_arena_mark(env->secrets);
    PL_TRY(pl_transfer_verify_target(t, env));
    pl_arena_release(env->secrets, mark);
    return pl_cards_add_target(&b->cards, t, lost);
}

/* ---- The steps ------------------------------------------------------------------------------- */

/* The session salts the target's policy, so no approval that was spent before is valid there. */
static pl_err prepare_deal(struct pl_turn *t)
{
    const struct rebuild *b = t->rebuild;
    PL_REQUIRE(pl_rebuild_helps(b, b->cards.own), CEREMONY_TERMS);
    t->document = pl_wr_heap(PL_POLICY_BYTES);
    return pl_policy_relocate(&t->document, t->policy->policy, b->session, NULL,
                              t->act.params.to_owner);
}

static pl_err prepare_step(struct pl_turn *t, const struct pl_env *env, struct pl_span stored)
{
    const struct rebuild *b = t->rebuild;
    struct pl_span share;
    PL_TRY(load_cards(t, env, stored));
    PL_TRY(pl_share_terms_digest(t, env));
    if (b->m.step == PL_API_STEP_OPEN && !b->m.has_lost)
        return PL_OK;
    PL_REQUIRE(b->m.evidence.n == b->cards.split.n, CEREMONY_TERMS);
    if (b->m.step != PL_API_STEP_OPEN)
        PL_TRY(pl_share_offers_take(t, env));
    if (!b->had_cards)
        PL_TRY(pl_cards_check_descriptor(t, &b->cards));
    PL_TRY(b->m.step == PL_API_STEP_DEAL ? prepare_deal(t) : note_machines(t, env));
    if (b->m.has_lost)
        PL_TRY(check_target(t, env));
    PL_TRY(pl_turn_unseal(&share, t, env, NULL));
    return pl_cards_seal(t, env, &b->cards, share);
}

pl_err pl_prepare_rebuild(struct pl_turn *t, const struct pl_env *env)
{
    const struct record *r = t->record;
    t->facts.restores = true;
    t->facts.beyond_transfer = t->rebuild->m.has_lost && pl_team_limits_creator(t, r->created);
    PL_REQUIRE(r->birth.type == PL_KEY_RAW_SHARE, KEY_TYPE_OP);
    if (!pl_cards_apply(t, r))
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), NULL,
                                 "its only owner must be an upgraded team, or a listed customer");
    const bool is_first_exchange = t->creator && !t->rebuild->m.has_lost;
    PL_REQUIRE((pl_record_is_held(r) || is_first_exchange) && !r->birth.awaits_confirmation, STATE);
    t->rebuild->frozen = pl_record_state(r, t->since) == PL_STATE_FROZEN;
    struct pl_span stored;
    PL_TRY(keep_cards(&stored, r, env));
    const size_t mark = pl_arena_mark(env->secrets);
    const pl_err e = prepare_step(t, env, stored);
    pl_arena_release(env->secrets, mark);
    return e;
}

bool pl_rebuild_tells_absence(const struct pl_turn *t)
{
    return t->rebuild && !t->record && t->asked == PL_OP_HAND_OVER &&
           t->change.step == PL_API_STEP_OPEN && pl_roster_has_annex(t->roster) &&
           pl_team_manages(t) && !pl_team_limits_creator(t, t->change.now);
}

pl_err pl_commit_absence(struct pl_turn *t, const struct pl_log *log, uint64_t *out_wait)
{
    struct change ch = {.kind = PL_ENTRY_LIST,
                        .op = PL_OP_LIST,
                        .now = t->change.now,
                        .has_key = true,
                        .rule = PL_LIT("holdings")};
    memcpy(ch.caller, t->change.caller, sizeof(ch.caller));
    t->entry.n = 0;
    PL_TRY(pl_change_write(&t->entry, &ch));
    PL_TRY(log->room(log->ctx, 1, t->entry.n));
    const uint64_t index = log->append(log->ctx, ch.kind, pl_wr_span(&t->entry));
    t->permit = (struct permit){.valid = true, .op = t->call.op, .index = index};
    *out_wait = index + 1;
    return PL_OK;
}

pl_err pl_finish_rebuild(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                         struct pl_wr *body)
{
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    struct pl_wr voucher PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_KEY_LIST_BYTES);
    if (t->rebuild->m.step == PL_API_STEP_DEAL)
        return pl_rebuild_deal(t, env, p, body);
    if (t->rebuild->m.step == PL_API_STEP_OPEN) {
        PL_TRY(pl_share_offer_write(&offer, t, env));
        PL_TRY(pl_voucher_write(&voucher, t, env, pl_wr_span(&offer)));
    }
    const struct pl_api_contribution m = {.has_data = offer.n > 0,
                                          .data = pl_wr_span(&offer),
                                          .index = p->index,
                                          .has_voucher = voucher.n > 0,
                                          .voucher = pl_wr_span(&voucher)};
    return pl_api_write_contribution(body, &m);
}
