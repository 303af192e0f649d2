/* What the members and the client of a threshold P-256 key receive, behind the signatures and boxes
 * that fuzz_ceremony.c reaches. */
#include "ecdsa_messages.h"

#include "threshold/ecdsa.h"

#include <string.h>

static struct pl_crypto *crypto;
static struct pl_ecdsa_points key;
static struct pl_p256_scalar secret[PL_ECDSA_SIGNERS][PL_ECDSA_SIGNERS];
static struct pl_ecdsa_member member[PL_ECDSA_SIGNERS];
static struct pl_ecdsa_tagged_points points[PL_ECDSA_SIGNERS];
static struct pl_ecdsa_part parts[PL_ECDSA_SIGNERS];
static struct pl_ecdsa_relay relay;
static struct pl_ecdsa_share dealt; /* by member 1 to member 2, in a reshare */
static const struct pl_ecdsa_request request = {.digest = {1}, .signers = 0x7};

static void deal(void)
{
    static const uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES] = {1};
    PL_P256_MATH(m);
    struct pl_ecdsa_line line;
    FUZZ_CHECK(pl_p256_math_begin(&m, crypto) == PL_OK);
    FUZZ_CHECK(pl_ecdsa_line_of_key(m, &line, entropy, entropy) == PL_OK);
    FUZZ_CHECK(pl_ecdsa_line_points(m, &key, &line) == PL_OK);
    for (unsigned i = 0; i < PL_ECDSA_SIGNERS; i++) {
        FUZZ_CHECK(pl_ecdsa_line_share(m, &secret[i][0], &line, i + 1) == PL_OK);
        for (unsigned j = 0, place = 1; j < PL_ECDSA_SIGNERS; j++)
            if (j != i)
                secret[i][place++].bytes[0] = (uint8_t)(i + j); /* their pair key */
        member[i] = (struct pl_ecdsa_member){.number = i + 1,
                                             .present = PL_ECDSA_SIGNERS,
                                             .origin = entropy,
                                             .version = 1,
                                             .points = pl_span(&key, sizeof(key)),
                                             .secret = PL_ARR(secret[i])};
    }
    line.coefficient[0] = secret[0][0];
    FUZZ_CHECK(pl_ecdsa_line_points(m, &dealt.points, &line) == PL_OK);
    FUZZ_CHECK(pl_ecdsa_line_share(m, &dealt.secret, &line, 2) == PL_OK);
}

static void set_up(void)
{
    pl_member_set suspects;
    FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    deal();
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
        FUZZ_CHECK(pl_ecdsa_tag_points(crypto, &points[at], &member[at], &request) == PL_OK);
    FUZZ_CHECK(pl_ecdsa_relay_points(crypto, &relay, &suspects, request.signers, points) == PL_OK);
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
        FUZZ_CHECK(pl_ecdsa_sign_part(crypto, &parts[at], &member[at], &request, &relay.to[at]) ==
                   PL_OK);
}

/* Returns whether the message has changed. */
static bool alter(void *message, size_t n, struct pl_span in)
{
    const struct pl_span used = pl_span(in.p, in.n < n ? in.n : n);
    for (size_t i = 0; i < used.n; i++)
        ((uint8_t *)message)[i] ^= used.p[i];
    return !pl_span_zero(used);
}

static void read_share(struct pl_span in)
{
    PL_P256_MATH(m);
    struct pl_ecdsa_share share = dealt, sum = dealt;
    const bool changed = alter(&share, sizeof(share), in);
    FUZZ_CHECK(pl_p256_math_begin(&m, crypto) == PL_OK);
    const pl_err e = pl_ecdsa_share_check(m, &share, 2);
    FUZZ_CHECK(pl_err_code(e) == (changed ? PL_E_DKG_SHARE : PL_E_OK));
    if (changed)
        return;
    FUZZ_CHECK(pl_ecdsa_share_weigh(m, &share, &key, request.signers, 1) == PL_OK);
    FUZZ_CHECK(pl_ecdsa_share_add(m, &sum, &share) == PL_OK);
    FUZZ_CHECK(pl_ecdsa_share_check(m, &sum, 2) == PL_OK);
}

/* Member 1 answers no request but the one that the others have tagged. */
static void read_round_three(struct pl_span in)
{
    struct {
        struct pl_ecdsa_relayed relayed;
        struct pl_ecdsa_request request;
    } got = {relay.to[0], request};
    struct pl_ecdsa_part part;
    const bool changed = alter(&got, sizeof(got), in);
    const enum pl_code code =
        pl_err_code(pl_ecdsa_sign_part(crypto, &part, &member[0], &got.request, &got.relayed));
    if (changed)
        FUZZ_CHECK((code == PL_E_THRESHOLD_TAG || code == PL_E_THRESHOLD_SIGNERS) &&
                   pl_span_zero(pl_span(&part, sizeof(part))));
    else
        FUZZ_CHECK(code == PL_E_OK && memcmp(&part, &parts[0], sizeof(part)) == 0);
}

/* The client never finds another r, and its suspects include a signer whose answer has changed. */
static void read_points(struct pl_span in)
{
    struct pl_ecdsa_tagged_points got[PL_ECDSA_SIGNERS];
    struct pl_ecdsa_relay result;
    pl_member_set suspects = 0, changed = 0;
    memcpy(got, points, sizeof(got));
    alter(got, sizeof(got), in);
    for (unsigned at = 0; at < PL_ECDSA_SIGNERS; at++)
        if (memcmp(&got[at], &points[at], sizeof(*got)) != 0)
            changed |= pl_member(at + 1);
    const pl_err e = pl_ecdsa_relay_points(crypto, &result, &suspects, request.signers, got);
    if (e != PL_OK)
        FUZZ_CHECK(pl_err_code(e) == PL_E_THRESHOLD_PART && (suspects & changed));
    else if (pl_members_count(changed) < 2)
        FUZZ_CHECK(memcmp(&result.r, &relay.r, sizeof(relay.r)) == 0);
}

/* The public key also comes from the members' answers. */
static void read_parts(struct pl_span in)
{
    struct {
        struct pl_ecdsa_part parts[PL_ECDSA_SIGNERS];
        struct pl_p256_point key;
    } got = {{parts[0], parts[1], parts[2]}, key.point[0]};
    uint8_t signature[PL_P256_SIG_BYTES];
    const bool changed = alter(&got, sizeof(got), in);
    const pl_err e =
        pl_ecdsa_combine(crypto, signature, got.key.bytes, &request, &relay.r, got.parts);
    if (e == PL_OK)
        FUZZ_CHECK(pl_p256_verify(crypto, key.point[0].bytes, request.digest, signature) == PL_OK);
    else
        FUZZ_CHECK(changed && pl_err_code(e) == PL_E_THRESHOLD_PART);
}

int fuzz_ecdsa_message(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'s', read_share}, {'r', read_round_three}, {'p', read_points}, {'u', read_parts}, {0}};
    if (!crypto)
        set_up();
    return fuzz_one_of(parsers, data, size);
}
