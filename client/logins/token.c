/* An agent's tokens. After the prefix comes base64url of:
 *
 *     vec   SubjectPublicKeyInfo of the agent that signed
 *     vec   mount, vec role, vec subject
 *     32    digest of the conditions that admitted it
 *     8     accessor
 *     be64  issued, be64 expires
 *     32*n  SHA-256 of the SubjectPublicKeyInfo of each other agent that signed an ancestor
 *     64    signature of a label, the team's id, vec the document's name, and all of the above */
#include "client/identity/signing_key.h"
#include "client/logins/logins.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum {
    TOKEN_BYTES = 640 + 32 * LOGIN_ANCESTORS_MAX,
    SIGNED_BYTES = TOKEN_BYTES + 128,
    SIGNATURE_BYTES = 64,
    SKEW_S = 300 /* between the clocks of two agents */
};

struct login_mount *pl_login_mount(struct pl_logins *l, const char *name)
{
    for (size_t i = 0; i < l->mounts; i++)
        if (strcmp(l->mount[i].name, name) == 0)
            return &l->mount[i];
    return NULL;
}

static struct pl_span role_of(struct pl_logins *l, const struct login_token *t)
{
    const struct login_mount *m = pl_login_mount(l, t->mount);
    const struct login_entry *role = m ? pl_login_find(&m->roles, pl_span_str(t->role)) : NULL;
    return role ? role->value : (struct pl_span){0};
}

struct pl_span pl_login_secret_entry(struct pl_span role, const char *member, const char *text)
{
    char found[LOGIN_TEXT_SIZE];
    PL_EACH_ELEMENT(entry, pl_json_member(role, "secret_ids"))
        if (strcmp(pl_login_text(found, pl_json_member(entry.value, member)), text) == 0)
            return entry.value;
    return (struct pl_span){0};
}

/* It covers whatever decides who may log in, and of the secret ids only the token's own. */
static pl_err digest_conditions(uint8_t out[static 32], struct pl_logins *l,
                                const struct login_token *t)
{
    static const char *const of_mount[] = {"issuer", "keys", "jwks_url", "ca"};
    static const char *const of_role[] = {"audience", "claims", "service_accounts", "role_id"};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(l->document.n + 64);
    const struct login_mount *m = pl_login_mount(l, t->mount);
    const struct pl_span role = role_of(l, t);
    if (*t->mount && !role.n)
        return LOGIN_REFUSED("the token's role %s/%s was removed", t->mount, t->role);
    for (size_t i = 0; m && i < sizeof(of_mount) / sizeof(*of_mount); i++)
        pl_wr_vec(&text, pl_json_member(m->text, of_mount[i]));
    for (size_t i = 0; i < sizeof(of_role) / sizeof(*of_role); i++)
        pl_wr_vec(&text, pl_json_member(role, of_role[i]));
    pl_wr_vec(&text, pl_login_secret_entry(role, "name", t->subject));
    PL_TRY(pl_wr_end(&text));
    return pl_sha256_one(l->crypto, out, pl_wr_span(&text));
}

static struct pl_span signed_text(uint8_t room[static SIGNED_BYTES], const struct pl_logins *l,
                                  struct pl_span body)
{
    struct pl_wr w = pl_wr_fixed(room, SIGNED_BYTES);
    pl_wr_bytes(&w, PL_LIT("pleiad agent token 1\0"));
    pl_wr_bytes(&w, PL_ARR(l->team));
    pl_wr_vec(&w, pl_span_str(l->name));
    pl_wr_bytes(&w, body);
    PL_ASSERT(!w.bad);
    return pl_wr_span(&w);
}

/* ---- Issuing --------------------------------------------------------------------------------- */

static pl_err write_token(struct pl_wr *w, struct pl_logins *l, struct login_token *t)
{
    uint8_t spki[PL_SPKI_MAX], room[SIGNED_BYTES];
    PL_TRY(digest_conditions(t->conditions, l, t));
    pl_wr_vec(w, pl_span(spki, pl_pub_to_spki(spki, &l->pub)));
    pl_wr_vec(w, pl_span_str(t->mount));
    pl_wr_vec(w, pl_span_str(t->role));
    pl_wr_vec(w, pl_span_str(t->subject));
    pl_wr_bytes(w, PL_ARR(t->conditions));
    pl_wr_bytes(w, PL_ARR(t->accessor));
    pl_wr_be64(w, (uint64_t)t->issued_s);
    pl_wr_be64(w, (uint64_t)t->expires_s);
    pl_wr_bytes(w, pl_span(t->ancestor, t->ancestors * sizeof(*t->ancestor)));
    const struct pl_span message = signed_text(room, l, pl_wr_span(w));
    uint8_t *signature = pl_wr_take(w, SIGNATURE_BYTES);
    PL_REQUIRE(signature, NO_MEMORY);
    return pl_any_sign(l->crypto, signature, l->key, message);
}

pl_err pl_login_issue(struct pl_hsm_result **out, struct pl_logins *l, struct login_token *t,
                      int64_t ttl_s)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOKEN_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * TOKEN_BYTES);
    t->issued_s = time(NULL);
    if (t->issued_s + ttl_s < t->expires_s)
        t->expires_s = t->issued_s + ttl_s;
    PL_TRY(pl_entropy(t->accessor, sizeof(t->accessor)));
    pthread_mutex_lock(&l->lock);
    const pl_err e = write_token(&bytes, l, t);
    pthread_mutex_unlock(&l->lock);
    PL_TRY(e);
    pl_wr_str(&text, PL_LOGIN_TOKEN_PREFIX);
    pl_wr_b64u(&text, pl_wr_span(&bytes));
    return pl_result_of(out, &text, 0);
}

/* ---- Checking -------------------------------------------------------------------------------- */

static void read_text(struct pl_rd *r, char *out, size_t size)
{
    const struct pl_span text = pl_rd_vec(r, size - 1);
    r->bad |= !pl_utf8_ok(text);
    snprintf(out, size, "%.*s", (int)text.n, text.n ? (const char *)text.p : "");
}

static bool is_agents_key(const struct pl_logins *l, struct pl_span spki)
{
    for (struct pl_rd r = pl_rd(pl_wr_span(&l->agents)); !r.bad && pl_rd_left(&r);)
        if (pl_span_eq(pl_rd_vec(&r, l->agents.n), spki))
            return true;
    return false;
}

static pl_err check_unsuspended(const struct pl_logins *l, struct pl_span spki)
{
    for (struct pl_rd r = pl_rd(pl_wr_span(&l->suspended)); !r.bad && pl_rd_left(&r);) {
        const struct pl_span key = pl_rd_vec(&r, l->suspended.n);
        const struct pl_span text = pl_rd_vec(&r, l->suspended.n);
        if (pl_span_eq(key, spki))
            return LOGIN_REFUSED("%.*s, and that agent has signed the token; log in at another",
                                 (int)text.n, (const char *)text.p);
    }
    return PL_OK;
}

static pl_err check_ancestor(const struct pl_logins *l, const uint8_t ancestor[static 32])
{
    uint8_t digest[32];
    for (struct pl_rd r = pl_rd(pl_wr_span(&l->agents)); !r.bad && pl_rd_left(&r);) {
        PL_TRY(pl_sha256_one(l->crypto, digest, pl_rd_vec(&r, l->agents.n)));
        if (memcmp(digest, ancestor, sizeof(digest)) == 0)
            return PL_OK;
    }
    return LOGIN_REFUSED("an agent that signed an ancestor of the token was removed or suspended");
}

static pl_err read_signed(struct login_token *t, struct pl_logins *l, struct pl_span bytes)
{
    uint8_t room[SIGNED_BYTES], conditions[32];
    struct pl_rd r = pl_rd(bytes);
    struct pl_pub pub;
    const struct pl_span spki = pl_rd_vec(&r, PL_SPKI_MAX);
    read_text(&r, t->mount, sizeof(t->mount));
    read_text(&r, t->role, sizeof(t->role));
    read_text(&r, t->subject, sizeof(t->subject));
    pl_rd_copy(&r, t->conditions, sizeof(t->conditions));
    pl_rd_copy(&r, t->accessor, sizeof(t->accessor));
    const uint64_t issued_s = pl_rd_be64(&r), expires_s = pl_rd_be64(&r);
    while (pl_rd_left(&r) > SIGNATURE_BYTES && t->ancestors < LOGIN_ANCESTORS_MAX)
        pl_rd_copy(&r, t->ancestor[t->ancestors++], sizeof(*t->ancestor));
    const struct pl_span signature = pl_rd_bytes(&r, SIGNATURE_BYTES);
    if (pl_rd_end(&r) != PL_OK || (issued_s | expires_s) > PL_U53_MAX)
        return LOGIN_REFUSED("the token is malformed");
    t->issued_s = (int64_t)issued_s;
    t->expires_s = (int64_t)expires_s;
    const struct pl_span message = signed_text(room, l, pl_span(bytes.p, bytes.n - signature.n));
    PL_TRY(check_unsuspended(l, spki));
    if (!is_agents_key(l, spki) || pl_pub_from_spki(&pub, spki) != PL_OK ||
        pl_pub_verify(l->crypto, &pub, message, signature.p) != PL_OK)
        return LOGIN_REFUSED("no agent of these logins has signed the token");
    for (size_t i = 0; i < t->ancestors; i++)
        PL_TRY(check_ancestor(l, t->ancestor[i]));
    PL_TRY(pl_sha256_one(l->crypto, t->signer, spki));
    PL_TRY(digest_conditions(conditions, l, t));
    if (memcmp(conditions, t->conditions, sizeof(conditions)) != 0)
        return LOGIN_REFUSED("the conditions that admitted %s to %s/%s have changed", t->subject,
                             t->mount, t->role);
    return PL_OK;
}

static bool has_prefix(const char *text)
{
    return strncmp(text, PL_LOGIN_TOKEN_PREFIX, strlen(PL_LOGIN_TOKEN_PREFIX)) == 0;
}

static pl_err read_token(struct login_token *t, struct pl_logins *l, const char *text)
{
    uint8_t bytes[TOKEN_BYTES];
    char accessor[2 * sizeof(t->accessor) + 1];
    size_t n = 0;
    if (!has_prefix(text) || pl_unb64u(bytes, sizeof(bytes), &n,
                                       pl_span_str(text + strlen(PL_LOGIN_TOKEN_PREFIX))) != PL_OK)
        n = 0;
    pthread_mutex_lock(&l->lock);
    const pl_err e = read_signed(t, l, pl_span(bytes, n));
    pthread_mutex_unlock(&l->lock);
    pl_wipe(bytes, sizeof(bytes));
    PL_TRY(e);
    pl_hex(accessor, PL_ARR(t->accessor));
    if (t->expires_s > time(NULL) + PL_LIMIT_LOGIN_TTL_S + SKEW_S)
        return LOGIN_REFUSED("the token %s lasts more than a day; check its signer's clock",
                             accessor);
    return time(NULL) < t->expires_s ? PL_OK : LOGIN_REFUSED("the token %s has expired", accessor);
}

/* A child ends when any agent in its line is removed. The first alone would not do, because a
 * compromised agent can claim any ancestors for a token that it signs. */
static pl_err note_ancestor(struct login_token *t, struct pl_logins *l)
{
    uint8_t spki[PL_SPKI_MAX], own[32];
    pthread_mutex_lock(&l->lock);
    const pl_err e = pl_sha256_one(l->crypto, own, pl_span(spki, pl_pub_to_spki(spki, &l->pub)));
    pthread_mutex_unlock(&l->lock);
    PL_TRY(e);
    bool known = memcmp(own, t->signer, sizeof(own)) == 0;
    for (size_t i = 0; i < t->ancestors; i++)
        known |= memcmp(t->ancestor[i], t->signer, sizeof(t->signer)) == 0;
    if (!known && t->ancestors == LOGIN_ANCESTORS_MAX)
        return LOGIN_REFUSED("the token's ancestors come from more than %d agents; log in again",
                             LOGIN_ANCESTORS_MAX);
    if (!known)
        memcpy(t->ancestor[t->ancestors++], t->signer, sizeof(t->signer));
    return PL_OK;
}

pl_err pl_logins_child(struct pl_logins *l, const char *parent, uint32_t ttl_s,
                       struct pl_hsm_result **out)
{
    struct login_token t = {.expires_s = time(NULL) + PL_LIMIT_LOGIN_TTL_S};
    *out = NULL;
    pl_hsm_enter();
    if (has_prefix(parent)) {
        PL_TRY(read_token(&t, l, parent));
        PL_TRY(note_ancestor(&t, l));
    } else if (snprintf(t.subject, sizeof(t.subject), "%s", parent) >= LOGIN_TEXT_SIZE) {
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the name of the parent is too long");
    }
    return pl_login_issue(out, l, &t, ttl_s ? ttl_s : LOGIN_DEFAULT_TTL_S);
}

/* MOUNT/ROLE/SUBJECT#ACCESSOR. The subject is percent-encoded, and cut to leave room. */
static void write_name(char out[static LOGIN_TEXT_SIZE], const struct login_token *t,
                       const char *accessor)
{
    const size_t end = LOGIN_TEXT_SIZE - sizeof("%00#") - strlen(accessor);
    size_t n = (size_t)snprintf(out, LOGIN_TEXT_SIZE, "%s/%s/", t->mount, t->role);
    for (const char *p = t->subject; *p && n <= end; p++) {
        if (*p > ' ' && *p <= '~' && !strchr(",#%", *p))
            out[n++] = *p;
        else
            n += (size_t)snprintf(out + n, LOGIN_TEXT_SIZE - n, "%%%02X", (uint8_t)*p);
    }
    snprintf(out + n, LOGIN_TEXT_SIZE - n, "#%s", accessor);
}

pl_err pl_logins_check(struct pl_logins *l, const char *token, struct pl_hsm_result **out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(l->document.n + 4096);
    struct login_token t = {0};
    char accessor[2 * sizeof(t.accessor) + 1], name[LOGIN_TEXT_SIZE];
    struct pl_jw j = pl_jw(&text);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(read_token(&t, l, token));
    pl_hex(accessor, PL_ARR(t.accessor));
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "accessor", accessor);
    pl_jw_put_u64(&j, "issued", (uint64_t)t.issued_s);
    pl_jw_put_u64(&j, "expires", (uint64_t)t.expires_s);
    if (*t.mount) {
        write_name(name, &t, accessor);
        pl_jw_put_text(&j, "name", name);
        pl_jw_put_text(&j, "mount", t.mount);
        pl_jw_put_text(&j, "role", t.role);
        pl_jw_put_text(&j, "subject", t.subject);
        pl_jw_put_raw(&j, "policies", pl_json_member(role_of(l, &t), "policies"));
    } else {
        pl_jw_put_text(&j, "parent", t.subject);
    }
    pl_jw_close(&j, '}');
    return pl_result_of(out, &text, 0);
}
