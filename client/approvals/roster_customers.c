/* The customers that a roster admits or removes, as its signers read them. */
#include "client/approvals/roster_display.h"
#include "client/base/common.h"
#include "policy/customer.h"
#include "policy/team/annex.h"
#include "policy/team/roster.h"

static void tell_missing(struct pl_wr *w, const struct pl_roster *of, const struct pl_roster *other,
                         const char *verb, const char *effect)
{
    struct pl_customers each;
    struct pl_span name;
    for (pl_customers_begin(&each, of->customers); pl_customers_next(&each);)
        if (!pl_roster_customer(&name, other, each.key) || !pl_span_eq(name, each.name))
            pl_display_line(w, "%s the customer %.*s, with the key %s. %s", verb, (int)each.name.n,
                            (const char *)each.name.p, pl_hex32(each.key).text, effect);
}

void pl_display_customers(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is)
{
    tell_missing(w, was, is, "Remove",
                 "It can create no more secrets, and no lost share of its secrets is rebuilt.");
    tell_missing(w, is, was, "Admit", "It keeps its own secrets in the vaults, and is no member.");
}
