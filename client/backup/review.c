/* What precedes the confirmation of a restore: the team's records, and the keys that have changed
 * since the backup. */
#include "client/custody/custody.h"
#include "client/backup/later.h"
#include "client/custody/owners_repair.h"
#include "client/inventory/holds.h"
#include "client/records/kinds/naming.h"
#include "client/records/register/parallel.h"
#include "client/records/sync/internal.h"
#include "client/shares/tracking.h"
#include "client/store/kv_names.h"
#include "client/text.h"
#include "client/backup/unrecorded.h"
#include "client/backup/restore_report.h"
#include "private/restoring.h"

#include <stdlib.h>
#include <string.h>

enum { RECORDED_BYTES = 1 << 28 };

/* ---- One key --------------------------------------------------------------------------------- */

struct review {
    struct pl_run run;
    struct pl_review_order order;
    bool is_signed;       /* by the quorum, so that the vaults are only still unfreezing keys */
    pthread_mutex_t lock; /* guards the members below, and calls of order.report */
    size_t failed;
    struct pl_wr recorded;       /* the handles of the copies that a descriptor names */
    struct pl_health *inventory; /* from before the review changed anything */
    struct pl_loss_list losses;
    struct pl_wr reverted; /* the record names of the reverted secrets among those */
    struct pl_later later;
};

static void review_free(struct review *r)
{
    pl_wr_free(&r->recorded);
    pl_wr_free(&r->reverted);
    pl_health_free(r->inventory);
    pl_loss_list_free(&r->losses);
    pl_later_free(&r->later);
    pl_run_end(&r->run);
}

static void report(void *review, const char *key, const char *text, pl_err e)
{
    struct review *r = review;
    const bool failed = e && e != PL_OK;
    pthread_mutex_lock(&r->lock);
    r->failed += failed;
    if (r->order.report)
        r->order.report(r->order.arg, key, text, failed ? e : NULL);
    pthread_mutex_unlock(&r->lock);
}

static void note_failure(struct review *r, const char *subject, pl_err e)
{
    if (e != PL_OK)
        report(r, subject, pl_hsm_detail(), e);
}

static bool is_restored(const struct review *r, const struct pl_copy *copy)
{
    return pl_review_is_restored(&r->order, copy->vault_id);
}

/* Whether the survivor has deleted a KV value only for a later one, which is lost. */
static bool is_reinstated(const struct review *r, const char *name, const struct pl_copy *survivor)
{
    return (survivor->state == PL_COPY_DELETED || survivor->state == PL_COPY_ABSENT) &&
           r->reverted.n && pl_kv_name_kind(pl_span_str(name)) == PL_KV_PART &&
           memmem(r->reverted.p, r->reverted.n, name, PL_KV_ENTRY_NAME);
}

/* The plan would give way to two restored copies that agree, so this reads the file itself. */
static const char *by_wanted(const struct pl_custody *c, const struct pl_copy *copy)
{
    return pl_review_by_record(c->plan.state, c->wanted.m.policy, c->wanted.m.min_version, copy);
}

enum { HANDLES_BYTES = (PL_VAULTS_MAX + 1) * PL_HANDLE_BYTES };

static struct pl_span handles_of(uint8_t room[static HANDLES_BYTES], const struct pl_custody *c,
                                 const struct pl_copy *copy)
{
    struct pl_wr handles = pl_wr_fixed(room, HANDLES_BYTES);
    pl_wr_bytes(&handles, PL_ARR(copy->handle));
    for (size_t i = 0; i < c->stored.d.m.vaults.n; i++)
        pl_wr_bytes(&handles, PL_ARR(c->stored.d.m.vaults.v[i].handle));
    return pl_wr_span(&handles);
}

/* When a confirmation is repeated, the vaults that have already carried it out are no survivors. */
static bool has_confirmed(const struct review *r, const struct pl_copy *other)
{
    return r->is_signed &&
           pl_roster_restored(pl_anchor_roster(r->run.hsm->anchor), other->vault_id);
}

/* Whether only a reshare has stopped this share. Its vault then still serves one of the secret's
 * newer shares, which `c` has as holders, or as former ones once the backup's have the name. */
static bool is_superseded(const struct pl_copy *share, const struct pl_custody *c)
{
    if (!pl_plan_has_own_handles(&c->plan))
        return false;
    PL_EACH_COPY(other, &c->plan)
        if (other->state == PL_COPY_ACTIVE &&
            memcmp(other->vault_id, share->vault_id, PL_ID_BYTES) == 0)
            return share->state != PL_COPY_ACTIVE;
    return false;
}

static const char *judge(const struct review *r, const struct pl_custody *c,
                         const struct pl_custody *newer, const struct pl_copy *copy)
{
    bool stopped_elsewhere = false;
    PL_EACH_COPY(other, &c->plan) {
        if (other->role != PL_ROLE_HOLDER || is_restored(r, other) ||
            is_reinstated(r, c->name, other) || is_superseded(other, newer))
            continue;
        const char *why = pl_review_by_survivor(other, copy);
        if (why && !has_confirmed(r, other))
            return why;
        stopped_elsewhere |= why != NULL;
    }
    uint8_t room[HANDLES_BYTES];
    const char *why = by_wanted(c, copy);
    if (!why)
        why = pl_review_by_numbers(&r->later, handles_of(room, c, copy), copy);
    return why || !stopped_elsewhere ? why
                                     : "stays frozen, because it is frozen, deleted or changed in "
                                       "a vault whose restore is already confirmed";
}

static bool awaits(const struct review *r, const struct pl_copy *copy)
{
    return is_restored(r, copy) && (copy->state == PL_COPY_FROZEN || copy->state == PL_COPY_HIDDEN);
}

static pl_err survey(struct pl_custody *c, struct review *r, const char *name, struct pl_span text)
{
    const struct pl_custody_order order = {.key = text.n ? NULL : name,
                                           .text = text,
                                           .name = name,
                                           .mode = PL_CUSTODY_READING,
                                           .searches = true,
                                           .insists = true,
                                           .as = PL_AS_OWNER};
    PL_TRY(pl_custody_open(c, &r->run, &order));
    PL_TRY(pl_custody_survey(c));
    pthread_mutex_lock(&r->lock);
    PL_EACH_COPY(copy, &c->plan)
        pl_wr_bytes(&r->recorded, PL_ARR(copy->handle));
    pthread_mutex_unlock(&r->lock);
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_location *at = pl_location_of(c, copy);
        const bool matters = copy->role == PL_ROLE_HOLDER || is_restored(r, copy);
        if (matters && copy->state == PL_COPY_UNKNOWN && !copy->gone)
            return pl_hsm_explain(at->seen.error, "vault %s", pl_short_id(&at->replica.place).text);
    }
    return PL_OK;
}

static const char *verdict(const struct review *r, const struct pl_custody *c,
                           const struct pl_custody *newer)
{
    const char *why = NULL;
    PL_EACH_COPY(copy, &c->plan)
        why = why || !awaits(r, copy) ? why : judge(r, c, newer, copy);
    return why;
}

static pl_err keep_frozen(struct review *r, const struct pl_custody *c, const char *why)
{
    const uint32_t min_version = pl_later_minimum(&c->plan, c->wanted.m.min_version);
    struct pl_failure failure = {.error = PL_OK};
    bool any = false;
    PL_EACH_COPY(copy, &c->plan) {
        if (!why || !awaits(r, copy))
            continue;
        uint8_t room[HANDLES_BYTES];
        const struct pl_api_operation freeze =
            pl_later_freeze(&r->later, handles_of(room, c, copy), copy, min_version);
        pl_review_keep_failure(
            &failure, pl_review_freeze(c->run->hsm, &pl_location_of(c, copy)->replica, &freeze));
        any = true;
    }
    PL_TRY(pl_failure_restore(&failure));
    if (any)
        report(r, c->name, why, PL_OK);
    return PL_OK;
}

static pl_err review_key(struct pl_each_key *each, const char *name)
{
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct review *r = each->arg;
    pl_hsm_enter();
    pl_err e = survey(&c, r, name, (struct pl_span){0});
    if (e == PL_OK)
        e = keep_frozen(r, &c, verdict(r, &c, &c));
    note_failure(r, name, e);
    return PL_OK;
}

static pl_err review_descriptor(struct review *r, struct pl_span text)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    PL_TRY(pl_descriptor_read(&d, NULL, text));
    PL_TRY(survey(&c, r, d.m.name, text));
    return keep_frozen(r, &c, verdict(r, &c, &c));
}

/* Only a tracked item has a descriptor in the inventory. */
static bool is_tracked(void *arg, size_t item)
{
    const struct review *r = arg;
    return r->inventory->entry[item]->key.descriptor.n > 0;
}

static void review_item(struct review *r, const struct pl_key_health *item)
{
    pl_hsm_enter();
    if (item->descriptor.n)
        note_failure(r, item->name, review_descriptor(r, pl_span_of(item->descriptor)));
}

static pl_err review_tracked(void *arg, struct pl_register *reg, size_t item)
{
    struct review *r = arg;
    (void)reg;
    review_item(r, &r->inventory->entry[item]->key);
    return PL_OK;
}

/* ---- Descriptors that only the backup has ---------------------------------------------------- */

static bool is_usable(const struct pl_custody *c)
{
    unsigned live = 0;
    PL_EACH_COPY(copy, &c->plan)
        live += copy->role == PL_ROLE_HOLDER && pl_copy_is_live(copy);
    return live >= c->plan.needed;
}

/* Leaves the backup's descriptor beside the key's, for a person. */
static pl_err keep_descriptor(struct review *r, const char *name, struct pl_span text,
                              const char *why)
{
    char path[PL_HSM_PATH_SIZE], note[PL_HSM_PATH_SIZE + 160];
    PL_TRY(pl_store_path(path, r->run.hsm->folder, name, PL_STORE_RESTORED));
    PL_TRY(pl_hsm_explain(pl_file_write(path, text, 0600, PL_FILE_REPLACE), "%s", path));
    snprintf(note, sizeof(note), "%s; the descriptor of the restored copies is %s", why, path);
    report(r, name, note, PL_OK);
    return PL_OK;
}

/* The backup's record is dropped after the confirmation, and one folder is no safe place for the
 * last descriptor of a key. */
static pl_err track_renamed(struct review *r, const char *name, struct pl_span text)
{
    char label[PL_HSM_NAME_MAX + sizeof(PL_RENAMED_SUFFIX)];
    (void)snprintf(label, sizeof(label), "%s" PL_RENAMED_SUFFIX, name);
    PL_TRY(pl_inventory_track(r->run.hsm, (struct pl_bytes){text.p, text.n}, label));
    return pl_loss_list_add(&r->losses,
                            (struct pl_api_loss_item){.kind = PL_LOSS_RENAMED, .name = name});
}

static pl_err list_removed(struct review *r, const char *name)
{
    const struct pl_api_loss_item item = {.kind = PL_LOSS_REMOVED, .name = name};
    return pl_kv_name_kind(pl_span_str(name)) == PL_KV_OTHER ? pl_loss_list_add(&r->losses, item)
                                                             : PL_OK;
}

/* A name whose record differs from the backup's. */
struct difference {
    const char *name;
    struct pl_crypto *crypto; /* the thread's */
    struct pl_span known;     /* the record's; it may be empty */
    struct pl_bundle backup;
    const uint8_t *maker; /* of the backup's record */
    struct pl_cell cell;
};

static void difference_free(struct difference *d)
{
    pl_bundle_free(&d->backup);
    pl_cell_free(&d->cell);
}

static struct pl_span saved_key(const struct difference *d)
{
    return pl_wr_span(&pl_bundle_file(&d->backup, PL_STORE_KEY)->bytes);
}

/* A record from an administrator's folder is that administrator's, so its creator could no longer
 * record a rotation. The next write gives it back. */
static void return_to_maker(struct pl_sync *record, const struct difference *d)
{
    record->lacking |= memcmp(record->cell.value.maker, d->maker, PL_RECORD_MAKER) != 0;
    memcpy(record->cell.value.maker, d->maker, PL_RECORD_MAKER);
}

static pl_err open_record(struct pl_sync **out, struct review *r, const char *name)
{
    char key[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_path(key, r->run.hsm->folder, name, PL_STORE_KEY));
    return pl_sync_open(out, r->run.hsm, key, 0);
}

/* Other folders follow, since the key that their descriptor names is gone or tracked. */
static pl_err reinstate(struct review *r, const struct difference *d, const char *news)
{
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    PL_TRY(open_record(&record, r, d->name));
    PL_TRY(pl_sync_take(record, 0));
    PL_TRY(pl_files_read(&local, record));
    PL_TRY(pl_files_replace(record, &local, &d->backup, true));
    return_to_maker(record, d);
    PL_TRY(pl_sync_keep(record));
    /* An earlier attempt may have tracked it under another name. */
    PL_TRY(pl_tracking_end(r->run.hsm, saved_key(d)));
    report(r, d->name, news, PL_OK);
    return PL_OK;
}

static bool is_all_known(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role == PL_ROLE_HOLDER && !copy->gone && !pl_copy_is_known(copy))
            return false;
    return true;
}

static pl_err give_up_name(struct review *r, const struct difference *d,
                           const struct pl_custody *then)
{
    PL_TRY(keep_frozen(r, then, "stays frozen, because the team's record no longer has it"));
    PL_TRY(keep_descriptor(r, d->name, saved_key(d),
                           d->known.n ? "names another key now" : "is a free name"));
    return d->known.n ? track_renamed(r, d->name, saved_key(d)) : list_removed(r, d->name);
}

static pl_err take_name_back(struct review *r, const struct difference *d)
{
    char label[PL_HSM_NAME_MAX + sizeof(PL_DISPLACED_SUFFIX)], news[sizeof(label) + 80];
    (void)snprintf(label, sizeof(label), "%s" PL_DISPLACED_SUFFIX, d->name);
    (void)snprintf(
        news, sizeof(news),
        "names the backup's key again, and the other is tracked as %s" PL_DISPLACED_SUFFIX,
        PL_KEY_SHOWN(d->name));
    PL_TRY(pl_review_track(r->run.hsm, d->known, label));
    return reinstate(r, d, news);
}

/* The other key has a right to the name only if the team gave it that before the loss. One with a
 * copy in a restored vault was created during the wait, or existed while the name was not its own.
 * One without any copy is known only to a folder, which may be older than the backup. */
static pl_err review_rival(struct review *r, const struct difference *d,
                           const struct pl_custody *then)
{
    struct pl_custody rival PL_CLEANUP(pl_custody_close) = {0};
    bool exists = false, intrudes = false;
    if (!d->known.n || !pl_roster_awaits_restore(pl_anchor_roster(r->run.hsm->anchor)))
        return give_up_name(r, d, then);
    PL_TRY(survey(&rival, r, d->name, d->known));
    PL_EACH_COPY(copy, &rival.plan) {
        const bool lives = pl_copy_is_live(copy) || copy->state == PL_COPY_HIDDEN;
        exists |= lives;
        intrudes |= is_restored(r, copy) && (lives || copy->state == PL_COPY_DELETED);
    }
    if (d->cell.pins.state != PL_PINS_NONE) {
        PL_TRY(give_up_name(r, d, then));
        return pl_hsm_explain(
            intrudes ? PL_FAIL(NAME_TAKEN) : PL_OK,
            "another key was pinned to this name after the loss; the backup's key "
            "gets it back once the quorum has deleted that one");
    }
    if (!exists && (intrudes || pl_was_created_before(d->known, saved_key(d))))
        return reinstate(r, d, "names the backup's key again");
    if (!intrudes)
        PL_TRY(keep_frozen(r, then,
                           "stays frozen, because it may have been deleted to free its name"));
    return take_name_back(r, d);
}

static bool has_rival(const struct difference *d)
{
    return !d->known.n || !pl_kin_continues(pl_kinship_of(saved_key(d), d->known));
}

/* A typed key has one handle, so review_key() has found all its copies. Shares may have moved. */
static pl_err review_earlier(struct review *r, struct difference *d)
{
    const struct pl_span text = saved_key(d), known = d->known;
    const char *name = d->name;
    struct pl_custody then PL_CLEANUP(pl_custody_close) = {0};
    struct pl_custody now PL_CLEANUP(pl_custody_close) = {0};
    PL_TRY(survey(&then, r, name, text));
    if (has_rival(d))
        return review_rival(r, d, &then);
    if (!pl_plan_has_own_handles(&then.plan))
        return PL_OK;
    PL_TRY(survey(&now, r, name, (struct pl_span){0}));
    const bool reshared = pl_kin_is_reshared(pl_kinship_of(text, known));
    const char *why = NULL;
    if (reshared && is_usable(&now))
        why = "has newer shares, so the restored ones stay frozen";
    else if (reshared)
        why = verdict(r, &then, &now);
    PL_EACH_COPY(copy, &then.plan)
        why = why || !awaits(r, copy) ? why : judge(r, &now, &now, copy);
    PL_TRY(keep_frozen(r, &then, why));
    if (!reshared || is_usable(&now))
        return PL_OK;
    if (is_all_known(&now) && !pl_is_removal(now.plan.state)) {
        PL_TRY(pl_name_retire_holder(&d->backup, d->crypto, known));
        return reinstate(r, d, "has the backup's shares again, because its newer ones are lost");
    }
    return keep_descriptor(r, name, text, "got new shares after the backup, and too few remain");
}

/* The desk that replaced the lost vaults gave their successors its own files, however old. */
static bool is_outdated(const struct difference *d)
{
    struct pl_rd payload = pl_rd(d->cell.value.payload);
    return d->known.n && pl_kin_continues(pl_kinship_of(d->known, saved_key(d))) &&
           pl_rd_be64(&payload) <= d->backup.version;
}

/* Writes during the wait raise a record's version, so it may be outdated all the same. */
static pl_err merge_backup(struct review *r, const struct difference *d)
{
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    PL_TRY(open_record(&record, r, d->name));
    if (!record || !pl_sync_is_restoring(record) || !d->known.n ||
        pl_kinship_of(d->known, saved_key(d)) == PL_KIN_NONE)
        return PL_OK;
    PL_TRY(pl_sync_pull(record));
    PL_TRY(pl_sync_take_later(record, &d->backup));
    return_to_maker(record, d);
    return pl_sync_is_unsent(record) ? pl_sync_finish(record) : PL_OK;
}

/* Folders take no minimum version from a creator's record, but it can keep a key frozen. */
static pl_err review_claim(struct review *r, const struct difference *d)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_bundled_wanted claimed PL_CLEANUP(pl_bundled_wanted_free) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    PL_TRY(pl_bundle_parse(&b, d->crypto, d->cell.value.payload));
    if (d->cell.value.vouched || !d->known.n || !pl_bundle_wanted(&claimed, &b) ||
        claimed.m.min_version <= 1)
        return PL_OK;
    PL_TRY(survey(&c, r, d->name, d->known));
    c.wanted.m.min_version = claimed.m.min_version;
    PL_EACH_COPY(copy, &c.plan)
        if (awaits(r, copy) && copy->min_version && copy->min_version < claimed.m.min_version)
            return keep_frozen(
                r, &c, "stays frozen, because its creator has retired versions that it allows");
    return PL_OK;
}

/* A survivor that missed a freeze or deletion has given the team its record, which lacks that too.
 */
static pl_err deliver_freeze(struct review *r, const char *name, const struct pl_bundled *wanted)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct pl_failure failure = {.error = PL_OK};
    struct pl_api_wanted m;
    if (!wanted ||
        pl_parse(&memory, PL_API_wanted, &m,
                 pl_json_member(pl_wr_span(&wanted->bytes), "wanted")) != PL_OK ||
        !m.state_due.n)
        return PL_OK;
    PL_TRY(survey(&c, r, name, (struct pl_span){0}));
    if (c.plan.state) /* it may be the later one, so a repair leaves any conflict to a person */
        return PL_OK;
    pl_plan_take_state(&c.plan, &m);
    PL_EACH_COPY(copy, &c.plan) {
        if (!pl_is_narrowing(c.plan.state) || !copy->state_due || copy->state != PL_COPY_ACTIVE)
            continue;
        const pl_err e = pl_review_freeze(r->run.hsm, &pl_location_of(&c, copy)->replica, NULL);
        pl_review_keep_failure(&failure, e);
        if (e == PL_OK)
            report(r, name, "is now frozen in a surviving vault that missed its freeze or deletion",
                   PL_OK);
    }
    return pl_failure_restore(&failure);
}

/* A creator's record in the backup keeps its policy, since nothing else shows that a folder's is
 * outdated. A false one only keeps the key frozen. */
static pl_err distrust_backup(struct pl_bundle *b, struct pl_crypto *c)
{
    struct pl_bundled_wanted claimed PL_CLEANUP(pl_bundled_wanted_free) = {0};
    struct pl_bundled_wanted kept PL_CLEANUP(pl_bundled_wanted_free) = {0};
    const bool has_policy = pl_bundle_wanted(&claimed, b) && claimed.m.has_policy;
    PL_TRY(pl_bundle_distrust(b, c, NULL));
    if (!has_policy || !pl_bundle_wanted(&kept, b) || kept.m.has_change)
        return PL_OK;
    kept.m.has_policy = true;
    memcpy(kept.m.policy, claimed.m.policy, sizeof(kept.m.policy));
    return pl_bundle_put_wanted(b, c, kept.m);
}

/* Settling which key gets a name also works on other records, so it needs the folder to itself. A
 * first pass over all records in several threads leaves those names to a second one. */
struct records {
    struct review *review;
    struct pl_listing listing;
    bool *is_left; /* for each inherited record */
    bool is_alone;
};

static void records_free(struct records *all)
{
    pl_listing_free(&all->listing);
    free(all->is_left);
}

static pl_err review_record(struct records *all, const struct pl_register *reg, size_t item)
{
    struct review *r = all->review;
    const struct pl_inherited *record = &all->listing.inherited[item];
    struct pl_value value PL_CLEANUP(pl_value_free) = {0};
    struct difference d PL_CLEANUP(difference_free) = {
        .name = record->name, .crypto = reg->crypto, .maker = value.maker};
    struct pl_wr known PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_inherited_read(&value, reg, record));
    PL_TRY(pl_bundle_parse(&d.backup, reg->crypto, value.payload));
    PL_TRY(pl_store_path(path, r->run.hsm->folder, record->name, PL_STORE_KEY));
    const pl_err e = pl_file_read(&known, path, PL_DESCRIPTOR_MAX);
    PL_TRY(pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : pl_hsm_explain(e, "%s", path));
    if (!pl_bundle_file(&d.backup, PL_STORE_KEY))
        return PL_OK;
    d.known = pl_wr_span(&known);
    memcpy(d.cell.name, record->name, sizeof(d.cell.name));
    PL_TRY(pl_register_read(reg, &d.cell));
    const bool same = pl_span_eq(d.known, saved_key(&d));
    all->is_left[item] = !all->is_alone && !same && has_rival(&d) && !is_outdated(&d);
    if (all->is_left[item])
        return PL_OK;
    PL_TRY(same ? deliver_freeze(r, d.name, pl_bundle_file(&d.backup, PL_STORE_WANTED)) : PL_OK);
    PL_TRY(value.vouched ? PL_OK : distrust_backup(&d.backup, reg->crypto));
    if (is_outdated(&d)) {
        r->run.synced = false;
        PL_TRY(pl_inherited_write(reg, record, pl_listing_find(&all->listing, d.name)));
        return merge_backup(r, &d);
    }
    PL_TRY(review_claim(r, &d));
    PL_TRY(merge_backup(r, &d));
    return same ? PL_OK : review_earlier(r, &d);
}

/* Only a record that was written again since the backup can have another descriptor. */
static bool may_differ(void *arg, size_t item)
{
    const struct pl_listing *l = &((const struct records *)arg)->listing;
    const struct pl_inherited *record = &l->inherited[item];
    const struct pl_listed *listed = pl_listing_find(l, record->name);
    const bool is_current = listed && memcmp(listed->id, record->id, PL_VALUE_ID) == 0;
    return pl_inherited_counts(l, item) && (record->doubted || (!record->removed && !is_current)) &&
           pl_kv_name_kind(pl_span_str(record->name)) != PL_KV_ENTRY;
}

static pl_err visit_record(void *arg, struct pl_register *reg, size_t item)
{
    struct records *all = arg;
    pl_hsm_enter();
    note_failure(all->review, all->listing.inherited[item].name, review_record(all, reg, item));
    return PL_OK;
}

static pl_err review_records(struct review *r)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct records all PL_CLEANUP(records_free) = {.review = r};
    const struct pl_listing *l = &all.listing;
    PL_TRY(pl_register_open(&reg, r->run.hsm, 0));
    PL_TRY(pl_register_list_kept(&reg, &all.listing));
    if (l->failure)
        return pl_hsm_explain(l->failure, "%s", l->detail);
    PL_REQUIRE((all.is_left = calloc(l->inheritances + 1, sizeof(*all.is_left))), NO_MEMORY);
    struct pl_parallel work = {.visit = visit_record,
                               .is_due = may_differ,
                               .arg = &all,
                               .items = l->inheritances,
                               .doing = "reviewing records"};
    PL_TRY(pl_parallel_run(&work, &reg));
    all.is_alone = true;
    for (size_t i = 0; i < l->inheritances; i++)
        if (all.is_left[i])
            PL_TRY(visit_record(&all, &reg, i));
    return PL_OK;
}

/* ---- All keys -------------------------------------------------------------------------------- */

/* A pin is final, so this waits until the review has chosen each descriptor. */
static void pin_names(struct review *r)
{
    if (!pl_roster_has_annex(pl_anchor_roster(r->run.hsm->anchor)))
        return;
    struct pl_sync_order order = {.fills = true, .pins_restored = true};
    if (r->failed || pl_sync_all(r->run.hsm, &order) != PL_OK)
        report(r, "(records)", "may lack their pins until `pleiad repair --all` has run", PL_OK);
}

static pl_err note_reverted(struct review *r, const struct pl_api_loss_item *item, size_t n)
{
    char name[PL_HSM_NAME_MAX + 1];
    for (size_t i = 0; i < n; i++) {
        if (strcmp(item[i].kind, PL_LOSS_REVERTED) != 0)
            continue;
        PL_TRY(pl_kv_entry_name(name, r->inventory->crypto, pl_span_str(item[i].name)));
        pl_wr_str(&r->reverted, name);
    }
    return pl_wr_end(&r->reverted);
}

/* Makes the restored records the team's, and chooses the entry of each KV secret. Without
 * restored vaults, guarded records stay as they are, since the team may yet restore a backup. */
static pl_err adopt_records(struct review *r, const struct pl_review_order *counted)
{
    struct pl_hsm *hsm = r->run.hsm;
    struct pl_sync_order sync = {
        .fills = true, .accept_loss = true, .confirms_restore = r->order.vaults > 0};
    note_failure(r, "(records)", pl_sync_all(hsm, &sync));
    note_failure(r, "(the loss report)", pl_loss_list_resume(&r->losses, hsm));
    PL_TRY(pl_inventory_take(&r->inventory, hsm, NULL));
    PL_TRY(pl_inventory_require_holds(r->inventory));
    PL_TRY(pl_review_entries(&r->losses, hsm, r->inventory, counted));
    sync = (struct pl_sync_order){.accept_loss = true, .values = true};
    note_failure(r, "(records)", pl_sync_all(hsm, &sync));
    r->run.synced = !r->failed;
    return note_reverted(r, r->losses.item, r->losses.n);
}

/* The confirmation gives a data owner's key the state of its grant, so that must be the newest. */
static void review_owners(struct review *r)
{
    uint64_t survivors = 0;
    for (size_t i = 0; i < r->inventory->summary.members; i++)
        if (!pl_review_is_restored(&r->order, r->inventory->vault[i]->place.vault_id))
            survivors |= UINT64_C(1) << i;
    for (size_t i = 0; i < r->inventory->entries; i++) {
        const struct pl_health_entry *e = r->inventory->entry[i];
        struct pl_owners_repair order = {.only_grants = true, .survivors = survivors};
        if (e->cohort)
            note_failure(r, e->key.name, pl_owners_repair(&order, r->inventory, e));
    }
}

/* The part that depends on the folder, which each signer therefore repeats. */
static pl_err review_folder(struct review *r, const struct pl_review_order *counted)
{
    struct pl_each_key each = {
        .run = &r->run, .job = review_key, .arg = r, .doing = "reviewing keys"};
    PL_TRY(pl_later_gather(&r->later, r->run.hsm, r->inventory));
    const bool was_synced = r->run.synced;
    PL_TRY(review_records(r));
    /* One pass follows the rewritten records, so that each key's survey need not read its own. */
    if (was_synced && !r->run.synced)
        r->run.synced = pl_sync_all(r->run.hsm, &(struct pl_sync_order){.values = true}) == PL_OK;
    PL_TRY(pl_each_key_run(&each));
    note_failure(r, "(builds)", pl_review_retirements(r->run.hsm, r->inventory, counted));
    note_failure(r, "(holds)", pl_review_delivery(r->inventory, counted));
    pl_review_tell_holds(r->inventory, *counted);
    return pl_review_disks(&r->run, r->inventory, counted);
}

static pl_err review_copies(struct review *r, const struct pl_review_order *counted)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_parallel tracked = {.visit = review_tracked,
                                  .is_due = is_tracked,
                                  .arg = r,
                                  .items = r->inventory->entries,
                                  .doing = "reviewing tracked items"};
    PL_TRY(review_folder(r, counted));
    PL_TRY(pl_register_open(&reg, r->run.hsm, 0));
    PL_TRY(pl_parallel_run(&tracked, &reg));
    for (const struct pl_health_entry *e = r->inventory->obsolete; e; e = e->next)
        review_item(r, &e->key);
    pl_review_warn_of_tracked(r->inventory, counted);
    review_owners(r);
    return pl_review_unrecorded(r->run.hsm, counted, &r->later, &r->recorded);
}

/* Whether the quorum has signed already, and the vaults are only still unfreezing keys. */
static bool is_signed(const struct review *r)
{
    const struct pl_roster *roster = pl_anchor_roster(r->run.hsm->anchor);
    for (size_t i = 0; i < r->order.vaults; i++) {
        const struct pl_restored *vault = &r->order.vault[i];
        const struct pl_api_team_restore *named = pl_roster_restored(roster, vault->vault_id);
        if (!named || named->date != vault->date_s || named->log_size != vault->log_size)
            return false;
    }
    return !pl_roster_awaits_restore(roster);
}

static pl_err report_losses(struct review *r, const struct pl_review_order *counted)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_loss_list_finish(&text, &r->losses, r->run.hsm, counted));
    note_failure(r, "(the loss report)", pl_losses_store(r->run.hsm, pl_wr_span(&text)));
    note_failure(r, "(the loss report)",
                 pl_review_conclude(r->run.hsm, pl_wr_span(&text), !r->failed));
    if (r->order.losses) {
        *r->order.losses = pl_text_copy(pl_wr_span(&text));
        PL_REQUIRE(*r->order.losses, NO_MEMORY);
    }
    return PL_OK;
}

/* The review's order, with failures that count in r->failed. */
static struct pl_review_order counting(struct review *r)
{
    struct pl_review_order counted = r->order;
    counted.report = report;
    counted.arg = r;
    return counted;
}

pl_err pl_backup_review(struct pl_hsm *hsm, const struct pl_review_order *order)
{
    struct review r PL_CLEANUP(review_free) = {.lock = PTHREAD_MUTEX_INITIALIZER,
                                               .recorded = pl_wr_heap(RECORDED_BYTES),
                                               .reverted = pl_wr_heap(RECORDED_BYTES)};
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    pl_run_begin(&r.run, hsm);
    pl_hsm_enter();
    r.order = PL_OR_DEFAULTS(order);
    if (r.order.losses)
        *r.order.losses = NULL;
    PL_REQUIRE(pl_sync_has_cache(hsm), TEAM_FOLDER);
    PL_TRY(pl_restore_require_admin(hsm));
    const struct pl_review_order counted = counting(&r);
    PL_TRY(adopt_records(&r, &counted));
    r.is_signed = is_signed(&r);
    PL_TRY(r.order.vaults ? review_copies(&r, &counted) : PL_OK);
    pin_names(&r);
    PL_TRY(is_signed(&r) ? PL_OK : report_losses(&r, &counted));
    pl_hsm_enter();
    return pl_hsm_explain(r.failed ? PL_FAIL(KEYS_SOME) : PL_OK,
                          "a confirmation could unfreeze keys that must stay frozen");
}

pl_err pl_review_as_signer(struct pl_hsm *hsm, struct pl_review_order order,
                           const struct pl_api_loss_report *claimed)
{
    struct review r PL_CLEANUP(review_free) = {.order = order,
                                               .lock = PTHREAD_MUTEX_INITIALIZER,
                                               .recorded = pl_wr_heap(RECORDED_BYTES),
                                               .reverted = pl_wr_heap(RECORDED_BYTES)};
    struct pl_restored vault[PL_VAULTS_MAX] = {0};
    size_t n;
    pl_hsm_refresh_now(hsm);
    pl_run_begin(&r.run, hsm);
    note_failure(&r, "(vaults)", pl_backup_restored(hsm, false, vault, &n));
    PL_TRY(r.failed ? pl_backup_restored(hsm, true, vault, &n) : PL_OK);
    r.order.vault = vault;
    for (size_t i = 0; i < n; i++)
        if (!vault[i].confirmed)
            vault[r.order.vaults++] = vault[i];
    if (!r.order.vaults || is_signed(&r))
        return PL_OK;
    const struct pl_review_order counted = counting(&r);
    note_failure(&r, "(records)", pl_sync_all(hsm, &(struct pl_sync_order){.values = true}));
    r.run.synced = !r.failed;
    PL_TRY(pl_inventory_take(&r.inventory, hsm, NULL));
    PL_TRY(pl_inventory_require_holds(r.inventory));
    PL_TRY(note_reverted(&r, claimed->items.v, claimed->items.n));
    PL_TRY(review_folder(&r, &counted));
    pin_names(&r);
    return PL_OK;
}
