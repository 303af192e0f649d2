#include "platform/sim/backend.h"
#include "platform/sim/sim.h"
#include "platform/tee/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define ONLY_ONE_PROCESS                                                                           \
    "children of the process that `pleiad sim run` started are not measured; start this one "      \
    "directly"

/* A process is measured once, and cannot be read afterwards. So it has one connection to its
 * machine, which stays open and which every device shares. */
static struct sim {
    pthread_mutex_t lock; /* one call at a time */
    int fd;               /* -1: none */
    bool owed;            /* the answer of a call that timed out has yet to come */
    bool spent;
    _Atomic pid_t pid; /* the process that has used the connection; 0: none yet */
    pl_err verdict;    /* of its measurement */
    enum pl_sim_tee tee;
    struct pl_tee_self self;
} machine = {.lock = PTHREAD_MUTEX_INITIALIZER, .fd = -1};

/* The descriptor that was inherited, if it is a socket of this kind at all. */
static int inherited(void)
{
    const char *text = getenv(PL_SIM_FD_ENV);
    char *end = NULL;
    int kind = 0;
    socklen_t n = sizeof(kind);
    if (!text || *text < '0' || *text > '9')
        return -1;
    errno = 0;
    long fd = strtol(text, &end, 10);
    if (errno || *end || fd > 65535 || getsockopt((int)fd, SOL_SOCKET, SO_TYPE, &kind, &n) != 0 ||
        kind != SOCK_STREAM)
        return -1;
    return (int)fd;
}

static pl_err call_locked(struct sim *s, enum pl_sim_op op, struct pl_span body, struct pl_wr *out,
                          unsigned timeout_ms)
{
    PL_REQUIRE(!s->spent, TEE_DEVICE);
    if (s->owed) {
        struct pl_wr late PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SIM_ANSWER_MAX);
        pl_err e = pl_sim_answer(s->fd, &late, timeout_ms, &s->owed);
        s->spent = pl_err_code(e) == PL_E_TEE_DEVICE;
        PL_REQUIRE(!s->spent, TEE_DEVICE);
        PL_REQUIRE(!s->owed, TEE_BUSY);
    }
    pl_err e = pl_sim_call(s->fd, op, body, out, timeout_ms, &s->owed);
    s->spent = pl_err_code(e) == PL_E_TEE_DEVICE;
    return e;
}

/* A request from a child would end its parent's connection. */
static pl_err check_process(const struct sim *s)
{
    if (s->pid == 0 || s->pid == getpid())
        return PL_OK;
    return pl_tee_explain(PL_FAIL(TEE_REFUSED), ONLY_ONE_PROCESS);
}

static pl_err call(struct sim *s, enum pl_sim_op op, struct pl_span body, struct pl_wr *out,
                   unsigned timeout_ms)
{
    PL_TRY(check_process(s));
    pthread_mutex_lock(&s->lock);
    const pl_err e = call_locked(s, op, body, out, timeout_ms);
    pthread_mutex_unlock(&s->lock);
    return e;
}

static void sim_close(void *dev) { (void)dev; }

/* simd reads this process's maps and memory to measure it: where Yama allows that to nobody, allow
 * it to simd for the moment. Elsewhere the call fails, and nothing is missing. */
static void let_in(int fd, bool in)
{
    struct ucred peer = {0};
    socklen_t n = sizeof(peer);
    if (in && getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &n) != 0)
        return;
    (void)prctl(PR_SET_PTRACER, in ? (unsigned long)peer.pid : 0UL, 0UL, 0UL, 0UL);
}

/* The first is the TEE's main measurement, which a vault publishes in its registry entry. */
static void read_measurements(struct pl_tee_self *self, enum pl_sim_tee tee, const uint8_t *bytes)
{
    struct pl_tee_measurement *m = self->measurement;
    m[0] = (struct pl_tee_measurement){.name = pl_sim_tees[tee].measurement,
                                       .n = pl_sim_tees[tee].measurement_bytes};
    if (tee == PL_SIM_TDX)
        m[0] = (struct pl_tee_measurement){.name = "td_digest", .n = 32};
    memcpy(m[0].bytes, bytes, m[0].n);
    self->measurements = 1;
    if (tee == PL_SIM_SGX) {
        m[self->measurements++] = (struct pl_tee_measurement){.name = "mrsigner", .n = 32};
        memcpy(m[1].bytes, bytes + 32, 32);
    }
}

static pl_err hello(struct sim *s, struct pl_tee_self *self)
{
    uint8_t answer[PL_SIM_HELLO_BYTES];
    struct pl_wr w = pl_wr_fixed(answer, sizeof(answer));
    let_in(s->fd, true);
    pl_err e = call(s, PL_SIM_HELLO, pl_span(NULL, 0), &w, PL_SIM_ANSWER_MS);
    let_in(s->fd, false);
    PL_TRY(e);
    PL_REQUIRE(w.n == sizeof(answer), TEE_DEVICE);
    PL_REQUIRE(prctl(PR_SET_DUMPABLE, 0UL, 0UL, 0UL, 0UL) == 0, HARDEN);
    struct pl_rd r = pl_rd(PL_ARR(answer));
    uint8_t flags = pl_rd_u8(&r);
    PL_REQUIRE(flags >> PL_SIM_FLAG_TEE_SHIFT < PL_SIM_TEES, TEE_DEVICE);
    s->tee = (enum pl_sim_tee)(flags >> PL_SIM_FLAG_TEE_SHIFT);
    const struct pl_sim_tee_info *tee = &pl_sim_tees[s->tee];
    *self = (struct pl_tee_self){.tee = tee->name,
                                 .format = tee->format,
                                 .trusted_timer = flags & PL_SIM_FLAG_TIMER,
                                 .debug = flags & PL_SIM_FLAG_DEBUG,
                                 .seals = true};
    read_measurements(self, s->tee, pl_rd_bytes(&r, 64).p);
    (void)pl_rd_be16(&r); /* prod_id: in the evidence */
    self->svn = pl_rd_be16(&r);
    return pl_rd_end(&r);
}

static pl_err connect_machine(struct sim *s)
{
    s->fd = inherited();
    PL_REQUIRE(s->fd >= 0, TEE_NONE);
    s->pid = getpid();
    const pl_err e = fcntl(s->fd, F_SETFD, FD_CLOEXEC) == 0 && unsetenv(PL_SIM_FD_ENV) == 0
                         ? hello(s, &s->self)
                         : PL_FAIL(TEE_DEVICE);
    if (e != PL_OK) {
        close(s->fd);
        s->fd = -1;
    }
    return e;
}

static pl_err sim_open(void **out_dev, struct pl_tee_self *self)
{
    static pthread_mutex_t opening = PTHREAD_MUTEX_INITIALIZER;
    PL_TRY(check_process(&machine));
    pthread_mutex_lock(&opening);
    if (machine.pid == 0)
        machine.verdict = connect_machine(&machine);
    const pl_err e = machine.verdict;
    pthread_mutex_unlock(&opening);
    if (pl_err_code(e) == PL_E_TEE_REFUSED)
        return pl_tee_explain(
            e,
            "the simulator cannot measure this program; see why with `pleiad sim measure --run`");
    if (pl_err_code(e) == PL_E_TEE_DEVICE)
        return pl_tee_explain(e,
                              "the simulated machine closed the connection, and " ONLY_ONE_PROCESS);
    PL_TRY(e);
    *self = machine.self;
    *out_dev = &machine;
    return PL_OK;
}

static pl_err sim_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                           unsigned timeout_ms)
{
    return call(dev, PL_SIM_EVIDENCE, pl_span(report_data, PL_TEE_REPORT_DATA_BYTES), out,
                timeout_ms);
}

static pl_err sim_evidence_fields(void *dev, struct pl_wr *out, const struct pl_tee_fields *fields,
                                  unsigned timeout_ms)
{
    struct sim *s = dev;
    uint8_t body[PL_SIM_FIELDS_MAX];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    PL_REQUIRE(s->tee == PL_SIM_NITRO, TEE_NONE);
    pl_sim_fields_write(&w, fields);
    PL_TRY(pl_wr_end(&w));
    return call(s, PL_SIM_DOCUMENT, pl_wr_span(&w), out, timeout_ms);
}

static pl_err sim_seal_key(void *dev, uint8_t *out, struct pl_span label, const char *sealer)
{
    (void)sealer;
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    struct pl_wr w = pl_wr_fixed(key, sizeof(key));
    pl_err e = call(dev, PL_SIM_SEAL_KEY, label, &w, PL_SIM_ANSWER_MS);
    if (e == PL_OK && w.n != sizeof(key))
        e = PL_FAIL(TEE_DEVICE);
    if (e == PL_OK)
        memcpy(out, key, sizeof(key));
    pl_wipe(key, sizeof(key));
    return e;
}

static pl_err sim_measured(void *dev, struct pl_tee_files *out)
{
    PL_TRY(call(dev, PL_SIM_MEASURED, pl_span(NULL, 0), &out->mem, PL_SIM_ANSWER_MS));
    return pl_sim_files_read(out, pl_wr_span(&out->mem));
}

const struct pl_tee_backend pl_tee_sim = {
    .name = "sim",
    .open = sim_open,
    .close = sim_close,
    .evidence = sim_evidence,
    .seal_key = sim_seal_key,
    .measured = sim_measured,
    .evidence_fields = sim_evidence_fields,
};
