/* The operations of typed keys by libsodium and OpenSSL alone, and the arithmetic of FROST. */
#include "bench/typed.h"
#include "threshold/frost.h"

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <string.h>

static const char *const words[TYPED_OPS] = {
    "ed25519", "p256",    "wrap",     "mac", "create", "rsa2048",       "rsa3072",        "unwrap",
    "x25519",  "kv-read", "kv-write", "day", "frost",  "frost-combine", "frost-aggregate"};

const char *typed_op_word(enum typed_op op) { return words[op]; }

enum typed_op typed_op_of(const char *word)
{
    unsigned op = 0;
    while (op < TYPED_OPS && strcmp(word, words[op]) != 0)
        op++;
    return (enum typed_op)op;
}

static struct {
    uint8_t ed25519[crypto_sign_SECRETKEYBYTES];
    EVP_PKEY_CTX *p256;
    EVP_CIPHER_CTX *gcm;
    EVP_MAC_CTX *hmac;
    uint64_t iv;
} keys;

static void open_keys(void)
{
    uint8_t secret[32], pub[crypto_sign_PUBLICKEYBYTES];
    char digest[] = "SHA256";
    const OSSL_PARAM params[] = {OSSL_PARAM_construct_utf8_string("digest", digest, 0),
                                 OSSL_PARAM_END};
    MUST(pl_entropy(secret, sizeof(secret)));
    keys.p256 = EVP_PKEY_CTX_new(EVP_EC_gen("P-256"), NULL);
    keys.gcm = EVP_CIPHER_CTX_new();
    keys.hmac = EVP_MAC_CTX_new(EVP_MAC_fetch(NULL, "HMAC", NULL));
    kit_need(sodium_init() >= 0 && crypto_sign_seed_keypair(pub, keys.ed25519, secret) == 0 &&
                 EVP_PKEY_sign_init(keys.p256) == 1 &&
                 EVP_EncryptInit_ex2(keys.gcm, EVP_aes_256_gcm(), secret, NULL, NULL) == 1 &&
                 EVP_MAC_init(keys.hmac, secret, sizeof(secret), params) == 1,
             "keys");
}

static size_t wrap(uint8_t *out, const uint8_t *data)
{
    enum { IV = 12, TAG = 16 };
    int n;
    memset(out, 0, IV);
    keys.iv++;
    memcpy(out, &keys.iv, sizeof(keys.iv));
    kit_need(EVP_EncryptInit_ex2(keys.gcm, NULL, NULL, out, NULL) == 1 &&
                 EVP_EncryptUpdate(keys.gcm, out + IV, &n, data, TYPED_DATA_BYTES) == 1 &&
                 EVP_EncryptFinal_ex(keys.gcm, out + IV + n, &n) == 1 &&
                 EVP_CIPHER_CTX_ctrl(keys.gcm, EVP_CTRL_AEAD_GET_TAG, TAG,
                                     out + IV + TYPED_DATA_BYTES) == 1,
             "AES-GCM");
    return IV + TYPED_DATA_BYTES + TAG;
}

/* The first of two signers, for a key that is shared 2 of 4. */
static size_t sign_share(uint8_t *out, const uint8_t *data)
{
    static struct pl_threshold_key key;
    static struct pl_threshold_share share[4];
    static uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES], commitments[2][PL_FROST_COMMITMENT_BYTES];
    static enum pl_point_check check;
    struct pl_frost_nonce nonce;
    struct pl_frost_answer answer;
    if (!key.k) {
        MUST(pl_edwards_self_test(&check));
        MUST(pl_entropy(entropy, sizeof(entropy)));
        MUST(pl_threshold_deal(&key, share, 2, 4, entropy, entropy));
        pl_frost_commit(&nonce, &share[1], entropy);
        memcpy(commitments[1], nonce.commitment, sizeof(nonce.commitment));
    }
    sodium_increment(entropy, sizeof(entropy));
    pl_frost_commit(&nonce, &share[0], entropy);
    memcpy(commitments[0], nonce.commitment, sizeof(nonce.commitment));
    const struct pl_frost_request request = {pl_members_all(2),
                                             pl_span(commitments, sizeof(commitments)),
                                             pl_span(data, TYPED_DATA_BYTES)};
    MUST(pl_frost_sign(&answer, &nonce, &key, &share[0], &request, check));
    memcpy(out, answer.share, sizeof(answer.share));
    return PL_FROST_SHARE_BYTES;
}

/* A signature for which two members have answered. */
struct answered {
    struct pl_threshold_key key;
    uint8_t commitments[2][PL_FROST_COMMITMENT_BYTES];
    struct pl_frost_request request;
    struct pl_frost_answer answer[2];
    struct pl_span shares[PL_MEMBERS_MAX];
};

static void run_both_rounds(struct answered *a)
{
    static const uint8_t message[TYPED_DATA_BYTES];
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    struct pl_threshold_share share[4];
    struct pl_frost_nonce nonce[2];
    MUST(pl_entropy(entropy, sizeof(entropy)));
    MUST(pl_threshold_deal(&a->key, share, 2, 4, entropy, entropy));
    a->request =
        (struct pl_frost_request){pl_members_all(2), PL_ARR(a->commitments), PL_ARR(message)};
    for (size_t i = 0; i < 2; i++) {
        pl_frost_commit(&nonce[i], &share[i], entropy);
        memcpy(a->commitments[i], nonce[i].commitment, sizeof(a->commitments[i]));
    }
    for (size_t i = 0; i < 2; i++) {
        MUST(pl_frost_sign(&a->answer[i], &nonce[i], &a->key, &share[i], &a->request,
                           PL_POINT_CHECK_OWN));
        a->shares[i] = PL_ARR(a->answer[i].share);
    }
}

static size_t finish_signature(enum typed_op op, uint8_t *out)
{
    static struct answered a;
    pl_member_set faulty;
    if (!a.key.k)
        run_both_rounds(&a);
    if (op == TYPED_FROST_AGGREGATE)
        MUST(pl_frost_aggregate(out, &faulty, &a.key, &a.request, a.shares));
    else
        kit_need(pl_frost_combine(out, a.answer->group_commitment, &a.key, &a.request, a.shares),
                 "FROST");
    return PL_ED25519_SIG_BYTES;
}

size_t typed_bare(enum typed_op op, uint8_t out[static TYPED_RESULT_MAX],
                  const uint8_t data[static TYPED_DATA_BYTES])
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    size_t n = TYPED_RESULT_MAX;
    if (!keys.p256)
        open_keys();
    if (op == TYPED_WRAP)
        return wrap(out, data);
    if (op == TYPED_FROST)
        return sign_share(out, data);
    if (op == TYPED_FROST_COMBINE || op == TYPED_FROST_AGGREGATE)
        return finish_signature(op, out);
    if (op == TYPED_ED25519) {
        crypto_sign_detached(out, NULL, data, TYPED_DATA_BYTES, keys.ed25519);
        return crypto_sign_BYTES;
    }
    if (op == TYPED_P256) {
        crypto_hash_sha256(digest, data, TYPED_DATA_BYTES);
        kit_need(EVP_PKEY_sign(keys.p256, out, &n, digest, sizeof(digest)) == 1, "ECDSA");
        return n;
    }
    kit_need(op == TYPED_MAC && EVP_MAC_init(keys.hmac, NULL, 0, NULL) == 1 &&
                 EVP_MAC_update(keys.hmac, data, TYPED_DATA_BYTES) == 1 &&
                 EVP_MAC_final(keys.hmac, out, &n, n) == 1,
             "HMAC");
    return n;
}
