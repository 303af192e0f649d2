/* What the command and the boot tools need of LUKS2 containers beyond pleiad/luks.h, whose
 * conventions apply. */
#ifndef PL_PRIVATE_LUKS_H
#define PL_PRIVATE_LUKS_H

#include "private/app.h"

/* Returns true if the file or block device begins like a LUKS header of any version. It loads no
 * library. */
bool pl_luks_is_container(const char *path);

/* ---- The loaded header -----------------------------------------------------------------------
 * Nothing here is verified. Pointers are valid until the header is read again, which every call
 * that changes the container does. A set of keyslots is a mask: bit i is keyslot i. */

enum pl_luks_state {
    PL_LUKS_ABSENT = 0, /* no token has this id, or it is not Pleiad's */
    PL_LUKS_BOUND,      /* its key is for this header, and it has a keyslot */
    PL_LUKS_STALE,      /* its key is for another UUID, segment or volume key */
    PL_LUKS_NO_KEYSLOT, /* its keyslot was removed */
    PL_LUKS_DAMAGED,    /* it holds no readable descriptor */
    PL_LUKS_UNFINISHED, /* a bind or unbind was interrupted */
};

/* The 32 bytes that a key for this header is bound to. */
const uint8_t *pl_luks_bound(const struct pl_luks *luks);
/* The keyslots that hold the volume key, whoever made them. */
uint32_t pl_luks_keyslots(const struct pl_luks *luks);
enum pl_luks_state pl_luks_token_state(const struct pl_luks *luks, unsigned token);
uint32_t pl_luks_token_keyslots(const struct pl_luks *luks, unsigned token);
/* The name of the token's key, or "" if it is unknown. */
const char *pl_luks_token_name(const struct pl_luks *luks, unsigned token);
/* Finds the token whose key has this name, or any name if `name` is NULL. Tokens in the state
 * PL_LUKS_BOUND take precedence. Returns LUKS_TOKEN if none or several match. */
[[nodiscard]] pl_err pl_luks_find(const struct pl_luks *luks, const char *name,
                                  unsigned *out_token);

/* Tries a passphrase, typed or recovered, on these keyslots (LUKS_PASSPHRASE), and maps the
 * container as pl_luks_open does. No vault is contacted and no token is needed, so the header is
 * not compared with any binding; but an unsafe header is refused (LUKS_UNSAFE). */
[[nodiscard]] pl_err pl_luks_open_with(struct pl_luks *luks, uint32_t keyslots,
                                       const struct pl_secret *passphrase, const char *mapper,
                                       unsigned flags);

/* ---- Changing --------------------------------------------------------------------------------
 * These calls lock the container (LUKS_BUSY) and read its header again. If one is interrupted,
 * every other keyslot still works, and repeating the call completes it. */

/* Adds a keyslot and a token to a container that `passphrase` opens (LUKS_PASSPHRASE). The order's
 * `secret` and `bound` are ignored; its `descriptor` is the path of a copy to keep, or NULL. Tokens
 * of the same owner and name that no longer work are removed with their keyslots. *out_resumed is
 * PL_RESUMED_DONE if an earlier call, finished or not, had split the key: then no new key is made.
 * Returns LUKS_UNSAFE and LUKS_SPACE before any vault is contacted, and the errors of pl_split. */
[[nodiscard]] pl_err pl_luks_bind(struct pl_luks *luks, const struct pl_split_order *order,
                                  const struct pl_secret *passphrase, enum pl_resumed *out_resumed,
                                  struct pl_report *report);
/* Removes a token, and those of its keyslots that no other token uses. The key stays at its vaults.
 * Unless flags has PL_LUKS_FORCE, it returns LUKS_LAST if no other keyslot is known to open the
 * container. The keyslot of another split key does not count, since that key may have been deleted;
 * nor does one without a token that has a split key's derivation (PBKDF2, 1000 iterations). */
[[nodiscard]] pl_err pl_luks_unbind(struct pl_luks *luks, unsigned token, unsigned flags);
/* Replaces a token's descriptor in one atomic, durable write. The new descriptor must be for the
 * same secret, which is not checked, and have the same binding as the old one (ANCHOR_BOUND).
 * Returns LUKS_BUSY if the token changed since it was loaded, and LUKS_SPACE. */
[[nodiscard]] pl_err pl_luks_replace_descriptor(struct pl_luks *luks, unsigned token,
                                                const void *descriptor, size_t bytes);
/* Sets the key derivation of pl_luks_add_passphrase. `type` is "argon2id", "argon2i" or "pbkdf2".
 * NULL and 0 select libcryptsetup's defaults; without `iterations` the cost is benchmarked. */
void pl_luks_set_pbkdf(struct pl_luks *luks, const char *type, uint32_t iterations,
                       uint32_t memory_kib);
/* Recovers a key as pl_luks_open does, and adds a keyslot for `passphrase`. The new keyslot opens
 * the container without any vault. */
[[nodiscard]] pl_err pl_luks_add_passphrase(struct pl_luks *luks,
                                            const struct pl_recover_order *order,
                                            const struct pl_secret *passphrase,
                                            unsigned *out_keyslot, struct pl_report *report);

#endif
