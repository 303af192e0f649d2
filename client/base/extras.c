/* What a key file has beside its key. Certificates are kept, and everything else is named. */
#include "client/base/material.h"
#include "private/creation.h"

#include <stdio.h>
#include <string.h>

/* Longer text may be a part of a key, and is never shown. */
enum { NAME_SHOWN_MAX = 24 };

bool pl_import_key_has_certificates(const struct pl_import_key *key)
{
    return key->certificates.n > 0;
}

const char *pl_import_key_left_out(const struct pl_import_key *key) { return key->left_out; }

void pl_material_leave_out(struct pl_import_key *key, const char *kind, struct pl_span name)
{
    char item[PL_LEFT_OUT_BYTES];
    const size_t used = strlen(key->left_out), room = sizeof(key->left_out) - used;
    if (name.n > NAME_SHOWN_MAX)
        name = PL_LIT("with a long name");
    snprintf(item, sizeof(item), "%s%s%.*s", kind, name.n ? " " : "", (int)name.n,
             name.n ? (const char *)name.p : "");
    const char *list = key->left_out;
    for (struct pl_span listed; pl_text_item(&listed, &list, ",");)
        if (pl_span_is(pl_trimmed(listed), item))
            return;
    snprintf(key->left_out + used, room, "%s%.*s", used ? ", " : "", (int)room, item);
}

/* A certificate begins with its signed part, and then has an algorithm and a signature. Returns
 * its length, or 0. Nothing else may pass, since certificates are not kept secret. */
static size_t certificate_bytes(struct pl_span der)
{
    struct pl_rd all = pl_rd(der), r = pl_rd(pl_der(&all, PL_DER_SEQ));
    (void)pl_der(&r, PL_DER_SEQ);
    (void)pl_der(&r, PL_DER_SEQ);
    (void)pl_der(&r, PL_DER_BITS);
    return !all.bad && pl_rd_end(&r) == PL_OK ? der.n - pl_rd_left(&all) : 0;
}

void pl_material_add_certificate(struct pl_import_key *key, struct pl_span der)
{
    const size_t n = certificate_bytes(der);
    if (n)
        pl_wr_bytes(&key->certificates, pl_span_sub(der, 0, n));
    else
        pl_material_leave_out(key, "a damaged certificate", PL_LIT(""));
}

static bool is_among(struct pl_span word, const char *list)
{
    for (struct pl_span item; pl_text_item(&item, &list, ",");)
        if (pl_span_eq(item, word))
            return true;
    return false;
}

static struct pl_span text_before(struct pl_span text, const char *word)
{
    return pl_span_sub(text, 0, text.n - pl_text_from(text, word).n);
}

/* `block` starts with the line that has this label. */
static void read_pem_certificate(struct pl_import_key *key, struct pl_span block,
                                 struct pl_span label)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_IMPORT_KEY_FILE_MAX);
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    char name[NAME_SHOWN_MAX + 1];
    size_t n = 0;
    snprintf(name, sizeof(name), "%.*s", (int)label.n, (const char *)label.p);
    pl_wr_bytes(&text, block);
    pl_input_pem(&text, name);
    struct pl_span plain = pl_wr_span(&text);
    if (!pl_wr_take(&der, block.n) || pl_unpem(der.p, der.n, &n, &plain, name) != PL_OK)
        n = 0;
    pl_material_add_certificate(key, pl_span(der.p, n));
}

void pl_material_read_pem_extras(struct pl_import_key *key, struct pl_span text)
{
    static const char begin[] = "-----BEGIN ";
    const size_t skip = sizeof(begin) - 1;
    const char *own = key->is_public ? "PUBLIC KEY" : "PRIVATE KEY";
    if (pl_text_from(text, begin).n && pl_text_from(text, "\"kty\"").n)
        pl_material_leave_out(key, "a JSON Web Key", PL_LIT(""));
    while ((text = pl_text_from(text, begin)).n) {
        const struct pl_span rest = pl_span_sub(text, skip, text.n - skip);
        const struct pl_span label = text_before(rest, "-----");
        if (is_among(label, "CERTIFICATE,X509 CERTIFICATE,TRUSTED CERTIFICATE"))
            read_pem_certificate(key, pl_span_sub(text, 0, skip + text_before(rest, begin).n),
                                 label);
        else if (!pl_text_from(label, own).n && !pl_span_is(label, "EC PARAMETERS"))
            pl_material_leave_out(key, "the PEM block", label);
        text = rest;
    }
}

void pl_material_read_der_extras(struct pl_import_key *key, struct pl_span der)
{
    struct pl_rd r = pl_rd(der);
    while (!pl_input_is_der(der)) {
        (void)pl_der(&r, PL_DER_SEQ);
        if (r.bad)
            return;
        der = pl_span_sub(der, der.n - pl_rd_left(&r), pl_rd_left(&r));
        if (!certificate_bytes(der)) {
            pl_material_leave_out(key, "the data after the key", PL_LIT(""));
            return;
        }
        pl_material_add_certificate(key, der);
    }
}

/* RFC 7517 section 4.7: an array of certificates in base64. */
static void read_x5c(struct pl_import_key *key, struct pl_span array)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_json j;
    struct pl_span item;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item); der.n = 0) {
        pl_wr_bytes(&der, item);
        pl_input_binary(&der);
        pl_material_add_certificate(key, pl_wr_span(&der));
    }
    if (pl_json_end(&j) != PL_OK)
        pl_material_leave_out(key, "the field", PL_LIT("x5c"));
}

void pl_material_read_jwk_extras(struct pl_import_key *key, struct pl_span jwk)
{
    const bool is_akp = key->row->family == PL_FAMILY_ML_DSA;
    struct pl_json j;
    struct pl_span name, value;
    pl_json_init(&j, jwk);
    for (pl_json_object(&j); pl_json_key(&j, &name) && pl_json_raw(&j, &value);) {
        if (pl_span_is(name, "x5c"))
            read_x5c(key, value);
        else if (!is_among(name, "kty,crv,x,y,d,n,e,p,q,dp,dq,qi,k") &&
                 !(is_akp && is_among(name, "alg,pub,priv")))
            pl_material_leave_out(key, "the field", name);
    }
}
