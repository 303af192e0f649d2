/* The order of work when a call needs only some of its vaults. One thread serves them all, so a
 * spare vault's handshake delays the others, and so does its quote, on a TPM for a long time. */
#include "client/internal.h"

enum { SPARE_WAIT_MS = 25 };

static size_t count(const struct pl_fan *f, enum pl_vc_state state)
{
    size_t n = 0;
    for (size_t i = 0; i < f->n; i++)
        n += f->vc[i].state == state;
    return n;
}

static size_t asked(const struct pl_fan *f) { return count(f, PL_VC_ASKED) + count(f, PL_VC_DONE); }
static size_t quoted(const struct pl_fan *f) { return asked(f) + count(f, PL_VC_BINDING); }

/* They go on while the first vaults write their logs, so that no vault counts a failed handshake.
 */
bool pl_spare_handshakes_wait(const struct pl_fan *f)
{
    return f->defers_spares && pl_now_ms() < f->start_ms + SPARE_WAIT_MS && asked(f) < f->need &&
           quoted(f) + count(f, PL_VC_BIND) >= f->need;
}

bool pl_spare_quote_waits(const struct pl_vc *vc)
{
    const struct pl_fan *f = vc->fan;
    return f->defers_spares && vc->state == PL_VC_BIND && pl_session_bound(&vc->session) != PL_OK &&
           pl_now_ms() < f->spare_quotes_ms && quoted(f) >= f->need;
}

/* Spares wait a little longer than a quote takes, but for at most half of the time that one more
 * quote would leave. A spare's own quote does not make the next spare wait again. */
void pl_spare_quote_made(const struct pl_vc *vc, int64_t began_ms)
{
    struct pl_fan *f = vc->fan;
    const int64_t now_ms = pl_now_ms(), quote_ms = now_ms - began_ms;
    const int64_t wait_ms = quote_ms + SPARE_WAIT_MS;
    const int64_t most_ms = (f->deadline_ms - now_ms - quote_ms) / 2;
    if (quoted(f) < f->need)
        f->spare_quotes_ms = now_ms + (wait_ms < most_ms ? wait_ms : most_ms);
}

int64_t pl_spare_next_ms(const struct pl_fan *f)
{
    int64_t next = pl_spare_handshakes_wait(f) ? f->start_ms + SPARE_WAIT_MS : INT64_MAX;
    for (size_t i = 0; i < f->n; i++)
        if (f->spare_quotes_ms < next && pl_spare_quote_waits(&f->vc[i]))
            next = f->spare_quotes_ms;
    return next;
}
