#include "threshold/rsa.h"
#include "crypto/modular.h"
#include "crypto/rsa.h"
#include "threshold/internal.h"

#include <string.h>

/* Bytes beyond the modulus. One unknown part hides d in the remainder, up to a statistical distance
 * of 2^-127. The remainder has one more byte for the carries. */
enum { PART_EXTRA = 16, REMAINDER_EXTRA = PART_EXTRA + 1 };

pl_err pl_rsa_shape(struct pl_rsa_shape *out, enum pl_key_type type, unsigned k, unsigned n)
{
    *out = (struct pl_rsa_shape){.row = pl_type_row(type), .k = k, .n = n};
    PL_REQUIRE(pl_type_is_rsa(type), THRESHOLD_TYPE);
    return pl_subkey_layout(&out->layout, k, n);
}

size_t pl_rsa_sharing_bytes(const struct pl_type_row *row)
{
    return row->public_n + row->signature_n + REMAINDER_EXTRA;
}

size_t pl_rsa_public_bytes(const struct pl_type_row *row, unsigned subkeys)
{
    return pl_rsa_sharing_bytes(row) + PL_RSA_DEALER_BYTES + (size_t)subkeys * PL_SHA256_BYTES;
}

size_t pl_rsa_announcement_bytes(const struct pl_rsa_shape *s)
{
    return pl_rsa_public_bytes(s->row, s->layout.count) + s->layout.count * s->row->signature_n;
}

/* ---- Parts ---------------------------------------------------------------------------------- */

/* Secret. */
struct number {
    uint8_t bytes[PL_RSA_BYTES_MAX + REMAINDER_EXTRA];
    size_t n;
};

static void wipe_number(struct number *x) { pl_wipe(x, sizeof(*x)); }

/* With the highest bit set, the time of an exponentiation cannot show leading zeros, and the
 * remainder is positive. */
static pl_err derive_part(struct pl_crypto *c, struct number *out, size_t modulus_n,
                          const uint8_t *seed)
{
    PL_ASSERT(modulus_n <= PL_RSA_BYTES_MAX);
    out->n = modulus_n + PART_EXTRA;
    PL_TRY(pl_hkdf(c, out->bytes, out->n, pl_span(seed, PL_SUBKEY_SEED_BYTES), PL_LIT(""),
                   PL_LIT("pleiad rsa part 1")));
    out->bytes[0] |= 0x80;
    return PL_OK;
}

/* Adds a term, or its two's complement, in a time that depends only on the lengths. */
static void accumulate(struct number *sum, struct pl_span term, bool subtract)
{
    const unsigned flip = subtract ? 0xff : 0;
    unsigned carry = subtract;
    for (size_t i = 1; i <= sum->n; i++) {
        carry += sum->bytes[sum->n - i] + ((i <= term.n ? term.p[term.n - i] : 0U) ^ flip);
        sum->bytes[sum->n - i] = (uint8_t)carry;
        carry >>= 8;
    }
}

pl_err pl_rsa_powers(struct pl_crypto *c, struct pl_wr *out, struct pl_span modulus,
                     const uint8_t *encoded, struct pl_span seeds)
{
    PL_CLEAR_STACK_ON_RETURN;
    struct number part PL_CLEANUP(wipe_number) = {0};
    PL_REQUIRE(seeds.n % PL_SUBKEY_SEED_BYTES == 0, THRESHOLD_SHARE);
    for (size_t at = 0; at < seeds.n; at += PL_SUBKEY_SEED_BYTES) {
        uint8_t *power = pl_wr_take(out, modulus.n);
        PL_REQUIRE(power, NO_SPACE);
        PL_TRY(derive_part(c, &part, modulus.n, seeds.p + at));
        PL_TRY(pl_mod_power(power, encoded, pl_span(part.bytes, part.n), modulus));
    }
    return PL_OK;
}

/* ---- Roots ---------------------------------------------------------------------------------- */

/* The search for the e-th root of `base`. */
struct root {
    struct pl_rsa_public key;
    const uint8_t *base;
    uint8_t offset[PL_RSA_BYTES_MAX];     /* base to the power of -D */
    const uint8_t *power[PL_SUBKEYS_MAX]; /* base to the power of each part */
    uint8_t value[PL_RSA_BYTES_MAX];
};

static bool begin_root(struct root *r, const struct pl_type_row *row, const uint8_t *sharing,
                       const uint8_t *base)
{
    uint8_t pub[PL_RSA_BYTES_MAX + PL_RSA_EXPONENT_BYTES];
    const struct pl_span remainder =
        pl_span(sharing + row->public_n, row->signature_n + REMAINDER_EXTRA);
    *r = (struct root){.key = pl_public_to_rsa(row, sharing), .base = base};
    return pl_public_from_rsa(pub, row, r->key) &&
           pl_mod_invert_vartime(r->offset, base, r->key.n) == PL_OK &&
           pl_mod_power_vartime(r->offset, r->offset, remainder, r->key.n) == PL_OK;
}

/* Multiplies the powers into r->value, and verifies it. Each must be reduced, so that a correct
 * power has only one encoding. */
static bool finish_root(struct root *r, unsigned parts)
{
    const struct pl_span n = r->key.n;
    uint8_t raised[PL_RSA_BYTES_MAX];
    memcpy(r->value, r->offset, n.n);
    for (unsigned i = 0; i < parts; i++)
        if (!r->power[i] || memcmp(r->power[i], n.p, n.n) >= 0 ||
            pl_mod_multiply_vartime(r->value, r->value, r->power[i], n) != PL_OK)
            return false;
    return pl_mod_power_vartime(raised, r->value, r->key.e, n) == PL_OK &&
           memcmp(raised, r->base, n.n) == 0;
}

/* ---- Dealing -------------------------------------------------------------------------------- */

static pl_err derive_g(struct pl_crypto *c, uint8_t out[static PL_RSA_BYTES_MAX],
                       const struct pl_rsa_shape *s, const uint8_t *announcement)
{
    out[0] = 0;
    return pl_hkdf(c, out + 1, s->row->signature_n - 1,
                   pl_span(announcement, pl_rsa_public_bytes(s->row, s->layout.count)), PL_LIT(""),
                   PL_LIT("pleiad rsa check 1"));
}

static bool announces_root(struct root *r, const struct pl_rsa_shape *s,
                           const uint8_t *announcement, const uint8_t *g)
{
    const uint8_t *powers = announcement + pl_rsa_public_bytes(s->row, s->layout.count);
    if (!begin_root(r, s->row, announcement, g))
        return false;
    for (unsigned i = 0; i < s->layout.count; i++)
        r->power[i] = powers + i * s->row->signature_n;
    return finish_root(r, s->layout.count);
}

static pl_err write_sharing(struct pl_crypto *c, struct pl_wr *out, const struct pl_type_row *row,
                            struct pl_span private_key, struct pl_span seeds)
{
    struct number part PL_CLEANUP(wipe_number) = {0};
    struct number sum PL_CLEANUP(wipe_number) = {.n = row->signature_n + REMAINDER_EXTRA};
    struct pl_rsa_numbers key;
    PL_REQUIRE(pl_rsa_numbers_read(&key, private_key) && key.d.n <= row->signature_n, KEY_VALUE);
    PL_REQUIRE(pl_public_from_rsa(pl_wr_take(out, row->public_n), row,
                                  (struct pl_rsa_public){key.n, key.e}),
               KEY_VALUE);
    for (size_t at = 0; at < seeds.n; at += PL_SUBKEY_SEED_BYTES) {
        PL_TRY(derive_part(c, &part, row->signature_n, seeds.p + at));
        accumulate(&sum, pl_span(part.bytes, part.n), false);
    }
    accumulate(&sum, key.d, true);
    pl_ct_declassify(sum.bytes, sum.n);
    pl_wr_bytes(out, pl_span(sum.bytes, sum.n));
    return PL_OK;
}

pl_err pl_rsa_deal(struct pl_crypto *c, struct pl_wr *out, const struct pl_rsa_shape *s,
                   struct pl_span private_key, const uint8_t *seeds,
                   const uint8_t dealer[static PL_RSA_DEALER_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    const struct pl_span all = pl_span(seeds, (size_t)s->layout.count * PL_SUBKEY_SEED_BYTES);
    uint8_t g[PL_RSA_BYTES_MAX], *announcement = pl_wr_take(out, pl_rsa_announcement_bytes(s));
    struct root root;
    PL_REQUIRE(announcement, NO_SPACE);
    struct pl_wr w = pl_wr_fixed(announcement, pl_rsa_announcement_bytes(s));
    PL_TRY(write_sharing(c, &w, s->row, private_key, all));
    pl_wr_bytes(&w, pl_span(dealer, PL_RSA_DEALER_BYTES));
    for (size_t at = 0; at < all.n; at += PL_SUBKEY_SEED_BYTES) {
        uint8_t hash[PL_SHA256_BYTES];
        PL_TRY(pl_subkey_seed_hash(c, hash, seeds + at));
        pl_wr_bytes(&w, PL_ARR(hash));
    }
    PL_TRY(derive_g(c, g, s, announcement));
    PL_TRY(pl_rsa_powers(c, &w, pl_span(announcement, s->row->signature_n), g, all));
    PL_REQUIRE(announces_root(&root, s, announcement, g), KEY_VALUE);
    return PL_OK;
}

void pl_rsa_seeds_of(struct pl_wr *out, const struct pl_rsa_shape *s, const uint8_t *seeds,
                     unsigned member)
{
    for (size_t i = 0; i < s->layout.count; i++)
        if (s->layout.holders[i] & pl_member(member))
            pl_wr_bytes(out, pl_span(seeds + i * PL_SUBKEY_SEED_BYTES, PL_SUBKEY_SEED_BYTES));
}

pl_err pl_rsa_commit(struct pl_crypto *c, uint8_t out[static PL_RSA_COMMITMENT_BYTES],
                     const struct pl_rsa_shape *s, struct pl_span announcement)
{
    out[0] = (uint8_t)s->k;
    out[1] = (uint8_t)s->n;
    return pl_sha512(c, out + 2, &announcement, 1);
}

static pl_err check_seed(struct pl_crypto *c, const struct root *r, const uint8_t *hashes,
                         size_t subkey, struct pl_span seed)
{
    uint8_t hash[PL_SHA256_BYTES], power[PL_RSA_BYTES_MAX];
    struct pl_wr w = pl_wr_fixed(power, sizeof(power));
    PL_TRY(pl_subkey_seed_hash(c, hash, seed.p));
    PL_REQUIRE(memcmp(hash, hashes + subkey * sizeof(hash), sizeof(hash)) == 0, DKG_SHARE);
    PL_TRY(pl_rsa_powers(c, &w, r->key.n, r->base, seed));
    PL_REQUIRE(memcmp(power, r->power[subkey], w.n) == 0, DKG_SHARE);
    return PL_OK;
}

pl_err pl_rsa_accept(struct pl_crypto *c, const struct pl_rsa_shape *s, struct pl_span announcement,
                     const uint8_t dealer[static PL_RSA_DEALER_BYTES], unsigned member,
                     struct pl_span seeds)
{
    uint8_t g[PL_RSA_BYTES_MAX];
    struct root root;
    struct pl_rd in = pl_rd(seeds);
    PL_ASSERT(member >= 1 && member <= s->n);
    PL_REQUIRE(announcement.n == pl_rsa_announcement_bytes(s), DKG_DEALING);
    const uint8_t *named = announcement.p + pl_rsa_sharing_bytes(s->row);
    PL_REQUIRE(memcmp(named, dealer, PL_RSA_DEALER_BYTES) == 0, DKG_DEALING);
    PL_TRY(derive_g(c, g, s, announcement.p));
    PL_REQUIRE(announces_root(&root, s, announcement.p, g), DKG_DEALING);
    PL_REQUIRE(seeds.n == (size_t)pl_subkeys_held(s->k, s->n) * PL_SUBKEY_SEED_BYTES, DKG_SHARE);
    for (unsigned i = 0; i < s->layout.count; i++)
        if (s->layout.holders[i] & pl_member(member))
            PL_TRY(check_seed(c, &root, named + PL_RSA_DEALER_BYTES, i,
                              pl_rd_bytes(&in, PL_SUBKEY_SEED_BYTES)));
    return PL_OK;
}

/* ---- Signing -------------------------------------------------------------------------------- */

/* Fills `out` with whole hashes until they cover salt_n bytes. */
static pl_err derive_salt(struct pl_crypto *c, uint8_t *out, size_t salt_n, struct pl_span digest,
                          const uint8_t operation[static PL_RSA_OPERATION_BYTES])
{
    uint8_t text[2 * PL_SHA512_BYTES];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    pl_wr_str(&w, "pleiad pss salt 1");
    pl_wr_bytes(&w, pl_span(operation, PL_RSA_OPERATION_BYTES));
    pl_wr_bytes(&w, digest);
    struct pl_span previous = pl_wr_span(&w);
    for (size_t at = 0; at < salt_n; at += digest.n) {
        PL_TRY(pl_sha2(c, out + at, digest.n, previous));
        previous = pl_span(out + at, digest.n);
    }
    return PL_OK;
}

pl_err pl_rsa_encode_input(struct pl_crypto *c, uint8_t *out, const struct pl_type_row *row,
                           const struct pl_sign_input *in,
                           const uint8_t operation[static PL_RSA_OPERATION_BYTES])
{
    uint8_t hash[PL_SHA512_BYTES], salt[PL_RSA_BYTES_MAX];
    const enum pl_scheme scheme = pl_scheme_for(row, PL_OP_SIGN, in->scheme);
    PL_REQUIRE(scheme != PL_SCHEME_COUNT, SIGN_SCHEME);
    PL_REQUIRE(!in->has_salt_length || pl_salt_fits(row, scheme, in->salt_length), SIGN_SCHEME);
    const size_t n = pl_scheme_row(scheme)->digest_n;
    const struct pl_span digest = in->is_digest ? in->data : pl_span(hash, n);
    PL_REQUIRE(digest.n == n, DIGEST_SIZE);
    PL_TRY(in->is_digest ? PL_OK : pl_sha2(c, hash, n, in->data));
    if (pl_scheme_row(scheme)->padding == PL_PADDING_PKCS1)
        return pl_rsa_encode_pkcs1(out, row->signature_n, digest);
    const size_t salt_n = in->has_salt_length ? in->salt_length : n;
    PL_TRY(derive_salt(c, salt, salt_n, digest, operation));
    return pl_rsa_encode_pss(c, out, row->signature_n, digest, pl_span(salt, salt_n));
}

/* Takes the powers that `r` lacks from an answer. False if it contradicts one that `r` has. */
static bool merge_answer(struct root *r, const struct pl_rsa_shape *s, unsigned member,
                         struct pl_span answer)
{
    struct pl_rd in = pl_rd(answer);
    for (unsigned i = 0; i < s->layout.count; i++) {
        if (!(s->layout.holders[i] & pl_member(member)))
            continue;
        const struct pl_span power = pl_rd_bytes(&in, s->row->signature_n);
        if (in.bad || (r->power[i] && memcmp(r->power[i], power.p, power.n) != 0))
            return false;
        r->power[i] = power.p;
    }
    return pl_rd_left(&in) == 0;
}

static bool signs(struct root *r, const struct pl_rsa_shape *s, pl_member_set members,
                  const struct pl_span *answers)
{
    memset(r->power, 0, sizeof(r->power));
    PL_EACH_MEMBER(i, members) {
        if (!merge_answer(r, s, i, answers[i - 1]))
            return false;
    }
    return finish_root(r, s->layout.count);
}

pl_err pl_rsa_combine(uint8_t *signature, pl_member_set *faulty, const struct pl_rsa_shape *s,
                      struct pl_span sharing, const uint8_t *encoded,
                      const struct pl_span answers[static PL_MEMBERS_MAX])
{
    struct root root;
    pl_member_set answered = 0;
    *faulty = 0;
    for (unsigned i = 1; i <= s->n; i++)
        answered |= answers[i - 1].n ? pl_member(i) : 0;
    PL_REQUIRE(pl_members_count(answered) >= s->k, THRESHOLD_FEW);
    PL_REQUIRE(sharing.n == pl_rsa_sharing_bytes(s->row) &&
                   begin_root(&root, s->row, sharing.p, encoded),
               THRESHOLD_PART);
    pl_member_set subset = answered;
    while (subset && !(pl_members_count(subset) == s->k && signs(&root, s, subset, answers)))
        subset = (subset - 1) & answered;
    PL_REQUIRE(subset, THRESHOLD_PART);
    PL_EACH_MEMBER(i, answered) {
        *faulty |= merge_answer(&root, s, i, answers[i - 1]) ? 0 : pl_member(i);
    }
    memcpy(signature, root.value, s->row->signature_n);
    return PL_OK;
}
