/* An application's first start through pleiad/sdk.h. It creates the key "receipts" and the secret
 * "token", or takes those of another machine, and prints the public key and the secret.
 *
 *     sdk_application FOLDER ANCHOR SIGNING-POLICY SECRET-POLICY
 */
#include "pleiad/sdk.h"
#include "private/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct pl_bytes bytes(const char *text) { return (struct pl_bytes){text, strlen(text)}; }

static void must(pl_err e)
{
    if (pl_ok(e))
        return;
    fprintf(stderr, "%s\n", pl_error_message(e, pl_hsm_detail()));
    exit(1);
}

static void print(struct pl_hsm_result *result)
{
    puts(pl_hsm_result_bytes(result, NULL));
    pl_hsm_result_free(result);
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    struct pl_hsm_key *key;
    struct pl_hsm_result *result;
    if (argc != 5)
        return 2;
    must(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .anchor = argv[2])));
    must(pl_hsm_key_add(
        &key, hsm, &PL_HSM_KEY_SPEC(.name = "receipts", .type = "p256", .grant = bytes(argv[3]))));
    puts(pl_hsm_key_name(key));
    must(pl_hsm_public_key(key, PL_HSM_PEM, NULL, &result));
    print(result);
    const pl_err e = pl_hsm_secret_create(
        hsm, &PL_HSM_SECRET_SPEC(.name = "token", .grant = bytes(argv[4])), bytes(argv[1]));
    if (strcmp(pl_error_name(e), "NAME_TAKEN") != 0)
        must(e);
    must(pl_hsm_secret_recover(hsm, "token", NULL, &result));
    print(result);
    pl_hsm_key_close(key);
    pl_hsm_close(hsm);
    return 0;
}
