#include "ceremony.h"
#include "threshold/subkeys.h"

#include <string.h>

#define PLAINTEXT PL_LIT("four orders")

static struct pl_crypto *c;
static struct pl_subkeys vault[PL_MEMBERS_MAX];
static struct pl_blob_job job;
static uint8_t blob[2048], plaintext[64];
static size_t blob_bytes;
static uint8_t answer[PL_MEMBERS_MAX][PL_SUBKEYS_MAX * PL_WRAPPED_PART_BYTES];
static struct pl_span answers[PL_MEMBERS_MAX];
static pl_member_set faulty;

static void new_job(void)
{
    job = (struct pl_blob_job){.layout = vault[0].layout,
                               .binding = {.key_id = {7}, .context = PL_LIT("tenant")}};
}

static void start_wrap(unsigned k, unsigned n)
{
    const uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES] = {0};
    memset(vault, 0, sizeof(vault));
    for (unsigned m = 0; m < n; m++) {
        vault[m].member = m + 1;
        CHECK_OK(pl_subkey_layout(&vault[m].layout, k, n));
        for (unsigned i = 0; i < vault[m].layout.count; i++)
            if (vault[m].layout.holders[i] & pl_member(m + 1))
                for (unsigned b = 0; b < PL_SUBKEY_BYTES; b++)
                    vault[m].subkey[i][b] = (uint8_t)(i + b);
    }
    new_job();
    job.binding.version = 3;
    blob_bytes = pl_blob_overhead(&job.layout) + PLAINTEXT.n;
    CHECK_OK(pl_blob_wrap_start(c, &job, blob, PLAINTEXT, entropy));
}

static pl_err start_unwrap(void)
{
    new_job();
    return pl_blob_unwrap_start(c, &job, pl_span(blob, blob_bytes));
}

static pl_err ask(pl_member_set members, bool wrap)
{
    uint8_t bytes[sizeof(answer[0])];
    memset(answers, 0, sizeof(answers));
    PL_EACH_MEMBER(m, members) {
        struct pl_wr request = pl_wr_fixed(bytes, sizeof(bytes));
        struct pl_wr w = pl_wr_fixed(answer[m - 1], sizeof(answer[0]));
        (wrap ? pl_blob_wrap_request : pl_blob_unwrap_request)(&request, &job, m);
        PL_TRY((wrap ? pl_subkeys_wrap : pl_subkeys_unwrap)(c, &w, &vault[m - 1], &job.binding,
                                                            pl_wr_span(&request)));
        answers[m - 1] = pl_wr_span(&w);
    }
    return PL_OK;
}

static pl_err finish_wrap(void) { return pl_blob_wrap_finish(blob, &faulty, &job, answers); }

static pl_err finish_unwrap(void)
{
    memset(plaintext, 0, sizeof(plaintext));
    PL_TRY(pl_blob_unwrap_finish(c, plaintext, &faulty, &job, answers));
    CHECK_BYTES(pl_span(plaintext, PLAINTEXT.n), PLAINTEXT);
    return PL_OK;
}

static void wrap(unsigned k, unsigned n)
{
    start_wrap(k, n);
    CHECK_OK(ask(pl_members_all(n), true));
    CHECK_OK(finish_wrap());
    CHECK_OK(start_unwrap());
}

TEST(k_members_hold_all_subkeys_and_fewer_do_not)
{
    static const unsigned good[][3] = {{2, 3, 3}, {2, 4, 4}, {3, 5, 10}, {4, 6, 20}, {2, 16, 16}};
    static const unsigned bad[][2] = {{1, 3}, {3, 3}, {3, 7}, {2, 17}, {15, 16}};
    struct pl_subkey_layout layout;
    for (size_t t = 0; t < 5; t++) {
        bool right = true;
        CHECK_ERR(pl_subkey_layout(&layout, bad[t][0], bad[t][1]), SUBKEY_PARAMS);
        CHECK_OK(pl_subkey_layout(&layout, good[t][0], good[t][1]));
        for (pl_member_set set = 0; set <= pl_members_all(good[t][1]); set++) {
            unsigned held = 0;
            for (unsigned i = 0; i < layout.count; i++)
                held += (layout.holders[i] & set) != 0;
            right = right && (held == layout.count) == (pl_members_count(set) >= good[t][0]);
        }
        CHECK(right && layout.count == good[t][2]);
    }
}

TEST(wrapping_takes_k_plus_1_members_and_unwrapping_k)
{
    for (unsigned k = 2, n = 4; k <= 4; k += 2, n += 2)
        for (pl_member_set set = 0; set <= pl_members_all(n); set += k - 1) {
            const unsigned count = pl_members_count(set);
            start_wrap(k, n);
            CHECK_OK(ask(set, true));
            CHECK(pl_err_code(finish_wrap()) == (count > k ? PL_E_OK : PL_E_THRESHOLD_FEW));
            if (count <= k)
                wrap(k, n);
            CHECK_OK(start_unwrap());
            CHECK_OK(ask(set, false));
            CHECK(pl_err_code(finish_unwrap()) == (count >= k ? PL_E_OK : PL_E_THRESHOLD_FEW));
            CHECK(faulty == 0);
        }
}

/* Both digests were computed separately, with Python's cryptography package. */
TEST(the_formats_are_stable)
{
    uint8_t digest[PL_SHA256_BYTES];
    wrap(2, 3);
    CHECK_OK(pl_sha256_one(c, digest, pl_span(blob, blob_bytes)));
    CHECK_BYTES(PL_ARR(digest),
                test_hex("c05acd638d59d1f0c8de0e13c16714b52553a2766d6392197fc00377139a21b9"));
    CHECK_OK(pl_subkey_hash(c, digest, vault[1].subkey[0]));
    CHECK_BYTES(PL_ARR(digest),
                test_hex("d30daf9feb7fa0785ff12bf6b9719bb1f5897608a67d580075b622bd47d7067d"));
}

TEST(a_member_sees_only_the_parts_of_its_own_subkeys)
{
    uint8_t bytes[sizeof(job.part)];
    start_wrap(2, 4);
    for (unsigned m = 1; m <= 4; m++) {
        struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
        pl_blob_wrap_request(&w, &job, m);
        for (unsigned i = 0; i < 4; i++)
            CHECK((memmem(w.p, w.n, job.part[i], PL_KEY_PART_BYTES) == NULL) == (i == m - 1));
    }
}

TEST(a_wrongly_wrapped_part_never_enters_a_blob)
{
    start_wrap(2, 4);
    CHECK_OK(ask(0x7, true));
    answer[0][0] ^= 1;
    CHECK_ERR(finish_wrap(), THRESHOLD_FEW);
    CHECK_OK(ask(0xf, true));
    answer[0][0] ^= 1;
    CHECK(finish_wrap() == PL_OK && faulty == pl_member(1));
    CHECK_OK(ask(0xc, false));
    CHECK_OK(finish_unwrap());
    CHECK_OK(ask(0xf, true));
    answers[3].n--;
    CHECK(finish_wrap() == PL_OK && faulty == pl_member(4));

    start_wrap(2, 5);
    CHECK_OK(ask(0x1f, true));
    answer[1][0] ^= 1;
    answer[2][0] ^= 1;
    CHECK_ERR(finish_wrap(), THRESHOLD_PART);
}

TEST(a_wrongly_unwrapped_part_is_named_and_passed_over)
{
    wrap(2, 4);
    CHECK_OK(ask(0x3, false));
    answer[1][0] ^= 1;
    CHECK_ERR(finish_unwrap(), THRESHOLD_FEW);
    CHECK(faulty == pl_member(2));
    CHECK_OK(ask(0xf, false));
    answer[3][0] ^= 1;
    answers[1].n++;
    CHECK(finish_unwrap() == PL_OK && faulty == 0xa);
}

TEST(a_part_opens_only_with_its_binding)
{
    wrap(2, 3);
    for (unsigned change = 0; change < 5; change++) {
        CHECK_OK(start_unwrap());
        job.binding.key_id[0] ^= change == 0;
        job.binding.version += change == 1;
        job.binding.context.n -= change == 2;
        job.binding.commitment[0] ^= change == 3;
        job.binding.digest[0] ^= change == 4;
        CHECK_ERR(ask(0x1, false), BLOB_CONTEXT);
    }
}

TEST(a_refused_request_releases_no_part)
{
    uint8_t bytes[2 * PL_WRAPPED_PART_BYTES + 1] = {0}, out[2 * PL_KEY_PART_BYTES] = {0};
    struct pl_wr request = pl_wr_fixed(bytes, sizeof(bytes)), w = pl_wr_fixed(out, sizeof(out));
    wrap(2, 3);
    pl_blob_unwrap_request(&request, &job, 1);
    CHECK_ERR(pl_subkeys_unwrap(c, &w, vault, &job.binding, PL_ARR(bytes)), TRAILING);
    CHECK_ERR(pl_subkeys_unwrap(c, &w, vault, &job.binding, pl_span(bytes, 60)), TRUNCATED);
    bytes[60] ^= 1;
    CHECK_ERR(pl_subkeys_unwrap(c, &w, vault, &job.binding, pl_wr_span(&request)), BLOB_CONTEXT);
    CHECK(w.n == 0 && pl_span_zero(PL_ARR(out)));
}

TEST(the_right_to_unwrap_does_not_forge_a_blob)
{
    const uint8_t same_entropy[PL_THRESHOLD_ENTROPY_BYTES] = {0};
    uint8_t wrapped[3 * PL_WRAPPED_PART_BYTES];
    wrap(2, 3);
    const size_t at = (size_t)(job.wrapped.p - blob);
    memcpy(wrapped, job.wrapped.p, sizeof(wrapped));
    /* Another plaintext under the same data key, with the original's wrapped parts */
    CHECK_OK(pl_blob_wrap_start(c, &job, blob, PL_LIT("nine orders"), same_entropy));
    memcpy(blob + at, wrapped, sizeof(wrapped));
    CHECK_OK(start_unwrap());
    for (unsigned m = 1; m <= 3; m++)
        CHECK_ERR(ask(pl_member(m), false), BLOB_CONTEXT);
}

TEST(no_altered_or_truncated_blob_opens)
{
    wrap(2, 3);
    for (size_t i = 0; i < blob_bytes; i++) {
        blob[i] ^= 1;
        CHECK(start_unwrap() != PL_OK || pl_err_code(ask(0x3, false)) == PL_E_BLOB_CONTEXT);
        blob[i] ^= 1;
    }
    blob_bytes = pl_blob_overhead(&job.layout) - 1;
    CHECK_ERR(start_unwrap(), BLOB_FORMAT);
}

TEST(prepared_subkeys_give_the_same_parts_also_after_a_refusal)
{
    start_wrap(2, 3);
    pl_subkeys_prepare(c, &vault[0]);
    for (unsigned i = 0; i < 2; i++) {
        CHECK_OK(ask(0x7, true));
        CHECK_OK(finish_wrap());
    }
    CHECK_OK(start_unwrap());
    job.binding.context = PL_LIT("other");
    CHECK_ERR(ask(0x1, false), BLOB_CONTEXT);
    CHECK_OK(start_unwrap());
    CHECK_OK(ask(0x3, false));
    CHECK_OK(finish_unwrap());
    pl_subkeys_release(&vault[0]);
}

int main(int argc, char **argv)
{
    PL_ASSERT(pl_crypto_new(&c) == PL_OK);
    const int status = test_main(argc, argv);
    pl_crypto_free(c);
    return status;
}
