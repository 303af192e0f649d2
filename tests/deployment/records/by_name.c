/* An application that has a team's anchor and no folder. For each line of input it signs, with a
 * blocking call or if the line starts with `a` with an asynchronous one, and prints the outcome.
 *
 *     by_name ANCHOR ROOT COLLATERAL IDENTITY NAME
 */
#include "private/key.h"
#include "tests/fixture/operations.h"

#include <semaphore.h>
#include <stdio.h>

static sem_t finished;

static void print(pl_err e)
{
    puts(pl_error_name(e));
    fflush(stdout);
}

static void on_done(void *arg, struct pl_hsm_result *result)
{
    (void)arg;
    print(pl_hsm_result_error(result));
    pl_hsm_result_free(result);
    sem_post(&finished);
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    struct pl_hsm_key *key = NULL;
    char line[16];
    if (argc != 6 || sem_init(&finished, 0, 0) != 0)
        return 2;
    const struct pl_root_file root = {argv[2], "dev", "sgx", true};
    const struct pl_app_config app = {
        .root = &root, .roots = 1, .collateral = argv[3], .client_key = argv[4], .no_tee = true};
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.anchor = argv[1], .app = &app));
    if (pl_ok(e))
        e = pl_hsm_key_open(&key, hsm, argv[5]);
    print(e);
    while (pl_ok(e) && fgets(line, sizeof(line), stdin)) {
        if (*line != 'a')
            print(run_op(PL_HSM_SIGN, key, "text", 4, NULL, NULL));
        else if (pl_ok(start_signing(key, "text", 4, on_done, NULL)))
            sem_wait(&finished);
    }
    pl_hsm_key_close(key);
    pl_hsm_close(hsm);
    return 0;
}
