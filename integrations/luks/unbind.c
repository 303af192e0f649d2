/* Removing a binding. libcryptsetup wipes a keyslot before it updates the header, so the token
 * first becomes a marker: a half-removed keyslot is then never taken for one that works. */
#include "integrations/luks/internal.h"
#include "platform/platform.h"

#include <string.h>

uint32_t pl_luks_own_keyslots(const struct pl_luks *l, unsigned token)
{
    uint32_t own = l->token[token].keyslots;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        if (i != token)
            own &= ~l->token[i].keyslots;
    return own;
}

pl_err pl_luks_remove(struct pl_luks *l, unsigned token, uint32_t keyslots)
{
    struct pl_volume *v = l->volume;
    struct pl_volume_token marker = {.kind = PL_VOLUME_TOKEN_MARKER, .keyslots = keyslots};
    int id = (int)token;
    memcpy(marker.name, l->token[token].name, sizeof(marker.name));
    if (keyslots)
        PL_TRY(pl_volume_token_write(v, &id, &marker, 0));
    for (unsigned i = 0; i < PL_LUKS_KEYSLOTS; i++)
        if (keyslots & pl_bit(i))
            PL_TRY(pl_volume_written(v->lib->crypt_keyslot_destroy(v->cd, (int)i)));
    PL_TRY(pl_volume_written(v->lib->crypt_token_json_set(v->cd, id, NULL)));
    pl_luks_scan(l);
    return PL_OK;
}

/* A bind that was killed just after adding its keyslot has not recorded it. Without the passphrase
 * it can be told from the user's keyslots only by its key derivation. */
static uint32_t possibly_unrecorded(const struct pl_luks *l, unsigned token)
{
    const struct pl_volume_token *t = &l->token[token];
    if (t->kind != PL_VOLUME_TOKEN_MARKER || !t->has_nonce || t->keyslots)
        return 0;
    uint32_t keyslots = pl_keyslots_cheap(l->volume);
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        keyslots &= ~l->token[i].keyslots;
    return keyslots;
}

/* Requires a keyslot that is known to open the container without this token. Only its vaults know
 * whether another split key still exists, and a keyslot whose token was removed looks like one for
 * a passphrase, except for its key derivation. */
static pl_err require_other_way(const struct pl_luks *l, unsigned token)
{
    uint32_t ours = 0, foreign = 0, bound = 0;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        *(l->state[i] == PL_LUKS_ABSENT ? &foreign : &ours) |= l->token[i].keyslots;
        bound |= i != token && l->state[i] == PL_LUKS_BOUND ? l->token[i].keyslots : 0;
    }
    const uint32_t orphans = pl_keyslots_cheap(l->volume) & ~ours & ~foreign;
    if (pl_keyslots_active(l->volume) & (foreign | ~(ours | orphans)))
        return PL_OK;
    if (bound)
        return pl_volume_explain(PL_FAIL(LUKS_LAST),
                                 "keyslot %d has another split key, which may have been deleted; "
                                 "if `pleiad luks open --test --key NAME` works, --force is safe",
                                 __builtin_ctz(bound));
    if (orphans)
        return pl_volume_explain(PL_FAIL(LUKS_LAST),
                                 "keyslot %d may be left from a split key; if `cryptsetup open "
                                 "--test-passphrase --key-slot %d` works, --force is safe",
                                 __builtin_ctz(orphans), __builtin_ctz(orphans));
    return PL_FAIL(LUKS_LAST);
}

pl_err pl_luks_unbind(struct pl_luks *luks, unsigned token, unsigned flags)
{
    int lock PL_CLEANUP(pl_fd_cleanup) = -1;
    PL_TRY(pl_luks_lock(luks, &lock));
    PL_REQUIRE(pl_luks_token_state(luks, token) != PL_LUKS_ABSENT, LUKS_TOKEN);
    if (!(flags & PL_LUKS_FORCE)) {
        if (possibly_unrecorded(luks, token))
            return pl_volume_explain(PL_FAIL(SPLIT_UNFINISHED),
                                     "repeat the interrupted `pleiad luks bind` first");
        if (luks->token[token].keyslots)
            PL_TRY(require_other_way(luks, token));
    }
    return pl_luks_remove(luks, token, pl_luks_own_keyslots(luks, token));
}
