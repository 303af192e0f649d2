/* Two registries on three etcd members; with_etcd.py starts etcd. While vaults renew and withdraw
 * their entries, the leader and one registry are killed. */
#include "../unit/entry_world.h"
#include "wire.h"

#include "platform/platform.h"

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WRITERS = 3, VAULTS = 12, STEPS = 40, PATIENCE_MS = 90000 };

/* Shared with the writers: what the registries have acknowledged. */
static struct {
    atomic_uint changes;
    atomic_bool stop;
    struct {
        uint8_t entry[PL_VAULT_ENTRY_MAX]; /* the last one that was listed */
        size_t n;
        bool listed;
    } vault[VAULTS];
} *shared;

static struct entry_hw hw;
static struct entry_vault vaults[VAULTS];
static struct process registry[2];
static char port[2][16];
static struct answer got;

static bool write_trust(void)
{
    static const char *const names[] = {
        "collateral/tcb_info.json",    "collateral/tcb_info_issuer_chain.pem",
        "collateral/qe_identity.json", "collateral/qe_identity_issuer_chain.pem",
        "collateral/pck_crl.der",      "collateral/root_ca_crl.der"};
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(8192);
    bool ok = CHECK(mkdir("collateral", 0700) == 0);
    for (size_t i = 0; ok && i < sizeof(names) / sizeof(*names); i++)
        ok = CHECK_OK(pl_file_write(names[i], pl_wr_span(&hw.file[i]), 0600, PL_FILE_NEW));
    pl_wr_pem(&pem, pl_span(hw.fx.der.root.p, hw.fx.der.root.n), "CERTIFICATE");
    return ok && CHECK_OK(pl_file_write("root.pem", pl_wr_span(&pem), 0600, PL_FILE_NEW));
}

static bool start(struct process *p, const char *log, const char *ca, bool with_certificate)
{
    const char *const argv[] = {getenv("PLEIAD_REGISTRYD"),
                                "--store",
                                getenv("ETCD_URL"),
                                "--collateral",
                                "collateral",
                                "--dev-root",
                                "root.pem",
                                "--listen",
                                "127.0.0.1:0",
                                "--rate",
                                "1000",
                                "--store-ca",
                                ca,
                                with_certificate ? "--store-cert" : NULL,
                                "client.pem",
                                "--store-key",
                                "client.key",
                                NULL};
    return process_start(p, log, argv);
}

/* Asks one registry and then the other, until one answers with something other than 503.
 * *out_repeated says that an earlier try may have taken effect. */
static int request(unsigned first, struct question q, bool *out_repeated)
{
    const int64_t deadline_ms = pl_clock_mono_ms() + PATIENCE_MS;
    for (unsigned i = 0; pl_clock_mono_ms() < deadline_ms; i++) {
        q.port = port[(first + i) % 2];
        *out_repeated = i > 0;
        if (ask(&got, &q) && got.status != 503)
            return got.status;
    }
    return 0;
}

static const char *path_of(unsigned n)
{
    static char path[100];
    char id[65];
    pl_hex(id, PL_ARR(vaults[n].self.vault_id));
    (void)snprintf(path, sizeof(path), "/v1/vaults/%s", id);
    return path;
}

static struct pl_span entry_of(unsigned n)
{
    return pl_span(shared->vault[n].entry, shared->vault[n].n);
}

static bool shows_what_was_acknowledged(unsigned instance, unsigned n)
{
    bool repeated;
    int status =
        request(instance, (struct question){.method = "GET", .path = path_of(n)}, &repeated);
    if (!shared->vault[n].listed)
        return status == 404;
    return status == 200 && pl_span_eq(pl_wr_span(&got.body), entry_of(n));
}

static int post(unsigned instance, struct pl_span entry)
{
    bool repeated;
    const struct question q = {.method = "POST", .path = "/v1/vaults", .body = entry};
    return request(instance, q, &repeated);
}

static bool renew(unsigned instance, unsigned n)
{
    struct pl_wr entry PL_CLEANUP(pl_wr_free) = {0};
    vaults[n].m.serial++;
    if (!entry_sign(&vaults[n], &hw, &entry) || post(instance, pl_wr_span(&entry)) / 100 != 2)
        return false;
    memcpy(shared->vault[n].entry, entry.p, entry.n);
    shared->vault[n].n = entry.n;
    shared->vault[n].listed = true;
    return true;
}

static bool withdraw(unsigned instance, unsigned n)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(2048);
    struct pl_api_vault_leave m = {.serial = ++vaults[n].m.serial};
    bool repeated;
    memcpy(m.vault_id, vaults[n].self.vault_id, sizeof(m.vault_id));
    if (pl_vault_leave_make(hw.c, &body, &m, &vaults[n].use[PL_USE_REGISTRY]) != PL_OK)
        return false;
    const struct question q = {.method = "DELETE", .path = path_of(n), .body = pl_wr_span(&body)};
    int status = request(instance, q, &repeated);
    shared->vault[n].listed = false;
    return (status == 200 || (status == 404 && repeated)) && post(instance + 1, entry_of(n)) == 409;
}

/* Each change goes to one registry and is read back from the other. */
static int write_until_stopped(unsigned writer)
{
    for (unsigned step = 0; !atomic_load(&shared->stop); step++) {
        const unsigned n = (writer + step * WRITERS) % VAULTS, instance = step % 3 % 2;
        const bool leaves = shared->vault[n].listed && step % 5 == 4;
        if (!(leaves ? withdraw : renew)(instance, n) ||
            !shows_what_was_acknowledged(instance + 1, n)) {
            printf("# writer %u, step %u: status %d\n", writer, step, got.status);
            return 1;
        }
        atomic_fetch_add(&shared->changes, 1);
    }
    return 0;
}

static bool load_goes_on(void)
{
    const unsigned goal = atomic_load(&shared->changes) + STEPS;
    const int64_t deadline_ms = pl_clock_mono_ms() + PATIENCE_MS;
    while (atomic_load(&shared->changes) < goal && pl_clock_mono_ms() < deadline_ms)
        (void)poll(NULL, 0, 5);
    return atomic_load(&shared->changes) >= goal;
}

static void kill_under_load(void)
{
    pid_t writers[WRITERS];
    const char *leader = getenv("ETCD_LEADER");
    const long leader_pid = leader ? strtol(leader, NULL, 10) : 0;
    NEED(CHECK(leader_pid > 1 && fflush(stdout) == 0));
    for (unsigned i = 0; i < WRITERS; i++) {
        writers[i] = fork();
        if (writers[i] == 0)
            _exit(write_until_stopped(i) | fflush(stdout));
    }
    CHECK(load_goes_on());
    CHECK(kill((pid_t)leader_pid, SIGKILL) == 0);
    CHECK(load_goes_on());
    CHECK(kill(registry[0].pid, SIGKILL) == 0);
    CHECK(load_goes_on());
    atomic_store(&shared->stop, true);
    for (unsigned i = 0; i < WRITERS; i++) {
        int status = -1;
        CHECK(writers[i] > 0 && waitpid(writers[i], &status, 0) == writers[i] && status == 0);
    }
}

static void check_list(unsigned instance)
{
    size_t listed = 0, bytes = strlen("{\"entries\":[]}") - 1;
    bool repeated;
    for (unsigned n = 0; n < VAULTS; n++)
        CHECK(shows_what_was_acknowledged(instance, n));
    const struct question q = {.method = "GET", .path = "/v1/vaults"};
    NEED(CHECK(request(instance, q, &repeated) == 200 && !repeated));
    for (unsigned n = 0; n < VAULTS; n++) {
        const struct pl_span entry = entry_of(n);
        CHECK(!!memmem(got.body.p, got.body.n, entry.p, entry.n) == shared->vault[n].listed);
        listed += shared->vault[n].listed;
        bytes += shared->vault[n].listed ? entry.n + 1 : 0;
    }
    CHECK(listed > 0 && got.body.n == bytes);
}

static bool start_instance(unsigned i, const char *log)
{
    const bool ok = CHECK(start(&registry[i], log, "ca.pem", true));
    (void)snprintf(port[i], sizeof(port[i]), "%s", process_value(&registry[i], "port"));
    return ok;
}

TEST(tls_is_verified_in_both_directions)
{
    struct process p;
    NEED(CHECK_OK(pl_clock_wall(&entry_t0)) && entry_hw(&hw) && write_trust());
    CHECK(!start(&p, "other-ca.log", "other-ca.pem", true));
    CHECK(process_said(&p, "certificate") && process_stop(&p) == 1);
    CHECK(!start(&p, "anonymous.log", "ca.pem", false));
    CHECK(process_said(&p, "REGISTRY_STORE") && process_stop(&p) == 1);
}

TEST(nothing_is_lost_or_wrongly_listed)
{
    shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    NEED(CHECK(shared != MAP_FAILED));
    for (unsigned n = 0; n < VAULTS; n++)
        NEED(entry_vault(&vaults[n], &hw, n + 1));
    if (start_instance(0, "first.log") && start_instance(1, "second.log")) {
        kill_under_load();
        CHECK(process_stop(&registry[0]) == -1);
        check_list(1);
        if (start_instance(0, "restarted.log"))
            check_list(0);
    }
    CHECK(process_stop(&registry[0]) == 0);
    CHECK(process_stop(&registry[1]) == 0);
}

TEST_MAIN()
