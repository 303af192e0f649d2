/* The load on a vault, through the public SDK: one pl_hsm for each connection. */
#include "bench/typed.h"
#include "private/key.h"

#include <errno.h>
#include <netinet/in.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { FILLERS = 64, CONNECTING = 4, DEADLINE_MS = 60000 };

struct client {
    const struct typed_load *load;
    struct pl_hsm *hsm;
    struct pl_hsm_key *key;
    int64_t began_ns;
    unsigned warm_ups;
    bool connected;
};

static struct client clients[TYPED_CONNECTIONS_MAX];
static struct pl_hsm_call calls[PL_HSM_BATCH_MAX];
static char first_vault[2 * PL_ID_BYTES + 1];
static atomic_uint keys_begun, keys_wanted, threads_done;
static sem_t may_connect; /* a few clients at a time, before the load begins */

/* Gives each connection a loopback address of its own, as clients on separate hosts would have, so
 * that the vault's limit for one address is not what is measured. The SDK is linked statically, and
 * therefore calls this function. */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved
int connect(int fd, __CONST_SOCKADDR_ARG to, socklen_t n)
{
    static atomic_uint next;
    const struct sockaddr *address = to.__sockaddr__;
    struct sockaddr_in from = {.sin_family = AF_INET};
    from.sin_addr.s_addr =
        htonl(0x7f030000U | (1 + (unsigned)getpid() % 250) << 8 | (1 + next++ % 250));
    if (address->sa_family == AF_INET) /* EINVAL: the caller chose an address itself */
        kit_need(bind(fd, (const struct sockaddr *)&from, sizeof(from)) == 0 || errno == EINVAL,
                 "bind");
    return (int)syscall(SYS_connect, fd, address, n);
}

static void require(pl_err e, const char *detail)
{
    if (pl_ok(e))
        return;
    fprintf(stderr, "bench_typed: %s: %s\n", pl_error_name(e), detail);
    _exit(1);
}

static void finished(struct client *c)
{
    if (!c->connected)
        typed_connected();
    c->connected = true;
    typed_count(c->began_ns);
}

/* ---- Operations ------------------------------------------------------------------------------ */

static void start(struct client *c, pl_hsm_done *done)
{
    c->began_ns = pl_clock_mono_ns();
    const pl_err e = c->load->batch > 1 ? pl_hsm_batch_start(c->key, calls, c->load->batch, done, c)
                                        : pl_hsm_start(c->key, calls, done, c);
    require(e, pl_hsm_detail());
}

static void require_result(struct pl_hsm_result *r)
{
    require(pl_hsm_result_error(r), pl_hsm_result_detail(r));
    for (size_t i = 0; i < pl_hsm_result_count(r); i++)
        require(pl_hsm_result_error(pl_hsm_result_item(r, i)), "an item of a batch");
    pl_hsm_result_free(r);
}

static void on_result(void *arg, struct pl_hsm_result *r)
{
    require_result(r);
    finished(arg);
    start(arg, on_result);
}

static void on_warm_up(void *arg, struct pl_hsm_result *r)
{
    struct client *c = arg;
    require_result(r);
    if (c->warm_ups++ < c->load->warm_up)
        start(c, on_warm_up);
    else
        sem_post(&may_connect);
}

/* ---- Creation -------------------------------------------------------------------------------- */

/* The descriptors go to the working directory, and are removed at once. */
static void *create_keys(void *arg)
{
    struct client *c = arg;
    for (unsigned i; (i = keys_begun++) < keys_wanted;) {
        struct pl_hsm_key *key = NULL;
        char name[64];
        snprintf(name, sizeof(name), "key-%d-%u", (int)getpid(), i);
        const pl_err e =
            pl_hsm_key_create(&key, c->hsm,
                              &PL_HSM_KEY_SPEC(.name = name, .type = "ed25519", .descriptor = name,
                                               .vault = first_vault));
        require(e, pl_hsm_detail());
        pl_hsm_key_close(key);
        unlink(name);
    }
    threads_done++;
    return NULL;
}

static void open_clients(const struct pl_hsm_config *config, unsigned n)
{
    static struct pl_place vaults[PL_VAULTS_MAX];
    size_t listed;
    require(pl_hsm_folder_vaults(vaults, &listed, config->folder), pl_hsm_detail());
    pl_hex(first_vault, PL_ARR(vaults[0].vault_id));
    for (unsigned i = 0; i < n; i++) {
        const pl_err e = pl_hsm_open(&clients[i].hsm, config);
        require(e, pl_hsm_detail());
    }
}

/* Replaces the data of the calls by its blob, which is kept until the process ends. */
static void wrap_data(struct pl_hsm_key *key)
{
    static struct pl_hsm_result *wrapped;
    struct pl_bytes blob;
    const pl_err e = pl_hsm_wrap(key, calls->data.p, calls->data.n, NULL, &wrapped);
    require(e, pl_hsm_detail());
    blob.p = pl_hsm_result_bytes(wrapped, &blob.n);
    for (size_t i = 0; i < PL_HSM_BATCH_MAX; i++)
        calls[i].data = blob;
}

void typed_start_sdk(const struct typed_load *load)
{
    static const enum pl_hsm_op ops[TYPED_OPS] = {
        PL_HSM_SIGN, PL_HSM_SIGN,   PL_HSM_WRAP, PL_HSM_MAC, [TYPED_RSA2048] = PL_HSM_SIGN,
        PL_HSM_SIGN, PL_HSM_UNWRAP, PL_HSM_AGREE};
    static const uint8_t data[TYPED_DATA_BYTES] = {9}; /* also a valid X25519 public key */
    kit_need(load->op != TYPED_CREATE && load->op <= TYPED_AGREE, "a use of a key");
    for (size_t i = 0; i < PL_HSM_BATCH_MAX; i++)
        calls[i] = (struct pl_hsm_call){.op = ops[load->op], .data = {data, sizeof(data)}};
    open_clients(&PL_HSM_CONFIG(.folder = load->target, .as_owner = true, .connections = 1,
                                .deadline_ms = DEADLINE_MS),
                 load->connections);
    sem_init(&may_connect, 0, CONNECTING);
    for (struct client *c = clients; c < clients + load->connections; c++) {
        c->load = load;
        const pl_err e = pl_hsm_key_open(&c->key, c->hsm, load->key);
        require(e, pl_hsm_detail());
        if (load->op == TYPED_UNWRAP && c == clients)
            wrap_data(c->key);
        sem_wait(&may_connect);
        start(c, on_warm_up);
    }
    for (unsigned i = 0; i < CONNECTING; i++)
        sem_wait(&may_connect);
    for (unsigned i = 0; i < load->connections; i++)
        start(&clients[i], on_result);
}

static void *sign_forever(void *arg)
{
    static const uint8_t data[TYPED_DATA_BYTES];
    for (struct client *c = arg;; finished(c)) {
        struct pl_hsm_result *r = NULL;
        c->began_ns = pl_clock_mono_ns();
        const struct pl_hsm_call call = {.op = PL_HSM_SIGN, .data = {data, sizeof(data)}};
        const pl_err e = pl_hsm_run(clients[0].key, &call, &r);
        require(e, pl_hsm_detail());
        pl_hsm_result_free(r);
    }
    return NULL;
}

void typed_start_threads(const struct typed_load *load)
{
    open_clients(&PL_HSM_CONFIG(.folder = load->target, .as_owner = true), 1);
    const pl_err e = pl_hsm_key_open(&clients[0].key, clients[0].hsm, load->key);
    require(e, pl_hsm_detail());
    for (unsigned i = 0; i < load->connections; i++)
        typed_thread(sign_forever, &clients[i]);
}

void typed_fill(const char *folder, unsigned keys)
{
    keys_wanted = keys;
    open_clients(&PL_HSM_CONFIG(.folder = folder, .as_owner = true, .connections = 1), FILLERS);
    for (unsigned i = 0; i < FILLERS; i++)
        typed_thread(create_keys, &clients[i]);
    while (threads_done < FILLERS)
        nanosleep(&(struct timespec){0, 10000000}, NULL);
}
