#include "client/backup/later.h"
#include "client/holds/numbered.h"
#include "client/inventory/health.h"

#include <string.h>

void pl_later_free(struct pl_later *l)
{
    pl_numbered_set_free(&l->vaults);
    pl_numbered_set_free(&l->stored);
}

pl_err pl_later_gather(struct pl_later *l, struct pl_hsm *hsm, const struct pl_health *inventory)
{
    uint8_t ids[PL_VAULTS_MAX][PL_ID_BYTES];
    struct pl_wr unread = pl_wr_fixed(ids[0], sizeof(ids));
    l->vaults_remember = pl_hsm_numbers_holds(hsm);
    PL_TRY(pl_numbered_set_fetch(&l->vaults, &unread, hsm));
    PL_TRY(hsm->folder ? pl_numbered_set_read(&l->stored, hsm->folder) : PL_OK);
    for (size_t i = 0; i < inventory->summary.members; i++) {
        const struct pl_health_vault *v = inventory->vault[i];
        if (v->answered && v->error == PL_OK &&
            memmem(ids, unread.n, v->place.vault_id, PL_ID_BYTES))
            return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                                  "the vault at %s has not said what was restricted after the "
                                  "backup; repeat the command, and if that fails, stop that vault",
                                  v->place.endpoint);
    }
    return PL_OK;
}

static const struct pl_numbered *higher(const struct pl_numbered *a, const struct pl_numbered *b)
{
    if (!a || !b)
        return a ? a : b;
    if (a->number != b->number)
        return a->number > b->number ? a : b;
    return pl_numbered_level(a) >= pl_numbered_level(b) ? a : b;
}

/* Each share of a secret has a tag of its own, and a hold on any of them is about the secret. */
static const struct pl_numbered *find_highest(const struct pl_later *l,
                                              const struct pl_numbered_set *in,
                                              struct pl_span handles,
                                              enum pl_numbered_subject subject)
{
    const struct pl_numbered *found = NULL;
    for (size_t at = 0; at < handles.n; at += PL_HANDLE_BYTES) {
        const uint8_t *handle = handles.p + at;
        const struct pl_numbered *heir = pl_numbered_set_find(&l->vaults, handle, PL_NUMBERED_HEIR);
        if (!heir)
            heir = pl_numbered_set_find(&l->stored, handle, PL_NUMBERED_HEIR);
        found = higher(found, pl_numbered_set_find(in, handle, subject));
        if (heir)
            found = higher(found, pl_numbered_set_find(in, heir->result, subject));
    }
    return found;
}

static bool lacks(const struct pl_copy *copy, const struct pl_numbered *hold)
{
    if (!hold)
        return false;
    switch (hold->subject) {
    case PL_NUMBERED_POLICY:
        return pl_copy_has_other_policy(copy, hold->result);
    case PL_NUMBERED_MIN_VERSION:
        return copy->min_version && copy->min_version < pl_numbered_level(hold);
    default:
        return pl_numbered_level(hold) != 0;
    }
}

/* The hold that a copy lacks, or NULL. */
static const struct pl_numbered *find_missed(const struct pl_later *l, struct pl_span handles,
                                             const struct pl_copy *copy,
                                             enum pl_numbered_subject subject)
{
    const struct pl_numbered *live = find_highest(l, &l->vaults, handles, subject);
    const struct pl_numbered *highest = higher(live, find_highest(l, &l->stored, handles, subject));
    if (lacks(copy, highest))
        return highest;
    return lacks(copy, live) ? live : NULL;
}

uint32_t pl_later_minimum(const struct pl_plan *p, uint64_t recorded)
{
    uint32_t highest = (uint32_t)recorded;
    PL_EACH_COPY(copy, p)
        if (copy->role == PL_ROLE_HOLDER && copy->min_version > highest)
            highest = copy->min_version;
    return highest;
}

struct pl_api_operation pl_later_freeze(const struct pl_later *l, struct pl_span handles,
                                        const struct pl_copy *copy, uint32_t min_version)
{
    const struct pl_numbered *policy = find_missed(l, handles, copy, PL_NUMBERED_POLICY);
    uint32_t missed = pl_numbered_level(find_missed(l, handles, copy, PL_NUMBERED_MIN_VERSION));
    if (l->vaults_remember && copy->min_version && min_version > copy->min_version &&
        min_version > missed)
        missed = min_version;
    const uint32_t level = missed < copy->version ? missed : copy->version;
    struct pl_api_operation freeze = {.has_missed_policy = policy != NULL,
                                      .has_missed_min_version = level != 0,
                                      .missed_min_version = level};
    if (policy)
        memcpy(freeze.missed_policy, policy->result, sizeof(freeze.missed_policy));
    return freeze;
}

const char *pl_review_by_numbers(const struct pl_later *l, struct pl_span handles,
                                 const struct pl_copy *copy)
{
    static const struct {
        enum pl_numbered_subject subject;
        const char *why;
    } rules[] = {
        {PL_NUMBERED_DELETED,
         "stays frozen, because it was deleted after the backup; delete it again"},
        {PL_NUMBERED_POLICY,
         "stays frozen, because it got another policy after the backup; repeat that change"},
        {PL_NUMBERED_MIN_VERSION,
         "stays frozen, because versions that it allows were retired after the backup"},
        {PL_NUMBERED_FROZEN, "stays frozen, because it was frozen after the backup"},
    };
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++) {
        const enum pl_numbered_subject subject = rules[i].subject;
        const bool is_undone = subject == PL_NUMBERED_DELETED && l->undeletes;
        if (!is_undone && find_missed(l, handles, copy, subject))
            return rules[i].why;
    }
    return NULL;
}
