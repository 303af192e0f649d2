/* Making and checking RSA private keys. */
#include "crypto/internal.h"
#include "crypto/rsa.h"

enum { EXPONENT = 65537, DISTANCE_BITS = 99 };

/* In the order of an RSAPrivateKey, and then scratch values. */
enum { N, E, D, P, Q, DP, DQ, QINV, ENCODED, P1 = ENCODED, Q1, T, U, NUMBERS };

/* Freeing the context wipes every number. */
struct key {
    BN_CTX *bn;
    BIGNUM *v[NUMBERS];
};

static void free_key(struct key *k) { BN_CTX_free(k->bn); }

static pl_err new_key(struct key *k)
{
    k->bn = BN_CTX_secure_new();
    PL_REQUIRE(k->bn, NO_MEMORY);
    BN_CTX_start(k->bn);
    for (size_t i = 0; i < NUMBERS; i++) {
        k->v[i] = BN_CTX_get(k->bn);
        PL_REQUIRE(k->v[i], NO_MEMORY);
        BN_set_flags(k->v[i], BN_FLG_CONSTTIME);
    }
    return PL_OK;
}

static bool decrement_primes(const struct key *k)
{
    BIGNUM *const *v = k->v;
    return BN_sub(v[P1], v[P], BN_value_one()) && BN_sub(v[Q1], v[Q], BN_value_one());
}

/* Sets v[exponent] to d modulo v[order], and checks that it inverts e. */
static bool reduce_exponent(const struct key *k, size_t exponent, size_t order)
{
    BIGNUM *const *v = k->v;
    return BN_mod(v[exponent], v[D], v[order], k->bn) &&
           BN_mod_mul(v[T], v[exponent], v[E], v[order], k->bn) && BN_is_one(v[T]);
}

static pl_err write_key(struct pl_wr *out, const struct key *k)
{
    BIGNUM *const *v = k->v;
    uint8_t bytes[PL_RSA_BYTES_MAX];
    const bool consistent = BN_mul(v[T], v[P], v[Q], k->bn) && BN_cmp(v[T], v[N]) == 0 &&
                            decrement_primes(k) && reduce_exponent(k, DP, P1) &&
                            reduce_exponent(k, DQ, Q1) &&
                            BN_mod_inverse(v[QINV], v[Q], v[P], k->bn);
    ERR_clear_error();
    PL_REQUIRE(consistent, KEY_VALUE);
    const size_t sequence = pl_der_open(out, PL_DER_SEQ);
    pl_der_put_u64(out, 0);
    for (size_t i = 0; i < ENCODED; i++) {
        out->bad |= BN_bn2binpad(v[i], bytes, sizeof(bytes)) < 0;
        pl_der_put_uint(out, PL_ARR(bytes));
    }
    pl_der_close(out, sequence);
    pl_wipe(bytes, sizeof(bytes));
    return pl_wr_end(out);
}

bool pl_rsa_numbers_read(struct pl_rsa_numbers *out, struct pl_span der)
{
    struct pl_rd all = pl_rd(der), r = pl_rd(pl_der(&all, PL_DER_SEQ));
    struct pl_span v[ENCODED];
    const uint64_t version = pl_der_u64(&r);
    for (size_t i = 0; i < ENCODED; i++)
        v[i] = pl_der_uint(&r);
    *out = (struct pl_rsa_numbers){v[N], v[E], v[D], v[P], v[Q]};
    return version == 0 && pl_rd_end(&r) == PL_OK && pl_rd_end(&all) == PL_OK;
}

pl_err pl_rsa_numbers_write(struct pl_wr *out, const struct pl_rsa_numbers *numbers)
{
    const struct pl_span given[] = {numbers->n, numbers->e, numbers->d, numbers->p, numbers->q};
    struct key k PL_CLEANUP(free_key) = {0};
    PL_TRY(new_key(&k));
    for (size_t i = 0; i <= Q; i++) {
        PL_REQUIRE(given[i].n > 0 && given[i].n <= PL_RSA_BYTES_MAX + 1, KEY_VALUE);
        PL_REQUIRE(BN_bin2bn(given[i].p, (int)given[i].n, k.v[i]), NO_MEMORY);
    }
    PL_REQUIRE(BN_cmp(k.v[D], k.v[N]) < 0, KEY_VALUE);
    return write_key(out, &k);
}

/* ---- Generation ----------------------------------------------------------------------------- */

struct candidates {
    struct pl_crypto *crypto;
    struct pl_span seed;
    uint32_t bits, next;
    uint8_t bytes[PL_RSA_BYTES_MAX / 2];
};

static void wipe_candidates(struct candidates *s) { pl_wipe(s, sizeof(*s)); }

static pl_err next_candidate(BIGNUM *out, struct candidates *s)
{
    const size_t n = s->bits / 16;
    for (size_t at = 0; at < n; at += PL_SHA256_BYTES) {
        uint8_t counters[12] = {0};
        struct pl_wr w = pl_wr_fixed(counters, sizeof(counters));
        pl_wr_be32(&w, s->bits);
        pl_wr_be32(&w, s->next);
        pl_wr_be32(&w, (uint32_t)(at / PL_SHA256_BYTES));
        const struct pl_span parts[] = {PL_LIT("pleiad rsa prime 1"), PL_ARR(counters)};
        PL_TRY(pl_hmac(s->crypto, s->bytes + at, s->seed, parts, 2));
    }
    s->next++;
    s->bytes[0] |= 0xc0;
    s->bytes[n - 1] |= 1;
    PL_REQUIRE(BN_bin2bn(s->bytes, (int)n, out), NO_MEMORY);
    return PL_OK;
}

/* A failure of the library must not count as a rejected candidate: replicas would then disagree. */
static pl_err next_prime(const struct key *k, size_t which, struct candidates *s)
{
    BIGNUM *const *v = k->v;
    for (;;) {
        PL_TRY(next_candidate(v[which], s));
        const int prime = BN_check_prime(v[which], k->bn, NULL);
        PL_REQUIRE(prime >= 0 && BN_mod(v[T], v[which], v[E], k->bn), CRYPTO_FAILED);
        if (prime && !BN_is_one(v[T]))
            return PL_OK;
    }
}

pl_err pl_rsa_generate(struct pl_crypto *c, struct pl_wr *out, unsigned bits, struct pl_span seed)
{
    struct candidates s PL_CLEANUP(wipe_candidates) = {.crypto = c, .seed = seed, .bits = bits};
    struct key k PL_CLEANUP(free_key) = {0};
    BIGNUM *const *v = k.v;
    PL_ASSERT(bits >= 2048 && bits <= 8 * PL_RSA_BYTES_MAX && bits % 512 == 0);
    PL_TRY(new_key(&k));
    PL_REQUIRE(BN_set_word(v[E], EXPONENT), NO_MEMORY);
    PL_TRY(next_prime(&k, P, &s));
    do {
        PL_TRY(next_prime(&k, Q, &s));
        PL_REQUIRE(BN_sub(v[T], v[P], v[Q]), CRYPTO_FAILED);
    } while (BN_num_bits(v[T]) <= (int)bits / 2 - DISTANCE_BITS);
    PL_REQUIRE(BN_mul(v[N], v[P], v[Q], k.bn) && decrement_primes(&k) &&
                   BN_mul(v[T], v[P1], v[Q1], k.bn) && BN_gcd(v[U], v[P1], v[Q1], k.bn) &&
                   BN_div(v[T], NULL, v[T], v[U], k.bn) && BN_mod_inverse(v[D], v[E], v[T], k.bn),
               CRYPTO_FAILED);
    return write_key(out, &k);
}
