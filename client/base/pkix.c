/* Keys in PEM and DER, decoded by OpenSSL. */
#include "client/base/material.h"

#include <openssl/core_names.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <string.h>

#define NEEDS_ML_DSA                                                                               \
    "reading an ML-DSA private key needs OpenSSL 3.5 or later; with this one, give its seed in "   \
    "hex"

struct passphrase {
    struct pl_span text;
    bool asked;
    bool opened;                  /* a PKCS#12 file's MAC matches */
    int keys;                     /* in that file */
    struct pl_import_key *extras; /* receives what else that file has */
};

static void free_pkey(EVP_PKEY **p) { EVP_PKEY_free(*p); }

static int give_passphrase(char *out, int cap, int writing, void *arg)
{
    struct passphrase *p = arg;
    (void)writing;
    p->asked = true;
    if (p->text.n == 0 || p->text.n > (size_t)cap)
        return -1;
    memcpy(out, p->text.p, p->text.n);
    return (int)p->text.n;
}

/* The PEM functions skip other blocks, such as certificates and EC PARAMETERS. */
static EVP_PKEY *decode_pem(struct pl_span text, bool is_private, struct passphrase *p)
{
    BIO *in = BIO_new_mem_buf(text.p, (int)text.n);
    EVP_PKEY *key = NULL;
    if (in && is_private)
        key = PEM_read_bio_PrivateKey(in, NULL, give_passphrase, p);
    else if (in)
        key = PEM_read_bio_PUBKEY(in, NULL, give_passphrase, p);
    BIO_free(in);
    return key;
}

/* An empty passphrase has two encodings. */
static bool has_passphrase(PKCS12 *bag, const char *text)
{
    return PKCS12_verify_mac(bag, text, -1) == 1 ||
           (!*text && PKCS12_verify_mac(bag, NULL, 0) == 1);
}

static void take_extra(struct pl_import_key *key, const PKCS12_SAFEBAG *bag)
{
    const int kind = PKCS12_SAFEBAG_get_nid(bag);
    if (kind == NID_crlBag)
        pl_material_leave_out(key, "a certificate revocation list", PL_LIT(""));
    if (kind != NID_certBag)
        return;
    X509 *certificate = PKCS12_SAFEBAG_get1_cert(bag);
    uint8_t *der = NULL;
    const int n = certificate ? i2d_X509(certificate, &der) : 0;
    pl_material_add_certificate(key, pl_span(der, n > 0 ? (size_t)n : 0));
    OPENSSL_free(der);
    X509_free(certificate);
}

/* Takes the extras, and counts the keys. Nested bags, which no common program writes, each count as
 * a key. */
static int read_bags(struct pl_import_key *extras, const STACK_OF(PKCS12_SAFEBAG) * bags)
{
    int n = 0;
    for (int i = 0; i < sk_PKCS12_SAFEBAG_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        const int kind = PKCS12_SAFEBAG_get_nid(bag);
        take_extra(extras, bag);
        n += kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag || kind == NID_secretBag;
        if (kind == NID_safeContentsBag)
            n += sk_PKCS12_SAFEBAG_num(PKCS12_SAFEBAG_get0_safes(bag));
    }
    return n;
}

/* PKCS12_parse() returns the first key, and does not report others. */
static int read_safes(struct pl_import_key *extras, const PKCS12 *store, const char *passphrase)
{
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(store);
    int n = 0;
    for (int i = 0; i < sk_PKCS7_num(safes); i++) {
        PKCS7 *safe = sk_PKCS7_value(safes, i);
        STACK_OF(PKCS12_SAFEBAG) *bags = PKCS7_type_is_data(safe)
                                             ? PKCS12_unpack_p7data(safe)
                                             : PKCS12_unpack_p7encdata(safe, passphrase, -1);
        if (!bags && !*passphrase)
            bags = PKCS12_unpack_p7encdata(safe, NULL, 0);
        n += read_bags(extras, bags);
        sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    return n;
}

static EVP_PKEY *decode_pkcs12(struct pl_span der, struct passphrase *p)
{
    char text[PEM_BUFSIZE + 1] = "";
    EVP_PKEY *key = NULL;
    PKCS12 *bag = d2i_PKCS12(NULL, &der.p, (long)der.n);
    const bool has_mac = bag && PKCS12_mac_present(bag);
    /* OpenSSL uses a passphrase only if it matches a MAC, so a file without one gets one. */
    if (bag && !PKCS12_parse(bag, text, &key, NULL, NULL) && !has_passphrase(bag, "") &&
        give_passphrase(text, PEM_BUFSIZE, 0, p) > 0 &&
        (has_mac || PKCS12_set_mac(bag, text, -1, NULL, 0, 1, NULL)))
        (void)PKCS12_parse(bag, text, &key, NULL, NULL);
    p->opened = has_mac && has_passphrase(bag, text);
    p->keys = key ? read_safes(p->extras, bag, text) : 0;
    PKCS12_free(bag);
    pl_wipe(text, sizeof(text));
    return key;
}

static EVP_PKEY *decode_der(struct pl_span der, bool is_private, struct passphrase *p)
{
    EVP_PKEY *key = NULL;
    if (!is_private)
        return d2i_PUBKEY(NULL, &der.p, (long)der.n);
    if ((key = decode_pkcs12(der, p)) || p->asked || p->opened)
        return key;
    OSSL_DECODER_CTX *ctx =
        OSSL_DECODER_CTX_new_for_pkey(&key, "DER", NULL, NULL, EVP_PKEY_KEYPAIR, NULL, NULL);
    if (ctx && OSSL_DECODER_CTX_set_pem_password_cb(ctx, give_passphrase, p))
        OSSL_DECODER_from_data(ctx, &der.p, &der.n);
    OSSL_DECODER_CTX_free(ctx);
    return key;
}

static pl_err expect_type(struct pl_import_key *key, const EVP_PKEY *pkey)
{
    char group[64];
    uint8_t oid[32], *at = oid;
    const bool named =
        EVP_PKEY_is_a(pkey, "EC") && EVP_PKEY_get_group_name(pkey, group, sizeof(group), NULL);
    const char *name = named ? group : EVP_PKEY_get0_type_name(pkey);
    const int known = EVP_PKEY_get_base_id(pkey); /* newer algorithms have only a name */
    const ASN1_OBJECT *id = OBJ_nid2obj(name && (named || known <= 0) ? OBJ_txt2nid(name) : known);
    if (i2d_ASN1_OBJECT(id, NULL) <= (int)sizeof(oid))
        i2d_ASN1_OBJECT(id, &at);
    return pl_material_expect_curve(key, PL_LIT(""), pl_span(oid, (size_t)(at - oid)),
                                    name ? name : "an unsupported type");
}

static bool take_private(struct pl_import_key *key, const EVP_PKEY *pkey)
{
    BIGNUM *scalar = NULL;
    key->n = key->row->raw_max;
    if (key->row->family == PL_FAMILY_OKP)
        return EVP_PKEY_get_raw_private_key(pkey, key->raw, &key->n) == 1;
    if (key->row->family == PL_FAMILY_ML_DSA)
        return EVP_PKEY_get_octet_string_param(pkey, "seed", key->raw, key->n, &key->n) == 1 &&
               key->n == key->row->raw_max;
    const bool ok = EVP_PKEY_get_bn_param(pkey, OSSL_PKEY_PARAM_PRIV_KEY, &scalar) == 1 &&
                    BN_bn2binpad(scalar, key->raw, (int)key->n) > 0;
    BN_clear_free(scalar);
    return ok;
}

/* A vault takes a named curve and an uncompressed point only. */
static bool take_public(struct pl_import_key *key, EVP_PKEY *pkey)
{
    uint8_t *at = key->raw;
    if (key->row->family == PL_FAMILY_EC &&
        !(EVP_PKEY_set_utf8_string_param(pkey, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
                                         "uncompressed") &&
          EVP_PKEY_set_utf8_string_param(pkey, OSSL_PKEY_PARAM_EC_ENCODING, "named_curve")))
        return false;
    const int n = i2d_PUBKEY(pkey, NULL);
    if (n <= 0 || (size_t)n > sizeof(key->raw))
        return false;
    key->n = (size_t)n;
    return i2d_PUBKEY(pkey, &at) == n;
}

static pl_err take_rsa(struct pl_import_key *key, const EVP_PKEY *pkey, const char *source)
{
    static const char *const names[] = {OSSL_PKEY_PARAM_RSA_N, OSSL_PKEY_PARAM_RSA_E,
                                        OSSL_PKEY_PARAM_RSA_D, OSSL_PKEY_PARAM_RSA_FACTOR1,
                                        OSSL_PKEY_PARAM_RSA_FACTOR2};
    enum { NUMBERS = sizeof(names) / sizeof(*names) };
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(NUMBERS * PL_IMPORT_KEY_FILE_MAX);
    struct pl_span v[NUMBERS] = {0};
    const size_t room = (size_t)EVP_PKEY_get_size(pkey);
    PL_REQUIRE(pl_wr_take(&bytes, NUMBERS * room), NO_MEMORY);
    for (size_t i = 0; i < NUMBERS; i++) {
        BIGNUM *number = NULL;
        if (EVP_PKEY_get_bn_param(pkey, names[i], &number) != 1)
            continue;
        const bool fits = BN_bn2binpad(number, bytes.p + i * room, (int)room) > 0;
        BN_clear_free(number);
        if (!fits)
            return pl_hsm_explain(PL_FAIL(KEY_VALUE), "one of its numbers exceeds the modulus");
        v[i] = pl_span(bytes.p + i * room, room);
    }
    return pl_material_store_rsa(key, &(struct pl_rsa_numbers){v[0], v[1], v[2], v[3], v[4]},
                                 source);
}

static pl_err mismatch(void)
{
    return pl_hsm_explain(PL_FAIL(KEY_VALUE),
                          "the private key does not match the public key beside it");
}

static bool halves_match(EVP_PKEY *pkey)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, pkey, NULL);
    const bool match = ctx && EVP_PKEY_pairwise_check(ctx) == 1;
    EVP_PKEY_CTX_free(ctx);
    return match;
}

static bool has_scalar(EVP_PKEY *public_key, const struct pl_import_key *key)
{
    uint8_t native[PL_KEY_SECRET_MAX];
    EVP_PKEY *pair PL_CLEANUP(free_pkey) = NULL;
    OSSL_PARAM *stated = NULL, *all = NULL;
    const OSSL_PARAM secret[] = {OSSL_PARAM_BN(OSSL_PKEY_PARAM_PRIV_KEY, native, key->n),
                                 OSSL_PARAM_END};
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, public_key, NULL);
    BIGNUM *scalar = BN_bin2bn(key->raw, (int)key->n, NULL);
    if (scalar && BN_bn2nativepad(scalar, native, (int)key->n) > 0 &&
        EVP_PKEY_todata(public_key, EVP_PKEY_PUBLIC_KEY, &stated) == 1)
        all = OSSL_PARAM_merge(stated, secret);
    const bool match = ctx && all && EVP_PKEY_fromdata_init(ctx) == 1 &&
                       EVP_PKEY_fromdata(ctx, &pair, EVP_PKEY_KEYPAIR, all) == 1 &&
                       halves_match(pair);
    pl_wipe(native, sizeof(native));
    BN_clear_free(scalar);
    OSSL_PARAM_free(all);
    OSSL_PARAM_free(stated);
    EVP_PKEY_CTX_free(ctx);
    return match;
}

pl_err pl_pkix_check_pair(const struct pl_import_key *key, struct pl_span pub)
{
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_KEY_PUBLIC_MAX);
    EVP_PKEY *stated PL_CLEANUP(free_pkey) = NULL;
    EVP_PKEY *own PL_CLEANUP(free_pkey) = NULL;
    const bool ec = key->row->family == PL_FAMILY_EC;
    if (pl_public_to_spki(&spki, key->row, pub) == PL_OK)
        stated = d2i_PUBKEY(NULL, &(const uint8_t *){spki.p}, (long)spki.n);
    if (stated && !ec)
        own = EVP_PKEY_new_raw_private_key(EVP_PKEY_get_base_id(stated), NULL, key->raw, key->n);
    const bool match =
        ec ? stated && has_scalar(stated, key) : own && EVP_PKEY_eq(own, stated) == 1;
    ERR_clear_error();
    return match ? PL_OK : mismatch();
}

static bool has_private_key(const EVP_PKEY *pkey)
{
    size_t n = 0;
    return EVP_PKEY_get_octet_string_param(pkey, OSSL_PKEY_PARAM_PRIV_KEY, NULL, 0, &n) == 1 &&
           n > 0;
}

static pl_err take(struct pl_import_key *key, EVP_PKEY *pkey, const char *source)
{
    const bool only_pss = EVP_PKEY_is_a(pkey, "RSA-PSS");
    if (only_pss)
        pl_material_leave_out(key, "the key's restriction to RSA-PSS", PL_LIT(""));
    if (only_pss || EVP_PKEY_is_a(pkey, "RSA"))
        return take_rsa(key, pkey, source);
    PL_TRY(expect_type(key, pkey));
    key->source = source;
    if (take_private(key, pkey))
        return halves_match(pkey) ? PL_OK : mismatch();
    if (key->row->family == PL_FAMILY_ML_DSA && has_private_key(pkey))
        return pl_hsm_explain(PL_FAIL(KEY_VALUE), "it is an expanded ML-DSA key without its seed, "
                                                  "which a vault needs; export it with the seed");
    key->is_public = true;
    key->source = "a public key, which can only verify";
    PL_REQUIRE(take_public(key, pkey), IMPORT_KEY_FILE);
    return PL_OK;
}

static bool is_certificate(struct pl_span file)
{
    X509 *certificate = d2i_X509(NULL, &(const uint8_t *){file.p}, (long)file.n);
    const bool found = certificate || pl_text_from(file, "-----BEGIN CERTIFICATE-----").n;
    X509_free(certificate);
    return found;
}

static bool knows_ml_dsa(void) { return OBJ_txt2nid("ML-DSA-65") != NID_undef; }

static pl_err explain_absence(const struct pl_import_key *key, struct pl_span file,
                              const struct passphrase *p)
{
    const char *why = "no intact private or public key is in it";
    if (p->asked && key->row->family == PL_FAMILY_ML_DSA && !knows_ml_dsa())
        return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), NEEDS_ML_DSA);
    PL_REQUIRE(!p->asked || p->opened, IMPORT_PASSPHRASE);
    if (p->opened)
        why = "the PKCS#12 file opens, but has no private key, or uses a cipher that this OpenSSL "
              "lacks";
    else if (pl_text_from(file, "CERTIFICATE REQUEST-----").n && !pl_text_from(file, " KEY-----").n)
        why = "it is a certificate request; give the private key";
    else if (pl_span_starts(pl_trimmed(file), "-----BEGIN PKCS7"))
        why = "it is a PKCS#7 file, which has only certificates; give the private key";
    else if (!pl_text_from(file, "PRIVATE KEY-----").n && is_certificate(file))
        why = "it is a certificate; give the private key, or the output of `openssl x509 -pubkey` "
              "for a key that only verifies";
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "%s", why);
}

/* OpenSSL before 3.5 cannot decode ML-DSA. A public key needs no library, and a private one gets
 * its true cause. Returns `otherwise` for any other file. */
static pl_err read_ml_dsa(struct pl_import_key *key, struct pl_span file, pl_err otherwise)
{
    const struct pl_type_row *row = pl_type_row(PL_KEY_ML_DSA_65);
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    uint8_t pub[PL_KEY_PUBLIC_MAX], *room = pl_wr_take(&der, file.n);
    struct pl_span block = pl_text_from(file, "-----BEGIN PRIVATE KEY");
    const char *label = block.n ? "PRIVATE KEY" : "PUBLIC KEY";
    size_t n = 0;
    block = block.n ? block : pl_text_from(file, "-----BEGIN ");
    if (room && block.n && pl_unpem(room, file.n, &n, &block, label) == PL_OK)
        file = pl_span(room, n);
    if (pl_public_from_spki(pub, row, file) == PL_OK) {
        pl_hsm_enter();
        PL_TRY(pl_material_expect(key, row->word));
        return pl_material_store_public(key, PL_ARR(pub));
    }
    struct pl_rd all = pl_rd(file), info = pl_rd(pl_der(&all, PL_DER_SEQ));
    (void)pl_der_uint(&info);
    if (!pl_span_eq(pl_der(&info, PL_DER_SEQ), pl_type_oid(row)))
        return otherwise;
    PL_TRY(pl_material_expect(key, row->word));
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "%s",
                          knows_ml_dsa() ? "the ML-DSA key is damaged" : NEEDS_ML_DSA);
}

/* Writes version 1 of a key in PKCS#8 version 2 (RFC 5958), which OpenSSL 3.0 cannot decode, and
 * finds the public key. Older releases of Rust's ring wrap that in an explicit tag. */
static bool downgrade(struct pl_wr *out, struct pl_span *out_public, struct pl_span der)
{
    enum { IMPLICIT_PUBLIC = 0x81, EXPLICIT_PUBLIC = PL_DER_CTX | 1 };
    struct pl_rd all = pl_rd(der), r = pl_rd(pl_der(&all, PL_DER_SEQ));
    const uint64_t version = pl_der_u64(&r);
    const size_t opened = pl_der_open(out, PL_DER_SEQ);
    pl_der_put_u64(out, 0);
    pl_der_put(out, PL_DER_SEQ, pl_der(&r, PL_DER_SEQ));
    pl_der_put(out, PL_DER_OCTETS, pl_der(&r, PL_DER_OCTETS));
    pl_der_close(out, opened);
    if (pl_der_next_is(&r, PL_DER_CTX))
        (void)pl_der(&r, PL_DER_CTX); /* attributes */
    const bool wrapped = pl_der_next_is(&r, EXPLICIT_PUBLIC);
    struct pl_rd inner = pl_rd(pl_der(&r, wrapped ? EXPLICIT_PUBLIC : IMPLICIT_PUBLIC));
    *out_public = wrapped ? pl_der(&inner, PL_DER_BITS) : pl_rd_bytes(&inner, pl_rd_left(&inner));
    return version == 1 && pl_rd_end(&r) == PL_OK && !out->bad && out_public->n > 1;
}

/* Replaces an EncryptedPrivateKeyInfo with its contents, if the passphrase opens it. */
static void decrypt_pkcs8(struct pl_wr *der, struct pl_span passphrase)
{
    X509_SIG *info = d2i_X509_SIG(NULL, &(const uint8_t *){der->p}, (long)der->n);
    const X509_ALGOR *how = NULL;
    const ASN1_OCTET_STRING *sealed = NULL;
    uint8_t *plain = NULL;
    int n = 0;
    if (info)
        X509_SIG_get0(info, &how, &sealed);
    if (info && PKCS12_pbe_crypt(how, (const char *)passphrase.p, (int)passphrase.n,
                                 ASN1_STRING_get0_data(sealed), ASN1_STRING_length(sealed), &plain,
                                 &n, 0)) {
        der->n = 0;
        pl_wr_bytes(der, pl_span(plain, (size_t)n));
        OPENSSL_clear_free(plain, (size_t)n);
    }
    X509_SIG_free(info);
}

/* Returns NULL for any other file. */
static pl_err read_version_2(struct pl_import_key *key, struct pl_span file,
                             const struct passphrase *p)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_IMPORT_KEY_FILE_MAX);
    struct pl_wr older PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_span bits = {0};
    pl_wr_bytes(&der, file);
    pl_input_pem(&der, p->asked ? "ENCRYPTED PRIVATE KEY" : "PRIVATE KEY");
    pl_input_binary(&der);
    if (p->asked && p->text.n)
        decrypt_pkcs8(&der, p->text);
    if (!downgrade(&older, &bits, pl_wr_span(&der)))
        return NULL;
    EVP_PKEY *pkey PL_CLEANUP(free_pkey) =
        decode_der(pl_wr_span(&older), true, &(struct passphrase){.extras = key});
    if (!pkey)
        return NULL;
    PL_TRY(take(key, pkey, "a private key in PKCS#8 version 2"));
    /* The other families have their public key inside the private one, where take() checks it. */
    return key->row->family == PL_FAMILY_OKP
               ? pl_pkix_check_pair(key, pl_span_sub(bits, 1, bits.n - 1))
               : PL_OK;
}

/* Whether the first DER value is followed by another private key. */
static bool has_second_key(struct pl_span der)
{
    struct pl_rd r = pl_rd(der);
    (void)pl_der(&r, PL_DER_SEQ);
    while (!r.bad && pl_der_next_is(&r, PL_DER_SEQ)) {
        struct pl_rd next = pl_rd(pl_der(&r, PL_DER_SEQ));
        if (pl_der_next_is(&next, PL_DER_INT) ||
            (pl_der(&next, PL_DER_SEQ).n && pl_der_next_is(&next, PL_DER_OCTETS)))
            return true;
    }
    return false;
}

static pl_err read_key(struct pl_import_key *key, struct pl_span file, struct passphrase *p)
{
    const bool pem = pl_text_from(file, "-----BEGIN ").n > 0;
    EVP_PKEY *(*decode)(struct pl_span, bool, struct passphrase *) = pem ? decode_pem : decode_der;
    EVP_PKEY *pkey PL_CLEANUP(free_pkey) = decode(file, true, p);
    if (!pem && has_second_key(file))
        return pl_material_several();
    if (p->keys > 1)
        return pl_hsm_explain(
            PL_FAIL(IMPORT_KEY_FILE),
            "the keystore holds %d keys; copy the one that you want with `keytool -importkeystore "
            "-srckeystore FILE -srcalias ALIAS -destkeystore NEW.p12`",
            p->keys);
    /* A key that OpenSSL has decrypted is not worth a second key derivation. */
    const pl_err newer = pkey && p->asked ? NULL : read_version_2(key, file, p);
    if (newer)
        return newer;
    /* A damaged private key must not turn into the public key that follows it. */
    if (!pkey && !p->asked && !pl_text_from(file, "PRIVATE KEY-----").n)
        pkey = decode(file, false, p);
    if (!pkey)
        return read_ml_dsa(key, file, explain_absence(key, file, p));
    return take(key, pkey, pem ? "a PEM private key" : "a DER private key");
}

static void free_ui_data(void *method, void *data, CRYPTO_EX_DATA *all, int index, long number,
                         void *arg)
{
    (void)method, (void)all, (void)index, (void)number, (void)arg;
    OPENSSL_free(data);
}

/* Older programs encrypt with RC2, RC4 or DES, which OpenSSL 3 keeps in its legacy provider. That
 * is loaded into a library context of its own, which only this thread uses, and only for this call.
 */
static pl_err read_legacy_key(struct pl_import_key *key, struct pl_span file, struct passphrase *p,
                              pl_err first)
{
    OSSL_LIB_CTX *library = OSSL_LIB_CTX_new();
    OSSL_PROVIDER *usual = library ? OSSL_PROVIDER_load(library, "default") : NULL;
    OSSL_PROVIDER *legacy = usual ? OSSL_PROVIDER_load(library, "legacy") : NULL;
    pl_err e = first;
    if (legacy) {
        OSSL_LIB_CTX *before = OSSL_LIB_CTX_set0_default(library);
        /* OpenSSL registers this only once, so a further default context would leak the data. */
        (void)CRYPTO_get_ex_new_index(CRYPTO_EX_INDEX_UI_METHOD, 0, NULL, NULL, NULL, free_ui_data);
        pl_hsm_enter();
        e = read_key(key, file, p);
        OSSL_LIB_CTX_set0_default(before);
        OSSL_PROVIDER_unload(legacy);
    } else if (!p->opened) {
        e = pl_hsm_explain(e, "or it uses an old cipher, and OpenSSL's legacy provider is missing");
    }
    if (usual)
        OSSL_PROVIDER_unload(usual);
    OSSL_LIB_CTX_free(library);
    return e;
}

/* Keys that are pasted from a configuration file or a web page are often indented. */
static void unindent(struct pl_wr *out, struct pl_span text)
{
    bool line_start = true;
    for (size_t i = 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        const bool lone_cr = c == '\r' && (i + 1 == text.n || text.p[i + 1] != '\n');
        if (line_start && (c == ' ' || c == '\t'))
            continue;
        line_start = c == '\n' || lone_cr;
        pl_wr_u8(out, lone_cr ? '\n' : c);
    }
}

/* Restores the line breaks of a key that was kept in a variable or a JSON string. */
static void rewrap(struct pl_wr *text)
{
    static const char *const labels[] = {"PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY",
                                         "ENCRYPTED PRIVATE KEY"};
    const struct pl_span first = pl_text_from(pl_wr_span(text), "PRIVATE KEY-----");
    if (!first.n)
        pl_input_pem(text, "PUBLIC KEY");
    else if (!pl_text_from(first, "\n-----END").n)
        for (size_t i = 0; i < sizeof(labels) / sizeof(*labels); i++)
            pl_input_pem(text, labels[i]);
}

pl_err pl_pkix_read(struct pl_import_key *key, struct pl_span file, struct pl_span passphrase)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct passphrase p = {.text = passphrase, .extras = key};
    const bool pem = pl_text_from(file, "-----BEGIN ").n > 0;
    if (pem) {
        unindent(&text, file);
        rewrap(&text);
        PL_TRY(pl_wr_end(&text));
        file = pl_wr_span(&text);
    }
    ERR_set_mark();
    pl_err e = read_key(key, file, &p);
    if (p.opened ? pl_err_code(e) == PL_E_IMPORT_KEY_FILE
                 : pl_err_code(e) == PL_E_IMPORT_PASSPHRASE && passphrase.n)
        e = read_legacy_key(key, file, &p, e);
    ERR_pop_to_mark();
    if (e == PL_OK && !pem)
        pl_material_read_der_extras(key, file);
    return e;
}

/* PBKDF2 with HMAC-SHA-256, since the LibreSSL of many OpenSSH builds has no scrypt. */
pl_err pl_pkix_encrypt(struct pl_wr *out, struct pl_span pkcs8, struct pl_span passphrase)
{
    enum { ITERATIONS = 600000, SALT_BYTES = 16 };
    uint8_t salt[SALT_BYTES], *der = NULL;
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    PKCS8_PRIV_KEY_INFO *plain = d2i_PKCS8_PRIV_KEY_INFO(NULL, &pkcs8.p, (long)pkcs8.n);
    X509_SIG *encrypted =
        plain ? PKCS8_encrypt(NID_hmacWithSHA256, EVP_aes_256_cbc(), (const char *)passphrase.p,
                              (int)passphrase.n, salt, sizeof(salt), ITERATIONS, plain)
              : NULL;
    const int n = encrypted ? i2d_X509_SIG(encrypted, &der) : 0;
    if (n > 0)
        pl_wr_bytes(out, pl_span(der, (size_t)n));
    OPENSSL_free(der);
    X509_SIG_free(encrypted);
    PKCS8_PRIV_KEY_INFO_free(plain);
    PL_REQUIRE(n > 0, NO_MEMORY);
    return pl_wr_end(out);
}
