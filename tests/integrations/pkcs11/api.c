/* The module through its function list, checked against OpenSSL. run.py provides the agent and
 * the imported keys known-aes, known-iv and known-hmac, whose bytes are 0 to 31. */
#include "test.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <p11-kit/pkcs11.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define OK(call)        CHECK(p11->call == CKR_OK)
#define GIVES(call, rv) CHECK(p11->call == CKR_##rv)
#define MECHANISM(name) (&(CK_MECHANISM){CKM_##name, NULL, 0})
#define WITH(name, p)   (&(CK_MECHANISM){CKM_##name, &(p), sizeof(p)})
#define OF(type, x)     ((CK_ATTRIBUTE){CKA_##type, &(x), sizeof(x)})

enum { THREADS = 8, ROUNDS = 8, LONG_BYTES = 200000 };

static CK_FUNCTION_LIST *p11;
static CK_BBOOL yes = CK_TRUE;
static uint8_t p256[] = {6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7};
static uint8_t known[32], message[LONG_BYTES];

static CK_SESSION_HANDLE open_session(CK_FLAGS flags)
{
    CK_SESSION_HANDLE s = 0;
    p11->C_OpenSession(0, CKF_SERIAL_SESSION | flags, NULL, NULL, &s);
    return s;
}

/* Each test starts with a newly initialised module. */
static CK_SESSION_HANDLE begin(void)
{
    for (size_t i = 0; i < sizeof(known); i++)
        known[i] = (uint8_t)i;
    test_fill(message, sizeof(message), 1);
    C_GetFunctionList(&p11);
    p11->C_Finalize(NULL);
    OK(C_Initialize(&(CK_C_INITIALIZE_ARGS){.flags = CKF_LIBRARY_CANT_CREATE_OS_THREADS}));
    return open_session(CKF_RW_SESSION);
}

static CK_OBJECT_HANDLE find(CK_SESSION_HANDLE s, CK_OBJECT_CLASS kind, char *label)
{
    CK_ATTRIBUTE t[] = {OF(CLASS, kind), {CKA_LABEL, label, strlen(label)}};
    CK_OBJECT_HANDLE found[2] = {0};
    CK_ULONG n = 0;
    p11->C_FindObjectsInit(s, t, 2);
    p11->C_FindObjects(s, found, 2, &n);
    p11->C_FindObjectsFinal(s);
    return n == 1 ? found[0] : CK_INVALID_HANDLE;
}

static CK_RV generate(CK_SESSION_HANDLE s, char *label, CK_OBJECT_HANDLE pair[2])
{
    CK_ATTRIBUTE t[] = {OF(TOKEN, yes), {CKA_LABEL, label, strlen(label)}};
    return p11->C_GenerateKeyPair(s, MECHANISM(EC_KEY_PAIR_GEN), &OF(EC_PARAMS, p256), 1, t, 2,
                                  &pair[0], &pair[1]);
}

static bool openssl_accepts(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE key, struct pl_span digest,
                            const uint8_t signature[64])
{
    uint8_t info[128], der[80];
    CK_ATTRIBUTE a = OF(PUBLIC_KEY_INFO, info);
    struct pl_wr w = pl_wr_fixed(der, sizeof(der));
    const size_t sequence = pl_der_open(&w, PL_DER_SEQ);
    pl_der_put_uint(&w, pl_span(signature, 32));
    pl_der_put_uint(&w, pl_span(signature + 32, 32));
    pl_der_close(&w, sequence);
    if (p11->C_GetAttributeValue(s, key, &a, 1) != CKR_OK)
        return false;
    EVP_PKEY *public_key = d2i_PUBKEY(NULL, &(const uint8_t *){info}, (long)a.ulValueLen);
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new(public_key, NULL);
    const bool valid =
        c && EVP_PKEY_verify_init(c) == 1 && EVP_PKEY_verify(c, der, w.n, digest.p, digest.n) == 1;
    EVP_PKEY_CTX_free(c);
    EVP_PKEY_free(public_key);
    return valid;
}

/* Each `which` is another digest, so that a response on the wrong connection is noticed. */
static bool signs(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE key, size_t which)
{
    uint8_t signature[64];
    return p11->C_SignInit(s, MECHANISM(ECDSA), key) == CKR_OK &&
           p11->C_Sign(s, message + which, 32, signature, &(CK_ULONG){64}) == CKR_OK &&
           openssl_accepts(s, key, pl_span(message + which, 32), signature);
}

TEST(initialisation_and_sessions)
{
    const CK_SESSION_HANDLE s = begin();
    CK_SESSION_INFO info;
    CK_SLOT_ID slot;
    CK_ULONG n = 1;
    GIVES(C_Initialize(NULL), CRYPTOKI_ALREADY_INITIALIZED);
    GIVES(C_GetSlotList(CK_TRUE, &slot, &n), BUFFER_TOO_SMALL);
    CHECK(n == 2);
    GIVES(C_OpenSession(2, CKF_SERIAL_SESSION, NULL, NULL, &n), SLOT_ID_INVALID);
    GIVES(C_OpenSession(0, 0, NULL, NULL, &n), SESSION_PARALLEL_NOT_SUPPORTED);
    GIVES(C_Login(s, CKU_SO, NULL, 0), USER_TYPE_INVALID);
    OK(C_Login(s, CKU_USER, known, 4));
    GIVES(C_Login(s, CKU_USER, NULL, 0), USER_ALREADY_LOGGED_IN);
    OK(C_GetSessionInfo(s, &info));
    CHECK(info.state == CKS_RW_USER_FUNCTIONS);
    GIVES(C_SignRecoverInit(s, MECHANISM(RSA_PKCS), 1), FUNCTION_NOT_SUPPORTED);
    uint8_t first[32] = {0}, second[32] = {0};
    OK(C_GenerateRandom(s, first, sizeof(first)));
    OK(C_GenerateRandom(s, second, sizeof(second)));
    CHECK(memcmp(first + 16, second + 16, 16) != 0);
    GIVES(C_SeedRandom(s, first, 1), RANDOM_SEED_NOT_SUPPORTED);
    OK(C_CloseAllSessions(0));
    GIVES(C_CloseSession(s), SESSION_HANDLE_INVALID);
    GIVES(C_Logout(open_session(0)), USER_NOT_LOGGED_IN);
    OK(C_Finalize(NULL));
    GIVES(C_GetSessionInfo(s, &info), CRYPTOKI_NOT_INITIALIZED);
}

TEST(generation_and_attributes)
{
    const CK_SESSION_HANDLE s = begin();
    CK_OBJECT_HANDLE pair[2] = {0}, other[2];
    CK_ULONG short_key = 16;
    uint8_t secret[64], label[16], small[2];
    NEED(CHECK(generate(s, "made", pair) == CKR_OK));
    CHECK(find(s, CKO_PRIVATE_KEY, "made") == pair[1]);
    CHECK(generate(open_session(0), "read-only", other) == CKR_SESSION_READ_ONLY);
    CK_ATTRIBUTE aes[] = {{CKA_LABEL, "short", 5}, OF(TOKEN, yes), OF(VALUE_LEN, short_key)};
    GIVES(C_GenerateKey(s, MECHANISM(AES_KEY_GEN), aes, 3, other), ATTRIBUTE_VALUE_INVALID);
    CK_ATTRIBUTE a[] = {OF(VALUE, secret), OF(LABEL, label)};
    GIVES(C_GetAttributeValue(s, pair[1], a, 2), ATTRIBUTE_SENSITIVE);
    CHECK(a[0].ulValueLen == CK_UNAVAILABLE_INFORMATION);
    CHECK_BYTES(pl_span(label, a[1].ulValueLen), PL_LIT("made"));
    GIVES(C_GetAttributeValue(s, pair[0], &OF(EC_POINT, small), 1), BUFFER_TOO_SMALL);
    GIVES(C_GetAttributeValue(s, pair[0], &OF(MODULUS, secret), 1), ATTRIBUTE_TYPE_INVALID);
    GIVES(C_GetAttributeValue(s, 0, a, 1), OBJECT_HANDLE_INVALID);
    CK_OBJECT_CLASS kind = CKO_CERTIFICATE;
    CK_ATTRIBUTE junk[] = {OF(CLASS, kind), OF(TOKEN, yes), OF(VALUE, known)};
    GIVES(C_CreateObject(s, junk, 3, other), ATTRIBUTE_VALUE_INVALID);
}

#define TEXT(type, text) (&(CK_ATTRIBUTE){CKA_##type, (text), strlen(text)})

static bool is_labelled(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE key, const char *expected)
{
    char label[128];
    CK_ATTRIBUTE a = OF(LABEL, label);
    return p11->C_GetAttributeValue(s, key, &a, 1) == CKR_OK &&
           pl_span_is(pl_span(label, a.ulValueLen), expected);
}

TEST(renaming_and_destroying_a_key_pair)
{
    const CK_SESSION_HANDLE s = begin();
    CK_OBJECT_HANDLE pair[2] = {0}, other[2] = {0};
    CK_BBOOL no = CK_FALSE;
    NEED(CHECK(generate(s, "", pair) == CKR_OK));
    OK(C_SetAttributeValue(s, pair[1], TEXT(ID, "alias"), 1));
    CHECK(is_labelled(s, pair[1], "alias"));
    OK(C_SetAttributeValue(s, pair[1], TEXT(LABEL, "renamed"), 1));
    CHECK(find(s, CKO_PRIVATE_KEY, "renamed") == pair[1] && !find(s, CKO_PRIVATE_KEY, "alias"));
    CHECK(signs(s, pair[1], 0));
    OK(C_SetAttributeValue(s, pair[1], &OF(SENSITIVE, yes), 1));
    GIVES(C_SetAttributeValue(s, pair[1], &OF(SENSITIVE, no), 1), ATTRIBUTE_READ_ONLY);
    GIVES(C_SetAttributeValue(s, pair[1], TEXT(ID, "known-aes"), 1), ATTRIBUTE_VALUE_INVALID);
    GIVES(C_CopyObject(s, pair[1], TEXT(LABEL, "copy"), 1, other), ACTION_PROHIBITED);
    GIVES(C_DestroyObject(open_session(0), pair[1]), SESSION_READ_ONLY);
    OK(C_DestroyObject(s, pair[0]));
    CHECK(signs(s, pair[1], 1));
    OK(C_DestroyObject(s, pair[1]));
    GIVES(C_SignInit(s, MECHANISM(ECDSA), pair[1]), KEY_HANDLE_INVALID);
    CHECK(!find(s, CKO_PUBLIC_KEY, "renamed"));
    CHECK(generate(s, "renamed", other) == CKR_OK);
}

TEST(a_secret_key_lasts_as_long_as_any_copy)
{
    const CK_SESSION_HANDLE s = begin();
    CK_ATTRIBUTE t[] = {OF(TOKEN, yes), *TEXT(LABEL, "original")};
    CK_OBJECT_HANDLE key = 0, copy = 0, successor = 0;
    uint8_t tag[32];
    OK(C_GenerateKey(s, MECHANISM(GENERIC_SECRET_KEY_GEN), t, 2, &key));
    OK(C_SignInit(s, MECHANISM(SHA256_HMAC), key));
    OK(C_Sign(s, message, 9, tag, &(CK_ULONG){32}));
    GIVES(C_CopyObject(s, key, t, 2, &copy), TEMPLATE_INCONSISTENT);
    OK(C_CopyObject(s, key, TEXT(LABEL, "copy"), 1, &copy));
    CHECK(find(s, CKO_SECRET_KEY, "original") == key && find(s, CKO_SECRET_KEY, "copy") == copy);
    OK(C_DestroyObject(s, key));
    CHECK(!find(s, CKO_SECRET_KEY, "original"));
    OK(C_VerifyInit(s, MECHANISM(SHA256_HMAC), copy));
    OK(C_Verify(s, message, 9, tag, 32));
    OK(C_SetAttributeValue(s, copy, &t[1], 1));

    NEED(CHECK(unlink(".pleiad/keys/original.key") == 0));
    OK(C_GenerateKey(s, MECHANISM(GENERIC_SECRET_KEY_GEN), t, 2, &successor));
    GIVES(C_DestroyObject(s, copy), OBJECT_HANDLE_INVALID); /* the handle of an earlier key */
    CHECK(find(s, CKO_SECRET_KEY, "original") == successor);
}

TEST(an_imported_key_can_take_the_label_of_a_renamed_one)
{
    const CK_SESSION_HANDLE s = begin();
    CK_OBJECT_CLASS kind = CKO_SECRET_KEY;
    CK_KEY_TYPE type = CKK_GENERIC_SECRET;
    CK_ATTRIBUTE t[] = {OF(CLASS, kind), OF(KEY_TYPE, type), *TEXT(LABEL, "current"),
                        OF(VALUE, known), OF(TOKEN, yes)};
    CK_OBJECT_HANDLE first = 0, second = 0;
    uint8_t expected[32], tag[32];
    OK(C_CreateObject(s, t, 5, &first));
    OK(C_SetAttributeValue(s, first, TEXT(LABEL, "previous"), 1));
    t[3] = (CK_ATTRIBUTE){CKA_VALUE, message, 20};
    type = CKK_AES;
    GIVES(C_CreateObject(s, t, 5, &second), ATTRIBUTE_VALUE_INVALID);
    type = CKK_GENERIC_SECRET;
    OK(C_CreateObject(s, t, 5, &second));
    CHECK(find(s, kind, "previous") == first && find(s, kind, "current") == second);
    HMAC(EVP_sha256(), message, 20, known, 9, expected, NULL);
    OK(C_SignInit(s, MECHANISM(SHA256_HMAC), second));
    OK(C_Sign(s, known, 9, tag, &(CK_ULONG){32}));
    CHECK_BYTES(PL_ARR(tag), PL_ARR(expected));
}

TEST(a_session_key_derives_and_is_copied_to_the_token)
{
    const CK_SESSION_HANDLE s = begin(), reader = open_session(0);
    CK_OBJECT_HANDLE pair[2][2] = {0}, shared = 0, copy = 0;
    CK_BBOOL no = CK_FALSE, local = CK_TRUE;
    uint8_t point[67], secret[2][32], signature[64];
    for (size_t i = 0; i < 2; i++)
        OK(C_GenerateKeyPair(s, MECHANISM(EC_KEY_PAIR_GEN), &OF(EC_PARAMS, p256), 1,
                             &OF(COPYABLE, *(i ? &no : &yes)), 1, &pair[i][0], &pair[i][1]));
    CK_ECDH1_DERIVE_PARAMS p = {CKD_NULL, 0, NULL, sizeof(point), point};
    for (size_t i = 0; i < 2; i++) {
        OK(C_GetAttributeValue(s, pair[1 - i][0], &OF(EC_POINT, point), 1));
        OK(C_DeriveKey(s, WITH(ECDH1_DERIVE, p), pair[i][1], NULL, 0, &shared));
        OK(C_GetAttributeValue(s, shared, &OF(VALUE, secret[i]), 1));
    }
    CHECK_BYTES(PL_ARR(secret[0]), PL_ARR(secret[1]));
    OK(C_DigestInit(s, MECHANISM(SHA256)));
    OK(C_DigestKey(s, shared));
    OK(C_DigestFinal(s, secret[1], &(CK_ULONG){32}));
    EVP_Digest(secret[0], 32, signature, NULL, EVP_sha256(), NULL);
    CHECK_BYTES(pl_span(signature, 32), PL_ARR(secret[1]));
    GIVES(C_DeriveKey(s, WITH(ECDH1_DERIVE, p), pair[0][1], &OF(EXTRACTABLE, no), 1, &copy),
          TEMPLATE_INCONSISTENT);
    GIVES(C_SignInit(s, MECHANISM(SHA256_HMAC), shared), KEY_TYPE_INCONSISTENT);

    CK_ATTRIBUTE t[] = {OF(TOKEN, yes), *TEXT(LABEL, "kept"), OF(EXTRACTABLE, yes)};
    GIVES(C_CopyObject(s, pair[1][1], t, 2, &copy), ACTION_PROHIBITED);
    GIVES(C_CopyObject(s, pair[0][1], t, 3, &copy), ATTRIBUTE_READ_ONLY);
    GIVES(C_CopyObject(reader, pair[0][1], t, 2, &copy), SESSION_READ_ONLY);
    OK(C_CopyObject(s, pair[0][1], t, 2, &copy));
    OK(C_GetAttributeValue(s, copy, &OF(LOCAL, local), 1));
    CHECK(!local);

    /* An operation outlives the session that owns its key. */
    OK(C_SignInit(reader, MECHANISM(ECDSA), pair[0][1]));
    OK(C_CloseSession(s));
    OK(C_Sign(reader, message, 32, signature, &(CK_ULONG){64}));
    CHECK(openssl_accepts(reader, find(reader, CKO_PUBLIC_KEY, "kept"), pl_span(message, 32),
                          signature));
    GIVES(C_GetAttributeValue(reader, shared, &OF(VALUE, secret[0]), 1), OBJECT_HANDLE_INVALID);
}

TEST(ecdsa)
{
    const CK_SESSION_HANDLE s = begin();
    const CK_MECHANISM_TYPE hashing[] = {CKM_ECDSA_SHA256, CKM_ECDSA_SHA384, CKM_ECDSA_SHA512};
    const EVP_MD *hashes[] = {EVP_sha256(), EVP_sha384(), EVP_sha512()};
    CK_OBJECT_HANDLE pair[2] = {0};
    uint8_t signature[64], digest[64];
    NEED(CHECK(generate(s, "ecdsa", pair) == CKR_OK));
    for (size_t i = 0; i < 3; i++) {
        CK_ULONG n = 0;
        unsigned digest_bytes = 0;
        EVP_Digest(message, LONG_BYTES, digest, &digest_bytes, hashes[i], NULL);
        OK(C_SignInit(s, &(CK_MECHANISM){.mechanism = hashing[i]}, pair[1]));
        GIVES(C_SignInit(s, MECHANISM(ECDSA), pair[1]), OPERATION_ACTIVE);
        OK(C_SignUpdate(s, message, 5));
        OK(C_SignUpdate(s, message + 5, LONG_BYTES - 5));
        OK(C_SignFinal(s, NULL, &n));
        GIVES(C_SignFinal(s, signature, &(CK_ULONG){63}), BUFFER_TOO_SMALL);
        OK(C_SignFinal(s, signature, &n));
        CHECK(openssl_accepts(s, pair[0], pl_span(digest, digest_bytes), signature));
        OK(C_VerifyInit(s, MECHANISM(ECDSA), pair[0]));
        OK(C_Verify(s, digest, digest_bytes, signature, n));
    }
    OK(C_VerifyInit(s, MECHANISM(ECDSA), pair[0]));
    GIVES(C_Verify(s, message, 32, signature, 64), SIGNATURE_INVALID);
    OK(C_SignInit(s, MECHANISM(ECDSA), pair[1]));
    GIVES(C_Sign(s, NULL, 65, signature, &(CK_ULONG){64}), ARGUMENTS_BAD);
    GIVES(C_Sign(s, message, 32, signature, &(CK_ULONG){64}), OPERATION_NOT_INITIALIZED);
    GIVES(C_SignInit(s, MECHANISM(ECDSA), pair[0]), KEY_FUNCTION_NOT_PERMITTED);
    GIVES(C_SignInit(s, MECHANISM(SHA256_HMAC), pair[1]), KEY_TYPE_INCONSISTENT);
    GIVES(C_SignInit(s, MECHANISM(RSA_X_509), pair[1]), MECHANISM_INVALID);
    GIVES(C_SignInit(s, MECHANISM(RSA_PKCS), pair[1]), KEY_TYPE_INCONSISTENT);
}

TEST(digests_and_their_saved_states)
{
    const CK_SESSION_HANDLE s = begin();
    const CK_MECHANISM_TYPE types[] = {CKM_SHA_1, CKM_SHA224, CKM_SHA256, CKM_SHA384, CKM_SHA512};
    const EVP_MD *hashes[] = {EVP_sha1(), EVP_sha224(), EVP_sha256(), EVP_sha384(), EVP_sha512()};
    CK_SESSION_HANDLE other = 0;
    uint8_t state[512], digest[64], expected[64];
    CK_ULONG state_n = 0;
    OK(C_OpenSession(1, CKF_SERIAL_SESSION, NULL, NULL, &other));
    for (size_t i = 0; i < 5; i++) {
        CK_ULONG n = 0;
        unsigned expected_n = 0;
        EVP_Digest(message, LONG_BYTES, expected, &expected_n, hashes[i], NULL);
        OK(C_DigestInit(s, &(CK_MECHANISM){.mechanism = types[i]}));
        OK(C_DigestUpdate(s, message, 5));
        OK(C_GetOperationState(s, NULL, &state_n));
        GIVES(C_GetOperationState(s, state, &(CK_ULONG){1}), BUFFER_TOO_SMALL);
        OK(C_GetOperationState(s, state, &state_n));
        OK(C_DigestInit(s, NULL));
        OK(C_SetOperationState(other, state, state_n, 0, 0));
        OK(C_DigestUpdate(other, message + 5, LONG_BYTES - 5));
        OK(C_DigestFinal(other, NULL, &n));
        OK(C_DigestFinal(other, digest, &n));
        CHECK_BYTES(pl_span(digest, n), pl_span(expected, expected_n));
        OK(C_DigestInit(s, &(CK_MECHANISM){.mechanism = types[i]}));
        GIVES(C_Digest(s, message, LONG_BYTES, digest, &(CK_ULONG){n - 1}), BUFFER_TOO_SMALL);
        OK(C_Digest(s, message, LONG_BYTES, digest, &n));
        CHECK_BYTES(pl_span(digest, n), pl_span(expected, expected_n));
    }
    GIVES(C_GetOperationState(s, NULL, &state_n), OPERATION_NOT_INITIALIZED);
    GIVES(C_SetOperationState(s, state, state_n - 1, 0, 0), SAVED_STATE_INVALID);
    state[state_n / 2] ^= 1;
    GIVES(C_SetOperationState(s, state, state_n, 0, 0), SAVED_STATE_INVALID);
    state[state_n / 2] ^= 1;
    OK(C_SetOperationState(other, state, state_n, 0, 0));
    GIVES(C_DigestInit(s, MECHANISM(MD5)), MECHANISM_INVALID);
    const CK_OBJECT_HANDLE key = find(s, CKO_SECRET_KEY, "known-hmac");
    OK(C_DigestInit(s, MECHANISM(SHA512)));
    OK(C_DigestInit(s, MECHANISM(SHA256)));
    GIVES(C_DigestKey(s, key), KEY_INDIGESTIBLE);
    OK(C_SignInit(s, MECHANISM(SHA256_HMAC), key));
    GIVES(C_GetOperationState(s, NULL, &state_n), STATE_UNSAVEABLE);
    other = begin(); /* the checksum has a new key */
    GIVES(C_SetOperationState(other, state, state_n, 0, 0), SAVED_STATE_INVALID);
}

static CK_OBJECT_HANDLE import_public(CK_SESSION_HANDLE s, EVP_PKEY *key, CK_BBOOL verifies)
{
    CK_OBJECT_CLASS kind = CKO_PUBLIC_KEY;
    CK_KEY_TYPE type = CKK_RSA;
    CK_OBJECT_HANDLE made = 0;
    uint8_t modulus[256], exponent[] = {1, 0, 1};
    BIGNUM *n = NULL;
    EVP_PKEY_get_bn_param(key, "n", &n);
    BN_bn2binpad(n, modulus, sizeof(modulus));
    BN_free(n);
    CK_ATTRIBUTE t[] = {OF(CLASS, kind), OF(KEY_TYPE, type), OF(MODULUS, modulus),
                        OF(PUBLIC_EXPONENT, exponent), OF(VERIFY, verifies)};
    OK(C_CreateObject(s, t, 5, &made));
    return made;
}

TEST(pkcs1_encrypts_only_what_the_vault_would_decrypt)
{
    const CK_SESSION_HANDLE s = begin();
    for (CK_BBOOL decrypts = CK_FALSE; decrypts <= CK_TRUE; decrypts++) {
        CK_ULONG bits = 2048;
        char label[] = {'p', 'a', 'd', decrypts ? 'y' : 'n'};
        CK_ATTRIBUTE t[] = {OF(TOKEN, yes), OF(LABEL, label), OF(DECRYPT, decrypts)};
        CK_OBJECT_HANDLE pair[2];
        uint8_t block[256];
        OK(C_GenerateKeyPair(s, MECHANISM(RSA_PKCS_KEY_PAIR_GEN), &OF(MODULUS_BITS, bits), 1, t,
                             decrypts ? 3 : 2, &pair[0], &pair[1]));
        OK(C_EncryptInit(s, MECHANISM(RSA_PKCS), pair[0]));
        CHECK(p11->C_Encrypt(s, message, 5, block, &(CK_ULONG){256}) ==
              (decrypts ? CKR_OK : CKR_FUNCTION_REJECTED));
        OK(C_DestroyObject(s, pair[1]));
    }
}

TEST(the_public_side_of_rsa)
{
    const CK_SESSION_HANDLE s = begin();
    EVP_PKEY *key = EVP_RSA_gen(2048);
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new(key, NULL);
    const CK_OBJECT_HANDLE public_key = import_public(s, key, CK_TRUE);
    uint8_t block[256], opened[256];
    for (CK_ULONG length = 0; length <= 245; length += 49) {
        size_t n = sizeof(opened);
        OK(C_EncryptInit(s, MECHANISM(RSA_PKCS), public_key));
        OK(C_Encrypt(s, message, length, block, &(CK_ULONG){256}));
        CHECK(EVP_PKEY_decrypt_init(c) == 1 && EVP_PKEY_decrypt(c, opened, &n, block, 256) == 1);
        CHECK_BYTES(pl_span(opened, n), pl_span(message, length));
    }
    OK(C_EncryptInit(s, MECHANISM(RSA_PKCS), public_key));
    GIVES(C_Encrypt(s, message, 246, block, &(CK_ULONG){256}), DATA_LEN_RANGE);

    CK_ULONG n = 0;
    CHECK(EVP_PKEY_sign_init(c) == 1 && EVP_PKEY_sign(c, block, &(size_t){256}, message, 35) == 1);
    OK(C_VerifyRecoverInit(s, MECHANISM(RSA_PKCS), public_key));
    OK(C_VerifyRecover(s, block, 256, NULL, &n));
    GIVES(C_VerifyRecover(s, block, 256, opened, &(CK_ULONG){34}), BUFFER_TOO_SMALL);
    OK(C_VerifyRecover(s, block, 256, opened, &n));
    CHECK_BYTES(pl_span(opened, n), pl_span(message, 35));
    for (CK_ULONG length = 34; length <= 36; length++) {
        OK(C_VerifyInit(s, MECHANISM(RSA_PKCS), public_key));
        CHECK(p11->C_Verify(s, message, length, block, 256) ==
              (length == 35 ? CKR_OK : CKR_SIGNATURE_INVALID));
    }
    GIVES(C_VerifyRecoverInit(s, MECHANISM(RSA_PKCS), import_public(s, key, CK_FALSE)),
          KEY_FUNCTION_NOT_PERMITTED);

    /* Each changes one byte of a valid block: its start, its type, or its padding. */
    const uint8_t faults[][2] = {{0, 1}, {1, 2}, {5, 0xfe}, {9, 0}, {100, 0xff}};
    CHECK(EVP_PKEY_CTX_set_rsa_padding(c, RSA_NO_PADDING) == 1);
    for (size_t i = 0; i < 5; i++) {
        memset(opened, 0xff, sizeof(opened));
        opened[0] = opened[100] = 0;
        opened[1] = 1;
        opened[faults[i][0]] = faults[i][1];
        CHECK(EVP_PKEY_sign(c, block, &(size_t){256}, opened, 256) == 1);
        OK(C_VerifyRecoverInit(s, MECHANISM(RSA_PKCS), public_key));
        GIVES(C_VerifyRecover(s, block, 256, NULL, &n), SIGNATURE_INVALID);
    }
    memset(block, 0xff, sizeof(block));
    OK(C_VerifyRecoverInit(s, MECHANISM(RSA_PKCS), public_key));
    GIVES(C_VerifyRecover(s, block, 256, NULL, &n), SIGNATURE_INVALID);
    EVP_PKEY_CTX_free(c);
    EVP_PKEY_free(key);
}

TEST(a_signature_in_progress_is_copied)
{
    const CK_SESSION_HANDLE s = begin(), other = open_session(0);
    CK_RSA_PKCS_PSS_PARAMS pss = {CKM_SHA256, CKG_MGF1_SHA256, 32};
    CK_OBJECT_HANDLE pair[2] = {0};
    CK_ULONG bits = 2048, n = 512;
    uint8_t state[512], signature[256];
    OK(C_GenerateKeyPair(s, MECHANISM(RSA_PKCS_KEY_PAIR_GEN), &OF(MODULUS_BITS, bits), 1, NULL, 0,
                         &pair[0], &pair[1]));
    OK(C_SignInit(s, WITH(SHA256_RSA_PKCS_PSS, pss), pair[1]));
    OK(C_SignUpdate(s, message, 100));
    OK(C_GetOperationState(s, state, &n));
    OK(C_SignInit(s, NULL, 0));
    OK(C_SetOperationState(other, state, n, 0, 0));
    OK(C_SignFinal(other, signature, &(CK_ULONG){256}));
    OK(C_VerifyInit(s, WITH(SHA256_RSA_PKCS_PSS, pss), pair[0]));
    OK(C_Verify(s, message, 100, signature, 256));
    OK(C_CloseSession(s));
    GIVES(C_SetOperationState(other, state, n, 0, 0), SAVED_STATE_INVALID);
}

TEST(a_handle_does_not_follow_its_name_to_another_key)
{
    const CK_SESSION_HANDLE s = begin();
    CK_OBJECT_HANDLE old[2] = {0}, pair[2] = {0};
    uint8_t signature[64];
    NEED(CHECK(generate(s, "reused", old) == CKR_OK));
    NEED(CHECK(unlink(".pleiad/keys/reused.key") == 0));
    NEED(CHECK(generate(s, "reused", pair) == CKR_OK));
    OK(C_SignInit(s, MECHANISM(ECDSA), old[1]));
    GIVES(C_Sign(s, message, 32, signature, &(CK_ULONG){64}), KEY_HANDLE_INVALID);
    OK(C_SignInit(s, MECHANISM(ECDSA), pair[1]));
    OK(C_Sign(s, message, 32, signature, &(CK_ULONG){64}));
    OK(C_VerifyInit(s, MECHANISM(ECDSA), old[0]));
    GIVES(C_Verify(s, message, 32, signature, 64), KEY_HANDLE_INVALID);
}

TEST(hmac)
{
    const CK_SESSION_HANDLE s = begin();
    const CK_OBJECT_HANDLE key = find(s, CKO_SECRET_KEY, "known-hmac");
    uint8_t expected[32], tag[32];
    CK_ULONG n = sizeof(tag), truncated = 16;
    HMAC(EVP_sha256(), known, sizeof(known), message, 1000, expected, NULL);
    OK(C_SignInit(s, MECHANISM(SHA256_HMAC), key));
    OK(C_Sign(s, message, 1000, tag, &n));
    CHECK_BYTES(pl_span(tag, n), PL_ARR(expected));
    OK(C_VerifyInit(s, WITH(SHA256_HMAC_GENERAL, truncated), key));
    OK(C_Verify(s, message, 1000, tag, 16));
    OK(C_VerifyInit(s, MECHANISM(SHA256_HMAC), key));
    GIVES(C_Verify(s, message, 1000, tag, 16), SIGNATURE_LEN_RANGE);
    OK(C_VerifyInit(s, MECHANISM(SHA256_HMAC), key));
    GIVES(C_Verify(s, message, 999, tag, 32), SIGNATURE_INVALID);
    OK(C_SignInit(s, MECHANISM(SHA256_HMAC), key));
    GIVES(C_SignUpdate(s, message, LONG_BYTES), DATA_LEN_RANGE);
    truncated = 8;
    GIVES(C_SignInit(s, WITH(SHA256_HMAC_GENERAL, truncated), key), MECHANISM_PARAM_INVALID);
}

/* Encrypts the first n bytes of the message, with its first 7 as associated data. */
static void openssl_encrypts(uint8_t *out, const uint8_t *iv, int iv_n, int n)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    int ignored = 0;
    EVP_EncryptInit_ex(c, EVP_aes_256_gcm(), NULL, NULL, NULL);
    EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_IVLEN, iv_n, NULL);
    EVP_EncryptInit_ex(c, NULL, NULL, known, iv);
    EVP_EncryptUpdate(c, NULL, &ignored, message, 7);
    EVP_EncryptUpdate(c, out, &ignored, message, n);
    EVP_EncryptFinal_ex(c, out + n, &ignored);
    EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, 16, out + n);
    EVP_CIPHER_CTX_free(c);
}

TEST(gcm)
{
    enum { N = 64 * 1024 };
    static uint8_t sealed[12 + N + 16], expected[N + 16], opened[N];
    setenv("PLEIAD_PKCS11_IV", "write-back", 1);
    const CK_SESSION_HANDLE s = begin();
    setenv("PLEIAD_PKCS11_IV", "", 1);
    const CK_OBJECT_HANDLE key = find(s, CKO_SECRET_KEY, "known-aes");
    uint8_t iv[12] = {0};
    CK_GCM_PARAMS p = {iv, 12, 96, message, 7, 128};
    CK_ULONG n = sizeof(sealed);
    OK(C_EncryptInit(s, WITH(AES_GCM, p), key));
    OK(C_Encrypt(s, message, N, sealed, &n));
    CHECK(!pl_span_zero(PL_ARR(iv)));
    openssl_encrypts(expected, iv, 12, N);
    CHECK_BYTES(pl_span(sealed, n), PL_ARR(expected));
    GIVES(C_EncryptInit(s, WITH(AES_GCM, p), key), MECHANISM_PARAM_INVALID); /* a chosen IV */

    OK(C_DecryptInit(s, WITH(AES_GCM, p), key));
    OK(C_DecryptUpdate(s, sealed, 9, NULL, &n));
    OK(C_DecryptUpdate(s, sealed, 9, opened, &n));
    OK(C_DecryptUpdate(s, sealed + 9, N + 7, opened, &n));
    CHECK(n == 0);
    n = N;
    OK(C_DecryptFinal(s, opened, &n));
    CHECK_BYTES(pl_span(opened, n), pl_span(message, N));
    sealed[0] ^= 1;
    OK(C_DecryptInit(s, WITH(AES_GCM, p), key));
    GIVES(C_Decrypt(s, sealed, N + 16, opened, &n), ENCRYPTED_DATA_INVALID);
    OK(C_DecryptInit(s, WITH(AES_GCM, p), key));
    GIVES(C_Decrypt(s, sealed, 15, opened, &n), ENCRYPTED_DATA_LEN_RANGE);

    /* Without an IV, and in the layout without ulIvBits. */
    CK_ULONG brief[] = {0, 0, (CK_ULONG)message, 7, 128};
    OK(C_EncryptInit(s, WITH(AES_GCM, brief), key));
    OK(C_Encrypt(s, message, 0, sealed, &n));
    openssl_encrypts(expected, sealed, 12, 0);
    CHECK_BYTES(pl_span(sealed + 12, n - 12), pl_span(expected, 16));
    OK(C_DecryptInit(s, WITH(AES_GCM, brief), key));
    OK(C_Decrypt(s, sealed, 28, opened, &n));
    CHECK(n == 0);
    OK(C_EncryptInit(s, WITH(AES_GCM, brief), key));
    GIVES(C_Encrypt(s, message, N + 1, NULL, &n), DATA_LEN_RANGE);
    p.ulTagBits = 96;
    GIVES(C_DecryptInit(s, WITH(AES_GCM, p), key), MECHANISM_PARAM_INVALID);
}

TEST(gcm_with_the_callers_iv)
{
    const CK_SESSION_HANDLE s = begin();
    const CK_OBJECT_HANDLE key = find(s, CKO_SECRET_KEY, "known-iv");
    uint8_t sealed[116], expected[116], opened[100], zeros[12] = {0};
    CK_GCM_PARAMS p = {zeros, 12, 96, message, 7, 128};
    GIVES(C_EncryptInit(s, WITH(AES_GCM, p), key), MECHANISM_PARAM_INVALID);
    GIVES(C_EncryptInit(s, WITH(AES_GCM, p), find(s, CKO_SECRET_KEY, "known-aes")),
          MECHANISM_PARAM_INVALID);
    for (p.ulIvLen = 12; p.ulIvLen <= 128; p.ulIvLen += 58) {
        p.pIv = memcpy(malloc(p.ulIvLen), message, p.ulIvLen);
        OK(C_EncryptInit(s, WITH(AES_GCM, p), key));
        OK(C_DecryptInit(s, WITH(AES_GCM, p), key));
        free(p.pIv); /* as Java does */
        OK(C_Encrypt(s, message, 100, sealed, &(CK_ULONG){sizeof(sealed)}));
        openssl_encrypts(expected, message, (int)p.ulIvLen, 100);
        CHECK_BYTES(PL_ARR(sealed), PL_ARR(expected));
        OK(C_Decrypt(s, sealed, sizeof(sealed), opened, &(CK_ULONG){sizeof(opened)}));
        CHECK_BYTES(PL_ARR(opened), pl_span(message, 100));
    }
    p.pIv = message;
    GIVES(C_EncryptInit(s, WITH(AES_GCM, p), key), MECHANISM_PARAM_INVALID); /* too long */
    OK(C_Finalize(NULL));
    setenv("PLEIAD_PKCS11_IV", "yes", 1);
    GIVES(C_Initialize(NULL), GENERAL_ERROR);
    setenv("PLEIAD_PKCS11_IV", "", 1);
}

TEST(a_threshold_key_has_no_gcm)
{
    const CK_SESSION_HANDLE s = begin();
    const CK_OBJECT_HANDLE key = find(s, CKO_SECRET_KEY, "joint");
    CK_GCM_PARAMS p = {NULL, 0, 0, NULL, 0, 128};
    CK_BBOOL encrypts = CK_TRUE, decrypts = CK_TRUE;
    CK_ATTRIBUTE a[] = {{CKA_ALLOWED_MECHANISMS, NULL, 1},
                        {CKA_ENCRYPT, &encrypts, 1},
                        {CKA_DECRYPT, &decrypts, 1}};
    OK(C_GetAttributeValue(s, key, a, 3));
    CHECK(a[0].ulValueLen == 0 && !encrypts && !decrypts);
    GIVES(C_EncryptInit(s, WITH(AES_GCM, p), key), KEY_FUNCTION_NOT_PERMITTED);
    GIVES(C_DecryptInit(s, WITH(AES_GCM, p), key), KEY_FUNCTION_NOT_PERMITTED);
    OK(C_GetAttributeValue(s, find(s, CKO_SECRET_KEY, "known-aes"), a, 3));
    CHECK(a[0].ulValueLen == sizeof(CK_MECHANISM_TYPE) && encrypts && decrypts);
}

static void *sign_repeatedly(void *arg)
{
    static atomic_uint next;
    const CK_SESSION_HANDLE s = open_session(0);
    const CK_OBJECT_HANDLE key = find(s, CKO_PRIVATE_KEY, "shared");
    for (size_t i = 0; i < ROUNDS; i++)
        *(atomic_uint *)arg += signs(s, key, next++);
    p11->C_CloseSession(s);
    return NULL;
}

TEST(threads)
{
    CK_OBJECT_HANDLE pair[2];
    pthread_t threads[THREADS];
    atomic_uint valid = 0;
    NEED(CHECK(generate(begin(), "shared", pair) == CKR_OK));
    for (size_t i = 0; i < THREADS; i++)
        NEED(CHECK(pthread_create(&threads[i], NULL, sign_repeatedly, &valid) == 0));
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    CHECK(valid == THREADS * ROUNDS);
}

/* The environment is cleared as in a worker of nginx. */
static bool child_signs(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE key, size_t which)
{
    const bool initialises = which % 2;
    if (clearenv() != 0 || (initialises && p11->C_Initialize(NULL) != CKR_OK))
        return false;
    return signs(initialises ? open_session(0) : s, key, 100 + which);
}

TEST(children_sign_beside_their_parent)
{
    const CK_SESSION_HANDLE s = begin();
    CK_OBJECT_HANDLE pair[2] = {0};
    pid_t children[4];
    NEED(CHECK(generate(s, "inherited", pair) == CKR_OK));
    for (size_t i = 0; i < 4; i++) {
        if ((children[i] = fork()) == 0)
            _exit(child_signs(s, pair[1], i) ? 0 : 1);
        CHECK(signs(s, pair[1], i));
    }
    for (size_t i = 0; i < 4; i++) {
        int status = 1;
        CHECK(waitpid(children[i], &status, 0) == children[i] && status == 0);
    }
}

TEST_MAIN()
