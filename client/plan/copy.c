#include "client/plan/shared.h"

enum pl_copy_state pl_copy_state_of(const char *state, const char *frozen_by)
{
    if (strcmp(state, "active") == 0)
        return PL_COPY_ACTIVE;
    if (strcmp(state, "frozen") == 0)
        return frozen_by && strcmp(frozen_by, "hand_over") == 0 ? PL_COPY_HANDED_OVER
                                                                : PL_COPY_FROZEN;
    if (strcmp(state, "deleted") == 0)
        return PL_COPY_DELETED;
    return strcmp(state, "destroyed") == 0 ? PL_COPY_ABSENT : PL_COPY_HIDDEN;
}

enum pl_freeze_cause pl_freeze_cause_of(const char *frozen_by)
{
    static const char *const words[] = {[PL_FROZEN_ON_REQUEST] = "request",
                                        [PL_FROZEN_BY_RESTORE] = "restore",
                                        [PL_FROZEN_BY_CONFIGURATION] = "configuration",
                                        [PL_FROZEN_BY_RESHARE] = "reshare"};
    for (unsigned cause = PL_FROZEN_ON_REQUEST; cause < sizeof(words) / sizeof(*words); cause++)
        if (frozen_by && strcmp(frozen_by, words[cause]) == 0)
            return cause;
    return PL_FROZEN_UNEXPLAINED;
}

uint32_t pl_described_epoch(const struct pl_api_key *key)
{
    for (size_t i = 0; i < key->versions.n; i++)
        if (!key->versions.v[i].has_seed)
            return (uint32_t)key->versions.v[i].version;
    return 0;
}

void pl_copy_describe(struct pl_copy *c, const struct pl_api_key *key)
{
    c->state = pl_copy_state_of(key->state, key->has_handed_over ? "hand_over" : NULL);
    c->version = key->versions.n ? (uint32_t)key->versions.v[0].version : 0;
    c->min_version = (uint32_t)key->min_version;
    c->epoch = key->has_member ? pl_described_epoch(key) : 0;
    c->share = (struct pl_copy_share){.described = true,
                                      .voted = key->voted,
                                      .has_membership = key->has_membership,
                                      .member = key->has_member ? (uint8_t)key->member : 0,
                                      .generation = key->generation};
    memcpy(c->share.membership, key->membership, sizeof(key->membership));
}

void pl_copy_forget(struct pl_copy *c, enum pl_copy_state state)
{
    c->state = state;
    c->prepared = false;
    c->version = c->min_version = c->epoch = 0;
    c->share = (struct pl_copy_share){0};
    pl_wipe(c->policy, sizeof(c->policy));
}

bool pl_copies_differ(const struct pl_copy *a, const struct pl_copy *b, enum pl_respect respect)
{
    if (respect == PL_RESPECT_STATE)
        return a->state != b->state;
    if (respect == PL_RESPECT_POLICY)
        return differ(a->policy, b->policy);
    return a->min_version && b->min_version && a->min_version != b->min_version;
}

bool pl_copy_has_state(const struct pl_copy *c, enum pl_hsm_change change)
{
    if (change == PL_HSM_UNFREEZE)
        return c->state == PL_COPY_ACTIVE || (c->state == PL_COPY_HANDED_OVER && c->leaving);
    if (change == PL_HSM_RESTORE)
        return c->state == PL_COPY_FROZEN;
    const enum pl_copy_state most = change == PL_HSM_FREEZE   ? PL_COPY_FROZEN
                                    : change == PL_HSM_DELETE ? PL_COPY_DELETED
                                                              : PL_COPY_ABSENT;
    return pl_copy_is_known(c) && c->state <= most;
}
