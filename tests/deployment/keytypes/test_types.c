/* Round trips of every key type, and each input that one refuses. */
#include "api/api.h"
#include "crypto/hpke.h"
#include "keys.h"

#include <string.h>

#define P256_ORDER "ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551"
#define P384_ORDER                                                                                 \
    "ffffffffffffffffffffffffffffffffffffffffffffffffc7634d81f4372ddf"                             \
    "581a0db248b0a77aecec196accc52973"
#define SECP256K1_ORDER "fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141"

static const uint8_t zeros[PL_KEY_SECRET_MAX + 1];
static const enum pl_key_type signing[] = {PL_KEY_ED25519, PL_KEY_P256, PL_KEY_SECP256K1,
                                           PL_KEY_BIP32_SEED};
enum { SIGNING = sizeof(signing) / sizeof(*signing) };

TEST(an_export_imports_as_the_same_key)
{
    unsigned generated = 0;
    for (enum pl_key_type type = 0; type <= PL_KEY_TYPE_COUNT; type++) {
        TEST_KEY(key);
        TEST_KEY(again);
        uint8_t raw[PL_KEY_SECRET_MAX];
        struct pl_wr w = pl_wr_fixed(raw, sizeof(raw));
        if (is_left_out(type))
            continue;
        if (!pl_type_functions(type)->generate) {
            CHECK_ERR(generate_key(&key, type, 1), KEY_TYPE_OP);
            CHECK_ERR(import_key(&key, type, pl_span(zeros, 32)), KEY_TYPE_OP);
            continue;
        }
        NEED(CHECK_OK(generate_key(&key, type, 1)));
        CHECK_OK(pl_type_export(&key.open, &w));
        CHECK_OK(import_key(&again, type, pl_wr_span(&w)));
        CHECK_BYTES(secret_of(&again), secret_of(&key));
        CHECK_BYTES(public_of(&again), public_of(&key));
        CHECK_OK(generate_key(&again, type, 2));
        CHECK(!pl_span_eq(secret_of(&again), secret_of(&key)));
        CHECK_ERR(import_key(&again, type, pl_span(zeros, 0)), KEY_SIZE);
        CHECK_ERR(import_key(&again, type, PL_ARR(zeros)), KEY_SIZE);
        generated++;
    }
    CHECK(generated >= 6);
}

TEST(import_checks_sizes_and_ranges)
{
    TEST_KEY(key);
    CHECK_ERR(import_key(&key, PL_KEY_AES256_GCM, pl_span(zeros, 16)), KEY_SIZE);
    CHECK_ERR(import_key(&key, PL_KEY_ED25519, pl_span(zeros, 64)), KEY_SIZE);
    CHECK_ERR(import_key(&key, PL_KEY_BIP32_SEED, pl_span(zeros, 15)), KEY_SIZE);
    CHECK_ERR(import_key(&key, PL_KEY_BIP32_SEED, pl_span(zeros, 65)), KEY_SIZE);
    CHECK_ERR(import_key(&key, PL_KEY_P256, pl_span(zeros, 32)), KEY_VALUE);
    CHECK_ERR(import_key(&key, PL_KEY_P256, test_hex(P256_ORDER)), KEY_VALUE);
    CHECK_ERR(import_key(&key, PL_KEY_SECP256K1, pl_span(zeros, 32)), KEY_VALUE);
    CHECK_ERR(import_key(&key, PL_KEY_SECP256K1, test_hex(SECP256K1_ORDER)), KEY_VALUE);
    CHECK(key.material.secret_n == 0);
    CHECK_OK(import_key(&key, PL_KEY_HMAC_SHA256, pl_span(zeros, 1)));
    CHECK_OK(import_key(&key, PL_KEY_HMAC_SHA256, pl_span(zeros, 256)));
    CHECK_ERR(import_key(&key, PL_KEY_HMAC_SHA256, pl_span(zeros, 257)), KEY_SIZE);
    CHECK_ERR(import_key(&key, PL_KEY_P384, pl_span(zeros, 48)), KEY_VALUE);
    CHECK_ERR(import_key(&key, PL_KEY_P384, test_hex(P384_ORDER)), KEY_VALUE);
}

TEST(a_type_does_only_its_own_operations)
{
    TEST_KEY(key);
    uint8_t out[SIGNATURE_BYTES];
    char xpub[PL_XPUB_SIZE];
    const struct pl_sign_input in = {.data = PL_LIT("message")};
    const struct pl_blob_binding binding = {.key_id = zeros};
    NEED(CHECK_OK(generate_key(&key, PL_KEY_AES256_GCM, 1)));
    CHECK_ERR(pl_type_sign(&key.open, out, &in), KEY_TYPE_OP);
    CHECK_ERR(pl_type_verify(&key.open, &in, pl_span(zeros, 64)), KEY_TYPE_OP);
    CHECK_ERR(pl_type_mac(&key.open, out, in.data), KEY_TYPE_OP);
    NEED(CHECK_OK(generate_key(&key, PL_KEY_SECP256K1, 1)));
    CHECK_ERR(pl_type_wrap(&key.open, out, &binding, zeros, in.data), KEY_TYPE_OP);
    CHECK_ERR(pl_type_xpub(&key.open, xpub, PL_LIT("m")), KEY_TYPE_OP);
}

static void check_signature(enum pl_key_type type, struct pl_sign_input in)
{
    TEST_KEY(key);
    TEST_KEY(verifier);
    uint8_t sig[PL_SIGNATURE_MAX];
    const struct pl_span signature = pl_span(sig, pl_type_row(type)->signature_n);
    NEED(CHECK_OK(generate_key(&key, type, 3)));
    pl_type_open(&verifier.open, crypto(), type, pl_span(NULL, 0), public_of(&key));
    CHECK_ERR(pl_type_sign(&verifier.open, sig, &in), KEY_PUBLIC_ONLY);
    CHECK_OK(pl_type_sign(&key.open, sig, &in));
    CHECK_OK(pl_type_verify(&verifier.open, &in, signature));
    CHECK_ERR(pl_type_verify(&verifier.open, &in, pl_span(sig, 63)), SIGNATURE_SIZE);
    sig[40] ^= 1;
    CHECK_ERR(pl_type_verify(&verifier.open, &in, signature), SIGNATURE);

    /* A public key that does not match stands in for a fault. */
    NEED(CHECK_OK(generate_key(&verifier, type, 4)));
    close_key(&key);
    pl_type_open(&key.open, crypto(), type, secret_of(&key), public_of(&verifier));
    in.fault_check = true;
    in.path = pl_span(NULL, 0);
    CHECK_OK(pl_type_sign(&verifier.open, sig, &in));
    CHECK_ERR(pl_type_sign(&key.open, sig, &in), CRYPTO_FAILED);
    CHECK(pl_span_zero(signature));
}

TEST(signatures_verify_with_the_public_bytes)
{
    struct pl_sign_input in = {.data = PL_LIT("message"), .entropy = zeros};
    for (enum pl_key_type type = 0; type < PL_KEY_TYPE_COUNT; type++) {
        if (!pl_op_fits(PL_OP_SIGN, type) || is_left_out(type))
            continue;
        check_signature(type, in);
        check_signature(type, (struct pl_sign_input){0});
    }
    in.scheme = PL_SCHEME_BIP340;
    check_signature(PL_KEY_SECP256K1, in);
    in.path = PL_LIT("m/0/7");
    check_signature(PL_KEY_BIP32_SEED, in);
}

TEST(ecdsa_signs_a_digest_like_its_message)
{
    for (size_t i = 1; i < SIGNING; i++) {
        TEST_KEY(key);
        uint8_t digest[PL_SHA256_BYTES], sig[SIGNATURE_BYTES], back[64], der[PL_ECDSA_DER_MAX];
        struct pl_wr w = pl_wr_fixed(der, sizeof(der));
        const struct pl_sign_input message = {.data = PL_LIT("message")};
        struct pl_sign_input in = {PL_ARR(digest), .is_digest = true, .scheme = PL_SCHEME_ECDSA};
        NEED(CHECK_OK(generate_key(&key, signing[i], 5)));
        CHECK_OK(pl_sha256_one(crypto(), digest, message.data));
        CHECK_OK(pl_type_sign(&key.open, sig, &in));
        pl_ecdsa_to_der(&w, PL_ARR(sig));
        CHECK_OK(pl_ecdsa_from_der(back, sizeof(back), pl_wr_span(&w)));
        CHECK_OK(pl_type_verify(&key.open, &message, PL_ARR(back)));
        in.data.n--;
        CHECK_ERR(pl_type_sign(&key.open, sig, &in), DIGEST_SIZE);
        CHECK_ERR(pl_type_verify(&key.open, &in, PL_ARR(sig)), DIGEST_SIZE);
    }
}

TEST(secp256k1_hedges_and_keeps_s_low)
{
    TEST_KEY(key);
    uint8_t entropy[PL_SIGN_ENTROPY_BYTES], sig[SIGNATURE_BYTES], previous[64] = {0};
    const struct pl_sign_input in = {.data = PL_LIT("message"), .entropy = entropy};
    NEED(CHECK_OK(generate_key(&key, PL_KEY_SECP256K1, 6)));
    for (uint64_t i = 0; i < 32; i++) {
        test_fill(entropy, sizeof(entropy), i);
        CHECK_OK(pl_type_sign(&key.open, sig, &in));
        CHECK(sig[32] < 0x80 && memcmp(sig, previous, sizeof(sig)) != 0);
        memcpy(previous, sig, sizeof(sig));
    }
    const uint8_t *order = test_hex(SECP256K1_ORDER).p;
    for (int i = 31, borrow = 0; i >= 0; i--) { /* s = n - s */
        const int difference = order[i] - sig[32 + i] - borrow;
        sig[32 + i] = (uint8_t)difference;
        borrow = difference < 0;
    }
    CHECK_ERR(pl_type_verify(&key.open, &in, PL_ARR(sig)), SIGNATURE);
}

TEST(a_salt_must_fit_the_modulus_and_the_scheme)
{
    TEST_KEY(key);
    uint8_t sig[PL_SIGNATURE_MAX];
    struct pl_sign_input in = {PL_LIT("message"), .scheme = PL_SCHEME_PSS_SHA512,
                               .has_salt_length = true, .salt_length = 190};
    NEED(CHECK_OK(generate_key(&key, PL_KEY_RSA2048, 7)));
    CHECK_OK(pl_type_sign(&key.open, sig, &in));
    in.salt_length++;
    CHECK_ERR(pl_type_sign(&key.open, sig, &in), SIGN_SCHEME);
    in.scheme = PL_SCHEME_DEFAULT;
    in.salt_length = 0;
    CHECK_ERR(pl_type_sign(&key.open, sig, &in), SIGN_SCHEME);
}

TEST(schemes_and_paths_must_fit_the_type)
{
    static const struct {
        enum pl_key_type type;
        enum pl_scheme scheme;
        bool is_digest;
    } refused[] = {
        {PL_KEY_ED25519, PL_SCHEME_DEFAULT, true},
        {PL_KEY_ED25519, PL_SCHEME_ECDSA, false},
        {PL_KEY_ED25519, PL_SCHEME_BIP340, false},
        {PL_KEY_P256, PL_SCHEME_BIP340, false},
        {PL_KEY_SECP256K1, PL_SCHEME_COUNT, false},
        {PL_KEY_P256, PL_SCHEME_ECDSA_RECOVERABLE, false},
        {PL_KEY_P384, PL_SCHEME_PSS_SHA384, false},
        {PL_KEY_RSA2048, PL_SCHEME_ECDSA, false},
        {PL_KEY_RSA2048, PL_SCHEME_OAEP_SHA256, false},
    };
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        TEST_KEY(key);
        uint8_t sig[SIGNATURE_BYTES];
        struct pl_sign_input in = {pl_span(zeros, 32), .is_digest = refused[i].is_digest,
                                   .scheme = refused[i].scheme};
        NEED(CHECK_OK(generate_key(&key, refused[i].type, 7)));
        CHECK_ERR(pl_type_sign(&key.open, sig, &in), SIGN_SCHEME);
        CHECK_ERR(pl_type_verify(&key.open, &in, PL_ARR(sig)), SIGN_SCHEME);
        in.path = PL_LIT("m/0");
        CHECK_ERR(pl_type_sign(&key.open, sig, &in), KEY_PATH);
    }
}

TEST(a_public_key_imports_as_a_key_that_only_verifies)
{
    for (enum pl_key_type type = 0; type < PL_KEY_TYPE_COUNT; type++) {
        TEST_KEY(key);
        TEST_KEY(verifier);
        uint8_t spki[PL_KEY_SPKI_MAX];
        struct pl_wr w = pl_wr_fixed(spki, sizeof(spki));
        const struct pl_type_row *row = pl_type_row(type);
        if (!pl_type_has(row, PL_OP_VERIFY) || type == PL_KEY_BIP32_SEED || is_left_out(type))
            continue;
        NEED(CHECK_OK(generate_key(&key, type, 8)));
        CHECK_ERR(pl_public_to_spki(&w, row, pl_span(zeros, row->public_n - 1)), KEY_SIZE);
        CHECK_OK(pl_public_to_spki(&w, row, public_of(&key)));
        CHECK_OK(import_key(&verifier, type, pl_wr_span(&w)));
        CHECK_BYTES(public_of(&verifier), public_of(&key));
        CHECK_ERR(pl_type_export(&verifier.open, &w), KEY_PUBLIC_ONLY);
        CHECK_ERR(import_key(&verifier, type == PL_KEY_P256 ? PL_KEY_SECP256K1 : PL_KEY_P256,
                             pl_wr_span(&w)),
                  KEY_VALUE);
        memset(spki + w.n - 32, 0, 32);
        if (row->family != PL_FAMILY_ML_DSA) /* any bytes are such a key */
            CHECK_ERR(import_key(&verifier, type, pl_wr_span(&w)), KEY_VALUE);
    }
}

TEST(each_row_describes_its_functions)
{
    for (enum pl_key_type type = 0; type < PL_KEY_TYPE_COUNT; type++) {
        TEST_KEY(key);
        const struct pl_type_row *row = pl_type_row(type);
        const struct pl_type_functions *f = pl_type_functions(type);
        CHECK((row->kind == PL_TYPE_KEY) == (f->generate && f->import && f->export));
        CHECK(!type || (pl_type_has(row, row->drill[0]) && pl_type_has(row, row->drill[1])));
        if (row->kind != PL_TYPE_KEY)
            continue;
        CHECK(pl_type_has(row, PL_OP_SIGN) == (f->sign && f->verify && row->signature_n));
        CHECK(pl_type_has(row, PL_OP_WRAP) ==
              ((f->wrap && f->unwrap) || (f->encrypt && f->decrypt)));
        CHECK(pl_type_has(row, PL_OP_AGREE) == (f->agree != NULL));
        CHECK(pl_type_has(row, PL_OP_MAC) == (f->mac && f->mac_verify));
        CHECK(pl_type_has(row, PL_OP_DERIVE) == (f->derive && f->xpub));
        CHECK(row->raw_max <= PL_KEY_SECRET_MAX && row->signature_n <= PL_SIGNATURE_MAX);
        CHECK((row->family != PL_FAMILY_NONE) == (row->public_n > 0));
        /* The agent's numbers are distinct and have no gap. */
        CHECK(!row->agent || pl_type_row_of_agent(row->agent) == row);
        CHECK(row->agent <= 1 || pl_type_row_of_agent(row->agent - 1u)->agent);
        if (is_left_out(type))
            continue;
        NEED(CHECK_OK(generate_key(&key, type, 9)));
        CHECK(key.material.secret_n <= 2 * row->raw_max);
        CHECK(key.material.pub_n == row->public_n || type == PL_KEY_BIP32_SEED);
    }
}

TEST(schemes_have_the_numbers_of_the_wire)
{
    CHECK((int)PL_SCHEME_COUNT == (int)PL_API_scheme_end);
    for (enum pl_scheme s = PL_SCHEME_DEFAULT + 1; s < PL_SCHEME_COUNT; s++)
        CHECK(strcmp(pl_scheme_row(s)->word, pl_api_scheme_word((enum pl_api_scheme)s)) == 0);
}

TEST(rsa_import_checks_every_number)
{
    TEST_KEY(key);
    TEST_KEY(changed);
    uint8_t der[PL_KEY_SECRET_MAX];
    NEED(CHECK_OK(generate_key(&key, PL_KEY_RSA2048, 10)));
    const size_t n = key.material.secret_n;
    CHECK_ERR(import_key(&changed, PL_KEY_RSA3072, secret_of(&key)), KEY_VALUE);
    for (size_t at = 20; at < n; at += 37) { /* refused, or repaired where it is redundant */
        memcpy(der, key.material.secret, n);
        der[at] ^= 2;
        CHECK(import_key(&changed, PL_KEY_RSA2048, pl_span(der, n)) != PL_OK ||
              pl_span_eq(secret_of(&changed), secret_of(&key)));
    }
}

TEST(rsa_blinding_changes_no_signature)
{
    TEST_KEY(key);
    uint8_t first[256], sig[256];
    const struct pl_sign_input in = {.data = PL_LIT("message"), .fault_check = true};
    NEED(CHECK_OK(generate_key(&key, PL_KEY_RSA2048, 10)));
    CHECK_OK(pl_type_sign(&key.open, first, &in));
    for (int i = 0; i < 70; i++) { /* the factor is replaced twice */
        close_key(&key);
        open_key(&key, PL_KEY_RSA2048);
        CHECK_OK(pl_type_sign(&key.open, sig, &in));
        CHECK_BYTES(PL_ARR(sig), PL_ARR(first));
    }
}

TEST(oaep_takes_what_fits_and_nothing_altered)
{
    TEST_KEY(key);
    uint8_t sealed[256], plain[256];
    struct pl_wr w = pl_wr_fixed(sealed, sizeof(sealed)), back = pl_wr_fixed(plain, sizeof(plain));
    struct pl_encrypt_input in = {.data = pl_span(zeros, 191), .label = PL_LIT("label")};
    NEED(CHECK_OK(generate_key(&key, PL_KEY_RSA2048, 10)));
    CHECK_ERR(pl_type_encrypt(&key.open, &w, &in), USE_TOO_LONG);
    in.data.n--;
    CHECK_OK(pl_type_encrypt(&key.open, &w, &in));
    in.data = pl_wr_span(&w);
    CHECK_OK(pl_type_decrypt(&key.open, &back, &in));
    CHECK_BYTES(pl_wr_span(&back), pl_span(zeros, 190));
    in.scheme = PL_SCHEME_PKCS1_SHA256;
    CHECK_ERR(pl_type_decrypt(&key.open, &back, &in), SIGN_SCHEME);
    in.scheme = PL_SCHEME_OAEP_SHA256;
    in.label.n--;
    CHECK_ERR(pl_type_decrypt(&key.open, &back, &in), BLOB_CONTEXT);
    in.data.n--;
    CHECK_ERR(pl_type_decrypt(&key.open, &back, &in), BLOB_FORMAT);
}

TEST(a_path_signs_as_its_child)
{
    static const char *const paths[] = {"m/44'/0'/0'/0/1", "m/44h/0H/0'/0/2", "m", "m/1"};
    TEST_KEY(master);
    NEED(CHECK_OK(generate_key(&master, PL_KEY_BIP32_SEED, 9)));
    for (size_t i = 0; i < 8; i++) {
        TEST_KEY(child);
        uint8_t sig[SIGNATURE_BYTES];
        struct pl_sign_input in = {PL_LIT("message"), .path = pl_span_str(paths[i % 4]),
                                   .scheme = i < 4 ? PL_SCHEME_ECDSA : PL_SCHEME_BIP340};
        CHECK_OK(pl_type_sign(&master.open, sig, &in));
        CHECK_OK(pl_type_verify(&master.open, &in, PL_ARR(sig)));
        CHECK_ERR(pl_type_derive(&master.open, &child.material, in.path, PL_KEY_P256), KEY_TYPE_OP);
        NEED(CHECK_OK(pl_type_derive(&master.open, &child.material, in.path, PL_KEY_SECP256K1)));
        open_key(&child, PL_KEY_SECP256K1);
        in.path = PL_LIT("m/2");
        CHECK_ERR(pl_type_verify(&master.open, &in, PL_ARR(sig)), SIGNATURE);
        in.path = pl_span(NULL, 0);
        CHECK_OK(pl_type_verify(&child.open, &in, PL_ARR(sig)));
    }
}

TEST(malformed_and_deep_paths_are_refused)
{
    static const char *const bad[] = {
        "0/1",  "M/0",          "m/",   "m//0", "m0",
        "m/0/", "m/'",          "m/-1", "m/01", "m/1''",
        "m/ 1", "m/2147483648", "m/0x", "/0",   "m/99999999999999999999"};
    const struct pl_span deepest = PL_LIT("m/0/0/0/0/0/0/0/0/0/0/0/0/0/0/0/0");
    TEST_KEY(key);
    char xpub[PL_XPUB_SIZE];
    NEED(CHECK_OK(generate_key(&key, PL_KEY_BIP32_SEED, 10)));
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        CHECK_ERR(pl_type_xpub(&key.open, xpub, pl_span_str(bad[i])), KEY_PATH);
    CHECK_ERR(pl_type_xpub(&key.open, xpub, PL_LIT("m/0/0/0/0/0/0/0/0/0/0/0/0/0/0/0/0/0")),
              KEY_PATH);
    for (size_t depth = 0; depth < 240; depth += PL_PATH_DEPTH_MAX) {
        struct pl_key_material child;
        NEED(CHECK_OK(pl_type_derive(&key.open, &child, deepest, PL_KEY_BIP32_SEED)));
        close_key(&key);
        key.material = child;
        open_key(&key, PL_KEY_BIP32_SEED);
    }
    CHECK_OK(pl_type_xpub(&key.open, xpub, pl_span(deepest.p, deepest.n - 2)));
    CHECK_ERR(pl_type_xpub(&key.open, xpub, deepest), KEY_PATH);
}

TEST(a_blob_opens_only_as_it_was_wrapped)
{
    TEST_KEY(key);
    uint8_t id[PL_KEY_ID_BYTES] = {1}, blob[6 + PL_BLOB_OVERHEAD], plain[6];
    uint32_t version;
    const struct pl_blob_binding binding = {id, 7, PL_LIT("orders")};
    const struct pl_blob_binding others[] = {
        {zeros, 7, binding.context}, {id, 8, binding.context}, {id, 7, PL_LIT("order")}};
    NEED(CHECK_OK(generate_key(&key, PL_KEY_AES256_GCM, 11)));
    CHECK_OK(pl_type_wrap(&key.open, blob, &binding, zeros, PL_LIT("secret")));
    CHECK(pl_blob_version(&version, PL_ARR(blob)) == PL_OK && version == 7);
    CHECK_OK(pl_type_unwrap(&key.open, plain, &binding, PL_ARR(blob)));
    CHECK_BYTES(PL_ARR(plain), PL_LIT("secret"));
    for (size_t i = 0; i < 3; i++)
        CHECK_ERR(pl_type_unwrap(&key.open, plain, &others[i], PL_ARR(blob)), BLOB_CONTEXT);
    for (size_t i = 0; i < sizeof(blob); i++) {
        blob[i] ^= 1;
        const enum pl_code code =
            pl_err_code(pl_type_unwrap(&key.open, plain, &binding, PL_ARR(blob)));
        CHECK(code == (i < 4 ? PL_E_BLOB_FORMAT : PL_E_BLOB_CONTEXT));
        CHECK(pl_span_zero(PL_ARR(plain)));
        blob[i] ^= 1;
    }
    CHECK_ERR(pl_blob_version(&version, pl_span(blob, PL_BLOB_OVERHEAD - 1)), BLOB_FORMAT);
}

/* The blob was computed with Python's hmac and OpenSSL's AES-GCM from the documented format. */
TEST(raw_operations_cannot_open_or_forge_a_blob)
{
    TEST_KEY(key);
    uint8_t aad[8 + PL_KEY_ID_BYTES + 1] = {0}, blob[6 + PL_BLOB_OVERHEAD], plain[6];
    const struct pl_blob_binding binding = {zeros, 1, PL_LIT("\0")};
    const struct pl_span iv = pl_span(zeros, PL_GCM_IV_BYTES), sealed = pl_span(blob + 20, 22);
    NEED(CHECK_OK(import_key(&key, PL_KEY_AES256_GCM, pl_span(zeros, 32))));
    CHECK_OK(pl_type_wrap(&key.open, blob, &binding, iv.p, PL_LIT("secret")));
    CHECK_BYTES(PL_ARR(blob), test_hex("504c570100000001000000000000000000000000"
                                       "8fff59cf47769991c53b92e7c151e893d8cce30e3e0e"));
    memcpy(aad, blob, 8);
    CHECK_ERR(pl_type_unwrap_raw(&key.open, plain, iv, PL_ARR(aad), sealed), BLOB_CONTEXT);
    CHECK_OK(pl_type_wrap_raw(&key.open, blob + 20, iv, PL_ARR(aad), PL_LIT("secret")));
    CHECK_ERR(pl_type_unwrap(&key.open, plain, &binding, PL_ARR(blob)), BLOB_CONTEXT);
    CHECK_OK(pl_type_unwrap_raw(&key.open, plain, iv, PL_ARR(aad), sealed));
    CHECK_BYTES(PL_ARR(plain), PL_LIT("secret"));
    CHECK_ERR(pl_type_unwrap_raw(&key.open, plain, pl_span(zeros, 0), iv, sealed), IV_SIZE);
    CHECK_ERR(pl_type_unwrap_raw(&key.open, plain, pl_span(zeros, 129), iv, sealed), IV_SIZE);
    CHECK_ERR(pl_type_unwrap_raw(&key.open, plain, pl_span(zeros, 128), iv, sealed), BLOB_CONTEXT);
    CHECK_ERR(pl_type_unwrap_raw(&key.open, plain, iv, iv, pl_span(zeros, 15)), BLOB_FORMAT);
}

TEST(a_tag_may_be_truncated_to_16_bytes)
{
    TEST_KEY(key);
    uint8_t tag[PL_MAC_BYTES + 1] = {0};
    const struct pl_span message = PL_LIT("message");
    NEED(CHECK_OK(generate_key(&key, PL_KEY_HMAC_SHA256, 12)));
    CHECK_OK(pl_type_mac(&key.open, tag, message));
    for (size_t n = PL_MAC_BYTES_MIN; n <= PL_MAC_BYTES; n++) {
        CHECK_OK(pl_type_mac_verify(&key.open, message, pl_span(tag, n)));
        tag[n - 1] ^= 1;
        CHECK_ERR(pl_type_mac_verify(&key.open, message, pl_span(tag, n)), MAC_MISMATCH);
        tag[n - 1] ^= 1;
    }
    CHECK_ERR(pl_type_mac_verify(&key.open, message, pl_span(tag, 15)), MAC_SIZE);
    CHECK_ERR(pl_type_mac_verify(&key.open, message, PL_ARR(tag)), MAC_SIZE);
}

TEST(ml_dsa_needs_openssl_3_5_except_for_an_export)
{
    TEST_KEY(key);
    uint8_t raw[PL_SIGNATURE_MAX];
    struct pl_wr w = pl_wr_fixed(raw, sizeof(raw));
    const enum pl_code expected = pl_has_post_quantum(crypto()) ? PL_E_OK : PL_E_NO_POST_QUANTUM;
    CHECK(pl_err_code(generate_key(&key, PL_KEY_ML_DSA_65, 1)) == expected);
    pl_type_open(&key.open, crypto(), PL_KEY_ML_DSA_65, pl_span(zeros, 32), public_of(&key));
    CHECK(pl_err_code(pl_type_sign(&key.open, raw, &(struct pl_sign_input){0})) == expected);
    CHECK_OK(pl_type_export(&key.open, &w));
    CHECK_BYTES(pl_wr_span(&w), pl_span(zeros, 32));
}

static void refuses_peer(struct test_key *key, struct pl_span peer)
{
    uint8_t shared[PL_P384_PRIV_BYTES];
    CHECK_ERR(pl_type_agree(&key->open, shared, peer), AGREE_PEER);
}

TEST(x25519_refuses_every_point_of_small_order)
{
    static const char *const points[] = {
        "0000000000000000000000000000000000000000000000000000000000000000",
        "0100000000000000000000000000000000000000000000000000000000000000",
        "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
        "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f", /* p - 1, p and p + 1 */
        "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"};
    TEST_KEY(key);
    uint8_t point[PL_X25519_BYTES];
    NEED(CHECK_OK(generate_key(&key, PL_KEY_X25519, 1)));
    for (size_t i = 0; i < sizeof(points) / sizeof(*points); i++) {
        memcpy(point, test_hex(points[i]).p, sizeof(point));
        refuses_peer(&key, PL_ARR(point));
        point[31] |= 0x80;
        refuses_peer(&key, PL_ARR(point));
    }
    refuses_peer(&key, pl_span(key.material.pub, 31));
}

TEST(ecdh_refuses_all_but_an_uncompressed_point_of_its_curve)
{
    static const enum pl_key_type types[] = {PL_KEY_P256_ECDH, PL_KEY_P384_ECDH};
    for (size_t i = 0; i < 2; i++) {
        TEST_KEY(key);
        TEST_KEY(other);
        uint8_t point[1 + PL_P384_PUB_BYTES] = {4}, shared[PL_P384_PRIV_BYTES];
        const size_t n = pl_type_row(types[i])->public_n;
        const struct pl_span whole = pl_span(point, 1 + n);
        NEED(CHECK_OK(generate_key(&key, types[i], 1)));
        refuses_peer(&key, whole);          /* (0, 0) */
        refuses_peer(&key, PL_LIT("\x00")); /* infinity */
        memset(point + 1, 0xff, n);         /* outside the field */
        refuses_peer(&key, whole);
        NEED(CHECK_OK(generate_key(&other, PL_KEY_SECP256K1, 1)));
        memcpy(point + 1, other.material.pub, n);
        refuses_peer(&key, whole);
        memcpy(point + 1, key.material.pub, n);
        CHECK_OK(pl_type_agree(&key.open, shared, whole));
        point[n] ^= 1;
        refuses_peer(&key, whole);
        point[n] ^= 1;
        point[0] = 6 + (point[n] & 1); /* the hybrid and the compressed form of X9.62 */
        refuses_peer(&key, whole);
        point[0] -= 4;
        refuses_peer(&key, pl_span(point, 1 + n / 2));
    }
}

static void check_hpke(enum pl_hpke_kem kem)
{
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES] = {1}, sealed[3 + PL_HPKE_OVERHEAD_MAX], plain[3];
    const struct pl_span whole = pl_span(sealed, 3 + pl_hpke_overhead(kem));
    const size_t point_at = pl_hpke_overhead(kem) - PL_GCM_TAG_BYTES - PL_X25519_BYTES;
    const struct pl_hpke_binding binding = {PL_LIT("info"), PL_LIT("aad")};
    const struct pl_hpke_binding others[] = {{binding.info, binding.info},
                                             {binding.aad, binding.aad}};
    struct pl_hpke_private priv, other = {kem, {1}};
    struct pl_hpke_public pub;
    NEED(CHECK_OK(pl_hpke_keypair(crypto(), &priv, &pub, kem, zeros)));
    CHECK_OK(pl_hpke_seal(crypto(), sealed, &pub, entropy, &binding, PL_LIT("key")));
    CHECK_OK(pl_hpke_open(crypto(), plain, &priv, &binding, whole));
    CHECK_BYTES(PL_ARR(plain), PL_LIT("key"));
    for (size_t i = 0; i < 2; i++)
        CHECK_ERR(pl_hpke_open(crypto(), plain, &priv, &others[i], whole), HPKE_OPEN);
    CHECK_ERR(pl_hpke_open(crypto(), plain, &other, &binding, whole), HPKE_OPEN);
    CHECK(pl_span_zero(PL_ARR(plain)));
    CHECK_ERR(pl_hpke_open(crypto(), plain, &priv, &binding, pl_span(sealed, whole.n - 4)),
              HPKE_OPEN);
    for (size_t i = 0; i < whole.n; i += 23) {
        sealed[i] ^= 1;
        CHECK_ERR(pl_hpke_open(crypto(), plain, &priv, &binding, whole), HPKE_OPEN);
        sealed[i] ^= 1;
    }
    memset(sealed + point_at, 0, PL_X25519_BYTES);
    CHECK_ERR(pl_hpke_open(crypto(), plain, &priv, &binding, whole), HPKE_OPEN);
    if (kem == PL_HPKE_HYBRID) {
        struct pl_hpke_public malformed = pub;
        memset(malformed.key, 0xff, 3); /* coefficients above the modulus */
        CHECK_ERR(pl_hpke_seal(crypto(), sealed, &malformed, entropy, &binding, PL_LIT("key")),
                  KEY_VALUE);
    }
    memset(pub.key + (kem == PL_HPKE_HYBRID ? PL_ML_KEM_PUB_BYTES : 0), 0, PL_X25519_BYTES);
    CHECK_ERR(pl_hpke_seal(crypto(), sealed, &pub, entropy, &binding, PL_LIT("key")), KEY_VALUE);
}

TEST(hpke_opens_only_as_it_was_sealed)
{
    for (enum pl_hpke_kem kem = PL_HPKE_X25519; kem <= best_kem(); kem++)
        check_hpke(kem);
}

TEST(hpke_opens_what_was_sealed_to_a_marked_key)
{
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES] = {1}, sealed[3 + PL_HPKE_OVERHEAD_MAX], plain[3];
    const struct pl_hpke_binding binding = {0};
    struct pl_hpke_private priv;
    struct pl_hpke_public pub;
    NEED(CHECK_OK(pl_hpke_keypair(crypto(), &priv, &pub, PL_HPKE_X25519, zeros)));
    CHECK(!pl_hpke_is_marked(pub.key));
    pl_hpke_mark(pub.key);
    CHECK_OK(pl_hpke_seal(crypto(), sealed, &pub, entropy, &binding, PL_LIT("key")));
    CHECK_OK(pl_hpke_open(crypto(), plain, &priv, &binding,
                          pl_span(sealed, 3 + pl_hpke_overhead(pub.kem))));
    CHECK_BYTES(PL_ARR(plain), PL_LIT("key"));
}

TEST_MAIN()
