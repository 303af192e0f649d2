/* The client of pleiad-keymakerd and of Caution's keymaker. */
#include "platform/http.h"
#include "tools/secret/internal.h"

#include <string.h>

enum { CONNECT_S = 10, TOTAL_S = 120, URL_MAX = 2048, QUOTED_MAX = 600 };

static pl_err explain_status(long status, struct pl_span body)
{
    json_t *answer PL_CLEANUP(pl_ls_json_free) = NULL;
    if (pl_ls_json_parse(&answer, body) == PL_OK &&
        json_is_string(json_object_get(answer, "error")))
        body = pl_ls_json_text(json_object_get(answer, "error"));
    return PL_LS_FAIL(KEYMAKER, "HTTP status %ld: %.*s", status,
                      body.n < QUOTED_MAX ? (int)body.n : QUOTED_MAX,
                      body.n ? (const char *)body.p : "");
}

static pl_err post(struct pl_wr *out, const char *base, struct pl_span body)
{
    struct pl_http *http PL_CLEANUP(pl_http_cleanup) = NULL;
    char url[URL_MAX];
    size_t n = strlen(base);
    PL_LS_REQUIRE(n < sizeof(url) / 2, KEYMAKER, "the URL is too long");
    snprintf(url, sizeof(url), "%s%sgenerate_quorum", base, base[n - 1] == '/' ? "" : "/");
    PL_TRY(pl_http_open(&http,
                        (struct pl_http_options){.timeout_s = TOTAL_S, .connect_s = CONNECT_S}));
    struct pl_http_call call = {.url = url, .json = body, .body = out};
    const pl_err e = pl_http_send(http, &call);
    PL_LS_REQUIRE(!out->bad, KEYMAKER, "the answer exceeds %d bytes", PL_LIMIT_BUNDLE_BYTES);
    PL_LS_REQUIRE(e == PL_OK, NET_CONNECT, "%s", pl_http_detail(http));
    return call.status == 200 ? PL_OK : explain_status(call.status, pl_wr_span(out));
}

/* The proof shows that the keymaker made the bundle. Only this comparison shows that it was made
 * for this request, and not for the keyring of someone on the network path. */
static pl_err check_answer(const struct secret_trust *trust, json_t *request, struct pl_span text)
{
    struct pl_ls_bundle *bundle PL_CLEANUP(pl_ls_bundle_free) = NULL;
    PL_TRY(pl_ls_bundle_parse(&bundle, text));
    PL_LS_REQUIRE(bundle->format == PL_LS_V1, KEYMAKER, "it returned a bundle without a proof");
    PL_TRY(PL_LS_EXPLAIN(secret_verify_proof(trust, bundle), "the proof"));
    for (void *it = json_object_iter(request); it; it = json_object_iter_next(request, it)) {
        const char *name = json_object_iter_key(it);
        PL_LS_REQUIRE(json_equal(json_object_iter_value(it), json_object_get(bundle->data, name)),
                      KEYMAKER, "its %s differs from the request", name);
    }
    return PL_OK;
}

pl_err secret_keymaker_generate(struct pl_wr *out, const struct tool *t, const char *url,
                                json_t *request)
{
    struct secret_trust *trust PL_CLEANUP(secret_trust_free) = NULL;
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    const char *profile = secret_keymaker_profile(t);
    PL_LS_REQUIRE(profile, BUNDLE_PROOF,
                  "KEYMAKER_URL is set, so give the keymaker's measurements with "
                  "--keymaker-profile");
    PL_TRY(secret_trust_load(&trust, t, profile));
    PL_TRY(pl_ls_json_dump(&body, request));
    *out = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    PL_TRY(PL_LS_EXPLAIN(post(out, url, pl_wr_span(&body)), "KEYMAKER_URL"));
    return PL_LS_EXPLAIN(check_answer(trust, request, pl_wr_span(out)), "KEYMAKER_URL");
}
