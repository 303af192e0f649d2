#include "ceremony.h"
#include "threshold/dealing.h"
#include "threshold/schnorr.h"
#include "vectors.h"

#include <stdio.h>
#include <string.h>

static struct ceremony c;
static struct group g;
static struct pl_dkg view;
static struct pl_dkg_received got;
static pl_member_set faulty;

static unsigned number(const json_t *v, const char *name)
{
    return (unsigned)json_integer_value(json_object_get(v, name));
}

static void start_vector(const json_t *v)
{
    const json_t *config = json_object_get(v, "config");
    ceremony_plan(&c, number(v, "t"), number(v, "n"), NULL, 0);
    for (unsigned i = 0; i < c.terms.n; i++) {
        CHECK_OK(
            pl_scalar_read(&c.member_secret[i], hex_of(item(config, "static_secret_keys", i)).p));
        memcpy(c.terms.member_key[i], hex_of(item(config, "static_public_keys", i)).p, 32);
    }
    c.terms.payload_bytes = item(v, "payloads", 0) ? hex_of(item(v, "payloads", 0)).n : 0;
    c.terms.session = hex(v, "session_tag");
    CHECK_OK(pl_dkg_start(&c.started, &c.terms));
    CHECK_BYTES(PL_ARR(c.started.context), hex(v, "context"));
}

/* Makes a dealing from the vector's stream of randomness, and compares all its bytes. */
static void deal_vector(const json_t *root, const json_t *v, unsigned i)
{
    struct pl_wr stream PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    struct pl_wr payloads PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_wr want PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_wr w = pl_wr_fixed(c.dealing[i], sizeof(c.dealing[i]));
    const json_t *message = item(v, "round1", i);
    char label[40];
    snprintf(label, sizeof(label), "round1_participant_%u", i + 1);
    pl_wr_bytes(&stream, hex(root, "seed"));
    pl_wr_str(&stream, json_string_value(json_object_get(root, "ciphersuite")));
    pl_wr_le32(&stream, c.terms.k);
    pl_wr_le32(&stream, c.terms.n);
    pl_wr_str(&stream, label);
    for (unsigned j = 0; j < c.terms.k; j++)
        pl_wr_bytes(&want, hex_of(item(message, "vss_commitment", j)));
    pl_wr_bytes(&want, hex(message, "pop"));
    pl_wr_bytes(&want, hex(message, "ephemeral_public_key"));
    for (unsigned j = 0; j < c.terms.n; j++) {
        const struct pl_span ciphertext = hex_of(item(message, "encrypted_shares", j));
        pl_wr_be64(&want, ciphertext.n);
        pl_wr_bytes(&want, ciphertext);
        if (c.terms.payload_bytes)
            pl_wr_bytes(&payloads, hex_of(item(v, "payloads", i)));
    }
    CHECK_OK(pl_dealing_write(&w, &c.started, &c.member_secret[i], NULL, pl_wr_span(&stream),
                              pl_wr_span(&payloads)));
    c.dealings.dealing[i] = pl_wr_span(&w);
    CHECK_BYTES(c.dealings.dealing[i], pl_wr_span(&want));
}

static void certify_vector(const json_t *v, unsigned i)
{
    const json_t *round2 = item(v, "round2", i), *round3 = json_object_get(v, "round3");
    struct pl_point verification;
    /* Receiving is the slow step, so in the large vector only some members do it. */
    if (i < 4 || i == c.terms.n - 1) {
        c.dealings.extension = hex(v, "extension");
        view = c.started;
        NEED(CHECK_OK(pl_dkg_receive(&got, &view, &faulty, &c.member_secret[i], &c.dealings)));
        CHECK_BYTES(PL_ARR(got.share.secret.bytes), hex(round2, "secret_share"));
        for (unsigned j = 0; c.terms.payload_bytes && j < c.terms.n; j++)
            CHECK_BYTES(pl_span(got.payload[j], c.terms.payload_bytes),
                        hex_of(item(v, "payloads", j)));
    }
    CHECK_OK(pl_threshold_share_read(&g.share[i], &view.key, i + 1, hex(round2, "secret_share").p));
    pl_verification_share(&verification, &view.key, i + 1);
    CHECK_BYTES(PL_ARR(verification.bytes), hex(round2, "verification_share"));
    CHECK_OK(cocktail_certify(c.signature[i], &view, &c.member_secret[i], &g.share[i]));
    c.signatures[i] = PL_ARR(c.signature[i]);
    CHECK_BYTES(c.signatures[i], hex(item(round3, "signatures", i), "signature"));
}

TEST(the_vectors_of_cocktail_dkg)
{
    json_t *root = load_vectors("vectors/frost/cocktail-dkg-ed25519-sha512.json");
    const json_t *v;
    uint8_t hash[PL_SHA512_BYTES];
    NEED(root);
    CHECK(item(root, "vectors", 3) != NULL);
    for (size_t index = 0; (v = item(root, "vectors", index)) != NULL; index++) {
        start_vector(v);
        for (unsigned i = 0; i < c.terms.n; i++)
            deal_vector(root, v, i);
        for (unsigned i = 0; i < c.terms.n; i++)
            certify_vector(v, i);
        pl_edwards_hash(hash, PL_PARTS(pl_span(view.transcript, view.transcript_bytes)));
        CHECK_BYTES(PL_ARR(hash), hex(json_object_get(v, "round3"), "transcript_hash"));
        CHECK_OK(cocktail_finish(&g.key, &faulty, &view, c.signatures));
        CHECK_BYTES(PL_ARR(g.key.commitment[0].bytes), hex(v, "group_public_key"));
        CHECK_OK(group_sign(&g, pl_members_all(c.terms.k)));
    }
    json_decref(root);
}

static void deal(unsigned k, unsigned n)
{
    ceremony_plan(&c, k, n, NULL, 0);
    CHECK_OK(ceremony_deal(&c));
    view = c.started;
}

#define CHECK_BLAMED(dealer, code)                                                                 \
    (CHECK_ERR(ceremony_receive(&c, 1, &faulty), code), CHECK(faulty == pl_member(dealer)))

TEST(a_generated_key_signs)
{
    deal(2, 4);
    NEED(CHECK_OK(ceremony_complete(&c, &g)));
    CHECK_OK(group_sign(&g, 0x3));
    CHECK_OK(group_sign(&g, 0xc));
}

TEST(the_largest_transcript_fits)
{
    deal(PL_MEMBERS_MAX, PL_MEMBERS_MAX);
    c.dealings.extension = pl_span(c.dealing[0], PL_DKG_EXTENSION_MAX + 1);
    CHECK_ERR(pl_dkg_review(&view, &faulty, &c.dealings), DKG_DEALING);
    c.dealings.extension.n--;
    CHECK_OK(pl_dkg_review(&view, &faulty, &c.dealings));
}

TEST(invalid_terms_are_refused)
{
    ceremony_plan(&c, 1, 3, NULL, 0);
    CHECK_ERR(pl_dkg_start(&view, &c.terms), THRESHOLD_PARAMS);
    c.terms.k = 2;
    add_order_2(c.terms.member_key[2]);
    CHECK_ERR(pl_dkg_start(&view, &c.terms), GROUP_ELEMENT);
    memcpy(c.terms.member_key[2], c.terms.member_key[0], PL_POINT_BYTES);
    CHECK_ERR(pl_dkg_start(&view, &c.terms), DKG_MEMBERS);
}

TEST(an_outsider_neither_deals_nor_receives)
{
    const struct pl_scalar outsider = pl_scalar_of(7);
    struct pl_wr w = pl_wr_fixed(c.dealing[3], sizeof(c.dealing[3]));
    deal(2, 3);
    CHECK_ERR(pl_dkg_deal(&w, &view, &outsider, NULL, PL_LIT("")), DKG_MEMBERS);
    CHECK_ERR(pl_dkg_receive(&got, &view, &faulty, &outsider, &c.dealings), DKG_MEMBERS);
    c.dealer_secret[1] = outsider; /* the relay deals in the name of member 2 */
    ceremony_forge(&c, 2, &view, NULL);
    CHECK_BLAMED(2, DKG_SHARE);
}

TEST(a_repeated_dealing_is_identical_and_other_terms_change_it)
{
    uint8_t bytes[sizeof(c.dealing[0])];
    deal(2, 3);
    for (unsigned change = 0; change < 4; change++) {
        struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
        struct pl_dkg_terms terms = c.terms;
        terms.k += change == 1;
        terms.session.n -= change == 2;
        terms.payload_bytes = change == 3;
        CHECK_OK(pl_dkg_start(&view, &terms));
        CHECK_OK(pl_dkg_deal(&w, &view, &c.dealer_secret[0], NULL,
                             pl_span("abc", 3 * terms.payload_bytes)));
        CHECK(memcmp(bytes, c.dealing[0], change ? PL_POINT_BYTES : w.n) == 0 ? !change : change);
    }
}

TEST(a_dealer_cannot_raise_or_lower_the_threshold)
{
    deal(3, 4);
    for (view.k = 2; view.k <= 4; view.k += 2) {
        ceremony_forge(&c, 2, &view, NULL);
        CHECK_BLAMED(2, DKG_DEALING);
    }
    c.dealings.dealing[1] = pl_span(NULL, 0);
    CHECK_BLAMED(2, DKG_DEALING);
}

/* Renews the proof of a dealing with k = 2 whose constant is `secret`. */
static void prove(uint8_t *dealing, const struct pl_scalar *secret)
{
    uint8_t message[64 + 64 + 32];
    memcpy(message, c.started.context, 64);
    memcpy(message + 64, dealing, 64);
    memcpy(message + 128, dealing + 128, 32);
    pl_schnorr_sign(dealing + 64, secret, PL_ARR(message));
}

TEST(commitments_that_cancel_cannot_lower_the_threshold)
{
    const struct pl_scalar constant = pl_scalar_of(5);
    deal(2, 2);
    ceremony_forge(&c, 2, &view, &constant);
    memcpy(c.dealing[1] + 32, c.dealing[0] + 32, 32);
    c.dealing[1][63] ^= 0x80;
    prove(c.dealing[1], &constant);
    CHECK_ERR(pl_dkg_review(&view, &faulty, &c.dealings), DKG_DEALING);
}

TEST(points_outside_the_group_are_refused_and_their_dealer_is_named)
{
    const struct pl_scalar constant = pl_scalar_of(5);
    static const size_t offsets[] = {0, 32, 128}; /* the commitments and the ephemeral key */
    deal(2, 3);
    for (size_t i = 0; i < 6; i++) {
        if (i == 3) /* again with the check that a vault would choose */
            CHECK_OK(pl_edwards_self_test(&c.started.point_check));
        ceremony_forge(&c, 3, &view, &constant);
        add_order_2(c.dealing[2] + offsets[i % 3]);
        prove(c.dealing[2], &constant);
        CHECK_BLAMED(3, GROUP_ELEMENT);
    }
}

/* Each signature satisfies the equation apart from the small order of R, or of a part of R. */
TEST(a_proof_needs_a_commitment_of_prime_order)
{
    const struct pl_scalar secret = pl_scalar_of(5);
    struct pl_point key, r;
    struct pl_scalar z;
    uint8_t proof[PL_SCHNORR_BYTES];
    pl_point_base(&key, &secret);
    for (unsigned i = 0; i < 4; i++) {
        const struct pl_scalar nonce = pl_scalar_of(i % 2);
        pl_point_base(&r, &nonce);
        if (i >= 2)
            add_order_2(r.bytes);
        pl_scalar_hash(&z, PL_PARTS(PL_LIT("COCKTAIL-DKG-Ed25519-SHA512-H7"), PL_ARR(r.bytes),
                                    PL_ARR(key.bytes), PL_LIT("text")));
        pl_scalar_mul(&z, &z, &secret);
        pl_scalar_add(&z, &z, &nonce);
        memcpy(proof, r.bytes, PL_POINT_BYTES);
        memcpy(proof + PL_POINT_BYTES, z.bytes, PL_SCALAR_BYTES);
        CHECK(pl_schnorr_verify(&key, PL_LIT("text"), PL_ARR(proof)) == (i == 1));
    }
}

TEST(a_dealer_must_prove_its_secret_for_this_ceremony)
{
    deal(2, 3);
    memcpy(c.dealing[1], c.dealing[0], PL_POINT_BYTES); /* a key whose secret it does not know */
    CHECK_BLAMED(2, DKG_PROOF);
    view.context[0] ^= 1;
    ceremony_forge(&c, 2, &view, NULL);
    CHECK_BLAMED(2, DKG_PROOF);
}

TEST(a_wrong_share_names_its_dealer)
{
    const struct pl_scalar constant = pl_scalar_of(5);
    deal(2, 3);
    c.dealing[2][168] ^= 1; /* the ciphertext for member 1 */
    CHECK_BLAMED(3, DKG_SHARE);
    CHECK_OK(ceremony_receive(&c, 2, &faulty));
    c.dealings.dealing[2] = c.dealings.dealing[1]; /* a copy of another's dealing */
    CHECK_BLAMED(3, DKG_SHARE);
    ceremony_forge(&c, 2, &view, &constant); /* decrypts, but belongs to another polynomial */
    memcpy(c.dealing[1] + 32, c.dealing[0] + 32, 32);
    prove(c.dealing[1], &constant);
    CHECK_BLAMED(2, DKG_SHARE);
}

TEST(members_that_saw_different_dealings_do_not_finish)
{
    deal(2, 3);
    NEED(CHECK_OK(ceremony_complete(&c, &g)));
    ceremony_forge(&c, 3, &view, NULL); /* a second valid dealing, for member 1 only */
    CHECK_OK(pl_dkg_receive(&got, &view, &faulty, &c.member_secret[0], &c.dealings));
    CHECK_OK(cocktail_certify(c.signature[0], &view, &c.member_secret[0], &got.share));
    CHECK_ERR(cocktail_finish(&g.key, &faulty, &view, c.signatures), DKG_CERTIFICATE);
    CHECK(faulty == pl_member(2));
}

TEST(a_member_accepts_one_transcript)
{
    deal(2, 3);
    CHECK_OK(pl_dkg_review(&view, &faulty, &c.dealings));
    CHECK_OK(pl_dkg_review(&view, &faulty, &c.dealings));
    c.dealings.extension = PL_LIT("more");
    CHECK_ERR(pl_dkg_review(&view, &faulty, &c.dealings), DKG_TRANSCRIPT);
    c.dealings.extension.n = 0;
    ceremony_forge(&c, 3, &view, NULL);
    CHECK_ERR(pl_dkg_receive(&got, &view, &faulty, &c.member_secret[0], &c.dealings),
              DKG_TRANSCRIPT);
}

TEST(a_certificate_needs_every_member_with_its_own_share)
{
    uint8_t signature[PL_SCHNORR_BYTES];
    deal(2, 3);
    NEED(CHECK_OK(ceremony_complete(&c, &g)));
    CHECK_ERR(cocktail_certify(signature, &view, &c.member_secret[0], &g.share[0]), DKG_TRANSCRIPT);
    CHECK_ERR(cocktail_finish(&g.key, &faulty, &view, c.signatures), DKG_TRANSCRIPT);
    CHECK_OK(pl_dkg_review(&view, &faulty, &c.dealings));
    CHECK_ERR(cocktail_certify(signature, &view, &c.member_secret[0], &g.share[1]),
              THRESHOLD_SHARE);
    g.share[0].secret = g.share[1].secret;
    CHECK_ERR(cocktail_certify(signature, &view, &c.member_secret[0], &g.share[0]),
              THRESHOLD_SHARE);
    c.signatures[2] = pl_span(NULL, 0);
    CHECK_ERR(cocktail_finish(&g.key, &faulty, &view, c.signatures), DKG_CERTIFICATE);
    CHECK(faulty == pl_member(3));
}

TEST_MAIN()
