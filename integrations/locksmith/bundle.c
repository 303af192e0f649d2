#include "integrations/locksmith/bundle.h"
#include "integrations/locksmith/primitives.h"

#include "platform/tee/tee.h"

#include <stdlib.h>
#include <string.h>

const char *pl_ls_format_name(enum pl_ls_format format)
{
    static const char *const names[] = {"none", "V0", "ImportedV0", "V1"};
    return names[format];
}

/* The object must have exactly the first n of `names`. */
static pl_err require_fields(json_t *object, const char *const *names, size_t n)
{
    PL_LS_REQUIRE(json_is_object(object), BUNDLE_FORMAT, "expected an object with the field %s",
                  names[0]);
    for (size_t i = 0; i < n; i++)
        PL_LS_REQUIRE(json_object_get(object, names[i]), BUNDLE_FORMAT, "the field %s is missing",
                      names[i]);
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        size_t i = 0;
        while (i < n && strcmp(names[i], json_object_iter_key(it)) != 0)
            i++;
        PL_LS_REQUIRE(i < n, BUNDLE_FORMAT, "the field %.64s is unknown", json_object_iter_key(it));
    }
    return PL_OK;
}

static pl_err check_label(json_t *label)
{
    bool ok = json_is_object(label);
    for (void *it = json_object_iter(label); it; it = json_object_iter_next(label, it))
        ok = ok && json_is_string(json_object_iter_value(it));
    PL_LS_REQUIRE(ok, BUNDLE_FORMAT, "label must be an object of strings");
    return PL_OK;
}

static pl_err read_threshold(size_t *out, json_t *object, size_t holders)
{
    json_int_t threshold = json_integer_value(json_object_get(object, "threshold"));
    PL_LS_REQUIRE(threshold >= 1 && threshold <= (json_int_t)holders, QUORUM_PARAMETERS,
                  "threshold must be between 1 and the number of holders, %zu", holders);
    *out = (size_t)threshold;
    return PL_OK;
}

/* A WebAuthn holder has a certificate too, whose key is kept by a service of Caution's. */
static pl_err read_entries(struct pl_ls_holders *holders, json_t *keyring, bool allow_webauthn)
{
    PL_LS_REQUIRE(json_array_size(keyring), BUNDLE_FORMAT, "keyring must be a non-empty array");
    for (size_t i = 0; i < json_array_size(keyring); i++) {
        json_t *entry = json_array_get(keyring, i), *key = json_object_get(entry, "OpenPGP");
        if (!key && allow_webauthn)
            key = json_object_get(entry, "WebAuthn");
        struct pl_span cert = pl_ls_json_text(json_object_get(key, "cert"));
        PL_LS_REQUIRE(cert.n && json_object_size(entry) == 1, BUNDLE_FORMAT,
                      "keyring[%zu] must be {\"OpenPGP\":{\"cert\":ARMOR}}", i);
        PL_TRY(PL_LS_EXPLAIN(pl_ls_holders_add(holders, cert), "keyring[%zu]", i));
        PL_LS_REQUIRE(holders->n == i + 1, BUNDLE_FORMAT,
                      "keyring[%zu] must contain exactly one certificate", i);
        holders->at[i]->has_passkey = json_object_get(entry, "WebAuthn") != NULL;
    }
    return PL_OK;
}

pl_err pl_ls_parameters_read(struct pl_ls_parameters *out, struct pl_ls_holders *holders,
                             json_t *object, bool generated)
{
    static const char *const fields[] = {"version", "bundle_id", "label",     "threshold",
                                         "max",     "keyring",   "shardfile", "public_key"};
    PL_TRY(require_fields(object, fields, generated ? 8 : 6));
    PL_LS_REQUIRE(pl_span_is(pl_ls_json_text(json_object_get(object, "version")), "V1"),
                  BUNDLE_FORMAT, "version must be \"V1\"");
    PL_LS_REQUIRE(pl_ls_json_to_exact(out->bundle_id, sizeof(out->bundle_id),
                                      json_object_get(object, "bundle_id")),
                  BUNDLE_FORMAT, "bundle_id must be an array of 16 bytes");
    out->label = json_object_get(object, "label");
    PL_TRY(check_label(out->label));
    PL_TRY(read_entries(holders, json_object_get(object, "keyring"), generated));
    PL_LS_REQUIRE(json_integer_value(json_object_get(object, "max")) == (json_int_t)holders->n,
                  QUORUM_PARAMETERS, "max must be the number of holders, %zu", holders->n);
    return read_threshold(&out->threshold, object, holders->n);
}

static pl_err read_v1(struct pl_ls_bundle *b)
{
    static const char *const fields[] = {"data", "necroproof"};
    struct pl_ls_parameters parameters;
    b->format = PL_LS_V1;
    PL_TRY(require_fields(b->document, fields, 2));
    b->data = json_object_get(b->document, "data");
    PL_TRY(pl_ls_parameters_read(&parameters, &b->holders, b->data, true));
    b->threshold = parameters.threshold;
    b->proof = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    PL_LS_REQUIRE(pl_ls_json_to_bytes(&b->proof, json_object_get(b->document, "necroproof")),
                  BUNDLE_FORMAT, "necroproof must be an array of at most %d bytes",
                  PL_TEE_EVIDENCE_MAX);
    return PL_OK;
}

static pl_err check_v0(json_t *data)
{
    uint8_t stated[32], actual[32];
    const struct pl_span keyring = pl_ls_json_text(json_object_get(data, "keyring"));
    PL_LS_REQUIRE(keyring.n, BUNDLE_FORMAT, "keyring must be an armored text");
    PL_TRY(check_label(json_object_get(data, "label")));
    pl_ls_sha256(actual, &keyring, 1);
    PL_LS_REQUIRE(
        pl_ls_json_to_exact(stated, sizeof(stated), json_object_get(data, "keyring_hash")) &&
            memcmp(stated, actual, sizeof(actual)) == 0,
        BUNDLE_FORMAT, "keyring_hash is not the SHA-256 of keyring; restore the original file");
    return PL_OK;
}

static pl_err read_v0(struct pl_ls_bundle *b)
{
    b->format = PL_LS_V0;
    b->data = b->document;
    PL_TRY(check_v0(b->data));
    const struct pl_span keyring = pl_ls_json_text(json_object_get(b->data, "keyring"));
    return PL_LS_EXPLAIN(pl_ls_holders_add(&b->holders, keyring), "keyring");
}

static pl_err read_imported(struct pl_ls_bundle *b)
{
    static const char *const fields[] = {"format", "original", "threshold", "keyring"};
    b->format = PL_LS_IMPORTED_V0;
    PL_LS_REQUIRE(pl_span_is(pl_ls_json_text(json_object_get(b->document, "format")), "ImportedV0"),
                  BUNDLE_FORMAT, "format must be \"ImportedV0\"");
    PL_TRY(require_fields(b->document, fields, 4));
    b->data = json_object_get(b->document, "original");
    PL_TRY(PL_LS_EXPLAIN(check_v0(b->data), "original"));
    PL_TRY(read_entries(&b->holders, json_object_get(b->document, "keyring"), false));
    return read_threshold(&b->threshold, b->document, b->holders.n);
}

static pl_err read_shardfile(struct pl_ls_bundle *b)
{
    const struct pl_ls_shardfile *s = &b->shardfile;
    PL_TRY(pl_ls_shardfile_parse(&b->shardfile,
                                 pl_ls_json_text(json_object_get(b->data, "shardfile"))));
    PL_LS_REQUIRE(s->messages == b->holders.n + 1, BUNDLE_FORMAT,
                  "it has %zu shards for %zu holders", s->messages - 1, b->holders.n);
    if (!b->threshold)
        b->threshold = s->threshold;
    PL_LS_REQUIRE(!s->threshold || s->threshold == b->threshold, BUNDLE_FORMAT,
                  "its threshold is %zu, but the bundle's is %zu", s->threshold, b->threshold);
    return PL_OK;
}

static pl_err read_public_key(struct pl_ls_bundle *b)
{
    struct pl_pgp_cert cert PL_CLEANUP(pl_pgp_cert_free) = {0};
    struct pl_span first;
    b->public_armor = pl_ls_json_text(json_object_get(b->data, "public_key"));
    PL_TRY(pl_pgp_dearmor(&b->public_key, b->public_armor));
    struct pl_span rest = pl_wr_span(&b->public_key);
    PL_TRY(pl_pgp_next_cert(&first, &rest));
    PL_LS_REQUIRE(!rest.n, BUNDLE_FORMAT, "it must contain exactly one certificate");
    PL_TRY(pl_pgp_cert_load(&cert, first));
    memcpy(b->fingerprint, cert.key[0].fingerprint, sizeof(b->fingerprint));
    return PL_OK;
}

/* The form is chosen by its marker fields alone, so a damaged V1 is never read as V0. */
static pl_err read_bundle(struct pl_ls_bundle *b, struct pl_span text)
{
    PL_TRY(pl_ls_json_parse(&b->document, text));
    if (json_object_get(b->document, "data") || json_object_get(b->document, "version"))
        PL_TRY(read_v1(b));
    else if (json_object_get(b->document, "format"))
        PL_TRY(read_imported(b));
    else
        PL_TRY(read_v0(b));
    PL_TRY(PL_LS_EXPLAIN(read_shardfile(b), "shardfile"));
    PL_TRY(PL_LS_EXPLAIN(read_public_key(b), "public_key"));
    return pl_ls_cbor_hash(b->hash, b->data);
}

pl_err pl_ls_bundle_parse(struct pl_ls_bundle **out, struct pl_span text)
{
    *out = calloc(1, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    pl_err e = read_bundle(*out, text);
    if (e != PL_OK)
        pl_ls_bundle_free(out);
    return e;
}

void pl_ls_bundle_free(struct pl_ls_bundle **bundle)
{
    struct pl_ls_bundle *b = *bundle;
    if (!b)
        return;
    json_decref(b->document);
    pl_ls_holders_free(&b->holders);
    pl_ls_shardfile_free(&b->shardfile);
    pl_wr_free(&b->public_key);
    pl_wr_free(&b->proof);
    free(b);
    *bundle = NULL;
}
