/* What the files of this folder share. */
#ifndef PL_LUKS_INTERNAL_H
#define PL_LUKS_INTERNAL_H

#include "integrations/luks/libraries.h"
#include "integrations/luks/volume.h"
#include "private/customers.h"
#include "private/luks.h"

#include <limits.h>

enum {
    PL_VOLUME_METADATA = 256 * 1024, /* of a header that Pleiad formats */
    PL_VOLUME_NAME_SIZE = 129,
    PL_VOLUME_UUID_SIZE = 40,
};

struct pl_volume {
    const struct pl_cryptsetup *lib;
    struct crypt_device *cd;
    bool borrowed;   /* cd is the caller's */
    bool cleartext;  /* a segment is not encrypted */
    bool restricted; /* the header has requirements, as during re-encryption */
    uint32_t tuning; /* the persistent flags that only affect speed, as CRYPT_ACTIVATE_* */
    uint8_t bound[PL_SHA256_BYTES];
    /* The same with the digests of unbound keyslots, which some tokens are bound to. */
    uint8_t bound_with_unbound[PL_SHA256_BYTES];
};

static inline uint32_t pl_bit(unsigned i) { return UINT32_C(1) << i; }

/* ---- volume.c ---- */

PL_CHECKED pl_err pl_volume_load_detached(struct pl_volume **out, struct pl_crypto *c,
                                          const char *header, const char *data);
PL_CHECKED pl_err pl_volume_borrow(struct pl_volume **out, struct pl_crypto *c,
                                   struct crypt_device *cd);
/* Sets the text of pl_volume_said and returns e. */
pl_err pl_volume_explain(pl_err e, const char *format, ...) __attribute__((format(printf, 2, 3)));
void pl_volume_forget(void); /* clears that text */
/* The error for a result of libcryptsetup from a call that writes the header. */
PL_CHECKED pl_err pl_volume_written(int result);
/* The value of a member of an object that libcryptsetup printed; empty if there is none. Unlike
 * pl_json it has no limits, since other programs' tokens may exceed ours. */
struct pl_span pl_volume_member(const char *object, const char *name);

/* ---- keyslot.c ---- */

uint32_t pl_keyslots_active(const struct pl_volume *v);
/* Those with the cheap key derivation of a split key. */
uint32_t pl_keyslots_cheap(const struct pl_volume *v);
/* Returns LUKS_UNSAFE if a segment or keyslot has no real cipher, or during re-encryption. */
PL_CHECKED pl_err pl_keyslots_check(const struct pl_volume *v);
/* Tries a passphrase on these keyslots. Returns the one it opens, or a negative errno. */
int pl_keyslots_try(const struct pl_volume *v, uint32_t keyslots, struct pl_span passphrase);
/* Decrypts the volume key with one keyslot or CRYPT_ANY_SLOT; LUKS_PASSPHRASE. */
PL_CHECKED pl_err pl_keyslot_volume_key(const struct pl_volume *v, int keyslot,
                                        struct pl_span passphrase, struct pl_secret *out,
                                        unsigned *out_keyslot);
/* The key derivation for a split key, which cannot be guessed. */
extern const struct crypt_pbkdf_type pl_keyslot_cheap_pbkdf;
PL_CHECKED pl_err pl_keyslot_add(struct pl_volume *v, const struct crypt_pbkdf_type *pbkdf,
                                 const struct pl_secret *volume_key, struct pl_span passphrase,
                                 unsigned *out_keyslot);

/* ---- token.c ---- */

enum pl_volume_token_kind {
    PL_VOLUME_TOKEN_NONE = 0,
    PL_VOLUME_TOKEN_FOREIGN,
    PL_VOLUME_TOKEN_KEY,    /* type "pleiad" */
    PL_VOLUME_TOKEN_MARKER, /* type "pleiad-unfinished": see bind.c */
};
struct pl_volume_token {
    enum pl_volume_token_kind kind;
    uint32_t keyslots;
    pl_err error; /* why a token of ours cannot be read, or PL_OK */
    char name[PL_VOLUME_NAME_SIZE];
    /* of a key */
    struct pl_wr descriptor;
    char uuid[PL_VOLUME_UUID_SIZE]; /* the header's when it was bound, or ""; a hint only */
    /* of the marker of a bind */
    bool has_nonce;
    uint8_t nonce[32], file_sha256[32];
};
void pl_volume_token_read(struct pl_volume_token *out, const struct pl_volume *v, unsigned id);
void pl_volume_token_free(struct pl_volume_token *t);
/* Writes the token under *id, or under a free id if that is CRYPT_ANY_TOKEN. A marker is padded
 * with `reserve` bytes. LUKS_SPACE. */
PL_CHECKED pl_err pl_volume_token_write(struct pl_volume *v, int *id,
                                        const struct pl_volume_token *t, size_t reserve);
/* Writes a token of type "pleiad" for the present header. */
PL_CHECKED pl_err pl_volume_token_write_key(struct pl_volume *v, int id, uint32_t keyslots,
                                            struct pl_span descriptor);
/* An upper estimate of the size of a token for so many vaults. */
size_t pl_volume_token_size(const struct pl_volume *v, unsigned vaults);

/* ---- luks.c ---- */

struct pl_luks {
    struct pl_app *app;
    struct pl_crypto *crypto;
    char path[PATH_MAX], header[PATH_MAX]; /* equal unless the header is detached */
    struct pl_volume *volume;              /* NULL until it is loaded */
    struct pl_volume_token token[PL_LUKS_TOKENS];
    enum pl_luks_state state[PL_LUKS_TOKENS];
    struct {
        char type[16];
        uint32_t iterations, memory_kib;
    } pbkdf;
};

/* Reads the tokens again after a change. */
void pl_luks_scan(struct pl_luks *l);
/* Locks the header against other Pleiad commands and reads it again. */
PL_CHECKED pl_err pl_luks_lock(struct pl_luks *l, int *out_fd);
/* Checks a token's descriptor against an order's anchor, name and binding, without a vault. */
PL_CHECKED pl_err pl_luks_verify(const struct pl_luks *l, struct pl_span descriptor,
                                 struct pl_recover_order order);

/* ---- unbind.c ---- */

/* Destroys these keyslots and removes the token, in steps that can be repeated. */
PL_CHECKED pl_err pl_luks_remove(struct pl_luks *l, unsigned token, uint32_t keyslots);
/* The keyslots that no token but this one names. */
uint32_t pl_luks_own_keyslots(const struct pl_luks *l, unsigned token);

#endif
