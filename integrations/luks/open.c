/* Recovering a container's key, and what is done with it: mapping, or adding a passphrase. */
#include "integrations/luks/internal.h"
#include "platform/platform.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static pl_err explain_stale(const struct pl_luks *l, const struct pl_volume_token *t, pl_err e)
{
    if (pl_err_code(e) != PL_E_ANCHOR_BOUND)
        return e;
    if (t->uuid[0] && strcmp(t->uuid, l->volume->lib->crypt_get_uuid(l->volume->cd)) != 0)
        return pl_volume_explain(e,
                                 "if you changed the UUID, run `pleiad luks bind` with a "
                                 "passphrase, or undo it with `cryptsetup luksUUID --uuid %s`",
                                 t->uuid);
    return pl_volume_explain(e, "if you re-encrypted the container or changed its UUID, run "
                                "`pleiad luks bind` with a passphrase; otherwise the header was "
                                "altered");
}

pl_err pl_luks_recover(struct pl_luks *luks, unsigned token, const struct pl_recover_order *order,
                       struct pl_secret *out, struct pl_report *report)
{
    const enum pl_luks_state state = pl_luks_token_state(luks, token);
    *out = (struct pl_secret){0};
    pl_volume_forget();
    if (report)
        report->vaults = 0;
    if (luks->volume && luks->volume->borrowed && pl_anchor_is_customers(order->anchor))
        return pl_volume_explain(PL_FAIL(CUSTOMER_KIND),
                                 "cryptsetup would go on to a passphrase, which the operator can "
                                 "type; open the disk with `pleiad luks unlock`");
    PL_REQUIRE(state != PL_LUKS_ABSENT && state != PL_LUKS_UNFINISHED, LUKS_TOKEN);
    const struct pl_volume_token *t = &luks->token[token];
    if (pl_err_code(t->error) == PL_E_LIBRARY_MISSING)
        return pl_volume_explain(t->error, "libz.so.1");
    PL_TRY(t->error);
    if (state == PL_LUKS_STALE)
        return explain_stale(luks, t, PL_FAIL(ANCHOR_BOUND));
    PL_REQUIRE(state == PL_LUKS_BOUND, LUKS_KEYSLOT);
    PL_TRY(pl_keyslots_check(luks->volume));
    struct pl_recover_order o = *order;
    o.descriptor = t->descriptor.p;
    o.descriptor_bytes = t->descriptor.n;
    o.bound = luks->volume->bound;
    PL_TRY(pl_recover(luks->app, &o, out, report));
    if (out->n == PL_VOLUME_KEY_BYTES)
        return PL_OK;
    pl_secret_free(out);
    return PL_FAIL(LUKS_KEY);
}

/* The tokens that are worth trying. If none can work, it is the one whose error says most. */
static uint32_t candidates(const struct pl_luks *l, const struct pl_recover_order *order)
{
    uint32_t all = 0, accepted = 0, bound = 0;
    struct pl_recover_order any_binding = *order;
    any_binding.bound = NULL;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        all |= l->token[i].kind == PL_VOLUME_TOKEN_KEY ? pl_bit(i) : 0;
    for (unsigned i = 0; (all & (all - 1)) && i < PL_LUKS_TOKENS; i++) {
        if (!pl_luks_token_descriptor(l, i).n ||
            pl_luks_verify(l, pl_wr_span(&l->token[i].descriptor), any_binding) != PL_OK)
            continue;
        accepted |= pl_bit(i);
        bound |= l->state[i] == PL_LUKS_BOUND ? pl_bit(i) : 0;
    }
    const uint32_t rest = accepted ? accepted : all;
    return bound ? bound : rest & (0U - rest);
}

/* Recovers a key that opens a keyslot of the loaded header. */
static pl_err unlock(struct pl_luks *l, const struct pl_recover_order *order, struct pl_secret *key,
                     int *out_keyslot, struct pl_report *report)
{
    const uint32_t tokens = candidates(l, order);
    pl_err e = PL_FAIL(LUKS_TOKEN);
    for (unsigned i = 0; i < PL_LUKS_TOKENS && e != PL_OK; i++) {
        if (!(tokens & pl_bit(i)))
            continue;
        pl_secret_free(key);
        e = pl_luks_recover(l, i, order, key, report);
        if (e != PL_OK)
            continue;
        *out_keyslot = pl_keyslots_try(l->volume, l->token[i].keyslots, pl_span(key->p, key->n));
        e = *out_keyslot >= 0 ? PL_OK : PL_FAIL(LUKS_KEY);
    }
    return e;
}

static pl_err map(struct pl_volume *v, int keyslot, const struct pl_secret *key, const char *mapper,
                  unsigned flags)
{
    PL_TRY(pl_volume_finish(v)); /* it may hold data from now on */
    const uint32_t safe = CRYPT_ACTIVATE_IGNORE_PERSISTENT | v->tuning;
    const uint32_t how = (flags & PL_LUKS_READ_ONLY ? CRYPT_ACTIVATE_READONLY : 0) |
                         (flags & PL_LUKS_SAFE_FLAGS ? safe : 0) |
                         (flags & PL_LUKS_DISCARD ? CRYPT_ACTIVATE_ALLOW_DISCARDS : 0);
    PL_REQUIRE(v->lib->crypt_activate_by_passphrase(v->cd, mapper, keyslot, (const char *)key->p,
                                                    key->n, how) >= 0,
               LUKS_MAPPER);
    return PL_OK;
}

pl_err pl_luks_open(struct pl_luks *luks, const struct pl_recover_order *order, const char *mapper,
                    unsigned flags, struct pl_report *report)
{
    struct pl_secret key PL_CLEANUP(pl_secret_free) = {0};
    struct pl_volume *v = luks->volume;
    int keyslot = -1;
    pl_volume_forget();
    PL_REQUIRE(v, LUKS_HEADER);
    if (mapper)
        PL_TRY(pl_volume_may_map(v, mapper));
    PL_TRY(unlock(luks, order, &key, &keyslot, report));
    return mapper ? map(v, keyslot, &key, mapper, flags) : PL_OK;
}

pl_err pl_luks_open_with(struct pl_luks *luks, uint32_t keyslots,
                         const struct pl_secret *passphrase, const char *mapper, unsigned flags)
{
    struct pl_volume *v = luks->volume;
    pl_volume_forget();
    PL_REQUIRE(v, LUKS_HEADER);
    PL_TRY(pl_keyslots_check(v));
    if (mapper)
        PL_TRY(pl_volume_may_map(v, mapper));
    const int keyslot = pl_keyslots_try(v, keyslots, pl_span(passphrase->p, passphrase->n));
    PL_REQUIRE(keyslot != -ENOMEM, NO_MEMORY);
    PL_REQUIRE(keyslot >= 0, LUKS_PASSPHRASE);
    return mapper ? map(v, keyslot, passphrase, mapper, flags) : PL_OK;
}

/* ---- A passphrase ---- */

pl_err pl_luks_check_passphrases(const struct pl_anchor *anchor)
{
    if (!pl_anchor_is_customers(anchor))
        return PL_OK;
    return pl_volume_explain(PL_FAIL(CUSTOMER_KIND), "a customer's disk has no passphrase or key "
                                                     "file, because the operator could know it");
}

void pl_luks_set_pbkdf(struct pl_luks *luks, const char *type, uint32_t iterations,
                       uint32_t memory_kib)
{
    (void)snprintf(luks->pbkdf.type, sizeof(luks->pbkdf.type), "%s", type ? type : "");
    luks->pbkdf.iterations = iterations;
    luks->pbkdf.memory_kib = memory_kib;
}

static pl_err choose_pbkdf(const struct pl_luks *l, struct crypt_pbkdf_type *out)
{
    const struct pl_cryptsetup *lib = l->volume->lib;
    const struct crypt_pbkdf_type *defaults = l->pbkdf.type[0]
                                                  ? lib->crypt_get_pbkdf_type_params(l->pbkdf.type)
                                                  : lib->crypt_get_pbkdf_default(CRYPT_LUKS2);
    if (!defaults)
        return pl_volume_explain(PL_FAIL(LUKS_FORMAT), "unknown key derivation %s", l->pbkdf.type);
    *out = *defaults;
    if (l->pbkdf.memory_kib)
        out->max_memory_kb = l->pbkdf.memory_kib;
    if (l->pbkdf.iterations) {
        out->iterations = l->pbkdf.iterations;
        out->time_ms = 0;
        out->flags |= CRYPT_PBKDF_NO_BENCHMARK;
    }
    return pl_volume_written(lib->crypt_set_pbkdf_type(l->volume->cd, out));
}

pl_err pl_luks_add_passphrase(struct pl_luks *luks, const struct pl_recover_order *order,
                              const struct pl_secret *passphrase, unsigned *out_keyslot,
                              struct pl_report *report)
{
    struct pl_secret key PL_CLEANUP(pl_secret_free) = {0};
    struct pl_secret volume_key PL_CLEANUP(pl_secret_free) = {0};
    int lock PL_CLEANUP(pl_fd_cleanup) = -1;
    struct crypt_pbkdf_type pbkdf;
    int keyslot = -1;
    unsigned opened = 0;
    *out_keyslot = 0;
    PL_TRY(pl_luks_check_passphrases(order->anchor));
    PL_REQUIRE(passphrase->n > 0, SECRET_EMPTY);
    PL_TRY(pl_luks_lock(luks, &lock));
    PL_TRY(choose_pbkdf(luks, &pbkdf));
    PL_TRY(unlock(luks, order, &key, &keyslot, report));
    PL_TRY(
        pl_keyslot_volume_key(luks->volume, keyslot, pl_span(key.p, key.n), &volume_key, &opened));
    PL_TRY(pl_volume_finish(luks->volume));
    return pl_keyslot_add(luks->volume, &pbkdf, &volume_key, pl_span(passphrase->p, passphrase->n),
                          out_keyslot);
}
