/* A locked vault's request, or the parts of a root. Without a trusted root no request is accepted,
 * a stranger's key opens no part, and shares combine only if they are a quorum. */
#include "fuzz.h"

#include "policy/backup/unlock.h"

#include <string.h>

static void try_holders(struct pl_crypto *crypto, const struct pl_parts *parts,
                        const struct pl_api_root_part *list, size_t n)
{
    static const uint8_t seed[32] = {1};
    static struct pl_holder_keys stranger;
    struct pl_shares shares = {0};
    uint8_t share[PL_PART_BYTES];
    if (!stranger.signing.type)
        FUZZ_CHECK(pl_custodian_keys(&stranger, crypto, seed) == PL_OK);
    for (const struct pl_api_root_part *part = list; part < list + n; part++) {
        struct pl_api_unlock_part sent = {.sealed = part->sealed};
        memcpy(sent.holder, part->holder, sizeof(sent.holder));
        FUZZ_CHECK(pl_parts_find(parts, part->holder));
        FUZZ_CHECK(pl_part_open(share, crypto, parts, part, &stranger.x25519) != PL_OK);
        FUZZ_CHECK(pl_shares_take(&shares, crypto, parts, &sent, &stranger.x25519) != PL_OK);
    }
    FUZZ_CHECK(!pl_shares_suffice(&shares, parts));
}

static void check_parts(struct pl_crypto *crypto, const struct pl_parts *parts)
{
    static alignas(max_align_t) uint8_t memory[PL_PARTS_SCRATCH];
    struct pl_arena secrets = pl_arena(memory, sizeof(memory));
    const struct pl_shares all = {.peers.have = (UINT32_C(1) << parts->m.peers.n) - 1,
                                  .custodians.have = (UINT32_C(1) << parts->m.custodians.n) - 1};
    uint8_t key[PL_PART_BYTES];
    try_holders(crypto, parts, parts->m.peers.v, parts->m.peers.n);
    try_holders(crypto, parts, parts->m.custodians.v, parts->m.custodians.n);
    const pl_err e = pl_shares_combine(key, &all, parts, &secrets);
    FUZZ_CHECK(e != PL_OK || pl_shares_suffice(&all, parts));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *crypto;
    static const struct pl_roots none;
    static struct pl_unlock_request request;
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    const struct pl_verifier verifier = {.crypto = crypto, .roots = &none};
    FUZZ_CHECK(pl_unlock_request_read(&request, &verifier, pl_span(data, size)) != PL_OK);
    if (request.parts.memory || pl_parts_load(&request.parts, crypto, pl_span(data, size)) == PL_OK)
        check_parts(crypto, &request.parts);
    pl_parts_free(&request.parts);
    return 0;
}
