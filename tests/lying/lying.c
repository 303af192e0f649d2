/* A vault that lies, for tests and the demonstration: it keeps and logs everything rightly, signs
 * true statements, and releases every share with one bit flipped. As a member of a threshold key,
 * it does the same to its signature shares and its parts of data keys. It stands for a broken TEE.
 * Its measurement is its own, so it serves only clients whose vault profile lists it. With PL_LIE
 * in its environment it releases truly; PL_LIE=session: the evidence of its sessions is for another
 * connection; PL_LIE=busy: of three who ask for evidence two are told to come again; PL_LIE=full:
 * of three requests two find no room; PL_LIE=filled: for the first three seconds none does.
 * With PL_LIE=term, it contributes a wrong term when a lost share is rebuilt.
 * With PL_VOUCH, it vouches for a policy that no share has: see voucher.c.
 * With PL_LEAK it never lies; the private key of its channel is written to that file.
 * With PL_TELL, the path of a socket, whoever listens there says what is lied: see edit.c. */
#include "api/api.h"
#include "platform/net/net.h"
#include "platform/net/stream.h"
#include "platform/platform.h"
#include "platform/tls/tls.h"
#include "shamir/shamir.h"
#include "threshold/agree.h"
#include "threshold/ecdsa.h"
#include "threshold/frost.h"
#include "threshold/subkeys.h"

#include <stdlib.h>
#include <string.h>

enum { REPORT_DATA_AT = 48 + 320 }; /* SGX quote: behind its header, in the report body */

static bool corrupts_results(void)
{
    return !getenv("PL_LIE") && !getenv("PL_LEAK") && !getenv("PL_TELL");
}

pl_err __real_pl_api_write(enum pl_api_msg kind, struct pl_wr *w, const void *m);
pl_err __wrap_pl_api_write(enum pl_api_msg kind, struct pl_wr *w, const void *m);

/* The bytes with one bit flipped, written in their place. */
static pl_err lie(enum pl_api_msg kind, struct pl_wr *w, const void *m, struct pl_span *what,
                  size_t at)
{
    struct pl_span truth = *what;
    PL_REQUIRE(at < truth.n, BUG);
    uint8_t *copy = malloc(truth.n);
    PL_REQUIRE(copy, NO_MEMORY);
    memcpy(copy, truth.p, truth.n);
    copy[at] ^= 1;
    *what = pl_span(copy, truth.n);
    pl_err e = __real_pl_api_write(kind, w, m);
    pl_wipe(copy, truth.n);
    free(copy);
    return e;
}

pl_err __wrap_pl_api_write(enum pl_api_msg kind, struct pl_wr *w, const void *m)
{
    const char *other = getenv("PL_LIE");
    if (kind == PL_API_released && corrupts_results()) {
        struct pl_api_released r = *(const struct pl_api_released *)m;
        return lie(kind, w, &r, &r.share, r.share.n / 2);
    }
    if (kind == PL_API_session && other && strcmp(other, "session") == 0) {
        struct pl_api_session s = *(const struct pl_api_session *)m;
        return lie(kind, w, &s, &s.evidence, REPORT_DATA_AT);
    }
    return __real_pl_api_write(kind, w, m);
}

__typeof__(pl_frost_sign) __real_pl_frost_sign, __wrap_pl_frost_sign;

pl_err __wrap_pl_frost_sign(struct pl_frost_answer *out, struct pl_frost_nonce *nonce,
                            const struct pl_threshold_key *key,
                            const struct pl_threshold_share *share,
                            const struct pl_frost_request *request, enum pl_point_check check)
{
    PL_TRY(__real_pl_frost_sign(out, nonce, key, share, request, check));
    if (corrupts_results())
        out->share[0] ^= 1;
    return PL_OK;
}

__typeof__(pl_ecdsa_sign_part) __real_pl_ecdsa_sign_part, __wrap_pl_ecdsa_sign_part;

pl_err __wrap_pl_ecdsa_sign_part(struct pl_crypto *c, struct pl_ecdsa_part *out,
                                 const struct pl_ecdsa_member *member,
                                 const struct pl_ecdsa_request *request,
                                 const struct pl_ecdsa_relayed *relayed)
{
    PL_TRY(__real_pl_ecdsa_sign_part(c, out, member, request, relayed));
    if (corrupts_results())
        out->w.bytes[sizeof(out->w.bytes) - 1] ^= 1;
    return PL_OK;
}

__typeof__(pl_agree_part) __real_pl_agree_part, __wrap_pl_agree_part;

void __wrap_pl_agree_part(uint8_t out[static PL_AGREE_PART_BYTES],
                          const struct pl_threshold_key *key,
                          const struct pl_threshold_share *share, const struct pl_point *peer,
                          const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    __real_pl_agree_part(out, key, share, peer, entropy);
    if (corrupts_results())
        out[PL_POINT_BYTES - 1] ^= 0x80; /* a valid point, so only the proof shows the fault */
}

__typeof__(pl_shamir_add_term) __real_pl_shamir_add_term, __wrap_pl_shamir_add_term;

pl_err __wrap_pl_shamir_add_term(uint8_t *sum, uint8_t at, struct pl_share share,
                                 struct pl_span points, struct pl_arena *a)
{
    const char *other = getenv("PL_LIE");
    sum[0] ^= other && strcmp(other, "term") == 0;
    return __real_pl_shamir_add_term(sum, at, share, points, a);
}

/* Flips a bit in each part that `out` has after `from`. */
static pl_err corrupt_parts(struct pl_wr *out, size_t from, size_t part_bytes, pl_err e)
{
    for (size_t at = from; e == PL_OK && corrupts_results() && at < out->n; at += part_bytes)
        out->p[at] ^= 1;
    return e;
}

__typeof__(pl_subkeys_wrap) __real_pl_subkeys_wrap, __wrap_pl_subkeys_wrap;

pl_err __wrap_pl_subkeys_wrap(struct pl_crypto *c, struct pl_wr *out, const struct pl_subkeys *keys,
                              const struct pl_subkey_binding *binding, struct pl_span request)
{
    const size_t from = out->n;
    return corrupt_parts(out, from, PL_WRAPPED_PART_BYTES,
                         __real_pl_subkeys_wrap(c, out, keys, binding, request));
}

__typeof__(pl_subkeys_unwrap) __real_pl_subkeys_unwrap, __wrap_pl_subkeys_unwrap;

pl_err __wrap_pl_subkeys_unwrap(struct pl_crypto *c, struct pl_wr *out,
                                const struct pl_subkeys *keys,
                                const struct pl_subkey_binding *binding, struct pl_span request)
{
    const size_t from = out->n;
    return corrupt_parts(out, from, PL_KEY_PART_BYTES,
                         __real_pl_subkeys_unwrap(c, out, keys, binding, request));
}

bool __real_pl_conn_budget(struct pl_conn *c, unsigned cost);
bool __wrap_pl_conn_budget(struct pl_conn *c, unsigned cost);

bool __wrap_pl_conn_budget(struct pl_conn *c, unsigned cost)
{
    static _Atomic unsigned asked;
    const char *other = getenv("PL_LIE");
    if (other && strcmp(other, "busy") == 0 && asked++ % 3 < 2)
        return false;
    return __real_pl_conn_budget(c, cost);
}

struct h2_stream *__real_pl_h2_stream_new(struct pl_h2 *h, int32_t id);
struct h2_stream *__wrap_pl_h2_stream_new(struct pl_h2 *h, int32_t id);

struct h2_stream *__wrap_pl_h2_stream_new(struct pl_h2 *h, int32_t id)
{
    static _Atomic unsigned asked;
    static _Atomic int64_t until_ms;
    const char *other = getenv("PL_LIE");
    bool full = other && strcmp(other, "full") == 0 && asked++ % 3 < 2;
    if (other && strcmp(other, "filled") == 0) {
        if (!until_ms)
            until_ms = pl_clock_mono_ms() + 3000;
        full = pl_clock_mono_ms() < until_ms;
    }
    return full ? NULL : __real_pl_h2_stream_new(h, id);
}

pl_err __real_pl_tls_ctx_new(struct pl_tls_ctx **out, struct pl_crypto *c,
                             const struct pl_tls_config *cfg);
pl_err __wrap_pl_tls_ctx_new(struct pl_tls_ctx **out, struct pl_crypto *c,
                             const struct pl_tls_config *cfg);

pl_err __wrap_pl_tls_ctx_new(struct pl_tls_ctx **out, struct pl_crypto *c,
                             const struct pl_tls_config *cfg)
{
    const char *path = getenv("PL_LEAK");
    if (cfg->server && path) {
        struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
        struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
        pl_priv_to_pkcs8(&der, cfg->key);
        pl_wr_pem(&pem, pl_wr_span(&der), "PRIVATE KEY");
        PL_TRY(pl_file_write(path, pl_wr_span(&pem), 0600, PL_FILE_REPLACE));
    }
    return __real_pl_tls_ctx_new(out, c, cfg);
}
