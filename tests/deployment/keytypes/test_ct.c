/* Constant time of the key types' own code; see ct/ct.h. The distribution's libsecp256k1 and
 * OpenSSL branch on results that are public but not marked so. Such calls are wrapped: memcheck
 * ignores what happens inside, while the secrets still flow through them. */
#include "crypto/hpke.h"
#include "crypto/rsa.h"
#include "keys.h"
#include "tests/ct/ct.h"

#include <string.h>

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
#define TRUST(name, parameters, arguments)                                                         \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters                                                                   \
    {                                                                                              \
        VALGRIND_DISABLE_ERROR_REPORTING;                                                          \
        int result = __real_##name arguments;                                                      \
        VALGRIND_ENABLE_ERROR_REPORTING;                                                           \
        ct_public(&result, sizeof(result));                                                        \
        return result;                                                                             \
    }
TRUST(secp256k1_ecdsa_sign, (void *a, void *b, void *c, void *d, void *e, void *f),
      (a, b, c, d, e, f))
TRUST(secp256k1_keypair_create, (void *a, void *b, void *c), (a, b, c))
TRUST(secp256k1_schnorrsig_sign_custom, (void *a, void *b, void *c, size_t d, void *e, void *f),
      (a, b, c, d, e, f))
TRUST(EVP_CipherFinal_ex, (void *a, void *b, void *c), (a, b, c))
TRUST(crypto_scalarmult, (void *a, void *b, void *c), (a, b, c))

/* A secret's way ends where it becomes one of OpenSSL's big numbers. */
void *__real_BN_bin2bn(const uint8_t *bytes, int n, void *number);
void *__wrap_BN_bin2bn(const uint8_t *bytes, int n, void *number);
void *__wrap_BN_bin2bn(const uint8_t *bytes, int n, void *number)
{
    uint8_t copy[PL_KEY_SECRET_MAX];
    PL_ASSERT(n >= 0 && n <= PL_KEY_SECRET_MAX);
    memcpy(copy, bytes, (size_t)n);
    ct_public(copy, (size_t)n);
    return __real_BN_bin2bn(copy, n, number);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

static uint8_t entropy[PL_KEY_ENTROPY_BYTES];
static const uint8_t zeros[32];

static pl_err secret_key(struct test_key *key, enum pl_key_type type)
{
    test_fill(entropy, sizeof(entropy), type);
    ct_secret(entropy, sizeof(entropy));
    PL_TRY(pl_type_generate(crypto(), &key->material, type, entropy));
    open_key(key, type);
    CHECK(ct_is_secret(key->material.secret, 32));
    return PL_OK;
}

TEST(mac_and_its_verification)
{
    TEST_KEY(key);
    uint8_t tag[PL_MAC_BYTES];
    CT_BEGIN();
    NEED(CHECK_OK(secret_key(&key, PL_KEY_HMAC_SHA256)));
    CHECK_OK(pl_type_mac(&key.open, tag, PL_LIT("message")));
    CHECK(ct_is_secret(tag, sizeof(tag)));
    CHECK_OK(pl_type_mac_verify(&key.open, PL_LIT("message"), PL_ARR(tag)));
    CHECK_ERR(pl_type_mac_verify(&key.open, PL_LIT("other"), PL_ARR(tag)), MAC_MISMATCH);
    CT_END();
}

TEST(wrap_and_unwrap)
{
    TEST_KEY(key);
    const struct pl_blob_binding binding = {.key_id = zeros};
    uint8_t blob[sizeof(entropy) + PL_BLOB_OVERHEAD], plain[sizeof(entropy)];
    CT_BEGIN();
    NEED(CHECK_OK(secret_key(&key, PL_KEY_AES256_GCM)));
    CHECK_OK(pl_type_wrap(&key.open, blob, &binding, zeros, PL_ARR(entropy)));
    ct_public(blob, sizeof(blob));
    CHECK_OK(pl_type_unwrap(&key.open, plain, &binding, PL_ARR(blob)));
    CT_END();
    CHECK(ct_is_secret(plain, sizeof(plain)));
}

TEST(ed25519_signing)
{
    TEST_KEY(key);
    uint8_t sig[SIGNATURE_BYTES];
    CT_BEGIN();
    NEED(CHECK_OK(secret_key(&key, PL_KEY_ED25519)));
    CHECK_OK(pl_type_sign(&key.open, sig, &(struct pl_sign_input){.data = PL_LIT("message")}));
    CT_END();
    CHECK(ct_is_secret(sig, sizeof(sig)));
}

TEST(bip32_derivation_signing_and_export)
{
    TEST_KEY(key);
    struct pl_key_material child, again;
    struct pl_sign_input in = {PL_LIT("message"), .path = PL_LIT("m/44'/0/1'"), .entropy = entropy};
    uint8_t sig[SIGNATURE_BYTES], xprv[PL_KEY_SECRET_MAX];
    struct pl_wr w = pl_wr_fixed(xprv, sizeof(xprv));
    char xpub[PL_XPUB_SIZE];
    CT_BEGIN();
    NEED(CHECK_OK(secret_key(&key, PL_KEY_BIP32_SEED)));
    CHECK_OK(pl_type_xpub(&key.open, xpub, in.path));
    CHECK_OK(pl_type_sign(&key.open, sig, &in));
    in.scheme = PL_SCHEME_BIP340;
    CHECK_OK(pl_type_sign(&key.open, sig, &in));
    CHECK_OK(pl_type_derive(&key.open, &child, in.path, PL_KEY_SECP256K1));
    CHECK_OK(pl_type_export(&key.open, &w));
    CHECK_OK(pl_type_import(crypto(), &again, PL_KEY_BIP32_SEED, pl_wr_span(&w)));
    CT_END();
    CHECK(ct_is_secret(child.secret, 32) && ct_is_secret(again.secret, 32));
}

TEST(x25519_agreement_and_export)
{
    TEST_KEY(key);
    uint8_t peer[PL_X25519_BYTES] = {9}, shared[PL_X25519_BYTES], raw[PL_X25519_BYTES];
    struct pl_wr w = pl_wr_fixed(raw, sizeof(raw));
    CT_BEGIN();
    NEED(CHECK_OK(secret_key(&key, PL_KEY_X25519)));
    CHECK_OK(pl_type_agree(&key.open, shared, PL_ARR(peer)));
    CHECK_OK(pl_type_export(&key.open, &w));
    CT_END();
    CHECK(ct_is_secret(shared, sizeof(shared)) && ct_is_secret(raw, sizeof(raw)));
}

TEST(ecdh_and_p384_signing)
{
    static const enum pl_key_type types[] = {PL_KEY_P256_ECDH, PL_KEY_P384_ECDH, PL_KEY_P384};
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        TEST_KEY(key);
        uint8_t peer[1 + PL_P384_PUB_BYTES], out[PL_P384_SIG_BYTES];
        struct pl_wr w = pl_wr_fixed(peer, sizeof(peer)), raw = pl_wr_fixed(out, sizeof(out));
        NEED(CHECK_OK(generate_key(&key, types[i], 1)));
        pl_public_to_raw(&w, key.open.row, key.material.pub);
        CT_BEGIN();
        ct_secret(key.material.secret, key.material.secret_n);
        CHECK_OK(types[i] == PL_KEY_P384 ? pl_type_sign(&key.open, out, &(struct pl_sign_input){0})
                                         : pl_type_agree(&key.open, out, pl_wr_span(&w)));
        CHECK_OK(pl_type_export(&key.open, &raw));
        CT_END();
        CHECK(ct_is_secret(out, raw.n));
    }
}

/* Generating a key would take half a minute under Valgrind. The file begins with a type. */
TEST(rsa_import)
{
    TEST_KEY(key);
    const struct pl_span file =
        test_file(PL_SOURCE_ROOT "/tests/fuzz/corpus/key_material/rsa2048-private");
    struct pl_rsa_numbers numbers;
    uint8_t der[PL_KEY_SECRET_MAX];
    NEED(CHECK(file.n > 1 && file.n <= sizeof(der)));
    memcpy(der, file.p + 1, file.n - 1);
    NEED(CHECK(pl_rsa_numbers_read(&numbers, pl_span(der, file.n - 1))));
    const struct pl_span secrets[] = {numbers.d, numbers.p, numbers.q};
    CT_BEGIN();
    for (size_t i = 0; i < 3; i++) /* DER's length already reveals the sign of the first byte */
        ct_secret(der + (secrets[i].p - der) + 1, secrets[i].n - 1);
    CHECK_OK(import_key(&key, PL_KEY_RSA2048, pl_span(der, file.n - 1)));
    CT_END();
}

TEST(hpke_both_ways)
{
    const struct pl_hpke_binding binding = {0};
    uint8_t plain[sizeof(entropy)], sealed[sizeof(plain) + PL_HPKE_OVERHEAD_MAX];
    const struct pl_span whole = pl_span(sealed, sizeof(plain) + pl_hpke_overhead(PL_HPKE_X25519));
    struct pl_hpke_private priv;
    struct pl_hpke_public pub;
    test_fill(entropy, sizeof(entropy), 1);
    CT_BEGIN();
    ct_secret(entropy, sizeof(entropy));
    CHECK_OK(pl_hpke_keypair(crypto(), &priv, &pub, PL_HPKE_X25519, entropy + 32));
    CHECK_OK(pl_hpke_seal(crypto(), sealed, &pub, entropy, &binding, PL_ARR(entropy)));
    ct_public(sealed, sizeof(sealed));
    CHECK_OK(pl_hpke_open(crypto(), plain, &priv, &binding, whole));
    CT_END();
    CHECK(ct_is_secret(priv.key, sizeof(priv.key)) && ct_is_secret(plain, sizeof(plain)));
}

TEST_MAIN()
