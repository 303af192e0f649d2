/* The signing key in an export of OpenPGP secret keys (RFC 9580, version 4). The file is its user's
 * own, so its self-signatures are read for their key flags, and are not verified. librnp has no
 * function that returns a key's numbers. */
#include "client/base/material.h"

#include <openssl/evp.h>
#include <string.h>

enum { TAG_SIGNATURE = 2, TAG_KEY = 5, TAG_PUBLIC_KEY = 6, TAG_SUBKEY = 7, TAG_PUBLIC_SUBKEY = 14 };
enum { ALG_RSA = 1, ALG_ELGAMAL = 16, ALG_DSA = 17, ALG_ECDH = 18, ALG_ECDSA = 19, ALG_EDDSA = 22 };
enum { UNPROTECTED = 0, WITH_CFB = 254, S2K_ITERATED = 3, S2K_STUB = 101 };
enum { VERSION = 4, KEY_FLAGS = 27, FLAG_SIGNS = 2, KEYS_MAX = 64, SALT_BYTES = 8, ID_BYTES = 8 };

#define ED25519_OID "\x2b\x06\x01\x04\x01\xda\x47\x0f\x01"

/* Spans borrow the file. */
struct secret_key {
    struct pl_import_openpgp about;
    uint8_t version, algorithm;
    bool supported, signs;
    struct pl_span curve, number[4]; /* the public numbers */
    struct pl_span secret;           /* from the octet that says how it is protected */
};

struct keyring {
    struct secret_key key[KEYS_MAX];
    size_t n;
};

static pl_err refuse(const char *why)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "%s", why);
}
static pl_err damaged(void) { return refuse("the OpenPGP key is damaged"); }

/* ---- Armor and packets ----------------------------------------------------------------------- */

/* Appends every block, without its headers and checksum (section 6.2). A key that was kept in a
 * variable or a JSON string has a backslash and a letter for each line end. */
static bool dearmor(struct pl_wr *out, struct pl_span text)
{
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n);
    bool inside = false;
    for (size_t at = 0, end = 0; at < text.n; at = end) {
        while (end < text.n && !strchr("\r\n\\", text.p[end]))
            end++;
        const struct pl_span line = pl_trimmed(pl_span_sub(text, at, end - at));
        end += end < text.n && text.p[end] == '\\' ? 2 : 1;
        if (pl_text_from(line, "-----END PGP ").n) {
            if (!pl_decode_base64(out, pl_wr_span(&digits)))
                return false;
            pl_wipe(digits.p, digits.n);
            digits.n = 0;
            inside = false;
        }
        if (inside && line.n && line.p[0] != '=' && !memchr(line.p, ':', line.n))
            pl_wr_bytes(&digits, line);
        inside |= pl_text_from(line, PL_OPENPGP_BEGIN).n > 0;
    }
    return !inside;
}

/* Sections 4.2.1 and 5.2.3.7. Keys have no partial lengths. */
static struct pl_span read_sized(struct pl_rd *r)
{
    const size_t first = pl_rd_u8(r);
    if (first < 192)
        return pl_rd_bytes(r, first);
    return pl_rd_bytes(r, first == 255 ? pl_rd_be32(r) : ((first - 192) << 8) + pl_rd_u8(r) + 192);
}

static unsigned read_packet(struct pl_span *out, struct pl_rd *r)
{
    const unsigned first = pl_rd_u8(r), form = first & 3;
    r->bad |= !(first & 0x80);
    if (first & 0x40) {
        *out = read_sized(r);
        return first & 0x3f;
    }
    *out = pl_rd_bytes(r, form == 0 ? pl_rd_u8(r) : form == 1 ? pl_rd_be16(r) : pl_rd_be32(r));
    return first >> 2 & 0xf;
}

static struct pl_span read_number(struct pl_rd *r)
{
    return pl_rd_bytes(r, (pl_rd_be16(r) + 7U) / 8);
}

/* Random bytes, which are a valid symmetric key, pass this test with a chance below 2^-32. */
bool pl_openpgp_is_binary(struct pl_span file)
{
    struct pl_rd r = pl_rd(file);
    struct pl_span body;
    const unsigned tag = read_packet(&body, &r);
    if ((tag != TAG_KEY && tag != TAG_PUBLIC_KEY) || body.n < 38 || body.p[0] < VERSION ||
        body.p[0] > 6)
        return false;
    while (!r.bad && pl_rd_left(&r))
        if (read_packet(&body, &r) == TAG_SIGNATURE && body.n > 64 && body.p[0] >= VERSION &&
            body.p[0] <= 6 && body.p[1] >> 4 == 1)
            return true;
    return false;
}

/* ---- Choosing the key ------------------------------------------------------------------------ */

static bool sha1(uint8_t out[static PL_SHA1_BYTES], struct pl_span bytes)
{
    return EVP_Digest(bytes.p, bytes.n, out, NULL, EVP_sha1(), NULL) == 1;
}

static pl_err require_supported(const struct secret_key *k)
{
    if (k->supported)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE),
                          "it has an OpenPGP key of version %u with algorithm %u; only version 4 "
                          "with RSA, ECDSA or EdDSA (22) can be imported",
                          k->version, k->algorithm);
}

/* Sections 5.5.2 to 5.5.5. */
static pl_err read_key(struct secret_key *k, struct pl_span body)
{
    static const uint8_t numbers[UINT8_MAX + 1] = {
        [ALG_RSA] = 2,  [ALG_ELGAMAL] = 3, [ALG_DSA] = 4,
        [ALG_ECDH] = 1, [ALG_ECDSA] = 1,   [ALG_EDDSA] = 1};
    struct pl_wr hashed PL_CLEANUP(pl_wr_free) = pl_wr_heap(body.n + 3);
    struct pl_rd r = pl_rd(body);
    *k = (struct secret_key){.version = pl_rd_u8(&r)};
    k->about.created_s = pl_rd_be32(&r);
    k->algorithm = pl_rd_u8(&r);
    k->signs = k->algorithm != ALG_ELGAMAL && k->algorithm != ALG_ECDH;
    k->supported = k->version == VERSION && numbers[k->algorithm];
    if (!k->supported) /* a subkey matters only if it is the one that signs */
        return PL_OK;
    if (k->algorithm >= ALG_ECDH)
        k->curve = pl_rd_bytes(&r, pl_rd_u8(&r));
    for (size_t i = 0; i < numbers[k->algorithm]; i++)
        k->number[i] = read_number(&r);
    if (k->algorithm == ALG_ECDH)
        (void)pl_rd_bytes(&r, pl_rd_u8(&r));
    k->secret = pl_rd_bytes(&r, pl_rd_left(&r));
    if (r.bad || k->secret.n < 3)
        return damaged();
    pl_wr_u8(&hashed, 0x99);
    pl_wr_be16(&hashed, (uint16_t)(body.n - k->secret.n));
    pl_wr_bytes(&hashed, pl_span(body.p, body.n - k->secret.n));
    PL_REQUIRE(!hashed.bad && sha1(k->about.fingerprint, pl_wr_span(&hashed)), NO_MEMORY);
    return PL_OK;
}

static void read_flags(struct secret_key *k, struct pl_span signature)
{
    struct pl_rd r = pl_rd(signature);
    const uint32_t version = pl_rd_be32(&r) >> 24;
    struct pl_rd hashed = pl_rd(pl_rd_bytes(&r, pl_rd_be16(&r)));
    while (version == VERSION && !hashed.bad && pl_rd_left(&hashed)) {
        const struct pl_span sub = read_sized(&hashed);
        if (sub.n >= 2 && (sub.p[0] & 0x7f) == KEY_FLAGS)
            k->signs = sub.p[1] & FLAG_SIGNS;
    }
}

/* GnuPG writes a stub for a key that is on a card, or was left out of the export. */
static bool is_stub(const struct secret_key *k)
{
    return k->secret.n >= 3 && k->secret.p[0] >= WITH_CFB && k->secret.p[2] == S2K_STUB;
}

static pl_err read_keyring(struct keyring *ring, struct pl_span packets)
{
    struct secret_key *current = NULL;
    for (struct pl_rd r = pl_rd(packets); pl_rd_left(&r);) {
        struct pl_span body;
        const unsigned tag = read_packet(&body, &r);
        if (r.bad)
            return damaged();
        if (tag == TAG_SIGNATURE && current)
            read_flags(current, body);
        if (tag == TAG_PUBLIC_KEY || tag == TAG_PUBLIC_SUBKEY)
            current = NULL;
        if (tag != TAG_KEY && tag != TAG_SUBKEY)
            continue;
        if (ring->n == KEYS_MAX)
            return refuse("it has more than 64 OpenPGP keys; export only the one that signs");
        current = &ring->key[ring->n];
        PL_TRY(read_key(current, body));
        if (tag == TAG_KEY)
            PL_TRY(require_supported(current));
        ring->n += !is_stub(current);
    }
    return PL_OK;
}

static pl_err choose(const struct secret_key **out, const struct keyring *ring)
{
    char ids[6 * (2 * ID_BYTES + 2)] = "", id[2 * ID_BYTES + 1];
    struct pl_wr list = pl_wr_fixed(ids, sizeof(ids) - 1);
    size_t signers = 0;
    *out = ring->key;
    if (ring->n == 0)
        return refuse("it is OpenPGP without a secret key; give the output of `gpg "
                      "--export-secret-keys` for a key that is not on a card");
    for (const struct secret_key *k = ring->key; k < ring->key + ring->n; k++) {
        if (!k->signs)
            continue;
        *out = k;
        pl_hex(id, pl_span(k->about.fingerprint + PL_SHA1_BYTES - ID_BYTES, ID_BYTES));
        pl_wr_str(&list, signers++ ? ", " : "");
        pl_wr_str(&list, k->supported ? id : "(unsupported)");
    }
    if (signers == 1 || ring->n == 1)
        return require_supported(*out);
    return pl_hsm_explain(
        PL_FAIL(IMPORT_KEY_FILE),
        "it holds several OpenPGP keys, of which %zu can sign%s%s; export one with `gpg "
        "--export-secret-subkeys 'ID!'`, or a primary key with `gpg --export-secret-keys 'ID!'`",
        signers, signers ? ": " : "", ids);
}

/* ---- Its secret ------------------------------------------------------------------------------ */

/* Section 3.7.1.3. `count` is at most 62 MiB, and a key takes at most two digests. */
static bool derive(uint8_t out[static 2 * EVP_MAX_MD_SIZE], int n, const EVP_MD *md,
                   struct pl_span salted, size_t count)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL;
    count = count < salted.n ? salted.n : count;
    for (int at = 0; ok && at < n; at += EVP_MD_get_size(md)) {
        ok = EVP_DigestInit_ex(ctx, md, NULL) && EVP_DigestUpdate(ctx, "", at > 0);
        for (size_t done = 0; ok && done < count; done += salted.n)
            ok = EVP_DigestUpdate(ctx, salted.p, count - done < salted.n ? count - done : salted.n);
        ok = ok && EVP_DigestFinal_ex(ctx, out + at, NULL);
    }
    EVP_MD_CTX_free(ctx);
    return ok;
}

struct protection {
    const EVP_CIPHER *cipher;
    const EVP_MD *md;
    size_t count;
    struct pl_span salt, iv, sealed;
};

/* Section 5.5.3, with the identifiers of sections 9.3 and 9.5. */
static pl_err read_protection(struct protection *p, struct pl_span secret)
{
    static const EVP_CIPHER *(*const ciphers[16])(void) = {
        [7] = EVP_aes_128_cfb128, EVP_aes_192_cfb128, EVP_aes_256_cfb128};
    static const EVP_MD *(*const digests[16])(void) = {
        [2] = EVP_sha1, [8] = EVP_sha256, EVP_sha384, EVP_sha512, EVP_sha224};
    struct pl_rd r = pl_rd(secret);
    const uint8_t usage = pl_rd_u8(&r), cipher = pl_rd_u8(&r), s2k = pl_rd_u8(&r),
                  md = pl_rd_u8(&r);
    if (usage != WITH_CFB || s2k != S2K_ITERATED || cipher >= 16 || md >= 16 || !ciphers[cipher] ||
        !digests[md])
        return refuse("the OpenPGP key is not protected with AES-CFB and an iterated hash; import "
                      "it into GnuPG 2.2 or later, and export it again");
    *p = (struct protection){
        .cipher = ciphers[cipher](), .md = digests[md](), .salt = pl_rd_bytes(&r, SALT_BYTES)};
    const size_t coded = pl_rd_u8(&r);
    p->count = (16 + (coded & 15)) << ((coded >> 4) + 6);
    p->iv = pl_rd_bytes(&r, (size_t)EVP_CIPHER_get_iv_length(p->cipher));
    p->sealed = pl_rd_bytes(&r, pl_rd_left(&r));
    return p->sealed.n > PL_SHA1_BYTES ? PL_OK : damaged();
}

static pl_err decrypt(struct pl_wr *out, struct pl_span secret, struct pl_span passphrase)
{
    struct pl_wr salted PL_CLEANUP(pl_wr_free) = pl_wr_heap(SALT_BYTES + passphrase.n);
    uint8_t key[2 * EVP_MAX_MD_SIZE], digest[PL_SHA1_BYTES];
    struct protection p = {0};
    int written = 0;
    PL_TRY(read_protection(&p, secret));
    PL_REQUIRE(passphrase.n, IMPORT_PASSPHRASE);
    pl_wr_bytes(&salted, p.salt);
    pl_wr_bytes(&salted, passphrase);
    uint8_t *plain = pl_wr_take(out, p.sealed.n);
    const size_t n = p.sealed.n - PL_SHA1_BYTES;
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    const bool done =
        ctx && plain && !salted.bad &&
        derive(key, EVP_CIPHER_get_key_length(p.cipher), p.md, pl_wr_span(&salted), p.count) &&
        EVP_DecryptInit_ex(ctx, p.cipher, NULL, key, p.iv.p) &&
        EVP_DecryptUpdate(ctx, plain, &written, p.sealed.p, (int)p.sealed.n) &&
        sha1(digest, pl_span(plain, n));
    EVP_CIPHER_CTX_free(ctx);
    pl_wipe(key, sizeof(key));
    PL_REQUIRE(done, NO_MEMORY);
    PL_REQUIRE(pl_ct_eq(digest, plain + n, sizeof(digest)), IMPORT_PASSPHRASE);
    return PL_OK;
}

static pl_err store_rsa(struct pl_import_key *key, const struct secret_key *k, struct pl_rd *r,
                        const char *source)
{
    const struct pl_span d = read_number(r), p = read_number(r), q = read_number(r);
    if (r->bad || !d.n)
        return damaged();
    return pl_material_store_rsa(key, &(struct pl_rsa_numbers){k->number[0], k->number[1], d, p, q},
                                 source);
}

static pl_err store_scalar(struct pl_import_key *key, const struct secret_key *k, struct pl_rd *r,
                           const char *source)
{
    uint8_t room[UINT8_MAX + 8];
    struct pl_wr oid = pl_wr_fixed(room, sizeof(room));
    const bool edwards = k->algorithm == ALG_EDDSA && pl_span_is(k->curve, ED25519_OID);
    const struct pl_span point = k->number[0]; /* after one octet that names its form */
    if (k->algorithm == ALG_ECDSA)
        pl_der_put(&oid, PL_DER_OID, k->curve);
    PL_TRY(pl_material_expect_curve(key, pl_span_str(edwards ? "Ed25519" : ""), pl_wr_span(&oid),
                                    "an OpenPGP key for encryption or of an unsupported type"));
    if (point.n != 1U + key->row->public_n ||
        pl_material_store_scalar(key, read_number(r), source) != PL_OK)
        return damaged();
    return pl_pkix_check_pair(key, pl_span_sub(point, 1, point.n - 1));
}

pl_err pl_openpgp_read(struct pl_import_key *key, struct pl_span file, struct pl_span passphrase)
{
    struct pl_wr packets PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct keyring ring = {0};
    const struct secret_key *k = NULL;
    const bool binary = pl_openpgp_is_binary(file);
    if (!binary && !dearmor(&packets, file))
        return refuse("the OpenPGP armor is damaged, or has lost its line breaks");
    PL_TRY(read_keyring(&ring, binary ? file : pl_wr_span(&packets)));
    PL_TRY(choose(&k, &ring));
    struct pl_rd r = pl_rd(k->secret);
    if (pl_rd_u8(&r) != UNPROTECTED) {
        PL_TRY(decrypt(&plain, k->secret, passphrase));
        r = pl_rd(pl_wr_span(&plain));
    }
    key->is_openpgp = true;
    key->openpgp = k->about;
    return (k->algorithm == ALG_RSA ? store_rsa : store_scalar)(
        key, k, &r,
        ring.n == 1
            ? "an OpenPGP key"
            : "only the signing key of several OpenPGP keys; keep the file for its other keys");
}

const struct pl_import_openpgp *pl_import_key_openpgp(const struct pl_import_key *key)
{
    return key->is_openpgp ? &key->openpgp : NULL;
}
