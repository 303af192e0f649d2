/* Stamps and their confirmation; see vault/confirm.h. A stamp is
 *
 *     16 salt, then under AES-256-GCM: be64 expiry, 16 handle, 32 id of the target, 40 key's state
 *
 * Its key and the parcel's secret are derived from the salt and the source's env->stamp_key. */
#include "vault/ops/parcel.h"

#include <string.h>

enum {
    SALT_BYTES = 16,
    STATE_BYTES = sizeof(((struct pl_stamp *)NULL)->state),
    PLAIN_BYTES = 8 + PL_HANDLE_BYTES + HOLDER_BYTES + STATE_BYTES,
    STAMP_LIFE_S = 3600,
};
static_assert(SALT_BYTES + PLAIN_BYTES + PL_GCM_TAG_BYTES == PL_STAMP_BYTES, "a stamp's size");
static const uint8_t zero_iv[PL_GCM_IV_BYTES];

struct stamp_keys {
    uint8_t cipher[PL_AES_KEY_BYTES], secret[PARCEL_SECRET_BYTES];
};

static void wipe_keys(struct stamp_keys *k) { pl_wipe(k, sizeof(*k)); }

static pl_err derive_keys(struct stamp_keys *out, const struct pl_env *env, const uint8_t *salt)
{
    return pl_hkdf(env->crypto, (uint8_t *)out, sizeof(*out), pl_span(env->stamp_key, 32),
                   pl_span(salt, SALT_BYTES), PL_LIT("pleiad parcel stamp 1"));
}

static pl_err mac_of(uint8_t out[static 32], struct pl_crypto *c, struct pl_span secret,
                     struct pl_span question)
{
    const struct pl_span parts[] = {PL_LIT("pleiad parcel confirmation 1"), question};
    return pl_hmac(c, out, secret, parts, 2);
}

/* ---- The source ------------------------------------------------------------------------------ */

/* Writes what must not change between sealing and confirming. Further replicas and versions may be
 * made meanwhile, but the target must still count as a holder. An aborted hand-over changes
 * `accepted`, so a later one does not make its parcel valid again. */
static void write_state(struct pl_wr *out, const struct record *r, enum pl_state state,
                        const uint8_t *target)
{
    const bool replicates = state == PL_STATE_ACTIVE;
    pl_wr_be64(out, r->born);
    pl_wr_be64(out, state);
    pl_wr_be64(out, r->policy_version);
    pl_wr_be64(out, r->birth.typed.min_version);
    pl_wr_be64(out, replicates ? pl_holders_have(pl_record_holders(r), target) : r->accepted);
}

static bool vaults_confirm(const struct pl_turn *t)
{
    return pl_roster_has_annex(t->roster) && t->config && t->config->vaults > 0;
}

bool pl_parcel_needs_confirmation(const struct pl_turn *t)
{
    const struct pl_policy *p = t->policy->policy;
    return vaults_confirm(t) && pl_roster_vault(t->roster, t->act.params.to_vault) &&
           pl_policy_team_owner(p, t->roster->team) == pl_policy_group(p, PL_GROUP_OWNER);
}

pl_err pl_parcel_stamp(struct parcel *p, const struct pl_turn *t, const struct pl_env *env,
                       const struct record *r)
{
    struct stamp_keys keys PL_CLEANUP(wipe_keys) = {0};
    const uint8_t *target = t->act.params.to_vault;
    /* Any other target may be of a release that cannot read a stamp. */
    if (!env->stamp_key || !pl_roster_has_annex(t->roster) || !pl_roster_vault(t->roster, target))
        return PL_OK;
    uint8_t *stamp = pl_arena_take(env->secrets, PL_STAMP_BYTES + PARCEL_SECRET_BYTES);
    PL_REQUIRE(stamp, NO_MEMORY);
    struct pl_wr plain = pl_wr_fixed(stamp + SALT_BYTES, PLAIN_BYTES);
    pl_wr_be64(&plain, (uint64_t)pl_ends_after(env->now, STAMP_LIFE_S));
    pl_wr_bytes(&plain, PL_ARR(r->handle));
    pl_wr_bytes(&plain, pl_span(target, HOLDER_BYTES));
    /* The stamp of a prepared key matches only once that key has been activated. */
    write_state(&plain, r, r->state == PL_STATE_PREPARED ? PL_STATE_ACTIVE : r->state, target);
    PL_TRY(pl_random_secret(stamp, SALT_BYTES, env, "stamp salt"));
    PL_TRY(derive_keys(&keys, env, stamp));
    memcpy(stamp + PL_STAMP_BYTES, keys.secret, sizeof(keys.secret));
    p->stamp = pl_span(stamp, PL_STAMP_BYTES);
    p->secret = pl_span(stamp + PL_STAMP_BYTES, PARCEL_SECRET_BYTES);
    return pl_gcm_seal(env->crypto, plain.p, keys.cipher, zero_iv, PL_LIT(""), pl_wr_span(&plain));
}

pl_err pl_confirm_read(struct pl_stamp *out, const struct pl_env *env, struct pl_span question)
{
    struct stamp_keys keys PL_CLEANUP(wipe_keys) = {0};
    uint8_t plain[PLAIN_BYTES];
    *out = (struct pl_stamp){.valid = false};
    PL_REQUIRE(question.n == PL_CONFIRM_QUESTION_BYTES && env->stamp_key, PARCEL);
    PL_TRY(derive_keys(&keys, env, question.p));
    if (pl_gcm_open(env->crypto, plain, keys.cipher, zero_iv, PL_LIT(""),
                    pl_span_sub(question, SALT_BYTES, PL_STAMP_BYTES - SALT_BYTES)) != PL_OK)
        return PL_OK;
    struct pl_rd in = pl_rd(PL_ARR(plain));
    out->valid = pl_time_before(env->now, (int64_t)pl_rd_be64(&in)) == PL_TRUE;
    pl_rd_copy(&in, out->handle, sizeof(out->handle));
    pl_rd_copy(&in, out->target, sizeof(out->target));
    pl_rd_copy(&in, out->state, sizeof(out->state));
    return mac_of(out->mac, env->crypto, PL_ARR(keys.secret), question);
}

static enum pl_parcel_verdict judge_stamp(const struct pl_vault *v, const struct pl_stamp *stamp)
{
    uint8_t state[STATE_BYTES];
    struct pl_wr now = pl_wr_fixed(state, sizeof(state));
    if (!stamp->valid)
        return PL_PARCEL_EXPIRED;
    const struct record *r = pl_vault_find(v, stamp->handle);
    if (!r)
        return PL_PARCEL_OUTDATED;
    write_state(&now, r, r->state, stamp->target);
    return pl_span_eq(pl_wr_span(&now), PL_ARR(stamp->state)) ? PL_PARCEL_CONFIRMED
                                                              : PL_PARCEL_OUTDATED;
}

bool pl_confirm_answer(struct pl_wr *out, const struct pl_vault *v, const struct pl_stamp *stamp)
{
    static const uint8_t none[32];
    const enum pl_parcel_verdict verdict = judge_stamp(v, stamp);
    pl_wr_u8(out, (uint8_t)verdict);
    pl_wr_bytes(out, verdict == PL_PARCEL_CONFIRMED ? PL_ARR(stamp->mac) : PL_ARR(none));
    return verdict == PL_PARCEL_CONFIRMED;
}

/* ---- The target ------------------------------------------------------------------------------ */

pl_err pl_arrival_prepare(struct pl_turn *t, const struct pl_env *env, const struct parcel *p)
{
    struct arrival *a = &t->arrival;
    uint8_t *body = a->question.body;
    if (!p->stamp.n) { /* it was sealed before the team had an annex */
        a->result.verdict = PL_PARCEL_EXPIRED;
        return PL_OK;
    }
    if (env->confirmation)
        a->result = *env->confirmation;
    memcpy(body, p->stamp.p, PL_STAMP_BYTES);
    PL_TRY(pl_random_secret(body + PL_STAMP_BYTES, PL_CONFIRM_QUESTION_BYTES - PL_STAMP_BYTES, env,
                            "confirmation nonce"));
    return mac_of(a->question.mac, env->crypto, p->secret, PL_ARR(a->question.body));
}

/* A ceremony's voucher creates a member without a share. Dealers deal only to a member that exists,
 * so the search for further copies finds it. */
void pl_arrival_vouched(struct pl_turn *t, const uint8_t source[static HOLDER_BYTES])
{
    t->arrival.needed = !t->ceremony && vaults_confirm(t);
    memcpy(t->arrival.source, source, HOLDER_BYTES);
}

bool pl_confirm_is_due(const struct pl_turn *t)
{
    return t->arrival.needed && t->arrival.result.verdict == PL_PARCEL_UNASKED;
}

static const char *last_address(const struct pl_chain *rosters, const uint8_t *vault_id)
{
    for (size_t i = rosters->n; i-- > 0;) {
        const struct pl_api_team_vault *listed = pl_roster_vault(rosters->roster[i], vault_id);
        if (listed)
            return listed->endpoint;
    }
    return "";
}

void pl_confirm_ask(struct pl_confirm_question *out, struct pl_confirmation *out_result,
                    const struct pl_vault *v, const struct pl_turn *t)
{
    *out = t->arrival.question;
    struct pl_wr address = pl_wr_fixed(out->address, sizeof(out->address) - 1);
    pl_wr_str(&address, last_address(&v->rosters, t->arrival.source));
    *out_result = (struct pl_confirmation){PL_PARCEL_UNANSWERED, v->searches.n};
}

enum pl_parcel_verdict pl_confirm_verdict(const struct pl_confirm_question *q,
                                          struct pl_span answer)
{
    if (answer.n != PL_CONFIRM_ANSWER_BYTES)
        return PL_PARCEL_UNANSWERED;
    const enum pl_parcel_verdict said = answer.p[0];
    const bool confirms = said == PL_PARCEL_CONFIRMED && pl_ct_eq(answer.p + 1, q->mac, 32);
    const bool refuses = said == PL_PARCEL_OUTDATED || said == PL_PARCEL_EXPIRED;
    return confirms || refuses ? said : PL_PARCEL_UNANSWERED;
}

/* Uses do not count, because clients send them to a successor while it waits for its copy. A
 * deleted copy counts as none, because a parcel may replace it. */
void pl_note_search(struct pl_vault *v, const struct pl_turn *t)
{
    const struct pl_op_row *op = pl_op_row(t->call.op);
    const bool absent = !t->record || t->record->state == PL_STATE_DELETED;
    if (absent && (op->event == PL_EVENT_LOOK || op->changes) && t->roster && t->peer.has_key &&
        pl_roster_by_key(t->roster, t->peer.spki_sha256))
        memcpy(v->searches.handle[v->searches.n++ % SEARCHES_KEPT], t->call.handle,
               PL_HANDLE_BYTES);
}

static bool was_sought(const struct searches *s, uint64_t since, const uint8_t *handle)
{
    bool sought = s->n - since > SEARCHES_KEPT;
    for (uint64_t i = since; !sought && i < s->n; i++)
        sought = memcmp(s->handle[i % SEARCHES_KEPT], handle, PL_HANDLE_BYTES) == 0;
    return sought;
}

static pl_err refuse(struct pl_turn *t)
{
    static const char *const causes[] = {
        [PL_PARCEL_OUTDATED] = " has changed or deleted the key since it sealed the parcel",
        [PL_PARCEL_EXPIRED] =
            " sealed the parcel over an hour ago, or before its restart or the team's upgrade",
        [PL_PARCEL_UNANSWERED] =
            " did not confirm the parcel; the target must reach it at its address in the roster",
    };
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    char id[9];
    pl_hex(id, pl_span(t->arrival.source, 4));
    pl_wr_str(&w, "vault ");
    pl_wr_str(&w, id);
    pl_wr_str(&w, causes[t->arrival.result.verdict]);
    t->why.text[w.n] = 0;
    return PL_FAIL(PARCEL);
}

pl_err pl_check_arrival(const struct pl_vault *v, struct pl_turn *t)
{
    struct pl_confirmation *c = &t->arrival.result;
    if (!t->arrival.needed)
        return PL_OK;
    if (c->verdict == PL_PARCEL_CONFIRMED && was_sought(&v->searches, c->searches, t->handle))
        c->verdict = PL_PARCEL_UNASKED;
    PL_REQUIRE(c->verdict != PL_PARCEL_UNASKED, TIME_UNKNOWN);
    return c->verdict == PL_PARCEL_CONFIRMED ? PL_OK : refuse(t);
}
