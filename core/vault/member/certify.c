/* A new member computes the next membership from the dealings, and stores it with its share. */
#include "vault/member/ceremony.h"

#include <string.h>

/* Vaults that are no members of this key must not replace it with another of their making. */
static pl_err check_descends(const struct ceremony *c, const struct pl_membership *known,
                             uint64_t generation, uint32_t epochs)
{
    const bool has_dropped = pl_membership_oldest(&c->old) > pl_membership_oldest(known);
    PL_REQUIRE(memcmp(c->old.origin, known->origin, sizeof(known->origin)) == 0 &&
                   c->old.generation >= generation && (c->old.epochs >= epochs || has_dropped),
               CEREMONY_STATE);
    PL_REQUIRE(pl_members_count(c->terms.dealers) >= known->k || c->old.generation == generation,
               RESHARE_QUORUM);
    return PL_OK;
}

static pl_err check_against_own(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    const struct record *r = t->record;
    struct pl_membership pending;
    struct key_version v;
    /* After a restore, too few members may have the newest state. The owners can give it up. */
    if (c->member.number && c->round.forced && pl_members_count(c->terms.dealers) >= c->member.of.k)
        return check_descends(c, &c->member.of, 0, 0);
    if (c->member.number) {
        PL_REQUIRE(c->old.generation != c->member.of.generation ||
                       memcmp(c->terms.m.previous, c->member.digest, sizeof(c->member.digest)) == 0,
                   CEREMONY_STATE);
        return check_descends(c, &c->member.of, c->member.of.generation, c->member.of.epochs);
    }
    if (pl_version_find(&v, pl_span(r->sealed, r->sealed_n), PENDING) != PL_OK)
        return PL_OK;
    PL_TRY(
        pl_membership_read(&pending, pl_span_sub(v.pub, sizeof(c->id), v.pub.n - sizeof(c->id))));
    return check_descends(c, &pending, pending.generation - 1, pending.epochs);
}

/* Every dealer has compared terms.previous with its own state. */
static pl_err read_old(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    uint8_t digest[32];
    PL_TRY(pl_sha256_one(env->crypto, digest, c->m.membership));
    PL_REQUIRE(memcmp(digest, c->terms.m.previous, sizeof(digest)) == 0, CEREMONY_STATE);
    PL_TRY(pl_membership_read(&c->old, c->m.membership));
    PL_REQUIRE(c->old.body.n > 0, CEREMONY_STATE);
    PL_TRY(pl_ceremony_fits(&c->terms, &c->old));
    PL_TRY(check_against_own(t));
    pl_membership_drop(&c->old, (uint32_t)c->terms.m.oldest);
    return PL_OK;
}

/* The minimum version may have been lowered since the ceremony was opened. From this step on, it
 * cannot be lowered below what the ceremony keeps. */
static pl_err check_still_retired(struct pl_turn *t, struct pl_interval now)
{
    const struct ceremony *c = t->ceremony;
    PL_TRY(pl_ceremony_check_room(t, now));
    return c->drops_early && !c->round.drops_early ? pl_ceremony_refuse_early_drop(t) : PL_OK;
}

static pl_err verify_dealings(uint8_t transcript[static 32], struct pl_turn *t,
                              const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    memcpy(transcript, c->id, sizeof(c->id));
    for (size_t i = 0; i < c->m.dealings.n; i++) {
        uint8_t before[32];
        if (!c->terms.m.participants.v[i].dealer)
            continue;
        PL_TRY(pl_contribution_verify(t, env, PL_API_STEP_DEAL, i, c->m.dealings.v[i]));
        memcpy(before, transcript, sizeof(before));
        const struct pl_span parts[] = {PL_ARR(before), pl_without_signature(c->m.dealings.v[i])};
        PL_TRY(pl_sha256(env->crypto, transcript, parts, 2));
    }
    return PL_OK;
}

static pl_err merge_lines(struct pl_wr *lines, const struct ceremony *c)
{
    uint8_t line[PL_LINE_BYTES];
    pl_wr_bytes(lines, c->old.lines);
    for (size_t i = 0; i < c->terms.m.participants.n; i++) {
        const struct pl_api_participant *p = &c->terms.m.participants.v[i];
        for (size_t at = 0; at < c->offer[i].lines.n; at += PL_LINE_BYTES)
            pl_lines_add(lines, c->offer[i].lines.p + at);
        pl_line_of(line, p);
        if (p->member && c->terms.m.kind != PL_API_CEREMONY_ROTATE)
            pl_lines_add(lines, line);
    }
    PL_REQUIRE(!lines->bad, SUBKEY_HISTORY);
    return PL_OK;
}

static pl_err write_ranges(struct pl_wr *out, const struct ceremony *c)
{
    const uint16_t next = (uint16_t)pl_terms_next(&c->terms, &c->old);
    for (uint32_t epoch = 1; epoch <= c->old.epochs; epoch++) {
        const struct pl_version_range range = pl_membership_range(&c->old, epoch);
        pl_wr_be16(out, (uint16_t)range.first);
        pl_wr_be16(out, (uint16_t)(epoch < c->old.epochs ? range.last
                                                         : pl_terms_latest(&c->terms, &c->old)));
    }
    if (c->terms.m.kind != PL_API_CEREMONY_RESHARE) {
        pl_wr_be16(out, next);
        pl_wr_be16(out, next);
    }
    return pl_wr_end(out);
}

/* Giving the vacancies to the vaults that they were kept for replaces nobody, so it is no reason
 * for a fresh version. */
static bool only_fills_vacancies(const struct ceremony *c)
{
    bool only = c->old.vacancies > 0 && c->terms.k == c->old.k && c->terms.n == c->old.n;
    for (unsigned i = 1; only && i <= c->old.n; i++)
        only = memcmp(pl_terms_member(&c->terms, i)->vault_id, pl_membership_id(&c->old, i),
                      HOLDER_BYTES) == 0;
    return only;
}

static pl_err write_head(struct pl_wr *out, const struct ceremony *c,
                         const uint8_t transcript[static 32])
{
    struct pl_wr lines PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)PL_LINES_MAX * PL_LINE_BYTES);
    struct pl_wr ranges PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    const struct pl_api_terms *m = &c->terms.m;
    uint8_t ids[PL_MEMBERS_MAX][HOLDER_BYTES];
    struct pl_membership next = {
        .format =
            c->old.epochs && pl_membership_oldest(&c->old) > 1 ? 3 : pl_terms_format(&c->terms),
        .type = c->terms.type,
        .encrypts = !pl_type_has_shares(c->terms.type),
        .reshared = m->kind == PL_API_CEREMONY_RESHARE && !only_fills_vacancies(c),
        .vacancies = (unsigned)m->vacancies.n,
        .vendors = m->has_vendors ? (unsigned)m->vendors : c->old.vendors,
        .imported = c->old.imported || c->terms.m.kind == PL_API_CEREMONY_IMPORT,
        .k = c->terms.k,
        .n = c->terms.n,
        .generation = c->old.generation + 1,
        .ids = pl_span(ids, (size_t)c->terms.n * HOLDER_BYTES)};
    for (unsigned i = 1; i <= c->terms.present; i++)
        memcpy(ids[i - 1], pl_terms_member(&c->terms, i)->vault_id, HOLDER_BYTES);
    for (size_t i = 0; i < m->vacancies.n; i++)
        memcpy(ids[c->terms.present + i], m->vacancies.v[i].p, HOLDER_BYTES);
    memcpy(next.origin, pl_terms_are_new(&c->terms) ? c->id : c->old.origin, sizeof(next.origin));
    memcpy(next.transcript, transcript, sizeof(next.transcript));
    PL_TRY(next.encrypts ? merge_lines(&lines, c) : PL_OK);
    PL_TRY(write_ranges(&ranges, c));
    next.ranges = pl_wr_span(&ranges);
    next.lines = pl_wr_span(&lines);
    pl_membership_write_head(out, &next);
    return PL_OK;
}

static void received_free(struct received *r) { pl_wr_free(&r->body); }

pl_err pl_ceremony_certify(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_wr pending PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct received got PL_CLEANUP(received_free) = {.body = pl_wr_heap(UINT16_MAX)};
    struct ceremony *c = t->ceremony;
    uint8_t transcript[32];
    PL_REQUIRE(c->self->member, DKG_MEMBERS);
    PL_TRY(pl_terms_are_new(&c->terms) ? PL_OK : read_old(t, env));
    if (c->terms.m.has_oldest && c->self->dealer)
        PL_TRY(check_still_retired(t, env->now));
    PL_TRY(verify_dealings(transcript, t, env));
    const size_t room =
        ((size_t)c->old.epochs + 1) *
        pl_epoch_secret_bytes(c->terms.type, c->terms.k, c->terms.n, c->terms.present);
    uint8_t *secrets = pl_arena_take(env->secrets, room);
    PL_REQUIRE(secrets, NO_MEMORY);
    got.secrets = pl_wr_fixed(secrets, room);
    PL_TRY(pl_ceremony_scheme(&c->terms)->receive(&got, t, env));
    PL_TRY(pl_wr_end(&got.secrets));
    PL_TRY(pl_wr_end(&got.body));

    pl_wr_bytes(&pending, PL_ARR(c->id));
    PL_TRY(write_head(&pending, c, transcript));
    pl_wr_bytes(&pending, pl_wr_span(&got.body));
    PL_TRY(pl_wr_end(&pending));
    PL_TRY(pl_sha256_one(env->crypto, c->outcome,
                         pl_span(pending.p + sizeof(c->id), pending.n - sizeof(c->id))));
    /* The commit of a ceremony in which it left would erase the share with which it returns. */
    if (c->old.generation > c->member.of.generation)
        memset(c->member.dealt, 0, sizeof(c->member.dealt));
    c->member.signers[SIGNERS_PENDING] = c->signers;
    c->closes = true; /* so it certifies one outcome, and forgets the ceremony key */
    PL_TRY(pl_member_rewrite(t, env, &c->member, false));
    return pl_seal_version(t, env,
                           &(struct key_version){.number = PENDING, .pub = pl_wr_span(&pending)},
                           pl_wr_span(&got.secrets));
}
