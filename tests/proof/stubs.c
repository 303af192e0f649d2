/* What stands beside the readers, as far as it matters to them. */
#include "proof.h"

const struct pl_site pl_site_ok = {PL_E_OK, 0, "", false};
enum pl_code pl_err_code(pl_err e) { return e ? e->code : PL_E_BUG; }

/*@ requires contract: \false; */
void pl_assert_failed(const char *cond, const char *file, int line)
{
    (void)cond, (void)file, (void)line;
    abort();
}

void pl_wipe(void *p, size_t n)
{
    if (n)
        memset(p, 0, n);
}

void pl_ct_declassify(const void *p, size_t n) { (void)p, (void)n; }

/* Returns any count that a nonzero word can have, with a separate case for each byte. */
int proof_ctzll(unsigned long long word)
{
    PROOF_CLAIM(word != 0);
    const size_t byte = each(7);
    return (int)(8 * byte + some(7));
}
