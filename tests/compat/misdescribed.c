/* misdescribed FOLDER KEY POLICY name|type|nothing: changes that in an open key, checks the key's
 * provenance, and prints the outcome. A descriptor that is forged in this way reaches the check
 * only at a vault's successor, since any other vault must have signed its own entry. */
#include "client/hsm/hsm.h"

#include <stdio.h>
#include <string.h>

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    struct pl_hsm_key *key;
    if (argc != 5 ||
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)) != PL_OK ||
        pl_hsm_key_open(&key, hsm, argv[2]) != PL_OK)
        return 2;
    if (strcmp(argv[4], "name") == 0)
        key->commitment[0] ^= 1;
    if (strcmp(argv[4], "type") == 0)
        key->type = PL_KEY_X25519;
    const pl_err e = pl_hsm_key_check_provenance(key, (struct pl_bytes){argv[3], strlen(argv[3])});
    printf("%s: %s\n", pl_error_name(e), pl_hsm_detail());
    pl_hsm_key_close(key);
    pl_hsm_close(hsm);
    return e != PL_OK;
}
