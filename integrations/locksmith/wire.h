/* Frames, messages and encryption of the shard protocol; pleiad-locksmithd(8) describes it.
 * Nothing here performs I/O. Writers append compact JSON. Readers ignore unknown fields, and
 * return SHARD_MESSAGE with the place of an error. */
#ifndef PL_LOCKSMITH_WIRE_H
#define PL_LOCKSMITH_WIRE_H

#include "integrations/locksmith/binding.h"
#include "integrations/locksmith/shares.h"

enum {
    PL_LS_FRAME_MAX = PL_LIMIT_SHARD_FRAME_BYTES, /* hash and data */
    PL_LS_LENGTH_BYTES = 4,
    PL_LS_HASH_BYTES = 32,
    PL_LS_ROTATION_KEYRING_MAX = 256 * 1024, /* armored; request and answer must fit a frame */
};

/* Appends length, SHA-256 and data. SHARD_FRAME if the data is too long. */
PL_CHECKED pl_err pl_ls_frame_write(struct pl_wr *out, struct pl_span data);
/* Given the bytes received so far, sets *missing to the number to read next. When that is 0, *data
 * is the verified content. SHARD_FRAME as soon as the length is known to exceed `max`. */
PL_CHECKED pl_err pl_ls_frame_read(struct pl_span *data, size_t *missing, struct pl_span received,
                                   size_t max);

/* The AES-256-GCM parameters of one connection. Secret. */
struct pl_ls_channel {
    uint8_t key[32], nonce[12];
    uint8_t reply_key[32]; /* authenticates the bundle that a rotation returns */
};
PL_CHECKED pl_err pl_ls_channel_derive(struct pl_ls_channel *out, const uint8_t secret[static 32],
                                       const uint8_t peer[static 32]);
void pl_ls_channel_mac(uint8_t out[static 32], const struct pl_ls_channel *channel,
                       struct pl_span text);

/* Step 1. */
void pl_ls_hello_write(struct pl_wr *out, const char *nonce);
PL_CHECKED pl_err pl_ls_hello_read(char nonce[static PL_LS_NONCE_MAX + 1], struct pl_span in);

/* Step 3, innermost. Secret. */
struct pl_ls_shard {
    struct pl_ls_share share;
    size_t threshold;
    size_t new_threshold;     /* 0 to unlock; otherwise the shard approves a rotation */
    struct pl_wr new_keyring; /* armored */
};
void pl_ls_shard_free(struct pl_ls_shard *shard);
/* Appends the text that the holder signs: the encrypted shard and the holder's X25519 key. */
PL_CHECKED pl_err pl_ls_payload_seal(struct pl_wr *out, const struct pl_ls_shard *shard,
                                     const struct pl_ls_channel *channel,
                                     const uint8_t public_key[static 32]);
/* Reverses that with the enclave's X25519 secret. *shard must be zeroed. */
PL_CHECKED pl_err pl_ls_payload_open(struct pl_ls_shard *shard, struct pl_ls_channel *channel,
                                     const uint8_t secret[static 32], struct pl_span payload);
/* Parses the decrypted text; called by pl_ls_payload_open. */
PL_CHECKED pl_err pl_ls_shard_read(struct pl_ls_shard *out, struct pl_span in);

/* Step 3, outermost. The reader makes two new writers, which the caller frees. */
void pl_ls_envelope_write(struct pl_wr *out, struct pl_span payload, struct pl_span signature);
PL_CHECKED pl_err pl_ls_envelope_read(struct pl_wr *payload, struct pl_wr *signature,
                                      struct pl_span in);

/* A request on the key socket. */
struct pl_ls_key_request {
    bool status; /* otherwise derive `path` */
    bool wait;   /* answer after the unlock instead of rejecting */
    char path[12 * PL_LS_PATH_DEPTH + 2];
};
void pl_ls_key_request_write(struct pl_wr *out, const struct pl_ls_key_request *request);
PL_CHECKED pl_err pl_ls_key_request_read(struct pl_ls_key_request *out, struct pl_span in);

/* Everything that the daemon sends (reply.c). */
enum pl_ls_reply_kind {
    PL_LS_ATTESTATION = 1, /* bytes: evidence; key, if has_key */
    PL_LS_ACCEPTED,        /* remaining */
    PL_LS_REJECTED,        /* bytes: the reason, which is untrusted text */
    PL_LS_APPROVED,        /* remaining: a rotation needs more shards */
    PL_LS_ROTATED,         /* bytes: the new bundle; key: its pl_ls_channel_mac */
    PL_LS_KEY,             /* node */
    PL_LS_STATUS,          /* bytes: a JSON object */
};
struct pl_ls_reply {
    enum pl_ls_reply_kind kind;
    struct pl_wr bytes;
    uint64_t remaining;
    bool has_key;
    uint8_t key[32];
    struct pl_ls_node node;
};
void pl_ls_reply_write(struct pl_wr *out, const struct pl_ls_reply *reply);
/* *out must be zeroed; free it after an error too. */
PL_CHECKED pl_err pl_ls_reply_read(struct pl_ls_reply *out, struct pl_span in);
void pl_ls_reply_free(struct pl_ls_reply *reply); /* wipes it and leaves it zeroed */

/* JSON values that the readers and writers share. */
void pl_ls_put_bytes(struct pl_jw *j, struct pl_span bytes);
void pl_ls_get_bytes(struct pl_json *j, struct pl_wr *out);
bool pl_ls_get_exact(struct pl_json *j, uint8_t *out, size_t n);
void pl_ls_get_text(struct pl_json *j, struct pl_wr *out, size_t max); /* makes a new writer */
/* Ends a reader. `complete` tells whether all of `fields` were present. */
PL_CHECKED pl_err pl_ls_get_end(struct pl_json *j, bool complete, const char *fields);

#endif
