/* Binding an existing container. Each step is one atomic write:
 *
 *  1. Add a marker token. It holds a random nonce and reserves room for the descriptor.
 *  2. Add the keyslot. Its key is derived from the volume key and the nonce, so a repeated bind can
 *     prove which keyslot is its own, and no secret is stored in between.
 *  3. Record the keyslot in the marker.
 *  4. Split the key, into a descriptor file beside the header.
 *  5. Replace the marker with the real token, which erases the nonce.
 *
 * A repeated bind continues at step 5 if the split can be completed. Otherwise it removes the
 * marker and its keyslot, and starts over with a new key. */
#include "integrations/luks/internal.h"
#include "platform/platform.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct bind {
    struct pl_luks *luks;
    struct pl_split_order order; /* with the binding and the descriptor file filled in */
    struct pl_report *report;
    bool keep_file;
    char file[PATH_MAX];
    uint8_t file_sha256[PL_SHA256_BYTES]; /* of the path that the caller chose, or of "" */
    struct pl_secret volume_key, key;
    unsigned user_keyslot; /* the passphrase opens it, so it is never removed */
};

static void bind_free(struct bind *b)
{
    pl_secret_free(&b->volume_key);
    pl_secret_free(&b->key);
}

static bool file_exists(const struct bind *b, const char *suffix)
{
    char path[PATH_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s%s", b->file, suffix);
    return access(path, F_OK) == 0;
}

static bool is_splitting(const struct bind *b)
{
    return file_exists(b, ".journal") || file_exists(b, ".new");
}

/* Checks that a descriptor is of the anchor's owner and has the order's name. */
static pl_err verify(const struct bind *b, struct pl_span descriptor, const uint8_t *bound)
{
    return pl_luks_verify(b->luks, descriptor,
                          (struct pl_recover_order){
                              .anchor = b->order.anchor, .name = b->order.name, .bound = bound});
}

static pl_err derive_key(struct bind *b, const struct pl_volume_token *marker)
{
    return pl_hkdf(b->luks->crypto, b->key.p, b->key.n, pl_span(b->volume_key.p, b->volume_key.n),
                   PL_ARR(marker->nonce), PL_LIT("pleiad luks bind 1"));
}

/* Derives a marker's key, and finds the keyslot that it opens: a mask, empty if there is none. */
static pl_err find_keyslot(struct bind *b, unsigned marker, uint32_t *out)
{
    const struct pl_volume *v = b->luks->volume;
    PL_TRY(derive_key(b, &b->luks->token[marker]));
    const int keyslot = pl_keyslots_try(v, pl_keyslots_cheap(v), pl_span(b->key.p, b->key.n));
    *out = keyslot < 0 ? 0 : pl_bit((unsigned)keyslot);
    return PL_OK;
}

static pl_err remove_marker(struct bind *b, unsigned marker)
{
    uint32_t keyslot = 0;
    PL_TRY(find_keyslot(b, marker, &keyslot));
    return pl_luks_remove(b->luks, marker, keyslot);
}

/* Completes interrupted removals, and with `stale` removes the tokens that this binding
 * supersedes. */
static pl_err tidy(struct bind *b, bool stale)
{
    struct pl_luks *l = b->luks;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        const bool removing = l->state[i] == PL_LUKS_UNFINISHED && !l->token[i].has_nonce;
        const bool broken = l->state[i] == PL_LUKS_STALE || l->state[i] == PL_LUKS_NO_KEYSLOT;
        if (removing ||
            (stale && broken && verify(b, pl_wr_span(&l->token[i].descriptor), NULL) == PL_OK))
            PL_TRY(pl_luks_remove(l, i, pl_luks_own_keyslots(l, i) & ~pl_bit(b->user_keyslot)));
    }
    return PL_OK;
}

/* The descriptor file has served its purpose once a token has the same bytes. */
static pl_err clean_up(struct bind *b, unsigned token)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    if (!b->keep_file && pl_file_read(&text, b->file, PL_VOLUME_DESCRIPTOR_MAX) == PL_OK &&
        pl_span_eq(pl_wr_span(&text), pl_wr_span(&b->luks->token[token].descriptor)))
        unlink(b->file);
    return tidy(b, true);
}

static pl_err finish(struct bind *b, unsigned marker, uint32_t keyslot)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    PL_TRY(pl_file_read(&text, b->file, PL_VOLUME_DESCRIPTOR_MAX));
    PL_TRY(verify(b, pl_wr_span(&text), b->order.bound));
    PL_TRY(pl_volume_token_write_key(b->luks->volume, (int)marker, keyslot, pl_wr_span(&text)));
    pl_luks_scan(b->luks);
    return clean_up(b, marker);
}

/* Steps 1 to 4. *out_marker is set as soon as there is one. */
static pl_err split(struct bind *b, int *out_marker, uint32_t *out_keyslot)
{
    struct pl_volume *v = b->luks->volume;
    struct pl_volume_token marker = {.kind = PL_VOLUME_TOKEN_MARKER, .has_nonce = true};
    const size_t reserve = pl_volume_token_size(v, b->order.n);
    unsigned keyslot = 0;
    (void)snprintf(marker.name, sizeof(marker.name), "%s", b->order.name);
    memcpy(marker.file_sha256, b->file_sha256, sizeof(marker.file_sha256));
    PL_TRY(pl_random(marker.nonce, sizeof(marker.nonce)));
    PL_TRY(derive_key(b, &marker));
    PL_TRY(pl_volume_token_write(v, out_marker, &marker, reserve));
    PL_TRY(pl_keyslot_add(v, &pl_keyslot_cheap_pbkdf, &b->volume_key, pl_span(b->key.p, b->key.n),
                          &keyslot));
    *out_keyslot = marker.keyslots = pl_bit(keyslot);
    PL_TRY(pl_volume_token_write(v, out_marker, &marker, reserve));
    return pl_split(b->luks->app, &b->order, b->report);
}

/* If nothing is left to resume, the header is restored to what it was. */
static pl_err roll_back(struct bind *b, int marker, pl_err why)
{
    char detail[512];
    (void)snprintf(detail, sizeof(detail), "%s", pl_luks_detail(b->luks));
    if (pl_luks_load(b->luks) == PL_OK && marker >= 0 && b->luks->token[marker].has_nonce &&
        !is_splitting(b) && !file_exists(b, "")) {
        const pl_err e = remove_marker(b, (unsigned)marker);
        (void)e; /* the next bind removes what is left */
    }
    return pl_volume_explain(why, "%s", detail);
}

static pl_err start(struct bind *b)
{
    int marker = CRYPT_ANY_TOKEN;
    uint32_t keyslot = 0;
    const pl_err e = split(b, &marker, &keyslot);
    return e == PL_OK ? finish(b, (unsigned)marker, keyslot) : roll_back(b, marker, e);
}

/* Removes a descriptor that an earlier bind of this header left. Any other file stays. */
static pl_err discard_file(const struct bind *b, bool ours)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    const struct pl_recover_order any_name = {.anchor = b->order.anchor, .bound = b->order.bound};
    if (!file_exists(b, ""))
        return PL_OK;
    if (!ours || pl_file_read(&text, b->file, PL_VOLUME_DESCRIPTOR_MAX) != PL_OK ||
        pl_luks_verify(b->luks, pl_wr_span(&text), any_name) != PL_OK)
        return pl_volume_explain(PL_FAIL(FILE_EXISTS), "%.400s", b->file);
    return unlink(b->file) == 0 ? PL_OK : pl_file_err(errno);
}

/* Completes or undoes the bind that left this marker. */
static pl_err resume(struct bind *b, unsigned marker, enum pl_resumed *out)
{
    const struct pl_volume_token *t = &b->luks->token[marker];
    const bool same_file = memcmp(t->file_sha256, b->file_sha256, sizeof(t->file_sha256)) == 0;
    struct pl_split_order order = b->order;
    uint32_t keyslot = 0;
    if (!order.anew && !(same_file && strcmp(t->name, order.name) == 0))
        return pl_volume_explain(PL_FAIL(SPLIT_OTHER),
                                 "an interrupted bind had another --name or --descriptor");
    PL_TRY(find_keyslot(b, marker, &keyslot));
    order.anew = order.anew || !keyslot;
    if (is_splitting(b))
        PL_TRY(pl_split_resume(b->luks->app, &order, out, b->report));
    *out = !order.anew && file_exists(b, "") ? PL_RESUMED_DONE : PL_RESUMED_UNDONE;
    if (*out == PL_RESUMED_DONE)
        return finish(b, marker, keyslot);
    PL_TRY(discard_file(b, same_file));
    return pl_luks_remove(b->luks, marker, keyslot);
}

/* Without a marker, the key of a split that left files here is unknown. */
static pl_err discard_files(struct bind *b, enum pl_resumed *out)
{
    struct pl_split_order order = b->order;
    order.anew = order.anew || !b->keep_file;
    if (is_splitting(b)) {
        PL_REQUIRE(order.anew, SPLIT_UNFINISHED);
        PL_TRY(pl_split_resume(b->luks->app, &order, out, b->report));
        *out = PL_RESUMED_UNDONE;
    }
    return discard_file(b, !b->keep_file);
}

static pl_err run(struct bind *b, enum pl_resumed *out)
{
    struct pl_luks *l = b->luks;
    PL_TRY(tidy(b, false));
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        if (l->state[i] == PL_LUKS_BOUND &&
            verify(b, pl_wr_span(&l->token[i].descriptor), b->order.bound) == PL_OK) {
            *out = PL_RESUMED_DONE;
            return clean_up(b, i);
        }
    }
    for (unsigned i = 0; i < PL_LUKS_TOKENS && *out != PL_RESUMED_DONE; i++)
        if (l->state[i] == PL_LUKS_UNFINISHED)
            PL_TRY(resume(b, i, out));
    if (*out == PL_RESUMED_DONE)
        return PL_OK;
    PL_TRY(discard_files(b, out));
    return start(b);
}

pl_err pl_luks_bind(struct pl_luks *luks, const struct pl_split_order *order,
                    const struct pl_secret *passphrase, enum pl_resumed *out_resumed,
                    struct pl_report *report)
{
    struct bind b PL_CLEANUP(bind_free) = {
        .luks = luks, .order = *order, .report = report, .keep_file = order->descriptor != NULL};
    int lock PL_CLEANUP(pl_fd_cleanup) = -1;
    const char *chosen = order->descriptor ? order->descriptor : "";
    const int n = b.keep_file ? snprintf(b.file, sizeof(b.file), "%s", chosen)
                              : snprintf(b.file, sizeof(b.file), "%s.pleiad-bind", luks->header);
    *out_resumed = PL_RESUMED_NOTHING;
    PL_TRY(pl_luks_check_passphrases(order->anchor));
    PL_REQUIRE(n > 0 && n < PATH_MAX - 16, FILE_KIND);
    PL_REQUIRE(order->name && order->n <= PL_VAULTS_MAX, DESCRIPTOR_FORM);
    PL_TRY(pl_sha256_one(luks->crypto, b.file_sha256, pl_span_str(chosen)));
    PL_TRY(pl_luks_lock(luks, &lock));
    PL_TRY(pl_keyslots_check(luks->volume));
    PL_TRY(pl_keyslot_volume_key(luks->volume, CRYPT_ANY_SLOT,
                                 pl_span(passphrase->p, passphrase->n), &b.volume_key,
                                 &b.user_keyslot));
    PL_TRY(pl_secret_new(&b.key, PL_VOLUME_KEY_BYTES));
    b.order.secret = &b.key;
    b.order.bound = luks->volume->bound;
    b.order.descriptor = b.file;
    return run(&b, out_resumed);
}
