#include "client/shares/choice.h"
#include "attest/tpm/provider.h"

#include <string.h>

enum { EXPOSING = PL_VAULTS_MAX }; /* a penalty above any count of a vendor's vaults */

static size_t count_vendor(const struct pl_choice *c, const char *vendor)
{
    size_t n = 0;
    for (size_t i = 0; i < c->n; i++)
        n += strcmp(c->candidate[c->chosen[i]].vendor, vendor) == 0;
    return n;
}

/* Whether the vendor is a cloud provider that would host k vaults if it got `more` of them. */
static bool reaches_k(const struct pl_choice *c, const char *vendor, size_t more)
{
    return c->rule.k && pl_provider_parse(pl_span_str(vendor)) &&
           count_vendor(c, vendor) + more >= c->rule.k;
}

const char *pl_choice_provider(const struct pl_choice *c)
{
    for (size_t i = 0; i < c->vendors; i++)
        if (reaches_k(c, c->vendor[i], 0))
            return c->vendor[i];
    return NULL;
}

/* Returns whether a further vault of this vendor would be the first to give a cloud provider k
 * shares. For a new key that no longer matters once another provider has that many. */
static bool is_exposed_by(const struct pl_choice *c, const char *vendor)
{
    if (!reaches_k(c, vendor, 1))
        return false;
    if (!c->rule.keeps_apart)
        return !pl_choice_provider(c);
    return !reaches_k(c, vendor, 0) &&
           !(c->rule.tolerated >> pl_provider_parse(pl_span_str(vendor)) & 1);
}

static bool is_taken(const struct pl_choice *c, size_t i)
{
    for (size_t j = 0; c->rule.distinct_machines && j < c->n; j++)
        if (pl_span_eq(c->candidate[c->chosen[j]].machine, c->candidate[i].machine))
            return true;
    return c->set >> i & 1;
}

bool pl_choice_add(struct pl_choice *c, size_t i)
{
    PL_ASSERT(i < c->candidates);
    const char *vendor = c->candidate[i].vendor;
    if (is_taken(c, i))
        return false;
    if (vendor && count_vendor(c, vendor) == 0)
        c->vendor[c->vendors++] = vendor;
    c->chosen[c->n++] = i;
    c->set |= UINT64_C(1) << i;
    return true;
}

/* How much a candidate's vendor counts against it, before its rank is considered. */
static size_t penalty_of(const struct pl_choice *c, const struct pl_candidate *v)
{
    if (!v->exempt && is_exposed_by(c, v->vendor))
        return EXPOSING;
    return c->rule.balances || c->vendors < c->rule.vendors ? count_vendor(c, v->vendor) : 0;
}

void pl_choose_vaults(struct pl_choice *c)
{
    while (c->n < c->rule.n) {
        size_t best = 0, least = SIZE_MAX;
        for (size_t turn = 0; turn < c->candidates; turn++) {
            const size_t i = pl_vault_in_turn(turn, c->rule.start, c->candidates);
            const struct pl_candidate *v = &c->candidate[i];
            if (!v->usable || is_taken(c, i))
                continue;
            const size_t penalty = penalty_of(c, v);
            if (penalty < least || (penalty == least && v->rank < c->candidate[best].rank)) {
                best = i;
                least = penalty;
            }
        }
        c->kept_apart = least == EXPOSING && c->rule.keeps_apart;
        if (least == SIZE_MAX || c->kept_apart)
            return;
        pl_choice_add(c, best);
    }
}

uint64_t pl_choose_replicas(uint64_t usable, size_t places, size_t start, size_t n)
{
    struct pl_choice c = {.rule = {.n = n, .start = start}, .candidates = places};
    for (size_t i = 0; i < places; i++)
        c.candidate[i].usable = usable >> i & 1;
    pl_choose_vaults(&c);
    return c.set;
}
