/* The payload of a key's record: its files, and a lease. */
#ifndef PL_CLIENT_RECORDS_SYNC_BUNDLE_H
#define PL_CLIENT_RECORDS_SYNC_BUNDLE_H

#include "client/store/store.h"
#include "crypto/crypto.h"

struct pl_descriptor;

enum { PL_BUNDLE_FILES = 96, PL_DESK_BYTES = 16 };

struct pl_lease {
    uint8_t desk[PL_DESK_BYTES]; /* zeros: none */
    int64_t until_s;
};
bool pl_lease_runs(const struct pl_lease *lease, int64_t now_s);

/* The files keys/NAME.SUFFIX of one name, sorted by suffix. */
struct pl_bundle {
    uint64_t version; /* counts the writes of the record */
    struct pl_lease lease;
    size_t n;
    struct pl_bundled {
        char suffix[PL_SUFFIX_SIZE];
        uint8_t sha256[32];
        struct pl_wr bytes; /* empty in a pl_cached */
    } file[PL_BUNDLE_FILES];
};
void pl_bundle_free(struct pl_bundle *b);
struct pl_bundled *pl_bundle_find(const struct pl_bundle *b, const char *suffix);
struct pl_bundled *pl_bundle_file(const struct pl_bundle *b, enum pl_store_kind kind);
/* The contents of that file; empty if there is none. */
struct pl_span pl_bundle_contents(const struct pl_bundle *b, enum pl_store_kind kind);
/* Adds or replaces a file. RECORD_SIZE. */
PL_CHECKED pl_err pl_bundle_put(struct pl_bundle *b, struct pl_crypto *c, const char *suffix,
                                struct pl_span bytes);
void pl_bundle_remove(struct pl_bundle *b, struct pl_bundled *file); /* NULL allowed */
bool pl_bundle_has(const struct pl_bundle *b,
                   const struct pl_bundled *file); /* with its contents */
bool pl_bundle_equal(const struct pl_bundle *a, const struct pl_bundle *b);
/* Whether it has a descriptor, if only of a key that is being created. */
bool pl_bundle_has_key(const struct pl_bundle *b);
PL_CHECKED pl_err pl_bundle_write(struct pl_wr *out, const struct pl_bundle *b);
/* A payload that is not valid counts as one without files. */
PL_CHECKED pl_err pl_bundle_parse(struct pl_bundle *out, struct pl_crypto *c, struct pl_span text);
/* Whether a file of a record without a key describes an unfinished split of that name. Free a
 * zeroed *out in any case. */
bool pl_bundled_split(struct pl_descriptor *out, const struct pl_bundled *f, const char *name);
/* One file of a payload, as pl_bundle_parse() would find it; empty if there is none. */
struct pl_span pl_payload_file(struct pl_span payload, enum pl_store_kind kind);
/* pl_bundle_has_key() for a payload. */
bool pl_payload_has_key(struct pl_span payload);
/* Leaves of a record that no administrator has written only what cannot make a repair delete,
 * unfreeze or change a policy. Its retirement is replaced by that of `local`, the folder's files,
 * if that is not NULL. */
PL_CHECKED pl_err pl_bundle_distrust(struct pl_bundle *b, struct pl_crypto *c,
                                     const struct pl_bundle *local);
/* For a pinned value. The rest of it is as old as its pin, and must not make a repair act. */
void pl_bundle_keep_lasting(struct pl_bundle *b);

#endif
