/* Background work on the log's closed files. The history thread does it between requests, one file
 * at a time: link what the start skipped, apply the retention, pack, scrub. A pack is written
 * beside the files that it replaces, and is read back and synced before they are removed. */
#include "vaultd.h"

#include <stdio.h>
#include <string.h>

enum {
    HOUR_MS = 3600 * 1000,
    DAY_MS = 24 * HOUR_MS,
    START_MS = 5000, /* after a start, the disk is first left to the requests that have waited */
    PACK_AGAIN_MS = 60000,
    SCRUB_BYTES_PER_MS = 4096,
};

void vaultd_event_at(const char *event, const struct pl_store_place *place, pl_err e)
{
    char text[192];
    /* The name of a missing pack is unknown, so the store names one of its segments. */
    const bool may_be_packed = pl_err_code(e) == PL_E_STORE_SEGMENT &&
                               strncmp(place->file, "log.", strlen("log.")) == 0 &&
                               !strchr(place->file, '-');
    snprintf(text, sizeof(text), "%s%s at byte %llu, epoch %llu, frame %llu%s%s",
             place->file[0] ? place->file : "the directory",
             may_be_packed ? " (or the pack log.FIRST-LAST that includes it)" : "",
             (unsigned long long)place->offset, (unsigned long long)place->epoch,
             (unsigned long long)place->sequence, place->os_error ? ": " : "",
             place->os_error ? strerrordesc_np(place->os_error) : "");
    pl_event_error(event, text, e);
}

void storage_start(struct vaultd *vd)
{
    struct storage *st = &vd->storage;
    const int64_t now_ms = pl_clock_mono_ms();
    st->link_at_ms = st->pack_at_ms = st->scrub_at_ms = now_ms + START_MS;
    st->next_day_ms = now_ms + DAY_MS;
    st->extend = true;
}

static void damaged(struct storage *st, const struct pl_store_place *place, pl_err e)
{
    vaultd_event_at("log-damaged", place, e);
    st->failures++;
    atomic_store(&st->damaged, true);
}

static void link_file(struct vaultd *vd, struct pl_crypto *c)
{
    struct storage *st = &vd->storage;
    struct pl_store_place place;
    bool more = false;
    const pl_err e = pl_store_link(vd->store, c, &more, &place);
    if (e != PL_OK)
        damaged(st, &place, e);
    st->link_at_ms = more ? 0 : INT64_MAX;
}

/* False when there was nothing to pack. */
static bool pack_segment(struct vaultd *vd, struct pl_crypto *c, int64_t now_ms)
{
    struct storage *st = &vd->storage;
    struct pl_store_place place;
    uint64_t bytes = 0;
    const pl_err e = pl_store_pack(vd->store, c, st->extend, &bytes, &place);
    if (e != PL_OK) {
        vaultd_event_at("log-pack", &place, e);
        st->pack_at_ms = now_ms + PACK_AGAIN_MS;
        return true;
    }
    if (bytes == 0)
        return false;
    st->extend = true;
    atomic_fetch_add(&st->packed, 1);
    return true;
}

/* A pass that found damage is repeated sooner, so that a restored file ends the alert. */
static void end_scrub(struct storage *st, int64_t now_ms)
{
    atomic_store(&st->damaged, st->failures > 0);
    if (st->failures == 0)
        pl_event(PL_LOG_INFO, "log-scrubbed", "bytes", pl_num(st->scrubbed), NULL);
    st->link_at_ms = st->scrub_at_ms = now_ms + (st->failures ? HOUR_MS : DAY_MS);
    st->failures = st->scrubbed = 0;
}

static void scrub_file(struct vaultd *vd, struct pl_crypto *c, int64_t now_ms)
{
    struct storage *st = &vd->storage;
    struct pl_store_place place;
    const pl_err e = pl_store_scrub(vd->store, c, &st->scrub, &place);
    if (e != PL_OK)
        damaged(st, &place, e);
    st->scrubbed += st->scrub.bytes;
    /* Steps come once a second, so what is owed carries over that long. */
    const int64_t from_ms = st->scrub_at_ms > now_ms - UPKEEP_MS ? st->scrub_at_ms : now_ms;
    st->scrub_at_ms = from_ms + (int64_t)(st->scrub.bytes / SCRUB_BYTES_PER_MS);
    if (st->scrub.epoch == 0)
        end_scrub(st, now_ms);
}

bool storage_step(struct vaultd *vd, struct pl_crypto *c)
{
    struct storage *st = &vd->storage;
    const int64_t now_ms = pl_clock_mono_ms();
    /* Retention applies to whole files, so none may keep growing for long. */
    if (now_ms >= st->next_day_ms) {
        pl_store_end_segment(vd->store);
        st->extend = false;
        st->next_day_ms = now_ms + DAY_MS;
    }
    const bool retention = atomic_load(&st->snapshot_taken) && vaultd_has_retention(vd);
    if (now_ms >= st->link_at_ms || (retention && !st->linked)) {
        link_file(vd, c);
        st->linked = st->link_at_ms != 0;
        return true;
    }
    if (atomic_exchange(&st->snapshot_taken, false) && retention)
        vaultd_put_away(vd, c);
    if (now_ms >= st->pack_at_ms && pack_segment(vd, c, now_ms))
        return true;
    if (now_ms < st->scrub_at_ms)
        return false;
    scrub_file(vd, c, now_ms);
    return true;
}
