/* Recovers a split secret inside the attested process, and prints its size but never its value.
 *
 *     recover COLLATERAL DESCRIPTOR NAME [DEVELOPMENT-ROOT]
 *
 * The anchor is measured input, named anchor.json. A development root is for simulated hardware.
 *     cc recover.c $(pkg-config --cflags --libs libpleiad) */
#include <pleiad/sdk.h>

#include <stdio.h>
#include <stdlib.h>

static struct pl_bytes read_descriptor(const char *path)
{
    static char text[256 * 1024];
    FILE *f = fopen(path, "rb");
    const size_t n = f ? fread(text, 1, sizeof(text), f) : 0;
    if (n == 0) { /* without a descriptor, the library would look the name up */
        (void)fprintf(stderr, "recover: %s is empty or cannot be read\n", path);
        exit(1);
    }
    (void)fclose(f);
    return (struct pl_bytes){text, n};
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    struct pl_hsm_result *secret = NULL;
    if (argc != 4 && argc != 5) {
        (void)fputs("usage: recover COLLATERAL DESCRIPTOR NAME [DEVELOPMENT-ROOT]\n", stderr);
        return 2;
    }
    const struct pl_root_file root = {argv[4], "dev", "sgx", true};
    const struct pl_app_config app = {
        .must_attest = true, .collateral = argv[1], .root = &root, .roots = argc == 5};
    pl_err e = pl_hsm_open(
        &hsm, &PL_HSM_CONFIG(.app = &app, .anchor = "anchor.json", .measured_anchor = true));
    if (pl_ok(e))
        e = pl_hsm_secret_recover(
            hsm, argv[3], &PL_HSM_SECRET_OPTIONS(.descriptor = read_descriptor(argv[2])), &secret);
    if (pl_ok(e)) {
        size_t n;
        (void)pl_hsm_result_bytes(secret, &n);
        printf("a key of %zu bytes\n", n);
    } else {
        (void)fprintf(stderr, "recover: %s [%s]\n", pl_error_message(e, pl_hsm_detail()),
                      pl_error_name(e));
    }
    pl_hsm_result_free(secret);
    pl_hsm_close(hsm);
    return pl_ok(e) ? 0 : 1;
}
