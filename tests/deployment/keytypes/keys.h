/* What the tests of key types share. */
#ifndef PL_TESTS_KEYTYPES_KEYS_H
#define PL_TESTS_KEYTYPES_KEYS_H

#include "crypto/hpke.h"
#include "key/type.h"
#include "tests/test.h"

enum { SIGNATURE_BYTES = 64 }; /* of the types on 256-bit curves */

struct test_key {
    struct pl_key_material material;
    struct pl_open_key open;
};

static inline struct pl_crypto *crypto(void)
{
    static struct pl_crypto *c;
    if (!c)
        PL_ASSERT(pl_crypto_new(&c) == PL_OK);
    return c;
}

static inline struct pl_span secret_of(const struct test_key *k)
{
    return pl_span(k->material.secret, k->material.secret_n);
}

static inline struct pl_span public_of(const struct test_key *k)
{
    return pl_span(k->material.pub, k->material.pub_n);
}

static inline void open_key(struct test_key *k, enum pl_key_type type)
{
    pl_type_open(&k->open, crypto(), type, secret_of(k), public_of(k));
}

static inline void close_key(struct test_key *k) { pl_type_close(&k->open); }

/* Declares a key that is closed at the end of its scope. */
#define TEST_KEY(name) struct test_key name PL_CLEANUP(close_key) = {0}

static inline pl_err import_key(struct test_key *k, enum pl_key_type type, struct pl_span raw)
{
    close_key(k);
    PL_TRY(pl_type_import(crypto(), &k->material, type, raw));
    open_key(k, type);
    return PL_OK;
}

/* These differ from rsa2048 only in their rows, and take seconds to generate. */
static inline bool is_large_rsa(enum pl_key_type type)
{
    return type == PL_KEY_RSA3072 || type == PL_KEY_RSA4096;
}

/* ML-DSA and the hybrid KEM are tested when post_quantum.py runs these tests with OpenSSL 3.5. */
static inline bool is_left_out(enum pl_key_type type)
{
    return is_large_rsa(type) || pl_type_available(crypto(), type) != PL_OK;
}

static inline enum pl_hpke_kem best_kem(void)
{
    return pl_has_post_quantum(crypto()) ? PL_HPKE_HYBRID : PL_HPKE_X25519;
}

static inline pl_err generate_key(struct test_key *k, enum pl_key_type type, uint64_t seed)
{
    uint8_t entropy[PL_KEY_ENTROPY_BYTES];
    test_fill(entropy, sizeof(entropy), seed);
    close_key(k);
    PL_TRY(pl_type_generate(crypto(), &k->material, type, entropy));
    open_key(k, type);
    return PL_OK;
}

#endif
