/* The client's side of subkeys.h. */
#include "threshold/internal.h"
#include "threshold/subkeys.h"

#include <string.h>

#define MAGIC PL_LIT("PLT\x01")
enum { HEADER_BYTES = 9 };

static size_t wrapped_at(const struct pl_subkey_layout *layout)
{
    return HEADER_BYTES + (size_t)layout->count * PL_SHA256_BYTES;
}

static size_t ciphertext_at(const struct pl_subkey_layout *layout)
{
    return wrapped_at(layout) + (size_t)layout->count * PL_WRAPPED_PART_BYTES;
}

size_t pl_blob_overhead(const struct pl_subkey_layout *layout)
{
    return ciphertext_at(layout) + PL_GCM_TAG_BYTES;
}

/* A data key encrypts one plaintext, so the IV is constant. */
static pl_err run_gcm(struct pl_crypto *c, uint8_t *out, const struct pl_blob_job *job,
                      struct pl_span in, bool encrypt)
{
    PL_CLEAR_STACK_ON_RETURN;
    uint8_t key[PL_AES_KEY_BYTES] = {0};
    const uint8_t iv[PL_GCM_IV_BYTES] = {0};
    const struct pl_gcm_params params = {
        .key = key, .iv = PL_ARR(iv), .aad = {job->binding.context}};
    for (unsigned i = 0; i < job->layout.count; i++)
        for (size_t b = 0; b < sizeof(key); b++)
            key[b] ^= job->part[i][b];
    const pl_err e = (encrypt ? pl_gcm_encrypt : pl_gcm_decrypt)(c, out, &params, in);
    pl_wipe(key, sizeof(key));
    return e;
}

pl_err pl_blob_unwrap_start(struct pl_crypto *c, struct pl_blob_job *job, struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    const size_t count = job->layout.count;
    PL_ASSERT(count > 0);
    PL_REQUIRE(blob.n >= pl_blob_overhead(&job->layout), BLOB_FORMAT);
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&r, MAGIC.n), MAGIC), BLOB_FORMAT);
    job->binding.version = pl_rd_be32(&r);
    PL_REQUIRE(pl_rd_u8(&r) == count, BLOB_FORMAT);
    job->hashes = pl_rd_bytes(&r, count * PL_SHA256_BYTES);
    job->wrapped = pl_rd_bytes(&r, count * PL_WRAPPED_PART_BYTES);
    job->ciphertext = pl_rd_bytes(&r, pl_rd_left(&r));
    PL_TRY(pl_sha256_one(c, job->binding.commitment, job->hashes));
    return pl_sha256_one(c, job->binding.digest, job->ciphertext);
}

pl_err pl_blob_wrap_start(struct pl_crypto *c, struct pl_blob_job *job, uint8_t *blob,
                          struct pl_span plaintext,
                          const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    const size_t count = job->layout.count;
    struct pl_wr w = pl_wr_fixed(blob, ciphertext_at(&job->layout));
    PL_ASSERT(count > 0);
    PL_TRY(pl_hkdf(c, (uint8_t *)job->part, count * PL_KEY_PART_BYTES,
                   pl_span(entropy, PL_THRESHOLD_ENTROPY_BYTES), PL_LIT(""),
                   PL_LIT("pleiad data key 1")));
    pl_wr_bytes(&w, MAGIC);
    pl_wr_be32(&w, job->binding.version);
    pl_wr_u8(&w, (uint8_t)count);
    for (size_t i = 0; i < count; i++)
        PL_TRY(pl_sha256_one(c, pl_wr_take(&w, PL_SHA256_BYTES), PL_ARR(job->part[i])));
    pl_wr_zeros(&w, count * PL_WRAPPED_PART_BYTES);
    PL_TRY(run_gcm(c, blob + w.n, job, plaintext, true));
    /* The binding is the one that a reader will compute. */
    return pl_blob_unwrap_start(c, job,
                                pl_span(blob, pl_blob_overhead(&job->layout) + plaintext.n));
}

static bool holds(const struct pl_subkey_layout *layout, unsigned member, unsigned subkey)
{
    return (layout->holders[subkey] & pl_member(member)) != 0;
}

static void write_held(struct pl_wr *out, const struct pl_subkey_layout *layout, unsigned member,
                       struct pl_span all, size_t size)
{
    PL_ASSERT(member >= 1 && member <= PL_MEMBERS_MAX);
    for (unsigned i = 0; i < layout->count; i++)
        if (holds(layout, member, i))
            pl_wr_bytes(out, pl_span_sub(all, i * size, size));
}

void pl_blob_wrap_request(struct pl_wr *out, const struct pl_blob_job *job, unsigned member)
{
    write_held(out, &job->layout, member, PL_ARR(job->part), PL_KEY_PART_BYTES);
}

void pl_blob_unwrap_request(struct pl_wr *out, const struct pl_blob_job *job, unsigned member)
{
    write_held(out, &job->layout, member, job->wrapped, PL_WRAPPED_PART_BYTES);
}

/* The answers, by subkey. */
struct sorted {
    pl_member_set answered[PL_SUBKEYS_MAX];
    const uint8_t *part[PL_SUBKEYS_MAX][PL_MEMBERS_MAX];
};

/* Returns the members whose answer has the wrong length, and leaves those answers out. */
static pl_member_set sort_answers(struct sorted *out, const struct pl_subkey_layout *layout,
                                  const struct pl_span *answers, size_t size)
{
    pl_member_set malformed = 0;
    memset(out, 0, sizeof(*out));
    for (unsigned m = 1; m <= PL_MEMBERS_MAX; m++) {
        struct pl_rd r = pl_rd(answers[m - 1]);
        if (answers[m - 1].n == 0)
            continue;
        for (unsigned i = 0; i < layout->count; i++)
            if (holds(layout, m, i)) {
                out->part[i][m - 1] = pl_rd_bytes(&r, size).p;
                out->answered[i] |= pl_member(m);
            }
        if (pl_rd_end(&r) != PL_OK)
            malformed |= pl_member(m);
    }
    for (unsigned i = 0; i < layout->count; i++)
        out->answered[i] &= ~malformed;
    return malformed;
}

/* Copies the wrapped part on which two holders agree. */
static pl_err agree(uint8_t *out, pl_member_set *faulty, pl_member_set answered,
                    const uint8_t *const *part)
{
    pl_member_set agreeing = 0;
    PL_EACH_MEMBER(m, answered) {
        pl_member_set same = 0;
        PL_EACH_MEMBER(other, answered)
            if (memcmp(part[m - 1], part[other - 1], PL_WRAPPED_PART_BYTES) == 0)
                same |= pl_member(other);
        if (same == pl_member(m))
            continue;
        PL_REQUIRE(!agreeing || agreeing == same, THRESHOLD_PART);
        agreeing = same;
        memcpy(out, part[m - 1], PL_WRAPPED_PART_BYTES);
    }
    PL_REQUIRE(agreeing, THRESHOLD_FEW);
    *faulty |= answered & ~agreeing;
    return PL_OK;
}

pl_err pl_blob_wrap_finish(uint8_t *blob, pl_member_set *faulty, const struct pl_blob_job *job,
                           const struct pl_span answers[static PL_MEMBERS_MAX])
{
    struct sorted s;
    uint8_t *wrapped = blob + wrapped_at(&job->layout);
    struct pl_wr version = pl_wr_fixed(blob + MAGIC.n, sizeof(uint32_t));
    PL_ASSERT(wrapped == job->wrapped.p);
    pl_wr_be32(&version, job->binding.version);
    *faulty = sort_answers(&s, &job->layout, answers, PL_WRAPPED_PART_BYTES);
    for (size_t i = 0; i < job->layout.count; i++)
        PL_TRY(agree(wrapped + i * PL_WRAPPED_PART_BYTES, faulty, s.answered[i], s.part[i]));
    return PL_OK;
}

pl_err pl_blob_unwrap_finish(struct pl_crypto *c, uint8_t *plaintext, pl_member_set *faulty,
                             struct pl_blob_job *job,
                             const struct pl_span answers[static PL_MEMBERS_MAX])
{
    PL_CLEAR_STACK_ON_RETURN;
    struct sorted s;
    bool complete = true;
    *faulty = sort_answers(&s, &job->layout, answers, PL_KEY_PART_BYTES);
    for (size_t i = 0; i < job->layout.count; i++) {
        pl_member_set wrong = 0;
        PL_EACH_MEMBER(m, s.answered[i]) {
            uint8_t hash[PL_SHA256_BYTES];
            PL_TRY(pl_sha256_one(c, hash, pl_span(s.part[i][m - 1], PL_KEY_PART_BYTES)));
            pl_ct_declassify(hash, sizeof(hash)); /* the blob contains it */
            if (memcmp(hash, job->hashes.p + i * sizeof(hash), sizeof(hash)) == 0)
                memcpy(job->part[i], s.part[i][m - 1], PL_KEY_PART_BYTES);
            else
                wrong |= pl_member(m);
        }
        *faulty |= wrong;
        complete = complete && wrong != s.answered[i];
    }
    PL_REQUIRE(complete, THRESHOLD_FEW);
    const pl_err e = run_gcm(c, plaintext, job, job->ciphertext, false);
    return pl_err_code(e) == PL_E_DECRYPT ? PL_FAIL(BLOB_CONTEXT) : e;
}
