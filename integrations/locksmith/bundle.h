/* Quorum bundles in the three forms of Caution's Key Services: V0, ImportedV0 and V1. A bundle
 * contains no secret in the clear. pleiad-secret(1) describes the fields. */
#ifndef PL_LOCKSMITH_BUNDLE_H
#define PL_LOCKSMITH_BUNDLE_H

#include "integrations/locksmith/shardfile.h"

#include <jansson.h>

enum pl_ls_format { PL_LS_V0 = 1, PL_LS_IMPORTED_V0, PL_LS_V1 };
enum { PL_LS_BUNDLE_ID_BYTES = 16 };

/* Read-only. JSON values and spans belong to the bundle. */
struct pl_ls_bundle {
    enum pl_ls_format format;
    json_t *document;
    json_t *data; /* the object with label, shardfile and public_key */
    struct pl_ls_holders holders;
    size_t threshold; /* 0 if only the encrypted metadata states it */
    struct pl_ls_shardfile shardfile;
    struct pl_span public_armor;
    struct pl_wr public_key; /* binary */
    char fingerprint[PL_PGP_FINGERPRINT_TEXT];
    uint8_t hash[32];   /* SHA-256 of the canonical CBOR of `data` */
    struct pl_wr proof; /* V1 only; not verified here */
};

/* Parses and cross-checks a bundle. BUNDLE_FORMAT and the PGP_ errors name the field. *out is NULL
 * after an error. */
PL_CHECKED pl_err pl_ls_bundle_parse(struct pl_ls_bundle **out, struct pl_span text);
void pl_ls_bundle_free(struct pl_ls_bundle **bundle); /* NULL allowed; sets it to NULL */
const char *pl_ls_format_name(enum pl_ls_format format);
/* SHA-256 of a value's CBOR encoding, with definite lengths and keys sorted by length and bytes. */
PL_CHECKED pl_err pl_ls_cbor_hash(uint8_t out[static 32], json_t *value);

/* JSON helpers (json.c). Byte strings are arrays of integers. */
PL_CHECKED pl_err pl_ls_json_parse(json_t **out, struct pl_span text);
PL_CHECKED pl_err pl_ls_json_dump(struct pl_wr *out, const json_t *value);
void pl_ls_json_free(json_t **value);
json_t *pl_ls_json_from_bytes(struct pl_span bytes);
bool pl_ls_json_to_bytes(struct pl_wr *out, const json_t *array);
bool pl_ls_json_to_exact(uint8_t *out, size_t n, const json_t *array);
struct pl_span pl_ls_json_text(const json_t *string); /* empty for any other value */

/* The parameters of a V1 bundle, which a request to the keymaker has too. */
struct pl_ls_parameters {
    uint8_t bundle_id[PL_LS_BUNDLE_ID_BYTES];
    json_t *label; /* borrowed */
    size_t threshold;
};
/* Reads version, bundle_id, label, threshold, max and keyring from `object`, which may have only
 * these fields and, if `generated`, shardfile and public_key. */
PL_CHECKED pl_err pl_ls_parameters_read(struct pl_ls_parameters *out, struct pl_ls_holders *holders,
                                        json_t *object, bool generated);

/* Generation (generate.c). */
struct pl_tee_device;
/* Makes a request to the keymaker with a random bundle id. */
PL_CHECKED pl_err pl_ls_request_new(json_t **out, const struct pl_ls_quorum *quorum, json_t *label);
struct pl_ls_recipe {
    struct pl_ls_quorum quorum;
    json_t *label;             /* for V0 */
    json_t *request;           /* for V1; NULL makes a V0 bundle */
    struct pl_tee_device *tee; /* for V1: provides the proof */
    const uint8_t *root;       /* NULL: generate one */
    struct pl_span public_key; /* with `root`: the armored certificate to keep */
};
/* Checks the quorum, and writes the bundle's JSON into a new writer that the caller frees. A
 * generated root is wiped before this returns. */
PL_CHECKED pl_err pl_ls_bundle_generate(struct pl_wr *out, const struct pl_ls_recipe *recipe);

#endif
