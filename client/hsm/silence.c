#include "client/hsm/silence.h"
#include "private/admin.h"

#include <stdlib.h>
#include <string.h>

enum {
    WATCH_MS = 600 * 1000,         /* after the last request or question */
    BORROWED_WATCH_MS = 30 * 1000, /* without a thread there are no probes, so it must expire */
    PROBE_MS = 10 * 1000,          /* at least */
    UNREACHABLE_MS = 1000,         /* a connection that fails this late was not refused */
    SLOWDOWN = 4,                  /* a vault may take this many times its usual time */
    UNHEARD_MS = PL_NET_HANDSHAKE_MS * 4 / 5, /* a close this late was the vault's time limit */
};

static int64_t larger(int64_t a, int64_t b) { return a > b ? a : b; }
static int64_t smaller(int64_t a, int64_t b) { return a < b ? a : b; }

static struct pl_silence *find(const struct pl_hsm *hsm, const struct pl_place *place)
{
    struct pl_silence *s = hsm->silence;
    while (s && strcmp(s->endpoint, place->endpoint) != 0)
        s = s->next;
    return s;
}

struct pl_silence *pl_silence_of(struct pl_hsm *hsm, const struct pl_place *place)
{
    struct pl_silence *s = find(hsm, place);
    if (!s && (s = malloc(sizeof(*s)))) {
        *s = (struct pl_silence){.next = hsm->silence,
                                 .hsm = hsm,
                                 .patience_ms = hsm->patience_ms,
                                 .probe_ms = PROBE_MS};
        memcpy(s->endpoint, place->endpoint, sizeof(s->endpoint));
        hsm->silence = s;
    }
    return s;
}

void pl_silence_free(struct pl_hsm *hsm)
{
    for (struct pl_silence *s = hsm->silence, *next; s; s = next) {
        next = s->next;
        free(s);
    }
}

bool pl_silence_is_down(const struct pl_hsm *hsm, const struct pl_place *place)
{
    const struct pl_silence *s = find(hsm, place);
    return s && s->down;
}

int64_t pl_silence_failed_ms(const struct pl_hsm *hsm, const struct pl_place *place)
{
    const struct pl_silence *s = find(hsm, place);
    return s ? s->failed_ms : 0;
}

bool pl_silence_has_lasted(const struct pl_hsm *hsm, const struct pl_place *place)
{
    const int64_t since_ms = pl_silence_failed_ms(hsm, place);
    return since_ms && pl_now_ms() - since_ms >= hsm->deadline_ms;
}

void pl_silence_begin(struct pl_silence *s)
{
    if (!s->since_ms && pl_now_ms() < s->until_ms)
        s->since_ms = pl_now_ms();
}

void pl_silence_end(struct pl_silence *s)
{
    s->since_ms = 0;
    if (s->down)
        s->down = NULL;
}

bool pl_silence_lasts(struct pl_silence *s)
{
    if (pl_now_ms() >= s->until_ms)
        pl_silence_end(s);
    return s->since_ms || s->down;
}

void pl_silence_watch(struct pl_silence *s, unsigned timeout_ms)
{
    if (!pl_silence_lasts(s) || !s->hsm->borrowed)
        s->until_ms = pl_now_ms() + timeout_ms + (s->hsm->borrowed ? BORROWED_WATCH_MS : WATCH_MS);
    s->probe_ms = larger(s->probe_ms, timeout_ms);
}

int64_t pl_silence_limit_ms(const struct pl_silence *s, unsigned timeout_ms)
{
    return s->patience_ms ? smaller(s->patience_ms, timeout_ms) : timeout_ms;
}

bool pl_silence_too_long(struct pl_silence *s, unsigned timeout_ms)
{
    if (!s->since_ms || pl_now_ms() - s->since_ms < pl_silence_limit_ms(s, timeout_ms))
        return false;
    s->down = PL_FAIL(NET_DEADLINE);
    return true;
}

/* A long wait may have been an outage and not the vault's usual time, so patience at most doubles.
 */
static void adjust_patience(struct pl_silence *s, int64_t begun_ms)
{
    if (begun_ms < s->measured_ms)
        return;
    s->measured_ms = pl_now_ms();
    const int64_t allowed_ms = SLOWDOWN * (s->measured_ms - begun_ms);
    s->patience_ms = larger(s->hsm->patience_ms, smaller(allowed_ms, 2 * s->patience_ms));
}

/* Whether a failed connection shows that the vault is silent. A vault that receives nothing closes
 * the connection when its own time limit expires, whereas a busy one closes it at once. */
static bool shows_silence(enum pl_code code, int64_t lasted_ms)
{
    if (code == PL_E_NET_CLOSED)
        return lasted_ms >= UNHEARD_MS;
    if (code == PL_E_NET_CONNECT)
        return lasted_ms >= UNREACHABLE_MS;
    return code == PL_E_NET_DEADLINE || code == PL_E_NET_CONNECT_TIME;
}

void pl_silence_connected(struct pl_silence *s, int64_t begun_ms, pl_err why)
{
    const enum pl_code code = why ? pl_err_code(why) : PL_E_OK;
    const bool is_unreached =
        code == PL_E_NET_CONNECT || code == PL_E_NET_DEADLINE || code == PL_E_NET_CONNECT_TIME;
    if (!is_unreached)
        s->failed_ms = 0;
    else if (!s->failed_ms)
        s->failed_ms = begun_ms;
    if (!why)
        adjust_patience(s, begun_ms);
    if (!shows_silence(code, pl_now_ms() - begun_ms)) {
        s->since_ms = 0;
        s->down = code == PL_E_NET_CONNECT && s->hsm->patience_ms ? why : NULL;
    } else if (s->since_ms) {
        s->down = PL_FAIL(NET_DEADLINE);
    }
}

void pl_hsm_unreachable(struct pl_hsm *hsm, struct pl_report *out)
{
    memset(out, 0, sizeof(*out));
    for (struct pl_silence *s = hsm->silence; s && out->vaults < PL_VAULTS_MAX; s = s->next) {
        const pl_err why = s->down;
        if (!why)
            continue;
        s->until_ms = pl_now_ms() + WATCH_MS;
        memcpy(out->vault[out->vaults].endpoint, s->endpoint, sizeof(s->endpoint));
        out->vault[out->vaults++].why = why;
    }
}
