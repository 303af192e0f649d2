#include "client/records/lineage.h"
#include "client/records/wanted.h"

#include <string.h>

struct pl_descent pl_descent_of(const struct pl_descriptor *d)
{
    struct pl_descent l = {.generation = d->m.generation, .split = d->type == PL_KEY_RAW_SHARE};
    memcpy(l.id, pl_wanted_id(d), sizeof(l.id));
    memcpy(l.key_id, d->m.key_id, sizeof(l.key_id));
    memcpy(l.bound, d->m.bound, sizeof(l.bound));
    return l;
}

enum pl_kinship pl_kinship(const struct pl_descent *known, const struct pl_descent *other)
{
    if (known->split != other->split)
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
