/* After pl_type_close(), neither the heap nor the stack holds 8 bytes of a key in a row. The test
 * keeps its own secrets in a separate mapping, as the vault does. */
#include "crypto/hpke.h"
#include "keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

enum { PIECE = 8, SECRET = 32, FORMS = 4, SECRETS_MAX = 4 };

static struct {
    uint8_t entropy[PL_KEY_ENTROPY_BYTES], scratch[SECRET];
    struct test_key key;
    struct pl_key_material child;
    struct pl_hpke_private hpke;
    uint8_t patterns[SECRETS_MAX * FORMS * SECRET];
    size_t patterns_n;
} *own;
static uint8_t *regions[2][2]; /* start and end of the heap and of the stack */

/* As it is, as a little-endian number, and as HMAC pads it. */
static void look_for(const volatile uint8_t *secret)
{
    uint8_t *out = own->patterns + own->patterns_n;
    for (size_t i = 0; i < SECRET; i++) {
        out[i] = secret[i];
        out[SECRET + i] = secret[SECRET - 1 - i];
        out[(size_t)2 * SECRET + i] = secret[i] ^ 0x36;
        out[(size_t)3 * SECRET + i] = secret[i] ^ 0x5c;
    }
    own->patterns_n += (size_t)FORMS * SECRET;
}

static void find_regions(void)
{
    char line[512];
    FILE *f = fopen("/proc/self/maps", "re");
    PL_ASSERT(f);
    while (fgets(line, sizeof(line), f)) {
        if (!strstr(line, "[heap]") && !strstr(line, "[stack]"))
            continue;
        uint8_t **region = regions[strstr(line, "[stack]") != NULL];
        PL_ASSERT(sscanf(line, "%p-%p", (void **)&region[0], (void **)&region[1]) == 2);
    }
    PL_ASSERT(fclose(f) == 0 && regions[0][0] && regions[1][0]);
}

static size_t search_region(uint8_t *const *region)
{
    size_t hits = 0;
    for (size_t i = 0; i < own->patterns_n; i += PIECE)
        hits +=
            memmem(region[0], (size_t)(region[1] - region[0]), own->patterns + i, PIECE) != NULL;
    return hits;
}

/* The stack first, before anything overwrites it. */
static size_t search(void)
{
    const size_t on_stack = search_region(regions[1]);
    find_regions();
    return on_stack + search_region(regions[0]);
}

static void start(uint64_t seed)
{
    if (!own)
        own = mmap(NULL, sizeof(*own), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    PL_ASSERT(own != MAP_FAILED && crypto());
    own->patterns_n = 0;
    test_fill(own->entropy, sizeof(own->entropy), seed);
    pl_crypto_clear_stack();
    find_regions();
}

static void use(struct pl_open_key *k)
{
    static const uint8_t zeros[32];
    const struct pl_blob_binding binding = {.key_id = zeros};
    const struct pl_type_functions *f = k->functions;
    struct pl_sign_input in = {PL_LIT("message"), .path = pl_span("m/1'/2", f->derive ? 6 : 0)};
    uint8_t out[PL_SIGNATURE_MAX];
    if (f->sign)
        CHECK_OK(pl_type_sign(k, out, &in));
    in.scheme = PL_SCHEME_BIP340;
    if (k->row->type == PL_KEY_SECP256K1 || f->derive)
        CHECK_OK(pl_type_sign(k, out, &in));
    if (f->agree) {
        uint8_t peer[PL_KEY_SPKI_MAX];
        struct pl_wr w = pl_wr_fixed(peer, sizeof(peer));
        pl_public_to_raw(&w, k->row, k->pub.p);
        CHECK_OK(pl_type_agree(k, out, pl_wr_span(&w)));
    }
    if (f->mac)
        CHECK_OK(pl_type_mac(k, out, in.data));
    if (f->wrap) {
        CHECK_OK(pl_type_wrap(k, out, &binding, zeros, in.data));
        CHECK_OK(pl_type_wrap_raw(k, out, pl_span(zeros, PL_GCM_IV_BYTES), in.data, in.data));
    }
}

TEST(closing_leaves_no_key)
{
    for (enum pl_key_type type = 0; type < PL_KEY_TYPE_COUNT; type++) {
        const struct pl_type_functions *f = pl_type_functions(type);
        if (!f->generate || is_left_out(type))
            continue;
        start(type);
        NEED(CHECK_OK(pl_type_generate(crypto(), &own->key.material, type, own->entropy)));
        /* In an RSAPrivateKey of 2048 bits, this offset is within the first prime. */
        look_for(own->key.material.secret + (type == PL_KEY_RSA2048 ? 560 : 0));
        CHECK(search() == 0);
        open_key(&own->key, type);
        if (f->derive) {
            CHECK_OK(pl_type_derive(&own->key.open, &own->child, PL_LIT("m/1'/2"), type));
            look_for(own->child.secret);
        }
        if (f->wrap) {
            const struct pl_span label = PL_LIT("pleiad wrap 1");
            CHECK_OK(pl_hmac(crypto(), own->scratch, secret_of(&own->key), &label, 1));
            look_for(own->scratch);
        }
        for (int i = 0; i < 20; i++)
            use(&own->key.open);
        if (type == PL_KEY_P256) /* the search works: an open P-256 key is on the heap */
            CHECK(search() > 0);
        close_key(&own->key);
        CHECK(search() == 0);
    }
}

TEST(hpke_leaves_no_key)
{
    const struct pl_hpke_binding binding = {0};
    uint8_t sealed[SECRET + PL_HPKE_OVERHEAD_MAX], entropy[PL_HPKE_ENTROPY_BYTES] = {1};
    struct pl_hpke_public pub;
    for (enum pl_hpke_kem kem = PL_HPKE_X25519; kem <= best_kem(); kem++) {
        start(100 + kem);
        CHECK_OK(pl_hpke_keypair(crypto(), &own->hpke, &pub, kem, own->entropy));
        look_for(own->hpke.key);
        look_for(own->entropy + SECRET);
        CHECK_OK(pl_hpke_seal(crypto(), sealed, &pub, entropy, &binding,
                              pl_span(own->entropy + SECRET, SECRET)));
        CHECK_OK(pl_hpke_open(crypto(), own->child.secret, &own->hpke, &binding,
                              pl_span(sealed, SECRET + pl_hpke_overhead(kem))));
        CHECK(search() == 0);
    }
}

TEST_MAIN()
