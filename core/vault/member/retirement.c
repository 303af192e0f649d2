/* A member notes since when each of its epochs has been retired, because a full key may drop an
 * epoch without its owners only after seven days. The notes are a list of
 *
 *     be16 the epoch's first version, be64 time
 *
 * Lowering the minimum version removes them, so the seven days then begin again. */
#include "threshold/terms.h"
#include "vault/member/member.h"

enum { NOTE_BYTES = 2 + 8, CEREMONY_ID_BYTES = 32 };

int64_t pl_member_retired_since(const struct member *m, uint32_t epoch)
{
    const uint32_t wanted = pl_membership_range(&m->of, epoch).first;
    for (struct pl_rd in = pl_rd(m->retirements); pl_rd_left(&in) >= NOTE_BYTES;) {
        const uint32_t first = pl_rd_be16(&in);
        const int64_t since_s = (int64_t)pl_rd_be64(&in);
        if (first == wanted)
            return since_s;
    }
    return INT64_MAX;
}

uint32_t pl_member_aged(const struct member *m, struct pl_interval now)
{
    uint32_t epoch = 1;
    while (epoch < m->of.epochs && now.earliest_s >= PL_EPOCH_AGED_S &&
           pl_member_retired_since(m, epoch) <= now.earliest_s - PL_EPOCH_AGED_S)
        epoch++;
    return pl_membership_range(&m->of, epoch).first;
}

pl_err pl_member_note_retirements(struct member *m, const struct pl_env *env, uint32_t min_version)
{
    const uint32_t retired = pl_membership_epoch_of(&m->of, min_version) - 1;
    const size_t room = (size_t)retired * NOTE_BYTES;
    uint8_t *p = pl_arena_take(env->secrets, room + 1);
    PL_REQUIRE(p, NO_MEMORY);
    struct pl_wr notes = pl_wr_fixed(p, room);
    for (uint32_t epoch = 1; epoch <= retired; epoch++) {
        const int64_t noted_s = pl_member_retired_since(m, epoch);
        pl_wr_be16(&notes, (uint16_t)pl_membership_range(&m->of, epoch).first);
        pl_wr_be64(&notes, (uint64_t)(noted_s < env->now.latest_s ? noted_s : env->now.latest_s));
    }
    m->retirements = pl_wr_span(&notes);
    return pl_wr_end(&notes);
}

/* Anybody can commit a ceremony that the dealers have voted for. A version that the certified
 * membership lacks therefore counts as dropped already. */
static pl_err find_oldest(uint32_t *out, const struct record *r, const struct member *m)
{
    struct pl_membership pending;
    struct key_version v;
    *out = pl_membership_oldest(&m->of);
    if (pl_version_find(&v, pl_span(r->sealed, r->sealed_n), PENDING) != PL_OK)
        return PL_OK;
    PL_TRY(pl_membership_read(&pending,
                              pl_span_sub(v.pub, CEREMONY_ID_BYTES, v.pub.n - CEREMONY_ID_BYTES)));
    if (pl_membership_oldest(&pending) > *out)
        *out = pl_membership_oldest(&pending);
    return PL_OK;
}

pl_err pl_member_retire(struct pl_turn *t, const struct pl_env *env)
{
    struct member m;
    uint32_t oldest;
    PL_TRY(pl_member_read(&m, t->record));
    if (!m.number)
        return PL_OK;
    PL_TRY(find_oldest(&oldest, t->record, &m));
    if (t->change.min_version < oldest)
        return pl_member_refuse_at(
            t, PL_FAIL(KEY_VERSION),
            "the oldest versions were dropped to make room; choose a minimum "
            "version of at least ",
            oldest, "");
    const struct pl_span before = m.retirements;
    PL_TRY(pl_member_note_retirements(&m, env, t->change.min_version));
    if (pl_span_eq(before, m.retirements))
        return PL_OK;
    PL_TRY(pl_member_rewrite(t, env, &m, true));
    return pl_seal_done(t, env);
}
