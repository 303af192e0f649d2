/* The certificates of a service's recent callers, which only the service sees expire. */
#include "daemons/common/daemon.h"
#include "daemons/common/expiry.h"
#include "platform/expiry.h"
#include "platform/metrics.h"
#include "platform/platform.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { CALLERS = 64, NAME_BYTES = 256, DAY_S = 24 * 3600, RECENT_S = 7 * DAY_S };
enum { SHORT_LIFE_S = 31 * DAY_S };

struct caller {
    char name[NAME_BYTES];
    int64_t expires_s, seen_s, logged_s;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct caller callers[CALLERS]; /* those whose certificates expire first */

static int64_t expiry_of(const struct caller *c, int64_t now_s)
{
    return c->expires_s && now_s - c->seen_s < RECENT_S ? c->expires_s : INT64_MAX;
}

/* Returns the caller's entry. A new caller takes the entry that expires last, or gets NULL if its
 * own certificate lasts even longer. */
static struct caller *entry_for(const char *name, int64_t expires_s, int64_t now_s)
{
    struct caller *last = callers;
    for (struct caller *c = callers; c < callers + CALLERS; c++) {
        if (strncmp(c->name, name, NAME_BYTES - 1) == 0)
            return c;
        if (expiry_of(c, now_s) > expiry_of(last, now_s))
            last = c;
    }
    if (!expires_s || expires_s >= expiry_of(last, now_s))
        return NULL;
    *last = (struct caller){0};
    snprintf(last->name, sizeof(last->name), "%s", name);
    return last;
}

void pl_callers_note(const char *name, int64_t expires_s)
{
    char when[PL_TIME_LEN + 1] = "";
    int64_t now_s = 0;
    if (pl_clock_wall(&now_s) != PL_OK)
        return;
    pthread_mutex_lock(&lock);
    struct caller *c = entry_for(name, expires_s, now_s);
    if (c) {
        c->expires_s = expires_s;
        c->seen_s = now_s;
    }
    const bool warns =
        c && expires_s && expires_s - now_s < PL_EXPIRY_WARNING_S && now_s - c->logged_s >= DAY_S;
    if (warns)
        c->logged_s = now_s;
    pthread_mutex_unlock(&lock);
    if (!warns)
        return;
    pl_time_format(when, expires_s);
    pl_event(PL_LOG_WARN, "caller-certificate-expiring", "caller", name, "expires", when, NULL);
}

void pl_callers_note_issued(const char *name, int64_t from_s, int64_t expires_s)
{
    pl_callers_note(name, expires_s - from_s < SHORT_LIFE_S ? 0 : expires_s);
}

void pl_metric_callers(struct pl_wr *w)
{
    int64_t now_s = 0, first_s = INT64_MAX;
    if (pl_clock_wall(&now_s) != PL_OK)
        return;
    pthread_mutex_lock(&lock);
    for (const struct caller *c = callers; c < callers + CALLERS; c++)
        if (expiry_of(c, now_s) < first_s)
            first_s = c->expires_s;
    pthread_mutex_unlock(&lock);
    if (first_s < INT64_MAX)
        pl_metric(w, "pleiad_caller_certificate_expiry_timestamp_seconds", "gauge",
                  "when the first certificate of a recent caller expires", (uint64_t)first_s);
}
