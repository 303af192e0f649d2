#include "daemons/common/daemon.h"
#include "platform/platform.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { EVENT_MAX = 4096 };

const char *pl_num(uint64_t n)
{
    static _Thread_local char ring[8][24];
    static _Thread_local unsigned at;
    char *out = ring[at++ % 8];
    snprintf(out, sizeof(ring[0]), "%llu", (unsigned long long)n);
    return out;
}

static void begin(struct pl_jw *j, enum pl_level level, const char *event)
{
    static const char *const words[] = {"none", "error", "warn", "info"};
    int64_t now = 0;
    if (pl_clock_wall(&now) != PL_OK)
        now = 0;
    pl_jw_open(j, '{');
    pl_jw_key(j, "time");
    pl_jw_time(j, now);
    pl_jw_key(j, "level");
    pl_jw_text(j, words[level]);
    pl_jw_key(j, "event");
    pl_jw_text(j, event);
}

/* One write, so that lines of several threads do not mix. A line that cannot be written is lost:
 * there is nowhere else to say so. */
static void end(struct pl_jw *j)
{
    pl_jw_close(j, '}');
    pl_wr_u8(j->w, '\n');
    if (pl_wr_end(j->w) == PL_OK && write(STDERR_FILENO, j->w->p, j->w->n) < 0)
        return;
}

void pl_event(enum pl_level level, const char *event, ...)
{
    char buf[EVENT_MAX];
    struct pl_wr w = pl_wr_fixed(buf, sizeof(buf));
    struct pl_jw j = pl_jw(&w);
    va_list ap;
    begin(&j, level, event);
    va_start(ap, event);
    for (const char *key; (key = va_arg(ap, const char *));) {
        const char *value = va_arg(ap, const char *);
        pl_jw_key(&j, key);
        pl_jw_text(&j, value ? value : "");
    }
    va_end(ap);
    end(&j);
}

void pl_event_error(const char *event, const char *what, pl_err e)
{
    enum pl_code c = pl_err_code(e);
    char site[96];
    snprintf(site, sizeof(site), "%s:%d", e ? e->file : "", e ? e->line : 0);
    pl_event(PL_LOG_ERROR, event, "what", what ? what : "", "code", pl_code_name(c), "text",
             pl_code_text(c), "site", site, NULL);
}

static bool not_fetched_yet(const char *dir, pl_err e)
{
    return e != PL_OK && pl_service_defaulted(dir) &&
           (pl_err_code(e) == PL_E_TRUST_EMPTY || pl_service_absent(dir));
}

pl_err pl_daemon_trust_load(struct pl_trust_set **out, struct pl_crypto *c,
                            const struct pl_roots *roots, const char *dir, const char **out_bad)
{
    const pl_err e = pl_trust_load(out, c, roots, dir, out_bad);
    return not_fetched_yet(dir, e) ? pl_trust_load(out, c, roots, NULL, out_bad) : e;
}

void pl_daemon_trust(struct pl_trust_set *_Atomic *set, struct pl_crypto *c, const char *dir,
                     struct pl_interval now)
{
    const char *bad = "";
    const struct pl_trust_set *old = *set;
    const bool had_none = old->n + old->endorsements == 0;
    pl_err e = pl_trust_renew(set, c, dir, now, &bad);
    if (e != PL_OK && !(had_none && not_fetched_yet(dir, e)))
        pl_event_error("collateral", bad, e);
    if (*set != old)
        pl_event(PL_LOG_INFO, "collateral-renewed", NULL);
}
