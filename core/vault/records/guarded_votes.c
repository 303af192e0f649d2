/* Sets of vaults, the header of a guarded record, and the choice among the vaults' values. */
#include "vault/records/guarded.h"

#include <string.h>

enum { FORMAT_UNLOCKED = 1, FORMAT = 2 };

int pl_ballot_compare(struct pl_ballot a, struct pl_ballot b)
{
    if (a.serial != b.serial)
        return a.serial < b.serial ? -1 : 1;
    return (a.round > b.round) - (a.round < b.round);
}

/* ---- Sets ------------------------------------------------------------------------------------ */

struct pl_record_set pl_voters_next_set(struct pl_voters all, struct pl_rd *sets)
{
    const size_t n = pl_rd_u8(sets);
    const struct pl_span tags = pl_rd_bytes(sets, n * PL_VAULT_TAG);
    struct pl_record_set set = {.size = (unsigned)(tags.n / PL_VAULT_TAG), .tags = tags};
    for (size_t i = 0; i < all.n; i++)
        for (size_t at = 0; at < tags.n; at += PL_VAULT_TAG)
            set.vaults |= (uint64_t)(memcmp(tags.p + at, all.id[i], PL_VAULT_TAG) == 0) << i;
    return set;
}

bool pl_sets_are_valid(struct pl_span sets)
{
    bool valid = sets.n > 0;
    for (struct pl_rd r = pl_rd(sets); valid && pl_rd_left(&r);)
        valid = pl_voters_next_set((struct pl_voters){0}, &r).size > 0;
    return valid;
}

bool pl_voters_cover(struct pl_voters all, struct pl_span sets, uint64_t vaults)
{
    bool covered = sets.n > 0;
    for (struct pl_rd r = pl_rd(sets); covered && pl_rd_left(&r);) {
        const struct pl_record_set set = pl_voters_next_set(all, &r);
        covered = pl_is_majority(set.vaults & vaults, set.size);
    }
    return covered;
}

static bool is_roster(struct pl_voters all, struct pl_record_set set)
{
    return set.size == all.n && (size_t)__builtin_popcountll(set.vaults) == all.n;
}

bool pl_voters_end(struct pl_voters all, struct pl_span sets)
{
    bool ends = false;
    for (struct pl_rd r = pl_rd(sets); pl_rd_left(&r);)
        ends = is_roster(all, pl_voters_next_set(all, &r));
    return ends;
}

void pl_voters_join(struct pl_wr *out, struct pl_voters all, struct pl_span sets)
{
    for (struct pl_rd r = pl_rd(sets); pl_rd_left(&r);) {
        const struct pl_record_set set = pl_voters_next_set(all, &r);
        if (is_roster(all, set) || !pl_is_majority(set.vaults, set.size))
            continue;
        pl_wr_u8(out, (uint8_t)set.size);
        pl_wr_bytes(out, set.tags);
    }
    pl_wr_u8(out, (uint8_t)all.n);
    for (size_t i = 0; i < all.n; i++)
        pl_wr_bytes(out, pl_span(all.id[i], PL_VAULT_TAG));
}

void pl_voters_next_sets(struct pl_wr *out, struct pl_voters all, struct pl_span sets,
                         uint64_t holders)
{
    const bool leaves = pl_voters_end(all, sets) && pl_voters_cover(all, sets, holders);
    pl_voters_join(out, all, leaves ? (struct pl_span){0} : sets);
}

/* ---- Headers --------------------------------------------------------------------------------- */

void pl_record_header_write(struct pl_wr *out, const struct pl_record_header *h)
{
    pl_wr_u8(out, h->locks == PL_LOCKS_NONE ? FORMAT_UNLOCKED : FORMAT);
    pl_wr_bytes(out, PL_ARR(h->id));
    pl_wr_vec(out, pl_span_str(h->policy));
    pl_wr_u8(out, h->removed);
    pl_wr_vec(out, h->sets);
    if (h->locks == PL_LOCKS_NONE)
        return;
    pl_wr_u8(out, h->locks == PL_LOCKS_MIXED);
    pl_wr_be32(out, h->pass_bytes);
}

static pl_err read_header(struct pl_record_header *out, struct pl_rd *r)
{
    *out = (struct pl_record_header){0};
    const uint8_t format = pl_rd_u8(r);
    pl_rd_copy(r, out->id, sizeof(out->id));
    const struct pl_span policy = pl_rd_vec(r, sizeof(out->policy) - 1);
    const uint8_t removed = pl_rd_u8(r);
    out->sets = pl_rd_vec(r, PL_SETS_BYTES);
    out->locks = PL_LOCKS_NONE;
    if (format != FORMAT_UNLOCKED) {
        const uint8_t mixed = pl_rd_u8(r);
        PL_REQUIRE(format == FORMAT && mixed <= 1, RECORD_FORM);
        out->locks = mixed ? PL_LOCKS_MIXED : PL_LOCKS_ALL;
        out->pass_bytes = pl_rd_be32(r);
    }
    PL_REQUIRE(!r->bad && removed <= 1 && policy.n > 0 && !memchr(policy.p, 0, policy.n) &&
                   pl_sets_are_valid(out->sets),
               RECORD_FORM);
    memcpy(out->policy, policy.p, policy.n);
    out->removed = removed;
    return PL_OK;
}

pl_err pl_guarded_parse(struct pl_guarded_value *out, struct pl_span value)
{
    struct pl_rd r = pl_rd(value);
    PL_TRY(read_header(&out->header, &r));
    PL_REQUIRE(pl_rd_left(&r) > (uint64_t)PL_GUARDED_MAC + out->header.pass_bytes, RECORD_FORM);
    out->mac = pl_rd_bytes(&r, PL_GUARDED_MAC);
    out->body = pl_rd_bytes(&r, pl_rd_left(&r));
    return PL_OK;
}

/* ---- Votes ----------------------------------------------------------------------------------- */

void pl_vote_write(struct pl_wr *out, const struct pl_vote *vote)
{
    pl_wr_be64(out, vote->ballot.serial);
    pl_wr_be64(out, vote->ballot.round);
    if (!*vote->header.policy)
        return;
    pl_wr_bytes(out, PL_ARR(vote->digest));
    pl_record_header_write(out, &vote->header);
}

pl_err pl_vote_read(struct pl_vote *out, struct pl_span shown)
{
    struct pl_rd r = pl_rd(shown);
    *out = (struct pl_vote){.ballot.serial = pl_rd_be64(&r)};
    out->ballot.round = pl_rd_be64(&r);
    if (pl_rd_left(&r)) {
        pl_rd_copy(&r, out->digest, sizeof(out->digest));
        PL_TRY(read_header(&out->header, &r));
    }
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, RECORD_FORM);
    return PL_OK;
}

/* Only a dishonest writer reuses a ballot, but everybody must still agree on the order. */
static int compare(const struct pl_vote *a, const struct pl_vote *b)
{
    int order = pl_ballot_compare(a->ballot, b->ballot);
    order = order ? order : strcmp(a->header.policy, b->header.policy);
    return order ? order : memcmp(a->digest, b->digest, sizeof(a->digest));
}

uint64_t pl_votes_like(const struct pl_vote *vote, uint64_t among, size_t i)
{
    uint64_t alike = 0;
    for (size_t j = 0; j < PL_VOTERS_MAX; j++)
        if ((among >> j & 1) && compare(&vote[j], &vote[i]) == 0)
            alike |= UINT64_C(1) << j;
    return alike;
}

static uint64_t rivals_of(const struct pl_vote *vote, uint64_t among, size_t i)
{
    const struct pl_record_header *own = &vote[i].header;
    uint64_t rivals = 0;
    for (size_t j = 0; *own->policy && !own->removed && j < PL_VOTERS_MAX; j++)
        if ((among >> j & 1) && compare(&vote[j], &vote[i]) > 0 &&
            strcmp(vote[j].header.policy, own->policy) != 0)
            rivals |= UINT64_C(1) << j;
    return rivals;
}

static bool leave_no_majority(struct pl_voters all, struct pl_span sets, uint64_t rivals)
{
    for (struct pl_rd r = pl_rd(sets); pl_rd_left(&r);) {
        const struct pl_record_set set = pl_voters_next_set(all, &r);
        if (2 * (unsigned)__builtin_popcountll(set.vaults & rivals) < set.size)
            return false;
    }
    return true;
}

/* The lowest vote has no vote below it, and therefore always counts. */
struct pl_vote_tally pl_votes_tally(struct pl_voters all, const struct pl_vote *vote,
                                    uint64_t among)
{
    struct pl_vote_tally t = {.counted = among};
    for (size_t i = 0; i < all.n; i++) {
        const uint64_t rivals = among >> i & 1 ? rivals_of(vote, among, i) : 0;
        if (rivals && !leave_no_majority(all, vote[i].header.sets, rivals))
            t.counted &= ~rivals;
    }
    PL_ASSERT(t.counted != 0);
    t.top = (size_t)__builtin_ctzll(t.counted);
    for (size_t i = t.top; i < all.n; i++)
        if ((t.counted >> i & 1) && compare(&vote[i], &vote[t.top]) > 0)
            t.top = i;
    t.holders = pl_votes_like(vote, t.counted, t.top);
    return t;
}
