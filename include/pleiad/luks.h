/* libpleiad: LUKS2 containers that open with a key split across vaults.
 *
 *     struct pl_luks *disk;
 *     pl_err e = pl_luks_new(&disk, app, "/dev/vdb", NULL);
 *     if (pl_ok(e))
 *         e = pl_luks_load(disk);
 *     if (pl_ok(e))
 *         e = pl_luks_open(disk, &(struct pl_recover_order){.anchor = anchor}, "data", 0, NULL);
 *     pl_luks_free(disk);
 *
 * A binding is one keyslot, whose passphrase is a 64-byte split key, and one header token that
 * holds the key's descriptor. The key is bound to the header's UUID, its segments and their key
 * digests, and is requested only for a header in which these are unchanged.
 *
 * libcryptsetup.so.12 and libz.so.1 are loaded on first use; without them a call returns
 * LIBRARY_MISSING.
 *
 * Disks are opened early in a boot and inside other programs, so these calls start no I/O thread
 * and need no pl_hsm. They block. One thread at a time uses a pl_app and what came from it. What an
 * order points to must live until the call ends. Outputs are NULL or zero on error, and every
 * `report` may be NULL. */
#ifndef PLEIAD_LUKS_H
#define PLEIAD_LUKS_H

#include "sdk.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- This process and its anchor ------------------------------------------------------------- */

struct pl_app; /* this process's TEE, and the roots that it trusts */

/* Opens the TEE, and loads roots and collateral. Call it before other threads exist, and before
 * anything uses OpenSSL or a pl_luks; libpleiad(3) says why. */
PL_API_CHECKED pl_err pl_app_open(struct pl_app **out, const struct pl_app_config *cfg);
/* pl_app_open() with the folder's development root, custom roots (roots/TEE/LABEL.pem) and
 * collateral, if it has them and `cfg` names no roots of its own. */
PL_API_CHECKED pl_err pl_hsm_folder_app(struct pl_app **out, const struct pl_app_config *cfg,
                                        const char *folder);
PL_API void pl_app_close(struct pl_app *app); /* NULL allowed */
/* What failed, beside the error: a file, a JSON pointer, a policy's refusal; "" for nothing. Valid
 * until the next call with this app. NULL app: of the last pl_app_open of this thread. */
PL_API const char *pl_app_detail(const struct pl_app *app);

struct pl_anchor; /* owner's root key, vault profiles, key id or instance id */

/* Reads the anchor from measured input. Whoever changes that file changes the measurement, and no
 * vault answers. If the anchor follows a roster or a vault list, this call and the next block until
 * they have obtained and confirmed the current one; load the anchor again to get a newer one. */
PL_API_CHECKED pl_err pl_anchor_measured(struct pl_anchor **out, struct pl_app *app,
                                         const char *file_name);
/* Reads it from bytes that the caller vouches for, such as a part of its measured image. */
PL_API_CHECKED pl_err pl_anchor_read(struct pl_anchor **out, struct pl_app *app, const void *json,
                                     size_t n);
PL_API void pl_anchor_free(struct pl_anchor *a);

/* ---- Where the vaults are -------------------------------------------------------------------- */

/* Copies the vaults of the team's roster or the owner's list that the anchor follows, and returns
 * their number. It is 0 for an anchor that follows neither. */
PL_API size_t pl_anchor_places(const struct pl_anchor *anchor, struct pl_place out[PL_VAULTS_MAX]);
/* Parses "<64 hex digits>@host:port". */
PL_API_CHECKED pl_err pl_place_parse(struct pl_place *out, const char *text);
/* Reads a file with one such line for each vault. PLACE_FORM also if it has more than `cap`. */
PL_API_CHECKED pl_err pl_places_file(struct pl_place *out, size_t cap, size_t *out_n,
                                     const char *path);

/* ---- What happened at each vault ------------------------------------------------------------- */

enum pl_step {
    PL_STEP_NONE = 0,
    PL_STEP_CONNECT,  /* TCP, TLS, and the vault's evidence */
    PL_STEP_SESSION,  /* evidence over this connection */
    PL_STEP_REQUEST,  /* asked, not answered */
    PL_STEP_VERIFIED, /* answered, and the answer verified */
};
struct pl_report_vault {
    uint8_t vault_id[PL_ID_BYTES];
    char endpoint[256];
    enum pl_step step;       /* how far it came */
    pl_err why;              /* NULL while nothing failed. KEYS_PENDING: done, as `state` says, but
                              * its disk or witnesses have not seen it: it can be undone */
    bool wrong;              /* its share is not the one that was stored */
    bool used;               /* its share is in the result; its vault is in the split */
    unsigned ms;             /* from the start of the call to its answer or failure */
    char request_id[24];     /* of a problem it answered with; "" without */
    char detail[256];        /* what it said; "" */
    char state[17];          /* state of the key there, where it was asked for; "" */
    uint64_t policy_version; /* of the key there; 0: not known */
    bool pending;            /* whoever runs it can still undo the last change */
};
struct pl_report {
    size_t vaults;
    struct pl_report_vault vault[PL_VAULTS_MAX];
    unsigned ms;
};
/* One line for people: which vault, how far it came, what was wrong with it, [CODE]. */
enum { PL_REPORT_LINE = 1024 };
PL_API void pl_report_line(char out[PL_REPORT_LINE], const struct pl_report_vault *v);

/* ---- The disk's key -------------------------------------------------------------------------- */

/* In locked memory, left out of core dumps. If it cannot be locked, a warning says so. */
struct pl_secret {
    uint8_t *p;
    size_t n, mapped;
};
PL_API void pl_secret_free(struct pl_secret *s); /* wipes; NULL and zeros allowed */

struct pl_split_order {
    const char *name;    /* 1 to 128 bytes; key id = HMAC(instance id, name) */
    unsigned k, n;       /* 2 <= k <= n */
    unsigned min_vaults; /* 0: n. Fewer vaults than n are good enough down to this */
    const struct pl_secret *secret;
    const uint8_t *bound;   /* 32 bytes: what the key is for; NULL: zeros */
    const char *descriptor; /* path, and its folder is where the journal lives; must not exist */
    const struct pl_anchor *anchor;
    const void *grant; /* the owner's grant file; NULL: the owner himself (owner_key) */
    size_t grant_bytes;
    const void *policy;  /* without a grant: the template, whose principals.owner.OWNER_NAME is */
    size_t policy_bytes; /* replaced by the owner's key at each vault */
    const char *owner_name;
    bool auto_migrate; /* accept a policy that lets new builds in without the owner */
    /* Where they are. Candidates are the vaults of the grant; any other place is passed over. The
     * owner himself signs for those that he gives, 64 at most. Of the candidates that answer and
     * verify those n are taken whose HMAC(link secret, vault_id) is smallest: the link secret is
     * drawn for this split, so no vault_id is made to be chosen. */
    const struct pl_place *place;
    size_t places;
    unsigned vendors;     /* TEEs of at least so many vendors; 0: any. Platforms always differ */
    unsigned deadline_ms; /* of each phase; 0: 15000 */
    /* When resuming: an interrupted split is dropped, not ended. One that is whole but for its
     * journal is DONE all the same. */
    bool anew;
};

enum pl_resumed {
    PL_RESUMED_NOTHING = 0, /* nothing was interrupted */
    PL_RESUMED_DONE,        /* the split is complete: the descriptor is at its path. The secret is
                             * the one of the interrupted call: recover it */
    PL_RESUMED_UNDONE,      /* it was dropped: split anew, with a new secret */
};

struct pl_recover_order {
    const void *descriptor; /* a hint: whoever holds the disk can replace it */
    size_t descriptor_bytes;
    const struct pl_anchor *anchor;
    const uint8_t *bound;         /* 32 bytes that the key must be bound to; NULL: zeros */
    const char *name;             /* NULL: any that the anchor covers */
    const struct pl_place *place; /* newer endpoints; may be empty */
    size_t places;
    unsigned deadline_ms; /* 0: 5000 */
    unsigned linger_ms;   /* the others are heard this much longer, so that wrong ones are named */
    unsigned vendors; /* shares of at least so many vendors' TEEs, or none are combined; 0: any */
    const struct pl_bytes *approval; /* files of approvals, which go with the request: the app's */
    size_t approvals; /* client_key is the one that they name. With owner_key too, the owner's */
                      /* key at each vault signs a request for it */
};

/* What a descriptor says of itself; nothing of it is verified. */
struct pl_descriptor_info {
    char name[129];
    uint8_t key_id[32], bound[32];
    unsigned k, n;
    uint64_t generation;
    size_t vaults;
    struct pl_descriptor_place {
        struct pl_place place;
        uint8_t handle[16];
        uint8_t signer_sha256[32]; /* SPKI hash of the key that signed for the handle */
    } vault[PL_VAULTS_MAX];
};
/* Parses a descriptor. */
PL_API_CHECKED pl_err pl_descriptor_info(struct pl_descriptor_info *out, struct pl_app *app,
                                         const void *descriptor, size_t bytes);

/* ---- Containers ------------------------------------------------------------------------------ */

struct crypt_device;
struct pl_luks; /* one container, and its header as it was last read */

enum { PL_LUKS_TOKENS = 32, PL_LUKS_KEYSLOTS = 32 };

/* Creates a handle without reading anything. `header` is the path of a detached header, or NULL.
 * Both paths are copied; `app` must outlive the handle. */
PL_API_CHECKED pl_err pl_luks_new(struct pl_luks **out, struct pl_app *app, const char *path,
                                  const char *header);
/* Reads the header. Returns LUKS_HEADER if it is missing, damaged or LUKS1. */
PL_API_CHECKED pl_err pl_luks_load(struct pl_luks *luks);
/* Creates a loaded handle for the header that libcryptsetup already holds in `cd`, which must
 * outlive it. Such a handle cannot change the container (LUKS_HEADER). */
PL_API_CHECKED pl_err pl_luks_borrow(struct pl_luks **out, struct pl_app *app,
                                     struct crypt_device *cd);
PL_API void pl_luks_free(struct pl_luks *luks); /* NULL is allowed */
/* More about the last error of this thread's calls, or "". It is valid until the next call. */
PL_API const char *pl_luks_detail(const struct pl_luks *luks);
/* The token's descriptor; it is empty if the token is absent, damaged or unfinished. */
PL_API struct pl_bytes pl_luks_token_descriptor(const struct pl_luks *luks, unsigned token);

enum { PL_LUKS_FORCE = 4 };

/* Writes a new header, generates a key and splits it as the order says. The order's `secret`,
 * `bound` and `policy` are ignored; its `descriptor` is the path of a copy to keep, or NULL. A
 * missing container is created as a file of `bytes` bytes. An existing one must be blank
 * (LUKS_DATA) unless flags has PL_LUKS_FORCE. A detached header is refused (LUKS_HEADER).
 * *out_resumed says what became of an interrupted format. The handle is not loaded afterwards.
 * It locks the container (LUKS_BUSY), and repeating an interrupted call completes it. */
PL_API_CHECKED pl_err pl_luks_format(struct pl_luks *luks, const struct pl_split_order *order,
                                     uint64_t bytes, unsigned flags, enum pl_resumed *out_resumed,
                                     struct pl_report *report);

/* ---- Opening ---------------------------------------------------------------------------------
 * These calls take the descriptor and the binding from the loaded header, and ignore those members
 * of the order. They return RECOVER_FEW or ANCHOR_*, and before any vault is contacted:
 * LUKS_TOKEN, LUKS_KEYSLOT, ANCHOR_BOUND (the header changed) and LUKS_UNSAFE (a null cipher, or a
 * re-encryption in progress). */

/* A header's persistent flags are not part of the binding, so whoever can write to the disk can set
 * them. With PL_LUKS_SAFE_FLAGS, only those that tune performance are applied. */
enum { PL_LUKS_READ_ONLY = 1, PL_LUKS_DISCARD = 2, PL_LUKS_SAFE_FLAGS = 8 };

/* Tries each token that the order's anchor and name accept, and tests the key against its keyslot
 * (LUKS_KEY). Unless `mapper` is NULL, it then maps the same header to /dev/mapper/MAPPER with
 * these flags (LUKS_MAPPER). */
PL_API_CHECKED pl_err pl_luks_open(struct pl_luks *luks, const struct pl_recover_order *order,
                                   const char *mapper, unsigned flags, struct pl_report *report);
/* Recovers the passphrase of one token's keyslot. The caller must use it with this header only,
 * and free it with pl_secret_free. */
PL_API_CHECKED pl_err pl_luks_recover(struct pl_luks *luks, unsigned token,
                                      const struct pl_recover_order *order, struct pl_secret *out,
                                      struct pl_report *report);

#ifdef __cplusplus
}
#endif

#endif
