/* An application of release 0.2.0 reshares without writing a record. A vault cannot tell which
 * secret a share belongs to, but it knows the share's generation and its approved policy. */
#include "client/custody/generations.h"
#include "client/inventory/origin.h"
#include "client/vault_list/list.h"

#include <stdlib.h>
#include <string.h>

struct suspicion {
    const struct pl_custody *c;
    bool knows_first, asked;
    struct pl_origin own;
    struct pl_replica copy[PL_VAULTS_MAX]; /* of one vault, and not yet described */
    size_t copies;
    uint64_t generation; /* of the last suspect */
    bool found;          /* in that vault */
};

static bool is_unrecorded_share(const struct pl_custody *c, const struct pl_held *held)
{
    if (held->explained || !held->live || !held->item ||
        (held->frozen_by && strcmp(held->frozen_by, "request") == 0) ||
        strcmp(held->item->type, pl_key_type_word(PL_KEY_RAW_SHARE)) != 0)
        return false;
    PL_EACH_COPY(copy, &c->plan)
        if (memcmp(copy->handle, held->item->handle, sizeof(copy->handle)) == 0)
            return false;
    return true;
}

/* A member keeps the descriptors of a secret's former shares beside the present one. */
static bool may_be_same_secret(const struct suspicion *s, const struct pl_origin *o)
{
    const bool is_disk = !pl_span_zero(PL_ARR(s->c->stored.d.m.bound));
    if (!is_disk && s->own.described && !*s->own.approved_policy)
        return false;
    if (!o->described)
        return !o->refused;
    if (o->generation == 0 && s->knows_first)
        return false;
    return !s->own.described || s->own.before_annex || o->before_annex ||
           strcmp(s->own.approved_policy, o->approved_policy) == 0;
}

static pl_err describe(struct suspicion *s)
{
    struct pl_origin origin[PL_VAULTS_MAX];
    struct pl_hsm *hsm = s->c->run->hsm;
    PL_TRY(s->asked ? PL_OK : pl_origin_of(&s->own, hsm, &s->c->stored.d));
    s->asked = true;
    PL_TRY(pl_origins_read(origin, hsm, s->copy, s->copies));
    for (size_t i = 0; i < s->copies; i++) {
        if (!may_be_same_secret(s, &origin[i]))
            continue;
        s->found = true;
        s->generation = origin[i].generation;
    }
    s->copies = 0;
    return PL_OK;
}

static pl_err search_vault(struct suspicion *s, const struct pl_health_vault *v)
{
    s->found = false;
    PL_EACH_HELD(held, v) {
        if (s->found || !is_unrecorded_share(s->c, held))
            continue;
        s->copy[s->copies].place = v->place;
        pl_key_prefix(s->copy[s->copies++].prefix, held->item->handle, NULL);
        PL_TRY(s->copies == PL_VAULTS_MAX ? describe(s) : PL_OK);
    }
    return s->copies ? describe(s) : PL_OK;
}

/* The shares of one vault recover nothing. */
pl_err pl_generations_require_recorded(const struct pl_custody *c, const struct pl_health *h,
                                       bool knows_first)
{
    struct suspicion *s PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*s));
    const struct pl_health_vault *first = NULL;
    PL_REQUIRE(s, NO_MEMORY);
    s->c = c;
    s->knows_first = knows_first;
    for (size_t i = 0; i < h->summary.members; i++) {
        PL_TRY(search_vault(s, h->vault[i]));
        if (s->found && first)
            return pl_hsm_explain(
                PL_FAIL(KEYS_SOME),
                "vaults %s and %s have shares without a record, which may be generation %llu of "
                "this key; give the application's disks, descriptors and *.retired-ID files to "
                "`pleiad key track`, and repeat the command",
                pl_short_id(&first->place).text, pl_short_id(&h->vault[i]->place).text,
                (unsigned long long)s->generation);
        first = s->found ? h->vault[i] : first;
    }
    return PL_OK;
}
