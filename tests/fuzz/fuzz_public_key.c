/* A file that should hold a person's public key. A key that is found survives OpenSSH's encoding.
 */
#include "fuzz.h"

#include "client/base/ssh.h"
#include "client/identity/identity.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct pl_pub pub, again;
    uint8_t mem[256];
    struct pl_wr blob = pl_wr_fixed(mem, sizeof(mem));
    if (pl_identity_find_public(&pub, pl_span(data, n), "key") != PL_OK || pub.type == PL_PUB_NONE)
        return 0;
    const struct pl_type_row *row = pl_identity_row(&pub);
    pl_ssh_write_key(&blob, row, pub.raw);
    FUZZ_CHECK(pl_identity_from_ssh(&again, pl_wr_span(&blob)) && again.type == pub.type);
    FUZZ_CHECK(memcmp(again.raw, pub.raw, row->public_n) == 0);
    return 0;
}
