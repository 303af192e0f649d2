/* Threshold keys: dealing, signing, a reshare, and both sides of an agreement and of a wrap. */
#include "ct.h"
#include "threshold/agree.h"
#include "threshold/derive.h"
#include "threshold/dkg.h"
#include "threshold/frost.h"
#include "threshold/subkeys.h"

#include <string.h>

/* These library functions branch on their verdict, which is public: whether a scalar is zero, a
 * point is valid, or a tag matches. Memcheck still tracks secrets through them, but reports nothing
 * inside. */
#define PUBLIC_VERDICT(name, params, args)                                                         \
    int __real_##name params;                                                                      \
    int __wrap_##name params;                                                                      \
    int __wrap_##name params                                                                       \
    {                                                                                              \
        VALGRIND_DISABLE_ERROR_REPORTING;                                                          \
        int verdict = __real_##name args;                                                          \
        VALGRIND_ENABLE_ERROR_REPORTING;                                                           \
        ct_public(&verdict, sizeof(verdict));                                                      \
        return verdict;                                                                            \
    }

PUBLIC_VERDICT(crypto_scalarmult_ed25519_base_noclamp, (void *q, const void *n), (q, n))
PUBLIC_VERDICT(crypto_scalarmult_ed25519_noclamp, (void *q, const void *n, const void *p),
               (q, n, p))
PUBLIC_VERDICT(crypto_core_ed25519_add, (void *r, const void *p, const void *q), (r, p, q))
PUBLIC_VERDICT(crypto_core_ed25519_scalar_invert, (void *r, const void *s), (r, s))
PUBLIC_VERDICT(crypto_scalarmult, (void *q, const void *n, const void *p), (q, n, p))
PUBLIC_VERDICT(crypto_aead_xchacha20poly1305_ietf_decrypt,
               (void *m, void *m_n, void *unused, const void *c, unsigned long long c_n,
                const void *ad, unsigned long long ad_n, const void *nonce, const void *key),
               (m, m_n, unused, c, c_n, ad, ad_n, nonce, key))
PUBLIC_VERDICT(EVP_CipherUpdate, (void *ctx, void *out, int *n, const void *in, int in_n),
               (ctx, out, n, in, in_n))
PUBLIC_VERDICT(EVP_CipherFinal_ex, (void *ctx, void *out, int *n), (ctx, out, n))

static struct pl_threshold_key key;
static struct pl_threshold_share share[2];

static const uint8_t *secret_entropy(void)
{
    static uint8_t entropy[2][PL_THRESHOLD_ENTROPY_BYTES];
    static unsigned calls;
    uint8_t *out = entropy[++calls % 2];
    test_fill(out, sizeof(entropy[0]), calls);
    ct_secret(out, sizeof(entropy[0]));
    return out;
}

static bool deal(void)
{
    return CHECK_OK(pl_threshold_deal(&key, share, 2, 2, secret_entropy(), secret_entropy())) &&
           CHECK(ct_is_secret(&share[0].secret, PL_SCALAR_BYTES));
}

TEST(dealing_and_signing)
{
    struct pl_frost_nonce nonce[2];
    uint8_t commitments[2][PL_FROST_COMMITMENT_BYTES];
    struct pl_frost_answer answer;
    const struct pl_frost_request request = {0x3, PL_ARR(commitments), PL_LIT("message")};
    struct pl_crypto *c;
    CT_BEGIN();
    NEED(deal() && CHECK_OK(pl_crypto_new(&c)));
    for (unsigned i = 0; i < 2; i++) {
        pl_frost_commit_kept(c, &nonce[i], &share[i], secret_entropy());
        memcpy(commitments[i], nonce[i].commitment, sizeof(commitments[i]));
    }
    CHECK(ct_is_secret(&nonce[0].hiding, PL_SCALAR_BYTES));
    CHECK_OK(pl_frost_sign(&answer, &nonce[0], &key, &share[0], &request, PL_POINT_CHECK_LIBRARY));
    CT_END();
    CHECK(ct_is_secret(answer.share, sizeof(answer.share)));
    pl_crypto_free(c);
}

TEST(dealing_and_agreeing)
{
    const uint8_t base_point[PL_X25519_BYTES] = {9};
    uint8_t part[2][PL_AGREE_PART_BYTES] = {{0}}, secret[PL_X25519_BYTES];
    const struct pl_agree_parts parts = {0x3, {PL_ARR(part[0]), PL_ARR(part[1])}};
    struct pl_point peer;
    pl_member_set faulty;
    CT_BEGIN();
    NEED(CHECK_OK(pl_point_of_peer(&peer, PL_ARR(base_point))));
    NEED(CHECK_OK(pl_threshold_deal_x25519(&key, share, 2, 2, secret_entropy(), secret_entropy())));
    for (unsigned i = 0; i < 2; i++)
        pl_agree_part(part[i], &key, &share[i], &peer, secret_entropy());
    CHECK(ct_is_secret(part, sizeof(part)));
    CHECK_OK(pl_agree_combine(secret, &faulty, &key, &peer, &parts));
    CT_END();
    CHECK(ct_is_secret(secret, sizeof(secret)));
}

/* A generation runs a subset of this code. */
TEST(a_reshare)
{
    static struct pl_dkg d;
    static struct pl_dkg_received got;
    struct pl_dkg_terms terms = {
        .session = PL_LIT("one"), .k = 2, .n = 2, .payload_bytes = 32, .old = &key, .dealers = 0x3};
    struct pl_dkg_dealings dealings = {0};
    struct pl_scalar secret[2];
    uint8_t bytes[2][512];
    pl_member_set faulty;
    CT_BEGIN();
    NEED(deal());
    for (unsigned i = 0; i < 2; i++) {
        struct pl_point public_key;
        pl_dkg_ceremony_key(&secret[i], &public_key, secret_entropy());
        memcpy(terms.member_key[i], &public_key, sizeof(public_key));
        memcpy(terms.dealer_key[i], &public_key, sizeof(public_key));
    }
    NEED(CHECK_OK(pl_dkg_start(&d, &terms)));
    for (unsigned i = 0; i < 2; i++) {
        struct pl_wr w = pl_wr_fixed(bytes[i], sizeof(bytes[i]));
        CHECK_OK(pl_dkg_deal(&w, &d, &secret[i], &share[i], pl_span(secret_entropy(), 64)));
        ct_public(w.p, w.n);
        dealings.dealing[i] = pl_wr_span(&w);
    }
    CHECK_OK(pl_dkg_receive(&got, &d, &faulty, &secret[0], &dealings));
    CT_END();
    CHECK(ct_is_secret(&got.share.secret, PL_SCALAR_BYTES) && ct_is_secret(got.payload[1], 32));
}

TEST(deriving_a_version)
{
    static const uint8_t origin[PL_SHA256_BYTES];
    const struct pl_derivation d = {origin, 2};
    struct pl_crypto *c;
    struct pl_scalar secret;
    uint8_t seed[PL_SHA256_BYTES];
    CT_BEGIN();
    NEED(CHECK_OK(pl_crypto_new(&c)));
    pl_scalar_from_seed(&secret, secret_entropy());
    memcpy(seed, secret_entropy(), sizeof(seed));
    pl_derive_share(&secret, &PL_POINT_IDENTITY, d);
    CHECK_OK(pl_derive_seed(c, seed, d));
    CT_END();
    CHECK(ct_is_secret(&secret, PL_SCALAR_BYTES - 1) && ct_is_secret(seed, sizeof(seed)));
    pl_crypto_free(c);
}

static void ask_all(struct pl_crypto *c, struct pl_span *answers, const struct pl_blob_job *job,
                    struct pl_subkeys *keys, bool wrap)
{
    static uint8_t bytes[4][2 * PL_WRAPPED_PART_BYTES];
    for (keys->member = 1; keys->member <= 3; keys->member++) {
        struct pl_wr request = pl_wr_fixed(bytes[0], sizeof(bytes[0]));
        struct pl_wr w = pl_wr_fixed(bytes[keys->member], sizeof(bytes[0]));
        (wrap ? pl_blob_wrap_request : pl_blob_unwrap_request)(&request, job, keys->member);
        if (keys->member == 1)
            pl_subkeys_prepare(c, keys);
        CHECK_OK((wrap ? pl_subkeys_wrap : pl_subkeys_unwrap)(c, &w, keys, &job->binding,
                                                              pl_wr_span(&request)));
        pl_subkeys_release(keys);
        CHECK(ct_is_secret(w.p, w.n));
        if (wrap)
            ct_public(w.p, w.n);
        answers[keys->member - 1] = pl_wr_span(&w);
    }
}

TEST(wrapping_and_unwrapping)
{
    static struct pl_subkeys keys;
    static struct pl_blob_job job;
    struct pl_crypto *c;
    struct pl_span answers[PL_MEMBERS_MAX] = {0};
    uint8_t blob[512], plaintext[32];
    pl_member_set faulty;
    CT_BEGIN();
    NEED(CHECK_OK(pl_crypto_new(&c)) && CHECK_OK(pl_subkey_layout(&keys.layout, 2, 3)));
    job.layout = keys.layout;
    for (unsigned i = 0; i < keys.layout.count; i++)
        memcpy(keys.subkey[i], secret_entropy(), PL_SUBKEY_BYTES);
    CHECK_OK(pl_blob_wrap_start(c, &job, blob, pl_span(secret_entropy(), 32), secret_entropy()));
    ct_public(blob, sizeof(blob));
    ask_all(c, answers, &job, &keys, true);
    CHECK_OK(pl_blob_wrap_finish(blob, &faulty, &job, answers));
    ask_all(c, answers, &job, &keys, false);
    CHECK_OK(pl_blob_unwrap_finish(c, plaintext, &faulty, &job, answers));
    CT_END();
    CHECK(ct_is_secret(plaintext, sizeof(plaintext)));
    pl_crypto_free(c);
}

TEST_MAIN()
