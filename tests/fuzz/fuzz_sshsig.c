/* An SSH signature file, read for each key type that SSH knows. One that is accepted is written
 * again and then reads as the same. */
#include "fuzz.h"

#include "client/base/ssh.h"

#include <string.h>

static void read_as(const struct pl_type_row *row, struct pl_span text)
{
    static struct pl_sshsig first, again;
    uint8_t buffer[2][PL_SSHSIG_MAX];
    struct pl_wr written PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)4 * PL_SSHSIG_MAX);
    if (pl_sshsig_read(&first, buffer[0], row, text) != PL_OK)
        return;
    pl_sshsig_write(&written, row, &first);
    FUZZ_CHECK(pl_wr_end(&written) == PL_OK);
    FUZZ_CHECK(pl_sshsig_read(&again, buffer[1], row, pl_wr_span(&written)) == PL_OK);
    FUZZ_CHECK(pl_span_eq(first.name_space, again.name_space) && first.sha512 == again.sha512);
    FUZZ_CHECK(memcmp(first.pub, again.pub, sizeof(first.pub)) == 0);
    FUZZ_CHECK(memcmp(first.signature, again.signature, sizeof(first.signature)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static struct pl_sshsig scope;
    struct pl_span hash;
    for (unsigned type = 1; type < PL_KEY_TYPE_COUNT; type++) {
        const struct pl_type_row *row = pl_type_row((enum pl_key_type)type);
        if (row->ssh)
            read_as(row, pl_span(data, n));
    }
    if (pl_sshsig_read_signed(&scope, &hash, pl_span(data, n)))
        FUZZ_CHECK(hash.n == (scope.sha512 ? 64 : 32));
    return 0;
}
