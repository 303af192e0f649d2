/* Reads a registry, verifies what it lists, and asks each vault that satisfies an anchor how it is.
 *
 *     vaults COLLATERAL ANCHOR REGISTRY [DEVELOPMENT-ROOT]
 *
 * This process needs no TEE.
 *     cc vaults.c $(pkg-config --cflags --libs libpleiad jansson) */
#include "manage.h"

/* The vault proves what the anchor asks of it before the request leaves. */
static bool print_status(struct pl_hsm *hsm, const json_t *vault)
{
    char address[ADDRESS_SIZE];
    json_t *answer =
        manage(hsm, "vault.call",
               json_pack("{s:s, s:s}", "vault", address_of(address, vault), "path", "/v1/status"));
    if (!answer)
        return false;
    printf("%s ", address);
    (void)json_dumpf(json_object_get(answer, "body"), stdout, JSON_COMPACT);
    (void)putchar('\n');
    json_decref(answer);
    return true;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    if (argc != 4 && argc != 5) {
        (void)fputs("usage: vaults COLLATERAL ANCHOR REGISTRY [DEVELOPMENT-ROOT]\n", stderr);
        return 2;
    }
    const struct pl_root_file root = {argv[4], "dev", "sgx", true};
    const struct pl_app_config app = {
        .no_tee = true, .collateral = argv[1], .root = &root, .roots = argc == 5};
    const pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.app = &app, .anchor = argv[2]));
    if (!pl_ok(e)) {
        (void)fprintf(stderr, "vaults: %s [%s]\n", pl_error_message(e, pl_hsm_detail()),
                      pl_error_name(e));
        return 1;
    }
    /* The registry is not trusted: entries that do not verify are left out. */
    json_t *list = manage(hsm, "registry.list", json_pack("{s:s}", "url", argv[3]));
    const json_t *vaults = json_object_get(list, "vaults");
    bool all_answered = list != NULL;
    for (size_t i = 0; i < json_array_size(vaults); i++)
        all_answered &= print_status(hsm, json_array_get(vaults, i));
    json_decref(list);
    pl_hsm_close(hsm);
    return all_answered ? 0 : 1;
}
