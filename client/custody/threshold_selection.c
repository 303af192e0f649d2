/* Which vaults become members. */
#include "client/custody/threshold.h"
#include "client/vault_list/team.h"

#include <string.h>

bool pl_selection_admits(const struct pl_selection *s, size_t place)
{
    const struct pl_claims *a = &s->run->claims[place];
    for (size_t i = 0; i < s->n; i++) {
        const struct pl_claims *b = &s->run->claims[s->place[i]];
        if (pl_span_eq(pl_span(a->platform_id, a->platform_id_n),
                       pl_span(b->platform_id, b->platform_id_n)))
            return false;
    }
    return s->n < PL_MEMBERS_MAX;
}

/* Whether one of the first n has the vendor of this place. */
static bool has_vendor(const struct pl_selection *s, size_t n, size_t place)
{
    const char *vendor = pl_tee_vendor(s->run->claims[place].tee);
    for (size_t i = 0; i < n; i++)
        if (strcmp(vendor, pl_tee_vendor(s->run->claims[s->place[i]].tee)) == 0)
            return true;
    return false;
}

static size_t count_vendors(const struct pl_selection *s)
{
    size_t vendors = 0;
    for (size_t i = 0; i < s->n; i++)
        vendors += !has_vendor(s, i, s->place[i]);
    return vendors;
}

pl_err pl_selection_fill(struct pl_selection *s, const size_t *candidate, size_t candidates,
                         size_t n, size_t vendors)
{
    for (size_t i = 0; i < candidates && s->n < n && count_vendors(s) < vendors; i++)
        if (pl_selection_admits(s, candidate[i]) && !has_vendor(s, s->n, candidate[i]))
            s->place[s->n++] = candidate[i];
    for (size_t i = 0; i < candidates && s->n < n; i++)
        if (pl_selection_admits(s, candidate[i]))
            s->place[s->n++] = candidate[i];
    if (s->n < n)
        return pl_hsm_explain(
            PL_FAIL(SPLIT_FEW),
            "the key needs %zu members on different machines, and only %zu vaults "
            "can be members now; start or add a vault, or ask for fewer members",
            n, s->n);
    if (count_vendors(s) < vendors)
        return pl_hsm_explain(PL_FAIL(SPLIT_FEW),
                              "the members would run on TEEs of %zu of the %zu vendors that are "
                              "required; add a vault of another vendor",
                              count_vendors(s), vendors);
    return PL_OK;
}

pl_err pl_selection_check_threshold(const struct pl_selection *s, struct pl_crypto *c, size_t k)
{
    for (size_t i = 0; i < s->n; i++) {
        const unsigned enough =
            pl_opened_by_peers(s->run->anchor, c, s->run->vault[s->place[i]].operator_id);
        PL_REQUIRE(!enough || k <= enough, UNLOCK_THRESHOLD);
    }
    return PL_OK;
}
