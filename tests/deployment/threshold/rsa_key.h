/* A threshold RSA key with all of its members in one process. The key and the seeds are fixed. */
#ifndef PL_TESTS_THRESHOLD_RSA_KEY_H
#define PL_TESTS_THRESHOLD_RSA_KEY_H

#include "crypto/rsa.h"
#include "threshold/rsa.h"

enum { RSA_BYTES = 256, RSA_SEEDS_MAX = PL_SUBKEYS_MAX * PL_SUBKEY_SEED_BYTES };

/* What pl_rsa_generate() makes of the seed "threshold". Under Valgrind that takes over a minute. */
static const char rsa_private_key[] =
    "MIIEogIBAAKCAQEAvI-SBkVi3INSw2g0MWuGsja3-7aSM0-EotUrI7dwolVmVNvXn09tYFC5HI7unir9jWC1MYUjgI3_"
    "7GPphJrGn_6vf3GJ1a5h68C4E4zcB4jueno4np4kXD_MWygqMV_YUQAukgsWRtjJoVWZu3diyGwwgJf-kAnJaAFKXOVP"
    "QyqyBebkKbG1ZzkbadUKirIeQv2oZrAcds0BfDNeSKy3ec1F7EsjsdU1Y-T4Wk9uAv8OzA1l0NPu47lqbqiPs-w3cfeK"
    "dBphpKRW4QQJU-ezO-8wPHV7wVofCcUSuEF9SxllGf5nasYiQokHtuDRAENxl2BIp5V4-VzbxwAL2cXMcwIDAQABAoIB"
    "ADtxNyNq9EN30rtvOiTqNMgxn8ZmQ6iRRMrgUH0t8v_51AykUVEThPN7_x8Vn_uUqeHLvtMhmZOJMEihJph7Amqlq0WN"
    "0VnfY1cipeTj3ukxLZzGstquF-BM7GtAOizefh7q48N-Y0NqTAXkKlaCyE1Obevb_pABxdBXt82ZLGeLn5QP_dU_wGFp"
    "P2t1LLZtXVc5ySaw6gMdmOETy0LuHWS_gViD6xNpJjG6_nvUivuuUpHIqJk91kbknZgx8eAa7HfHsTPjRXHURBlgHrtT"
    "amu6dbfA3LDng_5M9Dz35a6kCC4KewjSkYfVVMxNaUGNKg_XApRzVsGoWN8lBg66u2ECgYEA2fwTIXp2VVMAECuZW32d"
    "rz178l4-d-GvNT0-4429BDBIdBtSVEh23a31qs24IdiEsTsVFKoNxNSqv8hrezlSxodSK37WuRtnww2LS6RKq-peGi0y"
    "Q3Flg0puEuhC21zNfq2GORyNSc92e_FgSePFnN1hAS2B74Uk5DeluPqI1QcCgYEA3XHePqEvglz2kVsFziIFElQtGZoW"
    "iOzZpZolJb49dnxcWV_mYJgOLVjWkVF5B0THzoWtys73I83-NIcEzHxsYUUyt2LYYnA8KDOTAj2KBhcR4tUKwrlG-Sdd"
    "HSF6EIbu-0O-f9j7gVXLQ7v1VOpaGY8cV_Bc2jtHvyl5fBzWPjUCgYB6zP8aBRtUxgVrFqS2XfXPGxwQVfdrIcDKhU5A"
    "c0DgczLd9eZThN8x0yZqqqnop0lZbqdZlNNc51Gp6QZjzM9M-D7aMgJVFZNG1wJ6AnvujYGlzYBbbi554BxSmnXPjmBV"
    "1PuggO03f6CIAlr0RVS2IiDbwP9KJ_-4cYDyzHD5UQKBgDqofwZ4C-2sUmQOiGsh99XzFj9B4dZDZyPGwTBORFmud4f1"
    "L0FHBfpdHflAa57RSVwbbP3b9Ps3Ba9EVLEWBF9_xP9u34Kz2DuN7dMaGgWi9snvRPpvua0mEDQ3Oe5Gz-ce-sdC4txP"
    "rZgzobjsmxFKJ2fj87SbH1Yz1kpaGSZBAoGAIlwkESMVhaywU2tOlw2EIBL6OZ0ALLjaF_sEYJ_ZYirBTsOsNjdNI_Hm"
    "Js_qjl0zrSYpmxN0XI5TCAzddFao7obl97oqf0nqfDPm6TaEKYawrFlAyvGmx2b3q7e3Hthvr8JRVBY38mB4-wEKVzSc"
    "LzSxohmSQH4kWk_bNjWjrWE";

struct rsa_key {
    struct pl_crypto *c;
    struct pl_rsa_shape shape;
    uint8_t dealer[PL_RSA_DEALER_BYTES], seeds[RSA_SEEDS_MAX], encoded[RSA_BYTES];
    struct pl_wr whole, announcement, held[PL_MEMBERS_MAX], powers[PL_MEMBERS_MAX];
    struct pl_span answers[PL_MEMBERS_MAX];
};

/* Start with zeros, in static memory, which keeps all that these functions allocate. */
static inline pl_err rsa_key_load(struct rsa_key *key)
{
    uint8_t der[PL_KEY_SECRET_MAX];
    size_t n;
    if (key->c)
        return PL_OK;
    key->whole = pl_wr_heap(PL_KEY_SECRET_MAX);
    key->announcement = pl_wr_heap(PL_RSA_POWERS_MAX);
    for (size_t m = 0; m < PL_MEMBERS_MAX; m++) {
        key->held[m] = pl_wr_heap(RSA_SEEDS_MAX);
        key->powers[m] = pl_wr_heap(PL_RSA_POWERS_MAX);
    }
    for (size_t i = 0; i < sizeof(key->seeds); i++)
        key->seeds[i] = (uint8_t)(i % 251);
    PL_TRY(pl_unb64u(der, sizeof(der), &n, pl_span_str(rsa_private_key)));
    pl_wr_bytes(&key->whole, pl_span(der, n));
    return pl_crypto_new(&key->c);
}

static inline pl_err rsa_key_deal(struct rsa_key *key, unsigned k, unsigned n)
{
    PL_TRY(rsa_key_load(key));
    PL_TRY(pl_rsa_shape(&key->shape, PL_KEY_RSA2048, k, n));
    for (unsigned m = 0; m < n; m++) {
        key->held[m].n = 0;
        pl_rsa_seeds_of(&key->held[m], &key->shape, key->seeds, m + 1);
    }
    key->announcement.n = 0;
    return pl_rsa_deal(key->c, &key->announcement, &key->shape, pl_wr_span(&key->whole), key->seeds,
                       key->dealer);
}

static inline pl_err rsa_key_accept(const struct rsa_key *key, unsigned member)
{
    return pl_rsa_accept(key->c, &key->shape, pl_wr_span(&key->announcement), key->dealer, member,
                         pl_wr_span(&key->held[member - 1]));
}

/* These members answer a request to sign the text "message". */
static inline pl_err rsa_key_ask(struct rsa_key *key, pl_member_set members, enum pl_scheme scheme)
{
    const uint8_t operation[PL_RSA_OPERATION_BYTES] = {0};
    const struct pl_sign_input in = {.data = PL_LIT("message"), .scheme = scheme};
    PL_TRY(pl_rsa_encode_input(key->c, key->encoded, key->shape.row, &in, operation));
    for (unsigned m = 0; m < PL_MEMBERS_MAX; m++) {
        key->powers[m].n = 0;
        if (members & pl_member(m + 1))
            PL_TRY(pl_rsa_powers(key->c, &key->powers[m], pl_span(key->announcement.p, RSA_BYTES),
                                 key->encoded, pl_wr_span(&key->held[m])));
        key->answers[m] = pl_wr_span(&key->powers[m]);
    }
    return PL_OK;
}

static inline pl_err rsa_key_combine(uint8_t *signature, pl_member_set *faulty,
                                     const struct rsa_key *key)
{
    return pl_rsa_combine(signature, faulty, &key->shape,
                          pl_span(key->announcement.p, pl_rsa_sharing_bytes(key->shape.row)),
                          key->encoded, key->answers);
}

#endif
