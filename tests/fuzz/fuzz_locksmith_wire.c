/* Frames and messages of the shard protocol and of the key socket. */
#include "fuzz.h"

#include "integrations/locksmith/locksmith.h"

#include <string.h>

static void frames(struct pl_span in)
{
    struct pl_wr frame PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 64);
    struct pl_span data = {0};
    size_t missing = 0;
    if (pl_ls_frame_read(&data, &missing, in, PL_LS_FRAME_MAX) == PL_OK)
        FUZZ_CHECK(in.n + missing <= PL_LS_LENGTH_BYTES + PL_LS_FRAME_MAX);
    if (pl_ls_frame_write(&frame, in) != PL_OK)
        return;
    FUZZ_CHECK(pl_ls_frame_read(&data, &missing, pl_wr_span(&frame), PL_LS_FRAME_MAX) == PL_OK);
    FUZZ_CHECK(!missing && pl_span_eq(data, in));
}

static void replies(struct pl_span in)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    struct pl_ls_reply again PL_CLEANUP(pl_ls_reply_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * in.n + 1024);
    if (pl_ls_reply_read(&reply, in) != PL_OK)
        return;
    pl_ls_reply_write(&text, &reply);
    FUZZ_CHECK(pl_ls_reply_read(&again, pl_wr_span(&text)) == PL_OK);
    FUZZ_CHECK(again.kind == reply.kind && again.remaining == reply.remaining);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&again.bytes), pl_wr_span(&reply.bytes)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = {0}, signature PL_CLEANUP(pl_wr_free) = {0};
    struct pl_ls_shard shard PL_CLEANUP(pl_ls_shard_free) = {0};
    struct pl_ls_shard opened PL_CLEANUP(pl_ls_shard_free) = {0};
    struct pl_ls_key_request request;
    struct pl_ls_channel channel;
    const struct pl_span in = pl_span(data, size);
    const uint8_t secret[32] = {1};
    char nonce[PL_LS_NONCE_MAX + 1];
    frames(in);
    replies(in);
    if (pl_ls_hello_read(nonce, in) == PL_OK)
        FUZZ_CHECK(strlen(nonce) == 24 || strlen(nonce) == 64);
    if (pl_ls_envelope_read(&payload, &signature, in) == PL_OK)
        FUZZ_CHECK(payload.n && signature.n && payload.n + signature.n < size);
    if (pl_ls_shard_read(&shard, in) == PL_OK)
        FUZZ_CHECK(shard.threshold >= 1 && shard.threshold <= PL_LS_HOLDERS_MAX);
    if (pl_ls_key_request_read(&request, in) == PL_OK)
        FUZZ_CHECK(request.status || *request.path);
    /* No seed is encrypted to this key. */
    FUZZ_CHECK(pl_ls_payload_open(&opened, &channel, secret, in) != PL_OK);
    return 0;
}
