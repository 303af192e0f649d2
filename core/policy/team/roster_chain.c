/* Which roster may follow which. */
#include "policy/team/closing.h"

#include <stdlib.h>
#include <string.h>

bool pl_roster_is_quorum(const struct pl_roster *of, uint32_t admins)
{
    return (uint64_t)__builtin_popcount(admins) >= of->m.quorum;
}

static bool same_passkey(const struct pl_api_team_passkey *a, const struct pl_api_team_passkey *b)
{
    bool same = strcmp(a->member, b->member) == 0 && strcmp(a->rp_id, b->rp_id) == 0 &&
                pl_span_eq(a->credential_id, b->credential_id) &&
                pl_span_eq(a->public_key, b->public_key) && a->origins.n == b->origins.n;
    for (size_t i = 0; same && i < a->origins.n; i++)
        same = pl_span_eq(a->origins.v[i], b->origins.v[i]);
    return same;
}

bool pl_roster_has_passkey(const struct pl_roster *r, const struct pl_api_team_passkey *passkey)
{
    for (size_t i = 0; i < r->m.passkeys.n; i++)
        if (same_passkey(&r->m.passkeys.v[i], passkey))
            return true;
    return false;
}

/* Whether each administrator of `a` is one of `b`, and can sign there in every way that they can
 * in `a`. */
static bool keeps_admins(const struct pl_roster *a, const struct pl_roster *b)
{
    for (size_t i = 0; i < a->m.members.n; i++) {
        const struct pl_roster_member *there = pl_roster_named(b, pl_span_str(a->member[i].name));
        if (a->member[i].admin_bit &&
            (!there || !there->admin_bit ||
             !pl_span_eq(a->m.members.v[i].key, b->m.members.v[there - b->member].key)))
            return false;
    }
    for (size_t i = 0; i < a->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *passkey = &a->m.passkeys.v[i];
        if (pl_roster_named(a, pl_span_str(passkey->member))->admin_bit &&
            !pl_roster_has_passkey(b, passkey))
            return false;
    }
    return true;
}

bool pl_roster_same_custodians(const struct pl_roster *a, const struct pl_roster *b)
{
    return a->m.custodian_quorum == b->m.custodian_quorum &&
           pl_span_eq(pl_json_member(a->statement, "custodians"),
                      pl_json_member(b->statement, "custodians"));
}

bool pl_roster_same_admins(const struct pl_roster *a, const struct pl_roster *b)
{
    return a->m.quorum == b->m.quorum && keeps_admins(a, b) && keeps_admins(b, a) &&
           pl_roster_same_custodians(a, b);
}

static bool names_previous(const struct pl_roster *next, const struct pl_roster *now)
{
    for (size_t i = 0; i < next->m.previous.n; i++)
        if (pl_span_eq(next->m.previous.v[i], PL_ARR(now->sha256)))
            return true;
    return false;
}

pl_err pl_roster_descends(const struct pl_roster *now, const struct pl_roster *next)
{
    PL_REQUIRE(memcmp(now->team, next->team, sizeof(now->team)) == 0, ROSTER_TEAM);
    PL_REQUIRE(next->m.serial > now->m.serial, ROSTER_STALE);
    const bool same_basis = memcmp(next->m.basis, now->basis, sizeof(now->basis)) == 0;
    if (!names_previous(next, now)) {
        PL_REQUIRE(next->m.serial > now->m.serial + 1, ROSTER_FORK);
        PL_REQUIRE(same_basis, ROSTER_GAP);
    }
    PL_REQUIRE(next->m.new_basis || (same_basis && pl_roster_same_admins(now, next)), ROSTER_FORM);
    return PL_OK;
}

static bool has_both_quorums(const struct pl_roster *now, const struct pl_roster *next)
{
    return pl_roster_is_quorum(now, pl_roster_signers(next, now)) &&
           pl_roster_is_quorum(next, pl_roster_signers(next, next));
}

pl_err pl_roster_follows(const struct pl_roster *now, const struct pl_roster *next)
{
    if (!now) {
        PL_REQUIRE(next->m.serial == 1, ROSTER_GAP);
        return PL_OK;
    }
    PL_TRY(pl_roster_descends(now, next));
    PL_REQUIRE(has_both_quorums(now, next) || pl_roster_closes(now, next), ROSTER_QUORUM);
    return PL_OK;
}

/* ---- Chains ---------------------------------------------------------------------------------- */

struct pl_roster *pl_chain_head(const struct pl_chain *chain)
{
    return chain->n ? chain->roster[chain->n - 1] : NULL;
}

pl_err pl_chain_reserve(struct pl_chain *chain)
{
    PL_REQUIRE(chain->n < PL_CHAIN_ROSTERS, LIST_LONG);
    if (chain->n < chain->capacity)
        return PL_OK;
    const size_t capacity = 2 * chain->capacity + 4;
    struct pl_roster **more = calloc(capacity, sizeof(struct pl_roster *));
    PL_REQUIRE(more, NO_MEMORY);
    for (size_t i = 0; i < chain->n; i++)
        more[i] = chain->roster[i];
    free(chain->roster);
    chain->roster = more;
    chain->capacity = capacity;
    return PL_OK;
}

/* Returns whether `r` takes the place of the closing rosters at the chain's end. The quorum's next
 * roster need not know of them, or one signer could block their own removal by a fork. */
static bool overrides_closings(const struct pl_chain *chain, const struct pl_roster *r)
{
    const size_t decided = pl_chain_decided(chain);
    if (decided == chain->n || r->m.serial < pl_chain_head(chain)->m.serial)
        return false;
    const struct pl_roster *last = chain->roster[decided - 1];
    return pl_roster_descends(last, r) == PL_OK && has_both_quorums(last, r);
}

/* A head that is no basis stays only if the new roster could not be verified without it. */
void pl_chain_append(struct pl_chain *chain, struct pl_roster *r)
{
    const size_t kept = overrides_closings(chain, r) ? pl_chain_decided(chain) : chain->n;
    r->refs++;
    while (chain->n > kept)
        pl_roster_put(chain->roster[--chain->n]);
    struct pl_roster *head = pl_chain_head(chain);
    if (chain->n > 1 && !head->m.new_basis &&
        pl_roster_follows(chain->roster[chain->n - 2], r) == PL_OK) {
        pl_roster_put(head);
        chain->n--;
    }
    chain->roster[chain->n++] = r;
}

pl_err pl_chain_check(bool *out_new, const struct pl_chain *chain, const struct pl_roster *r)
{
    const struct pl_roster *head = pl_chain_head(chain);
    const size_t at = pl_chain_from(chain, r->m.serial);
    const struct pl_roster *twin =
        at < chain->n && chain->roster[at]->m.serial == r->m.serial ? chain->roster[at] : NULL;
    const bool is_same = twin && memcmp(twin->sha256, r->sha256, sizeof(r->sha256)) == 0;
    const bool overrides = !is_same && overrides_closings(chain, r);
    *out_new = !twin || overrides;
    if (overrides)
        return PL_OK;
    if (!twin)
        return pl_roster_follows(head, r);
    PL_REQUIRE(memcmp(twin->team, r->team, sizeof(r->team)) == 0, ROSTER_TEAM);
    PL_REQUIRE(is_same, ROSTER_FORK);
    PL_REQUIRE(twin == head, ROSTER_STALE);
    return PL_OK;
}

pl_err pl_chain_extend(struct pl_chain *chain, struct pl_roster *r)
{
    bool is_new;
    PL_TRY(pl_chain_check(&is_new, chain, r));
    if (!is_new)
        return PL_OK;
    PL_TRY(pl_chain_reserve(chain));
    pl_chain_append(chain, r);
    return PL_OK;
}

pl_err pl_chain_copy(struct pl_chain *out, const struct pl_chain *chain)
{
    *out = (struct pl_chain){0};
    for (size_t i = 0; i < chain->n; i++) {
        PL_TRY(pl_chain_reserve(out));
        chain->roster[i]->refs++;
        out->roster[out->n++] = chain->roster[i];
    }
    return PL_OK;
}

bool pl_chain_has_basis(const struct pl_chain *chain, const uint8_t basis[static 32])
{
    for (size_t i = 0; i < chain->n; i++)
        if (memcmp(chain->roster[i]->basis, basis, 32) == 0)
            return true;
    return false;
}

size_t pl_chain_from(const struct pl_chain *chain, uint64_t serial)
{
    size_t at = chain->n;
    while (at > 0 && chain->roster[at - 1]->m.serial >= serial)
        at--;
    return at;
}

pl_err pl_chain_write(struct pl_wr *out, const struct pl_chain *chain, size_t from, size_t bytes)
{
    pl_wr_str(out, "{\"rosters\":[");
    for (size_t i = from; i < chain->n && (i == from || chain->roster[i]->text.n < bytes); i++) {
        const struct pl_span text = chain->roster[i]->text;
        pl_wr_str(out, i == from ? "" : ",");
        pl_wr_bytes(out, text);
        bytes -= text.n < bytes ? text.n : bytes;
    }
    pl_wr_str(out, "]}");
    return pl_wr_end(out);
}

void pl_roster_tag(char out[static PL_ROSTER_TAG_SIZE], const struct pl_roster *r)
{
    out[0] = '"';
    pl_hex(out + 1, PL_ARR(r->sha256));
    memcpy(out + PL_ROSTER_TAG_SIZE - 2, "\"", 2);
}

pl_err pl_chain_answer(struct pl_wr *out, const struct pl_chain *chain, uint64_t serial,
                       struct pl_span known, size_t bytes)
{
    char newest[PL_ROSTER_TAG_SIZE];
    PL_REQUIRE(chain->n, ROSTER_NONE);
    pl_roster_tag(newest, pl_chain_head(chain));
    if (pl_span_is(known, newest)) {
        pl_wr_str(out, PL_ROSTER_UNCHANGED);
        return pl_wr_end(out);
    }
    const size_t at = pl_chain_from(chain, serial);
    return pl_chain_write(out, chain, at < chain->n ? at : at - 1, bytes);
}

void pl_chain_free(struct pl_chain *chain)
{
    for (size_t i = 0; i < chain->n; i++)
        pl_roster_put(chain->roster[i]);
    free(chain->roster);
    *chain = (struct pl_chain){0};
}
