/* Opening a record, its lease, and pushing. */
#include "client/hsm/attempts.h"
#include "client/records/register/given_up.h"
#include "client/records/sync/internal.h"
#include "client/store/kv_names.h"
#include "client/store/lock.h"
#include "client/vault_list/team.h"
#include "private/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* An action takes less time than is left of a lease when it is renewed. The lease only keeps desks
 * from getting in each other's way: each write is a compare-and-swap, whatever the clocks say. */
enum {
    LEASE_S = 60,
    RENEW_S = 10,
    SKEW_S = 300,   /* a lease that ends later than this could explain is from a wrong clock */
    CLAIM_S = 3600, /* the life of a key that is prepared */
    LEASE_RETRY_MS = 100,
    ANCHOR_BYTES = 64 * 1024,
};

static thread_local struct pl_sync *innermost;

/* ---- Which folders are caches ---------------------------------------------------------------- */

/* A sole owner's folder, or another team's, may be in use with this team's anchor. */
static bool is_cache(const struct pl_hsm *hsm, const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANCHOR_BYTES);
    char path[PL_HSM_PATH_SIZE];
    if (!pl_register_exists(hsm) || pl_hsm_join(path, folder, "/team.json") != PL_OK)
        return false;
    if (pl_file_read(&text, path, ANCHOR_BYTES) == PL_OK)
        return pl_span_contains(pl_wr_span(&text), pl_hex32(hsm->anchor->owner_sha256).text);
    return !pl_hsm_has_file(folder, "/owner.pem") && !pl_hsm_has_file(folder, "/owner.pub") &&
           ((hsm->folder && strcmp(folder, hsm->folder) == 0) ||
            pl_store_cache_has(folder, PL_CACHE_DIRECTORY, ""));
}

/* An application fetches NAME/KEY into any folder, and never writes the record of a plain name. */
static bool caches(const struct pl_hsm *hsm, const char *folder, const char *name)
{
    if (pl_app_name_split(NULL, name) && pl_is_application(hsm->app, hsm->anchor))
        return true;
    return !pl_acting_now() && is_cache(hsm, folder);
}

bool pl_sync_has_cache(const struct pl_hsm *hsm)
{
    return hsm->folder && is_cache(hsm, hsm->folder);
}

bool pl_sync_any_is_open(void) { return innermost != NULL; }

/* ---- Opening --------------------------------------------------------------------------------- */

static pl_err lock_path(char out[static PL_HSM_PATH_SIZE], const struct pl_sync *r)
{
    return pl_store_cache_path(out, r->cache.folder, PL_CACHE_LOCK, r->cell.name);
}

static pl_err lock(struct pl_sync *r, unsigned patience_ms)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(lock_path(path, r));
    return pl_lock_path(&r->lock, path, patience_ms);
}

static void record_free(struct pl_sync *r)
{
    char path[PL_HSM_PATH_SIZE];
    if (r->lock >= 0 && lock_path(path, r) == PL_OK)
        pl_unlock_path(r->lock, path);
    pl_bundle_free(&r->cached.bundle);
    pl_bundle_free(&r->noted);
    pl_bundle_free(&r->staged);
    pl_cell_free(&r->cell);
    pl_register_close(&r->reg);
    free(r);
}

pl_err pl_sync_open_in(struct pl_sync **out, struct pl_hsm *hsm, const struct pl_cache *cache,
                       const char *name, unsigned patience_ms)
{
    *out = NULL;
    /* Such a record has no files, so it would pass for a free name and be overwritten. */
    if (pl_kv_name_kind(pl_span_str(name)) == PL_KV_ENTRY)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a team keeps names of the form %s for its secrets by path; give the "
                              "key another name",
                              name);
    for (*out = innermost; *out; *out = (*out)->outer)
        if (strcmp((*out)->cell.name, name) == 0 &&
            strcmp((*out)->cache.folder, cache->folder) == 0) {
            (*out)->depth++;
            return PL_OK;
        }
    struct pl_sync *r = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    r->hsm = hsm;
    r->cache = *cache;
    r->lock = -1;
    r->depth = 1;
    snprintf(r->cell.name, sizeof(r->cell.name), "%s", name);
    pl_err e = pl_register_open(&r->reg, hsm, 0);
    if (e == PL_OK)
        e = lock(r, patience_ms);
    if (e != PL_OK) {
        record_free(r);
        return e;
    }
    pl_cached_read(r);
    r->has_synced_note = r->cached.exists;
    r->lease = r->cached.bundle.lease;
    r->outer = innermost;
    *out = innermost = r;
    return PL_OK;
}

pl_err pl_sync_open(struct pl_sync **out, struct pl_hsm *hsm, const char *descriptor,
                    unsigned patience_ms)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    struct pl_cache cache;
    *out = NULL;
    if (!pl_register_exists(hsm) || !descriptor)
        return PL_OK;
    const bool is_own = pl_application_record_of(name, hsm, descriptor);
    if (!is_own && !(pl_store_locate(folder, name, descriptor) && caches(hsm, folder, name)))
        return PL_OK;
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(is_own ? pl_store_own_cache(folder, descriptor) : PL_OK);
    PL_TRY(pl_cache_open(&cache, c, folder));
    PL_TRY(is_own ? pl_hsm_join(cache.descriptor, descriptor, "") : PL_OK);
    return pl_sync_open_in(out, hsm, &cache, name, patience_ms);
}

void pl_sync_hurry(struct pl_sync *r, unsigned deadline_ms)
{
    if (r && deadline_ms && deadline_ms < r->reg.deadline_ms)
        r->reg.deadline_ms = deadline_ms;
    if (r && deadline_ms)
        r->deadline_ms = deadline_ms;
}

void pl_sync_restrict(struct pl_sync *r)
{
    if (r)
        r->restricts = r->reg.by.admin && !r->reg.by.maintainer;
}

void pl_sync_displace(struct pl_sync *r)
{
    pl_sync_restrict(r);
    if (r)
        r->displaces = true;
}

void pl_sync_note(struct pl_sync *r, const char *path)
{
    const char *slash = strrchr(path, '/'), *file = slash ? slash + 1 : path;
    const size_t n = r ? strlen(r->cell.name) : 0;
    char suffix[PL_SUFFIX_SIZE];
    if (r && *r->cache.descriptor && pl_store_former_kind(path) != PL_STORE_OTHER) {
        snprintf(suffix, sizeof(suffix), "key%s", strrchr(path, '.'));
        if (pl_store_row(pl_store_kind_of(suffix))->recorded)
            (void)!pl_bundle_put(&r->noted, r->reg.crypto, suffix, PL_LIT(""));
    }
    if (r && strncmp(file, r->cell.name, n) == 0 && file[n] == '.' &&
        pl_store_row(pl_store_kind_of(file + n + 1))->recorded)
        (void)!pl_bundle_put(&r->noted, r->reg.crypto, file + n + 1, PL_LIT(""));
}

/* ---- The lease ------------------------------------------------------------------------------- */

bool pl_lease_runs(const struct pl_lease *lease, int64_t now_s)
{
    return lease->until_s > now_s && lease->until_s <= now_s + LEASE_S + SKEW_S;
}

static int64_t lease_left_s(const struct pl_sync *r)
{
    const int64_t now_s = time(NULL);
    const bool runs = pl_lease_runs(&r->lease, now_s) &&
                      !(r->overrides && (r->displaces || !r->cell.value.vouched));
    return runs && memcmp(r->lease.desk, r->cache.desk, PL_DESK_BYTES) != 0
               ? r->lease.until_s - now_s
               : 0;
}

bool pl_sync_is_leased(const struct pl_sync *r) { return r && lease_left_s(r) > 0; }

bool pl_sync_has_abandoned_lease(const struct pl_sync *r)
{
    return r && !r->held && pl_sync_has_own_lease(r) && pl_lease_runs(&r->lease, time(NULL));
}

bool pl_sync_has_pins(const struct pl_sync *r) { return r && pl_pins_apply(&r->reg, r->cell.name); }

bool pl_sync_is_current(const struct pl_sync *r) { return r->pulled && !lease_left_s(r); }

static pl_err check_lease(const struct pl_sync *r)
{
    if (!pl_sync_is_leased(r))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY),
                          "another client is working on %s; if it has stopped, its lease ends in "
                          "%lld s",
                          PL_KEY_SHOWN(r->cell.name), (long long)lease_left_s(r));
}

pl_err pl_sync_pull_patiently(struct pl_sync *r)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, r ? r->deadline_ms : 0);
    do
        e = pl_sync_pull(r);
    while (r && pl_register_try_again(&r->reg, &r->cell, &attempts, &e));
    return e;
}

pl_err pl_sync_await(struct pl_sync *r, unsigned patience_ms)
{
    const int64_t urgent_ms = pl_now_ms() + PL_SYNC_URGENT_MS;
    struct pl_retry retry = pl_retry_within(patience_ms, LEASE_RETRY_MS);
    do {
        PL_TRY(pl_sync_pull_patiently(r));
        if (pl_sync_is_leased(r) && pl_now_ms() >= urgent_ms)
            r->overrides = r->restricts;
    } while (pl_sync_is_leased(r) && pl_retry_pause(&retry));
    return check_lease(r);
}

/* A caller who is no creator may make keys under an approved policy. Only its folder has those. */
static bool is_private(const struct pl_sync *r)
{
    return !r->reg.by.creator && !r->cached.exists && r->pulled && r->cell.value.removed;
}

/* Until it is read, a record may be anybody's. */
bool pl_sync_is_writable(const struct pl_sync *r)
{
    if (!r || r->reg.by.admin)
        return true;
    const struct pl_value *v = &r->cell.value;
    if (!r->reg.by.creator)
        return is_private(r);
    return !r->pulled || v->removed || v->hold_s != PL_HOLD_FOREVER ||
           pl_register_is_maker(&r->reg.by, v->maker);
}

/* ---- Pushing --------------------------------------------------------------------------------- */

pl_err pl_sync_overtaken(const struct pl_sync *r)
{
    return pl_hsm_explain(PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY),
                          "another client has changed %s; run the command again",
                          PL_KEY_SHOWN(r->cell.name));
}

static pl_err describe(struct pl_value *out, const struct pl_sync *r, const struct pl_bundle *b)
{
    const struct pl_value *old = r->overruled ? r->cell.pins.key : &r->cell.value;
    const bool leased = b->lease.until_s != 0;
    out->removed = !b->n && !leased;
    out->vouched = true;
    out->hold_s = pl_bundle_file(b, PL_STORE_KEY) ? PL_HOLD_FOREVER
                  : pl_bundle_has_key(b)          ? CLAIM_S
                  : !out->removed                 ? LEASE_S
                                                  : 0;
    const bool is_new = old->removed || (!r->cached.exists && old->hold_s != PL_HOLD_FOREVER);
    memcpy(out->maker, is_new ? r->reg.by.maker : old->maker, sizeof(out->maker));
    return pl_entropy(out->id, sizeof(out->id));
}

/* A team that has never had a record has no mark. */
static pl_err swap(struct pl_sync *r, const struct pl_value *next)
{
    uint8_t expected[PL_VALUE_ID];
    memcpy(expected, r->cell.value.id, sizeof(expected));
    const pl_err e = pl_register_swap_until(&r->reg, &r->cell, next, r->deadline_ms);
    if (pl_err_code(e) != PL_E_RECORD_UNFILLED || !r->reg.by.admin)
        return e;
    PL_TRY(pl_sync_found(&r->reg, &r->cache));
    memcpy(r->cell.value.id, expected, sizeof(expected));
    return pl_register_swap_until(&r->reg, &r->cell, next, r->deadline_ms);
}

/* The first eight bytes of a payload, which pl_bundle_parse() may have taken for zero. */
static uint64_t next_version(const struct pl_sync *r)
{
    struct pl_rd payload = pl_rd(r->cell.value.payload);
    const uint64_t theirs = pl_rd_be64(&payload), ours = r->cached.bundle.version;
    const uint64_t highest = theirs > ours ? theirs : ours;
    if (r->removing && highest < PL_VERSION_GIVEN_UP &&
        pl_key_is_lost(r, pl_payload_file(r->cell.value.payload, PL_STORE_KEY)))
        return PL_VERSION_GIVEN_UP;
    /* A forged value hides the versions that other folders have seen. None has counted this far. */
    if (r->overruled && highest < (uint64_t)time(NULL))
        return (uint64_t)time(NULL);
    return highest + (highest < UINT64_MAX);
}

static bool leaves_pinned_key(const struct pl_sync *r, struct pl_span descriptor)
{
    const struct pl_pins *pins = &r->cell.pins;
    return pins->state != PL_PINS_NONE &&
           !pl_is_same_key(pl_payload_file(pins->key->payload, PL_STORE_KEY), descriptor);
}

static bool replaces_key(const struct pl_sync *r, const struct pl_bundle *local)
{
    return leaves_pinned_key(r, pl_bundle_contents(local, PL_STORE_KEY));
}

static pl_err read_pins(struct pl_sync *r)
{
    struct pl_cell now PL_CLEANUP(pl_cell_free) = pl_cell_named(r->cell.name);
    PL_TRY(pl_register_read_until(&r->reg, &now, r->deadline_ms));
    pl_pins_free(&r->cell.pins);
    r->cell.pins = now.pins;
    now.pins = (struct pl_pins){0};
    return PL_OK;
}

/* The caller must not go on to retire shares that the name still belongs to. */
static pl_err check_lifted(struct pl_sync *r)
{
    PL_TRY(read_pins(r));
    if (r->cell.pins.state < PL_PINS_CONTESTED)
        return PL_OK;
    (void)!pl_sync_follow(r);
    return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY),
                          "%s stays with its key, since only a member who may recover a secret can "
                          "replace its shares; `pleiad repair --all` restores the record",
                          PL_KEY_SHOWN(r->cell.name));
}

/* Another writer may have pinned the key before its restore had stored all versions. */
static pl_err check_transit(struct pl_sync *r, struct pl_span payload)
{
    const struct pl_pins *pins = &r->cell.pins;
    if (pins->state == PL_PINS_NONE || pl_transit_is_kept(pins->key->payload, payload) ||
        leaves_pinned_key(r, pl_payload_file(payload, PL_STORE_KEY)))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY),
                          "keys/%s.transit differs from the pinned file in the versions from Vault "
                          "or in their use, which never change; remove that file, or restore the "
                          "key under another name",
                          r->cell.name);
}

/* A pull replaces such a file, unless the record has nothing that could take its place. */
static pl_err check_undamaged(const struct pl_sync *r, const struct pl_bundle *b)
{
    char path[PL_HSM_PATH_SIZE];
    for (const struct pl_bundled *f = b->file; f < b->file + b->n; f++) {
        if (!pl_file_is_damaged(r, f))
            continue;
        PL_TRY(pl_sync_path(path, r, f->suffix));
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "%s cannot be parsed, so the team has not been sent it; correct that "
                              "file, or move it away",
                              path);
    }
    return PL_OK;
}

static pl_err push(struct pl_sync *r, struct pl_bundle *b, bool leased)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    const int64_t now_s = time(NULL);
    struct pl_value next = {0};
    PL_TRY(check_undamaged(r, b));
    b->version = next_version(r);
    b->lease = (struct pl_lease){0};
    if (leased) {
        memcpy(b->lease.desk, r->cache.desk, PL_DESK_BYTES);
        b->lease.until_s = now_s + LEASE_S;
    }
    PL_TRY(pl_bundle_write(&payload, b));
    PL_TRY(describe(&next, r, b));
    next.payload = pl_wr_span(&payload);
    r->held = false;
    PL_TRY(check_transit(r, next.payload));
    /* If another key fails to lift the pins, pins of its own would leave the name disputed. So it
     * gets those with the next write. */
    const bool replaces = replaces_key(r, b);
    const bool waits = r->reg.by.awaiting && !r->pins_restored;
    r->cell.pinning = replaces || waits ? PL_PIN_AT_PINS : PL_PIN_AT_HOLDERS;
    const pl_err e = swap(r, &next);
    if (pl_err_code(e) == PL_E_DESCRIPTOR_BUSY && pl_sync_follow(r) == PL_OK)
        return pl_sync_overtaken(r);
    PL_TRY(e);
    PL_TRY(replaces ? check_lifted(r) : check_transit(r, next.payload));
    r->held = leased;
    r->lacking = r->overruled = false;
    r->lease = b->lease;
    r->renewed_s = now_s;
    r->interleaved |= r->written && b->version != r->written + 1;
    r->written = b->version;
    return pl_cached_write_pushed(r, b);
}

bool pl_sync_is_only_writer(const struct pl_sync *r)
{
    return r->held && !r->failure && !r->interleaved && r->cached.bundle.version == r->written;
}

/* Files beside no descriptor wait for their key. */
static pl_err read_files(struct pl_bundle *out, struct pl_sync *r)
{
    PL_TRY(pl_files_read(out, r));
    for (const struct pl_bundled *f = r->staged.file; f < r->staged.file + r->staged.n; f++)
        PL_TRY(pl_bundle_put(out, r->reg.crypto, f->suffix, pl_wr_span(&f->bytes)));
    if (pl_bundle_has_key(out) && !r->removing)
        return PL_OK;
    pl_bundle_free(out);
    if (r->removing)
        return PL_OK;
    PL_TRY(pl_sync_add_listed_splits(out, r, (struct pl_span){0}));
    return pl_bundle_add_splits(out, r, &r->staged, (struct pl_span){0});
}

/* The caller has worked with the files as they were. */
static pl_err check_before_lease(struct pl_sync *r)
{
    if (!r->pulled) {
        r->changed = false;
        PL_TRY(pl_sync_pull_patiently(r));
        PL_TRY(r->changed ? pl_sync_overtaken(r) : PL_OK);
    }
    PL_TRY(check_lease(r));
    PL_REQUIRE(pl_sync_is_writable(r), RECORD_DENIED);
    /* The files were left alone only because too few vaults answered to overrule them. */
    const bool followed = !r->cached.exists || r->lacking || r->overruled ||
                          memcmp(r->cached.id, r->cell.value.id, PL_VALUE_ID) == 0;
    if (!followed)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "those that answer lack the record of %s",
                              PL_KEY_SHOWN(r->cell.name));
    return PL_OK;
}

static pl_err keep(struct pl_sync *r, bool is_last)
{
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    PL_TRY(r->held ? PL_OK : check_before_lease(r));
    const int64_t age_s = time(NULL) - r->renewed_s;
    const bool lasts = r->held && age_s >= 0 && age_s < RENEW_S;
    if (is_private(r) || (lasts && r->deferred))
        return PL_OK;
    PL_TRY(read_files(&local, r));
    const struct pl_bundled *key = pl_bundle_file(&local, PL_STORE_KEY);
    if (key && !r->held && !pl_bundle_has(&r->cached.bundle, key)) {
        char path[PL_HSM_PATH_SIZE];
        PL_TRY(pl_sync_path(path, r, pl_store_row(PL_STORE_KEY)->suffix));
        PL_TRY(pl_hsm_explain(pl_sync_verify(r, pl_wr_span(&key->bytes)), "%s", path));
    }
    if (lasts && pl_bundle_equal(&local, &r->cached.bundle))
        return PL_OK;
    return push(r, &local, !is_last || replaces_key(r, &local));
}

static pl_err keep_once(struct pl_sync *r, bool is_last)
{
    if (!r)
        return PL_OK;
    if (r->failure)
        return pl_hsm_explain(r->failure, "%s", r->detail);
    const pl_err e = keep(r, is_last);
    pl_bundle_free(&r->staged);
    r->failure = e == PL_OK ? NULL : e;
    snprintf(r->detail, sizeof(r->detail), "%s", pl_hsm_detail());
    return e;
}

pl_err pl_sync_keep(struct pl_sync *r) { return keep_once(r, false); }

pl_err pl_sync_stage(struct pl_sync *r, enum pl_store_kind kind, struct pl_span text)
{
    if (!r || r->held || r->failure)
        return PL_OK;
    return pl_bundle_put(&r->staged, r->reg.crypto, pl_store_row(kind)->suffix, text);
}

void pl_sync_restart(struct pl_sync *r)
{
    pl_bundle_free(&r->staged);
    r->failure = NULL;
    r->pulled = r->held;
}

void pl_sync_defer(struct pl_sync *r, bool deferred)
{
    if (r)
        r->deferred = deferred;
}

pl_err pl_sync_finish(struct pl_sync *r)
{
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    pl_sync_defer(r, false);
    if (!r || !r->held || r->failure)
        return keep_once(r, true);
    PL_TRY(read_files(&local, r));
    return push(r, &local, false);
}

void pl_sync_prepare_write(struct pl_sync *r)
{
    if (r && r->reg.by.creator && pl_sync_is_current(r))
        pl_register_prepare_again(&r->reg, &r->cell);
}

static pl_err write_with(pl_err (*step)(struct pl_sync *r), struct pl_sync *r,
                         struct pl_meanwhile meanwhile)
{
    if (!r)
        return PL_OK;
    r->cell.meanwhile = meanwhile;
    const pl_err e = step(r);
    r->cell.meanwhile = (struct pl_meanwhile){0};
    return e;
}

pl_err pl_sync_keep_with(struct pl_sync *r, struct pl_meanwhile meanwhile)
{
    return write_with(pl_sync_keep, r, meanwhile);
}

pl_err pl_sync_finish_with(struct pl_sync *r, struct pl_meanwhile meanwhile)
{
    return write_with(pl_sync_finish, r, meanwhile);
}

pl_err pl_sync_take(struct pl_sync *r, unsigned patience_ms)
{
    const int64_t until_ms = pl_now_ms() + patience_ms;
    if (!r || r->held)
        return pl_sync_keep(r);
    for (int64_t left_ms = patience_ms;; left_ms = until_ms - pl_now_ms()) {
        if (!r->pulled || pl_sync_is_leased(r))
            PL_TRY(pl_sync_await(r, left_ms > 0 ? (unsigned)left_ms : 0));
        const pl_err e = pl_sync_keep(r);
        if (pl_err_code(e) != PL_E_DESCRIPTOR_BUSY || pl_now_ms() >= until_ms)
            return e;
        r->failure = NULL;
        r->pulled = false;
    }
}

struct pl_span pl_sync_wanted_state(const struct pl_sync *r)
{
    const struct pl_span file = pl_payload_file(r->cell.value.payload, PL_STORE_WANTED);
    return pl_json_member(pl_json_member(file, "wanted"), "state");
}

static bool is_being_removed(const struct pl_sync *r)
{
    const struct pl_span state = pl_sync_wanted_state(r);
    return pl_span_is(state, "\"delete\"") || pl_span_is(state, "\"destroy\"");
}

/* Returns the vaults at which the caller's write would set a pin. Only a reader can replace the pin
 * of an earlier share, so that is left to whoever has pinned the present shares. */
static uint64_t pinnable_vaults(const struct pl_sync *r)
{
    const struct pl_pins *pins = &r->cell.pins;
    const bool has_pinned = pins->state == PL_PINS_AGREE &&
                            memcmp(pins->key->maker, r->reg.by.maker, PL_RECORD_MAKER) == 0;
    return pins->vacant | (has_pinned ? pins->lifted : 0);
}

bool pl_sync_needs_pins(const struct pl_sync *r, uint64_t holding)
{
    struct pl_pin_order order;
    const uint64_t pinnable = pinnable_vaults(r) & holding;
    if (r->overruled || !pinnable || pl_sync_is_leased(r) || is_being_removed(r))
        return r->overruled;
    pl_pin_order_of(&order, &r->reg, r->cell.value.payload);
    return (order.vaults & pinnable) != 0;
}

static uint64_t vaults_of(const struct pl_register *reg, struct pl_span ids)
{
    uint64_t vaults = 0;
    for (size_t i = 0; i < reg->n; i++)
        for (size_t at = 0; at < ids.n; at += PL_ID_BYTES)
            vaults |= (uint64_t)(memcmp(reg->vault_id[i], ids.p + at, PL_ID_BYTES) == 0) << i;
    return vaults;
}

pl_err pl_sync_spread(bool *out_written, struct pl_sync *r, struct pl_span holding)
{
    const bool may_write = r && r->pulled && !r->held && pl_sync_is_writable(r);
    *out_written = may_write && (pl_sync_needs_pins(r, vaults_of(&r->reg, holding)) ||
                                 pl_sync_has_abandoned_lease(r) ||
                                 (pl_sync_has_own_lease(r) && pl_sync_is_unsent(r)));
    if (*out_written)
        return pl_sync_keep(r);
    *out_written = may_write && !r->cell.value.removed &&
                   (r->cell.lacking || !pl_sets_are_current(&r->reg, r->cell.value.sets));
    if (!*out_written)
        return PL_OK;
    r->pulled = false; /* the value may be another by now */
    return pl_register_swap_until(&r->reg, &r->cell, NULL, r->deadline_ms);
}

static pl_err remove_key(struct pl_sync *r)
{
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_bundle recorded PL_CLEANUP(pl_bundle_free) = {0};
    static const struct pl_bundle none;
    if (!r->held)
        PL_TRY(check_before_lease(r));
    PL_TRY(pl_bundle_parse(&recorded, r->reg.crypto, r->cell.value.payload));
    const struct pl_bundled *key = pl_bundle_file(&recorded, PL_STORE_KEY);
    if (r->cell.pins.state != PL_PINS_NONE)
        PL_TRY(read_pins(r));
    if (r->cell.pins.state != PL_PINS_NONE ||
        (key && pl_key_is_gone(r, pl_wr_span(&key->bytes)) != PL_TRUE))
        return pl_hsm_explain(PL_FAIL(STATE), "a vault may still have the key %s",
                              PL_KEY_SHOWN(r->cell.name));
    PL_TRY(pl_files_read(&local, r));
    PL_TRY(pl_files_replace(r, &local, &none, true));
    return pl_sync_keep(r);
}

pl_err pl_sync_remove(struct pl_sync *r)
{
    if (!r)
        return PL_OK;
    r->removing = true;
    const pl_err e = remove_key(r);
    r->removing = false;
    return e;
}

/* What the command has to say about its own failure stays the thread's failure. */
static void release(struct pl_sync *r)
{
    struct pl_bundle local PL_CLEANUP(pl_bundle_free) = {0};
    const struct pl_failure before = *pl_failure_last();
    if (read_files(&local, r) == PL_OK)
        (void)!push(r, &local, false);
    pl_failure_restore(&before);
}

void pl_sync_close(struct pl_sync **record)
{
    struct pl_sync *r = *record;
    *record = NULL;
    if (!r || --r->depth > 0)
        return;
    if (r->held && !r->failure)
        release(r);
    pl_sync_remember(r);
    struct pl_sync **link = &innermost;
    while (*link != r)
        link = &(*link)->outer;
    *link = r->outer;
    record_free(r);
}
