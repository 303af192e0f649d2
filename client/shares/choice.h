/* The one rule that chooses vaults for a creation, a split, a repair and a reshare. It does no I/O.
 * docs/review/protocols/custody.md states the rule, and what each caller asks of it. */
#ifndef PL_CLIENT_SHARES_CHOICE_H
#define PL_CLIENT_SHARES_CHOICE_H

#include "attest/attest.h"
#include "private/app.h"

struct pl_candidate {
    bool usable;
    bool exempt;            /* it keeps its rank even if it gives a cloud provider k shares */
    uint64_t rank;          /* the lowest is best */
    struct pl_span machine; /* its platform id, if the rule needs distinct machines */
    const char *vendor;     /* as by pl_claims_vendor(); NULL only if no candidate has one */
};

struct pl_choice_rule {
    size_t n;       /* how many vaults are wanted, including those that are already chosen */
    size_t start;   /* equal candidates are taken in turn from this index, modulo their number */
    size_t vendors; /* a further vendor comes first until there are this many */
    size_t k;       /* unless 0, a vault that would give a cloud provider k shares comes last */
    bool distinct_machines;
    bool balances;      /* the vendor with the fewest vaults so far always comes first */
    bool keeps_apart;   /* a vault that would give a cloud provider k shares is never taken */
    unsigned tolerated; /* with keeps_apart: except for these, as by pl_exposure_tolerated() */
};

/* Zero it, and then set the first three fields. */
struct pl_choice {
    struct pl_choice_rule rule;
    struct pl_candidate candidate[PL_VAULTS_MAX];
    size_t candidates;

    size_t chosen[PL_VAULTS_MAX], n;   /* indices of candidates, in the order of their choice */
    uint64_t set;                      /* the same candidates, with one bit for each */
    const char *vendor[PL_VAULTS_MAX]; /* their vendors, each listed once */
    size_t vendors;
    bool kept_apart; /* only rule.keeps_apart has prevented a further choice */
};

/* Adds the best usable candidates until there are rule.n, or none is left that the rule admits.
 * The caller judges whether c->n and c->vendors suffice. */
void pl_choose_vaults(struct pl_choice *c);
/* Adds candidate i as already chosen. Returns false if it, or its machine, is taken. */
bool pl_choice_add(struct pl_choice *c, size_t i);
/* A cloud provider that hosts rule.k of the chosen vaults, or NULL. */
const char *pl_choice_provider(const struct pl_choice *c);
/* pl_choose_vaults() for n replicas, among `places` vaults that differ only in being usable. */
uint64_t pl_choose_replicas(uint64_t usable, size_t places, size_t start, size_t n);

/* A candidate with the machine and vendor of these verified claims, from which it borrows. */
static inline struct pl_candidate pl_candidate_of(const struct pl_claims *claims)
{
    return (struct pl_candidate){.machine = pl_span(claims->platform_id, claims->platform_id_n),
                                 .vendor = pl_claims_vendor(claims)};
}

/* The index of the vault that has this turn, when the turns begin at `start`. */
static inline size_t pl_vault_in_turn(size_t turn, size_t start, size_t places)
{
    return (turn + start) % places;
}

#endif
