/* Verifying a JWT with its issuer's keys, and fetching those. */
#include "client/inbox/http.h"
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum {
    SKEW_S = 60,
    JWT_AGE_MAX_S = 86400,
    REFETCH_MS = 3600 * 1000,
    KEYS_AGE_MAX_MS = 24 * REFETCH_MS, /* while the issuer does not answer */
    PAUSE_MS = 60000,                  /* between two fetches, which anybody can cause */
    FIRST_PAUSE_MS = 5000,             /* the same, until one has succeeded */
};

static pl_err download(struct pl_wr *out, struct pl_span mount)
{
    const struct pl_span quoted = pl_json_member(mount, "ca");
    struct pl_wr ca PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * quoted.n + 1);
    char url[LOGIN_TEXT_SIZE], *pem = (char *)pl_wr_take(&ca, quoted.n + 1);
    struct pl_json j;
    size_t n = 0;
    PL_REQUIRE(pem, NO_MEMORY);
    pl_json_init(&j, quoted.n ? quoted : PL_LIT("\"\""));
    PL_REQUIRE(pl_json_str(&j, pem, ca.n, 0, &n), JSON_VALUE);
    ca.n = n;
    pl_input_pem(&ca, "CERTIFICATE");
    PL_REQUIRE(!ca.bad && (ca.n || !quoted.n), NO_MEMORY);
    pl_login_text(url, pl_json_member(mount, "jwks_url"));
    return pl_http_get(out, url, pl_wr_span(&ca));
}

static pl_err replace_keys(struct pl_logins *l, struct login_mount *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_LOGIN_JWKS_BYTES);
    struct pl_issuers keys PL_CLEANUP(pl_issuers_free) = {0};
    PL_TRY(download(&text, m->text));
    pthread_mutex_lock(&l->lock);
    const pl_err e = pl_login_keys_read(&keys, l->crypto, m->text, pl_wr_span(&text));
    if (e == PL_OK) {
        const struct pl_issuers old = m->keys;
        m->keys = keys;
        m->fetched_ms = pl_clock_mono_ms();
        keys = old;
    }
    pthread_mutex_unlock(&l->lock);
    return pl_hsm_explain(e, "jwks_url serves no usable JWK Set");
}

static pl_err fetch(struct pl_logins *l, struct login_mount *m)
{
    pl_err e = PL_OK;
    pthread_mutex_lock(&m->fetching);
    if (pl_clock_mono_ms() >= m->fetch_after_ms) {
        e = replace_keys(l, m);
        m->fetch_after_ms = pl_clock_mono_ms() + (m->keys.n ? PAUSE_MS : FIRST_PAUSE_MS);
    }
    pthread_mutex_unlock(&m->fetching);
    return e;
}

/* JWT_KEY also if the keys were fetched longer ago than this. */
static pl_err verify(struct pl_logins *l, struct login_mount *m, const char *audience,
                     struct pl_span jwt, int64_t age_max_ms)
{
    uint8_t room[PL_TOKEN_TEXT];
    struct pl_wr text = pl_wr_fixed(room, sizeof(room));
    struct pl_signer signer = {0};
    const int64_t now_s = time(NULL);
    pl_err e = PL_FAIL(JWT_KEY);
    pthread_mutex_lock(&l->lock);
    if (m->keys.n && pl_clock_mono_ms() - m->fetched_ms <= age_max_ms) {
        snprintf(m->keys.issuer[0]->audience, sizeof(m->keys.issuer[0]->audience), "%s", audience);
        e = pl_jwt_verify(l->crypto, &signer, &m->keys, jwt,
                          &(struct pl_token_binding){.text = &text},
                          (struct pl_interval){now_s - SKEW_S, now_s + SKEW_S});
    }
    pthread_mutex_unlock(&l->lock);
    PL_TRY(e);
    return signer.iat_s >= now_s - JWT_AGE_MAX_S
               ? PL_OK
               : LOGIN_REFUSED("the JWT was issued more than a day ago");
}

pl_err pl_login_verify(struct pl_logins *l, struct login_mount *m, const char *audience,
                       struct pl_span jwt)
{
    const bool fetches = pl_json_member(m->text, "jwks_url").n;
    pl_err e = verify(l, m, audience, jwt, fetches ? REFETCH_MS : INT64_MAX);
    if (!fetches || pl_err_code(e) != PL_E_JWT_KEY)
        return e;
    const pl_err fetched = fetch(l, m);
    e = verify(l, m, audience, jwt, KEYS_AGE_MAX_MS);
    return pl_err_code(e) == PL_E_JWT_KEY && fetched != PL_OK ? fetched : e;
}
