/* Verifying a JWT with its issuer's keys, and fetching those. */
#include "client/inbox/http.h"
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <string.h>

enum {
    REFETCH_MS = 3600 * 1000,
    KEYS_AGE_MAX_MS = 24 * REFETCH_MS, /* while the issuer does not answer */
    PAUSE_MS = 60000,                  /* between two fetches, which anybody can cause */
    FIRST_PAUSE_MS = 5000,             /* the same, while the mount has no keys */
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

/* A set without a usable key also replaces the keys, since the issuer has withdrawn those. */
static pl_err adopt_set(struct pl_logins *l, struct login_mount *m, struct pl_span set)
{
    struct login_keys keys PL_CLEANUP(pl_login_keys_free) = {0};
    uint8_t digest[sizeof(m->set_sha256)];
    PL_TRY(pl_sha256_one(l->crypto, digest, set));
    if (memcmp(digest, m->set_sha256, sizeof(digest)) != 0) {
        PL_TRY(pl_login_keys_read(&keys, l->crypto, m, set, l->listener));
        const struct login_keys old = m->keys;
        m->keys = keys;
        keys = old;
        memcpy(m->set_sha256, digest, sizeof(digest));
    }
    m->fetched_ms = pl_clock_mono_ms();
    return PL_OK;
}

static pl_err replace_keys(struct pl_logins *l, struct login_mount *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_LOGIN_JWKS_BYTES);
    PL_TRY(download(&text, m->text));
    pthread_mutex_lock(&l->lock);
    const pl_err e = adopt_set(l, m, pl_without_bom(pl_wr_span(&text)));
    pthread_mutex_unlock(&l->lock);
    return pl_hsm_explain(e, "jwks_url serves no JWK Set; give the issuer's jwks_uri");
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
static pl_err verify(struct pl_logins *l, struct login_mount *m, const struct login_jwt *jwt,
                     int64_t age_max_ms)
{
    pthread_mutex_lock(&l->lock);
    const pl_err e =
        !m->keys.n || pl_clock_mono_ms() - m->fetched_ms <= age_max_ms
            ? pl_login_keys_verify(&m->keys, l->crypto, jwt)
            : pl_hsm_explain(PL_FAIL(JWT_KEY), "jwks_url has served no keys for a day");
    pthread_mutex_unlock(&l->lock);
    return e;
}

/* Any failure is a reason to fetch, because an issuer may give a new key the old one's kid. */
pl_err pl_login_verify(struct pl_logins *l, struct login_mount *m, const struct login_jwt *jwt)
{
    struct pl_failure fetched;
    if (!pl_json_member(m->text, "jwks_url").n)
        return verify(l, m, jwt, INT64_MAX);
    if (verify(l, m, jwt, REFETCH_MS) == PL_OK)
        return PL_OK;
    pl_hsm_enter();
    pl_failure_keep(&fetched, fetch(l, m));
    pl_hsm_enter();
    const pl_err e = verify(l, m, jwt, KEYS_AGE_MAX_MS);
    return e != PL_OK && fetched.error != PL_OK ? pl_failure_restore(&fetched) : e;
}

void pl_logins_set_warning(struct pl_logins *l, pl_logins_warning *warn, void *arg)
{
    l->listener = (struct login_listener){warn, arg};
}
