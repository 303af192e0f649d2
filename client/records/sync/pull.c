/* Pulling: whether the files of a name follow its record, or the record has to follow them.
 *
 * A desk accepts another key under a known name only if the first is gone, and uploads a key whose
 * record is missing. Destroying a key frees its name, and a later repair drops the record once
 * every vault has the removal. Pins (pins.h) come first: the files follow the pinned key, whatever
 * the newest value says. */
#include "client/records/sync/internal.h"
#include "private/team.h"

#include <string.h>

struct sides {
    struct pl_bundle local, next;
};

static void sides_free(struct sides *s)
{
    pl_bundle_free(&s->local);
    pl_bundle_free(&s->next);
}

static struct pl_span key_in(const struct pl_bundle *b)
{
    return pl_bundle_contents(b, PL_STORE_KEY);
}

bool pl_sync_has_own_lease(const struct pl_sync *r)
{
    return memcmp(r->lease.desk, r->cache.desk, PL_DESK_BYTES) == 0;
}

static bool agree(const struct pl_bundle *a, const struct pl_bundle *b, enum pl_store_kind kind)
{
    const struct pl_bundled *file = pl_bundle_file(a, kind);
    return file ? pl_bundle_has(b, file) : !pl_bundle_file(b, kind);
}

/* Gives a copy of `next` what only the folder has changed. A wanted state is about the vaults of
 * one descriptor. */
static pl_err merge(struct pl_bundle *out, const struct pl_sync *r, const struct sides *s)
{
    static const enum pl_store_kind own[] = {PL_STORE_CERTIFICATE, PL_STORE_ID, PL_STORE_LABELS,
                                             PL_STORE_TRANSIT, PL_STORE_WANTED};
    const struct pl_bundle *base = &r->cached.bundle;
    const size_t n = sizeof(own) / sizeof(*own) - !agree(base, &s->next, PL_STORE_KEY);
    for (size_t i = 0; i < n; i++) {
        const struct pl_bundled *f = pl_bundle_file(&s->local, own[i]);
        if (!agree(base, &s->next, own[i]))
            continue;
        pl_bundle_remove(out, pl_bundle_file(out, own[i]));
        PL_TRY(f ? pl_bundle_put(out, r->reg.crypto, f->suffix, pl_wr_span(&f->bytes)) : PL_OK);
    }
    return PL_OK;
}

/* The files that the folder gets in place of its own. */
static pl_err next_files(struct pl_bundle *out, const struct pl_sync *r, const struct sides *s,
                         bool other_key)
{
    if (!pl_bundle_has_key(&s->next))
        return PL_OK;
    for (const struct pl_bundled *f = s->next.file; f < s->next.file + s->next.n; f++)
        PL_TRY(pl_bundle_put(out, r->reg.crypto, f->suffix, pl_wr_span(&f->bytes)));
    const bool merges = pl_bundle_file(&s->next, PL_STORE_KEY) && !other_key &&
                        key_in(&s->local).n && agree(&r->cached.bundle, &s->local, PL_STORE_KEY);
    PL_TRY(merges ? merge(out, r, s) : PL_OK);
    return pl_sync_keep_later(out, r, &s->local);
}

static pl_err install(struct pl_sync *r, const struct sides *s, bool other_key)
{
    struct pl_bundle files PL_CLEANUP(pl_bundle_free) = {0};
    const struct pl_bundled *key = pl_bundle_file(&s->next, PL_STORE_KEY);
    if (key && key_in(&s->local).n && !pl_bundle_has(&s->local, key))
        PL_TRY(pl_hsm_explain(pl_sync_verify(r, key_in(&s->next)),
                              "the team's record of %s was not taken", PL_KEY_SHOWN(r->cell.name)));
    if (key && (!key_in(&s->local).n || !pl_is_same_key(key_in(&s->local), key_in(&s->next))))
        PL_TRY(pl_application_check_key(r->hsm, r->cell.name, key_in(&s->next)));
    PL_TRY(next_files(&files, r, s, other_key));
    PL_TRY(pl_files_replace(r, &s->local, &files, other_key));
    return pl_cached_write(r, &s->next);
}

/* A descriptor changes only under this desk's lease. One that has changed otherwise was removed or
 * put back by hand, and must not replace the record's. */
static bool has_lost_descriptor(const struct pl_sync *r, const struct pl_bundle *local)
{
    const struct pl_bundled *key = pl_bundle_file(&r->cached.bundle, PL_STORE_KEY);
    const struct pl_bundled *own = key ? key : pl_bundle_file(&r->cached.bundle, PL_STORE_PENDING);
    if (key && !key_in(local).n)
        return !r->removing;
    return own && !pl_sync_has_own_lease(r) &&
           (!pl_bundle_has(local, own) || (!key && key_in(local).n > 0));
}

static pl_err follow_same(struct pl_sync *r, const struct sides *s)
{
    if (has_lost_descriptor(r, &s->local))
        return install(r, s, false);
    return r->cell.committed && !r->cached.committed ? pl_cached_write(r, &s->next) : PL_OK;
}

static pl_err rolled_back(const struct pl_sync *r, const struct sides *s)
{
    return pl_hsm_explain(PL_FAIL(RECORD_ROLLBACK),
                          "%s: the folder has version %llu, and they %llu",
                          PL_KEY_SHOWN(r->cell.name), (unsigned long long)r->cached.bundle.version,
                          (unsigned long long)s->next.version);
}

static pl_err other_key(const struct pl_sync *r, enum pl_tri gone)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_sync_path(path, r, pl_store_row(PL_STORE_KEY)->suffix));
    return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY),
                          "%sto take the team's key, move %s out of the folder",
                          gone == PL_FALSE ? "" : "its vaults do not answer; ", path);
}

/* The record has no key, and the folder has one. A key that exists never loses its descriptor. */
static pl_err follow_absence(struct pl_sync *r, const struct sides *s)
{
    const bool known = r->cached.exists && (pl_bundle_file(&r->cached.bundle, PL_STORE_KEY) ||
                                            pl_bundle_file(&s->local, PL_STORE_KEY));
    if (!r->cell.newest)
        return PL_OK;
    const bool doubted = s->next.version > 0 ||
                         (known && !r->reg.accept_loss && !pl_key_is_lost(r, key_in(&s->local)));
    const enum pl_tri gone = doubted ? pl_key_is_gone(r, key_in(&s->local)) : PL_FALSE;
    if (gone == PL_TRUE)
        return install(r, s, true);
    if (gone == PL_UNKNOWN)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW),
                              "%s has no record, and its vaults cannot say whether it still exists",
                              PL_KEY_SHOWN(r->cell.name));
    if (pl_bundle_has_key(&s->next))
        return other_key(r, gone);
    r->lacking = true;
    return PL_OK;
}

/* The folder has a higher version of the record than the vaults. Until a restore is confirmed, its
 * files become the team's. Afterwards the team has moved on, and takes only its wanted state. */
static pl_err follow_older(struct pl_sync *r, const struct sides *s, enum pl_kinship kin)
{
    if (!r->cell.newest)
        return rolled_back(r, s);
    r->lacking = r->reg.accept_loss || (pl_sync_is_restoring(r) && kin == PL_KIN_SAME);
    if (r->lacking)
        return pl_sync_is_restoring(r) ? pl_sync_take_later(r, &s->next) : PL_OK;
    const bool is_chosen =
        !r->reg.by.awaiting || (pl_sync_is_restoring(r) && r->cell.pins.state == PL_PINS_AGREE);
    return kin != PL_KIN_NONE && is_chosen && pl_sync_predates_restore(r)
               ? install(r, s, pl_kin_is_reshared(kin))
               : rolled_back(r, s);
}

/* Both have a key. */
static pl_err follow_key(struct pl_sync *r, const struct sides *s, bool older)
{
    const enum pl_kinship kin = pl_kinship_of(key_in(&s->local), key_in(&s->next));
    if (!pl_kin_continues(kin) && !(kin == PL_KIN_EARLIER && r->cell.pins.state == PL_PINS_AGREE)) {
        const struct pl_span own = key_in(&s->local);
        const enum pl_tri gone = pl_sync_is_displaced(r, own) ? PL_TRUE : pl_key_is_gone(r, own);
        if (gone == PL_TRUE && (r->cell.newest || !older))
            return install(r, s, true);
        if (!older)
            return other_key(r, gone);
    }
    if (!older) /* a reader can have changed the secret, so the old shares are noted */
        return install(r, s, pl_kin_is_reshared(kin));
    return follow_older(r, s, kin);
}

/* A value that was not known to be committed gives way to the newest that is. */
static bool is_older(const struct pl_sync *r, const struct sides *s)
{
    const uint64_t cached = r->cached.bundle.version;
    if (!r->cached.exists || s->next.version > cached)
        return false;
    return !r->cell.newest || (r->cached.committed && s->next.version < cached);
}

/* The last push has arrived without its answer, or was followed by a crash. */
static bool is_own_push(const struct pl_sync *r, const struct sides *s)
{
    return pl_sync_has_own_lease(r) && r->cached.exists && pl_bundle_has_key(&s->local) &&
           s->next.version == r->cached.bundle.version + 1;
}

/* The folder has at most a key that is being created. If only it knows that, it uploads it. */
static pl_err follow_without_key(struct pl_sync *r, const struct sides *s, bool older)
{
    const bool pending = pl_bundle_has_key(&s->local);
    if (pl_bundle_has_key(&s->next))
        return older && !r->cell.newest && pending ? PL_OK : install(r, s, false);
    r->lacking = pending && !r->cached.exists;
    return r->cached.exists && r->cell.newest ? install(r, s, false) : PL_OK;
}

/* Whether the folder has finished a creation that the record does not show as finished. Another
 * desk may have taken the lease since, in order to finish the same key. */
static bool has_finished_creation(const struct pl_sync *r, const struct sides *s)
{
    const struct pl_span pending = pl_bundle_contents(&s->next, PL_STORE_PENDING);
    return !pl_bundle_file(&r->cached.bundle, PL_STORE_KEY) &&
           (pl_sync_has_own_lease(r) || pl_is_same_key(pending, key_in(&s->local)));
}

static pl_err follow(struct pl_sync *r, const struct sides *s)
{
    const bool older = is_older(r, s);
    if (r->cached.exists && memcmp(r->cached.id, r->cell.value.id, PL_VALUE_ID) == 0)
        return follow_same(r, s);
    if (is_own_push(r, s))
        return pl_cached_write(r, &s->next);
    if (!key_in(&s->local).n)
        return follow_without_key(r, s, older);
    if (key_in(&s->next).n)
        return follow_key(r, s, older);
    r->lacking = has_finished_creation(r, s);
    if (r->lacking)
        return PL_OK;
    return older && pl_bundle_has_key(&s->next) ? rolled_back(r, s) : follow_absence(r, s);
}

/* NAME.transit may have the only copy of a key's older versions, and the agent never removes it
 * from a key. So its absence is a loss, and no change to pass on to the team. */
static pl_err restore_transit(struct pl_sync *r, struct sides *s)
{
    struct pl_bundle only PL_CLEANUP(pl_bundle_free) = {0};
    static const struct pl_bundle none;
    const struct pl_bundled *f = pl_bundle_file(&s->next, PL_STORE_TRANSIT);
    if (!f || pl_bundle_file(&s->local, PL_STORE_TRANSIT) ||
        !pl_bundle_file(&r->cached.bundle, PL_STORE_TRANSIT) || !key_in(&s->local).n ||
        !key_in(&s->next).n || !pl_is_same_key(key_in(&s->local), key_in(&s->next)))
        return PL_OK;
    PL_TRY(pl_bundle_put(&only, r->reg.crypto, f->suffix, pl_wr_span(&f->bytes)));
    PL_TRY(pl_files_replace(r, &none, &only, false));
    return pl_bundle_put(&s->local, r->reg.crypto, f->suffix, pl_wr_span(&f->bytes));
}

/* Sets the folder's file aside, and puts `intact` in its place unless that is NULL. */
static pl_err replace_file(struct pl_sync *r, struct sides *s, struct pl_bundled *own,
                           const struct pl_bundled *intact)
{
    struct sides one PL_CLEANUP(sides_free) = {};
    struct pl_crypto *c = r->reg.crypto;
    PL_TRY(pl_bundle_put(&one.local, c, own->suffix, pl_wr_span(&own->bytes)));
    if (intact)
        PL_TRY(pl_bundle_put(&one.next, c, intact->suffix, pl_wr_span(&intact->bytes)));
    PL_TRY(pl_files_replace(r, &one.local, &one.next, false));
    pl_bundle_remove(&s->local, own);
    return intact ? pl_bundle_put(&s->local, c, intact->suffix, pl_wr_span(&intact->bytes)) : PL_OK;
}

/* A file that cannot be parsed is no change to pass on, so the record's takes its place. A damaged
 * descriptor is only set aside, and the record's is then checked as if the folder had none. */
static pl_err replace_damaged(struct pl_sync *r, struct sides *s)
{
    struct pl_bundled *key = pl_bundle_file(&s->local, PL_STORE_KEY);
    if (!pl_bundle_has_key(&s->next) || is_older(r, s))
        return PL_OK;
    if (key && key_in(&s->next).n && pl_file_is_damaged(r, key))
        PL_TRY(replace_file(r, s, key, NULL));
    for (size_t i = s->local.n; i-- > 0;) {
        struct pl_bundled *own = &s->local.file[i];
        if (pl_store_kind_of(own->suffix) == PL_STORE_KEY || pl_bundle_has(&s->next, own) ||
            !pl_file_is_damaged(r, own))
            continue;
        if (key_in(&s->local).n &&
            !pl_kin_continues(pl_kinship_of(key_in(&s->local), key_in(&s->next))))
            return PL_OK; /* the record's files are another key's */
        PL_TRY(replace_file(r, s, own, pl_bundle_find(&s->next, own->suffix)));
    }
    return PL_OK;
}

static struct pl_span older_versions(const struct pl_bundled *transit)
{
    return transit ? pl_json_member(pl_wr_span(&transit->bytes), "older") : (struct pl_span){0};
}

/* Those versions never change, so a record with others must not take the last copy with it. */
static pl_err keep_older_versions(const struct pl_sync *r, const struct sides *s)
{
    const struct pl_bundled *own = pl_bundle_file(&s->local, PL_STORE_TRANSIT);
    const struct pl_span older = older_versions(own);
    if (!own || !older.n || !key_in(&s->next).n ||
        pl_span_eq(older, older_versions(pl_bundle_file(&s->next, PL_STORE_TRANSIT))))
        return PL_OK;
    return pl_store_write(r->cache.folder, r->cell.name, own->suffix, own->sha256,
                          pl_wr_span(&own->bytes));
}

/* The folder may have taken a forged file while the holders were silent. */
static pl_err take_pinned_transit(struct pl_sync *r, const struct sides *s)
{
    const struct pl_span pinned = pl_bundle_contents(&s->next, PL_STORE_TRANSIT);
    if (pl_transit_is_same(pl_bundle_contents(&s->local, PL_STORE_TRANSIT), pinned))
        return PL_OK;
    PL_TRY(keep_older_versions(r, s));
    r->changed = true;
    r->displaced |= !agree(&r->cached.bundle, &s->local, PL_STORE_TRANSIT);
    return pl_store_write(r->cache.folder, r->cell.name, pl_store_row(PL_STORE_TRANSIT)->suffix,
                          NULL, pinned.n ? pinned : PL_LIT("{}"));
}

/* A folder that knows the pinned key keeps its own files, which may be newer than the pin. */
static pl_err follow_pin(struct pl_sync *r, struct sides *s)
{
    const struct pl_span known = key_in(&s->local);
    r->overruled = true;
    r->lease = (struct pl_lease){0};
    if (pl_is_same_key(key_in(&s->next), known) && pl_sync_verify(r, known) == PL_OK)
        return take_pinned_transit(r, s);
    if (known.n && pl_kinship_of(known, key_in(&s->next)) == PL_KIN_NONE) {
        const enum pl_tri gone = pl_key_is_gone(r, known);
        PL_TRY(gone == PL_TRUE ? PL_OK : other_key(r, gone));
    }
    pl_bundle_keep_lasting(&s->next);
    return install(r, s, true);
}

/* Stores the descriptors of both keys of a disputed name, and adds a remedy to that `error`. The
 * quorum needs the one that it is to delete, and a freeze cannot wait for that. */
static pl_err keep_rivals(const struct pl_sync *r, pl_err error)
{
    const char *suffix = pl_store_row(PL_STORE_KEY)->suffix;
    char path[PL_HSM_PATH_SIZE], id[2][2 * PL_STORE_ID_BYTES + 1];
    struct pl_failure dispute;
    pl_failure_keep(&dispute, error);
    PL_TRY(pl_sync_path(path, r, suffix));
    for (size_t i = 0; i < 2; i++) {
        const struct pl_span text = pl_payload_file(r->cell.pins.key[i].payload, PL_STORE_KEY);
        uint8_t digest[32];
        PL_TRY(pl_sha256_one(r->reg.crypto, digest, text));
        PL_TRY(pl_store_write(r->cache.folder, r->cell.name, suffix, digest, text));
        pl_hex(id[i], pl_span(digest, PL_STORE_ID_BYTES));
    }
    return pl_hsm_explain(
        error,
        "%s; to stop both keys at once, run `pleiad key freeze --key %s.kept-%s --key %s.kept-%s`",
        dispute.detail, path, id[0], path, id[1]);
}

/* News of the key that the folder knows needs no majority. */
static pl_err choose_value(const struct pl_value **out, const struct pl_sync *r,
                           struct pl_span known)
{
    const struct pl_pins *pins = &r->cell.pins;
    *out = pins->state == PL_PINS_CONTESTED ? pins->key : &r->cell.value;
    const bool is_disputed = pins->state == PL_PINS_DISPUTED;
    if (!is_disputed && pins->too_few &&
        pl_is_same_key(known, pl_payload_file((*out)->payload, PL_STORE_KEY)))
        return PL_OK;
    const pl_err e = pl_pins_choose(out, &r->reg, &r->cell);
    return is_disputed && r->reg.by.admin && !pl_rivals_overlap(pins) ? keep_rivals(r, e) : e;
}

static pl_err follow_newest(struct pl_sync *r, struct sides *s)
{
    const struct pl_value *v = &r->cell.value;
    if (!v->vouched && !pl_register_is_maker(&r->reg.by, v->maker))
        PL_TRY(pl_bundle_distrust(&s->next, r->reg.crypto, &s->local));
    r->lease = s->next.lease;
    PL_TRY(replace_damaged(r, s));
    PL_TRY(restore_transit(r, s));
    PL_TRY(keep_older_versions(r, s));
    return follow(r, s);
}

/* Splits that keep failing must leave room for one that succeeds. */
enum { PASSED_ON_MAX = 4, PASSED_ON_BYTES = PL_LIMIT_RECORD_BYTES / 4 };

pl_err pl_bundle_add_splits(struct pl_bundle *out, const struct pl_sync *r,
                            const struct pl_bundle *from, struct pl_span except)
{
    size_t files = 0, bytes = 0;
    for (const struct pl_bundled *f = from->file; f < from->file + from->n; f++) {
        struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
        const struct pl_span text = pl_wr_span(&f->bytes);
        if (files == PASSED_ON_MAX || bytes + text.n > PASSED_ON_BYTES ||
            !pl_bundled_split(&d, f, r->cell.name) || (except.n && pl_is_same_key(text, except)))
            continue;
        PL_TRY(pl_bundle_put(out, r->reg.crypto, f->suffix, text));
        files++;
        bytes += text.n;
    }
    return PL_OK;
}

/* The caller's write makes it the record's maker, so it must not vouch for another's list. */
pl_err pl_sync_add_listed_splits(struct pl_bundle *out, const struct pl_sync *r,
                                 struct pl_span except)
{
    struct pl_bundle recorded PL_CLEANUP(pl_bundle_free) = {0};
    PL_TRY(pl_bundle_parse(&recorded, r->reg.crypto, r->cell.value.payload));
    if (pl_bundle_has_key(&recorded))
        return PL_OK;
    if (!pl_register_is_maker(&r->reg.by, r->cell.value.maker))
        PL_TRY(pl_bundle_distrust(&recorded, r->reg.crypto, NULL));
    return pl_bundle_add_splits(out, r, &recorded, except);
}

pl_err pl_sync_follow(struct pl_sync *r)
{
    struct sides s PL_CLEANUP(sides_free) = {0};
    const struct pl_value *v;
    r->pulled = r->lacking = r->overruled = false;
    PL_TRY(pl_files_read(&s.local, r));
    PL_TRY(choose_value(&v, r, key_in(&s.local)));
    PL_TRY(pl_bundle_parse(&s.next, r->reg.crypto, v->payload));
    PL_TRY(v == &r->cell.value ? follow_newest(r, &s) : follow_pin(r, &s));
    r->pulled = true;
    return PL_OK;
}

pl_err pl_sync_pull(struct pl_sync *r)
{
    if (!r || r->held)
        return PL_OK;
    r->pulled = false;
    PL_TRY(pl_register_read(&r->reg, &r->cell));
    return pl_sync_follow(r);
}

pl_err pl_sync_pull_to_write(bool *out_changed, struct pl_sync *r, struct pl_meanwhile meanwhile)
{
    *out_changed = false;
    if (r && !r->held) {
        r->pulled = r->changed = false;
        r->cell.meanwhile = meanwhile;
        const pl_err e =
            (r->reg.by.creator ? pl_register_read_to_write : pl_register_read)(&r->reg, &r->cell);
        r->cell.meanwhile = (struct pl_meanwhile){0};
        PL_TRY(e);
        PL_TRY(pl_sync_follow(r));
        *out_changed = r->changed;
    } else if (meanwhile.run) {
        meanwhile.run(meanwhile.arg);
    }
    return PL_OK;
}

bool pl_sync_is_unsent(struct pl_sync *r)
{
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    if (pl_files_read(&local, r) != PL_OK)
        return true;
    return r->lacking || ((r->cached.exists || pl_bundle_has_key(&local)) &&
                          !pl_bundle_equal(&local, &r->cached.bundle));
}
