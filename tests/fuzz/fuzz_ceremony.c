/* What a relay and faulty members can send to a member of a threshold key. Vaults in memory first
 * perform each kind of ceremony and use, and the requests to one member are recorded. The input's
 * first byte selects a recording, and the rest are edits of its body:
 *
 *     u8 field, be16 offset, u8 bytes to remove, u8 n, n bytes to insert
 *
 * Field 0 is the JSON text. Any other counts the strings in it that are long base64url, and the
 * edit applies to their bytes. Seeds therefore stay valid when the messages change. */
#include "any_signature.h"
#include "vault_state.h"

#include "threshold/frost.h"
#include "deployment/threshold/ecdsa/attempt.h"
#include "deployment/threshold/rsa_key.h"
#include "vault/member/ceremony.h"

#include <string.h>

enum { RECORDINGS_MAX = 96, FIELD_MIN = 22, BODY_MAX = PL_LIMIT_BODY_BYTES };

static struct recording {
    struct world *w;
    struct pl_wr snapshot;
    size_t entries; /* of the vault after all recordings */
    uint64_t seed;
    uint8_t handle[PL_HANDLE_BYTES];
    struct round round; /* of an open ceremony, which no snapshot has */
    const char *path, *body;
} recording[RECORDINGS_MAX];
static size_t recordings;
static const struct world *recorded;

pl_err __real_world_call(struct world *w, const struct pl_peer *peer, const char *method,
                         const char *path, const char *body, const char *idem);
FUZZ_DOUBLE(pl_err, world_call,
            (struct world * w, const struct pl_peer *peer, const char *method, const char *path,
             const char *body, const char *idem))
{
    if (w == recorded && body) {
        FUZZ_CHECK(recordings < RECORDINGS_MAX);
        struct recording *r = &recording[recordings++];
        *r = (struct recording){w, snapshot_of(w->vault), .seed = w->seed,
                                .path = (const char *)kept(pl_span_str(path)).p, .body = body};
        memcpy(r->handle, handle, sizeof(handle));
        pl_open_rounds_get_ceremony(&r->round, w->vault, handle);
    }
    return __real_world_call(w, peer, method, path, body, idem);
}

/* Each key is on vaults of its own, which keeps the snapshots small. */
static void record_signing_key(void)
{
    uint8_t commitments[2 * PL_FROST_COMMITMENT_BYTES];
    struct pl_wr list = pl_wr_fixed(commitments, sizeof(commitments));
    struct pl_api_use use = {.has_data = true,
                             .data = PL_LIT("m"),
                             .has_operation = true,
                             .has_round = true,
                             .round = 1};
    struct pl_api_used opened;
    struct relay r;
    recorded = &vault[1];
    plan_key(&r, "ed25519", 2, "012");
    FUZZ_CHECK(run_all(&r) == PL_OK);
    EACH_VAULT(v, "01")
    {
        FUZZ_CHECK(post(v, "/sign", text_of(PL_API_use, &use)) == PL_OK);
        answer_of(v, PL_API_used, &opened);
        pl_wr_bytes(&list, opened.data);
    }
    use.round = 2;
    use.has_commitments = use.has_signers = use.has_ticket = true;
    use.commitments = pl_wr_span(&list);
    use.signers = pl_member(1) | pl_member(2);
    memcpy(use.ticket, opened.ticket.p, sizeof(use.ticket));
    FUZZ_CHECK(post(1, "/sign", text_of(PL_API_use, &use)) == PL_OK);
    plan_reshare(&r, 2, "012", "012");
    FUZZ_CHECK(run_all(&r) == PL_OK);
}

static void record_import(void)
{
    struct pl_wr sharing PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_THRESHOLD_KEY_MAX);
    const uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES] = {1};
    struct pl_threshold_share share[3];
    struct pl_threshold_key key;
    struct relay r;
    recorded = &vault[0];
    FUZZ_CHECK(pl_threshold_deal(&key, share, 2, 3, entropy, entropy) == PL_OK);
    pl_threshold_key_write(&sharing, &key);
    plan_key(&r, "ed25519", 2, "012");
    make_import(&r, pl_wr_span(&sharing));
    FUZZ_CHECK(run(&r, OPEN, OPEN) == PL_OK);
    deal_imported(&r, 0, &share[0]);
    FUZZ_CHECK(step(&r, CERTIFY, 0) == PL_OK);
}

static void record_parts(const char *tail, const struct pl_blob_job *job, bool wraps)
{
    struct pl_wr parts PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    uint8_t digest[PL_SHA256_BYTES];
    pl_wr_bytes(&parts, PL_ARR(job->binding.commitment));
    pl_wr_bytes(&parts, PL_ARR(job->binding.digest));
    FUZZ_CHECK(pl_sha256_one(vault->c, digest, pl_wr_span(&parts)) == PL_OK);
    (wraps ? pl_blob_wrap_request : pl_blob_unwrap_request)(&parts, job, 2);
    const struct pl_api_use use = {.has_digest = !wraps,
                                   .digest = PL_ARR(digest),
                                   .has_operation = true,
                                   .has_parts = true,
                                   .parts = pl_wr_span(&parts),
                                   .has_version = !wraps,
                                   .version = 1};
    const pl_err e = post(4, tail, text_of(PL_API_use, &use));
    FUZZ_CHECK(wraps == (e == PL_OK)); /* no member has wrapped the parts that it is to unwrap */
}

static void record_encryption_key(void)
{
    const uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES] = {1};
    struct pl_blob_job job = {.binding.version = 1};
    uint8_t blob[512] = {0};
    struct relay r;
    recorded = &vault[4];
    plan_key(&r, "aes256_gcm", 2, "345");
    FUZZ_CHECK(run_all(&r) == PL_OK);
    FUZZ_CHECK(pl_subkey_layout(&job.layout, 2, 3) == PL_OK);
    FUZZ_CHECK(pl_blob_wrap_start(vault->c, &job, blob, PL_LIT("m"), entropy) == PL_OK);
    record_parts("/wrap", &job, true);
    FUZZ_CHECK(pl_blob_unwrap_start(vault->c, &job,
                                    pl_span(blob, pl_blob_overhead(&job.layout) + 1)) == PL_OK);
    record_parts("/unwrap", &job, false);
    plan_rotation(&r, 2, "345");
    FUZZ_CHECK(run_all(&r) == PL_OK);
    recorded = &vault[6];
    plan_reshare(&r, 2, "345", "346");
    FUZZ_CHECK(run_all(&r) == PL_OK);
}

/* The recorded member does not generate keys, which would be slow. */
static void record_rsa_key(void)
{
    static struct rsa_key key;
    const struct pl_api_use use = {.has_data = true, .data = PL_LIT("m"), .has_operation = true};
    struct relay r;
    recorded = &vault[2];
    FUZZ_CHECK(rsa_key_deal(&key, 2, 3) == PL_OK);
    deal_imported_rsa(&r, &key, "523");
    FUZZ_CHECK(run(&r, CERTIFY, COMMIT) == PL_OK);
    FUZZ_CHECK(post(2, "/sign", text_of(PL_API_use, &use)) == PL_OK);
    plan_rotation(&r, 2, "523");
    FUZZ_CHECK(run(&r, OPEN, CERTIFY) == PL_OK);
}

static void record_p256_key(void)
{
    const struct pl_ecdsa_line line = {{any_scalar(), any_scalar()}};
    struct relay r;
    recorded = &vault[7];
    import_line(&r, &line, "673");
    FUZZ_CHECK(run(&r, CERTIFY, COMMIT) == PL_OK);
    FUZZ_CHECK(sign_p256("673") == PL_OK);
    plan_rotation(&r, 2, "673");
    FUZZ_CHECK(run_all(&r) == PL_OK);
    plan_reshare(&r, 2, "673", "673");
    FUZZ_CHECK(run(&r, OPEN, CERTIFY) == PL_OK);
}

/* A member whose minimum version passes an epoch notes the time in its state. */
static void record_retirement(void)
{
    struct relay r;
    recorded = NULL;
    plan_key(&r, "ed25519", 2, "012");
    FUZZ_CHECK(run_all(&r) == PL_OK);
    plan_rotation(&r, 2, "012");
    FUZZ_CHECK(run_all(&r) == PL_OK);
    recorded = &vault[0];
    FUZZ_CHECK(post(0, "/rotate", "{\"min_version\":2}") == PL_OK);
}

static pl_err claims_of(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    (void)arg;
    PL_REQUIRE(certificate.n == 1 && certificate.p[0] < VAULTS, TRANSFER_TARGET);
    *out = evidence[certificate.p[0]];
    return PL_OK;
}

static void set_up(void)
{
    start();
    for (unsigned v = 0; v < VAULTS; v++)
        vault[v].vault_claims = claims_of;
    record_signing_key();
    record_import();
    record_encryption_key();
    record_rsa_key();
    record_p256_key();
    record_retirement();
    recorded = NULL;
    for (size_t i = 0; i < recordings; i++)
        recording[i].entries = recording[i].w->entries;
}

/* ---- Edits ----------------------------------------------------------------------------------- */

static void replace(struct pl_wr *w, size_t at, size_t removed, struct pl_span inserted)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = *w;
    at %= old.n + 1;
    const size_t end = removed < old.n - at ? at + removed : old.n;
    *w = pl_wr_heap(BODY_MAX);
    pl_wr_bytes(w, pl_span_sub(pl_wr_span(&old), 0, at));
    pl_wr_bytes(w, inserted);
    pl_wr_bytes(w, pl_span_sub(pl_wr_span(&old), end, old.n - end));
}

/* Returns the field's text, and appends its bytes. */
static struct pl_span find_field(struct pl_wr *out, struct pl_span body, unsigned field)
{
    static uint8_t bytes[BODY_MAX];
    size_t start = 0, n;
    for (size_t i = 0; i < body.n; i++) {
        if (body.p[i] != '"')
            continue;
        const struct pl_span text = pl_span_sub(body, start, i - start);
        start = i + 1;
        if (text.n >= FIELD_MIN && pl_unb64u(bytes, sizeof(bytes), &n, text) == PL_OK &&
            --field == 0) {
            pl_wr_bytes(out, pl_span(bytes, n));
            return text;
        }
    }
    return (struct pl_span){0};
}

/* A vault reads a membership only if the dealers have confirmed its digest; a client reads any. */
static void check_membership(struct pl_span bytes)
{
    struct pl_wr head PL_CLEANUP(pl_wr_free) = pl_wr_heap(BODY_MAX);
    struct pl_membership m;
    if (pl_membership_read(&m, bytes) != PL_OK)
        return;
    pl_membership_write_head(&head, &m);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&head), m.head) && m.k >= 2 && m.k <= m.n);
    for (uint32_t number = 1; m.body.n && number <= m.epochs; number++)
        FUZZ_CHECK(pl_membership_version(&m, number).pub.n == pl_membership_public_bytes(&m));
}

static void edit(struct pl_wr *body, struct pl_rd *r)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(BODY_MAX);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(BODY_MAX);
    const unsigned field = pl_rd_u8(r);
    const size_t at = pl_rd_be16(r), removed = pl_rd_u8(r), n = pl_rd_u8(r);
    const struct pl_span inserted = pl_rd_bytes(r, n < pl_rd_left(r) ? n : pl_rd_left(r));
    if (field == 0) {
        replace(body, at, removed, inserted);
        return;
    }
    const struct pl_span found = find_field(&bytes, pl_wr_span(body), field);
    if (!found.p)
        return;
    replace(&bytes, at, removed, inserted);
    check_membership(pl_wr_span(&bytes));
    pl_wr_b64u(&text, pl_wr_span(&bytes));
    replace(body, (size_t)(found.p - body->p), found.n, pl_wr_span(&text));
}

/* ---- Requests -------------------------------------------------------------------------------- */

static pl_err send_body(const struct recording *r, const char *body)
{
    r->w->seed = r->seed;
    const pl_err e = world_call(r->w, &owner, "POST", r->path, body, NULL);
    check_response(r->w, e);
    return e;
}

/* A later round of a signature needs the ticket from the recordings before it. */
static const struct recording *first_round(const struct recording *r)
{
    if (strstr(r->body, "\"round\":3"))
        return r - 2;
    return strstr(r->body, "\"round\":2") ? r - 1 : r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(BODY_MAX);
    struct pl_rd input = pl_rd(pl_span(data, size));
    if (!recordings)
        set_up();
    const struct recording *r = &recording[pl_rd_u8(&input) % recordings];
    const struct recording *first = first_round(r);
    pl_wr_str(&body, r->body);
    while (pl_rd_left(&input) && !input.bad)
        edit(&body, &input);
    pl_wr_u8(&body, 0);
    if (body.bad)
        return 0;
    load_snapshot(r->w, pl_wr_span(&first->snapshot));
    if (r->round.ends_s) {
        FUZZ_CHECK(pl_open_rounds_reserve_ceremony(r->w->vault, r->handle) == PL_OK);
        pl_open_rounds_set_ceremony(r->w->vault, r->handle, &r->round);
    }
    for (const struct recording *earlier = first; earlier < r; earlier++)
        FUZZ_CHECK(send_body(earlier, earlier->body) == PL_OK);
    if (send_body(r, (const char *)body.p) == PL_OK)
        check_restart(r->w, pl_wr_span(&first->snapshot), r->entries);
    rewind_vault(r->w, r->entries);
    return 0;
}
