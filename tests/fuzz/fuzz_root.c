/* The sealed root, as found on a disk: nothing opens that was not sealed, and a sealed one that
 * differs in any byte does not open either. The first byte says which. */
#include "fuzz.h"

#include "ledger/ledger.h"

#include <string.h>

static const uint8_t seal_key[32] = {1}, salt[32] = {3};
static struct pl_vault_root root;

/* Two bits choose the format, and five the number of secrets. */
static void choose_root(unsigned bits)
{
    const unsigned format = bits & 3;
    const size_t secrets = format ? 1 + (bits >> 2) * (PL_LOG_SECRETS_MAX - 1) / 31 : 1;
    root = (struct pl_vault_root){.key = {2}, .roster_serial = format >= 2};
    root.roster_basis[31] = format >= 2;
    if (format == 3)
        root.generation = (struct pl_root_generation){5, 1, 6, 7, {[PL_GENERATIONS_KEPT - 1] = {8}}};
    for (size_t i = 0; i < secrets; i++)
        root.log[i] = (struct pl_log_secret){.from = secrets - i, .secret = {4}};
}

static void open_it(struct pl_crypto *c, struct pl_span blob, bool good)
{
    char sealer[PL_SEALER_BYTES + 1];
    struct pl_vault_root out = {.key = {9}};
    pl_root_sealer(sealer, blob);
    FUZZ_CHECK(strlen(sealer) <= PL_SEALER_BYTES);
    for (const char *s = sealer; *s; s++)
        FUZZ_CHECK(*s > ' ' && *s <= '~');
    pl_err e = pl_root_open(c, &out, blob, seal_key);
    FUZZ_CHECK((e == PL_OK) == good);
    FUZZ_CHECK(good ? memcmp(&out, &root, sizeof(out)) == 0
                    : pl_span_zero(pl_span(&out, sizeof(out))));
    FUZZ_CHECK(good || pl_err_class(e) == PL_C_CORRUPT);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *c;
    uint8_t blob[PL_ROOT_BLOB_MAX];
    if (!c)
        FUZZ_CHECK(pl_crypto_new(&c) == PL_OK);
    if (size == 0)
        return 0;
    if (data[0] & 1) {
        open_it(c, pl_span(data + 1, size - 1), false);
        return 0;
    }
    choose_root(data[0] >> 1);
    const size_t n = pl_root_blob_bytes(&root);
    FUZZ_CHECK(pl_root_seal(c, blob, &root, seal_key, salt, "sgx") == PL_OK);
    bool same = true;
    for (size_t i = 1; i < size && i <= n; i++) {
        blob[i - 1] ^= data[i];
        same = same && data[i] == 0;
    }
    open_it(c, pl_span(blob, n), same);
    return 0;
}
