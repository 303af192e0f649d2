/* Signed vault lists. One that is accepted has a quorum that its vaults can reach, names each vault
 * once, is accepted again in its canonical form, and is refused for another owner. */
#include "fuzz.h"

#include "client/vault_list/list.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *crypto;
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    struct pl_vault_list *again PL_CLEANUP(pl_vault_list_free) = NULL;
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    const pl_err e = pl_vault_list_read(&list, crypto, NULL, pl_span(data, size));
    FUZZ_CHECK(list ? e == PL_OK : pl_err_code(e) == PL_E_VAULT_LIST_FORM);
    if (!list)
        return 0;
    FUZZ_CHECK(list->m.quorum <= list->m.vaults.n && list->m.vaults.n <= PL_VAULTS_MAX);
    for (size_t i = 0; i < list->m.vaults.n; i++) {
        const struct pl_api_listed_vault *vault = &list->m.vaults.v[i];
        struct pl_place place;
        pl_listed_place(&place, vault);
        FUZZ_CHECK(strcmp(place.endpoint, vault->endpoint) == 0);
        FUZZ_CHECK(pl_vault_list_find(list, vault->vault_id) == vault);
        (void)pl_vault_list_successor(list, vault->vault_id);
    }
    struct pl_pub other = list->signer;
    other.raw[1] ^= 1;
    FUZZ_CHECK(pl_vault_list_read(&again, crypto, &other, pl_wr_span(&list->text)) != PL_OK);
    FUZZ_CHECK(pl_vault_list_read(&again, crypto, &list->signer, pl_wr_span(&list->text)) == PL_OK);
    return 0;
}
