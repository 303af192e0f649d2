/* Rotation of a threshold key. As a rule each member derives the next version by itself, and a
 * quorum suffices. A fresh epoch takes a ceremony of all members.
 *
 * Nothing is recorded beforehand. A version that fewer than k members have cannot be used, and the
 * custody loop gives one that k members have to the others. */
#include "client/custody/threshold.h"
#include "policy/params.h"
#include "threshold/dkg.h"

#include <stdlib.h>

struct rotation {
    struct pl_custody *c;
    struct pl_members_view view;
    bool has_view;
    struct pl_ceremony ceremony;
};

static void rotation_free(struct rotation **r)
{
    if (!*r)
        return;
    pl_ceremony_free(&(*r)->ceremony);
    pl_members_view_free(&(*r)->view);
    free(*r);
}

static unsigned quorum_of(const struct rotation *r)
{
    return pl_reshare_quorum(&(struct pl_threshold_key){.k = r->view.m.k, .n = r->view.m.n});
}

static bool has_version(const struct pl_copy *copy, uint32_t version)
{
    return copy && copy->state == PL_COPY_ACTIVE && copy->version >= version;
}

static unsigned count_with(const struct rotation *r, uint32_t version)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->view.m.n; i++)
        n += has_version(r->view.copy[i], version);
    return n;
}

/* Has each member that answers derive the versions up to this one. So many must succeed. */
static pl_err advance(struct rotation *r, uint32_t version, unsigned needed)
{
    struct pl_custody *c = r->c;
    for (unsigned i = 0; i < r->view.m.n; i++) {
        struct pl_copy *copy = r->view.copy[i];
        while (has_version(copy, 1) && copy->version < version &&
               !(copy->failed >> PL_DO_ROTATE & 1))
            PL_TRY(pl_custody_perform(c, (struct pl_action){PL_DO_ROTATE, .at = copy}));
    }
    PL_EACH_COPY(copy, &c->plan) /* agents catch up the members that the record names */
        copy->versions_due |=
            pl_copy_stays(copy) && copy->version < version && count_with(r, version) >= r->view.m.k;
    (void)!pl_custody_record(c); /* or else the next repair does it */
    const struct pl_failure *f = &c->failure[PL_DO_ROTATE];
    const unsigned have = count_with(r, version);
    if (have >= needed)
        return PL_OK;
    if (have < r->view.m.k && f->error)
        return pl_failure_restore(f);
    return pl_hsm_explain(PL_FAIL(REPLICA_LAGS),
                          "%u members have version %u, and %u must have it; %s", have,
                          (unsigned)version, needed, f->error ? f->detail : "start the others");
}

static pl_err derive(struct pl_rotated *out, struct rotation *r)
{
    out->version = pl_plan_usable_version(&r->c->plan) + 1;
    PL_REQUIRE(out->version <= PL_LIMIT_THRESHOLD_VERSIONS, THRESHOLD_VERSIONS);
    if (count_with(r, 1) < quorum_of(r))
        return pl_hsm_explain(PL_FAIL(THRESHOLD_FEW),
                              "a new version needs %u members, and %u can take part; start the "
                              "others, or run `pleiad repair`",
                              quorum_of(r), count_with(r, 1));
    out->begun = out->version;
    PL_TRY(pl_custody_advance(r->c, r->view.copy, r->view.m.n, out->version));
    pl_sync_defer(r->c->record, true);
    const pl_err e = advance(r, out->version, quorum_of(r));
    out->derived = count_with(r, out->version) >= r->view.m.k;
    return e;
}

/* What a rotation is called if it must be fresh; otherwise NULL. */
static const char *why_fresh(const struct rotation *r, bool asked)
{
    const struct pl_membership *m = &r->view.m;
    if (asked)
        return "a fresh rotation";
    if (!pl_type_derives(m->type))
        return "a rotation of this type of key";
    if (!pl_membership_derives(m, m->epochs))
        return "the first rotation after an import";
    if (r->c->plan.version > pl_plan_usable_version(&r->c->plan))
        return "the first rotation after a version was lost";
    PL_EACH_COPY(copy, &r->c->plan)
        if (copy->role == PL_ROLE_HOLDER && copy->gone)
            return "the first rotation after a member has left";
    return m->reshared ? "the first rotation after a reshare or repair" : NULL;
}

static pl_err require_all(const struct rotation *r, const char *why)
{
    for (unsigned i = 1; i <= r->view.m.n; i++)
        if (!r->view.copy[i - 1])
            return pl_hsm_explain(PL_FAIL(THRESHOLD_FEW),
                                  "%s needs every member, and vault %s cannot take part; start it, "
                                  "or run `pleiad repair` if it has been replaced",
                                  why, pl_short_id_of(pl_membership_id(&r->view.m, i)).text);
    return PL_OK;
}

static pl_err begin_epoch(struct pl_rotated *out, struct rotation *r)
{
    struct pl_custody *c = r->c;
    struct pl_api_terms *m = &r->ceremony.m;
    PL_TRY(pl_members_begin(&r->ceremony, c, &r->view, PL_API_CEREMONY_ROTATE));
    /* The numbers of lost versions are not used again. */
    m->has_first = c->plan.version > m->latest;
    m->first = (m->has_first ? c->plan.version : m->latest) + 1;
    /* Format 1 cannot record that a rotation has followed the last reshare. */
    m->has_latest |= m->has_first || r->view.m.reshared;
    PL_REQUIRE(m->first <= PL_LIMIT_THRESHOLD_VERSIONS, THRESHOLD_VERSIONS);
    r->ceremony.parties = r->view.m.n;
    for (unsigned i = 1; i <= r->view.m.n; i++)
        r->ceremony.party[i - 1] =
            (struct pl_party){.place = pl_location_of(c, r->view.copy[i - 1])->replica.place,
                              .member = i,
                              .dealer = i};
    PL_TRY(pl_members_make_room(&r->ceremony, &r->view));
    out->begun = out->version = (uint32_t)m->first;
    return pl_ceremony_run(&r->ceremony);
}

static uint32_t newest_epoch(const struct rotation *r)
{
    return pl_membership_range(&r->view.m, r->view.m.epochs).first;
}

static uint32_t oldest_epoch(const struct pl_custody *c)
{
    uint32_t oldest = UINT32_MAX;
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
        const uint32_t epoch = seen->error == PL_OK ? pl_described_epoch(&seen->key) : 0;
        oldest = copy->role == PL_ROLE_HOLDER && epoch && epoch < oldest ? epoch : oldest;
    }
    return oldest;
}

/* The version that the members must have before another is added. A ceremony needs all at the same
 * one, so it also takes up a version that an interrupted rotation gave to too few. */
static uint32_t due_version(const struct rotation *r, bool fresh)
{
    const struct pl_plan *p = &r->c->plan;
    const uint32_t usable = pl_plan_usable_version(p);
    const uint32_t derived = pl_derived_last(&p->derived, newest_epoch(r));
    if (derived > usable)
        return derived;
    return usable + (why_fresh(r, fresh) && count_with(r, usable + 1));
}

/* *out_resumed: this has completed an earlier rotation, or has spent the caller's approvals. */
static pl_err catch_up(bool *out_resumed, struct rotation *r, bool fresh)
{
    const uint32_t due = due_version(r, fresh);
    const unsigned have = count_with(r, due), active = count_with(r, 1);
    if (have >= active)
        return PL_OK;
    const bool needs_all = why_fresh(r, fresh) != NULL;
    *out_resumed = r->c->order.approvals > 0 || (!needs_all && have < quorum_of(r));
    PL_TRY(advance(r, due, needs_all || r->c->order.approvals ? active : quorum_of(r)));
    PL_TRY(pl_members_survey(r->c));
    return pl_members_read(&r->view, r->c);
}

static void read_view(void *arg)
{
    struct rotation *r = arg;
    r->has_view = pl_members_are_settled(r->c) && pl_members_read(&r->view, r->c) == PL_OK;
}

/* Takes the lease, and meanwhile reads the membership unless a ceremony must be finished first. */
static pl_err begin(bool *out_resumed, struct rotation *r)
{
    struct pl_custody *c = r->c;
    if (pl_sync_is_writable(c->record))
        PL_TRY(pl_sync_keep_with(c->record, (struct pl_meanwhile){read_view, r}));
    c->order.lazy = false;
    PL_TRY(pl_members_finish(out_resumed, c));
    return r->has_view ? PL_OK : pl_members_read(&r->view, c);
}

/* Without a lease, another caller may have derived the number that this one meant for an epoch. */
static bool has_begun_version(const struct pl_rotated *out, const struct rotation *r, bool fresh)
{
    return out->begun && pl_plan_usable_version(&r->c->plan) >= out->begun &&
           (!fresh || newest_epoch(r) >= out->begun);
}

/* An earlier attempt of this call has added the version, which is therefore its result. If others
 * have derived that number and begun an epoch since, only the epoch's first version is fresh. */
static pl_err finish_begun(struct pl_rotated *out, struct rotation *r, bool fresh)
{
    out->version = fresh ? newest_epoch(r) : out->begun;
    out->resumed = false;
    out->fresh = newest_epoch(r) == out->version;
    return advance(r, out->version, quorum_of(r));
}

pl_err pl_members_rotate(struct pl_rotated *out, struct pl_custody *c, bool fresh)
{
    struct rotation *r PL_CLEANUP(rotation_free) = calloc(1, sizeof(*r));
    const uint32_t before = oldest_epoch(c);
    PL_REQUIRE(r, NO_MEMORY);
    r->c = c;
    *out = (struct pl_rotated){.begun = out->begun, .derived = out->derived};
    PL_TRY(begin(&out->resumed, r));
    if (count_with(r, 0) == 0)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the key is frozen or deleted; unfreeze or restore it");
    PL_REQUIRE(pl_plan_usable_version(&c->plan), RESHARE_UNFINISHED);
    if (has_begun_version(out, r, fresh))
        return finish_begun(out, r, fresh);
    out->fresh = out->resumed &= newest_epoch(r) > before;
    PL_TRY(out->resumed ? PL_OK : catch_up(&out->resumed, r, fresh));
    out->version = pl_plan_usable_version(&c->plan);
    if (has_begun_version(out, r, fresh))
        return finish_begun(out, r, fresh);
    if (out->resumed)
        return PL_OK;
    const char *why = why_fresh(r, fresh);
    out->fresh = why != NULL;
    PL_TRY(why ? require_all(r, why) : PL_OK);
    return why ? begin_epoch(out, r) : derive(out, r);
}

pl_err pl_members_rotation_params(struct pl_params *out, struct pl_hsm_key *key, bool fresh)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct rotation *r PL_CLEANUP(rotation_free) = calloc(1, sizeof(*r));
    const struct pl_custody_order order = {.key = key->path,
                                           .text = pl_wr_span(&key->descriptor),
                                           .mode = PL_CUSTODY_READING,
                                           .only_versions = true,
                                           .goals = PL_GOAL_VERSIONS};
    PL_REQUIRE(r, NO_MEMORY);
    r->c = &c;
    pl_run_begin(&run, key->hsm);
    PL_TRY(pl_custody_open(&c, &run, &order));
    PL_TRY(pl_custody_survey(&c));
    const uint32_t usable = pl_plan_usable_version(&c.plan);
    if (!usable)
        return PL_OK;
    PL_TRY(pl_members_read(&r->view, &c));
    /* Members that lag spend an approval on catching up, which has no parameters. */
    const uint32_t due = due_version(r, true);
    if (!why_fresh(r, fresh) || count_with(r, due) < count_with(r, 1))
        return PL_OK;
    const uint32_t oldest = pl_threshold_oldest_with_room(&r->view.m, r->view.m.k, r->view.m.n, 1);
    PL_REQUIRE(oldest != UINT32_MAX, THRESHOLD_VERSIONS);
    return pl_params_of_epoch(c.crypto, out, c.plan.version > due ? c.plan.version + 1 : 0, oldest);
}

pl_err pl_members_level(bool *out_changed, struct pl_custody *c)
{
    const uint32_t usable = pl_plan_usable_version(&c->plan);
    bool ahead = false;
    PL_EACH_COPY(copy, &c->plan)
        ahead |= usable && copy->version == usable + 1;
    *out_changed = false;
    PL_EACH_COPY(copy, &c->plan) {
        if (ahead && copy->version == usable)
            PL_TRY(pl_custody_perform(c, (struct pl_action){PL_DO_ROTATE, .at = copy}));
        *out_changed |= copy->version > pl_observed_version(&pl_location_of(c, copy)->seen);
    }
    pl_hsm_enter();
    return *out_changed ? pl_members_survey(c) : PL_OK;
}
