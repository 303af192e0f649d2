#include "client/shares/kinds.h"

static struct pl_need threshold(unsigned k, unsigned n)
{
    (void)n;
    return (struct pl_need){k, k};
}

static struct pl_need one_more_to_use(unsigned k, unsigned n)
{
    (void)n;
    return (struct pl_need){k, k + 1};
}

static struct pl_need majority(unsigned k, unsigned n) { return (struct pl_need){k, n / 2 + 1}; }

static const struct pl_kind_row rows[PL_CUSTODY_KINDS] = {
    [PL_KIND_REPLICAS] = {threshold, PL_BY_REPLICATION, false, "replicas",
                          PL_API_CUSTODY_REPLICATED},
    [PL_KIND_THRESHOLD_SIGNING] = {threshold, PL_BY_CEREMONY, false, "shares",
                                   PL_API_CUSTODY_THRESHOLD},
    [PL_KIND_THRESHOLD_ENCRYPTION] = {one_more_to_use, PL_BY_CEREMONY, false, "shares",
                                      PL_API_CUSTODY_THRESHOLD},
    [PL_KIND_THRESHOLD_ECDSA] = {one_more_to_use, PL_BY_CEREMONY, false, "shares",
                                 PL_API_CUSTODY_THRESHOLD},
    [PL_KIND_SPLIT] = {threshold, PL_BY_RESHARING, true, "shares", PL_API_CUSTODY_SPLIT},
    [PL_KIND_RECORD] = {majority, PL_BY_REWRITING, false, "copies of its record",
                        PL_API_CUSTODY_REPLICATED},
};

const struct pl_kind_row *pl_kind_row(enum pl_custody_kind kind)
{
    PL_ASSERT(kind < PL_CUSTODY_KINDS);
    return &rows[kind];
}

enum pl_custody_kind pl_kind_of(enum pl_key_type type, uint64_t k)
{
    if (type == PL_KEY_RAW_SHARE)
        return PL_KIND_SPLIT;
    if (k <= 1)
        return PL_KIND_REPLICAS;
    if (type == PL_KEY_P256)
        return PL_KIND_THRESHOLD_ECDSA;
    return type == PL_KEY_AES256_GCM ? PL_KIND_THRESHOLD_ENCRYPTION : PL_KIND_THRESHOLD_SIGNING;
}
