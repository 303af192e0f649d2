/* The items in which a trust set outlives its process:
 *
 *     u8 1, u8 whether it was last in force for its family, u8 whether its PCK CRL was verified,
 *           and a vec for each of Intel's files
 *     u8 2, and one of AMD's CRLs
 */
#include "platform/trust/internal.h"

#include <stdlib.h>
#include <string.h>

enum { ITEM_INTEL = 1, ITEM_AMD_CRL = 2 };

static void write_entry(struct pl_wr *out, const struct pl_trust_entry *e, bool in_force)
{
    size_t n = 3;
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        n += 4 + e->file[i].n;
    pl_wr_be32(out, (uint32_t)n);
    pl_wr_u8(out, ITEM_INTEL);
    pl_wr_u8(out, in_force);
    pl_wr_u8(out, e->crl_verified);
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        pl_wr_vec(out, pl_wr_span(&e->file[i]));
}

static bool was_last_in_force(const struct pl_trust_set *t, const struct pl_trust_entry *e)
{
    for (size_t i = 0; i < t->helds; i++)
        if (t->held[i]->in_force_at > e->in_force_at &&
            pl_collateral_same_platform(t->held[i]->collateral, e->collateral))
            return false;
    return e->in_force_at > 0;
}

pl_err pl_trust_items(struct pl_wr *out, const struct pl_trust_set *t, struct pl_interval now)
{
    for (size_t i = 0; i < t->revocations; i++) {
        const struct pl_span crl = t->endorsement[t->endorsements + i].bytes;
        pl_wr_be32(out, (uint32_t)(1 + crl.n));
        pl_wr_u8(out, ITEM_AMD_CRL);
        pl_wr_bytes(out, crl);
    }
    for (size_t i = t->helds; i-- > 0;)
        if (i < t->n || pl_trust_matters(t, i, t->held[i], now))
            write_entry(out, t->held[i], was_last_in_force(t, t->held[i]));
    return pl_wr_end(out);
}

pl_err pl_trust_entry_read(struct pl_trust_entry **out, struct pl_rd *in, const char *origin)
{
    struct pl_trust_entry *e = *out = calloc(1, sizeof(*e));
    PL_REQUIRE(e, NO_MEMORY);
    e->references = 1;
    e->collateral = malloc(pl_collateral_size());
    e->folder = strdup(origin);
    PL_REQUIRE(e->collateral && e->folder, NO_MEMORY);
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++) {
        e->file[i] = pl_wr_heap(pl_collateral_file[i].max);
        pl_wr_bytes(&e->file[i], pl_rd_vec(in, pl_collateral_file[i].max));
        PL_TRY(pl_wr_end(&e->file[i]));
    }
    PL_REQUIRE(pl_rd_end(in) == PL_OK, ENTRY_BODY);
    return PL_OK;
}

/* Adds a reference, as the newest of the earlier entries. */
static pl_err hold(struct pl_trust_set *t, struct pl_trust_entry *e)
{
    const size_t size = sizeof(struct pl_trust_entry *);
    void *held = reallocarray((void *)t->held, t->helds + 1, size);
    PL_REQUIRE(held, NO_MEMORY);
    t->held = (struct pl_trust_entry **)held;
    struct pl_lists *lists = reallocarray(t->lists, t->helds + 1, sizeof(*lists));
    PL_REQUIRE(lists, NO_MEMORY);
    t->lists = lists;
    for (size_t i = t->helds++; i > t->n; i--)
        t->held[i] = t->held[i - 1];
    t->held[t->n] = e;
    e->references++;
    return PL_OK;
}

void pl_trust_entry_cleanup(struct pl_trust_entry **e)
{
    if (*e)
        pl_trust_entry_free(*e);
}

pl_err pl_trust_recall(struct pl_trust_set *t, struct pl_crypto *c, struct pl_span item)
{
    struct pl_rd in = pl_rd(item);
    const uint8_t kind = pl_rd_u8(&in);
    if (kind == ITEM_AMD_CRL)
        return pl_trust_keep_revocation(t, c, pl_rd_bytes(&in, pl_rd_left(&in)));
    PL_REQUIRE(kind == ITEM_INTEL, ENTRY_BODY);
    struct pl_trust_entry *e PL_CLEANUP(pl_trust_entry_cleanup) = NULL;
    const bool in_force = pl_rd_u8(&in);
    const bool crl_verified = pl_rd_u8(&in);
    PL_TRY(pl_trust_entry_read(&e, &in, "the log"));
    e->in_force_at = in_force ? ++t->generation : 0;
    e->crl_verified = crl_verified;
    const pl_err why = pl_trust_verify_files(e, c, &t->roots);
    if (why == PL_OK)
        return hold(t, e);
    return pl_err_code(why) == PL_E_NO_MEMORY ? why : PL_OK; /* its root is no longer trusted */
}
