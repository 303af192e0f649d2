/* Frames, and the messages that clients send. */
#include "integrations/locksmith/wire.h"
#include "integrations/locksmith/primitives.h"

#include "crypto/crypto.h"

#include <string.h>

enum { SIGNATURE_ARMOR_MAX = 16 * 1024 };

pl_err pl_ls_frame_write(struct pl_wr *out, struct pl_span data)
{
    uint8_t hash[PL_LS_HASH_BYTES];
    PL_LS_REQUIRE(data.n <= PL_LS_FRAME_MAX - sizeof(hash), SHARD_FRAME,
                  "%zu bytes of data do not fit into a frame", data.n);
    pl_ls_sha256(hash, &data, 1);
    pl_wr_be32(out, (uint32_t)(sizeof(hash) + data.n));
    pl_wr_bytes(out, PL_ARR(hash));
    pl_wr_bytes(out, data);
    return pl_wr_end(out);
}

pl_err pl_ls_frame_read(struct pl_span *data, size_t *missing, struct pl_span received, size_t max)
{
    uint8_t hash[PL_LS_HASH_BYTES];
    struct pl_rd r = pl_rd(received);
    size_t length = pl_rd_be32(&r);
    if (r.bad) {
        *missing = PL_LS_LENGTH_BYTES - received.n;
        return PL_OK;
    }
    PL_LS_REQUIRE(length >= sizeof(hash) && length <= max, SHARD_FRAME,
                  "its length is %zu bytes, but must be between 32 and %zu", length, max);
    PL_REQUIRE(pl_rd_left(&r) <= length, TRAILING);
    *missing = length - pl_rd_left(&r);
    if (*missing)
        return PL_OK;
    struct pl_span stated = pl_rd_bytes(&r, sizeof(hash));
    *data = pl_rd_bytes(&r, length - sizeof(hash));
    pl_ls_sha256(hash, data, 1);
    PL_LS_REQUIRE(pl_span_eq(stated, PL_ARR(hash)), SHARD_FRAME, "its hash does not match");
    return PL_OK;
}

void pl_ls_put_bytes(struct pl_jw *j, struct pl_span bytes)
{
    pl_jw_open(j, '[');
    for (size_t i = 0; i < bytes.n; i++)
        pl_jw_u64(j, bytes.p[i]);
    pl_jw_close(j, ']');
}

void pl_ls_get_bytes(struct pl_json *j, struct pl_wr *out)
{
    uint64_t value = 0;
    for (pl_json_array(j); pl_json_item(j) && pl_json_u53(j, 255, &value);) {
        pl_wr_u8(out, (uint8_t)value);
        if (out->bad)
            pl_json_refuse(j, PL_FAIL(JSON_LENGTH));
    }
}

bool pl_ls_get_exact(struct pl_json *j, uint8_t *out, size_t n)
{
    struct pl_wr w = pl_wr_fixed(out, n);
    pl_ls_get_bytes(j, &w);
    if (w.n != n)
        pl_json_refuse(j, PL_FAIL(JSON_LENGTH));
    return w.n == n;
}

void pl_ls_get_text(struct pl_json *j, struct pl_wr *out, size_t max)
{
    *out = pl_wr_heap(max + 1);
    char *room = (char *)pl_wr_take(out, max + 1);
    size_t n = 0;
    if (!room)
        pl_json_refuse(j, PL_FAIL(NO_MEMORY));
    else
        out->n = pl_json_str(j, room, max + 1, 0, &n) ? n : 0;
}

pl_err pl_ls_get_end(struct pl_json *j, bool complete, const char *fields)
{
    char pointer[PL_JSON_POINTER_MAX];
    pl_err e = pl_json_end(j);
    if (e != PL_OK) {
        pl_json_pointer(j, pointer, sizeof(pointer));
        return PL_LS_FAIL(SHARD_MESSAGE, "at \"%s\": %s", pointer, pl_code_text(pl_err_code(e)));
    }
    PL_LS_REQUIRE(complete, SHARD_MESSAGE, "expected %s", fields);
    return PL_OK;
}

static pl_err expand(struct pl_ls_channel *out, struct pl_span shared)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const struct pl_span salt = PL_LIT("");
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_hkdf(c, out->key, sizeof(out->key), shared, salt, PL_LIT("key")));
    PL_TRY(pl_hkdf(c, out->nonce, sizeof(out->nonce), shared, salt, PL_LIT("nonce")));
    return pl_hkdf(c, out->reply_key, sizeof(out->reply_key), shared, salt, PL_LIT("pleiad reply"));
}

pl_err pl_ls_channel_derive(struct pl_ls_channel *out, const uint8_t secret[static 32],
                            const uint8_t peer[static 32])
{
    uint8_t shared[32];
    PL_LS_REQUIRE(pl_ls_x25519(shared, secret, peer) == PL_OK, SHARD_MESSAGE,
                  "the X25519 public key has low order");
    pl_err e = expand(out, PL_ARR(shared));
    pl_wipe(shared, sizeof(shared));
    return e;
}

void pl_ls_channel_mac(uint8_t out[static 32], const struct pl_ls_channel *channel,
                       struct pl_span text)
{
    uint8_t mac[64];
    pl_ls_hmac_sha512(mac, PL_ARR(channel->reply_key), text);
    memcpy(out, mac, 32);
}

void pl_ls_hello_write(struct pl_wr *out, const char *nonce)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "nonce", nonce);
    pl_jw_close(&j, '}');
}

pl_err pl_ls_hello_read(char nonce[static PL_LS_NONCE_MAX + 1], struct pl_span in)
{
    struct pl_json j;
    struct pl_span key;
    size_t n = 0;
    *nonce = '\0';
    pl_json_init(&j, in);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "nonce"))
            pl_json_str(&j, nonce, PL_LS_NONCE_MAX + 1, 0, &n);
        else
            pl_json_skip(&j);
    }
    return pl_ls_get_end(&j, (n == 24 || n == 64) && strspn(nonce, "0123456789abcdefABCDEF") == n,
                         "a nonce of 24 or 64 hex digits");
}

void pl_ls_shard_free(struct pl_ls_shard *shard)
{
    pl_ls_share_wipe(&shard->share);
    pl_wr_free(&shard->new_keyring);
}

static void shard_write(struct pl_wr *out, const struct pl_ls_shard *shard)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "shard");
    pl_ls_put_bytes(&j, PL_ARR(shard->share.bytes));
    pl_jw_put_u64(&j, "threshold", shard->threshold);
    if (shard->new_threshold) {
        pl_jw_put_u64(&j, "new_threshold", shard->new_threshold);
        pl_jw_put_str(&j, "new_keyring", pl_wr_span(&shard->new_keyring));
    }
    pl_jw_close(&j, '}');
}

pl_err pl_ls_shard_read(struct pl_ls_shard *out, struct pl_span in)
{
    struct pl_json j;
    struct pl_span key;
    uint64_t threshold = 0, new_threshold = 0;
    bool has_share = false;
    pl_json_init(&j, in);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "shard"))
            has_share = pl_ls_get_exact(&j, out->share.bytes, sizeof(out->share.bytes));
        else if (pl_span_is(key, "threshold"))
            pl_json_u53(&j, PL_LS_HOLDERS_MAX, &threshold);
        else if (pl_span_is(key, "new_threshold"))
            pl_json_u53(&j, PL_LS_HOLDERS_MAX, &new_threshold);
        else if (pl_span_is(key, "new_keyring"))
            pl_ls_get_text(&j, &out->new_keyring, PL_LS_ROTATION_KEYRING_MAX);
        else
            pl_json_skip(&j);
    }
    out->threshold = (size_t)threshold;
    out->new_threshold = (size_t)new_threshold;
    return pl_ls_get_end(&j, has_share && threshold && !new_threshold == !out->new_keyring.n,
                         "shard and threshold, and for a rotation new_threshold and new_keyring");
}

pl_err pl_ls_payload_seal(struct pl_wr *out, const struct pl_ls_shard *shard,
                          const struct pl_ls_channel *channel, const uint8_t public_key[static 32])
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    shard_write(&text, shard);
    size_t n = text.n;
    pl_wr_zeros(&text, PL_GCM_TAG_BYTES);
    PL_TRY(pl_wr_end(&text));
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_gcm_seal(c, text.p, channel->key, channel->nonce, PL_LIT(""), pl_span(text.p, n)));
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_hex(&j, "encrypted_payload", pl_wr_span(&text));
    pl_jw_key(&j, "public_key");
    pl_ls_put_bytes(&j, pl_span(public_key, 32));
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

static pl_err payload_read(struct pl_wr *ciphertext, uint8_t public_key[static 32],
                           struct pl_span in)
{
    struct pl_json j;
    struct pl_span key, hex = {0};
    bool has_key = false;
    pl_json_init(&j, in);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "encrypted_payload"))
            pl_json_plain(&j, &hex);
        else if (pl_span_is(key, "public_key"))
            has_key = pl_ls_get_exact(&j, public_key, 32);
        else
            pl_json_skip(&j);
    }
    PL_TRY(pl_ls_get_end(&j, has_key && hex.n / 2 > PL_GCM_TAG_BYTES,
                         "encrypted_payload and public_key"));
    uint8_t *room = pl_wr_take(ciphertext, hex.n / 2);
    PL_LS_REQUIRE(room && pl_unhex(room, hex.n / 2, hex) == PL_OK, SHARD_MESSAGE,
                  "encrypted_payload is not hex");
    return PL_OK;
}

pl_err pl_ls_payload_open(struct pl_ls_shard *shard, struct pl_ls_channel *channel,
                          const uint8_t secret[static 32], struct pl_span payload)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    uint8_t peer[32];
    PL_TRY(payload_read(&text, peer, payload));
    PL_TRY(pl_ls_channel_derive(channel, secret, peer));
    PL_TRY(pl_crypto_new(&c));
    PL_LS_REQUIRE(pl_gcm_open(c, text.p, channel->key, channel->nonce, PL_LIT(""),
                              pl_wr_span(&text)) == PL_OK,
                  SHARD_MESSAGE, "the payload is not encrypted to this connection's key");
    return pl_ls_shard_read(shard, pl_span(text.p, text.n - PL_GCM_TAG_BYTES));
}

void pl_ls_envelope_write(struct pl_wr *out, struct pl_span payload, struct pl_span signature)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_str(&j, "signed_payload", payload);
    pl_jw_put_str(&j, "signature", signature);
    pl_jw_close(&j, '}');
}

pl_err pl_ls_envelope_read(struct pl_wr *payload, struct pl_wr *signature, struct pl_span in)
{
    struct pl_json j;
    struct pl_span key;
    pl_json_init(&j, in);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "signed_payload"))
            pl_ls_get_text(&j, payload, in.n);
        else if (pl_span_is(key, "signature"))
            pl_ls_get_text(&j, signature, SIGNATURE_ARMOR_MAX);
        else
            pl_json_skip(&j);
    }
    return pl_ls_get_end(&j, payload->n && signature->n, "signed_payload and signature");
}

void pl_ls_key_request_write(struct pl_wr *out, const struct pl_ls_key_request *request)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    if (request->status) {
        pl_jw_put_bool(&j, "status", true);
    } else {
        pl_jw_put_text(&j, "path", request->path);
        pl_jw_put_bool(&j, "wait", request->wait);
    }
    pl_jw_close(&j, '}');
}

pl_err pl_ls_key_request_read(struct pl_ls_key_request *out, struct pl_span in)
{
    struct pl_json j;
    struct pl_span key;
    *out = (struct pl_ls_key_request){0};
    pl_json_init(&j, in);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "status"))
            pl_json_bool(&j, &out->status);
        else if (pl_span_is(key, "wait"))
            pl_json_bool(&j, &out->wait);
        else if (pl_span_is(key, "path"))
            pl_json_str(&j, out->path, sizeof(out->path), 1, NULL);
        else
            pl_json_skip(&j);
    }
    return pl_ls_get_end(&j, out->status == !*out->path, "either path or status");
}
