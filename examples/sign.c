/* Signs standard input with a key of the constellation's owner, in OpenSSH's format.
 *
 *     sign FOLDER KEY < app.tar.gz > app.tar.gz.sig
 */
#include <pleiad/sdk.h>

#include <stdio.h>

static pl_err sign_input(struct pl_hsm_key *key, struct pl_hsm_result **signature)
{
    struct pl_hsm_message *message;
    char chunk[4096];
    pl_err e = pl_hsm_message_new(&message, key, PL_HSM_SSH, "file", NULL, NULL);
    while (pl_ok(e) && !feof(stdin) && !ferror(stdin))
        e = pl_hsm_message_update(message, chunk, fread(chunk, 1, sizeof(chunk), stdin));
    if (pl_ok(e) && !ferror(stdin))
        e = pl_hsm_message_finish(message, signature);
    pl_hsm_message_free(message);
    return e;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    struct pl_hsm_key *key = NULL;
    struct pl_hsm_result *signature = NULL;
    if (argc != 3) {
        fprintf(stderr, "usage: sign FOLDER KEY < FILE\n");
        return 2;
    }
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true));
    if (pl_ok(e))
        e = pl_hsm_key_get(&key, hsm, argv[2]);
    if (pl_ok(e))
        e = sign_input(key, &signature);
    const int status = signature ? 0 : 1;
    if (signature)
        fputs(pl_hsm_result_bytes(signature, NULL), stdout);
    else if (pl_ok(e))
        perror("sign: standard input");
    else
        fprintf(stderr, "sign: %s [%s]\n", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    pl_hsm_result_free(signature);
    pl_hsm_key_close(key);
    pl_hsm_close(hsm);
    return status;
}
