/* After a loss of vaults, a record may come from a backup, a survivor or any administrator's
 * folder, and another folder may know more. Their wanted states are merged: the higher serial
 * decides the restrictions, and the higher version stays, so that its number is never used again.
 */
#include "client/holds/numbered.h"
#include "client/records/kinds/followers.h"
#include "client/records/sync/internal.h"
#include "client/records/kinds/tracked.h"
#include "client/records/kinds/wanted.h"
#include "client/store/kv_names.h"
#include "client/store/stored.h"
#include "client/vault_list/team.h"

#include <string.h>

bool pl_sync_is_restoring(const struct pl_sync *r)
{
    return r->reg.by.awaiting && r->reg.by.admin && !r->reg.by.maintainer;
}

bool pl_sync_predates_restore(const struct pl_sync *r)
{
    return r->reg.by.awaiting || (r->reg.by.member && !r->reg.as &&
                                  pl_folder_must_follow(r->cache.folder, r->reg.anchor));
}

bool pl_sync_is_displaced(const struct pl_sync *r, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_tracked tracked;
    if (r->cell.pins.state != PL_PINS_AGREE || pl_descriptor_read(&d, NULL, descriptor) != PL_OK)
        return false;
    pl_tracked_name(cell.name, &d);
    if (pl_register_read(&r->reg, &cell) != PL_OK ||
        !pl_tracked_parse(&tracked, cell.value.payload))
        return false;
    /* A holder that answers would still show its pin if the key had never been deleted. */
    return pl_sync_predates_restore(r) || (pl_tracked_has_lost_name(tracked.label, &d) &&
                                           pl_key_is_gone(r, descriptor) == PL_FALSE);
}

/* ---- Two wanted states ----------------------------------------------------------------------- */

/* A key that gives up its name has no further serial, so that change counts as this many. */
enum { END_STEP = 512 };

enum stop { RUNNING, FROZEN, REMOVED };

static enum stop stop_of(const struct pl_api_wanted *m)
{
    if (!m->has_state)
        return RUNNING;
    if (strcmp(m->state, "delete") == 0 || strcmp(m->state, "destroy") == 0)
        return REMOVED;
    return strcmp(m->state, "freeze") == 0 ? FROZEN : RUNNING;
}

static void freeze(struct pl_api_wanted *m)
{
    m->state = stop_of(m) == RUNNING ? "freeze" : m->state;
    m->has_state = true;
}

static void take_state(struct pl_api_wanted *m, const struct pl_api_wanted *other)
{
    m->has_state = other->has_state;
    m->state = other->state;
    m->state_due = other->state_due;
}

static void take_policy(struct pl_api_wanted *m, const struct pl_api_wanted *other)
{
    m->has_policy = other->has_policy;
    memcpy(m->policy, other->policy, sizeof(m->policy));
    m->has_change = other->has_change;
    m->change = other->change;
    m->reviewed = other->reviewed;
}

static void add_restrictions(struct pl_api_wanted *m, const struct pl_api_wanted *other)
{
    if (stop_of(other) > stop_of(m))
        take_state(m, other);
    if (other->min_version > m->min_version)
        m->min_version = other->min_version;
}

/* A folder drops most of a creator's record but keeps its serial, so a later state undoes only what
 * it mentions. One that mentions nothing must not lend its serial to an earlier policy either. */
static struct pl_api_wanted in_order(const struct pl_api_wanted *earlier,
                                     const struct pl_api_wanted *later)
{
    struct pl_api_wanted m = later->has_state || later->has_policy ? *later : *earlier;
    if (!later->has_state && stop_of(earlier) != RUNNING)
        take_state(&m, earlier);
    if (!m.has_policy)
        take_policy(&m, earlier);
    m.min_version =
        later->min_version > earlier->min_version ? later->min_version : earlier->min_version;
    return m;
}

static void take_decisions(struct pl_api_wanted *m, struct pl_api_wanted other)
{
    take_state(m, &other);
    take_policy(m, &other);
    m->min_version = other.min_version;
    m->serial = other.serial;
}

/* Once the restore is confirmed, the team may have decided again, so nothing is undone. A repair
 * would forget a policy or minimum version that no copy has, so a freeze stands in for that. */
static void take_later(struct pl_api_wanted *m, const struct pl_api_wanted *later, bool confirmed)
{
    if (!confirmed) {
        take_decisions(m, in_order(m, later));
        return;
    }
    m->serial = later->serial;
    if ((later->min_version > 1 && later->min_version > m->min_version) ||
        (later->has_policy && memcmp(m->policy, later->policy, sizeof(m->policy)) != 0))
        freeze(m);
    add_restrictions(m, later);
}

static void take_earlier(struct pl_api_wanted *m, const struct pl_api_wanted *earlier,
                         bool confirmed)
{
    if (!confirmed)
        take_decisions(m, in_order(earlier, m));
    else if (!m->has_state && stop_of(earlier) != RUNNING)
        take_state(m, earlier);
    else if (m->min_version > 1 && earlier->min_version > m->min_version)
        freeze(m);
}

/* Two states with one serial differ if a folder has distrusted part of a creator's record. */
static void take_equal(struct pl_api_wanted *m, const struct pl_api_wanted *other, bool confirmed)
{
    if (confirmed && m->min_version > 1 && other->min_version > m->min_version)
        freeze(m);
    if (!confirmed && !m->has_policy && other->has_policy)
        take_policy(m, other);
    add_restrictions(m, other);
}

/* ---- Two bundles ----------------------------------------------------------------------------- */

struct side {
    struct pl_span key;
    struct pl_descriptor d;
    struct pl_bundled_wanted file;
    struct pl_api_wanted m; /* empty unless the file is about this descriptor */
    bool has_wanted;
};

static void side_free(struct side *s)
{
    pl_bundled_wanted_free(&s->file);
    pl_descriptor_free(&s->d);
}

/* Returns whether the bundle has a readable descriptor. */
static bool read_side(struct side *out, const struct pl_bundle *b)
{
    const struct pl_bundled *key = pl_bundle_file(b, PL_STORE_KEY);
    if (!key || pl_descriptor_read(&out->d, NULL, pl_wr_span(&key->bytes)) != PL_OK)
        return false;
    out->key = pl_wr_span(&key->bytes);
    memcpy(out->m.id, pl_wanted_id(&out->d), sizeof(out->m.id));
    out->has_wanted = pl_bundle_wanted(&out->file, b) &&
                      memcmp(out->file.m.id, out->m.id, sizeof(out->m.id)) == 0;
    if (out->has_wanted)
        out->m = out->file.m;
    return true;
}

static struct pl_api_wanted merged(const struct side *base, const struct side *other,
                                   bool confirmed)
{
    const enum pl_kinship kin = pl_kinship_of(base->key, other->key);
    const struct pl_api_wanted *highest = other->m.version > base->m.version ? &other->m : &base->m;
    struct pl_api_wanted m = base->m;
    if (!other->has_wanted || !pl_kin_continues(kin))
        return m;
    if (kin == PL_KIN_LATER || !base->has_wanted || pl_wanted_is_later(&other->m, &m))
        take_later(&m, &other->m, confirmed);
    else if (pl_wanted_is_later(&m, &other->m))
        take_earlier(&m, &other->m, confirmed);
    else
        take_equal(&m, &other->m, confirmed);
    m.version = highest->version;
    pl_wanted_set_derived(&m, pl_wanted_derived(highest));
    struct pl_fresh fresh = pl_wanted_fresh(highest);
    fresh.exposed = (uint32_t)(other->m.exposed > base->m.exposed ? other : base)->m.exposed;
    pl_wanted_set_fresh(&m, &fresh);
    return m;
}

/* After the confirmation, no review delivers a restriction, so it is marked as due everywhere
 * unless the caller has delivered it. */
static pl_err put_merged(struct pl_bundle *b, const struct pl_sync *r, const struct side *base,
                         struct pl_api_wanted m, bool is_delivered)
{
    const struct pl_api_wanted *was = &base->m;
    struct pl_span holder[PL_VAULTS_MAX];
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_spans all = {holder, 0};
    if (m.serial == was->serial && m.version == was->version && m.has_policy == was->has_policy &&
        m.min_version == was->min_version && stop_of(&m) == stop_of(was))
        return PL_OK;
    for (; !r->reg.by.awaiting && all.n < base->d.m.vaults.n && all.n < PL_VAULTS_MAX; all.n++) {
        (void)pl_anchor_locate(&place[all.n], r->reg.anchor, &base->d, all.n);
        holder[all.n] = PL_ARR(place[all.n].vault_id);
    }
    if (all.n && stop_of(&m) > stop_of(was))
        m.state_due = is_delivered ? (struct pl_spans){0} : all;
    return pl_bundle_put_wanted(b, r->reg.crypto, m);
}

struct archive_search {
    struct pl_span key;
    bool found;
};

static pl_err compare_archived(void *arg, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct archive_search *s = arg;
    s->found |= pl_file_read(&text, path, PL_DESCRIPTOR_MAX) == PL_OK &&
                pl_kinship_of(s->key, pl_wr_span(&text)) != PL_KIN_NONE;
    return PL_OK;
}

/* An agent archives the files of a key that its application has deleted. */
static bool has_archived(const struct pl_sync *r, struct pl_span key)
{
    struct archive_search s = {.key = key};
    if (!r->cached.exists && !pl_register_is_maker(&r->reg.by, r->cell.value.maker))
        return false; /* a new folder would search its directory for every name */
    return pl_store_each_archived(r->cache.folder, r->cell.name, compare_archived, &s) == PL_OK &&
           s.found;
}

/* Whether the folder has seen the record's key give up its name. It has then set that descriptor
 * aside, and has either no key of this name or a lost one. */
static bool has_seen_end(const struct pl_sync *r, const struct pl_bundle *next,
                         const struct side *theirs, const struct side *own)
{
    const struct pl_bundled *key = pl_bundle_file(next, PL_STORE_KEY);
    if (own->key.n &&
        (pl_kinship_of(theirs->key, own->key) != PL_KIN_NONE || !pl_key_is_lost(r, own->key)))
        return false;
    return pl_store_has_kept(r->cache.folder, r->cell.name, key->suffix, key->sha256) ||
           (own->key.n && pl_was_created_before(theirs->key, own->key)) ||
           has_archived(r, theirs->key);
}

/* The later policy and minimum version that the folder has, and the record lacks. */
static struct pl_api_operation missed_by(const struct side *theirs, const struct side *own)
{
    struct pl_api_operation missed = {0};
    if (!own->has_wanted || !pl_kin_continues(pl_kinship_of(theirs->key, own->key)))
        return missed;
    missed.has_missed_policy = own->m.has_policy && !pl_wanted_is_later(&theirs->m, &own->m) &&
                               memcmp(own->m.policy, theirs->m.policy, sizeof(own->m.policy)) != 0;
    memcpy(missed.missed_policy, own->m.policy, sizeof(missed.missed_policy));
    missed.has_missed_min_version =
        own->m.min_version > 1 && own->m.min_version > theirs->m.min_version;
    missed.missed_min_version = own->m.min_version;
    return missed;
}

/* Freezes the key if the confirmation has undone a restriction that the caller's own folder knows.
 * A record alone is not enough, since its creator or the maintainer could have forged it. No record
 * keeps a missed policy, so the folder must not forget one until every holder has been told. */
static pl_err freeze_again(bool *out_confirmed, const struct pl_sync *r, const struct side *theirs,
                           const struct side *own, bool has_ended)
{
    const struct pl_api_operation missed = missed_by(theirs, own);
    const bool may_serve = stop_of(&theirs->m) == RUNNING || theirs->m.state_due.n;
    const bool knows_stop = may_serve && (has_ended || stop_of(&own->m) != RUNNING);
    if (r->reg.by.maintainer || r->reg.by.awaiting ||
        !(knows_stop || missed.has_missed_policy || missed.has_missed_min_version))
        return PL_OK;
    const pl_err e = pl_sync_freeze(r, &theirs->d, pl_hsm_numbers_holds(r->hsm) ? &missed : NULL);
    *out_confirmed = e == PL_OK;
    return r->reg.by.admin && missed.has_missed_policy && pl_err_may_pass(e) ? e : PL_OK;
}

pl_err pl_sync_keep_later(struct pl_bundle *next, const struct pl_sync *r,
                          const struct pl_bundle *local)
{
    struct side theirs PL_CLEANUP(side_free) = {0};
    struct side own PL_CLEANUP(side_free) = {0};
    const bool may_write = r->reg.by.admin || pl_register_is_maker(&r->reg.by, r->cell.value.maker);
    if (!may_write || pl_kv_name_kind(pl_span_str(r->cell.name)) != PL_KV_OTHER ||
        !pl_sync_predates_restore(r) || !read_side(&theirs, next))
        return PL_OK;
    struct pl_api_wanted m =
        read_side(&own, local) ? merged(&theirs, &own, !r->reg.by.awaiting) : theirs.m;
    const bool has_ended = has_seen_end(r, next, &theirs, &own);
    if (has_ended) {
        const struct pl_derived derived = pl_wanted_derived(&m);
        /* Each folder that has seen it gets here, and the counter must not wrap. */
        m.serial += stop_of(&m) == RUNNING ? END_STEP : 0;
        freeze(&m);
        pl_wanted_set_derived(&m, derived);
    }
    bool is_frozen = false;
    if (stop_of(&m) != RUNNING)
        PL_TRY(freeze_again(&is_frozen, r, &theirs, &own, has_ended));
    return put_merged(next, r, &theirs, m, is_frozen && stop_of(&m) == FROZEN);
}

pl_err pl_sync_take_later(struct pl_sync *r, const struct pl_bundle *other)
{
    static const struct pl_bundle none;
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_bundle changed PL_CLEANUP(pl_bundle_free) = {0};
    struct side theirs PL_CLEANUP(side_free) = {0};
    struct side own PL_CLEANUP(side_free) = {0};
    PL_TRY(pl_files_read(&local, r));
    if (!read_side(&own, &local) || !read_side(&theirs, other))
        return PL_OK;
    PL_TRY(put_merged(&changed, r, &own, merged(&own, &theirs, false), false));
    return pl_files_replace(r, &none, &changed, false);
}
