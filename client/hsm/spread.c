/* Spreads the uses of a busy key over its replicas.
 *
 * A replica may have missed a rotation, a freeze or a change of policy, so the preferred replica
 * (the first that is up) remains the authority. Its responses carry a mark, the header
 * `pleiad-spread`, unless the policy has quotas. Another replica gets a call only if the preferred
 * one was asked for the same operation just before and allowed it the last time. Its response is
 * delivered only if it has the same mark; otherwise the preferred replica is asked after all. */
#include "client/hsm/channel.h"
#include "client/hsm/failover.h"

enum {
    WARM_CALLS = 64,     /* before which no further connections are opened */
    CONFIRM_MS = 250,    /* at most, between calls to the preferred replica */
    PAUSE_MS = 500,      /* without such a call, after which its mark is forgotten */
    EXCLUDED_MS = 5000,  /* for a replica that has answered differently */
    DEADLINE_MS = 2000,  /* that a call needs to get away from a silent replica */
    SLACK_US = 2000,     /* latencies that differ by less are equal */
    RETRY_LATENCIES = 50 /* a slow replica is tried again after so many times its latency */
};

/* Returns false if no connection can take a request. */
static bool count_requests(size_t *out, const struct pl_channel *ch)
{
    bool usable = false;
    *out = ch->waiting.n;
    for (const struct connection *c = ch->first; c; c = c->next) {
        *out += c->streams;
        usable |= !c->retired;
    }
    return usable && !ch->down;
}

struct candidate {
    const struct pl_channel *channel; /* NULL: the replica cannot take the call */
    size_t requests;
};

/* No call waits for a connection to another replica; that is opened in the background. */
static struct candidate candidate_at(struct pl_channels *all, const struct pl_exchange *x, size_t i)
{
    struct candidate c = {0};
    if (i != x->at && (x->replica[i].successor || (x->avoid | x->spread->excluded) >> i & 1))
        return c;
    struct pl_channel *ch = pl_channel_of(all, x, i);
    if (ch && count_requests(&c.requests, ch))
        c.channel = ch;
    else if (ch)
        ch->probe = true;
    return c;
}

static bool is_slow(const struct pl_channel *ch, int64_t best_us, int64_t now_ms)
{
    return ch->latency_us > 2 * best_us + SLACK_US &&
           now_ms - ch->measured_ms < RETRY_LATENCIES * ch->latency_us / 1000;
}

/* Among those that are not far away or overloaded. Replicas with equal loads take turns. */
static size_t least_loaded(struct pl_channels *all, const struct pl_exchange *x, int64_t now_ms)
{
    struct candidate c[PL_VAULTS_MAX];
    int64_t best_us = INT32_MAX;
    size_t chosen = x->at, fewest = SIZE_MAX;
    for (size_t i = 0; i < x->replicas; i++) {
        c[i] = candidate_at(all, x, i);
        if (c[i].channel && c[i].channel->measured_ms && c[i].channel->latency_us < best_us)
            best_us = c[i].channel->latency_us;
    }
    for (size_t n = 1; n <= x->replicas; n++) {
        const size_t i = (x->spread->last + n) % x->replicas;
        if (c[i].channel && c[i].requests < fewest && !is_slow(c[i].channel, best_us, now_ms)) {
            chosen = i;
            fewest = c[i].requests;
        }
    }
    return chosen;
}

void pl_spread_choose(struct pl_channels *all, struct pl_exchange *x)
{
    struct pl_spread *s = x->spread;
    const size_t preferred = x->at;
    const bool repeated = x->routed;
    x->routed = true;
    x->diverted = false;
    if (!s || repeated)
        return;
    const int64_t now_ms = pl_now_ms();
    if (now_ms >= s->excluded_until_ms)
        s->excluded = 0;
    if (now_ms - s->asked_ms >= PAUSE_MS)
        s->mark = 0;
    if (s->mark && s->preferred == preferred && s->calls == WARM_CALLS &&
        now_ms - s->asked_ms < CONFIRM_MS && x->deadline_ms - now_ms >= DEADLINE_MS)
        x->at = least_loaded(all, x, now_ms);
    x->diverted = x->at != preferred;
    s->last = (uint8_t)x->at;
    if (!x->diverted)
        s->asked_ms = now_ms;
}

static void measure(struct pl_channel *ch, int64_t took_ms, int64_t now_ms)
{
    const bool recent = now_ms - ch->measured_ms < CONFIRM_MS;
    ch->latency_us = recent ? (3 * ch->latency_us + 1000 * took_ms) / 4 : 1000 * took_ms;
    ch->measured_ms = now_ms;
}

bool pl_spread_accepts(struct pl_channel *ch, struct pl_exchange *x, const struct pl_response *r)
{
    struct pl_spread *s = x->spread;
    if (!s)
        return true;
    const int64_t now_ms = pl_now_ms();
    const uint32_t mark = r->status == 200 ? r->spread : 0;
    if (mark)
        measure(ch, now_ms - x->sent_ms, now_ms);
    if (!x->diverted) {
        s->mark = mark;
        s->preferred = (uint8_t)x->at;
        if (s->calls < WARM_CALLS)
            s->calls++;
        return true;
    }
    if (mark && mark == s->mark)
        return true;
    if (s->mark && r->status != 400) { /* bad input says nothing about the replica */
        s->excluded |= UINT64_C(1) << x->at;
        s->excluded_until_ms = now_ms + EXCLUDED_MS;
    }
    return false;
}
