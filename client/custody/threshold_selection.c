/* Which vaults become members. */
#include "client/custody/threshold.h"
#include "client/shares/rebuild.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"

#include <string.h>

void pl_selection_spread(struct pl_selection *s, size_t k, const struct pl_membership *old,
                         bool forced)
{
    const struct pl_anchor *a = s->run->anchor;
    for (unsigned i = 1; a->team && a->follows && i <= old->n; i++) {
        const uint8_t *id = pl_membership_id(old, i);
        const bool listed = pl_run_find(s->run, id) < s->run->places;
        if (pl_vault_list_successor(a->list, id) && (old->encrypts || forced || listed))
            return;
    }
    s->k = (unsigned)k;
}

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

static const char *vendor_of(const struct pl_selection *s, size_t place)
{
    return pl_claims_vendor(&s->run->claims[place]);
}

/* How many of the first n have the vendor of this place. */
static size_t count_like(const struct pl_selection *s, size_t n, size_t place)
{
    size_t count = 0;
    for (size_t i = 0; i < n; i++)
        count += strcmp(vendor_of(s, place), vendor_of(s, s->place[i])) == 0;
    return count;
}

static size_t count_vendors(const struct pl_selection *s)
{
    size_t vendors = 0;
    for (size_t i = 0; i < s->n; i++)
        vendors += count_like(s, i, s->place[i]) == 0;
    return vendors;
}

static bool would_expose(const struct pl_selection *s, size_t place)
{
    const char *member[PL_MEMBERS_MAX] = {0};
    for (size_t i = 0; i < s->n; i++)
        member[i] = vendor_of(s, s->place[i]);
    return s->k && pl_share_would_expose(member, s->k, vendor_of(s, place));
}

/* Returns false if no candidate can be added. */
static bool add_best(struct pl_selection *s, const size_t *candidate, size_t candidates,
                     bool balances)
{
    size_t best = candidates, fewest = SIZE_MAX;
    for (size_t i = 0; i < candidates; i++) {
        const size_t like = would_expose(s, candidate[i]) ? PL_MEMBERS_MAX
                            : balances                    ? count_like(s, s->n, candidate[i])
                                                          : 0;
        if (like < fewest && pl_selection_admits(s, candidate[i])) {
            best = i;
            fewest = like;
        }
    }
    if (best < candidates)
        s->place[s->n++] = candidate[best];
    return best < candidates;
}

static pl_err explain_vendors(const struct pl_selection *s, size_t vendors)
{
    char names[PL_DETAIL_SIZE / 2] = "";
    struct pl_wr w = pl_wr_fixed(names, sizeof(names) - 1);
    for (size_t i = 0; i < s->n; i++)
        if (count_like(s, i, s->place[i]) == 0) {
            pl_wr_str(&w, i ? " or " : "");
            pl_wr_str(&w, vendor_of(s, s->place[i]));
        }
    return pl_hsm_explain(
        PL_FAIL(SPLIT_FEW),
        "the members would run on TEEs of %zu of the %zu vendors that are required; start or add a "
        "vault of another vendor than %s%s",
        count_vendors(s), vendors, names,
        s->balances ? "" : ", or lower the rule with `pleiad key reshare --diversity`");
}

pl_err pl_selection_fill(struct pl_selection *s, const size_t *candidate, size_t candidates,
                         size_t n, size_t vendors)
{
    for (bool more = true; more && s->n < n;)
        more = add_best(s, candidate, candidates, s->balances || count_vendors(s) < vendors);
    if (s->n < n)
        return pl_hsm_explain(
            PL_FAIL(SPLIT_FEW),
            "the key needs %zu members on different machines, and only %zu vaults "
            "can be members now; start or add a vault, or ask for fewer members",
            n, s->n);
    return count_vendors(s) < vendors ? explain_vendors(s, vendors) : PL_OK;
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
