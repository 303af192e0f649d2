/* What the load generators of bench_typed share, and the cryptography of the floor program. */
#ifndef PL_BENCH_TYPED_H
#define PL_BENCH_TYPED_H

#include "bench/kit.h"

enum { TYPED_DATA_BYTES = 32, TYPED_RESULT_MAX = 80, TYPED_CONNECTIONS_MAX = 256 };

enum typed_op {
    TYPED_ED25519,
    TYPED_P256,
    TYPED_WRAP,
    TYPED_MAC,
    TYPED_CREATE,
    TYPED_RSA2048,
    TYPED_RSA3072,
    TYPED_UNWRAP,
    TYPED_AGREE,
    TYPED_KV_READ,
    TYPED_KV_WRITE,
    TYPED_DAY,
    /* The rest are only for typed_bare(). */
    TYPED_FROST,           /* one signer's two rounds */
    TYPED_FROST_COMBINE,   /* the client's work, given the group commitment */
    TYPED_FROST_AGGREGATE, /* the client's work without it */
    TYPED_OPS
};
const char *typed_op_word(enum typed_op op);
enum typed_op typed_op_of(const char *word); /* TYPED_OPS when there is none */

/* The operation by the cryptographic library alone, with a key that stays open. Returns the length
 * of the result. One thread only. */
size_t typed_bare(enum typed_op op, uint8_t out[static TYPED_RESULT_MAX],
                  const uint8_t data[static TYPED_DATA_BYTES]);

/* Each connection has one request in flight. */
struct typed_load {
    const char *target; /* a constellation's folder, an address or a module */
    enum typed_op op;
    unsigned batch; /* operations in a request; 1 uses the route for a single one */
    unsigned connections;
    const char *key;
    unsigned warm_up; /* $BENCH_WARM_UP: further calls of each SDK client before the load */
};

/* Each starts the load in threads of its own, which run until the process ends. */
void typed_start_sdk(const struct typed_load *load);
void typed_start_threads(const struct typed_load *load); /* blocking signatures on one pl_hsm */
void typed_start_pkcs11(const struct typed_load *load);
void typed_start_transit(const struct typed_load *load);
/* Creates so many Ed25519 keys with the default policy, as the owner, in the first vault. */
void typed_fill(const char *folder, unsigned keys);

/* An HTTP request, and a text that its response must contain. */
struct typed_request {
    char line[256], body[1024], expected[64];
    bool is_write; /* of a secret, among the requests of a day */
};
void typed_day_open(void);
void typed_day_next(struct typed_request *out); /* any thread */

/* The number in this environment variable, or 0. */
unsigned typed_setting(const char *name);

/* Waits until the next request is due, and returns the time at which it was. Any thread. */
int64_t typed_next(void);
/* Counts a failed request of an open loop. Any other failure ends the program with this text. */
void typed_failed(const char *why);
/* Counts a successful request that began at this time of pl_clock_mono_ns(). Any thread. */
void typed_count(int64_t began_ns);
/* Also counts it towards the median of the writes. */
void typed_count_write(int64_t began_ns);
/* Says that one more connection has had its first response. */
void typed_connected(void);
void typed_thread(void *(*run)(void *), void *arg);

#endif
