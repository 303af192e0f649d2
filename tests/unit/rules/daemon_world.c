#include "daemon_world.h"

struct vaultd vd;
struct worker worker;
struct client client;
struct disk disk;
uint64_t worker_ms;
unsigned work_charged;

static const struct pl_tee_self hardware = {.tee = "sim-sgx"};

/* clang-format off */
STAND_IN(enum pl_store_state, pl_store_state, disk.state, UNUSED const struct pl_store *s)
STAND_IN(uint64_t, pl_store_durable, disk.durable, UNUSED const struct pl_store *s)
STAND_IN(uint64_t, pl_store_resumed, disk.resumed, UNUSED const struct pl_store *s)
STAND_IN(void *, pl_conn_user, &client, UNUSED const struct pl_conn *c)
STAND_IN(struct pl_worker *, pl_conn_worker, NULL, UNUSED const struct pl_conn *c)
STAND_IN(pl_conn_id, pl_conn_id_of, 0, UNUSED const struct pl_conn *c)
STAND_IN(void *, pl_worker_arg, &worker, UNUSED const struct pl_worker *of)
STAND_IN(void, pl_worker_timer, , UNUSED struct pl_worker *of, UNUSED uint64_t at_ms)
STAND_IN(bool, pl_conn_budget, (work_charged += cost, true), UNUSED struct pl_conn *c, unsigned cost)
STAND_IN(void, pl_conn_allowed, , UNUSED struct pl_conn *c)
STAND_IN(unsigned, pl_conn_address, 0, UNUSED const struct pl_conn *c)
STAND_IN(void, pl_address_charge, , UNUSED struct pl_worker *by, UNUSED unsigned to, UNUSED unsigned n)
STAND_IN(uint64_t, pl_worker_now_ms, worker_ms, UNUSED const struct pl_worker *of)
STAND_IN(const struct pl_tee_self *, pl_tee_self, &hardware, UNUSED const struct pl_tee_device *tee)
STAND_IN(struct pl_interval, pl_clock_about, env.now, UNUSED int64_t skew_s)
STAND_IN(pl_err, vaultd_claims_early, (*out = evidence, *now = env.now, PL_OK),
         UNUSED struct vaultd *of, UNUSED struct pl_crypto *c, struct pl_claims *out,
         struct pl_interval *now, UNUSED struct pl_span certificate)
/* clang-format on */

void settle_log(void) { vd.witnesses.size = vd.witnesses.shown = disk.durable = w.entries; }

void start_daemon(void)
{
    pl_writer_policies_free(&worker.writer_policies);
    pl_parts_free(&vd.parts.now);
    /* With `called` set, nobody tries to wake the thread of the witnesses. */
    vd = (struct vaultd){.vault = v,
                         .config = &config,
                         .keys = &keys_of[SELF],
                         .self = v->self,
                         .crypto = w.c,
                         .log = w.log,
                         .root = row_memory(sizeof(*vd.root)),
                         .open = true,
                         .opened = PL_API_UNLOCK_SEAL,
                         .mutex = PTHREAD_MUTEX_INITIALIZER,
                         .witnesses = {.running = true, .called = true}};
    worker = (struct worker){
        .vd = &vd, .env = env, .turn = &t, .secrets = pl_arena(row_memory(1 << 16), 1 << 16)};
    client = (struct client){0};
    disk = (struct disk){.state = PL_STORE_RUNNING};
    worker_ms = 1;
    team_start(&vd);
    settle_log();
}
