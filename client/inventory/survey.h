/* What each vault of a key says about it, and whether the answers agree. */
#ifndef PL_CLIENT_INVENTORY_SURVEY_H
#define PL_CLIENT_INVENTORY_SURVEY_H

#include "client/hsm/round.h"

struct pl_observed {
    pl_err error; /* of describing the key; `key` is valid if this is PL_OK */
    const char *detail;
    bool answered;           /* also with a refusal */
    enum pl_api_cause cause; /* of a refusal; 0: none */
    struct pl_pub signer;    /* the vault's attestation key */
    struct pl_hsm_result *answer;
    struct pl_api_key key;
    struct pl_parsed parsed;
    struct pl_policy *policy; /* NULL: not read */
    uint8_t common[32];       /* pl_policy_common() of it */
    uint64_t policy_version;
    uint64_t restrictions; /* with the policy; as in struct pl_act */
};

struct pl_survey {
    struct pl_hsm *hsm;
    const struct pl_replica *replica;
    size_t n;
    enum pl_connect_as as;
    bool joint;           /* it is a threshold key, so the vaults are asked about its members */
    unsigned deadline_ms; /* of one round */
    struct pl_observed *at;
};
/* Describes the key at each vault. Set hsm, replica and `as` first, and free *s in any case. */
PL_CHECKED pl_err pl_survey_describe(struct pl_survey *s, size_t n, unsigned deadline_ms);
/* Reads the policy at the vaults that answered, where the caller may. */
PL_CHECKED pl_err pl_survey_policies(struct pl_survey *s);
PL_CHECKED pl_err pl_survey_policies_of(struct pl_survey *s, uint64_t vaults);
void pl_observed_free(struct pl_observed *o);
void pl_survey_free(struct pl_survey *s);

/* Whether the policy lets the caller ask for this operation, apart from quotas. */
bool pl_observed_allows(const struct pl_observed *o, const char *op);
/* The newest version at this vault; 0 when that is not known. */
uint32_t pl_observed_version(const struct pl_observed *o);
/* Whether the two vaults hold different material for a version that both have. */
bool pl_observed_differ(const struct pl_observed *a, const struct pl_observed *b);

#endif
