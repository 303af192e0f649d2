/* From a descriptor and its wanted state to the copies of a plan, and back. */
#include "client/custody/fresh.h"
#include "client/shares/rebuild.h"
#include "client/place.h"
#include "client/shares/choice.h"
#include "client/split.h"
#include "client/store/kv_names.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"
#include "threshold/terms.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { FORMERS_MAX = 255, GONE_MAX = 32, DELETED_MAX = 64, RETRY_MS = 20 };

static void forget_copies(struct pl_custody *c)
{
    for (size_t i = 0; i < c->plan.n; i++)
        pl_observed_free(&c->location[i].seen);
    c->plan.n = 0;
    pl_wanted_free(&c->wanted);
    pl_wr_free(&c->ids);
    pl_wr_free(&c->commitments);
    pl_wr_free(&c->profiles);
}

void pl_custody_close(struct pl_custody *c)
{
    forget_copies(c);
    free(c->plan.copy);
    free(c->location);
    pl_stored_close(&c->stored);
    pl_sync_close(&c->record);
    pl_wr_free(&c->kept);
    pl_crypto_free(c->crypto);
    *c = (struct pl_custody){0};
}

pl_err pl_custody_verify(const struct pl_custody *c, struct pl_span text)
{
    const struct pl_recover_order order = {.descriptor = text.p,
                                           .descriptor_bytes = text.n,
                                           .anchor = c->run->anchor,
                                           .bound = c->order.bound,
                                           .name = c->order.name};
    return pl_hsm_unlock(c->run->hsm, pl_descriptor_check(pl_hsm_lock(c->run->hsm), &order));
}

/* ---- Copies ---------------------------------------------------------------------------------- */

static bool same_id(const uint8_t *a, const uint8_t *b) { return memcmp(a, b, PL_ID_BYTES) == 0; }

static pl_err grow(struct pl_custody *c)
{
    const size_t capacity = 2 * c->capacity + 8;
    struct pl_copy *copy = reallocarray(c->plan.copy, capacity, sizeof(*copy));
    PL_REQUIRE(copy, NO_MEMORY);
    c->plan.copy = copy;
    struct pl_location *location = reallocarray(c->location, capacity, sizeof(*location));
    PL_REQUIRE(location, NO_MEMORY);
    c->location = location;
    c->capacity = capacity;
    return PL_OK;
}

pl_err pl_custody_add(struct pl_copy **out, struct pl_custody *c, const struct pl_place *place,
                      const uint8_t handle[static 16])
{
    const size_t n = c->plan.n;
    if (n == c->capacity)
        PL_TRY(grow(c));
    *out = pl_plan_add(&c->plan, place->vault_id, handle);
    if (c->plan.n == n)
        return PL_OK;
    c->location[n] = (struct pl_location){
        .replica.place = pl_newest_place(*place, c->run->place, c->run->places),
        .seen = {.error = PL_FAIL(NET_DEADLINE), .detail = ""}};
    pl_key_prefix(c->location[n].replica.prefix, handle, NULL);
    return PL_OK;
}

struct pl_copy *pl_custody_holder(const struct pl_custody *c, const char *prefix)
{
    struct pl_copy *found = NULL;
    PL_EACH_COPY(copy, &c->plan) {
        if (copy->role != PL_ROLE_HOLDER || !prefix ||
            (!pl_id_starts_with(copy->vault_id, prefix) &&
             !pl_id_starts_with(pl_location_of(c, copy)->entry, prefix)))
            continue;
        if (found)
            return NULL;
        found = copy;
    }
    return found;
}

/* A successor gets a copy of its own, and the survey finds out which of the two holds the key. */
static pl_err add_holder(struct pl_custody *c, size_t i)
{
    const struct pl_api_descriptor_vault *v = &c->stored.d.m.vaults.v[i];
    struct pl_place place, now;
    struct pl_copy *copy;
    struct pl_span statement;
    const struct pl_api_listed_vault *next =
        pl_anchor_locate(&now, c->run->anchor, &c->stored.d, i);
    pl_place_of(&place, v);
    pl_wr_bytes(&c->commitments, pl_stated_commitment(v->statement));
    PL_TRY(pl_custody_add(&copy, c, next ? &place : &now, v->handle));
    copy->role = PL_ROLE_HOLDER;
    pl_holder_prefix(pl_location_of(c, copy)->replica.prefix, c->run->anchor, &c->stored.d,
                     v->handle, NULL);
    memcpy(pl_location_of(c, copy)->entry, v->vault_id, PL_ID_BYTES);
    PL_TRY(pl_signed_read(c->crypto, &statement, &pl_location_of(c, copy)->replica.signer,
                          "pleiad-key-1", v->statement));
    if (!next)
        return PL_OK;
    PL_TRY(pl_custody_add(&copy, c, &now, v->handle));
    copy->successor = true;
    memcpy(pl_location_of(c, copy)->entry, v->vault_id, PL_ID_BYTES);
    pl_holder_prefix(pl_location_of(c, copy)->replica.prefix, c->run->anchor, &c->stored.d,
                     v->handle, next);
    return PL_OK;
}

/* The descriptor decides: a former copy that it names is a holder. */
static pl_err add_former(struct pl_custody *c, const struct pl_api_former_copy *f)
{
    struct pl_place place = {0};
    struct pl_copy *copy;
    memcpy(place.vault_id, f->vault_id, PL_ID_BYTES);
    snprintf(place.endpoint, sizeof(place.endpoint), "%s", f->endpoint);
    /* Any administrator can write another key's handle into a team's wanted state. */
    if (c->plan.of_team && !pl_plan_has_own_handles(&c->plan) &&
        memcmp(f->handle, pl_wanted_id(&c->stored.d), sizeof(f->handle)) != 0)
        return PL_OK;
    PL_TRY(pl_custody_add(&copy, c, &place, f->handle));
    if (copy->role == PL_ROLE_UNRECORDED)
        copy->role = PL_ROLE_FORMER;
    pl_location_of(c, copy)->departure_noted = true;
    copy->deleted = f->deleted && copy->role == PL_ROLE_FORMER;
    memcpy(copy->machine, f->machine, sizeof(copy->machine));
    return PL_OK;
}

static pl_err add_transfer(struct pl_custody *c, const struct pl_api_wanted *m)
{
    struct pl_place place = {0};
    struct pl_copy *copy;
    c->was_finished = m->has_incoming && pl_plan_holder_at(&c->plan, m->incoming);
    const struct pl_copy end = pl_plan_take_transfer(&c->plan, m);
    if (end.role == PL_ROLE_UNRECORDED)
        return PL_OK;
    memcpy(place.vault_id, end.vault_id, PL_ID_BYTES);
    PL_TRY(pl_custody_add(&copy, c, &place, end.handle));
    copy->role = end.role;
    return PL_OK;
}

/* Asking a vault about a share that it never had would link the two. So a share is sought only
 * where it was made and, unless the secret is unlinkable, at the target of a hand-over. */
static pl_err add_candidates(struct pl_custody *c)
{
    static const uint8_t none[16];
    const struct pl_descriptor *d = &c->stored.d;
    const bool all = (c->order.goals & PL_GOAL_COPIES) ||
                     (c->order.searches && !pl_plan_has_own_handles(&c->plan));
    struct pl_copy *copy;
    for (size_t n = 0; n < c->run->places; n++) {
        /* A handle is random, so this spreads new replicas over the vaults. */
        const struct pl_place *place =
            &c->run->place[pl_vault_in_turn(n, d->m.vaults.v->handle[0], c->run->places)];
        const bool target = c->order.target &&
                            pl_id_starts_with(place->vault_id, c->order.target) &&
                            !pl_descriptor_is_unlinkable(d);
        if (all && !pl_plan_holder_at(&c->plan, place->vault_id))
            PL_TRY(pl_custody_add(
                &copy, c, place, pl_plan_has_own_handles(&c->plan) ? none : d->m.vaults.v->handle));
        for (size_t i = 0;
             pl_plan_has_own_handles(&c->plan) && c->order.searches && i < d->m.vaults.n; i++)
            if (!same_id(d->origin[i].vault_id, d->m.vaults.v[i].vault_id) &&
                (target || same_id(d->origin[i].vault_id, place->vault_id)))
                PL_TRY(pl_custody_add(&copy, c, place, d->m.vaults.v[i].handle));
    }
    return PL_OK;
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool is_changing_policy(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role == PL_ROLE_HOLDER &&
            pl_change_noted(&c->wanted.change, copy->vault_id, copy->handle))
            return true;
    return c->wanted.m.reviewed;
}

/* Acting on an unrecorded copy takes the lease, since the files may be outdated. */
static bool observes_placement(const struct pl_custody *c)
{
    const bool leases =
        c->record ? pl_sync_is_writable(c->record) : c->order.dry_run && c->plan.of_team;
    return leases && c->plan.kind == PL_KIND_REPLICAS && (c->order.goals & PL_GOAL_COPIES) &&
           pl_store_is_named(c->path, c->stored.d.m.name);
}

pl_err pl_custody_load(struct pl_custody *c)
{
    const struct pl_descriptor *d = &c->stored.d;
    forget_copies(c);
    c->doubted = false;
    c->plan = (struct pl_plan){.needed = (unsigned)d->m.k,
                               .vacancies = d->vacancies,
                               .kind = pl_kind_of(d->type, d->m.k),
                               .is_value = pl_kv_name_kind(pl_span_str(d->m.name)) == PL_KV_PART,
                               .goals = c->order.goals,
                               .insists = c->order.insists,
                               .copy = c->plan.copy};
    c->ids = pl_wr_heap(PL_DESCRIPTOR_MAX);
    c->commitments = pl_wr_heap(PL_DESCRIPTOR_MAX);
    pl_wr_bytes(&c->ids, pl_span(pl_wanted_id(d), 16));
    for (size_t i = 0; i < d->m.vaults.n; i++)
        PL_TRY(add_holder(c, i));
    if (*c->path && pl_custody_seeks_formers(c))
        PL_TRY(pl_custody_read_formers(c));
    PL_TRY(pl_wr_end(&c->ids));
    PL_TRY(pl_wanted_read(&c->wanted, c->crypto, c->run->hsm->app, c->run->anchor,
                          *c->path ? c->path : NULL, pl_wr_span(&c->ids)));
    const struct pl_roster *roster = pl_anchor_roster(c->run->anchor);
    c->plan.owner = c->wanted.manages;
    c->plan.of_team = c->run->anchor->team;
    c->plan.maintains = pl_member_maintains(pl_anchor_member(c->run->anchor, c->run->hsm->app));
    c->plan.has_subkeys = !pl_type_has_shares(d->type);
    /* A real run learns from the vaults' refusals what needs the quorum. */
    c->plan.lacks_quorum = c->order.dry_run && pl_needs_cosigners(c->run->anchor);
    c->plan.observes_placement = observes_placement(c);
    c->plan.doubts_record = pl_roster_has_group(roster, PL_LIT(PL_GROUP_MAINTAINERS));
    c->plan.rebuilds = c->order.rebuilds && pl_descriptor_takes_cards(c->run->anchor, d);
    c->records = c->plan.owner && c->stored.locked && pl_sync_is_writable(c->record);
    c->wanted.record = c->record;
    c->wanted.urgent = c->order.urgent;
    c->wanted.has_hints = c->plan.observes_placement;
    struct pl_api_wanted m = c->wanted.m;
    if (*c->path)
        PL_TRY(pl_custody_read_journals(&m, c));
    for (size_t i = 0; i < m.formers.n; i++)
        PL_TRY(add_former(c, &m.formers.v[i]));
    PL_TRY(add_transfer(c, &m));
    PL_TRY(add_candidates(c));
    c->creating = m.creating;
    c->plan.changing = is_changing_policy(c);
    pl_plan_take_wanted(&c->plan, &m);
    c->plan.resharing = pl_plan_has_own_handles(&c->plan) && *c->path &&
                        (pl_store_has(c->path, PL_STORE_NEXT) ||
                         pl_store_has(c->path, PL_STORE_NEXT_JOURNAL) || c->leased);
    return PL_OK;
}

/* ---- Opening --------------------------------------------------------------------------------- */

/* A descriptor of former copies gets no record of its own. */
static bool can_have_record(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
           pl_store_former_kind(path) == PL_STORE_OTHER;
}

static pl_err find_file(struct pl_custody *c)
{
    const struct pl_custody_order *o = &c->order;
    bool named = false;
    if (o->slot || o->pending || o->text.n)
        PL_TRY(o->key ? pl_hsm_join(c->path, o->key, "") : PL_OK);
    else
        PL_TRY(pl_hsm_key_find(c->path, &named, c->run->hsm, o->key));
    c->order.name = named ? o->key : o->name;
    const pl_err e = o->slot || !o->key ? PL_OK : pl_follow_link(c->path);
    if (o->text.n && (e != PL_OK || !can_have_record(c->path)))
        c->path[0] = '\0';
    PL_TRY(o->text.n ? PL_OK : e);
    return *c->path
               ? pl_store_beside(c->file, c->path, o->pending ? PL_STORE_PENDING : PL_STORE_KEY)
               : PL_OK;
}

static pl_err lock_file(struct pl_custody *c)
{
    const unsigned patience_ms = c->order.mode == PL_CUSTODY_PATIENT ? PL_CUSTODY_PATIENCE_MS : 0;
    for (struct pl_retry retry = pl_retry_within(patience_ms, RETRY_MS);;) {
        const pl_err e = pl_stored_open(&c->stored, c->file, c->order.slot);
        if (pl_err_code(e) != PL_E_DESCRIPTOR_BUSY)
            return e;
        if (!pl_retry_pause(&retry)) /* in a team, that passes as a lease does */
            return c->record ? pl_for_now(e) : e;
        pl_stored_close(&c->stored);
    }
}

static bool has_same_vaults(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    bool same = a->m.vaults.n == b->m.vaults.n;
    for (size_t i = 0; same && i < a->m.vaults.n; i++)
        same = same_id(a->m.vaults.v[i].vault_id, b->m.vaults.v[i].vault_id);
    return same;
}

/* The caller may have opened the descriptor before it was replaced, and even by another key. */
static pl_err read_descriptor(struct pl_custody *c)
{
    struct pl_descriptor opened PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_custody_order *o = &c->order;
    if (*c->path) {
        const pl_err e = o->mode == PL_CUSTODY_READING
                             ? pl_stored_read(&c->stored, c->file, o->slot, (struct pl_span){0})
                             : lock_file(c);
        if (!o->text.n || pl_err_code(e) == PL_E_DESCRIPTOR_BUSY)
            return pl_hsm_explain(e, "%s", c->file);
        PL_TRY(pl_descriptor_read(&opened, NULL, o->text));
        if (e == PL_OK && memcmp(pl_wanted_id(&opened), pl_wanted_id(&c->stored.d), 16) == 0) {
            c->moved = !has_same_vaults(&opened, &c->stored.d);
            return PL_OK;
        }
        c->reshared = e == PL_OK && c->stored.d.m.generation > opened.m.generation;
        c->replaced = e == PL_OK && !c->reshared;
    }
    pl_stored_close(&c->stored);
    pl_sync_close(&c->record);
    c->path[0] = '\0';
    return pl_stored_read(&c->stored, NULL, NULL, o->text);
}

pl_err pl_custody_open(struct pl_custody *c, struct pl_run *run,
                       const struct pl_custody_order *order)
{
    c->run = run;
    c->order = *order;
    PL_REQUIRE(!pl_engine_is_current(run->hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_crypto_new(&c->crypto));
    PL_TRY(find_file(c));
    PL_TRY(pl_custody_open_record(c));
    PL_TRY(read_descriptor(c));
    PL_TRY(pl_custody_verify(c, pl_wr_span(&c->stored.text)));
    PL_TRY(pl_custody_follow_tracked(c));
    snprintf(c->name, sizeof(c->name), "%s", c->stored.d.m.name);
    c->order.name = c->name;
    return pl_custody_load(c);
}

/* ---- Recording ------------------------------------------------------------------------------- */

struct lists {
    struct pl_api_former_copy former[FORMERS_MAX];
    struct pl_span state_due[PL_VAULTS_MAX + 1], versions_due[PL_VAULTS_MAX + 1];
};

/* A holder that is about to be replaced is listed first, so that the descriptor can drop it. */
static bool is_recorded_former(const struct pl_copy *copy)
{
    return copy->role == PL_ROLE_FORMER || (copy->role == PL_ROLE_HOLDER && !pl_copy_stays(copy));
}

/* Vaults destroy deleted shares by themselves, so the oldest give way. No command destroys a key
 * through its slot, so there the record need not outlast a deletion at all. */
static bool forgets(const struct pl_custody *c, const struct pl_copy *copy, size_t *deleted)
{
    if (!copy->deleted || !pl_plan_is_superseded(&c->plan, copy) ||
        (!c->order.slot && *deleted <= DELETED_MAX))
        return false;
    --*deleted;
    return true;
}

/* Of the copies in vaults that have left, the latest are kept in case those vaults return. */
static pl_err list_formers(struct pl_api_wanted *m, struct lists *l, const struct pl_custody *c)
{
    size_t gone = 0, deleted = 0;
    m->formers.v = l->former;
    m->formers.n = 0;
    PL_EACH_COPY(copy, &c->plan) {
        gone += copy->role == PL_ROLE_FORMER && copy->gone;
        deleted += copy->deleted;
    }
    for (size_t n = 0; n < 2 * c->plan.n; n++) {
        const struct pl_copy *copy = &c->plan.copy[n < c->plan.n ? n : n - c->plan.n];
        const struct pl_location *location = pl_location_of(c, copy);
        const bool recent = !pl_span_zero(PL_ARR(location->entry));
        if (!is_recorded_former(copy) || recent != (n >= c->plan.n))
            continue;
        if ((copy->gone && !recent && gone > GONE_MAX && gone--) || forgets(c, copy, &deleted))
            continue;
        if (m->formers.n == FORMERS_MAX)
            return pl_hsm_explain(PL_FAIL(LIST_LONG),
                                  "the key has %d former copies; run `pleiad "
                                  "repair`, or wait until deleted ones are destroyed",
                                  FORMERS_MAX);
        struct pl_api_former_copy *f = &l->former[m->formers.n++];
        *f = (struct pl_api_former_copy){.deleted = copy->deleted,
                                         .endpoint = location->replica.place.endpoint,
                                         .has_machine = !pl_span_zero(PL_ARR(copy->machine))};
        memcpy(f->handle, copy->handle, sizeof(f->handle));
        memcpy(f->machine, copy->machine, sizeof(f->machine));
        memcpy(f->vault_id, copy->vault_id, sizeof(f->vault_id));
    }
    return PL_OK;
}

static void list_copies(struct pl_api_wanted *m, struct lists *l, const struct pl_plan *p)
{
    m->state_due = (struct pl_spans){l->state_due, 0};
    m->versions_due = (struct pl_spans){l->versions_due, 0};
    m->has_incoming = m->has_leaving = false;
    PL_EACH_COPY(copy, p) {
        if (copy->state_due && m->state_due.n <= PL_VAULTS_MAX)
            l->state_due[m->state_due.n++] = PL_ARR(copy->vault_id);
        if (copy->versions_due && m->versions_due.n <= PL_VAULTS_MAX)
            l->versions_due[m->versions_due.n++] = PL_ARR(copy->vault_id);
        if (copy->role == PL_ROLE_INCOMING)
            memcpy(m->incoming, copy->vault_id, PL_ID_BYTES);
        if (copy->leaving)
            memcpy(m->leaving, copy->vault_id, PL_ID_BYTES);
        m->has_incoming |= copy->role == PL_ROLE_INCOMING;
        m->has_leaving |= copy->leaving;
    }
}

pl_err pl_custody_record(struct pl_custody *c)
{
    const struct pl_plan *p = &c->plan;
    struct pl_api_wanted *m = &c->wanted.m;
    if (!c->records)
        return PL_OK;
    struct lists *l PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    c->creating &= pl_plan_staying(p) < p->copies;
    m->copies = pl_plan_has_own_handles(p) ? 0 : p->copies;
    m->creating = c->creating;
    m->moves = p->moves;
    m->has_policy = !pl_span_zero(PL_ARR(p->policy));
    m->has_state = p->state != 0;
    m->state = pl_action_word((enum pl_action_kind)p->state);
    m->reviewed = p->reviewed && p->changing;
    m->version = p->version;
    pl_wanted_set_derived(m, p->derived);
    pl_fresh_note_departure(c);
    pl_wanted_set_fresh(m, &p->fresh);
    memcpy(m->policy, p->policy, sizeof(m->policy));
    if (!p->changing)
        PL_TRY(pl_wanted_set_change(&c->wanted, (struct pl_span){0}));
    PL_TRY(list_formers(m, l, c));
    list_copies(m, l, p);
    m->min_version = pl_plan_recorded_min_version(p);
    PL_TRY(pl_custody_mark(c, m));
    PL_TRY(pl_wanted_write(&c->wanted));
    if (!c->old_journal)
        return PL_OK;
    c->old_journal = false;
    return pl_store_remove(c->path, PL_STORE_REPLICATE);
}
