/* Finishing a recorded rotation or retirement at the copies that missed it, for programs that keep
 * a team's key open. One administrator can write any record, so a copy gets only what another
 * holder shows. */
#include "client/base/behalf.h"
#include "client/custody/custody.h"
#include "private/access.h"
#include "private/logins.h"

#include <stdio.h>

static bool was_due(const struct pl_custody *c, const struct pl_copy *copy)
{
    return pl_spans_have(c->wanted.m.versions_due, PL_ARR(copy->vault_id));
}

/* The oldest version on which the holders that have had the change agree, or 0. The folder has an
 * earlier number if another creator wrote the record, and one vault's word is then not enough. */
static uint32_t confirmed_oldest(const struct pl_custody *c)
{
    uint32_t oldest = 0;
    unsigned agreeing = 0;
    PL_EACH_COPY(copy, &c->plan) {
        if (!pl_copy_stays(copy) || !copy->min_version || was_due(c, copy))
            continue;
        if (agreeing++ && copy->min_version != oldest)
            return 0;
        oldest = copy->min_version;
    }
    return agreeing >= 2 || oldest == c->wanted.m.min_version ? oldest : 0;
}

static bool is_confirmed(const struct pl_custody *c, struct pl_action a, uint32_t oldest)
{
    if (a.kind == PL_DO_SET_MIN_VERSION)
        return c->plan.min_version == oldest;
    PL_EACH_COPY(copy, &c->plan)
        if (a.kind == PL_DO_ROTATE && pl_copy_stays(copy) && copy->version > a.at->version)
            return true;
    return false;
}

static pl_err update_copies(uint32_t *out_oldest, struct pl_hsm_key *key)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const struct pl_custody_order order = {
        .key = key->path,
        .text = pl_wr_span(&pl_hsm_key_follow(key, true)->descriptor),
        .lazy = true,
        .only_versions = true,
        .goals = PL_GOAL_VERSIONS};
    pl_run_begin(&run, key->hsm);
    PL_TRY(pl_custody_open(&c, &run, &order));
    PL_TRY(pl_custody_survey(&c));
    const uint32_t oldest = *out_oldest = confirmed_oldest(&c);
    PL_EACH_COPY(copy, &c.plan) {
        if (c.wanted.m.min_version >= oldest || !was_due(&c, copy) || !copy->min_version ||
            copy->min_version >= oldest)
            continue;
        copy->versions_due = true;
        c.plan.min_version = oldest;
    }
    for (struct pl_action a; is_confirmed(&c, a = pl_plan_part(&c.plan, PL_PART_VERSIONS), oldest);)
        PL_TRY(pl_custody_perform(&c, a));
    return pl_custody_record(&c);
}

pl_err pl_hsm_key_catch_up(struct pl_hsm_key *key, uint32_t *out_oldest)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    *out_oldest = 0;
    pl_hsm_enter();
    if (!key->path || !pl_sync_has_cache(key->hsm))
        return PL_OK;
    PL_TRY(pl_crypto_new(&crypto));
    PL_TRY(pl_wanted_read(&w, crypto, key->hsm->app, key->anchor, key->path, PL_ARR(key->handle)));
    if (w.m.versions_due.n < pl_hsm_key_follow(key, true)->replicas) {
        pl_hsm_key_saw_version(key, (uint32_t)w.m.version);
        *out_oldest = w.m.versions_due.n ? (uint32_t)w.m.min_version : 0;
    }
    /* The client whose request has led here did not ask for these changes. */
    char client[PL_LIMIT_ON_BEHALF_BYTES + 1];
    (void)snprintf(client, sizeof(client), "%s", pl_on_behalf_of());
    pl_hsm_on_behalf_of(NULL);
    const pl_err e = w.m.versions_due.n ? update_copies(out_oldest, key) : PL_OK;
    pl_hsm_on_behalf_of(client);
    return pl_err_code(e) == PL_E_DESCRIPTOR_BUSY ? PL_OK : e;
}
