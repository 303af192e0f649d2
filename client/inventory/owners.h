/* Data owners' keys in an inventory. They have no recorded descriptors, so their copies are
 * grouped by handle.
 *
 * An application is one item, however many owners it has. Each part of that item is a cohort: the
 * keys that have the same terms, and the same copies in the same vaults. A cohort is judged like
 * one replicated key. In a set of vaults, bit i stands for vault i of the report. */
#ifndef PL_CLIENT_INVENTORY_OWNERS_H
#define PL_CLIENT_INVENTORY_OWNERS_H

#include "client/hsm/data_owner.h"
#include "client/inventory/health.h"

/* Which vaults some owners have agreed to. */
struct pl_agreement {
    uint64_t accepted;    /* all vaults but those that are known to be refused */
    const char *profiles; /* as a JSON array; NULL if no grant could be read */
};

/* What the keys of a cohort have in common. It is compared as bytes, and has no padding. */
struct pl_owned_state {
    struct pl_owned_terms {
        char app[PL_POLICY_NAME + 1];
        uint8_t builds[32];
        uint32_t replicas, sealed;
    } terms;
    uint64_t state;            /* of the newest grant, as an enum pl_state */
    uint64_t current, lagging; /* copies with that grant, and with another */
    uint64_t rivals;           /* those of `lagging` that have only another key with this id */
    uint64_t recoverable, backed_up;
    uint64_t unconfirmed, distrusted; /* frozen by a restore, and by a change of configuration */
};

static inline uint64_t pl_owned_holders(const struct pl_owned_state *is)
{
    return (is->current | is->lagging) & ~is->rivals;
}

struct pl_owned {
    struct pl_owned_state is;
    struct pl_owned_key key;
    uint64_t serial, rank; /* of the newest grant */
    const struct pl_cohort *cohort;
};

/* Numbers of one application's keys. */
struct pl_owned_totals {
    size_t count[PL_VERDICTS];
    size_t lagging, lacking, unagreed, distrusted;
    size_t deleted; /* of those that are suspended */
};

struct pl_cohort {
    const struct pl_owned *first;
    size_t keys;
    const struct pl_agreement *agreed;
    const struct pl_owned_totals *totals;
    uint64_t unseen;           /* vaults that have shown no grants, and may have a missing copy */
    uint64_t sources, targets; /* of a new copy, once all copies have the newest grant */
    unsigned lacking;          /* copies that a repair can make */
    bool unagreed;             /* it lacks a copy that only its owners can allow */
    /* No vault shows its keys, so `first` has only their application and their recorded holders.
     * Those are silent, and the keys are lost if there are none. */
    bool is_missing;
    struct pl_cohort *next; /* in a list of missing cohorts */
};

/* ---- owners.c -------------------------------------------------------------------------------- */

/* Takes a copy whose item has `data_owner`. Unless `may_be_new`, it only completes a known key. */
PL_CHECKED pl_err pl_owners_add(struct pl_health *h, const struct pl_health_vault *v,
                                const struct pl_held *held, bool may_be_new);
/* Once the holdings are read: sets h->owned, and adds an item for each application. */
PL_CHECKED pl_err pl_owners_add_items(struct pl_health *h);
/* Reads the grant that one copy has. */
PL_CHECKED pl_err pl_owned_read_grant(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                      const struct pl_owned_key *key, const struct pl_place *place);

/* ---- remembered.c ---------------------------------------------------------------------------- */

/* Keeps the value if it is the team's record of these keys. */
void pl_owners_take_record(struct pl_health *h, const struct pl_value *v);
/* Once the holdings are read: lists the recorded cohorts that no vault shows. */
PL_CHECKED pl_err pl_owners_find_missing(struct pl_cohort **out, struct pl_health *h);
/* Removes the lost keys of an application's item from the record. Blocks. RECORD_*, and STATE if
 * none is lost or a vault may have one. */
PL_CHECKED pl_err pl_owners_give_up(const struct pl_health *h, struct pl_hsm *hsm,
                                    const struct pl_health_entry *item);

/* ---- cohorts.c ------------------------------------------------------------------------------- */

/* Completes a cohort that has its keys and agreement, and judges it. */
PL_CHECKED pl_err pl_cohort_assess(struct pl_health_entry **out, struct pl_health *h,
                                   struct pl_cohort *c, struct pl_owned_totals *totals);
/* Says what only its owners can fix, or returns false. */
bool pl_cohort_awaits_owners(struct pl_problem *p, const struct pl_cohort *c);
/* The same for any problem that only a cohort has. */
bool pl_cohort_problem(struct pl_problem *p, const struct pl_cohort *c);

static inline unsigned pl_count_vaults(uint64_t set) { return (unsigned)__builtin_popcountll(set); }

/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is declared here. */
#define PL_EACH_IN_SET(i, set)                                                                     \
    for (size_t i = 0; (i) < PL_VAULTS_MAX; (i)++)                                                 \
        if ((set) >> (i)&1)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Keeps an object of named profiles as a JSON array, which lives as long as `h`. */
PL_CHECKED pl_err pl_health_keep_profiles(const char **out, struct pl_health *h,
                                          struct pl_span named);

#endif
