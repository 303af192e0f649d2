/* What Pleiad's daemons share: options, structured logs, a metrics page, an end by signal. */
#ifndef PL_DAEMONS_COMMON_DAEMON_H
#define PL_DAEMONS_COMMON_DAEMON_H

#include "base/base.h"
#include "platform/input/input.h"
#include "platform/metrics.h"
#include "platform/trust/trust.h"

#include <poll.h>

/* ---- options: `--name value` only; secrets never -----------------------------------------------
 */

struct pl_dopt {
    const char *name, *meta, *help; /* meta NULL: a flag */
    const char *value;              /* default; NULL: none. What was given replaces it */
    bool required;
};
/* Fills values in `opts` (ended by a NULL name). Returns -1 to go on, or the exit code: 0 after
 * --help or --version, 2 after a usage error, which is printed. */
int pl_daemon_options(struct pl_dopt *opts, const char *program, const char *what, int argc,
                      char **argv);
/* As pl_daemon_options, but required options may be missing. */
int pl_daemon_flags(struct pl_dopt *opts, const char *program, const char *what, int argc,
                    char **argv);
const char *pl_daemon_opt(const struct pl_dopt *opts, const char *name); /* asserted to exist */
/* pl_nearest_hint() for an unknown option, with or without its hyphens. */
const char *pl_daemon_hint(struct pl_nearest *n, const struct pl_dopt *opts, const char *typed,
                           const char *prefix);
/* A decimal number in [min, max], or *ok becomes false and the error is printed. */
uint64_t pl_daemon_number(const struct pl_dopt *opts, const char *name, uint64_t min, uint64_t max,
                          bool *ok);

/* ---- Running as a system service ---- */

enum { PL_SETTINGS_BYTES = 64 * 1024 };

/* The rows that the option table of a daemon needs for pl_service_args. */
/* clang-format off */
#define PL_SERVICE_OPTS                                                                            \
    {"system", NULL, "use the service's defaults and its file in /etc/pleiad", NULL, false},       \
    {"settings", "FILE", "read options from this file; flags override it", NULL, false},           \
    {"check", NULL, "check the options and exit", NULL, false}
/* clang-format on */

/* What a default value is relative to. systemd's STATE_DIRECTORY and CONFIGURATION_DIRECTORY
 * replace /var/lib/PROGRAM and /etc/pleiad. */
enum pl_service_folder { PL_NO_FOLDER, PL_IN_STATE, PL_IN_ETC };

struct pl_service_default {
    const char *option;
    enum pl_service_folder folder;
    const char *value;
};

struct pl_service_info {
    const char *program, *what;
    const char *file;                          /* of its settings, in /etc/pleiad */
    const struct pl_service_default *defaults; /* for --system; ended by a NULL option */
};

/* As pl_daemon_options, and also reads the settings file: lines of OPTION = VALUE. Flags override
 * the file, which overrides the defaults. Call it once in a process. */
int pl_service_args(struct pl_dopt *opts, const struct pl_service_info *info, int argc,
                    char **argv);
/* What --check does after the daemon has read its options: it refuses the values that would only
 * fail later, such as an address. Returns the exit code. */
int pl_service_check(const struct pl_dopt *opts);
/* Prints what is wrong with an option's value, and its line if it is from the file. Returns false. */
bool pl_service_refuse(const char *name, const char *problem);
/* Whether this value of an option is a default of --system, which nobody asked for by name. */
bool pl_service_defaulted(const char *value);
/* Whether this value is such a default and names a file that does not exist. */
bool pl_service_absent(const char *path);
/* Sends a state such as "READY=1" to the service manager, if there is one. */
void pl_notify(const char *state);

/* ---- events: one JSON object a line on stderr --------------------------------------------------
 */

enum pl_level { PL_LOG_ERROR = 1, PL_LOG_WARN, PL_LOG_INFO };
/* Pairs of name and text, ended by NULL. Text is escaped; nothing secret may be given. */
void pl_event(enum pl_level level, const char *event, ...) __attribute__((sentinel));
/* The same for an error: its code, sentence and site, and what it concerns (may be NULL). */
void pl_event_error(const char *event, const char *what, pl_err e);
/* A number as text for pl_event, in a ring of 8 buffers of this thread. */
const char *pl_num(uint64_t n);

/* ---- end, metrics ------------------------------------------------------------------------------
 */

/* Blocks SIGTERM, SIGINT and SIGHUP in all threads to come, ignores SIGPIPE, and returns a
 * descriptor that is readable when one arrived. -1 on failure. */
int pl_daemon_signals(void);
/* poll(2) for the main loop, which must wait here for that descriptor to work under Gramine. A
 * negative timeout counts as 0. */
int pl_daemon_poll(struct pollfd *fds, size_t n, int64_t timeout_ms);
/* As pl_trust_load, but the default folder of --system may be missing or empty. */
PL_CHECKED pl_err pl_daemon_trust_load(struct pl_trust_set **out, struct pl_crypto *c,
                                       const struct pl_roots *roots, const char *dir,
                                       const char **out_bad);
/* Reads a folder of collateral again, and says what came of it when there is something to say. */
void pl_daemon_trust(struct pl_trust_set *_Atomic *set, struct pl_crypto *c, const char *dir,
                     struct pl_interval now);
/* Takes what arrived there: true, end; false, SIGHUP: read again what may have changed. */
bool pl_daemon_ends(int signals);

/* Certificates of daemons: one is replaced after half its life, or when the clock stands outside
 * it, because it was set since. */
enum {
    PL_LEAF_LIFE_S = 24 * 3600,
    PL_LEAF_LOOK_MS = 10000, /* how often that is asked */
    /* How far not_before lies in the past. A verifier requires five minutes, because it does not
     * trust its own clock. The other five let that clock be behind the daemon's. */
    PL_LEAF_BACKDATE_S = 600,
};
static inline bool pl_leaf_is_old(int64_t not_after_s, int64_t now_s)
{
    return now_s > not_after_s - PL_LEAF_LIFE_S / 2 || now_s <= not_after_s - PL_LEAF_LIFE_S;
}

/* Serves GET /metrics (Prometheus text, version 0.0.4) on a loopback address, in a thread of its
 * own, one connection at a time. `write` appends the page. DAEMON_METRICS when the address is not
 * loopback or cannot be bound. The thread ends with the process. */
PL_CHECKED pl_err pl_metrics_start(const char *address, void (*write)(void *arg, struct pl_wr *w),
                                   void *arg);
/* Before that call: lets the page have any IPv4 address, and serves it only to this list of at most
 * 8 IPv4 addresses. NULL changes nothing. False after it printed an error. */
bool pl_metrics_allow(const char *addresses);
/* Whether pl_metrics_start() accepts the address. */
bool pl_metrics_can_serve(const char *address);
/* Once it returns, `write` does not run: the page is empty. Also where none was started. */
void pl_metrics_stop(void); /* a later start keeps the listener, and replaces the page */
struct pl_disk_space {
    uint64_t free_bytes, size_bytes;
};
/* Of the file system that holds `path`, which may be NULL. False if that is unknown. */
bool pl_disk_space(struct pl_disk_space *out, const char *path);
/* The size and free space of the file system that holds `path`; nothing if they are unknown. */
void pl_metric_disk(struct pl_wr *w, const char *path);
void pl_metric_memory(struct pl_wr *w);

#endif
