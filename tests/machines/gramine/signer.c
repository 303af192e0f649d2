/* usage: signer FOLDER VAULT
 *
 * An attested application that creates a threshold key, and a whole key at VAULT, under the
 * template app-signing.json. It keeps both open, and signs with them for each line of its input. It
 * prints a line with both outcomes. */
#include <pleiad/sdk.h>

#include <stdio.h>

enum { KEYS = 2, TEMPLATE_MAX = 64 * 1024 };

static pl_err create_keys(struct pl_hsm_key *key[static KEYS], struct pl_hsm *hsm,
                          const char *vault)
{
    static char text[TEMPLATE_MAX];
    FILE *f = fopen("app-signing.json", "re");
    const struct pl_bytes grant = {text, f ? fread(text, 1, sizeof(text), f) : 0};
    if (f)
        (void)fclose(f);
    const pl_err e = pl_hsm_key_add(
        &key[0], hsm, &PL_HSM_KEY_SPEC(.name = "shared", .type = "ed25519", .grant = grant));
    if (!pl_ok(e))
        return e;
    return pl_hsm_key_add(
        &key[1], hsm,
        &PL_HSM_KEY_SPEC(.name = "whole", .type = "ed25519", .grant = grant, .vault = vault));
}

static void sign(struct pl_hsm_key *key)
{
    const struct pl_hsm_call call = {.op = PL_HSM_SIGN, .data = {"text", 4}};
    struct pl_hsm_result *signature = NULL;
    const pl_err e = pl_hsm_run(key, &call, &signature);
    if (pl_ok(e))
        printf("signed ");
    else
        printf("%s [%s] ", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    pl_hsm_result_free(signature);
}

int main(int argc, char **argv)
{
    const struct pl_app_config attested = {.must_attest = true};
    struct pl_hsm *hsm = NULL;
    struct pl_hsm_key *key[KEYS] = {NULL};
    if (argc != 3)
        return 2;
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .app = &attested,
                                                .anchor = "anchor.json", .measured_anchor = true));
    if (pl_ok(e))
        e = create_keys(key, hsm, argv[2]);
    if (!pl_ok(e))
        printf("%s [%s]\n", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    while (pl_ok(e) && getchar() != EOF) {
        for (size_t i = 0; i < KEYS; i++)
            sign(key[i]);
        printf("\n");
        (void)fflush(stdout);
    }
    for (size_t i = 0; i < KEYS; i++)
        pl_hsm_key_close(key[i]);
    pl_hsm_close(hsm);
    return pl_ok(e) ? 0 : 1;
}
