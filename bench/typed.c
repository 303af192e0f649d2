/* Loads a server with operations on typed keys, and prints one line of JSON.
 *
 *     bench_typed sdk     FOLDER  OP BATCH CONNECTIONS MS PID   a vault, through a pl_hsm
 *     bench_typed threads FOLDER  OP BATCH CONNECTIONS MS PID   threads that sign on one pl_hsm
 *     bench_typed floor   ADDRESS OP BATCH CONNECTIONS MS PID   bench_floor h2; BATCH is 1
 *     bench_typed transit ADDRESS OP BATCH CONNECTIONS MS PID   Vault or the agent, over TLS
 *     bench_typed pkcs11  MODULE  OP BATCH CONNECTIONS MS PID   $PLEIAD_AGENT; p256, BATCH is 1
 *     bench_typed bare OP MS                                    the library alone, in this process
 *     bench_typed repeat FOLDER OP BATCH CONNECTIONS REQUESTS   at least so many, as for sdk
 *     bench_typed fill FOLDER KEYS                              creates keys, and prints nothing
 *
 * OP is ed25519, p256, rsa2048, rsa3072, wrap, unwrap or mac; for transit also create, kv-read,
 * kv-write or day; and for bare also frost. The key is $BENCH_KEY, or else the one named like OP.
 * PID is the server, whose processor time is read around the MS milliseconds that are counted;
 * PID+PID adds up several, and 0 is this process. The file $BENCH_STARTED is created when they
 * begin. Any failed request ends the program with an error.
 *
 * With $BENCH_RATE, transit is an open loop: so many requests are due each second, latency counts
 * from the time at which a request was due, and failures are counted. A connection that breaks
 * moves to the next of several addresses, which commas separate. */
#include "bench/typed.h"
#include "bench/load.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LATENCIES = 1 << 20, WARM_MS = 200, PATIENCE_MS = 60000, NS_PER_MS = 1000000 };
/* Responses can come in bursts, so a slow server's round goes on until there are this many for each
 * connection, or it is this many times as long. */
enum { RESPONSES_MIN = 8, STRETCH_MAX = 4 };

struct latencies {
    atomic_uint n;
    _Atomic uint32_t us[LATENCIES];
};

static atomic_uint connected, failures;
static atomic_bool counting;
static struct latencies requests, writes;
static struct {
    unsigned rate, total; /* 0: a closed loop */
    atomic_uint taken;
    int64_t began_ns; /* valid once `counting` is set */
} schedule;

static void pause_ns(int64_t ns)
{
    if (ns > 0)
        nanosleep(&(struct timespec){ns / 1000 / NS_PER_MS, ns % (1000L * NS_PER_MS)}, NULL);
}

static void pause_ms(unsigned ms) { pause_ns((int64_t)ms * NS_PER_MS); }

int64_t typed_next(void)
{
    if (!schedule.rate)
        return pl_clock_mono_ns();
    const unsigned i = schedule.taken++;
    while (!counting || i >= schedule.total)
        pause_ms(WARM_MS / 4);
    const int64_t due_ns = schedule.began_ns + (int64_t)i * 1000 * NS_PER_MS / schedule.rate;
    pause_ns(due_ns - pl_clock_mono_ns());
    return due_ns;
}

void typed_failed(const char *why)
{
    if (failures++ == 0)
        fprintf(stderr, "bench_typed: %.600s\n", why);
    if (!schedule.rate || !counting)
        _exit(1);
}

void typed_connected(void) { connected++; }

static void count(struct latencies *l, int64_t began_ns)
{
    if (counting)
        l->us[l->n++ % LATENCIES] = (uint32_t)((pl_clock_mono_ns() - began_ns) / 1000);
}

void typed_count(int64_t began_ns) { count(&requests, began_ns); }

void typed_count_write(int64_t began_ns)
{
    count(&requests, began_ns);
    count(&writes, began_ns);
}

void typed_thread(void *(*run)(void *), void *arg)
{
    pthread_t thread;
    kit_need(pthread_create(&thread, NULL, run, arg) == 0, "thread");
}

/* ---- The floor program's client -------------------------------------------------------------- */

static char floor_path[64];

static void ask_floor(struct caller *c)
{
    caller_ask(c, floor_path, PL_LIT("{\"data\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"}"));
}

static void on_floor_open(void *arg, struct caller *c)
{
    (void)arg;
    typed_connected();
    ask_floor(c);
}

static void on_floor_answer(void *arg, struct caller *c, const struct pl_response *r)
{
    (void)arg;
    kit_need(r->status == 200, "the floor program's response");
    typed_count((int64_t)c->asked_ns);
    ask_floor(c);
}

static void *turn_floor(void *arg)
{
    for (;;)
        load_turn(arg, 1000);
    return NULL;
}

static void start_floor(const struct typed_load *load)
{
    static struct load l;
    static const struct load_events events = {on_floor_open, on_floor_answer, NULL};
    snprintf(floor_path, sizeof(floor_path), "/v1/keys/AAAAAAAAAAAAAAAAAAAAAA/%s",
             typed_op_word(load->op));
    load_open(&l, "floor-client.pem", load->target, load->connections, &events);
    typed_thread(turn_floor, &l);
}

/* ---- Measuring ------------------------------------------------------------------------------- */

static int ascending(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Returns 0 if nothing was counted. */
static uint32_t percentile_us(const struct latencies *l, unsigned percent)
{
    static uint32_t sorted[LATENCIES];
    const size_t total = l->n, n = total < LATENCIES ? total : LATENCIES;
    for (size_t i = 0; i < n; i++)
        sorted[i] = l->us[i];
    qsort(sorted, n, sizeof(*sorted), ascending);
    return n ? sorted[n * percent / 100] : 0;
}

static uint64_t servers_cpu_ns(const char *pids)
{
    uint64_t sum = 0;
    for (char *end = NULL; *pids; pids = end + (*end == '+')) {
        const long pid = strtol(pids, &end, 10);
        kit_need(end != pids, "a process id");
        sum += kit_cpu_ns(pid ? (int)pid : getpid());
    }
    return sum;
}

static void wait_for_responses(const struct typed_load *load, unsigned ms)
{
    const unsigned wanted = schedule.rate ? schedule.total : RESPONSES_MIN * load->connections;
    const int64_t began_ms = pl_clock_mono_ms();
    for (pause_ms(ms); requests.n + failures < wanted; pause_ms(10)) {
        const int64_t waited_ms = pl_clock_mono_ms() - began_ms;
        if (!schedule.rate && requests.n && waited_ms >= (int64_t)ms * STRETCH_MAX)
            return;
        kit_need(waited_ms < ms + PATIENCE_MS, "the responses did not come");
    }
}

static void measure(const struct typed_load *load, unsigned ms, const char *pids)
{
    for (unsigned waited = 0; connected < load->connections; waited += 10) {
        kit_need(waited < PATIENCE_MS, "the connections did not open");
        pause_ms(10);
    }
    pause_ms(WARM_MS);
    if (getenv("BENCH_STARTED"))
        MUST(pl_file_write(getenv("BENCH_STARTED"), PL_LIT(""), 0600, PL_FILE_REPLACE));
    const uint64_t cpu_before_ns = servers_cpu_ns(pids);
    const int64_t began_ns = pl_clock_mono_ns();
    schedule.began_ns =
        began_ns + (int64_t)WARM_MS / 2 * NS_PER_MS; /* all threads are awake then */
    counting = true;
    wait_for_responses(load, ms);
    counting = false;
    const double seconds = (double)(pl_clock_mono_ns() - began_ns) / 1e9;
    const double cpu_seconds = (double)(servers_cpu_ns(pids) - cpu_before_ns) / 1e9;
    const size_t total = requests.n;
    kit_need(total > 0, "no request completed");
    printf("{\"operations\":%zu,\"seconds\":%.3f,\"cpu_seconds\":%.4f,\"p50_us\":%u,\"p99_us\":%u,"
           "\"write_p50_us\":%u,\"failed\":%u}\n",
           total * load->batch, seconds, cpu_seconds, percentile_us(&requests, 50),
           percentile_us(&requests, 99), percentile_us(&writes, 50), (unsigned)failures);
}

static void measure_bare(enum typed_op op, unsigned ms)
{
    uint8_t data[TYPED_DATA_BYTES] = {0}, out[TYPED_RESULT_MAX];
    size_t n = 0;
    typed_bare(op, out, data);
    const uint64_t cpu_before_ns = kit_cpu_ns(getpid());
    for (const int64_t end_ms = pl_clock_mono_ms() + ms; pl_clock_mono_ms() < end_ms;)
        for (unsigned i = 0; i < 256; i++, n++)
            typed_bare(op, out, data);
    printf("{\"operations\":%zu,\"cpu_seconds\":%.4f}\n", n,
           (double)(kit_cpu_ns(getpid()) - cpu_before_ns) / 1e9);
}

static bool is_bare(enum typed_op op)
{
    return op < TYPED_CREATE || (op >= TYPED_FROST && op < TYPED_OPS);
}

unsigned typed_setting(const char *name)
{
    const char *text = getenv(name);
    return text ? kit_number(text) : 0;
}

static struct typed_load load_of(char **argv)
{
    const char *key = getenv("BENCH_KEY");
    return (struct typed_load){.target = argv[2],
                               .op = typed_op_of(argv[3]),
                               .batch = kit_number(argv[4]),
                               .connections = kit_number(argv[5]),
                               .key = key ? key : argv[3],
                               .warm_up = typed_setting("BENCH_WARM_UP")};
}

static void repeat(char **argv)
{
    static struct typed_load load;
    load = load_of(argv);
    kit_need(load.op < TYPED_FROST && load.connections <= TYPED_CONNECTIONS_MAX, "the arguments");
    counting = true;
    typed_start_sdk(&load);
    for (const unsigned wanted = kit_number(argv[6]); requests.n < wanted;)
        pause_ms(1);
    printf("{\"operations\":%zu}\n", (size_t)requests.n * load.batch);
}

static bool run_load(char **argv)
{
    static const struct {
        const char *word;
        void (*start)(const struct typed_load *load);
    } drivers[] = {{"sdk", typed_start_sdk},
                   {"floor", start_floor},
                   {"threads", typed_start_threads},
                   {"transit", typed_start_transit},
                   {"pkcs11", typed_start_pkcs11}};
    static struct typed_load load;
    load = load_of(argv);
    if (load.op >= TYPED_FROST || !load.batch || load.connections > TYPED_CONNECTIONS_MAX)
        return false;
    schedule.rate = typed_setting("BENCH_RATE");
    schedule.total = (unsigned)((uint64_t)schedule.rate * kit_number(argv[6]) / 1000);
    for (size_t i = 0; i < sizeof(drivers) / sizeof(*drivers); i++)
        if (strcmp(argv[1], drivers[i].word) == 0) {
            drivers[i].start(&load);
            measure(&load, kit_number(argv[6]), argv[7]);
            return true;
        }
    return false;
}

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], "bare") == 0 && is_bare(typed_op_of(argv[2]))) {
        measure_bare(typed_op_of(argv[2]), kit_number(argv[3]));
    } else if (argc == 7 && strcmp(argv[1], "repeat") == 0) {
        repeat(argv);
    } else if (argc == 4 && strcmp(argv[1], "fill") == 0) {
        typed_fill(argv[2], kit_number(argv[3]));
    } else if (argc != 8 || !run_load(argv)) {
        fputs("usage: bench_typed sdk|threads|floor|transit|pkcs11|bare|repeat|fill ...: see "
              "bench/typed.c\n",
              stderr);
        return 2;
    }
    fflush(stdout);
    _exit(0); /* the load's threads still use the libraries */
}
