/* OpenSSH's private key file (PROTOCOL.key in its sources). */
#include "client/base/material.h"

#include <stdio.h>
#include <string.h>

enum { FIELD_MAX = PL_IMPORT_KEY_FILE_MAX };

static pl_err damaged(void)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "the OpenSSH private key is damaged");
}

static pl_err read_ed25519(struct pl_import_key *key, struct pl_rd *r)
{
    const struct pl_span point = pl_rd_vec(r, FIELD_MAX), pair = pl_rd_vec(r, FIELD_MAX);
    if (pair.n != (size_t)2 * PL_ED25519_SEED_BYTES ||
        !pl_span_eq(point, pl_span_sub(pair, PL_ED25519_SEED_BYTES, PL_ED25519_SEED_BYTES)))
        return damaged();
    return pl_material_store(key, pl_span(pair.p, PL_ED25519_SEED_BYTES), "an OpenSSH private key");
}

static pl_err read_ecdsa(struct pl_import_key *key, struct pl_rd *r)
{
    (void)pl_rd_vec(r, FIELD_MAX); /* the curve's name */
    (void)pl_rd_vec(r, FIELD_MAX); /* the point */
    const pl_err e =
        pl_material_store_scalar(key, pl_rd_vec(r, FIELD_MAX), "an OpenSSH private key");
    return e == PL_OK ? e : damaged();
}

static pl_err read_rsa(struct pl_import_key *key, struct pl_rd *r)
{
    struct pl_rsa_numbers numbers;
    numbers.n = pl_rd_vec(r, FIELD_MAX);
    numbers.e = pl_rd_vec(r, FIELD_MAX);
    numbers.d = pl_rd_vec(r, FIELD_MAX);
    (void)pl_rd_vec(r, FIELD_MAX); /* the inverse of q */
    numbers.p = pl_rd_vec(r, FIELD_MAX);
    numbers.q = pl_rd_vec(r, FIELD_MAX);
    if (r->bad || numbers.d.n == 0)
        return damaged();
    return pl_material_store_rsa(key, &numbers, "an OpenSSH private key");
}

static pl_err expect_algorithm(struct pl_import_key *key, struct pl_span algorithm)
{
    for (enum pl_key_type t = PL_KEY_NONE; t < PL_KEY_TYPE_COUNT; t++) {
        const struct pl_type_row *row = pl_type_row(t);
        if (!row->ssh || !pl_span_is(algorithm, row->ssh))
            continue;
        if (row->family == PL_FAMILY_RSA)
            return key->row->family == PL_FAMILY_RSA ? PL_OK : pl_material_expect(key, "RSA");
        return pl_material_expect_curve(key, pl_span_str(row->curve), PL_LIT(""), row->word);
    }
    char found[40];
    snprintf(found, sizeof(found), "%.*s", (int)algorithm.n, (const char *)algorithm.p);
    return pl_material_unsupported(key, found);
}

static pl_err read_private_section(struct pl_import_key *key, struct pl_span section)
{
    struct pl_rd r = pl_rd(section);
    const uint32_t check = pl_rd_be32(&r), check_again = pl_rd_be32(&r);
    const struct pl_span algorithm = pl_rd_vec(&r, FIELD_MAX);
    if (check != check_again || algorithm.n == 0)
        return damaged();
    if (pl_span_is(algorithm, "ssh-rsa"))
        return read_rsa(key, &r);
    PL_TRY(expect_algorithm(key, algorithm));
    return key->row->family == PL_FAMILY_EC ? read_ecdsa(key, &r) : read_ed25519(key, &r);
}

struct container {
    struct pl_wr blob;
    struct pl_span cipher, public_key, private_section;
};

static void free_container(struct container *c) { pl_wr_free(&c->blob); }

static bool read_container(struct container *out, struct pl_span text)
{
    const struct pl_span magic = PL_LIT("openssh-key-v1\0");
    struct pl_span body =
        pl_span_sub(text, strlen(PL_OPENSSH_BEGIN), text.n - strlen(PL_OPENSSH_BEGIN));
    const struct pl_span end = pl_text_from(body, "-----END ");
    body.n -= end.n;
    out->blob = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (!end.n || !pl_decode_base64(&out->blob, body))
        return false;
    struct pl_rd r = pl_rd(pl_wr_span(&out->blob));
    const bool has_magic = pl_span_eq(pl_rd_bytes(&r, magic.n), magic);
    out->cipher = pl_rd_vec(&r, FIELD_MAX);
    (void)pl_rd_vec(&r, FIELD_MAX); /* the KDF */
    (void)pl_rd_vec(&r, FIELD_MAX); /* its options */
    const uint32_t keys = pl_rd_be32(&r);
    out->public_key = pl_rd_vec(&r, FIELD_MAX);
    out->private_section = pl_rd_vec(&r, FIELD_MAX);
    return has_magic && keys == 1 && out->private_section.n > 0;
}

bool pl_openssh_public(struct pl_wr *out, struct pl_span text)
{
    struct container file PL_CLEANUP(free_container) = {0};
    if (!read_container(&file, text))
        return false;
    pl_wr_bytes(out, file.public_key);
    return !out->bad;
}

pl_err pl_openssh_read(struct pl_import_key *key, struct pl_span text, struct pl_span passphrase)
{
    struct container file PL_CLEANUP(free_container) = {0};
    struct container decrypted PL_CLEANUP(free_container) = {0};
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (!read_container(&file, text))
        return damaged();
    if (pl_span_is(file.cipher, "none"))
        return read_private_section(key, file.private_section);
    /* Decrypting is slow on purpose, so a key of another type is refused first. */
    struct pl_rd public_key = pl_rd(file.public_key);
    PL_TRY(expect_algorithm(key, pl_rd_vec(&public_key, FIELD_MAX)));
    PL_TRY(pl_openssh_decrypt(&plain, pl_wr_span(&file.blob), file.cipher, passphrase));
    text = pl_text_from(pl_wr_span(&plain), PL_OPENSSH_BEGIN);
    if (text.n)
        return read_container(&decrypted, text)
                   ? read_private_section(key, decrypted.private_section)
                   : damaged();
    PL_TRY(pl_pkix_read(key, pl_wr_span(&plain), (struct pl_span){0}));
    key->source = "an OpenSSH private key";
    return PL_OK;
}
