/* The bindings' example `load` in C. For each number on its input, 64 threads wrap so many times
 * each with the key `load` of PLEIAD_HOME, and then it prints a line. */
#include <pleiad/sdk.h>

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { CALLERS = 64 };

static struct pl_hsm_key *key;

static void must(pl_err e)
{
    if (pl_ok(e))
        return;
    fprintf(stderr, "%s [%s]\n", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    _Exit(1);
}

static void *work(void *calls)
{
    const uint8_t plaintext[32] = {0};
    const struct pl_hsm_call call = {.op = PL_HSM_WRAP, .data = {plaintext, sizeof(plaintext)}};
    for (long i = 0; i < *(const long *)calls; i++)
        must(pl_hsm_run(key, &call, NULL));
    return NULL;
}

int main(void)
{
    struct pl_hsm *hsm;
    pthread_t thread[CALLERS];
    char line[32];
    must(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = getenv("PLEIAD_HOME"), .as_owner = true)));
    must(pl_hsm_key_get(&key, hsm, "load"));
    while (fgets(line, sizeof(line), stdin)) {
        long calls = strtol(line, NULL, 10);
        for (size_t i = 0; i < CALLERS; i++)
            if (pthread_create(&thread[i], NULL, work, &calls) != 0)
                _Exit(1);
        for (size_t i = 0; i < CALLERS; i++)
            pthread_join(thread[i], NULL);
        puts("done");
        fflush(stdout);
    }
    pl_hsm_key_close(key);
    pl_hsm_close(hsm);
    return 0;
}
