/* Creates so many named Ed25519 keys, as the owner and with the concurrency of `pleiad repair
 * --all` and `pleiad key hand-over --all`.
 *
 *     bench_custody FOLDER KEYS POLICY VAULT   in one vault
 *     bench_custody FOLDER KEYS REPLICAS       in that many vaults, under the default policy
 */
#include "bench/kit.h"
#include "private/key.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum { THREADS = 32, POLICY_MAX = 1 << 16 };

struct load {
    struct pl_hsm *hsm;
    struct pl_bytes policy;
    const char *vault;
    unsigned keys, replicas;
    atomic_uint begun;
};

static void require(pl_err e)
{
    if (pl_ok(e))
        return;
    (void)fprintf(stderr, "bench_custody: %s: %s\n", pl_error_name(e), pl_hsm_detail());
    _exit(1);
}

static void *create_keys(void *arg)
{
    struct load *load = arg;
    for (unsigned i = load->begun++; i < load->keys; i = load->begun++) {
        struct pl_hsm_key *key = NULL;
        char name[32];
        (void)snprintf(name, sizeof(name), "key-%u", i);
        require(pl_hsm_key_create(&key, load->hsm,
                                  &PL_HSM_KEY_SPEC(.name = name, .type = "ed25519",
                                                   .policy = load->policy, .vault = load->vault,
                                                   .replicas = load->replicas)));
        pl_hsm_key_close(key);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap(POLICY_MAX);
    pthread_t thread[THREADS];
    kit_need(argc == 4 || argc == 5, "usage: bench_custody FOLDER KEYS (POLICY VAULT | REPLICAS)");
    struct load load = {.keys = kit_number(argv[2])};
    if (argc == 4) {
        load.replicas = kit_number(argv[3]);
    } else {
        MUST(pl_file_read(&policy, argv[3], POLICY_MAX));
        load.policy = (struct pl_bytes){policy.p, policy.n};
        load.vault = argv[4];
    }
    require(pl_hsm_open(&load.hsm,
                        &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true, .connections = 1)));
    for (size_t i = 0; i < THREADS; i++)
        kit_need(pthread_create(&thread[i], NULL, create_keys, &load) == 0, "a thread");
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(thread[i], NULL);
    pl_hsm_close(load.hsm);
    return 0;
}
