/* The handle of pleiad/luks.h: loading, locking, and what the tokens say. */
#include "integrations/luks/disk.h"
#include "integrations/luks/internal.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- Lifetime ---- */

static void unload(struct pl_luks *l)
{
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        pl_volume_token_free(&l->token[i]);
        l->token[i] = (struct pl_volume_token){0};
        l->state[i] = PL_LUKS_ABSENT;
    }
    pl_volume_close(l->volume);
    l->volume = NULL;
}

void pl_luks_free(struct pl_luks *luks)
{
    if (!luks)
        return;
    unload(luks);
    pl_crypto_free(luks->crypto);
    free(luks);
}

pl_err pl_luks_new(struct pl_luks **out, struct pl_app *app, const char *path, const char *header)
{
    *out = NULL;
    pl_volume_forget();
    PL_REQUIRE(strlen(path) < PATH_MAX && (!header || strlen(header) < PATH_MAX), FILE_KIND);
    struct pl_luks *l = calloc(1, sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    l->app = app;
    (void)snprintf(l->path, sizeof(l->path), "%s", path);
    (void)snprintf(l->header, sizeof(l->header), "%s", header ? header : path);
    const pl_err e = pl_crypto_new(&l->crypto);
    if (e == PL_OK)
        *out = l;
    else
        free(l);
    return e;
}

static enum pl_luks_state state_of(const struct pl_luks *l, struct pl_volume_token *t)
{
    if (t->kind != PL_VOLUME_TOKEN_KEY)
        return t->kind == PL_VOLUME_TOKEN_MARKER ? PL_LUKS_UNFINISHED : PL_LUKS_ABSENT;
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*info));
    if (t->error == PL_OK)
        t->error = info ? pl_descriptor_info(info, l->app, t->descriptor.p, t->descriptor.n)
                        : PL_FAIL(NO_MEMORY);
    if (!info || t->error != PL_OK)
        return PL_LUKS_DAMAGED;
    memcpy(t->name, info->name, sizeof(t->name));
    if (memcmp(info->bound, l->volume->bound, sizeof(info->bound)) != 0)
        return PL_LUKS_STALE;
    return t->keyslots ? PL_LUKS_BOUND : PL_LUKS_NO_KEYSLOT;
}

void pl_luks_scan(struct pl_luks *l)
{
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        pl_volume_token_free(&l->token[i]);
        pl_volume_token_read(&l->token[i], l->volume, i);
        l->state[i] = state_of(l, &l->token[i]);
    }
}

static bool is_bound_with_unbound(const struct pl_luks *l, unsigned token)
{
    if (l->state[token] != PL_LUKS_STALE)
        return false;
    const struct pl_wr *text = &l->token[token].descriptor;
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*info));
    return info && pl_descriptor_info(info, l->app, text->p, text->n) == PL_OK &&
           memcmp(info->bound, l->volume->bound_with_unbound, sizeof(info->bound)) == 0;
}

/* A header keeps the wider binding for as long as one of its tokens has it. */
static void first_scan(struct pl_luks *l)
{
    pl_luks_scan(l);
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        if (is_bound_with_unbound(l, i)) {
            memcpy(l->volume->bound, l->volume->bound_with_unbound, sizeof(l->volume->bound));
            pl_luks_scan(l);
            return;
        }
    }
}

pl_err pl_luks_load(struct pl_luks *luks)
{
    const bool detached = strcmp(luks->path, luks->header) != 0;
    PL_REQUIRE(!luks->volume || !luks->volume->borrowed, LUKS_HEADER);
    unload(luks);
    PL_TRY(pl_volume_load_detached(&luks->volume, luks->crypto, luks->header,
                                   detached ? luks->path : NULL));
    first_scan(luks);
    return PL_OK;
}

pl_err pl_luks_borrow(struct pl_luks **out, struct pl_app *app, struct crypt_device *cd)
{
    PL_TRY(pl_luks_new(out, app, "", NULL));
    const pl_err e = pl_volume_borrow(&(*out)->volume, (*out)->crypto, cd);
    if (e == PL_OK) {
        first_scan(*out);
        return PL_OK;
    }
    pl_luks_free(*out);
    *out = NULL;
    return e;
}

const char *pl_luks_detail(const struct pl_luks *luks)
{
    return luks ? pl_disk_detail(luks->app) : pl_volume_said();
}

pl_err pl_luks_lock(struct pl_luks *l, int *out_fd)
{
    pl_volume_forget();
    *out_fd = -1;
    PL_REQUIRE(l->header[0], LUKS_HEADER);
    *out_fd = open(l->header, O_RDWR | O_CLOEXEC);
    if (*out_fd < 0)
        return pl_volume_explain(pl_file_err(errno), "%s", l->header);
    PL_TRY(pl_volume_lock(*out_fd));
    return pl_luks_load(l);
}

/* ---- The loaded header ---- */

const uint8_t *pl_luks_bound(const struct pl_luks *luks)
{
    return luks->volume ? luks->volume->bound : NULL;
}

uint32_t pl_luks_keyslots(const struct pl_luks *luks)
{
    return luks->volume ? pl_keyslots_active(luks->volume) : 0;
}

enum pl_luks_state pl_luks_token_state(const struct pl_luks *luks, unsigned token)
{
    return token < PL_LUKS_TOKENS ? luks->state[token] : PL_LUKS_ABSENT;
}

uint32_t pl_luks_token_keyslots(const struct pl_luks *luks, unsigned token)
{
    return token < PL_LUKS_TOKENS ? luks->token[token].keyslots : 0;
}

const char *pl_luks_token_name(const struct pl_luks *luks, unsigned token)
{
    return token < PL_LUKS_TOKENS ? luks->token[token].name : "";
}

struct pl_bytes pl_luks_token_descriptor(const struct pl_luks *luks, unsigned token)
{
    const enum pl_luks_state state = pl_luks_token_state(luks, token);
    if (state == PL_LUKS_ABSENT || state == PL_LUKS_DAMAGED || state == PL_LUKS_UNFINISHED)
        return (struct pl_bytes){0};
    return (struct pl_bytes){luks->token[token].descriptor.p, luks->token[token].descriptor.n};
}

pl_err pl_luks_find(const struct pl_luks *luks, const char *name, unsigned *out_token)
{
    uint32_t named = 0, bound = 0;
    *out_token = 0;
    pl_volume_forget();
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        if (luks->state[i] == PL_LUKS_ABSENT || (name && strcmp(name, luks->token[i].name) != 0))
            continue;
        named |= pl_bit(i);
        bound |= luks->state[i] == PL_LUKS_BOUND ? pl_bit(i) : 0;
    }
    const uint32_t found = bound ? bound : named;
    PL_REQUIRE(found, LUKS_TOKEN);
    if (found & (found - 1))
        return pl_volume_explain(PL_FAIL(LUKS_TOKEN),
                                 "%d tokens match: choose one by its key's name or its id",
                                 __builtin_popcount(found));
    *out_token = (unsigned)__builtin_ctz(found);
    return PL_OK;
}

pl_err pl_luks_verify(const struct pl_luks *l, struct pl_span descriptor,
                      struct pl_recover_order order)
{
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    order.descriptor = descriptor.p;
    order.descriptor_bytes = descriptor.n;
    return pl_descriptor_verify(info, l->app, &order);
}

/* ---- Changes that need no passphrase ---- */

static pl_err check_same_binding(const struct pl_luks *l, struct pl_span a, struct pl_span b)
{
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(2 * sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    PL_TRY(pl_descriptor_info(&info[0], l->app, a.p, a.n));
    PL_TRY(pl_descriptor_info(&info[1], l->app, b.p, b.n));
    PL_REQUIRE(memcmp(info[0].bound, info[1].bound, sizeof(info->bound)) == 0, ANCHOR_BOUND);
    return PL_OK;
}

static void copy_bytes(struct pl_wr *out, struct pl_span bytes)
{
    out->n = 0;
    pl_wr_bytes(out, bytes);
}

pl_err pl_luks_replace_descriptor(struct pl_luks *luks, unsigned token, const void *descriptor,
                                  size_t bytes)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    int lock PL_CLEANUP(pl_fd_cleanup) = -1;
    int id = (int)token;
    pl_volume_forget();
    PL_REQUIRE(pl_luks_token_descriptor(luks, token).n, LUKS_TOKEN);
    struct pl_volume_token *t = &luks->token[token];
    copy_bytes(&old, pl_wr_span(&t->descriptor));
    copy_bytes(&next, pl_span(descriptor, bytes)); /* it may point into the handle */
    PL_REQUIRE(pl_wr_end(&next) == PL_OK, LUKS_SPACE);
    PL_TRY(check_same_binding(luks, pl_wr_span(&old), pl_wr_span(&next)));
    PL_TRY(pl_luks_lock(luks, &lock));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&old), pl_wr_span(&t->descriptor)), LUKS_BUSY);
    copy_bytes(&t->descriptor, pl_wr_span(&next));
    PL_TRY(pl_wr_end(&t->descriptor));
    const pl_err e = pl_volume_token_write(luks->volume, &id, t, 0);
    if (e == PL_OK)
        pl_luks_scan(luks);
    else
        unload(luks); /* libcryptsetup's copy of the header no longer matches the disk */
    return e;
}

pl_err pl_luks_format(struct pl_luks *luks, const struct pl_split_order *order, uint64_t bytes,
                      unsigned flags, enum pl_resumed *out_resumed, struct pl_report *report)
{
    const struct pl_disk_order o = {.path = luks->path,
                                    .anchor = order->anchor,
                                    .place = order->place,
                                    .places = order->places,
                                    .name = order->name,
                                    .deadline_ms = order->deadline_ms,
                                    .vendors = order->vendors,
                                    .bytes = bytes,
                                    .k = order->k,
                                    .n = order->n,
                                    .min_vaults = order->min_vaults,
                                    .anew = order->anew,
                                    .grant = order->grant,
                                    .grant_bytes = order->grant_bytes,
                                    .descriptor = order->descriptor,
                                    .overwrite = (flags & PL_LUKS_FORCE) != 0};
    *out_resumed = PL_RESUMED_NOTHING;
    pl_volume_forget();
    PL_REQUIRE(luks->path[0] && strcmp(luks->path, luks->header) == 0, LUKS_HEADER);
    unload(luks);
    return pl_disk_format(luks->app, &o, out_resumed, report);
}
