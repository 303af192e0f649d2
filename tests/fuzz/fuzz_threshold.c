/* What the members and the client of a threshold Ed25519 or X25519 key receive. The first byte
 * selects an encoded key, a signing request, a dealing, a peer's key, or a part of a shared secret.
 * The seeds are valid for the fixed sharing and ceremony below. A letter selects a message of a
 * P-256 key instead. */
#include "ecdsa_messages.h"

#include "threshold/agree.h"
#include "threshold/dealing.h"
#include "threshold/frost.h"

#include <string.h>

static struct pl_threshold_key key;
static struct pl_threshold_share share[3];
static struct pl_frost_nonce first_nonce;
static struct pl_dkg ceremony;
static struct pl_scalar secret[2];
static enum pl_point_check point_check;

static void set_up(void)
{
    struct pl_dkg_terms terms = {.session = PL_LIT("fuzz"), .k = 2, .n = 2, .payload_bytes = 1};
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES] = {0};
    FUZZ_CHECK(pl_threshold_deal(&key, share, 2, 3, entropy, entropy) == PL_OK);
    FUZZ_CHECK(pl_edwards_self_test(&point_check) == PL_OK);
    pl_frost_commit(&first_nonce, &share[0], entropy);
    for (uint8_t i = 0; i < 2; i++) {
        struct pl_point public_key;
        entropy[0] = i;
        pl_dkg_ceremony_key(&secret[i], &public_key, entropy);
        memcpy(terms.member_key[i], &public_key, sizeof(public_key));
    }
    FUZZ_CHECK(pl_dkg_start(&ceremony, &terms) == PL_OK);
}

static void read_key(struct pl_span in)
{
    uint8_t bytes[PL_THRESHOLD_KEY_MAX];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    struct pl_threshold_key got;
    if (pl_threshold_key_read(&got, in) != PL_OK)
        return;
    pl_threshold_key_write(&w, &got);
    FUZZ_CHECK(got.k >= 2 && got.k <= got.n && pl_span_eq(pl_wr_span(&w), in));
}

/* The input is be32(signers) || commitments. Member 1 alone answers. */
static void sign(struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct pl_frost_request request = {.signers = pl_rd_be32(&r), .message = PL_LIT("fuzz")};
    struct pl_frost_nonce nonce = first_nonce;
    struct pl_frost_answer answer, quick;
    uint8_t signature[PL_ED25519_SIG_BYTES];
    const struct pl_span answers[PL_MEMBERS_MAX] = {PL_ARR(answer.share)};
    pl_member_set faulty;
    request.commitments = pl_rd_bytes(&r, pl_rd_left(&r));
    const pl_err e = pl_frost_sign(&answer, &nonce, &key, &share[0], &request, PL_POINT_CHECK_OWN);
    FUZZ_CHECK(!nonce.unused);
    nonce = first_nonce;
    FUZZ_CHECK(pl_err_code(pl_frost_sign(&quick, &nonce, &key, &share[0], &request, point_check)) ==
               pl_err_code(e));
    FUZZ_CHECK(memcmp(&quick, &answer, sizeof(answer)) == 0);
    if (e != PL_OK)
        return;
    FUZZ_CHECK(memcmp(request.commitments.p, first_nonce.commitment, PL_FROST_COMMITMENT_BYTES) ==
               0);
    FUZZ_CHECK(pl_frost_aggregate(signature, &faulty, &key, &request, answers) != PL_OK);
    FUZZ_CHECK(faulty == (request.signers & ~pl_member(1)));
}

static void open_dealing(struct pl_span in)
{
    struct pl_dealing dealing;
    struct pl_dkg_received got = {.share.member = 2};
    if (pl_dealing_read(&dealing, &ceremony, in) != PL_OK)
        return;
    FUZZ_CHECK(in.n == pl_dkg_dealing_bytes(&ceremony));
    const pl_err e = pl_dealing_open(&got, &ceremony, &secret[1], 1, &dealing);
    FUZZ_CHECK(e == PL_OK ? got.payload[0][0] == 'b' : pl_err_code(e) == PL_E_DKG_SHARE);
}

/* Member 2 sends `forged` unless that is NULL. A result must be that of the whole key. */
static void agree(struct pl_span peer_key, const struct pl_span *forged)
{
    const uint8_t zeros[PL_THRESHOLD_ENTROPY_BYTES] = {0};
    uint8_t part[2][PL_AGREE_PART_BYTES] = {{0}}, whole[PL_SHA512_BYTES];
    uint8_t got[PL_X25519_BYTES], want[PL_X25519_BYTES];
    const struct pl_agree_parts parts = {0x3,
                                         {PL_ARR(part[0]), forged ? *forged : PL_ARR(part[1])}};
    struct pl_point peer;
    pl_member_set faulty;
    if (pl_point_of_peer(&peer, peer_key) != PL_OK)
        return;
    for (size_t i = 0; i < (forged ? 1 : 2); i++)
        pl_agree_part(part[i], &key, &share[i], &peer, zeros);
    if (pl_agree_combine(got, &faulty, &key, &peer, &parts) != PL_OK) {
        FUZZ_CHECK(forged && faulty == pl_member(2));
        return;
    }
    pl_edwards_hash(whole, &(struct pl_span){zeros, PL_ED25519_SEED_BYTES}, 1);
    FUZZ_CHECK(pl_x25519(want, whole, peer_key.p) == PL_OK && memcmp(got, want, sizeof(got)) == 0);
}

static void read_peer(struct pl_span in) { agree(in, NULL); }

static void read_part(struct pl_span in)
{
    const uint8_t base_point[PL_X25519_BYTES] = {9};
    agree(PL_ARR(base_point), &in);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const readers[])(struct pl_span) = {read_key, sign, open_dealing, read_peer,
                                                      read_part};
    if (key.k == 0)
        set_up();
    if (size > 0 && data[0] < sizeof(readers) / sizeof(*readers))
        readers[data[0]](pl_span(data + 1, size - 1));
    return fuzz_ecdsa_message(data, size);
}
