#include "client/records/sync/lineage.h"
#include "client/records/kinds/wanted.h"

#include <string.h>

struct pl_descent pl_descent_of(const struct pl_descriptor *d)
{
    struct pl_descent l = {.generation = d->m.generation, .split = d->type == PL_KEY_RAW_SHARE};
    memcpy(l.id, pl_wanted_id(d), sizeof(l.id));
    memcpy(l.key_id, d->m.key_id, sizeof(l.key_id));
    memcpy(l.bound, d->m.bound, sizeof(l.bound));
    memcpy(l.customer, d->customer, sizeof(l.customer));
    return l;
}

enum pl_kinship pl_kinship(const struct pl_descent *known, const struct pl_descent *other)
{
    if (known->split != other->split ||
        memcmp(known->customer, other->customer, sizeof(known->customer)) != 0)
        return PL_KIN_NONE;
    if (known->generation == other->generation)
        return memcmp(known->id, other->id, sizeof(known->id)) == 0 ? PL_KIN_SAME : PL_KIN_NONE;
    if (memcmp(known->key_id, other->key_id, sizeof(known->key_id)) != 0 ||
        memcmp(known->bound, other->bound, sizeof(known->bound)) != 0)
        return PL_KIN_NONE;
    return other->generation > known->generation ? PL_KIN_LATER : PL_KIN_EARLIER;
}

enum pl_kinship pl_kinship_of(struct pl_span known, struct pl_span other)
{
    struct pl_descriptor a PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_descriptor b PL_CLEANUP(pl_descriptor_free) = {0};
    if (pl_descriptor_read(&a, NULL, known) != PL_OK)
        return PL_KIN_SAME;
    if (pl_descriptor_read(&b, NULL, other) != PL_OK || a.type != b.type)
        return PL_KIN_NONE;
    const struct pl_descent first = pl_descent_of(&a), second = pl_descent_of(&b);
    return pl_kinship(&first, &second);
}

struct pl_creation pl_creation_of(const struct pl_api_descriptor_vault *v)
{
    const struct pl_span statement = pl_json_member(v->statement, "statement");
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    if (pl_parse(&parsed, PL_API_key_statement, &m, statement) != PL_OK || !m.has_created_earliest)
        return (struct pl_creation){0};
    const int64_t latest_s = m.has_created_latest ? m.created_latest : m.created_earliest;
    return (struct pl_creation){.earliest_s = m.created_earliest,
                                .likely_s = (m.created_earliest + latest_s) / 2};
}

static int64_t creation_of(struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const bool readable = pl_descriptor_read(&d, NULL, descriptor) == PL_OK && d.m.vaults.n;
    return readable ? pl_creation_of(d.m.vaults.v).likely_s : 0;
}

bool pl_was_created_before(struct pl_span descriptor, struct pl_span other)
{
    const int64_t created_s = creation_of(descriptor);
    return created_s && created_s < creation_of(other);
}
