/* Two vaults that have verified each other's generations share a secret, by Diffie-Hellman between
 * those keys. A roster claim and a countersignature convince only their recipient, so MACs under
 * that secret can replace both signatures. */
#include "generation.h"

#include <string.h>

static const char query_name[] = "?paired=";
enum { DIGITS = PL_B64U_LEN(PAIRED_MAC_BYTES) };

struct pair {
    uint8_t ours[PL_P256_PUB_BYTES], theirs[PL_P256_PUB_BYTES], secret[PL_SHA256_BYTES];
};

struct pairs {
    pthread_mutex_t mutex; /* taken alone */
    size_t added;
    struct pair ring[PL_WITNESSES_MAX];
};

pl_err paired_start(struct vaultd *vd)
{
    struct pairs *pairs = (void *)pl_arena_take(&vd->secrets, sizeof(*pairs));
    PL_REQUIRE(pairs, DAEMON_START);
    *pairs = (struct pairs){.mutex = PTHREAD_MUTEX_INITIALIZER};
    vd->pairs = pairs;
    return PL_OK;
}

/* Under pairs->mutex. */
static pl_err find_pair(const struct pair **out, struct pairs *pairs, struct pl_crypto *c,
                        const struct pl_own_generation *g, const uint8_t *theirs)
{
    uint8_t shared[PL_P256_PRIV_BYTES];
    for (*out = pairs->ring; *out < pairs->ring + PL_WITNESSES_MAX; ++*out)
        if (memcmp((*out)->theirs, theirs, PL_P256_PUB_BYTES) == 0 &&
            memcmp((*out)->ours, g->claim.key, PL_P256_PUB_BYTES) == 0)
            return PL_OK;
    struct pair *p = &pairs->ring[pairs->added++ % PL_WITNESSES_MAX];
    pl_wipe(p, sizeof(*p));
    pl_err e = pl_ecdh(c, shared, PL_ARR(g->key.raw), theirs);
    if (e == PL_OK)
        e = pl_hkdf(c, p->secret, sizeof(p->secret), PL_ARR(shared), pl_span(NULL, 0),
                    PL_LIT("pleiad witness pair 1"));
    pl_wipe(shared, sizeof(shared));
    pl_crypto_clear_stack();
    PL_TRY(e);
    memcpy(p->ours, g->claim.key, sizeof(p->ours));
    memcpy(p->theirs, theirs, sizeof(p->theirs));
    *out = p;
    return PL_OK;
}

/* Both generations are looked up each time, so a secret ends with either of them. */
static pl_err mac_of(uint8_t out[static PAIRED_MAC_BYTES], const struct pairing *p,
                     const struct pl_span parts[static 3])
{
    const struct pl_own_generation *g = pl_generation_newest(p->vd->keys);
    struct pairs *pairs = p->vd->pairs;
    const struct pair *pair;
    struct pl_vault_line line;
    uint8_t id[32];
    PL_REQUIRE(g && pairs && vault_of_log(id, p->peer), GENERATION_AWAITED);
    lines_get(&line, p->vd, id);
    PL_REQUIRE(line.verified && (!p->tag || p->tag == generation_tag(line.key)),
               GENERATION_AWAITED);
    pthread_mutex_lock(&pairs->mutex);
    pl_err e = find_pair(&pair, pairs, p->c, g, line.key);
    if (e == PL_OK)
        e = pl_hmac(p->c, out, PL_ARR(pair->secret), parts, 3);
    pthread_mutex_unlock(&pairs->mutex);
    return e;
}

/* The body names the requester's log, so a question cannot be reflected. */
static pl_err question_mac(struct pairing *p, struct pl_span body)
{
    struct team_state s;
    PL_TRY(team_newest(&s, p->vd, p->c));
    PL_REQUIRE(s.serial, GENERATION_AWAITED);
    return mac_of(p->question, p, (struct pl_span[]){PL_LIT("question"), PL_ARR(s.sha256), body});
}

static pl_err answer_mac(uint8_t out[static PAIRED_MAC_BYTES], const struct pairing *p,
                         struct pl_span answer)
{
    return mac_of(out, p, (struct pl_span[]){PL_LIT("answer"), PL_ARR(p->question), answer});
}

static bool matches(struct pl_span digits, const uint8_t mac[static PAIRED_MAC_BYTES])
{
    uint8_t given[PAIRED_MAC_BYTES];
    return pl_unb64u_exact(given, sizeof(given), digits) == PL_OK &&
           pl_ct_eq(given, mac, sizeof(given));
}

/* ---- The requester --------------------------------------------------------------------------- */

pl_err paired_ask(char out_query[static PAIRED_QUERY_SIZE], struct pairing *p, struct pl_span body)
{
    static_assert(sizeof(query_name) + DIGITS <= PAIRED_QUERY_SIZE, "the query fits");
    PL_TRY(question_mac(p, body));
    memcpy(out_query, query_name, sizeof(query_name));
    pl_b64u(out_query + strlen(query_name), PL_ARR(p->question));
    return PL_OK;
}

bool paired_answered(const struct pairing *p, struct pl_span *answer)
{
    uint8_t mac[PAIRED_MAC_BYTES];
    if (answer->n < DIGITS)
        return false;
    answer->n -= DIGITS;
    return answer_mac(mac, p, *answer) == PL_OK &&
           matches(pl_span(answer->p + answer->n, DIGITS), mac);
}

/* ---- The witness ----------------------------------------------------------------------------- */

bool paired_is_asked(struct pl_span query)
{
    return query.n >= strlen(query_name) + DIGITS &&
           memcmp(query.p, query_name, strlen(query_name)) == 0;
}

pl_err paired_check(struct pairing *p, struct pl_span query, struct pl_span body)
{
    const struct pl_span digits = pl_span_sub(query, strlen(query_name), DIGITS);
    p->tag = countersign_asked(&query);
    PL_TRY(question_mac(p, body));
    PL_REQUIRE(p->tag && matches(digits, p->question), GENERATION_AWAITED);
    return PL_OK;
}

pl_err paired_answer(struct pl_wr *answer, const struct pairing *p)
{
    uint8_t mac[PAIRED_MAC_BYTES];
    PL_TRY(answer_mac(mac, p, pl_wr_span(answer)));
    pl_wr_b64u(answer, PL_ARR(mac));
    return pl_wr_end(answer);
}
