/* The arithmetic of threshold P-256 on one set of secrets after another, for trace_ecdsa.py.
 *
 *     ct_ecdsa prepare      writes the samples to standard output
 *     ct_ecdsa run [plain]  reads them, and runs each in a child, so that all begin with one heap
 *
 * Memcheck cannot judge this code, because OpenSSL branches on a secret's top word being zero or
 * equal to that of q, which is negligible. Instead, all samples must give the same trace.
 *
 * Sums and multiples of public points may take any time. `prepare` records their results, and `run`
 * replays them. Nothing else is left out. */
#include "crypto/internal.h"
#include "threshold/ecdsa.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <valgrind/valgrind.h>

#define MUST(call) PL_ASSERT((call) == PL_OK)
/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are parts of declarations. */
#define WRAP(type, name, parameters)                                                               \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters
/* NOLINTEND(bugprone-macro-parentheses) */

enum { MEMBERS = 4, SAMPLES = 8, ZEROS_MAX = 6, PUBLIC_POINTS_MAX = 16 };
static const unsigned signers[PL_ECDSA_SIGNERS] = {1, 3, 4};
enum { TRACED = 1 }; /* the position of the signer that has a positive and a negative factor */

static struct sample {
    uint8_t mask[PL_SHA256_BYTES]; /* clears the first bytes of each secret and each HMAC */
    struct pl_p256_scalar secret[PL_ECDSA_SIGNERS][MEMBERS]; /* a share, and then pair keys */
    struct pl_ecdsa_points key;
    struct pl_ecdsa_request request;
    struct pl_ecdsa_relayed relayed, wrongly_tagged;
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES], agreed[PL_X25519_BYTES];
    struct pl_ecdsa_share sum;
    struct pl_p256_point public_points[PUBLIC_POINTS_MAX];
} sample;

static struct pl_crypto crypto; /* only its group is used, and the rest is slow to trace */
static size_t public_points;
static bool is_replaying, loads_plainly, has_short_coordinate;

/* ---- What the product calls ----------------------------------------------------------------- */

static void clear_first_bytes(uint8_t secret[static sizeof(sample.mask)])
{
    for (size_t i = 0; i < sizeof(sample.mask); i++)
        secret[i] &= sample.mask[i];
}

/* All pieces and slopes come from here. */
WRAP(pl_err, pl_hmac,
     (struct pl_crypto * c, uint8_t *out, struct pl_span key, const struct pl_span *parts,
      size_t n))
{
    PL_TRY(__real_pl_hmac(c, out, key, parts, n));
    clear_first_bytes(out);
    return PL_OK;
}

static struct pl_p256_point *next_public_point(void)
{
    return &sample.public_points[public_points++ % PUBLIC_POINTS_MAX];
}

WRAP(pl_err, pl_p256_point_sum_vartime,
     (struct pl_p256_math * m, struct pl_p256_point *out, const struct pl_p256_point *points,
      size_t n))
{
    struct pl_p256_point *result = next_public_point();
    if (!is_replaying)
        PL_TRY(__real_pl_p256_point_sum_vartime(m, result, points, n));
    *out = *result;
    return PL_OK;
}

/* The factor becomes part of the trace, which therefore shows it if that is a secret. */
WRAP(pl_err, pl_p256_point_mul_vartime,
     (struct pl_p256_math * m, struct pl_p256_point *out, const struct pl_p256_scalar *a,
      const struct pl_p256_point *point))
{
    static volatile uint8_t shown[UINT8_MAX + 1];
    struct pl_p256_point *result = next_public_point();
    for (size_t i = 0; i < sizeof(a->bytes); i++)
        shown[a->bytes[i]]++;
    if (!is_replaying)
        PL_TRY(__real_pl_p256_point_mul_vartime(m, result, a, point));
    *out = *result;
    return PL_OK;
}

/* OpenSSL pads a public coordinate that begins with zero, so `prepare` avoids those. */
WRAP(pl_err, pl_p256_point_base,
     (struct pl_p256_math * m, struct pl_p256_point *out, const struct pl_p256_scalar *a))
{
    PL_TRY(__real_pl_p256_point_base(m, out, a));
    if (!is_replaying)
        has_short_coordinate |= out->bytes[0] == 0 || out->bytes[PL_P256_PRIV_BYTES] == 0;
    return PL_OK;
}

/* With `plain`, these two undo the padding of a scalar. The test must notice that. */
WRAP(BIGNUM *, BN_bin2bn, (const uint8_t *bytes, int n, BIGNUM *out))
{
    const int skipped = loads_plainly && n == 1 + PL_P256_PRIV_BYTES;
    return __real_BN_bin2bn(bytes + skipped, n - skipped, out);
}

WRAP(int, BN_mask_bits, (BIGNUM * number, int bits))
{
    return loads_plainly ? 1 : __real_BN_mask_bits(number, bits);
}

/* ---- What is traced ------------------------------------------------------------------------- */

/* Writes a line into this process's trace. */
static void begin_section(const char *line) { VALGRIND_PRINTF("%s", line); }

static struct pl_ecdsa_member member_at(size_t at)
{
    static const uint8_t origin[PL_SHA256_BYTES];
    return (struct pl_ecdsa_member){.number = signers[at],
                                    .present = MEMBERS,
                                    .origin = origin,
                                    .version = 1,
                                    .points = pl_span(&sample.key, sizeof(sample.key)),
                                    .secret = PL_ARR(sample.secret[at])};
}

static void sign(void)
{
    const struct pl_ecdsa_member member = member_at(TRACED);
    struct pl_ecdsa_tagged_points points;
    struct pl_ecdsa_part part;
    begin_section("@round 2\n");
    MUST(pl_ecdsa_tag_points(&crypto, &points, &member, &sample.request));
    begin_section("@round 3\n");
    MUST(pl_ecdsa_sign_part(&crypto, &part, &member, &sample.request, &sample.relayed));
    begin_section("@a wrong tag\n");
    PL_ASSERT(pl_err_code(pl_ecdsa_sign_part(&crypto, &part, &member, &sample.request,
                                             &sample.wrongly_tagged)) == PL_E_THRESHOLD_TAG);
}

/* The traced signer deals its share in a reshare, and member 2 receives that. */
static void reshare(void)
{
    PL_P256_MATH(m);
    struct pl_ecdsa_line line;
    struct pl_ecdsa_share dealt;
    uint8_t pair_key[PL_ECDSA_PAIR_KEY_BYTES];
    begin_section("@the dealer\n");
    MUST(pl_p256_math_begin(&m, &crypto));
    MUST(pl_ecdsa_line_of_key(m, &line, sample.secret[TRACED][0].bytes, sample.entropy));
    MUST(pl_ecdsa_line_points(m, &dealt.points, &line));
    MUST(pl_ecdsa_line_share(m, &dealt.secret, &line, 2));
    begin_section("@the receiver\n");
    struct pl_ecdsa_share sum = sample.sum;
    MUST(pl_ecdsa_share_check(m, &dealt, 2));
    MUST(pl_ecdsa_share_weigh(m, &dealt, &sample.key, pl_members_all(MEMBERS), signers[TRACED]));
    MUST(pl_ecdsa_share_add(m, &sum, &dealt));
    MUST(pl_ecdsa_pair_key(pair_key, sample.agreed, sample.request.digest, 1, 2, 3));
}

static void work(void)
{
    public_points = 0;
    sign();
    reshare();
    begin_section("@\n");
    PL_ASSERT(public_points <= PUBLIC_POINTS_MAX);
}

/* ---- The samples ---------------------------------------------------------------------------- */

static void generate(uint8_t out[static PL_SHA256_BYTES])
{
    static uint32_t counter;
    counter++;
    MUST(pl_sha256_one(NULL, out, pl_span(&counter, sizeof(counter))));
    clear_first_bytes(out);
}

/* With `run`, the last 24 bytes of the traced share are all that byte. */
static void share_key(const uint8_t *run)
{
    PL_P256_MATH(m);
    struct pl_p256_scalar share, lowered;
    struct pl_ecdsa_line line;
    MUST(pl_p256_math_begin(&m, &crypto));
    generate(share.bytes);
    if (run)
        memset(share.bytes + 8, *run, sizeof(share.bytes) - 8);
    generate(line.coefficient[1].bytes);
    MUST(pl_p256_scalar_times(m, &lowered, &line.coefficient[1], -(int)signers[TRACED]));
    MUST(pl_p256_scalar_add(m, &line.coefficient[0], &share, &lowered));
    MUST(pl_ecdsa_line_points(m, &sample.key, &line));
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
        MUST(pl_ecdsa_line_share(m, &sample.secret[at][0], &line, signers[at]));
    sample.sum = (struct pl_ecdsa_share){sample.key, line.coefficient[1]};
}

static void share_pair_keys(void)
{
    for (size_t high = 1; high < PL_ECDSA_SIGNERS; high++)
        for (size_t low = 0; low < high; low++) {
            generate(sample.secret[high][signers[low]].bytes);
            sample.secret[low][signers[high] - 1] = sample.secret[high][signers[low]];
        }
}

static void relay_points(size_t wrong_byte)
{
    struct pl_ecdsa_tagged_points answers[PL_ECDSA_SIGNERS];
    struct pl_ecdsa_relay relay;
    pl_member_set suspects;
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
        sample.request.signers |= pl_member(signers[at]);
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
        const struct pl_ecdsa_member member = member_at(at);
        MUST(pl_ecdsa_tag_points(&crypto, &answers[at], &member, &sample.request));
    }
    MUST(pl_ecdsa_relay_points(&crypto, &relay, &suspects, sample.request.signers, answers));
    sample.relayed = sample.wrongly_tagged = relay.to[TRACED];
    sample.wrongly_tagged.tag[wrong_byte / PL_ECDSA_TAG_BYTES][wrong_byte % PL_ECDSA_TAG_BYTES]++;
}

/* The secrets of sample i begin with i zero bytes, but never with a whole word of them. */
static void prepare(size_t i)
{
    static const uint8_t runs[] = {0x00, 0xff};
    const size_t zeros = i % (ZEROS_MAX + 1);
    do {
        sample = (struct sample){.request.digest = {1}};
        memset(sample.mask + zeros, 0xff, sizeof(sample.mask) - zeros);
        generate(sample.entropy);
        generate(sample.agreed);
        share_key(i % 3 == 1 ? &runs[i % 2] : NULL);
        share_pair_keys();
        relay_points(i * 9);
        has_short_coordinate = false;
        work();
    } while (has_short_coordinate);
    PL_ASSERT(write(STDOUT_FILENO, &sample, sizeof(sample)) == sizeof(sample));
}

static void run_in_child(void)
{
    int status;
    const pid_t child = fork();
    if (child == 0) {
        work();
        _exit(0);
    }
    PL_ASSERT(waitpid(child, &status, 0) == child && status == 0);
}

int main(int argc, char **argv)
{
    PL_ASSERT(argc >= 2 && pl_p256_group(&crypto));
    is_replaying = strcmp(argv[1], "run") == 0;
    loads_plainly = argc > 2;
    for (size_t i = 0; !is_replaying && i < SAMPLES; i++)
        prepare(i);
    while (is_replaying && read(STDIN_FILENO, &sample, sizeof(sample)) == sizeof(sample))
        run_in_child();
    return 0;
}
