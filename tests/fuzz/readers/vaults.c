#include "readers.h"

#include "client/registry.c"                // NOLINT(bugprone-suspicious-include)
#include "tools/constellation/vault_list.c" // NOLINT(bugprone-suspicious-include)

void fuzz_read_registry(const char *text)
{
    static struct registry r;
    r = (struct registry){0};
    if (check_order(&r, &(struct pl_registry_order){.url = text}) == PL_OK)
        FUZZ_CHECK(strstr(text, r.address) && !strchr(r.address, '/'));
    if (check_order(&r, &(struct pl_registry_order){.tee = text}) == PL_OK ||
        check_order(&r, &(struct pl_registry_order){.label = text}) == PL_OK)
        FUZZ_CHECK(!strpbrk(text, " &#%\r\n")); /* it goes into a query as it is */
}

pl_err tool_vaults_read(const struct tool_home *h, struct tool_vault out[static TOOL_VAULTS_MAX],
                        size_t *out_n)
{
    (void)h;
    for (*out_n = 0; *out_n < 2; ++*out_n)
        snprintf(out[*out_n].id, sizeof(out->id), "abcdef00%zu%055d", *out_n, 0);
    return PL_OK;
}

void fuzz_read_vault_id(const char *text)
{
    uint8_t id[PL_ID_BYTES];
    char hex[2 * PL_ID_BYTES + 1];
    if (!find_id(id, NULL, text, strlen(text)))
        return;
    pl_hex(hex, PL_ARR(id));
    FUZZ_CHECK(strlen(text) > strlen("abcdef00") && strncasecmp(hex, text, strlen(text)) == 0);
}
