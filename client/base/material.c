/* Reading a key file: which form it has, and whether its key fits the type. */
#include "client/base/material.h"

#include <string.h>

enum { SEED_MAX = 64, DER_SEQUENCE = 0x30, DER_MIN = 32, AMBIGUOUS_BYTES = 16 };

#define AGE_PREFIX "AGE-SECRET-KEY-"

pl_err pl_material_new(struct pl_import_key **out, const char *type)
{
    const enum pl_key_type t = pl_key_type_of(pl_span_str(type));
    struct pl_locked locked;
    PL_REQUIRE(pl_op_fits(PL_OP_IMPORT, t), KEY_TYPE);
    PL_TRY(pl_locked_map(&locked, sizeof(**out)));
    *out = (struct pl_import_key *)(void *)locked.base;
    **out = (struct pl_import_key){.locked = locked,
                                   .type = t,
                                   .row = pl_type_row(t),
                                   .source = "",
                                   .certificates = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX)};
    return PL_OK;
}

void pl_import_key_free(struct pl_import_key *key)
{
    if (!key)
        return;
    struct pl_locked locked = key->locked;
    pl_wr_free(&key->certificates);
    pl_locked_unmap(&locked);
}

const char *pl_import_key_source(const struct pl_import_key *key) { return key->source; }

static bool size_fits(const struct pl_type_row *row, size_t n)
{
    if (row->type == PL_KEY_BIP32_SEED && n > SEED_MAX)
        return n == PL_XPRV_BYTES;
    return n >= row->raw_min && n <= row->raw_max;
}

/* libsodium and Go store an Ed25519 seed and then its public key. Apple's frameworks store an
 * uncompressed point and then its scalar. */
static bool is_pair(const struct pl_type_row *row, struct pl_span raw)
{
    const size_t n = (size_t)row->raw_max + row->public_n;
    if (row->type == PL_KEY_ED25519)
        return raw.n == n;
    return row->family == PL_FAMILY_EC && row->type != PL_KEY_BIP32_SEED && raw.n == 1 + n &&
           raw.p[0] == 4;
}

static pl_err store_pair(struct pl_import_key *key, struct pl_span raw)
{
    const bool ec = key->row->family == PL_FAMILY_EC;
    const size_t n = key->row->raw_max;
    PL_TRY(pl_material_store_scalar(key, pl_span_sub(raw, ec ? raw.n - n : 0, n),
                                    "a private key with its public key"));
    return pl_pkix_check_pair(key, pl_span_sub(raw, ec ? 1 : n, key->row->public_n));
}

pl_err pl_material_store(struct pl_import_key *key, struct pl_span raw, const char *source)
{
    struct pl_rsa_numbers numbers;
    if (key->row->family == PL_FAMILY_RSA)
        return pl_rsa_numbers_read(&numbers, raw)
                   ? pl_material_store_rsa(key, &numbers, source)
                   : pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "read as %s, it is not an RSA key",
                                    source);
    if (is_pair(key->row, raw))
        return store_pair(key, raw);
    if (!size_fits(key->row, raw.n))
        return pl_hsm_explain(PL_FAIL(KEY_SIZE), "read as %s, it has %zu bytes", source, raw.n);
    memcpy(key->raw, raw.p, raw.n);
    key->n = raw.n;
    key->source = source;
    return PL_OK;
}

pl_err pl_material_expect(struct pl_import_key *key, const char *found)
{
    const char *wanted = pl_key_type_word(key->type);
    key->typed = strcmp(found, wanted) == 0;
    if (key->typed)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_TYPE), "it is %s, not %s", found, wanted);
}

pl_err pl_material_unsupported(const struct pl_import_key *key, const char *found)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_TYPE),
                          "it is %s, not %s, and Pleiad supports no such key; generate a new key "
                          "with `pleiad key create`",
                          found, pl_key_type_word(key->type));
}

static bool is_on_curve(const struct pl_type_row *row, struct pl_span name, struct pl_span oid)
{
    return row->oid && row->type != PL_KEY_BIP32_SEED &&
           (pl_span_is(name, row->curve ? row->curve : row->jws) ||
            pl_span_eq(oid, pl_type_oid(row)));
}

pl_err pl_material_expect_curve(struct pl_import_key *key, struct pl_span name, struct pl_span oid,
                                const char *otherwise)
{
    if (is_on_curve(key->row, name, oid))
        return pl_material_expect(key, key->row->word);
    for (enum pl_key_type t = PL_KEY_NONE; t < PL_KEY_TYPE_COUNT; t++)
        if (is_on_curve(pl_type_row(t), name, oid))
            return pl_material_expect(key, pl_key_type_word(t));
    return pl_material_unsupported(key, otherwise);
}

pl_err pl_material_store_scalar(struct pl_import_key *key, struct pl_span scalar,
                                const char *source)
{
    const size_t n = key->row->raw_max;
    while (scalar.n > n && scalar.p[0] == 0)
        scalar = pl_span_sub(scalar, 1, scalar.n - 1);
    if (scalar.n == 0 || scalar.n > n)
        return pl_hsm_explain(PL_FAIL(KEY_SIZE), "read as %s, it has %zu bytes", source, scalar.n);
    memset(key->raw, 0, n);
    memcpy(key->raw + n - scalar.n, scalar.p, scalar.n);
    key->n = n;
    key->source = source;
    return PL_OK;
}

pl_err pl_material_store_public(struct pl_import_key *key, struct pl_span pub)
{
    struct pl_wr spki = pl_wr_fixed(key->raw, sizeof(key->raw));
    PL_TRY(pl_public_to_spki(&spki, key->row, pub));
    key->n = spki.n;
    key->is_public = true;
    key->source = "a public key, which can only verify";
    return PL_OK;
}

/* ---- Detecting the form ---------------------------------------------------------------------- */

static pl_err unreadable(const char *why)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "%s", why);
}

pl_err pl_material_several(void)
{
    return unreadable("it holds several private keys; give a file with only one of them");
}

static bool is_text(struct pl_span s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] < ' ' && s.p[i] != '\t' && s.p[i] != '\r' && s.p[i] != '\n')
            return false;
    return pl_utf8_ok(s);
}

static size_t count_of(struct pl_span text, const char *word)
{
    size_t n = 0;
    for (; (text = pl_text_from(text, word)).n; n++)
        text = pl_span_sub(text, 1, text.n - 1);
    return n;
}

static pl_err read_encoded(struct pl_import_key *key, struct pl_span text, bool hex)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (!(hex ? pl_decode_hex(&raw, text) : pl_decode_base64(&raw, text)))
        return unreadable(hex ? "it is not an even number of hex digits" : "it is not base64");
    return pl_material_store(key, pl_wr_span(&raw), hex ? "hex" : "base64");
}

/* Shared secrets such as those of webhooks are text, and often consist of hex digits. */
static pl_err read_hmac_text(struct pl_import_key *key, struct pl_span text)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    PL_REQUIRE(!pl_decode_hex(&raw, text) || raw.n < AMBIGUOUS_BYTES, IMPORT_AMBIGUOUS);
    while (text.n && (text.p[text.n - 1] == '\n' || text.p[text.n - 1] == '\r'))
        text.n--;
    return pl_material_store(key, text, "text, without a line ending");
}

static pl_err read_seed_text(struct pl_import_key *key, struct pl_span text)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (pl_span_starts(text, "xprv")) {
        if (!pl_decode_extended_key_vartime(&raw, text))
            return unreadable("the xprv has a wrong length, character or checksum");
        return pl_material_store(key, pl_wr_span(&raw), "an xprv");
    }
    if (pl_decode_hex(&raw, text))
        return pl_material_store(key, pl_wr_span(&raw), "hex");
    return unreadable("a bip32_seed is a mainnet xprv, or a seed in hex or raw bytes; "
                      "convert a mnemonic to its seed first");
}

static pl_err read_fixed_text(struct pl_import_key *key, struct pl_span text)
{
    struct pl_wr hex PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_wr base64 PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (pl_decode_hex(&hex, text))
        return pl_material_store(key, pl_wr_span(&hex), "hex");
    if (pl_decode_base64(&base64, text) &&
        (base64.n == key->row->raw_max || is_pair(key->row, pl_wr_span(&base64))))
        return pl_material_store(key, pl_wr_span(&base64), "base64");
    if (pl_span_starts(text, "ssh-") || pl_span_starts(text, "ecdsa-sha2-"))
        return unreadable("it is an OpenSSH public key; give the file without .pub");
    if (key->row->family == PL_FAMILY_RSA)
        return unreadable("it is text, but neither PEM, a JSON Web Key nor DER in hex or base64");
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE),
                          "it is text, but neither PEM nor %zu bytes in hex or base64",
                          key->row->raw_max);
}

static bool starts_with_der(struct pl_span file)
{
    struct pl_rd r = pl_rd(file);
    return pl_der(&r, PL_DER_SEQ).n > DER_MIN || pl_input_is_der(file);
}

static pl_err read_binary(struct pl_import_key *key, struct pl_span file, struct pl_span passphrase)
{
    if (pl_openpgp_is_binary(file))
        return pl_openpgp_read(key, file, passphrase);
    if (file.p[0] == DER_SEQUENCE && file.n > DER_MIN) {
        const pl_err e = pl_pkix_read(key, file, passphrase);
        if (pl_err_code(e) != PL_E_IMPORT_KEY_FILE || key->row->family == PL_FAMILY_RSA ||
            (starts_with_der(file) && !size_fits(key->row, file.n) && !is_pair(key->row, file)))
            return e;
        pl_hsm_enter();
    }
    return pl_material_store(key, file, "raw bytes");
}

/* 32 hex digits are more likely a 128-bit key than the bytes of a 256-bit one. */
static pl_err read_raw_text(struct pl_import_key *key, struct pl_span file)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    PL_REQUIRE(!pl_decode_hex(&raw, file), IMPORT_AMBIGUOUS);
    return pl_material_store(key, file, "raw bytes");
}

/* A key file that was encoded once more, as in a Kubernetes secret. */
static bool unwrap(struct pl_wr *out, struct pl_span text)
{
    if (!pl_decode_hex(out, text)) {
        out->n = 0;
        if (!pl_decode_base64(out, text))
            return false;
    }
    const struct pl_span bytes = pl_wr_span(out);
    return bytes.n > DER_MIN && (pl_input_is_der(bytes) || pl_openpgp_is_binary(bytes) ||
                                 pl_text_from(bytes, "-----BEGIN ").n > 0);
}

/* Each PEM block has its label twice. The readers of OpenPGP and PKCS#12 count their own keys. */
static pl_err refuse_several(struct pl_span text)
{
    const size_t secret = (count_of(text, "PRIVATE KEY-----") + 1) / 2 +
                          count_of(text, AGE_PREFIX) + count_of(text, PL_BIND_BEGIN) +
                          (count_of(text, PL_OPENPGP_BEGIN "PRIVATE") > 0);
    if (secret > 1)
        return pl_material_several();
    if (!secret && count_of(text, "PUBLIC KEY-----") > 2)
        return unreadable("it holds several public keys; give a file with only one of them");
    if (!secret && count_of(text, "\"kty\"") > 1)
        return unreadable(
            "it is a set of JSON Web Keys; give the one member of \"keys\" that you want");
    return PL_OK;
}

/* OpenSSH, OpenPGP, PEM or DER. */
static pl_err read_container(struct pl_import_key *key, struct pl_span file,
                             struct pl_span passphrase)
{
    const struct pl_span openssh = pl_text_from(file, PL_OPENSSH_BEGIN);
    if (openssh.n)
        PL_TRY(pl_openssh_read(key, openssh, passphrase));
    else if (pl_openpgp_is_binary(file) ||
             (count_of(file, PL_OPENPGP_BEGIN) && !count_of(file, " KEY-----")))
        PL_TRY(pl_openpgp_read(key, file, passphrase));
    else
        PL_TRY(pl_pkix_read(key, file, passphrase));
    pl_material_read_pem_extras(key, file);
    return PL_OK;
}

static pl_err read_jwk(struct pl_import_key *key, struct pl_span jwk)
{
    PL_TRY(pl_jwk_read(key, jwk));
    pl_material_read_jwk_extras(key, jwk);
    return PL_OK;
}

static pl_err read_key_set(struct pl_import_key *key, struct pl_span keys)
{
    struct pl_json j;
    struct pl_span only = {0};
    pl_json_init(&j, keys);
    if (!pl_json_array(&j) || !pl_json_item(&j) || !pl_json_raw(&j, &only) || pl_json_item(&j))
        return unreadable("a set of JSON Web Keys must have exactly one member in \"keys\"");
    return read_jwk(key, only);
}

/* As solana-keygen writes a key. */
static pl_err read_byte_array(struct pl_import_key *key, struct pl_span text)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_json j;
    uint64_t byte = 0;
    pl_json_init(&j, text);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_u53(&j, UINT8_MAX, &byte);)
        pl_wr_u8(&raw, (uint8_t)byte);
    if (pl_json_end(&j) != PL_OK)
        return unreadable("it is not one JSON array of numbers from 0 to 255");
    return pl_material_store(key, pl_wr_span(&raw), "a JSON array of bytes");
}

static pl_err read_other_text(struct pl_import_key *key, struct pl_span text,
                              struct pl_span passphrase)
{
    struct pl_wr inner PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (pl_json_member(text, "keys").n)
        return read_key_set(key, pl_json_member(text, "keys"));
    if (pl_json_member(text, "kty").n)
        return read_jwk(key, text);
    if (pl_span_starts(text, "["))
        return read_byte_array(key, text);
    if (!unwrap(&inner, text))
        return read_fixed_text(key, text);
    PL_TRY(refuse_several(pl_wr_span(&inner)));
    return read_container(key, pl_wr_span(&inner), passphrase);
}

/* An identity file of age-keygen, which has comments before the key. */
static pl_err read_age(struct pl_import_key *key, struct pl_span text)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    const struct pl_span from = pl_text_from(text, AGE_PREFIX);
    size_t n = 0;
    while (n < from.n && from.p[n] > ' ')
        n++;
    PL_TRY(pl_material_expect(key, "x25519"));
    if (!pl_decode_bech32_vartime(&raw, AGE_PREFIX, pl_span(from.p, n)))
        return unreadable("the age identity has a wrong character or checksum");
    pl_material_read_pem_extras(key, text);
    return pl_material_store(key, pl_wr_span(&raw), "an age identity");
}

static pl_err detect(struct pl_import_key *key, struct pl_span file, struct pl_span text,
                     struct pl_span passphrase)
{
    PL_TRY(refuse_several(text));
    if (count_of(text, PL_BIND_BEGIN))
        return pl_bind_read(key, pl_text_from(text, PL_BIND_BEGIN));
    PL_TRY(pl_material_refuse_foreign(file));
    PL_TRY(pl_material_refuse_foreign(pl_trimmed(text)));
    if (count_of(text, AGE_PREFIX))
        return read_age(key, text);
    if (pl_text_from(text, "-----BEGIN ").n)
        return read_container(key, text, passphrase);
    if (!is_text(text))
        return read_binary(key, file, passphrase);
    const bool is_jwk = pl_json_member(text, "kty").n || pl_json_member(text, "keys").n;
    if (key->type == PL_KEY_HMAC_SHA256 && !is_jwk)
        return read_hmac_text(key, text);
    if (key->type == PL_KEY_BIP32_SEED)
        return read_seed_text(key, pl_trimmed(text));
    if (file.n == key->row->raw_max && pl_trimmed(text).n == file.n)
        return read_raw_text(key, file);
    return read_other_text(key, pl_trimmed(text), passphrase);
}

static pl_err read_file(struct pl_import_key *key, struct pl_span file,
                        const struct pl_import_options *o)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    if (file.n == 0 || file.n > PL_IMPORT_KEY_FILE_MAX)
        return unreadable(file.n ? "it is larger than 64 KiB" : "it is empty");
    if (o->format == PL_IMPORT_RAW)
        return pl_material_store(key, file, "raw bytes");
    pl_plain_text(&text, file);
    PL_TRY(pl_wr_end(&text));
    if (count_of(pl_wr_span(&text), "-----BEGIN"))
        pl_input_spaces(&text);
    if (o->format == PL_IMPORT_DETECT)
        return detect(key, file, pl_wr_span(&text), pl_span_of(o->passphrase));
    PL_REQUIRE(o->format == PL_IMPORT_HEX || o->format == PL_IMPORT_BASE64, CALL_ARGUMENT);
    return read_encoded(key, pl_wr_span(&text), o->format == PL_IMPORT_HEX);
}

pl_err pl_import_key_read(struct pl_import_key **out, const char *type, struct pl_bytes file,
                          const struct pl_import_options *options)
{
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    struct pl_import_options o = PL_OR_DEFAULTS(options);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_material_new(&key, type));
    PL_TRY(read_file(key, pl_span_of(file), &o));
    *out = key;
    key = NULL;
    return PL_OK;
}
