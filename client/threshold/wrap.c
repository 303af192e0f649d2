/* Wrapping and unwrapping. The plaintext stays in this process, and each member sees only its parts
 * of the data key. A member's number is its position in the verified descriptor. */
#include "client/threshold/call.h"
#include "key/type.h"
#include "private/mounts.h"
#include "vault/records/kv_lock.h"

#include <stdlib.h>
#include <string.h>

size_t pl_hsm_key_blob_overhead(const struct pl_hsm_key *key)
{
    struct pl_subkey_layout layout;
    if (pl_subkey_layout(&layout, key->threshold, (unsigned)key->replicas + key->vacancies) !=
        PL_OK)
        return PL_BLOB_OVERHEAD;
    return pl_blob_overhead(&layout);
}

static pl_err new_job(struct pl_blob_job **out, const struct pl_hsm_key *key,
                      const struct pl_api_use *use)
{
    struct pl_blob_job *job = *out = calloc(1, sizeof(*job));
    PL_REQUIRE(job, NO_MEMORY);
    job->binding.context =
        pl_kv_is_key_name(key->name) ? pl_kv_without_pass(use->context) : use->context;
    return pl_subkey_layout(&job->layout, key->threshold, (unsigned)key->replicas + key->vacancies);
}

static void write_binding(struct pl_wr *w, const struct pl_blob_job *job)
{
    pl_wr_bytes(w, PL_ARR(job->binding.commitment));
    pl_wr_bytes(w, PL_ARR(job->binding.digest));
}

static void collect(struct pl_span out[static PL_MEMBERS_MAX], const struct joint *j,
                    const struct item *item, uint32_t version)
{
    for (size_t m = 0; m < PL_MEMBERS_MAX; m++) {
        const struct answer *a = m < pl_joint_members(j) ? pl_joint_answer(j, item, m) : NULL;
        out[m] = a && a->version == version ? a->data : (struct pl_span){0};
    }
}

/* ---- wrap ----------------------------------------------------------------------------------- */

static pl_err begin_wrap(struct joint *j, struct item *item)
{
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    const struct pl_span plaintext = item->use.data;
    item->use.has_data = false;
    PL_TRY(new_job(&item->job, j->located, &item->use));
    item->blob_n = pl_blob_overhead(&item->job->layout) + plaintext.n;
    PL_REQUIRE((item->blob = malloc(item->blob_n)), NO_MEMORY);
    pl_err e = pl_entropy(entropy, sizeof(entropy));
    if (e == PL_OK)
        e = pl_blob_wrap_start(j->crypto, item->job, item->blob, plaintext, entropy);
    pl_wipe(entropy, sizeof(entropy));
    return e;
}

static void write_wrap(struct pl_api_use *out, struct pl_wr *room, const struct joint *j,
                       const struct item *item, size_t m)
{
    const size_t from = room->n;
    (void)j;
    if (!item->blob) /* without memory, the request fails */
        return;
    write_binding(room, item->job);
    pl_blob_wrap_request(room, item->job, (unsigned)m + 1);
    out->has_parts = true;
    out->parts = pl_span(room->p + from, room->n - from);
}

static void decide_wrap(struct joint *j, struct item *item)
{
    struct pl_span answers[PL_MEMBERS_MAX];
    for (size_t m = 0; !item->result && m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        pl_member_set faulty = 0;
        if (!a)
            continue;
        item->job->binding.version = a->version;
        collect(answers, j, item, a->version);
        const pl_err e = pl_blob_wrap_finish(item->blob, &faulty, item->job, answers);
        if (e == PL_OK) {
            item->result = pl_result_new(pl_span(item->blob, item->blob_n), a->version);
            pl_joint_blame(j, faulty);
        } else if (pl_err_code(e) != PL_E_THRESHOLD_FEW) {
            item->result = pl_result_failed(e, "");
        }
    }
}

const struct joint_kind pl_joint_wrap = {
    .spare = 1, .begin = begin_wrap, .write = write_wrap, .decide = decide_wrap};

/* ---- unwrap --------------------------------------------------------------------------------- */

/* Replaces the blob in `use` by its version and a digest, which stands for it in approvals. */
static pl_err read_blob(struct pl_api_use *use, uint8_t digest[static PL_SHA256_BYTES],
                        struct pl_crypto *c, struct pl_blob_job *job)
{
    uint8_t binding[2 * PL_SHA256_BYTES];
    struct pl_wr w = pl_wr_fixed(binding, sizeof(binding));
    PL_TRY(pl_blob_unwrap_start(c, job, use->data));
    PL_REQUIRE(job->binding.version >= 1 && job->binding.version <= PL_LIMIT_THRESHOLD_VERSIONS &&
                   (!use->has_version || use->version == job->binding.version),
               KEY_VERSION);
    write_binding(&w, job);
    use->has_data = false;
    use->data = (struct pl_span){0};
    use->has_version = use->has_digest = true;
    use->version = job->binding.version;
    use->digest = pl_span(digest, PL_SHA256_BYTES);
    return pl_sha256_one(c, digest, pl_wr_span(&w));
}

static pl_err begin_unwrap(struct joint *j, struct item *item)
{
    PL_TRY(new_job(&item->job, j->located, &item->use));
    return read_blob(&item->use, item->digest, j->crypto, item->job);
}

static void write_unwrap(struct pl_api_use *out, struct pl_wr *room, const struct joint *j,
                         const struct item *item, size_t m)
{
    const size_t from = room->n;
    (void)j;
    if (item->use.has_digest) {
        write_binding(room, item->job);
        pl_blob_unwrap_request(room, item->job, (unsigned)m + 1);
    } else { /* it is no blob, and keeps its place in the batch with parts that open nothing */
        pl_wr_zeros(room, (size_t)3 * PL_SHA256_BYTES);
        out->has_data = false;
        out->has_version = out->has_digest = true;
        out->version = 1;
        out->digest = PL_ARR(item->digest);
    }
    out->has_parts = true;
    out->parts = pl_span(room->p + from, room->n - from);
}

/* Whoever made the blob chose its hashes, so only a blob that opens shows a member to be wrong. */
static void decide_unwrap(struct joint *j, struct item *item)
{
    struct pl_span answers[PL_MEMBERS_MAX];
    pl_member_set faulty = 0;
    size_t answered = 0;
    const struct pl_span ciphertext = item->job->ciphertext;
    collect(answers, j, item, item->job->binding.version);
    for (size_t m = 0; m < PL_MEMBERS_MAX; m++)
        answered += answers[m].n > 0;
    if (answered < j->needed)
        return;
    struct pl_hsm_result *r = pl_result_new(pl_span(ciphertext.p, ciphertext.n - PL_GCM_TAG_BYTES),
                                            item->job->binding.version);
    const pl_err e = r->error == PL_OK
                         ? pl_blob_unwrap_finish(j->crypto, r->bytes, &faulty, item->job, answers)
                         : r->error;
    if (e == PL_OK) {
        item->result = r;
        pl_joint_blame(j, faulty);
        return;
    }
    pl_hsm_result_free(r);
    if (pl_err_code(e) != PL_E_THRESHOLD_FEW)
        item->result = pl_result_failed(e, "");
    else if (pl_members_count(faulty) >= j->needed)
        item->result = pl_result_failed(PL_FAIL(BLOB_FORMAT), "");
}

const struct joint_kind pl_joint_unwrap = {
    .begin = begin_unwrap, .write = write_unwrap, .decide = decide_unwrap};

/* ---- Approvals ------------------------------------------------------------------------------ */

pl_err pl_joint_approved_items(struct pl_encoded *e, uint8_t *digests, struct pl_crypto *c,
                               const struct pl_hsm_key *key)
{
    for (size_t i = 0; i < e->items; i++) {
        struct pl_blob_job *job PL_CLEANUP(pl_heap_cleanup) = NULL;
        struct pl_api_use *use = &e->item[i];
        use->has_operation = true;
        use->has_round = key->type == PL_KEY_P256 && e->op == PL_HSM_SIGN;
        if (e->op != PL_HSM_WRAP && e->op != PL_HSM_UNWRAP)
            continue;
        PL_REQUIRE(!use->has_raw && !use->has_iv, KEY_THRESHOLD);
        PL_TRY(new_job(&job, key, use));
        PL_TRY(e->op == PL_HSM_UNWRAP ? read_blob(use, digests + i * PL_SHA256_BYTES, c, job)
                                      : PL_OK);
        use->has_data = false;
    }
    return PL_OK;
}
