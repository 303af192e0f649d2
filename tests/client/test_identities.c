/* What a vault's leaf must show. The test takes the place of the proof's signature check. */
#define pl_leaf_proof_read       read_proof
#define pl_ratls_extension_value find_proof
#include "client/vault.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct pl_vc dialled;
static struct pl_ratls presented;
static struct pl_claims *const attested = &dialled.session.leaf;

pl_err find_proof(const struct pl_ratls *cert, struct pl_span oid, struct pl_span *out)
{
    (void)cert;
    *out = oid;
    return PL_OK;
}

pl_err read_proof(struct pl_crypto *c, struct pl_vault_self *out,
                  const uint8_t vault_id[static PL_SHA256_BYTES], struct pl_span proof,
                  const struct pl_leaf *leaf)
{
    (void)c, (void)out, (void)proof;
    PL_REQUIRE(vault_id[31] == 1 && leaf->epoch == 1 && leaf->not_after_s == NOW_S &&
                   leaf->spki_sha256[31] == 1,
               DENIED);
    return PL_OK;
}

static void genuine(void)
{
    static struct pl_fan fan = {.app = &client.app, .anchor = &client.anchor};
    client_reset();
    dialled = (struct pl_vc){.fan = &fan, .place.vault_id[31] = 1};
    presented.spki_sha256[31] = 1;
    *attested = (struct pl_claims){.tee = PL_TEE_TDX,
                                   .has_pleiad = true,
                                   .pleiad = {.vault_id[31] = 1, .epoch = 1, .not_after_s = NOW_S}};
}

static pl_err identify(void) { return judge_identity(&dialled, &presented); }

TEST(a_leaf_is_of_the_expected_vault_unlocked_and_covered_by_its_proof)
{
    ROW(genuine(), identify() == PL_OK);
    ROW(genuine(), attested->tee = PL_TEE_NONE, FAILS(identify(), VAULT_NO_EVIDENCE));
    ROW(genuine(), attested->has_pleiad = false, FAILS(identify(), VAULT_NO_EVIDENCE));
    ROW(genuine(), attested->pleiad.vault_id[31]++, FAILS(identify(), VAULT_OTHER));
    ROW(genuine(), attested->pleiad.epoch = 0, FAILS(identify(), VAULT_LOCKED));
    ROW(genuine(), attested->pleiad.epoch++, FAILS(identify(), DENIED));
    ROW(genuine(), attested->pleiad.not_after_s++, FAILS(identify(), DENIED));
    ROW(genuine(), presented.spki_sha256[31]++, FAILS(identify(), DENIED));
}
