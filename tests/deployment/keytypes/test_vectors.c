/* Known answers of HPKE, BIP-340 and BIP-32. */
#include "crypto/hpke.h"
#include "keys.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

static struct pl_span hex_field(const json_t *object, const char *name)
{
    return test_hex(json_string_value(json_object_get(object, name)));
}

static void check_hpke(const json_t *vector)
{
    /* Single-shot HPKE is the encryption with sequence number 0. */
    const json_t *first = json_array_get(json_object_get(vector, "encryptions"), 0);
    const struct pl_hpke_binding binding = {hex_field(vector, "info"), hex_field(first, "aad")};
    const struct pl_span plain = hex_field(first, "pt");
    const size_t overhead = pl_hpke_overhead(PL_HPKE_X25519);
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES] = {0}, sealed[128], opened[128];
    struct pl_hpke_private priv;
    struct pl_hpke_public pub;
    NEED(CHECK(plain.n + overhead <= sizeof(sealed)));
    CHECK_OK(pl_hpke_keypair(crypto(), &priv, &pub, PL_HPKE_X25519, hex_field(vector, "ikmR").p));
    CHECK_BYTES(PL_ARR(priv.key), hex_field(vector, "skRm"));
    CHECK_BYTES(pl_span(pub.key, PL_X25519_BYTES), hex_field(vector, "pkRm"));
    memcpy(entropy, hex_field(vector, "ikmE").p, PL_HPKE_SEED_BYTES);
    CHECK_OK(pl_hpke_seal(crypto(), sealed, &pub, entropy, &binding, plain));
    CHECK_BYTES(pl_span(sealed, PL_X25519_BYTES), hex_field(vector, "enc"));
    CHECK_BYTES(pl_span(sealed + PL_X25519_BYTES, plain.n + PL_GCM_TAG_BYTES),
                hex_field(first, "ct"));
    CHECK_OK(pl_hpke_open(crypto(), opened, &priv, &binding, pl_span(sealed, plain.n + overhead)));
    CHECK_BYTES(pl_span(opened, plain.n), plain);
}

TEST(hpke)
{
    const char *path = test_shared("vectors/hpke/base-x25519-hkdfsha256-aes256gcm.json");
    if (!path) {
        test_skip("no ../shared/vectors");
        return;
    }
    json_t *vectors = json_load_file(path, 0, NULL);
    NEED(CHECK(json_array_size(vectors) == 1));
    check_hpke(json_array_get(vectors, 0));
    json_decref(vectors);
}

static void check_digest(struct pl_span bytes, const char *expected)
{
    uint8_t digest[PL_SHA256_BYTES];
    CHECK_OK(pl_sha256_one(crypto(), digest, bytes));
    CHECK_BYTES(PL_ARR(digest), test_hex(expected));
}

/* skRm, ikmE and the digests of pkRm and enc are those of the first MLKEM768-X25519 vector in
 * github.com/hpkewg/hpke-pq, commit 74dafaa6. That vector uses another AEAD, so the ciphertext
 * comes from its shared_secret by the functions of hpke.py. */
TEST(hybrid_hpke)
{
    const struct pl_span seed =
        test_hex("3ec47fa82dd5689d27c6190e724c74ec8f608df3331ce331929e37b829676630");
    const struct pl_span entropy =
        test_hex("2a1c0a3745fe8a48fb62034d300f54dfe1974a5b2e169e580a8789cb1cf5fd19"
                 "0fc00f3fd899594e01a8b15334b9f3fa03d8de44da86e19f5776850fb689e6c8");
    const struct pl_hpke_binding binding = {PL_LIT("info"), PL_LIT("aad")};
    const size_t enc_n = PL_HPKE_OVERHEAD_MAX - PL_GCM_TAG_BYTES;
    uint8_t sealed[3 + PL_HPKE_OVERHEAD_MAX];
    struct pl_hpke_private priv;
    struct pl_hpke_public pub;
    const pl_err e = pl_hpke_keypair(crypto(), &priv, &pub, PL_HPKE_HYBRID, seed.p);
    if (!pl_has_post_quantum(crypto())) {
        CHECK_ERR(e, NO_POST_QUANTUM);
        return;
    }
    NEED(CHECK_OK(e));
    check_digest(PL_ARR(pub.key),
                 "ad8aaf3f00d8a39bfeec2947a7d5dde68be08bba19bd301a348a45dc5fcc8341");
    NEED(CHECK_OK(pl_hpke_seal(crypto(), sealed, &pub, entropy.p, &binding, PL_LIT("key"))));
    check_digest(pl_span(sealed, enc_n),
                 "95c0a5fca31ea59f29bbc66255ad6637b5a476b3212886af11afdc8930aeb772");
    CHECK_BYTES(pl_span(sealed + enc_n, sizeof(sealed) - enc_n),
                test_hex("86237cc449bb9433d8a3a611baf65ff0297a5f"));
}

/* Splits a line in place; missing fields are empty. */
static void split(const char **fields, size_t n, char *line, const char *separator)
{
    line[strcspn(line, "\r\n")] = '\0';
    for (size_t i = 0; i < n; i++)
        fields[i] = line ? strsep(&line, separator) : "";
}

enum { INDEX, SECRET, PUBLIC, AUX, MESSAGE, SIGNATURE, RESULT, COLUMNS };

static void check_bip340(const char *const *row)
{
    TEST_KEY(key);
    uint8_t sig[SIGNATURE_BYTES];
    struct pl_sign_input in = {.data = test_hex(row[MESSAGE]), .scheme = PL_SCHEME_BIP340};
    memcpy(key.material.pub, test_hex(row[PUBLIC]).p, 32); /* BIP-340 ignores Y */
    key.material.pub_n = 64;
    open_key(&key, PL_KEY_SECP256K1);
    const bool valid = pl_type_verify(&key.open, &in, test_hex(row[SIGNATURE])) == PL_OK;
    CHECK(valid == (strcmp(row[RESULT], "TRUE") == 0));
    if (!*row[SECRET])
        return;
    NEED(CHECK_OK(import_key(&key, PL_KEY_SECP256K1, test_hex(row[SECRET]))));
    CHECK_BYTES(pl_span(key.material.pub, 32), test_hex(row[PUBLIC]));
    in.entropy = test_hex(row[AUX]).p;
    CHECK_OK(pl_type_sign(&key.open, sig, &in));
    CHECK_BYTES(PL_ARR(sig), test_hex(row[SIGNATURE]));
}

TEST(bip340)
{
    const char *path = test_shared("vectors/bip340/test-vectors.csv"), *row[COLUMNS];
    char line[1024];
    unsigned rows = 0;
    if (!path) {
        test_skip("no ../shared/vectors");
        return;
    }
    FILE *f = fopen(path, "re");
    NEED(CHECK(f != NULL));
    for (; fgets(line, sizeof(line), f); rows++) {
        split(row, COLUMNS, line, ",");
        if (rows > 0)
            check_bip340(row);
    }
    CHECK(fclose(f) == 0 && rows >= 20);
}

/* `parent` is the key of the previous line, and becomes that of this one. */
static void check_bip32(struct test_key *master, struct test_key *parent, const char *const *row)
{
    TEST_KEY(child);
    char xpub[PL_XPUB_SIZE], step[16];
    uint8_t xprv[PL_KEY_SECRET_MAX];
    struct pl_wr w = pl_wr_fixed(xprv, sizeof(xprv));
    const struct pl_span path = pl_span_str(row[1]);
    CHECK_OK(pl_type_xpub(&master->open, xpub, path));
    CHECK_BYTES(pl_span_str(xpub), pl_span_str(row[2]));
    NEED(CHECK_OK(pl_type_derive(&master->open, &child.material, path, PL_KEY_BIP32_SEED)));
    open_key(&child, PL_KEY_BIP32_SEED);
    CHECK_OK(pl_type_export(&child.open, &w));
    CHECK_BYTES(pl_wr_span(&w), test_hex(row[3]));

    const char *last = strrchr(row[1], '/');
    if (last) { /* one step from the parent, then the same without its secret */
        CHECK(snprintf(step, sizeof(step), "m%s", last) < (int)sizeof(step));
        CHECK_OK(pl_type_xpub(&parent->open, xpub, pl_span_str(step)));
        CHECK_BYTES(pl_span_str(xpub), pl_span_str(row[2]));
        parent->material.secret_n = 0;
        close_key(parent);
        open_key(parent, PL_KEY_BIP32_SEED);
        pl_err e = pl_type_xpub(&parent->open, xpub, pl_span_str(step));
        if (strchr(last, '\''))
            CHECK_ERR(e, KEY_PUBLIC_ONLY);
        else if (CHECK_OK(e))
            CHECK_BYTES(pl_span_str(xpub), pl_span_str(row[2]));
    }
    CHECK_OK(import_key(parent, PL_KEY_BIP32_SEED, test_hex(row[3])));
}

TEST(bip32)
{
    TEST_KEY(master);
    TEST_KEY(parent);
    const char *row[4];
    char line[512];
    unsigned keys = 0, invalid = 0;
    FILE *f = fopen(PL_SOURCE_ROOT "/tests/deployment/keytypes/bip32.txt", "re");
    NEED(CHECK(f != NULL));
    while (fgets(line, sizeof(line), f)) {
        split(row, 4, line, " ");
        if (strcmp(row[0], "seed") == 0) {
            CHECK_OK(import_key(&master, PL_KEY_BIP32_SEED, test_hex(row[1])));
        } else if (strcmp(row[0], "key") == 0) {
            check_bip32(&master, &parent, row);
            keys++;
        } else if (strcmp(row[0], "invalid") == 0) {
            CHECK_ERR(import_key(&parent, PL_KEY_BIP32_SEED, test_hex(row[1])), KEY_VALUE);
            invalid++;
        }
    }
    CHECK(fclose(f) == 0 && keys == 17 && invalid == 9);
}

TEST_MAIN()

/* RFC 6979 appendix A.2.6, with SHA-384 and the message "sample". */
TEST(p384)
{
    TEST_KEY(key);
    NEED(CHECK_OK(
        import_key(&key, PL_KEY_P384,
                   test_hex("6b9d3dad2e1b8c1c05b19875b6659f4de23c3b667bf297ba9aa47740787137d8"
                            "96d5724e4c70a825f872c9ea60d2edf5"))));
    CHECK_BYTES(public_of(&key),
                test_hex("ec3a4e415b4e19a4568618029f427fa5da9a8bc4ae92e02e06aae5286b300c64"
                         "def8f0ea9055866064a254515480bc138015d9b72d7d57244ea8ef9ac0c62189"
                         "6708a59367f9dfb9f54ca84b3f1c9db1288b231c3ae0d4fe7344fd2533264720"));
    const struct pl_span signature =
        test_hex("94edbb92a5ecb8aad4736e56c691916b3f88140666ce9fa73d64c4ea95ad133c"
                 "81a648152e44acf96e36dd1e80fabe4699ef4aeb15f178cea1fe40db2603138f"
                 "130e740a19624526203b6351d0a3a94fa329c145786e679e7b82c71a38628ac8");
    CHECK_OK(
        pl_type_verify(&key.open, &(struct pl_sign_input){.data = PL_LIT("sample")}, signature));
    CHECK_ERR(pl_type_verify(&key.open, &(struct pl_sign_input){.data = PL_LIT("test")}, signature),
              SIGNATURE);
}

/* Replicas of different builds must derive the same key, so these values never change. They are the
 * SHA-256 of the public bytes, from a separate implementation of the definition in crypto/rsa.h. */
TEST(rsa_keys_follow_from_their_entropy)
{
    static const char *const expected[] = {
        "bc01d8bcb3f1c5fb063a6ec9a6925d0ffaa11d3b288893c8dad3119375bd0692",
        "34b892876763913854d1acfb941c0736402db6aea7b0c2ceb89f69c06a641b3c",
        "bdc8c7b8a42c32d4ccec4a9dd3b2a1dddcdcbe99c5b8bf31e636196588289ea0",
    };
    uint8_t entropy[PL_KEY_ENTROPY_BYTES], digest[PL_SHA256_BYTES];
    for (size_t i = 0; i < sizeof(entropy); i++)
        entropy[i] = (uint8_t)i;
    for (enum pl_key_type type = PL_KEY_RSA2048; type <= PL_KEY_RSA4096; type++) {
        TEST_KEY(key);
        NEED(CHECK_OK(pl_type_generate(crypto(), &key.material, type, entropy)));
        CHECK_OK(pl_sha256_one(crypto(), digest, public_of(&key)));
        CHECK_BYTES(PL_ARR(digest), test_hex(expected[type - PL_KEY_RSA2048]));
    }
}

/* ---- Wycheproof ------------------------------------------------------------------------------ */

struct suite {
    const char *file;
    enum pl_key_type type;
    enum pl_scheme scheme;
    bool (*accepts)(const struct suite *s, const json_t *group, const json_t *test);
};

static bool verifies(const struct suite *s, const json_t *group, const json_t *test)
{
    TEST_KEY(key);
    uint8_t raw[PL_SIGNATURE_MAX];
    const struct pl_type_row *row = pl_type_row(s->type);
    const struct pl_sign_input in = {.data = hex_field(test, "msg"), .scheme = s->scheme};
    if (json_string_length(json_object_get(test, "sig")) > 4 * PL_RSA_BYTES_MAX)
        return false;
    struct pl_span signature = hex_field(test, "sig");
    if (import_key(&key, s->type, hex_field(group, "publicKeyDer")) != PL_OK)
        return false;
    if (pl_type_is_ecdsa(row)) {
        if (pl_ecdsa_from_der(raw, row->signature_n, signature) != PL_OK)
            return false;
        signature = pl_span(raw, row->signature_n);
    }
    return pl_type_verify(&key.open, &in, signature) == PL_OK;
}

/* The RSAPrivateKey or other key inside a PrivateKeyInfo. */
static struct pl_span pkcs8_key(struct pl_span der)
{
    struct pl_rd all = pl_rd(der), info = pl_rd(pl_der(&all, PL_DER_SEQ));
    (void)pl_der_u64(&info);
    (void)pl_der(&info, PL_DER_SEQ);
    return pl_der(&info, PL_DER_OCTETS);
}

static bool decrypts(const struct suite *s, const json_t *group, const json_t *test)
{
    TEST_KEY(key);
    uint8_t mem[PL_SIGNATURE_MAX];
    struct pl_wr plain = pl_wr_fixed(mem, sizeof(mem));
    const struct pl_encrypt_input in = {hex_field(test, "ct"), hex_field(test, "label"), s->scheme};
    return import_key(&key, s->type, pkcs8_key(hex_field(group, "privateKeyPkcs8"))) == PL_OK &&
           pl_type_decrypt(&key.open, &plain, &in) == PL_OK &&
           CHECK(pl_span_eq(pl_wr_span(&plain), hex_field(test, "msg")));
}

static bool agrees(const struct suite *s, const json_t *group, const json_t *test)
{
    TEST_KEY(key);
    const struct pl_type_row *row = pl_type_row(s->type);
    uint8_t scalar[PL_SHA384_BYTES] = {0}, shared[PL_SHA384_BYTES], pub[PL_KEY_PUBLIC_MAX],
            mem[PL_KEY_SPKI_MAX];
    struct pl_wr raw = pl_wr_fixed(mem, sizeof(mem));
    const struct pl_span priv = hex_field(test, "private");
    const size_t n = priv.n < row->raw_max ? priv.n : row->raw_max;
    (void)group;
    memcpy(scalar + row->raw_max - n, priv.p + priv.n - n, n);
    if (json_string_length(json_object_get(test, "public")) > 2 * PL_RSA_SPKI_MAX)
        return false;
    if (row->family == PL_FAMILY_OKP)
        pl_wr_bytes(&raw, hex_field(test, "public"));
    else if (pl_public_from_spki(pub, row, hex_field(test, "public")) == PL_OK)
        pl_public_to_raw(&raw, row, pub);
    const struct pl_span secret = pl_span(shared, row->raw_max);
    return import_key(&key, s->type, pl_span(scalar, row->raw_max)) == PL_OK &&
           pl_type_agree(&key.open, shared, pl_wr_span(&raw)) == PL_OK &&
           CHECK(pl_span_eq(secret, hex_field(test, "shared")) &&
                 (row->family == PL_FAMILY_EC || !pl_span_zero(secret)));
}

/* Where Pleiad differs on purpose: it refuses an RSA exponent of 3, and verifies PSS with a salt of
 * any length. */
static bool is_exempt(const json_t *group, const json_t *test)
{
    const char *e =
        json_string_value(json_object_get(json_object_get(group, "publicKey"), "publicExponent"));
    const char *comment = json_string_value(json_object_get(test, "comment"));
    return (e && strcmp(e, "03") == 0) || (comment && strstr(comment, "s_len changed"));
}

static size_t run_suite(const struct suite *s, const json_t *file)
{
    const json_t *group, *test;
    size_t i, j, run = 0;
    json_array_foreach(json_object_get(file, "testGroups"), i, group)
    {
        json_array_foreach(json_object_get(group, "tests"), j, test)
        {
            const char *result = json_string_value(json_object_get(test, "result"));
            if (is_exempt(group, test))
                continue;
            const bool accepted = s->accepts(s, group, test);
            run++;
            if (!CHECK(strcmp(result, accepted ? "invalid" : "valid") != 0))
                printf("# %s, test %d\n", s->file,
                       (int)json_integer_value(json_object_get(test, "tcId")));
        }
    }
    return run;
}

/* Runs those of the files that the folder has. */
TEST(wycheproof)
{
    static const struct suite suites[] = {
        {"x25519", PL_KEY_X25519, PL_SCHEME_DEFAULT, agrees},
        {"ecdh_secp256r1", PL_KEY_P256_ECDH, PL_SCHEME_DEFAULT, agrees},
        {"ecdh_secp384r1", PL_KEY_P384_ECDH, PL_SCHEME_DEFAULT, agrees},
        {"ed25519", PL_KEY_ED25519, PL_SCHEME_DEFAULT, verifies},
        {"ecdsa_secp256r1_sha256", PL_KEY_P256, PL_SCHEME_DEFAULT, verifies},
        {"ecdsa_secp256k1_sha256_bitcoin", PL_KEY_SECP256K1, PL_SCHEME_DEFAULT, verifies},
        {"ecdsa_secp384r1_sha384", PL_KEY_P384, PL_SCHEME_DEFAULT, verifies},
        {"rsa_signature_2048_sha256", PL_KEY_RSA2048, PL_SCHEME_DEFAULT, verifies},
        {"rsa_signature_3072_sha384", PL_KEY_RSA3072, PL_SCHEME_PKCS1_SHA384, verifies},
        {"rsa_signature_4096_sha512", PL_KEY_RSA4096, PL_SCHEME_PKCS1_SHA512, verifies},
        {"rsa_pss_3072_sha256_mgf1_32", PL_KEY_RSA3072, PL_SCHEME_PSS_SHA256, verifies},
        {"rsa_pss_2048_sha384_mgf1_48", PL_KEY_RSA2048, PL_SCHEME_PSS_SHA384, verifies},
        {"rsa_pss_4096_sha512_mgf1_64", PL_KEY_RSA4096, PL_SCHEME_PSS_SHA512, verifies},
        {"rsa_oaep_2048_sha1_mgf1sha1", PL_KEY_RSA2048, PL_SCHEME_OAEP_SHA1, decrypts},
        {"rsa_oaep_4096_sha256_mgf1sha256", PL_KEY_RSA4096, PL_SCHEME_DEFAULT, decrypts},
        {"rsa_oaep_2048_sha384_mgf1sha384", PL_KEY_RSA2048, PL_SCHEME_OAEP_SHA384, decrypts},
        {"rsa_oaep_3072_sha512_mgf1sha512", PL_KEY_RSA3072, PL_SCHEME_OAEP_SHA512, decrypts},
    };
    size_t files = 0;
    for (size_t i = 0; i < sizeof(suites) / sizeof(*suites); i++) {
        char name[128];
        snprintf(name, sizeof(name), "vectors/wycheproof/%s_test.json", suites[i].file);
        const char *path = test_shared(name);
        json_t *file = path ? json_load_file(path, JSON_ALLOW_NUL, NULL) : NULL;
        const size_t run = run_suite(&suites[i], file);
        printf("# %s: %zu tests\n", suites[i].file, run);
        CHECK(!path || run > 0);
        files += path != NULL;
        json_decref(file);
    }
    if (!files)
        test_skip("no ../shared/vectors");
}
