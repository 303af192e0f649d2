/* Constant time of the key types' own code; see ct/ct.h. The distribution's libsecp256k1 and
 * OpenSSL branch on results that are public but not marked so. Such calls are wrapped: memcheck
 * ignores what happens inside, while the secrets still flow through them. */
#include "crypto/hpke.h"
#include "keys.h"
#include "tests/ct/ct.h"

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

TEST(hpke_both_ways)
{
    const struct pl_hpke_binding binding = {0};
    uint8_t priv[32], pub[32], plain[sizeof(entropy)], sealed[sizeof(plain) + PL_HPKE_OVERHEAD];
    test_fill(entropy, sizeof(entropy), 1);
    CT_BEGIN();
    ct_secret(entropy, sizeof(entropy));
    CHECK_OK(pl_hpke_keypair(crypto(), priv, pub, entropy));
    CHECK_OK(pl_hpke_seal(crypto(), sealed, pub, entropy + 32, &binding, PL_ARR(entropy)));
    ct_public(sealed, sizeof(sealed));
    CHECK_OK(pl_hpke_open(crypto(), plain, priv, &binding, PL_ARR(sealed)));
    CT_END();
    CHECK(ct_is_secret(priv, sizeof(priv)) && ct_is_secret(plain, sizeof(plain)));
}

TEST_MAIN()
